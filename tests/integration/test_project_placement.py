# SPDX-License-Identifier: Apache-2.0
"""Where the tasks of "swarm deploy" run: unwritten relative mounts, shared volumes, and a service's own name."""
import json
import os
import subprocess

import pytest

from helpers.cli import SWARM, swarm
from helpers.lab import make_lab, wait_for
from helpers.task_files import inside, wait_content

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("place", 3, managers=1)
    try:
        yield lab
    finally:
        lab.down()


def service(*volumes, on_stop=":", replicas=1, constraints=("node.role==worker",)):
    return {"image": "busybox:1", "volumes": volumes,
            "command": ["sh", "-c", f"trap '{on_stop}; exit' TERM; sleep 100000 & wait"],
            "deploy": {"replicas": replicas, "placement": {"constraints": constraints}}}


def deploy(lab, folder, name, services, **more):
    (folder / "app.conf").write_text("conf\n")
    (folder / "compose.yaml").write_text(json.dumps({"services": services, **more}))
    assert "WARNING" not in swarm(lab, "deploy", name, cwd=folder).stderr.upper()


def nodes_of(lab, *names):
    return {lab.number_of(t["NodeID"]) for name in names for t in lab.running(name)}


def wait_elsewhere(lab, node, *names):
    wait_for("tasks on another node", lambda: all(nodes_of(lab, name) == {5 - node} for name in names), 60, 0.2)


def volumes_on(lab, node, stack):
    return [v for v in lab.docker("volume", "ls", "-q", node=node).stdout.split() if v.startswith(stack)]


def status(lab):
    return json.loads(swarm(lab, "status", "--format", "json", check=False).stdout)


def data_of(lab, name):
    return [item["Content"] for item in status(lab)["Data"]["Items"] if name in item["Services"]]


@pytest.mark.parametrize("node", [2, 3])
def test_group_starts_on_the_node_with_its_imported_volume(lab, tmp_path, node):
    stack = f"import{node}"
    (tmp_path / "rows").write_text("rows")
    subprocess.run(f"tar -cf - rows | {SWARM} -H unix://{lab.sock(1)} volume import node{node}/{stack}.db",
                   shell=True, cwd=tmp_path, check=True, timeout=30)
    wait_for("the report", lambda: f"{stack}.db" in str(lab.api("GET", f"/nodes/volumes/copies?unrecorded={stack}.")))
    deploy(lab, tmp_path, stack, {"a": service("./shared:/shared"),
                                  "b": {**service("./shared:/shared", "./db:/db:ro"), "depends_on": ["a"]}})
    assert nodes_of(lab, f"{stack}_a", f"{stack}_b") == {node}
    wait_content(lab, f"{stack}_b", "/db/rows", "rows")
    swarm(lab, "stack", "rm", "--detach=false", stack)
    wait_for("its removal", lambda: swarm(lab, "volume", "rm", f"node{node}/{stack}.db", check=False).returncode == 0)


@pytest.mark.parametrize("stack,on_stop", [("idle", ":"), ("dump", "echo saved >/data/dump")])
def test_drain_keeps_a_chain_together_and_moves_only_data(lab, tmp_path, stack, on_stop):
    names = [f"{stack}_{s}" for s in "abc"]
    deploy(lab, tmp_path, stack, {
        "a": service("./app.conf:/app.conf:ro", replicas=2, constraints=()),
        "b": service("./data:/data", on_stop=on_stop, constraints=()),
        "c": {**service("./app.conf:/app.conf", "./data:/data"), "depends_on": ["a", "b"]}})
    (node,) = nodes_of(lab, *names)
    wait_for("no data in the status", lambda: not data_of(lab, names[2]), every=0.2)
    try:
        assert stack not in swarm(lab, "node", "update", "--availability", "drain", f"node{node}").stderr
        wait_elsewhere(lab, node, *names)
        wait_content(lab, names[0], "/app.conf", "conf\n", "conf\n")
        assert (stack in swarm(lab, "volume", "moves").stdout) == (stack == "dump")
        if stack == "dump":
            wait_content(lab, names[2], "/data/dump", "saved\n")
        wait_for("the removal of the copies", lambda: not volumes_on(lab, node, stack), every=0.3)
    finally:
        swarm(lab, "node", "update", "--availability", "active", f"node{node}")
        swarm(lab, "stack", "rm", stack)
    wait_for("only data to remain", lambda: len(volumes_on(lab, 5 - node, stack)) == (stack == "dump"), every=0.3)
    if stack == "dump":  # or the next project with ./data would be asked whether it continues this one
        swarm(lab, "stack", "release", "dump", "dump.data")


def test_mount_that_becomes_read_only_keeps_what_its_task_writes_when_it_stops(lab, tmp_path):
    def deploy_with(suffix):
        deploy(lab, tmp_path, "ro", {"db": service("./db:/data" + suffix, on_stop="echo saved >/data/dump"),
                                     "web": service("./web:/data" + suffix), "api": service("./web:/data" + suffix)})
        return {name: lab.api("GET", f"/services/ro_{name}")["Spec"] for name in ("db", "web", "api")}

    for name in "db", "web":
        (tmp_path / name).mkdir()
    assert "swarm.volume-group" in deploy_with("")["web"]["Labels"]
    wait_for("no data in the status", lambda: not data_of(lab, "ro_db") + data_of(lab, "ro_web"), every=0.2)
    (tmp_path / "web/untracked").write_text("page")
    specs = deploy_with(":ro")
    assert "swarm.volume-group" not in specs["web"]["Labels"]
    assert deploy_with(":ro") == specs
    wait_content(lab, "ro_db", "/data/dump", "saved\n")
    wait_content(lab, "ro_web", "/data/untracked", "page")
    (node,) = nodes_of(lab, "ro_db")
    swarm(lab, "stack", "rm", "--detach=false", "ro")
    wait_for("only data to remain", lambda: volumes_on(lab, 2, "ro.") + volumes_on(lab, 3, "ro.") == ["ro.db"])
    wait_for("its removal", lambda: swarm(lab, "volume", "rm", f"node{node}/ro.db", check=False).returncode == 0)


def test_only_a_written_mount_waits_for_its_node(lab, tmp_path):
    swarm(lab, "node", "update", "--availability", "pause", "node3")
    deploy(lab, tmp_path, "out", {name: service(f"./{name}:/data") for name in ("web", "db", "late")})
    swarm(lab, "node", "update", "--availability", "active", "node3")
    with open(inside(lab.running("out_db")[0], "/data/rows"), "w"):
        wait_for("the report of the write", lambda: data_of(lab, "out_db") == ["data"], 3)
    late = inside(lab.running("out_late")[0], "/data/rows")
    lab.run("kill", 2, "swarmd")
    open(late, "w").close()
    lab.run("kill", 2, "all")
    wait_elsewhere(lab, 2, "out_web", "out_late")
    assert "it is on node2, which is down" in swarm(lab, "service", "ps", "--no-trunc", "out_db").stdout

    assert "volume-diverged" not in [p["Kind"] for p in status(lab)["Problems"]]
    lab.run("start", 2)
    wait_for("the wait", lambda: "node2 has other data" in swarm(lab, "service", "ps", "--no-trunc", "out_late").stdout)
    swarm(lab, "volume", "use", "node2/out.late")
    wait_content(lab, "out_late", "/data/rows", "")
    wait_for("the removal of the unwritten copy", lambda: len(volumes_on(lab, 2, "out")) == 2, every=0.3)
    swarm(lab, "stack", "rm", "out")


def test_tasks_wait_for_lost_data_until_the_volume_is_created(lab, tmp_path):
    deploy(lab, tmp_path, "gone", {"db": service("./data:/data")})
    (node,) = nodes_of(lab, "gone_db")
    (volume,) = volumes_on(lab, node, "gone")

    def write():
        wait_for("no data in the status", lambda: not data_of(lab, "gone_db"), every=0.2)
        with open(inside(lab.running("gone_db")[0], "/data/rows"), "w"):
            wait_for("the report of the write", lambda: data_of(lab, "gone_db") == ["data"], 3)

    write()
    swarm(lab, "service", "scale", "gone_db=0")
    wait_for("the removal", lambda: lab.docker("volume", "rm", volume, node=node, check=False).returncode == 0)
    swarm(lab, "service", "scale", "--detach", "gone_db=1")
    wait_for("the wait", lambda: "no longer has it" in swarm(lab, "service", "ps", "--no-trunc", "gone_db").stdout)
    lab.docker("volume", "create", volume, node=node)
    wait_for("the task", lambda: nodes_of(lab, "gone_db") == {node}, every=0.2)
    write()  # The volume has no label now.
    os.unlink(inside(lab.running("gone_db")[0], "/data/rows"))
    swarm(lab, "service", "scale", "gone_db=0")
    wait_for("the removal of the unwritten copy", lambda: not volumes_on(lab, node, "gone"), every=0.3)
    swarm(lab, "service", "scale", "gone_db=1")
    swarm(lab, "stack", "rm", "gone")


def test_health_check_reaches_its_own_task_during_an_update(lab, tmp_path):
    for version in "12":
        deploy(lab, tmp_path, "own", {"web": {
            "image": "busybox:1", "stop_grace_period": "0s", "networks": {"default": {"aliases": ["www"]}},
            "command": ["sh", "-c", f"echo {version} >/tmp/index.html; httpd -f -h /tmp"],
            "deploy": {"update_config": {"order": "start-first", "monitor": "1s"}},
            "healthcheck": {"interval": "1s", "test": " && ".join(
                f"wget -qO- http://{name}/ | grep {version}" for name in ("web", "www"))}}})
