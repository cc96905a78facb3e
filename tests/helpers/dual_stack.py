# SPDX-License-Identifier: Apache-2.0
"""Containers on dual-stack overlays, and connections between their network namespaces."""
import json
import socket
import subprocess

from helpers.inside import Netns
from helpers.lab import wait_for


class Container:
    def __init__(self, lab, node, name, network):
        info = lab.api("GET", f"/containers/{name}/json", node=node)
        self.name, self.pid = info["Name"].lstrip("/"), info["State"]["Pid"]
        self.endpoint = info["NetworkSettings"]["Networks"][network]
        self.ip, self.ip6 = self.endpoint["IPAddress"], self.endpoint["GlobalIPv6Address"]
        self.netns = Netns(self.pid)

    def run(self, *command):
        """Runs a program of this machine in the container's network namespace."""
        return subprocess.run(["nsenter", "-t", str(self.pid), "-n", *command], check=True, text=True,
                              capture_output=True, timeout=60).stdout

    def dig(self, *question):
        return sorted(self.run("dig", "@127.0.0.11", "+short", *question).split())


def run(lab, node, name, network, *options):
    lab.docker("run", "-d", "--pull", "never", "--name", name, "--network", network, *options,
               "busybox:1", "sleep", "100000", node=node)
    return Container(lab, node, name, network)


def tasks(lab, service, network, n):
    """The service's containers, in the order of their nodes."""
    found = sorted((lab.number_of(t["NodeID"]), t["Status"]["ContainerStatus"]["ContainerID"])
                   for t in lab.wait_running(service, n, timeout=60))
    return [Container(lab, node, name, network) for node, name in found]


def listen(netns, port):
    with netns:
        listener = socket.create_server(("::", port), family=socket.AF_INET6, dualstack_ipv6=True)
    listener.settimeout(10)
    return listener


def source_seen(client, server, address, port=7000, size=200000):
    """Sends more than fits into one packet between two namespaces. Returns the source that the server saw."""
    def connect():
        with client:
            return socket.create_connection((address, port), 2)

    with listen(server, port) as listener, wait_for(f"a connection to {address}", connect, 15) as out:
        accepted, peer = listener.accept()
        with accepted:
            for sender, receiver in (out, accepted), (accepted, out):
                receiver.settimeout(20)
                for _ in range(size // 20000):
                    sender.sendall(bytes(20000))
                    assert receiver.makefile("rb").read(20000) == bytes(20000)
    return peer[0].removeprefix("::ffff:")


def iperf3(client, server, address):
    """Transfers 20 MiB. Returns the end of iperf3's report."""
    with subprocess.Popen(["nsenter", "-t", str(server.pid), "-n", "iperf3", "-s", "-1"],
                          stdout=subprocess.DEVNULL) as process:
        try:
            wait_for("iperf3 listens", lambda: server.run("ss", "-Hltn", "sport = :5201"))
            return json.loads(client.run("iperf3", "-c", address, "-n", "20M", "-J"))["end"]
        finally:
            process.kill()
