# SPDX-License-Identifier: Apache-2.0
"""A stack with all kinds of mounts, the commands that could lose its data, and the check that none has.

Each task that starts appends its ID to its data, and then to a file in a folder that all nodes share. The nodes of a
lab also see the same files in a bind mount, so a task records its node there instead."""
import json
import os
import time
from collections.abc import Iterator
from typing import Any

from actions import action
from cluster import NODES, Cluster, log, read
from workload import IMAGES

STACK = "ledger"
SCRIPT = "echo $$TASK >>/data/$$NAME && echo $$TASK $$NODE >>/witness/$$NAME && exec server"
STATE: dict[str, int] = {"generation": 0, "deployed": 0, "name": 0, "replicas": 1, "version": 0}


def folder(c: Cluster, name: str) -> str:
    path = f"{c.folder}/{STACK}{STATE['generation']}/{name}"
    os.makedirs(path, exist_ok=True)
    return path


def service(c: Cluster, name: str, data: str, replicas: int, *labels: str) -> dict[str, object]:
    return {"image": IMAGES[STATE["version"] % 2], "command": ["sh", "-c", SCRIPT], "stop_grace_period": "2s",
            "environment": ["TASK={{.Task.ID}}", "NODE={{.Node.Hostname}}", f"NAME={name}.{{{{.Task.Slot}}}}"],
            "networks": ["common"], "tmpfs": ["/scratch"],
            "volumes": [f"{data}:/data", f"{folder(c, 'witness')}:/witness", "/anonymous"],
            "deploy": {"replicas": replicas,
                       "labels": ["swarm.mount./witness=shared", "swarm.exclusive=false", *labels],
                       "placement": {"constraints": ["node.labels.disk!=none"]}, "restart_policy": {"delay": "1s"},
                       "update_config": {"monitor": "1s", "failure_action": "continue"}}}


def deploy(c: Cluster, *options: str) -> None:
    prefix, wait = f"{STACK}{STATE['generation']}", "swarm.lost-volume=wait"
    text = json.dumps({
        "services": {f"db{STATE['name']}": service(c, "db", "db", 1),
                     "shards": service(c, "shards", "shard", STATE["replicas"]),
                     "files": service(c, "folder-files", folder(c, "files"), 1, wait),
                     "bound": service(c, "folder-bound", "bound", 1, wait),
                     "cache": service(c, "cache", "cache", 1, wait, "swarm.mount./data=disposable")},
        "volumes": {"db": {"name": f"{prefix}-db"}, "shard": {"name": prefix + "-{{.Task.Slot}}"},
                    "cache": {"name": f"{prefix}-cache"},
                    "bound": {"name": f"{prefix}-bound",
                              "driver_opts": {"type": "none", "o": "bind", "device": folder(c, "bound")}}},
        "networks": {"common": {"external": True}}})
    log(f"{STACK}: {STATE}")
    STATE["deployed"] = 1
    c.swarm("stack", "deploy", "--detach", *options, "-c", "-", STACK, stdin=text.encode())


def running(c: Cluster, name: str) -> list[dict[str, Any]]:
    found = c.services().get(f"{STACK}_{name}")
    return [t for t in c.get("/tasks") if found and t.get("ServiceID") == found["ID"] and
            t["Status"]["State"] == "running"]


@action(3)
def update_or_scale_ledger(c: Cluster) -> None:
    STATE.update(replicas=c.pick(0, 1, 2, 3), version=STATE["version"] + c.pick(0, 1))
    deploy(c, "--prune")


@action(2)
def rename_ledger(c: Cluster) -> None:
    deploy(c, "--prune")
    STATE["name"] += 1
    deploy(c)
    time.sleep(1)
    assert not running(c, f"db{STATE['name']}"), "the renamed service runs while the old one exists"
    deploy(c, "--prune")


@action(2)
def relabel_node(c: Cluster) -> None:
    c.swarm("node", "update", f"--label-add=disk={c.pick('none', 'ssd')}", f"node{c.pick(*NODES)}")


@action(3)
def prune_volumes(c: Cluster) -> None:
    c.swarm("volume", "prune", "--all", "--force", node=c.pick(*sorted(set(NODES) - c.unreachable)))


def allow_convergence(c: Cluster) -> None:
    for node in c.get("/nodes"):
        if node["Spec"]["Labels"].get("disk") == "none":
            c.swarm("node", "update", "--label-rm=disk", node["ID"])
    if STATE["deployed"]:
        deploy(c, "--prune")


def violations(c: Cluster) -> Iterator[str]:
    """No action asks for data to be given up, and no fault lasts as long as a task waits."""
    checked = {f"db{STATE['name']}": "db", "shards": "shards", "files": "folder-files", "bound": "folder-bound"}
    for name, label in checked.items() if STATE["deployed"] else ():
        tasks = running(c, name)
        if sorted(t["Slot"] for t in tasks) != list(range(1, len(tasks) + 1)):
            yield f"{name} has kept the slots {[t['Slot'] for t in tasks]}"
        for task in tasks:
            file = f"{label}.{task['Slot']}"
            starts = dict(line.split() for line in read(f"{folder(c, 'witness')}/{file}").splitlines())
            data = read(f"/proc/{task['Status']['ContainerStatus']['PID']}/root/data/{file}").split()
            if task["ID"] not in starts or set(starts) - set(data):
                yield f"{file} has the writes of {data}, but these tasks have written: {starts}"
            if label.startswith("folder") and len(set(starts.values())) > 1:
                yield f"{file} has left its folder: {starts}"
            c.counts["checked mounts"] += 1


def remove(c: Cluster) -> Iterator[str]:
    """Removes the stack and its data. Yields a message for each node whose volumes cannot be removed yet."""
    if STATE["deployed"]:
        STATE.update(deployed=0, generation=STATE["generation"] + 1)
    if names := [name for name in c.services() if name.startswith(STACK)]:
        c.swarm("service", "rm", *names)
    for node in NODES:
        names = [v["Name"] for v in c.get("/volumes", node)["Volumes"] if v["Name"].startswith(STACK)]
        if names and not c.attempt("volume", "rm", *names, node=node):
            yield f"node{node}: volume rm fails for one of {names}"
