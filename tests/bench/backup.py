# SPDX-License-Identifier: Apache-2.0
"""Backups and restores with a slow server, beside restic on the same directory; and how long a service pauses.

The lab has three managers and a worker. The volume is on a manager that does not lead, where restic reads the
files, and then on the worker, which sends a stream. Each round has new repositories on a REST server that responds
after 50 ms. `swarm snapshot create` is timed as a whole, with the cluster's state, the manifest and the
maintenance of the repository. The peer is one `restic backup` of the volume's directory, and `restic restore`
followed by `sync -f`. The data compresses to about half. A running container mounts each volume.

`changed` follows a rewrite of 1 % of the small files. So does `busy`, while a container also appends to an open
log. `sent` is what the server has received, and `written` what `swarmd` and its children have written to the disk
of the volume's node. The benchmark fails after an election, if `sent` exceeds 1.2 times restic's, or if `written`
exceeds a tenth of the volume. With far fewer files than the default, the cluster's state alone exceeds the bounds.

The worker's `sent` is also measured at the repository, and is far above restic's: the changed files are spread
evenly, so nearly every chunk of the archive has one. Its bound applies to `sent_tar` instead, which compares the
same bytes with `restic backup --stdin` of a tar.

PostgreSQL runs on a local volume of the worker, with the tutorial's `swarm.backup.archive` and `wal_keep_size`.
Three clients of `pgbench` commit 200 transactions a second. The result is the longest transaction during one
backup, and the peer is that of an equally long time without.

For the pause, a container keeps files of 1 GiB open and appends to a log. In the cases `tables`, it also changes
128 KiB in each file five times a second. `cold` drops the files from the page cache before the backup. `uncached`
does so all the time, as if they did not fit in memory. Set `SWARM_LAB_DATA` to a directory on XFS or Btrfs to
measure reflinks.

Environment variables, with their defaults:
- BACKUP_PLACES (manager worker): where the volumes are
- BACKUP_LATENCY_MS (50): the server's delay
- BACKUP_LARGE_MIB (1024): the size of the large volume. 0 skips this part, as for the next five
- BACKUP_SMALL_FILES (20000): the number of files, of up to 8 KiB each, in another volume
- BACKUP_VOLUMES (40): how many volumes of 64 KiB are compared with one
- BACKUP_PAUSE_MIB (5120): the size of the volume for the pause; twice as much disk space is needed
- BACKUP_POSTGRES_MIB (2000): the size of the larger database; the smaller has a tenth, and at least about 40 MiB
- BACKUP_IDLE_SECONDS (30): how long the idle worker is measured, before and after
- BACKUP_ROUNDS (3): the median is reported"""
import contextlib
import itertools
import json
import os
import pathlib
import random
import re
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from typing import Callable, Iterator

from engines import Swarm, emit
from helpers import snapshots
from helpers.cli import swarm
from helpers.lab import UnixHTTP, wait_for
from helpers.moving_database import POSTGRES, Database
from move import MIB, large_files

LARGE_MIB = int(os.environ.get("BACKUP_LARGE_MIB", "1024"))
SMALL_FILES = int(os.environ.get("BACKUP_SMALL_FILES", "20000"))
VOLUMES = int(os.environ.get("BACKUP_VOLUMES", "40"))
LATENCY_MS = int(os.environ.get("BACKUP_LATENCY_MS", "50"))
PLACES = os.environ.get("BACKUP_PLACES", "manager worker").split()
PAUSE_MIB = int(os.environ.get("BACKUP_PAUSE_MIB", "5120"))
POSTGRES_MIB = int(os.environ.get("BACKUP_POSTGRES_MIB", "2000"))
ROUNDS = int(os.environ.get("BACKUP_ROUNDS", "3"))
IDLE_SECONDS = int(os.environ.get("BACKUP_IDLE_SECONDS", "30"))
MANAGERS, WORKER = (1, 2, 3), 4
NODE_OF = {"manager": 2, "worker": WORKER}  # neither is the leader
PORTS = itertools.count(8000)  # one for each repository
QUIET_SECONDS = 62  # until a file that is open for writing can count as unchanged
SENT_MAX, WRITTEN_MAX = 1.2, 0.1  # after a change of 1 %: of what restic sends, and of the volume's size
# The tutorial's label, for a server with another socket, user and data directory.
ARCHIVE_LABELS = (f"--label=swarm.backup.archive={POSTGRES}/pg_basebackup -h /tmp -U db -D - -Ft -X fetch -c fast",
                  "--label=swarm.backup.archive-dir=/data/pg")

# Like a database, it keeps its tables open and appends to a log. While /data/busy exists, it also writes to each table.
WRITER = """
n=3
for f in /data/table.*; do eval "exec $n<>$f"; n=$(((n - 2) % 7 + 3)); done
while sleep 0.2; do
    echo commit
    [ -e /data/busy ] && for f in /data/table.*; do
        dd if=/dev/urandom of=$f bs=8k count=16 seek=$((RANDOM % 8192)) conv=notrunc 2>/dev/null
    done
done >>/data/log
"""


class Cluster(Swarm):
    """Three managers, so that an election is possible, and a worker."""

    def __enter__(self) -> "Cluster":
        self.up(WORKER, len(MANAGERS))
        for node in 1, *NODE_OF.values():
            self.images("busybox", node=node)
        return self

    @contextlib.contextmanager
    def container(self, node: int, volume: str, script: str = "exec sleep 86400") -> Iterator[None]:
        made = self.api("POST", "/containers/create", {
            "Image": "busybox:1", "Cmd": ["sh", "-c", script],
            "HostConfig": {"Binds": [f"{volume}:/data"], "NetworkMode": "none"}}, node=node)["Id"]
        self.api("POST", f"/containers/{made}/start", node=node)
        yield
        assert self.api("GET", f"/containers/{made}/json", node=node)["State"]["Running"]
        self.api("DELETE", f"/containers/{made}?force=1", node=node)

    def written_bytes(self, node: int) -> int:
        """By swarmd and its children that have exited, such as restic (proc(5))."""
        return int(re.findall(r"\nwrite_bytes: (\d+)", (self.proc("swarmd", node) / "io").read_text())[0])

    def proc(self, program: str, node: int) -> pathlib.Path:
        return pathlib.Path(f"/proc/{self.pid(program, node)}")

    def elections(self) -> int:
        return sum(self.log(node).count("raft leadership gained") for node in MANAGERS)

    def settle(self) -> None:
        states = [pathlib.Path(self.api("GET", "/info", node=node)["DockerRootDir"]) for node in NODE_OF.values()]
        wait_for("deletions", lambda: not [path for state in states for kind in ("new", "gone")
                                           for path in state.glob(f"volumes/.{kind}-*")], 300)
        os.sync()

    def timed(self, action: Callable[[], object]) -> float:
        self.settle()
        began = time.monotonic()
        action()
        return time.monotonic() - began


@contextlib.contextmanager
def repeating(action: Callable[[], object], seconds: float) -> Iterator[None]:
    def repeat() -> None:
        while not stop.wait(seconds):
            action()

    stop, thread = threading.Event(), threading.Thread(target=repeat)
    action()
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


@contextlib.contextmanager
def peak_memory(lab: Cluster, name: str) -> Iterator[None]:
    """The anonymous memory of the three daemons that a stream passes, added up."""
    daemons = [lab.proc("swarmd", WORKER), lab.proc("swarm-manager", 1), lab.proc("swarmd", 1)]
    samples: list[int] = []

    def sample() -> None:
        status = "".join((daemon / "status").read_text() for daemon in daemons)
        samples.append(sum(map(int, re.findall(r"RssAnon:\s*(\d+)", status))))
    with repeating(sample, 0.05):
        yield
    emit("backup", f"peak_memory_{name}", max(samples) / 1024, "MiB")


def unique_data(folder: pathlib.Path, total_mib: int) -> None:
    """Hexadecimal digits, which restic can compress to about half, and cannot deduplicate."""
    source = random.Random(1)
    for number, first in enumerate(range(0, total_mib, 1024)):
        with open(folder / f"table.{number}", "w") as f:
            for _ in range(min(1024, total_mib - first)):
                f.write(source.randbytes(MIB // 2).hex())


def small_files(folder: pathlib.Path) -> None:
    source = random.Random(1)
    for number in range(SMALL_FILES):
        path = folder / str(number // 100) / str(number)
        path.parent.mkdir(exist_ok=True)
        path.write_text(source.randbytes(source.randrange(4096)).hex())


def wait_until_quiet(files: Iterator[pathlib.Path]) -> None:
    time.sleep(max(0, QUIET_SECONDS - time.time() + max(path.stat().st_ctime for path in files)))


def change_one_percent(folder: pathlib.Path) -> None:
    """Rewrites every hundredth of the small files."""
    for path in folder.glob("*/*00"):
        path.write_text(os.urandom(path.stat().st_size // 2).hex())


@contextlib.contextmanager
def new_server(lab: Cluster, port: int) -> Iterator[snapshots.RestServer]:
    with tempfile.TemporaryDirectory(dir="/var/tmp") as folder, \
            snapshots.RestServer(lab, folder, port, latency=LATENCY_MS / 1000, fail_every=0) as server:
        yield server


def one_round(lab: Cluster, node: int, name: str, files: pathlib.Path, work: str) -> dict[str, tuple[float, float]]:
    """Returns our result and restic's for each step."""
    def restic(*args: str, stdin: bytes = b"") -> None:
        subprocess.run(["nsenter", f"--net=/run/netns/swl-{lab.name}-client", "restic", "--quiet", "--repo", theirs.url,
                        "--cache-dir", f"{work}/cache", *args], stdout=subprocess.DEVNULL, check=True, timeout=1800,
                       env={"PATH": os.environ["PATH"], "RESTIC_PASSWORD": "benchmark"}, input=stdin)

    def restic_restore() -> None:
        restic("restore", "latest", "--path", str(files), "--target", f"{work}/restored")
        subprocess.run(["sync", "-f", work], check=True, timeout=900)

    def both_save() -> tuple[float, float]:
        return (lab.timed(lambda: swarm(lab, "snapshot", "create", timeout=1800)),
                lab.timed(lambda: restic("backup", str(files))))

    def sent_for_tar() -> int:
        tar = subprocess.run(["tar", "-c", "--sort=name", "--exclude=./log", "-C", files, "."],
                             stdout=subprocess.PIPE, check=True, timeout=900)
        theirs.received_bytes = 0
        restic("backup", "--stdin", stdin=tar.stdout)
        return int(theirs.received_bytes)

    def save_changes(step: str) -> None:
        change_one_percent(files)
        ours.received_bytes = theirs.received_bytes = 0
        before = lab.written_bytes(node)
        results[step] = both_save()
        results[f"sent_{step}"] = ours.received_bytes, theirs.received_bytes
        results[f"written_{step}"] = lab.written_bytes(node) - before, sum(p.stat().st_size for p in files.glob("*/*"))
        if node == WORKER:
            results[f"sent_tar_{step}"] = results[f"sent_{step}"][0], sent_for_tar()

    with new_server(lab, next(PORTS)) as ours, new_server(lab, next(PORTS)) as theirs:
        restic("init")
        swarm(lab, "snapshot", "schedule", "--cron", snapshots.NEVER, ours.url)
        results = {"first": both_save(), "unchanged": both_save()}
        if (files / "0").is_dir():
            if node == WORKER:
                sent_for_tar()
            save_changes("changed")
            wait_until_quiet(files.glob("*/*99"))
            with lab.container(node, name, "while sleep 0.2; do echo request; done >>/data/log"):
                save_changes("busy")
        restore = "volume", "restore", "--name", "restored", name
        results["restore"] = lab.timed(lambda: swarm(lab, *restore, timeout=1800)), lab.timed(restic_restore)
    lab.api("DELETE", "/volumes/restored", node=node)
    return results


def compare(lab: Cluster, place: str, case: str, fill: Callable[[pathlib.Path], None]) -> bool:
    """Returns whether the bounds hold. An archive is deduplicated by chunks, so its peer is restic on a tar."""
    name, node = f"{case}_{place}", NODE_OF[place]
    files = snapshots.make_volume(lab, node, name)
    fill(files)
    sent = "sent_tar" if node == WORKER else "sent"
    bounds = {f"{kind}_{step}": bound for kind, bound in (("written", WRITTEN_MAX), (sent, SENT_MAX))
              for step in ("changed", "busy")}
    rounds, passed = [], True
    with lab.container(node, name), peak_memory(lab, name) if node == WORKER else contextlib.nullcontext():
        for _ in range(ROUNDS):
            with tempfile.TemporaryDirectory(dir="/var/tmp") as work:
                rounds.append(one_round(lab, node, name, files, work))
    for step in rounds[0]:
        ours, theirs = (statistics.median(r[step][side] for r in rounds) for side in (0, 1))
        emit("backup", f"{step}_{name}", ours, "B" if step.startswith(("sent", "written")) else "s",
             "the volume" if step.startswith("written") else "restic on a tar" if "_tar_" in step else "restic", theirs)
        if step in bounds and ours > bounds[step] * theirs:
            print(f"bench: the ratio of {step}_{name} exceeds {bounds[step]}", file=sys.stderr)
            passed = False
    lab.api("DELETE", f"/volumes/{name}", node=node)
    return passed


def first_backup_of_volumes(lab: Cluster, node: int, count: int) -> float:
    times = []
    with contextlib.ExitStack() as containers:
        for number in range(count):
            (snapshots.make_volume(lab, node, f"small{number}") / "data").write_bytes(os.urandom(65536))
            containers.enter_context(lab.container(node, f"small{number}"))
        for _ in range(ROUNDS):
            with new_server(lab, next(PORTS)) as server:
                swarm(lab, "snapshot", "schedule", "--cron", snapshots.NEVER, server.url)
                times.append(lab.timed(lambda: swarm(lab, "snapshot", "create", timeout=1800)))
    for number in range(count):
        lab.api("DELETE", f"/volumes/small{number}", node=node)
    return statistics.median(times)


def compare_all(lab: Cluster, place: str) -> bool:
    passed = True
    if LARGE_MIB:
        compare(lab, place, f"{LARGE_MIB}_mib", lambda folder: unique_data(folder, LARGE_MIB))
    if SMALL_FILES:
        passed = compare(lab, place, f"{SMALL_FILES}_files", small_files)
    if VOLUMES:
        many, one = (first_backup_of_volumes(lab, NODE_OF[place], count) for count in (VOLUMES, 1))
        emit("backup", f"first_{VOLUMES}_volumes_{place}", many, "s", "one volume", one)
    return passed


def measure_commits(lab: Cluster) -> None:
    def longest_wait(action: Callable[[], object]) -> float:
        lab.settle()
        db.start_bench()
        action()
        assert db.bench.poll() is None, "pgbench has ended early"
        db.check()
        log, = pathlib.Path(db.folder.name).glob(f"log{db.runs}.*")
        # The latency includes the schedule lag, for which a transaction has waited in the client (pgbench(1)).
        return max(int(words[2]) - int(words[6]) for words in map(str.split, log.read_text().splitlines())) / 1e6

    def size_mib() -> float:
        return int(db.query("select sum(pg_database_size(oid)) from pg_database")) / MIB

    with contextlib.closing(Database(lab, WORKER, *ARCHIVE_LABELS)) as db, new_server(lab, next(PORTS)) as server:
        for sql in "alter system set wal_keep_size = '1GB'", "select pg_reload_conf()", "create table ballast (t text)":
            assert db.query(sql) is not None
        swarm(lab, "snapshot", "schedule", "--cron", snapshots.NEVER, server.url)
        for case, mib in ("small", POSTGRES_MIB / 10), ("large", POSTGRES_MIB):
            while (missing := mib - size_mib()) > 0:
                rows = f"select repeat(md5(random()::text), 30) from generate_series(0, {min(missing, 50) * 1024:.0f})"
                assert db.query(f"insert into ballast {rows}") is not None
            db.query("checkpoint")
            began = time.monotonic()
            during = longest_wait(lambda: swarm(lab, "snapshot", "create", timeout=1800))
            seconds = time.monotonic() - began
            assert [v["Way"] for v in snapshots.manifest(lab)["Volumes"]] in (["archive"], ["clone"])
            emit("backup", f"postgres_size_{case}", size_mib(), "MiB")
            emit("backup", f"postgres_wait_{case}", during, "s", "without a backup",
                 longest_wait(lambda: time.sleep(seconds)))
    swarm(lab, "service", "rm", db.service)


def idle_percent(lab: Cluster) -> float:
    """The processor time of the worker's swarmd."""
    tasks = lab.proc("swarmd", WORKER) / "task"

    def used_ns() -> dict[str, int]:
        return {task.name: int((task / "schedstat").read_text().split()[0]) for task in tasks.iterdir()}
    lab.settle()
    time.sleep(2)
    before = used_ns()
    time.sleep(IDLE_SECONDS)
    return sum(ns - before.get(thread, 0) for thread, ns in used_ns().items()) / 1e7 / IDLE_SECONDS


def pause_seconds(lab: Cluster) -> float:
    """The pause ends before the upload begins, so this asks only for the node's local copy."""
    with contextlib.closing(UnixHTTP(lab.sock(1), 900)) as connection:
        connection.request("POST", f"/nodes/node{WORKER}/captures", json.dumps({"Volumes": [{"Name": "db"}]}))
        result = json.loads(connection.getresponse().read().splitlines()[-1])
    assert result.get("PauseMs"), result
    lab.api("DELETE", f"/nodes/node{WORKER}/captures/{result['ID']}")
    lab.settle()
    return float(result["PauseMs"]) / 1000


def measure_pauses(lab: Cluster, files: pathlib.Path) -> None:
    def evict() -> None:
        for path in files.glob("table.*"):
            with open(path, "rb") as f:
                os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def cold() -> float:
        evict()
        return pause_seconds(lab)

    def uncached() -> float:
        with repeating(evict, 0.2):
            return pause_seconds(lab)

    def report(case: str, measure: Callable[[], float]) -> None:
        emit("backup", f"pause_{case}_{PAUSE_MIB}_mib", statistics.median(measure() for _ in range(ROUNDS)), "s")

    lab.docker("run", "--detach", "--volume", "db:/data", "busybox:1", "sh", "-c", WRITER, node=WORKER)
    wait_until_quiet(files.glob("table.*"))
    report("log_uncached", uncached)
    (files / "busy").touch()
    report("tables_uncached", uncached)
    report("tables_cold", cold)
    report("tables_warm", lambda: pause_seconds(lab))


def bench_backup() -> bool:
    with Cluster("backup") as lab:
        database = snapshots.make_volume(lab, WORKER, "db", Labels={"swarm.backup": "off"})
        large_files(database, PAUSE_MIB)
        idle = idle_percent(lab) if IDLE_SECONDS else 0
        elections = lab.elections()
        within_bounds = [compare_all(lab, place) for place in PLACES]
        if IDLE_SECONDS:
            emit("backup", "idle_worker", idle_percent(lab), "%", "without a schedule", idle)
        if POSTGRES_MIB:
            measure_commits(lab)
        if PAUSE_MIB:
            with peak_memory(lab, f"copy_{PAUSE_MIB}_mib"):
                measure_pauses(lab, database)
        emit("backup", "elections", lab.elections() - elections, "count")
        return all(within_bounds) and lab.elections() == elections
