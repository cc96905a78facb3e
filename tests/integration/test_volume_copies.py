# SPDX-License-Identifier: Apache-2.0
"""The commands for the copies of a volume, and the warnings about data. The last test removes node2."""
import json
import pathlib
from collections.abc import Iterator

import pytest

from helpers.cli import swarm
from helpers.lab import ApiError, Lab, make_lab, wait_for
from helpers.task_files import QUICK, wait_content

ON_1, ON_2 = "node.hostname==node1", "node.hostname==node2"
LIMITED = ("--label", "swarm.lost-volume=10m")
LEAVE = ("--label", "swarm.drain-volume=leave", *LIMITED)
SCRIPT = "echo $NODE >> /data/log; exec sleep 100000"
STACK = """
services:
  db:
    image: busybox:1
    command: sleep 100000
    stop_signal: SIGKILL
    volumes: [data:/data]
    deploy: {placement: {constraints: [node.hostname==node1]}, labels: {swarm.drain-volume: leave}}
volumes:
  data:
"""


@pytest.fixture(scope="module")
def lab() -> Iterator[Lab]:
    lab = make_lab("copies", 2, managers=1)
    try:
        yield lab
    finally:
        lab.down()


def create(lab: Lab, name: str, volume: str, *options: str) -> str:
    """Each task appends its node's name to a file in the volume. Returns the warnings."""
    return swarm(lab, "service", "create", *QUICK, "--name", name, "--mount", f"source={volume},target=/data",
                 "--restart-delay", "10ms", "-e", "NODE={{.Node.Hostname}}", *options,
                 "busybox:1", "sh", "-c", SCRIPT).stderr


def update(lab: Lab, name: str, *options: str) -> str:
    return lab.docker("service", "update", "--detach", *options, name).stderr


def wait_log(lab: Lab, name: str, *nodes: int) -> None:
    wait_content(lab, name, "/data/log", "".join(f"node{n}\n" for n in nodes))


def wait_reported(lab: Lab, copy: str) -> None:
    wait_for(f"the report of {copy}", lambda: lab.api("GET", f"/nodes/volumes/locate?name={copy}")["Reported"])


def start_on_node2(lab: Lab, name: str, *options: str) -> None:
    assert create(lab, name, name, "--constraint", ON_2, *options) == ""
    wait_log(lab, name, 2)
    wait_reported(lab, f"node2/{name}")
    assert update(lab, name, "--constraint-rm", ON_2) == ""


def wait_states(lab: Lab, name: str, **states: str) -> None:
    def listed() -> dict[str, str]:
        out = swarm(lab, "volume", "ls", "--all-nodes", "-f", f"name=^{name}$", "--format", "json", check=False).stdout
        return {row["Node"]: row["State"] for row in map(json.loads, out.splitlines())}
    wait_for(f"the states {states} of {name}", lambda: listed() == states)


def wait_pending(lab: Lab, name: str) -> None:
    wait_for("the reason", lambda: "waiting for volume" in swarm(lab, "service", "ps", "--no-trunc", name).stdout)


def refusal(lab: Lab, *args: str) -> str:
    r = swarm(lab, *args, check=False)
    assert r.returncode != 0, r.stdout
    return r.stderr


def test_use_returns_a_service_to_the_copy_that_it_left(lab: Lab, tmp_path: pathlib.Path) -> None:
    start_on_node2(lab, "db", *LEAVE)
    assert ("volume db is on node2, which the constraints of service db exclude: its task starts elsewhere"
            in update(lab, "db", "--constraint-add", ON_1))
    wait_log(lab, "db", 1)
    wait_states(lab, "db", node1="current", node2="diverged")
    wait_reported(lab, "node1/db")
    archive = tmp_path / "db.tar"
    assert "diverged copy on node2" in swarm(lab, "volume", "export", "-o", str(archive), "db").stderr
    assert b"node1\n" in archive.read_bytes()
    assert "several nodes" in refusal(lab, "volume", "import", "--replace", "-i", str(archive), "db")

    assert "constraints of service db exclude node2" in refusal(lab, "volume", "use", "node2/db")
    update(lab, "db", "--constraint-rm", ON_1)
    assert "no current copy on node9" in refusal(lab, "volume", "use", "--from", "node9", "node2/db")
    assert "service db now uses volume db on node2" in swarm(lab, "volume", "use", "--from", "node1", "node2/db").stdout
    wait_log(lab, "db", 2, 2)
    assert swarm(lab, "volume", "inspect", "-f", "{{.Name}} {{.Status.State}}", "node1/db", "node2/db").stdout == (
        "db outdated\ndb current\n")

    assert '"swarm volume rm node1/db"' in refusal(lab, "volume", "move", "db", "node1")
    swarm(lab, "volume", "rm", "node1/db")
    wait_states(lab, "db", node2="current")
    assert "no current copy on node1" in refusal(lab, "volume", "use", "--from", "node1", "node2/db")
    assert swarm(lab, "volume", "use", "--from", "node2", "node2/db").stdout == "node2/db is the current copy\n"


def test_use_switches_all_volumes_of_a_task(lab: Lab, tmp_path: pathlib.Path) -> None:
    start_on_node2(lab, "tables", "--mount", "source=wal,target=/wal")
    wait_reported(lab, "node2/wal")
    swarm(lab, "volume", "export", "-o", str(tmp_path / "data.tar"), "tables")
    restore = ("volume", "import", "--use", "-i", str(tmp_path / "data.tar"))
    assert "no service uses a volume named tabels" in swarm(lab, *restore, "node1/tabels").stdout
    assert 'repeat only "swarm volume use node1/tables"' in refusal(lab, *restore, "node1/tables")
    said = swarm(lab, *restore, "node1/wal").stdout
    assert "node2/tables is outdated" in said and "node2/wal is outdated" in said


def test_current_copy_is_removed_only_with_force_and_without_a_running_task(lab: Lab) -> None:
    start_on_node2(lab, "cache", *LIMITED)
    assert "in use" in refusal(lab, "volume", "rm", "--force", "node2/cache")
    assert "stop its services first" in refusal(lab, "volume", "rm", "node2/cache")
    update(lab, "cache", "--replicas", "0")
    assert "current copy for service cache" in refusal(lab, "volume", "rm", "node2/cache")
    wait_for("the removal", lambda: swarm(lab, "volume", "rm", "--force", "node2/cache", check=False).returncode == 0)
    wait_states(lab, "cache")


def dangling(lab: Lab) -> list[str]:
    return lab.docker("volume", "ls", "-q", "-f", "dangling=true", node=2).stdout.split()


def stop_and_forget(lab: Lab, name: str) -> None:
    """Leaves no container of the service on node2, because any would keep a prune from its volume."""
    update(lab, name, "--replicas", "0")
    wait_for("the removal of the container",
             lambda: not lab.docker("ps", "-aq", "-f", f"volume={name}", node=2).stdout)


def test_prune_spares_the_copy_of_a_service_until_that_is_removed(lab: Lab) -> None:
    start_on_node2(lab, "idle")
    stop_and_forget(lab, "idle")
    lab.docker("volume", "create", "unrelated", node=2)
    assert "idle" not in dangling(lab) and "unrelated" in dangling(lab)
    usage = {v["Name"]: v["UsageData"]["RefCount"] for v in lab.api("GET", "/system/df", node=2)["Volumes"]}
    assert (usage["idle"], usage["unrelated"]) == (1, 0)
    pruned = swarm(lab, "volume", "prune", "-af", node=2).output
    assert "unrelated" in pruned and "idle" not in pruned

    lab.docker("service", "rm", "idle")
    wait_for("the release", lambda: "idle" in dangling(lab))
    create(lab, "idle", "idle", "--replicas", "0")
    wait_for("the protection", lambda: "idle" not in dangling(lab))
    assert ("WARNING: volume idle was the current copy for service idle"
            in swarm(lab, "volume", "rm", "idle", node=2).stderr)


def test_short_volume_name_gets_a_warning_and_an_error_with_the_reason(lab: Lab) -> None:
    assert "volume name is too short" in create(lab, "short", "v")
    wait_for("the error", lambda: "name is too short" in swarm(lab, "service", "ps", "--no-trunc", "short").stdout)
    lab.docker("service", "rm", "short")


@pytest.mark.parametrize("command", ("use", "rm", "inspect"))
def test_unknown_or_malformed_copy_is_refused(lab: Lab, command: str) -> None:
    for copy in ("node2/", "/db", "node2/a/b", "node2/.."):
        assert "expected NODE/NAME" in refusal(lab, "volume", command, copy)
    assert "node9 not found" in refusal(lab, "volume", command, "node9/db")
    assert "absent" in refusal(lab, "volume", command, "node2/absent")


def test_new_constraint_moves_the_data_to_a_node_with_an_empty_volume_of_that_name(lab: Lab) -> None:
    start_on_node2(lab, "pinned")
    lab.docker("volume", "create", "pinned")
    wait_states(lab, "pinned", node1="unused", node2="current")
    update(lab, "pinned", "--constraint-add", ON_1)
    wait_log(lab, "pinned", 2, 1)


def test_constraint_for_the_node_of_a_diverged_copy_waits_for_a_choice(lab: Lab) -> None:
    start_on_node2(lab, "split", *LEAVE)
    update(lab, "split", "--constraint-add", ON_1)
    wait_states(lab, "split", node1="current", node2="diverged")
    assert "its task waits" in update(lab, "split", "--label-rm", "swarm.lost-volume", "--constraint-rm", ON_1,
                                      "--constraint-add", ON_2)
    wait_pending(lab, "split")
    swarm(lab, "volume", "use", "node2/split")
    wait_log(lab, "split", 2, 2)


def test_constraint_that_returns_after_a_move_gets_a_warning(lab: Lab, tmp_path: pathlib.Path) -> None:
    (tmp_path / "stack.yaml").write_text(STACK)
    stack = ("--resolve-image", "never", "-c", str(tmp_path / "stack.yaml"), "shop")
    swarm(lab, "stack", "deploy", "--detach", *stack)
    lab.wait_running("shop_db", 1)
    wait_reported(lab, "node1/shop_data")
    update(lab, "shop_db", "--constraint-rm", ON_1)
    swarm(lab, "volume", "move", "shop_data", "node2")
    lab.wait_running("shop_db", 1)
    assert "shop_data: node1 -> node2" in swarm(lab, "service", "history", "shop_db").stdout.splitlines()[-1]
    assert swarm(lab, "service", "history", "--quiet", "shop_db").stdout == "1\n2\n"

    warning = "volume shop_data is on node2, which the constraints of service shop_db exclude: its task waits"
    diff = swarm(lab, "stack", "diff", *stack).stdout
    assert warning in diff and "1 to restart" in diff
    assert warning in lab.docker("service", "rollback", "--detach", "shop_db").stderr
    assert warning in swarm(lab, "stack", "deploy", "--detach", *stack).stderr
    wait_pending(lab, "shop_db")
    assert f"keep    service shop_db\n        {warning}" in swarm(lab, "stack", "diff", "--exit-code", *stack).stdout


def test_service_that_could_not_share_its_volume_is_refused(lab: Lab) -> None:
    def refused(name: str, volume: str, constraint: str) -> str:
        return refusal(lab, "service", "create", "--detach", "--no-resolve-image", "--name", name, "--constraint",
                       constraint, "--mount", f"source={volume},target=/data", "busybox:1")

    start_on_node2(lab, "site")
    assert "swarm volume move node2/site node1" in refused("editor", "site", ON_1)
    assert create(lab, "first", "unplaced", "--replicas", "0", "--constraint", ON_1) == ""
    assert "no node meets all their constraints" in refused("second", "unplaced", ON_2)


def test_other_options_for_an_existing_volume_are_refused(lab: Lab) -> None:
    mount = "scratch,volume-opt=type=tmpfs,volume-opt=device=tmpfs,volume-opt=o=size="
    assert create(lab, "scratch", mount + "1m", "--constraint", ON_2) == ""
    wait_reported(lab, "node2/scratch")
    assert update(lab, "scratch", "--replicas", "0") == ""
    for changed in (mount + "2m", "scratch"):
        said = swarm(lab, "service", "update", "--detach", "--mount-add", f"target=/data,source={changed}", "scratch",
                     fails=True).stderr
        assert "volume scratch exists on node2 with other driver options" in said
    said = swarm(lab, "service", "create", "--detach", "--mount", f"target=/data,source={mount}2m", "busybox:1",
                 fails=True).stderr
    assert "volume scratch exists on node2 with other driver options" in said
    again = ("volume", "create", "-o", "type=tmpfs", "-o", "device=tmpfs", "scratch", "-o")
    swarm(lab, *again, "o=size=1m", node=2)
    assert "exists with other driver options" in swarm(lab, *again, "o=size=2m", node=2, fails=True).stderr
    # The leader knows the options of a volume only from the services that mount it.
    lab.docker("service", "rm", "scratch")
    create(lab, "scratch", mount + "2m", "--constraint", ON_2)
    wait_for("the problem",
             lambda: "volume scratch keeps the driver options" in json.dumps(lab.api("GET", "/problems")))
    lab.docker("service", "rm", "scratch")


def test_task_stays_with_its_folder_until_another_node_is_chosen(lab: Lab, tmp_path: pathlib.Path) -> None:
    """The nodes of a lab share the folder, so its log shows where each task has run."""
    swarm(lab, "service", "create", *QUICK, "--name", "folder", "--mount", f"type=bind,source={tmp_path},target=/data",
          "--constraint", ON_2, "-e", "NODE={{.Node.Hostname}}", "busybox:1", "sh", "-c", SCRIPT)
    wait_log(lab, "folder", 2)
    wait_for("the report of the write", lambda: [
        item for item in json.loads(swarm(lab, "status", "--format", "json", check=False).stdout)["Data"]["Items"]
        if item["Services"] == ["folder"] and item["Content"] == "data" and not item.get("Unchanged")], 90, every=0.3)
    update(lab, "folder", "--constraint-rm", ON_2, "--constraint-add", ON_1)
    wait_for("the problem", lambda: f"volume use NODE/{tmp_path}" in json.dumps(lab.api("GET", "/problems")))
    assert f"volume use NODE/{tmp_path}" in swarm(lab, "service", "why", "folder", check=False).stdout
    wait_log(lab, "folder", 2)
    assert str(tmp_path) not in swarm(lab, "volume", "ls", "--all-nodes").stdout
    assert "keeps data in folder /srv/typo" in refusal(lab, "volume", "use", "node1//srv/typo")
    assert f"now uses folder {tmp_path} on node1" in swarm(lab, "volume", "use", f"node1/{tmp_path}/").stdout
    wait_log(lab, "folder", 2, 1)
    swarm(lab, "service", "rm", "folder")


def test_defaults_of_the_cluster_are_validated_and_kept(lab: Lab) -> None:
    assert "must be new or wait" in refusal(lab, "update", "--lost-volume", "weight")
    assert "must be leave or move" in refusal(lab, "update", "--drain-volume", "copy")
    path = f"/swarm/update?version={lab.api('GET', '/swarm')['Version']['Index']}"
    with pytest.raises(ApiError, match="must be new or wait"):
        lab.api("POST", path, {"Labels": {"swarm.lost-volume": "weight"}})
    swarm(lab, "update", "--lost-volume", "30m", "--drain-volume", "move")
    lab.docker("swarm", "update", "--task-history-limit", "4")
    wait_for("the defaults", lambda: "Lost Volume: 30m\n   Drain Volume: move\n" in swarm(lab, "info").stdout)
    swarm(lab, "update", "--lost-volume", "", "--drain-volume", "")
    assert not lab.api("GET", "/swarm")["Spec"]["Labels"]


def test_import_replaces_the_copy_of_a_removed_node(lab: Lab, tmp_path: pathlib.Path) -> None:
    start_on_node2(lab, "ledger")
    lab.docker("volume", "create", "standalone", node=2)
    wait_reported(lab, "node2/standalone")
    swarm(lab, "volume", "export", "-o", str(tmp_path / "ledger.tar"), "ledger")
    lab.run("kill", 2, "all")
    wait_for("node2 to be down", lambda: lab.api("GET", "/nodes/node2")["Status"]["State"] == "down", 60)
    wait_states(lab, "ledger", node2="current")
    wait_states(lab, "standalone", node2="")
    quiet = swarm(lab, "volume", "ls", "--all-nodes", "--quiet", check=False)
    assert quiet.returncode == 1 and "node2/" not in quiet.stdout
    assert swarm(lab, "volume", "inspect", "-f", "{{.Status.State}}", "node2/ledger").stdout == "current\n"
    assert "it is down" in refusal(lab, "volume", "inspect", "node2/absent")
    assert "while its node is down" in refusal(lab, "volume", "rm", "node2/ledger")
    wait_for("the advice", lambda: "import --use" in swarm(lab, "service", "why", "ledger", check=False).stdout)

    said = swarm(lab, "node", "rm", "node2").stderr
    assert "node node2 has the only copy of volume ledger: service ledger waits" in said
    assert "the only copy of volume standalone" in said
    wait_states(lab, "ledger", node2="lost")
    swarm(lab, "volume", "import", "--use", "-i", str(tmp_path / "ledger.tar"), "node1/ledger")
    wait_log(lab, "ledger", 2, 1)
    wait_states(lab, "ledger", node1="current")
