# SPDX-License-Identifier: Apache-2.0
"""The visualizer uses port 8080, which users often want to publish, and which not every local user may read."""
import contextlib
import ctypes
import errno
import platform
import select
import socket
import struct
import subprocess

import pytest

from helpers.cli import SWARM
from helpers.lab import ApiError, make_lab, wait_for

PUBLISH = ("run", "-d", "-p", "8080:80", "busybox:1", "sleep", "100000")


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("pageport", 1)
    yield lab
    lab.down()


def listeners(lab):
    return [word for word in lab.run("exec", 1, "--", "ss", "-ltn").split() if word.endswith(":8080")]


def restart_swarmd(lab, **env):
    lab.run("kill", 1, "swarmd", "TERM")
    wait_for("swarmd ends", lambda: not lab.pid("swarmd", 1))
    lab.env.update(env)
    lab.run("start", 1)


def wait_for_leader(lab):
    wait_for("its manager", lambda: "Leader" in lab.docker("node", "ls", check=False).stdout)


def test_restart_of_swarmd_applies_the_address_without_locking_the_manager(lab):
    lab.docker("swarm", "update", "--autolock")
    for address in "127.0.0.1:8080", "", "0.0.0.0:8080":
        restart_swarmd(lab, SWARMD_VISUALIZER_ADDR=address)
        wait_for(f"the address '{address}'", lambda: listeners(lab) == address.split())
        wait_for_leader(lab)
        assert listeners(lab) == address.split()
        with contextlib.nullcontext() if address else pytest.raises(ApiError, match="visualizer-addr"):
            lab.api("POST", "/visualizer/forward?check=1")


def test_manager_is_replaced_only_if_an_option_has_changed(lab):
    pid = lab.manager_pid(1)
    restart_swarmd(lab)
    wait_for_leader(lab)
    assert lab.manager_pid(1) == pid
    restart_swarmd(lab, SWARM_LOG_LEVEL="warn")
    wait_for("a new manager", lambda: lab.manager_pid(1) not in (None, pid))
    wait_for_leader(lab)


def status(lab, user, *curl):
    """The HTTP status that a user of the node gets for each URL; 000 without a response."""
    command = ["nsenter", f"--net=/run/netns/swl-{lab.name}-1", "setpriv", "--reuid", user, "--regid", "65534",
               "--clear-groups", "curl", "-s", "-m", "20", "--noproxy", "*", "-w", "%{stderr}%{http_code} ", *curl]
    return subprocess.run(command, capture_output=True, text=True, timeout=60).stderr.strip()


@pytest.mark.parametrize("address", ["127.0.0.1:8080", "[::1]:8080"])
def test_loopback_port_serves_only_users_of_the_api(lab, address):
    restart_swarmd(lab, SWARMD_VISUALIZER_ADDR=address, SWARMD_SOCKET_GROUP="bin",
                   SWARMD_READ_ONLY_SOCKET_GROUP="daemon")
    url = f"http://{address}/state.json"
    wait_for("the page", lambda: status(lab, "root", url) == "200")
    assert [status(lab, user, url, url) for user in ("bin", "daemon", "nobody", "54321")] == [
        "200 200", "200 200", "403 403", "403 403"]
    r = lab.docker("run", "--rm", "--network", "host", "busybox:1", "wget", "-qO-", url, check=False)
    assert "403" in r.stderr and "node1" not in r.stdout


def test_password_or_public_address_admits_any_local_user(lab, tmp_path):
    url = "http://127.0.0.1:8080/state.json"
    (tmp_path / "password").write_text("opensesame\n")
    restart_swarmd(lab, SWARMD_VISUALIZER_ADDR="127.0.0.1:8080", SWARMD_VISUALIZER_PASSWORD_FILE=f"{tmp_path}/password")
    wait_for("the password", lambda: status(lab, "nobody", "-u", "x:opensesame", url) == "200")
    assert status(lab, "root", url) == "401"
    restart_swarmd(lab, SWARMD_VISUALIZER_ADDR="0.0.0.0:8080", SWARMD_VISUALIZER_PASSWORD_FILE="")
    wait_for("the open page", lambda: status(lab, "nobody", url) == "200")


def deny_netlink():
    """A seccomp filter with which the client cannot ask who owns a connection, as on macOS."""
    load, equal, answer = 0x20, 0x15, 0x06
    call = {"x86_64": 41, "aarch64": 198}[platform.machine()]
    code = [(load, 0, 0, 0), (equal, 0, 3, call), (load, 0, 0, 16), (equal, 0, 1, socket.AF_NETLINK),
            (answer, 0, 0, 0x50000 | errno.ENOSYS), (answer, 0, 0, 0x7fff0000)]
    program = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *x) for x in code))
    assert ctypes.CDLL(None).prctl(22, 2, struct.pack("HP", len(code), ctypes.addressof(program))) == 0


@contextlib.contextmanager
def client_url(lab, **options):
    wait_for("the page", lambda: status(lab, "root", "http://127.0.0.1:8080/state.json") == "200")
    command = ["nsenter", f"--net=/run/netns/swl-{lab.name}-1", SWARM, "-H", "unix://" + lab.sock(1), "visualizer"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, **options) as process:
        try:
            assert select.select([process.stdout], [], [], 30)[0]
            yield process.stdout.readline().split()[-1]
        finally:
            process.terminate()


def test_client_serves_only_its_own_user(lab):
    with client_url(lab) as url:
        assert [status(lab, user, url + "state.json") for user in ("root", "nobody")] == ["200", "000"]
    with client_url(lab, preexec_fn=deny_netlink) as url:
        server, secret, _ = url.rsplit("/", 2)
        assert len(secret) == 32 and status(lab, "nobody", url, url + "app.js", url + "state.json") == "200 200 200"
        assert status(lab, "nobody", server + "/state.json", f"{server}/{'0' * 32}/state.json") == "000 000"


def test_port_conflict_error_names_the_visualizer_option(lab):
    wait_for("the page", lambda: ":8080" in lab.run("exec", 1, "--", "ss", "-ltn"))
    assert 'move the page with "visualizer-addr" in swarmd.conf' in lab.docker(*PUBLISH, check=False).stderr
    restart_swarmd(lab, SWARMD_VISUALIZER_ADDR="")
    wait_for("the port closes", lambda: not listeners(lab))
    wait_for_leader(lab)
    lab.docker(*PUBLISH)


@pytest.mark.slow
def test_page_is_forwarded_although_its_port_is_in_use(lab):
    restart_swarmd(lab, SWARMD_VISUALIZER_ADDR="0.0.0.0:2377")
    wait_for("the conflict", lambda: "visualizer reachable only with" in lab.log(1))
    wait_for_leader(lab)
    lab.api("POST", "/visualizer/forward?check=1")
