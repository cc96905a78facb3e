# SPDX-License-Identifier: Apache-2.0
"""A node tells a bind mount that no task has changed from one that holds a service's data."""
import json
import pathlib
import time
from collections.abc import Iterator

import pytest

from helpers.cli import swarm
from helpers.lab import Lab, make_lab, wait_for
from helpers.task_files import QUICK, wait_content


@pytest.fixture(scope="module")
def lab() -> Iterator[Lab]:
    lab = make_lab("unchanged", 2, managers=1)
    try:
        swarm(lab, "update", "--dispatcher-heartbeat", "60s", "--task-history-limit", "1")
        yield lab
    finally:
        lab.down()


def create(lab: Lab, top: pathlib.Path, name: str, script: str = "true") -> None:
    folder = top / name
    if not folder.exists():
        folder.mkdir()
        (folder / "init.sql").write_text("one\n")
    swarm(lab, "service", "create", *QUICK, "--name", name, "--constraint", "node.hostname==node2",
          "--mount", f"type=bind,source={folder},target=/init", "--mount", "type=tmpfs,target=/init/cache/first",
          "busybox:1", "sh", "-c", f"{script}; exec sleep 1000")
    lab.wait_running(name, 1, 60)


def expect(lab: Lab, **unchanged: bool) -> None:
    def reported() -> dict[str, bool]:
        status = json.loads(swarm(lab, "status", "--format", "json", check=False).stdout)
        return {i["Services"][0]: i.get("Unchanged", False) for i in status["Data"]["Items"] if i["Content"] == "data"}

    wait_for(f"the report {unchanged}", lambda: unchanged.items() <= reported().items(), 60, every=0.3)


def replace_task(lab: Lab, name: str, *change: str) -> None:
    old = lab.wait_running(name, 1, 60)[0]["ID"]
    swarm(lab, "service", "update", "-d", *change, name)
    wait_for("the next task", lambda: [t for t in lab.running(name) if t["ID"] != old], 60)


def test_only_what_a_task_may_have_changed_is_data(lab: Lab, tmp_path: pathlib.Path) -> None:
    create(lab, tmp_path, "reader", "cat /init/init.sql")
    create(lab, tmp_path, "late")
    create(lab, tmp_path, "writer", "echo two >/init/init.sql")
    expect(lab, reader=True, late=True, writer=False)
    page = " ".join(swarm(lab, "status", "--all", check=False).stdout.split())
    assert "unchanged by its tasks: bind mount of reader" in page and "1 bind mount is not protected" in page

    replace_task(lab, "reader", "--mount-add", "type=tmpfs,target=/init/cache/second", "--update-order", "start-first")
    said = swarm(lab, "service", "update", "-d", "--update-order", "start-first", "writer", fails=True).stderr
    assert f"the new task would write to {tmp_path}/writer at the same time" in said
    swarm(lab, "service", "rm", "writer")
    create(lab, tmp_path, "writer")
    swarm(lab, "service", "exec", "-T", "late", "mv", "/init/init.sql", "/init/done.sql")
    lab.run("kill", 2, "all")
    lab.run("start", 2)
    expect(lab, reader=True, late=False, writer=False)

    for name in ("reader", "late", "writer"):
        wait_for("the task to run again", lambda: swarm(lab, "ps", "-q", "-f", f"name=^{name}.1", node=2).stdout, 60)
    create(lab, tmp_path, "new")
    expect(lab, reader=True, late=False, writer=False, new=True)


def test_write_that_was_never_reported_holds_the_folder_after_a_rejoin(lab: Lab, tmp_path: pathlib.Path) -> None:
    for node in "node1", "node2":
        (tmp_path / node).mkdir()
        (tmp_path / f"{node}.sql").write_text("one\n")
    source, on_2 = f"{tmp_path}/{{{{.Node.Hostname}}}}", "node.hostname==node2"
    for name, path in ("db", source), ("script", f"{source}.sql"):
        swarm(lab, "service", "create", *QUICK, "--name", name, "--constraint", on_2, "--restart-delay", "10ms",
              "--mount", f"type=bind,source={path},target=/data", "busybox:1", "sleep", "1000")
        lab.wait_running(name, 1, 60)
        lab.docker("service", "update", "--quiet", "--constraint-rm", on_2, name)
    lab.run("kill", 2, "all")
    (tmp_path / "node2" / "rows").write_text("rows\n")
    swarm(lab, "node", "rm", "--force", "node2")
    node1, = lab.api("GET", "/nodes")
    for name in "db", "script":
        wait_for("the failover", lambda: [t["NodeID"] for t in lab.running(name)] == [node1["ID"]], 60)

    lab.run("start", 2)
    swarm(lab, "leave", "--force", node=2, check=False)
    wait_for("the end of its tasks", lambda: not lab.api("GET", "/containers/json?all=1", node=2), 60)
    time.sleep(3)  # a round of examinations without any task
    lab.run("kill", 2, "all")
    lab.run("start", 2)
    swarm(lab, "join", "--token", lab.api("GET", "/swarm")["JoinTokens"]["Worker"], lab.ip(1), node=2)
    wait_for("the wait", lambda: "swarm volume use" in swarm(lab, "service", "ps", "--no-trunc", "db").stdout, 60)
    assert len(lab.running("script")) == 1
    swarm(lab, "volume", "use", f"node2/{source}")
    wait_content(lab, "db", "/data/rows", "rows\n")
