/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/visualizer/routes.h"

#include "common/rules/route.h"
#include "manager/https/policy/labels.h"
#include "manager/status/problems/object_state.h"
#include "manager/status/problems/problems.h"
#include "manager/status/problems/text.h"

static void add_routes(json_t *list, const struct view *v, const Swarm__V1__Service *s,
                       bool failing)
{
    struct route_label l;

    l.next = 0;
    for (size_t i = 0; i < s->n_routes && json_array_size(list) < ROUTES_SHOWN_MAX; i++) {
        const Swarm__V1__RouteStatus *r = s->routes[i];
        const bool is_plain = route_label_next(v, s->spec, &l) && l.invalid.code == 0 &&
                              l.route.http == SW_ROUTE_HTTP_ONLY;
        json_t *j;

        if ((r->problem[0] != '\0') != failing)
            continue;
        j = json_object();
        text_put(j, "name", r->name[0] != '\0' ? r->name : r->label, SW_ROUTE_NAME_MAX);
        text_put(j, "issuer", r->issuer, STATE_NAME_MAX);
        state_put_int(j, "expires", r->expires_s * 1000);
        state_put_int(j, "plain", is_plain);
        text_put(j, "problem", r->problem, PROBLEMS_ERROR_MAX);
        (void)json_array_append_new(list, j);
    }
}

void routes_put(json_t *j, const struct view *v, const Swarm__V1__Service *s)
{
    json_t *list;

    if (s->n_routes == 0)
        return;
    list = json_array();
    add_routes(list, v, s, true);
    add_routes(list, v, s, false);
    (void)json_object_set_new(j, "routes", list);
    state_put_int(j, "routeCount", (int64_t)s->n_routes);
}
