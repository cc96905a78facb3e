# SPDX-License-Identifier: Apache-2.0
"""The node's side of backups, through its routes and without restic: captures, their commands, and restores."""
import contextlib
import io
import json
import os
import pathlib
import signal
import subprocess
import tarfile

import pytest

from helpers.cli import swarm
from helpers.lab import ApiError, Lab, UnixHTTP, wait_for
from helpers.task_files import QUICK
from helpers.volume_archives import TAR, archive, create, directory, fill, snapshot

WORKER = 2
NODE = "/nodes/node2"
# /a/n is never behind /b/n, and at most one line ahead.
COUNTER = "exec 3>>/a/n 4>>/b/n; while :; do echo >&3; echo >&4; usleep 200; done"
GRACEFUL = "cat /a/value >>/a/seen; trap 'echo $0 >>/a/stopped; exit 0' TERM; sleep 9999 & wait"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    lab = Lab("capture")
    lab.policy = tmp_path_factory.mktemp("policy") / "policy.conf"
    lab.env["SWARMD_POLICY"] = str(lab.policy)
    try:
        lab.up(2, managers=1)
        lab.images("busybox")
        lab.images("busybox", node=WORKER)
        yield lab
    finally:
        lab.down()


@pytest.fixture
def lab(cluster):
    yield cluster
    cluster.policy.unlink(missing_ok=True)
    for found in cluster.api("GET", "/services"):
        cluster.api("DELETE", f"/services/{found['ID']}")


@contextlib.contextmanager
def post(lab, path, body=None):
    with contextlib.closing(UnixHTTP(lab.sock(1), 60)) as connection:
        connection.request("POST", NODE + path, body)
        yield connection.getresponse()


def start_capture(lab, *names, previous=None):
    known = {v["Name"]: v["Fingerprint"] for v in previous["Volumes"]} if previous else {}
    return post(lab, "/captures", json.dumps({"Volumes": [{"Name": n, "Fingerprint": known.get(n)} for n in names]}))


def capture(lab, *names, previous=None):
    with start_capture(lab, *names, previous=previous) as response:
        return json.loads(response.read().splitlines()[-1])


def export(lab, made, name):
    return lab.api("POST", f"{NODE}/captures/{made['ID']}/volumes/{name}/export")


def captured_file(lab, made, name, path):
    with tarfile.open(fileobj=io.BytesIO(export(lab, made, name))) as tar:
        return tar.extractfile("./" + path).read()


def stage(lab, restore, name, tar):
    with post(lab, f"/volumes/{name}/stage?restore={restore}", tar) as response:
        assert response.status == 204, response.read()


def commit(lab, restore, *volumes):
    done = lab.api("POST", f"{NODE}/restores/{restore}/commit", {"Volumes": volumes})
    return {v["Name"]: v["Kept"] for v in done["Committed"]}


def service(lab, name, script, *options, **mounts):
    swarm(lab, "service", "create", *QUICK, "--name", name, "--constraint", "node.hostname==node2", *options,
          *(f"--mount=target=/{target},source={source}" for target, source in mounts.items()),
          "busybox:1", "sh", "-c", script, name)
    return lab.wait_running(name, 1)[0]


def labels(**values):
    return [f"--label=swarm.backup.{key.replace('_', '-')}={value}" for key, value in values.items()]


def excluded(lab):
    return {v["Name"]: v["Cause"] for v in lab.api("GET", f"{NODE}/captures/plan")["Excluded"]}


def assert_no_copy_remains(top):
    wait_for("the removal of the copy", lambda: not list(top.parents[1].glob(".new-*")))


def assert_grows(path):
    size = wait_for("the file", lambda: path.exists() and path.stat().st_size)
    wait_for("the container to write", lambda: path.stat().st_size > size, 10)


def test_capture_keeps_everything_and_is_not_repeated(lab, tmp_path):
    top = create(lab, "rich", WORKER)
    fill(top)
    made = wait_for("a fingerprint", lambda: (c := capture(lab, "rich"))["Volumes"][0]["Fingerprint"] and c, 5)
    subprocess.run([*TAR, "-xp", "-C", tmp_path], input=export(lab, made, "rich"), check=True, timeout=60)

    def without_holes(files):  # the copy has them in units of 64 KiB
        return {name: [*row[:-1], row[-1] and row[-1][0]] for name, row in files.items()}
    assert without_holes(snapshot(tmp_path)) == without_holes(snapshot(top))
    assert len(export(lab, made, "rich")) < 1 << 20
    again = capture(lab, "rich", previous=made)
    assert again["Volumes"][0]["Unchanged"] and again["PauseMs"] == 0
    with pytest.raises(ApiError, match="no longer has the local copy"):
        export(lab, made, "rich")
    assert_no_copy_remains(top)


def test_volumes_of_a_task_are_copied_as_of_one_instant(lab):
    top = create(lab, "first", WORKER, ballast=os.urandom(8 << 20))
    service(lab, "counter", COUNTER, a="first", b="second", c="certs,readonly")
    assert_grows(top / "n")
    groups = lab.api("GET", f"{NODE}/captures/plan")["Groups"]
    assert ["first", "second"] in groups and ["certs"] in groups
    for _ in range(3):
        acknowledged = (top / "n").stat().st_size
        made = capture(lab, "first", "second")
        assert made["PauseMs"] > 0 and not made["Warnings"]
        assert_grows(top / "n")  # before the upload
        first, second = (len(captured_file(lab, made, name, "n")) for name in ("first", "second"))
        assert first >= acknowledged and first - second in (0, 1)
    lab.api("DELETE", f"{NODE}/captures/{made['ID']}")
    assert_no_copy_remains(top)


def test_labels_and_the_policy_decide_what_is_copied(lab):
    lab.api("POST", "/volumes/create", {"Name": "cache", "Labels": {"swarm.backup": "off"}}, node=WORKER)
    lab.api("POST", "/volumes/create", {"Name": "ram", "DriverOpts": {"type": "tmpfs", "device": "tmpfs"}}, node=WORKER)
    create(lab, "logs", WORKER)
    task = service(lab, "labeled", COUNTER, a="logs,volume-label=swarm.backup=live", b="plain")
    assert_grows(directory(lab, "logs", WORKER) / "n")
    made = capture(lab, "logs")
    assert made["Volumes"][0]["Live"] and made["PauseMs"] == 0 and captured_file(lab, made, "logs", "n")
    swarm(lab, "service", "update", "--detach", "--label-add", "swarm.backup=off", "labeled")
    wait_for("the label to reach the node", lambda: "plain" in excluded(lab), 10)
    assert [t["ID"] for t in lab.running("labeled")] == [task["ID"]]
    lab.policy.write_text("exec = true\n")
    assert excluded(lab).items() >= {"cache": "label", "ram": "options", "plain": "label", "logs": "policy"}.items()
    assert "volume-transfer" in capture(lab, "logs")["message"]
    lab.policy.write_text("volume-transfr = true\n")
    with pytest.raises(ApiError, match="policy.conf"):
        excluded(lab)


def test_mount_inside_a_volume_is_reported(lab):
    inner = create(lab, "outer", WORKER) / "wal"
    inner.mkdir()
    lab.run("exec", WORKER, "--", "mount", "-t", "tmpfs", "none", inner)
    try:
        assert "mounted inside volume outer was not saved" in capture(lab, "outer")["Warnings"][0]
    finally:
        lab.run("exec", WORKER, "--", "umount", inner)


def test_commands_run_before_and_after(lab):
    service(lab, "hooked", "sleep 9999", a="hooked", *labels(
        before="echo before >/a/log; . /a/script", after='["sh", "-c", "echo after >>/a/log"]'))
    top = directory(lab, "hooked", WORKER)

    def after_has_run():
        return (top / "log").read_text() == "before\nafter\n"
    (top / "script").write_text("true\n")
    assert captured_file(lab, capture(lab, "hooked"), "hooked", "log") == b"before\n" and after_has_run()
    (top / "script").write_text("echo no such table >&2; exit 3\n")
    assert capture(lab, "hooked")["Error"].endswith(": exit status 3: no such table")
    wait_for("the command after a failure", after_has_run, 10)
    (top / "script").write_text("sleep 999\n")
    with start_capture(lab, "hooked"):
        wait_for("the first command", lambda: (top / "log").read_text() == "before\n", 10)
    wait_for("the command after a disconnect", after_has_run, 10)
    lab.policy.write_text("volume-transfer = true\n")
    assert "exec = true" in capture(lab, "hooked")["Error"]


def test_restore_restarts_the_users_and_keeps_the_replaced_files(lab):
    top = create(lab, "data", WORKER, value=b"new\n")
    task = service(lab, "task", GRACEFUL, "--restart-condition=none", "--stop-grace-period=30s", "--exclusive",
                   a="data")
    lab.docker("run", "-d", "--rm", "--name=alone", "-v", "data:/a", "busybox:1", "sh", "-c", GRACEFUL, "alone",
               node=WORKER)
    lab.docker("create", "--name=created", "-v", "data:/a", "busybox:1", "cat", "/a/value", node=WORKER)
    stage(lab, "r1", "data", archive(value=b"old\n"))
    assert (top / "value").read_text() == "new\n"
    kept = commit(lab, "r1", {"Name": "data"})["data"]
    assert sorted((directory(lab, kept, WORKER) / "stopped").read_text().split()) == ["alone", "task"]
    assert excluded(lab)[kept] == "label"
    wait_for("both users", lambda: (top / "seen").exists() and (top / "seen").read_text() == "old\nold\n", 10)
    assert lab.docker("start", "-a", "created", node=WORKER).stdout == "old\n"
    assert lab.wait_running("task", 1)[0]["ID"] == task["ID"]

    stage(lab, "r1", "data", archive(value=b"old\n"))
    assert commit(lab, "r1", {"Name": "data"}) == {"data": kept} and (top / "seen").exists()
    assert not (top / "stopped").exists()
    lab.docker("rm", "-f", "alone", "created", node=WORKER)
    assert_no_copy_remains(top)


def test_restore_of_a_removed_volume_brings_back_its_labels(lab):
    lab.api("POST", "/volumes/create", {"Name": "gone", "Labels": {"a": "\u00e9"}}, node=WORKER)
    volume, = capture(lab, "gone")["Volumes"]
    lab.api("DELETE", "/volumes/gone", node=WORKER)
    with pytest.raises(ApiError, match="no longer has the staged files"):
        commit(lab, "r2", volume)
    stage(lab, "r2", "gone", archive(value=b"x"))
    with pytest.raises(ApiError, match="400.*Labels of type string"):
        commit(lab, "r2", {"Name": "gone", "Labels": {"a": 1}})
    assert commit(lab, "r2", volume) == {"gone": ""}
    assert lab.api("GET", "/volumes/gone", node=WORKER)["Labels"] == {"a": "\u00e9"}


def slow_to_copy(lab, name, *options):
    """A service whose final pass must read a large open file."""
    top = create(lab, name, WORKER, n=b"x" * (400 << 20))
    service(lab, name, COUNTER, *options, a=name, b=f"{name}-b")
    assert_grows(top / "n")
    return top


@pytest.mark.slow
def test_limits_of_the_pause_and_of_commands(lab):
    top = slow_to_copy(lab, "limited", *labels(max_pause="5ms"))
    assert "the pause would take about" in capture(lab, "limited")["Error"]
    wait_for("a pause that is cut short", lambda: "took longer" in capture(lab, "limited-b").get("Error", ""), 10)
    assert_grows(top / "n")
    assert_no_copy_remains(top)
    service(lab, "hanging", "sleep 9999", *labels(before="sleep 999", timeout="1s"), a="hanging")
    assert "swarm.backup.timeout" in capture(lab, "hanging")["Error"]


@pytest.mark.slow
@pytest.mark.parametrize("program, node, signo, at", (
    ("swarmd", WORKER, signal.SIGKILL, "copying"), ("swarmd", WORKER, signal.SIGKILL, "paused"),
    ("swarmd", WORKER, signal.SIGTERM, "paused"), ("swarm-manager", 1, signal.SIGKILL, "paused")))
def test_kill_leaves_nothing_paused_or_behind(lab, program, node, signo, at):
    name = f"{program}-{signo.value}-{at}"
    top = slow_to_copy(lab, name, *labels(before="touch /a/locked", after="rm /a/locked"))
    pid = lab.pid(program, node)
    with start_capture(lab, name) as response:
        assert any(json.loads(line).get("Stage") == at for line in response)
        os.kill(pid, signo)
        wait_for("the exit", lambda: lab.pid(program, node) != pid)
        assert_grows(top / "n")
    if program == "swarmd":
        lab.run("start", node)
    wait_for("the command after", lambda: not (top / "locked").exists(), 20)
    assert_no_copy_remains(top)
    wait_for("the node's session", lambda: excluded(lab) is not None)
    os.truncate(top / "n", 0)


@pytest.mark.slow
def test_disk_is_never_filled(tmp_path):
    lab = Lab("captureroom")
    disk = pathlib.Path("/var/tmp", lab.name)
    lab.env["SWARM_LAB_DATA"] = str(disk)
    with contextlib.ExitStack() as stack:
        disk.mkdir()
        stack.callback(disk.rmdir)
        subprocess.run(["mkfs.ext4", "-qm0", tmp_path / "disk", "400M"], check=True, timeout=60)
        stack.callback((tmp_path / "disk").unlink)
        subprocess.run(["mount", "-o", "loop", tmp_path / "disk", disk], check=True, timeout=60)
        stack.callback(subprocess.run, ["umount", "-l", disk], check=True, timeout=60)
        stack.callback(lab.down)
        lab.up(2, managers=1)

        def free_mib():
            return os.statvfs(disk).f_bavail * os.statvfs(disk).f_frsize >> 20
        top = create(lab, "big", WORKER, file=b"x" * (free_mib() // 2 << 20))
        assert "no room for the local copy: it needs" in capture(lab, "big")["Error"]
        with pytest.raises((AssertionError, ConnectionError)):
            stage(lab, "r", "big", archive(file=b"y" * (free_mib() - 2 << 20)))
        assert_no_copy_remains(top)
        os.truncate(top / "file", 50 << 20)
        wait_for("free space", lambda: not list(top.parents[1].glob(".gone-*")))
        made = capture(lab, "big")
        (top / "growing").write_bytes(b"z" * (free_mib() - 5 << 20))
        assert_no_copy_remains(top)
        with pytest.raises(ApiError, match="no longer has the local copy"):
            export(lab, made, "big")
        with pytest.raises(ApiError, match="the disk is almost full"):
            lab.api("DELETE", f"{NODE}/captures/{made['ID']}")
