# SPDX-License-Identifier: Apache-2.0
"""A manager keeps nothing of the services and networks that were removed.

Its resident size cannot show that: the Raft log, the visualizer's history and glibc's caches of freed blocks take tens
of thousands of cycles to reach their limits. The test keeps the log short, and counts the other two separately."""
import concurrent.futures
import os

import pytest

from helpers.lab import make_lab, wait_for
from helpers.manager_heap import measure
from helpers.managers import snapshots_every
from helpers.webhooks import HOST, serve

CYCLES = int(os.environ.get("SWARM_CYCLES", "2000"))
WARM = 500
ROUNDS = 3  # at most
SMALLEST_BLOCK = 32
HISTORY_MAX = 1536 * 1024


@pytest.fixture
def lab():
    lab = make_lab("mgrmem", 1)
    yield lab
    lab.down()


def test_removed_services_and_networks_leave_no_memory_allocated(lab):
    def cycle(i):
        lab.api("POST", "/networks/create", {"Name": f"n{i}", "Driver": "overlay"})
        lab.create(f"s{i}", command=["false"], networks=[f"n{i}"],
                   Placement={"Constraints": [f"node.labels.l{i}{'==' if i % 20 else '!='}1"]})
        if i % 20 == 0:
            wait_for("a failure", lambda: any(t["Status"]["State"] == "failed" for t in lab.tasks(f"s{i}")), 120)
        lab.api("DELETE", f"/services/s{i}")
        wait_for("the network's removal", lambda: lab.api("DELETE", f"/networks/n{i}") or True, 120)

    def run(first, count):
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            list(pool.map(cycle, range(first, first + count)))
        wait_for("no tasks", lambda: not lab.api("GET", "/tasks"), 120)
        sizes = wait_for("a consistent heap", lambda: measure(pid))
        print(f"after {first + count} cycles: {dict(sizes)}")
        assert 0 < sizes["history"] <= HISTORY_MAX * 1.05  # sizes are rounded up
        return sizes["used"] + sizes["mapped"]

    pid = lab.manager_pid(1)
    snapshots_every(lab, 100)
    with serve(lab, 9001):
        lab.api("POST", "/alerts/create", {"Name": "hook", "URL": f"http://{HOST}:9001/"})
        totals = [run(0, WARM)]
        for i in range(ROUNDS):
            totals.append(run(WARM + i * CYCLES, CYCLES))
            if totals[-1] - totals[-2] < CYCLES * SMALLEST_BLOCK / 2:
                return
    pytest.fail(f"the allocated memory keeps growing: {totals}")
