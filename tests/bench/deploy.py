# SPDX-License-Identifier: Apache-2.0
"""Changing a project and deploying it from a distant laptop, beside two ways of using Docker Compose.

The laptop reaches all servers by SSH, over a relay with a round trip of 80 ms, 20 Mbit/s up and 100 Mbit/s down. swarm
has three managers, and a context with failover. The peers share one dockerd. "rsync" copies the project to the server
and runs Compose there; "compose" runs on the laptop with an ssh:// host, and only its mounted directory is copied.
Compose does not notice a changed mount, so it is told to recreate that container. All steps run without and then with
ControlPersist in the laptop's SSH configuration. Without it, only swarm keeps its login for the next command.

A metric is STEP_FIGURE, then _persist in the second mode, and then _to_PEER if there are peers:
- live: until the site has begun to answer only with the new version; for a step that changes nothing, the same as exit
- exit: until the command has ended
- round_trips: the longest chain of them until then; polling and long uploads lengthen it
- sent: the data from the laptop

Environment variables, with their defaults:
- DEPLOY_STEPS (all): names from STEPS, separated by blanks
- DEPLOY_PERSIST (no yes): the modes
- DEPLOY_CONTEXT_MB (50): the size of the build context"""
import contextlib
import dataclasses
import http.client
import json
import os
import pathlib
import random
import shlex
import shutil
import socket
import string
import subprocess
import tempfile
import time

from engines import DOCKERD, Docker, emit
from helpers.cli import BIN
from helpers.inside import Netns
from helpers.lab import make_lab, wait_for
from helpers.project_folder import write
from helpers.slow_link import Link
from helpers.third_party import tool
from sshd import Servers

CONTEXT_MB = int(os.environ.get("DEPLOY_CONTEXT_MB", "50"))
PEER_HOST = "docker-host"
PORTS = {"swarm": 8081, "rsync": 8082, "compose": 8083}
PEERS = {"rsync": "rsync and Compose", "compose": "docker compose over ssh://"}
UNITS = {"live": "s", "exit": "s", "round_trips": "round trips", "sent": "kB"}
COMMAND_SECONDS = 600
PAUSE_SECONDS = 6  # between two deploys; longer than the period in which an update is monitored
IDLE = ["sh", "-c", "trap exit TERM; sleep 100000 & wait"]
SITE = ["sh", "-c", "trap exit TERM; mkdir -p /site; cat /app/version /conf/version >/site/index.html; "
                    "httpd -f -h /site & wait"]


@dataclasses.dataclass(frozen=True)
class Project:
    services: int = 3
    slow_builds: bool = False  # three services are built, and each build has a step of three seconds
    replicas: int = 1  # of the site, which then has a health check; the peers always run one
    mount_mb: int = 0


@dataclasses.dataclass(frozen=True)
class Step:
    project: Project = Project()
    changes: tuple[str, ...] = ()  # the directories whose file "version" changes
    new_times: bool = False  # of all files in the build context, as in a fresh checkout


STEPS = {
    "first": Step(changes=("web",)),
    "nothing_3": Step(),
    "code_3": Step(changes=("web",)),
    "checkout": Step(changes=("web",), new_times=True),
    "nothing_30": Step(Project(services=30)),
    "code_30": Step(Project(services=30), ("web",)),
    "three_dockerfiles": Step(Project(slow_builds=True), ("web", "s1", "s2")),
    "replicas": Step(Project(replicas=3), ("web",)),
    "mount_nothing": Step(Project(mount_mb=10)),
    "mount_file": Step(Project(mount_mb=10), ("conf",)),
}


def write_sources(folder: pathlib.Path, megabytes: int) -> None:
    """Files of 10 kB that gzip reduces to about a third. They differ between folders, so that no cache has them."""
    if folder.exists():
        return
    generator = random.Random(str(folder))
    names = ["".join(generator.choices(string.ascii_lowercase, k=9)) for _ in range(200)]
    write(folder, {f"package{i // 50}/file{i}.txt": " ".join(generator.choices(names, k=1000))
                   for i in range(100 * megabytes)})


def write_project(folder: pathlib.Path, project: Project, name: str) -> None:
    web: dict[str, object] = {"build": "web", "ports": [f"{PORTS[name]}:80"], "volumes": ["${CONF:-./conf}:/conf:ro"]}
    services = {"web": web, **{f"s{i}": {"image": "busybox:1", "command": IDLE} for i in range(1, project.services)}}
    for built in ("web", "s1", "s2") if project.slow_builds else ("web",):
        compile_step = f"RUN sleep 3 && touch /{built}\n" if project.slow_builds else ""
        write(folder, {f"{built}/Dockerfile": f"FROM busybox:1\nCOPY . /app\n{compile_step}CMD {json.dumps(SITE)}\n"})
        if built != "web":
            services[built] = {"build": built, "command": IDLE}
    if project.replicas > 1:
        web["healthcheck"] = {"test": "wget -q -O /dev/null 127.0.0.1", "interval": "2s", "start_period": "30s"}
        web["deploy"] = {"replicas": project.replicas if name == "swarm" else 1}
    write_sources(folder / "web/src", CONTEXT_MB)
    write_sources(folder / "conf/static", project.mount_mb)
    write(folder, {"compose.yaml": json.dumps({"services": services})})


class Laptop:
    """The servers, the link to them, and the laptop's files. All exist until stack is closed."""

    def __init__(self, stack: contextlib.ExitStack):
        self.home = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))
        self.lab = make_lab("deploy", 3)
        stack.callback(self.lab.down)
        self.docker = None
        if os.path.exists(DOCKERD) and shutil.which("rsync") and os.environ.get("BENCH_PEER") != "0":
            self.docker = stack.enter_context(Docker("deploy-peer", swarm=False))
        self.tools = ["swarm", *PEERS] if self.docker else ["swarm"]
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
            holder = int(pathlib.Path(f"/run/swarm-lab/{self.lab.name}/{node}/holder").read_text())
            self.add_server(self.lab.ip(node), holder, self.lab.sock(node))
        if self.docker:
            (self.home / "bin/compose").symlink_to(tool("docker-compose"))
            self.add_server(PEER_HOST, self.docker.daemon.pid, self.docker.sock(1))
        self.set_persist(False)
        self.run(f"swarm context create far --failover --docker host=ssh://root@{self.lab.ip(1)}/run/swarm/swarm.sock")

    def network(self) -> Netns:
        return Netns(name=f"swl-{self.lab.name}-client")

    def add_server(self, host: str, pid: int, api_socket: str) -> None:
        def connect() -> socket.socket:
            with Netns(pid):
                return socket.create_connection(("127.0.0.1", 22), 10)

        self.servers.start(pid, api_socket)
        wait_for("sshd", lambda: " 00000000:0016 " in pathlib.Path(f"/proc/{pid}/net/tcp").read_text())
        with self.network():
            listener = socket.create_server(("127.0.0.1", 0))
        self.link.relay(listener, connect)
        self.hosts += f"Host {host}\nHostName 127.0.0.1\nPort {listener.getsockname()[1]}\n"

    def set_persist(self, persists: bool) -> None:
        """The control masters end with the link."""
        sharing = f"ControlMaster auto\nControlPath {self.home}/%p\nControlPersist 10m\n" if persists else ""
        write(self.home, {"ssh_config": sharing + self.hosts})

    def start(self, command: str, folder: pathlib.Path | None = None) -> subprocess.Popen[bytes]:
        with self.network(), open(self.home / "output", "w") as output:
            return subprocess.Popen(["timeout", str(COMMAND_SECONDS), "sh", "-ec", command], cwd=folder or self.home,
                                    env=self.env, stdin=subprocess.DEVNULL, stdout=output, stderr=output)

    def finish(self, process: subprocess.Popen[bytes]) -> None:
        if process.wait() != 0:
            raise RuntimeError(f"{process.args!r} failed:\n{(self.home / 'output').read_text()[-2000:]}")

    def run(self, command: str, folder: pathlib.Path | None = None) -> None:
        self.finish(self.start(command, folder))

    def page(self, name: str) -> str:
        """What the site of a tool answers, without passing the link; "" after an error."""
        is_ours = name == "swarm" or self.docker is None
        connection = http.client.HTTPConnection(self.lab.ip(1) if is_ours else "127.0.0.1", PORTS[name], timeout=0.3)
        with contextlib.closing(connection), contextlib.suppress(OSError, http.client.HTTPException):
            with self.network() if is_ours else Netns(self.docker.daemon.pid):
                connection.connect()
            connection.request("GET", "/")
            return connection.getresponse().read().decode()
        return ""


class Deployment:
    """One tool's copy of the project."""

    def __init__(self, laptop: Laptop, name: str, mode: str):
        self.laptop, self.name, self.stack = laptop, name, f"{name}-{mode}"
        self.folder, self.remote = laptop.home / self.stack, laptop.home / f"{self.stack}-remote"
        self.project: Project | None = None  # the deployed one
        write(self.folder, {"web/version": "first\n", "conf/version": "first\n"})

    def command(self, mount_changes: bool) -> str:
        up = f"compose -p {self.stack} up -d --build --wait --remove-orphans" + mount_changes * " --force-recreate web"
        if self.name == "swarm":
            return f"swarm --context far deploy {self.stack}"
        if self.name == "rsync":
            return f"rsync -az --delete . {PEER_HOST}:{self.remote}; ssh {PEER_HOST} 'cd {self.remote} && {up}'"
        copy = f"rsync -az --delete conf {PEER_HOST}:{self.remote}; " if mount_changes or not self.project else ""
        return f"{copy}DOCKER_HOST=ssh://{PEER_HOST} CONF={self.remote}/conf {up}"

    def prepare(self, step: Step, is_first: bool) -> None:
        if step.project == self.project:
            return
        write_project(self.folder, step.project, self.name)
        if not is_first:
            if self.project and step.project.mount_mb != self.project.mount_mb:
                self.laptop.run(self.command(True), self.folder)
            self.laptop.run(self.command(False), self.folder)
            self.project = step.project

    def measure(self, step: Step) -> dict[str, float]:
        link, version = self.laptop.link, f"version {time.time_ns()}\n"
        write(self.folder, {f"{directory}/version": version for directory in step.changes})
        for path in (self.folder / "web").rglob("*") if step.new_times else ():
            os.utime(path)
        trips, sent, began = link.round_trips, link.up.total_bytes, time.monotonic()
        process = self.laptop.start(self.command("conf" in step.changes), self.folder)
        live = None

        def is_live() -> bool:
            nonlocal live
            live = (live or time.monotonic() - began) if version in self.laptop.page(self.name) else None
            return live is not None

        while process.poll() is None:  # "timeout" ends it
            if step.changes:
                is_live()
            time.sleep(0.02)
        figures = {"exit": time.monotonic() - began, "round_trips": link.round_trips - trips,
                   "sent": (link.up.total_bytes - sent) / 1000}
        self.laptop.finish(process)
        self.project = step.project
        if step.changes:
            wait_for(f"the new version of {self.name}", is_live, every=0.02)
        return {"live": live or figures["exit"], **figures}

    def remove(self) -> None:
        self.laptop.run(f"swarm --context far stack rm --detach=false {self.stack}" if self.name == "swarm" else
                        f"ssh {PEER_HOST} compose -p {self.stack} down")


def report(step: str, suffix: str, figures: dict[str, dict[str, float]]) -> None:
    for figure, unit in UNITS.items():
        metric, value = f"{step}_{figure}{suffix}", figures["swarm"][figure]
        if len(figures) == 1:
            emit("deploy", metric, value, unit)
        for peer in (peer for peer in PEERS if peer in figures):
            emit("deploy", f"{metric}_to_{peer}", value, unit, PEERS[peer], figures[peer][figure])


def bench_deploy() -> None:
    wanted = os.environ.get("DEPLOY_STEPS", "").split() or list(STEPS)
    modes = os.environ.get("DEPLOY_PERSIST", "no yes").split()
    if not (set(wanted) <= set(STEPS) and set(modes) <= {"no", "yes"}):
        raise SystemExit(f"bench: the steps are {' '.join(STEPS)}, and the modes no and yes")
    with contextlib.ExitStack() as stack:
        laptop = Laptop(stack)
        for mode in modes:
            laptop.set_persist(mode == "yes")
            deployments = [Deployment(laptop, name, mode) for name in laptop.tools]
            for name in (name for name in STEPS if name in wanted):
                for each in deployments:
                    each.prepare(STEPS[name], name == "first")
                time.sleep(PAUSE_SECONDS)
                report(name, "_persist" if mode == "yes" else "",
                       {each.name: each.measure(STEPS[name]) for each in deployments})
            for each in deployments:
                each.remove()
