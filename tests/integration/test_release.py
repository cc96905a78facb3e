# SPDX-License-Identifier: Apache-2.0
"""deploy/release with the programs that are already built. tests/release builds a complete release."""
import base64
import gzip
import json
import os
import pathlib
import platform
import re
import shutil
import subprocess
import tarfile

import pytest

from helpers.releases import TOP, apt_download, assemble, checksums, make_key, run
from releaselib import convert, libraries, sbom, source
from releaselib.assemble import write_formula
from releaselib.deb import Deb
from releaselib.origin import Origin

BUILD = pathlib.Path(os.environ.get("SWARM_BIN", TOP / "build/bin")).parent
URL = "https://example.com/swarm"


@pytest.fixture(scope="module")
def work(tmp_path_factory):
    path = tmp_path_factory.mktemp("release")
    yield path
    shutil.rmtree(path)


@pytest.fixture(scope="module")
def deb(work):
    """The package, made in the unpacked source archive while the command git fails."""
    if not (TOP / ".git").exists():
        pytest.skip("a source archive is made from a Git clone")
    source.unpack(source.write_archive(work), work / "source")
    (work / "bin").mkdir()
    (work / "bin/git").symlink_to("/bin/false")
    out = run(work / "source/deploy/package", "--build", BUILD, "--out", work,
              env=dict(os.environ, PATH=f"{work}/bin:{os.environ['PATH']}"))
    package = Deb(pathlib.Path(out.splitlines()[-1]))
    run("dpkg-deb", "--extract", package.path, work / "files")
    return package


@pytest.fixture(scope="module")
def linked():
    return libraries.read(BUILD)


@pytest.fixture(scope="module")
def key(work):
    return make_key(work / "key")


@pytest.fixture(scope="module")
def inputs(work, deb, linked):
    return [*work.glob("*.deb"), convert.write_rpm(deb, linked, work), work / "files/usr/bin/swarm"]


@pytest.fixture(scope="module")
def release(work, key, inputs):
    return assemble(work / "release", URL + "/", key, *inputs)


def test_source_archive_has_the_version_and_time_of_its_commit(work, deb):
    assert run(work / "source/.cmake/version") == run(TOP / ".cmake/version")
    assert deb.epoch == int(run("git", "-c", "safe.directory=*", "log", "-1", "--format=%ct", cwd=TOP))


def test_formula_names_the_source_archive_and_the_key(tmp_path):
    (tmp_path / "source").mkdir()
    (tmp_path / "source/swarm_1.2.tar.gz").write_text("abc")
    write_formula(tmp_path, "1.2", Origin(URL, b"key"))
    formula = (tmp_path / "client/swarm.rb").read_text()
    assert f'url "{URL}/source/swarm_1.2.tar.gz"' in formula and 'sha256 "ba7816bf8f01cfea' in formula
    path, old, new = re.search(r"""inreplace "(.*)", "(.*)", '(.*)'""", formula).groups()
    assert (TOP / path).read_text().count(old) == 1 and new == rf"{URL}\na2V5\n"


def test_changelog_describes_this_version_number(work, deb):
    text = gzip.decompress((work / "files/usr/share/doc/swarmd/changelog.gz").read_bytes()).decode()
    assert text.startswith(f"swarmd ({deb.version}) stable; urgency=medium\n\n  * Version {deb.version.split('+')[0]}")


@pytest.mark.parametrize("verifier", ["gpgv", "sqv"])
def test_signed_checksums_cover_every_file(release, verifier):
    run(verifier, "--keyring", "./swarm.gpg", "SHA256SUMS.sig", "SHA256SUMS", cwd=release)
    listed = {name: digest for digest, name in map(str.split, (release / "SHA256SUMS").read_text().splitlines())}
    assert listed == {name: digest for name, digest in checksums(release).items() if "SHA256SUMS" not in name}


def test_script_and_client_contain_the_url_and_the_public_key(release, deb):
    key = base64.b64encode((release / "swarm.gpg").read_bytes()).decode()
    assert re.findall(r'(?m)^RELEASE_(?:URL|KEY)="(.*?)"', (release / "install").read_text()) == [URL, key]
    client = release / f"client/swarm-linux-{platform.machine()}"
    assert f"{URL}\n{key}\n\0".encode() in client.read_bytes()
    assert deb.version in run(client, "--version")


def test_apt_downloads_the_packages(release, deb, tmp_path):
    r = apt_download(release, release / "swarm.gpg", deb.arch, tmp_path)
    assert (r.returncode, r.stderr) == (0, "")
    assert (tmp_path / deb.path.name).read_bytes() == deb.path.read_bytes()


@pytest.mark.parametrize("name, old, new, message", [
    ("pool/swarm-docker_*", b"100644", b"100600", "Hash Sum mismatch"),
    ("dists/stable/InRelease", b"Label: swarm", b"Label: other", "BAD|verification failed"),
])
def test_apt_refuses_a_changed_file(release, deb, tmp_path, name, old, new, message):
    (path,) = shutil.copytree(release / "apt", tmp_path / "apt").glob(name)
    path.write_bytes(path.read_bytes().replace(old, new, 1))
    r = apt_download(tmp_path, release / "swarm.gpg", deb.arch, tmp_path / "work")
    assert r.returncode != 0 and re.search(message, r.stdout + r.stderr)


def test_rpm_and_its_repository_are_signed(release, tmp_path):
    (package,) = release.glob("rpm/*.rpm")
    run("rpmkeys", "--dbpath", tmp_path, "--import", release / "swarm.asc")
    assert run("rpmkeys", "--dbpath", tmp_path, "--checksig", package).endswith("digests signatures OK\n")
    run("gpgv", "--keyring", release / "swarm.gpg", "repomd.xml.asc", "repomd.xml", cwd=release / "rpm/repodata")


@pytest.mark.parametrize("installed, unit, refused", [
    ("1.9.0+git1", "active", True), ("1.7.0+git1", "active", True), ("1.9.0+git1", "inactive", False),
    ("2.0.0+git1", "active", False), ("3.0.0", "active", False), (None, None, False),
])
def test_rpm_refuses_a_running_node_that_is_too_old(tmp_path, installed, unit, refused):
    script = run("rpmspec", "--query", "--queryformat=%{PREIN}", "--define=swarm_version 1", "--define=swarm_license X",
                 TOP / "deploy/releaselib/swarmd.spec")
    outputs = {"uname": "n1", "swarmd": f"swarmd {installed}", "systemctl": unit} if installed else {}
    for name, output in outputs.items():
        (tmp_path / name).write_text(f"#!/bin/sh\necho {output}\n")
        (tmp_path / name).chmod(0o755)
    r = subprocess.run(["/bin/sh", "-c", script], env={"PATH": tmp_path}, capture_output=True, text=True, timeout=10)
    message = ("swarmd: n1 runs a release before swarm 2.0, which does not work with 3.0: upgrade to 2.0 first, "
               "or stop swarm there, install 3.0 and reboot\n")
    assert (r.returncode, r.stderr) == ((1, message) if refused else (0, ""))


@pytest.mark.parametrize("installed, new, active, refused", [
    ("1.9.0+git1", "3.0.0", "true", True), ("1.9.0+git1", "3.0.0", "false", False),
    ("1.9.0+git1", "2.0.0+git1", "true", False), ("2.0.0+git1", "3.0.0", "true", False), ("", "3.0.0", "true", False),
])
def test_tarball_does_not_replace_a_running_node_that_is_too_old(installed, new, active, refused):
    functions = run("sed", "-n", "/^is_older()/p; /^check_running_release()/,/^}/p", TOP / "deploy/install")
    script = f'{functions}\ndie() {{ echo "$*"; exit 1; }}\nsystemctl() {{ {active}; }}\ncheck_running_release "$@"'
    r = subprocess.run(["/bin/sh", "-c", script, "-", installed, new], capture_output=True, text=True, timeout=10)
    assert (r.returncode, "upgrade to 2.0 first" in r.stdout, r.stderr) == (int(refused), refused, "")


def test_rpm_requires_the_shared_libraries_by_soname(release, linked, tmp_path):
    required = run("rpm", "--dbpath", tmp_path, "-qp", "--requires", *release.glob("rpm/*.rpm")).splitlines()
    assert {f"{row['file']}()(64bit)" for row in linked if row["linkage"] == "shared"} <= set(required)
    assert "libc.so.6(GLIBC_2.34)(64bit)" in required
    assert not [name for name in required if "CURL_" in name]


@pytest.mark.slow
def test_tarball_is_for_usr_local(work, deb):
    with tarfile.open(convert.write_tarball(deb, work)) as tar:
        unit = tar.extractfile(f"{deb.stem}/lib/systemd/system/swarmd.service").read().decode()
        names = {name.removeprefix(f"{deb.stem}/") for name in tar.getnames()}
    assert "\nExecStart=/usr/local/bin/swarmd\n" in unit
    assert {"bin/swarmd", "etc/swarm/swarmd.conf", "share/licenses/swarmd/LGPL-2.1"} <= names


def test_bill_of_materials_agrees_with_built_using(deb, linked):
    bom = json.loads(sbom.document(deb, [row for row in linked if libraries.in_package(row)]))
    components = {component["bom-ref"]: component for component in bom["components"]}
    uses = {entry["ref"]: entry["dependsOn"] for entry in bom["dependencies"]}
    assert {ref for refs in uses.values() for ref in refs} == set(components)
    assert "libc:static" in uses["swarm-shim"] and "libc:shared" in uses["swarmd"]
    contained = {f"{re.search('([^/]+)@', c['purl'])[1]} (= {c['version']})" for c in bom["components"] if "purl" in c}
    # The licence of libgcc does not require its source, so Built-Using omits it.
    assert {name for name in contained if not name.startswith("gcc")} == set(deb.fields["Built-Using"].split(", "))


def test_signing_again_gives_the_same_files(work, release, key, inputs):
    assert checksums(assemble(work / "again", URL, key, *reversed(inputs))) == checksums(release)


def test_invalid_arguments_leave_no_directory(work, release, deb, key, tmp_path):
    for option, value, message in [
        ("--url", "example.com", "invalid base URL"),
        ("--url", "https://example.com/$HOME", "invalid base URL"),
        ("--key", release / "swarm.gpg", "expected one secret key, found 0"),
        ("--key", make_key(work / "expired", expires="1d"), "has expired"),
        ("--key", work / "absent", "does not exist"),
        ("--out", release, "is not empty"),
        ("--from", release / "VERSION", "needs the Debian package"),
    ]:
        options = {"--url": URL, "--key": key, "--out": tmp_path / "out", "--from": deb.path, option: value}
        r = subprocess.run([TOP / "deploy/release", *(f"{name}={text}" for name, text in options.items())],
                           capture_output=True, text=True, timeout=300)
        assert r.returncode == 1 and message in r.stderr, r.stderr
        assert not list(tmp_path.iterdir())
