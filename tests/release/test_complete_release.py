# SPDX-License-Identifier: Apache-2.0
"""Builds the last commit's release twice, for both architectures."""
import hashlib
import json
import os
import pathlib
import re
import tempfile

import pytest

from helpers.releases import TOP, apt_download, checksums, make_key, run

MACHINES = {"amd64": "x86_64", "arm64": "aarch64"}
OMIT_SOURCES = ["--no-library-sources"] if os.environ.get("SWARM_NO_LIBRARY_SOURCES") else []
each_architecture = pytest.mark.parametrize("arch", MACHINES)


@pytest.fixture(scope="module")
def work(tmp_path_factory):
    path = pathlib.Path(os.environ.get("SWARM_RELEASES") or tmp_path_factory.mktemp("releases")).resolve()
    path.mkdir(exist_ok=True)
    if not (path / "key").exists():
        make_key(path / "key", "rsa4096")
    return path


def build(out, key, **options):
    if not out.exists():
        with tempfile.TemporaryDirectory() as clone:
            run("git", "-c", "safe.directory=*", "clone", "--quiet", "--shared", TOP, clone, **options)
            run(f"{clone}/deploy/release", "--url", "https://example.com/swarm", "--key", key, "--out", out,
                *OMIT_SOURCES, timeout=9000, **options)
    return out


@pytest.fixture(scope="module")
def release(work):
    return build(work / "first", work / "key")


@pytest.fixture(scope="module")
def version(release):
    return (release / "VERSION").read_text().strip()


def test_signature_and_checksums_are_valid(release):
    for verifier in ("gpgv", "sqv"):
        run(verifier, "--keyring", "./swarm.gpg", "SHA256SUMS.sig", "SHA256SUMS", cwd=release)
    assert len(run("sha256sum", "--check", "SHA256SUMS", cwd=release).splitlines()) == len(checksums(release)) - 2


@each_architecture
def test_client_is_static_and_runs(release, version, arch):
    client = release / f"client/swarm-linux-{MACHINES[arch]}"
    assert not re.search("NEEDED|INTERP", run("readelf", "--dynamic", "--segments", client))
    assert version in run(f"qemu-{MACHINES[arch]}", client, "--version")


@each_architecture
def test_all_formats_contain_the_same_programs(release, version, arch, tmp_path):
    stem = f"swarmd_{version}_{arch}"
    r = apt_download(release, release / "swarm.gpg", arch, tmp_path / "apt")
    assert (r.returncode, r.stderr) == (0, "")
    run("dpkg-deb", "--extract", tmp_path / f"apt/{stem}.deb", tmp_path / "deb")
    run("tar", "-xf", release / f"tar/{stem}.tar.gz", "-C", tmp_path)
    run("rpm", "--root", tmp_path / "rpm", "--install", "--nodeps", "--noscripts", "--ignorearch",
        release / f"rpm/swarmd-{version}-1.{MACHINES[arch]}.rpm")
    programs = tmp_path / stem / "bin"
    assert checksums(programs) == checksums(tmp_path / "deb/usr/bin") == checksums(tmp_path / "rpm/usr/bin")
    assert run(f"qemu-{MACHINES[arch]}", programs / "swarm-shim", "--version") == f"swarm-shim {version}\n"


@each_architecture
def test_dnf_accepts_the_signed_repository(release, version, arch, tmp_path):
    repo = (release / "rpm/swarm.repo").read_text().replace("https://example.com/swarm", release.as_uri())
    (tmp_path / "swarm.repo").write_text(repo)
    # The PID namespace ends the gpg-agent that dnf starts.
    out = run("unshare", "--pid", "--fork", "--mount-proc", "dnf", "--assumeyes", f"--installroot={tmp_path}/root",
              f"--setopt=reposdir={tmp_path}", "--releasever=9", f"--forcearch={MACHINES[arch]}", "repoquery", "swarmd")
    assert f"swarmd-0:{version}-1.{MACHINES[arch]}" in out.split()


@each_architecture
def test_sources_of_the_contained_lgpl_libraries_are_complete(release, version, arch):
    bom = json.loads((release / f"sbom/swarm_{version}_{arch}.cdx.json").read_text())
    sources = {re.search("([^/]+)@", component["purl"])[1]: component["version"] for component in bom["components"]
               if "purl" in component and "LGPL" in component["licenses"][0]["expression"]}
    assert {"glibc", "raft"} <= set(sources)
    assert f"==== glibc {sources['glibc']} ====" in (release / "client/NOTICES").read_text()
    if OMIT_SOURCES:
        pytest.skip("SWARM_NO_LIBRARY_SOURCES is set")
    for name, source_version in sources.items():
        dsc = release / f"source/libraries/{name}_{source_version.split(':')[-1]}.dsc"
        parts = re.findall(r"(?m)^ ([0-9a-f]{64}) \d+ (\S+)$", dsc.read_text())
        assert parts
        for digest, part in parts:
            assert hashlib.sha256(dsc.with_name(part).read_bytes()).hexdigest() == digest


def test_second_build_is_identical(work, release):
    env = dict(os.environ, CCACHE_DIR=work / "ccache", TZ="Asia/Tokyo")
    env.pop("SWARM_CURL_CACHE", None)
    second = build(work / "another/directory/second", work / "key", env=env, umask=0o077)
    assert checksums(second) == checksums(release)
