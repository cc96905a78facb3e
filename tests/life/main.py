# SPDX-License-Identifier: Apache-2.0
"""Runs random histories of a project, and prints those in which the product breaks a promise."""
import argparse
import collections
import concurrent.futures
import contextlib
import functools
import os
import pathlib
import sys
import tempfile
import traceback
from collections.abc import Callable, Iterator, Sequence

from helpers.cli import BIN
from life.cluster import Cluster
from life.history import STEPS, run_history
from life.lab_cluster import lab_cluster
from life.promises import Broken
from life.simulated_cluster import simulated_cluster

Run = Callable[[int, Sequence[int]], tuple[Broken | None, list[str]]]
MEMORY = "/dev/shm" if os.access("/dev/shm", os.W_OK) else None  # for the files of a simulated history


def shorten(run: Run, seed: int, steps: Sequence[int], kind: str) -> Sequence[int]:
    """Leaves out each step without which the history still fails in the same way."""
    for step in reversed(steps):
        fewer = [s for s in steps if s != step]
        broken, _ = run(seed, fewer)
        if broken is not None and broken.kind == kind:
            steps = fewer
    return steps


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tests/life/run", description=__doc__)
    parser.add_argument("--lab", action="store_true", help="use real daemons instead of the simulator")
    parser.add_argument("--seed", type=int, default=1, help="the first seed (default 1)")
    parser.add_argument("--seeds", type=int, default=1, help="how many consecutive seeds to run (default 1)")
    parser.add_argument("--steps", type=lambda text: [int(n) for n in text.split(",") if n], default=STEPS,
                        help=f"run only these of the {len(STEPS)} steps, as in 2,7,9")
    parser.add_argument("--shorten", action="store_true", help="find the steps that a failure needs")
    parser.add_argument("-j", "--jobs", type=int, default=1, help="how many simulated seeds run at once (default 1)")
    parser.add_argument("--client", type=os.path.abspath, default=BIN, metavar="DIRECTORY",
                        help='with the simulator, take "swarm" from there; that in build/static starts faster')
    parser.add_argument("-q", "--quiet", action="store_true", help="print one line for a failure, without its history")
    parser.add_argument("-v", "--verbose", action="store_true", help="print each history while it runs")
    options = parser.parse_args()
    if options.jobs < 1 or (options.jobs > 1 and (options.lab or options.verbose)):
        parser.error("--jobs must be positive, and 1 with --lab or --verbose")
    return options


def run_steps(options: argparse.Namespace, lab: Cluster | None, seed: int,
              steps: Sequence[int]) -> tuple[Broken | None, list[str]]:
    lines: list[str] = []

    def say(line: str) -> None:
        lines.append(line)
        if options.verbose:
            print(line, flush=True)

    with tempfile.TemporaryDirectory(prefix="life", dir=None if lab else MEMORY) as name:
        folder = pathlib.Path(name)
        try:
            with contextlib.nullcontext(lab) if lab else simulated_cluster(folder, seed, options.client) as cluster:
                run_history(cluster, folder, seed, steps, say)
        except Broken as broken:
            return broken, lines
        except (AssertionError, LookupError, OSError):
            return Broken("the test itself fails", traceback.format_exc()), lines
    return None, lines


def run_seed(options: argparse.Namespace, lab: Cluster | None, seed: int) -> tuple[int, str, str] | None:
    """Returns None if it passes, and otherwise the seed, the kind of its failure, and the report."""
    run = functools.partial(run_steps, options, lab)
    broken, lines = run(seed, options.steps)
    if broken is None:
        return None
    last = max((int(line[5:].partition(":")[0]) for line in lines if line.startswith("step ")), default=0)
    steps: Sequence[int] = [step for step in options.steps if step <= last]
    if options.shorten:
        steps = shorten(run, seed, steps, broken.kind)
        again, shorter = run(seed, steps)
        broken, lines = (again, shorter) if again is not None else (broken, lines)
    verdict = f"seed {seed} FAILED: {broken}"
    if options.quiet:
        return seed, broken.kind, verdict.splitlines()[0]
    repeat = f"tests/life/run{' --lab' * options.lab} --seed {seed} --steps {','.join(map(str, steps)) or ','}"
    return seed, broken.kind, "\n".join([*([] if options.verbose else lines), verdict, f"To repeat it: {repeat}\n"])


def main() -> int:
    options = parse_options()
    failures = collections.defaultdict(list)
    with contextlib.ExitStack() as stack:
        lab = None
        if options.lab:
            lab = stack.enter_context(lab_cluster(pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))))
        run, numbers = functools.partial(run_seed, options, lab), range(options.seed, options.seed + options.seeds)
        results: Iterator[tuple[int, str, str] | None] = map(run, numbers)
        if options.jobs > 1:
            pool = concurrent.futures.ProcessPoolExecutor(options.jobs)
            stack.callback(pool.shutdown, cancel_futures=True)
            results = pool.map(run, numbers)
        for seed, kind, report in filter(None, results):
            failures[kind].append(seed)
            print(report, flush=True)
    for kind, seeds in failures.items():
        print(f"{kind}: seeds {', '.join(map(str, seeds))}")
    print(f"{options.seeds - sum(map(len, failures.values()))} of {options.seeds} seeds passed")
    return int(bool(failures))


if __name__ == "__main__":
    sys.exit(main())
