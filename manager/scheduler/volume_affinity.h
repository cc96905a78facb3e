/* SPDX-License-Identifier: Apache-2.0
 * volume_affinity.h - what a task's local volumes say about where it goes.
 *
 * Its data is where the task before it ran, else at its slot's home (volume_nodes.h). That node
 *
 *   takes it                                       it goes there
 *   is full or paused                              it waits
 *   is down, drained or removed                    the service's label decides: wait, or go anywhere
 *   is ruled out by the service's own placement    it goes anywhere
 *
 * A slot that has never run prefers a node that has such a volume and no other task of the service
 * on it, so that replicas still spread. Pure. */
#ifndef SWARM_MANAGER_SCHEDULER_VOLUME_AFFINITY_H
#define SWARM_MANAGER_SCHEDULER_VOLUME_AFFINITY_H

#include "manager/scheduler/filter.h"
#include "manager/scheduler/local_volume.h"

enum volume_affinity_verdict {
    VOLUME_AFFINITY_NONE,
    VOLUME_AFFINITY_GO,
    VOLUME_AFFINITY_CROWDED, /* it waits, unless it fits in the place of the task before it */
    VOLUME_AFFINITY_WAIT,
    VOLUME_AFFINITY_LEAVE,
};

struct volume_affinity { /* {0}; borrows from the view */
    enum volume_affinity_verdict verdict;
    uint64_t node; /* key of the one that has the data */
    const char *hostname;
    const char *volume; /* one of @volumes */
    const char *why;    /* not there: "is down" */
    struct local_volumes volumes;
};

/** volume_affinity_find() - for a pending task of f->spec. @out: volume_affinity_fini(), also on failure.
 * Return: 0 or -ENOMEM. */
int volume_affinity_find(const struct filter_run *f, const struct view_task *t, int64_t now_ns,
                         struct volume_affinity *out);
void volume_affinity_fini(struct volume_affinity *volume_affinity);

/** volume_affinity_explain() - why the task is pending. */
void volume_affinity_explain(const struct volume_affinity *volume_affinity, struct sw_buf *out);
/** volume_affinity_note() - write into @edit, which has its node now, what that means for its data.
 * Return: 0 or -ENOMEM. */
int volume_affinity_note(const struct volume_affinity *volume_affinity, const struct view *v,
                         Swarm__V1__Task *edit);

#endif
