# SPDX-License-Identifier: Apache-2.0
"""Remote access to the API. Over TCP, clients need a valid certificate and are otherwise told why they were
rejected. Over SSH, a script replaces ssh and runs the remote command locally."""
import ctypes
import functools
import os
import socket
import subprocess
import time

import pytest

from helpers import bare_machine
from helpers.certificates import authority, certificate, openssl
from helpers.cli import SWARM
from helpers.lab import make_lab, wait_for

machine = bare_machine.machine  # a fixture

STOCK = "/usr/bin/docker"
AT = "tcp://192.168.150.1:2376"
HTTPS = AT.replace("tcp", "https")
SSH = "ssh://ann@node1:2222"
FAKE_SSH = """#!/bin/sh
case "$*" in *"-l ann -p 2222 "*"-- node1 docker system dial-stdio") ;; *) echo "unexpected: $*" >&2; exit 255 ;; esac
unset DOCKER_TLS_VERIFY DOCKER_CERT_PATH
PATH={there}:$PATH DOCKER_HOST=unix://{socket} exec docker system dial-stdio
"""


@pytest.fixture(scope="module")
def certs(tmp_path_factory):
    top = tmp_path_factory.mktemp("tls")
    ca, other = authority(top / "ca", "ours"), authority(top / "other", "another")
    certificate(ca, top / "server", "node1", addresses=["192.168.150.1", "127.0.0.1"])
    certificate(ca, top / "client", "ann")
    certificate(ca, top / "expired", "ann", days=0)
    certificate(other, top / "stranger", "ann", trust=ca)
    certificate(ca, top / "elsewhere", "ann", trust=other)
    certificate(authority(top / "readers", "readers"), top / "reader", "dashboard", trust=ca)
    return top


def dial(lab):
    """Connects from the lab's client host."""
    libc = ctypes.CDLL(None, use_errno=True)
    with open("/proc/self/ns/net") as here, open(f"/run/netns/swl-{lab.name}-client") as there:
        assert libc.setns(there.fileno(), 0) == 0
        try:
            return socket.create_connection(("192.168.150.1", 2376), timeout=20)
        finally:
            assert libc.setns(here.fileno(), 0) == 0


@pytest.fixture(scope="module")
def lab(certs):
    with pytest.MonkeyPatch.context() as m:
        m.setenv("SWARMD_HOST", "tcp://0.0.0.0:2376")
        m.setenv("SWARMD_TLSVERIFY", "true")
        for name, file in (("CACERT", "ca"), ("CERT", "cert"), ("KEY", "key")):
            m.setenv(f"SWARMD_TLS{name}", str(certs / f"server/{file}.pem"))
        m.setenv("SWARMD_TLSCACERT_READ_ONLY", str(certs / "readers/ca.pem"))
        lab = make_lab("tls", 1)
    lab.silent = dial(lab)
    yield lab
    lab.silent.close()
    lab.down()


@pytest.fixture(params=[STOCK, SWARM], ids=["docker", "swarm"])
def docker(request, lab, certs):
    """Runs a CLI on the lab's client host."""
    def run(*args, who="client", at=AT, stdin="", timeout=60):
        env = {k: v for k, v in os.environ.items() if not k.startswith(("DOCKER_", "SWARM_"))}
        env.update(LAB=lab.name, DOCKER_HOST=at, DOCKER_BUILDKIT="0", DOCKER_CONFIG=str(certs / "config"))
        if who:
            env.update(DOCKER_TLS_VERIFY="1", DOCKER_CERT_PATH=str(certs / who))
        return subprocess.run(["ip", "netns", "exec", f"swl-{lab.name}-client", request.param, *args], env=env,
                              input=stdin, capture_output=True, text=True, timeout=timeout)
    return run


@pytest.fixture(params=[AT, SSH], ids=["tls", "ssh"])
def remote(request, docker, lab, certs, monkeypatch):
    """Runs a CLI over TLS or over SSH."""
    here, there = certs / "here", certs / "there"
    if not here.exists():
        here.mkdir()
        there.mkdir()
        (here / "ssh").write_text(FAKE_SSH.format(there=there, socket=lab.sock(1)))
        (here / "ssh").chmod(0o755)
        (there / "docker").symlink_to(os.path.realpath(SWARM))
    monkeypatch.setenv("PATH", str(here), prepend=os.pathsep)
    return functools.partial(docker, at=request.param, who="client" if request.param == AT else None)


def good(r):
    assert r.returncode == 0, r.stdout + r.stderr
    return r.stdout


def test_version_and_containers(remote):
    assert good(remote("version", "--format", "{{.Server.Os}}")) == "linux\n"
    assert good(remote("run", "--rm", "busybox:1", "echo", "hello")) == "hello\n"


@pytest.mark.parametrize("docker", [SWARM], indirect=True, ids=["swarm"])
def test_audit_log_names_the_certificate_and_its_address(docker, lab):
    good(docker("volume", "create", "audited"))
    line = next(line for line in lab.api("GET", "/audit") if line.get("ID") == "audited")
    with dial(lab) as s:
        address = s.getsockname()[0]
    assert line["Client"] == {"Type": "certificate", "Name": "ann", "Address": address}
    assert f'certificate "ann" from {address} on node1' in good(docker("system", "audit", "--since", "1h"))
    good(docker("volume", "rm", "audited"))


def test_output_continues_after_stdin_is_closed(remote):
    """Closing stdin half-closes the connection. The output of "sort" must still arrive."""
    text = "".join(f"{i}\n" for i in range(60000, 0, -1))
    out = good(remote("run", "-i", "--rm", "busybox:1", "sort", "-n", stdin=text))
    assert out == "".join(f"{i}\n" for i in range(1, 60001))
    name = good(remote("run", "-d", "busybox:1", "sleep", "1000")).strip()
    try:
        assert good(remote("exec", "-i", name, "sh", "-c", "wc -c; echo end >&2; exit 0", stdin=text)).strip() \
            == str(len(text))
    finally:
        good(remote("rm", "-f", name))


def test_logs_and_events_are_streamed(remote, lab):
    name = good(remote("run", "-d", "busybox:1", "sh", "-c", "echo one; sleep 0.3; echo two")).strip()
    assert good(remote("logs", "-f", name)) == "one\ntwo\n"
    good(remote("rm", name))
    out = good(remote("events", "--since", "60s", "--until", str(int(time.time()) + 1), "--format", "{{.Action}}",
                      "--filter", f"container={name}"))
    assert out.split()[0] == "create" and out.split()[-1] == "destroy"


@pytest.mark.parametrize("docker", [SWARM], indirect=True, ids=["swarm"])
def test_swarm_compose_builds_and_follows_logs(remote, tmp_path):
    (tmp_path / "Dockerfile").write_text("FROM busybox:1\nCOPY data /\nCMD wc -c /data\n")
    (tmp_path / "data").write_bytes(os.urandom(9000000))
    (tmp_path / "compose.yaml").write_text("name: far\nservices: {a: {build: ., scale: 2}}")
    assert good(remote("compose", "-f", str(tmp_path / "compose.yaml"), "up", "--build")).count("| 9000000 /data") == 2
    good(remote("compose", "-p", "far", "down"))


def test_build(remote, tmp_path):
    (tmp_path / "Dockerfile").write_text("FROM busybox:1\nCOPY data /\nRUN wc -c /data\n")
    (tmp_path / "data").write_bytes(os.urandom(3000000))
    assert "3000000 /data" in good(remote("build", "-t", "big", str(tmp_path)))


@pytest.mark.parametrize("who, words", [
    ("expired", ["expired"]),
    ("server", ["unsupported certificate"]),
    ("stranger", ["unknown certificate authority", "unknown ca"]),
    ("elsewhere", ["unknown authority", "unable to get local issuer", "self-signed certificate",
                   "certificate verify failed"]),
    (None, ["Client sent an HTTP request to an HTTPS server"]),
])
def test_rejected_client_is_told_the_reason(docker, who, words):
    r = docker("ps", who=who)
    assert r.returncode != 0 and any(w in r.stderr for w in words), r.stderr


@pytest.mark.parametrize("program, options, trusted", [
    (STOCK, ["-H", AT, "--tlsverify"], False),
    (SWARM, ["-H", AT, "--tlsverify"], False),
    (SWARM, ["-H", HTTPS, "--tlscacert", "ca.pem"], False),
    (SWARM, ["-H", HTTPS], True),
], ids=["docker", "swarm", "https-with-ca", "https-alone"])
def test_given_ca_replaces_those_of_the_system(lab, certs, tmp_path, program, options, trusted):
    """The system trusts the daemon's CA, and the client's ca.pem is another one."""
    (tmp_path / "ca-certificates.crt").write_bytes((certs / "ca/ca.pem").read_bytes())
    openssl("rehash", tmp_path)
    r = subprocess.run(["ip", "netns", "exec", f"swl-{lab.name}-client", "unshare", "--mount", "sh", "-ec",
                        'mount --bind "$0" /etc/ssl/certs; exec "$@"', tmp_path, program, *options, "ps"],
                       env={"PATH": os.environ["PATH"], "DOCKER_CONFIG": str(certs / "elsewhere")},
                       cwd=certs / "elsewhere", capture_output=True, text=True, timeout=60)
    assert (r.returncode == 0) == trusted and ("certificate" in r.stderr) != trusted, r.stderr


def test_client_of_the_read_only_ca_gets_the_read_only_api(docker, lab):
    name = lab.create("shown", replicas=0, ContainerSpec={"Image": "busybox:1", "Env": ["PASSWORD=planted"]})
    try:
        assert "planted" in good(docker("service", "inspect", name))
        out = good(docker("service", "inspect", name, who="reader"))
        assert "busybox:1" in out and "planted" not in out
        assert "shown" in good(docker("service", "ls", who="reader"))
        for command in (["ps"], ["service", "rm", name], ["secret", "ls"]):
            r = docker(*command, who="reader")
            assert r.returncode != 0 and "this connection is read-only" in r.stderr, r.stderr
    finally:
        lab.api("DELETE", f"/services/{name}")


def test_read_only_ca_that_has_full_access_prevents_the_start(machine, certs):
    options = (f"-H tcp://:1 --tlsverify --tlscert {certs}/server/cert.pem --tlskey {certs}/server/key.pem "
               f"--tlscacert {certs}/ca/ca.pem --tlscacert-read-only ")
    assert "must be a separate CA" in machine(options=options + f"{certs}/client/cert.pem")
    assert "lacks its self-signed root" in machine(options=options + f"{certs}/reader/cert.pem")


def test_without_a_certificate(docker, certs):
    (certs / "nobody").mkdir(exist_ok=True)
    (certs / "nobody/ca.pem").write_bytes((certs / "ca/ca.pem").read_bytes())
    r = docker("ps", who="nobody")
    assert r.returncode != 0 and "certificate" in r.stderr and "required" in r.stderr, r.stderr


def test_silent_client_times_out(lab):
    lab.silent.settimeout(30)
    assert lab.silent.recv(1) == b""


def test_many_silent_clients_do_not_block_others(lab, docker):
    stalled = [dial(lab) for _ in range(400)]
    try:
        assert good(docker("ps", "-q")) == ""
        assert stalled[0].recv(1) == b"", "the oldest made room"
    finally:
        for s in stalled:
            s.close()


def test_certificate_is_reloaded_on_sighup(lab, certs, docker):
    def served():
        r = subprocess.run(["ip", "netns", "exec", f"swl-{lab.name}-client", "openssl", "s_client", "-connect",
                            "192.168.150.1:2376"], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=20)
        return r.stdout.split("subject=")[1].splitlines()[0]

    name = good(docker("run", "-d", "busybox:1", "sh", "-c", "echo on; cat /dev/zero | head -c 0; sleep 1000")).strip()
    try:
        assert "new" not in served()
        certificate(certs / "ca", certs / "server", "new", addresses=["192.168.150.1"])
        os.kill(lab.pid("swarmd", 1), 1)
        wait_for("the new certificate", lambda: "new" in served())
        (certs / "server/key.pem").write_text("nonsense")
        os.kill(lab.pid("swarmd", 1), 1)
        wait_for("a word about it", lambda: "tlskey: " in lab.log(1))
        openssl("genpkey", "-algorithm", "ed25519", "-aes256", "-pass", "pass:secret", "-out", certs / "server/key.pem")
        os.kill(lab.pid("swarmd", 1), 1)
        wait_for("a word about that", lambda: "key.pem has a passphrase" in lab.log(1))
        assert "new" in served()
        assert good(docker("ps", "-q"))
    finally:
        certificate(certs / "ca", certs / "server", "node1", addresses=["192.168.150.1", "127.0.0.1"])
        os.kill(lab.pid("swarmd", 1), 1)
        wait_for("the certificate of before", lambda: "node1" in served())
        good(docker("rm", "-f", name))


def test_listener_recovers_after_a_restart_or_crash(lab, docker, certs):
    lab.run("kill", 1, "swarmd")
    lab.run("start", 1)
    assert good(docker("ps", "-q")) == ""
    found = subprocess.run(["pgrep", "-f", f"swarm-tls .*{certs}"], capture_output=True, text=True, timeout=10)
    (program,) = map(int, found.stdout.split())
    with open(f"/proc/{program}/status") as f:
        status = f.read()
    assert "\nUid:\t65534\t" in status and "\nSeccomp:\t2\n" in status and "\nCapEff:\t0000000000000000\n" in status
    os.kill(program, 9)
    assert good(docker("ps", "-q")) == "", "connections wait for the next one"


@pytest.mark.parametrize("options, words", [
    ("--host tcp://0.0.0.0:2375", "can't start: host: tcp://0.0.0.0:2375 would give root access to anyone who can "
                                  "reach it. Require client certificates: --tlsverify, with --tlscacert, --tlscert and "
                                  "--tlskey; or listen on tcp://127.0.0.1:2375"),
    ("-H tcp://:1 --tlsverify --tlscacert /nowhere", "can't start: tlscacert: /nowhere: No such file or directory"),
])
def test_unsafe_or_broken_tls_options_prevent_the_start(machine, options, words):
    assert words in machine(options=options)


def test_loopback_needs_no_certificates(machine, tmp_path):
    ask = "for i in $(seq 150); do curl -s http://127.0.0.1:2375/_ping && break; sleep 0.1; done"
    out = machine(f"({ask}) &", until="OK",
                  options=f"--host tcp://127.0.0.1:2375 --host unix://{tmp_path}/r/swarm.sock")
    assert "OK" in out and "tcp://127.0.0.1:2375 gives root access to every local program" in out


def test_tcp_client_that_half_closes_gets_the_response_to_a_get(machine, tmp_path):
    (tmp_path / "request").write_text("GET /info HTTP/1.0\r\n\r\n")
    wait = "for i in $(seq 150); do curl -s http://127.0.0.1:2375/_ping && break; sleep 0.1; done"
    ask = f"for i in $(seq 20); do busybox nc 127.0.0.1 2375 <{tmp_path}/request; done | grep -c ServerVersion"
    out = machine(f'({wait}; echo " $({ask}) responses") &', until="responses",
                  options=f"--host tcp://127.0.0.1:2375 --host unix://{tmp_path}/r/swarm.sock")
    assert " 20 responses" in out


def test_ssh_failure_is_reported(docker, certs, monkeypatch):
    (certs / "broken").mkdir(exist_ok=True)
    (certs / "broken/ssh").write_text("#!/bin/sh\nhead -c 1 >/dev/null\n"
                                      "echo 'ann@node1: Permission denied (publickey).' >&2\nexit 255\n")
    (certs / "broken/ssh").chmod(0o755)
    monkeypatch.setenv("PATH", str(certs / "broken"), prepend=os.pathsep)
    r = docker("ps", at=SSH, who=None)
    assert r.returncode == 1 and "Permission denied (publickey)" in r.stderr and "255" in r.stderr, r.stderr
