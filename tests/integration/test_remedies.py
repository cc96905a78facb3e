# SPDX-License-Identifier: Apache-2.0
"""Each test provokes a message about data, takes a command or a label from its text, obeys it and checks the data.

Every task appends the name of its node to /data/log, so that file shows which copy a task has.
machine/cases/replicated_scenarios.py has the remedies that need DRBD."""
import json
import pathlib
import shutil
import subprocess
import threading
from collections.abc import Iterator

import pytest

from helpers import snapshots
from helpers.cli import SWARM, swarm
from helpers.lab import Lab, make_lab, wait_for
from helpers.node_folders import lab_with_folders
from helpers.remedies import command, find, label, problem_text
from helpers.task_files import QUICK, inside, wait_content

ON_1, ON_2 = "node.hostname==node1", "node.hostname==node2"
SCRIPT = "echo $NODE >>/data/log; exec sleep 100000"
WAIT, LEAVE = "--label=swarm.lost-volume=wait", "--label=swarm.drain-volume=leave"


@pytest.fixture(scope="module")
def top(tmp_path_factory: pytest.TempPathFactory) -> pathlib.Path:
    return tmp_path_factory.mktemp("remedies")


@pytest.fixture(scope="module")
def cluster(top: pathlib.Path) -> Iterator[Lab]:
    with lab_with_folders("remedies", 2, top) as lab:
        yield lab


@pytest.fixture
def lab(cluster: Lab) -> Iterator[Lab]:
    yield cluster
    for service in cluster.api("GET", "/services"):
        cluster.api("DELETE", f"/services/{service['ID']}")
    for node in 1, 2:
        set_availability(cluster, node, "active")


@pytest.fixture
def folder(top: pathlib.Path) -> pathlib.Path:
    """A new path at which each node has its own empty directory."""
    name = f"folder{len(list((top / '1').iterdir()))}"
    for node in "1", "2":
        (top / node / name).mkdir()
    return top / "own" / name


# ---- messages ----

def problem(lab: Lab, kind: str) -> str:
    return wait_for(f"the problem {kind}", lambda: problem_text(lab.api("GET", "/problems"), kind), every=0.2)


def wait_resolved(lab: Lab, kind: str) -> None:
    wait_for(f"the end of {kind}", lambda: not problem_text(lab.api("GET", "/problems"), kind))


def why(lab: Lab, name: str, part: str) -> str:
    def text() -> str | None:
        said = " ".join(swarm(lab, "service", "why", name, check=False).stdout.split())
        return said if part in said else None
    return wait_for(f"{part!r} in the explanation", text, 60, every=0.2)


# ---- services ----

def set_availability(lab: Lab, node: int, availability: str) -> str:
    return swarm(lab, "node", "update", "--availability", availability, f"node{node}").stderr


def update(lab: Lab, name: str, *options: str) -> str:
    return swarm(lab, "service", "update", "--detach", *options, name).stderr


def wait_log(lab: Lab, name: str, *nodes: int) -> None:
    wait_content(lab, name, "/data/log", "".join(f"node{n}\n" for n in nodes))


def logs(lab: Lab, name: str, node: int = 1) -> list[str]:
    """Those of the running replicas, by slot."""
    tasks = sorted(lab.running(name, node), key=lambda t: t["Slot"])
    return [pathlib.Path(inside(t, "/data/log")).read_text() for t in tasks]


def wait_reported(lab: Lab, name: str, mounts: int = 1) -> None:
    def count() -> int:
        items = json.loads(swarm(lab, "status", "--format", "json", check=False).stdout)["Data"]["Items"]
        return sum(name in item["Services"] and item["Content"] == "data" for item in items)
    wait_for(f"the report of the data of {name}", lambda: count() >= mounts, every=0.2)


def wait_listed(lab: Lab, copy: str) -> None:
    wait_for(f"the report of {copy}", lambda: lab.api("GET", f"/nodes/volumes/locate?name={copy}")["Reported"])


def exclude_node2(lab: Lab, name: str, cause: str) -> str:
    return update(lab, name, "--constraint-add", ON_1) if cause == "constraint" else set_availability(lab, 2, "drain")


def create(lab: Lab, name: str, mount: str, *options: str, script: str = SCRIPT, node: int = 1) -> str:
    """An empty mount is an anonymous volume. Returns the warnings."""
    return swarm(lab, "service", "create", *QUICK, "--name", name, "--mount", f"{mount}target=/data", "--restart-delay",
                 "10ms", "-e", "NODE={{.Node.Hostname}}", *options, "busybox:1", "sh", "-c", script, node=node).stderr


def start_on_node2(lab: Lab, name: str, mount: str, *options: str, script: str = SCRIPT) -> str:
    """Like create(). Afterwards, the service has no constraint."""
    said = create(lab, name, mount, "--constraint", ON_2, *options, script=script)
    wait_log(lab, name, 2)
    if mount.startswith("source="):
        wait_listed(lab, f"node2/{name}")
    elif WAIT not in options:
        wait_reported(lab, name)
    assert update(lab, name, "--constraint-rm", ON_2) == ""
    return said


def bind(folder: pathlib.Path) -> str:
    return f"type=bind,source={folder},"


def deploy(lab: Lab, stack: str, services: dict[str, str], *options: str, name: str | None = None,
           constraint: str | None = None) -> str:
    """The values of services are the sources of /data, and name is the "name" of each volume."""
    file = {"services": {}, "volumes": {}}
    for service, source in services.items():
        file["services"][service] = {
            "image": "busybox:1", "command": ["sh", "-c", SCRIPT.replace("$", "$$")], "stop_grace_period": "0s",
            "environment": ["NODE={{.Node.Hostname}}"], "volumes": [f"{source}:/data"],
            "deploy": {"update_config": {"monitor": "1ms"},
                       "placement": {"constraints": [constraint] * bool(constraint)}}}
        if not source.startswith("/"):
            file["volumes"][source] = {"name": name} if name else {}
    return swarm(lab, "stack", "deploy", "--detach", "--resolve-image", "never", *options, "-c", "-", stack,
                 stdin=json.dumps(file)).stderr


def archive_log(lab: Lab, export: list[str]) -> bytes:
    return subprocess.run(["tar", "-xO", "--wildcards", "*log"], input=swarm(lab, *export, stdin=b"").stdout,
                          capture_output=True, check=True, timeout=30).stdout


def copy_volume(lab: Lab, source: str, target: str) -> None:
    swarm(lab, "volume", "import", target, stdin=swarm(lab, "volume", "export", source, stdin=b"").stdout)
    wait_listed(lab, target)


def remove_copy(lab: Lab, service: str, copy: str, node: int = 1) -> None:
    """Leaves the service stopped."""
    swarm(lab, "service", "stop", service, node=node)
    wait_for("the removal", lambda: swarm(lab, "volume", "rm", "--force", copy, node=node, check=False).returncode == 0)


# ---- new names ----

def test_name_of_a_renamed_volume_or_stack_continues_with_the_data(lab: Lab) -> None:
    deploy(lab, "shop", {"db": "old"}, constraint=ON_2)
    wait_log(lab, "shop_db", 2)
    wait_reported(lab, "shop_db")
    said = deploy(lab, "shop", {"db": "new"})
    wait_for("the new volume", lambda: any("shop_new" in str(t["Spec"]) for t in lab.running("shop_db")))
    deploy(lab, "shop", {"db": "new"}, name=find(r'"name: (\S+)"', said))
    wait_log(lab, "shop_db", 2, 2)

    swarm(lab, "stack", "rm", "shop")
    said = deploy(lab, "store", {"db": "old"})
    deploy(lab, "store", {"db": "old"}, name=find(r'"name: (\S+)"', said))
    wait_log(lab, "store_db", 2, 2, 2)
    assert deploy(lab, "staging", {"db": "old"}) == ""


def test_renamed_service_starts_with_the_data_after_either_remedy(lab: Lab) -> None:
    deploy(lab, "mail", {"a": "data"}, constraint=ON_2)
    wait_log(lab, "mail_a", 2)
    said = deploy(lab, "mail", {"b": "data"})
    deploy(lab, "mail", {"b": "data"}, find(r"deploy with (--\w+)", said))
    wait_log(lab, "mail_b", 2, 2)
    assert [s["Spec"]["Name"] for s in lab.api("GET", "/services")] == ["mail_b"]

    said = deploy(lab, "mail", {"c": "data"})
    assert command(said, "stack") == ["stack", "deploy"] and "To let both write there" in said
    assert deploy(lab, "mail", {"b": "data", "c": "data"}) == ""
    wait_log(lab, "mail_c", 2, 2, 2)


def test_constraint_brings_a_renamed_service_to_its_folder(lab: Lab, folder: pathlib.Path) -> None:
    deploy(lab, "wiki", {"a": str(folder)}, constraint=ON_2)
    wait_log(lab, "wiki_a", 2)
    wait_reported(lab, "wiki_a")
    said = deploy(lab, "wiki", {"b": str(folder)})
    deploy(lab, "wiki", {"b": str(folder)}, find(r"deploy with (--\w+)", said),
           constraint=find(r"the constraint (\S+)", said))
    wait_log(lab, "wiki_b", 2, 2)


# ---- anonymous volumes ----

def test_data_of_an_anonymous_volume_is_exported_or_given_up(lab: Lab) -> None:
    start_on_node2(lab, "cache", "")
    said = update(lab, "cache", "--constraint-add", ON_1)
    wait_log(lab, "cache", 1)
    assert archive_log(lab, command(said, "volume export")) == b"node2\n"

    wait_reported(lab, "cache", 2)
    scaled = swarm(lab, "service", "scale", "--detach", "cache=0").stderr
    assert command(said, "volume export")[-1].partition("/")[2][:12] in swarm(
        lab, *command(scaled, "status"), check=False).stdout
    assert label(scaled, "disposable") == label(said, "disposable") and "may be lost" in said
    update(lab, "cache", label(said, "disposable"))
    wait_resolved(lab, "volume-anonymous")
    assert swarm(lab, "service", "rm", "cache").stderr == ""


def test_data_of_an_anonymous_volume_is_copied_to_a_named_one(lab: Lab) -> None:
    start_on_node2(lab, "keys", "")
    said = problem(lab, "volume-anonymous")
    mount = find(r'mount "(source=[^"]+)"', said)
    names = {"NODE": "node2", "NAME": find(r"node2/(\w{64})", said), "NEW": find(r"source=([^,]+)", mount)}
    pipeline = command(said, "volume export NODE", **names)
    bar = pipeline.index("|")
    swarm(lab, "service", "stop", "keys")
    swarm(lab, *pipeline[bar + 2:], stdin=swarm(lab, *pipeline[:bar], stdin=b"").stdout)
    update(lab, "keys", "--mount-add", mount)
    swarm(lab, "service", "start", "--detach", "keys")
    wait_log(lab, "keys", 2, 2)
    swarm(lab, *command(said, "volume rm", **names))
    wait_resolved(lab, "volume-anonymous")


# ---- folders ----

@pytest.mark.parametrize("cause", ["constraint", "drain"])
def test_task_returns_to_the_folder_that_it_has_left(lab: Lab, folder: pathlib.Path, cause: str) -> None:
    start_on_node2(lab, cause, bind(folder))
    said = exclude_node2(lab, cause, cause)
    wait_log(lab, cause, 1)
    assert command(problem(lab, "volume-diverged"), "volume use") == command(said, "volume use")
    assert "undo this change" in said
    update(lab, cause, "--constraint-rm", ON_1)
    set_availability(lab, 2, "active")
    swarm(lab, *command(said, "volume use"))
    wait_log(lab, cause, 2, 2)
    wait_resolved(lab, "volume-diverged")


def test_folder_that_is_declared_disposable_is_left_but_not_deleted(lab: Lab, top: pathlib.Path,
                                                                    folder: pathlib.Path) -> None:
    start_on_node2(lab, "logs", bind(folder))
    said = set_availability(lab, 2, "drain")
    assert label(problem(lab, "volume-diverged"), "disposable") == label(said, "disposable")
    update(lab, "logs", label(said, "disposable"))
    wait_resolved(lab, "volume-diverged")
    wait_log(lab, "logs", 1)
    assert (top / "2" / folder.name / "log").read_text() == "node2\n"


@pytest.mark.parametrize("cause", ["constraint", "drain", "move"])
def test_awaited_folder_is_copied_to_another_node(lab: Lab, top: pathlib.Path, folder: pathlib.Path,
                                                  cause: str) -> None:
    name = f"db-{cause}"
    start_on_node2(lab, name, bind(folder), WAIT, *["--mount", f"source={name},target=/other"] * (cause == "move"))
    if cause == "move":
        wait_listed(lab, f"node2/{name}")
        said = swarm(lab, "volume", "move", name, "node1", fails=True).stderr
    else:
        said = exclude_node2(lab, name, cause)
    swarm(lab, "service", "stop", name)
    shutil.copytree(top / "2" / folder.name, top / "1" / folder.name, dirs_exist_ok=True)
    swarm(lab, *command(said, "volume use", NODE="node1", PATH=str(folder)[1:]))
    if cause == "move":
        swarm(lab, "volume", "move", name, "node1")
    swarm(lab, "service", "start", "--detach", name)
    wait_log(lab, name, 2, 1)


def test_volume_with_options_gets_them_in_its_mount_or_is_declared_shared(lab: Lab, folder: pathlib.Path,
                                                                          tmp_path: pathlib.Path) -> None:
    """Both nodes see the same files in tmp_path, as on network storage."""
    said = {}
    for name, device in ("own", folder), ("common", tmp_path):
        for node in 1, 2:
            swarm(lab, "volume", "create", "-o", "type=none", "-o", "o=bind", "-o", f"device={device}", name, node=node)
        said[name] = start_on_node2(lab, name, f"source={name},", WAIT)
    wait_reported(lab, "own")
    assert "give the mount the same options" in said["own"]
    update(lab, "own", "--mount-add",
           f"source=own,target=/data,volume-opt=type=none,volume-opt=o=bind,volume-opt=device={folder}")
    wait_log(lab, "own", 2, 2)
    update(lab, "common", label(said["common"].partition("if it is network storage")[2], "shared"))
    assert "common" not in set_availability(lab, 2, "drain")
    wait_log(lab, "common", 2, 1)
    wait_log(lab, "own", 2, 2)


@pytest.mark.slow
def test_disposable_volume_with_options_is_left_without_a_warning(lab: Lab, top: pathlib.Path,
                                                                  folder: pathlib.Path) -> None:
    for node in 1, 2:
        swarm(lab, "volume", "create", "-o", "type=none", "-o", "o=bind", "-o", f"device={folder}", "spool", node=node)
    start_on_node2(lab, "spool", "source=spool,")
    wait_reported(lab, "spool")
    said = set_availability(lab, 2, "drain")
    assert "may start elsewhere without it; if that data may be lost" in said
    wait_log(lab, "spool", 1)
    update(lab, "spool", label(said, "disposable"))
    set_availability(lab, 2, "active")
    assert "spool" not in set_availability(lab, 1, "drain")
    wait_log(lab, "spool", 2, 2)
    assert (top / "1" / folder.name / "log").read_text() == "node1\n"


# ---- drains and constraints ----

def test_task_that_has_left_its_volume_returns_or_keeps_the_new_copy(lab: Lab) -> None:
    for name in "back", "ahead":
        start_on_node2(lab, name, f"source={name},", LEAVE)
    said = set_availability(lab, 2, "drain")
    for name in "back", "ahead":
        wait_log(lab, name, 1)
    set_availability(lab, 2, "active")
    swarm(lab, *command(said, "volume use")[:2], "node2/back")
    wait_log(lab, "back", 2, 2)
    swarm(lab, *command(why(lab, "ahead", "to keep the present copy").partition("to keep")[2], "volume use"))
    wait_resolved(lab, "volume-diverged")
    wait_log(lab, "ahead", 1)

    # Now node1 has an outdated copy, which is in the way.
    update(lab, "back", label(said, "move"))
    said = set_availability(lab, 2, "drain")
    assert "if you do not need its data" in said
    swarm(lab, *command(said, "volume rm"))
    wait_log(lab, "back", 2, 2, 1)


def test_waiting_task_gets_its_volume_by_a_move_or_a_label(lab: Lab) -> None:
    for name in "excluded", "moved", "labelled":
        start_on_node2(lab, name, f"source={name},", WAIT, LEAVE)
    swarm(lab, *command(update(lab, "excluded", "--constraint-add", ON_1), "volume move"), "excluded", "node1")
    said = set_availability(lab, 2, "drain")
    assert command(why(lab, "moved", "waiting for volume"), "volume move") == command(said, "volume move")
    swarm(lab, *command(said, "volume move"), "moved", "node1")
    assert label(lab.api("GET", "/nodes/node2")["Status"]["DrainWarning"], "move") == label(said, "move")
    update(lab, "labelled", label(said, "move"))
    for name in "excluded", "moved", "labelled":  # each may have run on node2 once more until its move
        wait_for(f"{name} on node1", lambda: [t for t in lab.running(name) if lab.number_of(t["NodeID"]) == 1])
        assert archive_log(lab, ["volume", "export", f"node1/{name}"]).startswith(b"node2\n")


def test_blocked_move_goes_on_without_the_folder_or_is_given_up(lab: Lab, top: pathlib.Path,
                                                                folder: pathlib.Path) -> None:
    for name in "whole", "empty":
        start_on_node2(lab, name, f"source={name},", "--mount", f"{bind(folder)}target=/files",
                       script=f"echo {name} >/files/{name}; {SCRIPT}")
        wait_reported(lab, name, 2)
    said = set_availability(lab, 2, "drain")
    assert "to give that data up" in said and "elsewhere" not in said and "=shared" not in said
    update(lab, "whole", label(said, "disposable"))
    wait_log(lab, "whole", 2, 1)
    wait_log(lab, "empty", 2)
    said = problem(lab, "drain-blocked")
    assert "without" in said
    update(lab, "empty", label(said, "leave"))
    wait_log(lab, "empty", 1)
    assert archive_log(lab, ["volume", "export", "node2/empty"]) == b"node2\n"
    assert (top / "2" / folder.name / "whole").exists()


def test_task_whose_move_is_blocked_starts_empty_with_two_labels(lab: Lab) -> None:
    start_on_node2(lab, "stuck", "source=stuck,", WAIT)
    set_availability(lab, 1, "pause")
    update(lab, "stuck", "--constraint-add", ON_1)
    said = why(lab, "stuck", "without the data, and no longer wait for it in an outage")
    update(lab, "stuck", label(said, "leave"), label(said, "new"))
    set_availability(lab, 1, "active")
    wait_log(lab, "stuck", 1)
    assert archive_log(lab, ["volume", "export", "node2/stuck"]) == b"node2\n"


@pytest.mark.slow
def test_volumes_on_two_nodes_are_brought_together(lab: Lab) -> None:
    start_on_node2(lab, "table", "source=table,", WAIT)
    update(lab, "table", "--mount-add", "source=index,target=/data", "--constraint-add", ON_1)
    wait_log(lab, "table", 1)
    wait_listed(lab, "node1/index")
    update(lab, "table", "--mount-add", "source=table,target=/table", "--constraint-rm", ON_1)
    said = why(lab, "table", "lacks the task's other volumes")
    volume = find(r"waiting for volume (\w+)", said)
    target = 1 if volume == "table" else 2
    swarm(lab, *command(said, "volume move"), volume, f"node{target}")
    wait_log(lab, "table", 1, target)
    wait_content(lab, "table", "/table/log", "node2\n")


# ---- several copies ----

def diverge(lab: Lab, name: str) -> str:
    """The service runs on node1, and has left its data on node2. Returns the warning."""
    start_on_node2(lab, name, f"source={name},", LEAVE)
    said = update(lab, name, "--constraint-add", ON_1)
    wait_log(lab, name, 1)
    wait_listed(lab, f"node1/{name}")
    update(lab, name, "--constraint-rm", ON_1)
    return said


def test_move_onto_a_diverged_copy_returns_to_that_instead(lab: Lab) -> None:
    warning = diverge(lab, "both")
    use = command(swarm(lab, "volume", "move", "both", "node2", fails=True).stderr, "volume use")
    assert use[:2] == command(warning, "volume use")
    swarm(lab, *use)
    wait_log(lab, "both", 2, 2)
    assert archive_log(lab, ["volume", "export", "node1/both"]) == b"node1\n"


def test_task_whose_copy_was_removed_starts_with_the_outdated_one_or_empty(lab: Lab) -> None:
    for name, remedy, nodes in ("older", "volume use", (2, 2)), ("afresh", "volume rm", (2,)):
        diverge(lab, name)
        swarm(lab, "volume", "use", f"node1/{name}")
        remove_copy(lab, name, f"node1/{name}")
        set_availability(lab, 1, "pause")
        swarm(lab, "service", "start", "--detach", name)
        swarm(lab, *command(why(lab, name, "has only an outdated copy"), remedy)[:2], f"node2/{name}")
        wait_log(lab, name, *nodes)
        set_availability(lab, 1, "active")


def test_drained_replica_joins_the_copy_of_another(lab: Lab) -> None:
    start_on_node2(lab, "pair", "source=pair,")
    swarm(lab, "service", "scale", "--detach", "pair=2")
    wait_for("a replica on each node", lambda: len({t["NodeID"] for t in lab.running("pair")}) == 2)
    wait_listed(lab, "node1/pair")
    said = set_availability(lab, 2, "drain")
    assert "let both write to that" in said
    swarm(lab, *command(said, "volume use"))
    wait_content(lab, "pair", "/data/log", "node1\nnode1\n", "node1\nnode1\n")
    assert archive_log(lab, ["volume", "export", "node2/pair"]) == b"node2\n"


@pytest.mark.slow
@pytest.mark.parametrize("name", ["returns", "separate", "leads"])
def test_service_that_has_left_a_shared_volume_chooses_with_from(lab: Lab, name: str) -> None:
    other = f"{name}-other"
    start_on_node2(lab, name, f"source={name},", LEAVE)
    create(lab, other, f"source={name},")
    wait_log(lab, other, 2, 2)
    update(lab, name, "--constraint-add", ON_1)
    wait_log(lab, name, 1)
    wait_listed(lab, f"node1/{name}")
    update(lab, name, "--constraint-rm", ON_1)
    switch, _, keep = why(lab, name, "to switch to that copy, run").partition("meant to have separate copies")
    if name == "returns":
        said = swarm(lab, *command(switch, "volume use --from")).output
        wait_log(lab, name, 2, 2, 2)
        outdated = find(r"(\S+) is outdated", said)
        wait_for("the removal", lambda: swarm(lab, *command(said, "volume rm"), outdated, check=False).returncode == 0)
        wait_log(lab, other, 2, 2, 2)
    elif name == "separate":
        swarm(lab, *command(keep, "volume use --from"))
        update(lab, other, "--force")
        wait_log(lab, other, 2, 2, 2)
        wait_log(lab, name, 1)
    else:
        said = swarm(lab, "volume", "use", f"node1/{name}").output
        swarm(lab, "volume", "use", *find(r"to switch them too, add (--from \w+)", said).split(), f"node1/{name}")
        wait_log(lab, other, 1, 1)
        assert archive_log(lab, ["volume", "export", f"node2/{name}"]) == b"node2\nnode2\n"
    wait_resolved(lab, "volume-diverged")


# ---- a copy that was deleted ----

@pytest.fixture
def backups(lab: Lab, tmp_path: pathlib.Path) -> Iterator[None]:
    snapshots.schedule(lab, snapshots.quick_repository(tmp_path / "repository"))
    yield
    swarm(lab, "snapshot", "schedule", "--rm")


@pytest.mark.slow
def test_deleted_volume_is_imported_created_chosen_or_restored(lab: Lab, backups: None) -> None:
    names, said = ("imported", "created", "chosen", "restored"), {}
    for name in names:
        start_on_node2(lab, name, f"source={name},", WAIT)
    snapshots.create(lab)
    copy_volume(lab, "node2/imported", "node1/export")
    for name in names:
        remove_copy(lab, name, f"node2/{name}")
        swarm(lab, "service", "start", "--detach", name)
        said[name] = why(lab, name, "import the volume there, create it to start empty")
    there = int(find(r"on node(\d), which no longer has it", said["imported"]))
    copy_volume(lab, "node1/export", f"node{there}/imported")
    wait_log(lab, "imported", 2, 2)
    swarm(lab, "volume", "create", "created", node=there)
    wait_log(lab, "created", 2)
    copy_volume(lab, "node1/export", "node1/chosen")
    swarm(lab, *command(said["chosen"], "volume use"), "node1/chosen")
    wait_log(lab, "chosen", 2, 1)
    swarm(lab, *command(said["restored"], "volume restore"))
    wait_log(lab, "restored", 2, 2)


# ---- a node that is down ----

def test_task_of_a_lost_node_continues_with_an_export_or_without_data(lab: Lab, tmp_path: pathlib.Path) -> None:
    for name in "saved", "unsaved":
        start_on_node2(lab, name, f"source={name},")
    swarm(lab, *command(" ".join(swarm(lab, "status", check=False).stdout.split()), "update --lost-volume"))
    swarm(lab, "volume", "export", "-o", tmp_path / "saved.tar", "saved")
    lab.run("kill", 2, "all")
    said = why(lab, "saved", "from an export")
    assert "(swarm.lost-volume=wait)" in said
    swarm(lab, *command(said, "volume import", FILE=tmp_path / "saved.tar", NODE="node1"))
    wait_log(lab, "saved", 2, 1)

    said = why(lab, "unsaved", "without its data, run")
    swarm(lab, *command(said, "service update"), "--detach")
    wait_log(lab, "unsaved", 1)
    lab.run("start", 2)
    wait_for("node2", lambda: lab.api("GET", "/nodes/node2")["Status"]["State"] == "ready")
    swarm(lab, *command(why(lab, "unsaved", "to switch to that copy, run"), "volume use"))
    wait_log(lab, "unsaved", 2, 2)


@pytest.mark.slow
def test_task_of_a_lost_node_continues_with_a_backup_or_another_copy(lab: Lab, backups: None, top: pathlib.Path,
                                                                     folder: pathlib.Path) -> None:
    for name in "backed", "copied", "drained":
        start_on_node2(lab, name, f"source={name},", WAIT)
    start_on_node2(lab, "files", bind(folder), WAIT)
    snapshots.create(lab)
    copy_volume(lab, "node2/copied", "node1/spare")
    lab.run("kill", 2, "all")
    try:
        swarm(lab, *command(why(lab, "backed", "from a scheduled backup"), "volume restore"))
        wait_log(lab, "backed", 2, 1)

        copy_volume(lab, "node1/spare", "node1/copied")
        swarm(lab, *command(why(lab, "copied", "another node now has a copy"), "volume use node"))
        wait_log(lab, "copied", 2, 1)

        said = why(lab, "files", "to run the task elsewhere, stop the service, copy folder")
        swarm(lab, "service", "stop", "--detach", "files")
        shutil.copytree(top / "2" / folder.name, top / "1" / folder.name, dirs_exist_ok=True)
        swarm(lab, *command(said, "volume use", NODE="node1"))
        swarm(lab, "service", "start", "--detach", "files")
        wait_log(lab, "files", 2, 1)

        swarm(lab, "snapshot", "create", check=False)
        failing = problem(lab, "backup-failing")

        set_availability(lab, 2, "drain")
        update(lab, "drained", label(why(lab, "drained", "to start without the data, set"), "new"))
        wait_log(lab, "drained", 1)
    finally:
        lab.run("start", 2)
        wait_for("node2", lambda: lab.api("GET", "/nodes/node2")["Status"]["State"] == "ready")
    swarm(lab, *command(failing, "snapshot create"))
    wait_resolved(lab, "backup-failing")
    swarm(lab, "volume", "restore", "--name", "former", "node2/drained")
    assert archive_log(lab, ["volume", "export", "node2/former"]) == b"node2\n"
    wait_log(lab, "backed", 2, 1)


@pytest.mark.slow
def test_restore_for_a_lost_replica_leaves_the_other_one_alone(tmp_path: pathlib.Path) -> None:
    lab = make_lab("remshard", 3, managers=1)
    try:
        set_availability(lab, 3, "pause")
        start_on_node2(lab, "shard", "source=shard,", WAIT)
        swarm(lab, "service", "scale", "--detach", "shard=2")
        wait_for("both replicas", lambda: logs(lab, "shard") == ["node2\n", "node1\n"])
        wait_listed(lab, "node1/shard")
        set_availability(lab, 3, "active")
        snapshots.schedule(lab, snapshots.quick_repository(tmp_path / "repository"))
        snapshots.create(lab)
        lab.run("kill", 2, "all")
        said = why(lab, "shard", "from a scheduled backup")
        swarm(lab, "snapshot", "create", check=False)  # it is partial
        log = pathlib.Path(lab.api("GET", "/volumes/shard")["Mountpoint"], "log")
        log.write_text("later\n")
        swarm(lab, *command(said, "volume restore"), timeout=60)
        assert log.read_text() == "later\n"
        wait_for("each replica with its data", lambda: logs(lab, "shard") == ["node2\nnode3\n", "later\n"])
    finally:
        lab.down()


# ---- after a restore of the cluster ----

@pytest.mark.slow
def test_task_that_the_restored_state_lacks_starts_empty_or_with_another_copy(tmp_path: pathlib.Path) -> None:
    lab, names = make_lab("remstate", 2, managers=1), ("empty", "other")
    try:
        (tmp_path / "key").write_text(swarm(lab, "backup", tmp_path / "state").stdout)
        for name in names:
            start_on_node2(lab, name, f"source={name},", WAIT)
        copy_volume(lab, "node2/other", "node1/other")
        lab.run("kill", 2, "all")
        swarm(lab, "leave", "--force")
        swarm(lab, "restore", "--key-file", tmp_path / "key", tmp_path / "state")
        for name in names:
            create(lab, name, f"source={name},", WAIT)
        swarm(lab, *command(why(lab, "empty", "to start empty, run"), "volume create"), "empty")
        wait_log(lab, "empty", 1)
        swarm(lab, *command(why(lab, "other", "to start with another copy, run"), 'volume use(?=")'), "node1/other")
        wait_log(lab, "other", 2, 1)

        lab.run("start", 2)
        swarm(lab, *command(why(lab, "empty", "to switch to that copy, run"), "volume use"))
        wait_log(lab, "empty", 2, 2)
        wait_log(lab, "other", 2, 1)
    finally:
        lab.down()


@pytest.mark.slow
def test_interrupted_restore_is_repeated_and_replicas_mount_their_anonymous_volumes(tmp_path: pathlib.Path) -> None:
    """The cluster of node2 is restored on node1."""
    def stall_after_first_volume(*_: object) -> None:
        if not stalled.is_set() and lab.api("GET", "/volumes")["Volumes"]:
            stalled.set()
            killed.wait(60)

    lab, key, stalled, killed = Lab("remagain"), tmp_path / "key", threading.Event(), threading.Event()
    try:
        lab.up(2, join=False)
        swarm(lab, "init", "--advertise-addr", lab.ip(2), node=2)
        lab.images("busybox", node=2)
        create(lab, "named", "source=named,", node=2)
        create(lab, "slots", "", "--replicas=2", "-e", "SLOT={{.Task.Slot}}", node=2,
               script=SCRIPT.replace("$NODE", "$SLOT"))
        wait_for("the logs", lambda: logs(lab, "named", 2) + logs(lab, "slots", 2) == ["node2\n", "1\n", "2\n"])
        with snapshots.RestServer(lab, snapshots.quick_repository(tmp_path / "repository")) as server:
            key.write_text(snapshots.schedule(lab, server.url, node=2))
            snapshots.create(lab, 2)
            lab.run("kill", 2, "all")
            server.intercept = stall_after_first_volume
            with subprocess.Popen([SWARM, "-H", f"unix://{lab.sock(1)}", "snapshot", "restore", "--key-file", key],
                                  stdin=subprocess.DEVNULL) as client:
                stalled.wait(60)
                client.kill()
            killed.set()
            repeat = command(problem(lab, "restore-held"), "snapshot restore")
            assert command(swarm(lab, "snapshot", "release", fails=True).stderr, "snapshot") == repeat
            swarm(lab, *repeat, "--key-file", key)
        wait_log(lab, "named", 2, 1)
        swarm(lab, *command(why(lab, "slots", "{{.Task.Slot}}"), "service update --mount-add"), "--detach")
        wait_for("each replica with its data", lambda: logs(lab, "slots") == ["1\n1\n", "2\n2\n"])
    finally:
        lab.down()


@pytest.mark.slow
def test_held_tasks_of_a_cluster_on_new_machines_get_their_data(tmp_path: pathlib.Path) -> None:
    """The cluster of nodes 3 and 4 is restored on node1, which node2 joins later."""
    def join(node: int, manager: int) -> None:
        token = lab.api("GET", "/swarm", node=manager)["JoinTokens"]["Worker"]
        swarm(lab, "join", "--token", token, lab.ip(manager), node=node)

    lab = Lab("remdrill")
    try:
        lab.up(4, join=False)
        swarm(lab, "init", "--advertise-addr", lab.ip(3), node=3)
        join(4, 3)
        lab.images("busybox", node=3)
        (tmp_path / "nas").mkdir()
        create(lab, "shard", "source=shard,", "--replicas", "2", node=3)
        for name, options in (("gone", ""),
                              ("nas", f"volume-opt=type=none,volume-opt=o=bind,volume-opt=device={tmp_path}/nas,")):
            create(lab, name, f"source={name},{options}", "--constraint", "node.hostname==node3",
                   "--label=swarm.backup=off" if options else WAIT, node=3)
            wait_for(f"the log of {name}", lambda: logs(lab, name, 3) == ["node3\n"])
        wait_for("both replicas", lambda: sorted(logs(lab, "shard", 3)) == ["node3\n", "node4\n"])
        first, second = logs(lab, "shard", 3)
        (tmp_path / "key").write_text(snapshots.schedule(lab, snapshots.quick_repository(tmp_path / "all"), node=3))
        snapshots.create(lab, 3)
        remove_copy(lab, "gone", "node3/gone", node=3)
        swarm(lab, "service", "start", "--detach", "gone", node=3)
        swarm(lab, "snapshot", "create", node=3, check=False)
        for node in 3, 4:
            lab.run("kill", node, "all")
        swarm(lab, "snapshot", "restore", "--key-file", tmp_path / "key")

        swarm(lab, *command(why(lab, "nas", "snapshot release"), "snapshot release"))
        wait_log(lab, "nas", 3, 1)
        swarm(lab, *command(problem(lab, "restore-held"), "snapshot release"))
        swarm(lab, *command(why(lab, "gone", "may find it in an earlier one"), "volume restore"), "gone")
        displaced = find(r"was restored as ([\w-]+)", why(lab, "shard", "was restored as"))
        swarm(lab, *command(problem(lab, "restore-held"), "snapshot release missing-data"))
        wait_log(lab, "gone", 3, 1)

        said = why(lab, "shard", "import or create the volume on a further node")
        assert "lost-volume=new" not in said  # it has no effect on a restored volume
        join(2, 1)
        copy_volume(lab, f"node1/{displaced}", "node2/shard")
        swarm(lab, *command(said, "volume use"), "node2/shard")
        wait_for("each replica with its data", lambda: logs(lab, "shard") == [first + "node1\n", second + "node2\n"])
    finally:
        lab.down()
