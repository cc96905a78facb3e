# SPDX-License-Identifier: Apache-2.0
"""What a stack remembers of its deploys: which names had a value, its project, and its commit."""
import json
import shlex

import pytest

from helpers.cli import swarm
from helpers.lab import make_lab
from helpers.project_folder import commit, git, write

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("origin", 1)
    yield lab
    lab.down()


def compose(top=None, replicas=0, **keys):
    web = {"image": "busybox:1", "command": ["sleep", "100000"], "stop_grace_period": "0s", **keys,
           "deploy": {"replicas": replicas, "update_config": {"monitor": "1s"}}}
    return {"compose.yaml": json.dumps({"services": {"web": web}, **(top or {})})}


def env_of(lab, stack):
    return lab.service(stack + "_web")["Spec"]["TaskTemplate"]["ContainerSpec"].get("Env", [])


def obey(lab, said, cwd, **how):
    """Runs the command at the end of a refusal."""
    return swarm(lab, *shlex.split(said.rsplit(": swarm ", 1)[1])[1:], cwd=cwd, **how)


def test_clone_without_the_values_is_refused_once_for_all_of_them(lab, tmp_path):
    laptop, clone = tmp_path / "laptop/values", tmp_path / "clone/values"
    commit(laptop, compose({"secrets": {"key": {"file": "key"}}}, secrets=["key"],
                           environment=["A=${A:-insecure}", "BARE", "NEVER=${NEVER:-1}"],
                           env_file=[{"path": "local.env", "required": False}]))
    private = {".env": "A=hunter2\nBARE=hunter2\n", "local.env": "TOKEN=hunter2\n", "key": "hunter2"}
    write(laptop, private)
    swarm(lab, "deploy", cwd=laptop)
    assert "hunter2" not in json.dumps(lab.api("GET", "/stacks/values"))
    git(tmp_path, "clone", "-q", "--depth", "1", f"file://{laptop}", clone)
    write(clone, {"key": "\n"})
    said = swarm(lab, "deploy", cwd=clone, status=1).stderr
    assert said == swarm(lab, "deploy", "--dry-run", cwd=clone, status=1).stderr.replace(" --dry-run", "")
    for line in ("A is unset or empty", "BARE is unset or empty", "secret values_key is empty",
                 "./local.env is missing or empty, and had TOKEN"):
        assert line in said
    assert "NEVER" not in said and "A=hunter2" in env_of(lab, "values")
    obey(lab, said, clone)
    assert "A=insecure" in env_of(lab, "values")
    swarm(lab, "deploy", cwd=clone)
    swarm(lab, "rollback", "values")
    assert swarm(lab, "deploy", cwd=clone, status=1).stderr == said
    write(clone, private)
    swarm(lab, "deploy", cwd=clone)


def test_value_that_was_rolled_back_is_not_missed(lab, tmp_path):
    write(tmp_path, compose(environment=["VERSION=${VERSION:-1}"]))
    swarm(lab, "deploy", "back", cwd=tmp_path)
    swarm(lab, "deploy", "back", cwd=tmp_path, env={"VERSION": "2"})
    assert "VERSION is unset" in swarm(lab, "deploy", "back", cwd=tmp_path, status=1).stderr
    swarm(lab, "rollback", "back")
    for _ in range(2):
        swarm(lab, "deploy", "back", cwd=tmp_path)


def test_secret_with_a_content_from_elsewhere_is_not_emptied(lab, tmp_path):
    write(tmp_path, compose({"secrets": {"key": {"environment": "KEY"}}}, secrets=["key"]))
    for _ in range(2):
        swarm(lab, "deploy", "secret", cwd=tmp_path, env={"KEY": ""})
    swarm(lab, "secret", "update", "secret_key", "-", stdin="by hand")
    said = swarm(lab, "deploy", "secret", cwd=tmp_path, env={"KEY": ""}, status=1).stderr
    assert "secret secret_key is empty" in said


def test_compose_file_of_a_missing_dotenv_is_a_lost_value(lab, tmp_path):
    write(tmp_path, {**compose(), "prod.yaml": "services: {web: {environment: [DEBUG=0]}}",
                     ".env": "COMPOSE_FILE=compose.yaml:prod.yaml"})
    swarm(lab, "deploy", "files", cwd=tmp_path)
    (tmp_path / ".env").unlink()
    assert "COMPOSE_FILE is unset" in swarm(lab, "deploy", "files", cwd=tmp_path, status=1).stderr
    swarm(lab, "deploy", "-f", "compose.yaml", "-f", "prod.yaml", "files", cwd=tmp_path)


def test_stack_deploy_has_the_same_checks_and_keeps_the_options(lab, tmp_path):
    commit(tmp_path, compose(environment=["A=${A:-1}", "BARE"]))
    commit(tmp_path, {"staging.env": "A=2"})
    swarm(lab, "deploy", "--env-file", "staging.env", "both", cwd=tmp_path, env={"BARE": "1"})
    git(tmp_path, "checkout", "-q", "HEAD~1")
    said = swarm(lab, "stack", "deploy", "-c", "compose.yaml", "both", cwd=tmp_path, status=1).stderr
    assert "is older than" in said and "A is unset" in said and "BARE is unset" in said
    git(tmp_path, "checkout", "-q", "-")
    swarm(lab, "stack", "deploy", "--allow-empty", "-c", "compose.yaml", "both", cwd=tmp_path)
    swarm(lab, "deploy", "both", cwd=tmp_path)
    assert "A=2" in env_of(lab, "both")


def test_older_commit_needs_the_option_also_after_a_revert(lab, tmp_path):
    for release in 1, 2, 1:
        commit(tmp_path, compose(environment={"RELEASE": release}))
        if release == 1:
            swarm(lab, "deploy", "older", cwd=tmp_path)
    git(tmp_path, "checkout", "-q", "HEAD~1")
    said = swarm(lab, "deploy", "older", cwd=tmp_path, status=1).stderr
    assert "is older than" in said and env_of(lab, "older") == ["RELEASE=1"]
    obey(lab, said, tmp_path)
    swarm(lab, "deploy", "older", cwd=tmp_path)
    assert env_of(lab, "older") == ["RELEASE=2"]


@pytest.mark.parametrize("name, mount", [("named", "data:/data"), ("relative", "./data:/data")])
def test_stack_knows_its_project_and_options_as_long_as_its_data(lab, tmp_path, name, mount):
    shop, blog = tmp_path / "shop" / name, tmp_path / "blog" / name
    for folder in shop, blog:
        commit(folder, compose({"volumes": {"data": {}}}, 1, volumes=[mount],
                               environment=["SITE=" + folder.parent.name, "A=${A:-1}"]))
    write(shop, {"prod.env": "A=2"})
    swarm(lab, "deploy", "--env-file", "prod.env", name, cwd=shop)
    swarm(lab, "service", "exec", "-T", name + "_web", "touch", "/data/rows")
    assert "belongs to another project" in swarm(lab, "deploy", cwd=blog, status=1).stderr
    swarm(lab, "stack", "rm", name)
    assert name not in [s["Name"] for s in lab.api("GET", "/stacks")]
    assert "belongs to another project" in swarm(lab, "deploy", cwd=blog, status=1).stderr
    swarm(lab, "deploy", cwd=shop)
    assert env_of(lab, name) == ["A=2", "SITE=shop"]
    swarm(lab, "stack", "rm", "--volumes", "--force", name)
    swarm(lab, "deploy", cwd=blog)
    assert env_of(lab, name) == ["A=1", "SITE=blog"]
    obey(lab, swarm(lab, "deploy", cwd=shop, status=1).stderr, shop)
    assert env_of(lab, name) == ["A=1", "SITE=shop"]
    assert "belongs to another project" in swarm(lab, "deploy", cwd=blog, status=1).stderr
