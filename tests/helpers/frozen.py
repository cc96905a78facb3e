# SPDX-License-Identifier: Apache-2.0
"""Unpacks and inspects the data of earlier releases in tests/integration/states, whose README lists it. freezing.py
creates that data."""
import base64
import contextlib
import json
import os
import pathlib
import shutil
import ssl
import subprocess
import time

from helpers import cli, project_folder, snapshots
from helpers.cli import swarm
from helpers.clocks import Clocks
from helpers.https_lab import Https
from helpers.lab import Lab, wait_for
from helpers.mock_volume_plugin import MockVolumePlugin, plugin_dir
from helpers.own_names import TOP
from helpers.task_files import inside

STATES = os.path.join(TOP, "tests/integration/states")
RELEASE = 17  # SW_RELEASE
FIRST, SECOND, THIRD, FOURTH, FIFTH = COMMITS = ("2f81214", "7a342ee", "17b1dbc", "3719a298", "23352ca7")
FULL_CLUSTERS = ("cluster-7031de1b-full", "cluster-3c3a91c9")
CLUSTERS = ("cluster-7031de1b-basic", *FULL_CLUSTERS)
REPLICATED = ("replicated-7031de1b", "replicated-3c3a91c9")
STATE = "t1-state"  # the lab that wrote a state, unless its seen.json names another; part of paths on disk
WEBHOOK_PORT = 9001  # on the lab's client host
FLOATING_ADDRESS = "192.168.150.100"
WITH_PROXY = '?filters={"runtime":["container","proxy"]}'  # up to FOURTH, every list of services has swarm-proxy
STANDALONE_FILES = (("restarting", "/named/file"), ("restarting", "/anonymous/file"), ("restarting", "/file"),
                    ("stopped", "/file"))
HOST_FOLDER = "/var/opt"  # each node has its own; paths of bind mounts cannot be rewritten in the encrypted Raft log
LOGIN = "jürgen:geheim"
TAR = ("tar", "--xattrs", "--xattrs-include=trusted.*")

PROJECT = {"web/Dockerfile": "FROM pause:1\nCOPY built /built\n", "web/built": "built before",
           "conf/site.conf": "first\r\n", "motd": "a single file", "uploads/seed": "from the project"}
LARGE_FILE = "a line that is repeated\n" * 20000  # of several chunks


def data_folder(lab):
    """What an archive holds: the state directories "1" and "2", and the other files beside them."""
    return pathlib.Path(f"/var/lib/swarm-lab/{lab.name}")


def new_lab():
    lab = Lab("state")
    lab.name = lab.env["LAB"] = lab.name[:len(STATE)]  # "t10-stat": string lengths are stored too
    return lab


def mount_host_folder(lab, node):
    folder = data_folder(lab) / f"host{node}"
    folder.mkdir(exist_ok=True)
    lab.run("exec", node, "--", "mount", "--bind", folder, HOST_FOLDER)


def plugin(lab):
    return MockVolumePlugin(plugin_dir(lab, 2) / "mock.sock", data_folder(lab) / "plugin")


def by_node(lab, service):
    """The running tasks, which must be on different nodes."""
    return {lab.number_of(task["NodeID"]): task for task in lab.running(service)}


def running_job_tasks(lab, name):
    return [t for t in lab.tasks(name) if t["Status"]["State"] == "running"]  # their desired state is "complete"


def repository(lab):
    return data_folder(lab) / "1/test-repository"


# ---- what the API shows ----

def seen_volumes(lab):
    """The volumes of each node, and what the leader knows of them."""
    return {**{f"node{node}": lab.api("GET", "/volumes", node=node)["Volumes"] for node in (1, 2)},
            "copies": [{name: one.get(name) for name in ("Name", "NodeID", "State", "Services")}
                       for one in lab.api("GET", "/nodes/volumes/copies")]}


def seen_availability(lab):
    """What the API shows of those objects, without what a restart changes."""
    def members(path, *names):
        return [{name: one[name] for name in names} for one in lab.api("GET", path)]

    with snapshots.RestServer(lab, repository(lab)):
        backups = [backup["ID"] for backup in snapshots.backups(lab)]
    return {"copies": members("/nodes/volumes/copies?name=data", "Name", "NodeID", "State", "Services"),
            "replicated": members("/replicated-volumes", "Name", "ID", "Size"),
            "addresses": members("/addresses", "Address"),
            "routes": members("/routes", "Name", "ServiceName"),
            "ca": lab.api("GET", "/certificates/ca")["Certificate"],
            "schedule": {name: snapshots.status(lab)[name] for name in ("Repository", "Cron", "Keep")},
            "backups": backups}


def seen_records(lab):
    """The webhooks, a service's history and the audit log's lines for created services."""
    return {"alerts": [{k: hook[k] for k in ("Name", "Type", "CreatedAt")} for hook in lab.api("GET", "/alerts")],
            "history": lab.api("GET", "/services/revised/history"),
            "audit": [line for line in lab.api("GET", "/audit?tail=1000") if line.get("Path") == "/services/create"]}


def seen_stacks(lab):
    return lab.api("GET", "/stacks")


def seen_standalone(lab):
    """What the API shows of those containers, without what a restart changes."""
    found = {name: lab.api("GET", f"/containers/{name}/json") for name in ("restarting", "stopped", "created")}
    kept = ("Id", "Image", "Config", "HostConfig", "Mounts")
    return {name: {"Running": c["State"]["Status"] == "running", **{k: c[k] for k in kept}}
            for name, c in found.items()}


def seen(lab, services_query=""):
    """What the API shows, without the fields that change over time."""
    out = {}
    for path in ("swarm", "nodes", "services", "networks", "secrets", "configs"):
        out[path] = lab.api("GET", "/" + path + (services_query if path == "services" else ""))
        for one in out[path] if isinstance(out[path], list) else [out[path]]:
            for name in ("Version", "UpdatedAt", "Status", "State", "Description"):
                one.pop(name, None)
    out["tasks"] = {t["ID"]: t["Status"].get("ContainerStatus", {}).get("ContainerID") for t in lab.tasks("steady")}
    return out


# ---- checks ----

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


def wait_migrated(lab):
    """Waits until every node has reported the current version, and the cluster has its number."""
    def versions():
        return {n["Status"]["State"] == "ready" and n["Description"]["Engine"]["EngineVersion"] for n in lab.nodes()}

    own = subprocess.check_output([cli.BIN + "/swarmd", "--config", "/dev/null", "--version"], text=True, timeout=30)
    wait_for("the nodes", lambda: versions() == {own.split()[1]}, 60)
    wait_for("the release", lambda: lab.api("GET", "/swarm")["Release"] == RELEASE)


def read(task, path):
    return pathlib.Path(inside(task, path)).read_bytes().decode()


def wait_files(lab, rows, but_not_in=()):
    """Waits until running tasks, other than those with the given IDs, have the files that write_files() returned."""
    def text(service, node, path):
        task = by_node(lab, service).get(node)
        if not task or task["ID"] in but_not_in or \
                lab.container_pid(task, node) != task["Status"]["ContainerStatus"]["PID"]:
            return None  # the status may be that of the former boot
        return [read(task, path)]

    for service, node, path, expected in rows:
        assert wait_for(f"{path} of {service} on node{node}", lambda: text(service, node, path), 60) == [expected]


def check_secret_and_config(lab):
    """The first version could not run tasks with secrets, so "keyed" has had none."""
    swarm(lab, "service", "scale", "--detach", "keyed=1")
    task, = lab.wait_running("keyed", 1)
    assert (read(task, "/run/secrets/key"), read(task, "/words")) == ("the secret", "the config")


def check_project_files(lab, full):
    assert read(lab.wait_running("shop_db", 1)[0], "/run/secrets/password") == "p@ssword\n"
    if full:
        web, = lab.wait_running("shop_web", 1)
        assert [read(web, path) for path in ("/built", "/conf/site.conf", "/motd", "/uploads/seed")] == \
            ["built before", "first\r\n", "a single file", "from the project"]
        assert os.statvfs(inside(web, "/conf")).f_flag & os.ST_RDONLY
        assert "URL=db://:p@ssword@db" in read(web, "/proc/1/environ").split("\0")


def wait_claims(lab, stack, expected):
    """"expected" has the service and the target of each claim."""
    wait_for(f"the claims of {stack}", lambda: set(expected) <= {
        (c["Service"], c["Target"]) for c in lab.api("GET", f"/stacks/{stack}/claims")["Claims"]})


def check_dropped_mounts_are_refused(lab, stack, folder, edits):
    """Each edit is a text of compose.yaml, its replacement, and the volume that the service would lose."""
    file = folder / "compose.yaml"
    text = file.read_text()
    for old, new, volume in edits:
        assert old in text
        file.write_text(text.replace(old, new))
        said = swarm(lab, "deploy", stack, cwd=folder, status=1).output
        assert f"volume {volume} on " in said and f"swarm stack claim {stack} " in said, said
    file.write_text(text)


def check_project_claims(lab, folder, full):
    """It must precede the first deploy by the current release."""
    project_folder.commit(folder, {name: (folder / name).read_bytes() for name in ("compose.yaml", *PROJECT)})
    wait_claims(lab, "shop", [("shop_db", "/rows"), ("shop_db", "/unnamed"), *[("shop_web", "/uploads")] * full])
    check_dropped_mounts_are_refused(lab, "shop", folder, [
        ('"rows:/rows", ', "", "shop_rows"), ("  db:", "  pg:", "shop_db.unnamed.1"),
        (", /unnamed", ", /other", "shop_db.unnamed.1"),
        *[(', "./uploads:/uploads"', "", "shop.uploads")] * full])


def check_wiki_files(lab, version):
    app, = lab.wait_running("wiki_app", 1)
    paths = "/site/version", "/plugins/version", "/run/secrets/password", "/pages/imported", "/pages/file"
    assert [read(app, path) for path in paths] == \
        [version, version, f"password {version}", "imported before", "/pages/file of wiki_app on node1"]
    assert read(app, "/site/large") == LARGE_FILE + version


def check_history(lab, then):
    def history(stacks):
        return [{k: stack.get(k) for k in ("Name", "Revision", "GoodRevision", "Revisions", "Inputs", "DataFrom")}
                for stack in stacks]

    assert missing(history(then["stacks"]), history(seen_stacks(lab))) == []


def check_wiki_rollback(lab):
    """No service has the files, the secret or the further service of that revision."""
    check_wiki_files(lab, "one")
    swarm(lab, "rollback", "--to", "2", "wiki")
    check_wiki_files(lab, "two")
    assert len(lab.running("wiki_search")) == 1


def basic_auth(login):
    return {"Authorization": "Basic " + base64.b64encode(login.encode()).decode()}


def check_port_stays_open(lab, nodes):
    """A database's port without an address would now be published on the loopback address only. Since 2.0, the
    archives have a label that opens it."""
    for node in range(1, nodes + 1):
        wait_for(f"the port on node{node}", lambda: lab.get(node, 5432, seconds=1) == "served")


def check_default_ports(lab):
    """2.0 has closed a database's port by default, and has left the second port of a broker open."""
    wait_for("the broker's second port", lambda: lab.get(1, 15672, seconds=1) == "served")
    wait_for("the port on loopback", lambda: lab.run("exec", 1, "--", "curl", "-sm", "1", "--noproxy", "*",
                                                     "http://127.0.0.1:5433", check=False) == "served")
    assert lab.get(1, 5433, seconds=1) is None


def check_route_with_utf16_secret(lab):
    https = Https(lab)
    https.tls = ssl._create_unverified_context()  # this process has today's date
    https.expect("guarded.test/", "served", headers=basic_auth(LOGIN))
    for headers in {}, basic_auth(LOGIN + "x"):
        assert https.get("guarded.test/", headers=headers).status == 401


# ---- the archives ----

@contextlib.contextmanager
def stopped_lab(nodes):
    """A lab whose nodes run nothing and have no state."""
    lab = new_lab()
    lab.clocks = Clocks(lab)
    try:
        lab.up(nodes, join=False)
        for node in range(1, nodes + 1):
            lab.run("kill", node, "all")
            shutil.rmtree(data_folder(lab) / str(node))
            (data_folder(lab) / str(node)).mkdir()
        lab.began = time.time()
        yield lab
    finally:
        lab.down()
        shutil.rmtree(lab.clocks.dir)


def start(lab, node, then, later=60):
    """Starts a node of a stopped_lab() at a fixed date, some seconds after the archive was written, so that today's
    date does not decide whether its certificates have expired."""
    lab.clocks.start(node, then["now"] + later - int(lab.began))


def without_expected_changes(name, then):
    then.get("swarm", {}).pop("InitialDrainVolume", None)  # it said "move", which is the default of every cluster
    then.get("swarm", {}).pop("Release", None)  # wait_migrated() checks the new one
    for volume in sum((then.get("volumes", {}).get(node, []) for node in ("node1", "node2")), []):
        del volume["CreatedAt"]  # it can be the birth time of a directory, which tar does not keep
        volume.get("Status", {}).pop("Unavailable", None)  # it describes the present nodes
    if name == f"state-{FOURTH}":  # its proxy gets a variable, so that the tasks are replaced
        proxy, = (s["Spec"] for s in then["services"] if s["Spec"]["Name"] == "swarm-proxy")
        del proxy["TaskTemplate"]["ContainerSpec"]["Env"]
    return then


def unpack(lab, name, below="."):
    """Extracts an archive into the data_folder(), and returns its seen.json. The lab's name replaces that of the former
    lab in paths and cgroup names.

    The state is always that of an earlier boot, even if this machine has written it since its last one."""
    boot_id = pathlib.Path("/proc/sys/kernel/random/boot_id").read_bytes().strip()
    folder = data_folder(lab) / below
    folder.mkdir(exist_ok=True)
    subprocess.run([*TAR, "-C", folder, "-xJf", f"{STATES}/{name}.tar.xz"], check=True, timeout=60,
                   stdin=subprocess.DEVNULL)
    former = json.loads((folder / "seen.json").read_text()).get("lab", STATE)
    for path in (p for p in folder.rglob("*") if p.is_file() and not p.is_symlink()):
        data = path.read_bytes()
        rewritten = data.replace(former.encode(), lab.name.encode()).replace(boot_id, boot_id[::-1])
        if rewritten != data:
            path.write_bytes(rewritten)
    return without_expected_changes(name, json.loads((folder / "seen.json").read_text()))
