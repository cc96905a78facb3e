# SPDX-License-Identifier: Apache-2.0
"""IPv6 clients of the routing mesh, on nodes whose data path has the MTU of a VPN.

Clients enter at node 1, and the tasks run on node 2. Most tests open the program's sockets themselves, in the network
namespace of an idle task."""
import concurrent.futures
import contextlib
import os
import socket
import struct
import threading

import pytest

from helpers.inside import Netns
from helpers.lab import Lab, wait_for
from helpers.nginx import DEBIAN, SECOND, nginx, pid_of

ENTRY, CLIENT, PROXY = "fd00:150::1", "fd00:150::250", "192.0.0.6"
TCP, UDP = socket.SOCK_STREAM, socket.SOCK_DGRAM
ON_NODE2 = {"Constraints": ["node.hostname==node2"]}
TIMEOUT = 30


@pytest.fixture(scope="module")
def lab():
    lab = Lab("mesh6")
    try:
        lab.up(2, join=False)
        for node in 1, 2:
            lab.run("exec", node, "--", "sh", "-ec", f"""
                ip addr add fd00:150::{node}/64 dev eth0 nodad
                ip link add vpn0 mtu 1280 up type vxlan id 1 remote {lab.ip(3 - node)} dstport 41641
                ip addr add 100.64.0.{node}/24 dev vpn0""")
        lab.client("ip", "addr", "add", CLIENT + "/64", "dev", "eth0", "nodad")
        lab.docker("swarm", "init", "--advertise-addr", "100.64.0.1")
        lab.docker("swarm", "join", "--token", lab.api("GET", "/swarm")["JoinTokens"]["Worker"],
                   "--advertise-addr", "100.64.0.2", "100.64.0.1", node=2)
        lab.images("busybox", node=2)
        lab.docker("service", "create", "-d", "--name", "idle", "--no-resolve-image", "--stop-grace-period", "0s",
                   "--constraint", "node.hostname==node2", "-p", "8000:80", "-p", "8000:80/udp", "busybox:1",
                   "sleep", "100000")
        lab.outer = Netns(name=f"swl-{lab.name}-client")
        find_task(lab)
        yield lab
    finally:
        lab.down()


def find_task(lab):
    lab.task, = lab.wait_running("idle", 1, 60)
    lab.inner = Netns(pid_of(lab.task))
    with listen(lab, "0.0.0.0"):
        wait_for("the mesh", lambda: connect(lab.outer, lab.ip(1)), 60).close()


def open_socket(netns, host, kind):
    with netns:
        s = socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET, kind)
    s.settimeout(TIMEOUT)
    return s


def listen(lab, host, kind=TCP):
    s = open_socket(lab.inner, host, kind)
    if ":" in host:
        s.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1)
    s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, kind == TCP)
    s.bind((host, 80))
    if kind == TCP:
        s.listen()
    return s


def connect(netns, host=ENTRY, kind=TCP, port=8000):
    s = open_socket(netns, host, kind)
    s.connect((host, port))
    return s


@contextlib.contextmanager
def connection(netns, listener, host=ENTRY):
    with connect(netns, host) as client, listener.accept()[0] as server:
        server.settimeout(TIMEOUT)
        yield client, server


def transfer(sender, receiver, size=200000):
    data = os.urandom(size)
    with concurrent.futures.ThreadPoolExecutor(1) as pool, receiver.makefile("rb") as stream:
        pool.submit(sender.sendall, data)
        assert stream.read(size) == data


def tcp_source(netns, listener, host=ENTRY):
    """Sends single full-sized segments and a burst in both directions. Returns the source that the server saw."""
    with connection(netns, listener, host) as (client, server):
        for size in 1200, 200000:
            transfer(client, server, size)
            transfer(server, client, size)
        return server.getpeername()[0]


def udp_source(client, server, size=100):
    """Echoes a datagram, again if path MTU discovery drops it. Returns the source that the server saw."""
    data = os.urandom(size)

    def echo():
        client.send(data)
        while (request := server.recvfrom(65536))[0] != data:
            pass
        server.sendto(*request)
        while client.recv(65536) != data:
            pass
        return request[1][0]

    client.settimeout(0.3)
    server.settimeout(0.3)
    return wait_for("an echo", echo, TIMEOUT)


def test_tcp_uses_the_proxy_only_while_the_program_has_no_ipv6_socket(lab):
    with listen(lab, "0.0.0.0") as four, connection(lab.outer, four) as (client, server):
        with listen(lab, "::") as six:
            assert tcp_source(lab.outer, six) == CLIENT
            transfer(client, server)
        assert tcp_source(lab.outer, four) == PROXY


def test_udp_flow_uses_the_proxy_only_while_the_program_has_no_ipv6_socket(lab):
    with listen(lab, "0.0.0.0", UDP) as four, connect(lab.outer, kind=UDP) as client:
        assert udp_source(client, four) == PROXY
        with listen(lab, "::", UDP) as six:
            assert udp_source(client, six) == CLIENT
        for size in 0, 1400, 8000:
            assert udp_source(client, four, size) == PROXY


@contextlib.contextmanager
def connections_from_one_port(lab, listener, hosts):
    """Yields a (client, server) for each node address in hosts. A load balancer's kernel reuses ports like this."""
    with contextlib.ExitStack() as stack:
        pairs, port = [], 0
        for host in hosts:
            client = stack.enter_context(open_socket(lab.outer, host, TCP))
            client.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            client.bind(("", port))
            port = client.getsockname()[1]
            client.connect((host, 8000))
            server = stack.enter_context(listener.accept()[0])
            server.settimeout(TIMEOUT)
            pairs.append((client, server))
        yield pairs


@pytest.mark.parametrize("prefix, bound, source", [
    ("192.168.150.", "0.0.0.0", "192.168.150.250"), ("fd00:150::", "::", CLIENT), ("fd00:150::", "0.0.0.0", PROXY),
], ids=["ipv4", "ipv6", "proxy"])
def test_one_source_port_can_be_used_through_two_nodes(lab, prefix, bound, source):
    hosts = f"{prefix}2", f"{prefix}1"
    with listen(lab, bound) as listener, connections_from_one_port(lab, listener, hosts) as pairs:
        for client, server in pairs * 2:
            assert server.getpeername()[0] == source
            transfer(client, server)
            transfer(server, client)
        assert source == PROXY or pairs[0][1].getpeername()[1] == pairs[0][0].getsockname()[1]


def test_connection_with_a_replaced_source_port_learns_the_path_mtu(lab):
    route = "192.168.150.250 dev eth0 mtu lock 1000"
    with listen(lab, "0.0.0.0") as listener, connections_from_one_port(lab, listener, map(lab.ip, (2, 1))) as pairs:
        client, server = pairs[1]
        lab.run("exec", 1, "--", "ip", "route", "add", *route.split())
        try:
            transfer(server, client)
            assert server.getsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG) < 1000
        finally:
            lab.run("exec", 1, "--", "ip", "route", "del", *route.split())
            lab.run("exec", 2, "--", "nsenter", "-n", "-t", pid_of(lab.task), "ip", "route", "flush", "cache")


def test_connections_from_one_source_port_survive_a_restart_of_swarmd(lab):
    with listen(lab, "0.0.0.0") as listener, connections_from_one_port(lab, listener, map(lab.ip, (2, 1))) as pairs:
        sessions = lab.log(2).count("session with the leader is up")
        lab.run("kill", 2, "swarmd")
        lab.run("start", 2)
        wait_for("its session", lambda: lab.log(2).count("session with the leader is up") > sessions, 60)
        for client, server in pairs:
            transfer(server, client)
            transfer(client, server)


def test_proxy_reaches_the_same_sockets_as_an_ipv4_client(lab):
    with listen(lab, lab.task["NetworksAttachments"][0]["Addresses"][0].split("/")[0]) as own:
        assert tcp_source(lab.outer, own) == PROXY
    with listen(lab, "127.0.0.1"), listen(lab, "::1"), pytest.raises(ConnectionResetError), connect(lab.outer) as s:
        s.recv(1)


def test_proxy_passes_on_a_half_close_and_a_reset(lab):
    with listen(lab, "0.0.0.0") as four, connection(lab.outer, four) as (client, server):
        client.shutdown(socket.SHUT_WR)
        assert server.recv(1) == b""
        transfer(server, client, 20 << 20)
        server.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        server.close()
        with pytest.raises(ConnectionResetError):
            client.recv(1)


@pytest.mark.parametrize("bound", ["0.0.0.0", "::"])
@pytest.mark.parametrize("node", [1, 2])
def test_mesh_answers_on_ipv6_loopback(lab, node, bound):
    host = Netns(lab.pid("swarmd", node))
    with listen(lab, bound) as tcp, listen(lab, bound, UDP) as udp, connect(host, "::1", UDP) as client:
        for source in udp_source(client, udp), tcp_source(host, tcp, "::1"):
            assert source == PROXY if bound == "0.0.0.0" else source.startswith("fd")


def http_get(lab, port):
    with connect(lab.outer, port=port) as s, s.makefile("rb") as stream:
        s.sendall(b"GET / HTTP/1.0\r\n\r\n")
        return stream.read().partition(b"\r\n\r\n")[2]


def test_last_response_of_a_program_that_exits_is_complete(lab):
    lab.create("once", ports=[(8002, 80)], Placement=ON_NODE2, RestartPolicy={"Condition": "none"}, ContainerSpec={
        "Image": "busybox:1", "Mounts": DEBIAN, "Command": ["/usr/bin/python3", "-Sc", (
            "import os, socket; s = socket.create_server(('', 80)).accept()[0]; s.recv(100); "
            r"s.sendall(b'\r\n\r\n' + bytes(8000)); os._exit(0)")]})
    assert wait_for("the response", lambda: http_get(lab, 8002), 60) == bytes(8000)


def test_rolling_update_of_nginx_drops_no_request(lab):
    lab.create("web", ports=[(8001, 80)], Placement=ON_NODE2, ContainerSpec={
        "Image": "busybox:1", "Command": ["sh", "-c", nginx("return 200 $remote_addr;")], "Mounts": DEBIAN,
        "StopSignal": "SIGQUIT",
        "Healthcheck": {"Test": ["CMD-SHELL", "wget -qO- http://127.0.0.1"], "StartPeriod": 60 * SECOND,
                        "StartInterval": SECOND // 5}})
    old, = lab.wait_running("web", 1, 60)
    wait_for("an answer", lambda: http_get(lab, 8001))
    results, done = [], threading.Event()

    def request():
        while not done.wait(0.005):
            try:
                results.append(http_get(lab, 8001).decode())
            except OSError as e:
                results.append(repr(e))

    def force(spec):
        spec["TaskTemplate"]["ForceUpdate"] = 1
        spec["UpdateConfig"] = {"Order": "start-first", "Parallelism": 1}

    client = threading.Thread(target=request)
    client.start()
    try:
        lab.update("web", force)
        wait_for("the end of the old task",
                 lambda: lab.api("GET", f"/tasks/{old['ID']}")["Status"]["State"] == "shutdown", 60)
        count = len(results)
        wait_for("more requests", lambda: len(results) > count + 20)
    finally:
        done.set()
        client.join()
    assert set(results) == {PROXY}


def start_swarmd(lab, node):
    lab.run("start", node)
    if node == 2:  # a new container waits for the adoption of the others
        lab.docker("run", "--rm", "busybox:1", "true", node=2)


def test_proxy_works_while_swarmd_is_stopped_and_after_its_start(lab):
    with listen(lab, "0.0.0.0") as four, connection(lab.outer, four) as (client, server):
        lab.run("kill", 2, "swarmd")
        try:
            assert tcp_source(lab.outer, four) == PROXY
        finally:
            start_swarmd(lab, 2)
        transfer(client, server)
        assert tcp_source(lab.outer, four) == PROXY
