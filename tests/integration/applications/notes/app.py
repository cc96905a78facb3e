# SPDX-License-Identifier: Apache-2.0
"""A list of notes. All other paths are static files."""
import contextlib
import json
import os
import signal
import sqlite3
from http.server import HTTPServer, SimpleHTTPRequestHandler
from urllib.parse import parse_qs

db = sqlite3.connect("data/db.sqlite3", isolation_level=None)


class Handler(SimpleHTTPRequestHandler):
    def answer(self, value):
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(value).encode())

    def do_GET(self):
        if self.path == "/notes":
            self.answer([text for text, in db.execute("select text from notes order by id")])
        elif self.path == "/about":
            self.answer({"release": "release 1"})
        else:
            super().do_GET()

    def do_POST(self):
        form = parse_qs(self.rfile.read(int(self.headers["Content-Length"])).decode())
        if form.get("token") == [os.environ["API_TOKEN"]]:
            self.answer(db.execute("insert into notes (text) values (?)", form["text"]).lastrowid)
        else:
            self.send_error(403)


signal.signal(signal.SIGTERM, signal.default_int_handler)
with contextlib.closing(db), contextlib.suppress(KeyboardInterrupt):
    HTTPServer(("", 8000), Handler).serve_forever()
