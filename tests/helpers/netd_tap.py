# SPDX-License-Identifier: Apache-2.0
"""swarm-netd by itself, and the frames on its TAP devices."""
import os
import socket
import struct

from helpers.overlay_lab import InNamespace

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PROGRAM = os.path.join(os.environ.get("SWARM_BUILD", os.path.join(ROOT, "build")), "bin",
                       "swarm-netd")


class Tap:
    """Raw packets of one port of the switch."""

    def __init__(self, lab, port):
        with InNamespace(lab.sw):
            self.sock = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3))
            self.sock.setsockopt(socket.SOL_SOCKET, 33, 16 << 20)
            self.sock.bind((port, 0))
        self.sock.settimeout(0.3)

    def drain(self, most=100000):
        out = []
        try:
            while len(out) < most:
                out.append(self.sock.recv(65600))
        except TimeoutError:
            pass
        return out

    def send(self, frame):
        self.sock.send(frame)


def with_payload(frame, payload):
    """The same outer packet around another payload; a zero UDP checksum is none."""
    f = bytearray(frame[:42] + payload)
    f[16:18] = struct.pack(">H", len(f) - 14)
    f[38:40] = struct.pack(">H", len(f) - 34)
    f[40:42] = b"\0\0"
    f[24:26] = b"\0\0"
    total = sum(struct.unpack(">10H", f[14:34]))
    total = (total & 0xffff) + (total >> 16)
    f[24:26] = struct.pack(">H", ~(total + (total >> 16)) & 0xffff)
    return bytes(f)
