# SPDX-License-Identifier: Apache-2.0
"""Ordinary work sends no alert: deploys, a canary, a restart of each node's daemons as in an upgrade, a drain and
reboot of each node, and a node that leaves."""
import json
import time

import pytest

from helpers.cli import swarm
from helpers.lab import make_lab, wait_for
from helpers.webhooks import HOST, serve

STACK = """
services:
  web:
    image: busybox:1
    command: [sleep, "%d"]
    stop_grace_period: 0s
    ports: ["9080:80"]
    deploy: {replicas: 4, update_config: {monitor: 1s, parallelism: 2}}
  agent:
    image: busybox:1
    command: [sleep, "100000"]
    stop_grace_period: 0s
    deploy: {mode: global}
  migrate:
    image: busybox:1
    command: ["true"]
    deploy: {mode: replicated-job}
"""
NODES = (1, 2, 3, 4)


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("week", len(NODES))
    yield lab
    lab.down()


def pending(lab, node):
    return {(p["Kind"], p["Name"]) for p in lab.api("GET", "/problems", node=node)["Pending"]}


def wait_until_well(lab):
    def is_well():
        nodes = lab.api("GET", "/nodes")
        return (all(n.get("ManagerStatus", {}).get("Reachability", "reachable") == "reachable" for n in nodes) and
                not pending(lab, 1) and swarm(lab, "status", check=False).returncode == 0)

    try:
        wait_for("a cluster without problems", is_well, 90)
    finally:
        print(swarm(lab, "status", check=False).stdout)


def test_ordinary_week_sends_no_alert(lab):
    with serve(lab, 9010) as server:
        swarm(lab, "alert", "add", "ops", f"http://{HOST}:9010/")
        time.sleep(30)  # a new leader holds back the warnings of nodes for this long
        for version in (100001, 100002):
            swarm(lab, "stack", "deploy", "--wait", "--resolve-image", "never", "-c", "-", "shop",
                  stdin=STACK % version)
        swarm(lab, "service", "update", "--wait", "--update-pause-after", "1", "--env-add", "V=3", "shop_web")
        assert lab.service("shop_web")["UpdateStatus"]["AwaitsPromotion"]
        for node in NODES:
            for program in ("swarmd", "swarm-manager")[:1 if node == 4 else 2]:
                lab.run("kill", node, program, "TERM", check=False)
            wait_for("the end of swarmd", lambda: lab.pid("swarmd", node) is None, 60)
            lab.run("start", node)
            wait_until_well(lab)
        swarm(lab, "service", "promote", "--wait", "shop_web")
        for node in NODES:
            other = node % 3 + 1
            swarm(lab, "node", "update", "--availability", "drain", "--wait", f"node{node}")
            lab.run("kill", node, "all")
            wait_for("a pending condition", lambda: ("node-down", f"node{node}") in pending(lab, other), 90)
            time.sleep(40)  # longer than the delay of any alert that the reboot could cause
            assert swarm(lab, "status", node=other).returncode == 0
            lab.run("start", node)
            wait_until_well(lab)
            swarm(lab, "node", "update", "--availability", "active", f"node{node}")
        swarm(lab, "leave", node=4)
        wait_for("a pending condition", lambda: ("node-left", "node4") in pending(lab, 1), 90)
        time.sleep(20)
        swarm(lab, "node", "rm", "node4")
        time.sleep(10)
        assert [json.loads(r.body)["text"] for r in server.requests] == []

        lab.run("kill", 3, "all")  # the control: the same webhook does get alerts
        wait_for("an alert", lambda: any("Node node3 is down" in r.body for r in list(server.requests)), 90)
