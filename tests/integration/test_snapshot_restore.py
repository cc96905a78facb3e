# SPDX-License-Identifier: Apache-2.0
"""A drill: nodes 1 and 2 are a cluster that keeps running, and its backup is restored on node 3 of the same network."""
import pathlib
import subprocess
import threading
import time

import pytest

from helpers import snapshots
from helpers.cli import SWARM, swarm
from helpers.floating_addresses import V4, holders
from helpers.lab import Lab, wait_for
from helpers.steps import step
from helpers.task_files import inside
from helpers.webhooks import HOST, serve

NEW = 3
# /seen has what the volume contained when the task started.
READ = "busybox:1", "sh", "-c", "cat /data/file >/seen; exec sleep 100000"


def create(lab, name, *options, command=READ):
    swarm(lab, "service", "create", "--detach", "--name", name, *options, *command)


def fill(lab, node, volume, **spec):
    (snapshots.make_volume(lab, node, volume, **spec) / "file").write_text(f"{volume} of node{node}")


def deploy(lab, folder):
    worker = lab.api("GET", "/info", node=2)["Swarm"]["NodeID"]
    for i in 1, 2:
        swarm(lab, "node", "update", "--label-add", f"zone=z{i}", f"node{i}")
        fill(lab, i, "shard")
    fill(lab, 2, "db", Labels={"owner": "ann"})
    fill(lab, 1, "cache", Labels={"swarm.backup": "off"})
    swarm(lab, "secret", "create", "password", "-", stdin="hunter2")
    swarm(lab, "network", "create", "-d", "overlay", "back")
    create(lab, "db", "--mount", "source=db,target=/data", "--secret", "password", "--network", "back",
           "--label", "swarm.exclusive=true", "--label", "swarm.lost-volume=wait",
           *(f"--constraint=node.{c}" for c in ("hostname==node2", f"id=={worker}", "labels.zone==z2", "role==worker")))
    create(lab, "shard", "--mount", "source=shard,target=/data", "--replicas", "2",
           "--placement-pref", "spread=node.labels.zone")
    create(lab, "cache", "--mount", "source=cache,target=/data", "--constraint", "node.labels.zone==z1")
    create(lab, "nas", "--label", "swarm.backup=off", "--mount",
           f"source=nas,target=/data,volume-opt=type=none,volume-opt=o=bind,volume-opt=device={folder}")
    create(lab, "migration", "--mode", "replicated-job", command=("busybox:1", "true"))
    create(lab, "mail", "--mode", "replicated-job", "--label", "swarm.cron=*/2 * * * * *",
           command=("busybox:1", "true"))
    swarm(lab, "address", "add", "--detach", V4)
    swarm(lab, "alert", "add", "mock", f"http://{HOST}:9000/")
    create(lab, "idle", "--mount", "source=idle,target=/data")
    for name, replicas in ("db", 1), ("shard", 2), ("cache", 1), ("nas", 1), ("idle", 1):
        lab.wait_running(name, replicas)
    swarm(lab, "service", "scale", "--detach", "idle=0")
    wait_for("the end of the task", lambda: not lab.tasks("idle"))
    wait_for("the job", lambda: lab.tasks("migration")[0]["Status"]["State"] == "complete")


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    folder, lab = tmp_path_factory.mktemp("drill"), Lab("drill")
    try:
        lab.up(3, join=False)
        swarm(lab, "init", "--autolock", "--advertise-addr", lab.ip(1))
        swarm(lab, "join", "--token", lab.api("GET", "/swarm")["JoinTokens"]["Worker"], lab.ip(1), node=2)
        lab.images("busybox")
        with snapshots.RestServer(lab, snapshots.quick_repository(folder / "repository")) as lab.server, \
                serve(lab, 9000) as lab.webhook:
            deploy(lab, folder)
            lab.key = folder / "recovery.key"
            lab.key.write_text(snapshots.schedule(lab, lab.server.url), encoding="utf-8-sig", newline="\r\n")
            lab.backup = snapshots.create(lab)
            lab.methods = set()
            lab.server.intercept = lambda method, *_: lab.methods.add(method)
            lab.run("exec", NEW, "--", "nft", "table ip drill { chain out { type filter hook output priority -300; "
                    f"ip daddr {{ {lab.ip(1)}, {lab.ip(2)} }} counter; }}; }}")
            yield lab
    finally:
        lab.down()


def restore(lab, *options, node=NEW, check=True):
    return swarm(lab, "snapshot", "restore", "--key-file", lab.key, *options, node=node, check=check)


def read(task, path="/seen"):
    return wait_for(path, pathlib.Path(inside(task, path)).read_text)


def wait_pending(lab, service, reason):
    wait_for(reason, lambda: any(reason in t["Status"].get("Err", "") for t in lab.tasks(service, NEW)))


def test_member_of_a_swarm_is_refused(lab):
    assert "needs empty machines" in restore(lab, node=1, check=False).stderr


@step()
def test_interrupted_restore_starts_no_task(lab):
    stalled, ended, record = threading.Event(), threading.Event(), lab.server.intercept

    def stall_after_first_volume(*request):
        record(*request)
        if not stalled.is_set() and lab.api("GET", "/volumes", node=NEW)["Volumes"]:
            stalled.set()
            ended.wait(60)
    lab.server.intercept = stall_after_first_volume
    with subprocess.Popen(["timeout", "120", SWARM, "-H", "unix://" + lab.sock(NEW), "snapshot", "restore",
                           "--key-file", lab.key], stdout=subprocess.PIPE, text=True) as client:
        assert stalled.wait(60)
        lab.run("kill", NEW, "all")
        ended.set()
        lines = client.stdout.readlines()
    assert client.returncode == 1
    lab.run("start", NEW)
    swarm(lab, "unlock", node=NEW, stdin=next(line for line in lines if "SWMKEY" in line).strip())
    wait_pending(lab, "db", 'held until "swarm snapshot restore" has finished')
    assert "has not finished" in swarm(lab, "snapshot", "release", node=NEW, check=False).stderr
    assert lab.api("GET", "/containers/json?all=1", node=NEW) == []


@step(test_interrupted_restore_starts_no_task)
def test_repeated_restore_brings_services_back_with_their_data(lab):
    r = restore(lab)
    print(r.stdout, r.stderr)
    assert f"Continuing with backup {lab.backup}" in r.stdout and r.stdout.count("already restored") >= 2
    db, = lab.wait_running("db", 1, node=NEW)
    assert (read(db), read(db, "/run/secrets/password")) == ("db of node2", "hunter2")
    assert lab.api("GET", "/volumes/db", node=NEW)["Labels"] == {"owner": "ann"}
    assert lab.service("db", NEW)["Spec"] == lab.service("db")["Spec"]
    lab.wait_running("cache", 1, node=NEW)
    # Both replicas had a volume of this name, and one machine can have only one.
    first, second = (lab.number_of(t["NodeID"]) for t in sorted(lab.running("shard"), key=lambda t: t["Slot"]))
    wait_pending(lab, "shard", f"was restored as shard-from-node{second}")
    assert [read(t) for t in wait_for("shard.1", lambda: lab.running("shard", NEW))] == [f"shard of node{first}"]
    assert "No data was changed" in restore(lab).stdout


@step(test_repeated_restore_brings_services_back_with_their_data)
def test_restored_volume_has_no_last_use_until_a_task_runs(lab):
    rows = swarm(lab, "volume", "ls", "--all-nodes", "--format", "{{.Name}}:{{.State}}:{{.LastUsed}}", node=NEW).stdout
    assert {"idle:current:", "db:current:now"} <= set(rows.splitlines()), rows


@step(test_repeated_restore_brings_services_back_with_their_data)
def test_drill_does_not_act_on_the_outside(lab):
    assert lab.api("GET", "/restore", node=NEW)["Held"] == \
        ["alerts", "jobs", "backups", "storage", "addresses", "missing-data", "egress"]
    wait_pending(lab, "nas", "swarm snapshot release storage")
    assert swarm(lab, "snapshot", "create", node=NEW, check=False).returncode == 1
    r = swarm(lab, "snapshot", "schedule", "--env-file", lab.key, node=NEW)
    assert lab.methods <= {"GET", "HEAD"}
    assert "write access was not tested" in r.stderr
    assert lab.api("GET", f"/addresses/{V4}", node=NEW)["State"] == "held" and holders(lab, V4) == [1]
    assert "packets 0 " in lab.run("exec", NEW, "--", "nft", "list", "table", "ip", "drill")
    former, new = (lab.api("GET", "/swarm", node=i) for i in (1, NEW))
    assert all(former[k] != new[k] for k in ("ID", "JoinTokens", "TLSInfo"))
    assert "swarm snapshot release" in swarm(lab, "doctor", node=NEW, check=False).stdout


@pytest.mark.slow
@step(test_drill_does_not_act_on_the_outside)
def test_release_takes_over_from_the_former_cluster(lab):
    time.sleep(12)  # long enough for an alert, several firings, and a leader's calls to nodes without a session
    assert not any("missing-data" in r.body for r in lab.webhook.requests)
    assert not any(t.get("NodeID") for t in lab.tasks("mail", NEW))
    assert "packets 0 " in lab.run("exec", NEW, "--", "nft", "list", "table", "ip", "drill")
    for i in 1, 2:
        lab.run("kill", i, "all")
        lab.run("exec", i, "--", "ip", "link", "set", "eth0", "down")
    swarm(lab, "snapshot", "release", node=NEW)
    lab.wait_running("nas", 1, node=NEW)
    wait_for("the schedule", lambda: any(t.get("NodeID") for t in lab.tasks("mail", NEW)))
    wait_for("the address", lambda: NEW in holders(lab, V4))
    wait_for("an alert", lambda: any("missing-data" in r.body for r in lab.webhook.requests), 60)
    assert [t["ID"] for t in lab.tasks("migration", NEW) if t.get("NodeID")] == []
    assert len(lab.running("shard", NEW)) == 1
    assert "Nothing is held" in swarm(lab, "snapshot", "release", "missing-data", node=NEW).stdout
    wait_pending(lab, "shard", "swarm volume use")
    assert [snapshots.create(lab, NEW), lab.backup] == [b["ID"] for b in snapshots.backups(lab, node=NEW)]
