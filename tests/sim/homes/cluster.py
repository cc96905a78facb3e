# SPDX-License-Identifier: Apache-2.0
"""A manager, its machines and the oracle. Each public method is one event; one that is not possible does nothing."""
from __future__ import annotations

import enum
from collections import Counter

from model import Decision, Fault, Group, Machine, Manager, Reason, Record, Replica, Report, Task, Volume, Wait, Write
from oracle import Oracle, require

MACHINES = 3


class MoveEnd(enum.Enum):
    COMPLETE = enum.auto()
    ABORTED = enum.auto()  # before the commit
    SOURCE_FAILS = enum.auto()  # it keeps its copy
    TARGET_FAILS = enum.auto()  # after the commit; it never installs its copy


class Cluster:
    def __init__(self, replicas: tuple[Replica, ...], fault: Fault | None = None) -> None:
        self.replicas = replicas
        self.volumes = sorted({volume for replica in replicas for volume in replica.volumes})
        self.machines = [Machine() for _ in range(MACHINES)]
        self.manager = Manager({volume: Record() for volume in self.volumes}, fault)
        self.oracle = Oracle(self.machines)
        self.in_transit: dict[int, tuple[Report, set[Write]]] = {}
        self.counts: Counter[str] = Counter()
        self.connect_all()
        self.backups = [self.manager.backup()]  # from before any volume existed

    # Sessions. Reports can be late or lost, but those of one session are not reordered.

    def send_report(self, machine: int) -> None:
        if machine in self.manager.up:
            self.in_transit[machine] = (self.machines[machine].report(), self.oracle.on_disk(machine))

    def receive_report(self, machine: int) -> None:
        if machine in self.in_transit:
            report, writes = self.in_transit.pop(machine)
            self.manager.receive(machine, report)
            self.oracle.on_report(machine, writes)

    def lose_report(self, machine: int) -> None:
        self.in_transit.pop(machine, None)

    def deliver(self, machine: int) -> None:
        if machine in self.manager.up:
            self.machines[machine].receive([task for task in self.manager.tasks.values() if task.machine == machine])

    def connect(self, machine: int) -> None:
        """The machine returns or joins again, if need be, and exchanges its present state with the leader."""
        self.manager.up |= {machine}
        self.deliver(machine)
        self.send_report(machine)
        self.receive_report(machine)

    def connect_all(self) -> None:
        for machine in range(len(self.machines)):
            self.connect(machine)

    def disconnect(self, machine: int) -> None:
        """The machine is declared down. It may still start the tasks that it has, and these may write."""
        self.lose_report(machine)
        for task in self.manager.tasks.values():
            if task.machine == machine and task.id in self.machines[machine].ended:
                self.oracle.on_unreported_end(task)
        self.manager.mark_down(machine)
        for volume in self.volumes:
            self.oracle.note_unobserved(volume.name, machine)

    def remove(self, machine: int) -> None:
        self.disconnect(machine)
        self.manager.remove(machine)
        self.oracle.unreported_since_restore.pop(machine, None)

    # Tasks

    def deploy(self, replica: Replica) -> None:
        homes = {home.machine for home in self.manager.homes(replica.volumes).values()}
        if self.manager.deploy(replica) and len(homes) > 1:
            self.oracle.joined_in_use = True

    def remove_service(self, replica: Replica) -> None:
        if replica in self.manager.replicas:
            self.manager.remove_replica(replica)
            self.counts["removed service"] += 1

    def change_service(self, old: Replica, new: Replica, is_released: bool = False) -> None:
        """A rename, or an edit of the mounts. `is_released` stands for "stack release"."""
        if old not in self.manager.replicas or new in self.manager.replicas:
            return
        others = tuple(replica for replica in self.manager.replicas if replica != old)
        homes = {home.machine for home in self.manager.homes(new.volumes).values()}
        if not self.manager.change(old, new, is_released):
            self.counts["refused change"] += 1
            return
        if not is_released:
            self.oracle.check_change(old, new, others, self.manager.up - self.manager.awaited)
        self.oracle.joined_in_use |= len(homes) > 1
        self.counts["changed service"] += 1

    def drain(self, machine: int, is_drained: bool = True) -> None:
        """Running tasks continue until their data is moved, which is an event of its own."""
        self.manager.drained = self.manager.drained | {machine} if is_drained else self.manager.drained - {machine}

    def constrain(self, replica: Replica, machine: int, excludes: bool = True) -> None:
        entry = {(replica.name, machine)}
        self.manager.constraints = self.manager.constraints | entry if excludes else self.manager.constraints - entry

    def _excluded(self, group: Group) -> set[int]:
        names = {replica.name for replica in self.manager.replicas if not set(group).isdisjoint(replica.volumes)}
        return {*self.manager.drained, *(machine for name, machine in self.manager.constraints if name in names)}

    def assign(self, replica: Replica, preferred: int) -> Task | None:
        self.deploy(replica)
        if replica not in self.manager.replicas or preferred not in self.manager.up:
            return None
        task = self.manager.place(replica, preferred)
        if isinstance(task, Wait):
            group = self.manager.group(replica.volumes[0])
            self.oracle.check_wait(group, task, self.manager.up, self._excluded(group))
            self.counts[f"wait {task.reason.name}"] += 1
            return None
        require(task.machine not in self._excluded(replica.volumes), "a task was assigned to an excluded machine")
        self.oracle.on_assignment(task)
        return task

    def start(self, machine: int) -> None:
        for task in list(self.machines[machine].delivered.values()):
            if self.machines[machine].start(task):
                self.oracle.check_start(task)
                self.counts["start"] += 1
            else:
                self.counts["rejected claim"] += 1

    def launch(self, replica: Replica, preferred: int) -> Task | None:
        """A task is assigned, delivered and started without delay."""
        task = self.assign(replica, preferred)
        if task:
            self.deliver(task.machine)
            self.start(task.machine)
        return task

    def write(self, machine: int, volume: Volume) -> None:
        for task in self.machines[machine].running.values():
            if volume in task.claims and not task.replica.read_only:
                self.oracle.on_write(self.machines[machine].write(volume), task.id)

    def run(self, replica: Replica, preferred: int) -> None:
        """A task is launched, writes to all its volumes, and that is reported."""
        task = self.launch(replica, preferred)
        if task:
            for volume in replica.volumes:
                self.write(task.machine, volume)
            self.connect(task.machine)

    def end(self, machine: int, replica: Replica) -> None:
        """A job completes, a container fails, or a task that was told to stop has stopped."""
        for task in list(self.machines[machine].running.values()):
            if task.replica == replica:
                self.machines[machine].end(task)

    def end_all(self, machine: int) -> None:
        for replica in self.replicas:
            self.end(machine, replica)

    # Commands

    def _decided(self, decisions: list[Decision], event: str) -> None:
        for decision in decisions:
            self.oracle.on_decision(decision, self.manager.homes((decision.volume,))[decision.volume].machine)
            self.counts[event] += 1

    def use(self, volume: Volume, machine: int) -> None:
        self._decided(self.manager.use(self.manager.group(volume), machine), "use")

    def end_wait(self, volume: Volume, machine: int) -> None:
        """swarm.lost-volume is "new", or a duration that has passed."""
        if machine in self.manager.up:
            self._decided(self.manager.end_wait(self.manager.group(volume), machine), "end of a limited wait")

    def release_hold(self, volume: Volume) -> None:
        """swarm.lost-volume is "new" or a duration."""
        self._decided(self.manager.release_hold(volume), "hold that was released")

    def import_archive(self, volume: Volume, machine: int, use: bool = False) -> None:
        """The command "volume import". On a machine that has no session it decides nothing."""
        node = self.machines[machine]
        if node.tasks(volume.name) or any(write.volume != volume for write in node.writes(volume.name)):
            return
        if machine in self.manager.up:
            self.connect(machine)
            use = use or self.manager.may_import(volume, machine)
            if use and not self.manager.can_use(self.manager.group(volume), machine):
                return
            if node.tasks(volume.name) or not (use or self.manager.is_home(volume, machine)):
                self.counts["refused import"] += 1
                return
        self.oracle.given_up |= node.writes(volume.name)
        self.oracle.on_write(node.import_archive(volume))
        self.oracle.note_unobserved(volume.name, machine)
        self.counts["import"] += 1
        if machine in self.manager.up:
            self.connect(machine)
            if use:
                self.use(volume, machine)

    def move(self, volume: Volume, target: int, end: MoveEnd = MoveEnd.COMPLETE) -> None:
        """The stages of a move are checked elsewhere. Here it is one event, with the states in which it can end."""
        group = self.manager.group(volume)
        home = self.manager.records[volume].home
        if home is None or not self.manager.movable(group, home.machine, target):
            return
        source = home.machine
        self.manager.stop_group(group)
        for replica in self.replicas:
            if replica.volumes[0] in group:
                self.end(source, replica)
        self.connect(source)
        self.connect(target)
        homes = self.manager.movable(group, source, target)
        in_use = any(self.machines[machine].tasks(moved.name) for moved in homes for machine in (source, target))
        if end is MoveEnd.ABORTED or in_use or not homes:
            return
        self.counts[f"move {end.name}"] += 1
        for moved, home in homes.items():
            new = self.manager.commit_move(moved, home, target)
            if end is MoveEnd.TARGET_FAILS:
                self.oracle.failed_moves.add(moved)
            elif home.written:
                copy = self.machines[source].copies[moved.name]
                self.machines[target].copies[moved.name] = copy._replace(move=new.move)
                if end is MoveEnd.COMPLETE:
                    self._delete(moved, source)
        self.connect(source)
        self.connect(target)
        if end is not MoveEnd.COMPLETE:
            self.disconnect(source if end is MoveEnd.SOURCE_FAILS else target)

    def _delete(self, volume: Volume, machine: int) -> None:
        self.oracle.check_deletion(self.machines[machine].copies.pop(volume.name).writes)

    def prune(self, machine: int) -> None:
        """The leader answers from the reports that it has, which may be old."""
        node = self.machines[machine]
        if machine not in self.manager.up:
            return
        for copy in list(node.copies.values()):
            if not node.tasks(copy.volume.name) and copy.token == self.manager.releases(copy.volume, machine):
                self._delete(copy.volume, machine)
                self.counts["pruned copy"] += 1
        self.connect(machine)

    def backup(self) -> None:
        self.backups.append(self.manager.backup())

    def restore(self, number: int) -> None:
        """Any backup can be restored, also one that was made after the backup of an earlier restore."""
        self.manager = self.backups[number % len(self.backups)].restored()
        self.in_transit.clear()
        self.oracle.on_restore(self.manager.members)
        self.counts["restore"] += 1

    def _join_by_move(self, group: Group, source: int) -> bool:
        """Moves the data on the source to the rest of the group. Returns False if that is refused or aborted."""
        volume = next(volume for volume, home in self.manager.homes(group).items() if home.machine == source)
        self.move(volume, self.manager.tied_machines(group)[0])
        return self.manager.homes(group)[volume].machine != source

    def follow_advice(self, volume: Volume, preferred: int) -> None:
        """If the volume waits, runs the one command for that wait, and checks that the wait is over."""
        if preferred not in self.manager.up:
            return
        group = self.manager.group(volume)
        wait = self.manager.locate(group, preferred)
        if not isinstance(wait, Wait):
            return
        self.oracle.check_wait(group, wait, self.manager.up, self._excluded(group))
        if wait.reason is Reason.NOT_REPORTED:
            self.remove(wait.machine)
            require(self.manager.locate(group, preferred) != wait, "node rm has not ended a wait")
            return
        if wait.reason is Reason.SPLIT and self._join_by_move(group, wait.machine):
            require(len(self.manager.tied_machines(group)) == 1, "volume move has not ended a wait")
            return
        candidates = (preferred, wait.machine, *sorted(self.manager.up))
        chosen = next((machine for machine in candidates if self.manager.can_use(group, machine)), None)
        if chosen is None:  # other slots have all machines that are up and allowed, so the replica needs a further one
            chosen = len(self.machines)
            self.machines.append(Machine())
            self.connect(chosen)
        self.use(volume, chosen)
        require(self.manager.locate(group, chosen) == chosen, "volume use has not ended a wait")

    # The end of a history

    def _settle(self) -> None:
        """Every machine returns, and every task writes once more and ends."""
        for machine in range(len(self.machines)):
            self.start(machine)
            for volume in self.volumes:
                self.write(machine, volume)
            self.end_all(machine)
        self.manager.stop(list(self.manager.tasks.values()))
        self.connect_all()
        for volume in self.volumes:
            home = self.manager.records[volume].home
            visible = self.manager.holders(volume) + self.manager.diverged(volume)
            if home and self.manager.is_home(volume, home.machine):
                visible.append(home.machine)
            elif home and home.written:  # the tasks wait for a missing copy, and the user is shown all others
                visible.extend(self.manager.other_copies(volume))
            self.oracle.check_rest(volume, visible)

    def finish(self) -> None:
        """Checks the data at rest, and that each replica then starts after at most one command."""
        self._settle()
        for replica in self.manager.replicas:
            self.follow_advice(replica.volumes[0], 0)
            task = self.launch(replica, 0)
            require(task and task.id in self.machines[task.machine].running, "a replica cannot start at rest")
        self._settle()
