# SPDX-License-Identifier: Apache-2.0
"""Without the memory cgroup, as on Raspberry Pi OS, a service with a memory limit runs, and the node says how to get
the limit enforced. The metrics omit the container's memory usage."""
from unittest import mock

import machine
from machines import start_swarm

REMEDY = "cgroup_enable=memory"


def case(machines):
    with mock.patch.object(machine, "KERNEL", machine.KERNEL + " cgroup_disable=memory"):
        m = machines.with_package()
    start_swarm(m)
    m.sh("docker service create -d --name web --limit-memory 64m --reserve-memory 16m -p 8081:80 web:1")
    machine.same(m.answers(8081), "hello\n")
    for command in ("swarm node ls", "docker info", "docker run --rm -m 64m web:1 true", "journalctl -b -u swarmd"):
        assert REMEDY in m.sh(command + " 2>&1"), command

    m.sh("echo 'metrics-addr = 127.0.0.1:9323' >>/etc/swarm/swarmd.conf && systemctl restart swarmd")
    metrics = m.until("curl -fsS http://127.0.0.1:9323/metrics | grep '^swarm_container_.*service=\"web\"'")
    assert "_cpu_usage_seconds_total{" in metrics and "_memory_usage_bytes{" not in metrics, metrics
