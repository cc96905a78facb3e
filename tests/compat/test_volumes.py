# SPDX-License-Identifier: Apache-2.0
"""Volumes with Debian's Docker CLI: creation, population from the image, use by services, removal and pruning."""
import os

import pytest

from helpers.image_archives import archive
from helpers.lab import make_lab, needs_docker_28, wait_for


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    lab = make_lab("volumes", 1, images=())
    try:
        path = tmp_path_factory.mktemp("volumes") / "files.tar"
        with open("/bin/busybox", "rb") as f:
            files = {"bin/busybox": f.read(), "data/of-image": b"one\n"}
        links = {"bin/" + p: b"->busybox" for p in ("sh", "sleep", "cat", "ls", "grep", "touch")}
        archive(path, "files:1", {"Cmd": ["sh"]}, {**files, **links})
        lab.docker("load", "-i", str(path))
        yield lab
    finally:
        lab.down()


def serve(lab, name, command, *mounts, replicas=1):
    lab.docker("service", "create", "-d", "--no-resolve-image", "--name", name, "--replicas", str(replicas),
               "--restart-condition", "none", *(w for m in mounts for w in ("--mount", "type=volume," + m)),
               "--stop-grace-period", "1s", "files:1", "sh", "-c", command + "; sleep 100000")
    return lab.wait_running(name, replicas)


def says(lab, name):
    return wait_for("its words", lambda: lab.docker("service", "logs", "--raw", name).stdout)


def names(lab, *filters):
    return set(lab.docker("volume", "ls", "-q", *(w for f in filters for w in ("--filter", f))).stdout.split())


def remove(lab, service, *volumes):
    """Removes a service and its volumes. A volume can be removed only after its last container is gone."""
    lab.docker("service", "rm", service)
    wait_for("its containers are gone", lambda: all(lab.docker("volume", "rm", v, check=False).returncode == 0
                                                    or v not in names(lab) for v in volumes))


def test_volume_is_created_populated_used_and_removed(lab):
    assert lab.docker("volume", "create", "--label", "a=b", "kept").stdout == "kept\n"
    task = serve(lab, "writer", "cat /data/of-image; touch /data/more", "source=kept,target=/data")[0]
    assert says(lab, "writer") == "one\n"
    r = lab.docker("volume", "rm", "-f", "kept", check=False)
    container = task["Status"]["ContainerStatus"]["ContainerID"]
    assert r.returncode == 1 and f"remove kept: volume is in use - [{container}]" in r.stderr
    assert names(lab, "dangling=false") == {"kept"} and names(lab, "dangling=true") == set()
    assert names(lab, "label=a=b", "name=^ke") == {"kept"} and names(lab, "label=a=c") == set()
    mountpoint = lab.docker("volume", "inspect", "-f", "{{.Mountpoint}}", "kept").stdout.strip()
    assert sorted(os.listdir(mountpoint)) == ["more", "of-image"]
    assert "kept" in lab.docker("system", "df", "-v").stdout
    remove(lab, "writer", "kept")
    assert names(lab) == set() and not os.path.exists(mountpoint)


def test_read_only_volume_is_populated_unless_nocopy_is_set(lab):
    serve(lab, "reader", "cat /data/of-image; touch /data/x || ls /data", "source=fresh,target=/data,readonly",
          replicas=3)
    serve(lab, "empty", "ls /data; echo nothing", "source=bare,target=/data,volume-nocopy,volume-label=a=b")
    wait_for("three readers", lambda: sorted(
        x for x in lab.docker("service", "logs", "--raw", "reader").stdout.splitlines() if "Read-only" not in x
    ) == ["of-image"] * 3 + ["one"] * 3)
    assert says(lab, "empty") == "nothing\n"
    assert names(lab, "label=a=b") == {"bare"}
    remove(lab, "reader", "fresh")
    remove(lab, "empty", "bare")


def test_volume_options_apply_to_every_mount(lab):
    lab.docker("volume", "create", "-o", "type=tmpfs", "-o", "device=tmpfs", "-o", "o=size=1m,noexec", "fast")
    serve(lab, "quick", "grep ' /data ' /proc/mounts", "source=fast,target=/data")
    assert "tmpfs /data tmpfs rw,noexec,relatime,size=1024k" in says(lab, "quick")
    assert len(lab.docker("ps", "-q", "--filter", "volume=fast").stdout.split()) == 1
    r = lab.docker("volume", "create", "-o", "size=1g", "small", check=False)
    assert r.returncode == 1 and "quota" in r.stderr
    remove(lab, "quick", "fast")


def overlay_volume(lab, name, directory):
    """Creates a volume with a type, and returns the directory that gets its files."""
    for part in "lower", "upper", "work":
        (directory / name / part).mkdir(parents=True)
    options = ",".join(f"{part}dir={directory / name / part}" for part in ("lower", "upper", "work"))
    lab.docker("volume", "create", "-o", "type=overlay", "-o", "device=overlay", "-o", "o=" + options, name)
    return directory / name / "upper"


def test_cp_reaches_the_volumes_with_a_type_of_a_stopped_container(lab, tmp_path):
    first, second = overlay_volume(lab, "first", tmp_path), overlay_volume(lab, "second", tmp_path)
    overlay_volume(lab, "third", tmp_path)
    lab.docker("run", "--name", "stopped", "-v", "first:/a", "-v", "second:/b", "-v", "third:/c:ro", "files:1",
               "sh", "-c", "echo written >/a/old; cat /a/new /b/new; true")
    assert "written" in lab.docker("cp", "stopped:/a/old", "-").stdout
    assert "read-only" in lab.docker("cp", __file__, "stopped:/c/new", check=False).stderr
    for part in "a", "b":
        (tmp_path / "tree" / part).mkdir(parents=True)
        (tmp_path / "tree" / part / "new").write_text(part)
    lab.docker("cp", f"{tmp_path}/tree/.", "stopped:/")
    assert [(first / "new").read_text(), (second / "new").read_text()] == ["a", "b"]
    assert lab.docker("start", "-a", "stopped").stdout == "ab"
    lab.docker("rm", "stopped")
    lab.docker("volume", "rm", "first", "second", "third")


def test_volume_with_a_type_hides_no_path_of_the_node_during_cp(lab, tmp_path):
    overlay_volume(lab, "outer", tmp_path)
    (tmp_path / "inner").mkdir()
    (tmp_path / "link").symlink_to("../" * len(tmp_path.parts) + str(tmp_path / "inner"))
    lab.docker("run", "--name", "nested", "-v", "outer:/v", "-v", f"{tmp_path}/link:/v/inner", "files:1", "ls")
    lab.docker("cp", __file__, "nested:/v/inner/new")
    assert (tmp_path / "inner/new").exists()
    lab.docker("rm", "nested")
    lab.docker("volume", "rm", "outer")


def test_cp_reaches_the_subpath_of_a_volume_with_a_type_in_a_user_namespace(lab, tmp_path):
    files = overlay_volume(lab, "parts", tmp_path)
    (files / "part").mkdir()
    (files / "part").chmod(0o777)
    mount = {"Type": "volume", "Source": "parts", "Target": "/v", "VolumeOptions": {"Subpath": "part"}}
    box = lab.api("POST", "/v1.51/containers/create", {
        "Image": "files:1", "Cmd": ["ls", "/v"], "Labels": {"swarm.userns": "remap"},
        "HostConfig": {"Mounts": [mount]}})["Id"]
    assert lab.docker("start", "-a", box).stdout == ""
    lab.docker("cp", __file__, box + ":/v/new")
    assert (files / "part/new").exists()
    assert lab.docker("start", "-a", box).stdout == "new\n"
    lab.docker("rm", box)
    lab.docker("volume", "rm", "parts")


def test_cp_follows_symbolic_links_to_the_volumes_with_a_type_of_a_stopped_container(lab, tmp_path):
    """The links are in the path of the copy, or in the target of the mount. Others need no volume."""
    lab.docker("run", "--name", "linking", "files:1", "sh", "-c", "mkdir /real; ln -s a /to-a; ln -s /real /to-real")
    lab.docker("commit", "linking", "linked:1")
    first, second = overlay_volume(lab, "in-path", tmp_path), overlay_volume(lab, "in-target", tmp_path)
    lab.docker("run", "--name", "linked", "-v", "in-path:/a", "-v", "in-target:/to-real/b", "linked:1",
               "sh", "-c", "mkdir /a/sub /other; echo written >/a/sub/old; ln -s a/sub /to-sub; ln -s other /to-other; "
               "ln -s sub /a/latest; ln -s /a/latest /other/current")
    for path in "/to-a/sub/old", "/to-a/.", "/to-sub/old":
        assert "written" in lab.docker("cp", f"linked:{path}", "-").stdout
    lab.docker("cp", __file__, "linked:/to-sub/new")
    lab.docker("cp", __file__, "linked:/to-a/new")
    lab.docker("cp", __file__, "linked:/real/b/new")
    assert (first / "new").exists() and (first / "sub/new").exists() and (second / "new").exists()
    lab.docker("cp", __file__, "linked:/other/current")  # two links in a row
    assert (first / "latest").is_symlink() and (first / "sub/test_volumes.py").exists()
    (tmp_path / "in-path/lower").rmdir()
    assert "mount overlay volume" in lab.docker("cp", __file__, "linked:/other/current", check=False).stderr
    lab.docker("cp", __file__, "linked:/to-other/new")
    assert "a/sub" in lab.docker("cp", "linked:/to-sub", "-").stdout  # only the link
    assert "mount overlay volume" in lab.docker("cp", __file__, "linked:/to-a/newer", check=False).stderr
    lab.docker("rm", "linking", "linked")
    lab.docker("rmi", "linked:1")
    lab.docker("volume", "rm", "in-path", "in-target")


def test_cp_fails_only_for_the_path_of_a_volume_that_cannot_be_mounted(lab, tmp_path):
    overlay_volume(lab, "broken", tmp_path)
    lab.docker("run", "--name", "broken", "-v", "broken:/v", "files:1", "ls")
    (tmp_path / "broken/lower").rmdir()
    assert "mount overlay volume" in lab.docker("cp", __file__, "broken:/v/new", check=False).stderr
    assert "one" in lab.docker("cp", "broken:/data/of-image", "-").stdout
    lab.docker("export", "broken", "-o", str(tmp_path / "all.tar"))
    lab.docker("rm", "broken")
    lab.docker("volume", "rm", "broken")


def test_cp_fails_if_it_would_miss_a_volume(lab, tmp_path):
    def assert_refused(box):
        for ends in ((__file__, f"{box}:/data/new"), (str(tmp_path / "data"), f"{box}:/"), (f"{box}:/data", "-"),
                     (f"{tmp_path}/linked/.", f"{box}:/")):
            r = lab.docker("cp", *ends, check=False)
            assert r.returncode == 1 and "not available while the container is not running" in r.stderr, ends
        lab.docker("cp", __file__, f"{box}:/beside")

    (tmp_path / "data").mkdir()
    (tmp_path / "data/new").touch()
    (tmp_path / "linked/data").mkdir(parents=True)
    (tmp_path / "linked/a").touch()
    os.link(tmp_path / "linked/a", tmp_path / "linked/data/hard-link")
    overlay_volume(lab, "typed", tmp_path)
    for name in "typed", "removed":
        box = serve(lab, name, "true", f"source={name},target=/data")[0]["Status"]["ContainerStatus"]["ContainerID"]
        lab.api("POST", f"/containers/{box}/stop?t=0")
        if name == "removed":
            lab.api("DELETE", "/volumes/removed")
        assert_refused(box)
        assert "not available" in lab.docker("cp", f"{box}:/", "-", check=False).stderr
        remove(lab, name, name)
    lab.docker("volume", "create", "-o", "type=tmpfs", "-o", "device=tmpfs", "memory")
    lab.docker("run", "--name", "in-memory", "-v", "memory:/data", "files:1", "ls")
    assert_refused("in-memory")
    # The tmpfs of this sandbox keeps the node from mounting the subpath afterwards.
    box = lab.api("POST", "/v1.51/containers/create", {"Image": "files:1", "HostConfig": {"Mounts": [
        {"Type": "volume", "Source": "memory", "Target": "/memory"},
        {"Type": "volume", "Source": "whole", "Target": "/data", "VolumeOptions": {"Subpath": "part"}}]}})["Id"]
    assert_refused(box)
    lab.docker("rm", "in-memory", box)
    lab.docker("volume", "rm", "memory", "whole")


def test_mount_error_masks_the_password(lab):
    lab.docker("volume", "create", "-o", "type=tmpfs", "-o", "device=tmpfs", "-o", "o=size=1m,password=sesame", "odd")
    said = lab.docker("run", "--name", "odd", "-v", "odd:/d", "files:1", "ls", check=False).stderr
    assert "size=1m,password=********" in said
    lab.docker("rm", "odd", check=False)
    lab.docker("volume", "rm", "odd")


@needs_docker_28
def test_volumes_survive_a_restart_and_prune_honours_filters(lab):
    anonymous = lab.docker("volume", "create").stdout.strip()
    assert len(anonymous) == 64
    for name, label in (("one", "a=b"), ("two", "a=c"), ("used", "a=b")):
        lab.docker("volume", "create", "--label", label, name)
    serve(lab, "user", "echo ready", "source=used,target=/data")
    lab.run("kill", 1, "swarmd")
    lab.run("start", 1)
    wait_for("the same volumes", lambda: names(lab) == {anonymous, "one", "two", "used"})
    out = lab.docker("volume", "prune", "-f").stdout
    assert out.splitlines()[:2] == ["Deleted Volumes:", anonymous] and "Total reclaimed space: 0B" in out
    out = lab.docker("volume", "prune", "-af", "--filter", "label=a=b").stdout
    assert out.splitlines()[:3] == ["Deleted Volumes:", "one", ""]
    lab.docker("volume", "prune", "-af")
    assert names(lab) == {"used"}
    remove(lab, "user", "used")


@pytest.mark.parametrize("when", ("before the start", "after it"))
def test_anonymous_volume_is_kept_when_its_container_is_recreated(lab, when):
    """Like docker compose: the new container mounts the volume by its inspected name, then the old one is removed."""
    lab.docker("run", "-d", "--name", "old", "-v", "/data", "files:1", "sleep", "1000")
    lab.docker("exec", "old", "touch", "/data/mine")
    name = lab.docker("inspect", "-f", "{{(index .Mounts 0).Name}}", "old").stdout.strip()
    assert name in names(lab) and lab.docker("volume", "inspect", "-f", "{{.Name}}", name).stdout.strip() == name
    assert "volume is in use" in lab.docker("volume", "rm", name, check=False).stderr
    lab.docker("create", "--name", "new", "-v", name + ":/data", "files:1", "ls", "/data")
    if when == "before the start":
        lab.docker("rm", "-f", "old")
    for _ in range(2):
        assert sorted(lab.docker("start", "-a", "new").stdout.split()) == ["mine", "of-image"]
        lab.docker("rm", "-f", "old", check=False)
    assert name in names(lab)
    lab.docker("rm", "-v", "new")
    assert name not in names(lab)


@pytest.mark.parametrize("removal", ("rm db", "rm -f db", "container prune -f"))
def test_anonymous_volume_outlives_its_container_until_pruned(lab, removal):
    lab.docker("run", "-d", "--name", "db", "-v", "/data", "files:1", "sleep", "1000")
    lab.docker("exec", "db", "touch", "/data/mine")
    name = lab.docker("inspect", "-f", "{{(index .Mounts 0).Name}}", "db").stdout.strip()
    if removal != "rm -f db":
        lab.docker("stop", "-t", "0", "db")
    lab.docker(*removal.split())
    assert names(lab, "dangling=true") == {name}
    found = lab.docker("run", "--rm", "-v", name + ":/d", "-v", "/own", "files:1", "ls", "/d")
    assert found.stdout == "mine\nof-image\n"
    wait_for("--rm takes its own with it", lambda: names(lab) == names(lab, "dangling=true") == {name})
    assert name in lab.docker("volume", "prune", "-f").stdout
    assert names(lab) == set()
