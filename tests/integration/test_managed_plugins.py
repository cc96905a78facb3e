# SPDX-License-Identifier: Apache-2.0
"""Managed volume plugins: rclone's, made from Debian's programs, and shell scripts for the failures."""
import gzip
import json
import os
import pathlib
import shutil
import signal
import urllib.parse

import docker
import pytest

from helpers.cli import swarm
from helpers.earlier import TODAYS
from helpers.lab import ApiError, Lab, wait_for
from helpers.mock_registry import Odd
from helpers.mock_volume_plugin import MockVolumePlugin, plugin_dir
from helpers.registries import LAYER, MANIFEST, Registry, layer
from helpers.shared_libraries import shared_libraries

PLUGIN = "application/vnd.docker.plugin.v1+json"
RCLONE = "localhost:5000/rclone:1"
INTERFACE = {"socket": "rclone.sock", "types": ["docker.volumedriver/1.0"]}


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    lab = Lab("mplugins")
    lab.folder = tmp_path_factory.mktemp("plugins")
    lab.state = pathlib.Path(f"/var/lib/swarm-lab/{lab.name}/1")
    lab.policy = lab.folder / "policy.conf"
    lab.env["SWARMD_POLICY"] = str(lab.policy)
    lab.registry = None
    try:
        lab.up(1)
        lab.run("exec", 1, "--", "mount", "--make-rshared", "/")  # as under systemd
        lab.images("busybox")
        lab.registry = Registry(lab, lab.folder)
        yield lab
    finally:
        if lab.registry:
            lab.registry.end()
        lab.down()
        shutil.rmtree(lab.folder)


def names(lab):
    return [p["Name"] for p in lab.api("GET", "/plugins")]


def plugin_folder(folder, config, *programs):
    for program in map(shutil.which, programs):
        for path in [program, *shared_libraries(program)]:
            target = folder / "rootfs" / path[1:]
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(path, target)
    (folder / "config.json").write_text(json.dumps(config))
    return folder


def setting(name, value):
    return {"name": name, "value": value, "settable": ["value"]}


def bind(name, source, target):
    return {"name": name, "source": str(source), "destination": target, "type": "bind", "options": ["rbind"],
            "settable": ["source"]}


def script(text, **more):
    return {"entrypoint": ["busybox", "sh", "-c", text], "interface": INTERFACE, **more}


def publish(lab, repo, tag, config):
    """Uploads a plugin as dockerd does, with the digest of the compressed layer as its diff ID."""
    files = {"bin/busybox": os.path.realpath(shutil.which("busybox")), "version": tag.encode()}
    blob = lab.registry.blob(repo, gzip.compress(layer(files), 1))
    text = json.dumps({**config, "rootfs": {"type": "layers", "diff_ids": [blob["digest"]]}}).encode()
    lab.registry.manifest(repo, tag, {"schemaVersion": 2, "mediaType": MANIFEST,
                                      "config": {"mediaType": PLUGIN, **lab.registry.blob(repo, text)},
                                      "layers": [{"mediaType": LAYER, **blob}]})
    return f"localhost:5000/{repo}:{tag}"


def test_privileges_must_be_granted(lab):
    remote = publish(lab, "asks", "1", script("true", network={"type": "host"}, mounts=[bind("m", "/srv", "/m")]))
    question = (f'Plugin "{remote}" is requesting the following privileges:\n - network: [host]\n - mount: [/srv]\n'
                "Do you grant the above permissions? [y/N] ")
    assert swarm(lab, "plugin", "install", remote, stdin="n\n", status=1).output.startswith(question)
    assert lab.docker("plugin", "install", remote, stdin="n\n", check=False).stdout.startswith(question)
    api = docker.APIClient("unix://" + lab.sock(1), version="1.41")
    lines = list(api.pull_plugin(remote, api.plugin_privileges(remote)[:1]))
    assert lines[-1]["error"] == "incorrect privileges: mount [/srv] was not granted"
    assert remote not in names(lab)
    swarm(lab, "plugin", "install", "--disable", remote, stdin="y\n")
    assert "already exists" in swarm(lab, "plugin", "install", remote, stdin="y\n", status=1).output
    lab.policy.write_text("host-network = true\n")
    try:
        assert 'has no "bind = /srv"' in swarm(lab, "plugin", "enable", remote, status=1).output
    finally:
        lab.policy.unlink()
    swarm(lab, "plugin", "rm", remote)


def test_policy_trusts_the_remote_and_not_the_name(lab, tmp_path):
    trusted, other = (publish(lab, repo, "1", script("exit 7")) for repo in ("trusted", "other"))
    refusal = f'no "trusted-plugin = {other}"'
    lab.policy.write_text(f"trusted-plugin = {trusted}\n")
    try:
        assert refusal in swarm(lab, "plugin", "install", "--alias", trusted, other, status=1).output
        swarm(lab, "plugin", "create", trusted, plugin_folder(tmp_path, script("exit 7"), "busybox"))
        assert 'no "unconfined = true"' in swarm(lab, "plugin", "enable", trusted, status=1).output
        swarm(lab, "plugin", "install", "--disable", "--alias", "alias", trusted)
        assert refusal in swarm(lab, "plugin", "upgrade", "--skip-remote-check", "alias", other, status=1).output
        assert "exited with status 7" in swarm(lab, "plugin", "enable", "alias", status=1).output
    finally:
        lab.policy.unlink()
    swarm(lab, "plugin", "rm", trusted, "alias")


def test_other_kinds_and_images_are_refused(lab):
    remote = publish(lab, "csi", "1", script("true", interface={"types": ["docker.csinode/1.0"]}))
    assert "CSI plugins are not supported" in lab.docker("plugin", "install", remote, check=False).stderr
    assert PLUGIN in swarm(lab, "pull", remote, status=1).output
    lab.registry.image("app", "1", {"file": b""})
    assert "not a plugin" in swarm(lab, "plugin", "install", "localhost:5000/app:1", status=1).output


def test_create_needs_a_config_file_and_a_rootfs_directory(lab, tmp_path):
    plugin_folder(tmp_path, script("true"))
    (tmp_path / "rootfs").symlink_to(tmp_path)
    assert "no rootfs found" in swarm(lab, "plugin", "create", "bad", tmp_path, status=1).output
    (tmp_path / "config.json").symlink_to((tmp_path / "config.json").rename(tmp_path / "other"))
    assert "config not found" in swarm(lab, "plugin", "create", "bad", tmp_path, status=1).output
    with pytest.raises(ApiError, match="^400"):
        lab.api("POST", "/plugins/create?name=bad")


def test_token_is_requested_for_the_plugin_class(lab):
    def answer(h):
        if h.path.startswith("/token"):
            h.reply(200, b'{"token": "t"}')
        elif "Authorization" in h.headers:
            h.reply(404)
        else:
            h.reply(401, b"", {"WWW-Authenticate": 'Bearer realm="http://localhost:5001/token"'})
        return True

    registry = Odd(lab, 5001)
    registry.answer = answer
    try:
        swarm(lab, "plugin", "install", "localhost:5001/p", status=1)
    finally:
        registry.end()
    query = next(path for path, _ in registry.seen if path.startswith("/token")).split("?")[1]
    assert urllib.parse.parse_qs(query)["scope"] == ["repository:p:pull", "repository(plugin):p:pull"]


def test_failed_start_is_explained_and_leaves_the_plugin_disabled(lab, tmp_path):
    remote = publish(lab, "exits", "1", script("echo no key for $(hostname); exit 3"))
    assert "status 3; last output: no key for node1" in swarm(lab, "plugin", "install", remote, status=1).output
    assert remote not in names(lab)
    lab.docker("plugin", "create", "--compress", "mute", str(plugin_folder(tmp_path, script("sleep 999"), "busybox")))
    assert "not listening" in swarm(lab, "plugin", "enable", "--timeout", 1, "mute", status=1).output
    assert "mute:latest" in swarm(lab, "plugin", "ls", "--filter", "enabled=false").output
    assert "mute:latest" not in swarm(lab, "plugin", "ls", "--filter", "enabled=true").output
    lab.docker("plugin", "rm", "mute")


def test_device_in_a_bind_mounted_dev_is_not_replaced(lab, tmp_path):
    os.mknod(tmp_path / "null", 0o20666, os.makedev(1, 3))
    os.link(tmp_path / "null", tmp_path / "second")
    swarm(lab, "run", "--rm", "-v", f"{tmp_path}:/dev", "--device", f"{tmp_path}/null:/dev/null", "busybox:1", "true")
    assert (tmp_path / "null").samefile(tmp_path / "second")


def test_upgrade_keeps_settings_and_the_propagated_mount(lab):
    config = script("echo $(cat /version)$KEY >>/mnt/runs; echo x >/version; echo $(cat /mnt/runs)",
                    env=[setting("KEY", "")], propagatedMount="/mnt", linux={"allowAllDevices": True}, pidHost=True,
                    mounts=[bind("dev", "/dev", "/dev"), {"destination": "/tmp", "type": "tmpfs"}])
    versions = [publish(lab, "versions", tag, config) for tag in "123"]
    plugin = docker.DockerClient("unix://" + lab.sock(1), version="1.41").plugins.install(versions[0], "kept")
    plugin.configure({"KEY": "secret"})
    assert plugin.settings["Env"] == ["KEY=secret"]
    with pytest.raises(docker.errors.APIError, match="last output: 1secret"):
        plugin.enable()
    lab.docker("plugin", "upgrade", "--skip-remote-check", "--grant-all-permissions", "kept", versions[1])
    swarm(lab, "plugin", "enable", plugin.id[:12], status=1)
    swarm(lab, "plugin", "upgrade", "kept", versions[2], stdin="y\ny\n")
    swarm(lab, "plugin", "enable", "kept", status=1)
    assert swarm(lab, "plugin", "logs", "kept").output == "1secret 2secret 3secret\n"
    plugin.remove()
    audit = swarm(lab, "system", "audit", "--format", "json").output
    assert versions[2] in audit and "/set" in audit and "KEY" not in audit


# ---- rclone ----

# rclone 1.60 deadlocks at startup if its state file lists a mount, as it does after a crash.
START = r"""busybox sed -i 's/"mounts":\[[^]]*]/"mounts":[]/g' cache/docker-plugin.state; exec rclone serve docker "$@"
"""


def rclone_folder(folder):
    config = {"description": "rclone with a local directory as its remote, for the tests", "interface": INTERFACE,
              "entrypoint": ["busybox", "sh", "-c", START, "sh"], "workdir": "/data", "args": setting("args", []),
              "env": [setting("RCLONE_CONFIG", "/data/rclone.conf"), setting("RCLONE_CACHE_DIR", "/data/cache"),
                      setting("RCLONE_BASE_DIR", "/mnt")],
              "linux": {"capabilities": ["CAP_SYS_ADMIN"], "devices": [{"path": "/dev/fuse"}]},
              "mounts": [bind("remote", "/nonexistent", "/remote")],
              "network": {"type": "host"}, "propagatedMount": "/mnt"}
    return plugin_folder(folder, config, "busybox", "rclone", "fusermount3", "fusermount")


@pytest.fixture(scope="module")
def remote(lab):
    """Installs the plugin "rclone" with a volume "files". Returns the directory that holds its data."""
    if not os.path.exists("/dev/fuse"):
        pytest.skip("this machine has no /dev/fuse")
    remote = lab.folder / "remote"
    remote.mkdir()
    swarm(lab, "plugin", "create", RCLONE, rclone_folder(lab.folder / "rclone"))
    swarm(lab, "plugin", "push", RCLONE)
    swarm(lab, "plugin", "rm", RCLONE)
    lab.docker("plugin", "install", "--grant-all-permissions", "--alias", "rclone", RCLONE, f"remote={remote}",
               "args=-v", timeout=180)
    swarm(lab, "volume", "create", "-d", "rclone", "-o", "remote=/remote", "files")
    return remote


def rclone_pids(lab):
    found = []
    for path in pathlib.Path("/proc").glob("[0-9]*"):
        try:
            if (path / "comm").read_text() == "rclone\n" and (path / "ns/net").samefile(f"/run/netns/swl-{lab.name}-1"):
                found.append(int(path.name))
        except OSError:
            continue
    return found


def mounts(lab):
    return [m for m in lab.run("exec", 1, "--", "cat", "/proc/mounts").splitlines() if f"{lab.state}/plugins" in m]


def write(lab, remote, name, *command):
    swarm(lab, *(command or ("run", "--rm", "-v", "files:/v", "busybox:1")), "sh", "-c", f"echo ok >/v/{name}")
    wait_for(name, lambda: (remote / name).read_text() == "ok\n")


def test_plugin_is_no_container_or_image(lab, remote):
    manifest = json.loads(lab.registry.ask("GET", "/v2/rclone/manifests/1", headers={"Accept": MANIFEST})[1])
    assert [d["mediaType"] for d in (manifest["config"], *manifest["layers"])] == [PLUGIN, LAYER]
    assert swarm(lab, "ps", "-aq").output == "" and len(lab.api("GET", "/images/json?all=1")) == 1
    swarm(lab, "system", "prune", "-f")
    write(lab, remote, "run")
    for words in ("plugin ls", "plugin ls -q --no-trunc", "plugin inspect -f {{.Settings.Args}} rclone"):
        assert swarm(lab, *words.split()).output == lab.docker(*words.split()).stdout
    events = swarm(lab, "events", "--since", 1, "--until", "0s", "--filter", "type=plugin", "--format",
                   "{{.Action}}").output
    assert events.split()[-5:] == ["create", "push", "remove", "pull", "enable"]


def test_compose_and_stack_use_the_plugin(lab, remote, tmp_path):
    file = tmp_path / "compose.yml"
    file.write_text("""
services:
  app: {image: "busybox:1", command: sleep 999, stop_signal: SIGKILL, volumes: ["data:/v"]}
volumes:
  data: {driver: rclone, driver_opts: {remote: /remote}}
""")
    compose = ("compose", "-f", file, "-p", "project")
    swarm(lab, *compose, "up", "-d")
    write(lab, remote, "compose", *compose, "exec", "-T", "app")
    swarm(lab, *compose, "down", "-v")
    swarm(lab, "stack", "deploy", "--detach", "--resolve-image", "never", "-c", file, "stack")
    task = lab.wait_running("stack_app", 1, timeout=90)[0]
    write(lab, remote, "stack", "exec", task["Status"]["ContainerStatus"]["ContainerID"])
    swarm(lab, "stack", "rm", "stack")
    wait_for("the removal of the task", lambda: not lab.api("GET", "/containers/json?all=1"))


def test_plugin_survives_swarmd_and_is_restarted_after_a_crash(lab, remote):
    swarm(lab, "run", "-d", "--name", "user", "-v", "files:/v", "busybox:1", "sleep", 999)
    [pid] = rclone_pids(lab)
    lab.run("kill", 1, "swarmd")
    lab.run("start", 1)
    write(lab, remote, "adopted", "exec", "user")
    write(lab, remote, "new-container")
    assert rclone_pids(lab) == [pid]
    assert len([m for m in mounts(lab) if "/files " in m]) == 1
    os.kill(pid, signal.SIGKILL)
    wait_for("a new process", lambda: set(rclone_pids(lab)) - {pid})
    assert "plugin rclone:latest: exited with status 137" in lab.log(1)
    write(lab, remote, "after-crash")
    swarm(lab, "restart", "-t", 0, "user")
    write(lab, remote, "restarted", "exec", "user")
    swarm(lab, "rm", "-f", "user")


@pytest.fixture
def mock(lab, tmp_path):
    with MockVolumePlugin(plugin_dir(lab, 1) / "mock.sock", tmp_path) as plugin:
        yield plugin


def test_shutdown_unmounts_volumes_and_plugin_starts_before_containers(lab, remote, mock):
    for name in ("one", "two"):
        swarm(lab, "run", "-d", "--name", name, "--stop-signal", "KILL", "--mount",
              "src=disk,dst=/v,volume-driver=mock", "busybox:1", "sleep", 999)
    swarm(lab, "run", "-d", "--name", "always", "--restart", "always", "-v", "files:/v", "busybox:1", "sh", "-c",
          "trap 'sleep 0.3; echo ok >/v/last; exit' TERM; echo ok >/v/first; sleep 999 & wait")
    wait_for("the container", lambda: (remote / "first").read_text())
    lab.run("kill", 1, "swarmd", "TERM")
    wait_for("the exit of swarmd", lambda: lab.pid("swarmd", 1) is None)
    lab.run("exec", 1, "--", f"{TODAYS}/swarmd", "--stop-all", "--state-dir", lab.state, "--run-dir",
            os.path.dirname(lab.sock(1)), "--cgroup-parent", f"swarm-lab-{lab.name}-1",
            "--plugin-dir", plugin_dir(lab, 1))
    assert (remote / "last").read_text() == "ok\n"
    assert mock.mounted("disk") == []
    [state] = lab.state.glob("plugins/sandboxes/*/upper/data/cache/docker-plugin.state")
    assert not any(volume["mounts"] for volume in json.loads(state.read_text()))
    assert rclone_pids(lab) == mounts(lab) == []
    for power_failure in (False, True):
        if power_failure:
            lab.run("kill", 1, "all")
        (remote / "first").unlink()
        lab.run("start", 1)
        wait_for("the container", lambda: (remote / "first").read_text(), 90)
    swarm(lab, "rm", "-f", "always", "one", "two")
    swarm(lab, "volume", "rm", "disk")
    assert len(mock.received("Unmount", "disk")) == 2


def test_removal_needs_force_while_in_use_and_keeps_the_remote_data(lab, remote):
    for command, message in (("disable", "is in use"), ("rm", "is in use"), ("enable", "already enabled")):
        assert message in swarm(lab, "plugin", command, "rclone", status=1).output
    assert "disable plugin before" in swarm(lab, "plugin", "set", "rclone", "args=", status=1).output
    lab.docker("plugin", "disable", "-f", "rclone")
    assert rclone_pids(lab) == mounts(lab) == []
    lab.docker("plugin", "enable", "rclone")
    swarm(lab, "run", "-d", "--name", "left", "-v", "files:/v", "busybox:1", "sleep", 999)
    write(lab, remote, "kept", "exec", "left")
    swarm(lab, "plugin", "rm", "-f", "rclone")
    assert rclone_pids(lab) == mounts(lab) == names(lab) == []
    for pattern in ("*.json", "mounts/*", "sandboxes/*", "image/layer/*", "image/blobs/*/*"):
        wait_for(f"the removal of {pattern}", lambda pattern=pattern: not list(lab.state.glob("plugins/" + pattern)))
    assert (remote / "kept").exists()
    swarm(lab, "rm", "-f", "left")
