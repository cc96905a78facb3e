/* SPDX-License-Identifier: Apache-2.0
 * read.c - the read barrier (read index: Ongaro's dissertation, section 6.4).
 *
 * A read waits for the next round. In a round, the leader asks each voter for its term. When a
 * quorum has answered with the leader's term, no later leader had been elected when the read arrived.
 *
 * The read does not wait for entries that are committed but not yet applied, because nobody can have
 * seen them. A leader is ready only when it has applied all entries of earlier terms, completes a
 * proposal only when it has applied it, and lets no follower apply more than it has (io_send()).
 *
 * Ordinary replies cannot be matched with their requests, so a delayed one would prove nothing. The
 * question is therefore an empty append whose previous index is far beyond any log and identifies
 * the term and the round. Every version of the product rejects it, and returns that index and its
 * own term. Nothing is written, and libraft never sees the rejection. */

#include "common/base/alloc.h"
#include "manager/state/consensus/core.h"

#define MARK        (1ull << 63)
#define ROUND_BITS  40
#define ROUND_MASK  ((1ull << ROUND_BITS) - 1)
#define TERM_MASK   ((1ull << 22) - 1)
#define ROUNDS_MAX  4  /* unanswered; further reads share the next round */
#define READS_BATCH 64 /* completed in one turn of the loop */

struct read {
    struct sw_list link;
    uint64_t round; /* the first one that starts after the read has arrived */
    uint64_t index;
    consensus_done_cb *done;
    void *arg;
};

static uint64_t round_id(const struct consensus *c, uint64_t round)
{
    return MARK | (c->raft.current_term & TERM_MASK) << ROUND_BITS | (round & ROUND_MASK);
}

/* The latest configuration counts, as it does for commits. */
static bool is_confirmed(struct consensus *c, uint64_t round)
{
    const struct raft_configuration *conf = &c->raft.configuration;
    unsigned votes = 0;

    for (unsigned i = 0; i < conf->n; i++) {
        const struct cons_peer *p = cons_out_find(c, conf->servers[i].id);

        if (conf->servers[i].role == RAFT_VOTER &&
            (conf->servers[i].id == c->o.member || (p != NULL && p->read_round >= round)))
            votes++;
    }
    return votes > cons_conf_voters(conf) / 2;
}

/* c->ready alone is out of date inside libraft's callbacks. */
static bool leads(const struct consensus *c)
{
    return c->ready && c->raft.state == RAFT_LEADER && c->raft.current_term == c->lead_term;
}

int consensus_read_barrier(struct consensus *c, consensus_done_cb *done, void *arg,
                           struct sw_err *err)
{
    uint64_t index = cons_apply_index(c);
    struct read *r;

    if (!cons_is_usable(c))
        return sw_err_set(err, SW_E_UNAVAILABLE, "raft is stopped");
    if (!leads(c))
        return sw_err_set(err, SW_E_NO_LEADER, "this manager is not the leader");
    if (is_confirmed(c, c->reads.round + 1))
        return CONSENSUS_READ_NOW;
    r = sw_malloc(sizeof(*r));
    *r = (struct read){ .round = c->reads.round + 1, .index = index, .done = done, .arg = arg };
    sw_list_push_back(&c->reads.waiting, &r->link);
    cons_kick(c);
    return 0;
}

static void start_round(struct consensus *c)
{
    const struct raft_configuration *conf = &c->raft.configuration;
    struct raft_message m = { .type = RAFT_IO_APPEND_ENTRIES };

    m.append_entries.term = c->raft.current_term;
    m.append_entries.prev_log_term = c->raft.current_term;
    m.append_entries.prev_log_index = round_id(c, ++c->reads.round);
    for (unsigned i = 0; i < conf->n; i++) {
        uint8_t *bytes;
        size_t len;

        if (conf->servers[i].role == RAFT_VOTER && conf->servers[i].id != c->o.member &&
            cons_encode_message(&m, 0, 0, c->o.address, &bytes, &len) == 0)
            cons_out_bytes(c, conf->servers[i].id, bytes, len);
    }
}

static struct read *read_at(struct sw_list *l)
{
    return sw_list_entry(l, struct read, link);
}

static void finish(struct read *r, int status)
{
    sw_list_del(&r->link);
    r->done(r->arg, status, status == 0 ? r->index : 0, 0);
    sw_free(r);
}

void cons_read_flush(struct consensus *c)
{
    struct cons_reads *all = &c->reads;

    if (!leads(c) || sw_list_empty(&all->waiting))
        return;
    if (read_at(all->waiting.prev)->round > all->round &&
        (all->round < all->retry_round + ROUNDS_MAX ||
         is_confirmed(c, all->round + 1 - ROUNDS_MAX)))
        start_round(c);
    for (unsigned n = 0; n < READS_BATCH; n++) {
        struct read *r = sw_list_empty(&all->waiting) ? NULL : read_at(all->waiting.next);

        if (r == NULL || !is_confirmed(c, r->round))
            return;
        finish(r, 0);
    }
    cons_kick(c);
}

void cons_read_tick(struct consensus *c)
{
    if (!leads(c) || sw_list_empty(&c->reads.waiting))
        return;
    c->reads.retry_round = c->reads.round;
    start_round(c); /* the messages of earlier rounds may have been lost */
    cons_kick(c);
}

bool cons_read_take_reply(struct consensus *c, struct cons_peer *peer, const struct raft_message *m)
{
    const struct raft_append_entries_result *a = &m->append_entries_result;
    uint64_t age;

    /* A later term goes on to libraft, which steps down. */
    if (m->type != RAFT_IO_APPEND_ENTRIES_RESULT || a->rejected < MARK ||
        a->term > c->raft.current_term)
        return false;
    age = (c->reads.round - a->rejected) & ROUND_MASK;
    if (peer != NULL && a->term == c->raft.current_term && age < c->reads.round &&
        a->rejected == round_id(c, c->reads.round - age)) {
        peer->read_round = SW_MAX(peer->read_round, c->reads.round - age);
        cons_kick(c);
    }
    return true;
}

void cons_read_fail(struct consensus *c, int status)
{
    while (!sw_list_empty(&c->reads.waiting))
        finish(read_at(c->reads.waiting.next), status);
}
