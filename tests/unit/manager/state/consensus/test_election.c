/* SPDX-License-Identifier: Apache-2.0
 * test_election.c - G11: how quickly a dead leader is replaced. Also the transfer of leadership
 * when the leader's disk is nearly full. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/log/log.h"
#include "sim.h"

#define ELECTION_MS 1000 /* sim_open()'s; each member adds its own extra */

static unsigned ms_until_leader(struct sim *s)
{
    for (unsigned ms = 0; ms < 10 * ELECTION_MS; ms += SIM_TICK) {
        for (unsigned i = 0; i < s->n; i++) {
            if (s->node[i].c != NULL && consensus_is_ready(s->node[i].c))
                return ms;
        }
        sim_pass(s, SIM_TICK);
    }
    fail_msg("no leader");
    return 0;
}

/* Member 0 leads; 1 gives up soon after it dies, 2 late. */
static void begin(struct sim *s, unsigned disable)
{
    sim_init(s, 3, disable);
    s->node[0].disk.extra_ms = 0;
    s->node[1].disk.extra_ms = 100;
    s->node[2].disk.extra_ms = 900;
    sim_open_all(s);
    sim_elect(s, 0);
    sim_pass(s, 5 * SIM_TICK);
}

static void the_first_to_miss_the_leader_is_elected(void **state)
{
    struct sim s;

    (void)state;
    begin(&s, SW_BIT(11));
    sim_crash(&s, 0);
    assert_true(ms_until_leader(&s) >= ELECTION_MS + 900); /* libraft alone */
    sim_fini(&s);
    begin(&s, 0);
    sim_crash(&s, 0);
    assert_true(ms_until_leader(&s) <= ELECTION_MS + 100 + 2 * SIM_TICK);
    assert_true(consensus_is_ready(s.node[1].c));
    sim_fini(&s);
}

/* Member 2 was slow under the first leader: not for ever. */
static void patience_is_drawn_anew_for_each_leader(void **state)
{
    struct sim s;

    (void)state;
    begin(&s, 0);
    s.node[2].disk.extra_ms = 100;
    s.node[0].disk.extra_ms = 900;
    sim_crash(&s, 0);
    (void)ms_until_leader(&s);
    assert_true(consensus_is_ready(s.node[1].c));
    sim_open(&s, 0);
    sim_pass(&s, 5 * SIM_TICK);
    sim_crash(&s, 1);
    assert_true(ms_until_leader(&s) <= ELECTION_MS + 100 + 2 * SIM_TICK);
    assert_true(consensus_is_ready(s.node[2].c));
    sim_fini(&s);
}

/* Member 1 does not hear the leader, member 2 does: nothing happens to it. */
static void a_leader_that_others_hear_stays(void **state)
{
    struct sim s;
    uint64_t term;

    (void)state;
    begin(&s, 0);
    term = s.node[0].c->raft.current_term;
    s.cut[0][1] = true;
    sim_pass(&s, 20 * ELECTION_MS);
    assert_true(consensus_is_ready(s.node[0].c));
    assert_int_equal(s.node[0].c->raft.current_term, term);
    sim_fini(&s);
}

/* Leadership skips member 1, whose disk is nearly full too, and stays put if all disks are. */
static void leader_with_a_full_disk_transfers_leadership(void **state)
{
    struct sim s;
    int status;

    (void)state;
    begin(&s, 0);
    s.node[1].c->disk_low = true;
    sim_pass(&s, 5 * SIM_TICK);
    s.node[0].c->disk_low = true;
    sim_pass(&s, 10 * SIM_TICK);
    assert_true(consensus_is_ready(s.node[2].c));
    assert_int_equal(sim_propose(&s, 2, "goes on", &status), 0);
    sim_pass(&s, 5 * SIM_TICK);
    assert_int_equal(status, 0);
    s.node[2].c->disk_low = true;
    sim_pass(&s, 100 * SIM_TICK);
    assert_true(consensus_is_ready(s.node[2].c));
    assert_int_equal(sim_propose(&s, 2, "no room", &status), SW_E_EXHAUSTED);
    s.node[1].c->disk_low = false; /* space has been freed */
    sim_pass(&s, 100 * SIM_TICK);
    assert_true(consensus_is_ready(s.node[1].c));
    sim_fini(&s);
}

static void ignore_result(void *arg, int status, uint64_t index, int result)
{
    (void)arg;
    (void)status;
    (void)index;
    (void)result;
}

/* Member 0 never hears from member 1, so it does not learn that its transfer has succeeded. */
static void member_is_elected_again_before_its_transfer_has_expired(void **state)
{
    struct sw_err err;
    struct sim s;

    (void)state;
    begin(&s, 0);
    s.cut[1][0] = true;
    for (unsigned i = 0; i < 3; i++) {
        const unsigned next = (i + 1) % 3;

        assert_int_equal(
            consensus_transfer(s.node[i].c, s.node[next].id, ignore_result, NULL, &err), 0);
        sim_pass(&s, 2 * SIM_TICK);
        assert_false(s.node[next].fatal);
        assert_true(consensus_is_ready(s.node[next].c));
    }
    sim_fini(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_first_to_miss_the_leader_is_elected),
        cmocka_unit_test(member_is_elected_again_before_its_transfer_has_expired),
        cmocka_unit_test(patience_is_drawn_anew_for_each_leader),
        cmocka_unit_test(a_leader_that_others_hear_stays),
        cmocka_unit_test(leader_with_a_full_disk_transfers_leadership),
    };

    sw_log_init("test_election", getenv("V") != NULL ? SW_LOG_DEBUG : SW_LOG_ERROR);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
