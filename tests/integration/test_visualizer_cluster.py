# SPDX-License-Identifier: Apache-2.0
"""The visualizer with real daemons: a sequence of failures as it displays them, and its access control."""
import contextlib
import http.client
import itertools
import json
import pathlib
import re
import shlex
import socket
import subprocess
import time

import pytest
from selenium import webdriver

from helpers import browser as chromium
from helpers.cli import SWARM
from helpers.lab import make_lab, wait_for
from helpers.steps import step

pytestmark = pytest.mark.slow

PASSWORD = "open-sesame"
PORTS = {}  # node -> forwarded port on the host
LOGIN = {"Authorization": f"Bearer {PASSWORD}"}


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    """Three managers and a worker. Node 2 gets visualizer options while its manager keeps running."""
    password = tmp_path_factory.mktemp("page") / "password"
    password.write_text(PASSWORD + "\r\n", encoding="utf-8-sig")
    lab = make_lab("story", 4, managers=3)
    try:
        PORTS.update({node: lab.forward(node, 8080) for node in (1, 2)})
        lab.run("kill", 2, "swarmd", "TERM")
        wait_for("swarmd ends", lambda: not lab.pid("swarmd", 2))
        with pytest.MonkeyPatch.context() as patch:
            for name, value in (("OUTPUT", "true"), ("HOST", "wall.example"), ("PASSWORD_FILE", str(password))):
                patch.setitem(lab.env, f"SWARMD_VISUALIZER_{name}", value)
            lab.run("start", 2)
        wait_for("the password counts", lambda: get(2, "/")[0] == 401)
        yield lab
    finally:
        lab.down()


@pytest.fixture(scope="module")
def chrome(lab):
    b = chromium.start(webdriver)
    yield b
    b.stop()


def show(chrome, node):
    chrome.open(f"http://{f'me:{PASSWORD}@' if node == 2 else ''}127.0.0.1:{PORTS[node]}/")


def get(node, path, **headers):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", PORTS[node], timeout=30)) as c:
        c.request("GET", path, headers=headers)
        r = c.getresponse()
        return r.status, r.read().decode()


def test_host_and_password_are_checked_on_any_address(lab):
    hosts = ("node1:8080", lab.ip(1), "wall.example", "other.example")
    assert [get(1, "/", Host=h)[0] for h in hosts] == [200, 200, 421, 421]
    assert [get(2, "/", Host=h, **LOGIN)[0] for h in hosts] == [200, 200, 200, 421]
    assert get(2, "/state.json", Authorization="Bearer another")[0] == 401


def is_closed(s, more):
    try:
        s.send(more)
        return s.recv(1, socket.MSG_DONTWAIT) == b""
    except BlockingIOError:
        return False
    except ConnectionError:
        return True


def test_slow_requests_time_out_but_event_streams_do_not(lab):
    body = b"GET /events HTTP/1.1\r\nHost: node1\r\nContent-Length: 100000\r\n\r\n"
    with contextlib.ExitStack() as stack:
        viewer, *slow = [stack.enter_context(socket.create_connection(("127.0.0.1", PORTS[1]))) for _ in range(5)]
        viewer.sendall(b"GET /events HTTP/1.1\r\nHost: node1\r\n\r\n")
        for s, begun in zip(slow, (b"", body, body, b"GET / HTTP/1.1\r\nLong: ")):
            s.sendall(begun)
        wait_for("all are closed",
                 lambda: all([is_closed(s, more) for s, more in zip(slow, (b"", b"", b"x", b"x"))]), 60)
        lab.create("later", replicas=0)
        viewer.settimeout(30)
        assert any(b"later" in line for line in itertools.islice(viewer.makefile("rb"), 200))


@step()
def test_crash_loop_is_shown(lab, chrome):
    show(chrome, 2)
    lab.create("crasher", command=("sh", "-c", "echo starting; echo no database >&2; sleep 0.3; exit 3"))
    chrome.sees(".problem", r"crasher restarting · \d+ failures in \d+ s · exit 3", 60)
    chrome.click(".problem[data-show^=replica]")
    chrome.focus(".task.restarting")
    chrome.sees("#panel dd", r"crash loop · ([7-9]|\d\d+) restarts", 60)  # more than the task history limit
    chrome.sees("#panel pre", "no database")
    assert chrome.focused() == "crasher.1"
    rows = [c for c in json.loads(get(2, "/state.json", **LOGIN)[1])["changes"] if c.get("name") == "crasher.1"]
    assert len(rows) == 1 and rows[0]["failures"] >= 7


@step(test_crash_loop_is_shown)
def test_task_output_is_shown_only_if_enabled(lab, chrome):
    show(chrome, 1)
    chrome.click(".problem[data-show^=replica]")
    chrome.sees("#panel .hint", "--visualizer-output")
    for path in ("/state.json", f"/past.json?at={int(time.time() * 1000) - 1000}"):
        assert "crasher" in get(1, path)[1] and "no database" not in get(1, path)[1]
    _, *words = shlex.split(chrome.texts("#panel code")[0])
    wait_for("the command shows it", lambda: "no database" in subprocess.run(
        [SWARM, "-H", f"unix://{lab.sock(1)}", *words], text=True, timeout=30,
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout)
    lab.api("DELETE", "/services/crasher")
    wait_for("all is well", lambda: chrome.driver.title == "swarm")


def why(lab, service):
    """Asks node 3, which is a follower unless there has been an election."""
    return subprocess.run([SWARM, "-H", f"unix://{lab.sock(3)}", "service", "why", service], text=True, timeout=30,
                          check=True, capture_output=True).stdout


def open_service(chrome, node, name):
    """Opens the service's panel, and returns the report that the visualizer of that node serves."""
    def key():
        return [s["key"] for s in json.loads(get(node, "/state.json", **LOGIN)[1])["services"] if s["name"] == name]
    number = wait_for("the service", key)[0]
    show(chrome, node)
    chrome.sees(f"[data-service='service {number}']", name)
    chrome.click(f"[data-service='service {number}']")
    return lambda: get(node, f"/why.json?service={number}", **LOGIN)[1]


def test_refusals_are_explained_for_each_node(lab, chrome):
    lab.docker("node", "update", "--label-add", "owner=alice", "node4")
    lab.create("huge", Resources={"Reservations": {"MemoryBytes": 1 << 50}},
               Placement={"Constraints": ["node.labels.owner != alice"]})

    def with_all_nodes_ready():
        text = why(lab, "huge")
        return "no suitable node" in text and "availability" not in text and text
    text = wait_for("the pending task", with_all_nodes_ready)
    assert "The pending task fits on 0 of 4 nodes" in text
    assert len(re.findall(r"node\d +0 +resources +needs 1PiB memory, [\d.]+[MGT]iB of [\d.]+[MGT]iB free", text)) == 4
    assert text.count("needs node.labels.owner != alice, has alice") == 1
    report = open_service(chrome, 2, "huge")
    chrome.sees(".reasons .nodes li", "^node1, node2, node3refusedresources: needs 1PiB memory, .* free$")
    chrome.sees(".reasons .nodes li", "^node4.*constraints: constraint 1 of 1, on a label, is not met")
    chrome.sees(".reasons .tasks li", "huge.1 pending.*needs 1PiB memory; at most")
    assert "owner" not in report() and "alice" not in report()
    lab.api("DELETE", "/services/huge")


def test_unhealthy_task_is_explained_with_its_probe(lab, chrome):
    lab.create("sick", RestartPolicy={"Condition": "any", "Delay": 3 * 10**9}, ContainerSpec={
        "Image": "busybox:1",
        "Command": ["sh", "-c", "trap 'exit 4' TERM; echo listening; touch /up; sleep 999 & wait"],
        "Healthcheck": {"Test": ["CMD-SHELL", "until [ -e /up ]; do usleep 10000; done; "
                                              "echo connection refused; exit 7"],
                        "Interval": 200000000, "Retries": 2}})
    # A busy node can report a failure without the output, so this may take several attempts.
    wait_for("the failure", lambda: re.search(
        r"Reason: task: unhealthy container\n  Exit code: 4\n  Last output:\n    \| listening\n"
        r"  Last health probe: exit code 7, \w+ ago\n    \| connection refused\n", why(lab, "sick")), 60)
    assert "task: unhealthy container: the last probe exited with 7: connection refused" in [
        t["Status"].get("Err") for t in lab.tasks("sick")]
    open_service(chrome, 2, "sick")
    chrome.sees(".reasons pre", "connection refused")
    chrome.sees("#panel pre", "listening")
    report = open_service(chrome, 1, "sick")  # without --visualizer-output
    chrome.sees(".reasons .tasks li", "unhealthy container · exit 4.*Last health probe at .*: exit 7")
    for text in (report(), get(1, "/state.json")[1]):
        assert "connection refused" not in text and "listening" not in text
    lab.api("DELETE", "/services/sick")


@step()
def test_paused_update_is_shown(lab, chrome):
    show(chrome, 1)
    lab.create("shop_api", replicas=2, RestartPolicy={"Condition": "none"})
    lab.wait_running("shop_api", 2)
    lab.update("shop_api", lambda s: s["TaskTemplate"]["ContainerSpec"].update(Command=["/misspelt"]))
    chrome.sees(".problem", "shop_api update paused · .*misspelt", 60)
    chrome.sees(".chip .update", "paused · 0 of 2 new · busybox:1")
    lab.api("DELETE", "/services/shop_api")


@step()
def test_node_power_failure_and_recovery_are_shown(lab, chrome):
    show(chrome, 2)
    lab.create("web", replicas=8)
    lab.wait_running("web", 8, 60)
    slots = [t["Slot"] for t in lab.running("web") if lab.number_of(t["NodeID"]) == 4]
    lab.run("kill", 4, "all")
    chrome.sees(".problem", rf"node4 down ([4-9]|\d\d) s · {len(slots)} tasks? moved, {len(slots)} running", 60)
    assert chrome.texts(".node h2")[0] == "node4"
    chrome.click(f".task[aria-label^='web.{slots[0]} ']")
    lab.run("start", 4)
    chrome.sees(".attempts li", "interrupted on node4.*its node lost power", 60)
    assert not any("exit" in text for text in chrome.texts(".attempts .more"))
    assert not any("exit" in t["Status"].get("Err", "") for t in lab.tasks("web"))
    wait_for("all is well", lambda: not chrome.texts(".problem"))


@step(test_task_output_is_shown_only_if_enabled, test_paused_update_is_shown,
      test_node_power_failure_and_recovery_are_shown)
def test_timeline_shows_all_problems_of_the_last_hour(lab, chrome):
    spans = json.loads(get(1, "/state.json")[1])["spans"]
    assert {(s["kind"], s.get("name")) for s in spans} >= {
        ("loop", "crasher"), ("paused", "shop_api"), ("down", "node4")}
    show(chrome, 2)
    chrome.focus("#slider")
    for problem, part, name in (("node4 down", ".node.down h2", "node4"), ("crasher", ".restarting b", "crasher.1")):
        for _ in spans * 2:
            if problem not in chrome.js("return slider.ariaValueText"):
                chrome.key("PageDown")
        chrome.sees(part, name)
    chrome.key("/")
    chrome.type("web")
    assert chrome.driver.current_url.endswith("?q=web&view=placement")


def test_partitioned_manager_reports_no_leader(lab, chrome):
    show(chrome, 1)
    lab.run("partition", 1, 2)
    lab.run("partition", 1, 3)
    chrome.sees(".problem", "no updates since", 60)
    assert chrome.texts("#link-text") == ["no leader"] and not chrome.texts("#board .running")
    lab.run("heal")
    chrome.sees("#link-text", "live", 60)


@step(test_task_output_is_shown_only_if_enabled)
def test_last_hour_survives_a_kill_of_the_manager(lab, chrome):
    def state(path="/state.json"):
        return json.loads(get(1, path)[1])

    def tasks_at(ms):
        return {t["id"]: t["state"] for t in state(f"/past.json?at={ms}")["tasks"]}

    file = pathlib.Path(f"/var/lib/swarm-lab/{lab.name}/1/manager/visualizer-history")
    before = wait_for("the crash loop is over", lambda: (s := state()) and all(
        "to" in span for span in s["spans"] if span["kind"] == "loop") and s)
    loop = next(span for span in before["spans"] if span["kind"] == "loop" and span["name"] == "crasher")
    moment = (loop["from"] + loop["to"]) // 2
    tasks = tasks_at(moment)
    assert "failed" in tasks.values()

    def is_saved():
        """A write that ends this much later has also begun after the crash loop."""
        lab.api("POST", "/configs/create", {"Name": f"change-{time.time_ns()}", "Data": "eA=="})
        return file.stat().st_mtime * 1000 > loop["to"] + 10000

    wait_for("the history is saved", is_saved, 120, every=1)
    assert b"crasher" not in file.read_bytes()

    lab.run("kill", 1, "swarm-manager")
    wait_for("the state is loaded", lambda: get(1, "/state.json")[0] == 200, 60)
    after = wait_for("the history is back", lambda: (s := state())["kept"] == before["kept"] and any(
        span["kind"] == "gap" for span in s["spans"]) and s, 60)
    assert loop in after["spans"]
    assert tasks_at(moment) == tasks
    show(chrome, 1)
    wait_for("the gap", lambda: chrome.js("return document.querySelector('#slider .gap') !== null"))
    chrome.focus("#slider")

    def select_the_gap():
        """The slider treats the last half second as now, and the gap may be that recent."""
        chrome.key("End")
        for _ in after["spans"]:
            chrome.key("PageDown")
            if "This manager recorded nothing" in chrome.js("return slider.ariaValueText"):
                return True
        return False

    wait_for("the gap is selected", select_the_gap)


def test_every_manager_shows_a_node_as_unknown_until_it_reports(lab, chrome):
    """It restarts all nodes, which ends the options of node 2."""
    def states(node):
        text = lab.run("exec", node, "--", "curl", "-sf", "--noproxy", "*", "-m", "5",
                       "http://127.0.0.1:8080/state.json", check=False)
        return {n["name"]: n["state"] for n in json.loads(text or "{}").get("nodes", [])}

    def all_show(last):
        expected = {"node1": "ready", "node2": "ready", "node3": "ready", "node4": last}
        return all(states(node) == expected for node in (1, 2, 3))
    lab.docker("swarm", "update", "--dispatcher-heartbeat", "60s")  # no node is marked down
    for node in (1, 2, 3, 4):
        lab.run("kill", node, "all")
    for node in (1, 2, 3):
        lab.run("start", node)
    wait_for("the managers' nodes", lambda: all_show("unknown"), 60)
    PORTS[1] = lab.forward(1, 8080)
    show(chrome, 1)
    chrome.sees("#board", "it has not reported yet", 30)
    assert "No problems" not in chrome.texts("#verdict")[0]
    lab.run("start", 4)
    wait_for("the worker", lambda: all_show("ready"), 60)

    former = lab.leader()
    others = [node for node in (1, 2, 3) if node != former]
    lab.run("kill", former, "swarm-manager")
    for _ in range(20):
        assert all(set(states(node).values()) == {"ready"} for node in others)
