# SPDX-License-Identifier: Apache-2.0
"""Deploying the projects of tests/integration/applications from a distant laptop, beside rsync and Compose.

The link and the figures are those of deploy.py, without ControlPersist. swarm serves a project through an HTTPS route,
and Compose through a published port. The images are on all servers, and the dumps have no pause. "shops" is one project
with ten copies of the shop: 50 services, ten Dockerfiles and ten routes. Its change of code is in one copy.

A metric is PROJECT_STEP_FIGURE, and then _to_rsync if there is a peer. The steps are first, nothing and code. The first
deploy is live at its exit, because WordPress must then be set up.

- PROJECTS (notes blog shop shops)"""
import concurrent.futures
import contextlib
import http.client
import json
import os
import pathlib
import re
import shutil
import sys
from typing import Any

import yaml

from engines import Docker
from helpers import application_images
from helpers.applications import TIMEOUT_S, Blog, Notes, Shop
from helpers.cli import swarm
from helpers.inside import Netns
from helpers.lab import make_lab, wait_for
from laptop import PEER_HOST, Figures, Laptop, report, start_peer
from releases import NETWORKS, OVERRIDES, UP_OPTIONS

COPIES = 10


class Shops(Shop):
    """The first copy keeps the names of the services and its route."""
    source = "copy0/shop/urls.py"

    def prepare_files(self) -> None:
        text = (self.folder / "compose.yaml").read_text()
        original = [self.folder / name for name in ("Dockerfile", ".dockerignore", "manage.py", "shop", "dump")]
        project: dict[str, dict[str, Any]] = {"services": {}, "volumes": {}}
        for i in range(COPIES):
            copy, suffix = self.folder / f"copy{i}", str(i or "")
            copy.mkdir()
            for path in original:
                (shutil.copytree if path.is_dir() else shutil.copy)(path, copy / path.name)
            settings = copy / "shop/settings.py"
            settings.write_text(re.sub(r'("db|"shop(?=\.test))', rf"\g<1>{suffix}", settings.read_text()))
            renamed = re.sub(r"((?<=[ @])(?:web|worker|migrate|db|redis|pgdata|queue)(?=:(?!7|//))|shop(?=\.test))",
                             rf"\g<1>{suffix}", text)
            part = yaml.safe_load(renamed.replace("build: .", f"build: copy{i}").replace("./dump", f"./copy{i}/dump"))
            for service in part["services"].values():
                service.pop("ports", None)
                service.get("healthcheck", {})["retries"] = 100  # Compose gives up on ten databases that start at once
            for section, objects in project.items():
                objects.update(part[section])
        (self.folder / "compose.yaml").write_text(json.dumps(project))


PROJECTS = {"notes": Notes, "blog": Blog, "shop": Shop, "shops": Shops}


class Deployment:
    """One tool's copy of a project: the peer's if docker is given. For the Application, it replaces Machines."""
    laptop = 4  # the number after those of the nodes

    def __init__(self, host: Laptop, name: str, docker: Docker | None):
        self.host, self.lab, self.name, self.is_peer = host, host.lab, name, docker is not None
        self.share = host.home / f"{name}-{'rsync' if docker else 'swarm'}"
        self.share.mkdir()
        self.app: Any = PROJECTS[name](self)
        for dump in self.app.folder.rglob("site.sql"):
            dump.write_text(re.sub(r"(?im)^(DO|SELECT) \w*sleep\(.*", "", dump.read_text()))
        if docker:
            self.app.local_network = lambda: Netns(docker.daemon.pid)
            override = {"services": OVERRIDES[self.app.name], "networks": NETWORKS.get(name, {})}
            (self.app.folder / "compose.override.yaml").write_text(json.dumps(override))

    def home(self) -> pathlib.Path:
        return self.share

    def client(self, script: str, status: int = 0) -> str:
        self.host.run(script, self.share)
        return ""

    def command(self, step: str) -> str:
        if not self.is_peer:
            return f"{self.app.command} {self.name}"
        options = "--build " + (UP_OPTIONS[self.app.name] if step == "code" else "")
        return (f"rsync -az --update --exclude .git . {PEER_HOST}:{self.share}/remote; "  # it must not replace data
                f"ssh {PEER_HOST} 'cd {self.share}/remote && compose -p {self.name} up -d --wait {options}'")

    def is_new(self) -> bool:
        path = "/?rest_route=/site/about" if self.name == "blog" else "/about"
        with contextlib.suppress(OSError, http.client.HTTPException):
            return bool(self.app.get_json(path, local=self.is_peer)["release"] == f"release {self.app.release}")
        return False

    def measure(self) -> dict[str, Figures]:
        """Each tool has the machine to itself, because health checks take much of it."""
        figures = {}
        for step in "first", "nothing", "code":
            if step == "code":
                self.app.change_source()
            figures[step] = self.host.measure(self.command(step), self.app.folder,
                                              self.is_new if step == "code" else None)
            if step == "first":
                self.app.set_up(local=self.is_peer)
            wait_for(f"an answer from {self.name}", self.is_new, 60)
        with self.host.without_delay():
            self.host.run(f"ssh {PEER_HOST} compose -p {self.name} down --timeout 0" if self.is_peer else
                          f"swarm stack rm --detach=false --volumes --force {self.name}")
        return figures


def bench_projects() -> None:
    wanted = os.environ.get("PROJECTS", "").split() or list(PROJECTS)
    if not set(wanted) <= set(PROJECTS):
        raise SystemExit(f"bench: the projects are {' '.join(PROJECTS)}")
    images = str(application_images.archive())
    with contextlib.ExitStack() as stack:
        lab = make_lab("projects", 3, images=())
        stack.callback(lab.down, TIMEOUT_S)
        laptop = Laptop(stack, lab, start_peer(stack))
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            loads = [pool.submit(swarm, lab, "load", "-i", images, node=node, timeout=TIMEOUT_S) for node in (1, 2, 3)]
            if laptop.docker:
                laptop.docker.docker("load", "-i", images, timeout=TIMEOUT_S)
        for load in loads:
            load.result()
        laptop.run("swarm https enable")
        os.sync()
        for name in wanted:
            with contextlib.redirect_stdout(sys.stderr):  # the projects print their commands
                figures = {"swarm": Deployment(laptop, name, None).measure()}
                if laptop.docker:
                    figures["rsync"] = Deployment(laptop, name, laptop.docker).measure()
            for step in figures["swarm"]:
                report("projects", f"{name}_{step}", "", {tool: steps[step] for tool, steps in figures.items()})
