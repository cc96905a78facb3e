# SPDX-License-Identifier: Apache-2.0
"""PostgreSQL with a local volume and no label keeps every acknowledged commit through outages and an upgrade.

The lab's power failure keeps the page cache, so this tests where the database runs, not whether it syncs.
Run pytest with -s to see the numbers of commits."""
import contextlib
import os
import shutil
import subprocess
import time
from collections.abc import Iterator

import pytest

from helpers import earlier
from helpers.lab import Lab, wait_for
from helpers.moving_database import Database
from helpers.own_names import own_folder

pytestmark = pytest.mark.slow

MANAGERS = (1, 2, 3)
WORKER = 4  # has the volume
NODES = (*MANAGERS, WORKER)


@contextlib.contextmanager
def database(name: str, programs: str) -> Iterator[Database]:
    lab = Lab(name)
    lab.env["SWARM_BIN"] = programs
    try:
        lab.up(len(NODES))
        lab.images("busybox")
        with contextlib.closing(Database(lab, WORKER)) as db:
            yield db
    finally:
        lab.down()


@pytest.fixture(scope="module")
def db() -> Iterator[Database]:
    with database("pgoutage", earlier.TODAYS) as db:
        yield db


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


@contextlib.contextmanager
def cpu_load() -> Iterator[None]:
    loops = [subprocess.Popen(["timeout", "300", "sh", "-c", "while :; do :; done"]) for _ in os.sched_getaffinity(0)]
    try:
        yield
    finally:
        for loop in loops:
            loop.terminate()
            loop.wait(30)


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
        lab.run("exec", WORKER, "--", f"{earlier.TODAYS}/swarmd", "--stop-all",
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


def upgrade(lab: Lab, node: int) -> None:
    old_manager = lab.manager_pid(node)
    stop_swarmd(lab, node)
    start = len(lab.log(node))
    lab.run("start", node, timeout=120)
    if node in MANAGERS:
        wait_for("a new manager process", lambda: lab.manager_pid(node) not in (None, old_manager), 120, every=0.2)
        wait_for("all managers", lambda: str(lab.nodes(node)).count("'reachable'") == len(MANAGERS), 120)
    wait_for("a session", lambda: "session with the leader is up" in lab.log(node)[start:], 120)


def test_upgrade_on_a_loaded_machine() -> None:
    folder = own_folder("pgupgrade")
    try:
        programs = earlier.build("17b1dbc", folder)
        with database("pgupgrade", programs) as db:
            container = db.task["Status"]["ContainerStatus"]
            with keeps_commits(db, "upgrade"), cpu_load():
                for name in earlier.PROGRAMS:  # replace by rename, as dpkg does
                    os.rename(shutil.copy2(f"{earlier.TODAYS}/{name}", f"{programs}/new"), f"{programs}/{name}")
                for node in NODES:
                    upgrade(db.lab, node)
            assert db.task["Status"]["ContainerStatus"] == container

            with keeps_commits(db, "power failure after the upgrade"):
                db.lab.run("kill", WORKER, "all")
                assert_waits_for_worker(db)
                db.lab.run("start", WORKER)
    finally:
        shutil.rmtree(folder)
