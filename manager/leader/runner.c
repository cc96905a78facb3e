/* SPDX-License-Identifier: Apache-2.0
 *
 * How it works. Each loop has one due time, which every wake-up lowers. When it has come, the timer
 * asks for a turn, and the turn runs the step. While the loop's changes are undecided, the due time
 * is only remembered.
 *
 *   STOPPED --leads and is needed--> WAITING --due--> step --changes--> PROPOSING
 *                                       ^---- no changes --/               |
 *                                       ^------------ outcome -------------/ */
#include "manager/leader/runner.h"

#include <assert.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/io/timer.h"
#include "common/io/turn_queue.h"
#include "common/log/log.h"
#include "common/metrics/histogram.h"
#include "manager/leader/proposer.h"
#include "proto/pb.h"

#define DELAY_MAX_MS 60000
/* Most failures are conflicts with another write, which the next attempt does not have. Later attempts
 * are spaced, because each may be an entry of the log. */
#define RETRIES_AT_ONCE 3
#define PAUSE_MIN_MS    50
#define PAUSE_MAX_MS    1000

struct leader_loop {
    struct runner *runner;
    const char *name;
    const struct leader_loop_ops *ops;
    void *arg;
    struct sw_histogram *durations; /* NULL: they are not measured */

    bool running; /* the timer and the turn exist only then */
    struct sw_timer timer;
    struct sw_turn turn;
    int64_t due_ms;    /* monotonic, or LEADER_LOOP_NEVER */
    bool changed;      /* on_change() has asked for a step after the current commit */
    unsigned failures; /* consecutive steps of which nothing was committed */

    /* The changes of the last step. */
    bool discarded;
    size_t pending; /* proposals that are not decided */
    bool committed; /* one of them was */
    bool stale;     /* the loop has been stopped since */
    struct sw_err err;
};

struct proposal {
    struct leader_loop *loop;
    Swarm__V1__Transaction *txn; /* only for on_refused() */
};

struct id_source { /* random bytes for new objects, without a system call for each */
    uint8_t bytes[32 * SW_ID_BYTES];
    size_t left;
};

struct runner {
    struct runner_options o;
    struct view_observer observer;
    bool leading;
    bool stopped;
    struct id_source ids;
    struct txn_random random; /* reads @ids */
    struct leader_loop loops[];
};

/* ---- wake-ups -------------------------------------------------------------------------------- */

static bool may_step(const struct leader_loop *l)
{
    return l->running && (l->pending == 0 || l->ops->steps_while_proposing);
}

void leader_loop_wake(struct leader_loop *l, int64_t delay_ms)
{
    int64_t now_ms, due_ms;

    if (!l->running || delay_ms == LEADER_LOOP_NEVER)
        return;
    now_ms = sw_mono_ms();
    due_ms = now_ms + SW_MIN(delay_ms, (int64_t)DELAY_MAX_MS);
    if (due_ms >= l->due_ms && sw_timer_is_running(&l->timer))
        return;
    l->due_ms = SW_MIN(l->due_ms, due_ms);
    if (may_step(l))
        sw_timer_start(&l->timer, (uint64_t)SW_MAX(l->due_ms - now_ms, (int64_t)0));
}

static void on_timer(void *arg)
{
    sw_turn_ask(&((struct leader_loop *)arg)->turn);
}

/* ---- proposing ------------------------------------------------------------------------------- */

static int64_t retry_pause_ms(unsigned failures)
{
    int64_t pause_ms = failures > RETRIES_AT_ONCE ? PAUSE_MIN_MS : 0;

    for (unsigned i = RETRIES_AT_ONCE + 1; i < failures && pause_ms < PAUSE_MAX_MS; i++)
        pause_ms *= 2;
    return SW_MIN(pause_ms, (int64_t)PAUSE_MAX_MS);
}

static void end_proposal(struct leader_loop *l)
{
    assert(l->pending > 0);
    if (--l->pending > 0)
        return;
    if (!l->stale) {
        l->failures = l->committed ? 0 : l->failures + 1;
        if (l->ops->on_outcome != NULL)
            l->ops->on_outcome(l->arg, &l->err);
    }
    leader_loop_wake(l, retry_pause_ms(l->failures));
}

static void on_decided(void *arg, uint64_t index, const struct sw_err *err)
{
    struct proposal *p = arg;
    struct leader_loop *l = p->loop;

    (void)index;
    l->committed |= err->code == 0;
    if (err->code != 0) {
        log_debug("change not stored loop=%s: %s", l->name, err->msg);
        if (l->err.code == 0)
            l->err = *err;
        if (p->txn != NULL && !l->stale)
            l->ops->on_refused(l->arg, p->txn, err);
    }
    pb_free(p->txn);
    sw_free(p);
    end_proposal(l);
}

/* @txn is owned. */
static struct proposal *begin_proposal(struct leader_loop *l, Swarm__V1__Transaction *txn)
{
    struct proposal *p = sw_malloc(sizeof(*p));

    *p = (struct proposal){ l, txn };
    l->pending++;
    return p;
}

/* @x is owned. */
static void propose(struct leader_loop *l, struct txn *x)
{
    struct proposer *proposer = l->runner->o.proposer;
    Swarm__V1__Transaction *txn;
    struct proposal *p;
    struct sw_err err;

    assert(l->pending == 0);
    l->committed = l->stale = false;
    l->err.code = 0;
    if (l->ops->on_refused == NULL) {
        p = begin_proposal(l, NULL);
        if (proposer_propose_all(proposer, x, on_decided, p, &err) < 0)
            on_decided(p, 0, &err);
        return;
    }
    proposer_claim(proposer, txn_next_key(x));
    l->pending++; /* so that a failure of the first one is not the outcome of all */
    while (txn_take(x, &txn) == 0) {
        p = begin_proposal(l, txn);
        if (proposer_propose(proposer, txn, on_decided, p, &err) < 0)
            on_decided(p, 0, &err);
    }
    txn_free(x);
    end_proposal(l);
}

/* ---- steps ----------------------------------------------------------------------------------- */

static void fill_id(void *arg, void *out, size_t n)
{
    struct id_source *ids = arg;

    assert(n <= sizeof(ids->bytes));
    if (ids->left < n) {
        proposer_random()->fill(proposer_random()->arg, ids->bytes, sizeof(ids->bytes));
        ids->left = sizeof(ids->bytes);
    }
    ids->left -= n;
    memcpy(out, ids->bytes + ids->left, n);
}

static void step(struct leader_loop *l)
{
    const int64_t begun_ns = sw_mono_ns();
    int64_t delay_min_ms = 1;
    struct txn *x = NULL;
    int64_t delay_ms;

    sw_timer_stop(&l->timer);
    l->due_ms = LEADER_LOOP_NEVER;
    l->discarded = false;
    if (l->pending == 0)
        x = txn_new(proposer_keys(l->runner->o.proposer),
                    l->ops->read_clock != NULL ? l->ops->read_clock(l->arg) : sw_now_ns(),
                    &l->runner->random);
    delay_ms = l->ops->step(l->arg, x);
    if (x != NULL && txn_len(x) > 0 && !l->discarded) {
        /* What the loop still finds due must not undo the pause after a failure. */
        delay_min_ms = l->failures >= RETRIES_AT_ONCE ? PAUSE_MIN_MS : 1;
        propose(l, sw_steal(x));
    }
    txn_free(x);
    leader_loop_wake(l, SW_MAX(delay_ms, delay_min_ms));
    if (l->durations != NULL)
        sw_histogram_add(l->durations, sw_mono_ns() - begun_ns);
}

void leader_loop_discard(struct leader_loop *l)
{
    l->discarded = true;
}

void leader_loop_measure(struct leader_loop *l, struct sw_histogram *h)
{
    l->durations = h;
}

/* ---- starting and stopping ------------------------------------------------------------------- */

static bool is_needed(const struct leader_loop *l)
{
    return l->ops->is_needed == NULL || l->ops->is_needed(l->runner->o.view);
}

bool leader_loop_is_running(const struct leader_loop *l)
{
    return l->running;
}

static void stop(struct leader_loop *l)
{
    if (!l->running)
        return;
    l->running = false;
    l->stale = true;
    sw_timer_fini(&l->timer);
    sw_turn_fini(&l->turn);
    if (l->ops->stop != NULL)
        l->ops->stop(l->arg);
}

static void on_turn(void *arg)
{
    struct leader_loop *l = arg;

    if (!is_needed(l))
        stop(l);
    else if (may_step(l))
        step(l);
}

static void start_if_needed(struct leader_loop *l)
{
    if (l->running || !is_needed(l))
        return;
    l->running = true;
    l->due_ms = LEADER_LOOP_NEVER;
    l->failures = 0;
    sw_timer_init(&l->timer, l->runner->o.loop, on_timer, l);
    sw_turn_init(&l->turn, l->runner->o.loop, on_turn, l);
    sw_turn_share(&l->turn, l->runner->o.turns);
    if (l->ops->start != NULL)
        l->ops->start(l->arg);
    leader_loop_wake(l, 0);
}

/* A loop that is no longer needed is stopped in its turn, so it still sees the rest of the commit. */
static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    const bool may_affect_need = c->kind == VIEW_CLUSTER || c->kind == VIEW_RESOURCE;
    struct runner *r = arg;

    (void)v;
    for (size_t i = 0; r->leading && i < r->o.n_rows; i++) {
        struct leader_loop *l = &r->loops[i];

        if (may_affect_need) {
            start_if_needed(l);
            l->changed |= l->running && !is_needed(l);
        }
        if (l->running && l->ops->on_change != NULL)
            l->changed |= l->ops->on_change(l->arg, c);
    }
}

static void on_commit(void *arg, const struct view *v)
{
    struct runner *r = arg;

    (void)v;
    for (size_t i = 0; r->leading && i < r->o.n_rows; i++) {
        if (r->loops[i].changed)
            leader_loop_wake(&r->loops[i], 0);
        r->loops[i].changed = false;
    }
}

void runner_set_leading(struct runner *r, bool leading)
{
    r->leading = leading && !r->stopped;
    for (size_t i = 0; r->leading && i < r->o.n_rows; i++)
        start_if_needed(&r->loops[i]);
    for (size_t i = r->o.n_rows; !r->leading && i-- > 0;)
        stop(&r->loops[i]);
}

/* The observer needs no on_reset(), because only a follower loads a snapshot. */
struct runner *runner_new(const struct runner_options *o)
{
    struct runner *r = sw_calloc(1, sizeof(*r) + o->n_rows * sizeof(r->loops[0]));

    r->o = *o;
    r->random = (struct txn_random){ fill_id, &r->ids };
    for (size_t i = 0; i < o->n_rows; i++) {
        struct leader_loop *l = &r->loops[i];

        *l = (struct leader_loop){ .runner = r, .name = o->rows[i].name, .ops = o->rows[i].ops };
        l->arg = o->rows[i].create(o->owner, l);
    }
    r->observer =
        (struct view_observer){ .on_change = on_change, .on_commit = on_commit, .arg = r };
    view_observe(o->view, &r->observer);
    return r;
}

void runner_stop(struct runner *r)
{
    r->stopped = true;
    runner_set_leading(r, false);
}

void runner_free(struct runner *r)
{
    assert(r->stopped);
    view_unobserve(&r->observer);
    for (size_t i = r->o.n_rows; i-- > 0;)
        r->loops[i].ops->free(r->loops[i].arg);
    sw_free(r);
}
