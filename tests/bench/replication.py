# SPDX-License-Identifier: Apache-2.0
"""In two emulated VMs: the time of a failover, and PostgreSQL on a replicated volume, beside a local volume and DRBD
set up by hand."""
import re
import statistics
import sys
import tempfile
import time

from engines import BUILD, TOP, emit

sys.path.append(f"{TOP}/tests/machine")
import drbd_postgres as postgres  # noqa: E402
import files  # noqa: E402
import systems  # noqa: E402
from drbd_cluster import Cluster, Options, cluster  # noqa: E402
from drbd_host import wait_for  # noqa: E402
from drbd_node import IMAGES, Node  # noqa: E402
from machines import Machines  # noqa: E402

ROUNDS = 3
PORTS = {"replicated": 5441, "drbd": 5442, "local": 5443}
# The same durability, but directly over the network and without encryption.
BY_HAND = """set -e; cd {images}
fallocate -l 128M hand.img; fallocate -l 2M hand.meta; chattr +S hand.img
data=$(losetup --show -f --direct-io=on hand.img) meta=$(losetup --show -f --direct-io=on hand.meta)
drbdmeta --force 1 v08 $meta flex-external create-md
drbdsetup new-resource hand; drbdsetup new-minor hand 1 0; drbdsetup attach 1 $data $meta flexible
drbdsetup connect hand ipv4:{here}:7789 ipv4:{there}:7789 --protocol=C --connect-int=2 --ping-timeout=20"""


def measure_failover(c: Cluster) -> None:
    """From the primary's power cut until the managers know that the task runs on the standby."""
    def runs_on(node: Node) -> bool:
        return f"{node.name} Running" in c.swarm("service", "ps", "-f", "desired-state=running", "--format",
                                                 "{{.Node}} {{.CurrentState}}", "writer")

    c.service("writer", "writer", "64M", "while date >/data/now; do sync /data/now; sleep 1; done",
              "--stop-grace-period", "0s")
    seconds = []
    for _ in range(ROUNDS):
        primary, standby = c.wait_state("writer")
        wait_for("the task", lambda: runs_on(primary))
        primary.cut_power()
        began = time.monotonic()
        wait_for("the failover", lambda: runs_on(standby))
        seconds.append(time.monotonic() - began)
        c.boot()
        c.wait_ready()
    emit("replication", "failover_emulated", statistics.median(seconds), "s")
    emit("replication", "longest_failover_emulated", max(seconds), "s")
    c.swarm("service", "rm", "writer")
    wait_for("the removal of the volume", lambda: c.swarm("volume", "rm", "writer"))
    c.each(lambda node: node.until("! grep cs: /proc/drbd"))


def prepare(c: Cluster) -> tuple[Node, dict[str, str]]:
    """Starts three servers on one VM. Returns it, and the directory of each."""
    def options(kind: str) -> tuple[str, ...]:
        return (*postgres.OPTIONS, "--publish", f"mode=host,published={PORTS[kind]},target=5432,host_ip=0.0.0.0")

    script = f"until [ -e /data/ready ]; do sleep 1; done; {postgres.SERVER}"
    c.service("replicated", "bench", "128M", script, *options("replicated"))
    primary, standby = c.wait_state("bench")
    for here, there in (primary, standby), (standby, primary):
        here.sh(BY_HAND.format(images=IMAGES, here=here.address, there=there.address))
    primary.until("grep ' 1: cs:Connected' /proc/drbd")
    primary.sh("drbdsetup new-current-uuid 1 --clear-bitmap && drbdsetup primary 1 && "
               "mkfs.ext4 -q -b 4096 -E nodiscard /dev/drbd1 && mount /dev/drbd1 /mnt && swarm volume create plain")
    for kind, mount in ("drbd", "type=bind,source=/mnt"), ("local", "source=plain"):
        c.swarm("service", "create", "-d", "--no-resolve-image", "--name", kind, *options(kind), "--constraint",
                f"node.hostname=={primary.name}", "--mount", f"{mount},target=/data", "web:1", "sh", "-c", script)
    folders = {"replicated": primary.mount_point("bench") + "/_data", "drbd": "/mnt",
               "local": "/var/lib/swarm/volumes/plain/_data"}
    for folder in folders.values():
        primary.sh(f"tar -C {folder} -xf /files/database.tar && touch {folder}/ready", 300)
    for port in PORTS.values():
        wait_for("PostgreSQL", lambda: postgres.client(primary, "psql", "-Xc", "select 1", port=port))
        postgres.client(primary, "pgbench", "-i", "-I", "dtGp", port=port)
        postgres.client(primary, "psql", "-Xc", "checkpoint", port=port)
    return primary, folders


def measure(node: Node, folders: dict[str, str]) -> None:
    def transactions(kind: str) -> float:
        output = postgres.client(node, "pgbench", "-n", "-N", "-c", "4", "-T", "5", port=PORTS[kind])
        return float(re.findall(r"tps = ([\d.]+)", output)[0])

    def sync_ms(kind: str) -> float:
        """Overwrites of 8 KiB, as in a write-ahead log."""
        dd = f"dd if=/dev/zero of={folders[kind]}/log bs=8k count=100"
        output = node.sh(f"{dd} conv=notrunc,fsync status=none && {dd} conv=notrunc oflag=dsync")
        return float(re.findall(r"copied, ([\d.]+) s", output)[0]) * 10

    for metric, unit, run in ("pgbench_emulated", "tps", transactions), ("fdatasync_emulated", "ms", sync_ms):
        rounds = [{kind: run(kind) for kind in PORTS} for _ in range(ROUNDS)]
        median = {kind: statistics.median(r[kind] for r in rounds) for kind in PORTS}
        for peer in "drbd", "local":
            emit("replication", metric, median["replicated"], unit, peer, median[peer])


def bench_replication() -> None:
    with tempfile.TemporaryDirectory(prefix="swarm-machine-") as folder:
        machines = Machines(files.Packages([], BUILD, [], folder), systems.DEBIAN_12, folder)
        with cluster(machines, Options(postgres.guest_files(folder))) as c:
            measure_failover(c)
            node, folders = prepare(c)
            epoch = c.volume("bench")["Epoch"]
            measure(node, folders)
            assert c.volume("bench")["Epoch"] == epoch, "the volume did not keep both copies"
            node.sh("grep ' 1: cs:Connected .*UpToDate/UpToDate' /proc/drbd")
