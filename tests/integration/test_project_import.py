# SPDX-License-Identifier: Apache-2.0
"""swarm deploy --import."""
import contextlib
import io
import json
import os
import pathlib
import re
import shlex
import shutil
import socket
import socketserver
import stat
import subprocess
import tarfile
import threading

import pytest

from helpers import volume_archives
from helpers.cli import BIN, SWARM, swarm
from helpers.lab import ApiError, Lab, wait_for
from helpers.project_folder import commit, write
from helpers.small_disk import SMALL_DISK
from helpers.sshd import Servers
from helpers.task_files import inside
from helpers.terminal import Terminal

LARGE = 16 << 20  # more than the buffers of a socket


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    lab = Lab("projimp")
    lab.policy = tmp_path_factory.mktemp("policy") / "policy.conf"
    lab.env["SWARMD_POLICY"] = str(lab.policy)
    try:
        lab.up(3, managers=1)
        lab.images("busybox")
        yield lab
    finally:
        lab.down()


@pytest.fixture(autouse=True)
def remove_stacks(lab):
    yield
    for stack in lab.api("GET", "/stacks"):
        swarm(lab, "stack", "rm", "--volumes", "--force", stack["Name"], check=False)


def service(*volumes, on=None, resources=None, **more):
    return {"image": "busybox:1", "command": "sleep 1000", "stop_grace_period": "0s", "volumes": volumes, **more,
            "deploy": {"update_config": {"monitor": "1ms"}, "rollback_config": {"monitor": "1ms"},
                       "resources": resources or {},
                       "placement": {"constraints": [f"node.hostname{on}"] if on else []}}}


def compose(volumes=None, **services):
    return {"compose.yaml": json.dumps({"services": services, "volumes": volumes or {}})}


def archive(files):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w:gz") as tar:
        for name, text in files.items():
            entry = tarfile.TarInfo(name)
            entry.size, entry.uid = len(text), 70
            tar.addfile(entry, io.BytesIO(text.encode()))
    return out.getvalue()


def seen(lab, name, path):
    (task,) = lab.running(name)
    return pathlib.Path(inside(task, path))


def node_of(lab, name):
    (task,) = lab.running(name)
    return lab.number_of(task["NodeID"])


def copies(lab, stack):
    return [(node, v["Name"]) for node in (1, 2, 3) for v in lab.api("GET", "/volumes", node=node)["Volumes"]
            if re.match(stack + "[._]", v["Name"])]


def assert_nothing_is_left(lab, stack):
    assert not copies(lab, stack)
    assert not [s for s in lab.api("GET", "/services") if s["Spec"]["Name"].startswith(stack + "_")]


def describe(top):
    """Everything that an import keeps."""
    def one(path):
        st = path.lstat()
        content = os.readlink(path) if path.is_symlink() else path.read_bytes() if path.is_file() else None
        return (st.st_mode, st.st_uid, st.st_gid, st.st_mtime_ns, stat.S_ISDIR(st.st_mode) or st.st_nlink, content)
    return {str(p.relative_to(top)): one(p) for p in [top, *(top.rglob("*") if top.is_dir() else ())]}


def interrupted(lab, folder, volume, action, *args):
    """Runs the client through a relay, which calls action(client) after 1 MiB of the import of this volume."""
    class Relay(socketserver.BaseRequestHandler):
        def handle(self):
            def answer():
                with contextlib.suppress(OSError):
                    while data := server.recv(65536):
                        self.request.sendall(data)

            with socket.socket(socket.AF_UNIX) as server, contextlib.suppress(OSError):
                server.connect(lab.sock(1))
                threading.Thread(target=answer, daemon=True).start()
                left = None
                while data := self.request.recv(65536):
                    if f"/volumes/{volume}/import".encode() in data:
                        left = 1 << 20
                    if left is not None and (left := left - len(data)) < 0:
                        left = None
                        action(client)
                    server.sendall(data)
                server.shutdown(socket.SHUT_RDWR)

    path = f"{lab.sock(1)}.relay"
    with socketserver.ThreadingUnixStreamServer(path, Relay) as relay:
        threading.Thread(target=relay.serve_forever, daemon=True).start()
        client = subprocess.Popen([SWARM, "-H", "unix://" + path, *args], cwd=folder, text=True,
                                  stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
        try:
            errors = client.communicate(timeout=120)[1]
        finally:
            client.kill()
            relay.shutdown()
            os.unlink(path)
    return client.returncode, errors


def test_folder_keeps_owners_modes_links_and_times_through_later_deploys_and_a_rollback(lab, tmp_path):
    data = tmp_path / "data"
    write(tmp_path, compose(db=service("./data:/data", on="==node2")))
    write(data, {"rows": "1", "sub/tool": "2", "empty": "", "ä\n" + "x" * 200: "3", ".git/HEAD": "4"})
    (data / os.fsdecode(b"\xff")).mkdir()
    os.link(data / "rows", data / "sub/hard")
    os.symlink("../nowhere", data / "sub/soft")
    os.mkfifo(data / "fifo")
    for number, path in enumerate([data, *data.rglob("*")]):
        os.lchown(path, 70 + number, 3_000_000)
        os.utime(path, ns=(0, 1_500_000_000_123_456_789 + number), follow_symlinks=False)
    os.utime(data / "empty", (0, -86400))
    (data / "sub/tool").chmod(0o4751)
    data.chmod(0o2700)
    original = describe(data)

    assert "--import ./data" in swarm(lab, "deploy", "shop", cwd=tmp_path, fails=True).stderr
    plan = swarm(lab, "deploy", "--dry-run", "--import", "./data", "shop", cwd=tmp_path).stdout
    assert "./data: to be imported into volume shop.data on node2\n" in plan
    assert_nothing_is_left(lab, "shop")
    assert "./data: imported 5B\n" in swarm(lab, "deploy", "--import", "./data", "shop", cwd=tmp_path).stdout
    assert describe(seen(lab, "shop_db", "/data")) == original

    first = lab.running("shop_db")[0]["ID"]
    write(data, {"rows": "laptop", "new": "laptop"})
    assert "No changes." in swarm(lab, "deploy", "shop", cwd=tmp_path).stdout
    assert lab.running("shop_db")[0]["ID"] == first
    write(tmp_path, compose(db=service("./data:/data", on="==node2", environment=["V=2"])))
    swarm(lab, "deploy", "shop", cwd=tmp_path)
    assert describe(seen(lab, "shop_db", "/data")) == original

    seen(lab, "shop_db", "/data/rows").write_text("cluster")
    written = describe(seen(lab, "shop_db", "/data"))
    swarm(lab, "rollback", "shop")
    assert describe(seen(lab, "shop_db", "/data")) == written
    assert "volume shop.data has data on node2" in swarm(lab, "deploy", "--import", "./data", "shop", cwd=tmp_path,
                                                         fails=True).stderr
    swarm(lab, "deploy", "shop", cwd=tmp_path)
    assert describe(seen(lab, "shop_db", "/data")) == written


def test_folder_keeps_holes_acls_and_extended_attributes(lab, tmp_path):
    write(tmp_path, compose(db=service("./data:/data")))
    (tmp_path / "data").mkdir()
    volume_archives.fill(tmp_path / "data")
    with open(tmp_path / "data/disk.img", "wb") as image:
        os.pwrite(image.fileno(), b"end", 1 << 40)
    swarm(lab, "deploy", "--import", "./data", "exact", cwd=tmp_path)
    for top in tmp_path / "data", seen(lab, "exact_db", "/data"):
        with open(top / "disk.img", "rb") as image:
            assert os.pread(image.fileno(), 9, (1 << 40) - 1) == b"\0end"
            assert os.fstat(image.fileno()).st_blocks < 100
        before = top.stat()
        (top / "disk.img").unlink()
        os.utime(top, ns=(before.st_atime_ns, before.st_mtime_ns))
    assert volume_archives.snapshot(seen(lab, "exact_db", "/data")) == volume_archives.snapshot(tmp_path / "data")


@contextlib.contextmanager
def over_ssh(lab, project):
    """Yields a function that runs a command of a client that logs in to node 1. Node 2 has an SSH server too."""
    with contextlib.ExitStack() as stack:
        servers = Servers(stack, f"SetEnv PATH={BIN}:/usr/bin:/bin\n")
        for node in 1, 2:
            servers.start(holder(lab, node), lab.sock(node))
            sockets = pathlib.Path(f"/proc/{holder(lab, node)}/net/tcp")
            wait_for("sshd", lambda: " 00000000:0016 " in sockets.read_text())
        ssh = shlex.join([shutil.which("ssh"), "-F", "none", "-o", "ControlMaster=auto", *servers.client_options])
        write(project, {"bin/ssh": f'#!/bin/sh\nexec {ssh} "$@"\n'})
        (project / "bin/ssh").chmod(0o755)
        yield lambda *words: subprocess.run(
            ["nsenter", f"--net=/run/netns/swl-{lab.name}-client", SWARM, "-H",
             f"ssh://root@{lab.ip(1)}/run/swarm/swarm.sock", *words],
            cwd=project, env={"PATH": f"{project}/bin:/usr/bin:/bin", "HOME": str(project / "bin")},
            stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, check=True, timeout=120)


def holder(lab, node):
    return int(pathlib.Path(f"/run/swarm-lab/{lab.name}/{node}/holder").read_text())


def received_bytes(lab, node):
    return sum(int(line.split()[1]) for line in pathlib.Path(f"/proc/{holder(lab, node)}/net/dev").open()
               if ":" in line)


@pytest.mark.parametrize("labeled, is_direct", [
    pytest.param(2, True, id="the worker"),
    pytest.param(1, False, id="another node"),
    pytest.param(3, False, id="a host without sshd", marks=pytest.mark.slow),
    pytest.param(None, False, id="no label", marks=pytest.mark.slow)])
def test_large_import_goes_straight_to_a_worker_if_its_label_leads_there(lab, tmp_path, labeled, is_direct):
    write(tmp_path, {**compose(db=service("./data:/data", on="==node2")), "data/rows": os.urandom(3 * LARGE)})
    swarm(lab, "node", "update", "--label-add", f"swarm.ssh={f'root@{lab.ip(labeled)}' if labeled else ''}", "node2")
    before = received_bytes(lab, 1)
    with over_ssh(lab, tmp_path) as client:
        assert "ssh" not in client("deploy", "--import=./data", "large").stderr
    assert (received_bytes(lab, 1) - before < LARGE) == is_direct
    assert describe(seen(lab, "large_db", "/data")) == describe(tmp_path / "data")


def test_large_import_is_refused_before_it_is_sent_if_the_workers_policy_refuses_transfers(lab, tmp_path):
    write(tmp_path, {**compose(db=service("./data:/data", on="==node2")), "data/rows": bytes(3 * LARGE)})
    swarm(lab, "node", "update", "--label-add", f"swarm.ssh=root@{lab.ip(2)}", "node2")
    lab.policy.write_text("exec = true\n")
    try:
        with over_ssh(lab, tmp_path) as client, pytest.raises(subprocess.CalledProcessError) as refusal:
            client("deploy", "--import=./data", "guarded")
    finally:
        lab.policy.unlink()
    assert 'has no "volume-transfer = true"' in refusal.value.stderr
    assert "guarded" not in str(lab.api("GET", "/volumes", node=2))


@pytest.mark.slow
def test_import_over_ssh_reaches_the_node_of_the_login_and_another_one(lab, tmp_path):
    write(tmp_path, {**compose(near=service("./a:/a", on="==node1"), far=service("./b:/b", on="==node2")),
                     "a/large": os.urandom(LARGE), "b/large": os.urandom(LARGE)})
    with over_ssh(lab, tmp_path) as client:
        client("deploy", "--import=./a", "--import=./b", "ssh")
    assert describe(seen(lab, "ssh_near", "/a")) == describe(tmp_path / "a")
    assert describe(seen(lab, "ssh_far", "/b")) == describe(tmp_path / "b")
    with pytest.raises(ApiError, match="409.*for node other has reached node1"):
        lab.api("POST", "/volumes/ssh_c/import?node=other", {"any": "body"})


@pytest.mark.slow
def test_progress_is_one_line_on_a_terminal(lab, tmp_path, monkeypatch):
    write(tmp_path, {**compose(db=service("./data:/data")), "data/rows": bytes(2000)})
    monkeypatch.chdir(tmp_path)
    terminal = Terminal(lab, "deploy", "--import", "./data", "tty", program=SWARM)
    terminal.read_until(b"\n\x1b[1A\x1b[2K\r./data: sent 0B of 2kB")
    assert b"\n" not in terminal.read_until(b"\x1b[1A\x1b[2K\r./data: imported 2kB")
    assert terminal.end(60) == 0


@pytest.mark.slow
def test_mounted_file_is_not_sent_again_nor_removed_by_a_clone(lab, tmp_path):
    laptop, clone = tmp_path / "laptop", tmp_path / "clone"
    for folder in laptop, clone:
        commit(folder, compose(db=service("./app.db:/app.db")))
    write(laptop, {"app.db": b"rows\0", "app.db-wal": "more rows"})
    os.chown(laptop / "app.db", 70, 71)
    (laptop / "app.db").chmod(0o640)
    original = describe(laptop / "app.db")
    command = ("deploy", "--import", "app.db", "one")
    assert "app.db-wal has a part of its data" in swarm(lab, *command, cwd=laptop, fails=True).stderr
    (laptop / "app.db-wal").unlink()
    swarm(lab, *command, cwd=laptop)
    first = lab.running("one_db")[0]["ID"]
    write(laptop, {"app.db": "laptop"})
    for folder in laptop, clone:
        swarm(lab, "deploy", "one", cwd=folder)
        assert lab.running("one_db")[0]["ID"] == first
        assert describe(seen(lab, "one_db", "/app.db")) == original


@pytest.mark.slow
def test_data_inside_a_mount_gets_its_own_volume_and_the_code_is_still_deployed(lab, tmp_path):
    commit(tmp_path, {**compose(web=service(".:/app")), "code": "1", "media/logo": "tracked"})
    write(tmp_path, {"media/files/a": "a", "db.sqlite3": b"\0rows", "only/files/b": "b"})
    swarm(lab, "deploy", "--import=./media", "--import=./db.sqlite3", "--import=./only", "in", cwd=tmp_path)
    write(tmp_path, {"code": "2", "media/logo": "laptop"})
    swarm(lab, "deploy", "in", cwd=tmp_path)
    expected = {"code": "2", "media/logo": "tracked", "media/files/a": "a", "db.sqlite3": "\0rows", "only/files/b": "b"}
    assert {name: seen(lab, "in_web", "/app/" + name).read_text() for name in expected} == expected

    seen(lab, "in_web", "/app/cache").write_text("written")
    write(tmp_path, {"later/a": "a"})
    wait_for("the refusal", lambda: "it is in the volume of ., which has data" in swarm(
        lab, "deploy", "--dry-run", "--import=./later", "in", cwd=tmp_path, check=False).stderr, 90, 0.5)


@pytest.mark.slow
def test_project_directory_is_imported_without_its_variables_and_other_volumes(lab, tmp_path):
    commit(tmp_path, compose(web=service(".:/app"), db=service("./db:/db")))
    write(tmp_path, {".env": "PASSWORD=x", "world": "w", "db/rows": "r"})
    out = swarm(lab, "deploy", "--import=.", "--import=./db", "top", cwd=tmp_path).stdout
    assert sorted(re.findall(r"left out .*: (.*)", out)) == [".env", ".git", "db"]
    assert sorted(os.listdir(seen(lab, "top_web", "/app"))) == ["compose.yaml", "db", "world"]
    assert seen(lab, "top_web", "/app/db/rows").read_text() == seen(lab, "top_db", "/db/rows").read_text() == "r"


def test_declared_volumes_come_from_an_archive_a_pipe_and_a_directory(lab, tmp_path):
    declared = {"a": {"labels": {"owner": "ann"}}, "b": {"name": "named"}, "c": {"external": True, "name": "outer"}}
    commit(tmp_path, compose(declared, db=service("a:/a", "b:/b", "c:/c")))
    write(tmp_path, {"a.tgz": archive({"rows": "archive"}), "old/rows": "directory"})
    command = ("deploy", "--import", "a=a.tgz", "--import", "b=-", "--import", "c=old", "vol")
    piped = archive({"rows": "pipe"})
    assert b"--import b: " in swarm(lab, *command, cwd=tmp_path, stdin=piped[:len(piped) // 2], fails=True).stderr
    assert_nothing_is_left(lab, "vol")
    swarm(lab, *command, cwd=tmp_path, stdin=piped)
    assert [seen(lab, "vol_db", f"/{name}/rows").read_text() for name in "abc"] == ["archive", "pipe", "directory"]
    assert seen(lab, "vol_db", "/b/rows").stat().st_uid == 70
    assert lab.api("GET", "/volumes/vol_a", node=node_of(lab, "vol_db"))["Labels"]["owner"] == "ann"
    swarm(lab, "deploy", "vol", cwd=tmp_path)


@pytest.mark.slow
def test_archive_for_a_path_has_the_content_of_the_directory_or_is_an_export(lab, tmp_path):
    """The project's directory in a volume is named "files" too."""
    write(tmp_path, compose(db=service("./data:/data")))
    content = archive({"files/a": "1"})
    for stack in "first", "second":
        swarm(lab, "deploy", "--import", "./data=-", stack, cwd=tmp_path, stdin=content)
        assert list(describe(seen(lab, f"{stack}_db", "/data"))) == [".", "files", "files/a"]
        content = swarm(lab, "volume", "export", f"{stack}.data", stdin=b"").stdout


def test_volume_import_warns_of_an_archive_that_may_be_a_backup_or_the_content(lab, tmp_path):
    def warns(name, content):
        return b"files/files" in swarm(lab, "volume", "import", "--replace", f"node2/{name}", stdin=content).stderr

    write(tmp_path, compose(db=service("./data:/data")))
    assert not warns("ordinary", archive({"files/a": "1"}))
    assert not warns("third.data", archive({"files/a": "1", "b": "2"}))
    assert warns("third.data", archive({"files/files/a": "1"}))
    swarm(lab, "deploy", "third", cwd=tmp_path)
    assert list(describe(seen(lab, "third_db", "/data"))) == [".", "files", "files/a"]
    assert not warns("fourth.data", swarm(lab, "volume", "export", "third.data", stdin=b"").stdout)
    swarm(lab, "volume", "rm", "node2/ordinary", "node2/fourth.data")


def owners(top):
    return {(path.lstat().st_uid, path.lstat().st_gid) for path in [top, *top.rglob("*")]}


def test_files_of_the_projects_owner_go_to_the_containers_user(lab, tmp_path):
    """Docker Desktop lets every container write to the files of the user 501."""
    write(tmp_path, {"own/sub/rows": "1", "mixed/rows": "1", "mixed/other": "1", "root/rows": "1", **compose(
        app=service("./own:/own", "./mixed:/mixed", "./packed:/packed", user="472:5"), db=service("./root:/root"))})
    os.symlink("../mixed", tmp_path / "own/link")
    for path in tmp_path, *tmp_path.rglob("*"):
        os.lchown(path, 70, 20)
    os.chown(tmp_path / "mixed/other", 999, 20)
    said = swarm(lab, "deploy", "--import=./own", "--import=./mixed", "--import=./root", "--import=./packed=-", "mac",
                 cwd=tmp_path, stdin=archive({"rows": "1"})).stdout.decode()
    assert re.findall(r"(.*): all files belong to the project's owner \(UID 70\)", said) == [
        "./own", "./root", "./packed"]
    assert owners(seen(lab, "mac_app", "/own")) == owners(seen(lab, "mac_app", "/packed")) == {(472, 5)}
    assert describe(seen(lab, "mac_app", "/mixed")) == describe(tmp_path / "mixed")
    assert describe(seen(lab, "mac_db", "/root")) == describe(tmp_path / "root")
    assert os.listdir(seen(lab, "mac_app", "/packed")) == ["rows"]

    os.chown(seen(lab, "mac_app", "/own/sub/rows"), 70, 20)
    swarm(lab, "service", "update", "--force", "--wait", "mac_app")
    assert seen(lab, "mac_app", "/own/sub/rows").stat().st_uid == 70
    swarm(lab, "service", "update", "--user=33:33", "--wait", "mac_db")
    assert owners(seen(lab, "mac_db", "/root")) == {(33, 33)}


@pytest.mark.parametrize("mount, name, inner", [("db:/var/lib/db", "db", "var/lib/db"),
                                                ("./data:/var/lib/db", "./data", "data")])
def test_archive_with_only_the_mounts_directory_is_refused_with_both_ways_on(lab, tmp_path, mount, name, inner):
    write(tmp_path, {**compose({"db": {}}, db=service(mount)), "x.tgz": archive({f"{inner}/rows": "1",
                                                                                f"{inner}/{inner}/a": "2"})})
    command = ("deploy", "--import", f"{name}=x.tgz")
    said = swarm(lab, *command, "lead", cwd=tmp_path, fails=True).stderr
    assert_nothing_is_left(lab, "lead")
    content, itself = map(shlex.split, re.findall("add (--strip-components .*)", said))
    assert "in common" in swarm(lab, *command, f"--strip-components={name}=4", "lead", cwd=tmp_path, fails=True).stderr
    assert "no --import" in swarm(lab, *command, "--strip-components=x=1", "lead", cwd=tmp_path, fails=True).stderr
    swarm(lab, *command, *content, "lead", cwd=tmp_path)
    assert sorted(os.listdir(seen(lab, "lead_db", "/var/lib/db"))) == sorted(["rows", inner.split("/")[0]])
    assert seen(lab, "lead_db", f"/var/lib/db/{inner}/a").read_text() == "2"
    swarm(lab, *command, *itself, "kept", cwd=tmp_path)
    assert seen(lab, "kept_db", f"/var/lib/db/{inner}/rows").read_text() == "1"


def test_volume_import_refuses_such_an_archive_but_not_an_export(lab, tmp_path):
    def load(content, *options, **how):
        return swarm(lab, "volume", "import", "--replace", *options, "node2/again_db", stdin=content, **how).stderr

    idle = service("db:/var/lib/db")
    idle["deploy"]["replicas"] = 0
    write(tmp_path, compose({"db": {}}, db=idle))
    swarm(lab, "deploy", "again", cwd=tmp_path)
    for directory, count in ("db", 1), ("var/lib/docker/volumes/again_db/_data", 6):
        content = archive({f"{directory}/rows": "1"})
        assert f"add --strip-components {count}\n".encode() in load(content, fails=True)
        load(content, f"--strip-components={count}")
        assert os.listdir(volume_archives.directory(lab, "again_db", 2)) == ["rows"]
    load(archive({"other/rows": "1"}))
    load(archive({"db/rows": "1"}), "--strip-components=0")
    load(swarm(lab, "volume", "export", "node2/again_db", stdin=b"").stdout)
    assert os.listdir(volume_archives.directory(lab, "again_db", 2)) == ["db"]
    # Otherwise a later stack with a volume "db" is asked about this one.
    swarm(lab, "stack", "rm", "--detach=false", "again")
    swarm(lab, "volume", "rm", "--force", "node2/again_db")


def test_later_deploy_names_an_import_without_an_option_that_was_never_typed(lab, tmp_path):
    write(tmp_path, {**compose(db=service("./data:/data")), "data/rows": "1"})
    swarm(lab, "deploy", "--import=./data", "later", cwd=tmp_path)
    said = swarm(lab, "deploy", "--dry-run", "later", cwd=tmp_path).stdout
    assert "an earlier deploy imported or excluded it: data\n" in said and "--no-upload" not in said, said


@pytest.mark.slow
def test_invalid_options_are_refused_together(lab, tmp_path):
    declared = {"a": {}, "b": {}, "nfs": {"driver_opts": {"type": "tmpfs", "device": "tmpfs"}}}
    write(tmp_path, {**compose(declared, db=service("a:/a", "b:/b", "nfs:/n", "./gone:/g")), "x.tar": ""})
    expected = {"": "expected PATH", "a=": "expected PATH", "a": "needs a source", "c=x.tar": "mounts a declared",
                "./other": "no service mounts this path", "./gone": "o such file", "a=-": "", "a=x.tar": "same volume",
                "b=-": "reads standard input", "nfs=x.tar": "bad_nfs is not a local volume"}
    errors = swarm(lab, "deploy", *(f"--import={value}" for value in expected), "bad", cwd=tmp_path, fails=True).stderr
    assert not [text for text in expected.values() if text not in errors], errors
    assert_nothing_is_left(lab, "bad")
    with pytest.raises(ApiError, match="400.*labels must be"):
        lab.api("POST", "/volumes/bad_a/import?labels=%5B%5D", {"any": "body"})


@pytest.mark.slow
def test_volume_with_data_is_refused_until_it_is_removed(lab, tmp_path):
    write(tmp_path, {**compose(db=service("./data:/data")), "data/rows": "new"})
    command = ("deploy", "--import", "./data", "full")

    def refuse_and_remove():
        errors = swarm(lab, *command, cwd=tmp_path, fails=True).stderr
        assert "volume full.data has data on node3" in errors
        remedy = re.search("run: swarm (.*)", errors)[1].split()
        assert b"rows" in swarm(lab, "volume", "export", remedy[-1], stdin=b"").stdout
        wait_for("the removal", lambda: swarm(lab, *remedy, check=False).returncode == 0, every=0.3)

    swarm(lab, "volume", "import", "node3/full.data", stdin=archive({"rows": "by hand"}))
    refuse_and_remove()
    write(tmp_path, compose(db=service("./data:/data", on="==node3")))
    swarm(lab, *command, cwd=tmp_path)
    swarm(lab, "stack", "rm", "--detach=false", "full")
    refuse_and_remove()
    write(tmp_path, compose(db=service("./data:/data", on="==node2")))
    swarm(lab, *command, cwd=tmp_path)
    assert seen(lab, "full_db", "/data/rows").read_text() == "new"


@pytest.mark.slow
def test_unwritten_volume_of_a_running_stack_is_filled_once_its_service_is_removed(lab, tmp_path):
    commit(tmp_path, {**compose(db=service("./data:/data", on="==node2")), "data/conf": "tracked"})
    swarm(lab, "deploy", "late", cwd=tmp_path)
    write(tmp_path, {**compose(db=service("./data:/data", on="==node3")), "data/conf": "imported", "data/rows": "1"})
    command = ("deploy", "--import", "./data", "late")
    remedy = wait_for("the remedy", lambda: re.search("after: swarm (.*)", swarm(lab, *command, cwd=tmp_path,
                                                                                 fails=True).stderr), every=0.3)
    swarm(lab, *remedy[1].split())
    wait_for("the task's end", lambda: swarm(lab, *command, "--dry-run", cwd=tmp_path, check=False).returncode == 0,
             every=0.3)
    swarm(lab, *command, cwd=tmp_path)
    assert describe(seen(lab, "late_db", "/data")) == describe(tmp_path / "data")


@pytest.mark.slow
@pytest.mark.parametrize("change", ["rewritten", "added", "deleted", "truncated", "archive"])
def test_source_that_changes_is_refused(lab, tmp_path, change):
    def act(_):
        if change == "rewritten":  # after it was sent, with the same size and time
            before = (data / "a").stat()
            (data / "a").write_text("2")
            os.utime(data / "a", ns=(before.st_atime_ns, before.st_mtime_ns))
        elif change == "added":
            (data / "0").touch()
        elif change == "deleted":
            (data / "z").unlink()
        else:
            os.truncate(tmp_path / ("data.tar" if change == "archive" else "data/large"), LARGE // 2)

    data = tmp_path / "data"
    write(tmp_path, {**compose(db=service("./data:/data")), "data/a": "1", "data/large": bytes(LARGE), "data/z": "1"})
    subprocess.run(["tar", "-cf", "data.tar", "-C", "data", "."], cwd=tmp_path, check=True, timeout=30)
    option = "./data=data.tar" if change == "archive" else "./data"
    status, errors = interrupted(lab, tmp_path, f"{change}.data", act, "deploy", "--import", option, change)
    assert status == 1 and "changed while it was read\n  Stop the programs" in errors
    assert_nothing_is_left(lab, change)


@pytest.mark.slow
@pytest.mark.parametrize("stack,path,closed", [("file", "data", "data/sub/rows"), ("dir", "data", "data/sub"),
                                               ("top", "data", "data"), ("single", "data/sub/rows", "data/sub/rows")])
def test_unreadable_file_is_an_error_whose_remedy_works(lab, tmp_path, stack, path, closed):
    stack = "closed" + stack
    write(tmp_path, {**compose(db=service(f"./{path}:/{path}")), "data/sub/rows": "1"})
    os.chown(tmp_path / closed, 999, 999)
    (tmp_path / closed).chmod(0o700)
    client = f"setpriv --bounding-set=-all --inh-caps=-all {SWARM} -H unix://{lab.sock(1)} deploy"
    r = subprocess.run([*shlex.split(client), "--import", path, stack], cwd=tmp_path, capture_output=True, text=True,
                       timeout=60)
    assert r.returncode == 1 and f"{closed}: permission denied" in r.stderr.lower()
    assert_nothing_is_left(lab, stack)
    option, tar = re.search("pass (.*) instead, .*: sudo (.*)", r.stderr).groups()
    subprocess.run(f"{tar} {client} {option} {stack}", shell=True, cwd=tmp_path, check=True, timeout=60)
    assert seen(lab, f"{stack}_db", "/data/sub/rows").read_text() == "1"
    assert seen(lab, f"{stack}_db", "/" + closed).stat().st_uid == 999
    subprocess.run([*shlex.split(client), stack], cwd=tmp_path, check=True, timeout=60)


@pytest.mark.slow
def test_command_of_a_killed_client_can_be_repeated(lab, tmp_path):
    write(tmp_path, {**compose(db=service("./a:/a", "./b:/b")), "a/rows": "old", "b/large": os.urandom(LARGE)})
    command = ("deploy", "--import", "./a", "--import", "./b", "kill")
    assert interrupted(lab, tmp_path, "kill.b", lambda client: client.kill(), *command)[0] == -9
    assert [name for _, name in copies(lab, "kill")] == ["kill.a"]
    assert not lab.api("GET", "/services")
    write(tmp_path, {"a/rows": "new", "a/large": os.urandom(LARGE)})

    def rows():
        ((node, name),) = copies(lab, "kill")
        return (volume_archives.directory(lab, name, node) / "files/rows").read_text()

    assert interrupted(lab, tmp_path, "kill.a", lambda client: client.kill(), *command)[0] == -9
    assert rows() == "old"
    errors = interrupted(lab, tmp_path, "kill.b", lambda _: (tmp_path / "b/new").touch(), *command)[1]
    assert "kill.a keeps the new import" in errors and rows() == "new"
    assert "in place of an unused import" in swarm(lab, *command, cwd=tmp_path).stdout
    for name in "ab":
        assert describe(seen(lab, "kill_db", "/" + name)) == describe(tmp_path / name)


def change_volume(lab, name, how):
    if how == "container":
        swarm(lab, "run", "--rm", "--network=none", "-v", f"{name}:/v", "busybox:1", "sh", "-c", "echo other > /v/rows")
    else:
        swarm(lab, "volume", "import", "--replace", name, stdin=archive({"rows": "other"}))


@pytest.mark.slow
@pytest.mark.parametrize("how", ["container", "import"])
@pytest.mark.parametrize("end", ["killed", "failed", "finished"])
def test_import_that_somebody_has_changed_is_neither_removed_nor_deployed(lab, tmp_path, how, end):
    def act(client):
        change_volume(lab, f"{stack}_a", how)
        if end == "killed":
            client.kill()
        elif end == "failed":
            (tmp_path / "b/new").touch()

    stack = end + how
    write(tmp_path, {**compose({"a": {}}, db=service("a:/a", "./b:/b", on="==node1")), "old/rows": "1",
                     "b/large": bytes(LARGE)})
    command = ("deploy", "--import", "a=old", "--import", "./b", stack)
    status, errors = interrupted(lab, tmp_path, f"{stack}.b", act, *command)
    assert status != 0 and (end == "killed" or f"{stack}_a was not undone: another command" in errors)
    assert f"volume {stack}_a has data on node1" in swarm(lab, *command, cwd=tmp_path, fails=True).stderr
    assert not lab.api("GET", "/services")
    assert "other" in swarm(lab, "run", "--rm", "--network=none", "-v", f"{stack}_a:/v:ro", "busybox:1", "cat",
                            "/v/rows").stdout


@pytest.mark.slow
def test_earlier_import_that_is_mounted_during_the_transfer_is_not_replaced(lab, tmp_path):
    write(tmp_path, {**compose({"a": {}}, db=service("a:/a", "./b:/b", on="==node1")), "old/large": bytes(LARGE),
                     "b/large": bytes(LARGE)})
    command = ("deploy", "--import", "a=old", "--import", "./b", "used")
    interrupted(lab, tmp_path, "used.b", lambda client: client.kill(), *command)
    status, errors = interrupted(lab, tmp_path, "used_a", lambda _: change_volume(lab, "used_a", "container"), *command)
    assert status == 1 and "another command has replaced or mounted volume used_a" in errors
    assert "volume rm" not in errors
    assert (volume_archives.directory(lab, "used_a", 1) / "rows").read_text() == "other\n"


@pytest.mark.slow
def test_volume_that_is_removed_during_a_later_import_fails_the_deploy(lab, tmp_path):
    write(tmp_path, {**compose(db=service("./a:/a", "./b:/b", on="==node1")), "a/rows": "1", "b/large": bytes(LARGE)})
    status, errors = interrupted(lab, tmp_path, "gone.b", lambda _: lab.api("DELETE", "/volumes/gone.a"),
                                 "deploy", "--import", "./a", "--import", "./b", "gone")
    assert status == 1 and "volume gone.a, after its import" in errors
    assert_nothing_is_left(lab, "gone")


@pytest.mark.slow
def test_variables_stay_out_of_another_source_and_of_the_remedy(lab, tmp_path):
    commit(tmp_path / "new", compose(web=service(".:/app")))
    write(tmp_path / "old", {".env": "PASSWORD=x", "rows": "1"})
    os.chown(tmp_path / "old/rows", 999, 999)
    (tmp_path / "old/rows").chmod(0o600)
    client = f"setpriv --bounding-set=-all --inh-caps=-all {SWARM} -H unix://{lab.sock(1)} deploy"
    r = subprocess.run([*shlex.split(client), "--import=.=../old", "remedy"], cwd=tmp_path / "new", text=True,
                       capture_output=True, timeout=60)
    option, tar = re.search("pass (.*) instead, .*: sudo (.*)", r.stderr).groups()
    subprocess.run(f"{tar} {client} {option} remedy", shell=True, cwd=tmp_path / "new", check=True, timeout=60)
    swarm(lab, "deploy", "--import=.=../old", "other", cwd=tmp_path / "new")
    assert os.listdir(seen(lab, "remedy_web", "/app")) == os.listdir(seen(lab, "other_web", "/app")) == ["rows"]


@pytest.mark.slow
def test_command_can_be_repeated_after_a_full_disk(lab, tmp_path):
    def on_node(script, *args):
        lab.run("exec", 2, "--", "sh", "-ec", script, "sh", disk, *args)

    disk = os.path.dirname(lab.api("POST", "/volumes/create", {"Name": "disk.data"}, node=2)["Mountpoint"])
    write(tmp_path, {**compose(db=service("./data:/data", on="==node2")), "data/large": os.urandom(LARGE)})
    command = ("deploy", "--import", "./data", "disk")
    on_node(SMALL_DISK, lab.name, "4m")
    try:
        wait_for("the report", lambda: swarm(lab, *command, "--dry-run", cwd=tmp_path, check=False).returncode == 0)
        assert re.search("too full|no space left", swarm(lab, *command, cwd=tmp_path, fails=True).stderr, re.I)
        assert not lab.api("GET", "/services")
        on_node('[ -z "$(ls -A "$1/_data")" ]; mount -o remount,size=64m "$1"')
        swarm(lab, *command, cwd=tmp_path)
        assert describe(seen(lab, "disk_db", "/data")) == describe(tmp_path / "data")
    finally:
        on_node('umount -l "$1"')


def test_node_suits_all_services_that_share_the_mount(lab, tmp_path):
    """Neither constraint includes the other, and "cache" is connected only through another volume."""
    write(tmp_path, {"data/rows": "1", **compose(
        {"tmp": {}}, a=service("./data:/data", on="!=node1"), b=service("./data:/data:ro", "tmp:/t"),
        cache=service("tmp:/t", on="!=node2"))})
    swarm(lab, "deploy", "--import", "./data", "two", cwd=tmp_path)
    assert [node_of(lab, f"two_{name}") for name in ("a", "b", "cache")] == [3, 3, 3]
    seen(lab, "two_a", "/data/rows").write_text("2")
    assert seen(lab, "two_b", "/data/rows").read_text() == "2"


@pytest.mark.slow
def test_import_joins_the_other_data_of_its_service_and_needs_a_node_that_can_run_it(lab, tmp_path):
    write(tmp_path, {"data/rows": "1", **compose({"db": {}}, db=service("db:/db", on="==node3"))})
    swarm(lab, "deploy", "join", cwd=tmp_path)
    command = ("deploy", "--import", "./data", "join")
    write(tmp_path, compose(web=service("./data:/data", on="==node9")))
    assert "no node that is ready and active meets" in swarm(lab, *command, cwd=tmp_path, fails=True).stderr
    write(tmp_path, compose({"db": {}}, db=service("db:/db", "./data:/data")))
    swarm(lab, "node", "update", "--availability", "pause", "node3")
    try:
        assert "must run on node3, which has join_db" in swarm(lab, *command, cwd=tmp_path, fails=True).stderr
    finally:
        swarm(lab, "node", "update", "--availability", "active", "node3")
    swarm(lab, *command, cwd=tmp_path)
    assert (node_of(lab, "join_db"), seen(lab, "join_db", "/data/rows").read_text()) == (3, "1")

    assert "swarm stack release join join_db:join.data" in swarm(lab, "rollback", "join", fails=True).stderr
    swarm(lab, "stack", "release", "join", "join_db:join.data")
    swarm(lab, "rollback", "join")
    assert not seen(lab, "join_db", "/data/rows").exists()
    swarm(lab, "deploy", "join", cwd=tmp_path)
    assert seen(lab, "join_db", "/data/rows").read_text() == "1"


@pytest.mark.slow
def test_node_has_room_for_the_reservations(lab, tmp_path):
    memory = lab.api("GET", "/nodes")[0]["Description"]["Resources"]["MemoryBytes"]
    most = {"reservations": {"memory": str(memory * 2 // 3)}}
    write(tmp_path, compose(big=service(on="==node2", resources=most),
                            a=service(on="==node3"), b=service(on="==node3")))
    swarm(lab, "deploy", "busy", cwd=tmp_path)
    write(tmp_path, {"data/rows": "1", **compose(db=service("./data:/data", on="!=node1", resources=most))})
    swarm(lab, "deploy", "--import", "./data", "room", cwd=tmp_path)
    assert node_of(lab, "room_db") == 3


@pytest.mark.slow
@pytest.mark.parametrize("stack", ["port", "affinity", "anti"])
def test_node_passes_the_filters_of_the_scheduler(lab, tmp_path, stack):
    """node2 has fewer tasks."""
    port = {"ports": [{"target": 80, "published": 8099, "mode": "host"}]}
    write(tmp_path, compose(web=service(on="==node2", **port), a=service(on="==node3"), b=service(on="==node3")))
    swarm(lab, "deploy", "busy", cwd=tmp_path)
    db = service("./data:/data", on="!=node1", **(port if stack == "port" else {}))
    db["deploy"]["labels"] = {"port": {}, "affinity": {"swarm.affinity": "busy_a"},
                              "anti": {"swarm.anti-affinity": "busy_web"}}[stack]
    write(tmp_path, {"data/rows": "1", **compose(db=db)})
    swarm(lab, "deploy", "--import", "./data", stack, cwd=tmp_path)
    assert node_of(lab, f"{stack}_db") == 3
