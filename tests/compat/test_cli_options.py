# SPDX-License-Identifier: Apache-2.0
"""What our client sends to mock daemons of different API versions, and what it takes from config.json."""
import json
import subprocess

import pytest

from helpers.cli import SWARM
from helpers.fake_daemon import FakeDaemon

ANSWERS = [
    ("GET /containers/json", [{"Id": "c" * 64, "Names": ["/first"], "Command": "sh -c 'a\nb \x1b[31m' " + "é" * 9}]),
    ("GET /images/json", [{"Id": "sha256:" + "a" * 64, "RepoTags": ["web:1"]}]),
    ("GET /networks", [{"Name": "net"}]), ("GET /volumes", {"Volumes": [{"Name": "vol"}]}),
    ("GET /secrets", [{"Spec": {"Name": "word"}}]), ("GET /configs", [{"Spec": {"Name": "conf"}}]),
    ("POST .*/create", {"Id": "c" * 64}), ("GET /images/web/history|DELETE /images/web", []),
]


@pytest.fixture
def daemon(tmp_path):
    headers = {"Api-Version": "1.51"}
    server = FakeDaemon(str(tmp_path / "sock"), [(".* /_ping", (200, b"OK", headers)), *ANSWERS])
    server.speak = lambda version: headers.update({"Api-Version": version})
    server.run = lambda *args: subprocess.run(
        [SWARM, "-H", server.host, *args], env={"DOCKER_CONFIG": str(tmp_path)}, text=True,
        stdin=subprocess.DEVNULL, capture_output=True, timeout=30)
    yield server
    server.shutdown()
    server.server_close()


@pytest.mark.parametrize("command, key, since", [
    (["push", "web"], "platform", "1.46"), (["history", "web"], "platform", "1.48"),
    (["save", "web"], "platform", "1.48"), (["inspect", "web"], "platform", "1.49"),
    (["rm", "web"], "platforms", "1.50")])
def test_platform_is_sent_as_json_or_refused_by_version(daemon, command, key, since):
    daemon.speak(since)
    assert daemon.run("image", *command, "--platform", "linux/arm/v7").returncode == 0
    assert json.loads(daemon.taken()[0][2][key]) == {"os": "linux", "architecture": "arm", "variant": "v7"}
    daemon.speak("1.44")
    refused = daemon.run("image", *command, "--platform", "linux/arm/v7")
    assert refused.returncode == 1 and f'"--platform" requires API version {since}' in refused.stderr
    assert daemon.taken() == []
    assert daemon.run("image", *command).returncode == 0


def test_create_sends_the_fields_of_api_1_51(daemon):
    done = daemon.run("create", "--mount", "type=image,src=tools,dst=/t,image-subpath=bin", "--annotation", "a=b",
                      "--mount", "src=v,dst=/v,volume-subpath=s", "--device", "vendor.com/gpu=0", "--gpus", "all",
                      "--network", "name=n,gw-priority=2,driver-opt=com.docker.network.endpoint.ifname=e1", "web")
    assert (done.returncode, done.stderr) == (0, "")
    body = json.loads(daemon.taken()[0][3])
    image, volume = body["HostConfig"]["Mounts"]
    assert image == {"Type": "image", "Source": "tools", "Target": "/t", "ImageOptions": {"Subpath": "bin"}}
    assert volume["VolumeOptions"]["Subpath"] == "s" and body["HostConfig"]["Annotations"] == {"a": "b"}
    requests = body["HostConfig"]["DeviceRequests"]
    assert {"Driver": "cdi", "DeviceIDs": ["vendor.com/gpu=0"]} in requests and -1 in [r.get("Count") for r in requests]
    assert body["NetworkingConfig"]["EndpointsConfig"] == {
        "n": {"GwPriority": 2, "DriverOpts": {"com.docker.network.endpoint.ifname": "e1"}}}


def test_an_older_daemon_does_not_get_to_ignore_a_field_silently(daemon):
    daemon.speak("1.44")
    assert "requires API version 1.45" in daemon.run("create", "--mount", "src=v,dst=/v,volume-subpath=s", "web").stderr
    assert "requires API version 1.48" in daemon.run("network", "create", "--ipv4=false", "n").stderr
    assert daemon.taken() == []
    done = daemon.run("create", "--network", "name=n,gw-priority=2", "web")
    assert done.returncode == 0 and done.stderr.startswith('WARNING: "gw-priority" requires API version 1.48')


@pytest.mark.parametrize("version, warnings", [("1.44", 1), ("1.45", 0)])
def test_the_subpath_of_a_service_gets_a_warning_on_an_older_daemon(daemon, version, warnings):
    daemon.speak(version)
    done = daemon.run("service", "create", "--detach", "--no-resolve-image",
                      "--mount", "src=v,dst=/v,volume-subpath=s", "web")
    assert done.returncode == 0
    assert done.stderr.count('WARNING: "volume-subpath" requires API version 1.45') == warnings


def test_formats_come_from_config_json(daemon, tmp_path):
    (tmp_path / "config.json").write_text(json.dumps({
        "psFormat": "table{{.Names}}\\t{{.Size}}", "imagesFormat": "i {{.Repository}}", "networksFormat": "n {{.Name}}",
        "volumesFormat": "v {{.Name}}", "secretFormat": "s {{.Name}}", "configFormat": "c {{.Name}}"}))
    assert daemon.run("ps").stdout.split() == ["NAMES", "SIZE", "first", "0B"]
    assert daemon.taken()[0][2] == {"size": "1"}
    assert [daemon.run(kind, "ls").stdout for kind in ("image", "network", "volume", "secret", "config")] == [
        "i web\n", "n net\n", "v vol\n", "s word\n", "c conf\n"]
    assert daemon.run("ps", "-q").stdout == "c" * 12 + "\n"
    assert daemon.run("ps", "--format", "{{.Names}}").stdout == "first\n"


def test_ps_escapes_the_command_and_truncates_it_by_characters(daemon):
    assert daemon.run("ps", "--format", "{{.Command}}").stdout == "\"sh -c 'a\\nb \\x1b[31m' é…\"\n"
