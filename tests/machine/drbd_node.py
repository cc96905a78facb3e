# SPDX-License-Identifier: Apache-2.0
"""The VMs of a drbd_cluster. Each is on the lab's switch, and has its copies on a disk that loses unflushed writes."""
import contextlib
import json
import os
import re
import socket
import time
import uuid
from dataclasses import dataclass
from typing import Optional

from drbd_disk import VolatileDisk, copy
from drbd_host import SWITCH, attempt, host, wait_for
from machine import KERNEL, Failed, Machine, Template

STATE = "/var/lib/swarm"
IMAGES = f"{STATE}/replicated"
REPORT = """journalctl -b --no-pager -o short-precise -g replication | tail -n 40
cat /proc/drbd; dmesg --ctime | tail -n 40"""
OF_INTEREST = r"replication|rolled|(conn|disk|role)\(|uuid_compare|: (self|peer) |[Rr]esync |[Vv]erify|in time|EXT4|BUG"
RNDRESEEDCRNG = 0x5207  # random(4)


@dataclass(frozen=True)
class Hardware:
    memory_mib: int = 512
    disk_mib: int = 2048  # of the volatile disk; a node with less than 1 GiB of free space is avoided and reported


class Node(Machine):
    """Boots from its system disk. The volatile disk is mounted at MOUNT_POINT."""
    MOUNT_POINT = IMAGES
    address: str
    file_system: str
    hardware: Hardware
    data: VolatileDisk

    def attach(self, number: int, file_system: str, hardware: Hardware) -> None:
        """Creates the volatile disk and the port at the switch. number: the last byte of the address."""
        self.address, self.file_system, self.hardware = f"192.168.150.{number}", file_system, hardware
        self.mac = f"52:54:00:00:02:{number}"
        path = f"{self.disk}.data"
        options = ("-b", "4096", "-E", "lazy_itable_init=0") if file_system == "ext4" else ()
        host("truncate", "--size", f"{hardware.disk_mib}M", path)
        host(f"mkfs.{file_system}", "-q", *options, path)
        self.data = VolatileDisk(path)
        host(*SWITCH, "ip", "tuntap", "add", self.name, "mode", "tap")
        host(*SWITCH, "ip", "link", "set", self.name, "master", "br0", "up")

    def command(self, args: list[str]) -> list[str]:
        # The kernel's autogroups share the CPUs among sessions. On a busy host, a VM in ours would miss DRBD's pings.
        return ["setsid", *SWITCH, *args, "-m", str(self.hardware.memory_mib),
                "-drive", f"file=nbd+unix:///?socket={self.data.socket},format=raw,if=none,id=data,cache=writeback",
                "-device", "virtio-blk-pci,drive=data",
                "-netdev", f"tap,id=lab,ifname={self.name},script=no,downscript=no",
                "-device", f"virtio-net-pci,netdev=lab,mac={self.mac}"]

    def configure(self) -> None:
        """Runs once, after the first boot."""
        self.sh(f"""set -e
printf 'auto eth1\\niface eth1 inet static\\naddress {self.address}/24\\n' >/etc/network/interfaces.d/eth1
echo '/dev/vdc {IMAGES} auto defaults,X-mount.mkdir 0 0' >>/etc/fstab
echo {self.name} >/etc/hostname
ifup eth1; mount {IMAGES}; hostname {self.name}; systemctl restart swarmd
swarm load -i /files/web.tar""", 300)

    def cut_power(self) -> None:
        was_on = self.qemu is not None
        super().cut_power()
        if was_on:
            self.data.wait_disconnected()

    def image(self, volume: str) -> str:
        return self.sh(f"grep -lx {volume} {IMAGES}/*/name").removesuffix("name") + "data.img"

    def mount_point(self, volume: str) -> str:
        return f"/run/swarm/replicated/{self.image(volume).split('/')[-2]}/mnt"

    def device(self, volume: str) -> str:
        return self.sh(f"findmnt -no SOURCE {self.mount_point(volume)}")

    def durable_image(self, volume_id: str) -> str:
        """Extracts a copy as a power cut would leave it now. The next call overwrites the file that is returned."""
        assert self.file_system == "ext4"
        disk, image = f"{self.disk}.scratch", f"{self.disk}.image"
        self.data.snapshot(disk)
        with contextlib.suppress(FileNotFoundError):
            os.unlink(image)
        attempt("e2fsck", "-y", "-E", "journal_only", disk)
        path = f"{IMAGES}/{volume_id}/data.img".removeprefix(self.MOUNT_POINT)
        errors = attempt("debugfs", "-R", f"dump {path} {image}", disk).stderr
        os.unlink(disk)
        if not os.path.exists(image):
            raise Failed(f"{self.name} has no {path} on its disk: {errors}")
        return image

    def last_resync(self) -> tuple[int, int]:
        """Returns the KiB that this node's last resync has covered, and those of them that it has received because
        their checksums differed or were not compared."""
        log = self.sh("dmesg").rpartition("Began resync as SyncTarget")[2]
        assert "Resync done" in log, log[-2000:]
        amounts = re.findall(r"will sync (\d+) KB", log) + re.findall(r"transferred (\d+)K", log)
        return int(amounts[0]), int(amounts[-1])

    def wait_frozen(self) -> None:
        self.until("grep 'ro:Primary.* s-' /proc/drbd")

    def report(self) -> str:
        self.data.hangs = False
        try:
            return self.run(REPORT, 30)[1]
        except (Failed, OSError) as e:
            return f"{e}\n{self.said()}"


@dataclass(frozen=True)
class SavedVm:
    template: Template
    disk: str
    memory: str


class RestoredNode(Node):
    """Instead of booting, it resumes a VM that was saved before swarmd joined a swarm. That takes seconds, where an
    emulated boot takes up to a minute.

    The system disk is reset each time, so all of swarmd's state is on the volatile disk. The kernel has no DRBD device,
    /run has no state, and the boot ID and the random numbers are new."""
    MOUNT_POINT = STATE
    saved: Optional[SavedVm] = None  # None only for the VM that save() is called for
    configured = False
    incoming = ""  # the file with the memory that QEMU starts with

    def command(self, args: list[str]) -> list[str]:
        # Each start of swarmd would compile its AppArmor profile, which takes seconds in emulation.
        args = [f"{word} apparmor=0" if word.endswith(KERNEL) else word for word in args]
        return [*super().command(args), "-qmp", f"unix:{self.disk}.qmp,server=on,wait=off",
                "-chardev", f"file,id=journal,path={self.disk}.journal,append=on",
                "-device", "virtserialport,chardev=journal,name=journal",
                *(("-incoming", f"exec:cat {self.incoming}") if self.incoming else ())]

    def monitor(self, command: str) -> str:
        """Runs a command of QEMU's monitor."""
        with socket.socket(socket.AF_UNIX) as s, s.makefile("r") as lines:
            s.settimeout(120)
            s.connect(f"{self.disk}.qmp")
            for request in ({"execute": "qmp_capabilities"},
                            {"execute": "human-monitor-command", "arguments": {"command-line": command}}):
                s.sendall(json.dumps(request).encode())
                reply = next(r for r in map(json.loads, lines) if "return" in r or "error" in r)
            return str(reply["return"])

    def save(self) -> SavedVm:
        """Boots a system disk that has swarmd, saves the VM and switches it off."""
        saved = SavedVm(self.template, f"{self.disk}.saved", f"{self.disk}.memory")
        self.boot()
        # The journal is also written to the host, because the next start resets the system disk.
        self.sh(f"""set -e
systemctl start swarmd; swarm load -i /files/web.tar; systemctl stop swarm-node swarmd
mv {STATE} {STATE}.new; mkdir {STATE}; rm -rf /run/swarm
modprobe -a drbd loop tun bridge veth overlay nf_tables nft_chain_nat hmac
systemd-run -p StandardOutput=file:/dev/virtio-ports/journal -p DefaultDependencies=no \\
    journalctl -f -n 0 -o short-precise _TRANSPORT=kernel + _SYSTEMD_UNIT=swarmd.service
cat /usr/sbin/{{drbdsetup,drbdmeta,e2fsck,mke2fs}} /usr/bin/perl >/dev/null; sync""", 900)
        for command in "stop", "migrate_set_parameter max-bandwidth 4G", f'migrate "exec:cat >{saved.memory}"':
            self.monitor(command)
        wait_for("the saved VM", lambda: "completed" in self.monitor("info migrate"))
        self.cut_power()
        os.rename(self.disk, saved.disk)
        return saved

    def start(self) -> None:
        if self.saved:
            host("qemu-img", "create", "-q", "-f", "qcow2", "-b", self.saved.disk, "-F", "qcow2", self.disk)
            self.incoming = self.saved.memory
        super().start()

    def snapshot_with_memory(self) -> None:
        """Saves the running VM for roll_back(). It pauses so briefly that its connections usually survive."""
        self.monitor("migrate_set_parameter max-bandwidth 4G")
        self.monitor(f'migrate -d "exec:cat >{self.disk}.live-memory"')
        wait_for("the snapshot", lambda: "completed" in self.monitor("info migrate"), interval=0.05)
        copy(self.disk, f"{self.disk}.live-system")
        self.data.snapshot_with_cache(f"{self.disk}.live-data", lambda: self.monitor("cont"))

    def roll_back(self) -> None:
        """Continues from the last snapshot_with_memory(). Sets the wall clock, but does not notify the guest."""
        self.cut_power()
        self.data.set_back(f"{self.disk}.live-data")
        copy(f"{self.disk}.live-system", self.disk)
        self.incoming = f"{self.disk}.live-memory"
        super().start()
        self._resume(300)
        self.sh(f"date -s @{time.time():.3f}")

    def _resume(self, seconds: float) -> None:
        wait_for("the restore", lambda: "inmigrate" not in self.monitor("info status"), seconds, 0.1)
        self.monitor("cont")

    def wait_up(self, seconds: float = 300) -> None:
        if not self.saved:
            return super().wait_up(seconds)
        self._resume(seconds)
        self.sh(f"""set -e
date -s @{time.time():.3f}; echo {os.urandom(32).hex()} >/dev/urandom
perl -e 'ioctl STDIN, {RNDRESEEDCRNG}, 0 or die' </dev/urandom
echo {uuid.uuid4()} >/run/boot_id; mount --bind /run/boot_id /proc/sys/kernel/random/boot_id
echo {self.name} >/proc/sys/kernel/hostname
printf 'link set eth1 address {self.mac} up\\naddress add {self.address}/24 dev eth1\\n' | ip -batch -
mount -t ext4 /dev/vdc {STATE}
{"systemctl start --no-block swarmd" if self.configured else ""}""", seconds)

    def configure(self) -> None:
        self.sh(f"cp -a {STATE}.new/. {STATE} && systemctl start swarmd", 300)
        self.configured = True

    def report(self) -> str:
        with open(f"{self.disk}.journal", errors="replace") as f:
            lines = [line for line in f if re.search(OF_INTEREST, line)]
        return f"{super().report()}\n--- {self.name}, all boots:\n{''.join(lines[-100:])}"
