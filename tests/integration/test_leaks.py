# SPDX-License-Identifier: Apache-2.0
"""Creating and removing containers leaks no memory, descriptors, links, rules, cgroups, files or database rows.

Set SWARM_CYCLES=10000 to find leaks that are too small to show in a few cycles."""
import collections
import contextlib
import os
import re
import shutil
import sqlite3
import tempfile

import pytest

from helpers.lab import make_lab, wait_for

CYCLES = int(os.environ.get("SWARM_CYCLES", "25"))
WARM = 25  # cycles needed to fill the caches and the event history
ROUNDS = 3  # at most
DAEMONS = ("swarmd", "swarm-netd")


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("growth", 1, join=False)
    yield lab
    lab.down()


def create(lab, command, **host):
    return lab.api("POST", "/containers/create", {
        "Image": "busybox:1", "Cmd": command, "Volumes": {"/data": {}}, "HostConfig": host})["Id"]


def never_started(lab):
    lab.api("DELETE", "/containers/" + create(lab, ["true"]) + "?v=1")


def ends_by_itself(lab):
    cid = create(lab, ["echo", "hello"])
    lab.api("POST", f"/containers/{cid}/start")
    assert lab.api("POST", f"/containers/{cid}/wait")["StatusCode"] == 0
    lab.api("DELETE", f"/containers/{cid}?v=1")


def is_ended(lab):
    cid = create(lab, ["sleep", "1000"], PortBindings={"80/tcp": [{}]}, AutoRemove=True)
    lab.api("POST", f"/containers/{cid}/start")
    eid = lab.api("POST", f"/containers/{cid}/exec", {"Cmd": ["true"]})["Id"]
    lab.api("POST", f"/exec/{eid}/start", {"Detach": True})
    lab.api("DELETE", f"/containers/{cid}?force=1&v=1")


def read(path):
    with open(path) as f:
        return f.read()


def files(*roots):
    return [os.path.join(at, name) for root in roots for at, folders, names in os.walk(root)
            for name in folders + names]


def rows(state):
    """Reads a copy of the database, because swarmd holds an exclusive lock on it."""
    with tempfile.TemporaryDirectory() as copy:
        for name in ("worker.db", "worker.db-wal"):
            shutil.copy(os.path.join(state, name), copy)
        db = sqlite3.connect(os.path.join(copy, "worker.db"))
        tables = [name for name, in db.execute("SELECT name FROM sqlite_master WHERE type = 'table'")]
        return [(name, row[0]) for name in tables for row in db.execute(f"SELECT * FROM {name}")]


def lines(lab, *command):
    return lab.run("exec", 1, "--", *command).splitlines()


def descriptors(pid):
    """Excludes the procfs descriptor that each thread keeps after its first network job (agent/net/netlink/ns.c)."""
    at = f"/proc/{pid}/fd"
    found = []
    for n in os.listdir(at):
        with contextlib.suppress(FileNotFoundError):  # closed meanwhile
            if not os.path.exists(f"{at}/{n}/sys/net"):
                found.append(os.readlink(f"{at}/{n}"))
    # SQLite keeps the descriptor of the first checkpoint's connection for the following ones (agent/container/wal.c).
    others = [target for target in found if not target.endswith("/worker.db")]
    assert len(found) - len(others) <= 3
    return others


def what_there_is(lab):
    state = f"/var/lib/swarm-lab/{lab.name}/1"
    pids = {name: lab.pid(name, 1) for name in DAEMONS}
    return {
        **{f"descriptors of {name}": descriptors(pid) for name, pid in pids.items()},
        **{f"mounts of {name}": read(f"/proc/{pid}/mountinfo").splitlines() for name, pid in pids.items()},
        "links": lines(lab, "cut", "-d:", "-f1", "/proc/net/dev"),
        "routes": lines(lab, "ip", "route", "show", "table", "all"),
        "rules": lines(lab, "nft", "list", "ruleset"),
        "cgroups": [at for at, _, _ in os.walk("/sys/fs/cgroup") if f"swarm-lab-{lab.name}-1" in at],
        "files": files(state, f"/run/swarm-lab/{lab.name}/1"),
        "rows": rows(state),
        "lines in the log": lab.log(1).splitlines(),
    }


def more(before, now):
    return {what: list(collections.Counter(now[what]) - collections.Counter(old))
            for what, old in before.items() if len(now[what]) > len(old)}


def memory_kb(lab, name):
    return int(re.search(r"RssAnon:\s+(\d+)", read(f"/proc/{lab.pid(name, 1)}/status"))[1])


def test_container_churn_leaks_nothing(lab):
    def go(times):
        for _ in range(times):
            never_started(lab)
            ends_by_itself(lab)
            is_ended(lab)

    def at_rest():
        now = what_there_is(lab)
        return now if not more(what_there_is(lab), now) else None

    go(WARM)
    # The node's own link-local address gets its route only after duplicate address detection.
    wait_for("eth0", lambda: not lines(lab, "ip", "addr", "show", "dev", "eth0", "tentative"))
    before = wait_for("rest", at_rest)
    # The heap also grows in single steps, for example at the database's first checkpoint. A leak shows in every
    # round.
    growth = {name: [] for name in DAEMONS}
    for _ in range(ROUNDS):
        memory = {name: memory_kb(lab, name) for name in DAEMONS}
        go(CYCLES)
        with contextlib.suppress(AssertionError):
            wait_for("as before", lambda: not more(before, what_there_is(lab)), 10)
        assert more(before, what_there_is(lab)) == {}
        for name, kb in memory.items():
            growth[name].append(memory_kb(lab, name) - kb)
        leaking = {name: kb for name, kb in growth.items() if min(kb) >= 300 + CYCLES // 4}
        if not leaking:
            break
    assert not leaking, "growth in KB in each round"
