# SPDX-License-Identifier: Apache-2.0
"""Service images are pulled from a registry by one node and distributed from there to the others."""
import os
import subprocess

import pytest

from helpers.cli import SWARM
from helpers.lab import make_lab, wait_for
from helpers.mock_registry import Odd
from helpers.registries import INDEX, OCI, Registry, layer

ANN = "ann:$2b$04$VNlRuf92U2xC97Qx/6.pKOG8rbQoSAyCIVg5Mx994oucidrHbvzTu\n"  # password: secret
ON = "--constraint=node.hostname==node"
NODES = 5


@pytest.fixture(scope="module")
def lab():
    with pytest.MonkeyPatch.context() as m:
        m.setenv("SWARMD_INSECURE_REGISTRY", "192.168.150.0/24")
        m.setenv("SWARMD_IMAGE_GC_THRESHOLD", "100")  # the machine's disk may be above the default
        lab = make_lab("service-images", NODES, managers=1, images=())
    yield lab
    lab.down()


def test_second_node_gets_the_image_from_the_node_that_pulled_it(lab, tmp_path):
    arch = {"x86_64": "amd64", "aarch64": "arm64"}[os.uname().machine]
    registry = Registry(lab, str(tmp_path), address=lab.ip(1))
    try:
        image = registry.image("app", None, {"busybox": "/bin/busybox"}, kind=OCI, architecture=arch)
        top = registry.manifest("app", "1", {"schemaVersion": 2, "mediaType": INDEX, "manifests": [image]}, INDEX)
        name = f"{lab.ip(1)}:5000/app:1"
        lab.docker("service", "create", "-d", "--name", "first", ON + "2", name, "/busybox", "sleep", "1000")
        assert lab.service("first")["Spec"]["TaskTemplate"]["ContainerSpec"]["Image"] == f"{name}@{top['digest']}"
        lab.wait_running("first", 1)
    finally:
        registry.end()
    lab.create("second", f"{name}@{top['digest']}", ("/busybox", "sleep", "1000"),
               Placement={"Constraints": ["node.hostname==node1"]})
    lab.wait_running("second", 1)


def test_registry_credentials_are_sent_to_the_pulling_node(lab, tmp_path, monkeypatch):
    monkeypatch.setenv("DOCKER_CONFIG", str(tmp_path))
    registry = Registry(lab, str(tmp_path), port=5001, address=lab.ip(1))
    name = f"{lab.ip(1)}:5001/secret:1"
    registry.image("secret", "1", {"busybox": "/bin/busybox", "more": b"x"})
    registry.end()
    (tmp_path / "users").write_text(ANN)
    registry = Registry(lab, str(tmp_path), port=5001, address=lab.ip(1),
                        more=f"auth:\n  htpasswd: {{realm: ours, path: {tmp_path}/users}}\n")
    try:
        lab.docker("login", "-u", "ann", "--password-stdin", f"{lab.ip(1)}:5001", stdin="secret")
        lab.docker("service", "create", "-d", "--name", "known", "--with-registry-auth", ON + "2", name, "/busybox",
                   "sleep", "1000")
        lab.wait_running("known", 1)
        assert "auth" not in str(lab.service("known")).lower()
    finally:
        registry.end()


def test_stopped_service_gets_two_copies_and_starts_without_its_registry(lab, tmp_path, monkeypatch):
    """No task pulls the image. One node does so with the service's credentials, and the other fetches it from there."""
    monkeypatch.setenv("DOCKER_CONFIG", str(tmp_path))
    name = f"{lab.ip(1)}:5005/nightly"
    registry = Registry(lab, str(tmp_path), port=5005, address=lab.ip(1))
    made = registry.image("nightly", "1", {"busybox": "/bin/busybox", "nightly": b"x"})
    registry.end()
    (tmp_path / "users").write_text(ANN)
    registry = Registry(lab, str(tmp_path), port=5005, address=lab.ip(1),
                        more=f"auth:\n  htpasswd: {{realm: ours, path: {tmp_path}/users}}\n")

    def holders():
        return [n for n in range(1, NODES + 1) if made["digest"] in str(lab.api("GET", "/images/json", node=n))]

    try:
        lab.docker("login", "-u", "ann", "--password-stdin", f"{lab.ip(1)}:5005", stdin="secret")
        lab.docker("service", "create", "-d", "--name", "nightly", "--replicas=0", "--with-registry-auth",
                   *(f"--constraint=node.hostname!=node{n}" for n in (1, 2, 3)), name + ":1",
                   "/busybox", "sleep", "1000")
        wait_for("the pull", holders, 60, 0.3)
    finally:
        registry.end()
    wait_for("the copy", lambda: len(holders()) == 2, 60, 0.3)
    for node in (4, 5):
        lab.docker("image", "prune", "--all", "--force", node=node)
    assert holders() == [4, 5]
    lab.docker("service", "update", "-d", "--replicas=2", "--replicas-max-per-node=1", "nightly")
    lab.wait_running("nightly", 2)


def test_swarm_pulls_each_layer_from_the_registry_once(lab):
    """All nodes need the layer at the same time, and the first pull fails."""
    odd = Odd(lab, 5002, address=lab.ip(1))
    blob = odd.image("1", {"busybox": "/bin/busybox", "more": os.urandom(4000000)})
    refused = []

    def answer(h):
        if blob not in h.path or refused:
            return False
        refused.append(h.path)
        h.reply(404)
        return True

    odd.answer = answer
    try:
        lab.create("everywhere", f"{lab.ip(1)}:5002/app:1", ("/busybox", "sleep", "1000"), replicas=NODES,
                   Placement={"MaxReplicas": 1})
        lab.wait_running("everywhere", NODES)
        assert len([path for path, _ in odd.seen if blob in path]) <= 3
    finally:
        odd.end()


def test_image_on_a_node_is_used_when_the_registry_is_down(lab):
    odd = Odd(lab, 5003, address=lab.ip(1))
    odd.image("1", {"busybox": "/bin/busybox"})
    name = f"{lab.ip(1)}:5003/app:1"
    try:
        lab.docker("node", "promote", "node2")  # tags on a worker are not trusted
        wait_for("two managers", lambda: str(lab.nodes()).count("'reachable'") == 2, 60)
        lab.docker("pull", name, node=2)
    finally:
        odd.end()
    wait_for("the manager to hear of it", lambda: lab.api("GET", f"/distribution/{name}/json"))
    r = subprocess.run([SWARM, "service", "create", "-d", "--name", "silent", name, "/busybox", "sleep", "1000"],
                       capture_output=True, text=True, timeout=60,
                       env=dict(os.environ, DOCKER_HOST="unix://" + lab.sock(1)))
    assert f"using the image {name} from another node: " in r.stderr, r
    lab.wait_running("silent", 1)
    assert "@sha256:" in lab.service("silent")["Spec"]["TaskTemplate"]["ContainerSpec"]["Image"]


def test_pushed_image_is_fetched_from_its_node_by_the_digest_in_the_registry(lab, tmp_path):
    """The push compresses the layer, which changes the digest. Only node 1 can reach this registry."""
    registry = Registry(lab, str(tmp_path), port=5004)
    (tmp_path / "root.tar").write_bytes(layer({"busybox": "/bin/busybox", "pushed": b""}))
    try:
        lab.docker("import", tmp_path / "root.tar", "localhost:5004/app:1")
        pushed = lab.docker("push", "localhost:5004/app:1").stdout.split("digest: ")[1].split()[0]
    finally:
        registry.end()
    lab.create("pushed", f"localhost:5004/app:1@{pushed}", ("/busybox", "sleep", "1000"),
               Placement={"Constraints": ["node.hostname==node3"]})
    lab.wait_running("pushed", 1)
