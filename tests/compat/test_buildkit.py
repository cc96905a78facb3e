# SPDX-License-Identifier: Apache-2.0
"""Builds by BuildKit clients: Debian's docker CLI (builder version 2), and current buildx and compose."""
import contextlib
import json
import os
import re
import select
import signal
import socket
import socketserver
import subprocess
import tarfile
import threading
import time

import pytest

from helpers.lab import make_lab, wait_for
from helpers.third_party import find_clients, find_version2, tool

SIMPLE = """\
# syntax=docker/dockerfile:1
FROM busybox:1 AS tools
ARG WORD=unset
RUN echo "said $WORD"; echo "$WORD" > /word
FROM busybox:1
COPY --from=tools /word /
COPY kept /kept/
"""


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("buildkit", 1, join=False)
    yield lab
    lab.down()


@pytest.fixture(scope="module")
def clients(tmp_path_factory):
    return find_clients(tmp_path_factory.mktemp("docker") / "config")


class Version2:
    """docker 20.10 with DOCKER_BUILDKIT=1"""
    def __init__(self, lab):
        self.program = find_version2()
        self.env = dict(os.environ, DOCKER_HOST="unix://" + lab.sock(1), DOCKER_BUILDKIT="1")


class Buildx:
    def __init__(self, lab, clients):
        self.program, self.env = clients.docker, clients.env(lab)


@pytest.fixture(params=["version 2", "buildx"])
def way(request, lab):
    return Version2(lab) if request.param == "version 2" else Buildx(lab, request.getfixturevalue("clients"))


@pytest.fixture
def context(tmp_path):
    (tmp_path / "kept").mkdir()
    (tmp_path / "kept/a.txt").write_text("a\n")
    (tmp_path / "kept/b.log").write_text("ignored\n")
    (tmp_path / ".dockerignore").write_text("**/*.log\n")
    return tmp_path


def build(way, context, dockerfile, *args, check=True):
    (context / "Dockerfile").write_text(dockerfile)
    r = subprocess.run([way.program, "build", *args, str(context)], env=way.env, capture_output=True, text=True,
                       timeout=60, check=False, stdin=subprocess.DEVNULL)
    assert not check or r.returncode == 0, r.stderr
    return r


def test_dockerfile_with_zero_bytes_is_read_to_its_end(lab, way, context):
    def build_bytes(content):
        (context / "Dockerfile").write_bytes(content)
        return subprocess.run([way.program, "build", "-t", "marked:1", str(context)], env=way.env, capture_output=True,
                              text=True, timeout=60, check=False, stdin=subprocess.DEVNULL)

    (context / ".dockerignore").write_text("**/*.log\r\n", encoding="utf-8-sig")
    r = build_bytes("FROM busybox:1\r\nCOPY kept /kept/\r\n".encode("utf-8-sig"))
    assert r.returncode == 0, r.stderr
    assert lab.docker("run", "--rm", "marked:1", "ls", "/kept").stdout == "a.txt\n"
    r = build_bytes(b"FROM busybox:1\nLABEL a=\0b\n")
    assert r.returncode != 0 and "line 2: unexpected zero byte" in r.stderr
    lab.docker("rmi", "marked:1")


def test_buildkit_and_classic_builder_produce_the_same_layers_and_config(lab, way, context):
    args = ("-q", "--build-arg", "WORD=hello", "--label", "a=b")
    made = build(way, context, SIMPLE, *args, "-t", "same:1").stdout.strip()
    assert lab.docker("run", "--rm", "same:1", "sh", "-c", "cat word; ls kept").stdout.split() == ["hello", "a.txt"]
    classic = subprocess.run([find_version2(), "build", *args, str(context)], env=dict(way.env, DOCKER_BUILDKIT="0"),
                             capture_output=True, text=True, timeout=60, check=True)
    one, other = (lab.api("GET", f"/images/{image}/json") for image in (classic.stdout.strip(), made))
    assert (one["RootFS"], one["Config"]) == (other["RootFS"], other["Config"])


def test_veth_links_of_run_steps_are_removed(lab, context):
    def links():
        return sorted(re.findall(r"^\d+: ([^:@]+)", lab.run("exec", 1, "--", "ip", "-o", "link"), re.M))

    build(Version2(lab), context, "FROM busybox:1\nRUN true\n", "--no-cache")  # creates the node's bridge
    wait_for("no link of a container", lambda: not any(name.startswith("swe") for name in links()))
    before = links()
    r = build(Version2(lab), context, "FROM busybox:1\n" + "RUN ip -o route | grep default\n" * 5, "--no-cache")
    assert r.stderr.count(" default via ") == 5
    wait_for("the links to go", lambda: links() == before)


def test_progress_output_has_buildkit_step_names(way, context):
    word = f"--build-arg=WORD={type(way).__name__}"
    told = build(way, context, SIMPLE, word, "-t", "told:1").stderr
    for text in ("[internal] load build definition from Dockerfile", "[internal] load .dockerignore",
                 "[internal] load build context", "[tools 2/2] RUN echo", f"said {type(way).__name__}",
                 "[stage-1 3/3] COPY kept /kept/", "exporting to image", "naming to docker.io/library/told:1"):
        assert text in told
    again = build(way, context, SIMPLE, word).stderr
    assert re.search(r"^#(\d+) \[tools 2/2\] RUN.*(\n#\1 sha256.*)?\n#\1 CACHED$", again, re.M), again


def test_build_failures_are_reported(way, context):
    failed = build(way, context, "FROM busybox:1\nRUN echo before; exit 7\n", check=False)
    assert failed.returncode == 1 and "before" in failed.stderr
    assert 'process "/bin/sh -c echo before; exit 7" did not complete successfully: exit code: 7' in failed.stderr
    failed = build(way, context, f"FROM busybox:1\nRUN : {'ü' * 600}; exit 7\n", check=False)
    # the message truncates the command inside a UTF-8 character
    assert failed.returncode == 1 and "exit code: 7" in failed.stderr
    for text, why in {"FROM busybox:1\nRUM x\n": "dockerfile parse error line 2: unknown instruction: RUM",
                      "FROM busybox:1\nCOPY kept/b.log /\n": "kept/b.log"}.items():
        failed = build(way, context, text, check=False)
        assert failed.returncode == 1 and why in failed.stderr, failed.stderr
    (context / ".dockerignore").write_text("# long\n" * 150000 + "secret\n")  # truncation would lose the last rule
    failed = build(way, context, "FROM busybox:1\nCOPY . /\n", check=False)
    assert failed.returncode == 1 and ".dockerignore: larger than 1024 KB" in failed.stderr, failed.stderr
    (context / ".dockerignore").unlink()
    failed = build(way, context, "", "--file", str(context / "absent"), check=False)
    assert failed.returncode == 1 and "absent" in failed.stderr


def test_parallel_steps_are_cancelled_when_one_fails(way, context):
    shared = f"RUN --mount=type=cache,id={type(way).__name__},target=/shared"
    failed = build(way, context, f"FROM busybox:1 AS a\n{shared} touch /shared/begun; sleep 1000\n"
                   f"FROM busybox:1 AS b\n{shared} until test -e /shared/begun; do sleep 0.01; done; exit 7\n"
                   "FROM scratch\nCOPY --from=a / /a\nCOPY --from=b / /b\n", check=False)
    assert failed.returncode == 1 and re.search(r"^#\d+ CANCELED$", failed.stderr, re.M), failed.stderr
    assert len(re.findall(r"^#\d+ ERROR: ", failed.stderr, re.M)) == 1, failed.stderr


@pytest.mark.parametrize("how", [signal.SIGINT, signal.SIGKILL])
def test_interrupted_client_cancels_the_build(way, context, how):
    seconds = 40000 + os.getpid() % 10000
    (context / "Dockerfile").write_text(f"FROM busybox:1\nRUN echo begun; sleep {seconds}\n")

    def is_running():
        return subprocess.run(["pgrep", "-fx", f"sleep {seconds}"], capture_output=True, check=False).returncode == 0
    with subprocess.Popen([way.program, "build", str(context)], env=way.env, stderr=subprocess.PIPE, text=True,
                          start_new_session=True) as client:
        assert any(re.search(r"\d begun$", line) for line in client.stderr)
        wait_for("the command", is_running)
        os.killpg(client.pid, how)  # signal the group like a terminal: plugins are separate processes
        rest = client.stderr.read()
        assert client.wait(20) != 0
    assert how == signal.SIGKILL or "CANCELED" in rest
    wait_for("its end", lambda: not is_running())


def test_secrets_and_ssh_agents_are_forwarded_from_the_client(way, context):
    (context / "key").write_text("sesame\n")
    agent = subprocess.run(["ssh-agent", "-a", str(context / "agent")], capture_output=True, text=True, check=True)
    try:
        way.env["SSH_AUTH_SOCK"] = str(context / "agent")
        told = build(way, context, "FROM busybox:1\nRUN --mount=type=secret,id=a cat /run/secrets/a\n"
                     "RUN --mount=type=ssh test -S $SSH_AUTH_SOCK && echo an agent\n", "--no-cache",
                     "--secret", f"id=a,src={context}/key", "--ssh", "default").stderr
    finally:
        os.kill(int(re.search(r"SSH_AGENT_PID=(\d+)", agent.stdout)[1]), signal.SIGTERM)
    assert re.search(r"\d sesame$", told, re.M) and re.search(r"\d an agent$", told, re.M)


def test_local_and_tar_exporters_send_files_to_the_client(way, context):
    text = "FROM busybox:1 AS made\nRUN mkdir /o; echo made > /o/f; ln -s f /o/l\nFROM scratch\nCOPY --from=made /o /\n"
    build(way, context, text, "--output", str(context / "out"))
    assert (context / "out/f").read_text() == "made\n" and os.readlink(context / "out/l") == "f"
    build(way, context, text, "--output", f"type=tar,dest={context}/out.tar")
    with tarfile.open(context / "out.tar") as tar:
        assert sorted(m.name for m in tar) == ["f", "l"]


@pytest.fixture(scope="module")
def tight():
    with pytest.MonkeyPatch.context() as env:
        env.setenv("SWARMD_BUILD_CACHE", "1m")
        lab = make_lab("tight", 1, join=False)
    yield lab
    lab.down()


def cache_bytes(lab):
    return sum(r["Size"] for r in lab.api("GET", "/system/df?type=build-cache")["BuildCache"])


def test_local_export_creates_no_image(tight, context):
    """The output exceeds the cache limit, but must be kept until it has been sent."""
    before = tight.docker("images", "-q").stdout
    text = ("FROM busybox:1 AS made\nRUN mkdir /o; for i in $(seq 3000); do printf %10000s > /o/$i; done\n"
            "FROM scratch\nCOPY --from=made /o /\n")
    told = build(Version2(tight), context, text, "--output", str(context / "out")).stderr
    assert [f.stat().st_size for f in (context / "out").iterdir()] == [10000] * 3000
    assert "exporting to image" not in told and tight.docker("images", "-q").stdout == before
    wait_for("room", lambda: cache_bytes(tight) < 2 << 20)


def test_cache_limit_includes_transferred_contexts(tight, context):
    (context / "kept/large").write_bytes(os.urandom(3 << 20))
    build(Version2(tight), context, "FROM busybox:1\nRUN --mount=source=kept,target=/k test -s /k/large\n")
    wait_for("room", lambda: cache_bytes(tight) < 2 << 20)


def test_context_is_read_from_stdin(lab, way, context):
    (context / "Dockerfile").write_text("FROM busybox:1\nCOPY kept/a.txt /\n")
    with open(context.parent / f"{context.name}.tar", "w+b") as file:
        # docker detects an archive from the first 1 KB, and Python's PAX headers are longer than that.
        with tarfile.open(fileobj=file, mode="w", format=tarfile.GNU_FORMAT) as tar:
            tar.add(context, ".")
        for args, fine in ((["--platform", "windows/amd64"], False), (["-t", "in:1"], True)):
            file.seek(0)
            r = subprocess.run([way.program, "build", *args, "-"], stdin=file, capture_output=True, text=True,
                               timeout=60, check=False, env=way.env)
            assert (r.returncode == 0) == fine and ("windows/amd64 is not supported" in r.stderr) != fine, r.stderr
    assert lab.docker("run", "--rm", "in:1", "cat", "/a.txt").stdout == "a\n"


# ---- the three concurrent requests of docker 20.10: the session, the build and the upload of the context ----

@contextlib.contextmanager
def delaying_proxy(path, target, pattern):
    """Forwards a Unix socket. Data that matches the pattern, in either direction, arrives half a second late."""
    delayed = []

    class Forward(socketserver.BaseRequestHandler):
        def handle(self):
            with socket.socket(socket.AF_UNIX) as daemon, contextlib.suppress(ConnectionError):
                daemon.connect(target)
                other = {self.request: daemon, daemon: self.request}
                while readable := select.select(list(other), [], [], 60)[0]:
                    for end in readable:
                        if not (data := end.recv(1 << 16)):
                            return
                        if re.match(pattern, data):
                            delayed.append(data)
                            time.sleep(0.5)
                        other[end].sendall(data)

    with socketserver.ThreadingUnixStreamServer(str(path), Forward) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,)).start()
        try:
            yield "unix://" + str(path)
        finally:
            server.shutdown()
    assert delayed


LATE = {
    "session": rb"POST /session",
    "session response": rb"HTTP/1.1 101",
    "build": rb"POST \S*remote=upload-request",
    "upload": rb"POST \S*buildid=upload-request",
}


@pytest.mark.parametrize("late", LATE)
@pytest.mark.parametrize("args,error", [
    ([], None),
    (["--platform", "windows/amd64"], "windows/amd64 is not supported"),
    (["--output", "type=nosuch"], "nosuch"),
], ids=["built", "failed", "refused"])
def test_client_exits_whichever_request_is_late(lab, context, tmp_path_factory, late, args, error):
    way, scratch = Version2(lab), tmp_path_factory.mktemp("late")
    (context / "Dockerfile").write_text("FROM busybox:1\nCOPY kept/a.txt /\n")
    (context / "large").write_bytes(bytes(4 << 20))  # more than the socket buffers hold
    with tarfile.open(scratch / "context.tar", "w", format=tarfile.GNU_FORMAT) as tar:
        tar.add(context, ".")
    with open(scratch / "context.tar", "rb") as file, delaying_proxy(scratch / "s", lab.sock(1), LATE[late]) as host:
        r = subprocess.run([way.program, "build", *args, "-"], stdin=file, capture_output=True, text=True,
                           timeout=30, check=False, env=dict(way.env, DOCKER_HOST=host))
    assert r.returncode == (0 if error is None else 1), r.stderr
    assert error is None or error in r.stderr.splitlines()[-1]


# ---- features of current clients only ----


def test_iidfile_and_metadata_file_are_written(lab, clients, context):
    (context / "Dockerfile").write_text(SIMPLE)
    clients.run(lab, "build", "--iidfile", str(context / "id"), "--metadata-file", str(context / "meta"), "-t", "a:1",
                "-t", "reg.example/b", str(context))
    meta = json.loads((context / "meta").read_text())
    image = lab.docker("image", "inspect", "-f", "{{.Id}}", "a:1").stdout.strip()
    assert (context / "id").read_text() == meta["containerimage.digest"] == image
    assert meta["image.name"] == "docker.io/library/a:1,reg.example/b:latest"


def test_an_error_shows_the_lines_of_the_dockerfile(lab, clients, context):
    for text in ("FROM busybox:1\nRUN exit 3\n", "FROM busybox:1\nRUM exit 3\n"):
        (context / "Dockerfile").write_text(text)
        failed = clients.run(lab, "build", str(context), check=False)
        assert "Dockerfile:2\n" in failed.stderr and "   2 | >>> RU" in failed.stderr, failed.stderr


def test_lint_warnings_are_printed_after_the_build(lab, clients, context):
    (context / "Dockerfile").write_text("FROM busybox:1\nCMD echo hi\n")
    told = clients.run(lab, "build", str(context)).stderr
    assert "1 warning found" in told and "JSONArgsRecommended" in told


@pytest.mark.parametrize("args, why", [
    (("--check",), "unsupported request frontend.lint"),
    (("--build-arg", "BUILDKIT_SYNTAX=some/frontend"), "frontend some/frontend is not supported by swarmd"),
    (("--platform", "windows/amd64"), "platform windows/amd64 is not supported by swarmd"),
    (("-o", "type=image,compression=zstd"), "compression for the image of a build is not supported by swarmd")])
def test_unsupported_options_are_rejected_by_name(lab, clients, context, args, why):
    (context / "Dockerfile").write_text("FROM busybox:1\n")
    refused = clients.run(lab, "build", *args, str(context), check=False)
    assert refused.returncode == 1 and re.search(why, refused.stderr), refused.stderr
    assert "moby/buildkit" not in refused.stderr  # the builder image that buildx would pull as a fallback


def test_source_policy_is_rejected_and_not_ignored(lab, clients, context):
    (context / "Dockerfile").write_text("FROM busybox:1\n")
    (context / "Dockerfile.rego").write_text("package docker\ndefault decision := {\"allow\": false}\n")
    refused = clients.run(lab, "build", str(context), check=False)
    assert refused.returncode == 1 and "source policy" in refused.stderr, refused.stderr


def test_bake_targets_share_a_connection_and_a_context(lab, clients, context):
    targets = {name: {"context": str(context), "dockerfile-inline": f"FROM busybox:1\nCOPY kept /{name}\n",
                      "tags": [f"bake:{name}"]} for name in ("one", "two", "three")}
    clients.run(lab, "buildx", "bake", "--allow", f"fs.read={context}", "-f", "-", *targets,
                stdin=json.dumps({"target": targets}))
    for name in targets:
        assert lab.docker("run", "--rm", f"bake:{name}", "cat", f"/{name}/a.txt").stdout == "a\n"


def test_build_cache_is_listed_and_pruned(lab, clients, context):
    (context / "Dockerfile").write_text("FROM busybox:1\nRUN echo kept for later > /x\nCOPY kept /\n")
    clients.run(lab, "build", "-t", "kept:1", str(context))

    def used(*args):
        return clients.run(lab, "buildx", "du", "--verbose", *args).stdout
    assert "kept for later" in used("--filter", "type=regular") and "source.local" in used()
    assert "kept for later" in used("--filter", r"description~=(?i)KEPT\s\w{3} later")
    r = clients.run(lab, "buildx", "du", "--filter", "description~=(.|.)*[#%]", check=False)
    assert r.returncode == 1 and "match limit exceeded" in r.stderr
    clients.run(lab, "builder", "prune", "-f")
    assert "kept for later" in used() and "source.local" not in used()  # a tagged image still uses it
    clients.run(lab, "builder", "prune", "-af")
    assert "kept for later" not in used()


def test_builder_appears_in_buildx_ls_and_inspect(lab, clients):
    assert re.search(r"default +\\?_? *default +running +v\d", clients.run(lab, "buildx", "ls").stdout)
    assert "Platforms:        linux/" in clients.run(lab, "buildx", "inspect").stdout


def test_compose_up_builds_its_images(lab, clients, context, tmp_path_factory):
    if clients.buildx_version() < (0, 17):
        clients = find_clients(tmp_path_factory.mktemp("baking"), compose=tool("docker-compose"))
    (context / "Dockerfile").write_text(SIMPLE)
    (context / "compose.yaml").write_text(json.dumps({"services": {
        name: {"build": {"context": ".", "args": {"WORD": name}}, "command": "cat /word"} for name in ("one", "two")}}))
    file = ("compose", "-p", "built", "-f", str(context / "compose.yaml"))
    try:
        # Without --detach, compose 2.40 subscribes to events while it starts the containers, and waits forever for
        # one that has exited before that.
        clients.run(lab, *file, "up", "--build", "--detach")
        for name in ("one", "two"):
            assert clients.run(lab, "wait", f"built-{name}-1").stdout == "0\n"
            assert clients.run(lab, "logs", f"built-{name}-1").stdout == name + "\n"
    finally:
        clients.run(lab, *file, "down", check=False)
