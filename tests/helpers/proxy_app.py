# SPDX-License-Identifier: Apache-2.0
"""An HTTP server for tests of the HTTPS proxy, and a minimal WebSocket client. As a program, it serves port 80.

It describes each request in JSON. The paths of Handler.answer() behave differently."""
import base64
import contextlib
import hashlib
import http.server
import json
import os
import signal
import socket
import socketserver
import struct
import threading
import time
import urllib.parse

PAGE = b"""<!doctype html><title>routed</title><script>
const socket = new WebSocket(`wss://${location.host}/socket`), received = [];
socket.onmessage = event => received.push(event.data);
</script>"""


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def skip(self, size):
        return sum(len(self.rfile.read(min(size - at, 1 << 20))) for at in range(0, size, 1 << 20))

    def body_size(self):
        total = self.skip(int(self.headers.get("Content-Length", 0)))
        while "Transfer-Encoding" in self.headers:
            size = self.skip(int(self.rfile.readline(), 16))
            self.rfile.readline()
            total += size
            if not size:
                break
        return total

    def websocket(self):
        """Echoes short text messages (RFC 6455)."""
        key = hashlib.sha1(self.headers["Sec-WebSocket-Key"].encode() + b"258EAFA5-E914-47DA-95CA-C5AB0DC85B11")
        self.wfile.write(b"HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                         b"Sec-WebSocket-Accept: %s\r\n\r\n" % base64.b64encode(key.digest()))
        self.close_connection = True
        while head := self.rfile.read(6):
            data = self.rfile.read(head[1] & 127)
            self.wfile.write(bytes([head[0], len(data), *(b ^ head[2 + i % 4] for i, b in enumerate(data))]))

    def events(self):
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n")
        for i in range(9):
            self.wfile.write(b"9\r\ndata: %d\n\n\r\n" % i)
            self.server.proceed.acquire(timeout=10)
        self.wfile.write(b"0\r\n\r\n")

    def poll(self, header):
        """Waits until the proxy closes the connection."""
        self.wfile.write(header)
        self.server.waiting.append(self)
        with contextlib.suppress(OSError):
            self.connection.recv(1)
        self.server.waiting.remove(self)
        self.close_connection = True

    def answer(self):
        path = self.requestline.split()[1]  # self.path lacks repeated slashes
        self.server.paths.append(path)
        if path == "/crash/upload":
            self.close_connection = True
            return self.skip(100000)
        size = self.body_size()
        if path.startswith("/poll"):
            return self.poll(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n" * ("stream" in path))
        if path == "/upgrade":
            protocol = self.headers["Upgrade"].encode()
            self.wfile.write(b"HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: %s\r\n\r\n" % protocol)
            self.close_connection = True
            return self.wfile.write(self.rfile.readline() + str(sorted(self.headers)).lower().encode())
        if path.startswith("/respond?"):  # with the headers of the query, and more than one buffer of data
            lines = "".join(f"{k}: {v}\r\n" for k, v in urllib.parse.parse_qsl(path[9:]))
            return self.wfile.write(f"HTTP/1.1 200 OK\r\n{lines}Content-Length: 99999\r\n\r\n{'x' * 99999}".encode())
        if path.startswith("/status/"):
            return self.wfile.write(b"HTTP/1.1 %d X\r\nContent-Length: 0\r\n\r\n" % int(path[8:]))
        if path == "/socket":
            return self.websocket()
        if path == "/events":
            return self.events()
        if path.startswith("/crash"):
            self.wfile.write(b"HTTP/1.1 200 OK\r\nA" * ("header" in path))
            if "reset" in path:
                self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                self.close_connection = True
                return os.close(self.connection.detach())
            return self.connection.shutdown(socket.SHUT_RDWR)
        if path.startswith("/sleep/"):
            time.sleep(float(path[7:]))
        headers = {k.lower(): ", ".join(self.headers.get_all(k)) for k in self.headers}
        body = PAGE if path == "/page" else json.dumps(
            {"name": self.server.name, "path": path, "size": size, "peer": self.client_address, **headers}).encode()
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))

    do_GET = do_POST = do_PUT = do_DELETE = answer


class App(socketserver.ThreadingTCPServer):
    daemon_threads = allow_reuse_address = True
    request_queue_size = 128

    def __init__(self, name, address, tls=None):
        super().__init__(address, Handler)
        self.name, self.paths, self.waiting, self.proceed = name, [], [], threading.Semaphore(0)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def handle_error(self, *_):
        """Tests cut connections on purpose."""


class WebSocket(contextlib.closing):
    def __init__(self, sock, host):
        super().__init__(self)
        self.sock, self.close = sock, sock.close
        sock.sendall(f"GET /socket HTTP/1.1\r\nHost: {host}\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
                     f"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: {'A' * 22}==\r\n\r\n".encode())
        assert sock.recv(4096).startswith(b"HTTP/1.1 101")

    def echoes(self):
        try:
            self.sock.sendall(b"\x81\x82\0\0\0\0hi")
            return self.sock.recv(4) == b"\x81\x02hi"
        except TimeoutError:
            raise
        except OSError:
            return False


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))  # without finishing its requests
    App(socket.gethostname(), ("", 80))
    signal.pause()
