# SPDX-License-Identifier: Apache-2.0
"""A client in a separate network namespace reaches the published SCTP ports of a container and a service."""
from machine import same

NEIGHBOUR = """set -e
modprobe sctp
ip netns add beside
ip link add beside type veth peer name eth0 netns beside
ip addr add 192.168.77.1/24 dev beside && ip link set beside up
ip -n beside addr add 192.168.77.2/24 dev eth0 && ip -n beside link set eth0 up"""
SERVER = ("--mount type=bind,source=/,target=/node,readonly web:1 "  # busybox does not support SCTP
          "chroot /node socat -U SCTP4-LISTEN:7,fork OPEN:/etc/hostname")


def case(machines):
    m = machines.node()
    m.sh("apt-get install -y socat", 300)
    m.sh(NEIGHBOUR)
    m.sh(f"docker run -d --name one -p 7001:7/sctp {SERVER}")
    m.sh(f"docker service create -d --name many -p 7002:7/sctp {SERVER}")
    for port in (7001, 7002):
        same(m.until(f"ip netns exec beside timeout 10 socat -u SCTP4:192.168.77.1:{port} -"), "machine", port)
    m.sh("docker rm -f one && ip netns del beside")
