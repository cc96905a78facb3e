/* SPDX-License-Identifier: Apache-2.0
 * test_consensus.c - what was proposed is applied everywhere; limits, barriers, snapshots. */
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "common/base/fd.h"
#include "common/log/log.h"
#include "fixture.h"
#include "manager/state/consensus/dir.h"

static void a_single_member_applies_what_was_proposed(void **state)
{
    struct fixture *f = *state;
    uint64_t index = 0;

    assert_int_equal(cluster_open(&f->cl, 0, true, &f->err), 0);
    assert_int_equal(cluster_leader(&f->cl, 5000), 0);
    assert_int_equal(cluster_propose(&f->cl, 0, "hello", 5, &index), 0);
    assert_int_equal(f->cl.n[0].m.count, 1);
    assert_int_equal(f->cl.n[0].m.last_index, index);
    assert_int_equal(f->cl.n[0].leader_seen, 1);
}

/* The child proposes entries of awkward lengths until it is killed; acknowledged ones must be
 * there afterwards. */
static void run_until_killed(struct cluster *cl, int fd)
{
    struct sw_err err;
    uint8_t data[64];

    if (cluster_open(cl, 0, true, &err) < 0 || cluster_leader(cl, 5000) != 0)
        _exit(1);
    for (uint32_t i = 1;; i++) {
        memset(data, (int)i, sizeof(data));
        if (cluster_propose(cl, 0, data, 1 + i % 61, NULL) != 0)
            _exit(2);
        if (write(fd, &i, sizeof(i)) != sizeof(i))
            _exit(3);
    }
}

static void a_single_member_keeps_acknowledged_entries_over_kill_9(void **state)
{
    struct fixture *f = *state;
    uint32_t acked = 0;
    int fds[2];
    pid_t pid;

    assert_int_equal(pipe(fds), 0);
    pid = fork();
    assert_true(pid >= 0);
    if (pid == 0)
        run_until_killed(&f->cl, fds[1]);
    close(fds[1]);
    while (acked < 300 && read(fds[0], &acked, sizeof(acked)) == sizeof(acked))
        ;
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
    while (read(fds[0], &acked, sizeof(acked)) == sizeof(acked))
        ;
    close(fds[0]);
    assert_true(acked >= 300);
    assert_int_equal(cluster_open(&f->cl, 0, false, &f->err), 0);
    assert_int_equal(cluster_leader(&f->cl, 5000), 0);
    assert_true(f->cl.n[0].m.count >= acked);
    assert_true(f->cl.n[0].m.count <= acked + 1);
}

static void three_members_apply_the_same(void **state)
{
    struct fixture *f = *state;
    char text[32];

    cluster_grow(&f->cl, 3);
    for (int i = 0; i < 100; i++) {
        int n = snprintf(text, sizeof(text), "entry %d", i);

        assert_int_equal(cluster_propose(&f->cl, 0, text, (size_t)n, NULL), 0);
    }
    assert_true(cluster_converged(&f->cl, 5000));
    assert_int_equal(f->cl.n[2].m.count, 100);
}

static void another_leads_when_the_leader_is_gone(void **state)
{
    struct fixture *f = *state;
    int leader;

    cluster_grow(&f->cl, 3);
    assert_int_equal(cluster_propose(&f->cl, 0, "one", 3, NULL), 0);
    cluster_close(&f->cl, 0);
    leader = cluster_leader(&f->cl, 10000);
    assert_true(leader == 1 || leader == 2);
    assert_int_equal(cluster_propose(&f->cl, (unsigned)leader, "two", 3, NULL), 0);
    assert_int_equal(cluster_open(&f->cl, 0, false, &f->err), 0);
    assert_true(cluster_converged(&f->cl, 5000));
    assert_int_equal(f->cl.n[0].m.count, 2);
}

static void a_directory_is_open_in_one_process_at_a_time(void **state)
{
    struct fixture *f = *state;
    struct consensus_options o;
    struct consensus *other = NULL;

    assert_int_equal(cluster_open(&f->cl, 0, true, &f->err), 0);
    o = f->cl.n[0].o;
    o.dir = f->cl.n[0].dir;
    o.address = f->cl.n[0].address;
    assert_int_equal(consensus_open(&other, &o, &f->err), SW_E_UNAVAILABLE);
    assert_non_null(strstr(f->err.msg, "in use by another process"));
    assert_null(other);
    cluster_close(&f->cl, 0);
    assert_int_equal(consensus_recover(f->cl.n[0].dir, 1, f->cl.n[0].address, &f->err), 0);
}

static void a_directory_belongs_to_one_member(void **state)
{
    struct fixture *f = *state;
    const char *dir = f->cl.n[0].dir;

    assert_false(cons_dir_is_used(dir));
    assert_int_equal(consensus_recover(dir, 1, "a:1", &f->err), SW_E_NOT_FOUND);
    assert_int_equal(consensus_bootstrap(dir, 1, "a:1", &f->err), 0);
    assert_true(cons_dir_is_used(dir));
    assert_int_equal(consensus_bootstrap(dir, 1, "a:1", &f->err), SW_E_CONFLICT);
    assert_int_equal(consensus_recover(dir, 2, "a:1", &f->err), SW_E_CONFLICT);
    assert_non_null(strstr(f->err.msg, "belongs to raft member 1"));
}

static void options_out_of_range_are_refused(void **state)
{
    struct fixture *f = *state;
    struct consensus_options o = CONSENSUS_OPTIONS_INIT;
    struct consensus *c = NULL;

    assert_int_equal(consensus_open(&c, &o, &f->err), SW_E_INVALID);
    assert_int_equal(cluster_open(&f->cl, 0, true, &f->err), 0);
    o = f->cl.n[0].o;
    o.dir = f->cl.n[1].dir;
    o.address = "b:1";
    o.election_ms = o.heartbeat_ms;
    assert_int_equal(consensus_open(&c, &o, &f->err), SW_E_INVALID);
    assert_null(c);
}

static void a_follower_refuses_proposals(void **state)
{
    struct fixture *f = *state;

    cluster_grow(&f->cl, 3);
    assert_int_equal(cluster_propose(&f->cl, 1, "x", 1, NULL), SW_E_NO_LEADER);
    assert_int_equal(cluster_transfer(&f->cl, 1, 0), SW_E_NO_LEADER);
    assert_int_equal(cluster_remove(&f->cl, 1, 3), SW_E_NO_LEADER);
    assert_int_equal(f->cl.n[1].leader_seen, 1);
}

static void proposals_have_a_size(void **state)
{
    struct fixture *f = *state;
    const size_t most = 2176 << 10; /* a literal, since existing logs have entries of this size */
    uint8_t *big = calloc(1, most + 1);

    cluster_grow(&f->cl, 2);
    assert_int_equal(cluster_propose(&f->cl, 0, big, 0, NULL), SW_E_INVALID);
    assert_int_equal(cluster_propose(&f->cl, 0, big, most + 1, NULL), SW_E_INVALID);
    assert_int_equal(cluster_propose(&f->cl, 0, big, most, NULL), 0);
    assert_true(cluster_converged(&f->cl, 5000));
    assert_int_equal(f->cl.n[1].m.count, 1);
    free(big);
}

static bool tally_done(struct cluster *cl, void *arg)
{
    (void)cl;
    return ((struct tally *)arg)->done >= 1000;
}

static int length_of(const uint8_t *data, size_t len)
{
    (void)data;
    return (int)len;
}

static void the_verdict_of_apply_reaches_the_proposer(void **state)
{
    struct fixture *f = *state;
    struct tally t = { 0 };

    assert_int_equal(cluster_open(&f->cl, 0, true, &f->err), 0);
    assert_int_equal(cluster_leader(&f->cl, 5000), 0);
    f->cl.n[0].m.verdict = length_of;
    for (int i = 0; i < 1000; i++)
        assert_int_equal(consensus_propose(f->cl.n[0].c, "12345678", 8, on_tally, &t, &f->err), 0);
    assert_int_equal(t.done, 0); /* never from within */
    assert_true(cluster_until(&f->cl, tally_done, &t, 10000));
    assert_int_equal(t.ok, 1000);
    assert_int_equal(t.last_result, 8);
}

static void small_queue(struct consensus_options *o)
{
    o->queue_bytes = 1000;
}

static void a_full_queue_pushes_back(void **state)
{
    struct fixture *f = *state;
    static struct tally t; /* answered in teardown */
    int r = 0;
    int n;

    f->cl.tweak = small_queue;
    assert_int_equal(cluster_open(&f->cl, 0, true, &f->err), 0);
    assert_int_equal(cluster_leader(&f->cl, 5000), 0);
    for (n = 0; r == 0; n++)
        r = consensus_propose(f->cl.n[0].c, "0123456789", 10, on_tally, &t, &f->err);
    assert_int_equal(r, SW_E_UNAVAILABLE);
    assert_int_equal(n, 101);
}

static void closing_under_load_answers_everything_once(void **state)
{
    struct fixture *f = *state;
    struct tally t = { 0 };

    cluster_grow(&f->cl, 3);
    for (int i = 0; i < 1000; i++)
        assert_int_equal(consensus_propose(f->cl.n[0].c, "load", 4, on_tally, &t, &f->err), 0);
    for (int i = 0; i < 3; i++)
        uv_run(&f->cl.loop, UV_RUN_NOWAIT);
    for (int i = 0; i < 10; i++)
        assert_int_equal(consensus_barrier(f->cl.n[0].c, on_tally, &t, &f->err), 0);
    cluster_close(&f->cl, 0);
    assert_int_equal(t.done, 1010);
    assert_int_equal(t.ok + t.canceled, 1010);
    assert_true(t.canceled > 0);
}

static void a_deposed_leader_says_what_it_does_not_know(void **state)
{
    struct fixture *f = *state;
    struct tally t = { 0 };
    int leader;

    cluster_grow(&f->cl, 3);
    cluster_isolate(&f->cl, 0, true);
    for (int i = 0; i < 1000; i++)
        assert_int_equal(consensus_propose(f->cl.n[0].c, "lost?", 5, on_tally, &t, &f->err), 0);
    assert_true(cluster_until(&f->cl, tally_done, &t, 10000));
    assert_int_equal(t.ok, 0);
    assert_true(t.unknown > 0); /* the batch that was in the log */
    assert_int_equal(t.unknown + t.refused, 1000);
    assert_false(consensus_is_ready(f->cl.n[0].c));
    assert_int_equal(f->cl.n[0].lost_events, 1);
    leader = cluster_leader(&f->cl, 10000);
    assert_true(leader > 0);
    cluster_isolate(&f->cl, 0, false);
    assert_int_equal(cluster_propose(&f->cl, (unsigned)leader, "after", 5, NULL), 0);
    assert_true(cluster_converged(&f->cl, 10000));
    assert_int_equal(f->cl.n[0].m.count, 1);
}

static bool barrier_done(struct cluster *cl, void *arg)
{
    (void)cl;
    return ((struct tally *)arg)->done == 5;
}

static void a_barrier_comes_after_everything_proposed_before(void **state)
{
    struct fixture *f = *state;
    struct consensus_status before, after;
    struct tally t = { 0 };

    cluster_grow(&f->cl, 3);
    consensus_status(f->cl.n[0].c, &before);
    for (int i = 0; i < 5; i++)
        assert_int_equal(consensus_barrier(f->cl.n[0].c, on_tally, &t, &f->err), 0);
    assert_true(cluster_until(&f->cl, barrier_done, &t, 5000));
    assert_int_equal(t.ok, 5);
    consensus_status(f->cl.n[0].c, &after);
    assert_int_equal(after.last_index, before.last_index + 1); /* one entry for all */
    assert_int_equal(consensus_barrier(f->cl.n[1].c, on_tally, &t, &f->err), SW_E_NO_LEADER);
}

static void a_snapshot_is_taken_when_asked_for(void **state)
{
    struct fixture *f = *state;
    struct tally t = { 0 };
    struct consensus_status s;

    cluster_grow(&f->cl, 3);
    for (int i = 0; i < 20; i++)
        assert_int_equal(cluster_propose(&f->cl, 0, "state", 5, NULL), 0);
    assert_int_equal(consensus_snapshot_now(f->cl.n[0].c, on_tally, &t, &f->err), 0);
    assert_true(cluster_until(&f->cl, tally_one, &t, 5000));
    assert_int_equal(t.ok, 1);
    consensus_status(f->cl.n[0].c, &s);
    assert_true(s.snapshot_index > 20);
    cluster_close(&f->cl, 0);
    assert_int_equal(cluster_open(&f->cl, 0, false, &f->err), 0);
    assert_int_equal(f->cl.n[0].m.restores, 1);
    assert_true(cluster_converged(&f->cl, 5000));
    assert_int_equal(f->cl.n[0].m.count, 20);
}

static bool snapshot_begun(struct cluster *cl, void *arg)
{
    (void)arg;
    return cl->n[0].m.snapshots > 0;
}

/* Leaves member 0 in the middle of a snapshot, with 20 entries applied since it began. */
static void write_during_a_snapshot(struct fixture *f, struct tally *t)
{
    assert_int_equal(cluster_open(&f->cl, 0, true, &f->err), 0);
    assert_int_equal(cluster_leader(&f->cl, 5000), 0);
    f->cl.n[0].m.hold_snapshot = true;
    assert_int_equal(consensus_snapshot_now(f->cl.n[0].c, on_tally, t, &f->err), 0);
    assert_true(cluster_until(&f->cl, snapshot_begun, NULL, 5000));
    for (int i = 0; i < 20; i++)
        assert_int_equal(cluster_propose(&f->cl, 0, "state", 5, NULL), 0);
    assert_int_equal(t->ok, 0);
}

static void entries_are_committed_while_a_snapshot_is_built(void **state)
{
    struct fixture *f = *state;
    struct tally t = { 0 };

    write_during_a_snapshot(f, &t);
    f->cl.n[0].m.hold_snapshot = false;
    assert_true(cluster_until(&f->cl, tally_one, &t, 5000));
    cluster_close(&f->cl, 0);
    assert_int_equal(cluster_open(&f->cl, 0, false, &f->err), 0);
    assert_int_equal(cluster_leader(&f->cl, 5000), 0);
    assert_int_equal(f->cl.n[0].m.restores, 1);
    assert_int_equal(f->cl.n[0].m.count, 20);
}

/* The data key may have changed again, so the snapshot that has begun is not sufficient. */
static void a_second_request_gets_a_snapshot_that_begins_after_it(void **state)
{
    struct fixture *f = *state;
    struct tally first = { 0 };
    struct tally second = { 0 };

    write_during_a_snapshot(f, &first);
    assert_int_equal(consensus_snapshot_now(f->cl.n[0].c, on_tally, &second, &f->err), 0);
    f->cl.n[0].m.hold_snapshot = false;
    assert_true(cluster_until(&f->cl, tally_one, &second, 5000));
    assert_int_equal(first.ok, 1);
    assert_int_equal(second.ok, 1);
    assert_int_equal(f->cl.n[0].m.snapshots, 2);
}

/* The leader may have encrypted its snapshot with an earlier data key. */
static void a_received_snapshot_does_not_complete_a_request(void **state)
{
    static uint8_t data[100000];
    struct fixture *f = *state;
    struct tally leader = { 0 };
    struct tally follower = { 0 };

    cluster_grow(&f->cl, 3);
    assert_int_equal(cluster_propose(&f->cl, 0, "state", 5, NULL), 0);
    assert_true(cluster_converged(&f->cl, 5000));
    /* With a snapshot of its own, the follower accepts a request directly after its restart. */
    assert_int_equal(consensus_snapshot_now(f->cl.n[2].c, on_tally, &follower, &f->err), 0);
    for (int i = 0; i < 100 && !cluster_until(&f->cl, tally_one, &follower, 100); i++)
        assert_int_equal(cluster_propose(&f->cl, 0, "state", 5, NULL), 0);
    cluster_close(&f->cl, 2);
    for (int i = 0; i < 60; i++)
        assert_int_equal(cluster_propose(&f->cl, 0, data, sizeof(data), NULL), 0);
    assert_int_equal(consensus_snapshot_now(f->cl.n[0].c, on_tally, &leader, &f->err), 0);
    assert_true(cluster_until(&f->cl, tally_one, &leader, 10000));
    assert_int_equal(cluster_open(&f->cl, 2, false, &f->err), 0);
    follower = (struct tally){ 0 };
    f->cl.n[2].m.snapshots = 0;
    assert_int_equal(consensus_snapshot_now(f->cl.n[2].c, on_tally, &follower, &f->err), 0);
    assert_true(cluster_converged(&f->cl, 20000));
    for (int i = 0; i < 100 && !cluster_until(&f->cl, tally_one, &follower, 100); i++)
        assert_int_equal(cluster_propose(&f->cl, 0, "state", 5, NULL), 0);
    assert_int_equal(follower.ok, 1);
    assert_int_equal(f->cl.n[2].m.swaps, 1);
    assert_true(f->cl.n[2].m.snapshots > 0);
}

static bool has_applied_count(struct cluster *cl, void *arg)
{
    return cl->n[0].m.count >= *(uint64_t *)arg;
}

static bool is_candidate(struct cluster *cl, void *arg)
{
    struct consensus_status st;

    (void)arg;
    consensus_status(cl->n[0].c, &st);
    return st.role == CONSENSUS_CANDIDATE;
}

/* With @slow, its election timeout passes before the member has applied anything. */
static void restart_without_quorum(struct fixture *f, bool slow)
{
    static uint8_t data[8192];
    struct consensus_status st;
    struct tally t = { 0 };
    uint64_t count = 20;
    uint64_t hash;

    cluster_grow(&f->cl, 3);
    for (uint64_t i = 0; i < count; i++)
        assert_int_equal(cluster_propose(&f->cl, 0, data, sizeof(data), NULL), 0);
    hash = f->cl.n[0].m.hash;
    cluster_isolate(&f->cl, 0, true);
    assert_int_equal(consensus_propose(f->cl.n[0].c, "lost", 4, on_tally, &t, &f->err), 0);
    assert_true(cluster_until(&f->cl, tally_one, &t, 10000));
    cluster_close(&f->cl, 0);
    assert_int_equal(cluster_open(&f->cl, 0, false, &f->err), 0);
    if (slow) {
        f->cl.n[0].m.slices = UINT_MAX;
        assert_false(
            cluster_until(&f->cl, has_applied_count, &count, 3 * f->cl.n[0].o.election_ms));
        f->cl.n[0].m.slices = f->cl.n[0].m.slices_done = 0;
    }
    assert_true(cluster_until(&f->cl, has_applied_count, &count, 10000));
    assert_true(cluster_until(&f->cl, is_candidate, NULL, 10000));
    consensus_status(f->cl.n[0].c, &st);
    assert_int_equal(st.leader, 0);
    assert_int_equal(st.applied_index, st.replay_index);
    assert_int_equal(st.last_index, st.replay_index + 1);
    assert_int_equal(f->cl.n[0].m.hash, hash);

    cluster_isolate(&f->cl, 0, false);
    assert_true(cluster_leader(&f->cl, 10000) >= 0);
    assert_true(cluster_caught_up(&f->cl, 10000));
}

static void restart_without_quorum_applies_only_what_was_committed(void **state)
{
    restart_without_quorum(*state, false);
}

static void replay_continues_after_the_election_timeout(void **state)
{
    restart_without_quorum(*state, true);
}

static void a_failed_snapshot_is_tried_again(void **state)
{
    struct fixture *f = *state;
    struct tally t = { 0 };

    write_during_a_snapshot(f, &t);
    f->cl.n[0].m.fail_snapshot = true;
    f->cl.n[0].m.hold_snapshot = false;
    assert_true(cluster_until(&f->cl, tally_one, &t, 10000)); /* without another write */
    assert_int_equal(t.ok, 1);
    assert_int_equal(f->cl.n[0].m.snapshots, 2);
}

static void closing_abandons_a_snapshot_that_is_being_built(void **state)
{
    struct fixture *f = *state;
    struct tally t = { 0 };

    write_during_a_snapshot(f, &t);
    cluster_close(&f->cl, 0);
    assert_int_equal(cluster_open(&f->cl, 0, false, &f->err), 0);
    assert_int_equal(cluster_leader(&f->cl, 5000), 0);
    assert_int_equal(f->cl.n[0].m.restores, 0);
    assert_int_equal(f->cl.n[0].m.count, 20);
}

/* 1,024 entries may be kept, but these 60 take more than 4 MiB. */
static void the_log_before_a_snapshot_is_limited_in_bytes(void **state)
{
    static uint8_t data[100000];
    struct fixture *f = *state;
    struct tally t = { 0 };

    cluster_grow(&f->cl, 3);
    assert_int_equal(cluster_propose(&f->cl, 0, "state", 5, NULL), 0);
    assert_true(cluster_converged(&f->cl, 5000));
    cluster_close(&f->cl, 2);
    for (int i = 0; i < 60; i++)
        assert_int_equal(cluster_propose(&f->cl, 0, data, sizeof(data), NULL), 0);
    assert_int_equal(consensus_snapshot_now(f->cl.n[0].c, on_tally, &t, &f->err), 0);
    assert_true(cluster_until(&f->cl, tally_one, &t, 10000));
    assert_int_equal(cluster_open(&f->cl, 2, false, &f->err), 0);
    assert_true(cluster_converged(&f->cl, 20000));
    assert_int_equal(f->cl.n[2].m.swaps, 1);
}

static void by_bytes(struct consensus_options *o)
{
    o->snapshot_bytes = 1 << 20;
}

static void many_bytes_trigger_a_snapshot(void **state)
{
    struct fixture *f = *state;
    uint8_t *data = calloc(1, 100000);

    f->cl.tweak = by_bytes;
    assert_int_equal(cluster_open(&f->cl, 0, true, &f->err), 0);
    assert_int_equal(cluster_leader(&f->cl, 5000), 0);
    for (int i = 0; i < 25; i++)
        assert_int_equal(cluster_propose(&f->cl, 0, data, 100000, NULL), 0);
    assert_in_range(f->cl.n[0].m.snapshots, 1, 3);
    free(data);
}

static void deleted_bytes_trigger_a_snapshot(void **state)
{
    struct fixture *f = *state;

    f->cl.tweak = by_bytes;
    assert_int_equal(cluster_open(&f->cl, 0, true, &f->err), 0);
    assert_int_equal(cluster_leader(&f->cl, 5000), 0);
    assert_int_equal(cluster_propose(&f->cl, 0, "a", 1, NULL), 0);
    assert_int_equal(f->cl.n[0].m.snapshots, 0);
    consensus_note_deleted(f->cl.n[0].c, 1 << 20);
    assert_int_equal(cluster_propose(&f->cl, 0, "b", 1, NULL), 0);
    assert_int_equal(f->cl.n[0].m.snapshots, 1);
}

static void a_long_log_is_sent_in_pieces(void **state)
{
    struct fixture *f = *state;
    uint8_t *data = calloc(1, 60000);

    cluster_grow(&f->cl, 3);
    cluster_close(&f->cl, 2);
    for (int i = 0; i < 100; i++)
        assert_int_equal(cluster_propose(&f->cl, 0, data, 60000, NULL), 0);
    f->cl.largest = 0;
    assert_int_equal(cluster_open(&f->cl, 2, false, &f->err), 0);
    assert_true(cluster_converged(&f->cl, 10000));
    assert_int_equal(f->cl.n[2].m.count, 100);
    assert_in_range(f->cl.largest, 100000, 400000);
    free(data);
}

static void few_entries(struct consensus_options *o)
{
    o->snapshot_entries = 30;
    o->trailing_entries = 5;
}

static void a_large_snapshot_is_sent_in_parts(void **state)
{
    struct fixture *f = *state;
    uint8_t *data = calloc(1, 100000);

    f->cl.tweak = few_entries;
    for (int i = 0; i < 3; i++)
        f->cl.n[i].m.keep = true;
    cluster_grow(&f->cl, 3);
    cluster_close(&f->cl, 2);
    for (int i = 0; i < 100; i++)
        assert_int_equal(cluster_propose(&f->cl, 0, data, 100000, NULL), 0);
    f->cl.largest = 0;
    assert_int_equal(cluster_open(&f->cl, 2, false, &f->err), 0);
    assert_true(cluster_converged(&f->cl, 20000));
    assert_int_equal(f->cl.n[2].m.state.len, 100 * 100000);
    assert_true(f->cl.n[2].m.swaps >= 1);
    assert_in_range(f->cl.largest, 200000, 400000);
    assert_int_equal(f->cl.n[0].lost_events, 0);
    free(data);
}

static void malformed_messages_are_refused(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(cluster_open(&f->cl, 0, true, &f->err), 0);
    assert_int_equal(consensus_deliver(f->cl.n[0].c, 2, (const uint8_t *)"\xff\xff", 2, &f->err),
                     SW_E_PROTOCOL);
    assert_int_equal(consensus_deliver(f->cl.n[0].c, 2, NULL, 0, &f->err), SW_E_PROTOCOL);
    assert_int_equal(consensus_deliver(f->cl.n[0].c, 1, NULL, 0, &f->err), SW_E_PROTOCOL);
    assert_int_equal(consensus_deliver(f->cl.n[0].c, 0, NULL, 0, &f->err), SW_E_PROTOCOL);
}

static void with_reserve(struct consensus_options *o)
{
    o->snapshot_bytes = 1u << 30; /* more than the disk holds: a snapshot would free space */
    o->reserve_bytes = 32 << 20;
}

/* Somebody else takes what is left: only what was held back is there for the next start. */
static bool fill_rest(const char *dir)
{
    static const uint8_t data[4096];
    char path[256];
    int fd, r = 0;

    (void)snprintf(path, sizeof(path), "%s/other", dir);
    fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    while (fd >= 0 && r == 0)
        r = sw_write_all(fd, data, sizeof(data));
    return fd >= 0 && close(fd) == 0 && r == -ENOSPC;
}

static bool has_stopped(struct cluster *cl, void *arg)
{
    (void)arg;
    return cl->n[0].fatal;
}

/* In a mount namespace of its own: a file system of 128 MB is filled. Exit status: 0 good, 77 not
 * possible here, else the step that failed. */
static void fill_disk(struct cluster *cl)
{
    static uint8_t data[100000];
    struct sw_err err;
    uint64_t acked = 0;
    int r = 0;

    if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
        mount("tmpfs", cl->dir, "tmpfs", 0, "size=128m") < 0)
        _exit(77);
    cl->tweak = with_reserve;
    if (cluster_open(cl, 0, true, &err) < 0 || cluster_leader(cl, 5000) != 0)
        _exit(1);
    while (r == 0 && !cl->n[0].fatal && acked < 1000) {
        r = cluster_propose(cl, 0, data, sizeof(data), NULL);
        acked += r == 0;
        if (acked % 100 == 0) /* free space is checked every 250 ms, and tmpfs fills in a second */
            (void)cluster_until(cl, has_stopped, NULL, 300);
    }
    if (acked >= 1000 || acked < 50)
        _exit(2);
    if (r != SW_E_EXHAUSTED || cl->n[0].fatal)
        _exit(3);
    cluster_close(cl, 0);
    if (!fill_rest(cl->dir))
        _exit(6);
    /* Applying up to 100 MB of log takes seconds with sanitizers. */
    if (cluster_open(cl, 0, false, &err) < 0 || cluster_leader(cl, 60000) != 0)
        _exit(4);
    _exit(cl->n[0].m.count < acked ? 5 : 0);
}

static void a_full_disk_refuses_proposals_and_loses_nothing(void **state)
{
    struct fixture *f = *state;
    int status = 0;
    pid_t pid = fork();

    if (pid == 0)
        fill_disk(&f->cl);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFEXITED(status));
    if (WEXITSTATUS(status) == 77)
        skip(); /* no mount namespaces here */
    assert_int_equal(WEXITSTATUS(status), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(a_single_member_applies_what_was_proposed),
        T(a_single_member_keeps_acknowledged_entries_over_kill_9),
        T(three_members_apply_the_same),
        T(another_leads_when_the_leader_is_gone),
        T(a_directory_is_open_in_one_process_at_a_time),
        T(a_directory_belongs_to_one_member),
        T(options_out_of_range_are_refused),
        T(a_follower_refuses_proposals),
        T(proposals_have_a_size),
        T(the_verdict_of_apply_reaches_the_proposer),
        T(a_full_queue_pushes_back),
        T(closing_under_load_answers_everything_once),
        T(a_deposed_leader_says_what_it_does_not_know),
        T(a_barrier_comes_after_everything_proposed_before),
        T(a_snapshot_is_taken_when_asked_for),
        T(entries_are_committed_while_a_snapshot_is_built),
        T(a_second_request_gets_a_snapshot_that_begins_after_it),
        T(a_received_snapshot_does_not_complete_a_request),
        T(restart_without_quorum_applies_only_what_was_committed),
        T(replay_continues_after_the_election_timeout),
        T(a_failed_snapshot_is_tried_again),
        T(closing_abandons_a_snapshot_that_is_being_built),
        T(the_log_before_a_snapshot_is_limited_in_bytes),
        T(many_bytes_trigger_a_snapshot),
        T(deleted_bytes_trigger_a_snapshot),
        T(a_long_log_is_sent_in_pieces),
        T(a_large_snapshot_is_sent_in_parts),
        T(malformed_messages_are_refused),
        T(a_full_disk_refuses_proposals_and_loses_nothing),
    };

    sw_log_init("test_consensus", getenv("V") != NULL ? SW_LOG_DEBUG : SW_LOG_ERROR);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
