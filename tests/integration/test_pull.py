# SPDX-License-Identifier: Apache-2.0
"""docker pull against Debian's docker-registry."""
import json
import os
import subprocess

import pytest

from helpers.lab import make_lab, wait_for
from helpers.mock_registry import Odd
from helpers.registries import INDEX, LIST, OCI, Registry

BUSYBOX = {"bin/busybox": "/bin/busybox", "bin/sh": "/bin/busybox"}


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("pull", 1, images=())
    yield lab
    lab.down()


@pytest.fixture(scope="module")
def registry(lab, tmp_path_factory):
    r = Registry(lab, str(tmp_path_factory.mktemp("registry")))
    yield r
    r.end()


def inspect(lab, name):
    return json.loads(lab.docker("image", "inspect", name).stdout)[0]


def test_run_pulls_what_is_missing(lab, registry):
    made = registry.image("team/hello", "1", BUSYBOX, {"hello": b"#!/bin/sh\necho hello\n"},
                          config={"Cmd": ["/hello"], "Env": ["A=b"]})
    r = lab.docker("run", "--rm", "localhost:5000/team/hello:1")
    assert r.stdout == "hello\n"
    assert "Unable to find image 'localhost:5000/team/hello:1' locally" in r.stderr
    assert "Status: Downloaded newer image for localhost:5000/team/hello:1" in r.stderr
    image = inspect(lab, "localhost:5000/team/hello:1")
    assert image["RepoTags"] == ["localhost:5000/team/hello:1"]
    assert image["RepoDigests"] == ["localhost:5000/team/hello@" + made["digest"]]
    assert lab.docker("pull", "localhost:5000/team/hello:1").stdout.splitlines() == [
        "1: Pulling from team/hello", "Digest: " + made["digest"],
        "Status: Image is up to date for localhost:5000/team/hello:1", "localhost:5000/team/hello:1"]


def test_index_resolves_to_the_host_or_requested_platform(lab, registry):
    arch = {"x86_64": "amd64", "aarch64": "arm64"}[os.uname().machine]
    other = "arm64" if arch == "amd64" else "amd64"
    platforms = [(other, {}), ("arm", {"variant": "v6"}), ("arm", {"variant": "v7"}), (arch, {})]
    entries = [registry.image("many", None, {"which": f"{a}{v}".encode()}, kind=OCI, architecture=a, **v)
               for a, v in platforms]
    for kind, tag in ((INDEX, "oci"), (LIST, "docker")):
        top = registry.manifest("many", tag, {"schemaVersion": 2, "mediaType": kind, "manifests": entries}, kind)
        out = lab.docker("pull", f"localhost:5000/many:{tag}").stdout
        assert "Digest: " + top["digest"] in out
        image = inspect(lab, f"localhost:5000/many:{tag}")
        assert image["Architecture"] == arch
        assert f"localhost:5000/many@{top['digest']}" in image["RepoDigests"]
        lab.docker("pull", f"localhost:5000/many@{top['digest']}")
    lab.docker("pull", "--platform", "linux/arm/v6", "localhost:5000/many:oci")
    assert inspect(lab, "localhost:5000/many:oci")["Architecture"] == "arm"
    r = lab.docker("pull", "--platform", "linux/s390x", "localhost:5000/many:oci", check=False)
    assert "no matching manifest for linux/s390x in the manifest list entries" in r.stderr


def test_all_tags(lab, registry):
    for tag in ("a", "b", "c"):
        registry.image("tags", tag, {"common": b"x" * 1000}, {"tag": tag.encode()})
    lab.docker("pull", "--all-tags", "localhost:5000/tags")
    names = lab.docker("image", "ls", "localhost:5000/tags", "--format", "{{.Tag}}").stdout.split()
    assert sorted(names) == ["a", "b", "c"]


def test_missing_images_and_non_image_artifacts_are_reported(lab, registry):
    r = lab.docker("pull", "localhost:5000/nosuch:1", check=False)
    assert r.stderr == ("Error response from daemon: manifest for localhost:5000/nosuch:1 not found: "
                        "manifest unknown: manifest unknown\n")
    chart = "application/vnd.cncf.helm.config.v1+json"
    part = registry.blob("chart", b"{}")
    registry.manifest("chart", "1", {"schemaVersion": 2, "mediaType": OCI, "config": {"mediaType": chart, **part},
                                     "layers": []}, OCI)
    r = lab.docker("pull", "localhost:5000/chart:1", check=False)
    assert "unsupported media type of the config: " + chart in r.stderr
    r = lab.docker("pull", "localhost:5999/x:1", check=False)
    assert r.returncode == 1 and "localhost:5999" in r.stderr, r.stderr


def test_multi_platform_image_is_pushed_with_its_index(lab, registry, tmp_path):
    """Within a registry, the other platforms' layers are mounted across repositories. Others get one platform."""
    arch = {"x86_64": "amd64", "aarch64": "arm64"}[os.uname().machine]
    entries = [registry.image("staging", None, {"which": a.encode()}, kind=OCI, architecture=a)
               for a in (arch, "riscv64")]
    top = registry.manifest("staging", "1", {"schemaVersion": 2, "mediaType": INDEX, "manifests": entries}, INDEX)
    lab.docker("pull", "localhost:5000/staging:1")
    lab.docker("tag", "localhost:5000/staging:1", "localhost:5000/prod/app:1")
    assert f"1: digest: {top['digest']} size: {top['size']}\n" in lab.docker("push", "localhost:5000/prod/app:1").stdout
    assert f"localhost:5000/prod/app@{top['digest']}" in inspect(lab, "localhost:5000/prod/app:1")["RepoDigests"]
    lab.docker("pull", "--platform=linux/riscv64", "localhost:5000/prod/app:1")
    other = Registry(lab, str(tmp_path), port=5009)
    try:
        lab.docker("pull", "localhost:5000/staging:1")
        lab.docker("tag", "localhost:5000/staging:1", "localhost:5009/app:1")
        out = lab.docker("push", "localhost:5009/app:1").stdout
        assert "only this platform is pushed" in out and f"1: digest: {entries[0]['digest']} size: " in out
    finally:
        other.end()


def test_search_uses_the_search_api_or_the_catalog(lab, registry, tmp_path):
    for name in ("team/redis", "team/redis-tools", "other"):
        registry.image(name, "1", {"x": b"x"})
    found = lab.docker("search", "--format={{.Name}}", "localhost:5000/redis").stdout.splitlines()
    assert found == ["localhost:5000/team/redis", "localhost:5000/team/redis-tools"]
    # including the header line
    assert len(lab.docker("search", "--limit=1", "localhost:5000/redis").stdout.splitlines()) == 2
    odd = Odd(lab, 5008)
    try:
        r = lab.docker("search", "localhost:5008/redis", check=False)
        assert "registry localhost:5008 supports neither search nor listing its repositories" in r.stderr, r.stderr
        odd.answer = lambda h: h.path.startswith("/v1/search?q=redis") and not h.reply(200, json.dumps({"results": [
            {"name": "a/redis", "description": "Fast", "star_count": 3, "is_official": True,
             "is_automated": True}]}).encode())
        found = lab.docker("search", "localhost:5008/redis").stdout.splitlines()[1].split()
        assert found[:4] == ["localhost:5008/a/redis", "Fast", "3", "[OK]"]
        assert [lab.api("GET", f"/v1.{version}/images/search?term=localhost:5008/redis")[0]["is_automated"]
                for version in (44, 45)] == [True, False]
    finally:
        odd.end()


@pytest.mark.parametrize("status, code, expected", [
    (404, "NAME_UNKNOWN", "repository localhost:5008/x not found: name unknown: sorry"),
    (403, "DENIED", "pull access denied for localhost:5008/x, repository does not exist or may require "
                    "'docker login': denied: sorry"),
    (404, "DENIED: LATER", "denied: later: sorry"),  # another code, although the message begins alike
])
def test_pull_error_is_chosen_by_the_error_code_of_the_registry(lab, status, code, expected):
    body = json.dumps({"errors": [{"code": code, "message": "sorry"}]}).encode()
    odd = Odd(lab, 5008)
    try:
        odd.answer = lambda h: "/manifests/" in h.path and not h.reply(status, body)
        r = lab.docker("pull", "localhost:5008/x:1", check=False)
        assert r.stderr == f"Error response from daemon: {expected}\n"
    finally:
        odd.end()


def test_import_keeps_sparse_files_platform_and_comment(lab, tmp_path):
    """The sparse files end in a hole."""
    root = tmp_path / "root"
    root.mkdir()
    (root / "busybox").write_bytes(open("/bin/busybox", "rb").read())
    (root / "busybox").chmod(0o755)
    (root / "begun").write_bytes(b"begun")
    for name in ("begun", "empty"):
        subprocess.run(["truncate", "-s", "3M", root / name], check=True)
    subprocess.run(["tar", "-S", "-cf", tmp_path / "tar", "-C", root, "."], check=True)
    lab.docker("import", tmp_path / "tar", "holes:1")
    sizes = lab.docker("run", "--rm", "holes:1", "/busybox", "stat", "-c", "%n %s", "/begun", "/empty").stdout
    assert sizes == "/begun 3145728\n/empty 3145728\n"
    lab.docker("import", "--platform=linux/arm/v7", tmp_path / "tar", "arm:1")
    image = inspect(lab, "arm:1")
    assert [image[k] for k in ("Os", "Architecture", "Variant", "Comment")] == ["linux", "arm", "v7", "Imported from -"]


def test_volume_above_the_data_is_refused_before_any_node_has_the_image(lab, registry):
    arch = {"x86_64": "amd64", "aarch64": "arm64"}[os.uname().machine]

    def publish(tag, volume):
        return registry.image("db", tag, BUSYBOX, architecture=arch, config={
            "Cmd": ["/bin/sh", "-c", "echo 1 >/db/17/rows; exec /bin/busybox sleep 1000"], "Volumes": {volume: {}}})

    publish("17", "/db/17")
    registry.manifest("db", "18", {"schemaVersion": 2, "mediaType": LIST, "manifests": [publish(None, "/db")]}, LIST)
    publish("19", "/db")
    lab.docker("service", "create", "--detach", "--name", "shop_db", "--label", "com.docker.stack.namespace=shop",
               "--stop-grace-period", "0s", "--mount", "src=shop_data,dst=/db/17", "localhost:5000/db:17")
    try:
        lab.wait_running("shop_db", 1)
        wait_for("the write", lambda: os.path.exists(lab.api("GET", "/volumes/shop_data")["Mountpoint"] + "/rows"))
        for tag in "18", "19", "18":
            update = ("service", "update", "--detach", "--image", f"localhost:5000/db:{tag}", "shop_db")
            assert "new, empty VOLUME of its image at /db, above /db/17" in lab.docker(*update, check=False).stderr
        assert sorted(lab.api("GET", "/distribution/localhost:5000/db:19/json")) == ["Descriptor", "Platforms"]
    finally:
        lab.docker("service", "rm", "shop_db")
