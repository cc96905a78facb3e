# SPDX-License-Identifier: Apache-2.0
"""What happens to connections when tasks start and stop and when nodes fail, with nginx, PostgreSQL and etcd."""
import contextlib
import glob
import os
import re
import signal
import socket
import subprocess
import threading
import time

import pytest

from helpers import dual_stack
from helpers.inside import Netns, ask
from helpers.lab import make_lab, wait_for
from helpers.nginx import DEBIAN, SECOND, nginx, pid_of

POSTGRES = max(glob.glob("/usr/lib/postgresql/*/bin"), default="/usr/bin")  # the VMs import this module without it


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("connections", 3, managers=1)
    try:
        lab.docker("network", "create", "-d", "overlay", "--attachable", "--ipv6", "inner")
        lab.probe = dual_stack.run(lab, 1, "client", "inner")
        lab.inner = lab.probe.netns
        lab.run("exec", 2, "--", "ip", "addr", "add", "fd00:150::2/64", "dev", "eth0", "nodad")
        lab.client("ip", "addr", "add", "fd00:150::250/64", "dev", "eth0", "nodad")
        lab.outer = Netns(name=f"swl-{lab.name}-client")
        yield lab
    finally:
        lab.down()


def run_service(lab, name, script, node=None, replicas=1, ports=(), **container):
    spec = {"Image": "busybox:1", "Command": ["sh", "-c", script], "Mounts": DEBIAN, "StopGracePeriod": SECOND,
            **container}
    lab.create(name, replicas=replicas, networks=["inner"], ports=ports, ContainerSpec=spec,
               Placement={"Constraints": [f"node.hostname==node{node}"] if node else []})
    return lab.wait_running(name, replicas, 60)


def address(task):
    return next(a["Addresses"][0].split("/")[0] for a in task["NetworksAttachments"]
                if a["Network"]["Spec"]["Name"] != "ingress")


def client_resolves(lab, name):
    return ask(lab.probe.pid, name)[1]


def connect(netns, host, port):
    with netns:
        return socket.create_connection((host, port), 5)


def http_status(netns, host, port):
    with connect(netns, host, port) as s:
        s.sendall(b"GET / HTTP/1.0\r\n\r\n")
        return s.recv(4096)[9:12].decode()


def test_etcd_members_find_each_other_before_they_are_healthy(lab):
    peers = ",".join(f"etcd-{i}=http://etcd-{i}:2380" for i in (1, 2, 3))
    tasks = run_service(
        lab, "etcd", f"exec /usr/bin/etcd --name $HOSTNAME --data-dir /tmp/data --initial-cluster {peers} "
        "--listen-peer-urls http://0.0.0.0:2380 --initial-advertise-peer-urls http://$HOSTNAME:2380 "
        "--listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://$HOSTNAME:2379",
        replicas=3, Hostname="etcd-{{.Task.Slot}}",
        Healthcheck={"Test": ["CMD-SHELL", "wget -qO- http://127.0.0.1:2379/health | grep true"],
                     "Interval": SECOND, "StartPeriod": 60 * SECOND, "StartInterval": SECOND // 2})
    assert len({t["NodeID"] for t in tasks}) == 3
    assert len(lab.tasks("etcd")) == 3  # none had to be restarted
    wait_for("the members in DNS", lambda: client_resolves(lab, "tasks.etcd") == sorted(map(address, tasks)))
    lab.api("DELETE", "/services/etcd")


def test_update_waits_for_a_stalled_entry_node(lab):
    old, = run_service(lab, "web", nginx("return 200;"), node=2, ports=[(8100, 80)], StopSignal="SIGQUIT",
                       Healthcheck={"Test": ["CMD-SHELL", "wget -qO- http://127.0.0.1"], "Interval": SECOND // 5,
                                    "StartPeriod": 60 * SECOND, "StartInterval": SECOND // 5})
    wait_for("an answer", lambda: http_status(lab.outer, lab.ip(3), 8100) == "200")
    results, done = [], threading.Event()

    def request():
        while not done.wait(0.005):
            try:
                results.append(http_status(lab.outer, lab.ip(3), 8100))
            except OSError as e:
                results.append(repr(e))

    def force(spec):
        spec["TaskTemplate"]["ForceUpdate"] = 1
        spec["UpdateConfig"] = {"Order": "start-first", "Parallelism": 1}

    def old_task():
        return lab.api("GET", f"/tasks/{old['ID']}")

    client = threading.Thread(target=request)
    stalled = lab.pid("swarmd", 3)
    # The leader does not wait for a node that is down, and the new task may take longer to start than a lease lasts.
    lab.docker("swarm", "update", "--dispatcher-heartbeat", "60s")
    client.start()
    try:
        os.kill(stalled, signal.SIGSTOP)
        lab.update("web", force)
        wait_for("the decision to stop the old task", lambda: old_task()["DesiredState"] == "shutdown")
        # No event may occur here: the node stays stalled for four times the minimum delay of the stop signal.
        time.sleep(1)
        os.kill(stalled, signal.SIGCONT)
        wait_for("the end of the old task", lambda: old_task()["Status"]["State"] == "shutdown")
        count = len(results)
        wait_for("more requests", lambda: len(results) > count + 20)
    finally:
        os.kill(stalled, signal.SIGCONT)
        done.set()
        client.join()
        lab.docker("swarm", "update", "--dispatcher-heartbeat", "5s")
    assert set(results) == {"200"}
    lab.api("DELETE", "/services/web")


def test_proxy_with_an_old_address_is_refused_at_once(lab):
    backend, = run_service(lab, "backend", nginx("return 200;"), node=2)
    proxy, = run_service(lab, "proxy", nginx(f"proxy_pass http://{address(backend)};"), node=3)
    wait_for("an answer", lambda: http_status(lab.inner, address(proxy), 80) == "200")
    lab.api("DELETE", "/services/backend")
    wait_for("the end of the backend", lambda: backend["ID"] not in [t["ID"] for t in lab.api("GET", "/tasks")])
    assert http_status(lab.inner, address(proxy), 80) == "502"
    wait_for("a refusal, and not a timeout of ARP or TCP",
             lambda: "Connection refused" in lab.docker("service", "logs", "proxy").stderr)
    lab.api("DELETE", "/services/proxy")


def test_idle_client_is_reset_when_a_container_is_removed_by_force(lab):
    lab.docker("run", "-d", "--name", "victim", "--network", "inner", "busybox:1", "nc", "-ll", "-p", "7", "-e", "cat",
               node=2)
    host, = wait_for("its name", lambda: client_resolves(lab, "victim"))
    with wait_for("a connection", lambda: connect(lab.inner, host, 7)) as s:
        s.sendall(b"x")
        assert s.recv(1) == b"x"
        lab.docker("rm", "-f", "victim", node=2)
        with contextlib.suppress(ConnectionResetError):
            assert s.recv(1) == b""


def bridges(lab, node):
    pinned = f"--net=/var/lib/swarm-lab/{lab.name}/{node}/netns/overlay"
    return set(re.findall(r"swB\w+", lab.run("exec", node, "--", "nsenter", pinned, "ip", "link")))


@pytest.mark.parametrize("leader", ["same", "new"])
def test_tasks_keep_their_network_during_the_grace_period_after_stack_rm(lab, leader):
    service = """
    image: busybox:1
    command: [sh, -c, "trap 'touch /tmp/stopping' TERM; nc -ll -p 7 -e cat & while :; do wait; done"]
    stop_grace_period: 60s
    deploy: {placement: {constraints: [node.hostname==node%d]}}"""
    stack = f"version: '3.8'\nservices:\n  a:{service % 1}\n  b:{service % 2}"
    before = {node: bridges(lab, node) for node in (1, 2)}
    lab.docker("stack", "deploy", "-c", "-", "last", stdin=stack)
    a, b = (lab.wait_running(name, 1)[0] for name in ("last_a", "last_b"))
    inside = Netns(pid_of(a))
    vip, = wait_for("the VIP", lambda: ask(pid_of(a), "b")[1])
    # A new leader continues after the highest VNI in use. If it reused the stack's VNI, the old network would end.
    lab.docker("network", "create", "-d", "overlay", "highest-vni")
    try:
        with wait_for("a connection", lambda: connect(inside, vip, 7)) as established:
            lab.docker("stack", "rm", "last")
            for task in (a, b):
                wait_for("the stop signal", lambda: os.path.exists(f"/proc/{pid_of(task)}/root/tmp/stopping"))
            if leader == "new":  # it does not know the removed network
                old_manager = lab.manager_pid(1)
                os.kill(old_manager, signal.SIGKILL)
                wait_for("another manager", lambda: lab.manager_pid(1) not in (None, old_manager) and lab.nodes())
            lab.docker("stack", "deploy", "-c", "-", "last", stdin=stack.replace("60s", "0s"))  # the same subnet again
            again = [lab.wait_running(name, 1)[0] for name in ("last_a", "last_b")]
            wait_for("the new stack", lambda: connect(Netns(pid_of(again[0])), address(again[1]), 7)).close()
            with connect(inside, address(b), 7) as new:
                for s in (established, new):
                    s.sendall(b"x")
                    assert s.recv(1) == b"x"
    finally:
        for task in (a, b):
            os.kill(pid_of(task), signal.SIGKILL)
        lab.docker("stack", "rm", "last")
        lab.docker("network", "rm", "highest-vni")
    for node in (1, 2):
        wait_for("the removal of the network", lambda: bridges(lab, node) <= before[node])


def restart(lab, node):
    lab.run("heal")
    lab.run("start", node)
    wait_for("the node", lambda: lab.api("GET", f"/nodes/node{node}")["Status"]["State"] == "ready")


@pytest.mark.slow
def test_database_clients_outlive_swarmd_and_are_reset_when_the_node_dies(lab):
    def sql(netns, host, program, *args):
        with netns:
            p = subprocess.Popen(
                [f"{POSTGRES}/{program}", *args, f"host={host} user=db dbname=postgres keepalives=0 connect_timeout=5"],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        cleanup.callback(p.wait)
        cleanup.callback(p.kill)
        p.stdin.write("select 1;")
        p.stdin.close()
        return p

    def sessions():
        return sql(lab.inner, address(db), "psql", "-Atc", "select count(*) from pg_stat_activity where backend_type "
                   "= 'client backend' and pid != pg_backend_pid()").stdout.read().strip()

    db, = run_service(
        lab, "db", "echo db:x:999:999::/tmp:/bin/sh >>/etc/passwd; chmod 1777 /tmp; "
        f"exec /usr/bin/setpriv --reuid 999 sh -c '{POSTGRES}/initdb -N -A trust /tmp/data && "
        f"echo host all all all trust >>/tmp/data/pg_hba.conf && exec {POSTGRES}/postgres -D /tmp/data -h \\* -k /tmp'",
        node=3, ports=[(5432, 5432)])
    lab.update("db", lambda spec: spec["EndpointSpec"]["Ports"][0].update(HostIP="*"))
    db, = wait_for("its new task", lambda: [t for t in lab.running("db") if t["ID"] != db["ID"]], 60)
    vip, = wait_for("the VIP", lambda: client_resolves(lab, "db"))
    with contextlib.ExitStack() as cleanup:
        wait_for("the database", lambda: sessions() == "0", 60, every=0.3)
        clients = {}
        ways = [(lab.outer, lab.ip(2)), (lab.outer, "fd00:150::2"), (lab.inner, vip), (lab.inner, address(db))]
        ways += [(lab.inner, lab.probe.dig("AAAA", name)[0]) for name in ("db", "tasks.db")]
        for netns, host in ways:
            clients[host, "idle"] = sql(netns, host, "psql", "-c", "select pg_sleep(600)")
            clients[host, "busy"] = sql(netns, host, "pgbench", "-n", "-f", "-", "-c", "2", "-R", "50", "-T", "600")
        wait_for("all sessions", lambda: sessions() == "18", every=0.3)

        cleanup.callback(restart, lab, 3)
        # If the leader saw the connection close, the node would be disconnected for 90 s before it is down.
        lab.run("exec", 3, "--", "nft", "table inet lab { chain session { type filter hook output priority 0; "
                "tcp dport 2377 drop; }; }")
        lab.run("kill", 3, "swarmd")
        wait_for("the node to be down", lambda: lab.api("GET", "/nodes/node3")["Status"]["State"] == "down", 120)
        wait_for("the task to leave DNS", lambda: not client_resolves(lab, "tasks.db"))
        assert sessions() == "18"
        assert [name for name, p in clients.items() if p.poll() is not None] == []

        lab.run("partition", 3)
        lab.run("kill", 3, "all")
        for name, p in clients.items():
            wait_for(f"the end of client {name}", lambda: p.poll() is not None, 30)
            assert "server closed the connection unexpectedly" in p.stdout.read() or name[1] == "busy" and p.returncode
        with pytest.raises(ConnectionRefusedError):
            connect(lab.inner, address(db), 5432)
