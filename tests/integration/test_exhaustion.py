# SPDX-License-Identifier: Apache-2.0
"""A container uses up processes or memory, always those of a small cgroup, and the node names it."""
import os
import resource
import signal
import socket

import pytest

from helpers.cgroups import ROOT, paths_of
from helpers.earlier import TODAYS
from helpers.inside import Netns
from helpers.lab import make_lab, wait_for

pytestmark = pytest.mark.slow
PROBED = ("--health-cmd", "true", "--health-interval", "100ms")
ALLOCATE = ("dd", "if=/dev/zero", "of=/dev/null", "bs=64M", "count=1")
SMALL = ("--memory", "16m", "--memory-swap", "16m")


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("exhaust", 1, managers=1, images=("busybox",))
    yield lab
    lab.down()


def problem(lab, kind):
    found = lab.api("GET", "/nodes/node1")["Status"].get("Problems", [])
    return next((p["Message"] for p in found if p["Kind"] == kind), "")


def health(lab, name):
    return lab.api("GET", f"/containers/{name}/json")["State"]["Health"]


def run(lab, name, *args):
    return lab.docker("run", "-d", "--name", name, *args).stdout.strip()


def test_only_the_container_that_has_the_processes_is_named_restricted_and_unhealthy(lab):
    parent = (ROOT / "pids" if (ROOT / "pids").exists() else ROOT) / f"swarm-lab-{lab.name}-1"
    limit = parent / "pids.max"
    db = parent / run(lab, "db", *PROBED, "busybox:1", "sleep", "900")
    leaker = parent / run(lab, "leaker", *PROBED, "busybox:1", "sh", "-c",
                          "for i in $(seq 200); do sleep 900 & done; echo started; wait")
    wait_for("the processes", lambda: lab.docker("logs", "leaker").stdout)
    wait_for("a healthy database", lambda: health(lab, "db")["Status"] == "healthy")
    wait_for("the reserve for the host", lambda: limit.read_text() != "max\n")

    limit.write_text("200")
    try:
        wait_for("the problem", lambda: "container leaker has" in problem(lab, "process-limit"))
        wait_for("five failed probes", lambda: sum(p["ExitCode"] != 0 for p in health(lab, "db")["Log"]) == 5)
        wait_for("an unhealthy leaker", lambda: health(lab, "leaker")["Status"] == "unhealthy")
        assert health(lab, "db")["Status"] == "healthy"
        assert int((leaker / "pids.max").read_text()) < 200
        assert (limit.read_text(), (db / "pids.max").read_text()) == ("200\n", "max\n")
    finally:
        limit.write_text("max")
    wait_for("the end of the problem", lambda: not problem(lab, "process-limit"))
    assert (leaker / "pids.max").read_text() == "max\n"
    lab.docker("rm", "-f", "db", "leaker")


def test_probe_without_descriptors_is_not_counted(lab):
    run(lab, "probed", *PROBED, "busybox:1", "sleep", "900")
    pid = lab.pid("swarmd", 1)
    limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
    resource.prlimit(pid, resource.RLIMIT_NOFILE, (3, limits[1]))
    try:
        wait_for("the problem", lambda: "kind=open-files" in lab.log(1))
    finally:
        resource.prlimit(pid, resource.RLIMIT_NOFILE, limits)
    assert "unhealthy" not in lab.docker("events", "--since", "1", "--until", "0s", "-f", "container=probed").stdout
    lab.docker("rm", "-f", "probed")


@pytest.mark.parametrize("name, command", [("exits", ALLOCATE),
                                           ("survives", ("sh", "-c", " ".join(ALLOCATE) + "; sleep 900"))])
def test_oom_kill_is_a_warning_until_the_container_is_removed(lab, name, command):
    run(lab, name, *SMALL, "busybox:1", *command)
    wait_for("the problem", lambda: f"in container {name}:" in problem(lab, "oom-kill"))
    lab.docker("rm", "-f", name)
    wait_for("the end of the problem", lambda: not problem(lab, "oom-kill"), 60)


def test_build_step_has_the_highest_oom_score(lab):
    lab.docker("build", "-", stdin="FROM busybox:1\nRUN grep -x 1000 /proc/self/oom_score_adj\n")


def test_data_path_port_of_another_program_is_a_problem_until_it_is_free(lab):
    def bind():
        try:
            other.bind(("0.0.0.0", 4789))
        except OSError:
            return False
        return True

    lab.run("kill", 1, "swarmd", "TERM")
    wait_for("swarmd to exit", lambda: lab.pid("swarmd", 1) is None)
    os.kill(lab.pid("swarm-netd", 1), signal.SIGKILL)
    with Netns(name=f"swl-{lab.name}-1"):
        other = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    with other:
        wait_for("the port", bind)
        lab.run("start", 1)
        wait_for("the problem", lambda: "in use" in problem(lab, "data-port"), 60)
    wait_for("the end of the problem", lambda: not problem(lab, "data-port"), 60)


def test_manager_writes_a_backup_when_it_cannot_create_threads(lab, tmp_path):
    pid = lab.manager_pid(1)
    root = ROOT / "pids" if "pids" in paths_of(pid) else ROOT
    full = root / f"swarm-lab-{lab.name}-1" / "full"
    full.mkdir(parents=True)
    try:
        (full / "pids.max").write_text("1")
        (full / "cgroup.procs").write_text(str(pid))
        lab.docker("node", "update", "--label-add", "limit=reached", "node1")
        lab.run("exec", 1, "--", f"{TODAYS}/swarm", "-H", f"unix://{lab.sock(1)}", "backup", tmp_path / "backup")
        assert (tmp_path / "backup").stat().st_size > 0 and lab.manager_pid(1) == pid
    finally:
        os.kill(pid, signal.SIGKILL)
        wait_for("its exit", lambda: (full / "pids.current").read_text() == "0\n")
        full.rmdir()
