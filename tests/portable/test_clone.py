# SPDX-License-Identifier: Apache-2.0
"""What a clone needs on macOS and Windows, and the remote part of "deploy/package --on"."""
import collections
import os
import pathlib
import re
import shutil
import signal
import subprocess

import pytest

from helpers.own_names import TOP


def git(*args):
    return subprocess.check_output(["git", "-c", "safe.directory=*", *args], cwd=TOP, timeout=60)


def test_no_names_differ_only_in_case():
    names = collections.Counter(git("ls-tree", "-rt", "--name-only", "HEAD").lower().splitlines())
    assert [name for name, count in names.items() if count > 1] == []


def test_git_for_windows_keeps_the_line_ends_of_scripts():
    assert b"\r" not in git("-c", "core.autocrlf=true", "cat-file", "--filters", "HEAD:deploy/client")


def test_commands_of_the_readme_have_no_comments():
    """An interactive zsh, the shell of macOS, takes them for arguments."""
    text = pathlib.Path(TOP, "README.md").read_text()
    assert re.findall(r"(?m)^(?:\w*\$ )?(?:deploy/|swarm |cd ).* # .*", text) == []


def start_remote_build(folder, script):
    """`script` replaces deploy/package."""
    deploy = folder / "swarm-build-1/source/deploy"
    (deploy / "packaging").mkdir(parents=True)
    (deploy / "package").write_text(f"#!/bin/sh\n{script}\n")
    (deploy / "package").chmod(0o755)
    program = shutil.copy(f"{TOP}/deploy/packaging/remote-build", deploy / "packaging")
    return subprocess.Popen(["env", "--default-signal", "sh", program, "batch"], stderr=subprocess.PIPE, text=True)


@pytest.mark.parametrize("number", [signal.SIGHUP, signal.SIGINT])
def test_remote_build_ends_on_a_signal_to_its_shell(tmp_path, number):
    with start_remote_build(tmp_path, "sleep 100 & echo started >&2; wait") as build:
        assert build.stderr.readline() == "started\n"
        build.send_signal(number)
        build.communicate(timeout=80)  # until no process has the pipe open
    assert build.returncode == 130 and os.listdir(tmp_path) == []


@pytest.mark.parametrize("status", [0, 3])
def test_remote_build_is_limited_and_keeps_only_a_complete_result(tmp_path, status):
    script = f"echo $CMAKE_BUILD_PARALLEL_LEVEL $(cat /proc/self/oom_score_adj) >&2; touch $2/deb; exit {status}"
    with start_remote_build(tmp_path, script) as build:
        jobs, score = map(int, build.communicate(timeout=60)[1].split())
    assert 1 <= jobs <= os.cpu_count() and score == 1000 and build.returncode == status
    assert [path.name for path in tmp_path.glob("*/*")] == ([] if status else ["deb"])
