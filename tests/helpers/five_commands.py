# SPDX-License-Identifier: Apache-2.0
"""The five commands from empty machines to production, and the servers outside the cluster that they need.

A lab and tests/machine both use this. The machines are 192.168.150.1 to 3, and the servers 192.168.150.250."""
import contextlib
import pathlib
import shutil

from helpers import acme_servers, webhooks
from helpers.lab import wait_for
from helpers.snapshots import RestServer

HOSTS = [f"192.168.150.{number}" for number in (1, 2, 3)]
USE_NAME_SERVER = f"rm -f /etc/resolv.conf; echo nameserver {acme_servers.HOST} >/etc/resolv.conf"
DOCKERFILE = """FROM scratch
COPY busybox /bin/
COPY index.html /www/
CMD ["/bin/busybox", "httpd", "-f", "-h", "/www"]
"""
COMPOSE = """services:
  web:
    build: web
    init: true
    deploy: {replicas: 3, labels: {swarm.route: "book.test,port=80"}}
  db:
    build: web
    init: true
    volumes: ["data:/data"]
volumes:
  data: %s
"""


class Scenario(contextlib.ExitStack):
    """laptop(script) returns the output of a script that must succeed. It sees the new directory `folder` as `path`."""

    def __init__(self, lab, laptop, folder, path, timeout):
        super().__init__()
        self.lab, self.folder, self.timeout = lab, pathlib.Path(folder), timeout
        self.laptop = lambda script: laptop(f"cd {path}; {script}")

    def start_servers(self):
        (self.folder / "ca").mkdir(parents=True)
        self.ca = self.enter_context(acme_servers.Servers(self.lab, self.folder / "ca"))
        self.ca.start([])
        self.ca.start_pebble()
        self.ca.zones.addresses["book.test"] = HOSTS[0]
        self.backups = self.enter_context(RestServer(self.lab, self.folder / "repository", login="ann:secret"))
        self.webhook = self.enter_context(webhooks.serve(self.lab, 8090))

    def write_project(self, busybox, volume="{}"):
        """busybox: a static one for the machines. volume: its definition in the stack file."""
        (self.folder / "web").mkdir()
        shutil.copy(busybox, self.folder / "web/busybox")
        repository = self.backups.url.replace("//", "//ann:secret@")
        for name, text in {"web/Dockerfile": DOCKERFILE, "web/index.html": "guest book\n",
                           "compose.yaml": COMPOSE % volume,
                           "backup.env": f"RESTIC_REPOSITORY={repository}\n", "root.pem": self.ca.root}.items():
            (self.folder / name).write_text(text)

    def install_client(self, release):
        assert "installed the client" in self.laptop(f"curl -fsSL {release}/install | sh -s -- --client")

    def init(self, options=""):
        return self.laptop(f"swarm init {options} " + " ".join(f"ann@{host}" for host in HOSTS))

    def use_the_cluster(self):
        """The commands after "init"."""
        self.laptop(f"swarm https enable --email ann@example.org --acme-url {acme_servers.DIRECTORY} "
                    "--acme-ca ca/roots/ca-certificates.crt")
        self.laptop("swarm deploy book")
        output = self.laptop("swarm snapshot schedule --now --env-file backup.env -o recovery.key")
        assert " is complete." in output and "WARNING" not in output, output
        self.laptop(f"swarm alert add --test --type ntfy phone http://{webhooks.HOST}:8090/phone")

        assert [request.path for request in self.webhook.requests[:1]] == ["/phone"]
        assert self.laptop("swarm snapshot ls --key-file recovery.key --format '{{.State}}'") == "complete\n"
        self.check_site(HOSTS)

    def check_site(self, hosts):
        """Each of these machines serves the page with a certificate of the CA."""
        for host in hosts:
            get = f"curl -sS -m 30 --cacert root.pem --resolve book.test:443:{host} https://book.test/ || true"
            wait_for(f"the site on {host}", lambda get=get: self.laptop(get) == "guest book\n", self.timeout)
