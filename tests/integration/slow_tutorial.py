# SPDX-License-Identifier: Apache-2.0
"""Follows deploy/docs/tutorial.md on a laptop and five empty machines."""
import functools
import http.server
import pathlib
import shlex
import threading

import pytest

import tutorial_images
from conftest import make_lab, wait_for
from empty_machines import BIN, Machines, built_version, make_package
from inside import Netns
from manual import PLACEHOLDER, QUERY, match, parse
from own_names import TOP
from releases import assemble, make_key
from snapshots import RestServer

pytestmark = pytest.mark.slow
LAPTOP = 6
# The machines have no package source, but they see the host's HAProxy and restic.
PACKAGE = ("Package: $p\nStatus: install ok installed\nVersion: 1\nArchitecture: all\n"
           "Maintainer: none\nDescription: of the host\n")


class Handler(http.server.SimpleHTTPRequestHandler):
    """Serves the release and receives the alerts."""

    def do_POST(self):
        self.server.alerts.append(self.rfile.read(int(self.headers["Content-Length"])))
        self.send_response(204)
        self.end_headers()


@pytest.fixture
def machines(tmp_path):
    lab = make_lab("tutorial", LAPTOP, join=False, images=())
    try:
        made = Machines(lab, LAPTOP, tmp_path)
        for i in range(1, LAPTOP):
            made.trust(i)
            made.sh(i, "cd /var/lib/dpkg; "
                       f'for p in haproxy restic; do echo "{PACKAGE}" >>status; touch info/$p.list; done')
        made.client("rm /usr/local/bin/swarm")
        yield made
    finally:
        lab.down()


@pytest.fixture
def server(machines):
    lab, share = machines.lab, machines.share
    with Netns(name=f"swl-{lab.name}-{LAPTOP}"):
        made = http.server.ThreadingHTTPServer((lab.ip(LAPTOP), 8000),
                                               functools.partial(Handler, directory=share / "release"))
    made.url, made.alerts = f"http://{lab.ip(LAPTOP)}:8000", []
    assemble(share / "release", made.url, make_key(share / "signing-key"),
             make_package(share / "built", built_version()), BIN / "swarm")
    threading.Thread(target=made.serve_forever, daemon=True).start()
    yield made
    made.shutdown()
    made.server_close()


@pytest.fixture
def repository(machines):
    with RestServer(machines.lab, machines.share / "repository", login="ann:secret") as made:
        yield made.url.replace("//", "//ann:secret@")


def run(machines, step, values):
    command = PLACEHOLDER.sub(lambda name: values[name[1]], step.text)

    def attempt():
        output = machines.client(command + " || true" * command.startswith("curl -s "))  # its output decides
        print(f"$ {command}\n{output}")
        found = match(step.lines, output, values) if step.lines else {}
        values.update(found or {})
        return found is not None

    if (QUERY.match(command) or "volume moves" in command) and " -d " not in command:
        wait_for(f"the output shown after line {step.line}", attempt, 120, every=1)
    else:
        assert attempt(), f"line {step.line}"


def test_the_tutorial_works_as_shown(machines, server, repository):
    values = {"release": server.url, "webhook": server.url + "/topic", "repository": repository}
    for step in parse(pathlib.Path(TOP, "deploy/docs/tutorial.md").read_text()):
        assert step.host == "client"
        if step.action == "write":
            content = shlex.quote("\n".join(step.lines))
            machines.client(f'mkdir -p $(dirname {step.text}); printf "%s\\n" {content} >{step.text}')
        else:
            run(machines, step, values)
        if step.text.startswith("swarm init"):
            tutorial_images.load(machines)
        if step.text.startswith("swarm context use") and "lost" not in values:  # a machine is about to be lost
            node = machines.client("swarm service ps book_db --filter desired-state=running --format '{{.Node}}'")
            machines.lab.run("kill", node.strip().removeprefix("node"), "all")
    assert server.alerts
