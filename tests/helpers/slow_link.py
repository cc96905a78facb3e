# SPDX-License-Identifier: Apache-2.0
"""A relay between a client and its servers that counts sequential round trips, and can delay the data.

Data from the client belongs to the round trip after the latest one whose response it has received. Requests that are
sent together therefore count once. The relay has no slow start and loses nothing; delayed_switch.py delays packets."""
import collections
import contextlib
import dataclasses
import pathlib
import select
import socket
import threading
import time
from collections.abc import Callable

BACKLOG_SECONDS = 0.1  # of data that waits for the link, beyond which the senders must wait


@dataclasses.dataclass(eq=False)
class Direction:
    bytes_per_second: float
    total_bytes: int = 0
    trip: int = 0  # the latest round trip of the data that has arrived
    busy_until: float = 0


@dataclasses.dataclass(eq=False)
class Pipe:
    """One direction of one connection."""
    source: socket.socket
    sink: socket.socket
    direction: Direction
    opens_at: float  # when the handshake is over
    handshake_trip: int
    queue: collections.deque[tuple[float, int, bytes]] = dataclasses.field(default_factory=collections.deque)
    has_read_eof: bool = False


def is_waiting(pid: int) -> bool:
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] in "SZ"
    except OSError:
        return True


class Link:
    """A context manager. If client_pid is set, responses are held back until that process has nothing more to send, so
    the count depends on no delay."""

    def __init__(self, round_trip_seconds: float = 0, up_bits: float = float("inf"), down_bits: float = float("inf")):
        self.round_trip_seconds = round_trip_seconds
        self.up, self.down = Direction(up_bits / 8), Direction(down_bits / 8)
        self.connections = 0
        self.client_pid: int | None = None
        self._listeners: dict[socket.socket, Callable[[], socket.socket]] = {}
        self._pairs: list[tuple[Pipe, Pipe]] = []
        self._stopping = False
        self._thread = threading.Thread(target=self._run, daemon=True)

    @property
    def round_trips(self) -> int:
        return self.down.trip

    def relay(self, listener: socket.socket, connect: Callable[[], socket.socket]) -> None:
        """Joins each connection to listener, which is owned, with a result of connect()."""
        self._listeners = {**self._listeners, listener: connect}

    def cut(self) -> None:
        """Ends the connections that are open. New ones are accepted."""
        for pipe in [pipe for pair in self._pairs for pipe in pair]:
            with contextlib.suppress(OSError):
                pipe.source.shutdown(socket.SHUT_RDWR)

    def __enter__(self) -> "Link":
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stopping = True
        self._thread.join()
        for each in [*self._listeners, *(pipe.source for pair in self._pairs for pipe in pair)]:
            each.close()

    def _accept(self, listener: socket.socket) -> None:
        near, far = listener.accept()[0], self._listeners[listener]()
        has_handshake = listener.family != socket.AF_UNIX
        for each in (near, far):
            each.setblocking(False)
            if each.family != socket.AF_UNIX:
                each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        opens = time.monotonic() + has_handshake * self.round_trip_seconds, self.down.trip + has_handshake
        self.connections += 1
        self._pairs.append((Pipe(near, far, self.up, *opens), Pipe(far, near, self.down, *opens)))

    def _read(self, pipe: Pipe) -> None:
        try:
            data = pipe.source.recv(1 << 16)
        except ConnectionError:
            data = b""
        way = pipe.direction
        pipe.has_read_eof = not data
        way.total_bytes += len(data)
        way.busy_until = max(way.busy_until, time.monotonic()) + len(data) / way.bytes_per_second
        trip = max(self.down.trip, pipe.handshake_trip) + 1 if way is self.up else self.up.trip
        pipe.queue.append((max(way.busy_until, pipe.opens_at) + self.round_trip_seconds / 2, trip, data))

    def _deliver(self, pipe: Pipe) -> None:
        while pipe.queue and pipe.queue[0][0] <= time.monotonic():
            due, trip, data = pipe.queue.popleft()
            if not data:
                with contextlib.suppress(OSError):
                    pipe.sink.shutdown(socket.SHUT_WR)
                continue
            pipe.direction.trip = max(pipe.direction.trip, trip)
            try:
                sent = pipe.sink.send(data)
            except BlockingIOError:
                sent = 0
            except OSError:
                continue
            if sent < len(data):
                pipe.queue.appendleft((due, trip, data[sent:]))
                return

    def _turn(self) -> None:
        now, poll = time.monotonic(), select.poll()
        pipes = [pipe for pair in self._pairs for pipe in pair]
        readers = {pipe.source.fileno(): pipe for pipe in pipes
                   if not pipe.has_read_eof and pipe.direction.busy_until < now + BACKLOG_SECONDS}
        listeners = {listener.fileno(): listener for listener in self._listeners}
        for fd in (*readers, *listeners):
            poll.register(fd, select.POLLIN)
        wake_at = min((pipe.queue[0][0] for pipe in pipes if pipe.queue), default=now + 0.05)
        poll.poll(min(max(1000 * (wake_at - now), 1), 50))
        # In this order: once the client waits, the second poll shows all that it has sent.
        pid = self.client_pid
        was_waiting = pid is None or is_waiting(pid)
        ready = [fd for fd, _ in poll.poll(0)]
        has_sent = any(fd in listeners or readers[fd].direction is self.up for fd in ready)
        for fd in ready:
            if fd in listeners:
                self._accept(listeners[fd])
            else:
                self._read(readers[fd])
        for pipe in pipes:
            if pipe.direction is self.up or pid is None or (was_waiting and not has_sent):
                self._deliver(pipe)
        for pair in [pair for pair in self._pairs if all(pipe.has_read_eof and not pipe.queue for pipe in pair)]:
            self._pairs.remove(pair)
            for pipe in pair:
                pipe.source.close()

    def _run(self) -> None:
        while not self._stopping:
            self._turn()
