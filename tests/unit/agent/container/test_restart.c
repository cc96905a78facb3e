/* SPDX-License-Identifier: Apache-2.0
 * Containers that their node starts again, as docker run --restart asks for. */
#include <stdio.h>
#include <string.h>

#include "agent/container/ctr.h"
#include "proto/pb.h"
#include "tests/unit/agent/worker/world.h"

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

/* One that runs. */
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
    s->ports_at_start = true; /* as of all that people run by hand */
    ctr = ctr_new(w->ctr_table, s, &ops, NULL);
    assert_non_null(ctr);
    ctr_prepare(ctr);
    world_settle(w);
    ctr_start(ctr);
    world_settle(w);
    w->orders[0] = '\0';
    answers = 0;
    return ctr;
}

static void ends(struct world *w, int code)
{
    world_exit(&w->body[0], code);
}

/* What is ordered @ms after its end, and not before. */
static void follows(struct world *w, uint64_t ms, const char *want)
{
    test_clock_pass(ms - 1);
    world_settle(w);
    world_ordered(w, "detach, ");
    test_clock_pass(1);
    world_settle(w);
    world_ordered(w, want + strlen("detach, "));
}

static void restart_agent(struct world *w)
{
    world_end(w);
    w->orders[0] = '\0';
    world_begin(w);
    world_settle(w);
    test_clock_pass(100);
    world_settle(w);
}

static void each_time_it_waits_longer_until_it_has_run_for_a_while(void **state)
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
    assert_int_equal(answers, 0); /* nobody ordered it */
}

static void after_a_success_it_is_not_wanted_again(void **state)
{
    struct world *w = *state;

    (void)begin(w, WHEN(ON_FAILURE), 0);
    ends(w, 3);
    follows(w, 100, again);
    ends(w, 0);
    test_clock_pass(60000);
    world_ordered(w, "detach, ");
}

static void it_is_tried_as_often_as_asked_for(void **state)
{
    struct world *w = *state;

    (void)begin(w, WHEN(ON_FAILURE), 2);
    ends(w, 3);
    follows(w, 100, again);
    ends(w, 3);
    follows(w, 200, again);
    ends(w, 3);
    test_clock_pass(60000);
    world_ordered(w, "detach, ");
    restart_agent(w);
    world_ordered(w, "");
}

static void how_often_it_was_started_again_is_known_to_the_next_agent(void **state)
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
    w->orders[0] = '\0';
    ends(w, 3);
    follows(w, 100, again);
    ends(w, 3); /* twice is enough */
    test_clock_pass(60000);
    world_ordered(w, "detach, ");
}

static void who_stops_it_means_it(void **state)
{
    struct world *w = *state;
    struct ctr *ctr = begin(w, WHEN(ALWAYS), 0);

    ctr_stop(ctr, 0);
    world_settle(w);
    assert_int_equal(answers, 1);
    test_clock_pass(60000);
    world_ordered(w, "stop 0 0, detach, ");
}

static void a_stop_between_two_starts_ends_it(void **state)
{
    struct world *w = *state;
    struct ctr *ctr = begin(w, WHEN(ALWAYS), 0);

    ends(w, 1);
    ctr_stop(ctr, 0);
    test_clock_pass(60000);
    assert_int_equal(answers, 1);
    world_ordered(w, "detach, ");
}

static void one_that_is_removed_between_two_starts_is_gone(void **state)
{
    struct world *w = *state;
    struct ctr *ctr = begin(w, WHEN(ALWAYS), 0);

    ends(w, 1);
    ctr_remove(ctr);
    world_settle(w);
    test_clock_pass(60000);
    assert_int_equal(answers, 1);
    world_ordered(w, "detach, remove, ");
}

static void a_stop_while_it_is_made_again_ends_it(void **state)
{
    struct world *w = *state;
    struct ctr *ctr = begin(w, WHEN(ALWAYS), 0);

    ends(w, 1);
    test_clock_pass(100);
    world_ordered(w, "detach, create again, ");
    ctr_stop(ctr, 0);
    world_settle(w);
    test_clock_pass(60000);
    assert_int_equal(answers, 1);
    world_ordered(w, "stop 0 0, ");
}

static void one_that_can_not_be_started_is_tried_again(void **state)
{
    struct world *w = *state;

    (void)begin(w, WHEN(ALWAYS), 0);
    ends(w, 1);
    test_clock_pass(100);
    world_fail(w, SW_E_INVALID, "no such user");
    w->orders[0] = '\0';
    test_clock_pass(200);
    world_settle(w);
    world_ordered(w, "create again, attach, start, ");
}

/* "port is already allocated" */
static void one_without_a_network_is_tried_again_as_it_is(void **state)
{
    struct world *w = *state;

    (void)begin(w, WHEN(ALWAYS), 0);
    ends(w, 1);
    test_clock_pass(100);
    world_answer(w);
    world_ordered(w, "detach, create again, attach, ");
    world_fail(w, SW_E_CONFLICT, "the port is taken");
    test_clock_pass(200);
    world_settle(w);
    world_ordered(w, "attach, start, ");
}

static void what_ended_without_an_agent_is_started_when_one_is_there(void **state)
{
    struct world *w = *state;

    (void)begin(w, WHEN(UNLESS_STOPPED), 0);
    world_end(w);
    ends(w, 137);
    restart_agent(w);
    world_ordered(w, "create again, attach, start, ");
}

/* Else it is refused: "attached already". */
static void one_that_ends_while_its_network_is_taken_over_gets_another(void **state)
{
    struct world *w = *state;

    (void)begin(w, WHEN(ALWAYS), 0);
    world_end(w);
    w->orders[0] = '\0';
    world_begin(w);
    test_clock_pass(0);
    world_answer(w);
    world_ordered(w, "readopt, ");
    ends(w, 1);
    world_ordered(w, "");
    world_settle(w);
    world_ordered(w, "detach, ");
    test_clock_pass(100);
    world_settle(w);
    world_ordered(w, "create again, attach, start, ");
}

static void nor_is_one_forgotten_that_was_just_being_started_again(void **state)
{
    static const Swarm__V1__ContainerRestart__When when[] = { WHEN(ALWAYS), WHEN(ON_FAILURE) };
    struct world *w = *state;

    for (unsigned i = 0; i < 2; i++) {
        w->n_bodies = 0;
        (void)begin(w, when[i], 0);
        ends(w, 1);
        test_clock_pass(100);
        world_answer(w);
        world_ordered(w, "detach, create again, attach, ");
        restart_agent(w);
        assert_true(w->body[0].ports_back); /* it gets them with its next network */
        test_clock_pass(100);
        world_settle(w);
        world_ordered(w, "attach, start, ");
        ctr_stop(ctr_table_find(w->ctr_table, w->body[0].id), 0);
        world_settle(w);
        ctr_remove(ctr_table_find(w->ctr_table, w->body[0].id));
        world_settle(w);
        w->orders[0] = '\0';
    }
}

static void what_was_stopped_stays_so_unless_it_is_always_wanted(void **state)
{
    struct world *w = *state;

    ctr_stop(begin(w, WHEN(UNLESS_STOPPED), 0), 0);
    world_settle(w);
    restart_agent(w);
    world_ordered(w, "");
    ctr_remove(ctr_table_find(w->ctr_table, w->body[0].id));
    world_settle(w);
    w->n_bodies = 0;
    ctr_stop(begin(w, WHEN(ALWAYS), 0), 0);
    world_settle(w);
    restart_agent(w);
    world_ordered(w, "create again, attach, start, ");
}

static void one_that_was_never_started_is_not_by_itself(void **state)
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
    ends(w, 137); /* a halt */
    restart_agent(w);
    world_ordered(w, "");
}

/* "docker run -d --restart always -p 80:80 web", and the port is taken: its user runs another. */
static void nor_is_one_that_could_not_be_started(void **state)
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
    ends(w, 137); /* a halt */
    restart_agent(w);
    test_clock_pass(60000);
    world_settle(w);
    world_ordered(w, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WORLD_CASE(each_time_it_waits_longer_until_it_has_run_for_a_while),
        WORLD_CASE(after_a_success_it_is_not_wanted_again),
        WORLD_CASE(it_is_tried_as_often_as_asked_for),
        WORLD_CASE(how_often_it_was_started_again_is_known_to_the_next_agent),
        WORLD_CASE(who_stops_it_means_it),
        WORLD_CASE(a_stop_between_two_starts_ends_it),
        WORLD_CASE(one_that_is_removed_between_two_starts_is_gone),
        WORLD_CASE(a_stop_while_it_is_made_again_ends_it),
        WORLD_CASE(one_that_can_not_be_started_is_tried_again),
        WORLD_CASE(one_without_a_network_is_tried_again_as_it_is),
        WORLD_CASE(what_ended_without_an_agent_is_started_when_one_is_there),
        WORLD_CASE(one_that_ends_while_its_network_is_taken_over_gets_another),
        WORLD_CASE(nor_is_one_forgotten_that_was_just_being_started_again),
        WORLD_CASE(what_was_stopped_stays_so_unless_it_is_always_wanted),
        WORLD_CASE(one_that_was_never_started_is_not_by_itself),
        WORLD_CASE(nor_is_one_that_could_not_be_started),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
