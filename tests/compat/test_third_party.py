# SPDX-License-Identifier: Apache-2.0
"""third_party.py: a client that cannot be installed fails its tests, with the reason."""
import pytest

import third_party


@pytest.mark.parametrize("script, reason", [
    (None, "micromamba is not installed"),
    ("echo no such package; exit 3", "exit status 3\nno such package")])
def test_failed_installation_fails_the_test(tmp_path, monkeypatch, script, reason):
    monkeypatch.setattr(third_party, "BUILD", str(tmp_path))
    monkeypatch.setattr(third_party, "FAILED_INSTALLS", {})
    monkeypatch.setenv("PATH", str(tmp_path))
    if script:
        (tmp_path / "micromamba").write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / "micromamba").chmod(0o755)
    with pytest.raises((pytest.fail.Exception, pytest.skip.Exception), match=reason) as outcome:
        third_party.tool("traefik")
    assert outcome.type is pytest.fail.Exception
