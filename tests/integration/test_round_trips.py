# SPDX-License-Identifier: Apache-2.0
"""The everyday commands take as many sequential round trips for a large project as for a small one."""
import dataclasses
import hashlib
import json
import os
import pathlib
import re
import signal
import socket
import subprocess
import tempfile
from collections.abc import Callable, Iterator

import pytest

from helpers.cli import SWARM, swarm
from helpers.lab import ApiError, Lab, make_lab, wait_for
from helpers.project_folder import commit, write
from helpers.slow_link import Link
from helpers.task_files import inside

NODE = 2  # a follower, which forwards all requests
IMAGES = 30
SIZES = {"small": (3, 2), "large": (300, 8)}  # services, and how many of them have a task


@dataclasses.dataclass
class Result:
    output: str
    round_trips: int
    sent_bytes: int


@pytest.fixture(scope="module")
def lab() -> Iterator[Lab]:
    made = make_lab("trips", 2, managers=2, images=())
    try:
        made.images("busybox", node=NODE)
        for i in range(IMAGES):
            made.api("POST", f"/images/busybox:1/tag?repo=image{i}&tag=1", node=NODE)
        yield made
    finally:
        made.down()


def count(lab: Lab, folder: pathlib.Path, *args: str, while_sending: Callable[[Link], None] | None = None,
          status: int = 0) -> Result:
    def connect() -> socket.socket:
        far = socket.socket(socket.AF_UNIX)
        far.connect(lab.sock(NODE))
        return far

    with tempfile.TemporaryDirectory() as directory, Link(up_bits=16e6 if while_sending else float("inf")) as link:
        listener = socket.socket(socket.AF_UNIX)
        listener.bind(f"{directory}/api")
        listener.listen(socket.SOMAXCONN)
        with subprocess.Popen(["sh", "-c", 'read _; exec "$@"', "-", SWARM, "-H", f"unix://{directory}/api", *args],
                              cwd=folder, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT) as client:
            link.client_pid = client.pid
            link.relay(listener, connect)
            try:
                print(file=client.stdin, flush=True)
                if while_sending:
                    wait_for("the upload", lambda: link.up.total_bytes > 200_000)
                    while_sending(link)
                output = client.communicate(timeout=180)[0]
            finally:
                client.kill()
    # The cluster's problems, such as its even number of managers, do not matter here.
    assert client.returncode == status or args == ("status",), output
    return Result(output, link.round_trips, link.up.total_bytes)


def service(i: int, replicas: int) -> dict[str, object]:
    return {"image": f"image{i % IMAGES}:1", "command": ["sh", "-c", "cat /conf/text; exec sleep 100000"],
            "stop_grace_period": "0s", "volumes": [f"./conf{i}:/conf:ro"],
            "deploy": {"replicas": replicas, "update_config": {"monitor": "1ms"}}}


@pytest.fixture(scope="module", params=SIZES)
def project(request: pytest.FixtureRequest, lab: Lab, tmp_path_factory: pytest.TempPathFactory) -> pathlib.Path:
    """A deployed project with the name of its directory. Each service mounts a path of its own."""
    folder = tmp_path_factory.mktemp(request.param, numbered=False)
    total, running = SIZES[request.param]
    services = {f"s{i}": service(i, int(i < running)) for i in range(total)}
    services["s0"]["configs"] = ["settings"]
    services["s1"].update(build="app", image=f"{folder.name}-app:1")
    services["s2"]["network_mode"] = "host"
    for i in range(3, total):  # one network has too few addresses
        services[f"s{i}"]["networks"] = [f"n{i % 3}"]
    write(folder, {f"conf{i}/text": f"this is {i}\n" for i in range(total)})
    write(folder, {"settings": "a=1\n", "app/Dockerfile": "FROM busybox:1\nCOPY Dockerfile /\n"})
    write(folder, {"compose.yaml": json.dumps(
        {"services": services, "configs": {"settings": {"file": "settings"}},
         "networks": {f"n{i}": {} for i in range(3)}})})
    swarm(lab, "deploy", cwd=folder, node=NODE)
    return folder


@pytest.mark.parametrize("options", [(), ("--resolve-image=always",)], ids=["plain", "resolve"])
def test_unchanged_deploy(lab: Lab, project: pathlib.Path, options: tuple[str, ...]) -> None:
    """The ping, the record, the lists, the files and images, the dry run, the deploy, and its result."""
    result = count(lab, project, "deploy", *options)
    assert "No changes." in result.output and "WARNING" not in result.output
    assert result.round_trips == 7


def test_stack_ps(lab: Lab, project: pathlib.Path) -> None:
    result = count(lab, project, "stack", "ps", project.name, "--format", "{{.Name}} {{.Node}}")
    assert re.fullmatch(rf"({project.name}_s\d\.1 node\d\n){{{SIZES[project.name][1]}}}", result.output)
    assert result.round_trips == 3


def test_stack_logs(lab: Lab, project: pathlib.Path) -> None:
    result = count(lab, project, "stack", "logs", project.name)
    assert re.fullmatch(rf"({project.name}_s(\d)\.1\.\w+@node\d +\| this is \2\n)+", result.output)
    assert result.round_trips == 5


def test_short_names_take_one_round_trip(lab: Lab, project: pathlib.Path) -> None:
    assert count(lab, project, "stack", "ps").round_trips == 4
    result = count(lab, project, "service", "logs", "s0", "s1")
    assert "this is 0" in result.output and "this is 1" in result.output and "this is 2" not in result.output
    assert result.round_trips == 6


@pytest.mark.parametrize("command, expected", [("status", 3), ("service ls", 2)])
def test_overview(lab: Lab, project: pathlib.Path, command: str, expected: int) -> None:
    assert count(lab, project, *command.split()).round_trips == expected


def test_files_are_compared_without_sending_them_and_their_upload_shows_progress(
        lab: Lab, tmp_path: pathlib.Path) -> None:
    content = os.urandom(3_000_000)
    write(tmp_path, {"compose.yaml": json.dumps({"services": {"s0": service(0, 0)}}), "conf0/text": content})
    first = swarm(lab, "deploy", "files", cwd=tmp_path, node=NODE).stdout
    assert "Sending files: 0B of 3MB\n" in first and "Sending files: 3MB of 3MB\n" in first
    same = count(lab, tmp_path, "deploy", "files")
    assert "No changes." in same.output and same.round_trips == 7 and same.sent_bytes < 100_000
    write(tmp_path, {"conf0/text": content[:-1] + bytes([content[-1] ^ 1])})
    changed = swarm(lab, "deploy", "--quiet", "files", cwd=tmp_path, node=NODE).stdout
    assert "conf0: changed" in changed and "Sending files" not in changed


def mounted(lab: Lab, name: str, path: str) -> bytes:
    return pathlib.Path(inside(lab.wait_running(name, 1)[0], f"/conf/{path}")).read_bytes()


@pytest.mark.parametrize("mode", ["ro", "rw"])
def test_only_missing_content_is_sent_compressed(lab: Lab, tmp_path: pathlib.Path, mode: str) -> None:
    text, large = os.urandom(1_000_000).hex(), os.urandom(3_000_000)
    services = {"s0": {**service(0, 1), "volumes": [f"./conf0:/conf:{mode}"]}}
    commit(tmp_path, {"compose.yaml": json.dumps({"services": services}), "conf0/a": "1", "conf0/hex": text,
                      "conf0/large": large, "conf0/same": large})
    assert 4_000_000 < count(lab, tmp_path, "deploy", mode).sent_bytes < 4_700_000
    large = large[:1_000_000] + b"inserted" + large[1_000_000:]
    write(tmp_path, {"conf0/a": "2" * 1000, "conf0/large": large})
    assert count(lab, tmp_path, "deploy", mode).sent_bytes < 700_000
    assert mounted(lab, f"{mode}_s0", "large") == large and mounted(lab, f"{mode}_s0", "hex") == text.encode()
    assert count(lab, tmp_path, "deploy", f"other-{mode}").sent_bytes < 50_000
    swarm(lab, "stack", "rm", mode, node=NODE)
    swarm(lab, "service", "update", "--force", f"other-{mode}_s0", node=NODE)
    assert mounted(lab, f"other-{mode}_s0", "large") == large


def test_upload_takes_as_many_round_trips_for_any_size(lab: Lab, tmp_path: pathlib.Path) -> None:
    trips = set()
    for mounts, size in (1, 10), (40, 300_000):
        write(tmp_path, {f"conf{i}/text": os.urandom(size) for i in range(mounts)})
        write(tmp_path, {"compose.yaml": json.dumps({"services": {f"s{i}": service(i, 0) for i in range(mounts)}})})
        trips.add(count(lab, tmp_path, "deploy", "--detach", f"sized{mounts}").round_trips)
    assert len(trips) == 1


def test_new_content_with_the_same_size_and_time_is_never_missed(lab: Lab, tmp_path: pathlib.Path) -> None:
    path = tmp_path / "conf0/data"

    def overwrite(_: Link | None = None) -> None:
        before = path.stat()
        with path.open("r+b") as file:
            file.write(os.urandom(before.st_size))
        os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))

    write(tmp_path, {"compose.yaml": json.dumps({"services": {"s0": service(0, 1)}}), "conf0/data": bytes(3_000_000)})
    swarm(lab, "deploy", "timed", cwd=tmp_path, node=NODE)
    overwrite()
    assert "/conf0/data changed while it was sent" in count(
        lab, tmp_path, "deploy", "timed", while_sending=overwrite, status=1).output
    assert mounted(lab, "timed_s0", "data") == bytes(3_000_000)
    swarm(lab, "deploy", "timed", cwd=tmp_path, node=NODE)
    assert mounted(lab, "timed_s0", "data") == path.read_bytes()


def test_waiting_takes_as_many_round_trips_however_long_it_lasts(lab: Lab, tmp_path: pathlib.Path) -> None:
    trips = []
    for seconds in 1, 3:
        name = f"waits{seconds}"
        services = {"s0": {**service(0, 1), "volumes": [], "stop_grace_period": f"{seconds}s"}}
        write(tmp_path, {"compose.yaml": json.dumps({"services": services})})
        swarm(lab, "deploy", name, cwd=tmp_path, node=NODE)
        update = count(lab, tmp_path, "service", "update", "--wait", "--force", f"{name}_s0")
        assert f"{name}_s0: 1 of 1 tasks running\n" in update.output
        process = pathlib.Path(inside(lab.wait_running(f"{name}_s0", 1)[0], "/bin"))
        assert process.exists()
        trips.append((update.round_trips, count(lab, tmp_path, "stack", "rm", "--detach=false", name).round_trips))
        assert not process.exists()
    assert trips[0] == trips[1]


def test_removal_takes_as_many_round_trips_for_more_objects(lab: Lab, tmp_path: pathlib.Path) -> None:
    trips = set()
    for n in 1, 10:
        name, names = f"many{n}", [f"o{i}" for i in range(n)]
        files = {each: {"file": "text"} for each in names}
        services = {"s0": {**service(0, 0), "volumes": [], "secrets": names, "configs": names, "networks": names}}
        write(tmp_path, {"text": "1", "compose.yaml": json.dumps(
            {"services": services, "secrets": files, "configs": files, "networks": {each: {} for each in names}})})
        swarm(lab, "deploy", name, cwd=tmp_path, node=NODE)
        result = count(lab, tmp_path, "stack", "rm", name)
        trips.add(result.round_trips)
        for kind in "secret", "config", "network":
            assert result.output.count(f"Removing {kind} {name}_") == n
            assert name not in json.dumps(lab.api("GET", f"/{kind}s"))
    assert len(trips) == 1


def test_secret_is_compared_with_a_digest(lab: Lab) -> None:
    swarm(lab, "secret", "create", "word", "-", stdin="right")
    path = "/secrets/word/compare?digest=1"
    for content, is_same in ((b"right", True), (b"wrong", False)):
        assert lab.api("POST", path, {"Digest": hashlib.sha256(content).hexdigest()}) == {"Same": is_same}
    with pytest.raises(ApiError, match="400: Digest must be"):
        lab.api("POST", path, {"Digest": "00"})


@pytest.mark.parametrize("size", [3_000_000, 7_000_000], ids=["one-request", "several"])
@pytest.mark.parametrize("lost", ["connection", "leader"])
def test_interrupted_upload_goes_on(lab: Lab, tmp_path: pathlib.Path, lost: str, size: int) -> None:
    def interrupt(link: Link) -> None:
        if lost == "connection":
            link.cut()
        else:
            os.kill(lab.manager_pid(lab.leader((1, 2))), signal.SIGKILL)

    content, name = os.urandom(size), f"{lost}{size}"
    write(tmp_path, {"compose.yaml": json.dumps({"services": {"s0": service(0, 1)}}), "conf0/data": content})
    count(lab, tmp_path, "deploy", name, while_sending=interrupt)
    assert mounted(lab, f"{name}_s0", "data") == content
