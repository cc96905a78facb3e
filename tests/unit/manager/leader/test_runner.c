/* SPDX-License-Identifier: Apache-2.0
 * When the runner starts, steps and stops loops. tests/sim/system/loops.c has the real loops. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "manager/leader/runner.h"
#include "manager/view/resource/resource.h"
#include "proto/pb.h"
#include "swarm/v1/address.pb-c.h"
#include "tests/unit/manager/api/control/fake.h"

enum { PLAIN, OVERLAPPING, OPTIONAL, LOOPS };

static uv_loop_t event_loop;
static struct runner *runner;
static struct probe {
    struct leader_loop *loop;
    uint64_t node;
    unsigned writes; /* of its node, which it has yet to commit */
    bool discards;
    unsigned steps, steps_without_txn, outcomes;
} probes[LOOPS];

/* These two are only for loops with on_refused(), which test_driver.c has. */
void proposer_claim(struct proposer *p, uint64_t next_key)
{
    (void)p;
    (void)next_key;
    fail();
}

int proposer_propose(struct proposer *p, const Swarm__V1__Transaction *txn, proposer_done *done,
                     void *arg, struct sw_err *err)
{
    (void)p;
    (void)txn;
    (void)done;
    (void)arg;
    fail();
    return err->code;
}

static int64_t step(void *arg, struct txn *x)
{
    struct probe *p = arg;

    p->steps++;
    p->steps_without_txn += x == NULL;
    if (x != NULL && p->writes > 0)
        (void)txn_edit(x, view_object(f.m.view, p->node));
    if (p->discards)
        leader_loop_discard(p->loop);
    return LEADER_LOOP_NEVER;
}

static void on_outcome(void *arg, const struct sw_err *err)
{
    struct probe *p = arg;

    p->outcomes++;
    p->writes -= err->code == 0;
}

static const Swarm__V1__Resource *feature(const struct view *v)
{
    return resource_after(v, RESOURCE_FLOATING_ADDRESS, 0);
}

static bool is_needed(const struct view *v)
{
    return feature(v) != NULL;
}

static void probe_free(void *arg)
{
    memset(arg, 0, sizeof(struct probe));
}

static void *create(void *owner, struct leader_loop *loop)
{
    struct probe *p = owner;

    while (p->loop != NULL)
        p++;
    p->loop = loop;
    p->node = model_node(&f.m, "n", 1000000000, 1 << 30);
    return p;
}

/* Runs all that is due at once. */
static void run(void)
{
    for (int i = 0; i < 20; i++)
        (void)uv_run(&event_loop, UV_RUN_NOWAIT);
}

static void request_write(struct probe *p)
{
    p->writes++;
    leader_loop_wake(p->loop, 0);
    run();
}

static int setup(void **state)
{
    static const struct leader_loop_ops ops[LOOPS] = {
        [PLAIN] = { .step = step, .on_outcome = on_outcome, .free = probe_free },
        [OVERLAPPING] = { .step = step,
                          .on_outcome = on_outcome,
                          .free = probe_free,
                          .steps_while_proposing = true },
        [OPTIONAL] = { .is_needed = is_needed, .step = step, .free = probe_free },
    };
    static const struct leader_loop_row rows[LOOPS] = {
        { "plain", &ops[PLAIN], create },
        { "overlapping", &ops[OVERLAPPING], create },
        { "optional", &ops[OPTIONAL], create },
    };

    (void)fake_setup(state);
    assert_int_equal(uv_loop_init(&event_loop), 0);
    runner = runner_new(&(struct runner_options){
        .loop = &event_loop, .view = f.m.view, .rows = rows, .n_rows = LOOPS, .owner = probes });
    runner_set_leading(runner, true);
    run();
    return 0;
}

static int teardown(void **state)
{
    runner_stop(runner);
    while (f.n > 0)
        decide();
    (void)uv_run(&event_loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&event_loop), 0);
    runner_free(runner);
    return fake_teardown(state);
}

static void idle_loops_step_once_and_leave_no_timer(void **state)
{
    (void)state;
    assert_int_equal(probes[PLAIN].steps, 1);
    assert_int_equal(probes[OPTIONAL].steps, 0);
    assert_false(uv_loop_alive(&event_loop));
}

static void optional_loop_runs_only_while_its_feature_is_in_use(void **state)
{
    const Swarm__V1__FloatingAddress payload = SWARM__V1__FLOATING_ADDRESS__INIT;
    struct txn *x = model_begin(&f.m);

    (void)state;
    (void)resource_create(x, RESOURCE_FLOATING_ADDRESS, "192.0.2.1", &payload);
    model_commit(&f.m, x);
    run();
    assert_int_equal(probes[OPTIONAL].steps, 1);
    x = model_begin(&f.m);
    resource_delete(x, feature(f.m.view));
    model_commit(&f.m, x);
    run();
    assert_false(leader_loop_is_running(probes[OPTIONAL].loop));
    assert_int_equal(probes[OPTIONAL].steps, 1);
}

static void loop_waits_for_its_own_changes_and_not_for_those_of_others(void **state)
{
    (void)state;
    request_write(&probes[PLAIN]);
    request_write(&probes[PLAIN]);
    assert_int_equal(f.n, 1);
    assert_int_equal(probes[PLAIN].steps, 2);
    request_write(&probes[OVERLAPPING]);
    assert_int_equal(f.n, 2);
    decide();
    run();
    assert_int_equal(probes[PLAIN].steps, 3);
    assert_int_equal(f.n, 2);
}

static void overlapping_step_gets_no_transaction(void **state)
{
    (void)state;
    request_write(&probes[OVERLAPPING]);
    request_write(&probes[OVERLAPPING]);
    assert_int_equal(probes[OVERLAPPING].steps_without_txn, 1);
    assert_int_equal(f.n, 1);
}

static void outcome_from_an_earlier_leadership_is_awaited_but_not_reported(void **state)
{
    (void)state;
    request_write(&probes[PLAIN]);
    runner_set_leading(runner, false);
    runner_set_leading(runner, true);
    run();
    assert_int_equal(f.n, 1);
    decide();
    run();
    assert_int_equal(probes[PLAIN].outcomes, 0);
    assert_int_equal(probes[PLAIN].steps, 3);
}

static void failure_is_retried_at_once_three_times_and_then_after_a_pause(void **state)
{
    uint64_t failed_ms = 0;

    (void)state;
    request_write(&probes[PLAIN]);
    for (int i = 0; i < 4; i++) {
        assert_int_equal(f.n, 1);
        failed_ms = uv_now(&event_loop);
        f.fail = SW_E_SEQUENCE;
        decide();
        f.fail = 0;
        run();
    }
    while (f.n == 0)
        assert_true(uv_run(&event_loop, UV_RUN_ONCE) != 0 || f.n > 0);
    assert_true(uv_now(&event_loop) - failed_ms >= 50);
    decide();
    assert_int_equal(probes[PLAIN].writes, 0);
}

static void discarded_changes_are_not_proposed(void **state)
{
    (void)state;
    probes[PLAIN].discards = true;
    request_write(&probes[PLAIN]);
    assert_int_equal(probes[PLAIN].steps, 2);
    assert_int_equal(f.n, 0);
}

static void nothing_starts_after_the_runner_has_stopped(void **state)
{
    (void)state;
    runner_stop(runner);
    runner_set_leading(runner, true);
    request_write(&probes[PLAIN]);
    assert_int_equal(probes[PLAIN].steps, 1);
}

#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(idle_loops_step_once_and_leave_no_timer),
        T(optional_loop_runs_only_while_its_feature_is_in_use),
        T(loop_waits_for_its_own_changes_and_not_for_those_of_others),
        T(overlapping_step_gets_no_transaction),
        T(outcome_from_an_earlier_leadership_is_awaited_but_not_reported),
        T(failure_is_retried_at_once_three_times_and_then_after_a_pause),
        T(discarded_changes_are_not_proposed),
        T(nothing_starts_after_the_runner_has_stopped),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
