# SPDX-License-Identifier: Apache-2.0
"""Published ports and a node's environment: a LAN that uses the default ingress subnet, firewall reloads and dead
peers. The lab has two managers on the LAN 10.0.0.0/24."""

import pytest

from helpers.lab import make_lab, wait_for

SERVE = ("sh", "-c", "hostname > /www/index.html; exec httpd -f -p 80 -h /www")
PORT = 8092


def lan(node):
    return f"10.0.0.1{node}"


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("around", 2, join=False)
    try:
        for i in (1, 2):
            lab.run("exec", i, "--", "ip", "addr", "add", lan(i) + "/24", "dev", "eth0")
        lab.docker("swarm", "init", "--advertise-addr", lan(1))
        token = lab.docker("swarm", "join-token", "-q", "manager").stdout.strip()
        join = ("swarm", "join", "--token", token, lan(1) + ":2377")  # node 2 must advertise its address on that LAN
        # A local subnet that collides with ingress makes the join fail, without preventing a later one.
        lab.run("exec", 2, "--", "ip", "addr", "add", "10.1.0.7/24", "dev", "eth0")
        refused = lab.docker(*join, node=2, check=False)
        assert refused.returncode != 0
        assert "10.1.0.0/24 (eth0) collides with the swarm's network ingress" in refused.stderr
        lab.run("exec", 2, "--", "ip", "addr", "del", "10.1.0.7/24", "dev", "eth0")
        lab.docker(*join, node=2)
        wait_for("two nodes", lambda: [n["Status"]["State"] for n in lab.nodes()] == ["ready"] * 2)
        assert sorted(n["Status"]["Addr"] for n in lab.nodes()) == [lan(1), lan(2)]
        yield lab
    finally:
        lab.down()


def ingress(lab, name="ingress"):
    return lab.api("GET", f"/networks/{name}")["IPAM"]["Config"][0]["Subnet"]


def answers_everywhere(lab):
    """Waits until both tasks respond through each node."""
    for node in (1, 2):
        seen = set()
        wait_for(f"both tasks through node {node}",
                 lambda: seen.add(lab.get(node, PORT)) or len(seen - {None}) == 2)


@pytest.fixture(scope="module")
def web(lab):
    """A service with one task on each node and a published port."""
    lab.create("web", replicas=2, ports=[(PORT, 80)], command=SERVE)
    lab.wait_running("web", 2)
    answers_everywhere(lab)


def test_ingress_subnet_avoids_the_lan(lab, web):
    assert ingress(lab) == "10.1.0.0/24"
    assert "local" not in lab.run("exec", 1, "--", "ip", "route", "get", "10.0.0.2")


def test_published_ports_work_after_a_vpn_routes_the_ingress_subnet(lab, web):
    lab.run("exec", 1, "--", "sh", "-ec", "ip tuntap add vpn0 mode tun; ip link set vpn0 up;"
            "ip route add 10.1.0.0/16 dev vpn0 table 52; ip rule add pref 5270 lookup 52")
    answers_everywhere(lab)
    assert "dev vpn0" in lab.run("exec", 1, "--", "ip", "route", "get", "10.1.0.2")
    lab.run("exec", 1, "--", "sh", "-ec", "ip rule del pref 5270; ip link del vpn0")


def test_the_ingress_network_can_have_another_subnet(lab, web):
    refused = lab.docker("network", "rm", "ingress", stdin="y\n", check=False)
    assert refused.returncode != 0 and "because service" in refused.stderr
    lab.api("DELETE", "/services/web")
    wait_for("no service", lambda: lab.api("GET", "/services") == [])
    lab.docker("network", "rm", "ingress", stdin="y\n")
    lab.docker("network", "create", "-d", "overlay", "--ingress", "--subnet", "10.99.0.0/22",
               "--opt", "com.docker.network.driver.mtu=1300", "mesh")
    lab.create("web", replicas=2, ports=[(PORT, 80)], command=SERVE)
    lab.wait_running("web", 2)
    assert ingress(lab, "mesh") == "10.99.0.0/22"
    answers_everywhere(lab)
    assert "mtu 1300" in lab.run("exec", 1, "--", "ip", "link", "show", "swgw")
    assert "outside of the subnet" not in lab.log(1) + lab.log(2)  # no table had a node's former address


def test_published_ports_survive_a_firewall_reload(lab, web):
    """The file that "systemctl reload nftables" loads begins with "flush ruleset"."""
    lab.run("exec", 1, "--", "nft", "flush ruleset")
    wait_for("the port again", lambda: lab.get(1, PORT))
    wait_for("the warning", lambda: "the firewall rules of swarmd were removed" in lab.log(1))


def test_dead_node_gets_no_connections_even_without_quorum(lab, web):
    own = [t for t in lab.running("web") if lab.number_of(t["NodeID"]) == 1]
    assert len(own) == 1
    named = f"node={lab.api('GET', '/nodes/node2')['ID']} addr={lan(2)}"
    lab.run("kill", 2, "all")
    wait_for("the silence is noticed", lambda: "does not answer: new connections go elsewhere " + named in lab.log(1))
    wait_for("ten answers in a row", lambda: all(lab.get(1, PORT, seconds=1) for _ in range(10)))
    lab.run("start", 2)
    wait_for("node 2 is heard", lambda: "node answers again " + named in lab.log(1))


def test_ports_work_if_a_local_network_overlaps_the_ingress_subnet():
    lab = make_lab("wide", 2, join=False)
    try:
        lab.docker("network", "create", "--subnet", "10.0.0.0/16", "wide", node=2)
        lab.docker("swarm", "init", "--advertise-addr", lab.ip(1))
        token = lab.docker("swarm", "join-token", "-q", "worker").stdout.strip()
        lab.docker("swarm", "join", "--token", token, lab.ip(1) + ":2377", node=2)
        assert ingress(lab) == "10.0.0.0/24"
        lab.create("web", replicas=2, ports=[(PORT, 80)], command=SERVE)
        lab.wait_running("web", 2)
        answers_everywhere(lab)
        lab.docker("network", "rm", "wide", node=2)
        answers_everywhere(lab)
    finally:
        lab.down()
