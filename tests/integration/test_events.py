# SPDX-License-Identifier: Apache-2.0
""""docker events": container events appear on their node, and swarm events on every manager."""
import collections
import json
import os
import socket
import subprocess
import threading
import time

import pytest

from helpers.cli import SWARM
from helpers.lab import ApiError, UnixHTTP, make_lab, wait_for


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("events", 3, managers=3)
    yield lab
    lab.down()


class Listener:
    """Runs docker events --format '{{json .}}' in the background."""

    def __init__(self, lab, node, *args):
        self.seen = []
        self.process = subprocess.Popen(
            ["docker", "events", "--format", "{{json .}}", *args], stdout=subprocess.PIPE, text=True,
            env=dict(os.environ, DOCKER_HOST="unix://" + lab.sock(node)))
        threading.Thread(target=self.read, daemon=True).start()

    def read(self):
        for line in self.process.stdout:
            self.seen.append(json.loads(line))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.terminate()
        self.process.wait(10)

    def lines(self, **attributes):
        return [short(e) for e in self.seen if attributes.items() <= e["Actor"]["Attributes"].items()]


def short(e):
    return f"{e['Type']} {e['Action']}"


def listeners(lab, node, n):
    wait_for("who listens", lambda: lab.api("GET", "/info", node=node)["NEventsListener"] == n)


def past(lab, *filters, since="1h", until=None, node=1):
    until = until or f"{time.time():.9f}"  # the client truncates "0s" to whole seconds
    args = [word for f in filters for word in ("--filter", f)]
    out = lab.docker("events", "--since", since, "--until", until, "--format", "{{json .}}", *args, node=node).stdout
    return [json.loads(line) for line in out.splitlines()]


def test_service_events_appear_on_every_manager(lab):
    with Listener(lab, 1, "--filter", "type=service", "--filter", "service=web") as one, \
            Listener(lab, 3, "--filter", "scope=swarm") as three:
        listeners(lab, 1, 1)
        listeners(lab, 3, 1)
        lab.docker("service", "create", "-d", "--name", "web", "--replicas", "1", "busybox:1", "sleep", "100000")
        lab.wait_running("web", 1)
        lab.docker("service", "scale", "-d", "web=2")
        lab.docker("service", "rm", "web")

        def all_seen(listener):
            return lambda: "service remove" in listener.lines(name="web")
        wait_for("the end on node 1", all_seen(one))
        wait_for("the end on node 3", all_seen(three))
        assert one.lines()[0] == "service create" and one.lines()[-1] == "service remove"
        assert one.lines(**{"replicas.old": "1", "replicas.new": "2"}) == ["service update"]
        assert [e["timeNano"] for e in one.seen] == [e["timeNano"] for e in three.seen if e["Type"] == "service"]
        assert all(e["scope"] == "swarm" for e in one.seen)


def test_container_events_of_a_task_appear_only_on_its_node(lab):
    with Listener(lab, 2, "--filter", "label=com.docker.swarm.service.name=seen") as there, \
            Listener(lab, 1, "--filter", "type=container", "--filter", "container=seen") as elsewhere, \
            Listener(lab, 2, "--filter", "type=network", "--filter", "scope=local") as nets:
        listeners(lab, 2, 2)
        listeners(lab, 1, 1)
        lab.docker("network", "create", "-d", "overlay", "lan")
        lab.docker("service", "create", "-d", "--name", "seen", "--constraint", "node.hostname==node2",
                   "--network", "lan", "--container-label", "a=b", "--health-cmd", "test ! -e /ill",
                   "--health-interval", "200ms", "--health-retries", "1", "--restart-condition", "none",
                   "--stop-grace-period", "300ms", "busybox:1", "sh", "-c", "trap '' TERM; while :; do sleep 1; done")
        wait_for("its health", lambda: "container health_status: healthy" in there.lines())
        task = lab.wait_running("seen", 1)[0]
        container = task["Status"]["ContainerStatus"]["ContainerID"]
        lab.docker("service", "rm", "seen")
        wait_for("its end", lambda: "container destroy" in there.lines())
        assert there.lines() == ["container create", "container start", "container health_status: healthy",
                                 "container kill", "container kill", "container die", "container stop",
                                 "container destroy"]
        for e in there.seen:
            assert e["Actor"]["ID"] == e["id"] == container and e["status"] == e["Action"]
            assert {"name": f"seen.1.{task['ID']}", "image": task["Spec"]["ContainerSpec"]["Image"], "a": "b"}.items() \
                <= e["Actor"]["Attributes"].items() and e["from"] == e["Actor"]["Attributes"]["image"]
        assert [e["Actor"]["Attributes"].get("signal") for e in there.seen[3:6]] == ["15", "9", None]
        assert there.seen[5]["Actor"]["Attributes"]["exitCode"] == "137"
        wait_for("its network's events", lambda: nets.lines(container=container, name="lan", type="overlay")
                 == ["network connect", "network disconnect"])
        assert elsewhere.seen == []


def test_a_process_gets_the_events_of_tasks_since_its_list_of_containers(lab):
    def emit(name):
        lab.api("POST", f"/containers/{container}/exec", {"Cmd": [name]})

    def first_event():
        c = UnixHTTP(lab.sock(1), 30)
        try:
            c.request("GET", "/v1.44/events")
            stream = c.getresponse()
            emit("new")
            actions = (json.loads(line)["Action"] for line in stream)
            return next(action for action in actions if action.startswith("exec_create")).split()[1]
        finally:
            c.close()

    lab.create("listed", Placement={"Constraints": ["node.hostname==node1"]})
    container = lab.wait_running("listed", 1)[0]["Status"]["ContainerStatus"]["ContainerID"]
    other = lab.docker("run", "-d", "busybox:1", "sleep", "1000").stdout.strip()
    emit("before")
    lab.api("GET", "/containers/json")
    lab.api("POST", f"/containers/{other}/exec", {"Cmd": ["standalone"]})
    emit("between")
    assert [first_event(), first_event()] == ["between", "new"]
    lab.docker("rm", "-f", other)
    lab.docker("service", "rm", "listed")
    wait_for("its removal", lambda: not lab.docker("ps", "-aq", "-f", f"id={container}").stdout)


def test_events_for_an_exit_and_for_an_unhealthy_container(lab):
    lab.docker("service", "create", "-d", "--name", "ends", "--constraint", "node.hostname==node1",
               "--restart-condition", "none", "busybox:1", "sh", "-c", "exit 3")
    lab.docker("service", "create", "-d", "--name", "ill", "--constraint", "node.hostname==node1", "--health-cmd",
               "false", "--health-interval", "100ms", "--health-retries", "1", "--restart-condition", "none",
               "busybox:1", "sleep", "100000")
    died = wait_for("its end", lambda: past(lab, "container=ends", "event=die"))[0]
    assert died["Actor"]["Attributes"]["exitCode"] == "3"
    assert "container stop" not in map(short, past(lab, "container=ends"))
    assert wait_for("the ill one", lambda: past(lab, "event=health_status: unhealthy"))
    assert past(lab, "event=health_status", "container=ill")
    lab.docker("service", "rm", "ends", "ill")


def test_images(lab, tmp_path):
    lab.docker("save", "-o", str(tmp_path / "image"), "busybox:1")
    begin = f"{time.time():.9f}"
    lab.docker("tag", "busybox:1", "other:2")
    lab.docker("rmi", "other:2")
    lab.docker("load", "-i", str(tmp_path / "image"))
    seen = past(lab, "type=image", since=begin)
    assert [e["Action"] for e in seen] == ["tag", "untag", "load"]
    assert seen[0]["Actor"]["Attributes"]["name"] == "other:2" and seen[0]["id"].startswith("sha256:")


def test_since_until_and_filters(lab):
    for name in ("one", "two"):
        lab.docker("secret", "create", name, "-", stdin="x")
        time.sleep(0.01)
    lab.docker("config", "create", "three", "-", stdin="x")
    one, two = (wait_for("its event", lambda n=n: past(lab, f"secret={n}", "type=secret"))[0] for n in ("one", "two"))
    three = wait_for("its event", lambda: past(lab, "config=three", "type=config"))[0]

    def at(e):
        return f"{e['time']}.{e['timeNano'] % 10**9:09}"

    def between(a, b, *filters):
        return [e["Actor"]["Attributes"]["name"] for e in past(lab, "event=create", "scope=swarm", *filters,
                                                               since=at(a), until=at(b))]
    assert between(one, three) == ["one", "two", "three"]
    assert between(two, three) == ["two", "three"]
    assert between(one, two) == ["one", "two"]
    assert between(one, three, "type=secret") == ["one", "two"]
    assert between(one, three, f"secret={two['Actor']['ID']}") == ["two"]
    assert past(lab, "scope=local", "type=secret") == []
    assert past(lab, "node=node2", "type=node")
    r = lab.docker("events", "--since", "5", "--until", "3", check=False)
    assert r.returncode != 0 and "cannot be after" in r.stderr


def test_swarm_cli_prints_the_same_events(lab):
    lab.docker("secret", "create", "compared", "-", stdin="x")
    wait_for("its event", lambda: past(lab, "secret=compared", "type=secret"))
    env = dict(os.environ, DOCKER_HOST="unix://" + lab.sock(1))
    until = f"{time.time():.9f}"
    for args in ([], ["--filter", "type=secret"], ["--filter", "event=create", "--format", "{{.Type}} {{.Actor.ID}}"]):
        args = ["events", "--since", "1h", "--until", until, *args]
        r = subprocess.run([SWARM, *args], capture_output=True, text=True, timeout=30, env=env)
        assert r.returncode == 0 and r.stdout == lab.docker(*args).stdout != ""


def tag(lab, n):
    """Adds and removes a tag n times."""
    c = UnixHTTP(lab.sock(1), 30)
    for _ in range(n):
        for method, path in (("POST", "/images/busybox:1/tag?repo=again&tag=1"), ("DELETE", "/images/again:1")):
            c.request(method, "/v1.44" + path)
            r = c.getresponse()
            r.read()
            assert r.status < 300
    c.close()


@pytest.mark.slow
def test_stalled_client_is_disconnected_and_others_miss_nothing(lab):
    with Listener(lab, 1, "--filter", "type=image") as other, \
            socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as lazy:
        lazy.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        lazy.connect(lab.sock(1))
        lazy.sendall(b"GET /v1.44/events HTTP/1.1\r\nHost: x\r\n\r\n")
        listeners(lab, 1, 2)
        rounds = 0
        while "client that is not reading" not in lab.log(1) and rounds < 4000:
            tag(lab, 100)
            rounds += 100
        assert "client that is not reading" in lab.log(1)
        listeners(lab, 1, 1)
        wait_for("the other", lambda: len(other.seen) >= 2 * rounds)
        assert other.lines() == ["image tag", "image untag"] * rounds


def create_many(lab, node, prefix, n):
    """Creates each config exactly once, even if the leader fails during a request."""
    def made(name):
        try:
            return lab.api("POST", "/configs/create", {"Name": name, "Data": "eA=="}, node=node)
        except ApiError as e:
            return e.status == 409
    for i in range(n):
        wait_for("a config", lambda: made(f"{prefix}{i}"))


def test_no_event_is_lost_or_duplicated_across_failovers_and_restarts(lab):
    leader = lab.leader()
    others = [i for i in (1, 2, 3) if i != leader]
    with Listener(lab, others[0], "--filter", "type=config") as a, \
            Listener(lab, others[1], "--filter", "type=config") as b:
        for i in others:
            listeners(lab, i, 1)
        create_many(lab, others[0], "before", 5)
        os.kill(lab.manager_pid(leader), 9)
        wait_for("another leader", lambda: lab.leader(others) in others)
        create_many(lab, others[0], "after", 5)
        os.kill(lab.manager_pid(others[1]), 9)  # a listener's own manager: its stream must resume
        create_many(lab, others[0], "then", 5)
        wanted = [f"{p}{i}" for p in ("before", "after", "then") for i in range(5)]
        for listener in (a, b):
            wait_for("all of them", lambda x=listener: len(x.seen) >= len(wanted))
            names = [e["Actor"]["Attributes"]["name"] for e in listener.seen]
            assert collections.Counter(names) == collections.Counter(wanted) and names == wanted
        assert [e["timeNano"] for e in a.seen] == [e["timeNano"] for e in b.seen]
    lab.run("kill", others[0], "swarmd")  # containers and manager keep running; past events are replayed
    lab.run("start", others[0])
    wait_for("the past", lambda: [e["Actor"]["Attributes"]["name"] for e in past(lab, "type=config", node=others[0])
                                  if e["Actor"]["Attributes"]["name"] in wanted] == wanted)
