# SPDX-License-Identifier: Apache-2.0
"""Traefik discovers services and containers by their labels and routes requests to them."""
import os

import pytest

from helpers.lab import make_lab, wait_for
from helpers.monitoring import Program
from helpers.third_party import tool

SERVE = ("sh", "-c", "mkdir -p /www; hostname > /www/index.html; exec httpd -f -p 80 -h /www")


def labels(name):
    return {"traefik.enable": "true", f"traefik.http.routers.{name}.rule": f"Host(`{name}.test`)",
            f"traefik.http.services.{name}.loadbalancer.server.port": "80"}


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("traefik", 1)
    try:
        lab.docker("network", "create", "-d", "overlay", "--attachable", "front")
        lab.create("many", command=SERVE, replicas=2, networks=["front"], ports=[(8500, 80)])
        lab.update("many", lambda spec: spec.update(Labels=labels("many")))
        lab.create("hidden", networks=["front"])
        lab.docker("run", "-d", "--name", "one", "--hostname", "one", "--network", "front",
                   *(w for k, v in labels("one").items() for w in ("--label", f"{k}={v}")), "busybox:1", *SERVE)
        lab.docker("run", "-d", "--name", "place", "--network", "front", "busybox:1", "sleep", "100000")
        lab.wait_running("many", 2)
        yield lab
    finally:
        lab.down()


def test_traefik_routes_to_services_and_containers(lab, tmp_path):
    program = tool("traefik")
    log = tmp_path / "log"
    traefik = Program(
        lab, log, program, "--entrypoints.web.address=:81", "--entrypoints.traefik.address=:82", "--api.insecure=true",
        "--global.checknewversion=false", "--global.sendanonymoususage=false",
        "--providers.providersthrottleduration=50ms",
        *(f"--providers.{kind}.{option}" for kind in ("docker", "swarm") for option in (
            "endpoint=unix://" + lab.sock(1), "exposedbydefault=false", "network=front")),
        "--providers.swarm.refreshseconds=1", pid=lab.api("GET", "/containers/place/json")["State"]["Pid"])

    def page(name):
        return traefik.get(81, "/", Host=name + ".test")
    try:
        wait_for("the container", lambda: page("one") == "one\n")
        tasks = {t["Status"]["ContainerStatus"]["ContainerID"][:12] + "\n" for t in lab.running("many")}
        wait_for("both tasks", lambda: {page("many"), page("many")} == tasks)
        assert "hidden" not in str(traefik.get(82, "/api/http/services"))
        lab.docker("rm", "-f", "one")  # Traefik learns of this from an event
        wait_for("its end", lambda: "404" in page("one"))
        lab.update("many", lambda spec: spec["Mode"]["Replicated"].update(Replicas=1))
        wait_for("one server", lambda: [len(s["loadBalancer"]["servers"]) for s in traefik.get(82, "/api/http/services")
                                        if s["name"] == "many@swarm"] == [1])
    finally:
        traefik.end()
    assert " ERR " not in log.read_text()


def test_traefik_with_the_socket_file_mounted_follows_updates_after_swarmd_restarts(lab):
    def serve(text):
        return ["sh", "-c", f"mkdir /www; echo {text} >/www/index.html; exec httpd -f -p 80 -h /www"]

    def page():
        return lab.client("curl", "-s", "--max-time", "3", "-H", "Host: site.test", f"http://{lab.ip(1)}:8501/").stdout

    lab.create("site", networks=["front"],
               ContainerSpec={"Image": "busybox:1", "Command": serve("first"), "StopSignal": "SIGKILL"})
    lab.update("site", lambda spec: spec.update(Labels=labels("site")))
    try:
        lab.docker("run", "-d", "--name", "proxy", "--network", "front", "-p", "8501:80",
                   "-v", f"{tool('traefik')}:/traefik:ro", "-v", f"{lab.sock(1)}:/var/run/docker.sock:ro",
                   *(f"-v{path}:{path}:ro" for path in ("/lib", "/lib64") if os.path.exists(path)),  # it needs libc
                   "busybox:1", "/traefik", "--entrypoints.web.address=:80", "--global.checknewversion=false",
                   "--global.sendanonymoususage=false", "--providers.providersthrottleduration=50ms",
                   "--providers.swarm.exposedbydefault=false", "--providers.swarm.network=front",
                   "--providers.swarm.refreshseconds=1")
        wait_for("the first version", lambda: page() == "first\n")
        for signal in ("TERM", "KILL"):
            lab.run("kill", 1, "swarmd", signal)
            wait_for("swarmd to exit", lambda: lab.pid("swarmd", 1) is None)
            lab.run("start", 1)
            wait_for("the update to be accepted", lambda: lab.update(
                "site", lambda spec: spec["TaskTemplate"]["ContainerSpec"].update(Command=serve(signal))) is not None)
            wait_for(f"the version after SIG{signal}", lambda: page() == signal + "\n", 60)
    finally:
        lab.docker("rm", "-f", "proxy", check=False)
        lab.docker("service", "rm", "site", check=False)


def test_fields_read_by_the_swarm_provider(lab):
    """The calls of pkg/provider/docker/pswarm.go, checked without running Traefik."""
    assert lab.api("GET", "/version")["ApiVersion"] >= "1.24"
    networks = {n["Id"]: n for n in lab.api("GET", '/networks?filters={"scope":{"swarm":true}}')}
    service, = (s for s in lab.api("GET", "/services") if s["Spec"].get("Labels", {}).get("traefik.enable"))
    assert service["Spec"]["EndpointSpec"].get("Mode", "vip") == "vip"
    on = {networks[v["NetworkID"]]["Name"]: v["Addr"] for v in service["Endpoint"]["VirtualIPs"]}
    assert set(on) == {"front", "ingress"} and all(on.values())
    for task in lab.running("many"):
        assert lab.api("GET", f"/nodes/{task['NodeID']}")["Status"]["Addr"] == lab.ip(1)
        assert {a["Network"]["Spec"]["Name"]: len(a["Addresses"]) for a in task["NetworksAttachments"]} == \
            {"front": 1, "ingress": 1}
