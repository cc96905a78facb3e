# SPDX-License-Identifier: Apache-2.0
"""Backups of three managers and a worker under faults, with the system's restic and that of Debian 13.

The test's REST server holds one request of the chosen stage while something is killed. The repository is then
read with restic alone: whatever has a manifest must be intact, and partial unless it has the new data."""
import concurrent.futures
import contextlib
import hashlib
import io
import json
import os
import shutil
import signal
import tarfile
import threading
import time
from pathlib import Path

import pytest

from helpers import debian13
from helpers.cli import swarm
from helpers.lab import make_lab, wait_for
from helpers.repositories import check_part, packs
from helpers.snapshots import (NEVER, RestServer, backups, create, make_volume, manifest, quick_repository, restic,
                               schedule, status)

MANAGERS, WORKER = (1, 2, 3), 4
# For each stage: an argument of restic, and the request at which it is held. At "capture", a hook waits.
STAGES = {"state": ("cluster.backup", "POST", "data"), "image": ("image.tar", "POST", "index"), "capture": None,
          "volume": ("wal.tar", "GET", "index"), "manifest": ("manifest.json", "POST", "snapshots"),
          "check": ("check", "GET", "data"), "forget": ("forget", "DELETE", "snapshots"),
          "prune": ("--prune", "DELETE", "index")}
AFTER_MANIFEST = ("check", "forget", "prune")
HOOK = "swarm.backup.before=while [ -e /db/hold ]; do touch /db/held; sleep 0.1; done; rm -f /db/held"


@pytest.fixture(scope="module", params=("system", "debian13"))
def lab(request, tmp_path_factory):
    work = tmp_path_factory.mktemp("faults")
    (work / "restic").symlink_to(shutil.which("restic") if request.param == "system" else debian13.program("restic"))
    with pytest.MonkeyPatch.context() as m:
        m.setenv("PATH", str(work), prepend=":")
        lab = make_lab("snapf", 4)
    try:
        lab.repository, lab.round = quick_repository(work / "repository"), 0
        lab.volumes = {name: make_volume(lab, WORKER, name) for name in ("db", "wal")}
        (lab.volumes["wal"] / "segment").write_bytes(b"larger than all buffers\n" * 1000000)
        lab.images("busybox", node=WORKER)
        swarm(lab, "run", "-d", "--restart=always", "--network=none", "-v", "db:/db", "-v", "wal:/wal", "-l", HOOK,
              "busybox:1", "sleep", 99999, node=WORKER)
        with RestServer(lab, lab.repository) as lab.server:
            schedule(lab, lab.server.url, "--keep", 1)
            change_data(lab)
            create(lab)
            yield lab
    finally:
        lab.down()


def change_data(lab):
    lab.round += 1
    for directory in lab.volumes.values():
        (directory / "round").write_text(str(lab.round))


def repair(lab):
    lab.server.intercept = None
    if not lab.server.http:
        lab.server.start()
    (lab.volumes["db"] / "hold").unlink(missing_ok=True)
    for i in *MANAGERS, WORKER:
        if not lab.pid("swarmd", i):
            lab.run("start", i)
    wait_for("all sessions", lambda: all(lab.api("GET", f"/nodes/node{i}/captures/plan", node=i % 3 + 1)
                                         for i in range(1, 5)))
    wait_for("the container", lambda: lab.api("GET", "/containers/json", node=WORKER))
    wait_for("the helpers to exit", lambda: not any(lab.pid("swarm-snapshot", i) for i in MANAGERS))
    lab.leading = wait_for("a leader", lab.leader)
    lab.follower = lab.leading % 3 + 1


@pytest.fixture(autouse=True)
def healthy(lab):
    repair(lab)
    for lock in (lab.repository / "locks").iterdir():  # that of another host would expire after 30 minutes
        lock.unlink()
    swarm(lab, "snapshot", "schedule", "--timeout", "1m", "--cron", NEVER)
    change_data(lab)


def restic_process(lab):
    """The pid and the arguments of the leader's restic."""
    helper = lab.pid("swarm-snapshot", lab.leading)
    with contextlib.suppress(OSError, ValueError):
        pid = int(Path(f"/proc/{helper}/task/{helper}/children").read_text())
        return pid, Path(f"/proc/{pid}/cmdline").read_text().split("\0")
    return None, []


@contextlib.contextmanager
def hold_at(lab, stage):
    """Yields a function that waits until a run has reached the stage."""
    reached, released = threading.Event(), threading.Event()

    def intercept(method, kind, _):
        if (method, kind) == STAGES[stage][1:] and STAGES[stage][0] in restic_process(lab)[1]:
            reached.set()
            released.wait(60)
            if not lab.server.http:
                raise ConnectionResetError

    hold, held = lab.volumes["db"] / "hold", lab.volumes["db"] / "held"
    held.unlink(missing_ok=True)
    if stage == "capture":
        hold.touch()
    else:
        lab.server.intercept = intercept
    try:
        yield lambda: wait_for(f"the stage {stage}", lambda: reached.is_set() or held.exists(), 20)
    finally:
        lab.server.intercept = None
        hold.unlink(missing_ok=True)
        released.set()


def outcome(lab):
    """Checks all backups. Returns "complete" or "partial" for the newest, or None if it is from an earlier round."""
    def dump(snapshot, file):
        return restic(lab.repository, "dump", "--no-lock", snapshot, file)

    listed = json.loads(restic(lab.repository, "snapshots", "--no-lock", "--json", "--tag", "swarm-manifest"))
    manifests = [json.loads(dump(s["id"], "/manifest.json")) for s in listed]
    assert any(m["Complete"] for m in manifests), "retention has removed the last complete backup"
    items = {e["Snapshot"]: e for m in manifests for e in (m["State"], *m["Volumes"], *m["Images"])}
    rounds = {}
    for snapshot, e in items.items():
        data = dump(snapshot, e["File"])
        assert (len(data), hashlib.sha256(data).hexdigest()) == (e["Size"], e["SHA256"])
        if "Name" in e:
            with tarfile.open(fileobj=io.BytesIO(data)) as tar:
                rounds[snapshot] = [int(tar.extractfile(f).read()) for f in tar if f.name.endswith("round")]
            assert data.endswith(bytes(1024))
    for m in manifests:
        db, wal = (rounds[v["Snapshot"]] for v in m["Volumes"])
        assert db == wal, "the volumes of one container are from different runs"
    newest = lab.repository / "snapshots" / listed[-1]["id"]
    if newest.stat().st_mtime < (lab.volumes["db"] / "round").stat().st_mtime:
        return None
    assert manifests[-1]["Complete"] == (db == [lab.round])
    return "complete" if manifests[-1]["Complete"] else "partial"


def try_backup(lab):
    return swarm(lab, "snapshot", "create", node=lab.follower, check=False, timeout=60)


def kill(lab, victim):
    if victim == "server":
        lab.server.stop()
    elif victim == "restic":  # none runs during a capture
        os.kill(restic_process(lab)[0] or lab.pid("swarm-snapshot", lab.leading), signal.SIGKILL)
    else:
        lab.run("kill", lab.leading if victim == "leader" else WORKER, "all")


def import_new_image(lab):
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w") as tar:
        tar.add(lab.volumes["db"] / "round", "round")
    swarm(lab, "import", "-", f"app:{lab.round}", stdin=archive.getvalue(), node=lab.follower)
    wait_for("the tag", lambda: any(f"app:{lab.round}" in i["Names"] and i["Expected"]
                                    for i in lab.api("GET", "/snapshots/images")))


@pytest.mark.parametrize("victim", ("leader", "restic", "server", "node"))
@pytest.mark.parametrize("stage", STAGES)
def test_a_kill_leaves_no_backup_that_only_looks_whole(lab, stage, victim):
    if stage == "image":
        import_new_image(lab)
    if victim == "server":
        swarm(lab, "snapshot", "schedule", "--timeout", "2s")
    with concurrent.futures.ThreadPoolExecutor() as pool, hold_at(lab, stage) as reach:
        run = pool.submit(try_backup, lab)
        reach()
        kill(lab, victim)
    r = run.result()
    print(r.stderr)

    # The server still stores the manifest that it has received, even if its client is dead.
    if stage in AFTER_MANIFEST or stage == "manifest" and victim != "server":
        expected = "complete"
    else:
        expected = "partial" if victim == "node" else None
    assert outcome(lab) == expected
    assert (r.returncode == 0) == (victim == "node" and expected == "complete")
    if victim == "leader":
        assert "interrupted" in r.stderr
    else:
        assert ("Problem" in status(lab)) == (r.returncode != 0)


def full(method, kind, _):
    return 507 if (method, kind) == ("POST", "data") else None


def read_only(method, *_):
    return 403 if method in ("POST", "DELETE") else None


def silent(*_):
    time.sleep(10)


@pytest.mark.parametrize("server, expected, message", [
    (full, None, "507"), (read_only, None, "403"), (silent, None, "timed out")])
def test_a_failing_server_is_a_problem_until_the_next_backup(lab, server, expected, message):
    swarm(lab, "snapshot", "schedule", "--timeout", "2s")
    lab.server.intercept = server
    assert try_backup(lab).returncode == 1
    assert message in status(lab)["Problem"] and outcome(lab) == expected
    if server is read_only:
        assert backups(lab)
        assert "403" in swarm(lab, "snapshot", "schedule", lab.server.url, check=False).stderr
    lab.server.intercept = None
    create(lab)
    assert "Problem" not in status(lab)
    assert [manifest(lab, b["ID"]).get("Manual") for b in backups(lab)] in ([True], [True, None], [None])


def test_a_backup_without_progress_is_ended_and_is_a_problem(lab):
    swarm(lab, "snapshot", "schedule", "--timeout", "2s")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        with hold_at(lab, "state") as reach:
            run = pool.submit(try_backup, lab)
            reach()
            os.kill(restic_process(lab)[0], signal.SIGSTOP)
        assert run.result().returncode == 1 and "timed out" in run.result().stderr
    wait_for("the problem", lambda: "timed out" in " ".join(swarm(lab, "status", check=False).stdout.split()))
    swarm(lab, "snapshot", "schedule", "--timeout", "1m")
    create(lab)
    assert "Problem" not in status(lab)


def test_a_slow_server_only_delays_the_backup(lab):
    swarm(lab, "snapshot", "schedule", "--timeout", "3s")
    lab.server.intercept = lambda method, kind, _: time.sleep(1 if (method, kind) == ("POST", "data") else 0)
    create(lab)
    assert outcome(lab) == "complete" and lab.leader() == lab.leading


def test_one_failed_request_does_not_make_a_long_download_time_out(lab, monkeypatch):
    """The check reads each snapshot. Here that takes longer than the timeout, but makes progress."""
    for _ in range(10):
        restic(lab.repository, "backup", "--tag", os.urandom(30000).hex(), lab.volumes["db"] / "round")
    # Only these are delayed: a series of the small snapshots of other tests would be too little to count as progress.
    large = {f"/snapshots/{p.name}" for p in (lab.repository / "snapshots").iterdir() if p.stat().st_size > 30000}
    handler = lab.server.http.RequestHandlerClass
    failures, one_at_a_time, respond = [503], threading.Lock(), handler.respond

    def intercept(method, kind, _):
        if failures and kind == "snapshots" and "check" in restic_process(lab)[1]:
            return failures.pop()

    def respond_slowly(request, *args, **options):
        if not failures and request.command == "GET" and request.path in large:
            with one_at_a_time:
                large.discard(request.path)
                time.sleep(0.7)
        respond(request, *args, **options)

    assert len(large) == 10
    monkeypatch.setattr(handler, "respond", respond_slowly)
    swarm(lab, "snapshot", "schedule", "--timeout", "5s")
    lab.server.intercept = intercept
    check_part(lab, packs(lab.repository)[0])
    assert not failures and not large
    assert len(json.loads(restic(lab.repository, "snapshots", "--json", "--host", os.uname()[1]))) == 10


def test_a_new_leader_repeats_a_scheduled_run_despite_the_lock_of_the_old_one(lab):
    before = status(lab)["LastBackup"]["ID"]
    with hold_at(lab, "volume") as reach:
        swarm(lab, "snapshot", "schedule", "--cron", time.strftime("%S %M %H * * *", time.gmtime(time.time() + 2)))
        reach()
        os.kill(restic_process(lab)[0], signal.SIGSTOP)  # it must not remove its lock
        kill(lab, "leader")
    wait_for("the repeated run", lambda: status(lab, lab.follower)["LastBackup"]["ID"] != before, 60)
    assert outcome(lab) == "complete" and "Problem" not in status(lab, lab.follower)
    assert len(list((lab.repository / "locks").iterdir())) == 1


def test_restic_is_confined_and_off_cancels_it(lab):
    with concurrent.futures.ThreadPoolExecutor() as pool, hold_at(lab, "volume") as reach:
        run = pool.submit(try_backup, lab)
        reach()
        proc = Path(f"/proc/{restic_process(lab)[0]}")
        for line in "Uid:\t65533", "CapEff:\t0000000000000000", "NoNewPrivs:\t1", "Seccomp:\t2":
            assert line in (proc / "status").read_text()
        assert not {"var", "run", "proc", "home", "root"} & set(os.listdir(proc / "root"))
        assert {v.split("=")[0] for v in (proc / "environ").read_text().split("\0") if v} == {
            "PATH", "HOME", "GOMEMLIMIT", "RESTIC_REPOSITORY", "RESTIC_PASSWORD"}
        swarm(lab, "snapshot", "schedule", "--off")
        wait_for("restic to exit", lambda: not proc.exists(), 10)
    swarm(lab, "snapshot", "schedule", "--on")
    assert "canceled" in run.result().stderr and outcome(lab) is None
