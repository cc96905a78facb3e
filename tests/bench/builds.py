# SPDX-License-Identifier: Apache-2.0
"""Benchmarks `docker build` with the same client against each engine, using BuildKit and the classic builder."""
import itertools
import os
import random
import statistics
import subprocess
import sys
import tempfile
import time

from engines import Docker, emit, engines
from helpers.cli import SWARM
from helpers.third_party import find_version2

ROUNDS = 5
FILES = 10_000
BIG_MB = 1000

STEPS = """\
FROM busybox:1
WORKDIR /app
COPY a.txt b.txt ./
RUN echo one > one
RUN cat a.txt b.txt > two
COPY lib lib/
RUN ls lib > three && mkdir out
ENV MODE=small
RUN echo "$MODE" > out/mode
RUN rm one
COPY c.txt out/
CMD ["cat", "/app/out/mode"]
"""


def write(folder, name, text):
    path = os.path.join(folder, name)
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "wb") as f:
        f.write(text)


def timed(lab, client, folder, *args):
    """Times a build. client: "buildkit" or "classic" for Debian's docker, "buildx" for our own client over gRPC."""
    command = [SWARM, "buildx"] if client == "buildx" else [find_version2()]
    t = time.monotonic()
    subprocess.run([*command, "build", "-t", "built", *args, folder], check=True, timeout=600,
                   # without pipes, Python polls for the exit every 50 ms
                   stdin=subprocess.DEVNULL, capture_output=True,
                   env=dict(os.environ, DOCKER_HOST="unix://" + lab.sock(1),
                            DOCKER_BUILDKIT=str(int(client != "classic"))))
    return time.monotonic() - t


def client_alone(lab, _):
    """The lower bound for any daemon: the client starts, sends one small request and exits."""
    docker = find_version2()
    t = time.monotonic()
    subprocess.run([docker, "-H", "unix://" + lab.sock(1), "ps", "-q"], check=True, timeout=60,
                   stdin=subprocess.DEVNULL, capture_output=True)
    return time.monotonic() - t


def measure(metric, sides, once, rounds=ROUNDS):
    """Reports the median for each engine. The order of the engines alternates between rounds."""
    times = [[] for _ in sides]
    for i in range(rounds):
        for at in sorted(range(len(sides)), reverse=i % 2 == 1):
            times[at].append(once(sides[at], i))
    values = [statistics.median(t) for t in times]
    emit("builds", metric, values[0], "s", Docker.NAME if len(values) > 1 else None, *values[1:])


def small_steps(sides, folder):
    for name in ("a.txt", "b.txt", "c.txt", "lib/d.txt", "lib/e.txt"):
        write(folder, name, name.encode())
    write(folder, "Dockerfile", STEPS.encode())
    measure("client_alone", sides, client_alone)
    for client in ("buildkit", "buildx", "classic"):
        measure(f"12_steps_cold_{client}", sides, lambda lab, _, c=client: timed(lab, c, folder, "--no-cache"))
        measure(f"12_steps_cached_{client}", sides, lambda lab, _, c=client: timed(lab, c, folder), 3 * ROUNDS)


def many_files(sides, top):
    some = random.Random(1)
    for i in range(FILES):
        write(top, f"0/src/{i % 100}/{i}.txt", some.randbytes(some.randrange(200, 4000)))
    write(top, "0/Dockerfile", b"FROM busybox:1\nCOPY src /src\n")
    names = itertools.count()

    def changed(lab, client):
        folder = os.path.join(top, os.listdir(top)[0])
        write(folder, "src/0/changed", str(time.time_ns()).encode())
        return timed(lab, client, folder)

    def first(lab, client):
        """Engines identify a build context by its path, so renaming it makes the client send all files again."""
        os.rename(os.path.join(top, os.listdir(top)[0]), os.path.join(top, f"{next(names)}-new"))
        return changed(lab, client)

    for client in ("buildkit", "buildx"):
        measure(f"context_10000_files_new_{client}", sides, lambda lab, _, c=client: first(lab, c))
        for lab in sides:
            changed(lab, client)
        measure(f"context_10000_files_one_changed_{client}", sides, lambda lab, _, c=client: changed(lab, c))


def one_changed(sides, folder):
    some = random.Random(2)
    for i in range(BIG_MB // 10):
        write(folder, f"src/{i}", some.randbytes(10_000_000))
    write(folder, "Dockerfile", b"FROM busybox:1\nCOPY small /\nRUN --mount=target=/c ls /c/src | wc -l\n")
    write(folder, "small", b"")
    for lab in sides:
        timed(lab, "buildkit", folder)

    def once(lab, i):
        write(folder, "small", f"{lab.NAME} {i}".encode())
        return timed(lab, "buildkit", folder)
    measure("context_1_gb_one_changed", sides, once)


def bench_builds():
    with engines(swarm=False) as both:
        sides = [lab for lab in both if lab is not None]
        for bench in (small_steps, many_files, one_changed):
            with tempfile.TemporaryDirectory(prefix="swarm-bench-") as folder:
                bench(sides, folder)


if __name__ == "__main__":
    sys.exit("run it by tests/bench/run")
