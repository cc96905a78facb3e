# SPDX-License-Identifier: Apache-2.0
"""The removal of unused images, and "system df" and "system prune" with --all-nodes."""
import io
import json
import os
import tarfile

import pytest

from helpers.cli import swarm
from helpers.lab import make_lab, wait_for
from helpers.mock_registry import Odd

SLEEP = ("/busybox", "sleep", "1000")


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("gc", 3, managers=1, images=())
    yield lab
    lab.down()


def import_image(lab, folder, name, node=1, mib=0):
    with tarfile.open(folder / "image.tar", "w") as tar:
        tar.add("/bin/busybox", "busybox")
        member = tarfile.TarInfo(name)
        member.size = mib << 20
        tar.addfile(member, io.BytesIO(os.urandom(member.size)))
    return lab.docker("import", str(folder / "image.tar"), name + ":1", node=node).stdout.strip()


def ids(lab, node):
    return {image["Id"] for image in lab.api("GET", "/images/json", node=node)}


def is_used(lab, image, node):
    return any(c["ImageID"] == image for c in lab.api("GET", "/containers/json?all=1", node=node))


def run_once(lab, name, image, node):
    """Leaves the image on the node, unused, and returns its ID."""
    lab.create(name, image, ("/busybox", "true"), RestartPolicy={"Condition": "none"},
               Placement={"Constraints": [f"node.hostname==node{node}"]})
    wait_for(f"the end of {name}", lambda: [
        t for t in lab.tasks(name) if t["Status"]["State"] in ("complete", "failed", "rejected")])
    image_id = lab.api("GET", f"/images/{image}/json", node=node if "/" in image else 1)["Id"]
    assert image_id in ids(lab, node)
    lab.api("DELETE", f"/services/{name}")
    wait_for("the removal of its container", lambda: not is_used(lab, image_id, node))
    return image_id


def restart(lab, node, **options):
    sessions = lab.log(node).count("session with the leader is up")
    lab.run("kill", node, "swarmd", "TERM", check=False)
    wait_for("the end of swarmd", lambda: lab.pid("swarmd", node) is None)
    plain = lab.env
    lab.env = dict(plain, **{"SWARMD_" + key.upper(): value for key, value in options.items()})
    lab.run("start", node)
    lab.env = plain
    wait_for("a new session", lambda: lab.log(node).count("session with the leader is up") > sessions)


@pytest.fixture
def node3_paused(lab):
    """Keeps node 3 from getting copies of images if node 2 is slow, because a later test counts its images."""
    def update(availability):
        wait_for("the update", lambda: swarm(
            lab, "node", "update", "--availability", availability, "node3", check=False).returncode == 0)

    update("pause")
    yield
    update("active")


def test_a_node_above_the_threshold_removes_only_what_is_safe_to_remove(lab, tmp_path, node3_paused):
    made = {name: import_image(lab, tmp_path, name) for name in ("unused", "last", "previous", "scaled")}
    mine = import_image(lab, tmp_path, "mine", node=2)
    for name in made:
        run_once(lab, name, name + ":1", 2)
    lab.docker("rmi", "last:1")
    lab.create("scaled", "scaled:1", SLEEP, replicas=0)
    lab.create("updated", "previous:1", SLEEP, replicas=0)
    lab.update("updated", lambda s: s["TaskTemplate"]["ContainerSpec"].update(Image="scaled:1"))
    registry = Odd(lab, 5000, node=2)
    try:
        for tag in ("task", "user"):
            registry.image(tag, {tag: b"x"})
        from_registry = run_once(lab, "pulled", "127.0.0.1:5000/app:task", 2)
        pulled_by_user = run_once(lab, "pulled-again", "127.0.0.1:5000/app:user", 2)
        lab.docker("pull", "127.0.0.1:5000/app:user", node=2)
    finally:
        registry.end()

    restart(lab, 2, image_gc_threshold="0", image_gc_min_age="0s")
    try:
        wait_for("the removal", lambda: not ids(lab, 2) & {made["unused"], from_registry})
        assert ids(lab, 2) >= {made["last"], made["previous"], made["scaled"], mine, pulled_by_user}
        assert made["unused"] in ids(lab, 1)
    finally:
        restart(lab, 2)


def test_prune_and_df_reach_all_nodes(lab, tmp_path):
    shared = import_image(lab, tmp_path, "shared")
    own = import_image(lab, tmp_path, "own", node=3)
    run_once(lab, "shared", "shared:1", 3)
    lab.docker("create", "--name", "stopped", "own:1", *SLEEP, node=3)
    lab.docker("volume", "create", node=3)
    lab.docker("network", "create", "spare", node=3)

    def usage(*options, node=1):
        done = swarm(lab, "system", "df", "--format", "json", *options, node=node, check=False)
        assert done.returncode == 0, done.stderr
        return [json.loads(line) for line in done.stdout.splitlines()]

    rows = usage("--all-nodes")
    assert [row["Node"] for row in rows] == ["node1"] * 4 + ["node2"] * 4 + ["node3"] * 4
    local = usage(node=3)
    assert [{key: row[key] for key in local[0]} for row in rows[8:]] == local
    assert [row["TotalCount"] for row in local] == ["2", "1", "1", "0"]

    assert "every node of the swarm" in swarm(lab, "system", "prune", "--all-nodes", stdin="n\n", check=False).stdout
    assert shared in ids(lab, 3)
    done = swarm(lab, "system", "prune", "--all-nodes", "--all", "--volumes", "--force", check=False)
    assert done.returncode == 0, done.stderr
    assert [line.split()[:6] for line in done.stdout.splitlines() if line.startswith("node3")] == [
        ["node3", "1", "1", "1", "1", "0"]]
    assert ids(lab, 3) == {own} and shared in ids(lab, 1)


def test_a_node_that_does_not_answer_is_named(lab):
    lab.run("kill", 3, "swarmd")
    try:
        done = wait_for("the leader to notice", lambda: [
            d for d in [swarm(lab, "system", "df", "--all-nodes", check=False)] if "not connected" in d.stderr])[0]
        assert (done.returncode, done.stderr) == (1, "node node3: the node is not connected to the leader\n")
        assert "node2" in done.stdout and "node3" not in done.stdout
        assert "not a swarm manager" in swarm(lab, "system", "df", "--all-nodes", node=2, check=False).stderr
    finally:
        restart(lab, 3)


def test_a_filling_disk_loses_only_the_least_recently_used_image(lab, tmp_path):
    images = f"/var/lib/swarm-lab/{lab.name}/3/image"
    lab.run("kill", 3, "swarmd")
    lab.run("exec", 3, "--", "sh", "-ec", 'cd "$1"; mount -t tmpfs -o size=100m none "$1"; cp -a . "$1"', "sh", images)
    restart(lab, 3, image_gc_min_age="0s")
    made = {name: import_image(lab, tmp_path, name, mib=8) for name in ("one", "two", "three")}
    for run, name in enumerate(("one", "two", "three", "one")):
        run_once(lab, f"run{run}", name + ":1", 3)
    assert ids(lab, 3) >= set(made.values())

    used = int(lab.run("exec", 3, "--", "df", "--output=used", "-B1", images).split()[1])
    lab.run("exec", 3, "--", "fallocate", "-l", str((87 << 20) - used), images + "/filler")
    wait_for("the removal", lambda: made["two"] not in ids(lab, 3))
    wait_for("free space", lambda: int(lab.run("exec", 3, "--", "df", "--output=pcent", images).split()[1][:-1]) <= 80)
    assert ids(lab, 3) >= {made["one"], made["three"]}


def test_untagged_builds_are_removed_unless_a_rollback_needs_them(lab, tmp_path):
    def build(version, tag="built:1"):
        (tmp_path / "Dockerfile").write_text(f"FROM scratch\nCOPY Dockerfile /{version}\n")
        done = swarm(lab, "build", "-q", "-t", tag, str(tmp_path), check=False)
        assert done.returncode == 0, done.stderr
        return done.stdout.strip()

    def deploy(version, *command):
        image = build(version)
        listed = lab.api("GET", "/v1.51/images/json?manifests=1")
        digest, = (i["Manifests"][0]["ID"] for i in listed if i["Id"] == image)
        done = swarm(lab, "service", *(word.format("built:1@" + digest) for word in command), check=False)
        assert done.returncode == 0, done.stderr
        return image

    def anywhere():
        return ids(lab, 1) | ids(lab, 2) | ids(lab, 3)

    tagged = build("tagged", "kept:1")
    first = deploy(1, "create", "-d", "--no-resolve-image", "--replicas", "0", "--name", "built", "{}", "true")
    update = ("update", "-d", "--no-resolve-image", "--image", "{}", "built")
    second = deploy(2, *update)
    wait_for("a second copy", lambda: second in ids(lab, 2) | ids(lab, 3), timeout=90)
    # The leader drops the specifications of former tasks only in groups of four.
    _, _, previous = (deploy(version, *update) for version in range(3, 6))
    never_deployed = build("unused")
    current = deploy(6, *update)

    restart(lab, 1, image_gc_threshold="0", image_gc_min_age="0s")
    try:
        wait_for("the removal", lambda: never_deployed not in ids(lab, 1), timeout=90)
        assert anywhere() >= {first, second}
    finally:
        restart(lab, 1)
    wait_for("the prune", lambda: swarm(lab, "system", "prune", "--all-nodes", "--force", check=False).returncode == 0
             and second not in anywhere())
    # No update has run a task, so an automatic rollback would return to the first version.
    assert ids(lab, 1) >= {tagged, first, previous, current}

    def rollback_warns(version):
        done = swarm(lab, "service", "rollback", "--detach", "--to", str(version), "built", check=False)
        assert done.returncode == 0, done.stderr
        return "No ready node has the image" in done.stderr

    wait_for("the warning", lambda: rollback_warns(2))
    assert not rollback_warns(6)


@pytest.mark.slow
def test_many_images_do_not_hide_the_old_image_of_a_service(tmp_path):
    def is_known_as_local():
        return any("old:1" in i["Names"] and i["Local"] for i in lab.api("GET", "/snapshots/images"))

    lab = make_lab("hide", 1, images=())
    try:
        swarm(lab, "snapshot", "schedule", "--cron", "0 0 29 2 *", "-o", tmp_path / "key", tmp_path / "repository")
        import_image(lab, tmp_path, "old")
        lab.create("old", "old:1", SLEEP, replicas=0)
        wait_for("the node's report", is_known_as_local)
        import_image(lab, tmp_path, "new")
        for i in range(220):
            lab.api("POST", f"/images/new:1/tag?repo={'r' * 200}&tag=t{i:0100}")
        wait_for("the problem", lambda: "image-list" in json.dumps(lab.nodes()), 90)
        pid = lab.manager_pid(1)
        lab.run("kill", 1, "swarm-manager")
        wait_for("a new manager", lambda: lab.manager_pid(1) not in (None, pid))
        wait_for("the report to the new manager", is_known_as_local, 90)
    finally:
        lab.down()
