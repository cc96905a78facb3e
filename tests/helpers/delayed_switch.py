# SPDX-License-Identifier: Apache-2.0
"""Gives the links of a lab a round-trip time, without netem.

The nodes' ports are taken out of the lab's bridge. This program then runs in the namespace of the switch, and forwards
each Ethernet frame after half of the round-trip time. TCP sees the delay, unlike with a relay for connections."""
import collections
import contextlib
import select
import socket
import subprocess
import sys
import time
from typing import Iterator

ETH_P_ALL = 3
SOL_PACKET = 263
PACKET_VNET_HDR = 15  # keeps the checksum and segmentation offload of each frame in a header before it
VNET_HDR_BYTES = 10
SO_RCVBUFFORCE = 33


@contextlib.contextmanager
def round_trip(lab_name: str, nodes: int, seconds: float) -> Iterator[None]:
    """While the context lasts, nodes 1 to `nodes` reach only each other, with this round-trip time."""
    namespace = f"swl-{lab_name}-sw"
    ports = [f"p{i}" for i in range(1, nodes + 1)]

    def set_ports(*how: str) -> None:
        subprocess.run(["ip", "-n", namespace, "-batch", "-"], check=True, timeout=30, text=True,
                       input="".join(f"link set {port} {' '.join(how)}\n" for port in ports))

    with subprocess.Popen(["ip", "netns", "exec", namespace, sys.executable, __file__, str(seconds / 2), *ports],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as switch:
        try:
            assert switch.stdout and switch.stdout.readline() == b"ready\n"
            set_ports("nomaster")
            yield
            set_ports("master", "br0")
        finally:
            switch.kill()


def open_port(name: str) -> socket.socket:
    port = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ALL))
    port.setsockopt(SOL_PACKET, PACKET_VNET_HDR, 1)
    port.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 16 << 20)
    port.bind((name, ETH_P_ALL))
    return port


def forward(delay: float, ports: list[socket.socket]) -> None:
    """Runs until standard input is closed."""
    port_of: dict[bytes, socket.socket] = {}
    queue: collections.deque[tuple[float, socket.socket, bytes]] = collections.deque()
    while True:
        timeout = max(0.0, queue[0][0] - time.monotonic()) if queue else None
        readable = select.select([sys.stdin, *ports], [], [], timeout)[0]
        if sys.stdin in readable:
            return
        for port in readable:
            frame, (_, _, kind, _, source) = port.recvfrom(1 << 17)
            if kind != socket.PACKET_OUTGOING:
                port_of[source] = port
                queue.append((time.monotonic() + delay, port, frame))
        while queue and queue[0][0] <= time.monotonic():
            _, origin, frame = queue.popleft()
            known = port_of.get(frame[VNET_HDR_BYTES:VNET_HDR_BYTES + 6])
            for port in [known] if known else ports:
                if port is not origin:
                    with contextlib.suppress(OSError):  # a switch may drop frames
                        port.send(frame)


if __name__ == "__main__":
    opened = [open_port(name) for name in sys.argv[2:]]
    print("ready", flush=True)
    forward(float(sys.argv[1]), opened)
