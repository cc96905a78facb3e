# SPDX-License-Identifier: Apache-2.0
"""Helpers for tests that check the files inside tasks: running the swarm CLI and reading a task's root."""
from helpers.lab import wait_for

QUICK = ("--detach", "--no-resolve-image", "--stop-grace-period", "0s", "--update-monitor", "1ms",
         "--rollback-monitor", "1ms")


def inside(task, path):
    return f"/proc/{task['Status']['ContainerStatus']['PID']}/root{path}"


def wait_content(lab, service, path, *texts):
    """Waits until the file in each running task has the corresponding text. Returns the task IDs."""
    def read(task):
        with open(inside(task, path)) as f:
            return f.read()

    def check():
        tasks = lab.running(service)
        return tuple(map(read, tasks)) == texts and {t["ID"] for t in tasks}
    return wait_for(f"{texts[0][:20]!r} in {path} of {service}", check, 60)
