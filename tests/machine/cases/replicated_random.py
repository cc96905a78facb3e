# SPDX-License-Identifier: Apache-2.0
"""Three storage nodes go through a random schedule of faults while clients commit. No acknowledged commit is lost, and
whenever the volume is protected, its copies are equal.

After a fault, the next one follows at once, or during the resync, or when the volume has recovered. SWARM_FAULT_COUNT
(100) is their number. SWARM_SEED (random) repeats the choices, as far as the timing leads to the same states."""
import contextlib
import os
import random
import time

from drbd_host import THIRD, wait_for
from drbd_ledger import VOLUME, ledger
from helpers.remedies import command
from machine import Failed, same

OVERLAP_MAX = 4  # faults without a recovery; the leader waits longer after each sync that is interrupted
SNAPSHOTS = 3  # kept of each disk
# A copy stores its position once a second, so the nodes cannot order two copies that differ by less.
SNAPSHOT_AGE_COMMITS = 20
ROLES = ("primary", "standby", "spare")


class Schedule:
    def __init__(self, db, seed):
        self.c, self.db, self.random = db.c, db, random.Random(seed)
        self.partitioned = False
        self.excluded = None  # the node that the service's constraint excludes
        self.snapshots = {node: [] for node in self.c.nodes}  # path, and the number of commits before it
        self.has_memory_snapshot = set()
        self.may_have_interrupted_resync = False  # by a fault since the last recovery
        self.compared_epoch, self.comparisons = 0, 0

    # Checks

    def commits_within(self, seconds, node=None):
        """Two commits, because the reply to one may have been on its way since before a fault."""
        with contextlib.suppress(Failed):
            return bool(self.db.wait_commits(node, 2, seconds))
        return False

    def is_still_protected(self, volume):
        """The managers learn of a fault late. A commit shows that the copies of this epoch are still connected."""
        pair = self.c.roles(volume)[:2]
        if volume["State"] != "protected" or not all(node.qemu for node in pair) or not self.commits_within(3, pair[0]):
            return False
        now = self.c.volume(VOLUME)
        return (now["State"], now["Epoch"]) == ("protected", volume["Epoch"])

    def observe(self):
        """Returns the volume. Compares its copies once in each epoch in which it is protected."""
        volume = self.c.volume(VOLUME)
        pair = self.c.roles(volume)[:2]
        if volume["Epoch"] == self.compared_epoch or not self.is_still_protected(volume):
            return volume
        try:
            with self.db.paused():
                differing = self.c.differing_blocks(volume)
                lost = self.db.lost(pair[1])
            error = (differing or lost) and f"blocks {sorted(differing)[:20]} differ, commits {lost[:20]} are lost"
        except Failed as e:
            error = str(e)
        if error:
            assert not self.is_still_protected(volume), f"{error}: {volume}"
        else:
            self.compared_epoch = volume["Epoch"]
            self.comparisons += 1
        return volume

    def wait(self, check, seconds):
        """Observes the volume until it passes the check, or the time is over."""
        with contextlib.suppress(Failed):
            wait_for("the next fault", lambda: check(self.observe()), seconds)

    # Faults. Each returns a false value if it is not possible now.

    def power_cut(self, node):
        was_on = node.qemu is not None
        node.cut_power()
        return was_on

    def power_cut_of_both(self, _):
        pair = self.c.roles(self.c.volume(VOLUME))[:2]
        return any([self.power_cut(node) for node in pair])

    def reboot(self, node):
        return node.qemu and node.shut_down("reboot", 200)

    def isolation(self, node):
        self.c.isolate(node)
        self.partitioned = True
        return True

    def partition(self, node):
        others = [THIRD, *(n.address for n in self.c.roles(self.c.volume(VOLUME))[:2] if n is not node)]
        self.c.partition((node.address, self.random.choice(others)))
        self.partitioned = True
        return True

    def move(self, node):
        return self.c.attempt("volume", "move", "--detach", VOLUME, node.name)[0] == 0

    def replacement(self, node):
        if self.excluded or not self.c.roles(self.c.volume(VOLUME))[2].qemu:
            return False
        self.c.swarm("node", "update", "--label-add", "excluded=true", node.name)
        self.excluded = node
        return True

    def may_lose_disk(self, node):
        """True if another node has all commits, and the managers know that."""
        if self.partitioned:
            return False
        volume = self.c.volume(VOLUME)
        primary, standby, _ = self.c.roles(volume)
        if node is primary:
            return standby.qemu and "MovingTo" not in volume and self.is_still_protected(volume)
        if not primary.qemu or not self.commits_within(3, primary):
            return False
        volume = self.c.volume(VOLUME)
        return self.c.roles(volume)[0] is primary and ("MovingTo" not in volume or volume["State"] == "single" or
                                                       (volume["State"] == "syncing" and
                                                        volume.get("SyncedPercent", 0) < 50))

    def snapshot_set_back(self, node):
        old = [path for path, commits in self.snapshots[node] if commits + SNAPSHOT_AGE_COMMITS <= len(self.db.commits)]
        if not old or not self.may_lose_disk(node):
            return False
        node.cut_power()
        node.data.set_back(self.random.choice(old))
        return True

    def take_memory_snapshot(self, node):
        """Only while the volume is protected. A primary that returns to a time when it was alone acknowledges writes
        until another node reaches it."""
        volume = self.c.volume(VOLUME)
        if self.partitioned or not node.qemu or not self.is_still_protected(volume):
            return
        self.has_memory_snapshot.discard(node)
        node.snapshot_with_memory()
        if self.c.volume(VOLUME)["Epoch"] == volume["Epoch"]:
            self.db.wait_commits(count=SNAPSHOT_AGE_COMMITS)
            self.has_memory_snapshot.add(node)

    def rollback_with_memory(self, node):
        """To a snapshot of this pairing or of an earlier one, and before or after the cluster has reacted."""
        if node not in self.has_memory_snapshot or self.random.random() < 0.5:
            self.take_memory_snapshot(node)
        if node not in self.has_memory_snapshot or not self.may_lose_disk(node):
            return False
        node.cut_power()
        if self.random.random() < 0.5:
            self.wait(lambda v: v["State"] == "single", 12)
        node.roll_back()
        return True

    # The function, the role of its node, and its weight.
    FAULTS = ((power_cut, "primary", 3), (power_cut, "standby", 3), (power_cut_of_both, "primary", 1),
              (reboot, "primary", 1), (reboot, "standby", 2), (isolation, "primary", 1), (isolation, "standby", 2),
              (partition, "primary", 1), (partition, "standby", 1), (move, "standby", 2), (move, "spare", 2),
              (replacement, "standby", 4), (snapshot_set_back, "primary", 4), (snapshot_set_back, "standby", 4),
              (snapshot_set_back, "spare", 1), (rollback_with_memory, "primary", 6),
              (rollback_with_memory, "standby", 4))

    def inject(self):
        """Returns the volume before the fault, and a description."""
        for _ in range(100):
            (fault, role, _), = self.random.choices(self.FAULTS, [weight for *_, weight in self.FAULTS])
            volume = self.c.volume(VOLUME)
            node = self.c.roles(volume)[ROLES.index(role)]
            if fault(self, node):
                return volume, f"{fault.__name__}, {role} {node.name}, while {volume['State']}"
        raise Failed("no fault is possible")

    # Between the faults

    def take_snapshots(self, number):
        for node, kept in self.snapshots.items():
            if not kept or self.random.random() < 0.3:
                kept.append((f"{node.disk}.snapshot{number}", len(self.db.commits)))
                node.data.snapshot(kept[-1][0])
            if len(kept) > SNAPSHOTS:
                os.unlink(kept.pop(0)[0])

    def end_faults(self):
        self.c.partition()
        self.partitioned = False
        self.c.boot()
        if self.excluded:
            self.wait(lambda v: self.excluded not in self.c.roles(v)[:2], 3)
            self.c.swarm("node", "update", "--label-rm", "excluded", self.excluded.name)
            self.excluded = None

    def promote_if_advised(self, volume):
        """If both nodes restart at the end of a resync, the volume can wait for the user (rule 16 of the protocol).
        The advice for a primary whose disk is intact applies, because only that of a protected volume is set back."""
        advice = volume.get("NextStep", "")
        if self.may_have_interrupted_resync and advice.startswith("neither copy is known to be the better one"):
            arguments = command(advice, "volume promote")
            same(arguments[-1], f"{volume['Primary']['Hostname']}/{VOLUME}")
            print("the primary has missed the end of a resync, and is promoted", flush=True)
            self.c.swarm(*arguments)

    def recover(self):
        def recovered():
            volume = self.observe()
            self.promote_if_advised(volume)
            if volume["Epoch"] != self.compared_epoch or "MovingTo" in volume or not self.is_still_protected(volume):
                raise Failed(str(volume))
            return True
        wait_for("the recovery", recovered, 400)
        self.may_have_interrupted_resync = False

    def continue_after(self, before, until):
        def has_reacted(volume):
            if volume["State"] == "unavailable" and not any(node.qemu for node in self.c.roles(volume)[:2]):
                return True  # no further epoch can follow
            return volume["Epoch"] != before["Epoch"] and (volume["State"] in ("single", "syncing", "unavailable") or
                                                           self.c.roles(volume)[0] is not self.c.roles(before)[0])

        if self.random.random() < 0.5:
            self.wait(has_reacted, 12)
        else:
            self.wait(has_reacted, self.random.uniform(0, 3))
        if until == "nothing":
            return
        self.end_faults()
        if until == "resync":
            percent = self.random.choice((0, 30, 50))
            self.wait(lambda v: (v["State"] == "syncing" and v.get("SyncedPercent", 0) >= percent) or
                      (v["Epoch"] == self.compared_epoch and "MovingTo" not in v and self.is_still_protected(v)), 60)
        else:
            self.recover()

    def run(self, count):
        began, overlapping = time.monotonic(), 0
        for number in range(1, count + 1):
            self.take_snapshots(number)
            before, description = self.inject()
            self.may_have_interrupted_resync |= before["State"] in ("single", "syncing")
            overlapping += 1
            until = self.random.choice(("nothing", "resync", "resync", "recovery"))
            if overlapping == OVERLAP_MAX or number == count:
                until = "recovery"
            if until == "recovery":
                overlapping = 0
            print(f"{time.strftime('%T', time.gmtime())} fault {number}: {description}; waiting for {until} "
                  f"({len(self.db.commits)} commits, {self.comparisons} comparisons)", flush=True)
            self.continue_after(before, until)
        print(f"{count} faults, {(time.monotonic() - began) / count:.1f} s each")


def case(machines):
    seed = int(os.environ.get("SWARM_SEED") or random.randrange(1 << 31))
    print(f"SWARM_SEED={seed}", flush=True)
    with ledger(machines, file_systems=("ext4",) * 3) as db:
        db.c.swarm("update", "--dispatcher-heartbeat", "2s")
        primary, _ = db.deploy("16M", "--constraint", "node.labels.excluded!=true")
        db.write_random(primary, 6)  # a new standby needs a few seconds for this
        Schedule(db, seed).run(int(os.environ.get("SWARM_FAULT_COUNT", "100")))
        db.check()
