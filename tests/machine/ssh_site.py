# SPDX-License-Identifier: Apache-2.0
"""VMs that are in no swarm, on one network with a laptop from which the user "ann" can log in to them by SSH.

The laptop is this machine, in a network namespace that has the switch, and with its own /root and /usr/local/bin."""
import contextlib
import dataclasses
import os
import signal
import subprocess
import tempfile
from typing import Iterator

from drbd_host import host
from machine import Failed, Machine
from machines import Machines

NAME = f"ssh{os.getpid()}"
NAMESPACE = f"swl-{NAME}-client"  # where snapshots.RestServer listens
ENTER = ("nsenter", f"--net=/run/netns/{NAMESPACE}")
LAPTOP = "192.168.150.250"
POLL_S = 5  # a command of the client keeps a VM busy for a second or two
OPTIONAL = ("drbd-utils", "haproxy", "restic")
SSH_CONFIG = "StrictHostKeyChecking accept-new\nLogLevel ERROR\nKexAlgorithms curve25519-sha256\n"
SET_UP = """printf 'auto eth1\\niface eth1 inet static\\naddress 192.168.150.{n}/24\\n' >/etc/network/interfaces.d/eth1
echo node{n} >/etc/hostname; echo 127.0.1.1 node{n} >>/etc/hosts; echo /dev/vdc {at} ext4 ro >>/etc/fstab
useradd --create-home --password '*' ann; echo 'ann ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/ann
mkdir /home/ann/.ssh; echo '{key}' >/home/ann/.ssh/authorized_keys
ln -s /lib/systemd/system/ssh.service /etc/systemd/system/multi-user.target.wants/
"""


class Server(Machine):
    host_number = 0
    extra_disk = ""

    def command(self, args: list[str]) -> list[str]:
        extra = ["-drive", f"file={self.extra_disk},format=raw,if=none,id=extra,readonly=on",
                 "-device", "virtio-blk-pci,drive=extra"]
        return ["setsid", *ENTER, *args, *extra,  # drbd_node.Node says why it has a session of its own
                "-netdev", f"tap,id=lan,ifname={self.name},script=no,downscript=no",
                "-device", f"virtio-net-pci,netdev=lan,mac=52:54:00:00:03:{self.host_number:02}"]


class Site:
    def __init__(self, machines: Machines, empty: bool) -> None:
        """empty: the VMs have neither swarmd nor HAProxy, restic and DRBD's tools. apt can install those three."""
        self.machines, self.empty = machines, empty
        self.folder = tempfile.mkdtemp(dir=machines.folder)
        self.home = f"{self.folder}/home"
        self.servers: list[Server] = []
        self.extra_disk = f"{self.folder}/extra.img"  # the caller creates it
        self.extra_mount = "/mnt" if empty else "/srv"  # empty VMs need the apt archive in /srv
        system = machines.default.system
        if empty:
            system = dataclasses.replace(
                system, name=f"empty_{system.name}", available=OPTIONAL,
                installed=(*(name for name in system.installed if name not in OPTIONAL), "sudo"))
        else:
            system = dataclasses.replace(system, name=f"ssh_{system.name}", available=(),
                                         installed=(*system.installed, "haproxy", "restic", "sudo"))
        self.template = machines.template(dataclasses.replace(system, docker=""))

    def start(self) -> None:
        os.makedirs(f"{self.home}/.ssh")
        os.mkdir(f"{self.folder}/bin")
        host("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", f"{self.home}/.ssh/id_ed25519")
        with open(f"{self.home}/.ssh/config", "w") as config:
            config.write(SSH_CONFIG)
        host(*ENTER, "ip", "-batch", "-", text=f"link set lo up\nlink add br0 type bridge\n"
             f"address add {LAPTOP}/24 dev br0\nlink set br0 address 52:54:00:00:03:fa up\n")

    def laptop(self, script: str, seconds: float = 900) -> str:
        """Returns the script's standard output and error. It has no terminal."""
        mounts = f"mount --bind {self.folder}/bin /usr/local/bin; mount --bind {self.home} /root; cd\n"
        with tempfile.TemporaryFile("w+") as output:  # a background ssh would keep a pipe open
            status = subprocess.run(
                ["timeout", str(seconds), *ENTER, "unshare", "--mount", "sh", "-ec", mounts + script],
                env={"HOME": "/root", "PATH": "/usr/local/bin:/usr/sbin:/usr/bin"}, stdin=subprocess.DEVNULL,
                stdout=output, stderr=output, start_new_session=True, check=False).returncode
            output.seek(0)
            text = output.read()
        if status != 0:
            raise Failed(f"laptop: {script}\nexit status {status}\n{text[-4000:]}")
        return text

    def add_servers(self, *numbers: int) -> list[Server]:
        """Boots a new machine nodeN at 192.168.150.N for each number."""
        with open(f"{self.home}/.ssh/id_ed25519.pub") as f:
            key = f.read().strip()
        deb = "" if self.empty else self.machines.packages.current("amd64")
        servers = []
        for number in numbers:
            script = SET_UP.format(n=number, key=key, at=self.extra_mount)
            disk = self.machines.prepared_disk(self.template, deb, script)
            server = self.machines.create(Server, disk, None, self.template)
            server.host_number, server.extra_disk = number, self.extra_disk
            self.servers.append(server)
            servers.append(server)
            host(*ENTER, "ip", "tuntap", "add", server.name, "mode", "tap")
            host(*ENTER, "ip", "link", "set", server.name, "master", "br0", "up")
            server.start()
        for server in servers:
            server.wait_up()
            server.sh("systemctl start networking ssh" + ("" if self.empty else " swarmd"), 300)  # waits for them
        return servers


@contextlib.contextmanager
def site(machines: Machines, empty: bool = False) -> Iterator[Site]:
    made = Site(machines, empty)
    host("ip", "netns", "add", NAMESPACE)
    try:
        made.start()
        yield made
    except (Failed, AssertionError):
        print(machines.report(), flush=True)  # the VMs end together with their network
        raise
    finally:
        for server in made.servers:
            machines.end(server)
        for pid in host("ip", "netns", "pids", NAMESPACE).split():  # the logins that the client keeps
            with contextlib.suppress(OSError), open(f"/proc/{pid}/comm") as name:
                if name.read() == "ssh\n":
                    os.kill(int(pid), signal.SIGTERM)
        host("ip", "netns", "del", NAMESPACE)
