# SPDX-License-Identifier: Apache-2.0
"""A restart of swarmd leaves containers running, and a reboot stops them with their own stop signal. After either,
the same containers are running and still have their files and logs."""
from machine import Failed, same

PROGRAM = 'trap "echo bye; exit 0" USR1; echo began >>/notes; while :; do sleep 0.2; done'
WARNINGS = "journalctl -q -p warning -o cat _SYSTEMD_INVOCATION_ID=$(systemctl show -P InvocationID swarmd)"


def containers(m):
    return m.sh("docker ps -q --no-trunc")


def case(machines):
    m = machines.node()
    m.sh("docker service create -d --name noted --restart-condition on-failure --stop-signal USR1 web:1 "
         f"sh -c '{PROGRAM}'")
    m.until("docker service ls | grep 1/1")
    before = containers(m)

    m.sh("systemctl restart swarmd")
    m.until("docker service ls | grep 1/1")
    same(containers(m), before, "containers after a restart")
    same(m.sh(WARNINGS), "", "warnings after a restart")

    took = m.shut_down("reboot")
    if took > 80:
        raise Failed(f"{took:.0f} s to shut down")
    m.boot()
    m.until("docker service ls | grep 1/1", 90)
    same(containers(m), before, "containers after a reboot")
    notes = f"/var/lib/swarm/containers/{before}/upper/notes"
    m.until(f"sed -n 2p {notes} | grep began")  # the container is running before its shell has written
    same(m.sh(f"cat {notes}"), "began\nbegan", "the container's file")
    same(m.sh("docker service logs --raw noted"), "bye", "the container's log")
