/* SPDX-License-Identifier: Apache-2.0
 * metrics.h - the manager's routes for Prometheus. Loop thread only. */
#ifndef SWARM_MANAGER_API_METRICS_METRICS_H
#define SWARM_MANAGER_API_METRICS_METRICS_H

#include "manager/api/api.h"
#include "manager/leader/driver.h"

struct metrics; /* opaque */

struct metrics_options { /* all borrowed until metrics_free() */
    struct view *view;
    struct api *api;
    struct problem_monitor *problems;
    struct proposer *proposer;
    struct driver *driver;
    struct consensus *const *consensus; /* points to NULL while Raft is not open */
    const bool *leading;
    struct sw_id (*self)(void *arg); /* this node; called only while Raft is open */
    void *arg;
};

/** metrics_new() - add the routes to @router, which must not be used after metrics_free().
 * @out: returned. @o: copied. Return: 0; -ENOMEM. */
[[nodiscard]] int metrics_new(struct metrics **out, const struct metrics_options *o,
                              struct http_router *router, struct sw_err *err);
/** metrics_free() - call it after api_stop() and when the proposer and the driver no longer run, but
 * before the view is freed. NULL is legal. */
void metrics_free(struct metrics *m);

#endif
