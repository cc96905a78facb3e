/* SPDX-License-Identifier: Apache-2.0
 * target.h - whether a drain can move a group of volumes, and where to. Private to this folder. */
#ifndef SWARM_MANAGER_STORAGE_MOVE_TARGET_H
#define SWARM_MANAGER_STORAGE_MOVE_TARGET_H

#include "manager/storage/move/plan.h"

/**
 * target_choose() - find the node to which a drain moves the volumes of @p
 * @scheduler: as for plan_check_users()
 * @out:       set on success, borrowed from the view
 *
 * It is the suitable node with the fewest tasks, preferably one to which no move has failed in this
 * drain. Unlike a user's move, a drain does not separate a task from data in its other mounts.
 * Return: 0; SW_E_PRECONDITION or SW_E_CONFLICT with the reason.
 */
int target_choose(const struct move_plan *p, struct scheduler *scheduler,
                  const struct view_node **out, struct sw_err *err);

/** target_is_failed_attempt() - true if the present drain has tried @move for volumes of @p in vain. */
bool target_is_failed_attempt(const struct move_plan *p, const Swarm__V1__VolumeMove *move);

#endif
