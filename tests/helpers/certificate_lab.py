# SPDX-License-Identifier: Apache-2.0
"""A lab with HTTPS and the servers of acme_servers.py."""
import contextlib
import hashlib
import os

import pytest

from helpers.acme_servers import DIRECTORY, Servers
from helpers.https_lab import Https
from helpers.lab import make_lab, wait_for


class Cluster(Https):
    def __init__(self, lab, servers):
        super().__init__(lab)
        self.servers = servers

    def use_acme(self, *options):
        self.enable("--acme-url", DIRECTORY, "--acme-ca", self.servers.cert, "--dns=", "--profile=", *options)
        self.trust(self.servers.root)

    def route(self, *hosts):
        """Replaces all routes. They are redirects, which need no task."""
        for host in hosts:
            if not host.startswith("nowhere."):
                self.servers.zones.addresses.setdefault(host, self.lab.ip(1))
        labels = {f"swarm.route.r{i}": f"{host},redirect=target.test" for i, host in enumerate(hosts)}
        self.lab.update("site", lambda spec: spec.update(Labels=labels), node=self.manager)

    def certificates(self):
        return {c["Name"]: c for c in self.lab.api("GET", "/certificates", node=self.manager)}

    def wait(self, name, check, timeout=30):
        try:
            return wait_for(name, lambda: (c := self.certificates().get(name)) and check(c) and c, timeout)
        except AssertionError as e:
            raise AssertionError(f"{e}: {self.certificates().get(name)}") from None

    def issued(self, name, after=None, timeout=30):
        """Waits for a valid certificate other than after."""
        old = after and after["Fingerprint"]
        return self.wait(name, lambda c: c["State"] == "valid" and c["Fingerprint"] != old, timeout)

    def problem(self, name, text, timeout=30):
        return self.wait(name, lambda c: text in c.get("Problem", ""), timeout)

    def served(self, certificate, host=None, node=1):
        """Waits until a verified handshake presents the certificate. Returns its serial number."""
        def check():
            with contextlib.closing(self.connect(host or certificate["Name"], node)) as c:
                same = hashlib.sha256(c.sock.getpeercert(True)).hexdigest() == certificate["Fingerprint"]
                return same and c.sock.getpeercert()["serialNumber"]
        return wait_for(f"the certificate of {certificate['Name']}", check, 20)

    def temporary(self, host, node=1):
        """Waits until host has a temporary certificate, and a handshake presents one of the cluster's CA."""
        certificate = self.wait(host, lambda c: c.get("Source") == "temporary")
        client = Https(self.lab, self.manager)
        wait_for(f"a certificate for {host}", lambda: client.connect(host, node).close() or True, 20)
        return certificate

    def change_leader(self):
        self.lab.run("kill", wait_for("a leader", self.lab.leader), "swarm-manager", "KILL")


@contextlib.contextmanager
def start_cluster(name, folder, nodes, managers):
    """The hook "dns" keeps TXT records where the name server finds them. It lacks the zone customer.test, and keeps
    only one value for a name."""
    hook = folder / "hooks/dns"
    hook.parent.mkdir()
    hook.write_text(f'#!/bin/sh\ncd {folder}/txt\n'
                    'case $2 in *.customer.test.) echo "no such zone"; exit 1;; esac\n'
                    'rm -f "./$2"*\n[ $1 = cleanup ] || touch "./$2$3"\n')
    hook.chmod(0o755)
    with pytest.MonkeyPatch.context() as m:
        m.setenv("SWARMD_HOOK_DIR", str(hook.parent))
        m.setenv("SWARMD_METRICS_ADDR", "0.0.0.0:9323")
        for variable in [v for v in os.environ if v.lower().endswith("_proxy")]:
            m.delenv(variable)
        lab = make_lab(name, nodes, managers, images=())
    try:
        with Servers(lab, folder) as servers:
            servers.start(range(1, nodes + 1))
            lab.create("site", replicas=0)
            yield Cluster(lab, servers)
    finally:
        for node in range(1, nodes + 1):
            (folder / f"node{node}.log").write_text(lab.log(node))
        lab.down()
