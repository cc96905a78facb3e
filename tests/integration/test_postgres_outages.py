# SPDX-License-Identifier: Apache-2.0
"""PostgreSQL with a local volume and no label keeps every acknowledged commit through outages.

The lab's power failure keeps the page cache, so this tests where the database runs, not whether it syncs.
Run pytest with -s to see the numbers of commits."""
import contextlib
import os
import time
from collections.abc import Iterator

import pytest

from helpers.cli import BIN
from helpers.lab import Lab, wait_for
from helpers.moving_database import Database

pytestmark = pytest.mark.slow

MANAGERS = (1, 2, 3)
WORKER = 4  # has the volume
NODES = (*MANAGERS, WORKER)


@pytest.fixture(scope="module")
def db() -> Iterator[Database]:
    lab = Lab("pgoutage")
    try:
        lab.up(len(NODES))
        lab.images("busybox")
        with contextlib.closing(Database(lab, WORKER)) as db:
            yield db
    finally:
        lab.down()


@contextlib.contextmanager
def keeps_commits(db: Database, event: str) -> Iterator[None]:
    """Runs pgbench during the block. Then checks the commits of this run and of all earlier ones."""
    db.start_bench()
    time.sleep(2)  # more commits to check
    yield
    assert db.wait_ready() == WORKER
    committed = db.check()
    assert db.copies(NODES) == {WORKER: ["pgdata"]}
    print(f"\n{event}: all {committed} acknowledged commits kept, {sum(db.committed.values())} in total")


def stop_swarmd(lab: Lab, node: int) -> None:
    lab.run("kill", node, "swarmd", "TERM")
    wait_for("swarmd to exit", lambda: lab.pid("swarmd", node) is None, 60)


def assert_waits_for_worker(db: Database) -> None:
    """Returns when the worker is marked down and the scheduler has declined to place the replacement."""
    wait_for("the replacement to wait for the volume", lambda: any(
        t["Status"]["State"] == "pending" and f"node{WORKER}" in t["Status"].get("Err", "")
        for t in db.lab.tasks("db") if t["DesiredState"] in ("ready", "running")), 120, every=0.2)
    assert db.copies(MANAGERS) == {}


def test_network_outage_of_8_seconds(db: Database) -> None:
    task = db.task["ID"]
    with keeps_commits(db, "network outage"):
        db.lab.run("partition", WORKER)
        try:
            time.sleep(8)
            assert_waits_for_worker(db)  # on a slow machine, this extends the outage
        finally:
            db.lab.run("heal")
    assert db.task["ID"] == task


def test_orderly_reboot(db: Database) -> None:
    lab = db.lab
    with keeps_commits(db, "reboot"):
        stop_swarmd(lab, WORKER)
        lab.run("exec", WORKER, "--", f"{BIN}/swarmd", "--stop-all",
                "--state-dir", db.volumes(WORKER).parent, "--run-dir", os.path.dirname(lab.sock(WORKER)),
                "--cgroup-parent", f"swarm-lab-{lab.name}-{WORKER}")
        lab.run("kill", WORKER, "all")
        assert_waits_for_worker(db)
        lab.run("start", WORKER)


def test_power_failure_of_all_nodes_with_a_staggered_boot(db: Database) -> None:
    with keeps_commits(db, "power failure"):
        for node in NODES:
            db.lab.run("kill", node, "all")
        for node in MANAGERS:
            db.lab.run("start", node)
            time.sleep(2)
        assert_waits_for_worker(db)
        db.lab.run("start", WORKER)
