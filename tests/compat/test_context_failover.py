# SPDX-License-Identifier: Apache-2.0
"""A context that knows all managers, with mock daemons behind a script that replaces ssh.

tests/integration/slow_failover.py has real daemons, sshd and power failures."""
import contextlib
import json
import os
import re
import socketserver
import ssl
import subprocess
import threading

import pytest

from helpers.certificates import authority, certificate
from helpers.cli import SWARM
from helpers.fake_daemon import FakeDaemon, Handler

STOCK = "/usr/bin/docker"
SSH = """#!/bin/sh
case " $* " in *" -G "*) exit 1 ;; esac
echo "$*" >>{top}/logins
while [ "$1" != -- ]; do shift; done
[ ! -e {top}/$2.down ] || {{ echo "ssh: no route to $2" >&2; exit 255; }}
exec {swarm} --host unix://{top}/$2.sock system dial-stdio
"""


class Failing(Handler):
    """From the request server.drops on, closes each connection. From server.hangs on, answers nothing."""

    def answer(self):
        server, request = self.server, self.command + " " + re.sub(r"^/v1\.\d+|\?.*", "", self.path)
        if request == server.hangs:
            server.awake.clear()
        server.awake.wait(60)
        if server.drops not in (request, "all"):
            return super().answer()
        server.asked.append((*request.split(), {}, self.body()))
        server.drops = "all"
        self.close_connection = True

    do_GET = do_POST = do_DELETE = do_HEAD = answer


class Cluster:
    def __init__(self, top):
        self.top, self.daemons = top, {}
        self.managers, self.workers, self.labels, self.addresses = ["a", "b", "c"], [], {}, {}
        (top / "ssh").write_text(SSH.format(top=top, swarm=SWARM))
        (top / "ssh").chmod(0o755)
        for name in "abcd":
            d = self.daemons[name] = FakeDaemon(str(top / f"{name}.sock"), [])
            d.RequestHandlerClass, d.drops, d.hangs, d.awake = Failing, None, None, threading.Event()
            d.awake.set()
        self.publish()

    def node(self, name):
        return {"ID": f"id-{name}", "Description": {"Hostname": name},
                "Status": {"Addr": self.addresses.get(name, "192.0.2.9")},
                "Spec": {"Role": "manager" if name in self.managers else "worker",
                         "Labels": self.labels.get(name, {"swarm.ssh": f"ann@{name}"})}}

    def publish(self, *only, **swarm):
        """Gives the daemons their answers. swarm replaces members of Swarm in /info."""
        for name in only or self.daemons:
            state = {"NodeID": f"id-{name}", "LocalNodeState": "active", "Error": "",
                     "ControlAvailable": name in self.managers,
                     "RemoteManagers": [{"NodeID": f"id-{m}"} for m in self.managers],
                     **({"Cluster": {"ID": "ours"}} if name in self.managers else {}), **swarm}
            self.daemons[name].answers = [
                ("GET /info", {"Name": name, "Swarm": state}), ("GET /nodes", list(map(self.node, self.managers))),
                *((f"GET /nodes/id-{n}", self.node(n)) for n in self.managers + self.workers),
                ("GET /nodes/.*", (404, {"message": "no such node"})),
                ("GET /secrets", [{"ID": f"from-{name}"}]), ("POST /secrets/create", {"ID": f"at-{name}"})]

    def serve_tls(self, stack, ca, name, port, certified=None):
        """Serves the answers of a daemon until stack is closed. certified: another address for its certificate."""
        certificate(ca, self.top / name, name, addresses=[certified or self.addresses[name]])
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(self.top / name / "cert.pem", self.top / name / "key.pem")
        server = socketserver.ThreadingTCPServer((self.addresses[name], port), Failing)
        server.socket = tls.wrap_socket(server.socket, server_side=True)
        server.daemon_threads, server.answers, server.asked = True, self.daemons[name].answers, []
        server.drops, server.hangs, server.awake = None, None, self.daemons[name].awake
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        stack.callback(server.server_close)
        stack.callback(server.shutdown)
        return server

    def down(self, *names):
        for name in names:
            (self.top / f"{name}.down").touch()

    def run(self, command, status=0, program=SWARM):
        env = {k: v for k, v in os.environ.items() if not k.startswith(("DOCKER_", "SWARM_"))}
        env.update(PATH=f"{self.top}:{env['PATH']}", DOCKER_CONFIG=str(self.top / "config"))
        (self.top / "logins").write_text("")
        r = subprocess.run([program, *command.split()], env=env, input="data", capture_output=True, text=True,
                           timeout=50)
        assert r.returncode == status, r.stdout + r.stderr
        return r

    def logins(self):
        return (self.top / "logins").read_text().splitlines()

    def context(self):
        return json.loads(self.run("context inspect prod").stdout)[0]

    def hosts(self):
        return [m["Host"] for m in self.context()["Metadata"]["Failover"]["Managers"]]

    def writes(self):
        return [(name, path) for name, d in self.daemons.items() for method, path, *_ in d.asked if method != "GET"]


@pytest.fixture
def cluster(tmp_path):
    made = Cluster(tmp_path)
    try:
        made.run("context create prod --failover --docker host=ssh://ann@a")
        made.run("context use prod")
        yield made
    finally:
        stopping = [threading.Thread(target=d.shutdown) for d in made.daemons.values()]
        for thread in stopping:
            thread.start()
        for thread, d in zip(stopping, made.daemons.values()):
            thread.join()
            d.awake.set()
            d.server_close()


def test_working_host_costs_one_login_and_prints_nothing(cluster):
    assert cluster.hosts() == ["ssh://ann@a", "ssh://ann@b", "ssh://ann@c"]
    r = cluster.run("secret ls -q")
    assert (r.stdout, r.stderr, len(cluster.logins())) == ("from-a\n", "", 1)


def test_next_manager_is_announced_and_needs_a_known_host_key(cluster):
    cluster.down("a", "b")
    r = cluster.run("secret create name -")
    assert r.stdout == "at-c\n" and r.stderr.endswith("WARNING: a cannot be reached; using c instead\n")
    assert ["-oStrictHostKeyChecking=yes" in line for line in cluster.logins()] == [False, True, True]
    assert cluster.context()["Endpoints"]["docker"]["Host"] == "ssh://ann@a"
    cluster.down("c")
    assert re.findall(r"^  (.) cannot be reached: .*255$", cluster.run("secret ls", 1).stderr, re.M) == list("abc")


@pytest.mark.parametrize("command", ["leave --force", "rm -f db", "volume rm data", "system prune -f",
                                     "network create local"])
def test_command_that_changes_one_node_is_not_sent_to_another(cluster, command):
    cluster.down("a")
    assert "no other manager was tried" in cluster.run(command, 1).stderr
    assert cluster.writes() == []


def test_snapshot_is_not_restored_onto_another_manager(cluster):
    cluster.down("a")
    (cluster.top / "key").write_text("RESTIC_REPOSITORY=rest:http://127.0.0.1:1/\nRESTIC_PASSWORD=secret\n")
    assert "no other manager was tried" in cluster.run(f"snapshot restore --key-file {cluster.top}/key", 1).stderr


def test_self_is_the_own_host_also_after_a_failover(cluster):
    cluster.down("a")
    cluster.daemons["b"].answers.insert(0, ("POST /nodes/.*/update", {}))
    cluster.run("node update --availability drain self")
    assert cluster.writes() == [("b", "/nodes/id-a/update")]


def test_another_manager_changes_only_networks_of_the_swarm(cluster):
    cluster.down("a")
    cluster.daemons["b"].answers += [("GET /networks/one", {"Scope": "local"}), ("DELETE /networks/.*", {}),
                                     ("GET /networks/all", {"Scope": "swarm"}), ("POST /networks/create", {"Id": "x"})]
    cluster.run("network create --driver overlay all")
    assert "one is not a network of the swarm" in cluster.run("network rm one all", 1).stderr
    assert cluster.writes() == [("b", "/networks/create"), ("b", "/networks/all")]


def test_read_is_repeated_on_the_next_manager(cluster):
    cluster.daemons["a"].drops = "GET /secrets"
    assert cluster.run("secret ls -q").stdout == "from-b\n"


def test_write_is_not_repeated_anywhere(cluster):
    cluster.daemons["a"].drops = "POST /secrets/create"
    assert "may have been executed, so it was not repeated" in cluster.run("secret create name -", 1).stderr
    assert cluster.writes() == [("a", "/secrets/create")]


@pytest.mark.slow
@pytest.mark.parametrize("request_line", ["GET /info", "GET /secrets"])
def test_daemon_that_stops_answering_is_left(cluster, request_line):
    cluster.daemons["a"].hangs = request_line
    assert cluster.run("secret ls -q").stdout == "from-b\n"


@pytest.mark.parametrize("fault", [None, "drops", pytest.param("hangs", marks=pytest.mark.slow)])
def test_requests_that_are_sent_together_fail_over(cluster, fault):
    ids = range(350)  # their names take four requests
    for name, daemon in cluster.daemons.items():
        daemon.answers += [("GET /tasks", [{"ServiceID": f"id{i}", "Slot": 1} for i in ids]),
                           ("GET /services", [{"ID": f"id{i}", "Spec": {"Name": f"{name}{i}"}} for i in ids])]
    if fault:
        setattr(cluster.daemons["a"], fault, "GET /services")
    lines = cluster.run("stack ps shop --format {{.Name}}").stdout.split()
    assert lines == [f"{'b' if fault else 'a'}{i}.1" for i in ids]
    assert fault or [path for _, path, *_ in cluster.daemons["a"].asked].count("/services") == 4


def assert_command_waits_for(cluster, slow):
    slow.hangs = "GET /secrets"

    def recover():
        slow.hangs = None
        slow.awake.set()

    timer = threading.Timer(15, recover)  # longer than the ping and a check of /info wait together
    timer.start()
    try:
        assert cluster.run("secret ls -q").stdout == "from-a\n"
    finally:
        timer.cancel()


@pytest.mark.slow
def test_running_command_waits_for_its_manager_if_no_other_is_usable(cluster):
    cluster.down("b")
    cluster.publish("c", LocalNodeState="locked")
    assert_command_waits_for(cluster, cluster.daemons["a"])


@pytest.mark.slow
def test_running_command_waits_for_its_manager_over_tls_too(cluster, tmp_path):
    ca = authority(tmp_path / "ca", "ours")
    cluster.managers, cluster.addresses = ["a", "b"], {"a": "127.0.0.1", "b": "127.0.0.2"}
    cluster.publish()
    cluster.publish("b", LocalNodeState="locked")
    with contextlib.ExitStack() as stack:
        slow = cluster.serve_tls(stack, ca, "a", 0)
        port = slow.server_address[1]
        cluster.serve_tls(stack, ca, "b", port)
        cluster.run(f"context update prod --failover --docker host=tcp://127.0.0.1:{port},ca={tmp_path}/a/ca.pem")
        assert_command_waits_for(cluster, slow)


@pytest.mark.parametrize("state, text", [
    ({"Cluster": {"ID": "theirs"}}, "belongs to another cluster"), ({"Error": "no leader"}, "is not ready"),
    ({"LocalNodeState": "locked"}, "is locked"), ({"ControlAvailable": False, "NodeID": ""}, "has left the cluster")])
def test_host_that_cannot_serve_the_cluster_is_passed_over(cluster, state, text):
    cluster.publish("a", **state)
    r = cluster.run("secret ls -q")
    assert (r.stdout, r.stderr) == ("from-b\n", f"WARNING: a {text}; using b instead\n")


def test_without_a_leader_the_own_host_answers(cluster):
    cluster.publish(Error="no leader")
    r = cluster.run("secret ls -q")
    assert (r.stdout, r.stderr) == ("from-a\n", "")


def test_other_cluster_and_restored_copy_are_never_used(cluster):
    cluster.publish("a", Cluster={"ID": "theirs"})
    cluster.publish("b", NodeID="id-copy")
    cluster.down("c")
    text = cluster.run("secret create name -", 1).stderr
    assert "a belongs to another cluster" in text and "b has been replaced by another node" in text
    assert cluster.writes() == []


def test_new_cluster_is_accepted_when_all_managers_have_left_the_old_one(cluster):
    cluster.managers = ["a"]
    cluster.publish(NodeID="")
    cluster.publish("a", Cluster={"ID": "new"})
    assert cluster.run("secret ls -q").stderr == "WARNING: a now belongs to a new cluster\n"
    assert cluster.hosts() == ["ssh://ann@a"] and cluster.run("secret ls -q").stderr == ""


def test_list_follows_promotion_demotion_and_removal(cluster):
    cluster.managers = ["a", "b", "d"]
    cluster.publish()
    assert "has learned the manager d" in cluster.run("secret ls").stderr
    assert cluster.hosts() == ["ssh://ann@a", "ssh://ann@b", "ssh://ann@d"]
    cluster.managers, cluster.workers = ["b", "d"], ["a"]
    cluster.publish()
    assert cluster.run("secret ls").stderr == "WARNING: a is not a working manager; using b instead\n"
    cluster.run("leave")
    assert cluster.writes() == [("a", "/swarm/leave")]
    cluster.workers = []
    cluster.publish()
    assert 'the host of the context "prod" is b' in cluster.run("secret ls").stderr
    assert cluster.hosts() == ["ssh://ann@b", "ssh://ann@d"]
    assert cluster.context()["Endpoints"]["docker"]["Host"] == "ssh://ann@b"


def test_addresses_come_from_labels_and_the_user_from_the_context(cluster):
    cluster.managers = list("abcd")
    cluster.labels = {"b": {"swarm.ssh": "root@b:2222"}, "c": {}, "d": {"swarm.ssh": "-oProxyCommand=x"}}
    cluster.publish()
    cluster.down("192.0.2.9")
    assert "WARNING: c cannot be reached" in cluster.run("context update --failover prod").stderr
    assert cluster.hosts() == ["ssh://ann@a", "ssh://root@b:2222", "ssh://ann@192.0.2.9"]
    cluster.run("context update --failover --docker host=ssh://bob@a/run/x.sock prod")
    assert cluster.hosts() == [f"ssh://bob@{host}/run/x.sock" for host in ("a", "b:2222", "192.0.2.9")]


def test_failover_is_opt_in_and_needs_authenticated_hosts(cluster):
    cluster.run("context update --failover=false prod")
    cluster.down("a")
    cluster.run("secret ls", 1)
    assert len(cluster.logins()) == 1
    for host in ("tcp://127.0.0.1:1", "tcp://127.0.0.1:1,skip-tls-verify=true", f"unix://{cluster.top}/b.sock"):
        assert "--failover needs" in cluster.run(f"context create x1 --failover --docker host={host}", 1).stderr
    assert cluster.run("context ls -q").stdout == "default\nprod\n"


def test_tls_context_fails_over_to_the_same_port(cluster, tmp_path):
    ca = authority(tmp_path / "ca", "ours")
    cluster.addresses = {"a": "127.0.0.1", "b": "127.0.0.2", "c": "127.0.0.3"}
    cluster.publish()
    with contextlib.ExitStack() as stack:
        first = cluster.serve_tls(stack, ca, "a", 0)
        port = first.server_address[1]
        cluster.serve_tls(stack, ca, "b", port, certified="127.0.0.1")
        cluster.serve_tls(stack, ca, "c", port)
        cluster.run(f"context update prod --failover --docker host=tcp://127.0.0.1:{port},ca={tmp_path}/a/ca.pem")
        first.shutdown()
        first.server_close()
        r = cluster.run("secret ls -q")
    assert (r.stdout, r.stderr) == ("from-c\n", "WARNING: a cannot be reached; using c instead\n")


def test_dockers_client_reads_and_updates_the_context(cluster):
    assert cluster.run("secret ls -q", program=STOCK).stdout == "from-a\n"
    cluster.run("context update --docker host=ssh://ann@c prod", program=STOCK)
    assert cluster.run("secret ls -q").stdout == "from-c\n"
    assert cluster.hosts() == ["ssh://ann@c", "ssh://ann@a", "ssh://ann@b"]
