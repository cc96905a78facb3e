# SPDX-License-Identifier: Apache-2.0
"""Runs the external programs that a release is made with."""
import os
import subprocess
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
TIMEOUT_SECONDS = 1800


class ReleaseError(Exception):
    """A failure whose message is for the user."""


def run(*argv: str | Path, stdin: bytes = b"", cwd: Path | None = None, env: dict[str, str] | None = None) -> bytes:
    """Returns the standard output of a command, or raises ReleaseError. `env` is added to the environment."""
    try:
        result = subprocess.run(argv, input=stdin, cwd=cwd, capture_output=True, timeout=TIMEOUT_SECONDS,
                                env={**os.environ, "LC_ALL": "C.UTF-8", "TZ": "UTC", **(env or {})})
    except FileNotFoundError:
        raise ReleaseError(f"{argv[0]} is not installed: run 'deploy/packages package release'") from None
    except subprocess.TimeoutExpired:
        raise ReleaseError(f"{argv[0]} did not finish within {TIMEOUT_SECONDS} seconds") from None
    if result.returncode != 0:
        raise ReleaseError(f"{argv[0]} failed: {(result.stderr or result.stdout).decode(errors='replace').strip()}")
    return result.stdout
