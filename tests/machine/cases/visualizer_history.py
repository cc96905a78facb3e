# SPDX-License-Identifier: Apache-2.0
"""The visualizer's history survives a reboot, with a problem that ended just before it and a gap for the downtime.
What has been saved also survives a power failure."""
import json

from machine import same

GET = "curl -fsS http://127.0.0.1:8080"
FILE = "/var/lib/swarm/manager/visualizer-history"


def case(machines):
    m = machines.node()
    m.sh("docker service create -d --name unplaced --constraint node.labels.absent==true web:1")
    m.until(f"""{GET}/state.json | grep -E '"spans":[^]]*"unplaced"'""")
    m.sh("sleep 2 && docker service rm unplaced")
    m.until(f"""{GET}/state.json | grep -F '"problems":[]'""")
    before = json.loads(m.sh(f"{GET}/state.json"))
    span = next(span for span in before["spans"] if span.get("name") == "unplaced")

    m.shut_down("reboot")
    m.boot()
    m.until("docker node ls", 240)
    after = json.loads(m.until(f"""{GET}/state.json | grep '"gap"'"""))
    same(after["kept"], before["kept"], "the start of the history")
    assert span in after["spans"], (span, after["spans"])
    assert any(gap["kind"] == "gap" and gap["from"] >= span["to"] for gap in after["spans"]), after["spans"]
    past = json.loads(m.sh(f"{GET}/past.json?at={(span['from'] + span['to']) // 2}"))
    same([service["name"] for service in past["services"]], ["unplaced"])

    m.sh("touch /run/before-change && docker service create -d --replicas 0 --name later web:1")
    m.until(f"[ {FILE} -nt /run/before-change ]", 150)
    m.cut_power()
    m.boot()
    m.until("docker node ls", 240)
    after = json.loads(m.until(f"""{GET}/state.json | grep '"gap"'"""))
    same(after["kept"], before["kept"], "the start of the history after the power failure")
    assert span in after["spans"], (span, after["spans"])
