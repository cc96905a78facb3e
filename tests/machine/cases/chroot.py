# SPDX-License-Identifier: Apache-2.0
"""The package installs in a chroot without systemd, as in an image build, and swarmd starts at the next boot."""
from machine import same


def case(machines):
    m = machines.new()
    # Bind-mount the root file system and install into it, as an image builder would.
    m.sh("mkdir /mnt/root && mount --bind / /mnt/root && mount --bind /files /mnt/root/files && "
         "chroot /mnt/root apt-get install -y /files/swarmd.deb", 300)
    same(m.run("pgrep -x swarmd")[0], 1, "status of the search for a swarmd that runs")
    m.shut_down("reboot")
    m.boot()
    m.until("systemctl is-active swarmd && docker version")
