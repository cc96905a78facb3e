# SPDX-License-Identifier: Apache-2.0
"""The volumes that a lab reports."""
from helpers.cli import swarm
from helpers.lab import wait_for


def is_reported(lab, node, name):
    return {"Type": "Volume", "Name": name} in lab.api("GET", f"/nodes/node{node}")["Description"]["Engine"]["Plugins"]


def wait_reported(lab, node, name):
    wait_for(f"{name} on node{node}", lambda: is_reported(lab, node, name), 60)


def volumes(lab, node=1):
    return {v["Name"]: v["Driver"] for v in lab.api("GET", "/volumes", node=node)["Volumes"]}


def refusal(lab, *args):
    r = swarm(lab, *args, check=False)
    assert r.returncode != 0, r.stdout
    return r.stderr
