# SPDX-License-Identifier: Apache-2.0
"""Signing keys and release directories for tests."""
import hashlib
import os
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


def run(*argv, **options):
    """Returns the standard output of a command that must succeed."""
    r = subprocess.run(argv, capture_output=True, text=True, **{"timeout": 600, **options})
    assert r.returncode == 0, r.stdout[-4000:] + r.stderr[-4000:]
    return r.stdout


def checksums(release):
    """Maps the relative path of each file in a directory to its SHA-256 checksum."""
    return {str(path.relative_to(release)): hashlib.sha256(path.read_bytes()).hexdigest()
            for path in release.rglob("*") if path.is_file()}


def apt_download(release, keyring, arch, work):
    """Lets apt download the packages of a release into the new directory `work`, without this machine's settings."""
    for name in ("etc/apt/apt.conf.d", "etc/apt/preferences.d", "var/lib/apt/lists/partial", "var/cache/apt"):
        (work / name).mkdir(parents=True)
    (work / "etc/apt/sources.list").write_text(f"deb [signed-by={keyring}] copy:{release}/apt stable main\n")
    (work / "apt.conf").write_text(f'Dir "{work}"; Dir::State::status "/dev/null"; APT::Sandbox::User "root";\n'
                                   f'APT::Architecture "{arch}"; APT::Architectures "{arch}";\n')
    return subprocess.run("apt-get update && apt-get download swarmd swarm-docker", shell=True, cwd=work, text=True,
                          env=dict(os.environ, APT_CONFIG=work / "apt.conf", LC_ALL="C"), capture_output=True,
                          timeout=300)
