# SPDX-License-Identifier: Apache-2.0
"""Root CA rotation during a rolling update, with three managers and twenty workers."""
import http.client
import itertools
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from helpers.inside import Netns
from helpers.lab import Lab, wait_for

pytestmark = pytest.mark.slow

NODES = range(1, 24)
# A service written for zero downtime: it has a health check, and keeps serving after SIGTERM until the nodes have
# removed it from their load balancers.
WEB = {"Image": "busybox:1",
       "Command": ["sh", "-c", "echo Version $V >/www/index.html; trap 'sleep 4' TERM; httpd -f -h /www & wait"],
       "Healthcheck": {"Test": ["CMD", "wget", "-qO-", "http://127.0.0.1/"], "Interval": 60 * 10**9,
                       "StartPeriod": 120 * 10**9, "StartInterval": 2 * 10**8}}


@pytest.fixture(scope="module")
def lab():
    lab = Lab("rotation")
    try:
        lab.run("up", len(NODES), "--managers", 3, timeout=400)
        lab.images("busybox")
        yield lab
    finally:
        lab.run("down", timeout=300)


def page(lab, node):
    c = http.client.HTTPConnection(lab.ip(node), 8081, timeout=30)
    try:
        with Netns(name=f"swl-{lab.name}-client"):
            c.request("GET", "/")
        text = c.getresponse().read().decode()
    finally:
        c.close()
    return text if "Version" in text else None


def all_ready(lab, manager):
    return [n["Status"]["State"] for n in lab.nodes(manager)] == ["ready"] * len(NODES)


def keep_asking(ask, lab, nodes, stop):
    """Sends requests to the nodes in turn and raises on the first failure. Returns the number of requests."""
    for made, node in enumerate(itertools.cycle(nodes)):
        if stop.wait(0.005) and made >= len(nodes):
            return made
        assert ask(lab, node), f"request {made}, to node {node}"


def roll(lab):
    def change(spec):
        spec["TaskTemplate"]["ContainerSpec"]["Env"] = ["V=2"]
        spec["UpdateConfig"] = {"Parallelism": 4, "Monitor": 10**8, "Order": "start-first"}
    lab.update("web", change)


def test_no_request_is_lost_and_no_node_goes_down(lab):
    lab.create("web", replicas=12, ports=[(8081, 80)], ContainerSpec=WEB)
    lab.wait_running("web", 12, 120)
    wait_for("every node serves", lambda: all(page(lab, i) for i in NODES), 120)
    old = lab.docker("swarm", "ca").stdout
    seen = {i: len(lab.log(i)) for i in NODES}
    stop = threading.Event()
    with ThreadPoolExecutor() as pool:
        clients = [pool.submit(keep_asking, page, lab, NODES, stop),
                   pool.submit(keep_asking, all_ready, lab, (1, 2, 3), stop)]
        try:
            roll(lab)
            said = lab.docker("swarm", "ca", "--rotate", node=2, timeout=180).stdout
            wait_for("the update", lambda: lab.service("web").get("UpdateStatus", {}).get("State") == "completed", 180)
        finally:
            stop.set()
    print("requests to the service, to the API:", [c.result() for c in clients])
    wait_for("the new version", lambda: all(page(lab, i) == "Version 2\n" for i in NODES), 60)
    new = lab.docker("swarm", "ca").stdout
    assert new != old and said.endswith(new) and "rotated TLS certificates" in said
    assert lab.docker("node", "ls", "--format", "{{.TLSStatus}}").stdout.split() == ["Ready"] * len(NODES)
    assert not [t["Status"] for t in lab.tasks("web") if t["Status"]["State"] in ("failed", "rejected")]
    for i in NODES:
        log = lab.log(i)[seen[i]:]
        assert "certificate renewed" in log and "node down" not in log and "cannot be verified" not in log
        assert "node disconnected" not in log
