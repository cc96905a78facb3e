# SPDX-License-Identifier: Apache-2.0
"""Debian 12 and Debian 13 form one swarm over SSH, with "swarm init HOST" and "swarm node add". The Debian 12 manager
starts with the previous release. "swarm node upgrade" restarts no container, and one that mounts the API
socket can still use it. The stack comes back after both machines are rebooted."""
import os

from machine import same
from systems import DEBIAN_12, DEBIAN_13

STACK = """services:
  web:
    image: web:1
    command: [sh, -c, "echo $$NODE >/www/index.html; exec httpd -f -h /www"]
    environment: {NODE: "{{.Node.Hostname}}"}
    ports: ["8081:80"]
    deploy: {mode: global}
"""
# The administrator's client is unpacked from the package. It has its own configuration, as on a laptop.
CLIENT = "DOCKER_CONFIG=/root/client/config /root/client/usr/bin/swarm"
CONTAINERS = "swarm inspect -f '{{.Id}} {{.State.Pid}}' $(swarm ps -q)"


def allow_ssh(client, servers):
    client.sh("mkdir -p /root/.ssh")
    key = client.sh("ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519 && cat /root/.ssh/id_ed25519.pub")
    for server in servers:
        server.sh(f"mkdir -p /root/.ssh && echo '{key}' >/root/.ssh/authorized_keys && systemctl start ssh")


def check_routing_mesh(nodes):
    for node in nodes:
        node.until("for i in 1 2 3 4; do curl -sS -m 5 http://10.0.2.15:8081/; done | sort -u | xargs"
                   " | grep -x 'machine1 machine2'", 120)


def case(machines):
    earlier, current = machines.packages.earlier(), machines.packages.current("amd64")
    debs = {f"earlier/{os.path.basename(earlier)}": earlier, f"current/{os.path.basename(current)}": current}
    one = machines.new(lan=1, template=machines.template(DEBIAN_12))
    two = machines.new(lan=2, template=machines.template(DEBIAN_13, debs))
    first, second = one.connect_lan(), two.connect_lan()
    allow_ssh(two, (one, two))
    two.sh("dpkg-deb -x /files/swarmd.deb /root/client", 120)

    two.sh(f"{CLIENT} init --package /files/earlier --accept-host-key --advertise-addr {first} root@{first}", 900)
    two.sh(f"{CLIENT} node add --package /files/current --accept-host-key root@{second}", 900)
    same(two.sh(f"{CLIENT} node ls --format '{{{{.Hostname}}}} {{{{.Status}}}}'"), "machine1 Ready\nmachine2 Ready")
    version = two.sh("swarmd --version")
    assert one.sh("swarmd --version") != version

    two.sh(f"{CLIENT} load -i /files/web.tar", 120)
    one.sh(f"cat >stack.yml <<'END'\n{STACK}\nEND\nswarm stack deploy -c stack.yml site", 120)
    one.until("swarm service ls | grep 2/2", 180)
    check_routing_mesh((one, two))
    one.sh("swarm run -d --init --name client -v /var/run/docker.sock:/docker.sock web:1", 120)
    mounted = one.sh("swarm inspect -f '/proc/{{.State.Pid}}/root/docker.sock' client")
    containers = [node.sh(CONTAINERS) for node in (one, two)]

    two.sh(f"{CLIENT} node upgrade --all /files/current", 900)
    same(one.sh("swarmd --version"), version)
    check_routing_mesh((one, two))
    same([node.sh(CONTAINERS) for node in (one, two)], containers, "containers after the upgrade")
    one.until(f"curl -fsS -m 20 --unix-socket {mounted} http://swarm/_ping")

    for node in (two, one):
        node.shut_down("reboot")
    for node in (one, two):
        node.boot()
    one.until("swarm service ls | grep 2/2", 180)
    check_routing_mesh((one, two))
    one.until("swarm doctor", 120)
