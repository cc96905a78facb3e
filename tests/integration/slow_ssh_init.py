# SPDX-License-Identifier: Apache-2.0
"""The command "init" with several hosts, the nodes' records of their programs, and "node install".

The machines lack HAProxy and restic, which a local repository offers. It has no DRBD; tests/machine covers that."""
import json
import re
import shutil

import pytest

from helpers import five_commands, ssh_lab
from helpers.empty_machines import BIN, run
from helpers.lab import wait_for
from helpers.releases import assemble, make_key
from helpers.ssh_lab import nodes
from helpers.ssh_upgrades import background
from helpers.steps import step

lab, machines = ssh_lab.lab, ssh_lab.machines  # fixtures
MACHINES = 5
RELEASE = "http://192.168.150.5:8000/release"
# An installation goes on only when it has started on three machines, and fails on one that has the file /fail.
APT_GET = """#!/bin/sh
[ "$1" = install ] || exec /usr/bin/apt-get "$@"
touch /mnt/share/apt.$(hostname)
timeout 60 sh -c 'until [ $(ls /mnt/share/apt.* | wc -l) -ge 3 ]; do sleep 0.1; done' && [ ! -e /fail ] &&
    exec /usr/bin/apt-get "$@"
exit 100
"""


def make_repository(folder):
    folder.mkdir()
    for name in ("haproxy", "restic"):
        program, tree = shutil.which(name), folder / name
        (tree / "DEBIAN").mkdir(parents=True)
        (tree / program[1:]).parent.mkdir(parents=True)
        shutil.copy(program, tree / program[1:])
        (tree / "DEBIAN/control").write_text(
            f"Package: {name}\nVersion: 1\nArchitecture: all\nMaintainer: a <a@example.org>\nDescription: for tests\n")
        run("dpkg-deb", "-Znone", "--build", tree, folder / f"{name}.deb")
    (folder / "Packages").write_bytes(run("dpkg-scanpackages", ".", cwd=folder))


@pytest.fixture(scope="module")
def scenario(lab, machines):
    share = machines.share
    make_repository(share / "repository")
    (share / "apt-get").write_text(APT_GET)
    assemble(share / "release", RELEASE, make_key(share / "release.key"), *(share / "current").iterdir(), BIN / "swarm")
    machines.trust(4)
    for node in (1, 2, 3, 4):
        machines.sh(node, f"""rm $(command -v haproxy) $(command -v restic)
            echo 'deb [trusted=yes] file:/mnt/share/repository ./' >/etc/apt/sources.list
            {five_commands.USE_NAME_SERVER}""")
    for node in (1, 2, 3):
        machines.sh(node, "install /mnt/share/apt-get /usr/local/bin")
    with five_commands.Scenario(lab, machines.client, share / "project", "/mnt/share/project", 60) as made, \
            background(machines, machines.laptop, "cd /mnt/share; exec python3 -um http.server 8000 2>/dev/null"):
        made.start_servers()
        made.write_project(shutil.which("busybox"))
        machines.client("rm /usr/local/bin/swarm")
        made.install_client(RELEASE)
        yield made


pytestmark = pytest.mark.usefixtures("scenario")


def init(machines, *hosts, options="", status=0):
    names = (f"ann@{machines.lab.ip(host)}" if isinstance(host, int) else host for host in hosts)
    return machines.client(f"swarm init {options} {' '.join(names)}", status)


def roles(lab):
    return [node["Spec"]["Role"] for _, node in sorted(nodes(lab).items())]


def software(machines, node):
    return json.loads(machines.client(f"swarm node inspect node{node}"))[0]["Description"].get("Software")


@pytest.mark.parametrize("hosts, options, message", [
    ((1, 2, 1), "", "is named twice"),
    ((1, 2), "--without nginx", 'expected "haproxy"'),
    ((1, 2), "--without drbd --replication", "cannot be used with"),
    ((1, 2), "--force-new-cluster", "cannot be used with a host"),
    ((1, 2), "--data-path-addr 192.168.150.1", "needs the name of an interface"),
    ((1, 2, 3), "--advertise-addr 192.168.150.1,192.168.150.2", "one for each host"),
    ((), "--without drbd", "needs a host"),
])
def test_wrong_arguments_are_refused_before_any_login(machines, hosts, options, message):
    output = machines.client(f"! swarm init {options} " + " ".join(f"ann@{machines.lab.ip(host)}" for host in hosts))
    assert message in output and "connecting" not in output


@step()
def test_every_unusable_machine_is_named_and_none_is_changed(lab, machines):
    machines.sh(4, "sh /mnt/share/install --init /mnt/share/current/*.deb")
    listener = "exec python3 -um http.server 7946 2>/dev/null"
    with background(machines, 3, listener):
        output = init(machines, 1, 2, 3, 4, f"root@{lab.ip(2)}:2222", f"ann@{lab.ip(1)}:2223", status=1)
    errors = dict(re.findall(r"^(\S+): error: (.*)", output, re.M))
    assert list(errors) == [f"ann@{lab.ip(3)}", f"ann@{lab.ip(4)}", f"root@{lab.ip(2)}:2222", f"ann@{lab.ip(1)}:2223"]
    for error, expected in zip(errors.values(), ("port 7946/tcp is in use", "a manager of an existing swarm",
                                                 f"the same machine as ann@{lab.ip(2)}", "Connection refused")):
        assert expected in error
    assert output.endswith("4 of 6 machines cannot be used, so none was changed\n")
    for node in (1, 2, 3):
        machines.sh(node, "! command -v swarmd && ! command -v haproxy && test ! -e /var/cache/swarm")
    machines.sh(4, "swarm leave --force")
    assert machines.client("ls /tmp; swarm context ls --quiet") == "default\n"


@step(test_every_unusable_machine_is_named_and_none_is_changed)
def test_machines_are_installed_at_once_and_a_failure_creates_no_swarm(lab, machines):
    machines.sh(3, "touch /fail")
    output = init(machines, 1, 2, 3, options="--without drbd", status=1)
    assert f"ann@{lab.ip(3)}: error: apt-get could not install the package" in output
    assert "the installation failed on 1 of 3 machines" in output
    for node in (1, 2):
        assert machines.sh(node, "haproxy -v >/dev/null; swarm info -f '{{.Swarm.LocalNodeState}}'") == "inactive\n"
    machines.sh(3, "rm /fail")


@step(test_machines_are_installed_at_once_and_a_failure_creates_no_swarm)
def test_two_machines_get_one_manager(lab, machines):
    output = init(machines, 1, 2)
    assert "Swarm initialized with 1 manager and 1 worker." in output and roles(lab) == ["manager", "worker"]
    assert not lab.api("GET", "/swarm")["Spec"]["Labels"]
    summary = output.partition("Not protected yet:")[2]
    for text in ("three managers", "node1: drbd-utils is not installed", "swarm node install --all", "https enable",
                 "Nothing is backed up", "alert add"):
        assert text in summary
    assert "HAProxy" not in summary and "restic" not in summary


@step(test_two_machines_get_one_manager)
def test_a_repeated_command_completes_the_swarm_after_a_failed_join(lab, machines, scenario):
    machines.client("swarm update --lost-volume 1h")
    machines.sh(3, f"ip route add unreachable {lab.ip(1)}")
    output = init(machines, 1, 2, 3, options="--without drbd", status=1)
    assert f"2377/tcp, 7946/tcp of ann@{lab.ip(1)}" in output and "nothing was installed" in output
    # A firewall that resets connections cannot be told from an open port beforehand.
    machines.sh(3, """ip route flush type unreachable
        nft 'table ip t { chain c { type filter hook output priority 0; tcp dport 2377 reject with tcp reset; }; }'""")
    output = init(machines, 1, 2, 3, options="--without drbd", status=1)
    assert "Repeat the command" in output and f"ann@{lab.ip(3)}: cannot connect to the manager" in output
    machines.sh(3, "nft delete table ip t")

    output = scenario.init("--without drbd")
    assert "The swarm existed already, and has 3 managers and 0 workers." in output
    assert "Swarm initialized" not in output and "three managers" not in output and "installing" not in output
    assert lab.api("GET", "/swarm")["Spec"]["Labels"] == {"swarm.lost-volume": "1h"}
    assert machines.client("ls /tmp; swarm context ls --quiet") == f"{lab.ip(1)}\ndefault\n"


@step(test_a_repeated_command_completes_the_swarm_after_a_failed_join)
def test_one_host_that_is_a_manager_keeps_the_settings_of_its_swarm(lab, machines):
    output = init(machines, 1, options="--without drbd")
    assert "No swarm was created" in output and "Swarm initialized" not in output
    assert lab.api("GET", "/swarm")["Spec"]["Labels"] == {"swarm.lost-volume": "1h"}


@step(test_a_repeated_command_completes_the_swarm_after_a_failed_join)
def test_the_other_commands_need_only_the_context(lab, machines, scenario):
    scenario.use_the_cluster()


@step(test_the_other_commands_need_only_the_context)
def test_a_fourth_machine_becomes_a_worker(lab, machines):
    output = init(machines, 1, 2, 3, 4, options="--without drbd,restic")
    assert roles(lab) == ["manager"] * 3 + ["worker"]
    summary = output.partition("Not protected yet:")[2]
    assert "node4: restic is not installed" in summary and not re.search("HTTPS|backed up|notified", summary)


@step(test_a_fourth_machine_becomes_a_worker)
def test_commands_decide_from_records_that_follow_the_packages(lab, machines):
    machines.sh(2, """printf '#!/bin/sh\\necho restic 0.12.1\\n' >/usr/bin/restic
        touch /run/reboot-required""")
    machines.sh(3, "dpkg --remove restic")
    wait_for("the records", lambda: software(machines, 2)["RebootRequired"] and
             software(machines, 3)["Restic"] == {"Installed": False})
    assert not software(machines, 1)["RebootRequired"] and "Software" not in nodes(lab)["node1"]["Description"]
    too_old = "restic 0.12.1 is too old: install version 0.14 or later"
    output = machines.client("swarm node promote node3")
    assert re.findall("WARNING: (.*)", output) == [f"node2: {too_old}", "node3: restic is not installed"]
    assert "swarm node install --all" in output and "haproxy" not in output

    output = machines.client("swarm node install --all --without drbd", status=1)
    assert sorted(re.findall(r"(node\d): connecting", output)) == ["node3", "node4"]
    assert f"node2: error: {too_old}" in output and "1 of 4 nodes still lack a program" in output
    assert re.search(r"node3: restic \d", output) and software(machines, 4)["Restic"]["Installed"]

    output = machines.client("swarm node install node1", status=1)
    assert "node1: error: could not install DRBD" in output


@step(test_commands_decide_from_records_that_follow_the_packages)
def test_promote_names_the_command_that_gives_access_to_the_new_manager(lab, machines):
    command = f"swarm node add --manager ann@{lab.ip(4)}"
    assert f"    {command}\n" in machines.client("swarm node promote node4")
    machines.client(command)
    assert "node1" in machines.client(f"swarm -H ssh://ann@{lab.ip(4)}/run/swarm/swarm.sock node ls")
    machines.client("swarm node demote node4")
    wait_for("three managers", lambda: sum("ManagerStatus" in node for node in nodes(lab).values()) == 3)


@step(test_commands_decide_from_records_that_follow_the_packages)
def test_the_context_works_without_the_first_machine(lab, machines, scenario):
    machines.sh(1, "ip link set eth0 down")
    change = "swarm service update -d --label-add a=b book_web && echo changed || true"
    wait_for("a change", lambda: machines.client(change).endswith("changed\n"), 60)
    scenario.check_site(five_commands.HOSTS[1:])
