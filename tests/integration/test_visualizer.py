# SPDX-License-Identifier: Apache-2.0
"""The visualizer of real managers in a real browser: live, on every manager, through a change of leader.
What the page does with a stream is in test_page.py."""
import http.client
import json

import pytest
from selenium import webdriver

from helpers import browser as chromium, page_server
from helpers.lab import make_lab, wait_for
from helpers.steps import step

NODES = (1, 2, 3)
PORTS = {}  # of this machine, by the node they lead to


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("page", 3, managers=3)
    PORTS.update({node: lab.forward(node, 8080) for node in NODES})
    yield lab
    lab.down()


@pytest.fixture(scope="module")
def chrome():
    b = chromium.start(webdriver)
    yield b
    b.stop()


def url(node):
    return f"http://127.0.0.1:{PORTS[node]}/"


def cards(chrome, service):
    return [t for t in chrome.texts(".task b") if t.startswith(service)]


def request(node, method, path, **headers):
    c = http.client.HTTPConnection("127.0.0.1", PORTS[node], timeout=10)
    try:
        c.request(method, path, headers={k.replace("_", "-"): v for k, v in headers.items()})
        r = c.getresponse()
        return r.status, r.headers, r.read() if r.headers.get("Content-Type") != "text/event-stream" else b""
    finally:
        c.close()


@pytest.mark.parametrize("node", NODES)
def test_every_manager_shows_the_nodes(lab, chrome, node):
    chrome.open(url(node))
    wait_for("three columns", lambda: chrome.texts(".node h2") == ["node1", "node2", "node3"], 15)
    wait_for("one leader", lambda: sum("leader" in b for b in chrome.texts(".badges")) == 1, 15)
    own = chrome.js("return [...document.querySelectorAll('.node')].filter(n => n.textContent.includes('this page'))"
                    ".map(n => n.querySelector('h2').textContent)")
    assert own == [f"node{node}"]
    # Followers have to ask the leader what the nodes use.
    wait_for("memory used", lambda: [v for v in chrome.texts(".value") if "used" in v and "GiB" in v], 20)


def test_the_real_server_guards_the_page_as_the_tests_one_does(lab):
    status, headers, body = request(1, "GET", "/")
    assert status == 200 and b"<h1>swarm</h1>" in body
    assert headers["Content-Security-Policy"] == page_server.csp()
    assert "unsafe" not in headers["Content-Security-Policy"]
    assert headers["X-Content-Type-Options"] == "nosniff"
    assert headers["Referrer-Policy"] == "no-referrer"
    assert request(1, "POST", "/")[0] == 405
    assert request(1, "GET", "/events", Sec_Fetch_Site="cross-site", Sec_Fetch_Mode="cors")[0] == 403


@step()
def test_tasks_appear_and_disappear_by_themselves(lab, chrome):
    chrome.open(url(2))
    lab.create("seen", replicas=3, ports=[(8091, 80)],
               Resources={"Reservations": {"NanoCPUs": 100000000, "MemoryBytes": 64 << 20}})
    wait_for("three cards running", lambda: len(cards(chrome, "seen.")) == 3 and
             chrome.texts(".task .state").count("running") == 3, 20)
    assert any("8091→80" in c for c in chrome.texts(".chip"))
    assert "0.1 reserved" in " ".join(chrome.texts(".value"))
    wait_for("the latest changes", lambda: {"seen.1", "seen.2", "seen.3", "service seen"} <=
             set(chrome.texts("#log b")), 10)
    lab.update("seen", lambda s: s["Mode"]["Replicated"].update(Replicas=1))
    wait_for("one card", lambda: len(cards(chrome, "seen.")) == 1, 20)


@step(test_tasks_appear_and_disappear_by_themselves)
def test_a_page_opened_afterwards_knows_what_happened(lab, chrome):
    lab.wait_running("seen", 1)
    for node in NODES:
        chrome.open(url(node))
        assert any(t.startswith("seen.") for t in chrome.texts("#log b"))


def test_a_pending_task_says_why(lab, chrome):
    chrome.open(url(1))
    lab.create("nowhere", Placement={"Constraints": ["node.labels.x == nobody"]})
    wait_for("the reason", lambda: "no suitable node" in "".join(chrome.texts(".node.waiting .error")), 20)
    assert chrome.texts(".node.waiting .task b") == ["nowhere.1"]
    lab.api("DELETE", "/services/nowhere")
    wait_for("the column goes", lambda: not chrome.texts(".node.waiting"), 20)


def test_a_hostile_command_is_text_in_its_error(lab, chrome):
    chrome.open(url(3))
    bad = "<img>"  # the visualizer masks what follows the first word
    lab.create("hostile", command=(bad,))
    wait_for("the error as text", lambda: [t for t in chrome.texts("#log .error, .task .error") if bad in t], 30)
    assert chrome.js("return document.querySelectorAll('img').length") == 0
    assert chrome.driver.title.endswith("swarm")
    lab.api("DELETE", "/services/hostile")
    wait_for("its cards go", lambda: not cards(chrome, "hostile"), 30)


def test_a_drained_node_is_seen(lab, chrome):
    chrome.open(url(1))
    node = next(n for n in lab.nodes() if n["Description"]["Hostname"] == "node3")

    def set_availability(value):
        n = lab.api("GET", f"/nodes/{node['ID']}")
        lab.api("POST", f"/nodes/{node['ID']}/update?version={n['Version']['Index']}",
                dict(n["Spec"], Availability=value))
    set_availability("drain")
    wait_for("the badge", lambda: "drained" in chrome.texts(".badge"), 15)
    set_availability("active")
    wait_for("no badge", lambda: "drained" not in chrome.texts(".badge"), 15)


def test_the_stream_sends_a_change_not_the_cluster(lab):
    """Bytes of the event for one changed task, with many others there."""
    lab.create("crowd", replicas=20)
    lab.wait_running("crowd", 20, 60)
    c = http.client.HTTPConnection("127.0.0.1", PORTS[1], timeout=20)
    c.request("GET", "/events")
    r = c.getresponse()
    assert r.readline() == b"event: state\n"
    state = r.readline()
    assert len(json.loads(state[6:])["tasks"]) >= 20
    lab.update("crowd", lambda s: s["Mode"]["Replicated"].update(Replicas=19))
    for line in iter(r.readline, b""):
        change = json.loads(line[6:]) if line.startswith(b"data: ") else {}
        if any(t["desired"] == "remove" for t in change.get("tasks", [])):
            break
    assert len(change["tasks"]) <= 2 and len(line) < len(state) / 4
    c.close()
    lab.api("DELETE", "/services/crowd")


def test_stays_live_when_the_leader_is_lost(lab, chrome):
    lost = wait_for("a leader", lab.leader, 20)
    others = [i for i in NODES if i != lost]
    chrome.open(url(others[0]))
    lab.run("kill", lost, "all")
    wait_for("another leads", lambda: any("leader" in b and f"node{lost}" not in b for b in chrome.js(
        "return [...document.querySelectorAll('.head')].map(h => h.textContent)")), 30)
    wait_for("the node is down", lambda: chrome.texts(".node.down h2") == [f"node{lost}"], 40)
    wait_for("a leader answers", lambda: lab.leader(others), 30)
    lab.create("after", replicas=2, node=others[1])
    wait_for("its cards", lambda: len(cards(chrome, "after.")) == 2, 30)
    assert chrome.texts("#link-text") == ["live"]
    assert f"node node{lost}" in chrome.texts("#log b")
