# SPDX-License-Identifier: Apache-2.0
"""Boots a Debian 12 and a Debian 13 VM for the cases that install from a release directory.

The second VM serves three directories: "release"; "changed", whose .deb has one more byte; and "other-key", which is
intact but signed with another key. It also has the administrator's client."""
import os
import pathlib
import shutil
import tempfile

from files import TOP, run
from machine import Machine
from machines import Machines
from systems import DEBIAN_12, DEBIAN_13

FIRST, SECOND = "192.168.77.1", "192.168.77.2"
SITE = f"http://{SECOND}:8000"
INSTALL = f"curl -fsSL {SITE}/release/install | sh -s --"
CLIENT = "DOCKER_CONFIG=/root/client/config /root/client/swarm"
REFUSALS = {f"{SITE}/changed": "does not match its signed checksum", f"{SITE}/other-key": "has no valid signature"}
CONTAINERS = "swarm inspect -f '{{.Id}} {{.State.Pid}}' $(swarm ps -q)"

ASSEMBLE = """import pathlib, sys
from releaselib.convert import write_tarball
from releaselib.deb import Deb
from helpers.releases import assemble, make_key

work, deb, client = map(pathlib.Path, sys.argv[2:])
assemble(work / "site/release", sys.argv[1], make_key(work / "key1"), deb, client, write_tarball(Deb(deb), work))
assemble(work / "site/other-key", sys.argv[1], make_key(work / "key2"), deb)
"""


def make_site(machines: Machines) -> dict[str, str]:
    """Returns the paths of the site's files by their names in /files."""
    work = pathlib.Path(tempfile.mkdtemp(dir=machines.folder))
    run(f"{TOP}/tests/python", "-c", ASSEMBLE,
        f"{SITE}/release", str(work), machines.packages.current("amd64"), machines.packages.client())
    shutil.copytree(work / "site/release", work / "site/changed")
    (deb,) = work.glob("site/changed/apt/pool/swarmd_*.deb")
    deb.write_bytes(deb.read_bytes() + b"\n")
    return {str(path.relative_to(work)): str(path) for path in work.glob("site/**/*") if path.is_file()}


def boot(machines: Machines, *debs: str) -> tuple[Machine, Machine]:
    """Returns both VMs, without swarmd. The second one has the packages `debs` in /files/debs."""
    more = make_site(machines) | {f"debs/{os.path.basename(deb)}": deb for deb in debs}
    templates = machines.template(DEBIAN_12), machines.template(DEBIAN_13, more)
    one, two = machines.new(lan=1, template=templates[0]), machines.new(lan=2, template=templates[1])
    key = two.sh("mkdir -p /root/.ssh && cd /root/.ssh && ssh-keygen -qt ed25519 -N '' -f id_ed25519 && cat *.pub")
    for node in (one, two):
        node.connect_lan()
        node.sh(f"mkdir -p /root/.ssh && echo '{key}' >/root/.ssh/authorized_keys && systemctl start ssh")
    two.sh(f"systemd-run busybox httpd -f -p {SECOND}:8000 -h /files/site")
    one.until(f"curl -fsS {SITE}/release/VERSION")
    two.sh(f"{INSTALL} --client --bin-dir /root/client", 300)
    return one, two


def check_refusals(machine: Machine, command: str) -> None:
    """Checks that `command` fails with each of the two invalid directories."""
    for url, message in REFUSALS.items():
        status, output = machine.run(f"{command} --release {url}", 600)
        assert status == 1 and message in output, output


def create_service(machine: Machine, client: str) -> None:
    machine.sh(f"{client} load -i /files/web.tar", 120)
    machine.sh(f"{client} service create --detach --name web --mode global --init --publish 8081:80 web:1", 120)


def check_service(manager: Machine, worker: Machine) -> None:
    manager.until("swarm service ls | grep 2/2", 300)
    for node in (manager, worker):
        assert node.answers(8081, 120) == "hello\n"
