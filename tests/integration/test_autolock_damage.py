# SPDX-License-Identifier: Apache-2.0
"""With autolock, a node reports a damaged state file by name and recovers once the file is restored."""
from pathlib import Path

import pytest

from helpers.autolock import KEY, refused, stop, unlock, wait_settled
from helpers.lab import make_lab, wait_for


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


def test_damaged_identity_file_while_the_manager_keeps_running(lab):
    stop(lab, 1, ["swarmd"])
    start_with_damage_then_without(lab, "identity.pb", lambda b: b[:-8] + bytes(8))
    wait_settled(lab, 1)


def test_damaged_manager_key_file_is_repaired_without_restarting_the_manager(lab):
    stop(lab, 1)
    start_with_damage_then_without(lab, "manager/manager.pb", lambda b: b"\xff" * len(b))
    unlock(lab, 1, lab.key)
    wait_settled(lab, 1)
