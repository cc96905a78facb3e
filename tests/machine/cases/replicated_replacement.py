# SPDX-License-Identifier: Apache-2.0
"""Three VMs in two zones. A standby that stays off is replaced by the third VM after ten minutes, and its copy is
deleted when it returns. "node upgrade" waits while there is one copy, and later upgrades the primary under writes."""
from drbd_cluster import Options, cluster
from drbd_host import wait_for
from drbd_node import IMAGES
from machine import same

TASK = "n=0; while echo $n >>/data/records && sync /data/records; do n=$((n + 1)); sleep 1; done"
PACKAGE = "/tmp/swarmd_$(dpkg-deb -f /files/next.deb Version)_amd64.deb"
INSTALLED = "dpkg-query -W -f '${Version}' swarmd"
CONTAINER = "swarm ps -q -f name=^log | grep ."


def check(c):
    for node, zone in zip(c.nodes, "aab"):
        c.swarm("node", "update", "--label-add", f"zone={zone}", node.name)
    c.service("log", "records", "16M", TASK)
    primary, standby = c.wait_state("records")
    assert c.nodes[2] in (primary, standby), "both copies are in one zone"
    spare, = set(c.nodes) - {primary, standby}
    container, version = primary.until(CONTAINER), primary.sh(INSTALLED)

    standby.cut_power()
    c.wait_state("records", "single", primary)
    status, output = primary.run(f"cp /files/next.deb {PACKAGE}; swarm node upgrade --timeout 20s {PACKAGE}", 300)
    assert status != 0 and "volume records does not have two current copies" in output, output
    same(primary.sh(INSTALLED), version)

    wait_for("another standby", lambda: c.volume("records")["Standby"]["Hostname"] == spare.name, 660)
    c.compare_copies("records")
    c.boot()
    c.wait_ready()
    standby.until(f"! grep -sx records {IMAGES}/*/name", 120)

    primary.sh(f"swarm node upgrade {PACKAGE}", 900)
    assert primary.sh(INSTALLED) != version
    same(primary.sh(CONTAINER), container)
    c.compare_copies("records")
    records = primary.sh(f"cat {primary.mount_point('records')}/_data/records").split()
    assert len(records) > 100 and records == list(map(str, range(len(records)))), records


def case(machines):
    with cluster(machines, Options(file_systems=("ext4",) * 3)) as c:
        check(c)
