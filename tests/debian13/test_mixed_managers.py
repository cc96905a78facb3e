# SPDX-License-Identifier: Apache-2.0
"""Managers with libraft 0.15 and with libraft 0.22 form one swarm, and open each other's state. See "run"."""
import os
import shutil
import subprocess

import pytest

from helpers.earlier import TODAYS
from helpers.lab import Lab, wait_for
from helpers.managers import all_reachable, make_it_lead, set_role, snapshots_every
from helpers.own_names import own_folder
from helpers.writers import Writer

NODES = (1, 2, 3)


def output(*command):
    return subprocess.run(command, check=True, timeout=60, capture_output=True, text=True).stdout.strip()


def use_libraries_of(root, program):
    loader = output("patchelf", "--print-interpreter", program)
    libraries = f"{root}/usr/lib/{output('gcc', '-print-multiarch')}"
    output("patchelf", "--set-interpreter", f"{libraries}/{os.path.basename(loader)}", program)
    output("patchelf", "--force-rpath", "--set-rpath", libraries, program)


@pytest.fixture(scope="module")
def programs():
    """Maps the version of libraft to a directory with all programs. Only swarm-manager differs."""
    folder = own_folder("mixed")
    try:
        os.chmod(folder, 0o755)
        found = {version: shutil.copytree(TODAYS, f"{folder}/{version}") for version in ("0.15", "0.22")}
        manager = shutil.copy(os.environ["SWARM_MANAGER_DEBIAN13"], found["0.22"] + "/swarm-manager")
        use_libraries_of(os.environ["SWARM_DEBIAN13"], manager)
        for version, path in found.items():
            assert ("raft_step" in output("nm", path + "/swarm-manager")) == (version == "0.22")
        yield found
    finally:
        shutil.rmtree(folder)


def start(lab, node, programs):
    lab.env["SWARM_BIN"] = programs
    lab.run("start", node)


def check_running(lab, node, programs):
    assert os.readlink(f"/proc/{lab.manager_pid(node)}/exe") == programs + "/swarm-manager"


def check_as_leader(lab, node, acknowledged):
    """Followers forward reads, so a manager must lead to show its own state."""
    demoted = make_it_lead(lab, node)
    assert acknowledged <= {c["Spec"]["Name"] for c in lab.api("GET", "/configs", node=node)}
    for other in demoted:
        set_role(lab, other, "manager", node)
    all_reachable(lab, node)


@pytest.mark.parametrize("first, second", [("0.15", "0.22"), ("0.22", "0.15")])
def test_managers_change_their_version_one_by_one_under_load(programs, first, second):
    lab = Lab("mixed")
    try:
        lab.env["SWARM_BIN"] = programs[first]
        lab.up(3, managers=3)
        all_reachable(lab, 1)
        snapshots_every(lab, 20)
        with Writer(lab, NODES) as writer:
            for node in NODES:
                check_running(lab, node, programs[first])
                writer.wait_for_more(30)
                lab.run("kill", node, "all")
                writer.wait_for_more(80)  # the others compact their logs meanwhile
                before = len(lab.log(node))
                start(lab, node, programs[second])
                wait_for("a snapshot from the leader", lambda: "received raft snapshot" in lab.log(node)[before:], 60)
                wait_for("its API", lambda: lab.nodes(node))
                all_reachable(lab, node)
                check_running(lab, node, programs[second])
                check_as_leader(lab, node, writer.wait_for_more(30))
        for node in NODES:
            assert "raft stopped" not in lab.log(node)
    finally:
        lab.down()
