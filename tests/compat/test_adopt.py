# SPDX-License-Identifier: Apache-2.0
""""swarm adopt" migrates a stack with Redis and standalone containers from Debian's dockerd on the same machine."""
import json
import os
import re
import subprocess

import pytest

from helpers.busybox_images import make_images
from helpers.dockerd import Dockerd
from helpers.lab import make_lab, wait_for
from helpers.steps import step
from helpers.third_party import BUILD

pytestmark = pytest.mark.slow

SWARM = os.path.join(BUILD, "bin/swarm")
PAGE = r"""#!/bin/sh
printf 'Content-Type: text/plain\r\n\r\n%s %s ' "$(cat /greeting)" "$(cat /run/secrets/key)"
printf 'INCR counter\r\nQUIT\r\n' | nc -w 5 tasks.redis 6379 | head -n 1 | tr -d ':\r\n'
"""
STACK = """
version: "3.8"
services:
  web:
    image: friendlyhello
    init: true
    deploy:
      replicas: 2
      resources: {limits: {cpus: "0.1", memory: 50M}}
      restart_policy: {condition: on-failure}
    ports: ["4000:80"]
    networks: [webnet]
    configs: [greeting]
    secrets: [key]
  redis:
    image: redis:7
    command: redis-server --dir /data --save "3600 1" --protected-mode no
    volumes: ["data:/data"]
    networks: [webnet]
  agent: {image: friendlyhello, init: true, deploy: {mode: global}, networks: [host]}
networks: {webnet: {}, host: {external: true}}
volumes: {data: {}}
configs: {greeting: {file: greeting}}
secrets: {key: {file: key}}
"""
FILL = ("cd /v; mkdir -m 750 d; seq 300000 >'d/ä b'; ln d/* hard; ln -s /no/where soft; mkfifo pipe; "
        "chown -R 70:71 .; chmod 4711 hard; chmod 700 .; touch -d 2020-01-01 hard")
LOOK = "cd /v; find . | sort | while read -r f; do stat -c '%N %F %a %u:%g %h' \"$f\"; done; md5sum hard; date -r hard"


def visit(old):
    """Increments a counter that Redis keeps only in memory until it is stopped."""
    task = old.docker("ps", "-qf", "name=hello_redis").stdout.strip()
    line = r"printf 'INCR counter\r\nQUIT\r\n' | nc 127.0.0.1 6379"
    return re.findall(r"^:\d+", old.docker("exec", task, "sh", "-c", line, check=False).stdout)


def replicas(engine):
    rows = engine.docker("service", "ls", "--format", "{{.Name}} {{.Replicas}}").stdout
    return dict(map(str.split, rows.splitlines()))


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("adopt", 2, join=False, images=())
    yield lab
    lab.down()


@pytest.fixture(scope="module")
def old(lab, tmp_path_factory):
    old = Dockerd(lab)
    old.files = tmp_path_factory.mktemp("adopt")
    for name, text in {"stack.yml": STACK, "greeting": "Hello", "key": "hush"}.items():
        (old.files / name).write_text(text)
    make_images(old, {"www/cgi-bin/index.cgi": PAGE}, {"friendlyhello": ('CMD ["httpd","-f","-h","/www"]',)})
    old.images("redis")
    old.docker("swarm", "init", "--advertise-addr", lab.ip(1))
    old.docker("stack", "deploy", "--resolve-image", "never", "-c", str(old.files / "stack.yml"), "hello")
    old.docker("volume", "create", "--label", "kept=yes", "unused")
    old.look = old.docker("run", "--rm", "-v", "unused:/v", "friendlyhello", "sh", "-c", f"{FILL}; {LOOK}").stdout
    old.docker("network", "create", "--subnet", "10.77.0.0/24", "back")
    old.docker("run", "-d", "--init", "--name", "site", "--network", "back", "--network-alias", "www",
               "--ip", "10.77.0.9", "-p", "4001:80", "-v", "/unnamed", "-v", f"{old.files}:/files", "-e", "A=b",
               "-m", "64m", "--restart", "always", "friendlyhello")
    old.docker("exec", "site", "sh", "-c", "echo first >/www/index.html; touch /unnamed/early; rm /bin/vi")
    old.docker("run", "-d", "--rm", "--init", "--name", "beside", "--network", "container:site", "friendlyhello",
               "sleep", "1000")
    old.docker("create", "--name", "idle", "--volumes-from", "site", "friendlyhello", "ls", "/unnamed")
    wait_for("the stack", lambda: set(replicas(old).values()) == {"1/1", "2/2"}, 120, 0.3)
    wait_for("Redis", lambda: visit(old))
    return old


def adopt(lab, old, *words, ends=0, answer=""):
    r = subprocess.run([SWARM, "-H", "unix://" + lab.sock(1), "adopt", "--from", "unix://" + old.sock(1), *words],
                       input=answer, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=240)
    print(r.stdout)
    assert r.returncode == ends
    return re.sub(" +", " ", r.stdout)


def all_of(engine):
    lists = (("ps", "-aq"), ("ps", "-q"), ("images", "-aq"), ("volume", "ls", "-q"), ("network", "ls", "-q"),
             ("service", "ls"))
    return [sorted(engine.docker(*words, check=False).stdout.splitlines()) for words in lists]


def test_adopt_shows_its_plan_before_making_changes(lab, old):
    before = all_of(lab)
    plan = adopt(lab, old, ends=1, answer="n\n")
    for line in ("volume unused copy\n", "container site prepare; it still runs in Docker", "will reappear: /bin/vi",
                 "cannot keep the IP address 10.77.0.9", "swarm init --listen-addr 0.0.0.0:2378", "nothing was done"):
        assert line in plan
    assert "hello_" not in adopt(lab, old, "--dry-run", "site")
    assert "container site prepare" in adopt(lab, old, "--dry-run", "idle")  # idle uses a volume of site
    assert 'nothing named "sight"' in adopt(lab, old, "-y", "site", "sight", ends=1)
    assert "the same daemon" in adopt(lab, lab, "-y", ends=1)
    assert all_of(lab) == before


def test_volume_is_copied_completely_after_an_interrupted_copy(lab, old):
    adopt(lab, old, "friendlyhello", answer="y\n")
    lab.docker("run", "--rm", "-v", "unused:/v", "friendlyhello", "touch", "/v/half")
    assert "volume unused keep the existing one" in adopt(lab, old, "-y", "unused")
    for engine in (lab, old):  # leftovers of a run that was killed
        engine.docker("create", "--name", "unused.volume.swarm-adopt", "-l", "swarm.adopt.carrier", "-v", "unused:/v",
                      "friendlyhello")
    adopt(lab, old, "-y", "unused")
    assert lab.docker("run", "--rm", "-v", "unused:/v", "friendlyhello", "sh", "-c", LOOK).stdout == old.look
    assert lab.api("GET", "/volumes/unused")["Labels"] == {"kept": "yes"}
    assert "swarm-adopt" not in "".join(e.docker(w, "-a").stdout for e in (lab, old) for w in ("ps", "images"))


@step()
def test_running_workloads_are_prepared_while_docker_keeps_running(lab, old):
    before = all_of(old)
    lab.docker("swarm", "init", "--listen-addr", "0.0.0.0:2378")
    said = adopt(lab, old, "-y", "--stop", ends=1)
    assert "hello_web is not adopted: it needs the secret hello_key" in said and "Nothing was stopped" in said
    line = re.search("docker exec .* swarm secret create .*", said)[0]
    subprocess.run(["sh", "-c", line], check=True, timeout=60, env={
        **os.environ, "PATH": f"{os.environ['PATH']}:{BUILD}/bin", "DOCKER_HOST": "unix://" + old.sock(1),
        "SWARM_HOST": "unix://" + lab.sock(1)})
    assert "run this again with --stop" in adopt(lab, old, "-y")
    assert replicas(lab) == {"hello_web": "0/0", "hello_redis": "0/0", "hello_agent": "0/0"}
    assert lab.api("GET", "/containers/json") == [] and all_of(old) == before
    wait_for("Docker's page", lambda: lab.get(1, 4001) == "first\n")


@step(test_running_workloads_are_prepared_while_docker_keeps_running)
def test_switchover_includes_the_latest_writes(lab, old):
    token = lab.api("GET", "/swarm")["JoinTokens"]["Worker"]
    assert visit(old) == [":2"]
    old.docker("exec", "site", "sh", "-c", "echo last >/www/index.html; mv /unnamed/early /unnamed/late")
    adopt(lab, old, "-y", "--stop")
    assert old.docker("ps", "-q").stdout == ""
    wait_for("the stack", lambda: replicas(lab) == {"hello_web": "2/2", "hello_redis": "1/1", "hello_agent": "1/1"})
    assert wait_for("Redis", lambda: visit(lab)) == [":3"]
    wait_for("the container's page", lambda: lab.get(1, 4001) == "last\n")
    assert lab.docker("exec", "beside", "wget", "-qO-", "http://www/").stdout == "last\n"
    assert lab.docker("start", "-a", "idle").stdout == "late\n"
    was, now = (json.loads(e.docker("inspect", "site").stdout)[0] for e in (old, lab))
    assert all(now["Config"][k] == was["Config"][k] for k in ("Image", "Cmd", "Labels", "Hostname"))
    assert "A=b" in now["Config"]["Env"] and now["HostConfig"]["Memory"] == 64 << 20
    assert [c["HostConfig"]["RestartPolicy"]["Name"] for c in (was, now)] == ["unless-stopped", "always"]
    assert old.files.stat().st_mode & 0o777 == 0o700
    # Node 1 uses other ports because Docker has the default ones. A second node must find them, for image transfer and
    # for the routing mesh.
    lab.docker("swarm", "join", "--token", token, lab.ip(1) + ":2378", node=2)
    lab.wait_running("hello_agent", 2)
    for node in (1, 2):
        wait_for("the stack's page", lambda: re.fullmatch(r"Hello hush \d+", lab.get(node, 4000, seconds=10) or ""), 60)


@step(test_switchover_includes_the_latest_writes)
def test_repeated_adopt_changes_nothing(lab, old):
    before = all_of(lab)
    assert "There is nothing to copy" in adopt(lab, old, "-y", "--stop")
    assert all_of(lab) == before


@step(test_switchover_includes_the_latest_writes)
def test_rollback_to_docker_and_adoption_of_a_manually_removed_stack(lab, old):
    lab.docker("service", "rm", "hello_redis")
    wait_for("its volume", lambda: lab.docker("volume", "rm", "hello_data", check=False).returncode == 0, every=0.2)
    lab.docker("node", "update", "--availability", "drain", "node2")
    old.docker("service", "rollback", "-d", "hello_redis")
    assert wait_for("Docker's Redis", lambda: visit(old), 60, 0.3) == [":3"]
    adopt(lab, old, "-y", "hello")
    old.docker("stack", "rm", "hello")
    wait_for("its end", lambda: old.docker("ps", "-q").stdout == "", 60, 0.3)
    adopt(lab, old, "-y", "--no-start", "hello_redis")
    assert replicas(lab)["hello_redis"] == "0/0"
    adopt(lab, old, "-y", "hello_redis")
    assert wait_for("Redis", lambda: visit(lab)) == [":4"]
