# SPDX-License-Identifier: Apache-2.0
"""deploy/install downloads from a release directory on the loopback interface, and refuses what its key has not signed.

These tests need no lab and install nothing on this machine. slow_release_install.py and tests/machine install nodes."""
import base64
import functools
import hashlib
import http.server
import os
import shutil
import subprocess
import threading
import types

import pytest

from helpers.empty_machines import ARCH, BIN, run
from helpers.releases import assemble, make_key

VERSION = "1.7.0+git1"
PACKAGE = f"apt/pool/swarmd_{VERSION}_{ARCH}.deb"
CLIENT = f"client/swarm-linux-{os.uname().machine}"
NOT_SIGNED = "SHA256SUMS has no valid signature of the release key"


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """Serves the same files as the releases "good" and "other", which have different keys."""
    root = tmp_path_factory.mktemp("site")
    (root / "tree/DEBIAN").mkdir(parents=True)
    (root / "tree/DEBIAN/control").write_text(f"Package: swarmd\nVersion: {VERSION}\nArchitecture: {ARCH}\n"
                                              "Maintainer: a <a@example.org>\nDescription: empty\n")
    run("dpkg-deb", "--build", root / "tree", root / "empty.deb")
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=root)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        url = f"http://127.0.0.1:{server.server_port}"
        for name in ("good", "other"):
            assemble(root / name, f"{url}/{name}", make_key(root / f"{name}.key"), root / "empty.deb", BIN / "swarm")
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield types.SimpleNamespace(root=root, url=url, good=root / "good", other=root / "other")
        server.shutdown()


def execute(*command, stdin=""):
    env = {"PATH": "/usr/bin:/bin", "DOCKER_HOST": "unix:///nonexistent", "DOCKER_CONFIG": "/nonexistent"}
    return subprocess.run(command, input=stdin, env=env, text=True, capture_output=True, timeout=300)


def script(site, *arguments):
    return execute("sh", "-s", "--", *arguments, stdin=(site.good / "install").read_text())


def check_package(site, name):
    key = base64.b64encode((site.good / "swarm.gpg").read_bytes())
    return script(site, "--step", "release-check", f"{site.url}/{name}", key)


def change_files(site, mirror):
    for name in (PACKAGE, CLIENT):
        with (mirror / name).open("ab") as file:
            file.write(b"\n")


def change_files_and_checksums(site, mirror):
    change_files(site, mirror)
    (mirror / "SHA256SUMS").write_text("".join(f"{hashlib.sha256((mirror / name).read_bytes()).hexdigest()}  {name}\n"
                                               for name in (PACKAGE, CLIENT)))


def sign_with_other_key(site, mirror):
    shutil.copytree(site.other, mirror, dirs_exist_ok=True)


def truncate_signature(site, mirror):
    (mirror / "SHA256SUMS.sig").write_bytes(b"")


def use_signature_of_other_file(site, mirror):
    shutil.copy(mirror / "apt/dists/stable/InRelease", mirror / "SHA256SUMS.sig")


def test_signed_package_and_client_are_accepted(site, tmp_path):
    assert check_package(site, "good").stdout.split() == [f"release={VERSION}"]
    done = script(site, "--client", "--bin-dir", tmp_path)
    assert done.returncode == 0, done.stderr
    assert (tmp_path / "swarm").read_bytes() == (site.good / CLIENT).read_bytes()
    assert f'export PATH="{tmp_path}:$PATH"' in done.stderr
    # It knows its release, so it gets as far as looking for the daemon.
    assert "/nonexistent" in execute(tmp_path / "swarm", "node", "upgrade", "--all").stderr


def test_client_in_its_usual_directory_gets_shell_completion(site, tmp_path):
    assert script(site, "--client", "--bin-dir", tmp_path / ".local/bin").returncode == 0
    for name in ("bash-completion/completions/swarm", "fish/vendor_completions.d/swarm.fish",
                 "zsh/site-functions/_swarm"):
        assert "__complete" in (tmp_path / ".local/share" / name).read_text()


@pytest.mark.parametrize("change, message", [
    (change_files, "does not match its signed checksum"), (change_files_and_checksums, NOT_SIGNED),
    (sign_with_other_key, NOT_SIGNED), (truncate_signature, NOT_SIGNED), (use_signature_of_other_file, NOT_SIGNED)])
def test_changed_release_is_refused(site, tmp_path, change, message):
    name = change.__name__
    change(site, shutil.copytree(site.good, site.root / name))
    client = script(site, "--client", "--bin-dir", tmp_path, "--release", f"{site.url}/{name}")
    for done in (client, check_package(site, name)):
        assert (done.returncode, done.stdout) == (1, "") and message in done.stderr, done.stderr
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize("key", ["swarm.gpg", "swarm.asc"])
def test_named_key_replaces_that_of_the_script(site, tmp_path, key):
    options = ("--client", "--bin-dir", tmp_path, "--release-key", site.other / key)
    assert NOT_SIGNED in script(site, *options).stderr
    assert script(site, *options, "--release", site.other).returncode == 0


def test_missing_directory_is_reported_as_unavailable(site):
    assert f"unavailable=cannot download {site.url}/absent/SHA256SUMS" in check_package(site, "absent").stdout


def test_client_refuses_invalid_release_options(site):
    def refusal(*options):
        done = execute(site.good / CLIENT, "node", "upgrade", *options)
        assert done.returncode == 1
        return done.stderr

    assert "is not an OpenPGP public key" in refusal("--release-key", site.root / "good.key")
    assert "needs the http:// or https:// URL" in refusal("--release", site.good)
    assert "a package cannot be used with --release" in refusal("--release", site.url, site.good / PACKAGE)


def test_url_with_a_password_is_refused_and_not_printed(site, tmp_path):
    option = ("--release", site.url.replace("//", "//ann:secret@") + "/good")
    for done in (script(site, "--client", "--bin-dir", tmp_path, *option),
                 execute(site.good / CLIENT, "node", "upgrade", *option)):
        assert done.returncode == 1 and "credentials" in done.stderr and "secret" not in done.stderr


def test_node_may_have_the_name_of_a_directory(site):
    done = execute("env", "--chdir", site.good, site.good / CLIENT, "node", "upgrade", "client")
    assert "/nonexistent" in done.stderr
