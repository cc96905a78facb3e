# SPDX-License-Identifier: Apache-2.0
"""A TCP load balancer with health checks in front of a lab, like those of cloud providers."""
import contextlib
import csv
import socket
import subprocess
from pathlib import Path
from typing import Iterator

from helpers.lab import Lab, wait_for

ADDRESS = "192.168.150.240"
PATH = "/.well-known/swarm/health"
# It never tries another node, so a connection to one that has stopped serving is a lost request.
CONFIG = """
global
    nbthread 1
    stats socket {socket}
defaults
    mode tcp
    retries 0
    timeout connect 5s
    timeout check 5s
    timeout client 30s
    timeout server 30s
listen https
    bind {address}:443
    option httpchk GET {path}
    default-server check check-ssl verify none fall 2 rise 2 send-proxy-v2 check-send-proxy
    # "inter" also limits the TLS handshake of a check, which a busy machine delays.
    default-server inter 2s fastinter 300ms downinter 300ms
"""


class LoadBalancer:
    def __init__(self, stats: Path) -> None:
        self.stats = stats

    def nodes(self) -> set[int]:
        """Those that get new connections."""
        with socket.socket(socket.AF_UNIX) as s:
            s.settimeout(5)
            s.connect(str(self.stats))
            s.sendall(b"show stat\n")
            return {int(row["svname"][4:]) for row in csv.DictReader(s.makefile())
                    if row["svname"].startswith("node") and row["status"].startswith("UP")}

    def wait_for(self, *nodes: int) -> None:
        wait_for(f"the load balancer to use the nodes {nodes}", lambda: self.nodes() == set(nodes), 60)


@contextlib.contextmanager
def load_balancer(lab: Lab, nodes: tuple[int, ...], folder: Path) -> Iterator[LoadBalancer]:
    """It is a host on the lab's network, whose namespace is removed with the lab."""
    host, switch = f"swl-{lab.name}-balancer", f"swl-{lab.name}-sw"
    for command in (f"netns add {host}", f"-n {host} link add eth0 type veth peer name pb netns {switch}",
                    f"-n {host} addr add {ADDRESS}/24 dev eth0", f"-n {host} link set eth0 up",
                    f"-n {switch} link set pb master br0 up"):
        subprocess.run(["ip", *command.split()], check=True, timeout=30)
    balancer, config = LoadBalancer(folder / "stats"), folder / "haproxy.cfg"
    config.write_text(CONFIG.format(socket=balancer.stats, address=ADDRESS, path=PATH) +
                      "".join(f"    server node{i} {lab.ip(i)}:443\n" for i in nodes))
    with subprocess.Popen(["ip", "netns", "exec", host, "/usr/sbin/haproxy", "-db", "-f", config]) as process:
        try:
            balancer.wait_for(*nodes)
            yield balancer
        finally:
            process.kill()
