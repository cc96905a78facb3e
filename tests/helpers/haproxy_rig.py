# SPDX-License-Identifier: Apache-2.0
"""A real HAProxy with the proxy's configuration and plan (tests/unit/agent/https/proxy/driver.c), without a cluster.

Create and use it inside private_network(). Task N has the address 127.0.0.N and runs on node N."""
import base64
import contextlib
import hashlib
import http.client
import json
import os
import socket
import ssl
import subprocess

from helpers import protobuf_text
from helpers.certificates import openssl
from helpers.inside import CLONE_NEWNET, LIBC, Netns
from helpers.lab import wait_for
from helpers.own_names import TOP

DRIVER = os.path.join(TOP, "build/tests/proxy_driver")
VERIFIER = os.path.join(TOP, "build/bin/swarm-htpasswd")
PORT, BACKENDS, SALT = 8000, "32", "5a" * 16


@contextlib.contextmanager
def private_network():
    with Netns(os.getpid()):
        assert LIBC.unshare(CLONE_NEWNET) == 0
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True, timeout=10)
        yield


def text_format(value):
    if isinstance(value, dict):
        return "{%s}" % " ".join(f"{k}: {text_format(v)}" for k, v in value.items())
    if isinstance(value, list):
        return "[%s]" % ", ".join(map(text_format, value))
    if isinstance(value, int):
        return str(int(value))
    return '"%s"' % "".join(f"\\{b:03o}" for b in (value.encode() if isinstance(value, str) else value))


def encode(file, message, fields):
    return base64.b64encode(protobuf_text.encode(file, message, text_format(fields)[1:-1])).decode()


def route(name, service=1, users=None, **options):
    host, slash, path = name.partition("/")
    if users is not None:
        options.update(auth_salt=SALT, auth_digests=[
            hashlib.sha256(SALT.encode() + base64.b64encode(user.encode())).digest() for user in users])
    return {"host": host, "path": slash + path, "service": service, "service_name": f"s{service}", "port": PORT,
            **options}


def task(number, service=1, serving=True):
    return {"task": number, "task_id": f"t{number}", "service": service, "node": number, "addr": 0x7f000000 + number,
            "serving": serving}


def certificate(folder, name, *hosts):
    chain, key = folder / f"{name}.crt", folder / f"{name}.key"
    openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes",
            "-subj", f"/CN={name}",
            "-addext", "subjectAltName=" + ",".join(f"DNS:{h}" for h in hosts), "-keyout", key, "-out", chain)
    return {"name": name, "hosts": list(hosts), "chain": chain.read_text(), "key": key.read_text()}


class Rig:
    def __init__(self, program, folder, verifier=False):
        """verifier: whether to start swarm-htpasswd."""
        self.folder, self.driver = folder, None
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self.tls.check_hostname, self.tls.verify_mode = False, ssl.CERT_NONE
        subprocess.run([DRIVER, BACKENDS], cwd=folder, check=True, timeout=10)
        command = [*([VERIFIER, "verifier"] if verifier else []), program, "-dMglobal", "-f", "haproxy.cfg"]
        with open(folder / "access.log", "w") as log:
            self.process = subprocess.Popen(command, cwd=folder, stdout=log, env={
                "PROXY_THREADS": "2", "PROXY_SOCKET": "unix@socket", "PROXY_VERIFIER": "verifier",
                "PROXY_HTTP": "0.0.0.0:80,0.0.0.0:81,:::80", "PROXY_HTTPS": "0.0.0.0:443,0.0.0.0:444,:::443"})

    def __enter__(self):
        try:
            wait_for("the runtime socket", lambda: self.command("show version"), 10, every=0.01)
        except BaseException:
            self.__exit__()
            raise
        self.new_controller()
        return self

    def __exit__(self, *_):
        for process in filter(None, (self.driver, self.process)):
            process.kill()
            process.communicate(timeout=10)

    def new_controller(self):
        """As after a restart of swarmd."""
        if self.driver:
            self.driver.communicate(timeout=10)
        self.driver = subprocess.Popen([DRIVER, BACKENDS, self.folder / "socket"], text=True, stdin=subprocess.PIPE,
                                       stdout=subprocess.PIPE)

    def command(self, text):
        with socket.socket(socket.AF_UNIX) as s:
            s.settimeout(10)
            s.connect(f"/proc/{self.process.pid}/cwd/socket")
            s.sendall(text.encode() + b"\n")
            return s.makefile().read()

    def tell(self, *words):
        """Returns the driver's output, without the commands that only read."""
        print(*words, file=self.driver.stdin, flush=True)
        lines = []
        while (line := self.driver.stdout.readline().strip()) != "end":
            assert line, "the driver has ended"
            lines.append(line)
        assert not any(line.startswith("error") for line in lines), "\n".join(lines)
        return [line for line in lines if not line.startswith("show ")]

    def update(self, **fields):
        return self.tell("update", encode("https", "HttpsUpdate", fields))

    def table(self, *endpoints, **fields):
        return self.tell("table", encode("network", "NetworkTableDiff", {"endpoints": list(endpoints), **fields}))

    def connect(self, sni="a.test", source="127.0.0.1", port=None, preface=b""):
        """Without sni, to port 80. With "", to port 443 without SNI. The preface is sent before TLS."""
        port = port or (80 if sni is None else 443)
        s = socket.create_connection(("::1" if ":" in source else "127.0.0.1", port), 10, (source, 0))
        s.sendall(preface)
        return s if sni is None else self.tls.wrap_socket(s, server_hostname=sni or None)

    def served_certificate(self, sni):
        with self.connect(sni) as s:
            return ssl.DER_cert_to_PEM_cert(s.getpeercert(binary_form=True))

    def get(self, target="/", *headers, host="a.test", method="GET", **connection):
        """Sends the texts unchanged. The response's "seen" is the request as the task has received it."""
        with self.connect(**connection) as s:
            s.sendall("\r\n".join([f"{method} {target} HTTP/1.1", f"Host: {host}", *headers, "", ""]).encode())
            r = http.client.HTTPResponse(s)
            r.begin()
            r.body = r.read()
        r.seen = json.loads(r.body) if r.body.startswith(b"{") else None
        return r
