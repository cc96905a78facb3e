# SPDX-License-Identifier: Apache-2.0
"""A machine that starts with a copy of a node's disk is refused, and does not disturb that node."""
import json
import os
import signal
import subprocess
from typing import Any, Iterator

import pytest

from helpers.lab import ApiError, Lab, make_lab, wait_for

COPY = 3


@pytest.fixture
def lab() -> Iterator[Lab]:
    lab = make_lab("copied", 3, join=False)
    try:
        lab.api("POST", "/swarm/init", {"AdvertiseAddr": lab.ip(1)})
        yield lab
    finally:
        lab.down()


def join(lab: Lab, node: int, role: str) -> None:
    token = lab.api("GET", "/swarm")["JoinTokens"][role]
    lab.api("POST", "/swarm/join", {"RemoteAddrs": [lab.ip(1)], "JoinToken": token}, node=node)


def info(lab: Lab, node: int) -> Any:
    return lab.api("GET", "/info", node=node)["Swarm"]


def containers(lab: Lab, node: int) -> list[str]:
    return [c["Id"] for c in lab.api("GET", "/containers/json", node=node)]


def ready(lab: Lab, via: int = 1) -> list[str]:
    return sorted(n["Description"]["Hostname"] for n in lab.nodes(via) if n["Status"]["State"] == "ready")


def copy_disk(lab: Lab, node: int) -> None:
    """Leaves both machines switched off."""
    lab.run("kill", node, "all")
    lab.run("kill", COPY, "all")
    subprocess.run(["sh", "-ec", f"rm -rf {COPY}; cp -a {node} {COPY}"], cwd=f"/var/lib/swarm-lab/{lab.name}",
                   check=True, timeout=60)


def start_connected(lab: Lab, node: int) -> None:
    line = "session with the leader is up"
    before = lab.log(node).count(line)
    lab.run("start", node)
    wait_for("its session", lambda: lab.log(node).count(line) > before)


def start_refused(lab: Lab, node: int) -> None:
    lab.run("start", node)
    wait_for("the refusal", lambda: info(lab, node)["LocalNodeState"] == "error")
    assert "swarm leave" in info(lab, node)["Error"]


def make_leader(lab: Lab, node: int, instead_of: int) -> None:
    """A leader hands over to another manager when it is stopped."""
    for _ in range(10):
        if wait_for("a leader", lambda: lab.leader((node,))) == node:
            wait_for("both sessions", lambda: ready(lab) == ["node1", "node3"])
            return
        pid = wait_for("its manager", lambda: lab.manager_pid(instead_of))
        os.kill(pid, signal.SIGTERM)
        wait_for("a new manager", lambda: lab.manager_pid(instead_of) not in (None, pid))
    raise AssertionError(f"node{node} does not become the leader")


def test_copy_of_a_worker_is_refused_and_can_join_as_a_new_node(lab: Lab) -> None:
    join(lab, 2, "Worker")
    lab.create("one", Placement={"Constraints": ["node.role==worker"]})
    lab.wait_running("one", 1)
    copy_disk(lab, 2)
    start_connected(lab, 2)
    running = wait_for("the task", lambda: containers(lab, 2))
    lab.run("partition", 2, COPY)  # so that only the leader can detect the copy
    start_refused(lab, COPY)
    wait_for("the problem", lambda: "duplicate-node" in json.dumps(lab.nodes()))
    assert containers(lab, COPY) == []
    lab.api("POST", "/swarm/leave", node=COPY)
    join(lab, COPY, "Worker")
    wait_for("three nodes", lambda: ready(lab) == ["node1", "node2", "node3"])
    assert containers(lab, 2) == running


@pytest.mark.slow
def test_copy_is_refused_while_swarmd_of_the_original_is_stopped(lab: Lab) -> None:
    join(lab, 2, "Worker")
    lab.create("web", command=("httpd", "-f"), ports=[(8200, 80)], Placement={"Constraints": ["node.role==worker"]})
    lab.wait_running("web", 1)
    copy_disk(lab, 2)
    start_connected(lab, 2)
    wait_for("the data plane", lambda: lab.get(1, 8200) is not None)
    lab.run("kill", 2, "swarmd")
    start_refused(lab, COPY)
    start_connected(lab, 2)


@pytest.mark.slow
def test_refused_worker_takes_over_only_on_request(lab: Lab) -> None:
    join(lab, 2, "Worker")
    copy_disk(lab, 2)
    start_connected(lab, COPY)
    start_refused(lab, 2)
    with pytest.raises(ApiError, match="same node identity"):
        lab.api("POST", "/swarm/join", {"RemoteAddrs": [lab.ip(1)]}, node=2)
    lab.run("kill", COPY, "all")
    lab.run("kill", 2, "all")
    start_refused(lab, 2)
    lab.api("POST", "/swarm/join", {"RemoteAddrs": [lab.ip(1)]}, node=2)
    wait_for("the original", lambda: ready(lab) == ["node1", "node2"])


@pytest.mark.slow
@pytest.mark.parametrize("leader", [1, COPY], ids=["follower", "leader"])
def test_copy_of_a_manager_takes_no_part_in_raft(lab: Lab, leader: int) -> None:
    join(lab, 2, "Manager")
    copy_disk(lab, 2)
    start_connected(lab, COPY)
    make_leader(lab, leader, instead_of=1 if leader == COPY else COPY)
    start_refused(lab, 2)  # the original has not moved, so its manager runs until the leader refuses it
    with pytest.raises(ApiError, match="same node identity"):
        lab.nodes(2)
    wait_for("its Raft port to close", lambda: ":2377" not in lab.run("exec", 2, "--", "ss", "-ltn"))
    lab.api("POST", "/swarm/leave?force=1", node=2)
    lab.create("write", replicas=0)
    assert ready(lab) == ["node1", "node3"]
    managers = [n["ManagerStatus"]["Addr"] for n in lab.nodes() if "ManagerStatus" in n]
    assert sorted(managers) == [lab.ip(n) + ":2377" for n in (1, COPY)]
    # The original has a node of its own, which its next join replaces.
    assert [(n["Description"]["Hostname"], n["Status"]["State"]) for n in lab.nodes() if "ManagerStatus" not in n] == [
        ("node2", "down")
    ]


@pytest.mark.slow
def test_copy_of_the_only_manager_starts_no_second_swarm(lab: Lab) -> None:
    copy_disk(lab, 1)
    start_connected(lab, 1)
    start_refused(lab, COPY)
    wait_for("the problem", lambda: "duplicate-node" in json.dumps(lab.nodes()))
    assert "leadership gained" not in lab.log(COPY)
    lab.run("kill", 1, "all")
    lab.api("POST", "/swarm/init", {"ForceNewCluster": True}, node=COPY)
    wait_for("the copy as the manager", lambda: ready(lab, COPY) == ["node3"])


def save_disk(lab: Lab, node: int) -> None:
    lab.run("kill", node, "all")
    subprocess.run(["cp", "-a", str(node), "saved"], cwd=f"/var/lib/swarm-lab/{lab.name}", check=True, timeout=60)
    start_connected(lab, node)


def restore_disk(lab: Lab, node: int) -> None:
    lab.run("kill", node, "all")
    subprocess.run(["sh", "-ec", f"rm -rf {node}; mv saved {node}"], cwd=f"/var/lib/swarm-lab/{lab.name}",
                   check=True, timeout=60)
    lab.run("start", node)


@pytest.mark.slow
def test_outdated_copy_of_a_manager_is_brought_up_to_date(lab: Lab) -> None:
    join(lab, 2, "Manager")
    join(lab, 3, "Manager")
    save_disk(lab, 3)
    lab.create("late", replicas=0)
    lab.service("late", node=3)
    restore_disk(lab, 3)
    wait_for("its log line", lambda: "started from an outdated copy of its state" in lab.log(3))
    wait_for("the entry", lambda: lab.service("late", node=3))
    lab.run("kill", 2, "all")
    wait_for("a write", lambda: lab.docker("service", "scale", "-d", "late=1", check=False).returncode == 0)


def test_copy_from_the_time_as_the_only_manager_is_stopped(lab: Lab) -> None:
    save_disk(lab, 1)
    join(lab, 2, "Manager")
    join(lab, 3, "Manager")
    restore_disk(lab, 1)
    wait_for("it stops", lambda: "its state is an outdated copy" in info(lab, 1)["Error"], 60)
    wait_for("the others", lambda: {"node2", "node3"} <= set(ready(lab, 2)), 60)
    for node in (2, 3):
        lab.run("kill", node, "all")
    wait_for("a new cluster", lambda: lab.api("POST", "/swarm/init", {"ForceNewCluster": True}), 60)
    assert ready(lab) == ["node1"]
    assert info(lab, 1)["Error"] == ""
