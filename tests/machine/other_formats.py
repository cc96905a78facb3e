# SPDX-License-Identifier: Apache-2.0
"""What the cases "rpm" and "tarball" share."""
from pathlib import Path

from machine import Machine, same
from machines import Machines, start_swarm
from releaselib import convert
from releaselib.deb import Deb
from systems import PC, System

SYSTEM = System("rpm", "bookworm", "amd64", PC, "ttyS0", ("rpm",), (), "docker.io")
OLD_PROGRAMS = "ls -l /proc/[0-9]*/exe 2>/dev/null | grep 'swarm.*(deleted)' | grep -v swarm-shim"


def boot(machines: Machines) -> Machine:
    """Boots a VM without swarmd that has swarmd.tar.gz, swarmd.rpm and next.rpm (a higher version) in /files."""
    folder = Path(machines.folder)
    deb = Deb(Path(machines.packages.current("amd64")))
    more = {"swarmd.tar.gz": str(convert.write_tarball(deb, folder)),
            "swarmd.rpm": str(convert.write_rpm(deb, [], folder))}
    deb.version += ".1"
    more["next.rpm"] = str(convert.write_rpm(deb, [], folder))
    return machines.new(template=machines.template(SYSTEM, more))


def check_service_survives(m: Machine, upgrade: str) -> None:
    """Starts a service and runs the command `upgrade`, which must keep the container and the configuration."""
    same(m.sh("systemctl is-active swarmd; systemctl is-enabled swarmd"), "active\nenabled")
    start_swarm(m)
    m.sh("docker service create -d --name web -p 8081:80 web:1")
    m.answers(8081, 180)
    container = m.sh("docker ps -q --no-trunc")
    m.sh("echo 'log-level = info' >>/etc/swarm/swarmd.conf")

    m.sh(upgrade, 300)
    m.until(f"! {OLD_PROGRAMS}", 180)
    m.until("docker node ls | grep Leader", 180)
    same(m.answers(8081), "hello\n")
    same(m.sh("docker ps -q --no-trunc"), container, "containers")
    m.sh("systemctl is-enabled swarmd && grep -x 'log-level = info' /etc/swarm/swarmd.conf")
