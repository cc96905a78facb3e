/* SPDX-License-Identifier: Apache-2.0
 * problems.h - derive the current problems from the cluster state. Pure.
 *
 * A problem is identified by its kind and the key of its node or service. It has a "name" and
 * "since" (ms), and where available the "error" and "exit" code of the task that explains it.
 *
 *   cut      this manager has no leader; it has neither key nor name
 *   down     a node is down. moved: its replicas that have a new task; running: those that run
 *   impaired a node has a problem that prevents tasks (manager/view/problems.h)
 *   warning  a node has only problems that prevent none
 *   paused   a service's update or rollback is paused
 *   loop     replicas in a crash loop (failures.h). failures: their total; last: the latest, in ms
 *   failed   replicas that failed and will not be restarted
 *   waiting  replicas that cannot be scheduled or prepared
 *
 * The last three also have "count" and "replicas", which lists slots, or node keys for a global
 * service. */
#ifndef SWARM_MANAGER_VISUALIZER_PROBLEMS_H
#define SWARM_MANAGER_VISUALIZER_PROBLEMS_H

#include <jansson.h>

#include "manager/visualizer/failures.h"

#define PROBLEMS_MAX          200  /* problems of nodes take precedence */
#define PROBLEMS_REPLICAS_MAX 500  /* replicas listed in one problem */
#define PROBLEMS_GRACE_MS     3000 /* an election or a wait shorter than this is not a problem */

struct problems_input { /* all borrowed */
    const struct view *view;
    const struct failures *failures; /* failures_sweep() must have run since the last change */
    int64_t now_ms;
    int64_t cut_ms; /* since when there has been no leader; 0 if there is one */
};

/**
 * problems_find() - find the problems, in at most two passes over all tasks
 * @due_ms: set to the time when the result will change even if the state does not; 0 for never
 *
 * Return: an array to release with json_decref(); NULL if out of memory.
 */
json_t *problems_find(const struct problems_input *in, int64_t *due_ms);

#endif
