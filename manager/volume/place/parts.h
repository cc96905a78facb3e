/* SPDX-License-Identifier: Apache-2.0
 * parts.h - the cases of placement.c, and what they have in common. Private to manager/volume. Pure. */
#ifndef SWARM_MANAGER_VOLUME_PLACE_PARTS_H
#define SWARM_MANAGER_VOLUME_PLACE_PARTS_H

#include "manager/volume/placement.h"

#define LACKS_OTHERS "lacks the task's other volumes"

struct placement {
    const struct volume_tracker *tracker;
    struct volume_batch records; /* a shallow copy of the tracker's */
    const struct volume_question *q;
    const struct view *view;
    const Swarm__V1__ServiceSpec *spec;
    struct volume_slot slot;
    uint64_t key;                /* volume_slot_key() */
    const struct view_task *old; /* the task that is replaced, or NULL */
    struct volume_answer *answer;
};

#define each_need(n, a)                                                                            \
    for (struct volume_need *n = (a)->needs; n != NULL && n < (a)->needs + (a)->volumes.n; n++)

/* ---- question.c ------------------------------------------------------------------------------ */

/** place_fit_of() - what the scheduler knows about the task and the node with the key @node, which may have been removed. */
struct volume_fit place_fit_of(const struct volume_question *q, uint64_t node);
/** place_is_allowed() - true if @node meets the constraints of the task, or was removed. */
bool place_is_allowed(const struct volume_question *q, uint64_t node);
/** place_waits_until() - true if @end_ns is still to come. The question is then asked again at that time. */
bool place_waits_until(const struct placement *p, int64_t end_ns);
struct volume_wait place_wait_of(enum sw_task_reason reason, const struct volume_need *n,
                                 const char *hostname, const char *why);
/** place_wait_for() - set the verdict of @a. Return: true. */
bool place_wait_for(struct volume_answer *a, enum volume_verdict verdict, uint64_t node,
                    struct volume_wait wait);

/* ---- tasks.c --------------------------------------------------------------------------------- */

enum task_filter {
    TASKS_ALL,
    TASKS_WRITING,           /* that can write to it as data */
    TASKS_OF_OTHER_SLOTS,    /* and that are to continue */
    TASKS_OF_OTHER_SERVICES, /* likewise */
    TASKS_TIED,              /* of other slots, that are to continue and have other data there */
    TASKS_UNFOLLOWED,        /* of global services and the like */
};

/** place_has_task() - true if such a task on @node has not ended and mounts @name. It reads the tasks of that node. */
bool place_has_task(const struct placement *p, uint64_t node, const char *name,
                    enum task_filter which);

/* ---- homes.c --------------------------------------------------------------------------------- */

/** place_find_home() - fill in @n, which has its name and flags. Return: a copy that holds the volume, or NULL. */
const Swarm__V1__VolumeCopy *place_find_home(const struct placement *p, struct volume_need *n);

/* ---- with_data.c ----------------------------------------------------------------------------- */

/** place_judge() - whether the task can run at the home of @w->need, which has data. The other members of @w are set for any
 * result but VOLUME_GO. */
enum volume_verdict place_judge(const struct placement *p, struct volume_wait *w);
/** place_go_to_data() - the first available home with data decides, and the slot's own come before those that are new to it.
 * Return: true if the answer is a wait. */
bool place_go_to_data(const struct placement *p);

/* ---- without_data.c -------------------------------------------------------------------------- */

/** place_choose_without_data() - prefer the node of a home without data, or of the other volumes of its group. */
void place_choose_without_data(const struct placement *p);
/** place_wait_for_last_writes() - many programs first write when they are stopped, so a home is given up only after that.
 * Return: true if the task waits. */
bool place_wait_for_last_writes(const struct placement *p);
/** place_is_independent() - true if @n does not make the choice of a node depend on that of other replicas. */
bool place_is_independent(const struct placement *p, const struct volume_need *n);

/* ---- new_home.c ------------------------------------------------------------------------------ */

/** place_require_bound_volumes() - allow only nodes that have the task's volumes with o=bind. Whoever limits the wait accepts a
 * new, empty volume, but only if no node with the folder is left. */
void place_require_bound_volumes(const struct placement *p);

/* ---- moves.c --------------------------------------------------------------------------------- */

/** place_wait_for_moves() - turn the answer into a wait if a move concerns one of the task's volumes. */
void place_wait_for_moves(const struct placement *p);
/** place_wait_for_stalled_move() - "volume use" is refused during a move, so a wait must not ask for it while a move waits for a
 * node that is down. */
void place_wait_for_stalled_move(struct volume_answer *a);

#endif
