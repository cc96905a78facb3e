# SPDX-License-Identifier: Apache-2.0
"""One line installs the .deb on Debian 12 and the tarball on Debian 13. Both refuse a changed package and a wrong
signature, with gpgv and sqv. An upgrade of the tarball keeps the settings and containers, and it starts at boot."""
import release_site as site
from machine import same


def case(machines):
    one, two = site.boot(machines)
    two.sh("! command -v gpgv")
    for node in (one, two):
        site.check_refusals(node, site.INSTALL)
        node.sh("test ! -e /usr/bin/swarmd -a ! -e /var/cache/swarm -a ! -e /etc/swarm")
    one.sh(f"{site.INSTALL} --init -- --advertise-addr {site.FIRST}", 900)
    two.sh(f"echo {one.sh('swarm join-token --quiet worker')} >/run/token")
    two.sh(f"{site.INSTALL} --format tar --join {site.FIRST} --token-file /run/token", 900)
    site.create_service(one, "swarm")
    site.check_service(one, two)

    # Makes the installation look like an older one that had another program.
    two.sh("cd /usr/local/share/swarmd && echo 1.0 >version && echo /usr/local/bin/obsolete >>files"
           " && touch /usr/local/bin/obsolete && echo '# edited' >>/etc/swarm/swarmd.conf")
    containers = two.sh(site.CONTAINERS)
    two.sh(f"{site.INSTALL} && systemctl restart swarmd", 900)
    two.sh("test ! -e /usr/local/bin/obsolete -a ! -e /usr/bin/swarmd && grep edited /etc/swarm/swarmd.conf")
    same(two.sh(site.CONTAINERS), containers, "containers after the upgrade")
    two.shut_down("reboot")
    two.boot()
    two.until("swarm ps | grep web", 300)
    site.check_service(one, two)

    two.sh("systemctl disable --now swarmd swarm-node && xargs rm </usr/local/share/swarmd/files"
           " && rm -r /usr/local/share/swarmd", 300)
    two.until("! pgrep '^swarm'")
    one.sh("apt-get purge -y swarmd && test ! -e /etc/swarm", 900)
