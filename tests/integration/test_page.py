# SPDX-License-Identifier: Apache-2.0
"""The visualizer's page in a real browser, on streams that the test writes.
What it says of trouble is in test_page_trouble.py."""
import re
import shlex

import pytest
from selenium import webdriver

import browser as chromium
import page_server as ps
from conftest import wait_for


@pytest.fixture(scope="module")
def chrome():
    b = chromium.start(webdriver)
    yield b
    b.stop()


@pytest.fixture
def page(chrome):
    """page(cluster): the server behind the page that is now open."""
    servers = []

    def make(state, width=1280, height=800, query="", **media):
        chrome.size(width, height)
        chrome.media(**media)
        servers.append(ps.PageServer(state))
        chrome.open(servers[-1].url + query)
        return servers[-1]
    yield make
    for s in servers:
        s.close()
    errors = [e for e in chrome.driver.get_log("browser")
              if e["level"] == "SEVERE" and "events" not in e["message"]]
    assert not errors  # nothing was thrown, nothing ran into the Content-Security-Policy


def names(chrome):
    return chrome.texts(".task b")


@pytest.mark.parametrize("tasks", [0, 1, 500])
def test_right_with_any_number_of_tasks(chrome, page, tasks):
    page(ps.many(tasks), query="?view=cards")
    assert len(names(chrome)) == tasks
    assert f"{tasks} task{'' if tasks == 1 else 's'} running" in chrome.texts("#summary")[0]
    assert chrome.texts(".node h2") == ["node1", "node2", "node3", "node4"]
    # Each card says all there is to say, in words.
    for part in (".task b", ".task .state", ".task .image", ".task .age"):
        assert len([t for t in chrome.texts(part) if t]) == tasks


def test_an_empty_cluster_says_what_to_do(chrome, page):
    page(ps.cluster([ps.node(1)]))
    assert "swarm service create" in chrome.texts("#empty")[0]
    assert chrome.texts(".none") == ["No tasks"]


def test_nodes_show_role_leader_availability_health_and_resources(chrome, page):
    page(ps.everything())
    columns = {c.pop(0): c for c in chrome.js("""
        return [...document.querySelectorAll('.node:not(.waiting)')].map(n => [n.querySelector('h2').textContent,
            n.querySelector('.badges').textContent, n.querySelector('.meta').textContent,
            ...[...n.querySelectorAll('.value, .why')].map(e => e.textContent)])""")}
    assert columns["node1"][0] == "★ leaderthis page" and columns["node1"][1].startswith("ready")
    assert columns["node2"][0] == "managerdrained"
    assert "down for" in columns["node3"][1] and "heartbeat failure" in columns["node3"]
    assert columns["node4"][0] == "worker"
    assert "0.6 used, 2 reserved of 4" in columns["node4"]
    assert "2 used, 1 reserved of 8 GiB" in columns["node4"]
    assert columns["node5"][0] == "workerpaused" and columns["node5"][1].startswith("unknown")


def test_what_cannot_be_placed_has_a_column_with_the_reason(chrome, page):
    server = page(ps.everything())
    assert chrome.texts(".node.waiting .task b") == ["hello_web.3"]
    assert "insufficient memory" in chrome.texts(".node.waiting .error")[0]
    server.send(tasks=[ps.task(1004, 100, 3, 4)])
    wait_for("the column goes", lambda: not chrome.texts(".node.waiting h2"), 10)
    assert "hello_web.3" in chrome.texts("#board section[aria-labelledby=n4] b")


def test_states_are_told_apart_by_words_and_shapes(chrome, page):
    page(ps.everything())
    seen = chrome.js("""return [...document.querySelectorAll('.task')].map(t => [t.querySelector('b').textContent,
        t.querySelector('.state').textContent, t.querySelector('use').getAttribute('href')])""")
    assert ["hello_web.2", "starting", "#g-starting"] in seen
    assert ["hello_redis.1", "stopping", "#g-stopping"] in seen
    assert ["batch.1", "failed · 1 restart", "#g-failed"] in seen
    assert ["batch.2", "complete", "#g-complete"] in seen
    assert ["hello_web.3", "pending", "#g-pending"] in seen
    assert ["hello_web.3", "was running", "#g-lost"] in seen  # its node is down
    assert sum(s[0] == "batch.1" for s in seen) == 1  # what was replaced is history


def test_a_task_that_outlasts_a_newer_one_stands_for_its_replica(chrome, page):
    page(ps.cluster([ps.node(1)], [ps.service(100, "web")],
                    [ps.task(1000, 100, 1, 1), ps.task(1001, 100, 1, 1, "rejected", desired="shutdown")]))
    assert chrome.texts(".task .state") == ["running"]


def test_a_change_touches_its_own_card_only(chrome, page):
    server = page(ps.many(500), query="?view=cards")
    chrome.js("""window.touched = new Set(); window.kept = document.querySelectorAll('.task')[250];
        new MutationObserver(l => l.forEach(m => {
            const t = (m.target.nodeType === 1 ? m.target : m.target.parentElement).closest('.task');
            if (t && !m.target.parentElement.closest('.age')) touched.add(t.dataset.stop); }))
          .observe(board, { subtree: true, childList: true, characterData: true, attributes: true });""")
    server.send(tasks=[ps.task(1007, 102, 2, 2, "failed", 0, error="boom")],
                changes=[ps.entry(20, 1007, "worker.2", "running", "failed", service=102, node=2, error="boom")])
    wait_for("the error", lambda: "boom" in chrome.texts(".task .error"), 10)
    assert chrome.js("return [...touched]") == ["102/2"]
    assert chrome.js("return kept.isConnected")
    assert chrome.texts("#log li b")[0] == "worker.2"


def test_services_are_filtered(chrome, page):
    page(ps.many(20))
    chrome.js("[...document.querySelectorAll('.chip')].find(c => c.textContent.startsWith('api')).click()")
    assert set(n.split(".")[0] for n in names(chrome)) == {"api"}
    assert chrome.js("return document.querySelector('.chip[aria-pressed=true] .name').textContent") == "api"
    chrome.key("Escape")
    assert len(names(chrome)) == 20
    chrome.js("const s = document.getElementById('search'); s.value = 'WOR'; s.dispatchEvent(new Event('input'))")
    assert set(n.split(".")[0] for n in names(chrome)) == {"worker"}


def test_latest_changes_are_there_at_once_and_continue_in_place(chrome, page):
    server = page(ps.everything())
    assert len(chrome.texts("#log li")) == 5
    again = dict(ps.entry(9, 1004, "hello_web.3", "new", "running", service=100, node=4), id=5)
    server.send(changes=[again])
    wait_for("it moved on", lambda: "new → running on node4" in chrome.texts("#log li:first-child .way"), 10)
    assert len(chrome.texts("#log li")) == 5


def test_everything_can_be_done_by_keyboard(chrome, page):
    page(ps.everything())
    chrome.js("document.activeElement.blur()")
    stops = []
    for _ in range(12):
        chrome.key("Tab")
        stops.append(chrome.focused())
        # Visible focus, wherever it is.
        assert chrome.js("const s = getComputedStyle(document.activeElement);"
                         "return s.outlineStyle !== 'none' && parseFloat(s.outlineWidth) >= 2"), stops
        if stops[-1] == "log-scroll":
            break
    assert stops == ["search", "Cards", "Overview", "slider", "all", "agent", "batch", "hello_redis", "hello_web",
                     "node3", "log-scroll"]
    # One stop for all cards, arrows inside.
    assert chrome.js("return document.querySelectorAll('#board [tabindex=\"0\"]').length") == 1
    chrome.key("Tab", modifiers=8)
    chrome.key("ArrowDown")
    assert chrome.focused() == "hello_web.3"
    chrome.key("ArrowRight")
    chrome.key("ArrowRight")
    assert chrome.js("return document.activeElement.closest('section').querySelector('h2').textContent") == "node1"
    chrome.key("Home")
    assert chrome.focused() == "agent"
    chrome.key("ArrowDown")
    assert chrome.focused() == "batch.1"
    chrome.key("End")
    assert chrome.focused() == "hello_web.1"
    # Details come with the focus, and go with Escape.
    assert "Task ID" in chrome.texts("#details")[0]
    chrome.key("Escape")
    assert chrome.texts("#details") == []
    chrome.key("Enter")
    wait_for("pinned", lambda: chrome.js("return document.activeElement.getAttribute('aria-expanded')") == "true", 5)
    chrome.key("Escape")
    assert chrome.focused() == "hello_web.1"


def test_focus_stays_near_when_its_card_goes(chrome, page):
    server = page(ps.many(12, 1, 1))
    chrome.js("document.querySelectorAll('.task')[4].focus()")
    assert chrome.focused() == "web.5"
    server.send(gone=[1004])
    wait_for("the next has it", lambda: chrome.focused() == "web.6", 10)
    server.set(ps.many(3, 1, 1))
    wait_for("three are left", lambda: len(names(chrome)) == 3, 10)
    assert chrome.focused() in ("web.1", "web.2", "web.3")


def test_hovering_shows_details_that_can_be_reached(chrome, page):
    page(ps.everything())
    chrome.point(".task.failed")
    wait_for("details", lambda: chrome.texts("#details"), 10)
    text = chrome.texts("#details")[0]
    assert "batch.1" in text and "task: non-zero exit (1)" in text and "Exit code1" in text
    assert "1 restart" in text and "registry.example/team/web:1.4.2" in text
    chrome.point("#details dl")
    chrome.point("header")
    wait_for("gone", lambda: not chrome.texts("#details"), 10)


def test_a_screen_reader_is_told_everything_once(chrome, page):
    page(ps.everything())
    tree = chrome.accessibility()
    assert ("main", "Nodes and their tasks") in tree
    assert ("complementary", "Latest changes") in tree
    assert ("group", "Filter by service") in tree
    assert ("searchbox", "Search service, node, image, state or error") in tree
    assert ("region", "node3") in tree and ("heading", "node3") in tree
    assert any(r == "button" and n.startswith("batch.1") and "failed" in n and "non-zero exit" in n for r, n in tree)
    assert not any(r in ("button", "link", "searchbox") and not n for r, n in tree)
    assert ("status", "") in [(r, n) for r, n in tree]
    assert sum(r == "main" for r, _ in tree) == 1
    assert sum(r == "list" for r, _ in tree) >= 5


def test_the_live_region_does_not_flood(chrome, page):
    server = page(ps.many(0, 12))
    server.send(problems=[ps.problem("down", i, f"node{i}") for i in range(2, 13)])
    chrome.sees("#live", r"^node2 down .* node5 down \d+ s. And 7 more$")


def test_a_browser_without_shared_workers_has_its_own_stream(chrome, page):
    script = chrome.driver.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", {"source": "delete SharedWorker"})
    server = page(ps.many(5))
    chrome.driver.execute_cdp_cmd("Page.removeScriptToEvaluateOnNewDocument", script)
    assert chrome.js("return typeof SharedWorker") == "undefined"
    server.send(gone=[1000])
    chrome.sees("#summary", "4 tasks running")


def test_seven_tabs_share_one_stream_which_outlives_the_first(chrome, page):
    server = page(ps.many(5))
    server.send(gone=[1000])
    for _ in range(6):
        chrome.driver.switch_to.new_window("tab")
        chrome.open(server.url)
        chrome.sees("#summary", "4 tasks running")
    chrome.close_other_tabs()
    server.send(gone=[1001])
    chrome.sees("#summary", "3 tasks running")
    assert server.opened == 1


def test_a_tab_in_the_background_counts_and_tells_on_return(chrome, page):
    server = page(ps.many(5, 12))
    tab = chrome.driver.current_window_handle
    other = chrome.driver.execute_cdp_cmd("Target.createTarget", {"url": "about:blank"})
    wait_for("hidden", lambda: chrome.js("return document.hidden"))
    server.send(**ps.trouble(server.state))
    wait_for("the count", lambda: chrome.driver.title == "(3) swarm")
    server.send(problems=[], spans=[ps.span("down", 4, "node4", 900, 800), ps.span("down", 9, "node9", 20, 0)],
                changes=[ps.entry(50, 100, "web", "1", "5 replicas", "service")])
    wait_for("no count", lambda: chrome.driver.title == "swarm")
    chrome.driver.execute_cdp_cmd("Target.closeTarget", other)
    chrome.driver.switch_to.window(tab)
    chrome.sees("#away ul", r"^node9 down [\d:]+ to [\d:]+web 5 replicas$")
    chrome.click("#away .link")
    chrome.sees("#then", "As it was at")
    chrome.click("[data-dismiss]")
    assert not chrome.texts("#away")


def test_the_page_is_small():
    assert ps.page_bytes() <= 120000


SCHEMES = [("light", 1280), ("dark", 1280), ("light", 400), ("dark", 400)]


@pytest.mark.parametrize("scheme,width", SCHEMES)
def test_contrast_of_every_pair_of_colours(chrome, page, scheme, width):
    state = ps.everything()
    # Every colour of services, plain, chosen and failed.
    state["services"] += [ps.service(200 + i, f"svc{i}") for i in range(12)]
    state["tasks"] += [ps.task(2000 + i, 200 + i, 1, 4, "failed" if i % 2 else "running", error="no" if i % 2 else "")
                       for i in range(12)]
    server = page(state, width=width, prefers_color_scheme=scheme, prefers_reduced_motion="reduce")
    chrome.js("document.querySelector('.chip.failed').click(); document.querySelector('.task.failed').focus()")
    rows = chrome.js(chromium.CONTRAST)
    chrome.js("document.getElementById('all').click();"
              "document.querySelectorAll('.fold').forEach(f => f.click())")
    server.cut(refuse=True)
    wait_for("the banner", lambda: chrome.texts("#banner-text"), 10)
    rows += chrome.js(chromium.CONTRAST)
    assert len({r[3] for r in rows if r[1] == "band"}) >= 12
    assert [r for r in rows if not r[0]] == []


@pytest.mark.parametrize("width", [320, 400, 900])
def test_narrow_screens_do_not_scroll_sideways(chrome, page, width):
    state = ps.everything()
    state["services"].append(ps.service(150, "a-very-long-service-name-" + "x" * 60, ports=["8082→80/tcp"]))
    state["tasks"].append(ps.task(1500, 150, 1, 1, "failed", error="E" * 300, image="registry.example/" + "y" * 120))
    page(state, width=width, query="?q=e")  # unfolds the nodes
    assert chrome.js("return document.documentElement.scrollWidth") <= width


def test_motion_is_reduced_when_asked_for(chrome, page):
    page(ps.everything(), prefers_reduced_motion="reduce")
    assert chrome.js("return document.getAnimations().length") == 0
    page(ps.everything(), prefers_reduced_motion="no-preference")
    assert chrome.js("return document.getAnimations().length") > 0


HOSTILE = ["<img src=x onerror=document.title='owned'>", "<script>document.title='owned'</script>",
           "\"><svg onload=document.title='owned'>", "javascript:alert(1)", "&lt;b&gt;", "\u202eevil", "__proto__"]


def test_names_are_text_never_markup(chrome, page):
    s = [ps.service(100 + i, h, ports=[h], update=h, updateMessage=h) for i, h in enumerate(HOSTILE)]
    t = [ps.task(1000 + i, 100 + i, 1, 1, "failed", image=h, error=h, id=h, message=h, output=h)
         for i, h in enumerate(HOSTILE)]
    c = [ps.entry(i + 1, 1000 + i, h, h, h, service=100 + i, node=1, error=h) for i, h in enumerate(HOSTILE)]
    page(ps.cluster([ps.node(1, name=HOSTILE[0], addr=HOSTILE[0], message=HOSTILE[1], role=HOSTILE[2])], s, t, c))
    shown = chrome.texts(".task b")
    assert sorted(shown) == sorted(h + ".1" for h in HOSTILE)
    assert sorted(chrome.texts(".task .error")) == sorted(HOSTILE)
    for i in range(len(HOSTILE)):
        chrome.click(f"[data-stop='{100 + i}/1']")
        assert chrome.texts("#panel pre") == [HOSTILE[i]]
        assert shlex.split(chrome.texts("#panel code")[0])[-1] == HOSTILE[i]
    assert chrome.js("return document.querySelectorAll('img, body script:not([src]), [onerror], [onload]').length") == 0
    assert chrome.js("return document.title") == "swarm"


def test_markup_and_inline_code_are_refused_by_the_browser(chrome, page):
    server = page(ps.many(1))
    assert chrome.js("""try { document.body.innerHTML = '<b>x</b>'; return 'taken' } catch (e) { return e.name }""") == "TypeError"
    chrome.js("const s = document.createElement('style'); s.textContent = 'body { display: none }'; document.head.append(s)")
    assert chrome.js("return getComputedStyle(document.body).display") != "none"
    urls = chrome.js("return performance.getEntriesByType('resource').map(e => e.name)")
    assert urls and all(u.startswith(server.url) for u in urls)
    chrome.driver.get_log("browser")  # the two refusals


def test_a_lost_connection_is_shown_and_made_again(chrome, page):
    server = page(ps.many(5))
    server.cut(refuse=True)
    wait_for("the banner", lambda: "No connection" in "".join(chrome.texts("#banner-text")), 10)
    assert chrome.texts("#link-text") == ["connection lost"]
    assert len(names(chrome)) == 5  # what was known stays
    wait_for("longer and longer pauses", lambda: re.search("again in [3-9] s", chrome.texts("#banner-text")[0]), 30)
    assert chrome.driver.title == "(?) swarm"
    server.state = ps.many(7)
    server.refuse = False
    chrome.js("document.getElementById('retry')?.click()")
    wait_for("all of it", lambda: len(names(chrome)) == 7, 10)
    assert chrome.texts("#banner-text") == [] and chrome.texts("#link-text") == ["live"]


def test_it_connects_again_by_itself(chrome, page):
    server = page(ps.many(5))
    server.state = ps.many(6)
    server.cut(refuse=False)
    wait_for("the new state", lambda: len(names(chrome)) == 6, 10)


def test_silence_is_taken_for_a_lost_connection(chrome, page):
    server = page(ps.many(5))
    before = server.opened
    chrome.js("import('./stream.js').then(m => new m.Stream(() => {}, 500).open())")
    wait_for("opened again", lambda: server.opened > before + 1, 15)


def test_a_manager_without_leader_says_so(chrome, page):
    server = page(ps.many(5))
    server.send(leader="")
    chrome.sees("#link-text", "no leader")
    server.send(leader="2")
    wait_for("the badge moves", lambda: chrome.texts("section[aria-labelledby=n2] .badge") == ["★ leader"], 10)
    assert chrome.texts("#link-text") == ["live"]


def test_ages_go_on_without_traffic(chrome, page):
    page(ps.cluster([ps.node(1)], [ps.service(100, "web")], [ps.task(1000, 100, 1, 1, age=3)]))
    first = chrome.texts(".task .age")
    wait_for("older", lambda: chrome.texts(".task .age") != first, 10)
