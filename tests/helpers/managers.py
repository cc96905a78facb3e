# SPDX-License-Identifier: Apache-2.0
"""Roles, leadership and Raft snapshots of the managers of a lab."""
from helpers.lab import wait_for


def make_it_lead(lab, number):
    """The others are demoted one after the other until it leads; then they are promoted again."""
    demoted = []
    while (leader := wait_for("a leader", lab.leader, 20)) != number:
        set_role(lab, leader, "worker", number)
        demoted.append(leader)
        wait_for("another leader", lambda: lab.leader([number]) not in (None, leader), 30)
    return demoted


def set_role(lab, number, role, via):
    def change():
        n = next((n for n in lab.nodes(via) if n["Description"].get("Hostname") == f"node{number}"), None)
        if n is None:  # it has just joined
            return False
        n["Spec"]["Role"] = role
        lab.api("POST", f"/nodes/{n['ID']}/update?version={n['Version']['Index']}", n["Spec"], node=via)
        return True
    wait_for(f"node {number} is told to be a {role}", change, 15)


def all_reachable(lab, via):
    wait_for("three managers", lambda: [
        n.get("ManagerStatus", {}).get("Reachability") for n in lab.nodes(via)] == ["reachable"] * 3, 30)


def snapshots_every(lab, entries):
    s = lab.api("GET", "/swarm")
    s["Spec"]["Raft"].update(SnapshotInterval=entries, LogEntriesForSlowFollowers=5)
    lab.api("POST", f"/swarm/update?version={s['Version']['Index']}", s["Spec"])
