# SPDX-License-Identifier: Apache-2.0
"""With metrics-addr in swarmd.conf, the node serves the usage and limits of its containers from cgroup v2."""
import json

from machine import same
from machines import ADDRESS

MIB = 1 << 20
LIMITS = "--cpus 0.2 --memory 64m --pids-limit 40"
# Writes 8 MiB to the disk, reads 4 MiB past the page cache, keeps 16 MiB in a tmpfs, and has one process killed.
LOAD = """dd if=/dev/zero of=/data/file bs=1M count=8 conv=fsync
dd if=/data/file of=/dev/null bs=1M count=4 iflag=direct
dd if=/dev/zero of=/dev/null bs=100M count=1
dd if=/dev/zero of=/dev/shm/file bs=1M count=16
echo loaded; exec sleep 1000"""


def series(text, label):
    """Returns the values of the container series that have the label, by their names without the prefix."""
    lines = [line for line in text.splitlines() if line.startswith("swarm_container_") and label in line]
    return {line[len("swarm_container_"):line.index("{")]: float(line.split()[-1]) for line in lines}


def case(machines):
    m = machines.node()
    m.sh("echo 'metrics-addr = 0.0.0.0:9323' >>/etc/swarm/swarmd.conf && systemctl restart swarmd")
    m.sh("docker service create -d --name web -p 8081:80 web:1")
    m.sh(f"docker run -d --name load {LIMITS} -v /data web:1 sh -c '{LOAD}'")
    m.until("docker logs load | grep -x loaded", 120)
    m.answers(8081)

    text = m.sh(f"curl -fsS http://{ADDRESS}:9323/metrics")
    load, web = series(text, 'name="load"'), series(text, 'service="web"')
    exact = {"cpu_limit_cpus": 0.2, "memory_limit_bytes": 64 * MIB, "pids_limit": 40, "pids": 1, "oom_kills_total": 1}
    same({name: load.get(name) for name in exact}, exact)
    assert 0.01 < load["cpu_usage_seconds_total"] < 30 and 0.01 < load["cpu_throttled_seconds_total"] < 150, load
    assert 16 * MIB <= load["memory_working_set_bytes"] <= load["memory_usage_bytes"] < 40 * MIB, load
    assert 8 * MIB <= load["block_write_bytes_total"] < 12 * MIB, load
    assert 4 * MIB <= load["block_read_bytes_total"] < 24 * MIB, load
    same([name for name in web if "limit" in name], [], "limits of a container without any")
    assert web["memory_usage_bytes"] > 0 and web["network_transmit_bytes_total"] > 0, web
    for line in ("swarm_node_manager_up 1", "swarm_node_netd_up 1", "swarm_manager_leader 1"):
        assert line in text.splitlines(), line

    # A Prometheus in a container reaches the node as in deploy/examples/monitoring.
    targets = m.sh("docker run --rm --add-host manager:host-gateway web:1 wget -qO- http://manager:9323/targets")
    same([group["targets"] for group in json.loads(targets)], [[f"{ADDRESS}:9323"]])
    m.sh("docker rm -fv load && sed -i /^metrics-addr/d /etc/swarm/swarmd.conf && systemctl restart swarmd")
