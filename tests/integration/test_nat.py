# SPDX-License-Identifier: Apache-2.0
"""Nodes whose advertised addresses are a router's, as in many clouds: none of them is on an interface of
its node, and a node does not reach itself by its own."""
import pytest

from helpers.lab import make_lab, wait_for


def outside(i):
    return f"203.0.113.{i}"


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("nat", 2, join=False)
    try:
        for i, other in ((1, 2), (2, 1)):
            lab.run("exec", i, "--", "nft",
                    "add table ip router; "
                    "add chain ip router in { type nat hook prerouting priority -150; }; "
                    "add chain ip router out { type nat hook postrouting priority 200; }; "
                    f"add rule ip router in ip daddr {outside(i)} dnat to {lab.ip(i)}; "
                    f"add rule ip router out ip daddr {outside(other)} snat to {outside(i)}")
            lab.run("exec", i, "--", "ip", "route", "add", outside(other), "via", lab.ip(other))
        yield lab
    finally:
        lab.down()


def test_they_form_a_swarm_with_an_overlay(lab):
    lab.docker("swarm", "init", "--advertise-addr", outside(1))
    token = lab.docker("swarm", "join-token", "-q", "manager").stdout.strip()
    lab.docker("swarm", "join", "--advertise-addr", outside(2), "--token", token, outside(1) + ":2377", node=2)
    wait_for("two nodes", lambda: [n["Status"]["State"] for n in lab.nodes()] == ["ready"] * 2)
    lab.docker("network", "create", "-d", "overlay", "net")
    lab.create("web", replicas=2, networks=["net"], ports=[(8091, 80)], command=(
        "sh", "-c", "hostname > /www/index.html; exec httpd -f -p 80 -h /www"))
    tasks = lab.wait_running("web", 2)
    assert len({t["NodeID"] for t in tasks}) == 2
    # Each node's mesh leads to both tasks, so half the answers cross the encrypted overlay.
    for node in (1, 2):
        answers = set()
        wait_for("both tasks", lambda: answers.add(lab.get(node, 8091)) or len(answers - {None}) == 2)
