# SPDX-License-Identifier: Apache-2.0
"""A manager keeps nothing of the services and networks that were removed.

Its resident size cannot show that: the Raft log, the visualizer's history and glibc's caches of freed blocks take tens
of thousands of cycles to reach their limits. The test keeps the log short, and counts the other two separately."""
import collections
import concurrent.futures
import os
import re
import signal
import struct

import pytest

from helpers.lab import make_lab, wait_for
from helpers.managers import snapshots_every
from helpers.webhooks import HOST, serve

CYCLES = int(os.environ.get("SWARM_CYCLES", "2000"))
WARM = 500
ROUNDS = 3  # at most
SMALLEST_BLOCK = 32
HISTORY_MAX = 1536 * 1024


@pytest.fixture
def lab():
    lab = make_lab("mgrmem", 1)
    yield lab
    lab.down()


def read_memory(pid):
    """Returns the contents of the heap, and the resident bytes of the mappings without a name, such as large blocks."""
    heap, mapped = b"", 0
    os.kill(pid, signal.SIGSTOP)
    try:
        with open(f"/proc/{pid}/smaps") as smaps, open(f"/proc/{pid}/mem", "rb", 0) as mem:
            for start, end, name, kib in re.findall(r"^(\w+)-(\w+)(?: \S+){4} *([^\n]*)\n.*?^Anonymous: +(\d+)",
                                                    smaps.read(), re.M | re.S):
                if name == "[heap]":
                    heap += os.pread(mem.fileno(), int(end, 16) - int(start, 16), int(start, 16))
                elif not name:
                    mapped += int(kib) * 1024
    finally:
        os.kill(pid, signal.SIGCONT)
    return heap, mapped


def allocated_blocks(heap):
    """Walks glibc's chunks. The low bit of a chunk's size says whether the previous chunk is allocated."""
    blocks, at = [], 0
    while (size := struct.unpack_from("Q", heap, at + 8)[0] & ~15) and at + size < len(heap):
        if heap[at + size + 8] & 1:
            blocks.append(heap[at + 16:at + 16 + size])
        at += size
    return blocks if at + size == len(heap) else None  # otherwise it was stopped inside malloc()


def measure(pid):
    heap, mapped = read_memory(pid)
    blocks = allocated_blocks(heap)
    if not blocks:
        return None
    # The second word of every block in a tcache is the same random key, which is unlike a pointer or a small number.
    (key, _), = collections.Counter(b[8:16] for b in blocks if b[14:16] != b"\0\0").most_common(1)
    sizes = collections.Counter(mapped=mapped)
    for b in blocks:
        sizes["cached" if b[8:16] == key else "history" if b.startswith(b'{"key":', 40) else "used"] += len(b)
    return sizes


def test_removed_services_and_networks_leave_no_memory_allocated(lab):
    def cycle(i):
        lab.api("POST", "/networks/create", {"Name": f"n{i}", "Driver": "overlay"})
        lab.create(f"s{i}", command=["false"], networks=[f"n{i}"],
                   Placement={"Constraints": [f"node.labels.l{i}{'==' if i % 20 else '!='}1"]})
        if i % 20 == 0:
            wait_for("a failure", lambda: any(t["Status"]["State"] == "failed" for t in lab.tasks(f"s{i}")), 120)
        lab.api("DELETE", f"/services/s{i}")
        wait_for("the network's removal", lambda: lab.api("DELETE", f"/networks/n{i}") or True, 120)

    def run(first, count):
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            list(pool.map(cycle, range(first, first + count)))
        wait_for("no tasks", lambda: not lab.api("GET", "/tasks"), 120)
        sizes = wait_for("a consistent heap", lambda: measure(pid))
        print(f"after {first + count} cycles: {dict(sizes)}")
        assert 0 < sizes["history"] <= HISTORY_MAX * 1.05  # sizes are rounded up
        return sizes["used"] + sizes["mapped"]

    pid = lab.manager_pid(1)
    snapshots_every(lab, 100)
    with serve(lab, 9001):
        lab.api("POST", "/alerts/create", {"Name": "hook", "URL": f"http://{HOST}:9001/"})
        totals = [run(0, WARM)]
        for i in range(ROUNDS):
            totals.append(run(WARM + i * CYCLES, CYCLES))
            if totals[-1] - totals[-2] < CYCLES * SMALLEST_BLOCK / 2:
                return
    pytest.fail(f"the allocated memory keeps growing: {totals}")
