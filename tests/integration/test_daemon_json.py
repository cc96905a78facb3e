# SPDX-License-Identifier: Apache-2.0
"""Docker's daemon.json supplies defaults for options not set for swarmd."""
import json
import socket
import subprocess

import pytest

from helpers.cli import BIN
from helpers.inside import Netns
from helpers.lab import Lab, wait_for

SETTINGS = {
    "bip": "10.201.0.1/24", "mtu": 1300, "ip": "127.0.0.1", "labels": ["disk=ssd"],
    "default-address-pools": [{"base": "10.202.0.0/16", "size": 26}],
    "dns": ["192.168.150.53"], "dns-search": ["corp.test"], "dns-opts": ["timeout:1"],
    "default-ulimits": {"nofile": {"Name": "nofile", "Soft": 500, "Hard": 600}}, "default-shm-size": "8M",
    "init": True, "no-new-privileges": True, "log-driver": "local", "log-opts": {"max-size": "1m"},
    "hosts": ["fd://", "tcp://127.0.0.1:2375"],
    "live-restore": True, "storage-driver": "overlay2", "icc": False, "data-root": "/srv/docker"}


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    lab = Lab("daemonjson")
    lab.folder = tmp_path_factory.mktemp("docker")
    (lab.folder / "daemon.json").write_text(json.dumps(SETTINGS))
    (lab.folder / "swarmd.conf").write_text("")
    lab.env.update(SWARMD_REGISTRY_CONFIG=str(lab.folder), SWARMD_CONFIG=str(lab.folder / "swarmd.conf"))
    try:
        lab.up(1)
        lab.images("busybox")
        yield lab
    finally:
        lab.down()


def restart(lab, text, own="", encoding="utf-8"):
    """Restarts swarmd with these files and returns /info."""
    (lab.folder / "daemon.json").write_text(text, encoding=encoding)
    (lab.folder / "swarmd.conf").write_text(own)
    lab.run("kill", 1, "swarmd")
    lab.run("start", 1)
    return lab.api("GET", "/info")


def named(info):
    return {w.split('"')[1] for w in info["Warnings"] or [] if "is ignored" in w}


def sees(lab, script, *options):
    return lab.docker("run", "--rm", *options, "busybox:1", "sh", "-c", script).stdout.split()


def test_container_defaults_apply_unless_overridden(lab):
    look = "ulimit -n; grep /dev/shm /proc/mounts | grep -o 'size=[0-9]*k'; echo $PPID; cat /etc/resolv.conf"
    assert sees(lab, look) == "500 size=8192k 1 nameserver 192.168.150.53 search corp.test options timeout:1".split()
    own = sees(lab, look, "--ulimit", "nofile=70", "--shm-size", "1m", "--init=false", "--dns", "192.168.150.54")
    assert own[:5] == "70 size=1024k 0 nameserver 192.168.150.54".split()
    assert sees(lab, "grep NoNewPrivs /proc/self/status; cat /sys/class/net/eth0/mtu")[1:] == ["1", "1300"]


def test_addresses_and_logs(lab):
    lab.docker("run", "-d", "--name", "one", "-p", "8000:80", "busybox:1", "sleep", "1000")
    one = lab.api("GET", "/containers/one/json")
    assert one["NetworkSettings"]["Gateway"] == "10.201.0.1"
    assert one["HostConfig"]["LogConfig"] == {"Type": "local", "Config": {"max-size": "1m"}}
    assert lab.docker("port", "one").stdout == "80/tcp -> 127.0.0.1:8000\n"
    for name, subnet in (("a", "10.202.0.0/26"), ("b", "10.202.0.64/26")):
        lab.docker("network", "create", name)
        assert lab.api("GET", "/networks/" + name)["IPAM"]["Config"][0]["Subnet"] == subnet
    assert lab.run("exec", 1, "curl", "-s", "http://127.0.0.1:2375/_ping") == "OK"


def test_engine_labels_are_used_for_placement(lab):
    assert lab.api("GET", "/info")["Labels"] == ["disk=ssd"]
    lab.create("fast", Placement={"Constraints": ["engine.labels.disk==ssd"]})
    lab.wait_running("fast", 1)


def test_unsupported_keys_are_reported(lab):
    assert named(lab.api("GET", "/info")) == {"icc", "data-root"}
    assert 'daemon.json: "icc" is ignored' in lab.log(1)


def test_swarmd_conf_takes_precedence(lab):
    info = restart(lab, json.dumps(SETTINGS), "log-driver = json-file\nlabel = own=1\n")
    assert (info["LoggingDriver"], info["Labels"]) == ("json-file", ["own=1"])


def test_userns_remap_is_inherited(lab):
    assert "name=userns" in restart(lab, '{"userns-remap": "default"}')["SecurityOptions"]


def test_invalid_values_are_reported_and_ignored(lab):
    wrong = {"log-driver": "awslogs", "hosts": ["tcp://0.0.0.0:2375"], "dns": ["name"], "bip": "10.0.0.1", "mtu": 5,
             "group": "no-such-group", "default-ulimits": {"nofile": {"Soft": 2, "Hard": 1}},
             "default-address-pools": [{"base": "10.0.0.0/24", "size": 16}]}
    info = restart(lab, json.dumps({**wrong, "labels": ["a=b"]}))
    assert named(info) == set(wrong) and info["Labels"] == ["a=b"]


@pytest.mark.parametrize("text, cause", [
    (b'{"userns-remap": "no-such-user"}', '"userns-remap": '), (b'{"ip": "localhost"}', '"ip": '),
    (b'{\n"ip": "127.0.0.1",\n}', "line 3: "), ('{"ip": "127.0.0.1"}'.encode("utf-16"), "line 1: ")],
    ids=["user", "address", "syntax", "utf-16"])
def test_protection_that_cannot_be_applied_prevents_the_start(tmp_path, text, cause):
    (tmp_path / "daemon.json").write_bytes(text)
    r = subprocess.run([f"{BIN}/swarmd", "--config", "/dev/null", "--registry-config", tmp_path, "--check"],
                       capture_output=True, text=True, timeout=60)
    assert r.returncode == 1
    assert any(i["Fatal"] and "daemon.json: " + cause in i["Message"] for i in json.loads(r.stdout))


def test_access_that_a_plugin_restricts_is_not_granted(lab):
    settings = {"authorization-plugins": ["opa"], "hosts": ["tcp://127.0.0.1:2375"], "group": "users"}
    info = restart(lab, json.dumps(settings))
    assert named(info) == {"authorization-plugins", "hosts", "group"}
    assert "2375" not in lab.run("exec", 1, "ss", "-ltn")


def test_port_in_use_by_dockerd_is_skipped(lab):
    with Netns(name=f"swl-{lab.name}-1"):
        other = socket.create_server(("127.0.0.1", 2380))
    with other:
        restart(lab, '{"hosts": ["tcp://127.0.0.1:2380"]}')
    wait_for("a word", lambda: '"hosts" is ignored: host: listen on tcp://127.0.0.1:2380' in lab.log(1))


def test_byte_order_mark_is_accepted_and_syntax_errors_are_reported(lab):
    assert restart(lab, '{\r\n"labels": ["in=Köln"]\r\n}', encoding="utf-8-sig")["Labels"] == ["in=Köln"]
    assert "daemon.json is ignored: line 2: " in restart(lab, "{\n// why\n}")["Warnings"][-1]
