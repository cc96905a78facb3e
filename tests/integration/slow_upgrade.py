# SPDX-License-Identifier: Apache-2.0
"""Running clusters are upgraded from the previous release, and older releases are refused.

Run pytest with -s to see the numbers of requests and commits."""
import concurrent.futures
import contextlib
import datetime
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import threading
import time

import pytest

from helpers import earlier, frozen, project_folder, snapshots
from helpers.autolock import KEY, refused, swarm_info, unlock
from helpers.busybox_images import make_images
from helpers.cli import BIN, swarm
from helpers.earlier import PREVIOUS, TOO_OLD
from helpers.inside import Netns, ask
from helpers.lab import Lab, wait_for
from helpers.managers import snapshots_every
from helpers.moving_database import Database
from helpers.own_names import own_folder
from helpers.task_files import QUICK, inside
from helpers.upgrades import install
from helpers.writers import Writer

RELEASE = 17
CURRENT = "current"  # in place of a commit
MANAGERS, WORKER, SPARE = (1, 2, 3), 4, 5
NODES = (*MANAGERS, WORKER)
MUST_WAIT = "needs swarm 3.0 on every node, and it is missing on {}: "
MUST_UPGRADE = "runs swarm 2.0, but this cluster needs 3.0: install 3.0 there"
IS_TOO_OLD = "runs a release before swarm 2.0, which does not work with 3.0: upgrade to 2.0 first, or stop swarm there"
SERVER = ("busybox:1", "httpd", "-f", "-h", "/etc")
PROJECT = """
services:
  app: {image: "busybox:1", command: sleep 100000, stop_grace_period: 0s, volumes: ["./file:/file:ro"]}
"""


def programs(commit):
    return BIN if commit == CURRENT else earlier.cached_release(commit)


class Cluster(Lab):
    """A lab in which each node has its own directory of programs."""

    def __init__(self):
        super().__init__("upgrade")
        self.folder = pathlib.Path(own_folder("upgrade"))
        self.folder.chmod(0o755)  # the manager's user must be able to execute the programs
        self.installed, self.unlock_key = {}, None

    def form(self, commit, managers=MANAGERS, workers=(WORKER,), spares=()):
        self.env["SWARM_BIN"] = earlier.build(PREVIOUS, self.folder)
        self.up(max((*managers, *workers, *spares)), join=False)
        for node in (*managers, *workers, *spares):
            self.run("kill", node, "all")
            self.start(node, commit)
            if node == 1:
                self.images("busybox")
                self.docker("save", "-o", f"{self.folder}/image.tar", "busybox:1")
            else:
                self.docker("load", "-i", f"{self.folder}/image.tar", node=node)
        self.docker("swarm", "init", "--advertise-addr", self.ip(1))
        self.managers, self.tokens = managers, self.api("GET", "/swarm")["JoinTokens"]
        for node in (*managers[1:], *workers):
            self.join(node, "Manager" if node in managers else "Worker").check_returncode()
        self.wait_ready(*managers, *workers)

    def join(self, node, role):
        return self.docker("swarm", "join", "--token", self.tokens[role], self.ip(1), node=node, check=False)

    def swarm(self, *args, node=1, **options):
        """Runs the client that is installed on the node."""
        return swarm(self, *args, node=node, program=f"{self.folder}/{node}/swarm", **options)

    def start(self, node, commit):
        self.env["SWARM_BIN"] = f"{self.folder}/{node}"
        os.makedirs(self.env["SWARM_BIN"], exist_ok=True)
        install(programs(commit), self.env["SWARM_BIN"])
        self.installed[node] = commit
        self.run("start", node)

    def install(self, node, commit):
        """As the package does, restarts only swarmd. Returns a function that reads the log from here on."""
        self.run("kill", node, "swarmd", "TERM")
        wait_for("the end of swarmd", lambda: self.pid("swarmd", node) is None, 60)
        start = len(self.log(node))
        self.start(node, commit)
        return lambda: self.log(node)[start:]

    def change(self, node, commit=CURRENT):
        """Upgrades or downgrades a node, and waits until all of its daemons are replaced and it is ready."""
        old = {daemon: self.pid(daemon, node) for daemon in ("swarm-manager", "swarm-netd")}
        log = self.install(node, commit)
        for daemon, pid in old.items():  # swarmd checks for another swarm-netd every 20 s
            wait_for(f"another {daemon}", lambda: pid is None or self.pid(daemon, node) not in (None, pid), 60, 0.2)
        wait_for("a session", lambda: "session with the leader is up" in log(), 60)
        self.wait_ready(node, *self.managers)

    def node(self, number):
        return self.api("GET", f"/nodes/node{number}")

    def commit_of(self, node):
        version = node["Description"]["Engine"]["EngineVersion"]
        return next((commit for commit in (PREVIOUS, TOO_OLD) if commit[:7] in version), CURRENT)

    def wait_ready(self, *numbers):
        def is_ready(number):
            node = self.node(number)
            return (node["Status"]["State"] == "ready" and self.commit_of(node) == self.installed[number]
                    and (number not in self.managers or node["ManagerStatus"]["Reachability"] == "reachable"))
        wait_for(f"nodes {numbers}", lambda: all(map(is_ready, numbers)), 90, 0.2)

    def replace_leader(self, successor):
        """A leader that exits transfers the leadership to the follower with the longest log."""
        leader = wait_for("a leader", self.leader)
        if leader == successor:
            return
        other, = set(MANAGERS) - {leader, successor}
        stopped, old = self.manager_pid(other), self.manager_pid(leader)
        os.kill(stopped, signal.SIGSTOP)
        try:
            self.api("DELETE", "/configs/" + self.api("POST", "/configs/create", {"Name": "x", "Data": "eA=="},
                                                      node=leader)["ID"], node=leader)
            os.kill(old, signal.SIGTERM)
            wait_for("another manager", lambda: self.manager_pid(leader) not in (None, old), 60)
        finally:
            os.kill(stopped, signal.SIGCONT)
        if self.unlock_key:
            unlock(self, leader, self.unlock_key)

    def elect(self, successor):
        for _ in range(5):
            self.replace_leader(successor)
            self.wait_ready(*MANAGERS)
            if wait_for("a leader", self.leader) == successor:
                return
        pytest.fail(f"node{successor} does not become the leader")

    def level(self):
        """The API of 1.9 does not show the cluster's number, but a node that joins stores it."""
        self.join(SPARE, "Worker").check_returncode()
        with open(f"/var/lib/swarm-lab/{self.name}/{SPARE}/node.pb", "rb") as f:
            stored = subprocess.check_output(["protoc", "--decode_raw"], stdin=f, text=True, timeout=30)
        node_id = swarm_info(self, SPARE)["NodeID"]
        self.docker("swarm", "leave", node=SPARE)
        self.docker("node", "rm", "--force", node_id)
        return int(dict(re.findall(r"^(\d+): (.*)", stored, re.M)).get("21", 0))  # NodeFile.feature_level

    def release(self):
        return self.api("GET", "/swarm").get("Release")

    def wait_upgraded(self):
        wait_for("the cluster's number", lambda: self.release() == RELEASE, 60)

    def serve(self, name, *options):
        self.swarm("service", "create", *QUICK, "--name", name, "--restart-delay", "100ms", *options, *SERVER)

    def deploy(self, name, node=1, **options):
        """Deploys a project with the current client, or with the one that is given as "program"."""
        (self.folder / "compose.yaml").write_text(PROJECT)
        (self.folder / "file").write_text(name)
        return swarm(self, "deploy", "-f", self.folder / "compose.yaml", name, node=node, **options)

    def containers(self, *nodes):
        """Maps the running containers to their PIDs and start times."""
        states = {c["Id"]: self.api("GET", f"/containers/{c['Id']}/json", node=node)["State"]
                  for node in nodes for c in self.api("GET", "/containers/json", node=node)}
        return {name: (state["Pid"], state["StartedAt"]) for name, state in states.items()}

    def objects(self):
        return {(kind, o.get("ID") or o["Id"]): o.get("Spec")
                for kind in ("services", "secrets", "configs", "networks") for o in self.api("GET", "/" + kind)}


@pytest.fixture
def lab():
    for commit in PREVIOUS, TOO_OLD:
        earlier.skip_without(commit)
    lab = Cluster()
    try:
        yield lab
    finally:
        for node in lab.installed:  # pytest shows this after a failure
            print(f"---- node{node}\n{lab.log(node)[-20000:]}", file=sys.stderr)
        lab.down()
        shutil.rmtree(lab.folder)


# ---- under load ----

@contextlib.contextmanager
def requesting(routes):
    """Sends requests during the block, from each network namespace to its address. None may fail."""
    def repeat(netns, address):
        count = 0
        while not stop.wait(0.05):
            try:
                request(netns, address)
            except (OSError, AssertionError) as e:
                failures.append(f"{datetime.datetime.now(datetime.UTC)} {address}: {e!r}")
            count += 1
        return count

    stop, failures = threading.Event(), []
    with concurrent.futures.ThreadPoolExecutor(len(routes)) as pool:
        threads = [pool.submit(repeat, *route) for route in routes]
        try:
            yield
        finally:
            stop.set()
    counts = [thread.result() for thread in threads]
    print("requests:", sum(counts))
    assert all(counts) and not failures, "\n".join(failures)


def request(netns, address):
    with netns:
        connection = socket.create_connection(address, 30, source_address=("0.0.0.0", 0))
    with connection, connection.makefile("rb") as reply:
        connection.sendall(b"GET /hostname HTTP/1.0\r\n\r\n")
        assert b" 200 " in reply.read()


@contextlib.contextmanager
def undisturbed(lab, without=None):
    """Runs a site and a database under load. No task may restart, no request fail and no commit be lost. The tasks of
    the node with the ID "without" may go."""
    def task_ids():
        return {task["ID"] for task in lab.api("GET", "/tasks") if task["NodeID"] != without}

    lab.docker("network", "create", "-d", "overlay", "inner")
    lab.serve("site", "--mode", "global", "--network", "inner", "--publish", "8086:80")
    pids = [task["Status"]["ContainerStatus"]["PID"] for task in lab.wait_running("site", len(NODES), 60)]
    wait_for("the published port", lambda: all(lab.get(node, 8086, "/hostname") for node in NODES))
    wait_for("all tasks in DNS", lambda: all(len(ask(pid, "tasks.site")[1]) == len(NODES) for pid in pids))
    routes = [(Netns(name=f"swl-{lab.name}-client"), (lab.ip(node), 8086)) for node in NODES]
    routes += [(Netns(pid), (ask(pid, "site")[1][0], 80)) for pid in pids]

    with contextlib.closing(Database(lab, WORKER, program=f"{programs(PREVIOUS)}/swarm")) as db:
        before, tasks = lab.containers(*NODES), task_ids()
        assert len(before) == len(NODES) + 1
        db.start_bench()
        with requesting(routes), Writer(lab, MANAGERS, pause_s=0.3) as writer:
            yield
        assert db.bench.poll() is None, "pgbench has lost its connections"
        print("commits:", db.check(), "configs:", len(writer.done))
        assert writer.done and set(writer.done) <= {config["Spec"]["Name"] for config in lab.api("GET", "/configs")}
        assert lab.containers(*NODES) == before
        assert task_ids() == tasks


def autolock(lab):
    lab.unlock_key = KEY.search(lab.docker("swarm", "update", "--autolock").stdout)[0]
    wait_for("sealed identities", lambda: all("is sealed" in lab.log(node) for node in MANAGERS), 60)


def check_locked_after_a_reboot(lab):
    lab.run("kill", 3, "all")
    lab.start(3, lab.installed[3])
    unlock(lab, 3, lab.unlock_key)
    wait_for("its manager", lambda: lab.nodes(3), 60)


@pytest.mark.parametrize("order, locked", [("workers first", True), ("managers first", True), ("workers first", False),
                                           ("managers first", False)])
def test_upgrade_disturbs_nothing(lab, order, locked):
    lab.form(PREVIOUS)
    if locked:
        autolock(lab)
    with undisturbed(lab):
        if order == "workers first":
            for node in WORKER, 3, 2:
                lab.change(node)
            assert lab.leader() == 1
            lab.change(1)
        else:
            lab.change(1)
            lab.elect(1)
            for node in 2, 3:
                lab.change(node)
            assert lab.release() < RELEASE
            lab.change(WORKER)
        lab.wait_upgraded()
    lab.deploy("shop")
    if locked:
        check_locked_after_a_reboot(lab)


def test_upgrade_leaves_one_node_for_a_machine_and_two_for_clones(lab):
    """The worker has joined twice. The managers 2 and 3 have one ID, as clones have."""
    def copies():
        return {(c["Hostname"], c["Name"], c["State"]) for c in lab.api("GET", "/nodes/volumes/copies")}

    lab.form(PREVIOUS)
    state = pathlib.Path("/var/lib/swarm-lab", lab.name)
    shutil.copy(state / "2/machine-id", state / "3")
    lab.install(3, PREVIOUS)
    for node in 2, 3, WORKER:
        lab.serve(f"on{node}", "--constraint", f"node.hostname==node{node}", "--mount", f"src=data{node},dst=/data")
        pathlib.Path(inside(lab.wait_running(f"on{node}", 1)[0], "/data/file")).write_text(f"of {node}")
    lab.swarm("service", "scale", "--detach", "on2=0", "on3=0", f"on{WORKER}=0")
    former = lab.node(WORKER)["ID"]
    lab.swarm("node", "update", "--label-add", "disk=ssd", former)
    lab.docker("swarm", "leave", node=WORKER)
    lab.join(WORKER, "Worker").check_returncode()
    wait_for("the former node", lambda: lab.api("GET", f"/nodes/{former}")["Status"]["State"] == "down", 120)
    wait_for("the end of those tasks", lambda: not lab.containers(*NODES), 60)
    wait_for("no tasks", lambda: all(t["NodeID"] == former for t in lab.api("GET", "/tasks")), 60)
    with undisturbed(lab, without=former):
        before = copies()
        assert len(lab.nodes()) == len(NODES) + 1
        for node in NODES:
            lab.change(node)
        lab.wait_upgraded()
    assert sorted(n["Description"]["Hostname"] for n in lab.nodes()) == [f"node{node}" for node in NODES]
    assert lab.node(WORKER)["Spec"]["Labels"] == {"disk": "ssd"}
    assert copies() == before
    for node in 2, 3, WORKER:
        lab.swarm("service", "scale", "--detach", f"on{node}=1")
        assert pathlib.Path(inside(lab.wait_running(f"on{node}", 1)[0], "/data/file")).read_text() == f"of {node}"


@pytest.mark.parametrize("locked", [True, False])
def test_downgrade_halfway_disturbs_nothing(lab, locked):
    lab.form(PREVIOUS)
    if locked:
        autolock(lab)
    with undisturbed(lab):
        for node in WORKER, 1:
            lab.change(node)
        lab.elect(1)
        assert lab.release() == RELEASE - 1
        for node in 1, WORKER:
            lab.change(node, PREVIOUS)
        lab.elect(1)
    lab.deploy("shop", program=f"{programs(PREVIOUS)}/swarm")
    if locked:
        check_locked_after_a_reboot(lab)


# ---- a cluster of both releases ----

def wait_replaced(lab, tasks):
    """Waits until the service "web" has its four replicas, and none of those tasks. Returns the replicas."""
    def replicas():
        running = lab.running("web")
        return len(running) == 4 and not {t["ID"] for t in running} & {t["ID"] for t in tasks} and running
    return wait_for("other tasks", replicas, 90, 0.2)


def tasks_on(lab, node):
    tasks = lab.tasks("web", desired_state="running")
    found = [task for task in tasks if task.get("NodeID") == lab.node(node)["ID"]]
    assert found, tasks
    return found


@pytest.mark.parametrize("leader, upgraded, missing", [(3, (1, 2, WORKER), "node3"), (1, (1, 2), "node3, node4")],
                         ids=("previous leader", "current leader"))
def test_only_deploys_wait_for_the_last_node(lab, leader, upgraded, missing):
    lab.form(PREVIOUS)
    lab.serve("web", "--replicas", "2", "--publish", "8086:80", "--env", "VERSION=1", "--update-parallelism", "0",
              "--rollback-parallelism", "0")
    lab.wait_running("web", 2, 60)
    lab.swarm("service", "update", "--no-resolve-image", "--env-add", "VERSION=2", "web")
    for node in upgraded:
        lab.install(node, CURRENT)
    wait_for("the new managers", lambda: all("replacing the manager" in lab.log(node) for node in (1, 2)), 60)
    lab.wait_ready(*NODES)
    lab.elect(leader)

    before = lab.objects()
    for node in MANAGERS:
        assert MUST_WAIT.format(missing) in lab.deploy("shop", node=node, fails=True).stderr
        assert MUST_WAIT.format(missing) in swarm(lab, "service", "create", "-d", *SERVER, node=node, fails=True).stderr
        if lab.installed[leader] == CURRENT:  # which also refuses the clients that do not check first
            for command in ("create", "-d", "--name", "new", *SERVER), ("update", "-d", "--env-add", "A=b", "web"):
                assert MUST_WAIT.format(missing) in lab.docker("service", *command, node=node, check=False).stderr
    assert lab.objects() == before

    for node in MANAGERS:
        for client in CURRENT, PREVIOUS:
            for command, expected in (("service ls", "2/2"), ("service ps web", "Running"), ("node ls", "Leader")):
                assert expected in swarm(lab, *command.split(), node=node, program=f"{programs(client)}/swarm").stdout
    assert swarm(lab, "service", "run", "web", "echo", "once").stdout == "once\n"

    swarm(lab, "service", "rollback", "web", node=2)
    assert lab.service("web")["Spec"]["TaskTemplate"]["ContainerSpec"]["Env"] == ["VERSION=1"]
    swarm(lab, "service", "scale", "web=3", node=2)
    lab.docker("service", "scale", "-d", "web=4", node=3)
    tasks = lab.wait_running("web", 4, 60)
    swarm(lab, "service", "restart", "web", node=2)
    for task in (tasks := wait_replaced(lab, tasks)):
        os.kill(task["Status"]["ContainerStatus"]["PID"], signal.SIGKILL)
    wait_replaced(lab, tasks)

    tasks = tasks_on(lab, 2)
    swarm(lab, "node", "update", "--availability", "drain", "node2")
    wait_replaced(lab, tasks)
    tasks = tasks_on(lab, WORKER)
    lab.run("kill", WORKER, "all")
    wait_replaced(lab, tasks)
    wait_for("the published port", lambda: all(lab.get(node, 8086, "/hostname") for node in MANAGERS))

    lab.change(3)
    if WORKER not in upgraded:
        assert MUST_WAIT.format("node4") in lab.deploy("shop", fails=True).stderr
        swarm(lab, "node", "rm", "node4")
    lab.wait_upgraded()
    lab.deploy("shop")


def test_raft_snapshots_pass_in_both_directions(lab):
    def catch_up(node, commit):
        lab.run("kill", node, "all")
        for i in range(30):
            lab.api("POST", "/configs/create", {"Name": f"missed-by-{node}-{i}", "Data": "eA=="})
        start = len(lab.log(node))
        lab.start(node, commit)
        wait_for("a restored snapshot",
                 lambda: "store restored" in lab.log(node)[start:].partition("received raft snapshot")[2], 60)
        lab.wait_ready(*MANAGERS)
        expected = lab.objects()
        lab.elect(node)
        assert lab.objects() == expected

    lab.form(PREVIOUS)
    snapshots_every(lab, 10)
    lab.serve("web", "--constraint", "node.role==worker")
    task, = lab.wait_running("web", 1, 60)
    catch_up(2, CURRENT)
    catch_up(3, PREVIOUS)
    assert [t["ID"] for t in lab.running("web", node=3)] == [task["ID"]]


# ---- local volumes ----

HOST_FOLDER = "/var/opt"
# Appends numbered lines to /data/log, and a last one while it stops. Each container marks its own.
LOGGER = """#!/bin/sh
id=$(cut -c1-8 /proc/sys/kernel/random/uuid)
trap 'echo $id end >>/data/log; exit' TERM
while :; do echo $id $((n += 1)) >>/data/log; sleep 1 & wait; done
"""
LOGGING_PROJECT = """
x-quick: &quick {deploy: {update_config: {monitor: 1ms}}}
services:
  written: {<<: *quick, image: "logger:1", volumes: ["./uploads:/data"]}
  unwritten: {<<: *quick, image: "logger:1", command: sleep 100000, stop_grace_period: 0s, volumes: ["./conf:/data"]}
"""


class Logs:
    """Services that write to each kind of volume, and what each of their slots has shown of it so far."""

    def __init__(self, lab, nodes):
        self.lab, self.nodes, self.seen, self.services = lab, nodes, {}, {}
        self.state = pathlib.Path(f"/var/lib/swarm-lab/{lab.name}")
        make_images(lab, {"logger": LOGGER}, {"logger:1": ['CMD ["/logger"]'],
                                              "declared:1": ['CMD ["/logger"]', "VOLUME /data"]})
        for node in nodes:
            (self.state / f"host{node}").mkdir()
            lab.run("exec", node, "--", "mount", "--bind", self.state / f"host{node}", HOST_FOLDER)

    @contextlib.contextmanager
    def only_on(self, *nodes):
        """Places new tasks without a constraint, so that later only their data keeps them there."""
        def set_others(availability):
            for other in set(self.nodes) - set(nodes):
                self.lab.swarm("node", "update", "--availability", availability, f"node{other}")

        set_others("pause")
        yield
        set_others("active")

    def create(self, name, mount, *options, replicas=1, image="logger:1", command=()):
        self.lab.swarm("service", "create", *QUICK, "--stop-grace-period", "30s", "--restart-delay", "100ms", "--name",
                       name, "--replicas", replicas, *(["--mount", mount + ",target=/data"] if mount else []), *options,
                       image, *command)
        self.follow(name, replicas)

    def follow(self, name, replicas=1):
        self.services[name] = replicas
        self.check(name)

    def run_job(self, name, volume, script):
        self.lab.swarm("service", "create", "--detach", "--no-resolve-image", "--name", name, "--mode",
                       "replicated-job", "--mount", f"source={volume},target=/data", "logger:1", "sh", "-c", script)

    def tasks(self, *names):
        return {(name, t["Slot"]): t for name in names or self.services
                for t in self.lab.wait_running(name, self.services[name], 120)}

    def places(self, *names):
        return {slot: self.lab.number_of(task["NodeID"]) for slot, task in self.tasks(*names).items()}

    def check(self, *names):
        """Each slot has all that it had before, and each container that has stopped has left its last line."""
        for slot, task in self.tasks(*names).items():
            path, before = pathlib.Path(inside(task, "/data/log")), self.seen.get(slot, "")
            text = self.seen[slot] = wait_for(f"the log of {slot}", path.read_text, 60)
            assert text.startswith(before), slot
            lines = [line.split() for line in text.splitlines()]
            for container in {line[0] for line in lines}:
                own = [line[1] for line in lines if line[0] == container]
                numbers = [str(n + 1) for n in range(len(own))]
                assert own == [*numbers[:-1], "end"] or (own == numbers and container == lines[-1][0]), (slot, text)

    def restart(self, *names):
        """Forces an update. Each slot stays on its node and keeps its data."""
        before, places = self.tasks(*names), self.places(*names)
        for name in names or self.services:
            self.lab.update(name, lambda spec: spec["TaskTemplate"].update(
                ForceUpdate=spec["TaskTemplate"].get("ForceUpdate", 0) + 1))
        old = {task["ID"] for task in before.values()}
        wait_for("new tasks", lambda: old.isdisjoint(t["ID"] for t in self.tasks(*names).values()), 180, 0.5)
        assert self.places(*names) == places
        self.check(*names)

    def on_disk(self):
        """The node and the text of every copy, whatever its name."""
        return [(node, path.read_text()) for node in self.nodes
                for pattern in ("{}/volumes/[!.]*/_data/**/log", "{}/containers/*/volumes/*/_data/log", "host{}/log")
                for path in self.state.glob(pattern.format(node))]

    def assert_still_on_disk(self, copies):
        now = self.on_disk()
        assert [copy for copy in copies if not any(node == copy[0] and text.startswith(copy[1])
                                                   for node, text in now)] == []

    def states(self, volume):
        return {int(c["Hostname"][-1]): c["State"] for c in self.lab.api("GET", f"/nodes/volumes/copies?name={volume}")}

    def problems(self):
        found = self.lab.api("GET", "/problems")
        return {(p["Kind"], p["Name"]) for p in found["Problems"] + found["Pending"] if p["Kind"].startswith("volume-")}

    def start_move(self, volume, node):
        return "/nodes/volumes/moves/" + self.lab.api("POST", "/nodes/volumes/moves",
                                                      {"Volume": volume, "Node": f"node{node}"})["ID"]

    def finish_move(self, path, service, node):
        ended = wait_for("the end of the move", lambda: (m := self.lab.api("GET", path))["Stage"] in (
            "complete", "aborted") and m, 180, 0.2)
        assert (ended["Stage"], ended["Error"]) == ("complete", "")
        assert self.places(service) == {(service, 1): node}
        self.check(service)

    def move(self, name, node):
        self.finish_move(self.start_move(name, node), name, node)
        wait_for("a single copy", lambda: self.states(name) == {node: "current"}, 60)


def create_every_kind_of_volume(logs, folder):
    lab = logs.lab
    with logs.only_on(2):
        logs.create("named", "source=named")
        logs.create("declared", None, image="declared:1")
        logs.create("sourceless", "type=volume")
        logs.create("folder", f"type=bind,source={HOST_FOLDER}")
        logs.run_job("job", "job", "echo run >>/data/log")
        wait_for("the job", lambda: [t for t in lab.tasks("job") if t["Status"]["State"] == "complete"], 60)
    logs.create("reader", "source=named,readonly", "--stop-grace-period", "0s", command=("sleep", "100000"))
    with logs.only_on(3):
        project_folder.commit(folder, {"compose.yaml": LOGGING_PROJECT, "uploads/seed": "", "conf/log": "project 1\n"})
        lab.swarm("deploy", "shop", cwd=folder)
    logs.follow("shop_written")
    logs.follow("shop_unwritten")
    with logs.only_on(1, 3):
        logs.create("slots", "source=slot-{{.Task.Slot}}", replicas=2)
        logs.create("separate", "source=separate", "--replicas-max-per-node", "1", replicas=2)
    assert sorted(logs.places("separate").values()) == [1, 3]


def create_diverged_copy(logs):
    """Its service runs on node1, and has left data on node3."""
    logs.create("diverged", "source=diverged", "--label", "swarm.lost-volume=new", "--constraint",
                "node.hostname==node3")
    logs.lab.update("diverged", lambda spec: spec["TaskTemplate"].update(
        Placement={"Constraints": ["node.hostname==node1"]}))
    wait_for("the task on node1", lambda: logs.places("diverged") == {("diverged", 1): 1}, 60)
    del logs.seen["diverged", 1]
    wait_for("the problem", lambda: ("volume-diverged", "diverged") in logs.problems(), 60)


def assert_only_the_diverged_copy_is_a_problem(logs):
    assert logs.states("diverged") == {1: "current", 3: "diverged"}
    wait_for("the problems", lambda: logs.problems() == {("volume-diverged", "diverged")}, 90)


def test_every_kind_of_volume_keeps_its_data(lab, tmp_path):
    lab.form(PREVIOUS, workers=())
    logs = Logs(lab, MANAGERS)
    create_every_kind_of_volume(logs, tmp_path)
    create_diverged_copy(logs)
    with logs.only_on(2):
        logs.create("moving", "source=moving")
    logs.run_job("dump", "moving", "until [ -e /data/dumped ]; do sleep 1; done")
    wait_for("the job that delays the move", lambda: frozen.running_job_tasks(lab, "dump"), 60)
    move = logs.start_move("moving", 3)
    wait_for("the first pass", lambda: "the job dump" in str(lab.api("GET", move)), 60)

    copies, containers, tasks = logs.on_disk(), lab.containers(*MANAGERS), logs.tasks().values()
    assert len(copies) == 14
    for node in 3, 1, 2:
        lab.change(node)
        logs.check()
    lab.wait_upgraded()
    assert_only_the_diverged_copy_is_a_problem(logs)
    logs.assert_still_on_disk(copies)
    assert lab.containers(*MANAGERS) == containers
    assert [t["ID"] for t in logs.tasks().values()] == [t["ID"] for t in tasks]

    assert lab.api("GET", move)["Stage"] == "copying"
    (logs.state / "2/volumes/moving/_data/dumped").touch()
    logs.finish_move(move, "moving", 3)
    copies = logs.on_disk()
    del logs.services["shop_unwritten"]  # it may run anywhere
    logs.restart()
    swarm(lab, "service", "update", "--force", "job")
    assert (logs.state / "2/volumes/job/_data/log").read_text() == "run\nrun\n"
    for node in MANAGERS:
        swarm(lab, "volume", "prune", "--all", "--force", node=node)
    logs.assert_still_on_disk([copy for copy in copies if copy[1] != "project 1\n"])
    assert_only_the_diverged_copy_is_a_problem(logs)


PROJECT_WITH_DATA = """
x-quick: &quick {command: sleep 100000, stop_grace_period: 0s, deploy: {update_config: {monitor: 1ms}}}
services:
  db: {<<: *quick, image: "busybox:1", volumes: ["rows:/data"]}
  web: {<<: *quick, image: "busybox:1", volumes: ["./uploads:/data"]}
  queue: {<<: *quick, build: ./queue}
volumes: {rows: {}}
"""


def test_project_gets_its_claims_in_an_upgrade_and_in_a_restore(lab, tmp_path):
    services, folder = ("shop_db", "shop_web", "shop_queue"), tmp_path / "shop"

    def check():
        lab.wait_upgraded()
        frozen.wait_claims(lab, "shop", [(name, "/data") for name in services])
        frozen.check_dropped_mounts_are_refused(lab, "shop", folder, [
            (', volumes: ["rows:/data"]', "", "shop_rows"), (', volumes: ["./uploads:/data"]', "", "shop.uploads"),
            ("  queue:", "  jobs:", "shop_queue.data.1")])
        assert [frozen.read(lab.wait_running(name, 1)[0], "/data/file") for name in services] == list(services)

    lab.form(PREVIOUS, managers=(1,), workers=())
    project_folder.commit(folder, {"compose.yaml": PROJECT_WITH_DATA, "uploads/seed": "",
                                   "queue/Dockerfile": "FROM busybox:1\nVOLUME /data\n"})
    lab.swarm("deploy", cwd=folder)
    for name in services:
        pathlib.Path(inside(lab.running(name)[0], "/data/file")).write_text(name)
    with snapshots.RestServer(lab, snapshots.quick_repository(tmp_path / "repository")) as server:
        (tmp_path / "key").write_text(snapshots.schedule(lab, server.url))
        snapshots.create(lab)
        containers = lab.containers(1)
        lab.change(1)
        check()
        swarm(lab, "deploy", cwd=folder)
        assert lab.containers(1) == containers

        lab.run("kill", 1, "all")
        shutil.rmtree(f"/var/lib/swarm-lab/{lab.name}/1")
        lab.start(1, CURRENT)
        swarm(lab, "snapshot", "restore", "--key-file", tmp_path / "key", "--advertise-addr", lab.ip(1))
        check()


def test_running_task_keeps_its_host_name_and_its_files(lab):
    def shell(script):
        return swarm(lab, "service", "exec", "-T", "shop_mq", "sh", "-c", script).stdout.split()

    def replace(*command):
        before, = lab.wait_running("shop_mq", 1)
        swarm(lab, *command)
        wait_for("the next task", lambda: [t for t in lab.running("shop_mq") if t["ID"] != before["ID"]], 60)

    lab.form(PREVIOUS, managers=(1,), workers=(2,))
    (lab.folder / "compose.yaml").write_text("""
services:
  mq: {image: "busybox:1", command: sleep 100000, stop_grace_period: 0s, volumes: ["data:/data"],
       deploy: {update_config: {monitor: 1ms}, placement: {constraints: [node.role==worker]}}}
volumes: {data: {}}
""")
    lab.swarm("deploy", "-f", lab.folder / "compose.yaml", "shop")
    lab.change(1)
    task, = lab.wait_running("shop_mq", 1)
    lab.docker("kill", task["Status"]["ContainerStatus"]["ContainerID"], node=2)  # 2.0 gives the next one a new name
    wait_for("the next task", lambda: [t for t in lab.running("shop_mq") if t["ID"] != task["ID"]], 60)
    name, containers = shell("hostname | tee /kept"), lab.containers(2)
    lab.change(2)
    lab.wait_upgraded()
    assert lab.containers(2) == containers
    replace("service", "restart", "shop_mq")
    assert shell("cat /kept; hostname") == name * 2
    replace("service", "update", "--force", "shop_mq")
    assert shell("cat /kept; hostname") == name


def test_volumes_follow_the_decisions_of_leaders_of_both_releases(lab):
    """node2 and node3 run the previous release until the end."""
    lab.form(PREVIOUS)
    logs = Logs(lab, NODES)
    with logs.only_on(WORKER):
        logs.create("leaving", "source=leaving", "--label", "swarm.lost-volume=new")
    with logs.only_on(1):
        for name in "staying", "first", "second":
            logs.create(name, f"source={name}")
        logs.create("declared", None, image="declared:1")
    create_diverged_copy(logs)
    for node in WORKER, 1:
        lab.change(node)

    def elect(node):
        tasks = [t["ID"] for t in logs.tasks().values()]
        lab.elect(node)
        logs.check()
        assert [t["ID"] for t in logs.tasks().values()] == tasks

    elect(1)
    logs.restart()
    logs.move("first", 2)

    elect(2)
    logs.restart("staying", "first")
    logs.move("first", 1)
    logs.move("second", 3)
    left = WORKER, logs.seen.pop(("leaving", 1))
    lab.run("kill", WORKER, "all")
    wait_for("the failover", lambda: logs.places("leaving") != {("leaving", 1): WORKER}, 120)
    lab.start(WORKER, CURRENT)
    lab.wait_ready(WORKER)

    elect(1)
    logs.restart()
    for node in 2, 3:
        lab.change(node)
    lab.wait_upgraded()
    logs.restart()
    logs.assert_still_on_disk([left])
    assert logs.states("leaving") == {logs.places()["leaving", 1]: "current", WORKER: "diverged"}
    assert [logs.states(name) for name in ("staying", "first", "second")] == [{n: "current"} for n in (1, 1, 3)]
    wait_for("the problems", lambda: logs.problems() == {("volume-diverged", s) for s in ("diverged", "leaving")}, 90)


# ---- releases that are refused ----

def check_refused_with_its_tasks(lab, node, containers, message):
    wait_for("the refusal", lambda: message in swarm_info(lab, node)["Error"], 90)
    wait_for("its status", lambda: message in lab.node(node)["Status"].get("Message", ""))
    tasks = {task["ID"] for task in lab.running("web")}
    time.sleep(20)  # nothing must happen, so there is no event; a node that is down loses its tasks sooner
    assert containers and lab.containers(node) == containers
    assert {task["ID"] for task in lab.tasks("web", desired_state="running")} == tasks


def test_previous_release_is_refused_after_the_upgrade(lab):
    lab.form(PREVIOUS, spares=[SPARE])
    lab.serve("web", "--mode", "global")
    lab.wait_running("web", len(NODES), 60)
    for node in NODES:
        lab.install(node, CURRENT)
    lab.wait_upgraded()
    lab.wait_ready(*NODES)
    lab.elect(1)

    for role in "Worker", "Manager":
        assert "node5 " + MUST_UPGRADE in lab.join(SPARE, role).stderr
    assert len(lab.nodes()) == len(NODES)

    containers = lab.containers(WORKER)
    lab.install(WORKER, PREVIOUS)
    log = lab.install(3, PREVIOUS)
    check_refused_with_its_tasks(lab, WORKER, containers, "node4 " + MUST_UPGRADE)
    wait_for("the manager's refusal", lambda: "needs a later release than swarm 2.0" in log(), 60)
    assert refused(lab, "GET", "/nodes", node=3)[0] == 503
    assert lab.release() == RELEASE

    for node in 3, WORKER:
        lab.install(node, CURRENT)
    lab.wait_ready(*NODES)


def test_node_that_is_too_old_is_refused(lab):
    lab.form(TOO_OLD, managers=[1], workers=[2], spares=[3])
    lab.serve("web", "--constraint", "node.role==worker")
    lab.wait_running("web", 1, 60)
    containers = lab.containers(2)
    lab.run("kill", 1, "all")
    lab.start(1, CURRENT)
    check_refused_with_its_tasks(lab, 2, containers, "node2 " + IS_TOO_OLD)
    for role in "Worker", "Manager":
        assert "node3 " + IS_TOO_OLD in lab.join(3, role).stderr
    assert len(lab.nodes()) == 2

    lab.install(2, PREVIOUS)  # as the message advises
    lab.wait_ready(2)
    lab.change(2)
    lab.wait_upgraded()
    assert lab.containers(2) == containers


def test_manager_changes_nothing_in_a_running_cluster_that_is_too_old(lab):
    lab.form(TOO_OLD, spares=[SPARE])
    lab.serve("web", "--mode", "global", "--constraint", "node.hostname!=node3")
    lab.wait_running("web", 3, 60)
    before = lab.level(), lab.objects(), lab.containers(1, 2, WORKER), lab.api("GET", "/swarm")["Spec"]
    lab.run("kill", 3, "all")
    lab.start(3, CURRENT)
    wait_for("the refusal of its Raft messages", lambda: "supports level 15: upgrade it" in lab.log(1), 60)
    wait_for("the advice", lambda: IS_TOO_OLD in refused(lab, "GET", "/nodes", node=3)[1], 60)
    wait_for("its refusal of the leader", lambda: "the leader " + IS_TOO_OLD in lab.log(3), 60)
    old = lab.manager_pid(1)
    os.kill(old, signal.SIGTERM)
    wait_for("an election", lambda: lab.manager_pid(1) not in (None, old) and lab.leader([1]) in (1, 2), 60)
    lab.wait_ready(1, 2, WORKER)
    assert (lab.level(), lab.objects(), lab.containers(1, 2, WORKER), lab.api("GET", "/swarm")["Spec"]) == before

    lab.run("kill", 3, "all")
    lab.start(3, TOO_OLD)
    lab.wait_ready(*NODES)
    lab.elect(3)
    lab.serve("new")
    lab.wait_running("new", 1, 60)


def test_stopped_cluster_that_is_too_old_opens(lab):
    lab.form(TOO_OLD)
    lab.docker("secret", "create", "key", "-", stdin="the secret")
    (snapshots.make_volume(lab, WORKER, "data") / "table").write_text("rows")
    lab.serve("web", "--secret", "key", "--mount", "source=data,target=/data", "--publish", "8086:80",
              "--constraint", "node.role==worker")
    lab.wait_running("web", 1, 60)
    before = set(lab.objects())
    for node in NODES:
        lab.run("kill", node, "all")

    lab.start(1, CURRENT)
    wait_for("its manager", lambda: lab.manager_pid(1))
    for started in (1, 2), (3,), (WORKER,):
        lab.start(started[-1], CURRENT)
        wait_for("a session", lambda: all(lab.commit_of(lab.node(node)) == CURRENT for node in started), 90)
    lab.wait_ready(*NODES)
    lab.wait_upgraded()
    assert {key for key in before if key[0] != "networks"} <= set(lab.objects())
    wait_for("the published port", lambda: all(lab.get(node, 8086, "/hostname") for node in NODES), 60)
    assert wait_for("its files", lambda: [pathlib.Path(inside(task, path)).read_text() for task in lab.running("web")
                                          for path in ("/data/table", "/run/secrets/key")]) == ["rows", "the secret"]
    lab.deploy("shop")


# ---- ports that earlier releases have opened ----

PORTS = """
services:
  broker:
    image: busybox:1
    stop_grace_period: 0s
    command: [sh, -c, "for p in 5672 15672; do httpd -p $$p -h /etc; done; exec sleep 100000"]
    ports: ["5672:5672", "15672:15672"]
    deploy: {update_config: {monitor: 1ms}, labels: [%s]}
"""


def test_open_ports_stay_open_until_the_user_chooses(lab, tmp_path):
    """The previous release has left 15672 open beside 5672."""
    def deploy(label, *options, **how):
        (tmp_path / "compose.yaml").write_text(PORTS % label)
        return lab.swarm("deploy", "-f", tmp_path / "compose.yaml", *options, "shop", **how).output

    def is_open(port):
        return [lab.get(node, port, "/hostname", seconds=1) is not None for node in (1, 2)]

    def wait_open():
        wait_for("port 15672", lambda: all(is_open(15672)), 60)

    def wait_loopback_only():
        wait_for("port 15672 closes", lambda: not any(is_open(15672)) and "200" in lab.run(
            "exec", 1, "--", "curl", "-sI", "--noproxy", "*", "-m", "1", "http://127.0.0.1:15672/hostname",
            check=False))

    def tasks():
        return {(t["ID"], t["Status"]["ContainerStatus"]["PID"]) for t in lab.running("shop_broker")}

    def unrestricted():
        found = lab.api("GET", "/problems")
        return [p["Name"] for p in found["Problems"] + found["Pending"] if p["Kind"] == "port-unrestricted"]

    lab.form(PREVIOUS, managers=[1], workers=[2])
    assert "Port 15672 becomes public" in deploy("version=1")
    deploy("version=2")
    wait_open()
    before = tasks()

    lab.install(1, CURRENT)
    wait_open()
    assert tasks() == before and unrestricted() == []
    lab.install(2, CURRENT)
    lab.wait_upgraded()
    wait_open()
    assert tasks() == before and not any(is_open(5672))

    wait_for("the problem", lambda: unrestricted() == ["shop_broker"])
    swarm(lab, "service", "rollback", "-d", "shop_broker")
    swarm(lab, "service", "scale", "-d", "shop_broker=2")
    lab.wait_running("shop_broker", 2)
    lab.docker("service", "scale", "-d", "shop_broker=3")
    lab.wait_running("shop_broker", 3)
    for options in (["--dry-run"], []):
        refusal = deploy("version=2", *options, fails=True)
        assert "swarm.host-ip.15672=*" in refusal and "swarm.host-ip.15672=127.0.0.1" in refusal
    assert "swarm.host-ip.15672=*" in lab.docker("service", "update", "-d", "--env-add", "A=b", "shop_broker",
                                                 check=False).stderr
    wait_open()

    assert "becomes public" not in deploy('"swarm.host-ip.15672=*"')
    wait_for("the end of the problem", lambda: unrestricted() == [])
    swarm(lab, "rollback", "shop")
    wait_open()
    deploy("swarm.host-ip.15672=127.0.0.1")
    wait_loopback_only()
    swarm(lab, "service", "rollback", "shop_broker")
    wait_loopback_only()
