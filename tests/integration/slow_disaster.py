# SPDX-License-Identifier: Apache-2.0
"""A cluster with PostgreSQL under pgbench is destroyed, and restored on other machines from the recovery key alone."""
import contextlib
import pathlib
import subprocess
import time

from helpers import snapshots
from helpers.cli import SWARM, swarm
from helpers.lab import Lab, make_lab, wait_for
from helpers.moving_database import Database
from helpers.task_files import QUICK, inside


def deploy_site(lab, folder):
    folder.mkdir()
    (folder / "Dockerfile").write_text("FROM busybox:1\nRUN echo built here >/www/index.html\n")
    swarm(lab, "build", "-t", "site:1", folder)
    swarm(lab, "secret", "create", "password", "-", stdin="hunter2")
    swarm(lab, "service", "create", *QUICK, "--name", "site", "--mode", "global", "--secret", "password", "-p", "80:80",
          "--mount", "source=log-{{.Node.Hostname}},target=/log", "site:1", "httpd", "-f", "-h", "/www")
    for task in lab.wait_running("site", 3):
        pathlib.Path(inside(task, "/log/file")).write_text(f"node{lab.number_of(task['NodeID'])}")


def restore(lab, key):
    """Node 2 joins by hand while the command waits."""
    with subprocess.Popen(["timeout", "240", SWARM, "-H", "unix://" + lab.sock(1), "snapshot", "restore", "--key-file",
                           key, "--nodes", "2", "--map", "node3=node1", "--advertise-addr", "192.168.151.1",
                           "--take-over"], stdout=subprocess.PIPE, text=True) as client:
        join = next(line for line in client.stdout if "--token" in line)
        swarm(lab, *join.split()[1:], node=2)
        output = client.stdout.read()
    print(output)
    assert client.returncode == 0 and "Nothing is held" in output and "node2 has restic" in output


def test_every_acknowledged_commit_survives_the_loss_of_all_machines(tmp_path):
    key, repository = tmp_path / "recovery.key", tmp_path / "repository"
    with contextlib.ExitStack() as former:
        lab = make_lab("disaster", 3)
        former.callback(lab.down)
        server = former.enter_context(snapshots.RestServer(lab, repository))
        db = former.enter_context(contextlib.closing(Database(lab, 3)))
        deploy_site(lab, tmp_path / "site")
        key.write_text(swarm(lab, "snapshot", "schedule", "--cron", snapshots.NEVER, server.url).stdout)
        db.start_bench()
        wait_for("commits", lambda: int(db.query("select count(*) from numbered")) > 500)
        committed = dict(row.split("|") for row in db.query("select client, max(n) from numbered group by 1").split())
        snapshots.create(lab)
        assert db.bench.poll() is None

    lab = db.lab = Lab("recovery")
    try:
        lab.up(2, join=False)
        for i in 1, 2:
            lab.run("exec", i, "--", "ip", "addr", "add", f"192.168.151.{i}/24", "dev", "eth0")
        began = time.monotonic()
        with snapshots.RestServer(lab, repository):
            restore(lab, key)
        assert db.wait_ready() == 1
        print(f"PostgreSQL answers after {time.monotonic() - began:.1f} s; commits before the backup: {committed}")
        for client, n in committed.items():
            assert db.query(f"select count(*) from numbered where client = {client} and n <= {n}") == n
        assert db.query("select sum(abalance) = (select sum(delta) from pgbench_history) from pgbench_accounts") == "t"
        subprocess.run(db.client("pg_amcheck", "--install-missing", "--heapallindexed", "--parent-check"), check=True,
                       timeout=120)
        assert "started without data" not in swarm(lab, "service", "logs", "db").stdout
        for task in lab.wait_running("site", 2):
            assert pathlib.Path(inside(task, "/run/secrets/password")).read_text() == "hunter2"
            assert pathlib.Path(inside(task, "/log/file")).read_text() == f"node{lab.number_of(task['NodeID'])}"
        wait_for("the site", lambda: lab.get(2, 80) == "built here\n")
        assert [n["Spec"]["Role"] for n in lab.nodes()] == ["manager"] * 2
    finally:
        lab.down()


def test_restore_that_is_repeated_with_another_plan_leaves_no_stale_copy(tmp_path):
    """The repository is a directory. Node 1 made the backup, and nodes 2 and 3 are the new machines."""
    lab, key = make_lab("replan", 3, join=False), tmp_path / "recovery.key"
    try:
        swarm(lab, "init")
        for name in "db", "mail", "wiki":
            (snapshots.make_volume(lab, 1, name) / "file").write_text(name)
            swarm(lab, "service", "create", *QUICK, "--name", name, "--mount", f"source={name},target=/data",
                  "busybox:1", "sleep", "100000")
            lab.wait_running(name, 1)
        (snapshots.make_volume(lab, 1, "wiki") / "large").write_bytes(bytes(17 << 20))  # it gets a snapshot of its own
        repository = snapshots.quick_repository(tmp_path / "repository")
        key.write_text(snapshots.schedule(lab, repository))
        backup = snapshots.create(lab)
        damaged = next(v for v in snapshots.manifest(lab)["Volumes"] if v["Name"] == "wiki")
        (repository / "snapshots" / damaged["Snapshot"]).unlink()
        command = "snapshot", "restore", "--key-file", key, "--at", backup

        assert "volume node1/wiki" in swarm(lab, *command, node=2, check=False).stderr
        assert len(lab.api("GET", "/volumes", node=2)["Volumes"]) == 2
        swarm(lab, "join", "--token", lab.api("GET", "/swarm", node=2)["JoinTokens"]["Worker"], lab.ip(2), node=3)
        assert "volume wiki of node1" in swarm(lab, *command, "--skip", "wiki", "--map", "node1=node3", node=2).stderr
        assert not lab.api("GET", "/volumes", node=2)["Volumes"]
        assert pathlib.Path(inside(lab.wait_running("db", 1, node=2)[0], "/data/file")).read_text() == "db"
        assert "missing-data" in lab.tasks("wiki", 2)[0]["Status"]["Err"]

        swarm(lab, "snapshot", "release", node=2)  # by mistake, while the former cluster runs
        for node in 2, 1:
            swarm(lab, "snapshot", "create", node=node, check=False)
        swarm(lab, "leave", "--force")
        assert "several clusters write" in swarm(lab, *command[:-2], check=False).stderr
    finally:
        lab.down()
