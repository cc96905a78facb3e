# SPDX-License-Identifier: Apache-2.0
"""The current package starts on the state directories that release 1.9 has left on a manager, a primary and a standby.
The volume has its files and becomes protected again, its copies are equal, and the standby can take over."""
import json
import shutil
import tempfile
import time

from drbd_cluster import Options, cluster
from drbd_host import LAB, host, wait_for
from drbd_node import IMAGES, STATE
from files import TOP
from helpers.earlier import PREVIOUS
from machine import same

ARCHIVE = f"{TOP}/tests/integration/states/replicated-7031de1b.tar.xz"
VOLUME = "mirrored"
READ = "cd /data; cat link; echo; stat -c '%u:%g %a' folder; seq 20000 | cmp - folder/numbers"


def open_states(c, folder, then):
    """The clocks are set back, so that no certificate has expired."""
    def replace_state(node):
        # tar keeps neither the reserved space nor the attribute.
        node.sh(f"""set -e
systemctl stop swarm-node swarmd; find {STATE} -mindepth 1 -delete; rm -rf /run/swarm
tar -C {STATE} -xf /files/state{2 + then["addresses"].index(node.address)}.tar
for image in {IMAGES}/*/*.img; do fallocate -l $(stat -c %s $image) $image; done; chattr +S {IMAGES}/*/data.img
date -s @$((EPOCHSECONDS + {offset})); systemctl start swarmd; swarm load -i /files/web.tar""", 400)

    offset = then["now"] + 600 - int(time.time())
    nodes = c.add_machines("ext4", "ext4")
    c.lab("kill", "1", "all")
    shutil.rmtree(f"/var/lib/swarm-lab/{LAB}/1")
    host("cp", "-a", f"{folder}/1", f"/var/lib/swarm-lab/{LAB}")
    c.each(replace_state, nodes)
    c.skew_manager(offset)
    # The stored state already says "Ready" and "protected". Only a new version shows that a node has connected.
    wait_for("all nodes report the current version",
             lambda: not any(PREVIOUS[:7] in c.version(name) for name in ("node1", *(node.name for node in nodes))))
    c.wait_ready()


def check_files(node):
    node.until("swarm ps -q | grep .")
    same(node.sh(f'swarm exec $(swarm ps -q) sh -ec "{READ}"').splitlines(), ["written before", "70:71 750"])


def case(machines):
    folder = tempfile.mkdtemp(dir=machines.folder)
    host("tar", "-C", folder, "-xf", ARCHIVE)
    with open(f"{folder}/seen.json") as f:
        then = json.load(f)
    for number in 2, 3:
        host("tar", "-C", f"{folder}/{number}", "-cSf", f"{folder}/state{number}.tar", ".")
    states = {name: f"{folder}/{name}" for name in ("state2.tar", "state3.tar")}
    with cluster(machines, Options(files=states, file_systems=(), role="worker", restored=True)) as c:
        open_states(c, folder, then)
        primary, standby = c.wait_state(VOLUME, seconds=400)
        same(c.volume(VOLUME)["ID"], then["volume"]["ID"])
        c.service("reader", VOLUME, "16M", "exec sleep 100000")
        check_files(primary)
        c.compare_copies(VOLUME)
        primary.cut_power()
        check_files(standby)
