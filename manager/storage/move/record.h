/* SPDX-License-Identifier: Apache-2.0
 * record.h - write the list of moves in the cluster object. Private to this folder.
 *
 * The records that these functions return are borrowed from the transaction. */
#ifndef SWARM_MANAGER_STORAGE_MOVE_RECORD_H
#define SWARM_MANAGER_STORAGE_MOVE_RECORD_H

#include "manager/storage/move/plan.h"

/** record_add() - append a move of the volumes of @p to @target, which may be NULL, in its first
 * stage. The oldest moves that have ended are dropped, except those that a drain still needs.
 * Return: the record in @x, borrowed. */
Swarm__V1__VolumeMove *record_add(const struct move_plan *p, const struct view_node *target,
                                  int64_t now_ns, struct txn *x);

/** record_set_stage() - change the stage of the stored @move. The transition must be legal.
 * Return: the record in @x, borrowed. */
Swarm__V1__VolumeMove *record_set_stage(const struct view *v, const Swarm__V1__VolumeMove *move,
                                        Swarm__V1__VolumeMove__Stage stage, int64_t now_ns,
                                        struct txn *x);

/** record_renew_refusal() - give the stored refusal @move the reason @why (copied), unless @x drops the move. */
void record_renew_refusal(const struct view *v, const Swarm__V1__VolumeMove *move, const char *why,
                          uint64_t seen_update_ns, int64_t now_ns, struct txn *x);

/** record_abort() - record_set_stage() to ABORTING, with the reason @why (copied). */
Swarm__V1__VolumeMove *record_abort(const struct view *v, const Swarm__V1__VolumeMove *move,
                                    const char *why, int64_t now_ns, struct txn *x);

#endif
