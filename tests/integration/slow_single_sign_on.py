# SPDX-License-Identifier: Apache-2.0
"""The stack of deploy/docs/traefik.md: real Traefik behind the route "*", with forward authentication."""
import json
import os
import pathlib
import re
import ssl

import pytest
import yaml

from helpers.https_lab import Https
from helpers.lab import make_lab
from helpers.own_names import TOP
from helpers.third_party import tool

pytestmark = pytest.mark.slow

# Both answer with the headers that they got. The login server admits one cookie, and redirects other clients.
SERVER = """
import http.server, json, sys
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        h = self.headers
        refused = sys.argv[1] == "login" and h["Cookie"] != "session=ann"
        self.send_response(302 if refused else 200)
        origin = f"{h['X-Forwarded-Proto']}://{h['X-Forwarded-Host']}"
        self.send_header("Location", "https://login.example.com/?to=" + origin)
        self.send_header("Checked", f"{h['X-Forwarded-Method']} {origin}{h['X-Forwarded-Uri']}")
        self.send_header("Remote-User", "ann")
        self.end_headers()
        self.wfile.write(json.dumps({k.lower(): v for k, v in h.items()}).encode())
http.server.ThreadingHTTPServer(("", 80), Handler).serve_forever()
"""


def stack_of_the_manual(lab):
    """The images are replaced by programs of this machine."""
    page = pathlib.Path(TOP, "deploy/docs/traefik.md").read_text()
    stack = yaml.safe_load(re.search(r"```yaml\n(.*?)```", page, re.S)[1])
    system = [f"{path}:{path}:ro" for path in ("/usr", "/lib", "/lib64") if os.path.exists(path)]
    for name in "login", "wiki":
        stack["services"][name].update(image="busybox:1", volumes=system,
                                       command=["/usr/bin/python3", "-Sc", SERVER, name])
    traefik = stack["services"]["traefik"]
    socket = traefik["volumes"][0].replace("/run/swarm", os.path.dirname(lab.sock(1)))
    traefik.update(image="busybox:1", volumes=[socket, tool("traefik") + ":/traefik:ro", *system],
                   command=["/traefik", *traefik["command"], "--global.checknewversion=false",
                            "--global.sendanonymoususage=false", "--providers.swarm.refreshseconds=1"])
    return stack


@pytest.fixture
def https():
    tool("traefik")
    lab = make_lab("sso", 1)
    try:
        https = Https(lab)
        https.enable()
        yield https
    finally:
        lab.down()


def test_traefik_asks_for_a_login_and_sees_the_client(https, tmp_path):
    (tmp_path / "sso.yml").write_text(yaml.safe_dump(stack_of_the_manual(https.lab)))
    said = https.swarm("stack", "deploy", "--resolve-image", "never", "-c", tmp_path / "sso.yml", "sso")
    assert "bypasses" not in said
    https.create("shop", "--route", "shop.example.com")
    forged = {"Remote-User": "root", "X-Forwarded-For": "192.0.2.1", "X-Real-IP": "192.0.2.1",
              "X-Forwarded-Host": "public.example.com"}
    r = https.expect("wiki.example.com", 302, timeout=60, headers=forged)
    assert r.headers["Location"] == "https://login.example.com/?to=https://wiki.example.com"
    seen = json.loads(https.expect("wiki.example.com", 200, headers={**forged, "Cookie": "session=ann"}).text)
    assert (seen["remote-user"], seen["x-forwarded-proto"]) == ("ann", "https")
    assert seen["x-real-ip"] == seen["x-forwarded-for"].split(",")[0] == "192.168.150.250"
    https.expect("shop.example.com", "shop")

    https.swarm("https", "enable", "--trusted-proxy", "192.168.150.250")
    forged.update({"X-Forwarded-Uri": "/health", "X-Forwarded-Method": "OPTIONS"})
    seen = json.loads(https.expect("wiki.example.com", 200, headers={**forged, "Cookie": "session=ann"}).text)
    assert seen["x-real-ip"] == "192.0.2.1"
    checked = "GET https://wiki.example.com/admin"
    assert https.expect("wiki.example.com/admin", 302, headers=forged).headers["Checked"] == checked

    https.swarm("service", "update", "--detach", "--route-rm", "wiki.example.com", "sso_traefik")
    with pytest.raises(ssl.SSLCertVerificationError):
        https.get("other.example.com")
    https.tls.check_hostname = False  # the default certificate is from the cluster's CA
    assert https.expect("other.example.com", 404).text == "404 page not found"
    assert https.expect("wiki.example.com/admin", 302, headers=forged).headers["Checked"] == checked
    assert "bypasses Traefik's middleware \"sso\"" in https.swarm(
        "service", "update", "--detach", "--route-add", "wiki.example.com", "sso_wiki", ok=False)
