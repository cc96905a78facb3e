#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that the manual and the visualizer have the rows of common/rules/problem_kinds.c.

  test_problem_kinds.py PRINT-PROBLEM-KINDS [--write]

With --write, it updates them first."""
import collections
import json
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[4]
Kind = collections.namedtuple("Kind", "name code severity object subject predicate meaning remedy command page")


def check(path, generated):
    file = ROOT / path
    text, count = re.subn(r"(--write( -->)?\n).*?(?=(<!--|//) End of the generated)", lambda m: m[1] + generated,
                          file.read_text(), flags=re.S)
    assert count == 1, f"{file} lacks the comments that enclose the generated part"
    if sys.argv[2:] == ["--write"]:
        file.write_text(text)
    assert text == file.read_text(), f"{file} is out of date. To update it, run: {' '.join(sys.argv[:2])} --write"


def manual_row(k):
    name = f"[`{k.name}`]({k.page})" if k.page else f"`{k.name}`"
    return f"| {name} | {k.severity} | {k.meaning} |\n".replace('"', "`")


def page_row(k):
    members = {m: getattr(k, m) for m in ("severity", "object", "subject", "predicate", "remedy")}
    return f"  {json.dumps(k.code)}: {json.dumps(members)},\n"


output = subprocess.run([sys.argv[1]], capture_output=True, text=True, check=True, timeout=30).stdout
kinds = [Kind(*line.split("\t")) for line in output.splitlines()]
assert len({k.name for k in kinds}) == len({k.code for k in kinds}) == len(kinds), "two kinds share a name or code"
assert all(len(k.code) < 32 for k in kinds), "a code does not fit into a NodeProblem or a span of the visualizer"
assert [k.severity for k in kinds] == sorted(k.severity for k in kinds), "errors must come before warnings"
check("deploy/docs/reference/problems.md",
      "\n| Kind | Severity | Meaning |\n|---|---|---|\n" + "".join(map(manual_row, kinds)) + "\n")
check("manager/status/visualizer/page/kinds.js", "export const KINDS = {\n" + "".join(map(page_row, kinds)) + "};\n")
