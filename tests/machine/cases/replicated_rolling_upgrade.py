# SPDX-License-Identifier: Apache-2.0
"""The previous release creates a volume, and the nodes are upgraded one at a time while a client commits.
Meanwhile the volume fails over to the upgraded node and moves back. After each step, the copies are equal and have
every acknowledged commit."""
from drbd_ledger import VOLUME, container, ledger
from helpers.earlier import PREVIOUS
from machine import same


def case(machines):
    def check(primary, *earlier):
        db.wait_commits(primary)
        same(db.check()[0].name, primary.name)
        same([node.name for node in (first, second) if c.version(node.name) == version], [n.name for n in earlier])

    with ledger(machines, earlier=machines.packages.with_earlier_programs()) as db:
        c = db.c
        first, second = db.deploy("16M")
        task, version = container(first), c.version("node1")
        assert PREVIOUS[:7] in version, version

        c.upgrade_manager()
        check(first, first, second)
        c.upgrade_node(second)
        check(first, first)
        same(container(first), task)

        first.cut_power()
        db.wait_commits(second)
        c.boot()
        check(second, first)
        c.swarm("volume", "move", VOLUME, first.name, seconds=300)
        check(first, first)

        task = container(first)
        c.upgrade_node(first)
        check(first)
        c.swarm("volume", "verify", VOLUME, seconds=300)
        same(container(first), task)
        print(f"{len(db.commits)} commits from {version} to {c.version(first.name)}")
