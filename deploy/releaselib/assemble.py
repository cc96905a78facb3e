# SPDX-License-Identifier: Apache-2.0
"""Arranges packages and clients as a release directory and signs it."""
from pathlib import Path

from . import files, repositories
from .commands import TOP, ReleaseError
from .deb import Deb
from .origin import Origin
from .signing import Key

ELF_MACHINES = {62: "x86_64", 183: "aarch64"}  # e_machine, elf(5)


def _write_client(root: Path, client: Path, origin: Origin) -> None:
    program = client.read_bytes()
    machine = ELF_MACHINES.get(int.from_bytes(program[18:20], "little"))
    if not program.startswith(b"\x7fELF") or not machine:
        raise ReleaseError(f"{client} is neither a package nor a client for amd64 or arm64")
    files.write(root / f"client/swarm-linux-{machine}", origin.fill_client(program), 0o755)


def write_formula(root: Path, version: str, origin: Origin) -> None:
    """Adds the Homebrew formula, if `root` has the source archive."""
    if (archive := root / f"source/swarm_{version}.tar.gz").exists():
        formula = (TOP / "deploy/packaging/swarm.rb").read_text()
        files.write(root / "client/swarm.rb", origin.fill_formula(formula, version, files.sha256(archive)))


def assemble(root: Path, inputs: list[Path], key: Key, origin: Origin) -> None:
    """Adds `inputs` (packages, tarballs and clients) to `root`, and signs the checksums of all files there."""
    debs = [Deb(path) for path in inputs if path.suffix == ".deb"]
    versions = {deb.version for deb in debs}
    if not any(deb.name == "swarmd" for deb in debs):
        raise ReleaseError("a release needs the Debian package swarmd")
    if len(versions) != 1:
        raise ReleaseError(f"the packages have different versions: {', '.join(sorted(versions))}")
    epoch = max(deb.epoch for deb in debs)

    repositories.write_apt(root / "apt", debs, key, epoch)
    if rpms := [path for path in inputs if path.suffix == ".rpm"]:
        repositories.write_rpm(root / "rpm", rpms, key, epoch, origin.url)
    for path in inputs:
        if path.name.endswith(".tar.gz"):
            files.write(root / "tar" / path.name, path.read_bytes())
        elif path.suffix not in (".deb", ".rpm"):
            _write_client(root, path, origin)
    files.write(root / "install", origin.fill_script((TOP / "deploy/install").read_text()), 0o755)
    write_formula(root, debs[0].version, origin)
    files.write(root / "VERSION", f"{debs[0].version}\n")
    files.write(root / "swarm.gpg", key.public())
    files.write(root / "swarm.asc", key.public(armor=True))

    sums = "".join(f"{files.sha256(path)}  {path.relative_to(root)}\n" for path in files.below(root))
    files.write(root / "SHA256SUMS", sums)
    files.write(root / "SHA256SUMS.sig", key.sign(sums.encode(), epoch, "--detach-sign"))
