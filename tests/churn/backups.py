# SPDX-License-Identifier: Apache-2.0
"""Backups to a REST server and restores of volumes, and the checks that they have the data and leave nothing paused."""
import glob
import os
import subprocess
import time

from actions import action
from cluster import NODES, read
from helpers import snapshots
from workload import set_up

IDLE_S = 600  # until a node removes a local copy whose client has died
COPY = "restored"
SAVED = set()  # the records that were acknowledged before the last complete backup began
EXPECTED = set()  # those that the volume COPY must have
CLIENTS = []  # of backups that run beside other actions


def start(c):
    server = snapshots.RestServer(c.lab, snapshots.quick_repository(f"{c.folder}/restic"), port=8091)
    set_up(c, "snapshot", "schedule", "--env-file=-", f"--cron={snapshots.NEVER}", "--keep=2", server.url,
           stdin=f"RESTIC_PASSWORD={snapshots.PASSWORD}\n".encode())


def copies(c):
    return [(node, path) for node in NODES for path in glob.glob(f"{c.state_dir(node)}/volumes/{COPY}/_data")]


def active_restores(c):
    return [r for r in c.get("/nodes/volumes/restores") if r["Stage"] not in ("complete", "failed")]


@action(2)
def back_up(c):
    records = set(c.records)
    c.swarm("snapshot", "create")
    SAVED.update(records)
    c.counts["backups"] += 1


@action(2)
def restore_volume(c):
    """Under another name, because the other checks expect every record in the volume itself."""
    if not copies(c) and not active_restores(c):
        EXPECTED.update(SAVED)
        c.swarm("volume", "restore", "--detach", f"--name={COPY}", f"--node=node{c.pick(*NODES)}", "data")


@action(2)
def back_up_in_background(c):
    if all(client.poll() is not None for client in CLIENTS):
        CLIENTS[:] = [subprocess.Popen(["timeout", "120", *c.argv(("snapshot", "create"))],
                                       stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)]


def violations(c):
    """Also removes a restored volume when it has been checked."""
    if active_restores(c) or any(client.poll() is None for client in CLIENTS):
        yield "a backup or a restore is in progress"
        return
    for node in NODES:
        for path in glob.glob(f"{c.state_dir(node)}/volumes/.new-.*"):
            if time.time() - os.stat(path).st_mtime > IDLE_S:
                yield f"{path} is left over"
        for container in c.get("/containers/json", node):
            if container["State"] == "paused" and container["Names"][0].startswith("/database."):
                yield f"node{node}: {container['Names'][0]} is still paused"
    for node, path in copies(c):
        missing = EXPECTED - set(read(f"{path}/records").split())
        assert not missing, f"the restored volume on node{node} lacks the records {missing}"
        c.swarm("volume", "rm", COPY, node=node)
        c.counts["restores"] += 1
