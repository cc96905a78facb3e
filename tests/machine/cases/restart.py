# SPDX-License-Identifier: Apache-2.0
"""Containers keep running when swarmd is restarted or stopped for 8 s, even in a single-node swarm."""
from machine import same

TASKS = "docker ps -q --no-trunc | sort | xargs docker inspect -f '{{.Id}} {{.State.Pid}}'"


def case(machines):
    m = machines.node()
    m.sh("docker service create -d --name web --replicas 2 -p 8081:80 web:1")
    m.until("docker service ls | grep 2/2")
    m.answers(8081)
    before = m.sh(TASKS)

    m.sh("systemctl restart swarmd")
    same(m.get(8081), "hello\n")
    same(m.sh(TASKS), before, "containers and their processes after a restart")

    m.sh("systemctl stop swarmd && sleep 8")
    same(m.get(8081), "hello\n")
    m.sh("systemctl start swarmd")
    m.until("docker service ls | grep 2/2")
    m.sh("sleep 10")  # long enough for the tasks to be replaced, if that were going to happen
    same(m.sh(TASKS), before, "containers and their processes after 8 s without swarmd")
    same(m.get(8081), "hello\n")
