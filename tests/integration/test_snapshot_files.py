# SPDX-License-Identifier: Apache-2.0
"""Volumes that restic reads on their node, beside those that are streamed. See also slow_snapshot_files.py."""
import itertools
import os
import re
import subprocess
from pathlib import Path

import pytest

from helpers.backup_paths import DIRECT, MANAGER, STREAMED, entries, odd_volume, paths_lab, restored, state_dir
from helpers.cli import swarm
from helpers.lab import ApiError
from helpers.own_names import TOP
from helpers.snapshots import create, files_of, make_volume, manifest
from helpers.steps import step
from helpers.volume_archives import snapshot


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    with paths_lab("sfil", tmp_path_factory.mktemp("files")) as lab:
        yield lab


@step()
def test_each_node_takes_its_path_and_starts_restic_once(lab):
    lab.odd = {node: odd_volume(lab, node, f"odd{node}") for node in (MANAGER, DIRECT, STREAMED)}
    for node, name in (MANAGER, "shop_db"), (DIRECT, "mail"), (STREAMED, "shop_uploads"):
        (make_volume(lab, node, name) / "file").write_text(name)
    create(lab)
    saved = entries(lab)
    assert {name: (e.get("Format"), e["File"]) for name, e in saved.items() if not name.startswith("odd")} == {
        "shop_db": ("files", "/volumes/shop_db"), "mail": ("files", "/volumes/mail"),
        "shop_uploads": (None, "/shop_uploads.tar")}
    assert len({e["Snapshot"] for e in saved.values()}) == 3
    assert manifest(lab)["Version"] == 2
    assert not os.path.exists(f"{state_dir(lab, STREAMED)}/snapshot")


@step(test_each_node_takes_its_path_and_starts_restic_once)
@pytest.mark.parametrize("source, target", [(MANAGER, DIRECT), (DIRECT, STREAMED), (STREAMED, MANAGER)])
def test_odd_files_survive_from_each_path_to_each(lab, source, target):
    assert snapshot(restored(lab, f"odd{source}", target, f"copy{source}")) == lab.odd[source]
    assert not os.listdir(f"{state_dir(lab, MANAGER)}/snapshot/scratch")


@step(test_each_node_takes_its_path_and_starts_restic_once)
def test_the_reference_extracts_both_kinds_with_restic_alone(lab):
    page = Path(TOP, "deploy/docs/reference/backups.md").read_text()
    first, *ways = re.findall(r"```sh\n(.*?)```", re.search(r"### With restic alone.*?\n## ", page, re.S)[0], re.S)
    key = (lab.work / "recovery.key").read_text().replace(lab.server.url, str(lab.repository))
    for name, way in zip(("shop_db", "shop_uploads"), ways, strict=True):
        folder, entry = lab.work / name, entries(lab)[name]
        folder.mkdir()
        (folder / "recovery.key").write_text(key)
        subprocess.run(["sh", "-ec", first + way.replace("shop_db", name)], cwd=folder, check=True, timeout=60,
                       env={"PATH": "/usr/bin:/bin", "HOME": folder, "snapshot": entry["Snapshot"]})
        assert entry["Snapshot"] in (folder / "manifest.json").read_text()
        assert (folder / "volumes" / name / "file").read_text() == name


@pytest.mark.parametrize("route", ["repository/save", "repository/probe", "volumes/db/download?restore=1"])
def test_the_leader_passes_no_key_to_a_worker_without_the_label(lab, route):
    with pytest.raises(ApiError, match="needs the label swarm.backup.direct=true"):
        lab.api("POST", f"/nodes/node{STREAMED}/{route}", {"Key": {}})


def test_a_503_for_the_first_request_of_restic_fails_nothing(lab, monkeypatch):
    """restic 0.14 does not repeat that request. Here it fails at each start, for streams and for files."""
    turns = itertools.cycle((503, None))
    monkeypatch.setattr(lab.server, "fail_every", 0)
    monkeypatch.setattr(lab.server, "intercept", lambda *request: request[:2] == ("HEAD", "config") and next(turns))
    (make_volume(lab, MANAGER, "first") / "file").write_text("saved")
    create(lab)
    swarm(lab, "volume", "restore", "--name", "second", "first")
    assert Path(lab.api("GET", "/volumes/second")["Mountpoint"], "file").read_text() == "saved"


@pytest.mark.parametrize("node", [DIRECT, STREAMED])
def test_volume_that_changes_while_it_is_read_in_place_is_saved_again(lab, node):
    """The volume is too large to wait for other archives, so restic uploads it before the node confirms it."""
    top, written = make_volume(lab, node, f"changing{node}"), []
    (top / "a").write_bytes(b"old")
    (top / "ballast").write_bytes(os.urandom(17 << 20))
    (top / "z").write_bytes(b"old")

    def write_once(method, kind, body):
        if (method, kind) == ("POST", "data") and len(body) > 8 << 20 and not written:
            written.append(True)
            (top / "a").write_bytes(b"new")
            (top / "z").write_bytes(b"new")

    lab.server.intercept = write_once
    try:
        create(lab)
    finally:
        lab.server.intercept = None
    entry = entries(lab)[f"changing{node}"]
    files = files_of(lab.repository, entry)
    assert entry["Way"] in ("copy", "clone") and (files["a"], files["z"]) == (b"new", b"new")
    assert entry.get("Format") == ("files" if node == DIRECT else None)
