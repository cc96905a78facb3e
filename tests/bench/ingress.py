# SPDX-License-Identifier: Apache-2.0
"""Benchmarks the routing mesh and a VIP with wrk and Debian's nginx: rates, added latency and CPU time.

In each of INGRESS_ROUNDS (30) rounds, every path has a turn of INGRESS_SECONDS (0.25), which wrk rounds up to a
tenth. The CPU time lacks softirqs on a kernel with CONFIG_IRQ_TIME_ACCOUNTING."""
import os
import random
import re
import resource
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from typing import NamedTuple

from engines import DOCKERD, Docker
from helpers.lab import Lab, wait_for
from rounds import emit_median, emit_pairs
from usage import cpu_seconds_by_name

ROUNDS = int(os.environ.get("INGRESS_ROUNDS", 30))
SECONDS = float(os.environ.get("INGRESS_SECONDS", 0.25))
PORT = 8081
TEMP_PATHS = "".join(f"{p}_temp_path /tmp; " for p in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
NGINX = ["sh", "-c", "echo root:x:0: >/etc/group; head -c 1048576 /dev/zero >/tmp/large; "
         "echo 'daemon off; user root root; pid /tmp/pid; events {} http { "
         f"access_log off; keepalive_requests 1000000; sendfile on; {TEMP_PATHS} "
         "server { listen 80; location / { return 200 hello; } location = /large { root /tmp; } } }' "
         ">/tmp/conf; exec /usr/sbin/nginx -e stderr -c /tmp/conf"]
# nginx and its libraries come from this machine.
MOUNTS = [{"Type": "bind", "Source": os.path.realpath(p), "Target": p, "ReadOnly": True}
          for p in ("/usr", "/lib", "/lib64") if os.path.exists(p)]


class Route(NamedTuple):
    netns: str  # the path of the client's network namespace
    url: str

    def run(self, *command: str, path: str = "") -> str:
        return subprocess.run(["nsenter", f"--net={self.netns}", *command, self.url + path], capture_output=True,
                              text=True, stdin=subprocess.DEVNULL, timeout=SECONDS + 30).stdout


def wrk(route: Route, *options: str, path: str = "") -> str:
    """Runs one turn. Errors are reported, because the rate alone would hide them."""
    # wrk takes only whole seconds, but it also prints its results after SIGINT.
    out = route.run("timeout", "--foreground", "-sINT", str(SECONDS), "wrk", "-t1", "-d1h", *options, path=path)
    for line in re.findall(r"Socket errors.*|Non-2xx.*", out):
        print(f"bench: {route.url}: {line}", file=sys.stderr)
    return out


def rate(route: Route, *options: str) -> float:
    return float(wrk(route, *options).split("Requests/sec:")[1].split()[0])


def cpu_seconds() -> float:
    """Of wrk and of all that serves it. The kernel forwards a packet in the process that sends it, or in ksoftirqd."""
    children = resource.getrusage(resource.RUSAGE_CHILDREN)
    return children.ru_utime + children.ru_stime + cpu_seconds_by_name("nginx", "swarm-netd", "ksoftirqd/")


def cores_per_gbit(route: Route) -> float:
    before = cpu_seconds()
    out = wrk(route, "-c4", path="large")
    seconds = cpu_seconds() - before
    (amount, prefix), = re.findall(r"([\d.]+)([KMG])B read", out)
    return seconds / (float(amount) * 1024 ** ("KMG".index(prefix) + 1) * 8 / 1e9)


METRICS: dict[str, tuple[str, Callable[[Route], float]]] = {
    "requests": ("1/s", lambda route: rate(route, "-c16")),
    "latency": ("us", lambda route: 1e6 / rate(route, "-c1")),
    "cpu": ("cores/Gbps", cores_per_gbit),
    # Last, because the closed connections stay in the conntrack table.
    "connections": ("1/s", lambda route: rate(route, "-c16", "-H", "Connection: close")),
}


@contextmanager
def swarm_routes() -> Iterator[dict[str, Route]]:
    """One nginx task on node 1 of two, and a standalone one on that node's own network."""
    lab = Lab("ingress")
    try:
        lab.up(2, managers=1)
        lab.images("busybox")
        lab.docker("network", "create", "-d", "overlay", "--attachable", "inner")
        lab.create("web", networks=["inner"], ports=[(PORT, 80)], Placement={"Constraints": ["node.hostname==node1"]},
                   ContainerSpec={"Image": "busybox:1", "Command": NGINX, "Mounts": MOUNTS})
        start(lab, {"NetworkMode": "host"})
        task, = lab.wait_running("web", 1, 60)
        inner = lab.api("GET", "/networks/inner")["Id"]
        vip, = (v["Addr"] for v in lab.service("web")["Endpoint"]["VirtualIPs"] if v["NetworkID"] == inner)
        own, = (a["Addresses"][0] for a in task["NetworksAttachments"] if a["Network"]["ID"] == inner)
        outside = f"/run/netns/swl-{lab.name}-client"
        yield {"direct": Route(outside, f"http://{lab.ip(1)}/"),
               "mesh_local": Route(outside, f"http://{lab.ip(1)}:{PORT}/"),
               "mesh_remote": Route(outside, f"http://{lab.ip(2)}:{PORT}/"),
               # Two clients, because the direct traffic of one that uses the VIP passes conntrack too.
               "task_address": Route(client(lab, "first"), f"http://{own.split('/')[0]}/"),
               "vip": Route(client(lab, "second"), f"http://{vip.split('/')[0]}/")}
    finally:
        lab.down()


def client(lab: Lab, name: str) -> str:
    """Starts a container on the overlay, and returns the path of its network namespace."""
    lab.docker("run", "-d", "--name", name, "--network", "inner", "busybox:1", "sleep", "100000")
    return f"/proc/{lab.api('GET', f'/containers/{name}/json')['State']['Pid']}/ns/net"


def start(lab: Lab, host_config: dict[str, object]) -> None:
    body = {"Image": "busybox:1", "Cmd": NGINX, "ExposedPorts": {"80/tcp": {}},
            "HostConfig": {"Mounts": MOUNTS, **host_config}}
    lab.api("POST", f"/containers/{lab.api('POST', '/containers/create', body)['Id']}/start")


@contextmanager
def docker_route() -> Iterator[Route]:
    """nginx behind "docker run -p". The client is at the other end of the daemon's veth pair."""
    with Docker("ingress-peer", swarm=False) as docker:
        start(docker, {"PortBindings": {"80/tcp": [{"HostPort": str(PORT)}]}})
        holder = subprocess.Popen(["unshare", "--net", "sleep", "3600"], stdin=subprocess.DEVNULL)
        try:
            netns = f"/proc/{holder.pid}/ns/net"
            wait_for("a namespace", lambda: os.readlink(netns) != os.readlink("/proc/self/ns/net"))
            for pid, command in ((docker.daemon.pid, f"link set eth1 netns {holder.pid}"),
                                 (holder.pid, "addr add 192.168.151.2/24 dev eth1"), (holder.pid, "link set eth1 up")):
                subprocess.run(["nsenter", f"--net=/proc/{pid}/ns/net", "ip", *command.split()], check=True, timeout=10)
            yield Route(netns, f"http://192.168.151.1:{PORT}/")
        finally:
            holder.kill()
            holder.wait()


def bench_ingress() -> None:
    comparisons = [("mesh_local", "direct"), ("mesh_remote", "direct"), ("vip", "task_address")]
    with ExitStack() as stack:
        routes = stack.enter_context(swarm_routes())
        if os.path.exists(DOCKERD) and os.environ.get("BENCH_PEER") != "0":
            routes[Docker.NAME] = stack.enter_context(docker_route())
            comparisons.append(("mesh_local", Docker.NAME))
        for name, route in routes.items():
            wait_for(name, lambda: route.run("curl", "-s", "-m", "2") == "hello", 30)
        for metric, (unit, measure) in METRICS.items():
            values: dict[str, list[float]] = {name: [] for name in routes}
            for _ in range(ROUNDS):
                for name in random.sample(list(routes), len(routes)):  # no route always follows the same one
                    values[name].append(measure(routes[name]))
            for name, peer in comparisons:
                emit_pairs("ingress", f"{metric}_{name}", unit, values[name], peer, values[peer])
                if metric in ("latency", "cpu"):
                    emit_median("ingress", f"added_{metric}_{name}", unit,
                                [a - b for a, b in zip(values[name], values[peer])], peer)
