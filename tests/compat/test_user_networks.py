# SPDX-License-Identifier: Apache-2.0
"""User-defined networks with the Docker CLI."""
import json
import os
import re

import pytest

from helpers.lab import make_lab, needs_docker_28, wait_for

FOREVER = ("busybox:1", "sleep", "100000")


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("made", 1, join=False, images=("busybox", "web"))
    yield lab
    lab.down()


@pytest.fixture(scope="module")
def swarm():
    lab = make_lab("wide", 2, images=("busybox", "web"))
    yield lab
    lab.down()


@pytest.fixture(autouse=True)
def nothing_stays(lab):
    yield
    ids = lab.docker("ps", "-aq").stdout.split()
    if ids:
        lab.docker("rm", "-f", *ids)
    names = lab.docker("network", "ls", "-q", "--filter", "type=custom", "--filter", "driver=bridge").stdout.split()
    if names:
        lab.docker("network", "rm", *names)


def start(lab, name, *args, image=FOREVER):
    return lab.docker("run", "-d", "--name", name, *args, *image).stdout.strip()


def address(lab, container, network):
    return json.loads(lab.docker("inspect", container).stdout)[0]["NetworkSettings"]["Networks"][network]["IPAddress"]


def asks(lab, container, name):
    """Resolves a name in a container. Returns the address or None."""
    r = lab.docker("exec", container, "nslookup", name, "127.0.0.11", check=False)
    found = re.findall(r"^Address(?: 1)?: ([\d.]+)(?: |$)", r.stdout.split("\n\n", 1)[-1], re.M)
    return found[0] if found else None


def reaches(lab, container, target):
    r = lab.docker("exec", container, "timeout", "2", "wget", "-qO-", f"http://{target}/", check=False)
    return r.returncode == 0


@needs_docker_28
def test_containers_on_a_network_resolve_each_other_by_name(lab):
    net = lab.docker("network", "create", "n1").stdout.strip()
    assert re.fullmatch(r"[0-9a-f]{64}", net)
    lab.docker("network", "create", "-d", "bridge", "n2")
    web = start(lab, "web", "--network", "n1", "--network-alias", "site", image=("web:1",))
    start(lab, "one", "--network", "n1")
    start(lab, "other", "--network", "n2")
    ip = address(lab, "web", "n1")
    for name in ("web", "site", web[:12], "web.n1"):
        assert asks(lab, "one", name) == ip, name
        assert reaches(lab, "one", name)
        assert asks(lab, "other", name) is None, name
    assert not reaches(lab, "other", ip), "networks are apart"
    seen = json.loads(lab.docker("network", "inspect", "n1").stdout)[0]
    assert (seen["Id"], seen["Driver"], seen["Scope"]) == (net, "bridge", "local")
    assert seen["Containers"][web]["Name"] == "web" and seen["Containers"][web]["IPv4Address"].startswith(ip + "/")
    r = lab.docker("network", "rm", "n1", check=False)
    assert r.returncode == 1 and f"network n1 id {net} has active endpoints" in r.stderr
    lab.docker("rm", "-f", "web", "one")
    lab.docker("network", "rm", "n1")
    assert "network n1 not found" in lab.docker("network", "inspect", "n1", check=False).stderr
    assert "network n1 not found" in lab.docker("run", "--network", "n1", *FOREVER, check=False).stderr


def test_a_container_can_be_on_several_networks(lab):
    lab.docker("network", "create", "left")
    lab.docker("network", "create", "right")
    start(lab, "one", "--network", "left")
    start(lab, "other", "--network", "right")
    start(lab, "both", "--network", "left", "--network", "right")
    assert asks(lab, "one", "both") == address(lab, "both", "left")
    assert asks(lab, "other", "both") == address(lab, "both", "right")


def test_networks_and_containers_survive_a_swarmd_restart(lab):
    lab.docker("network", "create", "--label", "a=b", "kept")
    start(lab, "web", "--network", "kept", "-p", "8081:80", image=("web:1",))
    start(lab, "one", "--network", "kept")
    assert wait_for("an answer", lambda: lab.get(1, 8081))
    ip = address(lab, "web", "kept")
    before = lab.api("GET", "/networks/kept")  # parsed, because the order of the containers is arbitrary
    pid = json.loads(lab.docker("inspect", "one").stdout)[0]["State"]["Pid"]
    lab.run("kill", 1, "swarmd")
    assert lab.get(1, 8081) and lab.inside(pid, "ping", "-c", "1", "web").returncode == 0
    lab.run("start", 1)
    wait_for("the containers", lambda: address(lab, "web", "kept") == ip)
    wait_for("all as it was", lambda: lab.api("GET", "/networks/kept") == before)
    assert reaches(lab, "one", "web") and lab.get(1, 8081)
    start(lab, "new", "--network", "kept")
    assert reaches(lab, "new", "web") and asks(lab, "one", "new") == address(lab, "new", "kept") != ip


def test_running_container_connects_and_disconnects(lab):
    lab.docker("network", "create", "front")
    lab.docker("network", "create", "--subnet", "10.91.0.0/24", "--gateway", "10.91.0.5", "back")
    start(lab, "web", "--network", "back", image=("web:1",))
    start(lab, "one", "--network", "front", "-p", "8082:80")
    assert asks(lab, "one", "web") is None
    lab.docker("network", "connect", "--ip", "10.91.0.77", "--alias", "me", "--link", "web:site", "back", "one")
    ip = address(lab, "web", "back")
    assert asks(lab, "one", "web") == asks(lab, "one", "site") == ip and reaches(lab, "one", ip)
    assert address(lab, "one", "back") == "10.91.0.77"
    r = lab.docker("network", "connect", "back", "one", check=False)
    assert "endpoint with name one already exists in network back" in r.stderr
    r = lab.docker("network", "connect", "--ip", "10.91.0.77", "back", "web", check=False)
    assert r.returncode == 1
    assert "10.91.0.77" in lab.docker("exec", "one", "cat", "/etc/hosts").stdout
    assert "via 10.91.0.5" in lab.docker("exec", "one", "ip", "route").stdout, "back comes before front"
    lab.docker("network", "disconnect", "back", "one")
    assert asks(lab, "one", "web") is None and not reaches(lab, "one", ip)
    assert lab.docker("exec", "one", "ls", "/sys/class/net").stdout.split() == ["eth0", "lo"]
    r = lab.docker("network", "disconnect", "back", "one", check=False)
    assert "is not connected to network back" in r.stderr
    lab.docker("network", "disconnect", "front", "one")
    assert lab.docker("exec", "one", "ls", "/sys/class/net").stdout.split() == ["lo"]


def test_stopped_container_keeps_network_changes(lab):
    lab.docker("network", "create", "n1")
    lab.docker("network", "create", "n2")
    lab.docker("create", "--name", "one", "--network", "n1", *FOREVER)
    lab.docker("network", "disconnect", "n1", "one")
    lab.docker("network", "connect", "--alias", "al", "n1", "one")
    lab.docker("network", "connect", "n2", "one")
    start(lab, "other", "--network", "n1")
    lab.docker("start", "one")
    assert asks(lab, "other", "al") == address(lab, "one", "n1")
    assert address(lab, "one", "n2")
    lab.docker("rename", "one", "two")
    assert asks(lab, "other", "two") and asks(lab, "other", "one") is None
    lab.docker("restart", "-t", "0", "two")
    assert wait_for("the alias", lambda: asks(lab, "other", "al")) == address(lab, "two", "n1")


def test_links_on_the_default_bridge_add_hosts_entries(lab):
    start(lab, "db", image=("web:1",))
    start(lab, "app", "--link", "db:database", "--mac-address", "02:42:ac:11:00:99")
    ip = address(lab, "db", "bridge")
    assert reaches(lab, "app", ip)
    assert f"{ip}\tdatabase" in lab.docker("exec", "app", "cat", "/etc/hosts").stdout
    assert lab.docker("exec", "app", "cat", "/sys/class/net/eth0/address").stdout == "02:42:ac:11:00:99\n"
    seen = json.loads(lab.docker("network", "inspect", "bridge").stdout)[0]
    assert sorted(c["Name"] for c in seen["Containers"].values()) == ["app", "db"]
    lab.docker("stop", "-t", "0", "db")
    r = lab.docker("run", "--link", "db", *FOREVER, check=False)
    assert "Cannot link to a non running container: /db AS" in r.stderr


def test_link_variables_are_computed_at_start(lab):
    lab.docker("create", "--name", "db", "--expose", "53/udp", "--expose", "5432", "-e", "USER=ann", *FOREVER)
    lab.docker("create", "--name", "app", "--link", "db:my-db", "busybox:1", "env")
    lab.docker("start", "db")
    ip = address(lab, "db", "bridge")
    assert {"MY_DB_NAME=/app/my-db", f"MY_DB_PORT=udp://{ip}:53", f"MY_DB_PORT_5432_TCP_ADDR={ip}",
            "MY_DB_ENV_USER=ann"} <= set(lab.docker("start", "-a", "app").stdout.split())


def test_embedded_dns_is_enabled_on_connecting_a_user_defined_network(lab):
    lab.docker("network", "create", "--internal", "--subnet", "10.93.0.0/24", "named")
    start(lab, "one", "--dns", "192.168.150.53")
    assert "nameserver 192.168.150.53" in lab.docker("exec", "one", "cat", "/etc/resolv.conf").stdout
    lab.docker("network", "connect", "named", "one")
    assert "nameserver 127.0.0.11" in lab.docker("exec", "one", "cat", "/etc/resolv.conf").stdout
    assert lab.api("GET", "/containers/one/json")["NetworkSettings"]["Networks"]["named"]["Gateway"] == "10.93.0.1"


def test_network_options_take_effect(lab):
    lab.docker("network", "create", "--internal", "inner")
    options = ("bridge.name=lan7", "driver.mtu=1300", "bridge.enable_icc=false", "bridge.host_binding_ipv4=127.0.0.1")
    lab.docker("network", "create", *(a for o in options for a in ("-o", "com.docker.network." + o)),
               "--subnet", "10.92.0.0/24", "--ip-range", "10.92.0.64/26", "--aux-address", "x=10.92.0.65", "opt")
    start(lab, "web", "--network", "opt", "-p", "8083:80", image=("web:1",))
    start(lab, "one", "--network", "opt")
    start(lab, "alone", "--network", "inner")
    assert (address(lab, "web", "opt"), address(lab, "one", "opt")) == ("10.92.0.64", "10.92.0.66")
    assert not reaches(lab, "one", "10.92.0.64")
    assert lab.docker("exec", "one", "cat", "/sys/class/net/eth0/mtu").stdout == "1300\n"
    assert "10.92.0.1/24" in lab.run("exec", 1, "--", "ip", "addr", "show", "lan7")
    assert lab.docker("port", "web").stdout == "80/tcp -> 127.0.0.1:8083\n" and not lab.get(1, 8083)
    assert "default" not in lab.docker("exec", "alone", "ip", "route").stdout
    assert "default" in lab.docker("exec", "one", "ip", "route").stdout
    r = lab.docker("network", "create", "--subnet", "10.92.0.128/25", "no", check=False)
    assert "Pool overlaps with other one on this address space" in r.stderr
    r = lab.docker("network", "create", "-d", "nodriver", "no", check=False)
    assert 'plugin "nodriver" not found' in r.stderr
    r = lab.docker("network", "create", "opt", check=False)
    assert "network with name opt already exists" in r.stderr


def test_ipv6(lab):
    lab.docker("network", "create", "--ipv6", "--subnet", "fd00:5::/64", "six")
    start(lab, "web", "--network", "six", image=("web:1",))
    start(lab, "one", "--network", "six")
    six = json.loads(lab.docker("inspect", "web").stdout)[0]["NetworkSettings"]["Networks"]["six"]
    assert (six["GlobalIPv6Address"], six["GlobalIPv6PrefixLen"], six["IPv6Gateway"]) == ("fd00:5::2", 64, "fd00:5::1")
    assert lab.docker("exec", "one", "ping", "-6", "-c", "1", "-w", "3", "web").returncode == 0
    assert lab.docker("exec", "one", "ping", "-6", "-c", "1", "-w", "3", "fd00:5::1").returncode == 0


def test_events_filters_and_prune(lab):
    since = lab.run("exec", 1, "--", "date", "+%s.%N").strip()
    lab.docker("network", "create", "--label", "keep=1", "n1")
    lab.docker("network", "create", "n2")
    lab.docker("network", "create", "used")
    start(lab, "one", "--network", "used")

    def names(*filters):
        args = [a for f in filters for a in ("--filter", f)]
        return sorted(lab.docker("network", "ls", "--format", "{{.Name}}", *args).stdout.split())
    assert names("type=custom") == ["n1", "n2", "used"] and names("type=custom", "dangling=true") == ["n1", "n2"]
    assert names("label=keep=1") == names("label=keep") == ["n1"] and names("name=n", "driver=null") == ["none"]
    assert names("scope=local") == ["bridge", "host", "n1", "n2", "none", "used"] and names("name=se") == ["used"]
    out = lab.docker("network", "prune", "-f", "--filter", "label!=keep").stdout
    assert out.split() == ["Deleted", "Networks:", "n2"]
    assert lab.docker("network", "prune", "-f", "--filter", "until=1h").stdout == ""
    lab.docker("rm", "-f", "one")
    assert sorted(lab.docker("network", "prune", "-f").stdout.split()[2:]) == ["n1", "used"]
    until = lab.run("exec", 1, "--", "date", "+%s.%N").strip()
    told = lab.docker("events", "--since", since, "--until", until, "--filter", "type=network", "--format",
                      "{{.Action}} {{.Actor.Attributes.name}}").stdout.splitlines()
    assert told == ["create n1", "create n2", "create used", "connect used", "destroy n2", "disconnect used",
                    "destroy n1", "destroy used"] or set(told[-2:]) == {"destroy n1", "destroy used"}


@pytest.mark.parametrize("driver", ("macvlan", "ipvlan"))
def test_macvlan_and_ipvlan_work_if_the_kernel_supports_them(lab, driver):
    r = lab.docker("network", "create", "-d", driver, "--subnet", "10.93.0.0/24", "-o", "parent=eth0", "wire",
                   check=False)
    if r.returncode != 0:
        assert f"{driver} is not supported by this node's kernel" in r.stderr
        return
    start(lab, "one", "--network", "wire")
    start(lab, "two", "--network", "wire")
    assert lab.docker("exec", "one", "ping", "-c", "1", "-w", "3", "two").returncode == 0
    lab.docker("rm", "-f", "one", "two")
    lab.docker("network", "rm", "wire")
    r = lab.docker("network", "create", "-d", driver, "-o", "parent=nosuch", "wire", check=False)
    assert "parent interface was not found on the host: nosuch" in r.stderr


def test_leftovers_of_a_crash_are_removed(lab):
    lab.docker("network", "create", "--subnet", "10.94.0.0/24", "n1")
    start(lab, "one", "--network", "n1")
    node = f"/var/lib/swarm-lab/{lab.name}/1"
    links = lab.run("exec", 1, "--", "nsenter", f"--net={node}/netns/overlay", "ls", "/sys/class/net").split()
    lab.run("kill", 1, "swarmd")
    for name in os.listdir(f"{node}/net"):
        os.unlink(f"{node}/net/{name}")  # as if the crash came before it was written
    lab.run("kill", 1, "swarm-shim")
    lab.run("start", 1)
    wait_for("the leg to go", lambda: "10.94.0.1" not in lab.run("exec", 1, "--", "ip", "addr"))
    assert links and "n1" not in lab.docker("network", "ls").stdout


def test_containers_on_two_nodes_share_an_attachable_overlay(swarm):
    lab = swarm
    lab.docker("network", "create", "-d", "overlay", "--attachable", "wide")
    lab.docker("network", "create", "-d", "overlay", "closed")
    web = start(lab, "web", "--network", "wide", "--network-alias", "site", image=("web:1",))
    lab.docker("run", "-d", "--name", "one", "--network", "wide", *FOREVER, node=2)
    ip = address(lab, "web", "wide")

    def found(name):
        r = lab.docker("exec", "one", "nslookup", name, "127.0.0.11", node=2, check=False)
        return ip in r.stdout
    for name in ("web", "site", web[:12]):
        wait_for(name, lambda: found(name))
    assert lab.docker("exec", "one", "timeout", "3", "wget", "-qO-", f"http://{ip}/", node=2).stdout
    for name, why in (("closed", "network closed not manually attachable"), ("nosuch", "network nosuch not found")):
        r = lab.docker("run", "--rm", "--network", name, *FOREVER, node=2, check=False)
        assert r.returncode == 125 and why in r.stderr
    r = lab.docker("network", "rm", "wide", check=False)
    assert r.returncode == 1 and "in use by container" in r.stderr
    lab.run("kill", 1, "swarmd")
    lab.run("start", 1)
    wait_for("the same address", lambda: address(lab, "web", "wide") == ip)
    assert lab.docker("exec", "one", "timeout", "3", "wget", "-qO-", f"http://{ip}/", node=2).stdout
    lab.docker("run", "-d", "--name", "late", *FOREVER, node=2)
    lab.docker("network", "connect", "wide", "late", node=2)
    assert lab.docker("exec", "late", "timeout", "3", "wget", "-qO-", f"http://{ip}/", node=2).stdout
    for node in (1, 2):
        lab.docker("rm", "-f", *lab.docker("ps", "-aq", node=node).stdout.split(), node=node)
    wait_for("the network to go", lambda: lab.docker("network", "rm", "wide", check=False).returncode == 0)


@pytest.mark.parametrize("name, options", (("open", ()), ("walled", ("--internal",))))
def test_overlay_has_a_default_route_unless_it_is_internal(swarm, name, options):
    swarm.docker("network", "create", "-d", "overlay", "--attachable", *options, name)
    routes = swarm.docker("run", "--rm", "--network", name, "busybox:1", "ip", "route").stdout
    assert ("default via" in routes) == (name == "open"), routes


def test_network_name_is_not_taken_for_the_id_prefix_of_another_network(lab):
    name = lab.docker("network", "create", "n1").stdout[:4]
    lab.docker("network", "create", name)
    start(lab, "one", "--network", name)
    lab.docker("network", "connect", "n1", "one")
    lab.docker("network", "disconnect", "n1", "one")
    assert list(json.loads(lab.docker("inspect", "one").stdout)[0]["NetworkSettings"]["Networks"]) == [name]


def test_worker_inspects_overlays_by_name_before_id_prefix(swarm):
    create = ("network", "create", "-d", "overlay", "--attachable")
    names = ["first"]
    for _ in range(4):  # each is named after the ID of the previous one
        names.append(swarm.docker(*create, names[-1]).stdout[:6])
    names.pop()
    for name in names:
        swarm.docker("run", "-d", "--name", f"on-{name}", "--network", name, *FOREVER, node=2)
    assert swarm.docker("network", "inspect", "-f", "{{.Name}}", *names, node=2).stdout.split() == names
    swarm.docker("rm", "-f", *(f"on-{name}" for name in names), node=2)
