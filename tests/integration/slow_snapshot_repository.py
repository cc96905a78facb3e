# SPDX-License-Identifier: Apache-2.0
"""Retention and damage on servers that are full, append-only or failing, with both versions of restic."""
import json
import os
import shutil
import subprocess
import time

import pytest

from helpers import debian13
from helpers.cli import swarm
from helpers.lab import make_lab, wait_for
from helpers.repositories import check_part, damage_largest_pack, new_schedule, packs, restored, stored_bytes
from helpers.snapshots import (NEVER, PASSWORD, RestServer, backups, create, make_volume, manifest, quick_repository,
                               restic, schedule, status)


@pytest.fixture(scope="module", params=("system", "debian13"))
def lab(request, tmp_path_factory):
    work = tmp_path_factory.mktemp("repository")
    (work / "restic").symlink_to(shutil.which("restic") if request.param == "system" else debian13.program("restic"))
    with pytest.MonkeyPatch.context() as m:
        m.setenv("PATH", str(work), prepend=":")
        lab = make_lab("repos", 2, managers=1, images=())
    try:
        lab.db = make_volume(lab, 1, "db")
        yield lab
    finally:
        lab.down()


@pytest.fixture
def server(lab, tmp_path):
    with RestServer(lab, tmp_path / "repository") as rest:
        new_schedule(lab, tmp_path, "--keep", 3, url=rest.url)
        yield rest


def change_and_create(lab, size=1 << 20):
    (lab.db / "table").write_bytes(os.urandom(size))
    return create(lab)


def append_only(method, kind, _):
    return 403 if method == "DELETE" and kind != "locks" else None


def test_manual_backups_leave_the_scheduled_one(lab, server):
    soon = time.strftime("%S %M %H * * *", time.gmtime(time.time() + 3))
    swarm(lab, "snapshot", "schedule", "--keep", 1, "--cron", soon)
    scheduled = wait_for("the scheduled backup", lambda: status(lab).get("LastBackup"), 60)["ID"]
    swarm(lab, "snapshot", "schedule", "--cron", NEVER)
    create(lab)
    assert [create(lab), scheduled] == [b["ID"] for b in backups(lab)]


def test_the_status_announces_when_a_last_copy_expires(lab, tmp_path):
    new_schedule(lab, tmp_path, "--keep", 1, "--keep-monthly", 6)
    create(lab)
    (make_volume(lab, 1, "wiki") / "table").write_bytes(b"pages")
    last = create(lab)
    swarm(lab, "volume", "rm", "wiki")
    create(lab)
    (copy,) = status(lab)["LastCopies"]
    days = (time.mktime(time.strptime(copy["ExpiresAt"][:10], "%Y-%m-%d")) - time.time()) / 86400
    assert (copy["Volume"], copy["BackupID"]) == ("node1/wiki", last) and 180 < days < 216


@pytest.mark.parametrize("node", (1, 2), ids=("files", "archive"))
def test_a_last_copy_leaves_its_shared_snapshot_unchanged(lab, tmp_path, node):
    def listing(directory):
        return {p.relative_to(directory): (s.st_mode, s.st_uid, s.st_nlink, s.st_size, s.st_mtime_ns, xattrs(p))
                for p in directory.rglob("*") for s in [p.lstat()]}

    def xattrs(path):
        return {k: os.getxattr(path, k, follow_symlinks=False) for k in os.listxattr(path, follow_symlinks=False)}

    repository = new_schedule(lab, tmp_path, "--keep", 1)
    wiki, other = make_volume(lab, node, "wiki"), make_volume(lab, node, "other")
    (wiki / "table").write_bytes(b"pages")
    os.chown(wiki / "table", 70, 70)
    os.chmod(wiki / "table", 0o4750)
    os.setxattr(wiki / "table", "user.a", b"b")
    os.link(wiki / "table", wiki / "second name")
    os.symlink(b"\xff", os.fsencode(wiki / "link"))
    os.mkfifo(wiki / "fifo")
    (other / "table").write_bytes(os.urandom(1 << 20))
    (lab.db / "table").write_bytes(b"small")
    before = listing(wiki)
    create(lab)
    swarm(lab, "volume", "rm", "wiki", node=node)
    (other / "table").unlink()
    (lab.db / "table").write_bytes(b"changed")  # an unchanged volume would go on using the shared snapshot
    create(lab)
    create(lab)
    assert stored_bytes(repository) < 1 << 19 and [b["State"] for b in backups(lab)] == ["complete", "expired"]

    swarm(lab, "volume", "restore", "--name", "again", "wiki")
    assert listing(make_volume(lab, node, "again")) == before
    swarm(lab, "volume", "rm", "again", "other", node=node)
    swarm(lab, "snapshot", "rm", "--force", backups(lab)[1]["ID"])
    assert b"wiki" not in restic(repository, "snapshots", "--json")


def test_an_append_only_server_causes_no_problem(lab, server):
    swarm(lab, "snapshot", "schedule", "--keep", 1)
    server.intercept = append_only
    (make_volume(lab, 1, "wiki") / "table").write_bytes(b"pages")
    made = [create(lab)]
    swarm(lab, "volume", "rm", "wiki")
    made += [create(lab), create(lab)]
    assert [(b["ID"], b["State"]) for b in backups(lab)] == [(i, "complete") for i in reversed(made)]
    assert "append-only" in swarm(lab, "snapshot", "status").stdout and "Problem" not in status(lab)
    assert "append-only" in swarm(lab, "snapshot", "rm", made[1], check=False).stderr
    assert not list((server.directory / "locks").iterdir())

    server.intercept = None
    create(lab)
    assert [b["State"] for b in backups(lab)] == ["complete", "expired"] and not status(lab)["AppendOnly"]
    assert restored(lab, "wiki") == b"pages"


def test_damage_on_an_append_only_server_stays_a_problem(lab, server):
    change_and_create(lab)
    check_part(lab, damage_largest_pack(server.directory))
    server.intercept = append_only
    assert "the server refuses to delete" in swarm(lab, "snapshot", "create", check=False).stderr
    server.intercept = None
    create(lab)
    swarm(lab, "snapshot", "verify")


def test_a_full_repository_loses_its_expired_backups(lab, server):
    made = [change_and_create(lab) for _ in range(3)]
    swarm(lab, "snapshot", "schedule", "--keep", 1)
    server.intercept = lambda method, kind, _: (
        507 if (method, kind) == ("POST", "data") and stored_bytes(server.directory) > 5 << 19 else None)
    assert "the repository is full" in swarm(lab, "snapshot", "create", check=False).stderr
    assert [b["ID"] for b in backups(lab)] == made[-1:]
    change_and_create(lab)


@pytest.fixture
def small_directory(lab, tmp_path):
    """A repository on a file system of 32 MiB, which only node 1 sees. On tmpfs, restic rarely deadlocks."""
    directory = tmp_path / "small"
    directory.mkdir()
    subprocess.run(["mkfs.ext4", "-q", "-b", "4096", "-m", "0", tmp_path / "disk", "32m"], check=True, timeout=60)
    lab.run("exec", 1, "--", "mount", "-o", "loop", tmp_path / "disk", directory)
    lab.run("exec", 1, "--", "cp", "-a", f"{quick_repository(tmp_path / 'empty')}/.", directory)
    yield directory
    swarm(lab, "snapshot", "schedule", "--rm", check=False)
    lab.run("exec", 1, "--", "umount", "--lazy", directory)


@pytest.fixture
def busy_machine():
    loops = [subprocess.Popen(["timeout", "600", "sh", "-c", "while :; do :; done"]) for _ in range(2)]
    yield
    for loop in loops:
        loop.terminate()
        loop.wait()


def test_a_backup_into_a_full_directory_ends_with_its_cause_every_time(lab, small_directory, busy_machine):
    """restic deadlocks if a pack fails while it has two more to write, which the last 2 MiB and the trees are."""
    swarm(lab, "snapshot", "schedule", "--rm", check=False)
    schedule(lab, small_directory, "--keep", 3, RESTIC_PACK_SIZE=8)
    made = [change_and_create(lab, 7 << 20) for _ in range(3)]
    for _ in range(20):
        (lab.db / "table").write_bytes(os.urandom(10 << 20))
        said = swarm(lab, "snapshot", "create", status=1, timeout=60).stderr
        assert "the repository is full; keep fewer" in said and "no space left" in said
    wait_for("the problem",
             lambda: "the repository is full" in " ".join(swarm(lab, "status", check=False).stdout.split()))
    assert [b["ID"] for b in backups(lab)] == made[::-1]

    swarm(lab, "snapshot", "schedule", "--keep", 1)
    assert "expired backups were removed, so try again" in swarm(lab, "snapshot", "create", status=1).stderr
    create(lab)
    assert "Problem" not in status(lab) and restored(lab, "db") == (lab.db / "table").read_bytes()


def test_rm_frees_space_although_a_whole_prune_has_no_room(lab, server):
    made = [change_and_create(lab, 4 << 20) for _ in range(3)]
    quota = stored_bytes(server.directory) - 100000  # less than the cluster state of one backup
    server.intercept = lambda method, kind, body: (
        507 if (method, kind) == ("POST", "data") and stored_bytes(server.directory) + len(body) > quota else None)
    swarm(lab, "snapshot", "rm", made[0])
    change_and_create(lab)


def test_a_failing_server_is_not_called_damage(lab, server):
    change_and_create(lab)
    swarm(lab, "snapshot", "schedule", "--timeout", "3s")
    server.intercept = lambda method, kind, _: 503 if (method, kind) == ("GET", "data") else None
    r = swarm(lab, "snapshot", "verify", check=False)
    assert r.returncode == 1 and "cannot be read now" in r.stderr and "damaged" not in r.stderr
    assert status(lab)["LastVerification"]["Result"] == "unreadable" and "Problem" not in status(lab)


@pytest.mark.parametrize("fault", ("missing pack", "truncated pack", "tree", "index"))
def test_the_next_backup_repairs(lab, tmp_path, fault):
    repository = new_schedule(lab, tmp_path)
    swarm(lab, "snapshot", "schedule", "--timeout", "5s")
    change_and_create(lab)
    before = set(packs(repository))
    change_and_create(lab, 2 << 20)
    pack = max(packs(repository), key=lambda f: f.stat().st_size)
    if fault == "missing pack":
        pack.unlink()
    elif fault == "truncated pack":
        os.truncate(pack, 1000)
    else:
        trees = {p["id"] for name in (repository / "index").iterdir()
                 for p in json.loads(restic(repository, "cat", "index", name.name))["packs"]
                 if p["blobs"][0]["type"] == "tree"}
        victim = next(p for p in set(packs(repository)) - before if p.name in trees) if fault == "tree" else next(
            (repository / "index").iterdir())
        victim.write_bytes(bytes(40) + victim.read_bytes()[40:])
    check_part(lab, next(p for p in before if int(p.name[:2], 16) % 28 != int(pack.name[:2], 16) % 28))
    assert "the next backup repairs" in status(lab)["Problem"]

    swarm(lab, "snapshot", "create", check=fault != "tree", timeout=200)
    swarm(lab, "snapshot", "verify")
    for damaged in (b["ID"] for b in backups(lab) if b["State"] == "damaged"):
        assert fault == "tree" and damaged in status(lab)["Problem"]
        swarm(lab, "snapshot", "rm", damaged)
    assert "Problem" not in status(lab)
    restic(repository, "check", "--read-data")


def test_a_missing_pack_that_comes_back_restores_its_backup(lab, tmp_path):
    repository = new_schedule(lab, tmp_path)
    change_and_create(lab)
    pack = max(packs(repository), key=lambda f: f.stat().st_size)
    away = pack.rename(tmp_path / "pack")
    check_part(lab, pack.with_name(f"{(int(pack.name[:2], 16) + 1) % 256:02x}"))
    (lab.db / "table").write_bytes(b"new")
    assert "beyond repair" in swarm(lab, "snapshot", "create", check=False).stderr
    away.rename(pack)
    swarm(lab, "snapshot", "create")
    assert "Problem" not in status(lab) and {b["State"] for b in backups(lab)} == {"complete"}
    restic(repository, "check", "--read-data")


def test_damage_that_restic_does_not_report_stays_a_problem(lab, tmp_path):
    repository = new_schedule(lab, tmp_path)
    first = change_and_create(lab)
    restic(repository, "forget", manifest(lab, first)["Volumes"][0]["Snapshot"])
    assert swarm(lab, "snapshot", "verify", check=False).returncode == 1
    assert f"beyond repair in backup {first};" in swarm(lab, "snapshot", "create", check=False).stderr
    swarm(lab, "snapshot", "rm", first)
    assert "Problem" not in status(lab)


def test_a_lost_key_is_removed_after_the_backups_that_need_it(lab, tmp_path):
    repository = new_schedule(lab, tmp_path)
    first = change_and_create(lab)
    (key,) = json.loads(restic(repository, "snapshots", "--json", "--tag", "swarm-key"))
    (blob,) = json.loads(restic(repository, "cat", "blob", key["tree"]))["nodes"][0]["content"]
    (name,) = (p["id"] for index in (repository / "index").iterdir()
               for p in json.loads(restic(repository, "cat", "index", index.name))["packs"]
               if p["blobs"][0]["id"] == blob)
    swarm(lab, "snapshot", "key", "--rotate")
    pack = next(p for p in packs(repository) if p.name == name)
    pack.write_bytes(bytes(40) + pack.read_bytes()[40:])
    check_part(lab, pack)
    assert f"beyond repair in backup {first};" in swarm(lab, "snapshot", "create", check=False, timeout=200).stderr
    assert [b["State"] for b in backups(lab)] == ["complete", "damaged"]
    swarm(lab, "snapshot", "rm", first, timeout=200)
    assert "Problem" not in status(lab) and not (repository / "snapshots" / key["id"]).exists()


def test_a_copy_with_another_password_verifies(lab, tmp_path):
    source = new_schedule(lab, tmp_path)
    change_and_create(lab)
    copy, password = tmp_path / "copy", tmp_path / "password"
    password.write_text("another")
    restic(copy, "init", "--password-file", password)
    (tmp_path / "old").write_text(PASSWORD)
    restic(copy, "copy", "--password-file", password, "--from-repo", source, "--from-password-file", tmp_path / "old")
    key = f"RESTIC_REPOSITORY={copy}\nRESTIC_PASSWORD=another\n"
    assert "cluster state: intact" in swarm(lab, "snapshot", "verify", "--key-file", "-", stdin=key).stderr
