# SPDX-License-Identifier: Apache-2.0
"""swarm-netd and swarm-manager run in siblings of the containers' cgroups, with 100 times their CPU weight."""
import os
import signal

import pytest

from helpers import cgroups
from helpers.earlier import TODAYS
from helpers.lab import make_lab, wait_for

DAEMONS = ("swarm-netd", "swarm-manager")


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("weight", 1, managers=1)
    yield lab
    lab.down()


@pytest.fixture(scope="module")
def container(lab):
    lab.create("web", ContainerSpec={"Image": "busybox:1", "Command": ["sleep", "100000"], "StopGracePeriod": 0})
    return lab.container_pid(lab.wait_running("web", 1)[0], 1)


def is_prioritized(pid, container):
    directory = cgroups.cpu_directory(pid)
    return (directory.parent == cgroups.cpu_directory(container).parent
            and (directory / "cgroup.procs").read_text().split() == [str(pid)]
            and all(cgroups.cpu_directory(int(thread)) == directory for thread in os.listdir(f"/proc/{pid}/task"))
            and cgroups.cpu_weight(pid) == 100 * cgroups.cpu_weight(container))


def stop_swarmd(lab):
    lab.run("kill", 1, "swarmd", "TERM")
    wait_for("swarmd to exit", lambda: lab.pid("swarmd", 1) is None)


@pytest.mark.parametrize("daemon", DAEMONS)
def test_daemon_and_its_successor_have_the_weight(lab, container, daemon):
    first = lab.pid(daemon, 1)
    assert is_prioritized(first, container)
    os.kill(first, signal.SIGKILL)
    second = wait_for("a successor", lambda: (pid := lab.pid(daemon, 1)) != first and pid)
    wait_for("its weight", lambda: is_prioritized(second, container))


def test_running_netd_of_an_earlier_swarmd_is_moved(lab, container):
    netd = lab.pid("swarm-netd", 1)
    stop_swarmd(lab)
    directory = cgroups.cpu_directory(netd)
    (directory.parent / "programs").mkdir(exist_ok=True)
    (directory.parent / "programs/cgroup.procs").write_text(str(netd))
    directory.rmdir()
    lab.run("start", 1)
    wait_for("its weight", lambda: is_prioritized(netd, container))


def test_stop_all_removes_the_cgroups(lab, container):
    directories = [cgroups.cpu_directory(lab.pid(daemon, 1)) for daemon in DAEMONS]
    stop_swarmd(lab)
    lab.run("exec", 1, "--", f"{TODAYS}/swarmd", "--stop-all", "--state-dir", f"/var/lib/swarm-lab/{lab.name}/1",
            "--run-dir", f"/run/swarm-lab/{lab.name}/1/run", "--cgroup-parent", f"swarm-lab-{lab.name}-1")
    assert [d for d in directories if d.exists()] == []
