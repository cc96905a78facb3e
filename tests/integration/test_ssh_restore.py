# SPDX-License-Identifier: Apache-2.0
"""A restore over SSH: machine 3 makes a backup, which a laptop restores on the empty machines 1 and 2."""
import pathlib

import pytest

from helpers import snapshots, ssh_lab
from helpers.cli import swarm
from helpers.task_files import QUICK, inside

lab, machines = ssh_lab.lab, ssh_lab.machines  # fixtures
pytestmark = pytest.mark.slow


def test_restore_installs_the_hosts_and_continues_with_one_more(lab, machines):
    machines.client(f"cd /mnt/share/current; swarm init ann@{lab.ip(3)}")
    lab.images("busybox", node=3)
    machines.sh(3, "echo rows >$(swarm volume inspect -f '{{.Mountpoint}}' $(swarm volume create db))/file")
    swarm(lab, "service", "create", *QUICK, "--name", "db", "--mount", "source=db,target=/data",
          "busybox:1", "sleep", "100000", node=3)
    lab.wait_running("db", 1, node=3)
    snapshots.quick_repository(machines.share / "repository")
    (machines.share / "recovery.key").write_text(snapshots.schedule(lab, "/mnt/share/repository", node=3))
    snapshots.create(lab, node=3)

    restore = f"cd /mnt/share/current; swarm snapshot restore --key-file ../recovery.key ann@{lab.ip(1)}"
    assert "has not finished" in machines.client(f"{restore} --map node3=node2", status=1)
    assert "Nothing is held" in machines.client(f"{restore} ann@{lab.ip(2)} --map node3=node2 --take-over")
    assert [machines.sh(i, "grep -c Accepted /var/log/sshd") for i in (1, 2)] == ["2\n", "1\n"]  # once per command
    assert machines.client("ls /tmp") == ""
    task, = lab.wait_running("db", 1)
    assert pathlib.Path(inside(task, "/data/file")).read_text() == "rows\n"
    nodes = ssh_lab.nodes(lab)
    assert task["NodeID"] == nodes["node2"]["ID"]
    assert {name: (n["Spec"]["Role"], n["Spec"]["Labels"]["swarm.ssh"]) for name, n in nodes.items()} == {
        f"node{i}": ("manager", f"ann@{lab.ip(i)}") for i in (1, 2)}
    assert "db" in machines.client(f"swarm -H ssh://ann@{lab.ip(2)}/run/swarm/swarm.sock service ls")
    assert machines.client("swarm context show") == f"{lab.ip(1)}\n"
