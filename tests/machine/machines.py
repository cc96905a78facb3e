# SPDX-License-Identifier: Apache-2.0
"""What cases get their machines from, and where all of them end."""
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
FOR_CASES = ["nfs-kernel-server", "socat"]  # in the archive, for those that install them


def needed_by(deb: str) -> list[str]:
    """The packages that apt will want for this one."""
    lines = subprocess.run(["dpkg-deb", "-f", deb, "Depends", "Recommends"], check=True, capture_output=True, text=True)
    names = re.findall(r"(?:^|,|:)\s*([a-z0-9][a-z0-9.+-]+)", lines.stdout, re.M)
    return sorted(set(names))


def recipe(packages: list[str]) -> str:
    """A name for what ./image makes of these packages."""
    digest = hashlib.sha256(" ".join(packages).encode())
    for name in ("image", "archive", "guest/init", "guest/shell", "guest/test-shell.service"):
        with open(f"{HERE}/{name}", "rb") as f:
            digest.update(f.read())
    return digest.hexdigest()[:16]


def base(deb: str) -> str:
    """Folder of the disk, kernel and ramdisk that all start from; made when the cache has none."""
    packages = needed_by(deb) + FOR_CASES
    folder = f"{CACHE}/{recipe(packages)}"
    os.makedirs(CACHE, exist_ok=True)
    with open(f"{CACHE}/lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # another run may be making it
        if not os.path.exists(folder):
            for old in os.listdir(CACHE):  # disks of older recipes, and what an interrupted run left
                if old != "lock":
                    shutil.rmtree(f"{CACHE}/{old}", ignore_errors=True)
            print("making the base disk, once", flush=True)
            os.mkdir(folder + ".part")
            # what it mounts in there ends with it, however that comes about: the folder is deleted then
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
        """Boots a machine that nothing has been done to, or whose disk begins as the one below."""
        name = f"machine{len(self.all) + 1}"
        disk = f"{self.folder}/{name}.disk"
        under, kind = (below, "qcow2") if below else (f"{self.base}/disk", "raw")
        subprocess.run(["qemu-img", "create", "-q", "-f", "qcow2", "-b", under, "-F", kind, disk], check=True)
        machine = Machine(name, self.base, disk, self.files, self.folder, lan)
        self.all.append(machine)
        machine.boot()
        return machine

    def with_package(self, lan: Optional[int] = None) -> Machine:
        """A machine on which our package has been installed, and nothing else done."""
        if self.installed is None:
            machine = self.new()
            machine.sh("apt-get install -y /files/swarmd.deb", 900)
            self.keep_installed(machine)
            if lan is None:
                return machine
            self.end(machine)
        return self.new(self.installed, lan)

    def keep_installed(self, machine: Machine) -> None:
        """Later machines begin with this one's disk as it is now."""
        machine.sh("sync")
        with frozen(machine):
            shutil.copyfile(machine.disk, f"{self.folder}/installed.disk")
        self.installed = f"{self.folder}/installed.disk"

    def node(self) -> Machine:
        """A swarm of one node, with the image web:1 and no service. Cases take turns with one machine
        as long as none fails or gives it away with end()."""
        if self.shared is None:
            machine = self.with_package()
            start_swarm(machine)
            self.shared = machine
        return self.shared

    def clean(self) -> None:
        """Between two cases that share a machine."""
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
        """What the running machines have to say when a case has failed."""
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
    """Nothing is written to its disk meanwhile."""
    machine.sh("fsfreeze -f /")
    try:
        yield
    finally:
        machine.sh("fsfreeze -u /")
