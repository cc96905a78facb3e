# SPDX-License-Identifier: Apache-2.0
"""Provides what the licences of the linked libraries require: their notices and their sources."""
import json
from pathlib import Path
from typing import TypedDict

from .commands import TOP, run

STATIC_CLIENT = "swarm-static"  # the CMake target
# Debian's copyright files refer to these instead of including them. LGPL-3 is a supplement to GPL-3.
LICENSE_TEXTS = [Path("/usr/share/common-licenses", name) for name in ("Apache-2.0", "GPL-3", "LGPL-2.1", "LGPL-3")]


class Library(TypedDict):
    """A row of "deploy/licenses/list --json"."""
    name: str
    license: str  # an SPDX expression
    linkage: str  # "static", "shared" or "indirect"
    programs: list[str]
    package: str  # the Debian package; empty for the libgcc of another compiler
    source: str  # its source package
    version: str
    copyright: str  # the path of its notice
    source_required: bool


def read(build: Path) -> list[Library]:
    """Returns the libraries of the programs in a build directory. Raises ReleaseError if a licence is not allowed."""
    rows: list[Library] = json.loads(run(TOP / "deploy/licenses/list", build, "--json"))
    return [row for row in rows if row["linkage"] != "indirect"]  # those depend on the user's system


def in_package(library: Library) -> bool:
    """Tells whether a program other than the self-contained client uses the library."""
    return library["programs"] != [STATIC_CLIENT]


def client_notices(linked: list[Library]) -> str:
    """Returns the copyright notices and licence texts that must accompany the self-contained client."""
    paths = {f"{row['source']} {row['version']}": Path(row["copyright"])
             for row in linked if STATIC_CLIENT in row["programs"]}
    sections = [*sorted(paths.items()), *((str(path), path) for path in LICENSE_TEXTS)]
    return ("The client swarm is under the Apache License 2.0. It contains the libraries below. Its source, and that\n"
            "of the libraries under the LGPL, is in the directory source of the same release.\n"
            + "".join(f"\n==== {title} ====\n\n{path.read_text(encoding='utf-8')}" for title, path in sections))


def fetch_sources(linked: list[Library], directory: Path) -> None:
    """Downloads the Debian source packages that must be distributed, in the versions that were linked."""
    directory.mkdir(parents=True, exist_ok=True)
    run(TOP / "deploy/licenses/fetch-source", directory,
        *sorted({f"{row['source']}={row['version']}" for row in linked if row["source_required"]}))
