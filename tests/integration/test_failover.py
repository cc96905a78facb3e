# SPDX-License-Identifier: Apache-2.0
"""Failures are detected from evidence, and healthy nodes are kept. tests/bench/failover.py measures the times."""
import contextlib
import os
import signal
import subprocess
import time

import pytest

from helpers.cli import BIN
from helpers.delayed_switch import round_trip
from helpers.lab import UnixHTTP, make_lab, wait_for

MANAGERS = (1, 2, 3)
WORKER = 4


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("failover", 4, managers=3, images=())
    yield lab
    lab.down()


def logged(lab, text):
    return sum(lab.log(i).count(text) for i in (*MANAGERS, WORKER))


def healthy_leader(lab):
    def check():
        nodes = lab.nodes()
        return all(n["Status"]["State"] == "ready" and n.get("ManagerStatus", {}).get("Reachability") != "unreachable"
                   for n in nodes) and lab.leader()
    return wait_for("a healthy cluster", check, 60)


def wait_for_sessions(lab):
    """After an election a node is shown as ready during its grace period. A ping needs its session."""
    for i in (*MANAGERS, WORKER):
        wait_for(f"a session of node{i}", lambda: "Paths" in lab.api("POST", f"/nodes/node{i}/ping"), 60)


def test_followers_notice_a_killed_leader_by_its_closed_port(lab):
    leader = healthy_leader(lab)
    before = logged(lab, "raft leadership gained")
    agent = lab.pid("swarmd", leader)
    os.kill(agent, signal.SIGSTOP)  # it would restart the manager
    try:
        os.kill(lab.manager_pid(leader), signal.SIGKILL)
        wait_for("an election", lambda: logged(lab, "raft leadership gained") > before)
    finally:
        os.kill(agent, signal.SIGCONT)
    assert logged(lab, "its port refuses connections") > 0


def test_nodes_move_from_a_silent_leader_to_the_new_one(lab):
    """Without the search they would wait for the idle timeout of the connection, and log that instead."""
    for _ in range(3):  # on a busy machine, the election can take longer than that timeout
        leader = healthy_leader(lab)
        wait_for_sessions(lab)
        lost = lab.log(WORKER).count("session lost")
        lab.run("partition", leader)
        try:
            wait_for("the worker leaves the old leader", lambda: lab.log(WORKER).count("session lost") > lost)
        finally:
            lab.run("heal")
        if "another one is the leader" in lab.log(WORKER):
            return
    pytest.fail("the worker never asked for the new leader")


@pytest.mark.slow
def test_nothing_is_given_up_with_a_round_trip_of_200_ms(lab):
    wait_for_sessions(lab)
    with round_trip(lab.name, 4, 0.2):
        lab.create("first", replicas=0)
        leader = healthy_leader(lab)
        events = ("raft leadership gained", "node down", "session lost", "node disconnected")
        before = [logged(lab, text) for text in events]
        end = time.monotonic() + 10
        while time.monotonic() < end:
            began = time.monotonic()
            lab.api("DELETE", "/services/" + lab.create("again", replicas=0, node=leader), node=leader)
            assert time.monotonic() - began >= 0.4
            time.sleep(0.5)
        assert [logged(lab, text) for text in events] == before

        # All sessions must also be opened again in time across these links.
        os.kill(lab.manager_pid(leader), signal.SIGKILL)
        wait_for("an election", lambda: logged(lab, events[0]) > before[0])
        healthy_leader(lab)
        time.sleep(6)  # longer than the grace period of the old leader's node
        assert logged(lab, "node down") == before[1]
        assert logged(lab, "node disconnected") == before[3]


def test_manager_answers_before_swarmd_has_set_it_up(tmp_path):
    def nodes():
        with contextlib.closing(UnixHTTP(f"{tmp_path}/manager.sock", 30)) as connection:
            connection.request("GET", "/v1.44/nodes")
            return connection.getresponse().read().decode()

    manager = subprocess.Popen([f"{BIN}/swarm-manager", "--config", os.devnull, "--state-dir", tmp_path / "state",
                                "--run-dir", tmp_path], stdin=subprocess.DEVNULL)
    try:
        assert "does not have a leader" in wait_for("an answer", nodes, 10)
    finally:
        manager.kill()
        manager.wait(30)
