# SPDX-License-Identifier: Apache-2.0
"""`service forward` and `visualizer`, over a socket, TLS and SSH.

The client talks to the follower node2, and the task runs on the worker node3. The servers are sockets of the test in
the task's network namespace. A script replaces ssh and runs the remote command locally."""
import concurrent.futures
import contextlib
import ctypes
import os
import re
import select
import signal
import socket
import struct
import subprocess

import pytest

from helpers.certificates import authority, certificate
from helpers.cli import SWARM, swarm
from helpers.lab import Lab, wait_for
from helpers.task_files import QUICK
from helpers.terminal import Terminal

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    lab = Lab("forward")
    lab.files = top = tmp_path_factory.mktemp("forward")
    ca = authority(top / "ca", "ours")
    certificate(ca, top / "server", "node2", addresses=[lab.ip(2)])
    certificate(ca, top / "client", "ann")
    (top / "ssh").write_text(f"#!/bin/sh\nexec {SWARM} --host unix://{lab.sock(2)} system dial-stdio\n")
    (top / "ssh").chmod(0o755)
    lab.env.update(SWARMD_POLICY=f"{top}/policy.conf", SWARMD_HOST="tcp://0.0.0.0:2376", SWARMD_TLSVERIFY="true",
                   SWARMD_TLSCACERT=f"{top}/server/ca.pem", SWARMD_TLSCERT=f"{top}/server/cert.pem",
                   SWARMD_TLSKEY=f"{top}/server/key.pem")
    try:
        lab.up(3, managers=2)
        lab.images("busybox")
        swarm(lab, "network", "create", "-d", "overlay", "back")
        swarm(lab, "service", "create", *QUICK, "--name", "db", "--constraint", "node.hostname==node3", "--network",
              "back", "--publish", "8080:80", "busybox:1", "httpd", "-f", "-h", "/etc")
        lab.wait_running("db", 1, node=2)
        yield lab
    finally:
        lab.down()


def socket_in(namespace, family=socket.AF_INET):
    libc = ctypes.CDLL(None, use_errno=True)
    with open("/proc/thread-self/ns/net") as here, open(namespace) as there:
        assert libc.setns(there.fileno(), 0) == 0
        try:
            s = socket.socket(family)
        finally:
            assert libc.setns(here.fileno(), 0) == 0
    s.settimeout(60)
    return s


def listen_in_task(lab, address="0.0.0.0"):
    pid = lab.running("db")[0]["Status"]["ContainerStatus"]["PID"]
    s = socket_in(f"/proc/{pid}/ns/net", socket.AF_INET6 if ":" in address else socket.AF_INET)
    s.bind((address, 0))
    s.listen(1000)
    return s


@contextlib.contextmanager
def forwarding(lab, *command, transport="socket"):
    """Runs the client on the lab's client host. Yields a function that connects to its port."""
    namespace = f"/run/netns/swl-{lab.name}-client"
    host = {"socket": ["unix://" + lab.sock(2)], "tls": [f"tcp://{lab.ip(2)}:2376", "--tlsverify"],
            "ssh": ["ssh://node2"]}[transport]
    env = dict(os.environ, PATH=f"{lab.files}:{os.environ['PATH']}", DOCKER_CERT_PATH=f"{lab.files}/client")
    with contextlib.ExitStack() as stack:
        process = stack.enter_context(subprocess.Popen(["nsenter", f"--net={namespace}", SWARM, "-H", *host, *command],
                                                       env=env, stdout=subprocess.PIPE, text=True))
        stack.callback(process.terminate)
        assert select.select([process.stdout], [], [], 30)[0]
        port = int(re.search(r"127\.0\.0\.1:(\d+)", process.stdout.readline())[1])

        def connect():
            s = stack.enter_context(socket_in(namespace))
            s.connect(("127.0.0.1", port))
            return s
        connect.port, connect.process = port, process
        yield connect
        assert process.poll() is None


@contextlib.contextmanager
def pairs(lab, transport="socket", address="0.0.0.0"):
    """Yields a function that returns both ends of a new forwarded connection."""
    with listen_in_task(lab, address) as server, contextlib.ExitStack() as stack:
        connect = stack.enter_context(forwarding(lab, "service", "forward", "db", f"0:{server.getsockname()[1]}",
                                                 transport=transport))

        def new_pair():
            near, far = connect(), stack.enter_context(server.accept()[0])
            far.settimeout(60)
            return near, far
        yield new_pair


@pytest.fixture(params=["socket", "tls", "ssh"])
def pair(request, lab):
    with pairs(lab, request.param) as new_pair:
        yield new_pair


def read_all(s):
    return b"".join(iter(lambda: s.recv(1 << 20), b""))


def send_and_end(s, data):
    s.sendall(data)
    s.shutdown(socket.SHUT_WR)


def get(s, path):
    s.sendall(f"GET {path} HTTP/1.0\r\nHost: 127.0.0.1\r\n\r\n".encode())
    return read_all(s)


def test_either_side_can_half_close_first(pair):
    data = os.urandom(30 << 20)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for ends in pair(), pair()[::-1]:
            for sender, receiver in ends, ends[::-1]:
                sent = pool.submit(send_and_end, sender, data)
                assert hash(read_all(receiver)) == hash(data)
                sent.result()


def test_parallel_connections_are_independent_and_released(lab, pair):
    def descriptors():
        return sum(len(os.listdir(f"/proc/{lab.pid('swarmd', node)}/fd")) for node in (2, 3))

    for stalled in pair():
        stalled.settimeout(1)
        with pytest.raises(TimeoutError):
            stalled.sendall(bytes(100 << 20))
    before = descriptors()
    connections = [pair() for _ in range(300)]
    for i, (near, far) in enumerate(connections):
        send_and_end(near, b"request %d" % i)
        send_and_end(far, b"response %d" % i)
    for i, (near, far) in enumerate(connections):
        assert (read_all(far), read_all(near)) == (b"request %d" % i, b"response %d" % i)
    wait_for("the daemons close them", lambda: descriptors() < before + 10, 8)


def test_reset_does_not_look_like_the_end_of_the_data(pair):
    for one, other in pair(), pair()[::-1]:
        one.sendall(b"x")
        assert other.recv(1) == b"x"
        one.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        one.sendall(b"incomplete")
        one.close()
        with pytest.raises(ConnectionResetError):
            read_all(other)


def test_server_may_listen_on_a_single_address(lab):
    overlay = lab.running("db")[0]["NetworksAttachments"][-1]["Addresses"][0].split("/")[0]
    for address in "127.0.0.1", "::1", "::", overlay:
        with pairs(lab, address=address) as pair:
            near, far = pair()
            send_and_end(far, b"hello")
            assert read_all(near) == b"hello"


def test_only_the_own_user_reaches_the_port(lab):
    with listen_in_task(lab) as server, \
            forwarding(lab, "service", "forward", "db", f"0:{server.getsockname()[1]}") as connect:
        def connect_as_nobody():
            s = socket_in(f"/run/netns/swl-{lab.name}-client")
            os.fchown(s.fileno(), 65534, 65534)
            s.connect(("127.0.0.1", connect.port))
            return s

        with connect_as_nobody() as s:
            assert read_all(s) == b""
        connect.process.send_signal(signal.SIGSTOP)  # these are gone before they are accepted
        try:
            for linger in 0, 1:
                with connect_as_nobody() as s:
                    s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", linger, 0))
                    s.sendall(b"FLUSHALL")
        finally:
            connect.process.send_signal(signal.SIGCONT)
        send_and_end(connect(), b"PING")
        with server.accept()[0] as far:
            assert read_all(far) == b"PING"
        assert not select.select([server], [], [], 0)[0]


def test_closed_port_resets_the_connection_and_is_audited(lab):
    with forwarding(lab, "service", "forward", "db", "5432") as connect, pytest.raises(ConnectionResetError):
        read_all(connect())
    for node in 2, 3:
        wait_for("the record", lambda: [line["Status"] for line in lab.api("GET", "/audit", node=node)
                                        if line.get("Query") == {"port": "5432"}] == [502])


def test_command_fails_without_the_rights_of_exec_or_with_a_wrong_port(lab):
    def error(*args):
        return swarm(lab, "service", "forward", *args, fails=True, timeout=30).stderr

    (lab.files / "policy.conf").write_text("")
    try:
        assert '"exec = true"' in error("db", "0:80")
    finally:
        (lab.files / "policy.conf").unlink()
    for command in ("service", "forward", "db", "0:80"), ("visualizer",):
        r = lab.client(SWARM, "-H", "unix://" + lab.sock(1).replace("swarm.sock", "read-only.sock"), *command)
        assert r.returncode == 1 and "Error response from daemon" in r.stderr and "read-only" in r.stderr
    for port in "0", "65536", "80/udp", "x:80", "0.0.0.0:80:80", "":
        assert "invalid port" in error("db", port)
    with socket.create_server(("127.0.0.1", 0)) as taken:
        assert "0:80 for any free one" in error("db", f"{taken.getsockname()[1]}:80")


@pytest.mark.parametrize("transport", ["socket", "tls", "ssh"])
def test_visualizer_is_reached_although_a_service_publishes_its_port(lab, transport):
    with forwarding(lab, "visualizer", transport=transport) as connect:
        assert b"node3" in get(connect(), "/state.json")


def test_visualizer_opens_the_browser_on_a_terminal(lab, tmp_path, monkeypatch):
    monkeypatch.setenv("BROWSER", f"curl --noproxy 127.0.0.1 -m 20 -o {tmp_path}/page")
    terminal = Terminal(lab, "visualizer", program=SWARM)
    try:
        wait_for("the page", lambda: (tmp_path / "page").exists() and "<title>" in (tmp_path / "page").read_text())
    finally:
        terminal.type(b"\3")
        terminal.end()


def test_new_connections_follow_a_failover(lab):
    def hostname():
        return lab.wait_running("db", 1, 60)[0]["Status"]["ContainerStatus"]["ContainerID"][:12].encode()

    with forwarding(lab, "service", "forward", "db", "8000:80") as connect:
        idle, first = connect(), hostname()
        assert first in get(connect(), "/hostname")
        lab.run("kill", 3, "all")
        with contextlib.suppress(ConnectionResetError):
            assert read_all(idle) == b""
        waiting = connect()
        swarm(lab, "service", "update", "-d", "--constraint-rm", "node.hostname==node3", "--constraint-add",
              "node.hostname==node2", "db")
        response = get(waiting, "/hostname")
        assert hostname() in response and first not in response
