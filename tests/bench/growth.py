# SPDX-License-Identifier: Apache-2.0
"""How the cost of one change depends on the size of the cluster, and many services beside dockerd. README.md
says what the figures mean.

The metrics cover:

- manager: swarm-manager, in total and divided by the number of nodes
- task_node: swarmd and swarm-netd of the node that runs the tasks, without shims and containers
- other_node: the same for the other workers, on average, without the node that joins
- swarmd_cpu: the part of a node's time that is swarmd's, and thus free of the noise of swarm-netd's heartbeats
- bytes: the TCP payload between a node and the manager, in both directions

The last part runs on one node, first with swarm and then with dockerd. One client creates 1,000 services in
sequence, each with 10 tasks that no node can take. Both engines acknowledge a request only after it is in their
Raft log on disk, and both logs are on the same file system. The times to list do not include decoding the JSON.

Environment variables, with their defaults:
- GROWTH_NODES (10,60): the nodes of the base cluster and of the large one; 3 to 60
- GROWTH_SERVICES (10,3000): the same for services
- GROWTH_PEER_SERVICES (1000): the services of the comparison with dockerd
- GROWTH_PARTS (services,nodes,dockerd): the parts to run; they take about 1, 2.5 and 0.6 minutes, and the base
  cluster of the first two 0.6
- GROWTH_PROFILES: a directory for perf record files of the manager and of two nodes, for each change"""
from __future__ import annotations
import collections
import concurrent.futures
import contextlib
import dataclasses
import json
import os
import re
import signal
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator
from typing import Any

from engines import Docker, attempt, emit, engines, processes_of
from helpers.lab import Lab, UnixHTTP, make_lab, wait_for
from usage import cpu_seconds

FEW_NODES, MANY_NODES = map(int, os.environ.get("GROWTH_NODES", "10,60").split(","))
FEW_SERVICES, MANY_SERVICES = map(int, os.environ.get("GROWTH_SERVICES", "10,3000").split(","))
PEER_SERVICES = int(os.environ.get("GROWTH_PEER_SERVICES", 1000))
PARTS = os.environ.get("GROWTH_PARTS", "services,nodes,dockerd").split(",")
PROFILES = os.environ.get("GROWTH_PROFILES")

MANAGER, TASK_NODE = 1, 2
CHANGES = 8
JOINS = 4
PAUSE = 0.4
IDLE_SECONDS = 4
PENDING_REPLICAS = 10
DAEMONS = ("swarmd", "swarm-netd", "swarm-manager")

Costs = dict[str, tuple[float, str]]  # metric -> value, unit


@dataclasses.dataclass
class Sample:
    time: float
    cpu: dict[tuple[int, str], float]  # (node, daemon) -> seconds
    traffic: collections.Counter[int]  # node -> TCP payload to and from the manager


def service_spec(name: str, replicas: int, node: str, port: int | None = None) -> dict[str, Any]:
    spec: dict[str, Any] = {"Name": name, "Mode": {"Replicated": {"Replicas": replicas}}, "TaskTemplate": {
        "ContainerSpec": {"Image": "busybox:1", "Command": ["/bin/sleep", "100000"], "StopGracePeriod": 0},
        "RestartPolicy": {"Condition": "any", "Delay": 1000000},
        "Placement": {"Constraints": [f"node.hostname=={node}"]}}}
    if port:
        spec["TaskTemplate"]["Networks"] = [{"Target": "shared"}]
        spec["EndpointSpec"] = {"Ports": [{"PublishedPort": port, "TargetPort": 80}]}
    return spec


class Cluster:
    """One manager and its workers. The lab has JOINS more nodes, which join only to be measured."""

    def __init__(self, lab: Lab, nodes: int) -> None:
        self.lab, self.nodes, self.services = lab, nodes, 0
        lab.api("POST", "/swarm/init", {"ListenAddr": "0.0.0.0:2377", "AdvertiseAddr": lab.ip(MANAGER)})
        self.token = lab.api("GET", "/swarm")["JoinTokens"]["Worker"]
        for i in range(2, nodes + 1):
            self.join(i)
        lab.images("busybox", node=MANAGER)
        lab.images("busybox", node=TASK_NODE)
        lab.api("POST", "/networks/create", {"Name": "shared", "Driver": "overlay",
                                             "IPAM": {"Config": [{"Subnet": "10.200.0.0/16"}]}})
        self.pids: dict[tuple[int, str], int] = {}

    def join(self, node: int) -> None:
        self.lab.api("POST", "/swarm/join", {"ListenAddr": "0.0.0.0:2377", "AdvertiseAddr": self.lab.ip(node),
                                             "RemoteAddrs": [f"{self.lab.ip(MANAGER)}:2377"],
                                             "JoinToken": self.token}, node=node)

    def add_services(self, total: int) -> None:
        """Services without tasks. Each has a virtual IP on the shared network and a published port."""
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda i: self.lab.api("POST", "/services/create",
                                                 service_spec(f"other{i}", 0, "nowhere", 10000 + i)),
                          range(self.services, total)))
        self.services = total
        wait_for("virtual IPs", lambda: all(len(s["Endpoint"].get("VirtualIPs", ())) == 2
                                            for s in self.lab.api("GET", "/services")), 60, every=0.5)

    def holder(self, node: int) -> int:
        with open(f"/run/swarm-lab/{self.lab.name}/{node}/holder") as f:
            return int(f.read())

    def find_daemons(self) -> None:
        self.pids = {}
        for node in range(1, self.nodes + 1):
            for pid in processes_of(os.readlink(f"/proc/{self.holder(node)}/ns/mnt")):
                with contextlib.suppress(OSError), open(f"/proc/{pid}/comm") as f:
                    if (name := f.read().strip()) in DAEMONS:
                        self.pids[node, name] = pid

    def sample(self) -> Sample:
        sockets = subprocess.run(["nsenter", "-t", str(self.holder(MANAGER)), "-n", "ss", "-HtinO", "sport = :2377"],
                                 capture_output=True, text=True, check=True, timeout=30).stdout
        traffic: collections.Counter[int] = collections.Counter()
        for line in sockets.splitlines():
            if peer := re.search(r"\.(\d+)\]?:\d+$", line.split()[4]):
                traffic[int(peer[1])] += sum(map(int, re.findall(r"bytes_(?:acked|received):(\d+)", line)))
        return Sample(time.monotonic(), {key: cpu_seconds(pid) for key, pid in self.pids.items()}, traffic)

    def load(self, seconds: float) -> float:
        """Without swarm-netd, whose heartbeats between all pairs of nodes never stop."""
        pids = [pid for (_, name), pid in self.pids.items() if name != "swarm-netd"]
        before = sum(map(cpu_seconds, pids))
        time.sleep(seconds)
        return (sum(map(cpu_seconds, pids)) - before) / seconds

    def settle(self) -> None:
        wait_for("idle daemons", lambda: self.load(0.5) < 0.02 + 0.003 * self.nodes, 45, every=0)

    @contextlib.contextmanager
    def profile(self, name: str) -> Iterator[None]:
        """Records the manager, the node that runs the tasks and one other node, each in a file of its own."""
        if not PROFILES:
            yield
            return
        os.makedirs(PROFILES, exist_ok=True)
        recorders = []
        for who, node in (("manager", MANAGER), ("task_node", TASK_NODE), ("other_node", TASK_NODE + 1)):
            pids = ",".join(str(pid) for (n, _), pid in self.pids.items() if n == node)
            path = os.path.join(PROFILES, f"{self.nodes}_nodes_{self.services}_services.{name}.{who}")
            recorders.append(subprocess.Popen(["perf", "record", "-q", "-g", "-N", "-B", "-o", path, "-p", pids],
                                              stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL))
        try:
            self.settle()
            yield
        finally:
            for recorder in recorders:
                recorder.send_signal(signal.SIGINT)
                recorder.wait(30)

    def cost(self, name: str, idle: tuple[Sample, Sample], times: int, change: Callable[[int], Any]) -> Costs:
        """The mean cost of change(i), less what the idle cluster uses in the same time. Nothing polls meanwhile."""
        with self.profile(name):
            before = self.sample()
            for i in range(times):
                change(i)
                time.sleep(PAUSE)
            self.settle()
            after = self.sample()
        share = (after.time - before.time) / (idle[1].time - idle[0].time)

        def mean(of: Callable[[Sample], float]) -> float:
            return max(0.0, of(after) - of(before) - (of(idle[1]) - of(idle[0])) * share) / times

        manager = mean(lambda s: s.cpu[MANAGER, "swarm-manager"]) * 1000
        costs = {f"{name}.manager.cpu": (manager, "ms"), f"{name}.manager.cpu_per_node": (manager / self.nodes, "ms")}
        for who, nodes in (("task_node", range(TASK_NODE, TASK_NODE + 1)),
                           ("other_node", range(TASK_NODE + 1, self.nodes + 1))):
            cpu = mean(lambda s: sum(seconds for (node, _), seconds in s.cpu.items() if node in nodes))
            costs[f"{name}.{who}.cpu"] = (cpu * 1000 / len(nodes), "ms")
            swarmd = mean(lambda s: sum(s.cpu[node, "swarmd"] for node in nodes))
            costs[f"{name}.{who}.swarmd_cpu"] = (swarmd * 1000 / len(nodes), "ms")
            costs[f"{name}.{who}.bytes"] = (mean(lambda s: sum(s.traffic[node] for node in nodes)) / len(nodes), "B")
        return costs

    def changes(self) -> Iterator[Costs]:
        lab, names = self.lab, [f"changed{i}" for i in range(CHANGES)]
        # With this task, the shared network exists on its node throughout.
        lab.api("POST", "/services/create", service_spec("resident", 1, f"node{TASK_NODE}", 8999))
        lab.wait_running("resident", 1, 60)
        self.find_daemons()
        self.settle()
        first = self.sample()
        time.sleep(IDLE_SECONDS)
        idle = first, self.sample()

        def running(replicas: int) -> list[list[dict[str, Any]]]:
            tasks = [lab.running(name) for name in names]
            if any(len(t) != replicas for t in tasks):
                raise RuntimeError("the daemons were idle before all tasks were running")
            return tasks

        costs = self.cost("create", idle, CHANGES, lambda i: lab.api(
            "POST", "/services/create", service_spec(names[i], 1, f"node{TASK_NODE}", 9000 + i)))
        running(1)
        yield costs
        costs = self.cost("scale", idle, CHANGES, lambda i: lab.update(
            names[i], lambda spec: spec["Mode"]["Replicated"].update(Replicas=2)))
        pids = [lab.container_pid(tasks[0], TASK_NODE) for tasks in running(2)]
        yield costs
        costs = self.cost("restart", idle, CHANGES, lambda i: os.kill(pids[i], signal.SIGKILL))
        running(2)
        yield costs
        yield self.cost("join", idle, JOINS, lambda i: self.join(self.nodes + 1 + i))

    def measure(self, services: int, base: Costs) -> Costs:
        """Prints the costs. With a base, that is the peer, so the ratio is the growth."""
        self.add_services(services)
        found: Costs = {}
        for costs in self.changes():
            found.update(costs)
            for metric, (value, unit) in costs.items():
                emit("growth", f"{self.nodes}_nodes_{services}_services.{metric}", value, unit,
                     *((f"{FEW_NODES}_nodes_{FEW_SERVICES}_services", base[metric][0]) if metric in base else ()))
        return found


def measure_cluster(nodes: int, services: int, base: Costs) -> Costs:
    lab = make_lab("benchgrowth", nodes + JOINS, join=False, images=())
    try:
        return Cluster(lab, nodes).measure(services, base)
    finally:
        lab.down()


def fetch(lab: Lab, path: str) -> tuple[float, bytes]:
    """The time of a GET, without decoding its body."""
    with contextlib.closing(UnixHTTP(lab.sock(1), 60)) as connection:
        began = time.monotonic()
        connection.request("GET", "/v1.41" + path)
        response = connection.getresponse()
        body = response.read()
        if response.status != 200:
            raise RuntimeError(f"GET {path}: status {response.status}")
        return time.monotonic() - began, body


def many_services(lab: Any) -> Costs:
    def all_pending(tasks: list[dict[str, Any]], count: int) -> bool:
        return sum(t["Status"]["State"] == "pending" for t in tasks) == count

    began = time.monotonic()
    for i in range(PEER_SERVICES):
        last = lab.api("POST", "/services/create", service_spec(f"pending{i}", PENDING_REPLICAS, "nowhere"))["ID"]
        if time.monotonic() - began > 120:
            raise RuntimeError(f"only {i} services were created in 120 s")
    costs = {"create_services": (time.monotonic() - began, "s")}
    wait_for("the last service's tasks", lambda: all_pending(lab.tasks(last), PENDING_REPLICAS), 60, every=0.02)

    def complete_at() -> float:
        asked = time.monotonic()
        return asked if all_pending(json.loads(fetch(lab, "/tasks")[1]), PEER_SERVICES * PENDING_REPLICAS) else 0

    costs["all_tasks_pending"] = (wait_for("all tasks", complete_at, 60) - began, "s")
    for name in ("services", "tasks"):
        costs[f"list_{name}"] = (statistics.median(fetch(lab, f"/{name}")[0] for _ in range(3)), "s")
    time.sleep(2)
    costs["pss_of_daemons"] = (lab.pss() / 1024, "MiB")
    return costs


def beside_dockerd() -> None:
    with engines() as (ours, peer):
        costs = many_services(ours)
        others: Costs = {}
        if peer is not None:
            if os.stat(peer.dir).st_dev != os.stat("/var/lib/swarm-lab").st_dev:
                raise RuntimeError("set TMPDIR to a directory on the file system of /var/lib")
            attempt("dockerd", lambda: others.update(many_services(peer)))
        for metric, (value, unit) in costs.items():
            emit("growth", f"{PEER_SERVICES}_services_{PEER_SERVICES * PENDING_REPLICAS}_pending_tasks.{metric}", value,
                 unit, *((Docker.NAME, others[metric][0]) if others else ()))


def bench_growth() -> bool:
    base: Costs = {}
    parts: dict[str, Callable[[], Any]] = {
        "services": lambda: measure_cluster(FEW_NODES, MANY_SERVICES, base),
        "nodes": lambda: measure_cluster(MANY_NODES, FEW_SERVICES, base),
        "dockerd": beside_dockerd}
    ok = PARTS == ["dockerd"] or attempt("growth: base",
                                         lambda: base.update(measure_cluster(FEW_NODES, FEW_SERVICES, {})))
    return all([attempt(f"growth: {name}", part) for name, part in parts.items() if name in PARTS]) and ok
