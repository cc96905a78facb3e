# SPDX-License-Identifier: Apache-2.0
"""Replicated volumes on nodes that cannot run DRBD: the API, the clients, and what must not happen to other volumes.
tests/machine has the tests with DRBD."""
import json
import pathlib

import pytest

from helpers.cli import swarm
from helpers.lab import make_lab, wait_for
from helpers.mock_volume_plugin import MockVolumePlugin, plugin_dir
from helpers.task_files import QUICK, inside
from helpers.volume_alerts import metrics, wait_alert
from helpers.volume_lists import refusal, volumes, wait_reported
from helpers.webhooks import HOST, serve


@pytest.fixture(scope="module")
def lab():
    with pytest.MonkeyPatch.context() as m:
        m.setenv("SWARMD_METRICS_ADDR", "127.0.0.1:9323")
        m.setenv("no_proxy", f"{HOST},127.0.0.1")
        lab = make_lab("replvol", 2, managers=1)
        yield lab
        lab.down()


def create(lab, name, mount, *options):
    return swarm(lab, "service", "create", *QUICK, "--name", name, "--mount", mount + ",target=/data", *options,
                 "busybox:1", "sleep", "900").stderr


def wait_error(lab, service, text):
    wait_for(text, lambda: any(text in t["Status"].get("Err", "") for t in lab.tasks(service)))


def status(lab, name):
    return lab.api("GET", f"/replicated-volumes/{name}")


def test_failed_conversion_keeps_the_task_and_its_data(lab):
    create(lab, "old", "source=files")
    task = lab.wait_running("old", 1)[0]
    file = pathlib.Path(inside(task, "/data/file"))
    file.write_text("kept")
    wait_for("the volume", lambda: lab.api("GET", f"/nodes/volumes/locate?name={task['NodeID']}/files")["Reported"])
    assert "volume files stays local: node" in refusal(lab, "volume", "convert", "files", "replicated")
    assert lab.api("GET", "/replicated-volumes") == []
    assert "not replicated" in refusal(lab, "volume", "create", "-d", "replicated", "files")
    warning = swarm(lab, "service", "update", "-d", "--mount-add", "source=files,target=/data,volume-driver=replicated",
                    "old").stderr
    assert "swarm volume convert files replicated" in warning
    wait_error(lab, "old", "swarm volume convert files replicated")
    assert file.read_text() == "kept"


def test_changing_the_driver_in_a_stack_file_gives_no_advice_that_loses_data(lab):
    def deploy(volume):
        text = ("services: {db: {image: 'busybox:1', command: sleep 900, init: true, volumes: ['data:/data']}}\n"
                f"volumes: {{data: {volume}}}\n")
        return swarm(lab, "stack", "deploy", "--resolve-image", "never", "-c", "-", "book", stdin=text).stderr

    deploy("{}")
    task = lab.wait_running("book_db", 1)[0]
    pathlib.Path(inside(task, "/data/file")).write_text("kept")
    locate = f"/nodes/volumes/locate?name={task['NodeID']}/book_data"
    wait_for("the volume", lambda: lab.api("GET", locate)["Reported"])
    for size in ("64M", "128M"):
        warnings = deploy(f"{{driver: replicated, driver_opts: {{size: {size}}}}}")
        assert "swarm volume convert book_data replicated" in warnings and "remove" not in warnings
    wait_error(lab, "book_db", "swarm volume convert book_data replicated")
    why = swarm(lab, "service", "why", "book_db").stdout
    assert "volume convert" in why and "volume import" not in why and "remove" not in why
    (service,) = [s for s in lab.api("GET", "/services?status=true") if s["Spec"]["Name"] == "book_db"]
    assert service["ServiceStatus"]["VolumeWait"].startswith("waiting for replicated volume book_data")
    assert "book_db: waiting for replicated volume book_data" in swarm(lab, "doctor", status=1).stdout
    assert "WARNING" not in deploy("{}")
    wait_for("the removal of the pending task", lambda: [t["ID"] for t in lab.tasks("book_db")] == [task["ID"]])
    assert pathlib.Path(inside(task, "/data/file")).read_text() == "kept"
    swarm(lab, "stack", "rm", "book")
    copy = f"{task['NodeID']}/book_data"  # otherwise the next stack with a service "db" counts as this one, renamed
    wait_for("its removal", lambda: swarm(lab, "volume", "rm", copy, check=False).returncode == 0)
    wait_for("the node's report", lambda: all(
        c["State"] == "lost" for c in lab.api("GET", "/nodes/volumes/copies?name=book_data")))


def test_task_waits_instead_of_using_a_local_volume(lab, tmp_path):
    stack = tmp_path / "stack.yml"
    stack.write_text("version: '3.8'\nservices: {db: {image: 'busybox:1', volumes: ['data:/data']}}\n"
                     "volumes: {data: {driver: replicated, driver_opts: {size: 64M}}}\n")
    deploy = ("stack", "deploy", "--resolve-image", "never", "-c", str(stack), "shop")
    lab.docker(*deploy)
    wait_error(lab, "shop_db", "waiting for replicated volume shop_data: no node can hold a copy: node1: ")
    assert "a replicated volume of the task is not available" in swarm(lab, "service", "why", "shop_db").stdout
    tasks = [t["ID"] for t in lab.tasks("shop_db")]
    lab.docker(*deploy)
    assert [t["ID"] for t in lab.tasks("shop_db")] == tasks
    assert (status(lab, "shop_data")["Size"], status(lab, "shop_data")["Services"]) == (64 << 20, ["shop_db"])
    assert volumes(lab)["shop_data"] == "replicated" and "shop_data" not in volumes(lab, 2)
    assert "shop_data pending" in swarm(lab, "volume", "ls", "--all-nodes", "--format", "{{.Name}} {{.State}}").stdout
    assert 'swarm_replicated_volume_available{volume="shop_data"} 0' in metrics(lab)
    assert 'swarm_replicated_volume_state{volume="shop_data",state="pending"} 1' in metrics(lab)
    for node in (1, 2):
        assert "shop_data is a replicated volume" in lab.docker(
            "create", "-v", "shop_data:/data", "busybox:1", node=node, check=False).stderr
    assert "in use by service shop_db" in refusal(lab, "volume", "rm", "shop_data")
    assert "replicated volumes depend on it" in swarm(lab, "network", "rm", "ingress", stdin="y\n", check=False).stderr
    swarm(lab, "service", "rm", "shop_db")
    swarm(lab, "volume", "prune", "-af")
    lab.docker("volume", "rm", "shop_data")
    assert "shop_data" not in volumes(lab)


@pytest.mark.slow
def test_wait_fails_early_if_no_node_can_hold_a_copy(lab):
    result = swarm(lab, "service", "create", "--wait", "--wait-timeout", "50s", "--no-resolve-image", "--name", "early",
                   "--mount", "source=early,target=/data,volume-driver=replicated", "busybox:1", status=1)
    assert "no node can hold a copy: node1: " in result.stderr and "timed out" not in result.stderr
    swarm(lab, "service", "rm", "early")
    swarm(lab, "volume", "rm", "early")


def test_volume_commands(lab):
    lab.docker("volume", "create", "-d", "replicated", "-o", "size=1G", "--label", "a=b", "made")
    swarm(lab, "volume", "resize", "made", "2G")
    volume = json.loads(swarm(lab, "volume", "inspect", "made").stdout)[0]
    assert (volume["Options"], volume["Labels"]) == ({"size": "2048M"}, {"a": "b"})
    assert "secret" not in json.dumps(volume).lower()
    assert swarm(lab, "volume", "ls", "-q", "-f", "label=a=b", "-f", "driver=replicated").stdout == "made\n"
    assert "three managers" in create(lab, "byname", "source=made")
    wait_error(lab, "byname", "waiting for replicated volume made: no node can hold a copy: node1: ")
    swarm(lab, "volume", "rm", "--force", "absent")
    for command, text in (("create -d replicated -o sise=1G typo", 'invalid option "sise"'),
                          ("create -d replicated -o size=1k tiny", "from 16M"),
                          ("create -d replicated", "needs a name"),
                          ("move made node2", "is not available"),
                          ("promote node1/made", "--accept-data-loss"),
                          ("promote --accept-data-loss node1/made", "has no copy"),
                          ("convert made nfs", "the driver must be"),
                          ("resize absent 1G", "no replicated volume"),
                          ("rm absent", "no such volume")):
        assert text in refusal(lab, "volume", *command.split())


def test_no_local_volume_gets_the_name_of_a_replicated_one(lab):
    swarm(lab, "volume", "create", "-d", "replicated", "mail")
    for node in (1, 2):
        for options in ((), ("-d", "local", "-o", "type=tmpfs", "-o", "device=tmpfs")):
            said = lab.docker("volume", "create", *options, "mail", node=node, check=False).stderr
            assert "mail is a replicated volume" in said
        assert "mail" not in lab.docker("volume", "ls", "-q", "-f", "driver=local", node=node).stdout
    swarm(lab, "volume", "rm", "mail")
    lab.docker("volume", "create", "mail", node=2)
    lab.docker("volume", "rm", "mail", node=2)


def test_unsupported_mounts_get_a_warning(lab):
    assert "global service" in create(lab, "each", "source=each,volume-driver=replicated", "--mode", "global")
    assert "valid name" in create(lab, "bytask", "source=v{{.Task.ID}},volume-driver=replicated")
    wait_error(lab, "bytask", "needs a valid name")
    assert "copies" in create(lab, "option", "source=opt,volume-driver=replicated,volume-opt=copies=3")
    wait_error(lab, "option", 'invalid option "copies"')
    swarm(lab, "service", "rm", "each", "bytask", "option")


@pytest.mark.slow
def test_unavailable_volume_is_reported_and_survives_a_restore(lab, tmp_path):
    swarm(lab, "volume", "create", "-d", "replicated", "-o", "size=32M", "alone")
    with serve(lab, 9001) as server:
        swarm(lab, "alert", "add", "hook", f"http://{HOST}:9001/")
        assert "is not available" in wait_alert(server, "begin", "volume-unavailable")
        swarm(lab, "alert", "rm", "hook")
    assert "A volume is not available" in swarm(lab, "doctor", check=False).stdout
    (tmp_path / "key").write_text(swarm(lab, "backup", str(tmp_path / "state")).stdout)
    swarm(lab, "leave", "--force")
    swarm(lab, "restore", "--key-file", str(tmp_path / "key"), str(tmp_path / "state"))
    wait_for("the confirmation", lambda: status(lab, "alone")["State"] == "pending", 60)
    assert status(lab, "alone")["Size"] == 32 << 20


def test_plugin_named_replicated_keeps_working(lab, tmp_path):
    with MockVolumePlugin(plugin_dir(lab, 1) / "replicated.sock", tmp_path) as plugin:
        wait_reported(lab, 1, "replicated")
        lab.docker("volume", "create", "-d", "replicated", "-o", "copies=3", "first")
        assert "managers" not in create(lab, "plugged", "source=second,volume-driver=replicated")
        lab.wait_running("plugged", 1, 120)  # after a restore, an exclusive task waits for the former leases
        assert {body["Name"] for method, body in plugin.calls if method == "Create"} == {"first", "second"}
        assert not {"first", "second"} & {v["Name"] for v in lab.api("GET", "/replicated-volumes")}
        swarm(lab, "service", "rm", "plugged")
        wait_for("the unmount", lambda: not plugin.mounts)


@pytest.mark.slow
def test_leader_cancels_a_conversion_for_which_no_client_waits():
    """In a new cluster the request is accepted, because no node has said yet that it lacks DRBD."""
    lab = make_lab("replconv", 1, managers=1)
    try:
        create(lab, "old", "source=files")
        task = lab.wait_running("old", 1)[0]
        pathlib.Path(inside(task, "/data/file")).write_text("kept")
        wait_for("the volume", lambda: lab.api("GET", f"/nodes/volumes/locate?name={task['NodeID']}/files")["Reported"])
        swarm(lab, "volume", "convert", "--detach", "files", "replicated")
        assert status(lab, "files")["ConvertingTo"] == "replicated"
        wait_for("the cancellation", lambda: lab.api("GET", "/replicated-volumes") == [], timeout=60)
        wait_for("one task", lambda: [t["DesiredState"] for t in lab.tasks("old")].count("running") == 1)
        assert pathlib.Path(inside(lab.wait_running("old", 1)[0], "/data/file")).read_text() == "kept"
        assert "the volume stays local: node1: " in swarm(lab, "doctor", check=False).stdout
    finally:
        lab.down()


def test_deploy_with_replicate_names_all_obstacles_and_changes_nothing(lab, tmp_path):
    def service(volume, **more):
        return {"image": "busybox:1", "command": "sleep 900", "volumes": [f"{volume}:/data"], **more}

    lab.api("POST", "/volumes/create", {"Name": "outside"})
    (tmp_path / "compose.yaml").write_text(json.dumps({
        "services": {"db": service("rows"), "agent": service("state", deploy={"mode": "global"}),
                     "reader": service("outside"),
                     "cache": service("cache", deploy={"labels": {"swarm.mount./data": "disposable"}})},
        "volumes": {"rows": {}, "state": {}, "cache": {}, "outside": {"external": True}}}))
    for options in (["--dry-run"], []):
        said = swarm(lab, "deploy", "--replicate", *options, "safe", cwd=tmp_path, status=1).stderr
        assert "--replicate needs three managers" in said
        assert "safe_rows cannot be replicated: fewer than two nodes can hold a copy" in said
        assert "DRBD" in said.upper() and "has not reported" not in said
        assert "safe_state cannot be replicated: service safe_agent has another one on each node" in said
        assert "outside cannot be replicated: it is external" in said
        assert "safe_cache" not in said
    assert "safe" not in swarm(lab, "stack", "ls").stdout
