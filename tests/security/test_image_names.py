# SPDX-License-Identifier: Apache-2.0
"""Image tags on a worker are local to that worker. Tags set on a manager apply to the whole cluster."""
import io
import json
import os
import tarfile
import tempfile

import pytest

from helpers.lab import ApiError, make_lab, wait_for
from helpers.mock_registry import Odd


@pytest.fixture(scope="module")
def lab():
    with pytest.MonkeyPatch.context() as m:
        m.setenv("SWARMD_INSECURE_REGISTRY", "192.168.150.0/24")
        lab = make_lab("image-names", 3, managers=1, images=())
    try:
        lab.images("busybox", node=3)
        yield lab
    finally:
        lab.down()


def on(node):
    return {"Placement": {"Constraints": [f"node.hostname==node{node}"]}}


def wait_refused(lab, name):
    """Waits until the leader knows that a worker has this tag, and refuses to resolve it."""
    def check():
        with pytest.raises(ApiError) as e:
            lab.api("GET", f"/distribution/{name}/json")
        return "but workers' names are local" in e.value.message
    wait_for("the refusal", check, 60)


def test_worker_tag_is_local_but_its_digest_works_on_all_nodes(lab):
    wait_refused(lab, "busybox:1")
    lab.create("there", **on(3))
    lab.create("elsewhere", **on(2))
    lab.wait_running("there", 1)
    wait_for("the reason", lambda: "No such image: busybox:1 (the worker node3" in str(lab.tasks("elsewhere")), 60)
    digest = lab.api("GET", "/distribution/busybox:1/json", node=3)["Descriptor"]["digest"]
    lab.docker("service", "update", "-d", "--image", "busybox:1@" + digest, "elsewhere")
    lab.wait_running("elsewhere", 1)


def test_worker_tag_does_not_override_a_registry(lab):
    odd = Odd(lab, 5002, address=lab.ip(1))
    try:
        blob = odd.image("1", {"busybox": "/bin/busybox", "genuine": b"yes"})
        name = f"{lab.ip(1)}:5002/app:1"
        lab.docker("tag", "busybox:1", name, node=3)
        lab.docker("tag", "busybox:1", "later:1", node=3)
        wait_refused(lab, "later:1")
        lab.docker("run", "--rm", name, "/busybox", "cat", "/genuine", node=2)
        lab.docker("tag", name, "last:1", node=2)
        wait_refused(lab, "last:1")
        lab.create("app", name, ("/busybox", "sleep", "1000"), **on(1))
        assert os.path.exists(f"/proc/{lab.container_pid(lab.wait_running('app', 1)[0], 1)}/root/genuine")
        assert len([path for path, _ in odd.seen if blob in path]) == 1, "the second has the layer from the first"
    finally:
        odd.end()


def test_worker_digests_resolve_before_the_node_description_is_written(lab):
    digests = [make(lab, f"quick:{i}", 3) for i in range(3)]
    for i, digest in enumerate(digests):
        assert resolved_digest(lab, f"quick:{i}@{digest}", 2) == digest


# ---- tags set on managers ----

@pytest.fixture(scope="module")
def three():
    """Three managers and a worker."""
    lab = make_lab("given-names", 4, managers=3, images=())
    yield lab
    lab.down()


def make(lab, name, node):
    """Imports a unique image and returns its digest."""
    with tempfile.NamedTemporaryFile(suffix=".tar") as f:
        with tarfile.open(f.name, "w") as tar:
            tar.add("/bin/busybox", "busybox")
        lab.docker("import", "-c", f"ENV MADE={os.urandom(8).hex()}", f.name, name, node=node)
    return resolved_digest(lab, name, node)


def resolved_digest(lab, name, node):
    return lab.api("GET", f"/distribution/{name}/json", node=node)["Descriptor"]["digest"]


def runs(lab, name, node):
    """Creates a service with this image name on the worker and returns the image ID that its task runs."""
    service = "s" + os.urandom(4).hex()
    lab.create(service, name, ("/busybox", "sleep", "1000"), node=node, **on(4))
    task = lab.wait_running(service, 1, node=node)[0]
    return lab.api("GET", f"/containers/{task['Status']['ContainerStatus']['ContainerID']}/json", node=4)["Image"]


def image_id(lab, name, node):
    return lab.api("GET", f"/images/{name}/json", node=node)["Id"]


def test_most_recent_tag_wins_across_managers(three, tmp_path):
    lab = three
    first = make(lab, "app:1", 1)
    lab.docker("save", "-o", str(tmp_path / "app.tar"), "app:1")
    second = make(lab, "app:1", 2)
    assert runs(lab, "app:1", 1) == image_id(lab, "app:1", 2)
    lab.docker("tag", "app:1", "app:old")
    assert [resolved_digest(lab, "app:1", node) for node in (1, 2, 3, 4)] == [second] * 4
    lab.docker("load", "-i", str(tmp_path / "app.tar"))
    assert resolved_digest(lab, "app:1", 1) == first  # the query reaches the leader after the node's own tag update
    assert runs(lab, "app:1", 2) == image_id(lab, "app:1", 1)
    lab.docker("tag", "app:1", "app:1", node=2)
    assert resolved_digest(lab, "app:1", 2) == resolved_digest(lab, "app:1", 1) == second

    lab.docker("rmi", "app:1", node=2)
    assert resolved_digest(lab, "app:1", 2) == resolved_digest(lab, "app:1", 4) == first
    lab.docker("rmi", "app:1")
    for node in (1, 4):
        with pytest.raises(ApiError, match="no node of the swarm has it"):
            resolved_digest(lab, "app:1", node)


def test_cached_build_reclaims_its_cluster_tag(three, tmp_path):
    (tmp_path / "Dockerfile").write_text("FROM scratch\nCOPY Dockerfile /\n")
    build = ("build", "-q", "-t", "built", str(tmp_path))
    three.docker(*build)
    first = resolved_digest(three, "built", 1)
    assert make(three, "built", 2) == resolved_digest(three, "built", 1) != first
    three.docker(*build)
    assert resolved_digest(three, "built", 1) == resolved_digest(three, "built", 4) == first


def test_tag_set_without_a_leader_is_applied_later(three):
    lab = three
    make(lab, "late:1", 2)
    for node in (2, 3):
        lab.run("kill", node, "all")
    wait_for("no session", lambda: "session lost" in lab.log(1).rsplit("session with the leader is up", 1)[1], 60)
    digest = make(lab, "late:1", 1)
    lab.run("kill", 1, "swarmd")
    for node in (1, 2, 3):
        lab.run("start", node)
    wait_for("the name", lambda: resolved_digest(lab, "late:1", 2) == resolved_digest(lab, "late:1", 4) == digest, 60)


def test_manager_does_not_fall_back_to_its_local_tag_during_an_election(three):
    lab = three
    wait_for("all nodes", lambda: [n["Status"]["State"] for n in lab.nodes()] == ["ready"] * 4, 60)
    leader = wait_for("a leader", lab.leader, 60)
    behind, ahead = (node for node in (1, 2, 3) if node != leader)
    make(lab, "moved:1", behind)
    digest = make(lab, "moved:1", ahead)
    lab.create("after", replicas=0)  # ensures that the tag is already in the Raft log
    lab.run("kill", leader, "all")
    try:
        assert resolved_digest(lab, "moved:1", behind) == digest
    finally:
        lab.run("start", leader)


def test_tag_survives_the_removal_of_its_manager(three):
    lab = three
    wait_for("all nodes", lambda: [n["Status"]["State"] for n in lab.nodes()] == ["ready"] * 4, 60)
    digest = make(lab, "kept:1", 3)
    wanted = runs(lab, "kept:1", 3)
    lab.run("kill", 3, "all")
    wait_for("a leader", lambda: lab.leader((1, 2)) in (1, 2), 60)
    lab.docker("node", "demote", "node3")
    wait_for("its removal", lambda: lab.docker("node", "rm", "--force", "node3", check=False).returncode == 0, 60)
    lab.run("kill", lab.leader((1, 2)), "swarm-manager")  # the next leader must read the tag from the store
    wait_for("the name", lambda: resolved_digest(lab, "kept:1", 1) == resolved_digest(lab, "kept:1", 2) == digest, 60)
    lab.docker("run", "--rm", "kept:1", "/busybox", "true", node=2)
    assert image_id(lab, "kept:1", 2) == wanted
    lab.docker("rmi", "kept:1", node=2)
    for node in (2, 1):
        with pytest.raises(ApiError, match="no node of the swarm has it"):
            resolved_digest(lab, "kept:1", node)


def load_with_names(lab, names, node, path):
    make(lab, names[0], node)
    lab.docker("save", "-o", str(path / "one.tar"), names[0], node=node)
    with tarfile.open(path / "one.tar") as one, tarfile.open(path / "many.tar", "w") as many:
        for member in one:
            data = one.extractfile(member).read() if member.isfile() else b""
            if member.name == "manifest.json":
                data = json.dumps([dict(json.loads(data)[0], RepoTags=names)]).encode()
                member.size = len(data)
            if member.name not in ("index.json", "oci-layout"):
                many.addfile(member, io.BytesIO(data))
    lab.docker("load", "-i", str(path / "many.tar"), node=node)


def test_lookup_is_ordered_after_a_large_batch_of_tag_updates(three, tmp_path):
    lab = three
    for k in range(3):
        load_with_names(lab, [f"many:{k}-{i}" for i in range(1000)], 2, tmp_path)
    digests = [make(lab, f"turn:{i}", 2) for i in (0, 1)]
    for i in range(40):
        lab.api("POST", f"/images/turn:{i % 2}/tag?repo=turn&tag=now", node=2)
        assert resolved_digest(lab, "turn:now", 2) == digests[i % 2]
