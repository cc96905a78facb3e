/* SPDX-License-Identifier: Apache-2.0
 * test_membership.c - members come and go, leadership is handed over. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/log/log.h"
#include "fixture.h"

static void leadership_is_transferred(void **state)
{
    struct fixture *f = *state;

    cluster_grow(&f->cl, 3);
    assert_int_equal(cluster_transfer(&f->cl, 0, 77), SW_E_NOT_FOUND);
    assert_int_equal(cluster_transfer(&f->cl, 0, 1), SW_E_NOT_FOUND); /* itself */
    assert_int_equal(cluster_transfer(&f->cl, 0, 2), 0);
    assert_int_equal(f->cl.n[0].leader_seen, 2);
    assert_int_equal(cluster_leader(&f->cl, 5000), 1);
    assert_int_equal(cluster_propose(&f->cl, 1, "x", 1, NULL), 0);
    assert_int_equal(f->cl.n[0].lost_events, 1);
}

static void a_transfer_to_nobody_ends(void **state)
{
    struct fixture *f = *state;

    cluster_grow(&f->cl, 3);
    cluster_isolate(&f->cl, 1, true);
    assert_int_equal(cluster_transfer(&f->cl, 0, 2), SW_E_DEADLINE);
    assert_int_equal(cluster_propose(&f->cl, 0, "x", 1, NULL), 0); /* and it leads on */
}

static bool third_removed(struct cluster *cl, void *arg)
{
    (void)arg;
    return cl->n[2].removed;
}

static bool ten_heartbeats(struct cluster *cl, void *arg)
{
    int64_t *until = arg;

    (void)cl;
    return uv_now(&cl->loop) > (uint64_t)*until;
}

static void a_removed_member_is_told_and_does_not_campaign(void **state)
{
    struct fixture *f = *state;
    struct consensus_status s;
    int64_t until;

    cluster_grow(&f->cl, 3);
    assert_int_equal(cluster_remove(&f->cl, 0, 1), SW_E_PRECONDITION); /* the leader itself */
    assert_int_equal(cluster_remove(&f->cl, 0, 9), SW_E_NOT_FOUND);
    assert_int_equal(cluster_remove(&f->cl, 0, 3), 0);
    assert_true(cluster_until(&f->cl, third_removed, NULL, 5000));
    assert_true(consensus_is_removed(f->cl.n[0].c, 3));
    assert_int_equal(consensus_member_add(f->cl.n[0].c, 3, "10.0.0.3:1", on_tally, NULL, &f->err),
                     SW_E_FORBIDDEN);
    until = (int64_t)uv_now(&f->cl.loop) + 2000;
    assert_true(cluster_until(&f->cl, ten_heartbeats, &until, 5000));
    consensus_status(f->cl.n[2].c, &s);
    assert_int_equal(s.role, CONSENSUS_FOLLOWER);
    assert_true(s.removed);
    consensus_status(f->cl.n[0].c, &s);
    assert_int_equal(s.n_members, 2);
    assert_int_equal(f->cl.n[0].lost_events, 0); /* nobody was disturbed */
}

static void a_member_removed_while_it_was_down_is_told_later(void **state)
{
    struct fixture *f = *state;

    cluster_grow(&f->cl, 3);
    cluster_close(&f->cl, 2);
    assert_int_equal(cluster_remove(&f->cl, 0, 3), 0);
    assert_int_equal(cluster_open(&f->cl, 2, false, &f->err), 0);
    assert_true(cluster_until(&f->cl, third_removed, NULL, 10000)); /* it asked for votes */
    assert_int_equal(f->cl.n[0].lost_events, 0);
    cluster_close(&f->cl, 0); /* the ids survive a restart */
    assert_int_equal(cluster_open(&f->cl, 0, false, &f->err), 0);
    assert_true(cluster_leader(&f->cl, 10000) >= 0);
    cluster_close(&f->cl, 2);
    assert_true(cluster_caught_up(&f->cl, 5000));
    assert_true(consensus_is_removed(f->cl.n[0].c, 3));
    assert_true(consensus_is_removed(f->cl.n[1].c, 3));
}

static void a_removal_that_would_lose_the_quorum_is_refused(void **state)
{
    struct fixture *f = *state;
    int64_t until;

    cluster_grow(&f->cl, 3);
    cluster_close(&f->cl, 2);
    until = (int64_t)uv_now(&f->cl.loop) + 700; /* not heard of for an election timeout */
    assert_true(cluster_until(&f->cl, ten_heartbeats, &until, 5000));
    assert_int_equal(cluster_remove(&f->cl, 0, 2), SW_E_PRECONDITION); /* would leave 1 of 2 */
    assert_int_equal(cluster_remove(&f->cl, 0, 3), 0);
}

static void one_survivor_becomes_a_cluster_of_its_own(void **state)
{
    struct fixture *f = *state;
    struct consensus_status s;

    cluster_grow(&f->cl, 3);
    for (int i = 0; i < 20; i++)
        assert_int_equal(cluster_propose(&f->cl, 0, "state", 5, NULL), 0);
    assert_true(cluster_converged(&f->cl, 5000));
    for (unsigned i = 0; i < 3; i++)
        cluster_close(&f->cl, i);
    assert_int_equal(consensus_recover(f->cl.n[1].dir, 2, f->cl.n[1].address, &f->err), 0);
    assert_int_equal(cluster_open(&f->cl, 1, false, &f->err), 0);
    assert_int_equal(cluster_leader(&f->cl, 5000), 1);
    assert_int_equal(f->cl.n[1].m.count, 20);
    consensus_status(f->cl.n[1].c, &s);
    assert_int_equal(s.n_members, 1);
    assert_int_equal(cluster_propose(&f->cl, 1, "more", 4, NULL), 0);
    assert_true(consensus_is_removed(f->cl.n[1].c, 1)); /* the others are out for good */
}

/* One manager is recovered as a new cluster although the others are alive. They must keep
 * working. */
static void forced_new_cluster_does_not_remove_live_members(void **state)
{
    struct fixture *f = *state;
    int64_t until;

    cluster_grow(&f->cl, 3);
    assert_int_equal(cluster_propose(&f->cl, 0, "state", 5, NULL), 0);
    cluster_close(&f->cl, 1);
    assert_int_equal(consensus_recover(f->cl.n[1].dir, 2, f->cl.n[1].address, &f->err), 0);
    assert_int_equal(cluster_open(&f->cl, 1, false, &f->err), 0);
    until = (int64_t)uv_now(&f->cl.loop) + 2000;
    assert_true(cluster_until(&f->cl, ten_heartbeats, &until, 5000));
    assert_false(f->cl.n[0].removed);
    assert_false(f->cl.n[2].removed);
    assert_int_equal(cluster_propose(&f->cl, 0, "more", 4, NULL), 0);
    assert_int_equal(cluster_propose(&f->cl, 1, "else", 4, NULL), 0);
}

static void members_are_listed(void **state)
{
    struct fixture *f = *state;
    struct consensus_member m[4];

    cluster_grow(&f->cl, 3);
    assert_int_equal(cluster_propose(&f->cl, 0, "x", 1, NULL), 0);
    assert_true(cluster_converged(&f->cl, 5000));
    assert_int_equal(consensus_members(f->cl.n[0].c, m, 4), 3);
    assert_int_equal(m[0].member, 1);
    assert_true(m[0].self && m[0].leader && m[0].voter && m[0].reachable);
    assert_true(!m[2].self && !m[2].leader && m[2].voter && m[2].reachable);
    assert_string_equal(m[2].address, "10.0.0.3:2377");
    assert_true(m[2].match_index > 0);
    assert_int_equal(consensus_members(f->cl.n[1].c, m, 1), 3);
    assert_true(m[0].leader);
    assert_false(m[0].reachable); /* only the leader knows */
}

#define OLD_PLACE "10.0.0.3:2377"
#define NEW_PLACE "10.0.0.33:2377"

static bool third_is_found(struct cluster *cl, void *arg)
{
    struct consensus_member m[4];

    (void)arg;
    return consensus_members(cl->n[0].c, m, 4) >= 3 && strcmp(m[2].address, NEW_PLACE) == 0;
}

/* A transfer gives up when the machine is too busy for it. */
static void leads(struct cluster *cl, int wanted)
{
    int leader = cluster_leader(cl, 5000);

    for (int i = 0; i < 10 && leader >= 0 && leader != wanted; i++) {
        (void)cluster_transfer(cl, (unsigned)leader, (uint64_t)wanted + 1);
        leader = cluster_leader(cl, 5000);
    }
    assert_int_equal(leader, wanted);
}

/* libraft knows a member's address of when it was added, and can't change it. */
static void a_member_that_moved_while_it_was_down_is_found(void **state)
{
    struct fixture *f = *state;
    struct consensus_status s;
    struct tally t = { 0 };

    cluster_grow(&f->cl, 3);
    cluster_close(&f->cl, 2);
    (void)snprintf(f->cl.n[2].address, sizeof(f->cl.n[2].address), NEW_PLACE);
    assert_int_equal(cluster_open(&f->cl, 2, false, &f->err), 0);
    assert_true(cluster_until(&f->cl, third_is_found, NULL, 5000));
    /* Another one gets its old address. */
    assert_int_equal(cluster_open(&f->cl, 3, false, &f->err), 0);
    assert_int_equal(consensus_member_add(f->cl.n[0].c, 4, NEW_PLACE, on_tally, &t, &f->err),
                     SW_E_CONFLICT);
    assert_int_equal(consensus_member_add(f->cl.n[0].c, 4, OLD_PLACE, on_tally, &t, &f->err), 0);
    assert_true(cluster_until(&f->cl, tally_one, &t, 5000));
    assert_int_equal(t.ok, 1);
    leads(&f->cl, 2);
    consensus_status(f->cl.n[0].c, &s);
    assert_string_equal(s.leader_address, NEW_PLACE);
    consensus_moved(f->cl.n[0].c, 3, OLD_PLACE); /* old news: it is speaking */
    assert_true(third_is_found(&f->cl, NULL));
    cluster_close(&f->cl, 0); /* what others tell holds until it speaks */
    assert_int_equal(cluster_open(&f->cl, 0, false, &f->err), 0);
    consensus_moved(f->cl.n[0].c, 4, "10.0.0.44:2377");
    assert_true(cluster_until(&f->cl, third_is_found, NULL, 5000));
}

static bool third_knows_the_leaders_place(struct cluster *cl, void *arg)
{
    struct consensus_member m[4];

    (void)arg;
    return consensus_members(cl->n[2].c, m, 4) >= 3 && strcmp(m[0].address, NEW_PLACE) == 0;
}

/* The first moved while the third was down. Only the second can tell the third. */
static void a_leader_that_moved_is_found_through_another(void **state)
{
    struct fixture *f = *state;

    cluster_grow(&f->cl, 3);
    cluster_close(&f->cl, 2);
    cluster_close(&f->cl, 0);
    (void)snprintf(f->cl.n[0].address, sizeof(f->cl.n[0].address), NEW_PLACE);
    assert_int_equal(cluster_open(&f->cl, 0, false, &f->err), 0);
    leads(&f->cl, 0);
    f->cl.cut[0][2] = f->cl.cut[2][0] = true;
    assert_int_equal(cluster_open(&f->cl, 2, false, &f->err), 0);
    assert_true(cluster_until(&f->cl, third_knows_the_leaders_place, NULL, 5000));
}

/* A log of 6 MB to a member that was down: no message is large, and all arrives. */
static void no_automatic(struct consensus_options *o)
{
    o->no_auto_promote = true;
}

static void a_non_voter_follows_and_is_promoted(void **state)
{
    struct fixture *f = *state;
    struct consensus_status s;
    struct tally t = { 0 };

    f->cl.tweak = no_automatic;
    assert_int_equal(cluster_open(&f->cl, 0, true, &f->err), 0);
    assert_int_equal(cluster_leader(&f->cl, 5000), 0);
    assert_int_equal(cluster_open(&f->cl, 1, false, &f->err), 0);
    assert_int_equal(consensus_member_promote(f->cl.n[0].c, 2, on_tally, &t, &f->err),
                     SW_E_NOT_FOUND);
    assert_int_equal(
        consensus_member_add(f->cl.n[0].c, 2, f->cl.n[1].address, on_tally, &t, &f->err), 0);
    assert_int_equal(consensus_member_add(f->cl.n[0].c, 3, "10.0.0.3:1", on_tally, &t, &f->err),
                     SW_E_CONFLICT); /* one at a time */
    assert_true(cluster_until(&f->cl, tally_one, &t, 5000));
    assert_int_equal(
        consensus_member_add(f->cl.n[0].c, 3, f->cl.n[1].address, on_tally, &t, &f->err),
        SW_E_CONFLICT); /* address in use */
    assert_int_equal(cluster_propose(&f->cl, 0, "x", 1, NULL), 0);
    assert_true(cluster_converged(&f->cl, 5000));
    assert_int_equal(f->cl.n[1].m.count, 1);
    consensus_status(f->cl.n[1].c, &s);
    assert_false(s.voter);
    memset(&t, 0, sizeof(t));
    assert_int_equal(consensus_member_promote(f->cl.n[0].c, 2, on_tally, &t, &f->err), 0);
    assert_true(cluster_until(&f->cl, tally_one, &t, 5000));
    assert_int_equal(t.ok, 1);
    consensus_status(f->cl.n[0].c, &s);
    assert_int_equal(s.n_voters, 2);
    assert_int_equal(consensus_member_promote(f->cl.n[0].c, 2, on_tally, &t, &f->err),
                     SW_E_NOT_MODIFIED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(leadership_is_transferred),
        T(a_transfer_to_nobody_ends),
        T(a_removed_member_is_told_and_does_not_campaign),
        T(a_member_removed_while_it_was_down_is_told_later),
        T(a_removal_that_would_lose_the_quorum_is_refused),
        T(one_survivor_becomes_a_cluster_of_its_own),
        T(forced_new_cluster_does_not_remove_live_members),
        T(members_are_listed),
        T(a_member_that_moved_while_it_was_down_is_found),
        T(a_leader_that_moved_is_found_through_another),
        T(a_non_voter_follows_and_is_promoted),
    };

    sw_log_init("test_membership", getenv("V") != NULL ? SW_LOG_DEBUG : SW_LOG_ERROR);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
