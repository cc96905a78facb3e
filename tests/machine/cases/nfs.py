# SPDX-License-Identifier: Apache-2.0
"""A volume on the VM's own kernel NFS server. It uses NFSv3, because NFSv4 makes its first clients wait."""
import remote_volume
from machines import ADDRESS


def case(machines):
    m = machines.node()
    m.sh("DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends nfs-kernel-server", 900)
    m.sh(f"echo '{ADDRESS} files.test' >>/etc/hosts && mkdir /srv/nfs && exportfs -o rw,no_root_squash '*:/srv/nfs'")
    remote_volume.use(machines, "-o type=nfs -o device=:/srv/nfs -o o=addr=files.test,nfsvers=3,nolock",
                      lambda: m.sh("cat /srv/nfs/index.html"))
    machines.end(m)
