# SPDX-License-Identifier: Apache-2.0
"""A mount without data does not tie a task to its node: the task fails over without any command or label."""
import json
import os
import pathlib
import signal
import time

import pytest

from helpers.cli import swarm
from helpers.lab import wait_for
from helpers.node_folders import lab_with_folders
from helpers.project_folder import commit
from helpers.task_files import QUICK, inside, wait_content

IMAGE = "FROM busybox:1\nRUN mkdir /data && echo sample >/data/sample\nVOLUME /data /var/log/app\n"
DISPOSABLE = "--label", "swarm.mount./data=disposable"
READ, WRITE = "cat /data/* || true", "echo rows >/data/rows"


@pytest.fixture
def lab(tmp_path):
    with lab_with_folders("nodata", 2, tmp_path) as made:
        yield made


def command(script):
    return ["sh", "-ec", f"{script}; touch /ready; exec sleep 100000"]


def create_services(lab, folder):
    """Returns their names."""
    def bind(name, *options):
        for node in "12":
            (folder / node / name).mkdir()
            (folder / node / name / "init.sql").write_text("select 1\n")
        return "--mount", ",".join([f"type=bind,source={folder}/own/{name},target=/data", *options])

    services = {
        "read-only-volume": (READ, "--mount", "source=read-only,target=/data,readonly", "busybox:1"),
        "read-only-folder": (READ, *bind("read-only", "readonly"), "busybox:1"),
        "unwritten-image-volume": (READ, "app:1"),
        "unwritten-sourceless": (READ, "--mount", "target=/data", "busybox:1"),
        "unwritten-folder": (READ, *bind("unwritten"), "busybox:1"),
        "temporary-tmpfs": (WRITE, "--mount", "type=tmpfs,target=/data", "busybox:1"),
        "temporary-image-volume": ("echo page >/var/log/app/page", "app:1"),
        "temporary-sourceless": ("echo page >/tmp/page", "--mount", "target=/tmp", "busybox:1"),
        "logs-volume": ("echo GET >/var/log/web/access", "--mount", "source=logs,target=/var/log/web", "busybox:1"),
        "disposable-volume": (WRITE, *DISPOSABLE, "--mount", "source=disposable,target=/data", "busybox:1"),
        "disposable-image-volume": (WRITE, *DISPOSABLE, "app:1"),
        "disposable-folder": (WRITE, *DISPOSABLE, *bind("disposable"), "busybox:1"),
    }
    for name, (script, *arguments) in services.items():
        swarm(lab, "service", "create", *QUICK, "--restart-delay", "10ms", "--name", name, *arguments, *command(script))
    return list(services)


def deploy_project(lab, folder):
    """Returns the names of its services."""
    def service(script, mount, **labels):
        return {"image": "busybox:1", "command": command(script), "stop_grace_period": "0s", "volumes": [mount],
                "deploy": {"labels": labels, "update_config": {"monitor": "1ms"}}}

    services = {"read-only": service(READ, "./read-only:/data:ro"),
                "unwritten": service(READ, "./unwritten:/data"),
                "sourceless": service(READ, "/data"),
                "disposable": service(WRITE, "./disposable:/data", **{"swarm.mount./data": "disposable"})}
    commit(folder, {"compose.yaml": json.dumps({"services": services}),
                    **{f"{name}/conf": "conf\n" for name in ("read-only", "unwritten", "disposable")}})
    swarm(lab, "deploy", "project", cwd=folder)
    return [f"project_{name}" for name in services]


def nodes_of(lab, name):
    return [lab.number_of(task["NodeID"]) for task in lab.running(name)]


@pytest.mark.parametrize("event", ["outage", "drain"])
def test_tasks_without_data_fail_over_by_themselves(lab, tmp_path, event):
    swarm(lab, "build", "-q", "-t", "app:1", "-", stdin=IMAGE)
    swarm(lab, "node", "update", "--availability", "pause", "node1")
    names = create_services(lab, tmp_path) + deploy_project(lab, tmp_path / "project")
    swarm(lab, "service", "create", *QUICK, "--name", "db", "--mount", "source=db,target=/data", "busybox:1",
          *command(WRITE))
    for name in *names, "db":
        wait_content(lab, name, "/ready", "")
        assert nodes_of(lab, name) == [2]
    swarm(lab, "node", "update", "--availability", "active", "node1")

    if event == "outage":
        lab.run("kill", 2, "all")
    else:
        swarm(lab, "node", "update", "--availability", "drain", "--wait", "--wait-timeout", "120s", "node2")
    for name in names:
        wait_for(f"{name} on node1", lambda: nodes_of(lab, name) == [1], 60)
        wait_content(lab, name, "/ready", "")

    # For comparison, the service with data waits or is moved.
    if event == "outage":
        wait_for("db to wait", lambda: "volume db" in swarm(lab, "service", "ps", "--no-trunc", "db").stdout)
    else:
        wait_for("db on node1", lambda: nodes_of(lab, "db") == [1], 60)
    moves = swarm(lab, "volume", "moves").stdout.splitlines()[1:]
    assert len(moves) == (event == "drain"), moves
    problems = json.loads(swarm(lab, "status", "--format", "json", check=False).stdout)["Problems"] or []
    assert [p for p in problems if p["Kind"] in ("volume-diverged", "drain-blocked")] == []


def test_sites_with_bytecode_and_logs_answer_again_within_ten_seconds(lab, tmp_path):
    def site(port, script, *mounts):
        return {"image": "busybox:1", "command": ["sh", "-ec", f"{script}; exec httpd -f -h /app"],
                "stop_grace_period": "0s", "volumes": mounts, "ports": [f"{port}:80"]}

    compiles = "mkdir -p /app/shop/__pycache__; cp /bin/busybox /app/shop/__pycache__/views.cpython-313.pyc"
    logs = "echo GET >>/var/log/nginx/access.log"
    stacks = {"python": {"web": site(8001, compiles, ".:/app")},
              "nginx": {"web": site(8002, logs, "./index.html:/app/index.html:ro", "./logs:/var/log/nginx")},
              # Here ./logs is a part of the volume of the whole project.
              "both": {"app": site(8003, compiles, ".:/app"),
                       "web": site(8004, logs, ".:/app:ro", "./logs:/var/log/nginx")}}
    swarm(lab, "node", "update", "--availability", "pause", "node1")
    for name, services in stacks.items():
        commit(tmp_path / name, {"compose.yaml": json.dumps({"services": services}), "index.html": "hello\n",
                                 "shop/views.py": "pass\n", "logs/.gitkeep": ""})
        swarm(lab, "deploy", cwd=tmp_path / name)
    swarm(lab, "node", "update", "--availability", "active", "node1")
    wait_for("the report of the logs", lambda: "node2/nginx.logs" in swarm(
        lab, "volume", "ls", "--all-nodes", "-q").stdout)
    time.sleep(2)  # a write that ties is reported within this time

    lab.run("kill", 2, "all")
    died = time.monotonic()
    for port in range(8001, 8005):
        wait_for(f"an answer on port {port}", lambda: lab.get(1, port, seconds=1) == "hello\n", 30)
    print(f"all sites answer after {time.monotonic() - died:.1f} s")
    assert time.monotonic() - died < 10

    tasks = {task["ID"] for name in ("nginx_web", "both_web") for task in lab.running(name)}
    lab.run("start", 2)
    wait_for("the end of the old tasks", lambda: not lab.api("GET", "/containers/json", node=2), 60)
    wait_for("no problems", lambda: not lab.api("GET", "/problems")["Problems"], 30)
    time.sleep(3)  # the node removes unwritten volumes
    assert tasks == {task["ID"] for name in ("nginx_web", "both_web") for task in lab.running(name)}
    for volume, path in ("nginx.logs", "files/access.log"), ("both.", "files/logs/access.log"):
        [found] = [v for v in lab.api("GET", "/volumes", node=2)["Volumes"] if v["Name"].startswith(volume)]
        assert pathlib.Path(found["Mountpoint"], path).read_text() == "GET\n"


def test_cache_is_named_once_and_a_write_at_the_failure_is_reported_later(lab, tmp_path):
    def deploy():
        return swarm(lab, "deploy", cwd=tmp_path / "shop").stdout

    def status():
        return " ".join(swarm(lab, "status", check=False).stdout.split())

    service = {"image": "busybox:1", "command": command("true"), "stop_grace_period": "0s", "volumes": ["/data"]}
    commit(tmp_path / "shop", {"compose.yaml": json.dumps({"services": {"cache": service, "late": service}})})
    label = "swarm.mount./data=disposable for shop_cache"
    swarm(lab, "node", "update", "--availability", "pause", "node1")
    assert label not in deploy()
    cache, late = (pathlib.Path(inside(lab.running(name)[0], "/data/dump")) for name in ("shop_cache", "shop_late"))
    cache.write_text("dump")
    wait_for("the label in the status", lambda: label in status())
    assert label in deploy()
    assert label not in deploy()

    swarm(lab, "node", "update", "--availability", "active", "node1")
    os.kill(lab.pid("swarmd", 2), signal.SIGSTOP)  # so that the write is not reported
    late.write_text("rows")
    lab.run("kill", 2, "all")
    wait_for("the empty start", lambda: nodes_of(lab, "shop_late") == [1])
    said = wait_for("the advice", lambda: "=disposable shop_cache" in (text := status()) and text)
    assert said.index("=disposable shop_cache") < said.index("--empty") and "restore" not in said
    assert said.count("--empty") == 1
    lab.run("start", 2)
    wait_for("the late write", lambda: "swarm volume use node2/shop_late.data.1" in status(), 60)
