# SPDX-License-Identifier: Apache-2.0
"""The exit status of "volume verify". The daemon is a mock, because the labs have no DRBD."""
import http.server
import json
import socketserver
import subprocess
import threading

import pytest

from helpers.cli import SWARM


def volume(blocks, equal):
    return {"State": "protected", "Standby": {"Hostname": "node2"}, "Verifying": False, "VerifiedEqual": equal,
            **({"DifferingBlocks": blocks} if blocks else {})}


def verify(tmp_path, before, after):
    """The volume is @before until the comparison is requested, and then @after."""
    requests = []

    class Daemon(http.server.BaseHTTPRequestHandler):
        def answer(self):
            self.rfile.read(int(self.headers.get("Content-Length", 0)))
            if self.command == "POST":
                requests.append(self.path)
            self.send_response_only(200)
            self.end_headers()
            if self.command != "HEAD":
                self.wfile.write(json.dumps(after if requests else before).encode())

        do_HEAD = do_GET = do_POST = answer

    with socketserver.UnixStreamServer(str(tmp_path / "s"), Daemon) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        r = subprocess.run([SWARM, "-H", f"unix://{tmp_path}/s", "volume", "verify", "data"], text=True,
                           capture_output=True, timeout=20)
        server.shutdown()
    assert len(requests) == 1 and requests[0].endswith("/replicated-volumes/data/verify"), requests
    return r


@pytest.mark.parametrize("blocks", (0, 3), ids=("nothing kept", "blocks kept from an earlier repair"))
def test_equal_copies_succeed(tmp_path, blocks):
    r = verify(tmp_path, volume(blocks, blocks == 0), volume(blocks, True))
    assert (r.returncode, r.stdout, r.stderr) == (0, "data\n", "")


@pytest.mark.parametrize("earlier", (0, 3))
@pytest.mark.parametrize("equal", (False, True), ids=("complete", "interrupted, and repeated after the repair"))
def test_new_differences_fail(tmp_path, earlier, equal):
    r = verify(tmp_path, volume(earlier, True), volume(5, equal))
    assert r.returncode == 1 and "differed in 5 blocks" in r.stderr and "verify --discard data" in r.stderr


@pytest.mark.slow
def test_comparison_that_cannot_start_fails(tmp_path):
    r = verify(tmp_path, volume(0, True), {**volume(0, True), "Verifying": True, "Primary": {"Error": "no digest"}})
    assert r.returncode == 1 and "the comparison continues when it can: no digest" in r.stderr
