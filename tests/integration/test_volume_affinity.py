# SPDX-License-Identifier: Apache-2.0
"""Volume affinity: tasks return to the node that has their volume, and a label decides what happens if it is lost."""
import pytest

from helpers.cli import swarm
from helpers.lab import make_lab, wait_for
from helpers.task_files import QUICK, inside, wait_content


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("homes", 2, managers=1)
    try:  # load node2, so that only a volume makes the scheduler choose it
        lab.create("crowd", replicas=4, Placement={"Constraints": ["node.hostname==node2"]})
        lab.wait_running("crowd", 4)
        yield lab
    finally:
        lab.down()


def create(lab, name, *more, **how):
    """Each task appends its node's name to a file in the volume."""
    return lab.docker("service", "create", *QUICK, "--name", name, "--mount", f"source={name}-data,target=/data",
                      "-e", "NODE={{.Node.Hostname}}", *more, "busybox:1", "sh", "-c",
                      "echo $NODE >> /data/log; exec sleep 100000", **how)


def begin_on_node2(lab, name, *more):
    create(lab, name, "--constraint", "node.hostname==node2", *more)
    wait_content(lab, name, "/data/log", "node2\n")
    lab.docker("service", "update", "-d", "--constraint-rm", "node.hostname==node2", "--force", name)
    wait_content(lab, name, "/data/log", "node2\n" * 2)


def ps(lab, name):
    return lab.docker("service", "ps", "--no-trunc", name).stdout


def test_task_is_placed_on_the_node_with_its_volume(lab):
    begin_on_node2(lab, "db")
    assert "placed on node2, which has volume db-data" in swarm(lab, "service", "ps", "db").stdout
    assert "VOLUME" not in swarm(lab, "service", "ps", "crowd").stdout
    lab.docker("service", "rm", "db")
    create(lab, "db")
    wait_content(lab, "db", "/data/log", "node2\n" * 3)


def test_new_service_waits_until_the_removed_one_has_released_the_volume(lab):
    # After SIGTERM the task runs until the test creates /data/release.
    script = ("trap 'until [ -e /data/release ]; do sleep 0.1; done; echo stop >> /data/log; exit' TERM; "
              "echo start >> /data/log; sleep 100000 & wait")

    def create_writer(name):
        lab.docker("service", "create", "--detach", "--no-resolve-image", "--stop-grace-period", "2m", "--name", name,
                   "--constraint", "node.hostname==node1", "--mount", "source=handover,target=/data",
                   "busybox:1", "sh", "-c", script)

    create_writer("first")
    wait_content(lab, "first", "/data/log", "start\n")
    release = inside(lab.running("first")[0], "/data/release")
    lab.docker("service", "rm", "first")
    create_writer("second")
    wait_for("the reason", lambda: "waiting for volume handover: task first.1." in ps(lab, "second"))
    open(release, "w").close()
    wait_content(lab, "second", "/data/log", "start\nstop\nstart\n")
    assert "waiting for volume" not in ps(lab, "second")
    lab.docker("service", "rm", "second")


def test_lost_volume_label_decides_between_waiting_and_an_empty_volume(lab):
    begin_on_node2(lab, "hasty", "--label", "swarm.lost-volume=new")
    begin_on_node2(lab, "patient", "--label", "swarm.lost-volume=wait")
    lab.docker("volume", "create", "restored-data", node=2)
    lab.run("kill", 2, "all")
    wait_content(lab, "hasty", "/data/log", "node1\n")
    said = "started with an empty volume hasty-data: its data is on node2, which is down"
    wait_for("the warning", lambda: said in ps(lab, "hasty") and said in lab.log(1))
    wait_for("the reason",
             lambda: "waiting for volume patient-data: it is on node2, which is down" in ps(lab, "patient"))

    lab.run("start", 2)
    wait_content(lab, "patient", "/data/log", "node2\n" * 3)
    lab.wait_running("crowd", 4)
    create(lab, "restored")
    wait_content(lab, "restored", "/data/log", "node2\n")
