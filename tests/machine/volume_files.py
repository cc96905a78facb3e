# SPDX-License-Identifier: Apache-2.0
"""The contents of the volumes that the cases volume_backup and volume_move copy."""
from machine import Machine

FILL = """mkdir -p files/small && cd files && head -c 24M /dev/urandom >large
truncate -s 4M sparse && echo end >>sparse
for n in {1..100}; do echo $n >small/$n; done
ln small/1 hard && ln -s large link && mkfifo fifo && chown 999:998 large && chmod 4750 large"""
LISTING = r"""find files -printf '%p %y %m %U:%G %n %T@ %l\n' | sort && find files -type f | sort | xargs cksum"""


def fill(m: Machine, volume: str) -> None:
    """Creates the directory "files" in a volume of this VM, without syncing it."""
    m.sh(f"set -e; cd /var/lib/swarm/volumes/{volume}/_data; {FILL}")


def listing(m: Machine, volume: str) -> str:
    """Returns the metadata and checksums of what fill() has created."""
    return m.sh(f"cd /var/lib/swarm/volumes/{volume}/_data && {LISTING}")
