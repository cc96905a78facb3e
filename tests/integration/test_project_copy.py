# SPDX-License-Identifier: Apache-2.0
"""swarm deploy --data-from."""
import contextlib
import json
import os
import pathlib
import pty
import re
import subprocess

import pytest

from helpers.cli import SWARM, swarm
from helpers.lab import ApiError, make_lab, wait_for
from helpers.project_folder import commit, write
from helpers.small_disk import SMALL_DISK
from helpers.task_files import inside

HOLD = "touch /held; while [ -e /hold ]; do sleep 0.05; done"


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("projcopy", 3, managers=1)
    yield lab
    lab.down()


@pytest.fixture(autouse=True)
def remove_stacks(lab):
    yield
    for stack in lab.api("GET", "/stacks"):
        swarm(lab, "stack", "rm", "--volumes", "--force", stack["Name"], check=False)


def service(*volumes, on="${NODE}", labels=None, **more):
    return {"image": "busybox:1", "command": "sleep 1000", "stop_grace_period": "0s", "volumes": volumes, **more,
            "deploy": {"update_config": {"monitor": "1ms"}, "rollback_config": {"monitor": "1ms"},
                       "labels": labels or {},
                       "placement": {"constraints": [f"node.hostname=={on}"] if on else []}}}


def compose(volumes=(), secrets=(), **services):
    return {"compose.yaml": json.dumps({
        "services": services, "volumes": {name: {} for name in volumes} if isinstance(volumes, tuple) else volumes,
        "secrets": {name: {"driver": "generate"} for name in secrets}})}


def deploy(lab, folder, *args, on="node3", **how):
    return swarm(lab, "deploy", *args, cwd=folder, env={"NODE": on}, **how)


def seen(lab, name, path):
    def find():
        tasks = lab.running(name)
        return len(tasks) == 1 and (top := pathlib.Path(inside(tasks[0], "/"))).exists() and top
    return wait_for(f"a task of {name}", find) / path.lstrip("/")


def volumes(lab, stack, replaced=False):
    return sorted((node, v["Name"]) for node in (1, 2, 3) for v in lab.api("GET", "/volumes", node=node)["Volumes"]
                  if re.match(stack + "[._]", v["Name"]) and (".replaced-" in v["Name"]) == replaced)


def await_data(lab, *names):
    wait_for("the reports", lambda: set(names) <= {
        copy["Name"] for copy in lab.api("GET", "/nodes/volumes/copies") if not copy.get("NoData")})


def on_node(lab, node, script, *args):
    return lab.run("exec", node, "--", "sh", "-ec", script, "sh", *args)


def hidden(lab, node):
    """Captures and staged files."""
    return on_node(lab, node, 'ls -A "$1/volumes" | grep "^.new-" || true',
                   lab.api("GET", "/info", node=node)["DockerRootDir"]).split()


def test_copy_and_refresh_of_each_kind_of_volume_with_secrets_project_files_and_a_step(lab, tmp_path):
    write(tmp_path / "image", {"Dockerfile": "FROM busybox:1\nVOLUME /queue\n"})
    swarm(lab, "build", "-q", "-t", "queue:1", tmp_path / "image")
    project = tmp_path / "project"
    commit(project, {"site/page": "one", **compose(
        ("db",), ("password", "session"),
        db=service("db:/db", "./site:/site", secrets=["password"]),
        migrate=service("db:/db", command="sh -c 'echo migrated >> /db/log'"),
        queue=service(image="queue:1", on=None),
        web=service(secrets=["password", "session"],
                    depends_on={"migrate": {"condition": "service_completed_successfully"}}))})
    deploy(lab, project, "shop", on="node2")
    places = ("db", "/db/rows"), ("db", "/site/upload"), ("queue", "/queue/jobs")
    for name, path in places:
        seen(lab, f"shop_{name}", path).write_text("first")
    os.chown(seen(lab, "shop_db", "/db/rows"), 70, 71)
    seen(lab, "shop_db", "/site/page").write_text("edited")  # production then has a file that was kept aside
    commit(project, {"site/page": "two"})
    deploy(lab, project, "--upload", "site/page", "shop", on="node2")
    await_data(lab, "shop_db", "shop.site", "shop_queue.queue.1")
    tasks = [lab.running(f"shop_{name}") for name in ("db", "queue", "web")]

    commit(project, {"site/page": "three"})
    said = deploy(lab, project, "--data-from", "shop", "staging").output
    assert "volume shop_db on node2, to staging_db on node3\n" in said
    assert "generated secret shop_password, to staging_password" in said and "Variables are not copied" in said
    assert "Not copied" not in said and "WARNING" not in said

    def check(text, log):
        for name, path in places:
            assert seen(lab, f"staging_{name}", path).read_text() == text
            assert len({seen(lab, f"{stack}_{name}", path).stat().st_mtime_ns for stack in ("shop", "staging")}) == 1
        assert seen(lab, "staging_db", "/site/page").read_text() == "three"
        assert seen(lab, "staging_db", "/db/log").read_text() == "migrated\n" * log
        password = seen(lab, "shop_db", "/run/secrets/password").read_text()
        assert password not in said and not any(password in lab.log(node) for node in (1, 2, 3))
        assert [seen(lab, f"staging_{name}", "/run/secrets/password").read_text()
                for name in ("db", "web")] == [password] * 2
        assert len({seen(lab, f"{stack}_web", "/run/secrets/session").read_text()
                    for stack in ("shop", "staging")}) == 2
        assert sorted(name for _, name in volumes(lab, "staging")) == [
            "staging.site", "staging_db", "staging_queue.queue.1"]
        assert b"./kept" not in swarm(lab, "volume", "export", "node3/staging.site", stdin=b"").stdout
        assert not on_node(lab, 3, 'find "$1/.." -name kept',
                           lab.api("GET", "/volumes/staging.site", node=3)["Mountpoint"]).strip()

    check("first", 3)
    assert seen(lab, "staging_db", "/db/rows").stat()[4:6] == (70, 71)
    assert [[t["ID"] for t in lab.running(f"shop_{name}")] for name in ("db", "queue", "web")] == [
        [t["ID"] for t in each] for each in tasks]

    for name, path in places:
        seen(lab, f"shop_{name}", path).write_text("second")
    seen(lab, "staging_db", "/db/own").touch()
    swarm(lab, "secret", "update", "staging_password", "-", stdin="other")
    plan = deploy(lab, project, "--data-from=shop", "--dry-run", "staging").stdout
    assert "staging_db on node3, replacing its data" in plan and "to staging_password, replacing its content" in plan
    assert "add --yes" in deploy(lab, project, "--data-from=shop", "staging", fails=True).stderr
    deploy(lab, project, "staging")
    assert seen(lab, "staging_db", "/db/own").exists()
    said = deploy(lab, project, "--data-from=shop", "--yes", "staging").output
    check("second", 3)
    assert not seen(lab, "staging_db", "/db/own").exists()
    assert {copy["State"] for copy in lab.api("GET", "/nodes/volumes/copies")} == {"current"}

    swarm(lab, "service", "create", "--detach", "--name=staging_report", "--mode=replicated-job",
          "--label=com.docker.stack.namespace=staging", "--stop-grace-period=0s", "busybox:1", "sleep", "1000")
    wait_for("the job", lambda: "Running" in swarm(lab, "service", "ps", "staging_report").stdout)
    assert "must stop stack staging: staging_report is running" in deploy(
        lab, project, "--data-from=shop", "--dry-run", "staging", fails=True).stderr
    said = swarm(lab, "stack", "rm", "--volumes", "--force", "staging").stdout
    assert "Keeping generated secret staging_password\n" in said and "are the secrets of stack shop" in said, said


def test_imported_data_is_copied_and_neither_replaced_by_local_files_nor_joined_by_uploaded_keys(lab, tmp_path):
    commit(tmp_path, {".gitignore": "media\nseed\ndb.json\nmaster.key\n", "app/page": "one", "html/index": "one",
                      "html/config": "one",
                      **compose(web=service("./app:/app", "./db.json:/db.json", "./html:/html"))})
    write(tmp_path, {"app/media/picture": "local", "app/seed/rows": "seed",
                     "app/master.key": "key", "db.json": "local"})
    deploy(lab, tmp_path, "--import=./app/media", "--import=./db.json",
           "--upload=app/master.key", "--upload=app/seed", "site")
    written = "/app/media/picture", "/db.json", "/app/cache", "/html/config"
    for path in written:
        seen(lab, "site_web", path).write_text("production")
    await_data(lab, "site.app", "site.html")
    deploy(lab, tmp_path, "--no-upload=./html", "site")
    for options in ["--data-from=site"], []:
        said = deploy(lab, tmp_path, *options, *["--no-upload=app/master.key", "--no-upload=app/seed"] * len(options),
                      "preview").output
        assert "Not copied" not in said
        assert re.findall(r"--upload (\S+), including any keys", said) == ["./app/seed"] * len(options), said
        assert [seen(lab, "preview_web", path).read_text() for path in written] == ["production"] * 4
        assert seen(lab, "preview_web", "/html/index").read_text() == "one"
        assert seen(lab, "preview_web", "/app/seed/rows").read_text() == "seed"
        assert seen(lab, "site_web", "/app/master.key").exists()
        assert not seen(lab, "preview_web", "/app/master.key").exists()


def test_refresh_stops_the_stack_and_keeps_the_files_that_it_replaces_until_the_next(lab, tmp_path):
    write(tmp_path, compose(("db",), db=service("db:/db"), worker=service()))
    deploy(lab, tmp_path, "old")
    seen(lab, "old_db", "/db/rows").write_bytes(rows := os.urandom(8 << 20))  # more than all buffers
    deploy(lab, tmp_path, "--data-from=old", "now")
    assert seen(lab, "now_db", "/db/rows").read_bytes() == rows
    for text in "first", "second":
        seen(lab, "now_db", "/db/rows").write_text(text)
        worker = lab.running("now_worker")[0]["ID"]
        said = deploy(lab, tmp_path, "--data-from=old", "--yes", "now").output
        (_, kept), = volumes(lab, "now", replaced=True)
        assert f"are in volume {kept} on node3" in said and lab.running("now_worker")[0]["ID"] != worker
        assert on_node(lab, 3, 'cat "$1/rows"', lab.api("GET", f"/volumes/{kept}", node=3)["Mountpoint"]) == text
    assert "would replace the data of now" in deploy(
        lab, tmp_path, "--data-from=now", "--yes", "old", fails=True).stderr
    swarm(lab, "stack", "rm", "--volumes", "--force", "old")
    wait_for("the reports",
             lambda: deploy(lab, tmp_path, "--data-from=now", "old", check=False).returncode == 0, every=0.5)
    assert "stack now was not created as a copy" in deploy(
        lab, tmp_path, "--data-from=old", "--yes", "now", fails=True).stderr
    assert f"Volume {kept} on node3 is not deleted" in swarm(lab, "stack", "rm", "--volumes", "--force", "now").stdout


def test_stack_that_is_no_copy_is_never_overwritten(lab, tmp_path):
    write(tmp_path, compose(("db",), db=service("db:/db")))
    for stack in "prod", "other":
        deploy(lab, tmp_path, stack)
        seen(lab, f"{stack}_db", "/db/rows").write_text(stack)
    deploy(lab, tmp_path, "--data-from=prod", "test")
    for source, target, text in (("test", "prod", "stack prod was not created as a copy of test"),
                                 ("prod", "other", "was not created as a copy"), ("other", "test", "copy of other"),
                                 ("prod", "prod", "names the stack that is being deployed"),
                                 ("absent", "new", "there is no stack absent")):
        assert text in deploy(lab, tmp_path, "--data-from", source, "--yes", target, fails=True).stderr
    with pytest.raises(ApiError, match="was not created as a copy"):
        lab.api("POST", "/stacks/prod/copy", {"Base": lab.api("GET", "/stacks/prod")["Serial"], "DataFrom": "test",
                                              "Services": [{"Spec": lab.service("prod_db")["Spec"]}]})
    await_data(lab, "other_db")
    swarm(lab, "stack", "rm", "--detach=false", "other")
    assert "swarm volume rm node3/other_db" in deploy(
        lab, tmp_path, "--data-from=prod", "--yes", "other", fails=True).stderr
    deploy(lab, tmp_path, "other")
    assert [seen(lab, f"{stack}_db", "/db/rows").read_text() for stack in ("prod", "other")] == ["prod", "other"]


@pytest.mark.slow
def test_question_and_rollback_and_what_is_not_copied(lab, tmp_path):
    def answer(text):
        terminal, other = pty.openpty()
        os.write(terminal, text)
        with open(terminal), open(other) as stdin:
            return subprocess.run([SWARM, "-H", "unix://" + lab.sock(1), "deploy", "--data-from=live", "try"],
                                  stdin=stdin, cwd=tmp_path, capture_output=True, text=True, timeout=60)

    (tmp_path / "host").mkdir()
    swarm(lab, "volume", "create", "media", node=2)
    common = {"db": {}, "media": {"external": True}}
    project = tmp_path / "project"
    write(project, compose({**common, "old": {}}, db=service(
        "db:/db", "media:/media", "old:/old", f"{tmp_path}/host:/host", on="node2", labels={"swarm.backup": "off"})))
    deploy(lab, project, "live")
    for path in "/db/rows", "/host/rows":
        seen(lab, "live_db", path).write_text("live")
    write(tmp_path, compose({**common, "new": {}}, db=service("db:/db", "media:/media", "new:/new", on="node2")))
    wait_for("the report", lambda: f"{tmp_path}/host is a directory of the host" in deploy(
        lab, tmp_path, "--data-from=live", "--dry-run", "try").stdout)
    said = answer(b"").stdout
    for text in "live_old has no counterpart", "try_new has no counterpart", "media is not written":
        assert f"Not copied: volume {text}" in said
    seen(lab, "try_db", "/db/rows").write_text("own")
    write(tmp_path, compose({**common, "new": {}}, db=service(
        "db:/db", "media:/media", "new:/new", on="node2", environment=["A=1"])))
    deploy(lab, tmp_path, "try")
    swarm(lab, "rollback", "try")
    assert answer(b"n\n").returncode == 1 and seen(lab, "try_db", "/db/rows").read_text() == "own"
    assert answer(b"y\n").returncode == 0 and seen(lab, "try_db", "/db/rows").read_text() == "live"


def test_archive_is_sent_only_between_valid_names_and_errors_of_either_node_are_reported(lab):
    path, good = "/nodes/node2/captures/absent/volumes/db/send", {"To": "node3", "Volume": "db", "Restore": "r1"}
    for member in good:
        with pytest.raises(ApiError, match="valid names"):
            lab.api("POST", path, {**good, member: "a/b"})
    assert "node2 no longer has the local copy" in lab.api("POST", path, good)["error"]
    assert "node9" in lab.api("POST", path, {**good, "To": "node9"})["error"]
    assert_nothing_is_left(lab)


def two_groups(lab, folder, stack):
    """The source is on node2. Its volume "a" is sent first, and "b" waits while the service has the file /hold."""
    write(folder, compose(("a", "b"), a=service("a:/a"), b=service("b:/b", labels={"swarm.backup.before": HOLD})))
    deploy(lab, folder, stack, on="node2")
    fill(lab, stack, "source")


def fill(lab, stack, text):
    for name in "ab":
        seen(lab, f"{stack}_{name}", f"/{name}/rows").write_text(text)


def content(lab, stack):
    return [seen(lab, f"{stack}_{name}", f"/{name}/rows").read_text() for name in "ab"]


@contextlib.contextmanager
def held_copy(lab, folder, source, target):
    seen(lab, f"{source}_b", "/held").unlink(missing_ok=True)
    seen(lab, f"{source}_b", "/hold").touch()
    with subprocess.Popen([SWARM, "-H", "unix://" + lab.sock(1), "deploy", "--data-from", source, "--yes", target],
                          cwd=folder, env={**os.environ, "NODE": "node3"}, stdout=subprocess.DEVNULL,
                          stderr=subprocess.PIPE, text=True) as client:
        try:
            wait_for("the hook", seen(lab, f"{source}_b", "/held").exists)
            assert hidden(lab, 3)
            yield client
        finally:
            client.kill()


def assert_nothing_is_left(lab):
    wait_for("the removal of captures and staged files", lambda: not hidden(lab, 2) + hidden(lab, 3))
    assert not [c for c in lab.api("GET", "/containers/json", node=2) if c["State"] == "paused"]


def test_interrupted_refresh_loses_nothing(lab, tmp_path):
    two_groups(lab, tmp_path, "one")
    for is_first in True, False:
        with held_copy(lab, tmp_path, "one", "two"):
            pass
        assert_nothing_is_left(lab)
        assert not volumes(lab, "two") if is_first else content(lab, "two") == ["own"] * 2
        seen(lab, "one_b", "/hold").unlink()
        deploy(lab, tmp_path, "--data-from=one", "--yes", "two")
        assert content(lab, "one") == content(lab, "two") == ["source"] * 2
        fill(lab, "two", "own")

    # The files are replaced, but the deploy is refused. The repetition must not delete what the first run has kept.
    fill(lab, "two", "latest")
    project = json.loads((tmp_path / "compose.yaml").read_text())
    project["services"]["c"] = service(healthcheck={"test": ["CMD", "false"], "start_period": "1h"})
    write(tmp_path, {"compose.yaml": json.dumps(project)})
    with held_copy(lab, tmp_path, "one", "two") as client:
        lab.create("two_c")
        seen(lab, "one_b", "/hold").unlink()
        assert "already exists" in client.communicate(timeout=60)[1]
    lab.api("DELETE", "/services/two_c")
    kept = volumes(lab, "two", replaced=True)
    said = deploy(lab, tmp_path, "--data-from=one", "--yes", "--detach", "two").output
    assert len(kept) == 2
    for _, name in kept:
        assert f"stay in volume {name}" in said
        assert on_node(lab, 3, 'cat "$1/rows"', lab.api("GET", f"/volumes/{name}", node=3)["Mountpoint"]) == "latest"

    # The new service never becomes healthy.
    assert re.search("nothing was replaced: stack two is (applying|verifying)", deploy(
        lab, tmp_path, "--data-from=one", "--yes", "two", fails=True).stderr)


@pytest.mark.slow
@pytest.mark.parametrize("node, program", [(1, "swarmd"), (2, "swarmd"), (3, "swarmd"), (1, "all"), (3, "all")])
def test_killed_daemon_or_node_replaces_nothing(lab, tmp_path, node, program):
    source, target = f"from{node}{program}", f"to{node}{program}"
    two_groups(lab, tmp_path, source)
    deploy(lab, tmp_path, "--data-from", source, target)
    fill(lab, target, "own")
    hold = seen(lab, f"{source}_b", "/hold")
    with held_copy(lab, tmp_path, source, target) as client:
        lab.run("kill", node, program)
        lab.run("start", node)
        hold.unlink()
        assert client.wait(60) == 1 and (node == 1 or "nothing was replaced" in client.stderr.read())
    assert (content(lab, source), content(lab, target)) == (["source"] * 2, ["own"] * 2)
    wait_for("the repeated command", lambda: deploy(
        lab, tmp_path, "--data-from", source, "--yes", target, check=False).returncode == 0, 60, every=0.5)
    assert content(lab, target) == ["source"] * 2
    assert_nothing_is_left(lab)


@pytest.mark.slow
def test_stack_that_is_deployed_during_the_first_copy_keeps_its_data(lab, tmp_path):
    two_groups(lab, tmp_path, "race")
    with held_copy(lab, tmp_path, "race", "plain") as client:
        deploy(lab, tmp_path, "plain")
        fill(lab, "plain", "own")
        seen(lab, "race_b", "/hold").unlink()
        assert "nothing was replaced" in client.communicate(timeout=60)[1]
    assert content(lab, "plain") == ["own"] * 2
    assert_nothing_is_left(lab)


@pytest.mark.slow
def test_stack_that_is_removed_during_a_refresh_keeps_its_data(lab, tmp_path):
    two_groups(lab, tmp_path, "stays")
    deploy(lab, tmp_path, "--data-from=stays", "gone")
    fill(lab, "gone", "own")
    with held_copy(lab, tmp_path, "stays", "gone") as client:
        swarm(lab, "stack", "rm", "--detach=false", "gone")
        deploy(lab, tmp_path, "gone")  # it has the same serial again
        seen(lab, "stays_b", "/hold").unlink()
        assert "nothing was replaced: stack gone has been deployed or removed" in client.communicate(timeout=60)[1]
    assert content(lab, "gone") == ["own"] * 2


@pytest.mark.slow
def test_first_copy_whose_deploy_is_refused_can_be_repeated(lab, tmp_path):
    two_groups(lab, tmp_path, "first")
    for _ in range(2):
        with held_copy(lab, tmp_path, "first", "again") as client:
            lab.create("again_a")  # takes the name of a service
            seen(lab, "first_b", "/hold").unlink()
            assert "already exists" in client.communicate(timeout=60)[1]
        assert volumes(lab, "again") == [(3, "again_a"), (3, "again_b")]
        lab.api("DELETE", "/services/again_a")
    with held_copy(lab, tmp_path, "first", "again"):
        assert volumes(lab, "again") == [(3, "again_a"), (3, "again_b")]
    assert_nothing_is_left(lab)
    seen(lab, "first_b", "/hold").unlink()
    fill(lab, "first", "later")
    deploy(lab, tmp_path, "--data-from=first", "again")
    assert content(lab, "again") == ["later"] * 2


@pytest.mark.slow
def test_full_disk_replaces_nothing(lab, tmp_path):
    two_groups(lab, tmp_path, "large")
    deploy(lab, tmp_path, "--data-from=large", "small")
    fill(lab, "small", "own")
    seen(lab, "large_b", "/b/blob").write_bytes(os.urandom(16 << 20))
    disk = os.path.dirname(lab.api("GET", "/volumes/small_b", node=3)["Mountpoint"])
    on_node(lab, 3, SMALL_DISK, disk, lab.name, "4m")
    try:
        said = deploy(lab, tmp_path, "--data-from=large", "--yes", "small", fails=True).stderr
        assert re.search("nothing was replaced.*no room for volume small_b: .* needs 1[67] MiB", said)
        assert content(lab, "small") == ["own"] * 2 and on_node(lab, 3, 'cat "$1/_data/rows"', disk) == "own"
        assert_nothing_is_left(lab)
        on_node(lab, 3, 'mount -o remount,size=64m "$1"', disk)
        deploy(lab, tmp_path, "--data-from=large", "--yes", "small")
        assert content(lab, "small") == ["source"] * 2
    finally:
        on_node(lab, 3, 'umount -l "$1"', disk)
