# SPDX-License-Identifier: Apache-2.0
"""Writeback through DRBD, the loop devices and swarm-netd does not deadlock when memory is short.

Each VM is the primary of one volume and the standby of the other. The emulated network is slow, so most of its memory
is taken away as huge pages. Then a task on each writes several times as much as is left for the page cache. One task
has a memory limit, and the other can use all of that memory. SWARM_PASSES makes the test longer."""
import os
import time

from drbd_cluster import cluster

AVAILABLE_MIB = 56
FILE_MIB = 80
TASK = """until [ -e /out/start ]; do sleep 1; done
for pass in $(seq {passes}); do dd if=/dev/zero of=/data/file bs=1M count={mib} conv=notrunc,fsync || exit; done
touch /out/done; exec sleep 9999"""
SHRINK = f"""sync; echo 3 >/proc/sys/vm/drop_caches
available() {{ awk '/^MemAvailable/ {{ print int($2 / 1024) }}' /proc/meminfo; }}
echo $((($(available) - {AVAILABLE_MIB}) / 2)) >/proc/sys/vm/nr_hugepages; available"""

LOST_CONNECTIONS = "dmesg | grep -B1 'conn( Connected -> [NTB]'; true"


def check(c, passes):
    volumes = {"limited": ("--limit-memory", "16M"), "unlimited": ()}
    for name, options in volumes.items():
        c.service(name, name, f"{FILE_MIB + 20}M", TASK.format(mib=FILE_MIB, passes=passes), *options,
                  "--stop-grace-period", "0s", "--mount", "type=bind,source=/srv,target=/out",
                  "--label", "swarm.mount./out=disposable")
    primary, standby = c.wait_state("limited")
    if c.wait_state("unlimited")[0] is primary:
        c.swarm("volume", "move", "unlimited", standby.name)
    c.each(lambda node: node.until("swarm ps | grep limited", 120))
    available = c.each(lambda node: int(node.sh(SHRINK, 300)))
    assert max(available) < FILE_MIB, available
    epochs = [c.volume(name)["Epoch"] for name in volumes]
    began = time.monotonic()
    c.each(lambda node: node.sh("touch /srv/start; until [ -e /srv/done ]; do sleep 2; done", 200 * passes))
    print(f"{passes * FILE_MIB} MiB each way, with {available} MiB available, took {time.monotonic() - began:.0f} s")
    for node in c.nodes:
        node.sh("echo 0 >/proc/sys/vm/nr_hugepages; ! dmesg | grep -E 'blocked for more than|oom-kill'")
    # DRBD's timeouts would end a deadlock by dropping the standby.
    assert [c.volume(name)["Epoch"] for name in volumes] == epochs, c.each(lambda node: node.sh(LOST_CONNECTIONS))
    for name in volumes:
        c.compare_copies(name)


def case(machines):
    with cluster(machines) as c:
        check(c, int(os.environ.get("SWARM_PASSES", "3")))
