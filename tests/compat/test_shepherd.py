# SPDX-License-Identifier: Apache-2.0
"""The calls of the image updater Shepherd 1.8.1, made with Docker's client against a registry whose tag moves once."""
import shutil

import pytest

from helpers.cli import swarm
from helpers.inside import Netns
from helpers.lab import make_lab, wait_for
from helpers.registries import Registry

pytestmark = pytest.mark.slow
IMAGE = "{{.%s.TaskTemplate.ContainerSpec.Image}}"


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("shepherd", 1, images=())
    yield lab
    lab.down()


@pytest.fixture
def registry(lab, tmp_path):
    registry = Registry(lab, str(tmp_path))
    yield registry
    registry.end()


def publish(registry, content):
    files = {"busybox": shutil.which("busybox"), "version": content}
    return registry.image("app", "latest", files, config={"Cmd": ["/busybox", "sleep", "100000"]})["digest"]


def run_round(lab):
    """Returns the announcements as (service, previous image, current image). A call that fails raises an error."""
    def docker(*args):
        with Netns(name=f"swl-{lab.name}-1"):  # the client contacts the registry itself
            return lab.docker(*args).stdout.strip()

    announced = []
    for name in docker("service", "ls", "--quiet", "--filter", "", "--format", "{{.Name}}").split():
        image = docker("service", "inspect", name, "-f", IMAGE % "Spec").partition("@")[0]
        assert docker("service", "inspect", name, "-f", '{{index .Spec.Labels "shepherd.auth.config"}}') == ""
        docker("manifest", "inspect", "--insecure", image)
        assert docker("service", "ls", "-f", f"name={name}").splitlines()[1].split()[3] == "1/1"
        docker("service", "update", name, "--detach=false", f"--image={image}")
        previous, current = (docker("service", "inspect", name, "-f", IMAGE % s) for s in ("PreviousSpec", "Spec"))
        if previous != current:
            announced.append((name, previous, current))
    return announced


def test_three_rounds_announce_one_update(lab, registry):
    image = f"{registry.name}/app:latest"
    first = f"{image}@{publish(registry, b'1')}"
    swarm(lab, "https", "enable")
    lab.wait_running("swarm-proxy", 1)
    lab.docker("service", "create", "--quiet", "--name", "app", "--stop-grace-period", "0s", "--update-monitor", "1s",
               "--rollback-monitor", "1s", image)
    second = f"{image}@{publish(registry, b'2')}"
    assert [run_round(lab) for _ in range(3)] == [[("app", first, second)], [], []]

    lab.docker("service", "update", "app", "--detach=false", "--rollback")
    wait_for("the first image", lambda: [t["Spec"]["ContainerSpec"]["Image"] for t in lab.running("app")] == [first])
    lab.docker("service", "rm", *lab.docker("service", "ls", "--quiet").stdout.split())
    assert swarm(lab, "service", "ls", "--format", "{{.Name}}").stdout == "swarm-proxy\n"
    assert "swarm-proxy" in lab.docker("service", "ps", "swarm-proxy").stdout
