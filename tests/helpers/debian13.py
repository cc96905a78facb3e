# SPDX-License-Identifier: Apache-2.0
"""Programs of Debian 13 for tests on any Debian release. Their packages are unpacked into a cache, not installed.

    debian13.py NAME     prints the program's path
"""
import fcntl
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

CACHE = Path("/var/cache/swarm-debian13-programs")  # other users must be able to run them
SOURCE = "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/debian trixie main\n"
PACKAGES = ["haproxy", "restic", "pebble"]
PROGRAMS = {"haproxy": "usr/sbin", "restic": "usr/bin", "pebble": "usr/bin", "pebble-challtestsrv": "usr/bin"}


def run(*argv):
    r = subprocess.run(list(map(str, argv)), capture_output=True, text=True, timeout=600, stdin=subprocess.DEVNULL)
    assert r.returncode == 0, f"{argv}: {r.stdout}{r.stderr}"
    return r.stdout.strip()


def download(work, packages, sources=SOURCE):
    """Uses a private, empty apt state, so that all dependencies are downloaded too."""
    for folder in "lists/partial", "archives/partial", "none":
        (work / folder).mkdir(parents=True)
    (work / "status").touch()
    (work / "sources.list").write_text(sources)
    options = {"Dir::State": work, "Dir::State::status": work / "status", "Dir::Cache": work,
               "Dir::Etc::SourceList": work / "sources.list", "Dir::Etc::SourceParts": work / "none",
               "Acquire::Languages": "none"}
    apt = ["apt-get", "-qq", *(f"-o{k}={v}" for k, v in options.items())]
    work.chmod(0o755)
    run(*apt, "update")
    run(*apt, "install", "--download-only", "--no-install-recommends", *packages)
    return (work / "archives").glob("*.deb")


def use_own_libraries(root, executable):
    libraries = next(root.glob("usr/lib/*/libc.so.6")).parent
    loader = libraries / os.path.basename(run("patchelf", "--print-interpreter", executable))
    run("patchelf", "--set-interpreter", loader, "--force-rpath", "--set-rpath", libraries, executable)


def unpacked(folder, packages, executable):
    """The cache's folder with these packages. `executable` is changed to use Debian 13's loader and libraries."""
    CACHE.mkdir(exist_ok=True)
    root, done = CACHE / folder, CACHE / "+".join(packages)
    with open(CACHE / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not done.exists():
            shutil.rmtree(root, ignore_errors=True)
            with tempfile.TemporaryDirectory() as work:
                for package in download(Path(work), packages):
                    run("dpkg-deb", "-x", package, root)
            use_own_libraries(root, (root / executable).resolve())
            done.touch()
    return root


def program(name):
    """The path of one of PROGRAMS. The first call downloads them all. The Go programs run with any recent libc."""
    return str(unpacked("root", PACKAGES, "usr/sbin/haproxy") / PROGRAMS[name] / name)


def ansible():
    """The folder with python3 and ansible-playbook. Debian 12's Ansible lacks docker_compose_v2."""
    return unpacked("ansible", ["ansible", "python3-docker", "python3-jsondiff"], "usr/bin/python3") / "usr/bin"


if __name__ == "__main__":
    print(program(sys.argv[1]))
