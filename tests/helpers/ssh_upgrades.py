# SPDX-License-Identifier: Apache-2.0
"""Upgrades of machines that were installed over SSH."""
import contextlib
import os
import select
import signal
import subprocess

from helpers.empty_machines import built_version
from helpers.ssh_lab import nodes


def later_version(n):
    return str(int(built_version()[0]) + n) + built_version()[1:]


def versions(lab):
    return {name: n["Description"]["Engine"]["EngineVersion"] for name, n in nodes(lab).items()}


def containers(lab):
    return {t["ID"]: t["Status"]["ContainerStatus"]["PID"] for t in lab.wait_running("steady", 2)}


@contextlib.contextmanager
def background(machines, node, script):
    """Runs a script until the end of the block. Yields once it has printed a line."""
    with subprocess.Popen(machines.command(node, script), env=machines.lab.env, stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, start_new_session=True) as process:
        try:
            assert select.select([process.stdout], [], [], 30)[0] and process.stdout.readline()
            yield
        finally:
            os.killpg(process.pid, signal.SIGTERM)
            process.communicate(timeout=30)
