# SPDX-License-Identifier: Apache-2.0
"""The package of commit 3719a29 calls a volume protected although its standby was set back to a snapshot. After the
upgrade, the volume is not called protected until its copies have been compared and are equal. It stays mounted, and
gains the option nobarrier."""
from drbd_ledger import VOLUME, container, ledger
from machine import same

EARLIER = "3719a29"


def make_standby_stale(c, db, primary, standby):
    snapshot = f"{standby.disk}.snapshot"
    standby.data.snapshot(snapshot)
    db.wait_commits(count=40)
    db.write_random(primary, 2)
    standby.cut_power()
    standby.data.set_back(snapshot)
    c.wait_state(VOLUME, "single")
    c.boot()
    c.wait_state(VOLUME)
    assert len(c.differing_blocks(c.volume(VOLUME))) >= 512, "the earlier package has synchronized the standby"


def mount_options(node):
    """Those of the first mount, and all of its file system."""
    return set(node.sh("grep -m1 ^/dev/drbd /proc/mounts | cut -d' ' -f4 | tr , ' '; cat /proc/fs/ext4/drbd*/options")
               .split())


def case(machines):
    with ledger(machines, earlier=machines.packages.earlier(EARLIER)) as db:
        c = db.c
        primary, standby = db.deploy("16M")
        make_standby_stale(c, db, primary, standby)
        task, options = container(primary), mount_options(primary)
        assert {"barrier", "nodev"} <= options, options

        c.upgrade_manager()
        c.wait_state(VOLUME, "unverified", seconds=60)
        for node in standby, primary:
            assert c.volume(VOLUME)["State"] != "protected"
            c.upgrade_node(node)
        c.wait_state(VOLUME, primary=primary, seconds=400)
        c.compare_copies(VOLUME)
        same(container(primary), task)
        same(mount_options(primary), options - {"barrier"} | {"nobarrier"})

        db.check()
        primary.cut_power()
        db.wait_commits(standby)
        db.check_disk(standby)
