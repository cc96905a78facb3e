# SPDX-License-Identifier: Apache-2.0
"""Volume affinity: tasks return to the node that has their volume, and a label decides what happens if it is lost."""
import json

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


def test_data_in_the_volume_of_an_image_is_reported_and_outlasts_its_task(lab):
    def status():
        return json.loads(swarm(lab, "status", "--format", "json", check=False).stdout)

    def problems():
        return {p["Name"]: p["Detail"] for p in status()["Problems"] if p["Kind"] == "volume-anonymous"}

    def items(service):
        return sorted((i["Type"], i["Content"], i.get("Ended", False), i.get("Volume", ""))
                      for i in status()["Data"]["Items"] if service in i["Services"])

    def anonymous():
        return set(swarm(lab, "volume", "ls", "-q", "-f", "label=com.docker.volume.anonymous", node=2).stdout.split())

    def replace_task(*change):
        old = lab.wait_running("pg", 1)[0]["ID"]
        swarm(lab, "service", "update", "-d", *change, "pg")
        wait_for("the next task", lambda: [t for t in lab.running("pg") if t["ID"] != old])

    swarm(lab, "build", "-q", "-t", "pg:1", "-",
          stdin="FROM busybox:1\nRUN mkdir -p /data/db && echo 1 >/data/db/sample\nVOLUME /data/db\n")
    common = (*QUICK, "--constraint", "node.hostname==node2", "pg:1", "sleep", "100000")
    try:
        assert "VOLUME" not in lab.docker("service", "create", "--name", "untouched", *common).stderr
        said = lab.docker("service", "create", "--name", "pg", "--mount", "source=pg-above,target=/data", *common)
        assert 'add the mount "source=pg-db,target=/data/db"' in said.stderr
        lab.wait_running("pg", 1)
        swarm(lab, "service", "exec", "-T", "pg", "sh", "-c", "echo first >/data/db/rows")
        first = wait_for("the problem", problems, every=0.3)["pg"].rpartition(" node2/")[2]
        assert {p["Severity"] for p in status()["Problems"] if p["Kind"] == "volume-anonymous"} == {"warning"}

        swarm(lab, "update", "--task-history-limit", "1")
        replace_task("--force")
        wait_for("the old container to be removed",
                 lambda: len(swarm(lab, "ps", "-aq", "-f", "name=^pg.1", node=2).stdout.split()) == 1)
        swarm(lab, "update", "--task-history-limit", "5")
        swarm(lab, "system", "prune", "-f", "--volumes", node=2)
        expected = [("anonymous", "data", True, first), ("anonymous", "empty", False, "")]
        wait_for("the report", lambda: items("pg")[:2] == expected, every=0.3)
        assert items("untouched") == [("anonymous", "empty", False, "")] and list(problems()) == ["pg"]

        swarm(lab, "service", "exec", "-T", "pg", "sh", "-c", "echo second >/data/db/rows")
        archive = swarm(lab, "volume", "export", f"node2/{first}", stdin=b"").stdout
        swarm(lab, "volume", "import", "node2/pg-db", stdin=archive)
        replace_task("--mount-add", "source=pg-db,target=/data/db")
        wait_content(lab, "pg", "/data/db/rows", "first\n")
        wait_for("both volumes", lambda: [i[2] for i in items("pg") if i[:2] == ("anonymous", "data")] == [True, True],
                 every=0.3)
        assert "has another mount now" in problems()["pg"]
        second = next(i[3] for i in items("pg") if i[3] not in ("", first))
        swarm(lab, "volume", "rm", f"node2/{second}")
        assert first in anonymous() and second not in anonymous()
    finally:
        swarm(lab, "update", "--task-history-limit", "5")
        lab.docker("service", "rm", "pg", "untouched", check=False)
    wait_for("the kept volume to be deleted", lambda: not anonymous(), every=0.3)

    try:
        lab.docker("service", "create", "--name", "pg", *common)
        lab.wait_running("pg", 1)
        swarm(lab, "service", "exec", "-T", "pg", "sh", "-c", "echo named >/data/db/rows")
        (name,) = anonymous()
        replace_task("--mount-add", f"source={name},target=/data/db")
        wait_content(lab, "pg", "/data/db/rows", "named\n")
    finally:
        lab.docker("service", "rm", "pg", check=False)
    wait_for("the removal", lambda: swarm(lab, "volume", "rm", name, node=2, check=False).returncode == 0, every=0.3)
