# SPDX-License-Identifier: Apache-2.0
"""The fields of networks and endpoints up to API 1.51: their effect in containers, and what inspect shows."""
import contextlib
import socket
import threading

import pytest

from helpers.dual_stack import listen, source_seen
from helpers.inside import AAAA, Netns, ask
from helpers.lab import ApiError, make_lab, wait_for

V = "/v1.51"
NET = "com.docker.network."
IFNAME, SYSCTLS = NET + "endpoint.ifname", NET + "endpoint.sysctls"
NODE, NODE6, CLIENT, CLIENT6 = "192.168.150.1", "fd00:150::1", "192.168.150.250", "fd00:150::250"
SECOND, SECOND6 = "192.168.150.101", "fd00:150::101"  # further addresses of the node


def on_node(lab, script):
    return lab.run("exec", 1, "--", "sh", "-ec", script)


@pytest.fixture(scope="module")
def lab():
    """The client routes 10.94.0.0/16 and fd00:94::/32, which contain all subnets here, through the node."""
    lab = make_lab("netf", 1)
    try:
        on_node(lab, f"ip addr add {SECOND}/24 dev eth0; ip addr add {NODE6}/64 dev eth0 nodad;"
                     f"ip addr add {SECOND6}/64 dev eth0 nodad preferred_lft 0")
        assert lab.client("sh", "-ec", f"ip addr add {CLIENT6}/64 dev eth0 nodad; ip route add 10.94.0.0/16 via {NODE};"
                                       f"ip route add fd00:94::/32 via {NODE6}").returncode == 0
        lab.outside = Netns(name=f"swl-{lab.name}-client")
        yield lab
    finally:
        lab.down()


@pytest.fixture(autouse=True)
def remove_containers_and_networks(lab):
    yield
    for c in lab.api("GET", "/containers/json?all=1"):
        if "com.docker.swarm.task.id" not in c["Labels"]:
            lab.api("DELETE", f"/containers/{c['Id']}?force=1")
    for n in lab.api("GET", "/networks"):
        if n["Scope"] == "local" and n["Name"] not in ("bridge", "host", "none"):
            lab.api("DELETE", f"/networks/{n['Id']}")
    assert "cannot change the rules" not in lab.log(1) and "ports not removed" not in lab.log(1)


def network(lab, name, *subnets, options=(), **fields):
    lab.api("POST", V + "/networks/create", {
        "Name": name, "IPAM": {"Config": [{"Subnet": s} for s in subnets]},
        "EnableIPv6": any(":" in s for s in subnets),
        "Options": {NET + key: value for key, value in dict(options).items()}, **fields})


class Container:
    def __init__(self, lab, name, endpoints=None, config=(), start=True, **host):
        self.lab, self.name = lab, name
        lab.api("POST", f"{V}/containers/create?name={name}", {
            "Image": "busybox:1", "Cmd": ["sleep", "100000"], **dict(config),
            "HostConfig": {"NetworkMode": next(iter(endpoints or ["default"])), **host},
            "NetworkingConfig": {"EndpointsConfig": endpoints or {}}})
        if start:
            self.do("start")

    def do(self, action):
        self.lab.api("POST", f"{V}/containers/{self.name}/{action}")

    def connect(self, name, action="connect", **settings):
        self.lab.api("POST", f"{V}/networks/{name}/{action}", {"Container": self.name, "EndpointConfig": settings})

    def inspect(self, version=V):
        return self.lab.api("GET", f"{version}/containers/{self.name}/json")

    def endpoint(self, name, version=V):
        return self.inspect(version)["NetworkSettings"]["Networks"][name]

    @property
    def pid(self):
        return self.inspect()["State"]["Pid"]

    @property
    def netns(self):
        return Netns(self.pid)

    def sh(self, script):
        r = self.lab.inside(self.pid, "/bin/sh", "-ec", script)
        assert r.returncode == 0, r.stderr
        return r.stdout.strip()


def refusal(call, *args, **kwargs):
    with pytest.raises(ApiError) as e:
        call(*args, **kwargs)
    return str(e.value)


def through(client, address, port, server, target):
    """Connects to address:port. Returns whether that arrived at the server's target port."""
    with listen(server, target) as listener:
        with client:
            s = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET)
        with s:
            s.settimeout(0.3)
            if s.connect_ex((address, port)) != 0:
                return False
            listener.accept()[0].close()
            return True


def arrives(*path):
    return wait_for(f"a connection to {path[1:3]}", lambda: through(*path))


def restart_swarmd(lab):
    lab.run("kill", 1, "swarmd")
    lab.run("start", 1)


def test_every_field_takes_effect_and_survives_a_restart_of_swarmd(lab):
    request = {
        "Name": "full", "Driver": "bridge", "Scope": "local", "EnableIPv4": True, "EnableIPv6": True,
        "Internal": False, "Attachable": True, "Ingress": False, "ConfigOnly": False, "ConfigFrom": {"Network": ""},
        "Labels": {"a": "b"},
        "IPAM": {"Driver": "default", "Options": {"x": "y"}, "Config": [
            {"Subnet": "10.94.1.0/24", "IPRange": "10.94.1.64/26", "Gateway": "10.94.1.254",
             "AuxiliaryAddresses": {"printer": "10.94.1.64"}},
            {"Subnet": "fd00:94:1::/64", "IPRange": "fd00:94:1::100/120", "Gateway": "fd00:94:1::fe",
             "AuxiliaryAddresses": {"printer": "fd00:94:1::100"}}]},
        "Options": {NET + key: value for key, value in {
            "bridge.name": "full0", "driver.mtu": "1400", "container_iface_prefix": "lan", "host_ipv4": SECOND,
            "host_ipv6": SECOND6, "bridge.enable_icc": "true", "bridge.enable_ip_masquerade": "true",
            "bridge.host_binding_ipv4": SECOND, "bridge.gateway_mode_ipv4": "nat", "bridge.gateway_mode_ipv6": "nat",
            "bridge.inhibit_ipv4": "false", "bridge.trusted_host_interfaces": "eth0:eth9"}.items()}}
    settings = {
        "IPAMConfig": {"IPv4Address": "10.94.1.9", "IPv6Address": "fd00:94:1::9",
                       "LinkLocalIPs": ["169.254.7.9", "fe80::79"]},
        "Links": ["peer:partner"], "Aliases": ["site"], "MacAddress": "02:00:00:00:07:09", "GwPriority": 5,
        "DriverOpts": {IFNAME: "front", "com.example.note": "kept",
                       SYSCTLS: "net.ipv4.conf.IFNAME.arp_ignore=1,net.ipv6.conf.IFNAME.hop_limit=33"}}
    lab.api("POST", V + "/networks/create", request)
    network(lab, "earlier-by-name", "10.94.2.0/24")
    network(lab, "six", "fd00:94:2::/64", EnableIPv4=False)
    peer = Container(lab, "peer", {"full": {"IPAMConfig": {"LinkLocalIPs": ["169.254.7.10"]}}})
    only6 = Container(lab, "only6", {"six": {}}, PortBindings={"80/tcp": [{"HostPort": "8092"}]})
    main = Container(lab, "main", {"earlier-by-name": {}, "full": settings},
                     PortBindings={"80/tcp": [{"HostPort": "8091"}]})

    def check():
        shown, endpoint = lab.api("GET", V + "/networks/full"), main.endpoint("full")
        assert {key: shown[key] for key in request} == request
        assert {key: endpoint[key] for key in settings} == settings
        addresses = main.sh("ip addr show front")
        for text in ("mtu 1400", "02:00:00:00:07:09", "10.94.1.9/24", "fd00:94:1::9/64", "169.254.7.9/16",
                     "fe80::79/64"):
            assert text in addresses
        assert main.sh("cd /proc/sys/net; cat ipv4/conf/front/arp_ignore ipv6/conf/front/hop_limit") == "1\n33"
        assert "default via 10.94.1.254 dev front" in main.sh("ip route")
        assert "default via fd00:94:1::fe dev front" in main.sh("ip -6 route")
        assert peer.sh("ip -o addr show lan0 | awk '/global/ { print $4 }'").split() == [
            "10.94.1.65/24", "169.254.7.10/16", "fd00:94:1::101/64"]
        assert peer.endpoint("full")["GlobalIPv6Address"] == "fd00:94:1::101"
        wait_for("the alias", lambda: ask(peer.pid, "site") == (0, ["10.94.1.9"]))
        assert ask(main.pid, "partner") == (0, ["10.94.1.65"])
        assert source_seen(peer.netns, main.netns, "169.254.7.9") == "169.254.7.10"
        assert source_seen(main.netns, lab.outside, CLIENT) == SECOND
        assert source_seen(main.netns, lab.outside, CLIENT6) == SECOND6
        assert "10.94.1.254/24" in on_node(lab, "ip addr show full0")
        for address, port in (SECOND, 8091), ("10.94.1.9", 80), ("fd00:94:1::9", 80):
            assert arrives(lab.outside, address, port, main.netns, 80)
        assert not through(lab.outside, NODE, 8091, main.netns, 80)
        assert not through(lab.outside, "10.94.1.9", 81, main.netns, 81)
        assert arrives(lab.outside, NODE6, 8092, only6.netns, 80)
        return shown, [c.inspect()["NetworkSettings"] for c in (main, peer, only6)]

    before = check()
    restart_swarmd(lab)
    wait_for("adoption", lambda: main.endpoint("full")["IPAddress"] and only6.endpoint("six")["GlobalIPv6Address"])
    assert check() == before


def test_earlier_api_versions_get_their_own_fields(lab):
    network(lab, "lan")
    c = Container(lab, "one", {"lan": {"Aliases": ["site"]}}, {"Hostname": "box"})
    assert c.endpoint("lan", "/v1.44")["Aliases"] == ["site", c.inspect()["Id"][:12], "box"]
    assert c.endpoint("lan", "/v1.45")["Aliases"] == ["site"]
    for version, has in ("/v1.47", False), ("/v1.48", True):
        listed = [x for x in lab.api("GET", version + "/containers/json") if x["Names"] == ["/one"]][0]
        assert ("GwPriority" in c.endpoint("lan", version)) == has
        assert ("GwPriority" in listed["NetworkSettings"]["Networks"]["lan"]) == has
        inspected = [lab.api("GET", f"{version}/networks/{name}") for name in ("lan", "bridge", "ingress")]
        assert {n.get("EnableIPv4") for n in lab.api("GET", version + "/networks") + inspected} == {has or None}


def test_gateway_priority_moves_the_default_route_and_the_published_ports(lab):
    network(lab, "z", "10.94.3.0/24")
    c = Container(lab, "one", {"bridge": {"DriverOpts": {IFNAME: "out"}}},
                  PortBindings={"80/tcp": [{"HostPort": "8093"}]})
    assert "already has an interface out" in refusal(c.connect, "z", DriverOpts={IFNAME: "out"})
    c.connect("z")
    assert " dev out" in c.sh("ip route | grep default")
    c.connect("z", "disconnect")
    c.connect("z", GwPriority=1)
    assert "via 10.94.3.1 dev eth0" in c.sh("ip route | grep default")
    c.connect("bridge", "disconnect")
    for address in NODE, NODE6:
        assert arrives(lab.outside, address, 8093, c.netns, 80)


def test_routed_network_has_no_nat_and_opens_only_published_ports(lab):
    modes = {"bridge.gateway_mode_ipv4": "routed", "bridge.gateway_mode_ipv6": "routed"}
    network(lab, "routed", "10.94.4.0/24", "fd00:94:4::/64", options=modes)
    ports = {"80/tcp": [{"HostPort": "8094"}, {"HostPort": "8095"}]}
    c = Container(lab, "one", {"routed": {}}, PortBindings=ports)
    Container(lab, "same-host-port", {"routed": {}}, PortBindings=ports)
    assert {b["HostPort"] for b in c.inspect()["NetworkSettings"]["Ports"]["80/tcp"]} == {""}
    for own, client, node in ("10.94.4.2", CLIENT, NODE), ("fd00:94:4::2", CLIENT6, NODE6):
        assert source_seen(c.netns, lab.outside, client) == own
        assert source_seen(lab.outside, c.netns, own, 80) == client
        assert not through(lab.outside, own, 81, c.netns, 81)
        assert not through(lab.outside, node, 8094, c.netns, 80)
    c.do("stop?t=0")
    successor = Container(lab, "successor", {"routed": {}})
    for own in "10.94.4.2", "fd00:94:4::2":
        assert own + "/" in successor.sh("ip addr") and not through(lab.outside, own, 80, successor.netns, 80)


def test_unprotected_network_is_open_to_other_hosts_but_not_to_other_networks(lab):
    modes = {"bridge.gateway_mode_ipv4": "nat-unprotected", "bridge.gateway_mode_ipv6": "nat-unprotected"}
    network(lab, "open", "10.94.5.0/24", "fd00:94:5::/64", options=modes)
    network(lab, "nat", "10.94.6.0/24", "fd00:94:6::/64")
    a, b = Container(lab, "aa", {"open": {}}), Container(lab, "bb", {"nat": {}})
    assert source_seen(a.netns, lab.outside, CLIENT) == NODE
    for of_a, of_b in ("10.94.5.2", "10.94.6.2"), ("fd00:94:5::2", "fd00:94:6::2"):
        assert arrives(lab.outside, of_a, 81, a.netns, 81)
        assert not through(b.netns, of_a, 81, a.netns, 81)
        assert not through(lab.outside, of_b, 81, b.netns, 81)


def test_isolated_network_has_no_address_on_the_node(lab):
    modes = {"bridge.gateway_mode_ipv4": "isolated", "bridge.gateway_mode_ipv6": "isolated", "bridge.name": "iso0"}
    network(lab, "iso", "10.94.7.0/24", "fd00:94:7::/64", options=modes, Internal=True)
    a, b = Container(lab, "aa", {"iso": {}}), Container(lab, "bb", {"iso": {}})
    assert "inet" not in on_node(lab, "ip addr show iso0") and a.endpoint("iso")["Gateway"] == ""
    assert source_seen(a.netns, b.netns, "10.94.7.3") == "10.94.7.2"


def test_network_without_ipv4(lab):
    network(lab, "six", "fd00:94:8::/64", EnableIPv4=False)
    a = Container(lab, "aa", {"six": {}})
    b = Container(lab, "bb", {"six": {}}, PortBindings={"80/tcp": [{"HostPort": "8096"}]})
    assert lab.api("GET", V + "/networks/six")["EnableIPv4"] is False
    assert (a.endpoint("six")["IPAddress"], a.sh("ip -o -4 addr | cut -d' ' -f2"), a.sh("ip route")) == ("", "lo", "")
    assert a.sh("tail -n 2 /etc/hosts | cut -f1").split() == ["ff02::2", "fd00:94:8::2"]
    wait_for("the name", lambda: ask(a.pid, "bb", AAAA) == (0, ["fd00:94:8::3"]))
    assert ask(a.pid, "bb") == (0, [])
    assert source_seen(a.netns, b.netns, "fd00:94:8::3") == "fd00:94:8::2"
    assert source_seen(a.netns, lab.outside, CLIENT6) == NODE6
    for client in lab.outside, a.netns:
        assert arrives(client, NODE6, 8096, b.netns, 80)
    assert "only IPv6 addresses" in refusal(Container, lab, "cc", {"six": {}},
                                            PortBindings={"80/tcp": [{"HostIp": "127.0.0.1"}]})
    assert "IPv4 cannot be disabled" in refusal(network, lab, "no", Driver="overlay", EnableIPv4=False)


def test_subnet_of_two_addresses(lab):
    network(lab, "pair", "10.94.9.0/31")
    c = Container(lab, "one", {"pair": {}})
    assert (c.endpoint("pair")["IPAddress"], c.endpoint("pair")["Gateway"]) == ("10.94.9.1", "10.94.9.0")
    assert source_seen(c.netns, lab.outside, CLIENT) == NODE
    assert "no available IPv4 addresses" in refusal(Container, lab, "two", {"pair": {}})


def test_macvlan_without_a_parent_connects_only_its_containers(lab):
    try:
        network(lab, "own", "10.94.10.0/24", Driver="macvlan")
    except ApiError as e:
        assert "macvlan is not supported by this node's kernel" in e.message
        pytest.skip("the kernel has no macvlan driver")
    a, b = Container(lab, "aa", {"own": {}}), Container(lab, "bb", {"own": {}})
    assert source_seen(a.netns, b.netns, "10.94.10.3") == "10.94.10.2" and "default" not in a.sh("ip route")
    Container(lab, "sharer", NetworkMode="container:bb")
    b.do("restart?t=0")
    assert source_seen(a.netns, b.netns, "10.94.10.3") == "10.94.10.2"


def test_sysctls_of_interfaces_are_not_overridden(lab):
    network(lab, "dual", "10.94.11.0/24", "fd00:94:11::/64")
    plain = Container(lab, "plain", Sysctls={"net.ipv4.conf.eth0.arp_ignore": "1"})
    assert plain.sh("cd /proc/sys/net; cat ipv4/conf/eth0/arp_ignore ipv6/conf/eth0/disable_ipv6") == "1\n1"
    enabled = Container(lab, "enabled", Sysctls={"net.ipv6.conf.all.disable_ipv6": "0"})
    assert enabled.sh("cd /proc/sys/net/ipv6/conf; cat default/disable_ipv6 eth0/disable_ipv6") == "0\n0"
    for c in (Container(lab, "all", {"dual": {}}, Sysctls={"net.ipv6.conf.all.disable_ipv6": "1"}),
              Container(lab, "one", {"dual": {"DriverOpts": {SYSCTLS: "net.ipv6.conf.IFNAME.disable_ipv6=1"}}})):
        assert "inet6" not in c.sh("ip addr show eth0") and c.endpoint("dual")["GlobalIPv6Address"] == ""
    assert "has no interface eth1" in refusal(Container, lab, "aa", Sysctls={"net.ipv4.conf.eth1.arp_ignore": "1"})
    assert "eth0/nosuch is not a sysctl file" in refusal(
        Container, lab, "bb", {"dual": {"DriverOpts": {SYSCTLS: "net.ipv4.conf.IFNAME.nosuch=1"}}})


def test_driver_options_of_a_service_reach_its_tasks(lab):
    network(lab, "wide", Driver="overlay")
    options = {IFNAME: "back", SYSCTLS: "net.ipv4.conf.IFNAME.arp_ignore=1"}
    lab.create("svc", Networks=[{"Target": "wide", "DriverOpts": options}])
    pid = lab.container_pid(lab.wait_running("svc", 1)[0], 1)
    assert lab.inside(pid, "cat", "/proc/sys/net/ipv4/conf/back/arp_ignore").stdout == "1\n"
    assert lab.service("svc")["Spec"]["TaskTemplate"]["Networks"][0]["DriverOpts"] == options


def test_static_addresses_of_a_stopped_container_are_reserved(lab):
    network(lab, "lan", "10.94.12.0/24", "fd00:94:12::/64")
    static = {"IPv4Address": "10.94.12.2", "IPv6Address": "fd00:94:12::3"}
    fixed = Container(lab, "fixed", {"lan": {"IPAMConfig": static}}, start=False)
    other = Container(lab, "other", {"lan": {}}).endpoint("lan")
    assert (other["IPAddress"], other["GlobalIPv6Address"]) == ("10.94.12.3", "fd00:94:12::2")
    fixed.do("start")
    assert "Address already in use" in refusal(
        Container, lab, "aa", {"lan": {"IPAMConfig": {"IPv6Address": "fd00:94:12::3"}}})
    for outside in {"IPv4Address": "10.94.13.2"}, {"IPv6Address": "fd00:94:13::2"}:
        text = refusal(Container, lab, "bb", {"lan": {"IPAMConfig": outside}}, start=False)
        assert text.startswith("400") and "no configured subnet or ip-range contain" in text


def test_port_conflict_leaves_the_port_with_its_owner(lab):
    network(lab, "lan", "10.94.16.0/24")
    ports = {"80/tcp": [{"HostPort": "8098"}]}
    owner = Container(lab, "owner", PortBindings=ports)
    assert "port is already allocated" in refusal(
        Container, lab, "late", {"lan": {"IPAMConfig": {"IPv4Address": "10.94.16.9"}}}, PortBindings=ports)
    assert arrives(lab.outside, NODE, 8098, owner.netns, 80)


def test_shared_network_is_connected_again_after_its_owner_restarts(lab):
    network(lab, "lan", "10.94.14.0/24")
    owner = Container(lab, "owner", {"lan": {}}, {"Hostname": "gate", "Domainname": "example.org"},
                      PortBindings={"80/tcp": [{"HostPort": "8097"}]})
    sharer = Container(lab, "sharer", NetworkMode="container:owner")
    assert sharer.sh("cat /proc/sys/kernel/domainname") == sharer.inspect()["Config"]["Domainname"] == "example.org"
    owner.do("stop?t=0")
    Container(lab, "takes-the-address", {"lan": {}})
    owner.do("start")
    assert arrives(lab.outside, NODE, 8097, sharer.netns, 80)
    assert sharer.sh("tail -n 1 /etc/hosts") == "10.94.14.3\tgate.example.org gate"
    wait_for("the resolver", lambda: ask(sharer.pid, "takes-the-address") == (0, ["10.94.14.2"]))


def test_edits_of_hosts_and_resolv_conf_survive_connect_and_disconnect(lab):
    network(lab, "lan", "10.94.15.0/24")
    c = Container(lab, "one", Dns=[CLIENT])
    c.sh("echo '192.0.2.7 own' >>/etc/hosts; echo 'options attempts:1' >>/etc/resolv.conf")
    before = c.sh("cat /etc/hosts")
    c.connect("lan")
    assert c.sh("cat /etc/hosts") == before + "\n10.94.15.2\t" + c.inspect()["Id"][:12]
    assert c.sh("grep -e nameserver -e attempts /etc/resolv.conf") == "nameserver 127.0.0.11\noptions attempts:1"
    c.connect("lan", "disconnect")
    assert c.sh("cat /etc/hosts") == before


@contextlib.contextmanager
def name_server(netns, address, answer):
    """Answers every query at address:53 with the A record `answer`."""
    def serve():
        while not done.is_set():
            with contextlib.suppress(TimeoutError):
                query, client = s.recvfrom(512)
                question = query[12:query.index(0, 12) + 5]
                s.sendto(query[:2] + bytes.fromhex("81800001000100000000") + question +
                         bytes.fromhex("c00c00010001000000000004") + socket.inet_aton(answer), client)

    with netns:
        s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    done, thread = threading.Event(), threading.Thread(target=serve)
    with s:
        s.bind((address, 53))
        s.settimeout(0.05)
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()


def test_running_container_follows_the_name_server_of_its_node(lab, tmp_path):
    network(lab, "lan")
    resolv = tmp_path / "resolv.conf"
    resolv.write_text(f"nameserver {CLIENT}\n")
    on_node(lab, f"mount --bind {resolv} /etc/resolv.conf")
    try:
        with name_server(lab.outside, CLIENT, "192.0.2.1"), name_server(Netns(lab.pid("swarmd", 1)), NODE, "192.0.2.2"):
            pid = Container(lab, "one", {"lan": {}}).pid
            wait_for("the first server", lambda: ask(pid, "outside.example") == (0, ["192.0.2.1"]))
            resolv.write_text(f"nameserver {NODE}\n")
            wait_for("the second server", lambda: ask(pid, "outside.example") == (0, ["192.0.2.2"]))
    finally:
        on_node(lab, "umount /etc/resolv.conf")


def test_line_breaks_in_names_are_refused(lab):
    text = "one\n10.9.9.9 two"
    syslog = {"syslog-address": "udp://127.0.0.1:5514", "tag": text}
    for fields in ({"config": {"Hostname": text}}, {"config": {"Domainname": text}},
                   {"ExtraHosts": [text + ":10.1.1.1"]}, {"DnsSearch": [text]}, {"DnsOptions": [text]},
                   {"Links": ["a:" + text]},
                   {"LogConfig": {"Type": "syslog", "Config": syslog}}):
        message = refusal(Container, lab, "no", start=False, **fields)
        assert message.startswith("400") and "line break" in message


def test_ranges_of_ports(lab):
    exposed = Container(lab, "exposed", config={"ExposedPorts": {"9091-9092/tcp": {}, "9092": {}}},
                        PublishAllPorts=True)
    ports = exposed.inspect()["NetworkSettings"]["Ports"]
    assert sorted(ports) == ["9091/tcp", "9092/tcp"]
    assert arrives(lab.outside, NODE, int(ports["9092/tcp"][0]["HostPort"]), exposed.netns, 9092)
    many = Container(lab, "many", PortBindings={f"{p}/tcp": [{"HostPort": str(p)}] for p in range(20000, 21500)})
    for address in NODE, NODE6:
        assert arrives(lab.outside, address, 21499, many.netns, 21499)


def test_links_are_checked_and_can_be_removed(lab):
    message = refusal(Container, lab, "app", start=False, Links=["nosuch"])
    assert message.startswith("400: could not get container for nosuch")
    Container(lab, "db")
    app = Container(lab, "app", Links=["db:first", "/db:/app/second"])
    lab.docker("rm", "--link", "/app/first")
    assert app.inspect()["HostConfig"]["Links"] == ["/db:/app/second"]
    assert app.sh("grep ' db$' /etc/hosts | cut -f2 | cut -d' ' -f1") == "second"
    assert refusal(lab.api, "DELETE", "/containers/app/first?link=1").startswith("404")
    assert "cannot remove the default link name" in refusal(lab.api, "DELETE", "/containers/app?link=1")


def test_stopped_container_can_leave_a_removed_network(lab):
    network(lab, "gone")
    c = Container(lab, "one", {"bridge": {}, "gone": {}}, start=False)
    lab.api("DELETE", "/networks/gone")
    c.connect("gone", "disconnect")
    c.do("start")
    assert list(c.inspect()["NetworkSettings"]["Networks"]) == ["bridge"]
