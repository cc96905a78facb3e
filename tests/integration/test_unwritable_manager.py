# SPDX-License-Identifier: Apache-2.0
"""A manager that cannot write sends an alert by itself. Its state is on an ext4 with the default reserve for root."""
import contextlib
import json
import time

import pytest

from helpers.lab import ApiError, Lab, wait_for
from helpers.webhooks import HOST, serve

# Moves the directory $2 to a new file system in the image $1.
ON_EXT4 = """mkfs.ext4 -q "$1" 200M
mkdir "$1.mount"
mount -o loop "$1" "$1.mount"
tar -C "$2" --one-file-system --exclude=./netns/overlay -cf - . | tar -C "$1.mount" -xf -
mount --move "$1.mount" "$2" """
FILL = """fallocate -l $(($(stat -f -c "%a * %S" "$1"))) "$1/filler-$$" || true
dd if=/dev/zero of="$1/filler-$$-rest" bs=4k 2>&1 | grep -q "No space left" """


class Cluster(Lab):
    def state(self, node):
        return f"/var/lib/swarm-lab/{self.name}/{node}"

    def shell(self, node, script, *more):
        self.run("exec", node, "--", "sh", "-ec", script, "sh", self.state(node), *more)

    def move_to_ext4(self, node, image):
        self.run("kill", node, "all")
        self.run("exec", node, "--", "sh", "-ec", ON_EXT4, "sh", image, self.state(node))
        self.run("start", node)
        wait_for("the manager", lambda: self.nodes(node), 60)

    def add_webhooks(self, node):
        self.api("POST", "/alerts/create", {"Name": "ops", "URL": f"http://{HOST}:9001/"})
        self.api("POST", "/alerts/create", {"Name": "alive", "URL": f"http://{HOST}:9001/", "Type": "heartbeat",
                                            "Interval": 10**9})
        wait_for("a ping", lambda: self.server.pings)
        wait_for("the copy", lambda: "webhooks" in self.run("exec", node, "--", "ls", self.state(node) + "/manager"))

    def restart_manager(self, node):
        pid = wait_for("a process", lambda: self.manager_pid(node))
        self.run("kill", node, "swarm-manager")
        wait_for("another process", lambda: self.manager_pid(node) not in (None, pid))

    def messages(self):
        """Those about a manager that cannot write, as (event, node, error)."""
        bodies = [json.loads(r.body) for r in list(self.server.requests)]
        return [(m["event"], p["name"], p.get("error")) for m in bodies
                for p in m["problems"] if p["kind"] == "manager-unwritable"]

    def wait_begin(self, node, cause):
        (event, name, error), = wait_for("the begin", self.messages, 90)
        assert (event, name) == ("begin", f"node{node}") and cause in error, error

    def wait_end(self):
        wait_for("the end", lambda: self.messages()[-1][0] == "end", 90)
        assert [m[0] for m in self.messages()] == ["begin", "end"]


@contextlib.contextmanager
def cluster(n):
    lab = Cluster("unwritable")
    for name in ("http_proxy", "HTTP_PROXY"):
        lab.env.pop(name, None)
    try:
        lab.up(n)
        with serve(lab, 9001) as lab.server:
            yield lab
    finally:
        lab.down()


def test_sole_manager_reports_its_full_disk_and_stops_the_heartbeat(tmp_path):
    with cluster(1) as lab:
        lab.move_to_ext4(1, tmp_path / "disk")
        lab.add_webhooks(1)
        lab.shell(1, FILL)
        lab.wait_begin(1, "/manager is full")
        pings = len(lab.server.pings)
        assert "manager-unwritable" in [p["Kind"] for p in lab.api("GET", "/problems")["Problems"]]
        with pytest.raises(ApiError, match="nearly full"):
            lab.api("DELETE", "/alerts/alive")
        lab.restart_manager(1)
        assert len(lab.server.pings) == pings
        lab.shell(1, 'rm "$1"/filler-*')
        lab.wait_end()
        assert len(lab.server.pings) > pings


@pytest.mark.slow
def test_manager_that_cannot_open_its_log_after_a_reboot_reports_once(tmp_path):
    with cluster(1) as lab:
        lab.move_to_ext4(1, tmp_path / "disk")
        lab.add_webhooks(1)
        lab.run("kill", 1, "all")
        lab.shell(1, 'rm "$1"/manager/raft/reserve;' + FILL)
        lab.run("start", 1)
        lab.wait_begin(1, "space")
        starts = lab.log(1).count("manager process started")
        wait_for("further starts", lambda: lab.log(1).count("manager process started") > starts + 1, 60)
        lab.shell(1, 'rm "$1"/filler-*')
        lab.wait_end()


@pytest.mark.slow
@pytest.mark.parametrize("leads", [False, True])
def test_one_of_three_managers_reports_its_full_disk(tmp_path, leads):
    with cluster(3) as lab:
        lab.move_to_ext4(3, tmp_path / "disk")
        for _ in range(20):
            leader = wait_for("a leader", lab.leader)
            if (leader == 3) == leads:
                break
            lab.run("kill", leader, "swarm-manager", "TERM")  # it hands the leadership over
            wait_for("three managers", lambda: lab.leader() not in (None, leader) and all(
                n["ManagerStatus"]["Reachability"] == "reachable" for n in lab.nodes()), 60)
        assert (leader == 3) == leads
        lab.add_webhooks(3)
        lab.shell(3, FILL)
        lab.wait_begin(3, "is full")
        pings = len(lab.server.pings)
        wait_for("pings of another leader", lambda: len(lab.server.pings) > pings + 1)
        lab.shell(3, 'rm "$1"/filler-*')
        lab.wait_end()


@pytest.mark.slow
def test_manager_reports_a_read_only_directory():
    with cluster(1) as lab:
        lab.add_webhooks(1)
        lab.shell(1, 'mount -o bind,ro "$1/manager" "$1/manager"')
        lab.wait_begin(1, "only")
        lab.restart_manager(1)
        wait_for("a failed start", lambda: "setup failed" in lab.log(1))
        lab.shell(1, 'umount --lazy "$1/manager"')
        lab.wait_end()


@pytest.mark.slow
def test_manager_reports_a_disk_that_does_not_respond(tmp_path):
    """Writes to a loop device wait while the file system that has its image is frozen."""
    outer = tmp_path / "outer"
    outer.mkdir()
    with cluster(1) as lab:
        lab.shell(1, 'mkfs.ext4 -q "$2.img" 300M; mount -o loop "$2.img" "$2"', outer)
        lab.move_to_ext4(1, outer / "disk")
        lab.add_webhooks(1)
        time.sleep(6)  # until the journal has been committed, so that only the log's write waits
        lab.shell(1, 'fsfreeze --freeze "$2"', outer)
        try:
            with pytest.raises(OSError):
                lab.api("POST", "/configs/create", {"Name": "waits", "Data": "eA=="}, timeout=1)
            lab.wait_begin(1, "has not completed a write")
        finally:
            lab.shell(1, 'fsfreeze --unfreeze "$2"', outer)
        lab.wait_end()
