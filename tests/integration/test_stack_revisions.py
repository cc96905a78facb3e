# SPDX-License-Identifier: Apache-2.0
"""What users see of revisions: withdrawal, "swarm rollback", "stack history", and remembered options."""
import json
import re

import pytest

from helpers.cli import SWARM, swarm
from helpers.lab import make_lab, wait_for
from helpers.project_folder import commit, git, write
from helpers.task_files import inside, wait_content

pytestmark = pytest.mark.slow

SLEEP = ["sleep", "100000"]
CRASH = ["sh", "-c", "echo no database; exit 3"]


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("revisions", 1)
    yield lab
    lab.down()


def service(command=SLEEP, deploy=None, **keys):
    return {"image": "busybox:1", "command": command, "stop_grace_period": "0s", **keys,
            "deploy": {"update_config": {"monitor": "1s"}, "restart_policy": {"delay": "100ms"}, **(deploy or {})}}


def compose(name="compose.yaml", top=None, **services):
    return {name: json.dumps({"services": services, **(top or {})})}


def history(lab, stack):
    lines = swarm(lab, "stack", "history", "--format", "json", "--no-trunc", stack).stdout.splitlines()
    return [json.loads(line) for line in lines]


def program(lab):
    return f"swarm --host=unix://{lab.sock(1)}"


def names(lab, stack):
    return sorted(swarm(lab, "stack", "services", "--format", "{{.Name}}", stack).stdout.split())


def env_of(lab, name):
    return lab.service(name)["Spec"]["TaskTemplate"]["ContainerSpec"].get("Env", [])


def task_of(lab, name):
    return lab.wait_running(name, 1)[0]["ID"]


def test_broken_release_is_withdrawn_as_a_whole(lab, tmp_path):
    def release(n, web):
        write(tmp_path, compose(
            migrate=service(["echo", str(n)]), worker=service(environment={"RELEASE": n}), db=service(),
            web=service(web, depends_on={"migrate": {"condition": "service_completed_successfully"}})))

    release(1, SLEEP)
    swarm(lab, "deploy", "broken", cwd=tmp_path)
    db = task_of(lab, "broken_db")
    release(2, CRASH)
    said = swarm(lab, "deploy", "broken", cwd=tmp_path, status=1).stderr
    assert said.startswith("broken_web: ") and "| no database\n" in said
    assert "Revision 2 was withdrawn. Stack broken runs revision 1 again.\n" in said
    assert "Service broken_migrate had completed, and its changes to data were not undone.\n" in said
    assert env_of(lab, "broken_worker") == ["RELEASE=1"] and task_of(lab, "broken_db") == db
    assert lab.wait_running("broken_web", 1)[0]["Spec"]["ContainerSpec"]["Args"] == SLEEP
    assert [t["Spec"]["ContainerSpec"]["Args"] for t in lab.tasks("broken_migrate")].count(["echo", "1"]) == 1
    assert [(r["Result"], r["Current"]) for r in history(lab, "broken")] == [("worked", True), ("withdrawn", False)]


def test_deploy_prints_only_changes_and_the_result(lab, tmp_path):
    def release(n, *options):
        write(tmp_path, {"key": str(n), **compose(
            top={"secrets": {"key": {"file": "key"}}, "volumes": {"data": {}}}, db=service(volumes=["data:/data"]),
            migrate=service(["true"]), web=service(
                secrets=["key"], depends_on={"migrate": {"condition": "service_completed_successfully"}}))})
        lines = swarm(lab, "deploy", *options, "terse", cwd=tmp_path).output.splitlines()
        assert lines[0] == "Stack terse, from compose.yaml"
        return lines[1:]

    *first, label, survival = release(1)
    assert sorted(first) == [
        "Stack terse runs revision 1.", "create  network terse_default", "create  secret terse_key",
        "create  service terse_db", "create  service terse_migrate", "create  service terse_web"]
    assert label.endswith("=disposable for terse_db.")
    assert survival.startswith("Stack terse does not survive the loss of one machine")
    assert "terse does not survive" in swarm(lab, "status", check=False).stdout
    assert release(1) == ["No changes.", "Stack terse runs revision 1."]
    preview = release(2, "--dry-run")
    assert "run     service terse_migrate" in preview and preview[-1].startswith("0 to create, 1 to change")
    assert [line for line in release(2) if not line.startswith(" ")] == [
        "change  secret terse_key", "restart service terse_web", "Stack terse runs revision 2."]


@pytest.mark.slow
def test_deploy_names_only_the_service_that_is_slow(lab, tmp_path):
    write(tmp_path, compose(fast=service(), slow=service(deploy={"update_config": {"monitor": "18s"}})))
    assert re.findall(r"^waits_.*", swarm(lab, "deploy", "waits", cwd=tmp_path).stdout, re.M) == [
        "waits_slow: 1 of 1 tasks running, verifying that they are stable", "waits_slow: 1 of 1 tasks running"]


def test_failed_revision_stays_if_it_is_the_first_or_the_file_says_so(lab, tmp_path):
    pause = {"update_config": {"monitor": "1s", "failure_action": "pause"}}
    write(tmp_path, compose(web=service(CRASH, pause)))
    said = swarm(lab, "deploy", "stays", cwd=tmp_path, status=1).stderr
    assert "no other revision has worked" in said and "| no database\n" in said and "To go back" not in said
    write(tmp_path, compose(web=service(SLEEP, pause)))
    swarm(lab, "deploy", "stays", cwd=tmp_path)
    write(tmp_path, compose(web=service(CRASH, pause)))
    said = swarm(lab, "deploy", "stays", cwd=tmp_path, status=1).stderr
    assert "because the failure_action of stays_web says so" in said
    assert f"To go back: {program(lab)} rollback stays\n" in said
    assert "returns to revision 2\n" in swarm(lab, "rollback", cwd=tmp_path).stdout
    assert lab.wait_running("stays_web", 1)[0]["Spec"]["ContainerSpec"]["Args"] == SLEEP


def test_rollback_restores_files_secrets_and_services(lab, tmp_path):
    def release(n, **more):
        commit(tmp_path, {"page": f"page {n}", "key": f"key {n}", **compose(
            top={"secrets": {"key": {"file": "key"}}}, db=service(), **more,
            web=service(volumes=["./page:/page:ro"], secrets=["key"]))})
        return swarm(lab, "deploy", "back", cwd=tmp_path).stdout

    release(1, old=service())
    db = task_of(lab, "back_db")
    assert re.findall(".*back_old.*", release(2, new=service())) == ["remove  service back_old"]
    assert names(lab, "back") == ["back_db", "back_new", "back_web"]
    assert "create  service back_old\n" in swarm(lab, "rollback", "--dry-run", cwd=tmp_path).stdout
    assert len(history(lab, "back")) == 2
    swarm(lab, "rollback", cwd=tmp_path)
    assert names(lab, "back") == ["back_db", "back_old", "back_web"] and task_of(lab, "back_db") == db
    wait_content(lab, "back_web", "/page", "page 1")
    wait_content(lab, "back_web", "/run/secrets/key", "key 1")
    swarm(lab, "stack", "rollback", "back", "--to", 2)
    wait_content(lab, "back_web", "/page", "page 2")
    swarm(lab, "stack", "rollback", "back", "--to", 9, status=1)
    rows = history(lab, "back")
    assert [r["Origin"] for r in rows] == ["deploy", "deploy", "rollback to 1", "rollback to 2"]
    assert rows[1]["Commit"] == (tmp_path / ".git" / (tmp_path / ".git/HEAD").read_text().split()[1]).read_text()[:40]
    write(tmp_path, {"page": "uncommitted"})
    swarm(lab, "deploy", "back", cwd=tmp_path)
    assert history(lab, "back")[-1]["Commit"] == rows[1]["Commit"] + "-dirty"
    assert "\n5 * " in swarm(lab, "stack", "history", "back").stdout
    swarm(lab, "stack", "rm", "back")
    assert "has no revisions" in swarm(lab, "stack", "history", "back", status=1).stderr


def test_stopped_service_does_not_keep_a_removed_one(lab, tmp_path):
    write(tmp_path, compose(web=service(), old=service()))
    swarm(lab, "deploy", "stopped", cwd=tmp_path)
    swarm(lab, "service", "stop", "stopped_web")
    write(tmp_path, compose(web=service()))
    assert "the service is stopped" in swarm(lab, "deploy", "stopped", cwd=tmp_path, status=1).stderr
    wait_for("the removal", lambda: names(lab, "stopped") == ["stopped_web"])


def test_deploy_replaces_an_image_that_was_set_by_hand(lab, tmp_path):
    write(tmp_path, compose(web=service(deploy={"replicas": 0})))
    swarm(lab, "deploy", "hand", cwd=tmp_path)
    swarm(lab, "tag", "busybox:1", "debug:1")
    swarm(lab, "service", "update", "--detach", "--image", "debug:1", "hand_web")
    swarm(lab, "deploy", "hand", cwd=tmp_path)
    assert lab.service("hand_web")["Spec"]["TaskTemplate"]["ContainerSpec"]["Image"].startswith("busybox:1")


def test_rollback_prints_what_a_deploy_prints(lab, tmp_path):
    def release(n, *options):
        write(tmp_path, {"page": f"page {n}", "key": f"key {n}", **compose(
            top={"secrets": {"key": {"file": "key"}}}, reader=service(secrets=["key"]), same=service(),
            web=service(volumes=["./page:/page:ro"], environment={"DB_PASSWORD": f"word{n}"}, ports=["8472:80"]))})
        return swarm(lab, "deploy", *options, "diff", cwd=tmp_path).stdout.splitlines()[1:]

    release(1)
    release(2)
    expected = [line for line in release(1, "--dry-run") if not line.startswith("./page")]  # what it would send
    assert "        Env[DB_PASSWORD] changed" in expected
    assert swarm(lab, "rollback", "--dry-run", "diff").stdout.splitlines()[1:] == expected
    said = swarm(lab, "rollback", "diff").output
    assert said.splitlines() == ["Stack diff returns to revision 1", *expected[:-1], "Stack diff runs revision 3."]
    swarm(lab, "stack", "rm", "diff")


def test_rollback_leaves_a_newer_image_from_outside_on_its_data(lab, tmp_path):
    def release(n):
        def writer(name, **keys):
            script = f"echo {n} >/data/format; exec sleep 100000"
            return service(["sh", "-c", script], build={"dockerfile": name}, image=f"{name}:held",
                           volumes=[f"{name}:/data"], **keys)

        write(tmp_path / "base", {"Dockerfile": f"FROM busybox:1\nENV BASE={n}\n"})
        swarm(lab, "build", "-q", "-t", f"base:{n}", tmp_path / "base")
        write(tmp_path / "site", {
            "db": f"FROM base:{n} AS base\nFROM base\nENV N={n}\n",
            "app": f"FROM base:{n} AS tools\nFROM busybox:1\nCOPY --from=tools /bin/busybox /tool\nENV N={n}\n",
            "conf": f"conf {n}", **compose(
                top={"volumes": {"db": {}, "app": {}}, "configs": {"conf": {"file": "conf"}}},
                db=writer("db", configs=["conf"]), app=writer("app"))})
        swarm(lab, "deploy", "held", cwd=tmp_path / "site")

    release(1)
    release(2)
    db = task_of(lab, "held_db")
    said = swarm(lab, "rollback", "held", status=1)
    assert "keep    service held_db\n" in said.stdout and "Service held_db was not taken back" in said.stderr
    wait_content(lab, "held_app", "/data/format", "1\n")
    assert task_of(lab, "held_db") == db
    assert f"run: {program(lab)} rollback --to 1 --downgrade held_db held\n" in said.stderr
    assert "has no service db" in swarm(lab, "rollback", "--to", 1, "--downgrade", "db", "held", status=1).stderr
    swarm(lab, "rollback", "--to", 1, "--downgrade", "held_db", "held")
    wait_content(lab, "held_db", "/conf", "conf 1")
    swarm(lab, "stack", "rm", "held")


def test_images_of_listed_revisions_survive_a_prune_and_a_missing_one_is_refused(lab, tmp_path):
    def release(n, name):
        write(tmp_path, {"Dockerfile": f"FROM busybox:1\nENV N={n}\n",
                         **compose(**{name: service(build=".", image="site:1")})})
        swarm(lab, "deploy", "pinned", cwd=tmp_path)
        return lab.service(f"pinned_{name}")["Spec"]["TaskTemplate"]["ContainerSpec"]["Image"]

    first, second, *_ = [release(n, name) for n, name in enumerate(["app", "app", "web", "web"])]
    swarm(lab, "system", "prune", "--all-nodes", "--force")
    swarm(lab, "rollback", "--to", 1, "pinned")
    assert lab.running("pinned_app")[0]["Spec"]["ContainerSpec"]["Image"] == first
    swarm(lab, "image", "rm", "--force", lab.api("GET", f"/images/{second}/json")["Id"])
    wait_for("the node's report",
             lambda: swarm(lab, "rollback", "--dry-run", "--to", 2, "pinned", check=False).returncode)
    task = task_of(lab, "pinned_app")
    assert "no node that is up has its image" in swarm(lab, "rollback", "--to", 2, "pinned", status=1).stderr
    assert task_of(lab, "pinned_app") == task
    swarm(lab, "stack", "rm", "pinned")


def test_withdrawal_names_the_data_that_only_its_revision_had(lab, tmp_path):
    write(tmp_path, compose(web=service()))
    swarm(lab, "deploy", "left", cwd=tmp_path)
    write(tmp_path, compose(top={"volumes": {"new": {}}},
                            web=service(["sh", "-c", "touch /new/rows; exit 3"], volumes=["new:/new"])))
    said = swarm(lab, "deploy", "left", cwd=tmp_path, status=1).stderr
    assert "Only the withdrawn revision has used volume left_new, which is kept with its data.\n" in said
    swarm(lab, "stack", "rm", "left")


def test_failure_of_the_last_good_revision_advises_no_rollback(lab, tmp_path):
    for n in 1, 2:
        write(tmp_path, compose(web=service(deploy={"replicas": 0}, environment={"N": n})))
        swarm(lab, "deploy", "good", cwd=tmp_path)
    swarm(lab, "service", "stop", "good_web")
    assert "rollback" not in swarm(lab, "deploy", "good", cwd=tmp_path, status=1).stderr


def test_remembered_env_file_stays_the_same_file_in_another_project_directory(lab, tmp_path):
    web = service(deploy={"replicas": 0}, environment={"KEY": "$KEY"})
    write(tmp_path, {**compose(web=web), **compose("staging/compose.yaml", web=web),
                     ".env": "KEY=production", "staging/.env": "KEY=staging"})
    for options in (("-f", "staging/compose.yaml", "--env-file", "staging/.env"), ("-f", "compose.yaml"), (),
                    ("-f", "staging/compose.yaml"), ("--forget", "file")):
        swarm(lab, "deploy", "--detach", *options, "moved", cwd=tmp_path)
        assert env_of(lab, "moved_web") == ["KEY=staging"]


def test_program_named_docker_gives_a_new_secret_to_services_of_other_files(lab, tmp_path):
    (tmp_path / "docker").symlink_to(SWARM)
    top = {"secrets": {"key": {"file": "key"}}}
    for name in "ab":
        write(tmp_path, {"key": name, **compose(top=top, **{name: service(secrets=["key"])})})
        swarm(lab, "stack", "deploy", "-c", "compose.yaml", "plain", cwd=tmp_path, program=tmp_path / "docker")
    wait_content(lab, "plain_a", "/run/secrets/key", "b")


def test_warning_is_about_the_template_of_this_deploy(lab, tmp_path):
    top = {"configs": {"page": {"file": "page", "template_driver": "golang"}}}
    for text, is_wrong in ("{{.Nope}}", True), ("{{.Service.Name}}", False):
        write(tmp_path, {"page": text, **compose(top=top, web=service(deploy={"replicas": 0}, configs=["page"]))})
        assert ("tasks may fail to start" in swarm(lab, "deploy", "template", cwd=tmp_path).stderr) == is_wrong


def test_rollback_needs_a_name_unless_one_stack_is_from_this_directory(lab, tmp_path):
    idle = service(deploy={"replicas": 0})
    write(tmp_path / "a", {**compose(web=idle), **compose("deploy/two.yaml", web=idle)})
    swarm(lab, "deploy", "--detach", "one", cwd=tmp_path / "a")
    swarm(lab, "deploy", "--detach", "-f", "deploy/two.yaml", "two", cwd=tmp_path / "a")
    assert swarm(lab, "rollback", cwd=tmp_path / "a", status=1).stderr == (
        "several stacks were deployed from this directory, so name one:\n"
        f"  {program(lab)} rollback one\n  {program(lab)} rollback two\n")
    assert swarm(lab, "rollback", cwd=tmp_path, status=1).stderr.startswith("no stack was deployed from this directory")
    assert "Stack two, from deploy/two.yaml\n" in swarm(lab, "deploy", "--dry-run", "two", cwd=tmp_path / "a").stdout


def test_stack_remembers_its_files_variables_and_profiles(lab, tmp_path):
    def deploy(*options, cwd=tmp_path / "a", **how):
        return swarm(lab, "deploy", "--detach", *options, "staging", cwd=cwd, **how).output

    idle = {"replicas": 0}
    files = {**compose(web=service(deploy=idle, environment={"KEY": "$KEY"}),
                       mail=service(deploy=idle, profiles=["mail"]), debug=service(deploy=idle, profiles=["debug"])),
             "compose.override.yaml": "services: {web: {environment: {DEBUG: 1}}}",
             ".env": "KEY=production\nCOMPOSE_PROFILES=debug\n", "staging.env": "KEY=staging", "other.env": "KEY=other"}
    write(tmp_path / "a", files)
    write(tmp_path / "clone", {**files, "src/main.c": ""})
    deploy("-f", "compose.yaml", "--env-file", "staging.env", "--profile", "mail")
    assert "deploy: --file compose.yaml --env-file staging.env --profile mail\n" in deploy("--dry-run")
    assert deploy() == "Stack staging, from staging.env, compose.yaml\nNo changes.\n"
    assert "No changes." in deploy(cwd=tmp_path / "clone/src")
    assert env_of(lab, "staging_web") == ["KEY=staging"] and names(lab, "staging") == ["staging_mail", "staging_web"]
    assert "Stack staging, from other.env, compose.yaml\n" in deploy(env={"COMPOSE_ENV_FILES": "other.env"})
    (tmp_path / "a/other.env").unlink()
    assert "deployed with --env-file other.env, which is missing" in deploy(status=1)
    assert env_of(lab, "staging_web") == ["KEY=other"]
    deploy("--forget", "env-file")
    assert env_of(lab, "staging_web") == ["KEY=production"] and names(lab, "staging") == ["staging_mail", "staging_web"]
    assert "keep    service staging_mail\n" in deploy("--forget", "profile")
    assert "staging_mail" not in deploy() and "keep    service staging_mail\n" in deploy("--dry-run")
    assert names(lab, "staging") == ["staging_debug", "staging_mail", "staging_web"]
    deploy("--prune")
    wait_for("the removal", lambda: names(lab, "staging") == ["staging_debug", "staging_web"])


def test_name_from_the_files_finds_the_remembered_options(lab, tmp_path):
    web = service(deploy={"replicas": 0}, environment={"KEY": "${KEY:?}"})
    write(tmp_path, {**compose(top={"name": "named"}, web=web), "keys.env": "KEY=1"})
    swarm(lab, "deploy", "--detach", "--env-file", "keys.env", "named", cwd=tmp_path)
    assert "Stack named, from keys.env, compose.yaml\n" in swarm(lab, "deploy", "--detach", cwd=tmp_path).stdout
    swarm(lab, "deploy", "--detach", "-f", "-", cwd=tmp_path, stdin=(tmp_path / "compose.yaml").read_text())
    assert "--file -, which is standard input" in swarm(lab, "deploy", cwd=tmp_path, status=1).stderr


def test_remembered_upload_neither_removes_files_nor_replaces_data(lab, tmp_path):
    def deploy(*options, cwd=tmp_path / "a", **how):
        return swarm(lab, "deploy", *options, "uploads", cwd=cwd, **how).output

    commit(tmp_path / "a", {**compose(web=service(volumes=["./conf:/conf", "./db:/db"])), "conf/a": "", "db": "1\0"})
    write(tmp_path / "a", {"conf/key": "1"})
    deploy("--upload", "conf")
    write(tmp_path / "a", {"conf/key": "2"})
    assert "earlier deploy" not in deploy()
    wait_content(lab, "uploads_web", "/conf/key", "2")
    git(tmp_path, "clone", "-q", "a", "clone")
    assert "were sent with --upload" in deploy(cwd=tmp_path / "clone", status=1)
    for rows in "2\0", "3\0":
        with open(inside(lab.wait_running("uploads_web", 1)[0], "/db"), "w") as f:
            f.write("rows\0")
        wait_for("the report", lambda: [c for c in lab.api("GET", "/nodes/volumes/copies?name=uploads.db")
                                        if not c.get("NoData")])
        write(tmp_path / "a", {"db": rows})
        assert "would undo what tasks have changed" in deploy(status=1)
        assert "earlier deploy: --upload conf\n" in deploy(status=1)
        deploy("--upload", "db")
        wait_content(lab, "uploads_web", "/db", rows)


def test_only_services_that_take_requests_and_write_no_data_start_first(lab, tmp_path):
    def idle(deploy=None, **keys):
        return service(deploy={"replicas": 0, **(deploy or {})}, **keys)

    first = {"port": idle(ports=["8471:80"]), "exposed": idle(expose=[80]), "needed": idle(),
             "route": idle({"labels": {"swarm.route": "order.example.org"}}),
             "reader": idle(expose=[80], volumes=["v:/v:ro", "/etc/localtime:/etc/localtime"])}
    others = {"writer": idle(expose=[80], volumes=["v:/v"]), "folder": idle(expose=[80], volumes=["/srv/x:/x"]),
              "disk": idle(expose=[80], volumes=["/run/media/disk:/x"]),
              "host": idle(ports=[{"target": 80, "published": 8472, "mode": "host"}]), "step": idle(expose=[80]),
              "exclusive": idle({"labels": {"swarm.exclusive": "true"}}, expose=[80]),
              "stated": idle({"update_config": {"order": "stop-first"}}, expose=[80]),
              "worker": idle(depends_on={"needed": {"condition": "service_started"},
                                         "step": {"condition": "service_completed_successfully"}})}
    write(tmp_path, compose(top={"volumes": {"v": {}}}, **first, **others))
    swarm(lab, "deploy", "--detach", "order", cwd=tmp_path)
    for config in "UpdateConfig", "RollbackConfig":
        orders = {key: lab.service(f"order_{key}")["Spec"].get(config, {}).get("Order") for key in {**first, **others}}
        assert {key for key, order in orders.items() if order == "start-first"} == set(first)


def test_task_with_a_volume_of_its_image_stops_first(lab, tmp_path):
    script = "mkdir /data/open || touch /data/twice; trap 'rmdir /data/open; exit' TERM; sleep 999 & wait"
    for n in 1, 2:
        write(tmp_path, {"Dockerfile": "FROM busybox:1\nVOLUME /data\n", **compose(db=service(
            ["sh", "-c", script], build=".", expose=[80], environment={"N": n}, stop_grace_period="10s", image="vol"))})
        swarm(lab, "deploy", "image", cwd=tmp_path)
    assert swarm(lab, "service", "exec", "image_db", "ls", "/data").stdout.split() == ["open"]


def test_deploy_keeps_the_replicas_and_its_timeout_ends_only_the_waiting(lab, tmp_path):
    write(tmp_path, compose(web=service()))
    swarm(lab, "deploy", "late", cwd=tmp_path)
    swarm(lab, "service", "scale", "--detach", "late_web=2")
    write(tmp_path, compose(web=service(["sh", "-c", "sleep 3; touch /ok; sleep 999"],
                                        healthcheck={"test": "test -e /ok", "interval": "200ms", "retries": 99})))
    said = swarm(lab, "deploy", "--wait-timeout", "1s", "late", cwd=tmp_path, status=1).stderr
    assert "late_web: timed out after 1s: " in said and "The deploy goes on" in said
    wait_for("the result", lambda: history(lab, "late")[-1]["Result"] == "worked", 60)
    assert len(lab.running("late_web")) == 2


def test_large_content_is_uploaded_and_too_many_services_are_refused(lab, tmp_path):
    keys = {f"k{i}": str(i) * 400_000 for i in range(9)}
    write(tmp_path, {**keys, **compose(top={"secrets": {k: {"file": k} for k in keys}}, web=service(secrets=[*keys]))})
    swarm(lab, "deploy", "large", cwd=tmp_path)
    wait_content(lab, "large_web", "/run/secrets/k8", keys["k8"])
    assert "No changes." in swarm(lab, "deploy", "--dry-run", "large", cwd=tmp_path).stdout
    write(tmp_path, {"k8": "x" * 400_000})
    assert "restart service large_web" in swarm(lab, "deploy", "--dry-run", "large", cwd=tmp_path).stdout
    write(tmp_path, compose(**{f"s{i}": {"image": "busybox:1"} for i in range(2001)}))
    assert "has 2001 services, and the limit is 2000" in swarm(lab, "deploy", "large", cwd=tmp_path, status=1).stderr
