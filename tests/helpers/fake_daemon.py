# SPDX-License-Identifier: Apache-2.0
"""A mock Docker daemon that returns canned responses and records the requests."""
import json
import re
import socketserver
import threading
import urllib.parse
from http.server import BaseHTTPRequestHandler


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def body(self):
        if self.headers.get("Transfer-Encoding") != "chunked":
            return self.rfile.read(int(self.headers.get("Content-Length") or 0))
        data = b""
        while size := int(self.rfile.readline(), 16):
            data += self.rfile.read(size)
            self.rfile.readline()
        self.rfile.readline()
        return data

    def answer(self):
        url = urllib.parse.urlsplit(self.path)
        path = re.sub(r"^/v1\.\d+", "", url.path)
        body = self.body()
        status, reply, head = 200, {}, {}
        for pattern, found in self.server.answers:
            if re.fullmatch(pattern, f"{self.command} {path}"):
                found = found() if callable(found) else found
                status, reply, head = (*found, {})[:3] if isinstance(found, tuple) else (200, found, {})
                break
        if path != "/_ping":
            query = dict(urllib.parse.parse_qsl(url.query, keep_blank_values=True))
            self.server.asked.append((self.command, path, query, body))
        text = reply if isinstance(reply, bytes) else json.dumps(reply).encode()
        self.send_response(status)
        for name, value in {"Api-Version": "1.44", "Ostype": "linux", "Content-Type": "application/json",
                            "Content-Length": str(len(text)), **head}.items():
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(text)

    do_GET = do_POST = do_PUT = do_DELETE = do_HEAD = answer

    def log_message(self, *args):
        pass

    def address_string(self):
        return "client"


class FakeDaemon(socketserver.ThreadingUnixStreamServer):
    """answers: [("GET /containers/json", [...]), ("POST /x", (404, {"message": "no"}))]. The first match is used.

    An answer may also be a function that returns one."""
    daemon_threads = True

    def __init__(self, path, answers):
        super().__init__(path, Handler)
        self.host = "unix://" + path
        self.answers = answers
        self.asked = []
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def handle_error(self, request, client_address):
        """Ignores errors, because a client may disconnect at any time."""

    def taken(self):
        asked, self.asked = self.asked, []
        return asked
