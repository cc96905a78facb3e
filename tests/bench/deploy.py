# SPDX-License-Identifier: Apache-2.0
"""Changing a project and deploying it from a distant laptop, beside two ways of using Docker Compose.

laptop.py describes the link. The peers share one dockerd. "rsync" copies the project to the server and runs Compose
there; "compose" runs on the laptop with an ssh:// host, and only its mounted directory is copied. Compose does not
notice a changed mount, so it is told to recreate that container. Each step runs without and then with ControlPersist.

A metric is STEP_FIGURE, then _persist in the second mode, and then _to_PEER if there are peers:
- live: until the site has begun to answer only with the new version; for a step that changes nothing, the same as exit
- exit: until the command has ended
- round_trips: the longest chain of them until then; polling and long uploads lengthen it
- sent: the data from the laptop

Environment variables, with their defaults:
- DEPLOY_STEPS (all): names from STEPS, separated by blanks
- DEPLOY_PERSIST (no yes): the modes
- DEPLOY_PEERS (rsync compose)
- DEPLOY_CONTEXT_MB (50): the size of the build context"""
import contextlib
import dataclasses
import http.client
import itertools
import json
import os
import pathlib
import random
import string
import time

from helpers.inside import Netns
from helpers.lab import make_lab
from helpers.project_folder import write
from laptop import PEER_HOST, PEERS, Figures, Laptop, report, start_peer

CONTEXT_MB = int(os.environ.get("DEPLOY_CONTEXT_MB", "50"))
PORTS = {"swarm": 8081, "rsync": 8082, "compose": 8083}
PAUSE_SECONDS = 1  # before each deploy, for what the previous one has left to do
IDLE = ["sh", "-c", "trap exit TERM; sleep 100000 & wait"]
SITE = ["sh", "-c", "trap exit TERM; mkdir -p /site; cat /app/version /conf/version >/site/index.html; "
                    "httpd -f -h /site & wait"]


@dataclasses.dataclass(frozen=True)
class Project:
    services: int = 3
    slow_builds: bool = False  # three services are built, and each build has a step of three seconds
    replicas: int = 1  # of the site, which then has a health check; the peers always run one
    mount_mb: int = 0
    has_own_layer: bool = False  # the files that do not change are copied in an earlier step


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
    "own_layer": Step(Project(has_own_layer=True), ("web",)),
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
        copy = "COPY src /app/src\nCOPY version /app/" if project.has_own_layer else "COPY . /app"
        write(folder, {f"{built}/Dockerfile": f"FROM busybox:1\n{copy}\n{compile_step}CMD {json.dumps(SITE)}\n"})
        if built != "web":
            services[built] = {"build": built, "command": IDLE}
    if project.replicas > 1:
        web["healthcheck"] = {"test": "wget -q -O /dev/null 127.0.0.1", "interval": "2s", "start_period": "30s"}
    web["deploy"] = {"replicas": project.replicas if name == "swarm" else 1}
    write_sources(folder / "web/src", CONTEXT_MB)
    write_sources(folder / "conf/static", project.mount_mb)
    write(folder, {"compose.yaml": json.dumps({"services": services})})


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
            return f"swarm deploy {self.stack}"
        if self.name == "rsync":
            return f"rsync -az --delete . {PEER_HOST}:{self.remote}; ssh {PEER_HOST} 'cd {self.remote} && {up}'"
        copy = f"rsync -az --delete conf {PEER_HOST}:{self.remote}; " if mount_changes or not self.project else ""
        return f"{copy}DOCKER_CONTEXT= DOCKER_HOST=ssh://{PEER_HOST} CONF={self.remote}/conf {up}"

    def page(self) -> str:
        """What the site answers; "" after an error."""
        laptop = self.laptop
        docker = laptop.docker if self.name != "swarm" else None
        connection = http.client.HTTPConnection("127.0.0.1" if docker else laptop.lab.ip(1), PORTS[self.name],
                                                timeout=0.3)
        with contextlib.closing(connection), contextlib.suppress(OSError, http.client.HTTPException):
            with Netns(docker.daemon.pid) if docker else laptop.network():
                connection.connect()
            connection.request("GET", "/")
            return connection.getresponse().read().decode()
        return ""

    def prepare(self, project: Project) -> str:
        """Returns the command that deploys it."""
        write_project(self.folder, project, self.name)
        remount = f"{self.command(True)}; " if self.project and project.mount_mb != self.project.mount_mb else ""
        command = remount + self.command(False)
        self.project = project
        return command

    def measure(self, step: Step) -> Figures:
        version = f"version {time.time_ns()}\n"
        write_project(self.folder, step.project, self.name)
        write(self.folder, {f"{directory}/version": version for directory in step.changes})
        for path in (self.folder / "web").rglob("*") if step.new_times else ():
            os.utime(path)
        time.sleep(PAUSE_SECONDS)
        figures = self.laptop.measure(self.command("conf" in step.changes), self.folder,
                                      (lambda: version in self.page()) if step.changes else None)
        self.project = step.project
        return figures

    def removal(self) -> str:
        return (f"swarm stack rm --detach=false {self.stack}" if self.name == "swarm" else
                f"ssh {PEER_HOST} compose -p {self.stack} down")


def run_together(laptop: Laptop, commands: list[tuple[str, pathlib.Path]]) -> None:
    with laptop.without_delay(), contextlib.ExitStack() as stack:
        for command, folder in commands:
            stack.enter_context(laptop.running(command, folder))


def bench_deploy() -> None:
    wanted = os.environ.get("DEPLOY_STEPS", "").split() or list(STEPS)
    modes = os.environ.get("DEPLOY_PERSIST", "no yes").split()
    peers = os.environ.get("DEPLOY_PEERS", " ".join(PEERS)).split()
    if not (set(wanted) <= set(STEPS) and set(modes) <= {"no", "yes"} and set(peers) <= set(PEERS)):
        raise SystemExit(f"bench: the steps are {' '.join(STEPS)}, the modes no and yes, the peers {' '.join(PEERS)}")
    with contextlib.ExitStack() as stack:
        lab = make_lab("deploy", 3)
        stack.callback(lab.down)
        laptop = Laptop(stack, lab, start_peer(stack) if peers else None)
        deployments: list[Deployment] = []
        for name, mode in itertools.product((name for name in STEPS if name in wanted), modes):
            step = STEPS[name]
            laptop.set_persist(mode == "yes")
            if name == "first" or not deployments:
                run_together(laptop, [(each.removal(), laptop.home) for each in deployments])
                deployments = [Deployment(laptop, tool, mode) for tool in ["swarm", *(peers if laptop.docker else [])]]
            if name != "first":
                run_together(laptop, [(each.prepare(step.project), each.folder) for each in deployments
                                      if each.project != step.project])
            if name != "first" and mode == "yes":  # the logins
                run_together(laptop, [(f"ssh {host} true", laptop.home)
                                      for host in [f"root@{lab.ip(1)}", *([PEER_HOST] if laptop.docker else [])]])
            report("deploy", name, "_persist" if mode == "yes" else "",
                   {each.name: each.measure(step) for each in deployments})
