# SPDX-License-Identifier: Apache-2.0
"""ufw closes a published port until a label opens it, and a rule in DOCKER-USER can block it again."""
from machine import Failed, same


def check_closed(m, port):
    try:
        m.get(port)
        raise Failed("a port that the administrator has closed answers")
    except OSError:
        same(m.get(8082), "hello\n")


def case(machines):
    m = machines.node()
    m.sh("docker service create -d --name web -p 8081:80 -p 8082:80 -l swarm.host-ip.8082=0.0.0.0 web:1")
    m.answers(8081)
    m.sh("ufw --force enable", 240)
    m.until("swarm status | grep -F 'swarm.host-ip.8081=*'")
    check_closed(m, 8081)
    m.sh("docker service update -d --label-add 'swarm.host-ip.8081=*' web")
    same(m.answers(8081, 30, each=2), "hello\n")
    m.sh("iptables -I DOCKER-USER -p tcp -m conntrack --ctorigdstport 8081 --ctdir ORIGINAL -j DROP")
    check_closed(m, 8081)
    machines.end(m)
