# SPDX-License-Identifier: Apache-2.0
"""Makes the source archive of the clone's last commit."""
from pathlib import Path

from . import files
from .commands import TOP, ReleaseError, run


def _git(*args: str) -> bytes:
    # The clone may belong to another user, and the user's settings must not change the archive.
    return run("git", "-c", "safe.directory=*", "-c", "tar.umask=022", "-c", "core.autocrlf=false", *args, cwd=TOP)


def check_clone() -> None:
    """Raises ReleaseError unless another clone of this commit would give the same release."""
    if not (TOP / ".git").exists():
        raise ReleaseError("a release is made from a Git clone; deploy/package builds a package without one")
    if _git("status", "--porcelain", "--untracked-files=no"):
        raise ReleaseError("the clone has uncommitted changes")
    if _git("rev-parse", "--is-shallow-repository").strip() == b"true":
        raise ReleaseError("the version contains the number of commits: run 'git fetch --unshallow'")


def write_archive(directory: Path) -> Path:
    """Writes the archive into `directory` and returns its path."""
    commit = run(TOP / ".cmake/version", "--commit").decode()
    name = f"swarm_{commit.splitlines()[0]}"
    tar = _git("archive", f"--prefix={name}/", f"--add-virtual-file={name}/.cmake/commit:{commit}", "HEAD")
    return files.write(directory / f"{name}.tar.gz", run("gzip", "--no-name", stdin=tar))


def unpack(archive: Path, tree: Path) -> None:
    """Unpacks the archive as the new directory `tree`."""
    tree.mkdir()
    run("tar", "--extract", "--strip-components=1", "--file", archive, "--directory", tree)
