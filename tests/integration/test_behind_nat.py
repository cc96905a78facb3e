# SPDX-License-Identifier: Apache-2.0
"""Workers behind routers that only let them dial out, a node that changes its address, and broken paths.

Nodes 1 (the manager) and 5 are public. The routers of nodes 2 and 3 keep the source port, and that of node 4 chooses a
random one for each destination."""
import contextlib
import json
import subprocess
import time

import pytest

from helpers.cli import SWARM, swarm
from helpers.lab import make_lab, wait_for

pytestmark = pytest.mark.slow

NODES = (1, 2, 3, 4, 5)
BIG = 300000


def ip(ns, *args):
    subprocess.run(["ip", "-n", ns, *args], check=True, timeout=10)


def router_of(lab, i):
    return f"swl-{lab.name}-{100 + i}"  # a name that "lab down" removes


def on_router(lab, i, *args):
    subprocess.run(["ip", "netns", "exec", router_of(lab, i), *args], check=True, timeout=10)


def put_behind_nat(lab, i, how):
    """The router takes over the node's link and address."""
    node, router = f"swl-{lab.name}-{i}", router_of(lab, i)
    subprocess.run(["ip", "netns", "add", router], check=True, timeout=10)
    ip(node, "link", "set", "eth0", "netns", router)
    ip(node, "link", "add", "eth0", "type", "veth", "peer", "name", "lan", "netns", router)
    for ns, link, address in ((router, "eth0", lab.ip(i)), (router, "lan", f"198.18.{i}.1"),
                              (node, "eth0", f"198.18.{i}.2")):
        ip(ns, "addr", "add", address + "/24", "dev", link)
        ip(ns, "link", "set", link, "up")
    ip(node, "route", "add", "default", "via", f"198.18.{i}.1")
    on_router(lab, i, "sysctl", "-qw", "net.ipv4.ip_forward=1")
    on_router(lab, i, "nft", "add table ip r; add chain ip r in { type filter hook input priority 0; policy drop; }; "
              "add chain ip r out { type nat hook postrouting priority 100; }; "
              f"add rule ip r out oif eth0 masquerade {how}")


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("behind", 5, join=False)
    try:
        for i, how in ((2, ""), (3, ""), (4, "fully-random")):
            put_behind_nat(lab, i, how)
        lab.docker("swarm", "init", "--advertise-addr", lab.ip(1))
        token = lab.docker("swarm", "join-token", "-q", "worker").stdout.strip()
        for i in NODES[1:]:
            lab.docker("swarm", "join", "--token", token, lab.ip(1) + ":2377", node=i)
        lab.docker("service", "create", "-d", "--name", "web", "--mode", "global", "-p", "8091:80", "--hostname",
                   "{{.Node.Hostname}}", "busybox:1", "sh", "-c",
                   f"hostname | tee /www/index.html; (hostname; head -c {BIG} /dev/zero | tr '\\0' x) >/www/big; "
                   "exec httpd -f -p 80 -h /www")
        lab.wait_running("web", 5, 60)
        yield lab
    finally:
        lab.down()


def paths(lab, i):
    r = swarm(lab, "node", "ping", "--format", "json", f"node{i}", check=False)
    return {row["Peer"]: row for row in map(json.loads, r.stdout.splitlines())}


def wait_paths(lab, i, **want):
    """Returns the rows of "node ping" once each named peer has that path and has answered."""
    rows = {}

    def check():
        rows.update(paths(lab, i))
        return all(rows[peer]["Path"] == path and rows[peer]["RTT"] != "-"
                   and rows[peer]["MTU"] == ("1500" if path == "direct" else "1460")
                   for peer, path in want.items() if peer in rows) and want.keys() <= rows.keys()
    try:
        wait_for(f"paths of node {i}", check, 40)
    except AssertionError as e:
        raise AssertionError(f"{e}: {rows}") from None
    return rows


def reaches_every_task(lab, i):
    """The mesh of node i delivers a large answer from each node's task."""
    seen = set()

    def fetch():
        text = lab.run("exec", i, "--", "curl", "-s", "-m", "2", "http://127.0.0.1:8091/big", check=False)
        name, _, body = text.partition("\n")
        if len(body) == BIG:
            seen.add(name)
        return len(seen) == len(NODES)
    wait_for(f"all tasks through node {i}", fetch, 40)


def problems(lab):
    return {(n["Description"]["Hostname"], p["Kind"]): p["Message"]
            for n in lab.nodes() for p in n["Status"].get("Problems", []) if "path" in p["Kind"] or "nat" in p["Kind"]}


def path_problems(lab):
    return [key for key in problems(lab) if "path" in key[1]]


def in_visualizer(lab):
    """The nodes for which the visualizer shows a problem that names the data port."""
    state = json.loads(wait_for("the visualizer", lambda: lab.get(1, 8080, "/state.json")))
    return [p["name"] for p in state["problems"] if "port 4789/udp" in p.get("error", "")]


@contextlib.contextmanager
def dropping(lab, i, match):
    lab.run("exec", i, "--", "nft",
            "add table ip closed; add chain ip closed in { type filter hook input priority 0; }; "
            f"add rule ip closed in {match} drop")
    try:
        yield
    finally:
        lab.run("exec", i, "--", "nft", "delete table ip closed")


def test_every_node_reaches_every_task(lab):
    for i in NODES:
        reaches_every_task(lab, i)
    wait_for("no problems", lambda: not path_problems(lab))


def test_node_ping_shows_direct_and_relayed_paths(lab):
    rows = wait_paths(lab, 2, node1="direct", node3="direct", node4="relayed", node5="direct")
    assert rows["node3"]["Via"] == lab.ip(3) + ":4789"  # the router's address, not the advertised one
    assert rows["node4"]["Via"] in ("node1", "node5")
    wait_paths(lab, 1, node4="direct")
    r = swarm(lab, "node", "ping", "self", "node4", check=False)
    header, row = r.stdout.splitlines()
    assert header.split() == ["PEER", "PATH", "VIA", "RTT", "LOSS", "MTU"]
    assert row.split()[:2] == ["node4", "direct"] and row.split()[2].startswith(lab.ip(4) + ":")
    assert r.returncode == 0
    assert "not found" in swarm(lab, "node", "ping", "node9", check=False).stderr
    assert "cannot be its own peer" in swarm(lab, "node", "ping", "node1", "node1", check=False).stderr


def test_logs_and_images_come_from_behind_nat(lab):
    wait_for("the log of node 4", lambda: "node4" in [
        line.split()[-1] for line in lab.docker("service", "logs", "web").stdout.splitlines()])
    container = lab.docker("create", "busybox:1", "true", node=4).stdout.strip()
    lab.docker("cp", SWARM, container + ":/large", node=4)  # more than the credit of a stream
    lab.docker("commit", container, "private:1", node=4)
    name = "private@" + lab.api("GET", "/distribution/private:1/json", node=4)["Descriptor"]["digest"]
    lab.create("copy", name, Placement={"Constraints": ["node.hostname==node2"]})
    lab.wait_running("copy", 1, 60)
    lab.docker("service", "rm", "copy")


def test_an_unencrypted_network_behind_nat_is_reported(lab):
    lab.docker("network", "create", "-d", "overlay", "--opt", "encrypted=false", "plain")
    lab.create("clear", networks=["plain"], Placement={"Constraints": ["node.hostname==node3"]})
    message = wait_for("the problem", lambda: problems(lab).get(("node3", "unencrypted-nat")))
    assert f"see it as {lab.ip(3)}" in message and "network plain cannot cross" in message
    lab.docker("service", "rm", "clear")


def test_a_closed_port_is_the_problem_of_its_node_only(lab):
    wait_paths(lab, 5, node1="direct", node2="direct", node3="direct", node4="direct")
    wait_paths(lab, 1, node2="direct", node3="direct", node4="direct")
    # A change of address causes the same problem, which is still reported for a while after it has ended.
    wait_for("the end of earlier problems", lambda: not path_problems(lab) and not in_visualizer(lab))
    with dropping(lab, 5, "udp dport 4789"):
        start = time.monotonic()
        shown = wait_for("the problem", lambda: in_visualizer(lab), every=0.2)
        print(f"shown after {time.monotonic() - start:.1f} s")
        assert shown == ["node5"]
        r = wait_for("the ping to fail for one peer", lambda: "1 of 4 peers are unreachable" in (
            ping := swarm(lab, "node", "ping", "node1", check=False)).stderr and ping)
        assert r.returncode == 1
        assert path_problems(lab) == [("node5", "data-path")]
        wait_for("the mesh to avoid the node, although its heartbeats arrive",
                 lambda: all(lab.get(1, 8091) not in (None, "node5\n") for _ in range(10)))
    wait_for("the recovery", lambda: not path_problems(lab), 60)


def test_a_router_and_a_node_change_their_addresses(lab):
    ip(router_of(lab, 3), "addr", "flush", "dev", "eth0")  # masquerading forgets its mappings
    ip(router_of(lab, 3), "addr", "add", lab.ip(33) + "/24", "dev", "eth0")
    lab.run("exec", 5, "--", "sh", "-c", f"ip -4 addr flush dev eth0; ip addr add {lab.ip(55)}/24 dev eth0")
    try:
        wait_for("the new addresses", lambda: [row["Via"] for peer, row in paths(lab, 1).items() if peer in (
            "node3", "node5") and row["Path"] == "direct"] == [lab.ip(33) + ":4789", lab.ip(55) + ":4789"], 40)
        wait_for("its own new address", lambda: lab.api("GET", "/info", node=5)["Swarm"]["NodeAddr"] == lab.ip(55))
        lab.wait_running("web", 5)
        for i in (3, 5):
            reaches_every_task(lab, i)
    finally:
        ip(router_of(lab, 3), "addr", "flush", "dev", "eth0")
        ip(router_of(lab, 3), "addr", "add", lab.ip(3) + "/24", "dev", "eth0")
