# SPDX-License-Identifier: Apache-2.0
"""The read-only socket of a manager (node 1) and a worker (node 2): what it serves, what it must not reveal, and
Traefik and Prometheus as its clients."""
import base64
import http.client
import json
import os
import pathlib
import re
import subprocess
import time

import pytest

from helpers.lab import UnixHTTP, make_lab, wait_for
from helpers.monitoring import Program
from helpers.third_party import tool

TOP = pathlib.Path(__file__).resolve().parents[2]
LABEL = "swarm.read-only-api"
PLANTED = "PLANTED"  # a part of every value that must not be served
SERVED = {"/_ping", "/version", "/info", "/events", "/problems", "/status", "/stacks/folders/{id}",
          *(f"/{kind}{rest}" for kind in ("stacks", "services", "tasks", "nodes", "networks")
            for rest in ("", "/{id}"))}
SERVE = f"echo {PLANTED}-log; mkdir /www; echo hello >/www/index.html; exec httpd -f -p 80 -h /www"


def socket_of(lab, node):
    return os.path.join(os.path.dirname(lab.sock(node)), "read-only.sock")


def ask(lab, node, path, method="GET"):
    """Returns the status and the body."""
    c = UnixHTTP(socket_of(lab, node), 60)
    try:
        c.request(method, path)
        r = c.getresponse()
        return r.status, r.read().decode()
    finally:
        c.close()


def get(lab, node, path):
    status, text = ask(lab, node, path)
    assert status == 200, text
    return json.loads(text)


def encoded(text):
    return base64.b64encode(text.encode()).decode()


def plant(lab):
    """Creates the service "web", which runs, and two whose tasks fail with errors that quote planted values."""
    refs = {}
    for kind in ("Secret", "Config"):
        name = f"{PLANTED}-{kind}"
        made = lab.api("POST", f"/{kind.lower()}s/create", {"Name": name, "Data": encoded(f"{PLANTED}-data")})
        refs[kind + "s"] = [{kind + "ID": made["ID"], kind + "Name": name,
                             "File": {"Name": name, "UID": "0", "GID": "0", "Mode": 0o444}}]
    lab.api("POST", "/networks/create", {"Name": "front", "Driver": "overlay", "Attachable": True})
    container = {"Image": "busybox:1", "StopSignal": "SIGKILL"}
    lab.create("web", networks=["front"], ports=[(8700, 80)], Placement={"Constraints": ["node.role==manager"]},
               LogDriver={"Name": "json-file", "Options": {"tag": f"{PLANTED}-tag"}},
               ContainerSpec={**container, **refs, "Command": ["sh", "-c"], "Args": [SERVE],
                              "Env": [f"A={PLANTED}-env"], "Hosts": [f"10.9.9.9 {PLANTED}-host"]})
    lab.update("web", lambda spec: spec.update(Labels={"removed": f"{PLANTED}-label"}))
    lab.update("web", lambda spec: spec.update(Labels={
        "traefik.enable": "true", "traefik.http.routers.web.rule": "Host(`web.test`)",
        "traefik.http.services.web.loadbalancer.server.port": "80", 'odd "},\n<b>': '\\"],\n</b>'}))
    once = {"RestartPolicy": {"Condition": "none"}, "Placement": {"Constraints": ["node.role==manager"]}}
    lab.create("sick", **once, ContainerSpec={
        **container, "Command": ["sleep", "100000"],
        "Healthcheck": {"Test": ["CMD-SHELL", f"echo {PLANTED}-probe; false"], "Interval": 10 ** 8, "Retries": 1}})
    lab.create("broken", **once, ContainerSpec={**container, "Command": [f"/{PLANTED}-command"]})
    lab.create("idle", replicas=0, ContainerSpec={**container, "Mounts": [{
        "Type": "volume", "Source": "share", "Target": "/share", "VolumeOptions": {"DriverConfig": {
            "Name": "local", "Options": {"type": "cifs", "device": "//none/share", "o": f"password={PLANTED}"}}}}]})
    lab.api("POST", "/stacks/shop/deploy", {"Base": 0, "Inputs": {"Files": [f"{PLANTED}.yml"]}, "Services": [{"Spec": {
        "Name": "shop_web", "Labels": {"com.docker.stack.namespace": "shop"},
        "TaskTemplate": {**once, "ContainerSpec": {**container, "Command": [f"/{PLANTED}-step"]}}}}]})
    wait_for("the failure of the stack", lambda: PLANTED in str(lab.api("GET", "/stacks/shop").get("Failure")), 60)
    lab.wait_running("web", 1)
    for name in ("sick", "broken"):
        wait_for(f"the error of {name}", lambda name=name: any(
            PLANTED in t["Status"].get("Err", "") for t in lab.tasks(name)), 60)


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    policy = tmp_path_factory.mktemp("readonly") / "policy.conf"  # there is no policy until a test writes it
    with pytest.MonkeyPatch.context() as m:
        m.setenv("SWARMD_POLICY", str(policy))
        lab = make_lab("readonly", 2, managers=1)
    try:
        lab.policy = policy
        lab.images("busybox", node=2)
        plant(lab)
        lab.worker = lab.api("GET", "/info", node=2)["Swarm"]["NodeID"]
        lab.refusals = [ask(lab, 2, path) for path in ("/services", "/events")]
        grant(lab, True)
        wait_for("the worker's access", lambda: ask(lab, 2, "/services")[0] == 200)
        yield lab
    finally:
        lab.down()


def grant(lab, on):
    """The node's own reports change its version, so the update may have to be repeated."""
    option = ("--label-add", f"{LABEL}=true") if on else ("--label-rm", LABEL)
    wait_for("the label", lambda: lab.docker("node", "update", *option, lab.worker, check=False).returncode == 0)


def routes_in_the_source():
    """The method and pattern of every struct http_route in swarmd and swarm-manager."""
    found = set()
    for file in (*TOP.glob("agent/**/*.c"), *TOP.glob("manager/**/*.c")):
        found.update(re.findall(r'"([A-Z]+|\*)",\s*"(/[^"]*)"', file.read_text()))
    assert len(found) > 130 and {("GET", "/swarm/unlockkey"), ("GET", "/secrets/{id}"), ("GET", "/plugins")} <= found
    return sorted(found)


@pytest.mark.parametrize("node", [1, 2], ids=["manager", "worker"])
def test_only_listed_routes_are_served_and_no_response_has_a_planted_value(lab, node):
    task, = lab.running("web")
    names = {"services": ["web", "sick", "broken", "idle"], "tasks": [t["ID"] for t in lab.api("GET", "/tasks")],
             "nodes": [n["ID"] for n in lab.nodes()], "networks": ["front", "ingress"], "stacks": ["shop"],
             "secrets": [f"{PLANTED}-Secret"], "configs": [f"{PLANTED}-Config"],
             "containers": [task["Status"]["ContainerStatus"]["ContainerID"]]}
    queries = {"/events": f"?since=0&until={int(time.time())}", "/services": "?status=true",
               "/services/{id}": "?insertDefaults=true", "/networks/{id}": "?verbose=true"}
    full = json.dumps([lab.api("GET", "/services"), lab.api("GET", "/tasks")])
    for what in ("env", "log", "tag", "host", "label", "probe", "command", "Secret", "Config"):
        assert f"{PLANTED}-{what}" in full
    forbidden = [PLANTED, encoded(f"{PLANTED}-data"), *lab.api("GET", "/swarm")["JoinTokens"].values()]
    served = set()
    for method, pattern in routes_in_the_source():
        for name in names.get(pattern.split("/")[1], ["x"]) if "{" in pattern else [""]:
            path = re.sub(r"\{.*?\}", name, pattern) + queries.get(pattern, "")
            for verb in ("GET", "POST", "PUT", "DELETE") if method == "*" else (method,):
                status, text = ask(lab, node, path, verb)
                assert not [word for word in forbidden if word in text], (verb, path, text)
                listed = verb in ("GET", "HEAD") and re.sub(r"\{.*?\}", "{id}", pattern) in SERVED
                if listed:
                    assert status == 200, (verb, path, text)
                    served.add(re.sub(r"\{.*?\}", "{id}", pattern))
                elif verb == "GET" and pattern.rsplit("/", 1)[0] + "/{id}" in SERVED:
                    assert status in (400, 404), (verb, path, text)  # its last segment is taken for a name
                else:
                    assert status == 403 or (status, path) == (404, "/"), (verb, path, text)
    assert served >= SERVED


def test_served_fields_have_the_values_of_the_full_api(lab):
    full, served = lab.service("web"), get(lab, 2, "/v1.44/services/web")
    assert served["Spec"]["Labels"] == full["Spec"]["Labels"] and served["Endpoint"] == full["Endpoint"]
    assert served["Spec"]["TaskTemplate"]["ContainerSpec"].keys() <= {"Image", "Labels"}
    assert get(lab, 2, "/info")["Swarm"]["NodeID"] == lab.worker
    for command, word in ((["service", "ls"], "1/1"), (["service", "ps", "web"], "node1"), (["node", "ls"], "*"),
                          (["service", "inspect", "--pretty", "web"], "8700"), (["network", "ls"], "front")):
        r = subprocess.run(["docker", *command], env=dict(os.environ, DOCKER_HOST="unix://" + socket_of(lab, 2)),
                           capture_output=True, text=True, timeout=60, check=False)
        assert r.returncode == 0 and word in r.stdout, r.stdout + r.stderr


def test_worker_is_refused_until_it_has_the_label(lab):
    for status, text in lab.refusals:
        assert status == 403 and f"swarm node update --label-add {LABEL}=true {lab.worker}" in text


def test_events_reach_a_worker_until_its_label_is_removed(lab):
    c = UnixHTTP(socket_of(lab, 2), 60)
    c.request("GET", '/events?filters={"type":["service","secret"]}')
    r = c.getresponse()
    try:
        assert r.status == 200
        lab.api("POST", "/secrets/create", {"Name": "later", "Data": encoded("x")})
        lab.update("idle", lambda spec: spec["TaskTemplate"]["ContainerSpec"].update(Image="busybox:2"))
        for _ in range(20):  # the leader may still be updating the other services
            event = json.loads(r.readline())
            assert event["Type"] == "service"
            if "image.new" in event["Actor"]["Attributes"]:
                break
        assert (event["Type"], event["Action"], event["scope"]) == ("service", "update", "swarm")
        assert event["Actor"]["Attributes"]["image.new"] == "busybox:2"
        grant(lab, False)
        with pytest.raises((http.client.IncompleteRead, ConnectionError)):
            r.read()
        assert ask(lab, 2, "/tasks")[0] == 403
    finally:
        c.close()
        grant(lab, True)


def test_prometheus_discovers_the_swarm_from_a_worker(lab, tmp_path):
    host = f"host: 'unix://{socket_of(lab, 2)}', refresh_interval: 1s"
    (tmp_path / "config.yml").write_text("scrape_configs:\n" + "".join(
        f"  - {{job_name: {role}, dockerswarm_sd_configs: [{{{host}, role: {role}}}]}}\n"
        for role in ("services", "tasks", "nodes")))
    program = Program(lab, tmp_path / "log", "prometheus", f"--config.file={tmp_path}/config.yml",
                      f"--storage.tsdb.path={tmp_path}/data", "--web.listen-address=127.0.0.1:9090",
                      pid=lab.pid("swarmd", 2))

    def found(label):
        return {(t["scrapePool"], t["discoveredLabels"].get("__meta_dockerswarm_" + label))
                for t in program.get(9090, "/api/v1/targets?state=active")["data"]["activeTargets"]}
    try:
        wait_for("the nodes", lambda: found("node_hostname") >= {("nodes", "node1"), ("nodes", "node2")}, 60)
        wait_for("the service", lambda: found("service_name") >= {("services", "web"), ("tasks", "web")}, 60)
        assert ("services", "front") in found("network_name")
    finally:
        program.end()


def test_traefik_runs_on_a_worker_with_a_policy_and_survives_a_restart_of_swarmd(lab):
    def page(name):
        return lab.client("curl", "-s", "--max-time", "3", "-H", f"Host: {name}", f"http://{lab.ip(2)}:8701/").stdout

    binds = {tool("traefik"): "/traefik", socket_of(lab, 2): "/var/run/docker.sock",
             **{path: path for path in ("/lib", "/lib64") if os.path.exists(path)}}  # it needs libc
    lab.policy.write_text("".join(f"bind-read-only = {source}\n" for source in binds))
    lab.create("proxy", networks=["front"], ports=[(8701, 80)], Placement={"Constraints": ["node.role==worker"]},
               ContainerSpec={
                   "Image": "busybox:1", "StopSignal": "SIGKILL",
                   "Mounts": [{"Type": "bind", "Source": str(source), "Target": target, "ReadOnly": True}
                              for source, target in binds.items()],
                   "Command": ["/traefik", "--entrypoints.web.address=:80", "--global.checknewversion=false",
                               "--global.sendanonymoususage=false", "--providers.providersthrottleduration=50ms",
                               "--providers.swarm.exposedbydefault=false", "--providers.swarm.network=front",
                               "--providers.swarm.refreshseconds=1"]})
    try:
        wait_for("the route", lambda: page("web.test") == "hello\n", 60)
        lab.run("kill", 2, "swarmd", "KILL")
        wait_for("swarmd to exit", lambda: lab.pid("swarmd", 2) is None)
        lab.run("start", 2)
        wait_for("the worker's access", lambda: ask(lab, 2, "/services")[0] == 200, 60)
        lab.update("web", lambda spec: spec["Labels"].update({"traefik.http.routers.web.rule": "Host(`new.test`)"}))
        wait_for("the new route", lambda: page("new.test") == "hello\n", 60)
        lab.create("full", Placement={"Constraints": ["node.role==worker"]}, RestartPolicy={"Condition": "none"},
                   ContainerSpec={"Image": "busybox:1", "Mounts": [
                       {"Type": "bind", "Source": lab.sock(2), "Target": "/swarm.sock", "ReadOnly": True}]})
        wait_for("the policy to refuse the main socket", lambda: any(
            "refused by this node's policy" in t["Status"].get("Err", "") for t in lab.tasks("full")), 60)
    finally:
        lab.policy.unlink()
        lab.docker("service", "rm", "proxy", "full", check=False)
