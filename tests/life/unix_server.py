# SPDX-License-Identifier: Apache-2.0
"""An HTTP/1.1 server on a Unix socket, for the simulator's cluster. Its threads and its parser would make http.server
cost more than the cluster."""
import contextlib
import os
import select
import socket
import time
from collections.abc import Callable
from dataclasses import dataclass


@dataclass(frozen=True)
class Request:
    method: str
    target: str
    headers: dict[str, str]
    body: str


def take_chunks(data: bytes) -> tuple[bytes, bytes] | None:
    """Returns the body and what follows it, or None if it is incomplete."""
    body = b""
    while True:
        size, is_complete, data = data.partition(b"\r\n")
        if not is_complete or len(data) < int(size, 16) + 2:
            return None
        body, data = body + data[:int(size, 16)], data[int(size, 16) + 2:]
        if int(size, 16) == 0:
            return body, data


def take_request(data: bytes) -> tuple[Request, bytes] | None:
    """Returns the first request and what follows it, or None if it is incomplete."""
    head, is_complete, rest = data.partition(b"\r\n\r\n")
    if not is_complete:
        return None
    first, *lines = head.decode().split("\r\n")
    headers = {name: value.strip() for name, _, value in (line.partition(":") for line in lines)}
    length = int(headers.get("Content-Length", 0))
    parts = (take_chunks(rest) if "Transfer-Encoding" in headers else
             (rest[:length], rest[length:]) if len(rest) >= length else None)
    if parts is None:
        return None
    method, target, _ = first.split()
    return Request(method, target, headers, parts[0].decode(errors="replace")), parts[1]


def serve_until_eof(listener: socket.socket, answer: Callable[[Request], tuple[int, str]], pipe: int,
                    seconds: float) -> bytes:
    """Answers requests until the pipe ends, and returns what has come through that. Raises TimeoutError."""
    deadline, output = time.monotonic() + seconds, b""
    unread: dict[socket.socket, bytes] = {}

    def receive(connection: socket.socket) -> bool:
        if not (data := connection.recv(1 << 16)):
            return False
        unread[connection] += data
        while taken := take_request(unread[connection]):
            request, unread[connection] = taken
            status, text = answer(request)
            body = text.encode()
            connection.sendall(f"HTTP/1.1 {status} -\r\nApi-Version: 1.51\r\nContent-Type: application/json\r\n"
                               f"Content-Length: {len(body)}\r\n\r\n".encode() + body * (request.method != "HEAD"))
        return True

    with contextlib.ExitStack() as connections:
        while (left := deadline - time.monotonic()) > 0:
            ready = select.select([pipe, listener, *unread], [], [], left)[0]
            if listener in ready:
                accepted = connections.enter_context(listener.accept()[0])
                accepted.settimeout(left)
                unread[accepted] = b""
            for connection in [c for c in unread if c in ready]:
                is_open = False
                with contextlib.suppress(ConnectionError):  # the client need not read what it has asked for in advance
                    is_open = receive(connection)
                if not is_open:
                    del unread[connection]
            if pipe in ready:
                if not (data := os.read(pipe, 1 << 16)):
                    return output
                output += data
    raise TimeoutError(output.decode(errors="replace"))
