/* SPDX-License-Identifier: Apache-2.0
 * test_promotion.c - a new member votes as soon as it has the log: no clock moves in these tests
 * but to elect. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/log/log.h"
#include "sim.h"

static void on_done(void *arg, int status, uint64_t index, int result)
{
    (void)index;
    (void)result;
    *(int *)arg = status;
}

static unsigned voters(const struct sim *s, unsigned i)
{
    struct consensus_status st;

    consensus_status(s->node[i].c, &st);
    return st.n_voters;
}

/* @n voters, member 0 leads, with a log of @entries. */
static void begin(struct sim *s, unsigned n, unsigned entries)
{
    sim_init(s, n, 0);
    sim_open_all(s);
    sim_elect(s, 0);
    sim_pass(s, SIM_TICK);
    for (unsigned i = 0; i < entries; i++) {
        assert_int_equal(sim_propose(s, 0, "entry", NULL), 0);
        sim_settle(s);
    }
}

static void add(struct sim *s, unsigned i)
{
    struct sw_err err;
    int status = 1;

    assert_int_equal(consensus_member_add(s->node[0].c, s->node[i].id, s->node[i].address, on_done,
                                          &status, &err),
                     0);
    sim_settle(s);
    assert_int_equal(status, 0);
}

static void a_new_member_votes_without_waiting_for_the_clock(void **state)
{
    const unsigned logs[] = { 0, 300 };

    (void)state;
    for (unsigned k = 0; k < 2; k++) {
        struct sim s;

        begin(&s, 1, logs[k]);
        sim_open(&s, sim_add(&s));
        add(&s, 1);
        assert_int_equal(voters(&s, 0), 2);
        assert_int_equal(voters(&s, 1), 2);
        sim_fini(&s);
    }
}

/* What member 2 sends never arrives at member 0. */
static bool third_is_unheard(struct sim *s, struct sim_msg *m, const struct cons_frame *f)
{
    (void)s;
    (void)f;
    return m->from != 2 || m->to != 0;
}

/* The leader dies before it has promoted. The next one does it with its first entries: it may die
 * as soon as a client has an answer. */
static void the_next_leader_promotes_before_anything_else(void **state)
{
    struct sim s;

    (void)state;
    begin(&s, 2, 100);
    s.filter = third_is_unheard;
    sim_open(&s, sim_add(&s));
    add(&s, 2);
    sim_pass(&s, 5 * SIM_TICK);
    assert_int_equal(voters(&s, 0), 2);
    sim_crash(&s, 0);
    s.filter = NULL;
    sim_open(&s, 0);
    sim_elect(&s, 1); /* returns with the tick that elected it */
    assert_int_equal(voters(&s, 1), 3);
    sim_crash(&s, 1);
    sim_elect(&s, 0); /* with member 2's vote: there is nobody else */
    sim_fini(&s);
}

static bool promotion_is_lost(struct sim *s, struct sim_msg *m, const struct cons_frame *f)
{
    (void)f;
    return m->from != 0 || voters(s, 0) == 1;
}

/* @disable: the guards that are off in the new member. Return: the number of voters that it knows at the end. */
static unsigned voters_after_lost_promotion(unsigned disable)
{
    struct sim s;
    unsigned n;

    begin(&s, 1, 3);
    s.filter = promotion_is_lost;
    s.node[sim_add(&s)].disable = disable;
    sim_open(&s, 1);
    add(&s, 1);
    sim_pass(&s, 100 * SIM_TICK);
    assert_int_equal(voters(&s, 0), 2);
    assert_int_equal(voters(&s, 1), 1);
    assert_int_not_equal(raft_state(&s.node[0].c->raft), RAFT_LEADER);
    s.filter = NULL;
    sim_pass(&s, 200 * SIM_TICK);
    n = voters(&s, 1);
    sim_fini(&s);
    return n;
}

static void member_that_has_missed_its_promotion_votes(void **state)
{
    (void)state;
    assert_int_equal(voters_after_lost_promotion(0), 2);
    if (CONS_LIBRAFT_0_15)
        assert_int_equal(voters_after_lost_promotion(SW_BIT(13)), 1);
}

static bool answers_are_lost(struct sim *s, struct sim_msg *m, const struct cons_frame *f)
{
    (void)s;
    (void)f;
    return m->from == 0;
}

/* The only voter sends an entry to a joining member, and loses it in a power failure.
 * @disable: the guards that are off in that voter. Return: true if both apply the same entries afterwards. */
static bool agree_after_only_voter_lost_an_entry(unsigned disable)
{
    struct sim s;
    bool agree;

    begin(&s, 1, 3);
    sim_open(&s, sim_add(&s));
    s.filter = answers_are_lost; /* so that it is not promoted */
    add(&s, 1);
    s.node[0].disk.paused = true;
    assert_int_equal(sim_propose(&s, 0, "lost", NULL), 0);
    s.filter = NULL;
    sim_pass(&s, 5 * SIM_TICK);
    assert_true(memdisk_last(&s.node[1].disk) > memdisk_last(&s.node[0].disk));
    sim_crash(&s, 0);
    s.node[0].disk.paused = false;
    s.node[0].disable = disable;
    sim_isolate(&s, 1, true);
    sim_open(&s, 0);
    sim_pass(&s, SIM_TICK);
    assert_int_equal(sim_propose(&s, 0, "kept", NULL), 0);
    sim_settle(&s);
    sim_isolate(&s, 1, false);
    sim_pass(&s, 50 * SIM_TICK);
    agree = !s.node[1].fatal && !sim_has_applied(&s, 1, "lost") && sim_has_applied(&s, 1, "kept");
    sim_fini(&s);
    return agree;
}

static void joining_member_drops_an_entry_that_the_only_voter_has_lost(void **state)
{
    (void)state;
    assert_true(agree_after_only_voter_lost_an_entry(0));
    if (CONS_LIBRAFT_0_15)
        assert_false(agree_after_only_voter_lost_an_entry(SW_BIT(14)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_member_votes_without_waiting_for_the_clock),
        cmocka_unit_test(the_next_leader_promotes_before_anything_else),
        cmocka_unit_test(member_that_has_missed_its_promotion_votes),
        cmocka_unit_test(joining_member_drops_an_entry_that_the_only_voter_has_lost),
    };

    sw_log_init("test_promotion", getenv("V") != NULL ? SW_LOG_DEBUG : SW_LOG_ERROR);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
