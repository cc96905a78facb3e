# SPDX-License-Identifier: Apache-2.0
"""A laptop that reaches three managers, and a server with dockerd, by SSH.

The relay between them has a round trip of 80 ms, 20 Mbit/s up and 100 Mbit/s down. The laptop's current context has
failover. Without ControlPersist in its SSH configuration, only swarm keeps its login for the next command."""
import contextlib
import os
import pathlib
import shlex
import shutil
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator

from engines import DOCKERD, Docker, emit
from helpers.cli import BIN
from helpers.inside import Netns
from helpers.lab import Lab, wait_for
from helpers.project_folder import write
from helpers.slow_link import Link
from helpers.sshd import Servers
from helpers.third_party import tool

PEER_HOST = "docker-host"
PEERS = {"rsync": "rsync and Compose", "compose": "docker compose over ssh://"}
UNITS = {"live": "s", "exit": "s", "round_trips": "round trips", "sent": "kB"}
COMMAND_SECONDS = 600
Figures = dict[str, float]  # by the keys of UNITS


def start_peer(stack: contextlib.ExitStack) -> Docker | None:
    is_wanted = os.path.exists(DOCKERD) and shutil.which("rsync") and os.environ.get("BENCH_PEER") != "0"
    return stack.enter_context(Docker("deploy-peer", swarm=False)) if is_wanted else None


class Laptop:
    """The SSH servers, the link to them, and the laptop's files. All exist until stack is closed."""

    def __init__(self, stack: contextlib.ExitStack, lab: Lab, docker: Docker | None = None):
        self.home = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))
        self.lab, self.docker = lab, docker
        self.env = {"PATH": f"{self.home}/bin:{BIN}:/usr/bin:/bin", "HOME": str(self.home), "COMPOSE_BAKE": "false",
                    "DOCKER_CONFIG": f"{self.home}/docker"}
        remote_env = {**self.env, "DOCKER_CONFIG": f"{self.home}/remote-docker"}
        self.servers = Servers(stack, "MaxSessions 200\nMaxStartups 200\nSetEnv "  # Compose exceeds the defaults
                               + " ".join(f"{key}={value}" for key, value in remote_env.items()) + "\n")
        self.link = stack.enter_context(Link(0.08, up_bits=20e6, down_bits=100e6))
        ssh = shlex.join([shutil.which("ssh") or "ssh", "-F", f"{self.home}/ssh_config", *self.servers.client_options])
        write(self.home, {"bin/ssh": f'#!/bin/sh\nexec {ssh} "$@"\n'})
        (self.home / "bin/ssh").chmod(0o755)
        self.hosts = ""
        for node in (1, 2, 3):
            holder = int(pathlib.Path(f"/run/swarm-lab/{lab.name}/{node}/holder").read_text())
            self.add_server(lab.ip(node), holder, lab.sock(node))
        if docker:
            (self.home / "bin/compose").symlink_to(tool("docker-compose"))
            self.add_server(PEER_HOST, docker.daemon.pid, docker.sock(1))
        self.set_persist(False)
        self.run(f"swarm context create far --failover --docker host=ssh://root@{lab.ip(1)}/run/swarm/swarm.sock")
        self.env["DOCKER_CONTEXT"] = "far"

    def network(self) -> Netns:
        return Netns(name=f"swl-{self.lab.name}-client")

    def add_server(self, host: str, pid: int, api_socket: str) -> None:
        def connect() -> socket.socket:
            with contextlib.suppress(OSError), Netns(pid):
                return socket.create_connection(("127.0.0.1", 22), 10)
            closed, other = socket.socketpair()  # the node is down
            other.close()
            return closed

        self.servers.start(pid, api_socket)
        wait_for("sshd", lambda: " 00000000:0016 " in pathlib.Path(f"/proc/{pid}/net/tcp").read_text())
        with self.network():
            listener = socket.create_server(("127.0.0.1", 0))
        self.link.relay(listener, connect)
        self.hosts += f"Host {host}\nHostName 127.0.0.1\nPort {listener.getsockname()[1]}\n"

    def set_persist(self, persists: bool) -> None:
        """The control masters end with the link."""
        sharing = f"ControlMaster auto\nControlPath {self.home}/%p\nControlPersist 10m\n" if persists else ""
        # No other name is looked up.
        write(self.home, {"ssh_config": sharing + self.hosts + "Host *\nHostName 127.0.0.1\nPort 1\n"})

    @contextlib.contextmanager
    def without_delay(self) -> Iterator[None]:
        """For commands that are not measured."""
        link = self.link
        before = link.round_trip_seconds, link.up.bytes_per_second
        link.round_trip_seconds, link.up.bytes_per_second = 0, float("inf")
        yield
        link.round_trip_seconds, link.up.bytes_per_second = before

    @contextlib.contextmanager
    def running(self, command: str, folder: pathlib.Path | None = None) -> Iterator[subprocess.Popen[bytes]]:
        """Waits for the command after the block."""
        with tempfile.TemporaryFile("w+") as output:
            with self.network():
                process = subprocess.Popen(["timeout", str(COMMAND_SECONDS), "sh", "-ec", command], env=self.env,
                                           cwd=folder or self.home, stdin=subprocess.DEVNULL, stdout=output,
                                           stderr=output)
            with process:
                try:
                    yield process
                except BaseException:
                    process.terminate()
                    raise
            if process.returncode != 0:
                output.seek(0)
                raise RuntimeError(f"{command} failed:\n{output.read()[-2000:]}")

    def run(self, command: str, folder: pathlib.Path | None = None) -> None:
        with self.running(command, folder):
            pass

    def measure(self, command: str, folder: pathlib.Path, is_new: Callable[[], bool] | None) -> Figures:
        """is_new makes one request to the site, without passing the link. It is None if nothing changes."""
        link, live = self.link, None
        trips, sent, began = link.round_trips, link.up.total_bytes, time.monotonic()

        def is_live() -> bool:
            nonlocal live
            live = (live or time.monotonic() - began) if is_new and is_new() else None
            return live is not None

        with self.running(command, folder) as process:
            while process.poll() is None:  # "timeout" ends it
                asked = time.monotonic()
                is_live()
                time.sleep(min(max(0.02, 2 * (time.monotonic() - asked)), 0.1))
            figures = {"exit": time.monotonic() - began, "round_trips": link.round_trips - trips,
                       "sent": (link.up.total_bytes - sent) / 1000}
        if is_new:
            wait_for(f"the new version after {command}", is_live, 60, every=0.02)
        return {"live": live or figures["exit"], **figures}


def report(bench: str, step: str, suffix: str, figures: dict[str, Figures]) -> None:
    """figures has "swarm", and keys of PEERS."""
    for figure, unit in UNITS.items():
        metric, value = f"{step}_{figure}{suffix}", figures["swarm"][figure]
        if len(figures) == 1:
            emit(bench, metric, value, unit)
        for peer in (peer for peer in PEERS if peer in figures):
            emit(bench, f"{metric}_to_{peer}", value, unit, PEERS[peer], figures[peer][figure])
