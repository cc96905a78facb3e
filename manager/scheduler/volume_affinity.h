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

enum tie_verdict {
    TIE_NONE,
    TIE_GO,
    TIE_CROWDED, /* it waits, unless it fits in the place of the task before it */
    TIE_WAIT,
    TIE_LEAVE,
};

struct tie { /* {0}; borrows from the view */
    enum tie_verdict verdict;
    uint64_t node; /* key of the one that has the data */
    const char *hostname;
    const char *volume; /* one of @volumes */
    const char *why;    /* not there: "is down" */
    struct local_volumes volumes;
};

/** tie_find() - for a pending task of f->spec. @out: tie_fini(), also on failure.
 * Return: 0 or -ENOMEM. */
int tie_find(const struct filter_run *f, const struct view_task *t, int64_t now_ns,
             struct tie *out);
void tie_fini(struct tie *tie);

/** tie_explain() - why the task is pending. */
void tie_explain(const struct tie *tie, struct sw_buf *out);
/** tie_note() - write into @edit, which has its node now, what that means for its data.
 * Return: 0 or -ENOMEM. */
int tie_note(const struct tie *tie, const struct view *v, Swarm__V1__Task *edit);

#endif
