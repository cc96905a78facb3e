# SPDX-License-Identifier: Apache-2.0
"""Bringing data into a volume with `swarm deploy --import` over ssh://, beside `tar -c | ssh NODE tar -x`;
and reading it back with `swarm volume export`, beside `ssh NODE tar -c`. Both archives are discarded.

A client, two managers and a worker share the processors and the disk, and the source is read into the page cache before
each command. Our time is that of the whole command with --detach, which ends when the files are synced and the services
are stored. The peer sends the same files straight to the worker, with the same cipher. Its time is taken before and
after a final `sync -f`; only the second gives the same guarantee.

Each round runs these routes, and then the peers. The client's host is always the manager that is not the leader.
- direct: the worker gets the import and has the label swarm.ssh, as after `node add`, so the client logs in there too
- relayed: the same without the label, so the files pass the client's manager and the leader. A user who cannot reach
  the worker would need that manager as a jump host for tar, which is the second peer.
- copy: `swarm deploy --data-from` copies the worker's volume to the client's manager, through the leader
- export: the client reads the worker's volume; measured only once

Processor time and memory are sampled from all processes in the lab's network namespaces, including ssh and sshd. The
memory is the peak of the anonymous memory of our own programs: all of it on the client, and its growth on the nodes.
The processor time of each program is printed on standard error.

Environment variables, with their defaults:
- DATA_LARGE_MIB (5120): the size of the data set with large files; three times as much disk space is needed; 0 skips it
- DATA_SMALL_FILES (200000): the number of files, of up to 8 KiB each, in the other data set; 0 skips it
- DATA_ROUNDS (3): the median is reported; a round is left out if it would take a data set beyond 10 minutes"""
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
ROUNDS = int(os.environ.get("DATA_ROUNDS", "3"))
NODES = (1, 2, 3)
WORKER = 3
SOURCE, STACK = "shop", "test"
PEER, SYNCED_PEER, JUMP_PEER = "tar over ssh", "tar over ssh, then sync", "tar over ssh with a jump host"
COMMAND_SECONDS = 1800
DATA_SET_SECONDS = 600
SAMPLE_SECONDS = 0.1


@dataclasses.dataclass
class Cost:
    seconds: float = 0
    cpu: dict[str, float] = dataclasses.field(default_factory=lambda: collections.defaultdict(float))  # by program
    client_bytes: int = 0
    daemon_bytes: int = 0


def for_each_file(directory: pathlib.Path, program: str) -> None:
    """Many at a time, because each file may wait for the disk: ext4 without a journal discards its blocks at once."""
    subprocess.run(["bash", "-o", "pipefail", "-c", f'find "$0" -type f -print0 | xargs -0r -n 200 -P 128 {program}',
                    directory], stdout=subprocess.DEVNULL, check=True, timeout=COMMAND_SECONDS)


class Client:
    """A host on the lab's network that can log in to each node. It exists until stack is closed."""

    def __init__(self, stack: contextlib.ExitStack, lab: Lab):
        self.lab = lab
        # On the file system of the lab's state directories.
        self.home = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(dir="/var/lib")))
        self.data = self.home / "data"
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

    def measure(self, command: str, source: pathlib.Path) -> Cost:
        """source: the directory that the command reads."""
        def memory(processes: dict[int, tuple[str, float, int]], host: str) -> int:
            return sum(size for name, _, size in processes.values() if name.startswith(host))

        for_each_file(source, "cat")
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

    def host(self, node: int) -> str:
        return f"ssh://root@{self.lab.ip(node)}/run/swarm/swarm.sock"

    def write_project(self, node: int) -> None:
        write(self.home, {"compose.yaml": json.dumps({"services": {"db": {
            "image": "busybox:1", "command": "sleep 100000", "stop_grace_period": "0s", "volumes": ["./data:/data"],
            "deploy": {"placement": {"constraints": [f"node.hostname==node{node}"]}}}}})})

    def deploy(self, program: str, name: str, node: int, options: str, source: pathlib.Path, label: str = "") -> Cost:
        """label: the worker's SSH destination."""
        self.write_project(node)
        swarm(self.lab, "node", "update", "--label-add", f"swarm.ssh={label}", f"node{WORKER}")
        cost = self.measure(f"{program} deploy --detach {options} {name}", source)
        self.lab.wait_running(f"{name}_db", 1)
        return cost

    def remove_stack(self, name: str) -> None:
        """Also waits for the files to be deleted, which would disturb the next measurement."""
        state = pathlib.Path(f"/var/lib/swarm-lab/{self.lab.name}")
        for volume in state.glob(f"*/volumes/{name}.data/_data/files"):
            for_each_file(volume, "rm")
        swarm(self.lab, "stack", "rm", "--volumes", "--force", name)
        wait_for("the files to be deleted", lambda: not list(state.glob("*/volumes/.gone-*")), 600)
        os.sync()

    def tar(self, node: int, jump_host: int | None = None) -> tuple[Cost, float]:
        """Sends ./data to the node. Returns the cost without the sync, and the seconds of that."""
        # With -J, the second ssh would lack the options of bin/ssh.
        ssh = f"ssh -o 'ProxyCommand=ssh -W %h:%p {self.lab.ip(jump_host)}'" if jump_host else "ssh"
        with tempfile.TemporaryDirectory(dir=self.home) as copy:
            cost = self.measure(f"tar -C data -cf - . | {ssh} {self.lab.ip(node)} tar -C {copy} -xf -", self.data)
            sync_seconds = self.run(f"sync -f {copy}")
            for_each_file(pathlib.Path(copy), "rm")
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


def compare(client: Client, data_set: str) -> None:
    """Runs all measurements with the files in ./data. Each follows the removal of as many files, because a virtual
    machine can be much slower to fill memory that it has not used recently."""
    login, = set(NODES) - {client.lab.leader(), WORKER}
    volume = pathlib.Path(f"/var/lib/swarm-lab/{client.lab.name}/{WORKER}/volumes/{SOURCE}.data")
    began = time.monotonic()
    program = f"swarm -H {client.host(login)}"
    label = f"root@{client.lab.ip(WORKER)}"
    client.deploy(program, SOURCE, WORKER, "--import ./data", client.data, label)
    export = f"{program} volume export --pause=false {SOURCE}.data >/dev/null"
    tar = f"ssh {client.lab.ip(WORKER)} tar -C {volume} -cf - . >/dev/null"
    report(f"export_{data_set}", [client.measure(export, volume)], [(client.measure(tar, volume), 0.0)])
    routes = {f"import_{data_set}_direct": (WORKER, "--import ./data", client.data, label),
              f"import_{data_set}_relayed": (WORKER, "--import ./data", client.data, ""),
              f"copy_{data_set}": (login, f"--no-upload ./data --data-from {SOURCE}", volume, "")}
    ours, theirs, with_jump = collections.defaultdict(list), [], []
    for _ in range(ROUNDS):
        round_began = time.monotonic()
        for metric, route in routes.items():
            ours[metric].append(client.deploy(program, STACK, *route))
            client.remove_stack(STACK)
        theirs.append(client.tar(WORKER))
        with_jump.append(client.tar(WORKER, login))
        if time.monotonic() - round_began > began + DATA_SET_SECONDS - time.monotonic():
            break
    client.remove_stack(SOURCE)
    emit("data", f"{data_set}_rounds", len(theirs), "count")
    for metric, costs in ours.items():
        report(metric, costs, theirs)
    relayed = statistics.median(cost.seconds for cost in ours[f"import_{data_set}_relayed"])
    emit("data", f"import_{data_set}_jump", relayed, "s", JUMP_PEER,
         statistics.median(cost.seconds for cost, _ in with_jump))
    emit("data", f"import_{data_set}_jump_synced", relayed, "s", f"{JUMP_PEER}, then sync",
         statistics.median(cost.seconds + sync_seconds for cost, sync_seconds in with_jump))


def bench_data() -> None:
    with contextlib.ExitStack() as stack:
        lab = make_lab("benchdata", len(NODES), managers=WORKER - 1)
        stack.callback(lab.down)
        client = Client(stack, lab)
        data = client.data
        for data_set, size, unit, fill in (("large", LARGE_MIB, "MiB", large_files),
                                           ("small", SMALL_FILES, "count", small_files)):
            if size:
                data.mkdir()
                fill(data, size)
                os.sync()
                emit("data", f"{data_set}_size", size, unit)
                compare(client, data_set)
                for_each_file(data, "rm")
                shutil.rmtree(data)
