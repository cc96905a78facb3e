# SPDX-License-Identifier: Apache-2.0
"""Creates, unpacks and inspects the data of earlier releases in tests/integration/states, whose README lists it.

  tests/python -m helpers.frozen COMMIT FOLDER

writes FOLDER/cluster-COMMIT-basic.tar.xz and FOLDER/cluster-COMMIT-full.tar.xz. Only this runs an earlier program."""
import base64
import contextlib
import json
import os
import pathlib
import shutil
import signal
import ssl
import subprocess
import sys
import tempfile
import time

from helpers import cli, earlier, project_folder, snapshots
from helpers.cli import swarm
from helpers.clocks import Clocks
from helpers.https_lab import Https
from helpers.lab import Lab, wait_for
from helpers.mock_volume_plugin import MockVolumePlugin, plugin_dir
from helpers.own_names import TOP, own_folder
from helpers.task_files import QUICK, inside

STATES = os.path.join(TOP, "tests/integration/states")
RELEASE = 17  # SW_RELEASE
FIRST, SECOND, THIRD, FOURTH, FIFTH = COMMITS = ("2f81214", "7a342ee", "17b1dbc", "3719a298", "23352ca7")
CLUSTERS = ("cluster-7031de1b-basic", "cluster-7031de1b-full")
REPLICATED = ("replicated-7031de1b",)
STATE = "t1-state"  # the lab that wrote a state, unless its seen.json names another; part of paths on disk
WEBHOOK_PORT = 9001  # on the lab's client host
FLOATING_ADDRESS = "192.168.150.100"
WITH_PROXY = '?filters={"runtime":["container","proxy"]}'  # up to FOURTH, every list of services has swarm-proxy
STANDALONE_FILES = (("restarting", "/named/file"), ("restarting", "/anonymous/file"), ("restarting", "/file"),
                    ("stopped", "/file"))
HOST_FOLDER = "/var/opt"  # each node has its own; paths of bind mounts cannot be rewritten in the encrypted Raft log
LOGIN = "jürgen:geheim"
TAR = ("tar", "--xattrs", "--xattrs-include=trusted.*")

# The images have programs without a C library, of less than 1 KiB.
SYSCALL = """
static long call(long n, long a, long b, long c, long d)
{
    long r;
    register long r10 __asm__("r10") = d;
    __asm__ volatile("syscall" : "=a"(r) : "0"(n), "D"(a), "S"(b), "d"(c), "r"(r10) : "rcx", "r11", "memory");
    return r;
}"""
# Waits for a signal. It uses sigtimedwait because the kernel does not deliver unhandled signals to PID 1.
PAUSE = """
void _start(void)
{
    unsigned long all = ~0UL;
    int info[32];
    call(14 /* rt_sigprocmask */, 0, (long)&all, 0, 8);
    call(128 /* rt_sigtimedwait */, (long)&all, (long)info, 0, 8);
    call(231 /* exit_group */, 0, 0, 0, 0);
}"""
# Answers each HTTP request on port 5432 with "served".
SERVE = r"""
void _start(void)
{
    static const char address[16] = { 2 /* AF_INET */, 0, 5432 >> 8, 5432 & 255 };
    static const char response[] = "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 6\r\n\r\nserved";
    char request[4096];
    long listener = call(41 /* socket */, 2, 1, 0, 0);
    call(49 /* bind */, listener, (long)address, sizeof(address), 0);
    call(50 /* listen */, listener, 16, 0, 0);
    for (;;) {
        long fd = call(43 /* accept */, listener, 0, 0, 0);
        call(0 /* read */, fd, (long)request, sizeof(request), 0);
        call(1 /* write */, fd, (long)response, sizeof(response) - 1, 0);
        call(3 /* close */, fd, 0, 0, 0);
    }
}"""

COMPOSE = """
x-quick: &quick {stop_grace_period: 0s, deploy: {update_config: {monitor: 1ms}}}
secrets: {password: {file: ./password}}
volumes: {rows: {}}
services:
  db: {<<: *quick, image: "pause:1", secrets: [password], volumes: ["rows:/rows", /unnamed]}
"""
FULL_COMPOSE = COMPOSE + """\
  web:
    <<: *quick
    build: ./web
    secrets: [password]
    environment: {URL: 'db://:{{secret "password"}}@db'}
    volumes: ["./conf:/conf:ro", "./motd:/motd:ro", "./uploads:/uploads"]
"""
PROJECT = {"web/Dockerfile": "FROM pause:1\nCOPY built /built\n", "web/built": "built before",
           "conf/site.conf": "first\r\n", "motd": "a single file", "uploads/seed": "from the project"}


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


# ---- filling a cluster ----

def import_image(lab, name, program, *changes):
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["gcc", "-Os", "-static", "-nostdlib", "-fno-asynchronous-unwind-tables", "-fno-stack-protector",
                        "-Wl,--build-id=none,-N,-s,--no-warn-rwx-segments", "-xc", "-", "-o", f"{folder}/{name}"],
                       input=SYSCALL + program, text=True, check=True, timeout=60)
        subprocess.run(["tar", "-cf", "image.tar", name], cwd=folder, check=True, timeout=60)
        lab.docker("import", *(f"--change={c}" for c in (f'CMD ["/{name}"]', *changes)), f"{folder}/image.tar",
                   f"{name}:1")


def fill_images(lab):
    """Runs before the nodes form a cluster, because 1.9 raises the feature level when a node's images change."""
    import_image(lab, "pause", PAUSE)
    import_image(lab, "with-volume", PAUSE, "VOLUME /declared")
    import_image(lab, "serve", SERVE)
    lab.docker("save", "-o", f"{data_folder(lab)}/images.tar", "pause:1", "with-volume:1", "serve:1")
    lab.docker("load", "-i", f"{data_folder(lab)}/images.tar", node=2)


def fill(lab):
    """Creates one object of each kind."""
    lab.docker("secret", "create", "--label", "of=before", "key", "-", stdin="the secret")
    lab.docker("config", "create", "words", "-", stdin="the config")
    lab.docker("network", "create", "-d", "overlay", "--subnet", "10.44.0.0/24", "--label", "of=before", "inner")
    lab.docker("node", "update", "--label-add", "room=cellar", "node1")
    lab.docker("service", "create", "--detach", "--name", "keyed", "--replicas", "0", "--secret", "key",
               "--config", "source=words,target=/words", "pause:1")
    lab.docker("service", "create", "--detach", "--name", "steady", "--replicas", "2", "--network", "inner",
               "--publish", "8070:80", "--mount", "type=volume,source=data,target=/data,volume-label=of=before",
               "--label", "of=before", "--env", "A=b", "pause:1")
    with open(f"/proc/{lab.container_pid(lab.wait_running('steady', 2)[0], 1)}/root/data/file", "w") as f:
        f.write("written before")


def fill_standalone(lab):
    """Containers of "docker run", running and not, with a bridge network, an overlay network and volumes."""
    lab.docker("network", "create", "--subnet", "10.45.0.0/24", "--label", "of=before", "local")
    lab.docker("network", "create", "-d", "overlay", "--attachable", "attachable")
    lab.docker("run", "-d", "--name", "restarting", "--restart", "always", "--network", "local", "--ip", "10.45.0.9",
               "--network-alias", "alias", "-p", "8071:80", "-v", "named:/named", "-v", "/anonymous", "-m", "64m",
               "-e", "A=b", "-l", "of=before", "pause:1")
    lab.docker("run", "-d", "--name", "stopped", "--restart", "unless-stopped", "--network", "attachable", "pause:1")
    lab.docker("create", "--name", "created", "--volumes-from", "restarting:ro", "pause:1")
    for name, path in STANDALONE_FILES:
        with open(f"/proc/{lab.api('GET', f'/containers/{name}/json')['State']['Pid']}/root{path}", "w") as f:
            f.write("written before")
    lab.docker("stop", "stopped")


def running_job_tasks(lab, name):
    return [t for t in lab.tasks(name) if t["Status"]["State"] == "running"]  # their desired state is "complete"


def fill_settings(lab):
    """Uses features of the levels 4 to 7: network options, "swarm." labels, service history and a webhook."""
    def create(name, labels, *options):
        lab.docker("service", "create", "--detach", "--name", name, *(f"--label=swarm.{x}" for x in labels.split(";")),
                   *options, "pause:1")

    lab.docker("network", "create", "-d", "overlay", "--ipv6", "--subnet", "10.46.0.0/24", "--subnet", "fd00:46::/64",
               "dual")
    create("scaled", f"autoscale.min=2;autoscale.max=3;autoscale.cpu=1;rebalance=true;host-ip={lab.ip(1)}",
           "--network", "dual", "--publish", "8072:80")
    lab.wait_running("scaled", 2)

    create("suspended", "depends-on=steady;affinity=steady;shm-size=8m;devices=/dev/zero:/dev/extra")
    lab.wait_running("suspended", 1)
    lab.api("POST", "/services/suspended/stop")
    wait_for("its task has stopped", lambda: lab.tasks("suspended")[0]["Status"]["State"] == "shutdown")

    create("revised", "update.deadline=1h;restart.max-delay=1m;placement.strategy=pack;anti-affinity=keyed;"
           "lost-volume=wait;drain-volume=move", "--replicas", "0", "--env", "VERSION=1",
           "--mount", "source=other,target=/other,volume-subpath=part")
    for version in (2, 3):
        lab.docker("service", "update", "--detach", "--env-add", f"VERSION={version}", "revised")

    create("yearly", "cron=* * * * * *;cron.timezone=Europe/Berlin;cron.history=9", "--mode", "replicated-job")
    pid = lab.container_pid(wait_for("a run", lambda: running_job_tasks(lab, "yearly"))[0], 1)
    in_six_months = f"30 4 1 {(time.gmtime().tm_mon + 5) % 12 + 1} *"
    lab.update("yearly", lambda spec: spec["Labels"].update({"swarm.cron": in_six_months}))
    os.kill(pid, signal.SIGTERM)
    wait_for("the run has ended", lambda: all("EndedAt" in run for run in lab.service("yearly")["CronStatus"]["Runs"]
                                              if "StartedAt" in run))

    lab.api("POST", "/alerts/create", {"Name": "phone", "Type": "ntfy", "Token": "the-token",
                                       "URL": f"http://{lab.ip(250)}:{WEBHOOK_PORT}/topic"})


def write_files(lab, service, *paths, replicas=1):
    """Writes a different text to each file in each task. Returns rows of the service, node, path and text."""
    lab.wait_running(service, replicas)
    rows = [(service, node, path, f"{path} of {service} on node{node}")
            for node in by_node(lab, service) for path in paths]
    assert len(rows) == replicas * len(paths), "the tasks share a node"
    for _, node, path, text in rows:
        pathlib.Path(inside(by_node(lab, service)[node], path)).write_text(text)
    return rows


def create(lab, name, *options, image="pause:1"):
    swarm(lab, "service", "create", *QUICK, "--name", name, *options, image)


@contextlib.contextmanager
def only_on(lab, node):
    """Places new tasks without a constraint, so that later only their data keeps them on that node."""
    swarm(lab, "node", "update", "--availability", "pause", f"node{3 - node}")
    yield
    swarm(lab, "node", "update", "--availability", "active", f"node{3 - node}")


def wait_reported(lab, node, volume):
    node_id = lab.api("GET", "/info", node=node)["Swarm"]["NodeID"]
    wait_for(f"the report of {volume}", lambda: any(
        c["NodeID"] == node_id and not c.get("NoData") for c in lab.api("GET", f"/nodes/volumes/copies?name={volume}")),
        120)


def fill_volumes(lab):
    """The kinds of volumes that need no feature level, on both nodes. Returns the rows of write_files()."""
    files = []
    for node in 1, 2:
        mounts = {"named": f"source=named{node},volume-label=of=before",
                  "options": f"source=options{node},volume-opt=type=none,volume-opt=o=bind,"
                             f"volume-opt=device={HOST_FOLDER}/device{node}",
                  "bind": f"type=bind,source={HOST_FOLDER}/folder{node}"}
        for name in "device", "folder":
            (data_folder(lab) / f"host{node}/{name}{node}").mkdir()
        with only_on(lab, node):
            for kind, mount in mounts.items():
                pinned = [] if kind == "named" else [f"--constraint=node.hostname==node{node}"]
                create(lab, f"{kind}{node}", "--mount", mount + ",target=/data", *pinned)
                files += write_files(lab, f"{kind}{node}", "/data/file")
            create(lab, f"anonymous{node}", "--mount", "target=/unnamed", "--mount", "type=tmpfs,target=/tmpfs",
                   "--mount", f"source=memory{node},target=/memory,volume-opt=type=tmpfs,volume-opt=device=tmpfs",
                   image="with-volume:1")
            files += write_files(lab, f"anonymous{node}", "/unnamed/file", "/declared/file")
        (snapshots.make_volume(lab, node, "unused", Labels={"of": "before"}) / "file").write_text(f"node{node}")
    create(lab, "slots", "--replicas", "2", "--mount", "source=slot-{{.Task.Slot}},target=/data")
    create(lab, "everywhere", "--mode", "global", "--mount", "source=everywhere,target=/data")
    for name in "slots", "everywhere":
        files += write_files(lab, name, "/data/file", replicas=2)
    with only_on(lab, 2):
        create(lab, "idle", "--mount", "source=idle,target=/data")
        files += write_files(lab, "idle", "/data/file")
    wait_reported(lab, 2, "idle")
    swarm(lab, "service", "scale", "--detach", "idle=0")
    create(lab, "database", "--publish", "5432:5432", image="serve:1")
    lab.wait_running("database", 1)
    return files


def fill_later_volumes(lab):
    """A moved volume, a former copy beside the current one, and a plugin's volume. Returns as fill_volumes()."""
    with only_on(lab, 1):
        create(lab, "moved", "--mount", "source=moved,target=/data")
        create(lab, "chosen", "--mount", "source=chosen,target=/data")
        (_, _, path, text), _ = (write_files(lab, name, "/data/file")[0] for name in ("moved", "chosen"))
    for name in "moved", "chosen":
        wait_reported(lab, 1, name)
    swarm(lab, "volume", "move", "moved", "node2")
    (snapshots.make_volume(lab, 2, "chosen") / "file").write_text("the newer copy")
    wait_reported(lab, 2, "chosen")
    swarm(lab, "volume", "use", "node2/chosen")
    wait_for("the task with the chosen copy", lambda: list(by_node(lab, "chosen")) == [2])
    create(lab, "plugged", "--mount", "source=plugged,target=/data,volume-driver=mock",
           "--constraint", "node.hostname==node2")
    return [("moved", 2, path, text), ("chosen", 2, path, "the newer copy"), *write_files(lab, "plugged", "/data/file")]


def project(lab, full):
    """Writes the directory of the Compose project."""
    folder = data_folder(lab) / "project"
    project_folder.commit(folder, {"compose.yaml": FULL_COMPOSE if full else COMPOSE, **PROJECT})
    project_folder.write(folder, {"password": "p@ssword\n"})
    return folder


def fill_project(lab, full):
    folder = project(lab, full)
    with only_on(lab, 2):
        swarm(lab, "deploy", "shop", cwd=folder)
    shutil.rmtree(folder / ".git")
    files = write_files(lab, "shop_db", "/rows/file", "/unnamed/file")
    return files + (write_files(lab, "shop_web", "/uploads/file") if full else [])


def fill_availability(lab):
    """Uses features of the levels 8 to 10. The replicated volume has no copies, because a lab has no DRBD."""
    labels = ("exclusive=true", "lost-volume=5m", "route=shop.test")
    swarm(lab, "https", "enable")
    lab.docker("service", "create", "--detach", "--name", "routed", *(f"--label=swarm.{x}" for x in labels), "pause:1")
    lab.wait_running("routed", 1)
    swarm(lab, "secret", "create", "logins", "-", stdin=f"\ufeff{LOGIN}\r\n".encode("utf-16-be"))
    create(lab, "guarded", "--label", "swarm.route=guarded.test,port=5432,auth=logins", image="serve:1")
    lab.wait_running("guarded", 1)
    lab.wait_running("swarm-proxy", 1)
    swarm(lab, "address", "add", FLOATING_ADDRESS)
    swarm(lab, "volume", "create", "-d", "replicated", "-o", "size=32M", "mirrored")


def repository(lab):
    return data_folder(lab) / "1/test-repository"


def fill_repository(lab):
    with snapshots.RestServer(lab, snapshots.quick_repository(repository(lab))) as server:
        (data_folder(lab) / "recovery.key").write_text(snapshots.schedule(lab, server.url, "--keep", "3"))
        snapshots.create(lab)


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


def basic_auth(login):
    return {"Authorization": "Basic " + base64.b64encode(login.encode()).decode()}


def check_port_stays_open(lab, nodes):
    """A database's port without an address would now be published on the loopback address only."""
    for node in range(1, nodes + 1):
        wait_for(f"the port on node{node}", lambda: lab.get(node, 5432, seconds=1) == "served")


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
    for volume in sum((then.get("volumes", {}).get(node, []) for node in ("node1", "node2")), []):
        del volume["CreatedAt"]  # it can be the birth time of a directory, which tar does not keep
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


def fill_cluster(lab, full):
    """Returns the contents of seen.json. Unless "full", it uses nothing that raises the feature level of 1.9."""
    fill_images(lab)
    swarm(lab, "init", "--advertise-addr", lab.ip(1))
    fill(lab)
    fill_standalone(lab)
    if full:
        fill_settings(lab)
    swarm(lab, "join", "--token", lab.api("GET", "/swarm")["JoinTokens"]["Worker"], lab.ip(1), node=2)
    files = fill_volumes(lab) + fill_project(lab, full) + (fill_later_volumes(lab) if full else [])
    if full:
        fill_availability(lab)
    time.sleep(70)  # nodes report periodically which of their volumes have data
    more = {}
    if full:
        fill_repository(lab)
        more = {"availability": seen_availability(lab), "records": seen_records(lab)}
    swarm(lab, "backup", "--save-key", data_folder(lab) / "backup.key", data_folder(lab) / "backup")
    return {"now": int(time.time()), "lab": lab.name, **seen(lab, WITH_PROXY), "standalone": seen_standalone(lab),
            "files": files, "volumes": seen_volumes(lab), **more}


def write_cluster(programs, archive, full):
    lab = new_lab()
    lab.env["SWARM_BIN"], cli.SWARM = programs, programs + "/swarm"
    try:
        lab.up(2, join=False)
        for node in 1, 2:
            mount_host_folder(lab, node)
        with plugin(lab):
            (data_folder(lab) / "seen.json").write_text(json.dumps(fill_cluster(lab, full)))
        for node, program in (1, "swarm-manager"), (1, "swarmd"), (2, "swarmd"):
            lab.run("kill", node, program, "STOP")  # so that none reacts to the end of another
        for node in 1, 2:
            lab.run("kill", node, "all")
        os.unlink(data_folder(lab) / "1/manager/raft/reserve")
        subprocess.run([*TAR, "-C", data_folder(lab), "--warning=no-file-ignored", "-I", "xz -9e", "-cf", archive, "."],
                       check=True, timeout=120)
    finally:
        lab.down()


def main(commit, folder):
    programs = own_folder("earlier")
    try:
        built = earlier.build(commit, programs)
        for kind in "basic", "full":
            write_cluster(built, f"{folder}/cluster-{commit}-{kind}.tar.xz", kind == "full")
    finally:
        shutil.rmtree(programs)


if __name__ == "__main__":
    main(*sys.argv[1:])
