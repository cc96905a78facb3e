# SPDX-License-Identifier: Apache-2.0
"""The API socket stays usable, also in containers that mount its file, when swarmd restarts or is killed."""
import contextlib
import os
import signal
import stat

import pytest

from helpers.lab import Lab, UnixHTTP, wait_for

# Mounts a new socket file at /extra.sock of a process with open_tree(2) and move_mount(2), and deletes the file.
MOUNT_DELETED_SOCKET = """
import ctypes, os, socket, sys
libc, AT_FDCWD, path = ctypes.CDLL(None), -100, sys.argv[1]
socket.socket(socket.AF_UNIX).bind(path)
directory = os.open(os.path.dirname(path), os.O_PATH)
tree = libc.open_tree(AT_FDCWD, path.encode(), 1)
assert libc.setns(os.open(f"/proc/{sys.argv[2]}/ns/mnt", os.O_RDONLY), 0) == 0
assert libc.umount2(b"/extra.sock", 2) == 0 and libc.move_mount(tree, b"", AT_FDCWD, b"/extra.sock", 4) == 0
os.unlink(os.path.basename(path), dir_fd=directory)
"""


@pytest.fixture(scope="module")
def lab():
    lab = Lab("socket")
    lab.env["SWARM_SOCKET_WAIT"] = "600"
    lab.extra = lab.sock(1).replace("swarm.sock", "extra.sock")
    lab.env["SWARMD_HOST"] = "unix://" + lab.extra
    try:
        lab.up(1, join=False)
        lab.images("busybox")
        lab.docker("run", "-d", "--name", "client", "--read-only", "-v", f"{lab.sock(1)}:/docker.sock:ro",
                   "-v", f"{lab.extra}:/extra.sock", "busybox:1", "sleep", "100000")
        lab.client_pid = lab.api("GET", "/containers/client/json")["State"]["Pid"]
        lab.mounted = [f"/proc/{lab.client_pid}/root/{name}.sock" for name in ("docker", "extra")]
        yield lab
    finally:
        lab.down()


def send_ping(path):
    c = UnixHTTP(path, 30)
    c.request("GET", "/_ping")
    return c


def response(c):
    with contextlib.closing(c):
        r = c.getresponse()
        return r.status, r.read()


def answers(paths):
    return all(response(send_ping(path)) == (200, b"OK") for path in paths)


def holder(lab):
    """The pid of swarm-socket, once it has finished starting and its predecessor has exited."""
    def find():
        pid = lab.pid("swarm-socket", 1)
        with open(f"/proc/{pid}/status") as f:
            status = f.read()
        return f"PPid:\t{lab.pid('swarmd', 1)}\n" in status and "Uid:\t65534" in status and pid
    return wait_for("swarm-socket", find)


def stop_swarmd(lab, how="TERM"):
    lab.run("kill", 1, "swarmd", how)
    wait_for("swarmd to exit", lambda: lab.pid("swarmd", 1) is None)


@pytest.mark.parametrize("how", ["TERM", "KILL"])
def test_requests_wait_for_the_next_swarmd(lab, how):
    previous = holder(lab)
    stop_swarmd(lab, how)
    assert stat.S_IMODE(os.stat(lab.sock(1)).st_mode) == 0o660
    waiting = [send_ping(path) for path in (lab.sock(1), *lab.mounted)]
    lab.run("start", 1)
    assert [response(c) for c in waiting] == [(200, b"OK")] * 3
    assert holder(lab) != previous
    assert stat.S_IMODE(os.stat(lab.sock(1)).st_mode) == 0o660


def test_killed_swarm_socket_is_replaced(lab):
    killed = holder(lab)
    os.kill(killed, signal.SIGKILL)
    wait_for("another swarm-socket", lambda: holder(lab) != killed)
    stop_swarmd(lab)
    waiting = send_ping(lab.mounted[0])
    lab.run("start", 1)
    assert response(waiting) == (200, b"OK")


def test_requests_fail_when_swarmd_stays_down_and_the_socket_is_kept(lab):
    stop_swarmd(lab)
    lab.env["SWARM_SOCKET_WAIT"] = "1"
    lab.run("start", 1)
    lab.env["SWARM_SOCKET_WAIT"] = "600"
    inode = os.stat(lab.sock(1)).st_ino
    stop_swarmd(lab)
    lab.env["SWARMD_SOCKET_GROUP"] = "no-such-group"  # fails after it has received the sockets
    assert "there is no group" in lab.run("start", 1, check=False)
    del lab.env["SWARMD_SOCKET_GROUP"]
    assert response(send_ping(lab.mounted[0])) == (503, b'{"message":"swarmd is not running"}\n')
    assert "swarmd is not running" in lab.docker("ps", check=False).stderr
    lab.run("start", 1)
    assert os.stat(lab.sock(1)).st_ino == inode and answers(lab.mounted)


def test_new_socket_is_mounted_after_both_processes_were_killed(lab):
    pid = holder(lab)
    stop_swarmd(lab, "KILL")
    os.kill(pid, signal.SIGKILL)
    wait_for("swarm-socket to exit", lambda: lab.pid("swarm-socket", 1) is None)
    lab.run("start", 1)
    wait_for("the API in the container", lambda: answers(lab.mounted))
    with open(f"/proc/{lab.client_pid}/mountinfo") as f:
        mounts = [line.split()[4:6] for line in f if line.split()[4].endswith(".sock")]
    assert sorted((path, flags[:2]) for path, flags in mounts) == [("/docker.sock", "ro"), ("/extra.sock", "rw")]


def test_remount_is_repeated_by_a_swarmd_that_took_the_socket_over(lab):
    """The container is given a deleted socket, as if the previous swarmd had been killed before the remount."""
    holder(lab)
    stop_swarmd(lab)
    stale = lab.extra + ".stale"
    lab.run("exec", 1, "--", "/usr/bin/python3", "-c", MOUNT_DELETED_SOCKET, stale, lab.client_pid)
    assert os.stat(lab.mounted[1]).st_nlink == 0
    lab.run("start", 1)
    wait_for("the API in the container", lambda: answers(lab.mounted))
