# SPDX-License-Identifier: Apache-2.0
"""Autoscaling with real cgroups. The demand is either memory or far more CPU than the target, so that the outcome does
not depend on how busy the machine is."""
import subprocess
import sys

import pytest

from helpers.cli import swarm
from helpers.lab import make_lab, wait_for
from helpers.own_names import LAB

PATIENCE = 120

# On SIGTERM it finishes its open connections. One that arrives later is lost.
SERVER = """hostname >/www/index.html; httpd -p 0.0.0.0:80 -h /www
trap 'while grep -q ":0050 [0-9A-F:]* 0[134] " /proc/net/tcp; do sleep 0.05; done; exit' TERM
sleep 100000 & wait"""

# Requests until its input ends. It prints each new answer and every failure.
CLIENT = """import http.client, itertools, select, sys
seen = set()
for host in itertools.islice(itertools.cycle(sys.argv[1:]), 100000):
    if select.select([sys.stdin], [], [], 0.005)[0]:
        break
    try:
        c = http.client.HTTPConnection(host, 8080, timeout=30)
        c.request("GET", "/")
        r = c.getresponse()
        line = f"{'answer' if r.status == 200 else 'failed'} {r.read().decode().strip()}"
        c.close()
    except (OSError, http.client.HTTPException) as e:
        line = f"failed {host} {e!r}"
    if line not in seen:
        print(line, flush=True)
    seen.add(line)
"""

STACK = """version: "3.8"
services:
  busy:
    image: busybox:1
    command: [sh, -c, "while :; do :; done"]
    stop_signal: SIGKILL
    deploy:
      replicas: 1
      resources: {limits: {cpus: "0.05"}}
      labels:
        swarm.autoscale.max: "3"
        swarm.autoscale.cpu: 10%
        swarm.autoscale.window: 3s
"""


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("autoscale", 2, managers=1)
    yield lab
    lab.down()


def replicas(lab, name):
    return lab.service(name)["Spec"]["Mode"]["Replicated"]["Replicas"]


def test_scaling_up_and_down_loses_no_request(lab, tmp_path):
    swarm(lab, "service", "create", "--detach", "--name", "web", "--publish", "8080:80", "--autoscale-max", "3",
          "--autoscale-memory", "12M", "--autoscale-window", "3s",
          "--health-cmd", "grep -q ':0050 0*:0000 0A' /proc/net/tcp",
          "--health-interval", "500ms", "--health-retries", "100", "busybox:1", "sh", "-c", SERVER)
    first, = lab.wait_running("web", 1, PATIENCE)
    for node in (1, 2):
        wait_for("the mesh", lambda: lab.get(node, 8080), PATIENCE)

    def run_in_first(*command):
        lab.docker("exec", first["Status"]["ContainerStatus"]["ContainerID"], *command,
                   node=lab.number_of(first["NodeID"]))

    log = tmp_path / "answers"
    command = [LAB, "client", "--", sys.executable, "-c", CLIENT, lab.ip(1), lab.ip(2)]
    with open(log, "w") as out, subprocess.Popen(command, env=lab.env, stdin=subprocess.PIPE, stdout=out) as client:
        wait_for("the first answer", log.read_text, PATIENCE)
        run_in_first("dd", "if=/dev/zero", "of=/dev/shm/fill", "bs=1M", "count=48")
        wait_for("answers of three tasks", lambda: log.read_text().count("answer") >= 3, PATIENCE)
        assert replicas(lab, "web") == 3
        run_in_first("rm", "/dev/shm/fill")
        wait_for("two tasks have stopped", lambda: len(lab.tasks("web")) == 1, PATIENCE)
        assert client.poll() is None
    assert client.returncode == 0
    assert "failed" not in log.read_text()
    status = lab.service("web")["AutoscaleStatus"]
    assert status["Replicas"] == 1 and "(target 12.0)" in status["Message"]
    assert "PreviousSpec" not in lab.service("web")
    lab.api("DELETE", "/services/web")


def test_deploy_of_an_unchanged_file_keeps_the_count(lab, tmp_path):
    file = tmp_path / "stack.yml"
    file.write_text(STACK.replace("10%", "95%"))
    assert "stack.yml:12" in swarm(lab, "stack", "diff", "--exit-code", "-c", file, "app", fails=True).output
    file.write_text(STACK)
    swarm(lab, "stack", "deploy", "--detach", "-c", file, "app")
    lab.wait_running("app_busy", 3, PATIENCE)
    status = lab.service("app_busy")["AutoscaleStatus"]

    swarm(lab, "stack", "deploy", "--detach", "-c", file, "app")
    assert replicas(lab, "app_busy") == 3
    assert "is autoscaled" in lab.docker("stack", "deploy", "--resolve-image", "never", "-c", file, "app").stderr
    assert replicas(lab, "app_busy") == 3
    assert lab.service("app_busy")["AutoscaleStatus"] == status

    warnings = lab.docker("service", "update", "--detach", "--replicas", "1", "--publish-add", "8080:80",
                          "app_busy").stderr
    assert "is autoscaled" in warnings and "port of the visualizer" in warnings

    swarm(lab, "service", "update", "--detach", "--autoscale-max", "2", "app_busy")
    assert replicas(lab, "app_busy") == 2
    assert "written as 70%" in swarm(lab, "service", "update", "--autoscale-cpu", "70", "app_busy", fails=True).output
    swarm(lab, "stack", "rm", "app")
