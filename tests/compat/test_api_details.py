# SPDX-License-Identifier: Apache-2.0
"""Defaults, inspect output and behaviour of old API versions that Docker's clients rely on."""
import json
import os
import socket

import pytest

from helpers.cli import swarm
from helpers.lab import ApiError, UnixHTTP, make_lab, wait_for

LOG_DRIVER = {"Name": "local", "Options": {"max-file": "7"}}


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("details", 1, join=False)
    try:
        lab.api("POST", "/swarm/init", {"ListenAddr": "0.0.0.0:2377", "AdvertiseAddr": lab.ip(1),
                                        "Spec": {"TaskDefaults": {"LogDriver": LOG_DRIVER}}})
        lab.node_after_init = lab.nodes()[0]
        yield lab
    finally:
        lab.down()


def start(lab, version="1.51", name="", **host):
    body = {"Image": "busybox:1", "Cmd": ["sleep", "1000"], "Env": ["PASSWORD=secret"],
            "HostConfig": {"NetworkMode": "none", **host}}
    ident = lab.api("POST", f"/v{version}/containers/create?name={name}", body)["Id"]
    lab.api("POST", f"/containers/{ident}/start")
    return ident


def inspect(lab, ident):
    return lab.api("GET", f"/containers/{ident}/json")


def test_init_without_a_pool_shows_the_default(lab):
    assert lab.api("GET", "/swarm")["DefaultAddrPool"] == ["10.0.0.0/8"]


def test_default_log_driver_applies_to_new_tasks_without_their_own(lab):
    def driver_of_new(name, **task):
        lab.create(name, **task)
        lab.wait_running(name, 1)
        return inspect(lab, lab.running(name)[0]["Status"]["ContainerStatus"]["ContainerID"])["HostConfig"]["LogConfig"]

    def update(**defaults):
        version = lab.api("GET", "/swarm")["Version"]["Index"]
        lab.api("POST", f"/swarm/update?version={version}", {"TaskDefaults": defaults})
        return lab.api("GET", "/swarm")["Spec"]["TaskDefaults"].get("LogDriver")

    assert driver_of_new("default") == {"Type": "local", "Config": {"max-file": "7"}}
    assert driver_of_new("own", LogDriver={"Name": "none"})["Type"] == "none"
    assert update() == update(LogDriver={"Name": "unknown"}) == update(LogDriver={"Name": "gelf"}) == LOG_DRIVER
    wait_for("the warning", lambda: "TaskDefaults.LogDriver is ignored" in lab.log(1))
    assert update(LogDriver={}) is None
    assert driver_of_new("later")["Type"] == "json-file"
    assert update(LogDriver=LOG_DRIVER) == LOG_DRIVER


def test_node_version_from_just_after_init_is_valid_for_one_update(lab):
    node = lab.node_after_init
    path = f"/nodes/{node['ID']}/update?version={node['Version']['Index']}"
    lab.api("POST", path, dict(node["Spec"], Labels={"a": "b"}))
    with pytest.raises(ApiError, match="out of sequence"):
        lab.api("POST", path, node["Spec"])


def test_old_clients_change_the_networks_beside_the_task_template(lab):
    def update(api, network):
        service = lab.service("old")
        reply = lab.api("POST", f"/v{api}/services/old/update?version={service['Version']['Index']}",
                        dict(service["Spec"], Networks=[{"Target": network}]))
        return [n["Target"] for n in lab.service("old")["Spec"]["TaskTemplate"]["Networks"]], str(reply["Warnings"])

    a, b = (lab.api("POST", "/networks/create", {"Name": name, "Driver": "overlay"})["Id"] for name in ("n1", "n2"))
    lab.create("old", replicas=0, Networks=[{"Target": a}])
    assert update("1.41", b)[0] == update("1.41", b)[0] == [b]
    networks, warnings = update("1.44", a)
    assert networks == [b] and "Networks is ignored" in warnings


def test_templates_can_test_omitted_fields(lab):
    lab.create("fresh", replicas=0)
    template = "{{if .UpdateStatus}}x{{end}}{{.UpdateStatus}} {{json .JobStatus}}"
    assert swarm(lab, "service", "inspect", "-f", template, "fresh").stdout.strip() == "<nil> null"
    for field in "UpdateStatus", "Misspelt":
        assert f'key "{field}"' in swarm(lab, "service", "inspect", "-f", "{{.%s.State}}" % field, "fresh",
                                         fails=True).stderr
    assert swarm(lab, "inspect", "-f", "{{if .State.Health}}x{{else}}none{{end}}", start(lab)).stdout.strip() == "none"


def test_ipc_is_shareable_before_api_1_40(lab):
    start(lab, IpcMode="container:" + start(lab, "1.39"))
    for ident in start(lab, "1.40"), start(lab, "1.39", IpcMode="private"):
        assert inspect(lab, ident)["HostConfig"]["IpcMode"] == "private"


def test_commit_records_its_container_without_the_environment(lab):
    ident = start(lab)
    image = lab.api("POST", f"/commit?container={ident}", {"Env": ["PASSWORD="]})["Id"]
    old = lab.api("GET", f"/v1.44/images/{image}/json")
    assert (old["Container"], old["ContainerConfig"]["Image"]) == (ident, "busybox:1")
    assert "secret" not in json.dumps(old)
    assert lab.api("GET", f"/v1.45/images/{image}/json")["Container"] == ""


def test_ipam_options_are_shown_as_they_were_sent(lab):
    for i, options in enumerate([None, {}]):
        lab.api("POST", "/networks/create", {"Name": f"local{i}", "IPAM": {"Options": options}})
        assert lab.api("GET", f"/networks/local{i}")["IPAM"]["Options"] == options


def test_name_of_a_link_selects_the_linked_container(lab):
    db = start(lab, name="db", NetworkMode="bridge")
    start(lab, name="web", NetworkMode="bridge", Links=["db:x"])
    assert inspect(lab, "web/x")["Id"] == inspect(lab, "/web/x")["Id"] == db
    assert lab.docker("exec", "web/x", "hostname").stdout.strip() == db[:12]
    for method, path in ("GET", "web/y/json"), ("DELETE", "web/x?force=1"):
        with pytest.raises(ApiError, match="No such container"):
            lab.api(method, "/containers/" + path)


def test_removed_pids_limit_is_shown_as_zero(lab):
    ident = start(lab, PidsLimit=0)
    assert inspect(lab, ident)["HostConfig"]["PidsLimit"] is None
    for api, limit, shown in ("1.39", 9, 9), ("1.39", 0, 9), ("1.40", 0, 0), ("1.40", 8, 8), ("1.40", -1, 0):
        lab.api("POST", f"/v{api}/containers/{ident}/update", {"PidsLimit": limit})
        assert inspect(lab, ident)["HostConfig"]["PidsLimit"] == shown


def test_one_shot_stats_have_no_previous_sample(lab):
    stats = lab.api("GET", f"/containers/{start(lab)}/stats?stream=0&one-shot=1")
    assert stats["precpu_stats"]["online_cpus"] == 0 < stats["cpu_stats"]["online_cpus"]


@pytest.mark.parametrize("path", ["/session", "/grpc"])
def test_upgrade_to_h2c_needs_no_connection_header(lab, path):
    with socket.socket(socket.AF_UNIX) as s:
        s.settimeout(30)
        s.connect(lab.sock(1))
        request = f"POST {path} HTTP/1.1\r\nHost: d\r\nUpgrade: h2c\r\nX-Docker-Expose-Session-Uuid: u\r\n\r\n"
        s.sendall(request.encode())
        assert s.makefile("rb").readline().split()[1] == b"101"


def test_json_is_accepted_with_another_content_type(lab):
    connection = UnixHTTP(lab.sock(1), 30)
    connection.request("POST", "/volumes/create", '{"Name": "plain"}', {"Content-Type": "text/plain"})
    assert json.load(connection.getresponse())["Name"] == "plain"
    connection.close()


def test_empty_dns_entries_are_left_out(lab):
    empty = start(lab, NetworkMode="host", Dns=[""], DnsSearch=[""], DnsOptions=[""])
    plain = start(lab, NetworkMode="host")
    assert len({swarm(lab, "exec", name, "cat", "/etc/resolv.conf").stdout for name in (empty, plain)}) == 1


def test_empty_mtab_of_the_image_becomes_a_link(lab):
    image = swarm(lab, "build", "-q", "-", stdin="FROM busybox:1\nRUN rm /etc/mtab && touch /etc/mtab\n").stdout.strip()
    assert swarm(lab, "run", "--rm", "--pull", "never", "--read-only", image, "readlink",
                 "/etc/mtab").stdout.strip() == "/proc/mounts"


def test_bind_in_the_state_directory_follows_the_mounts_of_the_node(lab):
    def on_node(script):
        lab.run("exec", 1, "--", "sh", "-ec", script)

    root = lab.api("GET", "/info")["DockerRootDir"]
    on_node(f"mkdir {root}/d; mount -t tmpfs --make-shared d {root}/d; mkdir {root}/d/later")
    ident = start(lab, Binds=[f"{root}/d:/in", f"{os.path.dirname(root)}:/above:ro", f"{root}/d:/own:rprivate",
                              "/usr:/other:ro"])
    assert {m["Destination"]: m["Propagation"] for m in inspect(lab, ident)["Mounts"]} == {
        "/in": "rslave", "/above": "rslave", "/own": "rprivate", "/other": "rprivate"}
    on_node(f"mount -t tmpfs later {root}/d/later")
    mounts = swarm(lab, "exec", ident, "cat", "/proc/mounts").stdout.strip()
    assert " /in/later " in mounts and " /own/later " not in mounts
    on_node(f"umount {root}/d/later {root}/d")
    assert "/later " not in swarm(lab, "exec", ident, "cat", "/proc/mounts").stdout.strip()


def test_classic_builder_runs_every_stage_up_to_the_target(lab):
    text = "FROM busybox:1 AS first\nFROM busybox:1 AS check\nRUN exit 9\nFROM busybox:1\n"
    assert "code: 9" in swarm(lab, "build", "--force-rm", "-", stdin=text, fails=True,
                              env={"DOCKER_BUILDKIT": "0"}).stderr
    swarm(lab, "build", "--target", "first", "-", stdin=text, env={"DOCKER_BUILDKIT": "0"})
    swarm(lab, "build", "-", stdin=text, env={"DOCKER_BUILDKIT": "1"})


def test_build_with_many_variables(lab):
    first = " ".join(f"A{i}={i}" for i in range(20000))
    second = " ".join(f"A{i}=${{A{i}}}x" for i in range(20000))
    swarm(lab, "build", "-q", "-", stdin=f"FROM busybox:1\nENV {first}\nENV {second}\nRUN test $A7$A19999 = 7x19999x\n")
