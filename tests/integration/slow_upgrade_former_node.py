# SPDX-License-Identifier: Apache-2.0
"""The client upgrades a cluster of 2.0 over SSH in which a machine has joined twice. node4 is the laptop."""
import pathlib

from helpers import earlier, ssh_lab
from helpers.empty_machines import built_version, make_package
from helpers.lab import wait_for

lab, machines = ssh_lab.lab, ssh_lab.machines  # fixtures


def test_upgrade_of_all_nodes_skips_the_former_node_and_ends_without_it(lab, machines):
    def states():
        return sorted((n["Description"]["Hostname"], n["Status"]["State"]) for n in lab.nodes())

    earlier.skip_without(earlier.PREVIOUS)
    programs = pathlib.Path(earlier.cached_release(earlier.PREVIOUS))
    make_package(machines.share / "2.0", built_version(programs), programs=programs)
    for node in 1, 2:
        machines.sh(node, "dpkg -i /mnt/share/2.0/*.deb")
    machines.sh(1, f"swarm init --advertise-addr {lab.ip(1)}")
    join = f"swarm join --token {lab.api('GET', '/swarm')['JoinTokens']['Worker']} {lab.ip(1)}"
    machines.sh(2, f"{join} && swarm leave && {join}")
    wait_for("two nodes of node2", lambda: states() == [("node1", "ready"), ("node2", "down"), ("node2", "ready")], 60)

    host = f"ssh://root@{lab.ip(1)}/run/swarm/swarm.sock"
    output = machines.client(f"swarm -H {host} node upgrade --all /mnt/share/current")
    assert "node2: skipping node" in output and output.endswith("deploys work again.\n")
    assert states() == [("node1", "ready"), ("node2", "ready")]
