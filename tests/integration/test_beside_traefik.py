# SPDX-License-Identifier: Apache-2.0
"""Sends the same traffic through our proxy and through Traefik, and compares what the task and the client see."""
import contextlib
import json
import pathlib
import re
import ssl
import subprocess
from typing import NamedTuple
from unittest.mock import ANY

import pytest

from helpers import debian13
from helpers.haproxy_rig import PORT, Rig, certificate, private_network, route, task
from helpers.lab import wait_for
from helpers.own_names import TOP
from helpers.proxy_traffic import HOST, TLS_HOST, TRAFFIC, Site, request
from helpers.recording_task import RecordingTask
from helpers.third_party import tool

TRAEFIK_PORT, PROTOCOL_HTTPS = 8443, 2
UNCHANGED, PASSED, REFUSED = (200, "unchanged"), (200, ANY), (400,)
FORWARDED = ["host: a.test", "x-forwarded-for: 127.0.0.1", "x-forwarded-host: a.test", "x-forwarded-proto: https",
             "x-real-ip: 127.0.0.1"]


class Difference(NamedTuple):
    traffic: str  # a pattern for names of TRAFFIC
    ours: object
    traefik: object
    always: bool = True  # otherwise it depends on the version of HAProxy, or on which connections are idle


# The keys are the first cells of the rows in the manual's table.
DIFFERENCES = {
    "`//`, dot segments, `%61`, `\\`; `;` in a query; an absolute URI": [
        Difference(r"target (//|/a//b|/a/\.\.?/b|/\.\.|/%2e%2e/a|/fit-in/\S+) with .*", UNCHANGED, PASSED),
        Difference(r"target (/a%2fb|/%61|/%7Eann\S+|/a\\b|/a\|b\S+|/\?a=1;b=2) with .*", UNCHANGED, PASSED),
        Difference("target in absolute form", UNCHANGED, (200, "/a"))],
    "Bytes above 127 in the path or query": [
        Difference("target UTF-8 in the (path|query) with HTTP/1", REFUSED, PASSED),
        Difference("target UTF-8 in the path with HTTP/2", UNCHANGED, (200, "/caf%C3%A9"))],
    "`OPTIONS *`, `CONNECT`": [Difference(r"method OPTIONS \*", REFUSED, (200,)),
                               Difference("method CONNECT .*", REFUSED, PASSED)],
    "Malformed requests and responses": [
        Difference(r"target (/100%|/a%zz) with HTTP/2", REFUSED, (0,)),
        Difference("target /a#b with HTTP/2", (0,), REFUSED),
        Difference("request body: with an unknown coding", ([422],), ([501],)),
        Difference("response: not HTTP", [502], ([500], [], ANY, [])),
        Difference("response: blank in a name", [502], ([200], [], b"ok", [])),
        Difference("task closes in the header: .*", (502, 1), (500, 1))],
    "A folded field, or one with a control character": [
        Difference("request headers: folded", (200, ["x-a: a   b"]), (200, ["x-a: a b"])),
        Difference("request headers: control character", (200, ["x-a: a\x01b"]), REFUSED)],
    "A header above 28 KiB": [Difference("request headers: one of 60 KB", REFUSED, PASSED),
                              Difference("response: a header of 60 KB", [502], ([200], ANY, b"ok", []))],
    "`X-Forwarded-Port`, `X-Forwarded-Server`, a missing `Accept-Encoding` or `Date`": [
        Difference("headers of a plain request", (200, FORWARDED), (200, sorted(
            [*FORWARDED, "accept-encoding: gzip", "x-forwarded-port: 443", "x-forwarded-server: NODE"]))),
        Difference("headers of a plain response", ["content-length"], ["content-length", "date"])],
    "A client's `Forwarded`, `Proxy`, `X-Original-URL` or `X-Forwarded-User`": [
        Difference("request headers: (Forwarded|Proxy|X-Original-URL|X-Forwarded-User)", (200, []), (200, [ANY]))],
    "`Proxy-Authorization`, fields that `Connection` names, a request's trailers": [
        Difference("request headers: hop-by-hop", (200, ["proxy-authorization: x", "x-a: 1"]), (200, [])),
        Difference("response: hop-by-hop", ([200], ["x-a: 1"], b"ok", []), ([200], [], b"ok", [])),
        Difference("request body: with trailers", ([200], (b"abc", [("x-sum", "1")])), ([200], (b"abc", [])))],
    "`Upgrade: h2c`": [Difference("upgrade to h2c at .*", 200, (101, True))],
    "A task dies before it answers a `GET`": [
        Difference("task (closes|resets|closes in the header): GET, .*", ("error", 1), (ANY, 1), always=False)],
    "A task dies between two chunks, with HTTP/2 and HAProxy 2.6": [
        Difference("task closes between chunks: .*, http2, .*", (200, 1), ("error", 1), always=False)],
}


@contextlib.contextmanager
def traefik(program, folder):
    tasks = {HOST: f"http://127.0.0.11:{PORT}", TLS_HOST: f"https://127.0.0.21:{PORT}"}
    (folder / "routes.yml").write_text(json.dumps({
        "tls": {"certificates": [{"certFile": "site.crt", "keyFile": "site.key"}]},
        "http": {"routers": {host: {"rule": f"Host(`{host}`)", "service": host, "tls": {}} for host in tasks},
                 "services": {host: {"loadBalancer": {"servers": [{"url": url}]}} for host, url in tasks.items()}}}))
    with open(folder / "traefik.log", "w") as log, subprocess.Popen(
            [program, "--global.checknewversion=false", "--global.sendanonymoususage=false",
             f"--entrypoints.web.address=127.0.0.1:{TRAEFIK_PORT}", "--providers.file.filename=routes.yml",
             "--serverstransport.insecureskipverify"], cwd=folder, stdout=log, stderr=log, env={}) as process:
        try:
            yield
        finally:
            process.kill()


def answers(site):
    with contextlib.suppress(OSError):
        return site.exchange(request())[0] == [200]
    return False


@pytest.fixture(scope="module", params=["system", pytest.param("debian13", marks=pytest.mark.slow)])
def results(request, tmp_path_factory):
    """For each name of TRAFFIC, our result and Traefik's."""
    haproxy = debian13.program("haproxy") if request.param == "debian13" else "/usr/sbin/haproxy"
    peer, folder = tool("traefik"), tmp_path_factory.mktemp("proxies")
    cert, tls = certificate(folder, "site", HOST, TLS_HOST), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(folder / "site.crt", folder / "site.key")
    with (private_network(), RecordingTask(("127.0.0.11", PORT)) as plain,
          RecordingTask(("127.0.0.21", PORT), tls) as secure, Rig(haproxy, folder) as rig, traefik(peer, folder)):
        rig.table(task(11), task(21, service=2))
        rig.update(complete=True, certificates=[cert],
                   routes=[route(HOST), route(TLS_HOST, 2, protocol=PROTOCOL_HTTPS)])
        sites = [Site(port, plain, secure) for port in (443, TRAEFIK_PORT)]
        wait_for("both proxies", lambda: all(map(answers, sites)), 30)
        return {name: tuple(map(send, sites)) for name, send in TRAFFIC.items()}


def test_only_the_listed_differences_exist(results):
    listed, wrong = [d for row in DIFFERENCES.values() for d in row], []
    for name, (ours, theirs) in results.items():
        matching = [d for d in listed if re.fullmatch(d.traffic, name)]
        expected = [(d.ours, d.traefik) for d in matching] + [(ours, ours)] * (not any(d.always for d in matching))
        if (ours, theirs) not in expected or (ours == theirs and any(d.always for d in matching)):
            wrong.append(f"{name}: we give {ours}, Traefik gives {theirs}")
    wrong += [f"no traffic matches {d.traffic}" for d in listed
              if not any(re.fullmatch(d.traffic, name) for name in results)]
    if wrong:
        pytest.fail("\n".join(wrong), pytrace=False)


def test_no_post_runs_twice_and_each_task_learns_that_its_client_has_left(results):
    """This must hold whatever Traefik does."""
    assert {ours[1] for name, (ours, _) in results.items() if re.match("task .*: (POST|PATCH)", name)} == {1}
    assert {ours for name, (ours, _) in results.items() if name.startswith("client leaves")} == {"closed"}
    assert {ours for name, (ours, _) in results.items() if name.startswith("large response")} == {(200, True, True)}


def test_the_manual_lists_the_same_differences():
    page = pathlib.Path(TOP, "deploy/docs/reference/proxy.md").read_text()
    table = page.split("## Differences from Traefik")[1].split("\n## ")[0]
    assert re.findall(r"^\| (.*?) \|", table, re.M)[1:] == list(DIFFERENCES)
