# SPDX-License-Identifier: Apache-2.0
"""deploy/lab/lab itself: each verb, its mistakes, labs side by side, nothing left behind."""
import os
import signal
import subprocess
import sys
import tempfile
import time

import pytest

from helpers.own_names import LAB, TOP, left, own

A, B = own("lab"), own("lab-1")  # B's namespaces begin like those of A's node 1

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="needs root")


def lab(name, *args, ok=True, timeout=120):
    with tempfile.TemporaryFile("w+") as f:  # daemons keep it open: no pipe
        r = subprocess.run([LAB, *args], env=dict(os.environ, LAB=name), stdout=f, stderr=f,
                           stdin=subprocess.DEVNULL, timeout=timeout)
        f.seek(0)
        out = f.read()
    if ok is not None:
        assert (r.returncode == 0) == ok, out
    return out.strip()


@pytest.fixture(scope="module")
def two():
    lab(A, "up", "3", "--managers", "1")
    try:
        lab(B, "up", "1", "--no-join")
        yield
    finally:
        lab(A, "down")
        lab(B, "down")


def ping(i, j, seconds=10):
    """Whether node i reaches node j."""
    out = lab(A, "exec", str(i), "--", "ping", "-c1", f"-W{seconds}", lab(A, "ip", str(j)), ok=None)
    return " 1 received" in out


def cut(i, j):
    return not ping(i, j, 1)


def test_nodes_have_hostname_address_and_network_of_their_own(two):
    assert lab(A, "list").splitlines() == [f"{i} 192.168.150.{i}" for i in (1, 2, 3)]
    for i in (1, 2, 3):
        assert lab(A, "exec", str(i), "--", "hostname") == f"node{i}"
        assert f"inet {lab(A, 'ip', str(i))}/24" in lab(A, "exec", str(i), "--", "ip", "addr", "show", "eth0")
        assert os.path.exists(lab(A, "sock", str(i))) and os.path.exists(lab(A, "log", str(i)))
    assert os.uname().nodename not in ("node1", "node2", "node3")


def test_exec_hands_on_words_and_exit_status(two):
    assert lab(A, "exec", "1", "--", "sh", "-c", "echo \"$1|$2\"", "x", "a b", "*") == "a b|*"
    assert lab(A, "client", "--", "sh", "-c", "echo out; exit 7", ok=False) == "out"


def test_the_client_is_a_host_but_no_node(two):
    assert " 1 received" in lab(A, "client", "--", "ping", "-c1", "-W10", lab(A, "ip", "2"))
    assert "192.168.150.250/24" in lab(A, "client", "--", "ip", "addr")


def test_partitions_cut_and_heal(two):
    lab(A, "partition", "1", "3")
    assert cut(1, 3) and cut(3, 1)
    assert ping(1, 2) and ping(2, 3)
    lab(A, "heal")
    assert ping(1, 3)
    lab(A, "partition", "2")
    assert cut(1, 2) and cut(2, 3) and ping(1, 3)
    lab(A, "heal")
    assert ping(1, 2) and ping(2, 3)


def test_kill_and_start(two):
    lab(A, "kill", "2", "swarmd", "TERM")
    time.sleep(0)
    for _ in range(200):
        if "no swarmd runs" in lab(A, "kill", "2", "swarmd", "0", ok=None):
            break
        time.sleep(0.05)
    lab(A, "start", "2")
    lab(A, "kill", "2", "swarmd")  # KILL
    assert "no swarmd runs on node 2" in lab(A, "kill", "2", "swarmd", ok=False)
    lab(A, "start", "2")
    read_boot_id = ("exec", "3", "--", "cat", "/proc/sys/kernel/random/boot_id")
    boot_id = lab(A, *read_boot_id)
    assert lab(A, *read_boot_id) == boot_id
    lab(A, "kill", "3", "all")
    assert lab(A, *read_boot_id) != boot_id
    assert "no swarm-netd runs on node 3" in lab(A, "kill", "3", "swarm-netd", ok=False)
    lab(A, "start", "3")


def test_a_port_of_this_machine_leads_to_a_node(two):
    for port in range(20000, 20100):
        out = lab(A, "forward", str(port), "1", "8080", ok=None)
        if "in use" not in out:
            break
    code = subprocess.run(["curl", "-s", "-o", "/dev/null", "-w", "%{http_code}", "--max-time", "5",
                           f"http://127.0.0.1:{port}/"], capture_output=True, text=True).stdout
    assert code == "200"
    assert f"port {port} of this machine is in use" in lab(A, "forward", str(port), "1", "8080", ok=False)


@pytest.mark.parametrize("words, message", [
    (["sock"], "sock: which node?"),
    (["ip", "x"], '"x" is no number of a node'),
    (["down", "x"], "down takes no argument"),
    (["heal", "3"], "heal takes no argument"),
    (["sock", "9"], "there is no node 9 in lab"),
    (["exec", "1"], "exec: which command?"),
    (["client", "--"], "client: which command?"),
    (["kill", "1", "sshd"], '"sshd" is none of swarmd, swarm-manager, swarm-netd, swarm-shim, all'),
    (["kill", "1", "swarmd", "NOSUCH"], '"NOSUCH" is no signal'),
    (["start", "1"], "swarmd already runs on node 1"),
    (["partition", "1", "1"], "a node is not cut off from itself"),
    (["partition", "1", "7"], "there is no node 7"),
    (["forward", "70000", "1", "80"], '"70000" is no port'),
    (["up", "2"], "is already up"),
    (["up", "0"], "how many nodes"),
    (["up", "3", "--managers"], "--managers needs a number"),
    (["up", "3", "--managers", "x"], '"x" is no number'),
    (["up", "3", "--managers", "4"], "4 managers of 3 nodes?"),
    (["up", "3", "--nope"], "unknown option --nope"),
    (["nope"], '"nope" is no command'),
])
def test_mistakes_are_named(two, words, message):
    assert message in lab(A, *words, ok=False)


@pytest.mark.parametrize("name", ["", "../x", "a/b", "-x", ".", "x" * 33, "a b"])
def test_a_name_that_is_no_name_is_refused(name):
    # an empty one means the default
    if name:
        assert "is no name" in lab(name, "down", ok=False)


def test_down_leaves_the_lab_beside_alone_and_nothing_of_its_own(two):
    assert left(A) and left(B)
    lab(A, "down")
    # A's name begins B's
    assert [x for x in left(A) if B not in x] == []
    assert lab(B, "list") == "1 192.168.150.1"
    assert "node1" in lab(B, "exec", "1", "--", "hostname")
    lab(B, "down")
    assert left(B) == []
    assert lab(A, "list") == ""
    assert f'there is no node 1 in lab "{A}"' in lab(A, "sock", "1", ok=False)
    lab(A, "down")  # again is fine


@pytest.mark.parametrize("when", ["sw", "client", "1", "2", "log", "joined"])
def test_nothing_is_left_after_up_was_killed_halfway(when, tmp_path):
    """SIGKILL as soon as that part exists; then "down" finds what is there."""
    name = own("killed")
    with open(tmp_path / "out", "w") as f:
        p = subprocess.Popen([LAB, "up", "2"], env=dict(os.environ, LAB=name), stdin=subprocess.DEVNULL,
                             stdout=f, stderr=f, start_new_session=True)
    parts = {"log": f"/run/swarm-lab/{name}/1/log", "joined": f"/var/lib/swarm-lab/{name}/1/identity.pb"}
    part = parts.get(when, f"/run/netns/swl-{name}-{when}")
    try:
        for _ in range(4000):
            if os.path.exists(part) or p.poll() is not None:
                break
            time.sleep(0.005)
        assert os.path.exists(part), (tmp_path / "out").read_text()
        os.kill(p.pid, signal.SIGKILL)
        p.wait(timeout=10)
    finally:
        lab(name, "down")
    # a child of "up" may have been in the middle of its command when "up" died
    for _ in range(100):
        if not left(name):
            break
        time.sleep(0.05)
        lab(name, "down")
    assert left(name) == []


def test_an_up_that_fails_takes_itself_down(tmp_path):
    name = own("fails")
    for program in ("swarmd", "swarm-manager", "swarm-netd", "swarm-shim", "swarm-unpack",
                    "swarm-logger", "swarm-registry"):
        (tmp_path / program).write_text("#!/bin/sh\necho broken >&2\nexit 1\n")
        (tmp_path / program).chmod(0o755)
    r = subprocess.run([LAB, "up", "1"], env=dict(os.environ, LAB=name, SWARM_BIN=str(tmp_path)),
                       stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60)
    assert r.returncode == 1
    assert "broken" in r.stderr and "swarmd on node 1 does not answer" in r.stderr
    assert left(name) == []
    (tmp_path / "swarm-shim").unlink()
    assert "swarm-shim is missing: build first" in subprocess.run(
        [LAB, "up", "1"], env=dict(os.environ, LAB=name, SWARM_BIN=str(tmp_path)), stdin=subprocess.DEVNULL,
        capture_output=True, text=True, timeout=60).stderr
    assert left(name) == []


def test_what_a_killed_test_run_left_goes_when_the_next_begins():
    env = dict(os.environ, PYTHONPATH=os.path.join(TOP, "tests"))
    killed = subprocess.Popen([sys.executable, "-c", "import sys, helpers.lab\n"
                               "print(helpers.lab.make_lab('left', 1, join=False, images=()).name, flush=True)\n"
                               "sys.stdin.read()"], env=env, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    with killed:
        name = killed.stdout.readline().strip()
        killed.kill()
    assert name.endswith("-left") and name != own("left") and left(name)
    subprocess.run([sys.executable, "-c", "from helpers.own_names import own; own('next')"],
                   env=env, check=True, timeout=60)
    assert left(name) == []
