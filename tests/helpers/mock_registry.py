# SPDX-License-Identifier: Apache-2.0
"""A scriptable mock registry, for token authentication, redirects, rate limiting and truncated responses."""
import base64
import contextlib
import http.server
import json
import socket
import threading
import urllib.parse

from helpers.inside import Netns
from helpers.registries import CONFIG, LAYER, MANIFEST, digest, layer
from helpers.registry_habits import read_body


def copy(here, there):
    """Copies data between two sockets until one of them closes."""
    with contextlib.suppress(OSError):
        while data := here.recv(65536):
            there.sendall(data)
        there.shutdown(socket.SHUT_WR)


class Odd:
    """Listens in the network namespace of a lab node.

    If the attribute "answer" is set, it is called first with each request handler and returns whether it replied."""

    def __init__(self, lab, port, node=1, tls=None, address="127.0.0.1"):
        self.blobs, self.manifests, self.seen, self.answer, self.upload = {}, {}, [], None, b""
        odd, netns, self.tunnel = self, f"swl-{lab.name}-{node}", None

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def log_message(self, *_):
                pass

            def reply(self, status, body=b"", headers=None, length=None):
                self.send_response(status)
                self.send_header("Content-Length", str(len(body) if length is None else length))
                for name, value in (headers or {}).items():
                    self.send_header(name, value)
                self.end_headers()
                if self.command != "HEAD":
                    self.wfile.write(body)

            def do_GET(self):
                odd.seen.append((self.path, dict(self.headers)))
                if odd.answer and odd.answer(self):
                    return
                odd.plain(self)

            do_HEAD = do_GET

            def do_POST(self):
                self.form = urllib.parse.parse_qs(self.rfile.read(int(self.headers["Content-Length"] or 0)).decode())
                self.do_GET()

            def do_PATCH(self):
                self.do_GET()

            do_PUT = do_PATCH

            def do_CONNECT(self):
                """Acts as an HTTP proxy that tunnels every CONNECT to the address in "tunnel"."""
                odd.seen.append((self.path, dict(self.headers)))
                if odd.tunnel is None:
                    self.reply(502)
                    return
                self.close_connection = True
                self.reply(200)
                with Netns(name=netns), socket.create_connection(odd.tunnel) as there:
                    back = threading.Thread(target=copy, args=(there, self.connection))
                    back.start()
                    copy(self.connection, there)
                    back.join()

            def body(self):
                return read_body(self)

        with Netns(name=netns):
            self.server = http.server.ThreadingHTTPServer((address, port), Handler)
        if tls:
            self.server.socket = tls.wrap_socket(self.server.socket, server_side=True)
        self.server.daemon_threads = True
        self.thread = threading.Thread(target=self.server.serve_forever, kwargs={"poll_interval": 0.05})
        self.thread.start()

    def end(self):
        self.server.shutdown()
        self.thread.join()
        self.server.server_close()

    def plain(self, h):
        kind, name = h.path.split("?")[0].split("/")[-2:]
        if h.command in ("POST", "PATCH", "PUT") or kind == "uploads":
            self.take(h, kind, name)
            return
        if kind == "manifests" and name in self.manifests:
            h.reply(200, self.manifests[name], {"Content-Type": MANIFEST})
        elif kind == "blobs" and name in self.blobs:
            begin = int(h.headers.get("Range", "bytes=0-")[6:-1])
            h.reply(206 if "Range" in h.headers else 200, self.blobs[name][begin:])
        elif h.path == "/v2/":
            h.reply(200, b"{}")
        else:
            h.reply(404, json.dumps({"errors": [{"code": "MANIFEST_UNKNOWN", "message": "manifest unknown"}]}).encode())

    def take(self, h, kind, name):
        """Handles a push. Supports one upload at a time."""
        where = {"Location": h.path.split("?")[0].split("/uploads/")[0] + "/uploads/1"}
        if kind == "manifests":
            self.manifests[name] = h.body()
            h.reply(201)
        elif h.command == "POST":
            self.upload = b""
            h.reply(202, b"", where)
        elif h.command == "PUT":
            self.blobs[urllib.parse.unquote(h.path.split("digest=")[1])] = self.upload
            h.reply(201)
        else:
            self.upload += h.body() if h.command == "PATCH" else b""
            h.reply(202 if h.command == "PATCH" else 204, b"", {**where, "Range": f"0-{max(len(self.upload), 1) - 1}"})

    def image(self, tag, files, pack=lambda x: x):
        """Adds an image and returns the digest of its layer. By default it is uncompressed, so its size is known."""
        tar = layer(files)
        config = json.dumps({"architecture": "amd64", "os": "linux", "config": {},
                             "rootfs": {"type": "layers", "diff_ids": [digest(tar)]}}).encode()
        blob = pack(tar)
        self.blobs.update({digest(config): config, digest(blob): blob})
        manifest = json.dumps({
            "schemaVersion": 2, "mediaType": MANIFEST,
            "config": {"mediaType": CONFIG, "digest": digest(config), "size": len(config)},
            "layers": [{"mediaType": LAYER.replace(".gzip", ""), "digest": digest(blob), "size": len(blob)}]}).encode()
        self.manifests[tag] = self.manifests[digest(manifest)] = manifest
        return digest(blob)


def basic(user, password):
    return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()
