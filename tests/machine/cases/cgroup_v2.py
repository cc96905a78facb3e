# SPDX-License-Identifier: Apache-2.0
"""Containers keep their limits when a property of swarm-node.service is set, the default CPU shares are the default
weight, and --cgroupns host leaves the host's mount options alone."""
from machine import same

OPTIONS = "findmnt -no FS-OPTIONS /sys/fs/cgroup"
UNIT = "/sys/fs/cgroup/swarm.slice/swarm-node.service"


def case(machines):
    m = machines.node()
    options = m.sh(OPTIONS)
    assert "nsdelegate" in options
    made = m.sh("docker run -d --init --cgroupns host -m 64m --cpus 0.5 --cpu-shares 1024 --pids-limit 40 web:1")
    same(m.sh(OPTIONS), options, "the host's mount options")
    limits = f"cd {UNIT}/{made} && cat memory.max cpu.max cpu.weight pids.max"
    expected = "67108864\n50000 100000\n100\n40"
    same(m.sh(limits), expected)

    m.sh("systemctl set-property --runtime swarm-node.service MemoryMax=800M")
    m.until(f"grep -x 838860800 {UNIT}/memory.max")
    same(m.sh(limits), expected, "the limits after set-property")
    m.sh("systemctl daemon-reload && systemctl set-property --runtime swarm-node.service MemoryMax=infinity")
    m.until(f"grep -x max {UNIT}/memory.max")
    same(m.sh(limits), expected, "the limits after daemon-reload")
    m.sh(f"docker rm -f {made} && systemctl revert swarm-node.service")
