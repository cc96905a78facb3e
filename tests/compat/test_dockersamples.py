# SPDX-License-Identifier: Apache-2.0
"""dockersamples/visualizer reads the lists of nodes, tasks and services, and fails on the first missing field."""
import json
import re

import pytest

from helpers.lab import make_lab
from helpers.monitoring import moment, stream


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("dockersamples", 1)
    try:
        lab.create("many", replicas=2)
        lab.create("never", Placement={"Constraints": ["node.labels.no == where"]})
        lab.wait_running("many", 2)
        yield lab
    finally:
        lab.down()


def test_visualizer_finds_the_running_tasks(lab):
    nodes, tasks, services = (json.load(stream(lab, path)) for path in ("/nodes", "/tasks", "/services"))
    for node in nodes:
        about = node["Description"]
        assert node["Status"]["State"] == "ready" and node["Spec"]["Role"] == "manager"
        assert about["Hostname"] and about["Resources"]["MemoryBytes"] > 0 and set(about["Platform"]) == {
            "Architecture", "OS"}
    shown = []
    for task in tasks:
        service, = (s for s in services if s["ID"] == task["ServiceID"])
        if task["DesiredState"] == "running" and task.get("NodeID") in [n["ID"] for n in nodes]:
            assert re.search(r"([^/]+?)(:([^/]+))?$", task["Spec"]["ContainerSpec"]["Image"])[0] == "busybox:1"
            assert task["Status"]["ContainerStatus"]["ContainerID"] and moment(task["UpdatedAt"]) > 0
            shown.append((service["Spec"]["Name"], task["Status"]["State"]))
    assert shown == [("many", "running")] * 2
