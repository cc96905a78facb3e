# SPDX-License-Identifier: Apache-2.0
""""apt purge" stops all daemons and containers and leaves nothing behind."""
from machine import same

QUICK = True
RUNNING = "ps -eo comm | grep -E '^(swarm|httpd)'"
LEFT = r"""find / -xdev \( -path /proc -o -path /sys -o -path /files -o -path /srv/debian -o -path /var/log \
    -o -path /var/lib/apt -o -path /var/cache -o -path /tmp -o -path /root \) -prune -o -iname '*swarm*' -print
find /run /sys/fs/cgroup -iname '*swarm*' -o -name docker.sock
find /var/lib -maxdepth 1 -name docker
ip -o link | grep -vE ': (lo|eth0):'
nft list ruleset | grep -iE 'swarm|DOCKER'
getent passwd swarm
getent group | grep swarm
systemctl list-units --all --plain --no-legend | grep -i swarm
grep -i swarm /proc/self/mountinfo
exit 0"""


def case(machines):
    m = machines.node()
    m.sh("docker service create -d --name web -p 8081:80 web:1")
    m.answers(8081)

    m.sh("apt-get purge -y swarmd", 200)
    m.until(f"! {RUNNING}", 20)
    same(m.sh(LEFT), "", "left behind")
    machines.end(m)
