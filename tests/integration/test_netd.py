# SPDX-License-Identifier: Apache-2.0
"""swarm-netd on real devices: what crosses the wire, and what an attacker there can do.

Three hosts on one switch. The attacker sits in the switch: he sees and sends whatever he likes.
"""
import json
import os
import re
import signal
import socket
import struct
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import pytest

from helpers.netd_tap import PROGRAM, Tap, with_payload
from helpers.overlay_lab import DEADLINE, InNamespace, Lab, addr_of, ns_argv, sh

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="needs root for network namespaces")


def start(lab):
    lab.netd(PROGRAM)
    for n in lab.netds.values():
        n.drops_at_start = Counter(n.drops())


def drops(netd):
    """The drops that the test has caused, by reason.

    A host whose probes are not answered in time sends them through a relay. The relay counts them as unknown_index
    until it has its keys, and as not_relayed whenever its own probes are unanswered too.
    """
    return {k: v for k, v in (Counter(netd.drops()) - netd.drops_at_start).items() if k != "not_relayed"}


@pytest.fixture
def lab():
    with Lab("ntd", hosts=3) as made:
        start(made)
        made.lab_epochs = (1,)
        yield made
        for n in made.netds.values():
            assert n.process.poll() is None, n.read_log()


@pytest.fixture
def pair():
    with Lab("ntp") as made:
        start(made)
        yield made
        for n in made.netds.values():
            assert n.process.poll() is None, n.read_log()


def data_packets(frames):
    """Returns (frame, payload) for the captured UDP packets to the data port, except heartbeats."""
    out = []
    for f in frames:
        if f[12:14] == b"\x08\x00" and f[23] == 17 and f[36:38] == struct.pack(">H", 4789) and f[43] != 3:
            out.append((f, f[42:]))
    return out


def packets_for(host, frames):
    """Those of data_packets() that carry frames for the host's container, which excludes packets to relay."""
    return [(f, payload) for f, payload in data_packets(frames) if f[33] == host and payload[1] != 6]


def wait_for_drops(lab, netd, **want):
    lab.wait(lambda: sum(drops(netd).values()) >= sum(want.values()))
    assert drops(netd) == want


def assert_reachable(lab, a=1, b=2, count=3, size=56):
    """Every ping must be answered, however late. Each waits for the previous one, so no two share a packet."""
    for _ in range(count):
        sh(*ns_argv(lab.c(a), "ping", "-c", "1", "-W", str(DEADLINE), "-s", str(size), addr_of(b)),
           timeout=2 * DEADLINE)


def received(netd):
    m = re.search(r"rx_packets: (\d+)", netd.stats())
    return int(m.group(1)) if m else 0


def test_containers_reach_each_other_in_both_directions(lab):
    for a, b in ((1, 2), (2, 3), (3, 1)):
        assert_reachable(lab, a, b)
        assert_reachable(lab, b, a, size=1390)  # 1418 bytes of IP: the whole MTU
    for n in lab.netds.values():
        assert drops(n) == {}


def test_nothing_readable_crosses_the_wire(lab):
    tap = Tap(lab, "m2")
    marker = b"this is what a neighbour must not read"
    with InNamespace(lab.c(2)):
        server = socket.create_server((addr_of(2), 7777))
    server.settimeout(DEADLINE)
    with InNamespace(lab.c(1)):
        client = socket.create_connection((addr_of(2), 7777), DEADLINE)
    conn, _ = server.accept()
    client.sendall(marker * 400)
    got = b""
    while len(got) < len(marker) * 400:
        got += conn.recv(65536)
    assert got == marker * 400
    for s in (client, conn, server):
        s.close()
    frames = tap.drain()
    payloads = data_packets(frames)
    assert sum(len(p) for _, p in payloads) > len(got)
    inner = bytes.fromhex("02420a5a0002") + bytes.fromhex("02420a5a0001")
    for f in frames:
        assert marker[:12] not in f
        assert inner not in f
        if f[23] == 2 and f[6:8] != b"\x02\x42":
            continue  # the hosts' kernels announce their own multicast groups (IGMP) now and then
        if f[12:14] == b"\x08\x00":  # no other IP than between the hosts' own addresses
            assert f[26:29] == f[30:33] == bytes((192, 0, 2)), f[:60].hex()


def test_replayed_packets_are_dropped(lab):
    tap = Tap(lab, "m2")
    assert_reachable(lab, 1, 2, count=20)
    packets = [f for f, _ in packets_for(2, tap.drain())]
    assert len(packets) >= 20
    before = received(lab.netds[2])
    for f in packets:
        tap.send(with_payload(f, f[42:]))
    wait_for_drops(lab, lab.netds[2], replayed=len(packets))
    assert received(lab.netds[2]) == before
    # From another port of the sender's address the copy may reach another worker: no difference.
    for i, f in enumerate(packets):
        f = bytearray(f)
        f[34:36] = struct.pack(">H", 40000 + i)
        tap.send(with_payload(bytes(f), bytes(f[42:])))
    wait_for_drops(lab, lab.netds[2], replayed=2 * len(packets))
    assert received(lab.netds[2]) == before


def test_a_packet_with_one_bit_turned_over_is_dropped(lab):
    tap = Tap(lab, "m2")
    assert_reachable(lab, 1, 2, count=1)
    frame, payload = packets_for(2, tap.drain())[0]
    before = received(lab.netds[2])
    for bit in range(len(payload) * 8):
        bad = bytearray(payload)
        bad[bit // 8] ^= 1 << bit % 8
        tap.send(with_payload(frame, bytes(bad)))
        if bit % 64 == 63 or bit == len(payload) * 8 - 1:  # no more at a time than a socket holds
            lab.wait(lambda sent=bit + 1: sum(drops(lab.netds[2]).values()) >= sent)
    counted = drops(lab.netds[2])
    assert received(lab.netds[2]) == before
    # Type, contents and zeros: 30 of 32 bits are shape, two more are authenticated; 32 of index.
    assert counted["malformed"] == 30
    assert counted["unknown_index"] == 32
    assert counted["bad_tag"] + counted.get("replayed", 0) == len(payload) * 8 - 62
    assert_reachable(lab, 1, 2)  # and no forgery did any harm


def test_clear_text_is_never_taken_for_a_packet(lab):
    tap = Tap(lab, "m2")
    assert_reachable(lab, 1, 2, count=1)
    frame = packets_for(2, tap.drain())[0][0]
    before = received(lab.netds[2])
    inner = bytes.fromhex("02420a5a000202420a5a00010800") + b"E" + bytes(60)
    tap.send(with_payload(frame, struct.pack(">II", 0x08000000, Lab.VNI << 8) + inner))
    wait_for_drops(lab, lab.netds[2], malformed=1)
    assert received(lab.netds[2]) == before


def test_a_node_cannot_speak_for_another_nodes_container(lab):
    """Host 3 takes over container 1's addresses: only host 2 stands between."""
    assert_reachable(lab, 1, 2)
    lab.netds[3].request(lab.table({1: 3, 3: 3}).replace("version: 1", "version: 2"))
    c3 = lab.c(3)
    lab.ip(c3, "addr", "flush", "dev", "eth0")
    lab.ip(c3, "link", "set", "eth0", "down")
    lab.ip(c3, "link", "set", "eth0", "address", "02:42:0a:5a:00:01", "up")
    lab.ip(c3, "addr", "add", "10.90.0.1/24", "dev", "eth0")
    assert lab.ping(3, 2, count=2) == 0
    lab.wait(lambda: drops(lab.netds[2]).get("bad_source", 0) >= 2)  # they are held first
    # Own MAC, foreign address.
    lab.ip(c3, "link", "set", "eth0", "down")
    lab.ip(c3, "link", "set", "eth0", "address", "02:42:0a:5a:00:03", "up")
    before = drops(lab.netds[2])["bad_source"]
    assert lab.ping(3, 2, count=2) == 0
    lab.wait(lambda: drops(lab.netds[2])["bad_source"] >= before + 2)
    assert_reachable(lab, 1, 2)


def test_a_node_that_is_no_member_is_not_heard(lab):
    assert_reachable(lab, 1, 2)
    table = re.sub(r"endpoints \{ task: 1 .*?\} ", "", lab.table())
    assert "task: 1" not in table
    lab.netds[2].request(table)
    assert lab.ping(1, 2, count=2) == 0
    lab.wait(lambda: drops(lab.netds[2]).get("bad_source", 0) >= 2)  # they are held first
    lab.netds[2].request("remove_network { key: %d }" % Lab.KEY)
    assert lab.ping(1, 2, count=2) == 0
    lab.wait(lambda: drops(lab.netds[2]).get("bad_network", 0) >= 2)


def test_without_a_key_nothing_leaves_the_node(lab):
    tap = Tap(lab, "m1")
    assert_reachable(lab, 1, 2)
    lab.netds[1].set_peers([lab.netds[1], lab.netds[3]], (1,), 1)
    tap.drain()
    assert lab.ping(1, 2, count=2) == 0
    assert data_packets([f for f in tap.drain() if f[29] == 1]) == []
    lab.wait(lambda: drops(lab.netds[1]).get("no_key", 0) >= 2)
    assert_reachable(lab, 1, 3)


class Streams:
    """Four TCP connections from container 1 to container 2 that carry verified data while the context lasts."""

    COUNT = 4
    BLOCK = os.urandom(256 << 10)
    TIMEOUT = 2 * DEADLINE  # after an outage, TCP's backoff can take as long again

    def __init__(self, lab):
        self.lab = lab
        self.blocks = [0] * self.COUNT
        self.stopping = False
        self.pool = ThreadPoolExecutor(2 * self.COUNT)

    def __enter__(self):
        with InNamespace(self.lab.c(2)):
            listener = socket.create_server((addr_of(2), 7777))
        with listener, InNamespace(self.lab.c(1)):
            listener.settimeout(DEADLINE)
            # Less than wait_for_progress() asks for, so that buffered data cannot satisfy it.
            listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 128 << 10)
            clients = [socket.create_connection((addr_of(2), 7777), self.TIMEOUT) for _ in range(self.COUNT)]
            servers = [listener.accept()[0] for _ in clients]
        self.jobs = [self.pool.submit(self.send, s) for s in clients]
        self.jobs += [self.pool.submit(self.receive, s, i) for i, s in enumerate(servers)]
        return self

    def __exit__(self, *exc):
        self.stopping = True
        self.pool.shutdown()
        for job in self.jobs:
            job.result()

    def send(self, sock):
        with sock:
            while not self.stopping:
                sock.sendall(self.BLOCK)

    def receive(self, sock, index):
        sock.settimeout(self.TIMEOUT)
        with sock, sock.makefile("rb") as stream:
            while block := stream.read(len(self.BLOCK)):
                if block != self.BLOCK:
                    raise AssertionError(f"block {self.blocks[index]} of connection {index} is damaged")
                self.blocks[index] += 1

    def wait_for_progress(self):
        """Waits until every connection has delivered another 4 MiB."""
        goals = [n + 16 for n in self.blocks]
        self.lab.wait(lambda: all(n >= goal for n, goal in zip(self.blocks, goals)), self.TIMEOUT)


def iperf(lab, seconds):
    """Returns iperf3's summary of one connection with CUBIC."""
    server = lab.spawn(lab.c(2), "iperf3", "-s", "-1", "-p", "5201")
    lab.wait(lambda: "5201" in sh(*ns_argv(lab.c(2), "ss", "-Hltn", "sport", "=", ":5201")).stdout)
    out = sh(*ns_argv(lab.c(1), "iperf3", "-J", "-c", addr_of(2), "-p", "5201", "-t", str(seconds), "-i", "0.5",
                      "-C", "cubic"), timeout=seconds + DEADLINE, check=False).stdout
    result = json.loads(out)
    assert "error" not in result, result["error"]
    server.wait(DEADLINE)
    return result["end"]


def test_it_runs_over_ipv6_too():
    with Lab("nt6", v6=True) as lab:
        start(lab)
        assert_reachable(lab, size=1370)  # 1398 bytes of IP: the whole MTU
        with Streams(lab) as streams:
            streams.wait_for_progress()
        assert drops(lab.netds[1]) == drops(lab.netds[2]) == {}


def test_without_checksum_offload_packets_go_one_by_one(pair):
    """The kernel refuses UDP_SEGMENT (EIO) on such a device."""
    for i in (1, 2):
        sh(*ns_argv(pair.h(i), "ethtool", "-K", "u0", "tx", "off"))
    with Streams(pair) as streams:
        streams.wait_for_progress()
    assert drops(pair.netds[1]) == {}


def test_tcp_does_not_fill_a_queue_before_a_slow_network(pair):
    for i in (1, 2):
        sh("tc", "-n", pair.h(i), "qdisc", "replace", "dev", "u0", "root", "tbf", "rate", "200mbit",
           "burst", "64k", "limit", "3m")
    # Without queue management the congestion window reaches 4 MB, and reordering causes hundreds of retransmissions.
    # Both would show in every run. A stalled machine can cause either in a single one.
    runs = []
    for _ in range(5):
        end = iperf(pair, 4)
        cwnd, retransmits = end["streams"][0]["sender"]["max_snd_cwnd"], end["sum_sent"]["retransmits"]
        if cwnd < 1500000 and retransmits < 60:
            return
        runs.append({"cwnd": cwnd, "retransmits": retransmits})
    pytest.fail(f"{runs}, drops: {drops(pair.netds[1])}")


@pytest.mark.parametrize("where", ["link", "route"])
def test_reduced_path_mtu_causes_fragmentation_and_a_log_message(pair, where):
    assert_reachable(pair, size=1390)
    with Streams(pair) as streams:  # so that data meets the smaller MTU before the probes have found it
        pair.wait(lambda: "path_mtu: 1500" in pair.netds[1].stats())
        for i in (1, 2):
            if where == "link":
                pair.ip(pair.h(i), "link", "set", "u0", "mtu", "1400")
            else:  # the same effect as an ICMP message from a router on the path
                pair.ip(pair.h(i), "route", "add", pair.underlay(3 - i), "dev", "u0", "mtu", "1300")
        streams.wait_for_progress()
    assert_reachable(pair, size=1390)
    assert drops(pair.netds[1]).get("too_big", 0) == 0
    pair.wait(lambda: "packets go in fragments" in pair.netds[1].read_log())


def test_keys_change_under_traffic_without_losing_a_connection(pair):
    with Streams(pair) as streams:
        streams.wait_for_progress()
        for epoch in (2, 3, 4):
            for n in pair.netds.values():
                n.new_epoch(epoch)
            pair.tell_peers((epoch - 1, epoch), epoch - 1)  # receive state first
            pair.tell_peers((epoch - 1, epoch), epoch)      # then send
            streams.wait_for_progress()
            assert f"rx_epoch: {epoch}" in pair.netds[2].stats()
    assert drops(pair.netds[2]) == {}


def test_a_restart_of_one_end_is_survived_by_connections(pair):
    with Streams(pair) as streams:
        streams.wait_for_progress()
        n = pair.netds[2]
        n.stop(signal.SIGKILL)
        n.keys = {}
        n.start()
        pair.netd_devices(n)
        n.new_epoch(1)
        pair.tell_peers((1,), 1)
        streams.wait_for_progress()
    assert_reachable(pair)


def test_traffic_goes_on_without_swarmd_and_nothing_need_be_passed_again(pair):
    first = re.search(r"instance: (.*)", pair.netds[1].hello).group(1)
    for n in pair.netds.values():
        n.disconnect()
    assert_reachable(pair, count=5)
    n = pair.netds[1]
    n.connect()
    assert re.search(r"instance: (.*)", n.hello).group(1) == first
    assert "udp: true" in n.hello
    assert re.search(r"networks \{\s+key: 77\s+taps: 2\s+version: 1", n.hello)
    n.request('configure_udp { local_addr: "192.0.2.1" port: 4789 }')
    n.request("add_network { key: 77 vni: 4097 mtu: 1418 }")
    n.request(pair.table())
    assert_reachable(pair, count=3)


def test_a_second_connection_takes_the_place_of_the_first(pair):
    n = pair.netds[1]
    old = n.sock
    n.connect()
    old.settimeout(DEADLINE)
    assert any(old.recv(65536) == b"" for _ in range(10))  # unread reports may come first
    old.close()
    assert_reachable(pair)


def test_nonsense_on_the_control_socket_ends_the_connection_only(pair):
    n = pair.netds[1]
    for junk in (b"\xff\xff\xff\xff", b"\0\0\0\0", b"\4\0\0\0\xff\xff\xff\xff", b"\2\0\0\0\x08\0"):
        n.sock.sendall(junk)
        assert any(n.sock.recv(65536) == b"" for _ in range(10))  # a report of a silent peer may come first
        n.sock.close()
        n.connect()
    n.request("add_network { key: 5 vni: 0 mtu: 1418 }", expect=-10000)
    n.request("add_network { key: 5 vni: 4097 mtu: 1418 }", expect=-10000)
    n.request("configure_udp { }", [os.open("/dev/null", os.O_RDONLY)], expect=-10000)
    assert_reachable(pair)


def test_the_process_has_no_privileges_left(pair):
    pid = pair.netds[1].process.pid
    with open("/proc/%d/status" % pid) as f:
        status = dict(line.split(":\t", 1) for line in f.read().splitlines() if ":\t" in line)
    for caps in ("CapInh", "CapPrm", "CapEff", "CapBnd", "CapAmb"):
        assert int(status[caps], 16) == 0, caps
    assert status["NoNewPrivs"] == "1"
    assert status["Seccomp"] == "2"
