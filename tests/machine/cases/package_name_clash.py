# SPDX-License-Identifier: Apache-2.0
"""Debian's unrelated "swarm" package (DNA clustering) also has a "swarm" program. Upgrades never install it."""


def case(machines):
    m = machines.node()
    m.sh("apt-cache policy swarm | grep -A 9 'Version table' | grep -q file:/srv/debian")
    m.sh("apt-get update && apt-get upgrade -y && apt-get dist-upgrade -y", 300)
    m.sh("docker node ls && swarm node ls && systemctl is-active swarmd")
    assert m.run("dpkg -s swarm 2>/dev/null | grep 'Status: install ok'")[0] == 1
