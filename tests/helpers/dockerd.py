# SPDX-License-Identifier: Apache-2.0
"""Runs Debian's dockerd next to swarmd on the first node of a lab. Taking the lab down stops it and removes its
files."""
import os
import subprocess

import pytest

from helpers.lab import Lab, wait_for

PROGRAM = "/usr/sbin/dockerd"


class Dockerd(Lab):
    """Derives from Lab only to reuse docker() and images()."""

    def __init__(self, lab, host="1"):
        """host names the network namespace: a node's number, or "client"."""
        if not os.path.exists(PROGRAM):
            pytest.fail("Debian's package docker.io is not installed", pytrace=False)
        self.folder = f"/var/lib/swarm-lab/{lab.name}/docker"
        os.mkdir(self.folder)
        with open(self.folder + "/daemon.json", "w") as f:
            f.write('{"deprecated-key-path": "%s/key.json"}' % self.folder)
        # A private /run hides the host's containerd. The cgroup parent is named like that of a lab node.
        line = (f"mount -t tmpfs tmpfs /run && exec {PROGRAM} --config-file {self.folder}/daemon.json "
                f"--data-root {self.folder}/data --host unix://{self.sock(1)} "
                f"--cgroup-parent /swarm-lab-{lab.name}-99 --exec-opt native.cgroupdriver=cgroupfs")
        with open(self.folder + "/log", "w") as log:
            self.process = subprocess.Popen(
                ["nsenter", f"--net=/run/netns/swl-{lab.name}-{host}", "unshare", "--mount", "--pid", "--kill-child",
                 "--mount-proc", "sh", "-c", line], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        wait_for("dockerd", lambda: self.process.poll() is not None or self.answers(), 120, 0.3)
        assert self.answers(), self.log(1)

    def answers(self):
        return self.docker("version", check=False).returncode == 0

    def sock(self, i):
        return self.folder + "/sock"

    def log(self, i):
        with open(self.folder + "/log", errors="replace") as f:
            return f.read()[-2000:]
