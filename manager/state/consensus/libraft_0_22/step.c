/* SPDX-License-Identifier: Apache-2.0
 * step.c - pass events to the core, store what it asks for, and apply what it has committed. */
#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "manager/state/consensus/libraft_0_22/driver.h"
#include "manager/state/consensus/message.h"

struct append {
    struct raft_io_append req;
    struct consensus *c;
    uint64_t index;
    unsigned n;
    struct raft_entry entries[];
};

/* ---- storing --------------------------------------------------------------------------------- */

/* The core also asks for the term when only the vote has changed. Storing a term erases the vote,
 * so a crash could lose one that was already given. */
static void store_term_and_vote(struct consensus *c)
{
    struct cons_driver *d = c->driver;

    if (d->stored_term != c->raft.current_term) {
        d->stored_term = c->raft.current_term;
        d->stored_vote = 0;
        (void)c->io.set_term(&c->io, d->stored_term); /* a failure is fatal (G5) */
    }
    if (d->stored_vote != c->raft.voted_for) {
        d->stored_vote = c->raft.voted_for;
        (void)c->io.set_vote(&c->io, d->stored_vote);
    }
}

static void on_appended(struct raft_io_append *req, int status)
{
    struct append *a = req->data;
    struct consensus *c = a->c;
    unsigned n = 0;

    c->driver->lacks_segment = false;
    /* The entries that are still in the log. The others were truncated during the write. */
    while (n < a->n && cons_cache_get(&c->driver->cache, a->index + n) == a->entries[n].batch)
        n++;
    if (status == 0 && n > 0) {
        struct raft_event event = { .type = RAFT_PERSISTED_ENTRIES,
                                    .persisted_entries.index = a->index + n - 1 };

        cons_driver_notify(c, &event);
        cons_driver_apply(c);
    }
    cons_cache_release(a->entries, a->n);
    sw_free(a);
}

static void write_entries(struct consensus *c, uint64_t index, unsigned n)
{
    struct append *a = sw_malloc(sizeof(*a) + n * sizeof(*a->entries));

    *a = (struct append){ .req.data = a, .c = c, .index = index, .n = n };
    cons_cache_acquire(&c->driver->cache, index, a->entries, n);
    if (c->io.append(&c->io, &a->req, a->entries, n, on_appended) != 0) { /* fatal (G5) */
        cons_cache_release(a->entries, n);
        sw_free(a);
    }
}

/* Received entries share one allocation, so they are copied. Submitted ones are moved. */
static int cache_entries(struct cons_cache *cache, const struct raft_update *u,
                         const struct raft_append_entries *received)
{
    int code = 0;

    for (unsigned i = 0; i < u->entries.n; i++) {
        struct raft_entry e = u->entries.batch[i];

        if (received != NULL) {
            e.term = received->entries[u->entries.index + i - received->prev_log_index - 1].term;
            e.buf.base = raft_malloc(e.buf.len);
            if (e.buf.base != NULL)
                memcpy(e.buf.base, u->entries.batch[i].buf.base, e.buf.len);
        }
        if (e.buf.base != NULL)
            cons_cache_push(cache, &e, u->entries.batch[i].term);
        else
            code = RAFT_NOMEM;
    }
    if (received != NULL)
        raft_free(u->entries.batch[0].batch);
    return code;
}

static void store_entries(struct consensus *c, const struct raft_update *u,
                          const struct raft_message *cause)
{
    bool received = cause != NULL && cause->type == RAFT_APPEND_ENTRIES;
    bool truncated = cons_cache_truncate(&c->driver->cache, u->entries.index);
    const struct cons_conf *last;

    if (truncated)
        (void)c->io.truncate(&c->io, u->entries.index); /* a failure is fatal (G5) */
    if (cache_entries(&c->driver->cache, u, received ? &cause->append_entries : NULL) == 0)
        write_entries(c, u->entries.index, u->entries.n);
    else
        cons_fatal(c, -ENOMEM, "write the raft log");
    /* G6 has undone the truncated configuration, and with it one that the core has just adopted. */
    last = cons_history_last(&c->history);
    if (truncated && cons_guard_on(c, 6) && last != NULL && last->index >= u->entries.index)
        cons_restore_configuration(c);
}

/* ---- one step -------------------------------------------------------------------------------- */

/* Replaces the core's own random number, so that c->io is the only source of them. */
static void draw_election_timeout(struct consensus *c)
{
    struct raft *r = &c->raft;
    int least = (int)r->election_timeout;
    unsigned ms = (unsigned)c->io.random(&c->io, least, 2 * least);

    if (r->state == RAFT_FOLLOWER)
        r->follower_state.randomized_election_timeout = ms;
    else if (r->state == RAFT_CANDIDATE)
        r->candidate_state.randomized_election_timeout = ms;
}

static void follow_leadership(struct consensus *c)
{
    struct cons_driver *d = c->driver;

    if (d->leading == (c->raft.state == RAFT_LEADER))
        return;
    d->leading = !d->leading;
    d->period_ms = d->previous_period_ms = c->raft.now;
    memset(d->followers, 0, sizeof(d->followers));
    cons_driver_complete(c, UINT64_MAX, RAFT_LEADERSHIPLOST);
}

/* @cause: the message of a RAFT_RECEIVE event, with its original terms; else NULL. */
static int step(struct consensus *c, struct raft_event *event, const struct raft_message *cause)
{
    unsigned random = c->raft.random;
    struct raft_update u;
    int code;

    event->time = cons_now(c);
    code = raft_step(&c->raft, event, &u);
    if (code != 0)
        return code;
    if (c->raft.random != random)
        draw_election_timeout(c);
    store_term_and_vote(c);
    follow_leadership(c);
    if (u.flags & RAFT_UPDATE_ENTRIES)
        store_entries(c, &u, cause);
    if (u.flags & RAFT_UPDATE_SNAPSHOT)
        cons_driver_install_snapshot(c, &u);
    for (unsigned i = 0; i < u.messages.n && !c->failed; i++)
        cons_driver_send(c, &u.messages.batch[i], cause);
    return 0;
}

static void check_step(struct consensus *c, int code)
{
    if (code != 0)
        cons_fatal(c, SW_E_INTERNAL, "raft core stopped: %s", raft_strerror(code));
}

int cons_driver_step(struct consensus *c, struct raft_event *event)
{
    return step(c, event, NULL);
}

void cons_driver_notify(struct consensus *c, struct raft_event *event)
{
    if (!cons_driver_is_stopped(c))
        check_step(c, step(c, event, NULL));
}

/* ---- applying -------------------------------------------------------------------------------- */

/* The core remembers only its last uncommitted configuration, and ignores the commit of any other.
 * Snapshots and later changes need the one that was applied last. */
static int apply_configuration(struct consensus *c, uint64_t index, const struct raft_buffer *buf)
{
    struct raft_event event = { .type = RAFT_CONFIGURATION, .configuration.index = index };
    raft_index uncommitted = c->raft.configuration_uncommitted_index;
    struct sw_err err;

    if (cons_conf_decode(buf->base, buf->len, &event.configuration.conf, &err) < 0) {
        cons_fatal(c, err.code, "%s", err.msg);
        return RAFT_CORRUPT;
    }
    c->raft.configuration_uncommitted_index = index;
    cons_driver_notify(c, &event);
    if (uncommitted > index)
        c->raft.configuration_uncommitted_index = uncommitted;
    return 0;
}

static int apply_entry(struct consensus *c, uint64_t index)
{
    const struct cons_cached *item = cons_cache_get(&c->driver->cache, index);
    void *result;

    if (item == NULL || cons_driver_is_stopped(c))
        return RAFT_SHUTDOWN;
    if (item->entry.type == RAFT_COMMAND)
        return c->fsm.apply(&c->fsm, &item->entry.buf, &result);
    if (item->entry.type == RAFT_CHANGE)
        return apply_configuration(c, index, &item->entry.buf);
    return 0;
}

/* The core may commit entries that this member has not stored yet. They wait, because a snapshot
 * must not be ahead of the log on the disk. */
void cons_driver_apply(struct consensus *c)
{
    struct raft *r = &c->raft;

    c->driver->apply_limit = SW_MIN(r->commit_index, r->last_stored);
    if (r->last_applied >= c->driver->apply_limit)
        return;
    while (r->last_applied < c->driver->apply_limit) {
        if (apply_entry(c, r->last_applied + 1) != 0)
            return;
        r->last_applied++;
        cons_driver_complete(c, r->last_applied, 0);
    }
    cons_driver_take_snapshot(c);
    cons_apply_settle(c);
}

uint64_t cons_compat_commit_index(const struct consensus *c)
{
    return c->raft.last_applied;
}

uint64_t cons_compat_configuration_index(const struct consensus *c)
{
    return c->raft.configuration_committed_index;
}

void cons_compat_limit_apply(struct consensus *c, uint64_t index)
{
    c->driver->apply_limit = index;
}

void cons_compat_continue_apply(struct consensus *c)
{
    c->raft.commit_index = SW_MAX(c->raft.commit_index, (raft_index)c->backlog.replay_index);
    cons_driver_apply(c);
}

/* ---- ticks ----------------------------------------------------------------------------------- */

/* At every tick the core counts the followers that it has heard since election_timer_start, and
 * restarts that timer. One that was silent for a single tick would lose its snapshot transfer and
 * get entries only with heartbeats. We let it count over periods of one election timeout. */
static void tick_as_leader(struct consensus *c, struct raft_event *event)
{
    struct cons_driver *d = c->driver;
    raft_time start = c->raft.election_timer_start; /* failure.c has discounted stalls */
    bool period_ends = cons_now(c) - start >= c->raft.election_timeout;

    c->raft.election_timer_start = period_ends ? d->period_ms : d->previous_period_ms;
    cons_driver_notify(c, event);
    if (c->raft.state != RAFT_LEADER)
        return;
    if (period_ends) {
        d->previous_period_ms = d->period_ms;
        d->period_ms = start = event->time;
    }
    c->raft.election_timer_start = start;
}

void cons_driver_on_tick(struct raft_io *io)
{
    struct consensus *c = sw_container_of(io, struct consensus, io);
    struct raft_event event = { .type = RAFT_TIMEOUT };

    if (c->raft.state == RAFT_LEADER)
        tick_as_leader(c, &event);
    else
        cons_driver_notify(c, &event);
    cons_driver_poll(c);
}

/* ---- received messages ----------------------------------------------------------------------- */

/* See cache.h. @least: the core's term of the entry before. */
static raft_term core_term(const struct cons_cache *cache, uint64_t index, raft_term term,
                           raft_term least)
{
    const struct cons_cached *item = cons_cache_get(cache, index);

    return item != NULL && item->entry.term == term ? item->core_term : SW_MAX(term, least);
}

/* The core frees the buffers of the entries unless it asks us to store them. */
static int receive_append(struct consensus *c, struct raft_message *m)
{
    const struct cons_cache *cache = &c->driver->cache;
    struct raft_message copy = *m;
    struct raft_event event = { .type = RAFT_RECEIVE, .receive.message = &copy };
    struct raft_append_entries *a = &copy.append_entries;
    raft_term term = core_term(cache, a->prev_log_index, a->prev_log_term, 0);
    int code;

    a->prev_log_term = term;
    if (a->n_entries > 0) {
        a->entries = sw_try_memdup(a->entries, a->n_entries * sizeof(*a->entries));
        if (a->entries == NULL) {
            cons_message_fini(m); /* the leader will send it again */
            return 0;
        }
    }
    for (unsigned i = 0; i < a->n_entries; i++) {
        term = core_term(cache, a->prev_log_index + 1 + i, a->entries[i].term, term);
        a->entries[i].term = term;
    }
    code = step(c, &event, m);
    if (a->n_entries > 0) {
        sw_free(a->entries);
        raft_free(m->append_entries.entries);
    }
    return code;
}

static bool is_ignored(const struct consensus *c, const struct raft_message *m)
{
    /* The core reads candidate_state in any role, and would adopt the term of a late pre-vote. */
    if (m->type == RAFT_REQUEST_VOTE_RESULT)
        return c->raft.state != RAFT_CANDIDATE;
    return m->type == RAFT_INSTALL_SNAPSHOT &&
           (c->raft.snapshot.installing || c->driver->taking_snapshot);
}

void cons_driver_on_message(struct raft_io *io, struct raft_message *m)
{
    struct consensus *c = sw_container_of(io, struct consensus, io);
    struct raft_event event = { .type = RAFT_RECEIVE, .receive.message = m };

    if (cons_driver_is_stopped(c) || is_ignored(c, m)) {
        cons_message_fini(m);
        return;
    }
    if (m->type == RAFT_REQUEST_VOTE_RESULT)
        m->request_vote_result.version = 2; /* it has the field pre_vote */
    check_step(c, m->type == RAFT_APPEND_ENTRIES ? receive_append(c, m) : step(c, &event, m));
    cons_driver_apply(c);
    cons_driver_poll(c);
}
