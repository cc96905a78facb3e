/* SPDX-License-Identifier: Apache-2.0
 * route_list.c - GET /routes, an extension: one element for each route label. */
#include "common/json/member.h"
#include "manager/api/api_priv.h"
#include "manager/api/list.h"
#include "manager/https/policy/health.h"
#include "manager/status/problems/verdict/route_state.h"

struct route_list {
    struct api_list list;
    char *proxy_problem; /* https_health_problem() */
};

static int step(struct api_list *list, struct sw_err *err)
{
    const struct view_service *s = view_as_service(api_list_next(list, VIEW_SERVICE));
    const char *proxy_problem = sw_container_of(list, struct route_list, list)->proxy_problem;
    json_auto_t *routes = NULL;
    json_t *route;
    size_t i;

    (void)err;
    if (s == NULL)
        return API_LIST_END;
    if (!docker_filters_match(list->filters, "service", s->s->spec->annotations->name))
        return API_LIST_MORE;
    routes = route_state_json(list->a->view, s, proxy_problem);
    if (json_array_size(routes) > 0)
        list->work += (16 * json_array_size(routes) + s->n_tasks) * API_WORK_OBJECT;
    json_array_foreach(routes, i, route)
    {
        if (docker_filters_match(list->filters, "name", sw_json_text(route, "Name")))
            api_list_add(list, json_incref(route));
    }
    return API_LIST_MORE;
}

static void fini(struct api_list *list)
{
    sw_free(sw_container_of(list, struct route_list, list)->proxy_problem);
}

void api_list_https_routes(struct http_request *req, void *arg)
{
    static const char *const keys[] = { "name", "service", NULL };
    static const struct api_list_ops ops = { sizeof(struct route_list), keys, step, fini };
    struct api *a = arg;
    struct route_list *l = api_enter(a, req) ? api_list_new(a, req, &ops) : NULL;

    if (l == NULL)
        return;
    l->proxy_problem = https_health_problem(a->view);
    api_list_start(&l->list, view_count(a->view, VIEW_SERVICE));
}
