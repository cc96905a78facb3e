/* SPDX-License-Identifier: Apache-2.0
 * Control loops whose changes the store refuses. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "manager/leader/driver.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

/* ---- a proposer whose transactions are decided in the next turn of the loop ---- */

static struct {
    struct model m;
    uv_loop_t loop;
    uv_check_t check;
    uv_idle_t idle; /* turns without waiting */
    struct {
        proposer_done *done;
        void *arg;
        Swarm__V1__Transaction *txn;
    } queue[64];
    unsigned n, proposed;
    unsigned refuse; /* so many from now on */
} t;

bool proposer_may_change_services(const struct proposer *p)
{
    (void)p;
    return false;
}

uint64_t proposer_keys(const struct proposer *p)
{
    (void)p;
    return t.m.next_key;
}

void proposer_claim(struct proposer *p, uint64_t next_key)
{
    (void)p;
    if (next_key > t.m.next_key)
        t.m.next_key = next_key;
}

const struct txn_random *proposer_random(void)
{
    return &t.m.rnd;
}

static void nothing(uv_idle_t *idle)
{
    (void)idle;
}

int proposer_propose(struct proposer *p, const Swarm__V1__Transaction *txn, proposer_done *done,
                     void *arg, struct sw_err *err)
{
    (void)p;
    (void)err;
    assert_in_range(t.n, 0, 63);
    t.proposed++;
    t.queue[t.n].done = done;
    t.queue[t.n].arg = arg;
    t.queue[t.n++].txn = pb_clone(txn);
    (void)uv_idle_start(&t.idle, nothing);
    return 0;
}

static void decide(uv_check_t *check)
{
    unsigned n = t.n;

    (void)check;
    t.n = 0;
    (void)uv_idle_stop(&t.idle);
    for (unsigned i = 0; i < n; i++) {
        Swarm__V1__Transaction *txn = t.queue[i].txn;
        struct sw_err err = { 0 };

        if (t.refuse > 0 && t.refuse--)
            (void)sw_err_set(&err, SW_E_NOT_FOUND, "not found");
        else if (view_check(t.m.view, txn, &err) == 0)
            assert_int_equal(view_apply(t.m.view, txn, ++t.m.index), 0);
        pb_free(txn);
        t.queue[i].done(t.queue[i].arg, t.m.index, &err);
    }
}

int proposer_propose_all(struct proposer *p, struct txn *x, proposer_done *done, void *arg,
                         struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Transaction *txn = NULL;

    proposer_claim(p, txn_next_key(x));
    assert_int_equal(txn_take(x, &txn), 0);
    txn_free(x);
    return proposer_propose(p, txn, done, arg, err);
}

static void *create(void *owner, struct leader_loop *loop)
{
    (void)owner;
    return driver_new(loop, t.m.view, NULL);
}

static int setup(void **state)
{
    static const struct leader_loop_row row = { "driver", &driver_loop_ops, create };

    memset(&t, 0, sizeof(t));
    model_init(&t.m, 5);
    assert_int_equal(uv_loop_init(&t.loop), 0);
    (void)uv_check_init(&t.loop, &t.check);
    (void)uv_idle_init(&t.loop, &t.idle);
    (void)uv_check_start(&t.check, decide);
    (void)model_node(&t.m, "n1", 8000000000, 8ll << 30);
    (void)model_create(&t.m, VIEW_SERVICE, build_service("web", 1));
    *state = runner_new(
        &(struct runner_options){ .loop = &t.loop, .view = t.m.view, .rows = &row, .n_rows = 1 });
    return 0;
}

static int teardown(void **state)
{
    t.refuse = 0;
    runner_stop(*state);
    while (t.n > 0)
        (void)uv_run(&t.loop, UV_RUN_NOWAIT);
    uv_close((uv_handle_t *)&t.check, NULL);
    uv_close((uv_handle_t *)&t.idle, NULL);
    (void)uv_run(&t.loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&t.loop), 0);
    runner_free(*state);
    model_fini(&t.m);
    return 0;
}

static void on_time(uv_timer_t *timer)
{
    *(bool *)timer->data = true;
}

static void run_for(uint64_t ms)
{
    bool over = false;
    uv_timer_t timer;

    (void)uv_timer_init(&t.loop, &timer);
    timer.data = &over;
    (void)uv_timer_start(&timer, on_time, ms, 0);
    while (!over)
        (void)uv_run(&t.loop, UV_RUN_ONCE);
    uv_close((uv_handle_t *)&timer, NULL);
    (void)uv_run(&t.loop, UV_RUN_NOWAIT);
}

/* Each is an entry of the log, on every manager's disk. */
static void what_is_refused_for_ever_is_not_proposed_without_pause(void **state)
{
    t.refuse = UINT_MAX;
    runner_set_leading(*state, true);
    run_for(500);
    for (int i = 0; i < 1000 && t.proposed < 2; i++)
        run_for(10);
    assert_in_range(t.proposed, 2, 40);
}

static void what_lost_a_race_is_proposed_again(void **state)
{
    t.refuse = 2;
    runner_set_leading(*state, true);
    while (view_count(t.m.view, VIEW_TASK) == 0)
        (void)uv_run(&t.loop, UV_RUN_ONCE);
    assert_in_range(t.proposed, 3, 8);
}

static void the_loops_time_goes_on_when_the_clock_is_set_back(void **state)
{
    struct driver_clock c = { MODEL_S(1000), MODEL_S(7) };

    (void)state;
    assert_int_equal(driver_clock_read(&c, MODEL_S(1002), MODEL_S(9)), MODEL_S(1002));
    assert_int_equal(driver_clock_read(&c, MODEL_S(5000), MODEL_S(10)), MODEL_S(5000));
    assert_int_equal(driver_clock_read(&c, MODEL_S(1004), MODEL_S(11)), MODEL_S(5001));
    assert_int_equal(driver_clock_read(&c, MODEL_S(1009), MODEL_S(16)), MODEL_S(5006));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_loops_time_goes_on_when_the_clock_is_set_back),
        cmocka_unit_test_setup_teardown(what_is_refused_for_ever_is_not_proposed_without_pause,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(what_lost_a_race_is_proposed_again, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
