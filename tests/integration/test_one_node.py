# SPDX-License-Identifier: Apache-2.0
"""A machine has one node: a join replaces the former one, and a copy of the machine does not."""
import concurrent.futures
import pathlib
import re
import subprocess
from typing import Any, Iterator

import pytest

from helpers.cli import swarm
from helpers.lab import ApiError, Lab, make_lab, wait_for
from helpers.task_files import QUICK, inside

ORIGINAL, CLONE = 2, 3


@pytest.fixture
def lab() -> Iterator[Lab]:
    lab = make_lab("one-node", 3, join=False, images=())
    try:
        swarm(lab, "init", "--advertise-addr", lab.ip(1), "--availability", "pause")
        swarm(lab, "update", "--dispatcher-heartbeat", "1s")
        lab.images("busybox")
        yield lab
    finally:
        lab.down()


def join(lab: Lab, node: int, role: str = "Worker") -> None:
    token = lab.api("GET", "/swarm")["JoinTokens"][role]
    lab.api("POST", "/swarm/join", {"RemoteAddrs": [lab.ip(1)], "JoinToken": token}, node=node, timeout=60)


def info(lab: Lab, node: int) -> Any:
    return lab.api("GET", "/info", node=node)["Swarm"]


def states(lab: Lab) -> list[tuple[str, str]]:
    return sorted((n["Description"]["Hostname"], n["Status"]["State"]) for n in lab.nodes())


def copies(lab: Lab) -> list[tuple[str, str]]:
    return sorted((c["Hostname"], c["State"]) for c in lab.api("GET", "/nodes/volumes/copies"))


def rows(lab: Lab, node: int) -> pathlib.Path:
    """The database's file, once its task runs on that machine."""
    node_id = info(lab, node)["NodeID"]
    task, = wait_for("the task", lambda: [t for t in lab.running("db") if t["NodeID"] == node_id], 60)
    return pathlib.Path(inside(task, "/data/rows"))


def start_database(lab: Lab) -> None:
    join(lab, ORIGINAL)
    swarm(lab, "node", "update", "--label-add", "disk=ssd", "node2")
    swarm(lab, "service", "create", *QUICK, "--name", "db", "--mount", "src=db,dst=/data",
          "--constraint", "node.labels.disk==ssd", "busybox:1", "sleep", "100000")
    rows(lab, ORIGINAL).write_text("old")


def clone_disk(lab: Lab) -> None:
    """Leaves both machines switched off."""
    lab.run("kill", ORIGINAL, "all")
    lab.run("kill", CLONE, "all")
    subprocess.run(["sh", "-ec", f"rm -rf {CLONE}; cp -a {ORIGINAL} {CLONE}"], cwd=f"/var/lib/swarm-lab/{lab.name}",
                   check=True, timeout=60)


def test_join_replaces_the_former_node_and_a_clone_is_refused(lab: Lab) -> None:
    start_database(lab)
    former = info(lab, ORIGINAL)["NodeID"]
    swarm(lab, "leave", node=ORIGINAL)
    assert states(lab) == [("node1", "ready"), ("node2", "down")]
    clone_disk(lab)
    lab.run("start", ORIGINAL)
    join(lab, ORIGINAL)
    assert states(lab) == [("node1", "ready"), ("node2", "ready")]
    assert info(lab, ORIGINAL)["NodeID"] != former
    assert lab.api("GET", "/nodes/node2")["Spec"]["Labels"] == {"disk": "ssd"}
    assert rows(lab, ORIGINAL).read_text() == "old"
    task = lab.running("db")[0]["ID"]

    lab.run("start", CLONE)
    with pytest.raises(ApiError, match="has the identity of node node2 .* stay on its disk") as refusal:
        join(lab, CLONE)
    assert states(lab) == [("node1", "ready"), ("node2", "ready")]
    swarm(lab, *re.search(r'run "swarm ([^"]+)"', str(refusal.value))[1].split(), node=CLONE)
    join(lab, CLONE)
    assert states(lab) == [("node1", "ready"), ("node2", "ready"), ("node3", "ready")]
    assert copies(lab) == [("node2", "current"), ("node3", "diverged")]
    assert [(t["ID"], t["DesiredState"]) for t in lab.running("db")] == [(task, "running")]
    with pytest.raises(ApiError, match="part of a swarm"):
        lab.api("POST", "/swarm/new-identity", node=CLONE)


@pytest.mark.parametrize("joins", [True, pytest.param(False, marks=pytest.mark.slow)], ids=["joins", "only_starts"])
def test_tasks_wait_for_a_choice_when_the_original_returns(lab: Lab, joins: bool) -> None:
    def waits() -> list[str]:
        return [t["Status"]["Err"] for t in lab.tasks("db") if "waiting for volume" in t["Status"].get("Err", "")]

    start_database(lab)
    clone_disk(lab)
    pathlib.Path(f"/var/lib/swarm-lab/{lab.name}/{ORIGINAL}/volumes/db/_data/rows").write_text("old, new")
    lab.run("start", CLONE)
    wait_for("the clone as the node", lambda: states(lab) == [("node1", "ready"), ("node3", "ready")], 60)
    if joins:
        swarm(lab, "leave", node=CLONE)
        join(lab, CLONE)
    assert wait_for("the clone's data", lambda: rows(lab, CLONE).read_text(), 60) == "old"

    lab.run("start", ORIGINAL)
    assert "it is on node3, but node2 has other data" in wait_for("the wait", waits, 60)[0]
    wait_for("no task", lambda: not lab.running("db"))
    wait_for("the refusal", lambda: "swarm leave" in info(lab, ORIGINAL)["Error"])
    wait_for("no container", lambda: lab.api("GET", "/containers/json", node=ORIGINAL) == [])
    assert states(lab) == [("node1", "ready"), ("node2", "down"), ("node3", "ready")]

    swarm(lab, "leave", "--force", node=ORIGINAL)
    join(lab, ORIGINAL)
    assert states(lab) == [("node1", "ready"), ("node2", "ready"), ("node3", "ready")]
    assert not lab.running("db")
    swarm(lab, "volume", "use", "node2/db")
    assert rows(lab, ORIGINAL).read_text() == "old, new"


def let_a_namesake_take_over(lab: Lab) -> None:
    """The clone has the original's hostname, and is the node when the original returns with newer data."""
    start_database(lab)
    clone_disk(lab)
    pathlib.Path(f"/var/lib/swarm-lab/{lab.name}/{ORIGINAL}/volumes/db/_data/rows").write_text("old, new")
    lab.env["LAB_HOSTNAME"] = "node2"
    lab.run("start", CLONE)
    wait_for("the clone as the node", lambda: lab.api("GET", "/nodes/node2")["Status"]["Addr"] == lab.ip(CLONE), 60)
    assert wait_for("the clone's data", lambda: rows(lab, CLONE).read_text(), 60) == "old"
    lab.run("start", ORIGINAL)
    wait_for("the refusal", lambda: "swarm leave" in info(lab, ORIGINAL)["Error"])


@pytest.mark.slow
def test_advice_tells_machines_with_one_hostname_apart(lab: Lab) -> None:
    let_a_namesake_take_over(lab)
    swarm(lab, "leave", "--force", node=ORIGINAL)
    join(lab, ORIGINAL)
    switch, keep = wait_for("the advice", lambda: re.search(
        r'to switch to that copy, run "swarm ([^"]+)"; to keep the present copy, run "swarm ([^"]+)"',
        "\n".join(p.get("Detail", "") for p in lab.api("GET", "/problems")["Problems"]))).groups()
    assert keep == f"volume use {info(lab, CLONE)['NodeID']}/db"
    swarm(lab, *switch.split())
    assert rows(lab, ORIGINAL).read_text() == "old, new"


@pytest.mark.slow
def test_original_that_is_told_to_be_the_node_again_has_one_node(lab: Lab) -> None:
    let_a_namesake_take_over(lab)
    lab.run("kill", CLONE, "all")
    wait_for("the clone's end", lambda: ("node2", "ready") not in states(lab), 60)
    swarm(lab, "join", lab.ip(1), node=ORIGINAL)
    assert rows(lab, ORIGINAL).read_text() == "old, new"
    assert states(lab) == [("node1", "ready"), ("node2", "ready")]
    wait_for("no problem", lambda: lab.api("GET", "/problems")["Problems"] == [])


def test_manager_that_joins_again_takes_the_place_of_its_vote(lab: Lab) -> None:
    join(lab, 2, "Manager")
    join(lab, 3, "Manager")
    lab.run("partition", 3)  # so that it is not demoted
    left = swarm(lab, "leave", "--force", node=3)
    assert "was kept in" in left.stderr and "still counts for their quorum" in left.stderr
    lab.run("heal")
    assert "ManagerStatus" in lab.api("GET", "/nodes/node3")
    join(lab, 3, "Manager")
    assert states(lab) == [("node1", "ready"), ("node2", "ready"), ("node3", "ready")]
    assert all(n["ManagerStatus"]["Reachability"] == "reachable" for n in lab.nodes())
    lab.run("kill", 2, "all")  # with the former vote, two of four would be left
    wait_for("a write", lambda: lab.api("POST", "/secrets/create", {"Name": "s", "Data": "eA=="}), 30)


def test_one_of_two_managers_leaves_and_the_other_keeps_the_quorum(lab: Lab) -> None:
    def leave(node: int, other: int) -> None:
        assert swarm(lab, "leave", "--force", node=node).stderr == ""
        former = lab.api("GET", f"/nodes/node{node}", node=other)
        assert (former["Spec"]["Role"], former["Status"]["State"]) == ("worker", "down")
        assert "ManagerStatus" not in former
        swarm(lab, "node", "update", "--label-add", "disk=ssd", f"node{node}", node=other)

    join(lab, 2, "Manager")
    leave(2, other=1)
    join(lab, 2, "Manager")
    assert lab.api("GET", "/nodes/node2")["Spec"]["Labels"] == {"disk": "ssd"}
    assert lab.api("GET", "/nodes/node1")["ManagerStatus"]["Leader"]
    leave(1, other=2)


def test_leave_cancels_a_join(lab: Lab) -> None:
    token = lab.api("GET", "/swarm")["JoinTokens"]["Worker"]
    lab.run("partition", 2)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        joining = pool.submit(swarm, lab, "join", "--token", token, lab.ip(1), node=2, fails=True, timeout=30)
        wait_for("the join", lambda: info(lab, 2)["LocalNodeState"] == "pending")
        swarm(lab, "leave", node=2)
        assert info(lab, 2)["LocalNodeState"] == "inactive"
        assert 'canceled by "swarm leave"' in joining.result().stderr
    lab.run("heal")
    join(lab, 2)
    assert states(lab) == [("node1", "ready"), ("node2", "ready")]
