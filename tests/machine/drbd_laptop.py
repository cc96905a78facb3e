# SPDX-License-Identifier: Apache-2.0
"""The client of a lab, as somebody uses it in a project's directory."""
import os
import pathlib
import subprocess
import tempfile
import time

from drbd_host import attempt, host
from helpers.lab import Lab
from machine import Failed
from machines import Machines


class Laptop:
    """It has what helpers.applications.Application needs of empty_machines.Machines."""
    laptop = 2  # as there, the nodes that answer requests have the lower numbers

    def __init__(self, machines: Machines) -> None:
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="laptop-", dir=machines.folder))
        host("dpkg-deb", "-x", machines.packages.current("amd64"), str(self.folder / "package"))
        self.programs = self.folder / "package/usr/bin"
        self.lab = Lab("laptop")

    def use(self, name: str) -> None:
        """Selects the first node of the lab with this name."""
        self.lab.name = name
        self.lab.env.update(LAB=name, SWARM_BIN=str(self.programs))

    def home(self) -> pathlib.Path:
        return self.folder

    def attempt(self, script: str) -> subprocess.CompletedProcess[str]:
        """The result's stdout also has the standard error."""
        return attempt("nsenter", f"--net=/run/netns/swl-{self.lab.name}-client", "env", "-i", "--chdir",
                       str(self.folder), f"HOME={self.folder}", f"PATH={self.programs}:{os.defpath}",
                       f"DOCKER_HOST=unix://{self.lab.sock(1)}", "timeout", "1000", "sh", "-ec", f"exec 2>&1; {script}",
                       seconds=1020)

    def client(self, script: str, status: int = 0) -> str:
        done = self.attempt(script)
        if done.returncode != status:
            raise Failed(f"{script}\nexit status {done.returncode}\n{done.stdout[-6000:]}{done.stderr}")
        return done.stdout

    def show(self, script: str) -> str:
        """Like client(), and prints the script with its time and its output."""
        began = time.monotonic()
        output = self.client(script)
        print(f"{time.strftime('%X')} $ {script} ({time.monotonic() - began:.0f} s)\n{output}", end="", flush=True)
        return output
