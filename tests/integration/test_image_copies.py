# SPDX-License-Identifier: Apache-2.0
"""An image that a service needs stays on two nodes. The tests continue in one lab."""
import json
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from helpers.cli import SWARM, swarm
from helpers.lab import make_lab, wait_for
from helpers.mock_registry import Odd
from helpers.registries import layer
from helpers.steps import step

SLEEP = ("/busybox", "sleep", "1000")
NAME = "localhost:1/app:1"


@pytest.fixture(scope="module")
def lab():
    with pytest.MonkeyPatch.context() as m:
        m.setenv("SWARMD_IMAGE_GC_THRESHOLD", "100")  # the machine's disk may be above the default
        lab = make_lab("image-copies", 3, managers=1, images=())
    yield lab
    lab.down()


@pytest.fixture(scope="module")
def archive(tmp_path_factory) -> str:
    path = tmp_path_factory.mktemp("image") / "root.tar"
    path.write_bytes(layer({"busybox": "/bin/busybox"}))
    return str(path)


def import_image(lab, archive: str, name: str, node: int) -> str:
    return lab.docker("import", "-c", f"ENV NAME={name}", archive, name, node=node).stdout.strip()


@pytest.fixture(scope="module")
def image(lab, archive) -> str:
    """The ID of an image on node 3, which the service "app" needs. No other node can take a copy yet."""
    for node in (1, 2):
        set_availability(lab, node, "pause")
    image_id = import_image(lab, archive, NAME, 3)
    digest = lab.api("GET", f"/distribution/{NAME}/json", node=3)["Descriptor"]["digest"]
    lab.create("app", f"{NAME}@{digest}", SLEEP, replicas=0)
    return image_id


def set_availability(lab, node: int, availability: str) -> None:
    wait_for("the update", lambda: lab.docker(
        "node", "update", "--availability", availability, f"node{node}", check=False).returncode == 0)


def ids(lab, node: int) -> set[str]:
    return {i["Id"] for i in lab.api("GET", "/images/json", node=node)}


def prune(lab, node: int) -> None:
    lab.docker("system", "prune", "--all", "--force", node=node)


def scale(lab, replicas: int) -> None:
    lab.update("app", lambda s: s["Mode"]["Replicated"].update(Replicas=replicas))


def test_prune_keeps_the_only_copy(lab, archive, image):
    import_image(lab, archive, "unused:1", 3)
    prune(lab, 3)
    assert ids(lab, 3) == {image}


def test_prune_keeps_a_pulled_image_while_a_service_uses_it(lab, image):
    registry = Odd(lab, 5000)
    try:
        for tag in ("pulled", "tagged"):
            registry.image(tag, {tag: b"x"})
            lab.docker("pull", f"127.0.0.1:5000/app:{tag}")
    finally:
        registry.end()
    lab.docker("tag", "127.0.0.1:5000/app:tagged", "tagged:1")
    lab.create("pulled", "127.0.0.1:5000/app:pulled", SLEEP, replicas=0)
    lab.create("tagged", "tagged:1", SLEEP, replicas=0)
    prune(lab, 1)
    assert ids(lab, 1) == {lab.api("GET", f"/images/{name}/json")["Id"]
                           for name in ("tagged:1", "127.0.0.1:5000/app:pulled")}
    lab.docker("service", "rm", "pulled", "tagged")
    prune(lab, 1)
    assert not ids(lab, 1)


def test_doctor_names_the_only_copy(lab, image):
    done = subprocess.run([SWARM, "-H", "unix://" + lab.sock(1), "doctor", "--format", "json", "node3"],
                          text=True, capture_output=True, timeout=90)
    (node,) = json.loads(done.stdout)["NodeFailure"]["Nodes"]
    assert (node["Hostname"], node["LosesQuorum"]) == ("node3", False)
    assert NAME in [name.split("@")[0] for name in node["Images"]]


@step()
def test_prune_without_a_leader_keeps_it_after_a_restart(lab, archive, image):
    index = f"/var/lib/swarm-lab/{lab.name}/3/image/index.json"
    wait_for("the mark", lambda: [i for i in json.loads(lab.run("exec", 3, "--", "cat", index))["images"]
                                  if i["id"] == image and i.get("needed")])
    sessions = lab.log(3).count("session with the leader is up")
    lab.run("kill", 1, "all")
    try:
        lab.run("kill", 3, "swarmd")
        lab.run("start", 3)
        unused = import_image(lab, archive, "unused:1", 3)
        prune(lab, 3)
        assert ids(lab, 3) & {image, unused} == {image}
    finally:
        lab.run("start", 1)
    wait_for("a new session", lambda: lab.log(3).count("session with the leader is up") > sessions, 60)


@pytest.mark.slow
@step(test_prune_without_a_leader_keeps_it_after_a_restart)
def test_error_of_a_task_names_the_holder_that_is_down(lab, image):
    lab.run("kill", 3, "all")
    try:
        wait_for("its loss", lambda: lab.api("GET", "/nodes/node3")["Status"]["State"] == "down", 90)
        set_availability(lab, 2, "active")
        scale(lab, 1)
        wait_for("the error", lambda: "(node3 has it, but is down), and the pull failed" in str(lab.tasks("app")), 60)
        scale(lab, 0)
        wait_for("the removal of the tasks", lambda: not lab.tasks("app"))
    finally:
        lab.run("start", 3)


@step()
def test_image_is_copied_and_survives_a_prune_on_all_nodes(lab, image):
    set_availability(lab, 2, "active")
    wait_for("the copy", lambda: image in ids(lab, 2), 60)
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda node: prune(lab, node), (1, 2, 3)))
    assert [image in ids(lab, node) for node in (1, 2, 3)] == [False, True, True]


@pytest.mark.slow
@step(test_image_is_copied_and_survives_a_prune_on_all_nodes)
def test_image_is_copied_again_when_a_holder_dies(lab, image):
    set_availability(lab, 1, "active")
    lab.run("kill", 3, "all")
    wait_for("the copy", lambda: image in ids(lab, 1), 90)
    scale(lab, 1)
    lab.wait_running("app", 1)


def test_node_rm_names_the_images_that_only_that_node_has(archive):
    lab = make_lab("image-last", 2, managers=1, images=())
    try:
        set_availability(lab, 1, "pause")
        import_image(lab, archive, NAME, 2)
        import_image(lab, archive, "unused:1", 2)
        digest = lab.api("GET", f"/distribution/{NAME}/json", node=2)["Descriptor"]["digest"]
        lab.create("app", f"{NAME}@{digest}", SLEEP)
        lab.wait_running("app", 1)
        wait_for("the node's report", lambda: lab.api("GET", "/nodes/failure/impact?node=node2")["Nodes"][0]["Images"])
        said = swarm(lab, "node", "rm", "--force", "node2").stderr
        assert f"only node node2 has the image {NAME}" in said and "unused" not in said
    finally:
        lab.down()
