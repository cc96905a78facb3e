# SPDX-License-Identifier: Apache-2.0
"""swarmd and the package's preinst refuse to take over a node on which a release that is too old is running."""
import os
import shutil
import subprocess

import pytest

from helpers import earlier
from helpers.lab import Lab, wait_for
from helpers.own_names import LAB, TOP, own_folder
from helpers.upgrades import install

OLD_SHIMS = "17b1dbc"  # 1.6
PREINST = f"{TOP}/deploy/packaging/preinst"
REFUSAL = ("node1 runs a release before swarm 2.0, which does not work with 3.0: upgrade to 2.0 first, or stop swarm "
           "there, install 3.0 and reboot")


@pytest.fixture
def lab(commit):
    """One node of that commit. Its container "web" serves /etc on port 8087."""
    for needed in commit, earlier.PREVIOUS:
        earlier.skip_without(needed)
    lab = Lab("upgrade-check")
    lab.folders = [own_folder("installed"), own_folder("previous")]
    try:
        lab.bin = lab.env["SWARM_BIN"] = earlier.build(commit, lab.folders[0])
        lab.previous = earlier.build(earlier.PREVIOUS, lab.folders[1])
        lab.up(1)
        lab.images("busybox")
        lab.docker("network", "create", "-d", "overlay", "--attachable", "inner")
        lab.docker("run", "-d", "--name", "web", "-h", "web", "--network", "inner", "-p", "8087:80", "--stop-signal",
                   "KILL", "busybox:1", "sh", "-c", "echo started; exec httpd -f -h /etc")
        wait_for("the web server", lambda: answers(lab))
        yield lab
    finally:
        lab.down()
        for folder in lab.folders:
            shutil.rmtree(folder)


def answers(lab):
    return lab.get(1, 8087, "/hostname") == "web\n"


def processes(lab):
    return {c["Id"]: lab.api("GET", f"/containers/{c['Id']}/json")["State"]["Pid"]
            for c in lab.api("GET", "/containers/json")}


def stop_swarmd(lab):
    lab.run("kill", 1, "swarmd", "TERM")
    wait_for("swarmd to exit", lambda: lab.pid("swarmd", 1) is None)


def start(lab, programs):
    install(programs, lab.bin)
    lab.run("start", 1)


def files(lab):
    """Of the state directory, without those of the manager and the containers, which are still running."""
    top = f"/var/lib/swarm-lab/{lab.name}/1"
    paths = [os.path.join(folder, name) for folder, dirs, names in os.walk(top) for name in dirs + names]
    return {path: os.lstat(path).st_ctime_ns for path in paths
            if not path.startswith((f"{top}/manager", f"{top}/containers/"))}


def refusal_of_swarmd(lab):
    install(earlier.TODAYS, lab.bin)
    before, socket = files(lab), lab.pid("swarm-socket", 1)
    assert "does not answer" in lab.run("start", 1, check=False)
    assert files(lab) == before and lab.pid("swarm-socket", 1) == socket and answers(lab)
    return lab.log(1).splitlines()[-1].partition("can't start: ")[2]


def refusal_of_preinst(lab, installed, on_node=True):
    """Returns "" if it allows the upgrade."""
    r = subprocess.run([*([LAB, "exec", "1", "--"] if on_node else []), "sh", PREINST, "upgrade", installed, "3.0.0"],
                       env=dict(lab.env, DPKG_ADMINDIR=lab.folders[0]), capture_output=True, text=True, timeout=60,
                       stdin=subprocess.DEVNULL)
    assert r.returncode == (1 if r.stderr else 0), r
    return r.stderr.removeprefix("swarmd: ").strip()


@pytest.mark.parametrize("commit", [earlier.TOO_OLD])
def test_running_node_must_go_through_the_previous_release_and_needs_no_restart(lab):
    lab.create("echo", networks=["inner"], ports=[(8086, 80)], ContainerSpec={
        "Image": "busybox:1", "Command": ["httpd", "-f", "-h", "/etc"], "Hostname": "echo", "StopSignal": "SIGKILL"})
    lab.wait_running("echo", 1)
    before = processes(lab)
    assert refusal_of_preinst(lab, "1.9.0") == REFUSAL
    assert refusal_of_preinst(lab, "2.0.0") == REFUSAL  # swarmd was not restarted after the installation
    assert refusal_of_preinst(lab, "2.0.0", on_node=False) == ""
    stop_swarmd(lab)
    assert refusal_of_preinst(lab, "1.9.0") == REFUSAL
    assert refusal_of_swarmd(lab) == REFUSAL

    start(lab, lab.previous)
    assert refusal_of_preinst(lab, "2.0.0") == ""
    for _ in range(2):  # after 2.0, and after itself
        stop_swarmd(lab)
        start(lab, earlier.TODAYS)
        assert processes(lab) == before and answers(lab)
    assert lab.docker("exec", "web", "wget", "-qO-", "http://echo/hostname").stdout.strip() == "echo"
    assert lab.get(1, 8086, "/hostname") == "echo\n"
    assert lab.docker("logs", "web").stdout == "started\n"
    lab.docker("stop", "web")
    assert lab.api("GET", "/containers/web/json")["State"]["ExitCode"] == 137


@pytest.mark.parametrize("commit", [OLD_SHIMS])
def test_old_containers_are_refused_until_stop_all_has_stopped_them(lab):
    (pid,) = processes(lab).values()
    stop_swarmd(lab)
    assert refusal_of_preinst(lab, "2.0.0") == refusal_of_swarmd(lab) == REFUSAL
    lab.run("exec", 1, "--", f"{lab.bin}/swarmd", "--stop-all", "--state-dir", f"/var/lib/swarm-lab/{lab.name}/1",
            "--run-dir", os.path.dirname(lab.sock(1)), "--cgroup-parent", f"swarm-lab-{lab.name}-1")
    assert not os.path.exists(f"/proc/{pid}")
    lab.run("start", 1)
    wait_for("the container to start", lambda: lab.docker("start", "web", check=False).returncode == 0)
    wait_for("the web server", lambda: answers(lab))


@pytest.mark.parametrize("commit", [earlier.TOO_OLD])
def test_stopped_swarmd_without_running_containers_is_upgraded(lab):
    lab.docker("stop", "web")
    assert refusal_of_preinst(lab, "1.9.0") == REFUSAL
    stop_swarmd(lab)
    assert refusal_of_preinst(lab, "1.9.0") == ""
    start(lab, earlier.TODAYS)
    wait_for("the container to start", lambda: lab.docker("start", "web", check=False).returncode == 0)
    wait_for("the web server", lambda: answers(lab))
