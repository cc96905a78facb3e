# SPDX-License-Identifier: Apache-2.0
"""One virtual machine: a QEMU process, a copy-on-write disk on top of the shared base disk, and a shell.

Commands are sent through a virtio serial port, so they do not depend on the guest's network. QEMU forwards ports
on the host's loopback interface to the guest's PORTS, so that tests can connect like external clients."""
import base64
import os
import re
import select
import socket
import subprocess
import time
import urllib.request
from dataclasses import dataclass
from typing import Optional

from systems import System

PORTS = (8080, 8081, 8082)
BOOT_SECONDS = 300
SMBD = "/usr/sbin/smbd"
# no_timer_check: when the host is busy, the guest kernel would conclude that the timer is broken.
# norandmaps: QEMU caches translated code by address, and would translate the libraries again for every process.
KERNEL = "quiet panic=-1 no_timer_check norandmaps mitigations=off random.trust_cpu=on net.ifnames=0 audit=0"


class Failed(Exception):
    """An expectation of a test case was not met."""


def same(got: object, wanted: object, what: str = "got") -> None:
    if got != wanted:
        raise Failed(f"{what}:\n{got}\n-- not:\n{wanted}")


def free_ports(address: str, count: int) -> list[int]:
    sockets = [socket.create_server((address, 0)) for _ in range(count)]
    ports = [s.getsockname()[1] for s in sockets]
    for s in sockets:
        s.close()
    return ports


@dataclass(frozen=True)
class Template:
    """What the VMs of one system share."""
    system: System
    base: str  # the directory with the base disk, vmlinuz and ramdisk
    files: str  # the disk that is mounted at /files


class Machine:
    def __init__(self, name: str, template: Template, disk: str, folder: str, lan: Optional[int] = None) -> None:
        """disk: this VM's disk. lan: 1 or 2, this VM's end of a point-to-point link between two VMs."""
        self.name, self.template, self.disk, self.folder, self.lan = name, template, disk, folder, lan
        self.console = f"{folder}/{name}.console"
        self.share = f"{folder}/{name}.share"  # //10.0.2.4/qemu in the guest, if the host has Samba
        # On a shared address, another VM or a connection could take a free port before QEMU binds it.
        self.loopback = "127." + ".".join(str(1 + byte % 254) for byte in os.urandom(3))
        self.ports: dict[int, int] = {}
        self.number = 0
        self.qemu: Optional[subprocess.Popen[bytes]] = None
        self.shell: Optional[socket.socket] = None

    # Power

    def command(self, args: list[str]) -> list[str]:
        """Returns QEMU's command line. A subclass can add hardware to it."""
        return args

    def start(self) -> None:
        """Starts the VM without waiting for it to boot."""
        path = f"{self.folder}/{self.name}.shell"
        self.ports = dict(zip(PORTS, free_ports(self.loopback, len(PORTS))))
        forwards = "".join(f",hostfwd=tcp:{self.loopback}:{here}-:{there}" for there, here in self.ports.items())
        if os.path.exists(SMBD):
            os.makedirs(self.share, exist_ok=True)
            forwards += ",smb=" + self.share
        system, base = self.template.system, self.template.base
        # With several virtual CPUs on a busy host, each spends much of its time waiting for the others.
        args = ["setpriv", "--pdeathsig", "KILL", *system.qemu, "-accel", "tcg,thread=multi",
                "-smp", os.environ.get("SWARM_MACHINE_CPUS", "1"), "-m", "1024",
                "-nodefaults", "-no-user-config", "-display", "none", "-no-reboot",
                "-kernel", f"{base}/vmlinuz", "-initrd", f"{base}/ramdisk",
                "-append", f"console={system.console} {KERNEL}",
                "-drive", f"file={self.disk},format=qcow2,if=none,id=disk,cache=unsafe,discard=unmap",
                "-device", "virtio-blk-pci,drive=disk",
                "-drive", f"file={self.template.files},format=raw,if=none,id=files,readonly=on",
                "-device", "virtio-blk-pci,drive=files",
                "-device", "virtio-rng-pci",
                "-serial", "file:" + self.console,
                "-chardev", f"socket,id=shell,path={path},server=on,wait=off",
                "-device", "virtio-serial", "-device", "virtserialport,chardev=shell,name=shell",
                "-netdev", "user,id=out,restrict=on" + forwards,
                "-device", "virtio-net-pci,netdev=out,mac=52:54:00:00:00:01"]
        if self.lan is not None:
            ends = [f"{self.folder}/cable{end}" for end in (self.lan, 3 - self.lan)]
            args += ["-netdev", "dgram,id=lan,local.type=unix,remote.type=unix,"
                     f"local.path={ends[0]},remote.path={ends[1]}",
                     "-device", f"virtio-net-pci,netdev=lan,mac=52:54:00:00:01:0{self.lan}"]
        self.qemu = subprocess.Popen(self.command(args), stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                                     stderr=subprocess.PIPE, env=dict(os.environ, TMPDIR=self.folder))
        self.shell = socket.socket(socket.AF_UNIX)
        deadline = time.monotonic() + 20
        while True:
            try:
                self.shell.connect(path)
                return
            except OSError:
                if self.qemu.poll() is not None:
                    assert self.qemu.stderr
                    raise Failed("QEMU ended: " + self.qemu.stderr.read().decode()) from None
                if time.monotonic() > deadline:
                    raise
                time.sleep(0.1)

    def boot(self, seconds: float = BOOT_SECONDS) -> None:
        """Starts the VM and waits for its shell."""
        self.start()
        self.wait_up(seconds)

    def wait_up(self, seconds: float = BOOT_SECONDS) -> None:
        try:
            self._line(b"@up", time.monotonic() + seconds)
        except Failed as e:
            raise Failed(f"{self.name} did not boot: {e}\n{self.said()}") from None

    def wait_off(self, seconds: float) -> float:
        """Waits until the VM powers off or reboots; QEMU exits in both cases. Returns the seconds waited."""
        assert self.qemu
        began = time.monotonic()
        try:
            self.qemu.wait(seconds)
        except subprocess.TimeoutExpired:
            raise Failed(f"{self.name} is not down after {seconds:.0f} s\n{self.said()}") from None
        self.cut_power()
        return time.monotonic() - began

    def shut_down(self, how: str = "poweroff", seconds: float = 120) -> float:
        """Runs "systemctl poweroff" or "systemctl reboot". After a reboot, the caller must call boot()."""
        self._send(f"systemctl --no-block {how}", 60)  # the shell may be killed before it replies
        return self.wait_off(seconds)

    def cut_power(self) -> None:
        if self.shell:
            self.shell.close()
            self.shell = None
        if self.qemu:
            self.qemu.kill()
            self.qemu.wait()
            if self.qemu.stderr:
                self.qemu.stderr.close()
            self.qemu = None

    def said(self) -> str:
        """Returns the end of the console output."""
        if not os.path.exists(self.console):
            return "QEMU has not started"
        with open(self.console, errors="replace") as f:
            return f.read()[-2500:]

    # Commands in the guest

    def _more(self, deadline: float) -> bytes:
        assert self.shell
        left = deadline - time.monotonic()
        if left <= 0 or not select.select([self.shell], [], [], left)[0]:
            raise Failed("its shell does not answer")
        data = self.shell.recv(65536)
        if not data:
            raise Failed("it went down")
        return data

    def _line(self, start: bytes, deadline: float) -> tuple[int, bytes]:
        """Waits for the reply that begins with start. Returns the command's exit status and output."""
        data = b""
        while True:
            head = re.search(rb"(?:^|\n)" + start + rb" (\d+) (\d+)\n", data)
            if head and len(data) - head.end() >= int(head[2]):
                return int(head[1]), data[head.end():head.end() + int(head[2])]
            data += self._more(deadline)

    def _send(self, command: str, seconds: float) -> None:
        if not self.shell:
            raise Failed(f"{self.name} is switched off")
        self.number += 1
        line = f"{self.number} {seconds:.0f} {base64.b64encode(command.encode()).decode()}\n"
        self.shell.sendall(line.encode())

    def run(self, command: str, seconds: float = 60) -> tuple[int, str]:
        """Runs a bash command line. Returns its exit status and output."""
        self._send(command, seconds)
        # timeout(1) in the guest kills a command that takes too long, so a reply arrives even then.
        status, out = self._line(f"@{self.number}".encode(), time.monotonic() + seconds + 60)
        return status, out.decode(errors="replace").rstrip("\n")

    def sh(self, command: str, seconds: float = 60) -> str:
        """Like run(), but raises Failed unless the command succeeds. Returns the output."""
        status, out = self.run(command, seconds)
        if status != 0:
            why = f"took more than {seconds:.0f} s" if status in (124, 137) else f"exit status {status}"
            raise Failed(f"{self.name}: {command}\n{why}\n{out[-3000:]}")
        return out

    def until(self, command: str, seconds: float = 60, longest_pause: float = 0.5) -> str:
        """Repeats a command until it succeeds."""
        end = time.monotonic() + seconds
        while True:
            began = time.monotonic()
            status, out = self.run(command, 30)
            if status == 0:
                return out
            if time.monotonic() > end:
                raise Failed(f"{self.name}: not within {seconds:.0f} s: {command}\n{out[-3000:]}")
            # The command competes for the VM's only CPU with what it waits for.
            time.sleep(min(max(0.5, 2 * (time.monotonic() - began)), longest_pause))

    def connect_lan(self) -> str:
        """Configures this VM's end of the link to the other VM, and a host name. Returns its address."""
        address = f"192.168.77.{self.lan}"
        self.sh(f"""cat >/etc/network/interfaces.d/eth1 <<'END'
auto eth1
iface eth1 inet static
    address {address}/24
END
ifup eth1 && echo machine{self.lan} >/etc/hostname && hostname -F /etc/hostname""")
        return address

    # Requests from the host

    def get(self, port: int, path: str = "/", seconds: float = 5) -> str:
        """Sends an HTTP GET to one of the VM's PORTS and returns the body."""
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f"http://{self.loopback}:{self.ports[port]}{path}", timeout=seconds) as answer:
            return str(answer.read(), "utf-8")

    def answers(self, port: int, seconds: float = 60, each: float = 5) -> str:
        """Like get(), but retries until the port responds."""
        end = time.monotonic() + seconds
        while True:
            try:
                return self.get(port, seconds=each)
            except OSError as e:
                if time.monotonic() > end:
                    raise Failed(f"{self.name}: no answer from port {port} within {seconds:.0f} s: {e}") from None
                time.sleep(0.2)
