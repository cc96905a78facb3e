# SPDX-License-Identifier: Apache-2.0
"""Bridge and macvlan networks with the scope swarm, and config-only networks."""
import pytest

from helpers.lab import ApiError, make_lab, wait_for

RANGES = {1: "192.168.150.96", 2: "192.168.150.104"}


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("localnet", 2, managers=1, images=("web",))
    try:
        lab.images("web", node=2)
        yield lab
    finally:
        lab.down()


def refusal(lab, *args, node=1):
    r = lab.docker(*args, node=node, check=False)
    assert r.returncode != 0, r.stdout
    return r.stderr


def networks(lab, node):
    return sorted((n["Name"], n["Driver"], n["Scope"]) for n in lab.api("GET", "/networks", node=node)
                  if n["Name"] not in ("bridge", "host", "none", "ingress"))


def address(lab, container, network, node):
    return lab.api("GET", f"/containers/{container}/json", node=node)["NetworkSettings"]["Networks"][network][
        "IPAddress"]


def answers(lab, ip):
    return lab.client("curl", "-sf", "--max-time", "2", f"http://{ip}/").returncode == 0


def create_config(lab, node):
    lab.docker("network", "create", "--config-only", "--subnet", "192.168.150.0/24", "--ip-range",
               RANGES[node] + "/29", "-o", "parent=eth0", "lan-config", node=node)


def test_tasks_on_a_macvlan_network_get_the_settings_of_their_node(lab):
    create_config(lab, 1)
    lab.docker("network", "create", "-d", "macvlan", "--scope", "swarm", "--config-from", "lan-config", "lan")
    lab.docker("service", "create", "-d", "--name", "web", "--mode", "global", "--network", "lan",
               "--restart-delay", "200ms", "--stop-grace-period", "0s", "--no-resolve-image", "web:1")
    wait_for("node 2 rejects its task", lambda: any(
        'configuration network "lan-config" does not exist' in t["Status"].get("Err", "") for t in lab.tasks("web")))
    create_config(lab, 2)
    for task in lab.wait_running("web", 2):
        node = lab.number_of(task["NodeID"])
        assert address(lab, task["Status"]["ContainerStatus"]["ContainerID"], "lan", node) == RANGES[node]
        wait_for("the task answers", lambda node=node: answers(lab, RANGES[node]))
        assert networks(lab, node) == [("lan", "macvlan", "swarm"), ("lan-config", "null", "local")]
        assert lab.api("GET", "/networks/lan", node=node)["ConfigFrom"] == {"Network": "lan-config"}
        assert lab.api("GET", "/networks/lan?scope=swarm", node=node)["Scope"] == "swarm"
        with pytest.raises(ApiError, match="404"):
            lab.api("GET", "/networks/lan?scope=local", node=node)
    assert "is in use by service" in refusal(lab, "network", "rm", "lan")
    assert "is in use" in refusal(lab, "network", "rm", "lan-config", node=2)
    assert "not manually attachable" in refusal(lab, "run", "--rm", "--network", "lan", "web:1", "true", node=2)

    before = {t["ID"] for t in lab.running("web")}
    lab.run("kill", 2, "swarmd")
    wait_for("swarmd ends", lambda: not lab.pid("swarmd", 2))
    lab.run("start", 2)
    wait_for("the task is adopted", lambda: lab.api("GET", "/networks/lan", node=2)["Containers"])
    assert answers(lab, RANGES[2]) and {t["ID"] for t in lab.running("web")} == before

    lab.docker("service", "rm", "web")
    for node in RANGES:
        wait_for("the instance is removed", lambda node=node: lab.docker(
            "network", "rm", "lan-config", node=node, check=False).returncode == 0)
    assert lab.api("POST", "/networks/prune")["NetworksDeleted"] == ["lan"]
    assert networks(lab, 1) == networks(lab, 2) == []


def test_standalone_containers_and_tasks_share_an_attachable_bridge_network(lab):
    lab.docker("network", "create", "--scope", "swarm", "--attachable", "--subnet", "172.29.5.0/24", "site")
    lab.docker("run", "-d", "--name", "first", "--network", "site", "web:1", node=2)
    assert address(lab, "first", "site", 2) == "172.29.5.2"
    lab.docker("service", "create", "-d", "--name", "db", "--network", "name=site,alias=store", "-p", "8091:80",
               "--constraint", "node.hostname==node2", "--stop-grace-period", "0s", "--no-resolve-image", "web:1")
    lab.wait_running("db", 1)
    wait_for("the alias", lambda: "Hello" in lab.docker(
        "exec", "first", "timeout", "2", "wget", "-qO-", "http://store/", node=2, check=False).stdout)
    wait_for("the published port", lambda: lab.get(1, 8091))

    lab.docker("run", "-d", "--name", "later", "web:1")
    lab.docker("network", "connect", "site", "later")
    assert address(lab, "later", "site", 1) == "172.29.5.2"
    lab.docker("rm", "-f", "later")
    lab.docker("rm", "-f", "first", node=2)
    lab.docker("service", "rm", "db")
    wait_for("the instance is removed", lambda: networks(lab, 2) == [])
    lab.docker("network", "rm", "site")


def test_task_is_rejected_with_the_reason_why_its_network_cannot_be_created(lab):
    lab.docker("network", "create", "-d", "macvlan", "--scope", "swarm", "-o", "parent=absent0", "broken")
    lab.create("broken", image="web:1", networks=["broken"], RestartPolicy={"Condition": "none"})
    wait_for("the reason", lambda: any("absent0" in t["Status"].get("Err", "") for t in lab.tasks("broken")))
    lab.docker("service", "rm", "broken")
    lab.docker("network", "rm", "broken")


def test_local_network_copies_a_config_only_network(lab):
    create = ("network", "create")
    lab.docker(*create, "--config-only", "--subnet", "172.29.6.0/24", "--label", "a=b", "settings")
    assert lab.api("GET", "/networks/settings")["ConfigOnly"] is True
    assert "configuration-only" in refusal(lab, "run", "--rm", "--network", "settings", "web:1", "true")
    assert "already exists" in refusal(lab, *create, "settings")
    assert "network specific fields" in refusal(lab, *create, "--config-only", "--internal", "x")
    assert "does not exist" in refusal(lab, *create, "--config-from", "absent", "x")
    for scope in ("local", "swarm"):
        assert "advertise_addr_ms=100 is not supported" in refusal(
            lab, *create, "--scope", scope, "-o", "com.docker.network.advertise_addr_ms=100", "x")
        assert "user specified configurations" in refusal(
            lab, *create, "--scope", scope, "--config-from", "settings", "--subnet", "172.29.7.0/24", "x")
    lab.docker(*create, "--config-from", "settings", "copy")
    copy = lab.api("GET", "/networks/copy")
    assert (copy["Driver"], copy["IPAM"]["Config"][0]["Subnet"], copy["Labels"]) == (
        "bridge", "172.29.6.0/24", {"a": "b"})
    assert lab.api("POST", "/networks/prune")["NetworksDeleted"] == ["copy"]
    lab.docker("network", "rm", "settings")
