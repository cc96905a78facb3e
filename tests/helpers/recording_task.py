# SPDX-License-Identifier: Apache-2.0
"""An HTTP/1.1 server that records each request as it arrives, and sends whatever bytes a test gives it."""
import base64
import contextlib
import dataclasses
import hashlib
import queue
import socket
import socketserver
import struct
import threading

OK = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"


@dataclasses.dataclass
class Request:
    method: str
    target: str
    headers: list  # (name in lower case, value)
    body: bytes = b""
    trailers: list = dataclasses.field(default_factory=list)
    complete: bool = False


def read_fields(stream):
    fields = []
    while line := stream.readline().rstrip(b"\r\n").decode("latin-1"):
        name, _, value = line.partition(":")
        fields.append((name.lower(), value.strip(" \t")))
    return fields


def read_body(stream, headers, until_close=False):
    """Returns the body, the trailers, and whether the sender has marked the end (RFC 9112, section 6.3)."""
    named, body = dict(headers), b""
    if "transfer-encoding" in named:
        parts = []
        while line := stream.readline():
            if not (size := int(line.split(b";")[0], 16)):
                return b"".join(parts), read_fields(stream), True
            parts.append(stream.read(size))
            stream.readline()
        return b"".join(parts), [], False
    if "content-length" in named:
        body = stream.read(int(named["content-length"]))
        return body, [], len(body) == int(named["content-length"])
    return stream.read() if until_close else body, [], True


class Connection(socketserver.StreamRequestHandler):
    disable_nagle_algorithm = True
    timeout = 20

    def handle(self):
        while line := self.rfile.readline().decode("latin-1"):
            method, _, rest = line.partition(" ")
            request = Request(method, rest.rpartition(" ")[0], read_fields(self.rfile))
            action, self.events = self.server.action, self.server.events  # prepare() replaces them
            self.server.requests.append(request)
            self.events.put("request")
            if ("expect", "100-continue") in request.headers:
                self.wfile.write(b"HTTP/1.1 100 Continue\r\n\r\n")
            try:
                request.body, request.trailers, request.complete = read_body(self.rfile, request.headers)
            finally:
                if not request.complete:
                    self.events.put("closed")
            if not request.complete or not action(self, request):
                return


# An action takes the connection and the request, and returns whether the connection stays open.

def answer(data=OK, keep_open=True):
    def action(connection, request):
        connection.wfile.write(data[:data.index(b"\r\n\r\n") + 4] if request.method == "HEAD" else data)
        return keep_open
    return action


def reset(connection, _):
    connection.request.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    connection.rfile.close()
    connection.request.close()


def wait_for_close(first=b""):
    def action(connection, _):
        with contextlib.suppress(ConnectionError):
            connection.wfile.write(first)
            connection.rfile.read(1)
        connection.events.put("closed")
    return action


def switch_and_echo(connection, request):
    protocol = dict(request.headers).get("upgrade")
    if protocol is None:
        return answer()(connection, request)
    key = dict(request.headers).get("sec-websocket-key", "") + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"  # RFC 6455
    accept = base64.b64encode(hashlib.sha1(key.encode()).digest()).decode()
    connection.wfile.write(f"HTTP/1.1 101 Switching\r\nConnection: Upgrade\r\nUpgrade: {protocol}\r\n"
                           f"Sec-WebSocket-Accept: {accept}\r\n\r\n".encode())
    while data := connection.rfile.read1():
        connection.wfile.write(data)
    return False


class RecordingTask(socketserver.ThreadingTCPServer):
    daemon_threads = allow_reuse_address = True

    def __init__(self, address, tls=None):
        super().__init__(address, Connection)
        self.prepare(answer())
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def prepare(self, action):
        self.action, self.requests, self.events = action, [], queue.Queue()

    def next_event(self):
        try:
            return self.events.get(timeout=10)
        except queue.Empty:
            return None

    def handle_error(self, *_):
        """Tests cut connections on purpose."""

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()
