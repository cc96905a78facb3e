# SPDX-License-Identifier: Apache-2.0
"""Which backup and which files a restore takes. node1 and node2 are a cluster, and node3 is empty at first."""
import json
import os
import re
import shutil

import pytest

from helpers import snapshots
from helpers.cli import swarm
from helpers.lab import Lab, wait_for
from helpers.steps import step
from helpers.task_files import QUICK, wait_content


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    folder, lab = tmp_path_factory.mktemp("choice"), Lab("choice")
    try:
        lab.up(3, join=False)
        swarm(lab, "init", "--advertise-addr", lab.ip(1))
        swarm(lab, "join", "--token", lab.api("GET", "/swarm")["JoinTokens"]["Worker"], lab.ip(1), node=2)
        lab.key = folder / "recovery.key"
        lab.repository = snapshots.quick_repository(folder / "repository")
        key = snapshots.schedule(lab, lab.repository)
        lab.key.write_text(key)
        yield lab
    finally:
        lab.down()


def refusal(lab, *args, node=1):
    r = swarm(lab, *args, node=node, check=False)
    assert r.returncode == 1, r
    return r.stderr


def reported(lab, node, name):
    """What the leader knows of a volume."""
    return lab.api("GET", "/snapshots/nodes/" + lab.api("GET", "/info", node=node)["Swarm"]["NodeID"]).get(name, {})


def make_volume(lab, node, name, text):
    former = reported(lab, node, name).get("CopyID")
    lab.api("DELETE", f"/volumes/{name}?force=1", node=node)
    directory = snapshots.make_volume(lab, node, name)
    (directory / "value").write_text(text)
    wait_for("the node's report", lambda: reported(lab, node, name).get("CopyID") not in (None, former))
    return directory


def history(lab, volume):
    return [(row["ID"], row["State"], row["Note"]) for row in snapshots.backups(lab, "--volume", volume)]


@step()
def test_restore_names_the_predecessor_of_an_empty_volume(lab):
    make_volume(lab, 2, "db", "rows")
    lab.good = snapshots.create(lab)
    value = make_volume(lab, 2, "db", "fresh") / "value"
    lab.empty = snapshots.create(lab)
    assert history(lab, "db") == [(lab.empty, "saved", "started empty after node2/db was lost or removed"),
                                  (lab.good, "saved", "")]
    assert "no backup has the volume node1/db" in refusal(lab, "snapshot", "ls", "--volume", "node1/db")

    advice, = re.findall(r'use "([^"]*)" for the earlier', refusal(lab, "volume", "restore", "db"))
    assert advice == f"--at {lab.good} node2/db" and value.read_text() == "fresh"
    error = refusal(lab, "snapshot", "restore", "--key-file", lab.key, node=3)
    assert f'"--at {lab.good}" for the cluster' in error and f'"--at {lab.empty}" and then' in error
    assert lab.api("GET", "/info", node=3)["Swarm"]["LocalNodeState"] == "inactive"

    swarm(lab, "volume", "restore", *advice.split())
    assert value.read_text() == "rows"
    wait_for("the node's report", lambda: reported(lab, 2, "db")["CopyOrigin"] == "imported")
    lab.settled = snapshots.create(lab)
    said = swarm(lab, "volume", "restore", "--name", "copy", "db").stdout
    assert f"(backup {lab.settled})" in said and "replacing" not in said


@step(test_restore_names_the_predecessor_of_an_empty_volume)
def test_restored_cluster_owns_only_the_backups_from_before_its_restore(lab):
    swarm(lab, "snapshot", "restore", "--key-file", lab.key, "--at", lab.settled, node=3)
    make_volume(lab, 1, "later", "rows")
    later = snapshots.create(lab)
    assert f"(backup {lab.settled})" in swarm(lab, "volume", "restore", "--node=node3", "db", node=3).stdout
    assert f'another cluster has: use "--at {later}"' in refusal(lab, "volume", "restore", "later", node=3)
    swarm(lab, "volume", "restore", "--at", later, "later", node=3)


def test_restore_does_not_take_an_older_backup_in_place_of_an_unreadable_one(lab):
    value = make_volume(lab, 1, "mail", "old") / "value"
    older = snapshots.create(lab)
    value.write_text("new")
    newest, = (lab.repository / "snapshots").glob(snapshots.create(lab) + "*")
    intact = newest.read_bytes()
    newest.write_bytes(bytes(len(intact)))
    try:
        advice, = re.findall(r'use "([^"]*)"', refusal(lab, "volume", "restore", "mail"))
        assert advice == f"--at {older}" and value.read_text() == "new"
        swarm(lab, "volume", "restore", *advice.split(), "mail")
        assert value.read_text() == "old"
    finally:
        newest.write_bytes(intact)


def files(lab, *args):
    lines = swarm(lab, "snapshot", "files", "--format", "json", *args).stdout.splitlines()
    return {row["Path"]: row for row in map(json.loads, lines)}


def restore_path(lab, volume, path, *options):
    """Returns the name of the volume with the former files, if there is one."""
    output = swarm(lab, "volume", "restore", "--path", path, *options, volume).stdout
    return "".join(re.findall(r"swarm volume rm \w+/(\S+)", output))


@pytest.mark.parametrize("node", (1, 2))
def test_single_files_and_directories_are_listed_and_restored(lab, node, tmp_path):
    name = f"wiki{node}"
    root = make_volume(lab, node, name, "saved")
    (root / "up/2026").mkdir(parents=True)
    (root / "up/2026/a [1]*.png").write_text("picture")
    os.chown(root / "up/2026", 33, 34)
    (root / "upper").write_text("saved")
    (root / "link").symlink_to(tmp_path)
    snapshots.create(lab)
    entry, = (v for v in snapshots.manifest(lab)["Volumes"] if v["Name"] == name)
    assert entry.get("Format") == {1: "files", 2: None}[node]
    assert set(files(lab, name)) == {"value", "up", "upper", "link"}
    listed = files(lab, "--recursive", name, "/up/")
    assert set(listed) == {"up", "up/2026", "up/2026/a [1]*.png"}
    assert (listed["up/2026"]["Mode"][0], listed["up/2026"]["UID"], listed["up/2026/a [1]*.png"]["Size"]) == \
        ("d", 33, "7B")
    assert "has no link/x in backup" in refusal(lab, "snapshot", "files", name, "link/x")

    for changed in "value", "upper":
        (root / changed).write_text("newer")
    kept = restore_path(lab, name, "value")
    assert [(root / f).read_text() for f in ("value", "upper")] == ["saved", "newer"]
    assert {f.name: f.read_text() for f in (root.parents[1] / kept / "_data").iterdir()} == {"value": "newer"}

    shutil.rmtree(root / "up")
    (root / "up").symlink_to(tmp_path)
    assert "up in the volume is a symbolic link" in refusal(lab, "volume", "restore", "--path", "up/2026", name)
    assert "has no link/x" in refusal(lab, "volume", "restore", "--path", "link/x", name)
    assert "must name a file" in refusal(lab, "volume", "restore", "--path", "/", name)
    (root / "up").unlink()
    assert restore_path(lab, name, "up/2026/a [1]*.png") == ""
    assert (root / "up/2026/a [1]*.png").read_text() == "picture" and (root / "up/2026").stat().st_gid == 34

    restore_path(lab, name, "up", "--name", f"part{node}")
    part = root.parents[1] / f"part{node}/_data"
    assert sorted(str(f.relative_to(part)) for f in part.rglob("*")) == ["up", "up/2026", "up/2026/a [1]*.png"]
    assert list(tmp_path.iterdir()) == []


@pytest.mark.slow
def test_sparse_file_and_hard_link_are_restored_under_a_running_service(lab):
    lab.images("busybox")
    root = make_volume(lab, 2, "site", "saved")
    (root / "pair").mkdir()
    with open(root / "pair/a", "wb") as sparse:
        sparse.seek(1 << 24)
        sparse.write(b"end")
    os.link(root / "pair/a", root / "pair/b")
    swarm(lab, "service", "create", *QUICK, "--name", "site", "--constraint", "node.hostname==node2", "--mount",
          "source=site,target=/data", "busybox:1", "sleep", "9999")
    lab.wait_running("site", 1)
    snapshots.create(lab)
    listed = files(lab, "site", "pair")
    first, second = sorted(set(listed) - {"pair"}, key=lambda path: listed[path]["Mode"])
    assert (listed[first]["Size"], listed[second]["Mode"][0]) == ("16.78MB", "h")
    assert f"is a hard link to {first}" in refusal(lab, "volume", "restore", "--path", second, "site")
    (root / "value").write_text("newer")
    (root / "pair/a").write_text("broken")
    restore_path(lab, "site", "pair")
    restored = (root / "pair/b").stat()
    assert (restored.st_nlink, restored.st_size) == (2, (1 << 24) + 3) and restored.st_blocks < 1000
    wait_content(lab, "site", "/data/value", "newer")


def test_a_path_in_the_volume_of_a_project_may_be_relative_to_its_mount(lab):
    root = snapshots.make_volume(lab, 1, "shop.data", Labels={"swarm.project.path": "./data"})
    wait_for("the node's report", lambda: reported(lab, 1, "shop.data").get("CopyID"))
    (root / "files").mkdir()
    (root / "files/plan").write_text("saved")
    snapshots.create(lab)
    for path in "plan", "files/plan":
        (root / "files/plan").write_text("newer")
        assert set(files(lab, "shop.data", path)) == {"files/plan"}
        restore_path(lab, "shop.data", path)
        assert (root / "files/plan").read_text() == "saved"
    (root / "files/files").mkdir()
    assert "whole mount, leave out --path" in refusal(lab, "volume", "restore", "--path", "files", "shop.data")
    (root / "files/files/upload").write_text("saved")
    snapshots.create(lab)
    for path in "plan", "files/upload":
        (root / "files" / path).write_text("newer")
    assert "use files/files" in refusal(lab, "volume", "restore", "--path", "files", "shop.data")
    restore_path(lab, "shop.data", "files/files")
    assert [(root / "files" / path).read_text() for path in ("plan", "files/upload")] == ["newer", "saved"]
