# SPDX-License-Identifier: Apache-2.0
"""PostgreSQL under pgbench is moved while the source, the target or the leader is killed at each stage.

    /usr/bin/python3 -m pytest -s tests/integration/slow_volume_move.py

A kill ends all processes of the node with SIGKILL, including its containers. The page cache survives, so this is no
test of the order of syncs. Most stages last only milliseconds, so each case holds the move in its stage: it stops the
process whose report the leader is waiting for, or puts a file in the way of the target's rename.

A killed worker is started again when it has been declared down, or at once with SWARM_MOVE_RESTART=early."""
import os
import signal

import pytest

from helpers.lab import make_lab, wait_for
from helpers.moving_database import Database

WORKERS = (4, 5)
STAGES = ("copying", "stopping", "finishing", "committed", "cleaning", "aborting", "discarding")


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("movekill", 5, managers=3)
    try:
        yield lab
    finally:
        lab.down()


@pytest.fixture(scope="module")
def db(lab):
    db = Database(lab, WORKERS[0], "--restart-delay", "100ms")
    try:
        yield db
    finally:
        db.close()


class Move:
    def __init__(self, db):
        self.db, self.lab = db, db.lab
        self.source = db.wait_ready()
        self.target = sum(WORKERS) - self.source
        self.obstacle = db.volumes(self.target) / "pgdata"
        self.stopped, self.id = {}, None

    def pause(self, who):
        """@who is the number of a node, whose swarmd is meant, or "server"."""
        pid = self.db.task["Status"]["ContainerStatus"]["PID"] if who == "server" else self.lab.pid("swarmd", who)
        self.stopped[who] = os.pidfd_open(pid)
        signal.pidfd_send_signal(self.stopped[who], signal.SIGSTOP)

    def resume(self, who):
        with os.fdopen(self.stopped.pop(who)) as process:
            try:
                signal.pidfd_send_signal(process.fileno(), signal.SIGCONT)
            except ProcessLookupError:
                pass

    def release(self):
        if self.obstacle.is_file():
            self.obstacle.unlink()
        for who in list(self.stopped):
            self.resume(who)

    def get(self, node=1):
        return self.lab.api("GET", f"/nodes/volumes/moves/{self.id}", node=node)

    def wait(self, *stages, node=1):
        return wait_for(f"the stage {stages}", lambda: (m := self.get(node))["Stage"] in stages and m, 120)

    def hold_at(self, stage):
        self.pause("server")
        if stage == "copying":
            self.pause(self.target)
        self.id = self.lab.api("POST", "/nodes/volumes/moves", {"Volume": "pgdata", "Node": f"node{self.target}"})["ID"]
        if stage == "copying":  # let the target run in short slices until it has received some data
            wait_for("data on the target", self.copy_a_little, 60, every=0)
            return
        self.wait("stopping")
        if stage == "stopping":
            return
        self.pause(self.target)
        self.resume("server")
        self.wait("finishing")
        if stage == "aborting":
            self.pause(self.source)
        if stage in ("aborting", "discarding"):
            self.lab.api("POST", f"/nodes/volumes/moves/{self.id}/cancel")
        if stage in ("committed", "cleaning"):
            self.obstacle.touch()
            self.resume(self.target)
            self.wait("committed")
        if stage == "cleaning":
            self.pause(self.source)
            self.obstacle.unlink()
        self.wait(stage)

    def copy_a_little(self):
        signal.pidfd_send_signal(self.stopped[self.target], signal.SIGCONT)
        self.get()
        signal.pidfd_send_signal(self.stopped[self.target], signal.SIGSTOP)
        return any(self.db.volumes(self.target).glob(".move*/**/PG_VERSION"))


def is_in_state(lab, node, state):
    return lab.api("GET", f"/nodes/node{node}")["Status"]["State"] == state


@pytest.mark.parametrize("victim", ("source", "target", "leader"))
@pytest.mark.parametrize("stage", STAGES)
def test_kill_loses_no_committed_transaction(lab, db, stage, victim):
    wait_for("all nodes", lambda: all(is_in_state(lab, i, "ready") for i in range(1, 6)), 60)
    move = Move(db)
    node = {"source": move.source, "target": move.target, "leader": wait_for("a leader", lab.leader)}[victim]
    db.start_bench()
    try:
        move.hold_at(stage)
        assert move.get()["Stage"] == stage
        lab.run("kill", node, "all")
    finally:
        move.release()
    if victim == "leader":  # the others end the move
        move.wait("complete", "aborted", node=1 if node != 1 else 2)
    elif os.environ.get("SWARM_MOVE_RESTART") != "early":
        wait_for("the node to be declared down", lambda: is_in_state(lab, node, "down"), 60)
    lab.run("start", node)
    result = move.wait("complete", "aborted")
    if stage in ("committed", "cleaning") or victim == "leader" and stage in STAGES[:3]:
        assert result["Stage"] == "complete"
    if stage in ("aborting", "discarding"):
        assert result["Stage"] == "aborted"
    home = move.target if result["Stage"] == "complete" else move.source
    assert db.wait_ready() == home
    committed = db.check()
    wait_for("a single copy", lambda: db.copies(range(1, 6)) == {home: ["pgdata"]}, 60)
    print(f"\n{victim} killed while {stage}: {result['Stage']} {result['Error']!r}, {committed} transactions kept")
