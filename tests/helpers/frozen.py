# SPDX-License-Identifier: Apache-2.0
"""Creates and inspects the stored states of earlier releases in tests/integration/states.

  tests/python -m helpers.frozen COMMIT FOLDER

writes FOLDER/state-COMMIT.tar.xz, the state directory of a node, for test_upgrade.py."""
import io
import json
import os
import shutil
import signal
import subprocess
import sys
import tarfile
import time

from helpers import snapshots
from helpers.cli import swarm
from helpers.earlier import build
from helpers.lab import Lab, wait_for
from helpers.own_names import own_folder

FIRST, SECOND, THIRD, FOURTH, FIFTH = COMMITS = ("2f81214", "7a342ee", "17b1dbc", "3719a298", "23352ca7")
STATE = "t1-state"  # the lab that wrote a state, unless its seen.json names another; part of paths on disk
WEBHOOK_PORT = 9001  # on the lab's client host
FLOATING_ADDRESS = "192.168.150.100"
WITH_PROXY = '?filters={"runtime":["container","proxy"]}'  # up to FOURTH, every list of services has swarm-proxy
STANDALONE_FILES = (("restarting", "/named/file"), ("restarting", "/anonymous/file"), ("restarting", "/file"),
                    ("stopped", "/file"))

# A 600-byte program that waits for a signal. It uses sigtimedwait because the kernel does not deliver unhandled signals
# to PID 1.
PAUSE = """
static long call(long n, long a, long b, long c, long d)
{
    long r;
    register long r10 __asm__("r10") = d;
    __asm__ volatile("syscall" : "=a"(r) : "0"(n), "D"(a), "S"(b), "d"(c), "r"(r10) : "rcx", "r11", "memory");
    return r;
}
void _start(void)
{
    unsigned long all = ~0UL;
    int info[32];
    call(14 /* rt_sigprocmask */, 0, (long)&all, 0, 8);
    call(128 /* rt_sigtimedwait */, (long)&all, (long)info, 0, 8);
    call(231 /* exit_group */, 0, 0, 0, 0);
}"""


def pause_image(lab):
    folder = own_folder("pause")
    try:
        subprocess.run(["gcc", "-Os", "-static", "-nostdlib", "-fno-asynchronous-unwind-tables", "-fno-stack-protector",
                        "-Wl,--build-id=none,-N,-s", "-xc", "-", "-o", folder + "/pause"], input=PAUSE, text=True,
                       check=True, timeout=60)
        data = io.BytesIO()
        with tarfile.open(fileobj=data, mode="w") as tar:
            tar.add(folder + "/pause", "pause")
        with open(folder + "/image.tar", "wb") as f:
            f.write(data.getvalue())
        lab.docker("import", "-c", 'CMD ["/pause"]', folder + "/image.tar", "pause:1")
    finally:
        shutil.rmtree(folder)


def fill(lab):
    """Creates one object of each kind. The first version could not run tasks with secrets, so "keyed" has none."""
    pause_image(lab)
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


def repository(lab):
    """The backups are in the node's state directory, so that they are stored with it."""
    return f"/var/lib/swarm-lab/{lab.name}/1/test-repository"


def fill_availability(lab):
    """Uses features of the levels 8 to 10. The replicated volume has no copies, because a lab has no DRBD."""
    labels = ("exclusive=true", "lost-volume=5m", "route=shop.test")
    swarm(lab, "https", "enable")
    lab.docker("service", "create", "--detach", "--name", "routed", *(f"--label=swarm.{x}" for x in labels), "pause:1")
    lab.wait_running("routed", 1)
    swarm(lab, "address", "add", FLOATING_ADDRESS)
    wait_for("the volume's record", lambda: lab.api("GET", "/nodes/volumes/copies?name=data"))
    with snapshots.RestServer(lab, snapshots.quick_repository(repository(lab))) as server:
        snapshots.schedule(lab, server.url, "--keep", "3")
        snapshots.create(lab)
    swarm(lab, "volume", "create", "-d", "replicated", "-o", "size=32M", "mirrored")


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


def write_state(commit, folder):
    lab = Lab("state")
    assert len(lab.name) == len(STATE), "too many other test runs: the stored name must have a fixed length"
    programs = own_folder("earlier")
    state = f"/var/lib/swarm-lab/{lab.name}/1"
    try:
        lab.env["SWARM_BIN"] = build(commit, programs)
        lab.up(1)
        fill(lab)
        more = {"lab": lab.name}
        if commit != FIRST:
            fill_standalone(lab)
            more["standalone"] = seen_standalone(lab)
        if commit not in (FIRST, SECOND):
            fill_settings(lab)
            if commit != THIRD:
                fill_availability(lab)
                more["availability"] = seen_availability(lab)
            more["records"] = seen_records(lab)
        with open(state + "/seen.json", "w") as f:
            json.dump({"now": int(time.time()), **seen(lab, WITH_PROXY if commit in COMMITS[4:] else ""), **more}, f)
        for program in ("swarmd", "swarm-manager"):
            lab.run("kill", 1, program, "TERM")
            wait_for("its end", lambda: lab.pid(program, 1) is None)
        lab.run("kill", 1, "all")
        os.unlink(state + "/manager/raft/reserve")
        subprocess.run(["tar", "-C", state, "--xattrs", "--xattrs-include=trusted.*", "-cJf",
                        f"{folder}/state-{commit}.tar.xz", "."], check=True, timeout=60)
    finally:
        lab.down()
        shutil.rmtree(programs)


if __name__ == "__main__":
    write_state(*sys.argv[1:3])
