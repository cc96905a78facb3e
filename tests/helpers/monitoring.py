# SPDX-License-Identifier: Apache-2.0
"""Helpers for testing monitoring and proxy tools: running the real programs on a node, and parsing responses as they
do."""
import datetime
import http.client
import json
import os
import signal
import struct
import subprocess

from helpers.inside import Netns
from helpers.lab import ApiError, UnixHTTP


class Program:
    """Runs a program with an HTTP server in the network namespace of node 1, or in that of the process pid."""

    def __init__(self, lab, log, *command, pid=None):
        self.place = {"pid": pid} if pid else {"name": f"swl-{lab.name}-1"}
        env = {k: v for k, v in os.environ.items() if not k.startswith("DOCKER_")}
        with open(log, "w") as out, Netns(**self.place):
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=out, stderr=out, env=env)

    def get(self, port, path, **headers):
        with Netns(**self.place):
            c = http.client.HTTPConnection("127.0.0.1", port, timeout=10)
            c.connect()
        try:
            c.request("GET", path, headers=headers)
            r = c.getresponse()
            text = r.read().decode()
        finally:
            c.close()
        if r.status == 503:  # it listens before it is ready; wait_for() retries
            raise ApiError(r.status, text)
        return json.loads(text) if "json" in (r.headers.get("Content-Type") or "") else text

    def end(self):
        self.process.send_signal(signal.SIGKILL)
        self.process.wait()


def stream(lab, path, timeout=20):
    """Returns a streaming response. The caller must close() it."""
    c = UnixHTTP(lab.sock(1), timeout)
    c.request("GET", path)
    r = c.getresponse()
    assert r.status == 200, r.read()
    return r


def frames(r):
    """Yields (1 for stdout or 2 for stderr, text) from the multiplexed stream of a container without a TTY."""
    while len(head := r.read(8)) == 8:
        kind, size = struct.unpack(">BxxxI", head)
        yield kind, r.read(size).decode()


def moment(text):
    """Parses an RFC 3339 timestamp as strictly as Go does. Returns seconds since the epoch."""
    main, _, rest = text.rstrip("Z").partition(".")
    assert text.endswith("Z") and (not rest or rest.isdigit() and len(rest) <= 9), text
    whole = datetime.datetime.strptime(main, "%Y-%m-%dT%H:%M:%S").replace(tzinfo=datetime.timezone.utc)
    return whole.timestamp() + float(f"0.{rest or 0}")


def cpu_percent(sample):
    """CPU usage since the previous sample in percent of one CPU, computed as "docker stats" does."""
    now, before = sample["cpu_stats"], sample["precpu_stats"]
    used = now["cpu_usage"]["total_usage"] - before["cpu_usage"]["total_usage"]
    passed = now["system_cpu_usage"] - before["system_cpu_usage"]
    return 100 * now["online_cpus"] * used / passed


def memory_used(sample):
    memory = sample["memory_stats"]
    cached = memory["stats"].get("total_inactive_file", memory["stats"].get("inactive_file", 0))
    return memory["usage"] - cached
