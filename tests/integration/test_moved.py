# SPDX-License-Identifier: Apache-2.0
"""A node whose address changes while it is down or running, as by DHCP, is found again."""
import pytest

from helpers.lab import ApiError, make_lab, wait_for
from helpers.steps import step

NEW = 103  # last number of node 3's new address


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("moved", 4, managers=3, images=())
    yield lab
    lab.down()


def manager_addr(lab, number, via):
    for n in lab.nodes(via):
        if n["Description"].get("Hostname") == f"node{number}":
            return n.get("ManagerStatus", {}).get("Addr"), n.get("ManagerStatus", {}).get("Reachability")
    return None, None


def move(lab, number, new):
    lab.run("exec", number, "--", "ip", "-4", "addr", "flush", "dev", "eth0")
    lab.run("exec", number, "--", "ip", "addr", "add", f"{new}/24", "dev", "eth0")


@step()
def test_a_manager_that_moved_is_found(lab):
    lab.run("kill", 3, "all")
    move(lab, 3, lab.ip(NEW))
    lab.run("start", 3)
    for via in (1, 2, 3):
        wait_for(f"manager {via} knows where node 3 is",
                 lambda: manager_addr(lab, 3, via) == (lab.ip(NEW) + ":2377", "reachable"), 15)


@pytest.mark.slow
@step(test_a_manager_that_moved_is_found)
def test_it_can_lead(lab):
    """The others dial it then, to hand over what they are asked, and workers do for their session."""
    while (leader := wait_for("a leader", lab.leader, 20)) != 3:
        lab.run("kill", leader, "swarm-manager", "STOP")
        try:
            wait_for("another leader", lambda: lab.leader([n for n in (3, 1, 2) if n != leader]) not in
                     (None, leader), 20)
        finally:
            lab.run("kill", leader, "swarm-manager", "CONT")
    for via in (1, 2, 3):
        wait_for(f"manager {via} reaches it", lambda: lab.create(f"by-{via}", replicas=0, node=via), 10)
    wait_for("the worker has a session", lambda: [
        n for n in lab.nodes(3) if n["Description"].get("Hostname") == "node4"
        and n["Status"]["State"] == "ready"], 15)


def test_addresses_of_other_interfaces_are_no_substitute(lab):
    """As when DHCP answers late after a power cut, and a bridge and a floating address are there already."""
    def address():
        return lab.api("GET", "/info", node=4)["Swarm"]["NodeAddr"]
    lab.run("kill", 4, "all")
    lab.run("exec", 4, "--", "ip", "addr", "del", lab.ip(4) + "/24", "dev", "eth0")
    lab.run("exec", 4, "--", "ip", "link", "add", "other0", "type", "bridge")
    lab.run("exec", 4, "--", "ip", "addr", "add", "10.99.0.1/24", "dev", "other0")
    lab.run("exec", 4, "--", "ip", "link", "set", "other0", "up")
    lab.run("exec", 4, "--", "ip", "addr", "add", lab.ip(200) + "/32", "dev", "eth0")
    try:
        lab.run("start", 4)
        assert address() == lab.ip(4)
    finally:
        lab.run("exec", 4, "--", "ip", "link", "del", "other0")
        lab.run("exec", 4, "--", "ip", "addr", "del", lab.ip(200) + "/32", "dev", "eth0")
        lab.run("exec", 4, "--", "ip", "addr", "add", lab.ip(4) + "/24", "dev", "eth0")
    wait_for("its session, as before", lambda: "session with the leader is up" in
             lab.log(4).rsplit("which is kept", 1)[1], 30)
    assert address() == lab.ip(4)


@pytest.mark.slow
def test_an_address_that_arrives_late_is_not_taken_for_nat():
    """As on a provider's private network, which has a smaller MTU and is configured after the boot."""
    def ip(node, *words):
        lab.run("exec", node, "--", "ip", *words)

    def start(name, network, node):
        lab.docker("run", "-d", "--name", name, "--network", network, "busybox:1", "sleep", "900", node=node)

    def ping(name, size):
        return lab.docker("exec", name, "ping", "-c1", "-W1", "-s", size, f"{name}-peer", check=False).returncode == 0

    lab = make_lab("late", 2, managers=1)
    try:
        lab.docker("network", "create", "-d", "overlay", "--attachable", "encrypted")
        lab.docker("network", "create", "-d", "overlay", "--attachable", "-o", "encrypted=false", "plain")
        start("early-peer", "encrypted", 2)
        start("late-peer", "plain", 2)
        lab.run("kill", 1, "all")
        ip(1, "addr", "del", lab.ip(1) + "/24", "dev", "eth0")
        ip(1, "link", "set", "eth0", "mtu", "1450")
        lab.run("start", 1)
        wait_for("a leader", lambda: lab.leader([1]), 30)
        start("early", "encrypted", 1)
        assert "none of this node's" in lab.log(1)

        ip(1, "addr", "add", lab.ip(1) + "/24", "dev", "eth0")
        start("late", "plain", 1)
        assert lab.docker("exec", "late", "cat", "/sys/class/net/eth0/mtu").stdout == "1400\n"
        wait_for("the unencrypted network", lambda: ping("late", "1372"), 60)
        wait_for("the largest packets of the earlier container", lambda: ping("early", "1390"), 60)
        assert set(lab.run("exec", 1, "--", "ss", "-Hlun", "sport = :4789").split()[3::5]) == {lab.ip(1) + ":4789"}
    finally:
        lab.down()


@pytest.mark.slow
def test_a_running_manager_follows_its_new_address(lab):
    move(lab, 1, lab.ip(101))
    for via in (1, 2, 3):
        wait_for(f"manager {via} knows where node 1 is",
                 lambda: manager_addr(lab, 1, via) == (lab.ip(101) + ":2377", "reachable"), 30)
    move(lab, 1, lab.ip(1))
    for via in (1, 2, 3):
        wait_for(f"manager {via} knows that node 1 is back",
                 lambda: manager_addr(lab, 1, via) == (lab.ip(1) + ":2377", "reachable"), 30)


def test_an_address_can_be_chosen_while_the_manager_runs(lab):
    """Only swarmd restarts. It has another address from now on, and its manager must say so."""
    lab.run("exec", 2, "--", "ip", "addr", "add", lab.ip(102) + "/24", "dev", "eth0")
    lab.run("kill", 2, "swarmd")
    lab.env["SWARMD_ADVERTISE_ADDR"] = lab.ip(102)
    try:
        lab.run("start", 2)
    finally:
        del lab.env["SWARMD_ADVERTISE_ADDR"]
    for via in (1, 2, 3):
        wait_for(f"manager {via} knows where node 2 is",
                 lambda: manager_addr(lab, 2, via) == (lab.ip(102) + ":2377", "reachable"), 15)


@step(test_a_manager_that_moved_is_found)
def test_another_manager_gets_the_old_address(lab):
    """Node 4 is a worker, moves to where node 3 was, and becomes a manager there."""
    lab.run("kill", 4, "all")
    move(lab, 4, lab.ip(3))
    lab.run("start", 4)

    def promoted():
        n = next(n for n in lab.nodes(1) if n["Description"].get("Hostname") == "node4")
        n["Spec"]["Role"] = "manager"
        lab.api("POST", f"/nodes/{n['ID']}/update?version={n['Version']['Index']}", n["Spec"])
        return True
    wait_for("node 4 is promoted", promoted, 15)
    wait_for("it is a manager", lambda: manager_addr(lab, 4, 1) == (lab.ip(3) + ":2377", "reachable"), 30)
    assert manager_addr(lab, 3, 1) == (lab.ip(NEW) + ":2377", "reachable")


@pytest.fixture(scope="module")
def both():
    lab = make_lab("moved2", 3, managers=3, images=())
    yield lab
    lab.down()


@pytest.mark.slow
def test_two_that_moved_find_each_other(both):
    """Nodes 2 and 3 look for each other where they were; node 1 knows where both are now."""
    lab = both
    for n in (3, 2):
        lab.run("kill", n, "all")
        move(lab, n, lab.ip(100 + n))
    lab.run("start", 2)
    for _ in range(20):
        if wait_for("node 1 knows a leader", lambda: lab.leader([1]), 20) == 2:
            break
        lab.run("kill", 1, "all")
        lab.run("start", 1)
    assert lab.leader([1]) == 2
    lab.run("start", 3)
    wait_for("node 2 leads node 3", lambda: lab.leader([3]) == 2 and manager_addr(lab, 3, 2) == (
        lab.ip(103) + ":2377", "reachable"), 15)
    assert lab.leader([2]) == 2


@pytest.fixture(scope="module")
def single():
    lab = make_lab("moved3", 3, managers=1, images=())
    yield lab
    lab.down()


def ready(lab):
    return sorted(n["Description"]["Hostname"] for n in lab.nodes(1) if n["Status"]["State"] == "ready")


def test_workers_find_the_only_manager(single):
    """The workers know only the manager's old address."""
    lab = single
    lab.run("kill", 1, "all")
    move(lab, 1, lab.ip(101))
    lab.run("start", 1)
    wait_for("all are there", lambda: ready(lab) == ["node1", "node2", "node3"], 60)


def test_a_worker_can_be_told_where_the_manager_is(single):
    """Both have new addresses, so neither finds the other. The worker's error message explains the fix."""
    lab = single
    lab.run("kill", 1, "all")
    lab.run("kill", 2, "all")
    move(lab, 1, lab.ip(111))
    move(lab, 2, lab.ip(102))
    lab.run("start", 1)
    lab.run("start", 2)
    error = wait_for("the worker says so", lambda: lab.api("GET", "/info", node=2)["Swarm"]["Error"], 20)
    assert "swarm join HOST:2377" in error
    with pytest.raises(ApiError) as e:
        lab.api("POST", "/swarm/join", {"RemoteAddrs": [lab.ip(3)]}, node=2)
    assert "no manager of that swarm answers" in e.value.message
    assert "or this node was removed" in e.value.message and "keeps the node's volumes" in e.value.message
    lab.docker("swarm", "join", lab.ip(111) + ":2377", node=2)
    wait_for("all are there", lambda: ready(lab) == ["node1", "node2", "node3"], 60)
