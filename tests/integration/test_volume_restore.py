# SPDX-License-Identifier: Apache-2.0
"""swarm volume restore, with restic and a REST server. node1 to node3 are managers, and node4 is a worker."""
import contextlib
import os
import pathlib
import re
import shutil
import signal
import subprocess
import threading

import pytest

from helpers import snapshots
from helpers.cli import SWARM, swarm
from helpers.lab import make_lab, wait_for
from helpers.moving_database import Database
from helpers.task_files import QUICK, inside, wait_content

WORKER = 4


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    lab = make_lab("volumerestore", WORKER, managers=3)
    try:
        assert "has no backups" in refusal(lab, "data")
        with snapshots.RestServer(lab, snapshots.quick_repository(tmp_path_factory.mktemp("restic"))) as lab.server:
            snapshots.schedule(lab, lab.server.url)
            yield lab
    finally:
        lab.down()


@pytest.fixture
def lab(cluster):
    yield cluster
    for found in cluster.api("GET", "/services"):
        cluster.api("DELETE", f"/services/{found['ID']}")


def restore(lab, *args):
    return swarm(lab, "volume", "restore", *args, node=2).stdout


def refusal(lab, *args):
    r = swarm(lab, "volume", "restore", *args, check=False)
    assert r.returncode == 1, r
    return r.stderr


def files(lab, name, node=WORKER):
    return pathlib.Path(lab.api("GET", f"/volumes/{name}", node=node)["Mountpoint"])


def service(lab, name, *options, command=("sleep", "9999")):
    """It starts on the worker with the volume @name in /data, and has no constraint afterwards."""
    swarm(lab, "service", "create", *QUICK, "--name", name, "--constraint", "node.hostname==node4", *options,
          "--label", "swarm.lost-volume=wait", "--mount", f"source={name},target=/data", "busybox:1", *command)
    lab.wait_running(name, 1)
    lab.update(name, lambda spec: spec["TaskTemplate"]["Placement"].pop("Constraints"))
    (files(lab, name) / "value").write_text("saved")
    return files(lab, name) / "value"


def last_restore(lab):
    return lab.api("GET", "/nodes/volumes/restores")[-1]


def wait_connected(lab, node):
    wait_for(f"the session of node{node}", lambda: lab.api("GET", f"/nodes/node{node}/captures/plan"), 60)


def test_restore_in_place_under_a_new_name_and_on_another_node(lab):
    swarm(lab, "secret", "create", "key", "-", stdin="x")
    value = service(lab, "site", "--publish=8000:80", "--secret=key", "--health-cmd=cat /run/secrets/key",
                    "--health-interval=200ms", command=("httpd", "-f", "-h", "/data"))
    first = snapshots.create(lab)
    value.write_text("later")
    snapshots.create(lab)
    value.write_text("broken")
    assert "no backup has the volume sight" in refusal(lab, "sight")
    assert "must not be empty" in refusal(lab, "--name=", "site")

    assert "Restored copy on node4 as of " in restore(lab, "--at", first, "--name", "copy", "site")
    assert (files(lab, "copy") / "value").read_text() == "saved" and value.read_text() == "broken"

    kept, = re.findall(r"swarm volume rm node4/(\S+)", restore(lab, "site"))
    wait_for("the restored page", lambda: lab.get(1, 8000, "/value") == "later", 15)
    assert (files(lab, kept) / "value").read_text() == "broken" and len(lab.tasks("site")) == 1
    assert kept in swarm(lab, "volume", "restores").stdout.splitlines()[1]
    swarm(lab, "volume", "rm", f"node4/{kept}")

    assert "node4/site is outdated" in restore(lab, "--at", first, "--node", "node2", "site")
    wait_for("the page from the other node", lambda: lab.get(1, 8000, "/value") == "saved", 15)
    assert value.read_text() == "later"


def test_restore_waits_until_the_task_is_healthy(lab):
    value = service(lab, "slow", "--health-cmd=test -e /data/ready", "--health-interval=100ms",
                    "--health-retries=9999", command=(
                        "sh", "-c", "cd /data; sleep 1; test -e damaged || touch ready; exec sleep 9999"))
    value.with_name("ready").unlink()
    snapshots.create(lab)
    for node in WORKER, 3:
        output = restore(lab, f"--node=node{node}", "slow")
        assert [lab.number_of(t["NodeID"]) for t in lab.running("slow")] == [node]
        assert "slow.1: waiting for the task to run" in output
    (files(lab, "slow", 3) / "ready").rename(files(lab, "slow", 3) / "damaged")
    snapshots.create(lab)
    assert "the restore succeeded, but task slow.1 is not running" in refusal(lab, "--wait-timeout=1s", "slow")


@pytest.mark.slow
def test_failure_of_the_command_after_the_copy_is_a_problem_but_keeps_the_backup(lab):
    value = service(lab, "hooked", "--label=swarm.backup.after=cat /data/unlock")
    assert "was written, but" in swarm(lab, "snapshot", "create", check=False).stderr
    assert "on node node4: the command of swarm.backup.after failed in hooked.1." in snapshots.status(lab)["Problem"]
    restore(lab, "--name", "unhooked", "hooked")
    value.with_name("unlock").touch()
    snapshots.create(lab)
    assert not snapshots.status(lab).get("Problem")


def test_backup_status_follows_a_moved_volume(lab):
    def listed():
        return {f"{v['Hostname']}/{v['Name']}": v.get("SavedAt") or v.get("Excluded")
                for v in snapshots.status(lab)["Volumes"] if v["Name"].startswith("moved")}

    value = service(lab, "moved")
    snapshots.create(lab)
    saved = listed()["node4/moved"]
    value.write_text("broken")
    assert swarm(lab, "volume", "move", "moved", "node2").stderr == ""
    kept, = re.findall(r"swarm volume rm (node2/\S+)", restore(lab, "moved"))
    assert (files(lab, "moved", 2) / "value").read_text() == "saved"
    reason = 'it holds the files that "swarm volume restore" replaced'
    wait_for("the kept volume", lambda: kept in listed())
    assert listed() == {"node2/moved": saved, kept: reason}
    snapshots.create(lab)
    assert listed()[kept] == reason
    swarm(lab, "volume", "rm", kept)
    wait_for("the removal", lambda: kept not in listed())


@contextlib.contextmanager
def stalled_download(lab):
    """Yields a function that waits until restic is blocked while it reads the volume."""
    reached, resume = threading.Event(), threading.Event()

    def intercept(method, kind, _):
        if (method, kind) == ("GET", "data") and not reached.is_set() and last_restore(lab)["Stage"] == "restoring":
            reached.set()
            resume.wait(60)
    lab.server.intercept = intercept
    try:
        yield lambda: wait_for("the download", reached.is_set)
    finally:
        lab.server.intercept = None
        resume.set()


def kill(lab, victim):
    node = lab.leader() if victim == "swarm-manager" else WORKER
    pid = lab.pid(victim, node)
    os.kill(pid, signal.SIGKILL)
    wait_for("the exit", lambda: lab.pid(victim, node) != pid)
    if victim == "swarmd":
        lab.run("start", node)


@pytest.mark.slow
@pytest.mark.parametrize("during", ("download", "stop"))
@pytest.mark.parametrize("victim", ("swarm-manager", "swarmd"))
def test_restore_survives_its_client_and_a_kill(lab, victim, during):
    name = f"{victim}-{during}"
    value = service(lab, name, "--stop-grace-period=1m", "--restart-delay=100ms", command=(
        "sh", "-c", "trap 'touch /data/stopping; sleep 1; exit' TERM; sleep 9999 & wait"))
    snapshots.create(lab)
    value.write_text("broken")
    with stalled_download(lab) as wait_stalled:
        with subprocess.Popen([SWARM, "-H", "unix://" + lab.sock(1), "volume", "restore", name],
                              stderr=subprocess.PIPE, text=True) as client:
            wait_stalled()
            client.send_signal(signal.SIGINT)
            assert "continues in the background" in client.communicate(timeout=30)[1]
        assert "already being restored" in refusal(lab, name)
        if during == "download":
            kill(lab, victim)
    if during == "stop":
        wait_for("the stop signal", value.with_name("stopping").exists)
        kill(lab, victim)
    wait_for("the end of the restore", lambda: last_restore(lab)["Stage"] in ("complete", "failed"), 40)
    assert last_restore(lab)["Error"] == ""
    wait_content(lab, name, "/data/value", "saved")
    kept, = value.parents[2].glob(f"{name}.replaced-*")
    assert (kept / "_data/value").read_text() == "broken"
    for node in range(1, WORKER + 1):
        wait_connected(lab, node)


def test_doctor_reports_a_manager_without_restic(lab):
    follower, restic = lab.leader() % 3 + 1, shutil.which("restic")
    lab.run("exec", follower, "--", "mount", "--bind", "/dev/null", restic)  # in the node's mount namespace
    try:
        r = swarm(lab, "doctor", check=False)
    finally:
        lab.run("exec", follower, "--", "umount", restic)
    assert re.findall(r"- (.*): restic is not installed", r.stdout) == [f"node{follower}"], r.stdout
    assert r.returncode == 1 and "apt-get install -y restic" in r.stdout
    assert "restic" not in swarm(lab, "doctor", check=False).stdout


@pytest.mark.slow
def test_canceled_restore_changes_nothing(lab):
    value = service(lab, "canceled")
    snapshots.create(lab)
    value.write_text("newer")
    with stalled_download(lab) as wait_stalled:
        restore(lab, "--detach", "canceled")
        wait_stalled()
        restore(lab, "--cancel", "canceled")
        wait_for("the staged files to go", lambda: not list(value.parents[2].glob(".new-*")))
    assert last_restore(lab)["Error"] == "it was canceled"
    restore(lab, "--name", "next", "canceled")
    assert value.read_text() == "newer"


@pytest.mark.slow
def test_database_of_a_dead_node_is_restored_with_the_other_volumes_of_its_task(lab):
    mounts = "--mount=source=extra,target=/extra", "--mount=source=cache,target=/cache,volume-label=swarm.backup=off"
    with contextlib.closing(Database(lab, WORKER, "--label=swarm.lost-volume=wait", *mounts)) as db:
        (files(lab, "extra") / "value").write_text("saved")
        db.start_bench()
        committed = int(db.query("select count(*) from numbered"))
        snapshots.create(lab)
        assert "name them too: extra" in refusal(lab, "pgdata")
        lab.run("kill", WORKER, "all")
        wait_for("the node to be down", lambda: lab.api("GET", "/nodes/node4")["Status"]["State"] == "down", 60)
        assert "volume cache, which is not in the backup" in restore(lab, "pgdata")
        assert db.wait_ready() != WORKER
        assert int(db.query("select count(*) from numbered")) >= committed
        assert db.query("select sum(abalance) = (select sum(delta) from pgbench_history) from pgbench_accounts") == "t"
        assert pathlib.Path(inside(db.task, "/extra/value")).read_text() == "saved"
        lab.run("start", WORKER)
        wait_connected(lab, WORKER)
        copies = lab.api("GET", "/nodes/volumes/copies?name=pgdata")
        assert {c["State"]: c["Hostname"] == "node4" for c in copies} == {"current": False, "outdated": True}
