# SPDX-License-Identifier: Apache-2.0
"""Shared by the tests of scheduled backups: the client, repositories, and a REST server that can fail."""
import base64
import contextlib
import hashlib
import http.server
import io
import json
import os
import subprocess
import tarfile
import threading
import time
from pathlib import Path

from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from cryptography.hazmat.primitives.poly1305 import Poly1305

from helpers.cli import swarm
from helpers.inside import Netns

SERVER = "192.168.150.250"  # the lab's client host
PASSWORD = "SWMKEY-1-" + base64.b64encode(b"password of the test repository.").decode().rstrip("=")
NEVER = "0 0 29 2 *"


def encrypt(key, value):
    """AES-256-CTR and Poly1305-AES. Source: restic's design document, "Keys, Encryption and MAC"."""
    nonce = os.urandom(16)
    text = Cipher(algorithms.AES(key[:32]), modes.CTR(nonce)).encryptor().update(json.dumps(value).encode())
    pad = Cipher(algorithms.AES(key[32:48]), modes.ECB()).encryptor().update(nonce)
    return nonce + text + Poly1305.generate_tag(key[48:] + pad, text)


def quick_repository(path):
    """Creates an empty repository for PASSWORD. One from "restic init" costs half a second of scrypt at each start."""
    def b64(data):
        return base64.b64encode(data).decode()

    path, master, salt = Path(path), os.urandom(64), os.urandom(64)
    for folder in "data", "index", "keys", "locks", "snapshots":
        (path / folder).mkdir(parents=True)
    sealed = encrypt(hashlib.scrypt(PASSWORD.encode(), salt=salt, n=128, r=1, p=1),
                     {"encrypt": b64(master[:32]), "mac": {"k": b64(master[32:48]), "r": b64(master[48:])}})
    key = json.dumps({"kdf": "scrypt", "N": 128, "r": 1, "p": 1, "salt": b64(salt), "data": b64(sealed)}).encode()
    (path / "keys" / hashlib.sha256(key).hexdigest()).write_bytes(key)
    (path / "config").write_bytes(
        encrypt(master, {"version": 2, "id": os.urandom(32).hex(), "chunker_polynomial": "3da3358b4dc173"}))
    return path


def schedule(lab, repository, *options, node=1, **variables):
    """Sets up backups to a quick_repository(), or to a server that has one. Returns the text of the recovery key."""
    env = "".join(f"{k}='{v}'\n" for k, v in dict(variables, RESTIC_PASSWORD=PASSWORD).items())
    return swarm(lab, "snapshot", "schedule", "--env-file", "-", "--cron", NEVER, *options, repository, node=node,
                 stdin=env).stdout


def create(lab, node=1):
    """Makes a complete backup and returns its ID."""
    return swarm(lab, "snapshot", "create", node=node).stdout.strip()


def backups(lab, *options, node=1):
    lines = swarm(lab, "snapshot", "ls", "--format", "json", *options, node=node).stdout.splitlines()
    return [json.loads(line) for line in lines]


def manifest(lab, *backup, node=1):
    return json.loads(swarm(lab, "snapshot", "inspect", *backup, node=node).stdout)


def status(lab, node=1):
    return lab.api("GET", "/snapshots/schedule", node=node)


def make_volume(lab, node, name, **spec):
    """Returns its directory."""
    return Path(lab.api("POST", "/volumes/create", dict(spec, Name=name), node=node)["Mountpoint"])


def restic(directory, *args, stdin=None):
    """Runs restic directly on a quick_repository()."""
    return subprocess.run(["restic", "--no-cache", "-r", directory, *args], check=True, stdout=subprocess.PIPE,
                          input=stdin, timeout=60, env={"PATH": os.environ["PATH"], "RESTIC_PASSWORD": PASSWORD}).stdout


def files_of(directory, entry):
    """The regular files of a volume in a manifest, by name."""
    archive = restic(directory, "dump", "--no-lock", entry["Snapshot"], entry["File"])
    top = entry["File"][1:] if entry.get("Format") == "files" else "."
    with tarfile.open(fileobj=io.BytesIO(archive)) as tar:
        return {os.path.relpath(m.name, top): tar.extractfile(m).read() for m in tar if m.isfile()}


class RestHandler(http.server.BaseHTTPRequestHandler):
    """Version 2 of restic's REST protocol. The files have the layout of a local repository."""

    def serve(self):
        length = int(self.headers.get("Content-Length", 0))
        body = self.rfile.read(length)
        kind, _, name = self.path.split("?")[0][1:].partition("/")
        path = self.server.directory / kind / (name[:2] if kind == "data" else "") / name
        if self.server.delay_and_count(len(body)):
            self.respond(503)
        elif self.server.authorization and self.headers.get("Authorization") != self.server.authorization:
            self.respond(401)
        elif failure := self.server.intercept(self.command, kind, body):
            self.respond(failure)
        elif self.command == "POST":
            if kind and len(body) == length:
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_bytes(body)
            self.respond(200)
        elif not name and kind != "config":
            listing = [{"name": f.name, "size": f.stat().st_size} for f in path.rglob("*") if f.is_file()]
            self.respond(200, json.dumps(listing).encode())
        elif not path.exists():
            self.respond(404)
        elif self.command == "DELETE":
            path.unlink()
            self.respond(200)
        else:
            first, last = self.headers.get("Range", "bytes=0-")[len("bytes="):].split("-")
            with open(path, "rb") as f:
                f.seek(int(first))
                self.respond(206 if last else 200, f.read(int(last) + 1 - int(first) if last else -1))

    do_GET = do_HEAD = do_POST = do_DELETE = serve

    def respond(self, code, body=b""):
        self.send_response(code)
        self.send_header("Content-Type", "application/vnd.x.restic.rest.v2")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(b"" if self.command == "HEAD" else body)

    def handle(self):
        with contextlib.suppress(OSError):  # the tests kill clients and drop connections
            super().handle()

    def log_message(self, *_):
        pass


class RestServer(contextlib.AbstractContextManager):
    """Listens on the lab's client host. intercept(method, kind, body) may block, return a status or raise OSError.

    Like a real object store, it responds after a latency in seconds, and fails every nth request with 503 (0: none)."""

    def __init__(self, lab, directory, port=8000, login=None, tls=None, latency=0.005, fail_every=100):
        self.lab, self.directory, self.port, self.login, self.tls = lab, Path(directory), port, login, tls
        self.url = f"rest:{'https' if tls else 'http'}://{SERVER}:{port}/"
        self.intercept = self.http = None
        self.latency, self.fail_every = latency, fail_every
        self.requests, self.received_bytes, self.counting = 0, 0, threading.Lock()
        self.start()

    def delay_and_count(self, length):
        """Returns whether this request fails."""
        time.sleep(self.latency)
        with self.counting:
            self.requests += 1
            self.received_bytes += length
            return self.fail_every and self.requests % self.fail_every == 0

    def start(self):
        with Netns(name=f"swl-{self.lab.name}-client"):
            s = self.http = http.server.ThreadingHTTPServer((SERVER, self.port), RestHandler, bind_and_activate=False)
        super(http.server.HTTPServer, s).server_bind()  # HTTPServer's own would look the address up in DNS
        s.socket.listen(64)
        if self.tls:
            s.socket = self.tls.wrap_socket(s.socket, server_side=True)
        s.directory, s.delay_and_count = self.directory, self.delay_and_count
        s.authorization = self.login and "Basic " + base64.b64encode(self.login.encode()).decode()
        s.intercept = lambda *request: self.intercept and self.intercept(*request)
        threading.Thread(target=s.serve_forever, args=(0.05,), daemon=True).start()

    def stop(self):
        if self.http:
            self.http.shutdown()
            self.http.server_close()
            self.http = None

    def __exit__(self, *_):
        self.stop()
