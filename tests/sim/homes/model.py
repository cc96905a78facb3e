# SPDX-License-Identifier: Apache-2.0
"""The specification of local volumes with one home each, which manager/volume implements.

A volume has one home, or one for each slot if the service asks to spread its replicas. Volumes that are mounted by the
same tasks form a group, which is placed and decided as a whole. A job is a service like any other.

Rules:

1. The record names a machine, a copy and a random token before the first writer. A copy is named by its ID and its
   last move. Every task that mounts the volume runs there. Its node checks the ID, and stores the token of a writer in
   the copy before the start. A volume without a home takes its only written copy when a task is placed.
   The leader learns of an image's VOLUME only from a machine. The assignment of the first task then stands for the
   home. If rule 4 applies, or an earlier task of the slot has not reported, a task is only prepared, and is replaced.
2. Only a decision changes the home: a move, "volume use", an import through a manager, or the end of a wait that the
   user has limited. A decision issues a new token. So does a restore of the state, which gives it to the running tasks
   and withdraws the others. A copy is retired only if its data was moved, or was shown to a user who chose other data.
   That lasts until it has another token.
3. A report can stop tasks, but never chooses a copy. A written copy that is not the home's, and is not retired, holds
   the group until the next decision. An import that names no slot holds none of the replicas that are spread. A prune
   deletes a written copy only if it is retired, and only while the home has its own.
4. After a restore of the state, nothing is placed until each known machine has reported or has been removed.
5. A drain or a constraint excludes a machine for new tasks, and changes no home. A group whose data is there waits for
   a move or another decision.
6. A home belongs to its volumes, and not to a service, so the removal or the rename of a service changes no record. A
   change that gives a service another volume in place of written data is refused, until the user has released that.

Exceptions:

A. To rule 2: a home that is not known to be written is replaced without a decision once its tasks have ended, or its
   machine is down. Its copy is not retired, so a write that is reported later holds the group by rule 3. This does not
   apply to an ordinary named volume for which a writer has been assigned.
B. To rule 3: a decision that starts a volume empty, or that no person has made, marks the other copies as diverged,
   including the retired ones. They are reported and never pruned, but hold nothing. If the wait is limited, a copy that
   would hold the group is marked at once.

Machine is what a node does, and Manager what the leader does. Manager sees reports, but never the writes themselves.
"""
from __future__ import annotations

import enum
import itertools
from dataclasses import dataclass, field, replace
from typing import NamedTuple

unique = itertools.count(1).__next__  # stands for random 64-bit numbers, which a restore does not repeat


class Fault(enum.Enum):
    """A deliberate violation of the rules, which the oracle must notice."""
    RESTORE_KEEPS_TOKEN = enum.auto()
    RESTORE_KEEPS_TASKS = enum.auto()
    RESTORE_DOES_NOT_WAIT = enum.auto()
    REPORT_CHOOSES = enum.auto()
    NO_VETO = enum.auto()
    UNWRITTEN_TOO_EARLY = enum.auto()
    UNWRITTEN_WAITS = enum.auto()
    FAILOVER_RETIRES_TOKEN = enum.auto()
    NEW_HOME_KEEPS_RETIRED = enum.auto()
    MOVE_IS_NOT_COMPARED = enum.auto()
    UNKNOWN_IMAGE_STARTS = enum.auto()
    EXCLUSION_IS_IGNORED = enum.auto()
    EXCLUSION_LEAVES_DATA = enum.auto()
    REMOVAL_FORGETS_HOME = enum.auto()
    CHANGE_IS_NOT_CHECKED = enum.auto()


class Volume(NamedTuple):
    """That which has one home."""
    name: str
    slot: int = 0  # 0: all replicas share the home
    ties_when_written: bool = False  # a project volume, an image's VOLUME or a folder
    of_image: bool = False  # no specification names it; here it is the only volume of its replica


class Replica(NamedTuple):
    """One slot of a service or a job."""
    name: str
    volumes: tuple[Volume, ...]
    read_only: bool = False


class Write(NamedTuple):
    volume: Volume
    serial: int


class Copy(NamedTuple):
    """A directory on a machine, with its identity. A machine has at most one for each name."""
    volume: Volume
    id: int
    token: int
    writes: frozenset[Write] = frozenset()
    move: int = 0


class ReportedCopy(NamedTuple):
    volume: Volume
    id: int
    token: int
    written: bool
    in_use: bool
    move: int


class Report(NamedTuple):
    """The state of a machine at one instant, so it has every write of the tasks that it reports as ended."""
    copies: dict[str, ReportedCopy]
    running: frozenset[int]
    ended: frozenset[int]


class Home(NamedTuple):
    machine: int
    id: int
    token: int
    ties: bool = False  # exception A no longer applies
    written: bool = False  # the node must have the copy, and may not create it
    move: int = 0


Mark = tuple[int, int]  # a machine, and the token of its copy


class Record(NamedTuple):
    home: Home | None = None
    retired: frozenset[Mark] = frozenset()
    diverged: frozenset[Mark] = frozenset()


class Task(NamedTuple):
    id: int
    replica: Replica
    machine: int
    claims: dict[Volume, Home]  # a reader's have the token 0, and also the ID 0 if there is no home
    wanted: bool = True
    has_run: bool = False


class Reason(enum.Enum):
    """Why a group waits. "node rm" ends the first wait, and "volume use" each of the others. A move also ends SPLIT
    and EXCLUDED."""
    NOT_REPORTED = enum.auto()  # rule 4
    HELD = enum.auto()  # rule 3
    SPLIT = enum.auto()  # the group has data on two machines
    DOWN = enum.auto()  # the home is down or removed
    EXCLUDED = enum.auto()  # rule 5
    MISSING = enum.auto()  # the home lacks its copy
    OCCUPIED = enum.auto()  # the name is taken there, by other data or by another slot
    STOPPING = enum.auto()  # a task elsewhere may still write to an unwritten volume; this also ends by itself


class Wait(NamedTuple):
    reason: Reason
    machine: int


class Decision(NamedTuple):
    """What the user is told about one volume: the machines whose copies are now outdated, or else diverged."""
    volume: Volume
    others: frozenset[int]
    outdated: bool


Group = tuple[Volume, ...]


@dataclass
class Machine:
    """A node and its disk. A task that was told to stop stays in `running`, and can write, until it has ended."""
    copies: dict[str, Copy] = field(default_factory=dict)
    delivered: dict[int, Task] = field(default_factory=dict)
    running: dict[int, Task] = field(default_factory=dict)
    ended: set[int] = field(default_factory=set)

    def tasks(self, name: str) -> list[Task]:
        """The tasks that mount the name, or are about to."""
        tasks = (*self.delivered.values(), *self.running.values())
        return [task for task in tasks if any(volume.name == name for volume in task.claims)]

    def receive(self, assigned: list[Task]) -> None:
        """Applies the complete list of this machine's tasks. One that has run is never started again."""
        self.ended &= {task.id for task in assigned}
        new = [task for task in assigned if task.id not in self.running and task.id not in self.ended]
        self.delivered = {task.id: task for task in new if task.wanted and not task.has_run}
        self.ended.update(task.id for task in new if task.id not in self.delivered)
        for task in assigned:
            if task.id in self.running and task.claims != self.running[task.id].claims:
                self.store(task)

    def accepts(self, volume: Volume, claim: Home) -> bool:
        """The check of a claim. An unwritten copy that no writer uses may be given another ID."""
        copy = self.copies.get(volume.name)
        if copy is None:
            return not claim.written
        if claim.id in (0, copy.id):
            return bool(copy.writes) or not claim.written
        mounted = any(task.id in self.running and not task.replica.read_only for task in self.tasks(volume.name))
        return not claim.written and not copy.writes and not mounted

    def start(self, task: Task) -> bool:
        """Starts a delivered task, or rejects it."""
        del self.delivered[task.id]
        if not all(self.accepts(volume, claim) for volume, claim in task.claims.items()):
            self.ended.add(task.id)
            return False
        self.store(task)
        return True

    def store(self, task: Task) -> None:
        for volume, claim in task.claims.items():
            copy = self.copies.setdefault(volume.name, Copy(volume, claim.id or unique(), 0))
            if claim.token != 0:
                move = copy.move if copy.id == claim.id else 0
                self.copies[volume.name] = Copy(volume, claim.id, claim.token, copy.writes, move)
        self.running[task.id] = task

    def end(self, task: Task) -> None:
        del self.running[task.id]
        self.ended.add(task.id)

    def writes(self, name: str) -> frozenset[Write]:
        return self.copies[name].writes if name in self.copies else frozenset()

    def write(self, volume: Volume) -> Write:
        write = Write(volume, unique())
        copy = self.copies[volume.name]
        self.copies[volume.name] = copy._replace(writes=copy.writes | {write})
        return write

    def import_archive(self, volume: Volume) -> Write:
        """Replaces the content. The node chooses a new token, because the old one may be retired."""
        old = self.copies.get(volume.name)
        if old is None or old.volume != volume:
            old = Copy(volume, unique(), 0)
        self.copies[volume.name] = old._replace(token=unique(), writes=frozenset())
        return self.write(volume)

    def report(self) -> Report:
        copies = {name: ReportedCopy(c.volume, c.id, c.token, bool(c.writes), bool(self.tasks(name)), c.move)
                  for name, c in self.copies.items()}
        return Report(copies, frozenset(self.running), frozenset(self.ended))


@dataclass
class Manager:
    """The cluster state and the leader's rules. A volume that does not exist yet has an empty record."""
    records: dict[Volume, Record]
    fault: Fault | None = None
    replicas: tuple[Replica, ...] = ()
    tasks: dict[int, Task] = field(default_factory=dict)
    reports: dict[int, dict[str, ReportedCopy]] = field(default_factory=dict)  # kept when a machine is removed
    members: frozenset[int] = frozenset()
    up: frozenset[int] = frozenset()
    awaited: frozenset[int] = frozenset()
    learned: frozenset[Volume] = frozenset()  # the VOLUMEs of images that a machine has reported
    drained: frozenset[int] = frozenset()
    constraints: frozenset[tuple[str, int]] = frozenset()  # a replica's name, and a machine that it excludes

    # Questions about the records

    def group(self, volume: Volume) -> Group:
        found = {volume}
        for _ in self.replicas:
            for replica in self.replicas:
                if not found.isdisjoint(replica.volumes):
                    found.update(replica.volumes)
        return tuple(sorted(found))

    def homes(self, group: Group) -> dict[Volume, Home]:
        return {volume: home for volume in group if (home := self.records[volume].home)}

    def tied_machines(self, group: Group) -> list[int]:
        return sorted({home.machine for home in self.homes(group).values() if home.ties})

    def allows(self, group: Group, machine: int) -> bool:
        """Rule 5. All replicas of a group run together, so the constraints of each count."""
        if self.fault is Fault.EXCLUSION_IS_IGNORED:
            return True
        return machine not in self.drained and not any(
            (replica.name, machine) in self.constraints for replica in self.replicas if replica.volumes[0] in group)

    def allowed(self, group: Group, preferred: int) -> list[int]:
        return [machine for machine in (preferred, *sorted(self.up)) if self.allows(group, machine)]

    def copy_on(self, volume: Volume, machine: int) -> ReportedCopy | None:
        copy = self.reports.get(machine, {}).get(volume.name)
        return copy if copy and copy.volume == volume else None

    def is_home(self, volume: Volume, machine: int) -> bool:
        """Whether the machine is the home, and has reported the copy that the record names."""
        home = self.records[volume].home
        copy = self.copy_on(volume, machine)
        if home is None or copy is None:
            return False
        if home.move != copy.move and self.fault is not Fault.MOVE_IS_NOT_COMPARED:
            return False
        return (home.machine, home.id) == (machine, copy.id) and (copy.written or not home.written)

    def other_copies(self, volume: Volume) -> dict[int, int]:
        """The token of each written copy that is not the home's, by machine."""
        return {machine: copy.token for machine in self.reports
                if (copy := self.copy_on(volume, machine)) and copy.written and not self.is_home(volume, machine)}

    def holders(self, volume: Volume) -> list[int]:
        """Rule 3."""
        if self.fault is Fault.NO_VETO:
            return []
        record = self.records[volume]
        return [mark[0] for mark in self.other_copies(volume).items() if mark not in record.retired | record.diverged]

    def diverged(self, volume: Volume) -> list[int]:
        """Exception B: the machines that are reported as having data that the home lacks."""
        return [mark[0] for mark in self.other_copies(volume).items() if mark in self.records[volume].diverged]

    def may_be_written(self, volume: Volume, home: Home) -> bool:
        """Exception A: whether an unwritten home cannot be replaced yet. A restored state may lack the task."""
        if home.machine not in self.up or self.fault is Fault.UNWRITTEN_TOO_EARLY:
            return False
        copy = self.copy_on(volume, home.machine)
        if copy and copy.in_use:
            return True
        return any(task.machine == home.machine and volume in task.claims for task in self.tasks.values())

    def is_vacant(self, volume: Volume, machine: int) -> bool:
        """Whether the machine can get a new copy of the volume."""
        copy = self.reports[machine].get(volume.name)
        if copy and copy.written:
            return False
        return not any(other.name == volume.name and other != volume and record.home and record.home.machine == machine
                       for other, record in self.records.items())

    # Placement

    def take_only_copy(self, volume: Volume) -> None:
        """Rule 1, for a volume without a home."""
        found = [(machine, self.reports[machine][volume.name]) for machine in self.other_copies(volume)]
        if self.records[volume].home is None and len(found) == 1:
            machine, copy = found[0]
            self.set_home(volume, Home(machine, copy.id, unique(), ties=True, written=True, move=copy.move))

    def locate(self, group: Group, preferred: int) -> int | Wait:
        """The machine for the next task of the group, or what it waits for. `preferred` is the scheduler's choice."""
        if self.awaited:
            return Wait(Reason.NOT_REPORTED, min(self.awaited))
        for volume in group:
            self.take_only_copy(volume)
        holders = [machine for volume in group for machine in self.holders(volume)]
        if holders:
            return Wait(Reason.HELD, holders[0])
        tied = self.tied_machines(group)
        if len(tied) > 1:
            return Wait(Reason.SPLIT, tied[1])
        homes = self.homes(group)
        active = [home.machine for volume, home in homes.items() if self.may_be_written(volume, home)]
        if self.fault is Fault.EXCLUSION_LEAVES_DATA and tied and not self.allows(group, tied[0]):
            return preferred
        allowed = self.allowed(group, preferred)
        vacant = [other for other in allowed if all(self.is_vacant(volume, other) for volume in group)]
        machine = (*tied, *(other for other in active if other in allowed), *vacant, *allowed, preferred)[0]
        if machine not in self.up:
            return Wait(Reason.DOWN, machine)
        if not self.allows(group, machine):
            return Wait(Reason.EXCLUDED, machine)
        for volume in group:
            if self.is_home(volume, machine):
                continue
            if volume in homes and homes[volume].written:
                return Wait(Reason.MISSING, machine)
            if not self.is_vacant(volume, machine):
                return Wait(Reason.OCCUPIED, machine)
        elsewhere = [other for other in active if other != machine]
        return Wait(Reason.STOPPING, elsewhere[0]) if elsewhere else machine

    def place(self, replica: Replica, preferred: int) -> Task | Wait:
        """Rule 1: one transaction writes the homes and assigns the task. It replaces the replica's earlier task."""
        group = self.group(replica.volumes[0])
        self.stop([task for task in self.tasks.values() if task.replica == replica])
        if group[0].of_image and group[0] not in self.learned and not self.homes(group):
            allowed = self.allowed(group, preferred)
            return self.place_unknown(replica, allowed[0]) if allowed else Wait(Reason.EXCLUDED, preferred)
        machine = self.locate(group, preferred)
        if isinstance(machine, Wait):
            if machine.reason is Reason.STOPPING:
                self.stop_group(group)
            return machine
        if replica.read_only:
            homes = {volume: home for volume, home in self.homes(group).items() if home.machine == machine}
            claims = {v: homes.get(v, Home(machine, 0, 0))._replace(token=0) for v in replica.volumes}
        else:
            self.write_homes(replica, machine)
            claims = self.homes(replica.volumes)
        task = Task(unique(), replica, machine, claims)
        self.tasks[task.id] = task
        return task

    def place_unknown(self, replica: Replica, machine: int) -> Task:
        """Rule 1, for a task whose volume the leader does not know. The ID and the token are its machine's choice."""
        may_have_data = bool(self.awaited) or any(replica.volumes[0] in task.claims for task in self.tasks.values())
        starts = not may_have_data or self.fault is Fault.UNKNOWN_IMAGE_STARTS
        claim = Home(machine, unique(), unique()) if starts else Home(machine, 0, 0)
        task = Task(unique(), replica, machine, {replica.volumes[0]: claim}, wanted=starts)
        self.tasks[task.id] = task
        return task

    def learn_volumes(self, report: Report) -> None:
        """Rule 1: a task that was free to start gives the VOLUME of its image a home."""
        tasks = [self.tasks[task_id] for task_id in (report.running | report.ended) & self.tasks.keys()]
        named = {task.replica.volumes[0] for task in tasks} | {copy.volume for copy in report.copies.values()}
        for volume in sorted(volume for volume in named - self.learned if volume.of_image):
            self.learned |= {volume}
            for task in self.tasks.values():
                if volume in task.claims and task.claims[volume].id != 0 and self.records[volume].home is None:
                    self.set_home(volume, task.claims[volume]._replace(token=unique()))

    def write_homes(self, replica: Replica, machine: int) -> None:
        """Readers that were placed elsewhere while there was no home are stopped."""
        group = self.group(replica.volumes[0])
        self.stop([t for t in self.tasks.values() if t.replica.volumes[0] in group and t.machine != machine])
        for volume in group:
            home = self.records[volume].home
            if home and home.machine != machine and self.fault is Fault.FAILOVER_RETIRES_TOKEN:
                self.retire(volume, {(home.machine, home.token)})
            if home is None or home.machine != machine:
                home = Home(machine, unique(), unique())
            if volume in replica.volumes and (not volume.ties_when_written or self.fault is Fault.UNWRITTEN_WAITS):
                home = home._replace(ties=True)
            self.set_home(volume, home)

    def deploy(self, replica: Replica) -> bool:
        """Adds a replica, unless it would join volumes that are tied to different machines."""
        joined = tuple(other for volume in replica.volumes for other in self.group(volume))
        if replica in self.replicas or len(self.tied_machines(joined)) > 1:
            return False
        self.replicas += (replica,)
        return True

    def remove_replica(self, replica: Replica) -> None:
        """Rule 6. Its tasks may still write until they have ended."""
        self.stop([task for task in self.tasks.values() if task.replica == replica])
        self.replicas = tuple(other for other in self.replicas if other != replica)
        if self.fault is Fault.REMOVAL_FORGETS_HOME:
            self.records.update({volume: Record() for volume in replica.volumes})

    def change(self, old: Replica, new: Replica, is_released: bool) -> bool:
        """Rule 6: replaces a replica at once, unless written data would lose its last mount to an empty place."""
        others = tuple(replica for replica in self.replicas if replica != old)
        mounted = {volume for replica in (*others, new) for volume in replica.volumes}
        loses = any(self.has_data(volume) for volume in old.volumes if volume not in mounted)
        gets_empty = any(not self.has_data(volume) for volume in new.volumes if volume not in old.volumes)
        if loses and gets_empty and not is_released and self.fault is not Fault.CHANGE_IS_NOT_CHECKED:
            return False
        if not replace(self, replicas=others).deploy(new):
            return False
        self.remove_replica(old)
        self.replicas += (new,)
        return True

    def has_data(self, volume: Volume) -> bool:
        home = self.records[volume].home
        return bool(home and home.written) or bool(self.other_copies(volume))

    def stop(self, tasks: list[Task]) -> None:
        for task in tasks:
            self.tasks[task.id] = task._replace(wanted=False)

    def stop_group(self, group: Group) -> None:
        self.stop([task for task in self.tasks.values() if task.replica.volumes[0] in group])

    # Machines

    def receive(self, machine: int, report: Report) -> None:
        """Rule 3. The first report of a session makes the machine ready, also if it has joined again."""
        self.members |= {machine}
        self.up |= {machine}
        self.awaited -= {machine}
        self.reports[machine] = report.copies
        self.learn_volumes(report)
        for task_id in report.running & self.tasks.keys():
            self.tasks[task_id] = self.tasks[task_id]._replace(has_run=True)
        for task_id in report.ended:
            self.tasks.pop(task_id, None)
        for copy in report.copies.values():
            if not copy.written:
                continue
            home = self.records[copy.volume].home
            if home and self.is_home(copy.volume, machine):
                self.set_home(copy.volume, home._replace(ties=True, written=True))
            elif machine in self.holders(copy.volume):
                self.stop_group(self.group(copy.volume))
                if self.fault is Fault.REPORT_CHOOSES:
                    self.use(self.group(copy.volume), machine)

    def mark_down(self, machine: int) -> None:
        self.up -= {machine}
        self.tasks = {task.id: task for task in self.tasks.values() if task.machine != machine}

    def remove(self, machine: int) -> None:
        """A home names the machine and not its membership, so no record changes."""
        self.mark_down(machine)
        self.members -= {machine}
        self.awaited -= {machine}

    # Decisions (rule 2)

    def set_home(self, volume: Volume, home: Home) -> None:
        record = self.records[volume]
        own = {mark for mark in record.retired | record.diverged if mark[0] == home.machine and home.written}
        self.records[volume] = Record(home, record.retired - own, record.diverged - own)

    def retire(self, volume: Volume, marks: set[Mark]) -> None:
        record = self.records[volume]
        self.records[volume] = Record(record.home, record.retired | marks, record.diverged - marks)

    def decide(self, volume: Volume, machine: int, by_user: bool) -> Decision:
        """Makes the machine's copy the home, or a new one if it has no written copy."""
        old = self.records[volume].home
        others = {(other, token) for other, token in self.other_copies(volume).items() if other != machine}
        if old and old.ties and old.machine != machine:
            others.add((old.machine, old.token))
            if copy := self.copy_on(volume, old.machine):
                others.add((old.machine, copy.token))
        copy = self.copy_on(volume, machine)
        has_data = copy is not None and copy.written
        if copy and has_data:
            self.set_home(volume, Home(machine, copy.id, unique(), ties=True, written=True, move=copy.move))
        elif old and old.machine == machine and not old.written:
            self.set_home(volume, old._replace(token=unique()))
        else:
            self.set_home(volume, Home(machine, unique(), unique()))
        record = self.records[volume]
        if has_data and by_user:
            self.retire(volume, others)
        elif self.fault is Fault.NEW_HOME_KEEPS_RETIRED:
            self.records[volume] = record._replace(diverged=record.diverged | (others - record.retired))
        else:
            self.records[volume] = Record(record.home, frozenset(), record.diverged | record.retired | others)
        return Decision(volume, frozenset(other for other, _ in others), outdated=has_data and by_user)

    def can_use(self, group: Group, machine: int) -> bool:
        return machine in self.up and self.allows(group, machine) and all(
            ((copy := self.copy_on(volume, machine)) and copy.written) or self.is_vacant(volume, machine)
            for volume in group)

    def use(self, group: Group, machine: int) -> list[Decision]:
        """The command "volume use". Volumes of the group that the machine lacks start empty."""
        if not self.can_use(group, machine):
            return []
        self.stop_group(group)
        return [self.decide(volume, machine, by_user=True) for volume in group]

    def end_wait(self, group: Group, machine: int) -> list[Decision]:
        """The time of swarm.lost-volume is over. This keeps a home that is available. Otherwise `machine` is the
        scheduler's choice, which may have an older copy."""
        wait = self.locate(group, machine)
        if not isinstance(wait, Wait) or wait.reason in (Reason.NOT_REPORTED, Reason.STOPPING):
            return []
        available = [home.machine for volume, home in self.homes(group).items()
                     if home.written and self.can_use(group, home.machine) and self.is_home(volume, home.machine)]
        machine = (*available, machine)[0]
        if not self.can_use(group, machine):
            return []
        self.stop_group(group)
        return [self.decide(volume, machine, by_user=False) for volume in group]

    def release_hold(self, volume: Volume) -> list[Decision]:
        """Exception B, for a limited wait. The home stays as it is, so it must not be the one that holds."""
        record = self.records[volume]
        holders = self.holders(volume)
        if record.home is None or not holders or record.home.machine in holders:
            return []
        marks = {mark for mark in self.other_copies(volume).items() if mark[0] in holders}
        self.records[volume] = record._replace(diverged=record.diverged | marks)
        return [Decision(volume, frozenset(holders), outdated=False)]

    def may_import(self, volume: Volume, machine: int) -> bool:
        """Whether an import becomes the home without --use. Otherwise it is refused, except into the home's copy."""
        group = self.group(volume)
        if self.awaited or set(self.tied_machines(group)) - {machine}:
            return False
        return not any(self.other_copies(other) for other in group)

    def movable(self, group: Group, source: int, target: int) -> dict[Volume, Home]:
        """The homes that a move takes along: all of the group on the source, or none."""
        if source == target or not {source, target} <= self.up or not self.allows(group, target):
            return {}
        if self.awaited or any(self.holders(volume) for volume in group):
            return {}
        if not set(self.tied_machines(group)) <= {source, target}:
            return {}
        homes = {volume: home for volume, home in self.homes(group).items() if home.machine == source}
        for volume, home in homes.items():
            if not self.is_vacant(volume, target) or (home.written and not self.is_home(volume, source)):
                return {}
        return homes

    def commit_move(self, volume: Volume, home: Home, target: int) -> Home:
        """Retires the frozen source. The target installs a copy with the same ID and token, and another `move`."""
        copy = self.copy_on(volume, home.machine)
        if copy and home.written:
            self.retire(volume, {(home.machine, copy.token)})
        moved = home._replace(machine=target, token=unique(), move=unique() if home.written else 0)
        self.set_home(volume, moved)
        return moved

    def releases(self, volume: Volume, machine: int) -> int | None:
        """The token with which the machine's copy may be pruned. The node compares it when it deletes the copy."""
        record = self.records[volume]
        token = self.other_copies(volume).get(machine)
        if self.awaited or record.home is None or record.home.machine not in self.up or self.holders(volume):
            return None
        return token if (machine, token) in record.retired and self.is_home(volume, record.home.machine) else None

    # Backups

    def backup(self) -> Manager:
        return replace(self, records=dict(self.records), tasks=dict(self.tasks), reports=dict(self.reports))

    def restored(self) -> Manager:
        """Rules 2 and 4: the state after a restore of this backup."""
        new = self.backup()
        new.up = frozenset()
        if self.fault is not Fault.RESTORE_DOES_NOT_WAIT:
            new.awaited = new.members
        if self.fault is not Fault.RESTORE_KEEPS_TASKS:
            new.stop([task for task in new.tasks.values() if not task.has_run])
        if self.fault is not Fault.RESTORE_KEEPS_TOKEN:
            for volume, home in new.homes(tuple(new.records)).items():
                new.set_home(volume, home._replace(token=unique()))
        for task in list(new.tasks.values()):
            if task.wanted and task.has_run and not task.replica.read_only:
                new.tasks[task.id] = task._replace(claims=new.homes(task.replica.volumes))
        return new
