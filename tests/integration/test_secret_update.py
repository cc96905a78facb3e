# SPDX-License-Identifier: Apache-2.0
"""Updating the content of a secret or config: by rolling update, by signal, with rollback, and from a stack."""
import contextlib
import os
import pathlib

import pytest

from helpers.cli import swarm
from helpers.lab import make_lab, wait_for
from helpers.task_files import QUICK, inside, wait_content

LISTEN = "trap 'cat /conf >> /dev/shm/heard' HUP; : > /dev/shm/heard; while :; do sleep 1000 & wait; done"
STACK = """version: "3.8"
services:
  web:
    image: busybox:1
    command: sleep 100000
    environment: [RELEASE=%s]
    stop_grace_period: 0s
    secrets: [key]
secrets:
  key: {file: ./key}
"""


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("content", 2, managers=1)
    yield lab
    lab.down()


def file_of_shim(container):
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if container.encode() in (process / "cmdline").read_bytes():
                return (process / "fd/4/0").read_text()
    return None


def wait_kept(lab, path, revisions):
    wait_for(f"revisions {revisions}", lambda: lab.api("GET", path)["KeptRevisions"] == revisions)


def test_update_rolls_the_services_and_can_be_rolled_back(lab):
    made = lab.docker("secret", "create", "-l", "a=b", "key", "-", stdin="one").stdout
    lab.docker("service", "create", *QUICK, "--name", "web", "--secret", "key", "busybox:1", "sleep", "100000")
    first = wait_content(lab, "web", "/run/secrets/key", "one")
    assert swarm(lab, "secret", "update", "key", "-", stdin="two").stdout.startswith("key\nUpdating service web\n")
    assert wait_content(lab, "web", "/run/secrets/key", "two") != first
    assert lab.docker("secret", "ls", "-q", "-f", "label=a=b").stdout == lab.docker("secret", "ls", "-q").stdout == made
    assert swarm(lab, "secret", "update", "key", "-", stdin="two").stdout == "key\n"
    swarm(lab, "secret", "update", "-d", "key", "-", stdin="three")
    wait_content(lab, "web", "/run/secrets/key", "three")
    wait_kept(lab, "/secrets/key", [2])

    lab.docker("service", "rollback", "-d", "web")
    lab.docker("service", "scale", "-d", "web=2")
    wait_content(lab, "web", "/run/secrets/key", "two", "two")
    lab.docker("service", "update", "-d", "--force", "web")
    wait_content(lab, "web", "/run/secrets/key", "three", "three")
    lab.docker("service", "rm", "web")
    wait_kept(lab, "/secrets/key", [])


def test_content_that_breaks_a_service_is_rolled_back_and_the_command_fails(lab):
    lab.docker("config", "create", "script", "-", stdin="exec sleep 100000")
    lab.docker("service", "create", *QUICK, "--update-monitor", "5s", "--update-failure-action", "rollback",
               "--name", "picky", "--config", "script", "busybox:1", "sh", "/script")
    lab.wait_running("picky", 1)
    r = swarm(lab, "config", "update", "script", "-", stdin="exit 3", check=False)
    assert r.returncode == 1 and "picky: service rolled back" in r.stderr, r.stdout + r.stderr
    wait_content(lab, "picky", "/script", "exec sleep 100000")


def test_signal_is_sent_after_the_file_is_replaced_in_the_running_task(lab):
    lab.docker("config", "create", "--template-driver", "golang", "conf", "-", stdin="the first, and long")
    lab.docker("service", "create", *QUICK, "--name", "hup", "--constraint", "node.hostname==node2",
               "--config", "source=conf,uid=33,mode=0400", "busybox:1", "sh", "-c", LISTEN)
    same = wait_content(lab, "hup", "/dev/shm/heard", "")
    r = swarm(lab, "config", "update", "--signal", "HOP", "conf", "-", stdin="x", check=False)
    assert "invalid signal: HOP" in r.stderr
    swarm(lab, "config", "update", "--signal", "HUP", "conf", "-", stdin="slot {{.Task.Slot}};")
    assert wait_content(lab, "hup", "/dev/shm/heard", "slot 1;") == same
    has = os.stat(inside(lab.running("hup")[0], "/conf"))
    assert (has.st_uid, has.st_mode & 0o777) == (33, 0o400)

    swarm(lab, "config", "update", "-s", "hup", "conf", "-", stdin='{{secret "absent"}}')
    wait_for("why not",
             lambda: "files not updated: config 'conf'" in lab.docker("service", "ps", "--no-trunc", "hup").stdout)
    assert wait_content(lab, "hup", "/conf", "slot 1;") == same

    lab.run("kill", 2, "swarmd")
    swarm(lab, "config", "update", "-s", "SIGHUP", "conf", "-", stdin="missed;")
    lab.run("start", 2)
    assert wait_content(lab, "hup", "/dev/shm/heard", "slot 1;missed;") == same
    wait_for("no error", lambda: ["Err" in t["Status"] for t in lab.running("hup")] == [False])

    lab.docker("service", "update", "-d", "--label-add", "a=b", "hup")
    swarm(lab, "config", "update", "-s", "1", "conf", "-", stdin="last")
    assert wait_content(lab, "hup", "/dev/shm/heard", "slot 1;missed;last") == same
    lab.docker("service", "rollback", "-d", "hup")
    assert wait_content(lab, "hup", "/conf", "missed;") != same


def test_task_that_has_not_started_yet_gets_the_new_file(lab):
    lab.docker("config", "create", "early", "-", stdin="old")
    lab.docker("service", "create", *QUICK, "--stop-grace-period", "1h", "--name", "late", "--config", "early",
               "busybox:1", "sh", "-c", "cp /early /dev/shm/found; until [ -e /dev/shm/end ]; do sleep 0.1; done")
    before = lab.wait_running("late", 1)[0]
    lab.docker("service", "update", "-d", "--force", "--stop-grace-period", "0s", "late")
    ready = wait_for("the next task", lambda: [t for t in lab.tasks("late") if t["Status"]["State"] == "ready"])[0]
    swarm(lab, "config", "update", "-s", "KILL", "early", "-", stdin="new")
    shim = ready["Status"]["ContainerStatus"]["ContainerID"]
    wait_for("its file", lambda: file_of_shim(shim) == "new")
    open(inside(before, "/dev/shm/end"), "w").close()
    assert wait_content(lab, "late", "/dev/shm/found", "new") == {ready["ID"]}


@pytest.mark.parametrize("client", ["docker", "swarm"])
def test_stack_deploy_updates_secret_and_service_together(lab, tmp_path, client):
    def deploy(release):
        (tmp_path / "key").write_text(release)
        (tmp_path / "stack.yml").write_text(STACK % release)
        args = ("stack", "deploy", "--resolve-image", "never", "-c", str(tmp_path / "stack.yml"), client)
        lab.docker(*args) if client == "docker" else swarm(lab, *args)
        wait_content(lab, client + "_web", "/run/secrets/key", release)

    deploy("one")
    deploy("one")
    left_over = ("--label", "com.docker.stack.namespace=swarm") if client == "swarm" else ()
    lab.docker("service", "create", *QUICK, *left_over, "--name", client + "-other", "--secret",
               f"source={client}_key,target=key", "busybox:1", "sleep", "100000")
    deploy("two")
    assert len(lab.tasks(client + "_web")) == 2
    wait_content(lab, client + "-other", "/run/secrets/key", "two")
    lab.docker("service", "rollback", "-d", client + "_web")
    wait_content(lab, client + "_web", "/run/secrets/key", "one")
    deploy("two")


def test_maximum_size_content_is_updated_and_survives_a_manager_restart(lab):
    sizes = {"secret": 500 * 1024 - 1, "config": 1000 * 1024}
    for kind, words in (("secret", "less than 512000 bytes"), ("config", "at most 1024000 bytes")):
        lab.docker(kind, "create", "large", "-", stdin="a" * sizes[kind])
        more = {"stdin": "a" * (sizes[kind] + 1), "check": False}
        assert words in lab.docker(kind, "create", "larger", "-", **more).stderr
        assert words in swarm(lab, kind, "create", "larger", "-", **more).stderr
        assert words in swarm(lab, kind, "update", "large", "-", **more).stderr
    lab.docker("service", "create", *QUICK, "--name", "large", "--secret", "large", "--config", "large",
               "busybox:1", "sleep", "100000")
    for kind, size in sizes.items():
        swarm(lab, kind, "update", "-d", "large", "-", stdin="b" * size)
    wait_content(lab, "large", "/large", "b" * sizes["config"])
    lab.run("kill", 1, "swarm-manager")
    wait_for("a rollback", lambda: lab.docker("service", "rollback", "-d", "large", check=False).returncode == 0, 60)
    wait_content(lab, "large", "/large", "a" * sizes["config"])
    wait_content(lab, "large", "/run/secrets/large", "b" * sizes["secret"])
