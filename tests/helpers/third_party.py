# SPDX-License-Identifier: Apache-2.0
"""Finds the third-party clients that tests use, or installs them into the build directory from conda-forge and npm.

A client that cannot be installed fails the tests that need it. Without micromamba they are skipped, unless
SWARM_REQUIRE_CLIENTS is set."""
import fcntl
import json
import os
import platform
import re
import shutil
import subprocess

import pytest

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
BUILD = os.path.dirname(os.environ.get("SWARM_BIN", os.path.join(TOP, "build/bin")))
CACHE = os.path.join(BUILD, "clients")  # contains "bin" once the installation is complete
PLUGINS = ["/usr/local/lib/docker/cli-plugins", "/usr/local/libexec/docker/cli-plugins",
           "/usr/lib/docker/cli-plugins", "/usr/libexec/docker/cli-plugins"]
PACKAGES = {"docker": "docker-cli=29.5.2", "docker-buildx": "docker-buildx=0.34.1",
            "docker-compose": "docker-compose=5.5.1"}
OLDEST_PLUGINS = {"docker-buildx": (0, 19), "docker-compose": (2, 40)}
# conda-forge's buildx reports no version, and later versions of compose refuse to use bake with it.
TOOLS = ("act=0.2.87", "traefik=3.7.1", "docker-compose=2.40.1")
NODE = "nodejs=26.10.0"
NODE_MAJOR = 26  # as in tests/compat/npm/package.json
FAILED_INSTALLS: dict[str, str] = {}  # the error by directory name, so that only one test waits for a timeout


def said(*command):
    try:
        return subprocess.run(command, capture_output=True, text=True, timeout=20, check=False).stdout
    except OSError:
        return ""


def major(docker):
    number = said(docker, "--version").removeprefix("Docker version ").split(".")[0]
    return int(number) if number.isdigit() else 0


def plugin_version(path):
    """Returns the version of a CLI plugin, such as (0, 33); (0, 0) if it reports none; None if it is no plugin."""
    metadata = said(path, "docker-cli-plugin-metadata")
    if '"SchemaVersion"' not in metadata:
        return None
    return tuple(int(n) for n in re.findall(r"\d+", json.loads(metadata)["Version"])[:2]) or (0, 0)


def is_current(path):
    """True for a docker CLI or a CLI plugin that has the options that the tests use. Debian 13's are too old."""
    name = os.path.basename(path)
    if name == "docker":
        return major(path) >= 28
    version = plugin_version(path)
    return version is not None and (version == (0, 0) or version >= OLDEST_PLUGINS[name])


def find(name, is_right=is_current):
    for folder in [*PLUGINS, os.path.join(CACHE, "bin"), *os.environ["PATH"].split(":")]:
        path = os.path.join(folder, name)
        if os.access(path, os.X_OK) and is_right(path):
            return path
    return None


def old_client_is_missing(what, package):
    """Fails the test on Debian 12, which packages the client. Skips it on later systems, which do not."""
    if platform.freedesktop_os_release().get("VERSION_CODENAME") == "bookworm":
        pytest.fail(f"{what} is not installed: install Debian's package {package}", pytrace=False)
    pytest.skip(f"only Debian 12 packages {what}")


def find_compose_1():
    """Finds docker-compose 1, the Python program."""
    path = find("docker-compose", lambda p: "version 1." in said(p, "--version"))
    if path is None:
        old_client_is_missing("docker-compose 1.29", "docker-compose")
    return path


def find_version2():
    """Finds a docker CLI with a built-in BuildKit client, such as Debian 12's."""
    path = find("docker", lambda p: 18 <= major(p) < 23)
    if path is None:
        old_client_is_missing("docker 20.10", "docker.io")
    return path


def install(command, env):
    """Returns why the command failed, or None."""
    try:
        r = subprocess.run(command, env=env, timeout=600, text=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                           stderr=subprocess.STDOUT, check=False)
    except FileNotFoundError:
        return f"{command[0]} is not installed (see tests/README.md)"
    except subprocess.TimeoutExpired as e:
        return str(e)
    return f"{' '.join(command)}: exit status {r.returncode}\n{r.stdout[-2000:]}" if r.returncode != 0 else None


def installed(name, command, env=None):
    """A directory below the build directory, filled once by command(directory)."""
    folder = os.path.join(BUILD, name)
    with open(folder + ".lock", "w") as lock:  # tests run in parallel
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.exists(folder):
            new = folder + ".new"
            shutil.rmtree(new, ignore_errors=True)
            error = FAILED_INSTALLS.get(name) or install(command(new), env)
            if error:
                FAILED_INSTALLS[name] = error
                pytest.fail(f"cannot install {folder}: {error}", pytrace=False)
            os.rename(new, folder)
    return folder


def from_conda(name, *packages):
    """Installs packages from conda-forge and returns the directory with their programs."""
    if not (shutil.which("micromamba") or os.environ.get("SWARM_REQUIRE_CLIENTS") or os.path.exists(f"{BUILD}/{name}")):
        pytest.skip(f"needs micromamba to install {', '.join(packages)}")
    return installed(name, lambda new: ["micromamba", "create", "-y", "-p", new, "-c", "conda-forge",
                                        *packages]) + "/bin"


def node():
    """Returns the path of a Node.js that has npm: the host's if it is recent enough, otherwise conda-forge's."""
    def is_right(path):
        version = said(path, "--version").removeprefix("v").split(".")[0]
        return version.isdigit() and int(version) >= NODE_MAJOR and os.path.exists(os.path.dirname(path) + "/npm")

    return find("node", is_right) or from_conda("nodejs", NODE) + "/node"


def tool(name):
    """Returns the path of one of TOOLS."""
    return os.path.join(from_conda("tools", *TOOLS), name)


def node_clients():
    """Installs the packages of npm/package-lock.json and returns their node_modules directory."""
    env = dict(os.environ, PATH=os.path.dirname(node()) + os.pathsep + os.environ["PATH"])

    def command(new):
        shutil.copytree(os.path.join(TOP, "tests/compat/npm"), new)
        return ["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier", "--prefix", new]

    return installed("npm-clients", command, env) + "/node_modules"


def debian_root() -> str:
    """Returns the path of a tar archive with a minimal Debian, which is made once per build directory."""
    return str(installed("debian-base", lambda new: [os.path.join(TOP, "tests/compat/debian-base"), new])) + "/root.tar"


def client_env(lab, config, **more):
    """An environment that points at the lab's first node and has none of the user's Docker settings."""
    kept = {k: v for k, v in os.environ.items() if not k.startswith(("DOCKER_", "BUILDX_", "COMPOSE_"))}
    kept["PYTHONUNBUFFERED"] = "1"  # tests read the output of docker-compose 1 while it runs
    return {**kept, "DOCKER_CONFIG": config, "DOCKER_HOST": "unix://" + lab.sock(1), **more}


class Clients:
    """The docker CLI with its plugins and a private configuration directory."""
    def __init__(self, config, programs):
        self.docker, self.buildx, self.compose = (programs[name] for name in PACKAGES)
        self.config = config
        plugins = os.path.join(config, "cli-plugins")
        os.makedirs(plugins)
        os.symlink(self.compose, plugins + "/docker-compose")
        os.symlink(self.buildx, plugins + "/docker-buildx")

    def env(self, lab, **more):
        return client_env(lab, self.config, **more)

    def run(self, lab, *args, check=True, stdin="", timeout=60, **more):
        r = subprocess.run([self.docker, *args], env=self.env(lab, **more), capture_output=True, text=True,
                           timeout=timeout, input=stdin, check=False)
        if check and r.returncode != 0:
            raise AssertionError(f"docker {' '.join(args)}: exit {r.returncode}\n{r.stdout}{r.stderr}")
        return r

    def buildx_version(self):
        """Returns the version that buildx reports, such as (0, 33), or (0, 0) for builds that report none."""
        return plugin_version(self.buildx)


def find_clients(config, compose=None):
    """Returns Clients. compose optionally overrides the path of the compose plugin."""
    programs = {name: find(name) for name in PACKAGES}
    if None in programs.values():
        from_conda("clients", *PACKAGES.values())
        programs = {name: find(name) for name in PACKAGES}
    missing = [name for name, path in programs.items() if path is None]
    if missing:
        pytest.fail(f"conda-forge provided no current {', '.join(missing)}", pytrace=False)
    return Clients(str(config), {**programs, "docker-compose": compose or programs["docker-compose"]})
