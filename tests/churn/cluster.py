# SPDX-License-Identifier: Apache-2.0
"""Access to the lab, and the state that the actions and the checks share."""
import collections
import concurrent.futures
import contextlib
import ctypes
import http.client
import os
import pathlib
import random
import re
import subprocess
import time

from helpers.cli import SWARM
from helpers.lab import ApiError

NODES = (1, 2, 3, 4)
DAEMONS = ("swarmd", "swarm-manager", "swarm-netd", "swarm-socket")
CLIENT_IP = "192.168.150.250"
DEADLINE_S = 180
ALL_RUNTIMES = '?filters={"runtime":["container","proxy"]}'  # the default omits swarm-proxy
UNAVAILABLE = (ApiError, OSError, http.client.HTTPException)
CRASH = re.compile(r"ended .*signal=(4|6|7|8|11|31)\b|Assertion|Sanitizer|double free")
CLONE_NEWNET = 0x40000000


class Refused(Exception):
    """A command has ended with an error message."""


def log(text):
    print(time.strftime("%T", time.gmtime()), text, flush=True)


def read(path):
    """Returns "" if the file is gone, as those in /proc may be at any time."""
    with contextlib.suppress(OSError):
        return pathlib.Path(path).read_text(errors="replace")
    return ""


def is_alive(pid):
    return bool(read(f"/proc/{pid}/cmdline"))


def in_netns(path, function, *args):
    def call():
        with open(path) as namespace:
            if ctypes.CDLL(None).setns(namespace.fileno(), CLONE_NEWNET) != 0:
                raise OSError(f"cannot enter {path}")
        return function(*args)

    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        return thread.submit(call).result()


class Cluster:
    def __init__(self, lab, seed, folder):
        self.lab = lab
        self.folder = folder  # for temporary files
        self.random = random.Random(seed)
        self.client_netns = f"/run/netns/swl-{lab.name}-client"
        self.managers = {1, 2, 3}
        self.unreachable = set()
        self.has_removed_node = False  # by force
        self.daemons = {}  # (node, name) -> PID of a daemon that has no reason to exit
        self.log_offsets = collections.Counter()
        self.counts = collections.Counter()
        self.next_port_conflict = {}  # node -> monotonic time
        self.ports = set()  # that have ever been published
        self.records = set()  # whose write to the volume was acknowledged
        self.secret_values = {"first"}  # the last one that was acknowledged, and those tried since
        self.stack_files = {}

    def pick(self, *choices):
        return self.random.choice(choices)

    def manager(self):
        reachable = sorted(self.managers - self.unreachable)
        return reachable[self.counts["actions"] % len(reachable)]

    def state_dir(self, node):
        return f"/var/lib/swarm-lab/{self.lab.name}/{node}"

    def run_dir(self, node):
        return f"/run/swarm-lab/{self.lab.name}/{node}"

    def proc(self, node):
        """The folder in /proc of the process that keeps the node's namespaces."""
        return "/proc/" + read(f"{self.run_dir(node)}/holder").strip()

    def get(self, path, node=None):
        return self.lab.api("GET", path, node=node or self.manager())

    def services(self):
        return {s["Spec"]["Name"]: s for s in self.get("/services" + ALL_RUNTIMES)}

    def tasks(self):
        return self.get("/tasks" + ALL_RUNTIMES)

    def argv(self, args, node=None):
        node = node or self.manager()
        log(f"node{node}# swarm {' '.join(map(str, args))}")
        return [SWARM, "-H", "unix://" + self.lab.sock(node), *map(str, args)]

    def swarm(self, *args, node=None, stdin=b"", status=0):
        """Returns the command's output. Raises Refused if it exits with another status."""
        try:
            r = subprocess.run(self.argv(args, node), input=stdin, capture_output=True,
                               timeout=10 if self.unreachable else DEADLINE_S)
        except subprocess.TimeoutExpired:
            assert self.unreachable, f"swarm {args} hangs"
            raise Refused("no answer") from None
        assert r.returncode >= 0, f"swarm {args} has ended with signal {-r.returncode}"
        if r.returncode != status:
            message = r.stderr.decode(errors="replace").strip()[-300:]
            log("  " + message)
            raise Refused(f"swarm {args}: status {r.returncode}: {message}")
        return r.stdout.decode(errors="replace")

    def prune_containers(self, node):
        """Spares the tasks of stacks. As with Docker, a prune would leave their anonymous volumes on the node."""
        self.swarm("container", "prune", "--force", "--filter=label!=com.docker.stack.namespace", node=node)

    def attempt(self, *args, **options):
        """For commands that may be refused without any fault. Returns whether it has succeeded."""
        with contextlib.suppress(Refused):
            self.swarm(*args, **options)
            return True
        return False

    def processes(self, node):
        """Returns the names of the node's processes outside containers, by PID."""
        namespace, found = os.readlink(f"{self.proc(node)}/ns/uts"), {}
        for pid in filter(str.isdigit, os.listdir("/proc")):
            with contextlib.suppress(OSError):
                if os.readlink(f"/proc/{pid}/ns/uts") == namespace:
                    found[int(pid)] = read(f"/proc/{pid}/comm").strip()
        return found

    def watch_daemons(self):
        for node in NODES:
            processes = self.processes(node)
            for name in DAEMONS:
                pids = [pid for pid in processes if processes[pid] == name]
                # Between fork and exec a child has the name of its parent.
                if len(pids) == 1 and (name != "swarm-manager" or node in self.managers):
                    self.daemons.setdefault((node, name), pids[0])

    def allow_exit(self, node, *names):
        for name in names:
            self.daemons.pop((node, name), None)

    def check_daemons(self):
        for node in NODES:
            with open(f"{self.run_dir(node)}/log", errors="replace") as f:
                f.seek(self.log_offsets[node])
                crashes = list(filter(CRASH.search, f.read().splitlines()))
                self.log_offsets[node] = f.tell()
            assert not crashes, f"node{node}: {crashes}"
        for (node, name), pid in self.daemons.items():
            assert is_alive(pid), f"{name} on node{node} has exited unexpectedly"

    def wait_for_none(self, findings, *args):
        """Repeats the generator findings(self, *args) until it yields no message."""
        end, reported = time.monotonic() + DEADLINE_S, None
        while True:
            self.check_daemons()
            try:
                found = list(findings(self, *args))
            except (Refused, *UNAVAILABLE) as e:
                found = [repr(e)]
            if not found:
                return
            assert time.monotonic() < end, f"after {DEADLINE_S} s:\n" + "\n".join(found)
            if found[0] != reported:
                reported = found[0]
                log(f"waiting: {reported[:400]}")
            time.sleep(1)
