# SPDX-License-Identifier: Apache-2.0
"""Runs random commands and faults on a lab, and checks that it converges and that nothing is left over."""
import argparse
import contextlib
import json
import os
import pathlib
import tempfile
import time

import backups
import convergence
import inventory
import mounts
import plugin_volumes
import workload
from actions import ACTIONS, run_random
from cluster import CLIENT_IP, NODES, UNAVAILABLE, Cluster, log
from faults import FAULTS, MEMBERSHIP
from helpers.lab import make_lab

ROUND_S = 40
PAUSE_S = 0.7


def retry(c, function):
    """Even without a fault, a loaded machine can cause an election, during which commands are refused."""
    c.wait_for_none(lambda _: function(c) or ())


def activate_nodes(c):
    for node in c.get("/nodes"):
        if node["Spec"]["Availability"] != "active":
            c.swarm("node", "update", "--availability=active", node["ID"])


def converge(c):
    retry(c, activate_nodes)
    retry(c, mounts.allow_convergence)
    c.wait_for_none(convergence.violations)
    c.wait_for_none(mounts.violations)
    c.wait_for_none(plugin_volumes.unbalanced_mounts)
    c.wait_for_none(backups.violations)
    c.watch_daemons()
    log("converged")


@contextlib.contextmanager
def emptied(c):
    def stop(c):
        c.swarm("service", "stop", "--detach", *workload.MOVABLE)

    def start(c):
        c.swarm("service", "start", "--detach", *workload.MOVABLE)

    c.wait_for_none(mounts.remove)
    c.wait_for_none(workload.remove_temporary)
    c.wait_for_none(plugin_volumes.remove_temporary)
    retry(c, stop)
    converge(c)
    yield
    retry(c, start)


def record_baseline(c):
    plugin_volumes.start(c)
    workload.create(c)
    backups.start(c)
    converge(c)
    for function in ACTIONS:
        retry(c, function)
    converge(c)
    with emptied(c):
        # Nodes release unused networks with a delay. A baseline that is taken too early is only less strict.
        inventory.largest(c)
        time.sleep(3)
        return inventory.largest(c)


def churn(c, seconds):
    end = time.monotonic() + seconds
    baseline, last = record_baseline(c), False
    while not last:
        with_faults = end - time.monotonic() < seconds * 2 / 3
        round_end = time.monotonic() + ROUND_S
        while time.monotonic() < round_end:
            run_random(c, {**ACTIONS, **MEMBERSHIP, **(FAULTS if with_faults else {})})
            c.check_daemons()
            time.sleep(PAUSE_S)
        converge(c)
        c.counts["rounds"] += 1
        last = with_faults and time.monotonic() + ROUND_S > end
        if last or c.counts["rounds"] % 3 == 0:
            with emptied(c):
                c.wait_for_none(inventory.growth, baseline)
                for kind, value in sorted(inventory.largest(c).items()) if last else ():
                    print(f"{kind:36} {inventory.amount(baseline[kind]):7} {inventory.amount(value):7}")


def save_logs(c, folder):
    folder.mkdir(parents=True, exist_ok=True)
    for node in NODES:
        (folder / f"node{node}.log").write_text(c.lab.log(node))
    for kind in ("nodes", "services", "tasks"):
        with contextlib.suppress(*UNAVAILABLE):
            (folder / f"{kind}.json").write_text(json.dumps(c.get(f"/{kind}"), indent=1))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--minutes", type=float, default=3)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--logs", type=pathlib.Path, metavar="DIR", help="save logs and objects there after a failure")
    options = parser.parse_args()
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        del os.environ[name]
    with tempfile.TemporaryDirectory(prefix="swarm-churn-") as folder:
        os.environ.update(DOCKER_CONFIG=folder, SWARMD_DNS=CLIENT_IP, SWARMD_METRICS_ADDR="0.0.0.0:9323")
        c = Cluster(make_lab("churn", len(NODES), managers=3, images=()), options.seed, folder)
        try:
            churn(c, options.minutes * 60)
        except BaseException:
            if options.logs:
                save_logs(c, options.logs)
            raise
        finally:
            c.lab.down()
            log(f"seed {options.seed}: " + ", ".join(f"{n} {name}" for name, n in sorted(c.counts.items())))


if __name__ == "__main__":
    main()
