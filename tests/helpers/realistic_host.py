# SPDX-License-Identifier: Apache-2.0
"""Starts a lab with "--realistic-host", and checks the traffic of a node that does not belong to swarm."""
import subprocess

from helpers.empty_machines import server_programs
from helpers.lab import wait_for

PEERS = (("cloud", "10.0.1.10"), ("cloud", "10.0.2.10"),
         ("vpn", "100.64.0.254"), ("vpn", "10.1.0.10"), ("vpn", "172.17.0.10"))


def up(lab, folder, *args):
    """sshd is unpacked into folder. args are those of "lab up"."""
    subprocess.run(["tar", "-C", folder, "-xf", server_programs()], check=True, timeout=60)
    lab.env["LAB_SSHD_ROOT"] = folder
    lab.run("up", *args, "--realistic-host", timeout=180)


def check_host_traffic(lab, node):
    def expect(text, place, *command):
        wait_for(f"{text!r} from {command}", lambda: text in lab.run(*place, "--", *command, check=False), 30)

    host = ("exec", node)
    ssh = ("ssh", "-F", lab.run("ssh-config"), "-o", "ConnectTimeout=10")
    own = {"cloud": lab.run("ip", node), "vpn": f"100.64.0.{node}"}
    for network, peer in PEERS:
        expect(f"node{node} {peer} ", [network], *ssh, "-b", peer, own[network], "echo $(uname -n) $SSH_CLIENT")
        expect(" 1 received", host, "ping", "-c1", "-W5", "-s1400", peer)  # more than the VPN's MTU
    for address in ("127.0.0.1", "::1"):
        expect(f"node{node}", host, *ssh, address, "uname -n")
    expect("10.0.1.10", host, "getent", "hosts", "neighbor.internal")
    expect("10.0.1.10", host, "dig", "+short", "@127.0.0.54", "neighbor.internal")
    # Without the firewall, the connection would be refused. Status 28 is a timeout.
    expect("(28)", ["cloud"], "curl", "-sS", "--noproxy", "*", "--max-time", "1", own["cloud"] + ":9")
