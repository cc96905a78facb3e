# SPDX-License-Identifier: Apache-2.0
"""A restart of swarmd brings an updated shared library into swarm-manager and swarm-netd."""
import pathlib
import re
import shutil
import subprocess

import pytest

from helpers.earlier import TODAYS
from helpers.lab import Lab, wait_for

HELPERS = ("swarm-manager", "swarm-netd")


def libraries(program):
    return set(re.findall(r"=> (/\S+)", subprocess.check_output(["ldd", f"{TODAYS}/{program}"], text=True, timeout=60)))


def test_swarmd_links_every_library_of_its_helpers():
    """needrestart skips the unit of the helpers, so it has to find the old library in swarmd."""
    for program in HELPERS:
        assert libraries(program) - libraries("swarmd") == set()


@pytest.mark.slow
def test_restart_replaces_helpers_only_after_an_update():
    lab = Lab("library")
    folder = pathlib.Path(f"/var/lib/swarm-lab/{lab.name}/lib")
    lab.env["LD_LIBRARY_PATH"] = str(folder)
    libc = next(path for path in libraries("swarmd") if path.endswith("/libc.so.6"))

    def update_libc():
        pathlib.Path(shutil.copy(libc, folder / "new")).rename(folder / "libc.so.6")

    def pids():
        return {lab.pid(program, 1) for program in HELPERS}

    def restart():
        lab.run("kill", 1, "swarmd")
        lab.run("start", 1)

    def serves(name, port):
        wait_for("the manager", lab.nodes, 60)
        lab.create(name, "web:1", None, ports=[(port, 80)])
        wait_for(name, lambda: lab.get(1, port), 60)

    try:
        lab.up(1)
        folder.mkdir()
        update_libc()
        lab.run("kill", 1, "all")
        lab.run("start", 1)
        lab.images("web")
        serves("first", 8001)
        lab.docker("swarm", "update", "--autolock")
        (task,) = lab.wait_running("first", 1)
        before, container = pids(), lab.container_pid(task, 1)
        restart()
        serves("second", 8002)
        assert pids() == before

        update_libc()
        restart()
        wait_for("new helpers", lambda: not pids() & (before | {None}), 60)
        serves("third", 8003)
        assert all(f"{folder}/libc.so.6\n" in pathlib.Path(f"/proc/{pid}/maps").read_text() for pid in pids())
        assert lab.container_pid(task, 1) == container and lab.get(1, 8001)
    finally:
        lab.down()
