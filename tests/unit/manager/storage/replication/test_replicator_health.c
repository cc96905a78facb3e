/* SPDX-License-Identifier: Apache-2.0
 * test_replicator_health.c - comparisons of the copies, a primary that cannot serve, and what the state and the
 * next step say. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "proto/pb.h"
#include "tests/sim/model_reboot.h"
#include "tests/unit/manager/storage/replication/fixture.h"

#define assert_state(expected) assert_string_equal(summary("data"), expected)

#define DAY_S (24 * 3600)

static uint64_t db;
static struct { /* what the nodes add to their reports */
    bool hangs[DRBD_NODES];
    const char *obstacle[DRBD_NODES], *mount_error[DRBD_NODES];
    bool is_slow, is_damaged, is_repairable;
    uint64_t marked, marked_pairing;
    uint64_t samples[2][2];
    unsigned inodes_percent;
    uint64_t position_kib[DRBD_NODES];
    bool marks_without_order;
} faults;

static void edit_report(int n, const Swarm__V1__ReplicaOrder *order, Swarm__V1__ReplicaReport *r)
{
    const char *error = faults.is_damaged ? "e2fsck failed" : faults.mount_error[n];

    if (!w.volumes[0].drbd.with_memory)
        r->position_kib = faults.position_kib[n];
    r->earlier_kib = r->position_kib - SW_MIN(r->position_kib, 100u);
    r->disk_hangs = faults.hangs[n];
    if (r->fs_error)
        r->error = (char *)(uintptr_t) "its file system has had an error";
    if (w.volumes[0].cannot_attach[n])
        r->error = (char *)(uintptr_t) "attach: Input/output error";
    r->inodes_percent = faults.inodes_percent;
    r->verified = faults.is_slow ? 0 : r->verified;
    if (faults.obstacle[n] != NULL)
        r->move_obstacle = (char *)(uintptr_t)faults.obstacle[n];
    if ((r->accepted->verify != 0 || faults.marks_without_order) &&
        r->accepted->pairing == faults.marked_pairing) {
        r->marked_blocks = faults.marked;
        r->samples = faults.samples[n];
        r->n_samples = faults.marked <= 2 ? faults.marked : 0;
    }
    if (error == NULL || order == NULL || order->node != order->config->primary ||
        r->total_bytes != 0)
        return;
    r->error = (char *)(uintptr_t)error;
    r->mount_fails = true;
    r->damaged = faults.is_damaged;
    if (order->repair != 0 && faults.is_repairable) {
        faults.is_damaged = false;
        w.nodes[n].stuck = REPLICA_WAIT;
    } else {
        r->repaired = order->repair;
    }
}

static int deployed(void **state)
{
    (void)setup(state);
    memset(&faults, 0, sizeof(faults));
    w.edit_report = edit_report;
    db = model_create(&w.m, VIEW_SERVICE, service_with("db", "data"));
    world_run(&w, 5);
    assert_state("protected n0 n1");
    return 0;
}

static void skip_ahead(int64_t seconds)
{
    w.m.now_ns += MODEL_S(seconds);
    world_run(&w, 5);
}

/* An older leader raises the epoch, and leaves the newer fields as they are. */
static void let_an_older_leader_write(void)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *old = pb_clone(record("data"));
    struct txn *x = model_begin(&w.m);

    old->config->epoch++;
    resource_put(x, w.m.view, RESOURCE_REPLICATED_VOLUME, "data", old);
    model_commit(&w.m, x);
}

/* ---- which standby is reused ---- */

static uint32_t created(int node)
{
    return w.volumes[0].drbd.files[node].created;
}

static void standby_that_lost_power_is_compared_in_full(void **state)
{
    const uint32_t before = created(1);

    (void)state;
    power(1, false, 10);
    power(1, true, 10);
    assert_state("protected n0 n1");
    assert_true(created(1) > before);
}

static void primary_seals_its_connection_before_it_mounts(void **state)
{
    struct drbd_kernel *k = &w.volumes[0].drbd.kernel[0];

    (void)state;
    k->sealed = k->primary = k->mounted = k->in_use = false; /* it has paired a second time */
    w.nodes[0].stuck = REPLICA_SEAL;
    world_run(&w, 5);
    assert_false(k->mounted);
    w.nodes[0].stuck = REPLICA_WAIT;
    world_run(&w, 5);
    assert_true(k->sealed && k->mounted);
}

/* The data that is lost in the break would make the positions of one pairing differ. */
static void interrupted_resync_ends_its_pairing(void **state)
{
    const Swarm__V1__ReplicaOrder *order;
    struct replica_facts f;

    (void)state;
    w.nodes[0].stuck = REPLICA_SEAL;
    power(1, false, 10);
    power(1, true, 10);
    assert_state("syncing n0 n1");
    order = w.nodes[0].orders->orders[0];
    f = drbd_facts(&w.volumes[0].drbd, 0);
    f.peer_disk = REPLICA_DISK_INCONSISTENT; /* the model's resync ends within one tick */
    assert_int_equal(replica_decide(order, &f).step, REPLICA_SEAL);
    f.sealed = true;
    assert_int_equal(replica_decide(order, &f).step, REPLICA_WAIT);
    assert_int_equal(replica_decide(order, &f).status, SWARM__V1__REPLICA_REPORT__STATUS__WORKING);
    f.link = REPLICA_CONNECTING;
    assert_int_equal(replica_decide(order, &f).step, REPLICA_DISCONNECT);
}

static void standby_that_stayed_up_gets_only_the_changes(void **state)
{
    const uint32_t before = created(1);

    (void)state;
    world_isolate(&w, 1, true);
    world_run(&w, 10);
    assert_state("single n0 n1");
    world_isolate(&w, 1, false);
    world_run(&w, 10);
    assert_state("protected n0 n1");
    assert_int_equal(created(1), before);
}

static void single_primary_that_was_set_back_waits_for_a_promotion(void **state)
{
    const struct drbd_files snapshot = w.volumes[0].drbd.files[0];
    const uint32_t before = created(1);

    (void)state;
    power(1, false, 10);
    world_power(&w, 0, false);
    w.volumes[0].drbd.files[0] = snapshot;
    w.volumes[0].drbd.has_data = false; /* the latest writes were only on that disk */
    world_power(&w, 1, true);
    power(0, true, 30);
    assert_state("unavailable n0 n1");
    assert_int_equal(runs_on(db), -1);
    assert_int_equal(created(1), before);
    assert_contains(record("data")->unavailable, "the disk of n0 has gone back in time");
    assert_contains(record("data")->next_step, "swarm volume promote --accept-data-loss n1/data");
}

/* ---- rollbacks with memory ---- */

static void snapshot_and_write(int node)
{
    w.volumes[0].drbd.with_memory = true;
    drbd_snapshot(&w.volumes[0].drbd, node);
    world_run(&w, 2);
}

static void rolled_back_standby_is_compared_in_full_also_by_a_new_leader(void **state)
{
    const uint32_t before = created(1);

    (void)state;
    snapshot_and_write(1);
    drbd_set_back(&w.volumes[0].drbd, 1);
    world_new_leader(&w);
    world_run(&w, 20);
    assert_state("protected n0 n1");
    assert_true(created(1) > before);
}

static void rolled_back_standby_does_not_take_over(void **state)
{
    (void)state;
    snapshot_and_write(1);
    drbd_set_back(&w.volumes[0].drbd, 1);
    power(0, false, 30);
    assert_contains(record("data")->unavailable, "the disk of n1 has gone back in time");
    world_new_leader(&w);
    world_run(&w, 30);
    assert_state("unavailable n0 n1");
    power(0, true, 30);
    assert_state("protected n0 n1");
}

static void rolled_back_primary_loses_its_role_also_under_a_new_leader(void **state)
{
    (void)state;
    snapshot_and_write(0);
    drbd_set_back(&w.volumes[0].drbd, 0);
    world_new_leader(&w);
    world_run(&w, 30);
    assert_state("protected n1 n0");
}

/* ---- comparisons ---- */

static void volume_of_an_older_leader_is_unverified_until_it_is_compared(void **state)
{
    const uint64_t running = task(db)->meta->key;

    (void)state;
    faults.is_slow = true;
    let_an_older_leader_write();
    world_run(&w, 60);
    assert_state("unverified n0 n1");
    faults.is_slow = false;
    world_run(&w, 5);
    assert_state("protected n0 n1");
    assert_int_equal(task(db)->meta->key, running);
}

static void unverified_standby_does_not_take_over(void **state)
{
    (void)state;
    faults.is_slow = true;
    let_an_older_leader_write();
    world_run(&w, 5);
    power(0, false, 60);
    assert_state("unavailable n0 n1");
    assert_contains(record("data")->next_step,
                    "start n0; if it is gone for good, run \"swarm volume promote");
    power(0, true, 30);
    assert_state("protected n0 n1");
    assert_int_equal(runs_on(db), 0);
}

static void reboot_that_expires_during_a_comparison_moves_nothing_later(void **state)
{
    (void)state;
    faults.is_slow = true;
    let_an_older_leader_write();
    world_run(&w, 5);
    model_reboot_plan(&w.m, w.nodes[0].key, MODEL_S(60));
    world_run(&w, 100);
    faults.is_slow = false;
    world_run(&w, 20);
    assert_state("protected n0 n1");
}

static void copies_are_compared_every_30_days(void **state)
{
    const uint64_t first_ns = record("data")->verified_ns;

    (void)state;
    skip_ahead(29 * DAY_S);
    assert_int_equal(record("data")->verified_ns, first_ns);
    skip_ahead(DAY_S + 3600);
    assert_true(record("data")->verified_ns > first_ns + MODEL_S(30 * DAY_S));
    assert_state("protected n0 n1");
}

static void node_has_one_scheduled_comparison_at_a_time(void **state)
{
    (void)state;
    (void)model_create(&w.m, VIEW_SERVICE, service_with("other", "more"));
    world_run(&w, 5);
    faults.is_slow = true;
    skip_ahead(31 * DAY_S);
    world_run(&w, 30);
    assert_int_equal((record("data")->config->verify != 0) + (record("more")->config->verify != 0),
                     1);
    faults.is_slow = false;
    world_run(&w, 15);
    assert_true(SW_MIN(record("data")->verified_ns, record("more")->verified_ns) >
                (uint64_t)(w.m.now_ns - MODEL_S(20)));
}

static void verify_with_marks(uint64_t marked)
{
    faults.marked = marked;
    faults.marked_pairing = record("data")->config->pairing;
    memcpy(faults.samples, (uint64_t[2][2]){ { 1, 3 }, { 5, 7 } }, sizeof(faults.samples));
    assert_int_equal(request(REPLICATOR_VERIFY, "data", -1, 0), 0);
}

static void difference_is_kept_repaired_and_reported_until_it_is_discarded(void **state)
{
    const uint32_t before = created(1);

    (void)state;
    verify_with_marks(2);
    faults.samples[0][0] = 0; /* this block has been written since */
    world_run(&w, 30);
    assert_state("unverified n0 n1");
    assert_int_equal(record("data")->differing_blocks, 0);
    assert_int_equal(request(REPLICATOR_DISCARD, "data", -1, 0), SW_E_PRECONDITION);
    world_run(&w, 20);
    assert_state("protected n0 n1");
    assert_int_equal(record("data")->differing_blocks, 1);
    assert_int_equal(record("data")->differing_ns, record("data")->verified_ns);
    assert_int_equal(w.volumes[0].drbd.files[1].kept, record("data")->kept);
    assert_int_equal(created(1), before);
    assert_int_equal(request(REPLICATOR_DISCARD, "data", -1, 0), 0);
    world_run(&w, 5);
    assert_int_equal(record("data")->differing_blocks, 0);
    assert_int_equal(w.volumes[0].drbd.files[1].kept, 0);
}

static void blocks_that_were_being_written_are_no_difference(void **state)
{
    (void)state;
    verify_with_marks(2);
    world_run(&w, 30);
    w.volumes[0].drbd.files[1].bitmap = 1 << BLOCK_ONCE; /* it stays after the disconnect */
    faults.samples[0][0] = faults.samples[1][1] = 0;
    world_run(&w, 10);
    assert_state("protected n0 n1");
    assert_false(record("data")->verify_requested);
    assert_int_equal(record("data")->differing_ns, 0);
    assert_int_equal(w.volumes[0].drbd.files[1].kept, 0);
}

static void marks_that_the_primary_has_not_reported_are_kept_after_a_disconnect(void **state)
{
    struct drbd *d = &w.volumes[0].drbd;

    (void)state;
    faults.is_slow = true;
    assert_int_equal(request(REPLICATOR_VERIFY, "data", -1, 0), 0);
    world_run(&w, 5);
    d->files[0].bitmap = d->files[1].bitmap = 1 << BLOCK_ONCE;
    world_isolate(&w, 1, true);
    (void)drbd_progress(d, 0);
    world_run(&w, 10);
    assert_state("single n0 n1");
    assert_int_equal(record("data")->differing_blocks, 0);
    faults.is_slow = false;
    world_isolate(&w, 1, false);
    world_run(&w, 20);
    assert_state("protected n0 n1");
    assert_int_equal(record("data")->differing_blocks, 1);
    assert_int_equal(d->files[1].kept, record("data")->kept);
}

static void repair_waits_for_room_to_keep_the_blocks(void **state)
{
    (void)state;
    w.nodes[1].free_bytes = 1 << 20;
    verify_with_marks(1000);
    world_run(&w, 10);
    assert_state("differing n0 n1");
    assert_contains(record("data")->next_step, "free disk space on n1");
    w.nodes[1].free_bytes = GIB;
    world_run(&w, 10);
    assert_state("protected n0 n1");
    assert_int_equal(record("data")->differing_blocks, 1000);
}

static void damaged_primary_repairs_no_standby(void **state)
{
    (void)state;
    verify_with_marks(2);
    world_run(&w, 5);
    w.nodes[0].fs_error = faults.is_damaged = true;
    w.nodes[0].stuck = REPLICA_MOUNT;
    world_run(&w, 300);
    assert_state("damaged n0 n1");
    assert_int_equal(record("data")->config->pairing, faults.marked_pairing);
}

static void unverified_standby_that_is_far_ahead_is_not_overwritten(void **state)
{
    const uint32_t before = created(1);

    (void)state;
    faults.is_slow = true;
    let_an_older_leader_write();
    world_run(&w, 5);
    faults.position_kib[0] = 1000;
    faults.position_kib[1] = 5000;
    power(0, false, 10);
    power(0, true, 120);
    assert_state("recovering n0 n1");
    assert_int_equal(created(1), before);
    assert_string_equal(record("data")->unavailable,
                        "n0 and n1 have compared their copies, and one must be promoted");
    assert_contains(record("data")->next_step, "first save the one that you give up");
    assert_contains(record("data")->next_step, record("data")->id);
    assert_contains(record("data")->next_step, "swarm volume promote --accept-data-loss n1/data");
}

static void marks_of_a_comparison_that_nobody_ordered_are_repaired(void **state)
{
    (void)state;
    faults.marks_without_order = true;
    faults.marked = 1000;
    faults.marked_pairing = record("data")->config->pairing;
    world_run(&w, 10);
    assert_state("protected n0 n1");
    assert_int_equal(record("data")->differing_blocks, 1000);
}

/* ---- a primary that cannot serve ---- */

static void file_system_error_stops_the_tasks_for_a_remount(void **state)
{
    const uint64_t before = task(db)->meta->key;

    (void)state;
    w.nodes[0].fs_error = true;
    w.nodes[0].stuck = REPLICA_MOUNT;
    world_run(&w, 10);
    assert_state("unavailable n0 n1");
    assert_int_equal(runs_on(db), -1);
    w.nodes[0].stuck = REPLICA_WAIT;
    world_run(&w, 10);
    assert_state("protected n0 n1");
    assert_int_equal(runs_on(db), 0);
    assert_int_not_equal(task(db)->meta->key, before);
    assert_contains(record("data")->incident, "its file system had an error on n0");
    skip_ahead(3600);
    assert_string_equal(record("data")->incident, "");
}

static void damaged_file_system_waits_for_a_repair(void **state)
{
    (void)state;
    assert_int_equal(request(REPLICATOR_REPAIR, "data", -1, 0), SW_E_PRECONDITION);
    w.nodes[0].fs_error = faults.is_damaged = true;
    w.nodes[0].stuck = REPLICA_MOUNT;
    world_run(&w, 120);
    assert_state("damaged n0 n1");
    assert_contains(record("data")->next_step, "swarm volume repair data");
    assert_contains(record("data")->next_step, "which loses the writes since the backup");
    assert_int_equal(request(REPLICATOR_REPAIR, "data", -1, 0), 0);
    world_run(&w, 5);
    assert_state("damaged n0 n1");
    assert_int_equal(record("data")->repair, 0); /* a repair that fails is not repeated */
    faults.is_repairable = true;
    assert_int_equal(request(REPLICATOR_REPAIR, "data", -1, 0), 0);
    world_run(&w, 10);
    assert_state("protected n0 n1");
    assert_int_equal(runs_on(db), 0);
}

static void hang(int node, bool hangs)
{
    faults.hangs[node] = hangs;
    w.nodes[node].stuck = hangs ? REPLICA_ACCEPT : REPLICA_WAIT;
    world_run(&w, 15);
}

static void hanging_disk_fails_over_but_not_back(void **state)
{
    (void)state;
    hang(0, true);
    assert_state("single n1 n0");
    assert_int_equal(runs_on(db), 1);
    assert_contains(record("data")->incident, "its disk does not answer");
    hang(0, false);
    assert_state("protected n1 n0");
    hang(1, true);
    assert_state("unavailable n1 n0");
    assert_contains(record("data")->unavailable, "the disk of n1 does not answer");
    hang(1, false);
    skip_ahead(600);
    hang(1, true);
    assert_state("single n0 n1");
}

static void primary_that_cannot_mount_fails_over(void **state)
{
    (void)state;
    w.nodes[0].fs_error = true;
    w.nodes[0].stuck = REPLICA_MOUNT;
    faults.mount_error[0] = "the program mount is not installed";
    world_run(&w, 90);
    assert_state("protected n1 n0");
    assert_int_equal(runs_on(db), 1);
}

static void crash(void)
{
    model_report(&w.m, task(db)->meta->key, TASK_STATE(FAILED));
}

static void tasks_that_the_node_rejects_move_once(void **state)
{
    (void)state;
    w.nodes[0].start_error = w.nodes[1].start_error = "write config.json: no space left on device";
    crash();
    world_run(&w, 60);
    assert_state("protected n1 n0");
    for (int i = 0; i < 20; i++) {
        skip_ahead(600);
        assert_state("protected n1 n0");
    }
    assert_contains(record("data")->incident,
                    "n1 cannot start its tasks, and n0 has failed before: write");
    w.nodes[1].start_error = NULL;
    skip_ahead(600);
    assert_int_equal(runs_on(db), 1);
}

static void crashes_and_errors_of_the_specification_move_nothing(void **state)
{
    const uint64_t epoch = record("data")->config->epoch;

    (void)state;
    for (int i = 0; i < 10; i++) {
        crash();
        world_run(&w, 10);
    }
    w.nodes[0].start_error = "exec: \"postgre\": executable file not found in $PATH";
    w.nodes[0].blames_the_image = true;
    crash();
    world_run(&w, 120);
    assert_int_equal(record("data")->config->epoch, epoch);
    assert_string_equal(record("data")->incident, "");
}

static void rejected_tasks_of_another_service_do_not_stop_a_running_one(void **state)
{
    const uint64_t running = task(db)->meta->key;

    (void)state;
    w.nodes[0].start_error = "invalid mount config: bind source path does not exist";
    (void)model_create(&w.m, VIEW_SERVICE, service_with("reader", "data"));
    world_run(&w, 120);
    assert_int_equal(task(db)->meta->key, running);
    assert_int_equal(runs_on(db), 0);
}

static void drain_stops_no_task_while_a_process_holds_the_device(void **state)
{
    const uint64_t running = task(db)->meta->key;

    (void)state;
    faults.obstacle[0] = "the process multipathd (pid 7) has the volume open";
    model_node_availability(&w.m, w.nodes[0].key, DRAIN);
    world_run(&w, 120);
    assert_int_equal(task(db)->meta->key, running);
    assert_int_equal(runs_on(db), 0);
    assert_string_equal(record("data")->move_error,
                        "n0: the process multipathd (pid 7) has the volume open");
    faults.obstacle[0] = NULL;
    world_run(&w, 30);
    assert_int_equal(runs_on(db), 1);
}

static void drained_standby_does_not_take_over_from_a_primary_that_is_up(void **state)
{
    (void)state;
    model_node_availability(&w.m, w.nodes[1].key, DRAIN);
    hang(0, true);
    assert_state("unavailable n0 n1");
}

static void volumes_of_a_group_do_not_evict_each_node_in_turn(void **state)
{
    Swarm__V1__Service *s = service_with("both", "data");
    uint64_t epoch;

    (void)state;
    (void)add_mount(s, "wal", true);
    w.nodes[0].start_error = w.nodes[1].start_error = "bind source path does not exist";
    crash();
    (void)model_create(&w.m, VIEW_SERVICE, s);
    world_run(&w, 120);
    assert_state("protected n1 n0");
    epoch = record("data")->config->epoch;
    world_run(&w, 900);
    assert_int_equal(record("data")->config->epoch, epoch);
}

static void primary_that_cannot_unmount_after_an_error_fails_over(void **state)
{
    (void)state;
    w.nodes[0].fs_error = true;
    w.nodes[0].stuck = REPLICA_UNMOUNT;
    world_run(&w, 90);
    assert_int_equal(runs_on(db), 1);
}

/* ---- states ---- */

static void both_nodes_are_named_after_both_lost_power(void **state)
{
    (void)state;
    world_power(&w, 0, false);
    power(1, false, 10);
    power(1, true, 10);
    assert_state("unavailable n0 n1");
    assert_string_equal(
        record("data")->next_step,
        "both n0 and n1 are needed to find the newer copy: start n0; if it is gone for "
        "good, run \"swarm volume promote --accept-data-loss n1/data\"");
    power(0, true, 10);
    assert_state("protected n0 n1");
    assert_string_equal(record("data")->next_step, "");
}

static void copy_on_a_removed_node_is_not_proposed_for_a_promotion(void **state)
{
    (void)state;
    world_power(&w, 0, false);
    power(1, false, 10);
    model_node_remove(&w.m, w.nodes[1].key);
    world_run(&w, 5);
    assert_contains(record("data")->next_step, "gone for good, run \"swarm volume restore");
}

static void primary_is_proposed_if_the_standby_has_lost_its_copy_while_both_were_off(void **state)
{
    (void)state;
    world_power(&w, 0, false);
    power(1, false, 10);
    w.volumes[0].drbd.files[1] = w.volumes[0].drbd.files[2];
    world_power(&w, 0, true);
    power(1, true, 60);
    assert_string_equal(
        record("data")->next_step,
        "give n1 its latest disk back, or run \"swarm volume promote --accept-data-loss n0/data\"");
}

static void primary_is_proposed_if_the_standby_cannot_attach_after_both_were_off(void **state)
{
    (void)state;
    world_power(&w, 0, false);
    power(1, false, 10);
    world_power(&w, 0, true);
    world_power(&w, 1, true);
    w.volumes[0].cannot_attach[1] = true;
    world_run(&w, 60);
    assert_contains(record("data")->next_step, "journal of n1; if its copy is lost, run \"swarm "
                                               "volume promote --accept-data-loss n0/data\"");
    assert_int_equal(request(REPLICATOR_PROMOTE, "data", 0, 0), 0);
    world_run(&w, 10);
    assert_int_equal(runs_on(db), 0);
}

static void restore_state_without(int lost, const char *advice)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *backup = pb_clone(record("data"));

    world_power(&w, lost, false);
    world_restore(&w, "data", backup);
    world_run(&w, 60);
    assert_state("verifying n0 n1");
    assert_contains(record("data")->next_step, advice);
    assert_int_equal(request(REPLICATOR_PROMOTE, "data", 1 - lost, 0), 0);
    world_run(&w, 10);
    assert_int_equal(runs_on(db), 1 - lost);
}

static void standby_is_proposed_if_the_primary_is_down_after_a_restore(void **state)
{
    (void)state;
    restore_state_without(0, "swarm volume promote --accept-data-loss n1/data");
}

static void primary_is_proposed_if_the_standby_is_down_after_a_restore(void **state)
{
    (void)state;
    restore_state_without(1, "swarm volume promote --accept-data-loss n0/data");
}

static void service_that_is_pinned_to_the_primary_is_not_protected(void **state)
{
    Swarm__V1__Service *s = model_edit(&w.m, db);

    (void)state;
    build_constraint(s, "node.hostname == n0");
    model_update(&w.m, s);
    world_run(&w, 20);
    assert_state("pinned n0 n1");
    assert_int_not_equal(record("data")->no_failover_ns, 0);
    assert_contains(record("data")->next_step, "change the constraints");
}

static void volume_without_free_inodes_is_nearly_full(void **state)
{
    (void)state;
    w.nodes[1].free_bytes = GIB;
    world_run(&w, 1);
    faults.inodes_percent = 90;
    world_run(&w, 5);
    assert_int_not_equal(record("data")->nearly_full_ns, 0);
}

#define DEPLOYED(name) cmocka_unit_test_setup_teardown(name, deployed, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        DEPLOYED(standby_that_lost_power_is_compared_in_full),
        DEPLOYED(primary_seals_its_connection_before_it_mounts),
        DEPLOYED(interrupted_resync_ends_its_pairing),
        DEPLOYED(standby_that_stayed_up_gets_only_the_changes),
        DEPLOYED(single_primary_that_was_set_back_waits_for_a_promotion),
        DEPLOYED(rolled_back_standby_is_compared_in_full_also_by_a_new_leader),
        DEPLOYED(rolled_back_standby_does_not_take_over),
        DEPLOYED(rolled_back_primary_loses_its_role_also_under_a_new_leader),
        DEPLOYED(volume_of_an_older_leader_is_unverified_until_it_is_compared),
        DEPLOYED(unverified_standby_does_not_take_over),
        DEPLOYED(reboot_that_expires_during_a_comparison_moves_nothing_later),
        DEPLOYED(copies_are_compared_every_30_days),
        DEPLOYED(node_has_one_scheduled_comparison_at_a_time),
        DEPLOYED(difference_is_kept_repaired_and_reported_until_it_is_discarded),
        DEPLOYED(blocks_that_were_being_written_are_no_difference),
        DEPLOYED(marks_that_the_primary_has_not_reported_are_kept_after_a_disconnect),
        DEPLOYED(repair_waits_for_room_to_keep_the_blocks),
        DEPLOYED(damaged_primary_repairs_no_standby),
        DEPLOYED(unverified_standby_that_is_far_ahead_is_not_overwritten),
        DEPLOYED(marks_of_a_comparison_that_nobody_ordered_are_repaired),
        DEPLOYED(file_system_error_stops_the_tasks_for_a_remount),
        DEPLOYED(damaged_file_system_waits_for_a_repair),
        DEPLOYED(hanging_disk_fails_over_but_not_back),
        DEPLOYED(primary_that_cannot_mount_fails_over),
        DEPLOYED(tasks_that_the_node_rejects_move_once),
        DEPLOYED(crashes_and_errors_of_the_specification_move_nothing),
        DEPLOYED(rejected_tasks_of_another_service_do_not_stop_a_running_one),
        DEPLOYED(drain_stops_no_task_while_a_process_holds_the_device),
        DEPLOYED(drained_standby_does_not_take_over_from_a_primary_that_is_up),
        DEPLOYED(volumes_of_a_group_do_not_evict_each_node_in_turn),
        DEPLOYED(primary_that_cannot_unmount_after_an_error_fails_over),
        DEPLOYED(both_nodes_are_named_after_both_lost_power),
        DEPLOYED(copy_on_a_removed_node_is_not_proposed_for_a_promotion),
        DEPLOYED(primary_is_proposed_if_the_standby_has_lost_its_copy_while_both_were_off),
        DEPLOYED(primary_is_proposed_if_the_standby_cannot_attach_after_both_were_off),
        DEPLOYED(standby_is_proposed_if_the_primary_is_down_after_a_restore),
        DEPLOYED(primary_is_proposed_if_the_standby_is_down_after_a_restore),
        DEPLOYED(service_that_is_pinned_to_the_primary_is_not_protected),
        DEPLOYED(volume_without_free_inodes_is_nearly_full),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
