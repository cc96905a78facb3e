/* SPDX-License-Identifier: Apache-2.0
 * protocol.h - the leader's state machine for one replicated volume. README.md has the table and the
 * rules. Pure.
 *
 * Safety rests on the reports alone. The other inputs come from clocks and policies, and may have any
 * value at any time. */
#ifndef SWARM_MANAGER_VOLUME_REPLICATED_PROTOCOL_H
#define SWARM_MANAGER_VOLUME_REPLICATED_PROTOCOL_H

#include <stdbool.h>

#include "swarm/v1/replication.pb-c.h"

#define REPLICA_STATE(x)  SWARM__V1__REPLICA_CONFIG__STATE__##x
#define REPLICA_STATUS(x) SWARM__V1__REPLICA_REPORT__STATUS__##x

/* Added after a restore, to pass the epochs that the lost leader issued and no node has reported. */
#define REPLICA_EPOCH_GAP 1000000

struct replica_input {
    const Swarm__V1__ReplicaReport *primary; /* the latest reports, of any epoch; or NULL */
    const Swarm__V1__ReplicaReport *standby;
    bool primary_down;
    bool standby_down;
    bool timed_out;          /* the nodes should have got further by now */
    bool awaits_standby;     /* the primary has only just asked to continue alone */
    uint64_t wanted_primary; /* PENDING: where to create the volume; 0: not yet */
    uint64_t wanted_standby; /* never the primary */
    bool may_pair;           /* the delay after a failed resynchronization is over */
    bool recreate_standby;   /* SINGLE: give up the standby's files */
    bool wants_switch;
    bool wants_verify;
    bool may_repair;   /* overwrite the blocks that a comparison has marked */
    bool only_written; /* and do not keep them, because they were only being written */
};

/** replica_status() - the status in @report (may be NULL) if it is of the epoch of @c, else WORKING. */
Swarm__V1__ReplicaReport__Status replica_status(const Swarm__V1__ReplicaConfig *c,
                                                const Swarm__V1__ReplicaReport *report);

/** replica_note_report() - set `set_back_pairing` of a new @report. @previous: of the same copy; or NULL. */
void replica_note_report(Swarm__V1__ReplicaReport *report,
                         const Swarm__V1__ReplicaReport *previous);
/** replica_is_rolled_back() - true if the copy in @report (may be NULL) has stayed attached, but has lost a
 * part of the pairing of @c. */
bool replica_is_rolled_back(const Swarm__V1__ReplicaConfig *c,
                            const Swarm__V1__ReplicaReport *report);

/** replica_is_diverged() - true if the copy in @report (may be NULL) refuses @c because of rule 12. */
bool replica_is_diverged(const Swarm__V1__ReplicaConfig *c, const Swarm__V1__ReplicaReport *report);

/** replica_both_reported() - true if @in has a report of each node, of any epoch. */
bool replica_both_reported(const struct replica_input *in);
/** replica_is_compared() - true if the comparison that @c orders has ended according to @primary, which
 * may be NULL. */
bool replica_is_compared(const Swarm__V1__ReplicaConfig *c,
                         const Swarm__V1__ReplicaReport *primary);

/** replica_advance() - make at most one transition. Return: true if @c has changed. */
bool replica_advance(Swarm__V1__ReplicaConfig *c, const struct replica_input *in);

/** replica_next_epoch() - give @c a new epoch, after the key of a node was replaced. */
void replica_next_epoch(Swarm__V1__ReplicaConfig *c);

/** replica_catch_up() - after a restore: replace @c by the configuration in @report, which may be from
 * any node, if that is newer. Return: true if @c has changed. */
bool replica_catch_up(Swarm__V1__ReplicaConfig *c, const Swarm__V1__ReplicaReport *report);
/** replica_confirm() - after replica_catch_up() with all reports: if no newer configuration can have
 * been used, give @c a new epoch. @all_reported: no machine's report is missing.
 * Return: true if so. The nodes may then act on @c. */
bool replica_confirm(Swarm__V1__ReplicaConfig *c, const struct replica_input *in,
                     bool all_reported);

/** replica_force() - make the copy on @node the only current one, whatever it lacks. */
void replica_force(Swarm__V1__ReplicaConfig *c, uint64_t node);

#endif
