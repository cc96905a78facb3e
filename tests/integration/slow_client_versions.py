# SPDX-License-Identifier: Apache-2.0
"""Commands that need an upgraded node fail with the reason, and work once that node is upgraded."""
import shutil

import pytest

from helpers import earlier
from helpers.cli import swarm
from helpers.lab import Lab, wait_for
from helpers.own_names import own_folder
from helpers.task_files import QUICK

UNTIL = [(kind, "logs", "--until", "1h", "--follow", "app") for kind in ("service", "stack")]


@pytest.fixture
def lab():
    lab, programs = Lab("clientver"), own_folder("earlier")
    try:
        lab.env["SWARM_BIN"] = earlier.build(earlier.FIFTH, programs)
        lab.up(2, managers=1)
        lab.images("busybox")
        yield lab
    finally:
        lab.down()
        shutil.rmtree(programs)


def test_earlier_nodes_ignore_nothing_silently(lab):
    def error(*command):
        return swarm(lab, *command, fails=True, timeout=30).stderr

    swarm(lab, "service", "create", *QUICK, "--name", "app", "--label", "com.docker.stack.namespace=app",
          "--constraint", "node.hostname==node2", "busybox:1", "sh", "-c", "echo hello; sleep 100000")
    lab.wait_running("app", 1)
    for command in *UNTIL, ("service", "forward", "app", "0:80"), ("visualizer",):
        assert "must be upgraded" in error(*command)

    lab.run("kill", 1, "all")
    lab.env["SWARM_BIN"] = earlier.TODAYS
    lab.run("start", 1)
    wait_for("the worker's log", lambda: "hello" in swarm(lab, "service", "logs", "app", check=False).stdout)
    assert "the task's node must be upgraded" in error("service", "forward", "app", "0:80")
    swarm(lab, "secret", "create", "key", "-", stdin="value")
    assert "node2" in error("service", "update", "-d", "--secret-add", "key", "--env-add", 'A={{secret "key"}}', "app")

    swarm(lab, "node", "promote", "node2")
    wait_for("the follower", lambda: "hello" in swarm(lab, "service", "logs", "app", node=2, check=False).stdout)
    for node in 1, 2:
        for command in UNTIL:
            assert swarm(lab, *command, node=node, timeout=30).output == ""
