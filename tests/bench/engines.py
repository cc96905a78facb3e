# SPDX-License-Identifier: Apache-2.0
"""The engines that the benchmarks compare: a swarmd node and Debian's dockerd."""
import contextlib
import http.client
import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable

from helpers.lab import IMAGES, ApiError, Lab, UnixHTTP, wait_for

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

BUILD = os.environ.get("BENCH_BUILD", os.path.join(TOP, "build"))
DOCKERD = "/usr/sbin/dockerd"
REQUEST_ERRORS = (ApiError, OSError, http.client.HTTPException)


def emit(bench, metric, value, unit, peer=None, peer_value=None):
    ratio = round(value / peer_value, 3) if peer_value else None
    print(json.dumps({"bench": bench, "metric": metric, "value": round(value, 3), "unit": unit,
                      "peer": peer, "peer_value": round(peer_value, 3) if peer_value else None,
                      "ratio": ratio}), flush=True)


def attempt(what: str, action: Callable[[], object]) -> bool:
    """Runs a part of a benchmark. A failure is reported, so that the other parts can still run."""
    try:
        action()
    except (AssertionError, RuntimeError, ValueError, subprocess.SubprocessError, *REQUEST_ERRORS) as e:
        print(f"bench: {what} failed: {e!r}", file=sys.stderr)
        return False
    return True


def processes_of(mount_ns):
    pids = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError):
            if os.readlink(f"/proc/{pid}/ns/mnt") == mount_ns:
                pids.append(int(pid))
    return pids


def mappings(pid):
    """Yields (file or None, smaps fields in KB) for each memory mapping of a process."""
    with contextlib.suppress(OSError), open(f"/proc/{pid}/smaps") as f:
        file, kb = None, {}
        for line in f:
            first, *rest = line.split()
            if not first.endswith(":"):
                yield file, kb
                file, kb = (rest[3], rest[1]) if rest[3] != "0" else None, {}
            elif rest[-1] == "kB":
                kb[first[:-1]] = int(rest[0])
        yield file, kb


def pss_kb(mount_ns, skip=()):
    """Total memory of the daemons in a mount namespace. Containers have other namespaces and are not included.

    Shared file pages are counted once, regardless of how many unrelated processes on the host also map them."""
    total = 0
    shared = {}
    for pid in processes_of(mount_ns):
        for file, kb in mappings(pid) if pid not in skip else ():
            if file is None:
                total += kb.get("Pss", 0)
                continue
            total += kb["Private_Clean"] + kb["Private_Dirty"]
            shared[file] = max(shared.get(file, 0), kb["Shared_Clean"] + kb["Shared_Dirty"])
    return total + sum(shared.values())


class Swarm(Lab):
    """One node, manager and worker."""
    NAME = "swarm"

    def __init__(self, what, swarm=True):
        super().__init__(what)
        self.swarm = swarm

    def __enter__(self):
        self.up(1, join=self.swarm)
        self.images("busybox")
        with open(f"/run/swarm-lab/{self.name}/1/holder") as f:
            self.holder = int(f.read())
        self.mount_ns = os.readlink(f"/proc/{self.holder}/ns/mnt")
        return self

    def __exit__(self, *_):
        self.down()

    def pss(self):
        return pss_kb(self.mount_ns, (self.holder,))

    def programs(self) -> list[str]:
        """The names of the processes that pss() covers."""
        names = []
        for pid in set(processes_of(self.mount_ns)) - {self.holder}:
            with contextlib.suppress(OSError), open(f"/proc/{pid}/comm") as f:
                names.append(f.read().strip())
        return sorted(names)


class Docker(Lab):
    """dockerd with the containerd it starts, in namespaces of its own."""
    NAME = "dockerd"

    def __init__(self, what, swarm=True):
        super().__init__(what)
        self.swarm = swarm

    def __enter__(self):
        # On the file system of the lab's state directories, so that a sync costs both engines the same.
        self.dir = tempfile.mkdtemp(prefix="swarm-bench-", dir="/var/lib")
        self.parent = "swarm-bench-" + str(os.getpid())
        self.log_file = open(os.path.join(self.dir, "log"), "w")
        inside = ("mount -t tmpfs tmpfs /run && ip link set lo up && "
                  "ip link add eth0 type veth peer name eth1 && ip link set eth1 up && "
                  "ip addr add 192.168.151.1/24 dev eth0 && ip link set eth0 up && "
                  f'exec {DOCKERD} --data-root {self.dir}/data --exec-root {self.dir}/exec '
                  f'--pidfile {self.dir}/pid --host unix://{self.dir}/sock '
                  f'--cgroup-parent {self.parent} --exec-opt native.cgroupdriver=cgroupfs')
        self.daemon = subprocess.Popen(
            ["unshare", "--net", "--mount", "--uts", "--propagation", "private", "sh", "-c", inside],
            stdin=subprocess.DEVNULL, stdout=self.log_file, stderr=self.log_file)
        try:
            wait_for("dockerd", lambda: self.daemon.poll() is None and
                     self.api("GET", "/info", timeout=5), 40)
            self.mount_ns = os.readlink(f"/proc/{self.daemon.pid}/ns/mnt")
            subprocess.run([IMAGES, self.sock(1), "busybox"], check=True, timeout=120,
                           stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
            if self.swarm:
                self.api("POST", "/swarm/init", {"ListenAddr": "192.168.151.1:2377",
                                                 "AdvertiseAddr": "192.168.151.1"})
        except BaseException:
            self.__exit__()
            raise
        return self

    def sock(self, i):
        return os.path.join(self.dir, "sock")

    def api(self, method, path, body=None, node=1, timeout=30):
        # Debian 12's dockerd ends at version 1.41.
        c = UnixHTTP(self.sock(1), timeout)
        try:
            c.request(method, "/v1.41" + path, json.dumps(body) if body is not None else None,
                      {"Content-Type": "application/json"})
            r = c.getresponse()
            data = r.read()
        finally:
            c.close()
        if r.status >= 400:
            raise ApiError(r.status, data.decode(errors="replace"))
        return json.loads(data) if data and "json" in (r.headers.get("Content-Type") or "") else data

    def pss(self):
        return pss_kb(self.mount_ns)

    def __exit__(self, *_):
        mount_ns = None
        with contextlib.suppress(OSError):
            mount_ns = os.readlink(f"/proc/{self.daemon.pid}/ns/mnt")
        if self.daemon.poll() is not None:
            self.log_file.flush()
            with open(self.log_file.name, errors="replace") as f:
                print("bench: dockerd ended: " + (f.readlines() or ["?"])[-1].strip(), file=sys.stderr)
        self.daemon.terminate()
        try:
            self.daemon.wait(30)
        except subprocess.TimeoutExpired:
            self.daemon.kill()
            self.daemon.wait()
        if mount_ns and mount_ns != os.readlink("/proc/self/ns/mnt"):
            for pid in processes_of(mount_ns):
                with contextlib.suppress(OSError):
                    os.kill(pid, 9)
        time.sleep(0.5)
        subprocess.run(f"for f in $(find /sys/fs/cgroup -type d -name {self.parent} -prune); do "
                       "find $f -name cgroup.procs -exec cat {} + | xargs -r kill -9; sleep 0.2; "
                       "find $f -depth -type d -exec rmdir {} + ; done", shell=True,
                       stderr=subprocess.DEVNULL, timeout=60)
        self.log_file.close()
        shutil.rmtree(self.dir, ignore_errors=True)


@contextlib.contextmanager
def engines(swarm=True):
    """Ours, and the peer's in the same run if there is one."""
    with contextlib.ExitStack() as stack:
        ours = stack.enter_context(Swarm("bench", swarm))
        peer = None
        if os.path.exists(DOCKERD) and os.environ.get("BENCH_PEER") != "0":
            try:
                peer = stack.enter_context(Docker("bench-peer", swarm))
            except Exception as e:  # the run goes on without a peer
                print(f"bench: no peer: {e}", file=sys.stderr)
        yield ours, peer
