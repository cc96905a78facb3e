# SPDX-License-Identifier: Apache-2.0
"""While a service that stops first is replaced, new connections wait. Its task is on node 2, and clients use node 1."""
import concurrent.futures
import contextlib
import http.client
import json
import os
import signal
import socket
import threading
import time

import pytest

from helpers.cli import swarm
from helpers.https_lab import Https
from helpers.inside import Netns, ask
from helpers.lab import make_lab, wait_for
from helpers.project_folder import write

# It needs a second to start, and finishes its requests after the stop signal.
SERVER = r"""mkdir -p /w/cgi-bin; printf '#!/bin/sh\nread -r body; echo; echo %s\n' $$RELEASE >/w/cgi-bin/post
chmod +x /w/cgi-bin/post; sleep 1; httpd -h /w; trap 'sleep 0.5; exit' TERM; sleep 100000 & wait"""
CRASH = "sleep 0.5; exit 3"
HEALTHCHECK = {"test": ["CMD", "nc", "127.0.0.1", "80", "-e", "true"], "start_period": "60s", "start_interval": "100ms"}
PORT = 8080
WAYS, REFUSALS = ["route", "vip", "port"], [503, "ConnectionRefusedError", "ConnectionRefusedError"]


class Site:
    def __init__(self, lab, folder):
        self.lab, self.folder, self.https, self.release = lab, folder, Https(lab), 0
        self.https.enable()
        self.deploy("--detach")
        self.client = lab.container_pid(lab.wait_running("site_client", 1)[0], 1)
        self.wait_until_it_serves()

    def wait_until_it_serves(self):
        self.lab.wait_running("site_web", 1)
        wait_for("an answer", lambda: all(self.post(way)[0] == 200 for way in WAYS))

    def deploy(self, *options, script=SERVER, healthcheck=HEALTHCHECK, status=0, name="web"):
        self.release += 1
        write(self.folder, {"compose.yaml": json.dumps({"services": {
            "client": {"image": "busybox:1", "command": ["sleep", "100000"], "stop_grace_period": "0s",
                       "deploy": {"placement": {"constraints": ["node.hostname==node1"]}}},
            name: {"image": "busybox:1", "command": ["sh", "-c", script], "environment": {"RELEASE": self.release},
                   "ports": [f"0.0.0.0:{PORT}:80"], **({"healthcheck": healthcheck} if healthcheck else {}),
                   "volumes": ["data:/data"], "stop_grace_period": "3s",  # which a stopped swarmd adds to the limit
                   "deploy": {"replicas": 1, "labels": {"swarm.route": "web.test,port=80"},
                              "placement": {"constraints": ["node.hostname==node2"]},
                              # The requests of three slow tries would overflow the listen queue of httpd, which has 9.
                              "restart_policy": {"delay": "100ms"},
                              "update_config": {"order": "stop-first", "monitor": "100ms"}}}},
            "volumes": {"data": {}}})})
        swarm(self.lab, "deploy", *options, "site", cwd=self.folder, status=status)

    def connect(self, way):
        if way == "route":
            return self.https.connect("web.test", timeout=80)
        address = (ask(self.client, "web")[1][0], 80) if way == "vip" else (self.lab.ip(1), PORT)
        c = http.client.HTTPConnection("web.test")
        with Netns(self.client) if way == "vip" else Netns(name=f"swl-{self.lab.name}-client"):
            c.sock = socket.create_connection(address, 80)
        return c

    def post(self, way):
        """Returns the status or the error, the release that has answered, and the seconds that it took."""
        began = time.monotonic()
        try:
            with contextlib.closing(self.connect(way)) as c:
                c.request("POST", "/cgi-bin/post", "row\n")
                r = c.getresponse()
                return r.status, r.read().decode().strip(), time.monotonic() - began
        except (OSError, http.client.HTTPException) as e:
            return type(e).__name__, "", time.monotonic() - began

    @contextlib.contextmanager
    def never_ready(self):
        """Replaces the task by one that does not become healthy."""
        old = self.lab.container_pid(self.lab.wait_running("site_web", 1)[0], 2)
        swarm(self.lab, "service", "update", "--detach", "--health-cmd", "false", "--health-start-period", "10m",
              "--stop-grace-period", "0s", "site_web")
        wait_for("the old task to exit", lambda: not os.path.exists(f"/proc/{old}"))
        yield
        self.deploy("--detach")
        self.wait_until_it_serves()

    @contextlib.contextmanager
    def no_lost_request(self, *ways):
        """Begins a request every 100 ms, whether or not the earlier ones have ended."""
        stop, requests = threading.Event(), {way: [] for way in ways}

        def run():
            while not stop.wait(0.1):
                for way in ways:
                    requests[way].append(pool.submit(self.post, way))

        with concurrent.futures.ThreadPoolExecutor(500) as pool:
            sender = pool.submit(run)
            try:
                yield
            finally:
                stop.set()
                sender.result()
        for way in ways:
            results = [r.result() for r in requests[way]]
            longest = max(seconds for _, _, seconds in results)
            print(f"{way}: {len(results)} requests, the longest took {longest:.1f} s")
            assert [r for r in results if r[0] != 200] == [] and longest > 1, way


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    lab = make_lab("waiting", 2, 1)
    try:
        yield Site(lab, tmp_path_factory.mktemp("site"))
    finally:
        lab.down()


@pytest.mark.parametrize("way", WAYS)
def test_update_loses_no_request(site, way):
    with site.no_lost_request(way):
        swarm(site.lab, "service", "update", "--detach", "--env-add", f"RELEASE={way}", "site_web")
        wait_for("the new release", lambda: site.post(way)[1] == way)


@pytest.mark.slow
@pytest.mark.parametrize("healthcheck", [None, HEALTHCHECK], ids=["listening", "healthy"])
def test_withdrawal_loses_no_request(site, healthcheck):
    site.deploy(healthcheck=healthcheck)
    working = site.post("route")[1]
    with site.no_lost_request(*WAYS):
        site.deploy(script=CRASH, healthcheck=healthcheck, status=1)
    assert site.post("route")[:2] == (200, working)


def test_rename_loses_no_request(site):
    with site.no_lost_request("port", "route"):
        site.deploy(name="shop", healthcheck=None)
        site.deploy()


@pytest.mark.slow
def test_withdrawal_of_a_rename_loses_no_request(site):
    with site.no_lost_request("port", "route"):
        site.deploy(name="shop", script=CRASH, status=1)
    site.wait_until_it_serves()


def test_waiting_request_follows_its_route_to_the_renamed_service(site):
    with site.never_ready(), concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(site.post, "route")
        assert not concurrent.futures.wait([waiting], 0.5).done
        site.deploy(name="shop", healthcheck=None)
        assert waiting.result()[:2] == (200, str(site.release))


def test_waiting_ends_when_the_service_is_scaled_to_zero(site):
    with site.never_ready(), concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = [pool.submit(site.post, way) for way in WAYS]
        assert not concurrent.futures.wait(waiting, 0.5).done
        swarm(site.lab, "service", "scale", "--detach", "site_web=0")
        assert [(r.result()[0], r.result()[2] < 45) for r in waiting] == [(refusal, True) for refusal in REFUSALS]


@pytest.mark.slow
def test_waiting_ends_at_the_limit_without_the_leader_and_swarmd(site):
    with site.never_ready(), concurrent.futures.ThreadPoolExecutor() as pool, contextlib.ExitStack() as stack:
        for pid in site.lab.manager_pid(1), site.lab.pid("swarmd", 1):
            os.kill(pid, signal.SIGSTOP)
            stack.callback(os.kill, pid, signal.SIGCONT)
        for shortest, longest in (45, 75), (0, 10):
            results = list(pool.map(site.post, WAYS))
            assert [r[0] for r in results] == REFUSALS and all(shortest < r[2] < longest for r in results), results
