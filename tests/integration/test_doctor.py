# SPDX-License-Identifier: Apache-2.0
"""swarm doctor finds real faults, and the commands that it prints remove them. A run takes seconds, so each test
causes several faults at once. swarm status shows the same problems."""
import http.server
import json
import os
import re
import shutil
import socketserver
import subprocess
import threading

import pytest

from helpers.cli import SWARM
from helpers.clocks import Clocks
from helpers.earlier import TODAYS
from helpers.lab import ApiError, make_lab, wait_for
from helpers.small_disk import SMALL_DISK


@pytest.fixture(scope="module")
def lab():
    """Nodes 1 to 3 are managers. Node 4 is a worker with a small disk and its own clock."""
    lab = make_lab("doctor", 4, managers=3, images=())
    lab.clocks = Clocks(lab)
    try:
        lab.run("kill", 4, "all")
        lab.run("exec", 4, "--", "sh", "-c", SMALL_DISK, "sh", f"/var/lib/swarm-lab/{lab.name}/4", lab.name, "280m")
        lab.clocks.start(4, 0)
        yield lab
    finally:
        lab.down()
        shutil.rmtree(lab.clocks.dir)


def doctor(lab, *args, node=1):
    return subprocess.run([SWARM, "-H", "unix://" + lab.sock(node), "doctor", *args], text=True, capture_output=True,
                          timeout=90, stdin=subprocess.DEVNULL)


def status(lab, *args, node=1, socket="swarm.sock"):
    return subprocess.run([SWARM, "-H", "unix://" + lab.sock(node).replace("swarm.sock", socket), "status", *args],
                          text=True, capture_output=True, timeout=60, stdin=subprocess.DEVNULL)


def listed(entries):
    return sorted((e["Check"], *sorted(n["Hostname"] for n in e["Nodes"])) for e in entries)


def wait_report(lab, findings, unchecked=(), args=(), node=1):
    """Waits until the report has exactly these entries, each given as (check, node...)."""
    def check():
        r = doctor(lab, "--format", "json", *args, node=node)
        report = json.loads(r.stdout)
        if (listed(report["Findings"]), listed(report["Unchecked"])) != (sorted(findings), sorted(unchecked)):
            raise ApiError(r.returncode, [(e["Summary"], e["Nodes"]) for e in report["Findings"] + report["Unchecked"]])
        assert r.returncode == (1 if findings else 2 if unchecked else 0)
        return report
    return wait_for("the report", check, 45)


def shell(lab, node, script):
    lab.run("exec", node, "--", "env", f"PATH={TODAYS}:{os.environ['PATH']}", f"SWARM_HOST=unix://{lab.sock(node)}",
            "sh", "-ec", script)


def set_switch_mtu(lab, node, mtu):
    subprocess.run(f"ip -n swl-{lab.name}-sw link set p{node} mtu {mtu}".split(), check=True, timeout=10)


def blocked_nodes(lab):
    return {p["Name"] for p in lab.api("GET", "/problems")["Problems"] if p["Kind"] == "forwarding-blocked"}


def test_printed_commands_fix_the_faults(lab):
    wait_report(lab, [])
    follower = next(i for i in (1, 2, 3) if i != lab.leader())
    other = next(i for i in (1, 2, 3) if i != follower)
    shell(lab, other, "nft 'add table inet fw; add chain inet fw pass { type filter hook forward priority 0; "
                      "policy drop; }'")
    shell(lab, 4, "nft 'add table inet fw; add chain inet fw in { type filter hook input priority 0; }; "
                  "add rule inet fw in udp dport 4789 drop'; sysctl -w net.ipv4.ip_forward=0")
    shell(lab, 4, f"cd /var/lib/swarm-lab/{lab.name}/4; truncate -s 30M big; tar -c big | swarm import - big:1; rm big")
    # Reporting them needs the sessions and Raft, which the following faults delay.
    wait_for("the firewall problems", lambda: blocked_nodes(lab) == {f"node{other}", "node4"}, 90)
    shell(lab, follower, "iptables -A INPUT -p tcp --syn --dport 2377 -j DROP")
    for i in (1, 2, 3, 4):  # otherwise the sessions stall, and each run waits for its deadline
        shell(lab, i, "sysctl -w net.ipv4.tcp_mtu_probing=1 net.ipv4.tcp_retries1=1")
    set_switch_mtu(lab, other, 1400)
    lab.clocks.set(4, 30)
    report = wait_report(lab, [("ports", f"node{follower}"), ("firewall", f"node{other}"), ("mtu", f"node{other}"),
                               ("ports", "node4"), ("firewall", "node4"), ("disk", "node4"), ("clocks", "node4")])

    for finding in report["Findings"]:
        assert finding["Fixes"] == (finding["Check"] != "disk") and finding["RunOn"] == "node", finding
        if finding["Check"] == "clocks":  # the command would set the clock of the machine
            assert finding["Command"] == "timedatectl set-ntp true" and "ahead of" in finding["Nodes"][0]["Detail"]
            lab.clocks.set(4, 0)
        elif finding["Check"] == "disk":
            shell(lab, 4, finding["Command"] + "; swarm rmi big:1")
        else:
            shell(lab, finding["Nodes"][0]["Hostname"][-1], "echo y | { " + finding["Command"] + "; }")
    wait_report(lab, [])
    set_switch_mtu(lab, other, 1500)
    shell(lab, other, "ip link set eth0 mtu 1500")


@pytest.mark.slow
def test_chain_that_accepts_by_address_is_only_a_warning(lab):
    shell(lab, 4, "nft 'table inet own { chain pass { type filter hook forward priority 0; policy drop; "
                  "ip saddr 172.16.0.0/12 accept; }; }'")
    wait_for("the warning", lambda: "other rules were not checked" in str(lab.api("GET", "/nodes/node4")["Status"]), 90)
    (finding,) = wait_report(lab, [("firewall", "node4")])["Findings"]
    assert finding["Severity"] == "warning" and not blocked_nodes(lab)
    shell(lab, 4, finding["Command"])
    wait_report(lab, [])
    shell(lab, 4, "nft delete table inet own")


def test_closed_port_of_unencrypted_networks_is_found(lab):
    lab.images("busybox")
    lab.docker("network", "create", "-d", "overlay", "-o", "encrypted=false", "plain")
    lab.docker("service", "create", "-d", "--name", "plain", "--mode", "global", "--constraint", "node.role==manager",
               "--network", "plain", "--stop-signal", "KILL", "busybox:1", "sleep", "100000")
    lab.wait_running("plain", 3)
    shell(lab, 2, "nft 'table inet plain { chain in { type filter hook input priority 0; udp dport 4790 drop; }; }'")
    (finding,) = wait_report(lab, [("ports", "node2")])["Findings"]
    assert finding["Summary"] == "Port 4790/udp is blocked"
    shell(lab, 2, finding["Command"])
    wait_report(lab, [])
    lab.docker("service", "rm", "plain")


def test_status_and_doctor_show_five_problems_and_then_none(lab):
    lab.images("busybox")
    services = {"crash-loop": "--restart-delay 100ms --label com.docker.stack.namespace=shop busybox:1 false",
                "replicas-failed": "--restart-condition none busybox:1 false",
                "replicas-waiting": "--constraint node.labels.absent==1 busybox:1 true",
                "update-paused": "--restart-condition none --mount source=rows,target=/data busybox:1 sleep 900"}
    for name, options in services.items():
        shell(lab, 1, f"swarm service create -d --name {name} --stop-signal KILL --constraint node.hostname==node1 "
                      + options)
    lab.wait_running("update-paused", 1)
    shell(lab, 1, "swarm service update -d --args false update-paused")
    expected = sorted([(name, name) for name in services] + [("replicas-failed", "update-paused")])

    def problems(**where):
        return sorted((p["Kind"], p["Name"]) for p in json.loads(status(lab, "--format", "json", **where).stdout)
                      ["Problems"] if p["Object"] == "service")

    try:
        wait_for("the problems", lambda: problems() == expected, 45, every=0.5)
        assert problems(node=2, socket="read-only.sock") == expected
        r = status(lab, node=2)
        print(r.stdout)
        assert r.returncode == 1 and len(r.stdout.splitlines()) <= 30
        for text in "with problems: shop", "node1/rows  not protected", "$ swarm service why crash-loop":
            assert text in r.stdout
        shell(lab, 1, "swarm stack ls --format '{{.Name}} {{.Problems}}' | grep -x 'shop crash-loop'")
        wait_report(lab, [("services",)] * 5)
    finally:
        lab.docker("service", "rm", *services)
    wait_for("no problem", lambda: (r := status(lab)).returncode == 0 and "No problems" in r.stdout)
    r = status(lab, node=4)
    assert r.returncode == 2 and "only a running manager knows it" in r.stdout


@pytest.mark.slow
def test_stopped_managers_are_named_with_and_without_a_quorum(lab):
    stopped = []
    try:
        lab.run("kill", 3, "all")
        stopped.append(3)
        report = wait_report(lab, [("nodes", "node3"), ("quorum",)], [("nodes", "node3")], args=["node3"])
        assert report["Findings"][0]["Command"] == "systemctl start swarmd"
        r = doctor(lab, node=3)
        assert r.returncode == 1 and "ERROR [daemon] swarmd is not running" in r.stdout and "NOT CHECKED" in r.stdout

        lab.run("kill", 2, "all")
        stopped.append(2)
        wait_report(lab, [("quorum",), ("quorum", f"{lab.ip(2)}:2377", f"{lab.ip(3)}:2377")], args=["--local"])
        r = wait_for("the lost quorum", lambda: "has lost quorum" in (r := status(lab)).stdout and r)
        assert r.returncode == 1 and "may be outdated" in r.stdout
        r = status(lab, node=3)
        assert r.returncode == 2 and "Cannot connect" in r.stdout
    finally:
        for i in stopped:
            lab.run("start", i)
    wait_report(lab, [], [("nodes",)], node=4)  # a worker cannot check the others


@pytest.mark.slow
def test_old_entry_of_a_node_that_has_joined_again_is_to_be_removed(lab):
    shell(lab, 1, "swarm node update --label-add disk=ssd node4")
    token = lab.api("GET", "/swarm")["JoinTokens"]["Worker"]
    shell(lab, 4, f"swarm leave; swarm join --token {token} {lab.ip(1)}:2377")
    (finding,) = wait_report(lab, [("nodes", "node4")])["Findings"]
    detail = finding["Nodes"][0]["Detail"]  # doctor's own text, or that of the managers' problem
    assert finding["Summary"] == "A node has left the swarm" and ("disk=ssd" in detail or "the labels disk;" in detail)
    shell(lab, 1, finding["Command"])
    wait_report(lab, [])


def test_startup_checks_run_without_a_daemon(tmp_path):
    """The default socket is absent in a private /run."""
    script = 'mount -t tmpfs none /run; mount -t tmpfs -o size=8m none "$SWARMD_STATE_DIR"; exec "$0" doctor'
    env = {"PATH": os.environ["PATH"], "HOME": str(tmp_path), "SWARMD_STATE_DIR": str(tmp_path)}
    r = subprocess.run(["unshare", "--mount", "--net", "sh", "-ec", script, SWARM], env=env, text=True, timeout=60,
                       capture_output=True, stdin=subprocess.DEVNULL)
    assert r.returncode == 1, r.stderr
    assert "ERROR [daemon] swarmd is not running" in r.stdout and "WARNING [disk] The disk is nearly full" in r.stdout


def run_with_mock(tmp_path, respond, *args):
    """Runs doctor against a mock daemon. respond(path, body) returns a JSON value, an HTTP error status, or None to
    close the connection."""
    class Daemon(http.server.BaseHTTPRequestHandler):
        def answer(self):
            body = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "{}")
            value = respond(re.sub(r"^/v[\d.]+|\?.*", "", self.path), body)
            if value is None:
                return
            status, value = (value, {"message": "failed"}) if isinstance(value, int) else (200, value)
            self.send_response_only(status)
            self.end_headers()
            if self.command != "HEAD":
                self.wfile.write(json.dumps(value).encode())

        do_HEAD = do_GET = do_POST = answer

    (tmp_path / "s").unlink(missing_ok=True)
    with socketserver.UnixStreamServer(str(tmp_path / "s"), Daemon) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        r = subprocess.run([SWARM, "-H", f"unix://{tmp_path}/s", "doctor", *args], text=True, capture_output=True,
                           timeout=60)
        server.shutdown()
    return r


def mock_outcome(tmp_path, responses):
    """Returns the exit status, the unchecked topics, and what the fault report lists as missing."""
    def respond(path, _):
        defaults = {"/info": {"Swarm": {"ControlAvailable": True}}, "/https": {"Enabled": True},
                    "/problems": {"Problems": [], "Current": True}}
        return (defaults | responses).get(path, [])

    r = run_with_mock(tmp_path, respond, "--format", "json")
    report = json.loads(run_with_mock(tmp_path, respond, "--report", "-").stdout)
    return r.returncode, [u["Check"] for u in json.loads(r.stdout)["Unchecked"]], [m["What"] for m in report["Missing"]]


OPTIONAL_ROUTES = [("/https", [], "HTTPS"), ("/routes", [], "Routes"), ("/restore", [], "Restore"),
                   ("/snapshots/schedule", ["backups"], "Backups"), ("/addresses", [], "Addresses"),
                   ("/replicated-volumes", ["volumes"], "ReplicatedVolumes")]


def test_problems_that_cannot_be_listed_are_unchecked(tmp_path):
    assert mock_outcome(tmp_path, {"/problems": 503}) == (2, ["problems"], ["Problems"])


@pytest.mark.parametrize("path, checks, member", OPTIONAL_ROUTES)
def test_failed_request_is_reported_unless_the_route_is_absent(tmp_path, path, checks, member):
    for failure in 503, None:
        assert mock_outcome(tmp_path, {path: failure}) == (2 if checks else 0, checks, [member])
    for absent in 404, 501:
        assert mock_outcome(tmp_path, {path: absent}) == (0, [], [])


def test_worker_is_not_asked_for_the_cluster_state(tmp_path):
    worker = {"/info": {"Swarm": {"ControlAvailable": False}}}
    refusals = {path: 503 for path, _, _ in OPTIONAL_ROUTES}
    assert mock_outcome(tmp_path, worker | refusals) == mock_outcome(tmp_path, worker)


def test_large_swarm_is_asked_in_batches(tmp_path):
    """A mock manager has 500 nodes that do not answer."""
    nodes = [{"ID": f"id{i}", "Description": {"Hostname": f"node{i}"}, "Status": {"State": "ready"}}
             for i in range(500)]
    batches = []

    def respond(path, body):
        if path == "/nodes/diagnose":
            batches.append(body["Nodes"])
            return {"Nodes": [{"ID": n["ID"], "Reason": "failed"} for n in body["Nodes"]]}
        if path == "/problems":
            return {"Problems": [], "Current": True}
        return nodes if path == "/nodes" else {"Swarm": {"ControlAvailable": True}}

    r = run_with_mock(tmp_path, respond)
    assert [len(b) for b in batches] == [64] * 7 + [52]
    assert r.returncode == 2 and r.stdout.count("NOT CHECKED") == 1 and "node7 and 492 more" in r.stdout, r.stdout


@pytest.mark.parametrize("body", [{}, {"Nodes": [{"ID": 1}]}, {"Nodes": [{"ID": "a"}] * 65},
                                  {"Nodes": [{"ID": "a", "Peers": ["b"] * 5}]}])
def test_invalid_request_is_refused(lab, body):
    with pytest.raises(ApiError, match="400: Nodes"):
        lab.api("POST", "/nodes/diagnose", body)
