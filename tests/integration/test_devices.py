# SPDX-License-Identifier: Apache-2.0
"""Devices, GPUs and host options of services, and the node policy for them.

The GPUs are copies of the device nodes of /dev/null and /dev/zero, in a CDI file of the test."""
import json
import os
import stat

import pytest

from helpers.cli import swarm
from helpers.lab import Lab, wait_for
from helpers.task_files import QUICK, inside

MINORS = {"gpu0": 3, "gpu1": 5, "serial": 7, "free": 8}
UUID = "GPU-45cbf7b3-f919-7228-7a26-b06628ebefa1"


def write_node_files(folder):
    def device(name, node):
        return {"name": name, "containerEdits": {"deviceNodes": [{"path": f"/dev/{node}",
                                                                  "hostPath": str(folder / node)}]}}

    for name, minor in MINORS.items():
        os.mknod(folder / name, stat.S_IFCHR | 0o666, os.makedev(1, minor))
    (folder / "cdi").mkdir()
    (folder / "cdi/gpu.json").write_text(json.dumps({
        "cdiVersion": "0.6.0", "kind": "example.com/gpu", "containerEdits": {"env": ["DRIVER=loaded"]},
        "devices": [device("0", "gpu0"), device("1", "gpu1"), device(UUID, "gpu1"), device("free", "free")]}))
    (folder / "daemon.json").write_text(json.dumps({
        "cdi-spec-dirs": [str(folder / "cdi")],
        "node-generic-resources": ["gpu=example.com/gpu=0", "gpu=GPU-45cbf7b3", f"serial={folder}/serial", "ssd=3"]}))


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    lab = Lab("devices")
    lab.folder = tmp_path_factory.mktemp("node")
    lab.policy = lab.folder / "policy.conf"
    write_node_files(lab.folder)
    lab.env.update(SWARMD_REGISTRY_CONFIG=str(lab.folder), SWARMD_POLICY=str(lab.policy))
    try:
        lab.up(1)
        lab.images("busybox")
        yield lab
    finally:
        lab.down()


@pytest.fixture
def lab(node):
    yield node
    node.policy.unlink(missing_ok=True)
    for service in node.api("GET", "/services"):
        node.api("DELETE", "/services/" + service["ID"])
    # The GPUs are free again only when the manager knows that their tasks have ended.
    wait_for("the end of all tasks", lambda: not node.api("GET", "/containers/json") and not node.api("GET", "/tasks"))


def create(lab, name, *options):
    swarm(lab, "service", "create", *QUICK, "--name", name, *options, "busybox:1", "sleep", "100000")


def run(lab, task, script):
    return swarm(lab, "exec", task["Status"]["ContainerStatus"]["ContainerID"], "sh", "-c", script).stdout.strip()


def gpus(lab, task):
    return run(lab, task, 'echo $DOCKER_RESOURCE_GPU $DRIVER $(ls /dev | grep "^gpu")')


def namespace(pid, kind):
    return os.readlink(f"/proc/{pid}/ns/{kind}")


def shares(lab, task, kind):
    return namespace(task["Status"]["ContainerStatus"]["PID"], kind) == namespace(lab.pid("swarmd", 1), kind)


def outcome(lab, name, *options):
    """Runs one task with these options. Returns its error message, or "running"."""
    create(lab, name, "--restart-condition", "none", *options)
    status = wait_for("its start", lambda: [t["Status"] for t in lab.tasks(name)
                                            if t["Status"]["State"] in ("running", "rejected", "failed")])[0]
    lab.api("DELETE", "/services/" + name)
    return status.get("Err") or status["State"]


def test_each_gpu_goes_to_one_task(lab):
    offered = lab.api("GET", "/info")["GenericResources"]
    assert offered == lab.nodes()[0]["Description"]["Resources"]["GenericResources"]
    assert offered[1] == {"NamedResourceSpec": {"Kind": "gpu", "Value": "GPU-45cbf7b3"}}
    assert offered[3] == {"DiscreteResourceSpec": {"Kind": "ssd", "Value": 3}}

    create(lab, "train", "--generic-resource", "gpu=1", "--replicas", "3")
    wait_for("two running tasks", lambda: len(lab.running("train")) == 2)
    wait_for("the reason", lambda: [t for t in lab.tasks("train") if "needs 1 gpu" in t["Status"].get("Err", "")])
    assert sorted(gpus(lab, t) for t in lab.running("train")) == ["GPU-45cbf7b3 loaded gpu1",
                                                                  "example.com/gpu=0 loaded gpu0"]
    create(lab, "plain")
    assert gpus(lab, *lab.wait_running("plain", 1)) == ""

    create(lab, "large", "--generic-resource", "gpu=all", "--generic-resource", "serial=1",
           "--generic-resource", "ssd=2")
    assert "needs all gpu, 0 of 2 free" in swarm(lab, "service", "why", "large", check=False).stdout
    lab.docker("service", "rm", "train")
    task, = lab.wait_running("large", 1)
    assert gpus(lab, task) == "example.com/gpu=0,GPU-45cbf7b3 loaded gpu0 gpu1"
    assert run(lab, task, "echo $DOCKER_RESOURCE_SSD; head -c 3 $DOCKER_RESOURCE_SERIAL | wc -c") == "2\n3"


def test_device_of_a_resource_cannot_be_had_without_a_reservation(lab):
    for i, device in enumerate(("example.com/gpu=0", "example.com/gpu=1", f"{lab.folder}/gpu0", "/dev/full",
                                str(lab.folder))):
        assert f"device {device} belongs to the generic resource" in outcome(lab, f"named{i}", "--device", device)
    assert outcome(lab, "free", "--device", "example.com/gpu=free") == "running"


def test_changing_a_label_replaces_the_tasks_and_is_rolled_back(lab):
    def replace(old, *command):
        lab.docker("service", *command, "--detach", "app")
        return wait_for("a new task", lambda: [t for t in lab.running("app") if t["ID"] != old["ID"]])[0]

    create(lab, "app", "--device", f"{lab.folder}/free:/dev/sensor:r", "--shm-size", "3m")
    first, = lab.wait_running("app", 1)
    assert os.stat(inside(first, "/dev/sensor")).st_rdev == os.makedev(1, MINORS["free"])
    assert run(lab, first, "df -k /dev/shm").split()[-5] == "3072"
    assert not shares(lab, first, "pid") and not shares(lab, first, "ipc")

    second = replace(first, "update", "--label-add", "swarm.pid=host", "--label-add", "swarm.ipc=host",
                     "--label-rm", "swarm.devices")
    assert shares(lab, second, "pid") and shares(lab, second, "ipc")
    assert not os.path.exists(inside(second, "/dev/sensor"))

    third = replace(second, "rollback")
    assert not shares(lab, third, "pid") and os.path.exists(inside(third, "/dev/sensor"))
    refused = lab.docker("service", "update", "--detach", "--label-add", "swarm.pid=service:db", "app", check=False)
    assert refused.returncode != 0 and "label swarm.pid: " in refused.stderr


def test_ipc_namespace_can_be_shareable_or_without_shared_memory(lab):
    create(lab, "none", "--ipc", "none")
    create(lab, "shareable", "--ipc", "shareable")
    assert "/dev/shm" not in run(lab, *lab.wait_running("none", 1), "cat /proc/mounts")
    donor = lab.wait_running("shareable", 1)[0]["Status"]["ContainerStatus"]
    joined = swarm(lab, "run", "--rm", "--pull", "never", "--network", "none", "--ipc",
                   "container:" + donor["ContainerID"], "busybox:1", "readlink", "/proc/self/ns/ipc")
    assert joined.stdout.strip() == namespace(donor["PID"], "ipc")


def test_stack_file_has_the_keys_of_compose(lab):
    swarm(lab, "stack", "deploy", "--detach", "--resolve-image", "never", "-c", "-", "ml", stdin=f"""
services:
  job:
    image: busybox:1
    command: sleep 100000
    stop_grace_period: 0s
    privileged: true
    shm_size: 5m
    pid: host
    devices: ["{lab.folder}/free:/dev/sensor"]
    deploy: {{resources: {{reservations: {{devices: [{{count: 1, capabilities: [gpu]}}]}}}}}}
""")
    task, = lab.wait_running("ml_job", 1)
    host = lab.api("GET", f"/containers/{task['Status']['ContainerStatus']['ContainerID']}/json")["HostConfig"]
    assert (host["Privileged"], host["ShmSize"], host["PidMode"]) == (True, 5 << 20, "host")
    assert host["Devices"][0]["PathInContainer"] == "/dev/sensor"
    assert host["DeviceRequests"][0]["DeviceIDs"] == ["example.com/gpu=0"]
    assert os.path.exists(inside(task, "/dev/sensor")) and os.path.exists(inside(task, "/dev/gpu0"))
    cap_sys_admin = 1 << 21
    assert int(run(lab, task, "grep CapEff /proc/self/status").split()[1], 16) & cap_sys_admin


def test_policy_written_for_an_earlier_version_allows_none_of_it(lab):
    earlier = f"bind = {lab.folder}/free\ncapability = ALL\nunconfined = true\nhost-network = true\n"
    for i, (line, *options) in enumerate((
            ("privileged = true", "--privileged"), ("host-pid = true", "--pid", "host"),
            ("host-ipc = true", "--ipc", "host"), (f"device = {lab.folder}/free", "--device", f"{lab.folder}/free"),
            ("device = example.com/gpu=0", "--generic-resource", "gpu=1"))):
        lab.policy.write_text(earlier)
        assert f'has no "{line}"' in outcome(lab, f"refused{i}", *options)
        lab.policy.write_text(line)
        assert outcome(lab, f"allowed{i}", *options) == "running"
    lab.policy.write_text("device = example.com/gpu")
    assert outcome(lab, "kind", "--generic-resource", "gpu=2", "--shm-size", "1m") == "running"
