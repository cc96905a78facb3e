/* SPDX-License-Identifier: Apache-2.0
 * tracker.h - the control loop that keeps the records of volumes up to date.
 *
 * It runs inside a step of the scheduler, between volume_tracker_begin() and volume_tracker_end(), so that
 * each placement sees the ones before it. A new leader first replays the tasks,
 * then checks each record against the nodes. After that it looks only at what has changed.
 *
 * Pure: time comes with the call, changes go into the collection. One thread. */
#ifndef SWARM_MANAGER_VOLUME_TRACKER_H
#define SWARM_MANAGER_VOLUME_TRACKER_H

#include "common/base/strs.h"
#include "manager/view/key_queue.h"
#include "manager/volume/inventory.h"
#include "manager/volume/unreported.h"

struct volume_work {
    struct keys tasks;
    struct sw_strs names; /* of volumes to compare with the nodes, or of their services */
    struct sw_map queued; /* the same names */
};

struct volume_tracker { /* {0} is a new one; the members are private to this folder */
    struct volume_holders holders;
    struct volume_unreported unreported;
    struct volume_batch batch;
    struct sw_map
        placed; /* hashes of the volumes and nodes of the tasks that this step has assigned */
    struct sw_strs
        paths; /* pairs of a service and a VOLUME of its image, which nodes have reported */
    bool has_new_paths; /* this step has recorded one */
    struct volume_work todo;
    struct volume_work proposed; /* of the last step, which is repeated if that is refused */
    bool wants_sweep, sweeping;
    uint64_t swept; /* while sweeping: the key of the last record that was checked */
    int64_t
        awake_ns; /* since when this leader has been watching the nodes; 0: from the next step */
};

/** volume_tracker_fini() - free its memory and leave it as new. */
void volume_tracker_fini(struct volume_tracker *t);
/** volume_tracker_note() - an applied change of any object but a task. A new tracker must be given all
 * objects as if they had just been created. */
void volume_tracker_note(struct volume_tracker *t, const struct view_change *c);
/** volume_tracker_note_task() - likewise for a task that may have local volumes. Either may be NULL. */
void volume_tracker_note_task(struct volume_tracker *t, const Swarm__V1__Task *before,
                              const Swarm__V1__Task *after);
/** volume_tracker_retry() - a transaction of the last step was refused. */
void volume_tracker_retry(struct volume_tracker *t);
/** volume_tracker_restart_waits() - the clock has jumped ahead, which must not end the wait for a node. */
void volume_tracker_restart_waits(struct volume_tracker *t);

/** volume_tracker_begin() - do a bounded part of the noted work. @v and @x are borrowed until the end of the step. */
void volume_tracker_begin(struct volume_tracker *t, const struct view *v, int64_t now_ns,
                          struct txn *x);
/** volume_tracker_is_behind() - true if the records are not up to date, so no task with a volume may be placed. */
bool volume_tracker_is_behind(const struct volume_tracker *t);
/** volume_tracker_has_new_paths() - true if this step has learned of a VOLUME, so any task may have a volume that the view lacks. */
static inline bool volume_tracker_has_new_paths(const struct volume_tracker *t)
{
    return t->has_new_paths;
}
/** volume_tracker_note_placed() - this step has assigned a task with the volume @name
 * to the node with the key @node, which the view does not show yet. */
void volume_tracker_note_placed(struct volume_tracker *t, const char *name, uint64_t node);
/** volume_tracker_has_placed() - true if that was noted in this step. */
bool volume_tracker_has_placed(const struct volume_tracker *t, const char *name, uint64_t node);
/** volume_tracker_end() - add the changed records to the transaction of the step. Return: true if another step is needed. */
bool volume_tracker_end(struct volume_tracker *t);

#endif
