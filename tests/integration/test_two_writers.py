# SPDX-License-Identifier: Apache-2.0
"""Two PostgreSQL servers never use one data directory. Its lock file does not prevent that, because each server is
PID 1 in namespaces of its own. A directory that all nodes of the lab can see stands for a file server."""
import glob
import os
import pathlib
import subprocess
import tempfile

import pytest

from helpers.cli import swarm
from helpers.lab import make_lab, wait_for
from helpers.task_files import inside

POSTGRES = max(glob.glob("/usr/lib/postgresql/*/bin"))
DEBIAN = ", ".join(f"'{os.path.realpath(p)}:{p}:ro'" for p in ("/usr", "/lib", "/lib64") if os.path.exists(p))
STACK = """
services:
  db:
    image: busybox:1
    stop_grace_period: 5m
    entrypoint: [sh, -c]
    command:
      - >-
        echo db:x:999:999::/tmp:/bin/sh >>/etc/passwd; chmod 1777 /tmp /data;
        exec /usr/bin/setpriv --reuid 999 sh -c '[ -d /data/pg ] || {postgres}/initdb -N -A trust /data/pg &&
        exec {postgres}/postgres -D /data/pg -h "" -k /tmp -c fsync=off'
    volumes: [{debian}, '{source}:/data']
    deploy: {{placement: {{constraints: [node.hostname=={node}]}}}}
volumes:
  local:
  remote: {{driver_opts: {{type: none, o: bind, device: '{folder}'}}}}
"""


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("writers", 2, managers=1)
    try:
        yield lab
    finally:
        lab.down()


def psql(task):
    return [f"{POSTGRES}/psql", "-XAtq", "-h", inside(task, "/tmp"), "-U", "db", "postgres"]


def query(task, sql):
    return subprocess.run([*psql(task), "-c", sql], capture_output=True, text=True, timeout=30).stdout.strip()


@pytest.mark.parametrize("source, second_node", (("local", "node1"), ("remote", "node2")))
def test_new_server_starts_after_the_removed_one_has_shut_down(lab, source, second_node):
    def deploy(node):
        swarm(lab, "stack", "deploy", "--detach", "--resolve-image", "never", "-c", "-", source,
              stdin=STACK.format(postgres=POSTGRES, debian=DEBIAN, source=source, node=node, folder=folder))

    def server():
        task, = lab.wait_running(service, 1, 60)
        wait_for("PostgreSQL", lambda: query(task, "select 1") == "1", 60, every=0.2)
        return task

    service = f"{source}_db"
    with tempfile.TemporaryDirectory() as folder:
        deploy("node1")
        old = server()
        # After SIGTERM, PostgreSQL runs until its last client has left.
        with subprocess.Popen(psql(old), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as client:
            print("create table t (n int); select 1;", file=client.stdin, flush=True)
            assert client.stdout.readline() == "1\n"
            swarm(lab, "stack", "rm", source)
            deploy(second_node)
            wait_for("the reason", lambda: [t for t in lab.tasks(service)
                                            if "is still stopping" in t["Status"].get("Err", "")])
            client.communicate("insert into t values (42);", timeout=30)
        if second_node != "node1":  # the cluster cannot know that both nodes of a lab see the same folder
            swarm(lab, "volume", "use", f"{second_node}/{folder}")
        new = server()
        assert lab.number_of(new["NodeID"]) == int(second_node[-1])
        assert query(new, "select n from t") == "42"
        assert "database system was shut down at" in swarm(lab, "service", "logs", service).stderr
        swarm(lab, "stack", "rm", source)
        wait_for("the end of the server", lambda: not pathlib.Path(inside(new, "/")).exists())


def test_writer_waits_for_the_folder_of_a_task_that_is_being_removed(lab):
    """The old service still exists, so only the node relates the two."""
    def create(name, script, options=""):
        swarm(lab, "service", "create", "--detach", "--no-resolve-image", "--name", name, "--stop-grace-period", "5m",
              "--constraint", "node.hostname==node1", "--mount", f"type=bind,source={folder},target=/data{options}",
              "busybox:1", "sh", "-c", script)

    writer = ("trap : TERM; echo start >>/data/log; until rm /data/exit; do sleep 0.1; done 2>/dev/null; "
              "echo end >>/data/log")
    with tempfile.TemporaryDirectory() as folder:
        log, exit_now = pathlib.Path(folder, "log"), pathlib.Path(folder, "exit")
        create("files", writer)
        wait_for("the first writer", log.exists)
        swarm(lab, "service", "scale", "--detach", "files=0")
        create("archive", "echo another command; " + writer)
        wait_for("the reason", lambda: [t for t in lab.tasks("archive") if "is still stopping" in str(t["Status"])])
        create("reader", "trap exit TERM; sleep 1000 & wait", ",readonly")
        lab.wait_running("reader", 1)
        exit_now.touch()
        wait_for("the second writer", lambda: len(log.read_text().split()) == 3)
        assert log.read_text().split() == ["start", "end", "start"]
        swarm(lab, "service", "rm", "files", "archive", "reader")
        exit_now.touch()
        wait_for("its end", lambda: len(log.read_text().split()) == 4)
