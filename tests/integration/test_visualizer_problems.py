# SPDX-License-Identifier: Apache-2.0
"""How the visualizer shows problems at phone, laptop and wall display sizes, with 0, 3 and 500 other tasks.

The tests generate the event streams. Six of the eighteen combinations with light and dark themes run by default;
SWARM_PAGE_ALL=1 runs all of them. test_visualizer_cluster.py uses real daemons."""
import itertools
import os
import re
import types
import urllib.parse

import pytest
from selenium import webdriver

from helpers import browser as chromium, page_server as ps

HEIGHTS = {390: 844, 1366: 768, 2560: 1440}
SCHEMES = ("light", "dark")
CASES = list(itertools.product(HEIGHTS, (0, 3, 500), SCHEMES)) if os.environ.get("SWARM_PAGE_ALL") else [
    (390, 3, "dark"), (1366, 500, "dark"),
    *(pytest.param(case, marks=pytest.mark.slow) for case in (
        (390, 500, "light"), (1366, 0, "dark"), (1366, 3, "light"), (2560, 500, "light")))]
LONG = "production-europe-west-invoices-and-reminders-pdf-renderer-"
CRASHER = "[data-stop='200/1']"
LOOP = ".problem[data-show='replica 200/1']"


@pytest.fixture(scope="module")
def chrome():
    b = chromium.start(webdriver)
    yield b
    b.stop()


def calm(tasks):
    return ps.many(tasks, 12, min(tasks, 5)) if tasks else ps.cluster(map(ps.node, range(1, 13)))


@pytest.fixture(scope="module", params=CASES, ids=lambda case: "-".join(map(str, case)))
def opened(request, chrome):
    """A page that was opened before the problems began."""
    width, tasks, scheme = request.param
    server = ps.PageServer(calm(tasks))
    chrome.size(width, HEIGHTS[width])
    chrome.media(prefers_color_scheme=scheme)
    chrome.open(server.url)
    assert chrome.driver.title == "swarm" and not chrome.texts("#problems")
    change = ps.trouble(server.state)
    change["services"] += [ps.service(202, LONG + "web"), ps.service(203, LONG + "worker")]
    change["tasks"] += [ps.task(8000, 202, 1, 3, "failed", halted=1, error="its node lost power or was restarted"),
                        ps.task(8001, 202, 1, 2), ps.task(8002, 203, 1, 2)]
    server.send(**change)
    chrome.sees(".problem", "node9")
    yield types.SimpleNamespace(server=server, width=width, height=HEIGHTS[width], tasks=tasks, scheme=scheme,
                                phone=width == 390, problems=change["problems"])
    server.close()


@pytest.fixture(autouse=True)
def page(chrome, opened):
    yield opened
    chrome.js("""for (const what of ['[data-close]', '#all', '.fold[aria-expanded=true]'])
                     document.querySelectorAll(what).forEach(e => e.click());
                 document.activeElement.blur(); scrollTo(0, 0)""")
    assert not [e for e in chrome.driver.get_log("browser") if e["level"] == "SEVERE" and "events" not in e["message"]]


def press(chrome, selector):
    chrome.focus(selector)
    chrome.key("Enter")


def search(chrome, text):
    chrome.js("document.activeElement.blur()")
    chrome.key("/")
    chrome.type(text)
    return chrome.names(".task:not(.unlit)")


def is_in_sight(chrome, selector):
    return chrome.js("""const e = document.querySelector(arguments[0]), r = e.getBoundingClientRect();
        return e.contains(document.elementFromPoint(r.left + r.width / 2, r.top + r.height / 2))""", selector)


def test_one_search_finds_service_node_image_state_and_error(chrome):
    assert search(chrome, "SHOP_") == ["shop_api.1", "shop_api.2"]
    assert search(chrome, "shop node1") == ["shop_api.1"]
    assert search(chrome, "shop/api:2") == ["shop_api.2"]
    assert search(chrome, "restarting") == ["crasher.1"]
    assert search(chrome, "(nothing") == [] and "No task matches" in chrome.texts("#empty")[0]
    assert search(chrome, '"exit 3"') == ["crasher.1"]
    assert chrome.driver.current_url.endswith("?q=%22exit+3%22&view=placement")
    chrome.open(chrome.driver.current_url)
    assert chrome.names(".task:not(.unlit)") == ["crasher.1"]


def test_each_problem_has_a_sticky_line_that_links_to_its_object(chrome):
    down, loop, paused = chrome.texts(".problem")
    assert re.fullmatch(r"node9 down \d+ (s|min) · 45 tasks moved, 43 running", down)
    assert loop == "crasher restarting · 4 failures in 25 s · exit 3"
    assert paused == "shop_api update paused · No such image"
    assert chrome.texts(".node h2")[:2] == ["node9", "node1"] and "1 down" in chrome.texts("#summary")[0]
    chrome.js("scrollTo(0, 100000)")
    assert is_in_sight(chrome, ".problem")
    press(chrome, ".problem")
    assert is_in_sight(chrome, "#n9") and is_in_sight(chrome, "#panel-title")
    assert "heartbeat failure" in chrome.texts("#panel")[0]


def test_title_and_icon_show_the_problem_count(chrome):
    assert chrome.driver.title == "(3) swarm"
    assert ">3</text>" in urllib.parse.unquote(chrome.js("return document.getElementById('icon').href"))


def test_crash_loop_is_shown_while_the_task_is_running(chrome):
    press(chrome, LOOP)
    assert is_in_sight(chrome, CRASHER + ".restarting")
    assert "crash loop · 4 restarts" in chrome.texts("#panel dd")
    assert chrome.texts(".attempts li")[0].startswith("running on node1")


def test_logs_command_is_offered_when_output_is_disabled(chrome):
    press(chrome, LOOP)
    assert "--visualizer-output" in chrome.texts("#panel .hint")[0]
    chrome.js("document.addEventListener('copy', () => window.copied = String(getSelection()))")
    press(chrome, "[data-copy]")
    assert chrome.js("return copied") == "swarm service logs --tail 20 crasher"
    chrome.key("Escape")
    assert chrome.focused() == "crasher restarting" and not chrome.texts("#panel")


def test_update_shows_progress_image_and_pause_reason(chrome):
    assert chrome.texts(".chip .update") == ["paused · 1 of 2 new · api:2"]
    press(chrome, "[data-service='service 201']")
    remedy = ('If the cause is gone, continue with "swarm service update shop_api". Otherwise deploy a corrected '
              'version, or run "swarm service rollback shop_api".')
    assert chrome.texts("#panel .note .remedy") == [remedy]
    assert chrome.texts("#panel .note") == ["update paused · No such image" + remedy]
    assert "1 × shop/api:1 (outdated)\n1 × shop/api:2 (new)" in chrome.texts("#panel dd")


def test_long_names_are_shown_whole(chrome):
    search(chrome, "renderer")
    assert chrome.texts(".chip .name") == [LONG + "web", LONG + "worker"]
    assert chrome.js("return [...document.querySelectorAll('.chip .name, .task b')]"
                     ".every(e => e.scrollWidth <= e.clientWidth)")


def test_power_failure_is_not_shown_as_a_task_failure(chrome):
    search(chrome, "renderer")
    press(chrome, "[data-service='service 202']")
    press(chrome, "#panel [data-show='replica 202/1']")
    assert re.match("interrupted on node3.*lost power", chrome.texts(".attempts li")[1])
    assert not chrome.texts("#panel .bad")


def test_the_board_fits_the_screen(chrome, page):
    assert chrome.js("return document.documentElement.scrollWidth") <= page.width
    if page.phone:
        assert chrome.box(".node")["top"] - chrome.box("#problems")["height"] < page.height * 0.2
        assert chrome.box("#board")["height"] < page.height and not chrome.names(".task")
        press(chrome, "[data-fold='1']")
        assert "crasher.1" in chrome.texts(".task b")
    else:
        assert bool(chrome.texts(".overview")) == (page.tasks > 100)
        press(chrome, "[data-view=overview]")
        assert chrome.box("#board")["bottom"] <= page.height and len(chrome.names(".task")) > page.tasks
        squares_are_named_and_lit(chrome)
        press(chrome, f"[data-view={'overview' if page.tasks > 100 else 'cards'}]")


def squares_are_named_and_lit(chrome):
    second = chrome.names("[aria-labelledby=n1] .task")[1]
    chrome.focus("#n1 button")
    for key in ("ArrowDown", "Home", "ArrowRight"):
        chrome.key(key)
    assert [chrome.focused()] == [second] == chrome.texts("#details b")
    chrome.point("[data-stop='201/2']")
    chrome.sees("#details", "shop_api.2running · node2")
    chrome.point("h1")
    press(chrome, "[data-service='service 201']")
    assert chrome.names(".lit") == ["shop_api.1", "shop_api.2"] and "crasher.1" in chrome.names(".unlit")


def test_contrast_and_accessibility_tree(chrome, page):
    press(chrome, LOOP)
    for scheme in sorted(SCHEMES, key=page.scheme.__eq__):
        chrome.media(prefers_color_scheme=scheme)
        assert [row for row in chrome.js(chromium.CONTRAST) if not row[0]] == []
    tree = set(chrome.accessibility())
    assert tree >= {("list", "Problems"), ("button", "crasher restarting · exit 3"), ("slider", "The last hour"),
                    ("complementary", "crasher.1"), ("heading", "Attempts"), ("region", "node9"),
                    ("button", "crasher.1 · crash loop · task: non-zero exit (3)")}
    assert ("button", "") not in tree


def test_the_time_line_shows_the_board_as_it_was(chrome, page):
    span = page.server.state["spans"][0]
    then = ps.cluster([ps.node(1), ps.node(4, state="down")], problems=[ps.problem("down", 4, "node4", 2000)])
    page.server.past = lambda at: then if span["from"] <= at < span["to"] else ps.cluster([ps.node(1)])
    assert len(chrome.texts(".span.of-node")) == len(chrome.texts(".span.of-service")) == 2
    chrome.drag("#slider", 0.9, 0.7, 0.48)
    chrome.sees(".problem", "node4 down")
    assert chrome.texts(".node h2") == ["node4", "node1"] and chrome.texts("#link-text") == ["the past"]
    assert chrome.driver.title == "(3) swarm"
    chrome.key("Home")
    chrome.sees("#summary", "^1 node")
    chrome.key("PageUp")
    chrome.sees(".problem", "node4 down")
    chrome.key("End")
    assert chrome.texts(".node.down h2") == ["node9"] and chrome.texts("#link-text") == ["live"]


def test_panel_and_focus_follow_a_replica_across_restarts(chrome, page):
    press(chrome, LOOP)
    chrome.focus(CRASHER)
    change = ps.crashed(6, on=2, output="\x1b[31mno database\x1b[0m\n")
    page.server.send(tasks=change["tasks"])
    chrome.sees(".attempts li", "running on node2")
    assert chrome.focused() == "crasher.1" and chrome.texts("#panel-title") == ["crasher.1"]
    assert chrome.texts(".attempts .more") == ["exit 3"] * 6 and chrome.texts("#panel pre") == ["no database"]


def test_a_problem_is_announced_when_it_begins_and_when_it_ends(chrome, page):
    chrome.js("""window.said = [];
        new MutationObserver(() => said.push(live.textContent)).observe(live, { childList: true })""")
    for n in range(3, 9):
        loop = ps.problem("loop", 204, "mailer", last=ps.now(), count=1, failures=n)
        page.server.send(problems=[*page.problems, loop],
                         changes=[ps.entry(50 + n, n, "mailer.1", "running", "failed")])
    page.server.send(problems=page.problems)
    chrome.sees("#live", "mailer is no longer restarting")
    said = " ".join(chrome.js("return said"))
    assert said.count("mailer") == 2 and "mailer restarting · 3 failures" in said


def test_partitioned_manager_shows_the_age_of_its_state(chrome, page):
    page.server.send(leader="", cut=ps.now() - 7300000, problems=[ps.problem("cut", 0, "")])
    chrome.sees(".problem", r"This manager sees no leader · no updates since [\d:]+, 2 h ago")
    assert chrome.texts("#link-text") == ["no leader"] and "running" not in chrome.texts("#summary")[0]
    assert set(chrome.texts(".word")) == {"was ready", "was down"} and not chrome.texts("#board .running")
