# SPDX-License-Identifier: Apache-2.0
"""Remote log drivers, sending to mock servers in the node's network and mount namespaces."""
import gzip
import json
import os
import re
import signal
import socket
import ssl
import struct
import subprocess
import threading

import pytest

from helpers.inside import Netns
from helpers.lab import make_lab, wait_for

JOURNAL = "/run/systemd/journal"


@pytest.fixture(scope="module")
def lab():
    it = make_lab("logdrivers", 1)
    yield it
    it.down()


class Server:
    """Records what arrives at a port on the node's loopback interface. It can be closed and reopened on that port."""

    def __init__(self, lab, kind, port=0, wrap=None):
        self.got, self.wrap, self.answer, self.clients = b"", wrap, None, []
        self.datagrams = []
        with Netns(name=f"swl-{lab.name}-1"):
            self.sock = socket.socket(socket.AF_INET, kind)
        self.sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self.sock.bind(("127.0.0.1", port))
        self.port = self.sock.getsockname()[1]
        if kind == socket.SOCK_STREAM:
            self.sock.listen()
        threading.Thread(target=self.accept if kind == socket.SOCK_STREAM else self.receive, daemon=True).start()

    def receive(self):
        try:
            while True:
                self.datagrams.append(self.sock.recv(65536))
        except OSError:
            pass

    def accept(self):
        try:
            while True:
                c = self.sock.accept()[0]
                c = self.wrap(c) if self.wrap else c
                self.clients.append(c)
                while data := c.recv(65536):
                    self.got += data
                    if self.answer:
                        c.sendall(self.answer(data))
        except OSError:
            pass

    def close(self):
        for s in [self.sock, *self.clients]:
            try:
                s.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass
            s.close()

    def __enter__(self):
        return self

    def __exit__(self, *exc):
        self.close()


def run(lab, *args, check=True):
    return lab.docker("run", *args, check=check)


def test_syslog_gets_the_output_of_a_short_lived_container(lab):
    with Server(lab, socket.SOCK_DGRAM) as s:
        said = run(lab, "--rm", "--name", "short", "--log-driver", "syslog", "--log-opt",
                   f"syslog-address=udp://127.0.0.1:{s.port}", "--log-opt", "tag={{.Name}}/{{.ImageName}}",
                   "busybox:1", "sh", "-c", "echo out; echo err >&2").stdout
        assert said == "out\n"
        wait_for("both lines", lambda: len(s.datagrams) == 2)
        time = r"\w{3} [ 1-3]\d \d\d:\d\d:\d\d"
        for line, priority in ((b"out", 30), (b"err", 27)):
            found = [d for d in s.datagrams if d.endswith(line + b"\n")]
            assert re.fullmatch(rf"<{priority}>{time} short/busybox:1\[\d+\]: {line.decode()}\n", found[0].decode())


def test_unavailable_server_loses_no_lines_and_does_not_block_the_container(lab):
    with Server(lab, socket.SOCK_STREAM) as s:
        port = s.port
    run(lab, "-d", "--name", "late", "--log-driver", "syslog", "--log-opt", f"syslog-address=tcp://127.0.0.1:{port}",
        "--log-opt", "syslog-format=rfc5424", "busybox:1", "sh", "-c",
        "mkfifo /next; exec 3<>/next; seq 1 1000; while read -r a b <&3; do seq $a $b; done")

    def numbers(server):
        return [int(line.rsplit(b" ", 1)[1]) for line in server.got.splitlines()]

    def more(a, b):
        lab.docker("exec", "late", "sh", "-c", f"echo {a} {b} >/next")
        wait_for("the local copy", lambda: lab.docker("logs", "--tail", "1", "late").stdout == f"{b}\n")

    wait_for("the local copy", lambda: lab.docker("logs", "late").stdout == "".join(f"{n}\n" for n in range(1, 1001)))
    wait_for("a word about it", lambda: "log server does not answer" in lab.log(1))
    with Server(lab, socket.SOCK_STREAM, port) as s:
        wait_for("all lines", lambda: numbers(s) == list(range(1, 1001)))
        more(1001, 1010)
        wait_for("the next ones", lambda: numbers(s) == list(range(1, 1011)))
    more(1011, 1020)
    with Server(lab, socket.SOCK_STREAM, port) as s:
        wait_for("what it missed", lambda: numbers(s) == list(range(1011, 1021)))
        lab.run("kill", 1, "swarmd")
        lab.run("start", 1)
        wait_for("swarmd", lambda: lab.docker("exec", "late", "true", check=False).returncode == 0)
        more(1021, 1030)
        wait_for("what came after a restart of swarmd", lambda: numbers(s) == list(range(1011, 1031)))
        os.kill(lab.pid("swarm-logger", 1), signal.SIGKILL)
        more(1031, 1040)
        wait_for("what came after a crash", lambda: set(numbers(s)) == set(range(1011, 1041)))
    lab.docker("rm", "-f", "late")


def test_lines_overwritten_before_sending_are_counted(lab):
    with Server(lab, socket.SOCK_STREAM) as s:
        port = s.port
    run(lab, "-d", "--name", "flood", "--log-driver", "fluentd", "--log-opt", f"fluentd-address=127.0.0.1:{port}",
        "--log-opt", "cache-max-size=100k", "--log-opt", "cache-max-file=2", "busybox:1", "seq", "100000", "200000")
    lab.docker("wait", "flood")
    with Server(lab, socket.SOCK_STREAM, port) as s:
        wait_for("the last line", lambda: b"\xa6200000" in s.got)
        assert b"\xa6140000" not in s.got
    wait_for("a word about the rest", lambda: re.search(r"could be sent container=\w+ lost_bytes=\d{6}", lab.log(1)))
    assert lab.docker("logs", "--tail", "1", "flood").stdout == "200000\n"
    lab.docker("rm", "flood")


def test_removal_waits_only_briefly_for_an_unavailable_server(lab):
    with Server(lab, socket.SOCK_STREAM) as s:
        port = s.port
    run(lab, "--rm", "--log-driver", "gelf", "--log-opt", f"gelf-address=tcp://127.0.0.1:{port}", "busybox:1", "true")
    run(lab, "--rm", "--name", "unheard", "--log-driver", "gelf", "--log-opt", f"gelf-address=tcp://127.0.0.1:{port}",
        "busybox:1", "echo", "here")
    wait_for("a word about it", lambda: "container removed before all of its log was sent" in lab.log(1))
    wait_for("its removal", lambda: lab.docker("inspect", "unheard", check=False).returncode == 1)


def test_gelf_is_compressed_and_chunked(lab):
    with Server(lab, socket.SOCK_DGRAM) as s:
        run(lab, "--rm", "--name", "graylog", "--log-driver", "gelf", "--log-opt",
            f"gelf-address=udp://127.0.0.1:{s.port}", "--log-opt", "labels=os", "--label", "os=linux", "busybox:1",
            "sh", "-c", "echo short; head -c 6000 /dev/urandom | base64 | tr -d '\\n'; echo")
        wait_for("chunks", lambda: s.datagrams and len(s.datagrams) == 1 + s.datagrams[-1][11])
        m = json.loads(gzip.decompress(s.datagrams[0]))
        assert (m["short_message"], m["level"], m["_os"], m["_tag"]) == ("short", 6, "linux", m["_container_id"][:12])
        assert m["_container_name"] == "graylog" and m["_command"].startswith("sh -c echo")
        chunks = s.datagrams[1:]
        assert {c[:10] for c in chunks} == {chunks[0][:10]} and max(map(len, chunks)) == 1420
        whole = b"".join(c[12:] for c in sorted(chunks, key=lambda c: c[10]))
        assert len(json.loads(gzip.decompress(whole))["short_message"]) == 8000


def test_gelf_message_with_too_many_chunks_is_dropped_with_a_warning(lab):
    """Every message includes the command, which makes it longer than 128 chunks here."""
    with Server(lab, socket.SOCK_DGRAM) as s:
        container = run(lab, "-d", "--log-driver", "gelf", "--log-opt", f"gelf-address=udp://127.0.0.1:{s.port}",
                        "--log-opt", "gelf-compression-type=none", "busybox:1", "sh", "-c", "echo line",
                        *["\x01" * 16000] * 2).stdout[:12]  # JSON needs six bytes for each of these characters
        wait_for("the warning", lambda: f"a line is too long for a datagram container={container}" in lab.log(1), 15)
        assert s.datagrams == []
    lab.docker("rm", "-f", container)


def unpack(b, at=0):
    """Decodes the subset of MessagePack that is used here. Returns (value, end offset)."""
    t = b[at]
    at += 1
    if t >> 7 == 0:
        return t, at
    if t >> 5 == 5 or t in (0xd9, 0xda):
        size, at = (t & 31, at) if t >> 5 == 5 else (b[at], at + 1) if t == 0xd9 else \
            (struct.unpack_from(">H", b, at)[0], at + 2)
        return b[at:at + size].decode(), at + size
    if t == 0xce:
        return struct.unpack_from(">I", b, at)[0], at + 4
    if t >> 4 in (8, 9) or t == 0xdd:
        n, at = (t & 15, at) if t != 0xdd else (struct.unpack_from(">I", b, at)[0], at + 4)
        items = []
        for _ in range(n * (2 if t >> 4 == 8 else 1)):
            item, at = unpack(b, at)
            items.append(item)
        return (dict(zip(items[::2], items[1::2])) if t >> 4 == 8 else items), at
    raise AssertionError(f"type {t:#x}")


def test_fluentd_with_acknowledgements_gets_task_output(lab):
    with Server(lab, socket.SOCK_STREAM) as s:
        s.answer = lambda data: b"\x81\xa3ack" + bytes([0xa0 | 24]) + unpack(data)[0][2]["chunk"].encode()
        lab.create("speaker", command=("sh", "-c", "echo here; exec sleep 100000"), LogDriver={
            "Name": "fluentd", "Options": {"fluentd-address": f"127.0.0.1:{s.port}", "tag": "docker.{{.Name}}",
                                           "fluentd-request-ack": "true"}})
        wait_for("a line", lambda: s.got)
        tag, entries, _ = unpack(s.got)[0]
        assert re.fullmatch(r"docker\.speaker\.1\.\w+", tag)
        assert entries[0][1]["log"] == "here" and entries[0][1]["source"] == "stdout"
        assert entries[0][1]["container_name"] == "/" + tag[7:]
        assert wait_for("the local copy", lambda: lab.docker("service", "logs", "--raw", "speaker").stdout) == "here\n"
        lab.docker("service", "rm", "speaker")


def test_syslog_over_tls_with_a_private_ca(lab, tmp_path):
    key, cert = str(tmp_path / "key"), str(tmp_path / "cert")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes",
                    "-keyout", key, "-out", cert, "-subj", "/CN=127.0.0.1", "-addext", "subjectAltName=IP:127.0.0.1"],
                   check=True, capture_output=True, timeout=30)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(cert, key)
    with Server(lab, socket.SOCK_STREAM, wrap=lambda c: context.wrap_socket(c, server_side=True)) as s:
        run(lab, "--rm", "--log-driver", "syslog", "--log-opt", f"syslog-address=tcp+tls://127.0.0.1:{s.port}",
            "--log-opt", f"syslog-tls-ca-cert={cert}", "--log-opt", "syslog-format=rfc5424", "busybox:1", "echo",
            "safe")
        wait_for("a line", lambda: re.fullmatch(rb"(\d+) <30>1 .* - safe\n", s.got))


def test_confined_logger_resolves_a_name_and_reads_a_client_key_that_belongs_to_root(lab, tmp_path):
    key, cert = str(tmp_path / "key"), str(tmp_path / "cert")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes",
                    "-keyout", key, "-out", cert, "-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost"],
                   check=True, capture_output=True, timeout=30)
    os.chmod(key, 0o600)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(cert, key)
    context.load_verify_locations(cert)
    context.verify_mode = ssl.CERT_REQUIRED
    with Server(lab, socket.SOCK_STREAM, wrap=lambda c: context.wrap_socket(c, server_side=True)) as s:
        run(lab, "--rm", "--log-driver", "syslog", "--log-opt", f"syslog-address=tcp+tls://localhost:{s.port}",
            "--log-opt", f"syslog-tls-ca-cert={cert}", "--log-opt", f"syslog-tls-cert={cert}",
            "--log-opt", f"syslog-tls-key={key}", "busybox:1", "echo", "mutual")
        wait_for("a line", lambda: b"mutual" in s.got)
    # libcurl answers "localhost" itself. Without TLS, the name goes through getaddrinfo() and NSS.
    with Server(lab, socket.SOCK_STREAM) as s:
        run(lab, "--rm", "--log-driver", "syslog", "--log-opt", f"syslog-address=tcp://localhost:{s.port}",
            "busybox:1", "echo", "resolved")
        wait_for("a line", lambda: b"resolved" in s.got)


@pytest.mark.parametrize("mode,capabilities", [(0o666, 0b100), (0o600, 0b110)])
def test_logger_runs_as_nobody_with_a_seccomp_filter(lab, tmp_path, mode, capabilities):
    """It keeps CAP_DAC_READ_SEARCH, and CAP_DAC_OVERRIDE only for a socket that needs it."""
    path = str(tmp_path / "s")
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as server:
        server.bind(path)
        server.settimeout(20)
        os.chmod(path, mode)
        name = run(lab, "-d", "--log-driver", "syslog", "--log-opt", "syslog-address=unixgram://" + path,
                   "busybox:1", "sh", "-c", "echo hello; exec sleep 600").stdout.strip()
        try:
            assert server.recv(1000).endswith(b"hello\n")
            pid = subprocess.run(["pgrep", "-f", f"swarm-logger .*{name}"], capture_output=True, text=True,
                                 timeout=10, check=True).stdout.strip()
            with open(f"/proc/{pid}/status") as f:
                status = dict(line.rstrip("\n").split(":\t", 1) for line in f if ":\t" in line)
        finally:
            lab.docker("rm", "-f", name)
    assert status["Uid"].split() == ["65534"] * 4
    assert (status["Seccomp"], status["NoNewPrivs"]) == ("2", "1")
    assert int(status["CapPrm"], 16) == capabilities


def test_journald_gets_container_fields(lab):
    """A mock socket hides the host's journal socket in the node's mount namespace."""
    made = [p for p in ("/run/systemd", JOURNAL) if not os.path.exists(p)]
    os.makedirs(JOURNAL, exist_ok=True)
    inside = ["nsenter", "-t", str(lab.pid("swarmd", 1)), "-m", "--"]
    mock = None
    try:
        subprocess.run([*inside, "mount", "-t", "tmpfs", "journal", JOURNAL], check=True, timeout=10)
        mock = subprocess.Popen([*inside, "socat", "-u", f"UNIX-RECV:{JOURNAL}/socket,mode=666", "-"],
                                stdout=subprocess.PIPE)
        wait_for("the socket", lambda: subprocess.run([*inside, "test", "-S", JOURNAL + "/socket"],
                                                      timeout=10).returncode == 0)
        run(lab, "--rm", "--name", "noted", "--log-driver", "journald", "--log-opt", "env=MODE", "-e", "MODE=x",
            "busybox:1", "echo", "here")
        got = os.read(mock.stdout.fileno(), 65536).decode().splitlines()
        assert got[:2] == ["PRIORITY=6", "MESSAGE=here"]
        assert {"CONTAINER_NAME=noted", "IMAGE_NAME=busybox:1", "MODE=x"} < set(got)
    finally:
        if mock:
            mock.kill()
            mock.wait()
        subprocess.run([*inside, "umount", JOURNAL], timeout=10, check=False)
        for path in reversed(made):
            os.rmdir(path)


@pytest.mark.parametrize("options,said", [
    (["--log-driver", "splunk"], "logger: no log driver named 'splunk' is registered"),
    (["--log-driver", "syslog", "--log-opt", "gelf-address=x"], "unknown log opt 'gelf-address' for syslog log driver"),
    (["--log-opt", "max-sice=1"], "unknown log opt 'max-sice' for json-file log driver"),
])
def test_unknown_drivers_and_options_are_rejected_like_dockerd(lab, options, said):
    r = run(lab, *options, "busybox:1", "true", check=False)
    assert r.returncode == 125 and said in r.stderr


def test_default_driver_applies_to_containers_that_specify_none(lab):
    def driver(name):
        return lab.api("GET", f"/containers/{name}/json")["HostConfig"]["LogConfig"]
    with Server(lab, socket.SOCK_DGRAM) as s:
        lab.run("kill", 1, "swarmd")
        lab.env.update(SWARMD_LOG_DRIVER="syslog", SWARMD_LOG_OPT=f"syslog-address=udp://127.0.0.1:{s.port}")
        try:
            lab.run("start", 1)
            run(lab, "--name", "usual", "--log-opt", "tag=t", "busybox:1", "echo", "here")
            wait_for("a line", lambda: [d for d in s.datagrams if re.search(rb" t\[\d+\]: here\n", d)])
            run(lab, "--name", "own", "--log-driver", "local", "busybox:1", "echo", "there")
            assert (driver("usual")["Type"], driver("own")["Type"]) == ("syslog", "local")
            assert lab.api("GET", "/info")["LoggingDriver"] == "syslog"
        finally:
            del lab.env["SWARMD_LOG_DRIVER"], lab.env["SWARMD_LOG_OPT"]
            lab.run("kill", 1, "swarmd")
            lab.run("start", 1)
    wait_for("swarmd", lambda: lab.docker("rm", "usual", "own", check=False).returncode == 0)


def test_logs_cannot_be_read_with_the_none_driver(lab):
    run(lab, "--name", "mute", "--log-driver", "none", "busybox:1", "echo", "here")
    r = lab.docker("logs", "mute", check=False)
    assert r.returncode == 1 and "configured logging driver does not support reading" in r.stderr
    lab.docker("rm", "mute")
