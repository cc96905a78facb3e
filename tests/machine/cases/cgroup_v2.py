# SPDX-License-Identifier: Apache-2.0
"""Containers keep their limits when a property of swarm-node.service is set, the default CPU shares are the default
weight, swarm-netd and swarm-manager have 100 times that weight, and --cgroupns host leaves the host's mount options
alone."""
from machine import same

OPTIONS = "findmnt -no FS-OPTIONS /sys/fs/cgroup"
UNIT = "/sys/fs/cgroup/swarm.slice/swarm-node.service"


def check_weights(m):
    for name in ("netd", "manager"):
        m.until(f"grep -x swarm-{name} /proc/$(cat {UNIT}/{name}/cgroup.procs)/comm")
        same(m.sh(f"cat {UNIT}/{name}/cpu.weight"), "10000", f"the weight of swarm-{name}")


def case(machines):
    m = machines.node()
    options = m.sh(OPTIONS)
    assert "nsdelegate" in options
    made = m.sh("docker run -d --init --cgroupns host -m 64m --cpus 0.5 --cpu-shares 1024 --pids-limit 40 web:1")
    same(m.sh(OPTIONS), options, "the host's mount options")
    limits = f"cd {UNIT}/{made} && cat memory.max cpu.max cpu.weight pids.max"
    expected = "67108864\n50000 100000\n100\n40"
    same(m.sh(limits), expected)
    check_weights(m)

    m.sh("systemctl set-property --runtime swarm-node.service MemoryMax=800M")
    m.until(f"grep -x 838860800 {UNIT}/memory.max")
    same(m.sh(limits), expected, "the limits after set-property")
    m.sh("systemctl daemon-reload && systemctl set-property --runtime swarm-node.service MemoryMax=infinity")
    m.until(f"grep -x max {UNIT}/memory.max")
    same(m.sh(limits), expected, "the limits after daemon-reload")
    check_weights(m)
    m.sh(f"docker rm -f {made} && systemctl revert swarm-node.service")

    m.sh("systemctl stop swarm-node.service && systemctl start swarmd.service")
    check_weights(m)
