/* SPDX-License-Identifier: Apache-2.0
 * test_replicator_resize.c - volumes that grow, also while one copy is away. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "tests/unit/manager/storage/replication/fixture.h"

static void file_system_grows_after_both_images(void **state)
{
    (void)state;
    assert_int_equal(request(REPLICATOR_CREATE, "data", -1, 10 * GIB), 0);
    (void)deploy_db();
    w.used_percent = 90;
    world_run(&w, 3);
    assert_int_not_equal(record("data")->nearly_full_ns, 0);
    assert_int_equal(request(REPLICATOR_RESIZE, "data", -1, GIB), SW_E_INVALID);
    assert_int_equal(request(REPLICATOR_RESIZE, "data", -1, 200 * GIB), SW_E_PRECONDITION);
    w.nodes[1].disk_full = true;
    assert_int_equal(request(REPLICATOR_RESIZE, "data", -1, 20 * GIB), 0);
    world_run(&w, 5);
    assert_int_equal(w.volumes[0].file_system_bytes, 10 * GIB);
    w.nodes[1].disk_full = false;
    world_run(&w, 5);
    assert_int_equal(w.volumes[0].file_system_bytes, 20 * GIB);
}

static void resize_alone(void)
{
    assert_volume("data", "single n0 n1");
    assert_int_equal(request(REPLICATOR_RESIZE, "data", -1, 20 * GIB), 0);
    world_run(&w, 2);
    assert_int_equal(w.volumes[0].file_system_bytes, 20 * GIB);
}

static void single_volume_grows_and_its_standby_follows_before_it_connects(void **state)
{
    (void)state;
    (void)deploy_db();
    w.nodes[1].free_bytes = GIB;
    world_run(&w, 1);
    assert_int_equal(request(REPLICATOR_RESIZE, "data", -1, 20 * GIB), SW_E_PRECONDITION);
    power(1, false, 5);
    resize_alone();
    power(1, true, 8);
    assert_volume("data", "protected n0 n1");
}

/* The standby is attached and has reported READY, but the leader takes it to be down. */
static void standby_that_was_ready_before_a_resize_is_not_paired_until_it_has_grown(void **state)
{
    (void)state;
    (void)deploy_db();
    model_node_state(&w.m, w.nodes[1].key, NODE_STATE(DOWN));
    drbd_break_link(&w.volumes[0].drbd, 1);
    world_run(&w, 5);
    world_isolate(&w, 1, true);
    resize_alone();
    model_node_state(&w.m, w.nodes[1].key, NODE_STATE(READY));
    world_run(&w, 5);
    assert_volume("data", "single n0 n1");
    world_isolate(&w, 1, false);
    world_run(&w, 5);
    assert_volume("data", "protected n0 n1");
}

static void standby_without_space_for_a_missed_resize_is_replaced(void **state)
{
    (void)state;
    (void)deploy_db();
    power(1, false, 5);
    resize_alone();
    w.nodes[1].disk_full = true;
    power(1, true, 610);
    assert_volume("data", "protected n0 n2");
}

static void copy_that_missed_a_resize_is_promoted_on_a_full_disk(void **state)
{
    uint64_t db = deploy_db();

    (void)state;
    power(1, false, 5);
    resize_alone();
    power(0, false, 3);
    w.nodes[1].disk_full = true;
    power(1, true, 3);
    assert_int_equal(request(REPLICATOR_PROMOTE, "data", 1, 0), 0);
    drbd_accept_loss(&w.volumes[0].drbd, 1);
    w.volumes[0].file_system_bytes = 10 * GIB;
    world_run(&w, 5);
    assert_int_equal(runs_on(db), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(file_system_grows_after_both_images),
        TEST(single_volume_grows_and_its_standby_follows_before_it_connects),
        TEST(standby_that_was_ready_before_a_resize_is_not_paired_until_it_has_grown),
        TEST(standby_without_space_for_a_missed_resize_is_replaced),
        TEST(copy_that_missed_a_resize_is_promoted_on_a_full_disk),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
