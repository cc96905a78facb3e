# SPDX-License-Identifier: Apache-2.0
"""A node tells a bind mount that no task has changed from one that holds a service's data."""
import json
import pathlib
from collections.abc import Iterator

import pytest

from helpers.cli import swarm
from helpers.lab import Lab, make_lab, wait_for
from helpers.task_files import QUICK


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
