# SPDX-License-Identifier: Apache-2.0
"""Builds the programs of earlier releases from the Git history."""
import fcntl
import os
import shutil
import subprocess

import pytest

from helpers.cli import BIN
from helpers.own_names import TOP

PREVIOUS = "3c3a91c9"  # 2.0
TOO_OLD = "7031de1b"  # 1.9, which does not work with this release
PROGRAMS = ("swarm", "swarmd", "swarm-manager", "swarm-netd", "swarm-shim", "swarm-unpack", "swarm-logger",
            "swarm-registry", "swarm-tls", "swarm-acme", "swarm-snapshot", "swarm-socket", "swarm-htpasswd")
CACHE = os.path.expanduser("~/.cache/swarm-releases")
TODAYS = BIN
# Without optimization or debug information, to save time. These releases rely on "= { 0 }" clearing a whole union,
# which GCC did by default before version 15.
OPTIONS = ("-G", "Ninja", "-DBUILD_TESTING=OFF", "-DCMAKE_BUILD_TYPE=Debug",
           "-DCMAKE_C_FLAGS_DEBUG=-O0 -fzero-init-padding-bits=unions",
           *(["-DCMAKE_C_COMPILER_LAUNCHER=ccache"] if shutil.which("ccache") else []))


def git(*args):
    return subprocess.run(["git", "-c", "safe.directory=*", *args], cwd=TOP, timeout=60, capture_output=True, text=True,
                          stdin=subprocess.DEVNULL)


def skip_without(commit):
    if git("cat-file", "-e", commit + "^{commit}").returncode != 0:
        pytest.skip(f"this clone has no history back to {commit}")


def compile_release(commit, source):
    """Clones and compiles a commit. Returns its bin folder."""
    def run(*command):
        r = subprocess.run(command, cwd=source, env=dict(os.environ, CCACHE_BASEDIR=source, CCACHE_NOHASHDIR="1"),
                           timeout=900, stdin=subprocess.DEVNULL, capture_output=True, text=True)
        assert r.returncode == 0, f"{' '.join(command)}: {r.stdout[-3000:]}{r.stderr[-3000:]}"
        return r.stdout

    git("clone", "--quiet", "--shared", "--no-checkout", TOP, source).check_returncode()
    run("git", "checkout", "--quiet", commit)
    run("cmake", "-S", ".", "-B", "build", *OPTIONS)
    targets = {line.partition(":")[0] for line in run("ninja", "-C", "build", "-t", "targets", "all").splitlines()}
    run("ninja", "-C", "build", *targets.intersection(PROGRAMS))
    return f"{source}/build/bin"


def cached_release(commit):
    """Returns CACHE/COMMIT/bin, which exists only once it is complete."""
    programs, source = f"{CACHE}/{commit}/bin", f"{CACHE}/{commit}/source"
    os.makedirs(f"{CACHE}/{commit}", exist_ok=True)
    with open(f"{CACHE}/{commit}/lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.exists(programs):
            shutil.rmtree(source, ignore_errors=True)  # left by a build that failed or was interrupted
            os.rename(compile_release(commit, source), programs)
            shutil.rmtree(source)
    return programs


def build(commit, folder):
    """Copies the programs of a commit to folder/bin and returns that path. They are compiled unless they are cached."""
    os.chmod(folder, 0o755)  # the manager's user must be able to execute them
    return shutil.copytree(cached_release(commit), os.path.join(folder, "bin"))
