# SPDX-License-Identifier: Apache-2.0
"""skopeo and podman accept the images that we push and save. We accept the unusual images that Docker accepts, and
serve the image routes of API 1.45 to 1.51."""
import gzip
import io
import json
import lzma
import os
import subprocess
import tarfile
import urllib.parse

import pytest

from helpers.inside import Netns
from helpers.lab import ApiError, make_lab
from helpers.registries import OCI, Registry, digest, layer

ARCH = {"x86_64": "amd64", "aarch64": "arm64"}[os.uname().machine]
OCI_LAYER = "application/vnd.oci.image.layer.v1.tar"
KINDS = ("built", "committed", "imported", "empty", "plain", "gzip", "zstd", "xz", "no-layers")


def zstd(data, *options):
    return subprocess.run(["zstd", "-q", *options], input=data, capture_output=True, check=True, timeout=60).stdout


def directory(name, mode, uid=0):
    info = tarfile.TarInfo(name)
    info.type, info.mode, info.uid = tarfile.DIRTYPE, mode, uid
    return info.tobuf()


BUSYBOX = directory("bin", 0o755) + layer({"bin/busybox": "/bin/busybox"})


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("formats", 1, join=False, images=())
    yield lab
    lab.down()


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return tmp_path_factory.mktemp("formats")


def load(lab, folder, name, tars, pack=bytes, query="", **config):
    """Loads an archive in the format of "docker save" before version 25."""
    config = {"architecture": ARCH, "os": "linux", "config": {"Labels": {"name": name}}, **config,
              "rootfs": {"type": "layers", "diff_ids": [digest(tar) for tar in tars]}}
    files = {f"{i}/layer.tar": pack(tar) for i, tar in enumerate(tars)}
    rows = [{"Config": "config.json", "RepoTags": [name], "Layers": list(files)}]
    (folder / "in.tar").write_bytes(layer({**files, "config.json": json.dumps(config).encode(),
                                           "manifest.json": json.dumps(rows).encode()}))
    return subprocess.run(["curl", "-sS", "--unix-socket", lab.sock(1), "--data-binary", f"@{folder}/in.tar", "-H",
                           "Content-Type: application/x-tar", "http://localhost/v1.51/images/load" + query],
                          capture_output=True, text=True, check=True, timeout=60).stdout


def image_id(lab, name):
    return lab.api("GET", f"/images/{name}/json")["Id"]


def run(lab, *args):
    return lab.docker("run", "--rm", "--network=none", *args).stdout


@pytest.fixture(scope="module")
def images(lab, folder):
    """Makes and pushes one image of each kind. Maps their names to their IDs."""
    registry = Registry(lab, str(folder))
    try:
        name = (registry.name + "/kinds:{}").format
        registry.image("base", "1", {"bin/busybox": "/bin/busybox"}, kind=OCI, layer_type=OCI_LAYER + "+gzip",
                       architecture=ARCH)
        (folder / "context").mkdir()
        (folder / "context/Dockerfile").write_text(f"FROM {registry.name}/base:1\nCOPY Dockerfile /\nENV A=1\n")
        with pytest.MonkeyPatch.context() as m:
            m.setenv("DOCKER_BUILDKIT", "0")
            lab.docker("build", "-q", "-t", name("built"), folder / "context")
        lab.docker("run", "--name", "changed", "--network=none", name("built"), "/bin/busybox", "rm", "/Dockerfile")
        lab.docker("commit", "changed", name("committed"))
        for kind, content in ("imported", BUSYBOX), ("empty", b""):
            (folder / "root.tar").write_bytes(content)
            lab.docker("import", folder / "root.tar", name(kind))
        for kind, pack in ("plain", bytes), ("gzip", gzip.compress), ("zstd", zstd), ("xz", lzma.compress):
            load(lab, folder, name(kind), [layer({kind: b"1"}), layer({}), layer({kind: b"2"}), layer({})], pack)
        load(lab, folder, name("no-layers"), [])
        lab.docker("push", "--all-tags", registry.name + "/kinds")
        yield {name(kind): image_id(lab, name(kind)) for kind in KINDS}
    finally:
        registry.end()


def tool(lab, *args):
    """Runs in the node's network namespace. Whatever the program writes outside its arguments is discarded."""
    private = 'for d in /var/lib /var/tmp /run /dev/shm; do mount -t tmpfs none $d; done; exec "$@"'
    with Netns(name=f"swl-{lab.name}-1"):
        r = subprocess.run(["unshare", "--mount", "sh", "-ec", private, "sh", *args], capture_output=True, text=True,
                           stdin=subprocess.DEVNULL, timeout=120)
    assert r.returncode == 0, r.stderr
    return r.stdout


def podman(lab, root, *args):
    return tool(lab, "podman", f"--root={root}/storage", f"--network-config-dir={root}/networks",
                "--storage-driver=vfs", "--cgroup-manager=cgroupfs", "--events-backend=none", *args)


def test_podman_pulls_every_kind_of_image(lab, images, tmp_path):
    pulled = podman(lab, tmp_path, "pull", "--quiet", "--tls-verify=false", *images)
    assert ["sha256:" + line for line in pulled.split()] == list(images.values())


@pytest.mark.parametrize("kind", KINDS)
def test_skopeo_copies_from_the_registry_and_podman_loads_the_archive(lab, images, tmp_path, kind):
    name = f"localhost:5000/kinds:{kind}"
    tool(lab, "skopeo", "copy", "--src-tls-verify=false", f"docker://{name}", f"oci:{tmp_path}/pulled:1")
    lab.docker("save", "-o", tmp_path / "saved.tar", name)
    # The OCI layout has no media type for xz.
    transport = "docker-archive" if kind == "xz" else "oci-archive"
    tool(lab, "skopeo", "copy", f"{transport}:{tmp_path}/saved.tar", f"oci:{tmp_path}/saved:1")
    if kind != "xz":
        podman(lab, tmp_path, "load", "--quiet", "-i", tmp_path / "saved.tar")
        assert os.path.isdir(f"{tmp_path}/storage/vfs-images/{images[name][7:]}")


def test_parent_is_the_image_that_was_committed_on(lab, images):
    built, committed = (images[f"localhost:5000/kinds:{kind}"] for kind in ("built", "committed"))
    assert lab.api("GET", f"/images/{committed}/json")["Parent"] == built
    assert {i["Id"]: i["ParentId"] for i in lab.api("GET", "/images/json")}[committed] == built


def test_repository_stands_for_all_its_tags_and_digests(lab, images):
    with tarfile.open(fileobj=io.BytesIO(lab.api("GET", "/images/localhost:5000/kinds/get"))) as saved:
        assert sorted(t for row in json.load(saved.extractfile("manifest.json")) for t in row["RepoTags"]) == \
            sorted(images)
    name = "localhost:5000/kinds:gzip"
    lab.docker("tag", name, "localhost:5000/pinned:1")
    pinned = "localhost:5000/pinned@" + lab.docker("push", "localhost:5000/pinned:1").stdout.split()[-3]
    assert lab.docker("rmi", "localhost:5000/pinned:1").stdout.split()[1::2] == ["localhost:5000/pinned:1", pinned]
    lab.docker("pull", pinned)
    listed, = lab.api("GET", "/images/json?filters=" + urllib.parse.quote('{"reference":["localhost:5000/pinned"]}'))
    assert (listed["RepoTags"], listed["RepoDigests"]) == ([], [pinned])
    lab.docker("rmi", pinned)
    assert image_id(lab, name) == images[name]


# ---- unusual images ----

def test_container_runs_from_an_image_without_layers(lab, folder):
    load(lab, folder, "nothing:1", [])
    assert run(lab, "-v", "/bin/busybox:/busybox:ro", "nothing:1", "/busybox", "stat", "-c%a", "/") == "755\n"


def test_implied_directories_have_the_attributes_of_the_layers_below(lab, folder):
    """Both images have the same top layer."""
    top = layer({"tmp/seed": b"", "home/app/settings": b"", "new/file": b""})
    for uid in 1000, 2000:
        below = directory("tmp", 0o1777) + directory("home", 0o711) + directory("home/app", 0o700, uid) + BUSYBOX
        load(lab, folder, f"implied:{uid}", [below, layer({"home/other": b""}), top])
    for uid in 1000, 2000:
        shown = run(lab, f"implied:{uid}", "/bin/busybox", "stat", "-c%a:%u", "/tmp", "/home", "/home/app", "/new")
        assert shown.split() == ["1777:0", "711:0", f"700:{uid}", "755:0"]


def test_file_names_keep_their_bytes(lab, folder):
    decomposed, composed = "e\u0301", "\u00e9"
    load(lab, folder, "names:1", [BUSYBOX, layer({decomposed: b"nfd ", composed: b"nfc"})])
    assert run(lab, "names:1", "/bin/busybox", "cat", decomposed, composed) == "nfd nfc"


def test_last_file_of_a_layer_needs_no_padding_but_all_its_data(lab, folder):
    tar = layer({"hello": b"hello\n"})
    load(lab, folder, "unpadded:1", [BUSYBOX, tar[:518], b""], gzip.compress)
    assert run(lab, "unpadded:1", "/bin/busybox", "cat", "/hello") == "hello\n"
    for pack in bytes, gzip.compress:
        assert "Truncated" in load(lab, folder, "truncated:1", [tar[:517]], pack)


def test_zstd_layer_may_have_a_large_window(lab, folder):
    assert "Loaded image" in load(lab, folder, "window:1", [layer({"a": b"a"})], lambda t: zstd(t, "--long=29"))
    assert "truncated zstd" in load(lab, folder, "window:2", [layer({"a": os.urandom(9999)})], lambda t: zstd(t)[:-9])


def test_config_is_read_as_go_reads_it(lab, folder):
    load(lab, folder, "lenient:1", [BUSYBOX], author="a\0b",
         config={"env": ["A=1"], "entrypoint": "/bin/busybox", "CMD": ["env"], "ExposedPorts": {"7000-7002": {}}})
    assert "A=1\n" in run(lab, "lenient:1")
    container = lab.docker("create", "lenient:1").stdout.strip()
    assert sorted(lab.api("GET", f"/containers/{container}/json")["Config"]["ExposedPorts"]) == [
        "7000/tcp", "7001/tcp", "7002/tcp"]


# ---- API 1.45 to 1.51 ----

def platform(architecture, name="platform"):
    return f"?{name}=" + urllib.parse.quote(json.dumps({"os": "linux", "architecture": architecture}))


def status(lab, method, path):
    try:
        lab.api(method, path)
    except ApiError as e:
        return e.status
    return 200


def test_platform_must_match_the_image(lab, folder):
    assert "no image for the platform linux/arm64" in load(lab, folder, "other:1", [], query=platform("arm64"),
                                                           architecture="s390x")
    assert "Loaded image" in load(lab, folder, "other:1", [], query=platform("s390x"), architecture="s390x")
    for route, since in ("get", 48), ("history", 48), ("json", 49):
        path = f"/images/other:1/{route}"
        assert status(lab, "GET", f"/v1.{since}{path}{platform('s390x')}") == 200
        assert status(lab, "GET", f"/v1.{since}{path}{platform('arm64')}") == 404
        assert status(lab, "GET", f"/v1.{since}{path}{platform('')}") == 400
        assert status(lab, "GET", f"/v1.{since - 1}{path}{platform('arm64')}") == 200
    assert status(lab, "GET", f"/v1.49/images/other:1/json{platform('s390x')}&manifests=1") == 400
    lab.docker("tag", "other:1", "localhost:5000/other:1")
    assert status(lab, "POST", f"/v1.46/images/localhost:5000/other:1/push{platform('arm64')}") == 404
    assert status(lab, "DELETE", f"/v1.50/images/other:1{platform('arm64', 'platforms')}") == 404
    assert status(lab, "DELETE", f"/v1.50/images/other:1{platform('s390x', 'platforms')}") == 200


def test_fields_follow_the_api_version(lab, folder):
    load(lab, folder, "fields:1", [BUSYBOX])
    container = lab.docker("create", "fields:1", "/bin/busybox").stdout.strip()

    def detail(version, query=""):
        return lab.api("GET", f"/v1.{version}/images/fields:1/json{query}")

    def summary(version):
        return next(i for i in lab.api("GET", f"/v1.{version}/images/json?manifests=1") if "fields:1" in i["RepoTags"])

    assert "ContainerConfig" in detail(51) and "Hostname" in detail(51)["Config"]  # for docker-compose 1.29
    assert [summary(v)["Containers"] for v in (50, 51)] == [-1, 1]
    assert "Manifests" not in summary(46) and "Manifests" not in detail(51)
    manifest, = summary(47)["Manifests"]
    assert (manifest["Kind"], manifest["Available"]) == ("image", True)
    assert manifest["ImageData"]["Platform"] == {"os": "linux", "architecture": ARCH}
    assert manifest["ImageData"]["Containers"] == [container]
    assert summary(48)["Descriptor"] == manifest["Descriptor"] and "Manifests" not in detail(48, "?manifests=1")
