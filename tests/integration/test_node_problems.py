# SPDX-License-Identifier: Apache-2.0
"""A node that cannot run tasks says so, gets none, and recovers by itself."""
import json
import re
import resource
import time

import pytest

from helpers.cli import SWARM
from helpers.lab import Lab, wait_for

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


def message(lab, node, kind):
    found = lab.api("GET", f"/nodes/node{node}")["Status"].get("Problems", [])
    return next((p["Message"] for p in found if p["Kind"] == kind), None)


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


def test_node_without_free_descriptors_reports_it_and_recovers(lab):
    pid = lab.pid("swarmd", 2)
    limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
    resource.prlimit(pid, resource.RLIMIT_NOFILE, (3, limits[1]))
    try:
        problem = wait_for("the problem", lambda: problems(lab).get("open-files"))
    finally:
        resource.prlimit(pid, resource.RLIMIT_NOFILE, limits)
    assert "LimitNOFILE" in problem["Message"] and problem["Prevents"] == ["tasks"]
    lab.create("after", **ON_2)
    lab.wait_running("after", 1, timeout=60)
    assert "open-files" not in problems(lab)


def test_ingress_subnet_that_overlaps_a_network_of_the_node_is_reported(lab):
    def subnet(network):
        return lab.api("GET", f"/networks/{network}")["IPAM"]["Config"][0]["Subnet"]

    route = subnet("ingress").replace(".0/24", ".240/28")
    on_node2(lab, 'ip route add "$1" dev eth0', route)
    added = subnet("bridge").replace(".0.0/16", ".200.0/24")
    swarm(lab, "network", "enlarge", "--subnet", added, "ingress")
    for node, expected in ((1, f"{added} overlaps the node's network {subnet('bridge')}"),
                           (2, f"{subnet('ingress')} overlaps the node's network {route} (eth0)")):
        wait_for(expected, lambda: expected in (message(lab, node, "subnet-conflict") or ""))
    assert "subnet-conflict" not in problems(lab)


def test_volumes_and_images_that_do_not_fit_into_the_description_are_reported(lab):
    volumes = [f"v{i:0199}" for i in range(70)]
    for name in volumes:
        lab.api("POST", "/volumes/create", {"Name": name})
    # The problem may be reported before the last volume exists, and its message is not rewritten at once.
    assert re.search(r"only \d+ of \d+ named volumes", wait_for("the problem", lambda: message(lab, 1, "volume-list")))
    for i in range(200):
        lab.api("POST", f"/images/busybox:1/tag?repo={'r' * 200}&tag=t{i:0100}")
    assert "image prune" in wait_for("the problem", lambda: message(lab, 1, "image-list"))
    for name in volumes:
        lab.api("DELETE", f"/volumes/{name}")
    wait_for("the end of the problem", lambda: not message(lab, 1, "volume-list"))


def test_standalone_container_that_would_overflow_the_description_is_refused(lab):
    """The leader would ignore the whole description, and with it the node's problems."""
    lab.docker("network", "create", "--driver", "overlay", "--attachable", "shared")
    aliases = [f"--network-alias={i:060}" for i in range(1100)]
    refused = lab.docker("run", "--rm", "--network", "shared", *aliases, "busybox:1", "true", check=False)
    assert "too many standalone containers on overlay networks" in refused.stderr, refused.stderr
    lab.docker("run", "--rm", "--network", "shared", *aliases[:10], "busybox:1", "true")
