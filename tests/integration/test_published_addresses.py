# SPDX-License-Identifier: Apache-2.0
"""Ports of services on a chosen host address, and conflicts with a node's own ports."""
import subprocess

import pytest

from helpers.cli import SWARM, swarm
from helpers.host_listener import HostListener, ask
from helpers.lab import make_lab, wait_for

QUICK = ("-d", "--stop-grace-period", "0s", "--no-resolve-image")
IP6 = "fd00:77::1"
DUAL_STACK_SERVER = ("sh", "-c", "echo Hello >/index.html && exec httpd -f -h /")


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("hostip", 2, managers=1, images=("web",))
    try:
        lab.images("web", node=2)
        lab.run("exec", 1, "--", "ip", "addr", "add", IP6 + "/128", "dev", "eth0", "nodad")
        yield lab
    finally:
        lab.down()


def from_node(lab, node, host, port):
    return "Hello" in lab.run("exec", node, "--", "curl", "-sg", "--max-time", "2", f"http://{host}:{port}/",
                              check=False)


def addresses(lab, service):
    return [p.get("HostIP", "") for p in lab.service(service)["Spec"]["EndpointSpec"]["Ports"]]


def problems(lab, node):
    n = lab.api("GET", f"/nodes/node{node}")
    return [p["Message"] for p in n["Status"].get("Problems") or [] if p["Kind"] == "port-conflict"]


def test_stack_port_stays_on_its_address_through_updates_by_docker(lab):
    stack = """
services:
  web: {image: "web:1", stop_grace_period: 0s, ports: ["%s8081:80"]}
version: "3.8"
"""
    deploy = ("stack", "deploy", "--resolve-image", "never", "-c", "-", "shop")
    swarm(lab, *deploy, stdin=stack % "127.0.0.1:")
    for node in (1, 2):
        wait_for("the port", lambda node=node: from_node(lab, node, "127.0.0.1", 8081))
        assert not lab.get(node, 8081)
    assert "127.0.0.1:8081->80/tcp" in swarm(lab, "service", "ls").stdout

    lab.docker("service", "update", "-d", "--label-add", "a=b", "shop_web")
    lab.docker(*deploy, stdin=stack % "127.0.0.1:")
    assert addresses(lab, "shop_web") == ["127.0.0.1"]

    swarm(lab, *deploy, stdin=stack % "")
    wait_for("the port is open", lambda: lab.get(2, 8081))
    swarm(lab, "stack", "rm", "shop")


def test_two_services_share_a_port_on_different_addresses(lab):
    lab.docker("service", "create", *QUICK, "--name", "one", "-p", "8082:80", "-l", "swarm.host-ip=" + lab.ip(1),
               "web:1")
    swarm(lab, "service", "create", *QUICK, "--name", "two", "-p", lab.ip(2) + ":8082:80",
          "-p", f"published=8082,target=80,host_ip={IP6}", "web:1", *DUAL_STACK_SERVER)
    refused = lab.docker("service", "create", *QUICK, "-p", "8082:80", "web:1", check=False)
    assert "already in use by service" in refused.stderr
    wait_for("both", lambda: lab.get(1, 8082) and lab.get(2, 8082))
    assert not from_node(lab, 1, "127.0.0.1", 8082)
    lab.docker("run", "--rm", "-p", "127.0.0.1:8082:80", "web:1", "true")
    lab.docker("service", "rm", "one")
    wait_for("the first address closes", lambda: not lab.get(1, 8082))
    assert lab.get(2, 8082)
    wait_for("IPv6", lambda: from_node(lab, 1, f"[{IP6}]", 8082))
    lab.docker("service", "rm", "two")


def test_host_mode_tasks_share_a_node_on_different_addresses(lab):
    hosts = {"lo4": "127.0.0.1", "lo6": "[::1]", "own": lab.ip(1)}
    for name, host in hosts.items():
        swarm(lab, "service", "create", *QUICK, "--name", name, "--constraint", "node.hostname==node1",
              "-p", f"mode=host,published=8083,target=80,host_ip={host}", "web:1")
    for name, host in hosts.items():
        lab.wait_running(name, 1)
        wait_for(host, lambda host=host: from_node(lab, 1, host, 8083))
        assert f"{host}:8083->80/tcp" in swarm(lab, "service", "ps", name).stdout
    lab.docker("service", "rm", "own")
    wait_for("the node's address closes", lambda: not lab.get(1, 8083))
    assert from_node(lab, 1, "127.0.0.1", 8083) and not from_node(lab, 1, f"[{IP6}]", 8083)
    lab.docker("service", "rm", "lo4", "lo6")


def test_conflicts_with_containers_and_the_visualizer_are_named(lab):
    lab.docker("run", "-d", "--name", "early", "-p", "8084:80", "web:1", node=2)
    lab.docker("service", "create", *QUICK, "--name", "mesh", "-p", "8084:80", "web:1")
    created = lab.docker("service", "create", *QUICK, "--name", "page", "-p", "8080:80", "web:1")
    assert "port of the visualizer" in created.stderr
    assert wait_for("the problem", lambda: problems(lab, 2)) == [
        "port 8084/tcp of service mesh does not work on this node, because container early already publishes it"]
    wait_for("the page", lambda: lab.get(1, 8080))
    wait_for("the mesh", lambda: lab.get(1, 8084))
    late = lab.docker("run", "--rm", "-p", "8084:80", "web:1", "true", check=False)
    assert "port is already allocated. Service mesh publishes port 8084" in late.stderr

    lab.docker("rm", "-f", "early", node=2)
    wait_for("the service gets the port", lambda: lab.get(2, 8084))
    wait_for("the problem ends", lambda: not problems(lab, 2))
    assert not problems(lab, 1)
    lab.docker("service", "rm", "mesh", "page")


def test_listeners_of_the_host_keep_their_addresses(lab):
    with HostListener(lab, 1, "::", 8085), HostListener(lab, 1, "0.0.0.0", 8086), HostListener(lab, 1, IP6, 8087):
        swarm(lab, "service", "create", *QUICK, "--name", "late", "-p", "8085-8087:80", "--update-monitor", "1ms",
              "web:1", *DUAL_STACK_SERVER)
        wait_for("the free addresses", lambda: lab.get(2, 8085) and lab.get(1, 8087), 90)
        wait_for("the free family", lambda: from_node(lab, 1, f"[{IP6}]", 8086), 90)
        assert [lab.get(1, port, seconds=20) for port in (8085, 8086)] == ["host", "host"]
        assert {ask(lab, 1, *at) for at in ((IP6, 8085), ("::1", 8085), (IP6, 8087))} == {"host"}
        message = "port 8085/tcp of service late is not published on 0.0.0.0 and :: of this node"
        wait_for("the problem", lambda: message in "".join(problems(lab, 1)), 90)
        assert "node1: " + message in lab.docker("service", "update", "-d", "late").stderr
        scaled = subprocess.run([SWARM, "-H", "unix://" + lab.sock(1), "service", "scale", "late=1"], text=True,
                                capture_output=True, timeout=120)
        assert "WARNING: node node1: " + message in scaled.stderr
    wait_for("the service gets the port", lambda: lab.get(1, 8085) == "Hello\n", 120)
    lab.docker("service", "rm", "late")
