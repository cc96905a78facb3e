# SPDX-License-Identifier: Apache-2.0
"""Stop and start, the deadline of an update, restart backoff, and how the client reports their results.

The manual's page on services shows the history, the rollback to a version and the promotion."""
import datetime
import os
import subprocess

import pytest

from helpers.cli import SWARM, swarm
from helpers.lab import ApiError, make_lab, wait_for

SLEEP = ("--stop-grace-period", "0s", "--update-monitor", "100ms", "--no-resolve-image", "busybox:1", "sleep", "100000")


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("history", 2, managers=1)
    yield lab
    lab.down()


def wait_for_update(lab, name, state):
    wait_for(f"{name} {state}", lambda: lab.service(name).get("UpdateStatus", {}).get("State") == state, 60)


def test_global_service_stays_stopped_through_an_update_and_starts_on_every_node(lab):
    swarm(lab, "service", "create", "--name", "agent", "--mode", "global", *SLEEP)
    first = {t["ID"] for t in lab.wait_running("agent", 2)}
    swarm(lab, "service", "stop", "agent")
    stopped = {t["ID"]: t["Status"]["State"] for t in lab.tasks("agent")}
    assert [stopped[task] for task in first] == ["shutdown", "shutdown"]
    assert "Stopped:" in swarm(lab, "service", "inspect", "--pretty", "agent").stdout
    lab.docker("service", "update", "--env-add", "A=1", "agent")  # must not wait for tasks
    assert {t["ID"] for t in lab.tasks("agent")} == set(stopped)
    swarm(lab, "service", "start", "agent")
    second = lab.wait_running("agent", 2)
    assert [t["Spec"]["ContainerSpec"]["Env"] for t in second] == [["A=1"], ["A=1"]]
    swarm(lab, "service", "restart", "agent")
    wait_for_update(lab, "agent", "completed")  # the client may see all new tasks running between two nodes
    assert not {t["ID"] for t in lab.wait_running("agent", 2)} & {t["ID"] for t in second}
    history = lab.api("GET", "/services/agent/history")
    assert [e["Action"] for e in history] == ["create", "update", "restart"]
    assert history[1]["Changes"] == [{"Path": "TaskTemplate.ContainerSpec.Env[A]", "New": "1"}]
    for query, status in ("", 400), ("?to=-1", 400), ("?to=9", 404), ("?to=3", 409):
        with pytest.raises(ApiError) as refused:
            lab.api("POST", "/services/agent/rollback" + query)
        assert refused.value.status == status
    swarm(lab, "service", "rm", "agent")


STACK = """
services:
  db:
    image: busybox:1
    command: [sleep, "100000"]
    stop_grace_period: 0s
    volumes: ["data:/data", "backup:/backup"]
    deploy:
      labels: {swarm.update.deadline: %s}
      update_config: {failure_action: rollback, monitor: 100ms}
volumes: {data: , backup: }
"""


def test_label_and_deadline_leave_the_task_of_a_stack_running(lab):
    refused = swarm(lab, "stack", "diff", "-c", "-", "shop", stdin=STACK % "soon", fails=True)
    assert "label swarm.update.deadline" in refused.stderr
    swarm(lab, "stack", "deploy", "--detach", "--resolve-image", "never", "-c", "-", "shop", stdin=STACK % "1s")
    task = lab.wait_running("shop_db", 1)[0]["ID"]
    before = {t["ID"] for t in lab.tasks("shop_db")}
    lab.docker("service", "update", "--label-add", "team=shop", "shop_db")  # it sorts the mounts
    assert {t["ID"] for t in lab.tasks("shop_db")} == before
    failed = swarm(lab, "service", "update", "--quiet", "--reserve-cpu", "100000", "shop_db", check=False)
    assert failed.returncode == 1 and "the change was undone: update rolled back due to its deadline" in failed.stderr
    wait_for_update(lab, "shop_db", "rollback_completed")
    swarm(lab, "service", "update", "--quiet", "shop_db")  # changes nothing, so that rollback is not its own
    too_large = (STACK % "1s").replace("deploy:\n", "deploy:\n      resources: {reservations: {cpus: '100000'}}\n")
    failed = swarm(lab, "stack", "deploy", "--detach=false", "--quiet", "--resolve-image", "never", "-c", "-", "shop",
                   stdin=too_large, check=False)
    assert failed.returncode == 1 and "shop_db: the update was rolled back: deadline of 1s exceeded" in failed.stderr
    assert [t["ID"] for t in lab.wait_running("shop_db", 1)] == [task]
    history = swarm(lab, "service", "history", "shop_db").stdout
    assert "(update rolled back due to its deadline of 1s)" in history and "(automatic)" in history
    swarm(lab, "service", "rm", "shop_db")


def test_failed_job_backs_off_and_then_ends_the_client_with_an_error(lab):
    r = swarm(lab, "service", "create", "--name", "job", "--mode", "replicated-job", "--restart-delay", "250ms",
              "--restart-max-delay", "1m", "--restart-max-attempts", "3", "--no-resolve-image", "busybox:1", "false",
              check=False)
    assert r.returncode == 1 and "job failed" in r.stderr and "non-zero exit (1)" in r.stderr, r.stdout + r.stderr

    def time_of(text):
        return datetime.datetime.fromisoformat(text).timestamp()

    tasks = sorted(lab.tasks("job"), key=lambda t: time_of(t["CreatedAt"]))
    assert len(tasks) == 4
    for task, delay in zip(tasks[1:], (0.25, 0.5, 1)):  # a lower bound holds at any load
        assert time_of(task["Status"]["Timestamp"]) - time_of(task["CreatedAt"]) >= delay
    assert "without a schedule" in swarm(lab, "service", "stop", "job", check=False).stderr
    swarm(lab, "service", "rm", "job")


RETRIED = """
version: "3.8"
services:
  web:
    image: busybox:1
    command: [sh, -c, "%s"]
    stop_grace_period: 0s
    environment: {B: b, A: a}
    secrets: [key]
    deploy:
      replicas: 2
      update_config: {failure_action: rollback, monitor: 1h}
      rollback_config: {monitor: 100ms}
secrets:
  key: {file: ./key}
"""


@pytest.mark.parametrize("client", [SWARM, "/usr/bin/docker"], ids=["swarm", "docker"])
def test_repeated_deploy_keeps_the_update_and_a_rollback_skips_the_unfinished_version(lab, tmp_path, client):
    stack = os.path.basename(client)
    name = stack + "_web"
    (tmp_path / "key").write_text("secret")

    def deploy(command):
        (tmp_path / "stack.yml").write_text(RETRIED % command)
        subprocess.run([client, "-H", "unix://" + lab.sock(1), "stack", "deploy", "--resolve-image", "never",
                        "-c", tmp_path / "stack.yml", stack], check=True, timeout=90)

    def stored():
        service = lab.service(name)
        history = lab.api("GET", f"/services/{name}/history")
        return service["Spec"], service.get("RollbackSpec", service["PreviousSpec"]), service["UpdateStatus"], history

    deploy("sleep 100000")
    lab.wait_running(name, 2)
    deploy("sleep 200000")
    wait_for_update(lab, name, "updating")
    before = stored()
    deploy("sleep 200000")
    assert stored() == before
    deploy("exit 1")
    deploy("exit 1")
    wait_for_update(lab, name, "rollback_completed")
    wait_for("the first version", lambda: [t["Spec"]["ContainerSpec"]["Args"][-1] for t in lab.wait_running(name, 2)]
             == ["sleep 100000"] * 2, 60)
    swarm(lab, "service", "rm", name)


def test_docker_checks_the_tasks_after_a_repeated_update_of_a_failed_service(lab):
    def docker(*args):
        return subprocess.run(["/usr/bin/docker", "-H", "unix://" + lab.sock(1), "service", *args],
                              check=True, capture_output=True, text=True, timeout=90).stdout

    docker("create", "-d", "--name", "same", "--no-resolve-image", "--stop-grace-period", "0s",
           "--update-monitor", "100ms", "--rollback-monitor", "100ms", "--update-failure-action", "continue",
           "busybox:1", "sleep", "100000")
    assert "converged" in docker("update", "same")
    docker("rollback", "same")
    docker("update", "-d", "--entrypoint", "/missing", "same")
    wait_for_update(lab, "same", "completed")
    docker("update", "-d", "same")
    assert "UpdateStatus" not in lab.service("same")  # on "completed", docker would exit with 0
    docker("rm", "same")
