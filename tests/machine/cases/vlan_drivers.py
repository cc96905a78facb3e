# SPDX-License-Identifier: Apache-2.0
"""macvlan and ipvlan networks, which need kernel modules."""
from machine import same

KINDS = ("macvlan", "ipvlan", "ipvlan -o ipvlan_mode=l3")


def case(machines):
    m = machines.node()
    link = m.sh("ls /sys/class/net | grep -m1 '^e'")
    for kind in KINDS:
        m.sh(f"docker network create --subnet 10.93.0.0/24 -o parent={link} -d {kind} wire")
        for name in ("one", "two"):
            m.sh(f"docker run -d --name {name} --network wire web:1")
        same(m.until("docker exec one wget -qO- http://two"), "hello", kind)
        macs = m.sh("docker inspect -f '{{.NetworkSettings.Networks.wire.MacAddress}}' one two").split()
        own = m.sh(f"cat /sys/class/net/{link}/address")
        assert (macs == [own, own]) == kind.startswith("ipvlan"), (kind, macs, own)
        m.sh("systemctl restart swarmd")
        same(m.until("docker exec two wget -qO- http://one"), "hello", kind)
        m.sh("docker rm -f one two && docker network rm wire")
