# SPDX-License-Identifier: Apache-2.0
"""The cost and the faults of volumes that restic reads on their node. OTHER_RESTIC may name a further version."""
import concurrent.futures
import itertools
import json
import mmap
import os
import shutil
import subprocess
import threading

import pytest

from helpers.backup_paths import DIRECT, MANAGER, STREAMED, entries, odd_volume, paths_lab, restored, state_dir
from helpers.cli import swarm
from helpers.lab import Lab, wait_for
from helpers.node_disks import mount_volumes_disk, volumes_of
from helpers.snapshots import (SERVER, RestServer, create, files_of, make_volume, manifest, quick_repository, restic,
                               schedule)
from helpers.task_files import QUICK
from helpers.volume_archives import snapshot

pytestmark = pytest.mark.slow
MIB = 1 << 20
VERSIONS = [shutil.which("restic"), *filter(None, [os.environ.get("OTHER_RESTIC")])]


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with paths_lab("sfls", tmp_path_factory.mktemp("files")) as lab:
        yield lab


@pytest.fixture
def lab(cluster):
    yield cluster
    cluster.server.intercept = None
    use(cluster, VERSIONS[0])
    for node in MANAGER, DIRECT, STREAMED:
        for volume in cluster.api("GET", "/volumes", node=node)["Volumes"]:
            cluster.api("DELETE", f"/volumes/{volume['Name']}", node=node)


def use(lab, program):
    lab.restic.unlink()
    lab.restic.symlink_to(program)


def leftovers(lab, node):
    state = state_dir(lab, node)
    return [name for folder in ("snapshot/scratch", "volumes") if os.path.isdir(f"{state}/{folder}")
            for name in os.listdir(f"{state}/{folder}") if folder != "volumes" or name.startswith((".new", ".gone"))]


@pytest.mark.parametrize("saving", range(len(VERSIONS)))
def test_odd_files_survive_with_each_restic(lab, saving):
    odd = {node: odd_volume(lab, node, f"odd{saving}{node}") for node in (DIRECT, STREAMED)}
    use(lab, VERSIONS[saving])
    create(lab)
    assert entries(lab)[f"odd{saving}{DIRECT}"]["Format"] == "files"
    for reading, program in enumerate(VERSIONS):
        use(lab, program)
        for source, target in itertools.product(odd, odd):
            top = restored(lab, f"odd{saving}{source}", target, f"copy{reading}{source}{target}")
            assert snapshot(top) == odd[source], (program, source, target)
        assert "intact" in swarm(lab, "snapshot", "verify").stdout


def test_only_changed_files_are_read_and_sent(lab):
    top = make_volume(lab, DIRECT, "mail")
    for i in range(100):
        (top / str(i)).write_bytes(os.urandom(MIB // 4))
    create(lab)
    first, before = entries(lab)["mail"], lab.server.received_bytes
    times = (top / "7").stat()
    (top / "7").write_bytes(os.urandom(MIB // 4))
    os.utime(top / "7", ns=(times.st_atime_ns, times.st_mtime_ns))
    create(lab)
    assert lab.server.received_bytes - before < MIB
    [second] = json.loads(restic(lab.repository, "snapshots", "--no-lock", "--json", entries(lab)["mail"]["Snapshot"]))
    assert second["parent"] == first["Snapshot"]
    assert snapshot(restored(lab, "mail", DIRECT, "copy")) == snapshot(top)


def test_a_node_that_cannot_reach_the_repository_uses_the_leader(lab):
    (make_volume(lab, DIRECT, "near") / "file").write_text("first")
    create(lab)
    route = ["ip", "-n", f"swl-{lab.name}-{DIRECT}", "route"]
    swarm(lab, "snapshot", "schedule", "--timeout", "3s")
    subprocess.run([*route, "add", "unreachable", SERVER], check=True, timeout=10)
    try:
        assert (restored(lab, "near", DIRECT, "far") / "file").read_text() == "first"
        create(lab)
    finally:
        subprocess.run([*route, "del", "unreachable", SERVER], check=True, timeout=10)
        swarm(lab, "snapshot", "schedule", "--timeout", "5m")
    assert entries(lab)["far"]["File"] == "/far.tar"
    assert any(f"node{DIRECT}: its volumes were sent as archives" in w for w in manifest(lab)["Warnings"])


def test_a_volume_that_is_mostly_holes_is_streamed(lab):
    top = make_volume(lab, MANAGER, "disk")
    with open(top / "image", "wb") as f:
        os.pwrite(f.fileno(), b"end", 1 << 40)
    create(lab)
    assert entries(lab)["disk"]["File"] == "/disk.tar"
    image = (restored(lab, "disk", MANAGER, "copy") / "image").stat()
    assert (image.st_size, image.st_blocks < 100) == ((1 << 40) + 3, True)


def test_a_manager_can_keep_the_stream(lab):
    (make_volume(lab, MANAGER, "kept") / "file").write_text("data")
    swarm(lab, "node", "update", "--label-add", "swarm.backup.direct=false", f"node{MANAGER}")
    try:
        create(lab)
    finally:
        swarm(lab, "node", "update", "--label-rm", "swarm.backup.direct", f"node{MANAGER}")
    assert (entries(lab)["kept"]["File"], manifest(lab)["Version"]) == ("/kept.tar", 1)


def test_files_that_vanish_from_a_live_volume_are_no_error(lab):
    top = make_volume(lab, DIRECT, "queue", Labels={"swarm.backup": "live"})
    for i in range(3000):
        (top / f"{i:04}").write_bytes(os.urandom(16000))

    def remove_at_first_pack(method, kind, body):
        if (method, kind) == ("POST", "data") and len(body) > 8 * MIB:
            for i in range(2900, 3000):
                (top / f"{i:04}").unlink(missing_ok=True)

    lab.server.intercept = remove_at_first_pack
    create(lab)
    assert entries(lab)["queue"]["Format"] == "files"
    assert (restored(lab, "queue", DIRECT, "copy") / "0001").read_bytes() == (top / "0001").read_bytes()


def test_store_to_a_dirty_mapped_page_of_a_live_volume_is_saved(lab):
    top = make_volume(lab, DIRECT, "mapped", Labels={"swarm.backup": "live"})
    (top / "table").write_bytes(bytes(4096))
    with open(top / "table", "r+b") as f, mmap.mmap(f.fileno(), 0) as pages:
        for value in b"1", b"2":
            pages[:1] = value
            create(lab)
            assert files_of(lab.repository, entries(lab)["mapped"])["table"][:1] == value


def test_a_large_archive_is_downloaded_by_packs(lab):
    data, requests = os.urandom(48 * MIB), []
    (make_volume(lab, STREAMED, "table") / "file").write_bytes(data)
    create(lab)
    lab.server.intercept = lambda method, kind, _: requests.append((method, kind))
    assert (restored(lab, "table", STREAMED, "copy") / "file").read_bytes() == data
    assert requests.count(("GET", "data")) < 16  # it has about 32 chunks
    assert leftovers(lab, MANAGER) == []


@pytest.mark.parametrize("target", [DIRECT, STREAMED])
def test_a_canceled_restore_leaves_nothing_behind(lab, target):
    (make_volume(lab, DIRECT, f"big{target}") / "file").write_bytes(os.urandom(40 * MIB))
    create(lab)
    node, release = DIRECT if target == DIRECT else MANAGER, threading.Event()

    def hold(method, kind, _):
        if (method, kind) == ("GET", "data") and leftovers(lab, node):
            release.wait(60)

    lab.server.intercept = hold
    try:
        restore = swarm(lab, "volume", "restore", "--detach", "--node", f"node{target}", "--name", "copy",
                        f"big{target}").stdout.split()[-1]
        wait_for("the download", lambda: leftovers(lab, node))
        lab.api("POST", f"/nodes/volumes/restores/{restore}/cancel")
        wait_for("the removal", lambda: not leftovers(lab, node))
    finally:
        release.set()
    assert "copy" not in [v["Name"] for v in lab.api("GET", "/volumes", node=target)["Volumes"]]


def test_two_passes_store_one_instant(tmp_path):
    """The writer appends to a file that restic reads first, and then to one that it reads last."""
    lab = Lab("sfl2")
    try:
        lab.up(1)
        mount_volumes_disk(lab, 1, 48)
        lab.images("busybox")
        schedule(lab, quick_repository(tmp_path))
        make_volume(lab, 1, "db")
        top = volumes_of(lab, 1) / "db/_data"
        (top / "m").write_bytes(os.urandom(24 * MIB))
        swarm(lab, "service", "create", *QUICK, "--name", "db", "--mount=target=/db,source=db", "busybox:1",
              "sh", "-c", "while :; do echo >>/db/a; echo >>/db/z; usleep 1000; done")
        wait_for("the writer", (top / "z").exists)
        create(lab)
        entry = entries(lab)["db"]
        files = files_of(tmp_path, entry)
        assert (entry["Way"], entry["Format"]) == ("two-passes", "files") and entry["PauseMs"] > 0
        assert len(files["a"]) - len(files["z"]) in (0, 1) and files["m"] == (top / "m").read_bytes()
        assert "parent" in json.loads(restic(tmp_path, "snapshots", "--no-lock", "--json", entry["Snapshot"]))[0]
    finally:
        lab.down()


def test_canceled_backup_in_two_passes_resumes_and_unlocks_the_writer(tmp_path):
    """The server holds an upload of the first pass, and in the next backup one of the second."""
    lab = Lab("sfl3")
    try:
        lab.up(1)
        mount_volumes_disk(lab, 1, 48)
        lab.images("busybox")
        make_volume(lab, 1, "db")
        top = volumes_of(lab, 1) / "db/_data"
        (top / "m").write_bytes(os.urandom(24 * MIB))
        swarm(lab, "service", "create", *QUICK, "--name", "db", "--mount=target=/db,source=db",
              "--label=swarm.backup.before=touch /db/locked", "--label=swarm.backup.after=rm /db/locked", "busybox:1",
              "sh", "-c", "while :; do echo >>/db/a; usleep 1000; done")
        wait_for("the writer", (top / "a").exists)

        def is_paused():
            return any(c["State"] == "paused" for c in lab.api("GET", "/containers/json"))

        def cancel_when(is_due):
            held, release = threading.Event(), threading.Event()

            def hold(method, kind, _):
                if (method, kind) == ("POST", "data") and is_due():
                    held.set()
                    release.wait(60)

            server.intercept = hold
            with concurrent.futures.ThreadPoolExecutor() as pool:
                run = pool.submit(swarm, lab, "snapshot", "create", fails=True)
                try:
                    assert held.wait(60)
                    swarm(lab, "snapshot", "schedule", "--off")
                    wait_for("the after command", lambda: not (top / "locked").exists() and not is_paused(), 10)
                finally:
                    release.set()
            assert "canceled" in run.result().stderr
            swarm(lab, "snapshot", "schedule", "--on")

        with RestServer(lab, quick_repository(tmp_path)) as server:
            schedule(lab, server.url)
            cancel_when((top / "locked").exists)
            cancel_when(is_paused)
    finally:
        lab.down()
