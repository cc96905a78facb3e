# SPDX-License-Identifier: Apache-2.0
"""Machines that were cloned from one with swarmd installed do not take over each other's homes."""
import pathlib
import shutil

from helpers.cli import swarm
from helpers.lab import make_lab, wait_for
from helpers.task_files import QUICK, inside


def test_task_waits_for_its_machine_although_a_clone_is_up() -> None:
    def join(node: int) -> None:
        swarm(lab, "join", "--token", lab.api("GET", "/swarm")["JoinTokens"]["Worker"], lab.ip(1), node=node)

    def waits() -> list[str]:
        return [t["Status"]["Err"] for t in lab.tasks("db") if "waiting for volume" in t["Status"].get("Err", "")]

    lab = make_lab("clones", 3, join=False, images=())
    try:
        state = pathlib.Path("/var/lib/swarm-lab", lab.name)
        lab.run("kill", 3, "all")
        for file in filter(pathlib.Path.is_file, (state / "2").glob("*-id")):
            shutil.copy(file, state / "3")
        lab.run("start", 3)
        assert lab.api("GET", "/info", node=2)["ID"] == lab.api("GET", "/info", node=3)["ID"]
        swarm(lab, "init", "--advertise-addr", lab.ip(1), "--availability", "pause")
        swarm(lab, "update", "--dispatcher-heartbeat", "1s")
        lab.images("busybox")
        join(2)
        swarm(lab, "service", "create", *QUICK, "--name", "db", "--mount", "src=db,dst=/data", "busybox:1",
              "sleep", "100000")
        pathlib.Path(inside(lab.wait_running("db", 1)[0], "/data/written")).touch()
        join(3)
        wait_for("the clone", lambda: [n["Status"]["State"] for n in lab.api("GET", "/nodes")] == ["ready"] * 3)

        lab.run("kill", 2, "all")
        assert "it is on node2, which is down" in wait_for("the wait", waits, 60)[0]
        assert [(c["Hostname"], c["State"]) for c in lab.api("GET", "/nodes/volumes/copies")] == [("node2", "current")]

        lab.run("start", 2)
        swarm(lab, "leave", "--force", node=2)
        join(2)
        node = lab.api("GET", "/info", node=2)["Swarm"]["NodeID"]
        task, = wait_for("a task on the new node", lambda: [t for t in lab.running("db") if t["NodeID"] == node], 60)
        assert pathlib.Path(inside(task, "/data/written")).exists()
    finally:
        lab.down()
