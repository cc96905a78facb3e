# SPDX-License-Identifier: Apache-2.0
"""The node policy, which managers cannot override, and the confinement of the manager process."""
import itertools
import pathlib
import re

import pytest

from helpers.cli import swarm
from helpers.lab import Lab, wait_for

NUMBERS = itertools.count()


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    lab = Lab("policy")
    lab.policy = tmp_path_factory.mktemp("policy") / "policy.conf"
    lab.env["SWARMD_POLICY"] = str(lab.policy)
    try:
        lab.up(1)
        lab.images("busybox")
        yield lab
    finally:
        lab.down()


def verdict(lab, container=None, **task):
    """Runs a task with these settings. Returns its error message, or "complete"."""
    name = f"s{next(NUMBERS)}"
    lab.create(name, ContainerSpec={"Image": "busybox:1", "Command": ["true"], **(container or {})},
               RestartPolicy={"Condition": "none"}, **task)
    status = wait_for("its end", lambda: [t["Status"] for t in lab.tasks(name)
                                          if t["Status"]["State"] in ("complete", "rejected", "failed")])[0]
    lab.api("DELETE", "/services/" + name)
    return status.get("Err") or status["State"]


def bind(source, **more):
    return {"Mounts": [{"Type": "bind", "Source": str(source), "Target": "/m", **more}]}


def volume(**options):
    return {"Mounts": [{"Type": "volume", "Target": "/m", "ReadOnly": True,
                        "VolumeOptions": {"NoCopy": True, "DriverConfig": {"Name": "local", "Options": options}}}]}


@pytest.mark.parametrize("line, container, task", (
    ("bind = /usr/share", bind("/usr/share"), {}),
    ("bind-read-only = /usr/share", bind("/usr/share", ReadOnly=True), {}),
    ("bind = /usr/share", volume(type="none", o="bind", device="/usr/share"), {}),
    ("volume-type = tmpfs", volume(type="tmpfs", device="tmpfs"), {}),
    ("capability = CAP_NET_ADMIN", {"CapabilityAdd": ["CAP_NET_ADMIN"]}, {}),
    ("capability = ALL", {"CapabilityAdd": ["ALL"]}, {}),
    ("unconfined = true", {"Privileges": {"Seccomp": {"Mode": "unconfined"}}}, {}),
    ("unconfined = true", {"Labels": {"swarm.userns": "host"}}, {}),
    ("host-network = true", {}, {"networks": ["host"]}),
    ("log-driver = gelf", {}, {"LogDriver": {"Name": "gelf", "Options": {"gelf-address": "udp://127.0.0.1:12201"}}}),
))
def test_rejection_names_the_policy_line_that_would_allow_the_task(lab, line, container, task):
    lab.policy.unlink(missing_ok=True)
    assert verdict(lab, container, **task) == "complete"
    lab.policy.write_text("")
    assert f'{lab.policy} has no "{line}"' in verdict(lab, container, **task)
    lab.policy.write_text(line)
    assert verdict(lab, container, **task) == "complete"


def test_bind_rule_allows_only_the_exact_path(lab):
    lab.policy.write_text("bind = /usr/share/\nbind-read-only = /usr/lib\n")
    assert verdict(lab, bind("/usr/share", ReadOnly=True)) == "complete"
    for source in ("/usr/share/doc", "/usr/share/..", "/usr/shared", "/usr", "/usr/lib"):
        assert "refused by this node's policy" in verdict(lab, bind(source)), source


@pytest.mark.parametrize("key, options, propagates", (
    ("bind", {}, True), ("bind-read-only", {}, False), ("bind-read-only", {"Propagation": "rslave"}, False)))
def test_read_only_rule_excludes_later_mounts(lab, key, options, propagates):
    def on_node(script):
        lab.run("exec", 1, "--", "sh", "-ec", script)

    name = f"s{next(NUMBERS)}"
    source = lab.api("GET", "/info")["DockerRootDir"] + "/" + name
    on_node(f"mkdir {source}; mount -t tmpfs --make-shared d {source}; mkdir {source}/later")
    lab.policy.write_text(f"{key} = {source}")
    lab.create(name, ContainerSpec={"Image": "busybox:1", "Command": ["sleep", "1000"], "StopSignal": "SIGKILL",
                                    **bind(source, ReadOnly=True, BindOptions=options)})
    try:
        pid = lab.container_pid(lab.wait_running(name, 1)[0], 1)
        on_node(f"mount -t tmpfs later {source}/later")
        assert (" /m/later " in pathlib.Path(f"/proc/{pid}/mounts").read_text()) == propagates
    finally:
        lab.api("DELETE", "/services/" + name)
        on_node(f"umount --lazy {source}")


@pytest.fixture
def prunable(lab):
    """Creates a stopped container and an unused network. Returns a function that counts those that remain."""
    lab.docker("create", "--pull", "never", "--name", "prunable", "--label", "prunable", "busybox:1", "true")
    lab.docker("network", "create", "--label", "prunable", "prunable")
    yield lambda: sum(lab.docker(kind, "inspect", "prunable", check=False).returncode == 0
                      for kind in ("container", "network"))
    for kind in ("container", "network"):
        lab.docker(kind, "rm", "prunable", check=False)


def test_node_with_a_policy_file_is_pruned_only_locally(lab, prunable):
    lab.policy.write_text("")
    try:
        r = swarm(lab, "system", "prune", "--force", "--all-nodes", check=False)
        assert r.returncode == 1 and "not pruned: the node has a policy file" in r.stderr
        assert prunable() == 2
        swarm(lab, "system", "prune", "--force", "--filter", "label=prunable")
        assert prunable() == 0
    finally:
        lab.policy.unlink()


def test_managers_cannot_prune_the_builds_of_a_node_with_a_policy_file(lab, tmp_path):
    def survives_prune():
        swarm(lab, "system", "prune", "--force", "--all-nodes", check=False)
        return swarm(lab, "image", "inspect", image, check=False).returncode == 0

    (tmp_path / "Dockerfile").write_text("FROM scratch\nCOPY Dockerfile /\n")
    image = swarm(lab, "build", "-q", str(tmp_path)).stdout.strip()
    lab.policy.write_text("")
    assert survives_prune()
    lab.policy.unlink()
    wait_for("the removal", lambda: not survives_prune())


def test_prune_removes_nothing_if_it_cannot_apply_a_filter(lab, prunable):
    lab.policy.unlink(missing_ok=True)
    for option, message in (("--all-nodes", "cannot specify both"), ("--volumes", "filter is not supported")):
        r = swarm(lab, "system", "prune", "--force", option, "--filter", "until=0s", check=False)
        assert r.returncode == 1 and message in r.stderr
        assert prunable() == 2


def test_isolated_tasks_and_standalone_containers_need_no_policy_line(lab):
    lab.policy.write_text("# nothing\n")
    assert verdict(lab, {"CapabilityDrop": ["ALL"], "CapabilityAdd": ["CAP_CHOWN"], "Mounts": [
        {"Type": "volume", "Source": "data", "Target": "/d"}, {"Type": "tmpfs", "Target": "/t"}]}) == "complete"
    lab.docker("run", "--rm", "-v", "/usr/share:/m:ro", "--cap-add", "NET_ADMIN", "busybox:1", "true")


def test_policy_file_saved_on_windows_is_accepted(lab):
    lab.policy.write_bytes('Bind\t= "/usr/share"  # für alle\r\nCAPABILITY = net_admin\r\n'.encode("utf-8-sig"))
    assert verdict(lab, {**bind("/usr/share"), "CapabilityAdd": ["CAP_NET_ADMIN"]}) == "complete"


def refusal(lab):
    """Returns why no task starts. A task is rejected until the node has reported the problem, and stays pending
    after that."""
    name = f"s{next(NUMBERS)}"
    lab.create(name, command=("true",), RestartPolicy={"Condition": "none"})
    status = wait_for("a reason", lambda: [t["Status"] for t in lab.tasks(name) if t["Status"].get("Err")])[0]
    lab.api("DELETE", "/services/" + name)
    assert status["State"] in ("rejected", "pending")
    return status["Err"] if status["State"] == "rejected" else lab.nodes()[0]["Status"]["Message"]


def test_invalid_policy_line_rejects_all_tasks(lab):
    lab.policy.write_text("host-network = true\nbinds = /srv\n")
    said = refusal(lab)
    lab.policy.unlink()
    assert f"{lab.policy}:2" in said
    assert verdict(lab) == "complete"


def test_dangling_policy_symlink_rejects_tasks(lab):
    lab.policy.unlink(missing_ok=True)
    lab.policy.symlink_to("on-a-disk-that-is-not-mounted")
    said = refusal(lab)
    lab.policy.unlink()
    assert "is a link to nothing" in said


def test_manager_has_a_seccomp_filter_and_cannot_dump_core(lab):
    process = pathlib.Path(f"/proc/{lab.manager_pid(1)}")
    for thread in (process / "task").iterdir():
        assert "Seccomp:\t2" in (thread / "status").read_text()
    assert re.search(r"Max core file size +0 +0 ", (process / "limits").read_text())
    assert process.stat().st_uid != 0 and (process / "mem").stat().st_uid == 0, "proc(5): root's when not dumpable"
