# SPDX-License-Identifier: Apache-2.0
"""The commands "init HOST", "node add" and "node upgrade" with a release directory that the laptop serves.

The machines resemble rented ones. node1 has two addresses, node1 and node2 reject new connections except SSH, node2 has
neither curl nor wget, and node3 uses dnf. node4 joins when the release has changed."""
import shutil

import pytest

from helpers import ssh_lab
from helpers.empty_machines import BIN, built_version, make_package, run
from helpers.lab import wait_for
from helpers.releases import assemble, make_key
from helpers.ssh_lab import nodes
from helpers.ssh_upgrades import background, containers, later_version, versions
from helpers.steps import step

lab, machines = ssh_lab.lab, ssh_lab.machines  # fixtures
MACHINES = 5
URL = "http://192.168.150.5:8000/served"
# The default rules of Oracle Cloud's images.
FIREWALL = """iptables -A INPUT -m state --state RELATED,ESTABLISHED -j ACCEPT
iptables -A INPUT -p icmp -j ACCEPT
iptables -A INPUT -i lo -j ACCEPT
iptables -A INPUT -p tcp --dport 22 -j ACCEPT
iptables -A INPUT -j REJECT --reject-with icmp-host-prohibited"""
# Without dependencies, because the RPM database of the machines is empty.
SPEC = """%global __os_install_post %nil
%global _build_id_links none
%global _binary_payload w0.ufdio
Name: swarmd
Version: {version}
Release: 1
Summary: for tests
License: Apache-2.0
AutoReqProv: no
%description
%install
dpkg-deb --extract {deb} %buildroot
%files
/usr/bin/*
/etc/swarm/*
"""


def publish(machines, version):
    work, served = machines.share / version, machines.share / "served"
    deb = make_package(work, version)
    (work / "spec").write_text(SPEC.format(version=version, deb=deb))
    run("rpmbuild", "-bb", f"--define=_topdir {work}", work / "spec")
    if served.exists():
        served.rename(machines.share / "previous")
    assemble(served, URL, machines.share / "release.key", deb, *work.glob("RPMS/*/*.rpm"), BIN / "swarm")


@pytest.fixture(scope="module", autouse=True)
def release(machines):
    make_key(machines.share / "release.key", "rsa2048")
    publish(machines, built_version())
    with background(machines, machines.laptop, "cd /mnt/share; exec python3 -um http.server 8000 2>/dev/null"):
        yield


def firewall_commands(output):
    return [line.strip() for line in output.splitlines() if line.startswith("      iptables ")]


@step()
def test_init_advertises_the_ssh_address_and_shows_firewall_commands(lab, machines):
    machines.client(f"rm /usr/local/bin/swarm; curl -fsSL {URL}/install | sh -s -- --client")
    machines.sh(1, f"ip addr add 10.19.0.5/16 dev eth0; ip route replace default via 10.19.0.1\n{FIREWALL}")
    output = machines.client(f"swarm init ann@{lab.ip(1)}")
    assert nodes(lab)["node1"]["ManagerStatus"]["Addr"] == f"{lab.ip(1)}:2377"
    assert firewall_commands(output) == ["iptables -I INPUT -p tcp --dport 2377 -j ACCEPT",
                                         "iptables -I INPUT -p tcp --dport 7946 -j ACCEPT",
                                         "iptables -I INPUT -p udp --dport 4789 -j ACCEPT"], output


@step(test_init_advertises_the_ssh_address_and_shows_firewall_commands)
def test_commands_that_add_shows_open_the_ports(lab, machines):
    add = f"swarm node add ann@{lab.ip(2)}"
    machines.sh(2, f"rm -f /usr/bin/curl /usr/bin/wget\n{FIREWALL}")
    output = machines.client(add, status=1)
    assert "node1 has a firewall" in output and "2377/tcp, 7946/tcp of node1" in output
    machines.sh(1, "\n".join(firewall_commands(output)))
    output = machines.client(add)
    assert "installing swarmd" in output and "Port 7946/tcp is blocked" in output, output
    machines.sh(2, "\n".join(firewall_commands(output)))
    assert firewall_commands(machines.client(add)) == []


@step(test_commands_that_add_shows_open_the_ports)
def test_machine_with_dnf_gets_the_rpm(lab, machines):
    machines.sh(3, "rm /etc/debian_version /usr/bin/apt-get /usr/bin/dpkg")
    add = f"swarm node add root@{lab.ip(3)}"
    assert "needs the rpm package" in machines.client(f"{add} --package /mnt/share/current", status=1)
    machines.client(add)
    assert built_version() in machines.sh(3, "rpm --query swarmd")


@step(test_machine_with_dnf_gets_the_rpm)
def test_machine_with_dnf_gets_haproxy(lab, machines):
    work = machines.share / "haproxy"
    work.mkdir()
    (work / "spec").write_text(SPEC.partition("%install")[0].replace("swarmd", "haproxy").format(version="2.6")
                               + "%install\ninstall -Dt %buildroot/usr/sbin /usr/sbin/haproxy\n%files\n/usr/sbin/*\n")
    run("rpmbuild", "-bb", f"--define=_topdir {work}", work / "spec")
    run("createrepo_c", work / "RPMS")
    add = f"swarm node add --label swarm.https=true root@{lab.ip(3)}"
    machines.sh(3, "rm /usr/sbin/haproxy")
    assert "WARNING: dnf could not install haproxy" in machines.client(add)
    machines.sh(3, """mkdir -p /etc/yum.repos.d
        printf '%s\\n' [test] baseurl=file:///mnt/share/haproxy/RPMS gpgcheck=0 >/etc/yum.repos.d/test.repo""")
    assert "warning" not in machines.client(add).lower()
    assert "HAProxy version" in machines.sh(3, "haproxy -v")


@step(test_machine_with_dnf_gets_the_rpm)
def test_add_keeps_the_version_of_the_manager_when_the_release_is_newer(lab, machines):
    publish(machines, later_version(1))
    add = f"swarm node add --accept-host-key root@{lab.ip(4)}"
    sums = machines.share / "served/SHA256SUMS"
    signed = sums.read_text()
    sums.write_text(signed + "\n")
    assert "has no valid signature" in machines.client(add, status=1)
    machines.sh(4, "test ! -e /usr/bin/swarmd; test ! -e /var/cache/swarm")
    sums.write_text(signed)
    assert f"that is installed on ann@{lab.ip(1)}" in machines.client(add)
    assert versions(lab)["node4"] == built_version()


@step(test_add_keeps_the_version_of_the_manager_when_the_release_is_newer)
def test_one_changed_package_prevents_the_upgrade_of_all_nodes(lab, machines):
    (rpm,) = shutil.copytree(machines.share / "served", machines.share / "changed").glob("rpm/*.rpm")
    rpm.write_bytes(rpm.read_bytes() + b"\n")
    output = machines.client(f"swarm node upgrade --all --release {URL.replace('served', 'changed')}", status=1)
    assert "no node was upgraded: node3: " in output and "does not match its signed checksum" in output
    assert set(versions(lab).values()) == {built_version()}


@step(test_one_changed_package_prevents_the_upgrade_of_all_nodes)
def test_upgrade_and_downgrade_restart_no_task(lab, machines):
    lab.images("web")
    lab.create("steady", "web:1", command=None, replicas=2)
    before = containers(lab)
    machines.client("swarm node upgrade --all")
    assert set(versions(lab).values()) == {later_version(1)}
    assert machines.client("swarm node upgrade --all").count("already runs") == 4
    assert "node1: already runs" in machines.sh(1, "swarm node upgrade")  # the packaged client uses the record
    back = f"swarm node upgrade --release {URL.replace('served', 'previous')} node2 node3"
    assert "use --allow-downgrade" in machines.client(back, status=1)
    machines.client(f"{back} --allow-downgrade")
    assert versions(lab)["node2"] == versions(lab)["node3"] == built_version()
    assert containers(lab) == before


@step(test_upgrade_and_downgrade_restart_no_task)
def test_script_refuses_an_older_release_and_advertises_the_default_route(lab, machines):
    assert "older than the installed" in machines.sh(4, "/mnt/share/served/install --release /mnt/share/previous", 1)
    machines.sh(4, "swarm leave; ip addr add 10.19.0.6/16 dev eth0; ip route replace default via 10.19.0.1")
    machines.sh(4, f"curl -fsSL {URL}/install | sh -s -- --init")
    wait_for("the address", lambda: machines.sh(4, "swarm info --format '{{.Swarm.NodeAddr}}'") == "10.19.0.6\n")
