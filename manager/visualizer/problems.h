/* SPDX-License-Identifier: Apache-2.0
 * problems.h - what is wrong now, judged from the state. Pure.
 *
 * A problem is known by its kind and the key of its node or service. It has a name, since (ms),
 * and where there is one the error and exit code of the attempt that tells why.
 *
 *   cut      this manager hears of no leader; it has neither key nor name
 *   down     a node. moved: its replicas that have another task by now; running: of those
 *   paused   a service's update or rollback
 *   loop     replicas in a crash loop (failures.h). failures: of them all; last: the latest, ms
 *   failed   replicas that failed and are not started again
 *   waiting  replicas that cannot be placed or prepared
 *
 * The last three have count, and replicas: slots, or the nodes' keys of a global service. */
#ifndef SWARM_MANAGER_VISUALIZER_PROBLEMS_H
#define SWARM_MANAGER_VISUALIZER_PROBLEMS_H

#include <jansson.h>

#include "manager/visualizer/failures.h"

#define PROBLEMS_MAX          200  /* those of nodes come first */
#define PROBLEMS_REPLICAS_MAX 500  /* named in one */
#define PROBLEMS_GRACE_MS     3000 /* an election, or a task's wait for its turn, is none */

struct problems_input { /* all borrowed */
    const struct view *view;
    const struct failures *failures; /* swept since the last change */
    int64_t now_ms;
    int64_t cut_ms; /* since when no leader is known; 0: one is */
};

/**
 * problems_find() - two passes over all tasks at most
 * @due_ms: set to when time alone changes the answer; 0: never
 *
 * Return: an array, json_decref(); NULL when memory is gone.
 */
json_t *problems_find(const struct problems_input *in, int64_t *due_ms);

#endif
