# SPDX-License-Identifier: Apache-2.0
"""The problems that the leader finds: wrong clocks, and managers that it cannot reach."""
import glob

import pytest

from helpers.lab import make_lab, wait_for

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("observed", 3, managers=3, images=())
    yield lab
    lab.down()


def found(lab, kind, node=1):
    return {n["Description"]["Hostname"]: p for n in lab.nodes(node) for p in n["Status"].get("Problems", [])
            if p["Kind"] == kind}


def lead(lab, node):
    for _ in range(20):
        leader = wait_for("a leader", lab.leader, 30)
        if leader == node:
            return
        lab.run("kill", leader, "swarm-manager")
        wait_for("another leader", lambda: lab.leader() not in (None, leader), 30)
    raise AssertionError(f"node {node} is not elected")


def test_wrong_clock_is_found_until_it_is_set(lab, tmp_path):
    offset = tmp_path / "offset"
    offset.write_text("+90\n")
    plain = lab.env
    lab.run("kill", 1, "swarmd")
    lab.env = dict(plain, LD_PRELOAD=glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")[0], FAKETIME_NO_CACHE="1",
                   FAKETIME_TIMESTAMP_FILE=str(offset), FAKETIME_DONT_FAKE_MONOTONIC="1", NO_FAKE_STAT="1")
    try:
        lab.run("start", 1)
    finally:
        lab.env = plain
    wrong = wait_for("the problem", lambda: found(lab, "clock-wrong", node=2), 60, 0.2)
    assert list(wrong) == ["node1"] and wrong["node1"]["Prevents"] == []
    assert "1m30s ahead of those of the other nodes" in wrong["node1"]["Message"]
    offset.write_text("+0\n")
    wait_for("the end of the problem", lambda: not found(lab, "clock-wrong", node=2), 30, 0.2)


def test_stopped_manager_of_a_ready_node_is_unreachable(lab):
    lead(lab, 1)
    lab.run("kill", 3, "swarm-manager", "STOP")
    try:
        assert list(wait_for("the problem", lambda: found(lab, "manager-unreachable"), 120, 0.5)) == ["node3"]
    finally:
        lab.run("kill", 3, "swarm-manager", "CONT")
    wait_for("the end of the problem", lambda: not found(lab, "manager-unreachable"), 60, 0.2)
