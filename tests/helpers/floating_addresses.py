# SPDX-License-Identifier: Apache-2.0
"""A lab with floating addresses, and who answers on them."""
import contextlib
import socket
import subprocess

from helpers.cli import swarm
from helpers.inside import Netns
from helpers.lab import Lab, wait_for

V4, V6 = BOTH = "192.168.150.100", "fd00:150::100"
NODES = 1, 2, 3
PORT = 8000


@contextlib.contextmanager
def address_lab(folder):
    """Node N reads its policy and hooks from folder/N."""
    lab = Lab("addresses")
    lab.folder = folder
    lab.env.update(SWARMD_POLICY=f"{folder}/own/policy.conf", SWARMD_HOOK_DIR=f"{folder}/own")
    try:
        lab.up(3, managers=1)
        for i in NODES:
            lab.run("exec", i, "--", "sh", "-ec", f"""mkdir -p {folder}/own {folder}/{i}
                mount --bind {folder}/{i} {folder}/own; ip addr add fd00:150::{i}/64 dev eth0 nodad""")
        lab.client("ip", "addr", "add", "fd00:150::250/64", "dev", "eth0", "nodad")
        lab.images("busybox")
        lab.create("web", command=("httpd", "-f"), ports=[(PORT, 80)],
                   Placement={"Constraints": ["node.role==manager"]})
        for i in NODES:
            wait_for("the published port", lambda: answers(lab, lab.ip(i)) and answers(lab, f"fd00:150::{i}"))
        yield lab
    finally:
        lab.down()


def answers(lab, address, timeout=0.2):
    with Netns(name=f"swl-{lab.name}-client"):
        s = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET)
    with s:
        s.settimeout(timeout)
        return s.connect_ex((address, PORT)) == 0


def ip(lab, namespace, *args):
    return subprocess.check_output(["ip", "-n", f"swl-{lab.name}-{namespace}", *args], text=True, timeout=30)


def holders(lab, address):
    return [i for i in NODES if f" {address}/" in ip(lab, i, "-o", "addr")]


def inspect(lab, address):
    return lab.api("GET", f"/addresses/{address}")


def wait_held(lab, node, recorded=True):
    for address in BOTH:
        wait_for(f"{address} on node {node}", lambda: holders(lab, address) == [node] and answers(lab, address))
        wait_for("the record", lambda: not recorded or
                 (a := inspect(lab, address))["State"] == "active" and a["Holder"]["Hostname"] == f"node{node}")


def add_on_node2(lab):
    for address in BOTH:
        swarm(lab, "address", "add", "--detach", "--constraint", "node.role==worker", address)
    swarm(lab, "address", "move", V6, "node2")
    wait_held(lab, 2)


@contextlib.contextmanager
def unplugged(lab, node):
    """The link keeps its carrier, so the node notices nothing."""
    ip(lab, "sw", "link", "set", f"p{node}", "nomaster")
    try:
        yield
    finally:
        ip(lab, "sw", "link", "set", f"p{node}", "master", "br0")


@contextlib.contextmanager
def arp_filtered(lab, address):
    """The switch passes no ARP about an address that its provider has not assigned, as in a cloud."""
    def nft(commands):
        subprocess.run(["ip", "netns", "exec", f"swl-{lab.name}-sw", "nft", commands], check=True, timeout=30)
    nft("add table bridge cloud; add chain bridge cloud c { type filter hook forward priority 0; }; "
        f"add rule bridge cloud c arp daddr ip {address} drop; add rule bridge cloud c arp saddr ip {address} drop")
    try:
        yield
    finally:
        nft("delete table bridge cloud")
