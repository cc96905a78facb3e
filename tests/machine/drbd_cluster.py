# SPDX-License-Identifier: Apache-2.0
"""A swarm of three managers for the cases with replicated volumes.

Two are VMs, because DRBD needs a kernel of its own, and a case may add more. The third runs no tasks, and is a node of
deploy/lab on this machine, so that it and the client commands need no emulation. The VMs are on the lab's switch."""
import contextlib
import json
import os
import socket
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Callable, Iterable, Iterator, Optional, TypeVar

import files
from machine import Failed, Machine, same
from machines import Machines

T = TypeVar("T")
LAB = f"machine{os.getpid()}"
SWITCH = ("nsenter", f"--net=/run/netns/swl-{LAB}-sw")
THIRD = "192.168.150.1"
IMAGES = "/var/lib/swarm/replicated"


def wait_for(what: str, check: Callable[[], Optional[T]], seconds: float = 180) -> T:
    """Repeats check() until it returns a true value without raising Failed."""
    end, why = time.monotonic() + seconds, ""
    while time.monotonic() < end:
        try:
            result = check()
            if result:
                return result
        except Failed as e:
            why = f": {e}"
        time.sleep(0.3)
    raise Failed(f"not within {seconds:.0f} s: {what}{why}")


def host(*command: str, seconds: float = 120, text: str = "") -> str:
    done = subprocess.run(command, input=text, capture_output=True, text=True, timeout=seconds, check=False)
    if done.returncode != 0:
        raise Failed(f"{' '.join(command)}\n{done.stdout[-1000:]}{done.stderr[-2000:]}")
    return done.stdout.strip()


class Node(Machine):
    """A VM on the lab's switch, with a second disk for the copies."""
    address = ""

    def command(self, args: list[str]) -> list[str]:
        return [*SWITCH, *args, "-m", "512",
                "-qmp", f"unix:{self.disk}.qmp,server=on,wait=off",
                "-drive", f"file={self.disk}.data,format=raw,if=none,id=data,cache=unsafe",
                "-device", "virtio-blk-pci,drive=data",
                "-netdev", f"tap,id=lab,ifname={self.name},script=no,downscript=no",
                "-device", f"virtio-net-pci,netdev=lab,mac=52:54:00:00:02:{self.address.split('.')[3]}"]

    def monitor(self, command: str) -> None:
        """Runs a command of QEMU's monitor that prints nothing when it succeeds."""
        with socket.socket(socket.AF_UNIX) as s, s.makefile("r") as lines:
            s.settimeout(30)
            s.connect(f"{self.disk}.qmp")
            for request in ({"execute": "qmp_capabilities"},
                            {"execute": "human-monitor-command", "arguments": {"command-line": command}}):
                s.sendall(json.dumps(request).encode())
                reply = next(r for r in map(json.loads, lines) if "return" in r or "error" in r)
                assert reply.get("return") in ({}, ""), reply

    def fail_disk(self) -> None:
        """All I/O to the disk of the copies fails until the next boot."""
        self.monitor("drive_del data")

    def image(self, volume: str) -> str:
        return self.sh(f"grep -lx {volume} {IMAGES}/*/name").removesuffix("name") + "data.img"

    def mount_point(self, volume: str) -> str:
        return f"/run/swarm/replicated/{self.image(volume).split('/')[-2]}/mnt"

    def wait_frozen(self) -> None:
        self.until("grep 'ro:Primary.* s-' /proc/drbd")


class Cluster:
    def __init__(self, machines: Machines) -> None:
        self.machines = machines
        self.programs = f"{machines.folder}/native/usr/bin"
        self.nodes: list[Node] = []
        self.socket = ""

    def lab(self, *args: str) -> str:
        return host("env", f"LAB={LAB}", f"SWARM_BIN={self.programs}", f"{files.TOP}/deploy/lab/lab", *args)

    def swarm(self, *args: str, seconds: float = 120, text: str = "") -> str:
        return host(f"{self.programs}/swarm", "-H", f"unix://{self.socket}", *args, seconds=seconds, text=text)

    def each(self, action: Callable[[Node], T], nodes: Optional[Iterable[Node]] = None) -> list[T]:
        """Runs action for the VMs in parallel."""
        with ThreadPoolExecutor() as pool:
            return list(pool.map(action, nodes or self.nodes))

    def start(self, more: Optional[dict[str, str]], file_systems: Iterable[str]) -> None:
        machines = self.machines
        if machines.installed is None:
            machines.end(machines.with_package())
        template = machines.template(machines.default.system, more) if more else None
        os.chmod(machines.folder, 0o711)  # the lab's manager may run as another user
        host("dpkg-deb", "-x", machines.packages.current("amd64"), f"{machines.folder}/native")
        self.lab("up", "1")
        self.socket = self.lab("sock", "1")
        self.swarm("node", "update", "--availability", "pause", "node1")
        for number, kind in enumerate(file_systems, 11):
            node = machines.create(Node, machines.installed, None, template)
            node.address = f"192.168.150.{number}"
            host("truncate", "--size", "2G", f"{node.disk}.data")
            host(f"mkfs.{kind}", "-q", f"{node.disk}.data")
            host(*SWITCH, "ip", "tuntap", "add", node.name, "mode", "tap")
            host(*SWITCH, "ip", "link", "set", node.name, "master", "br0", "up")
            self.nodes.append(node)
        self.boot()
        self.each(self._join)
        self.wait_managers()

    def boot(self) -> None:
        """Boots the VMs that are off. QEMU ends with the thread that has started it, so each() cannot do this."""
        off = [node for node in self.nodes if not node.qemu]
        for node in off:
            node.start()
        for node in off:
            node.wait_up()

    def _join(self, node: Node) -> None:
        node.sh(f"""set -e
printf 'auto eth1\\niface eth1 inet static\\naddress {node.address}/24\\n' >/etc/network/interfaces.d/eth1
echo '/dev/vdc {IMAGES} auto defaults,X-mount.mkdir 0 0' >>/etc/fstab
echo {node.name} >/etc/hostname
ifup eth1; mount {IMAGES}; hostname {node.name}; systemctl restart swarmd
swarm join --advertise-addr {node.address} --token {self.swarm("join-token", "-q", "manager")} {THIRD}:2377
swarm load -i /files/web.tar; sync""", 300)

    def wait_managers(self) -> None:
        def ready() -> bool:
            states = self.swarm("node", "ls", "--format", "{{.Status}} {{.ManagerStatus}}").splitlines()
            return sorted(states) == ["Ready Leader"] + ["Ready Reachable"] * len(self.nodes)
        wait_for("all managers", ready)

    def partition(self, *pairs: tuple[str, str]) -> None:
        """Drops the packets between each pair of addresses at the switch, and no others."""
        rules = "".join(f"ip saddr {a} ip daddr {b} drop; ip saddr {b} ip daddr {a} drop; " for a, b in pairs)
        host(*SWITCH, "nft", "-f", "-", text="add table bridge cut\ndelete table bridge cut\n"
             f"table bridge cut {{\nchain c {{ type filter hook forward priority 0; {rules}}}\n}}\n")

    def service(self, name: str, volume: str, size: str, script: str, *options: str) -> None:
        """Creates a service that runs a shell script, with a replicated volume at /data."""
        self.swarm("service", "create", "--detach", "--no-resolve-image", "--name", name, *options, "--mount",
                   f"source={volume},target=/data,volume-driver=replicated,volume-opt=size={size}",
                   "web:1", "sh", "-c", script)

    def volume(self, name: str) -> Any:
        return json.loads(host("curl", "-sSf", "-m", "10", "--unix-socket", self.socket,
                               f"http://swarm/replicated-volumes/{name}"))

    def wait_state(self, name: str, state: str = "protected", primary: Optional[Node] = None) -> tuple[Node, Node]:
        """Returns the primary and the standby, or another VM if there is no standby."""
        def reached() -> tuple[Node, Node]:
            v = self.volume(name)
            if v["State"] != state or (primary and v["Primary"]["Hostname"] != primary.name):
                raise Failed(json.dumps(v))
            order = [(v.get(role) or {}).get("Hostname") for role in ("Primary", "Standby")]
            nodes = sorted(self.nodes, key=lambda n: (order + [n.name]).index(n.name))
            return nodes[0], nodes[1]
        return wait_for(f"volume {name} is {state}", reached)

    def compare_copies(self, name: str) -> None:
        """Both images have the same bytes, still have all their space, and are written synchronously."""
        primary, standby = self.wait_state(name)
        at = primary.mount_point(name)
        primary.sh(f"fsfreeze --freeze {at}", 120)
        sums = self.each(lambda n: n.sh(
            f"set -e -o pipefail; f={n.image(name)}; (($(stat -c '%b * %B >= %s' $f)))\n"
            "[[ $(lsattr -l $f) = *Synchronous_Updates* ]]; dd if=$f bs=1M iflag=direct status=none | cksum",
            300), (primary, standby))
        primary.sh(f"fsfreeze --unfreeze {at}")
        same(sums[0], sums[1], f"the image of {name} on {primary.name}")


@contextlib.contextmanager
def cluster(machines: Machines, more: Optional[dict[str, str]] = None,
            file_systems: Iterable[str] = ("ext4", "ext4")) -> Iterator[Cluster]:
    """more: as for Machines.template(). file_systems: that of the copies, for each VM."""
    c = Cluster(machines)
    try:
        c.start(more, file_systems)
        yield c
    except (Failed, AssertionError):
        print(machines.report(), flush=True)  # the VMs end together with the lab
        raise
    finally:
        for node in c.nodes:
            machines.end(node)
            os.unlink(f"{node.disk}.data")
        c.lab("down")
