#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Reads the event loop statistics (common/io/loop.h) of a running swarm-manager, swarmd or swarm-netd, as root.

    tests/bench/turns.py [--reset] PID...
"""
from __future__ import annotations

import argparse
import contextlib
import dataclasses
import os
import struct

BOUNDS_MS = (0.1, 0.25, 0.5, 1, 2, 5, 10, 20, 50, 100, 250, 500, 1000, float("inf"))
LAYOUT = struct.Struct(f"={3 + len(BOUNDS_MS)}Q")  # struct sw_loop_histogram
LONGEST_OFFSET = 8


@dataclasses.dataclass
class Histogram:
    total_ms: float
    longest_ms: float
    longest_end_s: float  # CLOCK_MONOTONIC
    turns: list[int]

    def above(self, ms: float) -> int:
        """The number of turns that took longer than ms, which is one of BOUNDS_MS."""
        return sum(n for bound, n in zip(BOUNDS_MS, self.turns) if bound > ms)


def path_of(pid: int) -> str:
    for fd in sorted(os.listdir(f"/proc/{pid}/fd"), key=int):
        with contextlib.suppress(FileNotFoundError):
            if os.readlink(f"/proc/{pid}/fd/{fd}").startswith("/memfd:swarm-loop-stats"):
                return f"/proc/{pid}/fd/{fd}"
    raise FileNotFoundError(f"process {pid} has no event loop statistics")


def read(pid: int, reset: bool = False) -> tuple[Histogram, Histogram]:
    """Returns processor time and wall time. With reset, the longest turn is measured anew from now on."""
    with open(path_of(pid), "r+b", buffering=0) as f:
        cpu, wall = (Histogram(total / 1e6, longest / 1e6, end / 1e9, turns)
                     for total, longest, end, *turns in LAYOUT.iter_unpack(f.read(2 * LAYOUT.size)))
        if reset:
            for start in (0, LAYOUT.size):
                os.pwrite(f.fileno(), bytes(8), start + LONGEST_OFFSET)
    return cpu, wall


def main() -> None:
    parser = argparse.ArgumentParser(description="Print the event loop statistics of running daemons.")
    parser.add_argument("--reset", action="store_true", help="measure the longest turn anew from now on")
    parser.add_argument("pid", type=int, nargs="+")
    args = parser.parse_args()
    for pid in args.pid:
        for name, h in zip(("cpu", "wall"), read(pid, args.reset)):
            buckets = " ".join(f"<={bound}ms:{n}" for bound, n in zip(BOUNDS_MS, h.turns) if n)
            print(f"{pid} {name}: longest {h.longest_ms:.1f} ms (ended at {h.longest_end_s:.6f}), "
                  f"total {h.total_ms:.0f} ms, {buckets}")


if __name__ == "__main__":
    main()
