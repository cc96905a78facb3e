# SPDX-License-Identifier: Apache-2.0
"""The HTTPS proxy in a cluster, as its clients see it.

Node 1 is the manager, node 2 a labelled worker, node 3 has no proxy."""
import contextlib
import json
import os
import signal
import socket
import time
from pathlib import Path

import pytest

from helpers import proxy_app
from helpers.floating_addresses import V4, holders
from helpers.https_lab import Https
from helpers.inside import Netns
from helpers.lab import Lab, wait_for
from helpers.nginx import DEBIAN, SECOND, pid_of
from helpers.proxy_app import WebSocket
from helpers.proxy_load import post_requests

slow = pytest.mark.slow


def create(lab, name, route, replicas=1, constraints=()):
    """Its tasks exit at once on SIGTERM."""
    lab.api("POST", "/services/create", {
        "Name": name, "Labels": {"swarm.route": route}, "Mode": {"Replicated": {"Replicas": replicas}},
        **{c: {"Order": "start-first", "Parallelism": 2, "Monitor": SECOND // 10}
           for c in ("UpdateConfig", "RollbackConfig")},
        "TaskTemplate": {"Placement": {"Constraints": list(constraints)}, "ContainerSpec": {
            "Image": "busybox:1", "Mounts": DEBIAN, "Hostname": "{{.Task.ID}}",
            "Command": ["/usr/bin/python3", "-Sc", Path(proxy_app.__file__).read_text()],
            "Healthcheck": {"Test": ["CMD", "/bin/grep", "-q", ":0050 ", "/proc/net/tcp"], "StartPeriod": 60 * SECOND,
                            "StartInterval": SECOND // 10}}}})


@pytest.fixture(scope="module")
def https(tmp_path_factory):
    lab = Lab("proxy")
    lab.hooks = tmp_path_factory.mktemp("hooks")
    lab.env.update(SWARMD_METRICS_ADDR=":9323", SWARMD_HOOK_DIR=str(lab.hooks))
    try:
        lab.up(3, 1)
        lab.images("busybox")
        for node in 1, 3:
            lab.run("exec", node, "--", "ip", "addr", "add", f"fd00:150::{node}/64", "dev", "eth0", "nodad")
        lab.client("ip", "addr", "add", "fd00:150::250/64", "dev", "eth0", "nodad")
        https = Https(lab)
        https.swarm("node", "update", "--label-add", "swarm.https=true", "node2")
        https.enable()
        create(lab, "app", "app.test", replicas=2)
        yield https
    finally:
        lab.down()


@pytest.fixture(autouse=True)
def lab(https):
    https.lab.wait_running("swarm-proxy", 2)
    https.lab.wait_running("app", 2)
    for node in 1, 2, 3:
        https.expect("app.test", 200, node=node)
    yield https.lab
    for node in 1, 2, 3:
        print(f"node{node}:", https.lab.log(node)[-2000:])


def task_on(lab, service, node):
    return next(t for t in lab.running(service) if lab.number_of(t["NodeID"]) == node)


def address(task):
    return task["NetworksAttachments"][0]["Addresses"][0].split("/")[0]


@contextlib.contextmanager
def posting(https):
    with post_requests(https, "app.test", (1, 2, 3)) as results:
        yield
    print(results)
    assert list(results) == [200], results


def replace_tasks(https, service, *command):
    old = https.lab.running(service)
    https.swarm("service", *command, "--detach", service)
    wait_gone(old)
    https.lab.wait_running(service, len(old))


def wait_gone(tasks):
    wait_for("the old tasks to exit", lambda: not any(os.path.exists(f"/proc/{pid_of(t)}") for t in tasks), 40)


def restart_swarmd(lab, node, how):
    lab.run("kill", node, "swarmd", how)
    wait_for("swarmd to exit", lambda: lab.pid("swarmd", node) is None)
    lab.run("start", node)


@contextlib.contextmanager
def no_manager(lab):
    pid = lab.manager_pid(1)
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


def test_task_learns_the_clients_address_through_every_node(lab):
    for entry, client in ((lab.ip, "192.168.150.250"), ("[fd00:150::{}]".format, "fd00:150::250")):
        for node in 1, 3:
            r = lab.client("curl", "-sSk", "--http2", "--noproxy", "*", "--resolve", f"app.test:443:{entry(node)}",
                           "-H", "X-Forwarded-For: 192.0.2.9", "https://app.test/")
            assert json.loads(r.stdout)["x-forwarded-for"] == client
    assert 'swarm_route_requests_total{route="app.test",service="app",code="2xx"}' in lab.get(1, 9323, "/metrics")


def test_proxy_is_confined_and_reaches_only_routed_ports(lab):
    pid, target = pid_of(task_on(lab, "swarm-proxy", 1)), lab.running("app")[0]
    status = Path(f"/proc/{pid}/status").read_text()
    for line in "Uid:\t65443", "CapBnd:\t0000000000000000", "NoNewPrivs:\t1", "Seccomp:\t2":
        assert line in status
    expected = "dev etc lib lib64 proc run swarm-htpasswd sys usr .dockerenv".split()
    assert set(os.listdir(f"/proc/{pid}/root")) <= set(expected)
    assert all(os.statvfs(f"/proc/{pid}/root/{d}").f_flag & os.ST_RDONLY for d in (".", "usr", "lib", "swarm-htpasswd"))
    with Netns(pid_of(target)), socket.create_server(("", 81)), Netns(pid):
        socket.create_connection((address(target), 80), 5).close()
        for destination in (address(target), 81), (lab.ip(1), 9323), (lab.ip(2), 9323):
            pytest.raises(ConnectionRefusedError, socket.create_connection, destination, 5)


def test_update_loses_no_request(https):
    with posting(https):
        replace_tasks(https, "app", "update", "--force")


def test_restart_of_swarmd_loses_no_request(https, lab):
    with posting(https), WebSocket(https.connect("app.test", 2).sock, "app.test") as ws:
        restart_swarmd(lab, 2, "KILL")
        https.swarm("service", "update", "--detach", "--route-add", "after.test", "app")
        https.expect("after.test", 200, node=2)
        assert ws.echoes()


def test_crashed_proxy_is_restarted_without_a_manager(https, lab):
    before = task_on(lab, "swarm-proxy", 2)
    with no_manager(lab):
        os.kill(pid_of(before), signal.SIGKILL)
        wait_gone([before])
        https.expect("app.test", 200, node=2)
    wait_for("the new process", lambda: any(t["ID"] == before["ID"] and pid_of(t) not in (0, pid_of(before))
                                            for t in lab.running("swarm-proxy")))


@slow
def test_rollback_scaling_and_renewal_lose_no_request(https, lab):
    def served():
        with contextlib.closing(https.connect("app.test")) as c:
            return c.sock.getpeercert()["serialNumber"]

    with posting(https):
        replace_tasks(https, "app", "update", "--env-add", "A=1")
        replace_tasks(https, "app", "rollback")
        for replicas in 4, 1, 2:
            https.swarm("service", "scale", "--detach", f"app={replicas}")
            wait_for("the tasks", lambda: sum(t["Status"]["State"] == "running" for t in lab.tasks("app")) == replicas)
        before = served()
        https.swarm("cert", "renew", "app.test")
        wait_for("the new certificate", lambda: served() != before)


def test_replacing_the_proxy_and_draining_its_node_lose_no_request(https, lab):
    with posting(https):
        replace_tasks(https, "swarm-proxy", "restart")
        https.swarm("service", "scale", "--detach", "app=4")
        lab.wait_running("app", 4)
        old = [task_on(lab, service, 2) for service in ("app", "swarm-proxy")]
        https.swarm("node", "update", "--availability", "drain", "node2")
        wait_gone(old)
        https.swarm("node", "update", "--availability", "active", "node2")
        https.swarm("service", "scale", "--detach", "app=2")
        lab.wait_running("swarm-proxy", 2)


@contextlib.contextmanager
def floating_address_on_node2(https, address, *options):
    """Yields a client that connects to the address."""
    client = Https(https.lab, address=address)
    https.swarm("address", "add", *options, address)
    try:
        https.swarm("address", "move", address, "node2")
        client.expect("app.test", 200)
        yield client
    finally:
        https.swarm("address", "rm", address)
        https.swarm("node", "update", "--availability", "active", "node2")


def drain_node2(https):
    proxy = task_on(https.lab, "swarm-proxy", 2)
    https.swarm("node", "update", "--availability", "drain", "node2")
    wait_gone([proxy])


@slow
def test_drained_holder_serves_its_address_without_a_proxy_until_it_has_moved(https, lab):
    """The client's routing table stands for a provider, whose hook takes longer than the drain."""
    address, blocked, hook = "192.0.2.10", lab.hooks / "blocked", lab.hooks / "provider"
    hook.write_text(f"#!/bin/sh\nwhile [ -e {blocked} ]; do sleep 0.1; done\n")
    hook.chmod(0o700)
    lab.client("ip", "route", "replace", address, "via", lab.ip(2))
    with floating_address_on_node2(https, address, "--hook", "provider") as client:
        blocked.touch()
        with client.no_lost_request("app.test"):
            drain_node2(https)
            time.sleep(1)
        assert lab.api("GET", f"/addresses/{address}")["State"] == "pending"
        blocked.unlink()


@slow
def test_draining_the_holder_of_an_address_loses_no_request(https, lab):
    with floating_address_on_node2(https, V4) as client:
        with client.no_lost_request("app.test", pause=0):
            drain_node2(https)
            wait_for("the move", lambda: holders(lab, V4) in ([1], [3]))


@slow
def test_moving_an_address_loses_no_slow_request_on_kept_connections(https, lab):
    """Node 2 has the proxy of the first connections. Node 3 has none, so its mesh passes them to another node."""
    with floating_address_on_node2(https, V4) as client:
        with posting(client):
            time.sleep(1)
            drain_node2(https)
            wait_for("the move", lambda: holders(lab, V4) in ([1], [3]))
            time.sleep(1)
        https.swarm("address", "move", V4, "node3")
        with posting(client):
            time.sleep(1)
            https.swarm("address", "move", V4, "node1")
            time.sleep(2)
        assert holders(lab, V4) == [1]


@slow
def test_restarts_without_a_manager_and_a_flushed_ruleset(https, lab):
    with posting(https):
        with no_manager(lab):
            restart_swarmd(lab, 2, "TERM")
            assert https.get("app.test/sleep/1", 2).status == 200
        for node in 1, 2, 3:
            restart_swarmd(lab, node, "TERM")
        replace_tasks(https, "app", "update", "--force")
    lab.run("exec", 2, "--", "nft", "flush", "ruleset")
    replace_tasks(https, "app", "update", "--force")
    https.expect("app.test", 200, node=2)


@slow
def test_websocket_delays_only_its_own_task_and_no_task_means_503(https, lab):
    create(lab, "chat", "chat.test", replicas=2)
    tasks = lab.wait_running("chat", 2)
    https.expect("chat.test", 200)
    with WebSocket(https.connect("chat.test").sock, "chat.test") as ws:
        https.swarm("service", "scale", "--detach", "chat=0")
        wait_for("the idle task to exit", lambda: not all(os.path.exists(f"/proc/{pid_of(t)}") for t in tasks), 3)
        began = time.monotonic()
        assert https.get("chat.test").status == 503 and time.monotonic() - began < 0.9  # a retry takes 1 s
        assert ws.echoes()
        wait_gone(tasks)
    https.swarm("service", "rm", "chat")


@slow
def test_closed_port_is_reported_without_traffic(https, lab):
    def problem():
        return next(r["Problem"] for r in https.routes() if r["Route"] == "closed.test")

    https.swarm("service", "update", "--detach", "--route-add", "closed.test,port=81", "app")
    wait_for("the problem", lambda: "81" in problem(), 20, every=0.3)
    with Netns(pid_of(lab.running("app")[0])):
        listener = socket.create_server(("", 81))
    with listener:
        wait_for("its end", lambda: not problem(), 20, every=0.3)
    https.swarm("service", "update", "--detach", "--route-rm", "closed.test", "app")


@slow
def test_tasks_of_an_unreachable_node_are_left_out_without_a_manager(https, lab):
    def answers_quickly():
        began = time.monotonic()
        return all(https.get("wide.test", 2).status == 200 for _ in range(6)) and time.monotonic() - began < 1.5

    create(lab, "wide", "wide.test", replicas=3)
    lab.wait_running("wide", 3)
    wait_for("the task of node 3", lambda: task_on(lab, "wide", 3)["ID"] in https.get("wide.test", 2).text)
    try:
        with no_manager(lab):
            lab.run("partition", 3)
            wait_for("quick answers", answers_quickly)
    finally:
        lab.run("heal")
    https.swarm("service", "rm", "wide")


@slow
def test_proxy_returns_after_a_reboot(https, lab):
    lab.run("kill", 2, "all")
    lab.run("start", 2)
    wait_for("a request through its proxy", lambda: https.get("app.test", 2).status == 200 and
             "swarm_route_requests_total{" in (lab.get(2, 9323, "/metrics") or ""))
