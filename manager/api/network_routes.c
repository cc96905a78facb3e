/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <stdio.h>

#include "common/base/ip.h"
#include "common/rules/predefined.h"
#include "manager/api/api_priv.h"
#include "proto/pb.h"

/* A network is in use if a service or a leftover task is attached to it. The ingress network is
 * always in use. */
static bool is_used(const struct view *v, const struct view_object *o)
{
    if (((const Swarm__V1__Network *)o->msg)->spec->ingress)
        return true;
    sw_list_each(l, view_list(v, VIEW_SERVICE))
    {
        const struct view_object *s = sw_list_entry(l, struct view_object, link);
        const Swarm__V1__TaskSpec *t = ((const Swarm__V1__Service *)s->msg)->spec->task;

        for (size_t i = 0; t != NULL && i < t->n_networks; i++)
            if (t->networks[i]->network == o->key)
                return true;
    }
    sw_list_each(l, view_list(v, VIEW_TASK))
    {
        const Swarm__V1__Task *t = sw_list_entry(l, struct view_object, link)->msg;

        for (size_t i = 0; i < t->n_networks; i++)
            if (t->networks[i]->network == o->key && t->status != NULL &&
                t->status->state <= SWARM__V1__TASK_STATE__TASK_RUNNING)
                return true;
    }
    return false;
}

/* @dangling is the value of the filter: 1, 0, or -1 if it is absent. */
static bool matches(const struct view *v, const struct docker_filters *f, int dangling,
                    const struct view_object *o)
{
    const Swarm__V1__Network *n = o->msg;

    return (dangling < 0 || is_used(v, o) == (dangling == 0)) &&
           docker_filters_part(f, "id", o->id) &&
           docker_filters_part(f, "name", n->spec->annotations->name) &&
           docker_filters_match(f, "driver", n->spec->driver) &&
           docker_filters_match(f, "scope", "swarm") &&
           docker_filters_match(f, "type", n->spec->ingress ? "builtin" : "custom") &&
           docker_filters_labels(f, "label", api_label, n->spec->annotations);
}

/* Predefined networks are not listed here, because each node lists its own. */
static bool is_predefined(const struct view_object *o)
{
    return sw_predefined_drives(((const Swarm__V1__Network *)o->msg)->spec->driver);
}

static void list(struct http_request *req, void *arg)
{
    static const char *const keys[] = { "id",    "name", "driver",   "scope",
                                        "label", "type", "dangling", NULL };
    struct docker_filters *f;
    struct api *a = arg;
    bool dangling = false;
    struct sw_err err;
    json_t *out;
    size_t asked;

    if (!api_enter_reading(a, req))
        return;
    if (docker_filters_of(&f, req, keys, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    if (docker_filters_bool(f, "dangling", false, &dangling, &err) < 0) {
        docker_filters_free(f);
        http_reply_err(req, &err);
        return;
    }
    docker_filters_get(f, "dangling", &asked);
    out = json_array();
    sw_list_each(l, view_list(a->view, VIEW_NETWORK))
    {
        const struct view_object *o = sw_list_entry(l, struct view_object, link);

        if (!is_predefined(o) && matches(a->view, f, asked > 0 ? dangling : -1, o))
            (void)json_array_append_new(out, api_network_json(a->view, o));
    }
    docker_filters_free(f);
    http_reply_json(req, 200, out);
}

/* One task on a network, as libnetwork's resolver shows it. */
static json_t *endpoint_json(const struct view_service *s, const struct view_task *t, uint32_t addr)
{
    const Swarm__V1__NodeStatus *st = t->node != NULL ? t->node->n->status : NULL;
    json_t *o = json_object();
    char text[192];

    if (t->t->slot != 0)
        (void)snprintf(text, sizeof(text), "%s.%llu.%s", s->s->spec->annotations->name,
                       (unsigned long long)t->t->slot, t->o->id);
    else
        (void)snprintf(text, sizeof(text), "%s.%s.%s", s->s->spec->annotations->name,
                       t->node != NULL ? t->node->o->id : "", t->o->id);
    (void)json_object_set_new(o, "Name", json_string(text));
    (void)json_object_set_new(o, "EndpointID", json_string(t->o->id));
    (void)json_object_set_new(o, "EndpointIP", json_string(sw_ip4_text(addr).s));
    (void)json_object_set_new(
        o, "Info",
        st != NULL && st->addr[0] != '\0' ? json_pack("{s:s}", "Host IP", st->addr) : json_null());
    return o;
}

static json_t *endpoints_json(const struct view_service *s, uint64_t network)
{
    json_t *tasks = json_array();

    sw_list_each(k, &s->tasks)
    {
        const struct view_task *t = sw_list_entry(k, struct view_task, of_service);

        if (t->t->status == NULL || t->t->status->state != SWARM__V1__TASK_STATE__TASK_RUNNING)
            continue;
        for (size_t i = 0; i < t->t->n_networks; i++) {
            if (t->t->networks[i]->network == network)
                (void)json_array_append_new(tasks, endpoint_json(s, t, t->t->networks[i]->addr));
        }
    }
    return tasks;
}

static json_t *ports_json(const Swarm__V1__Endpoint *e)
{
    json_t *list = json_array();

    for (size_t i = 0; e != NULL && i < e->n_ports; i++) {
        char text[64];

        (void)snprintf(text, sizeof(text), "Target: %u, Publish: %u", e->ports[i]->target,
                       e->ports[i]->published);
        (void)json_array_append_new(list, json_string(text));
    }
    return list;
}

static json_t *vip_json(const Swarm__V1__Endpoint *e, uint64_t network)
{
    for (size_t i = 0; e != NULL && i < e->n_vips; i++) {
        if (e->vips[i]->network == network)
            return json_string(sw_ip4_text(e->vips[i]->addr).s);
    }
    return json_string("");
}

/* verbose=true: who is on it. {"web":{"VIP","Ports","LocalLBIndex","Tasks":[...]}} */
static json_t *services_json(const struct api *a, const struct view_object *net)
{
    bool ingress = ((const Swarm__V1__Network *)net->msg)->spec->ingress;
    json_t *out = json_object();

    sw_list_each(l, view_list(a->view, VIEW_SERVICE))
    {
        const struct view_service *s = view_as_service(sw_list_entry(l, struct view_object, link));
        json_t *tasks = endpoints_json(s, net->key);

        if (json_array_size(tasks) > 0)
            (void)json_object_set_new(out, s->s->spec->annotations->name,
                                      json_pack("{s:o,s:o,s:i,s:o}", "VIP",
                                                vip_json(s->s->endpoint, net->key), "Ports",
                                                ingress ? ports_json(s->s->endpoint) : json_array(),
                                                "LocalLBIndex", 0, "Tasks", tasks));
        else
            json_decref(tasks);
    }
    return out;
}

static void inspect(struct http_request *req, void *arg)
{
    struct api *a = arg;
    struct view_object *o;
    json_t *j;

    if (!api_enter_reading(a, req))
        return;
    o = api_find(a, req, VIEW_NETWORK);
    if (o == NULL)
        return;
    j = api_network_json(a->view, o);
    if (http_query_bool(req, "verbose", false))
        (void)json_object_set_new(j, "Services", services_json(a, o));
    http_reply_json(req, 200, j);
}

static void ok_network(struct http_request *req, const char *id)
{
    http_reply_json(req, 201, json_pack("{s:s,s:s}", "Id", id, "Warning", ""));
}

static int read_spec(struct http_request *req, Swarm__V1__NetworkSpec **out, struct sw_err *err)
{
    json_t *body;
    int r = http_body_json(req, false, &body, err);

    if (r < 0)
        return r;
    *out = NULL;
    r = codec_decode(&codec_network_spec, body, out, err);
    json_decref(body);
    return r;
}

static void create(struct http_request *req, void *arg)
{
    Swarm__V1__NetworkSpec *spec;
    struct api *a = arg;
    struct api_write *w;
    struct sw_err err;

    if (!api_enter(a, req))
        return;
    if (read_spec(req, &spec, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    w = api_write_new(a, req, ok_network);
    if (w == NULL)
        pb_free(spec);
    else if (control_network_create(a->control, spec, api_done, w, &err) < 0)
        api_refuse(w, &err);
}

static void remove_network(struct http_request *req, void *arg)
{
    struct api *a = arg;
    struct api_write *w;
    struct sw_err err;

    if (!api_enter(a, req))
        return;
    w = api_write_new(a, req, api_ok_no_content);
    if (w != NULL && control_network_remove(a->control, http_arg(req, "id"), api_done, w, &err) < 0)
        api_refuse(w, &err);
}

const struct http_route api_network_routes[] = {
    { "GET", "/networks", list, HTTP_BODY_WHOLE, 0 },
    { "POST", "/networks/create", create, HTTP_BODY_WHOLE, 0 },
    { "GET", "/networks/{id}", inspect, HTTP_BODY_WHOLE, 0 },
    { "DELETE", "/networks/{id}", remove_network, HTTP_BODY_WHOLE, 0 },
};
const size_t api_network_routes_n = SW_ARRAY_LEN(api_network_routes);
