# SPDX-License-Identifier: Apache-2.0
"""Runs "node reboot" on three managers, with a real sshd and sudo. helpers/rebooting.py replaces the reboot."""
import json
import os
import signal
import subprocess
import time

import pytest

from helpers import ssh_lab, webhooks
from helpers.empty_machines import built_version, make_package
from helpers.lab import wait_for
from helpers.rebooting import RebootingMachines, Requests
from helpers.snapshots import RestServer

lab = ssh_lab.lab  # a fixture

CREATE = "swarm service create --detach --no-resolve-image"
# Without a health check, a new task gets connections before its server listens.
HEALTH = "--health-cmd 'wget -q -O /dev/null http://127.0.0.1/' --health-interval 1s --health-start-period 1m"
DB = "trap 'echo stop >>/data/log; exit' TERM; echo start >>/data/log; while :; do sleep 0.1; done"
# A substitute for sh. In the step "reboot", it exits with the status that ssh has after a lost connection.
LOSES_CONNECTION = """#!/bin/sh
[ "$1" = -s ] || exec /bin/sh "$@"
script=$(cat)
! printf '%s' "$script" | tail -n 1 | grep -Eq -- "--step '?reboot'? " || exit 255
printf '%s' "$script" | /bin/sh -s
"""
# With it, the node's name is not the one of the machine, as with the option "hostname".
UNAME = '#!/bin/sh\n[ "$1" = -n ] || exec /bin/uname "$@"\necho other\n'
# Starts dpkg, which runs until the file /mnt/share/finish exists.
SLOW_INSTALLATION = r"""mkdir -p slow/DEBIAN
printf 'Package: slow\nVersion: 1\nArchitecture: all\nMaintainer: a\nDescription: a\n' >slow/DEBIAN/control
printf '#!/bin/sh\ntimeout 240 sh -c "until [ -e /mnt/share/finish ]; do sleep 1; done"\n' >slow/DEBIAN/postinst
chmod 755 slow/DEBIAN/postinst
dpkg-deb --build slow
dpkg --install slow.deb &
"""


@pytest.fixture(scope="module")
def cluster(lab, tmp_path_factory):
    made = RebootingMachines(lab, lab.count, tmp_path_factory.mktemp("share"))
    try:
        lab.sock = made.socket
        package = make_package(made.share / "current", built_version())
        made.trust(1, 2, 3)
        for node in (1, 2, 3):
            made.sh(node, f"dpkg -i /mnt/share/current/{package.name}; usermod -aG swarm-users ann")
        made.sh(1, f"swarm init --advertise-addr {lab.ip(1)}")
        token = made.sh(1, "swarm join-token -q manager").strip()
        for node in (2, 3):
            made.sh(node, f"swarm join --advertise-addr {lab.ip(node)} --token {token} {lab.ip(1)}:2377")
        lab.images("busybox", "web")
        wait_for("three managers", lambda: str(lab.nodes()).count("'reachable'") == 3, 60)
        made.client(f"swarm context create lab --docker host=ssh://ann@{lab.ip(1)}/run/swarm/swarm.sock\n"
                    "swarm context use lab; swarm context update --failover lab")
        yield made
    finally:
        made.close()


@pytest.fixture
def machines(lab, cluster):
    wait_for("three managers", lambda: str(lab.nodes()).count("'reachable'") == 3, 60)
    cluster.requests.clear()
    yield cluster
    cluster.stay_off.clear()
    for node in list(cluster.off):
        cluster.boot(node)
    cluster.sh(1, "swarm https disable --force; swarm service ls -q | xargs -r swarm service rm\n"
                  "for node in node1 node2 node3; do swarm node update --availability active $node; done")


@pytest.fixture
def alerts(lab, machines):
    with webhooks.serve(lab, 8099) as server:
        machines.sh(1, f"swarm alert add ops http://{webhooks.HOST}:8099/")
        yield lambda: [p["kind"] for r in server.requests for p in json.loads(r.body)["problems"]]
        machines.sh(1, "swarm alert rm ops")


def boot_ids(lab):
    return {n["Description"]["Hostname"]: n["Status"]["BootID"] for n in lab.api("GET", "/nodes?software=1")}


def records(lab):
    return {name: n["Reboot"]["Stage"] for name, n in ssh_lab.nodes(lab).items() if "Reboot" in n}


def wait_for_proxies(lab, count):
    wait_for("proxies", lambda: [p["State"] for p in lab.api("GET", "/https")["Proxies"]] == ["serving"] * count, 60)


def create_on(lab, machines, node, name, arguments):
    """The service starts on that node, and no constraint keeps it there."""
    others = [f"node{i}" for i in (1, 2, 3) if i != node]
    machines.sh(1, "".join(f"swarm node update --availability pause {n}\n" for n in others) +
                f"{CREATE} --name {name} {arguments}")
    task, = lab.wait_running(name, 1, 60)
    machines.sh(1, "".join(f"swarm node update --availability active {n}\n" for n in others))
    return task


def test_all_nodes_reboot_without_a_failed_request_or_an_alert(lab, machines, alerts):
    (machines.share / "db").write_text(DB)
    create_on(lab, machines, 2, "single", f"-p 8081:80 {HEALTH} web:1")
    db = create_on(lab, machines, 2, "db", "--mount source=data,target=/data -l swarm.lost-volume=new "
                                           "-l swarm.drain-volume=move busybox:1 sh -c \"$(cat /mnt/share/db)\"")
    machines.sh(1, f"{CREATE} --name everywhere --mode global -p 8082:80 {HEALTH} web:1\n"
                   "swarm address add 192.168.150.50; swarm https enable --shutdown-delay 1s")
    wait_for_proxies(lab, 3)
    lab.wait_running("everywhere", 3, 60)
    machines.sh(1, "swarm node update --availability pause node3")
    wait_for("the ports", lambda: all(lab.get(n, port) for n in (1, 2, 3) for port in (8081, 8082)))
    before, leader = boot_ids(lab), lab.leader()

    def targets():
        return [lab.ip(n) for n in (1, 2, 3) if n not in machines.requests[-1:]]

    with Requests(f"swl-{lab.name}-client", (8081, 8082), targets) as client:
        output = machines.client("swarm node reboot --all")
    print(output, client.succeeded, "requests")
    assert client.failed == [] and client.succeeded > 100
    assert alerts() == []
    assert sorted(machines.requests) == [1, 2, 3] and machines.requests[-1] == leader
    assert not set(before.values()) & set(boot_ids(lab).values())
    assert "node2: the tasks of db stop, and return with the node" in output
    assert "before a reboot" in machines.sh(leader, "cat /var/log/swarmd")
    assert [t["ID"] for t in lab.tasks("db")] == [db["ID"]]
    assert machines.sh(2, "cat /var/lib/swarm/volumes/data/_data/log").split() == ["start", "stop", "start"]
    assert records(lab) == {} and ssh_lab.nodes(lab)["node3"]["Spec"]["Availability"] == "pause"
    assert "no manager answers" not in output and "systemctl start" not in output
    machines.sh(1, "swarm address rm 192.168.150.50")


def test_repeated_command_completes_the_reboot_of_an_interrupted_one(lab, machines, alerts):
    machines.sh(2, "touch /run/reboot-required")
    machines.sh(1, "swarm node update --availability drain node2")
    machines.stay_off.add(2)
    command = machines.command(machines.laptop, "exec swarm node reboot --all --if-needed")
    with subprocess.Popen(command, env=lab.env, stdin=subprocess.DEVNULL, start_new_session=True) as first:
        try:
            machines.wait_off(2)
        finally:
            os.killpg(first.pid, signal.SIGINT)
    wait_for("node2 to be down", lambda: ssh_lab.nodes(lab)["node2"]["Status"]["State"] == "down")
    assert records(lab) == {"node2": "stopping"}
    machines.boot(2)
    output = machines.client("swarm node reboot --all --if-needed")
    assert "node2: completing the reboot of an earlier run" in output and "node1: no reboot is due" in output
    assert machines.requests == [2] and records(lab) == {} and alerts() == []
    assert ssh_lab.nodes(lab)["node2"]["Spec"]["Availability"] == "drain"


def test_updated_library_or_proxy_makes_a_reboot_due_which_waits_for_dpkg(lab, machines):
    def reason(node):
        return lab.api("GET", f"/nodes/node{node}?software=1")["Description"].get("Software", {}).get("RebootReason")

    machines.sh(1, "swarm https enable --shutdown-delay 1s")
    wait_for_proxies(lab, 3)
    for node, file in ((2, "/usr/lib/*/libssl.so.3"), (3, "/usr/sbin/haproxy")):
        machines.sh(node, f"file=$(echo {file}); cp $file $file.new; mv $file.new $file")
    machines.sh(2, "systemctl restart swarmd")  # as needrestart does, which leaves the proxy running
    wait_for("the records", lambda: "HTTPS proxy" in str(reason(2)) and "HTTPS proxy" in str(reason(3)), 30)
    machines.sh(2, SLOW_INSTALLATION)
    output = machines.client("swarm node reboot --if-needed --timeout 2s node2", status=1)
    assert "node2: waiting: dpkg (process" in output and "preparing" not in output and machines.requests == []
    output = machines.client("swarm node reboot --all --if-needed | tee log | while read -r line; do\n"
                             "case $line in *dpkg*) touch /mnt/share/finish ;; esac; done; cat log")
    assert "node1: no reboot is due" in output and sorted(machines.requests) == [2, 3]
    assert "install ok installed" in machines.sh(2, "dpkg --status slow")
    assert [reason(node) for node in (1, 2, 3)] == [None] * 3


def test_node_that_does_not_return_stops_the_command_and_causes_an_alert(lab, machines, alerts):
    machines.stay_off.update((2, 3))
    output = machines.client("swarm node reboot --timeout 20s node2 node3", status=1)
    assert "stopped after 0 of 2 nodes" in output and "timeout after 20s: it has not returned" in output
    lost, = machines.requests
    wait_for("the alert", lambda: alerts() == ["node-down"])
    assert records(lab) == {}
    assert "would lose the quorum" in machines.client("swarm node reboot node1", status=1)
    assert 'its state is "down"' in machines.client(f"swarm node reboot node{lost}", status=1)
    assert machines.requests == [lost]


def test_nothing_is_rebooted_while_something_is_in_the_way(lab, machines):
    machines.sh(3, "touch /etc/swarm/disabled")
    assert "swarmd would not start after a reboot" in machines.client("swarm node reboot --all", status=1)
    machines.sh(3, "rm /etc/swarm/disabled")
    assert "sudo needs the password of bob" in machines.client("swarm node reboot --ssh-user bob node2", status=1)

    machines.sh(1, f"{CREATE} --name job --mode replicated-job --constraint node.hostname==node2 "
                   "--stop-grace-period 0s busybox:1 sleep 1000")
    wait_for("the job", lambda: lab.tasks("job")[0]["Status"]["State"] == "running", 60)
    assert "of a job is running" in machines.client("swarm node reboot --timeout 5s node2", status=1)
    machines.sh(1, "swarm service rm job")

    machines.sh(2, "mkdir -p /tmp/only-here")
    task = create_on(lab, machines, 2, "app", "--mount type=bind,source=/tmp/only-here,target=/c,readonly web:1")
    assert "task app.1 could not be started on another node" in machines.client("swarm node reboot node2", status=1)
    assert [t["ID"] for t in lab.running("app")] == [task["ID"]]
    assert machines.requests == [] and records(lab) == {}


def test_connection_that_is_lost_before_the_reboot_cancels_it(lab, machines):
    (machines.share / "sh").write_text(LOSES_CONNECTION)
    machines.sh(2, "install /mnt/share/sh /usr/local/bin")
    try:
        output = machines.client("swarm node reboot --timeout 30s node2", status=1)
    finally:
        machines.sh(2, "rm /usr/local/bin/sh")
    assert "node2: rebooting" in output and "node2: the SSH connection was lost" in output
    assert machines.requests == [] and records(lab) == {}


def test_locked_manager_is_unlocked_and_this_computer_is_the_last(lab, machines):
    machines.sh(1, "swarm update --autolock")
    key = machines.sh(1, "swarm unlock-key -q").strip()
    (machines.share / "uname").write_text(UNAME)
    machines.sh(3, "install /mnt/share/uname /usr/local/bin")
    command = machines.command(2, "swarm node reboot --accept-host-key node2 node3 >/mnt/share/output 2>&1")
    subprocess.run(command, env=lab.env, stdin=subprocess.DEVNULL, timeout=170, start_new_session=True, check=False)
    machines.wait_off(2)
    output = (machines.share / "output").read_text()
    assert "Node node3 has rebooted" in output and "This computer, node2, is rebooting" in output, output
    assert "its manager will be locked" in output and machines.requests == [3, 2]
    wait_for("node2 to boot", lambda: not machines.off, 60)
    machines.sh(2, f"echo {key} | swarm unlock; swarm update --autolock=false")
    wait_for("node2 to return", lambda: records(lab) == {"node2": "returned"}, 60)
    lab.api("DELETE", "/nodes/node2/reboot")


def test_scheduled_backup_is_postponed_until_the_reboot_has_ended(lab, machines, tmp_path):
    def status():
        return lab.api("GET", "/snapshots/schedule")

    with RestServer(lab, tmp_path, fail_every=0) as repository:
        lab.api("POST", "/nodes/node2/reboot", {"BootID": boot_ids(lab)["node2"], "Timeout": 300 * 10**9})
        machines.sh(1, f"swarm snapshot schedule --cron '* * * * *' {repository.url}")
        time.sleep(60 - time.time() % 60 + 5)
        assert status()["State"] == "scheduled" and not status().get("LastCompleteAt")
        lab.api("DELETE", "/nodes/node2/reboot")
        wait_for("the backup", lambda: status().get("LastCompleteAt"), 120)
        machines.sh(1, "swarm snapshot schedule --rm")


def test_one_of_two_managers_and_a_sole_manager_reboot_with_a_warning(lab, machines, alerts):
    machines.sh(1, "swarm https enable --shutdown-delay 1s")
    for node, warning in ((3, "one of only two managers"), (2, "the only manager")):
        machines.sh(1, f"swarm node demote node{node}")
        wait_for("the demotion", lambda n=node: "ManagerStatus" not in ssh_lab.nodes(lab)[f"node{n}"], 60)
        wait_for_proxies(lab, node - 1)
        output = machines.client("swarm node reboot node1")
        assert ("the only running HTTPS proxy" in output) == (node == 2), output
        assert f"WARNING: node1: it is {warning}" in output and "Node node1 has rebooted" in output
        assert alerts() == []
    machines.sh(1, "swarm node promote node2 node3")
