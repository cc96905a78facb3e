# SPDX-License-Identifier: Apache-2.0
"""The HTTPS proxy's configuration and commands, with this system's HAProxy and with that of Debian 13."""
import base64
import concurrent.futures
import contextlib
import hashlib
import http.client
import json
import pathlib
import posixpath
import random
import re
import signal
import socket
import ssl
import statistics
import subprocess
import time
import urllib.parse

import pytest

from helpers import debian13
from helpers.haproxy_rig import PORT, Rig, certificate, private_network, route, task
from helpers.lab import wait_for
from helpers.own_names import TOP
from helpers.proxy_app import App, WebSocket

H2C, HTTPS = HTTP_ALLOW, HTTP_ONLY = 1, 2
CURL = ["curl", "-sSk", "--noproxy", "*", "--max-time", "120", "--resolve", "a.test:443:127.0.0.1"]
HEALTH = "/.well-known/swarm/health"


@pytest.fixture(scope="module", params=["system", pytest.param("debian13", marks=pytest.mark.slow)])
def program(request):
    return debian13.program("haproxy") if request.param == "debian13" else "/usr/sbin/haproxy"


@pytest.fixture(scope="module")
def apps(program):
    with private_network():
        apps = {n: App(n, (f"127.0.0.{n}", PORT)) for n in (11, 12, 21)}
        yield apps
        for app in apps.values():
            app.shutdown()
            app.server_close()


@pytest.fixture(scope="module")
def cert(tmp_path_factory):
    return certificate(tmp_path_factory.mktemp("cert"), "first", "a.test", "*.w.test")


@pytest.fixture
def rig(request, program, apps, cert, tmp_path):
    with Rig(program, tmp_path, **getattr(request, "param", {})) as rig:
        rig.table(task(11), task(21, service=2))
        rig.update(complete=True, routes=[route("a.test")], certificates=[cert])
        yield rig


def basic(user):
    return "Authorization: Basic " + base64.b64encode(user.encode()).decode()


def names(rig, *headers, **options):
    return {rig.get("/", *headers, **options).seen["name"] for _ in range(4)}


def headers(**values):
    return [{"name": name.replace("_", "-"), "value": value} for name, value in values.items()]


def sha1_hash(password):
    return "{SHA}" + base64.b64encode(hashlib.sha1(password.encode()).digest()).decode()


def statuses(*arguments):
    """Of the requests of one run of curl, which share a connection."""
    r = subprocess.run([*CURL, "-w%{stderr}%{http_code}\n", *arguments], capture_output=True, text=True, timeout=150)
    return r.stderr.splitlines()


def access_log(rig, lines):
    def read():
        found = (rig.folder / "access.log").read_text().splitlines()
        return len(found) >= lines and [json.loads(line) for line in found]
    return wait_for("the log", read, 5, every=0.01)


def has_certificate(rig, host):
    return rig.served_certificate(host) != rig.served_certificate("")


def grpc_channel(cert):
    import grpc

    return grpc.secure_channel("ipv4:127.0.0.1:443", grpc.ssl_channel_credentials(cert["chain"].encode()),
                               [("grpc.ssl_target_name_override", "a.test"), ("grpc.enable_http_proxy", 0)])


@contextlib.contextmanager
def tls_task(rig):
    certificate(rig.folder, "task", "task")
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(rig.folder / "task.crt", rig.folder / "task.key")
    rig.update(routes=[route("a.test", port=9443, protocol=HTTPS)])
    with App("tls", ("127.0.0.11", 9443), tls) as app:
        try:
            yield app
        finally:
            app.shutdown()


# ---- routes and their options ----

def test_exact_host_and_then_the_longest_path_wins(rig):
    rig.update(routes=[route("a.test/api", 2), route("a.test/api/v1"), route("*.w.test", 2), route("*.w.test/a/b", 2),
                       route("x.w.test/a")])
    for url, name in {"a.test/": 11, "a.test/api": 21, "a.test/api?x": 21, "a.test/apix": 11, "a.test/api/v1/x": 11,
                      "a.test/api/v2": 21, "A.Test.:443/api/": 21, "a.test//api": 21, "a.test/%61pi": 21,
                      "a.test/x/../api": 21, "y.w.test/a": 21, "x.w.test/a/b": 11, "x.w.test/b": 21}.items():
        host, path = url.split("/", 1)
        assert rig.get("/" + path, host=host).seen["name"] == name, url
    for host in "b.test", "w.test", "x.y.w.test", "a.test.org", "127.0.0.1", "[::1]":
        assert rig.get(host=host).status == 404, host
    for target in "/a%2Fb/C.d;x=%2F?q=100%&r=%7E//../", "/caf%C3%A9/100%25/a..b/.git":
        assert rig.get(target).seen["path"] == target


def replacing(rig, *tasks):
    rig.table(*tasks, services=[{"key": 1, "replacing": True}])


def waiting_requests(rig):
    """A request that waits has a stream of the frontend, and no backend yet."""
    return sum("fe=web be=<NONE>" in line or "fe=web be=web" in line for line in rig.command("show sess").splitlines())


def test_requests_wait_for_the_replacement_and_reach_it_once(rig, apps):
    replacing(rig, task(11, serving=False))
    (rig.folder / "body").write_bytes(bytes(1 << 20))
    kinds = [(version, *body) for version in ("--http1.1", "--http2")
             for body in ([], ["--data-binary", f"@{rig.folder}/body"])]
    with concurrent.futures.ThreadPoolExecutor(len(kinds)) as pool:
        results = [pool.submit(statuses, *kind, "https://a.test/waited") for kind in kinds]
        wait_for("the requests", lambda: waiting_requests(rig) == len(kinds), every=0.01)
        rig.table(task(12))
        assert [r.result() for r in results] == [["200"]] * len(kinds)
    assert apps[12].paths.count("/waited") == len(kinds) and "/waited" not in apps[11].paths


def test_waiting_ends_at_the_limit_or_with_the_replacement(rig):
    rig.tell("advance", -59000)
    replacing(rig, task(11, serving=False))
    assert rig.get().status == rig.get(method="POST").status == 503
    rig.table(task(11))
    rig.tell("advance", 59000)
    replacing(rig, task(11, serving=False))
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        result = pool.submit(rig.get)
        wait_for("the request", lambda: waiting_requests(rig), every=0.01)
        rig.table(removed_services=[1])
        assert result.result().status == 503


def test_route_for_all_other_hosts_comes_last(rig):
    rig.update(routes=[route("*", 2), route("*/admin", users=[]), route("*.w.test/x"), route("b.test/x")])
    for host, path, name in (("a.test", "/admin", 11), ("a.test", "/ADMIN", 11), ("x.w.test", "/x", 11),
                             ("x.w.test", "/", 21), ("b.test", "/", 21), ("x.y.z.test", "/", 21), ("one", "/", 21),
                             ("192.0.2.1", "/", 21), ("[::1]:443", "/", 21)):
        assert rig.get(path, host=host, sni="other.test").seen["name"] == name, (host, path)
    for host in "x.y.z.test", "x.w.test", "b.test", "one":
        assert [rig.get(path, host=host).status for path in ("/admin", "//admin", "/ADMIN")] == [401, 401, 400]


def test_path_is_unchanged_unless_a_decision_depends_on_it(rig):
    def seen(target, host="a.test"):
        r = rig.get(target, host=host)
        return r.seen["path"] if r.status == 200 else r.status

    odd = ["/bucket//key", "/sign/https://b.test/a.png", "/./a/.", "/%7Eann?x=%7E&y=100%"]
    upward = ["//a", "/a/../b", "/a/%2e%2E/b", "/a/.../b", "/a/..;/b", "/a/..%2Fb", "/" + "A" * 20000]
    rig.update(routes=[route("a.test/api", 2), route("b.test/x", users=[]), route("b.test"),
                       route("c.test", allow=["127.0.0.0/8"]), route("*.test/x", users=[])])
    for target in odd + upward:
        assert seen(target) == seen(target, "c.test") == target
    for target in odd:
        assert seen("/api" + target) == "/api" + target
    for target, result in {"//api/a?%7E": "/api/a?%7E", "/%61pi/a": "/api/a", "/x/../api": "/api",
                           "/api/a/../b": "/api/b", "/api/a/%2e./b": "/api/b", "/api/..%2Fb": 400, "/api/..;/b": 400,
                           "/100%": 400}.items():
        assert seen(target) == result, target
    assert [seen(target, "b.test") for target in ("//y/x", "/%7Eann?x=%7E", "/a/..;/b")] == ["/y/x", "/~ann?x=%7E", 400]
    rig.update(removed_routes=["b.test/x"])
    assert seen("//y/x", "b.test") == "//y/x"


def test_headers_of_a_route_are_set_and_removed_as_they_are_written(rig):
    text = "%[src] %ci \"a\", 'b'; \\n $HOME ${PROXY_SOCKET} # <<; add map values marker 1 %1"
    large = headers(**{f"x_{i}": "v" * 90 for i in range(32)})
    rig.update(routes=[
        route("a.test/app", users=["ann:a"], hsts=True,
              request_headers=headers(x_text=text, x_user="", authorization="", x_forwarded_proto="other")),
        route("a.test/respond", hsts=True,
              response_headers=headers(x_text=text, server="", strict_transport_security="a")),
        route("b.test", request_headers=large), route("c.test", response_headers=large),
        route("d.test", blocked=True)])
    for method in "GET", "POST":
        seen = rig.get("/app", basic("ann:a"), "X-Text: a", "X-TEXT: b", "X_Text: c", "X_User: d",
                       "X.User: e", method=method).seen
        assert (seen["x-text"], seen["x-forwarded-proto"]) == (text, "other")
        assert not {"x_text", "x_user", "x.user", "authorization", "swarm-relay"} & set(seen)
        r = rig.get("/respond?Server=a&X-Text=a&X-Text=b", method=method)
        assert (r.headers.get_all("X-Text"), r.headers.get_all("Strict-Transport-Security")) == ([text], ["a"])
        assert not {"server", "swarm-relay"} & set(r.headers)
        assert rig.get("/respond?a=b", host="c.test", method=method).headers["x-31"] == "v" * 90
    assert statuses("-HHost: b.test", "-d", "x" * 99999, "https://a.test/") == ["200"]
    assert rig.get("/APP").status == 400 and rig.get(host="d.test").status == 503
    assert "marker" not in rig.command("show map values")
    for wrong in headers(x="a\r\nb: c"), headers(**{"x y": "a"}), headers(content_length="1"), headers(x="a" * 3072):
        assert "invalid" in rig.update(routes=[route("a.test", request_headers=wrong)])
        assert rig.get().status == 503


def test_headers_of_one_connection_are_removed_and_many_others_pass(rig):
    seen = rig.get("/", "Connection: X-Forwarded-For", "Keep-Alive: 5", "Proxy-Connection: a", "Upgrade-A: b").seen
    assert not {"connection", "keep-alive", "proxy-connection"} & set(seen) and seen["upgrade-a"] == "b"
    rig.update(routes=[route("a.test", hsts=True)])
    r = rig.get("/respond?Keep-Alive=5&Strict-Transport-Security=includeSubDomains")
    assert r.headers.get_all("Strict-Transport-Security") == ["includeSubDomains"] and "Keep-Alive" not in r.headers
    url = "https://a.test/respond?" + "&".join(f"x{i}=a" for i in range(300))
    assert statuses(url) == statuses("--http1.1", "-da", url) == ["200"]
    assert statuses("-da", "https://a.test/?q=café") == ["200"]


def test_port_80_redirects_strip_and_hsts(rig):
    rig.update(routes=[route("both.test", http=HTTP_ALLOW, hsts=True), route("a.test/plain", http=HTTP_ONLY),
                       route("a.test/v1.0/api", strip=True), route("www.test", redirect="a.test"),
                       route("a.test/old", redirect="b.test/new", strip=True)])
    r = rig.get("/x?y", sni=None)
    assert (r.status, r.headers["Location"]) == (308, "https://a.test/x?y")
    r = rig.get(host="both.test", sni=None)
    assert r.seen["x-forwarded-proto"] == "http" and "Strict-Transport-Security" not in r.headers
    assert rig.get(host="both.test").headers["Strict-Transport-Security"] == "max-age=31536000"
    assert not {"strict-transport-security", "set-cookie"} & set(rig.get().headers)
    assert (rig.get("/plain", sni=None).status, rig.get("/plain").status) == (200, 404)
    for rest, path in {"": "/", "/": "/", "?q": "/?q", "/a:b/v1.0/api?q": "/a:b/v1.0/api?q"}.items():
        seen = rig.get("/v1.0/api" + rest).seen
        assert (seen["path"], seen["x-forwarded-prefix"]) == (path, "/v1.0/api")
    assert rig.get("/x?y", host="www.test").headers["Location"] == "https://a.test/x?y"
    assert rig.get("/old/x?y").headers["Location"] == "https://b.test/new/x?y"


def test_client_address_cannot_be_forged(rig):
    forged = [f"{name}: 192.0.2.9" for name in ("X-Forwarded-For", "X_Forwarded_For", "X-Real-IP", "Forwarded",
                                                "X-Forwarded-Host", "X-Forwarded-Proto", "X-Original-URL", "Proxy")]
    for source in "127.0.0.7", "::1":
        r = rig.get("/", *forged, source=source)
        assert r.seen["x-forwarded-for"] == r.seen["x-real-ip"] == source and b"192.0.2.9" not in r.body
    rig.update(options={"trusted_proxies": ["127.0.1.0/24"]}, routes=[route("a.test", allow=["2001:db8::/33"])])
    chain = ("X-Forwarded-For: 192.0.2.9, 2001:db8::5, 127.0.1.2", "X-Forwarded-Proto: https")
    seen = rig.get("/", *chain, source="127.0.1.1", sni=None).seen
    assert (seen["x-forwarded-for"], seen["x-forwarded-proto"]) == ("2001:db8::5", "https")
    assert rig.get("/", *chain).status == 403
    for last in "192.0.2.9", "2001:db8:8000::", "32.1.13.184", "unknown":
        assert rig.get("/", f"X-Forwarded-For: 2001:db8::5, {last}", source="127.0.1.1").status == 403, last


def proxy_header(client, version=1):
    if version == 1:
        return f"PROXY TCP4 {client} 192.0.2.1 1000 81\r\n".encode()
    return b"\r\n\r\n\0\r\nQUIT\n\x21\x21\0\x24" + 2 * socket.inet_pton(socket.AF_INET6, client) + b"\1\1\1\1"


def test_proxy_protocol_is_accepted_only_from_its_senders(rig):
    def client(source, preface=b"", *more, sni=None):
        with contextlib.suppress(ConnectionError, ssl.SSLError):
            r = rig.get("/", *more, source=source, preface=preface, sni=sni)
            return r.seen["x-forwarded-for"] if r.status == 200 else r.status

    rig.table(settings={"ingress": True, "id": "a", "subnet": 0x7f010200, "subnet_len": 24},
              nodes=[{"key": 1, "data_addr": "127.1.0.1"}, {"key": 2, "data_addr": "127.1.0.2"}])
    rig.update(options={"proxy_protocol": ["127.1.0.0/16", "127.1.0.2/32", "127.1.2.2/32"],
                        "trusted_proxies": ["127.2.0.0/16", "198.51.100.0/24"]},
               routes=[route("a.test", http=HTTP_ALLOW), route("a.test/net", allow=["192.0.2.9/32"])])
    v1, forwarded = proxy_header("192.0.2.9"), "X-Forwarded-For: 192.0.2.7"
    for sni in None, "a.test":
        assert client("127.1.1.1", v1, forwarded, sni=sni) == client("127.1.0.2", v1, sni=sni) == "192.0.2.9"
        assert client("127.1.1.1", proxy_header("2001:db8::1", 2), sni=sni) == "2001:db8::1"
        assert client("127.1.1.1", sni=sni) is None
        # any client, a trusted proxy, a node, and two addresses of the ingress network
        for source in "127.0.0.1", "127.2.0.1", "127.1.0.1", "127.1.2.1", "127.1.2.2":
            assert client(source, v1, sni=sni) in (400, None) and client(source, sni=sni) == source
    assert client("127.1.1.1", v1 + proxy_header("192.0.2.8")) == 400
    assert client("127.1.1.1", proxy_header("198.51.100.1"), forwarded) == "192.0.2.7"
    assert rig.get("/net", source="127.1.1.1", preface=v1).status == 200
    for preface in v1, b"PROXY UNKNOWN\r\n", b"\r\n\r\n\0\r\nQUIT\n\x20\0\0\0":
        assert rig.get(HEALTH, source="127.1.1.1", preface=preface).status == 200
    rig.table(removed_nodes=[1])
    assert client("127.1.0.1", v1) == "192.0.2.9"


def test_health_path_needs_no_host_and_fails_on_the_drain_ports(rig):
    rig.update(options={"access_log": True}, routes=[route("*", users=[])])
    for port, sni, status, state in ((80, None, 200, "serving"), (443, "", 200, "serving"),
                                     (81, None, 503, "draining"), (444, "", 503, "draining")):
        with rig.connect(sni, port=port) as s:
            s.sendall(f"GET {HEALTH} HTTP/1.0\r\n\r\n".encode())
            r = http.client.HTTPResponse(s)
            r.begin()
            assert (r.status, r.headers["swarm-health"], r.read().decode()) == (status, state, state + "\n")
        assert rig.get(HEALTH, host="192.0.2.1", sni=sni, port=port).status == status
        rig.connect(sni, port=port).close()
    assert not [line for line in rig.tell("metrics") if line[0] != "#"]
    r = rig.get("/last", port=444)
    assert (r.status, r.headers["Connection"]) == (200, "close")
    assert [entry["path"] for entry in access_log(rig, 1)] == ["/last"]


@pytest.mark.parametrize("rig", [{"verifier": True}], indirect=True, ids=["verifier"])
def test_hashed_password_is_verified_once(rig):
    def status(user):
        return rig.get("/", basic(user)).status

    def use(password):
        hashes = {"ann": sha1_hash(password), "é; b\\": sha1_hash("a:b"), "": "!" + sha1_hash("a")}
        hashes = [{"user": user, "hash": text} for user, text in hashes.items()]
        rig.update(routes=[route("a.test", users=["bob:b"], auth_hashes=hashes)])

    use("a")
    assert [status(user) for user in ("ann:a", "é; b\\:a:b", "bob:b")] == [200] * 3
    for user in ("ann:b", "ann:b", "ann", "ann\0x:a", ":a", "eve:a", "bob:a", "ann:" + sha1_hash("a"),
                 "ann:" + "a" * 2000):
        assert status(user) == 401, user[:20]
    assert rig.get("/", basic("ann:a") + " x").status == rig.get().status == 401
    use("new")
    assert [status("ann:a"), status("ann:new")] == [401, 200]
    (rig.folder / "verifier").unlink()
    assert [status(user) for user in ("ann:new", "bob:b", "ann:other")] == [200, 200, 503]
    command = {"user": "a", "hash": "$1$a; help"}
    assert "invalid" in rig.update(routes=[route("a.test", users=[], auth_hashes=[command])])


def test_allow_and_auth(rig):
    rig.update(routes=[route("a.test/net", allow=["127.0.0.8/29", "127.0.1.1/32"]), route("a.test/six", allow=["::/0"]),
                       route("a.test/ann", users=["ann:a b;c"]), route("a.test/bob", users=["bob:b"]),
                       route("a.test/nobody", users=[]), route("a.test/blocked", blocked=True)])
    for source, status in {"127.0.0.7": 403, "127.0.0.8": 200, "127.0.0.15": 200, "127.0.0.16": 403, "127.0.1.1": 200,
                           "::1": 403}.items():
        assert rig.get("/net", source=source).status == status, source
    assert (rig.get("/six", source="::1").status, rig.get("/six").status) == (200, 403)
    assert rig.get("/ann", basic("ann:a b;c")).status == 200
    for header in basic("ann:a"), basic("bob:b"), basic(""), "Authorization: x", "X: y":
        assert rig.get("/ann", header).status == rig.get("/nobody", header).status == 401
    assert rig.get("/ann", sni=None).status == 308  # no password is asked for without TLS
    assert rig.get("/blocked").status == 503
    rig.update(routes=[route("a.test/ann", users=["ann:new"])])
    assert [rig.get("/ann", basic(user)).status for user in ("ann:a b;c", "ann:new")] == [401, 200]


def readings(target):
    """The paths that various web frameworks take a request target for."""
    steps = (urllib.parse.unquote, str.lower, lambda p: p.replace("\\", "/"), lambda p: re.sub(";[^/]*", "", p),
             lambda p: re.split("[\0?#]", p)[0], lambda p: posixpath.normpath(re.sub("/+", "/", p)),
             lambda p: "/".join(s.strip() for s in p.split("/")), lambda p: re.sub(r"(?<=\w)[. ]+(?=/|$)", "", p))
    found = new = {target.partition("?")[0]}
    while new := {step(p) for p in new for step in steps} - found:
        found = found | new
    return found


@pytest.mark.parametrize("count", [600, pytest.param(10000, marks=pytest.mark.slow)])
def test_no_spelling_of_a_path_gets_past_auth_or_allow(rig, count):
    rig.update(routes=[route("a.test/admin", users=["ann:a"]), route("a.test/x/secret", allow=["192.0.2.0/24"]),
                       route("a.test/admin/public"), route("*.w.test"), route("*.w.test/admin", users=[]),
                       route("x.w.test/x/secret", blocked=True), route("*.w.test/admin/public")])
    words = "admin admin Admin %61dmin %2561dmin x x secret secret SECRET public .. . %2e%2E .%252e".split() + [""]
    separators = r"/ / / / / / / // %2f %252F \ %5c ;a/ ;/ %3b/ ./ %20/ /%09 %00/ %3f/ %23 # ; %".split()
    rng, passed, wrong = random.Random(1), 0, []
    c = http.client.HTTPConnection("127.0.0.1")
    for _ in range(count):
        parts = [rng.choice(of) for _ in range(rng.randint(1, 4)) for of in (words, separators)]
        c.sock = c.sock or rig.connect()
        c.request("GET", "/" + "".join(parts[:rng.choice([-1, None])]),
                  headers={"Host": rng.choice(["a.test", "x.w.test"])})
        r = c.getresponse()
        body = r.read()
        if r.status == 200:
            passed += 1
            path = json.loads(body)["path"]
            wrong += [(path, p) for p in readings(path) if re.match("/admin/(?!public/)|/x/secret/", p + "/")]
    c.close()
    assert not wrong, sorted(wrong, key=lambda pair: len(pair[0]))[:20]
    assert passed > count / 4


def test_no_spelling_of_a_host_or_request_gets_past_auth(rig):
    rig.update(routes=[route("*.w.test"), route("x.w.test", users=[]), route("x.w.test/public"),
                       route("a.test/Admin", users=[])])
    for host in ("x.w.test/public", "X.W.TEST", "x.w.test.", "x.w.test..:1", "x.w.test:1@y.w.test", "y@x.w.test",
                 "%78.w.test", "x.w.test,y.w.test", "y.w.test x.w.test", "*.w.test", "y.w.test:x.w.test", "[x].w.test",
                 "y.w.test\r\nHost: x.w.test", ""):
        assert rig.get(host=host).status in (400, 401), host
    assert rig.get("https://x.w.test/", host="y.w.test").status == 400
    for target in "/admin", "/Admin", "Admin", "https://a.test/Admin", "*", "/" + "A" * 20000 + "/..;/Admin":
        assert rig.get(target).status in (400, 401, 414), target[:20]
    for padding in "\\" * 8000, "%20/" * 2000, ";/" * 4000, "%3b%" + "25" * 4000 + "/":  # within PCRE's limits
        assert rig.get(f"/{padding}%2561dmin").status == 400, padding[:9]
    assert rig.get("/x/.%252e./Admin").status == 400
    assert rig.get("a.test:443", method="CONNECT").status == 400
    for upgrade in "h2c", "websocket, H2C", "h2c\r\nUpgrade: other":
        assert b"h2c" not in rig.get("/", "Connection: Upgrade", f"Upgrade: {upgrade}").body.lower()
    for path in "//Admin", "/x/../%41dmin", "/ADMIN":
        assert subprocess.check_output([*CURL, "--http2", "--path-as-is", "-o/dev/null", "https://a.test" + path,
                                        "-w%{http_version} %{http_code}"]) in (b"2 400", b"2 401")


@pytest.mark.parametrize("method", ["GET", "POST"])
def test_sticky_client_keeps_its_task_also_one_that_was_added_later(rig, method):
    rig.update(routes=[route("a.test", sticky=True)])
    rig.table(task(12))
    cookies = {r.seen["name"]: r.headers["Set-Cookie"] for r in (rig.get() for _ in range(4))}
    assert cookies[12].endswith("; Path=/; HttpOnly; SameSite=Lax; Secure")
    for name in 11, 12:
        cookie = f"Cookie: a=b; {cookies[name].split(';')[0]}; swarm_task=of-a-shorter-path"
        assert names(rig, cookie, method=method) == {name}
        assert "Set-Cookie" not in rig.get("/", cookie, method=method).headers
    rig.table(task(12, serving=False))
    assert rig.get("/", cookie).headers["Set-Cookie"] == cookies[11]
    for value in "", "#1", "x" * 5000, "a:b":
        assert rig.get("/", f"Cookie: swarm_task={value}", method=method).headers["Set-Cookie"] == cookies[11]


def test_cookie_of_an_update_expires_and_is_set_only_by_pages(rig):
    rig.update(routes=[route("a.test", sticky=True, sticky_for_update=True)])
    rig.table(task(12))
    page = "/respond?Content-Type=text/html%3Bcharset=utf-8"
    (cookie,) = rig.get(page).headers.get_all("Set-Cookie")
    assert cookie.endswith("; Max-Age=60; Path=/; HttpOnly; SameSite=Lax; Secure")
    sent = "Cookie: " + cookie.split(";")[0]
    assert len(names(rig, sent)) == 1
    assert rig.get(page, sent).headers["Set-Cookie"] == cookie
    assert "Set-Cookie" not in rig.get("/respond?Content-Type=text/css").headers


def test_challenge_is_answered_before_auth_and_redirects(rig):
    path = "/.well-known/acme-challenge/To-k_en"
    rig.update(challenges=[{"token": "To-k_en", "key_authorization": "To-k_en.print"}],
               routes=[route("a.test", users=[])])
    assert rig.get(path, sni=None).body == rig.get(path, sni=None, host="other.test").body == b"To-k_en.print"
    rig.update(removed_challenges=["To-k_en"])
    assert rig.get(path, sni=None).status == 308


# ---- protocols ----

@pytest.mark.parametrize("version, method", [("--http1.1", "GET"), ("--http2", "GET"), ("--http2", "POST")])
def test_events_are_not_buffered(rig, apps, version, method):
    with subprocess.Popen([*CURL, version, "-X", method, "-N", "https://a.test/events"],
                          stdout=subprocess.PIPE) as curl:
        delays = []
        for i in range(9):
            began = time.monotonic()
            assert curl.stdout.read(9) == b"data: %d\n\n" % i
            delays.append(time.monotonic() - began)
            apps[11].proceed.release()
    assert statistics.median(delays) < 0.15  # MSG_MORE would hold each one for 0.2 s


@pytest.mark.parametrize("size", [20 << 20, pytest.param(4100 << 20, marks=pytest.mark.slow)])
def test_upload(rig, size):
    with open(rig.folder / "sparse", "w") as f:
        f.truncate(size)
    for version in "--http1.1", "--http2":
        command = [*CURL, "--max-time", "600", version, "-T", f.name, "https://a.test/./up", "--path-as-is"]
        seen = json.loads(subprocess.check_output(command))
        assert (seen["size"], seen["path"]) == (size, "/./up")


@pytest.mark.parametrize("version", ["-tls1_2", "-tls1_3"])
def test_sessions_are_resumed_without_a_ticket_key(rig, version):
    def request(option):
        return subprocess.run(["openssl", "s_client", "-connect", "127.0.0.1:443", "-servername", "a.test", "-ign_eof",
                               version, option, rig.folder / "session"], capture_output=True, text=True, timeout=30,
                              input="GET / HTTP/1.1\r\nHost: a.test\r\nConnection: close\r\n\r\n").stdout

    # In TLS 1.3, the session's ID of 32 bytes is sent as a ticket. An encrypted session would be longer.
    assert "0020 - " not in request("-sess_out")
    resumed = request("-sess_in")
    assert "Reused, " in resumed and "HTTP/1.1 200" in resumed


def test_grpc_streams_in_both_directions_and_returns_its_status(rig, cert):
    import grpc

    def double(requests, context):
        yield from (2 * r for r in requests)
        context.abort(grpc.StatusCode.NOT_FOUND, "the end")

    def requests():
        yield b"a"
        yield answered.result(10)

    answered = concurrent.futures.Future()
    server = grpc.server(concurrent.futures.ThreadPoolExecutor(1), [
        grpc.method_handlers_generic_handler("a.Test", {"Double": grpc.stream_stream_rpc_method_handler(double)})])
    server.add_insecure_port("127.0.0.11:9000")
    server.start()
    rig.update(routes=[route("a.test", port=9000, protocol=H2C)])
    with grpc_channel(cert) as channel:
        call = channel.stream_stream("/a.Test/Double")(requests(), timeout=10)
        answered.set_result(next(call))
        assert next(call) == b"aaaa"
        assert (call.code(), call.details()) == (grpc.StatusCode.NOT_FOUND, "the end")
        error = pytest.raises(grpc.RpcError, channel.unary_unary("/a.Test/Other"), b"", timeout=10).value
        assert error.code() == grpc.StatusCode.UNIMPLEMENTED  # a response that has only trailers
    server.stop(0).wait(10)


@pytest.mark.parametrize("log", [False, True])
def test_task_with_tls_and_upgrades(rig, log):
    rig.update(options={"access_log": log})
    with tls_task(rig), WebSocket(rig.connect(), "a.test") as ws, rig.connect() as s:
        assert rig.get().seen["name"] == "tls" and ws.echoes()
        s.sendall(b"GET /upgrade HTTP/1.1\r\nHost: a.test\r\n"
                  b"Connection: keep-alive, Upgrade\r\nUpgrade: SPDY/3.1\r\n\r\n")
        assert re.match(rb"HTTP/1.1 101.*upgrade: spdy/3.1", s.recv(4096), re.I | re.S)
        s.sendall(b"hello\n")
        rest = s.makefile("rb").read()
        assert rest.startswith(b"hello\n") and b"websocket" not in rest and b"swarm" not in rest


# ---- tasks ----

@pytest.mark.parametrize("method", ["GET", "POST"])
def test_connections_to_tasks_are_reused_by_new_clients(rig, method):
    assert len({rig.get(method=method).seen["peer"][1] for _ in range(30)}) < 15


@pytest.mark.slow
def test_idle_connection_to_a_task_is_closed_within_two_seconds(rig):
    """Gunicorn closes it after that time, and a request that is sent at that moment would be lost."""
    rig.table(task(14, service=3))
    rig.update(routes=[route("a.test", 3)])
    with socket.create_server(("127.0.0.14", PORT)) as listener, rig.connect() as client:
        client.sendall(b"GET / HTTP/1.1\r\nHost: a.test\r\n\r\n")
        listener.settimeout(10)
        with listener.accept()[0] as c, contextlib.suppress(ConnectionResetError):
            c.settimeout(2)
            assert c.recv(4096).startswith(b"GET")
            c.sendall(b"HTTP/1.1 204 No Content\r\n\r\n")
            assert c.recv(1) == b""


def test_failed_connects_are_retried(rig):
    rig.table(task(13))  # nothing listens there
    assert names(rig) == names(rig, method="POST") == {11}


@pytest.mark.parametrize("tls", [False, True])
def test_request_whose_task_dies_runs_once_and_gets_502(rig, apps, tls):
    with tls_task(rig) if tls else contextlib.nullcontext(apps[11]) as app:
        for version in "--http1.1", "--http2":
            for how, method in ("close", "POST"), ("reset", "PUT"), ("header", "DELETE"):
                for before in [], ["https://a.test/"] * 3:  # these leave connections to reuse, on both sides
                    path = f"/crash/{how}{version}{len(before)}"
                    app.paths.clear()
                    result = statuses(version, "-X", method, "-da", *before, "https://a.test" + path)
                    assert (result, app.paths.count(path)) == (["200"] * len(before) + ["502"], 1), path


def test_grpc_call_keeps_its_trailers_and_gets_502_if_its_task_dies(rig, cert):
    def frame(kind, flags, stream, data=b""):
        return len(data).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + data

    def literals(*fields):  # RFC 7541, section 6.2.2
        return b"".join(b"\0" + b"".join(bytes([len(text)]) + text for text in field) for field in fields)

    def receive_call(c):
        c.settimeout(10)
        c.sendall(frame(4, 0, 0))
        received = b""
        while b"marker" not in received:
            received += c.recv(4096) or pytest.fail("closed")

    rig.update(routes=[route("a.test", port=9001, protocol=H2C)])
    with socket.create_server(("127.0.0.11", 9001)) as listener, grpc_channel(cert) as channel:
        listener.settimeout(10)
        call = channel.unary_unary("/a.Test/Dies").future(b"marker", timeout=10)
        with listener.accept()[0] as c:
            receive_call(c)
        assert "502" in call.details()
        call = channel.unary_unary("/a.Test/HasLength").future(b"marker", timeout=10)
        with listener.accept()[0] as c:
            receive_call(c)
            header = b"\x88" + literals((b"content-type", b"application/grpc"), (b"content-length", b"6"))
            c.sendall(frame(1, 4, 1, header) + frame(0, 0, 1, b"\0\0\0\0\1a")
                      + frame(1, 5, 1, literals((b"grpc-status", b"0"))))
            assert call.result() == b"a"


def test_upload_whose_task_dies_before_its_end_gets_502(rig, apps):
    if rig.command("show version").startswith("2."):
        pytest.skip("HAProxy 2 sends no response after a failed write to the task")
    with open(rig.folder / "sparse", "w") as f:
        f.truncate(20 << 20)
    for version in "--http1.1", "--http2":
        apps[11].paths.clear()
        urls = "https://a.test/", "https://a.test/crash/upload"
        assert statuses(version, "-HExpect:", "--data-binary", "@" + f.name, *urls) == ["200", "502"]
        assert apps[11].paths == ["/", "/crash/upload"]


@pytest.mark.parametrize("log", [False, True])
def test_task_learns_that_its_client_has_left(rig, apps, log):
    rig.update(options={"access_log": log})
    for version in "--http1.1", "--http2":
        for method in "GET", "POST":
            for kind in "", "/stream":
                path = f"/poll/{version}/{method}/{log}{kind}"
                apps[11].paths.clear()
                with subprocess.Popen([*CURL, version, "-N", "-X", method, "https://a.test" + path],
                                      stdout=subprocess.PIPE) as curl:
                    wait_for(path, lambda: apps[11].waiting, 10, every=0.01)
                    assert not kind or curl.stdout.read(1) == b"a"
                    curl.kill()
                wait_for("the end of " + path, lambda: not apps[11].waiting, 5, every=0.01)
                assert apps[11].paths == [path]
    assert not log or len(access_log(rig, 8)) == 8


@pytest.mark.parametrize("log", [False, True])
def test_disabled_task_is_busy_until_its_requests_end(rig, log):
    rig.update(options={"access_log": log})
    with WebSocket(rig.connect(), "a.test") as ws:
        rig.table(task(12))
        lines = rig.table(task(11, serving=False), task(12, serving=False))
        assert "busy 11" in lines and "busy 12" not in lines
        assert rig.get().status == 503 and ws.echoes()
        rig.new_controller()
        assert rig.tell("advance", 0) == ["busy 11"]
    wait_for("the end of the request", lambda: not rig.tell("advance", 20), 5)


def test_silent_node_is_avoided_and_its_sessions_end_when_it_is_down(rig):
    with WebSocket(rig.connect(), "a.test") as ws:
        rig.table(task(12))
        rig.tell("silent", 11)
        assert names(rig) == {12} and ws.echoes()
        rig.table(nodes=[{"key": 11, "down": True}])
        assert ws.sock.recv(1) == b""
    rig.tell("answers", 11)
    assert names(rig) == {11, 12}


def test_post_gets_502_when_its_node_is_declared_down(rig, apps):
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        result = pool.submit(statuses, "-da", "https://a.test/poll")
        wait_for("the request", lambda: apps[11].waiting, 10, every=0.01)
        rig.table(task(12))
        rig.tell("silent", 11)
        rig.table(nodes=[{"key": 11, "down": True}])
        assert result.result() == ["502"]


def test_request_that_waits_to_retry_does_not_reach_the_next_service(rig):
    rig.table(task(13, service=3))
    rig.update(routes=[route("old.test", 3)])
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        waiting = pool.submit(rig.get, host="old.test")
        wait_for("the request", lambda: "be=b1" in rig.command("show sess"), every=0.01)
        rig.update(removed_routes=["old.test"])
        assert f"add map backends 2-{PORT}-0 b2" in rig.update(routes=[route("new.test", 2)])
        assert waiting.result().status == 503
    assert f"del map backends 3-{PORT}-0" in rig.tell("advance", 60000)
    assert "127.0.0.13" not in rig.command("show servers state")


# ---- certificates and other text ----

def test_certificates_are_replaced_and_removed_while_connections_stay(rig, cert):
    renewed = certificate(rig.folder, "first", "a.test")
    assert rig.served_certificate("x.w.test") == cert["chain"]
    with WebSocket(rig.connect(), "a.test") as ws:
        rig.update(certificates=[renewed])
        assert rig.served_certificate("a.test") == renewed["chain"]
        assert not has_certificate(rig, "x.w.test")
        rig.update(removed_certificates=["first"])
        assert not has_certificate(rig, "a.test")
        assert ws.echoes() and rig.command("show ssl cert").removeprefix("# filename").split() == ["default"]


def test_default_certificate_is_served_for_every_other_name(rig, cert):
    for name in "one", "two":
        default = {**certificate(rig.folder, name, "swarm-proxy.invalid"), "name": "*", "hosts": []}
        rig.update(certificates=[default])
        assert rig.served_certificate("") == rig.served_certificate("other.test") == default["chain"]
    assert rig.served_certificate("a.test") == cert["chain"] and rig.update(certificates=[default]) == []
    rig.update(certificates=[{**default, "chain": cert["chain"]}])
    rig.update(removed_certificates=["*"])
    assert rig.served_certificate("") == default["chain"]


def test_text_never_becomes_a_command(rig, cert):
    command = "add map values marker 1"
    for extra in (f"; {command}", f"\n\n{command}\n", " <<", "\\", ":x"):
        lines = rig.update(
            options={"proxy_protocol" if " " in extra else "trusted_proxies": ["::/0" + extra]},
            routes=[route("b.test" + extra), route("b.test/a" + extra), route("c.test", redirect="a.test" + extra),
                    route("a.test/d", allow=["::/0" + extra]), route("a.test/e", auth_salt="00" + extra),
                    route("f.test", service_name="f" + extra)],
            challenges=[{"token": "a" + extra, "key_authorization": "a"},
                        {"token": "b", "key_authorization": "b" + extra}],
            certificates=[{**cert, "name": "g", "hosts": ["g.test" + extra]},
                          {"name": "h" + extra, "hosts": ["h.test"], "key": cert["key"] + extra,
                           "chain": "\ufeff" + cert["chain"].replace("\n", "\r\n\n") + extra}])
        assert lines.count("invalid") == 9 and "marker" not in rig.command("show map values")
        assert rig.get("/d").status == rig.get("/e").status == 503
        assert rig.get(host="f.test", sni="h.test").status == 200


def test_bad_certificate_does_not_block_the_next(rig, cert):
    good = certificate(rig.folder, "good", "good.test")
    for change, result in (({"key": good["key"]}, "rejected"), ({"chain": cert["chain"] * 60}, "invalid"),
                           ({"chain": cert["chain"].replace("MII", "\n\nclear map routes\n", 1)}, "rejected")):
        assert result in rig.update(certificates=[{**cert, "name": "bad", "hosts": ["bad.test"], **change}])
        assert not has_certificate(rig, "bad.test")
    rig.update(certificates=[{**good, "chain": good["chain"] + cert["chain"] * 38}])  # near the limit
    assert rig.get(sni="good.test").status == 200


def test_certificate_stays_while_its_successor_is_rejected(rig, cert):
    rig.new_controller()
    wrong = {**cert, "key": certificate(rig.folder, "other", "a.test")["key"]}
    assert "rejected" in rig.update(complete=True, certificates=[wrong])
    assert rig.served_certificate("a.test") == cert["chain"]
    assert "rejected" not in rig.update(removed_certificates=["first"])
    assert not has_certificate(rig, "a.test")


# ---- starting, adopting and stopping ----

def test_limit_of_open_files_lets_every_client_use_the_relay(rig):
    """Both frontends count a connection, and HAProxy reserves two files for each."""
    config = (pathlib.Path(TOP) / "agent/https/proxy/model/haproxy.cfg").read_text()
    files, clients = (int(re.search(rf"^ +{name} (\d+)", config, re.M)[1]) for name in ("fd-hard-limit", "maxconn"))
    info = dict(re.findall(r"^(Maxsock|Maxconn): (\d+)", rig.command("show info"), re.M))
    assert 4 * clients + int(info["Maxsock"]) - 2 * int(info["Maxconn"]) <= files


def test_clients_are_refused_until_it_is_filled(program, apps, tmp_path):
    with Rig(program, tmp_path) as rig:
        rig.table(task(11))
        pytest.raises(ConnectionError, rig.get, sni=None)
        rig.update(complete=True)
        assert rig.get(sni=None).status == 404


def test_adoption_changes_only_what_differs(rig, cert):
    state = {"complete": True, "certificates": [cert],
             "options": {"trusted_proxies": ["fd00::/8"], "access_log": True, "proxy_protocol": ["fd01::/64"]},
             "routes": [route("a.test"), route("*.w.test/~a", users=["a:b"], allow=["::/0"])]}
    rig.table(task(12))
    rig.update(**state)
    rig.new_controller()
    assert rig.table(task(11), task(12)) == []
    rig.tell("silent", 11)  # there is no leader yet
    assert names(rig) == {12}
    rig.tell("answers", 11)
    assert rig.update(**state) == []

    rig.command("add map routes stale.test/ x; new ssl cert unfinished")
    rig.command(f"set ssl cert unfinished <<\n{cert['chain']}")
    rig.new_controller()
    rig.table(task(12))
    state["certificates"].append(certificate(rig.folder, "new", "new.test"))
    assert "del map routes stale.test/" in rig.update(**state)
    assert rig.get(sni="new.test").status == 200 and names(rig) == {12}
    assert "unfinished" not in rig.command("show ssl cert")


@pytest.mark.slow
def test_stopped_process_serves_a_post_on_a_connection_that_it_has_accepted(rig):
    def is_listening():
        with socket.socket() as s:
            return s.connect_ex(("127.0.0.1", 80)) == 0

    with rig.connect() as s:
        rig.process.send_signal(signal.SIGUSR1)
        wait_for("the end of the grace period", lambda: not is_listening(), 10)
        s.sendall(b"POST / HTTP/1.1\r\nHost: a.test\r\n\r\n")
        assert s.recv(12) == b"HTTP/1.1 200"


def test_request_whose_task_dies_gets_502_from_a_stopping_process(rig, apps):
    rig.process.send_signal(signal.SIGUSR1)
    wait_for("the header", lambda: rig.get().headers["Connection"] == "close", 2, every=0.01)
    for version in "--http1.1", "--http2":
        rig.get()  # leaves a connection to the task
        path = "/crash/close-stopping" + version
        assert (statuses(version, "-da", "https://a.test" + path), apps[11].paths.count(path)) == (["502"], 1)


def test_stopping_process_still_disables_servers_and_sends_its_clients_away(rig):
    rig.process.send_signal(signal.SIGUSR1)
    wait_for("the header", lambda: rig.get().headers["Connection"] == "close", 2, every=0.01)
    rig.table(task(11, serving=False), task(12))
    assert names(rig) == {12} and rig.get(HEALTH).status == 200


# ---- statistics ----

def test_metrics_and_access_log(rig):
    rig.update(routes=[route("a.test/none", 9), route("a.test/auth", users=[])])
    for target in "/", "/", "/sleep/0.03", "/none", "/auth":
        rig.get(target)
    rig.get(sni=None)
    rig.connect("unknown.test").close()
    lines = rig.tell("metrics")
    subprocess.run(["promtool", "check", "metrics"], input="\n".join(lines) + "\n", text=True, check=True, timeout=30)
    series = {k.removeprefix("swarm_route_"): float(v) for k, v in (s.split() for s in lines if s[0] != "#")}
    main = 'route="a.test",service="s1"'
    assert {k[15:-1]: v for k, v in series.items() if k.startswith("requests_total") and v} == {
        main + ',code="2xx"': 3, main + ',code="3xx"': 1, 'route="a.test/none",service="s9",code="5xx"': 1,
        'route="a.test/auth",service="s1",code="4xx"': 1}
    assert series['response_seconds_bucket{%s,le="0.025"}' % main] < series["response_seconds_count{%s}" % main] == 3
    assert series["response_seconds_sum{%s}" % main] >= 0.029

    rig.update(options={"access_log": True})
    rig.get('/a"b?token=secret')
    entry = json.loads(wait_for("the log", (rig.folder / "access.log").read_text, 5))
    assert entry.items() >= {"client": "127.0.0.1", "method": "GET", "host": "a.test", "path": '/a"b', "status": 200,
                             "service": "s1", "task": f"127.0.0.11:{PORT}"}.items()


def test_requests_that_fail_are_logged_and_counted_once(rig):
    rig.update(options={"access_log": True}, routes=[route("a.test/none", 9)])
    for method in "GET", "POST":
        urls = ["https://a.test" + path for path in ("/", "/crash", "/none")]
        assert statuses("-X", method, *urls) == ["200", "502", "503"]
    assert sorted((e["method"], e["path"], e["status"], e["termination"] == "--") for e in access_log(rig, 6)) == [
        (method, *rest) for method in ("GET", "POST")
        for rest in (("/", 200, True), ("/crash", 502, False), ("/none", 503, False))]
    lines = rig.tell("metrics")
    for series in 'requests_total{%s,code="2xx"}', 'requests_total{%s,code="5xx"}', "response_seconds_count{%s}":
        assert "swarm_route_%s 2" % (series % 'route="a.test",service="s1"') in lines


def test_results_of_requests_are_counted_for_the_leader(rig):
    rig.update(routes=[route("a.test", expected_status=503), route("b.test"), route("idle.test"),
                       route("a.test/auth", users=[])])
    rig.get("/status/500", host="idle.test")
    assert rig.tell("requests") == []
    for method in "GET", "POST":
        for target in "/", "/status/302", "/status/404", "/status/503", "/status/500", "/auth":
            rig.get(target, method=method)
    assert [rig.get(host="b.test", sni=None).status, rig.get("/crash", method="POST").status] == [308, 502]
    rig.get("/status/503", host="b.test")
    assert sorted(rig.tell("requests")) == ["a.test succeeded=2 other=4 failed=3 unanswered=0",
                                            "a.test/auth succeeded=0 other=0 failed=0 unanswered=0",
                                            "b.test succeeded=0 other=0 failed=1 unanswered=0"]


@pytest.mark.slow
def test_requests_that_clients_give_up_are_counted_unless_they_are_streams_or_long_polls(rig, apps):
    rig.tell("requests")
    clients = [subprocess.Popen([*CURL, version, "-X", method, "https://a.test" + path], stdout=subprocess.DEVNULL)
               for version in ("--http1.1", "--http2") for method in ("GET", "POST")
               for path in ("/poll", "/poll/stream")]
    try:
        wait_for("the requests", lambda: len(apps[11].waiting) == 8, 30)
        rig.get("/sleep/1.1")
        assert rig.tell("requests") == ["a.test succeeded=5 other=0 failed=0 unanswered=0"]
    finally:
        for client in clients:
            client.kill()
            client.wait(10)
    wait_for("their end", lambda: not apps[11].waiting, 30)
    assert rig.tell("requests") == ["a.test succeeded=5 other=0 failed=0 unanswered=4"]
    assert statuses("https://a.test/sleep/10.1") == ["200"]
    assert rig.tell("requests") == ["a.test succeeded=6 other=0 failed=0 unanswered=0"]
