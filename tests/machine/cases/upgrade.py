# SPDX-License-Identifier: Apache-2.0
"""Upgrades the package while a client sends requests continuously. All daemons are replaced, the containers keep
running, and no request fails."""
from machine import same

QUICK = True
# Only the shims may still run an old executable.
OLD = "ls -l /proc/[0-9]*/exe 2>/dev/null | grep 'swarm.*(deleted)' | grep -v swarm-shim"
# Under emulation, curl takes so long to start that it would use half of the VM's CPU.
ASK = ("while [ ! -e /tmp/stop ]; do timeout 20 busybox wget -qO- http://10.0.2.15:8081/ || echo lost; sleep 0.2; done"
       " >/tmp/asked 2>&1")


def case(machines):
    m = machines.node()
    m.sh("docker service create -d --name web --replicas 2 -p 8081:80 web:1")
    m.until("docker service ls | grep 2/2")
    m.answers(8081)
    tasks = m.sh("docker ps -q --no-trunc | sort")

    m.sh(f"systemd-run --unit=asker sh -c '{ASK}'")
    m.sh("apt-get install -y /files/next.deb", 300)
    m.until(f"! {OLD}")
    m.until("docker node ls | grep Leader")
    m.sh("touch /tmp/stop; while systemctl is-active -q asker; do sleep 0.2; done")
    same(m.sh("sort -u /tmp/asked"), "hello", "what the client got")
    same(m.sh("docker ps -q --no-trunc | sort"), tasks, "containers")
