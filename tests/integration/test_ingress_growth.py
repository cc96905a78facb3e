# SPDX-License-Identifier: Apache-2.0
"""The ingress network gets more subnets while it carries traffic."""
import subprocess

import pytest

from helpers.cli import SWARM
from helpers.lab import LAB, make_lab, wait_for

ECHO = ("sh", "-c", "busybox nc -ll -p 7000 -e cat")
WEB = ("sh", "-c", "hostname >/www/index.html; exec httpd -f -h /www")
# Sends lines over one connection until its input ends, and prints how many came back.
CLIENT = """
import select, socket, sys
s = socket.create_connection((sys.argv[1], 7000), timeout=30)
f = s.makefile("rwb", 0)
n = 0
while not select.select([sys.stdin], [], [], 0.02)[0]:
    f.write(b"%d\\n" % n)
    assert f.readline() == b"%d\\n" % n
    n += 1
    if n == 1:
        print("connected", flush=True)
print(n)
"""
UDP_SERVER = """
import socket
s = socket.socket(type=socket.SOCK_DGRAM)
s.bind(("", 7001))
s.settimeout(120)
while True:
    s.sendto(*s.recvfrom(100))
"""
UDP_CLIENT = """
import socket, sys
s = socket.socket(type=socket.SOCK_DGRAM)
s.settimeout(2)
s.connect((sys.argv[1], 7001))
s.send(b"ping")
print(s.recv(100).decode())
"""


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("growth", 3, managers=1, join=False, images=())
    try:
        lab.api("POST", "/swarm/init", {"ListenAddr": "0.0.0.0:2377", "AdvertiseAddr": lab.ip(1), "SubnetSize": 29,
                                        "DefaultAddrPool": ["10.0.0.0/8"]})
        lab.images("busybox")
        join(lab, 2)
        yield lab
    finally:
        lab.down()


def join(lab, node):
    lab.api("POST", "/swarm/join", {"ListenAddr": "0.0.0.0:2377", "AdvertiseAddr": lab.ip(node),
                                    "RemoteAddrs": [lab.ip(1) + ":2377"],
                                    "JoinToken": lab.api("GET", "/swarm")["JoinTokens"]["Worker"]}, node=node)


def on(node):
    return {"Placement": {"Constraints": [f"node.hostname==node{node}"]}}


def subnets(lab):
    return [c["Subnet"] for c in lab.api("GET", "/networks/ingress")["IPAM"]["Config"]]


def swarm(lab, *args):
    return lab.run("exec", 1, "--", SWARM, "-H", "unix://" + lab.sock(1), *args)


def answers_everywhere(lab, port, nodes):
    for node in nodes:
        wait_for(f"port {port} of node {node}", lambda n=node: lab.get(n, port))
        assert lab.run("exec", node, "--", "curl", "-sS", "--max-time", "20", f"http://127.0.0.1:{port}/")


def test_ingress_grows_without_disturbing_a_connection(lab):
    lab.api("POST", "/networks/create", {"Name": "neighbour", "Driver": "overlay"})
    lab.create("echo", command=("sh", "-c", f"({WEB[2]}) & {ECHO[2]}"), ports=[(7000, 7000), (8000, 80)], **on(2))
    task = lab.wait_running("echo", 1)[0]["ID"]
    answers_everywhere(lab, 8000, (1, 2))
    assert subnets(lab) == ["10.0.0.0/29"]
    with subprocess.Popen([LAB, "client", "--", "python3", "-c", CLIENT, lab.ip(1)], env=lab.env, text=True,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as client:
        assert client.stdout.readline() == "connected\n"

        # The virtual IP takes the last address, so the task and the third node need another subnet.
        lab.create("web", command=WEB, ports=[(8001, 80)], **on(1))
        address = lab.wait_running("web", 1)[0]["NetworksAttachments"][0]["Addresses"]
        # The top /16 is skipped if this machine's name server is in it.
        assert (subnets(lab), address) in [(["10.0.0.0/29", f"10.{n}.240.0/20"], [f"10.{n}.240.2/20"])
                                           for n in (255, 254)]
        join(lab, 3)
        answers_everywhere(lab, 8000, (1, 2, 3))
        answers_everywhere(lab, 8001, (1, 2, 3))

        assert swarm(lab, "network", "enlarge", "--subnet", "10.200.0.0/16", "ingress").strip() == "10.200.0.0/16"
        wait_for("the route", lambda: "swgw" in lab.run("exec", 3, "--", "ip", "route", "show", "table", "all",
                                                        "10.200.0.0/16"))
        lab.run("kill", 3, "swarmd")
        lab.run("start", 3)
        answers_everywhere(lab, 8000, (3,))
        answers_everywhere(lab, 8001, (3,))
        assert int(client.communicate(timeout=60)[0]) > 1 and client.returncode == 0
    assert [t["ID"] for t in lab.tasks("echo")] == [task]


def test_udp_crosses_from_one_subnet_to_another(lab):
    """The server's socket is not bound to an address, so its replies start from the container's default route."""
    lab.create("filler", replicas=3, ports=[(8002, 80)])  # leaves no address in the first subnet
    lab.wait_running("filler", 3)
    lab.api("POST", "/services/create", {
        "Name": "udp", "EndpointSpec": {"Ports": [{"Protocol": "udp", "PublishedPort": 7001, "TargetPort": 7001}]},
        "TaskTemplate": {"ContainerSpec": {"Image": "busybox:1", "Command": ["sleep", "100000"]}, **on(1)}})
    task = lab.wait_running("udp", 1)[0]
    assert not task["NetworksAttachments"][0]["Addresses"][0].startswith("10.0.0.")
    server = subprocess.Popen(["nsenter", "-t", str(lab.container_pid(task, 1)), "-n", "python3", "-c", UDP_SERVER])
    try:
        wait_for("an external client", lambda: lab.client("python3", "-c", UDP_CLIENT, lab.ip(2)).stdout == "ping\n")
        wait_for("a local client", lambda: lab.run("exec", 2, "--", "python3", "-c", UDP_CLIENT, "127.0.0.1",
                                                   check=False) == "ping")
    finally:
        server.kill()
        server.wait()


def test_requested_address_pool_is_shown_although_it_equals_the_default(lab):
    assert lab.api("GET", "/swarm")["DefaultAddrPool"] == ["10.0.0.0/8"]
