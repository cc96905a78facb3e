/* SPDX-License-Identifier: Apache-2.0
 * cluster.h - the problems of the cluster as a whole, which have the key of the cluster object. Pure.
 *
 * The state does not say when these conditions began, so they count from when this manager first saw
 * them. After its restart they may be pending again, unless their alert has been sent. */
#ifndef SWARM_MANAGER_STATUS_PROBLEMS_CLUSTER_H
#define SWARM_MANAGER_STATUS_PROBLEMS_CLUSTER_H

#include <jansson.h>

#include "manager/view/view.h"

#define CLUSTER_CONDITIONS 6

struct cluster_problems { /* {0} is a new one; the members are private */
    int64_t seen_ms[CLUSTER_CONDITIONS];
    char common_version[64]; /* of all nodes that report one; "": unknown, or they differ */
    bool known_mixed;
};

/** cluster_problems_note() - follow the applied change @c. Return: true if it can affect them. */
bool cluster_problems_note(struct cluster_problems *p, const struct view_change *c);
/** cluster_problems_reset() - the view was replaced without such calls. */
void cluster_problems_reset(struct cluster_problems *p);
/** cluster_problems_find() - append them to @list, in time proportional to the number of nodes.
 * With a NULL @list, only note when they began, for which a join does not read the versions of all nodes.
 * @due_ms: lowered to the time at which they change by themselves. */
void cluster_problems_find(struct cluster_problems *p, const struct view *v, json_t *list,
                           int64_t now_ms, int64_t *due_ms);

#endif
