/* SPDX-License-Identifier: Apache-2.0
 * guard.c - see guard.h. G2 is in propose.c, G5 and G14 in io.c, G6 in io.c and snapshot.c, G7 in dir.c, G8 in
 * propose.c, entry.c and dir.c.
 *
 * Why the faults matter, and what the remedies rely on:
 *
 * - G1: a later leader can still overwrite an entry of an earlier term, even if a quorum has it.
 * - G3: the leader would count a false acknowledgement towards a quorum.
 * - G4: a crash can lose the entries that are still being written.
 * - G5: libraft truncates its log in memory, so that memory and disk can diverge.
 * - G8: libraft takes the rest of the segment for a torn write.
 * - G9: if the quorum needs both members, there is never a leader.
 * - G11: a follower that is asked for a vote forgets its leader if it has not heard from it for
 *   the election timeout less one heartbeat.
 * - G12: an append that would truncate the log at the wrong time is dropped, and the leader
 *   sends it again.
 * - G13: if the quorum needs that member, there is never a leader to send it the entry. Its vote is
 *   safe, because the candidate's configuration decides whose votes count (Ongaro's dissertation, 4.1).
 * - G14: a leader sends entries before it has stored them. After a crash it would write others with
 *   the same index and term, and a member that is not a voter yet would keep and apply the lost ones. */
#include "manager/state/consensus/guard.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/log/log.h"
#include "manager/state/consensus/core.h"

bool cons_guard_on(const struct consensus *c, unsigned n)
{
    return (c->guard.off & SW_BIT(n)) == 0;
}

void cons_guard_hit(struct consensus *c, unsigned n)
{
    c->guard.hits[n - 1]++;
}

void cons_guard_init(struct consensus *c)
{
    c->guard.off = c->o.disable_guards;
    c->guard.ack_cap = UINT64_MAX;
    sw_list_init(&c->guard.acks);
    sw_list_init(&c->guard.held);
}

static void drop_all(struct sw_list *list)
{
    struct sw_list *l;

    while ((l = sw_list_pop_front(list)) != NULL) {
        struct cons_held *h = sw_list_entry(l, struct cons_held, link);

        cons_message_fini(&h->msg);
        sw_free(h);
    }
}

void cons_guard_fini(struct consensus *c)
{
    drop_all(&c->guard.acks);
    drop_all(&c->guard.held);
}

static size_t list_len(const struct sw_list *list)
{
    size_t n = 0;

    sw_list_each(l, list) n++;
    return n;
}

/* Without memory or with too many waiting the message is lost, as the network may lose it. */
static void hold_in(struct sw_list *list, struct raft_message *m)
{
    struct cons_held *h = sw_try_calloc(1, sizeof(*h));

    if (h == NULL || list_len(list) >= CONS_HELD_MAX) {
        cons_message_fini(m);
        sw_free(h);
        return;
    }
    h->from = m->server_id;
    h->msg = *m;
    sw_list_push_back(list, &h->link);
}

static bool g1_waits(const struct consensus *c)
{
    return cons_guard_on(c, 1) && c->guard.barrier_index != 0 &&
           c->raft.last_stored < c->guard.barrier_index;
}

static bool g4_waits(const struct consensus *c)
{
    return cons_guard_on(c, 4) && (c->guard.writes > 0 || c->guard.installing);
}

bool cons_guard_is_cutting(struct consensus *c)
{
    if (!cons_guard_on(c, 12) || !c->guard.cut || c->guard.writes == 0 || c->failed)
        return false;
    cons_guard_hit(c, 12);
    return true;
}

/* Return: true if @a could truncate the log while a snapshot or another truncation is in progress.
 * If our last entry is from the sender's term, our log is a prefix of the sender's and is not
 * truncated. */
static bool g12_drops(struct consensus *c, const struct raft_append_entries *a)
{
    if (a->n_entries == 0 || a->prev_log_index + 1 >= c->log.next_index ||
        a->term <= c->log.last_term)
        return false;
    if (!cons_guard_on(c, 12) || !c->guard.storing)
        return cons_guard_is_cutting(c);
    cons_guard_hit(c, 12);
    return true;
}

bool cons_guard_hold(struct consensus *c, struct raft_message *m)
{
    switch ((int)m->type) {
    case RAFT_IO_APPEND_ENTRIES:
        if (!g12_drops(c, &m->append_entries))
            return false;
        cons_message_fini(m); /* the leader will send it again */
        return true;
    case RAFT_IO_APPEND_ENTRIES_RESULT:
        if (m->append_entries_result.rejected != 0 || !g1_waits(c))
            return false;
        cons_guard_hit(c, 1);
        hold_in(&c->guard.acks, m);
        return true;
    case RAFT_IO_INSTALL_SNAPSHOT:
        if (!g4_waits(c) && !c->guard.taking)
            return false;
        break;
    case RAFT_IO_REQUEST_VOTE:
    case RAFT_IO_TIMEOUT_NOW:
        if (!g4_waits(c))
            return false;
        break;
    default:
        return false;
    }
    cons_guard_hit(c, 4);
    hold_in(&c->guard.held, m);
    return true;
}

bool cons_guard_has_held(const struct consensus *c)
{
    return (!sw_list_empty(&c->guard.acks) && !g1_waits(c)) ||
           (!sw_list_empty(&c->guard.held) && !g4_waits(c) && !c->guard.taking);
}

void cons_guard_release(struct consensus *c)
{
    while (cons_is_usable(c) && cons_guard_has_held(c)) {
        bool ack = !sw_list_empty(&c->guard.acks) && !g1_waits(c);
        struct sw_list *l = sw_list_pop_front(ack ? &c->guard.acks : &c->guard.held);
        struct cons_held *h;
        struct raft_message m;

        if (l == NULL)
            return;
        h = sw_list_entry(l, struct cons_held, link);
        m = h->msg;
        sw_free(h);
        cons_in_recv(c, &m);
    }
}

/* libraft answers within recv with the sender's id, which is right in any role: a refusal that
 * names a later term must get through. Later it looks for the leader where only followers keep it.
 */
static bool is_misaddressed(const struct consensus *c, const struct raft_message *m)
{
    if (m->server_id == 0)
        return true;
    return c->raft.state != RAFT_FOLLOWER && c->guard.receiving != m->server_id;
}

static bool filter_ack(struct consensus *c, struct raft_message *m)
{
    struct raft_append_entries_result *a = &m->append_entries_result;

    if (!cons_guard_on(c, 3))
        return true;
    if (c->guard.stale_ack || is_misaddressed(c, m)) {
        cons_guard_hit(c, 3);
        return false;
    }
    if (a->rejected == 0 && a->last_log_index > c->guard.ack_cap) {
        cons_guard_hit(c, 3);
        a->last_log_index = c->guard.ack_cap;
    }
    return true;
}

static void name_term(struct consensus *c, struct raft_request_vote_result *v)
{
    if (!cons_guard_on(c, 9) || v->pre_vote != raft_tribool_true || v->vote_granted ||
        v->term >= c->raft.current_term)
        return;
    cons_guard_hit(c, 9);
    v->term = c->raft.current_term;
}

bool cons_guard_filter_send(struct consensus *c, struct raft_message *m)
{
    if (m->type == RAFT_IO_REQUEST_VOTE_RESULT)
        name_term(c, &m->request_vote_result);
    return m->type != RAFT_IO_APPEND_ENTRIES_RESULT || filter_ack(c, m);
}

void cons_guard_skip_committed(struct consensus *c, struct raft_append_entries *a)
{
    uint64_t commit = cons_compat_commit_index(c);
    unsigned skip;

    if (!cons_guard_on(c, 10) || a->prev_log_index >= commit || a->term < c->raft.current_term)
        return;
    skip = (unsigned)SW_MIN((uint64_t)a->n_entries, commit - a->prev_log_index);
    if (skip < a->n_entries) {
        a->prev_log_index += skip;
        a->prev_log_term = a->entries[skip - 1].term;
        a->n_entries -= skip;
        memmove(a->entries, a->entries + skip, a->n_entries * sizeof(*a->entries));
    } else {
        /* Nothing new. It agrees with the beginning of the log and, the answer says, up to what is
         * committed; the terms in between may be compacted away. */
        if (a->entries != NULL)
            raft_free(a->entries[0].batch);
        raft_free(a->entries);
        a->entries = NULL;
        a->n_entries = 0;
        a->prev_log_index = 0;
        a->prev_log_term = 0;
        c->guard.ack_cap = commit;
    }
    cons_guard_hit(c, 10);
}

bool cons_guard_may_tick(struct consensus *c)
{
    if (raft_state(&c->raft) == RAFT_LEADER)
        return true;
    if (c->removed)
        return false;
    if (g4_waits(c)) {
        cons_guard_hit(c, 4);
        return false;
    }
    return true;
}

bool cons_guard_refuse_vote(struct consensus *c, const struct raft_message *m)
{
    if (m->type != RAFT_IO_REQUEST_VOTE || m->request_vote.pre_vote || !cons_guard_on(c, 4))
        return false;
    if (m->request_vote.term != c->raft.current_term || c->raft.voted_for == 0 ||
        c->raft.voted_for == m->server_id || c->raft.transfer == NULL)
        return false;
    cons_guard_hit(c, 4);
    return true;
}

void cons_guard_forget_leader(struct consensus *c)
{
    const struct cons_peer *leader;
    uint64_t silence;

    if (!cons_guard_on(c, 11) || c->raft.state != RAFT_FOLLOWER ||
        c->raft.follower_state.current_leader.id == 0)
        return;
    leader = cons_out_find(c, c->raft.follower_state.current_leader.id);
    silence = leader == NULL ? 0 : cons_now(c) + 1 - leader->heard_ms;
    /* It may have got one heartbeat more than the one that asks. */
    if (silence < cons_failure_timeout(c) - c->o.heartbeat_ms)
        return;
    c->raft.follower_state.current_leader.id = 0;
    cons_guard_hit(c, 11);
}

void cons_guard_recv(struct consensus *c, struct raft_message *m)
{
    struct raft_configuration *conf = &c->raft.configuration;
    const unsigned self = cons_conf_find(conf, c->o.member);
    int role;

    if (m->type != RAFT_IO_REQUEST_VOTE || !cons_guard_on(c, 13) || self == conf->n ||
        conf->servers[self].role == RAFT_VOTER) {
        c->recv(&c->io, m);
        return;
    }
    cons_guard_hit(c, 13);
    /* Without an election timer, it would never notice that its leader has stepped down. */
    if (c->raft.state == RAFT_FOLLOWER && c->raft.follower_state.current_leader.id == m->server_id)
        c->raft.follower_state.current_leader.id = 0;
    role = conf->servers[self].role;
    conf->servers[self].role = RAFT_VOTER;
    c->recv(&c->io, m); /* this message does not change the configuration */
    conf->servers[self].role = role;
}

void cons_guard_draw(struct consensus *c)
{
    int least = (int)c->raft.election_timeout;

    if (cons_guard_on(c, 11) && c->raft.state == RAFT_FOLLOWER)
        c->raft.follower_state.randomized_election_timeout =
            (unsigned)c->io.random(&c->io, least, 2 * least);
}
