/* SPDX-License-Identifier: Apache-2.0
 * Standalone containers: the queue of requests from many clients. */
#include <stdio.h>
#include <string.h>

#include "agent/container/standalone.h"
#include "common/base/alloc.h"
#include "proto/pb.h"
#include "tests/unit/agent/cluster/worker/world.h"

static struct {
    struct standalone_table *standalone_table;
    char id[CONTAINER_ID_CHARS + 1];
    char answers[512]; /* "done, not modified, exit 3, " */
} t;

static void record(const char *what)
{
    assert_true(strlen(t.answers) + strlen(what) + 3 < sizeof(t.answers));
    strcat(strcat(t.answers, what), ", ");
}

static void expect_answers(const char *want)
{
    assert_string_equal(t.answers, want);
    t.answers[0] = '\0';
}

static void on_created(void *arg, const char *id, const struct sw_err *err)
{
    (void)arg;
    (void)snprintf(t.id, sizeof(t.id), "%s", id != NULL ? id : "");
    record(err == NULL ? "created" : err->msg);
}

static void on_done(void *arg, const struct sw_err *err)
{
    (void)arg;
    record(err == NULL ? "done" : (err->code == SW_E_NOT_MODIFIED ? "not modified" : err->msg));
}

static void on_over(struct ctr_wait *w, int code)
{
    char text[32];

    (void)w;
    (void)snprintf(text, sizeof(text), "exit %d", code);
    record(text);
}

static Swarm__V1__ContainerConfig *spec(const char *name)
{
    Swarm__V1__ContainerConfig *s = pb_new(&swarm__v1__container_config__descriptor);

    assert_non_null(s);
    s->container = pb_new(&swarm__v1__container_spec__descriptor);
    s->options = pb_new(&swarm__v1__standalone_options__descriptor);
    s->restart = pb_new(&swarm__v1__container_restart__descriptor);
    s->ports_at_start = true;
    assert_true(s->container != NULL && s->options != NULL && s->restart != NULL);
    assert_int_equal(pb_set_string(&s->name, name), 0);
    return s;
}

static void create(struct world *w, Swarm__V1__ContainerConfig *s)
{
    struct sw_err err;

    if (t.standalone_table == NULL) {
        t.standalone_table = standalone_table_new(NULL, w->ctr_table);
        standalone_table_ready(t.standalone_table);
    }
    assert_int_equal(standalone_create(t.standalone_table, s, on_created, NULL, &err), 0);
    world_settle(w);
    expect_answers("created, ");
    world_expect_calls(w, "create, ");
}

static void request(enum standalone_action what, bool force)
{
    const struct standalone_request o = {
        .what = what, .grace_ms = 5000, .force = force, .done = on_done
    };

    standalone_request(standalone_find(t.standalone_table, t.id), &o);
}

static int teardown(void **state)
{
    standalone_table_free(t.standalone_table);
    memset(&t, 0, sizeof(t));
    return world_teardown(state);
}
#define CASE(f) cmocka_unit_test_setup_teardown(f, world_setup, teardown)

static void requests_run_in_order(void **state)
{
    struct world *w = *state;

    create(w, spec("web"));
    request(STANDALONE_START, false);
    request(STANDALONE_START, false);
    request(STANDALONE_REMOVE, false);
    world_settle(w);
    assert_non_null(
        strstr(t.answers, "done, not modified, You cannot remove a running container "));
    t.answers[0] = '\0';
    world_expect_calls(w, "attach, start, ");
    request(STANDALONE_RESTART, false);
    world_settle(w);
    expect_answers("done, ");
    world_expect_calls(w, "stop 0 5000, detach, create again, attach, start, ");
    request(STANDALONE_STOP, false);
    request(STANDALONE_STOP, false);
    request(STANDALONE_REMOVE, false);
    world_settle(w);
    expect_answers("done, not modified, done, ");
    world_expect_calls(w, "stop 0 5000, detach, remove, ");
    assert_null(standalone_find(t.standalone_table, t.id));
}

static void shorter_grace_period_takes_effect_at_once(void **state)
{
    struct world *w = *state;

    create(w, spec(""));
    request(STANDALONE_START, false);
    world_settle(w);
    request(STANDALONE_STOP, false);
    test_clock_pass(0);
    world_expect_calls(w, "attach, start, stop 0 5000, ");
    request(STANDALONE_REMOVE, true);
    world_expect_calls(w, "stop 0 0, ");
    world_settle(w);
    expect_answers("done, done, done, ");
    world_expect_calls(w, "detach, remove, ");
}

/* A process in uninterruptible sleep. Requests time out, and work again once it has exited. */
static void request_times_out_if_the_process_survives_sigkill(void **state)
{
    struct world *w = *state;

    create(w, spec("stuck"));
    request(STANDALONE_START, false);
    world_settle(w);
    expect_answers("done, ");
    request(STANDALONE_STOP, false);
    test_clock_pass(16000);
    expect_answers("");
    test_clock_pass(2000);
    expect_answers(
        "cannot stop container: stuck: tried to kill it, but it does not exit: its process is "
        "blocked in the kernel, for example on a disk or a file server, ");
    request(STANDALONE_START, false);
    request(STANDALONE_REMOVE, true);
    test_clock_pass(12001);
    assert_non_null(strstr(t.answers, "not modified, cannot remove container: stuck: "));
    t.answers[0] = '\0';
    world_expect_calls(w, "attach, start, stop 0 5000, stop 0 0, ");
    request(STANDALONE_REMOVE, true);
    test_clock_pass(0);
    world_settle(w);
    expect_answers("done, ");
    world_expect_calls(w, "stop 0 0, detach, remove, ");
    assert_null(standalone_find(t.standalone_table, t.id));
}

static void earlier_of_two_deadlines_applies(void **state)
{
    const struct standalone_request patient = { .what = STANDALONE_STOP,
                                                .grace_ms = 60000,
                                                .done = on_done };
    struct world *w = *state;

    create(w, spec("stuck"));
    request(STANDALONE_START, false);
    world_settle(w);
    expect_answers("done, ");
    request(STANDALONE_STOP, false); /* 5 s */
    test_clock_pass(0);
    standalone_request(standalone_find(t.standalone_table, t.id), &patient);
    test_clock_pass(16999);
    expect_answers("");
    test_clock_pass(1);
    assert_non_null(strstr(t.answers, "cannot stop container: stuck: "));
    world_settle(w);
}

/* The exit caused by "docker restart" does not trigger --rm. */
static void auto_remove_does_not_apply_to_a_restart(void **state)
{
    struct world *w = *state;
    struct standalone_request term = {
        .what = STANDALONE_RESTART, .signo = 15, .grace_ms = 5000, .done = on_done
    };
    Swarm__V1__ContainerConfig *s = spec("once");

    s->options->auto_remove = true;
    create(w, s);
    request(STANDALONE_START, false);
    request(STANDALONE_RESTART, false);
    world_settle(w);
    expect_answers("done, done, ");
    world_expect_calls(w, "attach, start, stop 0 5000, detach, create again, attach, start, ");
    standalone_request(standalone_find(t.standalone_table, t.id), &term);
    world_settle(w);
    expect_answers("done, ");
    world_expect_calls(w, "stop 15 5000, detach, create again, attach, start, ");
    assert_non_null(standalone_find(t.standalone_table, t.id));
    world_exit(&w->sandbox[0], 0);
    world_settle(w);
    world_expect_calls(w, "detach, remove, ");
    assert_null(standalone_find(t.standalone_table, t.id));
}

static void start_during_an_automatic_restart_is_not_modified(void **state)
{
    struct world *w = *state;
    Swarm__V1__ContainerConfig *s = spec("loops");

    s->restart->when = SWARM__V1__CONTAINER_RESTART__WHEN__ALWAYS;
    create(w, s);
    request(STANDALONE_START, false);
    world_settle(w);
    world_exit(&w->sandbox[0], 1);
    test_clock_pass(100);
    world_expect_calls(w, "attach, start, detach, create again, ");
    request(STANDALONE_START, false);
    test_clock_pass(0);
    world_expect_calls(w, "");
    world_settle(w);
    expect_answers("done, not modified, ");
    world_expect_calls(w, "attach, start, ");
}

static void wait_reports_the_exit_and_the_removal(void **state)
{
    struct world *w = *state;
    struct ctr_wait now = { .until = CTR_NOT_RUNNING, .done = on_over };
    struct ctr_wait next = { .until = CTR_NEXT_EXIT, .done = on_over };
    struct ctr_wait gone = { .until = CTR_REMOVED, .done = on_over };
    Swarm__V1__ContainerConfig *s = spec("once");

    s->options->auto_remove = true;
    create(w, s);
    assert_false(ctr_wait(standalone_ctr(standalone_find(t.standalone_table, t.id)), &now));
    assert_true(ctr_wait(standalone_ctr(standalone_find(t.standalone_table, t.id)), &next));
    assert_true(ctr_wait(standalone_ctr(standalone_find(t.standalone_table, t.id)), &gone));
    request(STANDALONE_START, false);
    world_settle(w);
    expect_answers("done, ");
    world_exit(&w->sandbox[0], 3);
    expect_answers("exit 3, ");
    world_settle(w);
    expect_answers("exit 3, ");
    assert_null(standalone_find(t.standalone_table, t.id));
}

/* "docker wait" during the restart delay waits for the next exit. */
static void wait_on_a_restarting_container_lasts_until_the_next_exit(void **state)
{
    struct world *w = *state;
    struct ctr_wait now = { .until = CTR_NOT_RUNNING, .done = on_over };
    Swarm__V1__ContainerConfig *s = spec("loops");

    s->restart->when = SWARM__V1__CONTAINER_RESTART__WHEN__ALWAYS;
    create(w, s);
    request(STANDALONE_START, false);
    world_settle(w);
    world_exit(&w->sandbox[0], 1);
    expect_answers("done, ");
    assert_true(ctr_wait(standalone_ctr(standalone_find(t.standalone_table, t.id)), &now));
    test_clock_pass(100);
    world_settle(w);
    expect_answers("");
    world_exit(&w->sandbox[0], 5);
    expect_answers("exit 5, ");
}

static void failed_start_reports_its_error_and_triggers_auto_remove(void **state)
{
    struct world *w = *state;
    struct ctr_wait gone = { .until = CTR_REMOVED, .done = on_over };
    Swarm__V1__ContainerConfig *s = spec("bad");

    s->options->auto_remove = true;
    create(w, s);
    assert_true(ctr_wait(standalone_ctr(standalone_find(t.standalone_table, t.id)), &gone));
    request(STANDALONE_START, false);
    test_clock_pass(0);
    world_answer(w); /* attach */
    world_fail(w, SW_E_INVALID, "exec: \"x\": executable file not found in $PATH");
    world_settle(w);
    expect_answers("exec: \"x\": executable file not found in $PATH, exit 127, ");
}

static void names_are_validated_unique_and_generated(void **state)
{
    struct world *w = *state;
    struct sw_err err;
    struct ctr_info i;

    create(w, spec("web"));
    assert_int_equal(standalone_create(t.standalone_table, spec("web"), on_created, NULL, &err),
                     SW_E_CONFLICT);
    assert_non_null(strstr(err.msg, t.id));
    assert_int_equal(standalone_create(t.standalone_table, spec("a b"), on_created, NULL, &err),
                     SW_E_INVALID);
    create(w, spec(""));
    ctr_get_info(standalone_ctr(standalone_find(t.standalone_table, t.id)), &i);
    assert_non_null(strchr(i.spec->name, '_'));
}

static void requests_wait_until_adoption_is_complete(void **state)
{
    struct world *w = *state;

    create(w, spec("web"));
    request(STANDALONE_START, false);
    world_settle(w);
    standalone_table_free(t.standalone_table);
    world_end(w);
    world_exit(&w->sandbox[0], 4);
    w->calls[0] = '\0';
    world_begin(w);
    t.standalone_table = standalone_table_new(NULL, w->ctr_table);
    expect_answers("done, ");
    request(STANDALONE_START, false); /* before adoption is complete */
    world_settle(w);
    expect_answers("");
    standalone_table_ready(t.standalone_table);
    assert_int_equal(standalone_exit_code(standalone_find(t.standalone_table, t.id)), 4);
    world_settle(w);
    expect_answers("done, ");
    world_expect_calls(w, "create again, attach, start, ");
}

/* Leaves a running --rm container behind, as a swarmd that exits does. */
static void exit_with_an_auto_remove_container(struct world *w)
{
    Swarm__V1__ContainerConfig *s = spec("once");

    s->options->auto_remove = true;
    create(w, s);
    request(STANDALONE_START, false);
    world_settle(w);
    expect_answers("done, ");
    standalone_table_free(sw_steal(t.standalone_table));
    world_end(w);
}

/* Its root was mounted volatile, so its files may be incomplete after a power failure. */
static void auto_remove_precedes_a_start_requested_during_adoption(void **state)
{
    struct world *w = *state;

    exit_with_an_auto_remove_container(w);
    world_exit(&w->sandbox[0], CONTAINER_EXIT_LOST);
    w->calls[0] = '\0';
    world_begin(w);
    t.standalone_table = standalone_table_new(NULL, w->ctr_table);
    request(STANDALONE_START, false);
    world_settle(w);
    standalone_table_ready(t.standalone_table);
    world_settle(w);
    expect_answers("No such container, ");
    world_expect_calls(w, "remove, ");
}

static void auto_remove_applies_to_a_container_that_cannot_be_adopted(void **state)
{
    struct world *w = *state;

    exit_with_an_auto_remove_container(w);
    world_exit(&w->sandbox[0], 0);
    w->sandbox[0].removed = true; /* a power failure took the bundle's spec.pb */
    world_begin(w);
    t.standalone_table = standalone_table_new(NULL, w->ctr_table);
    world_settle(w);
    assert_non_null(standalone_find(t.standalone_table, t.id));
    standalone_table_ready(t.standalone_table);
    world_settle(w);
    assert_null(standalone_find(t.standalone_table, t.id));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(requests_run_in_order),
        CASE(shorter_grace_period_takes_effect_at_once),
        CASE(request_times_out_if_the_process_survives_sigkill),
        CASE(earlier_of_two_deadlines_applies),
        CASE(auto_remove_does_not_apply_to_a_restart),
        CASE(start_during_an_automatic_restart_is_not_modified),
        CASE(wait_reports_the_exit_and_the_removal),
        CASE(wait_on_a_restarting_container_lasts_until_the_next_exit),
        CASE(failed_start_reports_its_error_and_triggers_auto_remove),
        CASE(names_are_validated_unique_and_generated),
        CASE(requests_wait_until_adoption_is_complete),
        CASE(auto_remove_precedes_a_start_requested_during_adoption),
        CASE(auto_remove_applies_to_a_container_that_cannot_be_adopted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
