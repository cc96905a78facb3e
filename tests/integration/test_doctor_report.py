# SPDX-License-Identifier: Apache-2.0
"""swarm doctor --report has the logs and the state of all nodes, and none of the marker values planted in them."""
import json
import os
import re
import subprocess

import pytest

from helpers.earlier import TODAYS
from helpers.lab import ApiError, Lab, wait_for


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    lab = Lab("report")
    lab.folder = tmp_path_factory.mktemp("report")
    lab.env.update(SWARMD_POLICY=str(lab.folder / "policy.conf"), HTTPS_PROXY="http://ann:MARKproxy@127.0.0.1:1")
    try:
        lab.up(2, managers=2)
        lab.images("busybox")
        yield lab
    finally:
        lab.down()


def shell(lab, script, socket=None):
    env = {"PATH": f"{TODAYS}:{os.environ['PATH']}", "SWARM_HOST": f"unix://{socket or lab.sock(1)}"}
    r = subprocess.run(["sh", "-ec", script], env=env | {"HOME": str(lab.folder)}, cwd=lab.folder, text=True,
                       capture_output=True, timeout=240, stdin=subprocess.DEVNULL)
    assert r.returncode == 0, r.stderr
    return r.stdout + r.stderr


def report(lab, missing, socket=None):
    """Waits for a report that lacks exactly what `missing` maps to a part of the reason."""
    def attempt():
        printed = shell(lab, "swarm doctor --report report.json", socket)
        text = (lab.folder / "report.json").read_text()
        assert [line for line in text.splitlines() if any(m in line for m in ("MARK", "SWMTKN", "SWMKEY"))] == []
        got = {m["What"]: m["Reason"] for m in json.loads(text)["Missing"]}
        if got.keys() != missing.keys() or any(missing[what] not in got[what] for what in got):
            raise ApiError(0, printed)
        if re.search(r'"ip address": \[\s*"\(truncated', text):  # the command has one second
            raise ApiError(0, "ip timed out")
        assert all(f"INCOMPLETE {what}: " in printed for what in missing)
        return json.loads(text)
    return wait_for("the report", attempt, 90)


def log(node):
    return "\n".join(node["Facts"]["Details"]["Log"])


def test_report_has_all_nodes_and_no_marker(lab):
    shell(lab, """
        echo MARKsecret | swarm secret create --label a=MARKlabel password -
        echo MARKconfig | swarm config create settings -
        swarm node update --label-add MARKkey=MARKlabel node2
        swarm network create -d overlay --label a=MARKlabel -o a=MARKoption net
        swarm volume create --label a=MARKlabel -o type=tmpfs -o device=MARKdevice -o o=password=MARKoption share
        swarm volume create -d replicated -o size=32M --label a=MARKlabel data
        swarm alert add hook http://127.0.0.1:1/MARKurl?token=MARKtoken
        swarm create --name alone -e A=MARKenv -l a=MARKlabel busybox:1 echo MARKargument
        swarm run -v share:/share busybox:1 true || true
        create="swarm service create -d --restart-condition none --stop-signal KILL"
        $create --name probe -e A=MARKenv -l a=MARKlabel --container-label a=MARKlabel --secret password \\
            --config settings --log-driver json-file --log-opt tag=MARKoption --network net \\
            --health-cmd 'cat /run/secrets/password /settings; echo $A; false' --health-interval 1s \\
            --health-retries 1 busybox:1 sh -c 'echo MARKoutput; sleep 1000'
        $create --name command busybox:1 MARKcommand MARKargument
        $create --name mount busybox:1 true
        swarm service update -d --force --env-add A=MARKenv --constraint-add node.labels.MARKkey==MARKlabel \\
            --mount-add dst=/a,volume-opt=type=tmpfs,volume-opt=device=MARKdevice,volume-opt=o=MARKoption mount""")
    for name, marker in ("probe", "MARKsecret"), ("command", "MARKcommand"):
        wait_for(f"the error of {name}", lambda n=name, m=marker: m in str([t["Status"] for t in lab.tasks(n)]), 120)
    with open(lab.run("log", 2), "a") as file:
        print("join refused:", lab.api("GET", "/swarm")["JoinTokens"]["Worker"], "error=MARKlog", file=file)

    got = report(lab, {})
    assert (lab.folder / "report.json").stat().st_mode & 0o777 == 0o600
    for i, node in enumerate(got["Nodes"], 1):
        assert node["Facts"]["Details"]["Kernel"].startswith(os.uname().release)
        assert lab.ip(i) in str(node["Facts"]["Details"]["System"]["ip address"])
        assert f"swarm-manager: manager running addr={lab.ip(i)}:2377" in log(node)
    assert "join refused: *** error=***" in log(got["Nodes"][1])
    assert {s["Spec"]["Name"] for s in got["Services"]} == {"probe", "command", "mount"}
    assert "the last probe exited with 1: ***" in str(got["Tasks"]) and "/alone" in str(got["Containers"])
    assert [(v["Name"], v["Size"]) for v in got["ReplicatedVolumes"]] == [("data", 32 << 20)]


def test_read_only_socket_gives_no_log(lab):
    refused = ["node1", "node2", "Containers", "Volumes", "HTTPS", "Backups", "ReplicatedVolumes", "Addresses",
               "Restore", "Certificates", "VolumeMoves", "VolumeRestores"]
    got = report(lab, dict.fromkeys(refused, "failed"), lab.sock(1).replace("swarm.sock", "read-only.sock"))
    assert "Details" not in str(got)


def test_policy_withholds_the_log_from_managers(lab):
    (lab.folder / "policy.conf").touch()
    try:
        own, other = report(lab, {"node2": "policy"})["Nodes"]
        assert log(own) and other["Facts"]["Details"].keys() == {"Kernel"}
    finally:
        (lab.folder / "policy.conf").unlink()


@pytest.mark.slow
def test_report_without_a_quorum_and_outside_a_swarm(lab):
    lab.run("kill", 2, "all")
    got = report(lab, {"other nodes": "leader"})
    assert "raft" in log(got["Nodes"][0]) and f"{lab.ip(2)}:2377" in str(got["Doctor"]["Findings"])
    lab.run("start", 2)
    report(lab, {})
    shell(lab, "swarm node demote node2")
    wait_for("one manager", lambda: sum("ManagerStatus" in n for n in lab.nodes()) == 1, 60)
    lab.run("kill", 2, "all")
    report(lab, {"node2": "down"})
    shell(lab, "swarm leave --force")
    assert log(report(lab, {})["Nodes"][0])
