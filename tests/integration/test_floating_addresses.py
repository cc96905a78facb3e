# SPDX-License-Identifier: Apache-2.0
"""Floating addresses, as a client on the lab's network sees them. Node 1 is the only manager."""
import concurrent.futures
import contextlib
import os
import socket
import subprocess
import threading
import time

import pytest

from helpers.cli import swarm
from helpers.earlier import TODAYS
from helpers.floating_addresses import (BOTH, NODES, PORT, V4, V6, add_on_node2, address_lab, answers, arp_filtered,
                                        holders, inspect, ip, unplugged, wait_held)
from helpers.inside import Netns
from helpers.lab import ApiError, wait_for
from helpers.webhooks import HOST, serve

ROUTED = "192.0.2.10"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with address_lab(tmp_path_factory.mktemp("nodes")) as lab:
        yield lab


@pytest.fixture
def lab(cluster):
    yield cluster
    wait_ready(cluster)
    for address in swarm(cluster, "address", "ls", "-q").output.split():
        swarm(cluster, "address", "rm", address)
    wait_for("the removal", lambda: not holders(cluster, V4) + holders(cluster, V6))


def wait_ready(lab):
    wait_for("all nodes", lambda: all(n["Status"]["State"] == "ready" for n in lab.nodes()), 60)


def connect_error(lab, address):
    """None if the first SYN is answered."""
    try:
        connection = connect(lab, address, timeout=0.9)
    except OSError as e:
        return f"{time.strftime('%X')} {address}: {e}"
    # Wait for httpd. Its listen backlog is 9, so it would otherwise drop SYNs if it is not scheduled for 0.1 s.
    with contextlib.suppress(OSError):
        connection.settimeout(5)
        is_served(connection)
    return None


@contextlib.contextmanager
def always_answers(lab):
    done, results = threading.Event(), []

    def keep_connecting():
        while not done.wait(0.02):
            results.extend(connect_error(lab, address) for address in BOTH)
    thread = threading.Thread(target=keep_connecting)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()
    assert set(results) == {None}


def stop_swarmd(lab, node):
    lab.run("kill", node, "swarmd", "TERM")
    wait_for("swarmd to exit", lambda: lab.pid("swarmd", node) is None)


def test_address_follows_a_failure_and_a_drain(lab):
    add_on_node2(lab)
    assert swarm(lab, "address", "ls").output.splitlines()[1].split() == [V4, "active", "node2", "node3"]
    with unplugged(lab, 2):
        wait_for("the standby", lambda: all(answers(lab, address) for address in BOTH))
    wait_held(lab, 3)  # the node that returns does not take it back
    wait_ready(lab)
    swarm(lab, "node", "update", "--availability", "drain", "node3")
    wait_held(lab, 2)
    assert "node3 is drained" in swarm(lab, "address", "move", V4, "node3", fails=True).output
    swarm(lab, "node", "update", "--availability", "active", "node3")
    assert "src fd00:150::2 " in ip(lab, 2, "route", "get", "fd00:150::101")
    assert V4 in swarm(lab, "system", "audit").output


@pytest.mark.parametrize("body, message", [
    ({"Address": V4 + "/24"}, "without a prefix length"), ({"Address": "::ffff:192.0.2.1"}, "reserved range"),
    ({"Address": "192.168.150.2"}, "address of node node2"), ({"Address": V4, "Hook": "a/b"}, "without a path"),
    ({"Address": V4, "Constraints": ["zone"]}, "operator"), ({"Address": V4, "Priority": 1}, "Priority")])
def test_invalid_request_is_refused(cluster, body, message):
    with pytest.raises(ApiError, match=message):
        cluster.api("POST", "/addresses/create", body)


def test_planned_move_and_restart_of_swarmd_lose_no_connect(lab):
    add_on_node2(lab)
    with always_answers(lab):
        stop_swarmd(lab, 2)
        time.sleep(2)  # longer than a standby waits
        lab.run("start", 2)
        wait_ready(lab)
        wait_held(lab, 2)
        lab.run("kill", 3, "swarmd", "STOP")  # the new holder is busy
        try:
            swarm(lab, "node", "update", "--availability", "drain", "node2")
            time.sleep(1.5)
        finally:
            lab.run("kill", 3, "swarmd", "CONT")
        wait_held(lab, 3)
    swarm(lab, "node", "update", "--availability", "active", "node2")


def connect(lab, address, timeout=5):
    with Netns(name=f"swl-{lab.name}-client"):
        return socket.create_connection((address, PORT), timeout)


def is_served(connection):
    with connection:
        connection.sendall(b"GET / HTTP/1.0\r\n\r\n")
        return connection.recv(100).startswith(b"HTTP/")


def handover_tables(lab, node):
    return subprocess.check_output(["ip", "netns", "exec", f"swl-{lab.name}-{node}", "nft", "list", "tables", "netdev"],
                                   text=True, timeout=30).count("swarm_handover_")


def move(lab, node):
    for address in BOTH:
        swarm(lab, "address", "move", address, f"node{node}")
    wait_held(lab, node)


@pytest.mark.slow
def test_open_connections_are_forwarded_after_a_planned_move_but_not_after_a_failover(lab):
    add_on_node2(lab)
    time.sleep(1)  # until the standby has probed
    connections = [connect(lab, address) for address in BOTH]
    move(lab, 3)
    connections += [connect(lab, address) for address in BOTH]
    assert all(map(is_served, connections))
    with unplugged(lab, 3):
        wait_for("the standby", lambda: all(answers(lab, address) for address in BOTH))
        assert handover_tables(lab, 2) == 0
    wait_held(lab, 2)
    wait_for("the former holder to delete its rules", lambda: handover_tables(lab, 3) == 0)


@pytest.mark.slow
def test_forwarding_to_the_previous_holder_survives_a_restart_of_swarmd_and_then_ends(lab):
    add_on_node2(lab)
    time.sleep(1)  # until the standby has probed
    early, late = connect(lab, V4), connect(lab, V4)
    move(lab, 3)
    stop_swarmd(lab, 3)
    lab.run("start", 3)
    assert is_served(early)
    time.sleep(41)  # the forwarding lasts 40 s (ADDRESS_HANDOVER_S)
    with pytest.raises((ConnectionResetError, TimeoutError)):
        is_served(late)
    wait_for("the removal of the rules", lambda: handover_tables(lab, 3) == 0)
    wait_held(lab, 3)


@pytest.mark.slow
def test_clients_return_to_a_holder_that_cannot_release_the_address(lab):
    """Without swarmd, node 2 neither releases the address nor announces it again."""
    add_on_node2(lab)
    mac = ip(lab, 2, "-br", "link", "show", "eth0").split()[2]
    stop_swarmd(lab, 2)
    try:
        for address in BOTH:
            lab.api("POST", f"/addresses/{address}/move", {"Node": "node3"})
        for address in BOTH:
            wait_for("node 3 to yield", lambda: mac in str(inspect(lab, address)), 60)
            assert mac in ip(lab, "client", "neigh", "show", address)
    finally:
        lab.run("start", 2)
    wait_held(lab, 3)


@pytest.mark.slow
def test_failover_needs_no_manager_even_after_a_restart(lab):
    add_on_node2(lab)
    stop_swarmd(lab, 1)
    lab.run("kill", 1, "swarm-manager")
    try:
        stop_swarmd(lab, 3)
        lab.run("start", 3)
        with unplugged(lab, 2):
            wait_for("the standby", lambda: all(answers(lab, address) for address in BOTH))
        wait_held(lab, 3, recorded=False)
    finally:
        lab.run("start", 1)
    wait_held(lab, 3)


@pytest.mark.slow
def test_shutdown_hands_the_address_over_with_its_open_connections(lab):
    add_on_node2(lab)
    wait_for("a standby", lambda: all(inspect(lab, address)["Standbys"] for address in BOTH))
    time.sleep(1)  # until the holder has stored that
    connections = [connect(lab, address) for address in BOTH]
    stop_swarmd(lab, 2)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        with always_answers(lab):
            shutdown = pool.submit(lab.run, "exec", 2, "--", f"{TODAYS}/swarmd", "--stop-all", "--state-dir",
                                   f"/var/lib/swarm-lab/{lab.name}/2", "--run-dir", os.path.dirname(lab.sock(2)),
                                   "--cgroup-parent", f"swarm-lab-{lab.name}-2")
            wait_for("the handover", lambda: holders(lab, V4) == holders(lab, V6) == [3])
        assert all(map(is_served, connections))
        shutdown.result()
    wait_held(lab, 3)
    lab.run("kill", 2, "all")
    lab.run("start", 2)
    wait_for("a standby", lambda: inspect(lab, V4)["Standbys"])
    wait_held(lab, 3)


@pytest.mark.slow
def test_rebooted_node_without_a_leader_takes_the_address_last_and_gives_it_back(lab):
    add_on_node2(lab)
    wait_for("a standby", lambda: all(inspect(lab, address)["Standbys"] for address in BOTH))
    time.sleep(1)  # until it has stored its orders
    stop_swarmd(lab, 1)
    lab.run("kill", 1, "swarm-manager")
    try:
        lab.run("kill", 3, "all")
        lab.run("start", 3)
        ip(lab, "sw", "link", "set", "p2", "down")
        wait_for("the standby", lambda: holders(lab, V4) == holders(lab, V6) == [3])
        ip(lab, "sw", "link", "set", "p2", "up")
        wait_held(lab, 2, recorded=False)
    finally:
        ip(lab, "sw", "link", "set", "p2", "up")
        lab.run("start", 1)
    wait_held(lab, 2)


@pytest.mark.slow
def test_network_that_filters_arp_is_a_problem_and_the_address_stays(lab):
    with arp_filtered(lab, V4):
        swarm(lab, "address", "add", V4)
        first = holders(lab, V4)
        wait_for("the problem", lambda: "--hook" in inspect(lab, V4)["Problem"])
        assert holders(lab, V4) == first and inspect(lab, V4)["Holder"]["Hostname"] == f"node{first[0]}"
    wait_for("its end", lambda: inspect(lab, V4)["Problem"] == "")


@pytest.mark.slow
def test_address_of_another_machine_is_not_taken_and_raises_an_alert(lab):
    with serve(lab, 9000) as server:
        swarm(lab, "alert", "add", "mock", f"http://{HOST}:9000/")
        assert "MAC address" in swarm(lab, "address", "add", HOST, fails=True).output
        assert holders(lab, HOST) == []
        wait_for("the alert", lambda: any("MAC address" in r.body for r in server.requests), 60)
        assert "MAC address" in swarm(lab, "doctor", fails=True).output
        swarm(lab, "alert", "rm", "mock")
    ip(lab, "client", "addr", "add", V4 + "/32", "dev", "eth0")
    swarm(lab, "address", "add", V4, fails=True)
    ip(lab, "client", "addr", "del", V4 + "/32", "dev", "eth0")
    time.sleep(2)  # as while that machine reboots
    assert holders(lab, V4) == []
    assert "is on node2" in swarm(lab, "address", "move", V4, "node2").output
    assert "no interface is in the address's subnet" in swarm(lab, "address", "add", "198.51.100.1", fails=True).output


@pytest.mark.slow
def test_node_policy_must_allow_the_address(lab):
    policy = lab.folder / "2/policy.conf"
    policy.write_text("exec = true\n")
    assert f'has no "floating-address = {V4}"' in \
        swarm(lab, "address", "add", "--constraint", "node.hostname==node2", V4, fails=True).output
    assert holders(lab, V4) == []
    policy.write_text("floating-address = 192.168.150.96/28\n")
    wait_for("the address", lambda: answers(lab, V4))
    policy.unlink()


@pytest.mark.slow
def test_hook_is_retried_and_runs_on_another_node_when_the_holder_is_down(lab):
    """The client's routing table stands for the provider. The hook of node 1 always fails."""
    calls = lab.folder / "calls"
    for i in NODES:
        hook = lab.folder / f"{i}/provider"
        hook.write_text(f'#!/bin/sh\necho "{i} $*" >>{calls}\n[ {i} != 1 ] || {{ echo invalid token; exit 1; }}\n'
                        f'nsenter --net=/run/netns/swl-{lab.name}-client ip route replace "$2" via {lab.ip(i)}\n')
        hook.chmod(0o700)
    output = swarm(lab, "address", "add", "--hook", "provider", ROUTED).output
    assert "is on node2" in output and "status 1: invalid token" in output
    assert answers(lab, ROUTED, timeout=5)
    stop_swarmd(lab, 2)
    lab.run("start", 2)
    wait_ready(lab)
    with unplugged(lab, 2):
        wait_for("the new route", lambda: answers(lab, ROUTED), 60)
    assert calls.read_text().splitlines() == [f"{i} take {ROUTED}" for i in (1, 1, 1, 2, 3)]
