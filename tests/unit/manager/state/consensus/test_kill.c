/* SPDX-License-Identifier: Apache-2.0
 * test_kill.c - three processes, writes without pause, the leader killed again and again.
 *
 * The parent is the client: it keeps WINDOW writes with ids of their own at whoever leads and notes
 * which were acknowledged. After the last round every member must have applied every acknowledged
 * id, and all must have the same state. SWARM_KILLS=100 for the long run (default 10). */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "cluster.h"
#include "common/base/alloc.h"
#include "common/base/map.h"
#include "common/base/parse.h"
#include "common/base/time.h"
#include "common/log/log.h"
#include "kill_member.h"

#define WINDOW 16

/* ---- the client ------------------------------------------------------------------------------ */

struct fixture {
    char dir[96];
    pid_t pid[MEMBERS];
    int fd[MEMBERS];
    bool leads[MEMBERS];
    bool fatal;
    struct say state[MEMBERS];
    bool has_state[MEMBERS];
    int conf; /* last answer to ASK_ADD: -1 none yet */
    uint32_t next_id;
    uint32_t open[MEMBERS]; /* writes not answered */
    uint8_t acked[ID_MAX / 8];
    uint64_t n_acked;
    uint64_t n_failed;
    int64_t worst_ms;
    bool quiet; /* no new writes */
};

static void start(struct fixture *f, int i, bool bootstrap)
{
    char dir[128];
    int fds[2];
    int size = 1 << 20;

    (void)snprintf(dir, sizeof(dir), "%s/%d", f->dir, i);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
    setsockopt(fds[0], SOL_SOCKET, SO_SNDBUF, &size, sizeof(size));
    setsockopt(fds[1], SOL_SOCKET, SO_SNDBUF, &size, sizeof(size));
    f->pid[i] = fork();
    assert_true(f->pid[i] >= 0);
    if (f->pid[i] == 0) {
        close(fds[0]);
        for (int k = 0; k < MEMBERS; k++) {
            if (f->fd[k] >= 0)
                close(f->fd[k]);
        }
        member_main(dir, (uint32_t)i + 1, bootstrap, fds[1]);
    }
    close(fds[1]);
    f->fd[i] = fds[0];
    f->leads[i] = false;
}

static void ask(struct fixture *f, int i, struct ask a)
{
    if (f->fd[i] >= 0)
        (void)!write(f->fd[i], &a, sizeof(a));
}

static void hear(struct fixture *f, int i, const struct say *s)
{
    switch (s->kind) {
    case SAY_ACK:
        f->acked[s->id / 8] |= (uint8_t)(1u << s->id % 8);
        f->n_acked++;
        f->open[i]--;
        break;
    case SAY_FAIL:
        f->n_failed++;
        f->open[i]--;
        break;
    case SAY_LEADS:
        f->leads[i] = s->id != 0;
        break;
    case SAY_STATE:
        f->state[i] = *s;
        f->has_state[i] = true;
        break;
    case SAY_CONF:
        f->conf = (int)s->id;
        break;
    default:
        f->fatal = true;
    }
}

static int leader(const struct fixture *f)
{
    for (int i = 0; i < MEMBERS; i++) {
        if (f->leads[i] && f->fd[i] >= 0)
            return i;
    }
    return -1;
}

static void refill(struct fixture *f)
{
    int i = leader(f);

    while (!f->quiet && i >= 0 && f->open[i] < WINDOW && f->next_id < ID_MAX) {
        uint32_t id = f->next_id++;

        ask(f, i, (struct ask){ ASK_WRITE, id, 4 + id * 7 % 500 });
        f->open[i]++;
    }
}

/* One turn of the client: answers in, writes out. */
static void turn(struct fixture *f, int ms)
{
    struct pollfd p[MEMBERS];

    refill(f);
    for (int i = 0; i < MEMBERS; i++)
        p[i] = (struct pollfd){ f->fd[i], POLLIN, 0 };
    (void)poll(p, MEMBERS, ms);
    for (int i = 0; i < MEMBERS; i++) {
        struct say s[64];
        ssize_t n;

        if (f->fd[i] < 0 || p[i].revents == 0)
            continue;
        n = recv(f->fd[i], s, sizeof(s), MSG_DONTWAIT);
        if (n > 0 && (size_t)n % sizeof(s[0]) != 0)
            n +=
                recv(f->fd[i], (char *)s + n, sizeof(s[0]) - (size_t)n % sizeof(s[0]), MSG_WAITALL);
        for (ssize_t k = 0; k < n / (ssize_t)sizeof(s[0]); k++)
            hear(f, i, &s[k]);
        if (n == 0) {
            (void)fprintf(stderr, "member %d ended by itself\n", i + 1);
            f->fatal = true;
        }
    }
    assert_false(f->fatal);
}

static int64_t now_ms(void)
{
    return sw_mono_ns() / SW_NS_PER_MS;
}

static void run_for(struct fixture *f, int ms)
{
    int64_t end = now_ms() + ms;

    while (now_ms() < end)
        turn(f, 5);
}

static void write_until(struct fixture *f, uint64_t n_acked)
{
    const int64_t end = now_ms() + 120000;

    while (f->n_acked < n_acked) {
        assert_true(now_ms() < end);
        turn(f, 5);
    }
}

static int wait_leader(struct fixture *f, int ms)
{
    int64_t begin = now_ms();

    while (leader(f) < 0 && now_ms() - begin < ms)
        turn(f, 5);
    if (now_ms() - begin > f->worst_ms)
        f->worst_ms = now_ms() - begin;
    return leader(f);
}

static void kill_member(struct fixture *f, int i)
{
    kill(f->pid[i], SIGKILL);
    waitpid(f->pid[i], NULL, 0);
    /* What it said before it died counts. */
    f->quiet = true;
    for (;;) {
        struct say s;

        if (recv(f->fd[i], &s, sizeof(s), MSG_WAITALL) != sizeof(s))
            break;
        hear(f, i, &s);
    }
    f->quiet = false;
    close(f->fd[i]);
    f->fd[i] = -1;
    f->leads[i] = false;
    f->open[i] = 0; /* the unanswered ones: unknown */
}

static void get_states(struct fixture *f)
{
    for (int i = 0; i < MEMBERS; i++) {
        f->has_state[i] = false;
        ask(f, i, (struct ask){ .kind = ASK_STATE });
    }
    for (int i = 0; i < MEMBERS; i++) {
        while (f->fd[i] >= 0 && !f->has_state[i])
            turn(f, 50);
    }
}

static void wait_equal(struct fixture *f, int ms)
{
    int64_t end = now_ms() + ms;

    f->quiet = true;
    for (;;) {
        bool equal = true;

        get_states(f);
        for (int i = 1; i < MEMBERS; i++)
            equal = equal && f->state[i].hash == f->state[0].hash &&
                    f->state[i].count == f->state[0].count;
        if (equal && f->open[0] + f->open[1] + f->open[2] == 0)
            break;
        if (now_ms() >= end) {
            for (int i = 0; i < MEMBERS; i++)
                print_error("member %d: applied %lu count %lu open %u leads %d\n", i + 1,
                            f->state[i].index, f->state[i].count, f->open[i], f->leads[i]);
            fail_msg("members differ or writes are unanswered");
        }
        turn(f, 20);
    }
    f->quiet = false;
}

static void grow(struct fixture *f)
{
    int64_t end = now_ms() + 15000;

    start(f, 0, true);
    assert_int_equal(wait_leader(f, 5000), 0);
    for (int i = 1; i < MEMBERS; i++) {
        start(f, i, false);
        do {
            f->conf = -1;
            ask(f, 0, (struct ask){ ASK_ADD, (uint32_t)i + 1, 0 });
            while (f->conf < 0)
                turn(f, 20);
            assert_true(now_ms() < end);
        } while (f->conf == 0);
    }
    do {
        get_states(f);
        assert_true(now_ms() < end);
        turn(f, 20);
    } while (f->state[0].voters != MEMBERS);
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));

    (void)snprintf(f->dir, sizeof(f->dir), "/tmp/swarm-kill-XXXXXX");
    assert_non_null(mkdtemp(f->dir));
    for (int i = 0; i < MEMBERS; i++)
        f->fd[i] = -1;
    f->conf = -1;
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    for (int i = 0; i < MEMBERS; i++) {
        if (f->fd[i] >= 0)
            kill_member(f, i);
    }
    if (getenv("SWARM_KEEP") == NULL)
        remove_tree(f->dir);
    free(f);
    return 0;
}

/* Read the applied ids where they are: from a member opened here, alone. */
static void check_acked(struct fixture *f, int i)
{
    struct consensus_options o = CONSENSUS_OPTIONS_INIT;
    char dir[128];
    struct sw_err err;
    int64_t end = now_ms() + 10000;
    uv_loop_t loop;

    (void)snprintf(dir, sizeof(dir), "%s/%d", f->dir, i);
    assert_int_equal(consensus_recover(dir, (uint64_t)i + 1, "127.0.0.1:21509", &err), 0);
    me = calloc(1, sizeof(*me));
    me->ids = calloc(1, sizeof(*me->ids));
    uv_loop_init(&loop);
    o.loop = &loop;
    o.dir = dir;
    o.member = (uint64_t)i + 1;
    o.address = "127.0.0.1:21509";
    o.reserve_bytes = 0;
    o.fsm = (struct consensus_fsm){ .apply = ids_apply,
                                    .snapshot = ids_snapshot,
                                    .restore = ids_restore };
    assert_int_equal(consensus_open(&me->c, &o, &err), 0);
    while (!consensus_is_ready(me->c) && now_ms() < end)
        uv_run(&loop, UV_RUN_ONCE);
    assert_true(consensus_is_ready(me->c));
    for (uint32_t id = 0; id < f->next_id; id++) {
        if ((f->acked[id / 8] >> id % 8 & 1) != 0 && (me->ids->seen[id / 8] >> id % 8 & 1) == 0)
            fail_msg("write %u was acknowledged and is lost", id);
    }
    consensus_close(me->c, NULL, NULL);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    free(me->ids);
    free(me);
}

static void no_acknowledged_write_is_lost_when_leaders_are_killed(void **state)
{
    struct fixture *f = *state;
    int kills = (int)sw_uint_or(getenv("SWARM_KILLS"), 10);

    grow(f);
    for (int k = 0; k < kills; k++) {
        int i;

        run_for(f, 150 + k * 37 % 400);
        i = wait_leader(f, 10000);
        assert_true(i >= 0);
        kill_member(f, i);
        assert_true(wait_leader(f, 10000) >= 0);
        run_for(f, k % 3 * 200);
        start(f, i, false);
    }
    run_for(f, 500);
    wait_equal(f, 20000);
    print_message("kills %d, writes acknowledged %lu, failed %lu, worst wait for a leader %ld ms, "
                  "snapshots %lu, restores %lu\n",
                  kills, f->n_acked, f->n_failed, (long)f->worst_ms, f->state[0].snapshots,
                  f->state[0].restores);
    for (int i = 0; i < MEMBERS; i++)
        kill_member(f, i);
    for (int i = 0; i < MEMBERS; i++)
        check_acked(f, i);
}

static void a_member_that_was_down_catches_up(void **state)
{
    struct fixture *f = *state;

    f->quiet = true; /* so that the position of the first snapshot is known */
    grow(f);
    f->quiet = false;
    /* A short absence, during which the others take a snapshot. The quorum does not need the third
     * member, so without the wait it could already lack more than the trailing entries. */
    write_until(f, SNAPSHOT_ENTRIES - TRAILING_ENTRIES / 3);
    wait_equal(f, 10000);
    kill_member(f, 2);
    write_until(f, SNAPSHOT_ENTRIES + TRAILING_ENTRIES / 3);
    start(f, 2, false);
    wait_equal(f, 10000);
    assert_int_equal(f->state[0].snapshots, 1);
    assert_int_equal(f->state[2].restores, 0);
    /* A long one: the log was compacted, a snapshot is needed. */
    kill_member(f, 2);
    write_until(f, f->n_acked + (uint64_t)4 * SNAPSHOT_ENTRIES);
    start(f, 2, false);
    wait_equal(f, 20000);
    assert_true(f->state[2].restores >= 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_member_that_was_down_catches_up, setup, teardown),
        cmocka_unit_test_setup_teardown(no_acknowledged_write_is_lost_when_leaders_are_killed,
                                        setup, teardown),
    };

    signal(SIGPIPE, SIG_IGN);
    sw_log_init("test_kill", getenv("V") != NULL ? SW_LOG_DEBUG : SW_LOG_ERROR);
    cmocka_set_test_filter(getenv("SWARM_TEST"));
    return cmocka_run_group_tests(tests, NULL, NULL);
}
