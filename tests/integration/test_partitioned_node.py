# SPDX-License-Identifier: Apache-2.0
"""A node is partitioned away, and no leader remains to report it as down."""
import contextlib
import socket

from helpers.inside import Netns
from helpers.lab import make_lab, wait_for


def ask(lab, own_port, seconds):
    with Netns(name=f"swl-{lab.name}-client"):
        s = socket.socket()
    with s:
        s.settimeout(seconds)
        s.bind(("", own_port))
        s.connect((lab.ip(1), 8081))


def test_reused_source_port_is_not_routed_to_the_dead_node_again():
    lab = make_lab("silent", 2, managers=2, images=("web",))
    lost = []
    ports = iter(range(20000, 30000))

    def is_left_out():
        lost.append(next(ports))
        with contextlib.suppress(TimeoutError):
            ask(lab, lost[-1], 0.3)
            lost.pop()
        return "new connections go elsewhere" in lab.log(1)
    try:
        wait_for("two voters", lambda: [n.get("ManagerStatus", {}).get("Reachability") for n in lab.nodes()
                                        if n["Status"]["State"] == "ready"] == ["reachable"] * 2)
        lab.create("web", "web:1", None, replicas=2, ports=[(8081, 80)], Placement={"MaxReplicas": 1})
        lab.wait_running("web", 2)
        wait_for("both answer", lambda: len({lab.get(1, 8081, "/"), lab.get(1, 8081, "/")} - {None}) == 2)
        lab.run("partition", 2)
        wait_for("node 1 notices", is_left_out, 60)
        assert lost
        for port in lost:
            ask(lab, port, 20)
    finally:
        lab.down()
