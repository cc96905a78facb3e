#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Every C file is as clang-format with .clang-format of this tree leaves it, every script passes
shellcheck. C files that are the same as in the commit LAST_FORMATTED are not checked again.
Exits with 77 (skipped) where a tool is not installed.

  test_format.py c|shell SOURCE-DIR"""
import concurrent.futures
import os
import shutil
import subprocess
import sys

TOP = os.path.abspath(sys.argv[2])
LAST_FORMATTED = "e14134fc6"  # has passed this test


def walk():
    for folder, dirs, names in os.walk(TOP):
        # Build trees lie at the top only; agent/build is source.
        skipped = (".git", ".pytest", "__pycache__") + (("build",) if folder == TOP else ())
        dirs[:] = [d for d in dirs if not d.startswith(skipped)]
        for name in names:
            yield os.path.join(folder, name)


def known_formatted():
    """The result depends only on a file and on .clang-format. Without the history, no file is known."""
    def git(*args):
        return set(subprocess.check_output(["git", *args], cwd=TOP, text=True, stderr=subprocess.DEVNULL).split("\0"))

    try:
        changed = git("diff", "--name-only", "--no-renames", "--relative", "-z", LAST_FORMATTED, "--")
        old = git("ls-tree", "--name-only", "-r", "-z", LAST_FORMATTED)
    except (OSError, subprocess.CalledProcessError):
        return set()
    return set() if ".clang-format" in changed else {os.path.join(TOP, name) for name in old - changed}


def is_script(path):
    if os.path.islink(path) or os.path.splitext(path)[1] not in ("", ".sh"):
        return False
    with open(path, "rb") as f:
        first = f.readline()
    return first.startswith(b"#!") and first.rstrip().endswith((b"bash", b"/sh"))


def main():
    if sys.argv[1] == "c":
        command = ["clang-format", "--dry-run", "-Werror"]
        paths = [p for p in walk() if p.endswith((".c", ".h"))]
    else:
        command = ["shellcheck", "--severity=warning", "--external-sources"]
        paths = [p for p in walk() if is_script(p)]
    if not shutil.which(command[0]):
        print(command[0], "is not installed")
        return 77
    if sys.argv[1] == "c" and "version 14." not in subprocess.getoutput("clang-format --version"):
        print("the tree is formatted with clang-format 14, and other versions break lines differently")
        return 77
    todo = sorted(set(paths) - known_formatted()) if sys.argv[1] == "c" else paths
    parts = [todo[i:i + 40] for i in range(0, len(todo), 40)]
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        done = list(pool.map(lambda p: subprocess.run(command + p, capture_output=True, text=True), parts))
    for r in done:
        if r.returncode != 0:
            print((r.stdout + r.stderr)[:3000])
    return 1 if any(r.returncode for r in done) or not paths else 0


sys.exit(main())
