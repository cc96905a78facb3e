# SPDX-License-Identifier: Apache-2.0
"""swarm-netd's paths on real devices: path MTU discovery, relaying, and what may change a peer's address."""
import os
import re
import socket
import struct

import pytest

from helpers.netd_tap import PROGRAM, Tap, with_payload
from helpers.overlay_lab import InNamespace, Lab, addr_of, ns_argv, sh

pytestmark = [pytest.mark.slow, pytest.mark.skipif(os.geteuid() != 0, reason="needs root for network namespaces")]


@pytest.fixture
def jumbo():
    with Lab("ntm", hosts=3, mtu=9000) as made:
        yield made
        for n in made.netds.values():
            assert n.process.poll() is None, n.read_log()


def path(lab, a, b):
    """The fields of the PeerPath from host a to host b."""
    return dict(re.findall(r"^    (\w+): \"?([^\"\n]+)", lab.netds[a].request("get_paths { nodes: %d }" % b), re.M))


def wait_path(lab, a, b, busy=(), **want):
    """Traffic runs to b and the hosts in "busy" meanwhile, because only a path that is in use is probed again."""
    def reached():
        for host in {b, *busy}:
            lab.ping(a, host, count=1)
        have = path(lab, a, b)
        return all(have.get(k) in map(str, v if isinstance(v, tuple) else (v,)) for k, v in want.items())
    try:
        lab.wait(reached, 40)
    except RuntimeError:
        pytest.fail(f"wanted {want}, have {path(lab, a, b)}\n{lab.netds[a].read_log()}")


def nft(ns, rules):
    sh(*ns_argv(ns, "nft", rules))


def drop_ip_fragments(lab):
    for i in (1, 2, 3):
        nft(lab.h(i), "add table netdev f; add chain netdev f i { type filter hook ingress device u0 priority 0; }; "
            "add rule netdev f i ip frag-off & 0x3fff != 0 drop")


def block(lab, a, b):
    for here, there in ((a, b), (b, a)):
        nft(lab.h(here), "add table ip b; add chain ip b i { type filter hook input priority 0; }; "
            f"add rule ip b i ip saddr {lab.underlay(there)} drop")


def udp_arrives(lab, size, host=2):
    """One datagram with the flag DF, whose sender never learns of a smaller MTU."""
    data = os.urandom(size)
    with InNamespace(lab.c(host)):
        server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    with InNamespace(lab.c(1)):
        client = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    with server, client:
        server.bind((addr_of(host), 7777))
        server.settimeout(5)
        client.setsockopt(socket.IPPROTO_IP, 10, 2)  # IP_MTU_DISCOVER, IP_PMTUDISC_DO
        client.sendto(data, (addr_of(host), 7777))
        return server.recv(65536) == data


def tcp_arrives(lab):
    """Two megabytes, written in pieces that the kernel hands to swarm-netd without segmenting them."""
    data = os.urandom(60000)
    with InNamespace(lab.c(2)):
        listener = socket.create_server((addr_of(2), 7777))
    with listener, InNamespace(lab.c(1)), socket.create_connection((addr_of(2), 7777), 20) as client:
        server, _ = listener.accept()
        server.settimeout(20)
        with server, server.makefile("rb") as stream:
            return all(client.sendall(data) is None and stream.read(len(data)) == data for _ in range(35))


def narrow_silently(lab, mtu, host=2):
    """The switch drops what is larger. Returns the possible path MTUs: Linux may allow four bytes for a VLAN tag."""
    lab.ip(lab.sw, "link", "set", f"m{host}", "mtu", str(mtu))
    return mtu, mtu + 4


def test_black_holes_of_any_size_are_found(jumbo):
    drop_ip_fragments(jumbo)
    jumbo.netd(PROGRAM)
    wait_path(jumbo, 1, 2, kind="DIRECT", mtu=9000)
    for mtus in ({2: 1500}, {2: 1280, 3: 1400}):
        wait_path(jumbo, 1, 3, kind="DIRECT", mtu=9000)  # each peer has its own
        possible = {host: narrow_silently(jumbo, mtu, host) for host, mtu in mtus.items()}
        for host, mtu in mtus.items():
            wait_path(jumbo, 1, host, mtu=possible[host], busy=mtus)
            assert udp_arrives(jumbo, 8918 - 28, host) and udp_arrives(jumbo, mtu - 82 - 27, host)
    assert tcp_arrives(jumbo)


def test_a_router_that_sends_icmp_gives_the_same_result(jumbo):
    """Host 3 routes between the others, and its route to host 2 is narrow."""
    drop_ip_fragments(jumbo)
    for key in ("ip_forward=1", "conf.all.send_redirects=0", "conf.u0.send_redirects=0"):
        sh(*ns_argv(jumbo.h(3), "sysctl", "-qw", "net.ipv4." + key))
    jumbo.ip(jumbo.h(3), "route", "add", jumbo.underlay(2), "dev", "u0", "mtu", "lock", "1400")
    jumbo.ip(jumbo.h(1), "route", "add", jumbo.underlay(2), "via", jumbo.underlay(3))
    jumbo.netd(PROGRAM)
    wait_path(jumbo, 1, 2, kind="DIRECT", mtu=1400)
    assert "mtu 1400" in jumbo.ip(jumbo.h(1), "route", "get", jumbo.underlay(2)).stdout
    assert udp_arrives(jumbo, 8918 - 28)


def test_a_relay_carries_ciphertext_over_a_narrow_path_until_the_direct_one_is_back(jumbo):
    drop_ip_fragments(jumbo)
    mtu = narrow_silently(jumbo, 1280)
    block(jumbo, 1, 2)
    jumbo.netd(PROGRAM)
    wait_path(jumbo, 2, 1, kind="RELAYED", relay=3, mtu=tuple(m - 40 for m in mtu))  # the first hop has more headers
    wait_path(jumbo, 1, 2, kind="RELAYED", relay=3, mtu=mtu)
    assert udp_arrives(jumbo, 8918 - 28)
    assert tcp_arrives(jumbo)
    network = re.search(r"networks \{(.*?)\}", jumbo.netds[3].stats(), re.S).group(1)
    assert "rx_packets" not in network  # the relay has opened no frame
    tap = Tap(jumbo, "m3")
    sh(*ns_argv(jumbo.c(1), "ping", "-c", "1", "-W", "5", "-p", "c0ffee11", "-s", "400", addr_of(2)))
    frames = tap.drain()
    assert sum(len(f) > 500 for f in frames) >= 4  # both directions, in and out
    assert not any(bytes.fromhex("c0ffee11") * 3 in f for f in frames)
    for i in (1, 2):
        nft(jumbo.h(i), "delete table ip b")
    wait_path(jumbo, 1, 2, kind="DIRECT")


def test_copied_packets_from_another_address_do_not_move_a_peer(jumbo):
    """Host 2 receives nothing from host 1, so the copies are fresh and it has no working route to prefer."""
    def from_elsewhere(frame):
        return with_payload(frame[:26] + bytes((192, 0, 2, 3)) + frame[30:34] + struct.pack(">H", 5555) + frame[36:],
                            frame[42:])

    def probes(tap):
        return [f for f in tap.drain(200) if f[12:14] == b"\x08\x00" and f[23] == 17 and f[29] == 1 and f[33] == 2]
    block(jumbo, 1, 2)
    block(jumbo, 1, 3)
    with InNamespace(jumbo.h(3)):
        elsewhere = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    elsewhere.bind((jumbo.underlay(3), 5555))
    elsewhere.settimeout(0.3)
    tap = Tap(jumbo, "m2")
    jumbo.netd(PROGRAM)
    challenges = []

    def challenged():
        for f in probes(tap):
            tap.send(from_elsewhere(f))
            tap.send(from_elsewhere(f))  # a replay
        try:
            while len(challenges) < 1000:
                challenges.append(elsewhere.recv(65536))
        except TimeoutError:
            pass
        return len(challenges) >= 10
    with elsewhere:
        jumbo.wait(challenged, 30)
        for packet in challenges:  # reflecting a challenge does not answer it
            elsewhere.sendto(packet, (jumbo.underlay(2), 4789))
    assert jumbo.netds[2].drops()["replayed"] > 0
    wait_path(jumbo, 2, 1, kind="UNREACHABLE", addr=jumbo.underlay(1) + ":4789")
    assert "port=5555" not in jumbo.netds[2].read_log()
