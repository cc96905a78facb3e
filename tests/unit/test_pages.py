#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that the Markdown pages of the tree refer only to things that exist, and that the manual is complete.

  test_pages.py SOURCE-DIR

- The target of every relative link exists, and so does the heading that its anchor names.
- Every source path in backquotes exists. A path may be abbreviated to its last components, and may contain
  wildcards or braces. A module may be named without its ".c".
- Every message in a "Message" column of the page "Problems" occurs in the source. "..." stands for the
  variable parts.
- The pages and anchors in published_links.txt exist, and the index of the reference lists all its pages.
- The page "API extensions" has every route that Docker lacks, and no route that the source lacks. Internal
  routes are in the READMEs that it links to.
- Each numbered rule about volumes, replication, backups and HTTPS ends with "Checked by", and the assertions or
  tests named there exist. A name with "()" is a function of the product that contains an assertion.
- In the manual, only the pages "Upgrading" and "Changelog" mention other versions."""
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
MANUAL = "deploy/docs"
MESSAGES = f"{MANUAL}/reference/problems.md"
API = f"{MANUAL}/reference/api.md"
INTERNAL_API = ("manager/api/stack/README.md", "agent/api/backup/README.md", "manager/backup/cluster_restore/README.md")
INDEX = f"{MANUAL}/reference/README.md"
UPGRADING = f"{MANUAL}/upgrading.md"
CHANGELOG = f"{MANUAL}/changelog.md"
PERFORMANCE = f"{MANUAL}/performance.md"  # names the version that was measured
WITH_VERSIONS = (UPGRADING, CHANGELOG, PERFORMANCE)
PUBLISHED = "tests/unit/published_links.txt"
VERSION_REMARK = re.compile(r"feature\s+level|\b(earlier|older)\s+(version|release)|\b(this|first)\s+release\b"
                            r"|(?<!-)\bdowngrade|(?<![\d.])(0\.1|1\.[6-8])\.0(?!\.?\d)", re.I)
# Docker's routes that have no row in tests/compat/api-1.51.tsv.
DOCKER_ROUTES = {
    "DELETE /configs/*", "DELETE /networks/*", "DELETE /plugins/*", "DELETE /secrets/*", "DELETE /services/*",
    "GET /_ping", "GET /configs/*", "GET /containers/*/changes", "GET /containers/*/export", "GET /distribution/*/json",
    "GET /exec/*/json", "GET /images/search", "GET /nodes/*", "GET /plugins", "GET /plugins/*/json",
    "GET /plugins/privileges", "GET /secrets/*", "GET /swarm", "GET /swarm/unlockkey", "GET /tasks/*", "GET /version",
    "GET /volumes/*", "POST /auth", "POST /build/cancel", "POST /build/prune", "POST /containers/*/pause",
    "POST /containers/*/unpause", "POST /containers/*/update", "POST /grpc", "POST /plugins/*/disable",
    "POST /plugins/*/enable", "POST /plugins/*/push", "POST /plugins/*/set", "POST /plugins/*/upgrade",
    "POST /plugins/create", "POST /plugins/pull", "POST /session", "PUT /volumes/*",
}
# swarmd sends the first three to its manager. The others are served on the ports for metrics and the visualizer.
OTHER_ROUTES = {"GET /containers/*/tasks", "GET /metrics/targets", "GET /metrics", "GET /targets", "GET /",
                "GET /state.json", "GET /past.json", "GET /why.json"}
RULE_FOLDERS = ("manager/volume/", "manager/storage/", "manager/backup/", "manager/https/", "agent/api/backup/",
                "agent/storage/backup/", "agent/storage/move/", "agent/storage/replication/")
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
    """The anchors that GitHub derives from the headings, and the explicit ones."""
    found: set[str] = set()
    for _, line in prose(page):
        found.update(re.findall(r'<a id="(.*?)">', line))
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


def lost_links(top: pathlib.Path) -> Iterator[Fault]:
    for number, link in enumerate((top / PUBLISHED).read_text().splitlines(), 1):
        name, _, anchor = link.partition("#")
        page = top / MANUAL / name
        if name and (not page.exists() or (anchor and anchor not in anchors(page))):
            yield number, f"{link} no longer exists"


def unlisted_pages(top: pathlib.Path) -> Iterator[Fault]:
    index = (top / INDEX).read_text()
    for page in (top / MANUAL).glob("reference/*.md"):
        if page != top / INDEX and f"]({page.name})" not in index:
            yield 1, f"there is no link to {page.name}"


def routes(pattern: str, text: str) -> set[str]:
    """The matches of a pattern for a method and a path, with "*" for each path parameter."""
    return {re.sub(r"\{.*?\}", "*", f"{method} {path}") for method, path in re.findall(pattern, text)}


def wrong_routes(top: pathlib.Path) -> Iterator[Fault]:
    source = "".join(path.read_text() for root in ("agent", "manager") for path in (top / root).rglob("*.c"))
    served = routes(r'\{ "([A-Z]+)",\s+"(/[^"]*)",', source)
    docker = DOCKER_ROUTES | routes(r"\n([A-Z]+) (/\S*)", (top / "tests/compat/api-1.51.tsv").read_text())
    documented = routes(r"`([A-Z]+) (/[^`?]*)", "".join((top / name).read_text() for name in (API, *INTERNAL_API)))
    for route in served - docker - OTHER_ROUTES - documented:
        yield 1, f"the route {route} is not documented"
    for route in documented - served:
        yield 1, f"the source has no route {route}"


def version_remarks(page: pathlib.Path) -> Iterator[Fault]:
    text = page.read_text()
    for found in VERSION_REMARK.finditer(text):
        line = text.count("\n", 0, found.start()) + 1
        yield line, f"{found[0]!r}: remarks on versions belong in {UPGRADING} or {CHANGELOG}"


def rule_checks(top: pathlib.Path, paths: list[str]) -> set[str]:
    """What a rule may name: "f()" for a function with an assertion, the name of a test, or a file in tests/."""
    found = {name for name in paths if name.startswith("tests/") and name.endswith((".c", ".py"))}
    for name in sorted(found):
        text = (top / name).read_text()
        found.update(re.findall(r"^static void\s+(\w+)\(\s*void \*\*", text, re.M), re.findall(r"def (test_\w+)", text))
    for name in paths:
        if name.startswith(RULE_FOLDERS) and name.endswith(".c"):
            functions = re.findall(r"^\w[^(\n;]*?(\w+)\([^{;]*\n\{\n(.*?)^\}", (top / name).read_text(), re.M | re.S)
            found.update(f"{function}()" for function, body in functions if "assert(" in body)
    return found


def unchecked_rules(page: pathlib.Path, checks: set[str]) -> Iterator[Fault]:
    text = page.read_text()
    for section in re.finditer(r"^## (?:Rules|Invariants|Guarantees)\n.*?(?=^## |\Z)", text, re.M | re.S):
        for rule in re.finditer(r"^(\d+)\. .*\n(?: .*\n|\n(?= ))*", section[0], re.M):
            number = text.count("\n", 0, section.start() + rule.start()) + 1
            names = re.findall("`(.*?)`", rule[0].partition("Checked by ")[2])
            if not names:
                yield number, f'rule {rule[1]} names no assertion or test after "Checked by"'
            for name in set(names) - checks:
                yield number, f"there is no assertion or test {name}"


def main() -> int:
    top = pathlib.Path(sys.argv[1])
    paths = tree(top)
    known = abbreviations(paths)
    checks = rule_checks(top, paths)
    faults = [(MESSAGES, *fault) for fault in unknown_messages(top / MESSAGES, string_literals(top))]
    for name, check in ((PUBLISHED, lost_links), (INDEX, unlisted_pages), (API, wrong_routes)):
        faults += [(name, *fault) for fault in check(top)]
    for name in paths:
        if name.endswith(".md"):
            faults += [(name, *fault) for fault in (*broken_links(top / name), *missing_paths(top / name, known))]
            if name.startswith(RULE_FOLDERS):
                faults += [(name, *fault) for fault in unchecked_rules(top / name, checks)]
            if name.startswith((MANUAL, "README.md")) and not name.startswith(WITH_VERSIONS):
                faults += [(name, *fault) for fault in version_remarks(top / name)]
    for name, number, text in sorted(faults):
        print(f"{name}:{number}: {text}")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
