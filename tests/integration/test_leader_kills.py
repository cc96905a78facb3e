# SPDX-License-Identifier: Apache-2.0
"""The leading swarm-manager is killed again and again under writes. Nothing that was acknowledged may be
missing on any of the three managers afterwards. SWARM_LEADER_KILLS: how often (10)."""
import collections
import http.client
import json
import os
import re
import signal
import statistics
import threading
import time

import pytest

from helpers.lab import ApiError, make_lab, wait_for

pytestmark = pytest.mark.slow

KILLS = int(os.environ.get("SWARM_LEADER_KILLS", "10"))


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("kills", 3, managers=3, images=())
    yield lab
    lab.down()


class Writer(threading.Thread):
    """Creates services and changes a label of one of its own, through one node; remembers what was
    acknowledged, and when."""

    def __init__(self, lab, node):
        super().__init__(daemon=True)
        self.lab, self.node = lab, node
        self.services, self.label = set(), 0
        self.acked, self.errors, self.ends = [], [], False
        self.counter = f"counter{node}"
        self.known = None

    def create(self, i):
        name = f"n{self.node}-{i}"
        self.lab.create(name, replicas=0, node=self.node)
        self.services.add(name)

    def count(self, i):
        s = self.lab.service(self.counter, self.node)
        s["Spec"]["Labels"] = {"n": str(i)}
        self.lab.api("POST", f"/services/{s['ID']}/update?version={s['Version']['Index']}", s["Spec"],
                     node=self.node)
        self.label = i

    def run(self):
        i = 0
        while not self.ends:
            i += 1
            try:
                if i % 4 == 0:
                    self.create(i)
                else:
                    self.count(i)
                self.acked.append(time.monotonic())
            except (ApiError, OSError, http.client.HTTPException) as e:
                self.errors.append(str(e))
                time.sleep(0.02)
            time.sleep(0.01)


def test_no_acknowledged_write_is_lost(lab):
    writers = [Writer(lab, i) for i in (1, 2, 3)]
    for w in writers:
        lab.create(w.counter, replicas=0)
    for w in writers:
        w.start()
    killed, gaps = [], []
    try:
        for _ in range(KILLS):
            leader = wait_for("a leader", lab.leader, 20, every=0.02)
            pid = wait_for("its process", lambda: lab.manager_pid(leader), 20)
            begin = time.monotonic()
            os.kill(pid, 9)
            first = wait_for("the next accepted write", lambda: min(
                (t for w in writers for t in w.acked[-200:] if t > begin + 0.05), default=None), 20, every=0.005)
            killed.append(leader)
            gaps.append(first - begin)
            wait_for("the killed one is back", lambda: lab.manager_pid(leader) is not None and
                     len(lab.api("GET", "/nodes", node=leader, timeout=5)) == 3, 20)
    finally:
        for w in writers:
            w.ends = True
        for w in writers:
            w.join(30)
    gaps.sort()
    print(collections.Counter(re.sub(r"[0-9a-z]{25}|[0-9]+", "N", e)[:150] for w in writers
                              for e in w.errors).most_common(5))
    writes = sum(len(w.acked) for w in writers)
    print(json.dumps({"kills": len(killed), "writes": writes, "refused": sum(len(w.errors) for w in writers),
                      "median_s": round(statistics.median(gaps), 2),
                      "p95_s": round(gaps[max(0, int(len(gaps) * 0.95) - 1)], 2), "max_s": round(gaps[-1], 2)}))
    assert len(killed) == KILLS and writes > KILLS
    for node in (1, 2, 3):
        have = own_services(lab, node)
        missing = set().union(*(w.services for w in writers)) - set(have)
        assert not missing, f"node {node} lacks {sorted(missing)}"
        for w in writers:
            # A later write may have landed without having been acknowledged.
            assert int(have[w.counter].get("n", 0)) >= w.label, f"node {node}: {w.counter}"
        log = lab.log(node)
        for bad in ("can't go on", "can't follow the log", "ends differently", "assertion", "Assertion"):
            assert bad not in log, f"node {node}'s log has \"{bad}\""


def own_services(lab, node):
    """What that manager itself has: it is made the leader, so that no other one answers for it."""
    for _ in range(40):
        leader = wait_for("a leader", lab.leader, 20, every=0.02)
        if leader == node:
            return {s["Spec"]["Name"]: s["Spec"].get("Labels") or {}
                    for s in lab.api("GET", "/services", node=node)}
        # Followers campaign in the order of their ids, so the third manager might win every time.
        third = lab.manager_pid(6 - leader - node)
        os.kill(third, signal.SIGSTOP)
        try:
            os.kill(wait_for("its process", lambda: lab.manager_pid(leader), 20), 9)
            wait_for("the killed one is back", lambda: lab.manager_pid(leader) is not None and
                     len(lab.nodes(leader)) == 3, 20)
        finally:
            os.kill(third, signal.SIGCONT)
    raise AssertionError(f"node {node} never led")
