# SPDX-License-Identifier: Apache-2.0
"""Overlay throughput and round trip next to plain kernel VXLAN and wireguard-go, all on one machine.

Both hosts, both containers and the wire share the processors, so trust the ratios: all variants are
up at once, each round measures them one after the other, and a ratio is the median over the rounds
of own/peer. "wire" mode: packets cross the underlay one by one at its MTU.

The *_cpu metrics are the CPU time of the whole machine (both ends, iperf3 and the underlay) for each
byte or datagram received, so they need an otherwise idle machine. idle_cpu is that of one swarm-netd.

    tests/python tests/bench/overlay.py [--build DIR] [--rounds N] [--seconds S]
                                        [--wireguard] [--realtime] [--only NAME]
Prints one JSON line for each metric and peer: {"bench","metric","value","unit","peer",...}.
"""
import argparse
import glob
import json
import os
import re
import statistics
import sys
import time

from helpers.overlay_lab import ROOT, Lab, addr_of, ns_argv, sh

IDLE_SECONDS = 3

Sample = dict[str, tuple[float, str]]  # the suffix of a metric's name: its value and unit


def machine_cpu_seconds() -> float:
    with open("/proc/stat") as f:
        user, nice, system, _idle, _iowait, irq, softirq = map(int, f.readline().split()[1:8])
    return (user + nice + system + irq + softirq) / os.sysconf("SC_CLK_TCK")


def process_cpu_seconds(pid: int) -> float:
    total_ns = 0
    for path in glob.glob(f"/proc/{pid}/task/*/schedstat"):
        with open(path) as f:
            total_ns += int(f.read().split()[0])
    return total_ns / 1e9


def iperf(lab: Lab, seconds: int, *argv: str) -> tuple[dict, float]:
    """Returns iperf3's summary and the seconds of CPU time that the machine used meanwhile."""
    server = lab.spawn(lab.c(2), "timeout", str(seconds + 10), "iperf3", "-s", "-1", "-p", "5201")
    lab.wait(lambda: "5201" in sh(*ns_argv(lab.c(2), "ss", "-Hltn", "sport", "=", ":5201")).stdout)
    before = machine_cpu_seconds()
    r = sh(*ns_argv(lab.c(1), "iperf3", "-J", "-c", addr_of(2), "-p", "5201", "-t", str(seconds),
                    *argv), timeout=seconds + 20)
    cpu = machine_cpu_seconds() - before
    server.wait(15)
    return json.loads(r.stdout)["end"], cpu


def tcp(lab: Lab, streams: int, seconds: int) -> Sample:
    end, cpu = iperf(lab, seconds, "-P", str(streams), "-C", "cubic")
    received = end["sum_received"]
    return {"": (received["bits_per_second"] / 1e9, "Gbit/s"), "_cpu": (cpu * 1e9 / received["bytes"], "ns/byte")}


def udp(lab: Lab, seconds: int) -> Sample:
    end, cpu = iperf(lab, seconds, "-u", "-b", "0", "-l", "64")
    total = end["sum"]
    received = total["packets"] - total["lost_packets"]
    return {"": (received / total["seconds"] / 1000, "kpps"), "_cpu": (cpu * 1e6 / received, "us/datagram"),
            "_lost": (total["lost_percent"], "%")}


def rtt(lab: Lab, interval: str, count: int) -> Sample:
    """With an interval of 0, each request follows the previous reply at once."""
    r = sh(*ns_argv(lab.c(1), "ping", "-q", "-i", interval, "-c", str(count), addr_of(2)), timeout=30)
    return {"": (float(re.search(r"= [\d.]+/([\d.]+)/", r.stdout).group(1)) * 1000, "us")}


def idle_cpu(lab: Lab) -> float:
    """The percentage of one CPU that swarm-netd uses without traffic."""
    pid = lab.netds[1].process.pid
    before = process_cpu_seconds(pid)
    time.sleep(IDLE_SECONDS)
    return (process_cpu_seconds(pid) - before) / IDLE_SECONDS * 100


METRICS = {
    "tcp_1_stream": lambda lab, seconds: tcp(lab, 1, seconds),
    "tcp_4_streams": lambda lab, seconds: tcp(lab, 4, seconds),
    "udp_64_received": udp,
    "rtt": lambda lab, _: rtt(lab, "0.002", 600),
    "rtt_back_to_back": lambda lab, _: rtt(lab, "0", 3000),
}


def setup(name, args):
    lab = Lab({"netd": "ovn", "vxlan": "ovv", "wireguard": "ovw"}[name], wire=not args.offload)
    try:
        if name == "netd":
            lab.netd(os.path.join(args.build, "bin", "swarm-netd"), args.netd_arg)
        elif name == "vxlan":
            lab.vxlan()
        else:
            lab.wireguard()
        if lab.ping(count=5) < 4:
            raise RuntimeError(name + ": containers do not reach each other")
    except BaseException:
        lab.close()
        raise
    return lab


def main():
    p = argparse.ArgumentParser()
    p.add_argument("--build", default=os.path.join(ROOT, "build"))
    p.add_argument("--rounds", type=int, default=5)
    p.add_argument("--seconds", type=int, default=3)
    p.add_argument("--wireguard", action="store_true", help="wireguard-go carrying VXLAN as well")
    p.add_argument("--offload", action="store_true", help="underlay takes 64 KB super-frames")
    p.add_argument("--realtime", action="store_true",
                   help="keep other load out altogether; not for UDP, whose sender never sleeps")
    p.add_argument("--only", choices=METRICS, action="append")
    p.add_argument("--netd-arg", action="append", default=[])
    p.add_argument("--verbose", action="store_true")
    args = p.parse_args()
    if args.realtime:
        os.sched_setscheduler(0, os.SCHED_RR, os.sched_param(1))
    else:
        os.nice(-20)  # all variants alike: what else runs on the machine disturbs less
    names = ["vxlan", "netd"] + (["wireguard"] if args.wireguard else [])
    labs = {}
    samples = {}
    units = {}
    try:
        for name in names:
            labs[name] = setup(name, args)
        for turn in range(args.rounds):
            order = names if turn % 2 == 0 else names[::-1]  # whoever goes first is disturbed more
            for metric, measure in METRICS.items():
                if args.only and metric not in args.only:
                    continue
                for name in order:
                    for suffix, (value, unit) in measure(labs[name], args.seconds).items():
                        samples.setdefault((metric + suffix, name), []).append(value)
                        units[metric + suffix] = unit
                        if args.verbose:
                            print("# %s %s %.2f" % (metric + suffix, name, value), file=sys.stderr)
        idle = idle_cpu(labs["netd"])
        if args.verbose:
            print(labs["netd"].netds[1].drops(), labs["netd"].netds[2].drops(), file=sys.stderr)
    finally:
        for lab in labs.values():
            lab.close()
    for metric, unit in units.items():
        own = samples.get((metric, "netd"))
        for peer in names:
            other = samples.get((metric, peer))
            if peer == "netd" or not own:
                continue
            ratios = [a / b for a, b in zip(own, other) if b > 0]
            print(json.dumps({
                "bench": "overlay", "metric": metric, "value": round(statistics.median(own), 3),
                "unit": unit, "peer": "plain kernel VXLAN" if peer == "vxlan"
                else "wireguard-go with VXLAN",
                "peer_value": round(statistics.median(other), 3),
                "ratio": round(statistics.median(ratios), 3) if ratios else None,
                "rounds": len(own)}), flush=True)
    print(json.dumps({"bench": "overlay", "metric": "idle_cpu", "value": round(idle, 3), "unit": "%"}))


if __name__ == "__main__":
    main()
