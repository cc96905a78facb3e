# SPDX-License-Identifier: Apache-2.0
"""The client alone, for macOS and without the extensions of Linux."""
import os
import pathlib
import re
import shutil
import subprocess
import sys

import pytest

from helpers.own_names import TOP
from helpers.third_party import BUILD, from_conda

ZIG = "zig=0.15.2"
LIBRARIES = ["libcurl", "libnghttp2", "libsodium", "openssl", "yaml", "zlib"]
# These are taken from Debian: the module of pkg-config, and its files in /usr/include.
IMPORTED = {"jansson": "jansson*.h", "libprotobuf-c": "protobuf-c", "libuv": "uv*", "nettle": "nettle",
            "libpcre2-8": "pcre2.h"}
LAB_TESTS = ["tests/integration/slow_ssh_logins.py", "tests/compat/test_cli_containers.py",
             "tests/compat/test_swarm_build.py"]
MACH_O_ARM64 = bytes.fromhex("cffaedfe 0c000001")


def run(*command, **env):
    subprocess.run(command, env=os.environ | env, cwd=TOP, stdin=subprocess.DEVNULL, timeout=1800, check=True)


def configure(folder, *options, **env):
    run("cmake", "-B", folder, "-G", "Ninja", "-DSWARM_CLIENT_ONLY=ON", "-DSWARM_WERROR=ON", "-DCMAKE_BUILD_TYPE=Debug",
        "-DCMAKE_C_FLAGS_DEBUG=-O0 -g0", "-DCMAKE_OPTIMIZE_DEPENDENCIES=ON", *options, **env)


def write_import_library(folder, module, headers):
    """Makes a library for macOS that has only the names of the symbols in Debian's."""
    def output(*command):
        return subprocess.check_output(command, text=True, timeout=60).strip()

    name = module.removeprefix("lib")
    include = folder / "include"
    include.mkdir(exist_ok=True)
    run("cp", "-rp", *pathlib.Path("/usr/include").glob(headers), include)
    symbols = output("nm", "--dynamic", "--defined-only", output("gcc", f"-print-file-name=lib{name}.so"))
    source = "".join(f"void {symbol}(void) {{}}\n" for symbol in re.findall(r" [BDRT] (\w+)", symbols))
    (folder / f"{name}.c").write_text(source)
    run(folder / "cc", "-shared", "-o", folder / f"lib{name}.dylib", folder / f"{name}.c")
    (folder / f"{module}.pc").write_text(
        f"Name: {module}\nDescription:\nVersion: {output('pkg-config', '--modversion', module)}\n"
        f"Cflags: -I{include}\nLibs: -L{folder} -l{name}\n")


def test_client_compiles_and_links_for_macos(monkeypatch):
    monkeypatch.setenv("CONDA_OVERRIDE_OSX", "13.0")
    zig = from_conda("zig", ZIG) + "/zig"
    prefix = os.path.dirname(from_conda("macos-libraries", "--platform", "osx-arm64", *LIBRARIES))
    folder = pathlib.Path(BUILD, "client-macos")
    folder.mkdir(exist_ok=True)
    for name, command in {"cc": "cc -target aarch64-macos.13.0 -fno-sanitize=undefined", "ar": "ar",
                          "ranlib": "ranlib"}.items():
        (folder / name).write_text(f'#!/bin/sh\nZIG_GLOBAL_CACHE_DIR="{folder}/cache" exec "{zig}" {command} "$@"\n')
        (folder / name).chmod(0o755)
    for module, headers in IMPORTED.items():
        write_import_library(folder, module, headers)
    # The files of pkg-config name a temporary directory, and libraries that only static linking needs.
    for file in pathlib.Path(prefix, "lib/pkgconfig").glob("*.pc"):
        lines = file.read_text().replace(f"{prefix}.new", prefix).splitlines(keepends=True)
        (folder / file.name).write_text("".join(line for line in lines if ".private:" not in line))
    configure(folder, "-DCMAKE_SYSTEM_NAME=Darwin", "-DCMAKE_SYSTEM_PROCESSOR=arm64", f"-DCMAKE_C_COMPILER={folder}/cc",
              f"-DCMAKE_AR={folder}/ar", f"-DCMAKE_RANLIB={folder}/ranlib", "-DCMAKE_INSTALL_NAME_TOOL=false",
              "-DSWARM_CCACHE=OFF", "-DCMAKE_CROSSCOMPILING_EMULATOR=true", PKG_CONFIG_LIBDIR=str(folder))
    run("ninja", "--quiet", "-k", "0", "-C", folder)  # all targets, as deploy/client builds them
    assert (folder / "bin/swarm").read_bytes().startswith(MACH_O_ARM64)


@pytest.fixture(scope="module")
def posix_build():
    folder = pathlib.Path(BUILD, "client-posix")
    configure(folder, "-DSWARM_GNU_SOURCE=OFF", "-DBUILD_TESTING=ON")
    run("ninja", "--quiet", "-k", "0", "-C", folder)
    return folder


def test_unit_tests_pass_without_gnu_source(posix_build):
    run("ctest", "--test-dir", posix_build, "-j", "2", "--output-on-failure", "--no-tests=error")


def test_lab_tests_pass_without_gnu_source(posix_build):
    programs = pathlib.Path(BUILD, "bin-posix")
    shutil.copytree(f"{BUILD}/bin", programs, dirs_exist_ok=True)
    shutil.copy(posix_build / "bin/swarm", programs)
    # Without a writable /tmp, the client needs an abstract socket of Linux.
    run(sys.executable, "-m", "pytest", "-q", "-n", "3", "--dist", "loadfile", *LAB_TESTS,
        "-k", "not needs_no_writable_directory", SWARM_BIN=str(programs))
