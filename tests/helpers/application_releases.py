# SPDX-License-Identifier: Apache-2.0
"""A series of releases of an Application, while one visitor reads and another writes.

A cycle has four deploys of new code, a release that crashes at its start, and a rollback."""
import collections
import concurrent.futures
import contextlib
import http.client
import itertools
import os
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from helpers.applications import Application

CYCLES = int(os.environ.get("RELEASE_CYCLES", 5))
DEPLOYS_IN_CYCLE = 4
READ_PAUSE_S, WRITE_PAUSE_S = 0.05, 0.25
SLOW_PAUSE_S = 0.5  # at most so much is added after a slow answer, to leave processor time for the deploys


class Visitors:
    """Each request has a new connection, to the nodes in turn. One that fails is counted, and never repeated.

    A wait lasts from a request until the next successful answer, so it includes a series of failed requests."""

    def __init__(self, app: Any, local: bool = False) -> None:
        self.app, self.local, self.event = app, local, "deploy"
        self.requests = 0
        self.failures: list[str] = []
        self.longest_s: dict[str, float] = collections.defaultdict(float)  # by the event in which the wait began
        self.lock, self.stop = threading.Lock(), threading.Event()

    def read(self, number: int, **where: Any) -> None:
        self.app.about(**where)

    def write(self, number: int, **where: Any) -> None:
        self.app.post(f"visit {number}", **where)
        self.app.written.append(f"visit {number}")

    def visit(self, request: Callable[..., None], pause_s: float) -> None:
        waiting = None
        for number, node in enumerate(itertools.cycle(self.app.nodes or [1])):
            began, failure = time.monotonic(), None
            waiting = waiting or (self.event, began)
            try:
                request(number, node=node, local=self.local)
            except (OSError, http.client.HTTPException, ValueError, AssertionError) as e:
                failure = f"{time.strftime('%T')} {request.__name__} in a {self.event}: {e!r:.300}"
            with self.lock:
                self.requests += 1
                self.failures += [failure] if failure else []
                self.longest_s[waiting[0]] = max(self.longest_s[waiting[0]], time.monotonic() - waiting[1])
            waiting = waiting if failure else None
            if self.stop.wait(pause_s + min(2 * (time.monotonic() - began), SLOW_PAUSE_S)):
                return

    @contextlib.contextmanager
    def visiting(self) -> Iterator[None]:
        with concurrent.futures.ThreadPoolExecutor() as pool:
            both = pool.submit(self.visit, self.read, READ_PAUSE_S), pool.submit(self.visit, self.write, WRITE_PAUSE_S)
            try:
                yield
            finally:
                self.stop.set()
        for visitor in both:
            visitor.result()

    def expect_release(self, release: int) -> None:
        self.app.eventually(lambda: self.app.about(local=self.local)["release"], f"release {release}")


def deploy_broken_release(app: Application) -> None:
    file = app.folder / app.crash[0]
    text = file.read_text()
    file.write_text(f"{app.crash[1]}\n{text}")
    app.change_source()
    assert "was withdrawn" in app.sh(app.command, status=1)
    file.write_text(file.read_text().removeprefix(f"{app.crash[1]}\n"))


def run_releases(app: Any) -> Visitors:
    """Deploys the project and runs all cycles."""
    app.deploy()
    app.set_up()
    app.check()
    visitors = Visitors(app)
    with visitors.visiting():
        for _ in range(CYCLES):
            visitors.event = "deploy"
            for _ in range(DEPLOYS_IN_CYCLE):
                app.change_source()
                app.deploy()
                visitors.expect_release(app.release)
            working = app.release
            visitors.event = "crash"
            deploy_broken_release(app)
            visitors.expect_release(working)
            visitors.event = "rollback"
            app.sh("swarm rollback")
            visitors.expect_release(working - 1)
    return visitors


def check_rows(app: Any) -> None:
    """The worker may still have jobs in its queue."""
    deadline = time.monotonic() + 60
    while time.monotonic() < deadline:
        with contextlib.suppress(AssertionError):
            return app.check_rows()
        time.sleep(1)
    app.check_rows()


def at_once(run: Callable[[Any], Visitors], apps: Sequence[Any]) -> dict[str, concurrent.futures.Future[Visitors]]:
    """The finished runs, by the name of the project."""
    with concurrent.futures.ThreadPoolExecutor(len(apps)) as pool:
        return {app.name: pool.submit(run, app) for app in apps}
