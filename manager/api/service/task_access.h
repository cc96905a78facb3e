/* SPDX-License-Identifier: Apache-2.0
 * task_access.h - the routes that pass requests for a task's container to its node. */
#ifndef SWARM_MANAGER_API_SERVICE_TASK_ACCESS_H
#define SWARM_MANAGER_API_SERVICE_TASK_ACCESS_H

#include "common/http/http.h"

struct api;
struct view_node;

#define INTERRUPTED_EXECS_MAX 64

/* A ring of the latest execs whose stream broke before their process ended. {0} is empty. */
struct interrupted_execs {
    char ids[INTERRUPTED_EXECS_MAX][65];
    size_t next;
};

/** api_tunnel_to_node() - pass @req through the leader to the node @n, and finish it. @req is for a
 * task on @n, or its path begins with "/nodes/{id}". Its handler may be run again. A follower
 * does not use @n. */
void api_tunnel_to_node(struct api *a, struct http_request *req, const struct view_node *n);

#endif
