# SPDX-License-Identifier: Apache-2.0
"""The API calls that Telegraf makes in each interval (influxdata/telegraf, plugins/inputs/docker)."""
import pytest

from helpers.lab import make_lab, wait_for
from helpers.monitoring import cpu_percent, memory_used, moment


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("telegraf", 1)
    try:
        lab.create("many", replicas=2)
        lab.docker("service", "create", "-d", "--name", "job", "--mode", "replicated-job", "busybox:1", "true")
        lab.docker("run", "-d", "--name", "busy", "-v", "data:/data", "busybox:1", "sh", "-c", "while :; do :; done")
        lab.wait_running("many", 2)
        wait_for("the job completes", lambda: [t for t in lab.tasks("job") if t["Status"]["State"] == "complete"])
        yield lab
    finally:
        lab.down()


def test_daemon_is_not_detected_as_podman(lab):
    """Otherwise Telegraf guesses Podman, for example from a four-letter host name, and reports no CPU usage."""
    assert "docker" in lab.api("GET", "/info")["InitBinary"]


def test_containers(lab):
    listed = {c["Names"][0]: c for c in lab.api("GET", "/containers/json")}
    assert len(listed) >= 3
    busy = listed["/busy"]
    assert busy["State"] == "running" and busy["Image"] == "busybox:1"
    state = lab.api("GET", f"/containers/{busy['Id']}/json")["State"]
    assert moment(state["FinishedAt"]) < 0 < moment(state["StartedAt"]) and not state["OOMKilled"]
    sample = lab.api("GET", f"/containers/{busy['Id']}/stats?stream=0")  # one response, including the previous sample
    assert cpu_percent(sample) > 0 and memory_used(sample) > 0
    assert moment(sample["read"]) > moment(sample["preread"]) > 0
    assert sample["networks"]["eth0"]["rx_bytes"] >= 0 and "io_service_bytes_recursive" in sample["blkio_stats"]


def test_swarm_services_tasks_and_nodes(lab):
    services = {s["Spec"]["Name"]: s for s in lab.api("GET", "/services")}
    assert services["many"]["Spec"]["Mode"]["Replicated"]["Replicas"] == 2
    assert services["job"]["Spec"]["Mode"]["ReplicatedJob"]["TotalCompletions"] == 1
    running = [t for t in lab.api("GET", "/tasks") if t["Status"]["State"] == "running"]
    assert [t["ServiceID"] for t in running] == [services["many"]["ID"]] * 2
    assert {n["Status"]["State"] for n in lab.api("GET", "/nodes")} == {"ready"}


def test_disk_usage(lab):
    used = lab.api("GET", "/system/df?type=container&type=image&type=volume")
    assert used["LayersSize"] > 0 and used["Containers"][0]["SizeRootFs"] > 0
    assert used["Images"][0]["Id"].startswith("sha256:") and used["Images"][0]["SharedSize"] >= 0
    assert {v["Name"]: v["UsageData"]["Size"] >= 0 for v in used["Volumes"]} == {"data": True}
