# SPDX-License-Identifier: Apache-2.0
"""Docker CLI 29 parses IP addresses, prefixes and MAC addresses into typed values, so one malformed value makes the
whole response unreadable. These tests validate each value as Go does, and then run that CLI."""
import ipaddress
import re

import pytest

from helpers.lab import make_lab
from helpers.third_party import find_clients


def address(text):
    return ipaddress.ip_address(text)


def prefix(text):
    assert "/" in text
    return ipaddress.ip_interface(text)


def mac(text):
    assert re.fullmatch("([0-9a-f]{2}:){5}[0-9a-f]{2}", text)


# The type of each field, keyed by the last components of its JSON path ("*" matches any key). From Docker's api/types.
KINDS = {
    address: ("Networks * Gateway", "Networks * IPAddress", "Networks * IPv6Gateway", "Networks * GlobalIPv6Address",
              "NetworkSettings Gateway", "NetworkSettings IPAddress", "NetworkSettings IPv6Gateway",
              "NetworkSettings GlobalIPv6Address", "IPAMConfig IPv4Address", "IPAMConfig IPv6Address",
              "IPAMConfig LinkLocalIPs", "Ports * HostIp", "PortBindings * HostIp", "Ports IP", "HostConfig Dns",
              "DNSConfig Nameservers", "Config Gateway", "Config AuxiliaryAddresses *", "Peers IP", "Services * VIP",
              "Tasks EndpointIP"),
    prefix: ("Config Subnet", "Config IPRange", "Containers * IPv4Address", "Containers * IPv6Address",
             "VirtualIPs Addr", "NetworksAttachments Addresses", "DefaultAddrPool", "InsecureRegistryCIDRs",
             "DefaultAddressPools Base"),
    mac: ("MacAddress",)}
KINDS = {tuple(way.split()): kind for kind, ways in KINDS.items() for way in ways}
NEVER_EMPTY = {("VirtualIPs", "Addr"), ("NetworksAttachments", "Addresses")}  # Prometheus and Traefik fail otherwise
NOT_HERE = {"IPAMConfig LinkLocalIPs", "DefaultAddressPools Base", "NetworkSettings IPv6Gateway",
            "NetworkSettings GlobalIPv6Address"}


@pytest.fixture(scope="module")
def lab():
    """Creates containers and services in every network mode."""
    lab = make_lab("addresses", 2)
    try:
        lab.docker("network", "create", "-d", "overlay", "--attachable", "--subnet", "10.90.0.0/24", "over")
        lab.docker("network", "create", "--ipv6", "--subnet", "fd00:99::/64", "--subnet", "10.91.0.0/24", "--ip-range",
                   "10.91.0.128/25", "--gateway", "10.91.0.1", "--aux-address", "x=10.91.0.5", "six")
        lab.create("vip", networks=["over"], ports=[(8400, 80)], replicas=2, Placement={"MaxReplicas": 1})
        lab.create("own", networks=["host"])
        lab.docker("service", "create", "-d", "--name", "rr", "--endpoint-mode", "dnsrr", "--network", "over", "--dns",
                   "1.1.1.1", "busybox:1", "sleep", "100000")
        lab.create("waits", networks=["over"], Placement={"Constraints": ["node.labels.no == where"]})

        def run(*args):
            lab.docker("run", "-d", *args, "busybox:1", "sleep", "100000")
        run("--network", "over")
        run("--network", "six", "--ip6", "fd00:99::7", "--dns", "1.1.1.1", "-p", "127.0.0.1:8401:80", "-p", "8402:81")
        run("--network", "host")
        run("--network", "none")
        run("--name", "plain")
        run("--network", "container:plain")
        lab.docker("create", "--network", "six", "--ip", "10.91.0.200", "--mac-address", "02:42:0a:5b:00:c8",
                   "busybox:1")
        lab.docker("run", "busybox:1", "true")
        lab.wait_running("vip", 2)
        lab.wait_running("rr", 1)
        yield lab
    finally:
        lab.down()


def answers(lab):
    """Yields (path, response) for every API object that contains addresses."""
    for node in (1, 2):
        lists = {"/containers/json?all=1": "/containers/{}/json", "/networks": "/networks/{}?verbose=1"}
        if node == 1:
            lists.update({f"/{kind}": f"/{kind}/{{}}" for kind in ("services", "tasks", "nodes")})
        for path, one in lists.items():
            found = lab.api("GET", path, node=node)
            assert found or node == 2
            yield path, found
            for item in found:
                path = one.format(item.get("Id") or item["ID"])
                yield path, lab.api("GET", path, node=node)
        yield "/system/df", lab.api("GET", "/system/df", node=node)
        yield "/info", lab.api("GET", "/info", node=node)
    yield "/swarm", lab.api("GET", "/swarm")


def texts(value, way=()):
    if isinstance(value, dict):
        for name, v in value.items():
            yield from texts(v, (*way, name))
    elif isinstance(value, list):
        for v in value:
            yield from texts(v, way)
    elif isinstance(value, str):
        yield way, value


def test_all_addresses_are_well_formed(lab):
    seen, wrong = set(), []
    for path, answer in answers(lab):
        for way, text in texts(answer):
            for last, kind in KINDS.items():
                if len(way) < len(last) or any(a not in ("*", b) for a, b in zip(last, way[-len(last):])):
                    continue
                if text == "" and last not in NEVER_EMPTY:
                    continue
                seen.add(" ".join(last))
                try:
                    kind(text)
                except (AssertionError, ValueError):
                    wrong.append(f"{path}: {'.'.join(way)} is no {kind.__name__}: {text!r}")
    assert not wrong, "\n".join(wrong)
    assert {" ".join(last) for last in KINDS} - seen == NOT_HERE


def test_docker_29_can_inspect_all_objects(lab, tmp_path):
    clients = find_clients(tmp_path / "config")

    def shown(*args):
        return clients.run(lab, *args).stdout.split()
    for kind in ("container", "network", "service", "node"):
        found = shown(kind, "ls", "-q", *(["-a"] if kind == "container" else []))
        assert found and shown(kind, "inspect", *found)
    tasks = shown("service", "ps", "-q", *shown("service", "ls", "-q"))
    assert len(tasks) >= 5 and shown("inspect", "--type", "task", *tasks)
    assert "10.91.0.0/24" in shown("network", "inspect", "-v", "six", "-f", "{{range .IPAM.Config}}{{.Subnet}} {{end}}")
    assert shown("info") and shown("system", "df", "-v")
