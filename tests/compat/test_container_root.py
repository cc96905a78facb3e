# SPDX-License-Identifier: Apache-2.0
"""The overlay that is a container's root: its mount options, and which thread unmounts it."""
import subprocess

import pytest

from helpers.lab import make_lab, wait_for

SHOW_ROOT = "grep '^overlay / ' /proc/mounts"


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("root", 1)
    yield lab
    lab.down()


def is_volatile(mount_line):
    """Newer kernels print the option as fsync=volatile."""
    assert "upperdir=" in mount_line
    return "volatile" in mount_line


def test_root_of_a_standalone_container_honours_fsync(lab):
    assert not is_volatile(lab.docker("run", "busybox:1", "sh", "-c", SHOW_ROOT).stdout)


def test_root_of_a_task_honours_fsync(lab):
    lab.create("db")
    lab.wait_running("db", 1)
    container = lab.running("db")[0]["Status"]["ContainerStatus"]["ContainerID"]
    assert not is_volatile(lab.docker("exec", container, "sh", "-c", SHOW_ROOT).stdout)
    lab.docker("service", "rm", "db")


def test_root_of_an_auto_remove_container_is_volatile(lab):
    assert is_volatile(lab.docker("run", "--rm", "busybox:1", "sh", "-c", SHOW_ROOT).stdout)


def test_root_of_a_build_step_is_volatile(lab, tmp_path):
    (tmp_path / "Dockerfile").write_text(f"FROM busybox:1\nRUN {SHOW_ROOT} >/mount\n")
    lab.docker("build", "-t", "step:1", str(tmp_path))
    assert is_volatile(lab.docker("run", "--rm", "step:1", "cat", "/mount").stdout)


def test_event_loop_does_not_unmount_the_root_after_cp(lab, tmp_path):
    """The last close() unmounts the overlay and syncs a file system, which can take seconds."""
    lab.docker("run", "--name", "stopped", "busybox:1", "sh", "-c", "mkdir /marked; echo a >/marked/file")
    pid = lab.pid("swarmd", 1)
    trace = tmp_path / "trace"
    # Without -f, strace follows only the main thread, which runs the event loop.
    with subprocess.Popen(["strace", "-y", "-e", "trace=close", "-o", trace, "-p", str(pid)],
                          stderr=subprocess.DEVNULL) as strace:
        try:
            wait_for("strace to attach", lambda: lab.api("GET", "/version") and trace.exists() and trace.read_text())
            lab.docker("cp", "stopped:/marked/file", str(tmp_path / "file"))
            lab.docker("cp", str(tmp_path / "file"), "stopped:/marked/copy")
            assert lab.docker("cp", "stopped:/marked/missing", str(tmp_path), check=False).returncode != 0
        finally:
            strace.terminate()
    assert "/marked>" not in trace.read_text()
