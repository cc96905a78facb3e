# SPDX-License-Identifier: Apache-2.0
"""The exit status of --wait, the deadline of a creation, and waits across an election, on three managers.

Routes are in test_routes.py, and drains that move volumes in test_volume_move.py."""
import contextlib
import subprocess

import pytest

from helpers.cli import SWARM, swarm
from helpers.lab import make_lab, wait_for

FAST = ("--no-resolve-image", "--stop-grace-period", "0s", "--restart-delay", "100ms", "--update-monitor", "1s",
        "--rollback-monitor", "1s")
SLEEP = ("busybox:1", "sleep", "100000")
CRASH = ("busybox:1", "sh", "-c", "echo no database; exit 3")
STACK = """
services:
  web:
    image: busybox:1
    command: [sh, -c, "%s"]
    stop_grace_period: 0s
    deploy:
      update_config: {monitor: 2s, failure_action: rollback}
      rollback_config: {monitor: 1s}
  migrate:
    image: busybox:1
    command: ["true"]
    deploy: {mode: replicated-job}
  nightly:
    image: busybox:1
    command: ["false"]
    deploy: {mode: replicated-job, labels: {swarm.cron: "0 3 29 2 *"}}
"""


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("wait", 3)
    yield lab
    lab.down()


@pytest.fixture(autouse=True)
def remove_services(lab):
    yield
    for s in lab.api("GET", "/services"):
        lab.api("DELETE", "/services/" + s["ID"])


@contextlib.contextmanager
def waiting(lab, *args, until, node=1):
    """Starts a command, and reads its output up to a line that contains the text until."""
    with subprocess.Popen(["timeout", "90", SWARM, "-H", "unix://" + lab.sock(node), *args], text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as client:
        try:
            assert any(until in line for line in client.stdout)
            yield client
        finally:
            client.terminate()


def result(client):
    text = client.stdout.read()
    print(text)
    return client.wait(), text


def create(lab, name, *args, status=0):
    r = swarm(lab, "service", "create", "--name", name, *FAST, *args, status=status)
    return r.stderr if status else r.stdout


def test_rollback_of_a_stack_fails_with_the_output_of_the_task(lab):
    def deploy(command, *options, status=0):
        r = swarm(lab, "stack", "deploy", *options, "--resolve-image", "never", "-c", "-", "shop",
                  stdin=STACK % command, status=status)
        return r.stderr if status else r.stdout

    text = deploy("sleep 100000", "--wait")
    assert "shop_web: 1 of 1 tasks running\n" in text and "shop_migrate: 1 of 1 tasks complete\n" in text
    assert "shop_nightly: scheduled, next run at" in text
    text = deploy("echo no database; exit 3", "--wait", "--quiet", status=1)
    assert text.startswith("shop_web: the update was rolled back: task: non-zero exit (3)\n")
    assert "| no database" in text
    deploy("sleep 100000", "--wait")  # while the rollback is in progress
    assert "the update was rolled back" in deploy("exit 3", "--detach=false", status=1)
    wait_for("the rollback", lambda: lab.service("shop_web")["UpdateStatus"]["State"] == "rollback_completed")
    assert "Failure:\ttask: non-zero exit (3)" in swarm(lab, "service", "inspect", "--pretty", "shop_web").stdout
    assert "rollback completed; the cause: task: non-zero exit (3)" in swarm(lab, "service", "why", "shop_web").stdout


def test_crash_loop_fails_a_creation_and_a_repeated_deploy(lab):
    # On a loaded machine, the leader may learn of an exit more than a second after the start.
    created = create(lab, "web", "--wait", "--update-monitor", "30s", *CRASH, status=1)
    for text in created, swarm(lab, "service", "update", "--wait", "web", status=1).stderr:
        assert text.startswith("web: crash loop") and "| no database" in text


def test_paused_update_fails_and_its_rollback_succeeds(lab):
    create(lab, "web", "--wait", "--replicas", "2", *SLEEP)
    text = swarm(lab, "service", "update", "--wait", "--args", "nonsense", "web", status=1).stderr
    assert "web: update paused due to failure or early termination of task" in text and "not found" in text
    swarm(lab, "service", "rollback", "--wait", "web")
    assert "Failure" not in lab.service("web")["UpdateStatus"]
    tasks = {t["ID"] for t in lab.running("web")}
    swarm(lab, "service", "update", "--wait", "--constraint-add", "node.role==manager", "web")
    assert {t["ID"] for t in lab.running("web")} == tasks
    swarm(lab, "service", "scale", "--wait", "web=0")
    assert not [t for t in lab.tasks("web") if t["Status"]["State"] == "running"]


def test_timeout_names_what_is_missing(lab):
    text = create(lab, "web", "--wait-timeout", "1s", "--constraint", "node.labels.gpu==1", *SLEEP, status=1)
    assert text.startswith("web: timed out after 1s: 0 of 1 tasks running (no suitable node")
    assert "conflict with --detach" in swarm(lab, "service", "scale", "--wait", "-d", "web=2", status=1).stderr
    assert lab.service("web")["Spec"]["Mode"]["Replicated"]["Replicas"] == 1


def test_import_outlasts_its_health_check_and_a_task_without_data_does_not(lab):
    check = ("--health-cmd", "cat /tmp/ready", "--health-interval", "200ms", "--health-retries", "1")
    assert "unhealthy container" in create(lab, "web", "--wait", *check, *SLEEP, status=1)
    text = create(lab, "db", "--wait-timeout", "4s", "--mount", "source=dump,target=/data", "--constraint",
                  "node.hostname==node1", "--update-failure-action", "rollback", *check, *SLEEP, status=1)
    assert text.startswith("db: timed out after 4s: 0 of 1 tasks running")
    task, = lab.tasks("db")
    for command in ("service", "ps", "--no-trunc", "db"), ("service", "why", "db"), ("status",):
        wait_for(command, lambda: "not healthy yet" in swarm(lab, *command, check=False).stdout)
    with waiting(lab, "service", "update", "--wait", "db", until="not healthy yet") as client:
        swarm(lab, "exec", task["Status"]["ContainerStatus"]["ContainerID"], "touch", "/tmp/ready")
        assert result(client)[0] == 0
    assert [(t["ID"], t["Status"].get("Err")) for t in lab.tasks("db")] == [(task["ID"], None)]
    # An update is not rolled back during a migration, and the next one replaces a task that never becomes healthy.
    with waiting(lab, "service", "update", "--wait", "--env-add", "A=1", "db", until="not healthy yet"):
        assert lab.service("db")["UpdateStatus"]["State"] == "updating"
    swarm(lab, "service", "update", "--wait", "--health-cmd", "true", "db")


def test_leader_serves_the_verdict(lab):
    def verdict(query=""):
        return lab.api("GET", "/services/web/verdict" + query)

    create(lab, "web", "--detach", *CRASH)
    wait_for("the crash loop", lambda: verdict().get("Cause") == "crash-loop")
    assert verdict("?replicas=web.1")["State"] == "failed"
    assert verdict("?replicas=web.2,web.3")["State"] == "ready"
    assert verdict("?since=2100-01-01T00:00:00Z")["State"] != "failed"


def test_later_change_and_removal_end_the_wait(lab):
    create(lab, "web", "--detach", "--constraint", "node.labels.gpu==1", *SLEEP)
    for action, reason in (("scale", "-d", "web=3"), "overtaken by a later"), (("rm", "web"), "has been removed"):
        with waiting(lab, "service", "scale", "--wait", "web=2", until="tasks running") as client:
            swarm(lab, "service", *action)
            status, text = result(client)
            assert status == 1 and reason in text


def test_deadline_ends_a_creation_for_both_clients(lab):
    text = swarm(lab, "service", "create", "--name", "job", "--mode", "replicated-job", "--update-deadline", "2s",
                 "--no-resolve-image", *CRASH, status=1).stderr
    assert "creation failed: deadline of 2s exceeded" in text
    r = lab.docker("service", "create", "--name", "web", "--label", "swarm.update.deadline=1s", "--no-resolve-image",
                   "--constraint", "node.labels.gpu==1", *SLEEP, check=False)
    assert r.returncode == 1 and "creation failed: deadline of 1s exceeded: no suitable node" in r.stderr


def test_drain_waits_for_the_replacements(lab):
    create(lab, "web", "--wait", "--replicas", "3", *SLEEP)
    create(lab, "pinned", "--wait", "--constraint", "node.hostname==node3", *SLEEP)
    try:
        text = swarm(lab, "node", "update", "--availability", "drain", "--wait-timeout", "4s", "node3", status=1).stderr
        assert "node3: timed out after 4s: " in text
        swarm(lab, "service", "update", "--detach", "--constraint-rm", "node.hostname==node3", "pinned")
        assert "node3: drained" in swarm(lab, "node", "update", "--availability", "drain", "--wait", "node3").stdout
        tasks = lab.running("web") + lab.running("pinned")
        assert len(tasks) == 4 and 3 not in {lab.number_of(t["NodeID"]) for t in tasks}
    finally:
        swarm(lab, "node", "update", "--availability", "active", "node3")


@pytest.mark.slow
def test_drain_fails_if_a_volume_cannot_move_or_a_replacement_keeps_failing(lab):
    def drain(service):
        node = f"node{lab.number_of(lab.running(service)[0]['NodeID'])}"
        try:
            return swarm(lab, "node", "update", "--availability", "drain", "--wait-timeout", "40s", node,
                         status=1).stderr
        finally:
            swarm(lab, "service", "rm", service)
            swarm(lab, "node", "update", "--availability", "active", node)

    on_node3 = ("--wait", "--constraint", "node.hostname==node3")
    create(lab, "db", *on_node3, "--mount", "source=rows,target=/data", "-l", "swarm.drain-volume=move",
           "busybox:1", "sh", "-c", "echo 1 >/data/row; sleep 100000")
    assert "node3: the drain is blocked: volume rows of service db cannot be moved" in drain("db")
    create(lab, "web", *on_node3, "--update-monitor", "5s", "-e", "NODE={{.Node.Hostname}}",
           "busybox:1", "sh", "-c", "[ $NODE = node3 ] && sleep 100000; echo no database; exit 3")
    swarm(lab, "service", "update", "--wait", "--constraint-rm", "node.hostname==node3", "web")
    text = drain("web")
    assert "node3: service web: crash loop" in text and "| no database" in text


def test_waits_outlast_an_election_and_a_restart_of_their_daemon(lab):
    leader = lab.leader()
    command = ("service", "create", *FAST, "--constraint", "node.labels.go==1")
    with waiting(lab, *command, "--name", "a", "--wait", *SLEEP, until="tasks running", node=leader) as first, \
            waiting(lab, *command, "--name", "b", *SLEEP, until="overall progress", node=leader) as second:
        lab.run("kill", leader, "all")
        wait_for("a new leader", lambda: lab.leader() not in (None, leader))
        lab.run("start", leader)
        wait_for("the daemon", lambda: lab.leader(nodes=(leader,)))
        assert first.poll() is None and second.poll() is None
        lab.docker("node", "update", "--label-add", "go=1", "node1")
        assert result(first)[0] == 0 and result(second)[0] == 0
