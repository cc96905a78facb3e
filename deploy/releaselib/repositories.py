# SPDX-License-Identifier: Apache-2.0
"""Writes the signed repositories for apt and dnf."""
import email.utils
import os
from pathlib import Path

from . import files
from .commands import run
from .deb import Deb
from .signing import Key


def write_apt(root: Path, debs: list[Deb], key: Key, epoch: int) -> None:
    """Copies packages into a new repository. Source: https://wiki.debian.org/DebianRepository/Format"""
    suite = root / "dists/stable"
    indexes = {arch: "" for arch in sorted({deb.arch for deb in debs} - {"all"})}
    for deb in sorted(debs, key=lambda deb: deb.stem):
        copy = files.write(root / f"pool/{deb.stem}.deb", deb.path.read_bytes())
        for arch in indexes if deb.arch == "all" else [deb.arch]:
            indexes[arch] += (f"{deb.control}Filename: pool/{copy.name}\nSize: {copy.stat().st_size}\n"
                              f"SHA256: {files.sha256(copy)}\n\n")
    # There is no Valid-Until, because nothing signs a static directory again.
    release = ("Origin: swarm\nLabel: swarm\nSuite: stable\nCodename: stable\nComponents: main\n"
               f"Architectures: {' '.join(indexes)}\nDate: {email.utils.formatdate(epoch, usegmt=True)}\nSHA256:\n")
    for arch, text in indexes.items():
        index = files.write(suite / f"main/binary-{arch}/Packages", text)
        release += f" {files.sha256(index)} {index.stat().st_size} {index.relative_to(suite)}\n"
    files.write(suite / "InRelease", key.sign(release.encode(), epoch, "--clearsign"))


def write_rpm(root: Path, packages: list[Path], key: Key, epoch: int, url: str) -> None:
    """Copies packages into a new repository and signs them. `url` is the base URL of the release."""
    for package in packages:
        copy = files.write(root / package.name, package.read_bytes())
        key.sign_rpm(copy, epoch)
        os.utime(copy, (epoch, epoch))  # the index records it
    run("createrepo_c", "--no-database", "--general-compress-type=gz", f"--revision={epoch}",
        "--set-timestamp-to-revision", root)
    index = (root / "repodata/repomd.xml").read_bytes()
    files.write(root / "repodata/repomd.xml.asc", key.sign(index, epoch, "--armor", "--detach-sign"))
    files.write(root / "swarm.repo",
                f"[swarm]\nname=swarm\nbaseurl={url}/rpm\ngpgcheck=1\nrepo_gpgcheck=1\ngpgkey={url}/swarm.asc\n")
