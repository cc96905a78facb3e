# SPDX-License-Identifier: Apache-2.0
"""swarm doctor finds real faults, and the commands that it prints remove them. A run takes seconds, so each test
causes several faults at once."""
import http.server
import json
import os
import re
import shutil
import socketserver
import subprocess
import threading

import pytest

from clocks import Clocks
from conftest import ApiError, make_lab, wait_for
from earlier import TODAYS
from test_disk_full import SMALL_DISK

SWARM = os.path.join(TODAYS, "swarm")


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


def test_printed_commands_fix_the_faults(lab):
    wait_report(lab, [])
    follower = next(i for i in (1, 2, 3) if i != lab.leader())
    other = next(i for i in (1, 2, 3) if i != follower)
    shell(lab, follower, "iptables -A INPUT -p tcp --syn --dport 2377 -j DROP")
    shell(lab, other, "nft 'add table inet fw; add chain inet fw pass { type filter hook forward priority 0; "
                      "policy drop; }'")
    shell(lab, 4, "nft 'add table inet fw; add chain inet fw in { type filter hook input priority 0; }; "
                  "add rule inet fw in udp dport 4789 drop'; sysctl -w net.ipv4.ip_forward=0")
    shell(lab, 4, f"cd /var/lib/swarm-lab/{lab.name}/4; truncate -s 30M big; tar -c big | swarm import - big:1; rm big")
    for i in (1, 2, 3, 4):  # otherwise the sessions stall, and each run waits for its deadline
        shell(lab, i, "sysctl -w net.ipv4.tcp_mtu_probing=1 net.ipv4.tcp_retries1=1")
    set_switch_mtu(lab, other, 1400)
    lab.clocks.set(4, 30)
    report = wait_report(lab, [("ports", f"node{follower}"), ("firewall", f"node{other}"), ("mtu", f"node{other}"),
                               ("ports", "node4"), ("firewall", "node4"), ("disk", "node4"), ("clocks", "node4")])

    for finding in report["Findings"]:
        assert finding["Fixes"] and finding["RunOn"] == "node", finding
        if finding["Check"] == "clocks":  # the command would set the clock of the machine
            assert (finding["Command"], finding["Nodes"][0]["Detail"]) == ("timedatectl set-ntp true", "30 s ahead")
            lab.clocks.set(4, 0)
        else:
            shell(lab, finding["Nodes"][0]["Hostname"][-1], "echo y | { " + finding["Command"] + "; }")
    wait_report(lab, [])
    set_switch_mtu(lab, other, 1500)
    shell(lab, other, "ip link set eth0 mtu 1500")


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
    finally:
        for i in stopped:
            lab.run("start", i)
    wait_report(lab, [], [("nodes",)], node=4)  # a worker cannot check the others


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
        defaults = {"/info": {"Swarm": {"ControlAvailable": True}}, "/https": {"Enabled": True}}
        return (defaults | responses).get(path, [])

    r = run_with_mock(tmp_path, respond, "--format", "json")
    report = json.loads(run_with_mock(tmp_path, respond, "--report", "-").stdout)
    return r.returncode, [u["Check"] for u in json.loads(r.stdout)["Unchecked"]], [m["What"] for m in report["Missing"]]


OPTIONAL_ROUTES = [("/https", "https", "HTTPS"), ("/routes", "https", "Routes"), ("/restore", "restore", "Restore"),
                   ("/snapshots/schedule", "backups", "Backups"), ("/addresses", "addresses", "Addresses"),
                   ("/replicated-volumes", "volumes", "ReplicatedVolumes")]


@pytest.mark.parametrize("path, check, member", OPTIONAL_ROUTES)
def test_failed_request_is_reported_unless_the_route_is_absent(tmp_path, path, check, member):
    for failure in 503, None:
        assert mock_outcome(tmp_path, {path: failure}) == (2, [check], [member])
    for absent in 404, 501:
        assert mock_outcome(tmp_path, {path: absent}) == (0, [], [])


def test_worker_is_not_asked_for_the_cluster_state(tmp_path):
    worker = {"/info": {"Swarm": {"ControlAvailable": False}}}
    refusals = {path: 503 for path, _, _ in OPTIONAL_ROUTES}
    assert mock_outcome(tmp_path, worker | refusals) == mock_outcome(tmp_path, worker)


def test_large_swarm_is_asked_in_batches(tmp_path):
    """A mock manager has 500 nodes of an earlier version."""
    nodes = [{"ID": f"id{i}", "Description": {"Hostname": f"node{i}"}, "Status": {"State": "ready"}}
             for i in range(500)]
    batches = []

    def respond(path, body):
        if path == "/nodes/diagnose":
            batches.append(body["Nodes"])
            return {"Nodes": [{"ID": n["ID"], "Reason": "unsupported"} for n in body["Nodes"]]}
        return nodes if path == "/nodes" else {"Swarm": {"ControlAvailable": True}}

    r = run_with_mock(tmp_path, respond)
    assert [len(b) for b in batches] == [64] * 7 + [52]
    assert r.returncode == 2 and r.stdout.count("NOT CHECKED") == 1 and "node7 and 492 more" in r.stdout, r.stdout


@pytest.mark.parametrize("body", [{}, {"Nodes": [{"ID": 1}]}, {"Nodes": [{"ID": "a"}] * 65},
                                  {"Nodes": [{"ID": "a", "Peers": ["b"] * 5}]}])
def test_invalid_request_is_refused(lab, body):
    with pytest.raises(ApiError, match="400: Nodes"):
        lab.api("POST", "/nodes/diagnose", body)
