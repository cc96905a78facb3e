# SPDX-License-Identifier: Apache-2.0
"""Three real managers with thousands of simulated agents. README.md says what the figures mean.

Each size gets a new cluster and goes through these phases. The tasks belong to ten services without networks.

- join: The agents join, 64 at a time, until all have a session.
- create: The services are created. The rate counts from the first request until the API shows all tasks as
  running.
- list_tasks: One GET /tasks goes through a follower, and the tasks in the response are counted.
- scrape: The leader's metrics are fetched 21 times through its swarmd. The first scrape counts all tasks; the
  later phases include the cost of keeping the counts.
- snapshot: Autolock is turned on and off. Each change makes every manager take a snapshot.
- failover: The leader's swarm-manager is killed. The phase ends when all agents have a new session and that
  manager is back.
- remove: The services are removed. The rate counts until no agent has a task.
- idle: For a size without tasks, instead of `create`: the processor time of the managers while the agents only send
  heartbeats.

Every phase but `idle` also reports:

- the elections and the nodes declared down, from the managers' logs. `failover` needs one election, the others
  none.
- the 99th percentile of the latency of `GET /services/NAME`, which is sent every 20 ms to each manager in turn,
  without waiting for earlier requests. In `failover`, the requests to the killed manager are not counted.
- each manager's processor time and longest event loop turn (`turns.py`). The turn's wall time includes waiting for
  a processor, because the managers and the agents share the machine.

Memory per task is the growth of the resident set during `create`, of the manager where it is largest. If a phase
fails, what was measured until then is still printed.

Environment variables, with their defaults:
- SCALE_SIZES (1000:100000,5000:1000000,10000:0): NODES:TASKS for each cluster; 100:10000 takes a few seconds
- SCALE_PHASES (list_tasks,scrape,snapshot,failover,remove): the phases after `create` or `idle`
- SCALE_TIMEOUT (600): seconds for each wait; removing a million tasks takes more than 240 on two cores
- SCALE_IDLE_SECONDS (10): the length of `idle`
- SCALE_PROFILES: a directory for the managers' logs and one perf record file per phase

To find what made a turn long, look at the samples of a profile just before the time that is printed for it. If the
wall time is long but the processor time is not, record where the loop thread sleeps: `perf record -g -e cs -c 1
--switch-events -p PID`."""
from __future__ import annotations
import concurrent.futures
import contextlib
import itertools
import json
import os
import select
import shutil
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

import turns
from engines import BUILD, REQUEST_ERRORS, attempt, emit
from helpers.lab import Lab, UnixHTTP, wait_for
from helpers.own_names import LAB
from usage import cpu_seconds, memory_bytes, network_bytes

SIZES = os.environ.get("SCALE_SIZES", "1000:100000,5000:1000000,10000:0")
PHASES = os.environ.get("SCALE_PHASES", "list_tasks,scrape,snapshot,failover,remove").split(",")
TIMEOUT = float(os.environ.get("SCALE_TIMEOUT", 600))
IDLE_SECONDS = float(os.environ.get("SCALE_IDLE_SECONDS", 10))
PROFILES = os.environ.get("SCALE_PROFILES")

AGENTS = os.path.join(BUILD, "bench", "simulated_agents")
MANAGERS = (1, 2, 3)
SERVICES = 10
AGENT_SUBNET = "198.18.0.0/15"
READ_INTERVAL = 0.02
READS_AT_ONCE = 128
METRICS_PORT = 9323
SCRAPES = 20


class Agents:
    """The process with the simulated agents. It runs on the lab's client host."""

    def __init__(self, lab: Lab, count: int) -> None:
        lab.run("client", "--", "ip", "route", "add", "local", AGENT_SUBNET, "dev", "lo")
        for i in MANAGERS:
            lab.run("exec", i, "--", "ip", "route", "add", AGENT_SUBNET, "via", lab.ip(250))
        token = lab.api("GET", "/swarm")["JoinTokens"]["Worker"]
        self.process = subprocess.Popen([LAB, "client", "--", AGENTS, str(count), lab.ip(1)], env=lab.env,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        self.send(token)

    def send(self, line: str) -> None:
        assert self.process.stdin
        if self.process.poll() is not None:
            raise RuntimeError("the simulated agents have exited")
        self.process.stdin.write(line.encode() + b"\n")

    def counters(self) -> dict[str, int]:
        assert self.process.stdout
        self.send("")
        if not select.select([self.process.stdout], [], [], TIMEOUT)[0]:
            raise RuntimeError("the simulated agents do not answer")
        line = self.process.stdout.readline()
        if not line:
            raise RuntimeError("the simulated agents have exited")
        return dict(json.loads(line))

    def stop(self) -> None:
        self.process.kill()
        self.process.communicate()


class SmallReads(threading.Thread):
    """Inspects a service at each manager in turn, on a fixed schedule, without waiting for earlier reads. Latency
    counts from the scheduled time."""

    def __init__(self, lab: Lab) -> None:
        super().__init__(daemon=True)
        self.lab = lab
        self.stopped = threading.Event()
        self.results: dict[int, list[float | None]] = {i: [] for i in MANAGERS}  # seconds; None: the read failed

    def read(self, node: int, due: float) -> None:
        try:
            self.lab.api("GET", "/services/small", node=node, timeout=10)
            self.results[node].append(time.monotonic() - due)
        except REQUEST_ERRORS:
            self.results[node].append(None)

    def run(self) -> None:
        due = time.monotonic()
        with concurrent.futures.ThreadPoolExecutor(READS_AT_ONCE) as pool:
            for node in itertools.cycle(MANAGERS):
                if self.stopped.wait(max(0.0, due - time.monotonic())):
                    break
                pool.submit(self.read, node, due)
                due += READ_INTERVAL

    def stop(self) -> None:
        self.stopped.set()
        self.join()


def service_spec(name: str, replicas: int) -> dict[str, Any]:
    return {"Name": name, "Mode": {"Replicated": {"Replicas": replicas}},
            "TaskTemplate": {"ContainerSpec": {"Image": "simulated:1", "Command": ["sleep", "100000"]}}}


class Run:
    """One cluster of one size. Each public method is a phase."""

    def __init__(self, lab: Lab, stack: contextlib.ExitStack, nodes: int, tasks: int) -> None:
        self.lab, self.stack, self.nodes = lab, stack, nodes
        self.replicas = [tasks // SERVICES + (i < tasks % SERVICES) for i in range(SERVICES)]
        self.tasks = tasks
        self.name = f"{nodes}_nodes_{tasks}_tasks"
        self.agents: Agents
        self.leader = 1
        self.pids = {i: int(lab.manager_pid(i)) for i in MANAGERS}
        self.node_ids = {}
        for node in lab.nodes():  # the real nodes get no tasks
            self.node_ids[int(node["Description"]["Hostname"].removeprefix("node"))] = node["ID"]
            wait_for("drain", lambda: self.drain(node["ID"]))
        lab.api("POST", "/services/create", service_spec("small", 0))

    def drain(self, node_id: str) -> bool:
        node = self.lab.api("GET", f"/nodes/{node_id}")
        self.lab.api("POST", f"/nodes/{node_id}/update?version={node['Version']['Index']}",
                     {**node["Spec"], "Availability": "drain"})
        return True

    def emit(self, metric: str, value: float, unit: str) -> None:
        emit("scale", f"{self.name}.{metric}", value, unit)

    def api(self, method: str, path: str, body: Any = None) -> Any:
        return self.lab.api(method, path, body, node=self.leader, timeout=TIMEOUT)

    def wait(self, what: str, check: Callable[[], Any]) -> None:
        try:
            wait_for(what, check, TIMEOUT)
        except AssertionError as e:
            raise RuntimeError(f"{e}; agents: {self.agents.counters()}") from None

    def logged(self, text: str, nodes: tuple[int, ...] = MANAGERS) -> int:
        return sum(self.lab.log(i).count(text) for i in nodes)

    def expired_leases(self) -> int:
        return self.logged("node down node=") + self.logged("node disconnected node=")

    def find_leader(self, node: int) -> int:
        for i, node_id in self.node_ids.items():
            if self.lab.api("GET", f"/nodes/{node_id}", node=node)["ManagerStatus"].get("Leader"):
                return i
        return 0

    def settle(self) -> None:
        """Waits until the managers' load has stopped falling, for at most 20 seconds."""
        last = float("inf")
        for _ in range(40):
            before = sum(map(cpu_seconds, self.pids.values()))
            time.sleep(0.5)
            load = (sum(map(cpu_seconds, self.pids.values())) - before) / 0.5
            if load < 0.05 or last * 0.8 < load < 0.5:
                return
            last = load

    @contextlib.contextmanager
    def profile(self, phase: str) -> Iterator[None]:
        if not PROFILES:
            yield
            return
        os.makedirs(PROFILES, exist_ok=True)
        pids = [*self.pids.values(), *([] if phase == "join" else [self.agents.process.pid])]
        # The optimized build has no frame pointers.
        perf = subprocess.Popen(["perf", "record", "-q", "--call-graph", "dwarf", "-k", "mono", "-F", "299", "-o",
                                 f"{PROFILES}/{self.name}.{phase}", "-p", ",".join(map(str, pids))])
        try:
            yield
        finally:
            perf.send_signal(signal.SIGINT)
            perf.wait(60)
            for i, pid in self.pids.items():
                print(f"bench: {phase}: manager {i} is process {pid}, its longest turn ended at "
                      f"{turns.read(pid)[0].longest_end_s:.6f}", file=sys.stderr)
                shutil.copy(self.lab.run("log", i), f"{PROFILES}/{self.name}.log{i}")

    @contextlib.contextmanager
    def phase(self, name: str) -> Iterator[None]:
        """Reports what all phases have in common, also if the phase fails."""
        self.leader = wait_for("a leader", lambda: self.find_leader(1), TIMEOUT)
        elections, down = self.logged("raft leadership gained"), self.expired_leases()
        netd = self.logged("swarm-netd ended")
        cpu = {pid: cpu_seconds(pid) for pid in self.pids.values()}
        slow = {pid: turns.read(pid, reset=True)[0].above(20) for pid in self.pids.values()}
        reads = SmallReads(self.lab)
        pids = dict(self.pids)
        try:
            with self.profile(name):
                reads.start()
                yield
        finally:
            reads.stop()
            self.emit(f"{name}.elections", self.logged("raft leadership gained") - elections, "count")
            self.emit(f"{name}.nodes_declared_down", self.expired_leases() - down, "count")
            self.emit(f"{name}.netd_restarts", self.logged("swarm-netd ended") - netd, "count")
            # A manager that was killed answers nothing until it has loaded its state again.
            results = [r for i in MANAGERS if self.pids.get(i) == pids[i] for r in reads.results[i]]
            if latencies := sorted(r for r in results if r is not None):
                self.emit(f"{name}.small_read_p99", latencies[len(latencies) * 99 // 100] * 1000, "ms")
            self.emit(f"{name}.small_reads_failed", results.count(None), "count")
            followers = (f"follower{n}" for n in (1, 2))
            for i, pid in self.pids.items():
                who = f"{name}.{'leader' if i == self.leader else next(followers) if pid in cpu else 'restarted'}"
                on_cpu, wall = turns.read(pid)
                self.emit(f"{who}.cpu", cpu_seconds(pid) - cpu.get(pid, 0), "s")
                self.emit(f"{who}.longest_turn_cpu", on_cpu.longest_ms, "ms")
                self.emit(f"{who}.longest_turn_wall", wall.longest_ms, "ms")
                self.emit(f"{who}.turns_above_20_ms_cpu", on_cpu.above(20) - slow.get(pid, 0), "count")

    def join(self) -> None:
        with self.phase("join"):
            began = time.monotonic()
            self.agents = Agents(self.lab, self.nodes)
            self.stack.callback(self.agents.stop)
            self.wait("sessions", lambda: self.agents.counters()["sessions"] == self.nodes)
            self.emit("join.nodes_per_second", self.nodes / (time.monotonic() - began), "1/s")
            self.emit("join.failed", self.agents.counters()["joins_failed"], "count")
            self.settle()
            self.emit("join.bytes_per_node", network_bytes(self.agents.process.pid)[0] / self.nodes, "B")

    def idle(self) -> None:
        """Without the small reads, which would be a noticeable part of the load."""
        pids = {"managers": list(self.pids.values()), "leader": [self.pids[self.leader]],
                "simulated_agents": [self.agents.process.pid]}
        with self.profile("idle"):
            before = {who: sum(map(cpu_seconds, p)) for who, p in pids.items()}
            turns.read(self.pids[self.leader], reset=True)
            began = time.monotonic()
            time.sleep(IDLE_SECONDS)
            for who, p in pids.items():
                self.emit(f"idle.{who}.cpu", (sum(map(cpu_seconds, p)) - before[who]) / (time.monotonic() - began),
                          "cores")
        self.emit("idle.leader.longest_turn_cpu", turns.read(self.pids[self.leader])[0].longest_ms, "ms")
        self.emit("idle.leader.memory", memory_bytes(self.pids[self.leader]) / 2**20, "MiB")
        self.emit("idle.sessions_lost", self.agents.counters()["sessions_lost"], "count")
        self.emit("idle.nodes_declared_down", self.expired_leases(), "count")

    def running(self) -> int:
        return sum(s["ServiceStatus"]["RunningTasks"] for s in self.api("GET", "/services?status=true"))

    def create(self) -> None:
        before = {i: memory_bytes(pid) for i, pid in self.pids.items()}
        with self.phase("create"):
            began, agents_cpu = time.monotonic(), cpu_seconds(self.agents.process.pid)
            for i, replicas in enumerate(self.replicas):
                self.api("POST", "/services/create", service_spec(f"large{i}", replicas))
            self.wait("tasks on the agents", lambda: self.agents.counters()["running"] >= self.tasks)
            self.wait("running tasks in the store", lambda: self.running() == self.tasks)
            self.emit("create.tasks_per_second", self.tasks / (time.monotonic() - began), "1/s")
            self.emit("create.simulated_agents.cpu", cpu_seconds(self.agents.process.pid) - agents_cpu, "s")
            self.settle()
        for metric, field in (("memory_per_task", "VmRSS"), ("peak_memory_per_task", "VmHWM")):
            self.emit(f"create.{metric}",
                      max(memory_bytes(pid, field) - before[i] for i, pid in self.pids.items()) / self.tasks, "B")

    def list_tasks(self) -> None:
        key, found, size, rest = b'"DesiredState"', 0, 0, b""
        with self.phase("list_tasks"), \
                contextlib.closing(UnixHTTP(self.lab.sock(self.leader % 3 + 1), TIMEOUT)) as connection:
            began = time.monotonic()
            connection.request("GET", "/v1.44/tasks")
            response = connection.getresponse()
            while time.monotonic() - began < TIMEOUT and (data := response.read(1 << 18)):
                found += (rest + data).count(key)
                rest = (rest + data)[1 - len(key):]
                size += len(data)
            if response.status != 200 or found < self.tasks:
                raise RuntimeError(f"GET /tasks: status {response.status}, {found} of {self.tasks} tasks")
            self.emit("list_tasks.time", time.monotonic() - began, "s")
            self.emit("list_tasks.size", size / 2**20, "MiB")

    def scrape_leader(self) -> tuple[float, int]:
        """Returns the seconds and the bytes of one scrape."""
        r = self.lab.client("curl", "-sf", "--max-time", "60", "-w", "%{time_total}",
                            f"http://{self.lab.ip(self.leader)}:{METRICS_PORT}/metrics", timeout=70)
        text, _, seconds = r.stdout.rpartition("\n")
        running = sum(int(line.split()[-1]) for line in text.split("\n")
                      if line.startswith("swarm_service_replicas_running{"))
        if r.returncode != 0 or running != self.tasks:
            raise RuntimeError(f"GET /metrics: exit status {r.returncode}, {running} of {self.tasks} tasks")
        return float(seconds), len(text)

    def scrape(self) -> None:
        with self.phase("scrape"):
            first, size = self.scrape_leader()
            later = sorted(self.scrape_leader()[0] for _ in range(SCRAPES))
            self.emit("scrape.first", first * 1000, "ms")
            self.emit("scrape.later_median", later[SCRAPES // 2] * 1000, "ms")
            self.emit("scrape.size", size / 2**10, "KiB")

    def set_autolock(self, on: bool) -> None:
        """Either change rotates the data key, which makes every manager take a snapshot."""
        stored = {i: self.logged("raft snapshot stored", (i,)) for i in MANAGERS}
        swarm = self.api("GET", "/swarm")
        self.api("POST", f"/swarm/update?version={swarm['Version']['Index']}",
                 {**swarm["Spec"], "EncryptionConfig": {"AutoLockManagers": on}})
        self.wait("snapshots", lambda: all(self.logged("raft snapshot stored", (i,)) > n for i, n in stored.items()))

    def snapshot(self) -> None:
        with self.phase("snapshot"):
            began = time.monotonic()
            self.set_autolock(True)
            self.set_autolock(False)
            self.emit("snapshot.time", (time.monotonic() - began) / 2, "s")
            self.settle()

    def failover(self) -> None:
        """Kills the leader's swarm-manager. Its swarmd starts it again."""
        with self.phase("failover"):
            old, lost = self.leader, self.agents.counters()["sessions_lost"]
            killed, other = self.pids.pop(old), old % 3 + 1
            began = time.monotonic()
            os.kill(killed, signal.SIGKILL)
            self.wait("a write", lambda: self.lab.update("small", lambda spec: spec.update(Labels={}), other) or True)
            self.emit("failover.next_write", time.monotonic() - began, "s")
            self.wait("sessions", lambda: (c := self.agents.counters())["sessions"] == self.nodes and
                      c["sessions_lost"] >= lost + self.nodes)
            self.emit("failover.all_sessions_up", time.monotonic() - began, "s")
            self.leader = self.find_leader(other)
            self.wait("the restarted manager", lambda: self.lab.api("GET", "/services/small", node=old))
            self.pids[old] = self.lab.manager_pid(old)
            self.wait("running tasks", lambda: self.running() == self.tasks)
            self.settle()

    def remove(self) -> None:
        with self.phase("remove"):
            began = time.monotonic()
            for i in range(SERVICES):
                self.api("DELETE", f"/services/large{i}")
            self.wait("removal of the tasks", lambda: self.agents.counters()["tasks"] == 0)
            self.emit("remove.tasks_per_second", self.tasks / (time.monotonic() - began), "1/s")
            self.settle()


def measure(nodes: int, tasks: int) -> bool:
    with contextlib.ExitStack() as stack:
        lab = Lab("benchscale")
        lab.env["SWARMD_METRICS_ADDR"] = f"0.0.0.0:{METRICS_PORT}"  # it costs nothing before the first scrape
        stack.callback(lab.down)
        lab.up(len(MANAGERS), len(MANAGERS))
        run = Run(lab, stack, nodes, tasks)
        first = (run.join, run.create) if tasks else (run.join, run.idle)
        if not all(attempt(f"{run.name}.{phase.__name__}", phase) for phase in first):
            return False
        later: tuple[Callable[[], None], ...] = (run.failover,)
        if tasks:
            later = (run.list_tasks, run.scrape, run.snapshot, run.failover, run.remove)
        return all([attempt(f"{run.name}.{phase.__name__}", phase) for phase in later if phase.__name__ in PHASES])


def bench_scale() -> bool:
    if not os.access(AGENTS, os.X_OK):
        print(f"bench: scale needs {AGENTS}; run: ninja -C {BUILD} simulated_agents", file=sys.stderr)
        return False
    return all([measure(*map(int, size.split(":"))) for size in SIZES.split(",")])
