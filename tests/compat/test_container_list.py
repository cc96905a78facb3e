# SPDX-License-Identifier: Apache-2.0
"""The columns of docker ps, and the filters of ps and prune.

Each test also runs against Debian's dockerd, which confirms the values.
"""
import time

import pytest

from helpers.dockerd import Dockerd
from helpers.lab import make_lab, wait_for
from helpers.swarm_cli import User

FOREVER = ("busybox:1", "sleep", "100000")


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("list", 1, join=False)
    yield lab
    lab.down()


@pytest.fixture(scope="module", params=["swarmd", "dockerd"])
def daemon(request, lab):
    if request.param == "swarmd":
        return lab
    dockerd = Dockerd(lab, "client")
    dockerd.images("busybox")
    return dockerd


@pytest.fixture
def engine(daemon):
    yield daemon
    for container in listed(daemon):
        daemon.docker("rm", "-f", container)


def create(engine, name, *args):
    engine.docker("create", "--pull", "never", "--name", name, *args)


def run(engine, name, *args):
    engine.docker("run", "-d", "--pull", "never", "--name", name, *args, *FOREVER)


def listed(engine, *filters):
    return engine.docker("ps", "-a", "--format", "{{.Names}}", *(f"--filter={f}" for f in filters)).stdout.split()


def test_ancestor_includes_descendant_images(engine):
    create(engine, "first", *FOREVER)
    engine.docker("commit", "first", "child:1")
    create(engine, "second", "child:1")
    engine.docker("commit", "second", "grandchild:1")
    create(engine, "third", "grandchild:1")
    assert listed(engine, "ancestor=busybox:1") == ["third", "second", "first"]
    assert listed(engine, "ancestor=child:1") == ["third", "second"]
    assert listed(engine, "ancestor=nosuch:1", "ancestor=grandchild:1") == ["third"]


def test_image_is_shown_by_id_once_its_name_refers_to_another(engine, tmp_path):
    swarm = User(engine, tmp_path, "work")
    short_id = engine.docker("images", "-q", "busybox:1").stdout

    def shown():
        return {engine.docker("ps", "-a", "--format", "{{.Image}}").stdout,
                swarm("ps", "-a", "--format", "{{.Image}}").stdout}

    engine.docker("tag", "busybox:1", "app")
    create(engine, "old", "app", "true")
    assert shown() == {"app\n"}
    engine.docker("commit", "old", "app")
    assert shown() == {short_id}
    assert listed(engine, "ancestor=app") == []
    engine.docker("rmi", "app")
    assert shown() == {short_id}
    assert engine.docker("inspect", "-f", "{{.Config.Image}}", "old").stdout == "app\n"


def test_network_matches_an_id_prefix(engine):
    network = engine.docker("network", "create", "inner").stdout.strip()
    run(engine, "inside", "--network", "inner")
    run(engine, "outside")
    assert listed(engine, "network=" + network[:12]) == listed(engine, "network=inner") == ["inside"]


def test_volume_matches_the_source_of_a_bind_mount(engine):
    create(engine, "bound", "-v", "/usr/share:/share:ro", *FOREVER)
    create(engine, "named", "-v", "data:/share", *FOREVER)
    assert listed(engine, "volume=/usr/share") == ["bound"]
    assert listed(engine, "volume=data") == ["named"]
    assert listed(engine, "volume=/share") == ["named", "bound"]
    assert listed(engine, "volume=") == []


def test_each_of_many_names_is_applied(engine):
    for name in ("n00", "n31", "n32", "n39", "n40"):
        create(engine, name, *FOREVER)
    assert listed(engine, "name=(", *(f"name=^n{i:02}$" for i in range(40))) == ["n39", "n32", "n31", "n00"]


def test_name_is_a_regular_expression_of_go(engine):
    for name in ("web-1", "web-12", "Web-34"):
        create(engine, name, *FOREVER)
    assert listed(engine, r"name=^web-\d{2}$") == ["web-12"]
    assert listed(engine, r"name=^/(?i)WEB.\d{2,}\z") == ["Web-34", "web-12"]
    assert listed(engine, "name=*web*") == []


def test_name_that_reaches_the_match_limit_is_an_error(lab):
    name = "a" * 64
    create(lab, name, "-v", f"{name}:/data", *FOREVER)
    for command in (("ps", "-a"), ("volume", "ls")):
        r = lab.docker(*command, "-f", "name=(.|.)*[xy]|a$", check=False)
        assert r.returncode == 1 and "match limit exceeded" in r.stderr
    lab.docker("rm", name)
    lab.docker("volume", "rm", name)


def test_empty_id_matches_nothing(engine):
    create(engine, "kept", *FOREVER)
    assert listed(engine, "id=") == []


def test_expose_and_publish_are_alternatives(engine):
    run(engine, "exposing", "--expose", "53/udp")
    run(engine, "publishing", "-p", "8085:80")
    assert listed(engine, "expose=53/udp", "publish=8080-8090") == ["publishing", "exposing"]
    assert listed(engine, "expose=53") == []


@pytest.mark.parametrize("value", ["publish=http", "publish=8080:80", "expose=70000", "expose=90-80"])
def test_invalid_port_is_refused(engine, value):
    r = engine.docker("ps", "--filter", value, check=False)
    assert r.returncode == 1 and value.split("=")[1] in r.stderr


def test_stopped_container_is_unhealthy(engine):
    run(engine, "probed", "--health-cmd", "true", "--health-interval", "200ms")
    wait_for("a probe", lambda: listed(engine, "health=healthy") == ["probed"])
    engine.docker("stop", "-t", "0", "probed")
    assert engine.docker("inspect", "-f", "{{.State.Health.Status}}", "probed").stdout == "unhealthy\n"
    wait_for("the list", lambda: listed(engine, "health=unhealthy") == ["probed"])
    engine.docker("start", "probed")
    wait_for("a probe", lambda: listed(engine, "health=healthy") == ["probed"])


@pytest.mark.parametrize("past,future", [
    ("2017-01-04T00:00:00", "2217-01-04T00:00:00.5"), ("2017-01-04", "2217-01-04+01:00"), ("0", "7000000000.5"),
])
def test_prune_until_accepts_dates_and_unix_times(engine, past, future):
    create(engine, "stopped", *FOREVER)
    engine.docker("container", "prune", "-f", "--filter", "until=" + past)
    assert listed(engine) == ["stopped"]
    engine.docker("container", "prune", "-f", "--filter", "until=" + future)
    assert listed(engine) == []


def test_prune_keeps_what_is_newer_than_any_until(engine):
    create(engine, "stopped", *FOREVER)
    engine.docker("container", "prune", "-f", "--filter", "until=0s", "--filter", "until=24h", check=False)
    assert listed(engine) == ["stopped"]


def test_prune_until_is_exact_to_a_fraction_of_a_second(engine):
    create(engine, "older", *FOREVER)
    until = f"until={time.time():.6f}"
    create(engine, "newer", *FOREVER)
    engine.docker("container", "prune", "-f", "--filter", until)
    assert listed(engine) == ["newer"]
