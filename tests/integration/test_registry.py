# SPDX-License-Identifier: Apache-2.0
"""Registry authentication, TLS and proxies, and recovery from registry failures."""
import gzip
import json
import os
import ssl
import subprocess
import threading

import pytest

from helpers.cli import SWARM
from helpers.guarded_registry import guarded
from helpers.lab import ApiError, make_lab, wait_for
from helpers.mock_registry import Odd, basic
from helpers.registries import Registry, digest

FILES = {"data": os.urandom(400000)}


@pytest.fixture(scope="module")
def settings(tmp_path_factory):
    """Replaces /etc/docker."""
    return tmp_path_factory.mktemp("docker")


@pytest.fixture(scope="module")
def lab(settings):
    with pytest.MonkeyPatch.context() as m:
        m.setenv("SWARMD_REGISTRY_CONFIG", str(settings))
        lab = make_lab("registry", 1, images=())
    yield lab
    lab.down()


@pytest.fixture
def odd(lab):
    odd = Odd(lab, 5001)
    yield odd
    odd.end()


@pytest.fixture
def home(tmp_path, monkeypatch):
    """The Docker CLI's configuration directory, where logins are stored."""
    monkeypatch.setenv("DOCKER_CONFIG", str(tmp_path))
    return tmp_path


def pull(lab, name, **kw):
    lab.docker("image", "rm", "-f", name, check=False)
    return lab.docker("pull", name, **kw)


def test_push_and_pull_with_a_password(lab, home, tmp_path):
    registry = guarded(lab, tmp_path, 5002)
    try:
        lab.images("busybox")
        lab.docker("tag", "busybox:1", "localhost:5002/team/box:1")
        r = lab.docker("push", "localhost:5002/team/box:1", check=False)
        assert "no basic auth credentials" in r.stderr
        r = lab.docker("login", "-u", "ann", "--password-stdin", "localhost:5002", stdin="wrong", check=False)
        assert r.returncode == 1 and "unauthorized" in r.stderr, r.stderr
        assert "Login Succeeded" in lab.docker("login", "-u", "ann", "--password-stdin", "localhost:5002",
                                               stdin="secret").stdout
        out = lab.docker("push", "localhost:5002/team/box:1").stdout
        assert out.startswith("The push refers to repository [localhost:5002/team/box]\n") and ": Pushed\n" in out
        pushed = json.loads(lab.docker("image", "inspect", "localhost:5002/team/box:1").stdout)[0]["RepoDigests"]
        assert f"1: digest: {pushed[0].split('@')[1]} size: " in out
        assert ": Layer already exists\n" in lab.docker("push", "localhost:5002/team/box:1").stdout
        lab.docker("tag", "busybox:1", "localhost:5002/other/box:2")
        assert ": Mounted from team/box\n" in lab.docker("push", "localhost:5002/other/box:2").stdout
        lab.docker("image", "rm", "-f", "busybox:1", "localhost:5002/team/box:1", "localhost:5002/other/box:2")
        assert pushed[0].split("@")[1] in lab.docker("pull", "localhost:5002/other/box:2").stdout
        lab.docker("logout", "localhost:5002")
        assert lab.docker("pull", "localhost:5002/team/box:1", check=False).returncode == 1
    finally:
        registry.end()


@pytest.mark.parametrize("client", ["docker", "swarm"])
def test_build_pulls_a_base_image_that_needs_a_password(lab, home, tmp_path, client, monkeypatch):
    monkeypatch.setenv("DOCKER_BUILDKIT", "0")
    base = "localhost:5004/base:1"
    context = tmp_path / "context"
    context.mkdir()
    (context / "Dockerfile").write_text(f"FROM {base}\nRUN cat /etc/word\n")
    registry = guarded(lab, tmp_path, 5004)

    def build(*args):
        return subprocess.run([client if client == "docker" else SWARM, "build", *args, str(context)], text=True,
                              capture_output=True, timeout=60,
                              env=dict(os.environ, DOCKER_HOST="unix://" + lab.sock(1)))

    def publish(word):
        """Builds a new base image and pushes it."""
        (context / "new").write_text(f"FROM busybox:1\nRUN echo {word} > /etc/word\n")
        lab.docker("build", "-q", "-t", base, "-f", str(context / "new"), str(context))
        lab.docker("push", base)

    try:
        lab.images("busybox")
        lab.docker("login", "-u", "ann", "--password-stdin", "localhost:5004", stdin="secret")
        publish("first")
        lab.docker("image", "rm", "-f", base)
        (home / "config.json").rename(home / "kept")
        r = build()
        assert r.returncode != 0 and "no basic auth credentials" in r.stderr, r.stderr
        (home / "kept").rename(home / "config.json")
        assert "\nfirst\n" in build().stdout
        lab.docker("tag", base, "old")
        publish("second")
        lab.docker("tag", "old", base)
        assert "\nsecond\n" not in build().stdout
        assert "\nsecond\n" in build("--pull").stdout
    finally:
        registry.end()


def test_token_authentication(lab, odd, home):
    """The password goes only to the token endpoint. No credentials follow a redirect to the blob store."""
    odd.image("1", FILES)
    elsewhere = Odd(lab, 5003)
    elsewhere.blobs = odd.blobs

    def answer(h):
        if h.path.startswith("/token"):
            if h.command == "POST":
                good = h.form["refresh_token"] == ["later"] and h.form["grant_type"] == ["refresh_token"]
            else:
                good = h.headers.get("Authorization") == basic("ann", "secret")
            h.reply(200 if good else 401, json.dumps({"token": "t0k", "refresh_token": "later"}).encode())
        elif h.headers.get("Authorization") != "Bearer t0k":
            h.reply(401, b"", {"WWW-Authenticate": 'Bearer realm="http://localhost:5001/token",service="ours"'})
        elif "/blobs/" in h.path:
            h.reply(307, b"", {"Location": "http://localhost:5003" + h.path + "?signature=x"})
        else:
            return False
        return True

    odd.answer = answer
    try:
        assert "unauthorized" in pull(lab, "localhost:5001/app:1", check=False).stderr
        lab.docker("login", "-u", "ann", "--password-stdin", "localhost:5001", stdin="secret")
        assert "later" in (home / "config.json").read_text()  # the password is not stored
        pull(lab, "localhost:5001/app:1")
        assert elsewhere.seen and not [h for _, h in elsewhere.seen if "Authorization" in h]
        asked = [path for path, _ in odd.seen if path.startswith("/token")]
        assert any("scope=repository%3Aapp%3Apull" in p for p in asked)
    finally:
        elsewhere.end()


def test_pull_retries_after_429_503_and_a_truncated_body(lab, odd):
    blob = odd.image("1", FILES)
    troubles = [lambda h: h.reply(429, b"", {"Retry-After": "0"}), lambda h: h.reply(503),
                lambda h: h.reply(200, odd.blobs[blob][:100000], length=len(odd.blobs[blob])) or h.connection.close()]

    def answer(h):
        if blob not in h.path or not troubles:
            return False
        troubles.pop(0)(h)
        h.close_connection = True
        return True

    odd.answer = answer
    pull(lab, "localhost:5001/app:1")
    assert [h.get("Range") for path, h in odd.seen if blob in path] == [None, None, None, "bytes=100000-"]


def test_pull_gives_up_when_retries_make_no_progress(lab, odd):
    """The server ignores Range and closes the connection at the same offset every time."""
    blob = odd.image("stuck", {"data": os.urandom(400000)})
    attempts = []

    def answer(h):
        if blob not in h.path:
            return False
        attempts.append(h.headers.get("Range"))
        if len(attempts) > 10:  # ends a pull that would retry forever
            h.reply(404)
        else:
            h.reply(200, odd.blobs[blob][:100000], length=len(odd.blobs[blob]))
        h.close_connection = True
        return True

    odd.answer = answer
    assert pull(lab, "localhost:5001/app:stuck", check=False).returncode == 1
    assert attempts == [None] + ["bytes=100000-"] * 5


@pytest.mark.parametrize("size", [10, 300000], ids=["first piece", "later piece"])
def test_blob_larger_than_its_descriptor_is_reported(lab, odd, size):
    odd.image("large", {"data": os.urandom(400000)})
    manifest = json.loads(odd.manifests["large"])
    manifest["layers"][0]["size"] = size
    text = json.dumps(manifest).encode()
    odd.manifests["large"] = odd.manifests[digest(text)] = text
    assert f"is larger than {size} bytes" in pull(lab, "localhost:5001/app:large", check=False).stderr


def test_interrupted_upload_resumes(lab, odd):
    """The registry declines the cross-repository mount, so the layer has to be uploaded."""
    blob = odd.image("4", {"data": os.urandom(3000000)}, gzip.compress)
    pull(lab, "localhost:5001/app:4")
    lab.docker("tag", "localhost:5001/app:4", "localhost:5001/new:4")
    whole, odd.blobs = odd.blobs[blob], {}
    sent = []

    def answer(h):
        if h.command != "PATCH" or int(h.headers["Content-Length"]) < 1000000:
            return False
        sent.append(h.headers.get("Content-Range"))
        if len(sent) > 1:
            return False
        odd.upload += h.rfile.read(1000000)
        h.close_connection = True
        return True

    odd.answer = answer
    lab.docker("push", "localhost:5001/new:4")
    assert sent == [None, f"1000000-{len(whole) - 1}"]
    assert odd.blobs[blob] == whole
    assert [path for path, _ in odd.seen if path.endswith(f"/v2/new/blobs/uploads/?mount={blob}&from=app")]


def test_a_push_survives_a_restart_of_the_registry(lab, tmp_path):
    """docker-registry forgets interrupted uploads, so the layer is uploaded again from the start."""
    registry = Registry(lab, str(tmp_path), port=5006)
    (tmp_path / "data").write_bytes(os.urandom(100 << 20))
    subprocess.run(["tar", "-cf", "tar", "data"], check=True, cwd=tmp_path)
    lab.docker("import", tmp_path / "tar", "localhost:5006/large:1")
    p = subprocess.Popen(["docker", "push", "localhost:5006/large:1"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                         text=True, env=dict(os.environ, DOCKER_HOST="unix://" + lab.sock(1)))
    try:
        wait_for("a part of it", lambda: [f for f in tmp_path.glob("5006/**/_uploads/*/data") if f.stat().st_size])
        registry.end()
        registry = Registry(lab, str(tmp_path), port=5006)
        said = p.communicate(timeout=60)[0]
        assert p.returncode == 0, said
        pull(lab, "localhost:5006/large:1")
    finally:
        p.kill()
        registry.end()


def test_digest_and_size_mismatches_are_rejected(lab, odd):
    blob = odd.image("2", {"data": os.urandom(300000)})
    good = odd.blobs[blob]
    odd.blobs[blob] = good[:1000] + bytes([good[1000] ^ 1]) + good[1001:]
    r = pull(lab, "localhost:5001/app:2", check=False)
    assert "filesystem layer verification failed for digest " + blob in r.stderr, r.stderr
    odd.blobs[blob] = good + b"more"
    r = pull(lab, "localhost:5001/app:2", check=False)
    assert r.returncode == 1 and "larger" in r.stderr, r.stderr
    assert lab.docker("image", "ls", "-q", "localhost:5001/app:2").stdout == ""
    odd.blobs[blob] = good
    pull(lab, "localhost:5001/app:2")
    name = digest(odd.manifests["2"])
    odd.manifests[name] = odd.manifests["2"] + b" "
    r = lab.docker("pull", "localhost:5001/other@" + name, check=False)
    assert "manifest verification failed for digest " + name in r.stderr, r.stderr


def programs(lab):
    """Returns the PIDs of the swarm-registry processes."""
    pids = subprocess.run(["pgrep", "-P", str(lab.pid("swarmd", 1)), "swarm-registry"], capture_output=True).stdout
    return [int(pid) for pid in pids.split()]


def test_password_of_an_https_registry_is_not_sent_to_an_http_token_endpoint(lab, odd, settings, tmp_path):
    def challenge(h):
        if h.headers.get("Authorization") == "Bearer t0k":
            return False
        h.reply(401, b"", {"WWW-Authenticate": 'Bearer realm="http://127.0.0.1:5001/token",service="ours"'})
        return True

    host = f"{lab.ip(1)}:5444"  # a registry on loopback always counts as insecure
    login = {"username": "ann", "password": "secret", "serveraddress": host}
    ca, key, daemon = settings / "certs.d" / host / "ca.crt", tmp_path / "key", settings / "daemon.json"
    ca.parent.mkdir(parents=True)
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                    "-keyout", key, "-out", ca, "-subj", "/CN=ours", "-addext", f"subjectAltName=IP:{lab.ip(1)}"],
                   check=True, capture_output=True, timeout=30)
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(ca, key)
    registry = Odd(lab, 5444, tls=tls, address=lab.ip(1))
    registry.answer = challenge
    odd.answer = lambda h: h.reply(200, b'{"token": "t0k"}') or True
    try:
        with pytest.raises(ApiError, match="which is not secure"):
            lab.api("POST", "/auth", login)
        assert not odd.seen
        daemon.write_text(json.dumps({"insecure-registries": [host]}))
        assert lab.api("POST", "/auth", login)["Status"] == "Login Succeeded"
        assert odd.seen[0][1]["Authorization"] == basic("ann", "secret")
    finally:
        registry.end()
        daemon.unlink(missing_ok=True)
        ca.unlink()
        ca.parent.rmdir()


def test_interrupted_pull_resumes(lab, odd):
    blob = odd.image("3", {"data": os.urandom(500000)})

    def hang(h):
        if blob not in h.path:
            return False
        h.reply(200, odd.blobs[blob][:200000], length=len(odd.blobs[blob]))
        h.wfile.flush()
        odd.held.wait(30)
        h.close_connection = True
        return True

    odd.held = threading.Event()
    odd.answer = hang
    store = f"/var/lib/swarm-lab/{lab.name}/1/image/partial/{blob[7:]}"
    p = subprocess.Popen(["docker", "pull", "localhost:5001/app:3"], stdout=subprocess.DEVNULL,
                         env=dict(os.environ, DOCKER_HOST="unix://" + lab.sock(1)))
    wait_for("a part of it", lambda: os.path.exists(store) and os.path.getsize(store) == 200000)
    program, = programs(lab)
    with open(f"/proc/{program}/status") as f:
        status = dict(line.rstrip("\n").split(":", 1) for line in f)
    said = [status[k].split()[0] for k in ("Uid", "CapEff", "NoNewPrivs", "Seccomp")]
    assert said == ["65534", "0" * 16, "1", "2"]
    p.terminate()
    p.wait()
    wait_for("its end", lambda: not programs(lab))
    odd.held.set()
    odd.answer = None
    pull(lab, "localhost:5001/app:3")
    assert [h.get("Range") for path, h in odd.seen if blob in path] == [None, "bytes=200000-"]


def proxied(lab, odd, name):
    """Pulls an image. Returns the result and the requests that the proxy received."""
    odd.seen.clear()
    r = pull(lab, name, check=False)
    return r, [path for path, _ in odd.seen]


def test_proxies(lab, odd, settings, tmp_path):
    """Uses host names that only the proxy resolves. The settings come from daemon.json, then from the environment."""
    def openssl(*args):
        subprocess.run(["openssl", *args], check=True, capture_output=True, cwd=tmp_path)

    def restart(**environment):
        lab.env.update(environment)
        lab.run("kill", 1, "swarmd")
        lab.run("start", 1)

    openssl("req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", "key", "-out", "crt", "-subj", "/CN=any")
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(tmp_path / "crt", tmp_path / "key")
    behind = Odd(lab, 5443, tls=tls)
    behind.image("1", {"data": b"behind, and secret"})
    odd.image("1", {"data": b"behind"})
    daemon = settings / "daemon.json"
    say = {"insecure-registries": ["inner.test", "other.test"]}
    try:
        daemon.write_text(json.dumps({**say, "proxies": {
            "http-proxy": "http://ann:secret@127.0.0.1:5001", "https-proxy": "http://127.0.0.1:5001",
            "no-proxy": "*.example, other.test:80, other.test:443"}}))
        r, seen = proxied(lab, odd, "inner.test/app:1")
        assert r.returncode == 0, r.stderr
        assert "inner.test:443" in seen and "http://inner.test/v2/app/manifests/1" in seen
        assert odd.seen[-1][1]["Proxy-Authorization"] == basic("ann", "secret")
        r, seen = proxied(lab, odd, "other.test/app:1")
        assert "resolve host" in r.stderr and not seen
        odd.tunnel = ("127.0.0.1", 5443)
        r, seen = proxied(lab, odd, "inner.test/app:1")
        assert r.returncode == 0 and set(seen) == {"inner.test:443"}, r.stderr
        assert "/v2/app/manifests/1" in [path for path, _ in behind.seen]
        daemon.write_text(json.dumps({**say, "proxies": {"https-proxy": "http://127.0.0.1:9"}}))
        assert proxied(lab, odd, "inner.test/app:1")[0].returncode == 1
        restart(HTTPS_PROXY="http://127.0.0.1:5001", NO_PROXY="other.test")
        assert proxied(lab, odd, "inner.test/app:1")[0].returncode == 0
    finally:
        behind.end()
        daemon.unlink(missing_ok=True)
        restart(HTTPS_PROXY="", NO_PROXY="")


def test_private_ca_and_client_certificates(lab, settings, tmp_path):
    def openssl(*args):
        subprocess.run(["openssl", *args], check=True, capture_output=True, cwd=tmp_path)

    openssl("req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", "ca.key", "-out", "ca.crt", "-subj", "/CN=ours",
            "-days", "2", "-addext", "keyUsage=keyCertSign")
    for name, more in (("server", "subjectAltName=DNS:registry.test"), ("client", "extendedKeyUsage=clientAuth")):
        (tmp_path / "more").write_text(more)
        openssl("req", "-newkey", "rsa:2048", "-nodes", "-keyout", name + ".key", "-out", name + ".csr", "-subj",
                "/CN=" + name)
        openssl("x509", "-req", "-in", name + ".csr", "-CA", "ca.crt", "-CAkey", "ca.key", "-CAcreateserial", "-days",
                "2", "-extfile", "more", "-out", name + ".crt")
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=tmp_path / "ca.crt")
    tls.load_cert_chain(tmp_path / "server.crt", tmp_path / "server.key")
    tls.verify_mode = ssl.CERT_REQUIRED
    odd = Odd(lab, 443, tls=tls, address=lab.ip(1))
    odd.image("1", {"data": b"private"})
    (settings / "certs.d/registry.test").mkdir(parents=True)
    hosts = tmp_path / "hosts"  # keeps Docker Hub unreachable even if the test fails
    hosts.write_text(f"127.0.0.1 localhost\n{lab.ip(1)} registry.test\n127.0.0.9 registry-1.docker.io\n")
    lab.run("exec", 1, "--", "mount", "--bind", hosts, "/etc/hosts")
    try:
        r = pull(lab, "registry.test/app:1", check=False)
        assert "certificate" in r.stderr, r.stderr
        for name, to in (("ca.crt", "ca.crt"), ("client.crt", "client.cert"), ("client.key", "client.key")):
            (settings / "certs.d/registry.test" / to).write_bytes((tmp_path / name).read_bytes())
        os.chmod(settings / "certs.d/registry.test/client.key", 0o600)
        pull(lab, "registry.test/app:1")
        (settings / "daemon.json").write_text(json.dumps({"registry-mirrors": ["https://registry.test"]}))
        assert "Downloaded newer image for app:1" in pull(lab, "app:1").stdout
        assert ("/v2/library/app/manifests/1" in [p for p, _ in odd.seen])
    finally:
        odd.end()
