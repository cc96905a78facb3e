# SPDX-License-Identifier: Apache-2.0
"""Failures of "node add", deploy/install and "node upgrade". They take two minutes, so tests/run leaves them out:

    /usr/bin/python3 -m pytest tests/integration/slow_ssh_install.py

node1 to node3 form the swarm. node4 and node5 join it later, and node6 is the laptop."""
import hashlib
import pathlib
import re
import shlex

from helpers import ssh_lab
from helpers.empty_machines import ARCH, PASSWORD, Terminal, built_version, make_package
from helpers.lab import wait_for
from helpers.own_names import TOP
from helpers.ssh_lab import nodes
from helpers.ssh_upgrades import background, containers, later_version, versions
from helpers.steps import step

lab, machines = ssh_lab.lab, ssh_lab.machines  # fixtures
MACHINES = 6
OTHER_ARCH = "arm64" if ARCH == "amd64" else "amd64"
HOLD_APT_LOCK = """import fcntl, time
lock = open("/var/lib/dpkg/lock-frontend", "w")
fcntl.lockf(lock, fcntl.LOCK_EX)
print()
time.sleep(300)"""


@step()
def test_init_and_node_add_form_a_swarm(lab, machines):
    ssh_lab.init_and_add_two_managers(lab, machines)


@step(test_init_and_node_add_form_a_swarm)
def test_init_can_be_repeated(lab, machines):
    assert "already a manager" in machines.client(f"swarm context use default; swarm init ann@{lab.ip(1)}")
    assert machines.client("swarm context show; swarm context ls --quiet") == f"{lab.ip(1)}\n{lab.ip(1)}\ndefault\n"


@step(test_init_and_node_add_form_a_swarm)
def test_a_machine_that_cannot_be_added_is_left_unchanged(lab, machines):
    def refusal(options):
        return machines.client(f"swarm node add {options}", status=1).splitlines()[-1]

    machines.trust(5)
    assert "Host key verification failed. (log in once" in refusal(f"root@{lab.ip(4)}")
    assert "Permission denied" in refusal(f"nobody-here@{lab.ip(5)}")
    assert "Connection refused" in refusal(f"root@{lab.ip(5)}:23")
    assert "use --sudo-password-file" in refusal(f"bob@{lab.ip(5)}")
    machines.client("echo wrong >wrong")
    assert "bob cannot become root" in refusal(f"--sudo-password-file wrong bob@{lab.ip(5)}")
    machines.client(f"touch swarmd_1_{OTHER_ARCH}.deb")
    assert f"needs a package for {ARCH}" in refusal(f"--package swarmd_1_{OTHER_ARCH}.deb root@{lab.ip(5)}")
    with background(machines, 5, "exec socat -d -d TCP-LISTEN:7946 /dev/null"):
        wait_for("the listener", lambda: machines.sh(5, "ss -Hltn sport = :7946"))
        assert refusal(f"root@{lab.ip(5)}") == f"root@{lab.ip(5)}: port 7946/tcp is in use by socat"
        machines.sh(5, "rm /usr/sbin/haproxy")
        for output in (machines.client(f"swarm node add --replication root@{lab.ip(5)}", status=1),
                       machines.client(f"swarm node add --label swarm.https=true root@{lab.ip(5)}", status=1),
                       machines.client(f"swarm init --replication root@{lab.ip(5)}", status=1),
                       machines.sh(5, "sh /mnt/share/install --replication --init /mnt/share/current/*.deb", status=1)):
            assert "is in use by socat" in output and "installing" not in output
    machines.sh(5, "cd /usr/local/bin; printf '#!/bin/sh\\necho glibc 2.31\\n' >getconf; chmod +x getconf")
    assert "is too old" in refusal(f"root@{lab.ip(5)}")
    machines.sh(5, "rm /usr/local/bin/getconf")
    machines.sh(5, f"ip route add unreachable {lab.ip(lab.leader())}")
    assert f"2377/tcp, 7946/tcp of node{lab.leader()}" in machines.client(f"swarm node add root@{lab.ip(5)}", status=1)
    machines.sh(5, "ip route flush type unreachable; test ! -e /usr/bin/swarmd; test ! -e /var/cache/swarm")


@step(test_a_machine_that_cannot_be_added_is_left_unchanged)
def test_add_prompts_waits_for_apt_and_can_be_interrupted(lab, machines):
    """No package is named, and the manager has kept none, so it is rebuilt from the manager's files."""
    machines.sh(1, "rm /var/cache/swarm/*.deb; echo 'log-level = info' >>/etc/swarm/swarmd.conf")
    config = f"Host four\nHostName {lab.ip(4)}\nPort 2222\nUser bob\nRemoteCommand top"
    machines.client(f"echo '{config}' >.ssh/config")
    label = "it's $(touch /tmp/x) `a` \"b\""
    add = f"exec swarm node add --label note={shlex.quote(label)} --availability pause four"
    with background(machines, 4, f"exec python3 -uc {shlex.quote(HOLD_APT_LOCK)}"):
        terminal = Terminal(machines, add)
        terminal.expect("(yes/no/[fingerprint])? ", "yes")
        terminal.expect("four: sudo password for bob: ", "wrong")
        terminal.expect("four: sudo password for bob: ", PASSWORD)
        terminal.expect(f"that is installed on ann@{lab.ip(1)}")
        terminal.expect("(python3), which holds apt's lock", "\x03")
        assert terminal.close() != 0
        assert "swarm-ssh" not in machines.client("ls /tmp")
        terminal = Terminal(machines, add)
        terminal.expect("four: sudo password for bob: ", PASSWORD)
        terminal.expect("(python3), which holds apt's lock")
    terminal.expect("the data path reaches 3 other nodes")
    terminal.expect("is a worker of the swarm.")
    assert terminal.close() == 0 and PASSWORD not in terminal.text
    assert nodes(lab)["node4"]["Spec"] == {"Labels": {"note": label, "swarm.ssh": "four"}, "Role": "worker",
                                           "Availability": "pause"}
    assert machines.sh(4, "cat /etc/swarm/swarmd.conf") == pathlib.Path(TOP, "deploy/systemd/swarmd.conf").read_text()


@step(test_add_prompts_waits_for_apt_and_can_be_interrupted)
def test_the_script_installs_and_joins_and_can_be_repeated(lab, machines):
    (deb,) = (machines.share / "current").iterdir()
    package = f"/mnt/share/current/swarmd_{built_version()}_{{arch}}.deb"
    assert "--sha256 does not name" in machines.sh(5, f"/mnt/share/install --sha256 00 {package}", status=1)
    machines.sh(5, f"/mnt/share/install --init {package}")
    assert "is a manager of another swarm" in machines.client(f"swarm node add root@{lab.ip(5)}", status=1)
    (machines.share / "token").write_text(lab.api("GET", "/swarm")["JoinTokens"]["Worker"])
    checksum = hashlib.sha256(deb.read_bytes()).hexdigest()
    join = (f"/mnt/share/install --join {lab.ip(1)} --token-file - --sha256 {checksum} "
            f"http://{lab.ip(6)}:8000/{deb.name} </mnt/share/token")
    assert "member of another swarm" in machines.sh(5, join, status=1)
    machines.sh(5, "swarm leave --force")
    with background(machines, 6, "cd /mnt/share/current; exec python3 -um http.server 8000"):
        assert machines.sh(5, join).endswith("this machine has joined the swarm\n")
    assert machines.sh(5, join) == "this machine is already a member of the swarm\n"
    wait_for("node5", lambda: nodes(lab).get("node5", {}).get("Status", {}).get("State") == "ready")


@step(test_the_script_installs_and_joins_and_can_be_repeated)
def test_add_reports_a_closed_data_port_and_completes_when_repeated(lab, machines):
    """Both machines are traced meanwhile: no secret may be an argument or an environment variable of any program."""
    machines.sh(5, "swarm leave")
    lab.api("DELETE", f"/nodes/{nodes(lab)['node5']['ID']}?force=1")
    machines.sh(5, "nft 'table inet t { chain c { type filter hook input priority -400; udp dport 4789 drop; }; }'")
    (machines.share / "password").write_text(PASSWORD + "\n")
    add = f"swarm node add --sudo-password-file /mnt/share/password bob@{lab.ip(5)}"
    machines.client("printf 'Host *\\nControlPersist no\\n' >>.ssh/config")  # strace would wait for a kept master
    trace = "strace -f -v -s 100000 -e trace=execve -o"
    with background(machines, 5, f"exec {trace} /mnt/share/remote.trace -p $(cat /run/sshd.pid)"):
        output = machines.client(f"{trace} /mnt/share/local.trace {add} --timeout 1s", status=1)
    # On a busy machine, the first attempt may give up before the node is Ready.
    if "4789/udp" not in output:
        wait_for("the cause", lambda: "4789/udp" in machines.client(f"{add} --timeout 1s", status=1))
    local, remote = ((machines.share / f"{side}.trace").read_text() for side in ("local", "remote"))
    assert '"ssh"' in local and '"join", "--token-file=-"' in remote
    assert not re.search("SWMTKN|ecret", local + remote)
    machines.sh(5, "nft delete table inet t")
    assert "already a member" in machines.client(add)


@step(test_add_reports_a_closed_data_port_and_completes_when_repeated)
def test_upgrade_stops_at_a_node_that_does_not_come_back(lab, machines):
    for name in ("node4", "node5"):
        lab.api("DELETE", f"/nodes/{nodes(lab)[name]['ID']}?force=1")
    make_package(machines.share / "broken", later_version(1), broken=True)
    machines.client(f"swarm node update --label-add swarm.ssh=root@{lab.ip(5)} node3")
    assert machines.client("swarm node upgrade --all /mnt/share/broken", status=1).endswith(
        "no node was upgraded: node3: the login leads to the machine node5, which is not this node\n")
    machines.client("swarm node update --label-rm swarm.ssh node3")
    output = machines.client("swarm node upgrade /mnt/share/broken node2 node3", status=1)
    lab.broken = re.search(r"stopped after 0 of 2 nodes: (node[23]): swarmd does not start", output)[1]
    assert output.count("installing the package") == 1


@step(test_upgrade_stops_at_a_node_that_does_not_come_back)
def test_upgrade_repairs_that_node_first_and_restarts_no_task(lab, machines):
    """node3 has no recorded destination, so its address is used. A node upgrades itself without SSH."""
    version = later_version(2)
    package = f"/mnt/share/next/{make_package(machines.share / 'next', version).name}"
    lab.create("steady", "nginx", command=None, replicas=2, Placement={"Constraints": [f"node.hostname!={lab.broken}"]})
    before = containers(lab)
    output = machines.client(f"swarm node upgrade --all {package}")
    assert re.search(r"^Node (\S+) now runs", output, re.M)[1] == lab.broken, output
    assert f"node3: connecting to ann@{lab.ip(3)}\n" in output
    assert versions(lab) == {f"node{i}": version for i in (1, 2, 3)}
    assert machines.client(f"swarm node upgrade --all {package}").count("already runs") == 3
    machines.sh(3, "nft 'table inet t { chain c { type filter hook input priority -400; udp dport 4789 drop; }; }'")
    again = f"swarm node upgrade --timeout 1s {package} node3 || true"
    wait_for("the refusal", lambda: "node3: the data path does not work" in machines.client(again))
    machines.sh(3, "nft delete table inet t")
    assert "use --allow-downgrade" in machines.sh(3, "swarm node upgrade /mnt/share/current", status=1)
    assert "connecting to this computer" in machines.sh(3, "swarm node upgrade --allow-downgrade /mnt/share/current")
    assert versions(lab)["node3"] == built_version()
    assert containers(lab) == before


@step(test_upgrade_repairs_that_node_first_and_restarts_no_task)
def test_upgrade_does_not_restart_a_manager_that_the_quorum_needs(lab, machines):
    lab.run("kill", 3, "all")
    wait_for("node3's absence", lambda: nodes(lab)["node3"]["ManagerStatus"]["Reachability"] == "unreachable")
    output = machines.client("swarm node upgrade --allow-downgrade /mnt/share/current node2", status=1)
    assert output.endswith("only 2 of 3 managers are reachable: repair or demote node3 first\n")
    assert "installing" not in output
