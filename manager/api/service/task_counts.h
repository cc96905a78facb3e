/* SPDX-License-Identifier: Apache-2.0
 * task_counts.h - the numbers of tasks that "service ls" shows as REPLICAS. */
#ifndef SWARM_MANAGER_API_SERVICE_TASK_COUNTS_H
#define SWARM_MANAGER_API_SERVICE_TASK_COUNTS_H

#include "manager/view/view.h"

struct task_counts { /* {0} before the first task of a service */
    uint64_t running;
    uint64_t desired; /* see task_counts_desired() */
    uint64_t completed;
};

/** task_counts_add() - count @t, which must have a service. */
void task_counts_add(struct task_counts *c, const struct view_task *t);
/** task_counts_desired() - how many tasks of @s should run, once all are counted in @c. */
uint64_t task_counts_desired(const struct task_counts *c, const Swarm__V1__Service *s);

#endif
