# SPDX-License-Identifier: Apache-2.0
"""Reads the limits of a process from its cgroup, on cgroup v1, hybrid and cgroup v2 hosts (cgroups(7))."""
from pathlib import Path

ROOT = Path("/sys/fs/cgroup")


def paths_of(pid: int) -> dict[str, str]:
    """The cgroup of a process for each controller. That of the cgroup v2 hierarchy has the key ""."""
    paths = {}
    for line in Path(f"/proc/{pid}/cgroup").read_text().splitlines():
        _, controllers, path = line.split(":", 2)
        paths.update(dict.fromkeys(controllers.split(","), path.lstrip("/")))
    return paths


def cpu_directory(pid: int) -> Path:
    paths = paths_of(pid)
    return ROOT / "cpu" / paths["cpu"] if "cpu" in paths else ROOT / paths[""]


def cpu_weight(pid: int) -> int:
    """cpu.shares on cgroup v1, and cpu.weight on cgroup v2."""
    return int((cpu_directory(pid) / ("cpu.shares" if "cpu" in paths_of(pid) else "cpu.weight")).read_text())


def limits(pid: int) -> dict[str, int]:
    """The memory, process and CPU limits. All three must be set."""
    paths = paths_of(pid)

    def read(controller: str, name: str) -> list[int]:
        return [int(word) for word in (ROOT / controller / paths[controller] / name).read_text().split()]

    if "memory" in paths:
        values = (read("memory", "memory.limit_in_bytes") + read("pids", "pids.max")
                  + read("cpu", "cpu.cfs_quota_us") + read("cpu", "cpu.cfs_period_us"))
    else:  # the line of the cgroup v2 hierarchy names no controller
        values = read("", "memory.max") + read("", "pids.max") + read("", "cpu.max")
    return dict(zip(("memory_bytes", "pids", "cpu_quota_us", "cpu_period_us"), values, strict=True))
