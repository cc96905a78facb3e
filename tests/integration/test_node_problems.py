# SPDX-License-Identifier: Apache-2.0
"""A node that cannot run tasks says so, gets none, and recovers by itself."""
import json
import os
import re
import time

import pytest

from conftest import Lab, wait_for
from own_names import TOP

SWARM = os.path.join(os.environ.get("SWARM_BIN", os.path.join(TOP, "build/bin")), "swarm")
ON_2 = {"Placement": {"Constraints": ["node.hostname==node2"]}}


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    lab = Lab("problems")
    lab.policy = tmp_path_factory.mktemp("policy") / "policy.conf"
    lab.env["SWARMD_POLICY"] = str(lab.policy)
    try:
        lab.up(2, managers=1)
        lab.images("busybox")
        lab.create("old", **ON_2)
        lab.wait_running("old", 1)
        yield lab
    finally:
        lab.down()


def on_node2(lab, script, *args):
    """Runs in the node's own mount namespace, so that its mounts affect nothing else."""
    lab.run("exec", 2, "--", "sh", "-ec", script, "sh", *args)


def problems(lab):
    status = lab.api("GET", "/nodes/node2")["Status"]
    return {p["Kind"]: p for p in status.get("Problems", []) if p["Prevents"]}


def swarm(lab, *args):
    return lab.run("exec", 1, "--", SWARM, "-H", "unix://" + lab.sock(1), *args)


def test_problems_are_shown_steer_the_scheduler_and_clear(lab):
    began = time.time()
    old = lab.running("old")[0]["ID"]
    containers = f"/var/lib/swarm-lab/{lab.name}/2/containers"
    on_node2(lab, 'mount -t tmpfs test "${1%/*}"; echo "binds = /srv" >"$1"', str(lab.policy))
    on_node2(lab, 'mount --bind -o ro "$1" "$1"', containers)
    found = wait_for("both problems", lambda: len(p := problems(lab)) == 2 and p)
    assert f"{lab.policy}:1" in found["policy"]["Message"] and found["policy"]["Prevents"] == ["tasks"]
    assert found["disk-unwritable"]["Message"] == f"cannot write to {containers}: Read-only file system"

    assert [n["Status"]["State"] for n in lab.nodes()] == ["ready", "ready"]
    for table in (lab.docker("node", "ls").stdout, swarm(lab, "node", "ls")):
        assert re.search(r"node1 +Ready +Active", table), table
        assert re.search(r"node2 +Ready \((policy,disk-unwritable|disk-unwritable,policy)\) +Active", table), table
    assert " - policy, since " in swarm(lab, "node", "inspect", "--pretty", "node2")
    assert "Message:" in lab.docker("node", "inspect", "--pretty", "node2").stdout

    lab.create("spread", replicas=2)
    lab.create("pinned", **ON_2)
    assert {lab.number_of(t["NodeID"]) for t in lab.wait_running("spread", 2)} == {1}
    wait_for("the reason", lambda: [t for t in lab.tasks("pinned") if t["Status"]["State"] == "pending"
                                    and "node problem on 1 node" in t["Status"].get("Err", "")])

    on_node2(lab, 'umount "${1%/*}" "$2"', str(lab.policy), containers)
    lab.wait_running("pinned", 1, timeout=60)
    assert len(lab.tasks("pinned")) == 1 and not problems(lab)
    assert [t["ID"] for t in lab.running("old")] == [old]

    def changes():
        events = lab.docker("events", "--since", str(int(began)), "--until", "0s", "--filter", "type=node",
                            "--format", "{{json .Actor.Attributes}}").stdout
        return [json.loads(line) for line in events.splitlines() if "problems.new" in line]
    wait_for("the event of the recovery", lambda: changes()[-1]["problems.new"] == "")
    assert any("policy" in a["problems.new"] and a["name"] == "node2" and a["message"] for a in changes())


def test_node_that_cannot_create_cgroups_reports_its_runtime(lab):
    remount = 'findmnt -rn -t cgroup,cgroup2 -o TARGET | while read -r m; do mount -o "remount,bind,$1" "$m"; done'
    on_node2(lab, remount, "ro")
    try:
        lab.create("confined", **ON_2)
        assert "make cgroup" in wait_for("the problem", lambda: problems(lab).get("runtime"))["Message"]
    finally:
        on_node2(lab, remount, "rw")
    lab.wait_running("confined", 1, timeout=60)


def test_standalone_container_that_would_overflow_the_description_is_refused(lab):
    """The leader would ignore the whole description, and with it the node's problems."""
    lab.docker("network", "create", "--driver", "overlay", "--attachable", "shared")
    aliases = [f"--network-alias={i:060}" for i in range(1100)]
    refused = lab.docker("run", "--rm", "--network", "shared", *aliases, "busybox:1", "true", check=False)
    assert "too many standalone containers on overlay networks" in refused.stderr, refused.stderr
    lab.docker("run", "--rm", "--network", "shared", *aliases[:10], "busybox:1", "true")
