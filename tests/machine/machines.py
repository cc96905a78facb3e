# SPDX-License-Identifier: Apache-2.0
"""Creates the VMs for the test cases and destroys them afterwards."""
import contextlib
import fcntl
import hashlib
import os
import re
import shutil
import subprocess
from typing import Iterator, Optional

import files
from machine import Failed, Machine

HERE = os.path.dirname(os.path.abspath(__file__))
CACHE = os.path.join(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "swarm-machine")
ADDRESS = "10.0.2.15"
FOR_CASES = ["nfs-kernel-server", "socat"]  # added to the local apt archive for the cases that install them


def needed_by(deb: str) -> list[str]:
    """Returns the dependencies and recommendations of a package."""
    lines = subprocess.run(["dpkg-deb", "-f", deb, "Depends", "Recommends"], check=True, capture_output=True, text=True)
    names = re.findall(r"(?:^|,|:)\s*([a-z0-9][a-z0-9.+-]+)", lines.stdout, re.M)
    return sorted(set(names))


def recipe(packages: list[str]) -> str:
    """Returns the cache key of the base disk: a hash of the package list and of the scripts that build it."""
    digest = hashlib.sha256(" ".join(packages).encode())
    for name in ("image", "archive", "guest/init", "guest/shell", "guest/test-shell.service"):
        with open(f"{HERE}/{name}", "rb") as f:
            digest.update(f.read())
    return digest.hexdigest()[:16]


def base(deb: str) -> str:
    """Returns the directory with the base disk, kernel and ramdisk. Builds them if they are not cached."""
    packages = needed_by(deb) + FOR_CASES
    folder = f"{CACHE}/{recipe(packages)}"
    os.makedirs(CACHE, exist_ok=True)
    with open(f"{CACHE}/lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # another run may be building it
        if not os.path.exists(folder):
            for old in os.listdir(CACHE):  # outdated disks and leftovers of interrupted runs
                if old != "lock":
                    shutil.rmtree(f"{CACHE}/{old}", ignore_errors=True)
            print("making the base disk, once", flush=True)
            os.mkdir(folder + ".part")
            # The mount namespace ensures that no mounts outlive the script, so the directory is safe to delete.
            subprocess.run(["unshare", "--mount", f"{HERE}/image", folder + ".part", "swarm", *packages], check=True,
                           timeout=3000, stdin=subprocess.DEVNULL)
            os.rename(folder + ".part", folder)
    return folder


class Machines:
    def __init__(self, deb: str, folder: str) -> None:
        self.folder, self.base = folder, base(deb)
        self.files = f"{folder}/files.img"
        files.disk(deb, self.files, folder)
        self.all: list[Machine] = []
        self.installed: Optional[str] = None
        self.shared: Optional[Machine] = None

    def new(self, below: Optional[str] = None, lan: Optional[int] = None) -> Machine:
        """Boots a VM from the base disk, or from the disk "below" if given."""
        name = f"machine{len(self.all) + 1}"
        disk = f"{self.folder}/{name}.disk"
        under, kind = (below, "qcow2") if below else (f"{self.base}/disk", "raw")
        subprocess.run(["qemu-img", "create", "-q", "-f", "qcow2", "-b", under, "-F", kind, disk], check=True)
        machine = Machine(name, self.base, disk, self.files, self.folder, lan)
        self.all.append(machine)
        machine.boot()
        return machine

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
                    out = machine.run("journalctl -b --no-pager -n 40 -u swarmd; docker service ls", 30)[1]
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
