# SPDX-License-Identifier: Apache-2.0
"""Diverged copies, a task that waits for its volume and a blocked drain, in everything that reports them."""
from typing import Any, Iterator

import pytest

from helpers.cli import swarm
from helpers.lab import make_lab
from helpers.volume_alerts import metrics, wait_alert
from helpers.webhooks import HOST, serve

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def lab() -> Iterator[Any]:
    with pytest.MonkeyPatch.context() as m:
        m.setenv("SWARMD_METRICS_ADDR", "127.0.0.1:9323")
        m.setenv("no_proxy", f"{HOST},127.0.0.1")
        lab = make_lab("volprob", 2)
        yield lab
        lab.down()


def test_volume_problems_are_reported_until_they_are_resolved(lab: Any) -> None:
    swarm(lab, *"node update --availability pause node1".split())
    for name, label in ("db", "lost-volume=new"), ("queue", "drain-volume=move"):
        swarm(lab, *(f"service create -d --no-resolve-image --stop-grace-period 1s --restart-delay 1s --name {name} "
                     f"--label swarm.{label} --mount source={name}-data,target=/data busybox:1 sleep 900").split())
        lab.wait_running(name, 1)
    swarm(lab, *"node update --availability active node1".split())
    with serve(lab, 9001) as server:
        swarm(lab, *f"alert add hook http://{HOST}:9001/".split())
        lab.run("kill", 2, "all")
        assert "volume db-data on node1, without the data on node2" in wait_alert(server, "begin", "volume-diverged")
        assert "queue-data: it is on node2, which is down" in wait_alert(server, "begin", "replicas-waiting")
        assert "the task's data is on node2" in swarm(lab, *"service why queue".split()).output
        report = swarm(lab, *"doctor".split(), status=1).output
        assert "swarm volume use node2/db-data" in report and "waiting for volume queue-data" in report

        lab.run("start", 2)
        wait_alert(server, "end", "node-down")
        swarm(lab, *"node update --availability pause node1".split())
        swarm(lab, *"node update --availability drain node2".split())
        assert "volume queue-data of service queue" in wait_alert(server, "begin", "drain-blocked")
        assert "A node cannot be drained" in swarm(lab, *"doctor".split(), status=1).output
        assert "WARNING: service db has left data behind" in swarm(lab, *"service ls".split()).output
        assert "started with an empty volume" in swarm(lab, *"service ps --no-trunc db".split()).output
        assert 'swarm_service_diverged_volume_copies{service="db"} 1' in metrics(lab)

        swarm(lab, *"volume use --from node1 node1/db-data".split())
        swarm(lab, *"node update --availability active node1".split())
        wait_alert(server, "end", "volume-diverged")
        wait_alert(server, "end", "drain-blocked")
        assert "empty volume" not in swarm(lab, "service", "ps", "--no-trunc", "db").output
        assert "empty volume" not in swarm(lab, "service", "why", "db").output
        assert "WARNING" not in swarm(lab, *"service ls".split()).output
