# SPDX-License-Identifier: Apache-2.0
"""From a clone of the last commit to the five commands, as in the README.

The machines have this computer's Debian packages, CMake and compiler. To get results from its ccache, they compile with
the options of tests/run."""
import io
import os
import shutil
import tarfile

import pytest

from helpers import five_commands, ssh_lab
from helpers.empty_machines import ARCH, PASSWORD, Machines, Terminal, run
from helpers.lab import wait_for
from helpers.own_names import TOP

lab = ssh_lab.lab  # fixture
# ccache hashes the locale, and paths relative to the build directory, which is the fourth argument.
LOCALE = " ".join(f"{name}={value}" for name, value in os.environ.items() if name.startswith(("LANG", "LC_")))
TOOLS = {name: "/mnt/base" + os.path.realpath(shutil.which(name)) for name in ("cc", "cmake")}
CMAKE = f"""#!/bin/sh
[ ! -e /run/slow-cmake ] || [ "$1" = --version ] ||
    exec flock /run/slow-cmake sh -c 'echo cmake is running; sleep 100; exit 1'
if [ "$1" = -S ]; then
    mkdir -p "$2/build" && ln -sfn . "$4"
    set -- "$@" -B "$2/build" -DSWARM_WERROR=ON -DCMAKE_C_FLAGS_RELWITHDEBINFO=-O2
fi
exec env -u LC_ALL {LOCALE} {TOOLS["cmake"]} "$@"
"""


@pytest.fixture(scope="module")
def machines(lab, tmp_path_factory):
    made = Machines(lab, 4, tmp_path_factory.mktemp("share"), timeout=1800)
    lab.sock = made.socket
    made.trust(1, 2, 3)
    run("git", "clone", "--quiet", TOP, made.share / "my clone")
    (made.share / "cmake").write_text(CMAKE)
    cache = run("ccache", "--get-config", "cache_dir", text=True).strip()
    for node in (1, 2, 3, 4):
        # Both changes of mounts expose parts of the throwaway root, so nothing is written to this computer's.
        made.sh(node, f"""umount /var/lib/dpkg; mkdir /mnt/base; mount --bind / /mnt/base
            echo 'cache_dir = /mnt/base{cache}' >/etc/ccache.conf
            install /mnt/share/cmake /usr/local/bin; ln -s {TOOLS["cc"]} /usr/local/bin/cc
            {five_commands.USE_NAME_SERVER}""")
    made.client("rm /usr/local/bin/swarm")
    made.sh(1, """chown ann /home/ann; chown bob /home/bob
        mkdir /home/ann/.ssh; echo 'printf Welcome' >/home/ann/.ssh/rc""")
    return made


def in_clone(machines, command, status=0):
    output = machines.client(f"cd '/mnt/share/my clone'; {command}", status)
    assert machines.client("ls /tmp") == machines.sh(1, "find /home -name 'swarm-build-*'") == ""
    return output


def test_failures_are_explained_and_leave_nothing(lab, machines):
    assert "cannot copy the source" in in_clone(machines, f"deploy/package --on ann@{lab.ip(1)}:23", 1)
    assert "password is required" in in_clone(machines, f"deploy/package --on bob@{lab.ip(1)}", 1)


def test_machine_with_debians_compiler_is_refused_before_anything_is_installed(lab, machines):
    machines.sh(1, "mv /usr/local/bin/cc /usr/local/cc")
    try:
        output = in_clone(machines, f"deploy/package --on ann@{lab.ip(1)}", 1)
    finally:
        machines.sh(1, "mv /usr/local/cc /usr/local/bin/cc")
    assert "GCC 16" in output and "deploy/toolchain install" in output and "installing:" not in output


@pytest.mark.parametrize("user, end", [("bob", "ctrl-c"), ("bob", "disconnect"), ("root", "disconnect")])
def test_interrupted_build_ends_and_leaves_nothing(lab, machines, user, end):
    machines.sh(1, "touch /run/slow-cmake")
    try:
        terminal = Terminal(machines, f"'/mnt/share/my clone/deploy/package' --on {user}@{lab.ip(1)}")
        if user == "bob":
            terminal.expect("password for bob: ", PASSWORD)
        terminal.expect("cmake is running", "\x03" if end == "ctrl-c" else None)
        if end == "disconnect":
            machines.client("ssh -S /tmp/swarm-build-*/control -Oexit unused")
        assert terminal.close() != 0 and PASSWORD not in terminal.text
        machines.sh(1, "flock --timeout 20 /run/slow-cmake true")
        wait_for("the source to be removed", lambda: "swarm-build-" not in machines.sh(1, "ls /root /home/bob"))
    finally:
        machines.sh(1, "rm /run/slow-cmake")


def test_client_is_built_and_names_the_command_for_the_package(lab, machines):
    assert in_clone(machines, "deploy/client").endswith("installed the client as /usr/local/bin/swarm\n")
    assert "deploy/package --on" in machines.client(f"swarm init ann@{lab.ip(2)}", 1)


def test_package_is_built_over_ssh(lab, machines):
    version = in_clone(machines, ".cmake/version").strip()
    output = in_clone(machines, f"deploy/package --on ann@{lab.ip(1)}")
    assert output.splitlines()[-1] == f"/root/.cache/swarm/packages/swarmd_{version}_{ARCH}.deb"


def test_five_commands_use_that_package(lab, machines):
    with five_commands.Scenario(lab, machines.client, machines.share / "project", "/mnt/share/project", 60) as scenario:
        scenario.start_servers()
        scenario.write_project(shutil.which("busybox"))
        assert "using /root/.cache/swarm/packages/" in scenario.init()
        scenario.use_the_cluster()


def test_context_from_bsdtar_with_attributes_of_macos_is_built(machines):
    text = b"FROM scratch\nCOPY . /\n"
    entry = tarfile.TarInfo("dockerfile")  # on a file system that ignores case, this name goes unnoticed
    entry.size, entry.pax_headers = len(text), {"SCHILY.xattr.com.apple.provenance": "x"}
    with tarfile.open(machines.share / "context.tar", "w") as archive:
        archive.addfile(entry, io.BytesIO(text))
    for buildkit in (0, 1):
        assert "sha256:" in machines.client(
            f"bsdtar -czf - @/mnt/share/context.tar | DOCKER_BUILDKIT={buildkit} swarm build -q -")
