# SPDX-License-Identifier: Apache-2.0
""""swarm build" over the BuildKit protocol, the buildx subcommands, and registry logins for builds, pulls and
pushes."""
import io
import json
import os
import re
import shutil
import signal
import subprocess
import tarfile

import pytest

from helpers.cli import SWARM
from helpers.guarded_registry import guarded
from helpers.lab import make_lab, wait_for
from helpers.mock_registry import Odd, basic
from helpers.shared_libraries import shared_libraries
from helpers.swarm_cli import User

HELPER = """#!/bin/sh
kept=$(dirname "$0")/kept
case $1 in
store) cat > "$kept" ;;
erase) rm -f "$kept" ;;
list) if [ -e "$kept" ]; then sed 's/.*"ServerURL":\\("[^"]*"\\).*/{\\1: "ann"}/' "$kept"; else echo '{}'; fi ;;
get) grep -sF "\\"$(cat)\\"" "$kept" || { echo credentials not found in native keychain; exit 1; } ;;
esac
"""


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("ourbuild", 1)
    yield lab
    lab.down()


@pytest.fixture
def swarm(lab, tmp_path):
    user = User(lab, tmp_path, "context")
    (user.config / "docker-credential-ours").write_text(HELPER)
    (user.config / "docker-credential-ours").chmod(0o755)
    user.env["PATH"] += f":{user.config}"
    return user


def test_context_is_sent_and_output_is_received(swarm, tmp_path):
    large = os.urandom(5 << 20)
    swarm.write({"Dockerfile": "FROM scratch\nCOPY src link/*.c /\nCOPY --from=more . /more\n", "src/large": large,
                 ".dockerignore": "src/out\r\n!src/out/kept\r\n", "src/out/kept": "", "src/out/not": "", "src/é x": "é",
                 "real/a.c": "a", "real/b.h": "b", "../beside/m": "m"})
    (swarm.folder / "link").symlink_to("real")
    (swarm.folder / "src/to").symlink_to("large")
    out, words = tmp_path / "out", ["build", "--build-context", "more=../beside", "."]
    assert "MB done" in swarm(*words, "-o", str(out)).stderr.split("exporting")[0]
    assert {str(p.relative_to(out)) for p in out.rglob("*")} == {"large", "to", "out", "out/kept", "é x", "a.c", "more",
                                                                 "more/m"}
    assert (out / "large").read_bytes() == large and os.readlink(out / "to") == "large"
    again = swarm(*words, "--output", "type=tar,dest=-", stdin=b"")
    assert b"CACHED" in again.stderr and b"MB done" not in again.stderr.split(b"exporting")[0]
    with tarfile.open(fileobj=io.BytesIO(again.stdout)) as tar:
        assert tar.extractfile("large").read() == large


def test_content_decides_which_files_are_sent(swarm, tmp_path):
    def build():
        said = swarm("build", "-o", str(tmp_path / "out"), ".").stderr
        return (tmp_path / "out/small").read_text(), "MB done" in said.split("exporting")[0]

    swarm.write({"Dockerfile": "FROM scratch\nCOPY small large /\n", "small": "one", "large": os.urandom(2 << 20)})
    assert build() == ("one", True)
    times = (swarm.folder / "small").stat()
    (swarm.folder / "small").write_text("two")
    os.utime(swarm.folder / "small", ns=(times.st_atime_ns, times.st_mtime_ns))
    os.utime(swarm.folder / "large", (1e9, 1e9))
    assert build() == ("two", False)
    assert (tmp_path / "out/large").stat().st_mtime == 1e9


def test_secrets_are_in_no_layer(swarm):
    swarm.write({"key": "of a file,", "Dockerfile": "FROM busybox:1\nARG A\nRUN --mount=type=secret,id=a,required "
                 "--mount=type=secret,id=B echo $A $(cat /run/secrets/a /run/secrets/B)\n"})
    assert "secret a" in swarm("buildx", "build", ".", ends=1).stderr
    said = swarm("build", "--secret", "id=a,src=key", "--secret", "id=B", "--build-arg", "A", "-t", "s", "--iidfile",
                 "id", "--label", "x.y=z", ".", A="arg", B="of a variable").stderr
    assert re.search(r"^#\d+ [-\d.]+ arg of a file,of a variable$", said, re.M)
    image, = json.loads(swarm("image", "inspect", "s").stdout)
    assert (image["Id"], image["Config"]["Labels"]["x.y"]) == ((swarm.folder / "id").read_text(), "z")
    swarm("run", "--rm", "s", "test", "-s", "/run/secrets/a", ends=1)


def test_run_step_reaches_the_ssh_agent(swarm):
    ssh_add = shutil.which("ssh-add")
    for path in [ssh_add, *shared_libraries(ssh_add)]:
        (swarm.folder / ("root" + path)).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(path, swarm.folder / ("root" + path))
    swarm("-q", "-t", "ed25519", "-N", "", "-f", "key", program=["ssh-keygen"])
    public = (swarm.folder / "key.pub").read_text().split()[1]
    swarm.write({"Dockerfile": f'FROM scratch\nCOPY root /\nRUN --mount=type=ssh ["{ssh_add}", "-L"]\n'})
    assert public in swarm("build", "--ssh", "default=key", ".").stderr
    with subprocess.Popen(["ssh-agent", "-D", "-a", "agent"], cwd=swarm.folder, stdout=subprocess.PIPE) as agent:
        try:
            agent.stdout.readline()
            swarm("key", program=[ssh_add], SSH_AUTH_SOCK="agent")
            assert public in swarm("build", "--no-cache", "--ssh", "default", ".", SSH_AUTH_SOCK="agent").stderr
        finally:
            agent.kill()


def test_context_and_dockerfile_from_stdin(swarm):
    swarm.write({"Dockerfile": "FROM busybox:1\nCOPY a /\n", "a": "here", "large": os.urandom(3 << 20)})
    archive = swarm("-c", ".", program=["tar"], stdin=b"").stdout
    image = swarm("buildx", "build", "-q", "-", stdin=archive).stdout.decode().strip()
    assert swarm("run", "--rm", image, "cat", "/a").stdout == "here"
    text = "FROM busybox:1\nCOPY a /\nRUN cat /a; exit 3\n"
    said = swarm("buildx", "build", "-q", "-f", "-", ".", stdin=text, ends=1).stderr
    assert "\nhere\n" in said and "exit code: 3" in said
    assert " alone\n" in swarm("build", "--progress=plain", "-", stdin="FROM busybox:1\nRUN echo al''one").stderr


def test_interrupt_cancels_the_build(swarm):
    swarm.write({"Dockerfile": "FROM busybox:1\nRUN echo be''gun; sleep 999\n"})
    with swarm.start("buildx", "build", ".") as build:
        wait_for("the step", lambda: "begun" in build.said())
        build.send_signal(signal.SIGINT)
        assert build.wait(60) == 130


def test_builder_commands_and_unsupported_options(swarm):
    swarm.write({"Dockerfile": "FROM busybox:1\nRUN --mount=type=cache,target=/held echo x > /held/x\n"})
    swarm("builder", "build", "--provenance=false", "--load", ".")
    assert re.search(r"default +docker +running .* linux/", swarm("buildx", "ls").stdout)
    assert "Driver: docker" in swarm("buildx", "inspect", "--bootstrap").stdout
    assert "exec.cachemount" in swarm("buildx", "du", "--verbose").stdout
    assert "Total reclaimed space" in swarm("builder", "prune", "-af").stdout
    assert "exec.cachemount" not in swarm("buildx", "du", "--verbose").stdout
    for words, why in [("buildx create --use", "'swarm builder create' is not supported"), ("trust sign", "signing"),
                       ("build --cache-to x .", "--cache-to"), ("build -o type=oci,dest=x .", "type=oci"),
                       ("build --secret id=a,src=nowhere .", "nowhere"), ("build --ssh default .", "SSH_AUTH_SOCK"),
                       ("buildx build --platform linux/amd64,linux/arm64 .", "more than one platform")]:
        assert why in swarm(*words.split(), ends=1).stderr


@pytest.mark.parametrize("port, config, who", [(5010, {}, SWARM), (5011, {"credsStore": "ours"}, SWARM),
                                               (5012, {"credHelpers": {"localhost:5012": "ours"}}, "docker")],
                         ids=["file", "store", "stock"])
def test_one_login_serves_both_clients(swarm, lab, tmp_path, port, config, who):
    server, file = f"localhost:{port}", swarm.config / "config.json"
    image = server + "/app:1"
    file.write_text(json.dumps({**config, "psFormat": "mine"}))
    swarm.write({"Dockerfile": f"FROM busybox:1\nLABEL port={port}\n", "on": f"FROM {image}\n",
                 "compose.yaml": f"services: {{a: {{image: '{image}'}}}}"})
    registry = guarded(lab, tmp_path, port)
    try:
        assert "unauthorized" in swarm("login", "-u", "ann", "--password-stdin", server, stdin="no", ends=1).stderr
        swarm("login", "-u", "ann", "--password-stdin", server, stdin="secret\r\n", program=[who])
        kept = json.loads(file.read_text())
        assert kept["psFormat"] == "mine" and kept["auths"][server] == ({} if config else {"auth": "YW5uOnNlY3JldA=="})
        assert "Login Succeeded" in swarm("login", f"http://{server}/v2/").stdout
        swarm("build", "--push", "-t", image, ".")
        built = f"services: {{a: {{build: ., image: '{server}/built'}}}}"
        assert "latest: digest: " in swarm("compose", "-f", "-", "build", "--push", stdin=built).stderr
        for words in (f"docker pull {image}", f"{SWARM} pull {image}", f"{SWARM} build -f on .",
                      f"{SWARM} buildx build -f on .", f"{SWARM} compose pull"):
            lab.docker("rmi", "-f", image, check=False)
            swarm(program=words.split())
        swarm("rmi", "-f", image)
        swarm("service", "create", "-d", "--init", "--name", f"s{port}", "--with-registry-auth", image, "sleep", "999")
        lab.wait_running(f"s{port}", 1)
        swarm("logout", server)
        assert not json.loads(file.read_text())["auths"] and not (swarm.config / "kept").exists()
        assert "no basic auth credentials" in swarm("pull", image, ends=1).stderr
    finally:
        registry.end()


def test_identity_token_is_stored_instead_of_the_password(swarm, lab):
    odd, file = Odd(lab, 5001), swarm.config / "config.json"
    odd.image("1", {"file": b"x"})

    def answer(h):
        if h.path.startswith("/token"):
            good = (h.form["refresh_token"] == ["later"] if h.command == "POST"
                    else h.headers.get("Authorization") == basic("ann", "s3cret"))
            h.reply(200 if good else 401, b'{"token": "t", "refresh_token": "later"}')
        elif h.headers.get("Authorization") != "Bearer t":
            h.reply(401, b"", {"WWW-Authenticate": 'Bearer realm="http://localhost:5001/token",service="ours"'})
        else:
            return False
        return True

    odd.answer = answer
    login = ["login", "-u", "ann", "-p", "s3cret", "localhost:5001"]
    try:
        for text, why in [("{\n,", "config.json:2"), ('{"credsStore": "absent"}', "docker-credential-absent")]:
            file.write_text(text)
            assert why in swarm(*login, ends=1).stderr and file.read_text() == text
        for text, place in [("{}", file), ('{"credsStore": "ours"}', swarm.config / "kept")]:
            file.write_text(text)
            swarm(*login)
            assert "later" in place.read_text() and not re.search("s3cret|YW5uOnMz", place.read_text())
            swarm("buildx", "build", "--pull", "-", stdin="FROM localhost:5001/app:1")
            for client in (SWARM, "docker"):
                swarm("pull", "localhost:5001/app:1", program=[client])
        assert file.stat().st_mode & 0o777 == 0o600
    finally:
        odd.end()
