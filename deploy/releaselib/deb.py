# SPDX-License-Identifier: Apache-2.0
"""Reads a Debian package. The other package formats are made from it, so all contain the same programs."""
import email
from pathlib import Path

from .commands import run

MACHINES = {"amd64": "x86_64", "arm64": "aarch64"}  # Debian's name: that of RPM and "uname -m"
AR_FIRST_MTIME = slice(24, 36)  # deb(5), ar(5)


class Deb:
    """The metadata of a .deb file. Raises ReleaseError if the file is not a package."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.control = run("dpkg-deb", "--field", path).decode()
        self.fields: dict[str, str] = dict(email.message_from_string(self.control).items())
        self.name, self.version, self.arch = (self.fields[name] for name in ("Package", "Version", "Architecture"))
        self.stem = f"{self.name}_{self.version}_{self.arch}"
        with path.open("rb") as file:
            self.epoch = int(file.read(AR_FIRST_MTIME.stop)[AR_FIRST_MTIME])  # the commit time, in seconds since 1970
