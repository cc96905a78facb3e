# SPDX-License-Identifier: Apache-2.0
"""Programs that ask the daemon all the time: real ones in a node's network, and what replays of others need."""
import datetime
import http.client
import json
import os
import signal
import struct
import subprocess

from conftest import ApiError, UnixHTTP
from inside import Netns


class Program:
    """In the network of a node, or of a container by its process; has an HTTP server there."""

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
        if r.status == 503:  # it listens before it is ready; wait_for() asks again
            raise ApiError(r.status, text)
        return json.loads(text) if "json" in (r.headers.get("Content-Type") or "") else text

    def end(self):
        self.process.send_signal(signal.SIGKILL)
        self.process.wait()


def stream(lab, path, timeout=20):
    """An answer that is read as it comes; close() it."""
    c = UnixHTTP(lab.sock(1), timeout)
    c.request("GET", path)
    r = c.getresponse()
    assert r.status == 200, r.read()
    return r


def frames(r):
    """(1 for stdout or 2 for stderr, text) of a container without a terminal."""
    while len(head := r.read(8)) == 8:
        kind, size = struct.unpack(">BxxxI", head)
        yield kind, r.read(size).decode()


def moment(text):
    """Of RFC 3339, as Go reads it; raises when it is none. Seconds."""
    main, _, rest = text.rstrip("Z").partition(".")
    assert text.endswith("Z") and (not rest or rest.isdigit() and len(rest) <= 9), text
    whole = datetime.datetime.strptime(main, "%Y-%m-%dT%H:%M:%S").replace(tzinfo=datetime.timezone.utc)
    return whole.timestamp() + float(f"0.{rest or 0}")


def cpu_percent(sample):
    """As docker and everybody after it: of one processor, since the sample before."""
    now, before = sample["cpu_stats"], sample["precpu_stats"]
    used = now["cpu_usage"]["total_usage"] - before["cpu_usage"]["total_usage"]
    passed = now["system_cpu_usage"] - before["system_cpu_usage"]
    return 100 * now["online_cpus"] * used / passed


def memory_used(sample):
    memory = sample["memory_stats"]
    cached = memory["stats"].get("total_inactive_file", memory["stats"].get("inactive_file", 0))
    return memory["usage"] - cached
