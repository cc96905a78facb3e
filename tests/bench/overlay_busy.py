# SPDX-License-Identifier: Apache-2.0
"""Round trips and throughput between containers on two lab nodes, beside containers that use all processor time.

All containers and both swarm-netd processes are below one cgroup parent, because a CPU weight counts only among
siblings and the nodes share the processors. Each of OVERLAY_BUSY_ROUNDS (15) rounds measures the following, for
one second each.

- busy_ping_mean, _p99: ICMP echo every 2 ms. The kernel answers and takes the time, so only swarm-netd waits for a
  processor.
- busy_rtt_back_to_back_mean, _p99: a TCP request and response of 64 bytes, one after another
- busy_rtt_mean, _p99: the same with a pause of 2 ms before each request
- busy_tcp_1_stream: iperf3

The TCP times include the waits of the client and the server, which have the default weight. They need an otherwise
idle machine."""
import json
import os
import re
import statistics
from pathlib import Path

from helpers import cgroups
from helpers.lab import Lab, make_lab, wait_for
from ingress import MOUNTS
from rounds import emit_pairs

ROUNDS = int(os.environ.get("OVERLAY_BUSY_ROUNDS", 15))
BUSY_CONTAINERS = 4
PYTHON = ["/usr/bin/python3", "-c", Path(__file__).with_name("round_trips.py").read_text()]
PAUSES = {"busy_rtt_back_to_back": "0", "busy_rtt": "0.002"}  # seconds before each request
NETWORKS = {"encrypted": "true", "unencrypted": "false"}


def start(lab: Lab, node: int, name: str, network: str, command: list[str]) -> None:
    host_config = {"Mounts": MOUNTS, "NetworkMode": network, "CgroupParent": f"swarm-lab-{lab.name}-1"}
    body = {"Image": "busybox:1", "Cmd": command, "HostConfig": host_config}
    lab.api("POST", f"/containers/create?name={name}", body, node=node)
    lab.api("POST", f"/containers/{name}/start", node=node)


def set_up(lab: Lab) -> None:
    # A CPU weight counts only among siblings. The nodes share the processors, so both use the cgroups of node 1.
    lab.images("busybox", node=2)
    for network, encrypted in NETWORKS.items():
        lab.docker("network", "create", "-d", "overlay", "--attachable", "-o", f"encrypted={encrypted}", network)
        start(lab, 1, f"{network}-client", network, ["sleep", "100000"])
        start(lab, 2, f"{network}-echo", network, PYTHON)
        start(lab, 2, f"{network}-iperf", network, ["/usr/bin/iperf3", "-s"])
    (cgroups.cpu_directory(lab.pid("swarm-netd", 1)) / "cgroup.procs").write_text(str(lab.pid("swarm-netd", 2)))
    for network in NETWORKS:
        wait_for(network, lambda: lab.docker("exec", f"{network}-client", *PYTHON, f"{network}-echo", "0.1", "0",
                                             check=False).returncode == 0, 30)
    for i in range(BUSY_CONTAINERS):
        start(lab, 1, f"busy{i}", "none", ["sh", "-c", "while :; do :; done"])


def turn(lab: Lab, network: str) -> dict[tuple[str, str], float]:
    client = ("exec", f"{network}-client")
    pings = lab.docker(*client, "/usr/bin/ping", "-n", "-c300", "-i0.002", f"{network}-echo").stdout
    round_trips = {"busy_ping": [float(ms) * 1000 for ms in re.findall(r"time=([\d.]+)", pings)]}
    for metric, pause in PAUSES.items():
        output = lab.docker(*client, *PYTHON, f"{network}-echo", "1", pause).stdout
        round_trips[metric] = [float(word) for word in output.split()]
    results = {}
    for metric, times in round_trips.items():
        results[f"{metric}_mean", "us"] = statistics.mean(times)
        results[f"{metric}_p99", "us"] = statistics.quantiles(times, n=100, method="inclusive")[-1]
    iperf = json.loads(lab.docker(*client, "/usr/bin/iperf3", "-J", "-t1", "-c", f"{network}-iperf").stdout)
    results["busy_tcp_1_stream", "Gbit/s"] = iperf["end"]["sum_received"]["bits_per_second"] / 1e9
    return results


def bench_overlay_busy() -> None:
    lab = make_lab("busy", 2, managers=1)
    turns: dict[str, list[dict[tuple[str, str], float]]] = {network: [] for network in NETWORKS}
    try:
        set_up(lab)
        for i in range(ROUNDS):
            for network in sorted(NETWORKS, reverse=i % 2 == 1):
                turns[network].append(turn(lab, network))
    finally:
        lab.down()
    for key in turns["encrypted"][0]:
        emit_pairs("overlay", *key, [t[key] for t in turns["encrypted"]], "unencrypted overlay",
                   [t[key] for t in turns["unencrypted"]])
