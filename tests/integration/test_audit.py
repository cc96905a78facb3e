# SPDX-License-Identifier: Apache-2.0
"""The audit log and the history of a service name who sent a request: a user, the login user behind sudo, or a
container. test_tls.py does the same for a certificate."""
import json
import os
import pwd
import subprocess

import pytest

from helpers.cli import swarm
from helpers.lab import ApiError, make_lab, wait_for

SECRET = "value-that-must-not-be-logged"
# The machine's curl, for containers.
MOUNTS = [("/usr", "/usr"), *((os.path.realpath(p), p) for p in ("/lib", "/lib64") if os.path.exists(p))]


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("audit", 2, managers=2)
    yield lab
    lab.down()


def curl(socket, method, path):
    return ["/usr/bin/curl", "-sS", "--max-time", "30", "--unix-socket", socket, "-X", method,
            "-H", "X-Swarm-Author: mallory", "http://swarm" + path]


def logged(lab, path, node=1):
    """The newest line about the path."""
    return wait_for(f"a line about {path}",
                    lambda: [line for line in lab.api("GET", "/audit", node=node) if line.get("Path") == path])[0]


def authors(lab, service):
    return [entry.get("Author") for entry in lab.api("GET", f"/services/{service}/history")]


def test_history_has_the_author_whichever_manager_leads(lab):
    service = wait_for("the service", lambda: lab.create("idle", replicas=0, node=2))
    for node in 1, 2:
        subprocess.run(curl(lab.sock(node), "POST", "/services/idle/restart"), check=True, timeout=60)
    first, *others = authors(lab, "idle")
    assert first.endswith(" on node2") and others == [first.replace("node2", "node1"), first]
    line = logged(lab, "/services/create", node=2)
    assert (line["Author"], line["Status"], line["Result"], line["ID"]) == (first, 201, "ok", service)
    assert (line["Client"]["User"], line["Client"]["PID"]) == ("root", os.getpid())


@pytest.mark.parametrize("node", [1, 2])
def test_lines_have_the_name_of_an_object_that_is_given_by_id(lab, node):
    def change(method, path, body=None):
        """Returns the ID in the response, if there is one."""
        reply = lab.api(method, path, body, node=node) or {}
        assert logged(lab, path.split("?")[0], node).get("Name") == "named", (method, path)
        return reply.get("ID") or reply.get("Id")

    spec = {"Name": "named", "TaskTemplate": {"ContainerSpec": {"Image": "busybox:1"}},
            "Mode": {"Replicated": {"Replicas": 0}}}
    service = change("POST", "/services/create", spec)
    change("POST", f"/services/{service}/update?version={lab.service('named')['Version']['Index']}", spec)
    change("POST", f"/services/{service}/stop")
    change("DELETE", f"/services/{service}")
    assert f"DELETE /services/{service} (named)" in swarm(lab, "system", "audit", node=node, check=False).stdout
    for kind, body in (("secrets", {"Data": "eA=="}), ("configs", {"Data": "eA=="}),
                       ("networks", {"Driver": "bridge"}), ("networks", {"Driver": "overlay"})):
        change("DELETE", f"/{kind}/" + change("POST", f"/{kind}/create", {"Name": "named", **body}))
    container = change("POST", "/containers/create?name=named", {"Image": "busybox:1", "Cmd": ["true"]})
    change("DELETE", f"/containers/{container}")
    table = swarm(lab, "system", "audit", "--tail", "2", "--format", "{{.Request}}", node=node, check=False).stdout
    created, removed = table.splitlines()
    assert created == f"POST /containers/create name=named -> {container[:12]}"
    assert removed == f"DELETE /containers/{container[:12]} (named)"


def test_invalid_tail_is_refused_with_the_valid_range(lab):
    refusal = swarm(lab, "system", "audit", "--tail", "x", fails=True).stderr
    assert '--tail" flag: must be a number between 1 and 10000' in refusal
    with pytest.raises(ApiError, match="tail must be a number between 1 and 10000"):
        lab.api("GET", "/audit?tail=x")


def test_login_user_is_named_behind_root(lab):
    """pam_loginuid sets the login user in the same way, and sudo keeps it."""
    user = pwd.getpwnam("daemon")
    r = subprocess.run(["sh", "-c", f'echo {user.pw_uid} > /proc/self/loginuid || exit 77; exec "$@"', "sh",
                        *curl(lab.sock(1), "DELETE", "/volumes/absent")], timeout=60, capture_output=True)
    if r.returncode == 77:
        pytest.skip("the kernel does not let this process set its login user")
    line = logged(lab, "/volumes/absent")
    assert (line["Author"], line["Status"], line["Result"]) == ("daemon (as root) on node1", 404, "failed")
    assert (line["Client"]["UID"], line["Client"]["LoginUID"]) == (0, user.pw_uid)


def test_task_is_named_also_after_its_adoption(lab):
    mounts = [{"Type": "bind", "Source": source, "Target": target, "ReadOnly": True}
              for source, target in [*MOUNTS, (lab.sock(2), "/api.sock")]]
    lab.create("proxy", Placement={"Constraints": ["node.hostname==node2"]},
               ContainerSpec={"Image": "busybox:1", "Command": ["/bin/sleep", "100000"], "Mounts": mounts})
    task = lab.wait_running("proxy", 1, 60)[0]
    container, name = task["Status"]["ContainerStatus"]["ContainerID"], f"proxy.1.{task['ID']}"
    expected = {"Type": "container", "Name": name, "ID": container, "Service": "proxy", "Task": task["ID"]}

    lab.docker("exec", container, *curl("/api.sock", "DELETE", "/volumes/first"), node=1)
    line = logged(lab, "/volumes/first", node=2)
    assert (line["Author"], line["Client"]) == (f"container {name} on node2", expected)
    sent, received = (logged(lab, f"/containers/{container}/exec", node) for node in (1, 2))
    assert (received["Author"], received["Client"]) == (sent["Author"], {"Type": "manager"})
    assert sent["Name"] == received["Name"] == logged(lab, f"/exec/{sent['ID']}/start")["Name"] == name

    nested = 'n=$1; shift; if [ $n -gt 0 ]; then sh -c "$0" "$0" $((n - 1)) "$@"; else "$@"; fi; exit $?'
    lab.docker("exec", container, "sh", "-c", nested, nested, "70", *curl("/api.sock", "DELETE", "/volumes/nested"))
    assert logged(lab, "/volumes/nested", node=2)["Author"] == "unknown process of root on node2"

    lab.run("kill", 2, "swarmd")
    lab.run("start", 2)
    assert logged(lab, "/volumes/first", node=2) == line
    lab.docker("exec", container, *curl("/api.sock", "DELETE", "/volumes/second"), node=2)
    assert logged(lab, "/volumes/second", node=2)["Client"] == expected


def test_labels_do_not_make_a_container_a_task(lab):
    binds = [f"-v{source}:{target}:ro" for source, target in [*MOUNTS, (lab.sock(1), "/api.sock")]]
    lab.docker("run", "--rm", "--name", "tool", "--network", "none", "-l", "com.docker.swarm.service.name=proxy",
               "-e", f"KEY={SECRET}", *binds, "busybox:1", *curl("/api.sock", "DELETE", "/volumes/third"))
    line = logged(lab, "/volumes/third")
    assert line["Author"] == "container tool on node1" and "Service" not in line["Client"]
    with pytest.raises(ApiError):
        lab.api("POST", f"/commit?container=absent&changes=ENV+KEY={SECRET}")
    assert logged(lab, "/commit")["Query"] == {"container": "absent"}
    with open(f"/var/lib/swarm-lab/{lab.name}/1/audit/audit.log") as f:
        text = f.read()
    assert SECRET not in text and "mallory" not in text
    assert line in [json.loads(one) for one in text.splitlines()]
