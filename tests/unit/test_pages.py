#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that the Markdown pages of the tree refer only to things that exist.

  test_pages.py SOURCE-DIR

- The target of every relative link exists, and so does the heading that its anchor names.
- Every source path in backquotes exists. A path may be abbreviated to its last components, and may contain
  wildcards or braces. A module may be named without its ".c".
- Every message in a "Message" column of the troubleshooting page occurs in the source. "..." stands for the
  variable parts."""
import fnmatch
import functools
import os
import pathlib
import re
import sys
from collections.abc import Iterator

PRODUCT = ("agent", "cli", "common", "manager")
ROOTS = (*PRODUCT, "proto", "tests", "deploy", ".cmake")
SOURCE_SUFFIXES = (".c", ".h", ".py", ".proto", ".md", ".cmake", ".js")
# The state and run directories also have a folder "manager".
RUNTIME_PATH = re.compile(r"manager/(raft\b.*|visualizer-history|.*\.(pb|sock))")
PLACEHOLDER = re.compile(r"(?<![A-Za-z])[A-Z]{3,}(?![A-Za-z]|\.md)|_x\.[ch]$")  # as in test_NAME.c or test_x.c
TROUBLESHOOTING = "deploy/docs/troubleshooting.md"
Fault = tuple[int, str]


def prose(page: pathlib.Path) -> Iterator[tuple[int, str]]:
    """The numbered lines outside fenced code blocks."""
    fenced = False
    for number, line in enumerate(page.read_text().splitlines(), 1):
        if line.lstrip().startswith("```"):
            fenced = not fenced
        elif not fenced:
            yield number, line


@functools.cache
def anchors(page: pathlib.Path) -> set[str]:
    """The anchors that GitHub derives from the headings."""
    found: set[str] = set()
    for _, line in prose(page):
        if heading := re.match(r"#+ +(.*)", line):
            title = re.sub(r"\[(.*?)\]\(.*?\)", r"\1", heading[1])
            anchor = base = re.sub(r"[^\w\- ]", "", title.strip().lower()).replace(" ", "-")
            repeats = 0
            while anchor in found:
                repeats += 1
                anchor = f"{base}-{repeats}"
            found.add(anchor)
    return found


def broken_links(page: pathlib.Path) -> Iterator[Fault]:
    for number, line in prose(page):
        for link in re.findall(r"\]\(([^)\s]+)\)", re.sub("`.*?`", "", line)):
            if re.match("[a-z]+:", link):
                continue
            path, _, anchor = link.partition("#")
            target = page.parent / path if path else page
            if not target.exists():
                yield number, f"the target of the link {link} does not exist"
            elif anchor and (target.suffix != ".md" or anchor not in anchors(target)):
                yield number, f"the link {link} names no heading"


def tree(top: pathlib.Path) -> list[str]:
    """All files and folders of the source, relative to the top."""
    found = [entry.name for entry in top.iterdir() if entry.is_file()]
    for root in ROOTS:
        for folder, folders, files in os.walk(top / root):
            folders[:] = [name for name in folders if not name.startswith((".", "__pycache__"))]
            relative = os.path.relpath(folder, top)
            found += [relative, *(f"{relative}/{name}" for name in files)]
    return found


def abbreviations(paths: list[str]) -> set[str]:
    """For a/b/c.h: itself, b/c.h and c.h."""
    return {"/".join(parts[i:]) for parts in (path.split("/") for path in paths) for i in range(len(parts))}


def expand_braces(word: str) -> list[str]:
    if braces := re.search(r"\{(.*?)\}", word):
        return [path for choice in braces[1].split(",")
                for path in expand_braces(word[:braces.start()] + choice + word[braces.end():])]
    return [word]


def is_source_path(word: str) -> bool:
    if not re.fullmatch(r"[\w.*{][\w./*{},-]*", word) or RUNTIME_PATH.fullmatch(word):
        return False
    if word in SOURCE_SUFFIXES or PLACEHOLDER.search(word):
        return False
    return word.endswith(SOURCE_SUFFIXES) or word.startswith(tuple(f"{root}/" for root in ROOTS))


def missing_paths(page: pathlib.Path, known: set[str]) -> Iterator[Fault]:
    for number, line in prose(page):
        for span in re.findall("`(.*?)`", line):
            for word in span.split():
                word = re.sub(r"^(\.\.?/)+|:[\w:-]*$", "", word)
                for path in expand_braces(word.rstrip("/")) if is_source_path(word) else ():
                    if known.isdisjoint((path, path + ".c", path + ".h")) and not fnmatch.filter(known, path):
                        yield number, f"there is no {path}"


def string_literals(top: pathlib.Path) -> str:
    """The string literals of the product, one a line. Adjacent ones are joined as the compiler does."""
    token = re.compile(r"""/\*.*?\*/|'(?:[^'\\]|\\.)+'|((?:"(?:[^"\\\n]|\\.)*"[\s\\]*)+)""", re.S)
    macros = dict(re.findall(r'#define (\w+) +(".*")', (top / "common/rules/task_status.h").read_text()))
    literals = []
    for root in PRODUCT:
        for source in (top / root).rglob("*.[ch]"):
            text = re.sub(r"SW_TASK_\w+", lambda name: macros.get(name[0], name[0]), source.read_text())
            for found in token.finditer(text):
                literals.append("".join(re.findall(r'"((?:[^"\\]|\\.)*)"', found[1] or "")).replace('\\"', '"'))
    return "\n".join(literals)


def unknown_messages(page: pathlib.Path, literals: str) -> Iterator[Fault]:
    in_table = False
    count = 0
    for number, line in prose(page):
        in_table = line.startswith("| Message |") or (in_table and line.startswith("|"))
        for message in re.findall("`(.*?)`", line.split("|")[1]) if in_table else ():
            count += 1
            if not re.search(".*".join(re.escape(part.strip()) for part in message.split("...") if part), literals):
                yield number, f"the source has no message \"{message}\""
    if count == 0:
        yield 1, "no table has a column \"Message\""


def main() -> int:
    top = pathlib.Path(sys.argv[1])
    paths = tree(top)
    known = abbreviations(paths)
    faults = [(TROUBLESHOOTING, *fault) for fault in unknown_messages(top / TROUBLESHOOTING, string_literals(top))]
    for name in paths:
        if name.endswith(".md"):
            faults += [(name, *fault) for fault in (*broken_links(top / name), *missing_paths(top / name, known))]
    for name, number, text in sorted(faults):
        print(f"{name}:{number}: {text}")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
