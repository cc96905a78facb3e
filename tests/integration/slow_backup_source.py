# SPDX-License-Identifier: Apache-2.0
"""Volumes that fill 60 % of their disk: PostgreSQL under writes, a mapped file, and restores that go wrong."""
import contextlib
import hashlib
import io
import json
import mmap
import os
import re
import subprocess
import tarfile
import time

import pytest

from helpers import snapshots
from helpers.cli import swarm
from helpers.lab import Lab, UnixHTTP, wait_for
from helpers.moving_database import DEBIAN, POSTGRES, Database
from helpers.node_disks import mount_disk, mount_volumes_disk, volumes_of, volumes_path
from helpers.task_files import QUICK

DISK_MIB = 400
EXT4, XFS = ("mkfs.ext4", "-qm0"), ("mkfs.xfs", "-q")
BASEBACKUP = (f"--label=swarm.backup.archive={POSTGRES}/pg_basebackup -h /tmp -U db -D - -Ft -X fetch -c fast",
              "--label=swarm.backup.archive-dir=/data/pg")
# Only the first store to the mapped page changes the ctime. The number in it is the size of the log, or one more.
MAPPED = """
import itertools, mmap, os, time
fd = os.open("/a/mapped", os.O_RDWR | os.O_CREAT)
os.ftruncate(fd, 8)
page, log = mmap.mmap(fd, 8), open("/a/log", "wb", 0)
for n in itertools.count(1):
    page[:] = n.to_bytes(8, "big")
    log.write(b".")
    time.sleep(0.002)
"""


@contextlib.contextmanager
def running_lab(nodes):
    lab = Lab("slowsource")
    try:
        lab.up(nodes, managers=1)
        yield lab
    finally:
        lab.down()


def size_of(db, node):
    usage = subprocess.run(["du", "-sB1", volumes_of(db.lab, node) / "pgdata"], capture_output=True, timeout=60)
    return int(usage.stdout.split()[0])


def fill(db, node):
    """Returns the share of the disk that the volume takes."""
    disk = os.statvfs(volumes_of(db.lab, node))
    total = disk.f_blocks * disk.f_frsize
    db.query("create table ballast (id serial primary key, text text)")
    for _ in range(100):
        if size_of(db, node) >= 0.6 * total:
            break
        db.query("insert into ballast (text) select repeat(md5(n::text), 30) from generate_series(1, 10000) n")
        db.query("checkpoint")
    return size_of(db, node) / total


def last_commits(db):
    return dict(row.split("|") for row in db.query("select client, max(n) from numbered group by client").split())


@pytest.mark.parametrize("way, node, mkfs, options", (
    ("two-passes", 1, EXT4, ()), ("two-passes", 2, EXT4, ()), ("archive", 2, EXT4, BASEBACKUP), ("clone", 1, XFS, ())),
    ids=("two-passes-manager", "two-passes-worker", "archive", "clone"))
def test_database_that_fills_most_of_its_disk_is_restored_with_every_commit(tmp_path, way, node, mkfs, options):
    with running_lab(node) as lab, contextlib.ExitStack() as stack:
        mount_volumes_disk(lab, node, DISK_MIB, mkfs=mkfs)
        lab.images("busybox")
        lab.images("busybox", node=node)
        db = stack.enter_context(contextlib.closing(Database(lab, node, *options)))
        share = fill(db, node)
        assert share >= 0.6
        rows = db.query("select count(*), sum(hashtext(text)) from ballast")
        snapshots.schedule(lab, snapshots.quick_repository(tmp_path / "repository"))
        assert f"Source:       {way} (" in swarm(lab, "snapshot", "status").stdout

        db.start_bench()
        snapshots.create(lab)
        committed = last_commits(db)
        snapshots.create(lab)  # on a manager, restic now has a parent
        entry, = (v for v in snapshots.manifest(lab)["Volumes"] if v["Name"] == "pgdata")
        assert entry["Way"] == way and (entry.get("PauseMs", 0) > 0) == (way != "archive")
        wait_for("further commits", lambda: last_commits(db) != committed, 10)
        db.check()
        db.query("drop table numbered")

        assert "--discard" in swarm(lab, "volume", "restore", "pgdata", fails=True).stderr
        swarm(lab, "volume", "restore", "--discard", "pgdata")
        db.wait_ready()
        restored = last_commits(db)
        print(f"{way}: {share:.0%} of the disk, pause {entry.get('PauseMs', 0)} ms, commits {committed}, {restored}")
        assert all(int(restored[client]) >= int(n) for client, n in committed.items())
        assert db.query("select count(*) from numbered") == str(sum(map(int, restored.values())))
        assert db.query("select sum(abalance) = (select sum(delta) from pgbench_history) and "
                        "sum(abalance) = (select sum(bbalance) from pgbench_branches) from pgbench_accounts") == "t"
        assert db.query("select count(*), sum(hashtext(text)) from ballast") == rows
        subprocess.run(db.client("pg_amcheck", "--install-missing", "--heapallindexed"), check=True, timeout=120)


@pytest.fixture
def small(tmp_path):
    """One node, with backups, whose volume "db" has a file of 60 % of the disk."""
    with running_lab(1) as lab:
        mount_volumes_disk(lab, 1, 32)
        lab.images("busybox")
        lab.api("POST", "/volumes/create", {"Name": "db"})
        lab.rows = os.urandom(15 << 20)
        (data_of(lab) / "table").write_bytes(lab.rows)
        lab.repository = snapshots.quick_repository(tmp_path / "repository")
        snapshots.schedule(lab, lab.repository)
        yield lab


def data_of(lab):
    return volumes_of(lab, 1) / "db" / "_data"


def serve(lab, *arguments):
    swarm(lab, "service", "create", *QUICK, "--restart-delay=100ms", "--name=db", "--mount=source=db,target=/a",
          *arguments)
    lab.wait_running("db", 1)


def test_stores_to_a_mapped_file_between_the_passes_are_saved(small):
    serve(small, *DEBIAN, "busybox:1", "/usr/bin/python3", "-c", MAPPED)
    wait_for("the log", lambda: (data_of(small) / "log").stat().st_size)
    for _ in range(2):
        snapshots.create(small)
        entry, = (v for v in snapshots.manifest(small)["Volumes"] if v["Name"] == "db")
        mapped, log = (snapshots.restic(small.repository, "dump", entry["Snapshot"], f"{entry['File']}/{name}")
                       for name in ("mapped", "log"))
        assert entry["Way"] == "two-passes" and int.from_bytes(mapped, "big") - len(log) in (0, 1)


def test_only_busy_files_are_copied_and_read_again(tmp_path):
    def saved():
        """Returns the way, and the first byte of the photo."""
        snapshots.create(lab)
        entry, = snapshots.manifest(lab)["Volumes"]
        files = snapshots.files_of(repository, entry)
        assert int.from_bytes(files["mapped"], "big") - len(files["log"]) in (0, 1) and files["photo"][1:] == rest
        return entry["Way"], files["photo"][:1]

    def request(path, **body):
        with contextlib.closing(UnixHTTP(lab.sock(1), 60)) as connection:
            connection.request("POST", f"/nodes/node1/captures{path}", json.dumps(body))
            return connection.getresponse().read()

    def post(path, **body):
        return json.loads(request(path, **body).splitlines()[-1])

    def store_during_the_upload(method, kind, body):
        if (method, kind) == ("POST", "data") and list(photo.parents[2].glob(".new-*/0.inodes")):
            page[:] = b"2"

    repository, rest = snapshots.quick_repository(tmp_path / "repository"), os.urandom(20 << 20)
    with running_lab(1) as lab, snapshots.RestServer(lab, repository, fail_every=0) as server:
        photo = snapshots.make_volume(lab, 1, "db") / "photo"
        photo.write_bytes(b"0" + rest)
        with photo.open("r+b") as f, mmap.mmap(f.fileno(), 1) as page:
            page[:] = b"1"
            lab.images("busybox")
            serve(lab, *DEBIAN, "busybox:1", "/usr/bin/python3", "-c", MAPPED)
            snapshots.schedule(lab, server.url)
            time.sleep(max(0, photo.stat().st_ctime + 63 - time.time()))  # until it no longer counts as busy
            # The container's mapped file counts as busy only if it was written back within that time.
            subprocess.run(["sync", photo.with_name("mapped")], check=True, timeout=60)
            assert saved() == ("partial-copy", b"1")
            os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            assert saved() == ("partial-copy", b"1")
            cached = subprocess.run(["fincore", "-bno", "RES", photo], capture_output=True, check=True, timeout=10)
            assert int(cached.stdout) < len(rest) / 2

            # An export has the copies, although the container keeps writing.
            made = post("", Volumes=[{"Name": "db"}], Confirm=True)
            log = photo.with_name("log")
            size = log.stat().st_size
            wait_for("another write", lambda: log.stat().st_size > size)
            with tarfile.open(fileobj=io.BytesIO(request(f"/{made['ID']}/volumes/db/export"))) as tar:
                assert 0 < tar.getmember("./log").size <= size
            assert post(f"/{made['ID']}/confirm")["Attempt"] == 1
            swarm(lab, "node", "update", "--label-add", "swarm.backup.direct=false", "node1")
            assert saved() == ("partial-copy", b"1")
            assert snapshots.manifest(lab)["Volumes"][0].get("Format") != "files"
            swarm(lab, "node", "update", "--label-rm", "swarm.backup.direct", "node1")

            server.intercept = store_during_the_upload
            assert saved() in (("copy", b"2"), ("clone", b"2"))


def test_problem_of_a_long_pause_has_the_line_for_postgresql(small):
    serve(small, "--label=swarm.backup.max-pause=1ms", "busybox:1", "sh", "-c",
          "exec >/a/n; while :; do echo; usleep 999; done")
    swarm(small, "snapshot", "create", fails=True)
    problem = snapshots.status(small)["Problem"]
    assert "swarm.backup.archive" in problem and "For PostgreSQL: pg_basebackup -U postgres -D - -Ft" in problem
    wait_for("the problem", lambda: "swarm.backup.archive" in swarm(small, "status", check=False).output, 10)


def test_long_pause_is_a_warning_until_its_remedy_is_applied(small):
    serve(small, "--label=swarm.backup.max-pause=50s", "busybox:1", "sh", "-c",
          "while :; do echo >>/a/n; sleep 0.1; done")
    with snapshots.RestServer(small, small.repository) as server:
        snapshots.schedule(small, server.url)
        server.intercept = lambda method, kind, body: time.sleep(3) if (method, kind) == ("POST", "snapshots") else None
        snapshots.create(small)  # the second of two passes waits for the server
        shown = swarm(small, "snapshot", "status").stdout
        print(shown)
        assert re.search(r"Last pause: +[\d.]+ s, for node1/db\nWarning: .*limit 50 s.*\n.*swarm.backup=live", shown)
        wait_for("the warning", lambda: "paused the containers" in swarm(small, "status", check=False).output, 20)
        swarm(small, "service", "update", "--detach", "--label-add=swarm.backup=live", "db")
        snapshots.create(small)
        assert "Last pause" not in swarm(small, "snapshot", "status").stdout
        wait_for("its end", lambda: "paused the containers" not in swarm(small, "status", check=False).output, 20)


def store_unchecked_archive(lab, manifest, *tar_arguments):
    """Stores a copy of the backup with the output of tar as its volume, as earlier versions did. Returns its ID."""
    def store(name, data, tags):
        lines = snapshots.restic(lab.repository, "backup", "--json", "--host=swarm", f"--tag={tags}", "--stdin",
                                 f"--stdin-filename={name}", stdin=data).splitlines()
        short = json.loads(lines[-1])["snapshot_id"]
        return next((lab.repository / "snapshots").glob(short + "*")).name

    data = subprocess.check_output(["tar", "c", *tar_arguments], cwd=data_of(lab), timeout=60)
    entry, = manifest["Volumes"]
    entry.pop("ArchiveChecked", None)
    entry.update(Snapshot=store("db.tar", data, "swarm-data"), File="/db.tar", Size=len(data),
                 SHA256=hashlib.sha256(data).hexdigest())
    return store("manifest.json", json.dumps(manifest).encode(), f"swarm-manifest,cluster={manifest['ClusterID']}")[:8]


def test_stored_archive_of_another_directory_does_not_replace_the_files(small):
    table = data_of(small) / "18/docker/table"
    table.parent.mkdir(parents=True)
    (data_of(small) / "table").rename(table)
    serve(small, "--label=swarm.backup.archive=tar c -C /a/18/docker .",
          "--label=swarm.backup.archive-dir=/a/18/docker", "busybox:1", "sh", "-c",
          "while :; do echo >>/a/n; sleep 0.1; done")
    snapshots.create(small)
    assert "earlier version" not in swarm(small, "snapshot", "files", "db").output
    manifest = snapshots.manifest(small)
    for directory in "", "/data":
        wrong = store_unchecked_archive(small, manifest, "-C", "18/docker", f"--transform=s,^.,.{directory},", ".")
        refusal = swarm(small, "volume", "restore", "--discard", "--at", wrong, "db", fails=True).stderr
        assert f"matches db/18/docker, but would be restored to db{directory}\n" in refusal and "--name" in refusal
        assert table.read_bytes() == small.rows

    table.write_bytes(b"saved")
    right = store_unchecked_archive(small, manifest, "18")
    wrong = store_unchecked_archive(small, manifest, "-C", "18/docker", ".")
    table.write_bytes(b"later")
    swarm(small, "volume", "restore", "--at", right, "db")
    assert table.read_bytes() == b"saved"

    # The steps of the manual.
    table.write_bytes(b"later")
    assert "wrong directory" in swarm(small, "volume", "restore", "--at", wrong, "--name=saved", "db").output
    swarm(small, "run", "--rm", "-v", "saved:/saved", "-v", "fixed:/fixed", "busybox:1", "sh", "-c",
          "mkdir /fixed/18 && cp -a /saved /fixed/18/docker")
    swarm(small, "service", "scale", "db=0")
    wait_for("the end of the task", lambda: not small.api("GET", "/containers/json"))
    fixed = swarm(small, "volume", "export", "fixed", stdin=b"").stdout
    swarm(small, "volume", "import", "--replace", "db", stdin=fixed)
    assert table.read_bytes() == b"saved"


def test_nothing_is_discarded_for_a_damaged_backup(small):
    snapshots.create(small)
    for pack in (p for p in (small.repository / "data").rglob("*") if p.is_file() and p.stat().st_size > 1 << 20):
        with pack.open("r+b") as f:
            f.seek(pack.stat().st_size // 2)
            f.write(b"damage")
    assert "nothing was discarded" in swarm(small, "volume", "restore", "--discard", "db", fails=True).stderr
    assert (data_of(small) / "table").read_bytes() == small.rows


def test_no_task_starts_on_a_discarded_volume_after_a_crash(small):
    serve(small, "busybox:1", "sh", "-c", "[ -e /a/table ] || touch /a/initialized; sleep 9999")
    backup = snapshots.create(small)
    small.api("POST", "/volumes/create", {"Name": "own"})
    mount_disk(small, 1, volumes_path(small, 1) / "own", 16)
    (volumes_of(small, 1) / "own" / ".new-.0123" / "_data").mkdir(parents=True)
    small.api("POST", "/nodes/node1/restores/r/room", {"Volumes": [{"Name": "db", "Bytes": 15 << 20}], "Discard": True})
    small.run("kill", 1, "swarmd")
    small.run("start", 1)
    wait_for("the refusal", lambda: any("were discarded" in t["Status"].get("Err", "") for t in small.tasks("db")), 60)
    wait_for("the removal of staged files", lambda: not (volumes_of(small, 1) / "own" / ".new-.0123").exists())
    assert not list(data_of(small).iterdir())
    assert "were discarded" in swarm(small, "snapshot", "create", fails=True).stderr
    swarm(small, "volume", "restore", "--at", backup, "db")
    small.wait_running("db", 1, 60)
    assert [p.name for p in data_of(small).iterdir()] == ["table"]
