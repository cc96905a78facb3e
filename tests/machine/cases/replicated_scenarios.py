# SPDX-License-Identifier: Apache-2.0
"""Copies that must not be trusted, the comparison of copies, primaries that cannot serve, and the states."""
import contextlib
import json
import os
import statistics
import subprocess
import time

from drbd_cluster import BLOCK
from drbd_host import THIRD, wait_for
from drbd_ledger import APPEND, METHODS, OVERWRITE, SERVICE, VOLUME, container
from drbd_node import IMAGES, STATE
from drbd_scenario import (Scenarios, corrupt_standby, damage_file_system, findings, problem,
                           raise_file_system_error, snapshot_before_commits)
from helpers.lab import UnixHTTP
from helpers.remedies import command, problem_text
from machine import Failed, same

scenario = Scenarios()


def wrap(node, program, script):
    """Runs a shell script before each call of a program, until the VM is switched off."""
    node.sh(f"""set -e; path=$(command -v {program}); mkdir -p /opt/real; cp -n $path /opt/real
cat >$path.new <<'END'
#!/bin/sh
{script}
exec /opt/real/{program} "$@"
END
chmod +x $path.new; mv $path.new $path""")


@contextlib.contextmanager
def delayed(node, program, word, trigger):
    """trigger() leads to a call of a program with that word in its arguments. It waits until the block has ended."""
    wrap(node, program, f'case "$*" in *{word}*) test ! -p /run/delay || {{ : >/run/called; cat /run/delay; }}; esac')
    node.sh("rm -f /run/called; mkfifo /run/delay")
    trigger()
    node.until("test -e /run/called")
    yield
    node.sh(": >/run/delay; rm /run/delay")


def stays(c, seconds, check):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        volume = c.volume(VOLUME)
        assert check(volume), volume
        time.sleep(0.3)


def keeps_its_roles(c, seconds):
    epoch = c.volume(VOLUME)["Epoch"]
    stays(c, seconds, lambda v: v["Epoch"] == epoch and "MovingTo" not in v)


def wait_synced(c, percent):
    c.wait_volume(VOLUME, f"is {percent} % synchronized", lambda v: v.get("SyncedPercent", 0) >= percent)


# Machines that join again

def join_again(c, node):
    node.sh("swarm leave")
    node.sh(f"swarm join --token {c.swarm('join-token', '-q', 'worker')} --advertise-addr {node.address} {THIRD}:2377")


@scenario
def both_machines_join_again(c, db):
    primary, standby = db.deploy("16M")
    for node in standby, primary:
        join_again(c, node)
        assert len(c.swarm("node", "ls", "--quiet").split()) == 3
        db.wait_commits()
        assert set(c.wait_state(VOLUME)) == {primary, standby}


@scenario
def only_current_copy_joins_again_after_its_removal(c, db):
    primary, standby = db.deploy("16M")
    standby.cut_power()
    c.wait_state(VOLUME, "single", primary)
    db.wait_commits(primary)
    c.swarm("node", "rm", "--force", primary.name)
    join_again(c, primary)
    db.wait_commits(primary)


# Flushes

@scenario
def commit_is_flushed_on_both_disks(c, db):
    """While flushes are slow, a commit is on the disk as soon as it is acknowledged. This depends on the images'
    attribute S. The control removes it."""
    def lost_by(node, method):
        node.data.flush_seconds = 0.25
        db.commit(primary, method)
        lost = db.lost(node)
        node.data.flush_seconds = 0
        return lost

    primary, standby = db.deploy("16M")
    with db.paused():
        for node in primary, standby:
            for method in (*METHODS, OVERWRITE, OVERWRITE):
                assert not lost_by(node, method), f"{node.name} has not flushed a commit of method {method}"
        standby.sh(f"chattr -S {standby.image(VOLUME)}")
        # Another write to the standby's disk may flush the commit anyway.
        assert any(lost_by(standby, OVERWRITE) for _ in range(3)), "the check does not notice a missing flush"
        standby.sh(f"chattr +S {standby.image(VOLUME)}; sync")


@scenario
def standby_is_lost_during_fdatasync(c, db):
    """DRBD never completes a flush without data that the local disk finishes while the device is suspended."""
    primary, standby = db.deploy("16M")
    path = f"{primary.mount_point(VOLUME)}/_data/unchanged"
    primary.sh(f"touch {path}; sync {path}; systemd-run --unit=syncs sh -c 'yes {path} | xargs -P 4 sync --data'")
    primary.until("pgrep -x xargs")
    # Slow flushes are nearly always in progress. QEMU omits a flush unless something has been written.
    primary.sh(f"systemd-run --unit=writes sh -c 'while dd if=/dev/zero of={STATE}/other bs=4k count=1000 "
               "oflag=direct conv=notrunc; do :; done'")
    primary.data.flush_seconds = 0.05
    c.isolate(standby)
    c.wait_state(VOLUME, "single", primary)
    primary.data.flush_seconds = 0
    primary.sh("systemctl stop writes")
    primary.sh("pgrep -x xargs && ! journalctl -u syncs | grep 'sync:' && systemctl kill --signal=KILL syncs")
    primary.until("! pgrep -x sync", 30)


@scenario
def standby_is_lost_during_mke2fs_and_e2fsck(c, db):
    """These call fsync() on the device. Further calls before they start make sure that one is in progress."""
    def lose_standby():
        primary = wait_for("the calls", lambda: next((n for n in c.nodes if n.run("pgrep -x xargs")[0] == 0), None))
        primary.sh(f"systemd-run --unit=writes sh -c 'while dd if=/dev/zero of={STATE}/other bs=4k count=1000 "
                   "oflag=direct conv=notrunc; do :; done'")
        primary.data.flush_seconds = 0.05
        epoch = c.volume(VOLUME)["Epoch"]
        c.partition(tuple(n.address for n in c.nodes), overlay=True)
        c.wait_volume(VOLUME, "has lost its standby", lambda v: v["Epoch"] > epoch)
        primary.data.flush_seconds = 0
        c.each(lambda n: n.sh("rm /run/syncs"))
        primary.sh("systemctl stop writes; pkill -x xargs; pkill -x sync; true")
        primary.until("! pgrep -x sync", 30)
        c.partition()

    def add_syncs(program):
        for node in c.nodes:
            node.sh("touch /run/syncs")
            wrap(node, program, "test ! -e /run/syncs || yes /dev/drbd[0-9]* | xargs -P 4 sync 2>/dev/null")

    add_syncs("mke2fs")
    c.swarm("volume", "create", "-d", "replicated", "-o", "size=16M", VOLUME)
    lose_standby()
    primary, _ = db.deploy("16M")
    add_syncs("e2fsck")
    raise_file_system_error(db, primary)
    lose_standby()


@scenario
def failing_remount_is_a_problem(c, db):
    """The appended bytes clear the field nobarrier of the note, as for a mount of 1.7.0."""
    primary, standby = db.deploy("16M")
    wrap(primary, "mount", 'case "$*" in *remount*) echo refused; exit 32; esac')
    primary.sh(f"printf '\\x68\\x00' >>/run/swarm/replicated/{db.volume_id}/note.pb; systemctl restart swarmd")
    text = problem(c, "node-warning", "swarm volume move")
    assert VOLUME in text and "mount failed: refused" in text, text
    c.swarm("volume", "move", VOLUME, standby.name, seconds=300)
    wait_for("the end of the problem", lambda: VOLUME not in problem_text(c.get("/problems"), "node-warning"), 60)


@scenario
def pages_are_stable_during_writes(c, db):
    primary, _ = db.deploy("16M")
    same(primary.sh(f"cat /sys/block/{os.path.basename(primary.device(VOLUME))}/queue/stable_writes"), "1")


@scenario
def both_lose_power(c, db):
    primary, standby = db.deploy("16M")
    primary.qemu.kill()
    standby.cut_power()
    primary.cut_power()
    db.check_disk(primary)
    db.check_disk(standby)
    c.boot(standby)
    c.wait_state(VOLUME, "unavailable")
    c.wait_volume(VOLUME, "names the next step", lambda v: "volume promote" in v.get("NextStep", ""), 60)


# Copies that are reused

@scenario
def former_standby_returns(c, db):
    """The standby is away, and its replacement fails during the sync. DRBD's only bitmap then lacks the blocks that the
    replacement has received."""
    primary, standby = db.deploy("24M", "--constraint", "node.labels.excluded!=true")
    spare, = c.add_nodes("ext4")
    standby.shut_down()
    db.wait_commits(primary, 24)
    with db.paused():
        db.write_random(primary, 12)
        c.limit_links("8mbit")
        c.swarm("node", "update", "--label-add", "excluded=true", standby.name)
        wait_synced(c, 50)
        spare.cut_power()
        c.boot(standby)
        c.swarm("node", "update", "--label-rm", "excluded", standby.name)
        c.swarm("node", "update", "--label-add", "excluded=true", spare.name)
        assert c.wait_state(VOLUME, seconds=300) == (primary, standby)
        c.compare_copies(VOLUME)
    primary.cut_power()
    db.wait_commits(standby)


@scenario
def standby_restored_from_snapshot(c, db):
    primary, standby = db.deploy("16M")
    snapshot = snapshot_before_commits(db, standby)
    with db.paused():
        standby.cut_power()
        standby.data.set_back(snapshot)
        c.wait_state(VOLUME, "single", primary)
        c.boot()
        c.compare_copies(VOLUME)
    primary.cut_power()
    db.wait_commits(standby)


@scenario
def standby_restored_after_a_shutdown(c, db):
    """Both the snapshot and the state that it replaces are from an orderly shutdown."""
    primary, standby = db.deploy("16M")
    standby.shut_down()
    snapshot = snapshot_before_commits(db, standby)
    c.boot()
    c.wait_state(VOLUME)
    db.wait_commits(count=40)
    with db.paused():
        standby.shut_down()
        standby.data.set_back(snapshot)
        c.wait_state(VOLUME, "single", primary)
        c.boot()
        c.compare_copies(VOLUME)


@scenario
def primary_restored_from_snapshot(c, db):
    primary, standby = db.deploy("16M")
    snapshot = snapshot_before_commits(db, primary)
    primary.cut_power()
    primary.data.set_back(snapshot)
    c.boot()
    db.wait_commits(standby)


def restore_while_both_are_off(c, db, older, newer):
    snapshot = snapshot_before_commits(db, older)
    newer.qemu.kill()
    older.cut_power()
    newer.cut_power()
    older.data.set_back(snapshot)
    c.boot(older)
    c.wait_ready(older)
    c.boot(newer)
    db.wait_commits(newer)


@scenario
def primary_restored_while_both_are_off(c, db):
    primary, standby = db.deploy("16M")
    restore_while_both_are_off(c, db, primary, standby)


@scenario
def standby_restored_while_both_are_off(c, db):
    primary, standby = db.deploy("16M")
    restore_while_both_are_off(c, db, standby, primary)


@scenario
def rebooted_standby_gets_only_the_changes(c, db):
    primary, standby = db.deploy("64M")
    db.write_random(primary, 8)
    standby.shut_down("reboot")
    db.wait_commits(primary, 24)
    c.boot()
    c.wait_state(VOLUME)
    examined, _ = standby.last_resync()
    assert 0 < examined < 8 << 10, f"{examined} KiB were examined"


@scenario
def standby_gets_only_differing_chunks_after_a_power_cut(c, db):
    primary, standby = db.deploy("64M")
    db.write_random(primary, 24)
    standby.cut_power()
    db.wait_commits(primary, 24)
    c.boot()
    c.wait_state(VOLUME)
    examined, received = standby.last_resync()
    assert examined >= 64 << 10 and 0 < received < 20 << 10, (examined, received)


# Machines that are rolled back with their memory. While the overlay is blocked, only the positions can reveal that.

def snapshot_with_memory_before_commits(c, db, node):
    """The snapshot and the commits are from the present pairing."""
    for _ in range(3):
        epoch = c.wait_volume(VOLUME, "is protected", lambda v: v["State"] == "protected")["Epoch"]
        node.snapshot_with_memory()
        db.wait_commits(count=24)
        if c.volume(VOLUME)["Epoch"] == epoch:
            return
    raise Failed("each snapshot has ended the pairing")


def wait_new_keys(node):
    node.until("journalctl -u swarmd | grep 'this machine was rolled back'")


@scenario
def standby_rolled_back_with_memory(c, db):
    primary, standby = db.deploy("16M")
    snapshot_with_memory_before_commits(c, db, standby)
    with db.paused():
        standby.cut_power()
        c.wait_state(VOLUME, "single", primary)
        c.partition(overlay=True)
        standby.roll_back()
        c.wait_state(VOLUME, "syncing")
        same(standby.sh("grep -o 'ds:[A-Za-z]*' /proc/drbd"), "ds:Inconsistent")  # it has new metadata
        c.partition()
        wait_new_keys(standby)
        c.compare_copies(VOLUME)


@scenario
def standby_rolled_back_with_memory_is_not_promoted(c, db):
    primary, standby = db.deploy("16M")
    snapshot_with_memory_before_commits(c, db, standby)
    primary.cut_power()
    c.partition(overlay=True)
    standby.roll_back()
    c.wait_volume(VOLUME, "names the rollback", lambda v: "gone back in time" in v.get("Unavailable", ""), 60)
    stays(c, 3, lambda v: c.roles(v)[0] is primary)


@scenario
def primary_rolled_back_with_memory(c, db):
    """It is back and asks to continue alone before the standby can take over."""
    primary, standby = db.deploy("16M")
    snapshot_with_memory_before_commits(c, db, primary)
    primary.cut_power()
    c.partition((standby.address, THIRD), overlay=True)
    primary.roll_back()
    c.wait_volume(VOLUME, "needs both copies", lambda v: "must compare" in v.get("Unavailable", ""), 60)
    c.partition()
    db.wait_commits(standby)
    wait_new_keys(primary)


@scenario
def leader_and_primary_rolled_back_with_memory(c, db):
    """The next leader has none of the earlier reports."""
    def leader():
        lines = c.swarm("node", "ls", "--format", "{{.Hostname}} {{.ManagerStatus}}").splitlines()
        return next((node for node in c.nodes if f"{node.name} Leader" in lines), None)

    c.swarm("node", "promote", *(node.name for node in c.nodes))
    wait_for("three managers", lambda: c.swarm("node", "ls").count("Reachable") == 2)
    db.deploy("16M")
    c.lab("kill", "1", "all")
    c.nodes[0].until("swarm node ls --format '{{.Hostname}} {{.ManagerStatus}}' | grep -v node1 | grep Leader")
    c.lab("start", "1")
    node = wait_for("a VM is the leader", leader)
    if c.wait_state(VOLUME)[0] is not node:
        c.swarm("volume", "move", VOLUME, node.name)
    db.wait_commits(node)
    snapshot_with_memory_before_commits(c, db, node)
    c.swarm("config", "create", "later", "-", text="text")
    node.roll_back()
    wait_new_keys(node)
    c.wait_ready()
    node.until("swarm config inspect later")


@scenario
def swap_after_an_interrupted_resync_is_no_rollback(c, db):
    """The source has counted data that the target never got. If DRBD reconnected, the source would stay ahead, and
    after a swap the new primary would seem to have been rolled back."""
    first, second = db.deploy("16M")
    third, = c.add_nodes("ext4")
    db.write_random(first, 2)
    c.limit_links("8mbit")
    c.swarm("volume", "move", "--detach", VOLUME, third.name)
    first.until("grep cs:SyncSource /proc/drbd", 120)
    c.partition(overlay=True)
    first.until("! grep cs:SyncSource /proc/drbd")
    c.partition()
    c.wait_state(VOLUME, primary=third)
    db.wait_commits(third)

    def has_new_standby(volume):
        assert volume["State"] != "recovering" and c.roles(volume)[0] is third, volume
        return c.roles(volume)[1] is second

    c.swarm("volume", "move", "--detach", VOLUME, second.name)
    c.wait_volume(VOLUME, "has its new standby", has_new_standby)
    c.wait_state(VOLUME, primary=second)


# The rate of a resync

def resync(c, db, primary, standby, mib):
    """Returns the seconds that a resync of random data takes, and the commits during it."""
    standby.shut_down()
    c.wait_state(VOLUME, "single", primary)
    db.write_random(primary, mib)
    c.boot()
    primary.until("grep cs:SyncSource /proc/drbd", 120)
    first, began = len(db.commits), time.monotonic()
    c.wait_state(VOLUME, seconds=600)
    seconds, commits = time.monotonic() - began, db.commits[first:]
    assert standby.last_resync()[1] >= mib << 10
    return seconds, commits


def typical_seconds(commits):
    """ledger.c has two fast and two slow ways to commit. The median of all would lie anywhere between them."""
    return statistics.geometric_mean(
        statistics.median(commit.seconds for commit in commits if commit.number % 4 == method) for method in range(4))


def resync_during_commits(c, db, primary, standby, mib):
    """Checks the latency of the commits. Returns the seconds of the resync, and the share of the time that commits
    took before it."""
    usual = db.wait_commits(count=40)
    seconds, commits = resync(c, db, primary, standby, mib)
    assert len(commits) >= 20, f"{len(commits)} commits in {seconds:.0f} s"
    before, during = typical_seconds(usual), typical_seconds(commits)
    print(f"{mib} MiB in {seconds:.0f} s; typical commit {during * 1000:.0f} ms, and {before * 1000:.0f} ms before")
    assert during <= 3 * before
    return seconds, sum(commit.seconds for commit in usual[1:]) / (usual[-1].acknowledged - usual[0].acknowledged)


@scenario
def resync_on_a_slow_link(c, db):
    primary, standby = db.deploy("48M")
    c.limit_links("8mbit")
    resync_during_commits(c, db, primary, standby, 24)


@scenario
def resync_on_an_unlimited_link(c, db):
    """The emulated CPUs limit the rate, so it is compared with that of replicated writes. While there are commits, a
    resync gets half of the time that they leave."""
    primary, standby = db.deploy("64M")
    with db.paused():
        began = time.monotonic()
        db.write_random(primary, 32)
        written = time.monotonic() - began
        idle, _ = resync(c, db, primary, standby, 32)
    print(f"32 MiB in {idle:.0f} s without commits; writing them to both copies took {written:.0f} s")
    assert idle <= 2 * written + 10
    seconds, busy = resync_during_commits(c, db, primary, standby, 32)
    limit = (2 * written + 10) / (1 - busy)
    assert seconds <= limit, f"the limit is {limit:.0f} s, because commits take {busy:.0%} of the time"


# Comparing the copies

def verify(c, status):
    got, output = c.attempt("volume", "verify", VOLUME, seconds=600)
    same(got, status, f"volume verify: {output}\nexit status")


def is_corrupt(node, path, block):
    return node.run(f"cmp -n {BLOCK} -i {block * BLOCK}:0 {path} <(yes corrupt)")[0] == 0


@scenario
def verify_under_load(c, db):
    """Besides the commits, a process keeps changing pages while they are written."""
    primary, _ = db.deploy("16M")
    dd = f"dd if=/dev/urandom of={primary.mount_point(VOLUME)}/_data/busy bs=4k count=64 conv=notrunc status=none"
    primary.sh(f"systemd-run --unit load sh -c 'while {dd}; do sync -d {primary.mount_point(VOLUME)}/_data/busy & "
               f"{dd}; wait; done'")
    epoch, times = c.volume(VOLUME)["Epoch"], set()
    for _ in range(3):
        verify(c, 0)
        volume = c.volume(VOLUME)
        assert volume["State"] == "protected" and not volume.get("DifferingBlocks"), volume
        times.add(volume["VerifiedAt"])
    assert len(times) == 3, times
    # A comparison begins and ends with an epoch each. A marked block would add a disconnect and a resync.
    same(c.volume(VOLUME)["Epoch"], epoch + 3 * 2, "epoch")
    same(findings(c), [])
    primary.sh("systemctl is-active load && systemctl stop load")


@scenario
def verify_repairs_a_corrupt_standby(c, db):
    primary, standby = db.deploy("16M")
    task, blocks = container(primary), corrupt_standby(db, primary, standby)
    same(c.differing_blocks(c.volume(VOLUME)), set(blocks))
    verify(c, 1)
    assert db.check() == (primary, standby)
    same(container(primary), task)
    same(c.volume(VOLUME)["DifferingBlocks"], len(blocks))

    kept = f"{IMAGES}/{db.volume_id}/kept"
    image = standby.sh(f"ls {kept}/*.img")
    assert set(blocks) <= set(map(int, standby.sh(f"cat {kept}/*.blocks").split()))
    assert all(is_corrupt(standby, image, block) for block in blocks)
    wait_for("the problem", lambda: findings(c), 60)
    discard = command(problem(c, "volume-differed"), "volume verify --discard")
    same(command(c.volume(VOLUME)["NextStep"], "volume verify"), discard)
    c.swarm(*discard)
    standby.until(f"test ! -e {image}")
    wait_for("the end of the problem", lambda: not findings(c), 60)
    assert not c.volume(VOLUME).get("DifferingBlocks")
    verify(c, 0)


@scenario
def marks_that_no_leader_has_seen_are_kept(c, db):
    primary, standby = db.deploy("16M")
    blocks = corrupt_standby(db, primary, standby)
    with delayed(primary, "drbdsetup", "verify-alg", lambda: c.swarm("volume", "verify", "--detach", VOLUME)):
        c.lab("kill", "1", "all")
    standby.until(f"grep -w oos:{len(blocks) * BLOCK // 1024} /proc/drbd")
    c.isolate(standby)
    primary.wait_frozen()
    c.lab("start", "1")
    c.wait_state(VOLUME, "single", primary)
    c.partition()
    c.wait_state(VOLUME)
    same(c.volume(VOLUME).get("DifferingBlocks"), len(blocks))
    image = standby.sh(f"ls {IMAGES}/{db.volume_id}/kept/*.img")
    assert all(is_corrupt(standby, image, block) for block in blocks)


@scenario
def resize_during_verify(c, db):
    primary, standby = db.deploy("16M")
    before = c.volume(VOLUME)["Capacity"]
    # The standby then reads too slowly for the comparison to end before the resize begins.
    standby.data.read_seconds = 0.2
    with subprocess.Popen(c.command("volume", "verify", VOLUME), stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True) as client:
        try:
            primary.until("grep cs:Verify /proc/drbd")
            c.wait_volume(VOLUME, "is being compared", lambda v: v.get("Verifying"), 30)
            c.swarm("volume", "resize", VOLUME, "32M")
            standby.data.read_seconds = 0
            output = client.communicate(timeout=300)[0]
        finally:
            client.kill()
    assert client.returncode == 0, output
    c.wait_volume(VOLUME, "has grown", lambda v: v.get("Capacity", 0) > before + (12 << 20))
    verify(c, 0)


# A primary that cannot serve

@scenario
def file_system_error(c, db):
    primary, _ = db.deploy("16M")
    task = container(primary)
    raise_file_system_error(db, primary)
    c.wait_volume(VOLUME, "reports the incident", lambda v: v.get("Incident"), 120)
    wait_for("a new task", lambda: container(primary) != task)
    # Overwrites may succeed on a file system that is in error.
    assert APPEND in {commit.number % len(METHODS) for commit in db.wait_commits(primary, 16)}


@scenario
def damaged_file_system(c, db):
    primary, _ = db.deploy("16M")
    damage_file_system(db, primary)
    assert "volume repair" in c.volume(VOLUME)["NextStep"]
    wait_for("the problem", lambda: findings(c), 60)
    c.swarm(*command(problem(c, "volume-unavailable", "damaged"), "volume repair"), seconds=300)
    assert c.volume(VOLUME)["State"] != "damaged"


@scenario
def damaged_primary_repairs_no_standby(c, db):
    primary, standby = db.deploy("16M")
    blocks = corrupt_standby(db, primary, standby)
    damage_file_system(db, primary)
    with contextlib.suppress(subprocess.TimeoutExpired):  # it may wait for the repair of the file system
        assert c.attempt("volume", "verify", VOLUME, seconds=70)[0] != 0
    keeps_its_roles(c, 15)
    assert set(blocks) <= c.differing_blocks(c.volume(VOLUME))
    c.swarm("volume", "repair", VOLUME, seconds=300)
    c.attempt("volume", "verify", VOLUME, seconds=600)  # the comparison above may have ended meanwhile


@scenario
def disk_hangs(c, db):
    primary, standby = db.deploy("16M")
    primary.data.hangs = True
    db.wait_commits(standby, seconds=120)
    primary.data.hangs = False
    late = len(db.commits)
    assert db.check() == (standby, primary)
    assert all(commit.node is standby for commit in db.commits[late:]), "the former primary acknowledged a commit"


@scenario
def disk_of_standby_hangs(c, db):
    primary, standby = db.deploy("16M")
    standby.data.hangs = True
    db.wait_commits(primary, 16, seconds=120)
    standby.data.hangs = False


@scenario
def disk_fails(c, db):
    """The first error is that of a write."""
    primary, standby = db.deploy("16M")
    primary.data.fails = True
    db.wait_commits(standby)
    primary.cut_power()


@scenario
def disk_fails_a_read(c, db):
    """From Linux 6.4 on, DRBD may dereference a null pointer when its disk fails a read."""
    primary, standby = db.deploy("16M")
    db.write_random(primary, 1)
    path = f"{primary.mount_point(VOLUME)}/_data/random"
    with db.paused():
        primary.sh("sync")
        primary.data.fails = True
        with contextlib.suppress(Failed):  # the kernel may panic
            primary.run(f"dd if={path} of=/dev/null bs=4k count=1 iflag=direct &", 10)
        c.wait_volume(VOLUME, "fails over", lambda v: c.roles(v)[0] is standby)
    db.wait_commits(standby)
    primary.cut_power()


@scenario
def root_disk_of_primary_full(c, db):
    """The task ends while a log takes all free space of its node. The volume has its reserved space."""
    primary, standby = db.deploy("16M")
    pid = primary.sh(f"swarm inspect -f '{{{{.State.Pid}}}}' {container(primary)}")
    primary.sh(f"""cd {STATE}; fallocate -l $(($(stat -f -c '%f * %S' .) - 12000000)) fill1; fallocate -l 99M fill2
dd if=/dev/zero of=fill3 bs=4k; sync
systemd-run --unit log bash -c 'while :; do printf %4096s >>{STATE}/fill4 || sleep 0.2; done 2>/dev/null'
kill -KILL {pid}""", 200)
    db.wait_commits(standby)
    # If the node reports this before three tasks are rejected, it gets no more, and the volume has no incident.
    wait_for("the node's problem", lambda: "(disk-full)" in c.swarm("node", "ls", "-f", f"name={primary.name}"), 30)
    primary.sh(f"systemctl stop log; rm {STATE}/fill?")
    c.wait_state(VOLUME, primary=standby)
    keeps_its_roles(c, 20)


@scenario
def crashing_application_causes_no_swap(c, db):
    def failed_tasks():
        return {line for line in c.swarm("service", "ps", "--format", "{{.ID}} {{.Error}}", SERVICE).splitlines()
                if "non-zero exit" in line}

    primary, _ = db.deploy("16M")
    epoch, failed = c.volume(VOLUME)["Epoch"], set()
    c.swarm("service", "update", "--detach", "--args", "false", SERVICE)
    wait_for("six failed tasks", lambda: failed.update(failed_tasks()) or len(failed) >= 6, 300)
    c.swarm("service", "update", "--detach", "--args", "/ledger", SERVICE)
    db.wait_commits(primary)
    same(c.volume(VOLUME)["Epoch"], epoch, "epoch")


@scenario
def task_that_starts_nowhere_causes_no_swap_back(c, db):
    def observe():
        tasks.update(c.swarm("service", "ps", "-q", SERVICE).split())
        now = c.roles(c.volume(VOLUME))[0]
        if now is not primaries[-1]:
            primaries.append(now)
        return len(tasks) >= 12

    tasks, primaries = set(), [db.deploy("16M")[0]]
    mount = "type=bind,source=/missing,target=/missing"
    c.swarm("service", "update", "--detach", "--mount-add", mount, SERVICE)
    wait_for("twelve tasks", observe, 400)
    assert len(primaries) <= 2, [node.name for node in primaries]
    c.swarm("service", "update", "--detach", "--mount-rm", "/missing", SERVICE)


# Nothing stops a running service needlessly

@scenario
def job_pinned_to_the_standby(c, db):
    primary, standby = db.deploy("16M")
    task = container(primary)
    status, output = c.attempt(
        "service", "create", "--detach", "--no-resolve-image", "--name", "nightly", "--mode", "replicated-job",
        "--label", "swarm.cron=0 0 29 2 *", "--constraint", f"node.hostname=={standby.name}",
        "--mount", f"source={VOLUME},target=/data,readonly", "web:1", "true")
    keeps_its_roles(c, 20)
    same(container(primary), task)
    assert status == 0 and VOLUME in output, f"no warning: {output}"
    c.swarm("service", "rm", "nightly")


@scenario
def device_held_open(c, db):
    """Another process, such as multipathd, has the device open during a move and a drain."""
    primary, standby = db.deploy("16M")
    task = container(primary)
    primary.sh(f"cp /bin/sleep /run/holder; mount -o remount,exec /run; "
               f"systemd-run --unit holder -p StandardInput=file:{primary.device(VOLUME)} /run/holder 900")
    status, output = c.attempt("volume", "move", VOLUME, standby.name)
    assert status != 0 and "holder" in output, output
    c.swarm("node", "update", "--availability", "drain", primary.name)
    db.wait_commits(primary, 50)
    assert "holder" in c.volume(VOLUME).get("MoveError", "")
    same(container(primary), task)
    primary.sh("systemctl stop holder")
    c.swarm("node", "update", "--availability", "active", primary.name)


@scenario
def switchover_ends_a_backup_that_reads_in_place(c, db):
    def post(path, **body):
        connection = stack.enter_context(contextlib.closing(UnixHTTP(c.socket, 120)))
        connection.request("POST", f"/nodes/{primary.name}/captures{path}", json.dumps(body))
        return connection.getresponse()

    def read_in_place():
        made = json.loads(post("", Volumes=[{"Name": VOLUME}], Confirm=True).read().splitlines()[-1])
        return made["Volumes"][0]["Way"] == "in-place" and made["ID"]

    primary, standby = db.deploy("64M")
    with db.paused(), contextlib.ExitStack() as stack:
        c.swarm("service", "scale", f"{SERVICE}=0")  # its open file would count as busy for a minute
        db.write_random(primary, 32)
        capture = wait_for("a capture without a copy", read_in_place, 60)
        export = post(f"/{capture}/volumes/{VOLUME}/export")
        assert export.read(512) and primary.sh("pgrep swarm-unpack")
        c.swarm("volume", "move", VOLUME, standby.name)
        assert b"was moved" in post(f"/{capture}/confirm").read()
    c.swarm("service", "scale", "--detach", f"{SERVICE}=1")
    db.wait_commits(standby)


# Space

@scenario
def volumes_grow_and_fail_over_together(c, db):
    """Emulation writes only a few MiB a second, so the space below the threshold for growth is just allocated."""
    primary, standby = db.deploy("16M", "--mount", "source=large,target=/large,volume-driver=replicated")
    same(c.wait_state("large"), (primary, standby))
    first = c.wait_volume("large", "is mounted", lambda v: v.get("Capacity"))["Capacity"]
    allocated_mib, written_mib = int(first * 0.45) >> 20, int(first * 0.6) >> 20
    folder = f"{primary.mount_point('large')}/_data"
    began = time.monotonic()
    primary.sh(f"fallocate -l {allocated_mib}M {folder}/allocated && "
               f"dd if=/dev/zero of={folder}/written bs=1M count={written_mib} conv=fsync", 300)
    grown = c.wait_volume("large", "has grown", lambda v: v["Capacity"] > 1.5 * first)["Capacity"]
    print(f"{written_mib} MiB in {time.monotonic() - began:.0f} s; the capacity has grown from {first >> 20} to "
          f"{grown >> 20} MiB", flush=True)

    primary.cut_power()
    db.wait_commits(standby)
    same(standby.sh(f"swarm exec {container(standby)} stat -c %s /large/allocated /large/written").split(),
         [str(allocated_mib << 20), str(written_mib << 20)])
    c.swarm("service", "update", "--detach", "--mount-rm", "/large", SERVICE)
    wait_for("the removal", lambda: c.swarm("volume", "rm", "--force", "large"))  # it saves its resync


@scenario
def conversion_and_import_make_room_for_many_files(c, db):
    node, _ = db.deploy("16M")
    node.sh(f"swarm volume create many && cd {STATE}/volumes/many/_data && seq 6000 | xargs touch", 300)
    wait_for("the volume", lambda: "many" in c.swarm("volume", "ls", "--all-nodes"))
    c.swarm("volume", "convert", "many", "replicated", seconds=300)
    converted = c.volume("many")["Size"]
    assert converted > 6000 * 8192 + (64 << 20), converted  # the files are empty, so only their node can know
    node.sh("set -o pipefail; cd /tmp; swarm volume export -o many.tar many && "
            "swarm volume import --replace many <many.tar", 300)
    assert c.volume("many")["Size"] > converted
    same(node.sh(f"ls {node.mount_point('many')}/_data | wc -l"), "6000")


@scenario
def inodes_run_out(c, db):
    primary, _ = db.deploy("16M")
    folder = f"{primary.mount_point(VOLUME)}/_data/many"
    primary.sh(f"mkdir {folder} && cd {folder} && seq $(($(stat -f -c %d .) - 40)) | xargs touch", 300)
    volume = c.wait_volume(VOLUME, "is nearly full", lambda v: v["NearlyFull"], 60)
    assert volume["Used"] < 0.8 * volume["Capacity"], volume
    primary.sh(f"rm -r {folder}", 300)
    c.wait_volume(VOLUME, "has room again", lambda v: not v["NearlyFull"], 60)


@scenario
def takes_the_whole_disk(c, db):
    """A new volume avoids the node on which it would leave no reserve. If that is so on all nodes, the user is told."""
    def create(name, mib):
        status, output = c.attempt("volume", "create", "-d", "replicated", "-o", f"size={mib}M", name)
        assert status == 0, output
        return c.wait_state(name), output.replace(name, "", 1).strip()

    def free_mib(node):
        return int(node.sh(f"df -m --output=avail {STATE} | tail -n 1"))

    def is_reported_full(node):
        """A service without tasks gets the warning, but no volume."""
        status, output = c.attempt(
            "service", "create", "--detach", "--no-resolve-image", "--name", "probe", "--replicas", "0",
            "--constraint", f"node.hostname=={node.name}",
            "--mount", "source=probe,target=/data,volume-driver=replicated,volume-opt=size=32M", "web:1")
        assert status == 0, output
        c.swarm("service", "rm", "probe")
        return f"of free disk space on {node.name}" in output

    pair = db.deploy("16M")
    spare, = c.add_nodes("ext4")  # it has the fewest copies, and keeps room for one more
    spare.sh(f"fallocate -l {free_mib(spare) - 100}M {STATE}/fill")
    wait_for("the report of its free space", lambda: is_reported_full(spare), 60)
    same({node.name for node in create("small", 32)[0]}, {node.name for node in pair})
    _, warning = create("whole", min(map(free_mib, pair)) - 24)  # nodes report in steps of 16 MiB
    assert all(f"of free disk space on {node.name}" in warning for node in pair), warning
    wait_for("the problem", lambda: any("little free disk space" in text for text in findings(c, "whole")), 60)
    c.swarm("volume", "rm", "small", "whole")


# States

@scenario
def only_current_copy_is_down(c, db):
    primary, standby = db.deploy("16M")
    standby.cut_power()
    db.wait_commits(primary)
    primary.cut_power()
    c.boot(standby)
    c.wait_state(VOLUME, "unavailable")
    c.wait_volume(VOLUME, "names its node", lambda v: primary.name in v.get("NextStep", ""), 60)
    wait_for("the problem", lambda: findings(c), 60)


@scenario
def pinned_to_the_primary(c, db):
    primary, _ = db.deploy("16M")
    constraint = f"node.hostname=={primary.name}"
    c.swarm("service", "update", "--detach", "--constraint-add", constraint, SERVICE)
    c.wait_state(VOLUME, "pinned", primary)
    assert c.volume(VOLUME)["NextStep"]
    wait_for("the finding", lambda: any("it is pinned" in text for text in findings(c)), 30)
    c.swarm("service", "update", "--detach", "--constraint-rm", constraint, SERVICE)


def case(machines):
    scenario.run_all(machines)
