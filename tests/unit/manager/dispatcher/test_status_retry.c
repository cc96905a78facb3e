/* SPDX-License-Identifier: Apache-2.0
 * What a node reported reaches the store, whatever happens to the first attempts. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include "common/base/alloc.h"
#include "manager/dispatcher/status.h"
#include "proto/pb.h"
#include "tests/lib/test_clock.h"
#include "tests/sim/model.h"
#include "tests/unit/manager/dispatcher/proposals.h"

#define GIB (1ll << 30)
#define CPU 1000000000ll

struct fixture {
    uv_loop_t loop;
    struct model m;
    struct status_queue *q;
    uint64_t node, task;
};

static void run_until(struct fixture *f, unsigned attempts)
{
    for (unsigned i = 0; i < 5000 && proposals.attempts < attempts; i++) {
        struct sw_err err = { .code = proposals.result };
        proposer_done *done = proposals.done;

        proposals.done = NULL;
        if (done != NULL)
            done(proposals.arg, 1, &err);
        (void)uv_run(&f->loop, UV_RUN_NOWAIT);
        (void)usleep(1000);
    }
    assert_true(proposals.attempts >= attempts);
}

static int setup(void **state)
{
    static struct fixture f;
    uint64_t web;

    memset(&f, 0, sizeof(f));
    memset(&proposals, 0, sizeof(proposals));
    test_clock_reset();
    assert_int_equal(uv_loop_init(&f.loop), 0);
    model_init(&f.m, 3);
    proposals.m = &f.m;
    f.node = model_node(&f.m, "n0", 4 * CPU, 8 * GIB);
    web = model_create(&f.m, VIEW_SERVICE, build_service("web", 1));
    model_settle(&f.m);
    f.task = model_in_slot(&f.m, web, 1);
    f.q = status_queue_new(&f.loop, NULL, f.m.view, NULL);
    assert_non_null(f.q);
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    struct sw_err err = { 0 };

    if (proposals.done != NULL)
        proposals.done(proposals.arg, 1, &err);
    status_queue_free(f->q);
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&f->loop), 0);
    model_fini(&f->m);
    return 0;
}

static void report(struct fixture *f, Swarm__V1__TaskState state, const char *message)
{
    Swarm__V1__TaskStatusReport r = SWARM__V1__TASK_STATUS_REPORT__INIT;
    Swarm__V1__TaskStatus s = SWARM__V1__TASK_STATUS__INIT;

    s.state = state;
    s.timestamp_ns = 5;
    s.message = (char *)(uintptr_t)message;
    r.task = f->task;
    r.status = &s;
    status_queue_add(f->q, f->node, &r);
}

static Swarm__V1__TaskState state_of(struct fixture *f)
{
    return status_state(model_task(&f->m, f->task));
}

static void one_that_cannot_be_proposed_is_tried_again(void **state)
{
    struct fixture *f = *state;

    proposals.refuse_now = SW_E_NO_LEADER; /* as during a leadership transfer that fails */
    report(f, TASK_STATE(RUNNING), "started");
    run_until(f, 2);
    assert_int_equal(state_of(f), TASK_STATE(ASSIGNED));
    proposals.refuse_now = 0;
    run_until(f, 3);
    assert_int_equal(state_of(f), TASK_STATE(RUNNING));
}

static void one_that_was_not_written_is_tried_again(void **state)
{
    struct fixture *f = *state;

    proposals.fail_later = SW_E_EXHAUSTED;
    report(f, TASK_STATE(RUNNING), "started");
    run_until(f, 1);
    proposals.fail_later = 0;
    run_until(f, 2);
    assert_int_equal(state_of(f), TASK_STATE(RUNNING));
}

/* Runs until no timer is pending. The loop uses the real clock. */
static void drain(struct fixture *f)
{
    struct sw_err err = { 0 };

    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    if (proposals.done != NULL)
        sw_steal(proposals.done)(proposals.arg, 1, &err);
}

static const char *message_of(struct fixture *f)
{
    return model_task(&f->m, f->task)->status->message;
}

static void message_reverted_during_its_write_is_reverted_in_the_store(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__TaskStatus *second;
    struct txn *x;

    report(f, TASK_STATE(PREPARING), "first");
    drain(f);
    report(f, TASK_STATE(PREPARING), "second");
    proposals.fail_later = SW_E_EXHAUSTED; /* so that it is committed only below */
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    proposals.fail_later = 0;
    report(f, TASK_STATE(PREPARING), "first");
    second = pb_clone(model_task(&f->m, f->task)->status);
    assert_int_equal(pb_set_string(&second->message, "second"), 0);
    x = model_begin(&f->m);
    txn_task_status(x, f->task, second);
    model_commit(&f->m, x);
    drain(f);
    drain(f);
    assert_string_equal(message_of(f), "first");
}

static void long_text_is_truncated_at_a_character_boundary(void **state)
{
    struct fixture *f = *state;
    SW_CLEANUP(sw_free_ptr) char *text = sw_asprintf("%1023s\xc3\xa4%60000s", "", "");

    report(f, TASK_STATE(RUNNING), text);
    drain(f);
    assert_int_equal(state_of(f), TASK_STATE(RUNNING));
    assert_int_equal(strlen(message_of(f)), 1023);
}

static void oversized_ports_and_unknown_states_are_refused(void **state)
{
    struct fixture *f = *state;
    SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("%5000s", "");
    Swarm__V1__TaskStatusReport r = SWARM__V1__TASK_STATUS_REPORT__INIT;
    Swarm__V1__TaskStatus s = SWARM__V1__TASK_STATUS__INIT;
    Swarm__V1__PortConfig port = SWARM__V1__PORT_CONFIG__INIT;
    Swarm__V1__PortConfig *ports[] = { &port };

    port.name = name;
    s.state = TASK_STATE(RUNNING);
    s.host_ports = ports;
    s.n_host_ports = 1;
    r.task = f->task;
    r.status = &s;
    status_queue_add(f->q, f->node, &r);
    drain(f);
    report(f, TASK_STATE(ACCEPTED) + 1, "a small step");
    drain(f);
    assert_int_equal(proposals.attempts, 0);
}

static void report_padded(struct fixture *f, Swarm__V1__TaskState state, unsigned number)
{
    SW_CLEANUP(sw_free_ptr) char *text = sw_asprintf("%-1010u", number); /* a status of 1 KiB */

    report(f, state, text);
    drain(f);
}

static void messages_are_rate_limited_but_state_changes_are_not(void **state)
{
    struct fixture *f = *state;
    unsigned before;

    for (unsigned i = 0; i < 600; i++)
        report_padded(f, TASK_STATE(PREPARING), i);
    assert_in_range(proposals.attempts, 500, 520);
    before = proposals.attempts;
    test_clock_pass(200);
    status_queue_look(f->q);
    drain(f);
    assert_int_equal(proposals.attempts, before + 1);
    assert_int_equal(strncmp(message_of(f), "599 ", 4), 0);

    report_padded(f, TASK_STATE(PREPARING), 600);
    report_padded(f, TASK_STATE(PREPARING), 601);
    report_padded(f, TASK_STATE(RUNNING), 602);
    assert_int_equal(state_of(f), TASK_STATE(RUNNING));
    report_padded(f, TASK_STATE(COMPLETE), 603);
    report_padded(f, TASK_STATE(FAILED), 604); /* it has already ended */
    assert_int_equal(state_of(f), TASK_STATE(COMPLETE));
}

static void after_a_loss_of_leadership_nothing_is_left(void **state)
{
    struct fixture *f = *state;

    proposals.refuse_now = SW_E_NO_LEADER;
    report(f, TASK_STATE(RUNNING), "started");
    run_until(f, 1);
    status_queue_clear(f->q);
    proposals.refuse_now = 0;
    for (unsigned i = 0; i < 150; i++) {
        (void)uv_run(&f->loop, UV_RUN_NOWAIT);
        (void)usleep(1000);
    }
    assert_int_equal(proposals.attempts, 1);
    assert_int_equal(state_of(f), TASK_STATE(ASSIGNED));
}

/* A node's clock may be off by years. */
static void applied_time_uses_the_managers_clock(void **state)
{
    struct fixture *f = *state;
    const Swarm__V1__TaskStatus *s;

    report(f, TASK_STATE(RUNNING), "started");
    run_until(f, 1);
    s = model_task(&f->m, f->task)->status;
    assert_int_equal(s->timestamp_ns, 5);
    assert_int_equal(s->applied_ns, TEST_REAL_NS);
    assert_int_equal(s->running_ns, TEST_REAL_NS);
    test_clock_pass(3000);
    report(f, TASK_STATE(FAILED), "task: non-zero exit (1)");
    run_until(f, 2);
    s = model_task(&f->m, f->task)->status;
    assert_int_equal(s->applied_ns, TEST_REAL_NS + 3 * SW_NS_PER_S);
    assert_int_equal(s->running_ns, TEST_REAL_NS);
}

static void queued_status_from_before_a_reboot_does_not_make_the_task_healthy(void **state)
{
    struct fixture *f = *state;

    report(f, TASK_STATE(RUNNING), "started");
    assert_false(status_queue_mark_restarting(f->q, f->task));
    drain(f);
    assert_int_equal(state_of(f), TASK_STATE(RUNNING));
    assert_int_not_equal(status_current_state(model_task(&f->m, f->task)), TASK_STATE(RUNNING));
    report(f, TASK_STATE(RUNNING), "started");
    drain(f);
    assert_int_equal(status_current_state(model_task(&f->m, f->task)), TASK_STATE(RUNNING));
}

static void proposed_status_from_before_a_reboot_is_reported_and_marked_for_a_retry(void **state)
{
    struct fixture *f = *state;

    proposals.fail_later = SW_E_EXHAUSTED;
    report(f, TASK_STATE(RUNNING), "started");
    run_until(f, 1);
    assert_true(status_queue_mark_restarting(f->q, f->task));
    proposals.fail_later = 0;
    run_until(f, 2);
    assert_true(model_task(&f->m, f->task)->status->restarting);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(x) cmocka_unit_test_setup_teardown(x, setup, teardown)
        T(one_that_cannot_be_proposed_is_tried_again),
        T(one_that_was_not_written_is_tried_again),
        T(message_reverted_during_its_write_is_reverted_in_the_store),
        T(long_text_is_truncated_at_a_character_boundary),
        T(oversized_ports_and_unknown_states_are_refused),
        T(messages_are_rate_limited_but_state_changes_are_not),
        T(after_a_loss_of_leadership_nothing_is_left),
        T(applied_time_uses_the_managers_clock),
        T(queued_status_from_before_a_reboot_does_not_make_the_task_healthy),
        T(proposed_status_from_before_a_reboot_is_reported_and_marked_for_a_retry),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
