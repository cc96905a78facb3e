# SPDX-License-Identifier: Apache-2.0
"""After a power failure, the swarm and its services come back at the next boot."""


def case(machines):
    m = machines.node()
    m.sh("docker service create -d --name web --replicas 2 -p 8081:80 web:1")
    m.until("docker service ls | grep 2/2")
    m.answers(8081)
    m.cut_power()
    m.boot()
    assert m.answers(8081, 90) == "hello\n"
    m.until("docker service ls | grep 2/2")
    assert m.sh("docker node ls --format '{{.Status}} {{.ManagerStatus}}'") == "Ready Leader"
