# SPDX-License-Identifier: Apache-2.0
"""A swarm of three managers and a worker that have no IPv4 addresses."""
import json

import pytest

from helpers.dual_stack import iperf3, source_seen, tasks
from helpers.inside import Netns
from helpers.lab import Lab, wait_for

NODES = (1, 2, 3, 4)


class Ipv6Lab(Lab):
    def ip(self, i):
        return f"fd00:150::{i}"

    def get(self, node, port, path="/", seconds=3):
        r = self.client("curl", "-sf", "--max-time", str(seconds), f"http://[{self.ip(node)}]:{port}{path}")
        return r.stdout if r.returncode == 0 else None


@pytest.fixture(scope="module")
def lab():
    """Each node gives its address in another form. Only node 1 is given the image."""
    lab = Ipv6Lab("ipv6-only")
    try:
        lab.run("up", 4, "--ipv6-only", "--no-join", timeout=120)
        assert "[fd00:150::1]:2377" in lab.docker("swarm", "init").stdout
        tokens = lab.api("GET", "/swarm")["JoinTokens"]
        lab.refused = lab.docker("swarm", "join", "--token", tokens["Worker"], "--data-path-addr", "192.168.150.4",
                                 "fd00:150::1", node=4, check=False).stderr
        for node, role, options in ((2, "Manager", ["[fd00:150::1]:2377"]),
                                    (3, "Manager", ["--advertise-addr", "fd00:150::3", "fd00:150::1"]),
                                    (4, "Worker", ["--advertise-addr", "eth0", "--listen-addr", "[::]:2377",
                                                   "--data-path-addr", "fd00:150::4", "[fd00:150::2]"])):
            lab.docker("swarm", "join", "--token", tokens[role], *options, node=node)
        lab.images("busybox")
        wait_for("all nodes", lambda: [n["Status"]["State"] for n in lab.nodes(node=3)] == ["ready"] * 4)
        yield lab
    finally:
        lab.down()


def test_nodes_show_their_addresses(lab):
    nodes = {n["Description"]["Hostname"]: n for n in lab.nodes(node=3)}
    assert [nodes[f"node{i}"]["Status"]["Addr"] for i in NODES] == [lab.ip(i) for i in NODES]
    assert nodes["node2"]["ManagerStatus"]["Addr"] == "[fd00:150::2]:2377"
    assert lab.api("GET", "/info", node=4)["Swarm"]["NodeAddr"] == "fd00:150::4"


def test_node_with_an_ipv4_data_path_cannot_join(lab):
    assert "data path address is 192.168.150.4, but the swarm's data path uses IPv6" in lab.refused


@pytest.mark.parametrize("encrypted, mtu", [("true", 1398), ("false", 1430)])
def test_overlay_carries_both_families(lab, encrypted, mtu):
    name = "encrypted-" + encrypted
    lab.docker("network", "create", "-d", "overlay", "--ipv6", "-o", "encrypted=" + encrypted, name)
    lab.create(name, replicas=4, networks=[name], Placement={"MaxReplicas": 1})
    a, *others = tasks(lab, name, name, 4)
    assert json.loads(a.run("ip", "-j", "link", "show", "eth0"))[0]["mtu"] == mtu
    for b in others:
        assert source_seen(a.netns, b.netns, b.ip) == a.ip
        assert source_seen(b.netns, a.netns, a.ip6) == b.ip6
    assert iperf3(a, others[0], others[0].ip6)["sum_sent"]["bytes"] >= 20 << 20


def test_published_port_answers_on_every_node_and_keeps_the_client_address(lab):
    lab.create("published", ports=[(7000, 7000)], Placement={"Constraints": ["node.hostname==node4"]})
    task, = lab.wait_running("published", 1, timeout=60)
    server = Netns(lab.container_pid(task, 4))
    for node in NODES:
        assert source_seen(Netns(name=f"swl-{lab.name}-client"), server, lab.ip(node)) == lab.ip(250)


def test_logs_come_from_other_nodes(lab):
    lab.create("talk", command=("sh", "-c", "echo hello; exec sleep 100000"),
               Placement={"Constraints": ["node.ip==fd00:150::4"]})
    lab.wait_running("talk", 1, timeout=60)
    wait_for("the line", lambda: "node4    | hello" in lab.docker("service", "logs", "talk", node=2).stdout)


def test_visualizer_answers(lab):
    assert "node4" in wait_for("the state", lambda: lab.get(2, 8080, "/state.json"))


def test_swarm_outlives_its_leader(lab):
    old = wait_for("a leader", lab.leader)
    other = old % 3 + 1
    lab.run("kill", old, "all")
    wait_for("another leader", lambda: lab.leader([other]) not in (None, old), timeout=60)
    lab.run("start", old)
    lab.create("afterwards", node=other, Placement={"Constraints": [f"node.hostname==node{old}"]})
    lab.wait_running("afterwards", 1, timeout=60, node=other)
