# SPDX-License-Identifier: Apache-2.0
"""What a backup has besides named volumes. The manager node1 and the worker node2 are restored on node3.

Each node sees its own directory at lab.own, with its hooks, its swarmd.conf and the sources of bind mounts."""
import os
import pathlib
import shutil

import pytest

from helpers import snapshots
from helpers.cli import swarm
from helpers.lab import ApiError, Lab, wait_for
from helpers.registries import INDEX, Registry
from helpers.steps import step
from helpers.task_files import inside

NEW = 3
SLOT_VOLUME = "db.var--lib--db.1"
WITH_VOLUME = {"Volumes": {"/var/lib/db": {}}}


def serve(lab, name, node, *options, image="busybox:1"):
    swarm(lab, "service", "create", "--detach", "--stop-grace-period", "0s", "--name", name,
          "--constraint", f"node.hostname==node{node}", *options, image, "/bin/busybox", "sleep", "100000")


def bind(path, target="/data"):
    return f"--mount=type=bind,source={path},target={target}"


def write(path, text, mode=0o644):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(mode)


def file_of(lab, service, path, node=1):
    return pathlib.Path(inside(lab.wait_running(service, 1, node=node)[0], path))


def deploy(lab, image):
    for name in "shop", "uploads", "cache", "occupied", "scripts", "shared":
        write(lab.folder / "2" / name / "file", name)
    os.chown(lab.folder / "2/shop", 999, 999)
    write(lab.folder / "plain/file", "plain")
    write(lab.folder / "2/acme.json", "{}")
    saved = "--label=swarm.mount./data=backup"
    serve(lab, "shop", 2, bind(lab.own / "shop"), saved, "--mount=source=log,target=/log",
          "--label=swarm.backup.before=echo flushed >/data/before")
    write(lab.folder / "plain/a/nested/file", "nested")
    serve(lab, "nested", 1, bind(lab.folder / "plain/a/nested"), saved,
          "--label=swarm.backup.before=echo flushed >/data/before", "--label=swarm.backup.after=rm /data/before")
    serve(lab, "plain", 1, bind(lab.folder / "plain"), saved)
    serve(lab, "occupied", 2, bind(lab.own / "occupied"), saved)
    serve(lab, "uploads", 2, bind(lab.own / "uploads"), bind(lab.own / "acme.json", "/acme.json"),
          "--label=swarm.mount./acme.json=disposable")
    serve(lab, "scripts", 2, bind(lab.own / "scripts"))
    serve(lab, "stateless", 2, bind(lab.own / "cache"), "--label=swarm.mount./data=disposable",
          bind(lab.sock(2), "/var/run/docker.sock"), bind("/proc", "/host/proc"), bind(lab.own / "shop", "/conf,ro"),
          "--mount=target=/unused", bind(lab.own / "shared", "/shared"), "--label=swarm.mount./shared=shared")
    serve(lab, "db", 1, image=image)
    for name in "shop", "nested", "plain", "occupied", "uploads", "scripts", "stateless", "db":
        lab.wait_running(name, 1)
    for name in "cache", "shared":
        write(lab.folder / "2" / name / "new", name)


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    lab = Lab("coverage")
    lab.folder = tmp_path_factory.mktemp("coverage")
    lab.own = lab.folder / "own"
    write(lab.own / "swarmd.conf", "")
    lab.env.update(SWARMD_CONFIG=f"{lab.own}/swarmd.conf", SWARMD_HOOK_DIR=f"{lab.own}/hooks",
                   SWARMD_POLICY=f"{lab.own}/policy.conf")
    registry = None
    try:
        lab.up(3, join=False)
        for i in 1, 2, 3:
            write(lab.folder / f"{i}/swarmd.conf", "init = true\n")
            lab.run("exec", i, "--", "mount", "--bind", lab.folder / str(i), lab.own)
        write(lab.folder / "2/swarmd.conf", "Init = true # as on the others\nlog-opt = splunk-token=hunter2\n")
        for path in "1/hooks/failover", "2/hooks/failover", "2/hooks/of-worker":
            write(lab.folder / path, "#!/bin/sh\n# hunter2\n", 0o755)
        swarm(lab, "init", "--advertise-addr", lab.ip(1))
        swarm(lab, "join", "--token", lab.api("GET", "/swarm")["JoinTokens"]["Worker"], lab.ip(1), node=2)
        lab.images("busybox")
        registry = Registry(lab, lab.folder)
        busybox = pathlib.Path(shutil.which("busybox")).read_bytes()
        image = registry.image("db", "", {"bin/busybox": busybox}, config=WITH_VOLUME)
        registry.manifest("db", "1", {"schemaVersion": 2, "mediaType": INDEX, "manifests": [image]}, INDEX)
        deploy(lab, f"{registry.name}/db:1")
        with snapshots.RestServer(lab, snapshots.quick_repository(lab.folder / "repository")) as lab.server:
            lab.key = lab.folder / "recovery.key"
            lab.setup = swarm(lab, "snapshot", "schedule", "--env-file", "-", "--cron", snapshots.NEVER, "-o", lab.key,
                              lab.server.url, stdin=f"RESTIC_PASSWORD='{snapshots.PASSWORD}'")
            # The node has just found these unwritten. A file that is open for writing requires a pause.
            file_of(lab, "uploads", "/data/photo").write_text("photo")
            with file_of(lab, "db", "/var/lib/db/rows").open("wb", 0) as rows, (lab.folder / "plain/log").open("w"):
                rows.write(b"order 1")
                lab.creation = swarm(lab, "snapshot", "create")
            lab.manifest = snapshots.manifest(lab)
            yield lab
    finally:
        if registry:
            registry.end()
        lab.down()


def entries(lab, member="Volumes"):
    """By the last part of their names."""
    return {e["Name"].split("..")[0].split(".own.")[-1]: e for e in lab.manifest[member]}


def test_unchanged_folder_is_the_only_one_that_is_named(lab):
    for text in lab.creation.stderr, swarm(lab, "snapshot", "status").stdout:
        assert [line for line in text.splitlines() if line.startswith("Not ")] == [
            f"Not saved:    bind mount {lab.own}/scripts of service scripts on node2: no task has changed it; set the "
            "service label swarm.mount./data=backup to save it, or =disposable to leave it out"]
    assert f"- node2:{lab.own}/scripts: no task has changed it" in swarm(lab, "doctor", check=False).stdout


def test_written_and_declared_folders_and_slot_volumes_are_saved(lab):
    saved = entries(lab)
    assert lab.manifest["Complete"] and len(saved) == 7
    assert {"shop", "occupied", "uploads", "log", SLOT_VOLUME} < set(saved)
    assert saved["shop"]["Group"] == saved["log"]["Group"]
    assert saved["shop"]["CopyID"] == "bind-" + saved["shop"]["NodeID"] and saved["shop"]["CopyState"] == "current"
    assert lab.manifest["Excluded"] == []
    places = {p["Name"]: p["Protection"] for p in lab.api("GET", "/status")["Data"]["Items"]}
    assert [places[name] for name in (f"{lab.own}/uploads", SLOT_VOLUME, f"{lab.own}/scripts")] == \
        [["backup"], ["backup"], []]
    assert "bind mount of shop, backed up " in " ".join(swarm(lab, "status", "--all", check=False).stdout.split())


def test_writers_of_saved_mounts_are_paused(lab):
    events = swarm(lab, "events", "--since", "1h", "--until", "0s", "--filter", "event=pause",
                   "--format", "{{.Actor.Attributes.name}}").stdout
    assert {name.split(".")[0] for name in events.split()} >= {"db", "plain"}


@step()
def test_pushed_image_keeps_the_digest_of_the_registry_in_an_archive(lab):
    swarm(lab, "tag", "busybox:1", "localhost:5000/pushed:1")
    swarm(lab, "push", "localhost:5000/pushed:1")
    pinned, = (d for d in lab.api("GET", "/images/busybox:1/json")["RepoDigests"] if "/pushed@" in d)
    archive = swarm(lab, "save", pinned, stdin=b"").stdout
    assert swarm(lab, "load", node=NEW, stdin=archive).stdout.startswith(b"Loaded image ID: ")
    assert pinned in lab.api("GET", f"/images/{pinned}/json", node=NEW)["RepoDigests"]
    swarm(lab, "tag", pinned, "busybox:other", node=NEW)


def test_folder_is_restored_only_under_a_new_name(lab):
    saved = entries(lab)["uploads"]["Name"]
    assert "--name" in swarm(lab, "volume", "restore", saved, fails=True).stderr
    swarm(lab, "volume", "restore", "--name", "photos", "--node", "node1", saved)
    assert (pathlib.Path(lab.api("GET", "/volumes/photos")["Mountpoint"]) / "photo").read_text() == "photo"


def test_credentials_in_node_files_are_printed_only_on_request(lab):
    assert {f["Name"]: sorted(f["Nodes"].values()) for f in lab.manifest["NodeFiles"] if "hooks/" in f["Name"]} == \
        {"hooks/failover": ["node1", "node2"], "hooks/of-worker": ["node2"]}
    assert not any("Content" in f for f in lab.manifest["NodeFiles"])
    assert "hunter2" in swarm(lab, "snapshot", "inspect", "--file", "node2/swarmd.conf").stdout


def planned(lab, query=""):
    """By the last part of their names, the causes of node2's exclusions, and None for what it would save."""
    plan = lab.api("GET", f"/nodes/node2/captures/plan{query}")
    causes = {name: None for group in plan["Groups"] for name in group}
    causes.update((e["Name"], e["Cause"]) for e in plan["Excluded"])
    return {name.split("..")[0].split(".own.")[-1]: cause for name, cause in causes.items()}


def test_label_applies_to_a_running_task(lab):
    assert "scripts" not in planned(lab)
    swarm(lab, "service", "update", "--detach", "--label-add", "swarm.mount./data=backup", "scripts")
    wait_for("the mount in the plan", lambda: "scripts" in planned(lab))
    swarm(lab, "service", "update", "--detach", "--label-rm", "swarm.mount./data", "scripts")
    wait_for("its removal from the plan", lambda: "scripts" not in planned(lab))


def test_written_file_and_inner_file_system_cannot_be_saved(lab):
    inner = lab.own / "uploads/disk"
    (lab.folder / "2/uploads/disk").mkdir()
    write(lab.folder / "2/acme.json", '{"key": 1}')
    lab.run("exec", 2, "--", "mount", "--bind", lab.own / "cache", inner)
    swarm(lab, "service", "update", "--detach", "--label-rm", "swarm.mount./acme.json", "uploads")
    try:
        wait_for("the file in the plan", lambda: planned(lab).get("acme_json") == "type")
        device = lab.run("exec", 2, "--", "findmnt", "-no", "SOURCE", inner)
        assert planned(lab).get("uploads.disk") == ("nested" if device.startswith("/dev/") else None)
    finally:
        lab.run("exec", 2, "--", "umount", inner)
        swarm(lab, "service", "update", "--detach", "--label-add", "swarm.mount./acme.json=disposable", "uploads")


def test_large_folder_needs_a_label_only_for_its_first_backup(lab):
    films = [lab.folder / f"2/uploads/film{i}" for i in range(1025)]
    films[0].write_bytes(os.urandom(10 << 20))
    try:
        for film in films[1:]:  # each link counts
            os.link(films[0], film)
        assert planned(lab)["uploads"] == "size"
        assert planned(lab, "?saved=" + entries(lab)["uploads"]["Name"])["uploads"] is None
    finally:
        for film in films:
            film.unlink(missing_ok=True)


def test_policy_applies_to_bind_mounts_and_hooks(lab):
    policy = lab.folder / "2/policy.conf"
    policy.write_text(f"volume-transfer = true\nbind = {lab.own}/shop\n")
    try:
        plan = lab.api("GET", "/nodes/node2/captures/plan")
        refused = entries(lab)["occupied"]["Name"]
        assert plan["Groups"] == [["log", entries(lab)["shop"]["Name"]]]
        assert {e["Name"]: e["Cause"] for e in plan["Excluded"]}[refused] == "policy"
        with pytest.raises(ApiError, match="bind = "):
            lab.api("POST", "/nodes/node2/captures", {"Volumes": [{"Name": refused}]})
        assert all("bind-read-only = " in f["Error"] and "Content" not in f
                   for f in lab.api("GET", "/nodes/node2/files"))
        with pytest.raises(ApiError, match="bind = "):
            lab.api("POST", "/nodes/node2/hooks", {"Name": "hooks/new", "Content": "eA=="})
    finally:
        policy.unlink()


def wait_held(lab, service, reason):
    return wait_for(reason, lambda: [t["Status"]["Err"] for t in lab.tasks(service, NEW)
                                     if reason in t["Status"].get("Err", "")])[0]


@step(test_pushed_image_keeps_the_digest_of_the_registry_in_an_archive)
def test_restore_puts_bind_mounts_back(lab):
    (lab.folder / "plain").rename(lab.folder / "plain.lost")
    write(lab.folder / "3/acme.json", "{}")
    write(lab.folder / "3/occupied/other", "of the new machine")
    lab.restore = swarm(lab, "snapshot", "restore", "--key-file", lab.key, node=NEW)
    print(lab.restore.output)
    assert file_of(lab, "shop", "/data/before", NEW).read_text() == "flushed\n"
    assert (lab.folder / "3/shop").stat().st_uid == 999
    assert file_of(lab, "plain", "/data/file", NEW).read_text() == "plain"
    assert file_of(lab, "uploads", "/data/photo", NEW).read_text() == "photo"
    assert os.listdir(lab.folder / "3/occupied") == ["other"]
    assert [v["Name"].rsplit(".")[-1] for v in lab.api("GET", "/volumes", node=NEW)["Volumes"]
            if "bind" in v["Name"]] == ["occupied"]


@step(test_restore_puts_bind_mounts_back)
def test_nested_bind_mount_is_restored_from_its_own_backup(lab):
    assert sorted(os.listdir(file_of(lab, "nested", "/data", NEW))) == ["before", "file"]


@step(test_restore_puts_bind_mounts_back)
def test_tasks_without_their_data_are_held(lab):
    missing = sorted(m["Subject"] for m in lab.api("GET", "/restore", node=NEW)["Missing"])
    assert missing == [f"bind mount {lab.own}/{name}" for name in ("occupied", "scripts")]
    assert all(f"WARNING: {subject} of node" in lab.restore.stderr for subject in missing)
    wait_held(lab, "scripts", 'held until "swarm snapshot release missing-data"')
    wait_held(lab, "occupied", "was restored only as volume restored-bind.")


@step(test_restore_puts_bind_mounts_back)
def test_task_gets_its_slot_volume(lab):
    assert file_of(lab, "db", "/var/lib/db/rows", NEW).read_text() == "order 1"


@step(test_restore_puts_bind_mounts_back)
def test_image_that_the_machine_had_under_another_tag_gets_its_own(lab):
    assert sorted(lab.api("GET", "/images/busybox:other/json", node=NEW)["RepoTags"]) == ["busybox:1", "busybox:other"]


@step(test_restore_puts_bind_mounts_back)
def test_hook_of_a_worker_is_not_installed_on_a_manager(lab):
    assert os.listdir(lab.folder / "3/hooks") == ["failover"] and os.access(lab.folder / "3/hooks/failover", os.X_OK)
    assert "the hook of-worker of node2 was not installed on node3" in lab.restore.stderr
    assert [line for line in lab.restore.stderr.splitlines() if "differs" in line] == \
        ["WARNING: swarmd.conf of node3 differs from that of node2 in: log-opt"]
    assert "hunter2" not in lab.restore.output


@step(test_restore_puts_bind_mounts_back)
def test_volume_with_the_repository_is_left_out(lab):
    repository = snapshots.quick_repository(snapshots.make_volume(lab, 1, "store") / "swarm")
    snapshots.schedule(lab, repository)
    assert "node1/store: it contains the repository" in swarm(lab, "snapshot", "status").stdout


@pytest.mark.slow
@step(test_volume_with_the_repository_is_left_out)
def test_hooks_are_not_cached_and_those_of_a_stopped_node_are_kept(lab):
    snapshots.create(lab)
    former = pathlib.Path(lab.api("GET", "/info", node=2)["DockerRootDir"]) / "snapshot/manifests"
    write(former / "01234567-1", "hunter2")
    lab.run("kill", 2, "swarmd", "KILL")
    swarm(lab, "snapshot", "create", fails=True)
    cache = pathlib.Path(lab.api("GET", "/info")["DockerRootDir"]) / "snapshot/catalog"
    cached = "".join(path.read_text() for path in cache.iterdir())
    assert "hooks/of-worker" in cached and '"Content"' not in cached
    assert "hunter2" in swarm(lab, "snapshot", "inspect", "--file", "node2/hooks/of-worker").stdout
    shutil.rmtree(cache)
    assert [b["State"] for b in snapshots.backups(lab)] == ["partial", "complete"]
    write(lab.folder / "2/swarmd.conf", "")  # swarmd would refuse its log option
    lab.run("start", 2)
    assert not former.exists()
