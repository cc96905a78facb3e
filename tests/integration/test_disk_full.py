# SPDX-License-Identifier: Apache-2.0
"""A node whose disk is full: what it cannot do it says, and others or later attempts can."""
import os

import pytest

from conftest import make_lab, wait_for
from registries import Registry

# The node's state on a disk of its own that is small enough to be filled.
SMALL_DISK = """set -e
cd "$1"
tar -cf "/run/$2.tar" --one-file-system .
mount -t tmpfs -o "size=${3:-64m}" swarm-test "$1"
cd "$1"
tar -xf "/run/$2.tar"
rm "/run/$2.tar" """


@pytest.fixture(scope="module")
def lab():
    """Node 2 has a small disk."""
    lab = make_lab("disk", 2, managers=1)
    try:
        lab.run("kill", 2, "all")
        lab.run("exec", 2, "--", "sh", "-c", SMALL_DISK, "sh", f"/var/lib/swarm-lab/{lab.name}/2", lab.name)
        lab.run("start", 2)
        yield lab
    finally:
        lab.down()


def test_node_with_a_full_disk_gets_no_tasks_until_there_is_room(lab):
    state = f"/var/lib/swarm-lab/{lab.name}/2"
    on_2 = {"Placement": {"Constraints": ["node.hostname==node2"]}}
    lab.create("first", **on_2)
    lab.wait_running("first", 1)  # the image is there now
    lab.run("exec", 2, "--", "dd", "if=/dev/zero", f"of={state}/filler", "bs=4k", check=False)
    wait_for("the problem", lambda: "is full" in lab.api("GET", "/nodes/node2")["Status"].get("Message", ""))
    lab.create("second", **on_2)
    wait_for("the reason", lambda: [t for t in lab.tasks("second") if "disk-full" in t["Status"].get("Err", "")])
    lab.run("exec", 2, "--", "rm", f"{state}/filler")
    lab.wait_running("second", 1)
    lab.wait_running("first", 1)


@pytest.mark.slow
def test_pull_that_fills_the_disk_leaves_no_partial_files(lab, tmp_path):
    registry = Registry(lab, str(tmp_path), node=2)
    partial = f"/var/lib/swarm-lab/{lab.name}/2/image/partial"
    try:
        registry.image("large", "1", *({f"f{i}": os.urandom(25 << 20)} for i in range(3)))
        registry.image("small", "1", {"f": b"x"})
        r = lab.docker("pull", "localhost:5000/large:1", node=2, check=False)
        assert "the disk is too full for the image" in r.stderr, r.stderr
        wait_for("the room", lambda: not lab.run("exec", 2, "--", "ls", partial))
        lab.docker("pull", "localhost:5000/small:1", node=2)
    finally:
        registry.end()


@pytest.fixture(scope="module")
def managers():
    lab = make_lab("disk3", 3, managers=3, images=())
    yield lab
    lab.down()


def status(lab, node=2):
    n = next(n for n in lab.nodes(node) if n["Description"]["Hostname"] == "node1")
    return n["ManagerStatus"].get("Leader", False), n["Status"].get("Message", "")


def test_leader_with_a_full_disk_transfers_leadership(managers):
    """Otherwise the whole cluster would reject writes, with no indication of which disk is full."""
    lab = managers
    state = f"/var/lib/swarm-lab/{lab.name}/1"
    lab.run("kill", 1, "all")
    lab.run("exec", 1, "--", "sh", "-c", SMALL_DISK, "sh", state, lab.name, "200m")
    lab.run("start", 1)
    for _ in range(20):
        leader = wait_for("a leader", lambda: lab.leader([1]), 20)
        if leader == 1:
            break
        lab.run("kill", leader, "swarm-manager")
        wait_for("another one", lambda: lab.leader([1]) not in (None, leader), 20)
    assert status(lab) == (True, "")
    lab.run("exec", 1, "--", "dd", "if=/dev/zero", f"of={state}/filler", "bs=64k", check=False)
    wait_for("another manager leads", lambda: status(lab) == (False, "disk nearly full"), 20)
    lab.create("written", replicas=0, node=1)
    wait_for("the warning", lambda: "the disk of this manager is nearly full" in lab.log(1))
    lab.run("exec", 1, "--", "rm", f"{state}/filler")
    wait_for("it is well again", lambda: status(lab) == (False, ""), 20)
