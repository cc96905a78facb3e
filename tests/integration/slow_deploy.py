# SPDX-License-Identifier: Apache-2.0
"""The command "swarm deploy": its files, defaults and staging. test_adapt.c has the keys of the file."""
import pytest

from helpers.cli import swarm
from helpers.lab import make_lab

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
    (tmp_path / ".env").write_bytes(b"COMPOSE_PROJECT_NAME=one\r\nCOMPOSE_PROFILES=seed\r\n")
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
    assert lab.service("one_My-db")["Spec"]["Labels"]["swarm.lost-volume"] == "wait"
    swarm(lab, "service", "scale", "--detach", "one_web=2")
    said = deploy().stdout
    assert "No changes." in said and "public" not in said, said
    assert lab.service("one_web")["Spec"]["Mode"]["Replicated"]["Replicas"] == 2
    assert "1 to restart" in deploy(env={"ROW": "2"}).stdout
    assert sorted(swarm(lab, "service", "logs", "--raw", "one_seed").stdout.split()) == ["1", "2"]
    swarm(lab, "update", "--lost-volume", "10m")
    assert "swarm.lost-volume" in deploy("--dry-run").stdout


def test_moved_tag_is_followed_only_with_pull(lab, tmp_path, deploy):
    def build(version):
        swarm(lab, "build", "-q", "-t", "moving", "-", stdin=f"FROM busybox:1\nENV V={version}\n")

    (tmp_path / "other.yml").write_text(TASK + "name: two\nservices: {db: {<<: *task, image: moving}}")
    build(1)
    deploy("-c", "other.yml")
    build(2)
    assert "No changes." in deploy("-f", "other.yml").stdout
    deploy("-f", "other.yml", "--pull")
    assert inside(lab, "two_db", "echo $V") == "2\n"


def test_staging_shares_only_what_has_a_name(lab, tmp_path, deploy):
    (tmp_path / ".env").write_text("WHO=production\n")
    (tmp_path / "staging.env").write_text("WHO=staging\n")
    (tmp_path / "Dockerfile").write_text("FROM busybox:1\nARG WHO\nENV BUILT=$WHO\n")
    (tmp_path / "compose.yaml").write_text(TASK + """services:
  child: {<<: *task, image: child, build: {dockerfile_inline: FROM app}, depends_on: [web]}
  web:
    <<: *task
    image: app:latest
    build: {args: [WHO]}
    env_file: .env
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
    assert "still get the variables of .env" in said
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
