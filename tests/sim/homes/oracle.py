# SPDX-License-Identifier: Apache-2.0
"""What users are promised about their data, checked against the true writes. No check reads a token or a copy ID.

1. No write is lost silently. At rest it is in the home, or in a copy that is reported, or the tasks wait for it, unless
   a user has given it up. A decision gives up only the copies that it names, and what their tasks still write.
2. No prune or move deletes the only copy of such a write.
3. No task starts without a write that the leader could know of, unless a decision has left that write behind.
4. Each wait has a cause that the rules name. In particular, nothing waits for a machine that has no data.
5. No change of a service leaves the last mount of a reported write for an empty place, unless a user has released it.

cluster.py checks that each wait is ended by one command, and that no task is assigned to an excluded machine.
"""
from __future__ import annotations

from dataclasses import dataclass, field

from model import Decision, Group, Machine, Reason, Replica, Task, Volume, Wait, Write


class Violation(Exception):
    """A promise is broken."""


def require(condition: object, message: str) -> None:
    if not condition:
        raise Violation(message)


@dataclass
class Oracle:
    machines: list[Machine]
    writes: set[Write] = field(default_factory=set)
    given_up: set[Write] = field(default_factory=set)
    left_behind: set[Write] = field(default_factory=set)  # tasks may start without these, but they must be kept
    overruled: dict[tuple[int, Volume], list[set[Write]]] = field(default_factory=dict)  # by task: its later writes
    reported: set[Write] = field(default_factory=set)
    unreported_since_restore: dict[int, set[Write]] = field(default_factory=dict)
    expected: dict[int, set[Write]] = field(default_factory=dict)  # by task
    named_with_writer: set[Volume] = field(default_factory=set)
    # Causes of waits
    restored: bool = False
    joined_in_use: bool = False  # a deploy has joined volumes that already had homes
    failed_moves: set[Volume] = field(default_factory=set)
    unobserved: set[tuple[str, int]] = field(default_factory=set)  # name and machine

    def on_disk(self, machine: int) -> set[Write]:
        return {write for copy in self.machines[machine].copies.values() for write in copy.writes}

    def on_write(self, write: Write, task_id: int = 0) -> None:
        self.writes.add(write)
        for writes in self.overruled.get((task_id, write.volume), []):
            writes.add(write)

    def on_report(self, machine: int, writes: set[Write]) -> None:
        self.reported |= writes
        self.unreported_since_restore.pop(machine, None)

    def on_restore(self, members: frozenset[int]) -> None:
        self.restored = True
        self.reported = set()
        self.unreported_since_restore = {machine: self.on_disk(machine) for machine in members}

    def note_unobserved(self, name: str, machine: int) -> None:
        """The leader goes on without the machine. That explains a later hold if it has, or can get, unknown writes."""
        if self.machines[machine].tasks(name) or self.machines[machine].writes(name) - self.reported:
            self.unobserved.add((name, machine))

    def on_unreported_end(self, task: Task) -> None:
        """The leader cannot tell whether the task has written."""
        self.unobserved.update((volume.name, task.machine) for volume in task.claims if not task.replica.read_only)

    def on_decision(self, decision: Decision, chosen: int) -> None:
        name = decision.volume.name
        writes = self.given_up if decision.outdated else self.left_behind
        for machine in decision.others:
            writes |= self.machines[machine].writes(name) - self.machines[chosen].writes(name)
            for task in self.machines[machine].tasks(name):
                self.overruled.setdefault((task.id, decision.volume), []).append(writes)
        for machine in range(len(self.machines)):
            self.note_unobserved(name, machine)

    def on_assignment(self, task: Task) -> None:
        known = self.reported.union(*self.unreported_since_restore.values())
        self.expected[task.id] = {write for write in known if write.volume in task.claims}
        if not task.replica.read_only:
            self.named_with_writer.update(volume for volume in task.claims if not volume.ties_when_written)

    def check_start(self, task: Task) -> None:
        lacking = self.expected[task.id] - self.given_up - self.left_behind - self.on_disk(task.machine)
        require(not lacking, "a task has started without its data")

    def check_change(self, old: Replica, new: Replica, others: tuple[Replica, ...], up: frozenset[int]) -> None:
        mounted = {volume for replica in (*others, new) for volume in replica.volumes}
        known = (self.reported - self.given_up) & set().union(*map(self.on_disk, up))
        loses = any(write.volume in old.volumes and write.volume not in mounted for write in known)
        empty = set(new.volumes) - set(old.volumes) - {write.volume for write in self.writes}
        require(not (loses and empty), "a service has got an empty volume in place of its data")

    def check_deletion(self, deleted: frozenset[Write]) -> None:
        remaining = (self.on_disk(machine) for machine in range(len(self.machines)))
        require(not deleted.difference(self.given_up, *remaining), "the only copy of a write was deleted")

    def check_rest(self, volume: Volume, visible: list[int]) -> None:
        """`visible` has the home, and the machines whose copies are reported to the user."""
        writes = {write for write in self.writes if write.volume == volume}
        require(not writes.difference(self.given_up, *map(self.on_disk, visible)), "a write was lost silently")

    def check_wait(self, group: Group, wait: Wait, up: frozenset[int], excluded: set[int]) -> None:
        written = any(write.volume in group for write in self.writes)
        tied = written or not self.named_with_writer.isdisjoint(group)
        unobserved = any((volume.name, wait.machine) in self.unobserved for volume in group)
        has_unknown_copy = self.restored or any(name == v.name for name, _ in self.unobserved for v in group)
        has_cause = {
            Reason.NOT_REPORTED: wait.machine in self.unreported_since_restore,
            Reason.HELD: written and (self.restored or unobserved),
            Reason.SPLIT: tied and (self.joined_in_use or (len(group) > 1 and has_unknown_copy)),
            Reason.DOWN: tied and wait.machine not in up,
            Reason.EXCLUDED: wait.machine in excluded and (tied or up <= excluded),
            Reason.MISSING: written and (self.restored or not self.failed_moves.isdisjoint(group)),
            Reason.OCCUPIED: written or group[0].slot != 0,
            Reason.STOPPING: wait.machine in up and (len(group) > 1 or wait.machine in excluded),
        }
        require(has_cause[wait.reason], f"a wait has no cause: {wait.reason.name}")
