/* SPDX-License-Identifier: Apache-2.0
 * compat.h - what differs between libraft 0.15 (Debian 12) and cowsql's raft 0.22.
 *
 * 0.15 defines no version macro, cowsql's does. All access to fields of struct raft that are not
 * the same in both goes through the functions here. Built and tested against 0.15. */
#ifndef SWARM_MANAGER_CONSENSUS_COMPAT_H
#define SWARM_MANAGER_CONSENSUS_COMPAT_H

#include <raft.h>
#include <raft/uv.h>
#include <stdbool.h>
#include <stdint.h>

#ifdef RAFT_VERSION_NUMBER
#define RAFT_IO_APPEND_ENTRIES        RAFT_APPEND_ENTRIES
#define RAFT_IO_APPEND_ENTRIES_RESULT RAFT_APPEND_ENTRIES_RESULT
#define RAFT_IO_REQUEST_VOTE          RAFT_REQUEST_VOTE
#define RAFT_IO_REQUEST_VOTE_RESULT   RAFT_REQUEST_VOTE_RESULT
#define RAFT_IO_INSTALL_SNAPSHOT      RAFT_INSTALL_SNAPSHOT
#define RAFT_IO_TIMEOUT_NOW           RAFT_TIMEOUT_NOW
#define CONS_APPLY_MAX                1 /* raft_apply() takes one entry */
#define CONS_CAN_PAUSE_APPLY          false
#else
#define CONS_APPLY_MAX       1024
#define CONS_CAN_PAUSE_APPLY true /* see backlog.c */
#endif

/* Is the peer at @i of the configuration being probed? Then the leader repeats itself at every
 * heartbeat and need not be sent more than the first piece. Unknown counts as no. */
static inline bool cons_compat_is_probing(const struct raft *r, unsigned i)
{
#ifdef RAFT_VERSION_NUMBER
    (void)r;
    (void)i;
    return false;
#else
    return r->state == RAFT_LEADER && r->leader_state.progress != NULL &&
           r->leader_state.progress[i].state == 0; /* PROGRESS__PROBE */
#endif
}

/* The peer at @i answered a probe: the next one need not wait for a heartbeat to be due. */
static inline void cons_compat_probe_again(struct raft *r, unsigned i)
{
#ifdef RAFT_VERSION_NUMBER
    (void)r;
    (void)i;
#else
    if (cons_compat_is_probing(r, i))
        r->leader_state.progress[i].last_send = 0;
#endif
}

/* The peer at @i has rejected an append, and its log ends at @last_index. After a failed send,
 * libraft assumes an empty log unless the peer has acknowledged something in this term. It would send
 * a snapshot to every member that was down during the election. */
static inline void cons_compat_probe_from(struct raft *r, unsigned i, uint64_t last_index)
{
#ifdef RAFT_VERSION_NUMBER
    (void)r;
    (void)i;
    (void)last_index;
#else
    uint64_t own = raft_last_index(r);

    if (cons_compat_is_probing(r, i) && r->leader_state.progress[i].next_index == 1)
        r->leader_state.progress[i].next_index = (last_index < own ? last_index : own) + 1;
#endif
}

/* Does the leader wait for the peer at @i to install a snapshot? Unknown counts as yes. */
static inline bool cons_compat_awaits_snapshot(const struct raft *r, unsigned i)
{
#ifdef RAFT_VERSION_NUMBER
    (void)r;
    (void)i;
    return true;
#else
    return r->state == RAFT_LEADER && r->leader_state.progress != NULL &&
           r->leader_state.progress[i].state == 2; /* PROGRESS__SNAPSHOT */
#endif
}

/* What is known to be stored by the peer at @i; 0 when unknown. */
static inline uint64_t cons_compat_match_index(const struct raft *r, unsigned i)
{
#ifdef RAFT_VERSION_NUMBER
    (void)r;
    (void)i;
    return 0;
#else
    if (r->state != RAFT_LEADER || r->leader_state.progress == NULL)
        return 0;
    return r->leader_state.progress[i].match_index;
#endif
}

/* Make the leader apply entries up to @commit_index, by passing @recv an acknowledgement from the
 * leader itself. The state "snapshot in progress" keeps libraft from replying to it. */
static inline void cons_compat_apply_as_leader(struct raft *r, raft_io_recv_cb recv,
                                               uint64_t commit_index)
{
#ifdef RAFT_VERSION_NUMBER
    (void)r;
    (void)recv;
    (void)commit_index;
#else
    struct raft_message m = { .type = RAFT_IO_APPEND_ENTRIES_RESULT,
                              .server_id = r->id,
                              .server_address = r->address };
    struct raft_progress saved;
    unsigned i = 0;

    while (i < r->configuration.n && r->configuration.servers[i].id != r->id)
        i++;
    if (i == r->configuration.n)
        return;
    saved = r->leader_state.progress[i];
    r->leader_state.progress[i].state = 2; /* PROGRESS__SNAPSHOT */
    r->leader_state.progress[i].snapshot_index = (raft_index)-1;
    r->leader_state.progress[i].match_index = 0;
    m.append_entries_result.term = r->current_term;
    m.append_entries_result.last_log_index = r->last_stored;
    r->commit_index = commit_index;
    recv(r->io, &m);
    if (r->state == RAFT_LEADER)
        r->leader_state.progress[i] = saved;
#endif
}

static inline void cons_compat_transport(struct raft_uv_transport *t)
{
#ifdef RAFT_VERSION_NUMBER
    t->version = 1;
#else
    (void)t;
#endif
}

/* The disk half's own struct may gain capacity that the copy handed to the core must show. */
static inline void cons_compat_mirror(struct raft_io *to, const struct raft_io *from)
{
#ifdef RAFT_VERSION_NUMBER
    to->capacity = from->capacity;
#else
    (void)to;
    (void)from;
#endif
}

#endif
