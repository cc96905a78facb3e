# SPDX-License-Identifier: Apache-2.0
"""Commands that wait follow POST /watch, so their round trips do not depend on how long they wait."""
import contextlib
import os
import pathlib
import signal
import socket
import subprocess
import tempfile

import pytest

from helpers.cli import SWARM, swarm
from helpers.lab import ApiError, make_lab, wait_for
from helpers.slow_link import Link
from helpers.task_files import inside

SLEEP = ("busybox:1", "sleep", "100000")  # it ignores SIGTERM, so it takes its grace period to stop


@pytest.fixture(scope="module")
def lab():
    made = make_lab("watch", 3, managers=3)
    try:
        yield made
    finally:
        made.down()


def follower(lab):
    return lab.leader() % 3 + 1


@contextlib.contextmanager
def started(lab, *args):
    """Runs the client against a follower. Yields its process and the relay that it uses."""
    path = lab.sock(follower(lab))

    def connect():
        far = socket.socket(socket.AF_UNIX)
        far.connect(path)
        return far

    with tempfile.TemporaryDirectory() as directory, Link() as link:
        listener = socket.socket(socket.AF_UNIX)
        listener.bind(f"{directory}/api")
        listener.listen(socket.SOMAXCONN)
        link.relay(listener, connect)
        with subprocess.Popen(["timeout", "90", SWARM, "-H", f"unix://{directory}/api", *args], text=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as client:
            try:
                yield client, link
            finally:
                client.terminate()


def round_trips(lab, *args, says, status=0):
    with started(lab, *args) as (client, link):
        output = client.communicate()[0]
    assert client.returncode == status and says in output, output
    return link.round_trips


def test_progress_bars(lab):
    trips = []
    for seconds in 1, 3:
        name = f"bars{seconds}"
        options = ("--update-monitor", f"{seconds}s", "--rollback-monitor", f"{seconds}s", "--stop-grace-period", "0s")
        trips.append([round_trips(lab, "service", *args, says="converged") for args in (
            ("create", "--name", name, *options, *SLEEP), ("scale", f"{name}=2"),
            ("update", "--env-add", "A=1", name), ("rollback", name))])
    assert trips[0] == trips[1]


def test_stop(lab):
    trips = set()
    for seconds in 2, 4:
        name = f"stop{seconds}"
        swarm(lab, "service", "create", "-d", "--name", name, "--stop-grace-period", f"{seconds}s", *SLEEP)
        lab.wait_running(name, 1)
        trips.add(round_trips(lab, "service", "stop", name, says=name))
        assert [t["Status"]["State"] for t in lab.tasks(name)] == ["shutdown"]
    assert len(trips) == 1


def test_run_of_a_job(lab):
    trips = set()
    for seconds in 2, 4:
        name = f"job{seconds}"
        swarm(lab, "service", "create", "-d", "--name", name, "--mode", "replicated-job", "--restart-condition", "none",
              "--label", "swarm.cron=0 0 1 1 *", "busybox:1", "sh", "-c", f"sleep {seconds}; exit 7")
        trips.add(round_trips(lab, "service", "run", "--quiet", name, says=f"of {name}", status=7))
    assert len(trips) == 1


def test_drain(lab):
    trips = set()
    for seconds in 1, 3:
        name = f"drain{seconds}"
        swarm(lab, "service", "create", "-d", "--name", name, "--stop-grace-period", f"{seconds}s", *SLEEP)
        node = lab.wait_running(name, 1)[0]["NodeID"]
        trips.add(round_trips(lab, "node", "update", "--availability", "drain", "--wait", node, says=node))
        assert [t["NodeID"] != node for t in lab.running(name)] == [True]
        swarm(lab, "node", "update", "--availability", "active", node)
        swarm(lab, "service", "rm", name)
    assert len(trips) == 1


@pytest.mark.parametrize("lost", ["connection", "leader"])
def test_wait_goes_on_with_a_new_stream(lab, lost):
    health = ("--health-cmd", "test -e /ready", "--health-interval", "200ms", "--health-retries", "1000")
    with started(lab, "service", "create", "--name", lost, "--update-monitor", "1s", *health, *SLEEP) as (client, link):
        task = wait_for("the task", lambda: link.connections > 1 and [
            t for t in lab.tasks(lost) if t["Status"].get("ContainerStatus", {}).get("PID")])[0]
        ready, before = pathlib.Path(inside(task, "/ready")), link.connections
        if lost == "connection":
            link.cut()
        else:
            os.kill(lab.manager_pid(lab.leader()), signal.SIGKILL)
        wait_for("a new stream", lambda: link.connections > before + (lost == "connection"))
        assert client.poll() is None
        ready.touch()
        output = client.communicate()[0]
    assert client.returncode == 0 and "converged" in output, output


def test_silence_is_not_taken_for_stable_tasks(lab):
    leader, agent = lab.leader(), lab.pid("swarmd", follower(lab))
    with started(lab, "service", "create", "--name", "silent", "--update-monitor", "4s", "--restart-condition", "none",
                 "--constraint", f"node.hostname==node{leader}", *SLEEP) as (client, link):
        assert any("to verify that tasks are stable" in line for line in client.stdout)
        wait_for("the stream", lambda: link.connections > 1)
        pid = lab.container_pid(lab.running("silent", node=leader)[0], leader)
        os.kill(agent, signal.SIGSTOP)
        try:
            os.kill(pid, signal.SIGKILL)
            wait_for("the failure", lambda: not lab.running("silent", node=leader))
            sent = link.up.total_bytes
            wait_for("a request", lambda: link.up.total_bytes > sent)
        finally:
            os.kill(agent, signal.SIGCONT)
        output = client.stdout.read()
        assert client.wait() == 1 and "is not restarted" in output, output


def test_only_the_documented_paths_are_served(lab):
    for paths in [], [1], ["/nodes"] * 17, "/nodes":
        with pytest.raises(ApiError, match="400: Paths must have"):
            lab.api("POST", "/watch", {"Paths": paths})
    for path in "/swarm", "/services/absent", "/watch", "":
        answer = lab.api("POST", "/watch", {"Paths": ["/nodes", path]})
        assert answer == {"error": "path 1: the request has failed"}
