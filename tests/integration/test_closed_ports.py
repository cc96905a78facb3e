# SPDX-License-Identifier: Apache-2.0
"""Which ports without an address are public: not those of databases, and none behind a node's firewall."""
import os
import socket

import pytest

from helpers.cli import swarm
from helpers.inside import Netns
from helpers.lab import make_lab, wait_for

QUICK = ("-d", "--stop-grace-period", "0s", "--no-resolve-image")
ON_NODE2 = ("--constraint", "node.hostname==node2")
IP6 = "fd00:78::"
PROJECT = """
services:
  web:
    image: web:1
    stop_grace_period: 0s
    command: [sh, -c, "echo Hello >/index.html && exec httpd -f -h / -p %d"]
    ports: ["%s"]
    deploy: {update_config: {monitor: 1ms}, labels: [%s]}
"""
# /etc and /run are private, and ufw neither loads modules nor sets sysctls.
UFW = """
mount -t overlay overlay -o lowerdir=/etc,upperdir=$0/upper,workdir=$0/work /etc
mount -t tmpfs tmpfs /run
sed -i '/^IPT_SYSCTL=/d; /^IPT_MODULES=/d' /etc/default/ufw
exec ufw "$@"
"""


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("closed", 2, managers=1, images=("web",))
    try:
        lab.images("web", node=2)
        for node in (1, 2):
            lab.run("exec", node, "--", "ip", "addr", "add", f"{IP6}{node}/64", "dev", "eth0", "nodad")
        lab.run("client", "--", "ip", "addr", "add", f"{IP6}99/64", "dev", "eth0", "nodad")
        yield lab
    finally:
        lab.down()


@pytest.fixture
def ufw(lab):
    """Runs the real ufw in the namespaces of node2."""
    folder = f"/run/swarm-lab/{lab.name}/ufw"
    for name in ("upper", "work"):
        os.makedirs(f"{folder}/{name}", exist_ok=True)

    def run(*args):
        return lab.run("exec", 2, "--", "unshare", "--mount", "sh", "-ec", UFW, folder, *args)
    yield run
    run("disable")


def server(port):
    return "web:1", "sh", "-c", f"echo Hello >/index.html && exec httpd -f -h / -p {port}"


def answers(lab, place, host, port):
    return "Hello" in lab.run(*place, "--", "curl", "-sg", "--noproxy", "*", "--connect-timeout", "0.5", "--max-time",
                              "5", f"http://{host}:{port}/", check=False)


def outside(lab, node, port):
    """Whether the port answers another machine over IPv4, and over IPv6."""
    return [answers(lab, ["client"], host, port) for host in (lab.ip(node), f"[{IP6}{node}]")]


def wait_open(lab, node, port):
    wait_for(f"port {port} of node{node}", lambda: all(outside(lab, node, port)))


def wait_loopback(lab, node, port):
    wait_for(f"port {port}", lambda: all(answers(lab, ["exec", node], host, port) for host in ("127.0.0.1", "[::1]")))


def deploy(lab, folder, target, port, label="", *options, check=True):
    (folder / "compose.yaml").write_text(PROJECT % (target, port, label))
    r = swarm(lab, "deploy", "-f", str(folder / "compose.yaml"), *options, "shop", check=check)
    return r.stdout + r.stderr


def firewall(lab):
    return lab.api("GET", "/nodes/node2")["Description"].get("Firewall")


def test_ordinary_port_is_public_without_a_firewall(lab):
    created = lab.docker("service", "create", *QUICK, "--name", "plain", "-p", "8080:80", *server(80))
    assert "host-ip" not in created.stderr
    for node in (1, 2):
        wait_open(lab, node, 8080)
    lab.docker("service", "rm", "plain")


def test_database_port_of_dockers_client_is_on_loopback(lab):
    created = lab.docker("service", "create", *QUICK, *ON_NODE2, "--name", "db", "-p", "16379:6379", "-p", "6379",
                         "-p", "mode=host,published=26379,target=6379", *server(6379))
    assert "swarm.host-ip.16379=*" in created.stderr and "0.0.0.0::6379" in created.stderr
    lab.wait_running("db", 1)
    lab.docker("service", "update", "-d", "--label-add", "a=b", "db")
    for node, port in ((1, 16379), (1, 30000), (2, 26379)):
        wait_loopback(lab, node, port)
        assert not any(outside(lab, node, port))
    assert "127.0.0.1:16379->6379/tcp" in swarm(lab, "service", "ls").stdout

    lab.docker("service", "update", "-d", "--label-add", "swarm.host-ip.16379=*", "db")
    wait_open(lab, 1, 16379)
    lab.docker("service", "update", "-d", "--label-rm", "swarm.host-ip.16379", "db")
    wait_for("the port closes", lambda: not any(outside(lab, 1, 16379)))
    swarm(lab, "service", "update", "-d", "--publish-add", "0.0.0.0:16379:6379", "db")
    wait_for("the port opens", lambda: outside(lab, 1, 16379)[0])
    lab.docker("service", "rm", "db")


def test_deploy_says_where_a_database_port_is(lab, tmp_path):
    for options in (["--dry-run"], []):
        said = deploy(lab, tmp_path, 5432, "5432:5432", "", *options)
        assert "127.0.0.1 only" in said and "becomes public" not in said
    said = deploy(lab, tmp_path, 5432, "5432:5432")
    assert "No changes" in said and "127.0.0.1" not in said
    assert "becomes public" in deploy(lab, tmp_path, 5432, "0.0.0.0:5432:5432")
    wait_for("the port opens", lambda: outside(lab, 2, 5432)[0])
    assert "127.0.0.1 only" in deploy(lab, tmp_path, 5432, "5432:5432")
    wait_for("the port closes", lambda: not any(outside(lab, 2, 5432)))
    swarm(lab, "stack", "rm", "shop")


def test_second_port_of_a_database_is_on_loopback(lab, tmp_path):
    said = deploy(lab, tmp_path, 15672, '5672:5672", "15672:15672')
    assert "port 15672 (same service as AMQP) is published on 127.0.0.1 only" in said and "becomes public" not in said
    wait_loopback(lab, 2, 15672)
    assert not any(outside(lab, 2, 15672))
    swarm(lab, "service", "update", "-d", "--publish-rm", "5672", "shop_web")
    wait_for("the update", lambda: "5672->5672" not in swarm(lab, "service", "ls").stdout)
    assert not any(outside(lab, 2, 15672))
    assert "Port 15672 becomes public" in deploy(lab, tmp_path, 15672, "15672:15672")
    wait_open(lab, 2, 15672)
    swarm(lab, "stack", "rm", "shop")


def test_port_that_bypasses_the_restriction_of_a_route_is_refused(lab, tmp_path):
    route = '"swarm.route=shop.test,allow=192.0.2.0/24"'
    for options in (["--dry-run"], []):
        said = deploy(lab, tmp_path, 80, "8085:80", route, *options, check=False)
        assert "port 8085 bypasses the option allow" in said
    refused = lab.docker("service", "create", *QUICK, "-l", route[1:-1], "-p", "8085:80", *server(80), check=False)
    assert "swarm.host-ip.8085=127.0.0.1" in refused.stderr and lab.api("GET", "/services") == []
    deploy(lab, tmp_path, 80, "8085:80", route + ', "swarm.host-ip.8085=127.0.0.1"', "--detach")
    wait_for("the port", lambda: answers(lab, ["exec", 2], "127.0.0.1", 8085))
    assert not any(outside(lab, 2, 8085))
    swarm(lab, "stack", "rm", "shop")


def test_ufw_closes_a_port_until_it_is_opened(lab, ufw, tmp_path):
    swarm(lab, "service", "create", *QUICK, *ON_NODE2, "--name", "early", "-p", "8081:80", "-p", "0.0.0.0:8082:80",
          "-p", "mode=host,published=8083,target=80", *server(80))
    wait_open(lab, 2, 8081)
    wait_open(lab, 2, 8083)
    ufw("allow", "2377,7946/tcp")
    ufw("allow", "4789/udp")
    ufw("--force", "enable")
    wait_for("the node's report", lambda: firewall(lab) == "ufw")
    assert outside(lab, 2, 8081) == outside(lab, 2, 8083) == [False, False]
    assert outside(lab, 2, 8082)[0] and all(outside(lab, 1, 8081))
    wait_loopback(lab, 2, 8081)
    for port in (8081, 8083):
        assert answers(lab, ["exec", 2], lab.ip(2), port)
        fetched = lab.docker("run", "--rm", "web:1", "wget", "-qO-", f"http://{lab.ip(2)}:{port}/", node=2)
        assert "Hello" in fetched.stdout
    wait_for("the problem", lambda: "swarm.host-ip.8081=*" in swarm(lab, "status", check=False).stdout)
    lab.docker("service", "rm", "early")

    said = deploy(lab, tmp_path, 80, "8084:80")
    assert "every node without a firewall" in said and "swarm.host-ip.8084=*" in said
    assert "8084" not in deploy(lab, tmp_path, 80, "8084:80")
    assert "swarm.host-ip.8084=*" in deploy(lab, tmp_path, 80, "8084:80", "", "--dry-run")
    wait_for("the problem", lambda: "swarm.host-ip.8084=*" in swarm(lab, "status", check=False).stdout)
    wait_open(lab, 1, 8084)
    ufw("reload")
    assert not any(outside(lab, 2, 8084))
    task = lab.running("shop_web")[0]["ID"]
    assert "closed" not in deploy(lab, tmp_path, 80, "8084:80", '"swarm.host-ip.8084=*"')
    wait_open(lab, 2, 8084)
    assert [t["ID"] for t in lab.running("shop_web")] == [task]
    wait_for("the problem ends", lambda: "firewall" not in swarm(lab, "status", check=False).stdout)
    swarm(lab, "stack", "rm", "shop")

    swarm(lab, "https", "enable")
    wait_for("the proxy", lambda: lab.get(2, 80, seconds=1) is not None)
    with Netns(name=f"swl-{lab.name}-client"):
        socket.create_connection((lab.ip(2), 443), 10).close()
    found = lab.api("GET", "/problems")
    assert [p for p in found["Problems"] + found["Pending"] if p["Kind"].startswith("port-")] == []
    swarm(lab, "https", "disable")
