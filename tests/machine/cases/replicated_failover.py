# SPDX-License-Identifier: Apache-2.0
"""The primary of a replicated volume loses its power. The task starts on the standby, with every acknowledged commit.
When the former primary has returned, the copies are equal."""
from drbd_ledger import ledger


def case(machines):
    with ledger(machines, role="manager") as db:
        primary, standby = db.deploy("16M")
        primary.cut_power()
        db.check_disk(primary)
        db.check_disk(standby)
        db.wait_commits(standby)
        db.c.boot()
        assert db.check() == (standby, primary)
