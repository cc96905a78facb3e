# SPDX-License-Identifier: Apache-2.0
"""Takes commands and labels from the text of a message, so that a test does what a user is told to do."""
import os
import re
import shlex
import subprocess
from typing import Any

from helpers.cli import BIN
from helpers.lab import Lab


def find(pattern: str, text: str) -> str:
    found = re.search(pattern, text)
    assert found, f"{pattern!r} is not in {text!r}"
    return found[1]


def command(text: str, start: str, **placeholders: object) -> list[str]:
    """The arguments of the first quoted command that matches "swarm START..."."""
    line = find(f'"swarm ({start}[^"]*)"', text)
    return shlex.split(re.sub(r"\b[A-Z]{3,}\b", lambda word: str(placeholders[word[0]]), line))


def obey(lab: Lab, text: str, remedy: str) -> None:
    """Runs the shell command at the end of the first line of a refusal that begins with "To REMEDY"."""
    subprocess.run(["sh", "-c", find(f"  To {remedy}.*run: (.*)", text)], check=True, timeout=90,
                   env={**os.environ, "DOCKER_HOST": "unix://" + lab.sock(1), "PATH": f"{BIN}:{os.environ['PATH']}"})


def label(text: str, value: str) -> str:
    """The option of "service update" that sets the first label with this value."""
    return "--label-add=" + find(rf"(swarm\.[\w./-]+={value})\b", text)


def problem_text(response: dict[str, Any], kind: str) -> str:
    """The details and the remedy of a kind of problem in a response of GET /problems; empty if there is none."""
    return "\n".join(f"{p.get('Detail', '')}\n{p['Remedy']}" for p in response["Problems"] + response["Pending"]
                     if p["Kind"] == kind)
