# SPDX-License-Identifier: Apache-2.0
"""Block I/O limits and weights are applied to cgroup v2."""
from machine import same


def case(machines):
    m = machines.node()
    disk = m.sh("cat /sys/block/vda/dev")
    limits = ("--device-read-bps /dev/vda:20mb --device-write-bps /dev/vda:1mb "
              "--device-read-iops /dev/vda:3000 --device-write-iops /dev/vda:400")
    same(m.sh(f"docker run --rm {limits} web:1 cat /sys/fs/cgroup/io.max"),
         f"{disk} rbps=20971520 wbps=1048576 riops=3000 wiops=400")
    # Docker's range of 10 to 1000 maps to the kernel's range of 1 to 10000.
    same(m.sh("docker run --rm --blkio-weight 1000 web:1 cat /sys/fs/cgroup/io.weight"), "default 10000")
