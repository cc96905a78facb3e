# SPDX-License-Identifier: Apache-2.0
"""Common calls of dockerode, the Docker library for Node.js (dockerode.js)."""
import os
import subprocess

import pytest

from helpers.lab import make_lab
from helpers.third_party import node, node_clients

HERE = os.path.dirname(os.path.abspath(__file__))


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("dockerode", 1, join=False)
    yield lab
    lab.down()


@pytest.mark.parametrize("part", ["containers", "streams", "networks", "volumes", "events"])
def test_dockerode_calls_succeed(lab, part):
    r = subprocess.run([node(), HERE + "/dockerode.js", lab.sock(1), part], text=True, capture_output=True, timeout=90,
                       env={"PATH": os.environ["PATH"], "NODE_PATH": node_clients()})
    assert (r.returncode, r.stdout) == (0, "done\n"), r.stderr
