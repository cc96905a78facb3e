/* SPDX-License-Identifier: Apache-2.0
 * Services and jobs that share a volume. */
#include "tests/unit/manager/volume/defaults.h"
#include "tests/unit/manager/volume/fixture.h"

static void services_that_share_a_new_volume_start_and_fail_over_together(void **state)
{
    uint64_t proxy = model_create(&m, VIEW_SERVICE, mounting(build_service("proxy", 1), "data"));
    uint64_t db = database(NULL);

    (void)state;
    allow_leaving_data(&m);
    assert_int_equal(task(db, 1)->node, n[0]);
    assert_int_equal(task(proxy, 1)->node, n[0]);
    set_state(n[0], NODE_STATE(DOWN));
    pass(600);
    assert_int_equal(task(db, 1)->node, n[1]);
    assert_int_equal(task(proxy, 1)->node, n[1]);
}

static void service_without_the_label_waits_as_long_as_the_database(void **state)
{
    uint64_t proxy = create(build_service("proxy", 1), NULL);

    (void)state;
    (void)database("wait");
    set_state(n[0], NODE_STATE(DOWN));
    pass(3600);
    assert_int_equal(task(proxy, 1)->node, 0);
}

static void services_on_different_nodes_may_each_have_a_copy(void **state)
{
    Swarm__V1__Service *s = build_service("other", 1);

    (void)state;
    (void)database("wait");
    build_constraint(s, "node.hostname==n2");
    assert_false(task(create(s, "wait"), 1)->volume->left);
    assert_string_equal(state_on(n[0]), "current");
    assert_string_equal(state_on(n[2]), "current");
}

static void job_stays_with_the_data_after_a_failure_and_follows_the_database(void **state)
{
    uint64_t job;

    (void)state;
    (void)database("new");
    job = create(build_job("backup", 1, 1), NULL);
    model_report(&m, model_in_slot(&m, job, 0), TASK_STATE(FAILED));
    run();
    assert_int_equal(task(job, 0)->node, n[0]);
    model_report(&m, model_in_slot(&m, job, 0), TASK_STATE(COMPLETE));
    set_state(n[0], NODE_STATE(DOWN));
    set_state(n[0], NODE_STATE(READY));
    model_update(&m, model_edit(&m, job));
    run();
    assert_int_equal(task(job, 0)->node, n[1]);
}

static void check_job_that_ran_first_follows(bool read_only, const char *policy)
{
    Swarm__V1__Service *s = mounting(build_job("backup", 1, 1), "data");
    uint64_t job;

    s->spec->task->container->mounts[0]->read_only = read_only;
    job = model_create(&m, VIEW_SERVICE, s);
    run();
    model_report(&m, model_in_slot(&m, job, 0), TASK_STATE(COMPLETE));
    assert_int_equal(task(create(on_n2(build_service("db", 1)), policy), 1)->node, n[2]);
    model_update(&m, model_edit(&m, job));
    run();
    assert_int_equal(task(job, 0)->node, n[2]);
}

static void read_only_job_that_ran_first_follows_the_database(void **state)
{
    (void)state;
    check_job_that_ran_first_follows(true, "wait");
}

static void writing_job_that_ran_first_follows_and_its_copy_is_diverged(void **state)
{
    (void)state;
    allow_leaving_data(&m);
    check_job_that_ran_first_follows(false, NULL);
    assert_string_equal(state_on(n[0]), "diverged");
}

static void end_of_a_run_on_the_former_copy_does_not_bind_the_job_to_it(void **state)
{
    uint64_t db = database(NULL);
    uint64_t job;

    (void)state;
    allow_leaving_data(&m);
    model_update(&m, on_n2(model_edit(&m, db)));
    model_settle(&m); /* the new task is placed, but does not run yet */
    job = model_create(&m, VIEW_SERVICE, mounting(build_job("backup", 1, 1), "data"));
    model_settle(&m);
    assert_int_equal(task(job, 0)->node, n[0]);
    run();
    model_report(&m, model_in_slot(&m, job, 0), TASK_STATE(COMPLETE));
    run();
    assert_string_equal(state_on(n[0]), "diverged");
}

static void job_that_joins_a_copy_while_a_new_writer_leaves_it_follows_the_writer(void **state)
{
    uint64_t job;

    (void)state;
    allow_leaving_data(&m);
    model_delete(&m, create(build_service("old", 1), NULL));
    run();
    (void)model_create(&m, VIEW_SERVICE, mounting(on_n2(build_service("db", 1)), "data"));
    model_settle(&m);
    job = model_create(&m, VIEW_SERVICE, mounting(build_job("backup", 1, 1), "data"));
    model_settle(&m);
    assert_int_equal(task(job, 0)->node, n[0]);
    run();
    model_report(&m, model_in_slot(&m, job, 0), TASK_STATE(COMPLETE));
    model_update(&m, model_edit(&m, job));
    run();
    assert_int_equal(task(job, 0)->node, n[2]);
}

static void job_follows_a_failover_that_is_reported_together_with_a_rejoin(void **state)
{
    uint64_t db = database("new");
    uint64_t job = create(build_job("backup", 1, 1), NULL);
    uint64_t node;

    (void)state;
    model_report(&m, model_in_slot(&m, job, 0), TASK_STATE(COMPLETE));
    model_node_remove(&m, n[0]);
    model_advance(&m, MODEL_S(10));
    node = task(db, 1)->node;
    model_advance(&m, MODEL_S(1));
    model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(RUNNING));
    report(join("n0"), "data", IDENTITY(.id = 101));
    run();
    model_update(&m, model_edit(&m, job));
    run();
    assert_int_equal(task(db, 1)->node, node);
    assert_int_equal(task(job, 0)->node, node);
}

static void task_that_fails_over_to_a_current_copy_does_not_create_it(void **state)
{
    uint64_t db = database("new");

    (void)state;
    (void)create(on_n2(build_service("other", 1)), NULL);
    set_state(n[1], NODE_STATE(DOWN));
    set_state(n[0], NODE_STATE(DOWN));
    assert_true(task(db, 1)->volume->claims[0]->must_exist);
    assert_int_equal(task(db, 1)->volume->claims[0]->id, 102);
}

static void rejected_task_stays_with_the_service_that_shares_its_new_volume(void **state)
{
    uint64_t app = model_create(&m, VIEW_SERVICE, mounting(build_service("app", 1), "data"));
    uint64_t other = model_create(&m, VIEW_SERVICE, mounting(build_service("other", 1), "data"));

    (void)state;
    model_settle(&m);
    model_report(&m, model_in_slot(&m, app, 1), TASK_STATE(REJECTED));
    model_settle(&m);
    run();
    assert_int_equal(task(app, 1)->node, task(other, 1)->node);
}

static void job_does_not_run_empty_while_the_database_cannot_leave(void **state)
{
    (void)state;
    constrain(database(NULL), "node.hostname==n0", false);
    set_state(n[0], NODE_STATE(DOWN));
    pass(3600);
    assert_int_equal(task(create(build_job("backup", 1, 1), NULL), 0)->node, 0);
    set_state(n[0], NODE_STATE(READY));
    assert_int_equal(volume_record(m.view, "data")->n_copies, 1);
}

static void volumes_that_differ_by_case_have_their_own_records(void **state)
{
    uint64_t other = model_create(&m, VIEW_SERVICE, mounting(build_service("other", 1), "Data"));
    uint64_t db = database(NULL);

    (void)state;
    assert_int_not_equal(task(db, 1)->node, task(other, 1)->node);
    assert_string_equal(volume_record(m.view, "Data")->name, "Data");
}

static void job_ignores_the_copy_of_a_replica_that_was_scaled_away(void **state)
{
    uint64_t db = database("wait");

    (void)state;
    scale(db, 2);
    scale(db, 1);
    assert_int_equal(task(create(build_job("backup", 1, 1), NULL), 0)->node, n[0]);
}

static void second_completion_of_a_job_waits_for_the_data_of_the_first(void **state)
{
    uint64_t job = create(build_job("dump", 1, 2), "wait");

    (void)state;
    model_report(&m, model_in_slot(&m, job, 0), TASK_STATE(COMPLETE));
    set_state(n[0], NODE_STATE(DOWN));
    assert_int_equal(task(job, 1)->node, 0);
}

static void reader_that_was_placed_first_joins_the_writer(void **state)
{
    uint64_t first = model_create(&m, VIEW_SERVICE, reader());

    (void)state;
    run();
    (void)create(on_n2(build_service("db", 1)), "wait");
    assert_int_equal(task(first, 1)->node, n[2]);
    assert_string_equal(state_on(n[0]), "outdated");
}

static void job_that_was_placed_first_does_not_block_the_writer(void **state)
{
    uint64_t db;

    (void)state;
    (void)model_create(&m, VIEW_SERVICE, mounting(build_job("backup", 1, 1), "data"));
    model_settle(&m);
    db = create(on_n2(build_service("db", 1)), "wait");
    assert_int_equal(task(db, 1)->node, n[2]);
}

static void reader_with_another_writable_volume_gets_no_copy_of_its_own(void **state)
{
    uint64_t backup;

    (void)state;
    (void)database("wait");
    backup = model_create(&m, VIEW_SERVICE, on_n2(mounting(reader(), "dumps")));
    run();
    assert_int_equal(task(backup, 1)->node, 0);
}

static void new_mount_does_not_take_a_database_from_its_node(void **state)
{
    uint64_t db = database("wait");

    (void)state;
    (void)model_create(&m, VIEW_SERVICE, mounting(build_service("web", 1), "logs"));
    report(n[2], "tmp", IDENTITY(.id = 7));
    set_state(n[2], NODE_STATE(DOWN));
    model_update(&m, mounting(mounting(model_edit(&m, db), "logs"), "tmp"));
    run();
    assert_int_equal(task(db, 1)->node, n[0]);
    assert_int_equal(task(db, 1)->volume->n_claims, 3);
}

static void reader_goes_along_when_the_writer_leaves(void **state)
{
    uint64_t db = database("5s");
    uint64_t sidecar = model_create(&m, VIEW_SERVICE, reader());

    (void)state;
    run();
    set_state(n[0], NODE_STATE(DOWN));
    set_state(n[0], NODE_STATE(READY));
    assert_int_equal(task(db, 1)->node, n[1]);
    assert_int_equal(task(sidecar, 1)->node, n[1]);
    assert_string_equal(state_on(n[0]), "diverged");
    assert_string_equal(use(n[0], NULL), "");
    assert_int_equal(task(sidecar, 1)->node, n[0]);
}

static void new_user_of_a_shared_volume_waits_for_a_disconnected_node(void **state)
{
    uint64_t app;

    (void)state;
    (void)database(NULL);
    set_state(n[0], NODE_STATE(DISCONNECTED));
    app = create(build_service("app", 1), NULL);
    assert_int_equal(task(app, 1)->node, 0);
    set_state(n[0], NODE_STATE(READY));
    assert_int_equal(task(app, 1)->node, n[0]);
}

static uint64_t read_only_job(void)
{
    Swarm__V1__Service *s = mounting(build_job("backup", 1, 1), "data");

    s->spec->task->container->mounts[0]->read_only = true;
    return model_create(&m, VIEW_SERVICE, s);
}

static void run_backup_and_fail_n0(void)
{
    uint64_t job = read_only_job();

    run();
    model_report(&m, model_in_slot(&m, job, 0), TASK_STATE(COMPLETE));
    set_state(n[0], NODE_STATE(DOWN));
}

static void writer_does_not_wait_for_the_empty_copy_of_a_read_only_job(void **state)
{
    (void)state;
    run_backup_and_fail_n0();
    assert_int_equal(task(database("wait"), 1)->node, n[1]);
    assert_string_equal(state_on(n[0]), "outdated");
}

static void writer_waits_for_a_volume_that_existed_before_the_read_only_job(void **state)
{
    (void)state;
    report(n[0], "data", IDENTITY(.id = 7));
    run_backup_and_fail_n0();
    assert_int_equal(task(database("wait"), 1)->node, 0);
}

static void copy_on_which_only_the_read_only_job_has_run_is_not_diverged(void **state)
{
    uint64_t db = model_create(&m, VIEW_SERVICE, mounting(build_service("db", 1), "data"));
    uint64_t job = read_only_job();

    (void)state;
    model_settle(&m);
    report(n[0], "data", IDENTITY(.id = 7));
    model_report(&m, model_in_slot(&m, job, 0), TASK_STATE(COMPLETE));
    model_settle(&m);
    model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(REJECTED));
    constrain(db, "node.hostname==n2", false);
    assert_int_equal(task(db, 1)->node, n[2]);
    assert_string_equal(state_on(n[0]), "outdated");
}

static void new_user_with_the_policy_new_also_waits_for_a_disconnected_node(void **state)
{
    (void)state;
    (void)database(NULL);
    set_state(n[0], NODE_STATE(DISCONNECTED));
    assert_int_equal(task(create(build_service("app", 1), "new"), 1)->node, 0);
}

static void service_that_has_never_run_stays_with_the_other_after_its_node_was_removed(void **state)
{
    uint64_t app = model_create(&m, VIEW_SERVICE, mounting(build_service("app", 1), "data"));
    uint64_t db;

    (void)state;
    model_settle(&m);
    model_node_remove(&m, n[0]);
    scale(app, 0);
    db = database(NULL);
    model_scale(&m, app, 1);
    model_settle(&m);
    model_report(&m, model_in_slot(&m, app, 1), TASK_STATE(REJECTED));
    run();
    assert_int_equal(task(app, 1)->node, task(db, 1)->node);
}

static void update_of_a_service_that_has_never_run_stays_with_the_other(void **state)
{
    Swarm__V1__Service *s = mounting(build_service("app", 1), "data");
    uint64_t app, first;

    (void)state;
    build_label(s, "swarm.lost-volume", "new");
    app = model_create(&m, VIEW_SERVICE, s);
    model_settle(&m);
    model_node_state(&m, n[0], NODE_STATE(DOWN));
    scale(app, 0);
    (void)create(on_n2(build_service("db", 1)), "new");
    model_scale(&m, app, 1);
    model_settle(&m);
    first = model_in_slot(&m, app, 1);
    assert_int_equal(model_task(&m, first)->node, n[2]);
    s = model_edit(&m, app);
    s->spec->task->force_update++;
    model_update(&m, s);
    model_settle(&m);
    assert_int_not_equal(model_in_slot(&m, app, 1), first);
    assert_int_equal(task(app, 1)->node, n[2]);
}

static void removed_writer_keeps_the_copy_that_another_service_has_left(void **state)
{
    uint64_t first = database("new");
    uint64_t second = create(build_service("second", 1), "wait");

    (void)state;
    set_state(n[0], NODE_STATE(DOWN));
    assert_int_equal(task(first, 1)->node, n[1]);
    model_delete(&m, second);
    set_state(n[0], NODE_STATE(READY));
    assert_int_equal(task(create(build_service("second", 1), "wait"), 1)->node, n[0]);
}

static void job_that_is_created_again_after_a_failover_follows_the_database(void **state)
{
    uint64_t db = database("new");

    (void)state;
    model_delete(&m, create(build_job("backup", 1, 1), NULL));
    run();
    set_state(n[0], NODE_STATE(DOWN));
    set_state(n[0], NODE_STATE(READY));
    assert_int_equal(task(create(build_job("backup", 1, 1), NULL), 0)->node, task(db, 1)->node);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(services_that_share_a_new_volume_start_and_fail_over_together),
        T(service_without_the_label_waits_as_long_as_the_database),
        T(services_on_different_nodes_may_each_have_a_copy),
        T(job_stays_with_the_data_after_a_failure_and_follows_the_database),
        T(read_only_job_that_ran_first_follows_the_database),
        T(writing_job_that_ran_first_follows_and_its_copy_is_diverged),
        T(end_of_a_run_on_the_former_copy_does_not_bind_the_job_to_it),
        T(job_that_joins_a_copy_while_a_new_writer_leaves_it_follows_the_writer),
        T(job_follows_a_failover_that_is_reported_together_with_a_rejoin),
        T(task_that_fails_over_to_a_current_copy_does_not_create_it),
        T(rejected_task_stays_with_the_service_that_shares_its_new_volume),
        T(job_does_not_run_empty_while_the_database_cannot_leave),
        T(volumes_that_differ_by_case_have_their_own_records),
        T(job_ignores_the_copy_of_a_replica_that_was_scaled_away),
        T(second_completion_of_a_job_waits_for_the_data_of_the_first),
        T(reader_that_was_placed_first_joins_the_writer),
        T(job_that_was_placed_first_does_not_block_the_writer),
        T(reader_with_another_writable_volume_gets_no_copy_of_its_own),
        T(new_mount_does_not_take_a_database_from_its_node),
        T(reader_goes_along_when_the_writer_leaves),
        T(new_user_of_a_shared_volume_waits_for_a_disconnected_node),
        T(writer_does_not_wait_for_the_empty_copy_of_a_read_only_job),
        T(writer_waits_for_a_volume_that_existed_before_the_read_only_job),
        T(copy_on_which_only_the_read_only_job_has_run_is_not_diverged),
        T(new_user_with_the_policy_new_also_waits_for_a_disconnected_node),
        T(service_that_has_never_run_stays_with_the_other_after_its_node_was_removed),
        T(update_of_a_service_that_has_never_run_stays_with_the_other),
        T(removed_writer_keeps_the_copy_that_another_service_has_left),
        T(job_that_is_created_again_after_a_failover_follows_the_database),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
