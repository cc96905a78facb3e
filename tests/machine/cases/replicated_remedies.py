# SPDX-License-Identifier: Apache-2.0
"""Runs the commands that messages about replicated volumes advise, as integration/test_remedies.py does for others."""
import contextlib
import re
from concurrent.futures import ThreadPoolExecutor

from drbd_host import THIRD, wait_for
from drbd_ledger import APPEND, SERVICE, VOLUME, container
from drbd_node import IMAGES, STATE
from drbd_scenario import Scenarios, corrupt_standby, damage_file_system, findings, problem, snapshot_before_commits
from helpers.remedies import command, find, label, problem_text
from helpers.snapshots import NEVER, PASSWORD, quick_repository
from machine import Failed, same

scenario = Scenarios()


def start_logger(c, name, node, *mounts):
    """Each task appends the name of its node to /data/log, which is in a local volume with the name of the service."""
    constraint = f"node.hostname=={node.name}"
    c.swarm("service", "create", "--detach", "--no-resolve-image", "--name", name, "--stop-grace-period", "0s",
            "--restart-delay", "1s", "--constraint", constraint, "--label", "swarm.drain-volume=leave",
            "--label", "swarm.lost-volume=10m",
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


def reboot(c, primary):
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
def reboot_keeps_the_task_with_its_folder_and_its_slot_volume(c, db):
    c.each(mount_uploads)
    primary, standby = db.deploy("16M", "--mount", "type=bind,source=/srv/uploads,target=/uploads",
                                 "--mount", "target=/files", "--stop-grace-period", "1s")
    primary.sh(f"swarm exec {container(primary)} sh -c 'echo kept >/uploads/file'")
    said = next_step(c, f"would wait for folder /srv/uploads on {primary.name}")
    primary.sh(f"swarm exec {container(primary)} sh -c 'echo kept >/files/file'")
    c.allow_ssh(primary)
    reboot(c, primary)
    db.wait_commits(primary)
    same(primary.sh(f"swarm exec {container(primary)} cat /uploads/file /files/file"), "kept\nkept")
    assert all(commit.node is primary for commit in db.commits), "a task has run without the folder"
    c.wait_state(VOLUME, "pinned", primary)
    c.swarm("service", "update", "--detach", label(said, "new"), SERVICE)
    c.wait_state(VOLUME, primary=primary)
    primary.cut_power()
    db.wait_commits(standby)
    c.boot()
    same(primary.sh(f"cat {STATE}/uploads/file"), "kept")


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
        damage_file_system(db, primary)
        further, = c.add_nodes("ext4")
        said = problem(c, "volume-unavailable", "needs a further node")
        said = succeeded(c.attempt(*command(said, "volume restore", NODE=further.name), seconds=300))
        primary.sh(f"test -e {IMAGES}/{db.volume_id}/data.img")
        c.swarm(*find(r"you run: swarm (volume rm \w+)", said).split())
        primary.until(f"test ! -e {IMAGES}/{db.volume_id}/data.img")
    db.wait_commits(further)
    db.volume_id = c.volume(VOLUME)["ID"]


@contextlib.contextmanager
def let_copies_diverge(c, db):
    """Restores the cluster state from before the promotion of a stale copy. Yields the primary and that node.

    The primary is cut off, and keeps its copy mounted. After a restart it would wait for the other node's report.
    The clients stay paused, so that it takes no commit meanwhile."""
    def commit_on_standby():
        with contextlib.suppress(OSError):
            db.commit(standby, APPEND)
            return True

    primary, standby = db.deploy("16M")
    state = f"{primary.disk}.state"
    with db.paused():
        standby.shut_down()
        c.wait_state(VOLUME, "single", primary)
        key = c.swarm("backup", state)
        c.isolate(primary)
        c.boot(standby)
        promote(c, standby, "if it is gone for good")
        wait_for("a commit on the promoted copy", commit_on_standby)
        standby.cut_power()
        c.swarm("leave", "--force")
        c.swarm("restore", state, text=key)
        c.partition()
        c.wait_state(VOLUME, "single", primary)
        yield primary, standby


@scenario
def remedies_promote_a_stale_and_a_diverged_copy(c, db):
    with let_copies_diverge(c, db) as (_, diverged):
        c.boot(diverged)
        c.swarm(*command(problem(c, "volume-conflict"), "volume promote", NODE=diverged.name))
        c.wait_state(VOLUME, primary=diverged)


@scenario
def remedy_overwrites_a_diverged_copy(c, db):
    with let_copies_diverge(c, db) as (primary, diverged):
        db.commits = [commit for commit in db.commits if commit.node is primary]
    db.wait_commits(primary)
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
    image = re.search(r"\((\S+) in its node's state directory", next_step(c, "first save the one that you give up"))
    standby.sh(f"test -s {STATE}/{image[1]}")
    why(c, SERVICE, "have compared their copies, and one must be promoted")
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
def remedies_promote_if_the_primary_has_missed_the_end_of_a_resync(c, db):
    """The primary's disk is set back to the middle of a resync that the leader has not seen end. Without commits since
    then, that equals a power cut of both nodes while the last blocks are in flight."""
    def snapshot_during_resync():
        standby.cut_power()
        c.wait_state(VOLUME, "single", primary)
        db.write_random(primary, 6)
        c.boot()
        primary.until("grep cs:SyncSource /proc/drbd", 120)
        primary.data.snapshot(snapshot)
        c.partition((primary.address, THIRD))
        standby.until("grep ds:UpToDate/UpToDate /proc/drbd", 120)
        positions = f"od -An -v -j8 -w8 -tu8 {IMAGES}/{db.volume_id}/position"  # in KiB
        standby.until(f"test $({positions} | sort -n | tail -n1) -ge {6 << 10}")

    def set_primary_back():
        assert c.volume(VOLUME)["State"] != "protected"
        cut_power_at_once(primary, standby)
        primary.data.set_back(snapshot)
        c.partition()

    primary, standby = db.deploy("16M")
    snapshot = f"{primary.disk}.snapshot"
    with db.paused():
        snapshot_during_resync()
        set_primary_back()
    c.boot()
    promote(c, primary, f"if the disk of {primary.name} has neither failed nor been set back")
    assert db.check() == (primary, standby)

    snapshot_during_resync()
    db.wait_commits(primary)
    set_primary_back()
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

        status, said = c.attempt("service", "update", "--detach", "--mount-add",
                                 "source=renamed,target=/data,volume-driver=replicated,volume-opt=size=16M", "files")
        assert status != 0 and "To continue with the data" in said, said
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
        c.swarm(*command(said, "volume move", NODE=primary.name))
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
        c.swarm(*command(why(c, "empty", "volume use --empty"), "volume use --empty", NODE=standby.name))
        wait_log("restored", primary, standby)
        wait_log("imported", primary, standby)
        wait_log("empty", standby)
        c.boot()
        same(primary.sh(f"cat {STATE}/volumes/empty/_data/log"), primary.name)


def case(machines):
    scenario.run_all(machines)
