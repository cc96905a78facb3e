# SPDX-License-Identifier: Apache-2.0
"""The checks of "init" and "node add" in the networks of hosting providers, a second person, and "node reset".

node4 is the laptop, and in the last test also the router. The tests build on each other."""
import os
import pathlib
import re
import shlex

import pytest

from helpers import manual, ssh_lab
from helpers.empty_machines import MARKER, PASSWORD
from helpers.lab import wait_for
from helpers.own_names import TOP
from helpers.ssh_lab import nodes
from helpers.steps import step

lab, machines = ssh_lab.lab, ssh_lab.machines  # fixtures
ALL = (1, 2, 3)
HOSTS = "ann@192.168.150.1 ann@192.168.150.2 ann@192.168.150.3"
INIT = "cd /mnt/share/current; swarm init --without drbd"
# It is not an input chain, so it is not taken for the machine's own firewall.
ONLY_SSH = """nft 'table ip provider { chain c { type filter hook prerouting priority -150;
    ct state established,related accept; tcp dport 22 accept; iif eth0 ip daddr 192.168.150.0/24 drop; }; }'"""
# The archive has the modules of 6.8.0-2 only. /kernel names the running one.
OLD_UBUNTU = r"""sed -i s/^ID=.*/ID=ubuntu/ /etc/os-release; echo 6.8.0-1 >/kernel; cd /usr/local/bin
printf '#!/bin/sh\n[ "$1" != -r ] || exec cat /kernel\nexec /usr/bin/uname "$@"\n' >uname
printf '#!/bin/sh\ntest -e /drbd.ko\n' >modinfo; echo '#!/bin/sh' >drbdsetup; chmod +x uname modinfo drbdsetup
mkdir -p /archive/p/DEBIAN; cd /archive; touch p/drbd.ko
printf '%s: %s\n' Package linux-modules-extra-6.8.0-2 Version 1 Architecture all Maintainer x Description x \
    >p/DEBIAN/control
dpkg-deb -Znone --build p p.deb; dpkg-scanpackages . >Packages
echo 'deb [trusted=yes] file:/archive ./' >/etc/apt/sources.list"""


@pytest.fixture(scope="module", autouse=True)
def logins_reach_only_the_lab(lab, machines):
    """A reset empties these two directories, so no test runs unless they are the lab's own."""
    for node in ALL:
        seen = machines.client(f"ssh ann@{lab.ip(node)} 'test -e {MARKER} && stat -c %d:%i /var/lib/swarm /run'")
        state, run = seen.split()
        own = os.stat(f"/var/lib/swarm-lab/{lab.name}/{node}/machine")
        assert state == f"{own.st_dev}:{own.st_ino}" and not run.startswith(f"{os.stat('/run').st_dev}:")


def example(page, heading):
    section = pathlib.Path(TOP, "deploy/docs", page).read_text().split(f"# {heading}\n")[1].split("\n#")[0]
    return manual.commands(1, "".join(re.findall(r"```console\n(.*?)```", section, re.S)).splitlines())


def follow(machines, command, before=""):
    output = machines.client(before + command.text)
    assert not command.lines or manual.match(command.lines, output, {}) is not None, output
    return output


def on_terminal(machines, command):
    return machines.client(f"script --quiet --return --command {shlex.quote(command)} /dev/null")


def advice(output):
    (option,) = re.findall(r"^  (--advertise-addr \S+)$", output, re.M)
    return option


def addresses(lab):
    return sorted(node["ManagerStatus"]["Addr"] for node in lab.nodes())


def labels(lab):
    return " ".join(sorted(node["Spec"]["Labels"]["swarm.ssh"] for node in lab.nodes()))


def test_a_library_that_the_archive_lacks_is_an_error(lab, machines):
    machines.sh(1, r"""printf '#!/bin/sh\n/usr/sbin/ldconfig -p | grep -v microhttpd\n' >/usr/local/bin/ldconfig
        chmod +x /usr/local/bin/ldconfig""")
    output = machines.client(f"{INIT} ann@{lab.ip(1)}", status=1)
    machines.sh(1, "rm /usr/local/bin/ldconfig")
    assert "the archive has no libmicrohttpd12" in output and "nothing was installed" in output


@step()
def test_one_message_has_the_ports_and_the_missing_modules_and_init_works_after_it(lab, machines):
    for node in ALL:
        machines.sh(node, f"{ONLY_SSH}\n{OLD_UBUNTU}")
    machines.sh(2, """rm $(command -v restic); for rule in '-i lo' '-m state --state RELATED,ESTABLISHED' \
        '-p tcp --dport 22'; do iptables -A INPUT $rule -j ACCEPT; done
        iptables -A INPUT -j REJECT --reject-with icmp-host-prohibited""")
    init = f"cd /mnt/share/current; swarm init --replication {HOSTS}"
    output = machines.client(init, status=1)
    for node in ALL:
        assert f"  2377/tcp, 7946/tcp, 4789/udp of ann@{lab.ip(node)} " in output
        assert f"ann@{lab.ip(node)}: warning: the archive has no modules for Linux 6.8.0-1" in output
        machines.sh(node, "test ! -s /var/lib/dpkg/status; test ! -e /var/cache/swarm; echo 6.8.0-2 >/kernel")
        for port, protocol in re.findall(r"(\d+)/(\w+)", re.search("(.*) between all machines", output)[1]):
            machines.sh(node, f"nft insert rule ip provider c {protocol} dport {port} accept")
    assert "warning: the archive has no restic" in output and "--advertise-addr" not in output
    assert re.findall(r"(\S+) has a firewall", output) == [f"ann@{lab.ip(2)}"]
    machines.sh(2, "\n".join(re.findall(r"^ +(iptables .*)", output, re.M)))

    output = machines.client(init)
    assert "Swarm initialized with 3 managers" in output and "did not answer" not in output
    assert "the archive has no restic" in output and "installing restic" not in output
    assert '"docker" commands now run on the swarm' in output
    machines.sh(2, "test -e /drbd.ko; iptables -F INPUT")


formed = step(test_one_message_has_the_ports_and_the_missing_modules_and_init_works_after_it)


@formed
def test_missing_modules_are_a_warning_and_init_ends_with_dns_records(lab, machines):
    machines.sh(1, "rm /drbd.ko; echo 6.8.0-1 >/kernel")
    (command,) = example("install.md", "DNS records")
    assert "warning: the archive has no modules for Linux 6.8.0-1" in follow(machines, command)


@formed
def test_a_check_that_fails_does_not_stop_init(lab, machines):
    machines.sh(2, r"printf '#!/bin/sh\nexit 124\n' >/usr/local/bin/apt-get; chmod +x /usr/local/bin/apt-get")
    output = machines.client(f"DOCKER_CONFIG=/root/other swarm init --without drbd ann@{lab.ip(2)}")
    machines.sh(2, "rm /usr/local/bin/apt-get")
    assert "a check was skipped: apt-get update did not finish" in output


@formed
def test_a_context_whose_user_cannot_become_root_follows_the_labels(lab, machines):
    for node in (1, 2):
        machines.sh(node, "useradd --password '*' --groups swarm-users deploy")
    output = machines.client(f"swarm -H ssh://deploy@{lab.ip(1)}/run/swarm/swarm.sock "
                             "node install --without drbd,restic node2 node3")
    assert re.findall(r"connecting to (\w+)@", output) == ["deploy", "ann"] * 2


@formed
def test_init_keeps_the_context_of_a_local_docker(lab, machines):
    def selections():
        return machines.client("swarm context show; grep currentContext .docker/config.json | cut -d '\"' -f 4").split()

    init = f"{INIT} ann@{lab.ip(1)}"
    assert "now run on the swarm" in machines.client(f"swarm context use default; {init}")
    machines.client("swarm context create desktop --docker host=unix:///root/none.sock; swarm context use desktop")
    assert "Docker's client keeps its context" in machines.client(init)
    assert selections() == [lab.ip(1), "desktop"]
    machines.client("swarm context use default")
    assert selections() == ["default", "desktop"]
    machines.client("swarm context rm desktop")
    assert selections() == ["default"]
    assert "now run on the swarm" in machines.client(f"rm .docker/swarm-context; {init}")
    assert selections() == [lab.ip(1), lab.ip(1)]


@formed
def test_a_colleague_gains_and_loses_access(lab, machines):
    grant, create, use, revoke = example("access.md", "A colleague")
    carol = "export DOCKER_CONFIG=/root/carol-config; "
    machines.client("""ssh-keygen -q -t ed25519 -N '' -f carol
        printf 'Match user carol\nIdentityFile /root/carol\nIdentitiesOnly yes\n' >.ssh/config""")
    assert "line 1 is not a public key" in machines.client("swarm node grant --all --key carol carol", status=1)
    assert "damaged" in machines.client("cut -c -40 carol.pub | swarm node grant --key - carol node1", status=1)
    assert "exists already" in machines.client("swarm node grant --key carol.pub bob node1", status=1)
    follow(machines, grant)
    assert follow(machines, create, carol).count("answers at ssh://carol@") == 3
    follow(machines, use, carol)
    install = "node install --without drbd,restic node3"
    assert "connecting to carol@" in machines.client(f"{carol} swarm --context prod {install}")
    assert "connecting to ann@" in machines.client(f"swarm {install}")
    assert "your own login" in machines.client("swarm node revoke --ssh-user root ann node1", status=1)
    assert "your own login" in machines.client("swarm node revoke --ssh-user carol carol node1", status=1)
    assert "nothing was revoked" in machines.client("swarm node revoke --all carl", status=1)
    assert "does not accept" in machines.client("swarm node grant --key carol.pub sudoedit node1", status=1)
    follow(machines, revoke)
    for node in ALL:
        machines.client(f"ssh -oBatchMode=yes carol@{lab.ip(node)} true", status=255)
    machines.client(f"swarm node grant --key carol.pub carol node1; ssh carol@{lab.ip(1)} sudo -n true")


@formed
def test_a_colleague_who_repeats_init_changes_no_label(lab, machines):
    (machines.share / "password").write_text(PASSWORD)
    machines.client(f"export DOCKER_CONFIG=/root/bob; {INIT} --sudo-password-file ../password "
                    + HOSTS.replace("ann", "bob"))
    assert labels(lab) == HOSTS
    assert machines.client("swarm node revoke --all bob", status=1).count("bob can still use sudo") == 3
    machines.sh(1, "usermod --expiredate 1 bob")
    machines.client("swarm node revoke bob node1")


@formed
def test_control_characters_do_not_reach_a_terminal(lab, machines):
    machines.sh(3, r"printf 'a\033[2Jb' >/proc/sys/kernel/hostname; systemctl restart swarmd")
    node = wait_for("the hostname", lambda: nodes(lab).get("a\x1b[2Jb"))["ID"]
    listing = "swarm node ls --format '{{.Hostname}}'"
    assert "a\x1b[2Jb" in machines.client(listing)
    for command in (listing, f"swarm node install --ssh-user root --without drbd {node}",
                    f"swarm node add root@{lab.ip(3)}"):
        output = on_terminal(machines, command)
        assert r"a\x1b[2Jb" in output and "\x1b" not in output
    machines.sh(3, "hostname node3")


@formed
def test_reset_lists_the_data_and_deletes_it_only_after_a_confirmation(lab, machines):
    lab.images("web")
    machines.sh(1, """mkdir /root/own; echo kept >/root/own/file
        swarm volume create -o type=none -o o=bind -o device=/root/own bound
        swarm run -d -v pgdata:/data -v bound:/bound -v /root/own:/own web:1
        cd /var/lib/swarm; mkdir backups 'volumes/a 1' /root/own/disk; echo kept >backups/file
        mount --make-shared /root; mount -t tmpfs none /root/own/disk; echo kept >/root/own/disk/file
        mount --rbind /root/own 'volumes/a 1'; ln -s /root/own left""")
    assert "Its swarm continues" in machines.client(f"swarm node reset ann@{lab.ip(1)}", status=1)
    output = machines.client(f"swarm node reset ann@{lab.ip(1)} ann@{lab.ip(2)}", status=1)
    assert "volume pgdata" in output and "loses the quorum" in output and "nothing was deleted" in output
    assert re.findall("Not deleted: (/.*)", output) == ["/var/lib/swarm/backups"]
    assert "nothing was deleted" in machines.client(f"swarm node reset -f ann@{lab.ip(1)} ann@{lab.ip(2)}:23", status=1)
    machines.sh(3, "systemctl stop swarmd swarm-node; echo 'state-dir = /root' >/etc/swarm/swarmd.conf")
    assert "only /var/lib/swarm can be reset" in machines.client(f"swarm node reset -f {HOSTS}", status=1)
    machines.sh(3, ": >/etc/swarm/swarmd.conf; echo SWARMD_STATE_DIR=/root >/etc/default/swarmd")
    assert "only /var/lib/swarm can be reset" in machines.client(f"swarm node reset ann@{lab.ip(3)}", status=1)
    machines.sh(3, "rm /etc/default/swarmd; touch /var/lib/swarm/volumes/metadata.db")
    assert "may be Docker's" in machines.client(f"swarm node reset -f {HOSTS}", status=1)
    machines.sh(3, "rm /var/lib/swarm/volumes/metadata.db")
    machines.sh(3, r"printf '#!/bin/sh\necho nfs\n' >/usr/local/bin/stat; chmod +x /usr/local/bin/stat")
    assert "other machines may share" in machines.client(f"swarm node reset ann@{lab.ip(3)}", status=1)
    machines.sh(3, "rm /usr/local/bin/stat")
    assert "may lose the quorum" in machines.client(f"swarm node reset ann@{lab.ip(3)}", status=1)
    wait_for("the warning", lambda: "only 1 of 3" in machines.client(f"swarm node reset ann@{lab.ip(1)}", status=1))
    assert machines.sh(1, "swarm volume ls -q").split() == ["bound", "pgdata"]

    (command,) = example("install.md", "Starting over")
    assert "loses the quorum" not in follow(machines, command, "echo y | ")
    for node in ALL:
        assert machines.sh(node, "swarm volume ls -q; swarm ps -aq; swarm images -q; "
                                 "swarm info -f '{{.Swarm.LocalNodeState}}'") == "inactive\n"
    assert machines.sh(1, "cat /root/own/file /root/own/disk/file /var/lib/swarm/backups/file") == "kept\n" * 3


@step(test_reset_lists_the_data_and_deletes_it_only_after_a_confirmation)
def test_a_closed_data_port_is_an_error_unless_outgoing_packets_open_it(lab, machines):
    two = f"ann@{lab.ip(1)} ann@{lab.ip(2)}"
    for node in (1, 2):
        machines.sh(node, f"nft delete table ip provider; {ONLY_SSH}\n"
                          "nft insert rule ip provider c ip protocol tcp accept")
    machines.sh(2, "nft 'table ip acl { chain c { type filter hook input priority -400; udp dport 4789 drop; }; }'")
    output = machines.client(f"{INIT} {two}", status=1)
    assert f"  4789/udp of ann@{lab.ip(2)}" in output and "nothing was installed" in output
    machines.sh(2, "nft delete table ip acl")
    output = machines.client(f"{INIT} --timeout 30s {two}")
    assert "WARNING: these ports did not answer" in output and "the data path reaches 1 other node" in output
    machines.client(f"swarm node reset --force {two}")


@step(test_reset_lists_the_data_and_deletes_it_only_after_a_confirmation)
def test_a_second_private_network_is_suggested(lab, machines):
    for node in ALL:
        machines.sh(node, f"nft delete table ip provider; {ONLY_SSH}; ip addr add 10.7.0.{node}/24 dev eth0")
    two = f"ann@{lab.ip(1)} ann@{lab.ip(2)}"
    option = advice(machines.client(f"{INIT} {two}", status=1))
    assert option == "--advertise-addr 10.7.0.1"
    assert "did not answer" not in machines.client(f"{INIT} {option} {two}")
    output = machines.client(f"{INIT} --advertise-addr {lab.ip(1)} {two}", status=1)
    assert "the node advertises 10.7.0.1" in output and "swarm node reset" in output
    output = machines.client(f"swarm node add --manager --advertise-addr {lab.ip(3)} ann@{lab.ip(3)}", status=1)
    assert f"2377/tcp, 7946/tcp, 4789/udp of ann@{lab.ip(3)}" in output and len(lab.nodes()) == 2
    machines.client(f"{INIT} {option} {HOSTS}")
    assert addresses(lab) == [f"10.7.0.{node}:2377" for node in ALL]


@step(test_a_second_private_network_is_suggested)
def test_public_addresses_are_suggested_behind_nat(lab, machines):
    machines.client(f"""swarm node reset --force {HOSTS}
        sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.all.send_redirects=0 net.ipv4.conf.eth0.send_redirects=0
        ip route add 198.51.100.0/24 dev eth0
        nft 'flush ruleset; table ip router {{
            chain pre {{ type nat hook prerouting priority -100; }};
            chain out {{ type nat hook output priority -100; }};
            chain post {{ type nat hook postrouting priority 100; }};
            chain routed {{ type filter hook forward priority 0; policy drop; ct status dnat accept; }}; }}'""")
    for node in ALL:
        private, gateway, public = f"10.{node}.0.2", f"10.{node}.0.1", f"198.51.100.{node}"
        machines.sh(node, f"ip -4 addr flush eth0; ip addr add {private}/24 dev eth0; ip route add 0/0 via {gateway}")
        machines.client(f"""ip addr add {gateway}/24 dev eth0
            for chain in pre out; do nft add rule ip router $chain ip daddr {public} dnat to {private}; done
            nft add rule ip router post ip saddr {private} snat to {public}
            printf 'Host m{node}\nHostName {public}\nUser ann\n' >>.ssh/config""")
    init = f"{INIT} --accept-host-key"
    output = machines.client(f"{init} m1 m2 m3", status=1)
    assert advice(output) == "--advertise-addr 198.51.100.1,198.51.100.2,198.51.100.3" and "ports are open" in output
    output = machines.client(f"{init} {advice(output)} m1 m2 m3")
    assert addresses(lab) == [f"198.51.100.{node}:2377" for node in ALL]
    assert re.findall(r"^ +A +(.*)", output, re.M) == [f"198.51.100.{node}" for node in ALL]
