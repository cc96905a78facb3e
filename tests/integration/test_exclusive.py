# SPDX-License-Identifier: Apache-2.0
"""Two tasks of an exclusive slot never run at once. Each task locks a file in a directory that all nodes of the lab can
see, and records whether it got the lock. The tasks ignore their stop signal."""
import os
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from helpers.cli import swarm
from helpers.lab import Lab, make_lab, wait_for

WRITER = "exec 9>/data/lock; /usr/bin/flock -n 9 && r=alone || r=shared; echo $r >>/data/starts; exec sleep 100000"
DEBIAN = [f"--mount=type=bind,src={os.path.realpath(p)},dst={p},readonly"
          for p in ("/usr", "/lib", "/lib64") if os.path.exists(p)]


@pytest.fixture
def lab() -> Iterator[Lab]:
    lab = make_lab("exclusive", 2, managers=1)
    try:
        yield lab
    finally:
        lab.down()


def wait_for_starts(folder: Path, count: int) -> None:
    starts = folder / "starts"
    wait_for(f"start {count}", lambda: starts.exists() and len(starts.read_text().split()) >= count, 120)
    assert set(starts.read_text().split()) == {"alone"}


def create_on_node2(lab: Lab, folder: Path, *options: str) -> Path:
    """Returns the directory of the task's process in /proc."""
    swarm(lab, "node", "update", "--availability=pause", "node1")
    swarm(lab, "service", "create", "--detach", "--no-resolve-image", "--name=db", "--exclusive", *options,
          "--label=swarm.mount./data=shared",  # both nodes see this folder
          "--stop-grace-period=1s", *DEBIAN, f"--mount=type=bind,src={folder},dst=/data",
          "busybox:1", "sh", "-c", WRITER)
    task, = lab.wait_running("db", 1, 60)
    wait_for_starts(folder, 1)
    swarm(lab, "node", "update", "--availability=active", "node1")
    return Path(f"/proc/{lab.container_pid(task, 2)}")


def has_error(lab: Lab, text: str) -> bool:
    return any(text in task["Status"].get("Err", "") for task in lab.tasks("db"))


def test_partitioned_node_without_swarmd_stops_its_task_before_it_is_replaced(lab: Lab, tmp_path: Path) -> None:
    create_on_node2(lab, tmp_path, "--exclusive-lease=10s", "--update-order=start-first")
    lab.run("partition", 2)
    lab.run("kill", 2, "swarmd", "KILL")
    wait_for_starts(tmp_path, 2)
    lab.run("heal")
    lab.run("start", 2)
    wait_for("the old task's report", lambda: has_error(lab, "could not renew the lease"), 60)
    swarm(lab, "service", "update", "--detach", "--force", "db")
    wait_for_starts(tmp_path, 3)


def test_single_replica_on_network_storage_is_exclusive_by_default(lab: Lab, tmp_path: Path) -> None:
    swarm(lab, "node", "update", "--availability=pause", "node1")
    lab.docker("service", "create", "--detach", "--no-resolve-image", "--name=db", "--stop-grace-period=1s",
               "--label=swarm.mount./data=shared", "--label=swarm.exclusive.lease=8s", "--env=SLOT={{.Task.Slot}}",
               *DEBIAN, f"--mount=type=bind,src={tmp_path},dst=/data",
               "busybox:1", "sh", "-c", f"[ $SLOT = 1 ] || exec sleep 100000; {WRITER}")
    first, = lab.wait_running("db", 1, 60)
    swarm(lab, "node", "update", "--availability=active", "node1")
    for replicas in 2, 1:
        swarm(lab, "service", "scale", "--detach", f"db={replicas}")
        assert first["ID"] in [task["ID"] for task in lab.wait_running("db", replicas, 60)]
    lab.run("partition", 2)
    wait_for_starts(tmp_path, 2)


@pytest.mark.slow
def test_task_survives_a_slow_restart_of_swarmd(lab: Lab, tmp_path: Path) -> None:
    process = create_on_node2(lab, tmp_path)
    lab.run("kill", 2, "swarmd", "TERM")
    time.sleep(20)
    lab.run("start", 2)
    time.sleep(42)  # beyond the end of the lease that the previous swarmd obtained
    assert process.exists()
    assert (tmp_path / "starts").read_text() == "alone\n"


@pytest.mark.slow
def test_task_stops_without_quorum_and_returns_despite_its_restart_policy(lab: Lab, tmp_path: Path) -> None:
    process = create_on_node2(lab, tmp_path, "--exclusive-lease=6s", "--restart-condition=none")
    lab.run("kill", 1, "all")
    wait_for("the task to stop", lambda: not process.exists())
    lab.run("start", 1)
    wait_for_starts(tmp_path, 2)


@pytest.mark.slow
def test_rebooted_node_does_not_start_its_task_without_a_lease(lab: Lab, tmp_path: Path) -> None:
    create_on_node2(lab, tmp_path, "--exclusive-lease=25s")
    lab.run("partition", 2)
    lab.run("kill", 2, "all")
    lab.run("start", 2)
    unmanaged_start = time.monotonic() + 35  # other tasks start after 30 s without managers
    wait_for("the reason", lambda: has_error(lab, "waiting for the lease (25s)"))
    wait_for_starts(tmp_path, 2)
    time.sleep(max(0, unmanaged_start - time.monotonic()))
    assert (tmp_path / "starts").read_text() == "alone\nalone\n"


@pytest.mark.slow
def test_lease_outlives_its_node_its_service_and_a_new_cluster(lab: Lab, tmp_path: Path) -> None:
    create_on_node2(lab, tmp_path, "--exclusive-lease=15s")
    spec = lab.service("db")["Spec"]
    lab.run("partition", 2)
    swarm(lab, "node", "rm", "--force", "node2")
    swarm(lab, "service", "rm", "db")
    lab.api("POST", "/services/create", spec)
    wait_for("the reason", lambda: has_error(lab, "on a removed node"))
    swarm(lab, "init", "--force-new-cluster", "--advertise-addr", lab.ip(1))
    wait_for_starts(tmp_path, 2)
