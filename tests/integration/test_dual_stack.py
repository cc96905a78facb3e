# SPDX-License-Identifier: Apache-2.0
"""Overlays with IPv6, several subnets and auxiliary addresses, in a swarm with two default pools.

Nodes 1 and 2 have IPv6 beside IPv4. Node 3 has it disabled by sysctl."""
import ipaddress
import json
import subprocess

import pytest

from helpers.cli import SWARM
from helpers.dual_stack import Container, iperf3, run, source_seen, tasks
from helpers.inside import Netns
from helpers.lab import Lab, wait_for

POOLS = ["10.61.0.0/23", "10.62.0.0/16"]
NETWORKS = {"encrypted": ("10.70.0.0/24", "fd00:70::/64"), "plain": ("10.71.0.0/24", "fd00:71::/112")}
CLIENT = "fd00:150::250"


def sh(lab, node, script):
    return lab.run("exec", node, "--", "sh", "-ec", script)


def restart_swarmd(lab, node):
    lab.run("kill", node, "swarmd")
    lab.run("start", node)


@pytest.fixture(scope="module")
def lab():
    lab = Lab("dual-stack")
    try:
        lab.up(3, join=False)
        for node in 1, 2:
            sh(lab, node, f"ip addr add fd00:150::{node}/64 dev eth0 nodad")
        lab.client("ip", "addr", "add", CLIENT + "/64", "dev", "eth0", "nodad")
        sh(lab, 3, "for link in all default; do echo 1 >/proc/sys/net/ipv6/conf/$link/disable_ipv6; done")
        restart_swarmd(lab, 3)
        lab.docker("swarm", "init", *(f"--default-addr-pool={pool}" for pool in POOLS))
        tokens = lab.api("GET", "/swarm")["JoinTokens"]
        for node, role in (2, "Manager"), (3, "Worker"):
            lab.docker("swarm", "join", "--token", tokens[role], lab.ip(1), node=node)
        for node in 1, 2, 3:
            lab.images("busybox", node=node)
        for name, (subnet, subnet6) in NETWORKS.items():
            lab.docker("network", "create", "-d", "overlay", "--attachable", "--ipv6", "--subnet", subnet,
                       "--subnet", subnet6, "-o", f"encrypted={name == 'encrypted'}".lower(), name)
            lab.create("on-" + name, replicas=3, networks=[name], Placement={"MaxReplicas": 1})
        yield lab
    finally:
        lab.down()


def config_of(lab, network):
    return wait_for("a subnet", lambda: [c for c in lab.api("GET", f"/networks/{network}")["IPAM"]["Config"]
                                         if "." in c["Subnet"]])


def vip6_of(lab, service):
    return lab.service(service)["Endpoint"]["VirtualIPs"][0]["IPv6Addr"].split("/")[0]


def test_no_node_rejects_frames_of_other_nodes_bridges(lab):
    """A bridge with IPv6 sends MLD reports when it comes up. swarm-netd holds a frame of unknown source for 2 s."""
    a, b, _ = tasks(lab, "on-encrypted", "encrypted", 3)
    a.run("ping", "-c4", b.ip6)
    assert [node for node in (1, 2, 3) if "not their sender's" in lab.log(node)] == []


def test_api_shows_ipv6_addresses(lab):
    here = tasks(lab, "on-encrypted", "encrypted", 3)[0]
    assert here.ip6 == "fd00:70::a46:%x" % int(here.ip.split(".")[3])
    assert here.endpoint["GlobalIPv6PrefixLen"] == 64
    assert f"{here.ip6}\t" in lab.inside(here.pid, "cat", "/etc/hosts").stdout
    network = lab.api("GET", "/networks/encrypted")
    assert network["EnableIPv6"]
    assert network["IPAM"]["Config"] == [{"Subnet": "10.70.0.0/24", "Gateway": "10.70.0.1"},
                                         {"Subnet": "fd00:70::/64", "Gateway": "fd00:70::1"}]
    assert here.ip6 + "/64" in [c["IPv6Address"] for c in network["Containers"].values()]
    assert ([here.ip + "/24"], [here.ip6 + "/64"]) in [
        (a["Addresses"], a["IPv6Addresses"]) for t in lab.running("on-encrypted") for a in t["NetworksAttachments"]]
    on_worker = lab.api("GET", "/networks/encrypted", node=3)
    assert on_worker["EnableIPv6"] and on_worker["IPAM"]["Config"][1]["Subnet"] == "fd00:70::/64"


@pytest.mark.parametrize("network", NETWORKS)
def test_tasks_reach_each_other_over_ipv6(lab, network):
    a, b, c = tasks(lab, "on-" + network, network, 3)
    for client, server in (a, b), (b, c), (c, a):
        assert source_seen(client.netns, server.netns, server.ip6) == client.ip6
    assert iperf3(a, b, b.ip6)["sum_sent"]["bytes"] >= 20 << 20


@pytest.mark.parametrize("network", NETWORKS)
def test_dns_answers_aaaa_and_reverse_queries(lab, network):
    service = "on-" + network
    a, b, c = tasks(lab, service, network, 3)
    wait_for("all tasks in DNS", lambda: a.dig("tasks." + service, "AAAA") == sorted([a.ip6, b.ip6, c.ip6]))
    assert a.dig(service, "AAAA") == [vip6_of(lab, service)]
    assert a.dig("-x", b.ip6) == [f"{b.name}.{network}."]
    assert a.dig("-x", vip6_of(lab, service)) == [f"{service}.{network}."]
    unused = str(ipaddress.ip_network(NETWORKS[network][1])[0xfe])
    assert "status: NXDOMAIN" in a.run("dig", "@127.0.0.11", "-x", unused)


@pytest.mark.parametrize("network", NETWORKS)
def test_ipv6_vip_leads_to_a_task_that_sees_the_client(lab, network):
    service = "behind-" + network
    lab.create(service, networks=[network], Placement={"Constraints": ["node.hostname==node3"]})
    server, = tasks(lab, service, network, 1)
    for client in tasks(lab, "on-" + network, network, 3):
        assert source_seen(client.netns, server.netns, vip6_of(lab, service)) == client.ip6


def test_address_is_usable_as_soon_as_the_container_starts(lab):
    target = tasks(lab, "on-encrypted", "encrypted", 3)[0]
    out = lab.docker("run", "--rm", "--pull", "never", "--network", "encrypted", "busybox:1", "sh", "-c",
                     f"ip -6 addr; ping -6 -c1 -W5 {target.ip6}", node=2).stdout
    assert "tentative" not in out and "1 packets received" in out


def test_static_ipv6_address_must_be_a_derived_one(lab):
    static = run(lab, 2, "static", "plain", "--ip6", "fd00:71::c8")
    assert (static.ip, static.ip6) == ("10.71.0.200", "fd00:71::c8")
    refused = lab.docker("run", "--rm", "--pull", "never", "--network", "encrypted", "--ip6", "fd00:70::c8",
                         "busybox:1", "true", check=False)
    assert "derived from the IPv4 address, such as fd00:70::a46:5 from 10.70.0.5" in refused.stderr


def test_egress_is_masqueraded_and_survives_a_restart_of_swarmd(lab):
    _, b, c = tasks(lab, "on-encrypted", "encrypted", 3)
    outside = Netns(name=f"swl-{lab.name}-client")
    assert source_seen(b.netns, outside, CLIENT) == "fd00:150::2"
    assert c.run("ip", "-6", "route", "show", "default") == ""
    restart_swarmd(lab, 2)
    run(lab, 2, "after-restart", "encrypted")
    assert source_seen(b.netns, outside, CLIENT) == "fd00:150::2"


def test_egress_links_are_isolated_from_each_other_and_from_outside(lab):
    a, b = (tasks(lab, "on-" + network, network, 3)[0] for network in NETWORKS)
    target = json.loads(b.run("ip", "-j", "-6", "route", "get", CLIENT))[0]["prefsrc"]
    assert " 0% packet loss" in sh(lab, 1, f"ping -c1 -W5 {target}")
    assert "100% packet loss" in lab.inside(a.pid, "ping", "-6", "-c1", "-W1", target).stdout
    lab.client("ip", "route", "replace", target, "via", "fd00:150::1")
    assert "100% packet loss" in lab.client("ping", "-c1", "-W1", target).stdout


def test_connect_and_disconnect_add_and_remove_ipv6(lab):
    lab.docker("network", "create", "-d", "overlay", "--attachable", "--subnet", "10.72.0.0/24", "four")
    standalone = run(lab, 1, "standalone", "four")
    assert standalone.ip6 == "" and standalone.run("ip", "-6", "route") == ""
    lab.docker("network", "connect", "plain", "standalone")
    other = tasks(lab, "on-plain", "plain", 3)[1]
    connected = Container(lab, 1, "standalone", "plain")
    assert source_seen(standalone.netns, other.netns, other.ip6) == connected.ip6
    assert source_seen(standalone.netns, Netns(name=f"swl-{lab.name}-client"), CLIENT) == "fd00:150::1"
    lab.docker("network", "disconnect", "plain", "standalone")
    assert standalone.run("ip", "-6", "route") == ""


def test_stack_enables_ipv6_on_an_internal_network(lab, tmp_path):
    (tmp_path / "stack.yml").write_text("""
services: {app: {image: "busybox:1", command: [sleep, "100000"], networks: [inner], deploy: {replicas: 2}}}
networks: {inner: {enable_ipv6: true, internal: true, ipam: {config: [{subnet: 10.73.0.0/24}]}}}
""")
    subprocess.run([SWARM, "-H", "unix://" + lab.sock(1), "stack", "deploy", "--detach", "--resolve-image", "never",
                    "-c", tmp_path / "stack.yml", "st"], check=True, timeout=60)
    a, b = tasks(lab, "st_app", "st_inner", 2)
    assert a.ip6.startswith("fd") and source_seen(a.netns, b.netns, b.ip6) == a.ip6
    assert a.run("ip", "-6", "route", "show", "default") == ""


@pytest.mark.parametrize("encrypted", [True, False])
def test_containers_in_different_subnets_reach_each_other(lab, encrypted):
    name, first, second = f"two-{int(encrypted)}", f"10.8{int(encrypted)}.0", f"172.2{int(encrypted)}.5"
    lab.docker("network", "create", "-d", "overlay", "--attachable", "-o", f"encrypted={encrypted}".lower(),
               "--subnet", first + ".0/29", "--subnet", second + ".0/24",
               *(f"--aux-address=host{i}={first}.{i}" for i in range(3, 7)), name)
    # Docker's client sends the subnets in random order.
    assert sorted(c["Subnet"] for c in config_of(lab, name)) == [first + ".0/29", second + ".0/24"]
    assert [c["AuxiliaryAddresses"]["host3"] for c in config_of(lab, name) if "AuxiliaryAddresses" in c] == [
        first + ".3"]
    a = run(lab, 1, name + "-a", name, "--ip", first + ".2")
    others = [run(lab, node, f"{name}-{node}", name) for node in (1, 2)]
    for b in others:
        assert b.ip.startswith(second + ".") and b.endpoint["IPPrefixLen"] == 24
        assert source_seen(a.netns, b.netns, b.ip) == a.ip
        wait_for("the reverse name", lambda: a.dig("-x", b.ip) == [f"{b.name}.{name}."])
    lab.create(name, networks=[name], Placement={"Constraints": ["node.hostname==node3"]})
    server, = tasks(lab, name, name, 1)
    vip = lab.service(name)["Endpoint"]["VirtualIPs"][0]["Addr"].split("/")[0]
    assert vip.startswith(second + ".") and source_seen(a.netns, server.netns, vip) == a.ip


def test_default_pools_are_used_in_order(lab):
    assert lab.api("GET", "/swarm")["DefaultAddrPool"] == POOLS
    for name in "first", "second":
        lab.docker("network", "create", "-d", "overlay", name)
        config_of(lab, name)
    assert [config_of(lab, name)[0]["Subnet"] for name in ("ingress", "first", "second")] == [
        "10.61.0.0/24", "10.61.1.0/24", "10.62.0.0/24"]


def test_local_network_has_reverse_names_for_ipv6(lab):
    lab.docker("network", "create", "--ipv6", "--subnet", "fd00:74::/64", "local")
    here = run(lab, 1, "local", "local", "--ip6", "fd00:74::abc")
    assert here.dig("local", "AAAA") == ["fd00:74::abc"]
    assert here.dig("-x", "fd00:74::abc") == ["local.local."]
