# SPDX-License-Identifier: Apache-2.0
"""Alerts of real managers, sent to a server of the test's own on the lab's client host. The visualizer is off."""
import base64
import json
import os
import ssl
import subprocess

import pytest

from helpers.cli import SWARM
from helpers.lab import ApiError, make_lab, wait_for
from helpers.webhooks import HOST, SECRET, serve


@pytest.fixture(scope="module")
def settings(tmp_path_factory):
    """Replaces /etc/docker."""
    return tmp_path_factory.mktemp("docker")


@pytest.fixture(scope="module")
def lab(settings):
    with pytest.MonkeyPatch.context() as m:
        m.setenv("SWARMD_REGISTRY_CONFIG", str(settings))
        m.setenv("SWARMD_VISUALIZER_ADDR", "")
        for name in ("http_proxy", "https_proxy", "no_proxy"):
            m.delenv(name, raising=False)
            m.delenv(name.upper(), raising=False)
        lab = make_lab("alerts", 3, images=())
        yield lab
        lab.down()


@pytest.fixture
def alert(lab):
    """Runs "swarm alert" on a node, and removes all webhooks afterwards."""
    def run(*args, stdin="", ok=True, node=2):
        r = subprocess.run([SWARM, "-H", "unix://" + lab.sock(node), "alert", *map(str, args)], input=stdin, text=True,
                           capture_output=True, timeout=60)
        assert (r.returncode == 0) == ok, r.stderr
        assert SECRET not in r.stdout + r.stderr and HOST not in r.stdout + r.stderr
        return r.stdout + r.stderr

    def remove_all():
        for webhook in lab.api("GET", "/alerts"):
            lab.api("DELETE", "/alerts/" + webhook["Name"])
        return True

    yield run
    wait_for("no webhooks", remove_all, 60)


def test_each_type_is_posted_with_its_credentials(lab, alert, tmp_path):
    (tmp_path / "token").write_text(f"tk_{SECRET}\r\n")
    with serve(lab, 9001) as server:
        alert("add", "plain", f"http://ann:{SECRET}@{HOST}:9001/json")
        alert("add", "--type", "slack", "--url-file", "-", "chat", stdin=f"http://{HOST}:9001/{SECRET}\n")
        alert("add", "--type", "ntfy", "--token-file", tmp_path / "token", "phone", f"http://{HOST}:9001/topic")
        for name in ("plain", "chat", "phone"):
            alert("test", name)
        plain, chat, phone = (r for r in server.requests if "test message" in r.body)
        assert json.loads(plain.body)["event"] == "test"
        assert json.loads(plain.body)["id"] == plain.headers["Idempotency-Key"]
        assert plain.headers["Authorization"] == "Basic " + base64.b64encode(f"ann:{SECRET}".encode()).decode()
        assert (chat.path, json.loads(chat.body)["mrkdwn"]) == ("/" + SECRET, False)
        assert (phone.headers["Authorization"], phone.headers["X-Title"]) == (f"Bearer tk_{SECRET}", "swarm: Test")
        alert("add", "--type", "discord", "guild", f"http://{HOST}:9001/discord")
        alert("test", "guild")
        guild, = (json.loads(r.body) for r in server.requests if r.path == "/discord" and "test message" in r.body)
        assert "test message" in guild["content"] and guild["allowed_mentions"] == {"parse": []}
        alert("rm", "guild")
    assert alert("ls", "-q").split() == ["chat", "phone", "plain"]
    assert "cannot connect" in alert("test", "chat", ok=False)
    assert "already exists" in alert("add", "chat", f"http://{HOST}/", ok=False)
    assert "must begin with https://" in alert("add", "other", f"file:///{SECRET}", ok=False)
    assert "printable ASCII" in alert("add", "other", f"http://{HOST}/{SECRET}\r\nX: y", ok=False)
    assert "webhook's name" in alert("add", f"http://{HOST}/{SECRET}", "other", ok=False)
    assert "no such webhook" in alert("rm", "other", ok=False)


def test_add_with_test_keeps_only_a_webhook_that_works(lab, alert):
    with serve(lab, 9009) as server:
        for _ in range(2):
            assert "was not added" in alert("add", "--test", "phone", f"http://{HOST}:9009/moved", ok=False)
        assert alert("ls", "-q") == ""
        assert "was delivered to phone" in alert("add", "--test", "phone", f"http://{HOST}:9009/topic")
        assert "test message" in server.requests[-1].body
        alert("add", "--test", "phone", f"http://{HOST}:9009/moved", ok=False)  # the name is in use
        repeated = alert("add", "--test", "phone", f"http://{HOST}:9009/topic", ok=False)
        assert '"swarm alert test"' in repeated and '"swarm alert rm phone"' in repeated
        assert alert("ls", "-q") == "phone\n"


def test_certificate_is_verified_proxy_is_used_and_redirect_is_not_followed(lab, alert, settings, tmp_path):
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                    "-keyout", "key", "-out", "crt", "-subj", "/CN=hooks", "-addext", f"subjectAltName=IP:{HOST}"],
                   cwd=tmp_path, check=True, capture_output=True, timeout=60)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(tmp_path / "crt", tmp_path / "key")
    with serve(lab, 9002, tls) as server:
        alert("add", "tls", f"https://{HOST}:9002/{SECRET}")
        assert "certificate cannot be verified" in alert("test", "tls", ok=False)
        (settings / f"certs.d/{HOST}:9002").mkdir(parents=True)
        (settings / f"certs.d/{HOST}:9002/ca.crt").write_bytes((tmp_path / "crt").read_bytes())
        alert("test", "tls")
        alert("add", "moved", f"https://{HOST}:9002/moved")
        assert "status 307; redirects are not followed" in alert("test", "moved", ok=False)
        assert {r.path for r in server.requests} == {"/" + SECRET, "/moved"}
    with serve(lab, 9003) as proxy:
        (settings / "daemon.json").write_text(json.dumps({"proxies": {"http-proxy": f"http://{HOST}:9003"}}))
        try:
            alert("add", "proxied", f"http://{HOST}:9/{SECRET}")
            alert("test", "proxied")
        finally:
            (settings / "daemon.json").unlink()
        assert proxy.requests[0].path == f"http://{HOST}:9/{SECRET}"


def test_heartbeat_is_pinged_and_only_a_changed_outcome_is_stored(lab, alert, tmp_path):
    def version():
        return lab.api("GET", "/swarm")["Version"]["Index"]

    def after_pings(n):
        n += len(server.pings)
        wait_for("pings", lambda: len(server.pings) >= n)
        return lab.api("GET", "/alerts")[0]

    path = f"/api/push/{SECRET}?status=up&msg=OK&ping="
    url = f"http://{HOST}:9005{path}"
    (tmp_path / "token").write_text("tk")
    with serve(lab, 9005) as server:
        assert "needs --type heartbeat" in alert("add", "--interval", "1s", "alive", url, ok=False)
        assert "whole seconds" in alert("add", "--type", "heartbeat", "--interval", "10ms", "alive", url, ok=False)
        alert("add", "--type", "heartbeat", "--interval", "1s", "--token-file", tmp_path / "token", "alive", url)
        first, stored = after_pings(2), version()
        assert after_pings(2)["DeliveredAt"] != first["DeliveredAt"] and version() == stored
        assert alert("ls", "--format", "{{.Type}} {{.Interval}} {{.Pending}}") == "heartbeat 1s 0\n"
        alert("test", "alive")
        server.ping_status = 404
        assert "status 404" in alert("test", "alive", ok=False)
        wait_for("the stored failure", lambda: version() != stored)
        assert "status 404" in alert("ls")
        assert {(r.path, r.headers["Authorization"]) for r in server.pings} == {(path, "Bearer tk")}
        assert server.requests == []


def test_problems_begin_and_end_once_across_a_leader_change_and_lost_quorum(lab, alert):
    def events(kind, name):
        messages = (json.loads(r.body) for r in list(server.requests) if r.status == 200)
        return [m["event"] for m in messages if any((p["kind"], p["name"]) == (kind, name) for p in m["problems"])]

    def remove_service():
        try:
            lab.api("DELETE", "/services/stuck", node=last)
        except ApiError as e:
            return e.status == 404
        return True

    with serve(lab, 9004) as server:
        server.statuses.append(503)
        alert("add", "ops", f"http://{HOST}:9004/{SECRET}")
        lab.create("stuck", Placement={"Constraints": ["node.labels.missing==yes"]})
        wait_for("the begin", lambda: events("replicas-waiting", "stuck"), 60)
        wait_for("a stored delivery", lambda: lab.api("GET", "/alerts")[0]["Pending"] == 0, 60)
        assert server.requests[0].body == server.requests[1].body
        assert "the server responded with status 503" in alert("ls")

        alert("add", "--type", "heartbeat", "--interval", "1s", "alive", f"http://{HOST}:9004/alive")
        wait_for("a ping", lambda: server.pings)
        first = wait_for("a leader", lab.leader)
        second, last = (n for n in (1, 2, 3) if n != first)
        for node in (first, second):
            lab.run("kill", node, "all")
        wait_for("lost quorum", lambda: events("quorum-lost", f"node{last}"), 120)
        # The end is reported even though the manager that reported the loss has restarted.
        pid, pings = lab.manager_pid(last), len(server.pings)
        lab.run("kill", last, "swarm-manager")
        wait_for("another process", lambda: lab.manager_pid(last) not in (None, pid))
        assert [hook["Name"] for hook in lab.api("GET", "/alerts", node=last)] == ["ops", "alive"]
        assert len(server.pings) == pings
        for node in (first, second):
            lab.run("start", node)
        wait_for("the service's removal", remove_service, 120)
        wait_for("both ends", lambda: events("quorum-lost", f"node{last}")[-1] == "end" and
                 events("replicas-waiting", "stuck")[-1] == "end", 120)
        assert len(server.pings) > pings

        delivered = {r.headers["Idempotency-Key"]: json.loads(r.body) for r in server.requests}  # without repetitions
        assert [m["event"] for m in delivered.values() if any(p["name"] == "stuck" for p in m["problems"])] == [
            "begin", "end"]
        for node in (1, 2, 3):
            assert SECRET not in lab.log(node)
        found = subprocess.run(["grep", "-rlF", "-D", "skip", SECRET, f"/var/lib/swarm-lab/{lab.name}"],
                               capture_output=True, timeout=60)
        assert found.stdout == b""
        for path in ("/alerts", "/swarm", "/info", "/nodes"):
            assert SECRET not in json.dumps(wait_for(path, lambda: lab.api("GET", path, node=last), 60))


@pytest.mark.slow
def test_manager_that_starts_without_a_quorum_reports_it(lab, alert):
    def events():
        return [m["event"] for m in (json.loads(r.body) for r in list(server.requests))
                if m["problems"][0]["kind"] == "quorum-lost"]

    with serve(lab, 9006) as server:
        copy = f"/var/lib/swarm-lab/{lab.name}/3/manager/webhooks"
        wait_for("no copy of earlier webhooks", lambda: not os.path.exists(copy))
        alert("add", "ops", f"http://{HOST}:9006/")
        wait_for("the copy", lambda: os.path.exists(copy))
        for node in (3, 1, 2):
            lab.run("kill", node, "all")
        lab.run("start", 3)
        try:
            wait_for("the begin", events, 90)
        finally:
            for node in (1, 2):
                lab.run("start", node)
        wait_for("the end", lambda: events() == ["begin", "end"], 120)
