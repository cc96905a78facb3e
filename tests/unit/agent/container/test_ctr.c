/* SPDX-License-Identifier: Apache-2.0
 * The operations of ctr.h, step by step, and the callbacks that the owner gets. */
#include <stdio.h>
#include <string.h>

#include "agent/container/ctr.h"
#include "proto/pb.h"
#include "tests/unit/agent/cluster/worker/world.h"

static struct {
    struct ctr *ctr;
    char answers[512]; /* "prepared, started, exit 3, " */
    bool creating;
    bool refuses; /* the owner cannot save the container's id */
    bool has_files;
    unsigned dropped;
} own;

static void record(const char *what)
{
    assert_true(strlen(own.answers) + strlen(what) + 3 < sizeof(own.answers));
    strcat(strcat(own.answers, what), ", ");
}

static void expect_answers(const char *want)
{
    assert_string_equal(own.answers, want);
    own.answers[0] = '\0';
}

static void on_done(void *arg, enum ctr_op op, const struct sw_err *err)
{
    static const char *const names[] = { "prepared", "started", "stopped", "removed" };

    (void)arg;
    if (err != NULL)
        record("not");
    record(names[op]);
    if (err != NULL)
        record(err->msg);
    if (op == CTR_REMOVE)
        own.ctr = NULL;
}

static void on_ended(void *arg, const struct container_exit *exit)
{
    char text[32];

    (void)arg;
    (void)snprintf(text, sizeof(text), "exit %d", exit->code);
    record(text);
}

static void on_ports(void *arg, Swarm__V1__PortConfig *const *ports, size_t n)
{
    char text[32];

    (void)arg;
    for (size_t i = 0; i < n; i++) {
        (void)snprintf(text, sizeof(text), "port %u", ports[i]->published);
        record(text);
    }
}

static int on_creating(void *arg, const char *id, const char *image_id, struct sw_err *err)
{
    (void)arg;
    assert_int_equal(strlen(id), CONTAINER_ID_CHARS);
    assert_string_equal(image_id, "sha256:1");
    own.creating = true;
    return own.refuses ? sw_err_set(err, SW_E_INTERNAL, "no room") : 0;
}

static int ask_files(void *arg, struct sw_err *err)
{
    (void)arg;
    (void)err;
    return own.has_files ? 0 : CTR_NO_FILES;
}

static const struct container_file *files(void *arg, size_t *n)
{
    (void)arg;
    *n = 0;
    record("files");
    return NULL;
}

static void drop_files(void *arg)
{
    (void)arg;
    own.dropped++;
}

static const struct ctr_ops ops = { .done = on_done,
                                    .ended = on_ended,
                                    .ports = on_ports,
                                    .creating = on_creating,
                                    .ask_files = ask_files,
                                    .files = files,
                                    .drop_files = drop_files };

/* "docker run -p 80 web:1" */
static struct world *begin(void **state)
{
    Swarm__V1__ContainerConfig *s = pb_new(&swarm__v1__container_config__descriptor);
    Swarm__V1__PortConfig *p = pb_new(&swarm__v1__port_config__descriptor);
    struct world *w = *state;

    assert_true(s != NULL && p != NULL);
    s->container = pb_new(&swarm__v1__container_spec__descriptor);
    assert_non_null(s->container);
    assert_int_equal(pb_set_string(&s->name, "web"), 0);
    assert_int_equal(pb_set_string(&s->container->image, "web:1"), 0);
    p->target = 80;
    p->mode = SWARM__V1__PORT_CONFIG__MODE__HOST;
    assert_int_equal(pb_add(&s->n_ports, &s->ports, p), 0);
    memset(&own, 0, sizeof(own));
    own.ctr = ctr_new(w->ctr_table, s, &ops, NULL);
    assert_non_null(own.ctr);
    return w;
}

static enum ctr_stage stage(void)
{
    struct ctr_info i;

    ctr_get_info(own.ctr, &i);
    return i.stage;
}

static void container_is_prepared_started_stopped_and_removed(void **state)
{
    struct world *w = begin(state);
    struct ctr_info i;

    ctr_prepare(own.ctr);
    world_expect_calls(w, "create, ");
    assert_true(own.creating);
    world_answer(w);
    world_expect_calls(w, "attach 6/0->80, ");
    expect_answers("");
    world_answer(w);
    expect_answers("port 32768, prepared, ");
    assert_int_equal(stage(), CTR_PREPARED);
    ctr_start(own.ctr);
    world_expect_calls(w, "start, ");
    world_answer(w);
    expect_answers("started, ");
    ctr_get_info(own.ctr, &i);
    assert_int_equal(i.stage, CTR_RUNNING);
    assert_int_equal(i.pid, w->sandbox[0].pid);
    assert_string_equal(i.spec->name, "web");
    assert_ptr_equal(ctr_table_find(w->ctr_table, w->sandbox[0].id), own.ctr);
    ctr_stop(own.ctr, 1500);
    world_expect_calls(w, "stop 0 1500, ");
    world_settle(w);
    expect_answers("exit 143, stopped, ");
    world_expect_calls(w, "detach, ");
    ctr_remove(own.ctr);
    world_settle(w);
    expect_answers("removed, ");
    world_expect_calls(w, "remove, ");
    assert_null(ctr_table_find(w->ctr_table, w->sandbox[0].id));
}

static void stop_during_the_image_fetch_creates_no_sandbox(void **state)
{
    struct world *w = begin(state);

    w->no_image = true;
    ctr_prepare(own.ctr);
    world_expect_calls(w, "fetch web:1, ");
    assert_int_equal(stage(), CTR_FETCHING);
    ctr_stop(own.ctr, 0);
    test_clock_pass(0);
    expect_answers("not, prepared, stopped before it was prepared, stopped, ");
    world_settle(w); /* the fetch completes anyway */
    world_expect_calls(w, "");
    ctr_remove(own.ctr);
    world_settle(w);
    expect_answers("removed, ");
    assert_false(own.creating);
}

static void stop_during_creation_ends_the_sandbox_unstarted(void **state)
{
    struct world *w = begin(state);

    ctr_prepare(own.ctr);
    ctr_stop(own.ctr, 0);
    test_clock_pass(0);
    expect_answers("");
    world_expect_calls(w, "create, ");
    world_answer(w);
    expect_answers("not, prepared, stopped before it was prepared, ");
    world_expect_calls(w, "stop 0 0, ");
    world_settle(w);
    expect_answers("exit 143, stopped, ");
}

static void files_are_held_until_the_sandbox_is_created(void **state)
{
    static const struct sw_err none = { 0 };
    struct world *w = begin(state);

    own.has_files = true;
    ctr_prepare(own.ctr);
    world_settle(w);
    world_expect_calls(w, "");
    assert_int_equal(own.dropped, 0);
    ctr_files_ready(own.ctr, &none);
    expect_answers("files, ");
    assert_int_equal(own.dropped, 1);
    world_settle(w);
    expect_answers("port 32768, prepared, ");
}

static void stop_drops_the_files(void **state)
{
    struct world *w = begin(state);

    own.has_files = true;
    ctr_prepare(own.ctr);
    ctr_stop(own.ctr, 0);
    assert_int_equal(own.dropped, 1);
    world_settle(w);
    expect_answers("not, prepared, stopped before it was prepared, stopped, ");
}

/* As on a full disk. After a restart of swarmd, the container would have no owner. */
static void no_sandbox_is_created_if_the_owner_cannot_save_the_id(void **state)
{
    struct world *w = begin(state);

    own.refuses = true;
    ctr_prepare(own.ctr);
    world_settle(w);
    expect_answers("not, prepared, no room, ");
    world_expect_calls(w, "");
}

static void dead_container_is_created_again_after_a_reset(void **state)
{
    struct world *w = begin(state);

    ctr_prepare(own.ctr);
    world_settle(w);
    ctr_start(own.ctr);
    world_settle(w);
    world_exit(&w->sandbox[0], 3);
    expect_answers("port 32768, prepared, started, exit 3, ");
    w->calls[0] = '\0';
    ctr_reset(own.ctr);
    ctr_prepare(own.ctr);
    world_settle(w);
    ctr_start(own.ctr);
    world_settle(w);
    world_expect_calls(w, "create again, attach 6/32768->80, start, ");
    expect_answers("port 32768, prepared, started, ");
}

static void exit_during_the_start_fails_the_start(void **state)
{
    struct world *w = begin(state);

    ctr_prepare(own.ctr);
    world_settle(w);
    ctr_start(own.ctr);
    world_exit(&w->sandbox[0], 137);
    expect_answers(
        "port 32768, prepared, not, started, the container ended before it was started, ");
    ctr_remove(own.ctr);
    world_settle(w);
    expect_answers("removed, ");
}

static void container_works_without_an_owner(void **state)
{
    struct world *w = begin(state);

    ctr_claim(own.ctr, NULL, NULL);
    ctr_prepare(own.ctr);
    world_settle(w);
    ctr_start(own.ctr);
    world_settle(w);
    world_exit(&w->sandbox[0], 0);
    assert_int_equal(stage(), CTR_DEAD);
    ctr_remove(own.ctr);
    world_settle(w);
    assert_null(ctr_table_find(w->ctr_table, w->sandbox[0].id));
    expect_answers("");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WORLD_CASE(container_is_prepared_started_stopped_and_removed),
        WORLD_CASE(stop_during_the_image_fetch_creates_no_sandbox),
        WORLD_CASE(stop_during_creation_ends_the_sandbox_unstarted),
        WORLD_CASE(files_are_held_until_the_sandbox_is_created),
        WORLD_CASE(stop_drops_the_files),
        WORLD_CASE(no_sandbox_is_created_if_the_owner_cannot_save_the_id),
        WORLD_CASE(dead_container_is_created_again_after_a_reset),
        WORLD_CASE(exit_during_the_start_fails_the_start),
        WORLD_CASE(container_works_without_an_owner),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
