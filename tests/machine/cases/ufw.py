# SPDX-License-Identifier: Apache-2.0
"""Published ports keep working when ufw is enabled, and a rule in DOCKER-USER can block one."""
from machine import Failed, same


def case(machines):
    m = machines.node()
    m.sh("docker service create -d --name web -p 8081:80 -p 8082:80 web:1")
    m.answers(8081)
    m.sh("ufw --force enable", 240)
    same(m.answers(8081, 10, each=2), "hello\n")
    m.sh("iptables -I DOCKER-USER -p tcp -m conntrack --ctorigdstport 8081 --ctdir ORIGINAL -j DROP")
    try:
        m.get(8081)
        raise Failed("a port that the administrator has closed answers")
    except OSError:
        same(m.get(8082), "hello\n")
    machines.end(m)
