/* SPDX-License-Identifier: Apache-2.0
 * route.c - GET /status, an extension: the summary of the cluster that "swarm status" shows.
 *
 * The response is written in slices, like a list. It counts what is as specified and lists only the
 * rest, so its size depends on the numbers of volumes and stacks, but not on that of nodes, services or tasks. */

#include <string.h>

#include "common/base/time.h"
#include "manager/api/api_priv.h"
#include "manager/api/stack/describe.h"
#include "manager/api/status/sections.h"

enum section { SECTION_NODES, SECTION_SERVICES, SECTION_ROUTES, SECTION_DATA, SECTIONS };

struct status {
    struct api_list list;
    enum section section;
    struct status_nodes nodes;
    struct status_services services;
    struct status_routes routes;
    struct status_data data;
};

void status_write_member(struct api_list *l, const char *name, json_t *value)
{
    sw_buf_printf(&l->out, ",\"%s\":", name);
    api_list_dump(l, value);
}

void status_open_list(struct api_list *l, const char *name, const char *list)
{
    sw_buf_printf(&l->out, ",\"%s\":{\"%s\":[", name, list);
    l->n_items = 0;
}

void status_close_list(struct api_list *l, json_t *rest)
{
    const char *name;
    json_t *value;

    sw_buf_putc(&l->out, ']');
    json_object_foreach(rest, name, value) status_write_member(l, name, json_incref(value));
    sw_buf_putc(&l->out, '}');
    json_decref(rest);
}

static bool step_section(struct status *s)
{
    if (s->section == SECTION_NODES)
        return status_nodes_step(&s->nodes, &s->list);
    if (s->section == SECTION_SERVICES)
        return status_services_step(&s->services, &s->list);
    if (s->section == SECTION_ROUTES)
        return status_routes_step(&s->routes, &s->list);
    return status_data_step(&s->data, &s->list);
}

static int step(struct api_list *list, struct sw_err *err)
{
    struct status *s = sw_container_of(list, struct status, list);

    (void)err;
    if (!step_section(s))
        s->section++;
    return s->section == SECTIONS ? API_LIST_END : API_LIST_MORE;
}

static void fini(struct api_list *list)
{
    struct status *s = sw_container_of(list, struct status, list);

    status_nodes_fini(&s->nodes);
    status_services_fini(&s->services);
    status_routes_fini(&s->routes);
    status_data_fini(&s->data);
}

static json_t *alerts_json(const Swarm__V1__Cluster *c)
{
    const size_t n = c != NULL && c->alerts != NULL ? c->alerts->n_webhooks : 0;
    int heartbeats = 0;

    for (size_t i = 0; i < n; i++)
        heartbeats += c->alerts->webhooks[i]->type == SWARM__V1__ALERT_WEBHOOK__TYPE__HEARTBEAT;
    return json_pack("{s:i,s:i}", "Webhooks", (int)n - heartbeats, "Heartbeats", heartbeats);
}

void api_on_status(struct http_request *req, void *arg)
{
    static const struct api_list_ops ops = { sizeof(struct status), NULL, step, fini };
    struct api *a = arg;
    struct status *s;
    json_t *head;

    if (!api_enter_reading(a, req))
        return;
    s = api_list_new(a, req, &ops);
    if (s == NULL)
        return;
    head = json_pack("{s:b,s:o}", "Current", a->o.is_leader(a->o.arg), "Alerts",
                     alerts_json(view_cluster(a->view)));
    api_set_time(head, "Time", (uint64_t)sw_now_ns());
    api_list_set_text(&s->list, "application/json");
    s->list.suffix = "}\n";
    api_list_dump_open(&s->list, head);
    api_list_start(&s->list, view_count(a->view, VIEW_SERVICE) + view_count(a->view, VIEW_NODE));
}

void api_serve_overview(struct api *a, struct http_request *req)
{
    if (strcmp(http_path(req), "/status") == 0)
        api_on_status(req, a);
    else
        api_stack_read_routes[0].handler(req, a); /* GET /stacks */
}
