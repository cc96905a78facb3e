# SPDX-License-Identifier: Apache-2.0
"""Which packages deploy/install asks for with --replication. It runs without a network, and apt is a mock."""
import pathlib
import subprocess

import pytest

INSTALL = pathlib.Path(__file__).resolve().parents[2] / "deploy/install"
MOCKS = {
    "uname": "echo 6.8.0-50-generic",
    "drbdsetup": "",
    "mke2fs": "",
    "modinfo": "test -e module",
    # The packages whose names match the last argument, which is a pattern.
    "dpkg-query": 'for p; do :; done; for n in $(cat installed); do case $n in $p) echo "installed $n" ;; esac; done',
    "apt-cache": 'for p; do :; done; grep -qx -- "$p" available',
    "apt-get": """[ "$1" = install ] || exit 0
                  for p; do :; done; [ ! -e offline ] && echo "$p" >>requested && touch module""",
}


def install(directory, system, installed, available, files=()):
    """Returns the requested packages and the output."""
    for name, script in MOCKS.items():
        (directory / name).write_text(f"#!/bin/sh\n{script}\n")
        (directory / name).chmod(0o755)
    contents = {"os-release": f"ID={system}\n", "installed": installed, "available": available + "\n", "requested": ""}
    for name, text in {**contents, **dict.fromkeys(files, "")}.items():
        (directory / name).write_text(text)
    script = 'mount --bind os-release /etc/os-release && PATH="$PWD:$PATH" sh "$0" --step install-replication'
    result = subprocess.run(["unshare", "--mount", "--net", "sh", "-c", script, INSTALL], cwd=directory, timeout=60,
                            check=True, capture_output=True, text=True)
    return (directory / "requested").read_text().split(), result.stdout + result.stderr


@pytest.mark.parametrize("kernel, meta", [("linux-image-virtual", "linux-image-extra-virtual"),
                                          ("linux-image-virtual-hwe-22.04", "linux-image-extra-virtual-hwe-22.04"),
                                          ("linux-image-aws", "linux-modules-extra-aws")])
def test_ubuntu_gets_the_modules_of_this_and_of_later_kernels(tmp_path, kernel, meta):
    requested, output = install(tmp_path, "ubuntu", f"{kernel} linux-image-6.8.0-50-generic", meta)
    assert requested == ["linux-modules-extra-6.8.0-50-generic", meta]
    assert "warning" not in output


def test_the_meta_package_is_added_to_a_machine_that_has_the_module(tmp_path):
    meta = "linux-image-extra-virtual"
    assert install(tmp_path, "ubuntu", "linux-image-virtual", meta, ["module"])[0] == [meta]
    assert install(tmp_path, "ubuntu", f"linux-image-virtual {meta}", meta, ["module"])[0] == []


def test_a_meta_package_that_cannot_be_installed_is_a_warning(tmp_path):
    meta = "linux-image-extra-virtual"
    _, output = install(tmp_path, "ubuntu", "linux-image-virtual", meta, ["module", "offline"])
    assert f"warning: apt-get could not install {meta}" in output


def test_a_kernel_without_a_meta_package_is_a_warning(tmp_path):
    assert "each later kernel needs" in install(tmp_path, "ubuntu", "linux-image-6.8.0-50-generic", "")[1]


def test_complete_kernels_need_nothing(tmp_path):
    assert install(tmp_path, "ubuntu", "linux-image-generic", "", ["module"]) == ([], "")
    assert install(tmp_path, "debian", "linux-image-amd64", "", ["module"]) == ([], "")
