/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>

#include "cli/cmd/service/converge.h"

struct fixture {
    FILE *out;
    struct progress progress;
    struct converge converge;
    json_t *service;
    json_t *nodes;
    bool rollback;
};

static int setup(void **state)
{
    struct fixture *f = test_calloc(1, sizeof(*f));

    f->out = tmpfile();
    progress_init(&f->progress, f->out, false);
    f->nodes = json_object();
    js_set_str(f->nodes, "n1.Status.State", "ready");
    js_set_str(f->nodes, "n2.Status.State", "ready");
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    json_decref(f->service);
    json_decref(f->nodes);
    converge_fini(&f->converge);
    progress_fini(&f->progress);
    fclose(f->out);
    test_free(f);
    return 0;
}

static void service(struct fixture *f, const char *spec)
{
    char *text = cli_printf("{\"Spec\":%s,\"JobStatus\":{\"JobIteration\":{\"Index\":7}}}", spec);

    f->service = json_loads(text, 0, NULL);
    assert_non_null(f->service);
    sw_free(text);
}

/* One step with these tasks. Return: converged; @shown: what was printed, NULL for anything. */
static bool step(struct fixture *f, const char *tasks, const char *shown)
{
    json_auto_t *list = json_loads(tasks, 0, NULL);
    struct converge_input in = { f->service, list, f->nodes, false, false };
    char text[4096] = { 0 };
    struct sw_err err;
    bool converged = false;
    long before = ftell(f->out);

    in.rollback = f->rollback;
    assert_non_null(list);
    assert_int_equal(converge_step(&f->converge, &in, &f->progress, &converged, &err), 0);
    fseek(f->out, before, SEEK_SET);
    text[fread(text, 1, sizeof(text) - 1, f->out)] = '\0';
    fseek(f->out, 0, SEEK_END);
    if (shown != NULL)
        assert_string_equal(text, shown);
    return converged;
}

#define TASK(slot, node, desired, state)                                                           \
    "{\"Slot\":" #slot ",\"NodeID\":\"" node "\",\"DesiredState\":\"" desired                      \
    "\",\"Status\":{\"State\":\"" state "\"},\"JobIteration\":{\"Index\":7}}"
#define REPLICATED(n) "{\"Mode\":{\"Replicated\":{\"Replicas\":" #n "}}}"

static void replicas_count_when_they_run(void **state)
{
    struct fixture *f = *state;

    service(f, REPLICATED(2));
    assert_false(step(f, "[]",
                      "overall progress: 0 out of 2 tasks\n1/2:  \n2/2:  \noverall progress: 0 out "
                      "of 2 tasks\n"));
    assert_false(step(
        f, "[" TASK(1, "n1", "running", "running") "," TASK(2, "n2", "running", "starting") "]",
        "overall progress: 1 out of 2 tasks\n"));
    assert_true(
        step(f, "[" TASK(1, "n1", "running", "running") "," TASK(2, "n2", "running", "running") "]",
             "overall progress: 2 out of 2 tasks\n"));
    assert_true(
        step(f, "[" TASK(1, "n1", "running", "running") "," TASK(2, "n2", "running", "running") "]",
             ""));
    /* A task that falls back makes it unfinished again. */
    assert_false(step(
        f, "[" TASK(1, "n1", "running", "running") "," TASK(2, "n2", "running", "preparing") "]",
        "overall progress: 1 out of 2 tasks\n"));
}

/* Bars of a rollback fill up as any: outside a terminal none is left. */
static void a_rollback_says_so_and_counts_alike(void **state)
{
    struct fixture *f = *state;

    f->rollback = true;
    service(f, REPLICATED(1));
    assert_true(step(f, "[" TASK(1, "n1", "running", "running") "]",
                     "overall progress: rolling back update: 0 out of 1 tasks\n1/1:  \n"
                     "overall progress: rolling back update: 1 out of 1 tasks\n"));
}

static void the_task_with_the_lower_desired_state_speaks_for_a_slot(void **state)
{
    struct fixture *f = *state;

    service(f, REPLICATED(1));
    assert_true(
        step(f, "[" TASK(1, "n1", "shutdown", "failed") "," TASK(1, "n1", "running", "running") "]",
             NULL));
}

static void a_task_on_a_node_that_is_down_does_not_count(void **state)
{
    struct fixture *f = *state;

    service(f, REPLICATED(1));
    assert_false(step(f, "[" TASK(1, "gone", "running", "running") "]", NULL));
}

static void an_error_is_shown_on_one_line(void **state)
{
    struct fixture *f = *state;

    service(f, REPLICATED(1));
    step(f, "[]", NULL);
    step(f,
         "[{\"Slot\":1,\"NodeID\":\"\",\"DesiredState\":\"running\",\"Status\":{\"State\":"
         "\"pending\",\"Err\":"
         "\"no suitable node\\n(scheduling constraints not satisfied on 2 nodes) and a text that "
         "goes on\"}}]",
         "1/1: no suitable node (scheduling constraints not satisfied on 2 nodes) and a "
         "t\xe2\x80\xa6\n"
         "overall progress: 0 out of 1 tasks\n");
}

static void a_task_that_may_end_counts_when_it_has(void **state)
{
    struct fixture *f = *state;

    service(f, "{\"Mode\":{\"Replicated\":{\"Replicas\":1}},\"TaskTemplate\":{\"RestartPolicy\":{"
               "\"Condition\":\"none\"}}}");
    assert_true(step(f, "[" TASK(1, "n1", "shutdown", "complete") "]", NULL));
}

static void a_task_that_must_run_does_not_count_when_it_has_ended(void **state)
{
    struct fixture *f = *state;

    service(f, REPLICATED(1));
    assert_false(step(f, "[" TASK(1, "n1", "shutdown", "complete") "]", NULL));
}

static void a_global_service_wants_each_node_that_has_a_task(void **state)
{
    struct fixture *f = *state;

    service(f, "{\"Mode\":{\"Global\":{}}}");
    assert_false(step(f, "[]", "overall progress: waiting for new tasks\n"));
    assert_false(step(
        f, "[" TASK(0, "n1", "running", "running") "," TASK(0, "n2", "running", "starting") "]",
        "overall progress: 0 out of 2 tasks\noverall progress: 1 out of 2 tasks\n"));
    assert_true(
        step(f, "[" TASK(0, "n1", "running", "running") "," TASK(0, "n2", "running", "running") "]",
             NULL));
}

static void a_job_is_done_when_all_have_completed(void **state)
{
    struct fixture *f = *state;

    service(f, "{\"Mode\":{\"ReplicatedJob\":{\"MaxConcurrent\":2,\"TotalCompletions\":3}}}");
    assert_false(step(f, "[]",
                      "job progress: 0 out of 3 complete\nactive tasks: 0 out of 2 tasks\n1/3:  "
                      "\n2/3:  \n3/3:  \n"
                      "job progress: 0 out of 3 complete\nactive tasks: 0 out of 2 tasks\n"));
    assert_false(step(
        f, "[" TASK(0, "n1", "complete", "complete") "," TASK(1, "n2", "complete", "running") "]",
        "active tasks: 1 out of 2 tasks\n"));
    assert_true(
        step(f,
             "[" TASK(0, "n1", "complete", "complete") "," TASK(
                 1, "n2", "complete", "complete") "," TASK(2, "n2", "complete", "complete") "]",
             "active tasks: 0 out of 0 tasks\n"));
}

static void tasks_of_an_earlier_run_of_a_job_do_not_count(void **state)
{
    struct fixture *f = *state;

    service(f, "{\"Mode\":{\"GlobalJob\":{}}}");
    assert_false(step(f, "[]", "job progress: waiting for tasks\n"));
    assert_false(
        step(f,
             "[" TASK(0, "n1", "complete",
                      "running") ","
                                 "{\"NodeID\":\"n2\",\"DesiredState\":\"complete\",\"Status\":{"
                                 "\"State\":\"complete\"},\"JobIteration\":{\"Index\":6}}]",
             "job progress: 0 out of 1 complete\njob progress: 0 out of 1 complete\n"));
    assert_true(step(f, "[" TASK(0, "n1", "complete", "complete") "]", NULL));
}

static void a_service_without_a_count_is_refused(void **state)
{
    struct fixture *f = *state;
    struct converge_input in = { NULL, NULL, f->nodes, false, false };
    struct sw_err err;
    bool converged;

    service(f, "{\"Mode\":{\"Replicated\":{}}}");
    in.service = f->service;
    assert_int_equal(converge_step(&f->converge, &in, &f->progress, &converged, &err),
                     SW_E_INVALID);
    assert_string_equal(err.msg, "no replica count");
}

static bool has_finally_failed(struct fixture *f, const char *tasks)
{
    (void)step(f, tasks, NULL);
    return f->converge.not_restarted != NULL;
}

#define FAILED_TASK TASK(0, "n1", "shutdown", "failed")

static void job_has_failed_when_a_task_is_not_replaced_and_none_is_active(void **state)
{
    struct fixture *f = *state;

    service(f, "{\"Mode\":{\"ReplicatedJob\":{}},"
               "\"TaskTemplate\":{\"RestartPolicy\":{\"MaxAttempts\":1}}}");
    assert_false(has_finally_failed(f, "[" TASK(0, "n1", "complete", "failed") "]"));
    assert_false(has_finally_failed(f, "[" FAILED_TASK "," TASK(0, "n1", "ready", "rejected") "]"));
    assert_false(
        has_finally_failed(f, "[" FAILED_TASK "," TASK(0, "n1", "complete", "complete") "]"));
    assert_false(
        has_finally_failed(f, "[" FAILED_TASK "," TASK(1, "n1", "complete", "running") "]"));
    assert_true(
        has_finally_failed(f, "[" FAILED_TASK "," TASK(1, "n1", "complete", "complete") "]"));
}

static void service_has_failed_only_if_its_policy_gives_up_and_no_update_runs(void **state)
{
    struct fixture *f = *state;

    service(f, "{\"Mode\":{\"Replicated\":{\"Replicas\":1}}}");
    assert_false(has_finally_failed(f, "[" FAILED_TASK "]"));
    js_set_str(f->service, "Spec.TaskTemplate.RestartPolicy.Condition", "none");
    assert_true(has_finally_failed(f, "[" FAILED_TASK "]"));
    js_set_str(f->service, "UpdateStatus.State", "updating");
    assert_false(has_finally_failed(f, "[" FAILED_TASK "]"));
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(replicas_count_when_they_run),
        T(a_rollback_says_so_and_counts_alike),
        T(the_task_with_the_lower_desired_state_speaks_for_a_slot),
        T(a_task_on_a_node_that_is_down_does_not_count),
        T(an_error_is_shown_on_one_line),
        T(a_task_that_may_end_counts_when_it_has),
        T(a_task_that_must_run_does_not_count_when_it_has_ended),
        T(a_global_service_wants_each_node_that_has_a_task),
        T(a_job_is_done_when_all_have_completed),
        T(tasks_of_an_earlier_run_of_a_job_do_not_count),
        T(a_service_without_a_count_is_refused),
        T(job_has_failed_when_a_task_is_not_replaced_and_none_is_active),
        T(service_has_failed_only_if_its_policy_gives_up_and_no_update_runs),
    };

    js_setup();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
