# SPDX-License-Identifier: Apache-2.0
"""The memory of a leader and a follower follows the size of the mounted files, also after "stack rm"."""
import os
import pathlib
import re

import pytest

from helpers.cli import swarm
from helpers.lab import make_lab, wait_for
from helpers.project_folder import write

STACKS, STACK_MIB = 7, 31
SLACK_MIB = 24  # the Raft log of a small state may have 16 MiB
COMPOSE = """services:
  a: {image: "busybox:1", command: sleep 100000, stop_grace_period: 0s, volumes: ["./d:/d:ro"],
      deploy: {update_config: {monitor: 1ms}}}
"""


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("memory", 2, managers=2)
    yield lab
    lab.down()


def test_memory_follows_the_files(lab, tmp_path):
    def used_mib(field="VmRSS"):
        texts = [pathlib.Path(f"/proc/{lab.manager_pid(node)}/status").read_text() for node in (1, 2)]
        each = [int(re.search(field + r":\s*(\d+)", text)[1]) // 1024 for text in texts]
        print(field, each)
        return max(each)

    empty, names = used_mib() + SLACK_MIB, [f"s{i}" for i in range(STACKS)]
    for name in names:
        write(tmp_path, {"compose.yaml": COMPOSE, "d/f": os.urandom(STACK_MIB << 20)})
        swarm(lab, "deploy", name, cwd=tmp_path)
    wait_for("the end of the snapshot", lambda: used_mib() < empty + 1.6 * STACKS * STACK_MIB, every=2)
    assert used_mib("VmHWM") < empty + 2.7 * STACKS * STACK_MIB
    swarm(lab, "stack", "rm", *names[1:])
    wait_for("the memory of six stacks", lambda: used_mib() < empty + 2 * STACK_MIB, every=2)
    swarm(lab, "stack", "rm", names[0])
    wait_for("the memory of the last stack", lambda: used_mib() < empty, every=2)
