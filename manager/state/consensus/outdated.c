/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/state/consensus/outdated.h"

#include <inttypes.h>

#include "common/log/log.h"
#include "manager/state/consensus/core.h"

static bool is_member(const struct consensus *c, uint64_t member)
{
    return cons_conf_find(&c->raft.configuration, member) < c->raft.configuration.n;
}

/* Return: 0 unless this member leads. */
static uint64_t acknowledged_by(struct consensus *c, uint64_t member)
{
    if (raft_state(&c->raft) != RAFT_LEADER || !is_member(c, member))
        return 0;
    return cons_compat_match_index(c, cons_conf_find(&c->raft.configuration, member));
}

void consensus_connected(struct consensus *c, uint64_t member)
{
    struct cons_position p;
    uint8_t *bytes;
    size_t len;

    /* After consensus_recover(), the former members have a log of their own. */
    if (!cons_is_usable(c) || !is_member(c, member))
        return;
    p.commit = cons_apply_committed(c);
    p.last_index = raft_last_index(&c->raft);
    p.acknowledged = acknowledged_by(c, member);
    if (cons_encode_position(&p, &bytes, &len) == 0)
        cons_out_bytes(c, member, bytes, len);
}

void consensus_abstain(struct consensus *c, bool abstains)
{
    c->abstains = abstains;
}

/* libraft has no call for this, but follows any member that is in a later term. */
static void step_down(struct consensus *c, uint64_t from)
{
    struct raft_message m = { .type = RAFT_IO_APPEND_ENTRIES_RESULT, .server_id = from };

    m.append_entries_result.term = c->raft.current_term + 1;
    cons_in_recv(c, &m);
}

void cons_outdated_on_position(struct consensus *c, uint64_t from, const struct cons_position *p)
{
    uint64_t last_index = raft_last_index(&c->raft);
    uint64_t acknowledged = acknowledged_by(c, from);
    struct cons_peer *peer = cons_out_find(c, from);

    if (peer != NULL)
        peer->commit = p->commit; /* which is lower if it has been set back too */
    if (p->acknowledged > last_index)
        log_warn(
            "this manager was started from an outdated copy of its state, and gets the missing "
            "entries from the leader; it needs no action index=%" PRIu64 " acknowledged=%" PRIu64,
            last_index, p->acknowledged);
    if (p->last_index >= acknowledged)
        return;
    log_warn("a manager was started from an outdated copy of its state, so a new leader is elected "
             "to update it address=%s index=%" PRIu64 " acknowledged=%" PRIu64,
             cons_out_address(c, from), p->last_index, acknowledged);
    step_down(c, from);
}

static bool lacks_committed_entries(const struct consensus *c, uint64_t last_index)
{
    sw_list_each(l, &c->out.peers)
    {
        if (last_index < sw_list_entry(l, struct cons_peer, link)->commit)
            return true;
    }
    return false;
}

bool cons_outdated_drops(struct consensus *c, const struct raft_message *m)
{
    struct cons_peer *peer;

    switch ((int)m->type) {
    case RAFT_IO_APPEND_ENTRIES:
        peer = cons_out_find(c, m->server_id);
        if (peer != NULL)
            peer->commit = SW_MAX(peer->commit, (uint64_t)m->append_entries.leader_commit);
        return false;
    case RAFT_IO_REQUEST_VOTE:
        /* libraft itself refuses a candidate whose log is behind this member's. */
        return c->abstains || (lacks_committed_entries(c, raft_last_index(&c->raft)) &&
                               lacks_committed_entries(c, m->request_vote.last_log_index));
    case RAFT_IO_REQUEST_VOTE_RESULT:
        return m->request_vote_result.vote_granted &&
               (c->abstains || lacks_committed_entries(c, raft_last_index(&c->raft)));
    default:
        return false;
    }
}
