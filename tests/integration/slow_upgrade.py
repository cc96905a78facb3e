# SPDX-License-Identifier: Apache-2.0
"""Upgrades of running clusters from earlier releases, which are compiled from the Git history on first use."""
import concurrent.futures
import contextlib
import functools
import glob
import os
import platform
import re
import shutil
import socket
import subprocess
import threading

import pytest

from helpers import earlier, snapshots
from helpers.cli import swarm
from helpers.https_lab import Https
from helpers.inside import Netns, ask
from helpers.lab import Lab, wait_for
from helpers.managers import make_it_lead, snapshots_every
from helpers.own_names import own_folder
from helpers.upgrades import install
from helpers.writers import Writer


# ---- running tasks ----

@pytest.fixture(scope="module")
def build():
    """build(commit) returns the directory with the programs of that commit, and builds them once."""
    with contextlib.ExitStack() as cleanup:
        @functools.cache
        def build(commit):
            if earlier.git("cat-file", "-e", commit + "^{commit}").returncode != 0:
                pytest.skip(f"this clone has no history back to {commit}")
            system = platform.freedesktop_os_release().get("VERSION_CODENAME")
            if commit in (earlier.FIRST, earlier.SECOND) and system != "bookworm":
                pytest.skip(f"{commit} compiles only on Debian 12")
            folder = own_folder("earlier")
            cleanup.callback(shutil.rmtree, folder)
            return earlier.build(commit, folder)
        yield build


@pytest.fixture
def cluster(build, commit):
    """Two nodes running the earlier programs from a directory in which they can be replaced."""
    programs = build(commit)
    lab = Lab("upgrade")
    try:
        shutil.rmtree(programs + "-both", ignore_errors=True)  # from an earlier lab of the same commit
        lab.bin = lab.env["SWARM_BIN"] = shutil.copytree(programs, programs + "-both")
        lab.up(2, managers=1)
        lab.images("busybox")
        yield lab
    finally:
        lab.down()


def identity(lab):
    """Maps each task to its container ID, PID and process start time (in ticks since boot)."""
    found = {}
    for t in lab.running("web"):
        c = t["Status"]["ContainerStatus"]
        with open(f"/proc/{c['PID']}/stat") as f:
            found[t["ID"]] = (c["ContainerID"], c["PID"], f.read().rsplit(")", 1)[1].split()[19])
    return found


def started(lab):
    return {c["Id"]: lab.api("GET", f"/containers/{c['Id']}/json", node=n)["State"]["StartedAt"]
            for n in (1, 2) for c in lab.api("GET", "/containers/json", node=n)}


def answers(lab):
    """Checks the published port on both nodes, and that the tasks reach the service by name."""
    return all(lab.get(node, 8086, "/hostname") for node in (1, 2) for _ in range(2)) and all(
        lab.inside(t["Status"]["ContainerStatus"]["PID"], "wget", "-qO-", "http://web/hostname").returncode == 0
        for t in lab.running("web"))


def connect(address, timeout):
    """Binds first, which makes the source port unique. A task of an earlier version cannot tell apart two
    connections from the same address and port through different nodes."""
    return socket.create_connection(address, timeout, source_address=("0.0.0.0", 0))


def open_connections(lab):
    """Idle connections to the tasks: through the published port of each node, and from each task through the VIP."""
    inner = lab.api("GET", "/networks/inner")["Id"]
    vip, = (v["Addr"].split("/")[0] for v in lab.service("web")["Endpoint"]["VirtualIPs"] if v["NetworkID"] == inner)
    routes = [(Netns(name=f"swl-{lab.name}-client"), (lab.ip(node), 8086)) for node in (1, 2)]
    routes += [(Netns(t["Status"]["ContainerStatus"]["PID"]), (vip, 80)) for t in lab.running("web")]
    connections = []
    for netns, address in routes * 4:
        with netns:
            connections.append(connect(address, 10))
    return connections


def check_connections(connections):
    for s in connections:
        with s:
            s.sendall(b"GET /hostname HTTP/1.0\r\n\r\n")
            assert b" 200 " in s.recv(4096)


def check_standalone_container(lab):
    """Its shim is still that of the earlier version."""
    assert lab.get(1, 8087, "/hostname") == "standalone\n"
    assert lab.docker("logs", "standalone").stdout == "started\n"
    assert lab.docker("exec", "standalone", "wget", "-qO-", "http://web/hostname").stdout
    lab.docker("restart", "-t", "0", "standalone")
    wait_for("its log goes on", lambda: lab.docker("logs", "standalone").stdout == "started\n" * 2)
    wait_for("its port", lambda: lab.get(1, 8087, "/hostname"))
    lab.docker("rm", "-f", "standalone")


@pytest.mark.parametrize("commit", earlier.COMMITS)
def test_no_task_is_lost_in_an_upgrade(cluster, commit):
    lab = cluster
    lab.api("POST", "/networks/create", {"Name": "inner", "Driver": "overlay", "Attachable": commit != earlier.FIRST})
    lab.create("web", replicas=4, networks=["inner"], ports=[(8086, 80)], ContainerSpec={
        "Image": "busybox:1", "Command": ["httpd", "-f", "-p", "80", "-h", "/etc"], "StopSignal": "SIGKILL"})
    lab.wait_running("web", 4)
    wait_for("answers", lambda: answers(lab))
    if commit != earlier.FIRST:
        lab.docker("run", "-d", "--name", "standalone", "-h", "standalone", "--network", "inner", "-p", "8087:80",
                   "-v", f"{lab.sock(1)}:/docker.sock", "busybox:1", "sh", "-c", "echo started; exec httpd -f -h /etc")
    before, times = identity(lab), started(lab)
    assert len(before) == 4 and len(times) == (4 if commit == earlier.FIRST else 5)
    lab.docker("tag", "busybox:1", "early:1")
    install(earlier.TODAYS, lab.bin)
    old = {(p, node): lab.pid(p, node) for p in ("swarm-manager", "swarm-netd") for node in (1, 2)}
    for node in (1, 2):  # one at a time, so that both versions run together
        connections = open_connections(lab)
        lab.run("kill", node, "swarmd", "TERM")
        wait_for("its end", lambda: lab.pid("swarmd", node) is None)
        lab.run("start", node)
        wait_for("answers", lambda: answers(lab), 60)
        assert identity(lab) == before
        check_connections(connections)
        if node == 1 and commit == earlier.FIRST:  # the old node does not support rotation
            wait_for("a refusal that names it", lambda: "node2" in lab.docker(
                "swarm", "ca", "--rotate", "--detach", check=False).stderr, 60)
    for (p, node), pid in old.items():  # swarmd checks for a newer swarm-netd every 20 s
        wait_for(f"another {p}", lambda: pid is None or lab.pid(p, node) not in (None, pid), 60)
    wait_for("answers", lambda: answers(lab), 60)
    assert identity(lab) == before
    assert started(lab) == times
    wait_for("both nodes", lambda: [n["Status"]["State"] for n in lab.nodes()] == ["ready"] * 2)
    if commit != earlier.FIRST:
        pid = lab.api("GET", "/containers/standalone/json")["State"]["Pid"]
        wait_for("the new API socket", lambda: os.path.samefile(f"/proc/{pid}/root/docker.sock", lab.sock(1)))
        check_standalone_container(lab)
    root = lab.docker("swarm", "ca").stdout
    lab.docker("swarm", "ca", "--rotate")
    assert lab.docker("swarm", "ca").stdout != root
    wait_for("answers", lambda: answers(lab), 60)
    one = next(iter(lab.api("GET", "/containers/json")))["Id"]  # its shim is still the old version
    assert lab.docker("exec", one, "cat", "/etc/hostname").stdout.strip()
    lab.update("web", lambda s: s["Mode"]["Replicated"].update(Replicas=1))
    wait_for("the others' end", lambda: sum(len(lab.api("GET", "/containers/json", node=n)) for n in (1, 2)) == 1)
    assert set(identity(lab)) < set(before)
    lab.docker("node", "promote", "node2")
    wait_for("two managers", lambda: str(lab.nodes()).count("'reachable'") == 2, 60)
    lab.docker("node", "demote", "node1")
    wait_for("one manager", lambda: str(lab.nodes(2)).count("'ManagerStatus'") == 1, 60)
    wait_for("the name that the other had", lambda: lab.api("GET", "/distribution/early:1/json", node=2))


@pytest.mark.parametrize("commit", [earlier.THIRD])
def test_no_request_fails_while_the_nftables_rules_are_adopted(cluster, commit):
    lab = cluster
    lab.api("POST", "/networks/create", {"Name": "inner", "Driver": "overlay"})
    lab.create("web", command=("httpd", "-f", "-h", "/etc"), replicas=4, networks=["inner"], ports=[(8086, 80)])
    lab.wait_running("web", 4)
    wait_for("answers", lambda: answers(lab))
    idle, stop = open_connections(lab), threading.Event()
    pid = lab.running("web")[0]["Status"]["ContainerStatus"]["PID"]
    routes = [(Netns(name=f"swl-{lab.name}-client"), (lab.ip(node), 8086)) for node in (1, 2)]
    routes.append((Netns(pid), idle[-1].getpeername()))

    def send_requests(netns, address):
        count = 0
        with netns:
            while not stop.wait(0.002):
                check_connections([socket.create_connection(address, 30)])
                count += 1
        return count

    def table_handle(node):
        return subprocess.check_output(["nsenter", "-t", str(lab.pid("swarmd", node)), "-n", "nft", "-a",
                                        "list table ip swarm"], timeout=30).splitlines()[0]

    install(earlier.TODAYS, lab.bin)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        clients = [pool.submit(send_requests, *route) for route in routes]
        try:
            for node in (1, 2):
                before = table_handle(node)
                lab.run("kill", node, "swarmd", "TERM")
                wait_for("the end of swarmd", lambda: lab.pid("swarmd", node) is None)
                lab.run("start", node)
                wait_for("new rules", lambda: table_handle(node) != before and answers(lab), 60)
        finally:
            stop.set()
    counts = [client.result() for client in clients]
    print("requests:", counts)
    assert all(counts)
    check_connections(idle)
    assert "nftables:" not in lab.log(1) + lab.log(2)


@pytest.mark.parametrize("commit", [earlier.SECOND])
def test_new_service_settings_are_refused_until_the_nodes_are_upgraded(cluster, commit):
    def service(*args, node=2):
        return subprocess.run([f"{earlier.TODAYS}/swarm", "-H", "unix://" + lab.sock(node), "service", *args],
                              text=True, capture_output=True, timeout=60, stdin=subprocess.DEVNULL)

    def create(name, *options):
        return service("create", "--detach", "--name", name, *options, "busybox:1", "sleep", "100000")

    def wait_refused(role, *options):
        message = f"needs a newer version of swarm (feature level 6) on every {role}: upgrade or remove node1\n"
        wait_for(f"the refusal of {options}", lambda: create("refused", *options).stderr.endswith(message), 60)

    def wait_created(name, *options):
        wait_for(name, lambda: create(name, *options) and lab.service(name, node=2), 60)

    def upgrade(node):
        lab.run("kill", node, "swarmd", "TERM")
        wait_for("swarmd has exited", lambda: lab.pid("swarmd", node) is None)
        lab.run("start", node)

    lab = cluster
    autoscale = ("--autoscale-min", "2", "--autoscale-max", "3", "--autoscale-cpu", "1")
    lab.create("idle", replicas=0)
    for command, *options in (["stop"], ["run"], ["history"], ["rollback", "--to", "1"]):
        assert f'earlier version without "service {command}' in service(command, *options, "idle", node=1).stderr

    lab.docker("node", "promote", "node2")
    wait_for("two managers", lambda: str(lab.nodes(2)).count("'reachable'") == 2, 60)
    old = lab.manager_pid(2)
    install(earlier.TODAYS, lab.bin)
    upgrade(2)
    wait_for("the new manager", lambda: lab.manager_pid(2) not in (None, old), 60)
    wait_refused("manager", "--cron", "@daily")
    wait_refused("manager", "--generic-resource", "gpu=all")

    wait_for("the demotion", lambda: lab.docker("node", "demote", "node1", node=2, check=False).returncode == 0, 60)
    wait_for("one manager", lambda: str(lab.nodes(2)).count("'ManagerStatus'") == 1, 60)
    wait_created("nightly", "--cron", "@daily")
    assert lab.service("nightly", node=2)["CronStatus"]["NextRunAt"]
    wait_refused("node", *autoscale)

    upgrade(1)
    wait_created("scaled", *autoscale)
    lab.wait_running("scaled", 2, 60, node=2)


STACK = """services:
  db:
    image: busybox:1
    command: sleep 100000
  web:
    image: busybox:1
    command: sleep 100000
    depends_on: [db]
    shm_size: 8m
    privileged: true
    devices: [/dev/zero:/dev/extra]
    gpus: all
    ports: ["127.0.0.1:8088:80"]
"""


@pytest.mark.parametrize("commit", [earlier.SECOND])
def test_stack_keys_are_left_out_until_the_nodes_are_upgraded(cluster, commit):
    def deploy(text, node=2, stack="st"):
        return subprocess.run([f"{earlier.TODAYS}/swarm", "-H", "unix://" + lab.sock(node), "stack", "deploy",
                               "--resolve-image", "never", "-c", "-", stack],
                              input=text, text=True, capture_output=True, timeout=60)

    def left_out(text, node=2, advice="upgrade or remove node1"):
        r = deploy(text, node)
        assert r.returncode == 0, r.stderr
        pattern = rf"<stdin>:(\d+): service st_web is deployed without .*: {advice}, then deploy again"
        return sorted(int(line) for line in re.findall(pattern, r.stderr))

    def spec():
        return lab.service("st_web", node=2)["Spec"]

    lab = cluster
    without_keys = STACK.partition("    depends_on")[0]
    assert left_out(without_keys + '    ports: ["8088:80"]', 1) == []  # what the earlier client made of STACK
    assert left_out(without_keys + '    ports: ["127.0.0.1:8088:80"]', 1, "upgrade all nodes") == [8]
    lab.docker("node", "promote", "node2")
    wait_for("two managers", lambda: str(lab.nodes(2)).count("'reachable'") == 2, 60)
    install(earlier.TODAYS, lab.bin)
    lab.run("kill", 2, "all")
    lab.run("start", 2)
    wait_for("the refusal of a new port", lambda: deploy(STACK.replace("8088", "8089")).stderr.endswith(
        "upgrade or remove node1\n"), 60)

    before = spec()
    assert left_out(STACK) == [8, 9, 10, 11, 12, 13]
    for r, level in ((deploy(STACK.replace("8088", "8089"), stack="new"), 4),
                     (deploy(STACK.replace(":80\"", ":81\"")), 4),
                     (deploy(STACK + "    deploy: {labels: {swarm.ipc: host}}"), 6)):
        assert r.returncode == 1 and f"feature level {level}" in r.stderr and "deployed without" not in r.stderr
    assert spec() == before

    wait_for("the demotion", lambda: lab.docker("node", "demote", "node1", node=2, check=False).returncode == 0, 60)
    wait_for("one manager", lambda: str(lab.nodes(2)).count("'ManagerStatus'") == 1, 60)
    assert left_out(STACK) == [13]  # only the address needs the workers
    assert spec()["Labels"]["swarm.privileged"] == "true"


# ---- rolling upgrade of three managers ----

@pytest.fixture
def lab(build, commit):
    """Three managers and a worker, each with the earlier programs in a folder of its own."""
    programs = build(commit)
    lab = Lab("rolling")
    try:
        lab.env["SWARM_BIN"] = lab.bin = programs
        lab.up(4, join=False)
        for node in (1, 2, 3):
            lab.run("kill", node, "all")
            shutil.rmtree(f"{programs}-{node}", ignore_errors=True)  # from an earlier lab of the same commit
            lab.env["SWARM_BIN"] = shutil.copytree(programs, f"{programs}-{node}")
            lab.run("start", node)
        lab.docker("swarm", "init", "--advertise-addr", lab.ip(1), "--dispatcher-heartbeat", "20s")
        lab.tokens = lab.api("GET", "/swarm")["JoinTokens"]
        for node, role in ((2, "Manager"), (3, "Manager"), (4, "Worker")):
            lab.docker("swarm", "join", "--token", lab.tokens[role], lab.ip(1), node=node)
        lab.images("busybox")
        yield lab
    finally:
        lab.down()


def change_version(lab, node, programs, ending=("swarmd",), except_for=()):
    lab.env["SWARM_BIN"] = f"{lab.bin}-{node}"
    install(programs, lab.env["SWARM_BIN"], except_for)
    for program in ending:
        lab.run("kill", node, program, "TERM")
        wait_for("its end", lambda: lab.pid(program, node) is None)
    lab.run("start", node)


def roll(lab, node, programs, **how):
    old = lab.manager_pid(node)
    change_version(lab, node, programs, **how)
    wait_for("another manager", lambda: lab.manager_pid(node) not in (None, old), 60)
    wait_for("all three", lambda: sum(n.get("ManagerStatus", {}).get("Reachability") == "reachable"
                                      for n in lab.nodes(node)) == 3, 60)


def connect_to_echo_service(lab):
    """From the task on each node to all tasks and to their VIP, and from outside to each node's published port."""
    lab.api("POST", "/networks/create", {"Name": "inner", "Driver": "overlay"})
    lab.docker("service", "create", "--detach", "--name", "echo", "--mode", "global", "--network", "inner",
               "--publish", "8007:7", "busybox:1", "nc", "-ll", "-p", "7", "-e", "cat")
    pids = [t["Status"]["ContainerStatus"]["PID"] for t in lab.wait_running("echo", 4, 60)]
    ways = [(Netns(name=f"swl-{lab.name}-client"), lab.ip(node), 8007) for node in (1, 2, 3, 4)] * 2
    for pid in pids:
        tasks = wait_for("all tasks in DNS", lambda: len(found := ask(pid, "tasks.echo")[1]) == 4 and found)
        ways += [(Netns(pid), host, 7) for host in tasks + ask(pid, "echo")[1] * 4]
    sockets = []
    for netns, host, port in ways:
        with netns:
            sockets.append(wait_for("a connection", lambda: socket.create_connection((host, port), 30)))
    return sockets


@contextlib.contextmanager
def long_lived_connections(lab):
    """Half of them carry traffic during the block and half are idle. All must work afterwards."""
    def echo(sockets):
        for s in sockets:
            s.sendall(b"x")
            assert s.recv(1) == b"x", s

    def keep_busy():
        with contextlib.suppress(OSError, AssertionError):  # the socket then fails the last echo too
            while not done.wait(0.05):
                echo(sockets[::2])

    sockets, done = connect_to_echo_service(lab), threading.Event()
    busy = threading.Thread(target=keep_busy)
    try:
        echo(sockets)
        busy.start()
        yield
        done.set()
        busy.join()
        echo(sockets)
    finally:
        done.set()
        for s in sockets:
            s.close()


def check_changes_reach_node(lab, node):
    """A new network, and a new task on an existing one, work between that node and node 2."""
    lab.api("POST", "/networks/create", {"Name": "later", "Driver": "overlay"})
    pids = {}
    for n in (node, 2):
        lab.create(f"on{n}", networks=["inner", "later"], Placement={"Constraints": [f"node.hostname==node{n}"]},
                   ContainerSpec={"Image": "busybox:1", "Hostname": f"on{n}", "StopSignal": "SIGKILL",
                                  "Command": ["httpd", "-f", "-p", "80", "-h", "/etc"]})
        pids[n] = lab.wait_running(f"on{n}", 1, 60)[0]["Status"]["ContainerStatus"]["PID"]
    for client, server in ((node, 2), (2, node)):
        for name in (f"on{server}.inner", f"on{server}.later"):
            wait_for(f"{name} from node {client}", lambda: lab.inside(
                pids[client], "timeout", "2", "wget", "-qO-", f"http://{name}/hostname").stdout == f"on{server}\n")
    lab.api("DELETE", "/services/on2")
    wait_for("its removal from DNS", lambda: not ask(pids[node], "tasks.on2")[1])


@pytest.mark.parametrize("commit", earlier.COMMITS)
def test_three_managers_are_upgraded_under_load(lab, commit):
    def refusal(*words, node=1):
        return lab.docker(*words, node=node, check=False).stderr

    both = ("swarmd", "swarm-manager")
    lab.create("web", replicas=4, ports=[(8086, 80)], ContainerSpec={
        "Image": "busybox:1", "Command": ["httpd", "-f", "-p", "80", "-h", "/etc"], "StopSignal": "SIGKILL"})
    lab.wait_running("web", 4, 60)
    before, old_netd = identity(lab), lab.pid("swarm-netd", 1)
    with long_lived_connections(lab), Writer(lab, [1, 2, 3]) as writer:
        roll(lab, 3, earlier.TODAYS)
        roll(lab, 3, lab.bin, ending=both)  # a downgrade works until a new feature is used
        for node in (3, 2, 1):
            if commit == earlier.FIRST:
                assert "autolock" in wait_for("a refusal", lambda: (r := refusal("swarm", "update", "--autolock"))
                                              and ("not supported" in r or "upgrade or remove node1" in r) and r)
            roll(lab, node, earlier.TODAYS, except_for=["swarm-netd"] if node == 1 else [])
            writer.wait_for_more(15)
            wait_for("an answer", lambda: lab.get(node, 8086, "/hostname"))
        if commit != earlier.FIRST:
            check_changes_reach_node(lab, 1)
            assert lab.pid("swarm-netd", 1) == old_netd
            # swarmd checks for a newer swarm-netd every 20 s
            wait_for("a newer swarm-netd", lambda: "replacing swarm-netd" in lab.log(2), 60)
    assert set(writer.done) <= {c["Spec"]["Name"] for c in lab.api("GET", "/configs")}
    assert identity(lab) == before

    wait_for("autolock", lambda: not refusal("swarm", "update", "--autolock"))
    wait_for("a sealed identity", lambda: "is sealed" in lab.log(3))
    roll(lab, 3, earlier.TODAYS)  # an upgrade does not need the unlock key
    if commit != earlier.FIRST:  # the rest concerns a version without autolock
        return
    assert "node4 can't be a manager" in refusal("node", "promote", "node4")
    lab.docker("swarm", "leave", node=4)
    assert "Upgrade it first" in refusal("swarm", "join", "--token", lab.tokens["Manager"], lab.ip(1), node=4)
    lab.docker("swarm", "join", "--token", lab.tokens["Worker"], lab.ip(1), node=4)

    lab.docker("swarm", "update", "--autolock=false")
    wait_for("an open identity", lambda: "is not sealed" in lab.log(3))
    change_version(lab, 3, lab.bin, ending=both)
    wait_for("the earlier one keeps away from the state", lambda: "data key is missing" in lab.log(3))


# ---- snapshots between versions ----

def remove_with_stopping_tasks(lab, name):
    """The tasks ignore SIGTERM, so they stay in the store after their service is gone."""
    lab.create(name, replicas=2, Placement={"Constraints": ["node.role==worker"]}, ContainerSpec={
        "Image": "busybox:1", "Command": ["sleep", "100000"], "Env": [f"FROM={name}"], "StopGracePeriod": 600 * 10**9})
    lab.wait_running(name, 2, 60)
    lab.api("DELETE", f"/services/{name}")


def task_summary(lab, node):
    return {t["ID"]: (t["Version"]["Index"], t["DesiredState"], t["Spec"]["ContainerSpec"]["Env"])
            for t in lab.api("GET", "/tasks", node=node)}


def catch_up_by_snapshot(lab, node, programs):
    lab.run("kill", node, "swarmd")
    lab.run("kill", node, "swarm-manager")
    for i in range(30):
        lab.create(f"missed-by-{node}-{i}", replicas=0)
    before = len(lab.log(node))
    change_version(lab, node, programs, ending=())
    wait_for("a restored snapshot", lambda: "store restored" in lab.log(node)[before:].partition(
        "received raft snapshot")[2], 60)


@pytest.mark.parametrize("commit", earlier.COMMITS[1:])
def test_snapshots_pass_between_versions_in_both_directions(lab, commit):
    snapshots_every(lab, 10)
    remove_with_stopping_tasks(lab, "old")
    catch_up_by_snapshot(lab, 2, earlier.TODAYS)
    roll(lab, 1, earlier.TODAYS)
    remove_with_stopping_tasks(lab, "new")
    catch_up_by_snapshot(lab, 3, lab.bin)  # both of the others run this version now
    expected = task_summary(lab, 1)
    assert sorted(env for _, _, env in expected.values()) == [["FROM=new"]] * 2 + [["FROM=old"]] * 2
    make_it_lead(lab, 3)
    assert task_summary(lab, 3) == expected


# ---- the reduced tables of clusters above 100 nodes ----

@pytest.fixture
def mixed(build, commit):
    """Nodes 2 and 3 run the earlier programs. Nodes 4 and 5 are not in the cluster.

    Node 5 has no working swarm-netd and thus no keys, because that of 7a342ee crashes with 64 peers."""
    lab = Lab("mixed")
    keyless = own_folder("keyless")
    try:
        lab.up(5, join=False)
        os.chmod(keyless, 0o755)
        install(earlier.TODAYS, keyless)
        for node, programs in ((2, build(commit)), (3, build(commit)), (5, keyless)):
            lab.env["SWARM_BIN"] = programs
            lab.run("kill", node, "all")
            lab.run("start", node)
        os.unlink(keyless + "/swarm-netd")
        lab.run("kill", 5, "swarm-netd")
        lab.docker("swarm", "init", "--advertise-addr", lab.ip(1))
        lab.token = lab.api("GET", "/swarm")["JoinTokens"]["Worker"]
        for node in (2, 3):
            join(lab, node)
        lab.images("busybox")
        yield lab
    finally:
        lab.down()
        shutil.rmtree(keyless)


def join(lab, node):
    lab.api("POST", "/swarm/join", {"ListenAddr": "0.0.0.0:2377", "AdvertiseAddr": lab.ip(node),
                                    "RemoteAddrs": [f"{lab.ip(1)}:2377"], "JoinToken": lab.token}, node=node)
    return True


def saved_tables_name(lab, node, other):
    for path in glob.glob(f"/var/lib/swarm-lab/{lab.name}/{node}/net/*"):
        with contextlib.suppress(OSError), open(path, "rb") as f:
            if lab.ip(other).encode() in f.read():
                return True
    return False


@pytest.mark.parametrize("commit", [earlier.THIRD])
def test_earlier_workers_run_routed_tasks_but_no_proxy(mixed, commit):
    https = Https(mixed)
    https.swarm("node", "update", "--label-add", "swarm.https=true", "node2")
    https.enable()
    https.create("shop", "--route", "shop.test", "--constraint", "node.hostname==node2")
    for node in 1, 2, 3:
        https.expect("shop.test", "shop", node=node)
    assert [mixed.number_of(t["NodeID"]) for t in mixed.tasks("swarm-proxy")] == [1]


@pytest.mark.parametrize("commit", [earlier.THIRD])
def test_backup_is_partial_until_the_workers_are_upgraded(mixed, commit, tmp_path):
    (snapshots.make_volume(mixed, 2, "db") / "table").write_text("rows")
    snapshots.schedule(mixed, snapshots.quick_repository(tmp_path / "repository"))
    r = swarm(mixed, "snapshot", "create", check=False)
    assert r.returncode == 1 and "node2" in r.stderr and "upgrade" in r.stderr, r.stderr
    assert not snapshots.manifest(mixed)["Complete"]

    mixed.env["SWARM_BIN"] = earlier.TODAYS
    for node in 2, 3:
        mixed.run("kill", node, "all")
        mixed.run("start", node)
    wait_for("a complete backup", lambda: swarm(mixed, "snapshot", "create", check=False).returncode == 0)
    assert [(v["Hostname"], v["Name"]) for v in snapshots.manifest(mixed)["Volumes"]] == [("node2", "db")]


@pytest.mark.parametrize("commit", [earlier.THIRD])
def test_features_of_level_10_name_the_manager_to_upgrade(mixed, commit, tmp_path):
    mixed.docker("node", "promote", "node2")
    wait_for("the manager", lambda: "Reachable" in swarm(mixed, "node", "ls", check=False).stdout, 60)
    for command in (("https", "enable"), ("address", "add", "192.168.150.100"),
                    ("snapshot", "schedule", tmp_path / "repository")):
        r = swarm(mixed, *command, check=False)
        assert r.returncode == 1 and "level 10" in r.stderr and "node2" in r.stderr, r.stderr
    assert not (tmp_path / "repository").exists()


@pytest.mark.parametrize("commit", [earlier.THIRD, earlier.FOURTH])
def test_feature_of_level_11_names_the_manager_to_upgrade(mixed, commit):
    mixed.docker("node", "promote", "node2")
    wait_for("the manager", lambda: "Reachable" in swarm(mixed, "node", "ls", check=False).stdout, 60)
    r = swarm(mixed, "alert", "add", "--type", "heartbeat", "alive", "http://192.168.150.250/", check=False)
    assert r.returncode == 1 and "level 11" in r.stderr and "node2" in r.stderr, r.stderr


@pytest.mark.parametrize("commit", earlier.COMMITS[3:])
def test_features_of_level_10_work_on_earlier_workers(mixed, build, commit, tmp_path):
    def earlier_client(*args):
        return subprocess.check_output([f"{build(commit)}/swarm", "-H", "unix://" + mixed.sock(1), *args], text=True,
                                       timeout=90, stdin=subprocess.DEVNULL)

    https = Https(mixed, address=earlier.FLOATING_ADDRESS)
    earlier_client("node", "update", "--label-add", "swarm.https=true", "node2")
    earlier_client("https", "enable")
    earlier_client("address", "add", "--constraint", "node.hostname==node3", earlier.FLOATING_ADDRESS)
    https.create("shop", "--route", "shop.test")
    https.expect("shop.test", "shop")
    wait_for("the proxy on node2", lambda: 2 in [mixed.number_of(t["NodeID"]) for t in mixed.running("swarm-proxy")])
    assert "shop.test" in earlier_client("route", "ls")

    (snapshots.make_volume(mixed, 2, "db") / "table").write_text("rows")
    repository = snapshots.quick_repository(tmp_path / "repository")
    snapshots.schedule(mixed, repository)
    wait_for("the volume", lambda: mixed.api("GET", "/nodes/volumes/locate?name=node2/db")["Reported"])
    for source, target in (2, 1), (1, 3):
        earlier_client("volume", "move", f"node{source}/db", f"node{target}")
    earlier_client("snapshot", "create")
    manifest = snapshots.manifest(mixed)
    saved, = (v for v in manifest["Volumes"] if v["Hostname"] == "node3")
    assert manifest["Complete"] and snapshots.files_of(repository, saved) == {"table": b"rows"}


@pytest.mark.parametrize("commit", earlier.COMMITS[3:])
def test_earlier_repository_key_and_schedule_go_on(mixed, build, commit, tmp_path):
    """node3 becomes a cluster of the earlier version, and is then upgraded. node4 is an empty machine."""
    def earlier_client(*args):
        return subprocess.check_output([f"{build(commit)}/swarm", "-H", "unix://" + mixed.sock(3), *map(str, args)],
                                       text=True, timeout=90, stdin=subprocess.DEVNULL).strip()

    def table(node, volume):
        with open(mixed.api("GET", f"/volumes/{volume}", node=node)["Mountpoint"] + "/table") as f:
            return f.read()

    key = tmp_path / "recovery.key"
    earlier_client("leave")
    earlier_client("init", "--advertise-addr", mixed.ip(3))
    files = snapshots.make_volume(mixed, 3, "db")
    (files / "table").write_text("old rows")
    earlier_client("snapshot", "schedule", "--cron", snapshots.NEVER, "--keep", 2, "-o", key, tmp_path / "repository")
    old = earlier_client("snapshot", "create")

    mixed.env["SWARM_BIN"] = earlier.TODAYS
    mixed.run("kill", 3, "all")
    mixed.run("start", 3)
    (files / "table").write_text("new rows")
    wait_for("a backup", lambda: swarm(mixed, "snapshot", "create", node=3, check=False).returncode == 0, 60)
    assert snapshots.status(mixed, 3)["Keep"] == 2
    assert snapshots.manifest(mixed, node=3)["Volumes"][0]["Format"] == "files"
    assert [b["State"] for b in snapshots.backups(mixed, node=3)] == ["complete", "complete"]
    swarm(mixed, "snapshot", "verify", "--key-file", key, old, node=4)
    swarm(mixed, "volume", "restore", "--name", "newest", "db", node=3)
    swarm(mixed, "volume", "restore", "--at", old, "db", node=3)
    swarm(mixed, "snapshot", "restore", "--key-file", key, "--at", old, node=4)
    assert (table(3, "newest"), table(3, "db"), table(4, "db")) == ("new rows", "old rows", "old rows")


@pytest.mark.parametrize("commit", [earlier.SECOND])
def test_versions_work_together_in_a_cluster_above_100_nodes(mixed, commit):
    def publish(port, node):
        lab.create(f"on{node}", ports=[(port, 80)], Placement={"Constraints": [f"node.hostname==node{node}"]},
                   ContainerSpec={"Image": "busybox:1", "Hostname": f"on{node}",
                                  "Command": ["httpd", "-f", "-p", "80", "-h", "/etc"], "StopSignal": "SIGKILL"})
        lab.wait_running(f"on{node}", 1, 60)  # its node fetches the image from another node

    def check(port, node):
        for entry in (1, 2, 3, 4):
            wait_for(f"port {port} on node {entry}", lambda: lab.get(entry, port, "/hostname") == f"on{node}\n")

    lab = mixed
    publish(8082, 2)
    for _ in range(98):  # a node that has left stays in the list
        wait_for("a join within the rate limit", lambda: join(lab, 5))
        lab.api("POST", "/swarm/leave", node=5)
    join(lab, 4)
    assert len(lab.nodes()) > 100
    check(8082, 2)
    wait_for("the saved table", lambda: saved_tables_name(lab, 4, 2))
    assert not saved_tables_name(lab, 4, 3), "the ingress table of a node without a published task is reduced"

    lab.api("POST", "/swarm/leave", node=4)
    join(lab, 4)
    wait_for("the mesh", lambda: lab.get(4, 8082, "/hostname"))
    assert "cannot be verified" not in lab.log(1), "a node that joins again offers no keys of its former identity"

    publish(8084, 4)
    publish(8083, 3)
    for node in (2, 3, 4):
        check(8080 + node, node)
    lab.api("DELETE", "/services/on4")
    wait_for("its end", lambda: not lab.api("GET", "/containers/json", node=4), 60)
    for node in (2, 3):
        check(8080 + node, node)


# ---- ports that an earlier version has opened ----

PORTS = """
x-server: &server
  image: busybox:1
  stop_grace_period: 0s
  command: [sh, -c, "for p in 80 5432 6379; do httpd -p $$p -h /etc; done; exec sleep 100000"]
services:
  cache: {<<: *server, ports: ["6379:6379"], deploy: {update_config: &quick {monitor: 1ms}, labels: [%s]}}
  web: {<<: *server, ports: ["8081:80"], deploy: {update_config: *quick, labels: [%s]}}
  db:
    <<: *server
    ports: [{mode: host, published: 5432, target: 5432}]
    deploy: {update_config: *quick, placement: {constraints: [node.hostname==node2]}, labels: [%s]}
"""


@pytest.fixture
def with_firewall(build, commit):
    """A manager and two workers with the earlier programs. The firewall of node2 admits everything by a rule."""
    programs = build(commit)
    lab = Lab("ports")
    try:
        lab.env["SWARM_BIN"] = lab.bin = programs
        lab.up(3, managers=1)
        for node in (1, 2, 3):
            shutil.rmtree(f"{programs}-{node}", ignore_errors=True)
            os.mkdir(f"{programs}-{node}")
            lab.images("busybox", node=node)
        lab.run("exec", 2, "--", "sh", "-ec", "iptables -A INPUT -j ACCEPT; iptables -P INPUT DROP")
        yield lab
    finally:
        lab.down()


@pytest.mark.parametrize("commit", [earlier.SIXTH])
def test_open_ports_stay_open_until_the_user_chooses(with_firewall, commit, tmp_path):
    def write(*labels):
        (tmp_path / "compose.yaml").write_text(PORTS % labels)

    def is_open(node, port):
        return lab.get(node, port, "/hostname", seconds=1) is not None

    def wait_all_open():
        for node, port in ((1, 6379), (2, 6379), (3, 6379), (2, 8081), (2, 5432)):
            wait_for(f"port {port} of node{node}", lambda: is_open(node, port), 60)

    def wait_loopback_only(port):
        for node in (1, 2, 3):
            wait_for(f"port {port} of node{node}", lambda: "200" in lab.run(
                "exec", node, "--", "curl", "-sI", "--noproxy", "*", "-m", "1", f"http://127.0.0.1:{port}/hostname",
                check=False) and not is_open(node, port))

    def tasks(*names):
        return {(t["ID"], t["Status"]["ContainerStatus"]["PID"]) for name in names for t in lab.running("shop_" + name)}

    def upgrade(node):
        change_version(lab, node, earlier.TODAYS)
        wait_all_open()
        assert tasks("cache", "web", "db") == before

    def wait_reports(*firewalls):
        expected = dict(zip(("node1", "node2", "node3"), firewalls))
        wait_for("the reports", lambda: expected == {
            d["Hostname"]: None if commit[:7] in d["Engine"]["EngineVersion"] else d.get("Firewall", "")
            for d in (n["Description"] for n in lab.nodes())}, 60)

    def create(name, port):
        return swarm(lab, "service", "create", "-d", "--name", name, "-p", f"{port}:{port}", "--stop-grace-period",
                     "0s", "busybox:1", "httpd", "-f", "-h", "/etc", "-p", port).stderr

    def unrestricted():
        found = lab.api("GET", "/problems")
        return sorted(p["Name"] for p in found["Problems"] + found["Pending"] if p["Kind"] == "port-unrestricted")

    lab = with_firewall
    deploy = ("deploy", "-f", str(tmp_path / "compose.yaml"))
    for label in ("version=1", "version=2"):
        write(label, label, label)
        subprocess.run([f"{lab.bin}/swarm", "-H", "unix://" + lab.sock(1), *deploy, "shop"], check=True, timeout=120,
                       stdin=subprocess.DEVNULL)
    wait_all_open()
    before = tasks("cache", "web", "db")
    assert len(before) == 3

    upgrade(2)
    (tmp_path / "other.yaml").write_text('services: {db: {image: "busybox:1", ports: ["3306:3306"]}}')
    assert "3306 becomes public" in swarm(lab, "deploy", "--dry-run", "-f", tmp_path / "other.yaml", "other").output
    swarm(lab, *deploy, "shop")

    upgrade(1)
    wait_reports("", "iptables", None)
    assert "127.0.0.1 only" in create("mysql", 3306)
    wait_loopback_only(3306)
    assert "on node3 until that node is upgraded" in create("admin", 8082)
    wait_for("the new port", lambda: is_open(1, 8082) and is_open(3, 8082))
    assert not is_open(2, 8082)

    upgrade(3)
    wait_reports("", "iptables", "")
    wait_for("the problems", lambda: unrestricted() == ["shop_cache", "shop_db", "shop_web"])
    swarm(lab, "service", "rollback", "-d", "shop_db")
    for name in ("shop_cache", "shop_web"):
        swarm(lab, "service", "rollback", "-d", name)
        swarm(lab, "service", "scale", "-d", f"{name}=2")
        lab.wait_running(name, 2)
        lab.docker("service", "scale", "-d", f"{name}=3")
        lab.wait_running(name, 3)
    wait_all_open()
    assert tasks("cache", "web", "db") > before

    for options in (["--dry-run"], []):
        refusal = swarm(lab, *deploy, *options, "shop", fails=True).stderr
        for port in (6379, 8081, 5432):
            assert f"swarm.host-ip.{port}=*" in refusal and f"swarm.host-ip.{port}=127.0.0.1" in refusal
    assert "swarm.host-ip.6379=*" in lab.docker("service", "update", "-d", "--env-add", "A=b", "shop_cache",
                                                check=False).stderr
    wait_all_open()

    database = tasks("db")
    write("swarm.host-ip.6379=127.0.0.1", '"swarm.host-ip.8081=*"', '"swarm.host-ip.5432=*"')
    swarm(lab, *deploy, "shop")
    wait_loopback_only(6379)
    assert is_open(2, 8081) and is_open(2, 5432) and tasks("db") == database
    wait_for("the end of the problems", lambda: unrestricted() == [])
    swarm(lab, "service", "rollback", "shop_cache")
    wait_loopback_only(6379)
