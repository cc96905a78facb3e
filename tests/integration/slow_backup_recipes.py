# SPDX-License-Identifier: Apache-2.0
"""The manual's recipes for swarm.backup.archive, with Debian's databases: a backup under writes, and its restore."""
import concurrent.futures
import json
import pathlib
import re
import subprocess
import threading
import time

import pytest
import yaml

from helpers import snapshots
from helpers.cli import SWARM, swarm
from helpers.lab import Lab, wait_for
from helpers.moving_database import POSTGRES
from helpers.node_disks import mount_volumes_disk
from helpers.own_names import TOP

# Unlike the public images, these scripts do not correct the owner of restored files.
PREPARE = """echo $ACCOUNT:x:999:999::/tmp:/bin/sh >>/etc/passwd; echo $ACCOUNT:x:999: >>/etc/group; chmod 1777 /tmp
as='setpriv --reuid 999 --regid 999 --clear-groups'
"""
START_POSTGRES = """install -d -o 999 /var/run/postgresql
[ -e $PGDATA/PG_VERSION ] || { install -d -o 999 $PGDATA; $as initdb -N -A trust --no-locale; }
exec $as "$@" -h ''"""
START_MARIADB = r"""install -d -o 999 /run/mysqld; echo secret >$MARIADB_ROOT_PASSWORD_FILE
printf '[mysqld]\ndatadir=/var/lib/mysql\nskip-networking\ninnodb-log-file-size=16M\n' >/etc/my.cnf
echo "alter user root@localhost identified by 'secret';" >/tmp/init
[ -e /var/lib/mysql/mysql ] || { chown 999 /var/lib/mysql; $as mariadb-install-db --force; }
exec $as mariadbd --init-file=/tmp/init"""
START_SQLITE = """[ -e /data/app.db ] || { chown 999 /data; echo kept >/data/upload; }
$as sqlite3 /data/app.db '.timeout 10000' 'pragma journal_mode=wal'; touch /tmp/ready; exec sleep 9999"""
SQLITE = "[ -e /tmp/ready ] && exec setpriv --reuid 999 stdbuf -oL sqlite3 -bail -cmd '.timeout 10000' /data/app.db"
PSQL = "psql -XAtq -v ON_ERROR_STOP=1 -U postgres"
# The heading in the manual, the environment, the entrypoint and the client.
DATABASES = {
    "tutorial": (None, {"ACCOUNT": "postgres", "PGDATA": "/var/lib/postgresql/data"}, START_POSTGRES, PSQL),
    "postgres18": ("PostgreSQL", {"ACCOUNT": "postgres", "PGDATA": "/var/lib/postgresql/18/docker"},
                   START_POSTGRES, PSQL),
    "mariadb": ("MariaDB", {"ACCOUNT": "mysql", "MARIADB_ROOT_PASSWORD_FILE": "/password"},
                START_MARIADB, "mariadb -NBn -uroot -psecret test"),
    "sqlite": ("SQLite", {"ACCOUNT": "app"}, START_SQLITE, SQLITE),
}
DATABASES["project"] = DATABASES["tutorial"]  # with the data in a relative mount


def recipe(heading):
    page = pathlib.Path(TOP, "deploy/docs", "reference/backups.md" if heading else "tutorial.md").read_text()
    block = yaml.safe_load(re.search(f"# {heading or 'The application'}\n.*?```yaml\n(.*?)```", page, re.S)[1])
    return block if heading else {key: block["services"]["db"][key] for key in ("command", "volumes", "deploy")}


@pytest.fixture
def lab(tmp_path):
    made = Lab("recipes")
    try:
        made.up(1)
        mount_volumes_disk(made, 1, 1000)  # ext4, so nothing is cloned
        made.images("busybox")
        snapshots.schedule(made, snapshots.quick_repository(tmp_path / "repository"))
        yield made
    finally:
        made.down()


def deploy(lab, service, environment, script, of_project=False):
    volume = {"labels": {"swarm.project.path": "./data"}} if of_project else {}
    if of_project:
        service["volumes"] = [{"type": "volume", "source": "data", "target": environment["PGDATA"],
                               "volume": {"nocopy": True, "subpath": "files"}}]
    service["volumes"] += [f"{p.resolve()}:{p}:ro" for p in map(pathlib.Path, ("/usr", "/bin", "/lib", "/lib64"))
                           if p.exists()]
    service.update(image="busybox:1", stop_grace_period="1s",
                   entrypoint=["sh", "-ec", (PREPARE + script).replace("$", "$$"), "sh"],
                   environment={"PATH": f"{POSTGRES}:/usr/sbin:/usr/bin", **environment})
    swarm(lab, "stack", "deploy", "--detach", "--resolve-image=never", "-c", "-", "s",
          stdin=json.dumps({"services": {"db": service}, "volumes": {"data": volume}}))


def commit_rows(lab, client, waits, stop):
    """Appends the duration of each confirmed commit to @waits."""
    with subprocess.Popen(["timeout", "300", SWARM, "-H", "unix://" + lab.sock(1), "service", "exec", "-T", "s_db",
                           "sh", "-c", client], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as session:
        while not stop.wait(0.01):
            began = time.monotonic()
            print(f"insert into numbered values ({len(waits) + 1});\nselect 1;", file=session.stdin, flush=True)
            assert session.stdout.readline() == "1\n"
            waits.append(time.monotonic() - began)


@pytest.mark.parametrize("name", DATABASES)
def test_backup_under_writes_restores_every_earlier_commit(lab, name):
    heading, environment, script, client = DATABASES[name]

    def sql(text, check=True):
        return swarm(lab, "service", "exec", "-T", "s_db", "sh", "-c", client, stdin=text, check=check).stdout.strip()

    def wait_ready():
        try:
            wait_for("the database", lambda: sql("select 1;", check=False) == "1", 60, every=0.5)
        finally:
            print(swarm(lab, "service", "logs", "--tail=5", "s_db").output)

    deploy(lab, recipe(heading), environment, script, name == "project")
    wait_ready()
    sql("create table numbered (n int primary key); create table ballast (t text);"
        f"insert into ballast values ('{'x' * 1000}');" + "insert into ballast select * from ballast;" * 15)
    waits, stop = [], threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        writer = pool.submit(commit_rows, lab, client, waits, stop)
        try:
            wait_for("commits", lambda: len(waits) >= 20)
            committed = len(waits)
            snapshots.create(lab)
        finally:
            stop.set()
            writer.result()
    entry, = snapshots.manifest(lab)["Volumes"]
    assert (entry["Way"], entry["PauseMs"]) == ("archive", 0)
    print(f"{name}: {entry['Size'] >> 20} MiB, {len(waits)} commits, longest {max(waits[committed:]):.3f} s")

    sql("drop table numbered; drop table ballast;")
    swarm(lab, "volume", "restore", "s_data")
    wait_ready()
    assert int(sql("select count(*) from numbered;")) == int(sql("select max(n) from numbered;")) >= committed
    assert sql("insert into ballast values ('new'); select count(*) from ballast;") == str(2 ** 15 + 1)
    if name == "sqlite":
        assert sql("pragma integrity_check; select readfile('/data/upload');") == "ok\nkept"
