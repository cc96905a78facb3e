# SPDX-License-Identifier: Apache-2.0
"""Backs up a busy swarm and restores it on other machines. Nodes 1 and 2 are managers, 3 is a worker, 4 and 5 are
new."""
import json
import os
import pathlib
import re
import subprocess

import pytest

from helpers import cli
from helpers.lab import make_lab, wait_for
from helpers.project_folder import write
from helpers.steps import step
from helpers.task_files import inside
from helpers.writers import Writer

KEY = re.compile(r"SWMKEY-1-[A-Za-z0-9+/]{43}")
WEB = ("--network", "inner", "--stop-signal", "KILL", "--restart-delay", "100ms", "busybox:1", "httpd", "-f", "-h", "/")
MOUNTED = os.urandom(600_000)  # compression leaves it as it is


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    lab = make_lab("backup", 5, join=False)
    lab.folder = tmp_path_factory.mktemp("backup")
    yield lab
    lab.down()


def swarm(lab, node, *words, stdin=b"", ok=True):
    r = cli.swarm(lab, *words, node=node, stdin=stdin, fails=not ok, cwd=lab.folder)
    return r.stdout if ok else r.stderr.decode()


def objects(lab, node):
    """Returns the objects as inspect shows them, including versions and timestamps."""
    found = {path: lab.api("GET", path, node=node) for path in ("/services/web", "/secrets", "/configs/words")}
    network, cluster = lab.api("GET", "/networks/inner", node=node), lab.api("GET", "/swarm", node=node)
    return found, [network[k] for k in ("Id", "IPAM", "Options")], [cluster[k] for k in ("ID", "Spec", "JoinTokens")]


def hosts(lab, node):
    return {n["Description"]["Hostname"]: n["Status"]["State"] for n in lab.nodes(node)}


def fetch(lab, task, url):
    r = lab.inside(task["Status"]["ContainerStatus"]["PID"], "timeout", "3", "wget", "-qO-", url)
    if r.returncode != 0:
        raise OSError(r.stderr)
    return r.stdout


@step()
def test_follower_writes_a_backup_under_load(lab):
    lab.docker("swarm", "init", "--advertise-addr", lab.ip(1))
    for node, role in ((2, "Manager"), (3, "Worker")):
        lab.docker("swarm", "join", "--token", lab.api("GET", "/swarm")["JoinTokens"][role], lab.ip(1), node=node)
    lab.docker("network", "create", "-d", "overlay", "inner")
    lab.docker("secret", "create", "key", "-", stdin="the secret")
    lab.docker("config", "create", "words", "-", stdin="the config")
    lab.docker("node", "update", "--label-add", "room=cellar", "node2")
    lab.docker("service", "create", "-d", "--name", "web", "--replicas", "3", "--secret", "key", "-p", "8086:80", *WEB)
    project = lab.folder.with_name("backup-project")
    write(project, {"file": MOUNTED, "compose.yaml": json.dumps({"services": {"reader": {
        "image": "busybox:1", "command": "sleep 100000", "volumes": ["./file:/file:ro"], "deploy": {"replicas": 0}}}})})
    cli.swarm(lab, "deploy", "site", cwd=project)
    lab.kept = next(t for t in lab.wait_running("web", 3, 60) if lab.number_of(t["NodeID"]) == 3)
    lab.then, lab.image = objects(lab, 1), swarm(lab, 1, "image", "save", "busybox:1")
    for node in (1, 2):
        swarm(lab, node, "image", "load", stdin=lab.image)
        lab.docker("tag", "busybox:1", f"given:{node}", node=node)
    with Writer(lab, [1]) as writer:
        lab.written = writer.wait_for_more(20)
        (lab.folder / "key").write_bytes(swarm(lab, 2, "backup", "good"))
    assert sorted(os.listdir(lab.folder)) == ["good", "key"] and (lab.folder / "good").stat().st_mode & 0o77 == 0
    assert not re.search(b"the secret|cellar|SQLite", (lab.folder / "good").read_bytes())
    log = [path for path in pathlib.Path(f"/var/lib/swarm-lab/{lab.name}/2").glob("**/raft/*") if path.is_file()]
    assert log and not any(MOUNTED[100:132] in path.read_bytes() for path in (*log, lab.folder / "good"))


@step(test_follower_writes_a_backup_under_load)
def test_failed_backup_keeps_the_previous_file(lab):
    good = (lab.folder / "good").read_bytes()
    assert "not a swarm manager" in swarm(lab, 3, "backup", "--key-file", "key", "good", ok=False)
    assert "its own key" in swarm(lab, 1, "backup", "--key-file", "key", "./key", ok=False)
    assert "snapshot ls" in swarm(lab, 3, "backup", "ls", ok=False)
    assert "nowhere/good" in swarm(lab, 1, "backup", "nowhere/good", ok=False)
    assert (lab.folder / "good").read_bytes() == good and sorted(os.listdir(lab.folder)) == ["good", "key"]


@step(test_follower_writes_a_backup_under_load)
def test_save_key_never_loses_a_key(lab, tmp_path):
    key, backup = tmp_path / "key", tmp_path / "backup"
    assert "another for the backup" in swarm(lab, 1, "backup", "--save-key", key, "-", ok=False)
    assert b"SWMKEY" not in swarm(lab, 1, "backup", "--save-key", key, backup)
    first = key.read_text()
    assert KEY.match(first) and key.stat().st_mode & 0o77 == 0
    assert "not a swarm manager" in swarm(lab, 3, "backup", "--save-key", key, backup, ok=False)
    assert "its own key" in swarm(lab, 1, "backup", "--save-key", key, f"{tmp_path}/./key", ok=False)
    assert "nowhere/backup" in swarm(lab, 1, "backup", "--save-key", key, "nowhere/backup", ok=False)
    assert key.read_text() == first
    swarm(lab, 1, "backup", "--save-key", key, backup)
    assert (tmp_path / "key.1").read_text() == first != key.read_text()
    second = key.read_text()
    assert "would replace a key" in swarm(lab, 1, "backup", "--save-key", key, tmp_path / "key.2", ok=False)
    assert (tmp_path / "key.2").read_text() == second


@step(test_follower_writes_a_backup_under_load)
def test_restore_of_a_damaged_or_foreign_file_changes_nothing(lab):
    good, key = (lab.folder / "good").read_bytes(), KEY.search((lab.folder / "key").read_text()).group()
    state = f"/var/lib/swarm-lab/{lab.name}/4"
    before = sorted(os.listdir(state))
    for data, why in ((good[:-1], "damaged"), (good[:900] + bytes([good[900] ^ 1]) + good[901:], "damaged"),
                      (good.replace(b"\n", b"\r\n"), "damaged"), (b"", "not written by"),
                      (b"x" * 999, "not written by")):
        (lab.folder / "bad").write_bytes(data)
        assert why in swarm(lab, 4, "restore", "--key-file", "key", "bad", ok=False)
        daemon = subprocess.run(["curl", "-s", "--unix-socket", lab.sock(4), "-H", "X-Backup-Key: " + key,
                                 "--data-binary",
                                 "@-", "http://swarm/swarm/restore"], input=data, capture_output=True, timeout=60)
        assert why in daemon.stdout.decode()
    assert "does not open" in swarm(lab, 4, "restore", "good", stdin=b"SWMKEY-1-" + b"A" * 43, ok=False)
    assert "nosuchif" in swarm(lab, 4, "restore", "--key-file", "key", "--listen-addr", "nosuchif:x", "good", ok=False)
    assert "already part of a swarm" in swarm(lab, 3, "restore", "--key-file", "key", "good", ok=False)
    assert sorted(os.listdir(state)) == before
    assert lab.api("GET", "/info", node=4)["Swarm"]["LocalNodeState"] == "inactive"


@step(test_follower_writes_a_backup_under_load)
def test_restore_on_a_new_machine_keeps_the_surviving_worker(lab):
    """The worker's state is newer than the backup: it has later tasks, network tables and keys."""
    swarm(lab, 1, "update", "--rotate-data-keys", "--autolock")
    wait_for("a new key of the node that wrote the backup", lambda: "certificate renewed" in lab.log(2))
    lab.docker("service", "create", "-d", "--name", "later", "--replicas", "3", *WEB)
    lab.wait_running("later", 3, 60)
    for node in (1, 2):
        lab.run("kill", node, "all")
    swarm(lab, 4, "image", "load", stdin=lab.image)
    said = swarm(lab, 4, "restore", "--advertise-addr", lab.ip(4), "good", stdin=(lab.folder / "key").read_bytes())
    assert f"swarm join {lab.ip(4)}:2377" in said.decode()
    assert objects(lab, 4) == lab.then
    assert lab.written <= {c["Spec"]["Name"] for c in lab.api("GET", "/configs", node=4)}
    wait_for("both nodes", lambda: hosts(lab, 4) == {"node3": "ready", "node4": "ready"}, 60)
    for name in ("given:1", "given:2"):  # tagged on a lost manager, and on the one that this machine replaces
        wait_for(name, lambda: lab.api("GET", f"/distribution/{name}/json", node=4))
    wait_for("what came later goes", lambda: "later" not in lab.docker("ps", node=3).stdout, 60)
    lab.docker("service", "create", "-d", "--name", "new", "--secret", "key",
               "--constraint", "node.labels.room==cellar",
               *WEB, node=4)
    wait_for("it is reached from the worker",
             lambda: fetch(lab, lab.kept, "http://new/run/secrets/key") == "the secret", 60)
    wait_for("all tasks", lambda: sum(lab.docker("ps", node=n).stdout.count(" web.") for n in (3, 4)) == 3, 60)
    assert lab.kept["ID"] in {t["ID"] for t in lab.wait_running("web", 3, 60, node=4)}


@step(test_restore_on_a_new_machine_keeps_the_surviving_worker)
def test_restore_with_autolock_and_no_surviving_node(lab):
    key = swarm(lab, 4, "update", "--autolock")
    assert "omit --save-key" in swarm(lab, 4, "backup", "--save-key", "unlock", "locked", ok=False)
    assert not (lab.folder / "unlock").exists()
    data, then = swarm(lab, 4, "backup", "-"), objects(lab, 4)
    for node in (3, 4):
        lab.run("kill", node, "all")
    swarm(lab, 5, "image", "load", stdin=lab.image)
    (lab.folder / "key").write_text(key.decode(), encoding="utf-8-sig")
    swarm(lab, 5, "restore", "--advertise-addr", lab.ip(5), "--key-file", "key", "-", stdin=data)
    lab.docker("node", "rm", "--force", "node3", node=5)
    lab.run("kill", 5, "all")
    lab.run("start", 5)
    swarm(lab, 5, "unlock", stdin=key)
    assert objects(lab, 5) == then
    wait_for("all tasks", lambda: lab.docker("ps", node=5).stdout.count(" web.") == 3, 60)
    wait_for("an answer", lambda: lab.get(5, 8086, "/run/secrets/key") == "the secret")
    swarm(lab, 5, "service", "scale", "site_reader=1")
    assert pathlib.Path(inside(lab.wait_running("site_reader", 1, node=5)[0], "/file")).read_bytes() == MOUNTED


@step(test_restore_with_autolock_and_no_surviving_node)
def test_former_manager_joins_the_restored_swarm(lab):
    lab.run("start", 1)
    wait_for("it has left", lambda: lab.docker("swarm", "leave", "--force", check=False).returncode == 0, 60)
    lab.docker("swarm", "join", "--token", lab.then[2][2]["Manager"], lab.ip(5))
    wait_for("two managers", lambda: [n["ManagerStatus"]["Reachability"] for n in lab.nodes()] == ["reachable"] * 2)
