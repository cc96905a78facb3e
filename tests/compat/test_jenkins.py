# SPDX-License-Identifier: Apache-2.0
"""Jenkins' Docker plugin starts an agent by copying it into a container and running it with a hand-written HTTP
request. That request has bare LF line endings and an extra LF after the body."""
import io
import json
import socket
import tarfile

import pytest

from helpers.lab import UnixHTTP, make_lab, wait_for


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("jenkins", 1, join=False)
    yield lab
    lab.down()


def copy_in(lab, container, name, text):
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w") as tar:
        member = tarfile.TarInfo(name)
        member.size, member.mode = len(text), 0o755
        tar.addfile(member, io.BytesIO(text))
    c = UnixHTTP(lab.sock(1), 20)
    c.request("PUT", f"/v1.44/containers/{container}/archive?path=/tmp", data.getvalue(),
              {"Content-Type": "application/x-tar"})
    assert c.getresponse().status == 200
    c.close()


def test_agent_communicates_over_exec(lab):
    made = lab.api("POST", "/containers/create", {"Image": "busybox:1", "Cmd": ["sleep", "100000"]})["Id"]
    lab.api("POST", f"/containers/{made}/start")
    copy_in(lab, made, "agent", b"#!/bin/sh\nread line; echo \"got $line\"\n")
    run = lab.api("POST", f"/containers/{made}/exec", {
        "AttachStdin": True, "AttachStdout": True, "AttachStderr": True, "Cmd": ["/tmp/agent"]})["Id"]
    body = json.dumps({"Detach": False, "Tty": False})
    with socket.socket(socket.AF_UNIX) as s:
        s.settimeout(20)
        s.connect(lab.sock(1))
        s.sendall(f"POST /v1.44/exec/{run}/start HTTP/1.1\nHost: x\nConnection: Upgrade\nUpgrade: tcp\n"
                  f"Content-Type: application/json\nContent-Length: {len(body)}\n\n{body}\n".encode())
        with s.makefile("rb") as answer:
            assert answer.readline().startswith(b"HTTP/1.1 101 ")
            while answer.readline().strip():
                pass
            s.sendall(b"a task\n")
            assert answer.read() == b"\1\0\0\0\0\0\0\x0bgot a task\n"
    assert wait_for("its end", lambda: lab.api("GET", f"/exec/{run}/json")["ExitCode"] is not None)
