# SPDX-License-Identifier: Apache-2.0
"""Benchmarks the HTTPS proxy beside Traefik. Both are services of one node, in front of the same nginx tasks.

HTTPS_PARTS selects among these parts. There are HTTPS_ROUNDS (3) rounds of HTTPS_SECONDS (3).

- rates: requests and TLS handshakes a second
- updates: lost requests in 50 rolling updates
- hosts: memory and the delay of a change with 1,000 hosts"""
import json
import os
import re
import statistics
import subprocess
import tempfile
import time
from pathlib import Path
from typing import Any, NamedTuple

from engines import Swarm, emit
from helpers.https_lab import Https
from helpers.lab import Lab, wait_for
from helpers.proxy_load import post_requests
from ingress import MOUNTS, NGINX
from usage import cpu_seconds, memory_bytes

PARTS = os.environ.get("HTTPS_PARTS", "rates,hosts,updates").split(",")
ROUNDS = int(os.environ.get("HTTPS_ROUNDS", 3))
SECONDS = int(os.environ.get("HTTPS_SECONDS", 3))
FEW, MANY, HOSTS_OF_A_SERVICE, UPDATES = 10, 1000, 33, 50
# h2load resumes no sessions. With a duration instead of a count, it would reconnect forever.
CLOSE = ["--h1", "-H", "Connection: close", f"-n{600 * SECONDS}"]
HTTP1, HTTP2 = ["--h1", "-c64", f"-D{SECONDS}"], ["-c16", "-m4", f"-D{SECONDS}"]
POST = ["-d", str(Path(__file__).with_name("https_post.json"))]
LOADS = {"requests_http1": HTTP1, "requests_http2": HTTP2, "posts_http1": HTTP1 + POST, "posts_http2": HTTP2 + POST,
         "connections_40_at_once": [*CLOSE, "-c40"], "connections_one_by_one": [*CLOSE, "-c1"]}


class Proxy(NamedTuple):
    port: int
    pid: int


def host(number: int) -> str:
    return f"h{number}.test"


def create_site(lab: Lab, name: str, hosts: range, replicas: int = 1) -> None:
    labels = {"traefik.enable": "true", f"traefik.http.services.{name}.loadbalancer.server.port": "80"}
    for i in hosts:
        labels |= {f"swarm.route.h{i}": host(i), f"traefik.http.routers.h{i}.rule": f"Host(`{host(i)}`)"}
    lab.api("POST", "/services/create", {
        "Name": name, "Labels": labels, "Mode": {"Replicated": {"Replicas": replicas}},
        "UpdateConfig": {"Order": "start-first", "Parallelism": 1, "Monitor": 10 ** 6},
        "TaskTemplate": {"Networks": [{"Target": "front"}],
                         "ContainerSpec": {"Image": "busybox:1", "Command": NGINX, "Mounts": MOUNTS}}})


def write_certificates(folder: Path, hosts: int) -> None:
    """One P-256 certificate for each host, as the cluster's CA issues them."""
    for i in range(hosts):
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1",
                        "-subj", f"/CN={host(i)}", "-addext", f"subjectAltName=DNS:{host(i)}", "-keyout", f"{i}.key",
                        "-nodes", "-out", f"{i}.crt"], cwd=folder, check=True, capture_output=True, timeout=30)
    files = [{"certFile": f"/tls/{i}.crt", "keyFile": f"/tls/{i}.key"} for i in range(hosts)]
    (folder / "tls.yml").write_text(json.dumps({"tls": {"certificates": files}}))


def running(lab: Lab, service: str, port: int) -> Proxy:
    return Proxy(port, lab.wait_running(service, 1)[0]["Status"]["ContainerStatus"]["PID"])


def start_traefik(lab: Lab, folder: Path, hosts: int) -> Proxy:
    from helpers.third_party import tool

    write_certificates(folder, hosts)
    binds = {"/traefik": tool("traefik"), "/tls": str(folder), "/var/run/docker.sock": lab.sock(1)}
    lab.create(f"traefik{hosts}", networks=["front"], ports=[(8443, 443)], ContainerSpec={
        "Image": "busybox:1", "StopSignal": "SIGKILL",
        "Mounts": [*MOUNTS, *({"Type": "bind", "Source": s, "Target": t, "ReadOnly": True} for t, s in binds.items())],
        "Command": ["/traefik", "--global.checknewversion=false", "--global.sendanonymoususage=false",
                    "--entrypoints.web.address=:443", "--entrypoints.web.http.tls=true",
                    "--providers.file.filename=/tls/tls.yml", "--providers.swarm.exposedbydefault=false",
                    "--providers.swarm.network=front"]})
    return running(lab, f"traefik{hosts}", 8443)


def visit(lab: Lab, proxy: Proxy, hosts: int) -> None:
    """Requests each host once, as soon as the last one answers."""
    def answers(first: int) -> bool:
        r = lab.client("curl", "-sk", "--fail-early", "--noproxy", "*", "--connect-to", f"::{lab.ip(1)}:{proxy.port}",
                       f"https://h[{first}-{hosts - 1}].test/", timeout=120)
        return bool(r.stdout == "hello" * (hosts - first))

    wait_for("the last host", lambda: answers(hosts - 1), 180, every=0.2)
    wait_for("all hosts", lambda: answers(0), 180, every=0.5)


def h2load(lab: Lab, proxy: Proxy, options: list[str]) -> tuple[float, float]:
    """Returns the requests a second, and the proxy's processor time for each in microseconds."""
    before = cpu_seconds(proxy.pid)
    out = lab.client("h2load", *options, f"--connect-to={lab.ip(1)}:{proxy.port}", f"https://{host(0)}/",
                     timeout=SECONDS + 30).stdout
    found = re.search(r"([\d.]+) req/s.*? (\d+) succeeded, 0 failed", out, re.S)
    assert found, out
    return float(found[1]), 1e6 * (cpu_seconds(proxy.pid) - before) / int(found[2])


def bench_rates(lab: Lab, ours: Proxy, traefik: Proxy) -> None:
    for metric, options in LOADS.items():
        rounds = [h2load(lab, ours, options) + h2load(lab, traefik, options) for _ in range(ROUNDS)]
        rate, cpu, peer_rate, peer_cpu = map(statistics.median, zip(*rounds))
        emit("https", metric, rate, "1/s", "traefik", peer_rate)
        emit("https", metric + "_cpu", cpu, "us", "traefik", peer_cpu)


def time_change(https: Https) -> float:
    """The median time in ms from the request that adds or removes a route until a client sees that."""
    client, times = https.connect(host(0)), []

    def status() -> int:
        client.request("GET", "/moved")
        with client.getresponse() as r:
            r.read()
            return int(r.status)

    def toggle(spec: dict[str, Any]) -> None:
        if not spec["Labels"].pop("swarm.route.moved", None):
            spec["Labels"]["swarm.route.moved"] = f"{host(0)}/moved,redirect={host(1)}"

    for expected in [308, 200] * 10:
        began = time.monotonic()
        https.lab.update("site", toggle)
        wait_for("the change", lambda: status() == expected, every=0.0005)
        times.append(time.monotonic() - began)
        time.sleep(0.15)  # for the leader's write of the route's status
    client.close()
    return 1000 * statistics.median(times)


def bench_hosts(https: Https, ours: Proxy, folder: Path) -> None:
    lab, among_few = https.lab, time_change(https)
    for first in range(FEW, MANY, HOSTS_OF_A_SERVICE):
        create_site(lab, f"site{first}", range(first, first + HOSTS_OF_A_SERVICE))
    visit(lab, ours, MANY)
    emit("https", f"change_among_{MANY}_routes", time_change(https), "ms", f"{FEW} routes", among_few)
    traefik = start_traefik(lab, folder, MANY)
    visit(lab, traefik, MANY)
    for metric, field in ("resident", "VmRSS"), ("anonymous", "RssAnon"):
        emit("https", f"{metric}_with_{MANY}_hosts", memory_bytes(ours.pid, field) / 2 ** 20, "MiB", "traefik",
             memory_bytes(traefik.pid, field) / 2 ** 20)


def bench_updates(https: Https) -> bool:
    lab = https.lab
    create_site(lab, "updated", range(MANY, MANY + 1), replicas=2)
    https.expect(host(MANY), "hello")
    with post_requests(https, host(MANY), [1], pause=0.002) as results:
        for i in range(UPDATES):
            old = [t["Status"]["ContainerStatus"]["PID"] for t in lab.wait_running("updated", 2)]
            lab.update("updated", lambda spec: spec["TaskTemplate"].update(ForceUpdate=i + 1))
            wait_for("the old tasks to exit", lambda: not any(os.path.exists(f"/proc/{pid}") for pid in old))
    lab.api("DELETE", "/services/updated")
    emit("https", f"requests_in_{UPDATES}_updates", results.total(), "count")
    emit("https", f"lost_in_{UPDATES}_updates", results.total() - results[200], "count")
    return list(results) == [200]


def bench_https() -> bool:
    with Swarm("https") as lab, tempfile.TemporaryDirectory() as folder:
        https = Https(lab)
        https.enable()
        lab.docker("network", "create", "-d", "overlay", "front")
        create_site(lab, "site", range(FEW))
        ours = running(lab, "swarm-proxy", 443)
        visit(lab, ours, FEW)
        if "rates" in PARTS:
            traefik = start_traefik(lab, Path(folder), FEW)
            visit(lab, traefik, FEW)
            bench_rates(lab, ours, traefik)
            lab.api("DELETE", f"/services/traefik{FEW}")
        nothing_lost = "updates" not in PARTS or bench_updates(https)
        if "hosts" in PARTS:
            https.swarm("service", "restart", "--detach", "swarm-proxy")  # Traefik is a new process too
            wait_for("the old proxy to exit", lambda: not os.path.exists(f"/proc/{ours.pid}"), 60)
            bench_hosts(https, running(lab, "swarm-proxy", 443), Path(folder))
    return nothing_lost
