/* SPDX-License-Identifier: Apache-2.0
 * The events of a container's life cycle, with dockerd's names and attributes. */
#include <stdio.h>
#include <string.h>

#include "agent/base/event/event.h"
#include "agent/container/ctr.h"
#include "common/base/macro.h"
#include "proto/pb.h"
#include "tests/unit/agent/cluster/worker/world.h"

static struct {
    struct event_reader *reader;
    struct ctr *ctr;
    char got[512];
} t;

static int64_t now(void)
{
    return 1000;
}

/* "die exitCode=3, " */
static bool take(const struct event *e, void *arg)
{
    static const char *const shown[] = { "signal", "exitCode" };
    size_t n = strlen(t.got);

    (void)arg;
    n += (size_t)snprintf(t.got + n, sizeof(t.got) - n, "%s", e->action);
    for (size_t i = 0; i < SW_ARRAY_LEN(shown); i++) {
        const char *value = event_value(e, shown[i]);

        if (value != NULL)
            n += (size_t)snprintf(t.got + n, sizeof(t.got) - n, " %s=%s", shown[i], value);
    }
    (void)snprintf(t.got + n, sizeof(t.got) - n, ", ");
    if (strcmp(e->type, "container") != 0)
        return true;
    assert_string_equal(event_value(e, "name"), "web");
    assert_string_equal(event_value(e, "image"), "web:1");
    assert_string_equal(event_value(e, "com.example.a"), "b");
    assert_int_equal(strlen(e->id), CONTAINER_ID_CHARS);
    return true;
}

static void on_ended(void *arg)
{
    (void)arg;
}

static void expect_events(const char *want)
{
    assert_string_equal(t.got, want);
    t.got[0] = '\0';
}

static Swarm__V1__ContainerConfig *spec(void)
{
    Swarm__V1__ContainerConfig *s = pb_new(&swarm__v1__container_config__descriptor);
    Swarm__V1__Label *l = pb_new(&swarm__v1__label__descriptor);

    s->container = pb_new(&swarm__v1__container_spec__descriptor);
    assert_int_equal(pb_set_string(&s->name, "web"), 0);
    assert_int_equal(pb_set_string(&s->container->image, "web:1"), 0);
    assert_int_equal(pb_set_string(&s->container->stop_signal, "SIGINT"), 0);
    assert_int_equal(pb_set_string(&l->key, "com.example.a"), 0);
    assert_int_equal(pb_set_string(&l->value, "b"), 0);
    assert_int_equal(pb_add(&s->container->n_labels, &s->container->labels, l), 0);
    return s;
}

static struct world *begin(void **state)
{
    const struct event_reader_options o = { .take = take, .ended = on_ended };
    struct world *w = *state;

    world_end(w);
    memset(&t, 0, sizeof(t));
    w->events = event_log_new(now);
    t.reader = event_reader_new(w->events, &o);
    event_reader_go_on(t.reader);
    world_begin(w);
    world_settle(w);
    t.ctr = ctr_new(w->ctr_table, spec(), NULL, NULL);
    assert_non_null(t.ctr);
    return w;
}

static void end(struct world *w)
{
    world_end(w);
    event_log_free(w->events);
    w->events = NULL;
    world_begin(w); /* for the teardown */
    world_settle(w);
}

static void run(struct world *w)
{
    ctr_prepare(t.ctr);
    world_settle(w);
    expect_events("create, ");
    ctr_start(t.ctr);
    world_settle(w);
    expect_events("start, ");
}

static void stop_emits_kill_die_and_stop(void **state)
{
    struct world *w = begin(state);

    run(w);
    ctr_stop(t.ctr, 1500);
    world_settle(w);
    expect_events("kill signal=2, die exitCode=143, stop, ");
    ctr_remove(t.ctr);
    world_settle(w);
    expect_events("destroy, ");
    end(w);
}

/* docker kill, docker rm -f */
static void stop_without_a_grace_period_emits_no_stop_signal(void **state)
{
    struct world *w = begin(state);

    run(w);
    ctr_stop(t.ctr, 0);
    test_clock_pass(0);
    expect_events("");
    world_settle(w);
    expect_events("die exitCode=143, stop, ");
    end(w);
}

static void restart_emits_no_second_create(void **state)
{
    struct world *w = begin(state);

    run(w);
    world_exit(&w->sandbox[0], 3);
    expect_events("die exitCode=3, ");
    ctr_reset(t.ctr);
    ctr_prepare(t.ctr);
    world_settle(w);
    ctr_start(t.ctr);
    world_settle(w);
    expect_events("start, ");
    end(w);
}

static void container_that_never_ran_emits_no_die(void **state)
{
    struct world *w = begin(state);

    ctr_prepare(t.ctr);
    world_settle(w);
    expect_events("create, ");
    ctr_stop(t.ctr, 0);
    world_settle(w);
    expect_events("");
    ctr_remove(t.ctr);
    world_settle(w);
    expect_events("destroy, ");
    end(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WORLD_CASE(stop_emits_kill_die_and_stop),
        WORLD_CASE(stop_without_a_grace_period_emits_no_stop_signal),
        WORLD_CASE(restart_emits_no_second_create),
        WORLD_CASE(container_that_never_ran_emits_no_die),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
