# SPDX-License-Identifier: Apache-2.0
"""What overlay networks deliver besides established unicast: first packets, multicast, broadcast."""
import os
import signal
import socket
import threading
import time

import pytest

from helpers.cli import swarm
from helpers.inside import Netns, ask
from helpers.lab import make_lab, wait_for
from helpers.project_folder import write

NETWORKS = {"sealed": "10.61.0", "clear": "10.62.0"}
GROUP = "239.1.2.3"


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("deliver", 3, managers=1)
    try:
        for name, prefix in NETWORKS.items():
            lab.docker("network", "create", "-d", "overlay", "--attachable", "--subnet", prefix + ".0/24",
                       "-o", f"encrypted={str(name == 'sealed').lower()}", name)
        for node in (2, 3):
            lab.images("busybox", node=node)
        yield lab
    finally:
        lab.down()


@pytest.fixture
def start(lab):
    """start(node, network, host): the process ID of a new container with that host number."""
    started = []

    def run(node, network, host):
        cid = lab.docker("run", "-d", "--network", network, "--ip", f"{NETWORKS[network]}.{host}", "--name",
                         f"c{host}", "busybox:1", "sleep", "1000", node=node).stdout.strip()
        started.append((node, cid))
        return lab.api("GET", f"/containers/{cid}/json", node=node)["State"]["Pid"]

    yield run
    for node, cid in started:
        lab.docker("rm", "-f", cid, node=node)


def udp(pid, port=0):
    with Netns(pid):
        s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    s.setsockopt(socket.SOL_SOCKET, 33, 8 << 20)  # SO_RCVBUFFORCE
    s.bind(("", port))
    s.settimeout(10)
    return s


def read_until(s, last):
    got = []
    while (data := s.recv(2000)) != last:
        got.append(data)
    return got


@pytest.mark.parametrize("network, how", [("sealed", "run"), ("clear", "run"), ("clear", "connect")])
def test_first_packet_is_answered_although_the_other_node_learns_of_its_sender_late(lab, start, network, how):
    sender_pid = start(1, "sealed", 102) if how == "connect" else None
    host = 103 if how == "connect" else 100  # the managers release an address some time after its container
    with udp(start(2, network, host), 7000) as server:
        swarmd = lab.pid("swarmd", 2)
        os.kill(swarmd, signal.SIGSTOP)
        resume = threading.Timer(1, os.kill, (swarmd, signal.SIGCONT))  # the start may wait for that node
        resume.start()
        try:
            if how == "connect":
                lab.docker("network", "connect", network, "c102")
            client = udp(sender_pid or start(1, network, 101))
            client.sendto(b"first", (f"{NETWORKS[network]}.{host}", 7000))
        finally:
            resume.cancel()
            os.kill(swarmd, signal.SIGCONT)
        with client:
            data, sender = server.recvfrom(100)
            server.sendto(data.upper(), sender)
            assert client.recv(100) == b"FIRST"


@pytest.mark.parametrize("network", NETWORKS)
def test_multicast_and_broadcast_arrive_once_and_are_rate_limited(lab, start, network):
    prefix = NETWORKS[network]
    hosts = {110: 1, 111: 1, 112: 2, 113: 2, 114: 3}
    pids = {host: start(node, network, host) for host, node in hosts.items()}
    for pid in pids.values():
        wait_for("all names", lambda pid=pid: all(ask(pid, f"c{host}")[1] for host in hosts))
    sender = udp(pids[110])
    sender.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
    sender.setsockopt(socket.IPPROTO_IP, socket.IP_MULTICAST_IF, socket.inet_aton(prefix + ".110"))
    members = {host: udp(pids[host], 7001) for host in hosts if host != 110}
    for host, s in members.items():
        s.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP,
                     socket.inet_aton(GROUP) + socket.inet_aton(f"{prefix}.{host}"))

    def received(host):
        sender.sendto(b"end", (f"{prefix}.{host}", 7001))
        return read_until(members[host], b"end")

    sent = {b"group": GROUP, b"subnet": prefix + ".255", b"large" * 380: GROUP}
    for data, to in sent.items():
        sender.sendto(data, (to, 7001))
    for host, s in members.items():
        assert sorted(s.recv(2000) for _ in sent) == sorted(sent)
        assert received(host) == []

    began = time.monotonic()
    for i in range(5000):
        sender.sendto(b"x", (GROUP, 7001))
        if i % 100 == 0:
            assert len(received(111)) <= 100  # paces the sender, so that no queue overflows
    count = len(received(114))
    assert 500 <= count <= 1010 + 1000 * (time.monotonic() - began)
    for s in (sender, *members.values()):
        s.close()


def test_short_name_on_a_shared_network_is_the_service_of_the_own_stack(lab):
    stack = """
version: "3.8"
services:
  db: {image: "busybox:1", command: sleep 1000, stop_grace_period: 0s, networks: [sealed, default]}
networks:
  sealed: {external: true}
"""
    for name in ("blue", "red"):
        lab.docker("stack", "deploy", "--resolve-image", "never", "-c", "-", name, stdin=stack)
    for name in ("blue", "red"):
        task = lab.wait_running(name + "_db", 1)[0]
        pid = lab.container_pid(task, lab.number_of(task["NodeID"]))
        wait_for("both stacks", lambda pid=pid: ask(pid, "tasks.blue_db")[1] and ask(pid, "tasks.red_db")[1])
        for query in ("{}", "{}.sealed", "tasks.{}.sealed"):
            own = ask(pid, query.format(name + "_db"))[1]
            assert len(own) == 1 and ask(pid, query.format("db"))[1] == own
    lab.docker("stack", "rm", "blue", "red")


def test_short_name_does_not_lead_to_another_stack_of_the_project(lab, tmp_path):
    def deploy(folder, stack, service):
        write(tmp_path / folder, {"compose.yaml": f"""
services:
  {service}: {{image: "busybox:1", command: sleep 1000, stop_grace_period: 0s}}
networks:
  default: {{name: sealed, external: true}}
"""})
        swarm(lab, "deploy", stack, cwd=tmp_path / folder)
        task = lab.wait_running(f"{stack}_{service}", 1)[0]
        return lab.container_pid(task, lab.number_of(task["NodeID"]))

    shop, staging = deploy("shop", "shop", "db"), deploy("shop", "staging", "mail")
    other = deploy("other", "other", "proxy")
    for pid in shop, staging, other:
        wait_for("all stacks", lambda pid=pid: all(ask(pid, name)[1] for name in ("shop_db", "staging_mail", "proxy")))
    assert not ask(staging, "db")[1] and not ask(shop, "mail")[1]
    assert ask(other, "db")[1] and ask(other, "mail")[1]
    swarm(lab, "stack", "rm", "shop", "staging", "other")


def test_name_resolves_to_the_address_in_use_after_a_restart(lab, start):
    """The restart may find the old address in the table while the managers are releasing it."""
    client = start(2, "sealed", 120)
    cid = lab.docker("run", "-d", "--network", "sealed", "busybox:1", "sleep", "1000").stdout.strip()
    try:
        for i in range(15):
            lab.api("POST", f"/containers/{cid}/restart?t=0")
            lab.api("POST", f"/containers/{cid}/rename?name=restart{i}")  # older tables do not have this name
            addr = lab.api("GET", f"/containers/{cid}/json")["NetworkSettings"]["Networks"]["sealed"]["IPAddress"]
            wait_for(addr, lambda i=i, addr=addr: ask(client, f"restart{i}")[1] == [addr], timeout=10)
    finally:
        lab.docker("rm", "-f", cid)
