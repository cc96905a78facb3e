# SPDX-License-Identifier: Apache-2.0
"""The primary of a replicated volume loses its power. The task starts on the standby, with every synced record."""
from drbd_cluster import cluster

# Appends numbered records, and lists each outside the volume after its fsync.
TASK = """touch /data/records; cp /data/records /out/found; n=0
while echo $HOSTNAME-$n | dd of=/data/records oflag=append conv=notrunc,fsync status=none; do
    echo $HOSTNAME-$n >>/out/synced; n=$((n + 1)); sleep 0.1
done"""


def check(c):
    c.service("log", "records", "64M", TASK, "--mount", "type=bind,source=/srv,target=/out")
    primary, standby = c.wait_state("records")
    synced = primary.until("[ $(wc -l </srv/synced) -ge 10 ] && cat /srv/synced").split()
    primary.cut_power()
    found = standby.until("[ -s /srv/synced ] && cat /srv/found", 120).split()
    assert found[:len(synced)] == synced, found


def case(machines):
    with cluster(machines) as c:
        check(c)
