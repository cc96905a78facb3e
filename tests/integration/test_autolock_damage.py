# SPDX-License-Identifier: Apache-2.0
"""A damaged file under autolock: the node names it, and goes on when it has been put back."""
from pathlib import Path

import pytest

from conftest import make_lab, wait_for
from test_autolock import KEY, refused, stop, unlock, wait_settled


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("lockdmg", 1, join=False)
    try:
        lab.key = KEY.search(lab.docker("swarm", "init", "--autolock", "--advertise-addr", lab.ip(1)).stdout).group()
        yield lab
    finally:
        lab.down()


def start_with_damage_then_without(lab, name, damage):
    path = Path(f"/var/lib/swarm-lab/{lab.name}/1/{name}")
    whole = path.read_bytes()
    path.write_bytes(damage(whole))
    lab.run("start", 1)
    wait_for("the file's name", lambda: name in refused(lab, "POST", "/swarm/unlock", {"UnlockKey": lab.key})[1])
    assert lab.api("GET", "/info")["Swarm"]["LocalNodeState"] == "locked"
    stop(lab, 1, ["swarmd"])
    path.write_bytes(whole)
    lab.run("start", 1)


def test_the_identity_while_the_manager_runs_on(lab):
    stop(lab, 1, ["swarmd"])
    start_with_damage_then_without(lab, "identity.pb", lambda b: b[:-8] + bytes(8))
    wait_settled(lab, 1)


def test_the_keys_of_a_manager_that_outlives_the_repair(lab):
    stop(lab, 1)
    start_with_damage_then_without(lab, "manager/manager.pb", lambda b: b"\xff" * len(b))
    unlock(lab, 1, lab.key)
    wait_settled(lab, 1)
