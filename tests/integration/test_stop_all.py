# SPDX-License-Identifier: Apache-2.0
"""Tasks keep their IDs and containers across "swarmd --stop-all", a power failure, an upgrade and a full disk."""
import glob
import os
import pathlib
import shutil
import tempfile

import pytest

from helpers.cli import BIN
from helpers.lab import make_lab, wait_for

PROGRAMS = ("swarmd", "swarm-manager", "swarm-netd", "swarm-shim", "swarm-unpack",
            "swarm-logger", "swarm-registry", "swarm-socket", "swarm")
# Logs each start to a file and exits with 0 on its stop signal, so its restart policy alone would not restart it.
SERVICE = ("sh", "-c", "trap 'echo bye; exit 0' USR1; echo began >>/notes; while :; do sleep 0.1; done")
SMALL_DISK = """set -e
cd "$1"
tar -cf "/run/$2.tar" --one-file-system .
truncate -s 160M "/run/$2.img"
mkfs.ext4 -q "/run/$2.img"
mount -o loop "/run/$2.img" "$1"
rm "/run/$2.img"
cd "$1"
tar -xf "/run/$2.tar"
rm "/run/$2.tar" """


@pytest.fixture(scope="module")
def lab():
    """The lab runs copies of the programs, so that a test can replace them."""
    own_bin = pathlib.Path(tempfile.mkdtemp(prefix="swarm-halt-"))
    own_bin.chmod(0o755)  # the manager's user must be able to execute them
    for p in PROGRAMS:
        shutil.copy2(f"{BIN}/{p}", own_bin / p)
    before = os.environ.get("SWARM_BIN")
    os.environ["SWARM_BIN"] = str(own_bin)
    try:
        lab = make_lab("halt", 2, managers=1, images=("busybox", "web"))
    finally:
        if before is None:
            del os.environ["SWARM_BIN"]
        else:
            os.environ["SWARM_BIN"] = before
    lab.bin = own_bin
    yield lab
    lab.down()
    shutil.rmtree(own_bin)


def state(lab):
    return f"/var/lib/swarm-lab/{lab.name}/1"


def stop_all(lab):
    lab.run("exec", 1, "--", lab.bin / "swarmd", "--stop-all", "--state-dir", state(lab), "--run-dir",
            f"/run/swarm-lab/{lab.name}/1/run", "--cgroup-parent", f"swarm-lab-{lab.name}-1")


def identity(tasks):
    return {t["ID"]: t["Status"]["ContainerStatus"]["ContainerID"] for t in tasks}


def notes(lab):
    """Returns how often the task on node 1 has started, from the file in its container."""
    found = glob.glob(f"{state(lab)}/containers/*/upper/notes")
    assert len(found) == 1
    with open(found[0]) as f:
        return len(f.readlines())


def wait_until_resumed(lab, noted):
    """Until the node reports the new process, the manager still lists the one from before the shutdown as running."""
    def resumed():
        tasks = lab.running("noted")
        return identity(tasks) == noted and (
            0 < lab.container_pid(tasks[0], 1) == tasks[0]["Status"]["ContainerStatus"]["PID"])

    wait_for("the same task with its current process", resumed)


@pytest.fixture(scope="module")
def noted(lab):
    """The service "noted" on node 1. Returns the container ID of its task, by task ID."""
    spec = {"Image": "busybox:1", "Command": list(SERVICE), "StopSignal": "SIGUSR1"}
    lab.create("noted", Placement={"Constraints": ["node.hostname==node1"]},
               RestartPolicy={"Condition": "on-failure"}, ContainerSpec=spec)
    lab.wait_running("noted", 1)
    wait_for("its first note", lambda: glob.glob(f"{state(lab)}/containers/*/upper/notes"))
    return identity(lab.running("noted"))


def test_tasks_resume_after_stop_all(lab, noted):
    began = notes(lab)
    lab.run("kill", 1, "swarmd", "TERM")
    wait_for("swarmd's end", lambda: lab.pid("swarmd", 1) is None)
    stop_all(lab)
    assert lab.manager_pid(1) is None and lab.pid("swarm-netd", 1) is None
    assert not os.path.exists(lab.sock(1))
    wait_for("swarm-socket to exit", lambda: lab.pid("swarm-socket", 1) is None)
    assert "swarm" not in lab.run("exec", 1, "--", "nft", "list", "tables")
    assert ": sw" not in lab.run("exec", 1, "--", "ip", "-o", "link")
    lab.run("start", 1)
    wait_for("another start", lambda: notes(lab) == began + 1)
    wait_until_resumed(lab, noted)
    assert "bye" in lab.docker("service", "logs", "--raw", "noted").stdout


def test_tasks_resume_after_a_power_failure(lab, noted):
    began = notes(lab)
    lab.run("kill", 1, "all")
    lab.run("start", 1)
    wait_for("another start", lambda: notes(lab) == began + 1)
    wait_until_resumed(lab, noted)


def test_scheduled_run_is_not_repeated_after_a_power_failure(lab):
    lab.api("POST", "/services/create", {
        "Name": "invoices", "Labels": {"swarm.cron": "0 3 29 2 *"}, "Mode": {"ReplicatedJob": {}},
        "TaskTemplate": {"ContainerSpec": {"Image": "busybox:1", "Command": ["sh", "-c", "echo sent; sleep 1000"]},
                         "Placement": {"Constraints": ["node.hostname==node1"]}}})
    lab.api("POST", "/services/invoices/run")
    wait_for("its output", lambda: lab.docker("service", "logs", "--raw", "invoices").stdout)
    lab.run("kill", 1, "all")
    lab.run("start", 1)
    wait_for("the failure", lambda: lab.service("invoices")["CronStatus"]["Runs"][0]["State"] == "failed")
    assert lab.docker("service", "logs", "--raw", "invoices").stdout == "sent\n"
    lab.docker("service", "rm", "invoices")


@pytest.mark.slow
def test_upgraded_programs_take_over_the_running_tasks(lab):
    lab.create("web", "web:1", None, 2, ports=[(8085, 80)])
    lab.wait_running("web", 2)
    before = identity(lab.running("web"))
    old = {p: lab.pid(p, 1) for p in ("swarm-manager", "swarm-netd")}
    for p in PROGRAMS:  # replace by rename, as dpkg does
        shutil.copy2(f"{BIN}/{p}", lab.bin / f"{p}.new")
        os.rename(lab.bin / f"{p}.new", lab.bin / p)
    lab.run("kill", 1, "swarmd", "TERM")
    wait_for("swarmd's end", lambda: lab.pid("swarmd", 1) is None)
    lab.run("start", 1)
    for p, pid in old.items():
        wait_for(f"another {p}", lambda: lab.pid(p, 1) not in (None, pid), timeout=60)
    wait_for("both tasks behind the port", lambda: len({lab.get(1, 8085) for _ in range(4)} - {None}) == 2)
    wait_for("the same tasks", lambda: identity(lab.running("web")) == before)


def test_swarmd_starts_on_a_full_disk(lab, noted):
    lab.run("kill", 1, "swarmd", "TERM")
    wait_for("swarmd's end", lambda: lab.pid("swarmd", 1) is None)
    stop_all(lab)
    lab.run("exec", 1, "--", "sh", "-c", SMALL_DISK, "sh", state(lab), lab.name)
    lab.run("start", 1)
    wait_until_resumed(lab, noted)
    lab.run("exec", 1, "--", "dd", "if=/dev/zero", f"of={state(lab)}/filler", "bs=4k", check=False)
    lab.run("kill", 1, "swarmd")
    warnings = lab.log(1).count("are free in")
    lab.run("start", 1)
    wait_for("the warning", lambda: lab.log(1).count("are free in") > warnings)
    assert "overlayfs does not work" not in lab.log(1)
    wait_until_resumed(lab, noted)
    lab.run("exec", 1, "--", "rm", f"{state(lab)}/filler")
