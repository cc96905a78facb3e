/* SPDX-License-Identifier: Apache-2.0
 * Restart policies (docker run --restart). */
#include <stdio.h>
#include <string.h>

#include "agent/container/ctr.h"
#include "proto/pb.h"
#include "tests/unit/agent/cluster/worker/world.h"

#define WHEN(x) SWARM__V1__CONTAINER_RESTART__WHEN__##x

static const char again[] = "detach, create again, attach, start, ";
static unsigned answers;

static void on_done(void *arg, enum ctr_op op, const struct sw_err *err)
{
    (void)arg;
    (void)op;
    assert_null(err);
    answers++;
}

static const struct ctr_ops ops = { .done = on_done };

/* Return: a running container. */
static struct ctr *begin(struct world *w, Swarm__V1__ContainerRestart__When when,
                         uint32_t max_attempts)
{
    Swarm__V1__ContainerConfig *s = pb_new(&swarm__v1__container_config__descriptor);
    struct ctr *ctr;

    assert_non_null(s);
    s->container = pb_new(&swarm__v1__container_spec__descriptor);
    s->restart = pb_new(&swarm__v1__container_restart__descriptor);
    assert_true(s->container != NULL && s->restart != NULL);
    s->restart->when = when;
    s->restart->max_attempts = max_attempts;
    s->ports_at_start = true; /* as for every standalone container */
    ctr = ctr_new(w->ctr_table, s, &ops, NULL);
    assert_non_null(ctr);
    ctr_prepare(ctr);
    world_settle(w);
    ctr_start(ctr);
    world_settle(w);
    w->calls[0] = '\0';
    answers = 0;
    return ctr;
}

static void ends(struct world *w, int code)
{
    world_exit(&w->sandbox[0], code);
}

/* Expects the calls in @want exactly @ms after the exit. */
static void follows(struct world *w, uint64_t ms, const char *want)
{
    test_clock_pass(ms - 1);
    world_settle(w);
    world_expect_calls(w, "detach, ");
    test_clock_pass(1);
    world_settle(w);
    world_expect_calls(w, want + strlen("detach, "));
}

static void restart_agent(struct world *w)
{
    world_end(w);
    w->calls[0] = '\0';
    world_begin(w);
    world_settle(w);
    test_clock_pass(100);
    world_settle(w);
}

static void delay_doubles_and_is_reset_by_a_long_run(void **state)
{
    struct world *w = *state;

    (void)begin(w, WHEN(ALWAYS), 0);
    ends(w, 0);
    follows(w, 100, again);
    ends(w, 1);
    follows(w, 200, again);
    ends(w, 0);
    follows(w, 400, again);
    test_clock_pass(10000);
    ends(w, 0);
    follows(w, 100, again);
    assert_int_equal(answers, 0); /* the owner requested none of these operations */
}

static void on_failure_does_not_restart_after_a_success(void **state)
{
    struct world *w = *state;

    (void)begin(w, WHEN(ON_FAILURE), 0);
    ends(w, 3);
    follows(w, 100, again);
    ends(w, 0);
    test_clock_pass(60000);
    world_expect_calls(w, "detach, ");
}

static void on_failure_stops_at_the_maximum_count(void **state)
{
    struct world *w = *state;

    (void)begin(w, WHEN(ON_FAILURE), 2);
    ends(w, 3);
    follows(w, 100, again);
    ends(w, 3);
    follows(w, 200, again);
    ends(w, 3);
    test_clock_pass(60000);
    world_expect_calls(w, "detach, ");
    restart_agent(w);
    world_expect_calls(w, "");
}

static void restart_count_survives_a_restart_of_swarmd(void **state)
{
    struct world *w = *state;
    struct ctr *ctr = begin(w, WHEN(ON_FAILURE), 2);
    char id[CONTAINER_ID_CHARS + 1];
    struct ctr_info i;

    ends(w, 3);
    follows(w, 100, again);
    ctr_get_info(ctr, &i);
    assert_int_equal(i.restarts, 1);
    (void)snprintf(id, sizeof(id), "%s", i.id);
    restart_agent(w);
    ctr_get_info(ctr_table_find(w->ctr_table, id), &i);
    assert_int_equal(i.restarts, 1);
    w->calls[0] = '\0';
    ends(w, 3);
    follows(w, 100, again);
    ends(w, 3); /* the limit of two is reached */
    test_clock_pass(60000);
    world_expect_calls(w, "detach, ");
}

static void stopped_container_is_not_restarted(void **state)
{
    struct world *w = *state;
    struct ctr *ctr = begin(w, WHEN(ALWAYS), 0);

    ctr_stop(ctr, 0);
    world_settle(w);
    assert_int_equal(answers, 1);
    test_clock_pass(60000);
    world_expect_calls(w, "stop 0 0, detach, ");
}

static void stop_during_the_delay_cancels_the_restart(void **state)
{
    struct world *w = *state;
    struct ctr *ctr = begin(w, WHEN(ALWAYS), 0);

    ends(w, 1);
    ctr_stop(ctr, 0);
    test_clock_pass(60000);
    assert_int_equal(answers, 1);
    world_expect_calls(w, "detach, ");
}

static void removal_during_the_delay_cancels_the_restart(void **state)
{
    struct world *w = *state;
    struct ctr *ctr = begin(w, WHEN(ALWAYS), 0);

    ends(w, 1);
    ctr_remove(ctr);
    world_settle(w);
    test_clock_pass(60000);
    assert_int_equal(answers, 1);
    world_expect_calls(w, "detach, remove, ");
}

static void stop_during_creation_cancels_the_restart(void **state)
{
    struct world *w = *state;
    struct ctr *ctr = begin(w, WHEN(ALWAYS), 0);

    ends(w, 1);
    test_clock_pass(100);
    world_expect_calls(w, "detach, create again, ");
    ctr_stop(ctr, 0);
    world_settle(w);
    test_clock_pass(60000);
    assert_int_equal(answers, 1);
    world_expect_calls(w, "stop 0 0, ");
}

static void failed_restart_is_retried(void **state)
{
    struct world *w = *state;

    (void)begin(w, WHEN(ALWAYS), 0);
    ends(w, 1);
    test_clock_pass(100);
    world_fail(w, SW_E_INVALID, "no such user");
    w->calls[0] = '\0';
    test_clock_pass(200);
    world_settle(w);
    world_expect_calls(w, "create again, attach, start, ");
}

/* "port is already allocated" */
static void failed_attach_is_retried_with_the_same_sandbox(void **state)
{
    struct world *w = *state;

    (void)begin(w, WHEN(ALWAYS), 0);
    ends(w, 1);
    test_clock_pass(100);
    world_answer(w);
    world_expect_calls(w, "detach, create again, attach, ");
    world_fail(w, SW_E_CONFLICT, "the port is taken");
    test_clock_pass(200);
    world_settle(w);
    world_expect_calls(w, "attach, start, ");
}

static void exit_while_swarmd_was_down_causes_a_restart(void **state)
{
    struct world *w = *state;

    (void)begin(w, WHEN(UNLESS_STOPPED), 0);
    world_end(w);
    ends(w, 137);
    restart_agent(w);
    world_expect_calls(w, "create again, attach, start, ");
}

/* Without a detach, the new attach would be refused as a duplicate. */
static void exit_during_network_adoption_detaches_before_the_restart(void **state)
{
    struct world *w = *state;

    (void)begin(w, WHEN(ALWAYS), 0);
    world_end(w);
    w->calls[0] = '\0';
    world_begin(w);
    test_clock_pass(0);
    world_answer(w);
    world_expect_calls(w, "readopt, ");
    ends(w, 1);
    world_expect_calls(w, "");
    world_settle(w);
    world_expect_calls(w, "detach, ");
    test_clock_pass(100);
    world_settle(w);
    world_expect_calls(w, "create again, attach, start, ");
}

static void interrupted_restart_is_resumed_by_the_next_swarmd(void **state)
{
    static const Swarm__V1__ContainerRestart__When when[] = { WHEN(ALWAYS), WHEN(ON_FAILURE) };
    struct world *w = *state;

    for (unsigned i = 0; i < 2; i++) {
        w->n_sandboxes = 0;
        (void)begin(w, when[i], 0);
        ends(w, 1);
        test_clock_pass(100);
        world_answer(w);
        world_expect_calls(w, "detach, create again, attach, ");
        restart_agent(w);
        assert_true(w->sandbox[0].ports_closed); /* the next attach binds them again */
        test_clock_pass(100);
        world_settle(w);
        world_expect_calls(w, "attach, start, ");
        ctr_stop(ctr_table_find(w->ctr_table, w->sandbox[0].id), 0);
        world_settle(w);
        ctr_remove(ctr_table_find(w->ctr_table, w->sandbox[0].id));
        world_settle(w);
        w->calls[0] = '\0';
    }
}

static void only_always_restarts_a_stopped_container_after_adoption(void **state)
{
    struct world *w = *state;

    ctr_stop(begin(w, WHEN(UNLESS_STOPPED), 0), 0);
    world_settle(w);
    restart_agent(w);
    world_expect_calls(w, "");
    ctr_remove(ctr_table_find(w->ctr_table, w->sandbox[0].id));
    world_settle(w);
    w->n_sandboxes = 0;
    ctr_stop(begin(w, WHEN(ALWAYS), 0), 0);
    world_settle(w);
    restart_agent(w);
    world_expect_calls(w, "create again, attach, start, ");
}

static void container_that_was_never_started_is_not_restarted(void **state)
{
    struct world *w = *state;
    Swarm__V1__ContainerConfig *s = pb_new(&swarm__v1__container_config__descriptor);

    assert_non_null(s);
    s->container = pb_new(&swarm__v1__container_spec__descriptor);
    s->restart = pb_new(&swarm__v1__container_restart__descriptor);
    assert_true(s->container != NULL && s->restart != NULL);
    s->restart->when = WHEN(ALWAYS);
    ctr_prepare(ctr_new(w->ctr_table, s, &ops, NULL));
    world_settle(w);
    world_end(w);
    ends(w, 137); /* as by a shutdown of the node */
    restart_agent(w);
    world_expect_calls(w, "");
}

/* "docker run -d --restart always -p 80:80 web" fails because the port is in use, and the user runs
 * another container instead. */
static void container_whose_first_start_failed_is_not_restarted(void **state)
{
    struct world *w = *state;
    Swarm__V1__ContainerConfig *s = pb_new(&swarm__v1__container_config__descriptor);
    struct ctr *ctr;

    assert_non_null(s);
    s->container = pb_new(&swarm__v1__container_spec__descriptor);
    s->restart = pb_new(&swarm__v1__container_restart__descriptor);
    assert_true(s->container != NULL && s->restart != NULL);
    s->restart->when = WHEN(ALWAYS);
    s->ports_at_start = true;
    ctr = ctr_new(w->ctr_table, s, NULL, NULL);
    assert_non_null(ctr);
    ctr_prepare(ctr);
    world_settle(w);
    ctr_start(ctr);
    world_fail(w, SW_E_CONFLICT, "the port is taken");
    world_end(w);
    ends(w, 137); /* as by a shutdown of the node */
    restart_agent(w);
    test_clock_pass(60000);
    world_settle(w);
    world_expect_calls(w, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WORLD_CASE(delay_doubles_and_is_reset_by_a_long_run),
        WORLD_CASE(on_failure_does_not_restart_after_a_success),
        WORLD_CASE(on_failure_stops_at_the_maximum_count),
        WORLD_CASE(restart_count_survives_a_restart_of_swarmd),
        WORLD_CASE(stopped_container_is_not_restarted),
        WORLD_CASE(stop_during_the_delay_cancels_the_restart),
        WORLD_CASE(removal_during_the_delay_cancels_the_restart),
        WORLD_CASE(stop_during_creation_cancels_the_restart),
        WORLD_CASE(failed_restart_is_retried),
        WORLD_CASE(failed_attach_is_retried_with_the_same_sandbox),
        WORLD_CASE(exit_while_swarmd_was_down_causes_a_restart),
        WORLD_CASE(exit_during_network_adoption_detaches_before_the_restart),
        WORLD_CASE(interrupted_restart_is_resumed_by_the_next_swarmd),
        WORLD_CASE(only_always_restarts_a_stopped_container_after_adoption),
        WORLD_CASE(container_that_was_never_started_is_not_restarted),
        WORLD_CASE(container_whose_first_start_failed_is_not_restarted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
