# SPDX-License-Identifier: Apache-2.0
"""Fixtures: a lab of empty machines that are reached over SSH."""
import pathlib
import re

import pytest

from helpers.empty_machines import Machines, built_version, make_package
from helpers.lab import make_lab, wait_for
from helpers.manual import QUERY, commands, match
from helpers.own_names import TOP


@pytest.fixture(scope="module")
def lab(request):
    """Three machines and a laptop, unless the module sets MACHINES."""
    count = getattr(request.module, "MACHINES", 4)
    made = make_lab(f"ssh{count}", count, join=False, images=())
    made.count = count
    yield made
    made.down()


@pytest.fixture(scope="module")
def machines(lab, tmp_path_factory):
    made = Machines(lab, lab.count, tmp_path_factory.mktemp("share"))
    lab.sock = made.socket
    make_package(made.share / "current", built_version())
    made.trust(1, 2, 3)
    return made


def nodes(lab):
    return {n["Description"]["Hostname"]: n for n in lab.nodes()}


def five_commands_of_the_first_page(lab, machines):
    page = pathlib.Path(TOP, "deploy/docs/README.md").read_text()
    steps = commands(1, re.search(r"```console\n(.*?)\n```", page, re.S)[1].splitlines())
    assert [s.host for s in steps] == ["client"] * 5
    for s in steps:
        def output_matches():
            output = machines.client("cd /mnt/share/current; " + s.text + (" || true" if QUERY.match(s.text) else ""))
            assert match(s.lines, output, {}) is not None or not s.lines or QUERY.match(s.text), output
            return not s.lines or match(s.lines, output, {}) is not None

        if "nginx" in s.text:  # a lab has no registry
            lab.images("web")
            machines.client("swarm tag web:1 nginx")
        wait_for(s.text, output_matches)
    assert {name: n["Spec"]["Labels"] for name, n in nodes(lab).items()} == {
        f"node{i}": {"swarm.ssh": f"ann@{lab.ip(i)}"} for i in (1, 2, 3)}
    assert machines.client("swarm context show") == "192.168.150.1\n"
    assert machines.client("ls /tmp") == machines.sh(2, "ls /tmp") == ""
