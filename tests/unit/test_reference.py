#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that the table in deploy/docs/reference/options.md matches the option table of swarmd.

  test_reference.py SOURCE-DIR PROGRAM-DIR [--write]

With --write, it updates the page instead."""
import difflib
import pathlib
import re
import subprocess
import sys

GENERATED = re.compile(r"(?<=--write -->\n).*?(?=<!-- End of the generated table)", re.S)


def unescape(roff: str) -> str:
    """Reverses sw_roff_text() and drops changes of font."""
    characters = {"-": "-", "(aq": "'", "e": "\\"}
    return re.sub(r"\\(f[BIR]|&|-|\(aq|e)", lambda escape: characters.get(escape[1], ""), roff)


def table(swarmd: pathlib.Path) -> str:
    man = subprocess.run([swarmd, "--help=man"], capture_output=True, text=True, check=True, timeout=30).stdout
    section = man.split(".SH OPTIONS\n")[1].split("\n.SH ")[0]
    rows = ["", "| Option | Description |", "|---|---|"]
    for entry in section.split(".TP\n")[1:]:
        option, description = unescape(entry).split("\n", 1)
        description = re.sub(r"[*|<]", r"\\\g<0>", " ".join(description.split()))
        rows.append(f"| `{option}` | {description}. |")
    return "\n".join(rows) + "\n\n"


def main() -> int:
    page = pathlib.Path(sys.argv[1], "deploy/docs/reference/options.md")
    old = page.read_text()
    new, count = GENERATED.subn(lambda _: table(pathlib.Path(sys.argv[2], "swarmd")), old)
    if count != 1:
        print(f"{page} lacks the comments that enclose the generated table")
        return 1
    if sys.argv[3:] == ["--write"]:
        page.write_text(new)
    elif new != old:
        print(*difflib.unified_diff(old.splitlines(), new.splitlines(), "page", "swarmd", lineterm="", n=0), sep="\n")
        print(f"{page} is out of date. To update it, run: {' '.join(sys.argv[:3])} --write")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
