# SPDX-License-Identifier: Apache-2.0
"""Services that publish the ports of a node's own programs, through upgrades, reboots and joins."""
import shutil
import subprocess

import pytest

from helpers import earlier
from helpers.host_listener import HostListener, ask
from helpers.lab import Lab, wait_for
from helpers.own_names import own_folder

pytestmark = pytest.mark.slow

SERVER = ("busybox:1", "sh", "-c", "echo -n task >/index.html && exec httpd -f -h /")


@pytest.fixture
def lab():
    lab = Lab("listeners")
    yield lab
    lab.down()


def publish(lab, name, port):
    lab.docker("service", "create", "-d", "--no-resolve-image", "--name", name, "-p", f"{port}:80", *SERVER)


def expect(lab, node, address, port, who):
    wait_for(f"{who} on {address} port {port}", lambda: ask(lab, node, address, port) == who, 90)


def wait_until_saved(lab, service):
    """A port that the saved table lacks is new after a restart. A real machine then waits for its servers to start, but
    a lab's node has the uptime of its host."""
    wait_for("the saved table", lambda: subprocess.run(
        ["grep", "-rq", service, f"/var/lib/swarm-lab/{lab.name}/1/net"], timeout=30).returncode == 0)


def reboot(lab):
    lab.run("kill", 1, "all")
    lab.run("exec", 1, "--", "nft", "flush ruleset")
    lab.run("start", 1)


def test_ports_stay_with_their_owners_through_an_upgrade_and_reboots(lab, request):
    earlier.skip_without(earlier.PREVIOUS)
    folder = own_folder("listeners")
    request.addfinalizer(lambda: shutil.rmtree(folder))
    lab.env["SWARM_BIN"] = earlier.build(earlier.PREVIOUS, folder)
    lab.up(1)
    lab.images("busybox")
    with HostListener(lab, 1, "::", 8101):
        publish(lab, "old", 8101)
        lab.wait_running("old", 1)
        expect(lab, 1, lab.ip(1), 8101, "host")
        wait_until_saved(lab, "old")
        lab.run("kill", 1, "swarmd")
        lab.env["SWARM_BIN"] = earlier.TODAYS
        lab.run("start", 1)
        wait_for("the end of the upgrade", lambda: lab.api("GET", "/swarm").get("Release") == 17, 90)
        with HostListener(lab, 1, lab.ip(1), 8102):
            publish(lab, "new", 8102)
            expect(lab, 1, "127.0.0.1", 8102, "task")
            assert [ask(lab, 1, lab.ip(1), port) for port in (8101, 8102)] == ["host", "host"]
            wait_until_saved(lab, "new")
        reboot(lab)
        expect(lab, 1, lab.ip(1), 8102, "task")
        with HostListener(lab, 1, lab.ip(1), 8102):
            expect(lab, 1, lab.ip(1), 8102, "host")
        expect(lab, 1, lab.ip(1), 8101, "host")
        assert ask(lab, 1, "::1", 8101) == "host"


def test_listener_of_a_node_that_joins_later_keeps_its_port(lab):
    lab.up(2, join=False)
    lab.images("busybox")
    lab.docker("swarm", "init", "--advertise-addr", lab.ip(1))
    publish(lab, "web", 8080)  # a worker has no visualizer
    expect(lab, 1, lab.ip(1), 8080, "task")
    with HostListener(lab, 2, lab.ip(2), 8080):
        lab.docker("swarm", "join", "--token", lab.api("GET", "/swarm")["JoinTokens"]["Worker"], lab.ip(1), node=2)
        expect(lab, 2, "127.0.0.1", 8080, "task")
        assert lab.get(2, 8080) == "host"
