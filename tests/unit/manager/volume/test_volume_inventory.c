/* SPDX-License-Identifier: Apache-2.0
 * Copies that vanish or are removed. */
#include "tests/unit/manager/volume/defaults.h"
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
    allow_leaving_data(&m);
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

/* The copy is looked up twice, but the tasks of its node are read once. */
static void expect_last_use(uint64_t node, int64_t expected_ns)
{
    SW_CLEANUP(volume_use_index_fini) struct volume_use_index uses = { 0 };
    const Swarm__V1__Volume *record = volume_record(m.view, "data");
    const Swarm__V1__VolumeCopy *copy = volume_copy_on(record, node);
    size_t n_tasks = 0;

    assert_int_equal(volume_copy_last_used_ns(m.view, record, copy, m.now_ns), expected_ns);
    for (int i = 0; i < 2; i++)
        assert_int_equal(volume_use_index_last_ns(&uses, m.view, record, copy, m.now_ns),
                         expected_ns);
    sw_list_each(l, &view_node(m.view, node)->tasks) n_tasks++;
    assert_int_equal(uses.n_tasks, n_tasks);
}

static void last_use_is_the_end_of_the_last_task_that_mounts_the_volume(void **state)
{
    uint64_t db = create(on_n2(build_service("db", 1)), NULL);
    uint64_t agent;
    int64_t ended_ns;

    (void)state;
    (void)model_create(&m, VIEW_SERVICE, mounting(on_n2(build_service("other", 1)), "logs"));
    pass(60);
    expect_last_use(n[2], m.now_ns);
    ended_ns = m.now_ns;
    scale(db, 0);
    pass(60);
    expect_last_use(n[2], ended_ns);
    /* A global task has no claim. */
    agent = model_create(&m, VIEW_SERVICE, mounting(on_n2(build_global("agent")), "data"));
    pass(60);
    assert_int_equal(view_service(m.view, agent)->n_tasks, 1);
    expect_last_use(n[2], m.now_ns);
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
        T(last_use_is_the_end_of_the_last_task_that_mounts_the_volume),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
