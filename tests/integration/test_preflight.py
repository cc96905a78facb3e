# SPDX-License-Identifier: Apache-2.0
"""swarmd on machines that lack something: it says what, and what helps. The machines are namespaces
of this one; nothing outside of them changes."""
import os
import shutil
import socket
import subprocess

import pytest

from helpers import bare_machine
from helpers.cli import BIN

machine = bare_machine.machine  # a fixture

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="needs root")


def test_a_complete_machine_gets_no_word(machine):
    out = machine(until="swarm-netd connected")
    assert "swarm-netd connected" in out
    assert " warn " not in out.replace("warn  swarmd: user", "") and "can't start" not in out


def test_systemd_is_told_when_it_answers(machine, tmp_path, monkeypatch):
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as s:
        s.bind(str(tmp_path / "notify"))
        s.settimeout(1)
        monkeypatch.setenv("NOTIFY_SOCKET", str(tmp_path / "notify"))
        machine(until="swarm-netd connected")
        assert s.recv(100) == b"READY=1"


def test_the_probe_leaves_nothing_behind(machine, tmp_path):
    machine(until="swarm-netd connected")
    assert not [n for n in os.listdir(tmp_path / "s") if "preflight" in n]
    assert not [n for n in os.listdir(tmp_path / "r") if "preflight" in n]
    assert str(tmp_path) not in open("/proc/self/mountinfo").read()


def test_without_root(machine, tmp_path):
    out = machine(wrap=["setpriv", "--reuid", "65534", "--clear-groups"])
    assert "can't start: swarmd makes namespaces, mounts and networks and must run as root" in out


def test_without_tun(machine):
    out = machine("mount -t tmpfs none /dev/net")
    assert ("can't start: /dev/net/tun can't be used: No such file or directory. What helps: "
            '"modprobe tun"') in out


def test_state_directory_read_only(machine, tmp_path):
    out = machine(f"mkdir -p {tmp_path}/s; mount -t tmpfs -o ro none {tmp_path}/s")
    assert f"can't start: can't write to {tmp_path}/s: Read-only file system" in out
    assert "--state-dir" in out


def test_a_full_disk_is_warned_of(machine, tmp_path):
    out = machine(f"mkdir -p {tmp_path}/s; mount -t tmpfs -o size=8m none {tmp_path}/s",
                  until="swarm-netd connected")
    assert f"MB are free in {tmp_path}/s" in out


def test_overlayfs_refused(machine, tmp_path):
    # overlayfs takes neither proc nor itself twice stacked; a state directory three deep fails
    before = f"mkdir -p {tmp_path}/s {tmp_path}/a {tmp_path}/b {tmp_path}/c"
    before += f"\nmount -t overlay o1 -o lowerdir={tmp_path}/a:{tmp_path}/b {tmp_path}/b"
    before += f"\nmount -t overlay o2 -o lowerdir={tmp_path}/b,upperdir={tmp_path}/c/u," \
              f"workdir={tmp_path}/c/w {tmp_path}/s"
    out = machine(f"mkdir -p {tmp_path}/c/u {tmp_path}/c/w\n{before}")
    assert f"can't start: overlayfs does not work in {tmp_path}/s" in out


def test_without_control_groups(machine):
    out = machine("mount -t tmpfs none /sys/fs/cgroup")
    assert "can't start: no control groups in /sys/fs/cgroup" in out


def test_without_rights(machine):
    out = machine(wrap=["setpriv", "--bounding-set=-sys_admin,-net_raw"])
    assert "can't start: CAP_SYS_ADMIN taken from root here" in out
    assert "CAP_NET_RAW taken from root here: containers can't be given them" in out


def test_namespaces_used_up(tmp_path):
    # a user namespace's own limits: root in it, and no network namespace left to make
    out = subprocess.run(
        ["unshare", "--user", "--map-root-user", "--net", "--mount", "sh", "-c",
         "echo 0 >/proc/sys/user/max_net_namespaces; exec timeout 20 "
         f"{BIN}/swarmd --state-dir {tmp_path}/s --run-dir {tmp_path}/r"],
        capture_output=True, text=True, timeout=30)
    assert "no more network namespaces may be made" in out.stderr, out.stderr


def test_a_port_in_use(machine):
    out = machine("socat -u TCP-LISTEN:2377 - </dev/null >/dev/null &\n"
                  "until ss -Hltn sport = :2377 | grep -q 2377; do sleep 0.05; done",
                  until="swarm-netd connected")
    assert "port 2377/tcp, for managers, is in use" in out and "--listen-addr" in out


def test_a_program_missing_old_or_broken(machine, tmp_path):
    d = tmp_path / "bin"
    d.mkdir()
    shutil.copy(os.path.join(BIN, "swarmd"), d)
    (d / "swarm-netd").write_text("#!/bin/sh\necho swarm-netd 0.0.1\n")
    (d / "swarm-manager").write_text(
        "#!/bin/sh\necho 'swarm-manager: error while loading shared libraries: libraft.so.2: "
        "cannot open shared object file' >&2\nexit 127\n")
    for name in ("swarm-netd", "swarm-manager"):
        (d / name).chmod(0o755)
    out = machine(program=str(d / "swarmd"))
    assert f"can't start: swarm-shim is not in {d}" in out
    assert f"{d}/swarm-netd is of another version (0.0.1)" in out
    assert "libraft.so.2: cannot open shared object file; install the package" in out


def test_another_swarmd_on_the_same_state(machine, tmp_path):
    (tmp_path / "s").mkdir()
    out = machine(f"flock {tmp_path}/s/lock sleep 30 &\n"
                  f"while flock -n {tmp_path}/s/lock true; do sleep 0.05; done")
    assert f"another swarmd uses the state directory {tmp_path}/s" in out


@pytest.mark.parametrize("program", ["swarmd", "swarm-manager", "swarm-netd", "swarm-shim", "swarm-unpack",
                                     "swarm-logger", "swarm-registry", "swarm-tls", "swarm-socket"])
def test_help_version_and_mistakes_of_each_program(program):
    def run(*args):
        return subprocess.run([os.path.join(BIN, program), *args], capture_output=True, text=True,
                              timeout=10)
    r = run("--version")
    assert (r.returncode, r.stdout.split()[0], r.stderr) == (0, program, "")
    r = run("--help")
    assert r.returncode == 0 and r.stdout.startswith(f"Usage: {program} ") and "\nOptions:\n" in r.stdout
    r = run("--nonsense", "x")
    assert r.returncode == 2 and r.stdout == "" and r.stderr.startswith(f"{program}: ")
    assert f"See '{program} --help'." in r.stderr


@pytest.mark.parametrize("program", ["swarmd", "swarm-manager", "swarm-netd"])
def test_options_from_file_and_environment(program, tmp_path):
    conf = tmp_path / "x.conf"
    conf.write_text("# ours\nlog-level = loud\n")

    def mistake(*args, **env):
        r = subprocess.run([os.path.join(BIN, program), *args], capture_output=True, text=True,
                           timeout=10, env=dict(os.environ, **env))
        assert r.returncode == 2
        return r.stderr
    assert f'{conf}:2: log-level: "loud" is none of debug, info, warn, error' in mistake("--config", str(conf))
    prefix = program.upper().replace("-", "_")
    assert f'{prefix}_LOG_LEVEL: "x" is none of' in mistake(**{f"{prefix}_LOG_LEVEL": "x"})
    assert "No such file or directory" in mistake("--config", str(tmp_path / "absent"))
