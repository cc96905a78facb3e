# SPDX-License-Identifier: Apache-2.0
"""All nodes get other addresses during a power failure."""
from typing import Iterator

import pytest

from helpers.lab import ApiError, Lab, make_lab, wait_for

pytestmark = pytest.mark.slow


@pytest.fixture
def lab(request: pytest.FixtureRequest) -> Iterator[Lab]:
    """The parameter is the number of managers. A web server runs on the only worker."""
    lab = make_lab("renum", request.param + 1, managers=request.param)
    try:
        lab.create("web", command=("httpd", "-f"), ports=[(8200, 80)], Placement={"Constraints": ["node.role==worker"]})
        lab.wait_running("web", 1)
        yield lab
    finally:
        lab.down()


def renumber(lab: Lab, hosts: list[int]) -> None:
    for node, host in enumerate(hosts, 1):
        lab.run("kill", node, "all")
        lab.run("exec", node, "--", "sh", "-ec", f"ip -4 addr flush dev eth0; ip addr add {lab.ip(host)}/24 dev eth0")
    for node in range(1, len(hosts) + 1):
        lab.run("start", node)


def check_recovery(lab: Lab, hosts: list[int]) -> None:
    expected = {f"node{node}": lab.ip(host) for node, host in enumerate(hosts, 1)}
    wait_for("all nodes at their new addresses", lambda: expected == {
        n["Description"]["Hostname"]: n["Status"]["Addr"] for n in lab.nodes() if n["Status"]["State"] == "ready"}, 60)
    wait_for("the routing mesh", lambda: all(lab.get(host, 8200) is not None for host in hosts), 60)


@pytest.mark.parametrize("lab, hosts", [(2, [2, 1, 3]), (1, [2, 1])], ids=["managers", "worker"], indirect=["lab"])
def test_nodes_that_exchange_addresses_find_each_other(lab: Lab, hosts: list[int]) -> None:
    renumber(lab, hosts)
    check_recovery(lab, hosts)


@pytest.mark.parametrize("lab", [3], indirect=True)
def test_join_gives_managers_the_new_address_of_another(lab: Lab) -> None:
    renumber(lab, [11, 12, 13, 14])
    with pytest.raises(ApiError, match="no manager of that swarm answers"):
        lab.api("POST", "/swarm/join", {"RemoteAddrs": [lab.ip(14)]}, node=2)
    assert lab.api("GET", "/info", node=2)["Swarm"]["Managers"] == 3
    for node in (2, 3, 4):
        lab.api("POST", "/swarm/join", {"RemoteAddrs": [lab.ip(11)]}, node=node)
    check_recovery(lab, [11, 12, 13, 14])
