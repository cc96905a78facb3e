# SPDX-License-Identifier: Apache-2.0
"""The command "swarm deploy": its files, defaults and staging. test_adapt.c has the keys of the file."""
import os
import resource
import subprocess

import pytest

from helpers.cli import swarm
from helpers.earlier import TODAYS
from helpers.lab import make_lab, wait_for

TASK = """x-task: &task
  image: busybox:1
  command: sleep 100000
  stop_grace_period: 0s
  deploy: {update_config: {monitor: 1s}}
"""


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("deploy", 2, managers=1)
    yield lab
    lab.down()


@pytest.fixture
def deploy(lab, tmp_path):
    return lambda *args, **how: swarm(lab, "deploy", "--wait-timeout=40s", *args, cwd=tmp_path, **how)


def inside(lab, service, script):
    return swarm(lab, "service", "exec", "-T", service, "sh", "-ec", script).stdout


def test_project_runs_without_messages_and_a_second_deploy_changes_nothing(lab, tmp_path, deploy):
    (tmp_path / ".env").write_bytes(b"COMPOSE_PROJECT_NAME=one\r\nCOMPOSE_PROFILES=seed\r\n"
                                    b"COMPOSE_FILE=compose.yaml:compose.override.yaml\r\n")
    (tmp_path / "compose.override.yaml").write_text("services: {web: {ports: ['8301:80', '127.0.0.1:8302:80']}}")
    (tmp_path / "compose.yaml").write_text(TASK + """version: '2'
services:
  web:
    <<: *task
    environment: {FORMAT: '{{.Name}} {{{x}}}', DEBUG: true}
    links: ['My.db:sql']
    group_add: [44]
    security_opt: [no-new-privileges, 'seccomp:unconfined', 'apparmor:unconfined']
    mem_limit: 64m
    memswap_limit: 64m
    shm_size: 8m
    tmpfs: /t:exec
    extra_hosts: ['host.docker.internal:host-gateway']
  My.db: {<<: *task, container_name: one-db, command: httpd -f -h /etc, volumes: ['data:/data:z'], expose: [80]}
  host: {<<: *task, network_mode: host, entrypoint: []}
  alone: {<<: *task, network_mode: none}
  seed: {<<: *task, command: 'echo ${ROW:-1}', restart: 'no', profiles: [seed]}
networks: {default: {driver: bridge}}
volumes: {data: }
""")
    assert deploy("--dry-run").stdout.startswith("Stack one, from .env, compose.yaml, compose.override.yaml\n"
                                                 "Port 8301 becomes public on every node: one_web, port 80/tcp\ncreate")
    assert "one_" not in swarm(lab, "network", "ls").stdout
    assert deploy().stderr == ""
    assert inside(lab, "one_web", "echo $FORMAT $DEBUG") == "{{.Name}} {{{x}}} true\n"
    inside(lab, "one_web", "for name in sql one-db My.db; do wget -q --spider http://$name/hosts; done")
    assert "swarm.lost-volume" not in lab.service("one_My-db")["Spec"]["Labels"]
    swarm(lab, "service", "scale", "--detach", "one_web=2")
    said = deploy().stdout
    assert "No changes." in said and "public" not in said, said
    assert lab.service("one_web")["Spec"]["Mode"]["Replicated"]["Replicas"] == 2
    assert "restart service one_seed\n" in deploy(env={"ROW": "2"}).stdout
    assert sorted(swarm(lab, "service", "logs", "--raw", "one_seed").stdout.split()) == ["1", "2"]


def test_tag_of_a_later_build_is_followed(lab, tmp_path, deploy):
    def build(version):
        swarm(lab, "build", "-q", "-t", "moving", "-", stdin=f"FROM busybox:1\nENV V={version}\n")

    (tmp_path / "other.yml").write_text(TASK + "name: two\nservices: {db: {<<: *task, image: moving}}")
    build(1)
    deploy("-c", "other.yml")
    build(2)
    assert "restart service two_db\n" in deploy("-f", "other.yml").stdout
    assert "No changes." in deploy("-f", "other.yml", "--pull").stdout
    assert inside(lab, "two_db", "echo $V") == "2\n"


def test_staging_shares_only_what_has_a_name(lab, tmp_path, deploy):
    (tmp_path / ".env").write_text("WHO=production\n")
    (tmp_path / "staging.env").write_text("WHO=staging\nENV_FILE=staging.env\n")
    (tmp_path / "Dockerfile").write_text("FROM busybox:1\nARG WHO\nENV BUILT=$WHO\n")
    (tmp_path / "compose.yaml").write_text(TASK + """services:
  child: {<<: *task, image: child, build: {dockerfile_inline: FROM app}, depends_on: [web]}
  web:
    <<: *task
    image: app:latest
    build: {args: [WHO]}
    env_file: ${ENV_FILE:-.env}
    volumes: ['own:/own', 'common:/common:ro']
    secrets: [own, common]
    configs: [page]
networks: {default: {name: edge}}
volumes: {own: , common: {name: common}}
secrets: {own: {driver: generate}, common: {driver: generate, name: common}}
configs: {page: {content: $WHO, name: '${PAGE:-}'}}
""")
    assert "WARNING" not in deploy("live").stderr
    assert "needs the NAME" in deploy("--env-file", "staging.env", fails=True).stderr
    assert "belongs to stack live" in deploy("staging", env={"PAGE": "live_page"}, fails=True).stderr
    said = deploy("--env-file", "staging.env", "staging").stderr
    assert [line for line in said.splitlines() if "is shared" in line] == [
        f"WARNING: {name} is shared with stack live" for name in ("network edge", "volume common", "secret common")]
    assert "on network edge, the name web stands for both staging_web and live_web" in said
    assert inside(lab, "staging_web", "echo $WHO") == "staging\n"
    assert inside(lab, "staging_child", "echo $BUILT") == "staging\n"
    assert swarm(lab, "run", "--rm", "live-web:live", "sh", "-c", "echo $BUILT").stdout == "production\n"
    assert "No changes." in deploy("live").stdout


def test_external_volume_must_exist_on_some_node(lab, tmp_path, deploy):
    (tmp_path / "compose.yaml").write_text(
        TASK + "services: {db: {<<: *task, volumes: ['old:/data']}}\nvolumes: {old: {external: true}}")
    assert "compose.yaml:7: volumes.old: external volume old was not found" in deploy("three", fails=True).stderr
    swarm(lab, "run", "--rm", "-v", "old:/data", "busybox:1", "touch", "/data/row", node=2)
    deploy("three")
    assert inside(lab, "three_db", "ls /data") == "row\n"


def test_staging_gets_neither_the_name_nor_the_route_of_production(lab, tmp_path, deploy):
    (tmp_path / ".env").write_text("COMPOSE_PROJECT_NAME=shop\nSITE=shop.test\n")
    (tmp_path / "trial.env").write_text("SITE=trial.test\n")
    (tmp_path / "compose.yaml").write_text("""services:
  web: {image: 'busybox:1', volumes: ['a:/a', 'b:/b'], deploy: {replicas: 0, labels: {swarm.route: '$SITE,port=80'}}}
volumes:
  a: {driver_opts: {type: none, o: bind, device: /srv/shop}}
  b: {name: '${COMPOSE_PROJECT_NAME}-b'}
""")
    swarm(lab, "deploy", "--detach", cwd=tmp_path)
    both = "--env-file", ".env", "--env-file", "trial.env"
    assert "unless the last file sets" in deploy(*both, fails=True).stderr
    assert "needs the NAME" in deploy(env={"COMPOSE_ENV_FILES": "trial.env"}, fails=True).stderr
    assert "shop_web already has the route shop.test" in deploy("trial", fails=True).stderr
    assert "trial_" not in swarm(lab, "network", "ls").stdout
    said = deploy("--dry-run", *both, "trial", fails=True).stderr
    assert "folder /srv/shop belongs to stack shop" in said and said.endswith("at /a in stack trial\n")


def test_host_path_is_created_and_anonymous_volumes_are_kept(lab, tmp_path, tmp_path_factory, deploy):
    path = tmp_path_factory.mktemp("host") / "missing"
    (tmp_path / "compose.yaml").write_text(TASK + """services:
  db: {<<: *task, environment: [V], volumes: [/var/data, /tmp, /app/node_modules, '%s:/host']}
  agent: {<<: *task, environment: [V], volumes: [/data], deploy: {mode: global, update_config: {monitor: 1s}}}
""" % path)
    assert f"{path}: not sent" in deploy("four").stdout
    inside(lab, "four_db", "touch /var/data/row /tmp/row /app/node_modules/row /host/row")
    assert "No changes." in deploy("four").stdout
    deploy("four", env={"V": "2"})
    assert inside(lab, "four_db", "find /var/data /tmp /app /host -name row") == "/var/data/row\n/tmp/row\n/host/row\n"
    assert "four_db.var--data.1" in swarm(lab, "volume", "ls", "--all-nodes").stdout


def test_tasks_from_stack_deploy_keep_running(lab, tmp_path, tmp_path_factory, deploy):
    (tmp_path / "data").mkdir()
    (tmp_path / "compose.yaml").write_text(TASK + """services:
  db:
    <<: *task
    restart: always
    ports: ['8305:80']
    ulimits: {nofile: 999}
    environment: {URL: 'x://:{{secret "key"}}@store'}
    secrets: [key]
    configs: [page]
    volumes: [/anonymous, 'named:/named', './data:/data', '%s:/host', 'slash:/slash/']
volumes: {named: , slash: }
secrets: {key: {driver: generate}}
configs: {page: {content: text}}
""" % tmp_path_factory.mktemp("host"))
    swarm(lab, "stack", "deploy", "--wait", "-c", "compose.yaml", "five", cwd=tmp_path)
    before = lab.running("five_db")[0]["ID"]
    said = deploy("five").stdout
    assert [task["ID"] for task in lab.running("five_db")] == [before], said
    deploy("five", "-f", "compose.yaml", "-f", "-", stdin="services: {db: {environment: {V: 2}}}")
    inside(lab, "five_db", 'test "$V $URL" = "2 x://:$(cat /run/secrets/key)@store"')


@pytest.mark.parametrize("keys, cause", [
    ("""environment: {A: '{{secret "unlisted"}}'}""", "variable A: the service has no secret"),
    ("tmpfs: [/x], volumes: ['data:/x']", "duplicate mount point: /x"),
])
def test_invalid_service_is_refused_before_another_is_created(lab, tmp_path, deploy, keys, cause):
    (tmp_path / "compose.yaml").write_text(
        TASK + "volumes: {data: {}}\nservices: {a: *task, b: {<<: *task, depends_on: [a], %s}}" % keys)
    r = deploy("invalid", check=False)
    assert r.returncode == 1 and "services.b" in r.stderr and cause in r.stderr, r.stderr
    assert "invalid" not in swarm(lab, "stack", "ls").stdout


def test_ulimit_is_lowered_only_if_the_node_cannot_grant_it(lab, tmp_path, deploy):
    probe = subprocess.run(["prlimit", "--msgqueue=unlimited", "true"], capture_output=True, timeout=10)
    granted = probe.returncode == 0
    limit = "unlimited" if granted else str(resource.getrlimit(resource.RLIMIT_MSGQUEUE)[1])
    (tmp_path / "compose.yaml").write_text(TASK + "services: {db: {<<: *task, ulimits: {msgqueue: -1, nofile: 999}}}")
    said = deploy("six").stderr
    assert (f"ulimit msgqueue is lowered to {limit}," in said) != granted and "nofile" not in said, said
    assert inside(lab, "six_db", "grep msgqueue /proc/1/limits").split()[3:5] == [limit, limit]


def test_only_interrupted_services_run_again_after_a_reboot_or_a_drain(lab, tmp_path, deploy):
    def runs():
        return {name: swarm(lab, "service", "logs", "--raw", "seven_" + name, check=False).stdout.count("ran")
                for name in ("seed", "retried", "interrupted")}

    (tmp_path / "compose.yaml").write_text(TASK + """services:
  seed: {<<: *task, command: echo ran, restart: 'no'}
  retried: {<<: *task, command: echo ran, restart: on-failure}
  interrupted: {<<: *task, command: sh -c 'echo ran; sleep 100000', restart: 'no'}
  server: {<<: *task, restart: on-failure}
""")
    swarm(lab, "node", "update", "--availability", "pause", "node1")
    deploy("seven")
    lab.run("kill", 2, "swarmd", "TERM")
    wait_for("swarmd to exit", lambda: lab.pid("swarmd", 2) is None)
    lab.run("exec", 2, "--", f"{TODAYS}/swarmd", "--stop-all", "--state-dir", f"/var/lib/swarm-lab/{lab.name}/2",
            "--run-dir", os.path.dirname(lab.sock(2)), "--cgroup-parent", f"swarm-lab-{lab.name}-2")
    lab.run("kill", 2, "all")
    lab.run("start", 2)
    wait_for("the interrupted task to run again", lambda: runs()["interrupted"] == 2)
    swarm(lab, "node", "update", "--availability", "active", "node1")
    swarm(lab, "node", "update", "--availability", "drain", "node2")
    for name in "seven_server", "seven_interrupted":
        wait_for(f"{name} on node1", lambda: [lab.number_of(t["NodeID"]) for t in lab.running(name)] == [1])
    said = swarm(lab, "deploy", "--detach", "seven", cwd=tmp_path).stdout
    assert "No changes." in said and "Updating" not in said
    wait_for("one more run after the drain", lambda: runs() == {"seed": 1, "retried": 1, "interrupted": 3})
    assert [len(lab.tasks("seven_" + name)) for name in runs()] == [1, 1, 2]
