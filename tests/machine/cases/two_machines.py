# SPDX-License-Identifier: Apache-2.0
"""A second machine joins with the command that "swarm init" prints. A service runs on both, and the routing mesh on
each machine reaches both tasks."""


def case(machines):
    one = machines.with_package(lan=1)
    two = machines.with_package(lan=2)
    one.connect_lan()
    two.connect_lan()
    one.sh("systemctl restart swarmd")
    two.sh("systemctl restart swarmd")
    said = one.sh("swarm init --advertise-addr 192.168.77.1")
    join = next(line.strip() for line in said.splitlines() if " join " in line)
    two.sh(join)
    one.until("docker node ls | grep -c Ready | grep -x 2")

    one.sh("docker load -i /files/web.tar")
    one.sh("docker service create -d --name web --replicas 2 -p 8081:80 web:1 "
           "sh -c 'hostname >/www/index.html; exec httpd -f -h /www'")
    one.until("docker service ls | grep 2/2", 120)
    assert one.sh("docker service ps -f desired-state=running --format '{{.Node}}' web | sort") == "machine1\nmachine2"
    for m in (one, two):
        assert len({m.answers(8081) for _ in range(6)}) == 2

    # The filter on the VXLAN device depends on the metadata that this kernel keeps from the outer packet.
    one.sh("docker network create -d overlay --attachable --opt encrypted=false plain")
    two.sh("docker load -i /files/web.tar")
    one.sh("docker run -d --name here --network plain web:1")
    assert two.until("docker run --rm --network plain web:1 timeout 10 wget -qO- http://here/") == "hello"
