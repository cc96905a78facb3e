# SPDX-License-Identifier: Apache-2.0
"""The scriptlets of the RPM package: an upgrade keeps the containers, and removal stops them but keeps the state.
RPM does not know the libraries that dpkg installed, so the dependencies are not checked."""
import other_formats
from machine import same


def case(machines):
    m = other_formats.boot(machines)
    m.sh("rpm --install --nodeps /files/swarmd.rpm", 300)
    other_formats.check_service_survives(m, "rpm --upgrade --nodeps /files/next.rpm")

    m.sh("rpm --erase swarmd", 300)
    m.until("! ps -eo comm | grep -E '^(swarm|httpd)'")
    same(m.sh("find /usr/bin /usr/share /usr/lib/systemd /etc/systemd -name 'swarm*'"), "", "files left")
    m.sh("test ! -L /run/docker.sock -a ! -e /var/lib/docker")

    m.sh("rpm --install --nodeps /files/swarmd.rpm", 300)
    same(m.answers(8081, 180), "hello\n")
