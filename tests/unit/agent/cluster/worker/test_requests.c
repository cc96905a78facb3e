/* SPDX-License-Identifier: Apache-2.0
 * A client stops or removes the container of a task. */
#include <signal.h>
#include <string.h>

#include "tests/unit/agent/cluster/worker/world.h"

#define PENDING 1

static void on_done(void *arg, const struct sw_err *err)
{
    assert_int_equal(*(int *)arg, PENDING);
    *(int *)arg = err != NULL ? err->code : 0;
}

/* @result: PENDING until the request is answered. */
static void request(struct world *w, struct worker_request r, int *result)
{
    struct sw_err err;
    int refused;

    *result = PENDING;
    r.done = on_done;
    r.arg = result;
    refused = worker_request(w->worker, w->sandbox[0].id, &r, &err);
    assert_int_equal(*result, PENDING);
    if (refused < 0)
        *result = refused;
    test_clock_pass(0);
}

static void delete_task(struct world *w)
{
    Swarm__V1__Assignments a = SWARM__V1__ASSIGNMENTS__INIT;

    a.removed = &w->task.key;
    a.n_removed = 1;
    worker_assign(w->worker, &a);
}

static void stop_is_answered_when_the_task_has_ended(void **state)
{
    struct world *w = *state;
    struct world_sandbox *b = world_run(w);
    int result;

    request(w, (struct worker_request){ .signo = SIGINT, .grace_ms = -1 }, &result);
    world_expect_calls(w, "stop 2 10000, ");
    assert_int_equal(result, PENDING);
    world_exit(b, 130);
    world_settle(w);
    world_expect_states(w, "FAILED, ");
    assert_int_equal(result, 0);
    assert_false(b->removed);
    request(w, (struct worker_request){ .grace_ms = -1 }, &result);
    assert_int_equal(result, SW_E_NOT_MODIFIED);
}

static void stop_fails_if_the_process_survives_sigkill(void **state)
{
    struct world *w = *state;
    int result;

    (void)world_run(w);
    request(w, (struct worker_request){ .grace_ms = 1000 }, &result);
    test_clock_pass(12999);
    assert_int_equal(result, PENDING);
    test_clock_pass(1);
    assert_int_equal(result, SW_E_INTERNAL);
}

static void running_container_is_removed_only_by_force(void **state)
{
    struct world *w = *state;
    struct world_sandbox *b = world_run(w);
    int result;

    request(w, (struct worker_request){ .remove = true }, &result);
    assert_int_equal(result, SW_E_CONFLICT);
    request(w, (struct worker_request){ .remove = true, .force = true }, &result);
    world_expect_calls(w, "stop 9 0, ");
    world_settle(w);
    assert_int_equal(result, 0);
    assert_true(b->removed);
    world_expect_states(w, "FAILED, ");
}

static void task_whose_prepared_container_is_removed_is_rejected(void **state)
{
    struct world *w = *state;
    int result;

    world_assign(w, STATE(READY));
    world_settle(w);
    request(w, (struct worker_request){ .remove = true }, &result);
    world_settle(w);
    assert_int_equal(result, 0);
    world_expect_states(w, "PREPARING, READY, REJECTED, ");
}

static void removed_container_does_not_return_after_a_restart(void **state)
{
    struct world *w = *state;
    int result;

    world_exit(world_run(w), 0);
    world_settle(w);
    request(w, (struct worker_request){ .remove = true }, &result);
    world_settle(w);
    assert_int_equal(result, 0);
    world_end(w);
    world_begin(w);
    world_settle(w);
    assert_null(ctr_table_find(w->ctr_table, w->sandbox[0].id));
    w->states[0] = '\0';
    worker_report_all(w->worker);
    world_expect_states(w, "COMPLETE, ");
}

static void removals_by_two_clients_and_the_managers_are_one(void **state)
{
    struct world *w = *state;
    const struct worker_request r = { .remove = true, .force = true };
    struct world_sandbox *b = world_run(w);
    int first, second;

    request(w, r, &first);
    request(w, r, &second);
    delete_task(w);
    world_settle(w);
    assert_int_equal(first, 0);
    assert_int_equal(second, 0);
    assert_true(b->removed);
    assert_null(strstr(strstr(w->calls, "remove") + 1, "remove"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WORLD_CASE(stop_is_answered_when_the_task_has_ended),
        WORLD_CASE(stop_fails_if_the_process_survives_sigkill),
        WORLD_CASE(running_container_is_removed_only_by_force),
        WORLD_CASE(task_whose_prepared_container_is_removed_is_rejected),
        WORLD_CASE(removed_container_does_not_return_after_a_restart),
        WORLD_CASE(removals_by_two_clients_and_the_managers_are_one),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
