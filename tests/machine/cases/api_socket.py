# SPDX-License-Identifier: Apache-2.0
"""A container keeps its mounted API socket when systemd restarts swarmd, when swarmd is killed, and in a package
upgrade. Requests wait meanwhile, and fail once swarmd has been stopped for good."""
from machine import same


def check_selection(m):
    """Checks that the client selects swarmd although another daemon has /var/run/docker.sock."""
    m.sh("mv /run/docker.sock /run/docker.link && touch /run/docker.sock")
    selected = m.sh("swarm context inspect -f '{{.Endpoints.docker.Host}}'; mv /run/docker.link /run/docker.sock")
    same(selected, "unix:///run/swarm/swarm.sock")


def case(machines):
    m = machines.node()
    m.sh("docker run -d --init --name client -v /var/run/docker.sock:/docker.sock web:1")
    mounted = m.sh("docker inspect -f '/proc/{{.State.Pid}}/root/docker.sock' client")
    ping = f"curl -sS --max-time 50 --unix-socket {mounted} http://swarm/_ping"
    inode = m.sh("stat -c %i /run/swarm/swarm.sock")

    same(m.sh(f"systemctl stop swarmd; {ping} & systemctl start swarmd; wait"), "OK", "during a restart")
    m.sh("pid=$(systemctl show -P MainPID swarmd); kill -KILL $pid; tail -s 0.05 --pid $pid -f /dev/null")
    same(m.sh(ping), "OK", "after SIGKILL")
    m.sh("dpkg -i /files/swarmd.deb", 300)
    same(m.sh(ping), "OK", "after an upgrade")
    same(m.sh(f"systemctl stop swarmd; {ping}"), '{"message":"swarmd is not running"}', "while swarmd stays down")
    check_selection(m)
    same(m.sh(f"systemctl start swarmd; {ping}"), "OK", "after a later start")
    same(m.sh("stat -c %i /run/swarm/swarm.sock"), inode, "the socket's inode")
    same(m.sh("journalctl -b -u swarmd | grep -i 'left-over\\|remains running' || true"), "", "complaints of systemd")
    m.sh("docker rm -f client")
