# SPDX-License-Identifier: Apache-2.0
"""Key changes in a new cluster."""
import os
import pathlib
import signal

import pytest

from helpers.lab import make_lab, wait_for
from helpers.steps import step


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("keys", 3, join=False)
    try:
        lab.docker("swarm", "init", "--advertise-addr", lab.ip(1))
        for node in (2, 3):
            lab.docker("swarm", "join", "--token", lab.api("GET", "/swarm")["JoinTokens"]["Manager"], lab.ip(1),
                       node=node)
        yield lab
    finally:
        lab.down()


def state(lab, node, name):
    return pathlib.Path(f"/var/lib/swarm-lab/{lab.name}/{node}/{name}")


def is_sealed(lab, node):
    return state(lab, node, "identity.pb").read_bytes().startswith(bytes([8, 100]))  # the file's format version


def renewals(lab, node):
    return lab.log(node).count("certificate renewed")


def stop(lab, node, program):
    pid = lab.pid(program, node)
    lab.run("kill", node, program, "KILL")
    wait_for("its end", lambda: lab.pid(program, node) != pid)


def test_demotion_rotates_the_data_key_and_revokes_the_node_key(lab):
    before = state(lab, 3, "identity.pb").read_bytes()
    lab.docker("node", "demote", "node3")
    wait_for("a new data key", lambda: all("data key changed" in lab.log(node) for node in (1, 2)), 60)
    wait_for("its new key in use",
             lambda: "session with the leader is up" in lab.log(3).partition("renewed role=worker")[2], 60)
    assert "data key changed" not in lab.log(3)
    lab.run("kill", 3, "all")
    state(lab, 3, "identity.pb").write_bytes(before)
    lab.run("start", 3)
    wait_for("the refusal", lambda: "has a newer key" in lab.api("GET", "/info", node=3)["Swarm"]["Error"], 90)


@step()
def test_unlock_key_rotated_while_swarmd_was_down_renews_the_node_key(lab):
    lab.docker("swarm", "update", "--autolock")
    wait_for("sealed and renewed", lambda: is_sealed(lab, 2) and renewals(lab, 2) == 1, 60)
    stop(lab, 2, "swarmd")
    lab.docker("swarm", "unlock-key", "--rotate")
    wait_for("its manager has it", lambda: lab.log(2).count("autolock on") == 2, 60)
    lab.run("start", 2)
    wait_for("another renewal", lambda: renewals(lab, 2) == 2, 60)


@step(test_unlock_key_rotated_while_swarmd_was_down_renews_the_node_key)
def test_damaged_manager_file_leaves_the_node_key_encrypted(lab):
    pid = lab.manager_pid(2)
    os.kill(pid, signal.SIGSTOP)  # a running manager rewrites the file when it applies the renewed certificate
    wait_for("a stopped manager", lambda: "State:\tT" in pathlib.Path(f"/proc/{pid}/status").read_text())
    state(lab, 2, "manager/manager.pb").write_bytes(b"\xff")
    stop(lab, 2, "swarm-manager")
    wait_for("the complaint", lambda: "manager.pb is damaged" in lab.log(2), 60)
    assert is_sealed(lab, 2)
