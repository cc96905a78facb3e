# SPDX-License-Identifier: Apache-2.0
"""IP forwarding that swarmd enabled carries container traffic only; a router stays a router.

Hosts a and b are on two networks of the node, and c is on the same bridge as a."""
import socket
import subprocess

import pytest

from helpers.inside import Netns
from helpers.lab import Lab, wait_for

SYSCTL = {4: "/proc/sys/net/ipv4/ip_forward", 6: "/proc/sys/net/ipv6/conf/all/forwarding"}
HOSTS = {"a": (1, 2), "b": (2, 2), "c": (1, 3)}  # network, host number


def address(network, number, version):
    return f"10.88.{network}.{number}" if version == 4 else f"fd88:{network}::{number}"


def namespace(lab, host):
    return f"swl-{lab.name}-host-{host}"


def sh(lab, script):
    return lab.run("exec", 1, "--", "sh", "-ec", script)


def add_hosts(lab):
    script = ["echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad"]
    for n in (1, 2):
        script += [f"ip link add lan{n} up type bridge mcast_snooping 0 nf_call_iptables 1 nf_call_ip6tables 1",
                   f"ip addr add {address(n, 1, 4)}/24 dev lan{n}", f"ip addr add {address(n, 1, 6)}/64 dev lan{n}"]
    node = f"swl-{lab.name}-1"
    for host, (n, number) in HOSTS.items():
        ns = namespace(lab, host)
        script += [f"ip netns add {ns}",
                   f"ip link add to-{host} up master lan{n} type veth peer name eth0 netns {ns}",
                   f"ip -n {ns} link set eth0 up",
                   f"ip -n {ns} addr add {address(n, number, 4)}/24 dev eth0",
                   f"ip -n {ns} addr add {address(n, number, 6)}/64 dev eth0 nodad"]
        script += [f"ip -n {ns} route add default via {address(n, 1, version)}" for version in (4, 6)]
    subprocess.run(["nsenter", f"--net=/run/netns/{node}", "sh", "-ec", "\n".join(script)], check=True, timeout=60)


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    lab = Lab("forwarding")
    lab.daemon_json = tmp_path_factory.mktemp("docker") / "daemon.json"
    lab.env.update(SWARMD_REGISTRY_CONFIG=str(lab.daemon_json.parent))
    try:
        lab.up(1)
        lab.images("busybox")
        add_hosts(lab)
        lab.docker("network", "create", "--ipv6", "six")
        yield lab
    finally:
        lab.down()
        for host in HOSTS:
            subprocess.run(["ip", "netns", "del", namespace(lab, host)], check=False, timeout=30)


def stop(lab):
    lab.run("kill", 1, "swarmd")
    wait_for("swarmd has exited", lambda: lab.pid("swarmd", 1) is None)


def start(lab):
    """The container can start only after the node's rules are installed."""
    lab.run("start", 1)
    lab.docker("run", "--rm", "--pull", "never", "busybox:1", "true")


def restart(lab):
    stop(lab)
    start(lab)


def stop_all(lab):
    program = f"/proc/{lab.pid('swarmd', 1)}/exe"
    program = subprocess.check_output(["readlink", program], text=True, timeout=10).strip()
    stop(lab)
    lab.run("exec", 1, "--", program, "--stop-all", "--state-dir", f"/var/lib/swarm-lab/{lab.name}/1", "--run-dir",
            f"/run/swarm-lab/{lab.name}/1/run", "--cgroup-parent", f"swarm-lab-{lab.name}-1")


def boot(lab, before="true"):
    """Start swarmd on a node without forwarding or state in the kernel, after the command `before`."""
    lab.daemon_json.write_text("{}")
    stop_all(lab)
    sh(lab, f"echo 0 >{SYSCTL[4]}; echo 0 >{SYSCTL[6]}; {before}")
    start(lab)


def sysctls(lab):
    return sh(lab, f"cat {SYSCTL[4]} {SYSCTL[6]}").split()


def delivers(lab, target, version):
    """Whether a datagram from host a arrives at `target`."""
    family = socket.AF_INET if version == 4 else socket.AF_INET6
    with Netns(name=namespace(lab, "a")):
        sender = socket.socket(family, socket.SOCK_DGRAM)
    with Netns(name=namespace(lab, target)):
        receiver = socket.socket(family, socket.SOCK_DGRAM)
    with sender, receiver:
        receiver.bind((address(*HOSTS[target], version), 0))
        receiver.settimeout(0.25)
        for _ in range(6):
            sender.sendto(b"hello", receiver.getsockname())
            try:
                return receiver.recv(16) == b"hello"
            except socket.timeout:
                continue
    return False


def routed(lab):
    """The IP versions that the node routes from a to b."""
    return [version for version in (4, 6) if delivers(lab, "b", version)]


def test_only_container_traffic_and_bridged_traffic_pass(lab):
    boot(lab)
    assert sysctls(lab) == ["1", "1"]
    assert routed(lab) == []
    assert delivers(lab, "c", 4) and delivers(lab, "c", 6)
    for network, version in (("bridge", 4), ("six", 4), ("six", 6)):
        lab.docker("run", "--rm", "--pull", "never", "--network", network, "busybox:1",
                   "ping", "-c", "1", "-W", "5", address(*HOSTS["b"], version))


def test_restriction_survives_restart_and_flushed_ruleset(lab):
    boot(lab)
    stop(lab)
    sh(lab, "nft flush ruleset")
    start(lab)
    assert routed(lab) == []
    sh(lab, "nft flush ruleset")
    wait_for("the rules are restored", lambda: "swarm_pass" in sh(lab, "nft list tables"))
    assert routed(lab) == []


def test_ipv6_stays_restricted_without_ipv6_networks(lab):
    boot(lab)
    lab.docker("network", "rm", "six")
    try:
        assert not delivers(lab, "b", 6)
        restart(lab)
        assert not delivers(lab, "b", 6)
        lab.daemon_json.write_text('{"ip-forward-no-drop": true}')
        restart(lab)
        assert delivers(lab, "b", 6)
    finally:
        lab.docker("network", "create", "--ipv6", "six")


def test_stop_all_disables_forwarding_that_swarmd_enabled(lab):
    boot(lab)
    stop_all(lab)
    try:
        assert sysctls(lab) == ["0", "0"]
        assert "swarm" not in sh(lab, "nft list tables")
    finally:
        start(lab)


@pytest.mark.parametrize("sysctl, version", [(SYSCTL[4], 4), (SYSCTL[6], 6),
                                             ("/proc/sys/net/ipv4/conf/lan1/forwarding", 4)])
def test_router_stays_a_router(lab, sysctl, version):
    boot(lab, f"echo 1 >{sysctl}")
    assert routed(lab) == [version]
    stop_all(lab)
    try:
        assert routed(lab) == [version]
    finally:
        start(lab)


def test_ip_forward_no_drop_lifts_the_restriction(lab):
    boot(lab)
    for setting, versions in (("true", [4, 6]), ("false", []), ("true", [4, 6])):
        lab.daemon_json.write_text(f'{{"ip-forward-no-drop": {setting}}}')
        restart(lab)
        assert routed(lab) == versions
    lab.daemon_json.write_text("{}")  # --stop-all need not be given the option
    stop_all(lab)
    try:
        assert routed(lab) == [4, 6]
    finally:
        start(lab)


def test_bridge_without_a_record_leaves_forwarding_unrestricted(lab):
    boot(lab)
    stop(lab)
    sh(lab, "ip link set swarm0 group default")
    start(lab)
    assert routed(lab) == [4, 6]
    sh(lab, f"echo 0 >{SYSCTL[4]}; echo 0 >{SYSCTL[6]}")
    restart(lab)
    assert sysctls(lab) == ["1", "1"]
    assert routed(lab) == []
