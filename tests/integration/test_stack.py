# SPDX-License-Identifier: Apache-2.0
"""depends_on, "stack diff", "stack logs", "stack deploy --build", and changes of networks and volumes that a deploy
cannot apply."""
import os
import shlex
import signal
import socket
import subprocess

import pytest

from helpers.cli import SWARM, swarm
from helpers.earlier import TODAYS
from helpers.lab import make_lab, wait_for
from helpers.project_folder import commit, write
from helpers.task_files import inside, wait_content

ORDERED = """x-task: &task {image: "busybox:1", stop_grace_period: 0s, volumes: ["%s:/shared"]}
services:
  app:
    <<: *task
    command: sleep 100000
    depends_on:
      migrate: {condition: service_completed_successfully}
      db: {condition: service_healthy}
  migrate:
    <<: *task
    command: sh -c 'until test -e /shared/migrated; do sleep 0.1; done'
    depends_on: {db: {condition: service_healthy}}
  sidecar: {<<: *task, command: sleep 100000, depends_on: [db]}
  db:
    <<: *task
    command: sleep 100000
    healthcheck: {test: test -e /shared/healthy, interval: 200ms, start_interval: 200ms, start_period: 10m}
"""

MIGRATED = """x-task: &task {image: "busybox:1", stop_grace_period: 0s}
services:
  app:
    <<: *task
    command: sleep 100000
    depends_on: {migrate: {condition: service_completed_successfully}}
    deploy: {update_config: {monitor: 1ms}}
  migrate:
    <<: *task
    command: sh -c 'sleep 0.5; exit %d'
    deploy:
      update_config: {monitor: 1ms}
      restart_policy: {condition: none}
"""

VERSIONED = """x-task: &task {image: "busybox:1", stop_grace_period: 0s, volumes: ["%s:/shared"], environment: [V=%d]}
services:
  app:
    <<: *task
    command: sh -c 'echo $$V >>/shared/starts; exec sleep 100000'
    depends_on: {migrate: {condition: service_completed_successfully}}
    deploy:
      labels: {swarm.mount./shared: shared}
      restart_policy: {delay: 100ms}
      update_config: {monitor: 1ms}
  migrate:
    <<: *task
    command: sh -c 'test -e /shared/$$V'
    deploy: {mode: replicated-job, restart_policy: {condition: none}}
"""

TALK = """x-task: &task {image: "busybox:1", stop_grace_period: 0s}
services:
  db: {<<: *task, command: sh -c 'echo first; touch /shared/db; sleep 100000', volumes: ["%s:/shared"]}
  front:
    <<: *task
    command: sh -c 'until test -e /shared/db; do sleep 0.1; done; echo second; sleep 100000'
    volumes: ["%s:/shared"]
    tty: true
  missing: {<<: *task, command: /missing, deploy: {restart_policy: {delay: 1h}}}
  unbound: {<<: *task, volumes: ["%s/missing:/shared"], deploy: {restart_policy: {condition: none}}}
"""

SHOP = """x-task: &task {image: "busybox:1", command: sleep 100000, stop_grace_period: 0s}
services:
  web:
    <<: *task
    environment: [RELEASE=1]
    ports: ["8090:80", {target: 81, published: 8091, host_ip: 192.168.150.1}, "82"]
    networks: [front, back]
    secrets: [key]
    configs: [page]
    volumes: ["data:/data", {type: tmpfs, target: /cache}]
    cap_add: [NET_ADMIN]
    ulimits: {nofile: 1024}
    extra_hosts: ["old:192.0.2.1"]
    deploy:
      labels: {team: shop}
      update_config: {monitor: 1ms}
      restart_policy: {delay: 1s}
      resources: {limits: {cpus: "0.5", memory: 64M}}
  db: {<<: *task, networks: [back], environment: [SCHEMA=1]}
  worker: {<<: *task, networks: [back], depends_on: {db: {restart: true}}}
  cache: {<<: *task, networks: [back], deploy: {replicas: 1}}
  old: {<<: *task, networks: [back], deploy: {mode: global}}
networks:
  front: {ipam: {config: [{subnet: 10.77.0.0/24}]}, driver_opts: {encrypted: "no"}}
  back: {internal: false}
volumes:
  data: {driver_opts: {type: tmpfs, device: tmpfs, o: size=1m}}
secrets:
  key: {content: one}
configs:
  page: {content: hello}
"""


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("stack", 2, managers=1)
    yield lab
    lab.down()


def stack(lab, command, name, text, *options, check=True):
    return swarm(lab, "stack", command, *options, "-c", "-", name, stdin=text, check=check)


def wait_reason(lab, service, reason):
    def states():
        return [(t["DesiredState"], t["Status"]["State"], t["Status"].get("Err")) for t in lab.tasks(service)]

    wait_for(f"{service}: {reason}", lambda: states() == [("ready", "ready", reason)])


def test_deploy_sends_the_tracked_files_and_not_the_local_data(lab, tmp_path):
    commit(tmp_path, {"site/page": "1", "compose.yaml": """services:
      web: {image: "busybox:1", command: sleep 100000, stop_grace_period: 0s, volumes: ["./site:/site"]}"""})
    write(tmp_path, {"site/upload": "local"})
    assert "does not track:\n    ./site/upload\n" in swarm(lab, "deploy", "sent", cwd=tmp_path, fails=True).stderr
    swarm(lab, "deploy", "--detach", "--no-upload", "site/upload", "sent", cwd=tmp_path)
    wait_content(lab, "sent_web", "/site/page", "1")
    assert os.listdir(inside(lab.running("sent_web")[0], "/site")) == ["page"]
    assert "No changes." in swarm(lab, "deploy", "--dry-run", "sent", cwd=tmp_path).stdout
    write(tmp_path, {"site/page": "2"})
    assert "files of /site changed" in swarm(lab, "deploy", "--dry-run", "sent", cwd=tmp_path).stdout
    swarm(lab, "stack", "rm", "sent")


def test_tasks_start_in_the_order_of_depends_on_after_the_client_has_exited(lab, tmp_path):
    stack(lab, "deploy", "order", ORDERED % tmp_path)
    lab.wait_running("order_sidecar", 1)
    wait_reason(lab, "order_migrate", "waiting for service order_db to become healthy")
    wait_reason(lab, "order_app", "waiting for service order_db to become healthy")
    why = swarm(lab, "service", "why", "order_app").stdout
    assert "waiting for service order_db" in why and "--label-rm swarm.depends-on order_app" in why
    (tmp_path / "healthy").touch()
    lab.wait_running("order_migrate", 1)
    wait_reason(lab, "order_app", "waiting for service order_migrate to complete")
    (tmp_path / "migrated").touch()
    assert "Err" not in lab.wait_running("order_app", 1)[0]["Status"]
    assert [t["Status"]["State"] for t in lab.tasks("order_migrate")] == ["complete"]

    r = swarm(lab, "service", "update", "-d", "--depends-on", "order_sidecar", "order_db", fails=True)
    assert "swarm.depends-on" not in lab.service("order_db")["Spec"]["Labels"]
    assert "dependency cycle: order_db -> order_sidecar -> order_db" in r.stderr, r.stderr
    swarm(lab, "stack", "rm", "order")


def test_deploy_fails_if_a_changed_migration_fails(lab):
    assert "once_migrate: 1 of 1 tasks complete" in stack(lab, "deploy", "once", MIGRATED % 0, "--detach=false").stdout
    r = stack(lab, "deploy", "once", MIGRATED % 3, "--detach=false", check=False)
    assert r.returncode == 1 and "non-zero exit (3)" in r.stderr, r.stdout + r.stderr
    assert r.stderr.startswith("once_migrate: ") and " rollback once\n" in r.stderr
    swarm(lab, "stack", "rm", "once")


@pytest.mark.slow
def test_old_version_runs_until_its_failed_migration_succeeds(lab, tmp_path):
    def replacement(old):
        return wait_for("another task", lambda: [t for t in lab.running("kept_app") if t["ID"] != old["ID"]], 60)[0]

    def wait_paused(cause):
        message = f"update paused due to a dependency: service kept_migrate {cause}"
        wait_for(message, lambda: lab.service("kept_app").get("UpdateStatus", {}).get("Message") == message, 60)

    def started():
        return (tmp_path / "starts").read_text().split()

    (tmp_path / "1").touch()
    stack(lab, "deploy", "kept", VERSIONED % (tmp_path, 1), "--wait")
    assert stack(lab, "deploy", "kept", VERSIONED % (tmp_path, 2), "--wait", check=False).returncode == 1
    task, = lab.running("kept_app")
    os.kill(lab.container_pid(task, lab.number_of(task["NodeID"])), signal.SIGKILL)
    task = replacement(task)
    swarm(lab, "node", "update", "--availability", "drain", task["NodeID"])
    try:
        replacement(task)
    finally:
        swarm(lab, "node", "update", "--availability", "active", task["NodeID"])
    wait_paused("has failed to complete")

    for node in (1, 2):
        lab.run("kill", node, "all")
    before = started()
    for node in (1, 2):
        lab.run("start", node)
    wait_for("a start after the power failure", lambda: started() != before and lab.running("kept_app"), 90)
    swarm(lab, "service", "scale", "--detach", "kept_app=2")
    lab.wait_running("kept_app", 2, 60)

    swarm(lab, "service", "rollback", "--detach", "kept_migrate")
    wait_for("the old migration", lambda: [t["Status"]["State"] for t in lab.tasks("kept_migrate")] == ["complete"])
    swarm(lab, "service", "update", "--detach", "--env-add", "OTHER=1", "kept_app")
    wait_paused("was rolled back and must be deployed first")
    assert stack(lab, "deploy", "kept", VERSIONED % (tmp_path, 2), "--wait", check=False).returncode == 1
    assert set(started()) == {"1"}

    (tmp_path / "2").touch()
    swarm(lab, "service", "run", "kept_migrate")
    wait_for("the new version", lambda: started()[-1] == "2"
             and lab.service("kept_app")["UpdateStatus"]["State"] == "completed", 60)

    rolled_back = VERSIONED.replace("monitor: 1ms", "monitor: 1ms, failure_action: rollback")
    assert stack(lab, "deploy", "kept", rolled_back % (tmp_path, 3), "--wait", check=False).returncode == 1
    wait_for("the rollback", lambda: lab.service("kept_app")["UpdateStatus"]["State"] == "rollback_completed", 60)
    swarm(lab, "service", "rollback", "--detach", "kept_migrate")
    stack(lab, "deploy", "kept", rolled_back.replace("echo $$V", "echo fixed") % (tmp_path, 2), "--wait")
    wait_for("a version that needs no migration", lambda: started()[-1] == "fixed")
    assert "3" not in started()
    swarm(lab, "stack", "rm", "kept")


def test_diff_predicts_the_deploy(lab):
    def tasks():
        return {name: {t["ID"] for t in lab.tasks("shop_" + name)} for name in ("web", "db", "worker", "cache")}

    assert stack(lab, "diff", "shop", SHOP).stdout.endswith("\n9 to create, 0 to change, 0 to restart, 0 to remove.\n")
    assert "shop" not in swarm(lab, "stack", "ls").stdout
    stack(lab, "deploy", "shop", SHOP)
    for name in tasks():
        lab.wait_running("shop_" + name, 1)
    assert stack(lab, "diff", "shop", SHOP, "--exit-code").stdout == "No changes.\n"

    before = tasks()
    text = SHOP.replace("content: one", "content: two").replace("SCHEMA=1", "SCHEMA=2").replace("  old:", "  new:") \
        .replace("replicas: 1", "labels: [a=b]")
    r = stack(lab, "diff", "shop", text, "--prune", "--exit-code", check=False)
    assert (r.returncode, r.stdout) == (2, """change  secret shop_key
        new content
restart service shop_web
        Secrets[key].Revision: 1 -> 2
restart service shop_db
        Env[SCHEMA] changed
restart service shop_worker
        it restarts with shop_db
change  service shop_cache
        Labels[a] added
create  service shop_new
remove  service shop_old
1 to create, 2 to change, 3 to restart, 1 to remove.
"""), r.stderr
    assert "Removing service shop_old" in stack(lab, "deploy", "shop", text, "--prune").stdout
    wait_for("the removal", lambda: "shop_old" not in swarm(lab, "service", "ls").stdout, 60)
    wait_for("new tasks", lambda: all({t["ID"] for t in lab.running("shop_" + name)} - before[name]
                                      for name in ("web", "db", "worker")))
    assert tasks()["cache"] == before["cache"]
    assert stack(lab, "diff", "shop", text).stdout == "No changes.\n"

    spec = lab.service("shop_web")["Spec"]
    for old, new, message in (("internal: false", "internal: true", "networks.back: network shop_back exists and "
                               "cannot be changed (Internal: false -> true)"),
                              ("10.77.", "10.78.", "networks.front: network shop_front exists and cannot be changed"),
                              ("size=1m", "size=2m", "with other driver options, which cannot be changed\n  To go on")):
        r = stack(lab, "deploy" if "internal" in old else "diff", "shop", text.replace(old, new), check=False)
        assert r.returncode == 1 and message in r.stderr, r.stderr
    assert lab.service("shop_web")["Spec"] == spec
    stack(lab, "deploy", "shop", text.replace("internal: false", "internal: true, name: shop_private"))
    assert lab.api("GET", "/networks/shop_private")["Internal"]
    swarm(lab, "stack", "rm", "shop")


def test_all_refusals_come_together_before_anything_changes(lab):
    r = stack(lab, "deploy", "wrong", """services:
  fine: {image: "busybox:1"}
  one: {image: "busybox:1", networks: [a, b], secrets: [key], ports: ["7946:80"]}
  two: {image: "busybox:1", hostname: "{{.Nothing}}", volumes: ["disk:/data"]}
networks: {a: {external: true, name: absent-a}, b: {external: true, name: absent-b}}
secrets: {key: {external: true}}
volumes: {disk: {driver_opts: {type: nfs}}}
""", check=False)
    causes = ['"absent-a"', '"absent-b"', "secret not found: key", "services.one: port '7946'", '"device"', "Nothing"]
    lines = r.stderr.splitlines()
    assert (r.returncode, r.stdout, len(lines)) == (1, "", len(causes)), r.stderr
    assert all(sum(cause in line for line in lines) == 1 for cause in causes), r.stderr
    assert "wrong" not in swarm(lab, "network", "ls").stdout


def test_build_replaces_tasks_only_if_the_image_changed(lab, tmp_path):
    def deploy(*options):
        return swarm(lab, "stack", "deploy", *options, "-c", tmp_path / "compose.yaml", "Site", check=False)

    (tmp_path / "app").mkdir()
    (tmp_path / "app/Dockerfile").write_text(
        "FROM busybox:1\nARG FILE\nCOPY $FILE /page\nRUN --mount=type=secret,id=token test -s /run/secrets/token\n")
    (tmp_path / ".env").write_text("FILE=page\nTOKEN=t\n")
    (tmp_path / "app/page").write_text("one")
    (tmp_path / "compose.yaml").write_text("""services:
  web:
    build: {context: ./app, args: [FILE], secrets: [token]}
    command: sleep 100000
    stop_grace_period: 0s
    deploy: {mode: global, update_config: {parallelism: 0}}
secrets:
  token: {environment: TOKEN}
""")
    assert "services.web.build: without --build" in deploy().stderr
    r = deploy("--build")
    assert r.returncode == 0 and "Ignoring" not in r.stderr, r.stdout + r.stderr
    wait_content(lab, "Site_web", "/page", "one", "one")
    template = lab.service("Site_web")["Spec"]["TaskTemplate"]
    assert template["ContainerSpec"]["Image"].startswith("site-web:latest@sha256:")
    assert deploy("--build").returncode == 0
    assert lab.service("Site_web")["Spec"]["TaskTemplate"] == template
    assert lab.service("Site_web")["PreviousSpec"] == lab.service("Site_web")["Spec"]
    (tmp_path / "app/page").write_text("two")
    assert deploy("--build").returncode == 0
    wait_content(lab, "Site_web", "/page", "two", "two")


OLD_STACK = """version: "3.8"
services:
  app:
    image: busybox:1
    privileged: true
    ipc: service:db
    depends_on: [elsewhere]
    ports: ["10.9.9.9:8203:80"]
    deploy:
      replicas: 0
"""
WRONG_LABELS = """version: "3.8"
services:
  app:
    image: busybox:1
    labels: {swarm.cron: "@daily"}
    volumes: ["data:/data"]
    ports: ["8204:80"]
    deploy:
      labels:
        - swarm.hostip=127.0.0.1
        - swarm.autoscale.max=4
        - swarm.host-ip.80=127.0.0.1
        - swarm.exclusive.lease=9s
        - swarm.cronjob.enable=true
volumes:
  data: {labels: {swarm.backup: of}}
"""


def test_file_that_docker_deploys_gets_each_warning_once(lab):
    lab.docker("stack", "deploy", "--resolve-image", "never", "-c", "-", "old", stdin=OLD_STACK)
    warnings = stack(lab, "deploy", "old", OLD_STACK).stderr.splitlines()
    for line, text in ((6, "service:db"), (7, "undefined service")):
        assert [f":{line}: " in w for w in warnings if text in w] == [True], warnings
    for text in ('without "privileged: true"', "no node is known to have the address 10.9.9.9"):
        assert sum(text in w for w in warnings) == 1, warnings
    swarm(lab, "service", "scale", "--detach", "old_app=0")
    assert "has run without" not in stack(lab, "deploy", "old", OLD_STACK).stderr
    swarm(lab, "stack", "rm", "old")


def test_wrong_labels_are_refused_together_for_each_client(lab):
    mistakes = {5: "deploy.labels", 10: 'did you mean "swarm.host-ip"', 11: "needs a target",
                12: "must end with a published port", 13: "needs swarm.exclusive=true", 16: "must be on, live"}
    said = swarm(lab, "stack", "deploy", "-c", "-", "wrong", stdin=WRONG_LABELS, fails=True).stderr.splitlines()
    for line, text in mistakes.items():
        assert [f":{line}: " in x for x in said if text in x] == [True], said
    assert len(said) == len(mistakes) and "wrong" not in swarm(lab, "network", "ls").stdout
    r = lab.docker("stack", "deploy", "--resolve-image", "never", "-c", "-", "wrong", stdin=WRONG_LABELS, check=False)
    assert r.returncode != 0 and "deploy.labels" in r.stderr and "must be on, live" in r.stderr, r.stderr
    assert "wrong" not in swarm(lab, "service", "ls").stdout
    swarm(lab, "stack", "rm", "wrong", check=False)


def test_wrong_labels_of_other_objects_are_refused(lab):
    for text, *command in (
        ("must be remap or host", "run", "--rm", "-l", "swarm.userns=true", "busybox:1", "true"),
        ("must be on, live", "run", "--rm", "--mount", "dst=/a,volume-label=swarm.backup=of", "busybox:1", "true"),
        ('"swarm.read-only-api"?', "node", "update", "--label-add", "swarm.readonly_api=true", "node1"),
        ('"swarm.backup"?', "volume", "create", "--label", "swarm.bakup=off", "unmade"),
        ("not a network label", "network", "create", "--label", "swarm.host-ip=127.0.0.1", "unmade"),
    ):
        r = lab.docker(*command, check=False)
        assert r.returncode != 0 and text in r.stderr, r.stderr


def test_wrong_label_of_an_image_does_not_keep_it_from_running(lab, tmp_path):
    (tmp_path / "Dockerfile").write_text("FROM busybox:1\nLABEL swarm.cron=never\n")
    swarm(lab, "build", "-t", "labelled", tmp_path)
    swarm(lab, "run", "--rm", "labelled", "true")
    swarm(lab, "run", "--rm", "-l", "swarm.cron=never", "labelled", "true")  # as tools that recreate a container do


def test_tables_escape_control_characters(lab):
    swarm(lab, "service", "create", "--detach", "--no-resolve-image", "--name", "escapes", "--restart-condition",
          "none", "--entrypoint", "/a\x9bb", "busybox:1")
    swarm(lab, "service", "update", "--detach", "--label-add", "com.docker.stack.namespace=a\x9bb\n\x1b",
          "--label-add", "a\x9bb=1", "escapes")
    wait_for("the error", lambda: "a\\xc2\\x9bb" in swarm(lab, "service", "ps", "--no-trunc", "escapes").stdout)
    assert "a\\xc2\\x9bb" in swarm(lab, "service", "history", "escapes").stdout
    assert "a\\xc2\\x9bb\\x0a\\x1b" in swarm(lab, "stack", "ls").stdout
    swarm(lab, "service", "rm", "escapes")


def test_logs_of_a_stack_are_merged_without_warnings_for_tasks_that_never_ran(lab, tmp_path):
    def failures(service):
        return [t for t in lab.tasks(service) if t["Status"]["State"] in ("failed", "rejected")]

    def lines(text):
        return [(line.split(".")[0], line.split("| ")[1]) for line in text.splitlines()]

    text = TALK % ((tmp_path,) * 3)
    stack(lab, "deploy", "talk", text)
    wait_for("the failures", lambda: failures("talk_missing") and failures("talk_unbound"))
    wait_for("both lines", lambda: "second" in swarm(lab, "stack", "logs", "talk").stdout)
    r = swarm(lab, "stack", "logs", "talk")
    assert (lines(r.stdout), r.stderr) == ([("talk_db", "first"), ("talk_front", "second")], "")
    assert len({line.index("|") for line in r.stdout.splitlines()}) == 1
    for service in ("talk_missing", "talk_unbound"):
        assert swarm(lab, "service", "logs", service).stderr == ""
    assert "nothing found in stack: other" in swarm(lab, "stack", "logs", "other", check=False).stderr

    wait_for("the advice", lambda: "swarm service restart" in swarm(lab, "service", "why", "talk_missing").stdout)
    swarm(lab, "service", "restart", "--detach", "talk_missing")
    wait_for("another attempt", lambda: len(failures("talk_missing")) > 1)

    out = tmp_path / "out"
    command = [f"{TODAYS}/swarm", "-H", f"unix://{lab.sock(1)}", "stack", "logs", "--follow", "talk"]
    with out.open("w") as f, subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=f) as follower:
        try:
            wait_for("the earlier lines", lambda: "second" in out.read_text())
            stack(lab, "deploy", "talk", text + "  late: {<<: *task, command: sh -c 'echo third; sleep 100000'}\n")
            wait_for("the new service", lambda: ("talk_late", "third") in lines(out.read_text()))
            swarm(lab, "stack", "rm", "talk")
            assert follower.wait(30) == 0
        finally:
            follower.kill()


def causes(said):
    return [line for line in said.splitlines() if line and not line.startswith(" ")]


def test_project_is_refused_until_files_and_variables_are_decided(lab, tmp_path):
    def deploy(*options, **how):
        return swarm(lab, "deploy", *options, cwd=tmp_path, **how)

    text = """services:
  db: {image: "busybox:1", command: [sh, -c, sleep 100000, --password, $PASSWORD], environment: [BARE, T=$TOKEN],
       stop_grace_period: 0s, %s}
networks: {default: {%s}}
"""
    (tmp_path / "compose.yaml").write_text(text % ("cpuset: '0', uts: host, ports: ['7946:80']", ""))
    (tmp_path / "compose.override.yaml").write_text("services: {db: {environment: [DEBUG=1]}}")
    (tmp_path / "it's mine.env").write_text("")
    options = "--detach", "--env-file", "it's mine.env", "own"
    said = deploy("--dry-run", *options, fails=True).stderr
    expected = "compose.override.yaml exists", "2 variables", "cpuset", "uts", "port '7946'"
    assert len(causes(said)) == 5 and all(word in line for word, line in zip(expected, causes(said))), said
    assert "\n  compose.yaml:2: PASSWORD\n  compose.yaml:2: TOKEN\n" in said

    (tmp_path / "compose.yaml").write_text(text % ("", ""))
    (tmp_path / "it's mine.env").write_text("PASSWORD=first-secret\nTOKEN=\n")
    remedies = deploy(*options, fails=True).stderr.splitlines()[1:]
    assert "own" not in swarm(lab, "stack", "ls").stdout
    for remedy, has_override in zip(remedies, (False, True), strict=True):
        subprocess.run([SWARM, *shlex.split(remedy.split(": ", 1)[1])[1:]], cwd=tmp_path, check=True, timeout=60,
                       env={"DOCKER_HOST": "unix:///nonexistent"})
        assert ("DEBUG=1" in lab.service("own_db")["Spec"]["TaskTemplate"]["ContainerSpec"]["Env"]) == has_override

    options = "-f", "compose.yaml", *options
    (tmp_path / "it's mine.env").write_text("PASSWORD=second-secret\nTOKEN=third-secret\n")
    for r in deploy("--dry-run", *options), deploy(*options), swarm(lab, "service", "history", "--no-trunc", "own_db"):
        assert "Args changed: argument 5 (--password)" in r.stdout and "Env[T] changed" in r.stdout
        assert "-secret" not in r.stdout + r.stderr

    (tmp_path / "compose.yaml").write_text(text % ("", "internal: true"))
    name = deploy(*options, fails=True).stderr.split("give it ")[1].splitlines()[0].rstrip(".")
    (tmp_path / "compose.yaml").write_text(text % ("", "internal: true, " + name))
    deploy(*options)
    network = lab.api("GET", "/networks/own_default-2")
    assert network["Internal"]
    assert [each["Target"] for each in lab.service("own_db")["Spec"]["TaskTemplate"]["Networks"]] == [network["Id"]]
    swarm(lab, "stack", "rm", "own")


def test_image_that_was_built_here_is_not_taken_for_a_pushed_one(lab, tmp_path):
    (tmp_path / "Dockerfile").write_text("FROM busybox:1\nENV A=1\n")
    (tmp_path / "c.yml").write_text(
        "services: {web: {image: 'localhost:5000/built', build: ., command: sleep 100000, stop_grace_period: 0s, "
        "deploy: {mode: global}}}")
    swarm(lab, "stack", "deploy", "--build", "--wait", "-c", "c.yml", "built", cwd=tmp_path)
    assert "without --build" in swarm(lab, "stack", "deploy", "-c", "c.yml", "built", cwd=tmp_path, fails=True).stderr
    swarm(lab, "stack", "rm", "built")


def test_keys_that_differ_from_compose_are_refused(lab, tmp_path):
    (tmp_path / "other.env").write_text("TAG=7\n")
    (tmp_path / ".env").write_text("DATABASE=production\n")
    (tmp_path / "c.yml").write_text("""services:
  web: {image: 'app:$TAG', build: ., restart: always, volumes: ['./conf:/conf', '/srv:/srv']}
  seed: {image: app, restart: 'no', env_file: .env, command: seed $PASSWORD}
  alone: {image: app, network_mode: none}
  pushed: {image: 'localhost:5000/app', build: ., restart: 'no', deploy: {mode: replicated-job}}
""")
    words = ["stack", "diff", "--env-file", "other.env", "-c", "c.yml", "s"]
    said = swarm(lab, *words, cwd=tmp_path, fails=True).stderr
    assert causes(said) == [
        "Ignoring unsupported options: network_mode", "1 variable is not set:",
        "env_file or include reads .env, although --env-file replaces it",
        "c.yml:2: services.web.build: without --build, the service would run an earlier build of app:7",
        'c.yml:3: restart: "no" has no effect in a stack file, so service s_seed would run again and again',
        "c.yml:4: network_mode has no effect in a stack file, so service s_alone would reach the outside directly"]
    (tmp_path / "link.env").symlink_to(".env")
    assert "reads .env" not in swarm(lab, *words, "--env-file", "link.env", cwd=tmp_path, fails=True).stderr
    assert "services.web" not in swarm(lab, *words, "--build=false", cwd=tmp_path, fails=True).stderr
    with socket.socket() as unused:  # the warnings come before the first request
        unused.bind(("127.0.0.1", 0))
        remote = subprocess.run([SWARM, "-H", f"tcp://127.0.0.1:{unused.getsockname()[1]}", *words], cwd=tmp_path,
                                capture_output=True, text=True, timeout=30).stderr
    assert "c.yml:2: the source of /conf is not sent" in remote and "/srv" not in remote


def test_schedule_for_a_running_service_is_refused(lab, tmp_path):
    text = "services: {web: {image: 'busybox:1', command: sleep 1000, stop_grace_period: 0s, deploy: {labels: [%s]}}}"
    (tmp_path / "compose.yaml").write_text(text % "")
    swarm(lab, "stack", "deploy", "-c", "compose.yaml", "late", cwd=tmp_path)
    (tmp_path / "compose.yaml").write_text(text % "swarm.cron=@daily")
    for words in (["stack", "deploy", "-c", "compose.yaml", "late"], ["deploy", "--dry-run", "late"],
                  ["service", "update", "--detach", "--label-add", "swarm.cron=@daily", "late_web"]):
        assert "replicated-job" in swarm(lab, *words, cwd=tmp_path, fails=True).stderr
    assert "swarm.cron" not in lab.service("late_web")["Spec"]["Labels"]
    swarm(lab, "stack", "rm", "late")


def test_no_new_privileges_of_a_stack_file_is_applied(lab):
    text = """services: {web: {image: 'busybox:1', command: sleep 1000, stop_grace_period: 0s,
                               security_opt: ['no-new-privileges:true']}}"""
    assert "Ignoring" not in swarm(lab, "stack", "deploy", "-c", "-", "strict", stdin=text).stderr
    lab.wait_running("strict_web", 1)
    assert "NoNewPrivs:\t1" in swarm(lab, "service", "exec", "-T", "strict_web", "cat", "/proc/1/status").stdout
    swarm(lab, "stack", "rm", "strict")
