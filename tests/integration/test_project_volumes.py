# SPDX-License-Identifier: Apache-2.0
"""What nodes do with the project mounts of a service. Most specifications are made here, not by the client."""
import base64
import io
import json
import os
import pathlib
import re
import signal
import subprocess
import tarfile
import time

import pytest

from helpers import snapshots
from helpers.cli import SWARM, swarm
from helpers.lab import ApiError, make_lab, wait_for
from helpers.project_folder import commit, write
from helpers.small_disk import SMALL_DISK
from helpers.task_files import inside, wait_content

pytestmark = pytest.mark.slow
PART_BYTES = 500_000


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("projvol", 3, managers=1)
    yield lab
    lab.down()


@pytest.fixture(autouse=True)
def remove_services(lab):
    yield
    for service in lab.api("GET", "/services"):
        print([task["Status"] for task in lab.tasks(service["ID"])])
        lab.api("DELETE", "/services/" + service["ID"])


def archive(files):
    """@files: the text of a single file, or texts by name, with None for a directory."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for name, text in ({"": files} if isinstance(files, str) else {"": None, **files}).items():
            entry = tarfile.TarInfo(f"mount/{name}".rstrip("/"))
            entry.type, entry.mode = (tarfile.DIRTYPE, 0o755) if text is None else (tarfile.REGTYPE, 0o600)
            entry.size = len(text or "")
            tar.addfile(entry, io.BytesIO((text or "").encode()))
    return out.getvalue()


def mount(lab, target, files=None, volume="", subpath="files"):
    data = archive(files) if files is not None else b""
    parts = [data[at:at + PART_BYTES] for at in range(0, len(data), PART_BYTES)]
    secrets = []
    for number, part in enumerate(parts, 1):
        name = os.urandom(8).hex()
        made = lab.api("POST", "/secrets/create", {"Name": name, "Data": base64.b64encode(part).decode()})
        secrets.append({"SecretID": made["ID"], "SecretName": name,
                        "File": {"Name": f"/.swarm-project/{number}-{len(parts)}{target}"}})
    options = {"NoCopy": True, "Subpath": subpath, "Labels": {"swarm.project.path": "./x"}}
    return {"Type": "volume", "Source": volume, "Target": target, "ReadOnly": not volume,
            "VolumeOptions": options}, secrets


def spec(name, *mounts, script="exec sleep 1000", where="==node2", **container):
    return {"Name": name, "UpdateConfig": {"Monitor": 10 ** 6}, "TaskTemplate": {
        "Placement": {"Constraints": ["node.hostname" + where]},
        "ContainerSpec": {"Image": "busybox:1", "Command": ["sh", "-ec", script], "StopGracePeriod": 0,
                          "Mounts": [m for m, _ in mounts], "Secrets": [s for _, parts in mounts for s in parts],
                          **container}}}


def create(lab, service):
    assert not lab.api("POST", "/services/create", service).get("Warnings")


def update(lab, service):
    lab.update(service["Name"], lambda stored: stored.update(service))


def shell(lab, service, script):
    return swarm(lab, "service", "exec", "-T", service, "sh", "-ec", script).stdout.strip()


def compose(*mounts):
    return {"compose.yaml": json.dumps({"services": {"web": {
        "image": "busybox:1", "command": "sleep 1000", "stop_grace_period": "0s", "volumes": mounts,
        "deploy": {"update_config": {"monitor": "1ms"}}}}})}


def has_problem(lab):
    return "a deploy has replaced files" in json.dumps(lab.api("GET", "/problems"))


def test_nested_mounts_in_a_read_only_container_of_an_unprivileged_user(lab):
    swarm(lab, "build", "-t", "app:1", "-", stdin="""FROM busybox:1
RUN echo crew:x:77: >>/etc/group
RUN echo app:x:66:66::/:/bin/sh >>/etc/passwd
RUN touch /later
USER app:crew""")
    create(lab, spec("nested", mount(lab, "/app/data", None, "nested"), mount(lab, "/app", {"key": "k", "data": None}),
                     mount(lab, "/app/data/one", "1"), mount(lab, "/two", "2", "single"), ReadOnly=True,
                     Image="app:1"))
    lab.wait_running("nested", 1)
    assert shell(lab, "nested", "echo 3 >>/two; touch /app/data/new; cat /app/key /app/data/one /two;"
                 "stat -c '%U:%g %a' /app/key; [ ! -e /.swarm-project ]; ! touch /app/x") == "k123\napp:77 600"


def test_invalid_specifications_are_refused(lab):
    good, parts = mount(lab, "/a", "x" * PART_BYTES)
    for bad, text in (((good, parts[:1]), "incomplete"), ((good, parts[1:]), "incomplete"),
                      (({**good, "ReadOnly": False}, parts), "read-only"),
                      (mount(lab, "/a", subpath="files//a"), "not normalized")):
        with pytest.raises(ApiError, match=f"400.*{text}"):
            create(lab, spec("bad", bad))


def test_conflicts_and_links_stay_with_a_warning(lab, tmp_path):
    def version(text):
        return mount(lab, "/x", {"conf": text, "link": text, "d": None, "d/a": text, "own": text}, "both")

    create(lab, spec("both", version("1")))
    lab.wait_running("both", 1)
    shell(lab, "both", f"cd /x; echo task >conf; echo rows >db; rm -r d; ln -s {tmp_path} d; ln -sf {tmp_path}/f link")
    update(lab, spec("both", version("2")))
    wait_content(lab, "both", "/x/own", "2")
    assert shell(lab, "both", "cd /x; cat conf db; readlink d; readlink link").split() == [
        "task", "rows", str(tmp_path), f"{tmp_path}/f"]
    assert not list(tmp_path.iterdir())
    assert "and 2 more was not applied" in lab.running("both")[0]["Status"]["Message"]


def test_deploy_warns_once_of_a_file_that_was_kept_aside(lab, tmp_path):
    def deploy(text):
        (tmp_path / "conf").write_text(text)
        return swarm(lab, "deploy", "--upload", "conf", "shop", cwd=tmp_path).stderr

    write(tmp_path, compose("./conf:/conf"))
    assert "kept aside" not in deploy("1")
    shell(lab, "shop_web", "echo task >/conf")
    said = deploy("2")
    assert "WARNING: both the project and a task have changed ./conf. " in said
    assert "kept aside" not in deploy("2")

    command = re.search("To read it: swarm (.*)", said)[1]
    subprocess.run(f"{SWARM} -H unix://{lab.sock(1)} {command}", shell=True, cwd=tmp_path, check=True, timeout=30)
    assert (tmp_path / "kept/1/files").read_text() == "task\n"
    wait_for("the problem", lambda: has_problem(lab))
    swarm(lab, "service", "create", "--name", "tidy", "--mode", "replicated-job", "--mount", "src=shop.conf,dst=/v",
          "--no-resolve-image", "busybox:1", "rm", "-r", "/v/kept")
    wait_for("the end of the problem", lambda: not has_problem(lab))


def test_uploaded_files_survive_stack_rm_and_a_deploy_from_a_clone(lab, tmp_path):
    laptop, clone = tmp_path / "laptop", tmp_path / "clone"
    project = {**compose("./db:/db", "./mixed:/mixed", "./one:/one"), "mixed/conf": "c"}
    commit(clone, project)
    commit(laptop, {**project, "mixed/old": "o"})
    write(laptop, {"db/a": "1", "db/b": "2", "mixed/key": "3", "one": "4"})
    swarm(lab, "deploy", "--upload", ".", "up", cwd=laptop)
    shell(lab, "up_web", "printf + | tee -a /db/b /mixed/new /one")
    swarm(lab, "stack", "rm", "--detach=false", "up")
    assert "kept aside" not in swarm(lab, "deploy", "up", cwd=clone).stderr
    assert "No changes." in swarm(lab, "deploy", "up", cwd=clone).stdout
    assert shell(lab, "up_web", "cat /db/* /mixed/* /one") == "12+c3+4+"
    assert "no longer has the uploaded file ./mixed/key" in swarm(lab, "deploy", "--upload", "mixed", "up",
                                                                  cwd=clone).stderr


def test_existing_data_is_imported_before_or_after_the_first_deploy(lab, tmp_path):
    def load(what, where):
        subprocess.run(f"tar -cf - {what} | {SWARM} -H unix://{lab.sock(1)} volume import {where}", shell=True,
                       cwd=tmp_path, check=True, timeout=30)

    commit(tmp_path, {**compose("./data:/data", "./app.db:/app.db"), "data/conf": "c"})
    write(tmp_path, {"data/rows": "1", "data/files/a": "2", "app.db": "3"})
    os.chown(tmp_path / "data", 70, 70)
    (tmp_path / "data").chmod(0o700)
    local = ("--no-upload", "data/rows", "--no-upload", "data/files")
    deploy = ("deploy", *local, "--no-upload", "app.db", "old")
    names = dict(re.findall(r"^(\S+):.*volume (\S+)\)$", swarm(lab, *deploy, "--dry-run", cwd=tmp_path).stdout, re.M))
    load("-C data .", "node2/old.data")
    load("app.db", "node2/" + names["./app.db"])
    wait_for("the report", lambda: "old.app.db" in str(lab.api("GET", "/nodes/volumes/copies?unrecorded=old.")))
    write(tmp_path, {"app.db": "4"})
    assert "--no-upload ./app.db" in swarm(lab, "deploy", *local, "old", cwd=tmp_path, fails=True).stderr
    assert "kept aside" not in swarm(lab, *deploy, cwd=tmp_path).stderr
    assert shell(lab, "old_web", "cd /data; cat conf rows files/a /app.db; stat -c ' %u %a' .") == "c123 70 700"

    write(tmp_path, compose("./data:/data"))
    swarm(lab, "deploy", *local, "later", cwd=tmp_path)
    load("-C data .", "--replace --force later.data")
    wait_content(lab, "later_web", "/data/rows", "1")


def test_write_of_a_predecessor_to_a_replaced_file_is_kept_aside(lab):
    def version(text):
        return {**spec("late", mount(lab, "/file", text, "late"), StopGracePeriod=10 ** 10,
                       script="trap 'printf + >>/file; exit' TERM; touch /ready; sleep 1000 & wait"),
                "UpdateConfig": {"Order": "start-first"}}

    create(lab, version("1"))
    wait_content(lab, "late", "/ready", "")
    update(lab, version("2"))
    wait_for("the warning", lambda: any("kept aside" in t["Status"]["Message"] for t in lab.running("late")))
    assert pathlib.Path(lab.api("GET", "/volumes/late", node=2)["Mountpoint"], "kept/1/files").read_text() == "1+"


def test_update_continues_after_swarmd_was_killed(lab):
    def version(text):
        return spec("killed", mount(lab, "/x", {f"f{n}": text for n in range(3000)}, "killed"))

    create(lab, version("1"))
    lab.wait_running("killed", 1, 60)
    shell(lab, "killed", "printf rows >/x/db; printf task >/x/f1500")
    volume = pathlib.Path(lab.api("GET", "/volumes/killed", node=2)["Mountpoint"])
    swarmd = int(lab.pid("swarmd", 2))
    update(lab, version("2"))
    wait_for("the first change", lambda: (volume / "files/f0").read_text() == "2", 60, every=0.001)
    os.kill(swarmd, signal.SIGKILL)
    wait_for("the end of swarmd", lambda: lab.pid("swarmd", 2) is None)
    last = (volume / "files/f2999").read_text()
    lab.run("start", 2)
    wait_content(lab, "killed", "/x/f2999", "2")
    assert sorted(p.read_text() for p in (volume / "files").iterdir()) == ["2"] * 2999 + ["rows", "task"]
    assert not (volume / "kept").exists()
    assert os.listdir(volume / ".swarm-project") == ["manifest"]
    if last != "1":
        pytest.skip("the update had ended before the signal")


def test_update_on_a_full_disk_changes_nothing_and_is_repeated(lab):
    def version(text, **more):
        service = spec("full", mount(lab, "/x", {"conf": text, **more}, "full"))
        service["TaskTemplate"]["RestartPolicy"] = {"Delay": 10 ** 9}
        return service

    def on_node(script, *args):
        lab.run("exec", 2, "--", "sh", "-ec", script, "sh", volume, *args)

    volume = lab.api("POST", "/volumes/create", {"Name": "full"}, node=2)["Mountpoint"]
    on_node(SMALL_DISK, lab.name, "256k")
    try:
        create(lab, version("1", old="o"))
        lab.wait_running("full", 1)
        shell(lab, "full", "printf rows >/x/db")
        update(lab, version("2", large="x" * 400_000))
        wait_for("the error", lambda: "no space left" in json.dumps(lab.tasks("full")).lower())
        on_node('[ "$(cat "$1"/files/*)" = 1rowso ]; mount -o remount,size=1m "$1"')
        wait_content(lab, "full", "/x/conf", "2")
        assert shell(lab, "full", "cd /x; echo *; cat db") == "conf db large\nrows"
    finally:
        on_node('umount -l "$1"')


def test_running_task_gets_its_files_back_after_a_failed_update(lab):
    def version(text):
        return mount(lab, "/x", {"conf": text}, "back"), mount(lab, "/file", text, "back-file")

    create(lab, spec("back", *version("1")))
    first = wait_content(lab, "back", "/x/conf", "1")
    update(lab, {**spec("back", *version("2"), script="cp /x/conf /x/seen; exit 1",
                        Healthcheck={"Test": ["CMD", "false"]}),
                 "UpdateConfig": {"Order": "start-first", "FailureAction": "rollback"}})
    wait_for("the rollback", lambda: lab.service("back").get("UpdateStatus", {}).get("State") == "rollback_completed")
    assert wait_content(lab, "back", "/x/conf", "1") == first
    assert shell(lab, "back", "echo more >>/file; cat /x/seen") == "2"
    file = pathlib.Path(lab.api("GET", "/volumes/back-file", node=2)["Mountpoint"], "files")
    wait_for("the task's write", lambda: file.read_text() == "1more\n")


def test_job_uses_a_subpath_of_the_volume_of_a_service(lab):
    create(lab, spec("outer", mount(lab, "/x", {"conf": "1"}, "shared")))
    lab.wait_running("outer", 1)
    create(lab, {**spec("job", mount(lab, "/y", {"in": "sql"}, "shared", "files/a/b"), script="cp /y/in /y/out"),
                 "Mode": {"ReplicatedJob": {}}, "UpdateConfig": None})
    wait_content(lab, "outer", "/x/a/b/out", "sql")


def test_other_workers_and_read_only_clients_get_nothing(lab):
    marker = os.urandom(16).hex()
    private = mount(lab, "/x", {"key": marker}, "private")
    create(lab, spec("private", private, mount(lab, "/key", marker)))
    task, = lab.wait_running("private", 1)

    def has_marker(node):
        root = lab.api("GET", "/info", node=node)["DockerRootDir"]
        return subprocess.run(["grep", "-rqsF", marker, root], timeout=60).returncode == 0

    def ask(socket, path):
        return subprocess.run(["curl", "-sf", "--unix-socket", socket, "http://localhost" + path], timeout=30,
                              capture_output=True).stdout

    assert [has_marker(node) for node in (2, 3)] == [True, False]
    read_only = lab.sock(1).replace("swarm.sock", "read-only.sock")
    for path in ("/services", "/tasks", "/nodes", "/problems"):
        assert ask(read_only, path) and marker.encode() not in ask(read_only, path)
    for command in (("volume", "export", "node2/private"), ("secret", "inspect", private[1][0]["SecretID"]),
                    ("service", "exec", "-T", "private", "cat", "/key")):
        assert [subprocess.run([SWARM, "-H", "unix://" + socket, *command], capture_output=True, input=b"",
                               timeout=30).returncode == 0
                for socket in (lab.sock(1), read_only, lab.sock(3))] == [True, False, False]
    path = f"/containers/{task['Status']['ContainerStatus']['ContainerID']}/archive?path=/key"
    assert [marker.encode() in ask(s, path) for s in (lab.sock(2), read_only, lab.sock(3))] == [True, False, False]


@pytest.fixture(scope="module")
def repository(lab, tmp_path_factory):
    snapshots.schedule(lab, snapshots.quick_repository(tmp_path_factory.mktemp("backups") / "repository"))


def test_first_write_during_a_backup_counts_as_data(lab, repository):
    commands = {"untouched": "true", "dumped": "echo rows >/x/dump"}
    for name, command in commands.items():
        create(lab, {**spec(name, mount(lab, "/x", {"conf": "1"}, name)), "Labels": {"swarm.backup.before": command}})
    node, = {lab.wait_running(name, 1)[0]["NodeID"] for name in commands}
    wait_for("the report", lambda: all(lab.api("GET", f"/snapshots/nodes/{node}").get(name, {}).get("CopyState")
                                       == "unwritten" for name in commands))
    snapshots.create(lab)
    states = {entry["Name"]: entry.get("CopyState") for entry in snapshots.manifest(lab)["Volumes"]}
    assert [states[name] for name in commands] == ["unwritten", "current"]


def test_moved_and_restored_volumes_get_the_files_of_their_task(lab, repository):
    labels = {"plain": {}, "archived": {"swarm.backup.archive": "tar -C /x/db -c .",
                                        "swarm.backup.archive-dir": "/x/db"}}

    def version(name, text):
        return {**spec(name, mount(lab, "/x", {"conf": text}, name), mount(lab, "/ro", text), where="!=node1"),
                "Labels": labels[name]}

    for name in labels:
        create(lab, version(name, "1"))
        lab.wait_running(name, 1)
        shell(lab, name, "mkdir /x/db; echo rows >/x/db/table")
    snapshots.create(lab)
    ways = {entry["Name"]: entry["Way"] for entry in snapshots.manifest(lab)["Volumes"]}
    assert ways["archived"] == "archive" != ways["plain"]
    other = 5 - lab.number_of(lab.running("plain")[0]["NodeID"])
    swarm(lab, "volume", "move", "plain", f"node{other}")
    for name in labels:
        update(lab, version(name, "2"))
        wait_content(lab, name, "/x/conf", "2")
        shell(lab, name, "rm /x/db/table")
        swarm(lab, "volume", "restore", name)
        wait_content(lab, name, "/x/db/table", "rows\n")
        assert shell(lab, name, "cat /x/conf /ro") == "22"
        assert lab.running(name)[0]["Status"]["Message"] == "started"


def test_largest_project_survives_a_restart_and_a_reboot_without_managers(lab):
    files = {f"f{n}": os.urandom(1250).hex() for n in range(9990)}
    service = spec("large", mount(lab, "/x", files, "large"), mount(lab, "/ro", "1"))
    began = time.monotonic()
    create(lab, service)
    task, = lab.wait_running("large", 1, 120)
    print(f"started after {time.monotonic() - began:.1f} s")
    assert {p.name: p.read_text() for p in pathlib.Path(inside(task, "/x")).iterdir()} == files
    lab.run("kill", 2, "swarmd")
    lab.run("start", 2)
    assert os.path.exists(inside(task, "/ro"))
    for node in (1, 2):
        lab.run("kill", node, "all")
    try:
        lab.run("start", 2)
        read = ("exec", task["Status"]["ContainerStatus"]["ContainerID"], "cat", "/ro", "/x/f7")
        wait_for("the task", lambda: swarm(lab, *read, node=2, check=False).stdout == "1" + files["f7"], 60, every=1)
    finally:
        lab.run("start", 1)
        wait_for("the manager", lab.nodes)
