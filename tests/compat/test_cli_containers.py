# SPDX-License-Identifier: Apache-2.0
"""Container commands of the swarm CLI (run, attach, cp and others), compared with the Docker CLI."""
import io
import os
import re
import signal
import subprocess
import tarfile

import pytest

from helpers.cli import SWARM
from helpers.client_pair import Pair
from helpers.lab import make_lab, needs_docker_28, wait_for
from helpers.terminal import Terminal

SLEEP = ("busybox:1", "sleep", "100000")


@pytest.fixture(scope="module")
def pair(tmp_path_factory):
    lab = make_lab("cli_run", 1)
    pair = Pair(lab, str(tmp_path_factory.mktemp("run")))
    assert pair.run(SWARM, "run", "-d", "--name", "up", *SLEEP).returncode == 0
    yield pair
    lab.down()


@pytest.fixture(autouse=True)
def clean(pair):
    yield
    others = [n for n in pair.lab.docker("ps", "-a", "--format", "{{.Names}}").stdout.split() if n != "up"]
    if others:
        pair.lab.docker("rm", "-f", *others)


def swarm(pair, *args, **more):
    return pair.run(SWARM, *args, **more)


def said(r):
    """Keeps only the messages of the daemon and the container. The CLI's own wording varies between versions."""
    lines = [line for line in r.stderr.splitlines() if "rror response" in line or line == "err"]
    return [re.sub(r"after \d+ ms", "after some ms", line) for line in lines[:1]]


@needs_docker_28
@pytest.mark.parametrize("args", [
    ("--rm", "busybox:1", "sh", "-c", "echo out; echo err >&2; exit 3"),
    ("--rm", "-i", "busybox:1", "cat"),
    ("--rm", "-a", "stderr", "busybox:1", "sh", "-c", "echo out; echo err >&2"),
    ("--rm", "busybox:1", "nosuch"),
    ("--rm", "busybox:1", "/etc"),
    ("--rm", "--network", "nosuch", "busybox:1"),
    ("--name", "up", "busybox:1"),
    ("nosuch:1",),
    ("-it", "busybox:1"),
])
def test_run_has_the_same_output_and_exit_status(pair, args):
    theirs, mine = (pair.run(program, "run", *args, stdin="typed\n") for program in ("docker", pair.ours))
    assert (mine.returncode, mine.stdout) == (theirs.returncode, theirs.stdout)
    assert said(mine) == said(theirs)


def test_signals_reach_the_program(pair):
    client = subprocess.Popen([SWARM, "run", "--rm", "--name", "traps", "busybox:1", "sh", "-c",
                               "trap 'echo got; exit 7' TERM; echo ready; while :; do sleep 0.1; done"],
                              stdout=subprocess.PIPE, env=dict(os.environ, DOCKER_HOST="unix://" + pair.lab.sock(1)))
    try:
        assert client.stdout.readline() == b"ready\n"
        client.send_signal(signal.SIGTERM)
        assert client.stdout.readline() == b"got\n"
        assert client.wait(20) == 7
    finally:
        client.kill()
        client.wait()
        client.stdout.close()


def test_detach_and_reattach_at_a_terminal(pair):
    first = Terminal(pair.lab, "run", "-it", "--name", "shell", "busybox:1", "sh", program=SWARM)
    first.read_until(b"# ")
    first.type(b"stty size; echo 'a'b\n")
    first.read_until(b"24 80\r\nab\r\n")
    first.type(b"\x10\x11")
    assert first.end() == 0
    second = Terminal(pair.lab, "attach", "shell", program=SWARM)
    second.type(b"exit 5\n")
    assert second.end() == 5
    assert swarm(pair, "wait", "shell").stdout == "5\n"


def test_start_attached(pair):
    assert swarm(pair, "create", "-i", "--name", "cat", "busybox:1", "sh", "-c", "cat; exit 4").returncode == 0
    for _ in range(2):
        r = swarm(pair, "start", "-ai", "cat", stdin="typed\n")
        assert (r.returncode, r.stdout, r.stderr) == (4, "typed\n", "")


def test_stop_and_rm_accept_several_containers(pair):
    names = [f"s{i}" for i in range(5)]
    for name in names:
        swarm(pair, "run", "-d", "--name", name, *SLEEP)
    assert swarm(pair, "stop", "-t", "1", *names).stdout.split() == names
    assert swarm(pair, "rm", *names, "nosuch").stdout.split() == names


@needs_docker_28
@pytest.mark.parametrize("command", [
    "port up", "top up", "diff up", "wait nosuch", "rename up up", "rm up", "start nosuch", "pause nosuch",
    "export nosuch", "cp up:/nosuch .", "cp up:/etc/passwd /nosuch/x"])
def test_command_output_matches_docker(pair, command):
    pair.same(*command.split())


# ---- cp ----------------------------------------------------------------------------------------------------------

MAKE = """rm -rf {0}; mkdir -p {0}/tree/deep {0}/there {0}/empty; cd {0}; echo one >tree/one; echo two >tree/deep/two
ln -s one tree/link; ln -s tree way; chmod 751 tree/deep; chmod 640 tree/one; echo old >file; : >tree/nothing"""
LIST = "cd {}; find . -print0 | sort -z | xargs -0 stat -c '%n %f %N'; cat file new* tree/one 2>/dev/null; :"


def outside(pair):
    """Creates two identical directories on the host, one for each CLI."""
    for name in ("a", "b"):
        subprocess.run(["sh", "-c", MAKE.format(os.path.join(pair.folder, name))], check=True)


def listing(run, folder):
    return run("sh", "-c", LIST.format(folder)).replace(folder, "")


@pytest.mark.parametrize("source, target", [
    ("tree", "there"), ("tree", "new"), ("tree/.", "there"), ("tree/.", "new"), ("tree/one", "there"),
    ("tree/one", "new"), ("tree/one", "file"), ("tree/one", "there/"), ("tree/one", "new/"), ("tree", "file"),
    ("tree/link", "there"), ("way", "there"), ("way/", "there"), ("tree/nothing", "new"), ("nosuch", "there"),
    ("tree/one", "way"), ("tree/one", "tree/link"), ("file", "tree/deep/two"), ("empty", "new"),
])
@pytest.mark.parametrize("follow", [(), ("-L",)])
def test_cp_makes_the_same_files(pair, source, target, follow):
    """Copies into a container and out of it."""
    def inside(*cmd):
        return pair.lab.docker("exec", "up", *cmd).stdout

    def here(*cmd):
        return subprocess.run(cmd, capture_output=True, text=True, check=True).stdout

    seen = []
    for name, program in (("a", "docker"), ("b", pair.ours)):
        outside(pair)
        inside("sh", "-c", MAKE.format("/" + name))
        into = pair.run(program, "cp", *follow, f"{name}/{source}", f"up:/{name}/{target}")
        out = pair.run(program, "cp", *follow, f"up:/{name}/{source}", f"{name}/{target}")
        seen.append([into.returncode, listing(inside, "/" + name), out.returncode,
                     listing(here, os.path.join(pair.folder, name))])
    assert seen[1] == seen[0]


def test_cp_of_an_archive(pair):
    env = dict(os.environ, DOCKER_HOST="unix://" + pair.lab.sock(1))
    tar = subprocess.run([SWARM, "cp", "up:/etc/passwd", "-"], env=env, capture_output=True, timeout=30).stdout
    with tarfile.open(fileobj=io.BytesIO(tar)) as archive:
        assert archive.getnames() == ["passwd"]
    r = subprocess.run([SWARM, "cp", "-", "up:/tmp"], env=env, input=tar, capture_output=True, timeout=30)
    assert (r.returncode, r.stderr) == (0, b"")
    assert pair.lab.docker("exec", "up", "cmp", "/etc/passwd", "/tmp/passwd").returncode == 0


def test_cp_does_not_extract_through_a_symlink(pair, tmp_path):
    """A symlink in the daemon's archive that points outside is created, but nothing is written through it."""
    from helpers.fake_daemon import FakeDaemon
    outside_file = tmp_path / "outside"
    outside_file.mkdir()
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w") as archive:
        link = tarfile.TarInfo("x/way")
        link.type, link.linkname = tarfile.SYMTYPE, str(outside_file)
        archive.addfile(link)
        archive.addfile(tarfile.TarInfo("x/way/file"))
    mock = FakeDaemon(str(tmp_path / "socket"), [(r"GET .*/archive", data.getvalue())])
    (tmp_path / "to").mkdir()
    r = subprocess.run([SWARM, "-H", mock.host, "cp", "c:/x", str(tmp_path / "to")], capture_output=True, timeout=30)
    mock.shutdown()
    assert r.returncode == 1 and not os.listdir(outside_file)


def test_export_and_commit(pair):
    swarm(pair, "run", "--name", "made", "busybox:1", "touch", "/made")
    assert swarm(pair, "export", "-o", "made.tar", "made").returncode == 0
    with tarfile.open(os.path.join(pair.folder, "made.tar")) as archive:
        assert "made" in archive.getnames()
    r = swarm(pair, "commit", "made", "made:1")
    assert r.returncode == 0, r.stderr
    assert swarm(pair, "run", "--rm", "made:1", "ls", "/made").stdout == "/made\n"


def test_stats_without_streaming(pair):
    r = swarm(pair, "stats", "--no-stream", "--format", "{{.Name}} {{.PIDs}}", "up")
    assert (r.returncode, r.stdout) == (0, "up 1\n")
    wait_for("a table", lambda: "up" in swarm(pair, "stats", "--no-stream").stdout)
