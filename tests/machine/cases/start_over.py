# SPDX-License-Identifier: Apache-2.0
"""A second person gains and loses access. "node reset" then empties two nodes whose replicated volume is in use, and
"init" forms a new swarm of them.

The commands name the VMs and never use --all, because the lab's manager is this machine."""
import re

from drbd_host import CLIENT_NETNS, attempt, host
from drbd_ledger import VOLUME, ledger
from drbd_node import STATE
from machine import same


def laptop(c):
    folder = c.machines.folder
    return ["nsenter", f"--net={CLIENT_NETNS}", "env", "-i", f"HOME={folder}", f"DOCKER_CONFIG={folder}/laptop",
            f"PATH={folder}/ssh:{c.programs}:/usr/bin"]


def check_access(c, node):
    def change(*args):
        status, output = c.attempt_with_ssh("node", *args, "--ssh-user", "root", "carol", node.name)
        assert status == 0, output

    carol = [*laptop(c), "ssh", "-oBatchMode=yes", f"carol@{node.address}"]
    change("grant", "--key", f"{c.machines.folder}/ssh/key.pub")
    host(*carol, "sleep 900 >/dev/null 2>&1 & swarm run -d --init --name hers --user $(id -u) web:1 sleep 901")
    node.sh("pgrep -fx 'sleep 900'")
    change("revoke")
    node.sh("! pgrep -fx 'sleep 900'")
    same(node.sh("swarm inspect -f '{{.State.Status}}' hers"), "running", "a container with her user ID")
    assert attempt(*carol, "true").returncode != 0


def check_reset(c, hosts):
    output = host(*laptop(c), "swarm", "node", "reset", "--force", *hosts, seconds=400)
    print(output, flush=True)
    same(output.count(f"replicated volume {VOLUME} "), 2, "listed copies")
    same(re.findall("Not deleted: (.*)", output), [f"{STATE}/lost+found"] * 2, "files that are not swarmd's")
    for node in c.nodes:
        same(node.sh("swarm ps -aq; swarm volume ls -q; swarm images -q; losetup -a; drbdsetup show all; "
                     f"find {STATE} -name data.img; systemctl is-active swarmd"), "active", "what remains")


def case(machines):
    with ledger(machines) as db:
        c = db.c
        _, standby = db.deploy("16M")
        hosts = [f"root@{node.address}" for node in c.nodes]
        for node in c.nodes:
            c.allow_ssh(node)
        check_access(c, standby)
        check_reset(c, hosts)
        output = host(*laptop(c), "swarm", "init", "--without", "haproxy,restic",
                      "--package", machines.packages.current("amd64"), *hosts, seconds=600)
        assert "Swarm initialized with 1 manager and 1 worker" in output, output
