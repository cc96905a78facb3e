/* SPDX-License-Identifier: Apache-2.0
 * driver.h - compat.h for libraft 0.22: what the files of this folder share.
 *
 * How it works: the core of 0.22 does no I/O. raft_step() takes an event and returns what must be
 * stored and sent. The driver does that through c->io and applies committed entries to c->fsm, so
 * the rest of the module sees the same calls as from libraft 0.15.
 *
 *   tick, message, completed write, request -> cons_driver_step() -> raft_step()
 *                                           -> term and vote, entries, snapshot, messages
 *   message, completed write, later turn    -> cons_driver_apply() -> c->fsm, then a snapshot
 *
 * The library has such a driver too (raft_start(), raft_apply()). We cannot use it: it writes and
 * sends each entry separately, cannot pause applying, and aborts if a snapshot is cancelled. Ours
 * maintains the same fields of struct raft: last_applied and transfer.
 *
 * Running out of memory after the core has changed its state is fatal. */
#ifndef SWARM_MANAGER_STATE_CONSENSUS_LIBRAFT_0_22_DRIVER_H
#define SWARM_MANAGER_STATE_CONSENSUS_LIBRAFT_0_22_DRIVER_H

#include "manager/state/consensus/core.h"
#include "manager/state/consensus/libraft_0_22/cache.h"

struct raft_event;
struct raft_update;

struct cons_follower { /* what the core does not reveal about a follower; valid for one term */
    raft_id id;
    uint64_t sent_from;        /* the first index of the last append that had entries */
    bool repeated;             /* the append before that one began there too */
    uint64_t snapshot_index;   /* of the snapshot that the core has asked to send; 0: none */
    const void *snapshot_send; /* identifies its transfer; NULL when that has ended */
};

struct cons_driver {
    struct cons_cache cache;
    raft_term stored_term;
    raft_id stored_vote;
    uint64_t apply_limit;
    uint64_t snapshot_index;
    bool taking_snapshot;
    bool lacks_segment; /* a write has been waiting since the creation of a segment failed */

    bool leading;
    raft_time period_ms; /* when the current period of the quorum check began */
    raft_time previous_period_ms;
    struct cons_follower followers[CONSENSUS_MEMBERS_MAX];
    struct sw_list requests;    /* applies and barriers, by ascending index */
    struct raft_change *change; /* its index is 0 while @promotee catches up */
    raft_id promotee;

    struct raft_tracer disk_tracer;
    unsigned jobs;
    bool disk_closed;
    raft_close_cb closed;
};

static inline bool cons_driver_is_stopped(const struct consensus *c)
{
    return c->failed || c->closing;
}

/* step.c */
/** cons_driver_step() - pass @event to the core and carry out the result. Return: 0, or the code
 * with which the core refused the event. Nothing has changed then. */
[[nodiscard]] int cons_driver_step(struct consensus *c, struct raft_event *event);
/** cons_driver_notify() - the same for an event that the core must accept; a refusal is fatal.
 * It does nothing once the driver is stopped. */
void cons_driver_notify(struct consensus *c, struct raft_event *event);
/** cons_driver_apply() - apply what is committed and stored, as far as the turn's budget allows. */
void cons_driver_apply(struct consensus *c);
void cons_driver_on_tick(struct raft_io *io);
/** cons_driver_on_message() - the entries or the snapshot of @m are owned. */
void cons_driver_on_message(struct raft_io *io, struct raft_message *m);

/* send.c */
/** cons_driver_send() - send a message of the core. @cause: the received one it answers, or NULL.
 */
void cons_driver_send(struct consensus *c, const struct raft_message *m,
                      const struct raft_message *cause);

/* request.c */
/** cons_driver_complete() - complete the requests up to the entry at @index with @status. */
void cons_driver_complete(struct consensus *c, uint64_t index, int status);
/** cons_driver_poll() - continue a promotion, and notice the end of a leadership transfer. */
void cons_driver_poll(struct consensus *c);

/* snapshot.c */
/** cons_driver_take_snapshot() - start one at raft.last_applied if it is due. */
void cons_driver_take_snapshot(struct consensus *c);
/** cons_driver_install_snapshot() - store and restore the snapshot of @update, which is owned. */
void cons_driver_install_snapshot(struct consensus *c, struct raft_update *update);

#endif
