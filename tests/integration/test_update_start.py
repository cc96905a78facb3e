# SPDX-License-Identifier: Apache-2.0
"""An update waits neither for a health check's interval nor for an image that could have been fetched earlier."""
from collections.abc import Iterator
from pathlib import Path

import pytest

from helpers.lab import Lab, make_lab, wait_for
from helpers.registries import layer

NODES = (1, 2, 3)


@pytest.fixture(scope="module")
def lab() -> Iterator[Lab]:
    with pytest.MonkeyPatch.context() as m:
        m.setenv("SWARMD_IMAGE_GC_THRESHOLD", "100")  # the machine's disk may be above the default
        lab = make_lab("update-start", 3, managers=1)
    yield lab
    lab.down()


def test_task_is_found_healthy_before_its_interval_and_a_standalone_container_is_not(lab: Lab) -> None:
    check = ("--health-cmd", "test -e /asked || { touch /asked; false; }", "--health-interval", "1h",
             "--health-retries", "1", "busybox:1", "sleep", "100000")
    lab.docker("run", "--detach", "--name", "alone", *check)
    lab.docker("service", "create", "--detach", "--name", "probed", "--stop-grace-period", "0s", *check)
    lab.wait_running("probed", 1)
    assert len(lab.tasks("probed")) == 1
    assert "asked" not in lab.docker("exec", "alone", "ls", "/").stdout
    lab.docker("service", "rm", "probed")
    lab.docker("rm", "--force", "alone")


def test_nodes_fetch_the_image_before_their_turn_and_release_it_with_the_service(lab: Lab, tmp_path: Path) -> None:
    def holders() -> list[int]:
        return [n for n in NODES if image in {i["Id"] for i in lab.api("GET", "/images/json", node=n)}]

    def prune() -> None:
        for node in (2, 3):
            lab.docker("system", "prune", "--all", "--force", node=node)

    (tmp_path / "root.tar").write_bytes(layer({"busybox": "/bin/busybox"}))
    image = lab.docker("import", str(tmp_path / "root.tar"), "localhost:1/app:2").stdout.strip()
    digest = lab.api("GET", "/distribution/localhost:1/app:2/json")["Descriptor"]["digest"]
    lab.docker("service", "create", "--detach", "--name", "app", "--mode", "global", "--stop-grace-period", "0s",
               "--update-delay", "1h", "busybox:1", "sleep", "100000")
    old = {t["ID"] for t in lab.wait_running("app", 3)}
    lab.update("app", lambda s: s["TaskTemplate"]["ContainerSpec"].update(
        Image=f"localhost:1/app:2@{digest}", Command=["/busybox"]))
    wait_for("the image on all nodes", lambda: holders() == list(NODES))
    prune()
    assert holders() == list(NODES)
    assert len(old & {t["ID"] for t in lab.running("app")}) >= 2
    lab.docker("service", "rm", "app")
    wait_for("its removal", lambda: prune() or holders() == [1])
