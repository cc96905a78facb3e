/* SPDX-License-Identifier: Apache-2.0
 * spare_capacity.h - check whether the other nodes could take the tasks of one node. Pure.
 *
 * The tasks are added to the tables one after the other, the largest first, each on the first node
 * that passes all filters, and are then removed again. The scheduler spreads tasks instead, so in an
 * almost full cluster its result may differ. Local volumes are not considered, and a task with a
 * replicated one can go only to its standby. The members of a node group follow the first one. */
#ifndef SWARM_MANAGER_SERVICE_SCHEDULER_SPARE_CAPACITY_H
#define SWARM_MANAGER_SERVICE_SCHEDULER_SPARE_CAPACITY_H

#include "manager/service/scheduler/scheduler.h"

struct spare_query {
    const struct view *view;
    const struct view_node *node;
    size_t max_looks; /* how often the filters may be run */
    /** unplaced() - no node can take @t. @reason is what its status would say. Both are borrowed.
     * The calls for the tasks of one service are consecutive. */
    void (*unplaced)(void *arg, const struct view_task *t, const char *reason);
    void *arg;

    /* output; zero before the call */
    size_t looks;
    size_t n_unchecked; /* tasks for which @max_looks did not suffice */
};

/** spare_capacity_check() - @s must be loaded (inspect_load()). The tasks of global services are
 * left out, because they are not replaced on another node. */
void spare_capacity_check(struct scheduler *s, struct spare_query *q);

#endif
