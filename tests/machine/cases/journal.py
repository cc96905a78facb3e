# SPDX-License-Identifier: Apache-2.0
"""Log lines reach the journal with the right priority and without a second timestamp. Neither systemd nor the kernel
logs complaints about swarmd."""
from machine import same


def case(machines):
    m = machines.node()
    m.sh("docker service create -d --name web -p 8081:80 web:1")
    m.answers(8081)
    m.sh("systemctl restart swarmd")
    twice = "journalctl -b -u swarmd -o cat --no-pager | grep -E '^[0-9]{4}-' | head -n 3"
    same(m.sh(twice), "", "lines with a time of their own")
    # An unexpected exit of the manager is logged as a warning.
    m.sh("kill -9 $(pgrep -x swarm-manager)")
    m.until("journalctl -b -p warning -u swarmd --no-pager -o cat | grep manager")
    m.until("docker node ls")
    complaints = m.run("journalctl -b --no-pager | grep -iE 'left-over process|leftover after parsing'")[1]
    same(complaints, "", "complaints")
