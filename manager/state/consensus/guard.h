/* SPDX-License-Identifier: Apache-2.0
 * guard.h - against known faults of libraft 0.15.
 *
 * G1  Commits entries of old terms by counting replicas (Raft's figure 8). A new leader appends a
 *     barrier at once, and acknowledgements are held back until it is stored: the quorum is only
 *     ever evaluated at the last stored entry, whose term then is the current one.
 * G2  The quorum is only evaluated at the leader's last stored entry, so that an endless stream of
 *     proposals keeps anything from being committed. One batch in the log at a time (propose.c).
 * G3  A follower acknowledges writes of an earlier term to the present leader, reads the leader's
 *     id from the wrong union member when it is none any more, and acknowledges leftovers behind
 *     the point the leader asked about. Such acknowledgements are suppressed or capped.
 * G4  Votes and candidacy rest on entries not yet stored. While own writes or the installation of
 *     a snapshot are under way, votes and TimeoutNow wait, and a non-leader's clock stands still.
 *     Nor is a second vote given in one term to the target of a leadership transfer.
 * G5  After a failed disk write it goes on. Every such failure is fatal here.
 * G6  Rolling back a configuration looks for the one before in the log, where it may be compacted
 *     away, and is forgotten at a restart. conf.c keeps the history; no snapshot while a change is
 *     uncommitted.
 * G7  Some file systems fail the I/O probe with an unrelated error, others lie about durability:
 *     said in words (dir.c).
 * G8  Entries whose length is no multiple of 8 are lost at restart: padded (entry.c), and a mark
 *     of what was stored is compared at start, so that any lost tail is noticed (dir.c).
 * G9  Pre-votes can deadlock: a member with a later term but a shorter log refuses every pre-vote
 *     of the one with the longer log without saying which term it has reached, and gets none of its
 *     own. Its refusal names the term.
 * G10 Entries that a snapshot has replaced count as missing: an append from entry 1 on that comes
 *     late is put behind the snapshot. What is committed here is skipped (every leader has it).
 * G11 A follower refuses its vote as long as it believes in a leader, and it does until its own
 *     timer ends: of several followers the last one to give up decides when there is an election,
 *     not the first. One that has not heard its leader for that long lets go when it is asked.
 *     And followers draw their patience once: the quick ones get to lead, and die, the slow ones
 *     are left. They draw anew for each leader.
 * G12 libraft's disk layer supports one I/O barrier at a time, and both truncating the log and
 *     storing a snapshot need it. A second barrier is lost or runs twice, and closing frees a
 *     truncation that a worker thread is still using. So truncation and snapshots exclude each
 *     other, and closing waits for a truncation. A truncation has no completion callback; it has
 *     finished when the append that follows it has.
 * G13 A member refuses its vote until it has stored its own promotion, but the others count it as
 *     soon as they have that entry. It is made a voter while it answers a request for its vote.
 * G14 The only voter becomes the leader at its start, in the term that it had before. It is given a
 *     new term first.
 *
 * README.md says which faults remain in libraft 0.22. */
#ifndef SWARM_MANAGER_STATE_CONSENSUS_GUARD_H
#define SWARM_MANAGER_STATE_CONSENSUS_GUARD_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/list.h"
#include "common/base/macro.h"
#include "manager/state/consensus/compat.h"

struct consensus;

#define CONS_GUARDS   14
#define CONS_HELD_MAX 256 /* messages; more are dropped, senders repeat them */

struct cons_held { /* a message waiting for its guard */
    struct sw_list link;
    uint64_t from;
    struct raft_message msg; /* owns a snapshot's data and configuration */
};

struct cons_guard {
    unsigned off; /* SW_BIT(n): Gn is switched off */
    uint64_t hits[CONS_GUARDS];

    uint64_t barrier_index; /* G1: hold until this is stored; 0: nothing to hold for */
    struct sw_list acks;    /* G1: cons_held */

    bool stale_ack;     /* G3: inside the callback of a write of an earlier term */
    uint64_t ack_cap;   /* G3: inside recv of an append: the last index it speaks of, else max */
    uint64_t receiving; /* G3: inside recv: from whom, else 0 */

    unsigned writes;     /* G4: appends under way */
    bool installing;     /* G4: a received snapshot is being written */
    bool taking;         /* own snapshot under way: a received one waits */
    bool storing;        /* that snapshot is being written to the disk */
    struct sw_list held; /* G4: cons_held */

    bool cut; /* G12: no append has completed since the log was truncated */
};

void cons_guard_init(struct consensus *c);
void cons_guard_fini(struct consensus *c);
bool cons_guard_on(const struct consensus *c, unsigned n);
void cons_guard_hit(struct consensus *c, unsigned n);

/** cons_guard_hold() - should @m wait? If so it was taken over (moved). */
bool cons_guard_hold(struct consensus *c, struct raft_message *m);
/** cons_guard_release() - pass on what need not wait any more. */
void cons_guard_release(struct consensus *c);
/** cons_guard_has_held() - would cons_guard_release() do something now? */
bool cons_guard_has_held(const struct consensus *c);
/** cons_guard_filter_send() - may change @m. Return: false when it must not be sent. */
bool cons_guard_filter_send(struct consensus *c, struct raft_message *m);
/** cons_guard_skip_committed() - G10: shorten a received append. */
void cons_guard_skip_committed(struct consensus *c, struct raft_append_entries *a);
/** cons_guard_may_tick() - G4, and a removed member does not campaign. */
bool cons_guard_may_tick(struct consensus *c);
/** cons_guard_forget_leader() - G11: a vote is asked for. */
void cons_guard_forget_leader(struct consensus *c);
/** cons_guard_recv() - G13: pass @m to libraft, which owns its entries, snapshot and configuration afterwards. */
void cons_guard_recv(struct consensus *c, struct raft_message *m);
/** cons_guard_draw() - G11: there is a new leader. */
void cons_guard_draw(struct consensus *c);
/** cons_guard_is_cutting() - G12: true if a truncation of the log may be in progress. */
bool cons_guard_is_cutting(struct consensus *c);
/** cons_guard_refuse_vote() - G4: would this be a second vote in its term? */
bool cons_guard_refuse_vote(struct consensus *c, const struct raft_message *m);

#endif
