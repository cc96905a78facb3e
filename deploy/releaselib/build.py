# SPDX-License-Identifier: Apache-2.0
"""Builds the parts of a release that depend on neither its URL nor its key."""
import sys
from pathlib import Path

from . import convert, files, libraries, sbom, source
from .commands import ReleaseError, run
from .deb import MACHINES, Deb


def _progress(text: str) -> None:
    print(f"release: {text}", file=sys.stderr)


def _build_client(build: Path, deb: Deb, out: Path) -> None:
    run("cmake", "--build", build, "--target", libraries.STATIC_CLIENT, env={"SOURCE_DATE_EPOCH": str(deb.epoch)})
    run(f"{MACHINES[deb.arch]}-linux-gnu-strip", "-o", out, build / "static/swarm")


def build_all(root: Path, work: Path, architectures: list[str], library_sources: bool) -> list[Path]:
    """Builds the last commit in the directory `work`.

    Writes the sources, notices and bills of materials into the release directory `root`. Returns the packages,
    tarballs and clients, for assemble()."""
    native = run("dpkg", "--print-architecture").decode().strip()
    if "amd64" in architectures and native != "amd64":
        raise ReleaseError("the programs for amd64 cannot be cross-built: add --arch arm64")
    # Building from the archive shows that it is complete, and keeps untracked files out of the programs.
    tree, out = work / "source", work / "packages"
    source.check_clone()
    source.unpack(source.write_archive(root / "source"), tree)

    all_linked = []
    for arch in architectures:
        _progress(f"building the packages for {arch}")
        deb = Deb(Path(run(tree / "deploy/package", "--arch", arch, "--out", out).decode().splitlines()[-1]))
        build = tree / "build" / ("package" if arch == native else f"package-{arch}")
        _progress(f"building the client for {arch}")
        _build_client(build, deb, out / f"swarm-{arch}")
        linked = libraries.read(build)
        convert.write_rpm(deb, linked, out)
        convert.write_tarball(deb, out)
        files.write(root / f"sbom/swarm_{deb.version}_{arch}.cdx.json", sbom.document(deb, linked))
        all_linked += linked

    if library_sources:
        _progress("downloading the sources of libraries")
        libraries.fetch_sources(all_linked, root / "source/libraries")
    else:
        _progress("warning: without the sources of the LGPL libraries, this release must not be passed on")
    files.write(root / "client/NOTICES", libraries.client_notices(all_linked))
    return files.below(out)
