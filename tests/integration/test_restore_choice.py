# SPDX-License-Identifier: Apache-2.0
"""Which backup and which files a restore takes. node1 and node2 are a cluster, and node3 is empty at first."""
import json
import re

import pytest

from helpers import snapshots
from helpers.cli import swarm
from helpers.lab import Lab, wait_for
from helpers.steps import step


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    folder, lab = tmp_path_factory.mktemp("choice"), Lab("choice")
    try:
        lab.up(3, join=False)
        swarm(lab, "init", "--advertise-addr", lab.ip(1))
        swarm(lab, "join", "--token", lab.api("GET", "/swarm")["JoinTokens"]["Worker"], lab.ip(1), node=2)
        lab.key = folder / "recovery.key"
        # as a password manager's one-line field keeps it
        lab.key.write_text(snapshots.schedule(lab, snapshots.quick_repository(folder / "repository")).replace("\n", " "))
        yield lab
    finally:
        lab.down()


def refusal(lab, *args, node=1):
    r = swarm(lab, *args, node=node, check=False)
    assert r.returncode == 1, r
    return r.stderr


def copy_ids(lab, node, name):
    return lab.api("GET", f"/snapshots/nodes/node{node}").get(name, {}).get("CopyID")


def make_volume(lab, node, name, text):
    former = copy_ids(lab, node, name)
    lab.api("DELETE", f"/volumes/{name}?force=1", node=node)
    directory = snapshots.make_volume(lab, node, name)
    (directory / "value").write_text(text)
    wait_for("the node's report", lambda: copy_ids(lab, node, name) not in (None, former))
    return directory


def history(lab, volume):
    return [(row["ID"], row["State"], row["Note"]) for row in snapshots.backups(lab, "--volume", volume)]


@step()
def test_restore_names_the_predecessor_of_an_empty_volume(lab):
    make_volume(lab, 2, "db", "rows")
    lab.good = snapshots.create(lab)
    value = make_volume(lab, 2, "db", "fresh") / "value"
    lab.empty = snapshots.create(lab)
    assert history(lab, "db") == [(lab.empty, "saved", "started empty after node2/db was lost or removed"),
                                  (lab.good, "saved", "")]
    assert "no backup has the volume node1/db" in refusal(lab, "snapshot", "ls", "--volume", "node1/db")

    advice, = re.findall(r'use "([^"]*)" for the earlier', refusal(lab, "volume", "restore", "db"))
    assert advice == f"--at {lab.good} node2/db" and value.read_text() == "fresh"
    error = refusal(lab, "snapshot", "restore", "--key-file", lab.key, node=3)
    assert f'"--at {lab.good}" for the cluster' in error and f'"--at {lab.empty}" and then' in error
    assert lab.api("GET", "/info", node=3)["Swarm"]["LocalNodeState"] == "inactive"

    swarm(lab, "volume", "restore", *advice.split())
    assert value.read_text() == "rows"
    wait_for("the node's report", lambda: lab.api("GET", "/snapshots/nodes/node2")["db"]["CopyOrigin"] == "imported")
    lab.settled = snapshots.create(lab)
    assert f"(backup {lab.settled})" in swarm(lab, "volume", "restore", "--name", "copy", "db").stdout


@step(test_restore_names_the_predecessor_of_an_empty_volume)
def test_restored_cluster_owns_only_the_backups_from_before_its_restore(lab):
    swarm(lab, "snapshot", "restore", "--key-file", lab.key, "--at", lab.settled, node=3)
    make_volume(lab, 1, "later", "rows")
    later = snapshots.create(lab)
    assert f"(backup {lab.settled})" in swarm(lab, "volume", "restore", "db", node=3).stdout
    assert f'another cluster has: use "--at {later}"' in refusal(lab, "volume", "restore", "later", node=3)
    swarm(lab, "volume", "restore", "--at", later, "later", node=3)
