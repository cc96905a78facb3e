# SPDX-License-Identifier: Apache-2.0
"""Shell completion without a daemon to query for object names."""
import os
import subprocess

import pytest

from helpers.cli import BIN

ENV = dict(os.environ, SWARM_HOST="unix:///nonexistent", PATH=f"{BIN}:{os.environ['PATH']}")


def complete(*words):
    r = subprocess.run([f"{BIN}/swarm", "__complete", *words], env=ENV, capture_output=True, text=True, timeout=30)
    assert (r.returncode, r.stderr) == (0, "")
    return [line.split("\t")[0] for line in r.stdout.splitlines()]


@pytest.mark.parametrize("words, offered", [
    (["serv"], ["service", ":4"]),
    (["service", "ro"], ["rollback", ":4"]),
    (["--ho"], ["--host", ":4"]),
    (["-H", "unix:///x", "node", "dem"], ["demote", ":4"]),
    (["service", "ps", "--fo"], ["--format", ":4"]),
    (["join-token", ""], ["worker", "manager", ":4"]),
    (["node", "inspect", "s"], ["self", ":4"]),
    (["stack", "deploy", "-c", ""], [":0"]),  # file name completion
    (["secret", "create", "name", ""], [":0"]),
    (["service", "create", "--name", "x", "busybox", "--he"], [":4"]),  # an argument of the container's command
    (["nothing", ""], [":4"]),
    (["run", "--rest"], ["--restart", ":4"]),
    (["run", "--restart", "on"], ["on-failure", ":4"]),
    (["container", "cp", ""], [":0"]),
])
def test_completion_candidates(words, offered):
    assert complete(*words) == offered


def test_every_command_is_offered():
    r = subprocess.run([f"{BIN}/swarm", "--help"], env=ENV, capture_output=True, text=True, timeout=30)
    commands = {line.split()[0] for line in r.stdout.splitlines() if line.startswith("  ") and line[2].isalpha()}
    assert commands == set(complete("")) - {":4"}


@pytest.mark.parametrize("line, offered", [
    ("swarm servi", "service"),
    ("swarm node pro", "promote"),
    ("swarm service ps --no-res", "--no-resolve"),
])
def test_bash(line, offered):
    script = ('source <(swarm completion bash); COMP_LINE=$1 COMP_POINT=${#1} COMP_CWORD=1; _swarm_complete; '
              'printf "%s\\n" "${COMPREPLY[@]}"')
    r = subprocess.run(["bash", "-c", script, "bash", line], env=ENV, capture_output=True, text=True, timeout=30)
    assert r.stdout.split() == [offered], r.stderr


@pytest.mark.parametrize("line, hint", [
    ("serivce ls", "'swarm service'"),
    ("nodes", "'swarm node'"),
    ("service lgos web", "'swarm service logs'"),
    ("scale web=2", "'swarm service scale'"),
    ("up", "'swarm deploy'"),
    ("service logs --folow web", "'--follow'"),
    ("--contxt a ps", "'--context'"),
    ("xylophone", None),
])
def test_typing_error_gets_a_suggestion_except_as_docker(line, hint):
    ours, docker = (subprocess.run([name, *line.split()], executable=f"{BIN}/swarm", env=ENV, capture_output=True,
                                   text=True, timeout=30) for name in ("swarm", "docker"))
    assert ours.stderr.splitlines()[1] == (f"Did you mean {hint}?" if hint else "")
    assert "Did you mean" not in docker.stderr
    assert (ours.returncode, ours.stdout) == (docker.returncode, "")
