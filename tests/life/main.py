# SPDX-License-Identifier: Apache-2.0
"""Runs random histories of a project, and prints those in which the product breaks a promise."""
import argparse
import collections
import contextlib
import pathlib
import sys
import tempfile
from collections.abc import Callable, Sequence

from life.history import STEPS, run_history
from life.lab_cluster import lab_cluster
from life.promises import Broken
from life.simulated_cluster import simulated_cluster

Run = Callable[[int, Sequence[int]], tuple[Broken | None, list[str]]]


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
    parser.add_argument("-v", "--verbose", action="store_true", help="print each history while it runs")
    return parser.parse_args()


def main() -> int:
    options = parse_options()
    failures = collections.defaultdict(list)
    with contextlib.ExitStack() as stack:
        shared = None
        if options.lab:
            shared = stack.enter_context(lab_cluster(pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))))

        def run(seed: int, steps: Sequence[int]) -> tuple[Broken | None, list[str]]:
            lines: list[str] = []

            def say(line: str) -> None:
                lines.append(line)
                if options.verbose:
                    print(line, flush=True)

            with tempfile.TemporaryDirectory(prefix="life") as name:
                folder = pathlib.Path(name)
                with contextlib.nullcontext(shared) if shared else simulated_cluster(folder, seed) as cluster:
                    try:
                        run_history(cluster, folder, seed, steps, say)
                    except Broken as broken:
                        return broken, lines
            return None, lines

        for seed in range(options.seed, options.seed + options.seeds):
            broken, lines = run(seed, options.steps)
            if broken is None:
                continue
            failures[broken.kind].append(seed)
            last = max((int(line[5:].partition(":")[0]) for line in lines if line.startswith("step ")), default=0)
            steps: Sequence[int] = [step for step in options.steps if step <= last]
            if options.shorten:
                steps = shorten(run, seed, steps, broken.kind)
                again, shorter = run(seed, steps)
                broken, lines = (again, shorter) if again is not None else (broken, lines)
            print(*[] if options.verbose else lines, f"seed {seed} FAILED: {broken}", sep="\n")
            print(f"To repeat it: tests/life/run{' --lab' * options.lab} --seed {seed} --steps "
                  f"{','.join(map(str, steps)) or ','}\n", flush=True)
    for kind, seeds in failures.items():
        print(f"{kind}: seeds {', '.join(map(str, seeds))}")
    print(f"{options.seeds - sum(map(len, failures.values()))} of {options.seeds} seeds passed")
    return int(bool(failures))


if __name__ == "__main__":
    sys.exit(main())
