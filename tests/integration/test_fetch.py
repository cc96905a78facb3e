# SPDX-License-Identifier: Apache-2.0
"""An image that one node has, on its way to another."""
import contextlib
import os
import signal
import tarfile

import pytest

from helpers.lab import make_lab, wait_for

ON_2 = {"Placement": {"Constraints": ["node.hostname==node2"]}}


@pytest.fixture(scope="module")
def lab():
    with pytest.MonkeyPatch.context() as m:
        m.setenv("SWARMD_IMAGE_GC_THRESHOLD", "0")  # no node has room for a second copy
        lab = make_lab("fetch", 3, managers=1, images=())
    lab.images("busybox", node=3)
    yield lab
    lab.down()


def pinned(lab, name):
    """Returns the name with its digest, because tags on a worker are not trusted by the cluster."""
    name += "@" + lab.api("GET", f"/distribution/{name}/json", node=3)["Descriptor"]["digest"]
    wait_for("the manager to hear of it", lambda: lab.api("GET", f"/distribution/{name}/json"))
    return name


@contextlib.contextmanager
def held_up(lab, node):
    """It has the image, and does not answer."""
    pid = lab.pid("swarmd", node)
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


def begin(lab, name):
    """One task, which waits for its image."""
    lab.update(name, lambda s: s["Mode"]["Replicated"].update(Replicas=1))
    return wait_for("the fetch", lambda: [t for t in lab.tasks(name) if t["Status"]["State"] == "preparing"])[0]


def test_a_task_that_waits_for_its_image_can_be_removed(lab, tmp_path):
    with tarfile.open(tmp_path / "other.tar", "w") as tar:
        tar.add("/bin/busybox", "busybox")
    lab.docker("import", str(tmp_path / "other.tar"), "other:1", node=3)
    lab.create("unwanted", pinned(lab, "other:1"), replicas=0, **ON_2)
    with held_up(lab, 3):
        begin(lab, "unwanted")
        lab.api("DELETE", "/services/unwanted")
        # sooner than the other node is given up
        wait_for("its removal", lambda: lab.api("GET", "/tasks") == [], timeout=5)


def test_a_fetch_that_a_restart_broke_off_is_begun_again(lab):
    lab.create("far", pinned(lab, "busybox:1"), replicas=0, **ON_2)
    with held_up(lab, 3):
        task = begin(lab, "far")
        os.kill(lab.pid("swarmd", 2), signal.SIGKILL)
        lab.run("start", 2)
    lab.wait_running("far", 1)
    assert [t["ID"] for t in lab.tasks("far")] == [task["ID"]], "it was given up"


def test_a_task_says_whose_image_it_waits_for(lab, tmp_path):
    for name in ("cut", "down"):
        with tarfile.open(tmp_path / "third.tar", "w") as tar:
            tar.add("/bin/busybox", "busybox")
            tar.addfile(tarfile.TarInfo(name))  # two images
        lab.docker("import", str(tmp_path / "third.tar"), f"third:{name}", node=3)
        lab.create(name, pinned(lab, f"third:{name}"), ("/busybox", "sleep", "1000"), replicas=0, **ON_2)

    # Node 2 keeps its session, but can dial neither node 3 nor the leader.
    lab.run("exec", 2, "--", "nft",
            "add table ip closed; add chain ip closed out { type filter hook output priority 0; }; "
            "add set ip closed ports { type inet_service; elements = { 2377, 7946 }; }; "
            "add rule ip closed out tcp dport @ports tcp flags == syn reject with tcp reset")
    begin(lab, "cut")
    why = wait_for("the reason", lambda: lab.tasks("cut")[0]["Status"].get("Err"), timeout=10)
    assert why.startswith(f"fetch image third:cut: connect to {lab.ip(3)}:7946: "), why
    assert lab.tasks("cut")[0]["Status"]["State"] == "preparing"
    lab.run("exec", 2, "--", "nft", "delete element ip closed ports { 2377 }")
    lab.wait_running("cut", 1)  # the leader relays the image
    assert not lab.tasks("cut")[0]["Status"].get("Err")
    lab.run("exec", 2, "--", "nft", "delete table ip closed")

    # The leader stores a worker's image list when its session starts, and otherwise only every 10 s.
    sessions = lab.log(3).count("session with the leader is up")
    lab.run("kill", 3, "swarmd")
    lab.run("start", 3)
    wait_for("a new session", lambda: lab.log(3).count("session with the leader is up") > sessions)
    lab.run("kill", 3, "all")
    wait_for("its loss", lambda: [n for n in lab.nodes() if n["Status"]["State"] == "down"])
    lab.update("down", lambda s: s["Mode"]["Replicated"].update(Replicas=1))
    why = wait_for("the reason", lambda: [t["Status"]["Err"] for t in lab.tasks("down") if t["Status"].get("Err")])[0]
    assert why.startswith("No such image: third:down") and why.endswith(" (node3 has it, but is down)"), why
    lab.run("start", 3)
    lab.wait_running("down", 1)
