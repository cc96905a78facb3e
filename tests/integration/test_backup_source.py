# SPDX-License-Identifier: Apache-2.0
"""Backups and restores without room for a second copy: the ways to a consistent source, and --discard."""
import contextlib
import io
import json
import os
import tarfile

import pytest

from helpers import snapshots
from helpers.cli import swarm
from helpers.lab import ApiError, Lab, UnixHTTP, make_lab, wait_for
from helpers.node_disks import mount_disk, mount_volumes_disk, volumes_of, volumes_path
from helpers.task_files import QUICK, inside
from helpers.volume_archives import archive

NODE = "/nodes/node1"
DISK_MIB = 32
BALLAST = b"x" * (15 << 20)  # 60 % of what ext4 leaves of that
COUNTER = "exec 3>>/a/n; while :; do echo >&3; usleep 2000; done"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    lab = Lab("backupsource")
    try:
        lab.up(1)
        mount_volumes_disk(lab, 1, DISK_MIB)
        lab.images("busybox")
        lab.repository = snapshots.quick_repository(tmp_path_factory.mktemp("repository"))
        snapshots.schedule(lab, lab.repository)
        yield lab
    finally:
        lab.down()


@pytest.fixture
def lab(cluster):
    yield cluster
    for found in cluster.api("GET", "/services"):
        cluster.api("DELETE", f"/services/{found['ID']}")
    wait_for("the end of the tasks", lambda: not cluster.api("GET", "/containers/json?all=1"))
    for found in cluster.api("GET", "/volumes")["Volumes"]:
        cluster.run("exec", 1, "--", "umount", "-l", volumes_path(cluster, 1) / found["Name"], check=False)
        cluster.api("DELETE", f"/volumes/{found['Name']}")
    wait_for("the removal", lambda: not list(volumes_of(cluster, 1).glob(".gone-*")))


def volume(lab, name, **files):
    lab.api("POST", "/volumes/create", {"Name": name})
    top = volumes_of(lab, 1) / name / "_data"
    for file, data in files.items():
        (top / file).write_bytes(data)
    return top


def service(lab, name, script, wait=True, **labels):
    swarm(lab, "service", "create", *QUICK, "--name", name, f"--mount=target=/a,source={name}",
          *(f"--label=swarm.backup.{key.replace('_', '-')}={value}" for key, value in labels.items()),
          "--restart-delay=1h", "busybox:1", "sh", "-c", script)
    return lab.wait_running(name, 1)[0] if wait else None


def post(lab, path, body=None):
    """Returns the last line of the response."""
    with contextlib.closing(UnixHTTP(lab.sock(1), 60)) as connection:
        connection.request("POST", NODE + path, json.dumps(body) if isinstance(body, dict) else body)
        return json.loads((connection.getresponse().read() or b"{}").splitlines()[-1])


def capture(lab, name, **members):
    return post(lab, "/captures", {"Volumes": [{"Name": name}], "Confirm": True, **members})


def confirm(lab, made):
    return post(lab, f"/captures/{made['ID']}/confirm")


def summary(made):
    return made.get("Error") or (made["Volumes"][0]["Way"], made["Confirm"], made["Paused"])


def read(lab, made):
    data = lab.api("POST", f"{NODE}/captures/{made['ID']}/volumes/{made['Volumes'][0]['Name']}/export")
    with tarfile.open(fileobj=io.BytesIO(data)) as tar:
        return {os.path.normpath(m.name): tar.extractfile(m).read() for m in tar if m.isfile()}


def assert_grows(path):
    size = wait_for("the file", lambda: path.exists() and path.stat().st_size)
    wait_for("the container to write", lambda: path.stat().st_size > size, 10)


def test_idle_volume_is_read_in_place_and_copied_if_it_changes(lab):
    top = volume(lab, "idle", value=b"1")
    assert "in-place (no running container writes to it): node1/idle" in swarm(lab, "snapshot", "status").stdout
    made = capture(lab, "idle")
    assert summary(made) == ("in-place", True, False) and read(lab, made) == {"value": b"1"}
    assert not list(top.parents[1].glob(".new-*"))
    assert summary(confirm(lab, made)) == ("in-place", False, False)

    made = capture(lab, "idle")
    (top / "value").write_bytes(b"22")
    made = confirm(lab, made)
    (top / "value").write_bytes(b"333")
    assert summary(made) == ("copy", False, False) and made["Attempt"] == 2 and read(lab, made) == {"value": b"22"}
    lab.api("DELETE", f"{NODE}/captures/{made['ID']}")


def test_second_pass_is_paused_and_lies_between_the_commands(lab):
    top = volume(lab, "db", ballast=BALLAST)
    volume(lab, "other")
    service(lab, "db", COUNTER, before="touch /a/locked", after="rm /a/locked")
    assert "two-passes (no room for the local copy: it needs 16 MiB" in swarm(lab, "snapshot", "status").stdout
    assert "no room for the local copy" in summary(capture(lab, "db", Confirm=False))
    other = capture(lab, "other", Batch="b")
    assert capture(lab, "db", Batch="b")["Busy"] and not confirm(lab, other)["Confirm"]

    made = capture(lab, "db")
    assert summary(made) == ("two-passes", True, False)
    assert_grows(top / "n")
    assert summary(confirm(lab, made)) == ("two-passes", True, True)
    size = (top / "n").stat().st_size
    assert read(lab, made) == {"ballast": BALLAST, "locked": b"", "n": b"\n" * size}
    assert (top / "n").stat().st_size == size
    done = confirm(lab, made)
    assert summary(done) == ("two-passes", False, False) and done["PauseMs"] > 0 and not done["Warnings"]
    assert not (top / "locked").exists()
    assert_grows(top / "n")


def paused_capture(lab):
    top = volume(lab, "db", ballast=BALLAST)
    service(lab, "db", COUNTER)
    made = capture(lab, "db")
    assert_grows(top / "n")
    made = confirm(lab, made)
    assert summary(made) == ("two-passes", True, True)
    return top, made


def test_containers_are_resumed_if_the_paused_export_is_closed(lab):
    top, made = paused_capture(lab)
    with contextlib.closing(UnixHTTP(lab.sock(1), 60)) as connection:
        connection.request("POST", f"{NODE}/captures/{made['ID']}/volumes/db/export")
        with connection.getresponse() as response:
            assert response.read(512)
    assert_grows(top / "n")
    assert "interrupted during the pause" in summary(confirm(lab, made))


@pytest.mark.slow
def test_containers_are_resumed_if_nobody_reads_the_paused_volume(lab):
    top, made = paused_capture(lab)
    assert_grows(top / "n")
    assert "nobody has fetched it" in summary(confirm(lab, made))


def test_pause_that_is_too_long_names_the_archive_label(lab):
    top = volume(lab, "db", ballast=BALLAST)
    service(lab, "db", COUNTER, max_pause="1ms")
    made = capture(lab, "db")
    assert_grows(top / "n")
    assert "would take at least" in summary(confirm(lab, made))
    swarm(lab, "service", "update", "--detach", "--label-add", "swarm.backup.max-pause=500ms", "db")
    made = wait_for("a pause", lambda: (c := confirm(lab, capture(lab, "db"))).get("Paused") and c, 10)
    assert_grows(top / "n")  # the client never confirms
    assert "set swarm.backup.archive, which needs no pause" in summary(confirm(lab, made))


def test_archive_of_the_program_is_saved_only_if_it_is_complete(lab):
    top = volume(lab, "db", ballast=BALLAST)
    (top / "sub").mkdir()
    (top / "sub" / "table").write_bytes(b"rows")
    task = service(lab, "db", COUNTER, archive=". /script")

    def run(script):
        with open(inside(task, "/script"), "w") as f:
            f.write(script)
        made = capture(lab, "db")
        assert summary(made) == ("archive", False, False) and "Directory" not in made["Volumes"][0]
        with contextlib.suppress(Exception):  # the response is an error, or is cut off
            return read(lab, made)
        with pytest.raises(ApiError) as error:
            lab.api("DELETE", f"{NODE}/captures/{made['ID']}")
        return str(error.value)
    assert run("tar c -C /a ballast sub") == {"ballast": BALLAST, "sub/table": b"rows"}
    assert "exit status 3: no space" in run("tar c -C /a sub; echo no space >&2; exit 3")
    assert "not an uncompressed tar archive" in run("yes select 1")
    assert "matches /a/sub, but would be restored to /a; name the" in run("tar c -C /a/sub table")
    swarm(lab, "service", "update", "--detach", "--label-add", "swarm.backup.archive-dir=/a/sub", "db")
    wait_for("the label to reach the node", lambda: "archive-dir" not in run("tar c -C /a/sub table"), 10)
    assert run("tar c -C /a/sub table") == {"sub/table": b"rows"}
    backup = snapshots.create(lab)
    swarm(lab, "volume", "restore", "--at", backup, "--name", "copy", "db")
    restored = top.parents[1] / "copy" / "_data" / "sub"
    assert (restored / "table").read_bytes() == b"rows" and restored.stat().st_mode & 0o777 == 0o700


def test_command_that_cannot_run_in_a_crashing_task_is_reported(lab):
    service(lab, "crashing", "exit 1", wait=False, before="touch /a/dump")
    wait_for("a crash", lambda: any(t["Status"]["State"] == "failed" for t in lab.tasks("crashing")))
    made = capture(lab, "crashing")
    assert "swarm.backup.before did not run, because crashing.1" in made["Warnings"][0]
    lab.api("DELETE", f"{NODE}/captures/{made['ID']}")


def test_restore_without_room_is_refused_or_discards_the_files(lab):
    top = volume(lab, "db", ballast=BALLAST, rows=b"good")
    task = service(lab, "db", "cat /a/rows >>/a/seen; " + COUNTER)
    assert_grows(top / "n")
    backup = snapshots.create(lab)
    entry, = (v for v in snapshots.manifest(lab)["Volumes"] if v["Name"] == "db")
    assert entry["Way"] == "two-passes" and entry["PauseMs"] > 0
    (top / "rows").write_bytes(b"damaged")
    assert "swarm volume restore --discard" in swarm(lab, "volume", "restore", "--at", backup, "db", fails=True).stderr
    assert "free some space" in post(lab, "/restores/r/room", {
        "Volumes": [{"Name": "db", "Bytes": DISK_MIB << 20}], "Discard": True})["message"]
    assert (top / "rows").read_bytes() == b"damaged" and (top / "seen").read_bytes() == b"good"
    swarm(lab, "volume", "restore", "--at", backup, "--discard", "db")
    wait_for("the task", lambda: (top / "seen").read_bytes() == b"goodgood", 10)
    assert (top / "ballast").read_bytes() == BALLAST and lab.wait_running("db", 1)[0]["ID"] == task["ID"]
    assert [v["Name"] for v in lab.api("GET", "/volumes")["Volumes"]] == ["db"]


def test_nothing_is_discarded_if_another_volume_cannot_be_replaced(lab):
    top = volume(lab, "data", ballast=BALLAST)
    wal = volume(lab, "wal", segment=b"1")
    backup = snapshots.create(lab)
    wal.rename(wal.with_name("elsewhere"))
    wal.symlink_to("elsewhere")
    refused = swarm(lab, "volume", "restore", "--at", backup, "--discard", "data", "wal", fails=True)
    wal.unlink()
    wal.with_name("elsewhere").rename(wal)
    assert "is a symbolic link or a mount point" in refused.stderr and "discarded" not in refused.stderr
    assert (top / "ballast").read_bytes() == BALLAST


@pytest.mark.slow
def test_nothing_is_discarded_if_the_files_cannot_reach_the_node(tmp_path):
    lab = make_lab("discardprobe", 2, managers=1)
    try:
        mount_volumes_disk(lab, 2, DISK_MIB)
        swarm(lab, "node", "update", "--label-add", "swarm.backup.direct=true", "node2")
        snapshots.make_volume(lab, 2, "db")
        ballast = volumes_of(lab, 2) / "db/_data/ballast"
        ballast.write_bytes(BALLAST)
        with snapshots.RestServer(lab, snapshots.quick_repository(tmp_path / "repository"), fail_every=0) as server:
            snapshots.schedule(lab, server.url)
            snapshots.create(lab)
            swarm(lab, "snapshot", "schedule", "--timeout", "5s")
            mount_disk(lab, 1, volumes_path(lab, 1).parent / "snapshot", 12)
            lab.run("exec", 2, "--", "ip", "route", "add", "unreachable", snapshots.SERVER)
            refused = swarm(lab, "volume", "restore", "--discard", "db", fails=True).stderr
        assert "nothing was discarded" in refused and "the node cannot download the files" in refused
        assert ballast.read_bytes() == BALLAST
    finally:
        lab.down()


def test_volume_is_unusable_between_a_discard_and_new_files(lab):
    top = volume(lab, "db", ballast=BALLAST)
    request = {"Volumes": [{"Name": "db", "Bytes": len(BALLAST)}], "Discard": True}
    assert post(lab, "/restores/r/room", request) == {"Enough": True, "Discarded": "db"}
    assert "the former files of db are discarded" in post(lab, "/restores/r/room", {
        "Volumes": [{"Name": "db", "Bytes": DISK_MIB << 20}]})["message"]
    lab.api("DELETE", f"{NODE}/restores/r")
    run = ("run", "--rm", "--pull=never", "--network=none", "-v", "db:/a", "busybox:1", "cat", "/a/value")
    assert not list(top.iterdir()) and "were discarded" in swarm(lab, *run, fails=True).stderr
    assert "were discarded" in capture(lab, "db")["message"]
    swarm(lab, "volume", "import", "db", stdin=archive(value=b"new"))
    assert swarm(lab, *run).stdout == "new"


def test_volume_on_its_own_disk_is_copied_and_restored_there(lab):
    top = volume(lab, "own", rows=b"good")
    mount_disk(lab, 1, volumes_path(lab, 1) / "own", 16)
    service(lab, "own", COUNTER)
    made = capture(lab, "own")
    assert summary(made) == ("copy", False, False) and "/own/.new-" in made["Volumes"][0]["Directory"]
    backup = snapshots.create(lab)
    (top / "rows").write_bytes(b"damaged")
    kept = swarm(lab, "volume", "restore", "-q", "--at", backup, "own").stdout.split("volume rm node1/")[1].split()[0]
    assert (top / "rows").read_bytes() == b"good"
    assert swarm(lab, "run", "--rm", "--pull=never", "--network=none", "-v", f"{kept}:/a", "busybox:1",
                 "cat", "/a/rows").stdout == "damaged"
    assert b"damaged" in swarm(lab, "volume", "export", kept, stdin=b"").stdout
    swarm(lab, "volume", "rm", kept)
    wait_for("the removal of the former files", lambda: not list(top.parent.glob(".*")), 10)


def test_link_in_the_source_of_a_bind_mount_must_lead_to_the_mounted_directory(lab, tmp_path):
    for name in "data", "other", "named-like-a.sock":
        (tmp_path / name).mkdir()
        (tmp_path / name / "value").write_text(name)
    link = tmp_path / "link"
    link.symlink_to("data")
    swarm(lab, "service", "create", *QUICK, "--name", "bound", f"--mount=type=bind,target=/a,source={link}",
          "--label=swarm.mount./a=backup", "--label=swarm.backup=live", "busybox:1", "sleep", "1000")
    lab.wait_running("bound", 1)
    (name,), = wait_for("the mount", lambda: lab.api("GET", f"{NODE}/captures/plan")["Groups"], 10)
    snapshots.create(lab)
    entry, = (v for v in snapshots.manifest(lab)["Volumes"] if v["Name"] == name)
    assert snapshots.files_of(lab.repository, entry) == {"value": b"data"}

    made = capture(lab, name)
    assert read(lab, made) == {"value": b"data"}
    (tmp_path / "data").rename(tmp_path / "moved")
    (tmp_path / "data").symlink_to("other")
    with pytest.raises(ApiError, match="symbolic link"):
        read(lab, made)
    for target, reason in [("other", "not found mounted"), ("named-like-a.sock", "path of the system"),
                           (lab.api("GET", "/info")["DockerRootDir"], "state directory")]:
        link.unlink()
        link.symlink_to(target)
        assert reason in summary(capture(lab, name))


@pytest.mark.slow
def test_cluster_restore_stops_before_a_volume_that_does_not_fit(tmp_path):
    lab = Lab("restoreroom")
    try:
        lab.up(2, join=False)
        swarm(lab, "init", "--advertise-addr", lab.ip(1))
        volume(lab, "db", ballast=BALLAST)
        (tmp_path / "key").write_text(snapshots.schedule(lab, snapshots.quick_repository(tmp_path / "repository")))
        snapshots.create(lab)
        lab.run("kill", 2, "swarmd")
        mount_disk(lab, 2, volumes_path(lab, 2), 8)
        lab.run("start", 2)
        wait_for("swarmd", lambda: lab.api("GET", "/info", node=2))
        restore = ("snapshot", "restore", "--key-file", tmp_path / "key")
        assert "no room for volume db: the restore needs 16 MiB" in swarm(lab, *restore, node=2, fails=True).stderr
        swarm(lab, *restore, "--skip", "db", node=2)
    finally:
        lab.down()
