# SPDX-License-Identifier: Apache-2.0
"""Affinity, anti-affinity, packing and rebalancing, from the client, the API and a stack file."""
import collections
import http.client
import socket
import threading

import pytest

from helpers.cli import swarm
from helpers.inside import Netns
from helpers.lab import make_lab, wait_for
from helpers.task_files import QUICK

STACK = """\
services:
  web:
    image: busybox:1
    command: sleep 100000
    stop_grace_period: 0s
    deploy:
      replicas: 2
      labels: {swarm.affinity: db, swarm.rebalance.delay: 1s}
  batch:
    image: busybox:1
    command: sleep 100000
    stop_grace_period: 0s
    deploy:
      replicas: 2
      labels: {swarm.anti-affinity: db, swarm.placement.strategy: %s, swarm.rebalance.delay: 1s}
  db:
    image: busybox:1
    command: sleep 100000
    stop_grace_period: 0s
    deploy:
      placement: {constraints: [node.hostname==node2]}
"""


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("placement", 3, managers=1)
    try:
        yield lab
    finally:
        lab.down()


def wait_layout(lab, name, accept):
    """Waits until all tasks that have not ended run, and accept() is true for their number on each node."""
    number = {n["ID"]: int(n["Description"]["Hostname"][-1]) for n in lab.nodes()}

    def check():
        tasks = [t for t in lab.tasks(name) if t["Status"]["State"] not in ("shutdown", "failed", "rejected")]
        return (all(t["Status"]["State"] == t["DesiredState"] == "running" for t in tasks)
                and accept(collections.Counter(number[t["NodeID"]] for t in tasks)))
    try:
        wait_for(f"the placement of {name}", check, 120)
    except AssertionError as e:
        raise AssertionError(f"{e}\n{swarm(lab, 'service', 'ps', '--no-trunc', name).stdout}") from None


def test_stack_follows_its_affinities(lab):
    r = swarm(lab, "stack", "diff", "-c", "-", "shop", stdin=STACK % "tight", fails=True)
    assert "<stdin>:15: label swarm.placement.strategy" in r.stderr, r.stderr

    swarm(lab, "stack", "deploy", "-d", "--resolve-image", "never", "-c", "-", "shop", stdin=STACK % "spread")
    wait_layout(lab, "shop_web", lambda n: n == {2: 2})
    wait_layout(lab, "shop_batch", lambda n: set(n) <= {1, 3})
    assert "needs a task of service shop_db, has none" in swarm(lab, "service", "why", "shop_web").stdout
    r = swarm(lab, "service", "update", "-d", "--affinity", "web", "shop_db", fails=True)
    assert "forms a cycle, because service shop_web has an affinity to shop_db" in r.stderr

    def place_db(spec):
        spec["TaskTemplate"]["Placement"] = {"Constraints": ["node.hostname==node3"]}

    lab.update("shop_db", place_db)
    wait_layout(lab, "shop_web", lambda n: n == {3: 2})
    wait_layout(lab, "shop_batch", lambda n: set(n) <= {1, 2})
    swarm(lab, "service", "scale", "-d", "shop_batch=0")
    wait_layout(lab, "shop_batch", lambda n: not n)
    swarm(lab, "service", "update", "-d", "--placement-strategy", "pack", "--replicas", "3", "shop_batch")
    wait_layout(lab, "shop_batch", lambda n: n in ({1: 3}, {2: 3}))
    swarm(lab, "stack", "rm", "shop")


def get(client, host, port):
    with client:
        s = socket.create_connection((host, port), 10)
    with s:
        s.sendall(b"GET /hostname HTTP/1.0\r\n\r\n")
        response = http.client.HTTPResponse(s)
        response.begin()
        return response.status, response.read().decode().strip()


def test_rebalancing_under_load_loses_no_request(lab):
    lab.docker("node", "update", "--availability", "drain", "node3")
    rebalance = ("--rebalance", "--rebalance-delay", "1s")
    swarm(lab, "service", "create", *QUICK, *rebalance, "--name", "keeper", "--replicas", "4",
          "--mount", "source=kept,target=/data", "busybox:1", "sleep", "100000")
    swarm(lab, "service", "create", *QUICK, *rebalance, "--name", "front", "--replicas", "6", "-p", "8200:80",
          "--stop-grace-period", "2s", "--hostname", "{{.Node.Hostname}}", "--health-interval", "1s",
          "--health-start-period", "60s", "--health-start-interval", "200ms",
          "--health-cmd", "wget -qO- http://127.0.0.1/hostname", "busybox:1", "httpd", "-f", "-h", "/etc")
    wait_layout(lab, "front", lambda n: n == {1: 3, 2: 3})
    kept = {t["ID"] for t in lab.wait_running("keeper", 4)}
    for node in (1, 2, 3):
        wait_for("an answer", lambda: lab.get(node, 8200, "/hostname"))
    results, done = [], threading.Event()

    def request(node):
        netns = Netns(name=f"swl-{lab.name}-client")
        while not done.wait(0.005):
            try:
                results.append(get(netns, lab.ip(node), 8200))
            except (OSError, http.client.HTTPException) as e:
                results.append((node, repr(e)))

    threads = [threading.Thread(target=request, args=(node,)) for node in (1, 2, 3)]
    for t in threads:
        t.start()
    try:
        lab.docker("node", "update", "--availability", "active", "node3")
        wait_layout(lab, "front", lambda n: n == {1: 2, 2: 2, 3: 2})
        count = len(results)
        wait_for("more requests", lambda: len(results) > count + 60 and (200, "node3") in results)
    finally:
        done.set()
        for t in threads:
            t.join()
    print(collections.Counter(results))
    assert set(results) == {(200, "node1"), (200, "node2"), (200, "node3")}
    assert len(lab.tasks("front")) == 6 + 2
    assert {t["ID"] for t in lab.tasks("keeper")} == kept
    assert "does not move the tasks that have a local volume" in swarm(lab, "service", "why", "keeper").stdout
    swarm(lab, "service", "rm", "front", "keeper")
