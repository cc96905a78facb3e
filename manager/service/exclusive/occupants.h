/* SPDX-License-Identifier: Apache-2.0
 * occupants.h - an index of the tasks that may be running in the slots of exclusive services. */
#ifndef SWARM_MANAGER_SERVICE_EXCLUSIVE_OCCUPANTS_H
#define SWARM_MANAGER_SERVICE_EXCLUSIVE_OCCUPANTS_H

#include "manager/view/view.h"

struct occupant {
    struct sw_list link; /* occupants.all */
    struct sw_list of_slot;
    struct occupied_slot *slot;
    uint64_t task;
    bool has_lease;
    bool node_moved;    /* its node has a new address, and has not renewed the lease from there */
    int64_t expires_ns; /* of the lease; 0 until the owner of the index sets it */
};

struct occupants {
    struct sw_list all;
    struct sw_map by_task;
    struct sw_map by_slot;
};

void occupants_fini(struct occupants *all);

/** occupants_slot_name() - the TaskLease.slot of @t. Returned; release with sw_free(). */
char *occupants_slot_name(const struct view_task *t);

/** occupants_update() - add or remove the task @key. @t is NULL if it was deleted.
 * Return: its entry, borrowed until its next update; NULL if it occupies no slot. */
struct occupant *occupants_update(struct occupants *all, uint64_t key, const struct view_task *t);

/** occupants_other() - an occupant of the slot of @t other than @t, borrowed; or NULL. */
const struct occupant *occupants_other(const struct occupants *all, const struct view_task *t);

#endif
