# SPDX-License-Identifier: Apache-2.0
"""Moving a volume to another node, beside rsync over SSH between the same nodes; and how long its service pauses.

Volumes move back and forth between two workers of a lab, whose state directories are on the same file system. The
source's files are in the page cache. A move is timed from the request until the copy is verified, synced and in
place. Before each move, `rsync -aHAXS` copies the same files between the same nodes over SSH with its default
cipher, followed by `sync -f`.

For the pause, a task keeps files of 1 GiB open and changes 128 KiB in each, twice a second and when it is stopped.
The final pass must therefore read the whole volume. The pause lasts from the task's stop signal to the start of
its successor.

Environment variables, with their defaults:
- MOVE_LARGE_MIB (1024): the size of the volume with large files; 0 skips this part, as for the next two
- MOVE_SMALL_FILES (20000): the number of files, of up to 8 KiB each, in the other volume
- MOVE_PAUSE_MIB (5120): the size of the volume for the pause; twice as much disk space is needed
- MOVE_ROUNDS (3): moves of each volume; the median is reported"""
import contextlib
import os
import pathlib
import random
import shlex
import shutil
import statistics
import subprocess
import tempfile
import time
from typing import Callable, Iterator

from engines import Swarm, emit
from helpers.lab import LAB, wait_for
from helpers.sshd import Servers

MIB = 1 << 20
LARGE_MIB = int(os.environ.get("MOVE_LARGE_MIB", "1024"))
SMALL_FILES = int(os.environ.get("MOVE_SMALL_FILES", "20000"))
PAUSE_MIB = int(os.environ.get("MOVE_PAUSE_MIB", "5120"))
ROUNDS = int(os.environ.get("MOVE_ROUNDS", "3"))
SOURCE, TARGET = 2, 3
MOVES = "/nodes/volumes/moves"
PEER = "rsync over ssh"

# Like a database, it keeps its files open and writes to each, for the last time when it is stopped.
WRITER = """
n=3
for f in /data/*; do eval "exec $n<>$f"; n=$(((n - 2) % 7 + 3)); done
change() {
    for f in /data/*; do
        dd if=/dev/urandom of=$f bs=8k count=16 seek=$((RANDOM % 8192)) conv=notrunc 2>/dev/null
    done
}
trap 'change; exit 0' TERM
while change; do sleep 0.5 & wait $!; done
"""


class Cluster(Swarm):
    """A manager and two workers."""

    def __enter__(self) -> "Cluster":
        self.up(3, 1)
        for node in (SOURCE, TARGET):
            self.images("busybox", node=node)
        return self

    def command(self, node: int, *argv: str) -> list[str]:
        return ["env", f"LAB={self.name}", LAB, "exec", str(node), "--", *argv]

    def files(self, name: str, node: int) -> pathlib.Path:
        return pathlib.Path(self.api("GET", f"/volumes/{name}", node=node)["Mountpoint"])

    def new_volume(self, name: str, fill: Callable[[pathlib.Path], None]) -> pathlib.Path:
        self.api("POST", "/volumes/create", {"Name": name}, node=SOURCE)
        fill(self.files(name, SOURCE))
        os.sync()
        return self.files(name, SOURCE)

    def move(self, name: str, node: int) -> float:
        """Seconds until the volume is in place on the node. Its old copy is then deleted in the background."""
        began = time.monotonic()
        path = f"{MOVES}/{self.api('POST', MOVES, {'Volume': name, 'Node': f'node{node}'})['ID']}"

        def reached(*stages: str) -> bool:
            move = self.api("GET", path)
            assert move["Stage"] not in ("aborting", "discarding", "aborted"), move
            return move["Stage"] in stages
        wait_for("the copy to be in place", lambda: reached("cleaning", "complete"), 900, every=0.02)
        seconds = time.monotonic() - began
        wait_for("the end of the move", lambda: reached("complete"), 60)
        volumes = self.files(name, node).parent.parent
        wait_for("the old copy to be deleted", lambda: not list(volumes.parent.parent.glob("*/volumes/.gone-*")), 300)
        os.sync()
        return seconds


@contextlib.contextmanager
def ssh_servers(lab: Cluster) -> Iterator[str]:
    """Runs sshd on both workers, and yields the ssh command that logs in to them."""
    with contextlib.ExitStack() as stack:
        servers = Servers(stack)
        ssh = ["ssh", "-F", "none", *servers.client_options]
        for node in (SOURCE, TARGET):
            # "lab exec" would stay between this process and sshd.
            servers.start(int(pathlib.Path(f"/run/swarm-lab/{lab.name}/{node}/holder").read_text()))
            login = lab.command(node, *ssh, "-q", lab.ip(node), "true")
            wait_for("sshd", lambda: subprocess.run(login, timeout=30).returncode == 0, 20)
        yield shlex.join(ssh)


def rsync(lab: Cluster, ssh: str, files: pathlib.Path, source: int, target: int) -> float:
    """One sync of the file system at the end gives the same guarantee as --fsync, and is faster."""
    with tempfile.TemporaryDirectory(dir=files.parents[3]) as copy:
        began = time.monotonic()
        subprocess.run(lab.command(target, "rsync", "-aHAXS", "--numeric-ids", "-e", ssh,
                                   f"{lab.ip(source)}:{files}/", f"{copy}/"), check=True, timeout=900)
        subprocess.run(["sync", "-f", copy], check=True, timeout=900)
        seconds = time.monotonic() - began
    os.sync()
    return seconds


def large_files(folder: pathlib.Path, total_mib: int) -> None:
    """Files of at most 1 GiB, as PostgreSQL has. Neither program compresses or deduplicates, so the data may repeat."""
    data = os.urandom(MIB)
    for number, first in enumerate(range(0, total_mib, 1024)):
        with open(folder / f"table.{number}", "wb") as f:
            for _ in range(min(1024, total_mib - first)):
                f.write(data)


def small_files(folder: pathlib.Path, count: int = SMALL_FILES) -> None:
    sizes = random.Random(1)
    for number in range(count):
        path = folder / str(number // 100) / str(number)
        path.parent.mkdir(exist_ok=True)
        path.write_bytes(os.urandom(sizes.randrange(8192)))


def compare_copies(lab: Cluster, ssh: str | None, name: str, fill: Callable[[pathlib.Path], None]) -> None:
    lab.new_volume(name, fill)
    ours, theirs = [], []
    source, target = SOURCE, TARGET
    for _ in range(ROUNDS):
        if ssh:
            theirs.append(rsync(lab, ssh, lab.files(name, source), source, target))
        ours.append(lab.move(name, target))
        source, target = target, source
    emit("move", f"copy_{name}", statistics.median(ours), "s", PEER if ssh else None,
         statistics.median(theirs) if ssh else None)
    shutil.rmtree(lab.files(name, source))


def measure_pause(lab: Cluster) -> None:
    """From the stop signal of the old container to the start of the new one."""
    lab.new_volume("db", lambda folder: large_files(folder, PAUSE_MIB))
    placement = {"Constraints": [f"node.hostname==node{SOURCE}"]}
    lab.create("db", Placement=placement, ContainerSpec={
        "Image": "busybox:1", "Command": ["sh", "-c", WRITER],
        "Mounts": [{"Type": "volume", "Source": "db", "Target": "/data"}]})
    lab.wait_running("db", 1)
    lab.update("db", lambda spec: spec["TaskTemplate"]["Placement"].update(Constraints=["node.role==worker"]))
    pauses = []
    source, target = SOURCE, TARGET
    for _ in range(ROUNDS):
        lab.wait_running("db", 1)
        since = time.time()
        lab.move("db", target)
        lab.wait_running("db", 1)
        pauses.append(event_time(lab, target, "start", since) - event_time(lab, source, "kill", since))
        source, target = target, source
    emit("move", f"pause_{PAUSE_MIB}_mib", statistics.median(pauses), "s")


def event_time(lab: Cluster, node: int, action: str, since: float) -> float:
    """The time of the first such event of a container on the node."""
    times = lab.docker("events", "--since", f"{since:.6f}", "--until", f"{time.time():.6f}",
                       "--filter", "type=container", "--filter", f"event={action}",
                       "--format", "{{.TimeNano}}", node=node).stdout.split()
    return int(times[0]) / 1e9


def bench_move() -> None:
    with Cluster("move") as lab, contextlib.ExitStack() as stack:
        ssh = stack.enter_context(ssh_servers(lab)) if shutil.which("rsync") and shutil.which("ssh") else None
        if LARGE_MIB:
            compare_copies(lab, ssh, f"{LARGE_MIB}_mib", lambda folder: large_files(folder, LARGE_MIB))
        if SMALL_FILES:
            compare_copies(lab, ssh, f"{SMALL_FILES}_files", small_files)
        if PAUSE_MIB:
            measure_pause(lab)
