# SPDX-License-Identifier: Apache-2.0
"""The group in read-only-socket-group and a task that mounts the read-only socket can list services and change
nothing, also after a restart of swarmd and after a reboot. The audit log names users and containers."""
import json

from machine import same

SOCKET = "/run/swarm/read-only.sock"
OWNER = f"stat -c '%U:%G %a' {SOCKET}"
# The task runs the machine's own client.
CLIENT = " ".join(f"--mount type=bind,source={path},target={path},readonly" for path in ("/usr", "/lib", "/lib64"))


def check_access(m):
    same(m.sh(OWNER), "root:monitoring 660")
    task = m.until("docker ps -q -f name=proxy -f status=running | grep .", 240)
    for client in (f"runuser -u bob -- swarm -H unix://{SOCKET}",
                   f"docker exec {task} /usr/bin/swarm -H unix:///docker.sock"):
        listed = m.until(f"{client} service inspect proxy")
        assert "web:1" in listed and "opensesame" not in listed, listed
        assert "this connection is read-only" in m.run(f"{client} service rm proxy")[1]
    assert "permission denied" in m.run("runuser -u bob -- swarm service ls")[1].lower()
    return task


def case(machines):
    m = machines.node()
    same(m.sh(OWNER), "root:swarm-users 660")
    m.sh("groupadd -g 2000 monitoring && useradd -G monitoring bob && useradd -G swarm-users ann")
    m.sh(f"runuser -u ann -- swarm -H unix://{SOCKET} service ls")
    assert "permission denied" in m.run(f"runuser -u bob -- swarm -H unix://{SOCKET} service ls")[1].lower()

    m.sh("echo 'read-only-socket-group = monitoring' >>/etc/swarm/swarmd.conf && systemctl restart swarmd")
    m.sh(f"runuser -u ann -- swarm service create -d --name proxy --init --env PASSWORD=opensesame {CLIENT} "
         f"--user 7 --group 2000 --mount type=bind,source={SOCKET},target=/docker.sock web:1 sleep 1000")
    task = check_access(m)
    m.sh("systemctl restart swarmd")
    same(check_access(m), task, "the container after a restart of swarmd")

    # Sets the login user as pam_loginuid does. A process can only set its own, so the writer must be a shell builtin.
    m.sh("echo $(id -u ann) >/proc/self/loginuid && swarm volume create by-sudo")
    m.sh(f"swarm run --rm --name tool {CLIENT} -v /var/run/docker.sock:/var/run/docker.sock web:1 "
         "/usr/bin/swarm volume create by-container")
    m.shut_down("reboot")
    m.boot()
    m.until("docker version", 240)
    check_access(m)

    log = [json.loads(line) for line in m.sh("swarm system audit --format json").splitlines()]
    authors = {line.get("Name") or line.get("ID"): line["Author"] for line in log if line["Path"].endswith("/create")}
    same([authors.get(name) for name in ("proxy", "by-sudo", "by-container")],
         ["ann on machine", "ann (as root) on machine", "container tool on machine"], "the authors")
    assert "ann on machine" in m.sh("swarm service history proxy")
    assert "Permission denied" in m.run("runuser -u ann -- cat /var/lib/swarm/audit/audit.log")[1]
    machines.end(m)
