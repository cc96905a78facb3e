/* SPDX-License-Identifier: Apache-2.0
 * volume_affinity.h - schedule a task on the node that has the data of its local volumes. Pure.
 *
 * The data is on the node where the previous task ran, or else on the node recorded for the slot
 * (volume_nodes.h). What happens depends on that node:
 *
 *   it can take the task                   the task goes there
 *   it is full or paused                   the task waits
 *   it is down, drained or removed         the service's label decides: wait, or go anywhere
 *   the service's placement excludes it    the task goes anywhere
 *
 * While the volumes are being moved, the task never goes anywhere else. It is held from the moment
 * that their users are stopped until one of the two nodes has them for good (moving_volume.h). A
 * drained node still takes the tasks whose volumes the drain has yet to move.
 *
 * A slot that has never run prefers a node that has such a volume and no other task of the service,
 * so that replicas still spread. */
#ifndef SWARM_MANAGER_SCHEDULER_VOLUME_AFFINITY_H
#define SWARM_MANAGER_SCHEDULER_VOLUME_AFFINITY_H

#include "manager/scheduler/filter.h"
#include "manager/volume/local_volume.h"

enum volume_affinity_verdict {
    VOLUME_AFFINITY_NONE,
    VOLUME_AFFINITY_GO,
    VOLUME_AFFINITY_CROWDED, /* wait, unless the task fits in the place of its predecessor */
    VOLUME_AFFINITY_WAIT,
    VOLUME_AFFINITY_LEAVE,
};

struct volume_affinity { /* initialize with {0}; borrows from the view */
    enum volume_affinity_verdict verdict;
    uint64_t node; /* key of the node that has the data */
    const char *hostname;
    const char *volume;                /* one of @volumes */
    const char *why;                   /* why the task cannot go there, such as "is down" */
    const Swarm__V1__VolumeMove *move; /* the move for whose sake it waits, or NULL */
    struct local_volumes volumes;
};

/** volume_affinity_find() - decide for a pending task of f->spec. Release @out with
 * volume_affinity_fini(). */
void volume_affinity_find(const struct filter_run *f, const struct view_task *t, int64_t now_ns,
                          struct volume_affinity *out);
void volume_affinity_fini(struct volume_affinity *affinity);

/** volume_affinity_explain() - append the reason why the task is pending. */
void volume_affinity_explain(const struct volume_affinity *affinity, struct sw_buf *out);
/** volume_affinity_note() - record in @edit, which has just been assigned a node, what that means
 * for its data. */
void volume_affinity_note(const struct volume_affinity *affinity, const struct view *v,
                          Swarm__V1__Task *edit);

#endif
