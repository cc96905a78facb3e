# SPDX-License-Identifier: Apache-2.0
"""Autolock and data key rotation: after a crash at any step, the state can be unlocked with a key the user has seen."""
import os
import re

import pytest

from helpers.autolock import KEY, refused, stop, swarm_info, unlock, wait_settled, wait_state
from helpers.lab import make_lab, wait_for
from helpers.steps import step


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("lock", 3, join=False)
    yield lab
    lab.down()


def restart(lab, node):
    stop(lab, node)
    lab.run("start", node)


def last(lab, node, event):
    """Returns the key generation in the node's most recent log line for that event."""
    return int(([0] + re.findall(event + r" generation=(\d+)", lab.log(node)))[-1])


def is_sealed(lab, node):
    with open(f"/var/lib/swarm-lab/{lab.name}/{node}/identity.pb", "rb") as f:
        return f.read(2) == bytes([8, 100])  # the file's format version


def new_key(lab, *words, nodes=(1,)):
    before = max(last(lab, n, "autolock on") for n in nodes)
    lab.key = KEY.search(lab.docker("swarm", *words).stdout).group()
    wait_for("it is in force", lambda: all(last(lab, n, "autolock on") > before and is_sealed(lab, n) for n in nodes))


def update_unseen(lab, query=""):
    """Enables autolock like a client that exits before it has fetched the unlock key."""
    now = lab.api("GET", "/swarm")
    lab.api("POST", f"/swarm/update?version={now['Version']['Index']}{query}",
            {"EncryptionConfig": {"AutoLockManagers": True}})


def wait_applied(lab, node, mark):
    """Makes a write and waits until it appears in that manager's own store."""
    lab.docker("swarm", "update", "--task-history-limit", str(mark))
    wait_for("it has caught up",
             lambda: swarm_info(lab, node).get("Cluster", {}).get("Spec", {}).get("Orchestration")
             == {"TaskHistoryRetentionLimit": mark}, 60)


@step()
def test_locked_manager_rejects_requests_and_keeps_its_tasks(lab):
    lab.key = KEY.search(lab.docker("swarm", "init", "--autolock", "--advertise-addr", lab.ip(1)).stdout).group()
    assert is_sealed(lab, 1)
    assert refused(lab, "POST", "/swarm/unlock", {"UnlockKey": lab.key}) == (409, "swarm is not locked")
    lab.create("web", ports=[(8086, 80)], ContainerSpec={
        "Image": "busybox:1", "Command": ["httpd", "-f", "-p", "80", "-h", "/etc"], "StopSignal": "SIGKILL"})
    task = lab.wait_running("web", 1)[0]
    pid = lab.container_pid(task, 1)
    wait_for("its port leads to it", lambda: lab.get(1, 8086, "/hostname"))  # a locked node gets no endpoint updates
    lab.run("kill", 1, "swarmd", "TERM")  # after SIGKILL the saved tables can lack the changes of the last 200 ms
    wait_for("its end", lambda: lab.pid("swarmd", 1) is None)
    stop(lab, 1, ["swarm-manager"])
    lab.run("start", 1)
    wait_state(lab, 1, "locked")
    for path in ("/swarm", "/swarm/unlockkey", "/nodes", "/services", "/tasks", "/secrets", "/configs"):
        status, message = refused(lab, "GET", path)
        assert status == 503 and "needs to be unlocked" in message
    assert "needs to be unlocked" in refused(lab, "POST", "/swarm/init", {"ForceNewCluster": True})[1]
    wait_for("a refusal", lambda: "unlock it first" in refused(lab, "POST", "/swarm/leave")[1])
    assert refused(lab, "POST", "/swarm/unlock", {"UnlockKey": "open sesame"}) == (400, "invalid key string")
    assert refused(lab, "POST", "/swarm/unlock", {"UnlockKey": "SWMKEY-1-" + "A" * 43})[0] == 401
    wait_for("an answer of the task", lambda: lab.get(1, 8086, "/hostname"))
    unlock(lab, 1, lab.key)
    lab.docker("service", "scale", "--detach", "web=2")
    assert task["ID"] in {t["ID"] for t in lab.wait_running("web", 2)} and lab.container_pid(task, 1) == pid


@step(test_locked_manager_rejects_requests_and_keeps_its_tasks)
def test_restart_of_swarmd_alone_needs_no_unlock_key(lab):
    stop(lab, 1, ["swarmd"])
    lab.run("start", 1)
    lab.docker("service", "scale", "--detach", "web=3")
    lab.wait_running("web", 3)


@step(test_locked_manager_rejects_requests_and_keeps_its_tasks)
def test_unlock_key_takes_effect_only_after_it_was_fetched(lab):
    old = lab.key
    update_unseen(lab, "&rotateManagerUnlockKey=true")
    restart(lab, 1)
    unlock(lab, 1, old)
    assert "is not in force" in wait_for("a warning", lambda: swarm_info(lab).get("Warnings"))[0]
    new_key(lab, "unlock-key")
    assert lab.key != old and "Warnings" not in swarm_info(lab)
    lab.docker("swarm", "update", "--autolock=false")
    update_unseen(lab)
    restart(lab, 1)
    wait_for("it is open", lambda: lab.service("web"))
    new_key(lab, "unlock-key")
    restart(lab, 1)
    assert refused(lab, "POST", "/swarm/unlock", {"UnlockKey": old})[0] == 401
    unlock(lab, 1, lab.key)


@step(test_locked_manager_rejects_requests_and_keeps_its_tasks)
def test_key_rotation_is_not_applied_if_the_key_file_cannot_be_written(lab):
    wait_settled(lab, 1)
    in_the_way = f"/var/lib/swarm-lab/{lab.name}/1/manager/manager.pb.tmp"
    os.mkdir(in_the_way)
    assert "manager.pb" in lab.docker("swarm", "unlock-key", "--rotate", check=False).stderr
    lab.docker("config", "create", "meanwhile", "-", stdin="x")
    os.rmdir(in_the_way)
    restart(lab, 1)
    unlock(lab, 1, lab.key)
    assert lab.api("GET", "/configs/meanwhile") and lab.api("GET", "/swarm/unlockkey") == {"UnlockKey": lab.key}


@step(test_locked_manager_rejects_requests_and_keeps_its_tasks)
def test_node_with_only_its_manager_locked_accepts_tasks(lab):
    token = lab.api("GET", "/swarm")["JoinTokens"]["Manager"]
    for node in (2, 3):
        lab.docker("swarm", "join", "--token", token, lab.ip(1), node=node)
        assert is_sealed(lab, node)
    wait_settled(lab, 3)
    lab.run("kill", 3, "swarm-manager", "KILL")
    wait_state(lab, 3, "locked")
    wait_for("a leader", lambda: lab.leader([1]))
    lab.create("there", Placement={"Constraints": ["node.hostname==node3"]})
    lab.wait_running("there", 1)
    lab.docker("service", "rm", "there")
    unlock(lab, 3, lab.key)


@pytest.mark.parametrize("trailing", [500, 1], ids=["by the log", "by a snapshot"])
@step(test_node_with_only_its_manager_locked_accepts_tasks)
def test_manager_that_was_down_catches_up_with_all_keys(lab, trailing):
    wait_settled(lab, 3)
    lab.api("POST", f"/swarm/update?version={lab.api('GET', '/swarm')['Version']['Index']}",
            {"Raft": {"LogEntriesForSlowFollowers": trailing}})
    old, generation = lab.key, last(lab, 1, "data key changed")
    stop(lab, 3)
    wait_for("a leader", lambda: lab.leader([1]))
    for _ in range(3):
        new_key(lab, "unlock-key", "--rotate", nodes=(1, 2))
    assert last(lab, 2, "data key changed") >= generation + 3
    lab.run("start", 3)
    unlock(lab, 3, old)
    wait_applied(lab, 3, 10 + trailing)
    for node in (1, 2, 3):
        stop(lab, node)
    for node in (1, 2, 3):
        lab.run("start", node)
        assert refused(lab, "POST", "/swarm/unlock", {"UnlockKey": old}, node=node)[0] == 401
        unlock(lab, node, lab.key)
    wait_settled(lab, 3)
    wait_applied(lab, 3, 5)


@step(test_node_with_only_its_manager_locked_accepts_tasks)
def test_demoted_manager_does_not_get_the_next_data_key(lab):
    generation = last(lab, 1, "data key changed")
    lab.docker("node", "demote", "node3")
    wait_for("a new key", lambda: all(last(lab, n, "data key changed") > generation for n in (1, 2)), 60)
    wait_for("it is a worker", lambda: not is_sealed(lab, 3) and lab.manager_pid(3) is None, 60)
    assert last(lab, 3, "data key changed") == generation
    stop(lab, 3, ["swarmd"])
    lab.run("start", 3)
    assert swarm_info(lab, 3)["LocalNodeState"] == "active"


@step(test_demoted_manager_does_not_get_the_next_data_key)
def test_locked_manager_leaves_and_the_other_forces_a_new_cluster(lab):
    generation = last(lab, 1, "data key changed")
    wait_for("a session to lose", lambda: "Demote it first" in refused(lab, "POST", "/swarm/leave")[1])
    restart(lab, 2)
    wait_state(lab, 2, "locked")
    wait_for("it has left", lambda: lab.docker("swarm", "leave", "--force", node=2, check=False).returncode == 0)
    assert swarm_info(lab, 2)["LocalNodeState"] == "inactive"
    (kept,) = os.listdir(f"/var/lib/swarm-lab/{lab.name}/2/left")
    assert is_sealed(lab, f"2/left/{kept}")
    wait_for("no leader", lambda: "no leader" in refused(lab, "POST", "/swarm/leave")[1])
    lab.docker("swarm", "init", "--force-new-cluster")
    assert lab.api("GET", "/swarm/unlockkey") == {"UnlockKey": lab.key}
    wait_for("a new key", lambda: last(lab, 1, "data key changed") > generation)


@step(test_locked_manager_rejects_requests_and_keeps_its_tasks)
def test_manager_starts_unlocked_after_autolock_is_disabled(lab):
    lab.docker("swarm", "update", "--autolock=false")
    restart(lab, 1)
    wait_for("its state", lambda: lab.service("web"))
    assert lab.api("GET", "/swarm/unlockkey") == {"UnlockKey": ""} and not is_sealed(lab, 1)
