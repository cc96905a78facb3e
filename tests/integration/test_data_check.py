# SPDX-License-Identifier: Apache-2.0
"""Changes that would leave or share a service's data: what the clients print, and what then runs."""
import json

import pytest

from helpers.cli import swarm
from helpers.lab import make_lab, wait_for
from helpers.moving_database import DEBIAN, SERVER, Database
from helpers.task_files import QUICK


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("check", 2, managers=1)
    try:
        yield lab
    finally:
        lab.down()


def stack_file(folder, name, volumes, command=("sleep", "9999"), top=None, **labels):
    path = folder / "stack.json"
    path.write_text(json.dumps({
        "services": {name: {"image": "busybox:1", "command": [word.replace("$", "$$") for word in command],
                            "volumes": volumes, "stop_grace_period": "0s",
                            "deploy": {"update_config": {"monitor": "1ms"}, "labels": labels}}},
        "volumes": top or {volumes[0].split(":")[0]: {}}}))
    return "--resolve-image", "never", "-c", str(path)


def test_renamed_database_starts_only_when_the_old_one_is_gone(lab, tmp_path):
    db = Database(lab, 2, "--label", "com.docker.stack.namespace=shop", "--stop-grace-period", "30s")
    try:
        db.start_bench()
        binds = [",".join(m.split(",")[1:3]).replace("source=", "").replace(",target=", ":") + ":ro" for m in DEBIAN]
        file = stack_file(tmp_path, "postgres", ["pgdata:/data", *binds], ("sh", "-c", SERVER),
                          {"pgdata": {"external": True}})
        assert "is waiting until service db is removed" in swarm(lab, "stack", "diff", *file, "shop").stdout
        assert "waiting" not in swarm(lab, "stack", "diff", "--prune", *file, "shop").stdout
        for waiting in "--wait", "--detach=false":
            said = swarm(lab, "stack", "deploy", waiting, *file, "shop", fails=True, timeout=30).stderr
            assert "volume pgdata" in said and "--prune" in said.splitlines()[-1]
        assert "--prune" in lab.docker("service", "update", "--detach=false", "shop_postgres", check=False).stderr
        assert [t.get("NodeID") for t in lab.tasks("shop_postgres")] == [None]
        assert "No changes" in swarm(lab, "stack", "diff", *file, "shop").stdout

        swarm(lab, "stack", "deploy", "--prune", "--wait", *file, "shop")
        db.service = "shop_postgres"
        assert db.wait_ready() == 2
        db.check()
    finally:
        db.close()
        swarm(lab, "stack", "rm", "shop")


def test_renamed_volume_is_named_by_every_client_and_fails_the_wait(lab, tmp_path):
    wait = {"swarm.lost-volume": "wait"}
    assert not swarm(lab, "stack", "deploy", "--wait", *stack_file(tmp_path, "db", ["one:/data"], **wait), "s").stderr
    file = stack_file(tmp_path, "db", ["two:/data"], **wait)
    assert "its data stays in volume s_one on node" in swarm(lab, "stack", "diff", *file, "s").stdout
    assert "stays in volume s_one" in swarm(lab, "stack", "deploy", "--wait", *file, "s", fails=True).stderr
    wait_for("the new task", lambda: any("s_two" in str(t["Spec"]) for t in lab.running("s_db")))
    said = lab.docker("service", "update", "-d", "--mount-add", "source=three,target=/data", "s_db").stderr
    assert "stays in volume s_two" in said
    wait_for("the new task", lambda: any("three" in str(t["Spec"]) for t in lab.running("s_db")))
    file = stack_file(tmp_path, "other", ["four:/data"], **wait)
    said = swarm(lab, "stack", "deploy", "--prune", "--wait", *file, "s", fails=True).stderr
    assert "service s_db's data stays in volume three" in said
    swarm(lab, "stack", "rm", "s")


def test_wait_fails_if_a_task_has_started_without_its_data(lab):
    swarm(lab, "service", "create", *QUICK, "--name", "files", "--constraint", "node.hostname==node1",
          "--label", "swarm.drain-volume=leave", "--label", "swarm.lost-volume=10m",
          "--mount", "source=files,target=/data", "busybox:1", "sleep", "9999")
    lab.wait_running("files", 1)
    said = swarm(lab, "service", "update", "--wait", "--constraint-rm", "node.hostname==node1", "--constraint-add",
                 "node.hostname==node2", "files", fails=True).stderr
    assert "volume files is on node1" in said and "a task has started without its data" in said
    swarm(lab, "volume", "use", "node2/files")
    swarm(lab, "service", "update", "--wait", "files")


def test_volume_that_was_bound_to_a_folder_beforehand_is_listed_and_warned_of(lab, tmp_path):
    (tmp_path / "table").write_text("rows")
    for node in 1, 2:
        swarm(lab, "volume", "create", "-o", "type=none", "-o", "o=bind", "-o", f"device={tmp_path}", "bound",
              node=node)
    said = swarm(lab, "service", "create", *QUICK, "--name", "bound", "--label", "swarm.lost-volume=wait",
                 "--mount", "source=bound,target=/data", "busybox:1", "sh", "-c",
                 "echo row >>/data/table; exec sleep 9999").stderr
    assert "swarm.lost-volume does not cover it" in said
    wait_for("the folder", lambda: str(tmp_path) in swarm(lab, "status", "--format", "json", check=False).stdout)
    assert "does not cover it" in swarm(lab, "service", "update", "--detach", "--env-add", "A=1", "bound").stderr
    assert not swarm(lab, "service", "update", "--detach", "--mount-add", "source=bound,target=/data,"
                     f"volume-opt=type=none,volume-opt=o=bind,volume-opt=device={tmp_path}", "bound").stderr


def test_anonymous_volume_is_named_only_by_commands_that_end_its_task(lab, tmp_path):
    file = stack_file(tmp_path, "app", ["/data"], ("sh", "-c", "echo row >/data/table; exec sleep 9999"), top={"x": {}})
    swarm(lab, "stack", "deploy", "--detach", *file, "anon")
    wait_for("the report", lambda: lab.api("GET", "/services/anon_app/preview-removal")["Warnings"])
    assert "anonymous" not in swarm(lab, "stack", "diff", *file, "anon").output
    assert "anonymous" not in swarm(lab, "stack", "deploy", "--detach", *file, "anon").output
    assert "start without the data" in swarm(lab, "service", "restart", "--detach", "anon_app").stderr
