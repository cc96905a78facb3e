# SPDX-License-Identifier: Apache-2.0
"""Writeback through DRBD, the loop devices and swarm-netd does not deadlock when memory is short.

Each VM is the primary of one volume and the standby of the other. At the same time, a task on each writes three times
its VM's memory. One task has a memory limit, and the other fills the page cache of its whole VM."""
import time

from drbd_cluster import cluster

MEMORY_MIB = 256
TASK = """until [ -e /out/start ]; do sleep 1; done
for pass in 1 2 3; do dd if=/dev/zero of=/data/file bs=1M count={mib} conv=notrunc,fsync || exit; done
touch /out/done; exec sleep 9999"""


def check(c, mib):
    volumes = {"limited": ("--limit-memory", "24M"), "unlimited": ()}
    for (name, options), node in zip(volumes.items(), c.nodes):
        c.service(name, name, f"{mib + 64}M", TASK.format(mib=mib), *options, "--restart-condition", "none",
                  "--stop-grace-period", "0s", "--mount", "type=bind,source=/srv,target=/out")
        if c.wait_state(name)[0] is not node:
            c.swarm("volume", "move", name, node.name)
    c.each(lambda node: node.until("swarm ps | grep limited", 120))
    epochs = [c.volume(name)["Epoch"] for name in volumes]
    began = time.monotonic()
    c.each(lambda node: node.sh("touch /srv/start; until [ -e /srv/done ]; do sleep 2; done", 3000))
    print(f"{3 * mib} MiB in each direction took {time.monotonic() - began:.0f} s")
    for node in c.nodes:
        node.sh("! dmesg | grep -E 'blocked for more than|Out of memory|oom-kill'")
    # DRBD's timeouts would end a deadlock by dropping the standby.
    assert [c.volume(name)["Epoch"] for name in volumes] == epochs, "a connection was lost"
    for name in volumes:
        c.compare_copies(name)


def case(machines):
    with cluster(machines, memory_mib=MEMORY_MIB) as c:
        check(c, MEMORY_MIB)
