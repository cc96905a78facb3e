# SPDX-License-Identifier: Apache-2.0
"""The client from a release directory upgrades Debian 12 and 13 from the previous release, and restarts no
container. It refuses a changed package and a wrong signature."""
import release_site as site
from helpers.earlier import PREVIOUS
from machine import same


def case(machines):
    one, two = site.boot(machines, machines.packages.earlier())
    two.sh(f"{site.CLIENT} init --package /files/debs --accept-host-key root@{site.FIRST}", 900)
    # The release is newer than the manager, so this machine gets the manager's package.
    two.sh(f"{site.CLIENT} node add --accept-host-key root@{site.SECOND}", 900)
    site.create_service(one, "swarm")
    site.check_service(one, two)
    containers = [node.sh(site.CONTAINERS) for node in (one, two)]

    upgrade = f"{site.CLIENT} node upgrade --all"
    site.check_refusals(two, upgrade)
    for node in (one, two):
        assert PREVIOUS[:7] in node.sh("swarmd --version")
    two.sh(upgrade, 1200)
    running = one.sh("swarm node ls --format '{{.EngineVersion}}' | sort -u")
    assert running and two.sh("cat /files/site/release/VERSION").startswith(running), running
    site.check_service(one, two)
    same([node.sh(site.CONTAINERS) for node in (one, two)], containers, "containers after the upgrade")
