/* SPDX-License-Identifier: Apache-2.0
 * outdated.h - members that were started from an outdated copy of their disk.
 *
 * Raft assumes that a member keeps what it has acknowledged. One that was set back to a VM snapshot
 * does not, and could help to elect a leader that lacks committed entries.
 *
 * 1. Members tell each other the highest index that they know to be committed: when they connect, and
 *    in every append. That survives a restart in the file "mark".
 * 2. A member neither votes for a candidate whose log ends before that index, nor wins with such a log
 *    itself. In a cluster that has lost nothing such a candidate cannot win anyway, so the rule never
 *    blocks one. If all members were set back, the one with the newest copy is elected.
 * 3. A leader does not send entries again that a member has acknowledged in its term. If that member
 *    connects with a shorter log, the leader steps down, and the next one brings it up to date.
 *
 * Outdated members that form a quorum without reaching any other member cannot be told from a cluster
 * that was set back as a whole. */
#ifndef SWARM_MANAGER_STATE_CONSENSUS_OUTDATED_H
#define SWARM_MANAGER_STATE_CONSENSUS_OUTDATED_H

#include <stdbool.h>
#include <stdint.h>

struct cons_position;
struct consensus;
struct raft_message;

/** cons_outdated_on_position() - @from has connected. This may enter libraft. */
void cons_outdated_on_position(struct consensus *c, uint64_t from, const struct cons_position *p);
/** cons_outdated_drops() - call it for each received message. Return: true if rule 2 forbids that
 * libraft sees @m. */
bool cons_outdated_drops(struct consensus *c, const struct raft_message *m);

#endif
