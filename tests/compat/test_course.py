# SPDX-License-Identifier: Apache-2.0
"""Runs the commands of a Docker course (fixtures/course.txt) on a node with the Docker CLI and checks their output.

The node is a realistic host, whose own traffic must work before and after the course."""
import os
import re
import shlex
import shutil
import subprocess
import tempfile
import time

import pytest

from helpers import realistic_host
from helpers.busybox_images import make_images
from helpers.lab import LAB, Lab, wait_for
from helpers.own_names import own_folder
from helpers.registries import Registry
from helpers.third_party import find_compose_1, installed

pytestmark = pytest.mark.slow

HERE = os.path.dirname(os.path.abspath(__file__))
SAME = ((r"\b([0-9a-z]{12}|[0-9a-z]{25}|[0-9a-f]{64})\b", "ID"), (r"\b\d+(\.\d+){3}\b", "ADDRESS"),
        (r"\[\d+/\w+/\d+ [\d:]+\]", "[TIME]"), (r"time=\S+", "time=N"), (r"\s+", " "))

# Small busybox substitutes for the Docker Hub images that the course uses.
FILES = {"hello": "#!/bin/sh\necho 'Hello from Docker!'"}
IMAGES = {"hello-world": ('CMD ["/hello"]',), "ubuntu:16.04": ('CMD ["sh"]',), "willfarrell/ping": ('CMD ["sh"]',),
          "dockersamples/visualizer:stable": ("CMD /socat TCP-LISTEN:8080,fork UNIX:/var/run/docker.sock",)}
# Python ignores SIGTERM as PID 1, so each stop would take ten seconds.
PYTHON = ("STOPSIGNAL SIGINT", 'ENV PIP_DISABLE_PIP_VERSION_CHECK=1')


def sections():
    """Maps each section title to [(mark, command, lines)]."""
    with open(HERE + "/fixtures/course.txt") as f:
        parts = re.split(r"^== (.*)\n", f.read(), flags=re.M)[1:]
    found = {}
    for title, text in zip(parts[::2], parts[1::2]):
        commands = re.split(r"^([-$+!~>]) (.*)\n", text, flags=re.M)[1:]
        found[title] = [(mark, command, [line for line in lines.splitlines() if line])
                        for mark, command, lines in zip(commands[::3], commands[1::3], commands[2::3])]
    return found


SECTIONS = sections()


@pytest.fixture(scope="module")
def lab():
    """The images are loaded from an archive."""
    python = installed("python-base", lambda new: [HERE + "/python-base", new]) + "/root.tar"
    lab = Lab("course")
    top = own_folder("course")
    lab.folder = top + "/iut"
    try:
        realistic_host.up(lab, top, 1, "--no-join")
        realistic_host.check_host_traffic(lab, 1)
        lab.images("redis")
        os.mkdir(lab.folder)
        Registry(lab, top)  # stops with the lab
        lab.docker("import", *("--change=" + c for c in PYTHON), python, "python:2.7-slim")
        with open(lab.folder + "/app.conf", "w") as f:
            f.write("of the host machine\n")
        make_images(lab, FILES, IMAGES, programs=["socat"])
        lab.docker("tag", "redis:7", "redis")
        names = [*IMAGES, "redis"]
        lab.docker("save", "-o", top + "/images.tar", *names)
        lab.docker("rmi", *names, "redis:7")
        left = lab.docker("images", "--format", "{{.Repository}}").stdout.split()
        assert not set(left) & {name.split(":")[0] for name in names}
        lab.docker("load", "-i", top + "/images.tar")
        yield lab
    finally:
        lab.down()
        shutil.rmtree(top)


class Terminal:
    """Runs one command in a terminal on the node."""

    def __init__(self, lab, command):
        self.command = command
        line = (f"cd {lab.folder}; export LC_ALL=C.UTF-8 DOCKER_HOST=unix://{lab.sock(1)} "
                f"SOCKET_OF_THE_NODE={lab.sock(1)}; {command}")
        self.out = tempfile.TemporaryFile("w+b")
        self.process = subprocess.Popen([LAB, "exec", "1", "--", "script", "-qfec", f"sh -c {shlex.quote(line)}",
                                         "/dev/null"], env=lab.env, stdin=subprocess.PIPE, stdout=self.out)

    def text(self):
        return os.pread(self.out.fileno(), 1 << 20, 0).decode(errors="replace").replace("\r", "")

    def shows(self, lines):
        def shape(line):
            for pattern, word in SAME:
                line = re.sub(pattern, word, line)
            return line
        have = [shape(line) for line in self.text().splitlines()]
        for want in map(shape, lines):
            pattern = ".*".join(map(re.escape, want.split("...")))
            one = next((line for line in have if re.match(pattern, line)), None)
            if one is None:
                return False
            have.remove(one)
        return True

    def ended(self):
        return self.process.poll() is not None

    def close(self, interrupt=False):
        """Returns the exit status."""
        if interrupt and not self.ended():
            self.process.stdin.write(b"\x03")
            self.process.stdin.flush()
        try:
            return self.process.wait(60)
        finally:
            self.process.kill()
            self.process.stdin.close()
            self.out.close()


def typed(lab, command, lines, fails=False):
    """Returns "" if the command exits as expected and prints the lines, otherwise its whole output."""
    t = Terminal(lab, command)
    try:
        wait_for("the end of " + command, t.ended, 120)
        return "" if t.shows(lines) and (t.process.returncode != 0) == fails else f"{command}: {t.text()}"
    finally:
        t.close(interrupt=True)


def follow(lab, mark, command, lines, going_on):
    if mark == ">":
        path = os.path.join(lab.folder, command)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w") as f:
            f.writelines(line + "\n" for line in lines)
    elif mark == "+":
        going_on.append(t := Terminal(lab, command))
        wait_for("the lines of " + command, lambda: t.ended() or t.shows(lines), 90)
        assert not t.ended(), f"{command}: {t.text()}"
    elif mark != "-":
        end = time.monotonic() + 90
        while wrong := typed(lab, command, lines, fails=mark == "!"):
            assert mark == "~" and time.monotonic() < end, wrong
            time.sleep(0.3)


@pytest.mark.parametrize("title", SECTIONS)
def test_course_section_gives_the_documented_output(lab, title):
    """Each section needs the files and images of those before it."""
    if any(command.startswith("docker-compose") for _, command, _ in SECTIONS[title]):
        find_compose_1()
    going_on = []
    try:
        for step in SECTIONS[title]:
            follow(lab, *step, going_on)
    finally:
        for t in going_on:
            t.close(interrupt=True)
        containers = [c["Id"] for c in lab.api("GET", "/containers/json?all=1")
                      if "com.docker.swarm.task.id" not in c["Labels"]]
        if containers:
            lab.docker("rm", "-f", *containers, check=False)  # a --rm container may be removed concurrently


def test_host_traffic_works_after_the_course(lab):
    realistic_host.check_host_traffic(lab, 1)
    lab.docker("service", "update", "--detach", "--label-add", "swarm.host-ip.4000=*", "friendlyhello_web")
    for network, peer, node in (("cloud", "10.0.1.10", "10.0.0.1"), ("vpn", "10.1.0.10", "100.64.0.1")):
        curl = (network, "--", "curl", "-s", "--max-time", "10", "--interface", peer, node + ":4000")
        wait_for(f"the stack from {peer}", lambda curl=curl: "Visits" in lab.run(*curl, check=False), 90)


def test_host_traffic_works_while_a_service_publishes_ssh_and_dns(lab):
    created = lab.docker("service", "create", "--detach", "--name", "gitea", "-p", "22:80", "-p", "53:80",
                         "-p", "53:53/udp", "--label", "swarm.host-ip=*", "friendlyhello")
    assert "SSH" in created.stderr
    curl = ("cloud", "--", "curl", "-s", "--max-time", "10", "10.0.0.1:53")
    wait_for("the service", lambda: "Visits" in lab.run(*curl, check=False), 90)
    realistic_host.check_host_traffic(lab, 1)
    assert "10.0.1.10" in lab.docker("run", "--rm", "ubuntu:16.04", "nslookup", "neighbor.internal").stdout
