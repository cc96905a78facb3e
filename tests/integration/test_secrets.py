# SPDX-License-Identifier: Apache-2.0
"""Secrets and configs in tasks: containers can read them, and their plaintext is never written to disk."""
import contextlib
import glob
import hashlib
import os
import subprocess

import pytest

from helpers.cli import swarm
from helpers.lab import make_lab, wait_for
from helpers.steps import step
from helpers.task_files import QUICK, inside, wait_content

SECRET = "perplexing-walrus-of-" + os.urandom(8).hex()
CONFIG = "harmless-otter-" + os.urandom(8).hex() + " in {{.Task.Slot}} beside {{secret \"key\"}}\n"
LOOK = ("stat -c '%u:%g %a %n' /run/secrets/key /etc/app/app.conf; sha256sum < /run/secrets/key; "
        "sha256sum < /etc/app/app.conf; echo x > /run/secrets/key; exec sleep 100000")
STACK = """services:
  app:
    image: busybox:1
    command: sleep 100000
    environment: [WHO=me]
    secrets: [filed, outer, {source: typed, target: /etc/typed, uid: "5", gid: "6", mode: 0440}]
    configs: [{source: inline, target: /etc/inline}, variable]
secrets:
  filed: {file: ./filed, name: its-own-name}
  outer: {external: true, name: made-before}
  typed: {environment: TYPED}
configs:
  inline: {content: '{{env "WHO"}} {{secret "filed"}} ${TYPED}', template_driver: golang}
  variable: {environment: TYPED}
"""
GENERATED = """services:
  one: &service {{image: "busybox:1", command: sleep 100000, secrets: [key], stop_grace_period: 0s}}
  two: *service
secrets:
  key: {}
"""
VARIABLES = """services:
  app:
    image: busybox:1
    command: sleep 100000
    user: "1000"
    stop_grace_period: 0s
    secrets: [password, url]
    environment:
      PASSWORD: '{{secret "password"}}'
      URL: '{{secret "url"}}/{{.Task.Slot}}'
    healthcheck: {test: '[ "$$PASSWORD" = "$$(cat /run/secrets/password)" ] && echo ok >/proc/1/fd/1', interval: 300ms}
    logging: {driver: json-file, options: {env: "PASSWORD,URL"}}
    deploy:
      placement: {constraints: [node.hostname==node3]}
      update_config: {monitor: 1ms}
secrets:
  password: {environment: TYPED}
  url: {content: 'db://:{{secret "password"}}', template_driver: golang}
"""


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("secrets", 3, managers=1)
    yield lab
    lab.down()


def digest(text):
    return hashlib.sha256(text.encode()).hexdigest()


def expected(slot):
    config = CONFIG.replace("{{.Task.Slot}}", str(slot)).replace('{{secret "key"}}', SECRET)
    return ["0:0 444 /run/secrets/key", "33:44 440 /etc/app/app.conf", digest(SECRET) + "  -",
            digest(config) + "  -"]


def printed(lab, slot):
    """Returns the lines that the task in that slot printed."""
    task = wait_for("the task", lambda: [t for t in lab.running("user") if t["Slot"] == slot])[0]
    lines = lab.docker("service", "logs", "--raw", task["ID"]).stdout.splitlines()
    return [line for line in lines if "Read-only" not in line]


def on_disk(lab, node, *words):
    """Returns the node's state and log files that contain one of the words (default: the secret's or config's text)."""
    places = [f"/var/lib/swarm-lab/{lab.name}/{node}", f"/run/swarm-lab/{lab.name}/{node}/log"]
    assert all(map(os.path.exists, places))
    patterns = [f"--regexp={w}" for w in words or ("perplexing-walrus", "harmless-otter")]
    r = subprocess.run(["grep", "-rlaF", "--devices=skip", *patterns, *places], capture_output=True, text=True,
                       timeout=60)
    return r.stdout.split()


@step()
def test_task_reads_secrets_and_configs_that_are_never_on_disk(lab):
    lab.docker("secret", "create", "key", "-", stdin=SECRET)
    lab.docker("config", "create", "--template-driver", "golang", "app", "-", stdin=CONFIG)
    lab.docker("service", "create", "--detach", "--name", "user", "--constraint", "node.hostname==node2",
               "--secret", "key", "--config", "source=app,target=/etc/app/app.conf,uid=33,gid=44,mode=0440",
               "busybox:1", "sh", "-c", LOOK)
    lab.wait_running("user", 1)
    wait_for("what it found", lambda: printed(lab, 1) == expected(1), 10)
    lab.run("kill", 2, "swarmd")
    assert on_disk(lab, 2) == [] and on_disk(lab, 1) == []
    assert on_disk(lab, 2, "/etc/app/app.conf"), "the search finds nothing at all"
    lab.run("start", 2)
    lab.docker("service", "scale", "--detach", "user=2")  # the new task's files are fetched from the managers
    lab.wait_running("user", 2)
    wait_for("what the second found", lambda: printed(lab, 2) == expected(2), 10)
    assert on_disk(lab, 2) == []


@step(test_task_reads_secrets_and_configs_that_are_never_on_disk)
def test_task_gets_its_secrets_again_after_a_power_failure(lab):
    before = {t["ID"] for t in lab.running("user")}
    lab.run("kill", 2, "all")
    lab.run("start", 2)
    wait_for("the same tasks", lambda: {t["ID"] for t in lab.running("user")} == before)
    for slot in (1, 2):
        wait_for("what it found again", lambda: printed(lab, slot) == 2 * expected(slot), 10)
    assert on_disk(lab, 2) == []


@step(test_task_reads_secrets_and_configs_that_are_never_on_disk)
def test_secret_in_use_cannot_be_removed(lab):
    r = lab.docker("secret", "rm", "key", check=False)
    assert "secret 'key' is in use by the following service: user" in r.stderr
    lab.docker("service", "rm", "user")
    lab.docker("secret", "rm", "key")
    lab.docker("config", "rm", "app")


@pytest.mark.parametrize("kind, other", [("config", "secret"), ("secret", "config")])
def test_rm_continues_after_an_object_in_use_and_keeps_the_other_kind(lab, kind, other):
    def names(of):
        return {o["Spec"]["Name"] for o in lab.api("GET", f"/{of}s")} & {"used", "unused"}

    with contextlib.ExitStack() as undo:
        for of, name in ((kind, "used"), (kind, "unused"), (other, "unused")):
            swarm(lab, of, "create", name, "-", stdin="text")
            undo.callback(swarm, lab, of, "rm", name, check=False)
        swarm(lab, "service", "create", "-d", "--no-resolve-image", "--name", "idle", "--replicas", "0", f"--{kind}",
              "used", "busybox:1")
        undo.callback(lab.api, "DELETE", "/services/idle")
        r = swarm(lab, kind, "rm", "used", "unused", check=False)
        assert (r.returncode, r.stdout) == (1, "unused\n")
        assert f"{kind} 'used' is in use by the following service: idle" in r.stderr
        assert (names(kind), names(other)) == ({"used"}, {"unused"})
    assert not names(kind) and not names(other)


@pytest.mark.slow
def test_secret_in_a_variable_reaches_all_processes_and_nothing_else(lab):
    def wait_value(value):
        script = r"echo $PASSWORD $URL; tr '\0' '\n' </proc/1/environ | grep ^PASSWORD="
        wait_for("the variables", lambda: swarm(lab, "service", "exec", "env_app", "sh", "-c", script, check=False)
                 .stdout == f"{value} db://:{value}/1\nPASSWORD={value}\n", 60)
        return lab.wait_running("env_app", 1)[0]

    swarm(lab, "stack", "deploy", "-d", "--resolve-image", "never", "-c", "-", "env", stdin=VARIABLES,
          env={"TYPED": SECRET + "\n"})
    task = wait_value(SECRET)
    container = task["Status"]["ContainerStatus"]["ContainerID"]
    swarm(lab, "commit", container, "committed", node=3)
    for node, *command in ((1, "service", "inspect", "env_app"), (1, "inspect", task["ID"]), (3, "inspect", container),
                           (3, "inspect", "committed"), (1, "service", "logs", "--details", "env_app")):
        shown = swarm(lab, *command, node=node).output
        assert "PASSWORD" in shown and SECRET not in shown
    assert swarm(lab, "service", "exec", "-e", "URL=own", "env_app", "sh", "-c", "echo $URL").stdout == "own\n"
    for program in "swarmd", "all":
        lab.run("kill", 3, program)
        lab.run("start", 3)
        wait_value(SECRET)
    refused = swarm(lab, "secret", "update", "--signal", "HUP", "env_password", "-", stdin="new", fails=True)
    assert "service env_app has this secret in a variable" in refused.stderr
    swarm(lab, "secret", "update", "env_password", "-", stdin="new")
    wait_value("new")
    swarm(lab, "service", "rollback", "-d", "env_app")
    wait_value(SECRET)
    swarm(lab, "service", "update", "--container-label-add", "swarm.userns=remap", "env_app", timeout=40)
    wait_value(SECRET)
    assert on_disk(lab, 3) == [] and on_disk(lab, 1) == []
    swarm(lab, "stack", "rm", "env")


def test_all_stack_file_syntaxes_for_secrets_and_configs(lab, tmp_path):
    (tmp_path / "stack.yml").write_text(STACK)
    (tmp_path / "filed").write_text("of a file")
    lab.docker("secret", "create", "made-before", "-", stdin="from outside")
    swarm(lab, "stack", "deploy", "--resolve-image", "never", "-c", str(tmp_path / "stack.yml"), "all",
          env={"TYPED": "typed"})
    for path, text in {"/run/secrets/filed": "of a file", "/run/secrets/outer": "from outside", "/etc/typed": "typed",
                       "/etc/inline": "me of a file typed", "/variable": "typed"}.items():
        wait_content(lab, "all_app", path, text)
    has = os.stat(inside(lab.running("all_app")[0], "/etc/typed"))
    assert (has.st_uid, has.st_gid, has.st_mode & 0o777) == (5, 6, 0o440)
    lab.docker("secret", "inspect", "its-own-name")
    lab.docker("stack", "rm", "all")
    assert lab.docker("secret", "ls", "--format", "{{.Name}}").stdout == "made-before\n"


def test_generated_secret_is_shared_and_kept_by_both_clients(lab, tmp_path):
    def options(definition):
        (tmp_path / "stack.yml").write_text(GENERATED.format(definition))
        return "--resolve-image", "never", "-c", str(tmp_path / "stack.yml"), "gen"

    first = options("{driver: generate, driver_opts: {length: 40, charset: hex}}")
    assert "generated with 40 hex characters unless it exists" in swarm(lab, "stack", "config", *first[2:4]).stderr
    assert "create  secret gen_key\n        generated with 40 hex" in swarm(lab, "stack", "diff", *first).stdout
    lab.docker("stack", "deploy", *first)
    with open(inside(lab.wait_running("gen_one", 1)[0], "/run/secrets/key")) as f:
        key = f.read()
    assert len(key) == 40
    wait_content(lab, "gen_two", "/run/secrets/key", key)
    lab.docker("stack", "deploy", *first)
    assert "secret" not in swarm(lab, "stack", "diff", *first).stdout

    (tmp_path / "other").write_text("other")
    from_file = options("{file: ./other}")
    assert "a deploy does not replace it" in swarm(lab, "stack", "diff", *from_file, fails=True).stderr
    assert "a deploy does not replace it" in lab.docker("stack", "deploy", *from_file, check=False).stderr

    lab.docker("stack", "rm", "gen")
    wait_for("the network to go", lambda: "gen_default" not in lab.docker("network", "ls").stdout)
    longer = options("{driver: generate, driver_opts: {length: 64}}")
    assert "keep    secret gen_key\n        it was generated with 40" in swarm(lab, "stack", "diff", *longer).stdout
    assert "is not replaced" in swarm(lab, "stack", "deploy", "--prune", *longer).stderr
    wait_content(lab, "gen_one", "/run/secrets/key", key)
    assert "Keeping generated secret gen_key\n" in swarm(lab, "stack", "rm", "gen").stdout
    lab.docker("secret", "rm", "gen_key")


def in_memory(pid, text):
    """Returns whether the text is in the process's writable memory. Skips the huge mappings of the sanitizers."""
    with open(f"/proc/{pid}/maps") as maps, open(f"/proc/{pid}/mem", "rb", 0) as memory:
        for span, rights, *_ in map(str.split, maps.readlines()):
            start, end = (int(x, 16) for x in span.split("-"))
            with contextlib.suppress(OSError):
                readable = "w" in rights and end - start < 1 << 27
                if readable and text.encode() in os.pread(memory.fileno(), end - start, start):
                    return True
    return False


def holders(device):
    """Returns the processes that have that file system mounted, or hold it open like a shim."""
    found = []
    for process in glob.glob("/proc/[0-9]*"):
        for path in ("/root/run/secrets/confined", "/fd/4"):
            with contextlib.suppress(OSError):
                found += [process] if os.stat(process + path).st_dev == device else []
    return found


def test_secret_is_only_on_the_node_of_its_task_and_only_while_it_runs(lab):
    first, second = (20000 * "perplexing-walrus-" + x for x in "ab")
    made = lab.docker("secret", "create", "confined", "-", stdin=first).stdout.strip()
    for name, node, more in (("insider", 2, ("--secret", "confined")), ("bystander", 3, ())):
        lab.docker("service", "create", *QUICK, "--name", name, "--constraint", f"node.hostname==node{node}", *more,
                   "busybox:1", "sleep", "100000")
        lab.wait_running(name, 1)
    swarm(lab, "secret", "update", "--signal", "WINCH", "confined", "-", stdin=second)
    wait_content(lab, "insider", "/run/secrets/confined", second)

    # A node stores its assignments unchanged. Those of node3 do not even contain the secret's ID.
    assert on_disk(lab, 2, made) and on_disk(lab, 3, "bystander") and not on_disk(lab, 3, made)
    assert in_memory(lab.pid("swarmd", 3), "bystander")
    assert not in_memory(lab.pid("swarmd", 3), "perplexing-walrus")

    task = lab.running("insider")[0]
    with open(f"/proc/{task['Status']['ContainerStatus']['PID']}/mounts") as f:
        mount = next(line for line in f if "/run/secrets/confined" in line)
    assert "noswap" in mount or "ramfs" in mount
    have_it = holders(os.stat(inside(task, "/run/secrets/confined")).st_dev)
    assert len(have_it) == 2
    lab.docker("service", "scale", "-d", "insider=0")
    wait_for("their end", lambda: not any(os.path.exists(p + "/root") for p in have_it))
    assert not in_memory(lab.pid("swarmd", 2), first[:4000])  # longer than what saved registers could hold
    for node in (1, 2, 3):
        lab.run("kill", node, "all")
        assert on_disk(lab, node) == []
