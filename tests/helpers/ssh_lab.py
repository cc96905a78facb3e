# SPDX-License-Identifier: Apache-2.0
"""Fixtures: a lab of empty machines that are reached over SSH."""
import re

import pytest

from helpers.empty_machines import Machines, built_version, make_package
from helpers.lab import make_lab, wait_for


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


def init_and_add_two_managers(lab, machines):
    def client(command):
        return machines.client(f"cd /mnt/share/current; {command}")

    output = client(f"swarm init --data-path-addr {lab.ip(1)} ann@{lab.ip(1)}")
    assert re.search(rf"^Swarm initialized: ann@{lab.ip(1)} \(\w+\) is a manager\.$", output, re.M), output
    assert 'The current context is now "192.168.150.1".' in output and "Not protected yet:" in output
    for i in (2, 3):
        output = client(f"swarm node add --manager ann@{lab.ip(i)}")
        assert re.search(rf"^Node node{i} \(\w+\) is a manager of the swarm\.$", output, re.M), output
    lab.images("web")
    client("swarm tag web:1 nginx; swarm service create --detach --name web --replicas 2 --publish 8081:80 nginx")
    wait_for("the page", lambda: "Hello" in client(f"curl -s http://{lab.ip(3)}:8081/ || true"))
    assert {name: n["Spec"]["Labels"] for name, n in nodes(lab).items()} == {
        f"node{i}": {"swarm.ssh": f"ann@{lab.ip(i)}"} for i in (1, 2, 3)}
    assert machines.client("swarm context show") == "192.168.150.1\n"
    assert machines.client("ls /tmp") == machines.sh(2, "ls /tmp") == ""
