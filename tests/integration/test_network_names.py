# SPDX-License-Identifier: Apache-2.0
"""Networks as objects, names, endpoint modes and published ports as in swarm mode."""
import ipaddress
import re
import socket
import threading

import pytest

from helpers.inside import AAAA, MX, PTR, Netns, ask
from helpers.lab import ApiError, make_lab, wait_for

NOERROR = 0


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("names", 3, managers=1, images=("busybox", "web"))
    network(lab, "net1")
    network(lab, "net2")
    lab.create("probe", networks=["net1"], Placement={"Constraints": ["node.hostname == node1"]})
    lab.create("both", networks=["net1", "net2"], replicas=2)
    lab.wait_running("probe", 1)
    lab.wait_running("both", 2)
    probe = pid_of(lab, "probe")
    wait_for("the probe's node knows both tasks", lambda: len(ask(probe, "tasks.both")[1]) == 2)
    yield lab
    lab.down()


def network(lab, name, **spec):
    return lab.api("POST", "/networks/create", {"Name": name, "Driver": "overlay", **spec})["Id"]


def pid_of(lab, service):
    t = lab.running(service)[0]
    return lab.container_pid(t, lab.number_of(t["NodeID"]))


def addresses(lab, service, net="net1"):
    key = lab.api("GET", "/networks/" + net)["Id"]
    return sorted(a["Addresses"][0].split("/")[0] for t in lab.running(service)
                  for a in t["NetworksAttachments"] if a["Network"]["ID"] == key)


def vips(lab, service):
    return {v["NetworkID"]: v["Addr"].split("/")[0]
            for v in lab.service(service)["Endpoint"].get("VirtualIPs") or []}


def remove(lab, *services):
    for s in services:
        lab.api("DELETE", "/services/" + s)


# ---- networks -----------------------------------------------------------------------------------


def test_a_network_is_made_as_asked_and_shown_so(lab):
    network(lab, "asked", Attachable=True, Labels={"team": "blue"}, Options={"encrypted": "false"},
            IPAM={"Config": [{"Subnet": "10.77.0.0/16", "IPRange": "10.77.4.0/24",
                              "Gateway": "10.77.0.9"}]})
    n = wait_for("it has its subnet", lambda: [
        n for n in [lab.api("GET", "/networks/asked")] if n["IPAM"]["Config"]], 10)[0]
    assert n["IPAM"]["Config"] == [{"Subnet": "10.77.0.0/16", "IPRange": "10.77.4.0/24",
                                    "Gateway": "10.77.0.9"}]
    assert (n["Driver"], n["Scope"], n["Attachable"], n["Labels"]) == (
        "overlay", "swarm", True, {"team": "blue"})
    lab.create("ranged", networks=["asked"], replicas=3)
    lab.wait_running("ranged", 3)
    got = addresses(lab, "ranged", "asked") + [vips(lab, "ranged")[n["Id"]]]
    assert all(ipaddress.ip_address(x) in ipaddress.ip_network("10.77.4.0/24") for x in got), got
    assert len(set(got)) == 4
    remove(lab, "ranged")
    wait_for("the network can go", lambda: lab.api("DELETE", "/networks/asked") is not None, 20)
    with pytest.raises(ApiError, match="not found"):
        lab.api("GET", "/networks/asked")


def test_subnets_that_overlap_are_refused(lab):
    network(lab, "first", IPAM={"Config": [{"Subnet": "10.88.0.0/24"}]})
    with pytest.raises(ApiError, match="overlaps") as e:
        network(lab, "second", IPAM={"Config": [{"Subnet": "10.88.0.128/25"}]})
    assert e.value.status in (400, 403)
    with pytest.raises(ApiError) as e:
        network(lab, "first")
    assert e.value.status == 409
    with pytest.raises(ApiError):
        network(lab, "bad", IPAM={"Config": [{"Subnet": "10.88.0.0/33"}]})
    with pytest.raises(ApiError):
        network(lab, "bad", IPAM={"Config": [{"Subnet": "10.99.0.0/24", "Gateway": "10.98.0.1"}]})
    lab.api("DELETE", "/networks/first")


def test_a_network_in_use_cannot_be_removed(lab):
    with pytest.raises(ApiError, match="in use"):
        lab.api("DELETE", "/networks/net1")
    assert lab.api("GET", "/networks/net1")["Name"] == "net1"


def test_addresses_are_not_used_again_at_once(lab):
    lab.create("brief", networks=["net1"])
    lab.wait_running("brief", 1)
    task = lab.running("brief")[0]["ID"]
    gone = set(addresses(lab, "brief")) | set(vips(lab, "brief").values())
    remove(lab, "brief")
    wait_for("its task is gone", lambda: all(t["ID"] != task for t in lab.api("GET", "/tasks")), 20)
    lab.create("later", networks=["net1"])
    lab.wait_running("later", 1)
    assert not gone & (set(addresses(lab, "later")) | set(vips(lab, "later").values()))
    remove(lab, "later")


# ---- names --------------------------------------------------------------------------------------


def test_a_service_on_two_networks_has_a_name_on_each(lab):
    ids = [lab.api("GET", "/networks/" + n)["Id"] for n in ("net1", "net2")]
    v = vips(lab, "both")
    assert set(v) >= set(ids) and v[ids[0]] != v[ids[1]]
    probe = pid_of(lab, "probe")  # on net1 only: what is on net2 is no business of it
    assert ask(probe, "tasks.both") == (NOERROR, addresses(lab, "both"))
    assert ask(probe, "both") == (NOERROR, [v[ids[0]]])
    assert ask(probe, "both.net1") == (NOERROR, [v[ids[0]]])
    assert ask(probe, "both.net2")[1] == []
    inner = pid_of(lab, "both")
    wait_for("their nodes do", lambda: ask(inner, "tasks.both.net2") == (NOERROR, addresses(lab, "both", "net2")), 10)
    assert ask(inner, "both.net2") == (NOERROR, [v[ids[1]]])


def test_dnsrr_answers_with_the_tasks_themselves(lab):
    lab.api("POST", "/services/create", {
        "Name": "rr", "TaskTemplate": {
            "ContainerSpec": {"Image": "busybox:1", "Command": ["sleep", "100000"]},
            "Networks": [{"Target": "net1", "Aliases": ["nick", "other-nick"]}]},
        "Mode": {"Replicated": {"Replicas": 2}}, "EndpointSpec": {"Mode": "dnsrr"}})
    lab.wait_running("rr", 2)
    probe = pid_of(lab, "probe")
    want = addresses(lab, "rr")
    assert len(want) == 2 and not vips(lab, "rr")
    for name in ("rr", "RR", "tasks.rr", "nick", "other-nick", "tasks.nick", "nick.net1"):
        assert wait_for(name, lambda n=name: ask(probe, n)[1] == want, 10)
    lab.update("rr", lambda s: s["Mode"]["Replicated"].update(Replicas=1))
    wait_for("the name has one address", lambda: len(ask(probe, "rr")[1]) == 1, 20)
    assert ask(probe, "rr")[1] == addresses(lab, "rr")
    with pytest.raises(ApiError, match="dnsrr"):
        lab.api("POST", "/services/create", {
            "Name": "rr2", "TaskTemplate": {"ContainerSpec": {"Image": "busybox:1"}},
            "EndpointSpec": {"Mode": "dnsrr", "Ports": [{"TargetPort": 80, "PublishedPort": 8090}]}})
    remove(lab, "rr")
    wait_for("the name is gone", lambda: ask(probe, "rr")[1] == [], 20)


def test_an_alias_of_a_vip_service_is_its_vip(lab):
    net1 = lab.api("GET", "/networks/net1")["Id"]
    lab.create("aliased", Networks=[{"Target": "net1", "Aliases": ["cache"]}])
    lab.wait_running("aliased", 1)
    probe = pid_of(lab, "probe")
    assert wait_for("cache", lambda: ask(probe, "cache")[1] == [vips(lab, "aliased")[net1]], 10)
    assert wait_for("tasks.cache", lambda: ask(probe, "tasks.cache")[1] == addresses(lab, "aliased"),
                    10)
    remove(lab, "aliased")


def test_addresses_lead_back_to_names(lab):
    probe = pid_of(lab, "probe")
    addr = addresses(lab, "both")[0]
    back = ".".join(reversed(addr.split("."))) + ".in-addr.arpa"
    rcode, names = ask(probe, back, PTR)
    assert rcode == NOERROR and re.fullmatch(r"both\.\d\.\w+\.net1", names[0]), names
    assert ask(probe, names[0]) == (NOERROR, [addr])


def test_a_known_name_without_the_record_asked_for_is_no_error(lab):
    probe = pid_of(lab, "probe")
    assert ask(probe, "both", AAAA) == (NOERROR, [])
    assert ask(probe, "both", MX) == (NOERROR, [])


def test_names_over_tcp(lab):
    probe = pid_of(lab, "probe")
    assert ask(probe, "tasks.both", tcp=True) == (NOERROR, addresses(lab, "both"))


def test_resolv_conf_names_the_resolver_and_search_and_options_are_the_users(lab):
    probe = lab.inside(pid_of(lab, "probe"), "/bin/busybox", "cat", "/etc/resolv.conf").stdout
    assert re.search(r"^nameserver 127\.0\.0\.11$", probe, re.M)
    assert re.search(r"^options .*ndots:0", probe, re.M)
    lab.api("POST", "/services/create", {
        "Name": "picky", "TaskTemplate": {
            "ContainerSpec": {"Image": "busybox:1", "Command": ["sleep", "100000"],
                              "DNSConfig": {"Search": ["corp.example"], "Options": ["ndots:2"]}},
            "Networks": [{"Target": "net1"}]}})
    lab.wait_running("picky", 1)
    text = lab.inside(pid_of(lab, "picky"), "/bin/busybox", "cat", "/etc/resolv.conf").stdout
    assert re.search(r"^search corp\.example$", text, re.M)
    assert re.search(r"^options .*ndots:2", text, re.M) and "ndots:0" not in text
    remove(lab, "picky")


def test_an_unhealthy_task_is_neither_in_the_name_nor_behind_the_vip(lab):
    lab.create("sick", image="web:1", command=None, networks=["net1"], replicas=2)
    lab.wait_running("sick", 2)
    probe = pid_of(lab, "probe")
    wait_for("both are there", lambda: len(ask(probe, "tasks.sick")[1]) == 2, 10)

    def check(spec):
        spec["TaskTemplate"]["ContainerSpec"]["Healthcheck"] = {
            "Test": ["CMD", "/bin/busybox", "false"], "Interval": 10**9, "Timeout": 10**9,
            "Retries": 100000, "StartPeriod": 3600 * 10**9}
        spec["UpdateConfig"] = {"Parallelism": 0, "Order": "stop-first"}
    lab.update("sick", check)
    # A task that is starting and not yet healthy takes no part.
    wait_for("no task serves", lambda: ask(probe, "tasks.sick")[1] == [], 20)
    assert not lab.running("sick")
    net1 = lab.api("GET", "/networks/net1")["Id"]
    assert ask(probe, "sick")[1] == [vips(lab, "sick")[net1]]  # for the life of the service

    def waits():  # for the end of the update
        try:
            with Netns(probe):
                socket.create_connection((vips(lab, "sick")[net1], 80), 2).close()
        except TimeoutError:
            return True
        return False
    wait_for("nobody behind the address", waits, 15)
    remove(lab, "sick")


# ---- connections through VIP and mesh -----------------------------------------------------------


def test_idle_connections_live_on_when_the_backends_change(lab):
    lab.create("echo", command=("nc", "-ll", "-p", "7000", "-e", "cat"), networks=["net1"],
               ports=[(8077, 7000)])
    lab.wait_running("echo", 1)
    net1 = lab.api("GET", "/networks/net1")["Id"]

    def connect(inside, addr, port):
        with inside:
            s = socket.create_connection((addr, port), 5)
        s.settimeout(10)
        s.sendall(b"one")
        assert s.recv(10) == b"one"
        return s
    probe = pid_of(lab, "probe")
    vip = vips(lab, "echo")[net1]
    conns = wait_for("connections", lambda: [
        connect(Netns(probe), vip, 7000),
        connect(outside(lab), lab.ip(3), 8077)], 15)
    for n in (4, 2, 3):
        lab.update("echo", lambda s, n=n: s["Mode"]["Replicated"].update(Replicas=n))
        lab.wait_running("echo", n)
    for s in conns:
        s.sendall(b"still")
        assert s.recv(10) == b"still"
        s.close()
    remove(lab, "echo")


# ---- published ports ----------------------------------------------------------------------------


def outside(lab):
    return Netns(name=f"swl-{lab.name}-client")


def fetch(lab, node, port):
    """What a connection from outside gets; "" when there is none."""
    try:
        with outside(lab):
            c = socket.create_connection((lab.ip(node), port), 3)
        got = b""
        with c:
            while part := c.recv(65536):
                got += part
        return got.decode()
    except OSError:
        return ""


@pytest.mark.parametrize("mode", ["ingress", "host"])
def test_the_task_sees_the_clients_own_address(lab, mode):
    name = "seen-" + mode
    lab.api("POST", "/services/create", {
        "Name": name, "TaskTemplate": {
            "ContainerSpec": {"Image": "busybox:1",
                              "Command": ["nc", "-ll", "-p", "7000", "-e", "cat", "/proc/net/tcp",
                                          "/proc/net/tcp6"]},
            "Placement": {"Constraints": ["node.hostname == node2"]}},
        "EndpointSpec": {"Ports": [{"TargetPort": 7000, "PublishedPort": 8070, "Protocol": "tcp",
                                    "PublishMode": mode}]}})
    lab.wait_running(name, 1)
    want = socket.inet_aton(lab.ip(250))[::-1].hex().upper()
    for node in ((1, 2, 3) if mode == "ingress" else (2,)):
        got = wait_for(f"an answer of node {node}", lambda n=node: fetch(lab, n, 8070), 15)
        assert want + ":" in got, got
    if mode == "host":
        assert fetch(lab, 1, 8070) == ""
    remove(lab, name)
    wait_for("the port is free", lambda: fetch(lab, 2, 8070) == "", 20)


@pytest.mark.parametrize("mode", ["ingress", "host"])
def test_published_udp(lab, mode):
    name = "udp-" + mode
    lab.api("POST", "/services/create", {
        "Name": name, "TaskTemplate": {
            "ContainerSpec": {"Image": "busybox:1",
                              "Command": ["sleep", "100000"]},
            "Placement": {"Constraints": ["node.hostname == node2"]}},
        "EndpointSpec": {"Ports": [{"TargetPort": 7001, "PublishedPort": 8071, "Protocol": "udp",
                                    "PublishMode": mode}]}})
    lab.wait_running(name, 1)

    with Netns(pid_of(lab, name)):  # the image has no server for datagrams
        server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        server.bind(("0.0.0.0", 7001))

    def serve():
        for _ in range(100):
            try:
                server.sendto(*server.recvfrom(100))
            except OSError:
                return
    threading.Thread(target=serve, daemon=True).start()

    def echo(node):
        with outside(lab):
            s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        with s:
            s.settimeout(2)
            s.sendto(b"hello", (lab.ip(node), 8071))
            return s.recvfrom(100)
    for node in ((1, 2, 3) if mode == "ingress" else (2,)):
        data, peer = wait_for(f"an answer of node {node}", lambda n=node: echo(n), 15)
        assert data == b"hello" and peer == (lab.ip(node), 8071)
    remove(lab, name)


def test_a_port_taken_by_another_service_is_refused_with_its_name(lab):
    lab.create("owner", image="web:1", command=None, ports=[(8072, 80)])
    with pytest.raises(ApiError, match="port '8072' is already in use by service 'owner'"):
        lab.create("second-owner", image="web:1", command=None, ports=[(8072, 80)])
    remove(lab, "owner")


def test_a_host_port_that_a_program_of_the_node_holds_is_an_error_of_the_task(lab):
    with Netns(name=f"swl-{lab.name}-2"):
        taken = socket.create_server(("0.0.0.0", 8073))
    with taken:
        lab.api("POST", "/services/create", {
            "Name": "hostport", "TaskTemplate": {
                "ContainerSpec": {"Image": "web:1"},
                "Placement": {"Constraints": ["node.hostname == node2"]},
                "RestartPolicy": {"Condition": "none"}},
            "EndpointSpec": {"Ports": [{"TargetPort": 80, "PublishedPort": 8073,
                                        "PublishMode": "host"}]}})
        t = wait_for("the task says why", lambda: [
            t for t in lab.tasks("hostport") if t["Status"].get("Err")], 20)[0]
        assert "0.0.0.0:8073 failed: port is already allocated" in t["Status"]["Err"], t["Status"]
    remove(lab, "hostport")


def test_names_of_others_are_asked_of_the_hosts_nameserver(lab):
    """Each node's resolver forwards to what its own resolv.conf says; here a server of the test."""
    t = lab.running("probe")[0]
    node = lab.number_of(t["NodeID"])
    with outside(lab):
        s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        s.bind((lab.ip(250), 53))
    seen = []

    def serve():
        while True:
            try:
                q, peer = s.recvfrom(4096)
            except OSError:
                return
            seen.append(peer)
            s.sendto(q[:2] + b"\x81\x80\0\1\0\1\0\0\0\0" + q[12:] + b"\xc0\x0c\0\1\0\1\0\0\0\x3c\0\4" +
                     socket.inet_aton("198.51.100.7"), peer)
    threading.Thread(target=serve, daemon=True).start()
    server = lab.ip(250)
    lab.api("POST", "/services/create", {
        "Name": "fwd", "TaskTemplate": {
            "ContainerSpec": {"Image": "busybox:1", "Command": ["sleep", "100000"],
                              "DNSConfig": {"Nameservers": [server]}},
            "Networks": [{"Target": "net1"}],
            "Placement": {"Constraints": [f"node.hostname == node{node}"]}}})
    lab.wait_running("fwd", 1)
    assert ask(pid_of(lab, "fwd"), "elsewhere.example") == (NOERROR, ["198.51.100.7"])
    assert ask(pid_of(lab, "fwd"), "both")[0] == NOERROR
    assert seen
    s.close()
    remove(lab, "fwd")
