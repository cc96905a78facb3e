# SPDX-License-Identifier: Apache-2.0
"""The current programs open the state directories of earlier releases. slow_upgrade.py upgrades running clusters."""
import json
import os
import shutil
import subprocess
import time

import pytest

from helpers import frozen
from helpers.clocks import Clocks
from helpers.floating_addresses import ip
from helpers.lab import TOP, Lab, wait_for
from helpers.registry_habits import PROFILES, HabitRegistry
from helpers.webhooks import serve

STATES = os.path.join(TOP, "tests/integration/states")


def missing(then, now, path=""):
    """Lists values of "then" that differ in "now". New fields are allowed, and lists may be in another order."""
    if isinstance(then, dict) and isinstance(now, dict):
        return sum((missing(v, now.get(k), f"{path}.{k}") for k, v in then.items()), [])
    if isinstance(then, list) and isinstance(now, list) and len(then) == len(now):
        left = list(now)
        for i, one in enumerate(then):
            same = next((n for n in left if not missing(one, n)), None)
            if same is None:
                return sum((missing(a, b, f"{path}[{i}]") for a, b in zip(then, now)), [])
            left.remove(same)
        return []
    return [] if then == now or then in (None, "", []) else [f"{path}: {now!r}, was {then!r}"]


def unpack(lab, commit):
    """Replaces the node's state, and rewrites the old lab's name in paths and cgroup names to that of this lab.

    The state is always that of an earlier boot, even if this machine has written it since its last one."""
    with open("/proc/sys/kernel/random/boot_id", "rb") as f:
        boot_id = f.read().strip()
    state = f"/var/lib/swarm-lab/{lab.name}/1"
    shutil.rmtree(state)
    os.mkdir(state)
    subprocess.run(["tar", "-C", state, "--xattrs", "--xattrs-include=trusted.*", "-xJf",
                    f"{STATES}/state-{commit}.tar.xz"], check=True, timeout=60, stdin=subprocess.DEVNULL)
    with open(state + "/seen.json") as f:
        old_name = json.load(f).get("lab", frozen.STATE)
    for folder, _, files in os.walk(state):
        for path in (os.path.join(folder, f) for f in files):
            with open(path, "rb") as f:
                data = f.read()
            rewritten = data.replace(old_name.encode(), lab.name.encode()).replace(boot_id, boot_id[::-1])
            if rewritten != data:
                with open(path, "wb") as f:
                    f.write(rewritten)
    with open(state + "/seen.json") as f:
        return json.load(f)


@pytest.fixture
def opened(commit):
    lab = Lab("state")
    lab.name = lab.env["LAB"] = lab.name[:len(frozen.STATE)]  # "t10-stat": string lengths are stored too
    clocks = Clocks(lab)
    try:
        lab.up(1, join=False)
        lab.run("kill", 1, "all")
        then = unpack(lab, commit)
        then.pop("lab", None)
        clocks.start(1, then.pop("now") + 60 - int(time.time()))  # the stored certificates expire after 90 days
        yield lab, then
    finally:
        lab.down()
        shutil.rmtree(clocks.dir)


def check_standalone_state(lab, then):
    wait_for("the restart policy", lambda: frozen.seen_standalone(lab)["restarting"]["Running"])
    assert missing(then, frozen.seen_standalone(lab)) == []
    network = lab.api("GET", "/containers/restarting/json")["NetworkSettings"]
    assert network["Networks"]["local"]["IPAddress"] == "10.45.0.9"
    assert network["Ports"]["80/tcp"][0]["HostPort"] == "8071"
    wait_for("the manager", lab.nodes)
    lab.docker("start", "stopped", "created")
    for name, path in (*frozen.STANDALONE_FILES, ("created", "/anonymous/file")):
        with open(f"/proc/{lab.api('GET', f'/containers/{name}/json')['State']['Pid']}/root{path}") as f:
            assert f.read() == "written before"
    lab.docker("stop", "stopped", "created")


def check_push_is_valid(lab, name):
    """Quay refuses the manifests that earlier versions stored."""
    quay = HabitRegistry(lab, PROFILES["Quay"])
    try:
        lab.docker("tag", name, f"{quay.name}/old:1")
        lab.docker("push", f"{quay.name}/old:1")
    finally:
        quay.end()
    assert json.loads(quay.manifests["old", "1"][1])["config"]["digest"] == lab.api("GET", f"/images/{name}/json")["Id"]


def check_settings_take_effect(lab):
    """Uses the objects of frozen.fill_settings()."""
    with serve(lab, frozen.WEBHOOK_PORT) as server:
        lab.api("POST", "/alerts/phone/test")
    assert {(r.path, r.headers["Authorization"]) for r in server.requests} == {("/topic", "Bearer the-token")}

    lab.wait_running("scaled", 2)
    lab.update("scaled", lambda spec: spec["Labels"].update({"swarm.autoscale.min": "3"}))
    lab.wait_running("scaled", 3)

    assert frozen.running_job_tasks(lab, "yearly") == [] and lab.running("suspended") == []
    lab.update("yearly", lambda spec: spec["Labels"].update({"swarm.cron": "* * * * * *"}))
    wait_for("a run", lambda: frozen.running_job_tasks(lab, "yearly"))
    lab.api("POST", "/services/suspended/start")
    root = f"/proc/{lab.container_pid(lab.wait_running('suspended', 1)[0], 1)}/root"
    shm = os.statvfs(root + "/dev/shm")
    assert shm.f_blocks * shm.f_frsize == 8 << 20
    assert os.stat(root + "/dev/extra").st_rdev == os.stat("/dev/zero").st_rdev

    lab.api("POST", "/services/revised/rollback?to=1")
    assert lab.service("revised")["Spec"]["TaskTemplate"]["ContainerSpec"]["Env"] == ["VERSION=1"]


@pytest.mark.parametrize("commit", frozen.COMMITS)
def test_old_state_directory_opens_without_loss(opened, commit):
    lab, then = opened
    if commit == frozen.FIRST:  # it recorded no boot ID, so its containers count as lost
        wait_for("new tasks", lambda: len({t["ID"] for t in lab.running("steady")} - set(then["tasks"])) == 2)
    else:
        check_standalone_state(lab, then.pop("standalone"))
        wait_for("the same tasks with new processes", lambda: set(then["tasks"]) == {
            t["ID"] for t in lab.running("steady") if lab.container_pid(t, 1) == t["Status"]["ContainerStatus"]["PID"]})
    records, availability = then.pop("records", None), then.pop("availability", None)
    then["swarm"].pop("InitialDrainVolume", None)  # it said "move", which is the default of every cluster
    now = frozen.seen(lab, frozen.WITH_PROXY)
    for container in (s["Spec"]["TaskTemplate"]["ContainerSpec"] for s in now["services"]):
        if commit == frozen.FOURTH and "PROXY_FORMAT=2" in container.get("Env", []):  # added to replace its proxies
            container["Env"].remove("PROXY_FORMAT=2")
    assert missing(then, now) == []
    if commit not in (frozen.FIRST, frozen.SECOND):
        assert missing(records, frozen.seen_records(lab)) == []
        check_settings_take_effect(lab)
    if commit not in (frozen.FIRST, frozen.SECOND, frozen.THIRD):
        assert missing(availability, frozen.seen_availability(lab)) == []
        wait_for("the floating address", lambda: f" {frozen.FLOATING_ADDRESS}/" in ip(lab, 1, "address"))
        wait_for("the proxy", lambda: lab.running("swarm-proxy"))
    lab.docker("service", "update", "--detach", "--replicas", "1", "keyed")  # created before tasks supported secrets
    keyed = f"/proc/{lab.container_pid(lab.wait_running('keyed', 1)[0], 1)}/root"
    steady = f"/proc/{lab.container_pid(lab.running('steady')[0], 1)}/root"
    for path, text in ((keyed + "/run/secrets/key", "the secret"), (keyed + "/words", "the config"),
                       (steady + "/data/file", "written before")):
        with open(path) as f:
            assert f.read() == text
    check_push_is_valid(lab, "pause:1")
