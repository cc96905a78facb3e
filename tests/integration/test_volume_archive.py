# SPDX-License-Identifier: Apache-2.0
"""volume ls --all-nodes, export and import. GNU tar is the independent reader and writer.

node1 leads, node2 is a follower and node3 a worker, so a request to node2 takes the longest path."""
import bz2
import contextlib
import fcntl
import gzip
import io
import os
import pathlib
import signal
import socket
import subprocess
import tarfile

import pytest

from helpers.cli import SWARM
from helpers.lab import Lab, wait_for
from helpers.volume_archives import FOLLOWER, TAR, WORKER, acl, archive, create, directory, fill, snapshot

LARGE = 16 << 20  # more than all buffers between a node and the client


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    lab = Lab("volumearchive")
    lab.policy = tmp_path_factory.mktemp("policy") / "policy.conf"
    lab.env["SWARMD_POLICY"] = str(lab.policy)
    try:
        lab.up(3, managers=2)
        lab.images("busybox")
        lab.images("busybox", node=WORKER)
        yield lab
    finally:
        lab.down()


def command(lab, node, *args):
    return [SWARM, "-H", "unix://" + lab.sock(node), "volume", *map(str, args)]


def volume(lab, *args, stdin=b"", node=FOLLOWER):
    return subprocess.run(command(lab, node, *args), input=stdin, capture_output=True, timeout=120)


def succeeds(lab, *args, **more):
    r = volume(lab, *args, **more)
    assert r.returncode == 0, r.stderr
    return r.stdout


def refusal(lab, *args, **more):
    r = volume(lab, *args, **more)
    assert r.returncode == 1, r
    return r.stderr.decode()


def test_everything_survives_export_and_import(lab, tmp_path):
    top = create(lab, "rich")
    fill(top)
    expected = snapshot(top)
    succeeds(lab, "export", "-o", tmp_path / "rich.tar", "node3/rich")
    assert os.listdir(tmp_path) == ["rich.tar"] and (tmp_path / "rich.tar").stat().st_size < 1 << 20
    succeeds(lab, "import", "-i", tmp_path / "rich.tar", "node1/copy")
    assert snapshot(directory(lab, "copy", 1)) == expected

    extracted = create(lab, "extracted")
    r = subprocess.run([*TAR, "--warning=no-timestamp", "-xpf", tmp_path / "rich.tar", "-C", extracted],
                       capture_output=True, timeout=60)
    assert (r.returncode, r.stderr) == (0, b"")
    assert snapshot(extracted) == expected

    (top / "fifo2").unlink()  # GNU tar writes no hard link for a FIFO
    expected = snapshot(top)
    written = subprocess.run([*TAR, "--format=pax", "--sparse", "-cz", "-C", top, "."], check=True,
                             capture_output=True, timeout=60).stdout
    succeeds(lab, "import", "from-tar", stdin=written, node=WORKER)
    assert snapshot(directory(lab, "from-tar")) == expected


def test_acl_that_is_only_text_is_restored(lab):
    top = create(lab, "acls", file=b"")
    os.setxattr(top / "file", "system.posix_acl_access", acl(4321))
    os.setxattr(top, "system.posix_acl_default", acl(1234))
    xfs = "--pax-option=SCHILY.xattr.trusted.SGI_ACL_DEFAULT:=x"  # the name under which XFS lists the ACL again
    written = subprocess.run(["tar", "--acls", xfs, "-c", "-C", top, "."], check=True, capture_output=True, timeout=60)
    succeeds(lab, "import", "acls2", stdin=written.stdout, node=WORKER)
    assert snapshot(directory(lab, "acls2")) == snapshot(top)


def test_owners_are_those_inside_a_user_namespace(lab):
    def run(name, script):
        return lab.docker("run", "--rm", "--pull=never", "--network=none", "-l", "swarm.userns=remap", "-v",
                          f"{name}:/v", "busybox:1", "sh", "-c", script, node=WORKER).stdout
    run("remapped", "touch /v/f; chown 70:71 /v/f")
    data = succeeds(lab, "export", "node3/remapped")
    with tarfile.open(fileobj=io.BytesIO(data)) as tar:
        assert [(m.name, m.uid, m.gid) for m in tar] == [(".", 0, 0), ("./f", 70, 71)]
    succeeds(lab, "import", "node3/remapped2", stdin=data)
    assert run("remapped2", "stat -c %u:%g /v/f") == "70:71\n"


def test_failed_import_changes_nothing(lab):
    top = create(lab, "kept", old=b"old")
    whole = archive(a=b"1" * 512, b=b"2" * 5000)
    stored = gzip.compress(whole, 0)
    for data, why in ((b"", "incomplete|no archive"), (whole[:1024], "incomplete"), (whole[:3000], "Truncated"),
                      (whole[:1024] + b"x" + whole[1025:], "Damaged"), (gzip.compress(whole)[:-30], "runcated"),
                      (stored.replace(b"2222", b"2322", 1), "damaged gzip"), (bytes(10240), "no entries"),
                      (stored + bytes(1 << 20) + b"trailing", "damaged gzip"),
                      (archive(**{"../out": b""}), "outside of the volume")):
        for name in ("kept", "absent"):
            text = refusal(lab, "import", "--replace", f"node3/{name}", stdin=data)
            assert any(word in text for word in why.split("|")), text
    assert "is not empty; use --replace" in refusal(lab, "import", "node3/kept", stdin=archive(big=bytes(LARGE)))
    assert os.listdir(top) == ["old"] and not (top.parent.parent / "absent").exists()
    for data in (whole, gzip.compress(whole[:700]) + gzip.compress(whole[700:]) + bytes(100),
                 bz2.compress(whole) + bytes(LARGE)):
        succeeds(lab, "import", "--replace", "node3/kept", stdin=data)
        assert sorted(os.listdir(top)) == ["a", "b"]
    wait_for("the staged files are deleted", lambda: not list(top.parent.parent.glob(".*")))


def test_volume_with_driver_options_is_refused(lab):
    lab.api("POST", "/volumes/create", {"Name": "memory", "DriverOpts": {"type": "tmpfs", "device": "tmpfs"}},
            node=WORKER)
    assert "volume memory has driver options" in refusal(lab, "export", "node3/memory")
    assert "volume memory has driver options" in refusal(lab, "import", "node3/memory", stdin=archive())


def test_name_on_several_nodes_must_be_qualified(lab):
    create(lab, "twice", f=b"on node3")
    wait_for("the manager knows the volume", lambda: b"on node3" in volume(lab, "export", "twice").stdout)
    create(lab, "twice", node=FOLLOWER)
    wait_for("the name is refused", lambda: b"exists on several nodes" in volume(lab, "export", "twice").stderr)
    assert b"on node3" in succeeds(lab, "export", "twice", node=WORKER)
    assert "only a manager" in refusal(lab, "export", "node2/twice", node=WORKER)
    assert "specify the node as NODE/new" in refusal(lab, "import", "new", stdin=archive())
    assert "no such volume on node node3" in refusal(lab, "export", "node3/new")
    assert b"node3/twice" in succeeds(lab, "rm", "node3/twice")


def start_user(lab, name, **more):
    """Runs a service with the volume NAME on the worker. Returns its task."""
    lab.create(name, Placement={"Constraints": ["node.hostname==node3"]}, ContainerSpec={
        "Image": "busybox:1", "Init": True, "Command": ["sleep", "100000"],
        "Mounts": [{"Type": "volume", "Source": name, "Target": "/v"}], **more})
    return lab.wait_running(name, 1)[0]


def container_id(task):
    return task["Status"]["ContainerStatus"]["ContainerID"]


def test_force_restarts_the_users_with_the_new_files(lab):
    create(lab, "used", f=b"old")
    first = start_user(lab, "used")
    lab.docker("create", "--name", "waiting", "--network=none", "-v", "used:/v", "busybox:1", "cat", "/v/f",
               node=WORKER)
    listed = succeeds(lab, "ls", "--all-nodes", "--filter", "name=^used$").decode().splitlines()
    assert [line.split() for line in listed[1:]] == [
        ["node3", "used", "3B", f"used.1.{first['ID']},", "1", "stopped", "current", "now"]]
    assert "is the current copy for service used" in refusal(lab, "rm", "node3/used")
    assert "is in use by container" in refusal(lab, "import", "--replace", "node3/used", stdin=archive(f=b"new"))
    succeeds(lab, "import", "--replace", "--force", "node3/used", stdin=archive(f=b"new"))
    second = wait_for("another task", lambda: [t for t in lab.running("used") if t["ID"] != first["ID"]])[0]
    assert lab.docker("exec", container_id(second), "cat", "/v/f", node=WORKER).stdout == "new"
    assert lab.docker("start", "-a", "waiting", node=WORKER).stdout == "new"


@contextlib.contextmanager
def stalled_export(lab, *args, node=FOLLOWER):
    """An export that has begun, and cannot end before its output is read."""
    with subprocess.Popen(command(lab, node, "export", *args), stdout=subprocess.PIPE, stderr=subprocess.PIPE) as p:
        try:
            assert p.stdout.peek(1), p.stderr.read()
            yield p
        finally:
            p.kill()


def assert_incomplete(export):
    data, message = export.stdout.read(), export.stderr.read()
    assert export.wait(60) == 1 and b"the archive is incomplete" in message, message
    assert data.endswith(b"this archive is incomplete\n")


def test_export_fails_if_the_volume_is_removed(lab):
    create(lab, "doomed", a=b"a" * LARGE, b=b"b")
    with stalled_export(lab, "node3/doomed") as export:
        lab.api("DELETE", "/volumes/doomed", node=WORKER)
        assert_incomplete(export)
    assert "removed or replaced" in lab.log(WORKER)


def test_failed_export_keeps_the_earlier_file(lab, tmp_path):
    top = create(lab, "deep", a=b"a" * (1 << 20))
    subprocess.run(["mkdir", "-p", "/".join(["d" * 200] * 21)], cwd=top, check=True, timeout=60)
    (tmp_path / "deep.tar").write_text("earlier")
    assert "incomplete" in refusal(lab, "export", "-o", tmp_path / "deep.tar", "node3/deep")
    assert [(f.name, f.read_text()) for f in tmp_path.iterdir()] == [("deep.tar", "earlier")]


def test_export_waits_for_the_release_of_a_write_lease(lab):
    with open(create(lab, "leased", f=b"old") / "f", "r+b", buffering=0) as f:
        def release(*_):  # as Samba does when an oplock is broken
            f.write(b"new")
            fcntl.fcntl(f, fcntl.F_SETLEASE, fcntl.F_UNLCK)

        before = signal.signal(signal.SIGIO, release)
        try:
            fcntl.fcntl(f, fcntl.F_SETLEASE, fcntl.F_WRLCK)
            data = succeeds(lab, "export", "node3/leased")
        finally:
            signal.signal(signal.SIGIO, before)
    assert tarfile.open(fileobj=io.BytesIO(data)).extractfile("./f").read() == b"new"


@pytest.fixture(scope="module")
def database(lab):
    """A task that one failed probe would end, and of which a probe is nearly always running."""
    create(lab, "db", data=b"d" * LARGE)
    task = start_user(lab, "db", Healthcheck={"Test": ["CMD", "sleep", "0.1"], "Interval": 10**7, "Retries": 1,
                                              "Timeout": 60 * 10**9})
    task["pid"] = lab.container_pid(task, WORKER)
    return task


def is_frozen(task):
    """Asks the kernel, because swarmd may be dead."""
    lines = pathlib.Path(f"/proc/{task['pid']}/cgroup").read_text().splitlines()
    groups = dict(line.split(":", 2)[1:] for line in lines)
    if "freezer" in groups:
        return pathlib.Path(f"/sys/fs/cgroup/freezer{groups['freezer']}/freezer.state").read_text() != "THAWED\n"
    return pathlib.Path(f"/sys/fs/cgroup{groups['']}/cgroup.freeze").read_text() != "0\n"


@pytest.mark.parametrize("mount", ("counter:/v", "/v"))
def test_export_is_of_one_instant_and_pauses_no_longer_than_a_backup(lab, mount):
    def distance(*options):
        with stalled_export(lab, *options, f"node3/{found['Name']}") as export:
            begun = int((top / "z").read_text())
            wait_for("the writer goes on", lambda: int((top / "z").read_text()) > begun + 10)
            with tarfile.open(fileobj=io.BytesIO(export.stdout.read())) as tar:
                assert export.wait(60) == 0 and tar.getmember("./m").size == LARGE
                return abs(int(tar.extractfile("./a").read()) - int(tar.extractfile("./z").read()))

    lab.docker("run", "-d", "--name", "counter", "--network=none", "-v", mount, "busybox:1", "sh", "-c",
               f"cd /v; head -c {LARGE} /dev/urandom >m; while :; do i=$((i + 1)); "
               "printf %09d $i 1<>a; printf %09d $i 1<>z; usleep 10000; done", node=WORKER)
    try:
        found, = lab.api("GET", "/containers/counter/json", node=WORKER)["Mounts"]
        top = pathlib.Path(found["Source"])
        wait_for("the first commit", lambda: (top / "z").exists() and (top / "z").read_text())
        assert distance() <= 1
        assert distance("--pause=false") > 1
        wait_for("the copy is deleted", lambda: not list(create(lab, "counter").parent.parent.glob(".new-*")))
    finally:
        lab.docker("rm", "-fv", "counter", node=WORKER)


def test_export_fails_if_a_writer_starts_or_the_pause_is_too_long(lab):
    create(lab, "idle", a=b"a" * LARGE, b=b"b")
    with stalled_export(lab, "node3/idle") as export:
        lab.docker("run", "-d", "--name", "late", "--network=none", "-v", "idle:/v", "-l",
                   "swarm.backup.max-pause=1ms", "busybox:1", "sh", "-c",
                   "while :; do echo 1 1<>/v/a; usleep 1000; done", node=WORKER)
        assert_incomplete(export)
    try:
        assert "swarm.backup.max-pause allows; stop its writers, or use --pause" in refusal(lab, "export", "node3/idle")
    finally:
        lab.docker("rm", "-f", "late", node=WORKER)


def test_users_are_paused_until_the_last_export_ends(lab, database):
    with stalled_export(lab, "--pause", "node3/db") as first:
        assert is_frozen(database)
        assert len(succeeds(lab, "export", "--pause", "node3/db")) > LARGE
        assert is_frozen(database)
        first.kill()
        wait_for("it is resumed", lambda: not is_frozen(database))
    assert [t["ID"] for t in lab.tasks("db")] == [database["ID"]]


def test_commit_keeps_the_container_paused_after_the_export_ends(lab, database):
    def failed_exports():
        return lab.log(WORKER).count("export failed volume=db")

    container, earlier = container_id(database), failed_exports()
    lab.docker("exec", container, "truncate", "-s", "8G", "/large", node=WORKER)  # the commit does not get to its end
    with stalled_export(lab, "--pause", "node3/db") as export, socket.socket(socket.AF_UNIX) as commit:
        commit.connect(lab.sock(WORKER))
        commit.sendall(f"POST /commit?container={container} HTTP/1.1\r\nHost: a\r\n\r\n".encode())
        lab.api("GET", f"/containers/{container}/json", node=WORKER)
        export.kill()
        wait_for("the export ends", lambda: failed_exports() > earlier)
        assert is_frozen(database)
    wait_for("it is resumed", lambda: not is_frozen(database))


def test_pause_of_a_user_is_kept_and_an_unpause_fails_the_export(lab, database):
    lab.api("POST", f"/containers/{container_id(database)}/pause", node=WORKER)
    succeeds(lab, "export", "--pause", "node3/db")
    assert is_frozen(database)
    with stalled_export(lab, "--pause", "node3/db") as export:
        lab.api("POST", f"/containers/{container_id(database)}/unpause", node=WORKER)
        assert_incomplete(export)
    assert not is_frozen(database)


def test_policy_must_allow_transfers(lab):
    create(lab, "guarded")
    lab.docker("create", "--name", "private", "--network=none", "-v", "guarded:/v", "-v", "/a", "busybox:1",
               node=WORKER)
    try:
        lab.policy.write_text("exec = true\n")
        assert 'has no "volume-transfer = true"' in refusal(lab, "export", "node3/guarded")
        assert 'has no "volume-transfer = true"' in refusal(lab, "import", "node3/other", stdin=archive())
        assert 'has no "volume-transfer = true"' in refusal(lab, "inspect", "node3/guarded")
        assert 'has no "volume-transfer = true"' in refusal(lab, "rm", "node3/guarded")
        node = lab.api("GET", "/nodes/node3")["ID"]
        volumes = lab.api("POST", "/nodes/volumes", {"Nodes": [{"ID": node}]})["Nodes"][0]["Volumes"]
        assert "guarded" in str(volumes) and "private" not in str(volumes) and all(len(v["Name"]) < 64 for v in volumes)
        succeeds(lab, "export", "guarded", node=WORKER)
        lab.policy.write_text("volume-transfer = true\n")
        anonymous = next(m["Name"] for m in lab.api("GET", "/containers/private/json", node=WORKER)["Mounts"]
                         if m["Destination"] == "/a")
        succeeds(lab, "export", f"node3/{anonymous}")
    finally:
        lab.policy.unlink()


def test_users_are_resumed_while_swarmd_is_dead(lab, database):
    create(lab, "reachable", node=1)
    try:
        with stalled_export(lab, "--pause", "node3/db") as export:
            lab.run("kill", WORKER, "swarmd", "KILL")
            wait_for("it is resumed", lambda: not is_frozen(database))
            assert_incomplete(export)
        r = volume(lab, "ls", "--all-nodes", "-q")
        assert r.returncode == 1 and b"node1/reachable\n" in r.stdout and r.stderr.startswith(b"node node3: ")
    finally:
        wait_for("swarmd ends", lambda: not lab.pid("swarmd", WORKER))
        lab.run("start", WORKER)
    assert not lab.api("GET", f"/containers/{container_id(database)}/json", node=WORKER)["State"]["Paused"]
    wait_for("the node is back", lambda: volume(lab, "ls", "--all-nodes", "-q").returncode == 0)
