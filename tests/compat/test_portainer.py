# SPDX-License-Identifier: Apache-2.0
"""How Portainer's agent, run as a global service, finds itself and its peers (portainer/agent, docker/docker.go),
and the requests that the server sends through the agents (portainer/portainer)."""
import json

import pytest

from helpers.inside import ask
from helpers.lab import UnixHTTP, make_lab, wait_for
from helpers.monitoring import moment


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("portainer", 2)
    try:
        lab.docker("network", "create", "-d", "overlay", "agents")
        # As in Portainer's stack file, except that the socket has another path on each lab node.
        lab.docker("service", "create", "-d", "--name", "agent", "--network", "agents", "--mode", "global", "--mount",
                   "type=bind,src=/,dst=/host", "--publish", "mode=host,target=9001,published=9001", "busybox:1",
                   "sleep", "100000")
        lab.wait_running("agent", 2)
        yield lab
    finally:
        lab.down()


def test_each_agent_finds_itself(lab):
    found = {}
    for task in lab.running("agent"):
        node = lab.number_of(task["NodeID"])
        info = lab.api("GET", "/info", node=node)
        assert info["Name"] == f"node{node}" and info["Swarm"]["NodeID"] == task["NodeID"]
        assert info["Swarm"]["ControlAvailable"] == (node == 1)
        pid = lab.container_pid(task, node)
        hostname = lab.inside(pid, "hostname").stdout.strip()
        assert lab.inside(pid, "test", "-S", "/host" + lab.sock(node)).returncode == 0
        # The agent knows only its host name, which is the short container ID.
        me = lab.api("GET", f"/containers/{hostname}/json", node=node)
        assert me["Config"]["Labels"]["com.docker.swarm.service.name"] == "agent"
        for on in me["NetworkSettings"]["Networks"].values():
            network = lab.api("GET", f"/networks/{on['NetworkID']}", node=node)
            if network["Scope"] == "swarm" and not network["Ingress"]:
                assert network["Driver"] == "overlay"
                found[node] = (on["IPAddress"], pid)
    assert set(found) == {1, 2}
    addresses = sorted(address for address, _ in found.values())
    for _, pid in found.values():
        wait_for("both tasks to be in DNS", lambda: ask(pid, "tasks.agent") == (0, addresses), 10)
    assert lab.api("GET", f"/nodes/{lab.api('GET', '/info')['Swarm']['NodeID']}")["ManagerStatus"]["Leader"] is True


def test_server_snapshot(lab):
    """api/docker/snapshot.go, using the lists that the agents merge. It parses health from the Status text."""
    lab.docker("run", "-d", "--health-cmd", "true", "--health-interval", "200ms", "-v", "data:/data", "busybox:1",
               "sleep", "1000", node=2)
    lab.docker("run", "busybox:1", "true")

    def merged(path):
        return lab.api("GET", path) + lab.api("GET", path, node=2)
    info = lab.api("GET", "/info")
    assert info["ServerVersion"] == lab.api("GET", "/version")["Version"] and moment(info["SystemTime"])
    assert all(n["Description"]["Resources"][k] > 0 for n in lab.nodes() for k in ("NanoCPUs", "MemoryBytes"))
    assert sorted(c["State"] for c in merged("/containers/json?all=1")) == ["exited"] + 3 * ["running"]
    wait_for("a healthy one", lambda: sum("(healthy)" in c["Status"] for c in merged("/containers/json")) == 1)
    assert len({i["Id"] for i in merged("/images/json")}) == 1
    assert len({n["Id"] for n in merged("/networks") if n["Name"] == "agents"}) == 1
    assert [[v["Name"] for v in lab.api("GET", "/volumes", node=n)["Volumes"]] for n in (1, 2)] == [[], ["data"]]
    assert lab.api("GET", "/secrets") == lab.api("GET", "/configs") == []
    assert lab.api("GET", "/swarm")["ID"] == info["Swarm"]["Cluster"]["ID"]  # Portainer files its stacks under this ID


def test_the_server_deploys_and_edits_a_stack(lab):
    """api/exec/swarm_stack.go"""
    for names in (["a", "b"], ["a"]):
        services = {name: {"image": "busybox:1", "command": "sleep 1000", "init": True} for name in names}
        lab.docker("stack", "deploy", "--prune", "--with-registry-auth", "--compose-file", "-", "s",
                   stdin=json.dumps({"version": "3.8", "services": services}))
        found = lab.api("GET", '/services?filters={"label":["com.docker.stack.namespace=s"]}')
        assert sorted(s["Spec"]["Name"] for s in found) == ["s_" + name for name in names]
        before, = lab.wait_running("s_a", 1)
    lab.update("s_a", lambda spec: spec["TaskTemplate"].update(ForceUpdate=spec["TaskTemplate"]["ForceUpdate"] + 1))
    wait_for("a new task", lambda: [t for t in lab.running("s_a") if t["ID"] != before["ID"]])


def test_server_duplicates_a_container_and_opens_a_console(lab):
    """To duplicate a container, Portainer sends the whole inspected configuration back."""
    lab.docker("run", "-d", "--name", "first", "-e", "WORD=same", "busybox:1", "sleep", "1000")
    was = lab.api("GET", "/containers/first/json")
    lab.api("POST", "/containers/create?name=second", {
        **was["Config"], "HostConfig": was["HostConfig"], "NetworkingConfig": {"EndpointsConfig": {
            "bridge": {"IPAMConfig": {"IPv4Address": "", "IPv6Address": ""}}}}})
    lab.api("POST", "/containers/second/start", {})
    shell = lab.api("POST", "/containers/second/exec", {
        "AttachStdin": True, "AttachStdout": True, "AttachStderr": True, "Tty": True, "User": "", "Cmd": ["sh"]})["Id"]
    c = UnixHTTP(lab.sock(1), 30)
    c.request("POST", f"/exec/{shell}/start", json.dumps({"Tty": True, "Detach": False}),
              {"Content-Type": "application/json", "Connection": "Upgrade", "Upgrade": "tcp"})
    with c.sock as s, c.getresponse() as r:
        assert r.status == 101 and r.fp.read(1)  # the shell's prompt
        lab.api("POST", f"/exec/{shell}/resize?h=30&w=111", {})
        s.sendall(b"until stty size | grep -q 111; do :; done; echo $WORD $(stty size); exit\n")
        assert b"same 30 111\r\n" in r.fp.read()
