# SPDX-License-Identifier: Apache-2.0
"""Standalone containers with the Docker CLI, on a node that is not in a swarm."""
import json
import os
import re
import signal
import time

import pytest

from helpers.lab import make_lab, needs_docker_28, wait_for

FOREVER = ("busybox:1", "sleep", "100000")


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("run", 1, join=False, images=("busybox", "web"))
    yield lab
    lab.down()


@pytest.fixture(autouse=True)
def nothing_stays(lab):
    yield
    ids = lab.docker("ps", "-aq").stdout.split()
    if ids:
        lab.docker("rm", "-f", *ids)


def state(lab, name, what="Status"):
    return lab.docker("inspect", "--format", "{{.State.%s}}" % what, name).stdout.strip()


@needs_docker_28
def test_a_web_server_answers_on_its_published_port(lab):
    out = lab.docker("run", "-d", "--name", "web", "-p", "8085:80", "--label", "a=b", "web:1").stdout
    assert re.fullmatch(r"[0-9a-f]{64}\n", out)
    assert wait_for("an answer", lambda: lab.get(1, 8085))
    row = lab.docker("ps", "--format", "{{.ID}} {{.Names}} {{.Image}} {{.Ports}} {{.State}}").stdout.strip()
    assert row == f"{out[:12]} web web:1 0.0.0.0:8085->80/tcp, [::]:8085->80/tcp running"
    assert lab.docker("port", "web").stdout.strip() == "80/tcp -> 0.0.0.0:8085\n80/tcp -> [::]:8085"
    assert lab.docker("ps", "-q", "-f", "label=a=b", "-f", "network=bridge").stdout.split() == [out[:12]]
    second = lab.docker("run", "-d", "-p", "8085:80", "web:1", check=False)
    assert second.returncode == 125 and "8085" in second.stderr
    assert lab.docker("rm", "web", check=False).returncode == 1
    lab.docker("rm", "-f", "web")
    assert lab.docker("ps", "-aq", "-f", "name=web").stdout == ""


def test_stdin_sent_before_the_start_is_not_lost(lab):
    """The input exceeds the buffer, so the client blocks until the process reads."""
    text = "".join(f"{i}\n" for i in range(200000))
    assert lab.docker("run", "-i", "--rm", "busybox:1", "wc", "-c", stdin=text).stdout.strip() == str(len(text))


def test_lifecycle_from_create_to_rm(lab):
    made = lab.docker("create", "--name", "one", "--init", "-e", "A=1", "busybox:1", "sh", "-c",
                      "trap 'exit 5' TERM; echo $A; while :; do sleep 0.1; done").stdout.strip()
    assert state(lab, "one") == "created" and lab.docker("ps", "-q").stdout == ""
    lab.docker("start", made[:5])
    wait_for("its word", lambda: lab.docker("logs", "one").stdout == "1\n")
    lab.docker("rename", "one", "two")
    lab.docker("pause", "two")
    assert state(lab, "two") == "paused" and "(Paused)" in lab.docker("ps").stdout
    lab.docker("unpause", "two")
    lab.docker("restart", "two")
    assert state(lab, "two") == "running"
    lab.docker("stop", "two")
    assert (state(lab, "two"), state(lab, "two", "ExitCode")) == ("exited", "5")
    assert lab.docker("wait", "two").stdout == "5\n"
    assert "Exited (5)" in lab.docker("ps", "-a").stdout
    lab.docker("start", "two")
    lab.docker("kill", "two")
    assert state(lab, "two", "ExitCode") == "137"
    lab.docker("rm", "two")
    assert "No such container: two" in lab.docker("start", "two", check=False).stderr


def test_name_conflicts_and_start_errors_match_docker(lab):
    lab.docker("run", "-d", "--name", "c1", *FOREVER)
    for args, code, said in (
            (("run", "-d", "--name", "c1", *FOREVER), 125, 'The container name "/c1" is already in use by container'),
            (("run", "-d", "--restart", "sometimes", *FOREVER), 125, "invalid restart policy"),
            (("run", "-d", "busybox:1", "nosuch"), 127, 'exec: "nosuch": executable file not found in $PATH'),
            (("run", "-d", "busybox:1", "/etc"), 126, 'exec: "/etc": permission denied'),
            (("run", "-d", "--network", "nosuch", *FOREVER), 125, "nosuch"),
            (("run", "-d", "--volumes-from", "nosuch", *FOREVER), 125, "No such container: nosuch"),
            (("run", "-d", "--volumes-from", "c1:x", *FOREVER), 125, "invalid mode: x"),
            (("run", "-d", "nosuch:1"), 125, "registry-1.docker.io"),  # unreachable from a lab
            (("rm", "c1"), 1, "You cannot remove a running container")):
        r = lab.docker(*args, check=False)
        assert (r.returncode, said in r.stderr) == (code, True), f"{args}: {r.returncode} {r.stderr}"
    lab.docker("stop", "-t", "0", "c1")
    r = lab.docker("kill", "c1", check=False)
    assert r.returncode == 1 and "is not running" in r.stderr


def test_run_options_take_effect_inside_the_container(lab):
    lab.docker("run", "-d", "--name", "in", "--read-only", "--tmpfs", "/scratch:size=1m", "-v", "vol1:/data",
               "-v", "/etc:/hostetc:ro", "-w", "/data", "-u", "7:8", "-h", "h1", "--shm-size", "1m",
               "--cap-drop", "ALL",
               "--ulimit", "nofile=100:200", "--memory", "64m", "--add-host", "h9:10.0.0.9", "busybox:1", "sh", "-c",
               "id -u; id -g; pwd; hostname; ulimit -n; grep -c h9 /etc/hosts; touch /x 2>/dev/null || echo ro; "
               "touch /scratch/x && echo rw; grep CapEff /proc/self/status; ls /hostetc/passwd")
    assert lab.docker("wait", "in").stdout == "0\n"
    assert lab.docker("logs", "in").stdout.split() == ["7", "8", "/data", "h1", "100", "1", "ro", "rw", "CapEff:",
                                                       "0000000000000000", "/hostetc/passwd"]
    o = json.loads(lab.docker("inspect", "in").stdout)[0]
    assert sorted(o["HostConfig"]["Binds"]) == ["/etc:/hostetc:ro", "vol1:/data"]
    assert o["HostConfig"]["Memory"] == 64 << 20
    assert o["Config"]["WorkingDir"] == "/data" and o["Config"]["Hostname"] == "h1"


def test_volumes_from_another_container(lab):
    lab.docker("run", "--name", "data", "-v", "/anon", "-v", "vol2:/named", "-v", "/etc:/etc2:ro", "--tmpfs", "/mem",
               "busybox:1", "sh", "-c", "echo 1 > /anon/a; echo 2 > /named/b")
    out = lab.docker("run", "--rm", "--volumes-from", "data", "-v", "vol3:/named/in", "busybox:1", "sh", "-c",
                     "cat /anon/a /named/b; ls -d /named/in /etc2/passwd; touch /etc2/x 2>&1; ls -d /mem 2>&1; true")
    assert out.stdout == "1\n2\n/etc2/passwd\n/named/in\ntouch: /etc2/x: Read-only file system\n" \
                         "ls: /mem: No such file or directory\n"
    r = lab.docker("run", "--rm", "--volumes-from", "data:ro", "busybox:1", "touch", "/anon/x", check=False)
    assert r.returncode == 1 and "Read-only" in r.stderr
    lab.docker("rm", "data")
    lab.docker("volume", "rm", "vol2", "vol3")


def test_error_messages_match_docker(lab):
    lab.docker("run", "-d", "--name", "paused", *FOREVER)
    lab.docker("pause", "paused")
    for args, code, said in (
            (("run", "--pull", "never", "--platform", "linux/s390x", "busybox:1"), 125, "does not match the specified"),
            (("run", "--platform", "linux", "busybox:1", "true"), 0, ""),
            (("run", "-w", "/etc/passwd", "busybox:1"), 125, "Cannot mkdir: /etc/passwd is not a directory"),
            (("run", "--tmpfs", "/x:foo=1", "busybox:1"), 125, 'invalid tmpfs option ["foo" "1"]'),
            (("run", "-v", "a/b:/x", "busybox:1"), 125, 'create a/b: "a/b" includes invalid characters for a local'),
            (("run", "--restart", "on-failure:-1", "busybox:1"), 125, "maximum retry count cannot be negative"),
            (("exec", "paused", "true"), 1, "Container paused is paused, unpause the container before exec"),
            (("kill", "nosuch"), 1, "Cannot kill container: nosuch: No such container: nosuch")):
        r = lab.docker(*args, check=False)
        assert (r.returncode, said in r.stderr) == (code, True), f"{args}: {r.returncode} {r.stderr}"


def test_auto_remove_container_is_removed_after_exit(lab):
    r = lab.docker("run", "--rm", "busybox:1", "sh", "-c", "echo hi; exit 3", check=False)
    assert (r.returncode, r.stdout) == (3, "hi\n")
    c = lab.docker("run", "-d", "--rm", "busybox:1", "sh", "-c", "sleep 1; exit 3").stdout.strip()
    assert lab.docker("wait", c).stdout == "3\n"
    wait_for("it is gone", lambda: lab.docker("ps", "-aq").stdout == "")


def test_restart_policies(lab):
    lab.docker("run", "-d", "--name", "twice", "--restart", "on-failure:2", "busybox:1", "sh", "-c", "echo x; exit 1")
    lab.docker("run", "-d", "--name", "always", "--restart", "always", "busybox:1", "sleep", "0.2")
    wait_for("the last attempt", lambda: lab.docker("logs", "twice").stdout == "x\nx\nx\n" and
             state(lab, "twice") == "exited")
    count = ("inspect", "--format", "{{.RestartCount}}", "always")
    wait_for("again and again", lambda: int(lab.docker(*count).stdout) > 1)
    lab.docker("stop", "always")
    time.sleep(1)  # long enough for an unwanted restart
    assert state(lab, "always") == "exited"
    lab.docker("update", "--restart", "no", "always")
    lab.docker("start", "always")
    assert lab.docker("wait", "always").stdout == "0\n"


def test_containers_survive_a_daemon_restart(lab):
    lab.docker("run", "-d", "--name", "kept", "-p", "8086:80", "web:1")
    lab.docker("run", "-d", "--name", "stopped", "--restart", "unless-stopped", *FOREVER)
    lab.docker("run", "-d", "--name", "back", "--restart", "always", "busybox:1", "sleep", "100000")
    lab.docker("stop", "-t", "0", "stopped")
    lab.docker("create", "--name", "new", *FOREVER)
    pid, other = state(lab, "kept", "Pid"), state(lab, "back", "Pid")
    lab.run("kill", 1, "swarmd")
    os.kill(int(other), signal.SIGKILL)
    lab.run("start", 1)
    wait_for("the daemon", lambda: lab.docker("ps", check=False).returncode == 0)
    wait_for("the one that ended meanwhile", lambda: state(lab, "back") == "running")
    assert state(lab, "kept", "Pid") == pid and lab.get(1, 8086)
    assert (state(lab, "stopped"), state(lab, "new")) == ("exited", "created")
    lab.docker("start", "new", "stopped")
    lab.docker("stop", "-t", "0", "kept")
    assert sorted(lab.docker("ps", "--format", "{{.Names}}").stdout.split()) == ["back", "new", "stopped"]


def test_prune_removes_stopped_containers(lab):
    lab.docker("run", "-d", "--name", "up", *FOREVER)
    lab.docker("create", "--name", "kept", "--label", "keep", *FOREVER)
    gone = lab.docker("create", "--name", "gone", *FOREVER).stdout.strip()
    assert gone in lab.docker("container", "prune", "-f", "--filter", "label!=keep").stdout
    assert sorted(lab.docker("ps", "-a", "--format", "{{.Names}}").stdout.split()) == ["kept", "up"]
