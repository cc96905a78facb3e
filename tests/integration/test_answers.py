# SPDX-License-Identifier: Apache-2.0
"""A release is judged by its answers. Only one service here has a health check."""
import concurrent.futures
import json
import time

import pytest

from helpers.cli import swarm
from helpers.https_lab import Https
from helpers.lab import make_lab, wait_for
from helpers.project_folder import write

# Each request is logged, and gets the status that is in /status. Its header ends with a bare LF.
PAGE = r'''#!/bin/sh
echo "$REQUEST_URI $HTTP_HOST $HTTP_USER_AGENT" >>/requests
[ "$QUERY_STRING" != slow ] || sleep 7
printf 'HTTP/1.0 %s Status\r\nContent-Type: text/html\n\n%s' "$(cat /status)" "$RELEASE"'''
SERVE = 'trap "exit 0" TERM; httpd -f -p {address} -h /w & wait'


@pytest.fixture(scope="module")
def https():
    lab = make_lab("answers", 2, managers=1)
    try:
        https = Https(lab)
        https.enable()
        yield https
    finally:
        lab.down()


def server(release, status=200, route=None, before="", address="80", **keys):
    script = (f'mkdir -p /w/cgi-bin; echo "$PAGE" >/w/cgi-bin/index.cgi; chmod +x /w/cgi-bin/*; '
              f'echo {status} >/status; echo release {release} starts; {before} {SERVE.format(address=address)}')
    deploy = {"update_config": {"monitor": "1s"}, **keys.pop("deploy", {})}
    if route:
        deploy["labels"] = {"swarm.route": route, **deploy.get("labels", {})}
    return {"image": "busybox:1", "command": ["sh", "-c", script.replace("$", "$$")], "deploy": deploy,
            "environment": {"RELEASE": release, "PAGE": PAGE.replace("$", "$$")}, **keys}


def front(route, network=None):
    """Like nginx, it stays the same in all releases, and passes on the status of the service "app"."""
    command = 'trap "exit 0" TERM; nc -ll -p 80 -e nc app 80 & wait'
    return {"image": "busybox:1", "command": ["sh", "-c", command], "networks": [network or "default"],
            "deploy": {"update_config": {"monitor": "1s"}, "labels": {"swarm.route": route}}}


class Project:
    def __init__(self, https, folder, name):
        self.https, self.lab, self.name, self.host = https, https.lab, name, name + ".test"
        self.folder = folder / name
        self.folder.mkdir()

    def deploy(self, *options, ok=True, top=None, **services):
        write(self.folder, {"compose.yaml": json.dumps({"services": services, **(top or {})})})
        return swarm(self.lab, "deploy", *options, self.name, cwd=self.folder, status=0 if ok else 1).output

    def results(self):
        return swarm(self.lab, "stack", "history", "--format", "{{.Result}}", self.name).stdout.split()

    def inside(self, service, script):
        return swarm(self.lab, "service", "exec", "-T", f"{self.name}_{service}", "sh", "-c", script).stdout


def error_of_a_new_task_is_withdrawn_unseen(p):
    p.deploy(web=server(1, route=p.host))
    assert p.inside("web", "cat /requests") == f"/ {p.host} swarm-check\n"
    with p.https.no_lost_request(p.host, pause=0.1):
        said = p.deploy(web=server(2, 500, p.host, deploy={"replicas": 2}), ok=False)
    assert f"the route {p.host} answers with status 500, which the previous task did not" in said
    assert "release 2 starts" in said
    assert "withdrawn" in p.results() and p.https.get(p.host).text == "1"
    assert len([t for t in p.lab.tasks(p.name + "_web") if "RELEASE=2" in t["Spec"]["ContainerSpec"]["Env"]]) <= 2


def error_behind_an_unchanged_proxy_is_withdrawn(p):
    p.deploy(front=front(p.host), app=server(1, expose=[80]))
    said = p.deploy(front=front(p.host), app=server(2, 500, expose=[80]), ok=False)
    assert f"the route {p.host} answers with status 500; before, its status was 200" in said
    assert "withdrawn" in p.results() and p.https.get(p.host).text == "1"


def route_that_has_failed_before_fails_the_deploy_but_blocks_no_release(p):
    assert "answers with status 500" in p.deploy(web=server(1, 500, p.host), ok=False)
    wait_for("the problem", lambda: [r for r in p.https.routes() if r["Cause"] == "answers" and p.host in r.values()])
    p.inside("web", "echo 200 >/status")
    wait_for("the recovery", lambda: p.results() == ["worked"], 30)
    p.inside("web", "echo 500 >/status")
    assert "before, its status was 500" in p.deploy(web=server(2, 500, p.host), ok=False)
    assert "withdrawn" not in p.results() and p.https.get(p.host).text == "2"


def slow_start_with_503_keeps_visitors_waiting(p):
    keys = {"volumes": ["data:/data"]}
    p.deploy(web=server(1, route=p.host, **keys), top={"volumes": {"data": {}}})
    with concurrent.futures.ThreadPoolExecutor() as pool:
        deploy = pool.submit(p.deploy, web=server(2, 503, p.host, "(sleep 12; echo 200 >/status) &", **keys),
                             top={"volumes": {"data": {}}})
        wait_for("the wait", lambda: [t for t in p.lab.tasks(p.name + "_web")
                                      if t["Status"].get("Reason") == "not-answering"], 60)
        connection = p.https.connect(p.host, timeout=60)
        connection.request("GET", "/")
        response = connection.getresponse()
        assert (response.status, response.read()) == (200, b"2")
        deploy.result()


def option_and_label_change_the_request(p):
    p.deploy(web=server(1, route=p.host + ",check=/?ready"))
    assert p.inside("web", "cat /requests") == f"/?ready {p.host} swarm-check\n"
    p.deploy(web=server(2, 500, p.host + ",check=off"))
    assert p.inside("web", "cat /requests || true") == ""
    p.deploy(web=server(3, 501, p.host, deploy={"labels": {"swarm.expected-status": "501"}}))


def server_on_its_host_name_is_reached(p):
    address = "$(hostname -i | cut -d' ' -f1):80"
    ports = ["8101:80", {"target": 80, "published": 8102, "mode": "host"}]
    p.deploy(web=server(1, route=p.host, address=address, ports=ports))
    node = p.lab.number_of(p.lab.running(p.name + "_web")[0]["NodeID"])
    assert [p.https.get(p.host).text, p.lab.get(1, 8101), p.lab.get(2, 8101), p.lab.get(node, 8102)] == ["1"] * 4


def renamed_service_takes_the_route_when_it_works(p):
    p.deploy(web=server(1, route=p.host))
    with p.https.no_lost_request(p.host):
        assert "is not served" not in p.deploy(site=server(2, route=p.host, before="sleep 1;"))
        p.https.expect(p.host, "2")


def renamed_service_with_a_volume_keeps_visitors_waiting(p):
    keys = {"route": p.host, "volumes": ["data:/data"]}
    p.deploy(web=server(1, **keys), top={"volumes": {"data": {}}})
    with concurrent.futures.ThreadPoolExecutor() as pool:
        deploy = pool.submit(p.deploy, site=server(2, before="sleep 8;", **keys), top={"volumes": {"data": {}}})
        wait_for("the new service", lambda: p.name + "_site" in swarm(p.lab, "service", "ls").stdout, 60)
        wait_for("the wait", lambda: [t for t in p.lab.tasks(p.name + "_site")
                                      if t["Status"].get("Reason") == "not-listening"], 60)
        connection = p.https.connect(p.host, timeout=60)
        connection.request("GET", "/")
        response = connection.getresponse()
        assert (response.status, response.read()) == (200, b"2")
        deploy.result()


def healthy_task_reaches_its_own_service_before_it_has_answered(p):
    keys = {"volumes": ["data:/data"], "healthcheck": {"test": ["CMD", "true"], "interval": "1s"}}
    p.deploy(web=server(1, route=p.host, **keys), top={"volumes": {"data": {}}})
    own_request = "(until timeout 2 wget -O- http://web/ 2>&1 | grep 503; do sleep 1; done; echo 200 >/status) &"
    p.deploy("--detach", web=server(2, 503, p.host, own_request, **keys), top={"volumes": {"data": {}}})
    wait_for("the deploy", lambda: p.results() == ["worked"] * 2, 30)
    assert p.https.get(p.host).text == "2"


def renamed_network_loses_no_request(p):
    def deploy(release, network):
        p.deploy(front=front(p.host, network), app=server(release, expose=[80], networks=[network], before="sleep 1;"),
                 top={"networks": {network: {}}})
    deploy(1, "inner")
    with p.https.no_lost_request(p.host):
        deploy(2, "backend")


def visitor_stays_with_one_release_during_an_update(p):
    p.deploy(web=server(1, route=p.host, deploy={"replicas": 2}))
    assert "Set-Cookie" not in p.https.get(p.host).headers
    p.deploy("--detach", web=server(2, route=p.host, deploy={"replicas": 2, "update_config": {"delay": "8s"}}))
    page = p.https.expect(p.host, "2")
    assert "; Max-Age=60;" in page.headers["Set-Cookie"]
    cookie = {"Cookie": page.headers["Set-Cookie"].split(";")[0]}
    assert {p.https.get(p.host, headers=cookie).text for _ in range(6)} == {"2"}
    wait_for("the end of the update", lambda: "Set-Cookie" not in p.https.get(p.host).headers, 60)


def request_in_progress_gets_the_grace_period(p):
    p.deploy(web=server(1, route=p.host, stop_grace_period="1m"))
    connection = p.https.connect(p.host, timeout=60)
    connection.request("GET", "/?slow")
    p.deploy("--detach", web=server(2, route=p.host, stop_grace_period="1m"))
    assert connection.getresponse().read() == b"1"
    began = time.monotonic()
    wait_for("the deploy", lambda: p.results() == ["worked"] * 2, 60)
    assert time.monotonic() - began < 30, "an idle connection has kept the old task"


SCENARIOS = [error_of_a_new_task_is_withdrawn_unseen, error_behind_an_unchanged_proxy_is_withdrawn,
             route_that_has_failed_before_fails_the_deploy_but_blocks_no_release,
             slow_start_with_503_keeps_visitors_waiting, option_and_label_change_the_request,
             server_on_its_host_name_is_reached, renamed_service_takes_the_route_when_it_works,
             renamed_service_with_a_volume_keeps_visitors_waiting,
             healthy_task_reaches_its_own_service_before_it_has_answered,
             renamed_network_loses_no_request, visitor_stays_with_one_release_during_an_update,
             request_in_progress_gets_the_grace_period]


@pytest.fixture(scope="module")
def outcomes(https, tmp_path_factory, request):
    """The scenarios mostly wait, so those that were selected run at the same time, each with its own stack."""
    folder = tmp_path_factory.mktemp("projects")
    selected = [item.callspec.params["scenario"] for item in request.session.items
                if item.module is request.module and "scenario" in item.fixturenames]
    with concurrent.futures.ThreadPoolExecutor(len(SCENARIOS)) as pool:
        yield {each: pool.submit(each, Project(https, folder, f"site{SCENARIOS.index(each)}")) for each in selected}


@pytest.mark.parametrize("scenario", SCENARIOS, ids=lambda each: each.__name__)
def test(outcomes, scenario):
    outcomes[scenario].result()
