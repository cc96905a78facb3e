/* SPDX-License-Identifier: Apache-2.0
 * test_catchup.c - members that are far behind, slow, or gone in the middle. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/log/log.h"
#include "sim.h"

#define SLOW_MS 20000 /* between two parts of a snapshot that get through */

struct slow {
    uint64_t last_ms;
    unsigned parts; /* that got through */
    unsigned most;  /* no more than these; 0: no end */
};

/* Parts of a snapshot pass one at a time, with long pauses. */
static bool slowly(struct sim *s, struct sim_msg *m, const struct cons_frame *f)
{
    struct slow *w = s->filter_arg;

    (void)m;
    if (f->kind != CONS_FRAME_CHUNK || f->chunk.len == 0)
        return true;
    if ((w->most != 0 && w->parts >= w->most) || (w->parts > 0 && s->now_ms - w->last_ms < SLOW_MS))
        return false;
    w->last_ms = s->now_ms;
    w->parts++;
    return true;
}

static void few_entries(struct consensus_options *o)
{
    o->snapshot_entries = 8;
    o->trailing_entries = 1;
}

static unsigned reads; /* of member 0's snapshot */
static int (*get_snapshot)(struct raft_io *io, struct raft_io_snapshot_get *req,
                           raft_io_snapshot_get_cb cb);

static int count_get(struct raft_io *io, struct raft_io_snapshot_get *req,
                     raft_io_snapshot_get_cb cb)
{
    reads++;
    return get_snapshot(io, req, cb);
}

/* Member 2 is down while 0 leads and compacts; then it is back and needs a snapshot of 3 MB. */
static void begin(struct sim *s, struct slow *w)
{
    static char text[200 * 1024];

    memset(text, 'x', sizeof(text));
    text[sizeof(text) - 1] = '\0';
    sim_init(s, 3, 0);
    s->tweak = few_entries;
    sim_open(s, 0);
    sim_open(s, 1);
    sim_elect(s, 0);
    for (int i = 0; i < 18; i++) {
        assert_int_equal(sim_propose(s, 0, text, NULL), 0);
        sim_settle(s);
    }
    assert_true(s->node[0].c->snap.last_index > 8);
    reads = 0;
    get_snapshot = s->node[0].disk.io.snapshot_get;
    s->node[0].disk.io.snapshot_get = count_get;
    s->filter = slowly;
    s->filter_arg = w;
    sim_open(s, 2);
}

/* It takes longer than libraft has patience for: begun again then, but not at every heartbeat. */
static void a_slow_snapshot_is_not_begun_again_and_again(void **state)
{
    struct slow w = { 0 };
    struct sim s;

    (void)state;
    begin(&s, &w);
    for (int t = 0; t < 600 && s.node[2].m.restores == 0; t++)
        sim_pass(&s, 1000);
    assert_int_equal(s.node[2].m.restores, 1);
    assert_true(w.parts >= 10);
    assert_true(reads >= 2); /* patience did end, or this shows nothing */
    assert_true(reads <= 6);
    sim_fini(&s);
}

static bool no_snapshots(struct sim *s, struct sim_msg *m, const struct cons_frame *f)
{
    (void)s;
    (void)m;
    return f->kind != CONS_FRAME_CHUNK;
}

static void half_a_snapshot_is_let_go_when_its_leader_is_gone(void **state)
{
    struct slow w = { .most = 3 };
    struct sim s;

    (void)state;
    begin(&s, &w);
    for (int t = 0; t < 100 && w.parts < 3; t++)
        sim_pass(&s, 1000);
    assert_non_null(s.node[2].c->in.data);
    s.filter = no_snapshots;
    sim_crash(&s, 0);
    sim_elect(&s, 1); /* a later term, and this one's snapshots never arrive */
    sim_pass(&s, 2 * SIM_TICK);
    assert_null(s.node[2].c->in.data);
    sim_fini(&s);
}

/* libraft 0.22 would send that follower the entry only with the next heartbeat. */
static void follower_that_missed_a_heartbeat_gets_entries_at_once(void **state)
{
    struct sim s;

    (void)state;
    sim_init(&s, 3, 0);
    sim_open_all(&s);
    sim_elect(&s, 0);
    sim_pass(&s, 5 * SIM_TICK);
    sim_isolate(&s, 2, true);
    sim_pass(&s, 2 * SIM_TICK);
    sim_isolate(&s, 2, false);
    sim_pass(&s, 2 * SIM_TICK);
    assert_int_equal(sim_propose(&s, 0, "entry", NULL), 0);
    sim_settle(&s);
    assert_int_equal(memdisk_last(&s.node[2].disk), memdisk_last(&s.node[0].disk));
    sim_fini(&s);
}

static void by_hand(struct consensus_options *o)
{
    o->no_auto_promote = true;
}

static void on_done(void *arg, int status, uint64_t index, int result)
{
    (void)index;
    (void)result;
    *(int *)arg = status;
}

/* One that has all but the last entries and dies: nobody can come or go until that is given up. */
static void a_member_that_dies_while_promoted_does_not_block_the_others_for_long(void **state)
{
    struct sw_err err;
    struct sim s;
    int status = 1;
    int removed = 1;

    (void)state;
    sim_init(&s, 3, 0);
    s.tweak = by_hand;
    sim_open_all(&s);
    sim_elect(&s, 0);
    sim_open(&s, sim_add(&s));
    assert_int_equal(
        consensus_member_add(s.node[0].c, 4, s.node[3].address, on_done, &status, &err), 0);
    sim_pass(&s, 10 * SIM_TICK);
    assert_int_equal(status, 0);
    sim_isolate(&s, 3, true);
    assert_int_equal(sim_propose(&s, 0, "one it lacks.", NULL), 0);
    sim_settle(&s);
    status = 1;
    assert_int_equal(consensus_member_promote(s.node[0].c, 4, on_done, &status, &err), 0);
    sim_pass(&s, 10 * SIM_TICK);
    assert_int_equal(consensus_member_remove(s.node[0].c, 4, on_done, &removed, &err),
                     SW_E_CONFLICT);
    sim_pass(&s, 30000);
    assert_int_equal(status, SW_E_DEADLINE);
    assert_int_equal(consensus_member_remove(s.node[0].c, 4, on_done, &removed, &err), 0);
    sim_settle(&s);
    assert_int_equal(removed, 0);
    sim_fini(&s);
}

/* All three have a snapshot and two entries after it, and member 0 has crashed. */
static void begin_with_snapshots(struct sim *s)
{
    sim_init(s, 3, 0);
    s->tweak = few_entries;
    s->refuses_when_down = true;
    sim_open_all(s);
    sim_elect(s, 0);
    while (s->node[0].c->snap.last_index == 0 ||
           s->node[0].c->raft.last_applied != s->node[0].c->snap.last_index + 2) {
        assert_int_equal(sim_propose(s, 0, "entry", NULL), 0);
        sim_pass(s, 2 * SIM_TICK);
    }
    sim_crash(s, 0);
}

static void member_that_missed_only_the_election_gets_no_snapshot(void **state)
{
    struct sim s;

    (void)state;
    begin_with_snapshots(&s);
    sim_elect(&s, 1);
    sim_pass(&s, 5 * SIM_TICK);
    reads = 0;
    get_snapshot = s.node[1].disk.io.snapshot_get;
    s.node[1].disk.io.snapshot_get = count_get;
    sim_open(&s, 0);
    sim_pass(&s, 10 * SIM_TICK);
    assert_int_equal(s.node[0].c->raft.last_applied, s.node[1].c->raft.last_applied);
    assert_int_equal(reads, 0);
    sim_fini(&s);
}

static void start_restores_the_snapshot_that_a_worker_has_decoded(void **state)
{
    struct sim s;

    (void)state;
    begin_with_snapshots(&s);
    s.loads_on_worker = true;
    sim_open(&s, 0);
    assert_true(memdisk_step(&s.node[0].disk));
    assert_non_null(s.node[0].c->snap.loaded);
    assert_false(s.node[0].started);
    sim_turn(&s);
    assert_true(s.node[0].started);
    assert_int_equal(s.node[0].m.restores, 1);
    sim_elect(&s, 1);
    sim_pass(&s, 5 * SIM_TICK);
    assert_int_equal(s.node[0].m.hash, s.node[1].m.hash);
    sim_fini(&s);
}

static void start_reports_a_damaged_snapshot(void **state)
{
    struct sim s;

    (void)state;
    begin_with_snapshots(&s);
    s.loads_on_worker = true;
    *(uint8_t *)s.node[0].disk.snap.data.base ^= 1;
    sim_open(&s, 0);
    sim_settle(&s);
    assert_true(s.node[0].fatal);
    assert_int_equal(s.node[0].fatal_err.code, SW_E_CORRUPT);
    (void)uv_run(&s.loop, UV_RUN_DEFAULT);
    sim_fini(&s);
}

static void close_waits_for_the_worker_and_does_not_start(void **state)
{
    struct sim s;

    (void)state;
    begin_with_snapshots(&s);
    s.loads_on_worker = true;
    sim_open(&s, 0);
    consensus_close(sw_steal(s.node[0].c), NULL, NULL);
    sim_turn(&s);
    assert_true(memdisk_step(&s.node[0].disk));
    (void)uv_run(&s.loop, UV_RUN_DEFAULT);
    assert_false(s.node[0].started);
    assert_int_equal(s.node[0].m.restores, 0);
    sim_fini(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_slow_snapshot_is_not_begun_again_and_again),
        cmocka_unit_test(half_a_snapshot_is_let_go_when_its_leader_is_gone),
        cmocka_unit_test(follower_that_missed_a_heartbeat_gets_entries_at_once),
        cmocka_unit_test(a_member_that_dies_while_promoted_does_not_block_the_others_for_long),
        cmocka_unit_test(member_that_missed_only_the_election_gets_no_snapshot),
        cmocka_unit_test(start_restores_the_snapshot_that_a_worker_has_decoded),
        cmocka_unit_test(start_reports_a_damaged_snapshot),
        cmocka_unit_test(close_waits_for_the_worker_and_does_not_start),
    };

    sw_log_init("test_catchup", getenv("V") != NULL ? SW_LOG_DEBUG : SW_LOG_ERROR);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
