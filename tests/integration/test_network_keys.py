# SPDX-License-Identifier: Apache-2.0
"""The overlay's keys and the process that holds them, in a whole cluster under traffic."""
import os
import pwd
import re
import subprocess

import pytest

from helpers.inside import Flow, Netns
from helpers.lab import make_lab, wait_for


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("keys", 3, managers=3, images=("busybox",))
    lab.api("POST", "/networks/create", {"Name": "net1", "Driver": "overlay"})
    for i in (1, 2, 3):
        lab.create(f"on{i}", networks=["net1"],
                   Placement={"Constraints": [f"node.hostname == node{i}"]})
    for i in (1, 2, 3):
        lab.wait_running(f"on{i}", 1)
    yield lab
    lab.down()


def place(lab, i):
    """(pid, address) of the task on node @i."""
    t = lab.running(f"on{i}", node=1)[0]
    net = lab.api("GET", "/networks/net1")["Id"]
    addr = next(a["Addresses"][0].split("/")[0] for a in t["NetworksAttachments"]
                if a["Network"]["ID"] == net)
    return lab.container_pid(t, i), addr


def flow(lab, a, b, port=7100):
    server, addr = place(lab, b)
    return Flow(server, place(lab, a)[0], addr, port)


def logs(lab):
    return "".join(lab.log(i) for i in (1, 2, 3))


def newest(lab):
    return max(map(int, re.findall(r"epoch in use epoch=(\d+)", logs(lab))), default=1)


def ask_for_new_keys(lab):
    s = lab.api("GET", "/swarm")
    lab.api("POST", f"/swarm/update?version={s['Version']['Index']}&rotateDataKeys=true", s["Spec"])


def processes(lab, name):
    """Pids of a program on the nodes of this lab."""
    out = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            with open(f"/proc/{pid}/comm") as f:
                comm = f.read().strip()
            with open(f"/proc/{pid}/cmdline") as f:
                if comm == name[:15] and f"/{lab.name}/" in f.read():
                    out.append(int(pid))
        except OSError:
            pass
    return out


def status(pid):
    with open(f"/proc/{pid}/status") as f:
        return dict(line.rstrip("\n").split(":\t", 1) for line in f if ":\t" in line)


def test_new_epochs_under_traffic_lose_nothing(lab):
    f = flow(lab, 1, 2)
    before = logs(lab).count("drop")
    for _ in range(5):
        epoch, done = newest(lab), f.echoed
        ask_for_new_keys(lab)
        wait_for("the next epoch is in use", lambda e=epoch: newest(lab) == e + 1, 20)
        wait_for("records under it", lambda d=done: f.echoed > d + 200 or f.error, 20)
    f.finish()
    assert f.echoed == f.sent
    assert logs(lab).count("drop") == before
    print(f"records={f.echoed} retransmitted={f.retransmitted} longest_ms={f.longest * 1000:.0f}")
    assert f.retransmitted <= f.sent / 100


def test_the_operators_period_rotates_by_itself(lab):
    s = lab.api("GET", "/swarm")
    epoch = newest(lab)
    s["Spec"]["EncryptionConfig"]["DataKeyRotationPeriod"] = 10 * 10**9
    lab.api("POST", f"/swarm/update?version={s['Version']['Index']}", s["Spec"])
    wait_for("an epoch that nobody asked for", lambda: newest(lab) > epoch, 30)
    s = lab.api("GET", "/swarm")
    assert s["Spec"]["EncryptionConfig"]["DataKeyRotationPeriod"] == 10 * 10**9
    s["Spec"]["EncryptionConfig"]["DataKeyRotationPeriod"] = 12 * 3600 * 10**9
    lab.api("POST", f"/swarm/update?version={s['Version']['Index']}", s["Spec"])


def test_a_period_below_ten_seconds_is_refused(lab):
    s = lab.api("GET", "/swarm")
    s["Spec"]["EncryptionConfig"]["DataKeyRotationPeriod"] = 9 * 10**9
    with pytest.raises(Exception, match="minimum period"):
        lab.api("POST", f"/swarm/update?version={s['Version']['Index']}", s["Spec"])


@pytest.mark.parametrize("signal", ["TERM", "KILL"])
def test_a_connection_survives_the_end_of_netd(lab, signal):
    f = flow(lab, 3, 2, 7101)
    wait_for("records", lambda: f.echoed > 50 or f.error, 20)
    old = [p for p in processes(lab, "swarm-netd")]
    lab.run("kill", 2, "swarm-netd", signal)
    wait_for("another one", lambda: len(processes(lab, "swarm-netd")) == 3 and
             processes(lab, "swarm-netd") != old, 20)
    done = f.echoed
    wait_for("records through it", lambda: f.echoed > done + 100 or f.error, 30)
    f.finish()
    print(f"signal={signal} gap_ms={f.longest * 1000:.0f} retransmitted={f.retransmitted}")
    assert f.echoed == f.sent


def test_netd_has_no_privileges_and_a_filter(lab):
    pids = processes(lab, "swarm-netd")
    assert len(pids) == 3
    for pid in pids:
        s = status(pid)
        # CAP_NET_ADMIN would be allowed; every descriptor is handed to it, so it keeps none at all.
        for c in ("CapEff", "CapPrm", "CapInh", "CapAmb", "CapBnd"):
            assert int(s[c], 16) == 0, (c, s[c])
        assert {int(x) for x in s["Uid"].split()} == {pwd.getpwnam("swarm").pw_uid}
        assert 0 not in {int(x) for x in s["Gid"].split()}
        assert s["Groups"].split() in ([], [s["Gid"].split()[0]])
        assert s["NoNewPrivs"] == "1"
        assert s["Seccomp"] == "2"


def test_only_root_may_command_netd(lab):
    """swarm-netd and swarm-manager are one user: that alone opens nothing."""
    for pid in processes(lab, "swarm-netd"):
        with open(f"/proc/{pid}/cmdline") as f:
            argv = f.read().split("\0")
        path = argv[argv.index("--socket") + 1]
        st = os.stat(path)
        assert (st.st_uid, st.st_mode & 0o777) == (0, 0o600)


def test_the_manager_is_user_swarm_without_capabilities(lab):
    pids = processes(lab, "swarm-manager")
    assert len(pids) == 3
    uid = pwd.getpwnam("swarm").pw_uid
    for pid in pids:
        s = status(pid)
        assert {int(x) for x in s["Uid"].split()} == {uid}
        assert 0 not in {int(x) for x in s["Gid"].split()}
        assert s["Groups"].split() in ([], [s["Gid"].split()[0]])
        for c in ("CapEff", "CapPrm", "CapInh", "CapAmb", "CapBnd"):
            assert int(s[c], 16) == 0, (c, s[c])
        assert s["NoNewPrivs"] == "1"
    for pid in processes(lab, "swarmd"):  # what its child gave up, it needs for containers
        s = status(pid)
        assert s["NoNewPrivs"] == "0"
        assert int(s["CapBnd"], 16) != 0


def nft(lab, i, text):
    subprocess.run(["nsenter", f"--net=/run/netns/swl-{lab.name}-{i}", "nft", "-f", "-"], input=text,
                   text=True, check=True, timeout=20)


def test_firewall_rules_of_a_host_do_not_touch_the_overlay(lab):
    """A host that forwards nothing and has bridges pass through its firewall, as Docker's do."""
    for i in (1, 2):
        for family in ("ip", "bridge"):
            nft(lab, i, f"table {family} hostfw {{\n chain through {{\n type filter hook forward "
                        "priority 0; policy drop;\n }\n}\n")
    try:
        for i in (1, 2):
            path = "/proc/sys/net/bridge/bridge-nf-call-iptables"  # of whoever opens it
            with Netns(name=f"swl-{lab.name}-{i}"):
                if os.path.exists(path):
                    with open(path, "w") as f:
                        f.write("1")
        f = flow(lab, 1, 2, 7102)
        wait_for("records", lambda: f.echoed > 200 or f.error, 20)
        assert f.finish().echoed == f.sent
    finally:
        for i in (1, 2):
            nft(lab, i, "delete table ip hostfw\ndelete table bridge hostfw")


def test_two_clusters_side_by_side_do_not_disturb_each_other(lab):
    """The same addresses, VNIs and names twice on one machine."""
    other = make_lab("keys2", 2, managers=1, images=("busybox",))
    try:
        other.api("POST", "/networks/create", {"Name": "net1", "Driver": "overlay"})
        for i in (1, 2):
            other.create(f"on{i}", networks=["net1"],
                         Placement={"Constraints": [f"node.hostname == node{i}"]})
        for i in (1, 2):
            other.wait_running(f"on{i}", 1)
        a, b = flow(lab, 1, 2, 7103), flow(other, 1, 2, 7103)
        wait_for("records in both", lambda: min(a.echoed, b.echoed) > 200 or a.error or b.error, 20)
        assert a.finish().echoed == a.sent
        assert b.finish().echoed == b.sent
    finally:
        other.down()
    f = flow(lab, 2, 3, 7104)
    wait_for("records after it went", lambda: f.echoed > 50 or f.error, 20)
    f.finish()
