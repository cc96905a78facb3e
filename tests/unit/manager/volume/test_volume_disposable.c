/* SPDX-License-Identifier: Apache-2.0
 * Volumes that a task does not wait for, and the order of a scale-down. */
#include "manager/volume/moving_volume.h"
#include "tests/unit/manager/volume/fixture.h"

#define LABEL "swarm.mount./cache"

static Swarm__V1__Service *caching(const char *name, const char *volume, const char *use)
{
    Swarm__V1__Service *s = mounting(build_service(name, 1), volume);

    pb_set_string(&s->spec->task->container->mounts[0]->target, "/cache");
    build_label(s, LABEL, use);
    return s;
}

static uint64_t start(Swarm__V1__Service *s)
{
    uint64_t key = model_create(&m, VIEW_SERVICE, s);

    run();
    return key;
}

static void declare(uint64_t service, const char *use)
{
    Swarm__V1__Service *s = model_edit(&m, service);

    build_label(s, LABEL, use);
    model_update(&m, s);
    run();
}

static void report_content(uint64_t node, Swarm__V1__MountContent content)
{
    struct txn *x = model_begin(&m);

    describe(x, node)->volumes[0]->content = content;
    model_commit(&m, x);
}

static void disposable_volume_is_not_awaited_but_the_others_are(void **state)
{
    uint64_t db = create(caching("db", "cache", NULL), "wait");

    (void)state;
    set_state(n[0], NODE_STATE(DOWN));
    assert_non_null(strstr(task(db, 1)->status->err, "waiting for volume cache"));
    declare(db, "disposable");
    assert_non_null(strstr(task(db, 1)->status->err, "waiting for volume data"));
    report(n[1], "data", IDENTITY(.id = 7));
    assert_string_equal(use(n[1], NULL), "");
    assert_int_equal(task(db, 1)->node, n[1]);
    assert_int_equal(task(db, 1)->volume->n_claims, 1);
    assert_int_equal(volume_copy_on(volume_record(m.view, "cache"), n[0])->n_departed, 0);
}

static void removing_the_label_binds_the_volume_where_the_task_runs(void **state)
{
    uint64_t web = start(caching("web", "data", NULL));
    uint64_t key;

    (void)state;
    declare(web, "disposable");
    set_state(n[0], NODE_STATE(DOWN));
    pass(30);
    key = model_in_slot(&m, web, 1);
    assert_int_not_equal(task(web, 1)->node, 0);
    set_state(n[0], NODE_STATE(READY));
    declare(web, NULL);
    assert_int_equal(model_in_slot(&m, web, 1), key);
    assert_string_equal(state_on(task(web, 1)->node), "current");
    assert_string_equal(state_on(n[0]), "unused");
}

/* Another service may need the volume, and the source must not delete it under a running task. */
static void move_applies_to_a_task_that_calls_the_volume_disposable(void **state)
{
    uint64_t web = start(caching("web", "data", "disposable"));

    (void)state;
    assert_null(volume_record(m.view, "data"));
    start_move(n[0], n[1]);
    assert_non_null(moving_volume_of_task(m.view, view_task(m.view, model_in_slot(&m, web, 1))));
}

static void reader_does_not_wait_for_an_empty_volume(void **state)
{
    uint64_t web = start(reader());

    (void)state;
    pass(3600);
    for (int outage = 0; outage < 2; outage++) {
        uint64_t node = task(web, 1)->node;

        report_content(node, SWARM__V1__MOUNT_CONTENT__MOUNT_EMPTY);
        set_state(node, NODE_STATE(DOWN));
        pass(30);
        assert_int_equal(status_state(task(web, 1)), TASK_STATE(RUNNING));
        assert_int_not_equal(task(web, 1)->node, node);
        assert_string_not_equal(state_on(node), "diverged");
    }
}

static void reader_waits_for_files_that_a_user_has_put_there(void **state)
{
    uint64_t web = start(reader());

    (void)state;
    report_content(n[0], SWARM__V1__MOUNT_CONTENT__MOUNT_HAS_DATA);
    set_state(n[0], NODE_STATE(DOWN));
    pass(30);
    assert_int_equal(task(web, 1)->node, 0);
}

static void scale_down_removes_the_highest_slot(void **state)
{
    Swarm__V1__Service *s = on_n2(mounting(build_service("db", 2), "d{{.Task.Slot}}"));
    uint64_t db = start(s);

    (void)state;
    constrain(db, NULL, false);
    pass(60);
    scale(db, 4);
    set_state(n[2], NODE_STATE(DOWN));
    scale(db, 2);
    assert_true(model_in_slot(&m, db, 1) != 0 && model_in_slot(&m, db, 2) != 0);
    assert_true(model_in_slot(&m, db, 3) == 0 && model_in_slot(&m, db, 4) == 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(disposable_volume_is_not_awaited_but_the_others_are),
        T(removing_the_label_binds_the_volume_where_the_task_runs),
        T(move_applies_to_a_task_that_calls_the_volume_disposable),
        T(reader_does_not_wait_for_an_empty_volume),
        T(reader_waits_for_files_that_a_user_has_put_there),
        T(scale_down_removes_the_highest_slot),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
