# SPDX-License-Identifier: Apache-2.0
"""Makes the RPM package and the tarball from the files of the Debian package."""
import shutil
import tempfile
from pathlib import Path

from . import files, libraries
from .commands import run
from .deb import MACHINES, Deb

HERE = Path(__file__).resolve().parent


def _extract(deb: Deb, root: Path) -> None:
    """Unpacks the package and undoes what is specific to Debian."""
    run("dpkg-deb", "--extract", deb.path, root)
    share = root / "usr/share"
    shutil.rmtree(share / "lintian")
    (share / "zsh/vendor-completions").rename(share / "zsh/site-functions")
    licenses = share / "licenses/swarmd"
    for text in libraries.LICENSE_TEXTS:
        files.write(licenses / text.name, text.read_bytes())
    shutil.copy(share / "doc/swarmd/copyright", licenses)


def write_tarball(deb: Deb, directory: Path) -> Path:
    """Writes an archive for the prefix /usr/local into `directory` and returns its path."""
    with tempfile.TemporaryDirectory() as temporary:
        root = Path(temporary)
        _extract(deb, root)
        top = (root / "usr").rename(root / deb.stem)
        (root / "etc").rename(top / "etc")
        files.write(top / "share/doc/swarmd/INSTALL", (HERE / "INSTALL").read_bytes())
        for unit in top.glob("lib/systemd/system/*.service"):
            text = unit.read_text().replace("/usr/bin/swarm", "/usr/local/bin/swarm")
            text = text.replace("/usr/lib/swarm/", "/usr/local/lib/swarm/")
            unit.write_text(text.replace("file:/usr/", "file:/usr/local/"))
        tar = run("tar", "--create", "--format=gnu", "--sort=name", f"--mtime=@{deb.epoch}", "--owner=0", "--group=0",
                  "--numeric-owner", "--file=-", top.name, cwd=root)
    return files.write(directory / f"{deb.stem}.tar.gz", run("gzip", "--no-name", stdin=tar))


def write_rpm(deb: Deb, linked: list[libraries.Library], directory: Path) -> Path:
    """Writes an unsigned RPM package into `directory` and returns its path."""
    contained = {row["license"] for row in linked if row["linkage"] == "static" and libraries.in_package(row)}
    terms = {"Apache-2.0"}
    for expression in contained:
        terms.update([f"({expression})"] if " OR " in expression else expression.split(" AND "))
    with tempfile.TemporaryDirectory() as temporary:
        work = Path(temporary)
        _extract(deb, work / "files")
        macros = {"_topdir": work, "swarm_version": deb.version, "swarm_license": " AND ".join(sorted(terms))}
        run("rpmbuild", "-bb", "--target", f"{MACHINES[deb.arch]}-linux",
            *(f"--define={name} {value}" for name, value in macros.items()), HERE / "swarmd.spec",
            env={"SOURCE_DATE_EPOCH": str(deb.epoch), "HOME": temporary})  # without the user's ~/.rpmmacros
        (package,) = work.glob("RPMS/*/*.rpm")
        return files.write(directory / package.name, package.read_bytes())
