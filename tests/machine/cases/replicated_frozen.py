# SPDX-License-Identifier: Apache-2.0
"""The current package starts on the state directories that 1.9 and 2.0 have left on a manager, a primary and a standby.
The volumes have their files and become protected again, their copies are equal, and the standby can take over. The
replicated project of 2.0 can be rolled back. SWARM_SCENARIOS selects archives by their commit."""
import json
import os
import shutil
import time

from drbd_cluster import Options, cluster, run_scenarios
from drbd_host import LAB, host, wait_for
from drbd_node import IMAGES, STATE
from files import TOP
from machine import same

COMMITS = ("7031de1b", "3c3a91c9")
VOLUME = "mirrored"
READ = "cd /data; cat link; echo; stat -c '%u:%g %a' folder; seq 20000 | cmp - folder/numbers"


def open_states(c, commit, then):
    """The clocks are set back, so that no certificate has expired."""
    def replace_state(node):
        # tar keeps neither the reserved space nor the attribute.
        node.sh(f"""set -e
systemctl stop swarm-node swarmd; find {STATE} -mindepth 1 -delete; rm -rf /run/swarm
tar -C {STATE} -xf /files/{commit}-{2 + then["addresses"].index(node.address)}.tar
for image in {IMAGES}/*/*.img; do fallocate -l $(stat -c %s $image) $image; done; chattr +S {IMAGES}/*/data.img
date -s @$((EPOCHSECONDS + {offset})); systemctl start swarmd; swarm load -i /files/web.tar""", 400)

    offset = then["now"] + 600 - int(time.time())
    nodes = c.add_machines("ext4", "ext4")
    c.lab("kill", "1", "all")
    shutil.rmtree(f"/var/lib/swarm-lab/{LAB}/1")
    host("cp", "-a", f"{c.machines.folder}/{commit}/1", f"/var/lib/swarm-lab/{LAB}")
    c.each(replace_state, nodes)
    c.skew_manager(offset)
    # The stored state already says "Ready" and "protected". Only a new version shows that a node has connected.
    wait_for("all nodes report the current version",
             lambda: then["version"] not in map(c.version, ("node1", *(node.name for node in nodes))))
    c.wait_ready()


def check_files(node):
    container = node.until("swarm ps -q -f name=reader | grep .", 240)
    same(node.sh(f'swarm exec {container} sh -ec "{READ}"').splitlines(), ["written before", "70:71 750"])


def check_project_files(node, version):
    """Its image has no shell."""
    pid = node.until("swarm inspect -f '{{.State.Pid}}' $(swarm ps -q -f name=shop_app) | grep -vx 0", 240)
    same(node.sh(f"cd /proc/{pid}/root && cat rows/file site/cache site/index.html").split(),
         ["row", "cached", version])


def check_project(c, then):
    """Returns the primary and the standby."""
    pair, = {c.wait_state(volume["Name"], seconds=400) for volume in then["project_volumes"]}
    wait_for("the verdict", lambda: "shop survives the loss of one machine" in c.attempt("status")[1])
    stack = c.get("/stacks/shop")
    same({name: stack[name] for name in ("Replicate", "Revision", "Modified")},
         {"Replicate": True, "Revision": 2, "Modified": []})
    check_project_files(pair[0], "two")
    c.swarm("rollback", "shop", seconds=400)
    check_project_files(pair[0], "one")
    return pair


def unpack(commit, folder):
    """Returns the archives of the VMs' state directories, as for Options.files."""
    os.mkdir(f"{folder}/{commit}")
    host("tar", "-C", f"{folder}/{commit}", "-xf", f"{TOP}/tests/integration/states/replicated-{commit}.tar.xz")
    for number in 2, 3:
        host("tar", "-C", f"{folder}/{commit}/{number}", "-cSf", f"{folder}/{commit}-{number}.tar", ".")
    return {f"{commit}-{number}.tar": f"{folder}/{commit}-{number}.tar" for number in (2, 3)}


def case(machines):
    def play(commit):
        with open(f"{machines.folder}/{commit}/seen.json") as f:
            then = json.load(f)
        with cluster(machines, Options(files=states, file_systems=(), role="worker", restored=True)) as c:
            open_states(c, commit, then)
            primary, standby = c.wait_state(VOLUME, seconds=400)
            c.service("reader", VOLUME, "16M", "exec sleep 100000")
            check_files(primary)
            if "stack" in then:
                primary, standby = check_project(c, then)
            for volume in then["volume"], *then.get("project_volumes", []):
                same(c.volume(volume["Name"])["ID"], volume["ID"])
                c.compare_copies(volume["Name"])
            primary.cut_power()
            check_files(standby)
            if "stack" in then:
                check_project_files(standby, "one")

    states = {name: path for commit in COMMITS for name, path in unpack(commit, machines.folder).items()}
    run_scenarios({commit: commit for commit in COMMITS}, play)
