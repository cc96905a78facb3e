# SPDX-License-Identifier: Apache-2.0
"""A node keeps its tasks while only its swarmd is away."""
import contextlib
import subprocess
from collections.abc import Iterator

import pytest

from helpers.earlier import TODAYS
from helpers.lab import LAB, Lab, make_lab, wait_for


@pytest.fixture(scope="module")
def lab() -> Iterator[Lab]:
    lab = make_lab("disconnected", 2, managers=1)
    yield lab
    lab.down()


def wait_for_state(lab: Lab, node: int, state: str) -> None:
    wait_for(f"node{node} to be {state}", lambda: lab.api("GET", f"/nodes/node{node}")["Status"]["State"] == state)


def task_ids(lab: Lab, name: str) -> set[str]:
    return {t["ID"] for t in lab.tasks(name)}


@contextlib.contextmanager
def task_on_each_node(lab: Lab, name: str) -> Iterator[set[str]]:
    for node in (1, 2):
        wait_for_state(lab, node, "ready")
    lab.create(name, replicas=2)
    assert len({t["NodeID"] for t in lab.wait_running(name, 2)}) == 2
    yield task_ids(lab, name)
    lab.api("DELETE", f"/services/{name}")


def test_stalled_node_keeps_its_tasks_until_it_dies(lab: Lab) -> None:
    with task_on_each_node(lab, "kept") as before, task_on_each_node(lab, "stopped"):
        lab.run("kill", 2, "swarmd", "STOP")
        lab.create("new", replicas=2)  # one task is assigned to the stalled node
        wait_for_state(lab, 2, "disconnected")
        lab.wait_running("new", 2)
        assert "Disconnected" in lab.docker("node", "ls").stdout
        assert task_ids(lab, "kept") == before
        stop = subprocess.run([f"{TODAYS}/swarm", "-H", f"unix://{lab.sock(1)}", "service", "stop", "stopped"],
                              capture_output=True, text=True, timeout=60)
        assert stop.returncode == 0 and "disconnected" in stop.stderr, stop.stderr

        lab.run("kill", 2, "all")
        wait_for_state(lab, 2, "down")
        wait_for("a replacement", lambda: {t["ID"] for t in lab.running("kept")} - before)
    lab.run("start", 2)


@pytest.mark.slow
@pytest.mark.parametrize("nodes", [(1,), (1, 2)], ids=["leader", "all"])
def test_tasks_are_kept_without_swarmd(lab: Lab, nodes: tuple[int, ...]) -> None:
    with task_on_each_node(lab, f"away{len(nodes)}") as before:
        start = len(lab.log(1))
        for node in nodes:
            lab.run("kill", node, "swarmd")
        wait_for("the end of the leases", lambda: lab.log(1)[start:].count("node disconnected") >= len(nodes))
        for node in nodes:
            lab.run("start", node)
            wait_for_state(lab, node, "ready")
        assert task_ids(lab, f"away{len(nodes)}") == before


@pytest.mark.slow
@pytest.mark.parametrize("how", ["shutdown", "leave"])
def test_node_is_down_while_it_stops_its_tasks(lab: Lab, how: str) -> None:
    wait_for_state(lab, 2, "ready")
    lab.create(how, Placement={"Constraints": ["node.hostname==node2"]}, ContainerSpec={
        "Image": "busybox:1", "Command": ["sh", "-c", "trap '' TERM; sleep 1000"], "StopGracePeriod": 200 * 10**9})
    lab.wait_running(how, 1)
    start = len(lab.log(1))
    command = [f"{TODAYS}/swarm", "-H", f"unix://{lab.sock(2)}", "leave"]
    if how == "shutdown":
        lab.run("kill", 2, "swarmd", "TERM")
        wait_for("swarmd to exit", lambda: lab.pid("swarmd", 2) is None)
        command = [f"{TODAYS}/swarmd", "--stop-all", "--state-dir", f"/var/lib/swarm-lab/{lab.name}/2",
                   "--run-dir", f"/run/swarm-lab/{lab.name}/2/run", "--cgroup-parent", f"swarm-lab-{lab.name}-2"]
    with subprocess.Popen([LAB, "exec", "2", "--", *command], env=lab.env, stdin=subprocess.DEVNULL):
        try:
            wait_for_state(lab, 2, "down")
            assert how == "shutdown" or "node disconnected" not in lab.log(1)[start:]
        finally:
            lab.run("kill", 2, "all")
    lab.run("start", 2)
