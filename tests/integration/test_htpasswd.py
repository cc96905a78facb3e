# SPDX-License-Identifier: Apache-2.0
"""The processes of swarm-htpasswd, with "sleep" in the place of HAProxy. It needs no lab."""
import base64
import collections
import os
import pathlib
import signal
import socket
import subprocess
import tempfile

import pytest

from helpers.cli import SWARM
from helpers.lab import wait_for

FAST = "$y$j75$abcdefghijklmnop$.dIGHSiKNORwdMULfaxvH0lrKJjf/sy28FtdLi17aZB"  # of "open sesame"
SLOW = "$2y$12$" + "." * 53


def child_of(pid):
    def find():
        return pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
    return int(wait_for("a child", find)[0])


def is_running(pid):
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().split()[2] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


class Verifier:
    def __init__(self, folder):
        self.path, self.sockets = folder + "/socket", []
        program = os.path.join(os.path.dirname(SWARM), "swarm-htpasswd")
        self.process = subprocess.Popen([program, self.path, "/bin/sleep", "120"])

    def send(self, line):
        s = socket.socket(socket.AF_UNIX)
        self.sockets.append(s)
        s.connect(self.path)
        s.settimeout(30)
        s.sendall(line)
        return s

    def ask(self, hashed, password, client="192.0.2.1"):
        return self.send(b"%s %s %s\n" % (client.encode(), hashed.encode(), base64.b64encode(b"ann:" + password)))


@pytest.fixture
def verifier():
    with tempfile.TemporaryDirectory() as folder:
        v = Verifier(folder)
        try:
            child_of(v.process.pid)
            yield v
        finally:
            v.process.kill()
            v.process.wait(10)
            for s in v.sockets:
                s.close()


def test_the_server_is_restarted_and_ends_with_the_program(verifier):
    assert verifier.ask(FAST, b"open sesame").recv(99) == b"valid\n"
    assert verifier.ask(FAST, b"other").recv(99) == b"invalid\n"
    assert verifier.send(b"x" * 2048).recv(99) == b"invalid\n"
    supervisor = child_of(verifier.process.pid)
    first = child_of(supervisor)
    os.kill(first, signal.SIGKILL)
    wait_for("its end", lambda: not os.path.exists(f"/proc/{first}"))
    assert verifier.ask(FAST, b"open sesame").recv(99) == b"valid\n"
    server = child_of(supervisor)
    verifier.process.terminate()
    assert verifier.process.wait(10) == -signal.SIGTERM
    wait_for("both to exit", lambda: not is_running(supervisor) and not is_running(server))


def test_wrong_passwords_of_one_client_do_not_keep_another_out(verifier):
    wrong = [verifier.ask(SLOW, b"%d" % i) for i in range(400)]
    assert wrong[-1].recv(99) == b"busy\n"
    assert verifier.ask(FAST, b"open sesame", "192.0.2.2").recv(99) == b"valid\n"
    assert {s.recv(99) for s in wrong[:-1]} <= {b"busy\n", b"invalid\n"}


def test_equal_requests_share_one_computation(verifier):
    """One after the other, they would take 25 s or more."""
    same = [verifier.ask(SLOW.replace("12", "11"), b"same") for _ in range(250)]
    assert collections.Counter(s.recv(99) for s in same) == {b"invalid\n": 250}
