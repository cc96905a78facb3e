# SPDX-License-Identifier: Apache-2.0
"""Roles that change fast, managers that leave for good: the cluster ends as what was asked for."""
import http.client
import threading
import time

import pytest

from helpers.lab import ApiError, make_lab, wait_for


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("roles", 4, managers=3, images=())
    yield lab
    lab.down()


def node_of(lab, number, via):
    return next(n for n in lab.nodes(via) if n["Description"]["Hostname"] == f"node{number}")


def set_role(lab, number, role, via):
    def change():
        n = node_of(lab, number, via)
        n["Spec"]["Role"] = role
        lab.api("POST", f"/nodes/{n['ID']}/update?version={n['Version']['Index']}", n["Spec"], node=via)
        return True
    wait_for(f"node {number} is told to be a {role}", change, 15, every=0.01)


def reachable(lab, via):
    return sorted(int(n["Description"]["Hostname"][4:]) for n in lab.nodes(via)
                  if n.get("ManagerStatus", {}).get("Reachability") == "reachable")


def managers(lab, via):
    return sorted(int(n["Description"]["Hostname"][4:]) for n in lab.nodes(via) if "ManagerStatus" in n)


def settled(lab, want, via):
    wait_for(f"managers {want}", lambda: reachable(lab, via) == want == managers(lab, via), 30)
    for i in want:
        wait_for(f"node {i} answers as a manager", lambda: len(lab.nodes(i)) == 4, 20)


@pytest.mark.parametrize("pause", [0, 0.05, 0.4, 1.5])
@pytest.mark.parametrize("which", ["follower", "leader"])
def test_demoted_and_promoted_at_once(lab, which, pause):
    leader = wait_for("a leader", lab.leader, 20)
    number = leader if which == "leader" else next(i for i in (1, 2, 3) if i != leader)
    via = next(i for i in (1, 2, 3) if i not in (number, leader))
    set_role(lab, number, "worker", via)
    time.sleep(pause)
    set_role(lab, number, "manager", via)
    settled(lab, [1, 2, 3], via)
    lab.create(f"s-{which}-{pause}".replace(".", "-"), replicas=0, node=number)


class Writer(threading.Thread):
    """Creates and removes services through one node until told to end."""

    def __init__(self, lab, node):
        super().__init__(daemon=True)
        self.lab, self.node, self.done, self.errors, self.ends = lab, node, 0, [], False

    def run(self):
        while not self.ends:
            name = f"w{self.node}-{self.done}"
            try:
                self.lab.create(name, replicas=0, node=self.node)
                self.lab.api("DELETE", f"/services/{name}", node=self.node)
            except (ApiError, OSError, http.client.HTTPException) as e:
                self.errors.append(f"{name}: {e}")
            self.done += 1


@pytest.mark.parametrize("again", range(4))
def test_no_write_fails_while_the_leader_is_demoted(lab, again):
    leader = wait_for("a leader", lab.leader, 20)
    rest = [i for i in (1, 2, 3) if i != leader]
    writers = [Writer(lab, i) for i in rest for _ in range(4)]
    for i, w in enumerate(writers):
        w.done = (again * 10 + i) * 100000
        w.start()
    try:
        set_role(lab, leader, "worker", rest[0])
        wait_for("two managers are left", lambda: managers(lab, rest[0]) == rest, 20)
    finally:
        for w in writers:
            w.ends = True
        for w in writers:
            w.join(30)
    set_role(lab, leader, "manager", rest[0])
    settled(lab, [1, 2, 3], rest[0])
    assert [e for w in writers for e in w.errors] == []


def test_one_demoted_while_it_was_away_comes_back_as_a_worker(lab):
    leader = wait_for("a leader", lab.leader, 20)
    number = next(i for i in (1, 2, 3) if i != leader)
    lab.run("kill", number, "all")
    set_role(lab, number, "worker", leader)
    rest = [i for i in (1, 2, 3) if i != number]
    wait_for("two managers are left", lambda: managers(lab, leader) == rest, 20)
    lab.run("start", number)
    wait_for("it is ready", lambda: node_of(lab, number, leader)["Status"]["State"] == "ready", 20)

    def a_worker():
        try:
            lab.nodes(number)
        except ApiError as e:
            return "Worker nodes can't be used" in e.message
        return False
    wait_for("it says that it is a worker", a_worker, 20)
    set_role(lab, number, "manager", leader)
    settled(lab, [1, 2, 3], leader)


def test_a_manager_that_left_is_removed_by_demoting_it(lab):
    leader = wait_for("a leader", lab.leader, 20)
    number = next(i for i in (1, 2, 3) if i != leader)
    lab.run("partition", number)  # otherwise the leave demotes it
    lab.api("POST", "/swarm/leave?force=true", node=number, timeout=40)
    lab.run("heal")
    n = node_of(lab, number, leader)
    with pytest.raises(ApiError) as e:
        lab.api("DELETE", f"/nodes/{n['ID']}?force=true", node=leader)
    assert "is a cluster manager and is a member of the raft cluster. It must be demoted to worker " \
        "before removal" in e.value.message
    token = lab.api("GET", "/swarm", node=leader)["JoinTokens"]["Manager"]
    back = {"ListenAddr": "0.0.0.0:2377", "AdvertiseAddr": lab.ip(number),
            "RemoteAddrs": [f"{lab.ip(leader)}:2377"], "JoinToken": token}
    lab.api("POST", "/swarm/new-identity", node=number)  # as after a reinstallation, so the join replaces nothing
    with pytest.raises(ApiError) as e:
        lab.api("POST", "/swarm/join", back, node=number)
    assert "demote and remove that node first" in e.value.message
    set_role(lab, number, "worker", leader)
    rest = [i for i in (1, 2, 3) if i != number]
    wait_for("two managers are left", lambda: managers(lab, leader) == rest, 20)
    lab.api("DELETE", f"/nodes/{n['ID']}?force=true", node=leader)
    assert number not in [int(n["Description"]["Hostname"][4:]) for n in lab.nodes(leader)]
    lab.api("POST", "/swarm/join", back, node=number)
    settled(lab, [1, 2, 3], leader)
