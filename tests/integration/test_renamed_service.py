# SPDX-License-Identifier: Apache-2.0
"""A deploy removes a renamed service before it creates the new one, which must still wait for the data."""
import json
import pathlib

import pytest

from helpers.cli import swarm
from helpers.lab import wait_for
from helpers.node_folders import lab_with_folders
from helpers.task_files import wait_content


@pytest.fixture(scope="module")
def top(tmp_path_factory):
    return tmp_path_factory.mktemp("renamed")


@pytest.fixture(scope="module")
def lab(top):
    with lab_with_folders("renamed", 2, top) as lab:
        yield lab


def writer(source, *constraints):
    return {"image": "busybox:1", "command": ["sh", "-c", "echo row >>/data/log; exec sleep 100000"],
            "stop_grace_period": "0s", "volumes": [f"{source}:/data"],
            "deploy": {"update_config": {"monitor": "1ms"}, "placement": {"constraints": constraints}}}


def deploy(lab, stack, service, source, *constraints, **others):
    file = {"services": {service: writer(source, *constraints), **others}}
    if not isinstance(source, pathlib.Path):
        file["volumes"] = {source: {}}
    deploy_file(lab, stack, file)


def deploy_file(lab, stack, file):
    swarm(lab, "stack", "deploy", "--detach", "--prune", "--resolve-image=never", "-c", "-", stack,
          stdin=json.dumps(file))


def wait_written(lab, stack):
    def is_reported():
        items = json.loads(swarm(lab, "status", "--format=json", check=False).stdout)["Data"]["Items"]
        return any(f"{stack}_db" in item["Services"] and item["Content"] == "data" for item in items)

    wait_for("the report of the data", is_reported)


def write_on_node2(lab, stack, source):
    deploy(lab, stack, "db", source, "node.hostname==node2")
    wait_content(lab, f"{stack}_db", "/data/log", "row\n")
    wait_written(lab, stack)


def assert_waits(lab, name, part):
    def decided():
        return [t for t in lab.tasks(name) if t.get("NodeID") or part in t["Status"].get("Err", "")]

    task, = wait_for("a decision about the task", decided)
    assert not task.get("NodeID"), "it starts without its data"


def new_folder(top, name):
    for node in "1", "2":
        (top / node / name).mkdir()
    return top / "own" / name


def test_folder_on_an_excluded_node_is_awaited(lab, top):
    folder = new_folder(top, "shop")
    write_on_node2(lab, "shop", folder)
    deploy(lab, "shop", "postgres", folder, "node.hostname==node1")
    assert_waits(lab, "shop_postgres", "to run elsewhere, copy the folder")


def test_folder_is_awaited_although_another_service_has_that_path_on_an_allowed_node(lab, top):
    folder = new_folder(top, "forum")
    write_on_node2(lab, "forum", folder)
    deploy(lab, "neighbor", "db", folder, "node.hostname==node1")
    wait_content(lab, "neighbor_db", "/data/log", "row\n")
    deploy(lab, "forum", "postgres", folder, "node.hostname==node1")
    assert_waits(lab, "forum_postgres", f"swarm volume use --from node2 NODE/{folder}")
    swarm(lab, "volume", "use", "--from", "node2", f"node1/{folder}")
    wait_content(lab, "forum_postgres", "/data/log", "row\nrow\n")


def test_folder_is_awaited_although_the_stack_has_that_path_on_an_allowed_node(lab, top):
    folder = new_folder(top, "chat")
    cache = {**writer(folder, "node.hostname==node1"), "command": "sh -c 'echo cache >>/data/log; sleep 100000'"}
    write_on_node2(lab, "chat", folder)
    deploy(lab, "chat", "db", folder, "node.hostname==node2", cache=cache)
    wait_content(lab, "chat_cache", "/data/log", "cache\n")
    deploy(lab, "chat", "postgres", folder, "node.hostname==node1", cache=cache)
    assert_waits(lab, "chat_postgres", f"swarm volume use --from node2 NODE/{folder}")
    deploy(lab, "chat", "sql", folder, cache=cache)
    wait_content(lab, "chat_sql", "/data/log", "row\nrow\n")


def test_folder_is_awaited_although_another_service_goes_on_using_it(lab, top):
    folder = new_folder(top, "news")
    backup = {**writer(folder, "node.hostname==node2"), "command": "sleep 100000"}
    write_on_node2(lab, "news", folder)
    deploy(lab, "news", "db", folder, "node.hostname==node2", backup=backup)
    wait_content(lab, "news_backup", "/data/log", "row\n")
    deploy(lab, "news", "postgres", folder, "node.hostname==node1", backup=backup)
    assert_waits(lab, "news_postgres", "to run elsewhere, copy the folder")


def test_each_replica_awaits_the_folder_with_its_slot_number(lab, top):
    def replicas(node):
        service = writer(top / "own" / "slot{{.Task.Slot}}", f"node.hostname=={node}")
        service["deploy"]["replicas"] = 2
        return service

    def written():
        items = json.loads(swarm(lab, "status", "--format=json", check=False).stdout)["Data"]["Items"]
        return sum("logs_db" in item["Services"] and item["Content"] == "data" for item in items) == 2

    def decided():
        tasks = lab.tasks("logs_postgres")
        tasks = [t for t in tasks if t.get("NodeID") or "folder" in t["Status"].get("Err", "")]
        return len(tasks) == 2 and tasks

    new_folder(top, "slot1")
    backup = {**writer(new_folder(top, "slot2"), "node.hostname==node2"), "command": "sleep 100000"}
    deploy_file(lab, "logs", {"services": {"db": replicas("node2"), "backup": backup}})
    wait_content(lab, "logs_backup", "/data/log", "row\n")
    wait_for("the report of the data", written)
    deploy_file(lab, "logs", {"services": {"postgres": replicas("node1"), "backup": backup}})
    assert not any(t.get("NodeID") for t in wait_for("a decision about the tasks", decided))


def test_folder_is_awaited_by_a_second_service_that_is_renamed_with_another_command(lab, top):
    folder = new_folder(top, "maps")
    write_on_node2(lab, "maps", folder)
    saver = {**writer(folder, "node.hostname==node1"), "command": "sleep 100000"}
    deploy(lab, "maps", "postgres", folder, "node.hostname==node1", saver=saver)
    assert_waits(lab, "maps_postgres", "to run elsewhere, copy the folder")
    assert_waits(lab, "maps_saver", "to run elsewhere, copy the folder")


def test_name_of_an_undone_rename_is_free_for_a_service_with_its_own_folder(lab, top):
    folder = new_folder(top, "docs")
    write_on_node2(lab, "docs", folder)
    deploy(lab, "docs", "postgres", folder, "node.hostname==node1")
    assert_waits(lab, "docs_postgres", "to run elsewhere, copy the folder")
    deploy(lab, "docs", "db", folder, "node.hostname==node2")
    wait_content(lab, "docs_db", "/data/log", "row\nrow\n")
    deploy(lab, "docs", "db", folder, "node.hostname==node2", postgres=writer(folder, "node.hostname==node1"))
    wait_content(lab, "docs_postgres", "/data/log", "row\n")


def test_spread_service_continues_on_the_folder_of_a_job(lab, top):
    folder = new_folder(top, "feed")
    job = writer(folder, "node.hostname==node2")
    job["deploy"] = {"mode": "replicated-job", "placement": job["deploy"]["placement"]}
    spread = writer(folder)
    spread["deploy"]["placement"]["max_replicas_per_node"] = 1
    deploy_file(lab, "feed", {"services": {"db": job}})
    wait_written(lab, "feed")
    deploy_file(lab, "feed", {"services": {"postgres": spread}})
    wait_content(lab, "feed_postgres", "/data/log", "row\nrow\n")


def test_folder_that_is_shared_within_the_stack_is_preferred_to_that_of_a_removed_service(lab, top):
    folder = new_folder(top, "mail")
    write_on_node2(lab, "mail", folder)
    backup = {**writer(folder, "node.hostname==node1"), "command": "sleep 100000"}
    deploy(lab, "mail", "queue", folder, "node.hostname==node1",
           db=writer(folder, "node.hostname==node2"), backup=backup)
    wait_content(lab, "mail_queue", "/data/log", "row\n")
    deploy(lab, "mail", "spool", folder, "node.hostname==node1", backup=backup)
    wait_content(lab, "mail_spool", "/data/log", "row\nrow\n")


def test_service_of_another_stack_gets_its_own_folder(lab, top):
    folder = new_folder(top, "wiki")
    write_on_node2(lab, "wiki", folder)
    swarm(lab, "stack", "rm", "wiki")
    deploy(lab, "other", "db", folder, "node.hostname==node1")
    wait_content(lab, "other_db", "/data/log", "row\n")


def test_volume_on_a_removed_node_is_awaited(lab):
    write_on_node2(lab, "blog", "data")
    lab.run("kill", 2, "all")
    swarm(lab, "node", "rm", "--force", "node2")
    deploy(lab, "blog", "postgres", "data")
    assert_waits(lab, "blog_postgres", "which was removed")
