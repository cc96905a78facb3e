# SPDX-License-Identifier: Apache-2.0
"""Container sizes, "docker commit", attach over WebSocket, and stopping a paused container."""
import base64
import json
import socket
import struct

import pytest

from helpers.lab import make_lab, wait_for


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("commit", 1, join=False)
    yield lab
    lab.down()


@pytest.fixture(autouse=True)
def nothing_stays(lab):
    yield
    ids = lab.docker("ps", "-aq").stdout.split()
    if ids:
        lab.docker("rm", "-f", *ids)


def inspect(lab, name, *more):
    return json.loads(lab.docker("inspect", *more, name).stdout)[0]


def test_size_reports_the_writable_layer(lab):
    lab.docker("run", "--name", "big", "busybox:1", "sh", "-c", "head -c 3000000 /dev/zero > /x")
    lab.docker("create", "--name", "small", "busybox:1", "true")
    assert "Size" not in "".join(inspect(lab, "big"))
    image = inspect(lab, "busybox:1")["Size"]
    o = inspect(lab, "big", "--size")
    assert (o["SizeRw"], o["SizeRootFs"]) == (3000000, 3000000 + image)
    assert inspect(lab, "small", "--size")["SizeRw"] == 0
    sizes = dict(line.split(" ", 1) for line in
                 lab.docker("ps", "-a", "--size", "--format", "{{.Names}} {{.Size}}").stdout.splitlines())
    assert sizes["big"].startswith("3MB (virtual ") and sizes["small"].startswith("0B (virtual ")


def test_commit_creates_an_image_with_the_changes(lab):
    first = ("mkdir -p /d /e; echo old > /d/old; echo old > /e/old; echo 1 > /keep; echo 1 > /gone; "
             "ln /keep /link; chmod 4755 /keep; chown 7:8 /gone")
    lab.docker("run", "--name", "one", "-e", "A=1", "-w", "/d", "busybox:1", "sh", "-c", first)
    image = lab.docker("commit", "-m", "why", "-a", "who", "-c", "ENV B=2", "-c", 'CMD ["cat", "/keep"]', "one",
                       "made:1").stdout.strip()
    o = inspect(lab, "made:1")
    below = inspect(lab, "busybox:1")
    assert o["Id"] == image and (o["Comment"], o["Author"]) == ("why", "who")
    assert o["RootFS"]["Layers"][:-1] == below["RootFS"]["Layers"]
    assert {"A=1", "B=2"} <= set(o["Config"]["Env"]) and o["Config"]["WorkingDir"] == "/d"
    assert lab.docker("run", "--rm", "made:1").stdout == "1\n"
    # A second commit: a file and a directory are deleted, and another directory is replaced.
    lab.docker("run", "-d", "--name", "two", "-w", "/", "made:1", "sh", "-c",
               "rm /gone; rm -r /d /e; mkdir /e; echo new > /e/new; touch /done; sleep 100000")
    wait_for("its work", lambda: lab.docker("exec", "two", "ls", "/done", check=False).returncode == 0)
    lab.docker("commit", "two", "made:2")
    assert inspect(lab, "two")["State"]["Status"] == "running"
    out = lab.docker("run", "--rm", "-w", "/", "made:2", "sh", "-c",
                     "ls /d /gone 2>/dev/null; ls /e; stat -c '%a %h' /keep; ls -a / | grep wh; true").stdout
    assert out == "new\n4755 2\n"
    assert lab.docker("history", "-q", "made:2").stdout.count("\n") == len(
        lab.docker("history", "-q", "busybox:1").stdout.splitlines()) + 2
    assert "No such container: nosuch" in lab.docker("commit", "nosuch", check=False).stderr
    r = lab.docker("commit", "-c", "FROM x", "two", check=False)
    assert r.returncode == 1 and "FROM is not a valid change command" in r.stderr
    lab.docker("rm", "-f", "one", "two")
    lab.docker("rmi", "made:2", "made:1")


class WebSocket:
    """A minimal WebSocket client (RFC 6455)."""

    def __init__(self, lab, path):
        self.s = socket.socket(socket.AF_UNIX)
        self.s.settimeout(15)
        self.s.connect(lab.sock(1))
        key = base64.b64encode(b"0123456789abcdef").decode()
        self.s.sendall(f"GET {path} HTTP/1.1\r\nHost: x\r\nConnection: keep-alive, Upgrade\r\nUpgrade: websocket\r\n"
                       f"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: {key}\r\n\r\n".encode())
        self.f = self.s.makefile("rb")
        self.status = int(self.f.readline().split()[1])
        self.headers = {}
        while (line := self.f.readline().strip()):
            name, value = line.decode().split(": ", 1)
            self.headers[name.lower()] = value

    def send(self, kind, data):
        assert len(data) < 126
        mask = b"\x01\x02\x03\x04"
        self.s.sendall(bytes((0x80 | kind, 0x80 | len(data))) + mask +
                       bytes(c ^ mask[i % 4] for i, c in enumerate(data)))

    def receive(self):
        """Returns (opcode, payload) of the next frame."""
        head = self.f.read(2)
        size = head[1]
        if size >= 126:
            size = struct.unpack(">H" if size == 126 else ">Q", self.f.read(2 if size == 126 else 8))[0]
        return head[0] & 15, self.f.read(size)

    def read(self, n):
        out = b""
        while len(out) < n:
            kind, data = self.receive()
            assert kind == 2, (kind, data)
            out += data
        return out


def test_attach_by_websocket(lab):
    lab.docker("run", "-d", "-i", "--name", "ws", "busybox:1", "sh", "-c",
               "read a; echo $a; head -c 100000 /dev/zero; read b; exit $b")
    query = "/v1.44/containers/ws/attach/ws?stream=1&stdin=1&stdout=1&stderr=1"
    w = WebSocket(lab, query)
    assert w.status == 101 and w.headers["upgrade"] == "websocket"
    assert w.headers["sec-websocket-accept"] == "BACScCJPNqyz+UBoqMH89VmURoA="
    w.send(9, b"there?")
    assert w.receive() == (10, b"there?")
    w.send(1, b"hello\n")
    assert w.read(100006) == b"hello\n" + bytes(100000)
    w.send(2, b"3\n")
    assert w.receive()[0] == 8
    assert lab.docker("wait", "ws").stdout == "3\n"
    plain = lab.api("GET", "/containers/json?all=1")
    assert plain[0]["Names"] == ["/ws"]
    bad = WebSocket(lab, query.replace("/ws/", "/nosuch/"))
    assert bad.status == 404


def test_paused_container_receives_its_stop_signal(lab):
    lab.docker("run", "-d", "--name", "p1", "busybox:1", "sh", "-c",
               "trap 'exit 7' TERM; echo ready; while :; do sleep 0.01; done")
    wait_for("it listens", lambda: lab.docker("logs", "p1").stdout)
    lab.docker("pause", "p1")
    lab.docker("stop", "-t", "1000", "p1")
    assert inspect(lab, "p1")["State"]["ExitCode"] == 7
