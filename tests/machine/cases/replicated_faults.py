# SPDX-License-Identifier: Apache-2.0
"""PostgreSQL on a replicated volume goes through each fault below while clients commit. After each, the volume gets two
copies again by itself, no acknowledged commit is lost, pg_amcheck finds nothing, and the images are equal. One copy is
on ext4 and the other on XFS. SWARM_FAULTS selects faults by their names, separated by spaces."""
import os
import time

import drbd_postgres as postgres
from drbd_cluster import Options, cluster
from drbd_host import THIRD
from drbd_node import IMAGES

FAULTS = {}


def fault(function):
    """A fault may leave VMs switched off and the network partitioned."""
    FAULTS[function.__name__] = function
    return function


def kill(node, program):
    node.sh(f"kill -KILL $(pgrep -ox {program})")


def continues_alone(c, writers, node):
    c.wait_state("pgdata", "single", node)
    writers.wait_commits(node)


def returns_and_receives_at_most(c, node, mib):
    c.boot()
    c.wait_state("pgdata")
    _, kib = node.last_resync()
    print(f"resynchronized {kib} KiB of {postgres.VOLUME_MIB} MiB")
    assert 0 < kib <= mib << 10, kib


@fault
def primary_isolated(c, writers, primary, standby):
    c.isolate(primary)
    continues_alone(c, writers, standby)


@fault
def standby_isolated(c, writers, primary, standby):
    c.isolate(standby)
    continues_alone(c, writers, primary)


@fault
def copies_partitioned(c, writers, primary, standby):
    c.partition((primary.address, standby.address))
    time.sleep(15)  # swarm-netd may find a relay, or the leader may drop either copy


@fault
def primary_partitioned_from_third_manager(c, writers, primary, standby):
    c.partition((primary.address, THIRD))
    time.sleep(15)


@fault
def standby_partitioned_from_third_manager(c, writers, primary, standby):
    c.partition((standby.address, THIRD))
    time.sleep(15)


@fault
def all_nodes_partitioned(c, writers, primary, standby):
    c.partition((primary.address, standby.address), (primary.address, THIRD), (standby.address, THIRD))
    primary.wait_frozen()
    writers.expect_no_commits(3)


@fault
def swarmd_restarted_while_frozen(c, writers, primary, standby):
    all_nodes_partitioned(c, writers, primary, standby)
    primary.sh("systemctl restart swarmd && swarm ps | grep db")
    writers.expect_no_commits(1)


@fault
def leader_killed(c, writers, primary, standby):
    leader = c.swarm("node", "ls", "--format", '{{if eq .ManagerStatus "Leader"}}{{.Hostname}}{{end}}')
    if leader == "node1":
        c.lab("kill", "1", "swarm-manager", "KILL")
    else:
        kill(primary if leader == primary.name else standby, "swarm-manager")
    writers.wait_commits(primary)


@fault
def swarmd_of_primary_killed(c, writers, primary, standby):
    container = primary.sh("swarm ps -q -f name=^db")
    kill(primary, "swarmd")
    writers.wait_commits(primary)
    assert primary.until("swarm ps -q -f name=^db") == container


@fault
def swarmd_of_standby_killed(c, writers, primary, standby):
    kill(standby, "swarmd")
    writers.wait_commits(primary)
    standby.until("swarm ps")


@fault
def netd_of_primary_killed(c, writers, primary, standby):
    kill(primary, "swarm-netd")


@fault
def netd_of_standby_killed(c, writers, primary, standby):
    kill(standby, "swarm-netd")


@fault
def firewall_rules_flushed(c, writers, primary, standby):
    primary.sh("nft flush ruleset")


@fault
def failover_with_full_disks(c, writers, primary, standby):
    c.each(lambda node: node.sh(f"cd {IMAGES}; fallocate -l $(($(stat -f -c '%a * %S' .) - 2000000)) fill1\n"
                                "fallocate -l 200M fill2; dd if=/dev/zero of=fill3 bs=4k 2>&1 | grep 'No space'"))
    writers.wait_commits(primary)
    primary_isolated(c, writers, primary, standby)
    c.partition()
    c.wait_state("pgdata")
    c.each(lambda node: node.sh(f"rm -f {IMAGES}/fill?"))


@fault
def power_cut_of_primary(c, writers, primary, standby):
    """After a power cut, all blocks are compared by checksum, and the chunks of up to 1 MiB that differ are sent."""
    primary.cut_power()
    continues_alone(c, writers, standby)
    returns_and_receives_at_most(c, primary, postgres.VOLUME_MIB - 8)


@fault
def power_cut_of_standby(c, writers, primary, standby):
    standby.cut_power()
    continues_alone(c, writers, primary)
    returns_and_receives_at_most(c, standby, postgres.VOLUME_MIB // 2)


@fault
def power_cut_of_both(c, writers, primary, standby):
    primary.cut_power()
    standby.cut_power()


@fault
def only_the_stale_copy_is_left(c, writers, primary, standby):
    standby_isolated(c, writers, primary, standby)
    primary.cut_power()
    c.partition()
    standby.until(f"swarm node ls | grep '{primary.name} .*Down'", 180)
    writers.expect_no_commits(5)
    assert "ro:Primary" not in standby.sh("cat /proc/drbd")


@fault
def disk_of_primary_fails(c, writers, primary, standby):
    primary.data.fails = True
    continues_alone(c, writers, standby)
    primary.cut_power()


@fault
def disk_of_standby_fails(c, writers, primary, standby):
    standby.data.fails = True
    continues_alone(c, writers, primary)
    standby.cut_power()


@fault
def reboot_while_frozen(c, writers, primary, standby):
    c.isolate(primary)
    primary.wait_frozen()
    primary.shut_down("reboot", 80)  # before systemd's timeout of 90 s
    continues_alone(c, writers, standby)


@fault
def reboot_of_primary(c, writers, primary, standby):
    primary.shut_down("reboot", 80)
    continues_alone(c, writers, standby)


def recover(c, writers):
    c.partition()
    c.boot()
    c.wait_ready()
    writers.wait_commits()
    primary, _ = c.wait_state("pgdata")
    writers.check(primary)
    postgres.client(primary, "pg_amcheck", "--heapallindexed", "--table", "commits")
    c.compare_copies("pgdata")


def run(c, writers, names):
    for name in names:
        began = time.monotonic()
        writers.wait_commits()
        FAULTS[name](c, writers, *c.wait_state("pgdata"))
        recover(c, writers)
        print(f"{name}: {time.monotonic() - began:.0f} s, {writers.count()} commits", flush=True)


def case(machines):
    with cluster(machines, Options(postgres.guest_files(machines.folder), ("ext4", "xfs"))) as c:
        postgres.deploy(c)
        writers = postgres.Writers(c)
        try:
            run(c, writers, os.environ.get("SWARM_FAULTS", "").split() or FAULTS)
        finally:
            writers.stop.set()
        postgres.client(c.wait_state("pgdata")[0], "pg_amcheck", "--heapallindexed")
