# SPDX-License-Identifier: Apache-2.0
"""Scenarios with the ledger on a replicated volume, and the steps that several of them share.

Each scenario has a cluster of its own, and ends with two equal copies that have every acknowledged commit. If one
fails, the others still run. SWARM_SCENARIOS selects scenarios by their names, separated by spaces."""
import json
import os
from typing import Callable

from drbd_cluster import BLOCK, Cluster, run_scenarios
from drbd_host import host, wait_for
from drbd_ledger import VOLUME, Ledger, ledger
from drbd_node import Node
from helpers.remedies import problem_text
from machine import Failed
from machines import Machines

Scenario = Callable[[Cluster, Ledger], None]


class Scenarios:
    """A decorator that collects the scenarios of a case."""

    def __init__(self) -> None:
        self.by_name: dict[str, Scenario] = {}

    def __call__(self, function: Scenario) -> Scenario:
        """A scenario deploys the ledger. It may leave VMs switched off and the network partitioned."""
        self.by_name[function.__name__] = function
        return function

    def run_all(self, machines: Machines) -> None:
        def play(function: Scenario) -> None:
            with ledger(machines) as db:
                function(db.c, db)
                db.c.partition()
                db.c.boot()
                db.check()
        run_scenarios(self.by_name, play)


def findings(c: Cluster, name: str = VOLUME) -> list[str]:
    """Returns the findings of "doctor" that mention a name, as text."""
    found = json.loads(c.attempt("doctor", "--format", "json")[1])["Findings"]
    return [text for text in map(json.dumps, found) if name in text]


def problem(c: Cluster, kind: str, part: str = "") -> str:
    """Waits for a problem whose text has that part, and returns the text."""
    def text() -> str:
        said = problem_text(c.get("/problems"), kind)
        if part not in said:
            raise Failed(said)
        return said
    return wait_for(f"the problem {kind}", text, 120)


def snapshot_before_commits(db: Ledger, node: Node) -> str:
    """Returns a snapshot that lacks at least four seconds of commits. A copy stores its position once a second."""
    path = f"{node.disk}.snapshot"
    node.data.snapshot(path)
    db.wait_commits(count=20)
    return path


def corrupt_standby(db: Ledger, primary: Node, standby: Node) -> list[int]:
    """Overwrites three blocks of a file in the standby's image. Returns their numbers."""
    db.write_random(primary, 1)
    image = db.checked_image(primary)
    blocks = sorted(int(host("debugfs", "-R", f"bmap /_data/random {n}", image)) for n in (0, 1, 200))
    for block in blocks:
        standby.sh(f"yes corrupt | dd of={standby.image(VOLUME)} bs={BLOCK} seek={block} count=1 iflag=fullblock "
                   "oflag=direct conv=notrunc,fsync")
    return blocks


def raise_file_system_error(db: Ledger, primary: Node) -> None:
    """On any disk, a concurrent fdatasync() can succeed although ext4 has discarded its transaction:
    jbd2_complete_transaction() does not check for an aborted journal if it need not wait."""
    device = os.path.basename(primary.device(VOLUME))
    with db.unchecked():
        primary.sh(f"echo test >/sys/fs/ext4/{device}/trigger_fs_error")


def damage_file_system(db: Ledger, primary: Node) -> None:
    """Gives a file the blocks of the group descriptors, which "e2fsck -p" refuses to repair."""
    at, device = primary.mount_point(VOLUME), primary.device(VOLUME)
    primary.sh(f"""set -e; echo one >{at}/_data/one; echo two >{at}/_data/two; fsfreeze --freeze {at}
debugfs -w -R 'sif /_data/one block[0] 0' {device}; debugfs -w -R 'sif /_data/two block[5] 1' {device}
fsfreeze --unfreeze {at}""")
    raise_file_system_error(db, primary)
    db.c.wait_state(VOLUME, "damaged")
