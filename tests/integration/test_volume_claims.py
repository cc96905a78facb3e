# SPDX-License-Identifier: Apache-2.0
"""A node does not create an empty volume in place of one that its tasks have used."""
import pathlib
import tarfile

import pytest

from helpers.cli import swarm
from helpers.lab import make_lab, wait_for
from helpers.task_files import QUICK, inside


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("claims", 1)
    try:
        yield lab
    finally:
        lab.down()


def start(lab, name: str, *options: str) -> tuple[str, pathlib.Path]:
    """Starts a service with a volume of the same name. Returns its container and the volume's _data."""
    swarm(lab, "service", "create", *QUICK, "--name", name, "--mount", f"src={name},dst=/data", *options,
          "busybox:1", "sleep", "100000")
    task = lab.wait_running(name, 1)[0]
    pathlib.Path(inside(task, "/data/written")).touch()
    data = pathlib.Path(lab.api("GET", f"/volumes/{name}")["Mountpoint"])
    return task["Status"]["ContainerStatus"]["ContainerID"], data


def test_task_waits_until_its_vanished_volume_returns(lab):
    container, data = start(lab, "db", "--label", "swarm.lost-volume=wait", "--restart-delay", "100ms")
    aside = data.rename(data.with_name("aside"))
    lab.api("POST", f"/containers/{container}/stop")
    wait_for("a task that waits", lambda: [t for t in lab.tasks("db") if t["Status"]["State"] == "pending"
                                           and "volume db" in t["Status"].get("Err", "")])
    assert not data.exists()
    aside.rename(data)
    lab.api("POST", "/volumes/create", {"Name": "db"})  # saves waiting for the periodic check
    assert pathlib.Path(inside(lab.wait_running("db", 1)[0], "/data/written")).exists()


def test_volume_of_an_ended_task_can_be_removed_and_is_not_created_again(lab, tmp_path):
    container, data = start(lab, "once", "--restart-condition", "none")
    assert "volume is in use" in swarm(lab, "volume", "rm", "once", check=False).stderr
    lab.api("POST", f"/containers/{container}/stop")
    swarm(lab, "volume", "prune", "--all", "--force")
    assert (data / "written").exists()
    lab.api("DELETE", "/volumes/once")
    swarm(lab, "cp", f"{container}:/bin/busybox", str(tmp_path / "busybox"))
    assert not data.parent.exists()


def test_import_accepts_btrfs_properties_and_files_dated_1601(lab, tmp_path):
    entry = tarfile.TarInfo("old")
    entry.mtime = -11644473600
    entry.pax_headers = {"SCHILY.xattr.btrfs.compression": "zlib"}
    with tarfile.open(tmp_path / "in.tar", "w") as archive:
        archive.addfile(entry)
    swarm(lab, "volume", "import", "-i", str(tmp_path / "in.tar"), "old")
    swarm(lab, "volume", "export", "-o", str(tmp_path / "out.tar"), "old")
    with tarfile.open(tmp_path / "out.tar") as archive:
        assert [m.mtime <= -2**31 for m in archive if m.isfile()] == [True]
