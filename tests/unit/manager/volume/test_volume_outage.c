/* SPDX-License-Identifier: Apache-2.0
 * How long a task waits for the node with its volume. */
#include "tests/unit/manager/volume/defaults.h"
#include "tests/unit/manager/volume/fixture.h"

static void task_waits_for_its_data_without_limit_by_default(void **state)
{
    uint64_t db = database(NULL);

    (void)state;
    set_state(n[0], NODE_STATE(DOWN));
    pass(30 * 86400);
    assert_int_equal(task(db, 1)->node, 0);
    assert_string_equal(
        task(db, 1)->status->err,
        "waiting for volume data: it is on n0, which is down (swarm.lost-volume=wait)");
}

static void task_continues_after_an_outage_of_less_than_ten_minutes(void **state)
{
    uint64_t db = database(NULL);
    uint64_t first = model_in_slot(&m, db, 1);

    (void)state;
    allow_leaving_data(&m);
    set_state(n[0], NODE_STATE(DOWN));
    pass(580);
    assert_string_equal(task(db, 1)->status->err,
                        "waiting for volume data: it is on n0, which is down; after 10m0s the task "
                        "may start elsewhere without its data (swarm.lost-volume)");
    set_state(n[0], NODE_STATE(READY));
    assert_int_equal(model_in_slot(&m, db, 1), first);
}

static void copy_is_diverged_after_the_wait_until_a_user_decides(void **state)
{
    uint64_t db = database("1m");

    (void)state;
    set_state(n[0], NODE_STATE(DOWN));
    pass(60);
    set_state(n[0], NODE_STATE(READY));
    assert_int_equal(task(db, 1)->node, n[1]);
    assert_string_equal(state_on(n[0]), "diverged");
    assert_string_equal(use(n[0], NULL), "");
    assert_int_equal(task(db, 1)->node, n[0]);
    assert_int_equal(task(db, 1)->volume->claims[0]->id, 101);
    assert_string_equal(state_on(n[1]), "outdated");
}

static void accepting_a_failover_restarts_nothing(void **state)
{
    uint64_t db = database("new");
    uint64_t second;

    (void)state;
    set_state(n[0], NODE_STATE(DOWN));
    second = model_in_slot(&m, db, 1);
    assert_string_equal(use(n[1], NULL), "");
    assert_int_equal(model_in_slot(&m, db, 1), second);
    assert_string_equal(state_on(n[0]), "outdated");
}

static void time_without_a_leader_and_clock_jumps_do_not_end_the_wait(void **state)
{
    uint64_t db = database(NULL);

    (void)state;
    allow_leaving_data(&m);
    set_state(n[0], NODE_STATE(DOWN));
    m.now_ns += MODEL_S(3600);
    model_new_leader(&m);
    pass(60);
    m.now_ns += MODEL_S(3600);
    scheduler_note_clock_jump(m.sched);
    pass(60);
    assert_int_equal(task(db, 1)->node, 0);
    pass(600);
    assert_int_equal(task(db, 1)->node, n[1]);
}

static void first_task_may_have_written_before_it_was_reported(void **state)
{
    uint64_t db = model_create(&m, VIEW_SERVICE, mounting(build_service("db", 1), "data"));

    (void)state;
    model_settle(&m);
    model_node_state(&m, n[0], NODE_STATE(DOWN));
    model_advance(&m, MODEL_S(60));
    assert_int_equal(task(db, 1)->node, 0);
}

static void task_waits_out_its_time_after_its_down_node_is_removed(void **state)
{
    uint64_t db = database(NULL);

    (void)state;
    allow_leaving_data(&m);
    set_state(n[0], NODE_STATE(DOWN));
    pass(400);
    model_node_remove(&m, n[0]);
    run();
    pass(100);
    assert_non_null(strstr(task(db, 1)->status->err, "n0, which was removed; after 10m"));
    pass(100);
    assert_int_not_equal(task(db, 1)->node, 0);
}

static void cluster_default_applies_to_services_without_the_label(void **state)
{
    uint64_t db = database(NULL);
    Swarm__V1__Label *l = pb_new(&swarm__v1__label__descriptor);
    Swarm__V1__Cluster *c;
    struct txn *x;

    (void)state;
    set_state(n[0], NODE_STATE(DOWN));
    x = model_begin(&m);
    c = edit_cluster(x);
    l->key = sw_strdup("swarm.lost-volume");
    l->value = sw_strdup("new");
    pb_add(&c->spec->annotations->n_labels, &c->spec->annotations->labels, l);
    model_commit(&m, x);
    run();
    assert_int_equal(task(db, 1)->node, n[1]);
}

static void scaling_down_in_an_outage_keeps_the_slot_with_the_data(void **state)
{
    uint64_t db = database("wait");

    (void)state;
    set_state(n[0], NODE_STATE(DOWN));
    scale(db, 2);
    scale(db, 1);
    set_state(n[0], NODE_STATE(READY));
    assert_int_equal(task(db, 1)->node, n[0]);
}

static uint64_t unreported_database(const char *policy)
{
    Swarm__V1__Service *s = mounting(build_service("db", 1), "data");
    uint64_t db;

    build_label(s, "swarm.lost-volume", policy);
    db = model_create(&m, VIEW_SERVICE, s);
    model_settle(&m);
    return db;
}

static void first_task_may_have_written_before_its_node_was_removed(void **state)
{
    uint64_t db = unreported_database("wait");
    uint64_t again;

    (void)state;
    model_node_remove(&m, n[0]);
    run();
    assert_int_equal(task(db, 1)->node, 0);
    again = join("n0");
    report(again, "data", IDENTITY(.id = 7));
    run();
    assert_int_equal(task(db, 1)->node, again);
}

static void hostname_does_not_identify_a_copy_that_has_the_id_of_another(void **state)
{
    uint64_t db = unreported_database("wait");
    uint64_t other, again;

    (void)state;
    model_node_remove(&m, n[0]);
    other = create(on_n2(build_service("other", 1)), "new");
    assert_int_equal(task(other, 1)->node, n[2]);
    model_node_remove(&m, n[2]);
    run();
    again = join("n0");
    report(again, "data", IDENTITY(.id = 101));
    run();
    assert_int_equal(task(db, 1)->node, 0);
    assert_string_equal(state_on(again), "current");
}

static void failover_is_recorded_if_its_node_is_removed_before_the_next_step(void **state)
{
    uint64_t db = database(NULL);

    (void)state;
    allow_leaving_data(&m);
    set_state(n[0], NODE_STATE(DOWN));
    model_advance(&m, MODEL_S(610));
    assert_int_equal(task(db, 1)->node, n[1]);
    model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(RUNNING));
    model_node_remove(&m, n[1]);
    model_settle(&m);
    assert_string_equal(state_on(n[0]), "diverged");
}

static void failover_that_is_scaled_away_is_recorded_after_the_clock_was_set_back(void **state)
{
    uint64_t db = database(NULL);
    uint64_t failover;

    (void)state;
    allow_leaving_data(&m);
    set_state(n[0], NODE_STATE(DOWN));
    model_advance(&m, MODEL_S(610));
    failover = model_in_slot(&m, db, 1);
    model_scale(&m, db, 0);
    model_settle(&m);
    m.now_ns -= MODEL_S(30); /* a status gets the wall clock, which the loops do not follow back */
    model_report(&m, failover, TASK_STATE(RUNNING));
    m.now_ns += MODEL_S(30);
    model_settle(&m);
    assert_string_equal(state_on(n[0]), "diverged");
    assert_string_equal(state_on(n[1]), "current");
}

static void unreported_first_task_still_counts_after_its_replacement_was_rejected(void **state)
{
    uint64_t db = unreported_database("new");

    (void)state;
    model_node_state(&m, n[0], NODE_STATE(DOWN));
    model_advance(&m, MODEL_S(6));
    model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(REJECTED));
    run();
    assert_string_equal(state_on(n[0]), "diverged");
}

static void copy_is_not_diverged_if_its_node_reports_that_the_first_task_never_ran(void **state)
{
    uint64_t first = model_in_slot(&m, unreported_database("new"), 1);

    (void)state;
    set_state(n[0], NODE_STATE(DOWN));
    assert_string_equal(state_on(n[0]), "diverged");
    model_node_state(&m, n[0], NODE_STATE(READY));
    report(n[0], "data", IDENTITY(.id = 7));
    model_report(&m, first, TASK_STATE(SHUTDOWN));
    run();
    assert_string_equal(state_on(n[0]), "unused");
}

static void unlisted_copy_is_lost_only_if_a_task_is_rejected_for_lacking_it(void **state)
{
    uint64_t db = unreported_database("wait");
    Swarm__V1__TaskStatus *status = pb_new(&swarm__v1__task_status__descriptor);
    struct txn *x;

    (void)state;
    model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(RUNNING));
    model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(FAILED));
    model_advance(&m, MODEL_S(60));
    model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(REJECTED));
    model_advance(&m, MODEL_S(60));
    assert_int_equal(task(db, 1)->node, n[0]);
    status->state = TASK_STATE(REJECTED);
    status->err = sw_strdup("volume data is missing on this node: restore its directory");
    x = model_begin(&m);
    txn_task_status(x, model_in_slot(&m, db, 1), status);
    model_commit(&m, x);
    model_advance(&m, MODEL_S(60));
    assert_non_null(strstr(task(db, 1)->status->err, "no longer has it"));
}

/* Updates db while n0 is down. n0 returns when the new task has reached @reached on n1. */
static uint64_t return_during_update(Swarm__V1__Service *s, Swarm__V1__TaskState reached)
{
    uint64_t db = create(s, "1m");

    set_state(n[0], NODE_STATE(DOWN));
    s = model_edit(&m, db);
    build_image(s, "next");
    model_update(&m, s);
    model_advance(&m, MODEL_S(70));
    assert_int_equal(task(db, 1)->node, n[1]);
    model_report(&m, model_in_slot(&m, db, 1), reached);
    model_settle(&m);
    set_state(n[0], NODE_STATE(READY));
    pass(60);
    assert_int_equal(task(db, 1)->spec_version, view_service(m.view, db)->s->spec_version);
    assert_int_equal(status_state(task(db, 1)), TASK_STATE(RUNNING));
    assert_int_equal(view_service(m.view, db)->s->update_status->state,
                     SWARM__V1__UPDATE_STATUS__STATE__COMPLETED);
    return db;
}

static void update_uses_the_data_if_its_node_returns_before_the_new_task_starts(void **state)
{
    uint64_t db = return_during_update(build_service("db", 1), TASK_STATE(PREPARING));

    (void)state;
    assert_int_equal(task(db, 1)->node, n[0]);
    assert_true(task(db, 1)->by_update);
    assert_string_equal(state_on(n[0]), "current");
    assert_string_equal(state_on(n[1]), "none");
}

static void update_continues_on_the_returned_node_without_a_restart_policy(void **state)
{
    Swarm__V1__Service *s = build_service("db", 1);

    (void)state;
    build_restart(s, SWARM__V1__RESTART_POLICY__CONDITION__NONE, 0, 0, 0);
    assert_int_equal(task(return_during_update(s, TASK_STATE(PREPARING)), 1)->node, n[0]);
}

static void copy_of_a_new_task_that_was_starting_when_the_node_returned_is_diverged(void **state)
{
    uint64_t db = return_during_update(build_service("db", 1), TASK_STATE(STARTING));

    (void)state;
    assert_int_equal(task(db, 1)->node, n[0]);
    assert_string_equal(state_on(n[1]), "diverged");
}

static void new_task_that_runs_stays_when_the_node_returns(void **state)
{
    uint64_t db = return_during_update(build_service("db", 1), TASK_STATE(RUNNING));

    (void)state;
    assert_int_equal(task(db, 1)->node, n[1]);
    assert_string_equal(state_on(n[0]), "diverged");
}

static void scaling_down_during_a_start_first_update_keeps_the_other_new_task(void **state)
{
    uint64_t db = create(on_n2(build_service("db", 2)), "new");
    Swarm__V1__Service *s = model_edit(&m, db);
    uint64_t kept;

    (void)state;
    build_update(s, 2, 0, 0)->order = SWARM__V1__UPDATE_CONFIG__ORDER__START_FIRST;
    sw_free(s->spec->task->placement->constraints[0]);
    s->spec->task->placement->constraints[0] = sw_strdup("node.hostname==n1");
    model_update(&m, s);
    model_settle(&m);
    assert_int_equal(task(db, 1)->node, n[1]);
    assert_int_equal(task(db, 2)->node, n[1]);
    kept = model_in_slot(&m, db, 1);
    model_report(&m, model_in_slot(&m, db, 2), TASK_STATE(RUNNING));
    scale(db, 1); /* in the same step as that report */
    assert_int_equal(model_in_slot(&m, db, 1), kept);
    assert_int_equal(status_state(task(db, 1)), TASK_STATE(RUNNING));
    assert_string_equal(state_on(n[1]), "current");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(task_waits_for_its_data_without_limit_by_default),
        T(task_continues_after_an_outage_of_less_than_ten_minutes),
        T(copy_is_diverged_after_the_wait_until_a_user_decides),
        T(accepting_a_failover_restarts_nothing),
        T(time_without_a_leader_and_clock_jumps_do_not_end_the_wait),
        T(first_task_may_have_written_before_it_was_reported),
        T(task_waits_out_its_time_after_its_down_node_is_removed),
        T(cluster_default_applies_to_services_without_the_label),
        T(scaling_down_in_an_outage_keeps_the_slot_with_the_data),
        T(first_task_may_have_written_before_its_node_was_removed),
        T(hostname_does_not_identify_a_copy_that_has_the_id_of_another),
        T(failover_is_recorded_if_its_node_is_removed_before_the_next_step),
        T(failover_that_is_scaled_away_is_recorded_after_the_clock_was_set_back),
        T(unreported_first_task_still_counts_after_its_replacement_was_rejected),
        T(copy_is_not_diverged_if_its_node_reports_that_the_first_task_never_ran),
        T(unlisted_copy_is_lost_only_if_a_task_is_rejected_for_lacking_it),
        T(update_uses_the_data_if_its_node_returns_before_the_new_task_starts),
        T(update_continues_on_the_returned_node_without_a_restart_policy),
        T(copy_of_a_new_task_that_was_starting_when_the_node_returned_is_diverged),
        T(new_task_that_runs_stays_when_the_node_returns),
        T(scaling_down_during_a_start_first_update_keeps_the_other_new_task),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
