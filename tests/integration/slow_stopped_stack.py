# SPDX-License-Identifier: Apache-2.0
"""A laptop works with a stopped project over SSH: commands with pipes, a backup, and its restore on another machine."""
import json
import random

from helpers import snapshots, ssh_lab
from helpers.cli import swarm
from helpers.lab import wait_for
from helpers.steps import step

lab, machines = ssh_lab.lab, ssh_lab.machines  # fixtures
SERVER = {"image": "busybox:1", "command": "sleep 100000", "init": True,
          "deploy": {"update_config": {"monitor": "1ms"}}}
PROJECT = {
    "services": {
        "db": {**SERVER, "volumes": ["rows:/data", "./uploads:/uploads"]},
        "migrate": {"image": "busybox:1", "command": "true", "depends_on": ["db"]},
        "web": {**SERVER, "scale": 2, "depends_on": {"migrate": {"condition": "service_completed_successfully"}}},
    },
    "volumes": {"rows": {}},
}
DATA = random.Random(1).randbytes(20 << 20)


def shop(machines, script, status=0):
    return machines.client(f"cd /mnt/share/shop; {script}", status)


@step()
def test_pipes_are_exact_over_ssh(lab, machines):
    machines.client(f"cd /mnt/share/current; swarm init ann@{lab.ip(3)}; swarm node add ann@{lab.ip(2)}")
    lab.images("busybox", node=3)
    (machines.share / "shop/uploads").mkdir(parents=True)
    (machines.share / "shop/compose.yaml").write_text(json.dumps(PROJECT))
    (machines.share / "dump").write_bytes(DATA)
    swarm(lab, "node", "update", "--availability=pause", "node3", node=3)
    shop(machines, "swarm deploy; swarm node update --availability=active node3")
    shop(machines, "cat ../dump | swarm service run db sh -c 'cat >/data/rows; echo plan >/uploads/plan'")
    shop(machines, "swarm stack stop shop")
    dump = "swarm service run db sh -c 'cat /data/rows; exit 7'"
    assert shop(machines, f"({dump} || echo $? >&2) | cmp - ../dump") == "7\n"
    assert shop(machines, "swarm service run db cat <../dump | cmp - ../dump") == ""
    assert shop(machines, "swarm service run db yes | head -n 1").startswith("y\n")
    wait_for("the removal of the commands",
             lambda: not any(t.get("OneOff") for t in lab.api("GET", "/tasks", node=3)), 60)


@step(test_pipes_are_exact_over_ssh)
def test_restored_stack_stays_stopped_and_starts_with_its_data(lab, machines):
    snapshots.quick_repository(machines.share / "repository")
    (machines.share / "recovery.key").write_text(snapshots.schedule(lab, "/mnt/share/repository", node=3))
    snapshots.create(lab, node=3)
    for node in 2, 3:
        machines.sh(node, "systemctl stop swarmd swarm-node")
    print(machines.client(f"cd /mnt/share/current; swarm snapshot restore --key-file ../recovery.key ann@{lab.ip(1)} "
                          "--take-over"))
    assert all("StoppedAt" in lab.service(f"shop_{name}") for name in PROJECT["services"])
    assert not lab.api("GET", "/containers/json")
    assert shop(machines, "swarm service run db cat /uploads/plan") == "plan\n"
    shop(machines, "swarm stack start shop")
    assert len(lab.running("shop_web")) == 2
    assert shop(machines, "swarm service exec db cat /data/rows | cmp - ../dump") == ""
    assert shop(machines, "swarm service exec db cat /uploads/plan") == "plan\n"
    assert "No changes." in shop(machines, "swarm deploy")
