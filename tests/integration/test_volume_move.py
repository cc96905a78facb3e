# SPDX-License-Identifier: Apache-2.0
"""PostgreSQL under pgbench moves between nodes with its volume. slow_volume_move.py adds kills."""
import contextlib
import json
import os
import pathlib

import pytest

from helpers import project_folder
from helpers.cli import swarm
from helpers.lab import ApiError, make_lab, wait_for
from helpers.moving_database import Database
from helpers.task_files import QUICK, inside, wait_content


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("move", 2, managers=1)
    try:
        yield lab
    finally:
        lab.down()


@pytest.fixture(scope="module")
def db(lab):
    db = Database(lab, 1, "--restart-condition", "none")
    try:
        yield db
    finally:
        db.close()


def moves(lab):
    return lab.api("GET", "/nodes/volumes/moves")


def assert_arrived(db, node):
    assert db.wait_ready() == node
    db.check()
    wait_for("a single copy", lambda: db.copies((1, 2)) == {node: ["pgdata"]}, 60)
    assert "pgdata" not in [v["Name"] for v in db.lab.api("GET", "/volumes", node=3 - node)["Volumes"]]


def test_move_keeps_every_committed_transaction(lab, db):
    source = db.wait_ready()
    target = 3 - source
    db.start_bench()
    out = swarm(lab, "volume", "move", "pgdata", f"node{target}").stdout
    assert out.splitlines()[-1].startswith(f"Moved pgdata from node{source} to node{target} (")
    assert "B on disk, tasks paused for " in out.splitlines()[-1]
    assert "\033" not in out
    assert_arrived(db, target)
    assert f"stopped to move volume pgdata to node{target}" in swarm(lab, "service", "ps", "--no-trunc", "db").stdout
    assert swarm(lab, "volume", "moves", "--format", "{{.Volumes}} {{.Target}} {{.Stage}}").stdout.startswith(
        f"pgdata node{target} complete\n")
    assert "already belongs to" in swarm(lab, "volume", "move", "--cancel", moves(lab)[-1]["ID"], check=False).stderr


def test_default_settings_keep_every_commit_through_maintenance_of_each_node(lab, db):
    for _ in range(2):
        source = db.wait_ready()
        db.start_bench()
        try:
            swarm(lab, "node", "update", "--availability", "drain", "--wait", f"node{source}")
            assert moves(lab)[-1]["Drain"] and moves(lab)[-1]["Stage"] == "complete"
            lab.run("kill", source, "all")
            lab.run("start", source)
            wait_for("the node", lambda: swarm(lab, "node", "inspect", "-f", "{{.Status.State}}", f"node{source}",
                                               check=False).stdout == "ready\n", 60)
        finally:
            lab.docker("node", "update", "--availability", "active", f"node{source}")
        for node in 1, 2:
            swarm(lab, "volume", "prune", "--all", "--force", node=node)
        assert_arrived(db, 3 - source)


def create_writer(lab, name, mount, *options):
    """Starts a service on node2 whose tasks append their node's name to /data/log."""
    swarm(lab, "service", "create", *QUICK, "--name", name, "--mount", f"{mount},target=/data", *options,
          "--constraint", "node.hostname==node2", "-e", "NODE={{.Node.Hostname}}",
          "busybox:1", "sh", "-c", "echo $NODE >> /data/log; exec sleep 100000")
    wait_content(lab, name, "/data/log", "node2\n")


@contextlib.contextmanager
def node2_drained(lab, name):
    swarm(lab, "service", "update", "--detach", "--constraint-rm", "node.hostname==node2", name)
    swarm(lab, "node", "update", "--availability", "drain", "node2")
    try:
        yield
    finally:
        swarm(lab, "service", "rm", name)
        swarm(lab, "node", "update", "--availability", "active", "node2")


def wait_refusal(lab, text):
    return wait_for(text, lambda: next((m["Error"] for m in moves(lab) if text in m["Error"]), None))


def test_empty_copy_on_the_target_is_replaced(lab):
    create_writer(lab, "empty", "source=empty")
    swarm(lab, "volume", "create", "empty")
    with node2_drained(lab, "empty"):
        wait_content(lab, "empty", "/data/log", "node2\nnode1\n")


def test_copy_with_a_file_blocks_a_move_until_it_is_removed(lab):
    swarm(lab, "run", "--rm", "--pull", "never", "--network", "none", "-v", "taken:/data", "busybox:1",
          "touch", "/data/mine")
    create_writer(lab, "taken", "source=taken")
    with node2_drained(lab, "taken"):
        refusal = wait_refusal(lab, "already has a volume named taken")
        swarm(lab, "volume", "rm", "node1/taken")
        # If node1 has reported the volume before the file existed, the move begins and node1 itself refuses it.
        if "update the node or the service to try again" in refusal:
            swarm(lab, "service", "update", "--detach", "--label-add", "attempt=2", "taken")
        else:
            assert 'if you do not need its data, run "swarm volume rm node1/taken"' in refusal
        wait_content(lab, "taken", "/data/log", "node2\nnode1\n")


def test_folder_is_moved_by_the_steps_that_the_refusal_names(lab, tmp_path):
    """The nodes of a lab share the folder, so it needs no copy."""
    create_writer(lab, "folder", f"type=bind,source={tmp_path}", "--label", "swarm.lost-volume=wait")
    with node2_drained(lab, "folder"):
        refusal = wait_refusal(lab, "stop the service, copy the path to another node")
        assert "swarm.mount./data=disposable" in refusal
        swarm(lab, "service", "stop", "folder")
        log = (tmp_path / "log").read_text()  # a task whose write was not yet known has been restarted
        assert set(log.split()) == {"node2"}
        swarm(lab, "volume", "use", f"node1/{tmp_path}")
        assert not lab.running("folder")
        swarm(lab, "service", "start", "folder")
        wait_content(lab, "folder", "/data/log", log + "node1\n")


def test_unwritten_files_of_a_project_do_not_block_a_drain(lab, tmp_path):
    """With them, more volumes belong together than one move can take."""
    files = {f"conf/{service}{i}": str(i) for service in "ab" for i in range(17)}
    services = {service: {"image": "busybox:1", "command": "sleep 100000", "stop_grace_period": "0s",
                          "deploy": {"update_config": {"monitor": "1ms"}},
                          "volumes": [*(f"./conf/{service}{i}:/conf/{i}" for i in range(17)), "./data:/data"]}
                for service in "ab"}
    project_folder.commit(tmp_path, {"compose.yaml": json.dumps({"services": services}), "data/seed": "", **files})
    swarm(lab, "deploy", "shop", cwd=tmp_path)
    task, = lab.running("shop_a")
    source = f"node{lab.number_of(task['NodeID'])}"
    pathlib.Path(inside(task, "/data/table")).write_text("rows")
    try:
        swarm(lab, "node", "update", "--availability", "drain", "--wait", source)
        for name in "shop_a", "shop_b":
            wait_content(lab, name, "/data/table", "rows")
            wait_content(lab, name, "/conf/16", "16")
            assert lab.running(name)[0]["NodeID"] != task["NodeID"]
    finally:
        swarm(lab, "stack", "rm", "shop")
        swarm(lab, "node", "update", "--availability", "active", source)


def test_replicas_share_a_copy_by_the_command_that_the_refusal_names(lab):
    create_writer(lab, "pair", "source=pair")
    swarm(lab, "service", "update", "--detach", "--constraint-rm", "node.hostname==node2", "--replicas", "2",
          "--replicas-max-per-node", "1", "pair")
    wait_for("a replica on each node", lambda: len(lab.running("pair")) == 2)
    swarm(lab, "service", "update", "--detach", "--constraint-add", "node.hostname==node1",
          "--replicas-max-per-node", "0", "pair")
    wait_refusal(lab, 'run "swarm volume use --from node2 node1/pair"')
    swarm(lab, "volume", "use", "--from", "node2", "node1/pair")
    wait_content(lab, "pair", "/data/log", "node1\nnode1\n", "node1\nnode1\n")
    swarm(lab, "service", "rm", "pair")


@pytest.mark.parametrize("body, status, text", (
    ({"Volume": "node1/a\"\n<b>", "Node": "node2"}, 404, "does not report a named volume a\"\n<b>"),
    ({"Volume": "data"}, 400, "Node"),
    ({"Volume": "data", "Node": "node2", "Force": True}, 400, "Force"),
    ({"Volume": "data", "Node": "node2", "MaxPause": -1}, 400, "MaxPause"),
))
def test_invalid_request_is_refused(lab, body, status, text):
    with pytest.raises(ApiError) as e:
        lab.api("POST", "/nodes/volumes/moves", body)
    assert e.value.status == status and text in e.value.message


def test_user_repeats_a_move_that_a_restore_has_lost_by_choosing_the_copy(lab, tmp_path):
    """The swarm is restored on the same manager, so this test comes last."""
    def constrain(*constraints):
        lab.update("files", lambda spec: spec["TaskTemplate"].update(Placement={"Constraints": list(constraints)}))

    def runs_with_its_data():
        return [t for t in lab.running("files") if os.path.exists(inside(t, "/data/written"))]

    lab.create("files", Placement={"Constraints": ["node.hostname==node2"]}, ContainerSpec={
        "Image": "busybox:1", "Command": ["sleep", "100000"], "StopSignal": "SIGKILL",
        "Mounts": [{"Type": "volume", "Source": "files", "Target": "/data"}]})
    pathlib.Path(inside(lab.wait_running("files", 1)[0], "/data/written")).touch()
    constrain()
    key = swarm(lab, "backup", str(tmp_path / "backup")).stdout
    swarm(lab, "volume", "move", "node2/files", "node1")
    swarm(lab, "leave", "--force")
    swarm(lab, "restore", "--advertise-addr", lab.ip(1), str(tmp_path / "backup"), stdin=key)
    wait_for("the advice", lambda: "swarm volume use NODE/files" in str(lab.tasks("files")), 90)
    swarm(lab, "volume", "use", "node1/files")
    wait_for("the task on the target", runs_with_its_data, 90)
    assert "files" not in [v["Name"] for v in lab.api("GET", "/volumes", node=2)["Volumes"]]
    constrain("node.hostname==node2")
    wait_for("the task on the source", lambda: runs_with_its_data()
             and "files" in [v["Name"] for v in lab.api("GET", "/volumes", node=2)["Volumes"]])
