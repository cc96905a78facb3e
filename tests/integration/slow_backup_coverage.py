# SPDX-License-Identifier: Apache-2.0
"""Backups and restores that need a cluster of their own. It has the manager node1 and the worker node2."""
import os
import pathlib
import subprocess

from helpers import snapshots
from helpers.cli import SWARM, swarm
from helpers.lab import Lab, wait_for
from helpers.task_files import inside


def restore_on_two_machines(lab, key):
    with subprocess.Popen(["timeout", "120", SWARM, "-H", "unix://" + lab.sock(3), "snapshot", "restore", "--key-file",
                           key, "--nodes", "2"]) as client:
        wait_for("the restored state", lambda: lab.api("GET", "/restore", node=3), 60)
        swarm(lab, "join", "--token", lab.api("GET", "/swarm", node=3)["JoinTokens"]["Worker"], lab.ip(3), node=4)
    assert client.returncode == 0


def test_replacement_of_a_worker_gets_its_hook_its_folder_and_its_replica(tmp_path):
    lab, own = Lab("coverage2"), tmp_path / "own"
    lab.env["SWARMD_HOOK_DIR"] = str(own / "hooks")
    try:
        lab.up(4, join=False)
        for i in range(1, 5):
            lab.run("exec", i, "--", "sh", "-ec", f"mkdir -p {own} {tmp_path}/{i}/data {tmp_path}/{i}/hooks; "
                    f"mount --bind {tmp_path}/{i} {own}")
        (tmp_path / "2/data/file").write_text("of node2")
        (tmp_path / "2/hooks/route").write_text("#!/bin/sh\n")
        (tmp_path / "2/hooks/route").chmod(0o755)
        swarm(lab, "init", "--advertise-addr", lab.ip(1))
        swarm(lab, "join", "--token", lab.api("GET", "/swarm")["JoinTokens"]["Worker"], lab.ip(1), node=2)
        lab.images("busybox")
        swarm(lab, "node", "update", "--availability", "pause", "node1")
        swarm(lab, "service", "create", "--detach", "--name", "shop", "--label", "swarm.mount./data=backup",
              "--mount", f"type=bind,source={own}/data,target=/data", "busybox:1", "sleep", "100000")
        lab.wait_running("shop", 1)
        swarm(lab, "node", "update", "--availability", "active", "node1")
        with snapshots.RestServer(lab, snapshots.quick_repository(tmp_path / "repository")) as server:
            (tmp_path / "key").write_text(snapshots.schedule(lab, server.url))
            snapshots.create(lab)
            restore_on_two_machines(lab, tmp_path / "key")
        task, = lab.wait_running("shop", 1, node=3)
        assert pathlib.Path(inside(task, "/data/file")).read_text() == "of node2"
        assert [os.listdir(tmp_path / f"{i}/data") for i in (3, 4)] == [[], ["file"]]
        assert [os.listdir(tmp_path / f"{i}/hooks") for i in (3, 4)] == [[], ["route"]]
        assert lab.api("GET", "/restore", node=3)["Missing"] == []
    finally:
        lab.down()


def test_backups_repeat_the_volume_of_a_removed_node_until_it_is_restored(tmp_path):
    lab = Lab("coverage3")

    def rows(node):
        return pathlib.Path(inside(lab.wait_running("db", 1, node=node)[0], "/data/rows"))

    try:
        lab.up(3, join=False)
        swarm(lab, "init", "--advertise-addr", lab.ip(1))
        swarm(lab, "join", "--token", lab.api("GET", "/swarm")["JoinTokens"]["Worker"], lab.ip(1), node=2)
        lab.images("busybox")
        swarm(lab, "node", "update", "--availability", "pause", "node1")
        swarm(lab, "service", "create", "--detach", "--name", "db", "--mount", "source=data,target=/data",
              "busybox:1", "sleep", "100000")
        rows(1).write_text("order 1")
        swarm(lab, "node", "update", "--availability", "active", "node1")
        with snapshots.RestServer(lab, snapshots.quick_repository(tmp_path / "repository")) as server:
            (tmp_path / "key").write_text(snapshots.schedule(lab, server.url))
            snapshots.create(lab)
            lab.run("kill", 2, "swarmd", "KILL")
            swarm(lab, "node", "rm", "--force", "node2")
            for _ in range(2):
                assert "its node was removed" in swarm(lab, "snapshot", "create", fails=True).output
            assert [b["State"] for b in snapshots.backups(lab)] == ["partial", "partial", "complete"]

            swarm(lab, "snapshot", "restore", "--key-file", tmp_path / "key", node=3)
            assert rows(3).read_text() == "order 1"
            swarm(lab, "volume", "restore", "data")
            assert rows(1).read_text() == "order 1"
            snapshots.create(lab)
    finally:
        lab.down()
