# SPDX-License-Identifier: Apache-2.0
"""How deploy/install checks restic's version before a restore. It runs without a network, and apt is a mock."""
import pathlib
import shutil
import subprocess

import pytest

INSTALL = pathlib.Path(__file__).resolve().parents[2] / "deploy/install"


@pytest.mark.parametrize("installed, candidate, status", [
    (None, "0.12.1-2ubuntu0.3", 1), (None, "0.16.4-2", 0), (None, "(none)", 0),
    ("0.12.1", "0.16.4-2", 1), ("0.14.0", "0.12.1-2", 0)])
def test_restic_that_is_too_old_is_refused_before_anything_is_installed(tmp_path, installed, candidate, status):
    mocks = {"apt-cache": f"echo '  Candidate: {candidate}'", "apt-get": '[ "$1" != install ] || touch changed'}
    if installed:
        mocks["restic"] = f"echo restic {installed} compiled with go1.18.1"
    for name, script in mocks.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / name).chmod(0o755)
    script = 'mount --bind /dev/null "$1" && PATH="$PWD:/usr/bin" sh "$0" --step check-restic'
    result = subprocess.run(["unshare", "--mount", "--net", "sh", "-c", script, INSTALL, shutil.which("restic")],
                            cwd=tmp_path, timeout=60, capture_output=True, text=True)
    assert (result.returncode, "restic 0.12.1 is too old" in result.stderr) == (status, bool(status))
    assert not (tmp_path / "changed").exists()
