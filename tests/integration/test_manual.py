# SPDX-License-Identifier: Apache-2.0
"""Runs the examples of README.md and of the manual in labs of three nodes.

The README.md of this folder describes the prompts, the placeholders and the "lab:" comments."""
import contextlib
import os
import pathlib
import shlex
import subprocess
import tempfile
import time

import pytest

from helpers.cli import BIN
from helpers.lab import make_lab
from helpers.manual import PLACEHOLDER, QUERY, match, parse
from helpers.own_names import LAB, TOP
from helpers.registries import Registry

PAGES = [pathlib.Path(TOP, "README.md"), *sorted(pathlib.Path(TOP, "deploy/docs").rglob("*.md"))]
# To save the time of starting a lab, these short pages run after another page, in its lab.
SAME_LAB = {pathlib.Path(TOP, "deploy/docs/jobs.md"): ("secrets.md",)}
OWN_LAB = [page for page in PAGES if page.name != "tutorial.md"  # slow_tutorial.py follows it
           and all(page != first.with_name(name) for first, names in SAME_LAB.items() for name in names)]
# Guides that have no example, or whose examples need more than a lab.
WITHOUT_LAB = ("ci.md", "lxc.md", "performance.md", "replicated-volumes.md", "traefik.md", "upgrading.md")
QUERY_SECONDS = 40
COMMAND_SECONDS = 60

SYSTEMCTL = f"""#!/bin/sh
[ "$*" = "restart swarmd" ] || {{ echo "a lab cannot run: systemctl $*" >&2; exit 1; }}
{shlex.quote(LAB)} kill "$NODE" swarmd TERM || exit 1
for _ in $(seq 100); do
    {shlex.quote(LAB)} start "$NODE" 2>/dev/null && exit 0
    sleep 0.1
done
exit 1
"""


class Reader:
    """Follows the steps of one page. All hosts share a home directory, and each keeps its own exported variables."""

    def __init__(self, lab, folder, cleanup):
        self.lab, self.folder, self.cleanup = lab, folder, cleanup
        self.values = {}
        self.exports = {}
        for name in ("bin", "home"):
            (folder / name).mkdir()
        (folder / "bin/systemctl").write_text(SYSTEMCTL)
        (folder / "bin/systemctl").chmod(0o755)
        for node in (1, 2, 3):
            self.isolate(node)

    def isolate(self, node):
        """Gives the node a private /etc: an overlay that exists only in its mount namespace."""
        layers = f"/run/swarm-lab/{self.lab.name}/{node}/layers"
        self.lab.run("exec", node, "--", "sh", "-ec", f"""
            mkdir {layers}; mount -t tmpfs none {layers}; cd {layers}; mkdir etc work
            cp -L /etc/hosts etc
            mount -t overlay -o lowerdir=/etc,upperdir=$PWD/etc,workdir=$PWD/work none /etc
            rm -rf /etc/swarm /etc/nftables.conf""")

    def shell(self, host, script):
        env = {"PATH": f"{self.folder}/bin:{BIN}:{os.environ['PATH']}", "HOME": str(self.folder / "home"),
               "LAB": self.lab.name, "SWARM_BIN": BIN, "DOCKER_HOST": f"unix://{self.folder}/no-daemon"}
        enter = [LAB, "client", "--"] if host == "client" else []
        script = script.replace("LAB=quickstart", f"LAB={self.lab.name}").replace("$PWD/build/bin", BIN)
        if host.startswith("node"):
            node = host[4:]
            enter = [LAB, "exec", node, "--"]
            env.update(NODE=node, DOCKER_HOST="unix://" + self.lab.sock(node))
            script = script.replace("/var/lib/swarm/", f"/var/lib/swarm-lab/{self.lab.name}/{node}/")
            script = script.replace("/run/swarm/read-only.sock",
                                    self.lab.sock(node).replace("swarm.sock", "read-only.sock"))
        script = f"cd {shlex.quote(env['HOME'] if host else TOP)}\n{script}"
        # A daemon that the command starts would keep a pipe open.
        with tempfile.TemporaryFile("w+") as output:
            done = subprocess.run([*enter, "timeout", str(COMMAND_SECONDS), "bash", "-ec", script], env=env,
                                  stdin=subprocess.DEVNULL, stdout=output, stderr=output, timeout=COMMAND_SECONDS + 10)
            output.seek(0)
            return done.returncode, output.read()

    def run(self, step):
        command = PLACEHOLDER.sub(lambda name: self.values[name[1]], step.text)
        exports = self.exports.setdefault(step.host, [])
        should_fail = any(line.startswith(("Error", "ERROR")) for line in step.lines)
        deadline = time.monotonic() + (QUERY_SECONDS if QUERY.match(command) else 0)
        while True:
            status, output = self.shell(step.host, "\n".join([*exports, command]))
            values = match(step.lines, output, self.values) if step.lines else {}
            if (status != 0) == should_fail and values is not None:
                break
            if time.monotonic() >= deadline:
                pytest.fail("\n".join([f"line {step.line}: {command}", f"exit status {status}, output:", output,
                                       "the page shows:", *step.lines]), pytrace=False)
            time.sleep(0.3)
        self.values.update(values)
        if command.startswith("export "):
            exports.append(command)

    def write(self, step):
        path, content = shlex.quote(step.text), shlex.quote("\n".join(step.lines))
        status, output = self.shell(step.host, f'mkdir -p "$(dirname {path})"; printf "%s\\n" {content} >{path}')
        assert status == 0, output

    def registry(self, step):
        self.cleanup.callback(Registry(self.lab, str(self.folder), node=int(step.host[4:])).end)


def is_slow(page):
    """Whether the default run leaves out the examples of the page."""
    return page.parent.name == "reference" or page.name == "projects.md"


def test_every_block_is_run_or_skipped_with_a_reason():
    for page in PAGES:
        print(page)
        parse(page.read_text())


@pytest.mark.parametrize("page", [pytest.param(page, marks=pytest.mark.slow) if is_slow(page) else page
                                  for page in OWN_LAB], ids=lambda page: str(page.relative_to(TOP)))
def test_examples_work_as_shown(page, tmp_path, monkeypatch):
    if page.name == "visualizer.md":  # it shows how to open the port
        monkeypatch.setenv("LAB_OPEN_VISUALIZER", "0")
    steps = parse(page.read_text())
    join = all(step.action != "no-join" for step in steps)
    steps = [step for step in steps if step.action != "no-join"]
    if not steps:
        assert page.parent != pathlib.Path(TOP, "deploy/docs") or page.name in WITHOUT_LAB, \
            "a topic page needs an example"
        return
    with contextlib.ExitStack() as cleanup:
        lab = make_lab("manual", 3, join=join, images=("web", "redis"))
        cleanup.callback(lab.down)
        reader = Reader(lab, tmp_path, cleanup)
        for step in steps:
            getattr(reader, step.action)(step)
        for name in SAME_LAB.get(page, ()):
            print(f"continuing with {name}")
            for step in parse(page.with_name(name).read_text()):
                getattr(reader, step.action)(step)


@pytest.mark.parametrize("text", [
    "```sh\nswarm ps\n```",
    "Run:\n\n    swarm ps",
    "<!-- lab: skip -->\n```console\n# true\n```",
    "<!-- lab: skip: it needs apt -->\nText\n```console\n# true\n```",
    "```console\n$ swarm ps\n```",
])
def test_a_block_cannot_be_left_out_without_a_reason(text):
    with pytest.raises(AssertionError, match="line"):
        parse(text)


def test_output_must_match_apart_from_spacing_and_wildcards():
    shown = ["...", "ID  NAME", "<id>   web.1 ... ago"]
    assert match(shown, "note\nID NAME\nabc web.1 2 seconds ago\n", {}) == {"id": "abc"}
    assert match(shown, "ID NAME\nabc web.1 2 seconds ago\n", {"id": "def"}) is None
    assert match(shown, "ID NAME\nabc web.2 2 seconds ago\n", {}) is None
    assert match(shown, "ID NAME\nabc web.1 2 seconds ago\nmore\n", {}) is None
