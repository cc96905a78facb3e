# SPDX-License-Identifier: Apache-2.0
"""A context that knows all managers, with real daemons and sshd. Node 4 is the laptop.

A partition stands for a power failure: in both, the machine answers nothing at all."""
import contextlib
import pathlib
import re
import shutil
import subprocess
import time

import pytest

from helpers import ssh_lab
from helpers.lab import wait_for
from helpers.own_names import TOP

lab, machines = ssh_lab.lab, ssh_lab.machines  # fixtures

STACK = """services:
  app:
    build: .
    secrets: [key]
    stop_grace_period: 0s
    deploy: {update_config: {monitor: 1s}}
secrets:
  key: {driver: generate}
"""


def blocks(page, language):
    return re.findall(rf"```{language}\n(.*?)```", pathlib.Path(TOP, "deploy/docs", page).read_text(), re.S)


@pytest.fixture(scope="module")
def laptop(lab, machines):
    machines.client(f"""cd /mnt/share/current; swarm init ann@{lab.ip(1)}
        swarm context update --failover {lab.ip(1)}
        swarm node add --manager ann@{lab.ip(2)}; swarm node add --manager ann@{lab.ip(3)}""")
    lab.images("busybox")
    for name in ("web:1", "redis:7"):
        machines.client(f"swarm tag busybox:1 {name}")
    shutil.copy(f"{TOP}/deploy/systemd/docker-ssh", machines.share)
    shutil.copy(shutil.which("docker"), machines.share / "docker")
    for i in (1, 2, 3):
        machines.sh(i, "/mnt/share/docker-ssh install")
    return machines.client


@contextlib.contextmanager
def without(lab, node):
    lab.run("partition", node)
    try:
        yield
    finally:
        lab.run("heal")
    wait_for("all managers", lambda: all(
        lab.api("GET", "/info", node=i)["Swarm"]["Error"] == "" and
        all(n["Status"]["State"] == "ready" for n in lab.nodes(i)) for i in (1, 2, 3)), 60)


def test_wait_continues_when_its_manager_fails(lab, machines, laptop):
    script = ("swarm service create --name slow --wait --update-monitor 8s --constraint node.hostname==node3 "
              "--stop-grace-period 0s busybox:1 sleep 1000")
    with subprocess.Popen(machines.command(4, f"timeout 90 {script}"), env=lab.env, text=True, stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as waiting:
        wait_for("the service", lambda: lab.api("GET", "/services"))
        lab.wait_running("slow", 1)
        with without(lab, 1):
            output = waiting.communicate(timeout=100)[0]
    assert waiting.returncode == 0 and "WARNING: node1 cannot be reached; using node" in output, output
    laptop("swarm service rm slow")


def test_dead_manager_is_left_quickly_also_behind_a_shared_login(lab, laptop):
    assert laptop(f"swarm context create prod --failover --docker host=ssh://ann@{lab.ip(1)}").startswith(
        "".join(f"node{i} answers at ssh://ann@{lab.ip(i)}\n" for i in (1, 2, 3)))
    laptop("printf 'ControlMaster auto\\nControlPath ~/.ssh/%%C\\nControlPersist 2m\\n' >.ssh/config; swarm info")
    try:
        with without(lab, 1):
            lab.leader((2, 3))
            for prepare in ("true", "mv .ssh/config .ssh/shared"):
                start = time.monotonic()
                output = laptop(f"{prepare}; swarm --context prod service ls")
                print(prepare, time.monotonic() - start)
                assert "WARNING: node1 cannot be reached; using node2 instead" in output
                assert time.monotonic() - start < 20, "ssh alone would wait for 30 seconds or more"
    finally:
        laptop("for s in .ssh/????????????????????????????????????????; do ssh -S $s -O exit any || true; done;"
               "rm -f .ssh/config")


def test_unknown_host_key_is_refused_whatever_ssh_is_told(lab, laptop):
    laptop(f"cp .ssh/known_hosts known; ssh-keygen -R {lab.ip(2)}; echo StrictHostKeyChecking no >.ssh/config")
    try:
        output = laptop('swarm context update --failover "$(swarm context show)"')
        assert "Host key verification failed" in output and "WARNING: node2 cannot be reached" in output
        laptop(f"ssh-keygen -F {lab.ip(2)}", status=1)
    finally:
        laptop("mv known .ssh/known_hosts; rm .ssh/config")


def test_import_goes_straight_to_its_manager_or_else_through_the_leader(lab, machines, laptop):
    def received(node):
        return int(machines.sh(node, "awk '$1 == \"eth0:\" { print $2 }' /proc/net/dev"))

    def import_relays(stack):
        """Returns whether the files have passed the manager of the login."""
        before = received(1)
        output = laptop(f"cd importing; {askpass} swarm deploy --detach --import ./data {stack}")
        assert "Host key" not in output and "Permission denied" not in output, output
        laptop("test ! -e asked")
        relays = received(1) - before > 40 << 20
        laptop(f"cd importing; swarm volume export {stack}.data | tar -xO --wildcards '*/table' | cmp - data/table")
        laptop(f"swarm stack rm --volumes --force {stack}")
        return relays

    askpass = "SSH_ASKPASS=~/askpass SSH_ASKPASS_REQUIRE=force"
    laptop("printf '#!/bin/sh\\ntouch ~/asked\\nexit 1\\n' >askpass; chmod +x askpass")
    lab.images("busybox", node=3)
    (machines.share / "importing.yaml").write_text(
        "services: {db: {image: 'busybox:1', command: sleep 1000, stop_grace_period: 0s, volumes: ['./data:/data'],"
        " deploy: {placement: {constraints: [node.hostname==node3]}}}}")
    laptop("mkdir -p importing/data; cp /mnt/share/importing.yaml importing/compose.yaml;"
           "head -c 40M /dev/urandom >importing/data/table")
    assert not import_relays("direct")
    laptop(f"cp .ssh/known_hosts known; ssh-keygen -R {lab.ip(3)};"
           "printf 'ControlMaster no\\nControlPath ~/none\\n' >.ssh/config")
    try:
        assert import_relays("relayed")
        laptop("cp known .ssh/known_hosts; install -m 600 /mnt/share/key locked; ssh-keygen -p -N secret -f locked;"
               f"printf 'Host {lab.ip(3)}\\nIdentityFile ~/locked\\nIdentityAgent none\\n' >>.ssh/config")
        laptop(f"{askpass} ssh ann@{lab.ip(3)} true", status=255)
        laptop("rm asked")  # so a login there does ask for the passphrase
        assert import_relays("locked")
    finally:
        laptop("mv known .ssh/known_hosts; rm .ssh/config")


def test_ci_job_of_the_manual_deploys_while_the_first_manager_is_down(lab, machines, laptop):
    prepare, job = blocks("ci.md", "sh")
    (machines.share / "compose.yaml").write_text(STACK)
    (machines.share / "Dockerfile").write_text('FROM busybox:1\nCMD ["sleep", "1000"]\n')
    (machines.share / "job").write_text(job)
    laptop(f"cd /home/bob; cp /mnt/share/compose.yaml /mnt/share/Dockerfile .; {prepare}\nchown -R bob .")
    lab.images("busybox", node=2)
    with without(lab, 1):
        lab.leader((2, 3))
        output = laptop('cd /home/bob; SSH_KEY="$(cat /mnt/share/key)" HOME=/home/bob DOCKER_HOST=unix:///absent '
                        "setpriv --reuid bob --regid 65534 --clear-groups sh -e /mnt/share/job")
    assert "create  secret shop_key" in output and "using node2 instead" in output
    laptop("swarm stack rm shop")


def test_dockers_client_deploys_to_a_node_without_docker(lab, machines, laptop):
    def addresses():
        return [p.get("HostIP", "") for p in lab.service("shop_web")["Endpoint"]["Ports"]]

    docker = "/mnt/share/docker"
    assert laptop(f"{docker} node ls -q").count("\n") == 3, "with the context of swarm init"
    assert "not installed" in machines.sh(2, "docker ps", status=127)
    deploy = f"{docker} -H ssh://ann@{lab.ip(2)} stack deploy --resolve-image never -c /mnt/share/shop.yml shop"
    (machines.share / "shop.yml").write_text('services: {web: {image: "web:1", ports: ["127.0.0.1:8080:80"]}}')
    assert "ignoring IP-address" in laptop(deploy) and addresses() == [""]
    (machines.share / "shop.yml").write_text(blocks("reference/access.md", "yaml")[0])
    assert "label" not in laptop(deploy)
    wait_for("the address", lambda: addresses() == ["127.0.0.1"])
    laptop(f"{docker} stack rm shop")


def test_package_with_dockers_client_replaces_the_substitute_until_it_is_removed(machines, laptop):
    """With the real dpkg and our maintainer scripts, in packages that have nothing else."""
    for name in ("postinst", "prerm", "triggers"):
        shutil.copy(f"{TOP}/deploy/packaging/{name}", machines.share)
    laptop("""for p in ours theirs; do
            mkdir -p $p/DEBIAN
            printf '%s: %s\\n' Package $p Version 1 Architecture all Maintainer a Description a >$p/DEBIAN/control
        done
        install -t ours/DEBIAN /mnt/share/postinst /mnt/share/prerm /mnt/share/triggers
        install -D -t ours/usr/lib/swarm /mnt/share/docker-ssh
        install -D /usr/bin/true theirs/usr/bin/docker
        dpkg-deb --build ours; dpkg-deb --build theirs""")
    substitute, client = "cmp /usr/bin/docker /mnt/share/docker-ssh", "cmp /usr/bin/docker /usr/bin/true"
    laptop(f"dpkg -i ours.deb; {substitute}; dpkg -i theirs.deb; {client}; dpkg -i ours.deb; {client}")
    laptop(f"dpkg -P theirs; {substitute}; dpkg -P ours; test ! -e /usr/bin/docker")
