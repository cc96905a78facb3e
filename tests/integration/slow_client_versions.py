# SPDX-License-Identifier: Apache-2.0
"""The client with daemons of other releases, and the previous client with the current daemon.

A cluster of 1.9 is installed over SSH, and upgraded to 2.0 and 3.0 by today's client. node4 is the laptop."""
import pathlib
import shutil
import subprocess

import pytest

from helpers import earlier, ssh_lab
from helpers.cli import SWARM, swarm
from helpers.empty_machines import built_version, make_package
from helpers.fake_daemon import FakeDaemon
from helpers.lab import UnixHTTP, wait_for
from helpers.ssh_upgrades import versions
from helpers.steps import step
from helpers.task_files import QUICK

lab, machines = ssh_lab.lab, ssh_lab.machines  # fixtures
TOO_OLD = "runs a release before swarm 2.0, which does not work with 3.0: upgrade to 2.0 first"
STACK = "services:\n  app:\n    image: busybox:1\n    command: sleep 100000\n    stop_grace_period: 0s\n"


def waits_for(*names):
    return f"needs swarm 3.0 on every node, and it is missing on {', '.join(names)}: "


@pytest.fixture(scope="module")
def previous(machines):
    """Packages 1.9 and 2.0 in folders of these names, and returns a function that runs the client of 2.0."""
    for name, commit in ("1.9", earlier.TOO_OLD), ("2.0", earlier.PREVIOUS):
        earlier.skip_without(commit)
        programs = pathlib.Path(earlier.cached_release(commit))
        make_package(machines.share / name, built_version(programs), programs=programs)
        shutil.copy(programs / "swarm", machines.share / f"swarm-{name}")
    (machines.share / "compose.yaml").write_text(STACK)
    return lambda *args, **options: swarm(machines.lab, *args, program=programs / "swarm", **options)


def expect_deploys_to_wait(lab, share, node, *missing):
    def objects():
        return [lab.api("GET", path) for path in ("/services", "/networks?filters={\"scope\":[\"swarm\"]}")]

    def run(*args, **options):
        return swarm(lab, *args, node=node, cwd=share, **options)

    before = objects()
    for command in (("deploy", "new"), ("stack", "deploy", "-c", "compose.yaml", "new"),
                    ("service", "create", *QUICK, "busybox:1"), ("service", "update", "-d", "--env-add", "A=1", "web")):
        assert run(*command, fails=True).stderr.count(waits_for(*missing)) == 1
    for command in ("deploy", "--dry-run", "new"), ("stack", "diff", "-c", "compose.yaml", "new"):
        shown = run(*command)
        assert "new_app" in shown.stdout and "WARNING: a deploy " + waits_for(*missing) in shown.stderr
    assert objects() == before
    run("service", "scale", "-d", "web=2")
    run("service", "update", "-d", "--replicas", "1", "--force", "web")
    run("service", "restart", "-d", "web")
    assert "Deploys are refused until these nodes run swarm 3.0" in run("doctor", check=False).stdout


@step()
def test_daemon_of_1_9_gets_one_message(lab, machines, previous):
    machines.sh(3, "dpkg -i /mnt/share/1.9/*.deb")
    assert "the machine " + TOO_OLD in machines.client(f"swarm init root@{lab.ip(3)}", status=1)
    for command in ("ps",), ("volume", "create", "v"), ("wait", "c"):
        assert "the daemon " + TOO_OLD in swarm(lab, *command, node=3, fails=True).stderr
    assert swarm(lab, "version", "--format", "{{.Server.Version}}", node=3).stdout.startswith("1.9.0+git")


@step(test_daemon_of_1_9_gets_one_message)
def test_upgrade_checks_every_node_first(lab, machines):
    machines.client(f"/mnt/share/swarm-1.9 init --package /mnt/share/1.9/*.deb root@{lab.ip(1)}")
    machines.client(f"cd /mnt/share/1.9; ../swarm-1.9 node add --manager root@{lab.ip(2)}")
    machines.sh(3, f"swarm join --token {lab.api('GET', '/swarm')['JoinTokens']['Worker']} {lab.ip(1)}")
    wait_for("node3", lambda: ssh_lab.nodes(lab)["node3"]["Status"]["State"] == "ready")
    for which in "--all", "node2":
        output = machines.client(f"swarm node upgrade /mnt/share/current {which}", status=1)
        assert "no node was upgraded" in output and TOO_OLD in output and "installing" not in output
    assert "deploys work again" not in machines.client("swarm node upgrade --all /mnt/share/2.0")
    assert {version[:3] for version in versions(lab).values()} == {"2.0"}


@step(test_upgrade_checks_every_node_first)
def test_client_refuses_deploys_that_a_leader_of_2_0_would_accept(lab, machines, previous):
    lab.images("busybox")
    previous("service", "create", *QUICK, "--name", "web", "-p", "5672:5672", "-p", "15672:15672", "busybox:1",
             "sleep", "1d")
    expect_deploys_to_wait(lab, machines.share, 1, "node1", "node2", "node3")
    output = machines.client("swarm node upgrade /mnt/share/current node2")
    notice = output[:output.index("installing the package")]
    assert "replaces its former node" in notice and "127.0.0.1: web:15672.\n" in notice
    assert waits_for("node1", "node3") in output and "deploys work again" not in output
    for node in 1, 2:
        expect_deploys_to_wait(lab, machines.share, node, "node1", "node3")


@step(test_client_refuses_deploys_that_a_leader_of_2_0_would_accept)
def test_downgrade_is_possible_until_the_last_node_is_upgraded(lab, machines):
    back = "swarm node upgrade --allow-downgrade /mnt/share/2.0 node2"
    machines.client("swarm node upgrade /mnt/share/current node1")
    expect_deploys_to_wait(lab, machines.share, 1, "node3")
    assert "changes defaults" not in machines.client(back) and versions(lab)["node2"].startswith("2.0")
    assert machines.client("swarm node upgrade --all /mnt/share/current").endswith("deploys work again.\n")
    swarm(lab, "deploy", "new", cwd=machines.share)
    output = machines.client(back, status=1)
    assert "which this cluster no longer accepts" in output and "installing" not in output


@step(test_downgrade_is_possible_until_the_last_node_is_upgraded)
def test_client_of_2_0_works_with_the_upgraded_cluster(lab, machines, previous):
    assert lab.api("GET", "/info")["ServerVersion"] == lab.api("GET", "/version")["Version"] == "1.9.0"
    for node in 1, 2:
        assert previous("info", "--format", "{{.ServerVersion}}", node=node).stdout.strip() == built_version()
        previous("deploy", f"old{node}", node=node, cwd=machines.share)
    assert previous("run", "--rm", "-i", "busybox:1", "cat", stdin="hello").stdout == "hello"
    assert previous("node", "upgrade", "--all", machines.share / "current").stdout.count("already runs") == 3
    assert "version" not in previous("doctor", check=False).stdout


@step(test_downgrade_is_possible_until_the_last_node_is_upgraded)
def test_machine_with_2_0_is_not_added_afterwards(lab, machines):
    machines.sh(3, "swarm leave; dpkg -i /mnt/share/2.0/*.deb")
    needs = "runs swarm 2.0, but this cluster needs 3.0: install 3.0 there"
    assert "the machine " + needs in machines.client(f"swarm node add root@{lab.ip(3)}", status=1)
    token = lab.api("GET", "/swarm")["JoinTokens"]["Worker"]
    assert "node3 " + needs in swarm(lab, "join", "--token", token, lab.ip(1), node=3, fails=True).stderr


@step(test_downgrade_is_possible_until_the_last_node_is_upgraded)
def test_daemon_refuses_only_writes_of_our_client_of_a_distant_release(lab):
    def ask(method, path, release, agent="swarm-cli"):
        connection = UnixHTTP(lab.sock(2), 30)
        connection.request(method, path, headers={"User-Agent": agent, "Swarm-Release": release})
        answer = connection.getresponse()
        return answer.status, answer.headers["Swarm-Release"], answer.read().decode()

    for release, word in ("15", "older"), ("19", "newer"):
        status, number, text = ask("DELETE", "/services/none", release)
        assert (status, number) == (400, "17") and f"more than one release {word} than the daemon" in text
        assert ask("GET", "/nodes", release)[:2] == (200, "17")
        assert ask("POST", "/nodes/node1/ping", release)[0] == 200
        assert ask("DELETE", "/services/none", release, "Docker-Client/28")[0] == 404
    assert ask("DELETE", "/services/none", "18")[0] == 404


def test_client_sends_nothing_but_version_to_a_daemon_of_a_distant_release(tmp_path):
    daemon = FakeDaemon(str(tmp_path / "socket"), [(".*", (200, {}, {"Swarm-Release": "19"}))])

    def run(*args):
        return subprocess.run([SWARM, "-H", daemon.host, *args], capture_output=True, text=True, timeout=30)

    try:
        for command in ("service", "ls"), ("rm", "a", "b"), ("exec", "a", "true"):
            assert "this client is more than one release older than the daemon" in run(*command).stderr
        assert daemon.taken() == [] and run("version").returncode == 0
    finally:
        daemon.shutdown()


@pytest.mark.parametrize("runtime", ["runc", "swarm-shim"])
def test_defaults_for_volumes_are_not_sent_to_dockerd(tmp_path, runtime):
    daemon = FakeDaemon(str(tmp_path / "socket"), [("GET /info", {"DefaultRuntime": runtime})])
    try:
        r = subprocess.run([SWARM, "-H", daemon.host, "update", "--lost-volume", "wait"], capture_output=True,
                           text=True, timeout=30)
    finally:
        daemon.shutdown()
    sent = [path for method, path, _, _ in daemon.taken() if method == "POST"]
    if runtime == "runc":
        assert (r.returncode, sent) == (1, []) and "--lost-volume needs swarmd" in r.stderr
    else:
        assert (r.returncode, sent) == (0, ["/swarm/update"])
