/* SPDX-License-Identifier: Apache-2.0
 * Copies that vanish or are removed. */
#include "tests/unit/manager/volume/fixture.h"

static void vanished_volume_is_waited_for_and_a_stray_one_is_not_used(void **state)
{
    uint64_t db = database(NULL);

    (void)state;
    scale(db, 0);
    vanish(n[0], false);
    report(n[0], "data", IDENTITY(.id = 7));
    scale(db, 1);
    assert_non_null(strstr(task(db, 1)->status->err, "it was on n0, which no longer has it"));
    vanish(n[0], true);
    report(n[0], "data", IDENTITY(.id = 101));
    run();
    assert_int_equal(task(db, 1)->node, n[0]);
}

static void removed_volume_is_forgotten(void **state)
{
    uint64_t db = database(NULL);

    (void)state;
    scale(db, 0);
    vanish(n[0], true);
    scale(db, 1);
    assert_false(task(db, 1)->volume->left);
    assert_int_equal(volume_record(m.view, "data")->n_copies, 1);
}

static void removed_volume_must_be_created_again_for_a_service_that_waits(void **state)
{
    uint64_t db = database("wait");

    (void)state;
    scale(db, 0);
    vanish(n[0], true);
    scale(db, 1);
    assert_int_equal(task(db, 1)->node, 0);
    report(n[0], "data", IDENTITY(.id = 7, .requested = true));
    run();
    assert_int_equal(task(db, 1)->volume->claims[0]->id, 7);
}

static void stray_volume_without_an_identity_is_not_used(void **state)
{
    uint64_t db = database("wait");

    (void)state;
    scale(db, 0);
    vanish(n[0], false);
    scale(db, 1);
    report(n[0], "data", NULL);
    run();
    assert_int_equal(task(db, 1)->node, 0);
}

static void missing_volume_is_still_awaited_when_the_service_is_created_again(void **state)
{
    uint64_t db = database("wait");

    (void)state;
    scale(db, 0);
    vanish(n[0], false);
    model_delete(&m, db);
    run();
    db = database("wait");
    assert_int_equal(task(db, 1)->node, 0);
}

static void last_use_is_known_after_the_node_was_removed(void **state)
{
    int64_t down_ns;

    (void)state;
    (void)database("wait");
    pass(3600);
    down_ns = m.now_ns;
    set_state(n[0], NODE_STATE(DOWN));
    model_node_remove(&m, n[0]);
    run();
    assert_int_equal(volume_record(m.view, "data")->copies[0]->used_ns, down_ns);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(vanished_volume_is_waited_for_and_a_stray_one_is_not_used),
        T(removed_volume_is_forgotten),
        T(removed_volume_must_be_created_again_for_a_service_that_waits),
        T(stray_volume_without_an_identity_is_not_used),
        T(missing_volume_is_still_awaited_when_the_service_is_created_again),
        T(last_use_is_known_after_the_node_was_removed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
