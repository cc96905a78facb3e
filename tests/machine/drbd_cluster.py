# SPDX-License-Identifier: Apache-2.0
"""A swarm for the cases with replicated volumes.

The nodes with copies are VMs, because DRBD needs a kernel of its own. A further manager runs no tasks, and is a node of
deploy/lab on this machine, so that it and the client commands need no emulation. The VMs are on the lab's switch."""
import contextlib
import http.client
import itertools
import json
import os
import socket
import subprocess
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import Any, Callable, Iterable, Iterator, Optional, TypeVar

import files
from drbd_host import CLIENT_NETNS, LAB, SWITCH, THIRD, attempt, host, wait_for
from drbd_node import Hardware, Node, RestoredNode, SavedVm
from machine import Failed, Template, same
from machines import Machines

T = TypeVar("T")
BLOCK = 4096
SSH_OPTIONS = ("-F none -oUserKnownHostsFile=/dev/null -oStrictHostKeyChecking=accept-new -oIdentitiesOnly=yes "
               "-oLogLevel=ERROR -oKexAlgorithms=curve25519-sha256")


@dataclass(frozen=True)
class Options:
    files: dict[str, str] = field(default_factory=dict)  # as "more" of Machines.template()
    file_systems: tuple[str, ...] = ("ext4", "ext4")  # that of the copies, for each VM
    role: str = "manager"  # of the VMs
    restored: bool = False  # the VMs are RestoredNodes
    earlier: str = ""  # a package to start with instead of the current one; needs "restored"
    managers: int = 1  # in the lab
    hardware: Hardware = Hardware()


_saved_vms: dict[str, SavedVm] = {}  # the clusters of one run share them


class Cluster:
    def __init__(self, machines: Machines, options: Options) -> None:
        self.machines, self.options = machines, options
        self.programs = f"{machines.folder}/native/usr/bin"
        self.nodes: list[Node] = []
        self.volumes: set[str] = set()  # for report()
        self.socket = ""
        self._numbers = itertools.count(11)  # for the addresses of the VMs
        self._template: Optional[Template] = None
        self._saved: Optional[SavedVm] = None

    # Commands

    def lab(self, *args: str, env: Iterable[str] = ()) -> str:
        return host("env", *env, f"LAB={LAB}", f"SWARM_BIN={self.programs}", f"{files.TOP}/deploy/lab/lab", *args)

    def command(self, *args: str) -> list[str]:
        return [f"{self.programs}/swarm", "-H", f"unix://{self.socket}", *args]

    def swarm(self, *args: str, seconds: float = 120, text: str = "") -> str:
        return host(*self.command(*args), seconds=seconds, text=text)

    def attempt(self, *args: str, seconds: float = 120) -> tuple[int, str]:
        """Like swarm(), but returns the exit status and all output."""
        done = attempt(*self.command(*args), seconds=seconds)
        return done.returncode, done.stdout + done.stderr

    def allow_ssh(self, node: Node) -> None:
        """Lets attempt_with_ssh() log in as root, until the VM is switched off."""
        folder = f"{self.machines.folder}/ssh"
        if not os.path.exists(folder):
            os.mkdir(folder)
            host("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", f"{folder}/key")
            host("install", "/dev/stdin", f"{folder}/ssh",
                 text=f'#!/bin/sh\nexec /usr/bin/ssh {SSH_OPTIONS} -i {folder}/key "$@"\n')
        with open(f"{folder}/key.pub") as key:
            node.sh(f"mkdir -p /root/.ssh && echo '{key.read()}' >/root/.ssh/authorized_keys && systemctl start ssh")

    def attempt_with_ssh(self, *args: str) -> tuple[int, str]:
        """Like attempt(), but on the lab's client, which can reach the VMs."""
        done = attempt("nsenter", f"--net={CLIENT_NETNS}", "env", f"PATH={self.machines.folder}/ssh:/usr/bin",
                       *self.command(*args), seconds=400)
        return done.returncode, done.stdout + done.stderr

    def each(self, action: Callable[[Node], T], nodes: Optional[Iterable[Node]] = None) -> list[T]:
        """Runs action for the VMs in parallel."""
        with ThreadPoolExecutor() as pool:
            return list(pool.map(action, self.nodes if nodes is None else nodes))

    # Nodes

    def start(self) -> None:
        machines, options = self.machines, self.options
        os.chmod(machines.folder, 0o711)  # the lab's manager may run as another user
        self._unpack(options.earlier or machines.packages.current("amd64"))
        self.lab("up", str(options.managers), "--managers", str(options.managers))
        self.socket = self.lab("sock", "1")
        for number in range(1, options.managers + 1):
            self.swarm("node", "update", "--availability", "pause", f"node{number}")
        if options.restored:
            self._saved = self._saved_vm()
        else:
            if machines.installed is None:
                machines.end(machines.with_package())
            self._template = machines.template(machines.default.system, options.files) if options.files else None
        self.add_nodes(*options.file_systems)

    def _unpack(self, package: str) -> None:
        host("dpkg-deb", "-x", package, f"{self.machines.folder}/native")

    def _saved_vm(self) -> SavedVm:
        machines, options = self.machines, self.options
        key = repr((machines.folder, options.files, options.earlier, options.hardware))
        if key not in _saved_vms:
            template = machines.template(machines.default.system, options.files)
            disk = machines.prepared_disk(template, options.earlier or machines.packages.current("amd64"))
            node = machines.create(RestoredNode, disk, None, template)
            node.attach(10, "ext4", options.hardware)
            try:
                _saved_vms[key] = node.save()
            finally:
                machines.end(node)
                node.data.remove()
        return _saved_vms[key]

    def _create_node(self) -> Node:
        if not self._saved:
            return self.machines.create(Node, self.machines.installed, None, self._template)
        node = self.machines.create(RestoredNode, None, None, self._saved.template)
        node.saved = self._saved
        return node

    def add_machines(self, *file_systems: str) -> list[Node]:
        """Boots further VMs, which are in no swarm."""
        new = [self._create_node() for _ in file_systems]
        for node, file_system in zip(new, file_systems):
            node.attach(next(self._numbers), file_system, self.options.hardware)
            self.nodes.append(node)
        self.boot(*new)
        self.each(lambda node: node.configure(), new)
        return new

    def add_nodes(self, *file_systems: str) -> list[Node]:
        def join(node: Node) -> None:
            node.sh(f"swarm join --advertise-addr {node.address} --token {token} {THIRD}:2377 && sync", 300)

        token = self.swarm("join-token", "-q", self.options.role)
        new = self.add_machines(*file_systems)
        self.each(join, new)
        self.wait_ready(*new)
        return new

    def remove_node(self, node: Node) -> None:
        """Removes a node from the swarm, and deletes its VM."""
        self.swarm("node", "rm", "--force", node.name)
        self.nodes.remove(node)
        self.machines.end(node)
        node.data.remove()

    def boot(self, *nodes: Node) -> None:
        """Boots those of the nodes that are off; by default, of all."""
        off = [node for node in nodes or self.nodes if not node.qemu]
        for node in off:
            node.start()  # QEMU ends with the thread that has started it, so each() cannot do this
        self.each(lambda node: node.wait_up(), off)

    def wait_ready(self, *nodes: Node) -> None:
        """Waits until the nodes, by default all, are ready, and reachable if they are managers."""
        def ready() -> bool:
            lines = self.swarm("node", "ls", "--format", "{{.Hostname}} {{.Status}} {{.ManagerStatus}}").splitlines()
            states = {name: state for name, *state in map(str.split, lines)}
            return all(states.get(name) in (["Ready"], ["Ready", "Leader"], ["Ready", "Reachable"]) for name in names)

        names = ["node1", *(node.name for node in nodes or self.nodes)]
        wait_for(f"{' '.join(names)} are ready", ready)

    def upgrade_manager(self) -> None:
        """Replaces Options.earlier with the current package on the lab's manager."""
        self.lab("kill", "1", "all")
        self._unpack(self.machines.packages.current("amd64"))
        self.lab("start", "1")
        self.wait_ready()

    def version(self, name: str) -> str:
        """Returns the version that a node has reported."""
        return str(self.get(f"/nodes/{name}")["Description"]["Engine"]["EngineVersion"])

    def upgrade_node(self, node: Node) -> None:
        """Upgrades a VM, after upgrade_manager(). It has the earlier package again after a power cut."""
        node.sh("dpkg -i /files/swarmd.deb", 600)
        wait_for(f"{node.name} is upgraded", lambda: self.version(node.name) == self.version("node1"))

    def skew_manager(self, seconds: int) -> None:
        """Restarts the lab's manager with a wall clock that is ahead."""
        library = f"{self.machines.folder}/skew.so"
        host("gcc", "-shared", "-fPIC", "-O1", "-o", library, f"{files.TOP}/tests/helpers/skew.c")
        self.lab("kill", "1", "all")
        self.lab("start", "1", env=(f"LD_PRELOAD={library}", f"SWARM_TEST_SKEW_S={seconds}"))

    # The network

    def partition(self, *pairs: tuple[str, str], overlay: bool = False) -> None:
        """Drops the packets between each pair of addresses at the switch, and no others.

        overlay: also drops the overlay's packets between all nodes."""
        rules = "".join(f"ip saddr {a} ip daddr {b} drop; ip saddr {b} ip daddr {a} drop; " for a, b in pairs)
        rules += "ip protocol udp drop; " if overlay else ""
        host(*SWITCH, "nft", "-f", "-", text="add table bridge cut\ndelete table bridge cut\n"
             f"table bridge cut {{\nchain c {{ type filter hook forward priority 0; {rules}}}\n}}\n")

    def isolate(self, node: Node) -> None:
        self.partition((node.address, THIRD), *((node.address, n.address) for n in self.nodes if n is not node))

    def limit_links(self, rate: str) -> None:
        """Limits what each VM receives. rate: as for tc(8)."""
        for node in self.nodes:
            host(*SWITCH, "tc", "qdisc", "add", "dev", node.name, "root", "tbf", "rate", rate, "burst", "16k",
                 "latency", "100ms")

    # Volumes

    def service(self, name: str, volume: str, size: str, script: str, *options: str, target: str = "/data") -> None:
        """Creates a service that runs a shell script, with a replicated volume at target."""
        self.swarm("service", "create", "--detach", "--no-resolve-image", "--name", name, *options, "--mount",
                   f"source={volume},target={target},volume-driver=replicated,volume-opt=size={size}",
                   "web:1", "sh", "-c", script)

    def volume(self, name: str) -> Any:
        self.volumes.add(name)
        return self.get(f"/replicated-volumes/{name}")

    def get(self, path: str) -> Any:
        try:
            with contextlib.closing(http.client.HTTPConnection("swarm")) as connection:
                connection.sock = socket.socket(socket.AF_UNIX)
                connection.sock.settimeout(10)
                connection.sock.connect(self.socket)
                connection.request("GET", path)
                reply = connection.getresponse()
                body = reply.read().decode()
        except (OSError, http.client.HTTPException) as e:
            raise Failed(f"{path}: {e!r}") from None
        if reply.status != 200:
            raise Failed(f"{path}: {body}")
        return json.loads(body)

    def roles(self, volume: Any) -> list[Node]:
        """Returns the primary, the standby and the other VMs, for a result of volume()."""
        order = [(volume.get(role) or {}).get("Hostname") for role in ("Primary", "Standby")]
        return sorted(self.nodes, key=lambda n: (order + [n.name]).index(n.name))

    def wait_volume(self, name: str, what: str, check: Callable[[Any], object], seconds: float = 180) -> Any:
        """Returns the first result of volume() that passes the check."""
        def reached() -> Any:
            volume = self.volume(name)
            if not check(volume):
                raise Failed(json.dumps(volume))
            return volume
        return wait_for(f"volume {name} {what}", reached, seconds)

    def wait_state(self, name: str, state: str = "protected", primary: Optional[Node] = None,
                   seconds: float = 180) -> tuple[Node, Node]:
        """Returns the primary and the standby, or another VM if there is no standby."""
        volume = self.wait_volume(name, f"is {state}" + (f" on {primary.name}" if primary else ""),
                                  lambda v: v["State"] == state and primary in (None, self.roles(v)[0]), seconds)
        first, second, *_ = self.roles(volume)
        return first, second

    def differing_blocks(self, volume: Any) -> set[int]:
        """Compares the two copies of a result of volume(), as a power cut would leave them.

        The volume may be in use. A block that is being written differs only for a moment, so only those count that
        differ each time."""
        def read(node: Node) -> bytes:
            with open(node.durable_image(volume["ID"]), "rb") as f:
                return f.read()

        differing: set[int] = set()
        for repetition in range(5):
            time.sleep(repetition / 2)
            one, two = self.each(read, self.roles(volume)[:2])
            assert min(len(one), len(two)) >= volume["Size"], (len(one), len(two), volume)
            now = {at // BLOCK for at in range(0, len(one), BLOCK) if one[at:at + BLOCK] != two[at:at + BLOCK]}
            differing = differing & now if repetition else now
            if not differing:
                break
        return differing

    def compare_copies(self, name: str) -> None:
        """Both images have the same bytes, still have all their space, and are written synchronously."""
        primary, standby = pair = self.wait_state(name)
        volume = self.volume(name)
        image = primary.image(name)
        self.each(lambda n: n.sh(f"(($(stat -c '%b * %B >= %s' {image}))) && lsattr -l {image} | grep Synchronous_Up"),
                  pair)
        if primary.file_system == standby.file_system == "ext4":
            differing = self.differing_blocks(volume)
            assert not differing, f"{name} is protected, but {len(differing)} blocks differ: {sorted(differing)[:20]}"
            return
        # Only a kernel can replay the log of XFS.
        at = primary.mount_point(name)
        primary.sh(f"fsfreeze --freeze {at}", 120)
        sums = self.each(lambda n: n.sh(f"set -o pipefail; dd if={image} bs=1M iflag=direct status=none | cksum", 300),
                         pair)
        primary.sh(f"fsfreeze --unfreeze {at}")
        same(sums[0], sums[1], f"the image of {name} on {primary.name}")

    def report(self) -> str:
        parts = []
        for name in sorted(self.volumes):
            with contextlib.suppress(Failed):
                parts.append(json.dumps(self.volume(name)))
        with contextlib.suppress(Failed, subprocess.SubprocessError):
            parts.append(self.swarm("node", "ls", seconds=20))
            parts.append(self.swarm("service", "ps", "--no-trunc", *self.swarm("service", "ls", "-q").split()))
        with contextlib.suppress(Failed):
            parts.append("--- node1:\n" + host("tail", "-n", "40", self.lab("log", "1")))
        return "\n".join(parts + self.each(lambda node: f"--- {node.name}:\n{node.report()}"))


@contextlib.contextmanager
def cluster(machines: Machines, options: Options = Options()) -> Iterator[Cluster]:
    c = Cluster(machines, options)
    try:
        c.start()
        yield c
    except (Failed, AssertionError, subprocess.SubprocessError):
        print(c.report(), flush=True)  # the VMs end together with the lab
        raise
    finally:
        for node in c.nodes:
            machines.end(node)
            node.data.remove()
        c.lab("down")


def run_scenarios(scenarios: dict[str, T], play: Callable[[T], None]) -> None:
    """Plays those that SWARM_SCENARIOS names, or all. If one fails, the others still run."""
    names, failed = os.environ.get("SWARM_SCENARIOS", "").split() or list(scenarios), []
    assert set(names) <= set(scenarios), f"the scenarios are: {' '.join(scenarios)}"
    for name in names:
        began = time.monotonic()
        try:
            play(scenarios[name])
        except Exception:
            print(traceback.format_exc())
            failed.append(name)
        print(f"{name}: {'FAILED' if name in failed else 'passed'} ({time.monotonic() - began:.0f} s)", flush=True)
    assert not failed, " ".join(failed)
