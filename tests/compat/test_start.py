# SPDX-License-Identifier: Apache-2.0
"""A node that has just been started: a request that comes before it knows its containers must wait."""
import contextlib
import os
import signal
import socket
import subprocess
import time

import pytest

from helpers.lab import LAB, ApiError, make_lab, wait_for

INIT = {"ListenAddr": "0.0.0.0:2377", "AdvertiseAddr": "192.168.150.1"}


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("start", 1, join=False)
    yield lab
    lab.down()


def start_at_once(lab, during):
    """Start swarmd; during() runs as soon as its socket accepts."""
    with subprocess.Popen([LAB, "start", "1"], env=lab.env, stdin=subprocess.DEVNULL,
                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as p:
        end = time.monotonic() + 30
        while time.monotonic() < end:
            with socket.socket(socket.AF_UNIX) as s:
                try:
                    s.connect(lab.sock(1))
                    break
                except OSError:
                    time.sleep(0.0005)
        try:
            return during()
        finally:
            assert p.wait(60) == 0


def restart_slowly(lab, request, lose_membership=False):
    """Restarts a swarm of one node while the shim of its container is stopped, so that the adoption takes seconds.
    Returns the answer to a request that is sent meanwhile."""
    if state(lab) != "inactive":
        lab.api("POST", "/swarm/leave?force=1")
    lab.api("POST", "/swarm/init", INIT)
    lab.create("one")
    task = lab.wait_running("one", 1)[0]
    with open(f"/proc/{lab.container_pid(task, 1)}/status") as f:
        inner = dict(line.rstrip("\n").split(":\t", 1) for line in f if ":\t" in line)
    shim = int(inner["PPid"])
    for program in ("swarmd", "swarm-manager", "swarm-netd"):
        lab.run("kill", 1, program, "KILL")
    if lose_membership:
        os.unlink(f"/var/lib/swarm-lab/{lab.name}/1/identity.pb")
    os.kill(shim, signal.SIGSTOP)
    try:
        return start_at_once(lab, request)
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.kill(shim, signal.SIGCONT)


def state(lab):
    return lab.api("GET", "/info")["Swarm"]["LocalNodeState"]


def test_init_waits_until_the_containers_of_before_are_known(lab):
    assert len(restart_slowly(lab, lambda: lab.api("POST", "/swarm/init", INIT), lose_membership=True)) == 25
    wait_for("it is a member", lambda: state(lab) == "active")


def test_leave_waits_until_the_containers_are_adopted(lab):
    """Without --force, so that the stopped shim does not delay the answer."""
    with pytest.raises(ApiError, match="Removing the last manager erases"):
        restart_slowly(lab, lambda: lab.api("POST", "/swarm/leave"))


def test_first_answer_after_a_restart_shows_the_adopted_state(lab):
    lab.docker("run", "-d", "--name", "probed", "--health-cmd", "true", "busybox:1", "sleep", "1000")
    lab.docker("pause", "probed")
    lab.run("kill", 1, "swarmd", "KILL")
    found = start_at_once(lab, lambda: lab.api("GET", "/containers/probed/json")["State"])
    assert found["Status"] == "paused" and "Health" in found
    lab.docker("rm", "-f", "probed")
