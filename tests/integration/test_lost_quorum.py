# SPDX-License-Identifier: Apache-2.0
"""Recovery from lost quorum: a surviving manager forces a new cluster and keeps the swarm's state."""
import os
import re
import signal
import subprocess

import pytest

from helpers.lab import ApiError, make_lab, wait_for
from helpers.steps import step

FORCE = {"ListenAddr": "0.0.0.0:2377", "ForceNewCluster": True}


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("lost", 4, managers=3)
    yield lab
    lab.down()


def hosts(lab, node=1):
    return {n["Description"]["Hostname"]: n["Status"]["State"] for n in lab.nodes(node)}


def refused(call):
    with pytest.raises(ApiError) as e:
        call()
    return e.value.message


def test_force_new_cluster_is_rejected_while_there_is_a_leader(lab):
    assert "has a leader" in refused(lambda: lab.api("POST", "/swarm/init", FORCE))
    assert "is a worker" in refused(lambda: lab.api("POST", "/swarm/init", FORCE, node=4))
    assert "node demote" in refused(lambda: lab.api("POST", "/swarm/leave"))


def test_restarted_manager_looks_for_a_leader_before_forcing_a_new_cluster(lab):
    """Boot scripts may do this. A new cluster would lack the writes that the manager missed while it was down."""
    lab.run("kill", 1, "all")
    lab.run("start", 1)
    assert "has a leader" in refused(lambda: lab.api("POST", "/swarm/init", FORCE))
    wait_for("it is back", lambda: lab.leader([1]), 15)


@step()
def test_force_new_cluster_keeps_all_objects_and_tasks(lab):
    lab.api("POST", "/networks/create", {"Name": "front", "Driver": "overlay"})
    lab.create("kept", replicas=4, networks=["front"])
    before = {t["ID"]: lab.number_of(t["NodeID"]) for t in lab.wait_running("kept", 4)}
    assert set(before.values()) == {1, 2, 3, 4}
    for n in (2, 3):
        lab.run("kill", n, "all")
    wait_for("no leader", lambda: "no leader" in refused(lambda: lab.api("POST", "/swarm/leave")), 30)
    assert "--force-new-cluster" in refused(lambda: lab.api("POST", "/swarm/leave"))
    assert {"front", "ingress", "bridge"} <= {n["Name"] for n in lab.api("GET", "/networks")}

    lab.docker("swarm", "init", "--force-new-cluster", "--advertise-addr", lab.ip(1))
    assert set(hosts(lab)) == {"node1", "node4"}
    wait_for("the worker is there", lambda: hosts(lab)["node4"] == "ready", 30)
    after = {t["ID"] for t in lab.wait_running("kept", 4, 60)}
    assert {t for t, node in before.items() if node in (1, 4)} <= after
    lab.create("new", replicas=2, networks=["front"])
    lab.wait_running("new", 2)


@step(test_force_new_cluster_keeps_all_objects_and_tasks)
def test_returning_manager_is_rejected_until_it_rejoins(lab):
    """Both return together, and would be a quorum of the old cluster."""
    elections = [lab.log(n).count("leadership gained") for n in (2, 3)]
    for n in (2, 3):
        lab.run("start", n)
    for n in (2, 3):
        wait_for("its end", lambda: "has removed this manager" in lab.api("GET", "/info", node=n)["Swarm"]["Error"], 60)
    assert "swarm leave --force" in refused(lambda: lab.nodes(3))
    assert [lab.log(n).count("leadership gained") for n in (2, 3)] == elections
    lab.run("kill", 3, "all")
    lab.api("POST", "/swarm/leave?force=true", node=2)
    token = lab.api("GET", "/swarm")["JoinTokens"]["Manager"]
    lab.api("POST", "/swarm/join", {"ListenAddr": "0.0.0.0:2377", "RemoteAddrs": [lab.ip(1)],
                                    "JoinToken": token}, node=2)
    wait_for("it is a manager again", lambda: hosts(lab, 2) == {
        "node1": "ready", "node2": "ready", "node4": "ready"}, 30)


@step(test_returning_manager_is_rejected_until_it_rejoins)
def test_sole_manager_can_force_a_new_cluster(lab):
    """Users do this to change the advertised address. No state may be lost."""
    lab.run("kill", 2, "all")
    wait_for("no leader", lambda: "no leader" in refused(lambda: lab.api("POST", "/swarm/leave")), 30)
    for _ in range(2):
        lab.api("POST", "/swarm/init", FORCE)
    lab.run("kill", 1, "all")
    lab.run("start", 1)
    wait_for("it leads", lambda: lab.leader([1]) == 1, 30)
    assert set(hosts(lab)) == {"node1", "node4"}
    assert lab.service("kept")


@step(test_sole_manager_can_force_a_new_cluster)
def test_state_is_kept_if_the_old_manager_process_responds_late(lab):
    """swarmd finds the manager process of its previous run, which responds only after the request has arrived."""
    def ordered():
        try:
            lab.api("POST", "/swarm/init", FORCE, timeout=0.3)
        except TimeoutError:
            return True
    old = lab.manager_pid(1)
    os.kill(old, signal.SIGSTOP)
    lab.run("kill", 1, "swarmd")
    lab.run("start", 1)
    wait_for("the order is under way", ordered, 30)
    os.kill(old, signal.SIGCONT)
    wait_for("the next one leads", lambda: lab.manager_pid(1) not in (None, old) and lab.leader([1]) == 1, 30)
    assert lab.service("kept")


@step(test_force_new_cluster_keeps_all_objects_and_tasks)
def test_worker_follows_a_manager_with_older_state(lab):
    """The manager may have lagged behind the others, or its state may be an old copy."""
    def start(name):
        lab.create(name, networks=["front"], Placement={"Constraints": ["node.hostname==node4"]})
        return lab.wait_running(name, 1, 60)[0]["Status"]["ContainerStatus"]["PID"]

    def while_stopped(*command):
        for program in ("swarmd", "swarm-manager"):
            lab.run("kill", 1, program, "KILL")
            wait_for("its end", lambda: lab.pid(program, 1) is None)
        subprocess.run(command, cwd=f"/var/lib/swarm-lab/{lab.name}/1", check=True, timeout=60)
        lab.run("start", 1)
        wait_for("it leads", lambda: lab.leader([1]) == 1)

    while_stopped("cp", "-a", "manager", "copy")
    for i in range(100):
        lab.api("POST", f"/swarm/update?version={lab.api('GET', '/swarm')['Version']['Index']}",
                {"Labels": {"i": str(i)}})
    start("forgotten")
    while_stopped("sh", "-c", "rm -r manager && mv copy manager")
    wait_for("a new cluster", lambda: lab.api("POST", "/swarm/init", FORCE))
    pid = start("anew")
    vip = lab.service("anew")["Endpoint"]["VirtualIPs"][0]["Addr"].split("/")[0]
    wait_for("its name", lambda: vip in lab.inside(pid, "nslookup", "anew.").stdout)


@step(test_force_new_cluster_keeps_all_objects_and_tasks)
def test_state_can_be_brought_back_after_the_last_manager_has_left(lab):
    def ids():
        return [lab.api("GET", "/swarm")["ID"], lab.service("kept")["ID"]]

    def leave_and_bring_back():
        (warning,) = lab.api("POST", "/swarm/leave?force=1", timeout=60)["Warnings"]
        assert lab.api("GET", "/info")["Swarm"]["LocalNodeState"] == "inactive"
        lab.run("exec", 1, "--", "sh", "-ec", re.search(r'bring it back, run "([^"]+)"', warning)[1])
        lab.run("kill", 1, "swarmd", "TERM")
        wait_for("the end of swarmd", lambda: lab.pid("swarmd", 1) is None)
        lab.run("start", 1)
        return warning

    lab.create("on-manager", Placement={"Constraints": ["node.hostname==node1"]})
    lab.wait_running("on-manager", 1, 60)
    before = ids()
    assert "it was kept in" in leave_and_bring_back()
    assert wait_for("the state", ids, 60) == before
    # No directory can be created in a file, as on a full disk.
    subprocess.run("rm -r left && touch left", shell=True, cwd=f"/var/lib/swarm-lab/{lab.name}/1", check=True,
                   timeout=60)
    assert "could not be moved" in leave_and_bring_back()
    assert wait_for("the state", ids, 60) == before
    wait_for("a running task", lambda: lab.api("GET", "/containers/json") and lab.running("on-manager"), 60)
    wait_for("the worker", lambda: hosts(lab)["node4"] == "ready", 60)
