# SPDX-License-Identifier: Apache-2.0
"""A virtual disk with a volatile write cache, which QEMU uses through NBD on a Unix socket.

A write goes to the file at once, and the former contents are remembered until the next flush. They are put back when
QEMU disconnects, so a power cut loses every write that was not flushed.
Source: doc/proto.md of the NBD project, "Fixed newstyle negotiation" and "Transmission"."""
import contextlib
import os
import select
import socket
import struct
import subprocess
import threading
from typing import BinaryIO, Callable

FLAG_FIXED_NEWSTYLE, FLAG_NO_ZEROES = 1, 2
FLAG_HAS_FLAGS, FLAG_SEND_FLUSH = 1, 4
OPT_GO, INFO_EXPORT = 7, 0
REP_ACK, REP_INFO, REP_ERR_UNSUP = 1, 3, 0x80000001
OPTION_REPLY_MAGIC, SIMPLE_REPLY_MAGIC = 0x3E889045565A9, 0x67446698
CMD_READ, CMD_WRITE, CMD_DISC, CMD_FLUSH = range(4)
EIO = 5


def copy(source: str, target: str) -> None:
    subprocess.run(["cp", "--sparse=always", source, target], check=True, timeout=120)


def wait_connected(s: socket.socket, seconds: float) -> None:
    """Sleeps, but raises as soon as QEMU has ended."""
    poll = select.poll()
    poll.register(s, select.POLLHUP)
    if poll.poll(seconds * 1000):
        raise ConnectionResetError


class VolatileDisk:
    """A test may set hangs, fails and the two delays at any time. A power cut resets them."""

    def __init__(self, path: str) -> None:
        self.path, self.socket = path, f"{path}.nbd"
        self.hangs = self.fails = False
        self.read_seconds = self.flush_seconds = 0.0
        self._undo: list[tuple[int, bytes]] = []  # offset and former contents of each write since the last flush
        self._contents = threading.Lock()
        self._disconnected = threading.Event()
        self._disconnected.set()
        self._listener = socket.socket(socket.AF_UNIX)
        self._listener.bind(self.socket)
        self._listener.listen(1)
        threading.Thread(target=self._run, daemon=True).start()

    def snapshot(self, target: str) -> None:
        """Copies what a power cut would leave now."""
        with self._contents:
            copy(self.path, target)
            self._undo_writes(target)

    def snapshot_with_cache(self, target: str, resume: Callable[[], object]) -> None:
        """Copies all that a paused VM has written. It is resumed first, and its next write waits for the copy."""
        with self._contents:
            resume()
            copy(self.path, target)

    def set_back(self, snapshot: str) -> None:
        assert self._disconnected.is_set(), "the VM must be off"
        copy(snapshot, self.path)

    def wait_disconnected(self) -> None:
        assert self._disconnected.wait(60), f"{self.path} is still in use"

    def remove(self) -> None:
        self._listener.shutdown(socket.SHUT_RDWR)  # ends accept()
        self._listener.close()
        os.unlink(self.socket)
        os.unlink(self.path)

    def _undo_writes(self, path: str) -> None:
        with open(path, "r+b") as f:
            for offset, data in reversed(self._undo):
                os.pwrite(f.fileno(), data, offset)

    def _run(self) -> None:
        while True:
            try:
                s = self._listener.accept()[0]
            except OSError:
                return
            self._disconnected.clear()
            with contextlib.suppress(ConnectionError, struct.error), s, s.makefile("rb") as requests:
                self._negotiate(s, requests)
                with open(self.path, "r+b") as f:
                    self._transmit(s, requests, f.fileno())
            with self._contents:
                self._undo_writes(self.path)
                self._undo.clear()
            self.hangs = self.fails = False
            self.read_seconds = self.flush_seconds = 0.0
            self._disconnected.set()

    def _negotiate(self, s: socket.socket, requests: BinaryIO) -> None:
        def reply(option: int, kind: int, body: bytes = b"") -> None:
            s.sendall(struct.pack("!QIII", OPTION_REPLY_MAGIC, option, kind, len(body)) + body)

        s.sendall(b"NBDMAGICIHAVEOPT" + struct.pack("!H", FLAG_FIXED_NEWSTYLE | FLAG_NO_ZEROES))
        requests.read(4)  # the client's flags
        while True:
            _, option, length = struct.unpack("!QII", requests.read(16))
            requests.read(length)
            if option == OPT_GO:
                break
            reply(option, REP_ERR_UNSUP)
        size = os.path.getsize(self.path)
        reply(OPT_GO, REP_INFO, struct.pack("!HQH", INFO_EXPORT, size, FLAG_HAS_FLAGS | FLAG_SEND_FLUSH))
        reply(OPT_GO, REP_ACK)

    def _transmit(self, s: socket.socket, requests: BinaryIO, fd: int) -> None:
        while True:
            _, _, command, cookie, offset, length = struct.unpack("!IHHQQI", requests.read(28))
            data = requests.read(length) if command == CMD_WRITE else b""
            if command == CMD_DISC:
                return
            while self.hangs:
                wait_connected(s, 0.1)
            error, answer = 0, b""
            if self.fails:
                error = EIO
            elif command == CMD_READ:
                wait_connected(s, self.read_seconds)
                answer = os.pread(fd, length, offset)
            elif command == CMD_WRITE:
                with self._contents:
                    self._undo.append((offset, os.pread(fd, length, offset)))
                    os.pwrite(fd, data, offset)
            else:
                assert command == CMD_FLUSH, command
                wait_connected(s, self.flush_seconds)
                with self._contents:
                    self._undo.clear()
            s.sendall(struct.pack("!IIQ", SIMPLE_REPLY_MAGIC, error, cookie) + answer)
