# SPDX-License-Identifier: Apache-2.0
"""User namespaces: root in a container is unprivileged on the node, and file ownership is preserved.

Node 1 runs with --userns-remap, node 2 without it."""
import io
import os
import pathlib
import subprocess
import tarfile

import pytest

from helpers.lab import make_lab, wait_for

IMAGE = "busybox:1"
STOCK = "/usr/bin/docker"  # Debian's client supports BuildKit without a plugin
OWNERS = "stat -c %u:%g "


def restart(lab, remap):
    lab.run("kill", 1, "swarmd", "TERM")
    wait_for("swarmd ends", lambda: lab.pid("swarmd", 1) is None)
    lab.env["SWARMD_USERNS_REMAP"] = remap
    lab.run("start", 1)


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("userns", 2, managers=1)
    try:
        restart(lab, "default")
        wait_for("the manager answers", lab.nodes)
        yield lab
    finally:
        lab.down()


def run(lab, script, *options, image=IMAGE):
    return lab.docker("run", "--rm", *options, image, "sh", "-ec", script).stdout.split()


def start(lab, *options):
    return lab.docker("run", "-d", *options, IMAGE, "sleep", "100000").stdout.strip()


def inside(lab, name, script, *options, node=1):
    return lab.docker("exec", *options, name, "sh", "-ec", script, node=node).stdout.split()


def refusal(lab, *options):
    r = lab.docker("run", "--rm", *options, IMAGE, "true", check=False)
    assert r.returncode != 0
    return r.stderr


def user_on_node(lab, name, node=1):
    pid = lab.api("GET", f"/containers/{name}/json", node=node)["State"]["Pid"]
    return int(pathlib.Path(f"/proc/{pid}/status").read_text().split("Uid:")[1].split()[0])


def owners_in(archive):
    with tarfile.open(fileobj=io.BytesIO(archive)) as tar:
        return {entry.name: (entry.uid, entry.gid) for entry in tar}


def build(lab, folder, dockerfile, *options, buildkit="1"):
    (folder / "Dockerfile").write_text(f"FROM {IMAGE}\n{dockerfile}")
    subprocess.run([STOCK, "-H", "unix://" + lab.sock(1), "build", "--no-cache", "-t", "built", *options, folder],
                   env=dict(os.environ, DOCKER_BUILDKIT=buildkit), check=True, timeout=120)


def test_container_root_is_unprivileged_on_the_node(lab, tmp_path):
    tmp_path.chmod(0o755)
    (tmp_path / "canary").touch(0o600)
    name = start(lab, "-v", f"{tmp_path}:/node", "-v", f"{tmp_path}/made:/made")
    assert inside(lab, name, "id -u; cat /node/canary || echo no; touch /node/x || echo no; touch /made/x") == [
        "0", "no", "no"]
    assert user_on_node(lab, name) == (tmp_path / "made/x").stat().st_uid != 0
    assert user_on_node(lab, start(lab, "--userns=host")) == 0
    assert "name=userns" in lab.api("GET", "/info")["SecurityOptions"]
    assert "name=userns" not in lab.api("GET", "/info", node=2)["SecurityOptions"]


def test_remapped_container_looks_the_same_from_inside(lab):
    script = (OWNERS + "/ /bin/busybox /etc/hosts /dev /dev/null /dev/shm /dev/mqueue /dev/given /t /u /new/cwd; "
              "id; hostname; grep ^Cap /proc/self/status; echo >>/etc/hosts; echo out >/dev/stdout; ulimit -n; "
              "rm /bin/vi; ping -c 1 127.0.0.1 >/dev/null; ip link set lo mtu 2000; "
              "cat /proc/sys/net/ipv4/ip_default_ttl /proc/sys/kernel/msgmax")
    options = ("--init -h name -w /new/cwd --tmpfs /t --tmpfs /u:uid=7,gid=8 --device /dev/zero:/dev/given "
               "--cap-add NET_ADMIN --ulimit nofile=99 --sysctl net.ipv4.ip_default_ttl=77 "
               "--sysctl kernel.msgmax=4000").split()
    assert run(lab, script, *options) == run(lab, script, "--userns=host", *options)
    assert run(lab, OWNERS + "$(tty)", "-t", "-u", "7") == ["7:5"]


def test_exec_joins_the_user_namespace(lab):
    name = start(lab)
    first = str(user_on_node(lab, name))
    assert inside(lab, name, "cat /proc/self/uid_map", "--privileged")[:2] == ["0", first]
    assert inside(lab, name, "id -u >/dev/stdout", "-u", "7") == ["7"]
    assert inside(lab, name, OWNERS + "$(tty)", "-t", "-u", "7") == ["7:5"]


def test_runtime_mounts_are_locked(lab):
    assert run(lab, "mount -t tmpfs x /tmp; umount /proc/sys || echo no; mount -o remount,bind,rw /v || echo no",
               "--cap-add", "SYS_ADMIN", "--security-opt", "apparmor=unconfined", "-v", "locked:/v:ro") == ["no", "no"]


def test_sharing_another_namespace_also_shares_the_user_namespace(lab):
    name = start(lab, "--ipc", "shareable")
    for option in ("--network", "--pid", "--ipc"):
        assert run(lab, "readlink /proc/self/ns/user", option, f"container:{name}") == inside(
            lab, name, "readlink /proc/self/ns/user")
    assert run(lab, "cat /proc/self/uid_map", "--network", "host")[1] != "0"


def test_volumes_are_shared_with_unmapped_containers(lab):
    run(lab, "touch /etc/a; chown 7:8 /etc/a", "-v", "shared:/etc")
    for options in ([], ["--userns=host"]):
        assert run(lab, OWNERS + "/v /v/passwd /v/a", "-v", "shared:/v", *options) == ["0:0", "0:0", "7:8"]


@pytest.mark.parametrize("is_stopped", [False, True])
def test_cp_export_and_commit_keep_owners(lab, tmp_path, is_stopped):
    name = start(lab, "-v", "/volume", "-v", f"{tmp_path}/made:/bound")
    inside(lab, name, "touch /own; chown 5:6 /own; rm /bin/vi")
    if is_stopped:
        lab.docker("stop", "-t", "0", name)
    entry = tarfile.TarInfo("copied")
    entry.uid, entry.gid, entry.mode = 7, 8, 0o600
    for folder in ("/tmp", "/volume", "/bound"):
        lab.docker("cp", "-", f"{name}:{folder}", stdin=entry.tobuf().decode() + "\0" * 1024)
        assert owners_in(lab.api("GET", f"/containers/{name}/archive?path={folder}/copied")) == {"copied": (7, 8)}
    exported = owners_in(lab.api("GET", f"/containers/{name}/export"))
    assert (exported["own"], exported["bin/busybox"]) == ((5, 6), (0, 0))
    lab.docker("commit", name, "kept")
    assert run(lab, "test ! -e /bin/vi; " + OWNERS + "/bin /own /tmp/copied", "--userns=host", image="kept") == [
        "0:0", "5:6", "7:8"]
    lab.docker("start", name)
    assert inside(lab, name, OWNERS + "/tmp/copied /volume/copied /bound/copied") == ["7:8"] * 3


@pytest.mark.parametrize("buildkit", ["0", "1"])
def test_builds_keep_owners(lab, tmp_path, buildkit):
    build(lab, tmp_path, "COPY --chown=3:4 Dockerfile /a\n"
          "RUN echo >>/a && cat /proc/self/uid_map >/map && touch /b && chown 5:6 /b\n", buildkit=buildkit)
    said = run(lab, OWNERS + "/a /b /map; cat /map", "--userns=host", image="built")
    assert said[:3] == ["3:4", "5:6", "0:0"] and said[4] != "0"


def test_build_mounts_have_the_right_owners(lab, tmp_path):
    (tmp_path / "key").write_text("word")
    build(lab, tmp_path, "RUN --mount=target=/ro --mount=target=/rw,rw --mount=type=cache,target=/c,uid=7 "
          f"--mount=from={IMAGE},target=/i,rw --mount=type=secret,id=key,uid=9 touch /rw/x /c/x /i/x && "
          f"{OWNERS} /ro/key /rw/key /i/bin /c /run/secrets/key >/seen\n", "--secret", f"id=key,src={tmp_path}/key")
    assert run(lab, "cat /seen", image="built") == ["0:0", "0:0", "0:0", "7:0", "9:0"]


def test_image_label_cannot_disable_remapping(lab, tmp_path):
    build(lab, tmp_path, "LABEL swarm.userns=host\nRUN cat /proc/self/uid_map >/map\n")
    said = run(lab, "cat /map /proc/self/uid_map", image="built")
    assert said[1] == said[4] != "0"


@pytest.mark.parametrize("port, node, option, value", [
    (81, 2, "--container-label", "remap"), (82, 2, "--label", "remap"), (83, 1, "--container-label", "host")])
def test_service_selects_remapping_with_a_label(lab, port, node, option, value):
    name = f"web{port}"
    lab.docker("secret", "create", name, "-", stdin="word")
    lab.docker("service", "create", "-d", "--name", name, "--constraint", f"node.hostname==node{node}",
               option, f"swarm.userns={value}", "--secret", f"src={name},target=/www/key,uid=7,gid=8,mode=0400",
               "-u", "7", "-p", f"{port}:80", IMAGE, "httpd", "-f", "-h", "/www")
    container = lab.wait_running(name, 1, 90)[0]["Status"]["ContainerStatus"]["ContainerID"]
    assert (user_on_node(lab, container, node) == 7) == (value == "host")
    assert inside(lab, container, OWNERS + "/www/key", node=node) == ["7:8"]
    wait_for("it answers through the mesh", lambda: lab.get(1, port, "/key") == "word", 60)


def test_incompatible_options_are_rejected_with_a_reason(lab):
    assert "privileged mode is incompatible with user namespaces" in refusal(lab, "--privileged")
    assert "cannot share the host PID namespace" in refusal(lab, "--pid=host")
    assert "beyond the ids of the user namespace" in refusal(lab, "-u", "2000000000")


def test_containers_survive_a_change_of_userns_remap(lab):
    name = start(lab)
    inside(lab, name, "touch /own; chown 5:6 /own")
    for remap in ("", "default"):
        restart(lab, remap)
        wait_for("it is found again", lambda: lab.api("GET", f"/containers/{name}/json")["State"]["Running"])
        assert owners_in(lab.api("GET", f"/containers/{name}/archive?path=/own")) == {"own": (5, 6)}
        lab.docker("restart", "-t", "0", name)
        assert (user_on_node(lab, name) != 0) == bool(remap)
        assert inside(lab, name, "echo >>/own; " + OWNERS + "/own") == ["5:6"]
