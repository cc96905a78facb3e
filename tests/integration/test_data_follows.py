# SPDX-License-Identifier: Apache-2.0
"""What a waiting client is told when a constraint or an update takes a task off the node with its data."""
import json
import pathlib
from collections.abc import Iterator

import pytest

from helpers.cli import swarm
from helpers.lab import Lab, make_lab, wait_for
from helpers.task_files import QUICK, wait_content

ON_1, ON_2 = "node.hostname==node1", "node.hostname==node2"
WAIT = ("--quiet", "--wait", "--wait-timeout", "60s")


@pytest.fixture(scope="module")
def lab() -> Iterator[Lab]:
    lab = make_lab("follows", 2, managers=1)
    try:
        yield lab
    finally:
        lab.down()


def start_on_node2(lab: Lab, name: str, mount: str, *options: str) -> None:
    """Each task appends its node's name to /data/log. The client of Docker must return although no task changes."""
    swarm(lab, "service", "create", *QUICK, "--name", name, "--mount", f"{mount},target=/data", "--constraint", ON_2,
          "--restart-delay", "10ms", "--update-monitor", "100ms", "--rollback-monitor", "100ms",
          "-e", "NODE={{.Node.Hostname}}", *options, "busybox:1", "sh", "-c",
          "echo $NODE >> /data/log; exec sleep 100000")
    wait_log(lab, name, 2)
    lab.docker("service", "update", "--quiet", "--constraint-rm", ON_2, name)


def wait_log(lab: Lab, name: str, *nodes: int) -> None:
    wait_content(lab, name, "/data/log", "".join(f"node{n}\n" for n in nodes))


def log_now(lab: Lab, name: str) -> list[str]:
    return swarm(lab, "service", "exec", "-T", name, "cat", "/data/log").stdout.split()


def problems(lab: Lab, name: str) -> str:
    found = json.loads(swarm(lab, "status", "--format", "{{json .Problems}}", check=False).stdout) or []
    return "\n".join(text for text in map(json.dumps, found) if name in text)


@pytest.mark.parametrize("name, options", [("only", ()), ("more", ("--env-add", "A=1"))])
def test_new_constraint_moves_the_volume_with_one_restart(lab: Lab, name: str, options: tuple[str, ...]) -> None:
    start_on_node2(lab, name, f"source={name}")
    said = swarm(lab, "service", "update", *WAIT, "--constraint-add", ON_1, *options, name).stderr
    assert "its task stays until the volume has been moved" in said
    assert log_now(lab, name) == ["node2", "node1"]
    swarm(lab, "service", "update", *WAIT, "--constraint-rm", ON_1, "--constraint-add", ON_2, name)
    swarm(lab, "service", "rollback", *WAIT, name)
    assert log_now(lab, name) == ["node2", "node1", "node2", "node1"]


def test_blocked_move_ends_the_wait_and_keeps_the_task(lab: Lab) -> None:
    start_on_node2(lab, "held", "source=held", "--label", "swarm.lost-volume=wait")
    ours = swarm(lab, "service", "update", *WAIT, "--constraint-add", "node.labels.disk==ssd", "held", check=False)
    dockers = lab.docker("service", "update", "--label-add", "a=b", "held", check=False)
    for r in ours, dockers:
        assert r.returncode == 1 and "volume held cannot be moved" in r.stderr and "change the constraints" in r.stderr
    wait_for("the problem", lambda: "volume held of service held cannot be moved" in problems(lab, "held"))
    assert log_now(lab, "held") == ["node2"]

    lab.docker("kill", lab.docker("ps", "-q", "-f", "name=^held", node=2).stdout.strip(), node=2)
    wait_log(lab, "held", 2, 2)
    swarm(lab, "node", "update", "--label-add", "disk=ssd", "node1")
    wait_log(lab, "held", 2, 2, 1)
    wait_for("the end of the problem", lambda: problems(lab, "held") == "")
    assert "paused" not in swarm(lab, "service", "inspect", "held").stdout


def test_new_constraint_of_a_reader_is_refused_until_the_writer_can_move_too(lab: Lab) -> None:
    start_on_node2(lab, "author", "source=pages")
    swarm(lab, "service", "update", *WAIT, "--constraint-add", ON_2, "author")
    swarm(lab, "service", "create", *QUICK, "--name", "viewer", "--update-monitor", "100ms",
          "--mount", "source=pages,target=/data,readonly", "busybox:1", "sleep", "100000")
    wait_log(lab, "viewer", 2)
    r = swarm(lab, "service", "update", *WAIT, "--constraint-add", ON_1, "viewer", check=False)
    assert r.returncode == 1 and "services viewer, author must run on one node because of volume pages" in r.stderr
    assert log_now(lab, "viewer") == ["node2"]
    swarm(lab, "service", "update", "--detach", "--constraint-rm", ON_2, "author")
    swarm(lab, "service", "update", *WAIT, "--constraint-add", ON_1, "viewer")
    wait_log(lab, "viewer", 2, 1)


def test_service_that_is_created_again_with_a_constraint_gets_its_volume(lab: Lab) -> None:
    start_on_node2(lab, "again", "source=again")
    swarm(lab, "service", "rm", "again")
    create = ("service", "create", *WAIT, "--no-resolve-image", "--name", "again", "--stop-signal", "SIGKILL",
              "--update-monitor", "100ms", "--mount", "source=again,target=/data")
    r = swarm(lab, *create, "--constraint", "node.labels.zone==a", "busybox:1", "sleep", "100000", check=False)
    assert r.returncode == 1 and "volume again cannot be moved" in r.stderr
    swarm(lab, "service", "update", *WAIT, "--constraint-rm", "node.labels.zone==a", "--constraint-add", ON_1, "again")
    assert log_now(lab, "again") == ["node2"]


def wait_written(lab: Lab, folder: pathlib.Path, **written: bool) -> None:
    def reported() -> dict[str, bool]:
        items = json.loads(swarm(lab, "status", "--format", "json", check=False).stdout)["Data"]["Items"]
        return {i["Services"][0]: not i.get("Unchanged") for i in items
                if i.get("Content") == "data" and str(folder) in json.dumps(i)}

    wait_for("the reports", lambda: written.items() <= reported().items(), 90, every=0.3)


def test_update_stays_with_a_folder_until_that_is_disposable(lab: Lab, tmp_path: pathlib.Path) -> None:
    for node in "node1", "node2":
        (tmp_path / node).mkdir()
    start_on_node2(lab, "files", f"type=bind,source={tmp_path}/{{{{.Node.Hostname}}}}")
    swarm(lab, "service", "create", *QUICK, "--name", "load", "--replicas", "8", "--constraint", ON_2,
          "busybox:1", "sleep", "100000")
    assert swarm(lab, "service", "update", *WAIT, "--env-add", "A=1", "files").stderr.count("folder") == 0
    assert log_now(lab, "files") == ["node2", "node2"]

    r = swarm(lab, "service", "update", *WAIT, "--constraint-add", ON_1, "files", check=False)
    assert r.returncode == 1 and "its task does not leave it" in r.stderr
    wait_for("the problem", lambda: "disposable" in problems(lab, "files"))
    assert log_now(lab, "files") == ["node2", "node2"]
    swarm(lab, "service", "update", *WAIT, "--label-add", "swarm.mount./data=disposable", "files")
    wait_log(lab, "files", 1)
    wait_for("the end of the problem", lambda: problems(lab, "files") == "")


def test_path_with_a_node_template_is_known_by_its_report(lab: Lab, tmp_path: pathlib.Path) -> None:
    for node in "node1", "node2":
        (tmp_path / node).mkdir()
        (tmp_path / f"{node}.sql").write_text("one\n")
    source = f"type=bind,source={tmp_path}/{{{{.Node.Hostname}}}}"
    start_on_node2(lab, "script", "source=script", "--mount", f"{source}.sql,target=/init.sql")
    start_on_node2(lab, "written", source)
    wait_written(lab, tmp_path, script=False, written=True)
    try:
        swarm(lab, "node", "update", "--availability", "drain", "node2")
        wait_log(lab, "script", 2, 1)
        assert log_now(lab, "written") == ["node2"]
        swarm(lab, "volume", "use", f"node1/{source.partition('source=')[2]}")
        wait_log(lab, "written", 1)
    finally:
        swarm(lab, "node", "update", "--availability", "active", "node2")
    assert problems(lab, "script") == ""


def test_second_replica_is_warned_of_once(lab: Lab) -> None:
    start_on_node2(lab, "site", "source=site")
    assert "run on one node" in swarm(lab, "service", "scale", "--detach", "site=2").stderr
    assert swarm(lab, "service", "scale", "--detach", "site=3").stderr == ""
