# SPDX-License-Identifier: Apache-2.0
"""A replica with data keeps its host name, and a project's task keeps the files of its container."""
import functools
import json
import re
import shlex
import subprocess

import pytest

from helpers import cli, snapshots
from helpers.lab import make_lab, wait_for

# It ends with the status in /run/exit.
SERVE = "rm -f /run/exit; mkdir -p /run; until [ -s /run/exit ]; do sleep 0.05; done; exit $$(cat /run/exit)"
QUICK = {"update_config": {"monitor": "1ms"}}


@pytest.fixture(scope="module")
def lab():
    made = make_lab("replica", 2, managers=1)
    yield made
    made.down()


@pytest.fixture
def swarm(lab, tmp_path):
    yield functools.partial(cli.swarm, lab, cwd=tmp_path)
    for stack in lab.api("GET", "/stacks"):
        cli.swarm(lab, "stack", "rm", "--volumes", "--force", stack["Name"], check=False)


def write_project(folder, declared=None, **service):
    (folder / "compose.yaml").write_text(json.dumps({
        "services": {"mq": {"image": "busybox:1", "command": ["sh", "-c", SERVE], "stop_grace_period": "0s",
                            "deploy": QUICK, **service}},
        "volumes": declared or {}}))


def inside(lab, service, script):
    lab.wait_running(service, 1)
    return cli.swarm(lab, "service", "exec", "-T", service, "sh", "-c", script).stdout.split()


def replaced(lab, service, action):
    before, = lab.wait_running(service, 1)
    action()
    wait_for("the next task", lambda: [task for task in lab.running(service) if task["ID"] != before["ID"]])


def end(lab, service, status):
    cli.swarm(lab, "service", "exec", "-T", service, "sh", "-c", f"echo {status} >/run/exit", check=False)


def test_files_stay_until_the_specification_changes(lab, swarm, tmp_path):
    def end_and_deploy():
        end(lab, "own_mq", 0)
        wait_for("the end of the task", lambda: not lab.running("own_mq"))
        swarm("deploy", "own")

    write_project(tmp_path, ports=["8471:80"], labels={"version": "1"})
    swarm("deploy", "own")
    kept = inside(lab, "own_mq", "hostname >/kept; rm /bin/vi; cat /kept")
    for action in (lambda: end(lab, "own_mq", 1),
                   lambda: swarm("service", "restart", "own_mq"),
                   lambda: (swarm("stack", "stop", "own"), swarm("stack", "start", "own")),
                   lambda: (swarm("stack", "stop", "own"), swarm("deploy", "own")),
                   end_and_deploy):
        replaced(lab, "own_mq", action)
        assert inside(lab, "own_mq", "test ! -e /bin/vi && cat /kept && hostname") == kept * 2

    write_project(tmp_path, ports=["8471:80"], labels={"version": "2"})
    for action in lambda: swarm("deploy", "own"), lambda: swarm("service", "update", "--force", "own_mq"):
        replaced(lab, "own_mq", action)
        assert inside(lab, "own_mq", "test -e /kept && echo old; touch /kept") == []


def test_files_that_were_taken_over_survive_a_power_failure(lab, swarm, tmp_path):
    write_project(tmp_path, deploy={**QUICK, "placement": {"constraints": ["node.hostname==node2"]}})
    swarm("deploy", "power")
    kept = inside(lab, "power_mq", "hostname | tee /kept")
    replaced(lab, "power_mq", lambda: end(lab, "power_mq", 1))
    lab.run("kill", 2, "all")
    lab.run("start", 2)
    wait_for("the files", lambda: swarm("service", "exec", "-T", "power_mq", "cat", "/kept",
                                        check=False).stdout.split() == kept)
    replaced(lab, "power_mq", lambda: end(lab, "power_mq", 1))
    assert inside(lab, "power_mq", "cat /kept; hostname") == kept * 2


def test_task_finds_its_own_container_by_its_host_name(lab, swarm):
    def from_container(pid):
        return json.loads(subprocess.check_output(
            ["nsenter", "--pid", "--target", str(pid), "curl", "-fsS", "--unix-socket", lab.sock(1),
             f"http://localhost/containers/{name}/json"], timeout=30))["Id"]

    def from_node():
        return lab.api("GET", f"/containers/{name}/json")["Id"]

    swarm("service", "create", "-d", "--name", "agent", "--restart-delay", "0s", "--stop-grace-period", "0s",
          "--constraint", "node.hostname==node1", "--mount", "source=agent,target=/data", "busybox:1",
          "sh", "-c", SERVE.replace("$$", "$"))
    name, = inside(lab, "agent", "hostname")
    first = from_node()
    replaced(lab, "agent", lambda: end(lab, "agent", 1))
    running = lab.running("agent")[0]["Status"]["ContainerStatus"]
    assert from_container(running["PID"]) == running["ContainerID"]
    assert from_node() == first
    swarm("rm", name)
    assert from_node() == running["ContainerID"]
    swarm("service", "rm", "agent")


def test_service_outside_a_project_gets_new_files_and_keeps_the_name_of_its_data(lab, swarm):
    swarm("service", "create", "-d", "--name", "plain", "--restart-delay", "0s", "--stop-grace-period", "0s",
          "--mount", "source=plain,target=/data", "busybox:1", "sh", "-c", SERVE.replace("$$", "$"))
    name = inside(lab, "plain", "touch /kept; hostname")
    replaced(lab, "plain", lambda: end(lab, "plain", 1))
    assert inside(lab, "plain", "test -e /kept && echo old; hostname") == name
    swarm("service", "rm", "plain")


@pytest.mark.parametrize("mount", ["data:/data", "./data:/data", "/data"])
def test_host_name_stays_with_the_data(lab, swarm, tmp_path, mount):
    stack = "name" + str(len(mount))
    write_project(tmp_path, {"data": {}}, volumes=[mount])
    swarm("deploy", stack)
    name = inside(lab, f"{stack}_mq", "hostname | tee /data/name")
    node = lab.running(f"{stack}_mq")[0]["NodeID"]
    wait_for("the report of the data", lambda: stack in swarm("volume", "ls", "--all-nodes", "-q").stdout)
    swarm("node", "update", "--availability", "drain", "--wait", node)
    swarm("node", "update", "--availability", "active", node)
    assert inside(lab, f"{stack}_mq", "cat /data/name; hostname") == name * 2
    swarm("deploy", "--data-from", stack, f"{stack}copy")
    assert inside(lab, f"{stack}copy_mq", "cat /data/name; hostname") == name * 2


@pytest.mark.parametrize("mount", ["data:/data", "/data"])
def test_renamed_service_has_the_host_name_of_its_data(lab, swarm, tmp_path, mount):
    stack, file = "rename" + str(len(mount)), tmp_path / "compose.yaml"
    write_project(tmp_path, {"data": {}}, volumes=[mount])
    swarm("deploy", stack)
    name = inside(lab, f"{stack}_mq", "hostname | tee /data/name")
    wait_for("the report of the data", lambda: stack in swarm("volume", "ls", "--all-nodes", "-q").stdout)
    file.write_text(file.read_text().replace('"mq"', '"rabbit"'))
    if mount == "/data":
        remedy = re.search(r"run: swarm (stack claim .*)", swarm("deploy", stack, status=1).output)
        swarm(*shlex.split(remedy[1]))
    swarm("deploy", stack)
    assert inside(lab, f"{stack}_rabbit", "cat /data/name; hostname") == name * 2


def test_printed_copy_to_a_relative_mount_keeps_the_host_name(lab, swarm, tmp_path):
    write_project(tmp_path, {"data": {}}, volumes=["data:/data"])
    swarm("deploy", "copied")
    name = inside(lab, "copied_mq", "hostname | tee /data/name")
    write_project(tmp_path, volumes=["./data:/data"])
    remedy = wait_for("the report of the data", lambda: re.search(
        r"or run: (.*)", swarm("deploy", "--dry-run", "copied", check=False).output))[1]
    subprocess.run(remedy.replace("swarm ", f"{cli.SWARM} -H unix://{lab.sock(1)} "), shell=True, check=True,
                   timeout=60)
    swarm("deploy", "copied")
    assert inside(lab, "copied_mq", "cat /data/name; hostname") == name * 2


def test_restore_brings_the_host_name_of_its_files(lab, swarm, tmp_path, tmp_path_factory):
    repository = tmp_path_factory.mktemp("backups") / "repository"
    snapshots.quick_repository(repository)
    snapshots.schedule(lab, repository)
    write_project(tmp_path, volumes=["/data"])
    swarm("deploy", "back")
    name = inside(lab, "back_mq", "hostname | tee /data/name")
    wait_for("the report of the data", lambda: "back_mq" in swarm("volume", "ls", "--all-nodes", "-q").stdout)
    backup = snapshots.create(lab)
    swarm("stack", "rm", "--volumes", "--force", "back")

    swarm("deploy", "back")
    assert inside(lab, "back_mq", "hostname | tee /data/name") != name
    wait_for("the report of the data", lambda: "back_mq" in swarm("volume", "ls", "--all-nodes", "-q").stdout)
    replaced(lab, "back_mq", lambda: swarm("volume", "restore", "--at", backup, "back_mq.data.1"))
    assert inside(lab, "back_mq", "cat /data/name; hostname") == name * 2
