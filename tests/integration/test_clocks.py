# SPDX-License-Identifier: Apache-2.0
"""The cluster recovers by itself from expired certificates and from clocks that were temporarily wrong."""
import shutil

import pytest

from helpers.clocks import DAY, Clocks
from helpers.lab import make_lab, wait_for


@pytest.fixture
def cluster(request):
    nodes, managers = request.param
    lab = make_lab("clocks", nodes, managers)
    clocks = Clocks(lab)
    yield lab, clocks
    lab.down()
    shutil.rmtree(clocks.dir)


def ready(lab, via=1):
    return {n["Description"]["Hostname"] for n in lab.nodes(via) if n["Status"]["State"] == "ready"}


@pytest.mark.slow
@pytest.mark.parametrize("cluster", [(5, 3)], indirect=True)
def test_cluster_recovers_after_being_off_for_months(cluster):
    """All certificates have expired. A node that was removed before must still be rejected."""
    lab, clocks = cluster
    lab.create("kept", replicas=2)
    lab.wait_running("kept", 2)
    lab.run("kill", 5, "all")
    gone = next(n["ID"] for n in lab.nodes() if n["Description"]["Hostname"] == "node5")
    lab.api("DELETE", f"/nodes/{gone}?force=true")
    for n in (1, 2, 3, 4):
        lab.run("kill", n, "all")
    for n in (5, 1, 2, 3, 4):
        clocks.start(n, 100 * DAY)
    wait_for("all others are there", lambda: ready(lab) == {"node1", "node2", "node3", "node4"}, 60)
    lab.wait_running("kept", 2, 60)
    lab.create("new", replicas=4)
    lab.wait_running("new", 4, 60)
    wait_for("node 5 is told", lambda: "not a member of the swarm" in
             lab.api("GET", "/info", node=5)["Swarm"]["Error"], 30)
    assert gone not in [n["ID"] for n in lab.nodes()]


@pytest.mark.parametrize("cluster", [(2, 1)], indirect=True)
def test_cluster_recovers_after_the_leaders_clock_was_ahead(cluster):
    """Once the clock is corrected, the certificates issued meanwhile, including its own, are not yet valid."""
    lab, clocks = cluster
    lab.run("kill", 1, "all")
    clocks.start(1, 80 * DAY)
    wait_for("it has renewed its certificate", lambda: "certificate renewed" in lab.log(1), 60)
    clocks.set(1, 0)
    lab.run("kill", 1, "all")
    clocks.start(1, 0)
    wait_for("both are there", lambda: ready(lab) == {"node1", "node2"}, 60)
    lab.create("new", replicas=2)
    lab.wait_running("new", 2, 60)


@pytest.mark.slow
@pytest.mark.parametrize("cluster", [(1, 1)], indirect=True)
def test_waiting_task_is_a_problem_after_the_leaders_clock_was_set_back(cluster):
    lab, clocks = cluster
    lab.run("kill", 1, "all")
    clocks.start(1, 7200)
    wait_for("it is ready", lambda: ready(lab) == {"node1"}, 60)
    clocks.set(1, 0)
    lab.docker("service", "create", "--detach", "--no-resolve-image", "--constraint", "node.labels.absent==1",
               "busybox:1")
    wait_for("the problem", lambda: "replicas-waiting" in str(lab.api("GET", "/problems")), 30)
