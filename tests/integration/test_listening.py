# SPDX-License-Identifier: Apache-2.0
"""Without a health check, a replacement is ready once it listens on the ports of its predecessor."""
import contextlib
import json
import pathlib
import socket
import time

import pytest

from helpers.cli import swarm
from helpers.inside import Netns
from helpers.lab import make_lab, wait_for
from helpers.project_folder import write
from helpers.task_files import inside

LABEL = "swarm.listen-timeout"
# The first task listens at once, and also on loopback. Later ones run the script that the test gives them.
SCRIPT = """echo $RELEASE >/tmp/index.html
[ $RELEASE != 1 ] || { httpd -p 127.0.0.1:81; exec httpd -f -h /tmp; }
httpd -p 127.0.0.1:80; until [ -s /tmp/next ]; do sleep 0.05; done; killall httpd; . /tmp/next"""
LISTEN = "until httpd -f -h /tmp; do sleep 0.05; done"
WAITING = "waiting for it to listen on port 80, as the previous task did"


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("listening", 2)
    yield lab
    lab.down()


def deploy(lab, folder, name, port, release, labels=None):
    write(folder, {"compose.yaml": json.dumps({"services": {"web": {
        "image": "busybox:1", "command": ["sh", "-c", SCRIPT.replace("$", "$$")], "init": True, "ports": [f"{port}:80"],
        "stop_grace_period": "0s", "environment": {"RELEASE": release}, "healthcheck": {"disable": True},
        "deploy": {"update_config": {"monitor": "1s"}, "labels": labels or {}}}}})})
    swarm(lab, "deploy", *(["--detach"] if release > 1 else []), name, cwd=folder)
    if release == 1:
        wait_for("its port", lambda: lab.running(f"{name}_web")[0]["Status"].get("Listening") == [80])


def waiting_task(lab, service):
    task, = wait_for("a waiting task", lambda: [task for task in lab.tasks(service, desired_state="running")
                                                if task["Status"].get("Reason") == "not-listening"])
    assert task["Status"]["State"] == "starting"
    return task


def go_on(task, script):
    pathlib.Path(inside(task, "/tmp/next")).write_text(script)


def wait_only(lab, service, task):
    wait_for("the task alone", lambda: [t["ID"] for t in lab.tasks(service, desired_state="running")] == [task["ID"]])


def test_old_task_serves_until_the_new_one_listens_also_after_a_restart_of_swarmd(lab, tmp_path):
    deploy(lab, tmp_path, "late", 8001, 1)
    deploy(lab, tmp_path, "late", 8001, 2)
    new = waiting_task(lab, "late_web")
    assert WAITING in swarm(lab, "service", "ps", "--no-trunc", "late_web").stdout
    node = lab.number_of(new["NodeID"])
    lab.run("kill", node, "swarmd")
    wait_for("swarmd to exit", lambda: lab.pid("swarmd", node) is None)
    lab.run("start", node)
    wait_for("both nodes", lambda: [n["Status"]["State"] for n in lab.nodes()] == ["ready"] * 2)
    assert [lab.get(node, 8001) for node in (1, 2, 1, 2)] == ["1\n"] * 4
    assert waiting_task(lab, "late_web")["ID"] == new["ID"]
    go_on(new, LISTEN)
    wait_only(lab, "late_web", new)
    assert "Err" not in lab.running("late_web")[0]["Status"]
    wait_for("the new release", lambda: lab.get(1, 8001) == "2\n")


def test_task_that_exits_before_it_listens_fails_and_the_old_one_stays(lab, tmp_path):
    deploy(lab, tmp_path, "exits", 8002, 1)
    old, = lab.running("exits_web")
    deploy(lab, tmp_path, "exits", 8002, 2)
    go_on(waiting_task(lab, "exits_web"), "exit 0")
    wait_for("the withdrawal", lambda: "withdrawn" in swarm(lab, "stack", "history", "exits").stdout)
    wait_only(lab, "exits_web", old)


def test_task_that_never_listens_on_a_published_port_is_withdrawn_at_the_deadline(lab, tmp_path):
    deploy(lab, tmp_path, "never", 8003, 1, {"swarm.update.deadline": "4s"})
    old, = lab.running("never_web")
    deploy(lab, tmp_path, "never", 8003, 2, {"swarm.update.deadline": "4s"})
    wait_for("the withdrawal", lambda: "withdrawn" in swarm(lab, "stack", "history", "never").stdout, 60)
    wait_only(lab, "never_web", old)


def test_task_without_a_port_that_the_file_has_given_up_runs_after_the_stated_time(lab, tmp_path):
    deploy(lab, tmp_path, "other", 8009, 1, {LABEL: "300ms"})
    swarm(lab, "service", "update", "--detach", "--no-resolve-image", "--env-add", "RELEASE=2", "--publish-rm", "80",
          "other_web")
    wait_for("the task", lambda: [task["Status"]["Message"] for task in lab.running("other_web")] ==
             ["started; it did not listen on port 80 within 300ms"])


def test_ports_are_passed_on_by_a_task_that_never_ran(lab, tmp_path):
    deploy(lab, tmp_path, "first", 8004, 1, {"swarm.update.deadline": "50s"})
    assert lab.service("first_web")["Spec"]["Labels"][LABEL] == "25s"
    swarm(lab, "service", "update", "--detach", "--no-resolve-image", "--env-add", "RELEASE=2", "--update-order",
          "stop-first", "--update-failure-action", "continue", "--restart-delay", "1ms", "first_web")
    crashed = waiting_task(lab, "first_web")
    go_on(crashed, "rm /tmp/next; exit 1")  # the next task keeps the files
    wait_for("its restart", lambda: waiting_task(lab, "first_web")["ID"] != crashed["ID"])


def test_rollback_and_an_added_replica_wait_for_the_ports_of_their_own_specification(lab, tmp_path):
    deploy(lab, tmp_path, "own", 8005, 1)
    deploy(lab, tmp_path, "own", 8005, 2)
    new = waiting_task(lab, "own_web")
    go_on(new, f"httpd -p 90; {LISTEN}")
    wait_only(lab, "own_web", new)
    swarm(lab, "service", "scale", "--detach", "own_web=2")
    added = waiting_task(lab, "own_web")
    go_on(added, LISTEN)
    wait_for("the other port", lambda: waiting_task(lab, "own_web")["Status"]["Err"].endswith("port 90"))
    swarm(lab, "rollback", "--detach", "--to", 1, "own")
    restored, = wait_for("release 1", lambda: [task for task in lab.running("own_web")
                                               if task["Spec"]["ContainerSpec"]["Env"] == ["RELEASE=1"]], 60)
    assert restored["Status"]["Message"] == "started"


def test_waiting_task_reaches_itself_by_the_name_of_its_service(lab, tmp_path):
    deploy(lab, tmp_path, "self", 8006, 1)
    swarm(lab, "service", "update", "--detach", "--no-resolve-image", "--env-add", "RELEASE=2", "--update-order",
          "stop-first", "self_web")
    new = waiting_task(lab, "self_web")
    go_on(new, f"httpd -p 90 -h /tmp; until wget -qO- web:90; do sleep 0.05; done; {LISTEN}")
    assert lab.wait_running("self_web", 1, 60)[0]["Status"]["Message"] == "started"


def test_stop_signal_waits_for_a_request_through_the_mesh(lab, tmp_path):
    deploy(lab, tmp_path, "busy", 8007, 1)
    wait_for("the port", lambda: lab.get(1, 8007) == "1\n")
    with Netns(name=f"swl-{lab.name}-client"):
        client = socket.create_connection((lab.ip(1), 8007), 30)
    with client:
        client.sendall(b"GET / HTTP/1.0\r\n")
        began = time.monotonic()
        swarm(lab, "service", "scale", "--detach", "busy_web=0")
        # The request never ends, so the task is killed at the limit. Otherwise that would take a quarter of a second.
        with contextlib.suppress(ConnectionResetError):
            assert client.recv(1) == b""
        assert time.monotonic() - began > 4


def test_response_that_is_still_being_sent_outlives_its_task(lab, tmp_path):
    deploy(lab, tmp_path, "tail", 8008, 1)
    wait_for("the port", lambda: lab.get(1, 8008) == "1\n")
    page = pathlib.Path(inside(lab.running("tail_web")[0], "/tmp/page"))
    page.write_bytes(b"x" * 20000)
    with Netns(name=f"swl-{lab.name}-client"):
        client = socket.socket()
    with client:
        client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1)
        client.settimeout(30)
        client.connect((lab.ip(1), 8008))
        client.sendall(b"GET /page HTTP/1.0\r\n\r\n")
        client.recv(1, socket.MSG_PEEK)
        swarm(lab, "service", "scale", "--detach", "tail_web=0")
        wait_for("the exit", lambda: not page.exists())
        time.sleep(0.5)  # in which the interfaces of an idle task are removed
        assert client.makefile("rb").read().endswith(b"\r\n\r\n" + b"x" * 20000)
