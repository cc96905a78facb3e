# SPDX-License-Identifier: Apache-2.0
"""Services on the predefined networks "host" (the node's interfaces) and "none" (only loopback)."""
import glob
import os

import pytest

from helpers.lab import ApiError, make_lab, wait_for

PORT = 9100


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("own", 1)
    yield lab
    lab.down()


def links(lab):
    """Returns the names of the node's network interfaces."""
    return set(lab.run("exec", 1, "--", "ls", "/proc/sys/net/ipv4/conf").split()) - {"all", "default"}


def seen(lab, task, *cmd):
    r = lab.inside(lab.container_pid(task, 1), *cmd)
    assert r.returncode == 0, r.stderr
    return r.stdout


def left(lab):
    return (os.listdir(f"/var/lib/swarm-lab/{lab.name}/1/containers"),
            [d for d in glob.glob(f"/sys/fs/cgroup/**/swarm-lab-{lab.name}-1/*", recursive=True)
             if len(os.path.basename(d)) == 64])


def test_task_on_the_host_network(lab):
    before = links(lab)
    lab.create("exporter", networks=["host"], command=("httpd", "-f", "-p", str(PORT), "-h", "/etc"))

    def checked(spec):
        spec["TaskTemplate"]["ContainerSpec"]["Healthcheck"] = {
            "Test": ["CMD-SHELL", f"wget -qO /dev/null http://{lab.ip(1)}:{PORT}/hosts"],
            "Interval": 10**9, "Timeout": 5 * 10**9}
        spec["TaskTemplate"]["ContainerSpec"]["StopGracePeriod"] = 10**8
    lab.update("exporter", checked)
    task = wait_for("the checked one", lambda: [
        t for t in lab.running("exporter") if "Healthcheck" in t["Spec"]["ContainerSpec"]])[0]
    assert lab.get(1, PORT, "/hostname") == "node1\n"
    assert set(seen(lab, task, "ls", "/sys/class/net").split()) == before == links(lab), "nothing is made for it"
    assert seen(lab, task, "hostname") == "node1\n"
    with open("/etc/resolv.conf") as f:
        assert seen(lab, task, "cat", "/etc/resolv.conf") == f.read()
    container = task["Status"]["ContainerStatus"]["ContainerID"]
    shown = lab.api("GET", f"/containers/{container}/json")
    assert shown["HostConfig"]["NetworkMode"] == "host" and list(shown["NetworkSettings"]["Networks"]) == ["host"]

    lab.run("kill", 1, "swarmd")
    assert lab.get(1, PORT, "/hostname") == "node1\n"
    lab.run("start", 1)
    wait_for("its container", lambda: lab.container_pid(task, 1) == shown["State"]["Pid"])
    assert [t["ID"] for t in lab.running("exporter")] == [task["ID"]], "it was replaced"
    assert lab.get(1, PORT, "/hostname") == "node1\n"

    lab.api("DELETE", "/services/exporter")
    wait_for("nothing left", lambda: left(lab) == ([], []))
    assert lab.get(1, PORT) is None and links(lab) == before


def test_task_on_the_none_network(lab):
    lab.create("alone", networks=["none"])
    task = lab.wait_running("alone", 1)[0]
    assert seen(lab, task, "ls", "/sys/class/net").split() == ["lo"]
    lab.api("DELETE", "/services/alone")


def test_predefined_networks_are_listed_once_and_cannot_be_removed(lab):
    assert sorted(n["Name"] for n in lab.api("GET", "/networks")) == ["bridge", "host", "ingress", "none"]
    host = lab.api("GET", "/networks/host?scope=swarm")
    assert (host["Driver"], host["Scope"], host["Labels"]) == ("host", "swarm", {"com.docker.swarm.predefined": "true"})
    with pytest.raises(ApiError, match="predefined"):
        lab.api("DELETE", "/networks/" + host["Id"])
    with pytest.raises(ApiError, match="connected to host network"):
        lab.create("refused", networks=["host"], ports=[(8080, 80)])
