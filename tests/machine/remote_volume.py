# SPDX-License-Identifier: Apache-2.0
"""Checks of a volume on a file server, shared by the NFS and CIFS cases."""
from typing import Callable

from machine import same
from machines import Machines


def use(machines: Machines, options: str, on_server: Callable[[], str]) -> None:
    """A container writes index.html, cp replaces it, a task serves it, and it survives the removal of the volume.

    on_server() returns the file's content on the server."""
    m = machines.node()
    m.sh(f"docker volume create {options} served")
    m.sh("docker run --name writer -v served:/d web:1 sh -c 'printf near >/d/index.html'", 120)
    same(on_server(), "near")
    m.sh("printf far >/tmp/index.html && docker cp /tmp/index.html writer:/d && docker rm writer", 120)
    same(on_server(), "far", "after a copy into the stopped container")
    m.sh("docker service create -d --name served -p 8081:80 --mount source=served,target=/www web:1")
    same(m.answers(8081), "far")
    machines.clean()
    m.until("docker volume rm served")
    same(on_server(), "far", "after the volume's removal")
