# SPDX-License-Identifier: Apache-2.0
"""What a task writes to a VOLUME of its image stays with its slot. Until it does, the volume follows the image."""
import json
import os

import pytest

from helpers.cli import swarm
from helpers.lab import make_lab, wait_for
from helpers.project_folder import commit
from helpers.task_files import QUICK, inside, wait_content

# With $LAST, the task first writes when it is stopped or crashes, as Redis does.
RUN = """#!/bin/sh
end() { [ -z "$LAST" ] || [ -e /data/rows ] || echo jobs >/data/rows; exit 1; }
trap end TERM
touch /tmp/ready
until [ -e /tmp/crash ]; do sleep 0.1; done
rm /tmp/crash /tmp/ready # the next task of a project keeps the files
end
"""


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    lab = make_lab("slots", 2, managers=1)
    try:
        folder = tmp_path_factory.mktemp("image")
        (folder / "run").write_text(RUN)
        (folder / "run").chmod(0o755)
        for tag, version in ("1", 1), ("rebuilt", 1), ("2", 2), ("3", 3):
            (folder / "Dockerfile").write_text(
                f"FROM busybox:1\nCOPY run /bin/\nRUN mkdir /data && echo {version} >/data/version # {tag}\n"
                'VOLUME /data\nCMD ["run"]\n')
            swarm(lab, "build", "-q", "-t", f"queue:{tag}", folder)
        yield lab
    finally:
        lab.down()


@pytest.fixture(autouse=True)
def clean(lab):
    yield
    for service in lab.api("GET", "/services"):
        lab.api("DELETE", f"/services/{service['ID']}")
    for node in 1, 2:
        set_availability(lab, node, "active")
        # The deploy of another stack with the same service would be refused as a rename.
        wait_for("the end of the tasks", lambda: not lab.api("GET", "/containers/json?all=1", node=node))
        for volume in lab.api("GET", "/volumes", node=node)["Volumes"]:
            lab.api("DELETE", f"/volumes/{volume['Name']}", node=node)
    wait_for("the nodes' reports", lambda: not swarm(lab, "volume", "ls", "--all-nodes").stdout.splitlines()[1:])


def set_availability(lab, node, availability):
    swarm(lab, "node", "update", "--availability", availability, f"node{node}")


def next_task(lab, name, but_not=None, node=None):
    """Waits until the script of the only running task has set its trap."""
    def check():
        tasks = lab.running(name)
        if len(tasks) != 1 or tasks[0]["ID"] == but_not or node not in (None, lab.number_of(tasks[0]["NodeID"])):
            return None
        return os.path.exists(inside(tasks[0], "/tmp/ready")) and tasks[0]
    return wait_for(f"a new task of {name}", check, 60)


def write(task, path, text=""):
    with open(inside(task, path), "w") as f:
        f.write(text)


def volumes(lab, name):
    return swarm(lab, "volume", "ls", "--all-nodes", "-q", "-f", f"name={name}.").stdout.split()


class Stack:
    def __init__(self, lab, name):
        self.lab, self.stack, self.service = lab, name, f"{name}_queue"

    def deploy(self, image="queue:1", **variables):
        service = {"image": image, "environment": variables, "deploy": {
            "update_config": {"monitor": "1ms"}, "restart_policy": {"delay": "10ms"}}}
        return swarm(self.lab, "deploy", "-f", "-", self.stack, stdin=json.dumps({"services": {"queue": service}}),
                     timeout=60)

    def remove(self):
        swarm(self.lab, "stack", "rm", self.stack)


class Api:
    def __init__(self, lab, name):
        self.lab, self.service = lab, name

    def deploy(self, **variables):
        container = {"Image": "queue:1", "Env": [f"{key}={value}" for key, value in variables.items()]}
        if any(s["Spec"]["Name"] == self.service for s in self.lab.api("GET", "/services")):
            self.lab.update(self.service, lambda spec: spec["TaskTemplate"].update(ContainerSpec=container))
        else:
            self.lab.create(self.service, ContainerSpec=container)

    def remove(self):
        self.lab.api("DELETE", f"/services/{self.service}")


def start_on_node2(lab, app, **variables):
    set_availability(lab, 1, "pause")
    app.deploy(**variables)
    task = next_task(lab, app.service)
    set_availability(lab, 1, "active")
    return task


def replace(lab, app, task, event, **variables):
    """Returns the next task, which must have the data."""
    if event == "crash":
        write(task, "/tmp/crash")
    elif event == "variable":
        app.deploy(**variables, CHANGED="1")
    elif event == "drain":
        set_availability(lab, 2, "drain")
    else:
        app.remove()
        app.deploy(**variables)
    task = next_task(lab, app.service, but_not=task["ID"], node=1 if event == "drain" else 2)
    with open(inside(task, "/data/rows")) as f:
        assert (event, f.read()) == (event, "jobs\n")
    return task


@pytest.mark.parametrize("client", [Stack, Api])
def test_written_volume_stays_with_its_slot(lab, client):
    app = client(lab, client.__name__.lower())
    task = start_on_node2(lab, app)
    write(task, "/data/rows", "jobs\n")
    for event in "crash", "variable", "removal", "drain":
        task = replace(lab, app, task, event)
    wait_for("a single copy", lambda: volumes(lab, app.service) == [f"node1/{app.service}.data.1"], every=0.3)
    items = json.loads(swarm(lab, "status", "--format", "json", check=False).stdout)["Data"]["Items"]
    assert [item["Name"] for item in items if app.service in item["Services"]] == [f"{app.service}.data.1"]


@pytest.mark.parametrize("client, event", [(Api, "crash"), (Api, "variable"), (Api, "removal"), (Api, "drain"),
                                           (Stack, "variable"), (Stack, "removal")])
def test_volume_that_is_first_written_at_the_end_of_its_task_stays(lab, client, event):
    app = client(lab, f"{client.__name__.lower()}-{event}")
    replace(lab, app, start_on_node2(lab, app, LAST="1"), event, LAST="1")


def test_global_service_and_job_keep_theirs(lab):
    swarm(lab, "service", "create", *QUICK, "--name=agent", "--mode=global", "queue:1", "sh", "-c",
          "echo run >>/data/log; exec sleep 100000")
    wait_content(lab, "agent", "/data/log", "run\n", "run\n")
    swarm(lab, "service", "update", "--detach", "--force", "agent")
    wait_content(lab, "agent", "/data/log", "run\nrun\n", "run\nrun\n")
    swarm(lab, "service", "create", "--detach", "--no-resolve-image", "--name=job", "--mode=replicated-job",
          "--restart-delay=10ms", "--mount=target=/state", "busybox:1", "sh", "-c",
          "echo run >>/state/log; test $(wc -l </state/log) = 3")
    wait_for("the third run", lambda: any(t["Status"]["State"] == "complete" for t in lab.tasks("job")), 60)
    assert len(lab.tasks("job")) == 3


def test_overlapping_runs_of_a_job_share_its_volume_on_one_node(lab):
    swarm(lab, "service", "create", "--detach", "--no-resolve-image", "--name=tick", "--mode=replicated-job",
          "--cron=*/3 * * * * *", "--cron-overlap=allow", "--stop-grace-period=10ms", "queue:1", "sh", "-c",
          "echo run >>/data/log; exec sleep 100")

    def sharing():
        tasks = [task for task in lab.tasks("tick") if task["Status"]["State"] == "running"]
        return len({os.stat(inside(task, "/data/log")).st_ino for task in tasks}) <= len(tasks) - 2 and tasks
    (node,) = {task["NodeID"] for task in wait_for("three runs with one volume", sharing, 60)}
    assert volumes(lab, "tick")
    wait_for("the reason why a drain waits", lambda: "the job tick is using the volume" in swarm(
        lab, "node", "update", "--availability=drain", "--wait", "--wait-timeout=1s", node, fails=True).output, 60)
    swarm(lab, "service", "stop", "tick")
    swarm(lab, "node", "update", "--availability=drain", "--wait", node)


def test_deploy_says_if_the_volume_hides_changed_files_of_the_image(lab):
    app = Stack(lab, "site")
    app.deploy()
    write(next_task(lab, app.service), "/data/rows", "jobs\n")
    wait_for("the named volume", lambda: volumes(lab, app.service), every=0.2)
    assert "hides" not in app.deploy("queue:rebuilt").stderr
    assert "changed its files in /data, but volume site_queue.data.1 hides them" in app.deploy("queue:2").stderr
    wait_content(lab, app.service, "/data/version", "1\n")
    swarm(lab, "service", "update", "--detach", "--force", "--label-add=swarm.mount./data=disposable", app.service)
    wait_content(lab, app.service, "/data/version", "2\n")


def test_unwritten_volume_follows_the_image_and_fails_over(lab):
    start_on_node2(lab, Api(lab, "web"))
    for version, order in (2, "stop-first"), (3, "start-first"):
        swarm(lab, "service", "update", "--detach", "--no-resolve-image", "--update-order", order,
              "--constraint-add=node.hostname==node2", f"--image=queue:{version}", "web")
        wait_content(lab, "web", "/data/version", f"{version}\n")
    swarm(lab, "service", "update", "--detach", "--constraint-rm=node.hostname==node2", "web")
    assert [lab.number_of(task["NodeID"]) for task in lab.running("web")] == [2]
    lab.run("kill", 2, "all")
    try:
        wait_for("the task on node1", lambda: 1 in [lab.number_of(t["NodeID"]) for t in lab.running("web")], 60)
    finally:
        lab.run("start", 2)
    wait_for("node2", lambda: all(node["Status"]["State"] == "ready" for node in lab.api("GET", "/nodes")), 60)
    assert volumes(lab, "web") == []


def test_what_tasks_write_survives_a_deploy_unless_the_mount_exposes_a_build(lab, tmp_path):
    paths = "/data", "/var/cache/bind", "/var/log/app", "/tmp", "/app/media", "/app/storage"

    def deploy(release, volumes):
        commit(tmp_path, {
            "Dockerfile": "FROM busybox:1\nCOPY storage /app/storage\n"
                          f"RUN mkdir /app/vendor /app/media && echo {release} >/app/vendor/version\n{volumes}\n",
            "storage/sample": "sample\n",
            "compose.yaml": json.dumps({"services": {"web": {
                "build": ".", "command": ["sleep", "1000"], "stop_grace_period": "0s",
                "volumes": [".:/app", "/app/vendor", "/app/media", "/app/storage"]}}})})
        swarm(lab, "deploy", "kept", cwd=tmp_path)
        return lab.running("kept_web")[0]

    task = deploy(1, "VOLUME /data /var/cache/bind /var/log/app /tmp /unwritten")
    for path in *paths, "/app/vendor":
        write(task, f"{path}/row", "row")
    for release in 2, 3:  # as from redis:7 to redis:8
        task = deploy(release, "")
        assert [path for path in (*paths, "/app/vendor") if os.path.exists(inside(task, f"{path}/row"))] == list(paths)
        wait_content(lab, "kept_web", "/app/vendor/version", f"{release}\n")
        assert not os.path.exists(inside(task, "/unwritten"))
