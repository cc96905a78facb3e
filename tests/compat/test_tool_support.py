# SPDX-License-Identifier: Apache-2.0
"""What deployment tools ask of the daemon, and of our client when it is installed as "docker"."""
import json
import subprocess

import pytest

from helpers.cli import SWARM, swarm
from helpers.lab import make_lab, wait_for

SCHEDULED = """
services:
  report:
    image: busybox:1
    command: "true"
    deploy: {replicas: 2, update_config: {parallelism: 2}, labels: {swarm.cron: "0 3 29 2 *"}}
"""


@pytest.fixture(scope="module")
def lab():
    with pytest.MonkeyPatch.context() as m:
        m.setenv("SWARMD_REPORTED_VERSION", "28.3.0")
        m.setenv("SWARMD_SYSTEM_RESERVED_MEMORY", "64m")
        m.setenv("SWARMD_REGISTRY_MIRROR", "http://127.0.0.1:1")
        lab = make_lab("tools", 1)
    yield lab
    lab.down()


@pytest.fixture
def as_docker(lab, tmp_path):
    (tmp_path / "docker").symlink_to(SWARM)
    return lambda *args: subprocess.run([tmp_path / "docker", "-H", "unix://" + lab.sock(1), *args], check=True,
                                        capture_output=True, text=True, timeout=60).stdout


def test_reported_version_is_for_dockers_clients_only(lab, as_docker):
    real = lab.nodes()[0]["Description"]["Engine"]["EngineVersion"]
    for args in ("version", "--format", "{{.Server.Version}}"), ("info", "--format", "{{.ServerVersion}}"):
        assert lab.docker(*args).stdout.strip() == as_docker(*args).strip() == "28.3.0"
        assert swarm(lab, *args).stdout.strip() == real != "28.3.0"
    assert real in lab.docker("version").stdout


def test_client_names_its_plugins_and_the_mirrors(as_docker):
    client = json.loads(as_docker("info", "--format", "json"))["ClientInfo"]
    plugins = {p["Name"]: p["Version"] for p in client["Plugins"]}
    assert plugins == {"buildx": "v0.12.1+swarm", "compose": "v2.28.1+swarm"}
    assert json.loads(as_docker("compose", "version", "--format", "json")) == {"version": "v2.28.1+swarm"}
    assert " Registry Mirrors:\n  http://127.0.0.1:1/\n" in as_docker("info")


def test_plain_progress_of_compose_names_each_change(lab, tmp_path):
    (tmp_path / "compose.yaml").write_text(
        'services: {a: {image: "busybox:1", command: sleep 100000, stop_grace_period: 0s}}')

    def events(*args):
        r = swarm(lab, "compose", "--progress", "plain", "--project-directory", tmp_path, "-p", "p", *args)
        return [line.split()[-1] for line in r.stderr.splitlines()]

    assert events("up", "--detach") == ["Creating", "Created", "Creating", "Created", "Starting", "Started"]
    assert events("up", "--detach") == ["Running"]
    assert events("down") == ["Stopping", "Stopped", "Removing", "Removed", "Removing", "Removed"]
    assert "Removing" not in events("down")


def test_rejected_task_has_a_container_status(lab, tmp_path):
    swarm(lab, "service", "create", "--detach", "--name", "rejected", "--restart-condition", "none", "--mount",
          f"type=bind,src={tmp_path}/missing,dst=/conf", "busybox:1", "true")
    status, = wait_for("the rejection",
                       lambda: [t["Status"] for t in lab.tasks("rejected") if t["Status"]["State"] == "rejected"])
    assert status["ContainerStatus"] == {"ContainerID": "", "PID": 0, "ExitCode": 0}


def test_memory_of_the_system_cannot_be_reserved(lab):
    description = lab.nodes()[0]["Description"]
    assert description["SystemReservedMemoryBytes"] == 64 << 20
    almost_all = description["Resources"]["MemoryBytes"] - (1 << 20)
    lab.create("large", Resources={"Reservations": {"MemoryBytes": almost_all}})
    wait_for("the reason",
             lambda: any("insufficient resources" in t["Status"].get("Err", "") for t in lab.tasks("large")))


@pytest.mark.parametrize("first", ["docker", "swarm"])
def test_stack_file_with_a_schedule_and_no_mode_can_be_deployed_repeatedly(lab, tmp_path, first):
    (tmp_path / "stack.yml").write_text('version: "3.8"' + SCHEDULED)
    file = ["--resolve-image", "never", "-c", str(tmp_path / "stack.yml"), first]
    clients = {"docker": lab.docker, "swarm": lambda *args: swarm(lab, *args)}
    for name in first, *clients:
        r = clients[name]("stack", "deploy", *file)
        assert "needs the mode" not in r.stdout + r.stderr
        service = lab.service(f"{first}_report")
        assert service["Spec"]["Mode"] == {"ReplicatedJob": {"MaxConcurrent": 2, "TotalCompletions": 2}}
        assert "NextRunAt" in service["CronStatus"] and lab.tasks(f"{first}_report") == []
    assert "Mode" not in swarm(lab, "stack", "diff", *file).stdout


def test_stack_file_with_an_empty_schedule_is_refused(lab, tmp_path):
    (tmp_path / "stack.yml").write_text(SCHEDULED.replace("0 3 29 2 *", "").replace("replicas: 2", "replicas: 0"))
    r = swarm(lab, "stack", "deploy", "--resolve-image", "never", "-c", str(tmp_path / "stack.yml"), "unset",
              fails=True)
    assert r.stderr.count("label swarm.cron") == 1 and "stack.yml:6: " in r.stderr
    assert "unset_report" not in swarm(lab, "service", "ls").stdout
