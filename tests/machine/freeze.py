# SPDX-License-Identifier: Apache-2.0
"""Freezes a cluster with a replicated volume, for tests/integration/states.

usage: tests/python tests/machine/freeze.py COMMIT FOLDER [DEB]

It writes FOLDER/replicated-COMMIT.tar.xz with the state directories of a manager (1), the primary (2) and the standby
(3). The programs of COMMIT run in today's package, which is built unless DEB gives it."""
import base64
import json
import os
import sys
import tempfile
import time

import files
import systems
from drbd_cluster import Cluster, Options, cluster
from drbd_host import LAB, host
from drbd_node import STATE
from machines import Machines

SCRIPT = """cd /data; echo -n 'written before' >file; mkdir -m 750 folder; seq 20000 >folder/numbers
chown -R 70:71 folder; ln -s file link; sync; exec sleep 100000"""


def fill(c: Cluster) -> None:
    """Leaves the volume without its service, whose image would be most of the archive."""
    c.service("writer", "mirrored", "16M", SCRIPT, "--stop-grace-period", "0s")
    primary, _ = c.wait_state("mirrored", seconds=400)
    primary.until(f"test -L {primary.mount_point('mirrored')}/_data/link && sync")
    c.swarm("service", "rm", "writer")
    c.each(lambda node: node.until("swarm rmi web:1"))


def write(c: Cluster, folder: str, archive: str) -> None:
    nodes = c.wait_state("mirrored")
    seen = {"now": int(time.time()), "lab": LAB, "volume": c.volume("mirrored"),
            "addresses": [node.address for node in nodes], "version": c.version("node1")}
    os.mkdir(folder)
    c.lab("kill", "1", "all")  # first, so that it starts no failover
    host("cp", "-a", f"/var/lib/swarm-lab/{LAB}/1", folder)
    os.unlink(f"{folder}/1/manager/raft/reserve")
    for number, node in enumerate(nodes, 2):
        text = node.sh(f"systemctl stop swarm-node swarmd && tar -C {STATE} --exclude=lost+found -cS . | gzip -1 | "
                       "base64", 600)
        with open(f"{folder}.tgz", "wb") as f:
            f.write(base64.b64decode(text))
        os.mkdir(f"{folder}/{number}")
        host("tar", "-C", f"{folder}/{number}", "-xf", f"{folder}.tgz")
    with open(f"{folder}/seen.json", "w") as out:
        json.dump(seen, out)
    host("env", "XZ_OPT=-9", "tar", "-C", folder, "-cSJf", archive, ".")


def main(commit: str, to: str, *deb: str) -> None:
    with tempfile.TemporaryDirectory(prefix="swarm-machine-") as folder:
        packages = files.Packages(list(deb), None, [], folder)
        machines = Machines(packages, systems.DEBIAN_12, folder)
        try:
            with cluster(machines, Options(role="worker", restored=True,
                                           earlier=packages.with_programs_of(commit))) as c:
                fill(c)
                write(c, f"{folder}/frozen", os.path.abspath(f"{to}/replicated-{commit}.tar.xz"))
        finally:
            machines.end_all()


if __name__ == "__main__":
    main(*sys.argv[1:])
