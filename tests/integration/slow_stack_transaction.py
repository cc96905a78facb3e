# SPDX-License-Identifier: Apache-2.0
"""A deploy as one transaction, with real programs: a lost leader or client, a restore, and 1,000 services."""
import json
import os
import subprocess

import pytest

from helpers.cli import SWARM, swarm
from helpers.lab import make_lab, wait_for
from helpers.managers import all_reachable
from helpers.project_folder import write
from helpers.task_files import wait_content


@pytest.fixture
def lab():
    lab = make_lab("transaction", 3)
    yield lab
    lab.down()


def release(folder, n):
    """"worker" is updated after "api", which is healthy once it has the file /ok."""
    common = {"image": "busybox:1", "stop_grace_period": "0s", "environment": {"RELEASE": n},
              "deploy": {"update_config": {"monitor": "1s"}}}
    write(folder, {"page": f"page {n}", "key": f"key {n}", "compose.yaml": json.dumps({
        "secrets": {"key": {"file": "key"}}, "services": {
            "api": {**common, "command": ["sh", "-c", "sleep 4; touch /ok; exec sleep 9999"], "secrets": ["key"],
                    "volumes": ["./page:/page:ro"],
                    "healthcheck": {"test": "test -e /ok", "interval": "200ms", "retries": 999}},
            "worker": {**common, "command": ["sleep", "9999"], "depends_on": {"api": {"condition": "service_healthy"}}},
        }})})


def results(lab, node):
    lines = swarm(lab, "stack", "history", "--format", "json", "shop", node=node).stdout.splitlines()
    return [json.loads(line)["Result"] for line in lines]


def releases(lab, node):
    return {name: [t["Spec"]["ContainerSpec"]["Env"] for t in lab.wait_running(f"shop_{name}", 1, node=node)]
            for name in ("api", "worker")}


def start_deploy(lab, folder, node, serial):
    client = subprocess.Popen([SWARM, "-H", "unix://" + lab.sock(node), "deploy", "shop"], cwd=folder, text=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    wait_for("the commit", lambda: lab.api("GET", "/stacks/shop", node=node)["Serial"] == serial)
    return client


def test_deploy_ends_without_its_leader_or_its_client(lab, tmp_path):
    all_reachable(lab, 1)
    release(tmp_path, 1)
    swarm(lab, "deploy", "shop", cwd=tmp_path)
    for n, is_through_leader in (2, False), (3, True):
        release(tmp_path, n)
        leader = wait_for("a leader", lab.leader)
        other = leader % 3 + 1
        client = start_deploy(lab, tmp_path, leader if is_through_leader else other, n)
        os.kill(lab.manager_pid(leader), 9)
        output = client.communicate(timeout=120)[0]
        assert client.returncode == 0, output
        assert results(lab, other) == ["worked"] * n
        assert releases(lab, other) == {"api": [[f"RELEASE={n}"]], "worker": [[f"RELEASE={n}"]]}
        all_reachable(lab, other)

    release(tmp_path, 4)
    client = start_deploy(lab, tmp_path, 1, 4)
    client.kill()
    client.communicate(timeout=10)
    wait_for("the result", lambda: results(lab, 1) == ["worked"] * 4, 120)
    assert releases(lab, 1) == {"api": [["RELEASE=4"]], "worker": [["RELEASE=4"]]}


def test_restored_cluster_finishes_the_deploy_and_rolls_back(tmp_path):
    lab = make_lab("restored", 1)
    try:
        release(tmp_path, 1)
        swarm(lab, "deploy", "shop", cwd=tmp_path)
        release(tmp_path, 2)
        client = start_deploy(lab, tmp_path, 1, 2)
        swarm(lab, "backup", "--save-key", tmp_path / "backup.key", tmp_path / "backup")
        client.communicate(timeout=120)
        swarm(lab, "leave", "--force")
        swarm(lab, "restore", "--advertise-addr", lab.ip(1), "--key-file", tmp_path / "backup.key", tmp_path / "backup")
        wait_for("the result", lambda: results(lab, 1) == ["worked"] * 2, 120)
        assert releases(lab, 1) == {"api": [["RELEASE=2"]], "worker": [["RELEASE=2"]]}
        swarm(lab, "rollback", cwd=tmp_path)
        assert releases(lab, 1) == {"api": [["RELEASE=1"]], "worker": [["RELEASE=1"]]}
        wait_content(lab, "shop_api", "/page", "page 1")
        wait_content(lab, "shop_api", "/run/secrets/key", "key 1")
    finally:
        lab.down()


def cpu_seconds(pid):
    with open(f"/proc/{pid}/stat") as f:
        return sum(map(int, f.read().rpartition(")")[2].split()[11:13])) / os.sysconf("SC_CLK_TCK")


def test_stack_of_1000_services_is_deployed_changed_and_rolled_back(lab, tmp_path):
    """The specifications exceed one Raft entry. Every hundredth service has a task. It prints the CPU times."""
    def files(count, n):
        write(tmp_path, {"compose.yaml": json.dumps({
            "networks": {"default": {"ipam": {"config": [{"subnet": f"10.{count // 10}.0.0/16"}]}}},
            "volumes": {f"v{i}": {} for i in range(count)},
            "services": {f"s{i}": {"image": "busybox:1", "command": ["sleep", "9999"], "stop_grace_period": "0s",
                                   "environment": {"RELEASE": n, "FILLER": "x" * 2500}, "volumes": [f"v{i}:/data"],
                                   "deploy": {"replicas": int(i % 100 == 0), "update_config": {"monitor": "1s"}}}
                         for i in range(count)}})})

    def run(what, *args):
        pid = lab.manager_pid(lab.leader())
        before = cpu_seconds(pid), sum(os.times()[2:4])
        output = swarm(lab, *args, cwd=tmp_path, timeout=600).stdout
        print(f"{args[-1]}, {what}: leader {cpu_seconds(pid) - before[0]:.2f} s, "
              f"client {sum(os.times()[2:4]) - before[1]:.2f} s")
        return output

    def envs():
        return [s["Spec"]["TaskTemplate"]["ContainerSpec"]["Env"][-1] for s in lab.api("GET", "/services")]

    for count in 250, 500, 1000:
        name = f"of{count}"
        files(count, 1)
        run("first deploy", "deploy", name)
        assert "No changes." in run("no change", "deploy", name)
        files(count, 2)
        run("all changed", "deploy", name)
        assert envs() == ["RELEASE=2"] * count
        run("rollback", "rollback", name)
        assert envs() == ["RELEASE=1"] * count
        run("removal", "stack", "rm", name)
        wait_for("no service", lambda: not envs(), 120)
