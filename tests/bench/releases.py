# SPDX-License-Identifier: Apache-2.0
"""Lost requests and the longest wait while the projects of tests/integration/applications get new releases.

helpers/application_releases.py has the series and the visitors. The three projects run at the same time, first on a
cluster of two nodes through HTTPS, then with Docker Compose on dockerd through a published port, without TLS. Compose
has neither withdrawal nor rollback, so it gets only the deploys of new code. Anything that swarm loses is a failure.

- RELEASE_CYCLES (5): each has four deploys, a broken release and a rollback"""
import contextlib
import json
import os
import pathlib
import subprocess
import sys
import tempfile
from typing import Any

from engines import DOCKERD, emit
from helpers import application_images
from helpers.application_releases import CYCLES, DEPLOYS_IN_CYCLE, Visitors, at_once, check_rows, run_releases
from helpers.applications import TIMEOUT_S, Blog, Notes, Shop, set_up_cluster
from helpers.empty_machines import Machines
from helpers.lab import Lab, make_lab, wait_for

LAPTOP = 3
PROJECTS = Blog, Notes, Shop
# Compose gives up on a database that imports its dump for long.
PATIENT = {"healthcheck": {"retries": 100}}
# WordPress looks up the address of each comment's author, which is the gateway's. Without an entry in /etc/hosts,
# that would wait 10 s for a name server that the lab lacks.
NO_DNS = {"extra_hosts": ["visitor:172.30.0.1"]}
NETWORKS = {"blog": {"default": {"ipam": {"config": [{"subnet": "172.30.0.0/24"}]}}}}
OVERRIDES = {"blog": {"nginx": {"ports": ["8001:80"]}, "wordpress": NO_DNS, "db": PATIENT}, "notes": {},
             "shop": {"web": {"ports": ["8002:8000"]}, "db": PATIENT}}
# Compose does not notice a change of mounted code. PHP reads it again by itself, but Python does not.
UP_OPTIONS = {"blog": "", "notes": "--force-recreate", "shop": "--build"}


class ComposeHost:
    """Takes the place of Machines: the lab's only node runs dockerd instead of swarmd."""
    laptop = 1

    def __init__(self, lab: Lab, folder: pathlib.Path) -> None:
        from helpers.dockerd import Dockerd
        from helpers.third_party import client_env, tool

        lab.run("kill", 1, "all")
        dockerd = Dockerd(lab)
        dockerd.docker("load", "-i", str(application_images.archive()), timeout=TIMEOUT_S)
        self.lab, self.share = lab, folder
        self.env = client_env(dockerd, str(folder / "config"), COMPOSE=tool("docker-compose"), DOCKER_BUILDKIT="0")

    def home(self) -> pathlib.Path:
        return self.share

    def client(self, script: str, status: int = 0) -> str:
        r = subprocess.run(["sh", "-ec", script], cwd=self.share, env=self.env, stdin=subprocess.DEVNULL, text=True,
                           stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=TIMEOUT_S)
        assert r.returncode == status, r.stdout
        return r.stdout


def run_with_compose(app: Any) -> Visitors:
    override = {"services": OVERRIDES[app.name], "networks": NETWORKS.get(app.name, {})}
    (app.folder / "compose.override.yaml").write_text(json.dumps(override))
    app.command = f'"$COMPOSE" up --detach --wait {UP_OPTIONS[app.name]}'
    app.deploy()
    app.set_up(local=True)
    wait_for("the first answer", lambda: app.about(local=True), 60)
    visitors = Visitors(app, local=True)
    with visitors.visiting():
        for _ in range(CYCLES * DEPLOYS_IN_CYCLE):
            app.change_source()
            app.deploy()
            visitors.expect_release(app.release)
    return visitors


def measure(with_compose: bool) -> dict[str, Visitors]:
    with contextlib.ExitStack() as stack:
        stack.enter_context(contextlib.redirect_stdout(sys.stderr))  # the projects print their commands
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))
        lab = make_lab("bench", 1 if with_compose else LAPTOP, join=False, images=())
        stack.callback(lab.down, TIMEOUT_S)
        machines = ComposeHost(lab, folder) if with_compose else Machines(lab, LAPTOP, folder, TIMEOUT_S)
        if not with_compose:
            set_up_cluster(machines)
        runs = at_once(run_with_compose if with_compose else run_releases, [project(machines) for project in PROJECTS])
        results = {name: run.result() for name, run in runs.items()}
        for name, visitors in results.items():
            print(f"bench: {name}: {visitors.requests} requests, {dict(visitors.longest_s)}", *visitors.failures[:10],
                  sep="\n")
            if not with_compose and not visitors.failures:
                check_rows(visitors.app)
        return results


def bench_releases() -> bool:
    ours = measure(False)
    others = measure(True) if os.path.exists(DOCKERD) and os.environ.get("BENCH_PEER") != "0" else {}
    for name, visitors in ours.items():
        peer = others.get(name)
        emit("releases", f"{name}_requests", visitors.requests, "count", peer and "compose", peer and peer.requests)
        emit("releases", f"{name}_lost", len(visitors.failures), "count")
        if peer:  # a result of its own, because emit() takes a peer's 0 for a missing value
            emit("releases", f"{name}_lost_by_compose", len(peer.failures), "count")
        emit("releases", f"{name}_wait_in_deploy", visitors.longest_s["deploy"], "s", peer and "compose",
             peer and peer.longest_s["deploy"])
        for event in "crash", "rollback":
            emit("releases", f"{name}_wait_in_{event}", visitors.longest_s[event], "s")
    emit("releases", "load_average", os.getloadavg()[2], "")
    return not any(visitors.failures for visitors in ours.values())
