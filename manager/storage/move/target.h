/* SPDX-License-Identifier: Apache-2.0
 * target.h - whether a drain can move a group of volumes, and where to. Private to this folder. */
#ifndef SWARM_MANAGER_STORAGE_MOVE_TARGET_H
#define SWARM_MANAGER_STORAGE_MOVE_TARGET_H

#include "manager/storage/move/plan.h"

/**
 * target_choose() - find the node to which a drain moves the volumes of @p
 * @scheduler: as for plan_check_users()
 * @out:       set on success, borrowed from the view; NULL, as it must be without @scheduler, to check only that there is one
 *
 * It is the suitable node with the fewest tasks that have not ended, preferably one to which no move has
 * failed in this drain.
 * Return: 0; SW_E_PRECONDITION or SW_E_CONFLICT with the reason.
 */
[[nodiscard]] int target_choose(const struct move_plan *p, struct scheduler *scheduler,
                                const struct view_node **out, struct sw_err *err);

/* A failure, also a cancel, lasts until the source or one of the plan's services is updated. */
struct target_attempts {
    const Swarm__V1__VolumeMove *failure; /* the last move that had a target; or NULL */
    const Swarm__V1__VolumeMove *refusal; /* a later one that found none; or NULL */
    bool is_refusal_outdated;             /* a service has been updated since */
    uint64_t updated_ns;                  /* the services' last update, for seen_update_ns */
};

/** target_find_attempts() - what the present drain has tried in vain for volumes of @p; borrowed from the view. */
struct target_attempts target_find_attempts(const struct move_plan *p);

#endif
