# SPDX-License-Identifier: Apache-2.0
"""Builds the programs of earlier versions from the git history."""
import fcntl
import os
import shutil
import subprocess

from helpers.cli import BIN
from helpers.own_names import TOP

FIRST = "2f81214"  # has no standalone containers, autolock or certificate rotation
SECOND = "7a342ee"  # has feature level 2: no schedules, autoscaling, service history or alerts
THIRD = "17b1dbc"  # has feature level 7: no HTTPS, floating addresses or scheduled backups
FOURTH = "3719a298"  # has feature level 10
FIFTH = "23352ca7"  # has feature level 14
SIXTH = "7031de1b"  # has feature level 15, and opens every port without an address
COMMITS = (FIRST, SECOND, THIRD, FOURTH, FIFTH)  # the versions from which an upgrade is tested
WITH_CLIENT = (*COMMITS[3:], SIXTH)  # those whose client is built too
PROGRAMS = ("swarmd", "swarm-manager", "swarm-netd", "swarm-shim", "swarm-unpack", "swarm-logger", "swarm-registry",
            "swarm-tls", "swarm-acme", "swarm-snapshot", "swarm-socket", "swarm-htpasswd")
CACHE = os.path.expanduser("~/.cache/swarm-releases")
TODAYS = BIN
FLOATING_ADDRESS = "192.168.150.100"


def git(*args):
    return subprocess.run(["git", "-c", "safe.directory=*", *args], cwd=TOP, timeout=60, capture_output=True, text=True,
                          stdin=subprocess.DEVNULL)


def compile_release(commit, source):
    """Clones and compiles a commit, without optimization or debug information to save time. Returns its bin folder."""
    def run(*command):
        r = subprocess.run(command, cwd=source, env=dict(os.environ, CCACHE_BASEDIR=source, CCACHE_NOHASHDIR="1"),
                           timeout=900, stdin=subprocess.DEVNULL, capture_output=True, text=True)
        assert r.returncode == 0, f"{' '.join(command)}: {r.stdout[-3000:]}{r.stderr[-3000:]}"
        return r.stdout

    ccache = ["-DCMAKE_C_COMPILER_LAUNCHER=ccache"] if shutil.which("ccache") else []
    git("clone", "--quiet", "--shared", "--no-checkout", TOP, source).check_returncode()
    run("git", "checkout", "--quiet", commit)
    run("cmake", "-S", ".", "-B", "build", "-G", "Ninja", "-DCMAKE_BUILD_TYPE=Debug", "-DCMAKE_C_FLAGS_DEBUG=-O0",
        "-DBUILD_TESTING=OFF", *ccache)
    targets = {line.partition(":")[0] for line in run("ninja", "-C", "build", "-t", "targets", "all").splitlines()}
    run("ninja", "-C", "build", *targets.intersection(PROGRAMS), *(["swarm"] if commit in WITH_CLIENT else []))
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
