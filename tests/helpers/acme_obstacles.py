# SPDX-License-Identifier: Apache-2.0
"""Additions to the servers of acme_servers.py: a front end that redirects like a CDN, and a CA that leaves
challenges open."""
import contextlib
import http.client
import json
import socket
import ssl

from helpers.acme_servers import HOST, Response
from helpers.inside import Netns


class Cdn:
    """Redirects HTTP to HTTPS, and forwards HTTPS to a node. Unless strict is set, it accepts any certificate of
    that node. With strict, it accepts those of the servers' CA."""

    def __init__(self, servers, origin, strict=False):
        self.servers, self.origin, self.strict = servers, origin, strict
        self.agents = []  # the User-Agent of each request over HTTPS

    def add(self, host):
        self.servers.zones.addresses[host] = HOST
        self.servers.sites[host] = self.handle

    def handle(self, request):
        host = request.headers["Host"].partition(":")[0]
        if not isinstance(request.connection, ssl.SSLSocket):
            return Response(301, {"Location": f"https://{host}{request.path}"}, b"")
        self.agents.append(request.headers["User-Agent"])
        tls = ssl.create_default_context(cadata=self.servers.root)
        if not self.strict:
            tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
        try:
            with contextlib.closing(http.client.HTTPConnection(host)) as c:
                with Netns(name=self.servers.namespace):
                    c.sock = socket.create_connection((self.origin, 443), 5)
                c.sock = tls.wrap_socket(c.sock, server_hostname=host)
                c.request(request.command, request.path)
                r = c.getresponse()
                return Response(r.status, {}, r.read())
        except OSError as e:
            return Response(526 if isinstance(e, ssl.SSLCertVerificationError) else 525, {}, b"")


class OpenChallenges:
    """For Servers.intercept. While detail is set, each validation fails with it and leaves the challenge pending
    (RFC 8555, 8.2). The authorizations that are open when expire() is called have then expired."""

    def __init__(self, detail, retry_after=86400):
        self.detail, self.retry_after = detail, retry_after
        self.failed, self.expired = set(), set()  # the paths of challenges

    def expire(self):
        self.expired |= self.failed

    def __call__(self, request, forward):
        if request.kind == "chalZ" and self.detail:
            self.failed.add(request.path)
            return Response(200, {}, b'{"status": "pending"}')
        if request.kind == "chalZ":
            self.failed.discard(request.path)
        if request.kind != "authZ":
            return None
        r = forward()
        authorization = json.loads(r.body)
        for challenge in authorization.get("challenges", []):
            path = challenge["url"][challenge["url"].index("/chalZ"):]
            if path in self.expired:
                authorization["status"] = "expired"
            elif path in self.failed:
                challenge["error"] = {"type": "urn:ietf:params:acme:error:connection", "detail": self.detail or "old"}
                r.headers["Retry-After"] = self.retry_after
        return r._replace(body=json.dumps(authorization).encode())
