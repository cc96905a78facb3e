# SPDX-License-Identifier: Apache-2.0
"""Root and one group may use the API socket. The CLI tells other users which group that is."""
import grp
import os
import shutil
import socket
import subprocess

import pytest

from helpers import bare_machine
from helpers.cli import BIN
from helpers.own_names import own_folder

machine = bare_machine.machine  # a fixture

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="needs root")


def test_the_socket_belongs_to_the_group_of_the_option(machine, tmp_path):
    machine(options="--socket-group games --read-only-socket-group mail", until="swarm-netd connected")
    for file, group in (("swarm.sock", "games"), ("read-only.sock", "mail")):
        s = os.stat(tmp_path / "r" / file)
        assert (grp.getgrgid(s.st_gid).gr_name, s.st_mode & 0o777) == (group, 0o660)


def test_a_group_that_does_not_exist_is_an_error(machine):
    out = machine(options="--socket-group nobody-made-it")
    assert "can't start: socket-group: there is no group 'nobody-made-it'" in out


@pytest.mark.parametrize("group, advice", [
    ("games", "run the command as root, or as a member of the group games ("),
    ("root", "run the command as root\n"),
])
def test_permission_error_names_the_socket_group(group, advice):
    folder = own_folder("group")
    try:
        os.chmod(folder, 0o755)
        path = f"{folder}/sock"
        with socket.socket(socket.AF_UNIX) as s:
            s.bind(path)
            s.listen()
            os.chown(path, 0, grp.getgrnam(group).gr_gid)
            os.chmod(path, 0o660)
            shutil.copy(f"{BIN}/swarm", folder)  # other users may have no access to the build directory
            r = subprocess.run([f"{folder}/swarm", "-H", f"unix://{path}", "node", "ls"], user=65534, group=65534,
                               extra_groups=[], capture_output=True, text=True, timeout=30)
        assert r.returncode == 1 and advice in r.stderr, r.stderr
    finally:
        shutil.rmtree(folder)
