# SPDX-License-Identifier: Apache-2.0
"""The checks that cAdvisor makes on the daemon and on each container (google/cadvisor, container/docker)."""
import os
import re

import pytest

from helpers.lab import make_lab
from helpers.monitoring import moment


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("cadvisor", 1, join=False)
    yield lab
    lab.down()


def test_cadvisor_accepts_the_daemon(lab):
    info = lab.api("GET", "/info")
    assert info["Driver"] and os.path.isdir(info["DockerRootDir"])
    version, = re.findall(r"^(\d+)\.(\d+)\.\d+", info["ServerVersion"])
    assert (1, 0) <= tuple(map(int, version)) < (1, 10)  # for later versions it reads Docker's state files


def test_cadvisor_identifies_a_container_by_its_cgroup(lab):
    made = lab.docker("run", "-d", "--name", "one", "--label", "a=b", "busybox:1", "sleep", "100000").stdout.strip()
    c = lab.api("GET", f"/containers/{made}/json")
    with open(f"/proc/{c['State']['Pid']}/cgroup") as f:
        groups = {line.strip().rsplit("/", 1)[-1] for line in f}
    assert made in groups and c["State"]["Running"]
    assert moment(c["Created"]) > 0 and c["Config"]["Labels"] == {"a": "b"} and c["Config"]["Image"] == "busybox:1"
    assert c["NetworkSettings"]["Networks"][c["HostConfig"]["NetworkMode"].replace("default", "bridge")]["IPAddress"]
    assert c["GraphDriver"]["Name"] == lab.api("GET", "/info")["Driver"] and c["RestartCount"] == 0
