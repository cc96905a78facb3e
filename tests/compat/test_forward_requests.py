# SPDX-License-Identifier: Apache-2.0
"""The requests that a new connection through `service forward` causes, against a mock daemon whose tasks echo."""
import contextlib
import pathlib
import re
import select
import socket
import subprocess
import threading
import time
from collections.abc import Iterator

import pytest

from helpers.cli import SWARM
from helpers.fake_daemon import FakeDaemon, Handler

SELECTION_S = 1.1  # the client does not repeat a selection that is younger than a second


class Echoing(Handler):
    def do_POST(self) -> None:
        if self.headers.get("Upgrade") != "tcp" or f"db.1.{self.server.task}/" not in self.path:
            self.answer()
            return
        self.server.asked.append(("POST", self.server.task))
        self.wfile.write(b"HTTP/1.1 101 UPGRADED\r\n\r\n")
        self.close_connection = True
        while data := self.rfile.read1(4096):
            self.wfile.write(data)

    def do_GET(self) -> None:
        self.server.looks_up.set()
        self.server.awake.wait(60)
        self.answer()


class Forward(FakeDaemon):
    port = 0

    def __init__(self, path: pathlib.Path) -> None:
        super().__init__(str(path), [])
        self.RequestHandlerClass, self.looks_up, self.awake = Echoing, threading.Event(), threading.Event()
        self.awake.set()
        self.run_task("first", 404)

    def run_task(self, task: str, refusal: int) -> None:
        self.task = task
        self.answers = [
            ("GET /services/.*", {"ID": "id", "Spec": {"Name": "db"}}), (f"POST /containers/db.1.{task}/forward", {}),
            ("GET /tasks", [{"ID": task, "ServiceID": "id", "Slot": 1, "Status": {"State": "running"}}]),
            ("POST .*", (refusal, {"message": "refused"}))]

    def connect(self) -> socket.socket:
        return socket.create_connection(("127.0.0.1", self.port), 10)


@pytest.fixture
def forward(tmp_path: pathlib.Path) -> Iterator[Forward]:
    with contextlib.ExitStack() as stack:
        daemon = stack.enter_context(Forward(tmp_path / "sock"))
        stack.callback(daemon.shutdown)
        stack.callback(daemon.awake.set)
        process = stack.enter_context(subprocess.Popen([SWARM, "-H", daemon.host, "service", "forward", "db", "0:80"],
                                                       stdout=subprocess.PIPE, text=True))
        stack.callback(process.terminate)
        assert select.select([process.stdout], [], [], 30)[0]
        daemon.port = int(re.search(r"127\.0\.0\.1:(\d+)", process.stdout.readline())[1])
        time.sleep(SELECTION_S)
        daemon.taken()
        yield daemon


def echoes(s: socket.socket) -> bool:
    s.sendall(b"x")
    return s.recv(1) == b"x"


def test_new_connection_is_one_request(forward: Forward) -> None:
    with forward.connect() as s:
        assert echoes(s)
    assert forward.taken() == [("POST", "first")]


@pytest.mark.parametrize("refusal", [404, 502])
def test_search_for_another_task_stalls_no_open_connection(forward: Forward, refusal: int) -> None:
    with forward.connect() as old:
        assert echoes(old)
        forward.run_task("second", refusal)
        forward.awake.clear()
        forward.looks_up.clear()
        with forward.connect() as new:
            assert forward.looks_up.wait(30) and echoes(old)
            forward.awake.set()
            assert echoes(new)
    assert forward.taken()[-1] == ("POST", "second")
