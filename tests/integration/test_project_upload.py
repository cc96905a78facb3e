# SPDX-License-Identifier: Apache-2.0
"""Which files "swarm deploy" sends, and how long the cluster keeps them. test_stack.py has a quick test."""
import base64
import hashlib
import os
import pathlib
import shutil
import subprocess
import zlib
from concurrent.futures import ThreadPoolExecutor

import pytest

from helpers.cli import SWARM, swarm
from helpers.lab import ApiError, UnixHTTP, make_lab, wait_for
from helpers.project_folder import commit, git, write
from helpers.remedies import obey
from helpers.task_files import inside, wait_content

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("upload", 1)
    yield lab
    lab.down()


def compose(**services):
    return {"compose.yaml": "services:\r\n" + "".join(
        f"  {name}:\r\n    image: busybox:1\r\n    command: sleep 100000\r\n    stop_grace_period: 0s\r\n"
        "    deploy: {update_config: {monitor: 1ms}, rollback_config: {monitor: 1ms}}\r\n"
        f"    volumes: {mounts}\r\n" for name, mounts in services.items())}


def file_of(lab, service, path):
    return pathlib.Path(inside(lab.wait_running(service, 1)[0], path))


def objects(lab, stack, kind="secrets"):
    return {o["ID"] for o in lab.api("GET", f"/{kind}")
            if (o.get("Spec", o)["Labels"] or {}).get("com.docker.stack.namespace") == stack}


def test_names_line_ends_modes_and_links_arrive_unchanged(lab, tmp_path):
    folder, large, long_name = tmp_path / "Mein Büro", os.urandom(1_200_000), "長" * 60
    write(folder, {"../outside": "private", "key": "k"})
    commit(folder, {**compose(a=["./größe 1:/my dir", "./key:/key"], b=[".:/all:ro"]),
                    "größe 1/a b.txt": "x\r\n", f"größe 1/{long_name}": large})
    (folder / "key").chmod(0o600)
    (folder / "link").symlink_to("../outside")
    swarm(lab, "deploy", "--upload", "link", "names", cwd=folder)
    assert file_of(lab, "names_a", "/my dir/a b.txt").read_bytes() == b"x\r\n"
    assert file_of(lab, "names_a", f"/my dir/{long_name}").read_bytes() == large
    assert file_of(lab, "names_a", "/key").stat().st_mode == 0o100600
    file_of(lab, "names_a", "/my dir/written").write_text("data")
    whole = file_of(lab, "names_b", "/all")
    assert sorted(os.listdir(whole)) == ["compose.yaml", "größe 1", "key", "link"]
    assert (whole / "größe 1/written").read_text() == "data" and os.readlink(whole / "link") == "../outside"
    assert "No changes." in swarm(lab, "deploy", "--dry-run", "names", cwd=folder).stdout


def test_files_that_this_machine_does_not_have_are_not_removed(lab, tmp_path):
    def deploy(*options, **how):
        return swarm(lab, "deploy", *options, "plain", cwd=tmp_path, **how).output

    write(tmp_path, {**compose(a=["./conf:/conf", "./key:/key:ro"]), "conf/a": "1", "key": "k"})
    assert "--no-upload ./conf" in deploy(fails=True)
    assert "no service mounts this path" in deploy("--upload", "cnof", fails=True)
    assert "./conf: 1 file" in deploy("--upload", "conf/", "--dry-run")
    assert not any(objects(lab, "plain", kind) for kind in ("secrets", "services", "networks"))
    deploy("--upload", "conf")
    tasks = wait_content(lab, "plain_a", "/conf/a", "1")
    commit(tmp_path, {"README": ""})
    assert "./conf: unchanged, 1 file" in deploy("--dry-run")
    assert "were sent with --upload" in deploy("--forget", "upload", fails=True)
    (tmp_path / "key").unlink()
    assert "./key: not found here, so the deployed files stay" in deploy("--no-upload", "conf", "--dry-run")
    assert "./key" not in deploy("--no-upload", "conf")
    assert wait_content(lab, "plain_a", "/key", "k") == tasks
    (tmp_path / "conf/a").unlink()
    deploy("--upload", "conf")
    assert os.listdir(file_of(lab, "plain_a", "/conf")) == []


def wait_data(lab, volume):
    wait_for("the report", lambda: [c for c in lab.api("GET", f"/nodes/volumes/copies?name={volume}")
                                    if not c.get("NoData")])


@pytest.mark.parametrize("stack, mounts, volume, options", [
    ("untracked", [], "db", []),
    ("tracked", [".:/app"], "__project", []),
    ("no-git", [".:/app"], "__project", ["--upload", "."])])
def test_a_local_data_file_does_not_replace_that_of_a_task_unasked(lab, tmp_path, stack, mounts, volume, options):
    def deploy(*more, **how):
        return swarm(lab, "deploy", *options, *more, stack, cwd=tmp_path, **how).output

    local = "text" if stack == "untracked" else "binary\0"
    (write if stack == "no-git" else commit)(tmp_path, compose(a=[*mounts, "./db:/db"]))
    (commit if stack == "tracked" else write)(tmp_path, {"db": "first"})
    deploy()
    file_of(lab, f"{stack}_a", "/db").write_text("rows")
    wait_data(lab, f"{stack}.{volume}")
    assert "No changes." in deploy("--dry-run")
    write(tmp_path, {"db": local})
    for forget in ([], ["--forget", "upload"]):  # the removed stack remembers the option as long as it has data
        assert "--no-upload ./db to keep the cluster's file" in deploy(*forget, fails=True)
        assert "kept aside" not in deploy("--no-upload", "db")
        assert file_of(lab, f"{stack}_a", "/db").read_text() == "rows"
        assert f" in volume {stack}.{volume}\n" in swarm(lab, "stack", "rm", "--detach=false", stack).stdout
    assert "kept aside" in deploy("--upload", "db")
    assert file_of(lab, f"{stack}_a", "/db").read_text() == local


@pytest.mark.parametrize("stack, mount, folder, written", [
    ("rows", "./data:/app", "data/", "app.db"),
    ("wal", ".:/app", "", "app.db-wal")])
def test_a_tracked_database_replaces_that_of_the_tasks_only_by_name(lab, tmp_path, stack, mount, folder, written):
    def deploy(*options, **how):
        return swarm(lab, "deploy", *options, stack, cwd=tmp_path, **how).output

    def app(name):
        return file_of(lab, f"{stack}_a", f"/app/{name}")

    database, picture = f"./{folder}app.db", f"{folder}logo.png"
    commit(tmp_path, {**compose(a=[mount]), database: "\0seed", picture: "\0first"})
    deploy()
    app(written).write_text("\0rows")
    write(tmp_path, {picture: "\0second"})
    deploy()
    assert app("logo.png").read_text() == "\0second"

    write(tmp_path, {database: "\0local"})
    before = objects(lab, stack)
    for options in (["--dry-run"], ["--upload", "."], []):
        assert f"Pass --no-upload {database} to keep" in deploy(*options, fails=True)
    assert objects(lab, stack) == before
    assert "WARNING" not in deploy("--no-upload", database)
    write(tmp_path, {database: "\0local again"})
    assert "No changes." in deploy("--dry-run")
    assert app(written).read_text() == "\0rows" and app("app.db").exists()

    assert "kept aside" in deploy("--upload", database)
    assert app("app.db").read_text() == "\0local again" and not app("app.db-wal").exists()
    volume, = (v["Mountpoint"] for v in lab.api("GET", "/volumes")["Volumes"] if v["Name"].startswith(stack + "."))
    assert pathlib.Path(volume, "kept/1/files", written).read_text() == "\0rows"
    assert "No changes." in deploy("--dry-run")

    app("app.db").write_text("\0later rows")
    swarm(lab, "service", "rollback", "--to", "2", f"{stack}_a")
    assert app("app.db").read_text() == "\0later rows"
    git(tmp_path, "rm", "-qf", database)
    assert f"Pass --no-upload {database} to keep" in deploy(fails=True)
    deploy("--no-upload", database)
    assert app("app.db").read_text() == "\0later rows"
    swarm(lab, "stack", "rm", stack)


def test_three_versions_decide_about_a_file(lab, tmp_path):
    def deploy(*options, **how):
        return swarm(lab, "deploy", *options, "three", cwd=tmp_path, **how).output

    def app(name):
        return file_of(lab, "three_a", f"/app/{name}")

    commit(tmp_path, {**compose(a=[".:/app", "./.env:/app/.env"]), "db.json": "[]", "rows.csv": "", "install": "1",
                      "model.pkl": "\0first"})
    write(tmp_path, {".env": "A=1"})
    deploy()
    write(app(""), {"db.json": "[1]", "rows.csv": "1", "app.db": "\0rows", "app.db-wal": "\0rows"})
    app("install").unlink()
    write(tmp_path, {".env": "A=2", "model.pkl": "\0second"})
    assert "WARNING" not in deploy()
    assert [app(name).read_text() for name in (".env", "model.pkl", "db.json")] == ["A=2", "\0second", "[1]"]

    write(tmp_path, {"db.json": "[2]", "install": "2"})
    git(tmp_path, "rm", "-q", "rows.csv")
    assert "Pass --no-upload ./db.json --no-upload ./install --no-upload ./rows.csv to keep" in deploy(fails=True)
    assert "WARNING" not in deploy("--no-upload", "db.json", "--upload", "install", "--no-upload", "rows.csv")
    assert [app(name).read_text() for name in ("db.json", "install", "rows.csv")] == ["[1]", "2", "1"]
    assert not pathlib.Path(lab.api("GET", "/volumes/three.__project")["Mountpoint"], "kept").exists()

    app("model.pkl").write_text("trained")
    swarm(lab, "stack", "rollback", "--to", "1", "three")
    assert [app(name).read_text() for name in (".env", "model.pkl", "db.json")] == ["A=1", "trained", "[1]"]
    swarm(lab, "stack", "rm", "three")


@pytest.mark.parametrize("tracked", [".gitkeep", "conf"])
def test_a_clone_removes_deployed_keys_only_on_request(lab, tmp_path, tracked):
    commit(tmp_path, {**compose(a=["./keys:/keys:ro"]), f"keys/{tracked}": ""})
    write(tmp_path, {"keys/key": "k"})
    swarm(lab, "deploy", "--upload", "keys/key", "emptied", cwd=tmp_path)
    (tmp_path / "keys/key").unlink()
    assert "No changes." in swarm(lab, "deploy", "--dry-run", "emptied", cwd=tmp_path).stdout
    swarm(lab, "deploy", "--no-upload", "keys/key", "emptied", cwd=tmp_path)
    assert not file_of(lab, "emptied_a", "/keys/key").exists()
    swarm(lab, "stack", "rm", "--detach=false", "emptied")


BUILT = """services:
  site: {build: ., command: sleep 100000, stop_grace_period: 0s, env_file: app.env, secrets: [key]}
secrets:
  key: {file: conf/key}
"""


def test_a_build_copies_variables_and_secrets_only_by_name(lab, tmp_path):
    def deploy(*options, **how):
        return swarm(lab, "deploy", "--env-file", "stage.env", *options, "built", cwd=tmp_path, **how).output

    commit(tmp_path, {"compose.yaml": BUILT, "Dockerfile": "FROM busybox:1\nCOPY . /www\n", "app.env": "A=1"})
    write(tmp_path, {".env": "B=1", "stage.env": "B=2", "conf/key": "k"})
    for options in (["--dry-run"], []):
        said = deploy(*options, fails=True)
        assert "./.dockerignore:\n    .env\n    conf\n    stage.env\n" in said
    assert not any(objects(lab, "built", kind) for kind in ("secrets", "services", "networks"))
    write(tmp_path, {".dockerignore": ".env\nconf\n"})
    git(tmp_path, "add", ".dockerignore")
    deploy("--upload", "stage.env")
    assert sorted(os.listdir(file_of(lab, "built_site", "/www"))) == [
        ".dockerignore", "Dockerfile", "app.env", "compose.yaml", "stage.env"]
    (tmp_path / ".dockerignore").unlink()
    write(tmp_path, {"Dockerfile": "FROM busybox:1\nCOPY app.env /\n"})
    shutil.rmtree(tmp_path / ".git")
    assert ".dockerignore:\n    app.env\n  Other" in deploy("--dry-run", fails=True)
    deploy("--dry-run", "--upload", "app.env")
    swarm(lab, "stack", "rm", "built")


def test_a_mount_has_the_file_of_variables_only_by_name(lab, tmp_path):
    def deploy(*options, **how):
        return swarm(lab, "deploy", *options, "site", cwd=tmp_path, **how).output

    write(tmp_path, {**compose(a=[".:/www:ro"]), ".env": "A=1"})
    assert "./.env. If the application reads it there, pass --upload ./.env" in deploy()
    assert os.listdir(file_of(lab, "site_a", "/www")) == ["compose.yaml"]
    deploy("--upload", ".env")
    assert file_of(lab, "site_a", "/www/.env").read_text() == "A=1"
    assert "No changes." in deploy()
    assert "were sent with --upload" in deploy("--forget", "upload", fails=True)
    assert "the deployed mount may have it" in deploy("--forget", "upload", "--upload", ".", fails=True)
    (tmp_path / ".env").unlink()
    assert "./.env is missing, and the stack remembers --upload for it" in deploy(fails=True)
    write(tmp_path, {".env": "A=1"})
    deploy("--no-upload", ".env")
    assert os.listdir(file_of(lab, "site_a", "/www")) == ["compose.yaml"]
    assert "No changes." in deploy("--forget", "upload")
    write(tmp_path, compose(a=[".:/www:ro"], b=[".:/app:ro", "./.env:/app/.env:ro"]))
    assert deploy(fails=True).count("this mount would get the variables or secrets in ./.env") == 1
    write(tmp_path, compose(a=[".:/www:ro", "./.env:/etc/app.env:ro"]))
    assert "this mount would get the variables or secrets in ./.env" in deploy(fails=True)
    swarm(lab, "stack", "rm", "site")


def test_all_files_that_a_checkout_lacks_are_refused_together(lab, tmp_path):
    pointer = "version https://git-lfs.github.com/spec/v1\noid sha256:" + "0" * 64 + "\nsize 2000\n"
    commit(tmp_path, {
        "compose.yaml": "services:\n  a: {build: app, volumes: ['./site:/site:ro'], configs: [c]}\n"
                        "configs:\n  c: {file: model}\n",
        "app/Dockerfile": "FROM busybox:1\nCOPY used /\n", "app/used/a/logo": pointer, "app/used/b/page": "1",
        "app/unused/a/logo": pointer, "site/logo": pointer, "model": pointer})
    git(tmp_path, "sparse-checkout", "set", "site", "app/used/a", "app/unused")
    said = swarm(lab, "deploy", "lacking", cwd=tmp_path, fails=True).stderr
    for text in ("./site/logo is only a Git LFS pointer", "config lacking_c is only a Git LFS pointer",
                 "./app/used/a/logo, which is only a Git LFS pointer", "./app/used/b/page, which is missing"):
        assert text in said
    assert "unused" not in said and not objects(lab, "lacking", "networks")


def test_a_project_just_below_the_limits_arrives(lab, tmp_path):
    large = os.urandom(127 << 20)
    write(tmp_path, {**compose(a=["./d:/d:ro"]), "d/large": large, **{f"d/{i}": "x" for i in range(49_998)}})
    swarm(lab, "deploy", "limit", cwd=tmp_path)
    assert file_of(lab, "limit_a", "/d/large").read_bytes() == large
    assert len(os.listdir(file_of(lab, "limit_a", "/d"))) == 49_999
    assert "No changes." in swarm(lab, "deploy", "--dry-run", "limit", cwd=tmp_path).stdout
    swarm(lab, "stack", "rm", "limit")


def test_two_deploys_at_once_leave_one_complete_version(lab, tmp_path):
    for version in "123":
        write(tmp_path / version, {**compose(a=["./d:/d:ro"]), "d/f": version * 1_200_000})
    swarm(lab, "deploy", "both", cwd=tmp_path / "1")
    with ThreadPoolExecutor() as pool:
        results = list(pool.map(lambda v: swarm(lab, "deploy", "-d", "both", cwd=tmp_path / v, check=False), "23"))
    for r in results:
        assert r.returncode == 0 or "repeat this command" in r.stderr or "superseded" in r.stderr, r.output
    last, = (v for v in "23" if "No changes." in swarm(lab, "deploy", "--dry-run", "both", cwd=tmp_path / v).stdout)
    wait_content(lab, "both_a", "/d/f", last * 1_200_000)


def test_files_are_stored_as_long_as_a_recent_version_has_them(lab, tmp_path):
    def deploy(content):
        write(tmp_path, {**compose(a=["./v:/v:ro", "./v:/again:ro"], b=["./w:/w:ro"]), "v": content, "w": "w"})
        assert ".files-" not in swarm(lab, "deploy", "kept", cwd=tmp_path).output
        wait_content(lab, "kept_a", "/again", content)
        return wait_content(lab, "kept_b", "/w", "w")

    other = deploy(os.urandom(2_500_000).hex())
    first = objects(lab, "kept")
    assert all(deploy(content) == other for content in "2344")
    assert len(objects(lab, "kept") - first) == 3
    history = swarm(lab, "service", "history", "kept_a").stdout
    assert "files of /v changed" in history and ".files-" not in history
    swarm(lab, "service", "rollback", "--detach", "--to", "2", "kept_a")
    wait_content(lab, "kept_a", "/v", "2")
    assert all(deploy(content) == other for content in "abcdefgh")
    wait_for("the removal of the first version", lambda: len(objects(lab, "kept") & first) == 1)
    swarm(lab, "stack", "rm", "kept")
    assert not objects(lab, "kept")


def test_a_node_stores_equal_files_of_the_read_only_mounts_of_a_stack_once(lab, tmp_path):
    def inode_of(service):
        return file_of(lab, service, "/d/f").stat().st_ino

    def deploy(stack, version):
        files = compose(a=["./d:/d:ro"], b=["./d:/d:ro"], admin=["./d:/d:ro"])
        write(tmp_path, {"compose.yaml": files["compose.yaml"] + "    cap_add: [SYS_ADMIN]\n",
                         "d/version": version * 100_000})
        swarm(lab, "deploy", "--upload", "d", stack, cwd=tmp_path)
        assert file_of(lab, f"{stack}_a", "/d/version").read_text() == version * 100_000
        assert file_of(lab, f"{stack}_a", "/d/crontab").stat().st_nlink == 1
        assert file_of(lab, f"{stack}_a", "/d/small").samefile(file_of(lab, f"{stack}_b", "/d/small"))
        assert inode_of(f"{stack}_a") == inode_of(f"{stack}_b") != inode_of(f"{stack}_admin")
        return inode_of(f"{stack}_a")

    content = os.urandom(5_000_000)
    write(tmp_path, {"d/f": content, "d/crontab": "* * * * * root true\n", "d/small": "1",
                     "other/d/f": "copied"})
    assert deploy("linked", "1") == deploy("linked", "2") != deploy("beside", "1")
    for task in lab.tasks("linked_b"):  # one runs, and one has ended
        container = task["Status"]["ContainerStatus"]["ContainerID"]
        swarm(lab, "cp", tmp_path / "other/d", f"{container}:/", check=False)
    assert file_of(lab, "linked_a", "/d/f").read_bytes() == content
    changed = file_of(lab, "linked_a", "/d/version").stat().st_mtime_ns
    swarm(lab, "rollback", "linked", cwd=tmp_path)
    wait_content(lab, "linked_a", "/d/version", "1" * 100_000)
    assert file_of(lab, "linked_a", "/d/version").stat().st_mtime_ns > changed
    swarm(lab, "stack", "rm", "linked", "beside")


def test_shared_files_cannot_be_mounted_writable(lab, tmp_path):
    def refusal():
        return swarm(lab, "run", "--rm", "--network=none", "-v", f"{volume}:/v", "busybox:1", "true", fails=True).stderr

    write(tmp_path, {**compose(a=["./d:/d:ro"], b=["./d:/d:ro"]), "d/f": "shared"})
    swarm(lab, "deploy", "guarded", cwd=tmp_path)
    container = lab.wait_running("guarded_a", 1)[0]["Status"]["ContainerStatus"]["ContainerID"]
    volume = lab.api("GET", f"/containers/{container}/json")["Mounts"][0]["Name"]
    assert "mount it read-only" in refusal()
    assert "Read-only" in swarm(lab, "run", "--rm", "--network=none", "--volumes-from", f"{container}:rw", "busybox:1",
                                "touch", "/d/f", fails=True).stderr
    assert swarm(lab, "run", "--name=reader", "--network=none", "-v", f"{volume}:/v:ro", "busybox:1",
                 "cat", "/v/files/f").stdout == "shared"
    swarm(lab, "service", "rm", "guarded_a")
    wait_for("the removal", lambda: swarm(lab, "inspect", container, check=False).returncode != 0)
    assert "mount it read-only" in refusal()
    swarm(lab, "rm", "reader")
    assert volume not in swarm(lab, "volume", "ls", "-q").stdout
    swarm(lab, "stack", "rm", "guarded")


def test_stacks_that_send_the_same_files_at_once_all_get_them(lab, tmp_path):
    large, names = os.urandom(6_000_000), ["equal1", "equal2", "equal3"]
    write(tmp_path, {**compose(a=["./d:/d:ro"]), "d/f": large})
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda name: swarm(lab, "deploy", name, cwd=tmp_path), names))
    assert all(file_of(lab, f"{name}_a", "/d/f").read_bytes() == large for name in names)
    swarm(lab, "stack", "rm", *names)


def test_a_chunk_is_stored_as_long_as_any_index_lists_it(lab):
    def is_missing(name, content):
        data = base64.b64encode(b"swarm-chunks-v1\n" + hashlib.sha256(content).digest()).decode()
        return bool(lab.api("POST", f"/stacks/{name}/indexes", {"Secrets": [{"Name": name, "Data": data}]})["Missing"])

    def is_collected(content):
        result = is_missing("probe", content)
        lab.api("DELETE", "/secrets/probe")
        return result

    def send(body):
        connection = UnixHTTP(lab.sock(1), 30)
        connection.request("POST", "/stacks/one/chunks", body)
        with connection.sock:
            return connection.getresponse().status

    assert is_missing("one", b"shared") and is_missing("two", b"shared") and is_missing("three", b"own")
    assert send(b"not zlib") == send(zlib.compress(bytes(131073))) == 400
    assert send(zlib.compress(b"shared") * 2 + zlib.compress(b"own")) == send(b"") == 200
    assert not is_missing("three", b"own")
    with pytest.raises(ApiError, match="409"):
        is_missing("one", b"own")
    swarm(lab, "secret", "rm", "one", "three")
    wait_for("the collection", lambda: is_collected(b"own"), every=0.5)
    assert not is_missing("two", b"shared")
    swarm(lab, "secret", "rm", "two")


def test_deploy_is_refused_while_its_index_lacks_a_chunk(lab, tmp_path):
    write(tmp_path, {**compose(a=["./f:/f:ro"]), "f": "complete"})
    swarm(lab, "deploy", "lacking", cwd=tmp_path)
    spec, index = lab.service("lacking_a")["Spec"], b"swarm-chunks-v1\n" + bytes(32)
    lab.api("POST", "/stacks/lacking/indexes",
            {"Secrets": [{"Name": "incomplete", "Data": base64.b64encode(index).decode()}]})
    spec["TaskTemplate"]["ContainerSpec"]["Secrets"][0].update(SecretName="incomplete", SecretID="")
    plan = lab.api("POST", "/stacks/lacking/deploy",
                   {"Base": lab.api("GET", "/stacks/lacking")["Serial"], "Services": [{"Spec": spec}]})
    assert "Serial" not in plan and "files of this version" in plan["Refusals"][0]["Message"]

    # As an ordinary secret, it is a file like any other.
    swarm(lab, "service", "update", "--secret-add", "incomplete", "lacking_a")
    assert file_of(lab, "lacking_a", "/run/secrets/incomplete").read_bytes() == index
    swarm(lab, "stack", "rm", "lacking")


def test_data_is_found_after_stack_rm_and_a_change_of_the_mount(lab, tmp_path):
    write(tmp_path, compose(a=["./data/db:/db"]))
    swarm(lab, "deploy", "again", cwd=tmp_path)
    file_of(lab, "again_a", "/db/rows").write_text("rows")
    swarm(lab, "stack", "rm", "--detach=false", "again")
    wait_data(lab, "again.data--db")
    write(tmp_path, compose(a=["./data:/data"]))
    obey(lab, swarm(lab, "deploy", "again", cwd=tmp_path, fails=True).stderr, "start empty at /db, and have the data")
    swarm(lab, "deploy", "again", cwd=tmp_path)
    wait_content(lab, "again_a", "/data/db/rows", "rows")
    write(tmp_path, compose(a=["./other:/data/db"]))
    assert "To continue with the data" in swarm(lab, "deploy", "--dry-run", "again", cwd=tmp_path, fails=True).stderr


def test_a_bind_mount_of_stack_deploy_is_kept(lab, tmp_path):
    write(tmp_path / "server", {**compose(a=["./data:/data"]), "data/rows": "rows"})
    write(tmp_path / "laptop", compose(a=["./data:/data"]))
    swarm(lab, "stack", "deploy", "-c", "compose.yaml", "bound", cwd=tmp_path / "server")
    tasks = wait_content(lab, "bound_a", "/data/rows", "rows")
    output = swarm(lab, "deploy", "bound", cwd=tmp_path / "laptop").output
    assert f"keeps the bind mount of {tmp_path}/server/data" in output
    assert wait_content(lab, "bound_a", "/data/rows", "rows") == tasks, output
    write(tmp_path / "laptop", compose(renamed=["./data:/data"], backup=[".:/all:ro"]))
    output = swarm(lab, "deploy", "--prune", "bound", cwd=tmp_path / "laptop").output
    assert "in service bound_backup, it lacks the data of the bind mount ./data" in output
    wait_content(lab, "bound_renamed", "/data/rows", "rows")


def test_a_data_directory_that_the_user_cannot_read_is_left_out(lab, tmp_path):
    commit(tmp_path, {**compose(a=["./data:/data"]), "data/.gitkeep": ""})
    os.chown(tmp_path / "data", 999, 999)
    (tmp_path / "data").chmod(0o700)
    output = subprocess.check_output(["setpriv", "--bounding-set=-all", "--inh-caps=-all", SWARM, "-H",
                                      f"unix://{lab.sock(1)}", "deploy", "--dry-run", "unreadable"],
                                     cwd=tmp_path, text=True, timeout=60)
    assert "left out (not tracked by Git): ./data\n" in output


def test_data_of_a_service_in_an_inactive_profile_is_left_out(lab, tmp_path):
    text = compose(a=[".:/all:ro"], db=["./data:/data"])["compose.yaml"]
    commit(tmp_path, {"compose.yaml": text + "    profiles: [development]\r\n"})
    write(tmp_path, {"data/rows": "rows"})
    output = swarm(lab, "deploy", "--dry-run", "profiles", cwd=tmp_path, fails=True).output
    assert ".: 1 file\n" in output and "does not track:\n    ./data/\n" in output


def test_100000_files_are_left_out_or_refused_quickly(lab, tmp_path):
    def deploy(**how):
        return swarm(lab, "deploy", "--dry-run", "many", cwd=tmp_path, timeout=20, **how).output

    write(tmp_path, {**compose(a=["./data:/data"]), **{f"data/{i}": "" for i in range(10)}})
    for i in range(10, 100_000):
        os.link(f"{tmp_path}/data/{i % 10}", f"{tmp_path}/data/{i}")
    assert "without Git" in deploy(fails=True)
    commit(tmp_path, {"data/conf": ""})
    assert "and 99970 more" in deploy(fails=True)
    commit(tmp_path, {".gitignore": "[0-9]*\n"})
    assert "and 99997 more like them" in deploy(fails=True)
    git(tmp_path, "rm", "-q", "data/conf")
    write(tmp_path, compose(a=["./data:/data:ro"]))
    assert "./data: the project's mounts have more than 50000 files" in deploy(fails=True)
    shutil.rmtree(tmp_path / "data")
