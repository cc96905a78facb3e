# SPDX-License-Identifier: Apache-2.0
"""Signing keys and release directories for tests."""
import pathlib
import subprocess
import tempfile

TOP = pathlib.Path(__file__).resolve().parents[2]


def make_key(path, algorithm="ed25519", expires="never", created="20240101T000000"):
    """Writes a new secret key to a file and returns its path."""
    with tempfile.TemporaryDirectory(dir="/tmp") as home:
        gpg = ["gpg", "--homedir", home, "--batch", "--quiet", "--passphrase=", f"--faked-system-time={created}!"]
        try:
            subprocess.run([*gpg, "--quick-generate-key", "Test <test@example.org>", algorithm, "sign", expires],
                           check=True, timeout=300)
            subprocess.run([*gpg, "--output", path, "--export-secret-keys"], check=True, timeout=120)
        finally:
            subprocess.run(["gpgconf", "--homedir", home, "--kill", "gpg-agent"], check=True, timeout=120)
    return path


def assemble(out, url, key, *inputs):
    """Makes the release directory `out` from packages and clients that are already built, and returns its path."""
    subprocess.run([TOP / "deploy/release", "--url", url, "--key", key, "--out", out, "--from", *inputs],
                   check=True, timeout=300)
    return out
