# SPDX-License-Identifier: Apache-2.0
"""A manager that was down catches up, from the log or by a snapshot, and can lead afterwards."""

import pytest

from helpers.lab import make_lab, wait_for
from helpers.managers import all_reachable, make_it_lead, set_role, snapshots_every


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("catch", 3, managers=3, images=())
    yield lab
    lab.down()


def catches_up(lab, tag, writes):
    leader = wait_for("a leader", lab.leader, 20)
    late = next(i for i in (1, 2, 3) if i != leader)
    lab.run("kill", late, "all")
    for i in range(writes):
        lab.create(f"{tag}-{i}", replicas=0, node=leader)
    before = len(lab.log(late))
    lab.run("start", late)
    wait_for("it answers", lambda: len(lab.nodes(late)) == 3, 30)
    all_reachable(lab, leader)
    demoted = make_it_lead(lab, late)
    have = {s["Spec"]["Name"] for s in lab.api("GET", "/services", node=late)}
    assert {f"{tag}-{i}" for i in range(writes)} <= have
    lab.create(f"{tag}-after", replicas=0, node=late)
    for n in demoted:
        set_role(lab, n, "manager", late)
    all_reachable(lab, late)
    return lab.log(late)[before:]


def test_from_the_log(lab):
    log = catches_up(lab, "log", 20)
    assert "store restored" not in log


def test_by_a_snapshot(lab):
    """SnapshotInterval is the user's: few entries make a snapshot, few are kept behind it."""
    s = lab.api("GET", "/swarm")
    s["Spec"]["Raft"].update(SnapshotInterval=20, LogEntriesForSlowFollowers=5)
    lab.api("POST", f"/swarm/update?version={s['Version']['Index']}", s["Spec"])
    log = catches_up(lab, "snap", 120)
    assert "store restored" in log, log[-3000:]


@pytest.fixture(scope="module")
def grown():
    lab = make_lab("grown", 3, managers=2, images=())
    yield lab
    lab.down()


def test_restarted_from_a_snapshot_that_does_not_know_the_leader(grown):
    """Node 3 was a worker when the snapshot was taken, and leads when another starts from it."""
    lab = grown
    snapshots_every(lab, 20)
    for i in range(60):
        lab.create(f"old-{i}", replicas=0)
    for n in (1, 2):
        wait_for("a snapshot", lambda n=n: "raft snapshot stored" in lab.log(n), 20)
    snapshots_every(lab, 1000000)
    set_role(lab, 3, "manager", 1)
    all_reachable(lab, 1)
    for _ in range(20):  # hold up the leader until 3 leads: a restart would make new snapshots
        leader = wait_for("a leader", lab.leader, 30)
        if leader == 3:
            break
        lab.run("kill", leader, "swarm-manager", "STOP")
        try:
            wait_for("another leader", lambda: lab.leader([n for n in (1, 2, 3) if n != leader]), 30)
        finally:
            lab.run("kill", leader, "swarm-manager", "CONT")
        all_reachable(lab, next(n for n in (1, 2, 3) if n != leader))
    assert wait_for("a leader", lab.leader, 30) == 3
    before = len(lab.log(1))
    lab.run("kill", 1, "all")
    lab.run("start", 1)
    all_reachable(lab, 3)
    lab.create("new", replicas=0, node=1)
    assert "store restored" in lab.log(1)[before:]
    assert lab.leader() == 3


@pytest.fixture(scope="module")
def strangers():
    lab = make_lab("strange", 4, managers=3, images=())
    yield lab
    lab.down()


def test_the_leader_became_a_manager_while_another_was_away(strangers):
    """Node 4 joins the managers and leads before node 3 is back, which has never heard of it."""
    lab = strangers
    lab.run("kill", 3, "all")
    set_role(lab, 4, "manager", 1)
    # Three were added, and three became voters; whoever led then has it in its log.
    wait_for("four voters", lambda: sum(
        lab.log(n).count("raft membership changed") for n in (1, 2, 3, 4)) >= 6, 30)
    make_it_lead(lab, 4)
    lab.run("start", 3)
    lab.create("new", replicas=0, node=4)
    wait_for("it hears the leader", lambda: lab.leader([3]) == 4 and lab.service("new", node=3), 15)
    assert lab.leader([4]) == 4
