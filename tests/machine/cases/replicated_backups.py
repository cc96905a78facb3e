# SPDX-License-Identifier: Apache-2.0
"""Backups of replicated volumes that are nearly full, and restores that a kill or a power cut interrupts.

Each scenario has a cluster of its own. SWARM_SCENARIOS selects scenarios by their names, separated by spaces."""
import pathlib
import time
from concurrent.futures import ThreadPoolExecutor

import drbd_postgres
import files
from drbd_cluster import Options, cluster, run_scenarios
from drbd_host import THIRD, wait_for
from drbd_node import STATE
from drbd_postgres import BIN, Writers, client
from helpers.remedies import find
from helpers.snapshots import NEVER, PASSWORD, quick_repository
from machine import same

# The mount point and PGDATA of the public images. The server is this machine's in both cases.
LAYOUTS = {17: ("/var/lib/postgresql/data", "/var/lib/postgresql/data"),
           18: ("/var/lib/postgresql", "/var/lib/postgresql/18/docker")}
CHECKSUM = "md5sum | cut -c -32"


def schedule(c):
    """Returns the path of the recovery key."""
    prefix = c.nodes[0].disk
    files.image(f"{prefix}.tar", "web:1", f"{c.nodes[0].template.base}/busybox", "amd64")
    c.swarm("load", "-i", f"{prefix}.tar")  # an image that only workers have is not saved
    c.swarm("snapshot", "schedule", "--env-file", "-", "--cron", NEVER, "-o", f"{prefix}.key",
            str(quick_repository(f"{prefix}.backups")), text=f"RESTIC_PASSWORD='{PASSWORD}'")
    return f"{prefix}.key"


def show(c, *args):
    began = time.monotonic()
    status, said = c.attempt(*args, seconds=600)
    print(f"$ swarm {' '.join(args)} ({time.monotonic() - began:.0f} s)\n{said}", flush=True)
    same(status, 0)
    return said


def restore(c, *volumes):
    return show(c, "volume", "restore", "--wait-timeout", "5m", *volumes)


def data(c, volume):
    """Returns the primary, and the directory of the volume's files there."""
    primary, _ = c.wait_state(volume)
    path = f"{primary.mount_point(volume)}/_data"
    primary.until(f"test -d {path}")
    return primary, path


def fill(node, folder, percent):
    used, free = map(int, node.sh(f"sync -f {folder}; df -B4096 --output=used,avail {folder}").split()[2:])
    blocks = (used + free) * percent // 100 - used
    node.sh(f"head -c {blocks * 4096} /dev/urandom >{folder}/filler; sync -f {folder}", 300)
    assert int(node.sh(f"df --output=pcent {folder} | tr -dc 0-9")) >= percent


# PostgreSQL

class Database:
    def __init__(self, c, version):
        self.c, self.name, self.port, self.saved = c, f"pg{version}", 5400 + version, set()
        target, pgdata = LAYOUTS[version]
        tutorial = pathlib.Path(files.TOP, "deploy/docs/tutorial.md").read_text()
        labels = ["swarm.backup.archive=" + find(r"swarm\.backup\.archive: (pg_basebackup[\w -]+\w)", tutorial)]
        labels += [f"swarm.backup.archive-dir={pgdata}"] * (pgdata != target)
        env = f"PGDATA={pgdata}", "PGHOST=127.0.0.1", f"PATH=/bin:{BIN}", "LD_LIBRARY_PATH=/usr/lib/x86_64-linux-gnu"
        c.service(self.name, self.name, "32M", "until [ -e $PGDATA/ready ]; do sleep 1; done; "
                  "exec postgres -c wal_keep_size=2MB", *drbd_postgres.OPTIONS,
                  *(f"--label={label}" for label in labels), *(f"--env={variable}" for variable in env),
                  "--publish", f"mode=host,published={self.port},target=5432,host_ip=0.0.0.0", target=target)
        primary, path = data(c, self.name)
        path += pgdata.removeprefix(target)
        primary.sh(f"install -d -o {drbd_postgres.NOBODY} -m 700 {path} && "
                   f"tar -C {path} --strip-components 2 -xf /files/database.tar ./pg", 300)
        fill(primary, path, 80)
        primary.sh(f"touch {path}/ready")
        wait_for("the server", lambda: self.query("create role postgres superuser login"))

    def query(self, text):
        return client(self.c.roles(self.c.volume(self.name))[0], "psql", "-XAt", "-c", text, port=self.port)

    def check(self):
        stored = set(map(int, wait_for("the server", lambda: self.query("select n from commits"), 300).split()))
        print(f"{self.name} has {len(stored)} commits; {len(self.saved)} were from before the backup", flush=True)
        assert self.saved and self.saved <= stored, sorted(self.saved - stored)
        assert -1 not in stored, "it has a commit from after the backup"
        self.query("select bt_index_check('commits_pkey', true); insert into commits values (-1)")
        self.c.compare_copies(self.name)


def restore_on_empty_machines(c, key):
    former, c.nodes = c.nodes, []
    for node in former:
        c.machines.end(node)
        node.data.remove()
    c.swarm("leave", "--force")
    new = c.add_machines("ext4", "ext4")
    with ThreadPoolExecutor() as pool:
        done = pool.submit(show, c, "snapshot", "restore", "--take-over", "--key-file", key, "--advertise-addr", THIRD,
                           "--nodes", "3", *(f"--map={a.name}={b.name}" for a, b in zip(former, new)))
        wait_for("the restored state", lambda: c.get("/restore"))
        token = c.swarm("join-token", "-q", "worker")
        c.each(lambda node: node.sh(f"swarm join --advertise-addr {node.address} --token {token} {THIRD}:2377", 300))
        done.result()


def postgres_is_saved_and_restored(c):
    key = schedule(c)
    databases = [Database(c, version) for version in LAYOUTS]
    writers = [Writers(c, port=db.port) for db in databases]
    try:
        for db, w in zip(databases, writers):
            wait_for("commits", lambda: w.count() >= 50)
            db.saved = {number for numbers in w.acknowledged.values() for number in list(numbers)}
        show(c, "snapshot", "create")
        assert all(w.count() > len(db.saved) for db, w in zip(databases, writers))
    finally:
        for w in writers:
            w.stop.set()
    for db in databases:
        db.query("delete from commits; insert into commits values (-1)")
        restore(c, db.name)
        db.check()
    restore_on_empty_machines(c, key)
    for db in databases:
        db.check()


def archive_of_a_subdirectory(c):
    """The backup fails until a label names the directory to which the archive belongs."""
    schedule(c)
    c.service("db", "db", "16M", "exec sleep 9999", "--stop-signal", "SIGKILL",
              "--label", "swarm.backup.archive=tar -C /data/pgdata -cf - .")
    primary, path = data(c, "db")
    primary.sh(f"mkdir {path}/pgdata && echo saved >{path}/pgdata/table")
    primary.until("swarm ps -q | grep .")
    status, said = c.attempt("snapshot", "create", seconds=300)
    assert status != 0 and "swarm.backup.archive-dir" in said, said
    c.swarm("service", "update", "--label-add", "swarm.backup.archive-dir=/data/pgdata", "db")
    show(c, "snapshot", "create")
    primary.sh(f"echo later >{path}/pgdata/table")
    restore(c, "db")
    same(primary.sh(f"cd {path} && grep -r ."), "pgdata/table:saved")


# Interrupted restores

class Files:
    """A service that logs a checksum of its volumes whenever it starts, and a backup of them."""

    def __init__(self, c, percent, *volumes):
        self.c, self.volumes = c, volumes
        schedule(c)
        globs = " ".join(f"/{volume}/*" for volume in volumes)
        c.service("files", volumes[0], "16M", f"cat {globs} | {CHECKSUM}; exec sleep 9999", "--restart-delay", "1s",
                  *(f"--mount=source={v},target=/{v},volume-driver=replicated,volume-opt=size=16M"
                    for v in volumes[1:]),
                  "--stop-signal", "SIGKILL", target=f"/{volumes[0]}")
        wait_for("the task", self.starts)
        self.paths = [data(c, volume)[1] for volume in volumes]
        primary, _ = c.wait_state(volumes[0])
        self.change(primary)
        for path in self.paths:
            fill(primary, path, percent)
        self.saved = self.checksum(primary, self.paths)
        show(c, "snapshot", "create")

    def starts(self):
        return set(self.c.swarm("service", "logs", "--raw", "--timestamps", "files").splitlines())

    @staticmethod
    def checksum(node, paths):
        return node.sh(f"cat {' '.join(f'{path}/*' for path in paths)} | {CHECKSUM}")

    def change(self, primary):
        for path in self.paths:
            primary.sh(f"dd if=/dev/urandom of={path}/state count=1 conv=notrunc,fsync")

    def interrupt(self, *patterns, power_cut=False):
        """Interrupts a restore when each pattern in turn has matched in the root of the first volume."""
        c = self.c
        primary, standby = c.wait_state(self.volumes[0])
        self.change(primary)
        former, starts = self.checksum(primary, self.paths), self.starts()
        each_former = [self.checksum(primary, [path]) for path in self.paths]
        root, pid = self.paths[0].removesuffix("_data"), primary.sh("systemctl show -P MainPID swarmd")
        waits = "".join(f"select undef, undef, undef, 0.02 until grep -e, glob q({root}{p}); " for p in patterns)
        with ThreadPoolExecutor() as pool:
            done = pool.submit(restore, c, *self.volumes)
            print("killed at:", primary.sh(f"perl -e '{waits}kill 9, {pid}' && ls -m {root}", 300), flush=True)
            if power_cut:
                primary.cut_power()
            said = done.result()
        same(self.checksum(standby if power_cut else primary, self.paths), self.saved, "the restored files")
        c.boot()
        kept = [find(rf"volume rm (\S+/{volume}\.replaced\S+)", said).split("/") for volume in self.volumes]
        nodes = {node.name: node for node in c.nodes}
        same([self.checksum(nodes[node], [f"{STATE}/volumes/{name}/_data"]) for node, name in kept], each_former)
        for volume in self.volumes:
            c.compare_copies(volume)
        wait_for("the task", lambda: any(self.saved in line for line in self.starts() - starts))
        assert all(line.split()[-1] in (former, self.saved) for line in self.starts() - starts), self.starts() - starts
        c.swarm("volume", "rm", *map("/".join, kept))


def restore_of_a_full_volume_survives_kills(c):
    service = Files(c, 100, "db")
    service.interrupt("former.*")
    service.interrupt("import.*/*")
    service.interrupt("import.*", "_data")


def restore_of_a_group_survives_kills(c):
    service = Files(c, 5, "db", "log")
    service.interrupt("former.*")
    service.interrupt("former.*", "_data")


def restore_survives_a_failover(c):
    service = Files(c, 60, "db", "log")
    service.interrupt("import.*/*", power_cut=True)


SCENARIOS = (postgres_is_saved_and_restored, archive_of_a_subdirectory, restore_of_a_full_volume_survives_kills,
             restore_of_a_group_survives_kills, restore_survives_a_failover)


def case(machines):
    def play(scenario):
        with cluster(machines, Options(drbd_postgres.guest_files(machines.folder), role="worker", restored=True)) as c:
            scenario(c)

    run_scenarios({scenario.__name__: scenario for scenario in SCENARIOS}, play)
