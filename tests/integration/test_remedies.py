# SPDX-License-Identifier: Apache-2.0
"""Each test provokes a message about data, takes a command or a label from its text, obeys it and checks the data.

Every task appends the name of its node to /data/log, so that file shows which copy a task has.
machine/cases/replicated_remedies.py has the remedies that need DRBD."""
import json
import pathlib
import re
import shutil
import subprocess
import threading
from collections.abc import Iterator

import pytest

from helpers import snapshots
from helpers.cli import SWARM, swarm
from helpers.lab import Lab, make_lab, wait_for
from helpers.node_folders import lab_with_folders
from helpers.remedies import command, find, label, obey, problem_text
from helpers.task_files import QUICK, inside, wait_content

ON_1, ON_2 = "node.hostname==node1", "node.hostname==node2"
SCRIPT = "echo $NODE >>/data/log; exec sleep 100000"
SLOT_AS_NODE = "--env=NODE={{.Task.Slot}}"
WAIT, LEAVE = "--label=swarm.lost-volume=wait", "--label=swarm.drain-volume=leave"
LIMITED = "--label=swarm.lost-volume=10m"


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

def problem(lab: Lab, kind: str, part: str = "") -> str:
    def text() -> str | None:
        said = problem_text(lab.api("GET", "/problems"), kind)
        return said if part in said else None
    return wait_for(f"{part!r} in the problem {kind}", text, 60, every=0.2)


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
    """An empty mount has no source. Returns the warnings."""
    return swarm(lab, "service", "create", *QUICK, "--name", name, "--mount", f"{mount}target=/data", "--restart-delay",
                 "10ms", "-e", "NODE={{.Node.Hostname}}", *options, "busybox:1", "sh", "-c", script, node=node).stderr


def start_on_node2(lab: Lab, name: str, mount: str, *options: str, script: str = SCRIPT) -> str:
    """Like create(). Afterwards, the service has no constraint."""
    said = create(lab, name, mount, "--constraint", ON_2, *options, script=script)
    wait_log(lab, name, 2)
    if mount.startswith("source="):
        wait_listed(lab, f"node2/{name}")
    else:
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
    # Stacks from one directory are one project, and a new one would be asked about the data of each removed one.
    directory = pathlib.Path(lab.sock(1)).parents[2] / "projects" / stack
    directory.mkdir(parents=True, exist_ok=True)
    return swarm(lab, "stack", "deploy", "--detach", "--resolve-image", "never", *options, "-c", "-", stack,
                 stdin=json.dumps(file), cwd=directory).stderr


def archive_log(lab: Lab, export: list[str]) -> bytes:
    return subprocess.run(["tar", "-xO", "--wildcards", "*log"], input=swarm(lab, *export, stdin=b"").stdout,
                          capture_output=True, check=True, timeout=30).stdout


def copy_volume(lab: Lab, source: str, target: str, *options: str) -> None:
    swarm(lab, "volume", "import", *options, target, stdin=swarm(lab, "volume", "export", source, stdin=b"").stdout)
    wait_listed(lab, target)


def wait_moved(lab: Lab, name: str) -> None:
    """From node2, where the service may have run once more until its move."""
    wait_for(f"{name} with its data", lambda: re.fullmatch("(node2\n)+node1\n", "".join(logs(lab, name))), 60)


def start_node(lab: Lab, node: int) -> None:
    lab.run("start", node)
    wait_for(f"node{node}", lambda: lab.api("GET", f"/nodes/node{node}")["Status"]["State"] == "ready")


def join_again(lab: Lab, node: int) -> None:
    """Starts a machine whose node was removed while it was down."""
    lab.run("start", node)
    swarm(lab, "leave", "--force", node=node, check=False)
    swarm(lab, "join", "--token", lab.api("GET", "/swarm")["JoinTokens"]["Worker"], lab.ip(1), node=node)


def directory_of(lab: Lab, node: int, volume: str) -> pathlib.Path:
    return pathlib.Path(lab.api("GET", f"/volumes/{volume}", node=node)["Mountpoint"])


def remove_copy(lab: Lab, service: str, copy: str, node: int = 1) -> None:
    """Leaves the service stopped."""
    swarm(lab, "service", "stop", service, node=node)
    wait_for("the removal", lambda: swarm(lab, "volume", "rm", "--force", copy, node=node, check=False).returncode == 0)


# ---- new names ----

def test_name_of_a_renamed_volume_or_stack_continues_with_the_data(lab: Lab) -> None:
    """test_data_check.py runs the commands of the refusals."""
    deploy(lab, "shop", {"db": "old"}, constraint=ON_2)
    wait_log(lab, "shop_db", 2)
    wait_reported(lab, "shop_db")
    deploy(lab, "shop", {"db": "new"}, name="shop_old")
    swarm(lab, "service", "stop", "shop_db")
    log = (directory_of(lab, 2, "shop_old") / "log").read_text()
    swarm(lab, "stack", "rm", "shop")
    deploy(lab, "store", {"db": "old"}, name="shop_old")
    wait_content(lab, "store_db", "/data/log", log + "node2\n")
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


def test_renamed_service_starts_with_its_folder(lab: Lab, folder: pathlib.Path) -> None:
    deploy(lab, "wiki", {"a": str(folder)}, constraint=ON_2)
    wait_log(lab, "wiki_a", 2)
    wait_reported(lab, "wiki_a")
    said = deploy(lab, "wiki", {"b": str(folder)})
    deploy(lab, "wiki", {"b": str(folder)}, find(r"deploy with (--\w+)", said))
    wait_log(lab, "wiki_b", 2, 2)


@pytest.mark.slow
def test_replicas_continue_with_copies_of_their_former_volumes(lab: Lab) -> None:
    create(lab, "parts", "source=part-{{.Task.Slot}},", "--replicas=2", SLOT_AS_NODE)
    wait_for("the logs", lambda: logs(lab, "parts") == ["1\n", "2\n"])
    wait_reported(lab, "parts", 2)
    said = swarm(lab, "service", "update", "--mount-add", "source=piece-{{.Task.Slot}},target=/data", "parts",
                 fails=True).stderr
    obey(lab, said, "continue")
    wait_for("each replica with its data", lambda: logs(lab, "parts") == ["1\n1\n", "2\n2\n"])


# ---- several writers ----

@pytest.mark.slow
def test_second_writer_gets_a_read_only_mount_or_a_new_volume(lab: Lab) -> None:
    start_on_node2(lab, "owner", "source=owner,")
    for name, mount in ("reader", "source=owner,readonly"), ("writer", "source=writer"):
        said = create(lab, name, "source=owner,", "--replicas=0", "--constraint", ON_2)
        service = find(r"mount it read-only in (\w+), or give that service a new, empty one", said)
        assert update(lab, service, "--mount-add", f"{mount},target=/data", "--replicas=1").count("both write") == 0
        wait_log(lab, name, 2)
    wait_log(lab, "owner", 2)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["ordered", "exclusive"])
def test_tasks_of_an_update_no_longer_write_at_the_same_time(lab: Lab, name: str) -> None:
    start_on_node2(lab, name, f"source={name},", "--stop-grace-period=60s",
                   script="trap 'echo end >>/data/log; exit' TERM; echo $NODE >>/data/log; sleep 100000 & wait")
    said = swarm(lab, "service", "update", "--detach", "--update-order=start-first", name, fails=True).stderr
    update(lab, name, "--force", *(["--update-order=start-first", "--label-add=swarm.exclusive=true"]
                                   if name == "exclusive"
                                   else ["--update-order=" + find(r"set the order to (\S+)\.", said)]))
    wait_content(lab, name, "/data/log", "node2\nend\nnode2\n")


# ---- folders ----

def test_folder_that_is_declared_disposable_is_left_but_not_deleted(lab: Lab, top: pathlib.Path,
                                                                    folder: pathlib.Path) -> None:
    start_on_node2(lab, "logs", bind(folder))
    wait_reported(lab, "logs")
    said = set_availability(lab, 2, "drain")
    assert label(problem(lab, "drain-blocked"), "disposable") == label(said, "disposable")
    update(lab, "logs", label(said, "disposable"))
    wait_resolved(lab, "drain-blocked")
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
        exclude_node2(lab, name, cause)
        said = problem(lab, "drain-blocked", str(folder))
    swarm(lab, "service", "stop", name)
    shutil.copytree(top / "2" / folder.name, top / "1" / folder.name, dirs_exist_ok=True)
    swarm(lab, *command(said, "volume use", NODE="node1", PATH=str(folder)[1:]))
    if cause == "move":
        swarm(lab, "volume", "move", name, "node1")
    swarm(lab, "service", "start", "--detach", name)
    wait_log(lab, name, 2, 1)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["with-folder", "without-folder", "at-folder"])
def test_pending_task_whose_folder_is_excluded_gets_a_copy_starts_empty_or_returns(
        lab: Lab, top: pathlib.Path, folder: pathlib.Path, name: str) -> None:
    """Unless node2 is paused, the task starts there in spite of the constraint."""
    start_on_node2(lab, name, bind(folder), WAIT)
    set_availability(lab, 2, "pause")
    swarm(lab, "service", "stop", name)
    update(lab, name, "--constraint-add", ON_1)
    swarm(lab, "service", "start", "--detach", name)
    steps = f"folder {folder} cannot be moved: stop the service, copy it to another node"
    said = why(lab, name, steps).partition(steps)[2]
    if name == "with-folder":
        swarm(lab, "service", "stop", name)
        shutil.copytree(top / "2" / folder.name, top / "1" / folder.name, dirs_exist_ok=True)
        swarm(lab, *command(said, "volume use", NODE="node1"))
        swarm(lab, "service", find(r"and (\w+) the service\. Remove", said), "--detach", name)
        wait_log(lab, name, 2, 1)
    elif name == "without-folder":
        update(lab, name, label(said, "leave"), label(said, "new"))
        wait_log(lab, name, 1)
        assert (top / "2" / folder.name / "log").read_text() == "node2\n"
    else:
        assert "or change the constraints" in said
        update(lab, name, "--constraint-rm", ON_1)
        set_availability(lab, 2, "active")
        wait_log(lab, name, 2, 2)


def bind_volume(lab: Lab, name: str, folder: pathlib.Path, node: int) -> None:
    swarm(lab, "volume", "create", "-o", "type=none", "-o", "o=bind", "-o", f"device={folder}", name, node=node)
    wait_listed(lab, f"node{node}/{name}")


def test_volume_that_was_created_with_bind_is_a_folder(lab: Lab, top: pathlib.Path, folder: pathlib.Path) -> None:
    bind_volume(lab, "own", folder, 2)
    assert create(lab, "own", "source=own,") == ""
    wait_log(lab, "own", 2)
    wait_reported(lab, "own")
    for words in ("move", "own", "node1"), ("use", "node2/own"), ("export", "-o", top / "own.tar", "own"):
        assert str(folder) in swarm(lab, "volume", *words, fails=True).stderr
    assert "its tasks stay there" in set_availability(lab, 2, "drain")
    said = problem(lab, "drain-blocked")
    wait_log(lab, "own", 2)

    swarm(lab, "service", "stop", "own")
    shutil.copy(top / "2" / folder.name / "log", top / "1" / folder.name)
    swarm(lab, *command(said, "volume use", NODE="node1"))
    swarm(lab, "service", "start", "--detach", "own")
    swarm(lab, *command(why(lab, "own", "node1 has no volume own"), "volume create"))
    wait_log(lab, "own", 2, 1)


@pytest.mark.parametrize("value", ["disposable", "shared"])
def test_declared_volume_with_bind_ties_nothing(lab: Lab, folder: pathlib.Path, value: str) -> None:
    for node in 1, 2:
        bind_volume(lab, value, folder, node)
    start_on_node2(lab, value, f"source={value},", f"--label=swarm.mount./data={value}")
    assert value not in set_availability(lab, 2, "drain")
    wait_log(lab, value, 1)


# ---- drains and constraints ----

def test_task_that_has_left_its_volume_returns_or_keeps_the_new_copy(lab: Lab) -> None:
    for name in "back", "ahead":
        start_on_node2(lab, name, f"source={name},", LEAVE, LIMITED)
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
    swarm(lab, *command(why(lab, "moved", "waiting for volume"), "volume move", NODE="node1"))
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
    assert "give it up with the label" in said and "elsewhere" not in said and "=shared" not in said
    update(lab, "whole", label(said, "disposable"))
    wait_log(lab, "whole", 2, 1)
    wait_log(lab, "empty", 2)
    said = problem(lab, "drain-blocked")
    assert "without" in said
    update(lab, "empty", label(said, "leave"), label(said, "new"))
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
    start_on_node2(lab, "table", "source=table,")
    create(lab, "index", "source=index,", "--constraint", ON_1)
    wait_log(lab, "index", 1)
    both = "--mount-add", "source=table,target=/table", "index"
    obey(lab, swarm(lab, "service", "update", *both, fails=True).stderr, "continue")
    swarm(lab, "service", "update", *both)
    wait_content(lab, "index", "/table/log", "node2\nnode1\n")


@pytest.mark.slow
@pytest.mark.parametrize("name", ["new-job", "new-service"])
def test_new_job_or_service_that_excludes_its_volume_gets_it_by_a_move(lab: Lab, name: str) -> None:
    volume, is_job = f"for-{name}", name == "new-job"
    start_on_node2(lab, volume, f"source={volume},", WAIT)
    if not is_job:
        swarm(lab, "service", "rm", volume)
    words = ("service", "create", "--detach", "--no-resolve-image", "--name", name, "--constraint", ON_1,
             f"--mount=source={volume},target=/data", "--mode", "replicated-job" if is_job else "replicated",
             "--restart-condition=none", "busybox:1", "sh", "-c", "head -n 1 /data/log >/data/seen")
    obey(lab, swarm(lab, *words, fails=True).stderr, "continue")
    swarm(lab, *words)
    wait_for("the data", lambda: (directory_of(lab, 1, volume) / "seen").read_text() == "node2\n")
    if is_job:
        wait_log(lab, volume, 2, 1)


@pytest.mark.slow
def test_new_service_that_excludes_an_imported_volume_waits_and_gets_it_by_a_move(lab: Lab) -> None:
    start_on_node2(lab, "origin", "source=origin,")
    copy_volume(lab, "node2/origin", "node2/late")
    create(lab, "late", "source=late,", LIMITED, "--constraint", ON_1)
    swarm(lab, *command(why(lab, "late", "waiting for volume late: it is on node2"), "volume move", NODE="node1"))
    wait_log(lab, "late", 2, 1)


@pytest.mark.slow
def test_waiting_task_returns_when_the_change_is_undone_or_leaves_a_paused_node_by_a_move(lab: Lab) -> None:
    start_on_node2(lab, "undone", "source=undone,", WAIT, LEAVE)
    assert "until you change the constraints" in update(lab, "undone", "--constraint-add", ON_1)
    why(lab, "undone", "waiting for volume undone: it is on node2")
    update(lab, "undone", "--constraint-rm", ON_1)
    why(lab, "undone", "1 running, 0 waiting")
    wait_log(lab, "undone", 2)

    set_availability(lab, 2, "drain")
    why(lab, "undone", "which is drained")
    set_availability(lab, 2, "active")
    wait_log(lab, "undone", 2, 2)

    set_availability(lab, 2, "pause")
    update(lab, "undone", "--force")
    swarm(lab, *command(why(lab, "undone", "to run elsewhere"), "volume move", NODE="node1"))
    wait_moved(lab, "undone")


@pytest.mark.slow
def test_blocked_drain_is_undone_or_goes_on_when_the_target_has_the_network_volume(lab: Lab,
                                                                                   tmp_path: pathlib.Path) -> None:
    network_volume = ("volume", "create", "-o", "type=none", "-o", "o=bind", "-o", f"device={tmp_path}", "media")
    (tmp_path / "film").write_text("film")
    swarm(lab, *network_volume, node=2)
    start_on_node2(lab, "player", "source=player,", "--mount=source=media,target=/media")
    set_availability(lab, 2, "drain")
    problem(lab, "drain-blocked", "undo the change that excludes the node")
    set_availability(lab, 2, "active")
    wait_resolved(lab, "drain-blocked")
    wait_log(lab, "player", 2)

    said = set_availability(lab, 2, "drain")
    swarm(lab, *network_volume, node=int(find(r"create it with the same options on node(\d)", said)))
    wait_log(lab, "player", 2, 1)
    wait_content(lab, "player", "/media/film", "film")


@pytest.mark.slow
def test_task_that_asks_for_replication_keeps_its_local_volume(lab: Lab) -> None:
    start_on_node2(lab, "plain", "source=plain,")
    update(lab, "plain", "--mount-add", "source=plain,target=/data,volume-driver=replicated,volume-opt=size=16M")
    why(lab, "plain", "or keep its current driver")
    update(lab, "plain", "--mount-add", "source=plain,target=/data", "--force")
    wait_log(lab, "plain", 2, 2)


@pytest.mark.slow
def test_paused_update_is_continued_before_a_move(lab: Lab) -> None:
    create(lab, "paused", "source=paused,", "--constraint", ON_2, script=f'[ -z "$FAIL" ] || exit 1; {SCRIPT}')
    wait_log(lab, "paused", 2)
    wait_listed(lab, "node2/paused")
    update(lab, "paused", "--constraint-rm", ON_2, "--env-add=FAIL=1", "--update-order=start-first",
           "--label-add=swarm.exclusive=false", "--update-monitor=1m", "--health-cmd=false", "--restart-delay=1h")
    wait_for("the pause", lambda: lab.service("paused").get("UpdateStatus", {}).get("State") == "paused")
    assert "continue or roll back its update" in swarm(lab, "volume", "move", "paused", "node1", fails=True).stderr
    update(lab, "paused", "--env-rm=FAIL", "--update-order=stop-first", "--update-monitor=1ms", "--no-healthcheck",
           "--restart-delay=10ms")
    wait_log(lab, "paused", 2, 2)
    swarm(lab, "volume", "move", "paused", "node1")
    wait_log(lab, "paused", 2, 2, 1)


# ---- several copies ----

def diverge(lab: Lab, name: str) -> str:
    """The service runs on node1, and has left its data on node2. Returns the warning."""
    start_on_node2(lab, name, f"source={name},", LEAVE, LIMITED)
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
    for name, remedy, nodes in ("older", "volume use node2", (2, 2)), ("afresh", "volume use --empty", (1,)):
        diverge(lab, name)
        swarm(lab, "volume", "use", f"node1/{name}")
        remove_copy(lab, name, f"node1/{name}")
        update(lab, name, WAIT.replace("--label", "--label-add"))
        swarm(lab, "service", "start", "--detach", name)
        swarm(lab, *command(why(lab, name, "other copies: node2"), remedy, NODE="node1"))
        wait_log(lab, name, *nodes)


def test_drained_replica_joins_the_copy_of_another(lab: Lab) -> None:
    start_on_node2(lab, "pair", "source=pair,", "--placement-pref=spread=node.labels.none")
    swarm(lab, "service", "scale", "--detach", "pair=2")
    wait_for("a replica on each node", lambda: len({t["NodeID"] for t in lab.running("pair")}) == 2)
    wait_listed(lab, "node1/pair")
    said = set_availability(lab, 2, "drain")
    assert "let both write to that" in said
    swarm(lab, *command(said, "volume use"))
    wait_content(lab, "pair", "/data/log", "node1\nnode1\n", "node1\nnode1\n")
    assert archive_log(lab, ["volume", "export", "node2/pair"]) == b"node2\n"


@pytest.mark.slow
@pytest.mark.parametrize("cause, step, refusal", [("constraint", "change the service's constraints", "change them"),
                                                  ("drain", "make the node active", "make it active")])
def test_task_returns_to_a_diverged_copy_on_an_excluded_node(lab: Lab, cause: str, step: str, refusal: str) -> None:
    name = f"left-{cause}"
    start_on_node2(lab, name, f"source={name},", LEAVE, LIMITED)
    exclude_node2(lab, name, cause)
    wait_log(lab, name, 1)
    use = command(problem(lab, "volume-diverged", f"{step} and run"), "volume use")
    assert f"{refusal} first" in swarm(lab, *use, fails=True).stderr
    if cause == "drain":
        warning = lab.api("GET", "/nodes/node2")["Status"]["DrainWarning"]
        later = label(find("to avoid that(.*) before a drain", warning), "move")
        set_availability(lab, 2, "active")
    else:
        update(lab, name, "--constraint-rm", ON_1)
    swarm(lab, *use)
    wait_log(lab, name, 2, 2)
    if cause == "drain":
        update(lab, name, later)
        swarm(lab, *command(set_availability(lab, 2, "drain"), "volume rm"))
        wait_log(lab, name, 2, 2, 1)


@pytest.mark.slow
def test_diverged_copy_is_removed_for_a_move(lab: Lab) -> None:
    diverge(lab, "newer")
    said = swarm(lab, "volume", "move", "newer", "node2", fails=True).stderr
    # If the leader's last report shows an empty copy, it is the target that refuses.
    node = find(r"(node\d)(?:: the target node)? already has a (?:diverged copy|volume named newer): remove it", said)
    swarm(lab, "volume", "rm", node + "/newer")
    wait_for("the move", lambda: swarm(lab, "volume", "move", "newer", "node2", check=False).returncode == 0)
    wait_log(lab, "newer", 1, 2)


@pytest.mark.slow
def test_two_diverged_copies_are_listed_and_chosen_together(lab: Lab) -> None:
    start_on_node2(lab, "rows", "source=rows,", LEAVE, LIMITED, "--mount=source=journal,target=/journal",
                   script=f"echo $NODE >>/journal/log; {SCRIPT}")
    update(lab, "rows", "--constraint-add", ON_1)
    wait_log(lab, "rows", 1)
    update(lab, "rows", "--constraint-rm", ON_1)
    said = why(lab, "rows", "2 copies have diverged")
    listed = [line for line in swarm(lab, *command(said, "volume ls")).stdout.splitlines() if "diverged" in line]
    assert {"rows", "journal"} <= set(re.findall(r"\w+", " ".join(listed)))
    swarm(lab, *command(said, "volume use"))
    wait_log(lab, "rows", 2, 2)
    wait_content(lab, "rows", "/journal/log", "node2\nnode2\n")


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
        said[name] = why(lab, name, "which no longer has it")
    there = int(find(r"on node(\d), which no longer has it", said["imported"]))
    copy_volume(lab, "node1/export", f"node{there}/imported")
    wait_log(lab, "imported", 2, 2)
    swarm(lab, "volume", "create", "created", node=there)
    wait_log(lab, "created", 2)
    swarm(lab, *command(said["chosen"], "volume import", FILE="-", NODE="node1"),
          stdin=swarm(lab, "volume", "export", "node1/export", stdin=b"").stdout)
    wait_log(lab, "chosen", 2, 1)
    swarm(lab, *command(said["restored"], "volume restore"))
    wait_log(lab, "restored", 2, 2)


def fill_volume_list(lab: Lab, node: int) -> list[str]:
    """While a node's list is incomplete, only a rejected task tells the leader that a volume is missing."""
    names = [f"{n:z>190}" for n in range(70)]
    for name in names:
        snapshots.make_volume(lab, node, name)
    wait_for("the report", lambda: json.loads(
        swarm(lab, "status", "--format", "json", check=False).stdout)["Data"]["IncompleteNodes"], every=0.2)
    return names


@pytest.mark.slow
def test_rejected_task_gets_its_directory_back_or_another_copy(lab: Lab, tmp_path: pathlib.Path) -> None:
    names = "put-back", "missing", "overwritten"
    for name in names:
        start_on_node2(lab, name, f"source={name},", WAIT)
        swarm(lab, "service", "stop", name)
        copy_volume(lab, f"node2/{name}", f"node1/{name}", "--use")
        swarm(lab, "volume", "use", f"node2/{name}")
    directories = {name: directory_of(lab, 2, name).parent for name in names}
    others = fill_volume_list(lab, 2)
    try:
        for name in names:
            if name == "overwritten":
                shutil.copytree(directory_of(lab, 2, others[0]).parent, directories[name], dirs_exist_ok=True)
            else:
                shutil.move(directories[name], tmp_path / name)
            swarm(lab, "service", "start", "--detach", name)
        why(lab, "put-back", "restore its directory")
        shutil.move(tmp_path / "put-back", directories["put-back"])
        wait_log(lab, "put-back", 2, 2)
        for name, part in ("missing", "choose another copy with"), ("overwritten", "choose a copy with"):
            swarm(lab, *command(why(lab, name, part).partition(part)[2], "volume use", NODE="node1"))
            wait_log(lab, name, 2, 1)
    finally:
        swarm(lab, "volume", "rm", *others, node=2)


# ---- backups ----

@pytest.mark.slow
def test_unchanged_folder_is_saved_or_left_out_by_a_label(lab: Lab, backups: None, folder: pathlib.Path) -> None:
    def saved() -> list[str]:
        assert "Not saved" not in swarm(lab, "snapshot", "create").stderr
        return [v["Name"] for v in snapshots.manifest(lab)["Volumes"] if v["Name"].startswith("swarm-bind.")]

    lab.run("exec", 2, "--", "sh", "-c", f"echo node2 >{folder}/log")
    create(lab, "uploads", bind(folder), "--constraint", ON_2, script="exec sleep 100000")
    said = wait_for("the folder", lambda: "Not saved" in (text := swarm(lab, "snapshot", "status").stdout) and text)
    update(lab, "uploads", label(said, "backup").replace("=backup", find(r"or (=\w+) to leave it out", said)))
    assert saved() == []
    update(lab, "uploads", label(said, "backup"))
    swarm(lab, "volume", "restore", "--name", "uploads", *saved())
    assert archive_log(lab, ["volume", "export", "node2/uploads"]) == b"node2\n"


@pytest.mark.slow
@pytest.mark.parametrize("name", ["longer", "archived"])
def test_failing_backup_gets_a_longer_pause_or_an_archive_command(lab: Lab, backups: None, name: str) -> None:
    def failure(part: str) -> str:
        swarm(lab, "snapshot", "create", check=False)
        return problem(lab, "backup-failing", part)

    start_on_node2(lab, name, f"source={name},", "--label=swarm.backup.max-pause=1ms",
                   *["--mount=source=longer-other,target=/other"] * (name == "longer"),
                   script="head -c 30000000 /dev/urandom >/data/rows; echo $NODE >>/data/log; "
                          "while sleep 0.01; do echo >>/data/rows; done")
    said = failure("raise that")
    update(lab, name, "--label-add", find(r"or set (\S+), which needs no pause", said) + "=tar c -C /data log")
    if name == "longer":  # with two volumes, that label alone has no effect
        update(lab, name, "--label-add", find(r"longer than (\S+) allows", said) + "=5m")
        key = find(r"name the directory with ([\w.-]+)", failure("name the directory"))
        assert f"several volumes, also {key}" in said and "-c fast" in said
        update(lab, name, f"--label-add={key}=/data")
    swarm(lab, *command(said, "snapshot create"))
    wait_resolved(lab, "backup-failing")
    swarm(lab, "volume", "restore", "--name", f"{name}-copy", name)
    assert archive_log(lab, ["volume", "export", f"node2/{name}-copy"]) == b"node2\n"


# ---- a node that is down ----

def test_task_of_a_lost_node_continues_with_an_export_or_without_data(lab: Lab, tmp_path: pathlib.Path) -> None:
    for name in "saved", "unsaved":
        start_on_node2(lab, name, f"source={name},")
    swarm(lab, "volume", "export", "-o", tmp_path / "saved.tar", "saved")
    lab.run("kill", 2, "all")
    said = why(lab, "saved", "from an export")
    assert "(swarm.lost-volume=wait)" in said
    swarm(lab, *command(said, "volume import", FILE=tmp_path / "saved.tar", NODE="node1"))
    wait_log(lab, "saved", 2, 1)

    swarm(lab, *command(why(lab, "unsaved", "to start without the data"), "volume use --empty", NODE="node1"))
    wait_log(lab, "unsaved", 1)
    lab.run("start", 2)
    wait_for("node2", lambda: lab.api("GET", "/nodes/node2")["Status"]["State"] == "ready")
    swarm(lab, *command(why(lab, "unsaved", "to switch to that copy, run"), "volume use"))
    wait_log(lab, "unsaved", 2, 2)


@pytest.mark.slow
def test_task_of_a_lost_node_continues_with_a_backup_or_other_files(lab: Lab, backups: None, top: pathlib.Path,
                                                                    folder: pathlib.Path) -> None:
    for name in "backed", "drained":
        start_on_node2(lab, name, f"source={name},", WAIT)
    start_on_node2(lab, "files", bind(folder), WAIT)
    snapshots.create(lab)
    lab.run("kill", 2, "all")
    try:
        swarm(lab, *command(why(lab, "backed", "from a scheduled backup"), "volume restore backed"))
        wait_log(lab, "backed", 2, 1)

        swarm(lab, *command(why(lab, "files", "to restore its backup"), "volume restore --name", NEW="folder-copy"))
        assert archive_log(lab, ["volume", "export", "folder-copy"]) == b"node2\n"
        said = why(lab, "files", "to continue with other files")
        shutil.copytree(top / "2" / folder.name, top / "1" / folder.name, dirs_exist_ok=True)
        swarm(lab, *command(said, "volume use NODE", NODE="node1"))
        wait_log(lab, "files", 2, 1)

        swarm(lab, "snapshot", "create", check=False)
        failing = problem(lab, "backup-failing")

        set_availability(lab, 2, "drain")
        swarm(lab, *command(why(lab, "drained", "to start without the data"), "volume use --empty", NODE="node1"))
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
        start_on_node2(lab, "shard", "source=shard,", "--replicas-max-per-node=1")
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
        swarm(lab, *command(said, "volume restore node"), timeout=60)
        assert log.read_text() == "later\n"
        wait_for("each replica with its data", lambda: logs(lab, "shard") == ["node2\nnode3\n", "later\n"])
    finally:
        lab.down()


@pytest.mark.slow
def test_node_is_brought_back_for_a_switch_a_move_or_its_task(lab: Lab) -> None:
    start_on_node2(lab, "hasty", "source=hasty,", "--label=swarm.lost-volume=new")
    for name in "patient", "by-label", "by-move":
        start_on_node2(lab, name, f"source={name},", WAIT, LEAVE)
    lab.run("kill", 2, "all")
    try:
        why(lab, "patient", "it is on node2, which is down")
        wait_log(lab, "hasty", 1)
        switch = why(lab, "hasty", "bring the node back and run")
        set_availability(lab, 2, "drain")
        said = find("bring the node back, then (.*)", lab.api("GET", "/nodes/node2")["Status"]["DrainWarning"])
    finally:
        start_node(lab, 2)
    update(lab, "by-label", label(said, "move"))
    swarm(lab, *command(said, "volume move"), "by-move", "node1")
    for name in "by-label", "by-move":
        wait_moved(lab, name)
    set_availability(lab, 2, "active")
    swarm(lab, *command(switch, "volume use"))
    for name in "patient", "hasty":
        wait_log(lab, name, 2, 2)


@pytest.mark.slow
def test_tasks_of_a_removed_node_continue_after_an_import_or_when_it_joins_again(tmp_path: pathlib.Path) -> None:
    lab = make_lab("remgone", 2, managers=1)
    try:
        for name in "exported", "rejoined":
            start_on_node2(lab, name, f"source={name},", WAIT)
        swarm(lab, "volume", "export", "-o", tmp_path / "file", "exported")
        lab.run("kill", 2, "all")
        said = swarm(lab, *command(problem(lab, "node-down"), "node rm")[:2], "node2").stderr
        assert said.count("waits until that data is imported or the machine joins again") == 2
        swarm(lab, *command(why(lab, "exported", "an export"), "volume import", FILE=tmp_path / "file", NODE="node1"))
        wait_log(lab, "exported", 2, 1)
        join_again(lab, 2)
        wait_log(lab, "rejoined", 2, 2)
        wait_log(lab, "exported", 2, 1)
    finally:
        lab.down()


# ---- after a restore of the cluster ----

@pytest.mark.slow
def test_task_that_the_restored_state_lacks_starts_when_the_silent_node_is_removed(tmp_path: pathlib.Path) -> None:
    lab, names = make_lab("remstate", 2, managers=1), ("empty", "other")
    try:
        (tmp_path / "key").write_text(swarm(lab, "backup", tmp_path / "state").stdout)
        for name in names:
            start_on_node2(lab, name, f"source={name},")
        swarm(lab, "volume", "export", "-o", tmp_path / "file", "other")
        lab.run("kill", 2, "all")
        swarm(lab, "leave", "--force")
        swarm(lab, "restore", "--key-file", tmp_path / "key", tmp_path / "state")
        swarm(lab, "volume", "import", "-i", tmp_path / "file", "node1/other")
        for name in names:
            create(lab, name, f"source={name},")
            said = why(lab, name, "node2 may have it")
        swarm(lab, *command(said, "node rm"))
        wait_log(lab, "empty", 1)
        wait_log(lab, "other", 2, 1)

        join_again(lab, 2)
        for name, node in ("empty", 2), ("other", 1):
            swarm(lab, *command(why(lab, name, "but node2 has other data"), "volume use NODE", NODE=f"node{node}"))
        wait_log(lab, "empty", 2, 2)
        wait_log(lab, "other", 2, 1, 1)
    finally:
        lab.down()


@pytest.mark.slow
def test_interrupted_restore_is_repeated_and_replicas_get_their_slot_volumes(tmp_path: pathlib.Path) -> None:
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
        create(lab, "shard", "source=shard,", "--replicas", "2", "--replicas-max-per-node", "1", node=3)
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
        swarm(lab, *command(why(lab, "gone", "may find it in an earlier one"), 'volume restore(?=")'), "gone")
        displaced = find(r"was restored as ([\w-]+)", why(lab, "shard", "was restored as"))
        swarm(lab, *command(problem(lab, "restore-held"), "snapshot release missing-data"))
        wait_log(lab, "gone", 3, 1)

        why(lab, "shard", "swarm volume use")
        join(2, 1)
        archive = swarm(lab, "volume", "export", f"node1/{displaced}", stdin=b"").stdout
        swarm(lab, "volume", "import", "--use", "node2/shard", stdin=archive)
        # The import holds the volume until it is chosen, which may restart the first replica.
        wait_for("each replica with its data", lambda: [log.splitlines(True)[:2] for log in logs(lab, "shard")] ==
                 [[first, "node1\n"], [second, "node2\n"]])
    finally:
        lab.down()


@pytest.mark.slow
def test_volume_that_was_moved_after_the_backup_of_the_state_is_followed_or_created(tmp_path: pathlib.Path) -> None:
    lab, names = make_lab("remmoved", 3, managers=1), ("followed", "created")
    try:
        for name in names:
            start_on_node2(lab, name, f"source={name},", WAIT)
        fill_volume_list(lab, 2)
        (tmp_path / "key").write_text(swarm(lab, "backup", tmp_path / "state").stdout)
        for name in names:
            swarm(lab, "volume", "move", name, "node3")
            wait_log(lab, name, 2, 3)
        lab.run("kill", 3, "all")
        swarm(lab, "leave", "--force")
        swarm(lab, "restore", "--key-file", tmp_path / "key", tmp_path / "state")
        swarm(lab, *command(why(lab, "created", "node3 may have it"), "node rm"))
        why(lab, "created", "create the volume here to start with an empty one")
        swarm(lab, "volume", "create", "created", node=2)
        wait_log(lab, "created", 2)
        said = why(lab, "followed", "when the node with the data is up")
        join_again(lab, 3)
        wait_listed(lab, "node3/followed")
        swarm(lab, *command(said, "volume use NODE", NODE=find(r"was moved to (\w+)", said)))
        wait_log(lab, "followed", 2, 3, 3)
    finally:
        lab.down()


@pytest.mark.slow
def test_held_tasks_get_the_data_of_their_folders_and_network_volumes(tmp_path: pathlib.Path) -> None:
    """The cluster of node2 is restored on node1. Both nodes see the same files in tmp_path."""
    folders = ("occupied", "skipped")
    network_volume = ("volume", "create", "-o", "type=none", "-o", "o=bind", "-o", f"device={tmp_path}/nas", "nas")
    lab = Lab("remmounts")
    try:
        lab.up(2, join=False)
        swarm(lab, "init", "--advertise-addr", lab.ip(2), node=2)
        lab.images("busybox", node=2)
        for name in *folders, "nas":
            (tmp_path / name).mkdir()
        for name in folders:
            create(lab, name, bind(tmp_path / name), "--label=swarm.mount./data=backup", node=2)
        swarm(lab, *network_volume, node=2)
        create(lab, "nas", "source=nas,", node=2)
        wait_for("the logs", lambda: all(logs(lab, name, 2) == ["node2\n"] for name in (*folders, "nas")))
        (tmp_path / "key").write_text(snapshots.schedule(lab, snapshots.quick_repository(tmp_path / "all"), node=2))
        snapshots.create(lab, 2)
        saved = {v["Name"].split("..")[0].rpartition(".")[2]: v["Name"]
                 for v in snapshots.manifest(lab, node=2)["Volumes"]}
        assert sorted(saved) == ["nas", *folders]
        lab.run("kill", 2, "all")
        for name in folders:
            (tmp_path / name / "log").rename(tmp_path / f"{name}.log")
        (tmp_path / "occupied" / "other").touch()
        swarm(lab, "snapshot", "restore", "--key-file", tmp_path / "key", "--skip", saved["skipped"])

        volume = find(r"only as volume (\S+)", why(lab, "occupied", "copy its files to the path"))
        shutil.copytree(directory_of(lab, 1, volume), tmp_path / "occupied", dirs_exist_ok=True)
        said = why(lab, "skipped", "copy its files to node1, and run")
        shutil.copy(tmp_path / "skipped.log", tmp_path / "skipped/log")
        swarm(lab, *command(said, "volume use node1"))
        why(lab, "nas", "must be created again")
        swarm(lab, *network_volume)
        wait_listed(lab, "node1/nas")

        swarm(lab, *command(said, "snapshot release"))
        for name in *folders, "nas":
            wait_log(lab, name, 2, 1)
    finally:
        lab.down()
