# SPDX-License-Identifier: Apache-2.0
"""Helpers for the network security tests: container interfaces, and builders for raw Ethernet frames."""
import socket
import struct
import subprocess

from helpers.inside import Netns

PORT = 7200
IP4, ARP, IP6 = b"\x08\x00", b"\x08\x06", b"\x86\xdd"


def checksum(data):
    total = sum(struct.unpack(f">{len(data) // 2}H", data))
    return struct.pack(">H", 0xffff - (total % 0xffff or 0xffff))


def udp(source, target, text, port=PORT):
    """An IPv4 packet."""
    head = struct.pack(">BBHHHBB", 0x45, 0, 28 + len(text), 1, 0, 64, 17)
    ends = socket.inet_aton(source) + socket.inet_aton(target)
    return IP4 + head + checksum(head + ends) + ends + struct.pack(">4H", PORT, port, 8 + len(text), 0) + text


def arp(mac, address):
    """An ARP reply saying that address is at mac."""
    return ARP + struct.pack(">HHBBH", 1, 0x800, 6, 4, 2) + (mac + socket.inet_aton(address)) * 2


def mac_of(address):
    return b"\x02\x42" + socket.inet_aton(address)


def ip6(address):
    return socket.inet_pton(socket.AF_INET6, address)


def icmp6(source, kind, body):
    """An ICMPv6 packet to the all-nodes multicast address."""
    ends, head, size = ip6(source) + ip6("ff02::1"), bytes([kind, 0]), 4 + len(body)
    total = checksum(ends + struct.pack(">II", size, 58) + head + body)
    return IP6 + struct.pack(">IHBB", 6 << 28, size, 58, 255) + ends + head + total + body


def arrives(sock, text, send, expected):
    """Returns whether text arrives on sock after send(). If it is expected to, retries for up to 30 s."""
    sock.settimeout(0.2)
    for _ in range(150 if expected else 1):
        try:
            send()
            while text not in sock.recv(2000):
                pass
            return True
        except (TimeoutError, PermissionError):  # PermissionError: a local firewall rule dropped it
            pass
    return False


class Endpoint:
    """One interface of a running container."""

    def __init__(self, lab, name, network, node=1):
        c = lab.api("GET", f"/containers/{name}/json", node=node)
        at = c["NetworkSettings"]["Networks"][network]
        self.name, self.pid, self.ip, self.ip6 = name, c["State"]["Pid"], at["IPAddress"], at["GlobalIPv6Address"]
        self.link = self.sh("ip", "-o", "addr", "show", "to", self.ip).split()[1]
        with self.wire() as s:
            self.mac = s.getsockname()[4]

    def sh(self, *command):
        return subprocess.run(["nsenter", "-t", str(self.pid), "-n", *command], text=True, capture_output=True,
                              check=True, timeout=30).stdout

    def gateway(self):
        """Returns the MAC address of the default gateway."""
        return mac_of(self.sh("ip", "route", "show", "default").split()[2])

    def socket(self, family=socket.AF_INET, kind=socket.SOCK_DGRAM):
        with Netns(self.pid):
            return socket.socket(family, kind)

    def listen(self):
        s = self.socket()
        s.bind(("", PORT))
        return s

    def wire(self):
        s = self.socket(socket.AF_PACKET, socket.SOCK_RAW)
        s.bind((self.link, 3))
        return s

    def check(self, other, packet, passes, mac=None):
        """Asserts that the bridge forwards packet from this interface to other if and only if passes is true."""
        with self.wire() as out, other.wire() as there:
            frame = other.mac + (mac or self.mac) + packet
            assert arrives(there, packet[6:], lambda: out.send(frame), passes) == passes
