# SPDX-License-Identifier: Apache-2.0
"""Responses that are streamed from the leader through a follower and its swarmd, and reads at a follower when
the leader is cut off."""
import base64

import pytest

from helpers.lab import UnixHTTP, make_lab, wait_for

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("lists", 3, managers=3, images=())
    yield lab
    lab.down()


def follower(lab):
    return wait_for("a leader", lab.leader, 60) % 3 + 1


def test_list_above_16_mib_passes_a_follower(lab):
    data = base64.b64encode(b"x" * 900_000).decode()
    for i in range(15):
        lab.api("POST", "/configs/create", {"Name": f"large{i}", "Data": data})
    configs = lab.api("GET", "/configs", node=follower(lab))
    assert [c["Spec"]["Name"] for c in configs] == [f"large{i}" for i in range(15)]
    assert all(c["Spec"]["Data"] == data for c in configs)


def test_long_network_responses_include_the_local_part(lab):
    labels = {f"label{i}": "x" * 1000 for i in range(80)}
    names = [f"net{i}" for i in range(8)]
    for name in names:
        lab.api("POST", "/networks/create", {"Name": name, "Driver": "overlay", "Labels": labels})
    node = follower(lab)
    assert sorted(n["Name"] for n in lab.api("GET", "/networks", node=node)) == sorted(
        ["bridge", "host", "none", "ingress", *names])
    assert lab.api("GET", "/networks/net0", node=node)["Labels"] == labels
    verbose = lab.api("GET", "/networks/net0?verbose=true", node=node)
    assert verbose["Labels"] == labels and verbose["Services"] == {}


def test_network_prune_reads_a_list_above_16_mib(lab):
    labels = {"large": "", **{f"label{i}": "x" * 1000 for i in range(200)}}
    names = [f"large{i}" for i in range(90)]
    for name in names:
        lab.api("POST", "/networks/create", {"Name": name, "Driver": "overlay", "Labels": labels})
    lab.api("POST", "/networks/create", {"Name": "kept", "Driver": "overlay"})
    out = lab.docker("network", "prune", "-f", "--filter", "label=large", node=follower(lab)).stdout
    assert sorted(out.split()[2:]) == sorted(names)
    lab.api("DELETE", "/networks/kept")


def test_only_marked_answers_come_from_a_manager_that_is_cut_off(lab):
    def get(node, path):
        c = UnixHTTP(lab.sock(node), 30)
        try:
            c.request("GET", path)
            r = c.getresponse()
            return r.status, r.headers.get("Warning", "")
        finally:
            c.close()

    leader = wait_for("a leader", lab.leader, 60)
    lab.run("partition", leader)
    try:
        status, warning = get(leader, "/networks")
        assert status == 200 and warning != ""
        wait_for("a confirmed answer", lambda: get(leader % 3 + 1, "/networks") == (200, ""), 60)
    finally:
        lab.run("heal")
