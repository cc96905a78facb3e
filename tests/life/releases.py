# SPDX-License-Identifier: Apache-2.0
"""Deploys random good, slow and broken releases of a project, and checks the verdict on each."""
import argparse
import contextlib
import pathlib
import random
import sys
import tempfile
import urllib.parse
from collections.abc import Callable
from typing import Any

from life.cluster import Cluster
from life.lab_cluster import lab_cluster
from life.promises import Broken
from life.release_files import POLICIES, Release, Service, Shape, compose_file
from life.simulated_cluster import simulated_cluster

STEPS = 10
HEALTH = {"test": "test ! -e /tmp/starting", "interval": "1s", "retries": 2}
SHORT_DEADLINE = {"labels": {"swarm.update.deadline": "15s"}}


class User:
    """Knows the files, the output of the commands, and the tasks."""

    def __init__(self, cluster: Cluster, folder: pathlib.Path, seed: int, say: Callable[[str], None]) -> None:
        self.cluster, self.folder, self.say, self.r = cluster, folder, say, random.Random(seed)
        self.name, self.number = f"shop{seed}", 1
        self.shape = Shape(port=8000 + seed % 1000, replicas=self.r.choice((1, 1, 3)), shares_uploads=self.chance(50),
                           is_step=self.chance(50), policy=self.r.choice(POLICIES), export_crashes=self.chance(20))
        self.is_stopped = False  # export
        export = Service(1, {"EXIT_S": 1} if self.shape.export_crashes else {})
        self.serving: Release = {"db": self.database("db:1"), "export": export}
        self.worked: list[int] = []  # the releases of web

    def chance(self, percent: int) -> bool:
        return self.r.randrange(100) < percent

    def run(self, command: str) -> tuple[int, str]:
        self.say(f"$ {command}")
        status, output = self.cluster.shell(command, self.folder)
        self.say(f"{output}(exit {status})")
        return status, output

    def run_or_fail(self, command: str) -> None:
        if self.run(command)[0] != 0:
            raise Broken("a command fails", command)

    def deploy(self, release: Release, options: str = "") -> tuple[int, str]:
        (self.folder / "compose.yaml").write_text(compose_file(self.shape, release))
        return self.run(f"swarm deploy {options} {self.name}")

    def tasks(self, service: str) -> list[dict[str, Any]]:
        found: list[dict[str, Any]] = self.cluster.get(
            "/tasks?filters=" + urllib.parse.quote(f'{{"service":["{self.name}_{service}"]}}'))
        return found

    def states(self, service: str, number: int) -> list[str]:
        return [t["Status"]["State"] for t in self.tasks(service) if release_of(t["Spec"]) == number]

    def wait_until(self, what: str, holds: Callable[[], bool]) -> None:
        for _ in range(2000):
            if holds():
                return
            self.cluster.wait(0.5)
        raise Broken("a wait does not end", what)

    # ---- releases

    def database(self, image: str) -> Service:
        return Service(self.number, {"WRITES": 1, "LISTEN": 5432}, {"image": image})

    def upgrade(self) -> Service:
        return self.database("db:2" if self.serving["db"].keys["image"] == "db:1" else "db:1")

    def next_release(self) -> Release:
        self.number += 1
        new = Service(self.number)
        return {"db": self.serving["db"], "export": self.serving["export"], "web": new.having(LISTEN=80), "worker": new,
                "migrate": new.having(EXIT_S=0, STATUS=0)}

    # ---- the promises

    def expect_serving(self, release: Release, kind: str, is_down: str = "") -> None:
        for name in ("web", "worker", "db"):
            running = {release_of(t["Spec"]) for t in self.tasks(name) if t["Status"]["State"] == "running"}
            stored = release_of(self.cluster.get(f"/services/{self.name}_{name}")["Spec"]["TaskTemplate"])
            if stored != release[name].release or (running != {stored} and not (name == is_down and not running)):
                raise Broken(kind, f"{name} has release {stored} and runs {running}, not {release[name].release}")
        self.serving = release

    def expect_good(self, release: Release, status: int, output: str) -> None:
        if "was withdrawn" in output:
            raise Broken("a good release is withdrawn", output)
        if status != (self.is_stopped or self.shape.export_crashes):
            raise Broken("a good release has the wrong exit status", output)
        self.expect_serving(release, "a good release does not run")
        if self.number > 2 or not self.shape.export_crashes:  # the first deploy has changed export too
            self.worked.append(self.number)

    def good(self, release: Release) -> None:
        self.expect_good(release, *self.deploy(release))

    def broken(self, release: Release, db_stays: bool = False) -> None:
        status, output = self.deploy(release)
        if status == 0:
            raise Broken("a broken release exits with 0", output)
        if "was withdrawn" not in output or ("was not taken back" in output) != db_stays:
            raise Broken("a broken release is not withdrawn as it should be", output)
        self.expect_serving({**self.serving, "db": release["db"]} if db_stays else self.serving,
                            "a withdrawal returns to the wrong release", "db" * db_stays)
        if db_stays:  # the revision of its own differs from the earlier ones
            self.worked = []

    # ---- good and slow releases

    def plain(self) -> None:
        self.good(self.next_release())

    def early_exits(self) -> None:
        r = self.next_release()
        name = self.r.choice(("web", "worker"))
        self.good({**r, name: r[name].having(EXIT_S=self.r.choice((0, 2)), EXITS=self.r.choice((1, 2)))})

    def slow_new_dependency(self) -> None:
        r = self.next_release()
        cache = f"cache{self.number}"
        worker = r["worker"].having(EXIT_S=0, EXITS=4).stating(depends_on=[cache])
        self.good({**r, "worker": worker, cache: Service(self.number, {"START_S": 40, "LISTEN": 6379})})

    def slow_start(self) -> None:
        r = self.next_release()
        web = r["web"].having(START_S=8 if self.cluster.has_real_nodes else 700)
        self.good({**r, "web": web.stating(healthcheck={**HEALTH, "start_period": "15m"})})

    def long_job(self) -> None:
        r = self.next_release()
        self.good({**r, "worker": r["worker"].having(JOB_S=8 if self.cluster.has_real_nodes else 700)})
        self.plain()

    def new_database(self) -> None:
        self.good({**self.next_release(), "db": self.upgrade()})

    def scale_during_deploy(self) -> None:
        r = self.next_release()
        self.deploy(r, "--detach")
        if self.state() != "verifying":
            raise Broken("a detached deploy has ended too soon", self.state())
        self.run_or_fail(f"swarm service scale --detach {self.name}_worker=2")
        self.wait_until("the result", lambda: self.state() not in ("applying", "verifying", "removing"))
        self.expect_good(r, self.state() != "done", f"it was {self.state()}")
        self.worked = []  # a rollback would first undo the change by hand

    def state(self) -> str:
        return str(self.cluster.get(f"/stacks/{self.name}")["State"])

    def deploy_during_migration(self) -> None:
        r = self.next_release()
        self.deploy({**r, "migrate": r["migrate"].having(EXIT_S=8)}, "--detach")
        first = self.number
        self.wait_until("the migration", lambda: "running" in self.states("migrate", first))
        self.plain()
        if self.states("migrate", first) != ["complete"]:
            raise Broken("a deploy has ended a migration", str(self.states("migrate", first)))
        self.worked = self.worked[-1:]  # the first one may have had its result in time

    # ---- broken releases

    def crash(self) -> None:
        r = self.next_release()
        name = self.r.choice(("web", "worker"))
        self.broken({**r, name: r[name].having(EXIT_S=self.r.choice((0, 2)))})

    def exit_with_zero(self) -> None:
        r = self.next_release()
        self.broken({**r, "web": r["web"].having(EXIT_S=1, STATUS=0).stating(**self.r.choice(({}, *POLICIES)))})

    def never_healthy(self) -> None:
        r = self.next_release()
        self.broken({**r, "web": r["web"].having(START_S=99999).stating(healthcheck=HEALTH)})

    def failed_migration(self) -> None:
        r = self.next_release()
        self.broken({**r, "migrate": r["migrate"].having(STATUS=1)})

    def crash_beside_new_database(self) -> None:
        r = self.next_release()
        self.broken({**r, "db": self.upgrade(), "web": r["web"].having(EXIT_S=1)}, db_stays=True)

    def database_converts_and_exits(self) -> None:
        db = self.upgrade()
        self.broken({**self.next_release(), "db": db.having(EXIT_S=1)}, db_stays=True)
        self.good({**self.next_release(), "db": self.database(db.keys["image"])})

    # The simulator has neither files nor ports.

    def database_refuses_its_files(self) -> None:
        self.broken({**self.next_release(), "db": self.upgrade().having(EXIT_S=0, WRITES="")})

    def listens_elsewhere(self) -> None:
        r = self.next_release()
        web = r["web"].having(LISTEN=self.r.choice(("", "127.0.0.1:80", 81)))
        self.broken({**r, "web": web.stating(deploy=SHORT_DEADLINE)})

    # ---- other commands

    def stop_or_start_export(self) -> None:
        if not self.shape.export_crashes:
            self.is_stopped = not self.is_stopped
            self.run_or_fail(f"swarm service {'stop' if self.is_stopped else 'start'} --detach {self.name}_export")
            self.cluster.wait(2)

    def change_by_hand(self) -> None:
        """The next withdrawal must keep it."""
        self.number += 1
        self.run_or_fail(  # an early exit would pause an update by hand
            f"swarm service update --detach --env-rm EXIT_S --env-add RELEASE={self.number} {self.name}_worker")
        self.wait_until("the change", lambda: "running" in self.states("worker", self.number))
        self.serving = {**self.serving, "worker": Service(self.number)}
        self.crash()
        self.worked = []

    def roll_back(self) -> None:
        if len(self.worked) < 2:
            return
        self.run(f"swarm rollback {self.name}")
        running = {release_of(t["Spec"]) for t in self.tasks("web") if t["Status"]["State"] == "running"}
        if running != {self.worked[-2]}:
            raise Broken("a rollback returns to the wrong release", f"web runs {running}, not {self.worked[-2]}")
        self.worked = []
        self.plain()

    def live(self, steps: int, only: list[str]) -> None:
        kinds = [self.plain, self.early_exits, self.slow_new_dependency, self.slow_start, self.long_job,
                 self.new_database, self.scale_during_deploy, self.deploy_during_migration, self.crash,
                 self.exit_with_zero, self.never_healthy, self.failed_migration, self.crash_beside_new_database,
                 self.database_converts_and_exits, self.stop_or_start_export, self.change_by_hand, self.roll_back]
        if self.cluster.has_real_nodes:
            kinds += [self.database_refuses_its_files, self.listens_elsewhere]
        self.say(str(self.shape))
        self.plain()
        self.write_rows()
        for step in [getattr(self, name) for name in only] or [self.r.choice(kinds) for _ in range(steps)]:
            self.say(f"---- {step.__name__}")
            step()

    def write_rows(self) -> None:
        for name in ("db", "worker") if self.shape.shares_uploads else ("db",):
            self.cluster.containers(f"{self.name}_{name}")[0].append("/srv/data", "row")
        self.cluster.wait(1.5)


def release_of(task_spec: dict[str, Any]) -> int:
    return next(int(e.partition("=")[2]) for e in task_spec["ContainerSpec"]["Env"] if e.startswith("RELEASE="))


def run_releases(cluster: Cluster, folder: pathlib.Path, seed: int, say: Callable[[str], None], steps: int = STEPS,
                 only: tuple[str, ...] = ()) -> None:
    """Raises Broken. only names the steps, in place of random ones."""
    own = folder / f"releases{seed}"
    own.mkdir()
    user = User(cluster, own, seed, say)
    try:
        user.live(steps, list(only))
    finally:
        if cluster.has_real_nodes:
            user.run(f"swarm stack rm --volumes --force {user.name}")


def main() -> int:
    parser = argparse.ArgumentParser(prog="tests/life/releases", description=__doc__)
    parser.add_argument("--lab", action="store_true", help="use real daemons instead of the simulator")
    parser.add_argument("--seed", type=int, default=1, help="the first seed (default 1)")
    parser.add_argument("--seeds", type=int, default=1, help="how many consecutive seeds to run (default 1)")
    parser.add_argument("--only", type=lambda text: tuple(text.split(",")), default=(), metavar="STEP,...",
                        help="run these steps in place of random ones, as in crash,roll_back")
    parser.add_argument("-q", "--quiet", action="store_true", help="print one line for a failure, without its history")
    options = parser.parse_args()
    failed = 0
    with contextlib.ExitStack() as stack:
        nodes = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))
        lab = stack.enter_context(lab_cluster(nodes)) if options.lab else None
        for seed in range(options.seed, options.seed + options.seeds):
            lines: list[str] = []
            with tempfile.TemporaryDirectory(prefix="life") as name:
                try:
                    with contextlib.nullcontext(lab) if lab else simulated_cluster(pathlib.Path(name), seed) as cluster:
                        run_releases(cluster, pathlib.Path(name), seed, lines.append, only=options.only)
                except Broken as broken:
                    failed += 1
                    step = next((line for line in reversed(lines) if line.startswith("----")), "")
                    print(*([] if options.quiet else lines), f"seed {seed} FAILED {step}: {broken}".splitlines()[0],
                          sep="\n", flush=True)
    print(f"{options.seeds - failed} of {options.seeds} seeds passed")
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main())
