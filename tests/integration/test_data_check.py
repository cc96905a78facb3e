# SPDX-License-Identifier: Apache-2.0
"""Changes that would leave or share a service's data: what the clients print, and what then runs."""
import json
import os
import re
import shutil
import subprocess
import tarfile

import pytest

from helpers.cli import swarm
from helpers.lab import make_lab, wait_for
from helpers.moving_database import DEBIAN, SERVER, Database
from helpers.project_folder import commit
from helpers.remedies import find, obey
from helpers.task_files import QUICK, inside, wait_content


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("check", 2, managers=1)
    try:
        yield lab
    finally:
        lab.down()


def stack_file(folder, name, volumes, command=("sleep", "9999"), top=None, **labels):
    path = folder / "stack.json"
    path.write_text(json.dumps({
        "services": {name: {"image": "busybox:1", "command": [word.replace("$", "$$") for word in command],
                            "volumes": volumes, "stop_grace_period": "0s",
                            "deploy": {"update_config": {"monitor": "1ms"}, "labels": labels}}},
        "volumes": top or {volumes[0].split(":")[0]: {}}}))
    return "--resolve-image", "never", "-c", str(path)


def test_renamed_database_starts_only_when_the_old_one_is_gone(lab, tmp_path):
    db = Database(lab, 2, "--label", "com.docker.stack.namespace=shop", "--stop-grace-period", "30s")
    try:
        db.start_bench()
        binds = [",".join(m.split(",")[1:3]).replace("source=", "").replace(",target=", ":") + ":ro" for m in DEBIAN]
        file = stack_file(tmp_path, "postgres", ["pgdata:/data", *binds], ("sh", "-c", SERVER),
                          {"pgdata": {"external": True}})
        assert "is waiting until service db is removed" in swarm(lab, "stack", "diff", *file, "shop").stdout
        assert "waiting" not in swarm(lab, "stack", "diff", "--prune", *file, "shop").stdout
        for waiting in "--wait", "--detach=false":
            said = swarm(lab, "stack", "deploy", waiting, *file, "shop", fails=True, timeout=30).stderr
            assert "volume pgdata" in said and "--prune" in said.splitlines()[0]
        assert "--prune" in lab.docker("service", "update", "--detach=false", "shop_postgres", check=False).stderr
        assert [t.get("NodeID") for t in lab.tasks("shop_postgres")] == [None]
        assert "No changes" in swarm(lab, "stack", "diff", *file, "shop").stdout

        swarm(lab, "stack", "deploy", "--prune", "--wait", *file, "shop")
        db.service = "shop_postgres"
        assert db.wait_ready() == 2
        db.check()
    finally:
        db.close()
        swarm(lab, "stack", "rm", "shop")


def test_dockers_client_starts_a_second_writer_only_if_its_file_has_both(lab, tmp_path):
    def deploy(*names, options=()):
        services = {name: {**service("data:/data"), "command": ["sleep", str(9000 + len(name))]} for name in names}
        (tmp_path / "stack.json").write_text(json.dumps({"services": services, "volumes": {"data": {}}}))
        lab.docker("stack", "deploy", "--resolve-image=never", *options, "-c", str(tmp_path / "stack.json"), "both")

    def runs(*names):
        wait_for("the tasks", lambda: all(lab.running(f"both_{name}") for name in names))

    try:
        deploy("a", "bb")
        runs("a", "bb")
        deploy("a", "bb", "ccc", "dddd")  # in any order
        runs("ccc", "dddd")
        deploy("renamed", "bb", "ccc", "dddd")
        lab.docker("service", "update", "--detach", "--label-add=owner=me", "both_a")
        wait_for("the reason", lambda: any("waiting until service both_a is removed" in t["Status"].get("Err", "")
                                           for t in lab.tasks("both_renamed")))
        assert [t.get("NodeID") for t in lab.tasks("both_renamed")] == [None]
        deploy("renamed", "bb", "ccc", "dddd", options=["--prune"])
        runs("renamed")
    finally:
        swarm(lab, "stack", "rm", "both")


def service(*volumes, **deploy):
    return {"image": "busybox:1", "command": ["sleep", "9999"], "volumes": volumes, "stop_grace_period": "0s",
            "deploy": {"update_config": {"monitor": "1ms"}, **deploy}}


def on(node):
    return {"placement": {"constraints": [f"node.hostname==node{node}"]}}


class Stack:
    """Deploys with "swarm deploy", our "stack deploy" or Docker's."""

    def __init__(self, lab, folder, name, client="deploy"):
        self.lab, self.folder, self.name, self.client = lab, folder, name, client

    def write(self, volumes=None, **services):
        sources = [v.split(":")[0] for s in services.values() for v in s["volumes"] if v[0].isalpha()]
        (self.folder / "compose.yaml").write_text(json.dumps({
            "version": "3.8", "services": services, "volumes": volumes or {name: {} for name in sources}}))
        return self

    def run(self, *options, fails=False):
        file = "--resolve-image", "never", "-c", str(self.folder / "compose.yaml"), *options, self.name
        if self.client != "docker":
            words = ["deploy"] if self.client == "deploy" else ["stack", "deploy", "--wait"]
            return swarm(self.lab, *words, *file, fails=fails, cwd=self.folder).stderr
        r = self.lab.docker("stack", "deploy", *file, check=False)
        assert (r.returncode != 0) == fails, r.stderr
        return r.stderr

    def refusal(self):
        """It is the same for a repetition and a preview, and changes nothing."""
        def state():
            return {s["ID"]: s["Spec"] for s in self.lab.api("GET", "/services")}
        before = state()
        said = self.run(fails=True)
        assert self.run(fails=True) == said and state() == before
        if self.client == "deploy":
            assert self.run("--dry-run", fails=True) == said
        elif self.client == "stack":
            assert swarm(self.lab, "stack", "diff", "--resolve-image", "never", "-c", self.folder / "compose.yaml",
                         self.name, fails=True, cwd=self.folder).stderr == said
        return said


def write_rows(lab, name, path="/data/rows"):
    """Returns when the leader knows of the data."""
    lab.wait_running(name, 1)
    with open(inside(lab.running(name)[0], path), "w") as file:
        file.write(name)

    def is_known():
        items = json.loads(swarm(lab, "status", "--format", "json", check=False).stdout)["Data"]["Items"]
        return any(name in [*item["Services"], item["Name"].split(".")[0]] and item["Content"] == "data"
                   for item in items)
    wait_for("the report of the write", is_known, every=0.2)


def wait_listed(lab, volume):
    wait_for(f"the report of {volume}", lambda: lab.api("GET", f"/nodes/volumes/locate?name={volume}")["Reported"])


def wait_empty(lab, name):
    wait_for("an empty volume", lambda: [os.listdir(inside(t, "/data")) for t in lab.running(name)] == [[]])


@pytest.mark.parametrize("name,client,old,new", [
    ("docker", "docker", "one:/data", "two:/data"),
    ("slot", "stack", "/data", "two:/data"),
    ("path", "deploy", "./one:/data", "./two:/data"),
    ("declared", "deploy", "./one:/data", "two:/data"),
    ("relative", "deploy", "one:/data", "./two:/data"),
    ("moved-up", "deploy", "one:/data", "one:/srv")])
def test_renamed_volume_is_refused_and_its_data_can_be_continued(lab, tmp_path, name, client, old, new):
    stack = Stack(lab, tmp_path, name, client)
    stack.write(**{name: service(old, **on(2))}).run()
    write_rows(lab, f"{name}_{name}")
    obey(lab, stack.write(**{name: service(new, **on(2))}).refusal(), "continue")
    stack.run()
    wait_content(lab, f"{name}_{name}", "/data/rows", f"{name}_{name}")
    if client == "deploy":
        said = swarm(lab, "deploy", "--dry-run", "--resolve-image", "never", name, cwd=tmp_path).stdout
        assert "No changes" in said
    swarm(lab, "stack", "rm", name)


def test_renamed_volume_starts_empty_on_request_and_a_return_needs_a_decision(lab, tmp_path):
    stack = Stack(lab, tmp_path, "fresh")
    stack.write(app=service("unwritten:/data")).run()
    stack.write(app=service("one:/data")).run()
    write_rows(lab, "fresh_app")
    obey(lab, stack.write(app=service("two:/data"), other=service()).refusal(), "start empty")
    assert "no longer mounts volume fresh_one" in stack.run()
    wait_empty(lab, "fresh_app")
    write_rows(lab, "fresh_app", "/data/newer")
    wait_for("the refusal", lambda: "older data in volume fresh_one" in swarm(
        lab, "deploy", "--dry-run", "fresh", check=False, cwd=stack.write(app=service("one:/data")).folder).stderr)
    assert "older data" in swarm(lab, "service", "rollback", "fresh_app", fails=True).stderr
    obey(lab, swarm(lab, "rollback", "fresh", fails=True).stderr, "continue")
    swarm(lab, "rollback", "fresh")
    wait_content(lab, "fresh_app", "/data/newer", "fresh_app")
    swarm(lab, "stack", "release", "fresh", "fresh_two")
    stack.run()
    wait_content(lab, "fresh_app", "/data/rows", "fresh_app")
    assert re.search("left +fresh_app:fresh_two:/data", swarm(lab, "stack", "claim", "fresh").stdout)
    swarm(lab, "stack", "rm", "fresh")


def test_relative_mount_inside_another_is_refused_only_if_it_is_written(lab, tmp_path):
    def edit(*mounts):
        return stack.write(web=service(".:/app"), db=service(*mounts))

    stack = Stack(lab, tmp_path, "inner")
    commit(tmp_path, {"a.conf": "a", "b.conf": "b", "data/.keep": "", "rows/.keep": "", "compose.yaml": ""})
    edit("./data:/data", "./a.conf:/conf").run()
    try:
        write_rows(lab, "inner_db")
        edit("./data:/data", "./b.conf:/conf").run()
        swarm(lab, "rollback", "inner", cwd=tmp_path)
        edit("./data:/data").run()
        assert "would start without its data at /data" in edit().refusal()
        said = edit("./rows:/data").refusal()
        assert "would get ./rows instead of ./data at /data" in said
        swarm(lab, *said.split("run: swarm ")[1].splitlines()[0].split())
        stack.run()
        assert not os.path.exists(inside(lab.running("inner_db")[0], "/data/rows"))
    finally:
        swarm(lab, "stack", "rm", "inner")


def test_renamed_service_takes_its_unnamed_volume_after_the_old_task_has_ended(lab, tmp_path):
    def writer():
        script = "mkdir /data/lock || touch /data/both; trap 'sleep 1; rmdir /data/lock; exit' TERM; sleep 9999 & wait"
        return {**service("/data"), "command": ["sh", "-c", script], "stop_grace_period": "10s"}
    stack = Stack(lab, tmp_path, "unnamed")
    stack.write(db=writer()).run()
    write_rows(lab, "unnamed_db")
    obey(lab, stack.write(pg=writer()).refusal(), "continue")
    stack.run()
    wait_content(lab, "unnamed_pg", "/data/rows", "unnamed_db")
    assert not os.path.exists(inside(lab.running("unnamed_pg")[0], "/data/both"))
    swarm(lab, "rollback", "unnamed")
    wait_content(lab, "unnamed_db", "/data/rows", "unnamed_db")
    assert not os.path.exists(inside(lab.running("unnamed_db")[0], "/data/both"))
    swarm(lab, "stack", "rm", "--volumes", "--force", "unnamed")


def project_in_git(lab, folder, name):
    """A site that writes beside its files, and has a generated secret."""
    folder.mkdir()
    (folder / "index").write_text(name)
    (folder / "compose.yaml").write_text(json.dumps({
        "services": {"blog": {**service(".:/data"), "secrets": ["key"]}}, "secrets": {"key": {"driver": "generate"}}}))
    subprocess.run("git init -q && git add -A && git -c user.name=a -c user.email=a@example.org commit -qm first",
                   shell=True, check=True, timeout=30, cwd=folder)
    return Stack(lab, folder, name)


def test_renamed_project_is_refused_but_a_second_stack_or_another_project_is_not(lab, tmp_path):
    def read(name, path):
        with open(inside(lab.running(f"{name}_blog")[0], path)) as file:
            return file.read()
    first = project_in_git(lab, tmp_path / "site", "first")
    first.run()
    write_rows(lab, "first_blog")
    key = read("first", "/run/secrets/key")
    Stack(lab, first.folder, "second").run()
    swarm(lab, "stack", "rm", "--detach=false", "first")
    project_in_git(lab, tmp_path / "unrelated", "unrelated").run()
    for remedy, name in ("start empty", "empty"), ("continue", "renamed"):
        stack = Stack(lab, first.folder, name)
        said = stack.refusal()
        assert said.count("To continue") == 1
        obey(lab, said, remedy)
        obey(lab, said, remedy)
        stack.run()
        assert os.path.exists(inside(lab.running(f"{name}_blog")[0], "/data/rows")) == (remedy == "continue")
        assert (read(name, "/run/secrets/key") == key) == (remedy == "continue")

    # A changed file is compared with the volume that the stack has taken over.
    with open(inside(lab.running("renamed_blog")[0], "/data/index"), "w") as file:
        file.write("by a task")
    (first.folder / "index").write_text("by the project")
    assert "would undo what tasks have changed" in stack.refusal()

    swarm(lab, "stack", "rm", "--detach=false", "renamed")
    assert "stack renamed has taken it over" in swarm(lab, "stack", "rm", "--volumes", "--force", "first").stdout
    stack.run("--no-upload", "index")
    wait_content(lab, "renamed_blog", "/data/rows", "first_blog")
    swarm(lab, "stack", "rm", "--volumes", "--force", "renamed", "empty", "second", "unrelated")
    wait_for("the end of the claims", lambda: lab.api("GET", "/stacks/renamed/claims") == {"Claims": [], "Aliases": []})


@pytest.mark.parametrize("name,remedy", [("moved", "continue"), ("left", "start empty")])
def test_services_with_data_on_two_nodes_share_a_mount_only_after_a_decision(lab, tmp_path, name, remedy):
    stack = Stack(lab, tmp_path, name)
    stack.write(a=service(f"./{name}-a:/data", **on(1)), b=service(f"./{name}-b:/data", **on(2))).run()
    for key in "ab":
        write_rows(lab, f"{name}_{key}")
    stack.write(**{key: service(f"./{name}-{key}:/data") for key in "ab"}).run()
    stack.write(**{key: service(f"./{name}-{key}:/data", "./uploads:/uploads") for key in "ab"})
    obey(lab, stack.refusal(), remedy)
    stack.run()
    with open(inside(lab.running(f"{name}_a")[0], "/uploads/photo"), "w") as file:
        file.write("photo")
    wait_content(lab, f"{name}_b", "/uploads/photo", "photo")
    wait_content(lab, f"{name}_a", "/data/rows", f"{name}_a")
    assert os.path.exists(inside(lab.running(f"{name}_b")[0], "/data/rows")) == (remedy == "continue")
    swarm(lab, "stack", "rm", name)


def test_stack_is_placed_as_a_whole_and_replicas_are_named_once(lab, tmp_path):
    stack = Stack(lab, tmp_path, "whole", "stack")
    assert "no node meets" in stack.write(a=service("v:/data", **on(1)), b=service("v:/data", **on(2))).refusal()
    stack.write(a=service("v:/data"), b=service("v:/data", **on(2)), c=service("w:/data", replicas=2))
    assert "the replicas of service whole_c run on one node" in stack.run()
    assert {lab.number_of(t["NodeID"]) for key in "ab" for t in lab.running(f"whole_{key}")} == {2}
    assert len({t["NodeID"] for t in lab.running("whole_c")}) == 1
    assert not stack.run()
    swarm(lab, "stack", "rm", "whole")


def rename_as_told(lab, refusal, remedy):
    """Runs the command, and returns the name that the file is to have."""
    name = find(f"To {remedy}.*name to (\\S+)", refusal)
    obey(lab, refusal, remedy)
    wait_listed(lab, name)
    return name


@pytest.mark.parametrize("client,remedy", [("deploy", "continue"), ("docker", "start empty")])
def test_staging_opens_the_volume_of_production_only_as_external(lab, tmp_path, client, remedy):
    live, staging = Stack(lab, tmp_path, f"live-{client}", client), Stack(lab, tmp_path, f"test-{client}", client)
    live.write({"rows": {"name": f"{client}-rows"}}, pg=service("rows:/data", **on(1))).run()
    write_rows(lab, f"{live.name}_pg")
    said = staging.write({"rows": {"name": f"{client}-rows"}}, pg=service("rows:/data", **on(2))).refusal()
    assert f"belongs to stack {live.name}" in said
    staging.write({"rows": {"name": rename_as_told(lab, said, remedy)}}, pg=service("rows:/data", **on(2))).run()
    if remedy == "continue":
        wait_content(lab, f"{staging.name}_pg", "/data/rows", f"{live.name}_pg")
    else:
        wait_empty(lab, f"{staging.name}_pg")
    write_rows(lab, f"{staging.name}_pg")
    staging.write({"rows": {"name": f"{client}-rows", "external": True}}, pg=service("rows:/data")).run()
    wait_content(lab, f"{staging.name}_pg", "/data/rows", f"{live.name}_pg")
    swarm(lab, "stack", "rm", live.name, staging.name)


@pytest.mark.parametrize("name,remedy", [("joined", "share"), ("forked", "continue"), ("apart", "start empty")])
def test_services_with_disjoint_constraints_share_copy_or_leave_their_volume(lab, tmp_path, name, remedy):
    def requiring(volume, node):
        return service(f"{volume}:/data", placement={"constraints": [f"node.labels.{name}{node}==yes"]})
    for node in 1, 2:
        swarm(lab, "node", "update", "--label-add", f"{name}{node}=yes", f"node{node}")
    stack, volumes = Stack(lab, tmp_path, name, "stack"), {name: {}}
    stack.write(volumes, a=requiring(name, 1)).run()
    write_rows(lab, f"{name}_a")
    said = stack.write(volumes, a=requiring(name, 1), b=requiring(name, 2)).refusal()
    if remedy == "share":
        obey(lab, said, remedy)
    else:
        stack.write({**volumes, "own": {"name": rename_as_told(lab, said, remedy)}},
                    a=requiring(name, 1), b=requiring("own", 2))
    stack.run()
    assert [lab.number_of(t["NodeID"]) for t in lab.running(f"{name}_b")] == [1 if remedy == "share" else 2]
    if remedy == "start empty":
        wait_empty(lab, f"{name}_b")
    else:
        wait_content(lab, f"{name}_b", "/data/rows", f"{name}_a")
    wait_content(lab, f"{name}_a", "/data/rows", f"{name}_a")
    swarm(lab, "stack", "rm", name)


def test_second_stack_shares_a_volume_after_the_command(lab, tmp_path):
    owner, guest = (Stack(lab, tmp_path, name, "stack") for name in ("owner", "guest"))
    owner.write({"rows": {"name": "common"}}, pg=service("rows:/data")).run()
    write_rows(lab, "owner_pg")
    obey(lab, guest.refusal(), "use the same data")
    guest.run()
    wait_content(lab, "guest_pg", "/data/rows", "owner_pg")
    owner.run()
    guest.run()
    wait_content(lab, "owner_pg", "/data/rows", "owner_pg")
    swarm(lab, "stack", "rm", "owner", "guest")


def test_service_outside_the_file_gives_up_its_constraint_and_brings_its_data(lab, tmp_path):
    Stack(lab, tmp_path, "near", "stack").write({"v": {"name": "far"}}, a=service("v:/data", **on(1))).run()
    write_rows(lab, "near_a")
    stack = Stack(lab, tmp_path, "far", "stack")
    obey(lab, stack.write({"far": {"external": True}}, b=service("far:/data", **on(2))).refusal(), "share")
    stack.run()
    for name in "near_a", "far_b":
        wait_content(lab, name, "/data/rows", "near_a")
    swarm(lab, "stack", "rm", "near", "far")


@pytest.mark.parametrize("name,remedy", [("pjoin", "share"), ("pfork", "continue"), ("pnew", "start empty")])
def test_file_with_disjoint_constraints_on_a_relative_mount_passes_after_the_stated_edit(lab, tmp_path, name, remedy):
    def add_to_git():
        subprocess.run(f"git init -q && git add {name}*", shell=True, check=True, timeout=30, cwd=tmp_path)
    (tmp_path / name).mkdir()
    (tmp_path / name / "seed").write_text("seed")
    add_to_git()
    stack, a = Stack(lab, tmp_path, name), service(f"./{name}:/data", **on(1))
    stack.write(a=a).run()
    write_rows(lab, f"{name}_a")
    said = stack.write(a=a, b=service(f"./{name}:/data", **on(2))).refusal()
    if remedy == "share":
        assert f'remove the constraint "node.hostname==node2" of service {name}_b' in said
        b = service(f"./{name}:/data")
    else:
        path = find(f"To {remedy}.*replace ./{name} with (\\S+) for service {name}_b", said)
        shutil.copytree(tmp_path / name, tmp_path / path)
        add_to_git()
        obey(lab, said, remedy)
        wait_listed(lab, f"{name}.{name}-2")
        b = service(f"{path}:/data", **on(2))
    stack.write(a=a, b=b).run()
    wait_content(lab, f"{name}_b", "/data/seed", "seed")
    assert os.path.exists(inside(lab.running(f"{name}_b")[0], "/data/rows")) == (remedy != "start empty")
    wait_content(lab, f"{name}_a", "/data/rows", f"{name}_a")
    swarm(lab, "stack", "rm", name)


def test_stack_does_not_start_empty_beside_an_import_that_lacks_its_prefix(lab, tmp_path):
    (tmp_path / "rows").write_text("imported")
    with tarfile.open(tmp_path / "orders.tar", "w") as archive:
        archive.add(tmp_path / "rows", "rows")
    swarm(lab, "volume", "import", "-i", tmp_path / "orders.tar", "node2/orders")
    wait_listed(lab, "orders")
    for remedy, name in ("start empty", "blank"), ("continue", "filled"):
        stack = Stack(lab, tmp_path, name, "stack").write(**{name: service("orders:/data")})
        obey(lab, stack.refusal(), remedy)
        stack.run()
        if remedy == "continue":
            wait_content(lab, f"{name}_{name}", "/data/rows", "imported")
        else:
            wait_empty(lab, f"{name}_{name}")
    swarm(lab, "stack", "rm", "filled", "blank")


def test_wait_fails_if_a_task_has_started_without_its_data(lab):
    swarm(lab, "service", "create", *QUICK, "--name", "files", "--constraint", "node.hostname==node1",
          "--label", "swarm.drain-volume=leave", "--label", "swarm.lost-volume=10m",
          "--mount", "source=files,target=/data", "busybox:1", "sleep", "9999")
    lab.wait_running("files", 1)
    write_rows(lab, "files")  # a copy that is reported as empty is not diverged
    said = swarm(lab, "service", "update", "--wait", "--constraint-rm", "node.hostname==node1", "--constraint-add",
                 "node.hostname==node2", "files", fails=True).stderr
    assert "volume files is on node1" in said and "a task has started without its data" in said
    swarm(lab, "volume", "use", "node2/files")
    swarm(lab, "service", "update", "--wait", "files")
