# SPDX-License-Identifier: Apache-2.0
"""ledger.c as a service of a drbd_cluster, and clients that remember each acknowledged commit.

It starts much faster than PostgreSQL, fits into the smallest volume, and its files can be checked on this machine."""
import contextlib
import itertools
import os
import shutil
import socket
import struct
import threading
import time
from typing import Any, Iterator, NamedTuple, Optional

from drbd_cluster import BLOCK, Cluster, Options, cluster
from drbd_host import attempt, connect, host, wait_for
from drbd_node import Node
from machine import Failed
from machines import Machines

SERVICE, VOLUME = "ledger", "ledger-data"
PORT, SLOTS, FILES = 7000, 256, 32  # as in ledger.c
OVERWRITE, APPEND, RENAME, OVERWRITE_DIRECT = METHODS = range(4)
NUMBER = struct.Struct("<q")


class Commit(NamedTuple):
    number: int
    node: Node
    acknowledged: float  # time.monotonic()
    seconds: float

    def overlaps(self, start: float, end: float) -> bool:
        return self.acknowledged >= start and self.acknowledged - self.seconds <= end


def is_stored(number: int, contents: dict[str, bytes]) -> bool:
    """A later number may have replaced it, except in the log."""
    index, method = divmod(number, len(METHODS))
    if method == APPEND:
        return NUMBER.pack(number) in contents.get("log", b"")
    name = {OVERWRITE: "table", RENAME: f"file{index % FILES}", OVERWRITE_DIRECT: "direct"}[method]
    data, offset = contents.get(name, b""), 0 if method == RENAME else index % SLOTS * BLOCK
    return len(data) > offset and NUMBER.unpack_from(data, offset)[0] >= number


def container(node: Node) -> str:
    return node.sh(f"swarm ps -q -f name=^{SERVICE} | grep .")


class Ledger:
    """Each VM has a client, which commits up to four times a second while that VM runs the task."""

    def __init__(self, c: Cluster) -> None:
        self.c, self.volume_id = c, ""
        self.commits: list[Commit] = []
        self._unchecked: list[tuple[float, float]] = []
        self._numbers = itertools.count(1)
        self._clients: dict[Node, threading.Thread] = {}
        self._paused, self._closed = threading.Event(), threading.Event()

    def start(self, size: str, *options: str) -> None:
        """Creates the service, and waits for commits."""
        self.c.service(SERVICE, VOLUME, size, "exec /ledger", "--restart-delay", "1s", *options,
                       "--mount", "type=bind,source=/files/ledger,target=/ledger,readonly",
                       "--publish", f"mode=host,published={PORT},target={PORT}")
        self.wait_commits()
        self.volume_id = self.c.volume(VOLUME)["ID"]

    def deploy(self, size: str, *options: str) -> tuple[Node, Node]:
        """Like start(), and returns the primary and the standby once the volume is protected."""
        self.start(size, *options)
        return self.c.wait_state(VOLUME)

    def close(self) -> None:
        self._closed.set()

    # Commits

    def _commit(self, s: socket.socket, node: Node, number: int) -> None:
        began, request = time.monotonic(), NUMBER.pack(number)
        s.sendall(request)
        if s.recv(len(request), socket.MSG_WAITALL) != request:
            raise ConnectionResetError(f"{node.name} has not stored {number}")
        now = time.monotonic()
        self.commits.append(Commit(number, node, now, now - began))

    def _run_client(self, node: Node) -> None:
        while not self._closed.wait(0.5):
            with contextlib.suppress(OSError), connect(node.address, PORT) as s:
                while not self._closed.wait(0.25):
                    if not self._paused.is_set():
                        self._commit(s, node, next(self._numbers))

    def commit(self, node: Node, method: int) -> None:
        """Makes one commit. The clients should be paused."""
        with connect(node.address, PORT) as s:
            self._commit(s, node, next(n for n in self._numbers if n % len(METHODS) == method))

    @contextlib.contextmanager
    def paused(self) -> Iterator[None]:
        """The clients begin no commit."""
        self._paused.set()
        try:
            yield
        finally:
            self._paused.clear()

    @contextlib.contextmanager
    def unchecked(self) -> Iterator[None]:
        """lost() ignores the commits that are in progress meanwhile."""
        start = time.monotonic()
        yield
        self._unchecked.append((start, time.monotonic()))

    def wait_commits(self, node: Optional[Node] = None, count: int = 8, seconds: float = 180) -> list[Commit]:
        """Waits for further commits, on one node or on any, and returns them."""
        def enough() -> Optional[list[Commit]]:
            new = [commit for commit in self.commits[first:] if node in (None, commit.node)]
            return new if len(new) >= count else None

        for n in set(self.c.nodes) - set(self._clients):
            self._clients[n] = threading.Thread(target=self._run_client, args=(n,), daemon=True)
            self._clients[n].start()
        first = len(self.commits)
        return wait_for(f"{count} commits on {node.name if node else 'any node'}", enough, seconds)

    # Checks

    def checked_image(self, node: Node) -> str:
        """Returns a node's copy as a power cut would leave it now, after the check that precedes a mount."""
        image = node.durable_image(self.volume_id)
        check = attempt("e2fsck", "-f", "-p", image)
        if check.returncode > 1:
            raise Failed(f"the file system on {node.name} is damaged: {check.stdout}{check.stderr}")
        return image

    def lost(self, node: Node) -> list[int]:
        """Returns the acknowledged commits that a node's copy would lack after a power cut."""
        numbers = [commit.number for commit in self.commits  # before the disk is read
                   if not any(commit.overlaps(*period) for period in self._unchecked)]
        image, folder, contents = self.checked_image(node), f"{node.disk}.files", {}
        os.mkdir(folder)
        try:
            host("debugfs", "-R", f"rdump /_data {folder}", image)
            for entry in os.scandir(f"{folder}/_data"):
                if entry.is_file():
                    with open(entry, "rb") as f:
                        contents[entry.name] = f.read()
        finally:
            shutil.rmtree(folder)
        return [number for number in numbers if not is_stored(number, contents)]

    def check_disk(self, node: Node) -> None:
        lost = self.lost(node)
        assert not lost, f"{node.name} lacks {len(lost)} of {len(self.commits)} acknowledged commits: {lost[:20]}"

    def check(self) -> tuple[Node, Node]:
        """The service works, and the volume gets two equal copies with every commit. Returns their nodes."""
        self.wait_commits()
        pair = self.c.wait_state(VOLUME)
        with self.paused():
            for node in pair:
                self.check_disk(node)
            self.c.compare_copies(VOLUME)
        return pair

    # Other contents

    def write_random(self, primary: Node, mib: int) -> None:
        path = f"{primary.mount_point(VOLUME)}/_data/random"
        primary.sh(f"dd if=/dev/urandom of={path} bs=1M count={mib} conv=fsync", 300)


@contextlib.contextmanager
def ledger(machines: Machines, role: str = "worker", **options: Any) -> Iterator[Ledger]:
    """Starts a cluster of RestoredNodes. The arguments are those of Options."""
    program = f"{machines.folder}/ledger"
    if not os.path.exists(program):
        host("gcc", "-O1", "-static", "-o", program, f"{os.path.dirname(__file__)}/ledger.c")
    with cluster(machines, Options({"ledger": program}, role=role, restored=True, **options)) as c:
        with contextlib.closing(Ledger(c)) as db:
            yield db
