/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/task/access.h"

#include <string.h>

#include "agent/api/api_priv.h"
#include "common/base/alloc.h"

/* The routes that start, stop or remove a container are left out: a manager changes the service.
 * A one-off task has none to change, and belongs to its client. */
static const struct {
    const struct api_table *table; /* that has the ordinary route */
    const char *method, *pattern;
    bool enters, only_one_off;
} rows[] = {
    { &api_containers, "GET", "/containers/{id:.*}/json", false, false },
    { &api_logs_stats, "GET", "/containers/{id:.*}/logs", false, false },
    { &api_logs_stats, "GET", "/containers/{id:.*}/stats", false, false },
    { &api_top_resize, "GET", "/containers/{id:.*}/top", true, false },
    { &api_archive, "GET", "/containers/{id:.*}/changes", true, false },
    { &api_archive, "GET", "/containers/{id:.*}/archive", true, false },
    { &api_archive, "PUT", "/containers/{id:.*}/archive", true, false },
    { &api_port_forward, "POST", "/containers/{id:.*}/forward", true, false },
    { &api_execs, "POST", "/containers/{id:.*}/exec", true, false },
    { &api_execs, "POST", "/exec/{id}/start", true, false },
    { &api_execs, "POST", "/exec/{id}/resize", true, false },
    { &api_execs, "POST", "/exec/{id}/kill", true, false },
    { &api_execs, "GET", "/exec/{id}/json", true, false },
    { &api_one_off, "POST", "/containers/{id:.*}/run", true, true },
    { &api_one_off, "POST", "/containers/{id:.*}/run-attach", true, true },
    { &api_top_resize, "POST", "/containers/{id:.*}/resize", true, true },
    { &api_lifecycle, "POST", "/containers/{id:.*}/kill", true, true },
};

int task_access_init(struct agent_api *a, struct sw_err *err)
{
    static const struct http_router_options options = { .engine = true };
    int r;

    a->task_routes = sw_calloc(SW_ARRAY_LEN(rows), sizeof(*a->task_routes));
    a->closed_execs = sw_calloc(1, sizeof(*a->closed_execs));
    r = http_router_new(&a->task_router, &options, err);
    for (size_t i = 0; r == 0 && i < SW_ARRAY_LEN(rows); i++) {
        struct task_route *t = &a->task_routes[i];

        t->a = a;
        t->local = api_table_find(rows[i].table, rows[i].method, rows[i].pattern);
        t->for_exec = strncmp(rows[i].pattern, "/exec/", 6) == 0;
        t->enters = rows[i].enters;
        t->only_one_off = rows[i].only_one_off;
        t->forward = t->serve = *t->local;
        t->forward.handler = task_on_client_request;
        t->serve.handler = task_on_manager_request;
        r = http_router_add(a->router, &t->forward, 1, t, err);
        if (r == 0)
            r = http_router_add(a->task_router, &t->serve, 1, t, err);
    }
    return r;
}
