# SPDX-License-Identifier: Apache-2.0
"""The resources that a node uses. An inventory maps each kind to a number or to a list of descriptions."""
import collections
import contextlib
import glob
import json
import os
import re
import subprocess

from cluster import DAEMONS, NODES, read

# By the end of the kind's name; the first match counts. All other kinds must not grow at all.
ALLOWED_GROWTH = {
    "swarm-manager memory KiB": 16000,  # the Raft log since the last snapshot
    "memory KiB": 6000,
    "manager disk KiB": 100000,
    "disk KiB": 8000,
    "descriptors": 6,  # depend on which manager leads
    "threads": 4,  # started on demand
    "files": 3,
    "neighbours cached entries": 6000,  # several for each of the last addresses of ended tasks
    # The anti-spoofing elements of about 300 ended containers (ANTISPOOF_SPARE), about 12 for each.
    "overlay nftables cached entries": 3600,
    "nftables cached entries": 150,  # 3 for each spare chain (BALANCER_SPARE_PICKERS), in two families
}


def output(*argv):
    return subprocess.run(argv, capture_output=True, text=True, errors="replace", timeout=60).stdout


def processes(c, node):
    found = c.processes(node)
    yield "processes", [name for name in found.values() if name != "swarm-manager"]
    for pid, name in found.items():
        status = dict(re.findall(r"^(RssAnon|Threads):\s*(\d+)", read(f"/proc/{pid}/status"), re.M))
        if name not in DAEMONS or len(status) != 2:
            continue
        descriptors = []
        for path in glob.glob(f"/proc/{pid}/fd/*"):
            with contextlib.suppress(OSError):
                descriptors.append(os.readlink(path))
        children = " ".join(map(read, glob.glob(f"/proc/{pid}/task/*/children"))).split()
        yield f"{name} memory KiB", int(status["RssAnon"])
        yield f"{name} threads", int(status["Threads"])
        yield f"{name} descriptors", descriptors
        yield f"{name} zombies", sum("(zombie)" in read(f"/proc/{child}/status") for child in children)


def cgroups(c, node):
    name = f"swarm-lab-{c.lab.name}-{node}"
    roots = glob.glob(f"/sys/fs/cgroup/{name}") + glob.glob(f"/sys/fs/cgroup/*/{name}")
    folders = [folder for root in roots for folder, _, _ in os.walk(root)]
    pids = {pid for folder in folders for pid in read(f"{folder}/cgroup.procs").split()}
    names = (read(f"/proc/{pid}/comm").strip() for pid in pids)
    yield "cgroups", folders
    yield "processes in cgroups", [name for name in names if name not in ("", "sleep", *DAEMONS)]


def storage(c, node):
    listing = output("find", c.state_dir(node), f"{c.run_dir(node)}/run", "-printf", r"%k %P\n")
    counted = re.findall(r"^(\d+) (?!audit|snapshot/|volumes/data|volumes/\.new-\.)(.+)", listing, re.M)
    sizes = {path: int(kib) for kib, path in counted}
    manager_kib = sum(kib for path, kib in sizes.items() if path.startswith("manager"))
    yield "manager disk KiB", manager_kib
    yield "disk KiB", sum(sizes.values()) - manager_kib
    yield "files", [path for path in sizes if not re.match(r"manager|image/|containers/.+/|volumes/\.moved", path)]
    yield "mounts", re.findall(rf"^\S+ (\S*/{c.lab.name}/\S*)", read(f"{c.proc(node)}/mounts"), re.M)


def neighbours(shell):
    """Returns the entries in use, and the number of those that remain for the addresses of ended tasks."""
    entries = shell("ip neighbour show nud permanent; bridge fdb show | grep -e static -e dst").splitlines()
    ended = {e.split()[0] for e in entries if " dev swR" in e}
    used = [e for e in entries if ended.isdisjoint(e.split())]
    return used, len(entries) - len(used)


def nftables(shell):
    """Returns the objects in use, and the number of load-balancing chains and port entries that are kept for reuse."""
    used, cached = [], 0
    for item in json.loads(shell("nft --json --stateless list ruleset"))["nftables"]:
        (kind, fields), = item.items()
        name = f"{kind} {fields.get('table')} {fields.get('chain', fields.get('name'))}"
        expires = {"dynamic", "timeout"} & set(fields.get("flags", []))
        entries = [name] + [f"{name} {element}" for element in fields.get("elem", []) if not expires]
        if re.search(r" swarm_ports | (round_robin|random)_\d+$| picker_chains$", name):
            cached += len(entries)
        else:
            used += entries
    return used, cached


def network(name, netns):
    def shell(command):
        return output("nsenter", f"--net={netns}", "sh", "-c", command)

    yield f"{name} links", shell("ip -brief link").splitlines()
    yield f"{name} routes", shell("ip route show table all; ip -4 rule; ip -6 rule").splitlines()
    for kind in (neighbours, nftables):
        used, cached = kind(shell)
        yield f"{name} {kind.__name__}", used
        yield f"{name} {kind.__name__} cached entries", cached


def take(c, node):
    c.prune_containers(node)  # the task history of the permanent services
    return dict([*processes(c, node), *cgroups(c, node), *storage(c, node), *network("host", f"{c.proc(node)}/ns/net"),
                 *network("overlay", f"{c.proc(node)}/root{c.state_dir(node)}/netns/overlay")])


def amount(value):
    return len(value) if isinstance(value, list) else value


def largest(c):
    """Returns the largest value of each kind on any node. Nodes change roles, so each may reach it."""
    inventories = [take(c, node) for node in NODES]
    return {kind: max((i[kind] for i in inventories if kind in i), key=amount) for kind in set().union(*inventories)}


def without_numbers(value):
    lines = value if isinstance(value, list) else []
    return collections.Counter(re.sub(r"[0-9a-f]*\d[0-9a-f]*", "#", line) for line in lines)


def growth(c, baseline):
    for node in NODES:
        for kind, value in take(c, node).items():
            allowed = next((limit for end, limit in ALLOWED_GROWTH.items() if kind.endswith(end)), 0)
            if amount(value) > amount(baseline[kind]) + allowed:
                added = (without_numbers(value) - without_numbers(baseline[kind])).most_common(8)
                yield f"node{node}: {kind} grew from {amount(baseline[kind])} to {amount(value)} {added}"
