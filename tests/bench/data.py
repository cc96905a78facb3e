# SPDX-License-Identifier: Apache-2.0
"""Bringing data into a volume with `swarm deploy --import` over ssh://, beside `tar -c | ssh NODE tar -x`;
and reading it back with `swarm volume export`, beside `ssh NODE tar -c`. Both archives are discarded.

A client and three managers share the processors and the disk, and the source's files are in the page cache. Our time
is that of the whole command with --detach, which ends when the files are synced and the services are stored. The peer
sends the same files straight to the volume's node, with the same cipher. Its time is taken before and after a final
`sync -f`; only the second gives the same guarantee.

The route "copy" is `swarm deploy --data-from` from the third node to the follower, with the same peer.

An import has three routes:
- leader: the client logs in to the leader, which gets the volume
- follower: it logs in to another manager, which gets the volume
- other: it logs in to that manager, and the third node gets the volume

Processor time and memory are sampled from all processes in the lab's network namespaces, including ssh and sshd. The
memory is the peak of the anonymous memory of our own programs: all of it on the client, and its growth on the nodes.
The processor time of each program is printed on standard error.

Environment variables, with their defaults:
- DATA_LARGE_MIB (5120): the size of the data set with large files; twice as much disk space is needed; 0 skips it
- DATA_SMALL_FILES (200000): the number of files, of up to 8 KiB each, in the other data set; 0 skips it
- DATA_ROUTES (leader follower other copy)
- DATA_ROUNDS (3): the median is reported"""
import collections
import concurrent.futures
import contextlib
import dataclasses
import json
import os
import pathlib
import shlex
import shutil
import statistics
import subprocess
import sys
import tempfile
import time

from engines import emit
from helpers.cli import BIN, swarm
from helpers.inside import Netns
from helpers.lab import Lab, make_lab, wait_for
from helpers.project_folder import write
from helpers.sshd import Servers
from move import MIB, large_files, small_files
from usage import cpu_seconds, memory_bytes

LARGE_MIB = int(os.environ.get("DATA_LARGE_MIB", "5120"))
SMALL_FILES = int(os.environ.get("DATA_SMALL_FILES", "200000"))
ROUTES = os.environ.get("DATA_ROUTES", "leader follower other copy").split()
ROUNDS = int(os.environ.get("DATA_ROUNDS", "3"))
NODES = (1, 2, 3)
STACK = "shop"
PEER, SYNCED_PEER = "tar over ssh", "tar over ssh, then sync"
COMMAND_SECONDS = 1800
SAMPLE_SECONDS = 0.1


@dataclasses.dataclass
class Cost:
    seconds: float = 0
    cpu: dict[str, float] = dataclasses.field(default_factory=lambda: collections.defaultdict(float))  # by program
    client_bytes: int = 0
    daemon_bytes: int = 0


class Client:
    """A host on the lab's network that can log in to each node. It exists until stack is closed."""

    def __init__(self, stack: contextlib.ExitStack, lab: Lab):
        self.lab = lab
        # On the file system of the lab's state directories.
        self.home = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(dir="/var/lib")))
        self.env = {"PATH": f"{self.home}/bin:{BIN}:/usr/bin:/bin", "HOME": str(self.home)}
        servers = Servers(stack, f"SetEnv PATH={BIN}:/usr/bin:/bin\n")
        # Neither side keeps a login for the next round.
        ssh = [shutil.which("ssh") or "ssh", "-F", "none", "-o", "ControlMaster=auto", *servers.client_options]
        write(self.home, {"bin/ssh": f'#!/bin/sh\nexec {shlex.join(ssh)} "$@"\n'})
        (self.home / "bin/ssh").chmod(0o755)
        self.hosts = {os.stat(f"/run/netns/swl-{lab.name}-client").st_ino: "client"}  # by network namespace
        for node in NODES:
            holder = int(pathlib.Path(f"/run/swarm-lab/{lab.name}/{node}/holder").read_text())
            self.hosts[os.stat(f"/proc/{holder}/ns/net").st_ino] = f"node{node}"
            servers.start(holder, lab.sock(node))
            wait_for("sshd", lambda: " 00000000:0016 " in pathlib.Path(f"/proc/{holder}/net/tcp").read_text())

    def sample(self) -> dict[int, tuple[str, float, int]]:
        """For each process: HOST/PROGRAM, its processor time, and its anonymous memory if it is one of ours."""
        found = {}
        for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
            with contextlib.suppress(OSError, StopIteration):  # it has ended
                if (host := self.hosts.get(os.stat(f"/proc/{pid}/ns/net").st_ino)) and pid != os.getpid():
                    name = pathlib.Path(f"/proc/{pid}/comm").read_text().strip()
                    found[pid] = (f"{host}/{name}", cpu_seconds(pid),
                                  memory_bytes(pid, "RssAnon") if name.startswith("swarm") else 0)
        return found

    def run(self, command: str) -> float:
        """Returns the seconds that it took."""
        with Netns(name=f"swl-{self.lab.name}-client"):
            began = time.monotonic()
            done = subprocess.run(["timeout", str(COMMAND_SECONDS), "bash", "-o", "pipefail", "-ec", command],
                                  env=self.env, cwd=self.home, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                                  check=False)
        if done.returncode != 0:
            raise RuntimeError(f"{command} failed:\n{(done.stdout + done.stderr)[-2000:]}")
        return time.monotonic() - began

    def measure(self, command: str) -> Cost:
        def memory(processes: dict[int, tuple[str, float, int]], host: str) -> int:
            return sum(size for name, _, size in processes.values() if name.startswith(host))

        cost, before = Cost(), self.sample()
        last = dict(before)
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            running = pool.submit(self.run, command)
            while not running.done():
                concurrent.futures.wait([running], SAMPLE_SECONDS)
                last.update(now := self.sample())
                cost.client_bytes = max(cost.client_bytes, memory(now, "client"))
                cost.daemon_bytes = max(cost.daemon_bytes, memory(now, "node") - memory(before, "node"))
            cost.seconds = running.result()
        for pid, (name, seconds, _) in last.items():
            cost.cpu[name] += seconds - (before[pid][1] if pid in before else 0)
        return cost

    def swarm(self, node: int) -> str:
        return f"swarm -H ssh://root@{self.lab.ip(node)}/run/swarm/swarm.sock"

    def write_project(self, node: int) -> None:
        write(self.home, {"compose.yaml": json.dumps({"services": {"db": {
            "image": "busybox:1", "command": "sleep 100000", "stop_grace_period": "0s", "volumes": ["./data:/data"],
            "deploy": {"placement": {"constraints": [f"node.hostname==node{node}"]}}}}})})

    def remove_stack(self, name: str) -> None:
        """Also waits for the files to be deleted, which would disturb the next measurement."""
        state = pathlib.Path(f"/var/lib/swarm-lab/{self.lab.name}")
        swarm(self.lab, "stack", "rm", "--volumes", "--force", name)
        wait_for("the files to be deleted", lambda: not list(state.glob("*/volumes/.gone-*")), 600)
        os.sync()

    def tar(self, node: int) -> tuple[Cost, float]:
        """Sends ./data to the node. Returns the cost without the sync, and the seconds of that."""
        with tempfile.TemporaryDirectory(dir=self.home) as copy:
            cost = self.measure(f"tar -C data -cf - . | ssh {self.lab.ip(node)} tar -C {copy} -xf -")
            sync_seconds = self.run(f"sync -f {copy}")
        os.sync()
        return cost, sync_seconds


def report(metric: str, ours: list[Cost], theirs: list[tuple[Cost, float]]) -> None:
    def cpu(costs: list[Cost], who: str) -> float:
        by_program = {name: statistics.median(cost.cpu.get(name, 0) for cost in costs) for name in sorted(costs[0].cpu)}
        print(f"bench: {metric}: {who}:", ", ".join(f"{name} {seconds:.2f} s" for name, seconds in by_program.items()
                                                    if seconds >= 0.02), file=sys.stderr)
        return statistics.median(sum(cost.cpu.values()) for cost in costs)

    seconds = statistics.median(cost.seconds for cost in ours)
    emit("data", metric, seconds, "s", PEER, statistics.median(cost.seconds for cost, _ in theirs))
    if any(sync_seconds for _, sync_seconds in theirs):
        emit("data", f"{metric}_synced", seconds, "s", SYNCED_PEER,
             statistics.median(cost.seconds + sync_seconds for cost, sync_seconds in theirs))
    emit("data", f"{metric}_cpu", cpu(ours, "swarm"), "s", PEER, cpu([cost for cost, _ in theirs], "tar"))
    emit("data", f"{metric}_client_memory", max(cost.client_bytes for cost in ours) / MIB, "MiB")
    emit("data", f"{metric}_daemon_memory", max(cost.daemon_bytes for cost in ours) / MIB, "MiB")


def compare_imports(client: Client, metric: str, login: int, node: int) -> None:
    ours, theirs, our_exports, their_exports = [], [], [], []
    client.write_project(node)
    for _ in range(ROUNDS):
        theirs.append(client.tar(node))
        ours.append(client.measure(f"{client.swarm(login)} deploy --detach --import ./data {STACK}"))
        client.lab.wait_running(f"{STACK}_db", 1)
        tar = f"ssh {client.lab.ip(node)} tar -C {client.home}/data -cf - . >/dev/null"
        their_exports.append((client.measure(tar), 0.0))
        our_exports.append(client.measure(f"{client.swarm(login)} volume export --pause=false {STACK}.data >/dev/null"))
        client.remove_stack(STACK)
    report(f"import_{metric}", ours, theirs)
    report(f"export_{metric}", our_exports, their_exports)


def compare_copies(client: Client, metric: str, source: int, node: int) -> None:
    ours, theirs = [], []
    client.write_project(source)
    client.run(f"{client.swarm(source)} deploy --import ./data {STACK}")
    client.write_project(node)
    for _ in range(ROUNDS):
        theirs.append(client.tar(node))
        ours.append(client.measure(f"{client.swarm(node)} deploy --detach --no-upload ./data --data-from {STACK} test"))
        client.lab.wait_running("test_db", 1)
        client.remove_stack("test")
    client.remove_stack(STACK)
    report(metric, ours, theirs)


def compare(client: Client, data_set: str) -> None:
    """Runs all measurements with the files in ./data."""
    leader = client.lab.leader()
    follower, other = (node for node in NODES if node != leader)
    routes = {"leader": (leader, leader), "follower": (follower, follower), "other": (follower, other)}
    for route in ROUTES:
        if route == "copy":
            compare_copies(client, f"copy_{data_set}", other, follower)
        else:
            compare_imports(client, f"{data_set}_{route}", *routes[route])


def bench_data() -> None:
    with contextlib.ExitStack() as stack:
        lab = make_lab("benchdata", len(NODES), managers=len(NODES))
        stack.callback(lab.down)
        client = Client(stack, lab)
        data = client.home / "data"
        for data_set, size, unit, fill in (("large", LARGE_MIB, "MiB", large_files),
                                           ("small", SMALL_FILES, "count", small_files)):
            if size:
                data.mkdir()
                fill(data, size)
                os.sync()
                emit("data", f"{data_set}_size", size, unit)
                compare(client, data_set)
                shutil.rmtree(data)
