/* SPDX-License-Identifier: Apache-2.0
 * test_replicator_divergence.c - copies from before a promotion, and those that have diverged since. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "proto/pb.h"
#include "tests/unit/manager/storage/replication/fixture.h"

/* The model knows only one history, so a test says which copy the tasks may use. */
static void accept_data_of(int node)
{
    drbd_accept_loss(&w.volumes[0].drbd, node);
}

static struct drbd_kernel paused[DRBD_NODES];

/* Like a VM that is paused, the node is silent and writes nothing, but its copy stays mounted. After a
 * restart it could not confirm a restored record while other nodes are off. */
static void pause_node(int node)
{
    paused[node] = w.volumes[0].drbd.kernel[node];
    world_power(&w, node, false);
}

static void resume_node(int node, unsigned seconds)
{
    w.volumes[0].drbd.kernel[node] = paused[node];
    power(node, true, seconds);
}

/* n1 is promoted and takes writes, and is paused. Then the record from before is restored, and n0
 * takes writes. n2 stays off. Return: that record, for pb_free(). */
static Swarm__V1__ReplicatedVolume *restore_from_before_a_promotion(uint64_t db)
{
    Swarm__V1__ReplicatedVolume *backup;

    world_power(&w, 2, false);
    power(1, false, 3);
    assert_volume("data", "single n0 n1");
    backup = pb_clone(record("data"));
    pause_node(0);
    power(1, true, 6);
    assert_int_equal(request(REPLICATOR_PROMOTE, "data", 1, 0), 0);
    accept_data_of(1);
    world_run(&w, 10);
    assert_int_equal(runs_on(db), 1);
    pause_node(1);
    world_restore(&w, "data", backup);
    accept_data_of(0);
    resume_node(0, 15);
    assert_int_equal(runs_on(db), 0);
    return backup;
}

static void assert_copy_is_kept(int node, unsigned seconds)
{
    const struct drbd_files before = w.volumes[0].drbd.files[node];

    power(node, true, seconds);
    assert_true(has_files(node));
    assert_int_equal(w.volumes[0].drbd.files[node].paired, before.paired);
    assert_int_equal(w.volumes[0].drbd.files[node].accepted.epoch, before.accepted.epoch);
    assert_false(w.volumes[0].drbd.kernel[node].up);
}

static void promoted_copy_is_kept_after_a_restore_until_the_primary_is_chosen(void **state)
{
    uint64_t db = deploy_db();
    uint64_t index;

    (void)state;
    pb_free(restore_from_before_a_promotion(db));
    assert_copy_is_kept(1, 30);
    assert_contains(record("data")->degraded, "n1 has a diverged copy");
    world_power(&w, 2, true);
    assert_copy_is_kept(1, 700);
    assert_volume("data", "protected n0 n2");
    assert_int_equal(request(REPLICATOR_MOVE, "data", 1, 0), SW_E_PRECONDITION);
    assert_int_equal(request(REPLICATOR_PROMOTE, "data", 2, 0), SW_E_CONFLICT);
    index = w.m.index;
    world_new_leader(&w);
    world_run(&w, 30);
    assert_int_equal(w.m.index, index);
    assert_string_equal(problem_kinds(), "conflict");

    assert_int_equal(request(REPLICATOR_PROMOTE, "data", 0, 0), 0);
    world_run(&w, 30);
    assert_volume("data", "protected n0 n2");
    assert_int_equal(runs_on(db), 0);
    assert_false(has_files(1));
    assert_string_equal(problem_kinds(), "");
}

static void diverged_copy_can_be_promoted_while_the_primary_works(void **state)
{
    uint64_t db = deploy_db();

    (void)state;
    pb_free(restore_from_before_a_promotion(db));
    assert_copy_is_kept(1, 10);
    assert_int_equal(request(REPLICATOR_PROMOTE, "data", 1, 0), 0);
    w.volumes[0].drbd.kernel[0].in_use = false;
    accept_data_of(1);
    world_run(&w, 30);
    assert_volume("data", "protected n1 n0");
    assert_int_equal(runs_on(db), 1);
    assert_string_equal(problem_kinds(), "");
}

static void second_restore_that_finds_the_promoted_copy_keeps_the_other(void **state)
{
    uint64_t db = deploy_db();
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ReplicatedVolume *backup = restore_from_before_a_promotion(db);

    (void)state;
    world_power(&w, 0, false);
    world_restore(&w, "data", backup);
    accept_data_of(1);
    resume_node(1, 15);
    assert_int_equal(runs_on(db), 1);
    assert_copy_is_kept(0, 30);
    assert_contains(record("data")->degraded, "n0 has a diverged copy");
}

/* n0 writes alone, also after n2 was cloned from it. It is off when n2 joins and becomes the primary. */
static uint64_t let_a_clone_take_over(void)
{
    const uint64_t db = deploy_db();

    world_power(&w, 2, false);
    power(1, false, 3);
    assert_volume("data", "single n0 n1");
    world_clone(&w, 0, 2);
    world_run(&w, 3);
    power(0, false, 3);
    world_take_over(&w, 0, 2);
    accept_data_of(2);
    power(2, true, 15);
    power(1, true, 30);
    assert_int_equal(runs_on(db), 2);
    return db;
}

static void original_keeps_the_copy_that_it_wrote_alone_until_the_clone_is_chosen(void **state)
{
    const uint64_t db = let_a_clone_take_over();

    (void)state;
    assert_copy_is_kept(0, 700);
    assert_int_equal(record("data")->diverged_node, w.nodes[0].key);
    assert_string_equal(problem_kinds(), "conflict");

    assert_int_equal(request(REPLICATOR_PROMOTE, "data", 2, 0), 0);
    world_run(&w, 30);
    assert_volume("data", "protected n2 n1");
    assert_int_equal(runs_on(db), 2);
    assert_false(has_files(0));
    assert_string_equal(problem_kinds(), "");
}

static void copy_of_the_original_is_kept_after_the_removal_of_the_clone(void **state)
{
    const uint64_t db = let_a_clone_take_over();

    (void)state;
    power(2, false, 30);
    model_node_remove(&w.m, w.nodes[2].key);
    assert_int_equal(runs_on(db), 1);
    assert_copy_is_kept(0, 700);
    assert_int_equal(record("data")->diverged_node, w.nodes[0].key);
}

static void copy_of_the_original_can_be_promoted(void **state)
{
    const uint64_t db = let_a_clone_take_over();

    (void)state;
    assert_copy_is_kept(0, 10);
    assert_int_equal(request(REPLICATOR_PROMOTE, "data", 0, 0), 0);
    w.volumes[0].drbd.kernel[2].in_use = false;
    accept_data_of(0);
    world_run(&w, 30);
    assert_int_equal(runs_on(db), 0);
    assert_int_equal(record("data")->config->state, REPLICA_STATE(PROTECTED));
    assert_string_equal(problem_kinds(), "");
}

static bool is_orphan(int node)
{
    const Swarm__V1__ReplicaReport *copy =
        replicator_copy(w.replicator, w.nodes[node].key, w.volumes[0].id);

    return copy != NULL && replicator_is_orphan(w.replicator, copy);
}

static void remove_volume_of(uint64_t service)
{
    model_delete(&w.m, service);
    world_run(&w, 10);
    assert_int_equal(request(REPLICATOR_REMOVE, "data", -1, 0), 0);
    world_run(&w, 10);
}

static void assert_orphan_is_deleted_only_by_its_id(int node)
{
    assert_true(has_files(node) && is_orphan(node));
    assert_int_equal(request(REPLICATOR_REMOVE, w.volumes[0].id, -1, 0), 0);
    world_run(&w, 10);
    assert_false(has_files(node));
}

static void removal_of_the_volume_keeps_a_diverged_copy_that_was_away(void **state)
{
    uint64_t db = deploy_db();

    (void)state;
    pb_free(restore_from_before_a_promotion(db));
    remove_volume_of(db);
    assert_false(has_files(0));
    assert_copy_is_kept(1, 30);
    assert_null(record("data"));
    assert_int_equal(request(REPLICATOR_CREATE, "data", -1, 0), 0);
    world_run(&w, 10);
    assert_string_not_equal(record("data")->id, w.volumes[0].id);
    assert_orphan_is_deleted_only_by_its_id(1);
}

static void diverged_copy_is_an_orphan_while_the_removal_waits_for_another_node(void **state)
{
    uint64_t db = deploy_db();

    (void)state;
    pb_free(restore_from_before_a_promotion(db));
    assert_copy_is_kept(1, 10);
    world_power(&w, 0, false);
    remove_volume_of(db);
    assert_orphan_is_deleted_only_by_its_id(1);
    power(0, true, 10);
    assert_false(has_files(0));
    assert_int_equal(replicated_volumes_count(w.m.view), 0);
}

static void conversion_to_a_local_volume_keeps_a_diverged_copy(void **state)
{
    uint64_t db = deploy_db();

    (void)state;
    pb_free(restore_from_before_a_promotion(db));
    assert_copy_is_kept(1, 10);
    assert_int_equal(request(REPLICATOR_TO_LOCAL, "data", -1, 0), 0);
    set_replicated(db, false);
    world_run(&w, 5);
    world_list_local(&w, 0, "data");
    world_run(&w, 10);
    assert_null(record("data"));
    assert_false(has_files(0));
    assert_orphan_is_deleted_only_by_its_id(1);
}

static uint32_t created_epoch(int node)
{
    return w.volumes[0].drbd.files[node].created;
}

/* Promotes the diverged copy on @node while a task runs on n0. */
static void promote_diverged(int node)
{
    assert_int_equal(request(REPLICATOR_PROMOTE, "data", node, 0), 0);
    w.volumes[0].drbd.kernel[0].in_use = false;
    accept_data_of(node);
}

/* The model of DRBD has no bitmaps, so these tests check that the images are new. */
static void standby_is_recreated_once_the_promoted_copy_is_mounted(void **state)
{
    uint64_t db = deploy_db();
    const uint32_t created = created_epoch(0);

    (void)state;
    pb_free(restore_from_before_a_promotion(db));
    assert_copy_is_kept(1, 10);
    w.volumes[0].cannot_attach[1] = true;
    promote_diverged(1);
    world_run(&w, 30);
    assert_volume("data", "single n1 n0");
    assert_int_equal(created_epoch(0), created);

    w.volumes[0].cannot_attach[1] = false;
    world_run(&w, 30);
    assert_volume("data", "protected n1 n0");
    assert_true(created_epoch(0) > created);
}

static void superseded_copy_is_kept_while_the_promoted_node_is_down(void **state)
{
    uint64_t db = deploy_db();
    const uint32_t created = created_epoch(0);

    (void)state;
    pb_free(restore_from_before_a_promotion(db));
    assert_copy_is_kept(1, 10);
    world_power(&w, 0, false);
    promote_diverged(1);
    world_run(&w, 10);
    assert_int_equal(runs_on(db), 1);
    world_power(&w, 1, false);
    power(0, true, 30);
    assert_int_equal(created_epoch(0), created);
}

static void superseded_copy_is_recreated_when_it_becomes_the_standby_later(void **state)
{
    uint64_t db = deploy_db();
    uint32_t created;

    (void)state;
    pb_free(restore_from_before_a_promotion(db));
    world_power(&w, 2, true);
    assert_copy_is_kept(1, 700);
    assert_volume("data", "protected n0 n2");
    created = created_epoch(2);
    world_power(&w, 2, false);
    promote_diverged(1);
    world_run(&w, 30);
    assert_volume("data", "protected n1 n0");

    power(0, false, 10);
    power(2, true, 610);
    assert_volume("data", "protected n1 n2");
    assert_true(created_epoch(2) > created);
}

/* The primary's only bitmap then describes the node that was to replace it. */
static void replaced_standby_gets_a_whole_copy_when_it_is_chosen_again(void **state)
{
    uint32_t created;

    (void)state;
    (void)deploy_db();
    created = created_epoch(1);
    power(1, false, 10);
    assert_int_equal(request(REPLICATOR_MOVE, "data", 2, 0), 0);
    for (int i = 0; i < 100 && record("data")->config->state != REPLICA_STATE(SYNCING); i++)
        world_tick(&w);
    assert_volume("data", "syncing n0 n2");
    world_power(&w, 2, false);
    power(1, true, 700);
    assert_volume("data", "protected n0 n1");
    assert_true(created_epoch(1) > created);
}

static void failover_after_a_promotion_reuses_the_images(void **state)
{
    uint64_t db = deploy_db();
    uint32_t created[2];

    (void)state;
    pb_free(restore_from_before_a_promotion(db));
    assert_copy_is_kept(1, 10);
    promote_diverged(1);
    world_run(&w, 30);
    created[0] = created_epoch(0);
    created[1] = created_epoch(1);
    world_isolate(&w, 1, true);
    world_run(&w, 10);
    world_isolate(&w, 1, false);
    world_run(&w, 30);
    assert_volume("data", "protected n0 n1");
    world_isolate(&w, 0, true);
    world_run(&w, 10);
    world_isolate(&w, 0, false);
    world_run(&w, 30);
    assert_volume("data", "protected n1 n0");
    assert_int_equal(created_epoch(0), created[0]);
    assert_int_equal(created_epoch(1), created[1]);
}

/* n1 is promoted while n0 is paused, and becomes protected with n2.
 * Return: the record from before, for pb_free(). */
static Swarm__V1__ReplicatedVolume *promote_and_protect(void)
{
    Swarm__V1__ReplicatedVolume *backup;

    power(1, false, 3);
    backup = pb_clone(record("data"));
    pause_node(0);
    power(1, true, 6);
    assert_int_equal(request(REPLICATOR_PROMOTE, "data", 1, 0), 0);
    accept_data_of(1);
    world_run(&w, 620);
    assert_volume("data", "protected n1 n2");
    return backup;
}

/* Restores @backup while only n0 is on. Then n1 and n2 return with diverged copies. */
static void restore_on_the_former_primary(uint64_t db, const Swarm__V1__ReplicatedVolume *backup)
{
    world_power(&w, 1, false);
    world_power(&w, 2, false);
    world_restore(&w, "data", backup);
    accept_data_of(0);
    resume_node(0, 15);
    assert_int_equal(runs_on(db), 0);
    world_power(&w, 1, true);
    power(2, true, 10);
}

static void assert_only_promotable_copy(int current, int stale)
{
    assert_int_equal(world_index(&w, record("data")->diverged_node), current);
    assert_int_equal(request(REPLICATOR_PROMOTE, "data", stale, 0), SW_E_CONFLICT);
    assert_contains(request_err.msg, current == 1 ? "n1/data" : "n2/data");
    promote_diverged(current);
}

static void diverged_standby_that_dropped_out_is_not_promoted(void **state)
{
    uint64_t db = deploy_db();
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *backup = promote_and_protect();

    (void)state;
    power(2, false, 10);
    restore_on_the_former_primary(db, backup);
    assert_only_promotable_copy(1, 2);
}

static void diverged_primary_that_was_replaced_in_a_failover_is_not_promoted(void **state)
{
    uint64_t db = deploy_db();
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *backup = promote_and_protect();

    (void)state;
    power(1, false, 10);
    assert_volume("data", "single n2 n1");
    restore_on_the_former_primary(db, backup);
    assert_only_promotable_copy(2, 1);
}

static void diverged_standby_in_a_resynchronization_is_not_promoted(void **state)
{
    uint64_t db = deploy_db();
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *backup = promote_and_protect();
    struct drbd_files *standby = &w.volumes[0].drbd.files[2];

    (void)state;
    power(2, false, 10);
    /* The standby has stored the next epoch before the primary. */
    standby->accepted = w.volumes[0].drbd.files[1].accepted;
    standby->accepted.epoch++;
    standby->accepted.state = REPLICA_STATE(SYNCING);
    standby->disk = REPLICA_DISK_INCONSISTENT;
    restore_on_the_former_primary(db, backup);
    assert_only_promotable_copy(1, 2);
}

static void stale_diverged_copy_is_not_promoted_after_an_election(void **state)
{
    uint64_t db = deploy_db();
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *backup = promote_and_protect();

    (void)state;
    power(2, false, 10);
    restore_on_the_former_primary(db, backup);
    world_power(&w, 1, false);
    world_new_leader(&w);
    world_run(&w, 10);
    assert_int_equal(request(REPLICATOR_PROMOTE, "data", 2, 0), SW_E_CONFLICT);

    /* Without a working primary, it may be the only copy that is left. */
    power(0, false, 10);
    promote_diverged(2);
}

static void conflict_names_the_diverged_primary_and_its_standby_can_be_promoted(void **state)
{
    uint64_t db = deploy_db();
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *backup = promote_and_protect();

    (void)state;
    assert_int_equal(request(REPLICATOR_MOVE, "data", 2, 0), 0);
    world_run(&w, 20);
    assert_volume("data", "protected n2 n1");
    restore_on_the_former_primary(db, backup);
    assert_int_equal(world_index(&w, record("data")->diverged_node), 2);
    promote_diverged(1);
    world_run(&w, 30);
    assert_volume("data", "protected n1 n0");
}

static void diverged_copy_that_was_resized_gets_a_standby_after_its_promotion(void **state)
{
    uint64_t db = deploy_db();
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *backup = promote_and_protect();

    (void)state;
    assert_int_equal(request(REPLICATOR_RESIZE, "data", -1, 20 * GIB), 0);
    world_run(&w, 5);
    w.volumes[0].file_system_bytes = 10 * GIB; /* that of n0 */
    restore_on_the_former_primary(db, backup);
    promote_diverged(1);
    w.volumes[0].file_system_bytes = 20 * GIB;
    world_run(&w, 30);
    assert_volume("data", "protected n1 n0");
    assert_int_equal(record("data")->size_bytes, 20 * GIB);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(promoted_copy_is_kept_after_a_restore_until_the_primary_is_chosen),
        TEST(diverged_copy_can_be_promoted_while_the_primary_works),
        TEST(second_restore_that_finds_the_promoted_copy_keeps_the_other),
        TEST(original_keeps_the_copy_that_it_wrote_alone_until_the_clone_is_chosen),
        TEST(copy_of_the_original_is_kept_after_the_removal_of_the_clone),
        TEST(copy_of_the_original_can_be_promoted),
        TEST(removal_of_the_volume_keeps_a_diverged_copy_that_was_away),
        TEST(diverged_copy_is_an_orphan_while_the_removal_waits_for_another_node),
        TEST(conversion_to_a_local_volume_keeps_a_diverged_copy),
        TEST(standby_is_recreated_once_the_promoted_copy_is_mounted),
        TEST(superseded_copy_is_kept_while_the_promoted_node_is_down),
        TEST(superseded_copy_is_recreated_when_it_becomes_the_standby_later),
        TEST(replaced_standby_gets_a_whole_copy_when_it_is_chosen_again),
        TEST(failover_after_a_promotion_reuses_the_images),
        TEST(diverged_standby_that_dropped_out_is_not_promoted),
        TEST(diverged_primary_that_was_replaced_in_a_failover_is_not_promoted),
        TEST(diverged_standby_in_a_resynchronization_is_not_promoted),
        TEST(stale_diverged_copy_is_not_promoted_after_an_election),
        TEST(conflict_names_the_diverged_primary_and_its_standby_can_be_promoted),
        TEST(diverged_copy_that_was_resized_gets_a_standby_after_its_promotion),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
