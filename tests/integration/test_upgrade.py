# SPDX-License-Identifier: Apache-2.0
"""The current programs open the state directories of earlier releases, which states/README.md lists.
test_upgrade_backups.py restores their backups, and slow_upgrade.py upgrades running clusters."""
import contextlib
import hashlib
import json
import os
import pathlib
import re
import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from helpers import frozen, project_folder
from helpers.cli import swarm
from helpers.floating_addresses import ip
from helpers.lab import wait_for
from helpers.registry_habits import PROFILES, HabitRegistry
from helpers.task_files import inside
from helpers.webhooks import serve


def check_standalone_state(lab, then):
    wait_for("the restart policy", lambda: frozen.seen_standalone(lab)["restarting"]["Running"])
    assert frozen.missing(then, frozen.seen_standalone(lab)) == []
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
    """Uses the objects of freezing.fill_settings()."""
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
    root = inside(lab.wait_running("suspended", 1)[0], "")
    shm = os.statvfs(root + "/dev/shm")
    assert shm.f_blocks * shm.f_frsize == 8 << 20
    assert os.stat(root + "/dev/extra").st_rdev == os.stat("/dev/zero").st_rdev

    lab.api("POST", "/services/revised/rollback?to=1")
    assert lab.service("revised")["Spec"]["TaskTemplate"]["ContainerSpec"]["Env"] == ["VERSION=1"]


def check_objects(lab, then):
    def has_new_process(task):
        return lab.container_pid(task, 1) == task["Status"]["ContainerStatus"]["PID"]

    if "standalone" in then:
        check_standalone_state(lab, then["standalone"])
    wait_for("the same tasks with new processes", lambda: set(then["tasks"]) == {
        t["ID"] for t in lab.running("steady") if has_new_process(t)})
    frozen.wait_migrated(lab)
    now = frozen.seen(lab, frozen.WITH_PROXY)
    assert frozen.missing({kind: then[kind] for kind in now}, now) == []
    if "records" in then:
        assert frozen.missing(then["records"], frozen.seen_records(lab)) == []
        check_settings_take_effect(lab)
    if "availability" in then:
        assert frozen.missing(then["availability"], frozen.seen_availability(lab)) == []
        wait_for("the floating address", lambda: any(f" {frozen.FLOATING_ADDRESS}/" in ip(lab, node, "address")
                                                     for node in range(1, len(then["nodes"]) + 1)))
        wait_for("the proxy", lambda: lab.running("swarm-proxy"))
    frozen.check_secret_and_config(lab)
    assert frozen.read(lab.running("steady")[0], "/data/file") == "written before"


@pytest.mark.parametrize("commit", frozen.COMMITS)
def test_old_state_directory_opens_without_loss(commit):
    with frozen.stopped_lab(1) as lab:
        then = frozen.unpack(lab, f"state-{commit}", "1")
        frozen.start(lab, 1, then)
        check_objects(lab, then)
        check_push_is_valid(lab, "pause:1")


# ---- a manager and a worker ----

@contextlib.contextmanager
def stopped_cluster(name):
    with frozen.stopped_lab(2) as lab:
        then = frozen.unpack(lab, name)
        for node in 1, 2:
            frozen.mount_host_folder(lab, node)
        with frozen.plugin(lab):
            yield lab, then


def missing_volumes(lab, then):
    """Leaves out the anonymous volumes, because those of tasks get the name of their slot, and "unmounted", which was
    put back after the nodes had stopped."""
    def named(seen):
        return {where: [v for v in volumes if not re.fullmatch(r"[0-9a-f]{64}|anonymous\d\..*|unmounted", v["Name"])]
                for where, volumes in seen.items()}

    return frozen.missing(named(then["volumes"]), named(frozen.seen_volumes(lab)))


def check_volumes(lab, then):
    """The tasks find their files after the start, and so do the tasks that replace them."""
    frozen.wait_files(lab, [row for row in then["files"] if row[0] != "idle"])
    with contextlib.suppress(AssertionError):
        wait_for("the nodes' reports", lambda: not missing_volumes(lab, then))
    assert not (missing := missing_volumes(lab, then)), "\n".join(missing)
    for node in 1, 2:
        unused = lab.api("GET", "/volumes/unused", node=node)["Mountpoint"]
        assert pathlib.Path(unused, "file").read_text() == f"node{node}"
        task, = lab.running(f"anonymous{node}")
        with open(f"/proc/{task['Status']['ContainerStatus']['PID']}/mounts") as mounts:
            assert {"/tmpfs", "/memory"} <= {line.split()[1] for line in mounts if line.split()[2] == "tmpfs"}

    services = {row[0] for row in then["files"]} - {"idle"}
    former = {task["ID"] for name in services for task in lab.running(name)}
    for name in services:
        lab.update(name, lambda spec: spec["TaskTemplate"].update(ForceUpdate=1))
    swarm(lab, "service", "scale", "--detach", "idle=1")
    frozen.wait_files(lab, then["files"], but_not_in=former)


def check_project(lab, then):
    """Deploying the same files again loses nothing, and changed ones arrive."""
    full = "availability" in then
    folder = frozen.data_folder(lab) / "project"
    frozen.check_project_claims(lab, folder, full)
    frozen.check_project_files(lab, full)
    said = swarm(lab, "deploy", "--dry-run", "shop", cwd=folder).stdout
    assert not full or ("./conf: unchanged" in said and "./motd: unchanged" in said), said
    swarm(lab, "deploy", "shop", cwd=folder)
    frozen.check_project_files(lab, full)
    if full:
        project_folder.write(folder, {"conf/site.conf": "second", "uploads/seed": "changed", "web/built": "again"})
        swarm(lab, "deploy", "shop", cwd=folder)
        web, = lab.running("shop_web")
        assert [frozen.read(web, path) for path in ("/conf/site.conf", "/uploads/seed", "/built")] == \
            ["second", "changed", "again"]
    frozen.wait_files(lab, [row for row in then["files"] if row[0].startswith("shop_")])


def check_machine_that_joined_twice(lab, then):
    """node2 ends up with one node, which has the labels and the homes of both. then["nodes"] is changed to that."""
    former, present = then["rejoined"]["former"], then["rejoined"]["present"]
    frozen.wait_migrated(lab)
    then["nodes"] = [node for node in then["nodes"] if node["ID"] != former]
    assert {node["ID"] for node in lab.nodes()} == {node["ID"] for node in then["nodes"]}
    assert lab.api("GET", f"/nodes/{present}")["Spec"]["Labels"] == {"disk": "ssd", "rack": "new"}
    for name in "labelled", "unmounted":
        wait_for(f"the home of {name}", lambda: [(present, "current")] == [
            (copy["NodeID"], copy["State"]) for copy in lab.api("GET", f"/nodes/volumes/copies?name={name}")], 60)


def check_other_copies(lab):
    """The volumes of freezing.fill_left_volumes(), and the two whose services had no task since node2 joined again."""
    swarm(lab, "service", "scale", "--detach", "unmounted=1")
    frozen.wait_files(lab, [(name, 2, "/data/file", f"/data/file of {name} on node2")
                            for name in ("labelled", "unmounted")])
    for name in "diverged", "disposable", "orphaned":
        folder = lab.api("GET", f"/volumes/{name}", node=2)["Mountpoint"]
        assert pathlib.Path(folder, "file").read_text() == f"/data/file of {name} on node2"
    assert {copy["Hostname"]: copy["State"] for copy in lab.api("GET", "/nodes/volumes/copies?name=diverged")} == \
        {"node1": "current", "node2": "diverged"}


def check_stacks(lab):
    """Uses the stacks of freezing.fill_stacks()."""
    generated = frozen.read(lab.running("wiki_app")[0], "/run/secrets/session")
    assert lab.running("staging_app") == []
    swarm(lab, "stack", "start", "staging")
    copy, = lab.wait_running("staging_app", 1)
    assert frozen.read(copy, "/pages/file") == "/pages/file of wiki_app on node1"
    assert frozen.read(copy, "/run/secrets/session") == generated != ""
    frozen.check_wiki_rollback(lab)


def check_cluster(lab, then):
    if "rejoined" in then:
        check_machine_that_joined_twice(lab, then)
    frozen.wait_migrated(lab)
    check_objects(lab, then)
    frozen.check_port_stays_open(lab, 2)
    if "stacks" in then:
        assert frozen.missing(then["stacks"], frozen.seen_stacks(lab)) == []
    check_volumes(lab, then)
    check_project(lab, then)
    if "stacks" in then:
        check_stacks(lab)
        check_other_copies(lab)
        frozen.check_default_ports(lab)
    if "availability" in then:
        former_copy = lab.api("GET", "/volumes/chosen")["Mountpoint"]
        assert pathlib.Path(former_copy, "file").read_text() == "/data/file of chosen on node1"
        frozen.check_route_with_utf16_secret(lab)


@pytest.mark.parametrize("name", frozen.CLUSTERS)
def test_old_cluster_opens_without_loss(name):
    with stopped_cluster(name) as (lab, then):
        for node in 2, 1:
            frozen.start(lab, node, then)
        check_cluster(lab, then)


def start_and_kill(lab, node, then, text, delay):
    """Kills swarmd and its manager that many seconds after they have logged the text."""
    def start():
        with contextlib.suppress(AssertionError):  # it may be killed before it answers
            frozen.start(lab, node, then)

    with ThreadPoolExecutor() as pool:
        former = len(lab.log(node))
        pool.submit(start)
        swarmd = wait_for("swarmd", lambda: lab.pid("swarmd", node), every=0.001)
        wait_for(text, lambda: text in lab.log(node)[former:], 60, every=0.001)
        time.sleep(delay)
        children = pathlib.Path(f"/proc/{swarmd}/task/{swarmd}/children").read_text().split()
        os.kill(swarmd, signal.SIGKILL)
        for pid in children:
            with contextlib.suppress(OSError):
                if os.readlink(f"/proc/{pid}/exe").endswith("/swarm-manager"):
                    os.kill(int(pid), signal.SIGKILL)
    lab.run("kill", node, "swarm-manager", check=False)  # one that was being started
    wait_for("the end of swarmd", lambda: not lab.pid("swarmd", node))


@pytest.mark.parametrize("name", frozen.CLUSTERS)
def test_old_cluster_opens_after_its_first_starts_were_killed(name):
    of_swarmd = [("", 0), ("swarmd: ", 0), ("swarmd: ", 0.01), ("adopting containers", 0), ("netd connected", 0.1)]
    of_leader = [("raft leadership gained", delay) for delay in (0, 0.003, 0.01, 0.03, 0.3)]
    with stopped_cluster(name) as (lab, then):
        for node, moments in (2, of_swarmd), (1, of_swarmd + of_leader):
            for moment in moments:
                start_and_kill(lab, node, then, *moment)
            frozen.start(lab, node, then)
        check_cluster(lab, then)


# ---- replicated volumes ----

REPLICATED_FILES = {  # a command that reads the volume, and its lines
    "mirrored": ("cat link; echo; stat -c '%u:%g %a' folder; cat folder/numbers",
                 ["written before", "70:71 750", *map(str, range(1, 20001))]),
    "shop_rows": ("cat file", ["row"]),
    "shop.site": ("cat files/index.html files/cache", ["two", "cached"]),
}


def digests(folder):
    return [hashlib.sha256((folder / name).read_bytes()).digest() for name in ("data.img", "meta.img")]


def check_image_files(name, image, folder):
    """Follows "Mounting a copy without swarm" in the manual."""
    command, lines = REPLICATED_FILES[name]
    script = f"""cp {image} {folder}/copy.img; mkdir -p {folder}/mnt; mount -o loop,nodev {folder}/copy.img {folder}/mnt
        cd {folder}/mnt/_data; {command}"""
    out = subprocess.run(["unshare", "--mount", "sh", "-ec", script], check=True, timeout=60, text=True,
                         stdout=subprocess.PIPE).stdout
    assert out.splitlines() == lines


@pytest.mark.parametrize("name", frozen.REPLICATED)
def test_old_replicated_volume_keeps_its_copies_on_nodes_without_drbd(name, tmp_path):
    """The case replicated_frozen of tests/machine opens the same archive with DRBD."""
    with frozen.stopped_lab(3) as lab:
        then = frozen.unpack(lab, name)
        volumes = [then["volume"], *then.get("project_volumes", [])]
        copies = {frozen.data_folder(lab) / f"{node}/replicated/{volume['ID']}": volume["Name"]
                  for node in (2, 3) for volume in volumes}
        before = [digests(copy) for copy in copies]
        for node, address in zip((2, 3), then["addresses"]):
            ip(lab, node, "address", "add", address + "/24", "dev", "eth0")
        for node in 1, 2, 3:
            frozen.start(lab, node, then)
        frozen.wait_migrated(lab)
        for volume in volumes:
            now = lab.api("GET", f"/replicated-volumes/{volume['Name']}")
            assert (now["ID"], now["Size"]) == (volume["ID"], volume["Size"])
            assert now["Primary"]["NodeID"] in {volume[role]["NodeID"] for role in ("Primary", "Standby")}
        if "stack" in then:
            assert frozen.missing(then["stack"], lab.api("GET", "/stacks/shop")) == []
        assert [digests(copy) for copy in copies] == before
        for copy, volume_name in copies.items():
            assert (copy / "name").read_text() == volume_name + "\n"
            check_image_files(volume_name, copy / "data.img", tmp_path)
