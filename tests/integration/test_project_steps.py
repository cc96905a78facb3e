# SPDX-License-Identifier: Apache-2.0
"""Which files a project's volume has, and what runs beside a step that changes them."""
import json
import pathlib
import re

import pytest

from helpers.cli import swarm
from helpers.lab import make_lab, wait_for
from helpers.project_folder import commit
from helpers.task_files import inside, wait_content

AFTER_STEP = {"migrate": {"condition": "service_completed_successfully"}}


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("projstep", 1)
    yield lab
    lab.down()


def service(script="exec sleep 1000", mount="./app:/app", **keys):
    return {"image": "busybox:1", "command": ["sh", "-c", script], "stop_grace_period": "0s", "volumes": [mount],
            "deploy": {"update_config": {"monitor": "1ms"}, "rollback_config": {"monitor": "1ms"}}, **keys}


def deploy(lab, folder, stack, code, services, *options, status=0):
    commit(folder, {"app/code": code, "compose.yaml": json.dumps({"services": services})})
    return swarm(lab, "deploy", *options, stack, cwd=folder, status=status)


def test_restart_takes_no_files_back_but_a_rollback_does(lab, tmp_path):
    services = {"web": service(), "worker": service(profiles=["extra"])}
    deploy(lab, tmp_path, "restart", "1", services, "--profile", "extra")
    deploy(lab, tmp_path, "restart", "2", services, "--forget", "profile")
    before = wait_content(lab, "restart_worker", "/app/code", "2")
    swarm(lab, "service", "update", "--detach", "--force", "restart_worker")
    wait_for("the restart", lambda: {t["ID"] for t in lab.running("restart_worker")} - before)
    wait_content(lab, "restart_worker", "/app/code", "2")
    swarm(lab, "service", "rollback", "--detach", "restart_web")
    wait_content(lab, "restart_worker", "/app/code", "1")


def test_old_tasks_stop_for_a_step_and_return_with_their_files(lab, tmp_path):
    """The step exits with the status that the test writes to the file "end"."""
    def end_step(status):
        task, = lab.wait_running("step_migrate", 1)
        assert pathlib.Path(inside(task, "/app/code")).read_text() == "2"
        assert "running" not in [t["Status"]["State"] for name in ("step_web", "step_reader") for t in lab.tasks(name)]
        pathlib.Path(inside(task, "/end")).write_text(status)

    step = "grep -q 1 /app/code && exit; until [ -s /end ]; do sleep 0.1; done; exit $$(cat /end)"
    services = {"migrate": service(step, restart="no"), "web": service(depends_on=AFTER_STEP),
                "reader": service(mount="./app:/app:ro", depends_on=AFTER_STEP)}
    deploy(lab, tmp_path, "step", "1", services)
    deploy(lab, tmp_path, "step", "2", services, "--detach")
    end_step("1")
    wait_for("the withdrawal", lambda: lab.api("GET", "/stacks/step")["State"] == "withdrawn", 60)
    wait_content(lab, "step_web", "/app/code", "1")
    wait_content(lab, "step_reader", "/app/code", "1")
    swarm(lab, "deploy", "--detach", "step", cwd=tmp_path)
    end_step("0")
    wait_content(lab, "step_web", "/app/code", "2")
    wait_content(lab, "step_reader", "/app/code", "2")


def test_rollback_waits_for_a_running_step_and_names_the_command_that_ends_it(lab, tmp_path):
    def advice():
        errors = [t["Status"].get("Err") for t in lab.tasks("hang_web")]
        return re.search(r'run "swarm (stop \w+)" on node', str(errors))

    services = {"migrate": service("grep -q 1 /app/code || exec sleep 1000", restart="no"),
                "web": service(depends_on=AFTER_STEP)}
    deploy(lab, tmp_path, "hang", "1", services)
    deploy(lab, tmp_path, "hang", "2", services, "--detach")
    step, = lab.wait_running("hang_migrate", 1)
    swarm(lab, "rollback", "--detach", "hang")
    command = wait_for("the advice", advice)[1]
    assert pathlib.Path(inside(step, "/app/code")).read_text() == "2"
    swarm(lab, *command.split())
    wait_content(lab, "hang_web", "/app/code", "1")
    wait_for("the rollback", lambda: lab.api("GET", "/stacks/hang")["State"] == "done", 60)


def test_pre_start_runs_in_order_with_the_built_image_and_a_failure_keeps_the_old_task(lab, tmp_path):
    def project(end):
        steps = [{"command": ["sh", "-c", f"sleep 0.3; echo $$BUILT >>/data/log; {end}"]},
                 {"image": "busybox:1", "command": ["sh", "-c", "echo second $$BUILT >>/data/log"]}]
        web = service("echo web >>/data/log; exec sleep 1000", "data:/data", build=".", pre_start=steps,
                      environment={"END": end})
        del web["image"]
        commit(tmp_path, {"Dockerfile": "FROM busybox:1\nENV BUILT=first\n",
                          "compose.yaml": json.dumps({"services": {"web": web}, "volumes": {"data": {}}})})

    project("true")
    swarm(lab, "deploy", "pre", cwd=tmp_path)
    before = wait_content(lab, "pre_web", "/data/log", "first\nsecond\nweb\n")
    project("echo no such table; exit 1")
    assert "no such table" in swarm(lab, "deploy", "pre", cwd=tmp_path, status=1).stderr
    assert wait_content(lab, "pre_web", "/data/log", "first\nsecond\nweb\nfirst\n") == before
