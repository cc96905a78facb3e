/* SPDX-License-Identifier: Apache-2.0
 * test_replicator_restore.c - restores of the cluster state and of lost volumes. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "manager/backup/volume_restore/restore.h"
#include "manager/view/resource/holds.h"
#include "manager/volume/record.h"
#include "proto/pb.h"
#include "tests/unit/manager/storage/replication/fixture.h"
#include "tests/unit/manager/volume/defaults.h"

static struct sw_err err;

static void restored_record_waits_for_the_node_that_took_over(void **state)
{
    uint64_t db = deploy_db();
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *backup = pb_clone(record("data"));

    (void)state;
    world_isolate(&w, 0, true);
    world_run(&w, 5);
    world_power(&w, 1, false);
    world_restore(&w, "data", backup);
    world_isolate(&w, 0, false);
    world_run(&w, 60);
    assert_volume("data", "verifying n0 n1");
    assert_true(w.volumes[0].drbd.kernel[0].suspended);
    power(1, true, 15);
    assert_volume("data", "protected n1 n0");
    assert_int_equal(runs_on(db), 1);
}

/* The record and the disk of n0 go back to SINGLE on n0. n1 has taken over since, and is cut off. */
static uint64_t restore_and_set_back_the_former_primary(void)
{
    uint64_t db = deploy_db();
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *backup = nullptr;

    power(1, false, 3);
    assert_volume("data", "single n0 n1");
    backup = pb_clone(record("data"));
    drbd_snapshot(&w.volumes[0].drbd, 0);
    power(1, true, 30);
    power(0, false, 15);
    assert_int_equal(runs_on(db), 1);
    drbd_set_back(&w.volumes[0].drbd, 0);
    world_isolate(&w, 1, true);
    world_restore(&w, "data", backup);
    power(0, true, 60);
    assert_volume("data", "verifying n0 n1");
    return db;
}

static void restarted_primary_does_not_confirm_a_restored_record_alone(void **)
{
    uint64_t db = restore_and_set_back_the_former_primary();

    assert_contains(record("data")->unavailable, "n1 may have a copy, and has not reported");
    world_isolate(&w, 1, false);
    world_run(&w, 60);
    assert_volume("data", "protected n1 n0");
    assert_int_equal(runs_on(db), 1);
}

static void removal_of_the_silent_node_ends_the_wait_of_a_restarted_primary(void **)
{
    uint64_t db = deploy_db();
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *backup = pb_clone(record("data"));

    for (int n = 0; n < DRBD_NODES; n++)
        world_power(&w, n, false);
    world_restore(&w, "data", backup);
    world_power(&w, 0, true);
    power(1, true, 60);
    assert_volume("data", "verifying n0 n1");
    assert_string_equal(record("data")->next_step,
                        "start n2; if it is gone for good, run \"swarm node rm n2\"");
    model_delete(&w.m, w.nodes[2].key);
    world_run(&w, 60);
    assert_volume("data", "protected n0 n1");
    assert_int_equal(runs_on(db), 0);
}

static void pair_that_has_kept_running_does_not_wait_for_other_nodes(void **)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *backup = nullptr;

    (void)deploy_db();
    backup = pb_clone(record("data"));
    world_power(&w, 2, false);
    world_restore(&w, "data", backup);
    world_run(&w, 5);
    assert_volume("data", "protected n0 n1");
}

/* The second restore needs only the primary's report, which shows nothing of the first one. */
static void standby_gets_no_epoch_that_the_next_restore_would_miss(void **state)
{
    uint64_t db = deploy_db();
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *backup = NULL;

    (void)state;
    world_power(&w, 2, false);
    power(1, false, 3);
    backup = pb_clone(record("data"));
    world_fail_disk(&w, 0);
    world_power(&w, 1, true);
    for (int i = 0; i < 2; i++) {
        world_restore(&w, "data", backup);
        world_run(&w, 3);
        assert_volume("data", "single n0 n1");
    }
    world_power(&w, 1, false);
    world_restore(&w, "data", backup);
    world_repair(&w, 0);
    world_run(&w, 3);
    power(1, true, 15);
    assert_volume("data", "protected n0 n1");
    assert_int_equal(runs_on(db), 0);
}

static void restored_move_of_one_volume_causes_no_writes_for_another(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *backup = NULL;
    uint64_t index;

    (void)state;
    (void)deploy_db_whose_second_volume_loses_its_standby();
    world_run(&w, 5);
    assert_volume("logs", "single n0 n1");
    backup = pb_clone(record("data"));
    backup->move_to = w.nodes[0].key;
    world_power(&w, 1, false);
    world_restore(&w, "data", backup);
    model_node_availability(&w.m, w.nodes[0].key, DRAIN);
    world_run(&w, 20);
    assert_volume("data", "verifying n0 n1");
    index = w.m.index;
    world_run(&w, 20);
    assert_int_equal(w.m.index, index);
}

static void volume_that_the_backup_lacks_is_adopted(void **state)
{
    uint64_t db = deploy_db();

    (void)state;
    world_power(&w, 0, false);
    world_power(&w, 1, false);
    world_restore(&w, "data", NULL);
    world_run(&w, 60);
    assert_contains(task(db)->status->err, "n0 may have a copy");
    world_power(&w, 0, true);
    power(1, true, 20);
    assert_int_equal(runs_on(db), 0);
    assert_int_equal(w.n_volumes, 1);
}

/* Converts the local volume of a service on n2, and restores the store from before that.
 * @is_listed: n2 then has a local volume of that name again. */
static uint64_t restore_from_before_a_conversion(bool is_listed)
{
    Swarm__V1__Service *s = build_service("db", 1);
    Swarm__V1__Service *restored;
    Swarm__V1__Volume *local;
    uint64_t db;

    (void)add_mount(s, "data", false);
    restored = pb_clone(s);
    world_list_local(&w, 2, "data");
    db = deploy(s);
    local = pb_clone(volume_record(w.m.view, "data"));
    assert_int_equal(request(REPLICATOR_FROM_LOCAL, "data", -1, 0), 0);
    set_replicated(db, true);
    world_run(&w, 5);
    world_list_local(&w, 2, NULL);
    world_run(&w, 5);
    assert_volume("data", "protected n2 n0");
    model_delete(&w.m, db);
    world_run(&w, 5);
    world_restore(&w, "data", NULL);
    if (is_listed)
        world_list_local(&w, 2, "data");
    pb_free(sw_steal(local->meta));
    (void)model_create(&w.m, VIEW_VOLUME, local);
    return model_create(&w.m, VIEW_SERVICE, restored);
}

static void mount_without_the_driver_waits_for_a_volume_that_the_backup_lacks(void **state)
{
    Swarm__V1__Service *s = build_service("db", 1);
    uint64_t db = deploy_db();

    (void)state;
    model_delete(&w.m, db);
    world_run(&w, 5);
    world_restore(&w, "data", NULL);
    (void)add_mount(s, "data", false);
    db = deploy(s);
    world_run(&w, 120);
    assert_int_equal(runs_on(db), -1);
    assert_contains(task(db)->status->err, "the task mounts it as a local volume");
    set_replicated(db, true);
    world_run(&w, 15);
    assert_int_equal(runs_on(db), 0);
    assert_int_equal(w.n_volumes, 1);
}

static void task_waits_if_the_backup_is_from_before_the_conversion(void **state)
{
    uint64_t db = restore_from_before_a_conversion(false);

    (void)state;
    world_run(&w, 1500);
    assert_int_equal(runs_on(db), -1);
    assert_contains(task(db)->status->err, "the task mounts it as a local volume");
    assert_int_equal(request(REPLICATOR_FROM_LOCAL, "data", -1, 0), 0);
    set_replicated(db, true);
    world_run(&w, 15);
    assert_int_equal(runs_on(db), 2);
    assert_volume("data", "protected n2 n0");
    assert_int_equal(w.n_volumes, 1);
}

static void orphan_does_not_replace_a_local_volume_that_exists(void **state)
{
    uint64_t db = restore_from_before_a_conversion(true);

    (void)state;
    world_run(&w, 60);
    assert_null(record("data"));
    assert_int_equal(runs_on(db), 2);
}

static void rebuilt_cluster_converts_the_restored_local_volume(void **state)
{
    uint64_t db = deploy_db();
    struct txn *x = model_begin(&w.m);

    (void)state;
    replicated_volumes_reset(w.m.view, x);
    model_commit(&w.m, x);
    memset(&w.volumes[0].drbd, 0, sizeof(struct drbd));
    world_new_leader(&w);
    world_run(&w, 30);
    assert_contains(task(db)->status->err, "the local volume data, which no node has");
    world_list_local(&w, 2, "data");
    world_run(&w, 10);
    assert_int_equal(runs_on(db), 2);
}

static void rebuilt_cluster_prefers_the_backup_to_copies_on_reused_machines(void **state)
{
    Swarm__V1__Holds holds = SWARM__V1__HOLDS__INIT;
    uint64_t db = deploy_db();
    struct txn *x = model_begin(&w.m);

    (void)state;
    holds.held = SW_BIT(HOLD_TASKS);
    resource_put(x, w.m.view, RESOURCE_HOLD, "", &holds);
    replicated_volumes_reset(w.m.view, x);
    model_commit(&w.m, x);
    world_new_leader(&w);
    world_run(&w, 30);
    world_list_local(&w, 2, "data");
    x = model_begin(&w.m);
    resource_delete(x, resource_find(w.m.view, RESOURCE_HOLD, ""));
    model_commit(&w.m, x);
    world_run(&w, 15);
    assert_string_not_equal(record("data")->id, w.volumes[0].id);
    assert_int_equal(runs_on(db), 2);
    assert_true(has_files(0));

    world_list_local(&w, 2, NULL);
    model_delete(&w.m, db);
    world_run(&w, 5);
    assert_int_equal(request(REPLICATOR_REMOVE, "data", -1, 0), 0);
    (void)deploy(service_with("db", "data"));
    assert_string_not_equal(record("data")->id, w.volumes[0].id);
    assert_true(has_files(0));
}

#define DIGEST "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

/* Takes the volume's nodes down, and restores it from a backup up to the last stage. */
static Swarm__V1__VolumeRestore *restore_after_losing_both_nodes(void)
{
    Swarm__V1__VolumeRestore *r = pb_new(&swarm__v1__volume_restore__descriptor);
    json_auto_t *manifest = json_pack("{s:[{s:s,s:s,s:s,s:s,s:s,s:i}]}", "Volumes", "Name", "data",
                                      "Driver", "replicated", "Snapshot", DIGEST, "SHA256", DIGEST,
                                      "File", "/data.tar", "Size", 1);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Manifest *decoded = NULL;

    assert_int_equal(codec_decode(&manifest_codec, manifest, &decoded, &err), 0);
    world_power(&w, 0, false);
    power(1, false, 5);
    pb_add(&r->n_references, &r->references, sw_strdup("data"));
    assert_int_equal(volume_restore_plan(w.m.view, decoded, NULL, r, &err), 0);
    assert_string_equal(r->hostname, "n2");
    world_list_local(&w, 2, "data");
    return r;
}

static int activate(Swarm__V1__VolumeRestore *r)
{
    struct txn *x = model_begin(&w.m);
    int result = volume_restore_activate(w.m.view, r, w.m.now_ns, x, &err);

    model_commit(&w.m, x);
    return result;
}

static void lost_volume_is_restored_on_another_node_and_its_copies_are_kept(void **state)
{
    uint64_t db = deploy_db();
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeRestore *r = restore_after_losing_both_nodes();

    (void)state;
    assert_int_equal(activate(r), 0);
    world_run(&w, 5);
    assert_int_equal(runs_on(db), 2);
    world_list_local(&w, 2, NULL);
    power(0, true, 10);
    assert_volume("data", "protected n2 n0");
    assert_true(record("data")->imported); /* so its backups are not taken for an empty successor */
    assert_true(has_files(0));
    assert_int_equal(request(REPLICATOR_REMOVE, w.volumes[0].id, -1, 0), 0);
    world_run(&w, 5);
    assert_false(has_files(0));
    assert_volume("data", "protected n2 n0");
}

static void restore_of_a_lost_volume_leaves_local_volumes_like_a_failover(void **state)
{
    uint64_t db = deploy_db_with_a_local_volume();
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeRestore *r = restore_after_losing_both_nodes();

    (void)state;
    allow_leaving_data(&w.m);
    assert_int_equal(activate(r), 0);
    world_run(&w, LOST_VOLUME_S);
    assert_int_equal(runs_on(db), 2);
}

static void copies_that_a_restore_replaced_are_not_adopted_after_a_removal(void **state)
{
    uint64_t db = deploy_db();
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeRestore *r = restore_after_losing_both_nodes();

    (void)state;
    assert_int_equal(activate(r), 0);
    world_run(&w, 5);
    world_list_local(&w, 2, NULL);
    model_delete(&w.m, db);
    world_run(&w, 5);
    assert_int_equal(request(REPLICATOR_REMOVE, "data", -1, 0), 0);
    world_new_leader(&w);
    world_power(&w, 0, true);
    power(1, true, 10);
    db = deploy(service_with("db", "data"));
    world_run(&w, 20);
    assert_string_not_equal(record("data")->id, w.volumes[0].id);
    assert_int_not_equal(runs_on(db), -1);
    assert_true(has_files(0) && has_files(1));
    assert_int_equal(request(REPLICATOR_REMOVE, w.volumes[0].id, -1, 0), 0);
    world_run(&w, 5);
    assert_false(has_files(0) || has_files(1));
    assert_int_equal(replicated_volumes_count(w.m.view), 1);
}

static void volume_that_returns_during_a_restore_is_not_replaced(void **state)
{
    uint64_t db = deploy_db();
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeRestore *r = restore_after_losing_both_nodes();

    (void)state;
    world_power(&w, 0, true);
    power(1, true, 15);
    assert_int_equal(activate(r), SW_E_CONFLICT);
    assert_int_equal(runs_on(db), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(restored_record_waits_for_the_node_that_took_over),
        TEST(restarted_primary_does_not_confirm_a_restored_record_alone),
        TEST(removal_of_the_silent_node_ends_the_wait_of_a_restarted_primary),
        TEST(pair_that_has_kept_running_does_not_wait_for_other_nodes),
        TEST(standby_gets_no_epoch_that_the_next_restore_would_miss),
        TEST(restored_move_of_one_volume_causes_no_writes_for_another),
        TEST(volume_that_the_backup_lacks_is_adopted),
        TEST(mount_without_the_driver_waits_for_a_volume_that_the_backup_lacks),
        TEST(task_waits_if_the_backup_is_from_before_the_conversion),
        TEST(orphan_does_not_replace_a_local_volume_that_exists),
        TEST(rebuilt_cluster_converts_the_restored_local_volume),
        TEST(rebuilt_cluster_prefers_the_backup_to_copies_on_reused_machines),
        TEST(lost_volume_is_restored_on_another_node_and_its_copies_are_kept),
        TEST(restore_of_a_lost_volume_leaves_local_volumes_like_a_failover),
        TEST(copies_that_a_restore_replaced_are_not_adopted_after_a_removal),
        TEST(volume_that_returns_during_a_restore_is_not_replaced),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
