# SPDX-License-Identifier: Apache-2.0
"""The client from a release directory makes a swarm of Debian 12 and 13, which have two addresses each."""
import release_site as site
from machine import same


def case(machines):
    one, two = site.boot(machines)
    two.sh(f"{site.CLIENT} init --accept-host-key root@{site.FIRST}", 900)
    two.sh(f"{site.CLIENT} node add --accept-host-key root@{site.SECOND}", 900)
    same(one.sh("swarm info --format '{{.Swarm.NodeAddr}}'"), site.FIRST)
    for node in (one, two):
        same(node.sh("dpkg-query -W -f '${Version}' swarmd"), two.sh("cat /files/site/release/VERSION"))
    site.create_service(two, site.CLIENT)
    site.check_service(one, two)
