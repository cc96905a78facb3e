# SPDX-License-Identifier: Apache-2.0
"""Network isolation on two nodes, against other containers, local users and outside hosts.

Each packet that must be dropped is also sent in a way that must pass, as a control. Nothing is sent to the
address of a cloud's metadata service."""
import contextlib
import os
import signal
import socket
import struct
import subprocess

import pytest

from frames import PORT, Endpoint, arp, arrives, icmp6, ip6, mac_of, udp
from helpers.inside import Netns, ask
from helpers.lab import make_lab, wait_for

DATA, PLAIN = 30000, 30001  # inside the range from which published ports are allocated
OTHER_MAC = bytes.fromhex("024200000099")


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("guards", 2, join=False)
    try:
        lab.images("busybox", node=2)
        lab.docker("swarm", "init", "--advertise-addr", lab.ip(1), "--data-path-port", str(DATA),
                   "--dispatcher-heartbeat", "60s")  # tasks stay while swarmd is stopped
        lab.docker("swarm", "join", "--token", lab.api("GET", "/swarm")["JoinTokens"]["Worker"], lab.ip(1), node=2)
        overlay(lab, "sealed")
        overlay(lab, "plain", "--opt", "encrypted=false")
        lab.docker("network", "create", "--ipv6", "--subnet", "10.77.0.0/24", "--subnet", "fd77::/64",
                   "--opt", "com.docker.network.bridge.name=own0", "own")
        lab.on = {net: [run(lab, net), run(lab, net)] for net in ("sealed", "plain", "own", "bridge")}
        lab.far = {net: run(lab, net, node=2) for net in ("sealed", "plain")}
        yield lab
    finally:
        lab.down()


def overlay(lab, name, *options):
    lab.docker("network", "create", "-d", "overlay", "--attachable", *options, name)


def run(lab, network, *options, node=1):
    r = lab.docker("run", "-d", "--network", network, *options, "busybox:1", "sleep", "100000", node=node)
    return Endpoint(lab, r.stdout.strip(), network, node)


def sh(lab, *command, node=1, check=True):
    return lab.run(*(["client"] if node == "client" else ["exec", node]), "--", *command, check=check)


def link_of(lab, host):
    return sh(lab, "ip", "-o", "addr", "show", "to", lab.ip(250 if host == "client" else host), node=host).split()[1]


def host_socket(lab, host, family=socket.AF_INET, kind=socket.SOCK_DGRAM):
    with Netns(name=f"swl-{lab.name}-{host}"):
        return socket.socket(family, kind)


@contextlib.contextmanager
def stopped(lab):
    def table():
        return sh(lab, "nft", "-a", "list table ip swarm", check=False).splitlines()[0]
    lab.run("kill", 1, "swarmd")
    wait_for("swarmd has ended", lambda: lab.pid("swarmd", 1) is None)
    try:
        yield
    finally:
        before = table()
        lab.run("start", 1)
        wait_for("its rules are built anew", lambda: table() != before, 60)
        run(lab, "own")  # completes only after swarmd has finished starting


def restart(lab):
    with stopped(lab):
        pass


def reaches(a, b, expected=True, text=b"hello"):
    with a.socket() as out, b.listen() as there:
        return arrives(there, text, lambda: out.sendto(text, (b.ip, PORT)), expected)


def vxlan(lab, network, a, b):
    vni = int(lab.api("GET", f"/networks/{network}")["Options"]["com.docker.network.driver.overlay.vxlanid_list"])
    return struct.pack(">II", 0x08000000, vni << 8) + b.mac + a.mac + udp(a.ip, b.ip, b"by hand")


def gets_in(sock, packet, address, endpoint, expected=False):
    with sock, endpoint.listen() as there:
        return arrives(there, b"by hand", lambda: sock.sendto(packet, address), expected)


@contextlib.contextmanager
def paused(lab):
    pid = lab.pid("swarmd", 1)
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


def has_rules(lab):
    rules = sh(lab, "nft", "list ruleset", check=False)
    marks = ("oifname @legs drop", "meta skuid", 'oifname "own0" drop', "priority set 5357:40", "priority set 5357:50")
    return all(x in rules for x in marks) and forwards(lab)


def forwards(lab):
    return sh(lab, "cat", "/proc/sys/net/ipv4/conf/own0/forwarding") == "1"


# ---- anti-spoofing and isolation between containers ----

@pytest.mark.parametrize("network", ["sealed", "plain", "own"])
def test_container_cannot_spoof_mac_or_ip_addresses(lab, network):
    a, b = lab.on[network]
    other = a.ip.rsplit(".", 1)[0] + ".200"
    a.check(b, udp(a.ip, b.ip, b"own"), True)
    a.check(b, arp(a.mac, a.ip), True)
    a.check(b, udp(a.ip, b.ip, b"mac"), False, mac=OTHER_MAC)
    a.check(b, udp(b.ip, b.ip, b"both"), False, mac=b.mac)
    a.check(b, udp(other, b.ip, b"address"), False)
    for tags in (1, 2, 3):  # kernels differ in how many VLAN tags they parse
        a.check(b, b"\x81\0\0\0" * tags + udp(other, b.ip, b"tagged"), False)
    a.check(b, arp(a.mac, other), False)
    a.check(b, arp(OTHER_MAC, a.ip), False)


def test_container_cannot_spoof_ipv6_addresses(lab):
    a, b = lab.on["own"]
    for address, passes in ((a.ip6, True), ("fd77::1", False)):
        a.check(b, icmp6(address, 128, bytes(4)), passes)
        a.check(b, icmp6(a.ip6, 136, b"\x20\0\0\0" + ip6(address)), passes)
    with a.socket(socket.AF_INET6) as out, b.socket(socket.AF_INET6) as there:
        there.bind(("", PORT))
        assert arrives(there, b"six", lambda: out.sendto(b"six", (b.ip6, PORT)), True)


@pytest.mark.parametrize("network", ["bridge", "own"])
@pytest.mark.parametrize("mode", [0, 2])
def test_net_admin_container_cannot_spoof_to_the_node_with_any_rp_filter(lab, network, mode):
    a, b = run(lab, network, "--cap-add", "NET_ADMIN"), lab.on["bridge"][0]
    sh(lab, "sh", "-c", f"for link in /proc/sys/net/ipv4/conf/*; do echo {mode} >$link/rp_filter; done")
    for source, passes in ((b.ip, False), (a.ip, True)):
        with a.wire() as out, host_socket(lab, 1) as node:
            node.bind(("", PORT))
            frame = a.gateway() + a.mac + udp(source, lab.ip(1), b"who")
            assert arrives(node, b"who", lambda f=frame, s=out: s.send(f), passes) == passes


def test_router_containers_may_use_other_addresses_after_a_restart_too(lab):
    held, b = lab.on["sealed"]
    routers = [run(lab, "sealed", *x) for x in ([], [], ["--cap-add", "net_admin"], ["--privileged"],
                                                ["--sysctl", "net.ipv4.ip_forward=1"])]
    lab.docker("run", "--rm", "--cap-add", "NET_ADMIN", "--network", "container:" + routers[0].name,
               "busybox:1", "true")
    lab.docker("exec", "--privileged", routers[1].name, "true")
    packet = udp("192.0.2.7", b.ip, b"routed")
    for again in (True, False):
        for r in routers:
            r.check(b, packet, True)
        routers[2].check(b, udp(held.ip, b.ip, b"mac"), False, mac=held.mac)
        held.check(b, udp("192.0.2.7", b.ip, b"held"), False)
        assert reaches(held, b)
        if again:
            restart(lab)


def test_antispoofing_covers_connected_networks_and_custom_macs(lab):
    a = run(lab, "own", "--mac-address", "02:11:22:33:44:55")
    lab.docker("network", "connect", "sealed", a.name)
    for network in ("own", "sealed"):
        a, b = Endpoint(lab, a.name, network), lab.on[network][0]
        assert reaches(a, b)
        a.check(b, udp("192.0.2.7", b.ip, b"other"), False)


def test_ingress_accepts_connections_only_from_nodes(lab):
    lab.create("web", replicas=3, ports=[(8081, 80)])
    tasks = [Endpoint(lab, t["Status"]["ContainerStatus"]["ContainerID"], "ingress", lab.number_of(t["NodeID"]))
             for t in lab.wait_running("web", 3, 90)]
    for b in tasks:
        assert gets_in(host_socket(lab, 1), b"by hand", (b.ip, PORT), b, True)
        assert not any(reaches(a, b, False) for a in tasks if a is not b)


@pytest.mark.parametrize("rights", [[], ["--cap-add", "NET_ADMIN"]])
def test_ingress_drops_ipv6_between_tasks(lab, rights):
    """No firewall rule inside a task filters IPv6 from its neighbors."""
    name = f"six{len(rights)}"
    lab.docker("service", "create", "-d", "--no-resolve-image", "--name", name, "--replicas", "2", "-p", "80", *rights,
               "--constraint", "node.role==manager", "busybox:1", "sleep", "100000")
    a, b = [Endpoint(lab, t["Status"]["ContainerStatus"]["ContainerID"], "ingress")
            for t in lab.wait_running(name, 2, 90)]
    assert gets_in(host_socket(lab, 1), b"by hand", (b.ip, PORT), b, True)
    a.check(b, icmp6("fe80::99", 128, bytes(4)), False)
    a.check(b, b"\x81\0\0\0" + icmp6("fe80::99", 128, bytes(4)), False)


def test_router_cannot_send_ipv6_to_the_node_from_foreign_subnets(lab):
    router = run(lab, "own", "--cap-add", "NET_ADMIN")
    for source, passes in (("fd77::99", True), ("fe80::99", True), ("2001:db8::7", False)):
        assert node_hears(lab, router, icmp6(source, 200, b"who is that?"), passes) == passes


def node_hears(lab, endpoint, packet, expected):
    """Returns whether the node receives packet, an ICMPv6 message to all nodes."""
    with Netns(name=f"swl-{lab.name}-1"):
        node = socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6)
    with endpoint.wire() as out, node:
        return arrives(node, packet[46:], lambda: out.send(b"\x33\x33\0\0\0\1" + endpoint.mac + packet), expected)


def test_default_bridge_drops_ipv6_even_if_the_host_enables_it_globally(lab):
    """"sysctl --system" does this with net.ipv6.conf.all.disable_ipv6 = 0. Router advertisements would then work."""
    packet = icmp6("fe80::99", 200, b"from a container")
    sh(lab, "sh", "-c", "for link in /proc/sys/net/ipv6/conf/swe*; do echo 0 >$link/disable_ipv6; done")
    assert node_hears(lab, lab.on["own"][0], packet, True)
    assert not node_hears(lab, lab.on["bridge"][0], packet, False)


def test_port_published_on_loopback_is_unreachable_from_the_lan(lab):
    endpoint = run(lab, "bridge", "-p", f"127.0.0.1:{PORT}:{PORT}/udp")
    assert gets_in(host_socket(lab, 1), b"by hand", ("127.0.0.1", PORT), endpoint, True)
    with host_socket(lab, 1, socket.AF_PACKET, socket.SOCK_RAW) as node:
        node.bind((link_of(lab, 1), 3))
        mac = node.getsockname()[4]
    with host_socket(lab, "client", socket.AF_PACKET, socket.SOCK_RAW) as out, endpoint.listen() as there:
        out.bind((link_of(lab, "client"), 3))
        frame = mac + out.getsockname()[4] + udp(lab.ip(250), "127.0.0.1", b"next door")
        assert not arrives(there, b"next door", lambda: out.send(frame), False)
    lab.docker("rm", "-f", endpoint.name)


def test_cve_2020_13401_router_advertisements_from_containers_are_dropped(lab):
    a, b = lab.on["own"]
    advice = icmp6("fe80::99", 134, struct.pack(">BBHII", 64, 0, 1800, 0, 0))
    a.check(b, advice, False)
    with run(lab, "own", "--cap-add", "NET_ADMIN").wire() as out, \
            host_socket(lab, 1, socket.AF_PACKET, socket.SOCK_RAW) as node:
        node.bind(("own0", 3))
        assert arrives(node, advice, lambda: out.send(b"\x33\x33\0\0\0\1" + OTHER_MAC + advice), True)
    assert "fe80::99" not in sh(lab, "ip", "-6", "route")


def test_cve_2024_29018_dns_queries_do_not_leave_an_internal_network(lab):
    overlay(lab, "inner", "--internal")
    lab.docker("network", "create", "--internal", "inner-own")
    with host_socket(lab, "client") as server:
        server.bind((lab.ip(250), 53))
        for network in ("inner", "inner-own"):
            endpoint = run(lab, network, "--dns", lab.ip(250))
            assert ask(endpoint.pid, "secret.example")[1] == []
        with run(lab, "own", "--dns", lab.ip(250)).socket() as s:
            s.sendto(struct.pack(">6H", 1, 0x100, 1, 0, 0, 0) + b"\4open\7example\0\0\1\0\1", ("127.0.0.11", 53))
            server.settimeout(30)
            assert b"open" in server.recv(2000).lower()


# ---- the ports of overlay networks ----

def test_ghsa_vwm3_crmr_xfxw_only_node_kernels_can_send_into_an_unencrypted_overlay(lab):
    a, b = lab.on["plain"][0], lab.far["plain"]
    packet, port = vxlan(lab, "plain", a, b), (lab.ip(2), PLAIN)
    assert reaches(a, b) and reaches(b, a)
    for host in ("client", 1, 2):
        assert not gets_in(host_socket(lab, host), packet, port, b), host
    for network, endpoints in lab.on.items():
        assert not gets_in(endpoints[0].socket(), packet, port, b), network
    sh(lab, "nft", "insert rule inet swarm_vxlan leaving accept")  # control: the packet is valid without the rules
    assert gets_in(host_socket(lab, 1), packet, port, b, True)
    assert gets_in(a.socket(), packet, port, b, True)
    sh(lab, "nft", "delete table inet swarm_vxlan")
    wait_for("the rules", lambda: has_rules(lab))


def test_container_spoofing_a_node_address_cannot_send_into_an_unencrypted_overlay(lab):
    a, b, far = run(lab, "own", "--cap-add", "NET_ADMIN"), lab.on["plain"][0], lab.far["plain"]
    frame = a.gateway() + a.mac + udp(lab.ip(2), lab.ip(1), vxlan(lab, "plain", far, b), PLAIN)
    sh(lab, "sh", "-c", "echo 2 >/proc/sys/net/ipv4/conf/all/rp_filter")
    for chain, passes in (("ip swarm guard", False), ("inet swarm_vxlan leaving", True)):
        sh(lab, "nft", f"insert rule {chain} accept")
        with a.wire() as out, b.listen() as there:
            assert arrives(there, b"by hand", lambda s=out: s.send(frame), passes) == passes
    sh(lab, "nft", "delete table inet swarm_vxlan")
    wait_for("the rules", lambda: has_rules(lab))


def test_port_of_unencrypted_overlays_cannot_be_published(lab):
    r = lab.docker("service", "create", "-d", "--no-resolve-image", "-p", f"{PLAIN}:53/udp", "busybox:1", check=False)
    assert "in use by the swarm itself" in r.stderr
    assert "already allocated" in lab.docker("run", "-p", f"{PLAIN}:53/udp", "busybox:1", "true", check=False).stderr
    lab.docker("service", "create", "-d", "--no-resolve-image", "--name", "any", "--replicas", "0", "-p", "53/udp",
               "busybox:1")
    assert wait_for("a port", lambda: lab.service("any")["Endpoint"].get("Ports"))[0]["PublishedPort"] == PLAIN + 1


def test_cve_2023_28840_28842_2026_92542_encrypted_overlay_rejects_cleartext(lab):
    """A process on a peer sends it, with the firewall rule disabled. Also covers a network with one endpoint."""
    overlay(lab, "lonely")
    a, targets = lab.on["sealed"][0], {"sealed": lab.far["sealed"], "lonely": run(lab, "lonely", node=2)}
    sh(lab, "nft", "insert rule inet swarm_vxlan leaving accept")
    for network, b in targets.items():
        for port in (DATA, PLAIN):
            assert not gets_in(host_socket(lab, 1), vxlan(lab, network, a, b), (lab.ip(2), port), b)
    assert reaches(a, lab.far["sealed"])
    sh(lab, "nft", "delete table inet swarm_vxlan")
    wait_for("the rules", lambda: has_rules(lab))


def test_cve_2023_28841_no_cleartext_is_sent_during_start_restart_or_key_rotation(lab):
    secret, a, b = b"not for the wire", lab.on["sealed"][0], lab.far["sealed"]
    with host_socket(lab, 2, socket.AF_PACKET, socket.SOCK_RAW) as wire:
        wire.setsockopt(socket.SOL_SOCKET, 33, 64 << 20)  # SO_RCVBUFFORCE
        wire.bind((link_of(lab, 2), 3))
        overlay(lab, "new")
        assert reaches(run(lab, "new"), run(lab, "new", node=2), text=secret)
        lab.run("kill", 1, "swarm-netd", "KILL")
        assert reaches(a, b, text=secret)
        epochs = lab.log(1).count("epoch in use")
        wait_for("new keys are asked for", lambda: rotate_keys(lab))
        wait_for("and in use", lambda: reaches(a, b, text=secret) and lab.log(1).count("epoch in use") > epochs, 60)
        assert reaches(lab.on["plain"][0], lab.far["plain"], text=b"readable")
        wire.settimeout(30)
        while b"readable" not in (frame := wire.recv(65600)):
            assert secret not in frame


def rotate_keys(lab):
    s = lab.api("GET", "/swarm")
    lab.api("POST", f"/swarm/update?version={s['Version']['Index']}&rotateDataKeys=true", s["Spec"])
    return True


# ---- the host's firewall ----

@pytest.mark.parametrize("command", ["flush ruleset", "flush chain ip swarm forward",
                                     "flush chain inet swarm_vxlan output", "delete table ip6 swarm_local",
                                     "flush chain inet swarm_pass toward"])
def test_cve_2025_54388_rules_are_restored_after_a_firewall_reload(lab, command):
    sh(lab, "nft", command)
    wait_for("the rules", lambda: has_rules(lab))
    assert not reaches(lab.on["bridge"][0], lab.on["own"][0], False)
    assert reaches(*lab.on["bridge"])


def test_nftables_notification_triggers_the_restore(lab):
    """The periodic check runs a minute after a successful one, which is longer than this test waits."""
    def look(command, finding):
        seen = lab.log(1).count(finding)
        sh(lab, "nft", command)
        wait_for(finding, lambda: lab.log(1).count(finding) > seen)
    look("add table ip site; add chain ip site out { type filter hook forward priority 0; policy drop; }",
         "another firewall drops")
    look("delete table ip site", "no other firewall drops")
    sh(lab, "nft", "flush chain ip swarm forward")
    wait_for("the rules", lambda: has_rules(lab))


def test_rules_are_restored_after_a_notification_overflow(lab):
    many = "add table ip big\nadd chain ip big c\n" + "add rule ip big c counter\n" * 10000
    with paused(lab):
        subprocess.run(["nsenter", f"--net=/run/netns/swl-{lab.name}-1", "nft", "-f", "-"], input=many, text=True,
                       check=True, timeout=60)
    wait_for("the overflow is read", lambda: unread_notifications(lab) == [0])
    sh(lab, "nft", "flush ruleset")
    wait_for("the rules, and swarmd still listens", lambda: has_rules(lab) and unread_notifications(lab) == [0])


def unread_notifications(lab):
    """Unread bytes in each socket subscribed to nftables events (NETLINK_NETFILTER, NFNLGRP_NFTABLES)."""
    sockets = map(str.split, sh(lab, "cat", "/proc/net/netlink").splitlines())
    return [int(s[4]) for s in sockets if s[1] == "12" and s[3] == "00000040"]


@contextlib.contextmanager
def tables_blocked(lab, home, removal, *tables):
    """Prevents swarmd from restoring tables: a table with "flags owner" belongs to one process until it exits."""
    failures = lab.log(1).count("could not be restored")
    with subprocess.Popen(["nsenter", f"--net=/run/netns/swl-{lab.name}-1", "nft", "-i"], text=True,
                          stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, env=dict(os.environ, HOME=home)) as nft:
        print(removal, *(f"add table {t} {{ flags owner; }}" for t in tables), sep="; ", file=nft.stdin,
              flush=True)
        wait_for("it is noticed", lambda: lab.log(1).count("could not be restored") > failures)
        yield
    wait_for("the rules", lambda: has_rules(lab), 90)


@pytest.fixture(scope="module")
def ways(lab):
    """Paths that only swarmd's rules block on node 1. Each takes the expected result and returns whether a datagram
    arrived."""
    def way(sender, receiver, address, packet=b"by hand", port=PORT):
        def send(expected):
            family = socket.AF_INET6 if ":" in address else socket.AF_INET
            with sender(family) as out, receiver(family) as there:
                there.bind(("", PORT))
                return arrives(there, b"by hand", lambda: out.sendto(packet, (address, port)), expected)
        return send

    def framed(endpoint, mac, packet, receiver):
        def send(expected):
            with endpoint.wire() as out, receiver(socket.AF_INET) as there:
                there.bind(("", PORT))
                return arrives(there, b"by hand", lambda: out.send(mac + endpoint.mac + packet), expected)
        return send

    def on(host):
        return lambda family: host_socket(lab, host, family)

    lab.docker("network", "create", "--ipv6", "--subnet", "10.78.0.0/24", "--subnet", "fd78::/64", "other")
    lab.docker("network", "create", "--internal", "--subnet", "10.79.0.0/24", "shut")
    lab.create("all", replicas=2, ports=[(8082, 80)])
    task, = [Endpoint(lab, t["Status"]["ContainerStatus"]["ContainerID"], "ingress")
             for t in lab.wait_running("all", 2, 90) if lab.number_of(t["NodeID"]) == 1]
    bridge, own, plain, far = lab.on["bridge"][0], lab.on["own"][0], lab.on["plain"][0], lab.far["plain"]
    other, shut = run(lab, "other"), run(lab, "shut")
    for host, number in ((1, 1), ("client", 250)):
        sh(lab, "ip", "addr", "add", f"fd50::{number}/64", "dev", link_of(lab, host), "nodad", node=host)
    for target, via in ((bridge.ip, lab.ip(1)), (own.ip, lab.ip(1)), (task.ip, lab.ip(1)), (shut.ip, lab.ip(1)),
                        (own.ip6, "fd50::1")):
        sh(lab, "ip", "route", "add", target, "via", via, node="client")
    sh(lab, "sh", "-c", "echo 2 >/proc/sys/net/ipv4/conf/all/rp_filter")
    gateway = {bridge: bridge.gateway(), own: own.gateway(), shut: mac_of("10.79.0.1"),
               task: mac_of(sh(lab, "ip", "-o", "-4", "addr", "show", "swgw").split()[3].split("/")[0])}
    inward = vxlan(lab, "plain", far, plain)
    found = {f"{name} to loopback": framed(sender, gateway[sender], udp(sender.ip, "127.0.0.1", b"by hand"), on(1))
             for name, sender in (("bridge", bridge), ("own", own), ("ingress", task))}
    found.update({
        "behind two tags to loopback": framed(
            bridge, gateway[bridge], b"\x81\0\0\0" * 2 + udp(bridge.ip, "127.0.0.1", b"by hand"), on(1)),
        "bridge to own": way(bridge.socket, own.socket, own.ip),
        "own to bridge": way(own.socket, bridge.socket, bridge.ip),
        "own to ingress": way(own.socket, task.socket, task.ip),
        "own to other": way(own.socket, other.socket, other.ip),
        "own to other, IPv6": way(own.socket, other.socket, other.ip6),
        "out of an internal network": framed(shut, gateway[shut], udp(shut.ip, lab.ip(250), b"by hand"), on("client")),
        "outside to bridge": way(on("client"), bridge.socket, bridge.ip),
        "outside to own": way(on("client"), own.socket, own.ip),
        "outside to own, IPv6": way(on("client"), own.socket, own.ip6),
        "outside to ingress": way(on("client"), task.socket, task.ip),
        "outside into VXLAN": way(on("client"), plain.socket, lab.ip(1), inward, PLAIN),
        "the node's user into VXLAN": way(on(1), plain.socket, lab.ip(1), inward, PLAIN),
        "bridge into VXLAN": way(bridge.socket, plain.socket, lab.ip(1), inward, PLAIN),
    })
    return found


def open_ways(ways):
    return [name for name, send in ways.items() if send(False)]


def test_node_fails_closed_on_a_flush_while_swarmd_is_stopped(lab, ways):
    """Also removes the tc filters, as on links created by an earlier version. The next start must add them."""
    assert open_ways(ways) == []
    for again in (True, False):
        with stopped(lab):
            assert reaches(*lab.on["bridge"]) and reaches(lab.far["plain"], lab.on["plain"][0])
            sh(lab, "nft", "flush ruleset")
            assert open_ways(ways) == []
            assert reaches(lab.far["sealed"], lab.on["sealed"][0]) and reaches(*lab.on["own"])
            if again:
                remove_filters(lab)
                assert [name for name, send in ways.items() if not send(True)] == []
        assert reaches(*lab.on["bridge"]) and reaches(lab.far["plain"], lab.on["plain"][0])


def remove_filters(lab):
    data = os.environ.get("SWARM_LAB_DATA", "/var/lib/swarm-lab")
    script = "tc qdisc | while read -r _ kind _ _ link _; do [ $kind != clsact ] || tc qdisc del dev $link clsact; done"
    sh(lab, "sh", "-c", script)
    sh(lab, "nsenter", f"--net={data}/{lab.name}/1/netns/overlay", "sh", "-c", script)


@pytest.mark.parametrize("table", ["ip swarm", "ip6 swarm_local", "inet swarm_vxlan", "inet swarm_pass"])
def test_node_fails_closed_if_one_table_cannot_be_restored(lab, ways, tmp_path, table):
    plain, far = lab.on["plain"][0], lab.far["plain"]
    with tables_blocked(lab, tmp_path, f"delete table {table}", table):
        assert open_ways(ways) == []
        assert not gets_in(plain.socket(), vxlan(lab, "plain", plain, far), (lab.ip(2), PLAIN), far)
    assert reaches(far, plain) and reaches(*lab.on["bridge"])


def test_cve_2026_115538_node_fails_closed_while_rules_cannot_be_restored(lab, ways, tmp_path):
    """This must also hold on a kernel without support for the tc filters."""
    a, far = lab.on["plain"][0], lab.far["plain"]
    remove_filters(lab)
    assert open_ways(ways) == []
    with tables_blocked(lab, tmp_path, "flush ruleset", "ip swarm", "inet swarm_vxlan"):
        assert "1" not in sh(lab, "sh", "-c", "cat /proc/sys/net/ipv4/conf/*/route_localnet")
        assert not reaches(lab.on["bridge"][0], lab.on["own"][0], False)
        assert not gets_in(host_socket(lab, "client"), vxlan(lab, "plain", far, a), (lab.ip(1), PLAIN), a)
        b, peer = lab.on["sealed"][0], lab.far["sealed"]
        assert not gets_in(host_socket(lab, 2), vxlan(lab, "sealed", peer, b), (lab.ip(1), DATA), b)
        assert reaches(peer, b)
    assert reaches(far, a) and reaches(*lab.on["bridge"])
    restart(lab)


def test_docker_user_chain_is_evaluated_first(lab):
    def forward():
        return sh(lab, "iptables", "-S", "FORWARD").splitlines()
    wait_for("our rules", lambda: "-A FORWARD -o own0 -j ACCEPT" in forward())
    assert forward()[1] == "-A FORWARD -j DOCKER-USER"
    for verb, passes in (("-I", False), ("-D", True)):
        sh(lab, "iptables", verb, "DOCKER-USER", "-j", "DROP")
        assert reaches(*lab.on["bridge"], passes) == passes


@pytest.mark.parametrize("name", ["eth+", "eth*"])
def test_bridge_names_with_wildcards_are_rejected(lab, name):
    r = lab.docker("network", "create", "--opt", f"com.docker.network.bridge.name={name}", "any", check=False)
    assert "invalid bridge name" in r.stderr


def test_add_in_a_build_cannot_download_from_a_link_local_address(lab, tmp_path):
    def add(host):
        (tmp_path / "Dockerfile").write_text(f"FROM scratch\nADD http://{host}:8099/hostname /\n")
        return lab.docker("build", "--no-cache", str(tmp_path), check=False).returncode

    mock = "169.254.77.2"  # no cloud uses it, and the node itself has it
    sh(lab, "ip", "address", "add", mock + "/32", "dev", "lo")
    lab.docker("run", "-d", "--name", "mock", "--network", "host", "busybox:1",
               "httpd", "-f", "-p", "8099", "-h", "/etc")
    try:
        wait_for("the mock", lambda: ":8099" in sh(lab, "ss", "-ltn"))
        assert sh(lab, "curl", "-sf", "-m", "10", "--noproxy", "*", f"http://{mock}:8099/hostname")
        assert add("127.0.0.1") == 0
        assert add(mock) != 0 and add(f"[::ffff:{mock}]") != 0
    finally:
        lab.docker("rm", "-f", "mock")
        sh(lab, "ip", "address", "del", mock + "/32", "dev", "lo")


def test_metadata_services_are_rejected_unless_an_option_allows_them(lab):
    """Only reads the rules. test_kern_host.c tries them against a mock."""
    def rules(table, chain, word=""):
        lines = sh(lab, "nft", "-s", f"list chain {table} {chain}").splitlines()[2:-2]
        return [x.strip() for x in lines if word in x]

    def verdicts(**options):
        if options:
            lab.env.update(options)
            restart(lab)
        return [x.split()[-1] for x in rules("ip swarm", "metadata")]  # iSCSI, DNS, other TCP, the rest

    four, six = rules("ip swarm", "forward", "169.254.0.0/16"), rules("ip6 swarm_local", "forward", "fd00:ec2::254")
    assert [x.split()[:2] for x in four] == [["iifname", '"swe*"'], ["iifname", "@legs"]]
    assert any('iifname "own0"' in x for x in six) and all(x.endswith(" jump metadata") for x in four + six)
    assert verdicts() == ["reset", "return", "reset", "reject"]
    assert rules("ip6 swarm_local", "metadata") == rules("ip swarm", "metadata")[1:]
    assert verdicts(SWARMD_LINK_LOCAL_ISCSI="allow") == ["return", "return", "reset", "reject"]
    assert verdicts(SWARMD_DROP_LINK_LOCAL="true") == ["reset", "return", "reset", "reject"]
    assert verdicts(SWARMD_DROP_LINK_LOCAL="false", SWARMD_LINK_LOCAL_ISCSI="auto") == ["reset"]
    assert rules("ip6 swarm_local", "forward", "metadata") == []
    assert reaches(*lab.on["bridge"])
