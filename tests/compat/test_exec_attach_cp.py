# SPDX-License-Identifier: Apache-2.0
"""Commands of the Docker CLI that access a container: exec, attach, top, stats, cp, diff and export."""
import contextlib
import fcntl
import io
import json
import os
import signal
import struct
import subprocess
import tarfile
import termios
import time

import pytest

from helpers.cli import SWARM
from helpers.lab import UnixHTTP, make_lab, needs_docker_28, wait_for
from helpers.terminal import Terminal


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("inside", 1)
    yield lab
    lab.down()


@pytest.fixture(scope="module")
def web(lab):
    return start(lab, "web", ["sh", "-c", "echo ready; exec sleep 100000"], Env=["A=1"], Hostname="h1")


@pytest.fixture(scope="module")
def shell(lab):
    return start(lab, "shell", ["sh", "-c", "PS1='> ' exec sh"], OpenStdin=True, TTY=True)


def start(lab, name, command, **more):
    """Creates a service with one task and returns its container ID."""
    spec = {"Name": name, "TaskTemplate": {"ContainerSpec": {"Image": "busybox:1", "Command": command, **more}}}
    lab.api("POST", "/services/create", spec)
    return lab.wait_running(name, 1)[0]["Status"]["ContainerStatus"]["ContainerID"]


def test_exec_returns_output_and_exit_code(lab, web):
    r = lab.docker("exec", web, "sh", "-c", "echo in; echo err >&2; exit 5", check=False)
    assert (r.returncode, r.stdout, r.stderr) == (5, "in\n", "err\n")
    r = lab.docker("exec", web, "sh", "-c", "kill -9 $$", check=False)
    assert r.returncode == 137


def test_exec_reads_stdin_until_eof(lab, web):
    """The input is larger than all buffers between the client and the process."""
    text = "0123456789abcde\n" * 200000
    assert lab.docker("exec", "-i", web, "cat", stdin=text).stdout == text
    assert lab.docker("exec", "-i", web, "wc", "-c", stdin=text).stdout.strip() == str(len(text))
    assert lab.docker("exec", web, "cat", stdin="not for it").stdout == ""


@pytest.mark.slow
def test_run_waits_for_a_reader_that_pauses(lab):
    """The small outputs fit into the buffers, so those containers exit while their readers pause."""
    def run(size, *options):
        return subprocess.Popen([SWARM, "-H", "unix://" + lab.sock(1), "run", "--rm", *options, "busybox:1",
                                 "head", "-c", str(size), "/dev/zero"],
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)

    clients = {size: run(size) for size in (300 << 10, 700 << 10, 1500 << 10, 30 << 20)}
    removed, killed = run(30 << 20, "--name=removed"), run(30 << 20, "--name=killed")
    try:
        time.sleep(32)  # longer than the shim waits for a client that attaches later
        lab.docker("rm", "-f", "removed")
        removed.communicate(timeout=60)
        assert removed.returncode == 137
        killed.kill()
        for size, client in clients.items():
            assert (len(client.communicate(timeout=60)[0]), client.returncode) == (size, 0)
        wait_for("its end without a reader", lambda: not lab.docker("ps", "-aq", "-f", "name=killed").stdout)
    finally:
        for client in (*clients.values(), removed, killed):
            client.kill()
            client.wait()


def test_exec_output_is_complete_for_a_slow_client(lab, web):
    """The process blocks while the client's pipe is full, and exits before the client has read the last bytes."""
    env = dict(os.environ, DOCKER_HOST="unix://" + lab.sock(1))
    p = subprocess.Popen(["docker", "exec", web, "sh", "-c", "yes 0123456789abcde | head -c 8000000"],
                         env=env, stdout=subprocess.PIPE, bufsize=0)
    size = fcntl.fcntl(p.stdout, fcntl.F_GETPIPE_SZ)
    left = 8000000

    def is_full():
        return struct.unpack("i", fcntl.ioctl(p.stdout, termios.FIONREAD, bytes(4)))[0] > size - 4096

    for rest in (4000000, size // 2):
        wait_for("the client's output is full", is_full)
        while left > rest:
            left -= len(p.stdout.read(left - rest))
    wait_for("the process has ended", lambda: "yes 0123" not in lab.docker("top", web).stdout)
    assert len(p.communicate(timeout=30)[0]) == left


def test_wait_for_a_task(lab):
    """"docker wait" also works on the container of a task."""
    task = start(lab, "ends", ["sh", "-c", "while [ ! -e /end ]; do sleep 0.05; done; exit 4"])
    p = subprocess.Popen(["docker", "wait", task], env=dict(os.environ, DOCKER_HOST="unix://" + lab.sock(1)),
                         stdout=subprocess.PIPE, text=True)
    lab.docker("exec", "-d", task, "touch", "/end")  # the end of the task can kill it before it has exited
    assert p.communicate(timeout=30)[0] == "4\n"
    assert lab.docker("wait", task).stdout == "4\n"
    lab.docker("service", "rm", "ends")


def test_exec_applies_env_user_workdir_and_privileged(lab, web):
    out = lab.docker("exec", "-e", "X=1", "-u", "33:34", "-w", "/tmp", web, "sh", "-c", "env; pwd; id -u; id -g").stdout
    lines = out.splitlines()
    assert {"A=1", "X=1", "HOSTNAME=h1"} <= set(lines) and lines[-3:] == ["/tmp", "33", "34"]
    caps = [lab.docker("exec", *more, web, "grep", "CapEff", "/proc/self/status").stdout.split()[1]
            for more in ([], ["--privileged"])]
    assert int(caps[0], 16) < int(caps[1], 16)


@pytest.mark.parametrize("command, status, text", [
    ("nosuch", 127, 'exec: "nosuch": executable file not found in $PATH'),
    ("/etc/passwd", 126, 'exec: "/etc/passwd": permission denied'),
])
def test_exec_reports_why_the_command_cannot_start(lab, web, command, status, text):
    r = lab.docker("exec", web, command, check=False)
    assert r.returncode == status
    assert r.stdout == f"OCI runtime exec failed: exec failed: unable to start container process: {text}: unknown\n"


def test_exec_as_an_unknown_user_is_not_reported_as_a_runtime_error(lab, web):
    r = lab.docker("exec", "-u", "nosuch", web, "true", check=False)
    assert (r.returncode, r.stdout) == (126, "unable to find user nosuch: no matching entries in passwd file\n")


@pytest.mark.parametrize("name, command, killed", [
    ("oom", ["tail", "/dev/zero"], "true"),
    ("no-oom", ["out of memory"], "false"),  # the task's error message quotes the command
])
def test_task_container_is_oom_killed_only_if_the_kernel_killed_it(lab, name, command, killed):
    lab.api("POST", "/services/create", {"Name": name, "TaskTemplate": {
        "ContainerSpec": {"Image": "busybox:1", "Command": command}, "RestartPolicy": {"Condition": "none"},
        "Resources": {"Limits": {"MemoryBytes": 16 << 20}}}})
    wait_for("the task to fail", lambda: "out of memory" in lab.docker("service", "ps", "--no-trunc", name).stdout)
    container = lab.docker("ps", "-aq", "--filter", f"name=^{name}").stdout.strip()
    assert lab.docker("inspect", "--format", "{{.State.OOMKilled}}", container).stdout.strip() == killed
    lab.docker("service", "rm", name)


def state_of(lab, name):
    return lab.api("GET", f"/containers/{name}/json")["State"]


def test_running_container_is_oom_killed_if_a_child_was(lab):
    lab.docker("run", "-d", "--name", "survivor", "-m", "16m", "busybox:1", "sleep", "1000")
    assert not state_of(lab, "survivor")["OOMKilled"]
    assert lab.docker("exec", "survivor", "tail", "/dev/zero", check=False).returncode == 137
    state = state_of(lab, "survivor")
    assert state["Running"] and state["OOMKilled"]
    lab.docker("rm", "-f", "survivor")


@pytest.mark.parametrize("client", ["docker", SWARM], ids=["docker", "swarm"])
def test_unread_input_does_not_change_the_exit_status(lab, web, client):
    for command in (f"exec -i {web}", "run --rm -i busybox:1"):
        r = subprocess.run(f"yes | {client} {command} sh -c 'head -n 1; exit 3'", shell=True, capture_output=True,
                           text=True, timeout=60, env=dict(os.environ, DOCKER_HOST="unix://" + lab.sock(1)))
        assert (r.returncode, r.stdout, r.stderr) == (3, "y\n", "")


def test_only_the_stop_signal_suspends_the_restart_policy_and_unpauses(lab):
    lab.docker("run", "-d", "--name", "signaled", "--restart", "always", "--stop-signal", "USR1", "--init",
               "busybox:1", "sleep", "1000")
    first = state_of(lab, "signaled")["StartedAt"]
    lab.docker("kill", "-s", "TERM", "signaled")
    wait_for("a restart", lambda: (s := state_of(lab, "signaled"))["StartedAt"] != first and s["Status"] == "running")
    lab.docker("pause", "signaled")
    lab.docker("kill", "-s", "USR1", "signaled")
    wait_for("the exit", lambda: state_of(lab, "signaled")["Status"] == "exited")
    lab.docker("rm", "signaled")


def test_kill_stops_a_container_that_waits_for_its_restart(lab):
    lab.docker("run", "-d", "--name", "crashing", "--restart", "always", "busybox:1", "false")
    wait_for("a restart", lambda: state_of(lab, "crashing")["Restarting"])
    lab.docker("kill", "crashing")
    assert not state_of(lab, "crashing")["Running"]
    lab.docker("rm", "crashing")


def test_log_path_has_json_lines_with_the_selected_attributes(lab):
    made = lab.docker("create", "--label", 'os=a"b', "--log-opt", "labels=os", "--log-opt", "tag={{.ImageName}}",
                      "busybox:1", "echo", "hello").stdout.strip()
    lab.docker("start", "-a", made)
    path = lab.api("GET", f"/containers/{made}/json")["LogPath"]
    assert path.endswith(f"/containers/{made}/{made}-json.log")
    with open(path) as f:
        line, = map(json.loads, f)
    assert lab.docker("logs", "-t", made).stdout == line.pop("time") + " hello\n"
    assert line == {"log": "hello\n", "stream": "stdout", "attrs": {"os": 'a"b', "tag": "busybox:1"}}
    lab.docker("rm", made)


def test_default_cgroup_namespace_is_the_hosts_only_on_cgroup_v1(lab, web):
    default = "host" if lab.api("GET", "/info")["CgroupVersion"] == "1" else "private"
    plain, private = (lab.docker("run", "-d", *option, "busybox:1", "sleep", "1000").stdout.strip()
                      for option in ([], ["--cgroupns", "private"]))
    for container, mode in ((web, default), (plain, default), (private, "private")):
        c = lab.api("GET", f"/containers/{container}/json")
        shared = os.path.samefile(f"/proc/{c['State']['Pid']}/ns/cgroup", f"/proc/{lab.pid('swarmd', 1)}/ns/cgroup")
        assert (c["HostConfig"]["CgroupnsMode"], shared) == (mode, mode == "host")
    lab.docker("rm", "-f", plain, private)


def test_start_error_names_the_cause(lab):
    r = lab.docker("run", "--rm", "busybox:1", "nosuch", check=False)
    assert r.returncode == 127
    assert 'daemon: unable to start container process: exec: "nosuch": executable file not found' in r.stderr


def test_exec_in_the_background(lab, web):
    lab.docker("exec", "-d", web, "sh", "-c", "echo done > /tmp/detached")
    wait_for("what it wrote", lambda: lab.docker("exec", web, "cat", "/tmp/detached", check=False).stdout == "done\n")
    r = lab.docker("exec", "-d", web, "nosuch", check=False)
    assert r.returncode != 0 and "executable file not found in $PATH" in r.stderr


def test_exec_at_a_terminal(lab, web):
    t = Terminal(lab, "exec", "-it", web, "sh", "-c", "PS1='> ' exec sh")
    t.read_until(b"> ")
    t.type(b"tty\n")
    t.read_until(b"/dev/pts/")
    wait_for("its size", lambda: "24 80" in size_of(t))
    t.size(30, 100)
    os.kill(t.pid, signal.SIGWINCH)
    wait_for("its new size", lambda: "30 100" in size_of(t))
    t.type(b"exit 3\n")
    assert t.end() == 3


def size_of(t):
    t.type(b"stty size; echo e''nd\n")
    return t.read_until(b"end\r\n").decode()


def test_detach_keys_leave_the_exec_running(lab, web):
    t = Terminal(lab, "exec", "-it", "--detach-keys", "ctrl-x,x", web, "sh", "-c", "echo he''re; exec sleep 4321")
    t.read_until(b"here")
    t.type(b"\x18x")
    t.end()
    assert "sleep 4321" in lab.docker("top", web).stdout
    ids = json.loads(lab.docker("inspect", web).stdout)[0]["ExecIDs"]
    assert any(lab.api("GET", f"/exec/{i}/json")["ProcessConfig"]["tty"] for i in ids)


def test_top_shows_host_pids(lab, web):
    lines = lab.docker("top", web).stdout.splitlines()
    assert lines[0].split() == ["UID", "PID", "PPID", "C", "STIME", "TTY", "TIME", "CMD"]
    assert any(x.split()[0] == "root" and x.endswith("sleep 100000") for x in lines[1:])
    pid = json.loads(lab.docker("inspect", web).stdout)[0]["State"]["Pid"]
    lines = lab.docker("top", web, "-o", "pid,args").stdout.splitlines()
    assert lines[0].split() == ["PID", "COMMAND"]
    assert [str(pid), "sleep", "100000"] in [x.split() for x in lines]
    r = lab.docker("top", web, "-Z", check=False)
    assert r.returncode != 0 and 'option "Z"' in r.stderr


def test_stats_without_streaming(lab, web):
    out = lab.docker("stats", "--no-stream", "--format", "{{.ID}} {{.MemUsage}} {{.PIDs}}", web).stdout.split()
    assert out[0] == web[:12] and out[1] != "0B" and int(out[-1]) >= 1


def test_attach_streams_stdin_and_stdout(lab):
    echo = start(lab, "echo", ["sh", "-c", "echo first; while read x; do echo got $x; done; echo ended; sleep 1000"],
                 OpenStdin=True)
    r = lab.api("POST", f"/containers/{echo}/attach?logs=1&stdout=1")
    assert r[8:] == b"first\n"
    env = dict(os.environ, DOCKER_HOST="unix://" + lab.sock(1))
    p = subprocess.Popen(["docker", "attach", "--sig-proxy=false", echo], env=env, text=True, bufsize=1,
                         stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    try:
        for word in ("one", "two"):
            p.stdin.write(word + "\n")
            p.stdin.flush()
            assert p.stdout.readline() == f"got {word}\n"
    finally:
        p.kill()
        p.communicate()
    assert "got two" in lab.docker("logs", echo).stdout


def test_attach_at_a_terminal(lab, shell):
    t = Terminal(lab, "attach", shell)
    t.type(b"stty size; echo e''nd\n")
    assert b"24 80" in t.read_until(b"end\r\n")
    t.type(b"\x10\x11")
    t.end()
    lab.docker("exec", shell, "true")  # the container is still running


@needs_docker_28
def test_files_are_copied_both_ways(lab, web, tmp_path):
    site = tmp_path / "site"
    (site / "sub").mkdir(parents=True)
    (site / "a").write_text("A")
    (site / "sub/b").write_text("B" * 3000000)
    (site / "link").symlink_to("/etc/passwd")
    lab.docker("cp", str(site), f"{web}:/srv")  # /srv does not exist, so the copy gets that name
    assert lab.docker("exec", web, "sh", "-c", "cat /srv/a; wc -c < /srv/sub/b; readlink /srv/link").stdout == \
        "A3000000\n/etc/passwd\n"
    lab.docker("cp", str(site / "a"), f"{web}:/srv/sub")
    lab.docker("cp", f"{web}:/srv", str(tmp_path / "back"))
    assert (tmp_path / "back/sub/a").read_text() == "A"
    assert (tmp_path / "back/sub/b").read_text() == "B" * 3000000
    assert os.readlink(tmp_path / "back/link") == "/etc/passwd"
    lab.docker("cp", f"{web}:/srv/a", str(tmp_path / "one"))
    assert (tmp_path / "one").read_text() == "A"
    lab.docker("cp", f"{web}:/srv/.", str(tmp_path / "two"))
    assert sorted(os.listdir(tmp_path / "two")) == ["a", "link", "sub"]
    for args in ([f"{web}:/nosuch", str(tmp_path)], [str(site / "a"), f"{web}:/nosuch/x"]):
        r = lab.docker("cp", *args, check=False)
        assert r.returncode != 0 and "Could not find the file /nosuch in container " + web in r.stderr


def test_cp_does_not_follow_symlinks_to_the_host(lab, web, tmp_path):
    """Symlinks that a container creates are resolved inside the container."""
    secret = tmp_path / "of-the-node"
    secret.write_text("node's")
    lab.docker("exec", web, "sh", "-c", f"mkdir -p /trap; ln -sfn {tmp_path} /trap/dir; ln -sf {secret} /trap/file")
    for path in ("/trap/dir/of-the-node", "/trap/dir/"):
        assert lab.docker("cp", f"{web}:{path}", str(tmp_path / "out"), check=False).returncode != 0
    (tmp_path / "new").write_text("x")
    lab.docker("cp", str(tmp_path / "new"), f"{web}:/trap/dir/", check=False)
    lab.docker("cp", "-L", f"{web}:/trap/file", str(tmp_path / "out"), check=False)
    assert not (tmp_path / "out").exists() and sorted(os.listdir(tmp_path)) == ["new", "of-the-node"]


def test_cp_into_a_read_only_container_is_rejected(lab, tmp_path):
    ro = start(lab, "readonly", ["sleep", "100000"], ReadOnly=True)
    (tmp_path / "x").write_text("x")
    r = lab.docker("cp", str(tmp_path / "x"), f"{ro}:/tmp", check=False)
    assert r.returncode != 0 and "container rootfs is marked read-only" in r.stderr


def test_diff_and_export(lab, web, tmp_path):
    lab.docker("exec", web, "sh", "-c", "echo x > /etc/new; rm /bin/wget; ls / > /dev/null")
    lines = lab.docker("diff", web).stdout.splitlines()
    assert {"C /etc", "A /etc/new", "C /bin", "D /bin/wget"} <= set(lines)
    assert not [x for x in lines if "/proc" in x or "/dev" in x or "hosts" in x]
    lab.docker("export", "-o", str(tmp_path / "tar"), web)
    listed = subprocess.run(["tar", "tf", tmp_path / "tar"], capture_output=True, text=True, check=True)
    names = listed.stdout.splitlines()
    assert "etc/new" in names and "bin/busybox" in names and "bin/wget" not in names
    assert "proc/" in names and not [x for x in names if x.startswith("proc/") and x != "proc/"]


def test_cp_works_on_a_stopped_container(lab, tmp_path):
    """Covers its root file system and its volume."""
    spec = {"Name": "ended", "TaskTemplate": {
        "ContainerSpec": {"Image": "busybox:1", "Command": ["sh", "-c", "echo v > /data/v; echo e > /etc/own"],
                          "Mounts": [{"Type": "volume", "Source": "kept", "Target": "/data"}]},
        "RestartPolicy": {"Condition": "none"}}}
    lab.api("POST", "/services/create", spec)
    task = wait_for("its end", lambda: [t for t in lab.tasks("ended") if t["Status"]["State"] == "complete"])[0]
    ended = task["Status"]["ContainerStatus"]["ContainerID"]
    for path, text in (("/data/v", "v\n"), ("/etc/own", "e\n")):
        lab.docker("cp", f"{ended}:{path}", str(tmp_path / "out"))
        assert (tmp_path / "out").read_text() == text
    (tmp_path / "in").write_text("in")
    for folder in ("/data", "/etc"):
        lab.docker("cp", str(tmp_path / "in"), f"{ended}:{folder}/new")
        lab.docker("cp", f"{ended}:{folder}/new", str(tmp_path / "out"))
        assert (tmp_path / "out").read_text() == "in"
    assert {"A /etc/own", "A /etc/new"} <= set(lab.docker("diff", ended).stdout.splitlines())
    r = lab.docker("exec", ended, "true", check=False)
    assert r.returncode == 1 and f"Container {ended} is not running" in r.stderr
    other = start(lab, "volume", ["sleep", "100000"],
                  Mounts=[{"Type": "volume", "Source": "kept", "Target": "/d"}])
    assert lab.docker("exec", other, "ls", "/d").stdout == "new\nv\n"


def test_cp_sets_the_right_owner(lab, tmp_path):
    user = start(lab, "user", ["sleep", "100000"], User="33:34")
    (tmp_path / "x").write_text("x")
    os.chown(tmp_path / "x", 12, 13)
    lab.docker("cp", str(tmp_path / "x"), f"{user}:/tmp/plain")
    lab.docker("cp", "-a", str(tmp_path / "x"), f"{user}:/tmp/archive")
    assert lab.docker("exec", user, "stat", "-c", "%u:%g", "/tmp/plain", "/tmp/archive").stdout == "12:13\n33:34\n"


def test_concurrent_cp_on_a_stopped_container(lab, tmp_path):
    tar = io.BytesIO()
    with tarfile.open(fileobj=tar, mode="w") as t:
        for name, size in (("first", 300_000), ("bin/second", 1)):  # /bin needs an overlayfs copy-up
            entry = tarfile.TarInfo(name)
            entry.size = size
            t.addfile(entry, io.BytesIO(b"x" * size))
    lab.docker("run", "--name", "rests", "busybox:1", "true")
    with contextlib.closing(UnixHTTP(lab.sock(1), 30)) as slow:
        slow.putrequest("PUT", "/containers/rests/archive?path=/")
        slow.putheader("Content-Length", len(tar.getvalue()))
        slow.endheaders(tar.getvalue()[:200_000])
        wait_for("the first file", lambda: "A /first" in lab.docker("diff", "rests").stdout)
        lab.docker("cp", "rests:/etc/passwd", str(tmp_path))
        slow.send(tar.getvalue()[200_000:])
        answer = slow.getresponse()
        assert answer.status == 200, answer.read()
    lab.docker("cp", "rests:/bin/second", str(tmp_path))
    assert (tmp_path / "second").read_text() == "x"


def test_exec_and_top_emit_events(lab, web):
    begin = time.time()
    lab.docker("exec", web, "sh", "-c", "exit 3", check=False)
    lab.docker("top", web)
    out = lab.docker("events", "--since", str(begin), "--until", str(time.time()), "--filter", f"container={web}",
                     "--format", "{{.Action}} {{.Actor.Attributes.exitCode}}").stdout.splitlines()
    assert out == ["exec_create: sh -c exit 3 <no value>", "exec_start: sh -c exit 3 <no value>", "exec_die 3",
                   "top <no value>"]


def test_swarm_cli_behaves_like_docker(lab, web, shell):
    def swarm(*args, stdin=None):
        r = subprocess.run([SWARM, "--host", "unix://" + lab.sock(1), *args], input=stdin, timeout=60, text=True,
                           capture_output=True)
        return r.returncode, r.stdout, r.stderr

    assert swarm("exec", web, "sh", "-c", "echo in; echo err >&2; exit 5") == (5, "in\n", "err\n")
    text = "0123456789abcde\n" * 200000
    assert swarm("exec", "-i", web, "cat", stdin=text) == (0, text, "")
    assert swarm("exec", "-e", "X=1", "-w", "/tmp", "-u", "33", web, "sh", "-c", "echo $X; pwd; id -u")[1] == \
        "1\n/tmp\n33\n"
    assert swarm("exec", "nosuch", "true") == (1, "", "Error response from daemon: No such container: nosuch\n")
    assert swarm("exec", "-it", web, "sh", stdin="") == (1, "", "the input device is not a TTY\n")
    assert swarm("top", web, "-o", "pid,args")[1] == lab.docker("top", web, "-o", "pid,args").stdout
    t = Terminal(lab, "exec", "-it", web, "sh", "-c", "PS1='> ' exec sh", program=SWARM)
    wait_for("its size", lambda: "24 80" in size_of(t))
    t.type(b"exit 3\n")
    assert t.end() == 3
    t = Terminal(lab, "attach", shell, program=SWARM)
    assert "24 80" in size_of(t)
    t.type(b"\x10\x11")
    assert t.end() == 1  # "read escape sequence", like docker
