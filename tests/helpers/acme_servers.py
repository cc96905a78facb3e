# SPDX-License-Identifier: Apache-2.0
"""A CA (pebble), a name server and a mock of Cloudflare's API on the client host of a lab.

A lab has no route out. Its nodes get this name server, which forwards nothing, and trust only this web server."""
import base64
import collections
import contextlib
import http.client
import http.server
import json
import secrets
import socket
import socketserver
import ssl
import struct
import subprocess
import threading
import urllib.parse

from helpers.certificates import openssl
from helpers.inside import Netns, name_at
from helpers.lab import wait_for

HOST = "192.168.150.250"
DIRECTORY = "https://ca.test/dir"
CLOUDFLARE = "api.cloudflare.com"
TOKEN = "Zq3_test-token-for-the-mock-of-Cloudflare"
EAB_ID, EAB_KEY = "kid-1", "bW9jay1obWFjLWtleS1mb3ItdGhlLXRlc3RzLTAxMjM0NTY3ODk"
A, NS, CNAME, TXT = 1, 2, 5, 16

Request = collections.namedtuple("Request", "kind path payload")  # kind: the first segment of the path
Response = collections.namedtuple("Response", "status headers body")


def problem(status, kind, detail, **headers):
    return Response(status, headers,
                    json.dumps({"type": "urn:ietf:params:acme:error:" + kind, "detail": detail}).encode())


class Cloudflare:
    """The zones and DNS records of API v4."""

    def __init__(self):
        self.zones = {secrets.token_hex(16): name for name in ("cf.test", "sub.cf.test")}
        self.records, self.calls, self.failures = [], [], []

    def add(self, zone, name, content):
        self.records.append({"id": secrets.token_hex(16), "zone_name": zone, "type": "TXT", "name": name,
                             "content": content})
        return self.records[-1]

    @staticmethod
    def reply(result, status=200, errors=(), headers=None, **more):
        body = {"success": not errors, "errors": list(errors), "messages": [], "result": result, **more}
        return Response(status, headers or {}, json.dumps(body).encode())

    def error(self, status, code, message, headers=None):
        return self.reply(None, status, [{"code": code, "message": message}], headers)

    def page(self, items, query, largest):
        page, size = int(query.pop("page", 1)), int(query.pop("per_page", 20))
        if not 5 <= size <= largest:
            return self.error(400, 1004, "Invalid per_page")
        items = [i for i in items if query.items() <= i.items()]
        part = items[(page - 1) * size:page * size]
        return self.reply(part, result_info={"page": page, "per_page": size, "count": len(part),
                                             "total_count": len(items), "total_pages": -(-len(items) // size)})

    def handle(self, method, target, headers, body):
        path, _, query = target.removeprefix("/client/v4/").partition("?")
        parts, query = path.split("/"), dict(urllib.parse.parse_qsl(query))
        self.calls.append((method, target))
        if headers["Authorization"] != "Bearer " + TOKEN:
            return self.error(403, 9109, "Invalid access token")
        if self.failures:
            return self.failures.pop(0)
        if parts == ["zones"]:
            return self.page([{"id": i, "name": n, "status": "active"} for i, n in self.zones.items()], query, 50)
        if parts[2:3] != ["dns_records"] or parts[1] not in self.zones:
            return self.error(404, 7003, "Could not route to the object")
        zone = self.zones[parts[1]]
        records = [r for r in self.records if r["zone_name"] == zone]
        if method == "GET":
            return self.page(records, query, 5000)
        if method == "POST":
            new = json.loads(body)
            if headers["Content-Type"] != "application/json" or not (new["ttl"] == 1 or 60 <= new["ttl"] <= 86400):
                return self.error(400, 1004, "DNS Validation Error")
            if any((r["name"], r["content"]) == (new["name"], new["content"]) for r in records):
                return self.error(400, 81058, "An identical record already exists.")
            return self.reply(self.add(zone, new["name"], new["content"]))
        for r in records:
            if parts[3:] == [r["id"]]:
                self.records.remove(r)
                return self.reply({"id": r["id"]})
        return self.error(404, 81044, "Record does not exist.")


def wire_name(name):
    return b"".join(bytes([len(label)]) + label.encode() for label in name.split(".")) + b"\0"


class Zones:
    """The records of the name server. TXT records come from the mock, and from files named NAME.VALUE in txt_dir."""

    def __init__(self, cloudflare, txt_dir):
        self.cloudflare, self.txt_dir = cloudflare, txt_dir
        self.addresses = {"ca.test": HOST, "ns.test": HOST, CLOUDFLARE: HOST}
        self.for_ca = {}  # addresses that only the CA sees
        self.cnames = {}
        self.on_query = lambda name: None

    def txt(self, name):
        return [r["content"].strip('"') for r in self.cloudflare.records if r["name"] == name] + \
               [f.suffix[1:] for f in self.txt_dir.iterdir() if f.stem == name]

    def lookup(self, name, kind, addresses):
        target = self.cnames.get(name) or not self.txt(name) and self.cnames.get("*." + name.partition(".")[2])
        if target:
            return [(name, CNAME, wire_name(target))] + (self.lookup(target, kind, addresses) if kind != CNAME else [])
        if kind == A and name in addresses:
            return [(name, A, socket.inet_aton(addresses[name]))]
        if kind == NS and name == "cf.test":
            return [(name, NS, wire_name("ns.test"))]
        return [(name, TXT, bytes([len(v)]) + v.encode()) for v in self.txt(name) if kind == TXT][-3:]

    def answer(self, query, client):
        name, end = name_at(query, 12)
        self.on_query(name)
        addresses = self.addresses | (self.for_ca if client == HOST else {})
        found = self.lookup(name.lower(), int.from_bytes(query[end:end + 2], "big"), addresses)
        return query[:2] + struct.pack(">5H", 0x8580, 1, len(found), 0, 0) + query[12:end + 4] + b"".join(
            wire_name(owner) + struct.pack(">HHIH", kind, 1, 0, len(data)) + data for owner, kind, data in found)


class UdpDns(socketserver.DatagramRequestHandler):
    def handle(self):
        self.wfile.write(self.server.owner.zones.answer(self.packet, self.client_address[0]))


class TcpDns(socketserver.StreamRequestHandler):
    def handle(self):
        query = self.rfile.read(int.from_bytes(self.rfile.read(2), "big"))
        answer = self.server.owner.zones.answer(query, self.client_address[0])
        self.wfile.write(struct.pack(">H", len(answer)) + answer)


class Web(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        with contextlib.suppress(OSError):  # tests kill the clients
            super().handle()

    def do_GET(self):
        owner = self.server.owner
        handle = {"ca.test": owner.relay, CLOUDFLARE: owner.cloudflare.handle}.get(self.headers["Host"])
        body = self.rfile.read(int(self.headers["Content-Length"] or 0))
        if site := owner.sites.get(self.headers["Host"].partition(":")[0]):
            r = site(self)
        else:
            r = handle(self.command, self.path, self.headers, body) if handle else Response(404, {}, b"another site")
        self.send_response(r.status)
        for name, value in {**r.headers, "Content-Length": len(r.body)}.items():
            if name != "Transfer-Encoding":
                self.send_header(name, value)
        self.end_headers()
        self.wfile.write(r.body)

    do_HEAD = do_POST = do_DELETE = do_GET

    def log_message(self, *_):
        pass


class TcpServer(socketserver.ThreadingTCPServer):
    daemon_threads = True
    request_queue_size = 64


class Servers(contextlib.ExitStack):
    """Requests for the CA pass through intercept(request, forward), and are appended to log with their responses."""

    def __init__(self, lab, folder):
        super().__init__()
        self.lab, self.folder, self.pebble = lab, folder, None
        self.namespace = f"swl-{lab.name}-client"
        self.cloudflare = Cloudflare()
        self.zones = Zones(self.cloudflare, folder / "txt")
        self.cert, self.key = folder / "roots/ca-certificates.crt", folder / "key.pem"
        self.log, self.intercept = [], None
        self.sites = {}  # by host: a function from a Web request to a Response
        self.callback(self.stop_pebble)

    def start(self, nodes):
        self.zones.txt_dir.mkdir()
        self.cert.parent.mkdir()
        (self.folder / "resolv.conf").write_text(f"nameserver {HOST}\n")
        openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes",
                "-subj", "/CN=mocks",
                "-addext", f"subjectAltName=DNS:ca.test,DNS:{CLOUDFLARE},IP:127.0.0.1",
                "-keyout", self.key, "-out", self.cert)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(self.cert, self.key)
        self.trust = ssl.create_default_context(cafile=self.cert)
        for kind, port, handler in ((socketserver.ThreadingUDPServer, 53, UdpDns), (TcpServer, 53, TcpDns),
                                    (TcpServer, 80, Web), (TcpServer, 443, Web)):
            with Netns(name=self.namespace):
                server = self.enter_context(kind((HOST, port), handler))
            if port == 443:
                server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
            server.owner = self
            threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
            self.callback(server.shutdown)
        for node in nodes:
            self.lab.run("exec", node, "--", "sh", "-ec", 'mount --bind "$0/resolv.conf" /etc/resolv.conf; '
                         'mount --bind "$0/roots" /etc/ssl/certs', self.folder)

    def start_pebble(self, program="/usr/bin/pebble", lifetime=90 * 86400, eab=False, reuse=0):
        """A new pebble has a new root and no accounts. It rejects a quarter of all nonces."""
        self.stop_pebble()
        config = self.folder / "pebble.json"
        config.write_text(json.dumps({"pebble": {
            "listenAddress": "127.0.0.1:14000", "managementListenAddress": "127.0.0.1:15000",
            "httpPort": 80, "tlsPort": 443,
            "certificate": str(self.cert), "privateKey": str(self.key), "certificateValidityPeriod": lifetime,
            "externalAccountBindingRequired": eab, "externalAccountMACKeys": {EAB_ID: EAB_KEY},
            "retryAfter": {"authz": 1, "order": 1}, "domainBlocklist": ["blocked.test"]}}))
        env = {"PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "25", "PEBBLE_AUTHZREUSE": str(reuse)}
        with open(self.folder / "pebble.log", "w") as log, Netns(name=self.namespace):
            self.pebble = subprocess.Popen([program, "-strict", "-config", config, "-dnsserver", HOST + ":53"], env=env,
                                           stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        wait_for("pebble", lambda: self.call(14000, "GET", "/dir"))
        self.root = wait_for("its root", lambda: self.call(15000, "GET", "/roots/0")).body.decode()

    def stop_pebble(self):
        if self.pebble:
            self.pebble.kill()
            self.pebble.wait()

    def call(self, port, method, path, headers=(), body=None):
        with Netns(name=self.namespace), \
                contextlib.closing(http.client.HTTPSConnection("127.0.0.1", port, timeout=20, context=self.trust)) as c:
            c.request(method, path, body, dict(headers))
            r = c.getresponse()
            return Response(r.status, dict(r.headers), r.read())

    def relay(self, method, path, headers, body):
        payload = base64.urlsafe_b64decode(json.loads(body)["payload"] + "==") if body else None
        kind = "renewal-info" if "renewalInfo" in path else path.split("/")[1]
        request = Request(kind, path, json.loads(payload) if payload else None)

        def forward():
            return self.call(14000, method, path, headers, body)

        response = self.intercept and self.intercept(request, forward) or forward()
        if b"badNonce" not in response.body:
            self.log.append((request, response))
        return response

    def orders(self, name):
        """The payload and status of each request for a new order."""
        return [(q.payload, r.status) for q, r in self.log if is_order(q, name)]

    def issued(self):
        """How many certificates the CA has issued, by its own account."""
        return (self.folder / "pebble.log").read_text().count("Issued certificate serial")

    def status(self, serial):
        return json.loads(self.call(15000, "GET", "/cert-status-by-serial/" + serial).body)


def is_order(request, name):
    return request.kind == "order-plz" and request.payload["identifiers"][0]["value"] == name
