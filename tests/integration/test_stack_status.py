# SPDX-License-Identifier: Apache-2.0
"""Status, events, alerts, metrics and the audit log of a stack that is deployed through a follower."""
import contextlib
import http.client
import json
import time

import pytest

from helpers.cli import swarm
from helpers.inside import Netns
from helpers.lab import UnixHTTP, make_lab, wait_for
from helpers.webhooks import HOST, serve

pytestmark = pytest.mark.slow

METRICS_PORT = 9323
SLEEP = ["sleep", "100000"]
CRASH = ["sh", "-c", "exit 3"]


@pytest.fixture(scope="module")
def lab():
    with pytest.MonkeyPatch.context() as m:
        m.setenv("SWARMD_METRICS_ADDR", f"0.0.0.0:{METRICS_PORT}")
        lab = make_lab("stackstatus", 2, managers=2)
    yield lab
    lab.down()


def test_stack_is_known_as_failed_deploying_withdrawn_and_modified(lab):
    def deploy(command, base, query=""):
        spec = {"Name": "shop_web", "Labels": {"com.docker.stack.namespace": "shop"}, "Mode": {"Replicated": {}},
                "UpdateConfig": {"Parallelism": 1, "Monitor": 3 * 10 ** 9}, "TaskTemplate": {
                    "ContainerSpec": {"Image": "busybox:1", "Command": command, "StopSignal": "SIGKILL"},
                    "RestartPolicy": {"Delay": 10 ** 8}}}
        body = {"Base": base, "Project": True, "Patience": 60 * 10 ** 9, "Services": [{"Spec": spec}]}
        plan = lab.api("POST", "/stacks/shop/deploy" + query, body, node=2)
        assert not plan.get("Refusals"), plan
        return plan.get("Serial")

    def watch(serial):
        with contextlib.closing(UnixHTTP(lab.sock(2), 60)) as c:
            c.request("GET", f"/stacks/shop/watch?serial={serial}")
            return [line for line in map(json.loads, c.getresponse()) if line]

    def status():
        """The test's machine may have problems of its own, so the exit status says nothing."""
        return " ".join(swarm(lab, "status", "--all", node=2, check=False).stdout.split())

    def metrics():
        with contextlib.closing(http.client.HTTPConnection(lab.ip(1), METRICS_PORT, timeout=30)) as c:
            with Netns(name=f"swl-{lab.name}-1"):
                c.connect()
            c.request("GET", "/metrics")
            return c.getresponse().read().decode()

    began = int(time.time())
    with serve(lab, 9001) as server:
        swarm(lab, "alert", "add", "hook", f"http://{HOST}:9001/json")
        last = watch(deploy(CRASH, 0))[-1]
        assert (last["State"], last["Failure"]["Service"]) == ("failed", "shop_web")
        said = status()
        assert "shop revision 1 has failed" in said and "Stack shop has failed" in said
        assert "deploy again" in said and "$ swarm stack history shop" in said
        assert 'swarm_stack_state{stack="shop",state="failed"} 1' in metrics()
        wait_for("the alert", lambda: any("stack-failed" in r.body for r in server.requests), 90)

    deploy(SLEEP, 1, "?dry-run=1")
    serial = deploy(SLEEP, 1)
    assert "shop deploying revision 2" in status()
    for _ in range(2):  # the second one begins after the result
        lines = watch(serial)
        assert {"Service": "shop_web", "State": "ready", "Text": "1 of 1 tasks running"} in lines
        assert lines[-1] == {"State": "done", "Revision": 2}
    assert "Stacks 1 as specified" in status()

    assert watch(deploy(CRASH, 2))[-1]["State"] == "withdrawn"
    assert "shop the last deploy was withdrawn; back on revision 2" in status()
    assert not [p for p in lab.api("GET", "/problems")["Problems"] if p.get("Stack") == "shop"]
    swarm(lab, "service", "update", "--detach", "--env-add", "A=1", "shop_web")
    assert "modified by hand: shop_web" in status()
    assert 'swarm_stack_modified_services{stack="shop"} 1' in metrics()

    events = swarm(lab, "events", "--since", began, "--until", "0s", "--filter", "stack=shop", "--filter", "type=stack",
                   "--format", "{{.Action}} {{.Actor.Attributes.revision}}", node=2).stdout
    assert events.splitlines() == ["deploy 1", "failed 1", "deploy 2", "done 2", "deploy 3", "withdrawing 3",
                                   "withdrawn 3"]
    body = {"Base": 3, "Services": [{"Spec": {"Name": "shop_no image"}}]}
    assert lab.api("POST", "/stacks/shop/deploy", body, node=2)["Refusals"]
    logged = [line for line in lab.api("GET", "/audit", node=2) if line["Path"].startswith("/stacks/")]
    assert [(line["Path"], line["Name"]) for line in logged] == [("/stacks/shop/deploy", "shop")] * 4
    assert [line["Result"] for line in logged] == ["failed", "ok", "ok", "ok"]  # newest first
