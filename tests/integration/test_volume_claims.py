# SPDX-License-Identifier: Apache-2.0
"""No task and no standalone container gets an empty or another volume in place of the one that a service has used."""
import os
import pathlib
import tarfile

import pytest

from helpers.cli import swarm
from helpers.lab import make_lab, wait_for
from helpers.task_files import QUICK, inside
from helpers.volume_archives import archive, directory


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("claims", 2)
    try:
        yield lab
    finally:
        lab.down()


def start(lab, name: str, *options: str) -> tuple[str, pathlib.Path]:
    """Starts a service with a volume of the same name. Returns its container and the volume's _data."""
    swarm(lab, "service", "create", *QUICK, "--name", name, "--mount", f"src={name},dst=/data", *options,
          "--constraint", "node.hostname==node1", "busybox:1", "sleep", "100000")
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
    swarm(lab, "volume", "import", "-i", str(tmp_path / "in.tar"), "node1/old")
    swarm(lab, "volume", "export", "-o", str(tmp_path / "out.tar"), "node1/old")
    with tarfile.open(tmp_path / "out.tar") as archive:
        assert [m.mtime <= -2**31 for m in archive if m.isfile()] == [True]


def unconstrained(lab, name: str, *options: str) -> None:
    """Like start(), but the service may leave node1 afterwards."""
    start(lab, name, *options)
    lab.update(name, lambda spec: spec["TaskTemplate"]["Placement"].pop("Constraints"))
    wait_for("the report", lambda: lab.api("GET", f"/nodes/volumes/locate?name=node1/{name}")["Reported"])


def wait_states(lab, name: str, **states: str) -> None:
    wait_for(f"the states {states}", lambda: states == {
        c["Hostname"]: c["State"] for c in lab.api("GET", f"/nodes/volumes/copies?name={name}")})


def wait_on_node2(lab, name: str) -> dict:
    return wait_for("a task on node2", lambda: [t for t in lab.running(name) if lab.number_of(t["NodeID"]) == 2])[0]


def refusal(lab, *args: str, **more) -> str:
    return os.fsdecode(swarm(lab, *args, fails=True, **more).stderr)


def test_standalone_container_is_refused_away_from_the_home(lab):
    def run(volume):
        return "run", "--rm", "--network=none", "-v", f"{volume}:/v", "busybox:1", "ls", "/v"

    unconstrained(lab, "rows")
    assert "volume rows of service rows is on node node1" in refusal(lab, *run("rows"), node=2)
    assert "rows" not in swarm(lab, "volume", "ls", "-q", node=2).stdout.split()
    swarm(lab, "volume", "create", "rows", node=2)
    assert "is on node node1" in refusal(lab, *run("rows"), node=2)
    assert swarm(lab, *run("rows"), node=1).stdout == "written\n"
    wait_for("its prune", lambda: "rows" in swarm(lab, "volume", "prune", "-af", node=2).stdout.split())
    for node in 1, 2:
        assert swarm(lab, *run("scratch"), node=node).stdout == ""


def test_import_away_from_the_data_of_a_removed_service_needs_use(lab):
    unconstrained(lab, "trial")
    swarm(lab, "service", "rm", "trial")
    wait_states(lab, "trial", node1="unused")
    said = refusal(lab, "volume", "import", "node2/trial", stdin=archive(rows=b"real"))
    assert "has data on node1" in said and "--use" in said
    assert "trial" not in swarm(lab, "volume", "ls", "-q", node=2).stdout.split()
    swarm(lab, "volume", "import", "--use", "node2/trial", stdin=archive(rows=b"real"))
    swarm(lab, "service", "create", *QUICK, "--name", "trial", "--mount", "src=trial,dst=/data", "busybox:1", "sleep",
          "100000")
    assert pathlib.Path(inside(wait_on_node2(lab, "trial"), "/data/rows")).read_text() == "real"
    wait_states(lab, "trial", node1="outdated", node2="current")
    swarm(lab, "volume", "import", "--use", "--replace", "node1/trial", stdin=archive(rows=b"newer"))
    wait_states(lab, "trial", node1="current", node2="outdated")


def test_import_with_use_is_refused_beforehand_if_the_service_cannot_follow(lab):
    start(lab, "pinned")
    assert "exclude node2" in refusal(lab, "volume", "import", "--use", "node2/pinned", stdin=archive(rows=b"real"))
    assert "pinned" not in swarm(lab, "volume", "ls", "-q", node=2).stdout.split()


def test_reader_gets_an_import_on_another_node(lab):
    swarm(lab, "service", "create", *QUICK, "--name", "pages", "--mount", "src=pages,dst=/data,readonly",
          "--constraint", "node.hostname==node1", "busybox:1", "sleep", "100000")
    lab.wait_running("pages", 1)
    lab.update("pages", lambda spec: spec["TaskTemplate"]["Placement"].pop("Constraints"))
    swarm(lab, "volume", "import", "node2/pages", stdin=archive(rows=b"real"))
    swarm(lab, "service", "update", "--detach", "--force", "pages")
    # The import may already have started a task there, which the update replaces.
    wait_for("the data", lambda: pathlib.Path(inside(wait_on_node2(lab, "pages"), "/data/rows")).read_text() == "real")


def test_use_empty_starts_anew_and_keeps_the_old_copy(lab):
    unconstrained(lab, "anew")
    assert "has no volume named anew" in refusal(lab, "volume", "use", "node2/anew")
    assert "an empty volume anew on node2" in swarm(lab, "volume", "use", "--empty", "node2/anew").stdout
    assert not pathlib.Path(inside(wait_on_node2(lab, "anew"), "/data/written")).exists()
    wait_states(lab, "anew", node1="diverged", node2="current")
    swarm(lab, "service", "rm", "anew")
    wait_for("the prune of the home", lambda: "anew" in swarm(lab, "volume", "prune", "-af", node=2).stdout.split())
    swarm(lab, "volume", "prune", "-af", node=1)
    assert (directory(lab, "anew", 1) / "written").exists()


def test_import_replaces_a_home_without_data(lab):
    swarm(lab, "service", "create", *QUICK, "--name", "queue", "--mount", "dst=/data", "--constraint",
          "node.hostname==node1", "busybox:1", "sleep", "100000")
    lab.wait_running("queue", 1)
    lab.update("queue", lambda spec: spec["TaskTemplate"]["Placement"].pop("Constraints"))
    said = swarm(lab, "volume", "import", "node2/queue.data.1", stdin=archive(rows=b"real"))
    assert said.output == b"node2/queue.data.1\n"
    assert pathlib.Path(inside(wait_on_node2(lab, "queue"), "/data/rows")).read_text() == "real"


@pytest.mark.parametrize("command", ("create", "import"))
def test_removed_home_is_replaced_on_its_node(lab, command):
    name = f"after-{command}"
    start(lab, name)
    swarm(lab, "service", "scale", f"{name}=0")
    wait_for("the removal", lambda: not swarm(lab, "volume", "rm", "-f", f"node1/{name}", check=False).returncode)
    swarm(lab, "service", "scale", "--detach", f"{name}=1")
    wait_for("its wait", lambda: [t for t in lab.tasks(name) if f"volume {name}" in t["Status"].get("Err", "")])
    if command == "create":
        swarm(lab, "volume", "create", name)
    else:
        swarm(lab, "volume", "import", f"node1/{name}", stdin=archive(rows=b"real"))
    assert os.listdir(inside(lab.wait_running(name, 1)[0], "/data")) == ([] if command == "create" else ["rows"])
    wait_states(lab, name, node1="current")


def test_volumes_of_one_task_are_imported_one_by_one(lab):
    unconstrained(lab, "tables", "--mount", "src=wal,dst=/wal")
    said = refusal(lab, "volume", "import", "--use", "node2/tables", stdin=archive(rows=b"real"))
    assert "node2/tables was imported" in said and "also use volume wal" in said
    swarm(lab, "volume", "import", "--use", "node2/wal", stdin=archive(log=b"real"))
    task = wait_on_node2(lab, "tables")
    assert (os.listdir(inside(task, "/data")), os.listdir(inside(task, "/wal"))) == (["rows"], ["log"])
