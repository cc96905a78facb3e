#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that the manual matches the table of settings, and that each label in the source has a row.

  test_settings_page.py PRINT-SETTINGS [--write]

With --write, it updates the page first."""
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[4]


def check(page: pathlib.Path) -> str:
    """Compares the generated part of the page with what the program prints, and returns that."""
    output = subprocess.run([sys.argv[1]], capture_output=True, text=True, check=True, timeout=30).stdout
    text, count = re.subn(r"(?<=--write -->\n).*?(?=<!-- End of the generated)", lambda _: output, page.read_text(),
                          flags=re.S)
    assert count == 1, f"{page} lacks the comments that enclose the generated tables"
    if sys.argv[2:] == ["--write"]:
        page.write_text(text)
    assert text == page.read_text(), f"{page} is out of date. To update it, run: {' '.join(sys.argv[:2])} --write"
    return output


tables = check(ROOT / "deploy/docs/reference/labels.md")
for folder in ("agent", "cli", "common", "manager"):
    for source in (ROOT / folder).rglob("*.[ch]"):
        for key in re.findall(r'["\[](swarm\.[a-z][a-z._-]*)["\]]', source.read_text()):
            key += "*" if key.endswith(".") else ""  # a prefix
            assert f"| `{key}` |" in tables, f"{source}: {key} has no row in common/rules/settings/table.h"
