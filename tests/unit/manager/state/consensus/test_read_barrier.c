/* SPDX-License-Identifier: Apache-2.0
 * test_read_barrier.c - consensus_read_barrier(). test_chaos.c also reads under random faults. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/log/log.h"
#include "sim.h"

#define PENDING 1

static void on_done(void *arg, int status, uint64_t index, int result)
{
    (void)index;
    (void)result;
    *(int *)arg = status;
}

static int start_read(struct sim *s, unsigned i, int *status)
{
    struct sw_err err;

    *status = PENDING;
    return consensus_read_barrier(s->node[i].c, on_done, status, &err);
}

static void begin(struct sim *s, unsigned n)
{
    sim_init(s, n, 0);
    sim_open_all(s);
    sim_elect(s, 0);
    sim_pass(s, 5 * SIM_TICK);
}

static bool count_messages(struct sim *s, struct sim_msg *m, const struct cons_frame *f)
{
    (void)m;
    (void)f;
    ++*(unsigned *)s->filter_arg;
    return true;
}

static bool hold_messages_to_member_0(struct sim *s, struct sim_msg *m, const struct cons_frame *f)
{
    (void)s;
    (void)f;
    m->held = m->to == 0;
    return true;
}

static void single_voter_reads_at_once(void **state)
{
    struct sim s;
    int status;

    (void)state;
    begin(&s, 1);
    assert_int_equal(start_read(&s, 0, &status), CONSENSUS_READ_NOW);
    sim_settle(&s);
    assert_int_equal(status, PENDING);
    sim_fini(&s);
}

static void concurrent_reads_share_one_round_and_write_nothing(void **state)
{
    int status[1000];
    unsigned messages = 0;
    uint64_t last;
    struct sim s;

    (void)state;
    begin(&s, 3);
    last = memdisk_last(&s.node[0].disk);
    assert_int_equal(start_read(&s, 1, &status[0]), SW_E_NO_LEADER);
    s.filter = count_messages;
    s.filter_arg = &messages;
    for (size_t i = 0; i < SW_ARRAY_LEN(status); i++)
        assert_int_equal(start_read(&s, 0, &status[i]), 0);
    sim_settle(&s); /* no time passes */
    for (size_t i = 0; i < SW_ARRAY_LEN(status); i++)
        assert_int_equal(status[i], 0);
    assert_int_equal(messages, 4);
    assert_int_equal(memdisk_last(&s.node[0].disk), last);
    sim_fini(&s);
}

static void read_at_a_partitioned_leader_fails(void **state)
{
    struct sim s;
    int status;

    (void)state;
    begin(&s, 3);
    sim_isolate(&s, 0, true);
    assert_int_equal(start_read(&s, 0, &status), 0);
    sim_pass(&s, 2000 + SIM_TICK);
    assert_int_equal(status, SW_E_NO_LEADER);
    sim_fini(&s);
}

/* The old leader's clock stands still, so no timeout protects it. The replies that it gets after
 * the read has arrived were sent before the election. */
static void delayed_replies_do_not_confirm_a_later_read(void **state)
{
    int early, late, write;
    raft_io_tick_cb tick;
    struct sim s;

    (void)state;
    begin(&s, 3);
    s.filter = hold_messages_to_member_0;
    assert_int_equal(start_read(&s, 0, &early), 0);
    sim_pass(&s, 2 * SIM_TICK);
    tick = s.node[0].disk.tick;
    s.node[0].disk.tick = NULL;
    sim_isolate(&s, 0, true);
    sim_elect(&s, 1);
    assert_int_equal(sim_propose(&s, 1, "new value", &write), 0);
    sim_settle(&s);
    assert_int_equal(write, 0);
    assert_true(consensus_is_ready(s.node[0].c));
    assert_int_equal(start_read(&s, 0, &late), 0);
    s.cut[1][0] = s.cut[2][0] = false;
    sim_unhold(&s);
    sim_settle(&s);
    assert_int_equal(early, 0);
    assert_int_equal(late, PENDING);
    s.filter = NULL;
    s.node[0].disk.tick = tick;
    sim_isolate(&s, 0, false);
    sim_pass(&s, SIM_TICK);
    assert_int_equal(late, SW_E_NO_LEADER);
    sim_fini(&s);
}

static void lost_round_is_repeated(void **state)
{
    struct sim s;
    int status;

    (void)state;
    begin(&s, 3);
    sim_isolate(&s, 0, true);
    assert_int_equal(start_read(&s, 0, &status), 0);
    sim_settle(&s);
    assert_int_equal(status, PENDING);
    s.cut[0][2] = s.cut[2][0] = false;
    sim_pass(&s, SIM_TICK);
    assert_int_equal(status, 0);
    sim_fini(&s);
}

static void new_voter_counts_towards_the_quorum(void **state)
{
    struct sw_err err;
    struct sim s;
    int status;

    (void)state;
    begin(&s, 1);
    sim_open(&s, sim_add(&s));
    assert_int_equal(
        consensus_member_add(s.node[0].c, 2, s.node[1].address, on_done, &status, &err), 0);
    sim_pass(&s, 30 * SIM_TICK);
    sim_isolate(&s, 1, true);
    assert_int_equal(start_read(&s, 0, &status), 0);
    sim_settle(&s);
    assert_int_equal(status, PENDING);
    sim_isolate(&s, 1, false);
    sim_pass(&s, SIM_TICK);
    assert_int_equal(status, 0);
    sim_fini(&s);
}

static void closing_cancels_reads(void **state)
{
    struct sim s;
    int status;

    (void)state;
    begin(&s, 3);
    assert_int_equal(start_read(&s, 0, &status), 0);
    sim_crash(&s, 0);
    assert_int_equal(status, SW_E_CANCELED);
    sim_fini(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(single_voter_reads_at_once),
        cmocka_unit_test(concurrent_reads_share_one_round_and_write_nothing),
        cmocka_unit_test(read_at_a_partitioned_leader_fails),
        cmocka_unit_test(delayed_replies_do_not_confirm_a_later_read),
        cmocka_unit_test(lost_round_is_repeated),
        cmocka_unit_test(new_voter_counts_towards_the_quorum),
        cmocka_unit_test(closing_cancels_reads),
    };

    sw_log_init("test_read_barrier", getenv("V") != NULL ? SW_LOG_DEBUG : SW_LOG_ERROR);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
