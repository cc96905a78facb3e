# SPDX-License-Identifier: Apache-2.0
"""Fills a manager and a worker with the programs of a release, and archives what they have stored.

  tests/python -m helpers.freezing COMMIT FOLDER

writes FOLDER/cluster-COMMIT.tar.xz for tests/integration/states. frozen.py opens it."""
import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time

from helpers import cli, earlier, frozen, project_folder, snapshots
from helpers.cli import swarm
from helpers.frozen import (FLOATING_ADDRESS, HOST_FOLDER, LOGIN, STANDALONE_FILES, WEBHOOK_PORT, by_node, data_folder,
                            repository, running_job_tasks)
from helpers.lab import wait_for
from helpers.own_names import own_folder
from helpers.task_files import QUICK, inside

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
# Answers each HTTP request on PORT with "served".
SERVE = r"""
void _start(void)
{
    static const char address[16] = { 2 /* AF_INET */, 0, PORT >> 8, PORT & 255 };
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
# Exits at once with STATUS.
EXIT = """
void _start(void)
{
    call(231 /* exit_group */, STATUS, 0, 0, 0);
}"""

SHOP = """
x-quick: &quick {stop_grace_period: 0s, deploy: {update_config: {monitor: 1ms}}}
secrets: {password: {file: ./password}}
volumes: {rows: {}}
services:
  db: {<<: *quick, image: "pause:1", secrets: [password], volumes: ["rows:/rows", /unnamed]}
  web:
    <<: *quick
    build: ./web
    secrets: [password]
    environment: {URL: 'db://:{{secret "password"}}@db'}
    volumes: ["./conf:/conf:ro", "./motd:/motd:ro", "./uploads:/uploads"]
"""
WIKI = """
x-quick: &quick
  stop_grace_period: 0s
  deploy:
    update_config: {monitor: 2s}
    rollback_config: {monitor: 1ms}
    placement: {constraints: [node.role==manager]}
secrets:
  password: {file: ./password}
  session: {driver: generate}
volumes: {pages: {}}
networks:
  default: {ipam: {config: [{subnet: "${NET}.0/24"}]}}
services:
  migrate: {<<: *quick, image: "succeed:1"}
  app:
    <<: *quick
    image: ${IMAGE:-pause:1}
    depends_on: {migrate: {condition: service_completed_successfully}}
    networks: {default: {ipv4_address: "${NET}.80"}}
    secrets: [password, session]
    volumes: ["pages:/pages", "./site:/site:ro", "./plugins:/plugins"]
"""


# ---- filling a cluster ----

def root_file_system(folder, name, program):
    """Returns a tar archive that has only the program, as /NAME."""
    subprocess.run(["gcc", "-Os", "-static", "-nostdlib", "-fno-asynchronous-unwind-tables", "-fno-stack-protector",
                    "-Wl,--build-id=none,-N,-s,--no-warn-rwx-segments", "-xc", "-", "-o", f"{folder}/{name}"],
                   input=SYSCALL + program, text=True, check=True, timeout=60)
    subprocess.run(["tar", "-cf", "image.tar", name], cwd=folder, check=True, timeout=60)
    return f"{folder}/image.tar"


def fill_images(lab):
    images = {"pause": PAUSE, "with-volume": PAUSE, "serve": SERVE.replace("PORT", "5432"),
              "broker": SERVE.replace("PORT", "15672"), "succeed": EXIT.replace("STATUS", "0"),
              "fail": EXIT.replace("STATUS", "1")}
    for name, program in images.items():
        changes = [f'CMD ["/{name}"]', *(["VOLUME /declared"] if name == "with-volume" else [])]
        with tempfile.TemporaryDirectory() as folder:
            lab.docker("import", *(f"--change={c}" for c in changes), root_file_system(folder, name, program),
                       f"{name}:1")
    lab.docker("save", "-o", f"{data_folder(lab)}/images.tar", *(f"{name}:1" for name in images))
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


def fill_settings(lab):
    """Network options, "swarm." labels, service history and a webhook."""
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
    """The common kinds of volumes, on both nodes. Returns the rows of write_files()."""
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
    return files


def fill_ports(lab):
    """Ports of databases: one that is open on request, one that is closed by default, and one of each kind."""
    create(lab, "database", "--publish", "5432:5432", "--label", "swarm.host-ip.5432=*", image="serve:1")
    create(lab, "private", "--publish", "5433:5432", image="serve:1")
    create(lab, "broker", "--publish", "5672:5672", "--publish", "15672:15672", image="broker:1")
    for name in "database", "private", "broker":
        lab.wait_running(name, 1)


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


def fill_left_volumes(lab):
    """A diverged copy, a disposable volume and the volume of a removed service. Returns as fill_volumes()."""
    names = "diverged", "disposable", "orphaned"
    create(lab, "diverged", "--mount", "source=diverged,target=/data", "--label", "swarm.lost-volume=new",
           "--constraint", "node.hostname==node2")
    with only_on(lab, 2):
        create(lab, "disposable", "--mount", "source=disposable,target=/data",
               "--label", "swarm.mount./data=disposable")
        create(lab, "orphaned", "--mount", "source=orphaned,target=/data")
        for name in names:
            write_files(lab, name, "/data/file")
    for name in "diverged", "orphaned":
        wait_reported(lab, 2, name)
    swarm(lab, "service", "rm", "orphaned")
    swarm(lab, "service", "update", "--detach", "--constraint-rm", "node.hostname==node2",
          "--constraint-add", "node.hostname==node1", "diverged")
    wait_for("the task with the empty volume", lambda: list(by_node(lab, "diverged")) == [1], 60)
    return write_files(lab, "diverged", "/data/file")


def fill_project(lab):
    folder = data_folder(lab) / "project"
    project_folder.commit(folder, {"compose.yaml": SHOP, **frozen.PROJECT})
    project_folder.write(folder, {"password": "p@ssword\n"})
    with only_on(lab, 2):
        swarm(lab, "deploy", "shop", cwd=folder)
    shutil.rmtree(folder / ".git")
    return write_files(lab, "shop_db", "/rows/file", "/unnamed/file") + write_files(lab, "shop_web", "/uploads/file")


def fill_stacks(lab):
    """The stack "wiki" has two deploys, a rollback to the first and a withdrawn deploy. "staging" is a stopped copy of
    it, and "broken" has never worked. Returns as fill_volumes()."""
    def commit(version, compose=WIKI):
        project_folder.commit(folder, {"compose.yaml": compose, "site/version": version, "plugins/version": version,
                                       "site/large": frozen.LARGE_FILE + version})
        project_folder.write(folder, {"password": f"password {version}"})

    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        project_folder.write(folder, {"wiki.env": "NET=10.47.0\n", "staging.env": "NET=10.48.0\n",
                                      "broken.env": "NET=10.49.0\nIMAGE=fail:1\n", "dump/imported": "imported before"})
        commit("one")
        swarm(lab, "deploy", "--env-file", "wiki.env", "--import", "pages=dump", "wiki", cwd=folder)
        files = write_files(lab, "wiki_app", "/pages/file", "/plugins/file")
        swarm(lab, "deploy", "--env-file", "staging.env", "--data-from", "wiki", "staging", cwd=folder)
        swarm(lab, "stack", "stop", "staging")
        commit("two", WIKI + '  search: {<<: *quick, image: "pause:1"}\n')
        swarm(lab, "deploy", "wiki", cwd=folder)
        swarm(lab, "rollback", "wiki")
        commit("three")
        swarm(lab, "deploy", "wiki", cwd=folder, env={"IMAGE": "fail:1"}, fails=True)
        swarm(lab, "deploy", "--env-file", "broken.env", "broken", cwd=folder, fails=True)
    swarm(lab, "service", "run", "-T", "wiki_migrate", "/succeed")
    swarm(lab, "service", "scale", "--detach", "broken_app=0")  # it would be restarted for ever
    assert [r["Result"] for r in lab.api("GET", "/stacks/wiki")["Revisions"]] == ["worked"] * 3 + ["withdrawn"]
    return files


def join(lab):
    """Returns the ID of node2."""
    swarm(lab, "join", "--token", lab.api("GET", "/swarm")["JoinTokens"]["Worker"], lab.ip(1), node=2)
    return lab.api("GET", "/info", node=2)["Swarm"]["NodeID"]


def fill_labelled(lab):
    """Labels of node2, and a service with a volume that needs one of them."""
    swarm(lab, "node", "update", "--label-add", "disk=ssd", "--label-add", "rack=old", "node2")
    create(lab, "labelled", "--mount", "source=labelled,target=/data", "--constraint", "node.labels.disk==ssd")
    write_files(lab, "labelled", "/data/file")
    wait_reported(lab, 2, "labelled")


def fill_unmounted(lab):
    """A volume that node2 lacks for a while, as if its disk were not mounted. 2.0 passes the other homes to the new
    node when the machine joins again, but this one stays with the former node. stop_and_archive() puts it back."""
    with only_on(lab, 2):
        create(lab, "unmounted", "--mount", "source=unmounted,target=/data", "--label", "swarm.backup=off")
        write_files(lab, "unmounted", "/data/file")
    wait_reported(lab, 2, "unmounted")
    swarm(lab, "service", "scale", "--detach", "unmounted=0")
    wait_for("the end of its container", lambda: not swarm(lab, "ps", "-aq", "-f", "name=unmounted", node=2).stdout)
    lab.run("kill", 2, "swarmd", "TERM")
    wait_for("the end of swarmd", lambda: not lab.pid("swarmd", 2))
    (data_folder(lab) / "2/volumes/unmounted").rename(data_folder(lab) / "unmounted")
    lab.run("start", 2)
    wait_for("the loss", lambda: lab.api("GET", "/nodes/volumes/copies?name=unmounted")[0]["State"] == "lost", 120)


def join_again(lab, former):
    """The machine node2 leaves and joins again, and its former node stays in the list. Returns the IDs of both."""
    swarm(lab, "leave", node=2)
    wait_for("the former node is down", lambda: lab.api("GET", f"/nodes/{former}")["Status"]["State"] == "down", 60)
    present = join(lab)
    swarm(lab, "node", "update", "--label-add", "rack=new", present)
    return {"former": former, "present": present}


def fill_availability(lab):
    """Routes, a floating address and replicated volumes. Those have no copies, because a lab has no DRBD."""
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
    swarm(lab, "volume", "create", "-d", "replicated", "growing")


def fill_repository(lab):
    with snapshots.RestServer(lab, snapshots.quick_repository(repository(lab))) as server:
        (data_folder(lab) / "recovery.key").write_text(snapshots.schedule(lab, server.url, "--keep", "3"))
        snapshots.create(lab)


# ---- the archive ----

def fill_cluster(lab):
    """Returns the contents of seen.json."""
    fill_images(lab)
    swarm(lab, "init", "--advertise-addr", lab.ip(1))
    fill(lab)
    fill_standalone(lab)
    fill_settings(lab)
    former = join(lab)
    files = fill_volumes(lab) + fill_project(lab) + fill_later_volumes(lab) + fill_left_volumes(lab) + fill_stacks(lab)
    fill_ports(lab)
    fill_availability(lab)
    fill_labelled(lab)
    fill_unmounted(lab)
    time.sleep(70)  # nodes report periodically which of their volumes have data
    rejoined = join_again(lab, former)
    frozen.wait_files(lab, [row for row in files if row[0] != "idle"])
    fill_repository(lab)
    swarm(lab, "backup", "--save-key", data_folder(lab) / "backup.key", data_folder(lab) / "backup")
    return {"now": int(time.time()), "lab": lab.name, **frozen.seen(lab, frozen.WITH_PROXY), "files": files,
            "standalone": frozen.seen_standalone(lab), "volumes": frozen.seen_volumes(lab), "rejoined": rejoined,
            "availability": frozen.seen_availability(lab), "records": frozen.seen_records(lab),
            "stacks": frozen.seen_stacks(lab)}


def stop_and_archive(lab, archive):
    for node, program in (1, "swarm-manager"), (1, "swarmd"), (2, "swarmd"):
        lab.run("kill", node, program, "STOP")  # so that none reacts to the end of another
    for node in 1, 2:
        lab.run("kill", node, "all")
    os.unlink(data_folder(lab) / "1/manager/raft/reserve")
    (data_folder(lab) / "unmounted").rename(data_folder(lab) / "2/volumes/unmounted")
    subprocess.run([*frozen.TAR, "-C", data_folder(lab), "--warning=no-file-ignored", "-I", "xz -9e", "-cf", archive,
                    "."], check=True, timeout=120)


def write_cluster(programs, archive):
    lab = frozen.new_lab()
    lab.env["SWARM_BIN"], cli.SWARM = programs, programs + "/swarm"
    try:
        lab.up(2, join=False)
        for node in 1, 2:
            frozen.mount_host_folder(lab, node)
        with frozen.plugin(lab):
            (data_folder(lab) / "seen.json").write_text(json.dumps(fill_cluster(lab)))
        stop_and_archive(lab, archive)
    finally:
        lab.down()


def main(commit, folder):
    programs = own_folder("earlier")
    try:
        write_cluster(earlier.build(commit, programs), f"{folder}/cluster-{commit}.tar.xz")
    finally:
        shutil.rmtree(programs)


if __name__ == "__main__":
    main(*sys.argv[1:])
