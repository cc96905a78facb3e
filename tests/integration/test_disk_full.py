# SPDX-License-Identifier: Apache-2.0
"""A node whose disk is full: what it cannot do it says, and others or later attempts can."""
import os
import re
import subprocess

import pytest

from helpers.lab import Lab, make_lab, wait_for
from helpers.registries import Registry
from helpers.small_disk import SMALL_DISK

# Moves the directory $2 to the file system in the image $1.
ON_EXT4 = """mkdir "$1.mount"
mount -o loop "$1" "$1.mount"
tar -C "$2" --one-file-system --exclude=./netns/overlay -cf - . | tar -C "$1.mount" -xf -
mount --move "$1.mount" "$2" """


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
def ext4(tmp_path_factory):
    """The state of node 2 and the volume "own" are each on an ext4 with the default reserve for root."""
    lab = Lab("ext4")
    lab.env.update(SWARMD_METRICS_ADDR="0.0.0.0:9323")
    lab.state = f"/var/lib/swarm-lab/{lab.name}/2"
    images = tmp_path_factory.mktemp("ext4")
    try:
        lab.up(2, managers=1)
        lab.images("busybox")
        lab.api("POST", "/volumes/create", {"Name": "own"}, node=2)
        lab.run("kill", 2, "all")
        lab.own = f"{lab.state}/volumes/own/_data"
        for name, size, at in (("state", "200M", lab.state), ("own", "20M", lab.own)):
            subprocess.run(["mkfs.ext4", "-q", "-N", "2000", images / name, size], check=True, timeout=60,
                           stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
            lab.run("exec", 2, "--", "sh", "-ec", ON_EXT4, "sh", images / name, at)
        lab.env.update(SWARMD_DISK_WARNING_THRESHOLD="80")
        lab.run("start", 2)
        lab.create("db", Placement={"Constraints": ["node.hostname==node2"]}, ContainerSpec={
            "Image": "busybox:1", "Command": ["sleep", "100000"], "Mounts": [
                {"Type": "volume", "Source": name, "Target": f"/{name}"} for name in ("data", "own")]})
        lab.container = lab.wait_running("db", 1)[0]["Status"]["ContainerStatus"]["ContainerID"]
        write(lab, "chmod 777 /data /own", user=0)
        yield lab
    finally:
        lab.down()


def write(lab, script, user=1000):
    """Runs in the task of "db", and returns the error messages."""
    return lab.docker("exec", "-u", str(user), lab.container, "sh", "-c", script, node=2, check=False).stderr


def disk_problems(lab):
    found = lab.api("GET", "/nodes/node2")["Status"].get("Problems", [])
    return {p["Kind"]: p for p in found if p["Kind"].startswith("disk-")}


def wait_for_problem(lab, kind, pattern, prevents=()):
    def matches(p):
        return p and re.search(pattern, p["Message"]) and p["Prevents"] == list(prevents)
    try:
        wait_for(f"{kind}: {pattern}", lambda: matches(disk_problems(lab).get(kind)), 40)
    except AssertionError as e:
        raise AssertionError(f"{e}; {disk_problems(lab)}") from None


def available_bytes(lab):
    text = lab.client("curl", "-sS", f"http://{lab.ip(2)}:9323/metrics").stdout
    found = re.findall(r'^swarm_node_filesystem_available_bytes{mountpoint="(.*)"} (\d+)', text, re.M)
    return {mount_point: int(value) for mount_point, value in found}


def test_ext4_is_reported_as_it_fills_for_users_and_then_for_root(ext4):
    lab = ext4
    free = wait_for("both file systems", lambda: len(a := available_bytes(lab)) == 2 and a)
    assert set(free) == {lab.state, lab.own} and not disk_problems(lab)
    assert not write(lab, f"fallocate -l {free[lab.state] * 83 // 100} /data/rows")
    wait_for_problem(lab, "disk-filling", rf"at {lab.state} is 8\d% full; it holds volume data \(1\d\d MiB\): delete")
    assert "disk-full" not in disk_problems(lab)

    assert "No space left" in write(lab, "dd if=/dev/zero of=/data/more bs=64k")
    wait_for_problem(lab, "disk-full", "is full; it holds volume data")
    lab.create("in-the-reserve", Placement={"Constraints": ["node.hostname==node2"]})
    lab.wait_running("in-the-reserve", 1)

    assert "No space left" in write(lab, "dd if=/dev/zero of=/data/root bs=64k", user=0)
    wait_for_problem(lab, "disk-full", "is full; it holds volume data", ["tasks"])
    write(lab, "rm /data/*", user=0)
    wait_for("the end of the problems", lambda: not disk_problems(lab), 40)


@pytest.mark.slow
def test_volume_on_its_own_ext4_runs_out_of_inodes(ext4):
    lab = ext4
    assert "No space left" in write(lab, "cd /own && seq 2100 | xargs touch")
    wait_for_problem(lab, "disk-full", r"own/_data has no free inodes; it holds volume own \(\d+ files\)")
    wait_for_problem(lab, "disk-filling", "own/_data uses 100% of its inodes")
    write(lab, "rm /own/*", user=0)
    wait_for("the end of the problems", lambda: not disk_problems(lab), 40)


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
    wait_for("the problem", lambda: "manager-disk-low" in [
        p["Kind"] for p in lab.api("GET", "/nodes/node1")["Status"].get("Problems", [])])
    wait_for("the warning", lambda: "the disk of this manager is nearly full" in lab.log(1))
    lab.run("exec", 1, "--", "rm", f"{state}/filler")
    wait_for("it is well again", lambda: status(lab) == (False, ""), 20)
