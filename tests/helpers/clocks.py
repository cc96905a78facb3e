# SPDX-License-Identifier: Apache-2.0
"""Gives each node its own wall clock, using a library that its programs preload (skew.c)."""
import os
import subprocess

from helpers.own_names import own_folder

HERE = os.path.dirname(os.path.abspath(__file__))
DAY = 24 * 3600


class Clocks:
    """Offsets each node's clock by the seconds given to set(). The caller must remove the directory "dir"."""

    def __init__(self, lab):
        self.lab = lab
        self.dir = own_folder("clocks")
        os.chmod(self.dir, 0o755)  # the manager does not run as root
        self.lib = os.path.join(self.dir, "skew.so")
        subprocess.run(["cc", "-shared", "-fPIC", "-O1", "-o", self.lib, os.path.join(HERE, "skew.c")],
                       check=True, timeout=60)

    def set(self, node, seconds):
        path = os.path.join(self.dir, str(node))
        fd = os.open(path, os.O_WRONLY | os.O_CREAT, 0o644)
        os.write(fd, str(seconds).ljust(32).encode())  # overwrite in place: the programs have the file mapped
        os.close(fd)
        return path

    def start(self, node, seconds):
        env = {"LD_PRELOAD": self.lib, "SWARM_TEST_SKEW_S": self.set(node, seconds)}
        self.lab.env.update(env)
        try:
            self.lab.run("start", node)
        finally:
            for k in env:
                self.lab.env.pop(k)
