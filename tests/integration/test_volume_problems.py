# SPDX-License-Identifier: Apache-2.0
"""Diverged copies, tasks that wait for their data and a blocked drain, in everything that reports them."""
import pathlib
import subprocess
from typing import Any, Iterator

import pytest

from helpers.cli import swarm
from helpers.lab import make_lab, wait_for
from helpers.node_folders import lab_with_folders
from helpers.remedies import command, problem_text
from helpers.task_files import QUICK, wait_content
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
                     f"--label swarm.{label} --mount source={name}-data,target=/data busybox:1").split(),
              "sh", "-c", "touch /data/file; exec sleep 900")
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

        swarm(lab, *"volume use node1/db-data".split())
        swarm(lab, *"node update --availability active node1".split())
        wait_alert(server, "end", "volume-diverged")
        wait_alert(server, "end", "drain-blocked")
        assert "empty volume" not in swarm(lab, "service", "ps", "--no-trunc", "db").output
        assert "empty volume" not in swarm(lab, "service", "why", "db").output
        assert "WARNING" not in swarm(lab, *"service ls".split()).output


def status_with(lab: Any, part: str) -> str:
    def text() -> str | None:
        said = " ".join(swarm(lab, "status", check=False).stdout.split())
        return said if part in said else None
    return wait_for(f"{part!r} in the status", text, 60, every=0.2)


def test_status_has_the_commands_that_free_a_cache_and_a_held_volume(tmp_path: pathlib.Path) -> None:
    with lab_with_folders("volcache", 2, tmp_path) as lab:
        def create(name: str, *options: str) -> None:
            swarm(lab, "service", "create", *QUICK, "--name", name, "-e", "NODE={{.Node.Hostname}}", *options,
                  "busybox:1", "sh", "-c", "echo $NODE >>/data/log; echo x >'/my cache/file'; exec sleep 900")

        create("db", "--mount=source=db,target=/data", "--constraint=node.hostname==node1")
        wait_content(lab, "db", "/data/log", "node1\n")
        volume = pathlib.Path(lab.api("GET", "/volumes/db")["Mountpoint"]).parent
        swarm(lab, "volume", "create", "db", node=2)
        other = pathlib.Path(lab.api("GET", "/volumes/db", node=2)["Mountpoint"]).parent
        lab.run("kill", 2, "all")
        subprocess.run(["cp", "-aT", volume, other], check=True, timeout=10)
        lab.run("start", 2)
        said = status_with(lab, "its tasks wait because of other data on node2")
        swarm(lab, *command(said.partition("to keep the present copy")[2], "volume use"))
        wait_content(lab, "db", "/data/log", "node1\nnode1\n")
        assert not problem_text(lab.api("GET", "/problems"), "volume-diverged")

        swarm(lab, *"node update --availability pause node1".split())
        create("web", f"--mount=type=bind,source={tmp_path}/own,target=/data", "--mount=target=/my cache")
        wait_content(lab, "web", "/data/log", "node2\n")
        swarm(lab, *"node update --availability active node1".split())
        wait_for("the report of both mounts", lambda: sum(
            "web" in i["Services"] and i["Content"] == "data" for i in lab.api("GET", "/status")["Data"]["Items"]
        ) == 2, 60, every=0.2)
        lab.run("kill", 2, "all")
        said = status_with(lab, "=disposable")
        assert "it is on node2, which is down" in said
        free = command(said, "service update")
        assert free == ["service", "update", "--label-add", "swarm.mount./data=disposable",
                        "--label-add", "swarm.mount./my cache=disposable", "web"], said
        assert command(" ".join(swarm(lab, "service", "why", "web").stdout.split()), "service update") == free
        assert [t["Status"].get("Reason") for t in lab.api("GET", "/tasks") if t["Status"]["State"] == "pending"] == [
            "volume-down"]
        swarm(lab, *free)
        wait_content(lab, "web", "/data/log", "node1\n")
