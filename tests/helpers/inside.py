# SPDX-License-Identifier: Apache-2.0
"""The test itself in a container's network namespace: sockets, DNS questions, a paced connection."""
import ctypes
import os
import socket
import struct
import threading
import time

LIBC = ctypes.CDLL(None, use_errno=True)
CLONE_NEWNET = 0x40000000
A, PTR, MX, AAAA = 1, 12, 15, 28


class Netns:
    """The calling thread in the network namespace of a process, or in one with a name."""

    def __init__(self, pid=None, name=None):
        self.path = f"/proc/{pid}/ns/net" if pid else "/run/netns/" + name

    def __enter__(self):
        self.old = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
        self._set(self.path)

    def __exit__(self, *exc):
        self._check(LIBC.setns(self.old, CLONE_NEWNET))
        os.close(self.old)

    def _set(self, path):
        fd = os.open(path, os.O_RDONLY)
        self._check(LIBC.setns(fd, CLONE_NEWNET))
        os.close(fd)

    @staticmethod
    def _check(r):
        if r != 0:
            raise OSError(ctypes.get_errno(), "setns")


def name_at(msg, at):
    labels, end = [], None
    while msg[at]:
        if msg[at] & 0xc0:
            end = end or at + 2
            at = struct.unpack(">H", msg[at:at + 2])[0] & 0x3fff
            continue
        labels.append(msg[at + 1:at + 1 + msg[at]].decode())
        at += 1 + msg[at]
    return ".".join(labels), end or at + 1


def ask(pid, name, kind=A, tcp=False, server="127.0.0.11"):
    """(rcode, sorted answers) of the resolver of the container that @pid is in."""
    q = struct.pack(">HHHHHH", 0x4242, 0x0100, 1, 0, 0, 0)
    q += b"".join(bytes([len(x)]) + x.encode() for x in name.split(".")) + b"\0"
    q += struct.pack(">HH", kind, 1)
    with Netns(pid):
        s = socket.socket(socket.AF_INET, socket.SOCK_STREAM if tcp else socket.SOCK_DGRAM)
    with s:
        s.settimeout(15)
        s.connect((server, 53))
        s.sendall(struct.pack(">H", len(q)) + q if tcp else q)
        r = s.recv(65536)
        if tcp:
            while len(r) < 2 or len(r) < 2 + struct.unpack(">H", r[:2])[0]:
                r += s.recv(65536)
            r = r[2:]
    flags, _, count = struct.unpack(">HHH", r[2:8])
    _, at = name_at(r, 12)
    at += 4
    out = []
    for _ in range(count):
        _, at = name_at(r, at)
        t, _, _, n = struct.unpack(">HHIH", r[at:at + 10])
        at += 10
        family = {A: socket.AF_INET, AAAA: socket.AF_INET6}.get(t)
        out.append(socket.inet_ntop(family, r[at:at + n]) if family else name_at(r, at)[0])
        at += n
    return flags & 15, sorted(out)


class Flow(threading.Thread):
    """One connection that carries a numbered record every few milliseconds, echoed by the far end.
    Whatever is lost, doubled or out of order shows; so does the longest time without an answer."""

    def __init__(self, server_pid, client_pid, addr, port=7100, every=0.002):
        super().__init__(daemon=True)
        self.every, self.stopping, self.error = every, threading.Event(), None
        self.sent = self.echoed = self.retransmitted = 0
        self.longest = 0.0
        with Netns(server_pid):
            self.listener = socket.create_server((addr, port))
        threading.Thread(target=self._echo, daemon=True).start()
        with Netns(client_pid):
            self.sock = socket.create_connection((addr, port), 10)
        self.sock.settimeout(30)
        self.start()

    def _echo(self):
        c, _ = self.listener.accept()
        with c:
            try:
                while data := c.recv(65536):
                    c.sendall(data)
            except OSError:
                pass

    def run(self):
        try:
            last = time.monotonic()
            while not self.stopping.is_set():
                rec = struct.pack(">Q", self.sent) + bytes(1000)
                self.sock.sendall(rec)
                self.sent += 1
                got = b""
                while len(got) < len(rec):
                    more = self.sock.recv(len(rec) - len(got))
                    if not more:
                        raise OSError("the connection ended")
                    got += more
                if got != rec:
                    raise AssertionError("not what was sent")
                now = time.monotonic()
                self.longest = max(self.longest, now - last)
                last = now
                self.echoed += 1
                time.sleep(self.every)
        except (OSError, AssertionError) as e:
            self.error = e

    def finish(self):
        self.stopping.set()
        self.join(40)
        info = self.sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 232)
        self.retransmitted = struct.unpack("=I", info[100:104])[0]  # tcpi_total_retrans
        self.sock.close()
        self.listener.close()
        assert self.error is None, self.error
        return self
