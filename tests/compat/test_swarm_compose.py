# SPDX-License-Identifier: Apache-2.0
""""swarm compose", alone and alternating with Docker Compose on the same project."""
import calendar
import json
import pathlib
import re
import signal
import time

import pytest

from helpers.cli import SWARM
from helpers.compose_files import FILES, MANY
from helpers.lab import make_lab, wait_for
from helpers.swarm_cli import User
from helpers.third_party import find_clients

IDLE = "image: 'busybox:1', init: true, command: sleep 100000"


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("ourcompose", 1)
    yield lab
    lab.down()


@pytest.fixture
def compose(lab, tmp_path):
    """Runs "swarm compose" for the project "shop". Afterwards, the project name alone must suffice to take it down."""
    user = User(lab, tmp_path, "Shop", "compose")
    yield user
    user("-p", "shop", "down", "-v", "-t", "0", "--remove-orphans")
    assert not containers(lab) and not objects(lab)


def containers(lab):
    return {c["Names"][0][1:]: c for c in lab.api("GET", "/containers/json?all=1")
            if "com.docker.compose.config-hash" in c["Labels"]}


def ids(lab):
    return {name: c["Id"] for name, c in containers(lab).items()}


def states(lab):
    return {name: c["State"] for name, c in containers(lab).items()}


def objects(lab):
    found = lab.api("GET", "/networks") + (lab.api("GET", "/volumes")["Volumes"] or [])
    return {o["Name"] for o in found if o["Name"].startswith("shop_")}


def test_a_project_from_up_to_down(compose, lab):
    compose.write(FILES)
    compose("up", "-d", "--build", "--scale", "web=3", "--wait")
    assert states(lab) == {"shop-db-1": "running", "shop-setup-1": "exited",
                           **{f"shop-web-{n}": "running" for n in (1, 2, 3)}}
    assert objects(lab) == {"shop_inner", "shop_outer", "shop_data"}
    ports = {compose("port", "--index", n, "web", "80").stdout.strip().split(":")[1] for n in "123"}
    assert len(ports) == 3 and ports < {str(p) for p in range(8100, 8105)}
    for port in ports:
        wait_for("its page", lambda p=port: lab.get(1, p) == "of .env\n")
    wait_for("their words", lambda: compose("logs").stdout.count("| serving") == 3)
    assert compose("logs", "setup").stdout == "setup-1  | kept\n"
    assert compose("logs", "--no-log-prefix", "-n", "1", "web").stdout == 3 * "serving\n"
    assert compose("ps").stdout.count(" Up ") == 4
    assert json.loads(compose("ps", "--format", "json", "db").stdout)["Health"] == "healthy"
    assert re.search(r"shop +exited\(1\), running\(4\) +/.*/compose.yaml", compose("ls", "-a").stdout)
    assert "httpd" in compose("top").stdout and re.search("shop-web-2 +shop-web +latest", compose("images").stdout)

    told = compose("exec", "--index", "2", "-e", "A=b", "web", "sh", "-c", "cat; echo $A $FROM_FILE; exit 5", ends=5,
                   stdin="typed ")
    assert told.stdout == "typed b of the file\n"
    assert compose("run", "--rm", "tool").stdout == "a tool\n"
    compose("run", "--rm", "-v", ".:/here", "web", "sh", "-c", "ls /data/setup /here/.env && exit 3", ends=3)
    compose("cp", "web.env", "web:/copied")
    compose("cp", "--index", "3", "web:/copied", "back")
    assert (compose.folder / "back").read_text() == FILES["web.env"]

    before = ids(lab)
    assert len(before) == 5
    compose("restart", "web")
    wait_for("their words again", lambda: compose("logs").stdout.count("| serving") == 6)
    compose("pause", "db")
    assert states(lab)["shop-db-1"] == "paused"
    compose("unpause")
    with compose.start("logs", "-f", "db") as logs:
        compose("exec", "db", "sh", "-c", "echo followed > /proc/1/fd/1")
        wait_for("the line", lambda: "db-1  | followed\n" in logs.said())
        assert compose("stop").stderr.endswith("shop-db-1  Stopped\n")
        assert logs.wait(60) == 0
    assert set(states(lab).values()) == {"exited"}
    compose("up", "-d")
    assert ids(lab) == {n: before[n] for n in ("shop-db-1", "shop-setup-1", "shop-web-1")}
    compose("build", "--build-arg", "WORD=new")
    compose("up", "-d")
    assert compose("exec", "web", "cat", "/www/index.html").stdout == "new\n"
    compose("down")
    assert not containers(lab) and objects(lab) == {"shop_data"}
    compose("down", "-v", "--rmi", "local")
    assert not objects(lab) and "shop-web" not in lab.docker("images").stdout


@pytest.mark.parametrize("which", ["local", "all"])
def test_down_by_project_name_removes_the_image_by_its_name_after_a_rebuild(compose, lab, which):
    compose.write({"compose.yaml": "services: {app: {build: .}}", "Dockerfile": 'FROM busybox:1\nCMD ["true"]'})
    compose("up", "-d", "--build")
    lab.docker("tag", "shop-app", "shop-app:previous")
    compose.write({"Dockerfile": 'FROM busybox:1\nCMD ["false"]'})
    compose("build")
    compose("-p", "shop", "down", "--rmi", which)
    assert lab.docker("images", "--format", "{{.Tag}}", "shop-app").stdout == "previous\n"
    lab.docker("rmi", "shop-app:previous")


@pytest.mark.parametrize("ours_first", [True, False])
def test_swarm_and_docker_compose_manage_the_same_project(compose, lab, tmp_path, ours_first):
    theirs = [find_clients(tmp_path / "clients").compose]
    first, second = (None, theirs) if ours_first else (theirs, None)
    compose.write({**FILES, "compose.yaml": MANY, "compose.override.yaml":
                   "services: {main: {volumes: ['data:/data']}}\nvolumes: {data: {labels: [a=b]}}"})
    compose("up", "-d", program=first)
    before = ids(lab)
    inside = compose("exec", "-T", "main", "sh", "-c", "cat /etc/inline /run/secrets/key; ulimit -n; hostname",
                     program=second)
    assert inside.stdout == "in of .envFROM_FILE=of the file\n1000\nha\n"
    wait_for("the linked one", lambda: "10.78.0.9" in compose("logs", "linked", program=second).stdout)
    assert "WARNING" not in compose("up", "-d", program=second).stderr
    assert ids(lab) == before and len(before) == 3
    compose("down", "-v", "-t", "0", program=second)
    assert not containers(lab) and not objects(lab)


def test_compose_and_a_stack_never_run_on_the_same_volume(compose, lab, tmp_path):
    def writers():
        return pathlib.Path(lab.api("GET", "/volumes/shop_data")["Mountpoint"], "writers").read_text().count("\n")

    def swarm(*args):
        return compose(*args, program=[SWARM])

    theirs = [find_clients(tmp_path / "clients").compose]
    service = "{image: 'busybox:1', init: true, command: [sh, -c, 'echo >>/d/writers; sleep 1000'], %s}"
    files = {"compose.yaml": "network_mode: none, volumes: ['data:/d']", "stack.yaml": "volumes: ['data:/d']"}
    compose.write({name: f"services: {{db: {service % keys}}}\nvolumes: {{data: }}" for name, keys in files.items()})
    compose("up", "-d")
    wait_for("its line", lambda: writers() == 1)
    swarm("stack", "deploy", "-d", "--resolve-image", "never", "-c", "stack.yaml", "shop")
    try:
        wait_for("the task waits",
                 lambda: 'run "swarm stop shop-db-1"' in str([t["Status"] for t in lab.tasks("shop_db")]))
        compose("stop", "-t", "0")
        lab.wait_running("shop_db", 1)
        assert "has the data of service shop_db" in lab.docker("start", "shop-db-1", check=False).stderr
        assert "shop is deployed as a stack" in compose("down", "-v", ends=1).stderr
        compose("down")
        for command in ("run", "db", "true"), ("up", "-d"), ("stop",):
            assert "swarm service exec shop_SERVICE" in compose(*command, ends=1).stderr
        assert "shop_data" in compose("config").stdout
        assert "has the data of service shop_db" in compose("run", "-T", "db", "true", program=theirs, ends=1).stderr
        swarm("service", "stop", "shop_db")
        assert "has the data of service shop_db" in compose("up", "-d", program=theirs, ends=1).stderr
        assert "Compose cannot remove it" in compose("down", "-v", program=theirs, ends=1).stderr
        assert writers() == 2 and not containers(lab)
        for project, service, mode in ("shop", "db", "ro"), ("other", "tool", "rw"):
            swarm("run", "--rm", "-l", f"com.docker.compose.project={project}", "-l",
                  f"com.docker.compose.service={service}", "-v", f"shop_data:/d:{mode}", "busybox:1", "true")
    finally:
        swarm("stack", "rm", "--detach=false", "shop")
    wait_for("the way back to Compose", lambda: compose("up", "-d"))


def test_changed_options_of_a_volume_are_refused_and_changed_labels_are_not(compose):
    def up(size, label, ends=0):
        compose.write({"compose.yaml": f"""
services: {{a: {{{IDLE}, volumes: ['data:/data']}}}}
volumes: {{data: {{labels: [a={label}], driver_opts: {{type: tmpfs, device: tmpfs, o: size={size}}}}}}}"""})
        return compose("up", "-d", ends=ends).stderr

    up("1m", "b")
    assert "keeps the labels" in up("1m", "c")
    assert "volume shop_data has another driver or other options" in up("2m", "b", ends=1)


def test_rm_removes_only_stopped_containers_and_asks_first(compose, lab):
    compose.write({"compose.yaml": f"""
services:
  a: {{{IDLE}, volumes: ['data:/data']}}
  b: {{{IDLE}}}
  c: {{{IDLE}}}
volumes: {{data: }}"""})
    compose("up", "-d")
    assert "No stopped containers" in compose("rm", "-f").stderr
    compose("kill", "a")
    lab.docker("wait", "shop-a-1")
    assert "Going to remove" in compose("rm", "--stop", stdin="n\n").stdout
    assert states(lab) == {"shop-a-1": "exited", "shop-b-1": "running", "shop-c-1": "running"}
    compose("rm", "-v", stdin="y\n")
    assert states(lab) == {"shop-b-1": "running", "shop-c-1": "running"}
    compose("rm", "--stop", "-f", "b")
    assert states(lab) == {"shop-c-1": "running"}
    assert objects(lab) == {"shop_default", "shop_data"}


def test_down_keeps_external_volumes_and_objects_of_services_that_left_the_file(compose, lab):
    compose.write({"compose.yaml": f"""
services:
  a: {{{IDLE}, volumes: ['own:/own', 'shared:/shared']}}
  b: {{{IDLE}, volumes: ['old:/old']}}
volumes: {{own: , shared: , old: }}"""})
    compose("create")
    compose("run", "a", "true")
    compose.write({"compose.yaml": f"""
services:
  a: {{{IDLE}, volumes: ['own:/own', 'shared:/shared']}}
volumes: {{own: , shared: {{external: true, name: shop_shared}}}}"""})
    assert "invalid value for --rmi" in compose("down", "--rmi", "none", ends=1).stderr
    assert len(containers(lab)) == 3
    assert "Resource is still in use" in compose("down").stderr
    assert {name[:10] for name in containers(lab)} == {"shop-b-1", "shop-a-run"}
    assert objects(lab) == {"shop_default", "shop_own", "shop_shared", "shop_old"}
    compose("down", "-v", "--remove-orphans")
    assert not containers(lab) and objects(lab) == {"shop_shared", "shop_old"}


def test_only_changed_services_are_recreated_and_data_is_kept(compose, lab):
    compose.env.update(H="", C="")  # in case the caller has set them
    text = "services:\n  a: {%s, volumes: [/own], hostname: '${H:-h}', cap_add: ['${C:-KILL}']}\n" % IDLE
    compose.write({"compose.yaml": text + "  b: {%s}" % IDLE})
    compose("up", "-d")
    compose("exec", "a", "sh", "-c", "echo kept > /own/file")
    before = ids(lab)
    assert "NONSENSE" in compose("up", "-d", C="NONSENSE", ends=1).stderr
    assert ids(lab) == before and set(states(lab).values()) == {"running"}
    compose("up", "-d", H="other")
    assert [name for name, now in ids(lab).items() if now != before[name]] == ["shop-a-1"]
    compose.write({"compose.yaml": text})
    assert "orphan container shop-b-1" in compose("up", "-d").stderr
    compose.write({"compose.yaml": text + "networks: {default: {internal: true}}"})
    assert "shop-b-1 is using it" in compose("up", "-d", ends=1).stderr
    compose("up", "-d", "--remove-orphans")
    assert list(ids(lab)) == ["shop-a-1"] and lab.api("GET", "/networks/shop_default")["Internal"]
    assert compose("exec", "a", "cat", "/own/file").stdout == "kept\n"
    compose("up", "-d", "-V")
    compose("exec", "a", "cat", "/own/file", ends=1)


def test_one_interrupt_stops_and_a_second_kills(compose, lab):
    compose.write({"compose.yaml": """
services:
  polite: {image: 'busybox:1', tty: true, command: "sh -c 'trap \\"echo bye; exit\\" TERM; echo up; sleep 999 & wait'"}
  deaf: {image: 'busybox:1', command: "sh -c 'echo up; exec sleep 999'", stop_grace_period: 10m}
"""})
    with compose.start("up") as up:
        wait_for("both", lambda: up.said().count("| up\n") == 2)
        up.send_signal(signal.SIGINT)
        wait_for("its last word", lambda: "polite-1  | bye\n" in up.said())
        assert "Gracefully" in up.said() and states(lab)["shop-deaf-1"] == "running"
        up.send_signal(signal.SIGINT)
        assert up.wait(60) == 130
    assert set(states(lab).values()) == {"exited"}


def test_exit_code_from_stops_all_services(compose, lab):
    compose.write({"compose.yaml": """
services:
  server: {%s, post_start: [{command: echo hello hook}], pre_stop: [{command: echo bye hook}]}
  check: {image: 'busybox:1', command: "sh -c 'printf checked; exit 7'", depends_on: [server]}
  again: {image: 'busybox:1', command: "sh -c 'echo try; exit 1'", restart: 'on-failure:2', profiles: [x]}
""" % IDLE})
    for _ in range(2):  # the second run must not repeat the logs of the first
        said = compose("up", "--exit-code-from", "check", ends=7).stdout
        assert said.count("| checked\n") == 1 and "check-1 exited with code 7" in said
        assert "hello hook" in said and "bye hook" in said and set(states(lab).values()) == {"exited"}
    assert compose("up", "again").stdout.count("| try\n") == 3


def test_logs_since_has_nanosecond_precision(compose):
    compose.write({"compose.yaml": "services: {a: {image: 'busybox:1', command: echo once}}"})
    compose("up")
    whole, fraction = compose("logs", "-t", "--no-log-prefix").stdout.split("Z")[0].split(".")
    at = calendar.timegm(time.strptime(whole, "%Y-%m-%dT%H:%M:%S")) * 10**9 + int(fraction)
    for since, said in (at, "a-1  | once\n"), (at + 1, ""):
        assert compose("logs", "--since", f"{since // 10**9}.{since % 10**9:09}").stdout == said


def test_a_read_only_service_gets_secrets_and_configs_that_are_not_files(compose):
    compose.write({"compose.yaml": """
services:
  a: {image: 'busybox:1', read_only: true, secrets: [word], configs: [motd],
      command: "sh -c 'cat /run/secrets/word /motd && ! echo x > /motd'"}
secrets: {word: {environment: WORD}}
configs: {motd: {content: " sesame"}}
"""})
    assert compose("run", "--rm", "-T", "a", WORD="open").stdout == "open sesame"
    compose("create", WORD="open")
    for _ in range(2):  # the second start mounts the root again
        assert "open sesame" in compose("up", "--exit-code-from", "a", WORD="open").stdout
    assert "rootfs is marked read-only" in compose("cp", "compose.yaml", "a:/", ends=1, WORD="open").stderr


def test_a_service_mounts_an_image_and_a_subpath(compose):
    compose.write({"compose.yaml": """
services:
  first: {image: 'busybox:1', volumes: ['data:/d'], command: "sh -c 'mkdir -p /d/sub && echo inside > /d/sub/f'"}
  a:
    image: 'busybox:1'
    command: "sh -c 'test -x /tools/busybox && cat /d/f'"
    depends_on: {first: {condition: service_completed_successfully}}
    volumes: [{type: image, source: 'busybox:1', target: /tools, image: {subpath: bin}},
              {type: volume, source: data, target: /d, volume: {subpath: sub}}]
volumes: {data: }
"""})
    assert compose("run", "--rm", "-T", "a").stdout == "inside\n"


def test_errors_name_the_cause(compose, lab):
    assert "no configuration file provided" in compose("up", ends=1).stderr
    compose.write({"compose.yaml": """
services:
  sick: {%s, healthcheck: {test: 'false', interval: 100ms, retries: 1}}
  app: {%s, depends_on: {sick: {condition: service_healthy}}, container_name: app}
  lost: {%s, volumes: ['gone:/x'], profiles: [x]}
volumes: {gone: {external: true}}
""" % (IDLE, IDLE, IDLE)})
    for words, why in [("up -d lost", "volume gone declared as external"), ("up nobody", "no such service: nobody"),
                       ("up --scale app=2", "container_name"), ("up --scale sick=1001", "at most 1000"),
                       ("exec app true", 'service "app" is not running'), ("watch", "is not supported")]:
        assert why in compose(*words.split(), ends=1).stderr
    assert not containers(lab) and not objects(lab)
    assert "dependency failed to start: container shop-sick-1 is unhealthy" in compose("up", "-d", ends=1).stderr
    assert states(lab) == {"shop-sick-1": "running", "app": "created"}
    compose("pause", "sick")
    assert "unpause" in compose("up", "-d", "sick", ends=1).stderr
    assert 'project "Shop" has no containers' in compose("-p", "Shop", "down").stderr


@pytest.mark.parametrize("whose", ["ours", "docker's"])
def test_config_output_can_be_deployed_as_a_stack(compose, lab, tmp_path, whose):
    compose.write({"compose.yaml": "include: [part/c.yaml]", "part/.env": "WORD='a$b'", "part/c.yaml": """
services:
  base: {%s, profiles: [never]}
  web:
    extends: base
    profiles: !reset []
    environment: [WORD]
    mem_limit: 64m
    scale: 2
    ports: ["8300-8301:80"]
    extra_hosts: {there: 10.1.2.3}
    configs: [{source: page, mode: 0440}]
    develop: {watch: [{path: ., action: sync, target: /app}]}
networks: {default: {driver: bridge}}
configs: {page: {content: text}}
""" % IDLE})
    program = None if whose == "ours" else [find_clients(tmp_path / "clients").compose]
    printed = compose("-p", whose[0], "config", program=program).stdout
    said = compose("stack", "deploy", "-d", "-c", "-", whose[0], stdin=printed, program=[SWARM]).stderr
    assert "Ignoring unsupported options: develop, driver" in said
    lab.wait_running(whose[0] + "_web", 2)
    spec = lab.service(whose[0] + "_web")["Spec"]
    lab.api("DELETE", f"/services/{whose[0]}_web")
    container = spec["TaskTemplate"]["ContainerSpec"]
    assert (container["Env"], container["Hosts"]) == (["WORD=a$b"], ["10.1.2.3 there"])
    assert container["Configs"][0]["File"]["Mode"] == 0o440
    assert spec["TaskTemplate"]["Resources"]["Limits"]["MemoryBytes"] == 64 << 20
    assert [p["PublishedPort"] for p in spec["EndpointSpec"]["Ports"]] == [8300, 8301]
