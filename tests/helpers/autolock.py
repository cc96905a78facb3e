# SPDX-License-Identifier: Apache-2.0
"""Locking and unlocking the managers of a lab."""
import re

import pytest

from helpers.lab import ApiError, wait_for

KEY = re.compile(r"SWMKEY-1-[A-Za-z0-9+/]{43}")


def swarm_info(lab, node=1):
    return lab.api("GET", "/info", node=node)["Swarm"]


def wait_state(lab, node, state):
    wait_for(f"node {node} {state}", lambda: swarm_info(lab, node)["LocalNodeState"] == state)


def stop(lab, node, programs=("swarmd", "swarm-manager")):
    for program in programs:
        lab.run("kill", node, program, "KILL")
        wait_for("its end", lambda: lab.pid(program, node) is None)


def unlock(lab, node, key):
    wait_state(lab, node, "locked")
    lab.docker("swarm", "unlock", stdin=key + "\n", node=node)


def refused(lab, method, path, body=None, node=1):
    with pytest.raises(ApiError) as e:
        lab.api(method, path, body, node=node)
    return e.value.status, e.value.message


def wait_settled(lab, managers):
    wait_for("all nodes", lambda: [(n["Status"]["State"], n["ManagerStatus"]["Reachability"]) for n in lab.nodes()
                                   if n.get("ManagerStatus")] == [("ready", "reachable")] * managers, 60)
