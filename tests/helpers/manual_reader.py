# SPDX-License-Identifier: Apache-2.0
"""Runs the steps of a page of the manual in a lab of three nodes."""
import os
import shlex
import subprocess
import tempfile
import time

import pytest

from helpers.cli import BIN
from helpers.manual import PLACEHOLDER, QUERY, match
from helpers.own_names import LAB, TOP
from helpers.registries import Registry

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
        for name in ("bin", "home", "home/shop"):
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
        if host == "client":  # in place of the context that "swarm init" creates
            env["DOCKER_HOST"] = "unix://" + self.lab.sock(1)
        elif host.startswith("node"):
            node = host[4:]
            enter = [LAB, "exec", node, "--"]
            env.update(NODE=node, DOCKER_HOST="unix://" + self.lab.sock(node))
            script = script.replace("/var/lib/swarm/", f"/var/lib/swarm-lab/{self.lab.name}/{node}/")
            script = script.replace("/run/swarm/read-only.sock",
                                    self.lab.sock(node).replace("swarm.sock", "read-only.sock"))
        script = f"cd {shlex.quote(env['HOME'] + '/shop' if host else TOP)}\n{script}"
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
