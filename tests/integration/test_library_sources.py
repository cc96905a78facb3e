# SPDX-License-Identifier: Apache-2.0
"""A release downloads the sources of its LGPL libraries with apt, here from a signed mirror in a directory."""
import email.utils
import hashlib
import platform

import pytest

from helpers.releases import checksums, make_key, run
from releaselib import libraries
from releaselib.commands import ReleaseError
from releaselib.signing import open_key

# The host and the sysroot for arm64 can have different versions of one library.
SOURCES = [("glibc", "2.36-9+u1"), ("glibc", "2.36-9+u2"), ("glibc", "2.36-9+u3"), ("raft", "0.15-1"), ("uv", "1-1")]


def listing(*paths, top):
    return "".join(f" {hashlib.sha256(p.read_bytes()).hexdigest()} {p.stat().st_size} {p.relative_to(top)}\n"
                   for p in paths)


def write_source(pool, name, version):
    """Returns the paragraph for the index."""
    paths = [pool / f"{name}_{end}" for end in
             (f"{version}.dsc", f"{version}.debian.tar.xz", f"{version.split('-')[0]}.orig.tar.xz")]
    for path in paths:
        path.write_text(path.name)
    return (f"Package: {name}\nBinary: lib{name}\nVersion: {version}\nDirectory: pool\n"
            f"Checksums-Sha256:\n{listing(*paths, top=pool)}\n")


def write_suite(suite, key, index):
    indexes = {suite / "main/source/Sources": index,
               suite / "main/binary-amd64/Packages": "Package: x\nVersion: 1\nArchitecture: amd64\n"}
    for path, text in indexes.items():
        path.parent.mkdir(parents=True)
        path.write_text(text)
    release = (f"Label: Debian\nCodename: {suite.name}\nDate: {email.utils.formatdate(usegmt=True)}\n"
               f"SHA256:\n{listing(*indexes, top=suite)}")
    (suite / "InRelease").write_bytes(key.sign(release.encode(), 0, "--clearsign"))


@pytest.fixture
def pool(tmp_path, monkeypatch):
    """Makes apt use only the test's mirror, and returns the directory of its source packages."""
    codename = platform.freedesktop_os_release()["VERSION_CODENAME"]
    for name in ("etc/apt/trusted.gpg.d", "etc/apt/apt.conf.d", "etc/apt/preferences.d", "var/lib/apt/lists/partial",
                 "var/cache/apt", "pool"):
        (tmp_path / name).mkdir(parents=True)
    index = "".join(write_source(tmp_path / "pool", *source) for source in SOURCES)
    with open_key(str(make_key(tmp_path / "key"))) as key:
        (tmp_path / "etc/apt/trusted.gpg.d/test.gpg").write_bytes(key.public())
        write_suite(tmp_path / f"dists/{codename}", key, index)
        write_suite(tmp_path / f"dists/{codename}-updates", key, "")
    (tmp_path / "etc/apt/sources.list").write_text(f"deb copy:{tmp_path} {codename} main\n")
    (tmp_path / "apt.conf").write_text(f'Dir "{tmp_path}"; Dir::State::status "/dev/null"; APT::Sandbox::User "root";\n'
                                       'APT::Architecture "amd64"; APT::Architectures "amd64";\n')
    monkeypatch.setenv("APT_CONFIG", str(tmp_path / "apt.conf"))
    run("apt-get", "update")
    return tmp_path / "pool"


def fetch(directory, *sources):
    libraries.fetch_sources([{"source": name, "version": version, "source_required": name != "uv"}
                             for name, version in sources], directory)


def test_exactly_the_linked_versions_of_lgpl_libraries_are_downloaded(pool, tmp_path):
    fetch(tmp_path / "out", ("glibc", "2.36-9+u1"), ("glibc", "2.36-9+u2"), ("raft", "0.15-1"), ("uv", "1-1"))
    assert checksums(tmp_path / "out") == {name: digest for name, digest in checksums(pool).items()
                                           if "+u3" not in name and not name.startswith("uv")}


def test_version_that_the_mirror_lacks_is_not_replaced_by_another(pool, tmp_path):
    with pytest.raises(ReleaseError, match="upgrade its packages and rebuild"):
        fetch(tmp_path / "out", ("glibc", "2.36-9"))


def test_changed_source_is_refused(pool, tmp_path):
    path = pool / "raft_0.15.orig.tar.xz"
    path.write_text(path.read_text().upper())
    with pytest.raises(ReleaseError, match="Hash Sum mismatch"):
        fetch(tmp_path / "out", ("raft", "0.15-1"))
