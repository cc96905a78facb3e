# SPDX-License-Identifier: Apache-2.0
"""deploy/toolchain and the scripts that call it, with mocks of the tools and of the package managers."""
import pathlib
import re
import shutil
import subprocess

import pytest

from helpers.own_names import TOP

OLD_GCC = f'[ "$1" != --version ] || exec echo gcc 15.2.0\nexec {shutil.which("gcc")} -U__GNUC__ -D__GNUC__=15 "$@"'


class Mocks:
    """A directory at the front of the PATH, in which the package managers only record their calls."""

    def __init__(self, folder):
        self.folder, self.calls = folder, folder / "calls"
        self.calls.touch()
        for name in ("apt-get", "sudo", "micromamba"):
            self.add(name, f'echo {name} "$@" >>{self.calls}; exit 1')

    def add(self, name, script):
        (self.folder / name).write_text(f"#!/bin/sh\n{script}\n")
        (self.folder / name).chmod(0o755)

    def run(self, script, *args, **env):
        return subprocess.run([f"{TOP}/deploy/{script}", *args], capture_output=True, text=True, timeout=60,
                              env={"PATH": f"{self.folder}:/usr/local/bin:/usr/sbin:/usr/bin", **env})


@pytest.fixture
def mocks(tmp_path):
    made = Mocks(tmp_path)
    for name in ("cc", "cmake"):
        made.add(name, f'exec {shutil.which(name)} "$@"')
    return made


def test_versions_are_those_that_cmake_requires():
    cmake, gcc = re.search(r"CMAKE=(\S+) GCC=(\d+)", pathlib.Path(TOP, "deploy/toolchain").read_text()).groups()
    assert f"cmake_minimum_required(VERSION {cmake})" in pathlib.Path(TOP, "CMakeLists.txt").read_text()
    assert f"GCC {gcc}," in pathlib.Path(TOP, ".cmake/SwarmOptions.cmake").read_text()


@pytest.mark.parametrize("version, status", [("3.31.6", 1), ("4.3.9", 1), ("", 1), ("4.4.0", 0), ("4.10.1", 0),
                                             ("10.0.0-rc1", 0)])
def test_versions_of_cmake_are_compared_as_numbers(mocks, version, status):
    mocks.add("cmake", f"echo cmake version {version}")
    assert mocks.run("toolchain", "check").returncode == status


def test_compiler_is_taken_from_cc(mocks):
    mocks.add("cc", OLD_GCC)
    assert mocks.run("toolchain", "check", CC="clang-22 -O1").returncode == 0
    assert "but absent is not on the PATH" in mocks.run("toolchain", "check", CC="absent").stderr


@pytest.mark.parametrize("command", ["client", "package", "packages build", "quickstart"])
def test_old_tools_are_refused_before_anything_is_installed(mocks, command):
    mocks.add("cmake", "echo cmake version 3.25.1")
    mocks.add("cc", OLD_GCC)
    r = mocks.run(*command.split(), SUDO_USER="ann")
    assert r.returncode == 1 and mocks.calls.read_text() == ""
    assert r.stderr.splitlines()[1:3] == [f"  CMake 4.4 or later, but {mocks.folder}/cmake is cmake version 3.25.1",
                                          f"  GCC 16 or Clang 19 or later, but {mocks.folder}/cc is gcc 15.2.0"]
    assert "deploy/toolchain install" in r.stderr and "sudo has its own PATH" in r.stderr


def test_current_tools_are_not_installed_again(mocks):
    assert mocks.run("toolchain", "install").returncode == 0 and mocks.calls.read_text() == ""


@pytest.mark.parametrize("old", [False, True])
def test_client_takes_llvm_from_homebrew_only_for_an_old_compiler(mocks, old):
    mocks.add("uname", "echo Darwin")
    mocks.add("brew", f'[ "$1" != --prefix ] || exec echo {mocks.folder}; echo brew "$@" >>{mocks.calls}')
    mocks.add("cmake", 'echo cmake version 4.4.0; [ "$1" != --build ] || { echo "CC=$CC"; exit 1; }')
    (mocks.folder / "bin").mkdir()
    mocks.add("bin/clang", 'exec clang-22 "$@"')
    if old:
        mocks.add("cc", "exit 1")
    assert mocks.run("client").stdout.endswith(f"CC={mocks.folder}/bin/clang\n" if old else "CC=\n")
    assert ("llvm" in mocks.calls.read_text()) == old
