# SPDX-License-Identifier: Apache-2.0
"""What processes and lab nodes have used so far: processor time, memory and network bytes."""
from __future__ import annotations

import contextlib
import os
import time

CPUCLOCK_SCHED = 2


def cpu_seconds(pid: int) -> float:
    """Of all threads, including those that have ended. The clock id is that of clock_getcpuclockid(3)."""
    return time.clock_gettime((~pid << 3) | CPUCLOCK_SCHED)


def cpu_seconds_by_name(*prefixes: str) -> float:
    """Of all running processes whose names start with one of the prefixes."""
    total = 0.0
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError), open(f"/proc/{pid}/comm") as f:
            if f.read().startswith(prefixes):
                total += cpu_seconds(int(pid))
    return total


def memory_bytes(pid: int, field: str = "VmRSS") -> int:
    with open(f"/proc/{pid}/status") as f:
        return next(int(line.split()[1]) for line in f if line.startswith(field + ":")) * 1024


def network_bytes(pid: int) -> tuple[int, int]:
    """Received and sent on eth0 of the network namespace of a process, with all headers."""
    with open(f"/proc/{pid}/net/dev") as f:
        fields = next(line.split(":")[1].split() for line in f if line.strip().startswith("eth0:"))
    return int(fields[0]), int(fields[8])
