# SPDX-License-Identifier: Apache-2.0
"""The time of each swarm command that the guides in deploy/docs run on the laptop, over the link of laptop.py.

The pages run as in tests/integration/test_manual.py, so a command must also give the output that its page shows. The
SSH login is kept from an earlier command. A metric is a command without its pipe and its output format, and the value
is its slowest occurrence; "count" and "median" are about all occurrences. Round trips are printed on standard error.

- COMMANDS_PAGES (all): file names, separated by blanks
- COMMANDS_LABS (3): the number of pages that run at a time; most of their time is spent waiting"""
import concurrent.futures
import contextlib
import multiprocessing
import os
import re
import statistics
import sys

import pytest

from engines import emit
from helpers.lab import make_lab
from helpers.manual import GUIDES, OWN_TEST, SAME_LAB, Step, parse
from helpers.manual_reader import Reader
from laptop import Laptop


def command_of(step: Step) -> str | None:
    found = re.search(r"(?:^|(?<= ))swarm [^|;<>]*", " ".join(step.text.replace("\\\n", " ").split()))
    return re.sub(r" --format '[^']*'", "", found[0]).strip() if found and step.host == "client" else None


class DistantReader(Reader):
    def __init__(self, laptop: Laptop, cleanup: contextlib.ExitStack):
        (laptop.home / "reader").mkdir()
        super().__init__(laptop.lab, laptop.home / "reader", cleanup)
        self.link, self.times_file, self.round_trips = laptop.link, laptop.home / "times", 0
        self.exports["client"] = [
            "unset DOCKER_HOST",
            f"export DOCKER_CONTEXT=far DOCKER_CONFIG={laptop.env['DOCKER_CONFIG']} PATH={laptop.home}/bin:$PATH",
            f"began=$EPOCHREALTIME; trap 'echo $began $EPOCHREALTIME >{self.times_file}' EXIT"]
        self.run(Step(0, "run", "client", "swarm version"))  # logs in

    def shell(self, host: str, script: str) -> tuple[int, str]:
        before = self.link.round_trips
        result: tuple[int, str] = super().shell(host, script)
        self.round_trips = self.link.round_trips - before
        return result

    def seconds(self) -> float:
        """Of the last command on the laptop, and of its last attempt if it was repeated."""
        began, ended = map(float, self.times_file.read_text().split())
        return ended - began


def run_pages(first: str) -> tuple[list[tuple[str, float]], bool]:
    """Returns the commands with their times, and whether all examples worked."""
    times = []
    os.environ["LAB_OPEN_VISUALIZER"] = "0" if first == "visualizer.md" else "1"
    with contextlib.ExitStack() as stack:
        lab = make_lab(f"guide{os.getpid()}", 3, images=("web", "redis"))
        stack.callback(lab.down)
        reader = DistantReader(Laptop(stack, lab), stack)
        for page in first, *SAME_LAB.get(first, ()):
            for step in parse((GUIDES / page).read_text()):
                try:
                    getattr(reader, step.action)(step)
                except pytest.fail.Exception as e:
                    print(f"bench: {page}: {e}", file=sys.stderr)
                    return times, False
                if step.action == "run" and (command := command_of(step)):
                    times.append((command, reader.seconds()))
                    print(f"bench: {page}: {times[-1][1]:.2f} s, {reader.round_trips} round trips: {command}",
                          file=sys.stderr)
    return times, True


def bench_commands() -> bool:
    others = {*OWN_TEST, *(name for names in SAME_LAB.values() for name in names)}
    pages = os.environ.get("COMMANDS_PAGES", "").split() or [
        page.name for page in sorted(GUIDES.glob("*.md")) if page.name not in others
        and any(step.action == "run" and command_of(step) for step in parse(page.read_text()))]
    with concurrent.futures.ProcessPoolExecutor(int(os.environ.get("COMMANDS_LABS", "3")),
                                                multiprocessing.get_context("fork")) as pool:
        results = list(pool.map(run_pages, pages))
    times = sorted((each for page_times, _ in results for each in page_times), key=lambda each: each[1])
    emit("commands", "count", len(times), "count")
    emit("commands", "median", statistics.median(seconds for _, seconds in times), "s")
    for command, seconds in dict(times).items():
        emit("commands", command, seconds, "s")
    return all(worked for _, worked in results)
