# SPDX-License-Identifier: Apache-2.0
"""Follows deploy/docs/tutorial.md on a laptop and five empty machines.

A lab has no DRBD, so the database has a local volume. No machine is lost; tests/machine covers that."""
import pytest

from helpers import tutorial_images
from helpers.empty_machines import BIN, Machines, built_version, make_package
from helpers.lab import make_lab
from helpers.releases import assemble, make_key
from helpers.snapshots import RestServer
from helpers.tutorial_steps import Reader, sections, substitute, web_server

pytestmark = pytest.mark.slow
LAPTOP = 6
TIMEOUT_S = 900  # a backup, a restore and the cleanup each handle five images with a Debian root
WITHOUT_DRBD = {"swarm init": "swarm init --without drbd", " --replicate": "",
                "book survives the loss of one machine": "book does not survive the loss of one machine"}
# The machines have no package source, but they see the host's HAProxy and restic.
PACKAGE = ("Package: $p\nStatus: install ok installed\nVersion: 1\nArchitecture: all\n"
           "Maintainer: none\nDescription: of the host\n")


@pytest.fixture
def machines(tmp_path):
    lab = make_lab("tutorial", LAPTOP, join=False, images=())
    try:
        made = Machines(lab, LAPTOP, tmp_path, TIMEOUT_S)
        for i in range(1, LAPTOP):
            made.trust(i)
            made.sh(i, "cd /var/lib/dpkg; "
                       f'for p in haproxy restic; do echo "{PACKAGE}" >>status; touch info/$p.list; done')
        made.client("rm /usr/local/bin/swarm")
        yield made
    finally:
        lab.down(TIMEOUT_S)


@pytest.fixture
def server(machines):
    lab, share = machines.lab, machines.share
    with web_server(f"swl-{lab.name}-{LAPTOP}", lab.ip(LAPTOP), 8000, share / "release") as made:
        assemble(share / "release", made.url, make_key(share / "signing-key"),
                 make_package(share / "built", built_version()), BIN / "swarm")
        yield made


@pytest.fixture
def repository(machines):
    with RestServer(machines.lab, machines.share / "repository", login="ann:secret") as made:
        yield made.url.replace("//", "//ann:secret@")


def test_the_tutorial_works_as_shown(machines, server, repository):
    values = {"release": server.url, "webhook": server.url + "/topic", "repository": repository}
    reader, steps = Reader(machines.client, values), sections()
    for section in range(1, 6):
        for step in steps[section]:
            reader.follow(substitute(step, WITHOUT_DRBD))
            if step.text.startswith("swarm init"):
                tutorial_images.load(machines)
    assert server.alerts
