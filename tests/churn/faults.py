# SPDX-License-Identifier: Apache-2.0
"""Changes of membership, and faults. Each fault is repaired before its function returns."""
import concurrent.futures
import contextlib
import os
import signal
import time

import mounts
from actions import ACTIONS, action, run_random
from cluster import DAEMONS, DEADLINE_S, NODES, is_alive, log, read
from helpers.lab import wait_for
from workload import active_moves, nodes_with_data

MEMBERSHIP, FAULTS = {}, {}


def repeat_until(c, done, *args, node=None):
    """A command that was refused during an election may have taken effect, so only done() decides."""
    def check():
        if not done():
            c.attempt(*args, node=node)
        return done()

    wait_for(" ".join(args[:3]), check, DEADLINE_S, every=1)


@action(2, MEMBERSHIP)
def promote_or_demote(c):
    workers = set(NODES) - c.managers
    promote = bool(workers)
    node = min(workers) if promote else c.pick(*NODES[1:])  # so that one manager can run for a long time

    def has_role():
        status = c.get(f"/nodes/node{node}").get("ManagerStatus") or {}
        return (status.get("Reachability"), c.get("/info", node)["Swarm"]["ControlAvailable"]) == (
            ("reachable", True) if promote else (None, False))

    c.managers.discard(node)
    c.allow_exit(node, "swarm-manager")
    repeat_until(c, has_role, "node", "promote" if promote else "demote", f"node{node}")
    if promote:
        c.managers.add(node)


@action(2, MEMBERSHIP)
def leave_and_join(c):
    if c.managers == set(NODES):
        promote_or_demote(c)
    node, = set(NODES) - c.managers
    if any(n["Spec"]["Availability"] == "drain" for n in c.get("/nodes")) or active_moves(c) or \
            node in nodes_with_data(c):
        return
    if c.get("/swarm").get("RootRotationInProgress"):  # its end replaces the token
        return
    c.wait_for_none(mounts.remove)  # its tasks would wait for a folder on the former node
    old_id, token = c.get("/info", node)["Swarm"]["NodeID"], c.get("/swarm")["JoinTokens"]["Worker"]

    def state():
        return c.get("/info", node)["Swarm"]["LocalNodeState"]

    c.allow_exit(node, "swarm-netd")
    repeat_until(c, lambda: state() == "inactive", "leave", "--force", node=node)
    c.has_removed_node = True
    repeat_until(c, lambda: all(n["ID"] != old_id for n in c.get("/nodes")), "node", "rm", "--force", old_id)
    repeat_until(c, lambda: state() == "active", "join", f"--token={token}", f"--advertise-addr={c.lab.ip(node)}",
                 f"{c.lab.ip(c.manager())}:2377", node=node)


@action(1, MEMBERSHIP)
def rotate_ca(c):
    c.swarm("ca", "--rotate", "--detach")


def lab(c, *args):
    log(f"lab {' '.join(map(str, args))}")
    c.lab.run(*args, timeout=DEADLINE_S)


def continue_without(c, node, seconds):
    c.counts["faults"] += 1
    c.unreachable = {node}
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        run_random(c, ACTIONS)
        time.sleep(1)
    c.unreachable = set()


def send(c, node, name, number):
    """Signals the daemon, or one of the shims. Returns the PIDs."""
    pids = [pid for pid, found in c.processes(node).items() if found == name]
    # Between fork and exec a child has the name of its parent. After the exec it would miss the SIGCONT.
    pids = [pid for pid in pids if not any(f"PPid:\t{other}\n" in read(f"/proc/{pid}/status") for other in pids)]
    if name not in DAEMONS:
        pids = c.random.sample(pids, min(1, len(pids)))
    log(f"{number.name} to {name} on node{node}")
    c.allow_exit(node, name, "swarm-socket")
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)
    return pids


def kill(c, node, name, number):
    pids = send(c, node, name, number)
    wait_for(f"the exit of {name} on node{node}", lambda: not any(map(is_alive, pids)), DEADLINE_S)


@action(12, FAULTS)
def kill_busy_swarmd(c):
    node = c.pick(*NODES)
    run_random(c, ACTIONS)
    time.sleep(c.random.random() / 3)
    kill(c, node, "swarmd", c.pick(signal.SIGKILL, signal.SIGKILL, signal.SIGTERM))
    continue_without(c, node, c.pick(0, 0, 0, 2, 10))
    lab(c, "start", node)


@action(6, FAULTS)
def kill_other_process(c):
    node = c.pick(*NODES)
    kill(c, node, c.pick(*DAEMONS[1:], "swarm-shim"), signal.SIGKILL)
    continue_without(c, node, 2)


@action(2, FAULTS)
def stall_daemon(c):
    node, name = c.pick(*NODES), c.pick("swarmd", "swarm-manager", "swarm-netd")
    send(c, node, name, signal.SIGSTOP)
    continue_without(c, node, c.pick(2, 6, 12))
    send(c, node, name, signal.SIGCONT)


def power_off(c, node):
    c.allow_exit(node, *DAEMONS)
    lab(c, "kill", node, "all")


@action(3, FAULTS)
def power_failure_of_a_node(c):
    node = c.pick(*NODES)
    power_off(c, node)
    continue_without(c, node, c.pick(0, 4, 12))
    lab(c, "start", node)


@action(1, FAULTS)
def power_failure_of_all_nodes(c):
    c.counts["faults"] += 1
    with concurrent.futures.ThreadPoolExecutor(len(NODES)) as threads:
        list(threads.map(lambda node: power_off(c, node), NODES))
    for node in c.random.sample(NODES, len(NODES)):
        lab(c, "start", node)


@action(3, FAULTS)
def partition(c):
    nodes = c.random.sample(NODES, c.pick(1, 2))
    lab(c, "partition", *nodes)
    continue_without(c, nodes[0], c.pick(2, 6, 15))
    lab(c, "heal")
