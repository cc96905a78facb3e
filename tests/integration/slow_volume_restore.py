# SPDX-License-Identifier: Apache-2.0
"""A backup from before the first run of a service is restored while the node with its data is off."""
import os
import pathlib

import pytest

from helpers.cli import swarm
from helpers.lab import make_lab, wait_for
from helpers.task_files import inside

POLICIES = ("wait", "new")  # each is also the name of a service and of its volume


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("vrestore", 2, managers=1)
    try:
        yield lab
    finally:
        lab.down()


def deploy(lab, *options):
    for name in POLICIES:
        swarm(lab, "service", "create", "--detach", "--name", name, "--label", f"swarm.lost-volume={name}",
              "--mount", f"source={name},target=/data", "--stop-signal", "SIGKILL", *options,
              "busybox:1", "sleep", "100000")


def has_data(lab, name):
    return any(os.path.exists(inside(t, "/data/written")) for t in lab.running(name))


def test_data_on_a_late_node_is_awaited_or_reported(lab, tmp_path):
    key = swarm(lab, "backup", str(tmp_path / "backup")).stdout
    deploy(lab, "--constraint", "node.hostname==node2")
    for name in POLICIES:
        pathlib.Path(inside(lab.wait_running(name, 1, 60)[0], "/data/written")).touch()
    volumes = pathlib.Path(lab.api("GET", "/volumes/new", node=2)["Mountpoint"]).parents[1]
    wait_for("the identities on disk", lambda: not (volumes / ".unsynced").exists(), 60)
    lab.run("kill", 2, "all")
    swarm(lab, "leave", "--force")
    swarm(lab, "restore", "--advertise-addr", lab.ip(1), str(tmp_path / "backup"), stdin=key)
    deploy(lab)

    lab.wait_running("new", 1, 90)
    wait_for("the reason", lambda: "node2 may have it" in lab.tasks("wait")[0]["Status"].get("Err", ""), 60)
    lab.run("start", 2)
    wait_for("the task with its data", lambda: has_data(lab, "wait"), 90)
    assert "wait" not in [v["Name"] for v in lab.api("GET", "/volumes")["Volumes"]]

    wait_for("the problem", lambda: "swarm volume use node2/new" in swarm(lab, "doctor", check=False).stdout, 90)
    swarm(lab, "volume", "use", "node2/new")
    wait_for("the chosen copy", lambda: has_data(lab, "new"), 90)
