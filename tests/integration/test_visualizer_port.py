# SPDX-License-Identifier: Apache-2.0
"""The visualizer uses port 8080, which users often want to publish."""
import contextlib

import pytest

from helpers.lab import ApiError, make_lab, wait_for

PUBLISH = ("run", "-d", "-p", "8080:80", "busybox:1", "sleep", "100000")


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("pageport", 1)
    yield lab
    lab.down()


def listeners(lab):
    return [word for word in lab.run("exec", 1, "--", "ss", "-ltn").split() if word.endswith(":8080")]


def restart_swarmd(lab, **env):
    lab.run("kill", 1, "swarmd", "TERM")
    wait_for("swarmd ends", lambda: not lab.pid("swarmd", 1))
    lab.env.update(env)
    lab.run("start", 1)


def wait_for_leader(lab):
    wait_for("its manager", lambda: "Leader" in lab.docker("node", "ls", check=False).stdout)


def test_restart_of_swarmd_applies_the_address_without_locking_the_manager(lab):
    lab.docker("swarm", "update", "--autolock")
    for address in "127.0.0.1:8080", "", "0.0.0.0:8080":
        restart_swarmd(lab, SWARMD_VISUALIZER_ADDR=address)
        wait_for(f"the address '{address}'", lambda: listeners(lab) == address.split())
        wait_for_leader(lab)
        assert listeners(lab) == address.split()
        with contextlib.nullcontext() if address else pytest.raises(ApiError, match="visualizer-addr"):
            lab.api("POST", "/visualizer/forward?check=1")


def test_manager_is_replaced_only_if_an_option_has_changed(lab):
    pid = lab.manager_pid(1)
    restart_swarmd(lab)
    wait_for_leader(lab)
    assert lab.manager_pid(1) == pid
    restart_swarmd(lab, SWARM_LOG_LEVEL="warn")
    wait_for("a new manager", lambda: lab.manager_pid(1) not in (None, pid))
    wait_for_leader(lab)


def test_port_conflict_error_names_the_visualizer_option(lab):
    wait_for("the page", lambda: ":8080" in lab.run("exec", 1, "--", "ss", "-ltn"))
    assert 'move the page with "visualizer-addr" in swarmd.conf' in lab.docker(*PUBLISH, check=False).stderr
    restart_swarmd(lab, SWARMD_VISUALIZER_ADDR="")
    wait_for("the port closes", lambda: not listeners(lab))
    wait_for_leader(lab)
    lab.docker(*PUBLISH)


@pytest.mark.slow
def test_page_is_forwarded_although_its_port_is_in_use(lab):
    restart_swarmd(lab, SWARMD_VISUALIZER_ADDR="0.0.0.0:2377")
    wait_for("the conflict", lambda: "visualizer reachable only with" in lab.log(1))
    wait_for_leader(lab)
    lab.api("POST", "/visualizer/forward?check=1")
