# SPDX-License-Identifier: Apache-2.0
"""What a volume on a file server has to do, whatever its protocol."""
from typing import Callable

from machine import same
from machines import Machines


def use(machines: Machines, options: str, on_server: Callable[[], str]) -> None:
    """A container writes index.html, a task serves it, and it outlives the volume. on_server() reads it there."""
    m = machines.node()
    m.sh(f"docker volume create {options} served")
    m.sh("docker run --rm -v served:/d web:1 sh -c 'printf far >/d/index.html'", 120)
    same(on_server(), "far")
    m.sh("docker service create -d --name served -p 8081:80 --mount source=served,target=/www web:1")
    same(m.answers(8081), "far")
    machines.clean()
    m.until("docker volume rm served")
    same(on_server(), "far", "after the volume's removal")
