# SPDX-License-Identifier: Apache-2.0
"""The time of "swarm status" in a cluster with 1,000 services, from the start of the client to its exit."""
from __future__ import annotations

import json
import os
import statistics
import subprocess
import time

from engines import BUILD, Swarm, emit

SERVICES = 1000
ROUNDS = 21
LIMIT_MS = 200
CLIENT = os.path.join(os.environ.get("SWARM_BIN", os.path.join(BUILD, "bin")), "swarm")


def run(socket: str, *args: str) -> str:
    return subprocess.run([CLIENT, "-H", "unix://" + socket, "status", *args], stdout=subprocess.PIPE, text=True,
                          timeout=60).stdout


def median_ms(socket: str) -> float:
    times = []
    for _ in range(ROUNDS):
        start = time.monotonic()
        run(socket)
        times.append(1000 * (time.monotonic() - start))
    return statistics.median(times)


def bench_status() -> bool:
    """Each service has a route, a volume and three tasks that no node can take, so the responses list all of them."""
    with Swarm("status") as lab:
        without = median_ms(lab.sock(1))
        for i in range(SERVICES):
            lab.api("POST", "/volumes/create", {"Name": f"data{i}"})
            lab.api("POST", "/services/create", {
                "Name": f"web{i}", "Mode": {"Replicated": {"Replicas": 3}},
                "Labels": {"com.docker.stack.namespace": f"stack{i % 100}", "swarm.route": f"web{i}.test,port=80"},
                "TaskTemplate": {"ContainerSpec": {"Image": "busybox:1"},
                                 "Placement": {"Constraints": ["node.labels.absent==1"]}}})
        time.sleep(5)  # until the waiting tasks are problems
        ms = median_ms(lab.sock(1))
        emit("status", f"status_with_{SERVICES}_services", ms, "ms", "no services", without)
        report = json.loads(run(lab.sock(1), "--format", "json"))
    listed = [report["Services"]["Unconverged"], report["Routes"]["Failing"]]
    return all(len(items) == SERVICES for items in listed) and bool(report["Problems"]) and ms < LIMIT_MS
