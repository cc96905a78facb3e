/* SPDX-License-Identifier: Apache-2.0
 * Members that start from an outdated copy of their disk. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "sim.h"

struct copy {
    size_t n_entries;
    uint64_t term, vote;
};

static struct copy copy_of(const struct sim *s, unsigned i)
{
    const struct memdisk *d = &s->node[i].disk;

    return (struct copy){ d->n, d->term, d->vote };
}

static void restart_from(struct sim *s, unsigned i, struct copy copy)
{
    struct memdisk *d = &s->node[i].disk;

    sim_crash(s, i);
    while (d->n > copy.n_entries)
        raft_free(d->entries[--d->n].data);
    d->term = copy.term;
    d->vote = copy.vote;
    sim_open(s, i);
}

static void connect_members(struct sim *s, unsigned i, unsigned k)
{
    consensus_connected(s->node[i].c, s->node[k].id);
    consensus_connected(s->node[k].c, s->node[i].id);
    sim_settle(s);
}

static void commit(struct sim *s, unsigned i, const char *text)
{
    int status;

    assert_int_equal(sim_propose(s, i, text, &status), 0);
    sim_pass(s, 3 * SIM_TICK);
    assert_int_equal(status, 0);
}

static int leader(const struct sim *s)
{
    for (unsigned i = 0; i < s->n; i++) {
        if (s->node[i].c != NULL && consensus_is_ready(s->node[i].c))
            return (int)i;
    }
    return -1;
}

static void begin(struct sim *s, unsigned n)
{
    sim_init(s, n, 0);
    sim_open_all(s);
    sim_elect(s, 0);
    commit(s, 0, "early");
}

/* Only member 0 still has the entry "late". It is heard once by @informed, or by nobody if that is 0,
 * and is then cut off. */
static void set_back_a_quorum(struct sim *s, unsigned informed)
{
    struct copy first, second;

    begin(s, 3);
    first = copy_of(s, 1);
    second = copy_of(s, 2);
    commit(s, 0, "late");
    restart_from(s, 1, first);
    restart_from(s, 2, second);
    if (informed != 0)
        consensus_connected(s->node[0].c, s->node[informed].id);
    sim_settle(s);
    sim_isolate(s, 0, true);
    sim_pass(s, 8000);
}

static void outdated_quorum_that_hears_no_other_member_elects_a_leader(void **state)
{
    struct sim s;

    (void)state;
    set_back_a_quorum(&s, 0);
    assert_in_range(leader(&s), 1, 2);
    assert_false(sim_has_applied(&s, 1, "late"));
    sim_fini(&s);
}

static void outdated_quorum_waits_for_the_member_with_the_committed_entries(void **state)
{
    (void)state;
    for (unsigned informed = 1; informed <= 2; informed++) {
        struct sim s;

        set_back_a_quorum(&s, informed);
        assert_int_equal(leader(&s), -1);
        sim_isolate(&s, 0, false);
        sim_pass(&s, 8000);
        assert_int_equal(leader(&s), 0);
        assert_true(sim_has_applied(&s, 1, "late") && sim_has_applied(&s, 2, "late"));
        sim_fini(&s);
    }
}

static void outdated_follower_is_brought_up_to_date(void **state)
{
    (void)state;
    for (unsigned n = 2; n <= 3; n++) {
        struct copy copy;
        struct sim s;

        begin(&s, n);
        copy = copy_of(&s, 1);
        commit(&s, 0, "late");
        restart_from(&s, 1, copy);
        sim_pass(&s, 500);
        assert_false(sim_has_applied(&s, 1, "late")); /* libraft relies on the acknowledgement */
        connect_members(&s, 0, 1);
        sim_pass(&s, 8000);
        assert_true(sim_has_applied(&s, 1, "late"));
        commit(&s, (unsigned)leader(&s), "next");
        sim_fini(&s);
    }
}

static void cluster_starts_from_copies_that_were_made_at_different_times(void **state)
{
    static const char *const texts[] = { "one", "two", "three" };
    struct copy copies[3];
    struct sim s;

    (void)state;
    begin(&s, 3);
    for (unsigned i = 0; i < 3; i++) {
        copies[i] = copy_of(&s, i);
        commit(&s, 0, texts[i]);
    }
    for (unsigned i = 0; i < 3; i++)
        restart_from(&s, i, copies[i]);
    for (unsigned i = 0; i < 3; i++)
        connect_members(&s, i, (i + 1) % 3);
    sim_pass(&s, 8000);
    assert_in_range(leader(&s), 0, 2);
    commit(&s, (unsigned)leader(&s), "next");
    sim_fini(&s);
}

static void member_that_is_set_back_later_withdraws_its_commit_index(void **state)
{
    struct copy first, second;
    struct sim s;

    (void)state;
    begin(&s, 2);
    first = copy_of(&s, 0);
    second = copy_of(&s, 1);
    commit(&s, 0, "late");
    restart_from(&s, 1, second);
    consensus_connected(s.node[0].c, s.node[1].id);
    sim_settle(&s);
    restart_from(&s, 0, first);
    connect_members(&s, 0, 1);
    sim_pass(&s, 8000);
    assert_in_range(leader(&s), 0, 1);
    sim_fini(&s);
}

static void member_that_was_only_down_causes_no_election(void **state)
{
    struct sim s;
    uint64_t term;

    (void)state;
    begin(&s, 3);
    term = s.node[0].disk.term;
    sim_crash(&s, 1);
    commit(&s, 0, "late");
    sim_open(&s, 1);
    connect_members(&s, 0, 1);
    sim_pass(&s, 3000);
    assert_true(sim_has_applied(&s, 1, "late"));
    assert_int_equal(s.node[0].disk.term, term);
    sim_fini(&s);
}

static void abstaining_member_makes_no_quorum(void **state)
{
    struct sim s;

    (void)state;
    begin(&s, 3);
    consensus_abstain(s.node[1].c, true);
    sim_crash(&s, 0);
    sim_pass(&s, 8000);
    assert_int_equal(leader(&s), -1);
    consensus_abstain(s.node[1].c, false);
    sim_pass(&s, 8000);
    assert_in_range(leader(&s), 1, 2);
    sim_fini(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(outdated_quorum_that_hears_no_other_member_elects_a_leader),
        cmocka_unit_test(outdated_quorum_waits_for_the_member_with_the_committed_entries),
        cmocka_unit_test(outdated_follower_is_brought_up_to_date),
        cmocka_unit_test(cluster_starts_from_copies_that_were_made_at_different_times),
        cmocka_unit_test(member_that_is_set_back_later_withdraws_its_commit_index),
        cmocka_unit_test(member_that_was_only_down_causes_no_election),
        cmocka_unit_test(abstaining_member_makes_no_quorum),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
