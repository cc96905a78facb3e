# SPDX-License-Identifier: Apache-2.0
"""Regression tests for vulnerabilities that other engines have had in containers, images and the API.

If a protection were missing, only a canary file in the test's directory or the lab's node would be affected."""
import contextlib
import ctypes
import json
import os
import pathlib
import resource
import select
import socket
import subprocess
import tarfile
import threading

import pytest

from helpers.lab import ApiError, UnixHTTP, make_lab, wait_for
from helpers.mock_registry import Odd
from helpers.registries import digest, layer

IMAGE = "busybox:1"
LIBC = ctypes.CDLL(None)
AT_FDCWD, RENAME_EXCHANGE, IN_OPEN = -100, 2, 0x20
MIB = 1 << 20


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("guards", 1)
    yield lab
    lab.down()


@pytest.fixture
def canary(tmp_path):
    path = tmp_path / "outside/canary"
    path.parent.mkdir()
    path.write_text("untouched")
    yield path
    assert list(path.parent.iterdir()) == [path] and path.read_text() == "untouched"


@pytest.fixture
def shared(tmp_path):
    (tmp_path / "shared").mkdir()
    return tmp_path / "shared"


@pytest.fixture
def registry(lab):
    odd = Odd(lab, 5001)
    yield odd
    odd.end()


def run(lab, script, *options, image=IMAGE, check=True):
    return lab.docker("run", "--rm", *options, image, "sh", "-ec", script, check=check)


def start(lab, *options):
    return lab.docker("run", "-d", *options, IMAGE, "sleep", "100000").stdout.strip()


def send(lab, method, path, body, **headers):
    """Sends a request and returns the status. The response may arrive before the whole body is sent."""
    with contextlib.closing(UnixHTTP(lab.sock(1), 60)) as c:
        with contextlib.suppress(BrokenPipeError, ConnectionResetError):
            c.request(method, path, body, {"Content-Type": "application/json", **headers})
        return c.getresponse().status


def peak_bytes(lab):
    return int(pathlib.Path(f"/proc/{lab.pid('swarmd', 1)}/status").read_text().split("VmHWM:")[1].split()[0]) << 10


# ---- the sandbox ----

def test_runtime_binary_is_on_a_read_only_mount(lab):
    """ETXTBSY is not enough protection, because an open file descriptor can outlive the process."""
    pid = lab.api("GET", f"/containers/{start(lab, '--init')}/json")["State"]["Pid"]
    assert os.statvfs(f"/proc/{pid}/exe").f_flag & os.ST_RDONLY


def test_exec_inherits_no_descriptors_groups_or_capabilities(lab):
    name = start(lab, "-u", "7:8", "--group-add", "9")
    said = lab.docker("exec", name, "sh", "-c", "ls /proc/$$/fd; grep -E '^(Groups|CapInh)' /proc/$$/status").stdout
    assert said.split() == ["0", "1", "2", "Groups:", "8", "9", "CapInh:", "0" * 16]
    for fd in range(3, 21):
        assert lab.docker("exec", "-u", "0", "-w", f"/proc/self/fd/{fd}", name, "true", check=False).returncode != 0


def test_masked_paths_do_not_use_the_containers_dev_null(lab, shared, canary):
    (shared / "null").symlink_to(canary)
    assert run(lab, "stat -c %t:%T /proc/interrupts", "-v", f"{shared}:/dev",
               "-v", f"{canary}:{canary}:ro").stdout == "1:3\n"


def test_console_is_not_opened_by_path(lab, shared, canary):
    for name in ("0", "ptmx"):
        (shared / name).symlink_to(canary)
    assert run(lab, "echo seen >/dev/console", "-t", "-v", f"{shared}:/dev/pts",
               "-v", f"{canary}:{canary}:ro").stdout.strip() == "seen"


@pytest.mark.parametrize("folder", ["/proc/sys/net/core", "/shared/link"])
def test_mounts_cannot_redirect_writes_to_proc(lab, shared, canary, folder):
    (shared / "link").symlink_to("/proc/sys/net/core")
    r = run(lab, "true", "--sysctl", "net.core.somaxconn=77", "-v", f"{shared}:/shared",
            "-v", f"{canary}:{folder}/somaxconn", check=False)
    assert "cannot be mounted because it is inside /proc" in r.stderr


def test_side_channels_are_masked(lab, shared):
    """Uses a fake /sys, because few machines have all of these paths."""
    for folder in ("virtual/powercap", "system/cpu/cpu12/thermal_throttle", "harmless"):
        (shared / "devices" / folder).mkdir(parents=True)
        (shared / "devices" / folder / "count").touch()
    assert run(lab, "cat /proc/interrupts; find /sys -name count", "-v", f"{shared}:/sys").stdout == (
        "/sys/devices/harmless/count\n")


def test_local_users_cannot_access_layers_or_volumes(lab):
    lab.docker("run", "--name", "wrote", "-v", "wrote:/v", IMAGE, "touch", "/left", "/v/left")
    lab.docker("commit", "wrote", "wrote")
    run(lab, "true", image="wrote")
    state = f"/var/lib/swarm-lab/{lab.name}/1"
    places = [f"{folder}/left" for folder, _, files in os.walk(state) if "left" in files]
    assert len(places) == 3
    assert subprocess.run(["ls", "-d", state, *places], user=65534, group=65534, extra_groups=[], text=True,
                          capture_output=True, timeout=30).stdout.split() == [state]


def test_no_daemon_has_an_abstract_socket(lab):
    sockets = run(lab, "cat /proc/net/unix", "--network", "host").stdout
    assert "swarm.sock" in sockets and " @" not in sockets


def test_apparmor_profile_that_cannot_be_applied_is_rejected(lab):
    assert 'AppArmor profile "absent"' in run(lab, "true", "--security-opt", "apparmor=absent", check=False).stderr
    run(lab, "true", "--security-opt", "apparmor=unconfined")
    lab.create("armored", ContainerSpec={"Image": IMAGE, "Command": ["sleep", "100000"],
                                         "Privileges": {"AppArmor": {"Mode": "default"}}})
    if "name=apparmor" in lab.api("GET", "/info")["SecurityOptions"]:
        lab.wait_running("armored", 1)
    else:
        wait_for("a task says why", lambda: any('AppArmor profile "swarm-default"' in t["Status"].get("Err", "")
                                                for t in lab.tasks("armored")), 60)
    lab.api("DELETE", "/services/armored")


# ---- cp ----

def test_cp_does_not_follow_a_directory_swapped_for_a_symlink(lab, shared, canary):
    (shared / "a").mkdir()
    (shared / "b").symlink_to(canary.parent)
    archive = f"/containers/{start(lab, '-v', f'{shared}:/shared')}/archive?path=/shared"
    done, answers = threading.Event(), []

    def swap():
        while not done.is_set():
            LIBC.renameat2(AT_FDCWD, bytes(shared / "a"), AT_FDCWD, bytes(shared / "b"), RENAME_EXCHANGE)

    def met_both_often():
        answers.append(send(lab, "PUT", archive + "/a", layer({"canary": b"copied"})))
        with contextlib.suppress(ApiError):
            said.append(lab.api("GET", archive + "/a/canary"))
        return min(answers.count(200), answers.count(404)) >= 50

    said, swapper = [], threading.Thread(target=swap)
    swapper.start()
    try:
        wait_for("copies meet both the folder and the link", met_both_often, 180, every=0)
    finally:
        done.set()
        swapper.join()
    assert said and not any(b"untouched" in tar for tar in said)


def test_cp_opens_no_library_of_the_container(lab, shared):
    watch = LIBC.inotify_init1(os.O_CLOEXEC)
    for name in ("etc/nsswitch.conf", "lib/libnss_files.so.2", "lib/libnss_compat.so.2", "lib/libnss_systemd.so.2",
                 f"usr/lib/{os.uname().machine}-linux-gnu/gconv/gconv-modules"):
        (shared / name).parent.mkdir(parents=True, exist_ok=True)
        (shared / name).write_text("passwd: compat\ngroup: compat\n")
        assert LIBC.inotify_add_watch(watch, bytes(shared / name), IN_OPEN) > 0
    name = start(lab, *(f"--volume={shared}/{folder}:/{folder}" for folder in ("etc", "lib", "usr/lib")))
    entry = tarfile.TarInfo("größe")
    entry.uid, entry.uname, entry.gname = 7, "somebody", "some"
    with open(watch, "rb") as opened:
        assert send(lab, "PUT", f"/containers/{name}/archive?path=/", entry.tobuf() + bytes(1024)) == 200
        assert lab.api("GET", f"/containers/{name}/archive?path=/gr%C3%B6%C3%9Fe")
        assert not select.select([opened], [], [], 0)[0]
        lab.docker("exec", name, "cat", "/etc/nsswitch.conf")
        assert select.select([opened], [], [], 30)[0], "the watch sees nothing"


# ---- images ----

@pytest.mark.parametrize("what", ["manifest", "config"])
@pytest.mark.parametrize("spoil", [lambda text: text[:-9], lambda text: text + b" " * 64 * MIB,
                                   lambda text: b"[" * MIB], ids=["cut", "huge", "deep"])
def test_malformed_manifest_or_config_is_rejected_in_bounded_memory(lab, registry, what, spoil):
    registry.image("1", {"a": b"a"})
    manifest = json.loads(registry.manifests["1"])
    if what == "config":
        config = spoil(registry.blobs[manifest["config"]["digest"]])
        registry.blobs[digest(config)] = config
        manifest["config"].update(digest=digest(config), size=len(config))
    text = json.dumps(manifest).encode()
    text = spoil(text) if what == "manifest" else text
    registry.manifests = {"1": text, digest(text): text}
    before = peak_bytes(lab)
    assert lab.docker("pull", "localhost:5001/spoilt:1", check=False).returncode == 1
    assert any(("/blobs/" if what == "config" and len(config) <= MIB else "/manifests/") in path
               for path, _ in registry.seen)
    assert peak_bytes(lab) - before < 48 * MIB
    assert lab.docker("images", "-q", "localhost:5001/spoilt").stdout == ""


def test_build_cache_is_reused_only_on_the_same_base_image(lab, monkeypatch):
    monkeypatch.setenv("DOCKER_BUILDKIT", "0")

    def built_on(base):
        lab.docker("build", "-t", "base", "-", stdin=f"FROM {IMAGE}\n{base}\n")
        lab.docker("build", "-t", "top", "--cache-from", "top", "-",
                   stdin="FROM base\nRUN cat /proc/sys/kernel/random/uuid >/made\n")
        return run(lab, "cat /made", image="top").stdout

    assert built_on("ENV A=1") == built_on("ENV A=1")
    bases = ["ENV A=1", "ENV A=2", "ENV A=2\nHEALTHCHECK CMD true", "ENV A=2\nONBUILD LABEL a=b",
             "ENV A=2\nRUN touch /x"]
    assert len(set(map(built_on, bases))) == len(bases)


# ---- the API ----

@pytest.mark.parametrize("kind, body", [
    ("containers", {"Image": IMAGE, "Cmd": ["true"]}),
    ("services", {"Name": "whole", "TaskTemplate": {"ContainerSpec": {"Image": IMAGE}},
                  "Mode": {"Replicated": {"Replicas": 0}}})])
def test_request_body_is_processed_completely_or_rejected(lab, kind, body):
    path, text = f"/{kind}/create?name=whole", json.dumps(body).encode()
    assert send(lab, "POST", path, text, **{"Content-Length": "0"}) == 400
    assert send(lab, "POST", path, text + b" " * 8 * MIB) == 413
    assert send(lab, "POST", path, iter([text, b" " * 8 * MIB])) == 413
    assert send(lab, "POST", path, b'{"Labels":' + b"[" * MIB) == 400
    assert send(lab, "POST", path, text) == 201, "the name was free until now"


def test_idle_and_slow_clients_do_not_block_others(lab):
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    count, before = min(10000, most // 2), peak_bytes(lab)
    beginnings = (b"", b"GET /info HTTP/1.1\r\nHost: ",
                  b"POST /containers/create HTTP/1.1\r\nHost: a\r\nContent-Length: 4000000\r\n\r\n{")
    with contextlib.ExitStack() as clients:
        for i in range(count):
            client = clients.enter_context(socket.socket(socket.AF_UNIX))
            client.settimeout(60)
            wait_for("room in the backlog", lambda: client.connect_ex(lab.sock(1)) == 0, 60)
            client.sendall(beginnings[i % 3])
        assert run(lab, "echo served").stdout == "served\n"
        assert peak_bytes(lab) - before < count * 64 << 10
