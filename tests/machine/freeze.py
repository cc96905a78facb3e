# SPDX-License-Identifier: Apache-2.0
"""Freezes a cluster with a replicated volume and a replicated project, for tests/integration/states.

usage: tests/python tests/machine/freeze.py COMMIT FOLDER [DEB]

It writes FOLDER/replicated-COMMIT.tar.xz with the state directories of three managers: one without DRBD (1), the
primary (2) and the standby (3). The programs of COMMIT run in today's package, which is built unless DEB gives
it."""
import base64
import json
import os
import pathlib
import sys
import tempfile
import time

import files
import systems
from drbd_cluster import Cluster, Options, cluster
from drbd_host import LAB, host, wait_for
from drbd_node import STATE, Hardware, Node
from helpers import freezing, project_folder
from machines import Machines

SCRIPT = """cd /data; echo -n 'written before' >file; mkdir -m 750 folder; seq 20000 >folder/numbers
chown -R 70:71 folder; ln -s file link; sync; exec sleep 100000"""
COMPOSE = """
volumes: {rows: {}}
services:
  app:
    image: serve:1
    stop_signal: SIGKILL
    deploy: {update_config: {monitor: 1ms}, rollback_config: {monitor: 1ms}}
    volumes: ["rows:/rows", "./site:/site"]
"""
PROJECT_VOLUMES = ("shop_rows", "shop.site")
HARDWARE = Hardware(disk_mib=1700)  # a volume without a size gets a share of the spare space


def fill_project(c: Cluster, folder: pathlib.Path) -> Node:
    """Two revisions of a project. Its declared volume is replicated from the start, and its relative mount is converted
    once it is written. Returns the primary."""
    def deploy(version: str, *options: str) -> None:
        project_folder.commit(folder, {"compose.yaml": COMPOSE, "site/index.html": version + "\n"})
        host("env", "-C", str(folder), *c.command("deploy", *options, "shop"), seconds=600)

    folder.mkdir()
    program = freezing.SERVE.replace("PORT", "80")  # the conversion waits until the writer listens
    c.swarm("import", '--change=CMD ["/serve"]', freezing.root_file_system(folder, "serve", program), "serve:1")
    deploy("one", "--replicate")
    deploy("two")
    primary, _ = c.wait_state("shop_rows", seconds=400)
    primary.until("cd /proc/$(swarm inspect -f '{{.State.Pid}}' $(swarm ps -q -f name=shop_app))/root && "
                  "echo row >rows/file && echo cached >site/cache && sync")
    c.wait_state("shop.site", primary=primary, seconds=400)
    wait_for("the verdict", lambda: "shop survives the loss of one machine" in c.attempt("status")[1])
    return primary


def fill_volume(c: Cluster, primary: Node) -> None:
    """Leaves the volume without its service, whose image would be most of the archive."""
    constraint = f"node.hostname=={primary.name}"
    c.service("writer", "mirrored", "16M", SCRIPT, "--stop-grace-period", "0s", "--constraint", constraint)
    c.wait_state("mirrored", "single", primary, seconds=400)
    c.swarm("service", "update", "--detach", "--constraint-rm", constraint, "writer")  # it rules out a standby
    c.wait_state("mirrored", primary=primary, seconds=400)
    primary.until(f"test -L {primary.mount_point('mirrored')}/_data/link && sync")
    c.swarm("service", "rm", "writer")
    c.each(lambda node: node.until("swarm rmi web:1"))


def write(c: Cluster, folder: str, archive: str) -> None:
    nodes = c.wait_state("mirrored")
    seen = {"now": int(time.time()), "lab": LAB, "volume": c.volume("mirrored"),
            "addresses": [node.address for node in nodes], "version": c.version("node1"),
            "project_volumes": [c.volume(name) for name in PROJECT_VOLUMES], "stack": c.get("/stacks/shop")}
    os.mkdir(folder)
    # Without a quorum, no failover starts when the nodes stop.
    c.lab("kill", "1", "all")
    nodes[1].sh("systemctl stop swarmd", 300)
    host("cp", "-a", f"/var/lib/swarm-lab/{LAB}/1", folder)
    os.unlink(f"{folder}/1/manager/raft/reserve")
    for number, node in enumerate(nodes, 2):
        text = node.sh(f"set -o pipefail; systemctl stop swarm-node swarmd && tar -C {STATE} --exclude=lost+found "
                       "--exclude=./manager/raft/reserve -cS . | gzip -1 | base64", 600)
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
            with cluster(machines, Options(restored=True, hardware=HARDWARE,
                                           earlier=packages.with_earlier_programs(commit))) as c:
                fill_volume(c, fill_project(c, pathlib.Path(folder, "shop")))
                write(c, f"{folder}/frozen", os.path.abspath(f"{to}/replicated-{commit}.tar.xz"))
        finally:
            machines.end_all()


if __name__ == "__main__":
    main(*sys.argv[1:])
