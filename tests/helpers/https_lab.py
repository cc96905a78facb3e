# SPDX-License-Identifier: Apache-2.0
"""HTTPS in a lab: the commands, and requests from the lab's client host. No name is looked up in DNS."""
import collections
import contextlib
import http.client
import json
import socket
import ssl
import subprocess
import threading

from helpers.cli import SWARM
from helpers.inside import Netns
from helpers.lab import wait_for

Response = collections.namedtuple("Response", "status headers text")


class Https:
    def __init__(self, lab, manager=1, address=None):
        """With an address, clients connect to that instead of a node."""
        self.lab, self.manager, self.address, self.tls = lab, manager, address, None

    def swarm(self, *args, ok=True, stdin=""):
        """Returns stdout followed by stderr."""
        r = subprocess.run([SWARM, "-H", "unix://" + self.lab.sock(self.manager), *map(str, args)], input=stdin,
                           text=True, capture_output=True, timeout=90)
        assert (r.returncode == 0) == ok, r.stdout + r.stderr
        return r.stdout + r.stderr

    def enable(self, *options):
        """Without options, the cluster's CA issues all certificates."""
        return self.swarm("https", "enable", *options)

    def trust(self, root=None):
        """Verifies servers against the PEM text root, by default that of the cluster's CA."""
        if not root:
            root = wait_for("the CA", lambda: self.lab.api("GET", "/certificates/ca", node=self.manager))["Certificate"]
        self.tls = ssl.create_default_context(cadata=root)

    def create(self, name, *options, ok=True):
        """Creates a service that answers "/" and "/admin/" on port 80 with its name."""
        script = f"mkdir -p /w/admin; echo {name} | tee /w/index.html >/w/admin/index.html; exec httpd -f -h /w"
        return self.swarm("service", "create", "--detach", "--no-resolve-image", "--name", name, "--init",
                          *options, "busybox:1", "sh", "-c", script, ok=ok)

    def routes(self, *options):
        """The rows of "route ls"."""
        return [json.loads(line) for line in self.swarm("route", "ls", "--format", "json", *options).splitlines()]

    def proxies(self):
        return {p["Hostname"]: p["State"] for p in self.lab.api("GET", "/https", node=self.manager)["Proxies"]}

    def connect(self, host, node=1, tls=True, timeout=5):
        """Returns an HTTPConnection for host that is connected to a node."""
        if tls and not self.tls:
            self.trust()
        c = http.client.HTTPConnection(host)
        c.auto_open = False
        with Netns(name=f"swl-{self.lab.name}-client"):
            c.sock = socket.create_connection((self.address or self.lab.ip(node), 443 if tls else 80), timeout)
        if tls:
            c.sock = self.tls.wrap_socket(c.sock, server_hostname=host)
        return c

    def get(self, url, node=1, headers=None):
        """url is HOST/PATH, or http://HOST/PATH for port 80."""
        host, _, path = url.removeprefix("http://").partition("/")
        with contextlib.closing(self.connect(host, node, not url.startswith("http://"))) as c:
            c.request("GET", "/" + path, headers=headers or {})
            r = c.getresponse()
            return Response(r.status, r.headers, r.read().decode(errors="replace").strip())

    def expect(self, url, answer, timeout=20, **options):
        """Waits until url answers with that status or text."""
        def check():
            r = self.get(url, **options)
            if answer not in (r.status, r.text):
                raise http.client.HTTPException(r.status, r.text)
            return r
        return wait_for(f"{answer!r} from {url}", check, timeout)

    @contextlib.contextmanager
    def requests(self, url, node=1, pause=0.02):
        """Requests url on one new connection after the other while the block runs. Yields their results."""
        results, stop = collections.Counter(), threading.Event()

        def run():
            while not stop.wait(pause):
                try:
                    results[self.get(url, node).status] += 1
                except (OSError, http.client.HTTPException) as e:
                    results[repr(e)] += 1

        thread = threading.Thread(target=run, daemon=True)
        thread.start()
        try:
            yield results
        finally:
            stop.set()
            thread.join()

    @contextlib.contextmanager
    def no_lost_request(self, url, node=1, pause=0.02):
        """Each request must get status 200."""
        with self.requests(url, node, pause) as results:
            yield
        assert list(results) == [200], results
