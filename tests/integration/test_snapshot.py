# SPDX-License-Identifier: Apache-2.0
"""Scheduled backups of a manager and a worker. slow_snapshot.py has the other repositories and the faults."""
import concurrent.futures
import contextlib
import fcntl
import json
import os
import re
import signal
import subprocess
from pathlib import Path

import pytest

from helpers.cli import SWARM, swarm
from helpers.lab import make_lab, wait_for
from helpers.mock_volume_plugin import MockVolumePlugin, plugin_dir
from helpers.snapshots import (NEVER, PASSWORD, backups, create, files_of, make_volume, manifest, quick_repository,
                               restic, schedule, status)
from helpers.steps import step

DATA = os.urandom(300000)


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    with pytest.MonkeyPatch.context() as m:
        m.setenv("SWARMD_METRICS_ADDR", "0.0.0.0:9323")
        lab = make_lab("snap", 2, managers=1)
    try:
        lab.work = tmp_path_factory.mktemp("snapshot")
        lab.repository = quick_repository(lab.work / "repository")
        lab.db = make_volume(lab, 2, "shop_db", Labels={"team": "shop"})
        (lab.db / "table").write_bytes(DATA)
        make_volume(lab, 2, "cache", Labels={"swarm.backup": "off"})
        make_volume(lab, 1, "scratch", DriverOpts={"type": "tmpfs", "device": "tmpfs"})
        with MockVolumePlugin(plugin_dir(lab, 2) / "mock.sock", lab.work / "plugin"):
            lab.api("POST", "/volumes/create", {"Name": "remote", "Driver": "mock"}, node=2)
            yield lab
    finally:
        lab.down()


def volumes(listing):
    return {v["Name"]: v for v in listing["Volumes"]}


@pytest.mark.parametrize("args, env, message", [
    (["backups"], "", "absolute path"),
    (["rclone:remote:"], "", "the repository must be"),
    (["s3:http://192.168.150.250:9/bucket"], "AWS_ACCESS_KEY_ID=a", "AWS_SECRET_ACCESS_KEY is missing"),
    (["sftp:backup@192.168.150.250:/srv"], "", "needs --ssh-key"),
    (["{}/new"], "RESTIC_PASSWORD_COMMAND=id", "RESTIC_PASSWORD_COMMAND is not supported"),
    (["{}/new"], "# credentials\nA='b", "-:2: "),
    (["--keep", "0", "{}/new"], "", "from 1 to 1000"),
    (["--cron", "nightly", "{}/new"], "", "invalid schedule"),
    (["-o", "{}/missing/key", "{}/new"], "", "missing/key: No such file"),
    (["-o", "", "{}/new"], "", "key file is empty"),
    (["--rm", "-o", "{}/new"], "", "cannot be combined"),
    (["--rm", "--now"], "", "cannot be combined"),
    (["{}"], "", "neither empty nor a restic repository"),
    (["{}/unmounted/new"], "", "No such file"),
    (["{}/repository"], "RESTIC_PASSWORD=another", "another password"),
    (["{}/new"], "RESTIC_PASSWORD=Tr$ecret", "a new repository needs RESTIC_PASSWORD in single quotes"),
])
def test_a_bad_setup_is_refused(lab, args, env, message):
    r = swarm(lab, "snapshot", "schedule", *(["--env-file", "-"] if env else []), *(a.format(lab.work) for a in args),
              stdin=env, check=False)
    assert (r.returncode, r.stdout) == (1, "") and message in r.stderr
    assert not (lab.work / "new").exists()


@step()
def test_the_setup_prints_the_key_and_names_the_excluded_volumes(lab):
    assert "backups are not set up" in swarm(lab, "snapshot", "create", check=False).stderr
    r = swarm(lab, "snapshot", "schedule", "--env-file", "-", "--cron", NEVER, "--keep", 1, lab.repository,
              stdin=f'\ufeffexport RESTIC_PASSWORD="{PASSWORD}$ecret"\r\n')
    assert "RESTIC_PASSWORD has an unset variable" in r.stderr and "$ecret" not in r.stderr
    (lab.work / "recovery.key").write_text(r.stdout)
    assert PASSWORD in r.stdout and r.stdout == swarm(lab, "snapshot", "key").stdout
    assert sorted(re.findall(r"Excluded: +(\S+):", r.stderr)) == ["node1/scratch", "node2/cache", "node2/remote"]
    assert "node2/remote: it belongs to the plugin mock" in r.stderr
    assert backups(lab) == []


@step(test_the_setup_prints_the_key_and_names_the_excluded_volumes)
def test_a_failed_change_does_not_empty_the_key_file(lab):
    file = lab.work / "recovery.key"
    key = file.read_text()
    with file.open("w") as out:
        r = subprocess.run([SWARM, "-H", "unix://" + lab.sock(1), "snapshot", "schedule", "relative/path"],
                           stdout=out, timeout=60)
    assert (r.returncode, file.read_text()) == (1, key)


@step(test_the_setup_prints_the_key_and_names_the_excluded_volumes)
def test_the_output_option_never_loses_a_key(lab, tmp_path):
    file, key = tmp_path / "key", swarm(lab, "snapshot", "key").stdout
    assert swarm(lab, "snapshot", "key", "-o", file).stdout == "" and file.read_text() == key
    for other in ("first", "second"):
        file.write_text(other)
        assert swarm(lab, "snapshot", "schedule", "-o", file, "relative/path", check=False).returncode == 1
        assert file.read_text() == other
        assert f"is kept as {file}." in swarm(lab, "snapshot", "schedule", "-o", file, "--keep", 1).stderr
    assert swarm(lab, "snapshot", "schedule", "-o", file).stdout == ""
    assert {f.name: f.read_text() for f in tmp_path.iterdir()} == {"key": key, "key.1": "first", "key.2": "second"}
    assert {f.stat().st_mode & 0o777 for f in tmp_path.iterdir()} == {0o600}
    (tmp_path / "link").symlink_to(file)
    assert "symbolic link" in swarm(lab, "snapshot", "key", "-o", tmp_path / "link", check=False).stderr


@step(test_the_setup_prints_the_key_and_names_the_excluded_volumes)
def test_a_backup_has_the_state_new_volumes_and_images(lab):
    (make_volume(lab, 1, "uploads") / "photo").write_bytes(b"jpeg")
    lab.first = create(lab)
    m = manifest(lab)
    assert (m["ID"], m["Complete"], sorted(volumes(m))) == (lab.first, True, ["shop_db", "uploads"])
    assert volumes(m)["shop_db"]["Labels"] == {"team": "shop"}
    assert files_of(lab.repository, volumes(m)["uploads"]) == {"photo": b"jpeg"}
    assert ["busybox:1" in image["Names"] for image in m["Images"]] == [True]
    assert "complete and intact" in swarm(lab, "snapshot", "verify").stdout


@step(test_a_backup_has_the_state_new_volumes_and_images)
def test_messages_explain_common_mistakes(lab):
    assert "snapshot ls" in swarm(lab, "snapshot", "inspect", "latest", check=False).stderr
    assert "recovery key" in swarm(lab, "snapshot", "verify", "--key-file", "-", stdin="a b", check=False).stderr
    r = swarm(lab, "snapshot", "schedule", "--keep", 1)
    assert r.stdout == "" and "was not printed" in r.stderr


@step(test_a_backup_has_the_state_new_volumes_and_images)
def test_ages_are_shown(lab):
    rows = swarm(lab, "volume", "ls", "--all-nodes").stdout
    assert "BACKUP" in rows and re.search(r"shop_db .* ago$", rows, re.M)
    assert re.search(r"cache .* excluded$", rows, re.M)
    assert re.search(r'^swarm_backup_volume_timestamp_seconds\{.*volume="shop_db".*\} [1-9]',
                     lab.get(1, 9323, "/metrics"), re.M)
    report = " ".join(swarm(lab, "doctor", check=False).stdout.split())
    assert "node1/scratch" in report and re.search(r"node2/shop_db \([\w ]+ ago\)", report)
    assert "node2/remote: it belongs to the plugin mock" in report


@step(test_a_backup_has_the_state_new_volumes_and_images)
def test_doctor_does_not_blame_restic_for_a_missing_directory(lab):
    moved = lab.repository.rename(lab.work / "moved")
    try:
        report = swarm(lab, "doctor", check=False).stdout
    finally:
        moved.rename(lab.repository)
    assert f"the repository {lab.repository} is not accessible" in report and "install" not in report


@step(test_a_backup_has_the_state_new_volumes_and_images)
def test_the_password_is_in_no_file_log_or_status(lab):
    folders = [lab.api("GET", "/info", node=i)["DockerRootDir"] for i in (1, 2)] + [f"/run/swarm-lab/{lab.name}"]
    assert subprocess.run(["grep", "-rlsF", PASSWORD, *folders], stdout=subprocess.PIPE, timeout=60).stdout == b""
    assert PASSWORD not in json.dumps(status(lab))
    report = swarm(lab, "doctor", "--report", "-", "node1").stdout
    assert PASSWORD not in report and json.loads(report)["Backups"]["LastBackup"] == status(lab)["LastBackup"]
    assert "not a swarm manager" in swarm(lab, "snapshot", "key", node=2, check=False).stderr
    assert not Path(folders[1], "snapshot").exists()
    wait_for("the audit record",
             lambda: "/snapshots/key" in "".join(f.read_text() for f in Path(folders[0], "audit").iterdir()))


@step(test_a_backup_has_the_state_new_volumes_and_images)
def test_retention_keeps_the_last_copy_of_a_removed_volume(lab):
    restic(lab.repository, "tag", "--add", "mine", "--path", "/volumes/uploads")  # this changes the snapshot's ID
    assert backups(lab)[0]["State"] == "complete"
    lab.api("DELETE", "/volumes/uploads")
    second = create(lab)
    assert [(b["ID"], b["Note"]) for b in backups(lab)] == [
        (second, ""), (lab.first, "last copy of volume node1/uploads")]
    assert "--force" in swarm(lab, "snapshot", "rm", lab.first, check=False).stderr
    swarm(lab, "snapshot", "rm", "--force", lab.first)
    left = sorted(s["paths"][0] for s in json.loads(restic(lab.repository, "snapshots", "--no-lock", "--json")))
    assert left == ["/cluster.backup", "/image.tar", "/manifest.json", "/shop_db.tar", "/state.key"]


@pytest.mark.slow
@step(test_retention_keeps_the_last_copy_of_a_removed_volume)
def test_the_schedule_fires_and_old_backups_expire(lab):
    before = status(lab)["LastBackup"]["ID"]
    assert swarm(lab, "snapshot", "schedule", "--cron", "*/5 * * * * *").stdout == ""
    wait_for("a scheduled backup", lambda: status(lab)["LastBackup"]["ID"] != before, 60)
    swarm(lab, "snapshot", "schedule", "--off")
    wait_for("the suspension", lambda: status(lab)["State"] == "suspended" and "NextRunAt" not in status(lab))
    assert [b["ID"] for b in backups(lab)] == [status(lab)["LastBackup"]["ID"]]
    assert "scheduled" in swarm(lab, "snapshot", "schedule", "--on", "--cron", NEVER).stderr


@pytest.mark.slow
@step(test_a_backup_has_the_state_new_volumes_and_images)
def test_verify_finds_corrupt_data_and_ls_a_missing_snapshot(lab):
    pack = max((lab.repository / "data").glob("*/*"), key=lambda f: f.stat().st_size)
    original = pack.read_bytes()
    pack.write_bytes(original[:5000] + bytes(8) + original[5008:])
    r = swarm(lab, "snapshot", "verify", check=False)
    pack.write_bytes(original)
    assert r.returncode == 1 and "is damaged: 1 of" in r.stderr

    (lab.repository / "snapshots" / volumes(manifest(lab))["shop_db"]["Snapshot"]).unlink()
    assert backups(lab)[0]["State"] == "damaged"
    create(lab)
    assert files_of(lab.repository, volumes(manifest(lab))["shop_db"]) == {"table": DATA}


@step(test_a_backup_has_the_state_new_volumes_and_images)
def test_a_missing_repository_is_a_problem_and_is_not_created_again(lab):
    aside = lab.repository.rename(lab.work / "aside")
    lab.repository.mkdir()
    r = swarm(lab, "snapshot", "create", check=False)
    lab.repository.rmdir()
    aside.rename(lab.repository)
    assert r.returncode == 1 and "the last backup failed" in status(lab)["Problem"]
    assert "\nswarm_backup_problem 1\n" in lab.get(1, 9323, "/metrics")


@step(test_a_backup_has_the_state_new_volumes_and_images)
def test_the_key_opens_the_backups_after_the_schedule_is_removed(lab):
    newest = backups(lab)[0]["ID"]
    swarm(lab, "snapshot", "schedule", "--rm")
    assert "not set up" in swarm(lab, "snapshot", "key", check=False).stderr
    assert "BACKUP" not in swarm(lab, "volume", "ls", "--all-nodes").stdout
    assert backups(lab, "--key-file", lab.work / "recovery.key")[0]["ID"] == newest
    schedule(lab, lab.repository)
    assert "Problem" not in status(lab)


@step(test_a_backup_has_the_state_new_volumes_and_images)
def test_a_backup_is_partial_while_only_a_worker_has_the_image_of_a_service(lab):
    def candidate():
        return next((i for i in lab.api("GET", "/snapshots/images") if "site:1" in i["Names"]), {})

    lab.images("busybox", node=2)
    swarm(lab, "tag", "busybox:1", "site:1", node=2)
    lab.create("site", image="site:1", replicas=0)
    try:
        wait_for("the worker's report", candidate, 60)
        r = swarm(lab, "snapshot", "create", check=False)
        assert r.returncode == 1 and backups(lab)[0]["State"] == "partial"
        assert "image site:1 was not saved: only workers have this tag" in status(lab)["Problem"]

        swarm(lab, "load", stdin=swarm(lab, "save", "site:1", node=2, stdin=b"").stdout)
        wait_for("the manager's tag", lambda: "Digest" in candidate(), 60)
        create(lab)
        assert any("site:1" in image["Names"] for image in manifest(lab)["Images"])
    finally:
        lab.api("DELETE", "/services/site")


@pytest.mark.slow
@step(test_a_backup_has_the_state_new_volumes_and_images)
def test_the_owner_of_the_directory_cannot_read_the_password_from_restic(lab):
    def restic_process():
        for proc in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if (proc / "comm").read_text() == "restic\n" and (proc / "root/repository").samefile(lab.repository):
                    return proc

    owner = 54321
    subprocess.run(["chown", "-R", f"{owner}:{owner}", lab.repository], check=True, timeout=60)
    with concurrent.futures.ThreadPoolExecutor() as pool, (lab.repository / "config").open() as config:
        # The lease blocks restic's open() until the file is closed. SIGURG is ignored, unlike SIGIO.
        fcntl.fcntl(config, fcntl.F_SETSIG, signal.SIGURG)
        fcntl.fcntl(config, fcntl.F_SETLEASE, fcntl.F_WRLCK)
        run = pool.submit(create, lab)
        environ = wait_for("restic", restic_process, 30) / "environ"
        r = subprocess.run(["cat", environ], user=owner, group=owner, extra_groups=[], capture_output=True, timeout=30)
        assert environ.exists() and (r.returncode, r.stdout) == (1, b"")
    run.result()
