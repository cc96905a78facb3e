/* SPDX-License-Identifier: Apache-2.0
 * test_backlog.c - committed entries are applied over several turns of the loop. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/log/log.h"
#include "sim.h"

#define ENTRIES     300
#define ENTRY_BYTES 8192
#define PER_TURN    4 /* 32 KiB */

/* Counts the entries that the watched member applies between two polls of the loop. */
static struct {
    uv_check_t check;
    const struct machine *m;
    uint64_t count;
    uint64_t most;
} watch;

static void on_check(uv_check_t *h)
{
    (void)h;
    if (watch.m->count > watch.count)
        watch.most = SW_MAX(watch.most, watch.m->count - watch.count);
    watch.count = watch.m->count;
}

static void start_watch(struct sim *s, unsigned i)
{
    watch.m = &s->node[i].m;
    watch.count = watch.most = 0;
    assert_int_equal(uv_check_init(&s->loop, &watch.check), 0);
    assert_int_equal(uv_check_start(&watch.check, on_check), 0);
}

/* This harness delivers messages between turns, so one count covers a delivery and a kick. */
static void end_watch(struct sim *s)
{
    assert_int_equal(watch.m->count, ENTRIES);
    assert_in_range(watch.most, 1, 2 * PER_TURN);
    uv_close((uv_handle_t *)&watch.check, NULL);
    sim_fini(s);
}

static void begin(struct sim *s, unsigned n)
{
    sim_init(s, n, 0);
    sim_open_all(s);
    sim_elect(s, 0);
    sim_pass(s, 5 * SIM_TICK);
}

static void write_entries(struct sim *s)
{
    static char text[ENTRY_BYTES];
    int status[ENTRIES];

    memset(text, 'x', sizeof(text) - 1);
    for (unsigned i = 0; i < ENTRIES; i++)
        assert_int_equal(sim_propose(s, 0, text, &status[i]), 0);
    sim_pass(s, SIM_TICK);
    for (unsigned i = 0; i < ENTRIES; i++)
        assert_int_equal(status[i], 0);
}

static void leader_applies_a_batch_over_several_turns(void **state)
{
    struct sim s;

    (void)state;
    begin(&s, 3);
    start_watch(&s, 0);
    write_entries(&s);
    end_watch(&s);
}

static void follower_catches_up_over_several_turns(void **state)
{
    struct sim s;

    (void)state;
    begin(&s, 3);
    write_entries(&s);
    sim_crash(&s, 2);
    sim_open(&s, 2);
    start_watch(&s, 2);
    sim_pass(&s, SIM_TICK); /* one heartbeat is enough */
    assert_int_equal(s.node[2].m.hash, s.node[0].m.hash);
    end_watch(&s);
}

static void restarted_leader_is_ready_only_after_its_backlog(void **state)
{
    struct sim s;

    (void)state;
    begin(&s, 1);
    write_entries(&s);
    sim_crash(&s, 0);
    start_watch(&s, 0);
    sim_open(&s, 0);
    assert_true(memdisk_step(&s.node[0].disk)); /* stores the first entry of the new term */
    sim_turn(&s);
    assert_true(s.node[0].m.count < ENTRIES);
    assert_false(consensus_is_ready(s.node[0].c));
    sim_settle(&s);
    assert_true(consensus_is_ready(s.node[0].c));
    end_watch(&s);
}

static void on_read(void *arg, int status, uint64_t index, int result)
{
    (void)index;
    (void)result;
    *(int *)arg = status;
}

static void unfinished_entry_delays_its_proposal_but_no_read(void **state)
{
    int first, second, read = 1;
    struct sw_err err;
    struct sim s;

    (void)state;
    begin(&s, 1);
    s.node[0].m.slices = 100;
    assert_int_equal(sim_propose(&s, 0, "first", &first), 0);
    assert_int_equal(sim_propose(&s, 0, "second", &second), 0);
    sim_turn(&s);
    assert_true(memdisk_step(&s.node[0].disk));
    assert_int_equal(consensus_read_barrier(s.node[0].c, on_read, &read, &err), CONSENSUS_READ_NOW);
    sim_turn(&s);
    assert_in_range(s.node[0].m.slices_done, 2, 9);
    assert_int_equal(first, 1);
    sim_settle(&s);
    assert_int_equal(first, 0);
    assert_int_equal(second, 0);
    assert_int_equal(s.node[0].m.count, 2);
    sim_fini(&s);
}

/* Otherwise a client could see a change in a follower's events, and then miss it in a read. */
static void follower_never_applies_more_than_the_leader(void **state)
{
    int first, second;
    struct sim s;

    (void)state;
    begin(&s, 3);
    s.node[0].m.slices = 1000;
    assert_int_equal(sim_propose(&s, 0, "first", &first), 0);
    assert_int_equal(sim_propose(&s, 0, "second", &second), 0);
    while (second == 1) {
        sim_turn(&s);
        for (unsigned i = 0; i < s.n; i++)
            (void)memdisk_step(&s.node[i].disk);
        (void)sim_deliver(&s);
        raft_set_heartbeat_timeout(&s.node[0].c->raft, 0); /* a heartbeat is always due */
        s.node[0].disk.tick(&s.node[0].disk.io);
        assert_true(s.node[1].m.count <= s.node[0].m.count);
    }
    assert_int_equal(second, 0);
    raft_set_heartbeat_timeout(&s.node[0].c->raft, SIM_TICK);
    sim_pass(&s, SIM_TICK);
    assert_int_equal(s.node[1].m.count, 2);
    sim_fini(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(leader_applies_a_batch_over_several_turns),
        cmocka_unit_test(follower_catches_up_over_several_turns),
        cmocka_unit_test(restarted_leader_is_ready_only_after_its_backlog),
        cmocka_unit_test(unfinished_entry_delays_its_proposal_but_no_read),
        cmocka_unit_test(follower_never_applies_more_than_the_leader),
    };

    sw_log_init("test_backlog", getenv("V") != NULL ? SW_LOG_DEBUG : SW_LOG_ERROR);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
