# SPDX-License-Identifier: Apache-2.0
"""An in-memory registry that can behave like each of the large public ones.

No real registry is contacted. Each habit cites the public report or source file that describes it; owner/repo#1 is an
issue on GitHub."""
import base64
import dataclasses
import http.server
import json
import os
import re
import socket
import threading
import time
import urllib.parse

from helpers.inside import Netns
from helpers.registries import LAYER, MANIFEST, digest

USER, PASSWORD, REFRESH_TOKEN = "ann", "secret", "refresh"


@dataclasses.dataclass
class Habits:
    # Bearer tokens, which expire: docker/distribution registry/client/auth/session.go.
    token_seconds: float = 0
    # The token server refuses anonymous clients with 403 and a reason of its own.
    private: bool = False
    # A repository that is unknown or private gets 401 with error="insufficient_scope":
    # docker/distribution registry/client/errors.go.
    insufficient_scope: bool = False
    # Each GET of a manifest counts as a pull, and HEAD does not: docs.docker.com/docker-hub/usage/pulls/,
    # containers/image#1078. None: no limit.
    pulls_left: int | None = None
    # Blobs come from a storage server with signed URLs, which refuses an Authorization header.
    storage: "HabitRegistry | None" = None
    # A chunk above this size gets 416: ocx-sh/ocx#237, oras-project/rust-oci-client#35.
    chunk_bytes: int | None = None
    # A blob must come in one request: dotnet/sdk-container-builds#287, kitops-ml/kitops#777.
    one_request: bool = False
    # A Docker manifest may have only gzip layers of Docker's type: quay/quay image/docker/schema2/manifest.py,
    # google/go-containerregistry#2078, containers/image#1270.
    strict_types: bool = False
    # The status for a cross-repository mount, instead of 201 or 202: goharbor/harbor#17097, oras-project/oras#1924.
    mount_status: int | None = None
    # Silence before the response that completes an upload: moby/moby#53700, moby/buildkit#4130.
    commit_seconds: float = 0
    # Everything is redirected to another registry, which wants its own token: google/go-containerregistry#2360.
    redirect: "HabitRegistry | None" = None


PROFILES = {
    "Docker Hub": Habits(token_seconds=300, insufficient_scope=True, pulls_left=100),
    "ghcr.io": Habits(token_seconds=300, private=True, chunk_bytes=4 << 20),
    "Artifact Registry": Habits(token_seconds=300, private=True, one_request=True),
    "Quay": Habits(token_seconds=300, strict_types=True),
    "Harbor": Habits(token_seconds=300, mount_status=401, commit_seconds=0.1),
}


def read_body(h):
    """Returns the body of the request that the handler h has received."""
    if h.headers.get("Transfer-Encoding") != "chunked":
        return h.rfile.read(int(h.headers.get("Content-Length", 0)))
    parts = []
    while size := int(h.rfile.readline(), 16):
        parts.append(h.rfile.read(size + 2)[:-2])
    h.rfile.readline()
    return b"".join(parts)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def reply(self, status, body=b"", **headers):
        self.server.registry.log.append((self.command, self.path, status))
        self.send_response(status)
        for name, value in {"Content_Length": len(body), **headers}.items():
            self.send_header(name.replace("_", "-"), str(value))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)
        return True

    def refuse(self, status, code, message, **headers):
        return self.reply(status, json.dumps({"errors": [{"code": code, "message": message}]}).encode(), **headers)

    def do_GET(self):
        url = urllib.parse.urlsplit(self.path)
        self.route, self.query, self.body = url.path, urllib.parse.parse_qs(url.query), read_body(self)
        registry = self.server.registry
        if not (registry.intercept and registry.intercept(self)):
            registry.serve(self)

    do_HEAD = do_POST = do_PUT = do_PATCH = do_GET


class Server(http.server.ThreadingHTTPServer):
    def handle_error(self, *_):
        pass  # a client that gives up is part of some tests

    def finish_request(self, request, address):
        if request.recv(1, socket.MSG_PEEK) != b"\x16":  # refuses TLS, which clients try first
            super().finish_request(request, address)


class HabitRegistry:
    """Listens in the network namespace of node 1 until end() is called.

    If the attribute "intercept" is set, it is called first with each request handler and returns whether it replied."""

    def __init__(self, lab, habits, address="127.0.0.1", port=0):
        self.habits, self.intercept, self.log = dataclasses.replace(habits), None, []
        self.blobs, self.linked, self.manifests, self.uploads, self.tokens = {}, set(), {}, {}, {}
        with Netns(name=f"swl-{lab.name}-1"):
            self.server = Server((address, port), Handler)
        self.server.registry = self
        self.name = f"{address}:{self.server.server_address[1]}"
        self.thread = threading.Thread(target=self.server.serve_forever, kwargs={"poll_interval": 0.02})
        self.thread.start()

    def end(self):
        self.server.shutdown()
        self.thread.join()
        self.server.server_close()

    def requests(self, method, part):
        """Returns the statuses of the requests whose path contains part."""
        return [status for m, path, status in self.log if m == method and part in path]

    def challenge(self, h, more=""):
        return h.refuse(401, "UNAUTHORIZED", "authentication required",
                        WWW_Authenticate=f'Bearer realm="http://{self.name}/token",service="mock"{more}')

    def token(self, h):
        who = h.headers.get("Authorization")
        form = urllib.parse.parse_qs(h.body.decode())
        if form and (form["refresh_token"] != [REFRESH_TOKEN] or len(form.get("scope", [])) > 1):
            return h.reply(400)  # one "scope" with spaces: docker/distribution docs/spec/auth/oauth.md
        if who and base64.b64decode(who[6:]).decode() != f"{USER}:{PASSWORD}":
            return h.reply(401, b'{"details": "incorrect username or password"}')
        if self.habits.private and not who and not form:
            return h.refuse(403, "DENIED", "Unauthenticated requests do not have permission on this repository")
        token = os.urandom(8).hex()
        self.tokens[token] = time.monotonic() + self.habits.token_seconds
        return h.reply(200, json.dumps({"access_token": token, "expires_in": self.habits.token_seconds}).encode())

    def serve(self, h):
        habits = self.habits
        if h.route == "/token":
            return self.token(h)
        if h.route.startswith("/signed/"):
            return h.reply(400) if "Authorization" in h.headers else h.reply(200, self.blobs[h.route[8:]])
        if habits.redirect:
            return h.reply(307, Location=f"http://{habits.redirect.name}{h.path}")
        if habits.token_seconds and self.tokens.get(h.headers.get("Authorization", "")[7:], 0) < time.monotonic():
            return self.challenge(h)
        found = re.fullmatch(r"/v2/(.+)/(manifests|blobs/uploads|blobs)/([^/]*)", h.route)
        if not found:
            return h.reply(200 if h.route == "/v2/" else 404, b"{}")
        repo, kind, name = found.groups()
        return {"manifests": self.manifest, "blobs": self.blob, "blobs/uploads": self.upload}[kind](h, repo, name)

    def manifest(self, h, repo, name):
        if h.command == "PUT":
            return self.put_manifest(h, repo, name)
        if self.habits.insufficient_scope and not any(r == repo for r, _ in self.manifests):
            return self.challenge(h, f',scope="repository:{repo}:pull",error="insufficient_scope"')
        if (repo, name) not in self.manifests:
            return h.refuse(404, "MANIFEST_UNKNOWN", "manifest unknown")
        if h.command == "GET" and self.habits.pulls_left == 0:
            return h.refuse(429, "TOOMANYREQUESTS", "You have reached your pull rate limit.", Retry_After=21600)
        if h.command == "GET" and self.habits.pulls_left:
            self.habits.pulls_left -= 1
        kind, data = self.manifests[repo, name]
        return h.reply(200, data, Content_Type=kind, Docker_Content_Digest=digest(data))

    def put_manifest(self, h, repo, name):
        document, kind = json.loads(h.body), h.headers["Content-Type"]
        for blob in [document["config"], *document["layers"]]:
            if (repo, blob["digest"]) not in self.linked or len(self.blobs[blob["digest"]]) != blob["size"]:
                return h.refuse(400, "MANIFEST_BLOB_UNKNOWN", blob["digest"])
        if self.habits.strict_types and kind == MANIFEST and any(x["mediaType"] != LAYER for x in document["layers"]):
            return h.refuse(400, "MANIFEST_INVALID", "manifest invalid")
        self.manifests[repo, name] = self.manifests[repo, digest(h.body)] = (kind, h.body)
        return h.reply(201, Docker_Content_Digest=digest(h.body))

    def blob(self, h, repo, name):
        if (repo, name) not in self.linked:
            return h.refuse(404, "BLOB_UNKNOWN", "blob unknown to registry")
        if self.habits.storage and h.command == "GET":
            self.habits.storage.blobs = self.blobs
            return h.reply(307, Location=f"http://{self.habits.storage.name}/signed/{name}?Signature=a~b%2Fc")
        start = int(h.headers.get("Range", "bytes=0-")[6:-1])
        return h.reply(206 if start else 200, self.blobs[name][start:])

    def upload(self, h, repo, name):
        if h.command == "POST":
            if "mount" in h.query and self.habits.mount_status:
                return self.challenge(h) if self.habits.mount_status == 401 else h.refuse(403, "DENIED", "no access")
            if "mount" in h.query and (h.query["from"][0], h.query["mount"][0]) in self.linked:
                self.linked.add((repo, h.query["mount"][0]))
                return h.reply(201)
            name = os.urandom(8).hex()
            self.uploads[name] = b""
        if self.habits.chunk_bytes and "Content-Range" in h.headers and len(h.body) > self.habits.chunk_bytes:
            return h.refuse(416, "REQUESTED_RANGE_NOT_SATISFIABLE", "the request body is too large")
        if self.habits.one_request and self.uploads[name] and h.body:
            return h.reply(405)
        self.uploads[name] += h.body
        if h.command != "PUT":
            return h.reply(204 if h.command == "GET" else 202, Location=f"/v2/{repo}/blobs/uploads/{name}?_state=a%3D",
                           Range=f"0-{max(len(self.uploads[name]), 1) - 1}")
        data = self.uploads.pop(name)
        if [digest(data)] != h.query["digest"]:
            return h.refuse(400, "DIGEST_INVALID", "digest does not match")
        time.sleep(self.habits.commit_seconds)
        self.blobs[digest(data)] = data
        self.linked.add((repo, digest(data)))
        return h.reply(201)
