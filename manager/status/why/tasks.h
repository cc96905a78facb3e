/* SPDX-License-Identifier: Apache-2.0
 * tasks.h - selects the tasks of a service that need an explanation. Pure.
 *
 * These are the tasks that should run and do not, those that run with a warning or a failing health
 * probe, and those that have failed. Tasks with the same state and reason form a group, for which
 * the most recent one stands. */
#ifndef SWARM_MANAGER_STATUS_WHY_TASKS_H
#define SWARM_MANAGER_STATUS_WHY_TASKS_H

#include <jansson.h>

#include "manager/view/view.h"

#define WHY_GROUPS_MAX 5 /* of tasks that have not ended, and as many of failed ones */

struct why_group {
    uint64_t hash;     /* of the state and the reason */
    uint64_t task;     /* key of the most recent one */
    uint64_t since_ns; /* when it got its status */
    size_t n_tasks;
};

struct why_groups {
    struct why_group v[WHY_GROUPS_MAX]; /* the most recent first */
    size_t n;
};

struct why_tasks { /* initialize with {0} */
    struct why_groups live;
    struct why_groups failed;
    size_t n_omitted;  /* tasks of the groups that did not fit */
    size_t n_running;  /* on nodes that are not down */
    size_t n_waiting;  /* wanted, and not running yet */
    uint64_t unplaced; /* key of the first task that waits for the scheduler; 0: none */
    uint64_t placed;   /* key of the last live task that has a node; 0: none */
};

/** why_tasks_add() - take @t into account. No pointer is kept. @now_ns: wall clock. */
void why_tasks_add(struct why_tasks *all, const struct view *v, const struct view_task *t,
                   int64_t now_ns);
/** why_tasks_json() - an array with one element for each group whose task still exists. @output:
 * include what tasks and probes have printed. Returned. */
json_t *why_tasks_json(const struct why_tasks *all, const struct view *v, bool output,
                       int64_t now_ns);

#endif
