# SPDX-License-Identifier: Apache-2.0
"""What can go wrong when a node enters a cluster: each error is its own, comes within ten seconds and
leaves nothing behind: the node is inactive, the cluster knows nothing of it, a correct join works."""
import contextlib
import http.client
import os
import subprocess
import threading
import time

import pytest

from helpers.lab import ApiError, make_lab, wait_for

HERE = os.path.dirname(os.path.abspath(__file__))
YEAR = 365 * 86400  # seconds


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("errors", 3, join=False, images=())
    lab.api("POST", "/swarm/init", {"ListenAddr": "0.0.0.0:2377", "AdvertiseAddr": lab.ip(1)})
    yield lab
    lab.down()


@pytest.fixture(autouse=True)
def clean(lab):
    """One test's failure is not the next one's: nodes 2 and 3 are outside before each."""
    yield
    for node in (2, 3):
        if state(lab, node) != "inactive":
            lab.api("POST", "/swarm/leave?force=true", node=node, timeout=40)
    for n in lab.nodes():
        if n["Description"]["Hostname"] != "node1":
            forget(lab, n["ID"])


def forget(lab, node_id):
    n = lab.api("GET", f"/nodes/{node_id}")
    if n["Spec"]["Role"] == "manager":
        n["Spec"]["Role"] = "worker"
        lab.api("POST", f"/nodes/{node_id}/update?version={n['Version']['Index']}", n["Spec"])
        wait_for("it is a worker", lambda: "ManagerStatus" not in lab.api("GET", f"/nodes/{node_id}"), 20)
    lab.api("DELETE", f"/nodes/{node_id}?force=true")


def join(lab, node, token, remote=None, listen="0.0.0.0:2377"):
    return lab.api("POST", "/swarm/join", {
        "ListenAddr": listen, "AdvertiseAddr": lab.ip(node),
        "RemoteAddrs": [remote or f"{lab.ip(1)}:2377"], "JoinToken": token}, node=node)


def token(lab, role="Worker"):
    return lab.api("GET", "/swarm")["JoinTokens"][role]


def state(lab, node):
    return lab.api("GET", "/info", node=node)["Swarm"]["LocalNodeState"]


def refused(call):
    start = time.monotonic()
    with pytest.raises(ApiError) as e:
        call()
    took = time.monotonic() - start
    assert took < 10, f"{took:.1f} s: {e.value.message}"
    return e.value


def nothing_is_left(lab, node=2, known=1):
    assert state(lab, node) == "inactive"
    assert len(lab.nodes()) == known


def a_correct_join_works(lab, node=2, role="Worker"):
    join(lab, node, token(lab, role))
    assert state(lab, node) == "active"
    me = lab.api("GET", "/info", node=node)["Swarm"]["NodeID"]
    if role == "Manager": # before it leaves: two managers of which one has gone have no majority
        n = lab.api("GET", f"/nodes/{me}")
        n["Spec"]["Role"] = "worker"
        lab.api("POST", f"/nodes/{me}/update?version={n['Version']['Index']}", n["Spec"])
        wait_for("it is a worker", lambda: "ManagerStatus" not in lab.api("GET", f"/nodes/{me}"), 20)
    lab.api("POST", "/swarm/leave?force=true", node=node, timeout=40)
    lab.api("DELETE", f"/nodes/{me}?force=true")
    nothing_is_left(lab, node)


@contextlib.contextmanager
def holding(lab, node, port, kind="tcp"):
    """Somebody else's program has the port on that node."""
    code = ("import socket,sys,time;k=sys.argv[2];"
            "s=socket.socket(socket.AF_INET,socket.SOCK_STREAM if k=='tcp' else socket.SOCK_DGRAM);"
            "s.setsockopt(socket.SOL_SOCKET,socket.SO_REUSEADDR,int(sys.argv[2]=='tcp'));"
            "s.bind(('0.0.0.0',int(sys.argv[1])));k=='tcp' and s.listen();print('ok',flush=True);time.sleep(60)")
    holder = int(open(f"/run/swarm-lab/{lab.name}/{node}/holder").read())
    p = subprocess.Popen(["nsenter", "-t", str(holder), "-n", "/usr/bin/python3", "-c", code,
                          str(port), kind], stdout=subprocess.PIPE, text=True)
    try:
        assert p.stdout.readline() == "ok\n"
        yield
    finally:
        p.kill()
        p.wait()


def test_a_wrong_secret(lab):
    t = token(lab).rsplit("-", 1)[0] + "-" + "0" * 24 + "1"
    e = refused(lambda: join(lab, 2, t))
    assert e.status == 400 and "A valid join token is necessary to join this cluster" in e.message
    nothing_is_left(lab)
    a_correct_join_works(lab)


def test_a_wrong_digest(lab):
    parts = token(lab).split("-")
    parts[2] = "1" * 50
    e = refused(lambda: join(lab, 2, "-".join(parts)))
    assert "the join token is not for this cluster" in e.message
    nothing_is_left(lab)
    a_correct_join_works(lab)


def test_the_token_of_a_rotated_secret(lab):
    old = token(lab)
    s = lab.api("GET", "/swarm")
    lab.api("POST", f"/swarm/update?version={s['Version']['Index']}&rotateWorkerToken=true", s["Spec"])
    e = refused(lambda: join(lab, 2, old))
    assert e.status == 400 and "A valid join token is necessary" in e.message
    nothing_is_left(lab)
    a_correct_join_works(lab)


def test_a_manager_that_is_not_there(lab):
    e = refused(lambda: join(lab, 2, token(lab), f"{lab.ip(99)}:2377"))
    assert lab.ip(99) in e.message
    nothing_is_left(lab)
    a_correct_join_works(lab)


def test_a_manager_that_refuses_connections(lab):
    e = refused(lambda: join(lab, 2, token(lab), f"{lab.ip(3)}:2377"))
    assert lab.ip(3) in e.message and "refused" in e.message
    nothing_is_left(lab)
    a_correct_join_works(lab)


@pytest.mark.parametrize("years", [2, -2])
@pytest.mark.parametrize("role", ["Worker", "Manager"])
def test_a_clock_two_years_off(lab, years, role, tmp_path):
    lib = str(tmp_path / "skew.so")
    subprocess.run(["cc", "-shared", "-fPIC", "-O1", "-o", lib, os.path.join(HERE, "../helpers/skew.c")],
                   check=True, timeout=60)
    lab.run("kill", 2, "swarmd", "TERM")
    lab.env.update(LD_PRELOAD=lib, SWARM_TEST_SKEW_S=str(years * YEAR))
    try:
        wait_for("swarmd is gone", lambda: lab.pid("swarmd", 2) is None, 10)
        lab.run("start", 2)
        e = refused(lambda: join(lab, 2, token(lab, role)))
        assert "clock" in e.message
        nothing_is_left(lab)
    finally:
        lab.env.pop("LD_PRELOAD")
        lab.env.pop("SWARM_TEST_SKEW_S")
        lab.run("kill", 2, "swarmd", "TERM", check=False)
        wait_for("swarmd is gone", lambda: lab.pid("swarmd", 2) is None, 10)
        lab.run("start", 2)
    a_correct_join_works(lab, role=role)


@pytest.mark.parametrize("role,port,kind", [("Manager", 2377, "tcp"), ("Worker", 7946, "tcp"),
                                            ("Manager", 7946, "tcp"), ("Worker", 4789, "udp")])
def test_a_port_in_use_when_joining(lab, role, port, kind):
    with holding(lab, 2, port, kind):
        e = refused(lambda: join(lab, 2, token(lab, role)))
        assert str(port) in e.message and "in use" in e.message
        nothing_is_left(lab)
    a_correct_join_works(lab, role=role)


@pytest.mark.parametrize("port,kind", [(2377, "tcp"), (7946, "tcp"), (4789, "udp")])
def test_a_port_in_use_when_a_cluster_is_made(lab, port, kind):
    def init():
        lab.api("POST", "/swarm/init", {"ListenAddr": "0.0.0.0:2377", "AdvertiseAddr": lab.ip(3)}, node=3)
    with holding(lab, 3, port, kind):
        e = refused(init)
        assert str(port) in e.message and "in use" in e.message
        assert state(lab, 3) == "inactive"
    init()
    assert state(lab, 3) == "active"
    lab.api("POST", "/swarm/leave?force=true", node=3, timeout=40)
    assert state(lab, 3) == "inactive"


def test_a_new_manager_that_nobody_can_reach(lab):
    """It advertises an address where it does not listen."""
    t = token(lab, "Manager")
    e = refused(lambda: lab.api("POST", "/swarm/join", {
        "ListenAddr": "127.0.0.1:2377", "AdvertiseAddr": lab.ip(2),
        "RemoteAddrs": [f"{lab.ip(1)}:2377"], "JoinToken": t}, node=2))
    assert "can't reach" in e.message and lab.ip(2) in e.message
    nothing_is_left(lab)
    a_correct_join_works(lab, role="Manager")


def test_joining_twice(lab):
    join(lab, 2, token(lab))
    e = refused(lambda: join(lab, 2, token(lab)))
    assert e.status == 503 and "already part of a swarm" in e.message
    assert state(lab, 2) == "active" and len(lab.nodes()) == 2


def test_a_stop_in_the_middle_of_a_join(lab):
    """swarmd is told to stop while it waits for a manager that does not answer."""
    def join_and_lose():
        with contextlib.suppress(OSError, http.client.HTTPException, ApiError):
            join(lab, 2, token(lab), f"{lab.ip(99)}:2377")
    t = threading.Thread(target=join_and_lose)
    t.start()
    wait_for("the join is under way", lambda: state(lab, 2) == "pending", 15)
    lab.run("kill", 2, "swarmd", "TERM")
    t.join(20)
    wait_for("swarmd is gone", lambda: lab.pid("swarmd", 2) is None, 10)
    lab.run("start", 2)
    nothing_is_left(lab)
    a_correct_join_works(lab)


@pytest.mark.parametrize("spec, message", [
    ({"CAConfig": {"NodeCertExpiry": 60 * 10**9}}, "minimum certificate expiry time is: 1h0m0s"),
    ({"Dispatcher": {"HeartbeatPeriod": -1}}, "heartbeat time period cannot be a negative duration"),
    ({"Dispatcher": {"HeartbeatPeriod": 101 * YEAR * 10**9}}, "cannot be longer than 100 years"),
])
def test_a_cluster_with_impossible_periods(lab, spec, message):
    """As "swarm update" refuses them."""
    refusal = refused(lambda: lab.api("POST", "/swarm/init", {
        "ListenAddr": "0.0.0.0:2377", "AdvertiseAddr": lab.ip(3), "Spec": spec}, node=3))
    assert refusal.status == 400 and message in refusal.message
    nothing_is_left(lab, 3)
    a_correct_join_works(lab, 3)


@pytest.mark.parametrize("route", ["init", "join"])
@pytest.mark.parametrize("field, option", [("AdvertiseAddr", "--advertise-addr"), ("DataPathAddr", "--data-path-addr")])
def test_address_of_the_default_bridge_is_refused(lab, route, field, option):
    line = wait_for("swarm0", lambda: lab.run("exec", 2, "--", "ip", "-o", "-4", "address", "show", "label", "swarm0"))
    address = line.split()[3].split("/")[0]
    body = {"ListenAddr": "0.0.0.0:2377", "AdvertiseAddr": lab.ip(2), "RemoteAddrs": [lab.ip(1)],
            "JoinToken": lab.api("GET", "/swarm")["JoinTokens"]["Worker"], field: address}
    with pytest.raises(ApiError, match=f"400: {address} is the address of swarm0, .* specify another with {option}"):
        lab.api("POST", "/swarm/" + route, body, node=2)
    assert state(lab, 2) == "inactive"
