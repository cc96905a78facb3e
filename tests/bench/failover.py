# SPDX-License-Identifier: Apache-2.0
"""How quickly failures are repaired, and that nothing healthy is given up on an overloaded machine."""
import contextlib
import os
import signal
import statistics
import subprocess
import time
from typing import Any, Callable, Iterator

from engines import Swarm, emit
from helpers.lab import ApiError, wait_for

MANAGERS = (1, 2, 3)
WORKER = 4
KILLS = int(os.environ.get("FAILOVER_KILLS", "5"))
LOAD = 40
LOAD_SECONDS = int(os.environ.get("OVERLOAD_SECONDS", "120"))


class Cluster(Swarm):
    """Three managers and a worker."""

    def __enter__(self) -> "Cluster":
        self.up(4, 3)
        for node in (*MANAGERS, WORKER):
            self.images("busybox", node=node)
        return self

    def logged(self, text: str) -> int:
        return sum(self.log(i).count(text) for i in (*MANAGERS, WORKER))

    def settle(self) -> int:
        """Waits until all nodes are ready and all managers reachable, and returns the leader."""
        def healthy() -> bool:
            return all(n["Status"]["State"] == "ready"
                       and n.get("ManagerStatus", {}).get("Reachability") != "unreachable" for n in self.nodes())
        wait_for("a healthy cluster", healthy, 60)
        time.sleep(2)
        return int(wait_for("a leader", self.leader))

    def set_link(self, node: int, forwarding: bool) -> None:
        """Unlike "lab partition", this takes effect within milliseconds."""
        subprocess.run(["ip", "-n", f"swl-{self.name}-sw", "link", "set", f"p{node}",
                        *(("master", "br0") if forwarding else ("nomaster",))], check=True, timeout=30)

    @contextlib.contextmanager
    def manager_killed(self, node: int) -> Iterator[None]:
        os.kill(self.manager_pid(node), signal.SIGKILL)
        yield  # swarmd restarts it

    @contextlib.contextmanager
    def killed(self, node: int) -> Iterator[None]:
        self.run("kill", node, "all")
        yield
        self.run("start", node)

    @contextlib.contextmanager
    def silent(self, node: int) -> Iterator[None]:
        self.set_link(node, False)
        yield
        self.set_link(node, True)


Fault = Callable[[int], contextlib.AbstractContextManager[None]]


def next_write(lab: Cluster, fault: Fault) -> float:
    """Seconds from the leader's failure to a write that another manager accepted."""
    leader = lab.settle()
    spec: dict[str, Any] = {"TaskTemplate": {"ContainerSpec": {"Image": "busybox:1"}},
                            "Mode": {"Replicated": {"Replicas": 0}}}
    with fault(leader):
        began = time.monotonic()
        while True:
            try:
                lab.api("POST", "/services/create", {"Name": f"w{time.monotonic_ns()}", **spec},
                        node=leader % 3 + 1, timeout=10)
                return time.monotonic() - began
            except (ApiError, OSError):
                if time.monotonic() - began > 60:
                    raise
                time.sleep(0.01)


def replacement(lab: Cluster, fault: Fault, of_leader: bool) -> float:
    """Seconds from a node's failure until its task runs on another node."""
    leader = lab.settle()
    victim, asked = leader if of_leader else WORKER, leader % 3 + 1
    victim_id = lab.api("GET", f"/nodes/node{victim}")["ID"]
    name = f"s{time.monotonic_ns()}"
    lab.api("POST", "/services/create", {
        "Name": name, "Mode": {"Replicated": {"Replicas": 4}},
        "TaskTemplate": {"ContainerSpec": {"Image": "busybox:1", "Command": ["/bin/sleep", "100000"],
                                           "StopGracePeriod": 0}}})
    assert victim_id in {t["NodeID"] for t in lab.wait_running(name, 4, 60)}
    with fault(victim):
        began = time.monotonic()
        wait_for("a replacement", lambda: sum(t["NodeID"] != victim_id for t in lab.running(name, asked)) == 4,
                 60, every=0.02)
        took = time.monotonic() - began
        lab.api("DELETE", f"/services/{name}", node=asked)
    return took


def bench_failover() -> None:
    with Cluster("bench") as lab:
        for how, fault in (("killed", lab.manager_killed), ("silent", lab.silent)):
            times = [next_write(lab, fault) for _ in range(KILLS)]
            emit("failover", f"leader_{how}_to_next_write", statistics.median(times), "s")
            emit("failover", f"leader_{how}_to_next_write_max", max(times), "s")
        for who, of_leader in (("node", False), ("leader_node", True)):
            for how, fault in (("lost", lab.killed), ("silent", lab.silent)):
                emit("failover", f"{who}_{how}_to_replacement_running", replacement(lab, fault, of_leader), "s")


@contextlib.contextmanager
def busy_processes(n: int) -> Iterator[None]:
    """Each has its own session, like the daemons, so that autogroup scheduling does not favour the daemons."""
    processes: list[subprocess.Popen[bytes]] = []
    try:
        for _ in range(n):
            processes.append(subprocess.Popen(["timeout", str(LOAD_SECONDS + 10), "sh", "-c", "while :; do :; done"],
                                              start_new_session=True))
        yield
    finally:
        for process in processes:
            process.terminate()
        for process in processes:
            process.wait()


def bench_overload() -> bool:
    """Scales a service up and down beside 40 busy processes. Fails after any election or node down."""
    events = {"elections": "raft leadership gained", "nodes_down": "node down node=", "sessions_lost": "session lost",
              "nodes_disconnected": "node disconnected node="}
    with Cluster("bench") as lab:
        lab.settle()
        lab.create("web", replicas=0)
        before = {name: lab.logged(text) for name, text in events.items()}
        with busy_processes(LOAD):
            end = time.monotonic() + LOAD_SECONDS
            replicas = 0
            while time.monotonic() < end:
                replicas = 8 - replicas
                lab.update("web", lambda spec: spec["Mode"]["Replicated"].update(Replicas=replicas))
                time.sleep(2)
        counts = {name: lab.logged(text) - before[name] for name, text in events.items()}
    for name, count in counts.items():
        emit("overload", name, count, "count")
    return not any(counts.values())
