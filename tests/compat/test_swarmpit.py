# SPDX-License-Identifier: Apache-2.0
"""The API calls of swarmpit (swarmpit/swarmpit, src/clj/swarmpit/docker/engine). It sends filters as lists, and null
for every form field that was left empty."""
import json
import re
import urllib.parse

import pytest

from helpers.lab import ApiError, make_lab, wait_for

STACK = {"com.docker.stack.namespace": "pit"}


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("swarmpit", 1)
    yield lab
    lab.down()


def listed(lab, kind, **filters):
    query = json.dumps({name.replace("_", "-"): [value] for name, value in filters.items()})
    return lab.api("GET", f"/{kind}?filters=" + urllib.parse.quote(query))


def form(forced=None):
    change = {"Parallelism": 1, "Delay": 0, "Order": "stop-first", "FailureAction": "pause"}
    no_limit = {"NanoCPUs": None, "MemoryBytes": 0}
    port = {"Protocol": "tcp", "PublishMode": None, "PublishedPort": 88, "TargetPort": 80}
    mount = {"Type": "volume", "Source": "data", "Target": "/data", "ReadOnly": False, "VolumeOptions": None}
    container = {"Image": "busybox:1", "Labels": STACK, "Mounts": [mount], "Secrets": [], "Configs": None, "Env": [],
                 "Args": ["sh", "-c", "trap exit TERM; echo two words; sleep 1000 & wait"]}
    return {"Name": "app", "Labels": STACK, "Mode": {"Replicated": {"Replicas": 1}}, "UpdateConfig": change,
            "RollbackConfig": change, "EndpointSpec": {"Ports": [port]},
            "TaskTemplate": {"ContainerSpec": container, "LogDriver": {"Name": "json-file", "Options": {}},
                             "Resources": {"Limits": no_limit, "Reservations": no_limit}, "ForceUpdate": forced,
                             "RestartPolicy": {"Condition": "any", "Delay": 5 * 10**9, "MaxAttempts": 0},
                             "Placement": {"Constraints": []}, "Networks": [{"Target": "net", "Aliases": None}]}}


def test_service_is_created_listed_and_redeployed(lab):
    lab.api("POST", "/networks/create", {"Name": "net", "Driver": "overlay", "Internal": None, "IPAM": None})
    lab.api("POST", "/volumes/create", {"Name": "data", "Driver": "local", "DriverOpts": {}, "Labels": None})
    made = lab.api("POST", "/services/create", form())["ID"]
    task, = lab.wait_running(made, 1)
    service, = listed(lab, "services", label="com.docker.stack.namespace=pit")
    assert service["Endpoint"]["Ports"][0]["PublishedPort"] == 88
    assert lab.api("GET", "/networks/" + service["Spec"]["TaskTemplate"]["Networks"][0]["Target"])["Name"] == "net"
    for by in ({"node": task["NodeID"], "desired_state": "running"}, {"label": "com.docker.stack.namespace=pit"}):
        assert [t["ID"] for t in listed(lab, "tasks", **by)] == [task["ID"]]
    # swarmpit does not demultiplex the stream. It searches each line for the timestamp and the task.
    logs = f"/services/{made}/logs?details=true&stdout=true&stderr=true&timestamps=true&tail=2000"
    time, details, line = wait_for("its line", lambda: lab.api("GET", logs)).decode("latin-1").split(" ", 2)
    assert re.search(r"20\d\d[-.:TZ\d]+$", time) and line == "two words\n"
    assert "com.docker.swarm.task.id=" + task["ID"] in details
    lab.update(made, lambda spec: spec.update(form(forced=1)))
    wait_for("a new task", lambda: [t for t in lab.running(made) if t["ID"] != task["ID"]])
    lab.api("DELETE", "/services/" + made)


@pytest.mark.parametrize("kind", ["secrets", "configs"])
def test_data_that_is_not_base64_gets_the_error_swarmpit_expects(lab, kind):
    with pytest.raises(ApiError, match="illegal base64 data"):
        lab.api("POST", f"/{kind}/create", {"Name": "typed", "Data": "a text!"})
    made = lab.api("POST", f"/{kind}/create", {"Name": "typed", "Data": "YSB0ZXh0IQ=="})["ID"]
    assert lab.api("GET", f"/{kind}/{made}")["Spec"]["Name"] == "typed" and listed(lab, kind, label="other") == []


def test_a_node_is_edited(lab):
    spec = {"Name": "node1", "Role": "manager", "Availability": "active", "Labels": {"zone": "a"}}

    def saved():
        node, = lab.nodes()
        lab.api("POST", f"/nodes/{node['ID']}/update?version={node['Version']['Index']}", spec)
        return lab.nodes()[0]
    node = wait_for("the change", saved)
    assert node["Spec"] == spec and node["ManagerStatus"]["Leader"]
    assert {"Network", "Volume", "Log"} <= {p["Type"] for p in node["Description"]["Engine"]["Plugins"]}
