#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that the manual's command reference matches the client's tables.

  test_command_reference.py SWARM-MANUAL [--write]

With --write, it updates the page first."""
import pathlib
import re
import subprocess
import sys

PAGE = pathlib.Path(__file__).resolve().parents[2] / "deploy/docs/reference/commands.md"

tables = subprocess.run([sys.argv[1], "reference"], capture_output=True, text=True, check=True, timeout=30).stdout
assert "| `deploy STACK` |" in tables and "`-c/--compose-file`" in tables, tables
text, count = re.subn(r"(?<=--write -->\n).*?(?=<!-- End of the generated)", lambda _: tables, PAGE.read_text(),
                      flags=re.S)
assert count == 1, f"{PAGE} lacks the comments that enclose the generated tables"
if sys.argv[2:] == ["--write"]:
    PAGE.write_text(text)
assert text == PAGE.read_text(), f"{PAGE} is out of date. To update it, run: {' '.join(sys.argv[:2])} --write"
