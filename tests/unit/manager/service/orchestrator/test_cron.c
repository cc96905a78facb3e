/* SPDX-License-Identifier: Apache-2.0
 * Jobs with a schedule. Each test starts on a full hour, and its job fires every minute. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <string.h>

#include "common/base/alloc.h"
#include "manager/view/cron_job.h"
#include "manager/view/job/manual_run.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

#define START_S 1800000000
#define MINUTE  MODEL_S(60)
#define YEAR    MODEL_S(365 * 24 * 3600)

static struct model m;
static uint64_t key;

static int setup(void **state)
{
    (void)state;
    model_init(&m, 7);
    m.now_ns = MODEL_S(START_S);
    (void)model_node(&m, "n1", 0, 0);
    (void)model_node(&m, "n2", 0, 0);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    model_settle(&m);
    assert_true(model_is_quiet(&m));
    model_fini(&m);
    return 0;
}

static void add_label(Swarm__V1__Service *s, const char *name, const char *value)
{
    Swarm__V1__Label *l = pb_new(&swarm__v1__label__descriptor);

    assert_int_equal(pb_set_string(&l->key, name), 0);
    assert_int_equal(pb_set_string(&l->value, value), 0);
    assert_int_equal(pb_add(&s->spec->annotations->n_labels, &s->spec->annotations->labels, l), 0);
}

/* @s: owned. @name: of one more label, or NULL. */
static void create(Swarm__V1__Service *s, const char *name, const char *value)
{
    add_label(s, SW_CRON, "* * * * *");
    if (name != NULL)
        add_label(s, name, value);
    cron_job_respecify(s, NULL, m.now_ns);
    key = model_create(&m, VIEW_SERVICE, s);
    model_run(&m);
}

static void create_simple(const char *name, const char *value)
{
    create(build_job("job", 1, 1), name, value);
}

static void pass(int64_t ns)
{
    model_advance(&m, ns);
    model_run(&m);
}

/* Sets the wall clock forward or back. The loops' clock follows as that of the driver does. */
static void set_clock(int64_t by_ns)
{
    m.clock_lead_ns -= by_ns;
    if (m.clock_lead_ns < 0) {
        m.now_ns -= m.clock_lead_ns;
        m.clock_lead_ns = 0;
    }
    model_run(&m);
}

static void end_running_tasks(Swarm__V1__TaskState how)
{
    sw_list_each(l, &view_service(m.view, key)->tasks)
    {
        const struct view_task *vt = sw_list_entry(l, struct view_task, of_service);

        if (status_state(vt->t) == TASK_STATE(RUNNING))
            model_report(&m, vt->o->key, how);
    }
    model_run(&m);
}

static void complete_runs(unsigned n)
{
    while (n-- > 0) {
        pass(MINUTE);
        end_running_tasks(TASK_STATE(COMPLETE));
    }
}

static unsigned tasks_in(Swarm__V1__TaskState state)
{
    unsigned n = 0;

    sw_list_each(l, &view_service(m.view, key)->tasks) n +=
        status_state(sw_list_entry(l, struct view_task, of_service)->t) == state;
    return n;
}

static const Swarm__V1__Service *service(void)
{
    return view_service(m.view, key)->s;
}

/* The records as "complete 1, missed 2-4", with the minutes since the start. */
static const char *history(void)
{
    static const char *const states[] = { "running", "complete", "failed",
                                          "stopped", "skipped",  "missed" };
    static char text[512];
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;

    for (size_t i = 0; i < service()->cron->n_runs; i++) {
        const Swarm__V1__CronRun *run = service()->cron->runs[i];

        sw_buf_printf(&b, "%s%s %d", i > 0 ? ", " : "", states[run->state],
                      (int)(run->scheduled_s - START_S) / 60);
        if (run->last_scheduled_s != run->scheduled_s)
            sw_buf_printf(&b, "-%d", (int)(run->last_scheduled_s - START_S) / 60);
    }
    assert_true(b.len < sizeof(text));
    return memcpy(text, sw_buf_str(&b), b.len + 1);
}

static void job_runs_at_its_time_and_not_before(void **state)
{
    (void)state;
    create(build_job("job", 2, 3), NULL, NULL);
    pass(MINUTE - 1);
    assert_int_equal(view_service(m.view, key)->n_tasks, 0);
    pass(1);
    assert_int_equal(tasks_in(TASK_STATE(RUNNING)), 2);
    end_running_tasks(TASK_STATE(COMPLETE));
    assert_string_equal(history(), "running 1");
    end_running_tasks(TASK_STATE(COMPLETE));
    assert_string_equal(history(), "complete 1");
    assert_int_equal(tasks_in(TASK_STATE(COMPLETE)), 3);
}

static void history_keeps_the_newest_runs_with_their_tasks(void **state)
{
    (void)state;
    create_simple(SW_CRON_HISTORY, "7");
    complete_runs(9);
    assert_int_equal(service()->cron->n_runs, 7);
    assert_int_equal(service()->cron->runs[0]->iteration, 3);
    assert_int_equal(view_service(m.view, key)->n_tasks, 7);
    assert_int_equal(service()->cron->n_fired, 1);
}

static void failed_run_is_not_repeated_even_without_task_history(void **state)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__Cluster *c = txn_edit(x, view_object(m.view, view_cluster(m.view)->meta->key));

    (void)state;
    c->spec->task_history_limit = 0;
    model_commit(&m, x);
    create_simple(NULL, NULL);
    pass(MINUTE);
    end_running_tasks(TASK_STATE(FAILED));
    pass(MINUTE / 2);
    assert_string_equal(history(), "failed 1");
    assert_int_equal(tasks_in(TASK_STATE(RUNNING)), 0);
}

static void restart_policy_applies_to_each_run(void **state)
{
    Swarm__V1__Service *s = build_job("job", 1, 1);

    (void)state;
    build_restart(s, SWARM__V1__RESTART_POLICY__CONDITION__ON_FAILURE, 0, 1, 0);
    create(s, NULL, NULL);
    for (int run = 0; run < 2; run++) {
        pass(MINUTE);
        end_running_tasks(TASK_STATE(FAILED));
        assert_int_equal(tasks_in(TASK_STATE(RUNNING)), 1);
        end_running_tasks(run == 0 ? TASK_STATE(FAILED) : TASK_STATE(COMPLETE));
    }
    assert_string_equal(history(), "failed 1, complete 2");
}

static void run_fails_when_its_node_goes_down(void **state)
{
    (void)state;
    create_simple(NULL, NULL);
    pass(MINUTE);
    model_node_state(&m, model_task(&m, model_in_slot(&m, key, 0))->node, NODE_STATE(DOWN));
    pass(MINUTE);
    assert_string_equal(history(), "failed 1, running 2");
    assert_int_equal(model_count(&m, key, TASK_STATE(COMPLETE), TASK_STATE(RUNNING)), 1);
}

static void overlap_skip_drops_firings_while_a_run_lasts(void **state)
{
    (void)state;
    create_simple(NULL, NULL);
    pass(MINUTE);
    pass(2 * MINUTE);
    end_running_tasks(TASK_STATE(COMPLETE));
    pass(MINUTE);
    assert_string_equal(history(), "complete 1, skipped 2-3, running 4");
}

static void overlap_wait_runs_the_latest_firing_afterwards(void **state)
{
    (void)state;
    create_simple(SW_CRON_OVERLAP, "wait");
    pass(MINUTE);
    pass(2 * MINUTE + MINUTE / 2);
    assert_string_equal(history(), "running 1");
    end_running_tasks(TASK_STATE(COMPLETE));
    assert_string_equal(history(), "complete 1, missed 2, running 3");
}

static void overlap_replace_starts_the_new_task_after_the_old_one_has_stopped(void **state)
{
    (void)state;
    create_simple(SW_CRON_OVERLAP, "replace");
    pass(MINUTE);
    model_advance(&m, MINUTE);
    assert_string_equal(history(), "stopped 1, running 2");
    assert_int_equal(model_count(&m, key, TASK_STATE(SHUTDOWN), TASK_STATE(RUNNING)), 1);
    assert_int_equal(model_count(&m, key, TASK_STATE(READY), TASK_STATE(NEW)), 1);
    model_run(&m);
    assert_int_equal(tasks_in(TASK_STATE(SHUTDOWN)), 1);
    assert_int_equal(tasks_in(TASK_STATE(RUNNING)), 1);
}

static void overlap_allow_runs_up_to_ten_side_by_side(void **state)
{
    (void)state;
    create_simple(SW_CRON_OVERLAP, "allow");
    for (int i = 0; i < 11; i++)
        pass(MINUTE);
    assert_int_equal(tasks_in(TASK_STATE(RUNNING)), 10);
    end_running_tasks(TASK_STATE(COMPLETE));
    assert_string_equal(history(),
                        "complete 6, complete 7, complete 8, complete 9, complete 10, skipped 11");
}

static void latest_firing_of_an_outage_runs_late(void **state)
{
    (void)state;
    create_simple(NULL, NULL);
    complete_runs(1);
    m.now_ns += YEAR + MINUTE / 2;
    model_new_leader(&m);
    model_run(&m);
    assert_string_equal(history(), "complete 1, missed 2-525600, running 525601");
}

static void shortest_history_shows_missed_and_skipped_firings_of_one_outage(void **state)
{
    (void)state;
    create_simple(SW_CRON_HISTORY, "1");
    pass(MINUTE);
    set_clock(3 * MINUTE);
    assert_string_equal(history(), "running 1, missed 2-3, skipped 4");
}

static void firing_past_its_deadline_is_missed(void **state)
{
    (void)state;
    create_simple(SW_CRON_DEADLINE, "10s");
    set_clock(2 * MINUTE + MODEL_S(11));
    assert_string_equal(history(), "missed 1-2");
    set_clock(MINUTE - MODEL_S(2));
    assert_string_equal(history(), "missed 1-2, running 3");
}

static void run_that_no_node_takes_fails_at_its_deadline(void **state)
{
    Swarm__V1__Service *s = build_job("job", 1, 1);

    (void)state;
    build_constraint(s, "node.hostname==none");
    create(s, SW_CRON_DEADLINE, "10s");
    pass(MINUTE + MODEL_S(9));
    assert_string_equal(history(), "running 1");
    pass(MODEL_S(1));
    assert_string_equal(history(), "failed 1");
    assert_non_null(strstr(service()->cron->runs[0]->message, "deadline: no suitable node"));
    assert_int_equal(view_service(m.view, key)->n_tasks, 0);
}

static void run_that_waits_for_a_dependency_fails_at_its_deadline(void **state)
{
    Swarm__V1__Service *s = build_job("job", 1, 1);

    (void)state;
    add_label(s, "swarm.depends-on", "db");
    create(s, SW_CRON_DEADLINE, "10s");
    pass(MINUTE);
    assert_string_equal(history(), "running 1");
    pass(MODEL_S(10));
    assert_string_equal(history(), "failed 1");
    assert_non_null(strstr(service()->cron->runs[0]->message, "db"));
}

static void clock_that_is_set_back_repeats_no_firing(void **state)
{
    (void)state;
    create_simple(NULL, NULL);
    complete_runs(3);
    set_clock(-2 * MINUTE - MINUTE / 2);
    model_new_leader(&m);
    complete_runs(3);
    assert_string_equal(history(), "complete 1, complete 2, complete 3");
    pass(MINUTE / 2);
    assert_string_equal(history(), "complete 1, complete 2, complete 3, running 4");
}

static void job_resumes_after_the_clock_was_a_year_ahead(void **state)
{
    (void)state;
    create_simple(NULL, NULL);
    complete_runs(1);
    set_clock(YEAR);
    end_running_tasks(TASK_STATE(COMPLETE));
    set_clock(-YEAR);
    complete_runs(1);
    assert_string_equal(history(), "complete 1, missed 2-525600, complete 525601, complete 2");
    set_clock(YEAR - 2 * MINUTE);
    end_running_tasks(TASK_STATE(COMPLETE));
    complete_runs(1);
    assert_int_equal(service()->job_status->iteration, 4); /* 525600 ran, 525601 not again */
}

static bool lose_transaction(void *arg, struct model *model)
{
    (void)arg;
    (void)model;
    return false;
}

static void firing_that_a_leader_could_not_commit_is_made_by_the_next(void **state)
{
    (void)state;
    create_simple(NULL, NULL);
    m.now_ns += MINUTE;
    m.interfere = lose_transaction;
    (void)model_round(&m);
    m.interfere = NULL;
    assert_string_equal(history(), "");
    for (int i = 0; i < 4; i++) {
        model_new_leader(&m);
        (void)model_round(&m);
    }
    model_run(&m);
    assert_string_equal(history(), "running 1");
    assert_int_equal(view_service(m.view, key)->n_tasks, 1);
}

static Swarm__V1__Service *global_job(void)
{
    Swarm__V1__Service *s = build_global("job");

    pb_free(s->spec->global);
    s->spec->mode_case = SWARM__V1__SERVICE_SPEC__MODE_GLOBAL_JOB;
    s->spec->global_job = pb_new(&swarm__v1__global_job_mode__descriptor);
    s->job_status = pb_new(&swarm__v1__job_status__descriptor);
    return s;
}

static void global_job_runs_on_the_nodes_of_that_time(void **state)
{
    (void)state;
    create(global_job(), NULL, NULL);
    assert_int_equal(view_service(m.view, key)->n_tasks, 0);
    complete_runs(1);
    (void)model_node(&m, "n3", 0, 0);
    model_run(&m);
    assert_int_equal(view_service(m.view, key)->n_tasks, 2);
    complete_runs(1);
    assert_int_equal(tasks_in(TASK_STATE(COMPLETE)), 5);
    assert_string_equal(history(), "complete 1, complete 2");
}

static void set_stopped(uint64_t stopped_ns)
{
    struct txn *x = model_begin(&m);

    txn_edit_service(x, view_service(m.view, key))->stopped_ns = stopped_ns;
    model_commit(&m, x);
    model_run(&m);
}

static void stopped_job_ends_its_run_and_skips_firings(void **state)
{
    (void)state;
    create_simple(NULL, NULL);
    pass(MINUTE);
    set_stopped((uint64_t)m.now_ns);
    assert_int_equal(tasks_in(TASK_STATE(RUNNING)), 0);
    pass(2 * MINUTE);
    set_stopped(0);
    pass(MINUTE);
    assert_string_equal(history(), "stopped 1, skipped 2-3, running 4");
    assert_int_equal(service()->cron->runs[1]->cause, CRON_CAUSE(SERVICE_STOPPED));
    assert_true(service()->cron->n_totals <= CRON_RUN(SKIPPED));
}

static void run_is_stopped_at_its_time_limit_by_any_leader(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf why = SW_BUF_INIT;

    (void)state;
    create_simple(SW_CRON_TIMEOUT, "90s");
    pass(MINUTE);
    pass(MODEL_S(89));
    model_new_leader(&m);
    model_run(&m);
    assert_string_equal(history(), "running 1, skipped 2");
    pass(MODEL_S(1));
    assert_int_equal(tasks_in(TASK_STATE(RUNNING)), 0);
    assert_int_equal(cron_job_last_ended(service()->cron)->cause, CRON_CAUSE(TIMED_OUT));
    cron_job_explain(m.view, view_service(m.view, service()->meta->key), m.now_ns, &why);
    assert_non_null(strstr(sw_buf_str(&why), "Run 1 failed: timed out after 1m30s. The next run"));
    pass(MODEL_S(30));
    assert_string_equal(history(), "failed 1, skipped 2, running 3");
}

static void invalid_time_limit_is_ignored(void **state)
{
    (void)state;
    create_simple(SW_CRON_TIMEOUT, "soon");
    complete_runs(1);
    assert_string_equal(history(), "complete 1");
}

static void last_success_and_totals_outlive_the_history(void **state)
{
    (void)state;
    create_simple(SW_CRON_HISTORY, "1");
    complete_runs(2);
    pass(MINUTE);
    end_running_tasks(TASK_STATE(FAILED));
    assert_string_equal(history(), "failed 3");
    assert_int_equal(cron_job_last_success_ns(service()->cron), MODEL_S(START_S) + 2 * MINUTE);
    assert_int_equal(service()->cron->totals[CRON_RUN(COMPLETE)], 2);
    assert_int_equal(service()->cron->totals[CRON_RUN(FAILED)], 1);
}

static void full_node_does_not_block_a_global_job_on_other_nodes(void **state)
{
    Swarm__V1__Service *s = global_job();

    (void)state;
    (void)model_node(&m, "large", 1000, 0);
    build_reserve(s, 1000, 0);
    create(s, NULL, NULL);
    complete_runs(3);
    assert_string_equal(history(), "failed 1, failed 2, running 3");
    assert_int_equal(tasks_in(TASK_STATE(COMPLETE)), 3);
    assert_non_null(strstr(service()->cron->runs[0]->message, "not started on n1 before the next"));
}

/* Completes the running tasks on all nodes but @node. */
static void complete_except_on(uint64_t node)
{
    sw_list_each(l, &view_service(m.view, key)->tasks)
    {
        const struct view_task *vt = sw_list_entry(l, struct view_task, of_service);

        if (status_state(vt->t) == TASK_STATE(RUNNING) && vt->t->node != node)
            model_report(&m, vt->o->key, TASK_STATE(COMPLETE));
    }
    model_run(&m);
}

static void hung_task_of_a_global_job_blocks_only_its_node(void **state)
{
    uint64_t node = model_node(&m, "hung", 0, 0);

    (void)state;
    create(global_job(), SW_CRON_HISTORY, "2");
    for (int i = 0; i < 15; i++) {
        pass(MINUTE);
        model_new_leader(&m);
        model_run(&m);
        assert_int_equal(tasks_in(TASK_STATE(RUNNING)), 3);
        complete_except_on(node);
    }
    assert_string_equal(history(), "running 1, failed 14, failed 15");
    assert_string_equal(cron_job_last_ended(service()->cron)->message,
                        "skipped on hung, where run 1 had not ended");
    assert_int_equal(cron_job_last_success_ns(service()->cron), 0);
    end_running_tasks(TASK_STATE(FAILED));
    complete_runs(1);
    assert_string_equal(history(), "failed 15, complete 16");
}

static void node_joins_the_current_run_when_its_earlier_task_has_ended(void **state)
{
    uint64_t node = model_node(&m, "hung", 0, 0);

    (void)state;
    create(global_job(), SW_CRON_TIMEOUT, "90s");
    pass(MINUTE);
    complete_except_on(node);
    pass(MINUTE);
    pass(MINUTE / 2);
    end_running_tasks(TASK_STATE(COMPLETE));
    assert_string_equal(history(), "failed 1, complete 2");
    assert_int_equal(tasks_in(TASK_STATE(COMPLETE)), 5);
}

static void pending_run_ends_at_the_first_firing_after_an_update(void **state)
{
    Swarm__V1__Service *s = build_job("job", 1, 1);

    (void)state;
    build_constraint(s, "node.hostname==none");
    create(s, NULL, NULL);
    complete_runs(1);
    model_update(&m, model_edit(&m, key)); /* changes nothing */
    complete_runs(1);
    s = model_edit(&m, key);
    pb_free(sw_steal(s->spec->task->placement));
    model_update(&m, s);
    complete_runs(1);
    assert_string_equal(history(), "failed 1, skipped 2, complete 3");
}

static void correcting_a_clock_that_was_behind_starts_no_run(void **state)
{
    (void)state;
    create_simple(NULL, NULL);
    pass(MINUTE / 2);
    set_clock(-YEAR);
    set_clock(-YEAR);
    model_new_leader(&m);
    set_clock(2 * YEAR);
    assert_string_equal(history(), "");
    assert_int_equal(service()->cron->n_former_cursors_s, 0);
}

static void firing_that_was_due_while_the_clock_was_behind_runs_late(void **state)
{
    (void)state;
    create_simple(NULL, NULL);
    complete_runs(1);
    set_clock(-YEAR);
    set_clock(YEAR + 2 * MINUTE);
    assert_string_equal(history(), "complete 1, missed 2, running 3");
}

/* Return: the number of the run, or an error. */
static int run_now(void)
{
    struct txn *x = model_begin(&m);
    uint64_t iteration = 0;
    struct sw_err err;
    int r = manual_run_start(x, view_service(m.view, key), m.now_ns, &iteration, &err);

    model_commit(&m, x);
    model_run(&m);
    return r < 0 ? r : (int)iteration;
}

static void manual_run_is_refused_during_a_run_and_while_stopped(void **state)
{
    (void)state;
    create(global_job(), NULL, NULL);
    assert_int_equal(run_now(), 1);
    assert_int_equal(tasks_in(TASK_STATE(RUNNING)), 2);
    assert_int_equal(run_now(), SW_E_CONFLICT);
    complete_runs(2);
    assert_string_equal(history(), "complete 0, skipped 1, complete 2");
    set_stopped((uint64_t)m.now_ns);
    assert_int_equal(run_now(), SW_E_CONFLICT);
}

static void manual_run_can_replace_a_run(void **state)
{
    (void)state;
    create_simple(SW_CRON_OVERLAP, "replace");
    pass(MINUTE);
    assert_int_equal(run_now(), 2);
    assert_string_equal(history(), "stopped 1, running 1");
    assert_int_equal(tasks_in(TASK_STATE(RUNNING)), 1);
}

static void result_of_a_manual_run_is_kept_for_a_minute(void **state)
{
    (void)state;
    create_simple(SW_CRON_HISTORY, "1");
    pass(MINUTE - 1);
    assert_int_equal(run_now(), 1);
    end_running_tasks(TASK_STATE(FAILED));
    pass(1);
    end_running_tasks(TASK_STATE(COMPLETE));
    assert_string_equal(history(), "failed 0, complete 1");
    complete_runs(1);
    assert_string_equal(history(), "complete 2");
}

static void job_without_a_schedule_runs_again_with_the_same_specification(void **state)
{
    (void)state;
    key = model_create(&m, VIEW_SERVICE, global_job());
    model_run(&m);
    assert_int_equal(run_now(), SW_E_CONFLICT);
    end_running_tasks(TASK_STATE(COMPLETE));
    assert_int_equal(run_now(), 1);
    assert_int_equal(tasks_in(TASK_STATE(RUNNING)), 2);
    assert_int_equal(service()->spec_version, 1);
}

static void record_of_skipped_firings_does_not_span_a_clock_correction(void **state)
{
    (void)state;
    create_simple(NULL, NULL);
    pass(MINUTE);
    set_clock(-10 * MINUTE);
    pass(MINUTE);
    set_clock(10 * MINUTE);
    assert_string_equal(history(), "running 1, skipped -8, skipped 2");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(job_runs_at_its_time_and_not_before),
        TEST(history_keeps_the_newest_runs_with_their_tasks),
        TEST(failed_run_is_not_repeated_even_without_task_history),
        TEST(restart_policy_applies_to_each_run),
        TEST(run_fails_when_its_node_goes_down),
        TEST(overlap_skip_drops_firings_while_a_run_lasts),
        TEST(overlap_wait_runs_the_latest_firing_afterwards),
        TEST(overlap_replace_starts_the_new_task_after_the_old_one_has_stopped),
        TEST(overlap_allow_runs_up_to_ten_side_by_side),
        TEST(latest_firing_of_an_outage_runs_late),
        TEST(shortest_history_shows_missed_and_skipped_firings_of_one_outage),
        TEST(firing_past_its_deadline_is_missed),
        TEST(run_that_no_node_takes_fails_at_its_deadline),
        TEST(run_that_waits_for_a_dependency_fails_at_its_deadline),
        TEST(clock_that_is_set_back_repeats_no_firing),
        TEST(job_resumes_after_the_clock_was_a_year_ahead),
        TEST(firing_that_a_leader_could_not_commit_is_made_by_the_next),
        TEST(global_job_runs_on_the_nodes_of_that_time),
        TEST(stopped_job_ends_its_run_and_skips_firings),
        TEST(run_is_stopped_at_its_time_limit_by_any_leader),
        TEST(invalid_time_limit_is_ignored),
        TEST(last_success_and_totals_outlive_the_history),
        TEST(full_node_does_not_block_a_global_job_on_other_nodes),
        TEST(hung_task_of_a_global_job_blocks_only_its_node),
        TEST(node_joins_the_current_run_when_its_earlier_task_has_ended),
        TEST(pending_run_ends_at_the_first_firing_after_an_update),
        TEST(correcting_a_clock_that_was_behind_starts_no_run),
        TEST(firing_that_was_due_while_the_clock_was_behind_runs_late),
        TEST(manual_run_is_refused_during_a_run_and_while_stopped),
        TEST(manual_run_can_replace_a_run),
        TEST(result_of_a_manual_run_is_kept_for_a_minute),
        TEST(job_without_a_schedule_runs_again_with_the_same_specification),
        TEST(record_of_skipped_firings_does_not_span_a_clock_correction),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
