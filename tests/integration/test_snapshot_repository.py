# SPDX-License-Identifier: Apache-2.0
"""Retention, damage and passwords of a repository. slow_snapshot_repository.py has failing servers, and restic 0.18."""
import json
import os
import shutil

import pytest

from helpers.cli import swarm
from helpers.lab import make_lab
from helpers.repositories import check_part, damage_largest_pack, new_schedule, restored, stored_bytes
from helpers.snapshots import PASSWORD, backups, create, make_volume, manifest, restic, status


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("repo", 1, images=())
    try:
        lab.db = make_volume(lab, 1, "db")
        yield lab
    finally:
        lab.down()


def test_a_new_schedule_reaches_back_half_a_year_unless_it_has_keep(lab, tmp_path):
    new_schedule(lab, tmp_path / "a")
    assert "Keep:         14, 14 daily, 8 weekly, 6 monthly\n" in swarm(lab, "snapshot", "status").stdout
    assert "Keep:         3, 14 daily, 6 monthly\n" in swarm(
        lab, "snapshot", "schedule", "--keep", 3, "--keep-weekly", 0).stderr
    new_schedule(lab, tmp_path / "b", "--keep", 5)
    assert "Keep:         5\n" in swarm(lab, "snapshot", "status").stdout


def test_removed_volumes_keep_only_themselves(lab, tmp_path):
    repository = new_schedule(lab, tmp_path, "--keep", 1)
    for name in "accounts", "tmp":
        (make_volume(lab, 1, name) / "table").write_bytes(name.encode())
    (lab.db / "table").write_bytes(os.urandom(1 << 20))
    first = create(lab)
    swarm(lab, "volume", "rm", "accounts", "tmp")
    (lab.db / "table").write_bytes(b"small")
    second = create(lab)

    both = "volume node1/accounts, volume node1/tmp"
    assert [(b["ID"], b["State"], b["Note"]) for b in backups(lab)] == [
        (second, "complete", ""), (first, "expired", f"last copy of {both}")]
    assert stored_bytes(repository) < 1 << 19
    assert {v["Name"]: v.get("Expired") for v in manifest(lab, first)["Volumes"]} == {
        "accounts": None, "tmp": None, "db": True}
    assert f"node1/tmp in backup {first}, kept until you remove it" in swarm(lab, "snapshot", "status").stdout
    assert "it still has are intact" in swarm(lab, "snapshot", "verify", first).stdout
    assert restored(lab, "accounts") == b"accounts"
    assert both in swarm(lab, "snapshot", "rm", first, check=False).stderr
    swarm(lab, "snapshot", "rm", "--force", first)
    assert status(lab)["LastCopies"] == [] and len(backups(lab)) == 1


def test_verify_stores_damage_and_the_next_backup_repairs_it(lab, tmp_path):
    repository, data = new_schedule(lab, tmp_path), os.urandom(1 << 20)
    (lab.db / "table").write_bytes(data)
    first = create(lab)
    damage_largest_pack(repository)
    r = swarm(lab, "snapshot", "verify", check=False)
    assert r.returncode == 1 and f"backup {first} is damaged" in r.stderr
    assert "volume node1/db; the next backup repairs" in status(lab)["Problem"]
    assert status(lab)["LastVerification"]["Result"] == backups(lab)[0]["State"] == "damaged"

    create(lab)
    assert "Problem" not in status(lab) and restored(lab, "db") == data


@pytest.mark.slow
def test_a_backup_that_cannot_be_repaired_is_a_problem_until_it_is_removed(lab, tmp_path):
    repository = new_schedule(lab, tmp_path)
    (lab.db / "table").write_bytes(os.urandom(1 << 20))
    first = create(lab)
    check_part(lab, damage_largest_pack(repository))
    assert "the next backup repairs" in status(lab)["Problem"]
    (lab.db / "table").write_bytes(b"new")
    r = swarm(lab, "snapshot", "create", check=False)
    assert r.returncode == 1 and f"beyond repair in backup {first};" in r.stderr
    assert [b["State"] for b in backups(lab)] == ["complete", "damaged"] and restored(lab, "db") == b"new"
    swarm(lab, "snapshot", "rm", first)
    assert "Problem" not in status(lab)
    restic(repository, "check", "--read-data")


def test_a_new_key_opens_the_old_backups_and_the_old_key_nothing(lab, tmp_path):
    repository = new_schedule(lab, tmp_path)
    first = create(lab)
    (old,) = (repository / "keys").iterdir()
    r = swarm(lab, "snapshot", "key", "--rotate")
    assert PASSWORD not in r.stdout and r.stdout == swarm(lab, "snapshot", "key").stdout and "master key" in r.stderr
    (key,) = (repository / "keys").iterdir()
    assert key != old
    assert first in swarm(lab, "snapshot", "verify", "--key-file", "-", stdin=r.stdout).stdout


def test_only_a_new_repository_gets_a_new_password(lab, tmp_path):
    def password():
        return lab.api("GET", "/snapshots/key")["RESTIC_PASSWORD"]

    moved = new_schedule(lab, tmp_path).rename(tmp_path / "moved")
    r = swarm(lab, "snapshot", "schedule", moved)
    assert password() == PASSWORD and "new password" not in r.stderr

    shutil.rmtree(moved)
    r = swarm(lab, "snapshot", "schedule", moved)
    assert password() != PASSWORD and "new password" in r.stderr and "SWMKEY" not in r.stderr
    assert r.stdout == (f"# The earlier backups in {moved} have the password {PASSWORD}\n"
                        + swarm(lab, "snapshot", "key").stdout)
    (tmp_path / "key").write_text(r.stdout)
    assert backups(lab, "--key-file", tmp_path / "key") == []

    swarm(lab, "snapshot", "schedule", "--env-file", "-", tmp_path / "chosen", stdin=f"RESTIC_PASSWORD={PASSWORD}")
    assert password() == PASSWORD


@pytest.mark.slow
def test_verify_fails_if_no_key_opens_the_state(lab, tmp_path):
    """That is a repository of an earlier version after "restic key passwd"."""
    repository = new_schedule(lab, tmp_path)
    create(lab)
    (stored,) = json.loads(restic(repository, "snapshots", "--json", "--tag", "swarm-key"))
    restic(repository, "forget", stored["id"])
    (tmp_path / "password").write_text("another")
    restic(repository, "key", "passwd", "--new-password-file", tmp_path / "password")
    swarm(lab, "snapshot", "schedule", "--env-file", "-", stdin="RESTIC_PASSWORD=another")
    r = swarm(lab, "snapshot", "verify", check=False)
    assert r.returncode == 1 and "an earlier password" in r.stderr and "Problem" not in status(lab)
