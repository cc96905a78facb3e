# SPDX-License-Identifier: Apache-2.0
"""Planned work sends no alert, and the faults after it do."""
import json
import shutil
import time

import pytest

from helpers import earlier
from helpers.cli import swarm
from helpers.lab import Lab, wait_for
from helpers.own_names import own_folder
from helpers.upgrades import install
from helpers.webhooks import HOST, serve

NODES = (1, 2, 3)
LONG_S = 8  # every planned wait lasts longer than the 6 s after which another wait is announced
STACK = """
x-task: &task
  image: busybox:1
  command: [sleep, "100000"]
  stop_signal: SIGKILL
services:
  db:
    <<: *task
    command: [sh, -c, "echo row >>/data/rows; sleep {long}; touch /ready; exec sleep 100000"]
    healthcheck: {{test: [CMD, test, -e, /ready], interval: 1s, start_interval: 1s, start_period: 5m}}
    stop_signal: SIGTERM
    stop_grace_period: {long}s
    volumes: ["data:/data"]
    deploy:
      labels: {{swarm.drain-volume: move, swarm.exclusive: "true"}}
  migrate:
    <<: *task
    command: ["true"]
    depends_on: {{db: {{condition: service_healthy}}}}
    deploy: {{mode: replicated-job}}
  web:
    <<: *task
    environment: {{VERSION: "{version}"}}
    ports: ["8081:80"]
    depends_on: {{migrate: {{condition: service_completed_successfully}}}}
    deploy:
      replicas: 3
      update_config: {{order: start-first, monitor: 1s}}
  proxy:
    <<: *task
    environment: {{VERSION: "{version}"}}
    stop_signal: SIGTERM
    stop_grace_period: {long}s
    ports: [{{target: 80, published: 8082, mode: host}}]
    deploy:
      mode: global
      update_config: {{parallelism: 0, monitor: 1s}}
  backup:
    <<: *task
    command: ["true"]
    deploy:
      mode: replicated-job
      labels: {{swarm.cron: "*/30 * * * * *"}}
volumes:
  data:
"""


@pytest.fixture
def lab():
    """Three managers that run the previous release, from a directory in which the programs can be replaced."""
    earlier.skip_without(earlier.PREVIOUS)
    lab, folder = Lab("day"), own_folder("day")
    try:
        lab.bin = lab.env["SWARM_BIN"] = earlier.build(earlier.PREVIOUS, folder)
        for name in ("http_proxy", "HTTP_PROXY"):
            lab.env.pop(name, None)
        lab.up(len(NODES))
        lab.images("busybox")
        yield lab
    finally:
        lab.down()
        shutil.rmtree(folder)


def wait_update(lab, name, state):
    wait_for(f"{name}: {state}", lambda: lab.service(name).get("UpdateStatus", {}).get("State") == state, 120, 0.5)


def upgrade(lab):
    old = {(p, node): lab.pid(p, node) for p in ("swarm-manager", "swarm-netd") for node in NODES}

    def wait_replaced(program, node):
        wait_for(f"a new {program}", lambda: lab.pid(program, node) not in (None, old[program, node]), 120, 0.5)

    install(earlier.TODAYS, lab.bin)
    for node in NODES:
        lab.run("kill", node, "swarmd", "TERM")
        wait_for("the end of swarmd", lambda: lab.pid("swarmd", node) is None)
        lab.run("start", node)
        wait_replaced("swarm-manager", node)
        wait_for("all managers", lambda: all((n["Status"]["State"], n["ManagerStatus"]["Reachability"]) ==
                                             ("ready", "reachable") for n in lab.nodes(node)), 120, 0.5)
    for node in NODES:
        wait_replaced("swarm-netd", node)


def deploy(lab, version):
    """Waits for the result, because a change by hand before that would fail the deploy."""
    swarm(lab, *"stack deploy --detach=false --resolve-image never -c - shop".split(),
          stdin=STACK.format(version=version, long=LONG_S))


def first_deploy(lab):
    deploy(lab, 1)
    for name in ("shop_web", "shop_proxy"):
        lab.wait_running(name, 3, 120)


def update(lab):
    deploy(lab, 2)
    swarm(lab, *"service update --detach --no-resolve-image --update-monitor 1s --env-add TUNED=1 shop_db".split())
    for name in ("shop_web", "shop_proxy", "shop_db"):
        wait_update(lab, name, "completed")


def canary(lab):
    swarm(lab, *("service update --detach --no-resolve-image --label-add swarm.update.pause-after=1 "
                 "--env-add VERSION=3 shop_web").split())
    wait_update(lab, "shop_web", "paused")
    time.sleep(LONG_S)
    swarm(lab, *"service promote --detach shop_web".split())
    wait_update(lab, "shop_web", "completed")


def drain(lab):
    node = lab.wait_running("shop_db", 1, 120)[0]["NodeID"]
    swarm(lab, *f"node update --availability drain {node}".split())
    for name, replicas in (("shop_db", 1), ("shop_web", 3)):
        wait_for(f"the move of {name}",
                 lambda: sum(t["NodeID"] != node for t in lab.running(name)) == replicas, 180, 0.5)
    swarm(lab, *f"node update --availability active {node}".split())
    lab.wait_running("shop_proxy", 3, 120)


def test_ordinary_day_sends_no_alert(lab):
    def messages():
        return [json.loads(r.body) for r in list(server.requests)]

    def events():
        return {(m["event"], p["kind"], p["name"]) for m in messages() for p in m["problems"]}

    with serve(lab, 9001) as server:
        swarm(lab, *f"alert add hook http://{HOST}:9001/".split())
        lab.create("resident", replicas=3, ports=[(8083, 80)])
        lab.wait_running("resident", 3, 120)
        for work in (upgrade, first_deploy, update, canary, drain):
            work(lab)
            assert [m["text"] for m in messages()] == [], work.__name__

        swarm(lab, *"service update --detach --no-resolve-image --args false shop_backup".split())
        wait_for("the failed run", messages, 120)
        assert messages()[0]["text"] == "Job shop_backup has a failed run: task: non-zero exit (1)"
        swarm(lab, *"service update --detach --no-resolve-image --args true shop_backup".split())
        wait_for("the good run", lambda: len(events()) > 1, 120)
        assert events() == {(event, "replicas-failed", "shop_backup") for event in ("begin", "end")}
