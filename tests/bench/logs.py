# SPDX-License-Identifier: Apache-2.0
"""Benchmarks the log throughput of containers, with the "local" driver on both engines. Rounds alternate between the
engines."""
import datetime
import statistics

from engines import Docker, emit, engines

ROUNDS = 5
PIECE = 8 << 20  # size in bytes of the file that a container prints repeatedly
PIECES = 16
LINE = "0123456789" * 9 + "012345678"
SAY = f"yes {LINE} | head -c {PIECE} >/said; for i in $(seq {PIECES}); do cat /said; done"


def mib_per_second(lab, n):
    """Combined throughput of n containers, from the first process start to the last exit."""
    body = {"Image": "busybox:1", "Cmd": ["sh", "-c", SAY], "HostConfig": {
        "NetworkMode": "none", "LogConfig": {"Type": "local", "Config": {"compress": "false"}}}}
    ids = [lab.api("POST", "/containers/create", body)["Id"] for _ in range(n)]
    times = []
    for cid in ids:
        lab.api("POST", f"/containers/{cid}/start")
    for cid in ids:
        lab.api("POST", f"/containers/{cid}/wait", timeout=600)
        state = lab.api("GET", f"/containers/{cid}/json")["State"]
        if state["ExitCode"] != 0:
            raise RuntimeError(f"it ended with {state['ExitCode']}")
        times += [datetime.datetime.fromisoformat(state[k][:26].rstrip("Z")) for k in ("StartedAt", "FinishedAt")]
        lab.api("DELETE", f"/containers/{cid}")
    return n * PIECE * PIECES / 2**20 / (max(times) - min(times)).total_seconds()


def bench_logs():
    with engines(swarm=False) as both:
        sides = [lab for lab in both if lab is not None]
        for n in (1, 10):
            speeds = [[] for _ in sides]
            for i in range(ROUNDS):
                for at in sorted(range(len(sides)), reverse=i % 2 == 1):
                    speeds[at].append(mib_per_second(sides[at], n))
            value, *other = [statistics.median(s) for s in speeds]
            emit("logs", f"written_by_{n}", value, "MiB/s", Docker.NAME if other else None, *other)
