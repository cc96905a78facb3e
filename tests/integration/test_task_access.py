# SPDX-License-Identifier: Apache-2.0
"""exec, cp, logs, inspect and stats for tasks on other nodes, and stop, rm and prune of task containers.

node1 leads, node2 is a follower and node3 a worker, so a request to node2 takes the longest path."""
import contextlib
import fcntl
import functools
import json
import os
import pty
import select
import signal
import socket
import struct
import subprocess
import termios
import time

import pytest

from helpers import cli
from helpers.cli import SWARM
from helpers.lab import ApiError, Lab, wait_for
from helpers.terminal import Terminal

FOLLOWER = 2


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    lab = Lab("taskaccess")
    lab.policy = tmp_path_factory.mktemp("policy") / "policy.conf"
    lab.env["SWARMD_POLICY"] = str(lab.policy)
    try:
        lab.up(3, managers=2)
        lab.images("busybox")
        yield lab
    finally:
        lab.down()


def start_service(lab, name, replicas=1):
    """Runs a service on the worker. Returns its tasks by slot, once the follower can read their output."""
    lab.create(name, replicas=replicas, Placement={"Constraints": ["node.hostname==node3"]},
               ContainerSpec={"Image": "busybox:1", "Init": True, "Hostname": name + "{{.Task.Slot}}",
                              "Command": ["sh", "-c", "echo out; echo err >&2; exec sleep 100000"]})
    tasks = sorted(lab.wait_running(name, replicas), key=lambda t: t["Slot"])
    for task in tasks:
        logs = f"/containers/{container_id(task)}/logs?stdout=1&stderr=1"
        wait_for("its output", lambda: all(line in lab.api("GET", logs, node=FOLLOWER) for line in (b"out", b"err")))
    return tasks


@pytest.fixture(scope="module")
def web(lab):
    return start_service(lab, "web", 2)


def container_id(task):
    return task["Status"]["ContainerStatus"]["ContainerID"]


swarm = functools.partial(cli.swarm, stdin=b"", node=FOLLOWER, check=False)


@contextlib.contextmanager
def running(lab, *command, **streams):
    """A client of the follower in the background."""
    process = subprocess.Popen(command, env=dict(os.environ, DOCKER_HOST="unix://" + lab.sock(FOLLOWER)), **streams)
    try:
        yield process
    finally:
        process.kill()
        process.wait()


def expect(fd, text):
    seen = b""
    while text not in seen:
        assert select.select([fd], [], [], 30)[0], f"no {text!r} in {seen!r}"
        data = os.read(fd, 4096)
        assert data, f"no {text!r} in {seen!r}"
        seen += data


@pytest.mark.parametrize("node", (1, FOLLOWER))
def test_stock_client_reaches_a_task_by_container_name_and_id(lab, web, node):
    full = container_id(web[1])
    for name in (f"web.2.{web[1]['ID']}", full, full[:12]):
        assert lab.docker("inspect", "-f", "{{.Id}}", name, node=node).stdout.strip() == full
    script = "wc -c; hostname >&2; exit 7"
    r = lab.docker("exec", "-i", full[:12], "sh", "-c", script, stdin="abc", node=node, check=False)
    assert (r.returncode, r.stdout.strip(), r.stderr) == (7, "3", "web2\n")
    r = lab.docker("logs", f"web.2.{web[1]['ID']}", node=node)
    assert (r.stdout, r.stderr) == ("out\n", "err\n")
    assert "sleep 100000" in lab.docker("top", full, node=node).stdout


def test_exec_without_an_upgrade_header_has_input_too(lab, web):
    config = {"Cmd": ["wc", "-c"], "AttachStdin": True, "AttachStdout": True}
    created = lab.api("POST", f"/containers/{container_id(web[0])}/exec", config, node=FOLLOWER)
    with socket.socket(socket.AF_UNIX) as s:
        s.connect(lab.sock(FOLLOWER))
        s.sendall(f"POST /exec/{created['Id']}/start HTTP/1.1\r\nHost: swarm\r\nContent-Length: 2\r\n"
                  "Content-Type: application/json\r\n\r\n{}".encode())
        expect(s.fileno(), b"HTTP/1.1 200")
        s.sendall(b"12345")
        s.shutdown(socket.SHUT_WR)
        expect(s.fileno(), b"\1\0\0\0\0\0\0\x025\n")


def test_stock_client_copies_in_both_directions(lab, web, tmp_path):
    data = os.urandom(8 << 20)
    (tmp_path / "in").write_bytes(data)
    lab.docker("cp", f"{tmp_path}/in", container_id(web[0]) + ":/file", node=FOLLOWER)
    lab.docker("cp", container_id(web[0]) + ":/file", f"{tmp_path}/out", node=FOLLOWER)
    assert (tmp_path / "out").read_bytes() == data
    r = lab.docker("cp", f"{tmp_path}/in", container_id(web[0]) + ":/no/such/file", node=FOLLOWER, check=False)
    assert r.returncode == 1 and "/no/such" in r.stderr, r.stderr


def test_service_exec_selects_a_task(lab, web):
    for operand, hostname in (("web", "web1"), ("web.2", "web2"), ("web.node3", "web1"), (web[1]["ID"][:10], "web2"),
                              (f"web.2.{web[1]['ID']}", "web2")):
        r = swarm(lab, "service", "exec", operand, "hostname")
        assert (r.returncode, r.stdout.decode().strip()) == (0, hostname), r.stderr
    assert b"web.3 has no running task" in swarm(lab, "service", "exec", "web.3", "true").stderr
    assert b"no such task or service: nosuch" in swarm(lab, "service", "exec", "nosuch", "true").stderr
    assert swarm(lab, "service", "exec", "web", "nosuch").returncode == 127
    assert swarm(lab, "service", "exec", "web", "--", "echo", "--", "a").stdout == b"-- a\n"
    assert swarm(lab, "service", "cp", "/no/such/file", "web:/tmp").stderr.count(b"\n") == 1


def test_service_exec_passes_more_data_than_all_buffers_hold(lab, web):
    data = os.urandom(24 << 20)
    r = swarm(lab, "service", "exec", "web", "cat", stdin=data)
    assert r.returncode == 0 and r.stdout == data, (r.stderr, len(r.stdout))


def test_service_exec_forwards_signals(lab, web):
    script = "trap 'exit 42' TERM; echo ready; while :; do sleep 1; done"
    with running(lab, SWARM, "service", "exec", "web.2", "sh", "-c", script, stdin=subprocess.PIPE,
                 stdout=subprocess.PIPE) as client:
        expect(client.stdout.fileno(), b"ready")
        # Output can arrive before the shim has reported the start, and a signal is refused until then.
        wait_for("its exit", lambda: client.send_signal(signal.SIGTERM) or client.poll() is not None, every=0.5)
        assert client.returncode == 42


def test_service_exec_has_a_terminal_that_follows_the_window(lab, web):
    ours, theirs = pty.openpty()
    script = "trap 'exit 5' INT; while :; do stty size; sleep 0.1; done"
    try:
        fcntl.ioctl(ours, termios.TIOCSWINSZ, struct.pack("4H", 31, 97, 0, 0))
        with running(lab, SWARM, "service", "exec", "web.2", "sh", "-c", script, stdin=theirs, stdout=theirs) as client:
            expect(ours, b"31 97")
            fcntl.ioctl(ours, termios.TIOCSWINSZ, struct.pack("4H", 45, 120, 0, 0))
            client.send_signal(signal.SIGWINCH)
            expect(ours, b"45 120")
            os.write(ours, b"\x03")
            assert client.wait(30) == 5
    finally:
        os.close(ours)
        os.close(theirs)


def test_service_cp_copies_to_every_task_and_from_one(lab, web, tmp_path):
    (tmp_path / "note").write_text("for all")
    assert swarm(lab, "service", "cp", tmp_path / "note", "web:/note").returncode == 0
    for slot in (1, 2):
        assert swarm(lab, "service", "cp", f"web.{slot}:/note", tmp_path / str(slot)).returncode == 0
        assert (tmp_path / str(slot)).read_text() == "for all"


def test_service_stats_shows_each_task_with_its_node(lab, web):
    r = swarm(lab, "service", "stats", "--no-stream", "--format", "json", "web")
    rows = [json.loads(line) for line in r.stdout.splitlines()]
    assert [(row["Name"], row["Node"]) for row in rows] == [("web.1", "node3"), ("web.2", "node3")], r.stderr
    assert all(int(row["PIDs"]) >= 2 and not row["MemUsage"].startswith("0B") for row in rows), rows


def test_container_commands_name_the_service_command(lab, web):
    for verb, *rest in ("logs",), ("exec", "true"), ("restart",):
        r = swarm(lab, verb, "web", *rest)
        assert (r.returncode, r.stdout) == (1, b"")
        assert r.stderr.decode().endswith(f"No such container: web\nDid you mean 'swarm service {verb} web'?\n")
    assert b"Did you mean" not in swarm(lab, "logs", "nothing").stderr
    lab.create("book_main-db", replicas=0)  # "db" could be the prefix of a random ID
    assert b"'swarm service logs book_main-db'" in swarm(lab, "service", "logs", "main-db").stderr
    lab.api("DELETE", "/services/book_main-db")


def test_lists_of_one_node_say_so_only_on_a_terminal(lab):
    for objects, *command in (b"containers", "ps"), (b"volumes", "volume", "ls"):
        terminal = Terminal(lab, *command, program=SWARM)
        terminal.read_until(b"sees only the " + objects + b" of node1")
        assert terminal.end() == 0
        assert swarm(lab, *command).stderr == b""


@pytest.mark.slow
def test_volume_inspect_names_the_copy_on_another_node(lab):
    swarm(lab, "service", "create", "-d", "--no-resolve-image", "--name", "writer", "--init", "--constraint",
          "node.hostname==node3", "--mount", "src=elsewhere,dst=/data", "busybox:1", "sleep", "100000", check=True)
    lab.wait_running("writer", 1)  # the managers list the volume before the node has created it
    hint = b"Did you mean 'swarm volume inspect node3/elsewhere'?"
    wait_for("the hint", lambda: hint in swarm(lab, "volume", "inspect", "elsewhere").stderr)
    assert swarm(lab, "volume", "inspect", "node3/elsewhere").returncode == 0
    assert b"lists node3/elsewhere" in swarm(lab, "volume", "rm", "elsewhere").stderr
    lab.api("DELETE", "/services/writer")


def test_service_logs_end_at_the_given_time(lab, web):
    def logs(*options):
        return swarm(lab, "service", "logs", "--raw", *options, "web", check=True, timeout=30).stdout

    first = logs("--timestamps").split()[0].decode()
    assert logs("--until", first) == b"out\n"
    assert logs("--until", "1h", "--follow") == b""
    assert logs("--until", f"{time.time() + 0.2:.3f}", "--follow") == b"out\nout\n"
    assert b'invalid value for "until"' in swarm(lab, "service", "logs", "--until", "soon", "web").stderr


def test_policy_must_allow_exec_and_cp(lab, web, tmp_path):
    name = container_id(web[0])

    def error(*args):
        return lab.docker(*args, node=FOLLOWER, check=False).stderr

    try:
        lab.policy.write_text("")
        refusal = f'node node3: refused by this node\'s policy: {lab.policy} has no "exec = true"'
        assert refusal in error("exec", name, "true")
        assert '"exec = true"' in error("cp", name + ":/etc/hostname", str(tmp_path))
        assert error("logs", name) == "err\n"
        lab.docker("exec", name, "true", node=3)
        lab.policy.write_text("exec = true\n")
        lab.docker("exec", name, "true", node=FOLLOWER)
        assert '"capability = ALL"' in error("exec", "--privileged", name, "true")
    finally:
        lab.policy.unlink()


def test_standalone_containers_and_lifecycle_requests_stay_local(lab, web):
    standalone = lab.docker("create", "--pull", "never", "busybox:1", node=3).stdout.strip()
    for method, path in (("GET", f"/containers/{standalone}/json"),
                         ("POST", f"/containers/{container_id(web[0])}/kill"),
                         ("GET", f"/exec/{'0' * 64}/json")):
        with pytest.raises(ApiError, match="404: .*No such"):
            lab.api(method, path, node=FOLLOWER)


def test_cp_reads_the_inner_of_two_volumes_of_a_task_that_has_ended(lab):
    mounts = [{"Type": "volume", "Source": "inner", "Target": "/v/inner"},
              {"Type": "volume", "Source": "outer", "Target": "/v"}]
    lab.create("nested", RestartPolicy={"Condition": "none"},
               ContainerSpec={"Image": "busybox:1", "Mounts": mounts, "Command": ["sh", "-c", "echo kept >/v/inner/f"]})
    task, = wait_for("its end", lambda: [t for t in lab.tasks("nested") if t["Status"]["State"] == "complete"])
    assert "kept" in lab.docker("cp", container_id(task) + ":/v/inner/f", "-").stdout
    lab.api("DELETE", "/services/nested")


def test_task_is_replaced_after_stop_and_rm_and_its_container_can_be_pruned(lab):
    def replacement(old):
        return wait_for("a new task", lambda: [t for t in lab.running("cycle") if t["ID"] != old["ID"]])[0]

    def containers():
        return set(lab.docker("ps", "-aq", "--no-trunc", "-f", "name=cycle", node=3).stdout.split())

    first = start_service(lab, "cycle")[0]
    lab.docker("stop", container_id(first), node=3)
    assert lab.api("GET", f"/containers/{container_id(first)}/json", node=3)["State"]["ExitCode"] == 143
    second = replacement(first)
    assert "cannot remove a running container" in lab.docker("rm", container_id(second), node=3, check=False).stderr
    lab.docker("rm", "-f", container_id(second), node=3)
    third = replacement(second)
    assert containers() == {container_id(first), container_id(third)}
    lab.docker("container", "prune", "-f", "--filter", "label=com.docker.swarm.service.name=cycle", node=3)
    assert containers() == {container_id(third)}
    assert len(lab.tasks("cycle")) == 3
    assert "incomplete" not in lab.docker("service", "logs", "cycle").stderr
    lab.api("DELETE", "/services/cycle")


@pytest.mark.slow
@pytest.mark.parametrize("how, inspects_late", [("KILL", False), ("TERM", False), ("KILL", True)])
def test_exec_fails_when_the_local_manager_restarts(lab, web, how, inspects_late):
    name = container_id(web[0])
    with running(lab, "docker", "exec", name, "sh", "-c", "echo ready; sleep 1000", stdin=subprocess.DEVNULL,
                 stdout=subprocess.PIPE, stderr=subprocess.PIPE) as client:
        expect(client.stdout.fileno(), b"ready")
        if inspects_late:
            client.send_signal(signal.SIGSTOP)
        old = lab.pid("swarm-manager", FOLLOWER)
        os.kill(old, signal.Signals["SIG" + how])
        wait_for("the manager's exit", lambda: not os.path.exists(f"/proc/{old}"))
        wait_for("an exec through the next manager",
                 lambda: lab.docker("exec", name, "sh", "-c", "exit 7", node=FOLLOWER, check=False).returncode == 7)
        client.send_signal(signal.SIGCONT)
        assert client.wait(30) != 0
        assert not inspects_late or b"the command may still be running" in client.stderr.read()
    for exec_id in lab.api("GET", f"/containers/{name}/json", node=FOLLOWER)["ExecIDs"]:
        assert lab.api("GET", f"/exec/{exec_id}/json", node=FOLLOWER)["Running"]


def test_exec_fails_when_the_node_is_lost(lab):
    """The last test, because the other services lose their tasks with the node."""
    name = container_id(start_service(lab, "lost")[0])
    with running(lab, "docker", "exec", name, "sh", "-c", "echo ready; sleep 1000", stdin=subprocess.DEVNULL,
                 stdout=subprocess.PIPE, stderr=subprocess.PIPE) as client:
        expect(client.stdout.fileno(), b"ready")
        lab.run("kill", 3, "swarmd", "KILL")
        assert client.wait(30) != 0
        assert b"lost the connection to the task's node" in client.stderr.read()
    assert "cannot reach node node3" in lab.docker("exec", name, "true", node=FOLLOWER, check=False).stderr
