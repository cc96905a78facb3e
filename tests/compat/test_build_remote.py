# SPDX-License-Identifier: Apache-2.0
"""Builds that fetch URLs and Git repositories. One HTTP server on the node's loopback interface serves both."""
import glob
import hashlib
import os
import socket
import subprocess
import sys
import tarfile
from urllib.parse import quote

import pytest

from helpers.inside import Netns
from helpers.lab import make_lab, wait_for
from helpers.own_names import own_folder
from helpers.swarm_cli import User
from helpers.third_party import find_clients

PORT = 8123
AT = f"http://127.0.0.1:{PORT}"
WHEN = 1577934245


def git(folder, *args):
    who = {f"GIT_{w}_{k}": "a@a" for w in ("AUTHOR", "COMMITTER") for k in ("NAME", "EMAIL")}
    return subprocess.run(["git", "-C", folder, *args], env=dict(os.environ, **who), check=True, capture_output=True,
                          text=True, timeout=20).stdout.strip()


def make_repository(top):
    work = os.path.join(top, "work")
    os.makedirs(os.path.join(work, "docs"))
    git(work, "init", "-q", "-b", "main")
    dockerfile = "FROM busybox:1\nCOPY . /x/\n"
    waiting = dockerfile + "RUN test ! -e /x/.git && echo copied without git && sleep 60\n"
    for name, text in {"one": "1\n", "docs/read": "me\n", "docs/wait": waiting, "Dockerfile": dockerfile}.items():
        with open(os.path.join(work, name), "w") as f:
            f.write(text)
    git(work, "add", ".")
    git(work, "commit", "-qm", "first")
    first = git(work, "rev-parse", "HEAD")
    git(work, "tag", "v1")
    with open(os.path.join(work, "one"), "w") as f:
        f.write("2\n")
    git(work, "commit", "-qam", "second")
    git(top, "clone", "-q", "--bare", "work", "repo.git")
    git(os.path.join(top, "repo.git"), "update-server-info")
    return first


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("addresses", 1, join=False)
    yield lab
    lab.down()


@pytest.fixture(scope="module")
def first(lab):
    """Runs the server. Yields the first commit of the repository."""
    top = own_folder("served")
    commit = make_repository(top)
    path = os.path.join(top, "file.txt")
    with open(path, "w") as f:
        f.write("served\n")
    os.utime(path, (WHEN, WHEN))
    with tarfile.open(os.path.join(top, "a.tgz"), "w:gz") as tar:
        tar.add(path, "inner.txt")
    with tarfile.open(os.path.join(top, "context.tar"), "w") as tar:
        tar.add(os.path.join(top, "work"), ".")
    with Netns(name=f"swl-{lab.name}-1"):
        server = subprocess.Popen([sys.executable, "-m", "http.server", str(PORT), "--bind", "127.0.0.1", "--directory",
                                   top], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    wait_for("the server", lambda: lab.run("exec", 1, "--", "curl", "-s", AT + "/file.txt", check=False) == "served")
    yield commit
    server.kill()
    server.wait()
    subprocess.run(["rm", "-r", top], check=True, timeout=20)


@pytest.fixture(autouse=True)
def classic(monkeypatch):
    monkeypatch.setenv("DOCKER_BUILDKIT", "0")


def build(lab, folder, text, *args, check=True):
    (folder / "Dockerfile").write_text(text)
    return lab.docker("build", *args, str(folder), check=check)


def test_add_url_sets_mtime_from_last_modified(lab, first, tmp_path):
    digest = hashlib.sha256(b"served\n").hexdigest()
    build(lab, tmp_path, f"""\
FROM busybox:1
ADD --checksum=sha256:{digest} {AT}/file.txt /x/
ADD {AT}/a.tgz /x/
ADD --unpack --chmod=0644 {AT}/a.tgz /x/
CMD cd /x && stat -c '%n %a %Y' file.txt && cat inner.txt && ls
""", "-t", "files:1")
    assert lab.docker("run", "--rm", "files:1").stdout.splitlines() == [
        f"file.txt 600 {WHEN}", "served", "a.tgz", "file.txt", "inner.txt"]


def test_add_git_repository_checks_out_the_requested_ref(lab, first, tmp_path):
    build(lab, tmp_path, f"""\
FROM busybox:1
ADD {AT}/repo.git /main/
ADD {AT}/repo.git#v1 /tag/
ADD --checksum={first} {AT}/repo.git#{first} /commit/
ADD --keep-git-dir=true {AT}/repo.git#main:docs /docs/
ADD --keep-git-dir {AT}/repo.git /kept/
CMD cat /main/one /tag/one /commit/one /docs/read; ls -A /main; ls -d /kept/.git
""", "-t", "repositories:1")
    assert lab.docker("run", "--rm", "repositories:1").stdout.split() == [
        "2", "1", "1", "me", "Dockerfile", "docs", "one", "/kept/.git"]


def test_git_is_killed_when_the_build_is_cancelled(lab, first, tmp_path):
    """Its child processes must exit too. The server never responds."""
    at = f"127.0.0.1:{PORT + 1}/silent.git"

    def works():
        return subprocess.run(["pgrep", "-f", "git.*" + at], check=False, stdout=subprocess.DEVNULL).returncode == 0
    (tmp_path / "Dockerfile").write_text(f"FROM busybox:1\nADD http://{at} /x/\n")
    with Netns(name=f"swl-{lab.name}-1"):
        server = socket.create_server(("127.0.0.1", PORT + 1))
    with server, subprocess.Popen(["docker", "build", str(tmp_path)], stdout=subprocess.DEVNULL,
                                  env=dict(os.environ, DOCKER_HOST="unix://" + lab.sock(1))) as client:
        wait_for("git", works)
        client.terminate()
        wait_for("its end", lambda: not works())


@pytest.mark.parametrize("remote, text", [
    ("{at}/repo.git", "2"), ("{at}/repo.git#v1", "1"), ("{at}/context.tar", "2"), ("{at}/work/Dockerfile", "FROM")])
def test_build_context_can_be_a_url(lab, first, remote, text):
    """Current CLIs fetch the context themselves, but API clients pass the URL to the engine."""
    what = "http://engine/v1.44/build?t=remote:1&remote=" + quote(remote.format(at=AT), safe="")
    lines = subprocess.run(["curl", "-s", "-X", "POST", "--unix-socket", lab.sock(1), what], capture_output=True,
                           text=True, check=True, timeout=60).stdout
    assert "Successfully tagged remote:1" in lines, lines
    out = lab.docker("run", "--rm", "remote:1", "sh", "-c", "cat /x/one 2>/dev/null || cat /x/Dockerfile").stdout
    assert out.startswith(text)


def test_git_directory_of_a_context_is_removed_with_the_build_directory(lab, first):
    """Removing it before the build would block the event loop, so it is only moved out of the context."""
    def git_directories():
        return glob.glob(f"/var/lib/swarm-lab/{lab.name}/1/build/work/*/remote-*.git/HEAD")

    what = "http://engine/v1.44/build?dockerfile=docs/wait&remote=" + quote(AT + "/repo.git", safe="")
    with subprocess.Popen(["curl", "-sN", "-m", "30", "-X", "POST", "--unix-socket", lab.sock(1), what],
                          stdout=subprocess.PIPE, text=True) as client:
        try:
            assert any("copied without git" in line and "RUN" not in line for line in client.stdout)
            assert git_directories()
        finally:
            client.terminate()
    wait_for("the removal", lambda: not git_directories())


def test_buildx_passes_a_remote_context_to_the_engine(lab, first, tmp_path):
    """Policies are disabled, because buildx first looks for one in the context and fails without it, also on
    BuildKit."""
    clients = find_clients(tmp_path / "config")
    env = clients.env(lab)
    words = subprocess.run([clients.docker, "build", "--help"], env=env, check=True, capture_output=True,
                           timeout=20).stdout
    without = ("--policy", "disabled=true") if b"--policy" in words else ()

    def one(*args):
        subprocess.run([clients.docker, "build", *without, "-t", "remote:2", *args], env=env, check=True, timeout=60,
                       capture_output=True, stdin=subprocess.DEVNULL)
        return lab.docker("run", "--rm", "remote:2", "cat", "/x/one").stdout
    assert one(AT + "/repo.git#v1") == "1\n"
    assert one(AT + "/context.tar") == "2\n"
    (tmp_path / "own").write_text("FROM busybox:1\nCOPY docs/read /x/one\n")
    assert one("-f", str(tmp_path / "own"), AT + "/repo.git") == "me\n"


@pytest.mark.parametrize("words, why", [
    ("ADD {at}/none /", "/none\": the server answers with status 404"),
    ("ADD --checksum=sha256:00 {at}/file.txt /", "digest mismatch"),
    ("ADD {at}/repo.git#none /", "git: "),
    ("ADD --checksum=sha256:00 . /", "checksum requires HTTP(S) or Git sources"),
    ("COPY {at}/file.txt /", "source can't be a URL for COPY"),
    ("ADD http://127.0.0.1:1/x /", "onnect")])
def test_fetch_errors_are_reported(lab, first, tmp_path, words, why):
    failed = build(lab, tmp_path, f"FROM busybox:1\n{words.format(at=AT)}\n", check=False)
    assert failed.returncode == 1 and why in failed.stderr, failed.stderr


@pytest.mark.parametrize("address", [AT + "/none?signature=hush", AT + "/none.git", "http://127.0.0.1:1/none"])
def test_fetch_error_does_not_leak_credentials(lab, first, tmp_path, address):
    said = User(lab, tmp_path, "work")("build", address.replace("://", f"://ann:{80 * 'hush'}@"), ends=1).stderr
    assert address.split("?")[0] in said and "hush" not in said
