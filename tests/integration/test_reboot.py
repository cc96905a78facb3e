# SPDX-License-Identifier: Apache-2.0
"""Health checks and dependencies after a reboot, planned reboots, and the exit of the manager process at a demotion."""
import json
import os
import pathlib
import re
from collections.abc import Iterator

import pytest

from helpers.cli import swarm
from helpers.lab import ApiError, Lab, make_lab, wait_for
from helpers.task_files import QUICK

PORT = 8200
WAITING = "waiting for service db to become healthy"


@pytest.fixture(scope="module")
def lab() -> Iterator[Lab]:
    lab = make_lab("reboot", 2, managers=1)
    try:
        swarm(lab, "update", "--dispatcher-heartbeat", "60s")  # no node is marked down
        yield lab
    finally:
        lab.down()


def status(lab: Lab, service: str) -> dict:
    return min(lab.tasks(service), key=lambda t: t["CreatedAt"])["Status"]


def test_traffic_and_dependents_wait_for_health_after_a_power_failure(lab: Lab, tmp_path: pathlib.Path) -> None:
    healthy, starts = tmp_path / "healthy", tmp_path / "starts"
    create = ("service", "create", *QUICK, "--mount", f"type=bind,source={tmp_path},target=/shared")
    healthy.touch()
    swarm(lab, *create, "--name", "db", "--constraint", "node.hostname==node2", "--publish", f"{PORT}:80",
          "--health-cmd", "test -e /shared/healthy", "--health-interval", "200ms", "--health-retries", "10000",
          "busybox:1", "httpd", "-f")
    swarm(lab, *create, "--name", "app", "--constraint", "node.hostname==node1", "--depends-on", "db:healthy",
          "busybox:1", "sh", "-c", "echo start >>/shared/starts; exec sleep 1000")
    app, = lab.wait_running("app", 1, 60)
    wait_for("both services", lambda: starts.read_text() and lab.get(1, PORT), 60)

    for node in (1, 2):
        lab.run("kill", node, "all")
    healthy.unlink()
    lab.run("start", 1)
    wait_for("app to wait while node2 is off", lambda: status(lab, "app").get("Err") == WAITING, 60)
    lab.run("kill", 1, "swarmd")
    lab.run("start", 1)

    lab.run("start", 2)
    wait_for("db to start", lambda: status(lab, "db")["State"] == "starting" and lab.api(
        "GET", "/containers/json", node=2), 60)
    assert [lab.get(node, PORT, seconds=1) for node in (1, 2)] == [None, None]
    assert swarm(lab, "service", "ls", "--format", "{{.Replicas}}").stdout.split() == ["0/1", "0/1"]
    wait_for("the reason", lambda: WAITING in swarm(lab, "service", "why", "app", check=False).stdout)
    assert starts.read_text() == "start\n"

    healthy.touch()
    assert lab.wait_running("app", 1, 60)[0]["ID"] == app["ID"]
    wait_for("both services", lambda: starts.read_text() == "start\n" * 2 and lab.get(1, PORT), 60)
    assert "Err" not in status(lab, "app")


def test_node_that_has_not_reported_since_the_start_is_unknown(lab: Lab) -> None:
    def get(*where: str) -> str:
        return lab.run("exec", 1, "--", "curl", "-sf", "--noproxy", "*", "-m", "10", *where, check=False)

    def states() -> list[str]:
        return swarm(lab, "node", "ls", "--format", "{{.Status}}", check=False).stdout.split()

    def on_page() -> list[str]:
        return [n["state"] for n in json.loads(get("http://127.0.0.1:8080/state.json") or "{}").get("nodes", [])]
    swarm(lab, "service", "create", *QUICK, "--name", "far", "--constraint", "node.hostname==node2",
          "--update-monitor", "1ms", "busybox:1", "sleep", "1000")
    task, = lab.wait_running("far", 1, 60)
    for node in (1, 2):
        lab.run("kill", node, "all")
    lab.run("start", 1)
    wait_for("the manager's own node", lambda: states() == ["Ready", "Unknown"] and on_page() == ["ready", "unknown"])
    said = swarm(lab, "status", fails=True).stdout
    assert "1 ready, 1 in an unknown state" in said and "No problems" not in said
    assert lab.api("GET", "/problems")["Problems"] == []
    said = swarm(lab, "service", "scale", "--wait", "--wait-timeout", "2s", "far=1", fails=True).output
    assert "node2 is unknown" in said
    metrics = get("--unix-socket", os.path.dirname(lab.sock(1)) + "/manager/manager.sock", "http://manager/metrics")
    assert re.findall(r"^swarm_cluster_node_ready.* (\d)$", metrics, re.M) == ["1", "0"]

    lab.run("start", 2)
    wait_for("the other node", lambda: states() == ["Ready"] * 2 and on_page() == ["ready"] * 2, 60)
    assert lab.wait_running("far", 1, 60)[0]["ID"] == task["ID"]
    swarm(lab, "service", "rm", "far")


def test_planned_reboot_moves_tasks_and_expires(lab: Lab) -> None:
    """Only the API is used, which reboots nothing. slow_node_reboot.py runs the command."""
    def plan(name: str, seconds: int = 60, **more: object) -> None:
        boot_id = lab.api("GET", f"/nodes/{name}?software=1")["Status"]["BootID"]
        lab.api("POST", f"/nodes/{name}/reboot", {"BootID": boot_id, "Timeout": seconds * 10**9, **more})

    def record(name: str) -> dict:
        return lab.api("GET", f"/nodes/{name}").get("Reboot", {})

    swarm(lab, "service", "create", *QUICK, "--name", "moved", "--replicas", "2", "busybox:1", "sleep", "1000")
    lab.wait_running("moved", 2, 60)
    for more, message in (({"BootID": "0"}, "boot ID"), ({"Timeout": 0}, "Timeout"), ({"Stop": True}, "not prepared")):
        with pytest.raises(ApiError, match=message):
            plan("node2", **more)
    plan("node2")
    with pytest.raises(ApiError, match="node node2 is being rebooted"):
        plan("node1")
    wait_for("the move", lambda: record("node2")["Stage"] == "prepared", 60)
    assert {lab.number_of(t["NodeID"]) for t in lab.wait_running("moved", 2, 60)} == {1}
    swarm(lab, "service", "rm", "moved")
    lab.api("DELETE", "/nodes/node2/reboot")
    assert not record("node2")
    plan("node2", 1)
    wait_for("the record to expire", lambda: not record("node2"))


@pytest.mark.parametrize("adopted", [False, True])
def test_demotion_logs_no_error_and_does_not_restart_the_manager(lab: Lab, adopted: bool) -> None:
    start = len(lab.log(2))
    swarm(lab, "node", "promote", "node2")
    wait_for("the promotion", lambda: "this node is a manager now" in lab.log(2)[start:], 60)
    if adopted:
        lab.run("kill", 2, "swarmd")
        lab.run("start", 2)
    wait_for("two managers", lambda: str(lab.nodes(2)).count("'reachable'") == 2, 60)
    start = len(lab.log(2))
    swarm(lab, "node", "demote", "node2")
    wait_for("the demotion", lambda: "renewed role=worker" in lab.log(2)[start:] and not lab.manager_pid(2), 60)
    for text in (" error ", "manager process started", "manager process ended", "control socket closed"):
        assert text not in lab.log(2)[start:]


@pytest.mark.slow
def test_waiting_task_starts_when_the_only_manager_fails(lab: Lab, tmp_path: pathlib.Path) -> None:
    healthy, starts = tmp_path / "healthy", tmp_path / "starts"
    create = ("service", "create", *QUICK, "--mount", f"type=bind,source={tmp_path},target=/shared",
              "--constraint", "node.hostname==node2")
    healthy.touch()
    starts.touch()
    swarm(lab, *create, "--name", "cache", "--health-cmd", "test -e /shared/healthy", "--health-interval", "200ms",
          "--health-retries", "10000", "busybox:1", "sleep", "1000")
    swarm(lab, *create, "--name", "web", "--depends-on", "cache:healthy",
          "busybox:1", "sh", "-c", "echo start >>/shared/starts; exec sleep 1000")
    lab.wait_running("web", 1, 60)
    wait_for("the first start", starts.read_text, 60)

    lab.run("kill", 2, "all")
    healthy.unlink()
    lab.run("start", 2)
    wait_for("web to wait", lambda: "waiting for service cache" in status(lab, "web").get("Err", ""), 60)
    lab.run("kill", 1, "all")
    try:
        healthy.touch()
        wait_for("the second start", lambda: starts.read_text() == "start\n" * 2, 120)
    finally:
        lab.run("start", 1)
    lab.wait_running("web", 1, 60)
