/* SPDX-License-Identifier: Apache-2.0
 * status.c - what can be asked at any time. */
#include <stdio.h>
#include <string.h>

#include "manager/state/consensus/core.h"

static enum consensus_role role_of(const struct consensus *c)
{
    if (c->failed)
        return CONSENSUS_FAILED;
    switch (c->raft.state) {
    case RAFT_LEADER:
        return CONSENSUS_LEADER;
    case RAFT_CANDIDATE:
        return CONSENSUS_CANDIDATE;
    default:
        return CONSENSUS_FOLLOWER;
    }
}

static bool votes(const struct consensus *c)
{
    const struct cons_conf *first = c->history.n > 0 ? &c->history.items[0] : NULL;
    unsigned i;

    if (first == NULL || first->index > cons_compat_commit_index(c))
        return false;
    i = cons_conf_find(&first->c, c->o.member);
    return i < first->c.n && first->c.servers[i].role == RAFT_VOTER;
}

/* raft_leader() only reads, but takes no const. */
static struct raft *raft_of(const struct consensus *c)
{
    return (struct raft *)(uintptr_t)&c->raft;
}

static void address_of(const struct consensus *c, uint64_t member, char out[CONSENSUS_ADDRESS_MAX])
{
    cons_conf_address(&c->raft.configuration, member, out);
    if (member == c->o.member)
        (void)snprintf(out, CONSENSUS_ADDRESS_MAX, "%s", c->o.address);
    sw_list_each(l, &c->out.peers)
    {
        const struct cons_peer *p = sw_list_entry(l, struct cons_peer, link);

        if (p->member == member && p->address[0] != '\0')
            memcpy(out, p->address, CONSENSUS_ADDRESS_MAX);
    }
}

void consensus_status(const struct consensus *c, struct consensus_status *out)
{
    const struct raft_configuration *conf = &c->raft.configuration;
    const char *address = NULL;
    raft_id leader = 0;

    memset(out, 0, sizeof(*out));
    out->role = role_of(c);
    out->ready = c->ready;
    out->voter = votes(c);
    out->removed = c->removed;
    out->member = c->o.member;
    out->term = c->raft.current_term;
    if (c->raft.state != RAFT_UNAVAILABLE)
        raft_leader(raft_of(c), &leader, &address);
    out->leader = leader;
    address_of(c, leader, out->leader_address);
    out->last_index = c->log.next_index - 1;
    out->commit_index = cons_apply_committed(c);
    out->election_ms = c->raft.election_timeout;
    out->applied_index = c->raft.last_applied;
    out->replay_index = c->backlog.replay_index;
    out->snapshot_index = c->snap.last_index;
    if (c->guard.writes > 0)
        out->write_wait_ms = c->disk->time(c->disk) - c->progress.written_ms;
    out->commit_wait_ms = c->progress.commit_wait_ms;
    out->disk_low = c->disk_low;
    out->disk_full = c->progress.disk_full;
    out->read_only = c->progress.read_only;
    out->n_members = conf->n;
    out->n_voters = cons_conf_voters(conf);
    memcpy(out->guard_hits, c->guard.hits, sizeof(out->guard_hits));
}

size_t consensus_members(const struct consensus *c, struct consensus_member *out, size_t max)
{
    const struct raft_configuration *conf = &c->raft.configuration;
    uint64_t now = c->disk->time(c->disk);
    bool leads = c->raft.state == RAFT_LEADER;

    for (unsigned i = 0; i < conf->n && i < max; i++) {
        const struct raft_server *s = &conf->servers[i];
        struct consensus_member *m = &out[i];

        memset(m, 0, sizeof(*m));
        m->member = s->id;
        address_of(c, s->id, m->address);
        m->voter = s->role == RAFT_VOTER;
        m->self = s->id == c->o.member;
        m->leader = s->id == c->known_leader;
        m->disk_low = m->self && c->disk_low;
        if (!leads)
            continue;
        m->reachable = m->self;
        m->match_index = m->self ? c->raft.last_stored : cons_compat_match_index(c, i);
        sw_list_each(l, &c->out.peers)
        {
            const struct cons_peer *p = sw_list_entry(l, struct cons_peer, link);

            if (p->member != s->id)
                continue;
            m->reachable = p->heard_ms != 0 && now + 1 - p->heard_ms < c->raft.election_timeout;
            m->disk_low = p->disk_low;
        }
    }
    return conf->n;
}

bool consensus_is_removed(const struct consensus *c, uint64_t member)
{
    return cons_history_is_removed(&c->history, member);
}

bool consensus_is_ready(const struct consensus *c)
{
    return c->ready;
}
