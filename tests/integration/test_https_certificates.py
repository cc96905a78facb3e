# SPDX-License-Identifier: Apache-2.0
"""Certificates from the cluster's CA, from files and by ACME, on one node."""
import base64
import contextlib
import datetime
import json
import pathlib
import re
import socket
import ssl
import subprocess
import time

import pytest

from helpers import debian13
from helpers.acme_obstacles import Cdn, OpenChallenges
from helpers.acme_servers import DIRECTORY, EAB_ID, EAB_KEY, HOST, TOKEN, Response, is_order, problem
from helpers.certificate_lab import start_cluster
from helpers.certificates import openssl
from helpers.cli import SWARM
from helpers.inside import Netns
from helpers.lab import UnixHTTP, wait_for

EC = ("ec", "-pkeyopt", "ec_paramgen_curve:prime256v1")


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    with start_cluster("certs", tmp_path_factory.mktemp("certs"), 1, 1) as c:
        c.servers.start_pebble()
        c.enable()
        yield c


@pytest.fixture
def c(shared):
    """No routes, and no ACME."""
    yield shared
    shared.servers.intercept = None
    shared.route()
    shared.enable("--email=", "--acme-url=", "--acme-ca=", "--eab-file=", "--dns=", "--profile=")


def issue(folder, name, *extensions, by=None, key=EC):
    """Returns the certificate and the key as PEM."""
    signer = ("-CA", folder / f"{by}.crt", "-CAkey", folder / f"{by}.key") if by else ()
    openssl("req", "-x509", "-newkey", *key, "-nodes", "-subj", f"/CN={name}", *signer,
            "-keyout", folder / f"{name}.key",
            "-out", folder / f"{name}.crt", *(word for e in extensions for word in ("-addext", e)))
    return (folder / f"{name}.crt").read_text(), (folder / f"{name}.key").read_text()


@pytest.fixture(scope="module")
def pki(tmp_path_factory):
    folder = tmp_path_factory.mktemp("pki")
    root, _ = issue(folder, "root", "keyUsage=keyCertSign")
    middle, other_key = issue(folder, "middle", "keyUsage=keyCertSign", by="root")
    leaf, key = issue(folder, "leaf", "subjectAltName=DNS:Own.test,DNS:*.own.test,DNS:bad name;x", by="middle")
    return type("Pki", (), dict(folder=folder, root=root, middle=middle, leaf=leaf, key=key, other_key=other_key))


def seconds(text):
    return datetime.datetime.fromisoformat(text).timestamp()


def test_cluster_ca_issues_renews_and_rotates(c):
    long_name = "x" * 63 + ".long.test"
    c.route("shop.test", "*.apps.test", long_name)
    c.trust(root := c.swarm("cert", "ca"))
    c.served(first := c.issued("shop.test"))
    c.served(c.issued("*.apps.test"), "any.apps.test")
    c.served(c.issued(long_name))
    assert re.search(r"shop.test +cluster +swarm CA \w+ +valid +20", c.swarm("cert", "ls"))
    assert "a route uses" in c.swarm("cert", "rm", "shop.test", ok=False)
    c.swarm("cert", "renew", "SHOP.test")
    c.served(second := c.issued("shop.test", first))
    c.trust(new_root := c.swarm("cert", "ca", "--rotate"))
    assert new_root != root
    c.served(third := c.issued("shop.test", second))
    expiry = 'swarm_certificate_expiry_timestamp_seconds{name="shop.test",source="cluster"}'
    assert f'{expiry} {seconds(third["NotAfter"]):.0f}' in c.lab.get(1, 9323, "/metrics")
    c.route()
    c.wait("shop.test", lambda x: x["State"] == "unused")
    c.swarm("cert", "rm", "shop.test")
    assert "shop.test" not in c.certificates()


def requests_for(c, path):
    """A step that an earlier test has started may still send requests, so a test that expects none has its own URL."""
    return [request for request, _ in c.servers.log if request.path == path]


def test_private_names_are_not_sent_to_a_public_ca(c):
    c.enable("--acme-url", DIRECTORY + "/public")
    c.route("db.internal", "nas")
    assert c.issued("db.internal")["Source"] == c.issued("nas")["Source"] == "cluster"
    assert requests_for(c, "/dir/public") == []


def test_added_certificate_takes_precedence_until_it_is_removed(c, pki, tmp_path):
    c.route("a.own.test")
    issued = c.issued("a.own.test")
    files = [pki.folder / f for f in ("leaf.key", "root.crt", "middle.crt", "leaf.crt")]
    assert c.swarm("cert", "add", *files).split() == ["own.test", "*.own.test"]
    c.trust(pki.root)
    c.served(c.issued("*.own.test"), "a.own.test")
    assert "has an added certificate" in c.swarm("cert", "renew", "a.own.test", ok=False)
    audit = c.swarm("system", "audit", "--format", "json")
    assert "/certificates/create" in audit
    assert pki.key.splitlines()[2] not in audit + c.lab.log(1) + json.dumps(c.certificates())
    subprocess.run([SWARM, "-H", "unix://" + c.lab.sock(1), "doctor", "--report", tmp_path / "report"],
                   capture_output=True, timeout=60)
    report = subprocess.check_output(["zcat", "-f", tmp_path / "report"], timeout=10)
    assert b"node1" in report and b"PRIVATE KEY" not in report
    with contextlib.closing(UnixHTTP(c.lab.sock(1).replace("swarm.sock", "read-only.sock"), 10)) as read_only:
        read_only.request("GET", "/certificates")
        assert read_only.getresponse().status == 403
    assert "also removed from own.test." in c.swarm("cert", "rm", "*.own.test")
    assert "added" not in c.swarm("cert", "ls")
    c.trust()
    c.served(issued)


def test_other_hosts_get_an_added_or_the_default_certificate_and_none_is_issued(c, pki):
    def has_default(server_name):
        tls = ssl.create_default_context(cadata=c.swarm("cert", "ca"))
        tls.check_hostname = False
        with Netns(name=c.servers.namespace), socket.create_connection((c.lab.ip(1), 443), 5) as plain, \
                tls.wrap_socket(plain, server_hostname=server_name) as s:
            return s.getpeercert()["subjectAltName"] == (("DNS", "swarm-proxy.invalid"),)

    wait_for("the default certificate", lambda: has_default(None))
    c.use_acme()
    c.swarm("cert", "add", "-", stdin=pki.leaf + pki.middle + pki.key)
    c.route("*")
    c.trust(pki.root)
    c.served(c.issued("*.own.test"), "other.own.test")
    assert has_default("stranger.test")
    wait_for("the status", lambda: [(r["Certificate"], r["Problem"]) for r in c.routes()] == [("default", "")])
    assert not {"*", "stranger.test"} & set(c.certificates())
    c.swarm("cert", "rm", "own.test")
    c.served(c.problem("*.own.test", "add a route for *.own.test"), "other.own.test")
    c.swarm("cert", "rm", "own.test", "*.own.test")
    wait_for("the removal", lambda: not {"own.test", "*.own.test"} & set(c.certificates()))


def test_pem_is_accepted_as_people_save_it(c, pki, tmp_path):
    clean = pki.leaf + pki.middle + pki.key
    openssl("ec", "-in", pki.folder / "leaf.key", "-out", tmp_path / "sec1")
    texts = [clean, "\ufeff" + clean.replace("\n", "\r\n"), clean.replace("\n", "\n\n    "), clean.replace("\n", " "),
             clean.replace("-\n-", "--").strip(), json.dumps({"pem": clean}), pki.key + pki.root + clean + pki.middle,
             f"Bag Attributes\n{pki.leaf}\n\nshow info\n{pki.middle}{(tmp_path / 'sec1').read_text()}"]
    c.route("own.test")
    c.trust(pki.root)
    for text in texts:
        (tmp_path / "file").write_bytes(text.encode())
        c.swarm("cert", "add", tmp_path / "file")
        c.served(c.issued("own.test"))
    c.swarm("cert", "rm", "own.test")


def test_unusable_files_are_refused_with_the_cause(c, pki, tmp_path):
    names = "subjectAltName=DNS:refused.test"
    openssl("pkey", "-in", pki.folder / "leaf.key", "-aes128", "-passout", "pass:secret",
            "-out", tmp_path / "encrypted")
    openssl("x509", "-in", pki.folder / "leaf.crt", "-outform", "DER", "-out", tmp_path / "der")
    openssl("x509", "-in", pki.folder / "leaf.crt", "-key", pki.folder / "leaf.key", "-days", -1,
            "-out", tmp_path / "old")
    cases = {
        "no private key": pki.leaf,
        "no certificate": pki.key,
        "does not match": pki.leaf + pki.other_key,
        "more than one private key": pki.leaf + pki.key + pki.other_key,
        "file: line 1: the private key is encrypted": (tmp_path / "encrypted").read_text(),
        "file: line 6: the CERTIFICATE has no END line": pki.key + pki.leaf[:200],
        "file: line 2: the CERTIFICATE is not valid base64": pki.leaf.replace("MII", "M*I", 1),
        "certificate number 1 is damaged": pki.leaf[:100] + pki.leaf[200:] + pki.key,
        "expired at": (tmp_path / "old").read_text() + pki.key,
        "no DNS name": "".join(issue(tmp_path, "refused.test")),
        "serverAuth": "".join(issue(tmp_path, "client", names, "extendedKeyUsage=clientAuth")),
        "key too small": "".join(issue(tmp_path, "weak", names, key=("rsa:1024",))),
        "larger than 12288 bytes": "".join(issue(tmp_path, "large", names, "nsComment=" + "x" * 10000)),
        "BEGIN": "",
    }
    for cause, text in cases.items():
        (tmp_path / "file").write_text(text)
        assert cause in c.swarm("cert", "add", tmp_path / "file", ok=False)
    assert "DER or PKCS #12" in c.swarm("cert", "add", tmp_path / "der", ok=False)
    assert "refused.test" not in c.certificates()


def test_chain_is_checked_before_it_is_served(c, pki, tmp_path):
    def add(*texts):
        warnings = c.swarm("cert", "add", "-", stdin="".join(texts)).removeprefix("chain.test\n")
        return warnings, c.certificates()["chain.test"]

    def leaf(*extensions, **options):
        return "".join(issue(pki.folder, "chain", "subjectAltName=DNS:chain.test", *extensions, **options))

    url = "authorityInfoAccess=caIssuers;URI:http://ca.test/issuer.der"
    openssl("req", "-new", "-key", pki.folder / "middle.key", "-subj", "/CN=middle",
            "-addext", "basicConstraints=CA:TRUE", "-out", tmp_path / "request")
    openssl("x509", "-req", "-in", tmp_path / "request", "-copy_extensions", "copy", "-days", -1,
            "-CA", pki.folder / "root.crt", "-CAkey", pki.folder / "root.key", "-out", tmp_path / "expired")
    expired, alone = (tmp_path / "expired").read_text(), leaf(url, by="middle")
    c.route("chain.test")
    c.trust(pki.root)
    for defect, texts in {
            "lacks the intermediate": [alone],
            "intermediate certificate has expired": [alone, expired],
            "P-256 or P-384": [leaf(by="middle", key=("ec", "-pkeyopt", "ec_paramgen_curve:secp256k1")), pki.middle],
    }.items():
        warnings, listed = add(*texts)
        assert defect in warnings and defect in listed["Problem"] and listed["State"] == "defective"
    wait_for("the problem", lambda: "P-256 or P-384" in c.swarm("route", "ls"))

    for suffix, file in (".crt", c.servers.cert), (".key", c.servers.key):  # the only root of the nodes' system
        (pki.folder / f"system{suffix}").write_text(file.read_text())
    assert add(leaf(url, by="system"))[0] == ""
    warnings, listed = add(leaf(by="root"))
    assert "could not be checked" in warnings and "Problem" not in listed
    for texts in [leaf(url, by="root"), pki.root], [expired, pki.middle, alone]:
        warnings, listed = add(*texts)
        assert not warnings and listed["State"] == "valid"
        c.served(listed)
    warnings, listed = add(leaf(url, by="middle"))
    assert "that of the previous certificate is used" in warnings and listed["State"] == "valid"
    c.served(listed)
    c.swarm("cert", "rm", "chain.test")


def test_acme_json_of_traefik_is_refused_with_a_command(c, pki, tmp_path):
    entry = {"domain": {"main": "own.test"}, "certificate": base64.b64encode((pki.leaf + pki.middle).encode()).decode(),
             "key": base64.b64encode(pki.key.encode()).decode(), "Store": "default"}
    for entries in 1, 500:
        (tmp_path / "acme.json").write_text(json.dumps({"le": {"Account": {}, "Certificates": [entry] * entries}}))
        assert "acme.json | swarm cert add -" in c.swarm("cert", "add", tmp_path / "acme.json", ok=False)


def test_removed_certificate_is_served_until_the_ca_has_issued(c, pki):
    c.servers.intercept = lambda request, _: request.kind == "order-plz" and problem(403, "unauthorized", "not now")
    c.use_acme()
    c.swarm("cert", "add", "-", stdin=pki.leaf + pki.middle + pki.key)
    c.route("rm.own.test", "twice.own.test")
    c.trust(pki.root)
    c.expect("rm.own.test", 308)
    with c.requests("rm.own.test") as results:
        c.swarm("cert", "rm", "own.test")
        assert c.wait("twice.own.test", lambda x: "LastError" in x)["Source"] == "removed"
        c.swarm("cert", "rm", "twice.own.test")
        c.temporary("twice.own.test")
        assert c.wait("rm.own.test", lambda x: "LastError" in x)["State"] == "renewing"
    assert list(results) == [308]
    c.servers.intercept = None
    c.swarm("cert", "renew", "rm.own.test")
    c.trust(c.servers.root)
    c.served(c.issued("rm.own.test"))


def test_open_challenge_is_shown_while_a_temporary_certificate_is_served(c):
    c.servers.intercept = ca = OpenChallenges("the firewall of the CA forbids port 80")
    c.use_acme()
    c.route("open.test")
    failing = c.problem("open.test", "no valid certificate: the CA could not validate the name: the firewall")
    assert seconds(failing["NextAttemptAt"]) < time.time() + 61
    assert c.temporary("open.test")["State"] == "pending" and "NotAfter" not in failing
    route, = wait_for("the reason", lambda: [r for r in c.routes() if "firewall" in r["Problem"]])
    assert (route["Certificate"], route["Expires"]) == ("none", "")
    assert "open.test: no valid certificate" in c.swarm("service", "update", "--wait-timeout", "1s", "site", ok=False)
    metrics = c.lab.get(1, 9323, "/metrics")
    assert [line for line in metrics.splitlines() if "open.test" in line and "swarm_certificate" in line] == \
        ['swarm_certificate_problem{name="open.test"} 1']

    ca.expire()
    c.swarm("cert", "renew", "open.test")
    c.problem("open.test", "the order has expired")
    ca.detail = None
    c.swarm("cert", "renew", "open.test")
    c.served(c.issued("open.test"))
    assert len(c.servers.orders("open.test")) == 2


def test_http_01_behind_a_cdn_that_redirects_to_https(c):
    cdn = Cdn(c.servers, c.lab.ip(1))
    cdn.add("cdn.test")
    c.use_acme()
    c.route("cdn.test")
    c.served(c.issued("cdn.test"))
    assert cdn.agents[0].startswith("swarm-acme/")  # the check has followed the redirect too


@pytest.mark.slow
def test_cdn_that_rejects_the_temporary_certificate_is_named_as_the_cause(c):
    Cdn(c.servers, c.lab.ip(1), strict=True).add("strict.test")
    c.use_acme()
    c.route("strict.test")
    c.problem("strict.test", "redirects the challenge to HTTPS, which fails (status 526)")


def test_hosts_share_a_wildcard_and_the_hook_gets_one_value_at_a_time(c):
    c.use_acme("--dns", "hook:dns")
    c.route("a.shared.test", "b.shared.test", "*.shared.test", "shared.test")
    wildcard = c.issued("*.shared.test")
    c.served(c.issued("shared.test"))
    for host in "a.shared.test", "b.shared.test":
        assert c.issued(host)["Wildcard"] == "*.shared.test" and c.servers.orders(host) == []
        c.served(wildcard, host)
    assert len(c.servers.orders("shared.test")) == len(c.servers.orders("*.shared.test")) == 1


@pytest.mark.slow
def test_name_outside_the_zones_of_the_dns_provider_is_validated_by_http(c):
    c.use_acme("--dns", "hook:dns")
    c.route("customer.test", "nowhere.customer.test")
    c.served(c.issued("customer.test"))
    assert len(c.servers.orders("customer.test")) == 1
    c.problem("nowhere.customer.test", "no such zone; validation by HTTP fails too: the name has no DNS record")


def test_http_01_issues_in_a_confined_process(c):
    statuses = []

    def inspect(request, _):
        if request.kind == "finalize-order":
            pids = subprocess.getoutput(f"pgrep -x swarm-acme -P {c.lab.pid('swarmd', 1)}").split()
            statuses.append(pathlib.Path(f"/proc/{pids[0]}/status").read_text())

    c.servers.intercept = inspect
    c.use_acme("--email", "ann@mail.test")
    c.route("http.test")
    c.served(issued := c.issued("http.test"))
    assert issued["Source"] == "acme" and len(c.servers.orders("http.test")) == 1
    assert seconds(issued["NotAfter"]) - seconds(issued["RenewAt"]) == pytest.approx(30 * 86400, abs=2)
    assert all(line in statuses[0] for line in ("Uid:\t65534", "CapEff:\t0000000000000000", "Seccomp:\t2"))
    c.route("blocked.test", "*.http.test")
    c.problem("blocked.test", "the CA refused")
    c.problem("*.http.test", "--dns")
    wait_for("the reason", lambda: "the CA refused" in c.swarm("route", "ls"))
    assert 'swarm_certificate_problem{name="blocked.test"} 1' in c.lab.get(1, 9323, "/metrics")


def test_dns_01_at_cloudflare_with_a_wildcard_cnames_and_paging(c):
    cloudflare, zones = c.servers.cloudflare, c.servers.zones
    others = [cloudflare.add("cf.test", "_acme-challenge.cf.test", f'"other {i}"') for i in range(60)]
    zones.cnames.update({"_acme-challenge.away.test": "hop.test", "hop.test": "away.sub.cf.test",
                         "*.dyn.cf.test": "ns.test"})
    c.swarm("secret", "create", "cloudflare", "-", stdin="wrong-token\n")
    c.use_acme("--dns", "cloudflare:cloudflare")
    assert "in use" in c.swarm("secret", "rm", "cloudflare", ok=False)
    c.route("*.cf.test")
    c.problem("*.cf.test", "Invalid access token; the token needs the permissions")
    c.swarm("secret", "update", "cloudflare", "-", stdin=f'\ufeffexport CF_DNS_API_TOKEN="{TOKEN}"\r\n')
    c.route("cf.test", "*.cf.test", "away.test", "*.dyn.cf.test", "*.nozone.test")
    for name in ("cf.test", "*.cf.test", "away.test", "*.dyn.cf.test"):
        c.served(c.issued(name), name.replace("*", "any"))
    c.problem("*.nozone.test", "Cloudflare lists no active zone")
    wait_for("the removal of the records", lambda: cloudflare.records == others)
    assert any("page=2" in target for _, target in cloudflare.calls)
    assert TOKEN not in c.lab.log(1)
    report = c.swarm("doctor", "--report", "-")
    assert '"LastError"' in report and not any(text in report for text in (TOKEN, "wrong-token", "cf.test"))


def test_dns_01_with_a_hook(c):
    c.use_acme("--dns", "hook:missing")
    c.route("*.hook.test")
    c.problem("*.hook.test", "missing")
    c.use_acme("--dns", "hook:dns")
    c.served(c.issued("*.hook.test"), "any.hook.test")
    wait_for("the removal of the record", lambda: not c.servers.zones.txt("_acme-challenge.hook.test"))


def test_acme_server_must_match_acme_ca(c, pki):
    c.enable("--acme-url", DIRECTORY + "/untrusted", "--acme-ca", pki.folder / "root.crt")
    c.route("untrusted.test")
    c.problem("untrusted.test", "its TLS certificate is not trusted")
    assert requests_for(c, "/dir/untrusted") == []


def test_token_with_a_proxy_command_is_refused(c):
    def inject(request, forward):
        if request.kind == "authZ":
            r = forward()
            return r._replace(body=r.body.replace(b'"token": "', b'"token": "x y\\ndisable frontend https;'))

    c.servers.intercept = inject
    c.use_acme()
    c.route("token.test")
    c.problem("token.test", "the CA sent an invalid challenge")


@pytest.mark.slow
def test_errors_of_cloudflare_are_retried(c):
    cloudflare = c.servers.cloudflare
    cloudflare.failures = [cloudflare.error(429, 971, "Please wait", {"Retry-After": 5}), Response(502, {}, b"<html>")]
    c.swarm("secret", "create", "retried", "-", stdin=TOKEN)
    c.use_acme("--dns", "cloudflare:retried")
    c.route("retry.sub.cf.test")
    limited = c.problem("retry.sub.cf.test", "status 429: Please wait")
    assert seconds(limited["NextAttemptAt"]) > time.time() + 2
    c.problem("retry.sub.cf.test", "status 502")
    c.issued("retry.sub.cf.test")
    assert len(c.servers.orders("retry.sub.cf.test")) == 1


@pytest.mark.slow
def test_route_ls_says_why_validation_fails_and_a_correction_takes_effect(c):
    zones = c.servers.zones
    zones.addresses.update({"elsewhere.test": HOST, "nat.test": HOST})
    zones.for_ca.update({"nat.test": c.lab.ip(1), "outside.test": HOST})
    c.use_acme()
    c.route("nowhere.test", "elsewhere.test", "nat.test", "outside.test")
    reasons = {"nowhere.test": "has no DNS record", "elsewhere.test": f"the DNS record points to {HOST}, where another",
               "outside.test": "port 80 is open to the CA"}
    for name, reason in reasons.items():
        c.problem(name, reason)
        wait_for(reason, lambda: reason in c.swarm("route", "ls"))
    c.issued("nat.test")
    zones.addresses["elsewhere.test"] = c.lab.ip(1)

    c.lab.run("exec", 1, "--", "nft", "table ip closed { " + " ".join(
        f"chain {hook} {{ type filter hook {hook} priority raw; tcp dport 80 drop; }};"
        for hook in ("prerouting", "output")) + "}")
    try:
        c.route("elsewhere.test", "closed.test")
        c.problem("closed.test", f"port 80 of {c.lab.ip(1)} is closed", 60)
    finally:
        c.lab.run("exec", 1, "--", "nft", "delete table ip closed")
    c.swarm("cert", "renew", "closed.test")
    c.issued("closed.test")
    c.issued("elsewhere.test", timeout=90)


@pytest.mark.slow
def test_profile_is_checked_and_sent(c):
    def offer(request, forward):
        if request.kind == "dir":
            r = forward()
            return r._replace(body=r.body.replace(b'"meta": {', b'"meta": {"profiles": {"shortlived": ""},'))

    c.servers.intercept = offer
    c.use_acme("--profile", "short")
    c.route("profile.test")
    c.problem("profile.test", "no profile short (it offers shortlived)")
    c.use_acme("--profile", "shortlived")
    c.issued("profile.test")
    assert [payload["profile"] for payload, _ in c.servers.orders("profile.test")] == ["shortlived"]


@pytest.fixture
def other_pebble(c):
    yield c.servers.start_pebble
    c.servers.start_pebble()


@pytest.mark.slow
def test_external_binding_and_a_ca_that_has_lost_the_account(c, other_pebble, tmp_path):
    c.use_acme()
    c.route("eab.test")
    first = c.issued("eab.test")
    other_pebble(eab=True)
    c.swarm("cert", "renew", "eab.test")
    c.problem("eab.test", "--eab-file")
    (tmp_path / "eab").write_text(json.dumps({"success": True, "eab_kid": EAB_ID, "eab_hmac_key": EAB_KEY}))
    c.use_acme("--eab-file", tmp_path / "eab")
    c.served(c.issued("eab.test", first))
    assert EAB_KEY not in json.dumps(c.lab.api("GET", "/https"))
    c.enable("--email", "bob@mail.test")
    wait_for("the new contact", lambda: any(q.kind == "my-account" and b"bob@" in r.body for q, r in c.servers.log))


@pytest.mark.slow
def test_renewal_information(c, other_pebble):
    """Pebble's own window is two days wide, so a second one is moved into the past."""
    def answers():
        return [(q, json.loads(r.body)) for q, r in c.servers.log if q.kind == "renewal-info" and r.status == 200]

    def urge(request, forward):
        if request.kind == "renewal-info":
            return Response(200, {}, b'{"suggestedWindow": {"start": "2020-01-01T00:00:00Z", '
                                     b'"end": "2020-01-02T00:00:00Z"}}')
        if is_order(request, "urgent.test") and "replaces" in request.payload:
            return problem(409, "alreadyReplaced", "the certificate has a replacement order")

    other_pebble(debian13.program("pebble"), reuse=100)
    c.use_acme()
    c.route("ari.test")
    request, info = wait_for("a window", answers)[0]
    start, end = (seconds(info["suggestedWindow"][k]) for k in ("start", "end"))
    first = c.wait("ari.test", lambda x: start <= seconds(x["RenewAt"]) <= end)
    c.swarm("cert", "renew", "ari.test")
    c.served(c.issued("ari.test", first))
    assert [(p.get("replaces"), s) for p, s in c.servers.orders("ari.test")] == \
        [(None, 201), (request.path.split("/")[-1], 201)]

    other_pebble(debian13.program("pebble"), lifetime=80)
    c.servers.intercept = urge
    c.route("urgent.test")
    c.issued("urgent.test", c.issued("urgent.test"), timeout=25)
    assert [status for _, status in c.servers.orders("urgent.test")][-3:] == [201, 409, 201]
