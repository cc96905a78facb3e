# SPDX-License-Identifier: Apache-2.0
"""The commands "init HOST" and "node add" on empty machines, with a real sshd, sudo and apt.

slow_ssh_install.py continues with the failures, deploy/install and "node upgrade"."""
import re

import pytest

from helpers import ssh_lab
from helpers.lab import wait_for
from helpers.steps import step

pytestmark = pytest.mark.slow

lab, machines = ssh_lab.lab, ssh_lab.machines  # fixtures


@step()
def test_init_and_node_add_form_a_swarm(lab, machines):
    ssh_lab.init_and_add_two_managers(lab, machines)


@step(test_init_and_node_add_form_a_swarm)
def test_stack_deploy_builds_a_project_of_the_laptop_for_all_nodes(lab, machines):
    project = machines.share / "project"
    project.mkdir()
    (project / "Dockerfile").write_text("FROM web:1\nCOPY note /\nENV NAME=laptop\n")
    (project / "note").write_text("from the laptop\n")
    (project / "compose.yaml").write_text("services:\n  web:\n    build: .\n    deploy: {mode: global}\n"
                                          "    ports: [{target: 80, published: 8085, mode: host}]\n")
    machines.client("cp -r /mnt/share/project .; cd project; swarm stack deploy --build -c compose.yaml site")
    lab.wait_running("site_web", 3)
    for node in (1, 2, 3):
        wait_for(f"the page on node{node}", lambda n=node: "Hello laptop" in (lab.get(n, 8085) or ""))
    machines.client("swarm stack rm site; rm -r project")


@step(test_init_and_node_add_form_a_swarm)
def test_node_add_gives_the_user_access_only_with_the_manager_option(lab, machines):
    listing = f"swarm -H ssh://ann@{lab.ip(3)}/run/swarm/swarm.sock node ls"
    add = f"swarm node add ann@{lab.ip(3)}"
    machines.sh(3, "gpasswd --members '' swarm-users; ln -s /bin/false /usr/local/bin/usermod")
    assert "warning: cannot add ann" in machines.client(f"{add} --manager")
    machines.sh(3, "rm /usr/local/bin/usermod")
    machines.client(add)
    assert "permission denied" in machines.client(listing, status=1)
    assert "added ann to the group swarm-users" in machines.client(f"{add} --manager")
    assert "node1" in machines.client(listing)


@step(test_init_and_node_add_form_a_swarm)
def test_node_add_installs_haproxy_on_a_manager_of_a_swarm_with_https(lab, machines):
    """The machine's own HAProxy is moved into a package, which a local repository offers only later."""
    machines.sh(2, """mkdir -p /tmp/repo/p/DEBIAN /tmp/repo/p/usr/sbin; cd /tmp/repo; mv /usr/sbin/haproxy p/usr/sbin
        printf '%s: %s\\n' Package haproxy Version 2.6 Architecture all Maintainer x Description x >p/DEBIAN/control
        dpkg-deb -Znone --build p p.deb
        printf '%s: %s\\n' Filename ./p.deb Size $(stat -c %s p.deb) SHA256 $(sha256sum p.deb | cut -c -64) |
            cat p/DEBIAN/control - >Packages""")
    add = f"cd /mnt/share/current; swarm node add --manager ann@{lab.ip(2)}"
    machines.client("swarm https enable")
    wait_for("its record", lambda: "node2: HAProxy is not installed" in machines.client("swarm node promote node2"))
    assert re.search("WARNING: .*could not install haproxy", machines.client(add))
    machines.sh(2, "echo 'deb [trusted=yes] file:/tmp/repo ./' >/etc/apt/sources.list")
    assert "installing haproxy" in machines.client(add)
    wait_for("its proxy", lambda: re.search("node2 +serving", machines.client("swarm https status")), 60)
    machines.client("swarm https disable")


@pytest.mark.parametrize("name, program, prints, status, message", [
    ("haproxy", "haproxy", "HAProxy version 2.4.24-0ubuntu0.22.04.1 2023/10/31", 0,
     "warning: haproxy 2.4.24 is too old for HTTPS"),
    ("haproxy", "haproxy", "HAProxy version 2.6.0 2022/05/31", 0, ""),
    ("restic", "restic", "restic 0.9.6 compiled with go1.18.1", 0, "warning: restic 0.9.6 is too old for backups"),
    ("restic", "restic", "restic 0.14.0 compiled with go1.19.8", 0, ""),
    ("replication", "uname", "5.15.0-91-generic", 1, "error: Linux 5.15.0-91-generic is too old"),
])
def test_script_reports_versions_that_are_too_old(machines, name, program, prints, status, message):
    output = machines.sh(1, f"""cd $(mktemp -d -p .); printf '#!/bin/sh\\necho {prints}\\n' >{program}; chmod +x *
        PATH=$PWD:$PATH sh /mnt/share/install --step install-{name}""", status)
    assert output.rpartition(": ")[0] == message
