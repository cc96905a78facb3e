# SPDX-License-Identifier: Apache-2.0
"""ACME on three managers and a worker: leader changes, rate limits, revocation and backups."""
import json
import time

import pytest
from selenium import webdriver

from helpers import browser, snapshots
from helpers.acme_servers import HOST, is_order, problem
from helpers.certificate_lab import start_cluster
from helpers.cli import swarm
from helpers.lab import wait_for
from helpers.webhooks import serve

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    with start_cluster("acme", tmp_path_factory.mktemp("acme"), 4, 3) as c:
        c.servers.start_pebble()
        c.use_acme()
        yield c


@pytest.fixture
def c(shared):
    yield shared
    shared.servers.intercept = None
    wait_for("no routes", lambda: shared.route() or True)


def test_one_certificate_despite_a_leader_change_at_each_step(c):
    """The leader dies after the CA has acted on a request, and before it gets the response."""
    order_steps = {"order-plz", "authZ", "check", "chalZ", "finalize-order", "certZ"}
    steps = order_steps | (set() if c.servers.log else {"sign-me-up"})
    leaders = set()

    def interrupt(step):
        try:
            steps.remove(step)
        except KeyError:
            return
        leaders.add(c.lab.leader())
        c.change_leader()

    def intercept(request, forward):
        response = forward()
        if response.status < 300:
            interrupt(request.kind)
        return response

    before = c.servers.issued()
    c.servers.intercept = intercept
    c.servers.zones.on_query = lambda name: name == "moving.test" and interrupt("check")
    c.route("moving.test")
    first = c.issued("moving.test", timeout=120)
    assert not steps and c.servers.issued() == before + 1
    steps |= order_steps
    c.swarm("cert", "renew", "moving.test")
    second = c.issued("moving.test", first, timeout=120)
    assert not steps and c.servers.issued() == before + 2 and len(leaders) > 1
    for node in (1, 2, 3, 4):
        c.served(second, node=node)


def test_retry_after_is_obeyed_by_the_next_leader(c):
    c.servers.intercept = lambda request, _: is_order(request, "limited.test") and problem(
        429, "rateLimited", "too many certificates\n\x1b[2J", **{"Retry-After": 7200})
    c.route("limited.test")
    limited = c.problem("limited.test", r"a rate limit of the CA was reached: too many certificates\x0a\x1b[2J")
    assert limited["NextAttemptAt"] > time.strftime("%FT%T", time.gmtime(time.time() + 7100))
    c.change_leader()
    wait_for("no routes", lambda: c.route() or True)
    c.route("limited.test", "other.test")
    c.issued("other.test")
    assert "rate limits allow the next request" in c.swarm("cert", "renew", "limited.test", ok=False)
    assert len(c.servers.orders("limited.test")) == 1


def test_forced_removal_of_a_former_proxy_node_replaces_and_revokes(c):
    c.swarm("node", "update", "--label-add", "swarm.https=true", "node4")
    c.route("exposed.test")
    serials = [c.served(first := c.issued("exposed.test"))]
    c.swarm("cert", "renew", "exposed.test")
    serials.append(c.served(second := c.issued("exposed.test", first)))
    c.swarm("node", "update", "--label-rm", "swarm.https", "node4")
    c.swarm("node", "rm", "--force", "node4")
    current = c.served(c.issued("exposed.test", second))
    wait_for("the revocations", lambda: all(c.servers.status(s).get("Reason") == 1 for s in serials))
    assert c.servers.status(current)["Status"] == "Valid"
    assert [r.status for q, r in c.servers.log if q.kind == "rollover-account-key"] == [200]


def test_short_lived_certificate_is_renewed_without_a_failed_handshake(tmp_path):
    with start_cluster("renew", tmp_path, 1, 1) as c:
        c.servers.start_pebble(lifetime=16)
        c.use_acme()
        c.route("short.test")
        c.served(c.issued("short.test"))

        def renewed_twice():
            try:
                assert c.get("short.test/").status == 308
            except OSError as e:
                pytest.fail(repr(e))
            return c.servers.issued() >= 3

        wait_for("two renewals", renewed_twice, 40)


def test_problem_and_its_end_are_alerted(c):
    def events():
        messages = (json.loads(r.body) for r in webhook.requests)
        return [m["event"] for m in messages for p in m["problems"]
                if (p["kind"], p["name"]) == ("certificate-failing", "*.alert.test")]

    with serve(c.lab, 9000) as webhook:
        c.swarm("alert", "add", "mock", f"http://{HOST}:9000/")
        c.route("*.alert.test")
        wait_for("the alert", events)
        c.use_acme("--dns", "hook:dns")
        wait_for("its end", lambda: events() == ["begin", "end"], 90)
        c.swarm("alert", "rm", "mock")
        c.use_acme()


def test_certificates_come_back_from_a_backup_and_acme_is_held(tmp_path):
    with start_cluster("restored", tmp_path, 2, 1) as c, \
            snapshots.RestServer(c.lab, snapshots.quick_repository(tmp_path / "repository")) as repository:
        swarm(c.lab, "leave", node=2)
        c.swarm("node", "rm", "--force", "node2")
        c.swarm("update", "--autolock=true")
        c.lab.images("busybox")
        c.servers.start_pebble()
        c.use_acme()
        c.route("kept.test", "app.localhost")
        kept, local, root = c.issued("kept.test"), c.issued("app.localhost"), c.swarm("cert", "ca")
        (tmp_path / "recovery.key").write_text(snapshots.schedule(c.lab, repository.url))
        snapshots.create(c.lab)
        c.lab.run("kill", 1, "all")
        c.servers.log.clear()

        c.manager = 2
        c.servers.zones.addresses["kept.test"] = c.lab.ip(2)
        c.swarm("snapshot", "restore", "--key-file", tmp_path / "recovery.key")
        c.served(kept, node=2)
        assert c.swarm("cert", "ca") == root
        c.swarm("cert", "renew", "kept.test", "app.localhost")
        c.issued("app.localhost", local)
        assert c.problem("kept.test", "swarm snapshot release certificates")["State"] == "held"
        assert c.servers.log == []
        c.swarm("snapshot", "release", "certificates")
        c.served(c.issued("kept.test", kept), node=2)
        assert "sign-me-up" not in [q.kind for q, _ in c.servers.log]


def test_visualizer_shows_the_problem(c):
    c.route("*.page.test")
    page = browser.start(webdriver, "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1")
    try:
        page.open(f"http://127.0.0.1:{c.lab.forward(1, 8080)}/")
        page.sees("#problems button", r"page\.test has a certificate problem")
        page.click('#problems [data-show^="resource"]')
        page.sees("#panel", "a wildcard needs validation by DNS")
        c.route()
        page.sees("#panel", "It has no problem")
    finally:
        page.stop()
