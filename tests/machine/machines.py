# SPDX-License-Identifier: Apache-2.0
"""Creates the VMs for the test cases and destroys them afterwards."""
import contextlib
import os
import shutil
import subprocess
import tempfile
from typing import Iterator, Optional, TypeVar

import files
import systems
from machine import Failed, Machine, Template
from systems import System

ADDRESS = "10.0.2.15"
M = TypeVar("M", bound=Machine)
CHROOT = """mount -o loop "$0/disk.raw" "$0/root"; cd "$0/root"
mount -t proc proc proc; mount -t tmpfs run run
[ -z "$2" ] || { cp "$2" run/swarmd.deb; chroot . dpkg --force-unsafe-io -i /run/swarmd.deb; }
chroot . sh -ec "$1"; cd /; umount --recursive "$0/root"
"""


class Machines:
    def __init__(self, packages: files.Packages, system: System, folder: str) -> None:
        """system: what a VM runs unless the case asks for another."""
        self.packages, self.folder = packages, folder
        self.default = self.template(system)
        self.all: list[Machine] = []
        self.installed: Optional[str] = None
        self.shared: Optional[Machine] = None

    def template(self, system: System, more: Optional[dict[str, str]] = None) -> Template:
        """Prepares the disks for VMs of a system. more: further files for /files, as paths by their names there."""
        deb = self.packages.current(system.arch)
        base = systems.base(system, deb)
        return Template(system, base, files.disk(deb, f"{base}/busybox", more or {}, self.folder))

    def new(self, below: Optional[str] = None, lan: Optional[int] = None,
            template: Optional[Template] = None) -> Machine:
        """Boots a VM from the base disk, or from the disk "below" if given. That is qcow2 unless it is *.raw."""
        machine = self.create(Machine, below, lan, template)
        machine.boot()
        return machine

    def create(self, cls: type[M], below: Optional[str], lan: Optional[int], template: Optional[Template]) -> M:
        """Like new(), but leaves the VM switched off."""
        template = template or self.default
        name = f"machine{len(self.all) + 1}"
        disk = f"{self.folder}/{name}.disk"
        under = below or f"{template.base}/disk"
        kind = "qcow2" if below and not below.endswith(".raw") else "raw"
        subprocess.run(["qemu-img", "create", "-q", "-f", "qcow2", "-b", under, "-F", kind, disk], check=True)
        machine = cls(name, template, disk, self.folder, lan)
        self.all.append(machine)
        return machine

    def prepared_disk(self, template: Template, deb: str = "", script: str = "") -> str:
        """Returns a copy of the base disk, on which a package was installed and then a script has run.

        Both happen in a chroot on this machine, for cases that do not test the installation. A VM needs minutes."""
        folder = tempfile.mkdtemp(prefix="disk-", dir=self.folder)
        os.mkdir(f"{folder}/root")
        files.run("cp", "--sparse=always", f"{template.base}/disk", f"{folder}/disk.raw")
        files.run("env", "-i", "PATH=/usr/sbin:/usr/bin", "unshare", "--mount", "--net", "sh", "-ec", CHROOT, folder,
                  script, deb)
        return f"{folder}/disk.raw"

    def with_package(self, lan: Optional[int] = None) -> Machine:
        """Returns a fresh VM with the package installed."""
        if self.installed is None:
            machine = self.new()
            machine.sh("apt-get install -y /files/swarmd.deb", 900)
            self.keep_installed(machine)
            if lan is None:
                return machine
            self.end(machine)
        return self.new(self.installed, lan)

    def keep_installed(self, machine: Machine) -> None:
        """Saves this VM's disk as the starting point for later VMs."""
        machine.sh("sync")
        with frozen(machine):
            shutil.copyfile(machine.disk, f"{self.folder}/installed.disk")
        self.installed = f"{self.folder}/installed.disk"

    def node(self) -> Machine:
        """Returns a single-node swarm with the image web:1 and no services. Cases share this VM until one of them
        fails or calls end()."""
        if self.shared is None:
            machine = self.with_package()
            start_swarm(machine)
            self.shared = machine
        return self.shared

    def clean(self) -> None:
        """Removes all services from the shared VM between two cases."""
        if self.shared:
            self.shared.sh("docker service ls -q | xargs -r docker service rm >/dev/null")
            self.shared.until('[ -z "$(docker ps -aq)" ]')

    def end(self, machine: Machine) -> None:
        machine.cut_power()
        with contextlib.suppress(OSError):
            os.unlink(machine.disk)
        if machine is self.shared:
            self.shared = None

    def end_all(self, but_shared: bool = False) -> None:
        for machine in self.all:
            if not (but_shared and machine is self.shared):
                self.end(machine)

    def report(self) -> str:
        """Collects the logs and service lists of the running VMs after a failure."""
        said = ""
        for machine in self.all:
            if machine.shell:
                with contextlib.suppress(Failed, OSError):
                    out = machine.run("journalctl -b --no-pager -n 40 -u swarmd; swarm service ls", 30)[1]
                    said += f"\n--- {machine.name}:\n{out}"
        return said


def start_swarm(machine: Machine) -> None:
    machine.until("docker version", 240)
    machine.sh(f"swarm init --advertise-addr {ADDRESS}")
    machine.sh("docker load -i /files/web.tar")


@contextlib.contextmanager
def frozen(machine: Machine) -> Iterator[None]:
    """Blocks writes to the VM's root file system."""
    machine.sh("fsfreeze -f /")
    try:
        yield
    finally:
        machine.sh("fsfreeze -u /")
