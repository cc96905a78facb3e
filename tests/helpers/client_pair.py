# SPDX-License-Identifier: Apache-2.0
"""Our client and Docker's, side by side."""
import json
import os
import re
import subprocess

from helpers.cli import SWARM
from helpers.lab import wait_for

AGE = re.compile(r"(?:less than |about )?(?:an?|\d+) (?:second|minute|hour)s?(?: ago)?( *)", re.I)


class Pair:
    """Both clients on one daemon."""

    def __init__(self, lab, folder):
        self.lab = lab
        self.folder = folder
        self.ours = os.path.join(folder, "docker")
        os.symlink(SWARM, self.ours)

    def run(self, program, *args, stdin=None):
        return subprocess.run([program, *args], text=True, input=stdin or "", capture_output=True, timeout=60,
                              cwd=self.folder, env=dict(os.environ, DOCKER_HOST="unix://" + self.lab.sock(1)))

    def same(self, *args):
        """Ages may differ by a second between the two calls, and with them the width of their column. An object may
        change too, as when a node reports its volumes: a difference counts once Docker's client repeats its output."""
        def plain(text):
            return re.sub(r" {2,}", "  ", AGE.sub("AGE  ", text))
        theirs = self.run("docker", *args)
        for _ in range(10):
            mine = self.run(self.ours, *args)
            if plain(mine.stdout) == plain(theirs.stdout):
                break
            before, theirs = theirs, self.run("docker", *args)
            if plain(theirs.stdout) == plain(before.stdout):
                break
        else:
            raise AssertionError(f"the output changes with every call:\n{before.stdout}\n{theirs.stdout}")
        assert plain(mine.stdout) == plain(theirs.stdout)
        assert plain(mine.stderr) == plain(theirs.stderr)
        assert mine.returncode == theirs.returncode
        return mine.stdout

    def settled(self, name):
        """The stock client gives up when the allocator is faster than it."""
        wait_for("an allocated service", lambda: self.lab.tasks(name))

    def spec(self, name):
        spec = json.loads(self.lab.docker("service", "inspect", name).stdout)[0]["Spec"]
        container = spec["TaskTemplate"]["ContainerSpec"]
        container.get("Env", []).sort()  # the stock client does not keep their order, and orders
        container.get("Mounts", []).sort(key=str)  # these at any update
        for key in ("Secrets", "Configs"):
            for ref in container.get(key) or []:
                ref.pop(key[:-1] + "ID")
            container.get(key, []).sort(key=str)
        for network in spec["TaskTemplate"].get("Networks", []):
            if len(network["Target"]) == 25:
                network["Target"] = self.lab.api("GET", "/networks/" + network["Target"])["Name"]
        spec["TaskTemplate"].get("Networks", []).sort(key=str)
        del spec["Name"]
        return spec
