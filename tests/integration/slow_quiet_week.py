# SPDX-License-Identifier: Apache-2.0
"""Ordinary work sends no alert: a slow first start, a job that fails once, deploys, a canary, a restart of each node's
daemons as in an upgrade, a drain and reboot of each node, and a node that leaves. Bots are the site's only visitors."""
import collections
import contextlib
import http.client
import itertools
import json
import socket
import threading
import time

import pytest

from helpers.cli import swarm
from helpers.https_lab import Https
from helpers.inside import Netns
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
CREATE = ("service", "create", "--detach", "--no-resolve-image", "--stop-grace-period", "0s")
SLOW_START_S = 100  # longer than it takes to report a route whose requests fail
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


@pytest.fixture
def bots(lab):
    """Requests missing pages and unknown hosts on port 443 of each node, and connects without TLS. Yields the counts
    of the results."""
    https, results, stop = Https(lab), collections.Counter(), threading.Event()

    def without_tls(node, data):
        with Netns(name=f"swl-{lab.name}-client"), socket.create_connection((lab.ip(node), 443), 2) as s:
            s.sendall(data)
        return "no TLS"

    def incomplete_request(node):
        with contextlib.closing(https.connect("site.test", node)) as c:
            c.send(b"GET / HTTP/1.1\r\nHost: site.test\r\n")
        return "incomplete"

    visits = (lambda node: https.get("site.test/wp-login.php", node).status,
              lambda node: https.get("unknown.test/", node).status,
              lambda node: without_tls(node, b"GET / HTTP/1.0\r\n\r\n"),
              lambda node: without_tls(node, b""), incomplete_request)

    def run():
        for node, visit in itertools.cycle(itertools.product(NODES, visits)):
            if stop.wait(0.1):
                return
            try:
                results[visit(node)] += 1
            except (OSError, http.client.HTTPException) as e:
                results[type(e).__name__] += 1

    https.enable("--shutdown-delay", "1s")
    https.trust()
    thread = threading.Thread(target=run, daemon=True)
    thread.start()
    yield results
    stop.set()
    thread.join(30)
    print(results)


def run_job_that_fails_once(lab):
    def states():
        return sorted(t["Status"]["State"] for t in lab.tasks("report"))

    swarm(lab, *CREATE, "--name", "report", "--mode", "replicated-job", "--restart-delay", "40s",
          "busybox:1", "wget", "-O", "-", f"http://{HOST}:9011/")
    wait_for("the failure", lambda: "failed" in states(), 30)
    with serve(lab, 9011):
        wait_for("the retry", lambda: states() == ["complete", "failed"], 90)


def test_ordinary_week_sends_no_alert(lab, bots):
    with serve(lab, 9010) as server:
        swarm(lab, "alert", "add", "ops", f"http://{HOST}:9010/")
        time.sleep(30)  # a new leader holds back the warnings of nodes for this long
        listens_at = int(time.time()) + SLOW_START_S
        swarm(lab, *CREATE, "--name", "site", "--route", "site.test", "--health-cmd", "pidof httpd",
              "--health-interval", "2s", "--health-start-period", "5m", "busybox:1", "sh", "-c",
              f"while [ $(date +%s) -lt {listens_at} ]; do sleep 1; done; mkdir /w; exec httpd -f -h /w")
        run_job_that_fails_once(lab)
        for version in (100001, 100002):
            swarm(lab, "stack", "deploy", "--wait", "--resolve-image", "never", "-c", "-", "shop",
                  stdin=STACK % version)
        swarm(lab, "service", "update", "--wait", "--update-pause-after", "1", "--env-add", "V=3", "shop_web")
        assert lab.service("shop_web")["UpdateStatus"]["AwaitsPromotion"]
        lab.wait_running("site", 1, SLOW_START_S + 30)
        assert time.time() >= listens_at and bots[503] > 50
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
        assert min(bots[404], bots["no TLS"], bots["incomplete"]) > 50

        lab.run("kill", 3, "all")  # the control: the same webhook does get alerts
        wait_for("an alert", lambda: any("Node node3 is down" in r.body for r in list(server.requests)), 90)
