# SPDX-License-Identifier: Apache-2.0
"""A server that receives the webhooks of a lab."""
import collections
import contextlib
import http.server
import threading

from helpers.inside import Netns

HOST = "192.168.150.250"
SECRET = "T0pS3cretPath"
Request = collections.namedtuple("Request", "path headers body status")


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        status = self.server.statuses.pop(0) if self.server.statuses else 307 if self.path == "/moved" else 200
        self.server.requests.append(Request(self.path, self.headers, body, status))
        self.send_response(status)
        self.send_header("Location", f"/elsewhere/{SECRET}")
        self.end_headers()
        with contextlib.suppress(OSError):
            self.wfile.write(self.path.encode())

    def do_GET(self):
        self.server.pings.append(Request(self.path, self.headers, "", self.server.ping_status))
        self.send_response(self.server.pings[-1].status)
        self.end_headers()

    def log_message(self, *_):
        pass


@contextlib.contextmanager
def serve(lab, port, tls=None):
    with Netns(name=f"swl-{lab.name}-client"):
        server = http.server.ThreadingHTTPServer((HOST, port), Handler, bind_and_activate=False)
    server.socket.bind((HOST, port))  # HTTPServer.server_bind() would look the address up in DNS
    server.server_activate()
    if tls:
        server.socket = tls.wrap_socket(server.socket, server_side=True)
    server.requests, server.statuses, server.pings, server.ping_status = [], [], [], 200
    threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
    try:
        yield server
    finally:
        server.shutdown()
        server.server_close()
