/* SPDX-License-Identifier: Apache-2.0
 * access.h - access to the containers of tasks across nodes.
 *
 * One list of routes (access.c) serves both directions. On a manager, a request for a task's
 * container that is not on this node is passed to the manager process (forward.c). On every node,
 * the requests that arrive from the leader run through a second router, which has only these routes
 * and checks each request before the ordinary handler runs (serve.c). */
#ifndef SWARM_AGENT_API_TASK_ACCESS_H
#define SWARM_AGENT_API_TASK_ACCESS_H

#include "agent/api/api_priv.h"

#define CLOSED_EXECS_MAX 256

/* A ring of the latest remote execs whose stream the manager has closed, until they are inspected. */
struct closed_execs {
    struct closed_exec {
        char id[65];        /* "" if the entry is free */
        int64_t started_ns; /* monotonic */
    } v[CLOSED_EXECS_MAX];
    size_t next;
};

/* The argument of the two handlers below. */
struct task_route {
    struct agent_api *a;
    const struct http_route *local; /* the ordinary route, whose argument is @a */
    bool for_exec;                  /* {id} names an exec instance, not a container */
    bool enters;                    /* it reaches the container's processes or files */
    bool only_one_off;              /* a manager may use it only for a one-off task */
    struct http_route forward, serve;
};

/** task_access_init() - add the forwarding routes to @a->router, before the ordinary ones, and build
 * @a->task_router. agent_api_fini() releases both. Return: 0; -ENOMEM. */
[[nodiscard]] int task_access_init(struct agent_api *a, struct sw_err *err);

/** task_on_client_request() - run the ordinary handler, or pass the request to the manager. */
http_handler task_on_client_request;
/** task_on_manager_request() - run the ordinary handler if the request is for a task's container
 * and the node's policy allows it; otherwise reply 404 or 403. */
http_handler task_on_manager_request;

#endif
