# SPDX-License-Identifier: Apache-2.0
"""Common nftables operations by an administrator, and the firewall recipes in deploy/docs/firewalls.md."""
from machine import Failed, same

RELOAD = "systemctl reload nftables"
SITE = """table inet site {
    chain forward {
        type filter hook forward priority -10; policy accept;
        meta l4proto tcp ct direction original ct original proto-dst 8081 ip saddr != 192.0.2.0/24 drop
    }
}"""


def case(machines):
    m = machines.node()
    m.sh("docker service create -d --name web -p 8081:80 web:1")
    m.answers(8081)

    # Debian's default file starts with "flush ruleset" and has a "forward" chain that accepts everything.
    m.sh("grep -q 'flush ruleset' /etc/nftables.conf && systemctl start nftables && " + RELOAD)
    same(m.answers(8081, 10, each=2), "hello\n")

    m.sh("nft chain inet filter forward '{ policy drop; }'")
    m.until("journalctl -u swarmd | grep 'another firewall drops what is forwarded'")
    for side in ("iifname", "oifname"):
        m.sh(f"nft insert rule inet filter forward {side} swgw accept")
        m.sh(f"nft insert rule inet filter forward {side} 'swe*' accept")
    same(m.answers(8081, 10, each=2), "hello\n")

    m.sh(f"{RELOAD}; nft -f - <<'END'\n{SITE}\nEND")
    m.until("nft list tables | grep swarm")
    try:
        m.get(8081)
        raise Failed("a port that the administrator has closed answers")
    except OSError:
        pass
    m.sh(RELOAD)
    m.answers(8081, 10, each=2)

    # With swarmd stopped, nothing restores the rules, so the tc filters must fail closed. This kernel has them as
    # modules.
    m.sh("docker run -d --name one web:1 && docker run -d --name two web:1")
    pid = m.sh("docker inspect -f '{{.State.Pid}}' one")
    address = m.sh("docker inspect -f '{{.NetworkSettings.Networks.bridge.IPAddress}}' two")
    ask = f"nsenter -t {pid} -n curl -sfm 2 http://{address}/"
    m.sh("systemctl stop swarmd")
    m.until(ask, 10)
    m.sh(f"{RELOAD} && ! {ask}")
    m.sh("systemctl start swarmd")
    m.until(ask, 20)
    m.sh("docker rm -f one two && ! journalctl -u swarmd | grep 'links stay open'")
