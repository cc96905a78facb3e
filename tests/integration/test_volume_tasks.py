# SPDX-License-Identifier: Apache-2.0
"""The volume commands wait for the tasks that they stop. The daemon is a mock, because the labs have no DRBD."""
import http.server
import json
import re
import socketserver
import subprocess
import threading

import pytest

from helpers.cli import SWARM

CONVERT, MOVE = "convert data replicated", "move data node2"


def task(state, desired="running", slot=1, **status):
    return {"ServiceID": "s", "Slot": slot, "DesiredState": desired, "Status": dict(status, State=state)}


def run(tmp_path, command, *lists):
    """GET /tasks returns each of @lists once, or fails with it if it is a status. The last one is repeated."""
    remaining = list(lists)
    objects = {"/services/s": {"Spec": {"Name": "db"}}, "/nodes": [],
               "/replicated-volumes/data": {"State": "protected", "Capacity": 1}}

    class Daemon(http.server.BaseHTTPRequestHandler):
        def answer(self):
            self.rfile.read(int(self.headers.get("Content-Length", 0)))
            path = re.sub(r"^/v[\d.]+|\?.*", "", self.path)
            value = objects.get(path, {}) if path != "/tasks" else remaining.pop(0) if remaining else lists[-1]
            self.send_response_only(value if isinstance(value, int) else 200)
            self.end_headers()
            if self.command != "HEAD":
                self.wfile.write(json.dumps(value).encode())

        do_HEAD = do_GET = do_POST = answer

    with socketserver.UnixStreamServer(str(tmp_path / "s"), Daemon) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        r = subprocess.run([SWARM, "-H", f"unix://{tmp_path}/s", "volume", *command.split()], text=True,
                           capture_output=True, timeout=20)
        server.shutdown()
    assert not remaining, r
    return r


@pytest.mark.parametrize("command", (CONVERT, MOVE))
def test_command_waits_only_for_tasks_that_were_running(tmp_path, command):
    other, former = task("pending", slot=2), task("running", "shutdown")
    r = run(tmp_path, command, [task("running"), other], 503, [task("starting"), former, other],
            [task("running"), other])
    assert (r.returncode, r.stderr) == (0, "") and "db.1: waiting" in r.stdout


@pytest.mark.parametrize("command, status", ((CONVERT, 1), (MOVE, 0)))
def test_task_that_is_not_restarted_is_reported(tmp_path, command, status):
    r = run(tmp_path, command, [task("running")], [task("failed", "shutdown", Err="exit 3")])
    assert r.returncode == status and "succeeded, but task db.1 is not running" in r.stderr and "exit 3" in r.stderr


def test_command_succeeds_if_the_service_was_removed(tmp_path):
    r = run(tmp_path, CONVERT, [task("running")], [])
    assert (r.returncode, r.stdout, r.stderr) == (0, "data\n", "")
