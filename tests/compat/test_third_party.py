# SPDX-License-Identifier: Apache-2.0
"""third_party.py: a client that cannot be installed fails or skips its tests, with the reason."""
import pytest

from helpers import third_party


@pytest.mark.parametrize("script, required, verdict, reason", [
    (None, "", pytest.skip, "needs micromamba to install .*traefik"),
    (None, "1", pytest.fail, "micromamba is not installed"),
    ("echo no such package; exit 3", "", pytest.fail, "exit status 3\nno such package")],
    ids=["no micromamba", "no micromamba in CI", "no package"])
def test_missing_client_is_reported(tmp_path, monkeypatch, script, required, verdict, reason):
    monkeypatch.setenv("SWARM_REQUIRE_CLIENTS", required)
    monkeypatch.setattr(third_party, "BUILD", str(tmp_path))
    monkeypatch.setattr(third_party, "FAILED_INSTALLS", {})
    monkeypatch.setenv("PATH", str(tmp_path))
    if script:
        (tmp_path / "micromamba").write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / "micromamba").chmod(0o755)
    with pytest.raises((pytest.fail.Exception, pytest.skip.Exception), match=reason) as outcome:
        third_party.tool("traefik")
    assert outcome.type is verdict.Exception
