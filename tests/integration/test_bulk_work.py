# SPDX-License-Identifier: Apache-2.0
"""Containers and load balancing do not wait for COPY steps (the classes of common/io/work.h)."""
import contextlib
import glob
import io
import os
import tarfile

import pytest

from helpers.lab import UnixHTTP, make_lab, wait_for

COPIES = 8
BULK_THREADS = 4  # SW_WORK_BULK_THREADS; the other copies are queued
SERVER = ("sh", "-c", "mkdir -p /www; hostname >/www/index.html; exec httpd -f -p 80 -h /www")


@pytest.fixture
def lab():
    lab = make_lab("bulk", 1)
    yield lab
    lab.down()


def tar_of(name, text):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        member = tarfile.TarInfo(name)
        member.size = len(text)
        tar.addfile(member, io.BytesIO(text.encode()))
    return out.getvalue()


def post(lab, path, body):
    """Closing the response closes the connection, which cancels a build."""
    connection = UnixHTTP(lab.sock(1), 60)
    connection.request("POST", "/v1.44" + path, body, {"Content-Type": "application/x-tar", "Connection": "close"})
    response = connection.getresponse()
    connection.sock = None  # only the response refers to the socket now
    assert response.status == 200, response.read()
    return response


def import_source(lab):
    """Imports the image "source" with one empty file, and returns that file's path in the image store."""
    with post(lab, "/images/create?fromSrc=-&repo=source", tar_of("large-file", "")) as response:
        response.read()
    state = f"{os.environ.get('SWARM_LAB_DATA', '/var/lib/swarm-lab')}/{lab.name}/1"
    [path] = glob.glob(f"{state}/*/layer/*/*/large-file")
    return path


def start_copy(lab, number):
    response = post(lab, "/build", tar_of("Dockerfile", f"FROM scratch\nCOPY --from=source large-file /{number}\n"))
    assert any(b"Step 2/2" in line for line in response)
    return response


def readers(pid):
    count = 0
    for fd in glob.glob(f"/proc/{pid}/fd/*"):
        with contextlib.suppress(FileNotFoundError):
            count += os.readlink(fd).endswith("/large-file")
    return count


def add_backend(lab):
    lab.update("web", lambda spec: spec["Mode"]["Replicated"].update(Replicas=2))
    answers = set()
    wait_for("answers from both tasks", lambda: answers.add(lab.get(1, 8300)) or len(answers - {None}) == 2, 60)


def test_run_and_new_backend_finish_before_eight_copies(lab):
    lab.create("web", command=SERVER, ports=[(8300, 80)])
    wait_for("the first task", lambda: lab.get(1, 8300))
    # A sparse terabyte takes no space, and COPY needs far longer than this test to compute its digest.
    os.truncate(import_source(lab), 1 << 40)
    swarmd = lab.pid("swarmd", 1)
    with contextlib.ExitStack() as builds:
        for number in range(COPIES):
            builds.enter_context(start_copy(lab, number))
        wait_for("the copies", lambda: readers(swarmd) == BULK_THREADS)

        lab.docker("run", "--pull", "never", "--name", "echo", "busybox:1", "echo", "hi", timeout=30)
        assert lab.docker("logs", "echo").stdout == "hi\n"
        lab.docker("rm", "echo")
        add_backend(lab)
        assert readers(swarmd) == BULK_THREADS
    wait_for("the end of the canceled copies", lambda: readers(swarmd) == 0)
