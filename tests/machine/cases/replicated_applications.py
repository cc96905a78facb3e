# SPDX-License-Identifier: Apache-2.0
"""WordPress and Django are imported with their data and replicated, and lose nothing that was synced in power cuts.

Three VMs run the tasks, and each loses its power in turn while visitors add comments, uploads and orders. The sites
return without a command. A deploy, a rollback, a drain and a restore follow. The three managers and their HTTPS proxies
are on this machine; the case "tutorial" cuts the power of those.

The projects' files are unchanged. A further Compose file adapts them to emulation: the services run on the VMs and
get /usr from a bind mount, health checks are rare, and gunicorn has no timeout.

SWARM_PROJECTS and SWARM_PHASES select projects and phases by their names, separated by spaces. Without the phase
"replicate", the volumes are local. With SWARM_KEEP=1, the cluster waits after a failure for further phases to run."""
import contextlib
import os
import pathlib
import runpy
import time
import traceback
from concurrent.futures import ThreadPoolExecutor

from drbd_applications import make_projects
from drbd_cluster import Options, cluster
from drbd_host import wait_for
from drbd_laptop import Laptop
from drbd_node import Hardware
from helpers import application_images
from helpers.snapshots import NEVER, PASSWORD, quick_repository
from machine import Failed, same

MANAGERS = 3
# A volume starts with a part of the free disk space, and after a power cut both nodes read all of it.
HARDWARE = Hardware(memory_mib=1280, disk_mib=2560)
KEEP_SECONDS = 900


class Sites:
    def __init__(self, c, laptop, projects, replicated):
        self.c, self.laptop, self.projects, self.replicated = c, laptop, projects, replicated
        self.writers = [writer for project in projects for writer in project.writers]
        self.data = [data for project in projects for data in project.data]

    def each(self, action, items=None):
        """Runs action in parallel, by default for the projects."""
        with ThreadPoolExecutor() as pool:
            return list(pool.map(action, self.projects if items is None else items))

    def wait_writes(self):
        self.each(lambda writer: writer.wait_writes(), self.writers)

    def require_acknowledged(self):
        self.each(lambda data: data.require_acknowledged(), self.data)

    def check(self):
        self.each(lambda data: data.check(), self.data)

    def wait_protected(self):
        """Returns the replicated volumes."""
        def protected():
            volumes = {volume["Name"]: volume for volume in self.c.get("/replicated-volumes")}
            states = {name: volume["State"] for name, volume in volumes.items()}
            stacks = self.c.get("/status")["Stacks"]["Survival"]
            if not (set(states.values()) == {"protected"} and names <= set(states) and
                    [stack["Survives"] for stack in stacks] == [True] * len(self.projects)):
                raise Failed(f"{states}\n{stacks}")
            return volumes

        if not self.replicated:
            return {}
        names = {name for project in self.projects for name in project.volumes}
        self.c.volumes |= names
        return wait_for("protected volumes, and stacks that survive a machine", protected, 600, 1)

    def node_of(self, service):
        name = self.c.swarm("service", "ps", "--filter", "desired-state=running", "--format", "{{.Node}}", service)
        return next(node for node in self.c.nodes if node.name == name)

    def report(self):
        return self.laptop.attempt("""set +e; swarm status; swarm volume ls --all-nodes
for s in $(swarm service ls -q); do timeout 10 swarm service logs --tail 8 $s 2>&1 | cut -c -300; done""").stdout


# The phases

def first_deploy(s):
    """Each project waits until the one before it has its tasks, which makes it likely to get another node and CPU."""
    def deploy(project):
        project.deploy(project.imports, "--replicate" if s.replicated else "")
        project.check_release()
        project.check_dump()

    def is_placed():
        return deploys[-1].done() or s.c.swarm("service", "ps", "--format", "{{.Node}}", f"{project.name}_db")

    with ThreadPoolExecutor() as pool:
        deploys = []
        for project in reversed(s.projects):  # the shop takes longer
            deploys.append(pool.submit(deploy, project))
            wait_for(f"a node for {project.name}", is_placed, 900, 1)
    for done in deploys:
        done.result()
    for writer in s.writers:
        if not writer.is_alive():
            writer.start()
    s.wait_writes()
    s.require_acknowledged()
    s.check()


def replicate(s):
    """The first deploy has had --replicate."""
    for name, volume in s.wait_protected().items():
        print(f"{name}: {volume['Size'] >> 20} MiB on", *(node.name for node in s.c.roles(volume)[:2]), flush=True)
    s.laptop.show("swarm status || true")


def cut_power(s, node):
    volumes = s.wait_protected()
    roles = [f"{role.lower()} of {name}" for role in ("Primary", "Standby") for name, volume in volumes.items()
             if volume[role]["Hostname"] == node.name]
    with contextlib.ExitStack() as stack:
        for project in s.projects:
            stack.enter_context(project.writers[0].often())
        s.wait_writes()
        s.require_acknowledged()
        node.cut_power()
        began = time.monotonic()
        print(f"{time.strftime('%X')} {node.name} is off; it was {', '.join(roles) or 'without a copy'}", flush=True)
        wait_for(f"{node.name} is down", lambda: s.c.get(f"/nodes/{node.name}")["Status"]["State"] == "down")
        s.each(lambda project: [writer.wait_writes() for writer in project.writers])
    for project in s.projects:
        seconds = project.writers[0].longest_wait(began)
        print(f"outage of {project.name} without {node.name}: {seconds:.0f} s", flush=True)
    for data in s.data:
        if data.sync:  # what was not synced may be lost, so a later sync must not count for it
            data.ignore_since_required()
    s.check()
    s.c.boot(node)
    s.c.wait_ready(node)


def power_cuts(s):
    """Celery takes a job from the queue before it runs it, so the worker's jobs are not durable. It is stopped, and all
    jobs stay queued through the power cuts."""
    shops = [project for project in s.projects if project.name == "shop"]
    s.c.boot()  # if the phase is repeated
    for shop in shops:
        shop.sh("swarm service stop shop_worker")
    for node in s.c.nodes:
        cut_power(s, node)
    for shop in shops:
        shop.sh("swarm service start shop_worker")
        wait_for("an empty queue", lambda shop=shop: same(shop.redis("llen celery"), ["0"]) or True, 480, 8)
    s.wait_protected()
    s.check()


def deploy_and_rollback(s):
    def release(project):
        project.change_source()
        project.deploy()
        project.check_release()
        project.sh(f"swarm rollback --wait-timeout 15m; git checkout -q {project.source}")
        project.release -= 1
        project.check_release()

    s.each(release)
    s.wait_protected()
    s.require_acknowledged()
    s.check()


def drain(s):
    database = f"{s.projects[0].name}_db"
    node = s.node_of(database)
    s.laptop.show(f"swarm node update --availability drain --wait --wait-timeout 15m {node.name}")
    assert s.node_of(database) is not node
    s.wait_writes()
    s.require_acknowledged()
    s.check()
    s.laptop.show(f"swarm node update --availability active {node.name}")
    s.wait_protected()


def restore(s):
    """The databases return to a backup that was made under writes. MariaDB also has the volume of ./dump."""
    def restore_database(project):
        rows = project.data[0]
        first_later = len(rows.writer.texts) + 1  # one may be on its way
        rows.writer.wait_writes(3)
        with rows.writer.writing:
            later = set(rows.writer.texts[first_later:])
            project.sh(f"swarm volume restore --only --wait-timeout 15m {project.volumes[0]}")
            project.check_release()
            same(later & set(rows.stored()), set(), f"{rows.name} from after the backup")
            rows.ignore_since_required()
        rows.writer.wait_writes()
        rows.check()

    repository = s.laptop.folder.parent / "repository"
    if not repository.exists():
        s.c.swarm("snapshot", "schedule", "--env-file", "-", "--cron", NEVER, str(quick_repository(repository)),
                  text=f"RESTIC_PASSWORD='{PASSWORD}'")
    s.require_acknowledged()
    s.laptop.show("swarm snapshot create")
    s.each(restore_database)
    s.wait_protected()


PHASES = {phase.__name__: phase for phase in (first_deploy, replicate, power_cuts, deploy_and_rollback, drain, restore)}


def selected(variable, names):
    chosen = os.environ.get(variable, "").split() or list(names)
    assert set(chosen) <= set(names), f"{variable} may have: {' '.join(names)}"
    return chosen


def wait_for_phases(s):
    path = s.laptop.folder / "phases"
    print(f"The cluster waits for {KEEP_SECONDS} s; its client is: {' '.join(s.c.command())}\n"
          f"To go on: echo PHASE... >{path}", flush=True)
    names = wait_for("further phases", lambda: path.exists() and path.read_text(), KEEP_SECONDS, 1).split()
    path.unlink()
    return names


def run_phases(s, names):
    phases, failed = PHASES, []
    while names:
        name, began = names.pop(0), time.monotonic()
        try:
            phases[name](s)
            print(f"{name}: passed ({time.monotonic() - began:.0f} s)", flush=True)
        except Exception:
            print(f"{name}: FAILED ({time.monotonic() - began:.0f} s)\n{traceback.format_exc()}", flush=True)
            print(s.report(), flush=True)
            failed.append(name)
            names = wait_for_phases(s) if os.environ.get("SWARM_KEEP") else []
            phases = runpy.run_path(__file__)["PHASES"]  # they may have been corrected meanwhile
    assert not failed, " ".join(failed)


def start_managers(c, laptop, images):
    """The proxies need active managers. The services' constraints keep the tasks off them."""
    for number in range(1, MANAGERS + 1):
        c.swarm("node", "update", "--availability", "active", f"node{number}")
    laptop.show(f"swarm https enable; swarm load -i {images}")


def case(machines):
    names, phases = selected("SWARM_PROJECTS", ("blog", "shop")), selected("SWARM_PHASES", PHASES)
    laptop = Laptop(machines)
    images, usr = application_images.without_usr(pathlib.Path(machines.folder, "images"))
    options = Options({"usr": str(usr)}, ("ext4",) * 3, "worker", restored=True, managers=MANAGERS, hardware=HARDWARE)
    with ThreadPoolExecutor(1) as pool:
        projects = pool.submit(make_projects, laptop)  # while the first VM boots
        with cluster(machines, options) as c:
            s = Sites(c, laptop, [p for p in projects.result() if p.name in names], "replicate" in phases)
            start_managers(c, laptop, images)
            try:
                run_phases(s, list(dict.fromkeys(["first_deploy", *phases])))
            finally:
                for writer in s.writers:
                    writer.stop.set()
