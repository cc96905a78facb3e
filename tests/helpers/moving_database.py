# SPDX-License-Identifier: Apache-2.0
"""A PostgreSQL service with a local volume, and pgbench clients whose committed transactions can be checked."""
import collections
import glob
import os
import pathlib
import subprocess
import tempfile

from helpers.cli import SWARM, swarm
from helpers.lab import wait_for
from helpers.task_files import inside

POSTGRES = max(glob.glob("/usr/lib/postgresql/*/bin"))
DEBIAN = [f"--mount=type=bind,source={os.path.realpath(p)},target={p},readonly"
          for p in ("/usr", "/lib", "/lib64") if os.path.exists(p)]
# Only the first start runs initdb, for which the test creates /data/new. On any other empty volume no server starts.
SERVER = f"""echo db:x:999:999::/tmp:/bin/sh >>/etc/passwd; chmod 1777 /tmp /data
exec /usr/bin/setpriv --reuid 999 sh -c 'if [ ! -d /data/pg ]; then
    echo started without data; until [ -e /data/new ]; do sleep 0.05; done; {POSTGRES}/initdb -N -A trust /data/pg
fi; exec {POSTGRES}/postgres -D /data/pg -h "" -k /tmp -c shared_buffers=16MB -c max_wal_size=48MB'"""
# pgbench's own transaction, which also records the client's sequence number.
SCRIPT = r"""
\set aid random(1, 100000)
\set delta random(-5000, 5000)
\set n :n + 1
BEGIN;
UPDATE pgbench_accounts SET abalance = abalance + :delta WHERE aid = :aid;
UPDATE pgbench_branches SET bbalance = bbalance + :delta WHERE bid = 1;
INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES (1, 1, :aid, :delta, CURRENT_TIMESTAMP);
INSERT INTO numbered VALUES (:run, :client_id, :n);
END;
"""


class Database:
    """The service "db" with the volume "pgdata". It starts on @node, and has no constraint afterwards."""

    def __init__(self, lab, node, *options, program=SWARM):
        self.lab, self.folder = lab, tempfile.TemporaryDirectory()
        self.service, self.bench, self.runs, self.committed = "db", None, 0, {}
        swarm(lab, "service", "create", "--detach", "--no-resolve-image", "--name", "db", "--stop-signal", "SIGINT",
              "--stop-grace-period", "5m", "--mount", "source=pgdata,target=/data", *DEBIAN, *options,
              "--constraint", f"node.hostname==node{node}", "--update-monitor", "1ms", "busybox:1", "sh", "-c", SERVER,
              program=program)
        self.task, = lab.wait_running("db", 1, 60)
        lab.update("db", lambda spec: spec["TaskTemplate"]["Placement"].pop("Constraints"))
        pathlib.Path(inside(self.task, "/data/new")).touch()
        assert self.wait_ready() == node
        subprocess.run(self.client("pgbench", "-iq"), check=True, capture_output=True, timeout=120)
        self.query("create table numbered (run int, client int, n int, primary key (run, client, n))")

    def close(self):
        if self.bench is not None:
            self.bench.kill()
            self.bench.wait(30)
        self.folder.cleanup()

    def client(self, program, *args):
        return [f"{POSTGRES}/{program}", *args, "-h", inside(self.task, "/tmp"), "-U", "db", "postgres"]

    def query(self, sql):
        r = subprocess.run(self.client("psql", "-XAtq", "-c", sql), capture_output=True, text=True, timeout=60)
        return r.stdout.strip() if r.returncode == 0 else None

    def wait_ready(self):
        """Waits until a server answers. Returns the number of its node."""
        def answers():
            for self.task in self.lab.running(self.service):
                return self.query("select 1") == "1" and self.lab.number_of(self.task["NodeID"])
            return None
        return wait_for("PostgreSQL", answers, 120, every=0.1)

    def start_bench(self):
        """pgbench runs until the server stops."""
        self.runs += 1
        script = pathlib.Path(self.folder.name, "script")
        script.write_text(SCRIPT)
        self.bench = subprocess.Popen(
            self.client("pgbench", "-n", "-c", "3", "-R", "200", "-T", "600", "-f", script, "-D", "n=0",
                        "-D", f"run={self.runs}", "-l", f"--log-prefix={self.folder.name}/log{self.runs}"),
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        wait_for("transactions",
                 lambda: int(self.query(f"select count(*) from numbered where run = {self.runs}") or 0) >= 20, 60)

    def check(self):
        """Checks every transaction that pgbench has logged as committed. Returns their number in the last run."""
        self.query("select pg_terminate_backend(pid) from pg_stat_activity where application_name = 'pgbench'")
        self.bench.wait(60)
        log, = pathlib.Path(self.folder.name).glob(f"log{self.runs}.*")
        last = collections.Counter((self.runs, int(line.split()[0])) for line in log.read_text().splitlines())
        assert last
        self.committed.update(last)
        for (run, client), n in self.committed.items():
            assert self.query(f"select count(*) from numbered where run = {run} and client = {client} and n <= {n}") \
                == str(n)
        assert self.query("select sum(abalance) = (select sum(delta) from pgbench_history) and "
                          "sum(abalance) = (select sum(bbalance) from pgbench_branches) from pgbench_accounts") == "t"
        return sum(last.values())

    def copies(self, nodes):
        """The nodes that have the volume or a hidden copy of it, with the names in their directory of volumes."""
        found = {i: sorted(p.name for p in self.volumes(i).iterdir()
                           if p.name == "pgdata" or p.name.startswith(".move-"))
                 for i in nodes if self.volumes(i).exists()}
        return {i: names for i, names in found.items() if names}

    def volumes(self, node):
        return pathlib.Path(os.environ.get("SWARM_LAB_DATA", "/var/lib/swarm-lab"), self.lab.name, str(node), "volumes")
