# SPDX-License-Identifier: Apache-2.0
"""Copies that must not be trusted, the comparison of copies, primaries that cannot serve, states and their remedies.

Each scenario below has a cluster of its own, and ends with two equal copies that have every acknowledged commit. If one
fails, the others still run. SWARM_SCENARIOS selects scenarios by their names, separated by spaces."""
import contextlib
import json
import os
import statistics
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from drbd_cluster import BLOCK, run_scenarios
from drbd_host import THIRD, host, wait_for
from drbd_ledger import APPEND, METHODS, OVERWRITE, SERVICE, VOLUME, container, ledger
from drbd_node import IMAGES, STATE
from helpers.lab import UnixHTTP
from helpers.remedies import command, find, label, problem_text
from helpers.snapshots import NEVER, PASSWORD, quick_repository
from machine import Failed, same

SCENARIOS = {}


def scenario(function):
    """A scenario deploys the ledger. It may leave VMs switched off and the network partitioned."""
    SCENARIOS[function.__name__] = function
    return function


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


def findings(c, name=VOLUME):
    """Returns the findings of "doctor" that mention a name, as text."""
    found = json.loads(c.attempt("doctor", "--format", "json")[1])["Findings"]
    return [text for text in map(json.dumps, found) if name in text]


def problem(c, kind, part=""):
    """Waits for a problem whose text has that part, and returns the text."""
    def text():
        said = problem_text(c.get("/problems"), kind)
        if part not in said:
            raise Failed(said)
        return said
    return wait_for(f"the problem {kind}", text, 120)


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


def snapshot_before_commits(db, node):
    """Returns a snapshot that lacks at least four seconds of commits. A copy stores its position once a second."""
    path = f"{node.disk}.snapshot"
    node.data.snapshot(path)
    db.wait_commits(count=20)
    return path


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
    raise_file_system_error(primary)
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


def resync_during_commits(c, db, primary, standby, mib):
    """Checks the latency of the commits. Returns the seconds of the resync, and the share of the time that commits
    took before it."""
    usual = db.wait_commits(count=40)
    seconds, commits = resync(c, db, primary, standby, mib)
    assert len(commits) >= 20, f"{len(commits)} commits in {seconds:.0f} s"
    before, during = (statistics.median(commit.seconds for commit in some) for some in (usual, commits))
    print(f"{mib} MiB in {seconds:.0f} s; median commit {during * 1000:.0f} ms, and {before * 1000:.0f} ms before")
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


def corrupt_standby(db, primary, standby):
    """Overwrites three blocks of a file in the standby's image. Returns their numbers."""
    db.write_random(primary, 1)
    image = db.checked_image(primary)
    blocks = sorted(int(host("debugfs", "-R", f"bmap /_data/random {n}", image)) for n in (0, 1, 200))
    for block in blocks:
        standby.sh(f"yes corrupt | dd of={standby.image(VOLUME)} bs={BLOCK} seek={block} count=1 iflag=fullblock "
                   "oflag=direct conv=notrunc,fsync")
    return blocks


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

def raise_file_system_error(primary):
    primary.sh(f"echo test >/sys/fs/ext4/{os.path.basename(primary.device(VOLUME))}/trigger_fs_error")


def damage_file_system(c, primary):
    """Gives a file the blocks of the group descriptors, which "e2fsck -p" refuses to repair."""
    at, device = primary.mount_point(VOLUME), primary.device(VOLUME)
    primary.sh(f"""set -e; echo one >{at}/_data/one; echo two >{at}/_data/two; fsfreeze --freeze {at}
debugfs -w -R 'sif /_data/one block[0] 0' {device}; debugfs -w -R 'sif /_data/two block[5] 1' {device}
fsfreeze --unfreeze {at}""")
    raise_file_system_error(primary)
    c.wait_state(VOLUME, "damaged")


@scenario
def file_system_error(c, db):
    primary, _ = db.deploy("16M")
    task = container(primary)
    raise_file_system_error(primary)
    c.wait_volume(VOLUME, "reports the incident", lambda v: v.get("Incident"), 120)
    wait_for("a new task", lambda: container(primary) != task)
    # Overwrites may succeed on a file system that is in error.
    assert APPEND in {commit.number % len(METHODS) for commit in db.wait_commits(primary, 16)}


@scenario
def damaged_file_system(c, db):
    primary, _ = db.deploy("16M")
    damage_file_system(c, primary)
    assert "volume repair" in c.volume(VOLUME)["NextStep"]
    wait_for("the problem", lambda: findings(c), 60)
    c.swarm(*command(problem(c, "volume-unavailable", "damaged"), "volume repair"), seconds=300)
    assert c.volume(VOLUME)["State"] != "damaged"


@scenario
def damaged_primary_repairs_no_standby(c, db):
    primary, standby = db.deploy("16M")
    blocks = corrupt_standby(db, primary, standby)
    damage_file_system(c, primary)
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


# Space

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


# Remedies, as in integration/test_remedies.py

def start_logger(c, name, node, *mounts):
    """Each task appends the name of its node to /data/log, which is in a local volume with the name of the service."""
    constraint = f"node.hostname=={node.name}"
    c.swarm("service", "create", "--detach", "--no-resolve-image", "--name", name, "--stop-grace-period", "0s",
            "--restart-delay", "1s", "--constraint", constraint, "--label", "swarm.drain-volume=leave",
            "-e", "NODE={{.Node.Hostname}}", "--mount", f"source={name},target=/data", *mounts,
            "web:1", "sh", "-c", "echo $NODE >>/data/log; exec sleep 9999")
    wait_log(name, node)
    wait_for("its report", lambda: c.get(f"/nodes/volumes/locate?name={node.name}/{name}")["Reported"])
    c.swarm("service", "update", "--detach", "--constraint-rm", constraint, name)


def wait_log(name, *nodes):
    nodes[-1].until(f"swarm exec $(swarm ps -q -f name=^{name}) cat /data/log | xargs | "
                    f"grep -x '{' '.join(node.name for node in nodes)}'", 120)


def why(c, name, part):
    def text():
        said = " ".join(c.attempt("service", "why", name)[1].split())
        if part not in said:
            raise Failed(said)
        return said
    return wait_for(f"{part!r} in the explanation", text, 90)


def wait_resolved(c, kind):
    wait_for(f"the end of {kind}", lambda: not problem_text(c.get("/problems"), kind), 60)


def succeeded(result):
    """Returns the output in a result of attempt(), which includes the warnings."""
    status, output = result
    assert status == 0, output
    return output


def next_step(c, part):
    return c.wait_volume(VOLUME, "names the next step", lambda v: part in v.get("NextStep", ""), 120)["NextStep"]


def promote(c, node, part):
    """Obeys the command that follows a part of the problem's text. It must be the promotion of that node."""
    c.wait_ready(node)
    arguments = command(problem(c, "volume-unavailable", part).partition(part)[2], "volume promote")
    same(arguments[-1], f"{node.name}/{VOLUME}")
    wait_for("the node's report and the promotion", lambda: c.swarm(*arguments) is not None, 60)


def cut_power_at_once(*nodes):
    for node in nodes:
        node.qemu.kill()
    for node in nodes:
        node.cut_power()


def back_up(c, *volumes):
    repository = quick_repository(f"{c.nodes[0].disk}.backups")
    c.swarm("snapshot", "schedule", "--env-file", "-", "--cron", NEVER, str(repository),
            text=f"RESTIC_PASSWORD='{PASSWORD}'")
    said = c.attempt("snapshot", "create", seconds=300)[1]  # it is partial, because only workers have the image
    assert all(f"{volume}: saved" in said for volume in volumes), said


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


@scenario
def remedies_repeat_a_conversion_and_move_for_jobs(c, db):
    def create_job(name, *options):
        return c.attempt("service", "create", "--detach", "--no-resolve-image", "--name", name, "--mode",
                         "replicated-job", "--mount", "source=files,target=/data", *options,
                         "web:1", "sh", "-c", f"cat /data/file >/data/{name}")[1]

    def finish_job(name, node):
        node.until(f"grep -x kept {node.mount_point('files')}/_data/{name}")
        c.swarm("service", "rm", name)

    first, second = c.nodes
    start_logger(c, "files", first)
    first.sh(f"echo kept >{STATE}/volumes/files/_data/file")
    # The default size is too large. Nodes report their space only once there is a replicated volume.
    c.swarm("volume", "convert", "--detach", "files", "replicated")
    primary, standby = db.deploy("16M")
    with db.paused():
        said = problem(c, "volume-not-converted", "free disk space")
        c.swarm(*command(said, "volume convert"), "--size", "16M", "files", "replicated")
        wait_resolved(c, "volume-not-converted")

        c.wait_state("files")
        said = create_job("pinned", "--constraint", f"node.hostname=={second.name}")
        c.swarm(*command(said, "volume move"), "files", second.name)
        finish_job("pinned", second)

        if primary is second:
            c.swarm("volume", "move", VOLUME, standby.name)
        said = create_job("both", "--mount", f"source={VOLUME},target=/ledger,readonly")
        move = command(why(c, "both", "the job's other volumes"), "volume move")
        same(command(said, "volume move"), move)
        c.swarm(*move, "files", first.name)
        finish_job("both", first)


@scenario
def remedies_convert_and_resize(c, db):
    primary, _ = db.deploy("16M")
    free = f"$(($(stat -f -c '%a * %S' .) - {512 << 10}))"
    with db.paused():
        primary.sh(f"cd {primary.mount_point(VOLUME)}/_data && fallocate -l {free} large")
        start_logger(c, "files", primary)
        c.swarm("service", "update", "--detach", "--mount-add",
                "source=files,target=/data,volume-driver=replicated,volume-opt=size=16M", "files")
        c.swarm(*command(problem(c, "replicas-waiting", "volume convert"), "volume convert"))
        c.wait_state("files")
        wait_log("files", primary, primary)
        resize = command(next_step(c, "volume resize"), "volume resize", SIZE="32M")
        same([*command(problem(c, "volume-full"), "volume resize"), VOLUME, "32M"], resize)
        c.swarm(*resize)
        c.wait_volume(VOLUME, "has room again", lambda v: not v["NearlyFull"])


@scenario
def remedies_for_a_drain_with_local_volumes(c, db):
    primary, standby = db.deploy("16M")
    with db.paused():
        for name in "moved", "left":
            start_logger(c, name, primary, "--mount", f"source={VOLUME},target=/ledger,readonly")
        c.wait_state(VOLUME)
        said = c.attempt("node", "update", "--availability", "drain", primary.name)[1]
        assert "its replicated volume cannot leave without it" in said, said
        c.swarm(*command(said, "volume move"), "--detach", "moved", standby.name)
        said = problem(c, "volume-not-drained", "volume left would stay behind")
        assert "also in later outages" in said, said
        c.swarm("service", "update", "--detach", label(said, "new"), "left")
        wait_log("moved", primary, standby)
        wait_log("left", standby)
        same(primary.sh(f"cat {STATE}/volumes/left/_data/log"), primary.name)
        c.swarm("node", "update", "--availability", "active", primary.name)


def mount_uploads(node):
    """A reboot resets the system disk of these VMs."""
    node.sh(f"mkdir -p /srv/uploads {STATE}/uploads && mount --bind {STATE}/uploads /srv/uploads")


def deploy_with_a_folder_and_an_anonymous_volume(c, db):
    c.each(mount_uploads)
    primary, standby = db.deploy("16M", "--mount", "type=bind,source=/srv/uploads,target=/uploads",
                                 "--mount", "target=/cache", "--stop-grace-period", "1s")
    primary.sh(f"swarm exec {container(primary)} sh -c 'echo kept | tee /uploads/file /cache/file'")
    c.allow_ssh(primary)
    return primary, standby


def refused_reboot(c, primary, part):
    c.wait_volume(VOLUME, "has an obstacle", lambda v: part in v.get("RebootObstacle", ""), 60)
    said = c.attempt_with_ssh("node", "reboot", primary.name)[1]
    assert "no node was rebooted" in said and part in said, said
    return said


def reboot(c, primary):
    c.wait_volume(VOLUME, "has no obstacle", lambda v: not v.get("RebootObstacle"), 60)
    with ThreadPoolExecutor(1) as pool:
        client = pool.submit(c.attempt_with_ssh, "node", "reboot", primary.name)
        wait_for("the shutdown", lambda: client.done() or primary.qemu.poll() is not None, 300)
        primary.cut_power()
        c.isolate(primary)  # no task may start before the folder is mounted
        c.boot()
        mount_uploads(primary)
        c.partition()
        succeeded(client.result())


@scenario
def remedies_for_a_refused_reboot(c, db):
    primary, standby = deploy_with_a_folder_and_an_anonymous_volume(c, db)
    for part in "would leave /srv/uploads behind", "to have it deleted":
        c.swarm("service", "update", "--detach", label(refused_reboot(c, primary, part), "disposable"), SERVICE)
    reboot(c, primary)
    db.wait_commits(standby)
    same(standby.sh(f"swarm exec {container(standby)} sh -c 'echo /uploads/* /cache/*'"), "/uploads/* /cache/*")
    same(primary.sh(f"cat {STATE}/uploads/file"), "kept")


@scenario
def remedies_for_a_refused_reboot_that_keep_the_data(c, db):
    primary, standby = deploy_with_a_folder_and_an_anonymous_volume(c, db)
    constraint, export = f"node.hostname=={primary.name}", f"{primary.disk}.tar"
    refused_reboot(c, primary, "constrain it to this node")
    c.swarm("service", "update", "--detach", "--constraint-add", constraint, SERVICE)

    refused_reboot(c, primary, "copy it to a named one")
    c.swarm("service", "stop", SERVICE)
    c.swarm("volume", "export", "-o", export, find(r"the data is in (\S+)", problem(c, "volume-anonymous")))
    c.swarm("volume", "import", "-i", export, f"{primary.name}/cache")
    c.swarm("service", "update", "--detach", "--mount-add", "source=cache,target=/cache", SERVICE)
    c.swarm("service", "start", "--detach", SERVICE)
    db.wait_commits(primary)
    reboot(c, primary)

    problem(c, "volume-no-failover", f"change the constraints of its services to allow {standby.name}")
    c.swarm("service", "update", "--detach", "--constraint-rm", constraint, SERVICE)
    wait_resolved(c, "volume-no-failover")
    db.wait_commits(primary)
    same(primary.sh(f"swarm exec {container(primary)} cat /uploads/file /cache/file"), "kept\nkept")
    assert all(commit.node is primary for commit in db.commits), "a task has run without the folder"


@scenario
def remedy_compares_overdue_copies(c, db):
    primary, standby = db.deploy("16M")
    standby.shut_down()
    c.wait_state(VOLUME, "single", primary)
    c.skew_manager(38 * 24 * 3600)
    compare = (*command(problem(c, "volume-not-compared"), "volume verify"), VOLUME)
    wait_for("the reason", lambda: f"{standby.name} is down" in c.attempt(*compare)[1], 60)
    c.boot()
    c.wait_state(VOLUME)
    c.swarm(*compare)
    wait_resolved(c, "volume-not-compared")


@scenario
def remedies_promote_after_the_only_current_disk_is_set_back_or_fails(c, db):
    first, second = db.deploy("16M")
    snapshot = snapshot_before_commits(db, first)
    with db.paused():
        second.shut_down()
        c.wait_state(VOLUME, "single", first)
        first.cut_power()
        first.data.set_back(snapshot)
        c.boot()
        promote(c, second, "its latest disk back")
    assert db.check() == (second, first)
    with db.paused():
        first.shut_down()
        c.wait_state(VOLUME, "single", second)
        second.data.fails = True
    c.wait_state(VOLUME, "unavailable")
    c.boot()
    promote(c, first, "if its copy is lost")
    db.wait_commits(first)
    second.cut_power()


@scenario
def remedies_after_both_disks_are_set_back_to_before_the_volumes(c, db):
    """Two local volumes are lost too, and their services then ask for replicated ones."""
    names = "saved", "empty"
    for node in c.nodes:
        node.data.snapshot(f"{node.disk}.snapshot")
    primary, standby = db.deploy("16M")
    with db.paused():
        for name in names:
            start_logger(c, name, primary)
        c.swarm("service", "stop", *names)
        back_up(c, VOLUME, "saved")
        cut_power_at_once(primary, standby)
        for node in primary, standby:
            node.data.set_back(f"{node.disk}.snapshot")
        c.boot()
        further, = c.add_nodes("ext4")
        said = problem(c, "volume-unavailable", 'its latest disk back, or run "swarm volume restore')
        c.swarm(*command(said, "volume restore", NODE=further.name), seconds=300)

        for name in names:
            c.swarm("service", "update", "--detach", "--mount-add",
                    f"source={name},target=/data,volume-driver=replicated,volume-opt=size=16M", name)
            c.swarm("service", "start", "--detach", name)
        c.swarm(*command(why(c, "empty", "or start empty with"), "volume create", SIZE="16M"))
        why(c, "saved", "restore and convert that")
        c.swarm("volume", "restore", "saved", seconds=300)
        c.swarm(*command(why(c, "saved", "swarm volume convert"), "volume convert"))
        wait_log("saved", primary, c.wait_state("saved")[0])
        wait_log("empty", c.wait_state("empty")[0])
    db.wait_commits(further)
    db.volume_id = c.volume(VOLUME)["ID"]


@scenario
def remedy_restores_a_damaged_volume(c, db):
    primary, _ = db.deploy("16M")
    with db.paused():
        back_up(c, VOLUME)
        damage_file_system(c, primary)
        further, = c.add_nodes("ext4")
        said = problem(c, "volume-unavailable", "needs a further node")
        said = succeeded(c.attempt(*command(said, "volume restore", NODE=further.name), seconds=300))
        primary.sh(f"test -e {IMAGES}/{db.volume_id}/data.img")
        c.swarm(*find(r"you run: swarm (volume rm \w+)", said).split())
        primary.until(f"test ! -e {IMAGES}/{db.volume_id}/data.img")
    db.wait_commits(further)
    db.volume_id = c.volume(VOLUME)["ID"]


def let_copies_diverge(c, db):
    """Restores the cluster state from before the promotion of a stale copy. Returns the primary and that node."""
    primary, standby = db.deploy("16M")
    state = f"{primary.disk}.state"
    with db.paused():
        standby.shut_down()
        c.wait_state(VOLUME, "single", primary)
        key = c.swarm("backup", state)
        primary.cut_power()
        c.boot(standby)
        promote(c, standby, "if it is gone for good")
    db.wait_commits(standby)
    standby.cut_power()
    c.swarm("leave", "--force")
    c.swarm("restore", state, text=key)
    return primary, standby


@scenario
def remedies_promote_a_stale_and_a_diverged_copy(c, db):
    primary, diverged = let_copies_diverge(c, db)
    with db.paused():
        c.boot(primary)
        c.wait_state(VOLUME, "single", primary)
        c.boot(diverged)
        c.swarm(*command(problem(c, "volume-conflict"), "volume promote", NODE=diverged.name))
        c.wait_state(VOLUME, primary=diverged)


@scenario
def remedy_overwrites_a_diverged_copy(c, db):
    primary, diverged = let_copies_diverge(c, db)
    c.boot(primary)
    db.wait_commits(primary)
    db.commits = [commit for commit in db.commits if commit.node is primary]
    c.boot(diverged)
    c.swarm(*command(problem(c, "volume-conflict"), "volume promote", NODE=primary.name))
    c.wait_state(VOLUME, primary=primary)
    wait_resolved(c, "volume-conflict")


@scenario
def remedies_promote_the_copy_that_is_left_after_both_lost_power(c, db):
    for node in c.nodes:
        node.data.snapshot(f"{node.disk}.snapshot")
    lost, left = db.deploy("16M")
    for _ in "standby", "primary":  # the role of the copy that is left
        cut_power_at_once(lost, left)
        c.boot(left)
        promote(c, left, f"are needed to find the newer copy: start {lost.name};")
        c.boot()
        assert db.check() == (left, lost)
    cut_power_at_once(lost, left)
    lost.data.set_back(f"{lost.disk}.snapshot")
    c.boot()
    promote(c, left, f"give {lost.name} its latest disk back")


@scenario
def remedy_promotes_after_a_restore_of_the_state_without_the_primary(c, db):
    primary, standby = db.deploy("16M")
    state = f"{primary.disk}.state"
    key = c.swarm("backup", state)
    c.swarm("leave", "--force")
    primary.cut_power()
    c.swarm("restore", state, text=key)
    promote(c, standby, f"start {primary.name}; if it is gone for good")
    db.wait_commits(standby)


@scenario
def remedies_promote_if_neither_copy_is_known_to_be_better(c, db):
    """The standby differs, but seems newer. First the primary's stored position lags, and then its disk is set back."""
    def cut_power_while_unverified():
        corrupt_standby(db, primary, standby)
        c.swarm("volume", "verify", "--detach", VOLUME)
        c.wait_state(VOLUME, "unverified")
        cut_power_at_once(primary, standby)

    primary, standby = db.deploy("16M")
    position = f"{IMAGES}/{db.volume_id}/position"
    primary.sh(f"chattr +i {position}")
    db.wait_commits(count=20)
    cut_power_while_unverified()
    c.boot()
    primary.sh(f"chattr -i {position}")
    promote(c, primary, f"if the disk of {primary.name} has neither failed nor been set back")
    assert db.check() == (primary, standby)
    primary.sh(f"! grep -c corrupt {primary.mount_point(VOLUME)}/_data/random")

    snapshot = snapshot_before_commits(db, primary)
    cut_power_while_unverified()
    primary.data.set_back(snapshot)
    assert db.lost(primary)
    c.boot()
    promote(c, standby, "; otherwise")


@scenario
def remedies_after_the_nodes_are_removed(c, db):
    """The primary is removed while the standby is stale, and later both nodes of a protected volume are."""
    first, second = db.deploy("16M")
    with db.paused():
        back_up(c, VOLUME)
        second.shut_down()
        c.wait_state(VOLUME, "single", first)
        first.cut_power()
        c.boot(second)
        third, = c.add_nodes("ext4")
        c.wait_ready(second)
        finding = wait_for("the finding", lambda: findings(c, "a replicated volume waits for it"), 60)[0]
        c.remove_node(first)
        arguments = command(c.attempt("snapshot", "create", seconds=300)[1], "volume promote")
        same(command(finding.replace('\\"', '"'), "volume promote"), arguments)
        c.swarm(*arguments, "--accept-data-loss", f"{second.name}/{VOLUME}")
        assert c.wait_state(VOLUME) == (second, third)
        db.check_disk(third)

        cut_power_at_once(second, third)
        further, _ = c.add_nodes("ext4", "ext4")
        c.remove_node(second)
        c.remove_node(third)
        said = problem(c, "volume-unavailable", 'gone for good, run "swarm volume restore')
        c.swarm(*command(said, "volume restore", NODE=further.name), seconds=300)
    db.wait_commits(further)
    db.volume_id = c.volume(VOLUME)["ID"]


@scenario
def remedies_install_drbd_and_add_a_node(c, db):
    """The apt archive of these VMs lacks drbd-utils, so a mock of apt-get moves its programs back."""
    def remove_drbd(node):
        node.sh("""set -e; mv /usr/sbin/drbd* /root
printf '#!/bin/sh\\ncase "$*" in *--yes*drbd-utils*) mv /root/drbd* /usr/sbin ;; esac\\n' >/usr/bin/apt-get""")
        c.allow_ssh(node)

    first, second = c.nodes
    remove_drbd(second)
    db.start("16M")
    install = command(problem(c, "volume-degraded", "drbd-utils"), "node install")
    install.remove("--all")  # that would include the lab's manager, which is this machine
    succeeded(c.attempt_with_ssh(*install, "--without", "haproxy,restic", second.name))
    assert db.check() == (first, second)

    first.cut_power()
    third, = c.add_machines("ext4")
    remove_drbd(third)
    db.wait_commits(second)
    c.remove_node(first)
    succeeded(c.attempt_with_ssh(*command(next_step(c, "node add"), "node add"), f"root@{third.address}"))
    assert c.wait_state(VOLUME) == (second, third)


@scenario
def remedies_in_the_warnings_about_changed_mounts(c, db):
    def mount(source, size=""):
        driver = f",volume-driver=replicated,volume-opt=size={size}" if size else ""
        return succeeded(c.attempt("service", "update", "--detach", "--mount-add",
                                   f"source={source},target=/data{driver}", "files"))

    def check_task(node, script="grep -x kept /data/file"):
        node.until(f"swarm exec $(swarm ps -q -f name=^files) sh -c '{script}'", 120)

    node, _ = db.deploy("16M")
    with db.paused():
        c.service("files", "files", "1T", "exec sleep 9999")
        c.wait_state("files", "pending")
        remove = command(mount("files"), "volume rm")
        c.swarm("service", "rm", "files")
        c.swarm(*remove)
        start_logger(c, "files", node)
        check_task(node, "echo kept >/data/file")

        c.swarm(*command(mount("files", "16M"), "volume convert"))
        c.wait_state("files", primary=node)
        check_task(node)

        c.swarm(*command(mount("files", "32M"), "volume resize"), "files", "32M")
        check_task(node, "grep -x kept /data/file && [ $(($(stat -f -c %b*%S /data) >> 20)) -gt 16 ]")

        former = find(r"mount (\S+) instead", mount("renamed", "16M"))
        check_task(c.wait_state("renamed")[0], "test ! -e /data/file")
        mount(former, "32M")
        check_task(node)

        c.swarm(*command(mount("files"), "volume convert"))
        check_task(node)
        same(node.sh(f"cat {STATE}/volumes/files/_data/file"), "kept")


@scenario
def remedies_for_local_volumes_that_are_not_on_the_primary(c, db):
    primary, standby = db.deploy("16M")
    mount, export = f"source={VOLUME},target=/ledger,readonly", f"{primary.disk}.tar"
    with db.paused():
        start_logger(c, "moved", standby)
        c.swarm("service", "update", "--detach", "--mount-add", mount, "moved")
        said = why(c, "moved", "is not the primary of its replicated volume")
        c.swarm(*command(said, "volume move"), "moved", primary.name)
        wait_log("moved", standby, primary)
        c.swarm("service", "rm", "moved")

        for name in "restored", "imported", "empty":
            start_logger(c, name, primary, "--mount", mount)
        back_up(c, "restored")
        c.swarm("volume", "export", "-o", export, f"{primary.name}/imported")
        c.wait_state(VOLUME)
        primary.cut_power()
        c.wait_state(VOLUME, "single", standby)
        c.swarm(*command(why(c, "restored", "swarm volume restore"), "volume restore"), seconds=300)
        c.swarm(*command(why(c, "imported", "swarm volume import"), "volume import", FILE=export, NODE=standby.name))
        c.swarm(*command(why(c, "empty", "now without its data"), "service update"))
        wait_log("restored", primary, standby)
        wait_log("imported", primary, standby)
        wait_log("empty", standby)
        c.boot()
        same(primary.sh(f"cat {STATE}/volumes/empty/_data/log"), primary.name)


def play(machines, function):
    with ledger(machines) as db:
        function(db.c, db)
        db.c.partition()
        db.c.boot()
        db.check()


def case(machines):
    run_scenarios(SCENARIOS, lambda function: play(machines, function))
