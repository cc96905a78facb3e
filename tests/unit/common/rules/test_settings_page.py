#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that deploy/docs/settings.md matches the table of settings, and that each label in the source has a row.

  test_settings_page.py PRINT-SETTINGS [--write]

With --write, it updates the page first."""
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[4]
PAGE = ROOT / "deploy/docs/settings.md"

tables = subprocess.run([sys.argv[1]], capture_output=True, text=True, check=True, timeout=30).stdout
text, count = re.subn(r"(?<=--write -->\n).*?(?=<!-- End of the generated)", lambda _: tables, PAGE.read_text(),
                      flags=re.S)
assert count == 1, f"{PAGE} lacks the comments that enclose the generated tables"
if sys.argv[2:] == ["--write"]:
    PAGE.write_text(text)
assert text == PAGE.read_text(), f"{PAGE} is out of date. To update it, run: {' '.join(sys.argv[:2])} --write"

for folder in ("agent", "cli", "common", "manager"):
    for source in (ROOT / folder).rglob("*.[ch]"):
        for key in re.findall(r'["\[](swarm\.[a-z][a-z._-]*)["\]]', source.read_text()):
            assert f"| `{key}` |" in tables, f"{source}: {key} has no row in common/rules/settings/table.h"
