/* SPDX-License-Identifier: Apache-2.0
 * test_replicator_growth.c - volumes without a stated size. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "proto/pb.h"
#include "proto/replica_size.h"
#include "tests/unit/manager/storage/replication/fixture.h"

#define MIB REPLICA_MIB

static void set_disks(uint64_t bytes)
{
    for (int n = 0; n < DRBD_NODES; n++) {
        w.nodes[n].free_bytes = bytes;
        w.nodes[n].counts_images = true;
    }
}

static uint64_t free_on(int node)
{
    return replicator_reports(w.replicator, w.nodes[node].key)->free_bytes;
}

/* Writes 200 MiB/s into the first volume, and fails if it becomes full. */
static void write_until(uint64_t bytes)
{
    while (w.volumes[0].used_bytes < bytes) {
        w.volumes[0].used_bytes += 50 * MIB;
        assert_true(w.volumes[0].used_bytes < w.volumes[0].file_system_bytes);
        world_tick(&w);
    }
}

static void size_for_files_counts_blocks_or_inodes(void **state)
{
    (void)state;
    assert_int_equal(replica_size_for(0, 0), 64 * MIB);
    assert_int_equal(replica_size_for(4 * GIB, 10), 5 * GIB + 64 * MIB);
    assert_int_equal(replica_size_for(MIB, 131072), 1280 * MIB + 64 * MIB);
}

static void volume_that_names_the_driver_starts_with_the_default_size(void **state)
{
    (void)state;
    set_disks(35 * GIB);
    (void)deploy_db();
    assert_true(record("data")->grows);
    assert_int_equal(w.volumes[0].file_system_bytes, 10 * GIB);
}

static void six_small_volumes_leave_half_of_a_small_disk(void **state)
{
    Swarm__V1__Service *s = build_service("db", 1);
    uint64_t db;

    (void)state;
    set_disks(35 * GIB);
    for (char name[] = "v1"; name[1] <= '6'; name[1]++)
        pb_set_string(&add_mount(s, name, true)->volume_driver, "");
    db = deploy(s);
    assert_int_equal(runs_on(db), 0);
    for (int i = 0; i < 6; i++)
        assert_in_range(w.volumes[i].file_system_bytes, 2 * GIB, 4 * GIB);
    assert_in_range(free_on(0), 17 * GIB, 19 * GIB);
}

static void fast_writer_finds_room_until_a_disk_has_only_its_reserve(void **state)
{
    (void)state;
    set_disks(60 * GIB);
    w.nodes[1].free_bytes = w.nodes[2].free_bytes = 20 * GIB;
    (void)deploy_db();
    assert_in_range(w.volumes[0].file_system_bytes, 2 * GIB, 3 * GIB);
    write_until(18 * GIB);
    world_run(&w, 5);
    assert_volume("data", "protected n0 n1");
    assert_in_range(free_on(1), GIB, 2 * GIB);
    w.volumes[0].used_bytes = 19 * GIB - 10 * MIB;
    world_run(&w, 10);
    assert_int_equal(free_on(1), GIB);
    assert_string_equal(problem_kinds(), "full");
    assert_string_equal(record("data")->next_step,
                        "it cannot grow until you free disk space on n1");
    w.nodes[1].free_bytes = 60 * GIB;
    world_run(&w, 10);
    assert_string_equal(problem_kinds(), "");
    assert_string_equal(record("data")->growth_error, "");
}

static void volume_grows_for_inodes(void **state)
{
    (void)state;
    (void)deploy_db();
    w.volumes[0].inodes = 600000; /* of 1310720 */
    world_run(&w, 3);
    assert_int_equal(w.volumes[0].file_system_bytes, 10 * GIB);
    w.volumes[0].inodes = 700000;
    world_run(&w, 3);
    assert_in_range(w.volumes[0].file_system_bytes, 18 * GIB, 19 * GIB);
}

static void stated_size_is_a_limit_but_a_resize_is_none(void **state)
{
    (void)state;
    (void)deploy_db();
    assert_int_equal(request(REPLICATOR_RESIZE, "data", -1, 12 * GIB), 0);
    assert_int_equal(request(REPLICATOR_CREATE, "fixed", -1, GIB), 0);
    world_run(&w, 5);
    w.volumes[1].used_bytes = GIB - MIB;
    write_until(13 * GIB);
    assert_int_equal(record("fixed")->size_bytes, GIB);
    assert_contains(record("fixed")->next_step, "swarm volume resize fixed");
}

static void resynchronization_waits_for_a_volume_that_would_become_full(void **state)
{
    (void)state;
    (void)deploy_db();
    power(1, false, 5);
    w.nodes[0].stuck = REPLICA_SEAL;
    power(1, true, 5);
    assert_volume("data", "syncing n0 n1");
    write_until(6 * GIB);
    assert_int_equal(record("data")->size_bytes, 10 * GIB);
    write_until(30 * GIB);
    w.nodes[0].stuck = REPLICA_WAIT;
    world_run(&w, 10);
    assert_volume("data", "protected n0 n1");
}

static void conversion_gets_the_size_that_the_node_measures(void **state)
{
    (void)state;
    set_disks(35 * GIB);
    world_list_local(&w, 2, "data");
    w.needed_bytes = 7 * GIB;
    assert_int_equal(request(REPLICATOR_FROM_LOCAL, "data", -1, 0), 0);
    world_run(&w, 5);
    assert_volume("data", "protected n2 n0");
    assert_int_equal(w.volumes[0].file_system_bytes, 7 * GIB);
}

static void import_gets_room_beside_the_files_or_in_their_place_or_none(void **state)
{
    (void)state;
    set_disks(35 * GIB);
    (void)deploy_db();
    w.volumes[0].used_bytes = 4 * GIB;
    w.needed_bytes = 50 * GIB;
    world_run(&w, 3);
    assert_int_equal(w.volumes[0].file_system_bytes, 10 * GIB);
    w.needed_bytes = 12 * GIB;
    world_run(&w, 3);
    assert_int_equal(w.volumes[0].file_system_bytes, 16 * GIB);
    w.needed_bytes = 32 * GIB;
    world_run(&w, 3);
    assert_int_equal(w.volumes[0].file_system_bytes, 32 * GIB);
}

static void volume_still_grows_after_it_is_adopted_or_rebuilt(void **state)
{
    struct txn *x;

    (void)state;
    (void)deploy_db();
    world_restore(&w, "data", NULL);
    world_run(&w, 10);
    assert_volume("data", "protected n0 n1");
    write_until(11 * GIB);
    x = model_begin(&w.m);
    replicated_volumes_reset(w.m.view, x);
    model_commit(&w.m, x);
    assert_true(record("data")->grows);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(size_for_files_counts_blocks_or_inodes),
        TEST(volume_that_names_the_driver_starts_with_the_default_size),
        TEST(six_small_volumes_leave_half_of_a_small_disk),
        TEST(fast_writer_finds_room_until_a_disk_has_only_its_reserve),
        TEST(volume_grows_for_inodes),
        TEST(stated_size_is_a_limit_but_a_resize_is_none),
        TEST(resynchronization_waits_for_a_volume_that_would_become_full),
        TEST(conversion_gets_the_size_that_the_node_measures),
        TEST(import_gets_room_beside_the_files_or_in_their_place_or_none),
        TEST(volume_still_grows_after_it_is_adopted_or_rebuilt),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
