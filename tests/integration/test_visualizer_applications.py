# SPDX-License-Identifier: Apache-2.0
"""The visualizer's view of the applications during real deploys, in two windows: one on the port of node1, and one that
"swarm visualizer" serves over SSH from the follower node2."""
import contextlib
import http.client
import json
import os
import re
import select
import shlex
import signal
import subprocess
import time
import types

import pytest
from selenium import webdriver

from helpers import browser, sshd
from helpers.cli import BIN, SWARM, swarm
from helpers.https_lab import Https
from helpers.lab import make_lab, wait_for
from helpers.steps import step

COMPOSE = """
services:
  web:
    build: .
    init: true
    healthcheck: {test: [CMD, wget, -qO-, "http://127.0.0.1:${PROBED:-80}/hostname"], interval: 1s, retries: 8}
    deploy:
      replicas: 2
      labels: {swarm.route: "shop.test,port=80"}
      update_config: {parallelism: 1, delay: 3s, monitor: 1s}
      rollback_config: {monitor: 1s}
      restart_policy: {delay: 1s}
  db:
    image: busybox:1
    init: true
    command: sh -c 'date >/data/rows; exec sleep 100000'
    volumes: ["rows:/data"]
    deploy: {placement: {constraints: [node.hostname==node1]}}
volumes: {rows: }
"""
SERVE = "exec httpd -f -h /etc"
SHOP = ".stack[aria-label=shop]"


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("apps", 3, managers=2)
    yield lab
    lab.down()


@pytest.fixture(scope="module")
def site(lab, tmp_path_factory):
    with contextlib.ExitStack() as cleanup:
        Https(lab).enable()
        servers = sshd.Servers(cleanup, f"SetEnv PATH={BIN}:/usr/bin:/bin\n")
        folder = tmp_path_factory.mktemp("client")
        servers.start(int(lab.pid("swarmd", 2)), lab.sock(2))
        ssh = ["/usr/bin/ssh", "-F", "/dev/null", *servers.client_options, "-p", str(lab.forward(2, 22))]
        (folder / "ssh").write_text(f'#!/bin/sh\nexec {shlex.join(ssh)} -o ControlPath=none "$@"\n')
        (folder / "ssh").chmod(0o755)
        wait_for("sshd", lambda: subprocess.run([folder / "ssh", "root@127.0.0.1", "true"], timeout=30).returncode == 0)
        client = cleanup.enter_context(subprocess.Popen(
            [SWARM, "-H", "ssh://root@127.0.0.1/run/swarm/swarm.sock", "visualizer"], stdout=subprocess.PIPE, text=True,
            env=dict(os.environ, PATH=f"{folder}:{os.environ['PATH']}")))
        cleanup.callback(client.terminate)
        assert select.select([client.stdout], [], [], 30)[0]
        ports = {"ssh": int(re.search(r":(\d+)/", client.stdout.readline())[1]), "port": lab.forward(1, 8080)}
        chrome = browser.start(webdriver)
        cleanup.callback(chrome.stop)
        windows = {}
        for name, port in ports.items():
            chrome.driver.switch_to.new_window("window")
            chrome.open(f"http://127.0.0.1:{port}/", view="")
            windows[name] = chrome.driver.current_window_handle

        def page(name):
            chrome.driver.switch_to.window(windows[name])
            return chrome
        project = tmp_path_factory.mktemp("project")
        (project / "compose.yaml").write_text(COMPOSE)
        yield types.SimpleNamespace(lab=lab, page=page, ports=ports, project=project)


def commit(site, script):
    (site.project / "Dockerfile").write_text(f"FROM busybox:1\nCOPY run /run.sh\nCMD {json.dumps(['sh', '/run.sh'])}\n")
    (site.project / "run").write_text(script + "\n")
    return subprocess.run("git init -q; git add .; git -c user.name=ann -c user.email=ann@example.com commit -qm next; "
                          "git rev-parse HEAD", shell=True, cwd=site.project, check=True, capture_output=True,
                          text=True, timeout=30).stdout[:7]


@contextlib.contextmanager
def running(site, *args, status=0, **env):
    with subprocess.Popen([SWARM, "-H", "unix://" + site.lab.sock(1), *args], cwd=site.project, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env={**os.environ, **env}) as process:
        try:
            yield
            output = process.communicate(timeout=120)[0]
            assert process.returncode == status, output
        finally:
            process.kill()


def get(site, through, path, **headers):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", site.ports[through], timeout=20)) as c:
        c.request("GET", path, headers=headers)
        response = c.getresponse()
        return response.status, response.read().decode()


@step()
def test_deploy_shows_its_revision_addresses_and_data(lab, site):
    site.first = commit(site, SERVE)
    with running(site, "deploy", "shop"):
        site.page("ssh").sees(SHOP + " .deploy", "Deploying revision 1", 60)
    for name in site.ports:
        page = site.page(name)
        page.sees(SHOP + " .verdict", "^working$")
        page.sees("#verdict", "No problems")
        page.sees(SHOP + " .data li", r"shop_rows on node1 · no backup")
        assert page.js("return document.querySelector(arguments[0]).href", SHOP + " a") == "https://shop.test/"
    assert re.fullmatch(r"revision 1 · \d+ \w+ ago", site.page("port").texts(".revision")[0])
    site.page("ssh").sees(".revision", f"^revision 1 · {site.first} · .* ago · root")
    site.page("ssh").sees(".survival", "Does not survive the loss of one machine: the managers would lose their quorum")
    assert swarm(lab, "status").stdout.splitlines()[-1].startswith("No problems")


@step(test_deploy_shows_its_revision_addresses_and_data)
def test_old_and_new_tasks_of_a_build_differ(lab, site):
    commit(site, "true; " + SERVE)
    page = site.page("port")
    with running(site, "deploy", "shop"):
        images = wait_for("both", lambda: len(t := page.texts(".images .outdated, .images .new")) == 2 and t, 60)
    assert len({re.search(r"@(\w{7}) ", image)[1] for image in images}) == 2
    page.sees(SHOP + " .verdict", "^working$")
    assert not page.texts(".images .outdated")


@step(test_old_and_new_tasks_of_a_build_differ)
def test_only_full_access_shows_why_a_deploy_was_withdrawn(lab, site):
    failed = commit(site, "echo no table orders; exit 1")
    with running(site, "deploy", "shop", status=1):
        pass
    for name in site.ports:
        site.page(name).sees(".deploy", "Revision 3 failed and was withdrawn")
        site.page(name).sees(".revision", "^revision 2 ")
    site.page("ssh").sees(".deploy pre", "no table orders")
    key = next(s["key"] for s in json.loads(get(site, "port", "/state.json")[1])["services"] if s["name"] == "shop_web")
    paths = "/state.json", "/stacks", "/status", f"/why.json?service={key}"
    assert failed in get(site, "ssh", "/stacks")[1]
    for through, headers in ("port", {}), ("ssh", {"Host": "node2"}), ("ssh", {"Sec-Fetch-Site": "cross-site"}):
        shown = "".join(get(site, through, path, **headers)[1] for path in paths)
        assert not re.search(f"no table orders|{failed}|{site.first}|Author|Survival", shown)


@step(test_only_full_access_shows_why_a_deploy_was_withdrawn)
def test_rollback_is_shown(lab, site):
    page = site.page("ssh")
    with running(site, "stack", "rollback", "shop"):
        page.sees(".deploy", "Rolling back to revision 1")
    page.sees(".revision", f"a rollback to 1 · {site.first}")
    page.sees(SHOP + " .verdict", "^working$")


@step(test_rollback_is_shown)
def test_site_without_a_healthy_task_is_never_green(lab, site):
    commit(site, SERVE)
    (site.project / "compose.yaml").write_text(COMPOSE.replace("shop.test", "typo.test"))
    page = site.page("ssh")
    swarm(lab, "deploy", "--detach", "typo", cwd=site.project, env={"PROBED": "81"})
    page.sees("#verdict", "starting")
    report = swarm(lab, "status").stdout
    assert "starting" in report.splitlines()[-1] and "No problems" not in report
    page.sees("#verdict", "1 service failing", 60)
    page.sees("#attention pre", "refused")
    assert page.texts(".stack h2")[:2] == ["typo", "shop"]
    assert re.search(r"typo_web +0/2 running, failing", swarm(lab, "status", status=1).stdout)
    swarm(lab, "stack", "rm", "typo")


def test_unmet_constraint_is_named_only_with_full_access(lab, site):
    lab.create("nowhere", Placement={"Constraints": ["node.labels.zone==east"]})
    site.page("ssh").sees("#attention .reasons", "node.labels.zone")
    site.page("port").sees("#attention .reasons", "constraint 1 of 1, on a label")
    lab.api("DELETE", "/services/nowhere")


def test_advice_for_a_paused_update_fits_a_repaired_crash(lab, site, tmp_path):
    swarm(lab, "service", "create", "--name", "mended", "--init", "--update-monitor", "2s", "--restart-delay", "1s",
          "--constraint", "node.hostname==node1", "--mount", f"type=bind,src={tmp_path},dst=/flags,ro", "busybox:1",
          "sleep", "1000")
    swarm(lab, "service", "update", "--args", "sh -c 'cat /flags/ok && exec sleep 1000'", "mended", fails=True)
    (tmp_path / "ok").touch()
    lab.wait_running("mended", 1)
    site.page("ssh").sees("#attention .remedy", "swarm service (update|rollback) mended")
    report = " ".join(swarm(lab, "status", "--all", status=1).stdout.split())
    assert 'continue with "swarm service update mended"' in report
    swarm(lab, "service", "update", "mended")
    assert lab.service("mended").get("UpdateStatus", {}).get("State") != "paused"
    site.page("ssh").sees(".services li", "^mended1/1busybox", 60)
    lab.api("DELETE", "/services/mended")


def test_completed_step_stays_complete_without_its_node(lab, site):
    page = site.page("ssh")
    lab.create("migrate", command=("true",), RestartPolicy={"Condition": "none"},
               Placement={"Constraints": ["node.hostname==node3"]})
    page.sees(".services li", "^migratecompleted")
    lab.run("kill", 3, "all")
    swarm(lab, "node", "rm", "--force", "node3")
    page.sees("#summary", "^2 nodes")
    assert "1 of 1 replicas have completed" in swarm(lab, "service", "why", "migrate", check=False).stdout
    page.sees(".services li", "^migratecompleted")


@pytest.mark.parametrize("through, node", [("ssh", 2), ("port", 1)])
def test_silent_manager_greys_the_page_within_five_seconds(lab, site, through, node):
    page, pid = site.page(through), int(lab.manager_pid(node))
    page.sees("#link-text", "^live$", 60)
    os.kill(pid, signal.SIGSTOP)  # its connections stay open
    try:
        began = time.monotonic()
        page.sees("#link-text", "connection lost", 5)
        assert time.monotonic() - began < 5
        assert page.texts("#verdict") == ["State unknown"] and page.texts("body.stale")
        assert not page.texts(".is-working")
    finally:
        os.kill(pid, signal.SIGCONT)
    page.sees("#link-text", "^live$", 60)
