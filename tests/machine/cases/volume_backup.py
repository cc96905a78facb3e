# SPDX-License-Identifier: Apache-2.0
"""On cgroup v2, "volume export --pause" freezes a container and thaws it, also if swarmd is killed and stays down.
An import restores the files, and they survive a power failure right after it."""
from machine import same
from volume_files import fill, listing

# The export cannot end before the file /run/read exists, because the volume is larger than all buffers.
EXPORT = """rm -f /run/read /run/status
{ { swarm volume export --pause saved; echo $? >/run/status; } |
    { until [ -e /run/read ]; do sleep 0.2; done; cat >/root/saved.tar; }; } &>/run/errors &"""


def case(machines):
    m = machines.node()
    made = m.sh("docker run -d --init -v saved:/data web:1")
    events = f"/sys/fs/cgroup/swarm.slice/swarm-node.service/{made}/cgroup.events"
    fill(m, "saved")
    files = listing(m, "saved")

    m.sh(EXPORT)
    m.until(f"grep -x 'frozen 1' {events}")
    m.sh("kill -KILL $(systemctl show -P MainPID swarmd) && systemctl stop swarmd")
    m.until(f"grep -x 'frozen 0' {events}", 20)
    m.sh("touch /run/read")
    same(m.until("grep . /run/status"), "1", "the exit status of the interrupted export")
    m.sh("systemctl start swarmd")
    same(m.sh(f"docker inspect -f '{{{{.State.Status}}}}' {made}"), "running")
    assert m.run("swarm volume import -i /root/saved.tar incomplete")[0] == 1

    m.sh(EXPORT)
    m.until(f"grep -x 'frozen 1' {events}")
    m.sh("touch /run/read")
    same(m.until("grep . /run/status"), "0", "the exit status of the export")
    m.until(f"grep -x 'frozen 0' {events}", 20)
    same(m.sh("journalctl -b -u swarmd | grep -i 'left-over\\|remains running' || true"), "", "complaints of systemd")

    m.sh(f"docker exec {made} sh -c 'rm -r /data/*; touch /data/later' && docker rm -f {made} && sync")
    for name, option in (("saved", "--replace"), ("restored", "")):
        m.until("docker node ls")
        m.sh(f"swarm volume import {option} -i /root/saved.tar {name}", 120)
        m.cut_power()
        m.boot()
        same(listing(m, name), files, f"the volume {name} after the power failure")
    m.until("docker volume rm saved restored && rm /root/saved.tar", 120)
    m.until("docker node ls")
