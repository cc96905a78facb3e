/* SPDX-License-Identifier: Apache-2.0
 * in.c - see in.h.
 *
 * Addresses are not part of the membership. Every message carries the sender's address. A member
 * that gets a pre-vote replies with its leader's address or, without a leader, with those of the
 * members that have moved. A wrong address is harmless, because the certificate decides who a
 * peer is. While a member's connection is alive, one from another host is refused, since it may
 * come from a copy of the machine (peer.c). */
#include "manager/state/consensus/in.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/log/log.h"
#include "manager/state/consensus/core.h"

/* What sealing and our header may add to the largest state. */
#define SNAPSHOT_SLACK (32ull << 20)

#define ADDRESS_FRESH_MS 10000 /* longer than the interval between two pre-votes of a member */

void cons_in_fini(struct consensus *c)
{
    raft_free(c->in.data);
    memset(&c->in, 0, sizeof(c->in));
}

void cons_in_tick(struct consensus *c)
{
    if (c->in.data != NULL &&
        (c->in.term < c->raft.current_term || c->in.last_index <= cons_compat_commit_index(c)))
        cons_in_fini(c);
}

static void on_rejected(struct consensus *c, struct raft_message *m)
{
    unsigned i = cons_conf_find(&c->raft.configuration, m->server_id);

    if (i < c->raft.configuration.n)
        cons_compat_on_rejection(c, i, &m->append_entries_result);
}

void cons_in_recv(struct consensus *c, struct raft_message *m)
{
    struct raft_append_entries *a = &m->append_entries;

    if (m->type == RAFT_IO_APPEND_ENTRIES) {
        c->guard.ack_cap = a->prev_log_index + a->n_entries;
        cons_guard_skip_committed(c, a);
        /* It will step down inside, and may roll back its own change in the same breath. */
        if (cons_guard_on(c, 6) && raft_state(&c->raft) == RAFT_LEADER &&
            a->term > c->raft.current_term)
            c->raft.configuration_uncommitted_index = 0;
    }
    if (m->type == RAFT_IO_REQUEST_VOTE) {
        cons_failure_on_vote_request(c, &m->request_vote);
        cons_guard_forget_leader(c);
    }
    if (m->type == RAFT_IO_APPEND_ENTRIES_RESULT && m->append_entries_result.rejected != 0)
        on_rejected(c, m);
    m->server_address = cons_out_address(c, m->server_id);
    c->guard.receiving = m->server_id;
    cons_guard_recv(c, m);
    c->guard.receiving = 0;
    c->guard.ack_cap = UINT64_MAX;
    cons_react(c);
}

/* libraft asserts what a well-behaved peer guarantees. */
static int check_message(struct consensus *c, const struct raft_message *m, struct sw_err *err)
{
    const struct raft_request_vote_result *v = &m->request_vote_result;
    uint64_t term = c->raft.current_term;

    switch ((int)m->type) {
    case RAFT_IO_APPEND_ENTRIES:
        if (raft_state(&c->raft) == RAFT_LEADER && m->append_entries.term == term) {
            cons_fatal(c, SW_E_CORRUPT, "member %llu leads the same term %" PRIu64, m->server_id,
                       term);
            return sw_err_set(err, SW_E_PROTOCOL, "two raft leaders in one term");
        }
        return 0;
    case RAFT_IO_REQUEST_VOTE_RESULT:
        if (v->vote_granted && v->term > term + 1)
            return sw_err_set(err, SW_E_PROTOCOL, "raft vote from a later term");
        return 0;
    default:
        return 0;
    }
}

/* Who asks whether it might become leader does not hear the one there is: both may have moved while
 * they were down, and look for each other where they were. (A leader that falls silent is none of
 * ours any more; transfers of leadership don't ask first.) */
static void tell_leader(struct consensus *c, uint64_t to)
{
    const struct raft *r = &c->raft;
    uint64_t leader = r->state == RAFT_FOLLOWER ? r->follower_state.current_leader.id : 0;
    uint8_t *bytes;
    size_t len;

    if (leader != 0 && leader != to &&
        cons_encode_leader(leader, cons_out_address(c, leader), &bytes, &len) == 0)
        cons_out_bytes(c, to, bytes, len);
}

/* If all members have new addresses, this may be the only one that the others have found. It cannot
 * win an election with a shorter log, so they must learn each other's addresses. */
static void send_addresses(struct consensus *c, uint64_t to)
{
    sw_list_each(l, &c->out.peers)
    {
        const struct cons_peer *p = sw_list_entry(l, struct cons_peer, link);
        uint8_t *bytes;
        size_t len;

        if (p->member != to && p->moved && p->heard_ms != 0 &&
            cons_now(c) + 1 - p->heard_ms < ADDRESS_FRESH_MS &&
            cons_encode_leader(p->member, p->address, &bytes, &len) == 0)
            cons_out_bytes(c, to, bytes, len);
    }
}

static int deliver_message(struct consensus *c, uint64_t from, struct cons_frame *f,
                           struct sw_err *err)
{
    bool lost = f->msg.type == RAFT_IO_REQUEST_VOTE && f->msg.request_vote.pre_vote;
    struct raft_message m;
    int r;

    f->msg.server_id = from;
    if (f->msg.type == RAFT_IO_REQUEST_VOTE)
        f->msg.request_vote.candidate_id = from;
    r = check_message(c, &f->msg, err);
    if (r < 0)
        return r;
    cons_failure_on_message(c, &f->msg);
    if (cons_read_take_reply(c, cons_out_find(c, from), &f->msg) ||
        cons_guard_refuse_vote(c, &f->msg))
        return 0;
    m = f->msg;
    memset(&f->msg, 0, sizeof(f->msg)); /* moved */
    if (!cons_outdated_drops(c, &m) && !cons_guard_hold(c, &m))
        cons_in_recv(c, &m);
    if (lost)
        tell_leader(c, from);
    if (lost && c->known_leader == 0)
        send_addresses(c, from);
    return 0;
}

/* Committed up to there, hence the same as the snapshot's, by whatever way it came. */
static bool is_installed(const struct consensus *c)
{
    return cons_compat_commit_index(c) >= c->in.last_index && !c->guard.installing;
}

/* Handed on, but libraft was busy or the message was dropped. */
static bool is_lost(const struct consensus *c)
{
    return c->in.data == NULL && c->in.have == c->in.total && !is_installed(c) &&
           !c->guard.installing && sw_list_empty(&c->guard.held);
}

static void send_ack(struct consensus *c, uint64_t from)
{
    struct cons_ack a = { c->in.term, c->in.last_index, c->in.have, is_installed(c) };
    uint8_t *bytes;
    size_t len;

    if (cons_encode_ack(&a, &bytes, &len) == 0)
        cons_out_bytes(c, from, bytes, len);
}

/* All parts are here: from now on it is an InstallSnapshot like any other. */
static int complete(struct consensus *c, const struct cons_chunk *k, struct sw_err *err)
{
    struct raft_message m = { .type = RAFT_IO_INSTALL_SNAPSHOT, .server_id = c->in.from };
    struct raft_install_snapshot *s = &m.install_snapshot;
    int r = cons_conf_decode(k->conf, k->conf_len, &s->conf, err);

    if (r < 0) {
        cons_in_fini(c); /* have == total == 0: the next part begins anew */
        return r == -ENOMEM ? r : sw_err_set(err, SW_E_PROTOCOL, "raft snapshot configuration");
    }
    log_info("received raft snapshot member=%" PRIu64 " index=%" PRIu64 " bytes=%" PRIu64,
             c->in.from, k->last_index, k->total);
    s->term = k->term;
    s->last_index = k->last_index;
    s->last_term = k->last_term;
    s->conf_index = k->conf_index;
    s->data.base = c->in.data;
    s->data.len = (size_t)k->total;
    c->in.data = NULL;
    if (!cons_guard_hold(c, &m))
        cons_in_recv(c, &m);
    return 0;
}

static int begin(struct consensus *c, uint64_t from, const struct cons_chunk *k, struct sw_err *err)
{
    if (k->total > CONSENSUS_SNAPSHOT_MAX + SNAPSHOT_SLACK)
        return sw_err_set(err, SW_E_PROTOCOL, "raft snapshot of %" PRIu64 " bytes", k->total);
    cons_in_fini(c);
    c->in.data = raft_malloc((size_t)k->total);
    if (c->in.data == NULL)
        return sw_err_set(err, -ENOMEM, "receive raft snapshot of %" PRIu64 " bytes", k->total);
    c->in.from = from;
    c->in.term = k->term;
    c->in.last_index = k->last_index;
    c->in.last_term = k->last_term;
    c->in.total = k->total;
    return 0;
}

static int deliver_chunk(struct consensus *c, uint64_t from, const struct cons_chunk *k,
                         struct sw_err *err)
{
    struct cons_in *in = &c->in;
    int r;

    if (k->term < c->raft.current_term)
        return 0; /* an old leader; it learns that from the answer to its heartbeat */
    if (in->from != from || in->term != k->term || in->last_index != k->last_index ||
        in->last_term != k->last_term || in->total != k->total) {
        r = begin(c, from, k, err);
        if (r < 0)
            return r;
    }
    if (is_lost(c)) {
        r = begin(c, from, k, err);
        if (r < 0)
            return r;
    }
    if (k->offset == in->have && in->data != NULL && k->len > 0) {
        memcpy(in->data + in->have, k->data, k->len);
        in->have += k->len;
        if (in->have == in->total) {
            r = complete(c, k, err);
            if (r < 0)
                return r;
        }
    }
    send_ack(c, from);
    return 0;
}

static int refuse_removed(struct consensus *c, uint64_t from, struct sw_err *err)
{
    uint8_t *bytes;
    size_t len;

    if (cons_encode_removed(from, &bytes, &len) == 0)
        cons_out_bytes(c, from, bytes, len);
    return sw_err_set(err, SW_E_PERMISSION, "raft member %" PRIu64 " was removed", from);
}

/* Accepts a notice of removal only from our leader, or if we have none. Another manager may have
 * formed a new cluster with consensus_recover() while ours still works, and its notice is true only
 * for that cluster. */
static void on_removal_notice(struct consensus *c, uint64_t from, uint64_t member)
{
    if (member != c->o.member || c->removed || (c->known_leader != 0 && c->known_leader != from))
        return;
    log_warn("this raft member was removed member=%" PRIu64, member);
    c->removed = true;
    cons_react(c);
}

int consensus_deliver(struct consensus *c, uint64_t from, const uint8_t *data, size_t len,
                      struct sw_err *err)
{
    struct cons_frame f;
    struct cons_peer *peer;
    int r;

    if (!cons_is_usable(c))
        return 0;
    if (from == 0 || from == c->o.member)
        return sw_err_set(err, SW_E_PROTOCOL, "raft message from member %" PRIu64, from);
    r = cons_frame_decode(data, len, &f, err);
    if (r < 0)
        return r;
    cons_out_moved(c, from, f.address);
    peer = cons_out_peer(c, from);
    if (peer != NULL)
        peer->heard_ms = cons_now(c) + 1;
    if (peer != NULL && f.kind == CONS_FRAME_MESSAGE && f.msg.type == RAFT_IO_APPEND_ENTRIES_RESULT)
        peer->disk_low = f.disk_low;
    if (f.kind == CONS_FRAME_REMOVED) {
        on_removal_notice(c, from, f.removed);
    } else if (cons_history_is_removed(&c->history, from)) {
        r = refuse_removed(c, from, err);
    } else if (f.kind == CONS_FRAME_LEADER) {
        consensus_moved(c, f.leader, f.leader_address);
    } else if (f.kind == CONS_FRAME_POSITION) {
        cons_outdated_on_position(c, from, &f.position);
    } else if (f.kind == CONS_FRAME_CHUNK) {
        r = deliver_chunk(c, from, &f.chunk, err);
    } else if (f.kind == CONS_FRAME_ACK) {
        if (peer != NULL)
            cons_snap_out_ack(c, peer, &f.ack);
    } else if (!c->removed) {
        r = deliver_message(c, from, &f, err);
    }
    cons_frame_fini(&f);
    return r;
}
