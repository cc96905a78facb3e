# SPDX-License-Identifier: Apache-2.0
"""swarm service run SERVICE COMMAND. The client talks to a follower, and the services run on the worker."""
import contextlib
import fcntl
import functools
import json
import os
import pty
import random
import select
import signal
import struct
import subprocess
import termios
import time

import pytest

from helpers import cli
from helpers.lab import Lab, wait_for

FOLLOWER, WORKER = 2, 4
swarm = functools.partial(cli.swarm, node=FOLLOWER, timeout=60)
ON_WORKER = f"--constraint=node.hostname==node{WORKER}"


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    lab = Lab("oneoff")
    lab.policy = tmp_path_factory.mktemp("policy") / "policy.conf"
    lab.env["SWARMD_POLICY"] = str(lab.policy)
    try:
        lab.up(4, managers=3)
        lab.images("busybox")
        swarm(lab, "network", "create", "-d", "overlay", "back")
        swarm(lab, "secret", "create", "token", "-", stdin="s3cret")
        create(lab, "web", ON_WORKER, "--init", "--network=name=back,alias=www", "--hostname=front", "--secret=token",
               "-e", "WHO={{.Service.Name}}.{{.Task.Slot}}", "-p", "mode=host,published=8080,target=80",
               "--health-cmd=test -e /tmp/server", "--health-interval=100ms", "--health-retries=1",
               "--health-start-period=30s", "--health-start-interval=100ms", "--replicas-max-per-node=1",
               "--container-label=traefik.enable=true", "--entrypoint=env ENTRY=kept", script="touch /tmp/server")
        lab.wait_running("web", 1)
        yield lab
    finally:
        lab.down()


def create(lab, name, *options, script="true"):
    swarm(lab, "service", "create", "-d", "--name", name, "--restart-delay=100ms", "--stop-grace-period=1s", *options,
          "busybox:1", "sh", "-c", f"{script} && exec sleep 100000")


def run(lab, service, script, *options, **more):
    return swarm(lab, "service", "run", *options, service, "sh", "-c", script, **more)


@contextlib.contextmanager
def started(lab, service, script, **streams):
    """A client whose command has printed its first line, unless it has other streams."""
    defaults = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
    client = subprocess.Popen([cli.SWARM, "-H", "unix://" + lab.sock(FOLLOWER), "service", "run", service, "sh", "-c",
                               f"echo started; {script}"], bufsize=0, **{**defaults, **streams})
    try:
        if "stdout" not in streams:
            assert select.select([client.stdout], [], [], 30)[0] and client.stdout.readline() == b"started\n"
        yield client
    finally:
        client.kill()
        client.wait()


def one_offs(lab):
    return [task for task in lab.api("GET", "/tasks", node=FOLLOWER) if task.get("OneOff")]


def wait_until_nothing_is_left(lab):
    wait_for("the removal of the task", lambda: not one_offs(lab), 40)
    tasks = {task["ID"] for task in lab.api("GET", "/tasks", node=FOLLOWER)}
    wait_for("the removal of its container", lambda: all(
        c["Labels"]["com.docker.swarm.task.id"] in tasks or c["Labels"]["com.docker.swarm.service.name"] != "web"
        for c in lab.api("GET", "/containers/json?all=1", node=WORKER)))


def test_command_has_what_the_service_has_and_leaves_nothing(lab):
    before = [task["ID"] for task in lab.tasks("web")]
    r = run(lab, "web", "echo $ENTRY $WHO $(cat /run/secrets/token) $X; sleep 0.5;"
            "nslookup -type=a www >/dev/null && echo resolved; echo failed >&2; exit 7",
            "-e", "X={{.Node.ID}}", status=7)
    assert (r.stdout, r.stderr) == ("kept web.1 s3cret {{.Node.ID}}\nresolved\n", "failed\n")
    wait_until_nothing_is_left(lab)
    assert [task["ID"] for task in lab.tasks("web")] == before
    assert "failed" not in swarm(lab, "service", "logs", "web").output
    assert lab.api("GET", "/problems")["Pending"] in ([], None)
    assert "/services/web/one-off" in json.dumps(lab.api("GET", "/audit", node=FOLLOWER))


@pytest.mark.parametrize("node", [1, FOLLOWER])
def test_options_replace_the_entrypoint_the_user_and_the_directory(lab, node):
    assert run(lab, "web", "echo ${ENTRY:-none} $(id -u) $PWD", "--entrypoint=", "-u", "12", "-w", "/tmp",
               node=node).stdout == "none 12 /tmp\n"
    assert swarm(lab, "service", "run", "--entrypoint", "echo a", "web", "--", "-d", node=node).stdout == "a -d\n"


def test_command_gets_no_requests_of_the_service(lab):
    with started(lab, "web", "sleep 1000"):
        [task] = one_offs(lab)
        address = task["NetworksAttachments"][0]["Addresses"][0].split("/")[0]
        names = swarm(lab, "service", "exec", "web", "sh", "-c",
                      "for n in tasks.web www front; do nslookup -type=a $n; done; true").stdout
        assert "Address" in names and address not in names.split()
        container = lab.api("GET", f"/containers/web.1.{task['ID']}/json", node=WORKER)
        assert "traefik.enable" not in container["Config"]["Labels"]


def test_pipes_are_exact(lab):
    data = random.randbytes(20 << 20)
    assert run(lab, "web", "cat", stdin=data).stdout == data


@pytest.mark.slow
@pytest.mark.parametrize("size", [30 << 20, 700 << 10])
def test_reader_that_pauses_loses_nothing(lab, size):
    with started(lab, "web", f"head -c {size} /dev/zero") as client:
        time.sleep(32)  # longer than the shim waits for other clients, and than the interval of the keepalive
        assert len(client.communicate(timeout=60)[0]) == size and client.returncode == 0


@pytest.mark.slow
@pytest.mark.parametrize("command", ["run", "exec"])
def test_reader_that_pauses_gets_the_end_of_a_finished_command(lab, command):
    head = [cli.SWARM, "-H", "unix://" + lab.sock(FOLLOWER), "service", command, "web", "head", "-c"]
    clients = {size: subprocess.Popen([*head, str(size), "/dev/zero"], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)
               for size in (300 << 10, 500 << 10, 1 << 20, 2 << 20)}
    time.sleep(32)
    assert {size: (len(c.communicate(timeout=60)[0]), c.returncode) for size, c in clients.items()} == {
        size: (size, 0) for size in clients}


def test_terminal_has_its_size_and_its_signals(lab):
    ours, theirs = pty.openpty()
    fcntl.ioctl(ours, termios.TIOCSWINSZ, struct.pack("4H", 31, 97, 0, 0))
    seen = b""
    with started(lab, "web", "trap 'exit 5' INT; while :; do stty size; sleep 0.1; done", stdin=theirs,
                 stdout=theirs) as client:
        while b"31 97" not in seen:
            assert select.select([ours], [], [], 30)[0] and len(seen) < 4096, seen
            seen += os.read(ours, 4096)
        os.write(ours, b"\x03")
        assert client.wait(30) == 5
    os.close(ours)
    os.close(theirs)


def test_signals_are_forwarded(lab):
    with started(lab, "web", "trap 'exit 9' TERM; echo trapped; while :; do sleep 0.1; done") as client:
        assert client.stdout.readline() == b"trapped\n"
        client.send_signal(signal.SIGTERM)
        assert client.wait(30) == 9


def test_command_of_a_killed_client_is_removed(lab):
    with started(lab, "web", "sleep 1000"):
        assert len(one_offs(lab)) == 1
    wait_until_nothing_is_left(lab)


@pytest.mark.slow
def test_command_whose_client_never_connects_is_not_run(lab):
    task = lab.api("POST", "/services/web/one-off", {"Args": ["true"]})["ID"]
    wait_for("its end", lambda: lab.api("GET", f"/tasks/{task}")["Status"]["State"] == "rejected", 40)
    assert lab.api("GET", f"/tasks/{task}")["Status"]["Err"] == "the client of the command has not connected"
    wait_until_nothing_is_left(lab)


def test_policy_must_allow_exec(lab):
    lab.policy.write_text("")
    create(lab, "plain", ON_WORKER)
    try:
        assert 'has no "exec = true"' in run(lab, "plain", "true", status=125).stderr
    finally:
        lab.policy.unlink()
        swarm(lab, "service", "rm", "plain")


def test_command_repairs_the_data_of_a_service_that_crashes_and_reads_it_while_that_is_stopped(lab):
    create(lab, "db", "--mount=type=volume,src=rows,dst=/data", "--mount=type=volume,dst=/cache",
           script="echo row >/cache/new; mv /cache/new /cache/first; test -e /data/repaired")
    wait_for("a crash", lambda: any(task["Status"]["State"] == "failed" for task in lab.tasks("db")))
    run(lab, "db", "cp /cache/first /data/repaired")
    home = lab.number_of(lab.wait_running("db", 1)[0]["NodeID"])
    swarm(lab, "service", "stop", "db")
    assert run(lab, "db", "cat /data/repaired /cache/first", node=home if home < WORKER else 1).stdout == "row\nrow\n"
    swarm(lab, "service", "update", "-d", "--label-add=swarm.lost-volume=0s",
          f"--constraint-add=node.hostname!=node{home}", "db")
    assert f"on node{home}" in run(lab, "db", "true", status=125).stderr
    swarm(lab, "service", "rm", "db")


def test_exclusive_service_has_one_writer(lab):
    create(lab, "single", "--exclusive", "--mount=type=volume,src=single,dst=/data")
    lab.wait_running("single", 1)
    assert "second writer" in run(lab, "single", "true", status=125).stderr
    swarm(lab, "service", "stop", "single")
    with started(lab, "single", "cat", stdin=subprocess.PIPE) as client:
        assert "wait for that command" in run(lab, "single", "true", status=125).stderr
        swarm(lab, "service", "start", "-d", "single")
        wait_for("the wait for the lease",
                 lambda: any("exclusive" in t["Status"].get("Err", "") for t in lab.tasks("single")))
        client.communicate(timeout=30)
        assert client.returncode == 0
    lab.wait_running("single", 1)
    swarm(lab, "service", "rm", "single")


def test_command_outlasts_an_update_and_a_volume_move_waits_for_it(lab):
    create(lab, "moved", "--mount=type=volume,src=moved,dst=/data", script="touch /data/old")
    target = 1 + lab.number_of(lab.wait_running("moved", 1)[0]["NodeID"]) % WORKER
    with started(lab, "moved", "cat >/data/new", stdin=subprocess.PIPE) as client:
        swarm(lab, "service", "update", "--env-add=A=1", "--update-monitor=1ms", "moved")
        swarm(lab, "volume", "move", "--detach", "moved", f"node{target}")
        wait_for("the wait", lambda: "a command of moved" in json.dumps(lab.api("GET", "/nodes/volumes/moves")))
        client.communicate(b"late", timeout=30)
        assert client.returncode == 0
    wait_for("the move", lambda: [lab.number_of(task["NodeID"]) for task in lab.running("moved")] == [target], 60)
    assert run(lab, "moved", "cat /data/new").stdout == "late"
    swarm(lab, "service", "rm", "moved")


def test_global_services_and_jobs_take_commands_and_a_removal_ends_them(lab):
    create(lab, "agent", "--mode=global", "-e", "NODE={{.Node.Hostname}}")
    lab.wait_running("agent", 4)
    assert run(lab, "agent.node3", "echo $NODE").stdout == "node3\n"
    swarm(lab, "service", "create", "--name=job", "--mode=replicated-job", "busybox:1", "true")
    assert run(lab, "job", "echo once").stdout == "once\n"
    assert swarm(lab, "service", "run", "job", "--detach").stdout == "1\n"
    with started(lab, "agent", "sleep 1000") as client:
        swarm(lab, "service", "rm", "agent", "job")
        assert b"its service was removed" in client.communicate(timeout=30)[1] and client.returncode == 125


def test_node_chooses_the_replica_that_is_there_now(lab):
    create(lab, "moved", "--constraint=node.hostname==node2", "-e", "WHO={{.Task.Slot}} {{.Node.Hostname}}")
    lab.wait_running("moved", 1)
    assert run(lab, "moved.node2", "echo $WHO").stdout == "1 node2\n"
    swarm(lab, "service", "update", "--update-monitor=1ms", "--constraint-rm=node.hostname==node2",
          "--constraint-add=node.hostname==node3", "moved")
    assert run(lab, "moved.node3", "echo $WHO").stdout == "1 node3\n"
    assert "no such replica" in run(lab, "moved.node2", "true", status=125).stderr
    assert "node9" in run(lab, "moved.node9", "true", status=125).stderr
    swarm(lab, "service", "rm", "moved")


def test_change_of_the_leader_stops_the_command_without_ending_its_input(lab):
    create(lab, "import", ON_WORKER, "--mount=type=volume,src=import,dst=/data")
    lab.wait_running("import", 1)
    leader = lab.leader()
    with started(lab, "import", "cat; touch /data/committed", stdin=subprocess.PIPE) as client:
        lab.run("kill", str(leader), "swarm-manager", "KILL")
        assert client.wait(60) == 125 and b"lost the connection" in client.stderr.read()
    wait_until_nothing_is_left(lab)
    assert run(lab, "import", "ls /data").stdout == ""


def test_mistakes_are_refused(lab):
    assert "nonsense" in swarm(lab, "service", "run", "--entrypoint", "nonsense", "web", status=127).stderr
    assert "not a job" in swarm(lab, "service", "run", "web", status=125).stderr
    assert "no such replica" in run(lab, "web.2", "true", status=125).stderr
    assert "not found" in run(lab, "other", "true", status=125).stderr
    assert "only for the run of a job" in run(lab, "web", "true", "-d", status=125).stderr
