# SPDX-License-Identifier: Apache-2.0
"""The health of each node's ports 80 and 443, as users and a load balancer see it.

Node 1 is the manager, node 2 a labelled worker, node 3 has no proxy."""
import concurrent.futures
import contextlib
import json
import os
import socket
import ssl
import subprocess
import time
from pathlib import Path

import pytest

from helpers import proxy_app
from helpers.earlier import TODAYS
from helpers.floating_addresses import V4, holders
from helpers.https_lab import Https
from helpers.inside import Netns
from helpers.lab import Lab, wait_for
from helpers.load_balancer import ADDRESS, PATH, load_balancer
from helpers.nginx import DEBIAN, SECOND
from helpers.proxy_load import post_requests

slow = pytest.mark.slow
NODES = 1, 2, 3
CLIENT = "192.168.150.250"


@pytest.fixture(scope="module")
def https(tmp_path_factory):
    lab = Lab("balancer")
    lab.hooks = tmp_path_factory.mktemp("hooks")
    lab.env.update(SWARMD_HOOK_DIR=str(lab.hooks))
    try:
        lab.up(3, 1)
        lab.images("busybox")
        lab.run("exec", 3, "--", "ip", "addr", "add", "fd00:150::3/64", "dev", "eth0", "nodad")
        lab.client("ip", "addr", "add", "fd00:150::250/64", "dev", "eth0", "nodad")
        https = Https(lab)
        https.swarm("node", "update", "--label-add", "swarm.https=true", "node2")
        https.enabled = https.enable("--proxy-protocol", ADDRESS, "--shutdown-delay", "7s")
        lab.api("POST", "/services/create", {
            "Name": "app", "Labels": {"swarm.route": "app.test"}, "Mode": {"Global": {}},
            "TaskTemplate": {"ContainerSpec": {
                "Image": "busybox:1", "Mounts": DEBIAN,
                "Command": ["/usr/bin/python3", "-Sc", Path(proxy_app.__file__).read_text()],
                "Healthcheck": {"Test": ["CMD", "/bin/grep", "-q", ":0050 ", "/proc/net/tcp"],
                                "StartPeriod": 60 * SECOND, "StartInterval": SECOND // 10}}}})
        yield https
    finally:
        lab.down()


@pytest.fixture(scope="module")
def balancer(https, tmp_path_factory):
    with load_balancer(https.lab, NODES, tmp_path_factory.mktemp("lb")) as balancer:
        yield balancer


@pytest.fixture(autouse=True)
def lab(https):
    wait_until_all_serve(https)
    yield https.lab
    for node in NODES:
        print(f"node{node}:", https.lab.log(node)[-3000:])


def ports(https):
    return {int(n["Hostname"][4:]): n["Ports"] for n in https.lab.api("GET", "/https")["Nodes"]}


def wait_for_ports(https, node, state, timeout=40):
    wait_for(f"node {node} to be {state}", lambda: ports(https)[node] == state, timeout)


def wait_until_all_serve(https):
    https.lab.wait_running("swarm-proxy", 2, 60)
    https.lab.wait_running("app", 3, 60)
    for node in NODES:
        wait_for_ports(https, node, "serving")
        https.expect("app.test", 200, node=node)


def set_availability(https, node, availability):
    return https.swarm("node", "update", "--availability", availability, f"node{node}")


def exchange(lab, address, port, data):
    with Netns(name=f"swl-{lab.name}-client"):
        s = socket.create_connection((address, port), 5)
    with s:
        s.sendall(data)
        return s.recv(4096).decode(errors="replace")


def health(lab, address):
    return exchange(lab, address, 80, f"GET {PATH} HTTP/1.0\r\n\r\n".encode()).split()[1]


def shut_down(lab, node):
    lab.run("kill", node, "swarmd", "TERM")
    wait_for("swarmd to exit", lambda: lab.pid("swarmd", node) is None)
    return lab.run("exec", node, "--", f"{TODAYS}/swarmd", "--stop-all", "--state-dir",
                   f"/var/lib/swarm-lab/{lab.name}/{node}", "--run-dir", os.path.dirname(lab.sock(node)),
                   "--cgroup-parent", f"swarm-lab-{lab.name}-{node}")


def boot(lab, node):
    lab.run("kill", node, "all")
    lab.run("exec", node, "--", "nft", "flush", "ruleset")
    lab.run("start", node)


def test_enable_shows_the_ports_of_every_node(https):
    rows = [line.split() for line in https.enabled.splitlines()]
    assert rows[-3:] == [["node1", "serving", "serving"], ["node2", "serving", "serving"], ["node3", "none", "serving"]]
    assert ["PROXY", "protocol:", ADDRESS + "/32"] in rows and ["Shutdown", "delay:", "7s"] in rows


@pytest.mark.parametrize("option, value, message", [
    ("--proxy-protocol", "0.0.0.0/0", "could forge"), ("--proxy-protocol", "10.0.0.1/8", "without host bits"),
    ("--shutdown-delay", "90s", "between 0 and 80")])
def test_invalid_setting_is_refused(https, option, value, message):
    assert message in https.swarm("https", "enable", option, value, ok=False)


def test_task_sees_the_address_of_the_client_which_cannot_forge_it(https, lab, balancer):
    behind = Https(lab, address=ADDRESS)
    for _ in NODES:
        seen = json.loads(behind.get("app.test", headers={"X-Forwarded-For": "192.0.2.66"}).text)
        assert seen["x-forwarded-for"] == CLIENT
    header = b"PROXY TCP4 192.0.2.66 192.0.2.1 1234 80\r\n"
    for node in NODES:
        assert exchange(lab, lab.ip(node), 80, header + f"GET {PATH} HTTP/1.0\r\n\r\n".encode()).split()[1] == "400"
    with Netns(name=f"swl-{lab.name}-client"):  # a second header, after that of the load balancer
        s = socket.create_connection((ADDRESS, 443), 5)
    with s, pytest.raises((ssl.SSLError, ConnectionError)):
        s.sendall(header)
        behind.tls.wrap_socket(s, server_hostname="app.test")


def test_drained_node_that_only_forwards_fails_the_check_and_keeps_serving(https, lab, balancer):
    assert "WARNING" not in set_availability(https, 3, "drain")
    try:
        balancer.wait_for(1, 2)
        wait_for_ports(https, 3, "draining")
        assert health(lab, lab.ip(3)) == health(lab, "fd00:150::3") == "503"
        assert health(lab, lab.ip(1)) == health(lab, lab.ip(2)) == "200"
        assert json.loads(https.get("app.test", node=3).text)["x-forwarded-for"] == CLIENT
    finally:
        set_availability(https, 3, "active")
    balancer.wait_for(*NODES)


def test_pausing_the_last_active_proxy_warns(https):
    assert "WARNING" not in set_availability(https, 2, "pause")
    try:
        assert "last active node with an HTTPS proxy" in set_availability(https, 1, "pause")
    finally:
        for node in 1, 2:
            set_availability(https, node, "active")


@contextlib.contextmanager
def no_lost_request(lab, balancer):
    balancer.wait_for(*NODES)
    behind = Https(lab, address=ADDRESS)
    behind.trust()
    with behind.no_lost_request("app.test"):
        yield behind
        balancer.wait_for(*NODES)


@slow
@pytest.mark.parametrize("node", NODES)
def test_drain_and_reboot_lose_no_request_through_the_load_balancer(https, lab, balancer, node):
    with no_lost_request(lab, balancer) as behind, post_requests(behind, "app.test", NODES) as posts:
        set_availability(https, node, "drain")
        wait_for_ports(https, node, "draining")
        lab.wait_running("app", 2)
        shut_down(lab, node)
        boot(lab, node)
        wait_for_ports(https, node, "draining")
        set_availability(https, node, "active")
        wait_until_all_serve(https)
    # Node 3 has no proxy that could ask its clients to reconnect, so their kept connections break.
    assert posts.pop(200) > 0 and [error for error in posts if node != 3 or "'Connection': 'close'" in error] == []


@slow
@pytest.mark.parametrize("node, delay", [(1, "7s"), (2, "8s"), (2, "9s"), (2, "10s"), (3, "7s")])
def test_shutdown_without_a_drain_takes_the_node_out_of_the_load_balancer_first(https, lab, balancer, node, delay):
    """The node has no task of the route, because those exit without finishing their requests."""
    def constrain(*constraints):
        lab.update("app", lambda spec: spec["TaskTemplate"].update(Placement={"Constraints": list(constraints)}))
    https.enable("--shutdown-delay", delay)
    constrain(f"node.hostname!=node{node}")
    try:
        lab.wait_running("app", 2)
        with no_lost_request(lab, balancer):
            assert "waiting for load balancers" in shut_down(lab, node)
            boot(lab, node)
    finally:
        constrain()
        https.enable("--shutdown-delay", "7s")


@slow
def test_address_with_a_hook_is_served_until_the_shutdown_delay_has_ended(https, lab):
    """The client's routing table stands for the provider."""
    routed = "192.0.2.10"
    hook = lab.hooks / "provider"
    hook.write_text(f'#!/bin/sh\nexec nsenter --net=/run/netns/swl-{lab.name}-client ip route replace "$2" via '
                    '"$(ip -4 -o addr show eth0 | awk \'{ sub("/.*", "", $4); print $4; exit }\')"\n')
    hook.chmod(0o700)
    https.swarm("address", "add", "--hook", "provider", routed)
    try:
        https.swarm("address", "move", routed, "node3")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            shutdown = pool.submit(shut_down, lab, 3)
            wait_for("the delay", lambda: health(lab, lab.ip(3)) == "503")
            time.sleep(2)
            assert Https(lab, address=routed).get("app.test").status == 200
            shutdown.result()
        assert 3 not in holders(lab, routed)
        wait_for("the next holder", lambda: health(lab, routed) == "200")
        boot(lab, 3)
    finally:
        https.swarm("address", "rm", routed)


@slow
def test_drained_node_fails_the_check_again_after_its_rules_were_flushed(https, lab):
    set_availability(https, 3, "drain")
    try:
        wait_for_ports(https, 3, "draining")
        lab.run("exec", 3, "--", "nft", "flush", "ruleset")
        wait_for("the redirect", lambda: health(lab, lab.ip(3)) == "503")
        https.swarm("service", "restart", "swarm-proxy")
        wait_for("the redirect to a new proxy", lambda: health(lab, lab.ip(3)) == "503")
        assert https.get("app.test", node=3).status == 200
    finally:
        set_availability(https, 3, "active")


@slow
def test_update_of_the_proxies_is_not_reported(https, lab):
    def versions():
        return [n["Version"]["Index"] for n in lab.nodes()]
    time.sleep(6)  # until earlier changes of the descriptions are stored
    before = versions()
    https.swarm("service", "restart", "swarm-proxy")
    time.sleep(12)  # each node checks
    assert versions() == before


@contextlib.contextmanager
def blocked(lab, node):
    """The node cannot reach the ingress network."""
    lab.run("exec", node, "--", "nft", "add table inet test; add chain inet test c { type filter hook postrouting "
            "priority 0; }; add rule inet test c oifname swgw meta l4proto tcp drop")
    try:
        yield
    finally:
        lab.run("exec", node, "--", "nft", "delete table inet test")


@slow
def test_node_that_cannot_serve_is_a_problem_and_loses_the_floating_address(https, lab):
    https.swarm("address", "add", V4)
    try:
        https.swarm("address", "move", V4, "node3")
        with blocked(lab, 3):
            wait_for_ports(https, 3, "failing")
            wait_for("another holder", lambda: holders(lab, V4) in ([1], [2]))
            Https(lab, address=V4).expect("app.test", 200)
            assert f"port 80 of {lab.ip(3)}: no answer in time" in https.swarm("https", "status")
            assert https.routes()[0]["Problem"] == ""
            wait_for("the problem", lambda: "https-failing" in str(lab.api("GET", "/problems")), 60)
    finally:
        https.swarm("address", "rm", V4)


@slow
def test_other_program_on_port_443_is_the_cause(https, lab, tmp_path):
    https.swarm("https", "disable", "--force")
    lab.wait_running("app", 3)
    time.sleep(4)  # until the proxies have exited
    with subprocess.Popen(["ip", "netns", "exec", f"swl-{lab.name}-2", "busybox", "httpd", "-f", "-p", "443", "-h",
                           tmp_path]) as server:
        try:
            wait_for("the server", lambda: ":443 " in lab.run("exec", 2, "--", "ss", "-Hltn"))
            said = https.enable()
            assert "node2 unreachable failing port 443/tcp" in " ".join(said.split()) and "WARNING" in said
            assert "--host-ip" in said and "another port" not in said
            assert ports(https) == {1: "serving", 2: "failing", 3: "serving"}
        finally:
            server.kill()


@slow
def test_host_ip_is_checked_where_it_is(https, lab):
    def enable(address):
        return [line.split()[2] for line in https.enable("--host-ip", address).splitlines() if line.startswith("node")]
    try:
        assert enable(lab.ip(3)) == ["unused", "unused", "serving"]
        assert enable("") == ["serving"] * 3
        assert enable(lab.ip(3)) == ["unused", "unused", "serving"]
        set_availability(https, 3, "drain")
        wait_for_ports(https, 3, "draining")
        https.enable("--host-ip", "192.168.150.99")
        wait_for("the warning", lambda: "no ready node has an address" in https.swarm("https", "status"))
        assert "--host-ip" in https.routes()[0]["Problem"]
    finally:
        set_availability(https, 3, "active")
        https.enable("--host-ip", "")
