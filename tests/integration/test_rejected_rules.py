# SPDX-License-Identifier: Apache-2.0
"""A node that cannot install the nftables rules of containers reports a problem, and recovers by itself."""
import json
import subprocess

import pytest

from helpers.lab import TOP, Lab, wait_for


@pytest.mark.parametrize("table", ["swarm_ports", pytest.param("swarm_dns", marks=pytest.mark.slow)])
def test_rejected_rules_are_a_node_problem(tmp_path, table):
    library, rejected = tmp_path / "reject_rules.so", tmp_path / "rejected"
    subprocess.run(["cc", "-shared", "-fPIC", "-D_GNU_SOURCE", "-o", library,
                    f"{TOP}/tests/integration/reject_rules.c"], check=True, timeout=120)
    rejected.symlink_to(table)
    lab = Lab("rules")
    lab.env.update(LD_PRELOAD=str(library), REJECT_RULES=str(rejected), ASAN_OPTIONS="verify_asan_link_order=0")

    def has_problem():
        return "cannot install nftables rules" in json.dumps(lab.api("GET", "/nodes"))

    try:
        lab.up(1)
        lab.images("busybox")
        lab.api("POST", "/networks/create", {"Name": "inner", "Driver": "overlay"})
        lab.create("web", networks=["inner"])
        wait_for("the problem", has_problem, 60)
        wait_for("a task that waits for another node",
                 lambda: any("no suitable node" in t["Status"].get("Err", "") for t in lab.tasks("web")), 60)
        rejected.unlink()
        lab.wait_running("web", 1, 120)
        assert not has_problem()
    finally:
        lab.down()
