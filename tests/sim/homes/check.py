#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks model.py, the specification of volumes with one home.

  tests/sim/homes/check.py                              the directed histories, the faults, and 2,000 random histories
  tests/sim/homes/check.py --seeds 100000               more of them
  tests/sim/homes/check.py --seed 17 --seeds 1          one of them; if it fails, the events that matter are printed
  tests/sim/homes/check.py --fault NO_VETO              only the random histories, with a fault, counting the failures
"""
from __future__ import annotations

import argparse
import random
import sys
from collections import Counter
from typing import Callable, Sequence

from cluster import MACHINES, Cluster, MoveEnd
from model import Fault, Reason, Replica, Volume, Wait
from oracle import Violation, require

DATA = Volume("data")
UPLOADS = Volume("uploads", ties_when_written=True)
CACHE = Volume("cache", ties_when_written=True)
QUEUE = Volume("queue", ties_when_written=True, of_image=True)
DB = Replica("db.1", (DATA,))
WEB = Replica("web.1", (UPLOADS,))
READER = Replica("reader.1", (DATA,), read_only=True)
APP = Replica("app.1", (DATA, UPLOADS))
REDIS = Replica("redis.1", (QUEUE,))
POSTGRES = Replica("postgres.1", (DATA,))
SPREAD = tuple(Replica(f"spread.{slot}", (Volume("data", slot),)) for slot in (1, 2))

LAYOUTS = (
    (DB,),
    (WEB,),
    (DB, Replica("job.1", (DATA,)), READER),
    (WEB, Replica("web.2", (UPLOADS,)), Replica("job.1", (UPLOADS,))),
    (APP,),
    (DB, WEB, APP),
    (WEB, Replica("worker.1", (CACHE,)), Replica("job.1", (CACHE, UPLOADS))),
    (REDIS,),
    (DB, POSTGRES, Replica("db.1", (Volume("rows"),))),
    SPREAD,
    tuple(Replica(f"spread.{slot}", (Volume("data", slot), Volume("cache", slot, True))) for slot in (1, 2)),
)

# The method of Cluster, its weight, and its arguments. A history leaves out some of the optional events.
USUAL_EVENTS = (
    ("run", 8, "replica machine"),
    ("launch", 8, "replica machine"),
    ("write", 8, "machine volume"),
    ("end_all", 5, "machine"),
    ("connect", 10, "machine"),
    ("connect_all", 5, ""),
)
OPTIONAL_EVENTS = (
    ("assign", 5, "replica machine"),
    ("deliver", 5, "machine"),
    ("start", 5, "machine"),
    ("end", 3, "machine replica"),
    ("send_report", 5, "machine"),
    ("receive_report", 5, "machine"),
    ("lose_report", 1, "machine"),
    ("disconnect", 6, "machine"),
    ("remove", 3, "machine"),
    ("use", 3, "volume machine"),
    ("follow_advice", 5, "volume machine"),
    ("end_wait", 5, "volume machine"),
    ("release_hold", 3, "volume"),
    ("import_archive", 3, "volume machine flag"),
    ("move", 9, "volume machine end"),
    ("prune", 6, "machine"),
    ("drain", 3, "machine flag"),
    ("constrain", 3, "replica machine flag"),
    ("remove_service", 2, "replica"),
    ("change_service", 5, "replica replica flag"),
    ("backup", 5, ""),
    ("restore", 4, "number"),
)
EVENTS_PER_HISTORY = 60

Event = tuple[str, list[object]]


def describe(argument: object) -> object:
    if isinstance(argument, Volume) and argument.slot != 0:
        return f"{argument.name}[{argument.slot}]"
    return getattr(argument, "name", argument)


def random_history(seed: int) -> tuple[tuple[Replica, ...], list[Event]]:
    rng = random.Random(seed)
    replicas = rng.choice(LAYOUTS)
    kinds = [*USUAL_EVENTS, *(event for event in OPTIONAL_EVENTS if rng.random() < 0.75)]
    values: dict[str, Sequence[object]] = {
        "replica": replicas,
        "volume": sorted({volume for replica in replicas for volume in replica.volumes}),
        "machine": range(MACHINES),
        "end": list(MoveEnd),
        "flag": (False, True),
        "number": range(EVENTS_PER_HISTORY),
    }
    chosen = rng.choices(kinds, [weight for _, weight, _ in kinds], k=EVENTS_PER_HISTORY)
    return replicas, [(name, [rng.choice(values[word]) for word in words.split()]) for name, _, words in chosen]


def play(cluster: Cluster, events: list[Event]) -> str | None:
    """Returns the message of the first violation, if there is one."""
    try:
        for name, arguments in events:
            getattr(cluster, name)(*arguments)
        cluster.finish()
    except Violation as violation:
        return str(violation)
    return None


def print_shortened(seed: int, fault: Fault | None, message: str) -> None:
    """Prints a failing history without the events that the failure does not need."""
    replicas, events = random_history(seed)
    length = 0
    while length != len(events):
        length = len(events)
        for index in reversed(range(length)):
            shorter = events[:index] + events[index + 1:]
            if play(Cluster(replicas, fault), shorter) == message:
                events = shorter
    for replica in replicas:
        print(f"    {replica.name} mounts", *map(describe, replica.volumes))
    for name, arguments in events:
        print(f"    {name}", *map(describe, arguments))


def expect(cluster: Cluster, volume: Volume, expected: int | Wait, preferred: int = 2) -> None:
    """Checks where the next task of the volume would go."""
    found = cluster.manager.locate(cluster.manager.group(volume), preferred)
    require(found == expected, f"expected {expected}, but found {found}")


def unwritten_volume_fails_over(cluster: Cluster) -> None:
    cluster.launch(WEB, 0)
    cluster.disconnect(0)
    cluster.run(WEB, 1)
    cluster.end_all(0)
    cluster.connect(0)
    expect(cluster, UPLOADS, 1)


def unreported_write_holds_after_a_failover(cluster: Cluster) -> None:
    cluster.launch(WEB, 0)
    cluster.disconnect(0)
    cluster.write(0, UPLOADS)
    cluster.run(WEB, 1)


def task_first_writes_while_it_stops(cluster: Cluster) -> None:
    cluster.launch(WEB, 0)
    cluster.connect(0)
    cluster.assign(WEB, 1)
    cluster.deliver(0)
    cluster.write(0, UPLOADS)


def import_before_a_trial_is_the_home(cluster: Cluster) -> None:
    cluster.import_archive(DATA, 1)
    expect(cluster, DATA, 1)


def import_after_a_trial_needs_a_decision(cluster: Cluster) -> None:
    cluster.run(DB, 0)
    cluster.import_archive(DATA, 1)
    require(not cluster.machines[1].copies, "the import was not refused")
    cluster.import_archive(DATA, 1, use=True)
    expect(cluster, DATA, 1)


def import_without_a_session_holds(cluster: Cluster) -> None:
    cluster.run(DB, 0)
    cluster.remove(1)
    cluster.import_archive(DATA, 1)


def import_without_a_slot_holds_no_replica(cluster: Cluster) -> None:
    cluster.run(SPREAD[0], 0)
    cluster.run(SPREAD[1], 1)
    cluster.remove(2)
    cluster.import_archive(DATA, 2)
    cluster.connect(2)
    expect(cluster, SPREAD[0].volumes[0], 0)
    expect(cluster, SPREAD[1].volumes[0], 1)


def backup_is_older_than_the_image(cluster: Cluster) -> None:
    cluster.run(REDIS, 0)
    cluster.restore(0)
    cluster.connect(1)
    cluster.run(REDIS, 1)
    cluster.connect_all()
    expect(cluster, QUEUE, 0)


def first_task_is_replaced_before_it_reports(cluster: Cluster) -> None:
    cluster.launch(REDIS, 0)
    cluster.run(REDIS, 1)
    cluster.write(0, QUEUE)
    cluster.connect(0)
    expect(cluster, QUEUE, 0)


def reader_is_stopped_when_data_is_reported(cluster: Cluster) -> None:
    cluster.run(DB, 0)
    cluster.restore(0)
    cluster.remove(0)
    cluster.connect(1)
    cluster.connect(2)
    cluster.run(READER, 1)
    require(cluster.machines[1].running, "the reader has not started")
    cluster.connect(0)
    require(not any(task.wanted for task in cluster.manager.tasks.values()), "the reader keeps its empty copy")


def backup_is_older_than_the_volume(cluster: Cluster) -> None:
    cluster.run(DB, 0)
    cluster.restore(0)
    cluster.connect(1)
    cluster.run(DB, 1)
    cluster.connect_all()
    expect(cluster, DATA, 0)


def two_copies_without_a_home_hold(cluster: Cluster) -> None:
    cluster.run(DB, 0)
    cluster.move(DATA, 1, MoveEnd.SOURCE_FAILS)
    cluster.restore(0)
    cluster.connect_all()
    expect(cluster, DATA, Wait(Reason.HELD, 0))


def reader_creates_no_home(cluster: Cluster) -> None:
    cluster.launch(READER, 0)
    cluster.connect(0)
    cluster.run(DB, 1)
    expect(cluster, DATA, 1)


def running_task_gets_the_token_of_a_restore(cluster: Cluster) -> None:
    cluster.run(DB, 0)
    cluster.backup()
    cluster.restore(1)
    cluster.connect_all()
    require(all(task.wanted for task in cluster.manager.tasks.values()), "the task was withdrawn")
    token = cluster.manager.homes((DATA,))[DATA].token
    require(cluster.machines[0].copies[DATA.name].token == token, "the copy has the former token")


def older_copy_follows_a_failed_move(cluster: Cluster) -> None:
    """The source has the only copy of the second write."""
    cluster.run(DB, 2)
    cluster.move(DATA, 0, MoveEnd.SOURCE_FAILS)
    cluster.connect(2)
    cluster.run(DB, 0)
    cluster.move(DATA, 1, MoveEnd.TARGET_FAILS)
    cluster.end_wait(DATA, 2)
    cluster.prune(0)


def machine_joins_again(cluster: Cluster) -> None:
    cluster.run(DB, 0)
    cluster.remove(0)
    expect(cluster, DATA, Wait(Reason.DOWN, 0))
    cluster.connect(0)
    expect(cluster, DATA, 0)


def move_joins_a_split_group(cluster: Cluster) -> None:
    cluster.run(DB, 0)
    cluster.launch(WEB, 1)
    cluster.assign(APP, 2)
    expect(cluster, DATA, Wait(Reason.STOPPING, 1))
    cluster.write(1, UPLOADS)
    cluster.connect(1)
    expect(cluster, DATA, Wait(Reason.SPLIT, 1))
    cluster.move(UPLOADS, 0)
    expect(cluster, DATA, 0)


def old_copy_is_written_between_two_restores(cluster: Cluster) -> None:
    """The second backup has retired the token that the first one has as current."""
    cluster.run(DB, 0)
    cluster.backup()
    cluster.move(DATA, 1, MoveEnd.SOURCE_FAILS)
    cluster.backup()
    cluster.restore(1)
    cluster.remove(1)
    cluster.connect(0)
    cluster.connect(2)
    cluster.run(DB, 0)
    cluster.restore(2)


def backup_has_a_task_that_has_not_started(cluster: Cluster) -> None:
    cluster.run(DB, 0)
    cluster.assign(DB, 0)
    cluster.backup()
    cluster.move(DATA, 1, MoveEnd.SOURCE_FAILS)
    cluster.backup()
    cluster.restore(1)
    cluster.connect(0)
    cluster.start(0)
    cluster.write(0, DATA)
    cluster.restore(2)


def empty_home_follows_a_failed_move(cluster: Cluster) -> None:
    cluster.run(DB, 0)
    cluster.move(DATA, 1, MoveEnd.TARGET_FAILS)
    cluster.end_wait(DATA, 2)
    cluster.run(DB, 2)
    cluster.prune(0)


def failed_move_returns_to_an_unwritten_copy(cluster: Cluster) -> None:
    """What machine 1 has kept from the first task must not pass for the copy that it has never installed."""
    cluster.launch(DB, 1)
    cluster.move(DATA, 0)
    cluster.run(DB, 0)
    cluster.move(DATA, 1, MoveEnd.TARGET_FAILS)
    cluster.import_archive(DATA, 1)
    cluster.connect_all()
    cluster.prune(0)


def drained_home_waits_for_its_move(cluster: Cluster) -> None:
    cluster.run(DB, 0)
    cluster.drain(0)
    cluster.run(DB, 1)
    expect(cluster, DATA, Wait(Reason.EXCLUDED, 0))
    cluster.move(DATA, 1)
    expect(cluster, DATA, 1)


def unwritten_home_leaves_an_excluded_machine_after_its_task(cluster: Cluster) -> None:
    cluster.launch(WEB, 0)
    cluster.constrain(WEB, 0)
    cluster.assign(WEB, 1)
    expect(cluster, UPLOADS, Wait(Reason.STOPPING, 0))
    cluster.end_all(0)
    cluster.connect(0)
    expect(cluster, UPLOADS, 2)


def renamed_service_waits_for_data_on_a_machine_that_is_down(cluster: Cluster) -> None:
    cluster.launch(DB, 0)
    cluster.disconnect(0)
    cluster.write(0, DATA)
    cluster.change_service(DB, POSTGRES)
    expect(cluster, DATA, Wait(Reason.DOWN, 0))


def empty_volume_replaces_data_only_after_a_release(cluster: Cluster) -> None:
    cluster.run(DB, 0)
    cluster.change_service(DB, WEB)
    require(cluster.manager.replicas == (DB,), "the change was not refused")
    cluster.change_service(DB, WEB, is_released=True)
    require(WEB in cluster.manager.replicas, "the release has not ended the refusal")
    expect(cluster, DATA, 0)


# Each history must pass, and must fail with each of its faults.
DIRECTED: dict[Callable[[Cluster], None], tuple[Fault, ...]] = {
    unwritten_volume_fails_over: (Fault.UNWRITTEN_WAITS,),
    unreported_write_holds_after_a_failover: (Fault.FAILOVER_RETIRES_TOKEN, Fault.NO_VETO),
    task_first_writes_while_it_stops: (Fault.UNWRITTEN_TOO_EARLY,),
    import_before_a_trial_is_the_home: (),
    import_after_a_trial_needs_a_decision: (),
    import_without_a_session_holds: (Fault.REPORT_CHOOSES, Fault.NO_VETO),
    import_without_a_slot_holds_no_replica: (),
    backup_is_older_than_the_image: (Fault.UNKNOWN_IMAGE_STARTS,),
    first_task_is_replaced_before_it_reports: (Fault.UNKNOWN_IMAGE_STARTS,),
    reader_is_stopped_when_data_is_reported: (Fault.NO_VETO,),
    backup_is_older_than_the_volume: (Fault.RESTORE_DOES_NOT_WAIT,),
    two_copies_without_a_home_hold: (),
    reader_creates_no_home: (),
    running_task_gets_the_token_of_a_restore: (),
    machine_joins_again: (),
    move_joins_a_split_group: (),
    old_copy_is_written_between_two_restores: (Fault.RESTORE_KEEPS_TOKEN,),
    backup_has_a_task_that_has_not_started: (Fault.RESTORE_KEEPS_TASKS,),
    empty_home_follows_a_failed_move: (Fault.NEW_HOME_KEEPS_RETIRED,),
    older_copy_follows_a_failed_move: (Fault.NEW_HOME_KEEPS_RETIRED,),
    failed_move_returns_to_an_unwritten_copy: (Fault.MOVE_IS_NOT_COMPARED,),
    drained_home_waits_for_its_move: (Fault.EXCLUSION_IS_IGNORED, Fault.EXCLUSION_LEAVES_DATA),
    unwritten_home_leaves_an_excluded_machine_after_its_task: (Fault.EXCLUSION_IS_IGNORED,),
    renamed_service_waits_for_data_on_a_machine_that_is_down: (Fault.REMOVAL_FORGETS_HOME,),
    empty_volume_replaces_data_only_after_a_release: (Fault.CHANGE_IS_NOT_CHECKED,),
}


def violation_of(history: Callable[[Cluster], None], fault: Fault | None) -> str | None:
    cluster = Cluster((DB, WEB, APP, REDIS, *SPREAD), fault)
    try:
        history(cluster)
        cluster.finish()
    except Violation as violation:
        return str(violation)
    return None


def check_directed() -> bool:
    passed = True
    caught = set()
    for history, faults in DIRECTED.items():
        if violation := violation_of(history, None):
            print(f"FAILED: {history.__name__}: {violation}")
            passed = False
        for fault in faults:
            if violation := violation_of(history, fault):
                print(f"{fault.name} is caught by {history.__name__}: {violation}")
                caught.add(fault)
            else:
                print(f"FAILED: {history.__name__} does not catch {fault.name}")
                passed = False
    return passed and caught == set(Fault)


def check_random(seeds: range, fault: Fault | None) -> bool:
    counts: Counter[str] = Counter()
    failures: dict[str, list[int]] = {}
    for seed in seeds:
        replicas, events = random_history(seed)
        cluster = Cluster(replicas, fault)
        if message := play(cluster, events):
            failures.setdefault(message, []).append(seed)
        counts.update(cluster.counts)
    print(f"{len(seeds)} histories:", ", ".join(f"{name} {count}" for name, count in sorted(counts.items())))
    for message, failed in failures.items():
        print(f"FAILED in {len(failed)}: {message}; repeat with --seed {failed[0]} --seeds 1")
        print_shortened(failed[0], fault, message)
    return not failures


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, default=1, help="the first seed")
    parser.add_argument("--seeds", type=int, default=2000, help="the number of random histories")
    parser.add_argument("--fault", choices=[fault.name for fault in Fault])
    options = parser.parse_args()
    fault = Fault[options.fault] if options.fault else None
    directed = fault is not None or check_directed()
    passed = check_random(range(options.seed, options.seed + options.seeds), fault)
    return 0 if directed and passed else 1


if __name__ == "__main__":
    sys.exit(main())
