# SPDX-License-Identifier: Apache-2.0
"""A project is handled as one: short names in its directory, "stack stop", "stack start" and "stack rm --volumes"."""
import functools
import json
import subprocess

import pytest

from helpers import cli
from helpers.fake_daemon import FakeDaemon
from helpers.lab import ApiError, make_lab, wait_for
from helpers.project_folder import commit

# Each server logs its start and its end. It takes a moment to stop, and writes to its VOLUME only then.
SERVE = """#!/bin/sh
trap 'sleep 0.5; echo $1 stops | tee /cache/last; exit 0' TERM
echo $1 starts
touch /started
while :; do sleep 0.1; done
"""
QUICK = {"update_config": {"monitor": "1ms"}}
PROJECT = {
    "services": {
        "db": {"image": "server:1", "command": "serve db", "volumes": ["rows:/data"], "deploy": QUICK,
               "healthcheck": {"test": "test -e /started", "interval": "100ms", "retries": 300}},
        "migrate": {"image": "busybox:1", "command": "echo migrates",
                    "depends_on": {"db": {"condition": "service_healthy"}}},
        "web": {"image": "server:1", "command": "serve web", "deploy": {**QUICK, "replicas": 2},
                "depends_on": {"migrate": {"condition": "service_completed_successfully"}}},
        "report": {"image": "busybox:1", "command": "true", "deploy": {"labels": {"swarm.cron": "0 0 1 1 *"}}},
    },
    "volumes": {"rows": {}},
}


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    lab = make_lab("wholestack", 2, managers=1)
    try:
        folder = tmp_path_factory.mktemp("image")
        (folder / "serve").write_text(SERVE)
        (folder / "serve").chmod(0o755)
        (folder / "Dockerfile").write_text("FROM busybox:1\nCOPY serve /bin/\nVOLUME /cache\n")
        cli.swarm(lab, "build", "-q", "-t", "server:1", folder)
        yield lab
    finally:
        lab.down()


def deployed(lab, folder, name, project=PROJECT):
    """Returns the client in that folder."""
    folder.mkdir(exist_ok=True)
    (folder / "compose.yaml").write_text(json.dumps(project))
    cli.swarm(lab, "deploy", name, cwd=folder)
    return functools.partial(cli.swarm, lab, cwd=folder)


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return tmp_path_factory.mktemp("shop")


@pytest.fixture(scope="module")
def shop(lab, folder):
    return deployed(lab, folder, "shop")


def events(shop):
    lines = shop("stack", "logs", "--raw", "--timestamps").stdout.splitlines()
    return [line.split(" ", 1)[1] for line in sorted(lines)]


def volumes(lab, prefix):
    return sorted({ref.split("/")[1] for ref in cli.swarm(lab, "volume", "ls", "--all-nodes", "-q").stdout.split()
                   if ref.split("/")[1].startswith(prefix)})


def test_short_names_mean_the_stack_of_the_folder(lab, shop, folder):
    lines = shop("service", "logs", "web", "db").stdout.splitlines()
    assert {line.split(".")[0] for line in lines} == {"shop_web", "shop_db"}
    assert shop("service", "exec", "web.2", "echo", "db").stdout == "db\n"
    assert shop("service", "run", "db", "echo", "web").stdout == "web\n"
    # Only the server itself has its name in this file.
    assert "db" in shop("service", "exec", "db", "cat", "/etc/hosts").stdout.split()
    assert "db" not in shop("service", "run", "db", "cat", "/etc/hosts").stdout.split()
    assert shop("service", "scale", "-d", "web=2").stdout.startswith("shop_web scaled")
    (folder / "sub").mkdir()
    (folder / "sub/web").write_text("local")
    shop("service", "cp", "web", "db:/tmp/", cwd=folder / "sub")
    assert shop("service", "exec", "db", "cat", "/tmp/web").stdout == "local"
    for command in "ps", "services", "history":
        assert shop("stack", command).stdout.split()[:1] == shop("stack", command, "shop").stdout.split()[:1]
    assert "shop_web" in shop("stack", "diff", "-c", "compose.yaml").stdout
    assert "shop_migrate" in shop("stack", "services").stdout
    assert {"web", "shop_web"} <= set(complete(lab, folder))
    assert "web" not in complete(lab, folder.parent)
    assert "no such" in shop("service", "logs", "web", cwd=folder.parent, status=1).stderr
    assert "stack ps shop" in shop("stack", "ps", cwd=folder.parent, status=1).stderr
    shop("stack", "stop", status=1)


def complete(lab, folder):
    return subprocess.run([cli.SWARM, "__complete", "-H", "unix://" + lab.sock(1), "service", "logs", ""],
                          cwd=folder, capture_output=True, text=True, timeout=30, check=True).stdout.split()


def test_full_name_wins(lab, shop):
    lab.create("db", replicas=0)
    assert shop("service", "inspect", "-f", "{{.Spec.Name}}", "db", "web").stdout.split() == ["db", "shop_web"]
    assert shop("service", "rm", "db").stdout == "db\n"


def test_several_stacks_of_a_folder_are_listed(lab, tmp_path):
    project = {"services": {"api": {"image": "server:1", "command": "serve api", "deploy": {"replicas": 0}}}}
    deployed(lab, tmp_path, "live", project)
    here = deployed(lab, tmp_path, "staging", project)
    assert here("service", "rm", "api", status=1).stderr.split()[-2:] == ["live_api", "staging_api"]
    assert "stack ps staging" in here("stack", "ps", status=1).stderr
    here("service", "inspect", "live_api", "staging_api")
    here("stack", "rm", "staging")
    assert here("service", "inspect", "-f", "{{.Spec.Name}}", "api").stdout == "live_api\n"


def test_stop_and_start_go_in_order_and_keep_data_and_replicas(lab, shop):
    shop("service", "exec", "db", "sh", "-c", "echo row >/data/rows")
    shop("service", "scale", "web=3")
    before = len(events(shop))
    assert shop("stack", "stop", "shop").stdout.split()[2:9:3] == ["shop_web", "shop_migrate", "shop_db"]
    assert events(shop)[before:] == ["web stops"] * 3 + ["db stops"]
    assert "StoppedAt" in lab.service("shop_report")
    problems = lab.api("GET", "/problems")
    assert not problems["Problems"] and not problems["Pending"]
    shop("status")
    shop("stack", "stop", "shop")
    assert shop("service", "run", "db", "cat", "/data/rows").stdout == "row\n"

    assert shop("stack", "start", "shop").stdout.split()[2:6:3] == ["shop_db", "shop_migrate"]
    assert len(lab.running("shop_web")) == 3 and "StoppedAt" not in lab.service("shop_report")
    assert events(shop)[before + 4:] == ["db starts", "migrates"] + ["web starts"] * 3
    assert shop("service", "exec", "db", "cat", "/data/rows").stdout == "row\n"
    shop("service", "scale", "web=2")


def test_deploy_and_rollback_start_a_stopped_stack(lab, shop, folder):
    shop("stack", "stop", "shop")
    changed = json.loads(json.dumps(PROJECT))
    changed["services"]["web"]["environment"] = {"RELEASE": "2"}
    plan = shop("deploy", "--dry-run", "shop").stdout
    assert "restart service shop_db\n        it was stopped with its stack" in plan
    deployed(lab, folder, "shop", changed)
    assert "RELEASE=2" in shop("service", "exec", "web", "env").stdout
    shop("stack", "stop", "shop")
    shop("rollback")
    assert "RELEASE" not in shop("service", "exec", "web", "env").stdout
    assert len(lab.running("shop_db")) == 1
    migrations = events(shop).count("migrates")
    shop("stack", "stop", "shop")
    shop("stack", "start", "shop")
    assert events(shop).count("migrates") == migrations


def test_stopped_stack_has_its_data_after_a_drain(lab, shop):
    shop("service", "exec", "db", "sh", "-c", "echo drained >/data/drained")
    home = lab.number_of(lab.running("shop_db")[0]["NodeID"])
    shop("stack", "stop", "shop")
    shop("node", "update", "--availability", "drain", "--wait", f"node{home}")
    shop("stack", "start", "shop")
    assert lab.number_of(lab.running("shop_db")[0]["NodeID"]) != home
    assert shop("service", "exec", "db", "cat", "/data/drained").stdout == "drained\n"
    shop("node", "update", "--availability", "active", f"node{home}")


def test_run_of_a_step_names_the_command_that_repeats_it(shop):
    before = events(shop).count("migrates")
    assert '"swarm service restart shop_migrate"' in shop("service", "run", "migrate", status=125).stderr
    shop("service", "restart", "shop_migrate")
    wait_for("the output of the step", lambda: events(shop).count("migrates") == before + 1)


def test_removal_asks_and_deletes_only_the_volumes_that_nobody_else_uses(lab, tmp_path):
    def server(*mounts, node):
        return {"image": "server:1", "command": "serve it", "volumes": mounts,
                "deploy": {**QUICK, "placement": {"constraints": [f"node.hostname==node{node}"]}}}

    cli.swarm(lab, "volume", "create", "old_given")
    old = deployed(lab, tmp_path / "old", "old", {
        "services": {"a": server("own:/own", "shared:/shared", "old_given:/given", node=1),
                     "b": server("far:/far", node=2)},
        "volumes": {"own": {}, "shared": {}, "far": {}, "old_given": {"external": True}}})
    other = deployed(lab, tmp_path / "other", "other", {
        "services": {"c": server("old_shared:/shared:ro", node=1)}, "volumes": {"old_shared": {"external": True}}})
    other("stack", "stop", "other")

    declined = old("stack", "rm", "--volumes", "old", stdin="n\n", status=1).stdout
    assert "  volume old_far on node2\n  volume old_own on node1\n" in declined
    assert "old_shared on node1 is not deleted, because other_c uses it" in declined
    assert len(lab.running("old_a")) == 1
    old("stack", "rm", "--volumes", "old", stdin="y\n")
    assert volumes(lab, "old") == ["old_given", "old_shared"]

    # It also finds them after a removal that has kept them.
    other("stack", "rm", "--detach=false", "other")
    wait_for("the removal of the containers",
             lambda: "other_c" not in json.dumps(lab.api("GET", "/containers/json?all=1")))
    assert volumes(lab, "other")
    old("stack", "rm", "--volumes", "old", "other", stdin="y\ny\n")
    assert volumes(lab, "o") == ["old_given"]


def on_node1(*mounts, **definitions):
    return {"services": {"a": {"image": "server:1", "command": "serve it", "volumes": mounts,
                               "deploy": {**QUICK, "placement": {"constraints": ["node.hostname==node1"]}}}},
            "volumes": definitions}


def test_removal_of_volumes_waits_for_the_tasks_of_an_earlier_removal(lab, tmp_path):
    project = on_node1("rows:/data", rows={})
    project["services"]["a"]["command"] = [
        "sh", "-c", "trap 'sleep 4; touch /cache/last; exit' TERM; while :; do sleep 0.1; done"]
    here = deployed(lab, tmp_path, "slow", project)
    here("stack", "rm", "slow")
    r = here("stack", "rm", "--volumes", "slow", stdin="y\n")
    assert "Removing volume slow_rows on node1" in r.stdout and "Nothing found" not in r.stderr, r
    assert "Removing volume slow_a.cache" in r.stdout and volumes(lab, "slow") == []


def test_removal_of_an_unknown_stack_fails_only_with_volumes(lab):
    assert "nothing found" in cli.swarm(lab, "stack", "rm", "--volumes", "--force", "shpo", status=1).stderr
    assert "Nothing found" in cli.swarm(lab, "stack", "rm", "shpo").stderr


def test_removal_reports_each_volume_that_it_has_listed(lab, tmp_path):
    commit(tmp_path, {"site/index": "text"})
    here = deployed(lab, tmp_path, "unwritten", on_node1("./site:/site"))
    said = here("stack", "rm", "--volumes", "--force", "unwritten").stdout
    assert said.count("volume unwritten.site on node1") == 2 and "Removing volume unwritten.site" in said, said


def test_repeated_removal_asks_before_it_deletes_a_volume_that_became_external(lab, tmp_path):
    deployed(lab, tmp_path, "twice", on_node1("rows:/data", rows={}))
    here = deployed(lab, tmp_path, "twice", on_node1("rows:/data", rows={"external": True, "name": "twice_rows"}))
    assert "because it is external" in here("stack", "rm", "--volumes", "--force", "twice").stdout
    assert "--force does not apply" in here("stack", "rm", "--volumes", "--force", "twice", status=1).stdout
    assert volumes(lab, "twice") == ["twice_rows"]


def test_removal_asks_if_the_service_with_the_external_volume_is_gone_already(lab, tmp_path):
    deployed(lab, tmp_path, "half", on_node1("rows:/data", rows={}))
    project = on_node1("rows:/data", rows={"external": True, "name": "half_rows"})
    project["services"]["b"] = on_node1()["services"]["a"]
    here = deployed(lab, tmp_path, "half", project)
    here("service", "rm", "half_a")
    wait_for("the removal of its container",
             lambda: "half_a" not in json.dumps(lab.api("GET", "/containers/json?all=1")))
    assert "--force does not apply" in here("stack", "rm", "--volumes", "--force", "half", status=1).stdout
    assert volumes(lab, "half_rows") == ["half_rows"]


def test_force_applies_to_relative_and_anonymous_mounts(lab, tmp_path):
    commit(tmp_path, {"code/file": "code", "uploads/file": "plan", "conf": "a"})
    before = volumes(lab, "")
    here = deployed(lab, tmp_path, "kinds", on_node1("./code:/code:ro", "./uploads:/uploads", "./conf:/conf", "/own"))
    here("service", "exec", "a", "touch", "/uploads/new", "/own/new")
    here("stack", "rm", "--volumes", "--force", "kinds")
    wait_for("the removal of its volumes", lambda: set(volumes(lab, "")) <= set(before))


def test_template_in_a_name_keeps_no_unrelated_volume(lab, tmp_path):
    cli.swarm(lab, "service", "create", "-d", "--name=pernode", "--replicas=0", "--mount=src={{.Node.ID}},dst=/a",
              "--mount=src={{.Node.Hostname}},dst=/b", "busybox:1")
    here = deployed(lab, tmp_path, "named",
                    on_node1("rows:/data", "node:/node", rows={}, node={"name": "{{.Node.ID}}"}))
    said = here("stack", "rm", "--volumes", "--force", "named").stdout
    here("service", "rm", "pernode")
    assert volumes(lab, "named") == [] and said.count("because pernode uses it") == 1, said


@pytest.mark.parametrize("failing", range(6))
def test_removal_fails_if_a_node_misses_one_request_for_its_volumes(tmp_path, failing):
    replies = [{"Nodes": [{"Volumes": [{"Name": "shop_rows"}]}]}] * 6
    replies[failing] = {"Nodes": [{"Reason": "failed", "Error": "it is not connected"}]}
    daemon = FakeDaemon(str(tmp_path / "s"), [
        ("POST /nodes/volumes", iter(replies).__next__),
        ("GET /nodes", [{"ID": "n1"}]), ("DELETE /stacks/shop", (404, {"message": "no record"})), ("GET .*s", [])])
    r = subprocess.run([cli.SWARM, "-H", daemon.host, "stack", "rm", "--volumes", "shop"], input="y\n",
                       capture_output=True, text=True, timeout=30)
    daemon.shutdown()
    daemon.server_close()
    assert r.returncode == 1 and "node n1: it " in r.stderr, r
    assert ("nothing was removed" if failing < 3 else "may have volumes left") in r.stderr


def test_removal_keeps_an_unlabelled_volume_on_a_node_that_the_stack_never_used(lab, tmp_path):
    cli.swarm(lab, "volume", "create", "plain_rows")
    here = deployed(lab, tmp_path, "plain", on_node1("rows:/data", rows={}))
    cli.swarm(lab, "volume", "create", "plain_rows", node=2)
    assert "plain_rows on node2 is not deleted" in here("stack", "rm", "--volumes", "--force", "plain").stdout
    listed = here("volume", "ls", "--all-nodes", "-q").stdout.split()
    assert [ref for ref in listed if "plain" in ref] == ["node2/plain_rows"]


def test_stack_may_be_named_folders(lab, tmp_path):
    here = deployed(lab, tmp_path, "folders", on_node1())
    with pytest.raises(ApiError, match="serial"):  # a parameter that only the watch reads
        lab.api("GET", "/stacks/folders/watch?serial=x")
    assert "it starts" in here("stack", "logs").stdout


def test_removal_of_volumes_removes_nothing_while_a_node_is_down(lab, tmp_path):
    here = deployed(lab, tmp_path, "early", on_node1("rows:/data", rows={}))
    lab.run("kill", 2, "swarmd", "KILL")
    try:
        assert "nothing was removed" in here("stack", "rm", "--volumes", "--force", "early", status=1).stderr
        assert len(lab.running("early_a")) == 1
    finally:
        lab.run("start", 2)
