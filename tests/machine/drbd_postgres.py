# SPDX-License-Identifier: Apache-2.0
"""This machine's PostgreSQL as a service of a drbd_cluster, and clients that remember each acknowledged commit."""
import contextlib
import glob
import itertools
import os
import re
import socket
import struct
import threading
import time
from typing import Iterator, Optional

from drbd_cluster import Cluster
from drbd_host import CLIENT_NETNS, connect, host, wait_for
from drbd_node import Node
from machine import Failed

from helpers.shared_libraries import shared_libraries

BIN = max(glob.glob("/usr/lib/postgresql/*/bin"))
NOBODY = "65534"
VOLUME_MIB = 64
SETTINGS = """listen_addresses = '*'
unix_socket_directories = ''
shared_buffers = 8MB
max_wal_size = 16MB
min_wal_size = 4MB
jit = off
autovacuum = off
recovery_init_sync_method = syncfs
"""
# The server does not start on an empty volume.
SERVER = f"LD_LIBRARY_PATH=/usr/lib/x86_64-linux-gnu exec {BIN}/postgres -D /data/pg"
OPTIONS = ("--user", NOBODY, "--stop-signal", "SIGINT", "--restart-delay", "1s",
           *(f"--mount=type=bind,source=/files/pg{path},target={path},readonly" for path in ("/usr", "/lib64")))


def guest_files(folder: str) -> dict[str, str]:
    """Returns the server with its libraries, and an archive of a new database, for /files. initdb runs here because
    it would take a minute in a VM."""
    root = f"{folder}/database"
    if not os.path.exists(root):
        os.chmod(folder, 0o711)
        host("install", "-d", "-o", NOBODY, root)
        user = ("setpriv", "--reuid", NOBODY, "env", "--chdir", "/", "TZ=GMT0")
        host(*user, f"{BIN}/initdb", "-N", "-k", "-U", "db", "-A", "trust", "--no-locale", "--wal-segsize=1",
             f"{root}/pg")
        with open(f"{root}/pg/postgresql.conf", "w") as conf, open(f"{root}/pg/pg_hba.conf", "w") as hba:
            conf.write(SETTINGS)
            hba.write("host all all all trust\nhost replication all 127.0.0.1/32 trust\n")
        host(*user, f"{BIN}/postgres", "--single", "-c", "exit_on_error=on", "-D", f"{root}/pg", "postgres",
             text="create extension amcheck\ncreate table commits (n int primary key)\n"
             "update pg_database set datistemplate = false\ndrop database template0\ndrop database template1\n")
        host("tar", "-C", root, "-cf", f"{root}.tar", ".")
    top = os.path.dirname(BIN)
    programs = f"{BIN}/postgres", f"{BIN}/pg_basebackup"
    paths = [*programs, f"{top}/lib/amcheck.so",
             f"{top.replace('/lib/', '/share/')}/timezonesets/Default",
             *shared_libraries(*programs)]
    return {"database.tar": f"{root}.tar", **{"pg" + re.sub("^/lib/", "/usr/lib/", path): path for path in paths}}


def client(node: Node, program: str, *args: str, port: int = 5432) -> str:
    return host("nsenter", f"--net={CLIENT_NETNS}", f"{BIN}/{program}", "-h", node.address, "-p", str(port), "-U", "db",
                *args, "postgres", seconds=300)


def deploy(c: Cluster) -> None:
    """Creates the service "db" with the replicated volume "pgdata"."""
    c.service("db", "pgdata", f"{VOLUME_MIB}M", SERVER, *OPTIONS,
              "--publish", "mode=host,published=5432,target=5432,host_ip=0.0.0.0")
    primary, _ = c.wait_state("pgdata")
    primary.until(f"test -d {primary.mount_point('pgdata')}/_data")
    primary.sh("swarm volume import --force --replace pgdata </files/database.tar", 300)


def insert(s: socket.socket, numbers: Iterator[int], stop: threading.Event) -> Iterator[int]:
    """Yields each committed number. Source: "Frontend/Backend Protocol" in PostgreSQL's manual."""
    with s.makefile("rb") as replies:
        def request(kind: bytes, body: bytes) -> None:
            s.sendall(kind + struct.pack("!I", len(body) + 4) + body)
            while kind != b"Z":  # ReadyForQuery
                kind, length = struct.unpack("!cI", replies.read(5))
                body = replies.read(length - 4)
                if kind == b"E":
                    raise OSError(body)
        request(b"", b"\0\3\0\0user\0db\0database\0postgres\0\0")
        while not stop.wait(0.1):
            number = next(numbers)
            request(b"Q", b"insert into commits values (%d)\0" % number)
            yield number


class Writers:
    """One client for each VM."""

    def __init__(self, c: Cluster, first: int = 0, port: int = 5432) -> None:
        self.numbers, self.port = itertools.count(first), port
        self.acknowledged: dict[Node, list[int]] = {node: [] for node in c.nodes}
        self.stop = threading.Event()
        for node in c.nodes:
            threading.Thread(target=self._run, args=(node,), daemon=True).start()

    def _run(self, node: Node) -> None:
        while not self.stop.wait(0.5):
            with contextlib.suppress(OSError, struct.error), connect(node.address, self.port) as s:
                for number in insert(s, self.numbers, self.stop):
                    self.acknowledged[node].append(number)

    def count(self, node: Optional[Node] = None) -> int:
        return sum(len(numbers) for n, numbers in self.acknowledged.items() if node in (None, n))

    def wait_commits(self, node: Optional[Node] = None) -> None:
        before = self.count(node)
        wait_for(f"commits on {node.name if node else 'any node'}", lambda: self.count(node) >= before + 5)

    def expect_no_commits(self, seconds: float) -> None:
        time.sleep(1)  # for a reply that is on its way
        before = self.count()
        time.sleep(seconds)
        assert self.count() == before, "commits were acknowledged"

    def check(self, primary: Node) -> None:
        expected = {number for numbers in self.acknowledged.values() for number in list(numbers)}
        lost = expected - set(map(int, client(primary, "psql", "-XAt", "-c", "select n from commits").split()))
        if lost:
            raise Failed(f"{len(lost)} of {len(expected)} acknowledged commits are lost: {sorted(lost)[:20]}")
