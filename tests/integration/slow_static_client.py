# SPDX-License-Identifier: Apache-2.0
"""The static client (cli/static) in a root directory that contains no libraries.

SWARM_STATIC_CLIENT names a client that is already built. One for arm64 runs under qemu-aarch64."""
import contextlib
import ctypes
import http.server
import json
import os
import pathlib
import platform
import shutil
import socketserver
import ssl
import struct
import subprocess
import threading

import pytest

from helpers.empty_machines import BIN, Machines, built_version, make_package
from helpers.lab import make_lab
from helpers.own_names import TOP
from helpers.shared_libraries import shared_libraries

CLONE_NEWNET = 0x40000000
PLAIN, TLS = "tcp://manager.test:2375", "https://manager.test:2376"


def run(*argv, **options):
    return subprocess.check_output(argv, text=True, timeout=900, **options)


@pytest.fixture(scope="module")
def client():
    if "SWARM_STATIC_CLIENT" in os.environ:
        return pathlib.Path(os.environ["SWARM_STATIC_CLIENT"]).resolve()
    run("ninja", "-C", BIN.parent, "swarm-static")
    return BIN.parent / "static/swarm"


class Root:
    def __init__(self, path, client):
        self.path, self.command = path, ["/swarm"]
        path.mkdir()
        shutil.copy(client, path / "swarm")
        if platform.machine() != "aarch64" and "AArch64" in run("readelf", "-h", client):
            self.command.insert(0, self.add_program("/usr/bin/qemu-aarch64"))

    def add_program(self, program):
        run("cp", "-L", "--parents", program, *shared_libraries(program), self.path)
        return program

    def write(self, name, text):
        (self.path / name).parent.mkdir(parents=True, exist_ok=True)
        (self.path / name).write_text(text)

    def volumes(self, host, *options, status=0, **env):
        argv = ["/usr/sbin/chroot", self.path, *self.command, "-H", host, *options, "volume", "ls", "-q"]
        done = subprocess.run(argv, env=env, capture_output=True, text=True, timeout=120)
        assert done.returncode == status, done.stderr
        return done.stdout + done.stderr


@pytest.fixture
def root(client, tmp_path):
    return Root(tmp_path / "root", client)


class Api(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps({"Volumes": [{"Name": "data"}]}).encode())


class Dns(socketserver.BaseRequestHandler):
    def handle(self):
        """Answers every query of type A with 127.0.0.1."""
        query, sock = self.request
        count = int(query[-4:-2] == b"\0\1")
        answer = struct.pack("!HHHIH4B", 0xc00c, 1, 1, 60, 4, 127, 0, 0, 1) * count
        sock.sendto(query[:2] + struct.pack("!5H", 0x8180, 1, count, 0, 0) + query[12:] + answer, self.client_address)


@pytest.fixture
def certificate(tmp_path):
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", "key",
        "-out", "crt", "-subj", "/CN=manager", "-addext", "subjectAltName=DNS:manager.test", cwd=tmp_path)
    return tmp_path / "crt"


@pytest.fixture
def servers(certificate):
    """Moves the test into a new network namespace, with an API on PLAIN and TLS and a name server on 127.0.0.53."""
    libc = ctypes.CDLL(None)
    with open("/proc/thread-self/ns/net") as previous, contextlib.ExitStack() as stack:
        assert libc.unshare(CLONE_NEWNET) == 0
        stack.callback(libc.setns, previous.fileno(), CLONE_NEWNET)
        run("ip", "link", "set", "lo", "up")
        plain, secure = (socketserver.TCPServer(("127.0.0.1", port), Api) for port in (2375, 2376))
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(certificate, certificate.with_name("key"))
        secure.socket = tls.wrap_socket(secure.socket, server_side=True)
        for server in (plain, secure, socketserver.UDPServer(("127.0.0.53", 53), Dns)):
            stack.enter_context(server)
            threading.Thread(target=server.serve_forever, args=(0.02,)).start()
            stack.callback(server.shutdown)
        yield


def test_needs_no_other_file(root, servers):
    assert root.volumes("tcp://127.0.0.1:2375") == "data\n"


@pytest.mark.parametrize("file, text", [("hosts", "127.0.0.1 manager.test"), ("resolv.conf", "nameserver 127.0.0.53")])
def test_resolves_host_names_without_nss_modules(root, servers, file, text):
    root.write("etc/nsswitch.conf", "hosts: myhostname resolve\n")
    root.volumes(PLAIN, status=1)
    root.write(f"etc/{file}", text + "\n")
    assert root.volumes(PLAIN) == "data\n"


@pytest.mark.parametrize("bundle", [
    "ssl/certs/ca-certificates.crt", "pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "pki/tls/certs/ca-bundle.crt",
    "ssl/ca-bundle.pem", "ssl/cert.pem", "ssl/certs/{hash}.0"])
def test_trusts_the_cas_of_the_distribution(root, servers, certificate, bundle):
    root.write("etc/hosts", "127.0.0.1 manager.test other.test\n")
    assert "certificate" in root.volumes(TLS, status=1)
    subject_hash = run("openssl", "x509", "-noout", "-hash", "-in", certificate).strip()
    root.write("etc/" + bundle.format(hash=subject_hash), certificate.read_text())
    assert root.volumes(TLS) == "data\n"
    assert "certificate" in root.volumes("https://other.test:2376", status=1)


def test_trusts_a_given_ca_and_ignores_openssl_cnf(root, servers, certificate):
    root.write("etc/hosts", "127.0.0.1 manager.test\n")
    root.write("ca.pem", certificate.read_text())
    root.write("usr/lib/ssl/openssl.cnf", "openssl_conf=a\n[a]\nalg_section=b\n[b]\ndefault_properties=fips=yes\n")
    assert root.volumes(TLS, "--tlsverify", "--tlscacert", "/ca.pem") == "data\n"
    assert root.volumes(TLS, SSL_CERT_FILE="/ca.pem") == "data\n"


def test_builds_and_runs_a_container_over_ssh(client, tmp_path):
    """The root directory also has ssh with its libraries here."""
    lab = make_lab("static", 2, join=False, images=())
    try:
        machines = Machines(lab, 2, tmp_path)
        make_package(tmp_path / "current", built_version())
        machines.trust(1)
        machines.sh(1, "sh /mnt/share/install /mnt/share/current/*.deb")
        root = Root(tmp_path / "root", client)
        root.add_program("/usr/bin/ssh")
        root.write("etc/passwd", "root:x:0:0::/root:/bin/sh\n")
        root.write("app/Dockerfile", "FROM scratch\nCOPY busybox /\n")
        shutil.copy("/bin/busybox", root.path / "app")
        machines.client("cp -a /mnt/share/root /empty; cp -a /root /empty; mkdir /empty/dev /empty/tmp; "
                        "mount --rbind /dev /empty/dev")
        swarm = f"chroot /empty {' '.join(root.command)} -H ssh://root@{lab.ip(1)}/run/swarm/swarm.sock"
        machines.client(f"{swarm} build -t app /app")
        assert machines.client(f"echo hello | {swarm} run --rm -i app /busybox tr a-z A-Z") == "HELLO\n"
    finally:
        lab.down()


def test_licences_are_allowed(client):
    rows = [row for row in json.loads(run(f"{TOP}/deploy/licenses/list", client.parents[1], "--json"))
            if "swarm-static" in row["programs"]]
    assert {row["linkage"] for row in rows} == {"static"}
    assert {"libcurl", "libssl", "libcrypto"} <= {row["name"] for row in rows}
    assert {row["source"] for row in rows if row["source_required"]} == {"glibc", "nettle"}
    assert all(os.path.exists(row["copyright"]) for row in rows)
