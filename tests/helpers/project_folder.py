# SPDX-License-Identifier: Apache-2.0
"""The directory of a Compose project, as a user has it."""
import os
import subprocess


def write(folder, files):
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content if isinstance(content, bytes) else content.encode())


def git(folder, *args, umask=0o022):
    subprocess.run(["git", "-c", "user.name=ann", "-c", "user.email=ann@example.org", *args], cwd=folder, check=True,
                   env={"PATH": os.environ["PATH"]}, umask=umask, timeout=120)


def commit(folder, files):
    """Writes these files and commits them, and no others."""
    write(folder, files)
    git(folder, "init", "-q")
    git(folder, "add", "--", *files)
    git(folder, "commit", "-qm", "files")
