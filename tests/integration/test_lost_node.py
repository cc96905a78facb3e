# SPDX-License-Identifier: Apache-2.0
"""A project's data and the loss of its machine. node1 to node3 are managers, and node4 is a worker."""
import json
import pathlib
import re
import subprocess
import threading

import pytest

from helpers import snapshots
from helpers.cli import SWARM, swarm
from helpers.lab import make_lab, wait_for
from helpers.project_folder import commit
from helpers.steps import step
from helpers.task_files import inside, wait_content

# The service, the file that the test writes, and its volume.
DATA = (("shop_db", "/db/rows", "shop_rows"), ("shop_web", "/uploads/photo", "shop.uploads"),
        ("shop_web", "/sessions/ann", "shop_sessions"), ("shop_queue", "/jobs/first", "shop_queue.jobs.1"))


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    lab = make_lab("lostnode", 4, managers=3)
    try:
        lab.folder = tmp_path_factory.mktemp("shop")
        with snapshots.RestServer(lab, snapshots.quick_repository(tmp_path_factory.mktemp("restic"))) as lab.server:
            snapshots.schedule(lab, lab.server.url)
            yield lab
    finally:
        lab.down()


def service(**keys):
    return {**({} if "build" in keys else {"image": "busybox:1"}), "command": ["sleep", "9999"],
            "stop_signal": "SIGKILL", "deploy": {"update_config": {"monitor": "1ms"}}, **keys}


WIKI = {"volumes": {"pages": {}}, "services": {"editor": service(volumes=["pages:/pages"])}}


def set_managers(lab, availability):
    for node in 1, 2, 3:
        swarm(lab, "node", "update", "--availability", availability, f"node{node}")


def deploy(lab, stack, project, *options):
    return swarm(lab, "deploy", *options, "-f", "-", stack, stdin=json.dumps(project), cwd=lab.folder).stdout


def write(lab, text):
    for name, path, _ in DATA:
        pathlib.Path(inside(lab.running(name)[0], path)).write_text(text)


def copies(lab, hostname):
    return {c["Name"]: c.get("State") for c in lab.api("GET", "/nodes/volumes/copies")
            if c["Hostname"] == hostname and not c.get("NoData")}


def restore(lab, *args, status=0):
    return swarm(lab, "volume", "restore", "--lost-node", *args, node=2, status=status)


def status_text(lab):
    """The test's machine may have problems of its own, so the exit status says nothing."""
    return " ".join(swarm(lab, "status", "--all", check=False).stdout.split())


@step()
def test_node_that_is_not_down_is_refused(lab):
    commit(lab.folder, {"uploads/logo": "logo", "Dockerfile": "FROM busybox:1\nVOLUME /jobs\n"})
    set_managers(lab, "pause")
    deploy(lab, "shop", {"volumes": {"rows": {}, "sessions": {}}, "services": {
        "db": service(volumes=["rows:/db"]), "queue": service(build="."),
        "web": service(volumes=["./uploads:/uploads", "sessions:/sessions"])}})
    write(lab, "saved")
    wait_for("the reports of the writes", lambda: len(copies(lab, "node4")) == len(DATA), 60)
    snapshots.create(lab)
    write(lab, "newer")
    deploy(lab, "wiki", WIKI)
    set_managers(lab, "active")

    pathlib.Path(inside(lab.running("wiki_editor")[0], "/pages/index")).write_text("never saved")

    assert "node node4 is not down" in restore(lab, "node4", status=1).stderr
    assert "node node9 not found" in restore(lab, "node9", status=1).stderr
    assert "must not be empty" in restore(lab, "", status=1).stderr
    assert "name either volumes" in restore(lab, "node4", "shop_rows", status=1).stderr
    assert "restored whole" in restore(lab, "node4", "--name", "copy", status=1).stderr
    assert lab.api("GET", "/nodes/volumes/restores") == []


@step(test_node_that_is_not_down_is_refused)
def test_status_and_deploy_say_which_stacks_survive(lab):
    docs = {"services": {"page": service()}}
    set_managers(lab, "pause")
    assert deploy(lab, "docs", docs).splitlines()[-1] == (
        "Stack docs does not survive the loss of one machine: without node4, service docs_page has no suitable node "
        "(3 nodes not available for new tasks). Next: swarm service why docs_page")
    set_managers(lab, "active")
    wait_for("the answer", lambda: "docs survives the loss of one machine" in status_text(lab))
    assert "survive" not in deploy(lab, "docs", docs)
    assert "survive" not in deploy(lab, "docs", docs, "--quiet")

    software = lab.api("GET", "/nodes/node4?software=1")["Description"]["Software"]
    has_drbd = software["DRBD"]["Installed"] and software["DRBDUtils"]["Installed"]
    wiki = ("wiki does not survive the loss of one machine: volume wiki_pages is only on node4"
            f"{'' if has_drbd else ' (replication needs DRBD on two nodes)'}; no backup recorded")
    convert = "swarm deploy --replicate wiki" if has_drbd else "swarm node install --all"
    assert "survive" not in deploy(lab, "wiki", WIKI)
    said = status_text(lab)
    assert f"{wiki} $ {convert}" in said
    assert re.search(r"shop does not survive [^;]* and \d more causes; backed up [^,$]* ago ", said), said
    for *_, volume in DATA:
        assert f"volume {volume} is only on node4" in said
    assert ("$ swarm deploy --replicate shop" in said) == has_drbd


@step(test_status_and_deploy_say_which_stacks_survive)
def test_interrupted_restore_is_repeated_and_names_the_volume_without_a_backup(lab):
    lab.run("kill", 4, "all")
    wait_for("the node to be down", lambda: lab.api("GET", "/nodes/node4")["Status"]["State"] == "down", 60)
    wait_for("its new task", lambda: [t for t in lab.running("docs_page") if lab.number_of(t["NodeID"]) != 4])
    wait_for("the advice", lambda: re.search(
        r'shop_rows: it is on node4, which is down[^;]*; bring that node back if you can; to restore its backup of '
        r'20\S+Z, run "swarm volume restore --lost-node node4"; as a last resort', status_text(lab)))
    reached, resume = threading.Event(), threading.Event()

    def stall(*_):
        reached.set()
        resume.wait(60)

    def start():
        return subprocess.Popen([SWARM, "-H", "unix://" + lab.sock(1), "volume", "restore", "--lost-node", "node4"],
                                stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)

    lab.server.intercept = stall
    try:
        with start() as first:
            wait_for("the first request to the repository", reached.is_set)
            first.kill()
        ids = [r["ID"] for r in lab.api("GET", "/nodes/volumes/restores")]
        assert len(ids) == 4 and restore(lab, "node4", "--detach").stdout.split() == ids
        with start() as second:
            assert second.stdout.readline()  # its progress
            resume.set()
            output, errors = second.communicate(timeout=170)
    finally:
        lab.server.intercept = None
        resume.set()

    assert second.returncode == 1
    assert "Not restored: node4/wiki_pages: no backup has the volume node4/wiki_pages" in errors, errors
    assert errors.count("Not restored") == 1 and "is not running" not in errors
    assert sorted(re.findall(r"^Restored (\S+) on", output, re.M)) == sorted(volume for *_, volume in DATA)
    assert re.search(r"^Oldest restored backup: .*(second|minute).* ago\.", output, re.M), output
    for name, path, _ in DATA:
        assert pathlib.Path(inside(lab.running(name)[0], path)).read_text() == "saved"
    wait_content(lab, "shop_web", "/uploads/logo", "logo")
    assert not lab.running("wiki_editor")
    assert {item["Name"] for item in lab.api("GET", "/status")["Data"]["Items"]
            if not item.get("NodeDown") and item["Protection"] == ["backup"]} == {volume for *_, volume in DATA}

    write(lab, "after")
    again = restore(lab, "node4", status=1)
    assert "Restored" not in again.stdout and "swarm volume use --empty NODE/NAME" in again.stderr
    swarm(lab, "volume", "use", "--empty", "node1/wiki_pages")
    assert lab.number_of(lab.wait_running("wiki_editor", 1)[0]["NodeID"]) == 1
    assert "left data behind" not in status_text(lab)
    left = restore(lab, "node4", status=1).stderr
    assert re.findall(r"^Not restored: (\S+) has data on node4", left, re.M) == ["wiki_pages"], left


@step(test_interrupted_restore_is_repeated_and_names_the_volume_without_a_backup)
def test_machine_that_returns_keeps_its_copies_and_they_are_reported(lab):
    assert "outdated" not in status_text(lab)
    lab.run("start", 4)
    wait_for("the session", lambda: lab.api("GET", "/nodes/node4/captures/plan"), 60)
    wait_for("the report", lambda: "outdated" in status_text(lab))
    listed = status_text(lab).partition('outdated, and kept until "swarm volume rm": ')[2]
    assert copies(lab, "node4") == {"wiki_pages": "diverged", **{volume: "outdated" for *_, volume in DATA}}
    for name, path, volume in DATA:
        assert f"node4/{volume}" in listed
        kept, = pathlib.Path(lab.api("GET", f"/volumes/{volume}", node=4)["Mountpoint"]).rglob(path.split("/")[-1])
        assert kept.read_text() == "newer"
        wait_content(lab, name, path, "after")
    assert "node node4 is not down" in restore(lab, "node4", status=1).stderr


@step(test_machine_that_returns_keeps_its_copies_and_they_are_reported)
def test_removed_node_is_restored_and_nothing_starts_empty_unasked(lab, tmp_path):
    set_managers(lab, "pause")
    volumes = {"posts": {}, "mail": {}, "index": {"labels": {"swarm.backup": "off"}}}
    deploy(lab, "blog", {"volumes": volumes, "services": {
        "web": service(volumes=["posts:/data"]), "search": service(volumes=["index:/index", "mail:/data"]),
        "host": service(volumes=[f"{tmp_path}:/data"])}})
    set_managers(lab, "active")
    for name in "blog_web", "blog_search", "blog_host":
        pathlib.Path(inside(lab.running(name)[0], "/data/file")).write_text(name)
    wait_for("the report of the folder", lambda: any(
        item["Name"] == str(tmp_path) and item["Content"] == "data" and not item.get("Unchanged")
        for item in lab.api("GET", "/status")["Data"]["Items"]), 60)
    # The only usable backup of blog_posts is from before its move to node4.
    swarm(lab, "volume", "move", "blog_posts", "node1")
    snapshots.create(lab)
    swarm(lab, "volume", "move", "node1/blog_posts", "node4")
    wait_content(lab, "blog_web", "/data/file", "blog_web")
    pathlib.Path(inside(lab.running("blog_web")[0], "/data/file")).write_text("damaged")
    damaged, = (entry["Snapshot"] for entry in snapshots.manifest(lab, snapshots.create(lab))["Volumes"]
                if (entry["Hostname"], entry["Name"]) == ("node4", "blog_posts"))
    lab.run("kill", 4, "all")
    swarm(lab, "node", "rm", "--force", "node4")
    wait_for("the advice", lambda: re.search(
        r"blog_posts: it is on node4, which was removed[^;]*; let that machine join again if you can; to restore its "
        r"backup of", swarm(lab, "stack", "ps", "--no-trunc", "blog").stdout))
    swarm(lab, "snapshot", "create", check=False)  # it is partial
    (lab.server.directory / "snapshots" / damaged).unlink()

    r = restore(lab, "node4", status=1)
    assert re.findall(r"^Restored (\S+)", r.stdout, re.M) == ["blog_posts"], r.output
    assert "has no usable copy of blog_posts" in r.stderr, r.output
    assert "lacks node4/blog_index" in r.stderr and f"{tmp_path} is a folder of the host" in r.stderr
    wait_content(lab, "blog_web", "/data/file", "blog_web")
    assert not lab.running("blog_search")
    assert "blog_index, which is not in the backup" in swarm(lab, "volume", "restore", "blog_mail").stdout
    wait_content(lab, "blog_search", "/data/file", "blog_search")
    saved_as, = re.findall(r'restore --name NEW (\S+)"', r.stderr)
    assert "Restored files on" in swarm(lab, "volume", "restore", "--name", "files", saved_as).stdout
