/* SPDX-License-Identifier: Apache-2.0
 * What a restored store learns from the nodes. */
#include "tests/unit/manager/volume/fixture.h"

/* Return: a service that was on n0 at the time of the backup, and whose task has ended since. */
static uint64_t restored_database(void)
{
    uint64_t db = database("wait");
    struct txn *x = model_begin(&m);

    edit_cluster(x)->restored_ns = m.now_ns;
    model_commit(&m, x);
    model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(SHUTDOWN));
    run();
    assert_int_equal(task(db, 1)->node, 0);
    return db;
}

static void task_waits_for_a_manager_that_a_restore_has_removed(void **state)
{
    uint64_t db = database(NULL);
    struct txn *x = model_begin(&m);
    uint64_t again;

    (void)state;
    edit_cluster(x)->restored_ns = m.now_ns;
    model_commit(&m, x);
    model_node_remove(&m, n[0]);
    run();
    pass(300);
    assert_int_equal(task(db, 1)->node, 0);
    again = join("n0");
    report(again, "data", IDENTITY(.id = 101));
    run();
    assert_int_equal(task(db, 1)->node, again);
}

static void report_later_choice(uint64_t node)
{
    Swarm__V1__VolumeStamp stamp = SWARM__V1__VOLUME_STAMP__INIT;

    stamp.lineage = 101;
    stamp.epoch = view_cluster(m.view)->restored_ns / 1000000;
    report(node, "data", IDENTITY(.id = 7, .stamp = &stamp));
    pass(30);
}

static void restored_store_learns_of_a_move(void **state)
{
    uint64_t db = restored_database();

    (void)state;
    vanish(n[0], false);
    pass(60);
    report(n[2], "data", IDENTITY(.id = 101, .move = 5));
    run();
    assert_int_equal(task(db, 1)->node, n[2]);
}

static void restored_store_learns_of_a_choice(void **state)
{
    uint64_t db = restored_database();

    (void)state;
    report_later_choice(n[2]);
    assert_int_equal(task(db, 1)->node, n[2]);
    assert_string_equal(state_on(n[0]), "outdated");
}

static void failover_and_return_that_a_restore_has_lost_leave_a_diverged_copy(void **state)
{
    Swarm__V1__VolumeStamp stamp = SWARM__V1__VOLUME_STAMP__INIT;
    uint64_t db = restored_database();

    (void)state;
    stamp.lineage = 101;
    stamp.failover = true;
    stamp.epoch = volume_record(m.view, "data")->epoch + 2;
    vanish(n[0], false);
    report(n[0], "data", IDENTITY(.id = 101, .stamp = &stamp));
    stamp.epoch--;
    report(n[2], "data", IDENTITY(.id = 7, .stamp = &stamp));
    pass(30);
    assert_int_equal(task(db, 1)->node, n[0]);
    assert_string_equal(state_on(n[2]), "diverged");
    assert_string_equal(use(n[0], NULL), "");
    assert_string_equal(state_on(n[2]), "outdated");
}

static void choice_that_is_reported_too_late_after_a_restore_is_diverged(void **state)
{
    uint64_t db = restored_database();

    (void)state;
    pass(30);
    report_later_choice(n[2]);
    assert_int_equal(task(db, 1)->node, n[0]);
    assert_string_equal(state_on(n[2]), "diverged");
}

static void move_that_is_reported_long_after_a_restore_stops_no_task(void **state)
{
    uint64_t db = database("wait");
    struct txn *x = model_begin(&m);

    (void)state;
    edit_cluster(x)->restored_ns = m.now_ns;
    model_commit(&m, x);
    pass(3600);
    report(n[2], "data", IDENTITY(.id = 101, .move = 5));
    run();
    assert_int_equal(task(db, 1)->node, n[0]);
    assert_string_equal(state_on(n[2]), "diverged");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(task_waits_for_a_manager_that_a_restore_has_removed),
        T(restored_store_learns_of_a_move),
        T(restored_store_learns_of_a_choice),
        T(failover_and_return_that_a_restore_has_lost_leave_a_diverged_copy),
        T(choice_that_is_reported_too_late_after_a_restore_is_diverged),
        T(move_that_is_reported_long_after_a_restore_stops_no_task),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
