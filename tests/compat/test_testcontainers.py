# SPDX-License-Identifier: Apache-2.0
"""Testcontainers for Node.js as a CI job runs it: in a container with the node's socket at /var/run/docker.sock.

Its reaper (Ryuk) is an image from Docker Hub. A local image with that name does the same job here."""
import os

import pytest

from helpers.busybox_images import make_images
from helpers.lab import make_lab, wait_for
from helpers.third_party import node, node_clients

HERE = os.path.dirname(os.path.abspath(__file__))
REAP = r"""#!/bin/sh
ask() { printf '%s HTTP/1.0\r\n\r\n' "$1" | /socat -t 60 - UNIX:/var/run/docker.sock,shut-none; }
label=$(head -n 1 | tr -d '\r' | cut -d= -f2-)
cat >/dev/null # until the tests have ended
for kind in containers/json networks; do
    for id in $(ask "GET /$kind?all=1&filters={\"label\":[\"$label\"]}" | grep -o '"Id": *"[0-9a-f]\{12\}' |
                cut -d'"' -f4 | grep -v "$(hostname)"); do
        ask "DELETE /${kind%/json}/$id?force=1&v=1" >/dev/null
    done
done
"""


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("testcontainers", 1, join=False, images=("busybox", "redis"))
    yield lab
    lab.down()


def test_job_starts_containers_and_the_reaper_removes_them(lab):
    modules = node_clients()
    make_images(lab, {"reap": REAP}, {"testcontainers/ryuk:0.14.0": ("CMD echo Started; nc -l -p 8080 -e /reap",)},
                programs=["socat"])
    program = os.path.realpath(node())
    prefix = os.path.dirname(os.path.dirname(program))  # contains its libraries
    mounts = [f"{path}:{path}:ro" for path in {"/usr", "/lib", "/lib64", prefix, HERE, modules} if os.path.exists(path)]
    mounts.append(lab.sock(1) + ":/var/run/docker.sock")
    env = ["NODE_PATH=" + modules, "DOCKER_HOST=unix:///var/run/docker.sock", "PATH=/bin",
           "TESTCONTAINERS_DOCKER_SOCKET_OVERRIDE=" + lab.sock(1)]  # the socket's path on a lab node
    job = lab.docker("run", "--rm", *("-v" + m for m in mounts), *("-e" + e for e in env), "busybox:1", program,
                     HERE + "/testcontainers.js", timeout=180)
    assert job.stdout == "done\n"
    wait_for("the reaper's work", lambda: lab.api("GET", "/containers/json") == [])
    assert {n["Name"] for n in lab.api("GET", "/networks")} == {"bridge", "host", "none"}
