# SPDX-License-Identifier: Apache-2.0
"""swarmd killed at random moments while tasks start, stop and are removed: nothing is lost, nothing
stays."""
import glob
import os
import random
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from helpers.lab import LAB, ApiError, make_lab, wait_for
from helpers.steps import step

ROUNDS = 12
SEED = int(os.environ.get("SWARM_TEST_SEED", "7"))


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("restart", 1)
    yield lab
    lab.down()


def cgroups(lab):
    """Container ids that have a control group, in whatever hierarchy."""
    return {os.path.basename(d) for d in glob.glob(f"/sys/fs/cgroup/**/swarm-lab-{lab.name}-1/*", recursive=True)
            if len(os.path.basename(d)) == 64}


def bundles(lab):
    return set(os.listdir(f"/var/lib/swarm-lab/{lab.name}/1/containers"))


def shims(lab):
    found = []
    for p in glob.glob("/proc/[0-9]*/cmdline"):
        try:
            with open(p, "rb") as f:
                argv = f.read().split(b"\0")
        except OSError:
            continue
        if argv[0] == b"swarm-shim" and f"/swarm-lab/{lab.name}/".encode() in argv[1]:
            found.append(argv[1].decode())
    return found


def pids(lab, name):
    return {t["Status"]["ContainerStatus"]["ContainerID"]: t["Status"]["ContainerStatus"]["PID"]
            for t in lab.running(name)}


def restart(lab):
    lab.run("kill", 1, "swarmd")
    lab.run("start", 1)


def test_containers_look_as_before(lab):
    def seen():
        out = {}
        for c in lab.api("GET", "/containers/json?all=1"):
            i = lab.api("GET", f"/containers/{c['Id']}/json")
            out[c["Names"][0]] = (i["Created"], i["State"], c["Created"], c["Ports"], i["NetworkSettings"])
        return out
    lab.create("lives")
    lab.create("ended", command=("sh", "-c", "exit 3"), RestartPolicy={"Condition": "none"})
    lab.wait_running("lives", 1)
    wait_for("the other's end", lambda: lab.tasks("ended")[0]["Status"]["State"] == "failed")
    before = seen()
    assert len(before) == 2
    restart(lab)
    try:
        wait_for("the same", lambda: seen() == before)
    except AssertionError as e:
        raise AssertionError(f"{e}: {before} became {seen()}") from None
    for name in ("lives", "ended"):
        lab.api("DELETE", "/services/" + name)
    wait_for("their removal", lambda: not seen())


def test_tasks_survive_a_long_outage_of_the_only_agent(lab):
    """No other node could run the tasks, so the manager waits for this one."""
    lab.create("kept", replicas=2)
    lab.wait_running("kept", 2)
    before = pids(lab, "kept")
    given_up = lab.log(1).count("node down")
    lab.run("kill", 1, "swarmd", "TERM")
    wait_for("the end of its lease", lambda: lab.log(1).count("node down") > given_up, 30)
    lab.run("start", 1)
    lab.create("later")
    lab.wait_running("later", 1)  # told after whatever was told of the first
    assert pids(lab, "kept") == before
    assert len(lab.tasks("kept")) == 2
    for name in ("kept", "later"):
        lab.api("DELETE", "/services/" + name)


def test_a_task_that_was_never_healthy_is_not_running(lab):
    lab.create("sick", ContainerSpec={"Image": "busybox:1", "Command": ["sleep", "100000"],
                                      "Healthcheck": {"Test": ["CMD-SHELL", "test -f /ok"],
                                                      "Interval": 200000000, "Retries": 1000}})
    task = wait_for("its start", lambda: [t for t in lab.tasks("sick") if t["Status"]["State"] == "starting"])[0]
    restart(lab)
    lab.create("later")
    lab.wait_running("later", 1)  # told after whatever was told of the first
    assert [t["Status"]["State"] for t in lab.tasks("sick")] == ["starting"]
    with open(f"/proc/{lab.container_pid(task, 1)}/root/ok", "w"):
        pass
    assert lab.wait_running("sick", 1)[0]["ID"] == task["ID"]
    for name in ("sick", "later"):
        lab.api("DELETE", "/services/" + name)


def test_a_container_whose_shim_is_held_up_lives_on(lab):
    lab.create("slow")
    lab.wait_running("slow", 1)
    before = pids(lab, "slow")
    with open(f"/proc/{lab.container_pid(lab.running('slow')[0], 1)}/stat") as f:
        shim = int(f.read().rsplit(")", 1)[1].split()[1])
    os.kill(shim, signal.SIGSTOP)  # as a disk does that takes no more log for a while
    with ThreadPoolExecutor() as pool:
        restarted = pool.submit(restart, lab)  # returns when the API answers, which is after the adoption
        try:
            wait_for("patience", lambda: "shims that do not answer yet" in lab.log(1))
        finally:
            os.kill(shim, signal.SIGCONT)
        restarted.result()
    lab.wait_running("slow", 1)
    assert pids(lab, "slow") == before, "the task was touched"
    lab.api("DELETE", "/services/slow")


def network_of(task, *cmd):
    return subprocess.run(["nsenter", "-t", str(task["Status"]["ContainerStatus"]["PID"]), "-n", *cmd], check=True,
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=10).stdout


@pytest.fixture
def reached(lab):
    """A task on a network of its own, with a port of the node."""
    lab.api("POST", "/networks/create", {"Name": "own", "Driver": "overlay"})
    lab.create("reached", command=("httpd", "-f", "-p", "80", "-h", "/bin"), networks=["own"], replicas=0)

    def change(spec):
        spec["EndpointSpec"] = {"Ports": [{"TargetPort": 80, "PublishedPort": 8088, "PublishMode": "host"}]}
        spec["TaskTemplate"]["ContainerSpec"]["StopGracePeriod"] = 10**8
        spec["Mode"]["Replicated"]["Replicas"] = 1
    lab.update("reached", change)
    wait_for("an answer", lambda: answers(lab))
    yield lab.wait_running("reached", 1)[0]
    lab.api("DELETE", "/services/reached")
    wait_for("its removal", lambda: lab.api("DELETE", "/networks/own") is not None)


def answers(lab):
    return lab.client("curl", "-sfo", "/dev/null", f"{lab.ip(1)}:8088/sh").returncode == 0


def address(task):
    """On the overlay network; None: it has no such interface."""
    found = [line.split() for line in network_of(task, "ip", "-br", "-4", "addr").splitlines()]
    return next((f[2] for f in found if f[0].startswith("eth0")), None)


def test_a_network_unknown_after_a_restart_is_made_anew(lab, reached):
    before = address(reached)
    lab.run("kill", 1, "swarmd")
    for table in glob.glob(f"/var/lib/swarm-lab/{lab.name}/1/net/*.table"):
        os.unlink(table)
    lab.run("start", 1)
    wait_for("its container", lambda: lab.container_pid(reached, 1))
    wait_for("its address", lambda: address(reached) == before)
    wait_for("an answer", lambda: answers(lab))
    assert "Address" in lab.inside(lab.container_pid(reached, 1), "nslookup", "reached").stdout
    assert [t["ID"] for t in lab.running("reached")] == [reached["ID"]], "it was replaced"


def test_rules_of_an_unencrypted_network_unknown_after_a_restart_are_removed(lab):
    def has_rules():
        return "swarm_vxlan" in lab.run("exec", 1, "nft", "list", "tables")

    lab.api("POST", "/networks/create", {"Name": "plain", "Driver": "overlay", "Options": {"encrypted": "false"}})
    lab.create("plain", networks=["plain"])
    lab.wait_running("plain", 1)
    rules = lab.run("exec", 1, "nft", "list", "table", "inet", "swarm_vxlan")
    lab.api("DELETE", "/services/plain")
    wait_for("its removal", lambda: lab.api("DELETE", "/networks/plain") is not None)
    wait_for("no rules", lambda: not has_rules())
    lab.run("kill", 1, "swarmd")
    lab.run("exec", 1, "nft", rules)  # as if it had died before it removed them
    lab.run("start", 1)
    wait_for("no rules after the restart", lambda: not has_rules(), 20)


def test_a_task_whose_network_is_lost_is_replaced(lab, reached):
    lab.run("kill", 1, "swarmd")
    network_of(reached, "ip", "link", "del", "eth0")
    network_of(reached, "ip", "link", "add", "eth0", "type", "bridge")  # takes the name
    lab.run("start", 1)
    new = wait_for("its replacement", lambda: [t for t in lab.running("reached") if t["ID"] != reached["ID"]])
    assert len(new) == 1
    old = lab.api("GET", f"/tasks/{reached['ID']}")["Status"]
    assert old["State"] == "failed"
    assert old["Err"].startswith("network lost when the node agent restarted: "), old
    wait_for("an answer", lambda: answers(lab))


@pytest.mark.parametrize("died", ["all", "swarm-manager"])
def test_requests_wait_for_the_manager(lab, died):
    lab.run("kill", 1, died)
    if died == "all":
        lab.run("start", 1)
    lab.create("first-after-" + died, replicas=0)  # a write: it must neither fail nor happen twice
    assert [s["Spec"]["Name"] for s in lab.api("GET", "/services")].count("first-after-" + died) == 1
    lab.api("DELETE", "/services/first-after-" + died)


@pytest.mark.slow
@step()
def test_killed_at_any_moment_it_finds_every_task_again(lab):
    chance = random.Random(SEED)
    lab.create("steady", replicas=2)
    lab.create("busy", replicas=2, StopGracePeriod=0)
    lab.wait_running("steady", 2)
    lab.wait_running("busy", 2)
    steady = pids(lab, "steady")
    for _ in range(ROUNDS):
        n = chance.randrange(1, 7)
        lab.update("busy", lambda s: s["Mode"]["Replicated"].update(Replicas=n))
        time.sleep(chance.random() * 0.4)  # the moment of the kill is what is varied
        restart(lab)
        if chance.random() < 0.5:
            lab.wait_running("busy", n, timeout=40)
    lab.wait_running("busy", n, timeout=40)
    lab.wait_running("steady", 2)
    assert pids(lab, "steady") == steady, "a task was touched"


@step(test_killed_at_any_moment_it_finds_every_task_again)
def test_afterwards_nothing_is_left(lab):
    assert cgroups(lab) and bundles(lab) and shims(lab)
    for name in ("steady", "busy"):
        lab.api("DELETE", f"/services/{name}")
    time.sleep(0.05)
    restart(lab)  # once more, in the middle of the removal
    wait_for("no control groups", lambda: not cgroups(lab) or None, 40)
    wait_for("no bundles", lambda: not bundles(lab) or None, 40)
    wait_for("no shims", lambda: not shims(lab) or None, 20)
    mounts = lab.run("exec", 1, "--", "cat", "/proc/self/mounts")
    assert "containers/" not in mounts
    links = lab.run("exec", 1, "--", "ip", "-o", "link")
    assert "veth" not in links and links.count("master swarm") == 0, links


class PortTaken:
    """Somebody else listens where nodes reach each other, or managers."""
    PROGRAM = """import socket, sys
s = socket.create_server(("", int(sys.argv[1])))
print("taken", flush=True)
sys.stdin.read()"""

    def __init__(self, lab, port=7946):
        self.lab, self.port = lab, str(port)

    def __enter__(self):
        self.process = subprocess.Popen([LAB, "exec", "1", "--", sys.executable, "-c", self.PROGRAM, self.port],
                                        env=self.lab.env, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert self.process.stdout.readline() == b"taken\n"

    def __exit__(self, *_):
        self.process.communicate(timeout=10)


def start_in_vain(lab):
    lab.run("start", 1)
    wait_for("the reason", lambda: "7946 on 0.0.0.0 is already in use" in lab.api("GET", "/info")["Swarm"]["Error"])


def test_a_manager_whose_port_is_taken_tries_again(lab):
    def reason():
        with pytest.raises(ApiError) as e:
            lab.nodes()
        return "is not running: port 2377 on 0.0.0.0 is already in use" in e.value.message
    lab.run("kill", 1, "all")
    with PortTaken(lab, 2377):
        lab.run("start", 1)
        wait_for("the reason", reason)
    wait_for("the manager", lab.nodes)


def test_a_member_whose_port_is_taken_tries_again(lab):
    lab.run("kill", 1, "swarmd")
    with PortTaken(lab):
        start_in_vain(lab)
    lab.create("after")
    lab.wait_running("after", 1)
    assert lab.api("GET", "/info")["Swarm"]["Error"] == ""


def test_a_member_whose_port_is_taken_can_leave(lab):
    lab.run("kill", 1, "swarmd")
    with PortTaken(lab):
        start_in_vain(lab)
        with pytest.raises(ApiError, match="Use `--force`"):
            lab.api("POST", "/swarm/leave")
        lab.api("POST", "/swarm/leave?force=1")
        assert lab.api("GET", "/info")["Swarm"]["LocalNodeState"] == "inactive"
