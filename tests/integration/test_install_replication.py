# SPDX-License-Identifier: Apache-2.0
"""Which packages deploy/install asks for with --replication. It runs without a network, and apt is a mock."""
import pathlib
import subprocess

import pytest

INSTALL = pathlib.Path(__file__).resolve().parents[2] / "deploy/install"
OLD, NEW = "6.8.0-50-generic", "6.8.0-100-generic"
META = "linux-image-extra-virtual"
VIRTUAL = f"linux-image-virtual linux-image-{OLD}"
# Each line has a package and its dependencies.
ARCHIVE = f"""drbd-utils
linux-modules-extra-{NEW}
linux-image-virtual linux-image-{NEW}
{META} linux-image-{NEW} linux-modules-extra-{NEW} linux-firmware
"""
MOCKS = {
    "uname": "cat kernel",
    "mke2fs": "",
    "modinfo": 'test -e module-in-base-package || grep -qw "linux-modules-extra-$2" installed',
    # The packages whose names match the last argument, which is a pattern.
    "dpkg-query": 'for p; do :; done; for n in $(cat installed); do case $n in $p) echo "installed $n" ;; esac; done',
    "apt-cache": '! grep -Eq "^$2( |$)" archive || echo "  Candidate: 1"',
    # Like apt, it installs nothing if one of the names is unknown.
    "apt-get": """[ "$1" = install ] || exit 0
                  shift; names=$(printf '%s\\n' "$@" | grep -v ^-) all=""
                  for p in $names; do
                      all="$all $(grep -E "^$p( |$)" archive)" || { echo "E: Unable to locate package $p"; exit 100; }
                  done
                  if [ "$1" = --simulate ]; then printf 'Inst %s\\n' $all | sort -u; exit; fi
                  [ ! -e offline ] && echo $names >>requested && echo "$all" >>installed""",
}


def install(directory, installed, archive=ARCHIVE, files=("drbdsetup",), system="ubuntu", kernel=OLD, status=0):
    """Returns the packages of each call of apt-get, and the output."""
    for name, script in {**MOCKS, **dict.fromkeys(files, "")}.items():
        (directory / name).write_text(f"#!/bin/sh\n{script}\n")
        (directory / name).chmod(0o755)
    contents = {"os-release": f"ID={system}\n", "installed": installed, "archive": archive, "kernel": kernel + "\n",
                "requested": ""}
    for name, text in contents.items():
        (directory / name).write_text(text)
    script = """mount --bind os-release /etc/os-release && mount -t tmpfs none /usr/sbin &&
                PATH="$PWD:/usr/bin" sh "$0" --step install-replication"""
    result = subprocess.run(["unshare", "--mount", "--net", "sh", "-c", script, INSTALL], cwd=directory, timeout=60,
                            capture_output=True, text=True)
    assert result.returncode == status, result.stderr
    return (directory / "requested").read_text().splitlines(), result.stdout + result.stderr


@pytest.mark.parametrize("image, meta", [("linux-image-virtual", META),
                                         ("linux-image-virtual-hwe-22.04", "linux-image-extra-virtual-hwe-22.04"),
                                         ("linux-image-aws", "linux-modules-extra-aws")])
def test_ubuntu_gets_the_modules_of_this_and_of_later_kernels(tmp_path, image, meta):
    requested, output = install(tmp_path, f"{image} linux-image-{OLD}", f"{image}\n{meta}\nlinux-modules-extra-{OLD}\n")
    assert requested == [f"{image} {meta}", f"linux-modules-extra-{OLD}"]
    assert "warning" not in output


def test_a_kernel_that_the_archive_has_deleted_needs_only_a_reboot(tmp_path):
    requested, output = install(tmp_path, VIRTUAL, files=())
    assert requested == ["drbd-utils", f"linux-image-virtual {META}"]
    assert f"as dependencies linux-firmware linux-image-{NEW}" in output and "swarm node reboot" in output
    installed = (tmp_path / "installed").read_text()
    requested, output = install(tmp_path, installed)
    assert requested == [] and "swarm node reboot" in output
    assert install(tmp_path, installed, kernel=NEW) == ([], "")


def test_no_reboot_is_advised_if_no_kernel_has_the_module(tmp_path):
    _, output = install(tmp_path, VIRTUAL, archive="", status=1)
    assert f"Linux {OLD} has no module drbd" in output and "node reboot" not in output


def test_the_meta_package_is_added_to_a_machine_that_has_the_extra_modules(tmp_path):
    assert install(tmp_path, f"{VIRTUAL} linux-modules-extra-{OLD}")[0] == [f"linux-image-virtual {META}"]


def test_a_meta_package_that_cannot_be_installed_is_a_warning(tmp_path):
    _, output = install(tmp_path, f"{VIRTUAL} linux-modules-extra-{OLD}", files=("drbdsetup", "offline"))
    assert f"warning: apt-get could not install {META}" in output


def test_a_kernel_without_a_meta_package_gets_its_modules_and_a_warning(tmp_path):
    requested, output = install(tmp_path, f"linux-image-{OLD} linux-modules-extra-{OLD} linux-image-{NEW}")
    assert requested == [f"linux-modules-extra-{NEW}"] and "each later kernel needs" in output


def test_complete_kernels_need_nothing(tmp_path):
    assert install(tmp_path, f"linux-image-generic linux-modules-extra-{OLD}") == ([], "")
    assert install(tmp_path, VIRTUAL, files=["module-in-base-package"]) == ([], "")
    assert install(tmp_path, "linux-image-amd64", files=["module-in-base-package"], system="debian") == ([], "")


@pytest.mark.parametrize("kernel", ["5.14.0-503.14.1.el9_5.x86_64", "6.12.0-55.9.1.el10_0.x86_64"])
def test_nothing_is_installed_for_the_kernel_of_rhel(tmp_path, kernel):
    requested, output = install(tmp_path, "", files=(), system="rocky", kernel=kernel, status=1)
    assert requested == [] and "do not work with the kernel of RHEL" in output
