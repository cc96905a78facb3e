#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Every row of tests/security/README.md names a test, and every test that it names exists.

  test_security_list.py SOURCE-DIR"""
import fnmatch
import pathlib
import re
import sys
from collections.abc import Iterator

TOP = pathlib.Path(sys.argv[1])
README = TOP / "tests/security/README.md"
SHORT = {"confine": "agent/sandbox/test_container_confine.c"}
DEFAULT = "test_containers.py"  # used for test names that follow no file name


def find(word: str) -> pathlib.Path | None:
    return next((p for folder in ("", "tests/security", "tests/unit") if (p := TOP / folder / word).is_file()), None)


def tests_in(file: pathlib.Path) -> list[str]:
    text = file.read_text()
    if file.suffix == ".py":
        return re.findall(r"^def test_(\w+)", text, re.M)
    listed = text.partition("int main(")[2]
    return [name for name in re.findall(r"^static void\s+(\w+)\(\s*void \*\*", text, re.M) if name in listed]


def faults(cell: str) -> Iterator[str]:
    if "`" not in cell:
        yield "no test is named"
    for part in cell.split(";"):
        file = find(DEFAULT)
        for word in re.findall("`(.*?)`", part):
            if word in SHORT or word.endswith((".c", ".py")):
                file = find(SHORT.get(word, word))
                if file is None:
                    yield f"there is no {word}"
            elif file is not None and not fnmatch.filter(tests_in(file), word.replace("…", "*")):
                yield f"{file.relative_to(TOP)} has no test {word}"


def main() -> int:
    rows = [(number, line.split("|")[-2]) for number, line in enumerate(README.read_text().splitlines(), 1)
            if line.startswith("| ") and not line.endswith("| test |")]
    found = [f"{README}:{number}: {fault}" for number, cell in rows for fault in faults(cell)]
    print("\n".join(found))
    return 1 if found or not rows else 0


sys.exit(main())
