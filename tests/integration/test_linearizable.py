# SPDX-License-Identifier: Apache-2.0
"""Clients at three managers read and update configs while managers are killed, paused and partitioned. The
history of their operations must be linearizable; see tests/sim/history.

SWARM_HISTORY_SECONDS: how long faults are injected (30). SWARM_HISTORY_SEED: the seed of the faults and of the
clients' choices (random, and printed). Thread timing is not part of the seed."""
import collections
import http.client
import itertools
import json
import os
import random
import signal
import subprocess
import threading
import time
import urllib.parse

import pytest

from helpers.lab import ApiError, make_lab, wait_for
from helpers.own_names import TOP

SECONDS = float(os.environ.get("SWARM_HISTORY_SECONDS", "30"))
SEED = int(os.environ.get("SWARM_HISTORY_SEED") or random.getrandbits(32))
NODES = (1, 2, 3)
REGISTER_S = 1.5  # then a new config is used, so that creation and 404 are tested throughout
NO_RESPONSE = (OSError, http.client.HTTPException)


def check(lines, path):
    """Runs the checker. Its exit status is 0 if the history is linearizable, and 1 if it is not."""
    builds = [os.path.dirname(os.environ.get("SWARM_BIN", "").rstrip("/")), os.path.join(TOP, "build")]
    programs = [p for p in (os.path.join(b, "tests", "check_history") for b in builds if b) if os.path.exists(p)]
    assert programs, "the target check_history has not been built"
    path.write_text("".join(line + "\n" for line in lines))
    return subprocess.run([programs[0], path], capture_output=True, text=True, timeout=60 + SECONDS)


def write_line(register, call, done, expected, value, error):
    """The history's line for a create (expected is 0) or an update; None if it certainly had no effect."""
    if error is None:
        return f"{register} {call} {done} cas {expected} {value}"
    if isinstance(error, ApiError):
        if error.status == 404:
            return f"{register} {call} {done} read 0"
        if error.status == 409 or "out of sequence" in str(error.message):
            return f"{register} {call} {done} mismatch {expected}"
        if str(error.message).startswith("rpc error: code = Unknown desc = The swarm does not have a leader"):
            return None
    return f"{register} {call} ? cas {expected} {value}"


class History:
    def __init__(self):
        self.lines = []
        self.values = itertools.count(1)
        self.began = time.monotonic()
        self.acknowledged = collections.Counter()  # writes, by node
        self.ended = threading.Event()

    def newest_register(self):
        return int((time.monotonic() - self.began) / REGISTER_S)


class Client(threading.Thread):
    def __init__(self, lab, history, node, writes, seed):
        super().__init__(daemon=True)
        self.lab, self.history, self.node, self.writes = lab, history, node, writes
        self.random = random.Random(seed)
        self.failure = None

    def fetch(self, name):
        # A short timeout makes new requests arrive at a paused manager after the others have moved on.
        timeout = self.random.choice((0.2, 0.2, 0.2, 2))
        if self.random.random() < 0.3:
            filters = urllib.parse.quote(json.dumps({"names": [name]}))
            return (self.lab.api("GET", f"/configs?filters={filters}", node=self.node, timeout=timeout) or [None])[0]
        try:
            return self.lab.api("GET", f"/configs/{name}", node=self.node, timeout=timeout)
        except ApiError as e:
            if e.status == 404:
                return None
            raise

    def read(self, register):
        """Returns the value and its version, or None if the read failed."""
        call = time.monotonic_ns()
        try:
            config = self.fetch(f"r{register}")
        except (ApiError, *NO_RESPONSE):
            return None
        value = int(config["Spec"]["Labels"]["value"]) if config else 0
        self.history.lines.append(f"{register} {call} {time.monotonic_ns()} read {value}")
        return value, config and config["Version"]["Index"]

    def write(self, register, expected, version):
        value = next(self.history.values)
        spec = {"Name": f"r{register}", "Labels": {"value": str(value)}, "Data": "eA=="}
        path = f"/configs/r{register}/update?version={version}" if expected else "/configs/create"
        call, error = time.monotonic_ns(), None
        try:
            self.lab.api("POST", path, spec, node=self.node, timeout=self.random.choice((0.5, 2)))
            self.history.acknowledged[self.node] += 1
        except (ApiError, *NO_RESPONSE) as e:
            error = e
        line = write_line(register, call, time.monotonic_ns(), expected, value, error)
        if line:
            self.history.lines.append(line)

    def run(self):
        try:
            while not self.history.ended.wait(self.random.uniform(0.005, 0.04)):
                register = max(0, self.history.newest_register() - self.random.randrange(2))
                seen = self.read(register)
                if seen and self.writes:
                    time.sleep(self.random.uniform(0, 0.02))  # lets the version become outdated
                    self.write(register, *seen)
        except Exception as e:
            self.failure = e


def inject(lab, history, fault, rng):
    """One fault, which lasts until the two other managers have accepted some writes."""
    leader = wait_for("a leader", lab.leader, 60)
    node = leader if rng.random() < 0.8 else rng.choice(NODES)
    peer = rng.choice([n for n in NODES if n != node])
    linger = rng.uniform(0.3, 1)
    pid = wait_for("the manager's process", lambda: lab.manager_pid(node), 60)

    def others():
        return sum(history.acknowledged[n] for n in NODES if n != node)

    try:
        if fault == "kill":
            os.kill(pid, signal.SIGKILL)
        elif fault == "pause":
            os.kill(pid, signal.SIGSTOP)
        else:
            lab.run("partition", node, *([peer] if fault == "cut one link" else []))
        before = others()
        wait_for(f"writes after '{fault}' of node {node}", lambda: others() > before + 8, 60)
        time.sleep(linger)
    finally:
        if fault == "pause":
            os.kill(pid, signal.SIGCONT)
        elif fault != "kill":
            lab.run("heal")
    before = history.acknowledged[node]
    wait_for(f"a write through node {node}", lambda: history.acknowledged[node] > before, 60)


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("history", 3, managers=3, images=())
    yield lab
    lab.down()


def test_history_under_faults_is_linearizable(lab, tmp_path):
    print(f"SWARM_HISTORY_SEED={SEED}")
    rng, history, injected = random.Random(SEED), History(), collections.Counter()
    clients = [Client(lab, history, node, writes, rng.getrandbits(32))
               for node in NODES for writes in (True, True, False, False)]
    for client in clients:
        client.start()
    try:
        while time.monotonic() - history.began < SECONDS:
            for fault in rng.sample(["kill", "pause", "isolate", "cut one link"], 4):
                if len(injected) < 4 or time.monotonic() - history.began < SECONDS:
                    inject(lab, history, fault, rng)
                    injected[fault] += 1
    finally:
        history.ended.set()
        for client in clients:
            client.join(30)
    assert not [c.failure for c in clients if c.failure]
    for register in range(history.newest_register() + 1):  # nothing that was acknowledged may be missing
        wait_for("a final read", lambda: clients[4 * (register % 3)].read(register), 60)
    kinds = collections.Counter("unknown" if " ? " in line else line.split()[3] for line in history.lines)
    print(dict(injected), dict(kinds))
    result = check(history.lines, tmp_path / "history")
    assert result.returncode == 0, f"seed {SEED}, history in {tmp_path}\n{result.stdout}{result.stderr}"
    assert kinds["read"] > 50 and kinds["cas"] > 30


def test_checker_rejects_bad_histories(tmp_path):
    def status(*lines):
        return check([line for line in lines if line], tmp_path / "history").returncode

    created = write_line(1, 10, 20, 0, 5, None)
    timed_out = write_line(1, 30, 40, 5, 6, TimeoutError())
    no_leader = ApiError(500, "rpc error: code = Unknown desc = The swarm does not have a leader.")
    assert status(created, timed_out, "1 50 60 read 5", "1 70 80 read 6") == 0
    assert status(created, timed_out, "1 50 60 read 6", "1 70 80 read 5") == 1
    assert status(created, "1 30 40 read 0") == 1
    assert status(created, write_line(1, 30, 40, 5, 6, ApiError(404, "not found"))) == 1
    assert status(created, write_line(1, 30, 40, 5, 6, ApiError(500, "update out of sequence"))) == 1
    assert status(created, write_line(1, 30, 40, 5, 6, None), write_line(1, 30, 40, 5, 7, None)) == 1
    assert status(created, write_line(1, 30, 40, 5, 6, no_leader), "1 50 60 read 6") == 1
