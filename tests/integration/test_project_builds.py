# SPDX-License-Identifier: Apache-2.0
"""The order of the builds of a deploy, and when it keeps the deployed image."""
import contextlib
import hashlib
import os
import re
import select
import shutil
import socket
import subprocess
import threading
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from helpers.cli import SWARM, swarm
from helpers.lab import Lab, make_lab, wait_for
from helpers.project_folder import write
from helpers.registries import Registry
from helpers.slow_link import Link
from helpers.terminal import Terminal

BASE = "FROM busybox:1\nCOPY version /version\n"
UNIQUE = "RUN cat /proc/sys/kernel/random/uuid >/unique\n"


@pytest.fixture(scope="module")
def lab() -> Iterator[Lab]:
    lab = make_lab("builds", 2, managers=2)
    yield lab
    lab.down()


class Project:
    """Its services have no tasks."""

    def __init__(self, lab: Lab, folder: Path, name: str, files: dict[str, Any], **services: str) -> None:
        self.lab, self.folder, self.name = lab, folder, name
        write(folder, files)
        self.describe(**services)

    def describe(self, **services: str) -> None:
        write(self.folder, {"compose.yaml": "services:\n" + "".join(
            f"  {key}: {{deploy: {{replicas: 0}}, {text}}}\n" for key, text in services.items())})

    def deploy(self, *options: str, **how: Any) -> str:
        return swarm(self.lab, "deploy", *options, self.name, cwd=self.folder, **how).output

    def built(self, *options: str, **how: Any) -> list[str]:
        """Deploys, and returns the first service of each build that has run."""
        return sorted(re.findall(rf"^Building image {self.name}-(\w+)", self.deploy(*options, **how), re.M))

    def image(self, service: str) -> str:
        return self.lab.service(f"{self.name}_{service}")["Spec"]["TaskTemplate"]["ContainerSpec"]["Image"]

    def read(self, service: str, *paths: str) -> str:
        return swarm(self.lab, "run", "--rm", "--network=none", self.image(service), "cat", *paths).stdout


def build_version(lab: Lab, tag: str, version: str, node: int = 1) -> None:
    swarm(lab, "build", "-q", "-t", tag, "-", stdin=f"FROM busybox:1\nRUN echo {version} >/version\n", node=node)


def test_deploy_follows_a_tag_that_was_set_in_the_cluster(lab: Lab, tmp_path: Path) -> None:
    p = Project(lab, tmp_path, "promoted", {}, web="image: 'app:live'")
    build_version(lab, "app:live", "1")
    build_version(lab, "app:tested", "2", node=2)
    p.deploy()
    swarm(lab, "tag", "app:tested", "app:live", node=2)
    first = p.image("web")
    assert "No changes." in p.deploy("--resolve-image=never")
    assert "restart service promoted_web" in p.deploy("--dry-run") and p.image("web") == first
    p.deploy()
    second = p.image("web")
    assert second != first and "No changes." in p.deploy() and "No changes." in p.deploy(node=2)
    assert swarm(lab, "run", "--rm", "--network=none", second, "cat", "/version", node=2).stdout == "2\n"
    swarm(lab, "rollback", "promoted")
    assert p.image("web") == first
    build_version(lab, "app:live", "3")
    p.deploy()
    assert p.read("web", "/version") == "3\n"


def test_older_tag_of_the_cluster_does_not_replace_the_image_of_a_registry(lab: Lab, tmp_path: Path) -> None:
    with contextlib.ExitStack() as cleanup:
        cleanup.callback(Registry(lab, str(tmp_path)).end)
        tag = "localhost:5000/app:1"
        p = Project(lab, tmp_path, "pushed", {}, web=f"image: '{tag}'")
        build_version(lab, tag, "pushed")
        swarm(lab, "push", tag)
        p.deploy()
        pushed = p.image("web")
        assert "No changes." in p.deploy()
        build_version(lab, tag, "own")
        p.deploy()
        assert p.read("web", "/version") == "own\n"
        p.deploy("--pull")
        assert p.image("web") == pushed and "No changes." in p.deploy()
        build_version(lab, tag, "newer")
        p.deploy()
        assert p.read("web", "/version") == "newer\n"


def test_builds_get_the_images_of_this_deploy(lab: Lab, tmp_path: Path) -> None:
    files = {"base/Dockerfile": BASE, "base/version": "1", "own/Dockerfile": "FROM shared\nCOPY mine /\n",
             "own/mine": "a", "copy/Dockerfile": "FROM busybox:1\nCOPY --from=lib /version /\n"}
    p = Project(lab, tmp_path, "graph", files,
                child="build: {dockerfile_inline: FROM lib}", copy="build: copy",
                named="build: {context: own, additional_contexts: {shared: 'service:web'}}",
                web="build: base, image: lib", worker="build: base, image: lib")
    said = p.deploy()
    assert "Building image graph-web:graph, graph-worker:graph\n" in said
    assert "[web 2/2] COPY version" in said and "[worker" not in said
    write(tmp_path, {"base/version": "2"})
    assert p.built() == ["child", "copy", "named", "web"]
    assert [p.read(each, "/version") for each in ("child", "copy", "named", "worker")] == ["2"] * 4
    write(tmp_path, {"own/mine": "b"})
    assert p.built(node=2) == ["named"]
    assert p.read("named", "/version", "/mine") == "2b"
    assert p.built() == []


def test_stack_file_orders_its_builds_too(lab: Lab, tmp_path: Path) -> None:
    p = Project(lab, tmp_path, "plain", {"Dockerfile": BASE},
                a="build: {dockerfile_inline: FROM plain-lib, pull: true}", b="build: ., image: plain-lib")
    for version in "12":
        write(tmp_path, {"version": version})
        swarm(lab, "stack", "deploy", "--build", "-c", "compose.yaml", "plain", cwd=tmp_path)
        assert p.read("a", "/version") == version


@pytest.mark.parametrize("command", [("deploy",), ("stack", "deploy", "--build", "-c", "compose.yaml")],
                         ids=["project", "stack"])
def test_image_of_a_service_replaces_no_stage(lab: Lab, tmp_path: Path, command: tuple[str, ...]) -> None:
    name = f"stages{len(command)}"
    files = {"Dockerfile": BASE, "version": "image ", "mine": "stage",
             "own": f"FROM busybox:1 AS {name}\nCOPY mine /version\nFROM {name}\n",
             "both": f"FROM {name}:latest AS {name}\nCOPY mine /\nFROM busybox:1\nCOPY --from={name} version mine /\n"}
    p = Project(lab, tmp_path, name, files, own="build: {context: ., dockerfile: own}",
                both="build: {context: ., dockerfile: both}", lib=f"build: ., image: {name}",
                given=f"build: {{dockerfile_inline: FROM {name}, additional_contexts: {{{name}: 'service:own'}}}}")
    swarm(lab, *command, name, cwd=tmp_path)
    assert p.read("own", "/version") == p.read("given", "/version") == "stage"
    assert p.read("both", "/version", "/mine") == "image stage"


def test_image_is_rebuilt_when_its_base_no_longer_shares_a_build(lab: Lab, tmp_path: Path) -> None:
    files = {"one/Dockerfile": BASE, "one/version": "1", "two/Dockerfile": BASE, "two/version": "2"}
    same = {"child": "build: {dockerfile_inline: FROM second}", "a": "build: one"}
    p = Project(lab, tmp_path, "parted", files, **same, b="build: one, image: second")
    assert p.built() == ["a", "child"]
    p.describe(**same, b="build: two, image: second")
    assert p.built() == ["b", "child"] and p.read("child", "/version") == "2"


def test_stack_file_rebuilds_an_image_with_its_base(lab: Lab, tmp_path: Path) -> None:
    p = Project(lab, tmp_path, "based", {"Dockerfile": BASE}, a="build: {dockerfile_inline: FROM based-b}",
                b="build: .")
    for version in "12":
        write(tmp_path, {"version": version})
        swarm(lab, "stack", "deploy", "--build", "-c", "compose.yaml", "based", cwd=tmp_path)
        assert p.read("a", "/version") == version


def test_build_waits_for_a_service_context_that_only_a_trigger_uses(lab: Lab, tmp_path: Path) -> None:
    swarm(lab, "buildx", "build", "-t", "copies", "-", stdin="FROM busybox:1\nONBUILD COPY --from=lib /version /\n")
    p = Project(lab, tmp_path, "declared", {"Dockerfile": BASE + "RUN sleep 1\n"}, b="build: .",
                a="build: {dockerfile_inline: FROM copies, additional_contexts: {lib: 'service:b'}}")
    for version in "12":
        write(tmp_path, {"version": version})
        assert p.built() == ["a", "b"] and p.read("a", "/version") == version
    assert p.built() == []


def test_independent_builds_run_together(lab: Lab, tmp_path: Path) -> None:
    meet = ("FROM busybox:1\nRUN --mount=type=cache,target=/met touch /met/%s; "
            "timeout 100 sh -c 'until cat /met/a /met/b /met/c; do sleep 0.1; done'\n")
    p = Project(lab, tmp_path, "together", {f"{name}/Dockerfile": meet % name for name in "abc"},
                a="build: a", b="build: b", c="build: c")
    p.deploy()
    write(tmp_path, {"a/Dockerfile": "FROM busybox:1\nRUN sleep 1000\n",
                     "b/Dockerfile": "FROM busybox:1\nRUN echo bro''ken; exit 3\n"})
    said = p.deploy("--quiet", fails=True)
    assert "[b 2/2] RUN" in said and "\nbroken\n" in said and "compose.yaml:3: " in said


def test_parallel_limit_holds(lab: Lab, tmp_path: Path) -> None:
    alone = "FROM busybox:1\nRUN --mount=type=cache,target=/alone : %s; mkdir /alone/x && sleep 0.5 && rmdir /alone/x\n"
    files = {f"{name}/Dockerfile": alone % name for name in "abc"}
    p = Project(lab, tmp_path, "limited", {".env": "COMPOSE_PARALLEL_LIMIT=few\n", **files},
                a="build: a", b="build: b", c="build: c")
    assert 'COMPOSE_PARALLEL_LIMIT is "few"' in p.deploy(fails=True)
    write(tmp_path, {".env": "COMPOSE_PARALLEL_LIMIT=1\n"})
    assert p.built() == ["a", "b", "c"]


def test_cycle_and_unknown_service_are_refused(lab: Lab, tmp_path: Path) -> None:
    files = {"a/Dockerfile": "FROM two\n", "b/Dockerfile": "FROM busybox:1\nCOPY --from=first /a /\n"}
    p = Project(lab, tmp_path, "cycle", files, a="build: a",
                b="image: two, build: {context: b, additional_contexts: {first: 'service:a'}}",
                c="build: {context: a, additional_contexts: {two: 'service:c', x: 'service:gone'}}")
    said = p.deploy("--dry-run", fails=True)
    for text in ("compose.yaml:2: ", "a/Dockerfile:1: cycle_a uses the image of cycle_b",
                 "b/Dockerfile:2: cycle_b uses the image of cycle_a", "two is the service's own image",
                 "service gone is not in the files"):
        assert text in said


def test_only_a_change_of_the_inputs_causes_a_build(lab: Lab, tmp_path: Path) -> None:
    def make_base(version: int) -> None:
        swarm(lab, "buildx", "build", "-t", "kept-base", "-", stdin=f"FROM busybox:1\nENV V={version}\n")

    files = {"Dockerfile": "FROM kept-base\nARG A\nCOPY src /src\n" + UNIQUE, "src/page": "one",
             ".dockerignore": "src/*.log\n"}
    make_base(1)
    p = Project(lab, tmp_path / "first", "kept", files, db="build: {args: [A]}")
    assert p.built() == ["db"]
    image = p.image("db")
    p.folder = shutil.copytree(p.folder, tmp_path / "clone", copy_function=shutil.copy)
    write(p.folder, {"README": "", "src/a.log": ""})
    p.deploy("--build=false")
    swarm(lab, "builder", "prune", "-af")
    assert p.built(node=2) == p.built() == [] and p.image("db") == image

    page = p.folder / "src/page"
    times = page.stat()
    page.write_text("two")
    os.utime(page, ns=(times.st_atime_ns, times.st_mtime_ns))
    assert p.built() == ["db"] and p.read("db", "/src/page") == "two"
    page.chmod(0o755)
    assert p.built() == ["db"]
    make_base(2)
    assert p.built(node=2) == ["db"] and p.built() == []
    assert p.built(env={"A": "1"}) == p.built("--allow-empty") == ["db"]
    image = p.image("db")
    assert p.built("--no-cache") == ["db"] and p.image("db") != image and p.built() == []

    swarm(lab, "rmi", "-f", "kept-db:kept")
    swarm(lab, "tag", "busybox:1", "kept-db:kept")
    assert p.built() == ["db"]


def test_dry_run_lists_only_the_builds_that_would_run(lab: Lab, tmp_path: Path) -> None:
    def listed(*options: str) -> list[str]:
        return sorted(re.findall(r"^build +image dry-(\w+)", p.deploy("--dry-run", *options), re.M))

    p = Project(lab, tmp_path, "dry", {"Dockerfile": BASE, "version": "1"}, a="build: .",
                b="build: {dockerfile_inline: FROM dry-a}", c="build: {dockerfile_inline: 'FROM busybox:1'}")
    assert listed() == p.built() == ["a", "b", "c"]
    assert listed() == [] and "No changes." in p.deploy("--dry-run")
    assert listed("--no-cache") == ["a", "b", "c"]
    write(tmp_path, {"version": "2"})
    assert listed() == p.built() == ["a", "b"]


def test_files_of_an_onbuild_trigger_are_never_outdated(lab: Lab, tmp_path: Path) -> None:
    swarm(lab, "buildx", "build", "-t", "triggers", "-", stdin="FROM busybox:1\nONBUILD COPY version /\n")
    p = Project(lab, tmp_path, "onbuild", {"Dockerfile": "FROM triggers\n"}, a="build: .")
    for version in "12":
        write(tmp_path, {"version": version})
        p.deploy()
        assert p.read("a", "/version") == version


def test_new_file_of_an_onbuild_trigger_causes_a_build(lab: Lab, tmp_path: Path) -> None:
    """At first, the trigger and the Dockerfile read the same files."""
    swarm(lab, "buildx", "build", "-t", "wildcard", "-", stdin="FROM busybox:1\nONBUILD COPY *.conf /\n")
    p = Project(lab, tmp_path, "wild", {"Dockerfile": "FROM wildcard\nCOPY a.conf /etc/\n", "a.conf": "a"},
                a="build: .")
    p.deploy()
    write(tmp_path, {"b.conf": "b"})
    assert p.built() == ["a"] and p.read("a", "/b.conf") == "b"


def test_download_without_a_checksum_is_repeated(lab: Lab, tmp_path: Path) -> None:
    swarm(lab, "run", "-d", "--name=files", "--network=host", "busybox:1", "httpd", "-f", "-p", "8123", "-h", "/etc")
    url = "http://127.0.0.1:8123/hosts"
    wait_for("the server", lambda: swarm(lab, "exec", "files", "wget", "-qO-", url, check=False).returncode == 0)
    p = Project(lab, tmp_path, "download", {"Dockerfile": f"FROM busybox:1\nADD {url} /\n"}, a="build: .")
    assert p.built() == p.built() == ["a"]


def test_changed_file_takes_two_transfers(lab: Lab, tmp_path: Path) -> None:
    """One for the Dockerfile with the ignore file, of which only the list is sent, and one for the context."""
    files = {"Dockerfile": "FROM busybox:1\nCOPY . /app\n" + "# comment\n" * 500, ".dockerignore": "hidden\n",
             "hidden": "", "code": "1"}
    p = Project(lab, tmp_path, "transfers", files, a="build: .")
    assert re.search(r"transferring dockerfile: \S+kB done", p.deploy())
    write(tmp_path, {"code": "2"})
    said = p.deploy()
    assert re.search(r"transferring dockerfile: \d+B done", said) and "load .dockerignore" not in said
    assert swarm(lab, "run", "--rm", "--network=none", p.image("a"), "ls", "/app").stdout.split() == [
        "Dockerfile", "code", "compose.yaml"]
    write(tmp_path, {".dockerignore": "hidden\u00a0\n"})
    assert " .dockerignore: " in p.deploy(fails=True)


def test_clone_sends_only_missing_content(lab: Lab, tmp_path: Path) -> None:
    files = {"Dockerfile": "FROM busybox:1\nARG A\nCOPY . /app\n", "large": os.urandom(2 << 20), "small": "1"}
    p = Project(lab, tmp_path / "first", "clone", files, a="build: {args: [A=1]}", b="build: {args: [A=2]}")
    assert p.deploy().count("MB done") == 1
    p.folder = shutil.copytree(p.folder, tmp_path / "second", copy_function=shutil.copy)
    write(p.folder, {"small": "2"})
    assert "MB done" not in p.deploy()
    assert p.read("a", "/app/small") == p.read("b", "/app/small") == "2"


def test_kept_context_gets_new_content_with_the_same_size_and_time(lab: Lab, tmp_path: Path) -> None:
    p = Project(lab, tmp_path, "stamped", {"Dockerfile": BASE}, a="build: .")
    for version in "121":
        write(tmp_path, {"version": version})
        os.utime(tmp_path / "version", (1_700_000_000, 1_700_000_000))
        p.deploy()
        assert p.read("a", "/version") == version


def test_progress_is_redrawn_on_a_terminal_and_plain_elsewhere(lab: Lab, tmp_path: Path) -> None:
    def change() -> None:
        write(tmp_path, {"version": os.urandom(8).hex(), "mounted": os.urandom(2_000_000)})

    p = Project(lab, tmp_path, "shown", {"Dockerfile": BASE}, a="build: ., volumes: ['./mounted:/mounted:ro']")
    subjects = ("COPY version", "Sending files: 2MB of 2MB")
    change()
    plain = p.deploy()
    assert all(text in plain for text in subjects) and "\x1b" not in plain, plain
    change()
    with contextlib.chdir(tmp_path):
        terminal = Terminal(lab, "deploy", "shown", program=SWARM)
    assert terminal.end(120) == 0
    shown = terminal.seen.decode()
    assert all(re.search(r"\x1b\[[^\n]*" + text, shown) for text in subjects), shown


def test_context_for_another_machine_is_compressed(lab: Lab, tmp_path: Path) -> None:
    """The random files shrink too little, so those after them are sent as they are for a while."""
    def connect() -> socket.socket:
        far = socket.socket(socket.AF_UNIX)
        far.connect(lab.sock(1))
        return far

    data = {"a/large": b"a line of text\n" * 600_000, "b/random": os.urandom(1 << 20), "c/empty": b"",
            **{f"d/{i:03}": b"%d\n" % i * 5000 for i in range(500)}}
    p = Project(lab, tmp_path, "compressed", {"Dockerfile": "FROM busybox:1\nCOPY . /app\n", **data}, a="build: .")
    with Link() as link:
        listener = socket.create_server(("127.0.0.1", 0))
        link.relay(listener, connect)
        subprocess.run([SWARM, "-H", f"tcp://127.0.0.1:{listener.getsockname()[1]}", "deploy", p.name], cwd=p.folder,
                       check=True, timeout=180)
    assert link.up.total_bytes < sum(map(len, data.values())) / 4
    said = swarm(lab, "run", "--rm", "--network=none", p.image("a"), "sh", "-c", "cat /app/*/* | sha256sum").stdout
    assert said.split()[0] == hashlib.sha256(b"".join(data.values())).hexdigest()


@contextlib.contextmanager
def relay(path: Path, target: str, on_data: Callable[[bytes], None]) -> Iterator[None]:
    """Forwards connections from the socket at path. on_data sees each piece before it is passed on."""
    def forward(near: socket.socket) -> None:
        with near, socket.socket(socket.AF_UNIX) as far, contextlib.suppress(OSError):
            far.connect(target)
            while ready := select.select([near, far], [], [], 100)[0]:
                if not (data := ready[-1].recv(1 << 20)):
                    return
                on_data(data)
                (far if ready[-1] is near else near).sendall(data)

    def accept() -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=forward, args=[server.accept()[0]], daemon=True).start()

    with socket.create_server(str(path), family=socket.AF_UNIX) as server:
        threading.Thread(target=accept, daemon=True).start()
        try:
            yield
        finally:
            server.shutdown(socket.SHUT_RDWR)


def test_file_that_changes_while_it_is_sent_fails_the_deploy(lab: Lab, tmp_path: Path) -> None:
    """The file is far larger than the buffers, so the client has not read its end when its start arrives."""
    def rewrite(data: bytes) -> None:
        if b"old " * 4 in data and not changed:
            changed.append(True)
            with open(p.folder / "version", "r+b") as f:
                f.write(b"new " * (8 << 20))

    changed: list[bool] = []
    p = Project(lab, tmp_path / "p", "torn", {"Dockerfile": BASE, "version": b"old " * (8 << 20)}, a="build: .")
    with relay(tmp_path / "s", lab.sock(1), rewrite):
        r = subprocess.run([SWARM, "-H", f"unix://{tmp_path}/s", "deploy", "torn"], cwd=p.folder, text=True,
                           capture_output=True, timeout=180)
    assert r.returncode == 1 and "version changed while it was sent" in r.stderr, r.stderr
    p.deploy()
    assert "old" not in p.read("a", "/version")
