# SPDX-License-Identifier: Apache-2.0
"""Volumes on servers of NFS and SMB, for containers and for tasks. The servers are the kernel's, on the same machine."""
from machine import same
from machines import ADDRESS

SERVERS = f"""set -e
echo '{ADDRESS} files.test' >>/etc/hosts
mkdir -p -m 777 /srv/nfs /srv/cifs
exportfs -o rw,no_root_squash '*:/srv/nfs'
printf '[global]\\n[share]\\npath = /srv/cifs\\nread only = no\\n' >/etc/ksmbd/ksmbd.conf
useradd bob
ksmbd.adduser --add-user=bob --password=sesame
modprobe ksmbd
systemctl restart ksmbd"""
# folder on the server, options. Version 3 of NFS: 4 keeps its first clients waiting for 90 s
VOLUMES = {"nfs": "-o type=nfs -o device=:/srv/nfs -o o=addr=files.test,nfsvers=3,nolock",
           "cifs": "-o type=cifs -o device=//files.test/share -o o=username=bob,password=sesame"}


def case(machines):
    m = machines.node()
    m.sh("DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends nfs-kernel-server ksmbd-tools", 900)
    m.sh(SERVERS, 120)
    m.until("ss -ltn | grep ':445 '")
    for kind, options in VOLUMES.items():
        m.sh(f"docker volume create {options} {kind}")
        m.sh(f"docker run --rm -v {kind}:/d web:1 sh -c 'echo on {kind} >/d/index.html'", 120)
        same(m.sh(f"cat /srv/{kind}/index.html"), f"on {kind}")
        m.sh(f"docker service create -d --name {kind} -p 8081:80 --mount source={kind},target=/www web:1")
        same(m.answers(8081), f"on {kind}\n")
        machines.clean()
        m.until(f"docker volume rm {kind}")
        same(m.sh(f"cat /srv/{kind}/index.html"), f"on {kind}", "after the volume's removal")
    m.sh("docker volume create " + VOLUMES["cifs"].replace("sesame", "barley") + " closed")
    status, said = m.run("docker run --rm -v closed:/d web:1 true")
    assert status != 0 and "ermission denied" in said and "barley" not in said, said
    machines.end(m)
