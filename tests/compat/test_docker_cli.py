# SPDX-License-Identifier: Apache-2.0
"""The stock docker client against our daemons, as a person types it."""
import json
import os
import re
import subprocess
import threading

import pytest

from helpers.lab import ApiError, make_lab, needs_docker_28, wait_for

STACK = """
version: "3.8"
services:
  front:
    image: busybox:1
    command: sh -c 'echo front > /www/index.html; exec httpd -f -p 80 -h /www'
    ports: ["8090:80"]
    networks: [inner]
    deploy:
      replicas: 2
      resources: {limits: {cpus: "0.5", memory: 64M}}
  back:
    image: busybox:1
    command: sleep 100000
    networks: [inner]
    deploy:
      placement: {constraints: [node.role == manager]}
networks:
  inner:
"""


@pytest.fixture(scope="module")
def machines():
    """Two nodes that start outside a swarm."""
    lab = make_lab("compat", 2, join=False)
    yield lab
    lab.down()


@pytest.fixture(scope="module")
def lab(machines):
    """The same nodes as a manager and a worker. The test of "swarm init" may have created the swarm already."""
    if machines.api("GET", "/info")["Swarm"]["LocalNodeState"] == "inactive":
        machines.docker("swarm", "init", "--advertise-addr", machines.ip(1))
        token = machines.api("GET", "/swarm")["JoinTokens"]["Worker"]
        machines.docker("swarm", "join", "--token", token, machines.ip(1), node=2)
    return machines


def test_version_and_info(machines):
    assert "1.51" in machines.docker("version").stdout
    assert "Swarm: inactive" in machines.docker("info").stdout


def test_swarm_init_prints_the_join_command_and_it_works(machines):
    lab = machines
    out = lab.docker("swarm", "init", "--advertise-addr", "eth0", "--listen-addr", "0.0.0.0:2388",
                     "--task-history-limit", "7", "--cert-expiry", "48h", "--dispatcher-heartbeat", "3s").stdout
    assert out.startswith("Swarm initialized: current node (")
    token = re.search(r"docker swarm join --token (SWMTKN-1-\S+) (\S+)", out)
    out = lab.docker("swarm", "join", "--token", token[1], "--advertise-addr", lab.ip(2), token[2],
                     node=2).stdout
    assert "This node joined a swarm as a worker." in out
    assert token[2] == lab.ip(1) + ":2388"  # what it listens on is what it advertises
    info = lab.docker("info").stdout
    assert "Task History Retention Limit: 7\n" in info
    assert "Expiry Duration: 2 days\n" in info and "Heartbeat Period: 3 seconds\n" in info
    assert lab.docker("swarm", "join-token", "-q", "worker").stdout.strip() == token[1]


def test_nodes(lab):
    rows = lab.docker("node", "ls", "--format",
                      "{{.Hostname}} {{.Status}} {{.Availability}} {{.ManagerStatus}}").stdout
    assert sorted(rows.split("\n"))[1:] == ["node1 Ready Active Leader", "node2 Ready Active "]
    assert "Swarm: active" in lab.docker("info").stdout
    assert lab.docker("node", "update", "--label-add", "zone=a", "node2").stdout.strip()
    assert lab.docker("node", "inspect", "node2", "--format",
                      "{{.Spec.Labels.zone}}").stdout.strip() == "a"


def test_the_root_is_armoured_and_nodes_have_it(lab):
    pem = lab.docker("swarm", "ca").stdout.strip().split("\n")
    assert pem[0] == "-----BEGIN SWARM ROOT-----" and pem[-1] == "-----END SWARM ROOT-----"
    assert lab.docker("node", "ls", "--format", "{{.TLSStatus}}").stdout.split() == ["Ready"] * 2


def test_root_ca_is_rotated(lab):
    before = lab.docker("swarm", "ca").stdout
    lab.docker("swarm", "ca", "--rotate", timeout=120)
    wait_for("the new root", lambda: lab.docker("swarm", "ca").stdout != before)


def test_a_service_from_create_to_rm(lab):
    lab.docker("node", "update", "--label-add", "zone=a", "node2")
    out = lab.docker("service", "create", "--name", "one", "--replicas", "2", "--constraint",
                     "node.labels.zone == a", "--limit-memory", "64M", "--env", "A=1", "busybox:1",
                     "sleep", "100000", timeout=90)
    assert "converged" in out.stdout
    assert lab.docker("service", "ls", "--format", "{{.Name}} {{.Mode}} {{.Replicas}}").stdout.strip() \
        == "one replicated 2/2"
    nodes = lab.docker("service", "ps", "one", "--format", "{{.Node}} {{.DesiredState}}").stdout
    assert nodes.split("\n")[:2] == ["node2 Running"] * 2
    assert "one scaled to 1" in lab.docker("service", "scale", "one=1", timeout=90).stdout
    lab.docker("service", "update", "--env-add", "A=2", "--update-monitor", "1s", "one", timeout=90)
    assert "A=2" in lab.docker("service", "inspect", "--pretty", "one").stdout
    lab.docker("service", "rollback", "one", timeout=90)
    assert "A=1" in lab.docker("service", "inspect", "--pretty", "one").stdout
    assert lab.docker("service", "rm", "one").stdout.strip() == "one"


def test_a_service_is_pinned_to_the_digest_that_nodes_fetch_by(lab):
    r = lab.docker("service", "create", "--name", "pin", "--mode", "global", "busybox:1", "sleep",
                   "100000", timeout=90)
    assert "could not be accessed" not in r.stderr and "converged" in r.stdout
    image = lab.docker("service", "inspect", "pin", "--format",
                       "{{.Spec.TaskTemplate.ContainerSpec.Image}}").stdout.strip()
    assert re.fullmatch(r"busybox:1@sha256:[0-9a-f]{64}", image)
    # On node 2 it came by that digest: it has no tag, but shows where it is from.
    assert lab.docker("image", "ls", "--digests", "--format", "{{.Repository}} {{.Tag}} {{.Digest}}",
                      node=2).stdout.strip() == "busybox <none> " + image.split("@")[1]
    assert lab.api("GET", f"/images/{image}/json", node=2)["RepoDigests"] == \
        ["busybox@" + image.split("@")[1]]
    for node in (1, 2):
        got = lab.api("GET", f"/distribution/{image}/json", node=node)
        assert got["Descriptor"]["digest"] == image.split("@")[1]
        assert got["Platforms"] == [{"architecture": "amd64", "os": "linux"}]
        assert lab.api("GET", "/distribution/busybox:1/json", node=node) == got
    with pytest.raises(ApiError) as e:
        lab.api("GET", "/distribution/nosuch:1/json")
    assert e.value.status == 404 and e.value.message.startswith("manifest unknown: nosuch:1")
    lab.docker("service", "rm", "pin")


def test_a_bare_image_name_means_the_same_on_every_node(lab):
    """As posted by clients that do not pin; each import makes another image under the same name."""
    def images():
        return {t["ID"]: lab.api("GET", f"/containers/{t['Status']['ContainerStatus']['ContainerID']}/json",
                                 node=lab.number_of(t["NodeID"]))["Image"] for t in lab.running("bare")}
    lab.images("busybox", node=2)
    first = lab.api("GET", "/images/busybox:1/json")["Id"]
    assert first != lab.api("GET", "/images/busybox:1/json", node=2)["Id"]
    lab.create("bare", replicas=4)
    lab.wait_running("bare", 4)
    before = images()
    assert set(before.values()) == {first}
    assert lab.service("bare")["Spec"]["TaskTemplate"]["ContainerSpec"]["Image"] == "busybox:1"
    # Loaded anew: scaling replaces nothing, a forced update everything.
    lab.images("busybox")
    lab.update("bare", lambda s: s["Mode"]["Replicated"].update(Replicas=6))
    lab.wait_running("bare", 6)
    after = images()
    assert set(after.values()) == {first} and set(before) < set(after)

    def force(s):
        s["TaskTemplate"]["ForceUpdate"] = 1
        s["TaskTemplate"]["ContainerSpec"]["StopGracePeriod"] = 0
        s["UpdateConfig"] = {"Parallelism": 0}
    lab.update("bare", force)
    second = lab.api("GET", "/images/busybox:1/json")["Id"]
    wait_for("the new image everywhere", lambda: len(lab.running("bare")) == 6 and set(images().values()) == {second},
             40)
    lab.docker("service", "rm", "bare")


def test_a_task_keeps_its_specification_when_its_service_goes(lab):
    lab.docker("service", "create", "--name", "gone", "--stop-grace-period", "1s", "busybox:1",
               "sleep", "100000", timeout=90)
    before = lab.tasks("gone")[0]
    lab.docker("service", "rm", "gone")
    after = lab.api("GET", f"/tasks/{before['ID']}")
    assert after["Spec"] == before["Spec"] and after["ServiceID"] == before["ServiceID"]
    assert after["Spec"]["ContainerSpec"]["StopGracePeriod"] == 1000000000
    assert after["DesiredState"] == "remove" or after["Status"]["State"] == "running"
    # busybox's sleep is PID 1 and ignores SIGTERM: the default of 10 s would still be running
    wait_for("it stops by its own grace period", lambda: not [
        t for t in lab.api("GET", "/tasks") if t["ID"] == before["ID"]], 8)


def test_a_job_runs_to_its_end(lab):
    out = lab.docker("service", "create", "--name", "job", "--mode", "replicated-job", "--replicas", "3",
                     "--max-concurrent", "2", "busybox:1", "true", timeout=90).stdout
    assert "job complete" in out
    assert lab.docker("service", "ls", "--format", "{{.Mode}} {{.Replicas}}").stdout == \
        "replicated job 0/2 (3/3 completed)\n"
    lab.docker("service", "rm", "job")


@pytest.mark.parametrize("node", [1, 2], ids=["manager", "worker"])
def test_ingress_network_lists_the_tasks_of_the_node_and_its_peers(lab, node):
    lab.create("meshed", ports=[(8124, 80)], Placement={"Constraints": [f"node.hostname==node{node}"]})
    task, = lab.wait_running("meshed", 1)
    ingress, = json.loads(lab.docker("network", "inspect", "ingress", node=node).stdout)
    member = ingress["Containers"][task["Status"]["ContainerStatus"]["ContainerID"]]
    assert member["Name"] == f"meshed.1.{task['ID']}"
    assert [member["IPv4Address"]] == task["NetworksAttachments"][0]["Addresses"]
    assert lab.ip(node) in [peer["IP"] for peer in ingress["Peers"]]
    lab.docker("service", "rm", "meshed")


@needs_docker_28
def test_the_containers_of_a_node(lab):
    """What a person looks at on the node itself."""
    lab.docker("network", "create", "-d", "overlay", "seen")
    lab.docker("service", "create", "--name", "look", "--network", "seen", "--constraint", "node.hostname == node1",
               "--hostname", "h-{{.Task.Slot}}", "--publish", "mode=host,target=80,published=8123", "--limit-memory",
               "32M", "--mount", "type=volume,source=data,target=/data", "busybox:1", "sh", "-c",
               "echo out; echo err >&2; exec sleep 100000", timeout=90)
    cid, image, command, ports = lab.docker("ps", "--no-trunc", "--filter", "name=^look.1", "--format",
                                            "{{.ID}}|{{.Image}}|{{.Command}}|{{.Ports}}").stdout.strip().split("|")
    assert image.startswith("busybox:1@sha256:")
    assert command == "\"sh -c 'echo out; echo err >&2; exec sleep 100000'\"" \
        and ports == "0.0.0.0:8123->80/tcp, [::]:8123->80/tcp"
    assert lab.docker("port", cid).stdout == "80/tcp -> 0.0.0.0:8123\n80/tcp -> [::]:8123\n"
    seen = json.loads(lab.docker("inspect", cid).stdout)[0]
    address = seen["NetworkSettings"]["Networks"]["seen"]["IPAddress"]
    assert (seen["Path"], seen["Args"][0], seen["Config"]["Hostname"]) == ("sh", "-c", "h-1")
    assert seen["HostConfig"]["Memory"] == 32 << 20 and seen["Mounts"][0]["Name"] == "data"
    # It finds itself by the address that others reach, and by nothing else.
    hosts = lab.inside(seen["State"]["Pid"], "/bin/cat", "/etc/hosts").stdout
    assert [line for line in hosts.splitlines() if line.endswith("\th-1")] == [f"{address}\th-1"]
    members = json.loads(lab.docker("network", "inspect", "seen").stdout)[0]["Containers"]
    assert members[cid]["IPv4Address"] == address + "/24"
    assert lab.docker("ps", "-q", "--no-trunc", "--filter", "network=seen").stdout == cid + "\n"
    assert lab.docker("ps", "-q", "--filter", "network=other").stdout == ""

    r = lab.docker("logs", cid)
    assert (r.stdout, r.stderr) == ("out\n", "err\n")
    assert re.fullmatch(r"20\S+Z out\n", lab.docker("logs", "-t", cid).stdout)
    assert lab.docker("logs", "nosuch", check=False).stderr.strip() == \
        "Error response from daemon: No such container: nosuch"
    row = lab.docker("stats", "--no-stream", "--format", "{{.Name}} {{.MemUsage}} {{.PIDs}}", cid).stdout
    assert re.fullmatch(r"look\.1\.\w{25} [\d.]+[KM]iB / 32MiB 1\n", row)
    lab.docker("service", "rm", "look")
    wait_for("its end", lambda: not lab.docker("ps", "-aq", "--filter", "name=^look.1").stdout)
    lab.docker("network", "rm", "seen")


def test_the_health_of_containers(lab):
    here = ("-d", "--constraint", "node.hostname == node1", "--health-interval", "200ms")
    lab.docker("service", "create", "--name", "well", *here, "--health-cmd", "true", "--mount",
               "type=volume,source=kept,target=/kept", "busybox:1", "sleep", "100000")
    lab.docker("service", "create", "--name", "late", *here, "--health-cmd", "false", "--health-retries", "100000",
               "busybox:1", "sleep", "100000")

    def ps(*filters, what="{{.Names}} {{.Status}}"):
        args = [word for f in filters for word in ("--filter", f)]
        return lab.docker("ps", "-a", "--format", what, *args).stdout
    wait_for("health", lambda: re.fullmatch(r"well\.1\.\w{25} Up .* \(healthy\)\n", ps("health=healthy")))
    wait_for("the other", lambda: re.fullmatch(r"late\.1\.\w{25} Up .* \(health: starting\)\n", ps("health=starting")))
    assert ps("volume=kept", what="{{.ID}}") == ps("name=well", what="{{.ID}}") != ""
    health = json.loads(lab.docker("inspect", ps("name=late", what="{{.ID}}").strip()).stdout)[0]["State"]["Health"]
    assert health["Status"] == "starting"
    assert ps("publish=80") == ""
    lab.docker("service", "rm", "well", "late")


def test_a_task_that_got_no_container_is_none(lab):
    lab.docker("service", "create", "--name", "never", "-d", "--constraint", "node.hostname == node1", "--mount",
               "type=bind,source=relative,target=/x", "busybox:1", "true")
    wait_for("its rejection", lambda: "Rejected" in lab.docker(
        "service", "ps", "--format", "{{.CurrentState}}", "never").stdout)
    assert lab.docker("ps", "-aq", "--filter", "name=never").stdout == ""
    lab.docker("service", "rm", "never")


def test_a_log_line_may_hold_a_zero_byte(lab):
    lab.docker("service", "create", "--name", "zero", "busybox:1", "sh", "-c",
               "printf 'a\\0'; head -c 6000 /dev/zero | tr '\\0' b; echo; exec sleep 100000",
               timeout=90)
    wait_for("the line", lambda: "bbb" in lab.docker("service", "logs", "--raw", "zero").stdout)
    swarm = os.path.join(os.environ.get("SWARM_BIN") or
                         os.path.join(os.path.dirname(__file__), "../../build/bin"), "swarm")
    r = subprocess.run([swarm, "service", "logs", "zero"], capture_output=True, timeout=30,
                       env=dict(os.environ, DOCKER_HOST="unix://" + lab.sock(1)))
    assert re.fullmatch(rb"zero\.1\.\w+@node\d    \| a\0b{6000}\n", r.stdout)
    lab.docker("service", "rm", "zero")


def test_log_options_select_the_details(lab):
    lab.docker("service", "create", "--name", "tagged", "--log-driver", "json-file", "--log-opt", "compress=true",
               "--log-opt", "labels=tier", "--log-opt", "env=MODE", "--log-opt", "tag={{.Name}}",
               "--container-label", "tier=front", "--env", "MODE=a b", "busybox:1", "sh", "-c",
               "echo here; exec sleep 100000", timeout=90)
    line = r"MODE=a b,tag=tagged\.1\.\w+,tier=front here"
    wait_for("the line", lambda: re.search(line, lab.docker("service", "logs", "--details", "tagged").stdout))
    task = lab.docker("service", "ps", "-q", "--no-trunc", "tagged").stdout.strip()
    node = int(lab.docker("service", "ps", "--format", "{{.Node}}", "tagged").stdout.strip()[4:])
    said = lab.docker("logs", "--details", "tagged.1." + task, node=node).stdout
    assert said == f"MODE=a+b,tag=tagged.1.{task},tier=front here\n"
    lab.docker("service", "rm", "tagged")


def test_who_follows_the_logs_of_a_service_hears_its_next_tasks(lab):
    lab.docker("service", "create", "--name", "tell", "--stop-grace-period", "0s", "busybox:1", "sh", "-c",
               "echo here; exec sleep 100000", timeout=90)
    follow = subprocess.Popen(["docker", "service", "logs", "-f", "tell"], stdout=subprocess.PIPE,
                              text=True, env=dict(os.environ, DOCKER_HOST="unix://" + lab.sock(1)))
    try:
        seen = []
        threading.Thread(target=lambda: seen.extend(follow.stdout), daemon=True).start()
        wait_for("the first task", lambda: len(seen) == 1)
        lab.docker("service", "scale", "-d", "tell=2")
        wait_for("the second task", lambda: [line for line in seen if re.match(r"tell\.2\.\w+@node\d +\| here", line)])
        lab.docker("service", "update", "--force", "-d", "tell")
        wait_for("those after an update", lambda: len(seen) == 4)
        lab.docker("service", "rm", "tell")
        assert follow.wait(30) == 0  # nothing more can come
    finally:
        follow.kill()


def test_a_stack_from_deploy_to_rm(lab):
    out = lab.docker("stack", "deploy", "-c", "-", "st", stdin=STACK).stdout
    assert "Creating network st_inner" in out and "Creating service st_front" in out
    wait_for("both services run", lambda: sorted(lab.docker(
        "stack", "services", "st", "--format", "{{.Name}} {{.Replicas}}").stdout.split("\n")) ==
        ["", "st_back 1/1", "st_front 2/2"], 40)
    wait_for("the port answers", lambda: (lab.get(2, 8090) or "").strip() == "front")
    assert lab.docker("stack", "ls", "--format", "{{.Name}} {{.Services}}").stdout.strip() == "st 2"
    assert lab.docker("stack", "ps", "st", "-q").stdout.count("\n") == 3
    wait_for("all of it is gone", lambda: lab.docker("stack", "rm", "st", check=False).returncode == 0
             and "st_inner" not in lab.docker("network", "ls").stdout, 60, 1)


def test_a_stack_with_a_slow_task_goes_at_once(lab):
    """Tasks that are still stopping do not hold their network, and a new stack may come meanwhile."""
    one = STACK.replace("8090", "8091")
    lab.docker("stack", "deploy", "-c", "-", "slow", stdin=one)
    lab.wait_running("slow_back", 1)
    r = lab.docker("stack", "rm", "slow")
    assert "Failed" not in r.stdout + r.stderr
    assert "slow_inner" not in lab.docker("network", "ls").stdout
    lab.docker("stack", "deploy", "-c", "-", "slow", stdin=one)
    lab.wait_running("slow_front", 2, timeout=60)
    wait_for("the port answers", lambda: (lab.get(2, 8091) or "").strip() == "front")
    lab.docker("stack", "rm", "slow")
    wait_for("the tasks are gone", lambda: not [
        t for t in lab.api("GET", "/tasks") if t["DesiredState"] == "remove"], 40)


def test_networks(lab):
    lab.docker("network", "create", "-d", "overlay", "--subnet", "10.44.0.0/24", "ov")
    assert lab.docker("network", "inspect", "ov", "--format",
                      "{{(index .IPAM.Config 0).Subnet}} {{.Scope}}").stdout.strip() == \
        "10.44.0.0/24 swarm"
    r = lab.docker("network", "create", "-d", "overlay", "ov", check=False)
    assert r.returncode == 1 and "already exists" in r.stderr
    lab.docker("network", "rm", "ov")


def test_who_is_on_a_network(lab):
    net = lab.docker("network", "create", "-d", "overlay", "--label", "a=b", "who").stdout.strip()
    lab.docker("service", "create", "--name", "on-it", "--network", "who", "--constraint",
               "node.hostname==node2", "busybox:1", "sleep", "100000", timeout=90)
    task = lab.running("on-it")[0]
    shown = lab.api("GET", "/networks/who?verbose=true")["Services"]["on-it"]
    ip = task["NetworksAttachments"][0]["Addresses"][0].split("/")[0]
    assert shown["Tasks"] == [{"Name": "on-it.1." + task["ID"], "EndpointID": task["ID"],
                               "EndpointIP": ip, "Info": {"Host IP": lab.ip(2)}}]
    vip = lab.service("on-it")["Endpoint"]["VirtualIPs"][0]
    assert vip["NetworkID"] == net and vip["Addr"].split("/")[0] == shown["VIP"]
    attached = task["NetworksAttachments"][0]["Network"]
    assert attached["ID"] == net and attached["Version"]["Index"] > 0
    assert attached["Spec"] == {"Name": "who", "Labels": {"a": "b"}, "Scope": "swarm",
                                "DriverConfiguration": {"Name": "overlay"},
                                "IPAMOptions": {"Driver": {}}}
    assert attached["DriverState"]["Name"] == "overlay"
    assert attached["IPAMOptions"]["Driver"] == {"Name": "default"}
    assert len(attached["IPAMOptions"]["Configs"]) == 1
    # tasks by the name of their node, as people type it
    for node, n in (("node2", 1), ("node1", 0)):
        out = lab.docker("service", "ps", "-q", "-f", f"node={node}", "on-it").stdout
        assert len(out.split()) == n
    lab.docker("service", "rm", "on-it")
    lab.docker("network", "rm", "who")


def test_leave(lab):
    assert "Node left the swarm." in lab.docker("swarm", "leave", node=2).stdout
    assert "--force" in lab.docker("swarm", "leave", check=False).stderr
    assert "Node left the swarm." in lab.docker("swarm", "leave", "--force").stdout
    assert "Swarm: inactive" in lab.docker("info").stdout
