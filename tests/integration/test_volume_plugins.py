# SPDX-License-Identifier: Apache-2.0
"""Volume plugins that are found by their socket or spec file: rclone's, and a mock for failures."""
import concurrent.futures
import contextlib
import json
import os
import signal
import subprocess

import pytest

from helpers.cli import swarm
from helpers.lab import ApiError, Lab, wait_for
from helpers.mock_volume_plugin import MockVolumePlugin, plugin_dir, response
from helpers.task_files import QUICK
from helpers.volume_lists import is_reported, refusal, volumes, wait_reported

RUN = ("run", "--pull", "never", "--network", "none")
SLEEP = ("busybox:1", "sleep", "100000")


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    lab = Lab("volplug")
    lab.policy = tmp_path_factory.mktemp("policy") / "policy.conf"
    lab.env["SWARMD_POLICY"] = str(lab.policy)
    try:
        lab.up(2, managers=1)
        lab.images("busybox")
        yield lab
    finally:
        lab.down()


def problem(lab):
    found = lab.api("GET", "/nodes/node1")["Status"].get("Problems", [])
    return "".join(p["Message"] for p in found if p["Kind"] == "volume-plugin")


def sh(lab, script, *options):
    return swarm(lab, *RUN, "--rm", *options, "busybox:1", "sh", "-c", script).stdout


def wait_error(lab, service, text):
    wait_for(text, lambda: any(text in t["Status"].get("Err", "") for t in lab.tasks(service)), 60)


@pytest.fixture(scope="module")
def mocks(lab, tmp_path_factory):
    """The plugin "mock" on both nodes, with shared storage."""
    root = tmp_path_factory.mktemp("mock")
    with MockVolumePlugin(plugin_dir(lab, 1) / "mock.sock", root, "global") as one, \
            MockVolumePlugin(plugin_dir(lab, 2) / "mock.sock", root, "global") as two:
        wait_reported(lab, 1, "mock")
        wait_reported(lab, 2, "mock")
        yield one, two


@pytest.fixture
def mock(mocks):
    return mocks[0]


# ---- rclone ----

@contextlib.contextmanager
def serve_rclone(lab, base, address):
    holder = (plugin_dir(lab, 1).parent / "holder").read_text().strip()
    (base / "rclone.conf").touch()
    with subprocess.Popen(["nsenter", "-t", holder, "-m", "-n", "rclone", "serve", "docker", "--no-spec",
                           "--socket-addr", address, "--base-dir", base / "mounts", "--cache-dir", base / "cache",
                           "--config", base / "rclone.conf"], stdin=subprocess.DEVNULL) as p:
        try:
            yield p
        finally:
            p.kill()


@pytest.fixture(scope="module")
def rclone(lab, tmp_path_factory):
    """rclone's plugin, on node 1 only."""
    if not os.path.exists("/dev/fuse"):
        pytest.skip("the kernel has no FUSE")
    with serve_rclone(lab, tmp_path_factory.mktemp("rclone"), plugin_dir(lab, 1) / "rclone.sock") as p:
        wait_reported(lab, 1, "rclone")
        yield p


def wait_file(path, text):
    wait_for(f"{text!r} in {path}", lambda: path.exists() and path.read_text() == text, 60)


def project(tmp_path, driver):
    (tmp_path / "remote").mkdir()
    (tmp_path / "compose.yml").write_text(f"""
services:
  app:
    image: busybox:1
    command: sh -c "echo written >/data/file; exec sleep 100000"
    stop_grace_period: 0s
    volumes: [data:/data]
volumes:
  data:
    driver: {driver}
    driver_opts: {{remote: {tmp_path}/remote}}
""")
    return str(tmp_path / "compose.yml")


def test_rclone_with_run(lab, rclone, tmp_path):
    assert "rclone" in lab.api("GET", "/info")["Plugins"]["Volume"]
    lab.docker("volume", "create", "-d", "rclone", "-o", f"remote={tmp_path}", "bucket")
    swarm(lab, *RUN, "--name", "seed", "busybox:1", "sh", "-c", "mkdir -p /data/sub; echo image >/data/sub/seed")
    swarm(lab, "commit", "seed", "seeded:1")
    script = "cat /data/sub/seed && echo written >/data/file && ls -A /data && grep -o fuse.rclone /proc/mounts"
    out = swarm(lab, *RUN, "--rm", "-v", "bucket:/data", "seeded:1", "sh", "-c", script).stdout
    assert out.split() == ["image", "file", "sub", "fuse.rclone"]
    wait_file(tmp_path / "file", "written\n")
    wait_file(tmp_path / "sub/seed", "image\n")
    lab.docker("volume", "rm", "bucket")  # rclone refuses this while the volume is mounted
    assert "bucket" not in volumes(lab)


def test_failed_copy_names_the_file_and_leaves_the_volume_empty(lab, rclone, tmp_path):
    swarm(lab, "volume", "create", "-d", "rclone", "-o", f"remote={tmp_path}", "no-links")
    swarm(lab, *RUN, "--name", "linker", "busybox:1", "sh", "-c", "mkdir /d; echo x >/d/file; ln -s file /d/alias")
    swarm(lab, "commit", "linker", "with-link:1")
    message = refusal(lab, *RUN, "-v", "no-links:/d", "with-link:1", "true")
    assert "copy the symbolic link 'alias' from the image" in message and "nocopy" in message
    assert swarm(lab, *RUN, "--rm", "-v", "no-links:/d:nocopy", "with-link:1", "ls", "/d").stdout == ""


def test_rclone_with_compose(lab, rclone, tmp_path):
    compose = ("compose", "-p", "shop", "-f", project(tmp_path, "rclone"))
    swarm(lab, *compose, "up", "-d", "--pull", "never")
    wait_file(tmp_path / "remote/file", "written\n")
    assert volumes(lab)["shop_data"] == "rclone"
    swarm(lab, *compose, "down", "-v")
    assert "shop_data" not in volumes(lab)


def test_rclone_with_a_stack(lab, rclone, tmp_path):
    deploy = ("stack", "deploy", "--detach", "--resolve-image", "never", "-c", project(tmp_path, "rclone:latest"), "st")
    swarm(lab, *deploy)
    wait_file(tmp_path / "remote/file", "written\n")
    first = lab.wait_running("st_app", 1, 60)[0]
    assert "volume" not in swarm(lab, *deploy).stderr
    swarm(lab, "service", "scale", "--detach", "st_app=2")
    tasks = lab.wait_running("st_app", 2, 60)
    assert first["ID"] in [t["ID"] for t in tasks] and {lab.number_of(t["NodeID"]) for t in tasks} == {1}
    swarm(lab, "stack", "rm", "st")


def test_rclone_does_not_deadlock_on_several_volumes_at_once(lab, rclone, tmp_path):
    mounts = [f"--mount=src=many{i},dst=/data{i},volume-driver=rclone,volume-opt=remote={tmp_path}" for i in range(6)]
    assert sh(lab, "grep -c fuse.rclone /proc/mounts", *mounts) == "6\n"
    swarm(lab, "volume", "rm", *(f"many{i}" for i in range(6)))


def test_task_waits_for_a_node_with_the_plugin_or_its_volume(lab, rclone, tmp_path):
    swarm(lab, "volume", "create", "-d", "rclone", "-o", f"remote={tmp_path}", "external")
    wait_for("the leader to know the volume", lambda: "plugin" in refusal(lab, "volume", "move", "external", "node2"))
    for name, option, error, why in (("named", ",volume-driver=rclone", "missing plugin on 1", "volume driver rclone"),
                                     ("implied", "", "missing plugin volume on 1", "lacks the volume external")):
        swarm(lab, "service", "create", *QUICK, "--name", name, "--constraint", "node.hostname==node2",
              "--mount", "src=external,dst=/data" + option, *SLEEP)
        wait_error(lab, name, error)
        assert why in swarm(lab, "service", "why", name, check=False).stdout
        swarm(lab, "service", "update", "--detach", "--constraint-rm", "node.hostname==node2", name)
        assert lab.number_of(lab.wait_running(name, 1, 60)[0]["NodeID"]) == 1
        swarm(lab, "service", "rm", name)
    assert "external" not in volumes(lab, 2)


def test_spec_file_with_a_tcp_address(lab, tmp_path):
    spec = plugin_dir(lab, 1) / "remote.spec"
    with serve_rclone(lab, tmp_path, "127.0.0.1:8787"):
        spec.write_text("tcp://LOCALHOST:8787\n")  # in upper case, it is looked up in /etc/hosts
        wait_reported(lab, 1, "remote")
        swarm(lab, "volume", "create", "-d", "remote", "-o", f"remote={tmp_path}", "by-tcp")
        assert volumes(lab)["by-tcp"] == "remote"
        swarm(lab, "volume", "rm", "by-tcp")
        spec.unlink()


@pytest.mark.slow
def test_hung_fuse_mount_affects_nothing_else(lab, rclone, tmp_path):
    (tmp_path / "file").write_text("kept")
    swarm(lab, *RUN, "-d", "--name", "fuse", "--mount",
          f"src=fuse,dst=/data,volume-driver=rclone,volume-opt=remote={tmp_path}", *SLEEP)
    rclone.send_signal(signal.SIGSTOP)
    try:
        wait_for("the problem", lambda: "rclone is not available: no reply" in problem(lab), 120, every=0.5)
        assert not is_reported(lab, 1, "rclone")
        lab.run("kill", 1, "swarmd")
        lab.run("start", 1)
        assert sh(lab, "echo ok", "-v", "beside-fuse:/data") == "ok\n"
        for command in ("system df -v", "ps -s", "inspect fuse", "volume inspect fuse", "volume prune -af"):
            swarm(lab, *command.split())
        wait_for("the list", lambda: "fuse" in swarm(lab, "volume", "ls", "--all-nodes", check=False).stdout, 60)
    finally:
        rclone.send_signal(signal.SIGCONT)
    assert swarm(lab, "exec", "fuse", "cat", "/data/file").stdout == "kept"
    wait_reported(lab, 1, "rclone")
    wait_for("no problem", lambda: "rclone" not in problem(lab), 120)
    swarm(lab, "rm", "-f", "fuse")
    swarm(lab, "volume", "rm", "fuse")


@pytest.mark.slow
def test_start_on_a_hung_fuse_mount_has_a_deadline(lab, rclone, mock, tmp_path, monkeypatch):
    """The mock replies to Mount with the mount point of a stopped rclone."""
    swarm(lab, *RUN, "-d", "--name", "holder", "--mount",
          f"src=held,dst=/data,volume-driver=rclone,volume-opt=remote={tmp_path}", *SLEEP)
    source = lab.api("GET", "/containers/holder/json")["Mounts"][0]["Source"]
    monkeypatch.setitem(mock.replies, "Mount", response({"Mountpoint": source}))
    names = [f"blocked{i}" for i in range(20)]  # more than any thread pool has threads
    for name in names:
        swarm(lab, "create", *RUN[1:], "--name", name, "--volume-driver", "mock", "-v", "blocked:/d", *SLEEP)
    rclone.send_signal(signal.SIGSTOP)
    try:
        with concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
            starts = [pool.submit(lab.api, "POST", f"/containers/{name}/start", timeout=300) for name in names]
            swarm(lab, "service", "create", *QUICK, "--name", "blocked", "--constraint", "node.hostname==node1",
                  "--mount", "src=blocked-task,dst=/d,volume-driver=mock", *SLEEP)
            wait_for("the Mounts", lambda: len(mock.mounted("blocked")) == 20 and mock.mounted("blocked-task"), 60)
            assert sh(lab, "echo ok", "-v", "beside-blocked:/data") == "ok\n"
            swarm(lab, "service", "rm", "blocked")
            wait_for("the task's Unmount", lambda: not mock.mounted("blocked-task"), 60)
            for start in starts:
                assert "has not responded for 120 s" in str(start.exception())
        wait_for("the Unmounts", lambda: not mock.mounted("blocked"), 60)
    finally:
        rclone.send_signal(signal.SIGCONT)
    swarm(lab, "start", names[0])
    swarm(lab, "rm", "-f", "holder", *names)
    wait_reported(lab, 1, "rclone")


# ---- volumes and containers ----

def test_volume_commands(lab, mock, tmp_path):
    for _ in range(2):
        swarm(lab, "volume", "create", "-d", "mock:latest", "-o", "size=5", "--label", "a=b", "disk")
    assert mock.received("Create", "disk") == [{"Name": "disk", "Opts": {"size": "5"}}]
    expected = {"Driver": "mock", "Scope": "global", "Labels": {"a": "b"}, "Options": {"size": "5"},
                "Mountpoint": str(mock.root / "disk"), "Status": {"mounts": 0}}
    wait_for("its status", lambda: expected.items() <= lab.api("GET", "/volumes/disk").items())
    assert swarm(lab, "volume", "ls", "-q", "-f", "driver=mock", "-f", "label=a").stdout == "disk\n"
    assert "disk" not in swarm(lab, "volume", "prune", "-af").stdout + swarm(lab, "system", "df", "-v").stdout
    assert 'with the "mock" driver' in refusal(lab, "volume", "create", "disk")
    assert "belongs to the plugin mock" in refusal(lab, "volume", "export", "node1/disk", "-o", str(tmp_path / "tar"))
    swarm(lab, "volume", "create", "plain")
    assert 'with the "local" driver' in refusal(lab, *RUN, "--volume-driver", "mock", "-v", "plain:/d", *SLEEP)
    swarm(lab, "volume", "rm", "disk", "plain")
    assert not (mock.root / "disk").exists()


def test_unknown_and_other_plugins_are_refused_by_name(lab, tmp_path):
    assert 'plugin "absent" not found' in refusal(lab, *RUN, "--volume-driver", "absent", "-v", "never:/d", *SLEEP)
    spec = plugin_dir(lab, 1) / "weave.json"
    with MockVolumePlugin(plugin_dir(lab, 1).parent / "weave", tmp_path, implements="NetworkDriver") as other:
        spec.write_text(json.dumps({"Name": "weave", "Addr": f"unix://{other.socket}"}))
        assert "it implements NetworkDriver" in refusal(lab, "volume", "create", "-d", "weave", "never")
        spec.unlink()
    assert "never" not in volumes(lab)
    r = swarm(lab, "service", "create", *QUICK, "--name", "typo", "--mount", "dst=/d,volume-driver=absent", *SLEEP)
    assert "no node has the volume plugin absent" in r.stderr
    swarm(lab, "service", "rm", "typo")


def test_subpath_and_cp_with_a_volume_that_another_node_has_created(lab, mock, tmp_path):
    (mock.root / "shared/sub").mkdir(parents=True)
    wait_for("the volume", lambda: "shared" in volumes(lab))
    swarm(lab, *RUN, "--name", "copier", "--mount", "src=shared,dst=/d,volume-subpath=sub", "busybox:1", "ls", "/d")
    (tmp_path / "file").write_text("copied")
    swarm(lab, "cp", str(tmp_path / "file"), "copier:/d")
    assert (mock.root / "shared/sub/file").read_text() == "copied"
    assert swarm(lab, "start", "-a", "copier").stdout == "file\n"
    mounts = lab.api("GET", "/containers/copier/json")["Mounts"]
    assert [(m["Name"], m["Driver"]) for m in mounts] == [("shared", "mock")]
    assert "volume is in use" in refusal(lab, "volume", "rm", "shared")
    swarm(lab, "rm", "-v", "copier")
    swarm(lab, "volume", "rm", "shared")
    assert sorted(map(str, mock.received("Mount", "shared"))) == sorted(map(str, mock.received("Unmount", "shared")))


def test_created_container_holds_no_mount(lab, mock, tmp_path):
    def state():
        found = lab.api("GET", "/containers/created/json")["State"]
        return found["Status"], found["ExitCode"], found["FinishedAt"][:4]

    create = ("create", *RUN[1:], "--volume-driver", "mock")
    swarm(lab, *create, "--name", "filler", "-v", "filled:/etc", *SLEEP)
    assert (mock.root / "filled/passwd").exists()
    wait_for("the Unmount", lambda: not mock.mounted("filled"))
    swarm(lab, *create, "--name", "created", "--restart", "always", "-v", "idle:/d", *SLEEP)
    assert state() == ("created", 0, "0001")
    lab.run("kill", 1, "swarmd")
    lab.run("start", 1)
    assert state() == ("created", 0, "0001")
    assert mock.received("Create", "idle") and not mock.received("Mount", "idle")
    (tmp_path / "file").write_text("copied")
    swarm(lab, "cp", str(tmp_path / "file"), "created:/d")
    swarm(lab, "start", "created")
    assert swarm(lab, "exec", "created", "cat", "/d/file").stdout == "copied"
    swarm(lab, "rm", "-fv", "created", "filler")
    assert (mock.root / "idle/file").exists()


def test_compose_unmounts_before_the_new_container_mounts(lab, mock, tmp_path):
    compose = ("compose", "-p", "single", "-f", project(tmp_path, "mock"))
    for _ in range(2):
        swarm(lab, *compose, "up", "-d", "--pull", "never", "--force-recreate")
    calls = [method for method, body in mock.calls if "ID" in body and body["Name"] == "single_data"]
    assert calls == ["Mount", "Unmount", "Mount"]
    swarm(lab, *compose, "down", "-v")


def test_anonymous_volumes_are_removed_only_on_request(lab, mock):
    def run(*args):
        swarm(lab, *RUN, "--name", "anonymous", "--volume-driver", "mock", *args, "touch", "/d/file")
        return mock.root / lab.api("GET", "/containers/anonymous/json")["Mounts"][0]["Name"]

    kept = run("-v", "/d", "busybox:1")
    assert sh(lab, "ls /d", "--volumes-from", "anonymous") == "file\n"
    swarm(lab, "commit", "-c", "VOLUME /d", "anonymous", "with-volume:1")
    swarm(lab, "rm", "anonymous")
    removed = run("with-volume:1")
    assert (removed / "file").exists()
    swarm(lab, "rm", "-v", "anonymous")
    wait_for("the removal", lambda: not removed.exists())
    assert (kept / "file").exists()


@pytest.mark.parametrize("reply,message", [
    (b"", "VolumeDriver.Mount"),
    (response(b"<html>"), "not a JSON object"),
    (response({"Mountpoint": "relative"}), "no valid Mountpoint"),
    (response({"Mountpoint": "/no/such/directory"}), "does not exist"),
    (response(b" " * (5 << 20)), "larger than 4 MiB"),
], ids=["closed", "html", "relative", "missing", "huge"])
def test_bad_reply_to_mount_fails_and_is_followed_by_unmount(lab, mock, monkeypatch, reply, message):
    monkeypatch.setitem(mock.replies, "Mount", reply)
    assert message in refusal(lab, *RUN, "--volume-driver", "mock", "-v", "bad:/d", *SLEEP)
    wait_for("the Unmount", lambda: not mock.mounted("bad"))


# ---- services ----

@pytest.mark.parametrize("exclusive", ["false", "true"])
def test_replacement_mounts_after_its_predecessor_has_unmounted(lab, mocks, exclusive):
    one, two = mocks
    name = "db-" + exclusive
    swarm(lab, "service", "create", *QUICK, "--name", name, "--label", "swarm.exclusive=" + exclusive,
          "--constraint", "node.hostname==node1",
          "--mount", f"src={name},dst=/d,volume-driver=mock,volume-opt=slot={{{{.Task.Slot}}}}", *SLEEP)
    lab.wait_running(name, 1, 60)
    assert one.received("Create", name)[0]["Opts"] == {"slot": "1"}
    with one.hanging("Unmount"):
        swarm(lab, "service", "update", "--detach", "--constraint-rm", "node.hostname==node1",
              "--constraint-add", "node.hostname==node2", name)
        wait_for("the Unmount", lambda: one.received("Unmount", name), 60)
        wait_for("the replacement", lambda: any(t["Status"]["State"] in ("pending", "ready") for t in lab.tasks(name)))
        assert not two.received("Mount", name)
    assert lab.number_of(lab.wait_running(name, 1, 60)[0]["NodeID"]) == 2
    swarm(lab, "service", "rollback", "--detach", name)
    wait_for("the rollback", lambda: one.mounted(name) and not two.mounted(name), 60)
    swarm(lab, "service", "rm", name)
    wait_for("the last Unmount", lambda: not one.mounted(name), 60)


def test_task_that_waits_for_its_restart_delay_mounts_nothing(lab, mocks, tmp_path):
    def tasks(state):
        return [t for t in lab.tasks("delayed") if t["Status"]["State"] == state]

    swarm(lab, "service", "create", *QUICK, "--name", "delayed", "--restart-delay", "1h",
          "--constraint", "node.hostname==node2", "--mount", "src=delayed,dst=/d,volume-driver=mock",
          "busybox:1", "true")
    wait_for("the second task", lambda: tasks("complete") and tasks("ready"), 60)
    lab.run("kill", 2, "swarmd")
    lab.run("start", 2)
    lab.docker("volume", "rm", "delayed", node=2)
    ended = tasks("complete")[0]["Status"]["ContainerStatus"]["ContainerID"]
    lab.docker("cp", f"{ended}:/etc/passwd", str(tmp_path), node=2)
    assert (tmp_path / "passwd").exists()
    swarm(lab, "service", "rm", "delayed")
    assert len(mocks[1].received("Mount", "delayed")) == 1


@pytest.mark.slow
def test_exclusive_task_moves_with_a_drain_and_mounts_only_with_its_lease(lab, mocks):
    one, two = mocks
    swarm(lab, "node", "update", "--availability", "pause", "node2")
    swarm(lab, "service", "create", *QUICK, "--name", "leased", "--label", "swarm.exclusive=true",
          "--exclusive-lease", "15s", "--mount", "src=leased,dst=/d,volume-driver=mock", *SLEEP)
    lab.wait_running("leased", 1, 60)
    swarm(lab, "node", "update", "--availability", "active", "node2")
    swarm(lab, "node", "update", "--availability", "drain", "node1")
    wait_for("the move", lambda: two.mounted("leased") and not one.mounted("leased"), 60)
    pid = lab.container_pid(lab.wait_running("leased", 1, 60)[0], 2)
    swarm(lab, "node", "update", "--availability", "active", "node1")
    lab.run("partition", 2)
    try:
        wait_for("the replacement's Mount", lambda: one.mounted("leased"), 180)
        assert not os.path.exists(f"/proc/{pid}/root")
        lab.wait_running("leased", 1, 60)
        wait_for("the Unmount", lambda: not two.mounted("leased"), 60)
    finally:
        lab.run("heal")
    swarm(lab, "service", "rm", "leased")


def test_policy_must_name_the_plugin(lab, mock):
    def job(name, option):
        swarm(lab, "service", "create", "--detach", "--no-resolve-image", "--name", name, "--mode", "replicated-job",
              "--restart-condition", "none", "--constraint", "node.hostname==node1",
              "--mount", "src=guarded,dst=/d" + option, "busybox:1", "touch", "/d/" + name)

    swarm(lab, "volume", "create", "-d", "mock", "guarded")
    lab.policy.write_text("")
    try:
        for name, option in (("with-driver", ",volume-driver=mock"), ("without-driver", "")):
            job(name, option)
            wait_error(lab, name, 'has no "volume-driver = mock"')
            swarm(lab, "service", "rm", name)
        assert not mock.received("Mount", "guarded")
        lab.policy.write_text("volume-driver = mock:latest\n")
        job("allowed", "")
        wait_for("the job", lambda: (mock.root / "guarded/allowed").exists() and not mock.mounted("guarded"), 60)
    finally:
        lab.policy.unlink()


# ---- restarts ----

def test_mounts_stay_balanced_across_a_crash_of_swarmd(lab, mock):
    swarm(lab, *RUN, "-d", "--name", "survivor", "--volume-driver", "mock", "-v", "kept:/d", *SLEEP)
    with concurrent.futures.ThreadPoolExecutor() as pool, mock.hanging("Mount"):
        create = pool.submit(lab.api, "POST", "/containers/create", timeout=120, body={
            "Image": "busybox:1", "Cmd": ["true"], "HostConfig": {"Binds": ["hung:/etc"], "VolumeDriver": "mock"}})
        wait_for("the Mount", lambda: mock.mounted("hung"))
        assert sh(lab, "echo ok", "-v", "unaffected:/d") == "ok\n"
        lab.run("kill", 1, "swarmd")
        assert isinstance(create.exception(), (OSError, ApiError))
    lab.run("start", 1)
    wait_for("the Unmount of the interrupted create", lambda: not mock.mounted("hung"))
    assert len(mock.mounted("kept")) == 1
    assert lab.api("GET", "/containers/survivor/json")["Mounts"][0]["Source"] == str(mock.root / "kept")
    swarm(lab, "rm", "-f", "survivor")
    wait_for("the Unmount", lambda: mock.received("Unmount", "kept") == mock.received("Mount", "kept"))


@pytest.mark.slow
def test_containers_and_tasks_wait_for_a_plugin_that_starts_late(lab, mock):
    swarm(lab, "volume", "create", "-d", "mock", "late")
    (mock.root / "late/file").write_text("kept")
    swarm(lab, *RUN, "-d", "--name", "always", "--restart", "always", "-v", "late:/d", *SLEEP)
    swarm(lab, "service", "create", *QUICK, "--name", "late", "--constraint", "node.hostname==node1",
          "--mount", "src=late,dst=/d", *SLEEP)
    lab.wait_running("late", 1, 60)
    before = set(mock.mounted("late"))
    lab.run("kill", 1, "all")
    mock.crash()
    mock.socket.unlink()
    lab.run("start", 1)
    assert "volume plugin mock is not available" in refusal(lab, *RUN, "-v", "late:/d", *SLEEP)
    wait_for("the problem", lambda: "mock is not available" in problem(lab), 120)
    assert volumes(lab)["late"] == "mock"
    mock.start()
    wait_for("new mounts", lambda: len(set(mock.mounted("late")) - before) == 2, 120)
    assert not before & set(mock.mounted("late"))
    wait_for("the container", lambda: swarm(lab, "exec", "always", "cat", "/d/file", check=False).stdout == "kept")
    lab.wait_running("late", 1, 60)
