/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/problems/verdict/route_state.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/json/member.h"
#include "manager/https/policy/labels.h"
#include "manager/https/policy/proxy_service.h"
#include "manager/status/problems/text.h"
#include "manager/view/each.h"
#include "manager/view/https/settings.h"
#include "manager/view/predicates.h"

#define TEXT_MAX 2048 /* bytes */

struct service {
    const struct view *view;
    const char *proxy_problem;
    const struct view_service *s;
    size_t wanted;
    size_t serving;   /* of the wanted tasks */
    size_t reachable; /* of the serving ones */
};

static struct service count_tasks(const struct view *v, const struct view_service *s,
                                  const char *proxy_problem)
{
    struct service c = { .view = v, .proxy_problem = proxy_problem, .s = s };

    service_each_task(t, s)
    {
        const Swarm__V1__EndpointSpec *e = NULL;

        c.wanted += task_is_live(t->t);
        if (!proxy_task_serves(t))
            continue;
        c.serving++;
        c.reachable += view_task_spec(t, &e) != NULL && e != NULL && e->routed;
    }
    if (mode_is_replicated(s->s->spec))
        c.wanted = s->s->stopped_ns == 0 ? s->s->spec->replicated->replicas : 0;
    return c;
}

static void describe_tasks(const struct service *c, struct sw_buf *out)
{
    const char *name = c->s->s->spec->annotations->name;

    if (c->s->s->stopped_ns != 0)
        sw_buf_printf(out, "the service is stopped: run \"swarm service start %s\"", name);
    else if (c->serving > 0)
        sw_buf_printf(
            out,
            "the tasks are older than the route and must be replaced: see \"swarm service ps %s\"",
            name);
    else
        sw_buf_printf(out, "no task is running and healthy: see \"swarm service why %s\"", name);
}

/* Return: the cause, or "". */
static const char *diagnose(const struct service *c, const struct route_label *l,
                            const Swarm__V1__RouteStatus *status, struct sw_buf *out)
{
    const char *stored = status != NULL ? status->cause : "";

    if (l->invalid.code != 0) {
        sw_buf_printf(out, "label %s: %s", l->key, l->invalid.msg);
        return "label";
    }
    if (https_settings(c->view) == NULL) {
        sw_buf_puts(out, "HTTPS is not enabled: run \"swarm https enable\"");
        return "disabled";
    }
    /* Without a proxy, the check of an HTTP-01 challenge would blame the firewall. */
    if (c->proxy_problem != NULL && (stored[0] == '\0' || strcmp(stored, "certificate") == 0)) {
        sw_buf_puts(out, c->proxy_problem);
        return "proxy";
    }
    if (stored[0] != '\0') {
        sw_buf_puts(out, status->problem);
        return stored;
    }
    if (c->reachable > 0 || l->route.redirect[0] != '\0')
        return "";
    describe_tasks(c, out);
    return "tasks";
}

static json_t *route_json(const struct service *c, const struct route_label *l,
                          const Swarm__V1__RouteStatus *status)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf problem = SW_BUF_INIT;
    bool valid = l->invalid.code == 0;
    json_t *j = json_pack("{s:s,s:s,s:s,s:b,s:I,s:I}", "Name", l->route.name, "ServiceID",
                          c->s->o->id, "ServiceName", c->s->s->spec->annotations->name, "TLS",
                          valid && l->route.http != SW_ROUTE_HTTP_ONLY, "ServingTasks",
                          (json_int_t)c->reachable, "DesiredTasks", (json_int_t)c->wanted);

    text_put(j, "Label", l->key, TEXT_MAX);
    if (valid && l->route.redirect[0] != '\0')
        text_put(j, "Redirect", l->route.redirect, TEXT_MAX);
    else if (valid)
        (void)json_object_set_new(j, "Port", json_integer(l->route.port));
    if (status != NULL && status->expires_s != 0) {
        char time[SW_RFC3339_MAX];

        sw_rfc3339(SW_MIN(status->expires_s, INT64_MAX / SW_NS_PER_S) * SW_NS_PER_S, time);
        text_put(j, "Issuer", status->issuer, TEXT_MAX);
        text_put(j, "ExpiresAt", time, TEXT_MAX);
    }
    text_put(j, "Cause", diagnose(c, l, status, &problem), TEXT_MAX);
    text_put(j, "Problem", sw_buf_str(&problem), TEXT_MAX);
    return j;
}

json_t *route_state_json(const struct view *v, const struct view_service *s,
                         const char *proxy_problem)
{
    json_t *routes = json_array();
    struct service c = { 0 };
    struct route_label l;

    l.next = 0;
    for (size_t i = 0; route_label_next(v, s->s->spec, &l); i++) {
        if (c.s == NULL)
            c = count_tasks(v, s, proxy_problem);
        (void)json_array_append_new(routes, route_json(&c, &l, route_label_status(s->s, i, &l)));
    }
    return routes;
}

struct sw_wait_route route_state_input(const json_t *route, int64_t now_ms)
{
    int64_t expires_ns;
    const bool has_certificate = sw_rfc3339_parse(sw_json_text(route, "ExpiresAt"), &expires_ns) &&
                                 expires_ns / SW_NS_PER_MS > now_ms;

    return (struct sw_wait_route){ sw_json_text(route, "Name"),
                                   sw_json_text(route, "Label"),
                                   sw_json_text(route, "Cause"),
                                   sw_json_text(route, "Problem"),
                                   json_object_get(route, "Redirect") != NULL,
                                   json_is_true(json_object_get(route, "TLS")) &&
                                       !has_certificate };
}
