# SPDX-License-Identifier: Apache-2.0
"""The visualizer uses port 8080, which users often want to publish."""
import pytest

from conftest import make_lab, wait_for

PUBLISH = ("run", "-d", "-p", "8080:80", "busybox:1", "sleep", "100000")


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("pageport", 1)
    yield lab
    lab.down()


def test_port_conflict_error_names_the_visualizer_option(lab):
    wait_for("the page", lambda: ":8080" in lab.run("exec", 1, "--", "ss", "-ltn"))
    assert 'move the page with "visualizer-addr" in swarmd.conf' in lab.docker(*PUBLISH, check=False).stderr
    lab.run("kill", 1, "all")
    wait_for("the node ends", lambda: not lab.pid("swarmd", 1) and not lab.pid("swarm-manager", 1))
    lab.env["SWARMD_VISUALIZER_ADDR"] = ""
    lab.run("start", 1)
    wait_for("its manager", lambda: "Leader" in lab.docker("node", "ls", check=False).stdout)
    lab.docker(*PUBLISH)
