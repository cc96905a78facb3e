# SPDX-License-Identifier: Apache-2.0
"""Prometheus discovers and scrapes a cluster with the files of deploy/examples/monitoring."""
import contextlib
import http.client
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import urllib.parse

import pytest

from helpers.certificates import authority, certificate
from helpers.cli import SWARM
from helpers.inside import Netns
from helpers.lab import Lab, UnixHTTP, wait_for
from helpers.monitoring import Program
from helpers.own_names import TOP

EXAMPLE = pathlib.Path(TOP, "deploy/examples/monitoring")
PORT = 9323
NODES = (1, 2, 3)  # two managers and a worker
STACK = 'a"} 1\nup 0 <b>\\é'
SECRET = "value-of-a-variable"
METRIC = re.compile(r"\b(?:swarm|engine_daemon|process)_[a-z_]+")


@pytest.fixture(scope="module")
def certs(tmp_path_factory):
    """tlscacert has two CAs, of which the second expires first."""
    top = tmp_path_factory.mktemp("tls")
    cas = authority(top / "ca", "ours", days=400), authority(top / "old", "old", days=300)
    authority(top / "readers", "readers", days=200)
    certificate(cas[0], top / "server", "node", days=100, addresses=["127.0.0.1"])
    (top / "cas.pem").write_text("".join((ca / "ca.pem").read_text() for ca in cas))
    return top


@pytest.fixture(scope="module")
def lab(certs):
    lab = Lab("metrics")
    lab.env.update(SWARMD_HOST="tcp://127.0.0.1:2376", SWARMD_TLSVERIFY="true", SWARMD_TLSCACERT=f"{certs}/cas.pem",
                   SWARMD_TLSCERT=f"{certs}/server/cert.pem", SWARMD_TLSKEY=f"{certs}/server/key.pem",
                   SWARMD_TLSCACERT_READ_ONLY=f"{certs}/readers/ca.pem")
    lab.env["SWARMD_METRICS_ADDR"] = f":{PORT}"
    try:
        lab.up(3, 2)
        lab.images("busybox")
        lab.docker("network", "create", "-d", "overlay", "inner")
        labels = {"com.docker.stack.namespace": STACK, "other": SECRET}
        lab.api("POST", "/services/create", {"Name": "web", "Labels": labels, "Mode": {"Global": {}}, "TaskTemplate": {
            "ContainerSpec": {"Image": "busybox:1", "Command": ["sh", "-c", f"exec sleep 100000 # {SECRET}"],
                              "Env": [f"PASSWORD={SECRET}"], "Labels": labels, "Hosts": ["host-gateway manager"]},
            "Networks": [{"Target": "inner"}],
            "Resources": {"Limits": {"NanoCPUs": 500_000_000, "MemoryBytes": 64 << 20, "Pids": 50}}}})
        lab.wait_running("web", 3, timeout=90)
        yield lab
    finally:
        lab.down()


def connect(lab, node):
    with Netns(name=f"swl-{lab.name}-1"):
        return socket.create_connection((lab.ip(node), PORT), timeout=30)


def get(lab, node, path="/metrics", method="GET"):
    with contextlib.closing(http.client.HTTPConnection("node")) as c:
        c.sock = connect(lab, node)
        c.request(method, path)
        r = c.getresponse()
        return r.status, r.read().decode()


def scrape(lab, node, *wanted):
    """Waits for a scrape that has all the wanted pieces of text, and returns it."""
    def check():
        status, text = get(lab, node)
        return status == 200 and all(piece in text for piece in wanted) and text
    return wait_for(f"{wanted} on node {node}", check, 60, 0.2)


def scrape_leader(lab, *wanted):
    def check():
        texts = (get(lab, node)[1] for node in (1, 2))
        return next((t for t in texts if all(p in t for p in ("\nswarm_manager_leader 1\n", *wanted))), None)
    return wait_for(f"{wanted} on the leader", check, 60, 0.2)


@pytest.fixture(scope="module")
def scrapes(lab):
    wanted = ("\nswarm_container_pids{", "\nswarm_overlay_peer_path{")
    return [scrape_leader(lab), *(scrape(lab, node, *wanted) for node in NODES)]


@pytest.fixture(scope="module")
def query(lab, tmp_path_factory):
    folder = tmp_path_factory.mktemp("prometheus")
    shutil.copy(EXAMPLE / "rules.yml", folder)
    config = (EXAMPLE / "prometheus.yml").read_text()
    (folder / "config.yml").write_text(config.replace("//manager:", f"//{lab.ip(2)}:").replace("15s", "2s"))
    program = Program(lab, folder / "log", "prometheus", f"--config.file={folder}/config.yml",
                      f"--storage.tsdb.path={folder}/data", "--web.listen-address=127.0.0.1:9090")

    def query(expr, label=""):
        answer = program.get(9090, "/api/v1/query?query=" + urllib.parse.quote(expr))
        assert answer["status"] == "success", (expr, answer)
        return {r["metric"].get(label): float(r["value"][1]) for r in answer["data"]["result"]}
    try:
        yield query
    finally:
        program.end()


def dashboard_queries():
    panels = json.loads((EXAMPLE / "dashboard.json").read_text())["panels"]
    return [t["expr"].replace("$service", ".+").replace("$__rate_interval", "1m") for p in panels for t in p["targets"]]


def promtool(*args, text=""):
    r = subprocess.run(["promtool", *args], input=text, text=True, capture_output=True, timeout=60, cwd=EXAMPLE)
    assert r.returncode == 0, r.stdout + r.stderr


def test_rules_pass_their_tests():
    promtool("check", "config", "prometheus.yml")
    promtool("test", "rules", "rules_test.yml")
    rules = set(re.findall(r"alert: (\w+)", (EXAMPLE / "rules.yml").read_text()))
    assert rules == set(re.findall(r"alertname: (\w+)", (EXAMPLE / "rules_test.yml").read_text()))


def test_stack_file_is_valid():
    r = subprocess.run([SWARM, "-H", f"unix://{EXAMPLE}/no-daemon", "stack", "config", "-c", EXAMPLE / "stack.yml"],
                       text=True, capture_output=True, timeout=30)
    assert (r.returncode, r.stderr) == (0, "") and "host-gateway" in r.stdout


def test_promtool_accepts_every_scrape_and_none_has_a_secret(query, scrapes):  # Prometheus starts meanwhile
    for text in scrapes:
        promtool("check", "metrics", text=text)
        series = [line.rpartition(" ")[0] for line in text.split("\n") if line and not line.startswith("#")]
        assert len(series) == len(set(series))
        assert SECRET not in text


def test_rules_dashboard_and_manual_name_the_metrics_that_exist(scrapes):
    text = "".join(scrapes)
    declared = set(re.findall(r"^# TYPE (\w+)", text, re.M))
    sampled = set(re.findall(r"^\w+", text, re.M))
    used = set(METRIC.findall((EXAMPLE / "rules.yml").read_text() + (EXAMPLE / "dashboard.json").read_text()))
    # A healthy, active node has no sample of these.
    assert used - sampled <= {"swarm_problem"} <= declared
    manual = pathlib.Path(TOP, "deploy/docs/reference/metrics.md").read_text()
    assert set(METRIC.findall("".join(re.findall(r"^\| `[^|]*", manual, re.M)))) == declared


def test_a_task_reaches_the_targets_through_its_node(lab):
    task, = (t for t in lab.running("web") if lab.number_of(t["NodeID"]) == 1)
    wget = ("exec", task["Status"]["ContainerStatus"]["ContainerID"], "wget", "-qO-", f"http://manager:{PORT}/targets")
    wanted = {f"node{i}": [f"{lab.ip(i)}:{PORT}"] for i in NODES}
    wait_for("all targets", lambda: wanted == {
        g["labels"]["hostname"]: g["targets"] for g in json.loads(lab.docker(*wget, check=False).stdout or "[]")}, 60)


def test_listener_names_its_two_paths_and_serves_nothing_else(lab):
    status, index = get(lab, 3, "/")
    assert (status, re.findall(r"^/\w+", index, re.M)) == (200, ["/metrics", "/targets"])
    assert get(lab, 3, "/targets") == (503, '{"message":"this node is not a swarm manager"}\n')
    for path in ("/services", "/v1.44/metrics", "/metrics/targets", "/metrics/../swarm", "/targets/../swarm"):
        assert get(lab, 1, path)[0] == 404, path
    assert get(lab, 1, method="POST")[0] in (404, 405)


def test_wildcard_address_accepts_ipv6(lab):
    with Netns(name=f"swl-{lab.name}-1"):
        s = socket.create_connection(("::1", PORT), timeout=30)
    with s, s.makefile("rb") as answer:
        s.sendall(b"GET / HTTP/1.1\r\nHost: node\r\n\r\n")
        assert answer.readline().startswith(b"HTTP/1.1 200")


def test_clients_that_leave_do_not_use_up_the_scrapes(lab):
    for _ in range(40):
        with connect(lab, 1) as s:
            s.sendall(b"GET /metrics HTTP/1.1\r\nHost: node\r\n\r\n")
    scrape(lab, 1, "\nswarm_node_manager_up 1\n")


def test_manager_begins_its_answer_before_it_has_counted(lab):
    """Otherwise swarmd would report a leader with a million tasks as down."""
    path = pathlib.Path(lab.sock(1)).with_name("manager") / "manager.sock"
    with contextlib.closing(UnixHTTP(str(path), 30)) as c:
        c.request("GET", "/metrics")
        response = c.getresponse()
        assert response.status == 200 and response.chunked
        first = response.fp.read(int(response.fp.readline(), 16)).decode()
    assert "\nswarm_manager_leader " in first and "swarm_service_" not in first


def test_restarts_are_counted(lab):
    term = re.findall(r"\nswarm_raft_term \d+\n", scrape_leader(lab))[0]  # counting begins with the first scrape
    lab.create("crash", command=["false"], RestartPolicy={"Condition": "any", "Delay": 10**7, "MaxAttempts": 2})
    try:
        wait_for("three failures", lambda: [t["Status"]["State"] for t in lab.tasks("crash")] == ["failed"] * 3, 60)
        text = scrape_leader(lab, 'swarm_service_replicas_desired{service="crash"} 1\n',
                             'swarm_service_replicas_running{service="crash"} 0\n')
        if term in text:  # otherwise the counts are divided between two leaders
            assert 'swarm_service_restarts_total{service="crash"} 2\n' in text
            assert 'swarm_service_task_failures_total{service="crash"} 3\n' in text
    finally:
        lab.api("DELETE", "/services/crash")


def test_prometheus_discovers_all_nodes_and_its_sums_are_right(query):
    def each(value):
        return {f"node{i}": value for i in NODES}
    for expr, label, wanted in [
        ("up", "hostname", each(1)),
        ('sum by (stack) (swarm_service_replicas_running{service="web"})', "stack", {STACK: 3}),
        ('sum(swarm_service_replicas_desired{service="web"})', "", {None: 3}),
        ('sum(swarm_manager_nodes{state="ready"})', "", {None: 3}),
        ("sum(swarm_manager_leader)", "", {None: 1}),
        ("swarm_raft_member_reachable", "node", {"node1": 1, "node2": 1}),
        ("swarm_node_manager", "hostname", {"node1": 1, "node2": 1, "node3": 0}),
        ('engine_daemon_container_states_containers{state="running"}', "hostname", each(1)),
        ('sum by (stack) (swarm_container_memory_limit_bytes{service="web"})', "stack", {STACK: 3 * 64 << 20}),
        ('swarm_container_cpu_limit_cpus{service="web"}', "hostname", each(0.5)),
        ('swarm_container_pids_limit{service="web"}', "hostname", each(50)),
        ('swarm_container_cpu_usage_seconds_total{service="web"} > bool 0', "hostname", each(1)),
        ('swarm_overlay_peer_receive_bytes_total{hostname="node3"} > bool 0', "peer", {"node1": 1, "node2": 1}),
        ('count by (hostname) (swarm_overlay_peer_path and on (peer_id) '
         'label_replace(swarm_cluster_node_ready, "peer_id", "$1", "node_id", "(.*)"))', "hostname", each(2)),
        ("round(swarm_cluster_node_certificate_remaining_seconds / 86400, 30)", "node", each(90)),
        ("round(swarm_node_certificate_remaining_seconds / 86400, 30)", "hostname", each(90)),
    ]:
        wait_for(f"{expr} == {wanted}", lambda: query(expr, label) == wanted, 90, 0.2)
    for expr in dashboard_queries():
        if "ALERTS" not in expr and "swarm_problem" not in expr:
            wait_for(f"a result of {expr}", lambda: query(expr), 90, 0.2)


def test_api_certificates_are_those_that_the_node_has_loaded(lab, certs):
    def days(metric="remaining"):
        found = re.findall(rf'^swarm_api_certificate_{metric}_seconds{{option="(.*)"}} (.*)', get(lab, 3)[1], re.M)
        return {option: round(float(seconds) / 86400) for option, seconds in found}

    def reload(what, check):
        os.kill(lab.pid("swarmd", 3), signal.SIGHUP)
        wait_for(what, check, 60, 0.1)

    assert days() == days("lifetime") == {"tlscert": 100, "tlscacert": 300, "tlscacert-read-only": 200}
    server = certs / "server/cert.pem"
    server.write_text(server.read_text() + (authority(certs / "middle", "middle", days=50) / "ca.pem").read_text())
    reload("the expiry of the intermediate", lambda: days().get("tlscert") == 50)
    certificate(certs / "ca", certs / "server", "node", days=2_000_000, addresses=["127.0.0.1"])
    reload("an expiry that does not fit in 64 bits of nanoseconds", lambda: days().get("tlscert", 0) > 20_000)
    server.write_text("nonsense")
    reload("the failure", lambda: "reload failed" in lab.log(3))
    assert days()["tlscert"] > 20_000


def test_manager_without_quorum_reports_that_and_still_lists_the_nodes(lab):
    """This must be the last test, because it leaves the cluster without a quorum."""
    wait_for("all targets", lambda: get(lab, 1, "/targets")[1].count("hostname") == 3, 60)
    lab.run("kill", 2, "all")
    text = scrape(lab, 1, "\nswarm_raft_has_leader 0\n", "\nswarm_manager_leader 0\n", "\nswarm_node_manager_up 1\n")
    assert "swarm_service_" not in text and "\nswarm_node_certificate_remaining_seconds " in text
    assert len(json.loads(get(lab, 1, "/targets")[1])) == 3
