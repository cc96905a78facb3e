# SPDX-License-Identifier: Apache-2.0
""""apt remove" stops all daemons and containers but keeps the state, so reinstalling restores the services."""
from machine import same

RUNNING = "ps -eo comm | grep -E '^(swarm|httpd)'"


def case(machines):
    m = machines.node()
    m.sh("docker service create -d --name web -p 8081:80 web:1")
    m.answers(8081)

    m.sh("apt-get remove -y swarmd", 200)
    m.until(f"! {RUNNING}", 20)
    m.sh("test -d /var/lib/swarm")

    m.sh("apt-get install -y /files/swarmd.deb", 300)
    same(m.answers(8081), "hello\n")
