/* SPDX-License-Identifier: Apache-2.0
 * A volume that was created with the option "bind", and that a mount only names, is a folder. */
#include "tests/unit/manager/volume/machines.h"

static void bind_on(int machine)
{
    machines[machine].has_bound = true;
    elapse(6);
}

static Swarm__V1__Service *naming(const char *name, const char *lost)
{
    Swarm__V1__Service *s = labeled(service(name, 1, NAMED), LOST, lost);

    pb_set_string(&s->spec->task->container->mounts[0]->source, BOUND);
    return s;
}

/* Only machine 1 has the volume, and the scheduler would prefer the others. */
static uint64_t deploy_written(const char *lost)
{
    uint64_t db;

    crowd(1);
    bind_on(1);
    db = deploy(naming("db", lost));
    assert_runs(db, 1, 1, "");
    task_writes(db, 1, "rows");
    elapse(6);
    return db;
}

static void task_waits_for_the_node_that_has_its_data(void **state)
{
    const uint64_t db = deploy_written(NULL);

    (void)state;
    bind_on(0);
    switch_off(1);
    model_new_leader(&m);
    elapse(3600);
    assert_waits(db, 1, REASON(DOWN), 1, "swarm volume use --empty NODE/" FOLDER);
    switch_on(1);
    assert_runs(db, 1, 1, "rows");
}

static void task_waits_after_the_only_node_with_the_volume_is_removed(void **state)
{
    const uint64_t db = deploy_written(NULL);

    (void)state;
    switch_off(1);
    remove_node(1);
    model_new_leader(&m);
    elapse(3600);
    assert_waits(db, 1, REASON(DOWN), 1, FOLDER);
    switch_on(1);
    assert_runs(db, 1, 1, "rows");
}

static void chosen_node_needs_the_volume(void **state)
{
    const uint64_t db = deploy_written(NULL);

    (void)state;
    switch_off(1);
    create_volume(2, FOLDER, "copy");
    assert_int_equal(use_copy(2, FOLDER, NULL, false), 0);
    assert_waits(db, 1, REASON(NODE_REFUSES), 2,
                 "swarm volume create -o type=none -o o=bind -o device=" FOLDER " " BOUND);
    bind_on(2);
    assert_runs(db, 1, 2, "copy");
}

static void unwritten_folder_fails_over_to_a_node_with_the_volume(void **state)
{
    uint64_t db;

    (void)state;
    bind_on(1);
    db = deploy(naming("db", NULL));
    crowd(2);
    bind_on(2);
    switch_off(1);
    assert_runs(db, 1, 2, "");
    assert_null(on_disk(0, BOUND));
}

static void limited_wait_prefers_the_folder_and_otherwise_gets_an_ordinary_volume(void **state)
{
    const uint64_t db = deploy_written("new");

    (void)state;
    bind_on(2);
    switch_off(1);
    assert_runs(db, 1, 2, "");
    switch_off(2);
    assert_runs(db, 1, 0, "");
    assert_string_equal(copy_state(0, BOUND), "current");
    task_writes(db, 1, "new");
    switch_on(1);
    switch_on(2);
    end_task(db, 1, TASK_STATE(FAILED));
    assert_runs(db, 1, 0, "new");
}

static void second_service_joins_the_data(void **state)
{
    (void)state;
    (void)deploy_written(NULL);
    bind_on(0);
    assert_int_equal(runs_on(deploy(naming("dump", NULL)), 1), 1);
}

static void ordinary_volume_with_a_home_is_not_replaced_by_a_bound_one(void **state)
{
    const uint64_t db = deploy(naming("db", NULL));

    (void)state;
    task_writes(db, 1, "rows");
    bind_on(2);
    end_task(db, 1, TASK_STATE(FAILED));
    assert_runs(db, 1, 0, "rows");
    assert_int_equal(runs_on(deploy(naming("dump", NULL)), 1), 0);
}

static void running_task_gets_a_home_when_its_node_first_reports_the_path(void **state)
{
    uint64_t db, first;
    struct txn *x;

    (void)state;
    /* 1.9 reports only that the volume has options. */
    machines[1].has_bound = machines[1].delays_reports = true;
    report(n[1], BOUND, NULL);
    describe(x = model_begin(&m), n[1])->volumes[0]->mounted = true;
    model_commit(&m, x);
    db = deploy(only_on(naming("db", NULL), 1));
    task_writes(db, 1, "rows");
    first = task(db, 1)->meta->key;
    machines[1].delays_reports = false;
    elapse(6);
    assert_string_equal(copy_state(1, FOLDER), "current");
    assert_int_equal(task(db, 1)->meta->key, first);
}

static void name_is_free_once_the_service_and_the_volume_are_removed(void **state)
{
    (void)state;
    model_delete(&m, deploy_written(NULL));
    elapse(6);
    machines[1].has_bound = false;
    elapse(6);
    assert_null(volume_record(m.view, "@/" BOUND));
    assert_int_equal(runs_on(deploy(naming("db", NULL)), 1), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        M(task_waits_for_the_node_that_has_its_data),
        M(task_waits_after_the_only_node_with_the_volume_is_removed),
        M(chosen_node_needs_the_volume),
        M(unwritten_folder_fails_over_to_a_node_with_the_volume),
        M(limited_wait_prefers_the_folder_and_otherwise_gets_an_ordinary_volume),
        M(second_service_joins_the_data),
        M(ordinary_volume_with_a_home_is_not_replaced_by_a_bound_one),
        M(running_task_gets_a_home_when_its_node_first_reports_the_path),
        M(name_is_free_once_the_service_and_the_volume_are_removed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
