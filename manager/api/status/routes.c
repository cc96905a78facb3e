/* SPDX-License-Identifier: Apache-2.0
 * routes.c - the HTTPS routes that do not work, and the numbers of the others. */
#include <string.h>

#include "common/base/alloc.h"
#include "common/json/member.h"
#include "manager/api/status/sections.h"
#include "manager/https/policy/health.h"
#include "manager/status/problems/verdict/route_state.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"

#define WORK_OF_ROUTE (16 * API_WORK_OBJECT)

static bool has_unconfirmed_task(const struct api *a, const struct view_service *v)
{
    const struct unconfirmed *u = api_unconfirmed(a);

    if (u == NULL || !u->is_active)
        return false;
    service_each_task(t, v)
    {
        if (task_is_live(t->t) && unconfirmed_node(u, view_node_msg(t->node)))
            return true;
    }
    return false;
}

static void add_route(struct status_routes *s, struct api_list *l, json_t *route, bool is_unknown)
{
    const char *cause = sw_json_text(route, "Cause");

    s->total++;
    if (cause[0] == '\0' && is_unknown)
        s->unknown++;
    else if (cause[0] == '\0')
        s->working++;
    else if (strcmp(cause, "tasks") == 0 && sw_json_int(route, "DesiredTasks") == 0)
        s->stopped++;
    else
        api_list_add(l, json_pack("{s:O*,s:O*,s:s,s:O*}", "Name", json_object_get(route, "Name"),
                                  "ServiceName", json_object_get(route, "ServiceName"), "Cause",
                                  cause, "Problem", json_object_get(route, "Problem")));
}

bool status_routes_step(struct status_routes *s, struct api_list *l)
{
    const struct view_service *v;
    json_auto_t *routes = NULL;
    bool is_unknown;

    if (s->services.view == NULL) {
        view_cursor_open(&s->services, l->a->view, VIEW_SERVICE);
        s->proxy_problem = https_health_problem(l->a->view);
        status_open_list(l, "Routes", "Failing");
    }
    v = view_as_service(api_list_advance(l, &s->services));
    if (v == NULL) {
        status_close_list(l, json_pack("{s:i,s:i,s:i,s:i}", "Total", s->total, "Working",
                                       s->working, "Stopped", s->stopped, "Unknown", s->unknown));
        return false;
    }
    routes = route_state_json(l->a->view, v, s->proxy_problem);
    is_unknown = json_array_size(routes) > 0 && has_unconfirmed_task(l->a, v);
    for (size_t i = 0; i < json_array_size(routes); i++)
        add_route(s, l, json_array_get(routes, i), is_unknown);
    if (json_array_size(routes) > 0)
        l->work += json_array_size(routes) * WORK_OF_ROUTE + (size_t)v->n_tasks * API_WORK_OBJECT;
    return true;
}

void status_routes_fini(struct status_routes *s)
{
    view_cursor_close(&s->services);
    sw_free(s->proxy_problem);
}
