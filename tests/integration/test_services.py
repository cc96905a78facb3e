# SPDX-License-Identifier: Apache-2.0
"""Services on three nodes: placement, scaling, updates, restarts, drain, the loss of a node."""
import resource
import subprocess

import pytest

from helpers import cgroups
from helpers.lab import make_lab, wait_for


@pytest.fixture(scope="module")
def lab():
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))  # as deploy/systemd's unit does
    lab = make_lab("services", 3, managers=1)
    yield lab
    lab.down()


def remove(lab, name):
    lab.api("DELETE", f"/services/{name}")


def spread(lab, tasks):
    out = {}
    for t in tasks:
        out[t["NodeID"]] = out.get(t["NodeID"], 0) + 1
    return sorted(out.values())


def set_availability(lab, number, availability):
    def once():
        n = next(n for n in lab.nodes() if n["Description"]["Hostname"] == f"node{number}")
        n["Spec"]["Availability"] = availability
        lab.api("POST", f"/nodes/{n['ID']}/update?version={n['Version']['Index']}", n["Spec"])
        return True
    wait_for(f"node{number} {availability}", once, 10)


def test_replicas_spread_over_nodes_and_an_image_of_one_node_reaches_all(lab):
    lab.create("spread", replicas=6)
    assert spread(lab, lab.wait_running("spread", 6)) == [2, 2, 2]
    assert sorted(t["Slot"] for t in lab.running("spread")) == [1, 2, 3, 4, 5, 6]
    remove(lab, "spread")


def test_scaling_up_and_down(lab):
    lab.create("scaled", replicas=1)
    lab.wait_running("scaled", 1)
    lab.update("scaled", lambda s: s["Mode"]["Replicated"].update(Replicas=9))
    lab.wait_running("scaled", 9)
    lab.update("scaled", lambda s: s["Mode"]["Replicated"].update(Replicas=2))
    lab.wait_running("scaled", 2)
    remove(lab, "scaled")


def test_a_global_service_runs_once_on_each_node(lab):
    lab.api("POST", "/services/create", {"Name": "everywhere", "Mode": {"Global": {}},
                                         "TaskTemplate": {"ContainerSpec": {
                                             "Image": "busybox:1", "Command": ["sleep", "1000"]}}})
    assert spread(lab, lab.wait_running("everywhere", 3)) == [1, 1, 1]
    remove(lab, "everywhere")


def test_a_constraint_nobody_meets_leaves_the_task_pending_with_the_reason(lab):
    lab.create("nowhere", Placement={"Constraints": ["node.labels.gpu == yes"]})

    def reason():
        return [t["Status"]["Err"] for t in lab.tasks("nowhere")
                if t["Status"]["State"] == "pending" and t["Status"].get("Err")]
    err = wait_for("a reason", reason, 10)[0]
    assert err.startswith("no suitable node") and "scheduling constraints not satisfied on 3 nodes" in err
    remove(lab, "nowhere")


def test_a_reservation_larger_than_any_node_waits(lab):
    lab.create("huge", Resources={"Reservations": {"NanoCPUs": 900 * 10**9}})
    err = wait_for("a reason", lambda: [t["Status"]["Err"] for t in lab.tasks("huge")
                                        if t["Status"].get("Err")], 10)[0]
    assert "insufficient resources on 3 nodes" in err
    remove(lab, "huge")


def test_a_missing_image_is_said_in_the_task(lab):
    lab.create("missing", image="no/such:thing")

    def rejected():
        return [t for t in lab.tasks("missing") if t["Status"]["State"] == "rejected"]
    t = wait_for("a rejected task", rejected, 15)[0]
    assert "No such image: no/such:thing" in t["Status"]["Err"]
    assert t["Status"]["Reason"] == "not-runnable"
    remove(lab, "missing")


@pytest.mark.parametrize("name,container,reason", [
    ("no-command", {"Command": ["/absent"]}, "not-runnable"),
    ("no-user", {"User": "absent"}, "not-runnable"),
    ("no-path", {"Mounts": [{"Type": "bind", "Source": "/absent", "Target": "/data"}]}, "start-failed")])
def test_code_of_a_failed_start_tells_whether_another_node_could_run_the_task(lab, name, container, reason):
    lab.create(name, ContainerSpec={"Image": "busybox:1", "Command": ["sleep", "9999"], **container})
    ended = wait_for("a failed start",
                     lambda: [t for t in lab.tasks(name) if t["Status"]["State"] in ("rejected", "failed")], 15)
    assert ended[0]["Status"]["Reason"] == reason
    remove(lab, name)


def test_a_task_that_ends_is_replaced(lab):
    lab.create("brief", command=("sh", "-c", "sleep 1; exit 3"))

    def failed():
        return [t for t in lab.tasks("brief") if t["Status"]["State"] == "failed"]
    t = wait_for("a failed task", failed, 15)[0]
    assert t["Status"]["ContainerStatus"]["ExitCode"] == 3
    assert "non-zero exit (3)" in t["Status"]["Err"]
    wait_for("a successor", lambda: len(lab.tasks("brief")) > 1, 10)
    remove(lab, "brief")


def test_limits_reach_the_control_group(lab):
    lab.create("limited", Resources={"Limits": {"NanoCPUs": 500000000, "MemoryBytes": 64 << 20,
                                                "Pids": 40}})
    t = lab.wait_running("limited", 1)[0]
    n = lab.number_of(t["NodeID"])
    pid = lab.container_pid(t, n)
    assert cgroups.limits(pid) == {"memory_bytes": 64 << 20, "pids": 40, "cpu_quota_us": 50000, "cpu_period_us": 100000}
    remove(lab, "limited")


def test_oom_score_adj_is_applied_and_shown(lab):
    lab.api("POST", "/services/create", {"Name": "oom", "TaskTemplate": {"ContainerSpec": {
        "Image": "busybox:1", "Command": ["sleep", "100000"], "OomScoreAdj": 500}}})
    t = lab.wait_running("oom", 1)[0]
    n = lab.number_of(t["NodeID"])
    with open(f"/proc/{lab.container_pid(t, n)}/oom_score_adj") as f:
        assert f.read() == "500\n"
    container = t["Status"]["ContainerStatus"]["ContainerID"]
    assert lab.api("GET", f"/containers/{container}/json", node=n)["HostConfig"]["OomScoreAdj"] == 500
    assert lab.docker("exec", container, "cat", "/proc/self/oom_score_adj", node=n).stdout == "500\n"
    remove(lab, "oom")


@pytest.mark.parametrize("order", ["stop-first", "start-first"])
def test_a_rolling_update_replaces_every_task(lab, order):
    name = "roll-" + order
    lab.create(name, replicas=4)
    before = {t["ID"] for t in lab.wait_running(name, 4)}

    def change(spec):
        spec["TaskTemplate"]["ContainerSpec"]["Env"] = ["GENERATION=2"]
        spec["UpdateConfig"] = {"Parallelism": 2, "Monitor": 100000000, "Order": order}
    lab.update(name, change)
    wait_for("the update is complete", lambda: lab.service(name).get("UpdateStatus", {}).get(
        "State") == "completed", 40)
    after = lab.wait_running(name, 4)
    assert not before & {t["ID"] for t in after}
    assert all(t["Spec"]["ContainerSpec"]["Env"] == ["GENERATION=2"] for t in after)
    remove(lab, name)


def test_a_failing_update_rolls_back(lab):
    lab.create("back", replicas=2)
    lab.wait_running("back", 2)

    def change(spec):
        spec["TaskTemplate"]["ContainerSpec"]["Command"] = ["sh", "-c", "exit 1"]
        spec["UpdateConfig"] = {"Parallelism": 1, "Monitor": 2000000000, "FailureAction": "rollback"}
    lab.update("back", change)
    wait_for("rolled back", lambda: lab.service("back").get("UpdateStatus", {}).get("State") ==
             "rollback_completed", 60)
    tasks = lab.wait_running("back", 2)
    assert all(t["Spec"]["ContainerSpec"]["Command"] == ["sleep", "100000"] for t in tasks)
    remove(lab, "back")


@pytest.mark.parametrize("order", ["stop-first", "start-first"])
def test_host_mode_port_survives_a_bad_update_and_moves_on_a_good_one(lab, order):
    name = "edge-" + order
    lab.create(name, command=("httpd", "-f", "-p", "80", "-h", "/bin"), replicas=0,
               Placement={"Constraints": ["node.hostname == node2"]})

    def publish(spec):
        spec["EndpointSpec"] = {"Ports": [{"TargetPort": 80, "PublishedPort": 8089, "PublishMode": "host"}]}
        spec["UpdateConfig"] = {"Parallelism": 1, "Monitor": 100000000, "Order": order}
        spec["Mode"]["Replicated"]["Replicas"] = 1

    def image(spec, image):
        spec["TaskTemplate"]["ContainerSpec"]["Image"] = image

    def answers():
        return lab.client("curl", "-sfo", "/dev/null", "-m", "3", f"{lab.ip(2)}:8089/sh").returncode == 0

    def is_update(state):
        return lab.service(name).get("UpdateStatus", {}).get("State") == state
    lab.update(name, publish)
    wait_for("an answer", answers, 20)
    old = lab.wait_running(name, 1)[0]["ID"]
    lab.update(name, lambda s: image(s, "no/such:thing"))
    wait_for("the update pauses", lambda: is_update("paused"), 60)
    assert answers() and old in [t["ID"] for t in lab.running(name)]
    lab.update(name, lambda s: (image(s, "busybox:1"), s["TaskTemplate"].update(ForceUpdate=1)))
    wait_for("the update is complete", lambda: is_update("completed"), 40)
    assert answers() and lab.wait_running(name, 1)[0]["ID"] != old
    assert ("stop-first" in lab.service(name)["UpdateStatus"]["Message"]) == (order == "start-first")
    remove(lab, name)


def test_a_drained_node_gives_its_tasks_away(lab):
    lab.create("drained", replicas=3)
    lab.wait_running("drained", 3)
    set_availability(lab, 3, "drain")
    node3 = next(n["ID"] for n in lab.nodes() if n["Description"]["Hostname"] == "node3")

    def gone():
        tasks = lab.running("drained")
        return len(tasks) == 3 and all(t["NodeID"] != node3 for t in tasks)
    wait_for("node 3 is empty", gone, 30)
    set_availability(lab, 3, "active")
    remove(lab, "drained")


def test_a_lost_node_is_replaced_and_stops_its_old_tasks_when_it_returns(lab):
    lab.create("lost", replicas=3)
    old = lab.wait_running("lost", 3)
    node3 = next(n["ID"] for n in lab.nodes() if n["Description"]["Hostname"] == "node3")
    assert any(t["NodeID"] == node3 for t in old)
    lab.run("partition", 3)
    try:
        def replaced():
            tasks = lab.running("lost")
            return len(tasks) == 3 and all(t["NodeID"] != node3 for t in tasks)
        wait_for("replacements elsewhere", replaced, 20)
        assert next(n for n in lab.nodes() if n["ID"] == node3)["Status"]["State"] == "down"
    finally:
        lab.run("heal")
    wait_for("node 3 is back", lambda: next(
        n for n in lab.nodes() if n["ID"] == node3)["Status"]["State"] == "ready", 20)
    gone = [t["ID"] for t in old if t["NodeID"] == node3]
    wait_for("its old tasks ended", lambda: all(
        t["Status"]["State"] not in ("running", "starting") for t in lab.tasks("lost")
        if t["ID"] in gone), 20)
    remove(lab, "lost")


def test_logs_come_from_every_node_with_details(lab):
    lab.create("chatty", replicas=3, command=("sh", "-c", "echo to stdout; echo to stderr >&2; sleep 1000"))
    lab.wait_running("chatty", 3)
    out = wait_for("logs of three tasks", lambda: (
        lambda r: r if r.stdout.count("to stdout") == 3 and r.stderr.count("to stderr") == 3 else None
    )(lab.docker("service", "logs", "chatty")), 20)
    assert "chatty.1." in out.stdout and "@node" in out.stdout
    remove(lab, "chatty")


def test_followed_logs_lose_no_line_when_swarmd_restarts(lab, tmp_path):
    lab.create("counter", command=("sh", "-c", "for i in $(seq 9000); do echo $i; usleep 50000; done"),
               Placement={"Constraints": ["node.hostname==node2"]})
    out = tmp_path / "out"
    with out.open("w") as f, subprocess.Popen(
            ["docker", "-H", f"unix://{lab.sock(1)}", "service", "logs", "--follow", "--raw", "counter"],
            stdin=subprocess.DEVNULL, stdout=f) as follower:
        try:
            wait_for("the first lines", out.read_text)
            lab.run("kill", 2, "swarmd", "TERM")
            wait_for("swarmd ends", lambda: not lab.pid("swarmd", 2))
            before = out.read_text().count("\n")
            lab.run("start", 2)
            wait_for("more lines", lambda: out.read_text().count("\n") > before + 20)
        finally:
            follower.kill()
    lines = out.read_text().split("\n")[:-1]
    assert lines == [str(i + 1) for i in range(len(lines))]
    remove(lab, "counter")


def test_restarting_the_node_agent_touches_no_task(lab):
    lab.create("stay", replicas=3)
    before = {t["ID"]: t["Status"]["ContainerStatus"]["PID"] for t in lab.wait_running("stay", 3)}
    lab.run("kill", 2, "swarmd")
    lab.run("start", 2)
    wait_for("node 2 is back", lambda: len(lab.api("GET", "/containers/json", node=2)) >= 1, 20)
    lab.create("after", replicas=3)
    lab.wait_running("after", 3)
    after = {t["ID"]: t["Status"]["ContainerStatus"]["PID"] for t in lab.wait_running("stay", 3)}
    assert before == after
    remove(lab, "stay")
    remove(lab, "after")
