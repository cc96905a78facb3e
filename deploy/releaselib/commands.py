# SPDX-License-Identifier: Apache-2.0
"""Runs the external programs that a release is made with."""
import contextlib
import os
import signal
import subprocess
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
TIMEOUT_SECONDS = 7200  # the longest command compiles all programs
CLEANUP_SECONDS = 60
ERROR_LINES = 40


class ReleaseError(Exception):
    """A failure whose message is for the user."""


def _terminate(process: subprocess.Popen[bytes]) -> None:
    """Ends a command with its children, which would otherwise write into a directory that is being removed."""
    with contextlib.suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGTERM)
        try:
            process.communicate(timeout=CLEANUP_SECONDS)
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGKILL)


def run(*argv: str | Path, stdin: bytes | None = None, cwd: Path | None = None,
        env: dict[str, str] | None = None) -> bytes:
    """Returns the standard output of a command, or raises ReleaseError. `env` is added to the environment."""
    try:
        process = subprocess.Popen(argv, stdin=subprocess.PIPE if stdin else subprocess.DEVNULL, stdout=subprocess.PIPE,
                                   stderr=subprocess.PIPE, cwd=cwd, start_new_session=True,
                                   env={**os.environ, "LC_ALL": "C.UTF-8", "TZ": "UTC", **(env or {})})
    except FileNotFoundError:
        raise ReleaseError(f"{argv[0]} is not installed: run 'deploy/packages package release'") from None
    try:
        stdout, stderr = process.communicate(stdin, TIMEOUT_SECONDS)
    except subprocess.TimeoutExpired:
        raise ReleaseError(f"{argv[0]} did not finish within {TIMEOUT_SECONDS} seconds") from None
    finally:
        if process.returncode is None:
            _terminate(process)
    if process.returncode != 0:
        lines = (stderr or stdout).decode(errors="replace").splitlines()
        raise ReleaseError("\n".join([f"{argv[0]} failed:", *lines[-ERROR_LINES:]]))
    return stdout
