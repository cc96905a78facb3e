# SPDX-License-Identifier: Apache-2.0
"""Prometheus service discovery finds services, tasks, nodes and containers."""
import pytest

from helpers.lab import make_lab, wait_for
from helpers.monitoring import Program

ROLES = ("services", "tasks", "nodes")


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("prometheus", 1)
    try:
        lab.docker("network", "create", "-d", "overlay", "inner")
        lab.create("vip", networks=["inner"], ports=[(8600, 80)])
        lab.create("own", networks=["host"])
        lab.create("bare")
        lab.docker("service", "create", "-d", "--name", "rr", "--endpoint-mode", "dnsrr", "--network", "inner",
                   "busybox:1", "sleep", "100000")
        lab.docker("run", "-d", "--name", "plain", "--label", "a.b=c", "-p", "8601:80", "busybox:1", "sleep", "100000")
        for name in ("vip", "own", "bare", "rr"):
            lab.wait_running(name, 1)
        yield lab
    finally:
        lab.down()


@pytest.fixture(scope="module")
def targets(lab, tmp_path_factory):
    """Runs Prometheus and returns the labels of the discovered targets, grouped by role."""
    folder = tmp_path_factory.mktemp("prometheus")
    host = f"host: 'unix://{lab.sock(1)}', refresh_interval: 1s"
    jobs = [f"  - {{job_name: {role}, dockerswarm_sd_configs: [{{{host}, role: {role}}}]}}\n" for role in ROLES]
    jobs.append(f"  - {{job_name: containers, docker_sd_configs: [{{{host}}}]}}\n")
    (folder / "config.yml").write_text("scrape_configs:\n" + "".join(jobs))
    program = Program(lab, folder / "log", "prometheus", f"--config.file={folder}/config.yml",
                      f"--storage.tsdb.path={folder}/data", "--web.listen-address=127.0.0.1:9090")

    def found():
        by_role = {}
        for t in program.get(9090, "/api/v1/targets?state=active")["data"]["activeTargets"]:
            by_role.setdefault(t["scrapePool"], []).append(t["discoveredLabels"])
        return len(by_role) == 4 and by_role
    try:
        yield wait_for("all kinds", found)
    finally:
        program.end()


def short(found, label):
    return {t.get("__meta_" + label) for t in found}


def test_services_by_their_addresses(lab, targets):
    vips = {v["Addr"].split("/")[0] + ":8600" for v in lab.service("vip")["Endpoint"]["VirtualIPs"]}
    assert {t["__address__"] for t in targets["services"]} == vips and len(vips) == 2
    assert short(targets["services"], "dockerswarm_network_name") == {"inner", "ingress"}


def test_tasks_and_nodes(lab, targets):
    assert short(targets["tasks"], "dockerswarm_service_name") >= {"vip", "rr"}
    assert short(targets["tasks"], "dockerswarm_task_state") == {"running"}
    assert short(targets["tasks"], "dockerswarm_node_hostname") == {"node1"}
    node, = targets["nodes"]
    assert node["__address__"] == lab.ip(1) + ":80" and node["__meta_dockerswarm_node_manager_leader"] == "true"


def test_containers(targets):
    plain, = (t for t in targets["containers"] if t["__meta_docker_container_name"] == "/plain")
    assert plain["__meta_docker_port_public"] == "8601" and plain["__meta_docker_container_label_a_b"] == "c"
    assert plain["__meta_docker_network_name"] == "bridge" and plain["__address__"].endswith(":80")
    assert "/own." in " ".join(short(targets["containers"], "docker_container_name"))
