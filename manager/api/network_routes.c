/* SPDX-License-Identifier: Apache-2.0 */
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/ip.h"
#include "common/json/member.h"
#include "common/rules/predefined.h"
#include "common/rules/shown_text.h"
#include "manager/api/api_priv.h"
#include "manager/view/names.h"
#include "manager/view/status.h"
#include "proto/pb.h"

/* Return: a new object. */
static json_t *network_json(const struct http_request *req, const struct view_object *o)
{
    json_t *j = api_network_json(o);

    api_put_flag(j, "EnableIPv4",
                 http_api_version(req) >= 148); /* it cannot be disabled in a swarm */
    return j;
}

/* ---- list ------------------------------------------------------------------------------------ */

struct network_list {
    struct api_list list;
    int dangling; /* the value of the filter: 1, 0, or -1 if it is absent */
    /* For that filter, the services and then the tasks are searched for networks in use. */
    struct view_cursor users;
    struct sw_map used; /* a set of keys */
};

/* A network is in use if a service or an unfinished task is attached to it. */
static void note_use(struct network_list *l, const struct view_object *o)
{
    const Swarm__V1__Task *t = o->kind == VIEW_TASK ? o->msg : NULL;
    const Swarm__V1__TaskSpec *spec = t == NULL ? view_as_service(o)->s->spec->task : NULL;

    for (size_t i = 0; spec != NULL && i < spec->n_networks; i++)
        sw_map_set(&l->used, spec->networks[i]->network, l);
    for (size_t i = 0; t != NULL && !status_ended(t) && i < t->n_networks; i++)
        sw_map_set(&l->used, t->networks[i]->network, l);
}

static bool matches(const struct network_list *l, const struct view_object *o)
{
    const struct docker_filters *f = l->list.filters;
    const Swarm__V1__Network *n = o->msg;
    bool used = n->spec->ingress || sw_map_get(&l->used, o->key) != NULL;

    return (l->dangling < 0 || used == (l->dangling == 0)) && docker_filters_part(f, "id", o->id) &&
           docker_filters_part(f, "name", n->spec->annotations->name) &&
           docker_filters_match(f, "driver", n->spec->driver) &&
           docker_filters_match(f, "scope", "swarm") &&
           docker_filters_match(f, "type", n->spec->ingress ? "builtin" : "custom") &&
           docker_filters_labels(f, "label", api_label, n->spec->annotations);
}

/* Predefined networks are not listed here, because each node lists its own. */
static bool is_predefined(const struct view_object *o)
{
    const Swarm__V1__NetworkSpec *spec = ((const Swarm__V1__Network *)o->msg)->spec;

    return !spec->node_local && sw_predefined_drives(spec->driver);
}

static int list_step(struct api_list *list, struct sw_err *err)
{
    struct network_list *l = sw_container_of(list, struct network_list, list);
    const struct view_object *o;

    (void)err;
    if (l->users.view != NULL) {
        o = api_list_advance(list, &l->users);
        if (o == NULL && l->users.kind == VIEW_SERVICE)
            view_cursor_open(&l->users, list->a->view, VIEW_TASK);
        else if (o == NULL)
            view_cursor_close(&l->users);
        else
            note_use(l, o);
        return API_LIST_MORE;
    }
    o = api_list_next(list, VIEW_NETWORK);
    if (o == NULL)
        return API_LIST_END;
    if (!is_predefined(o) && matches(l, o))
        api_list_add(list, network_json(list->req, o));
    return API_LIST_MORE;
}

static void list_fini(struct api_list *list)
{
    struct network_list *l = sw_container_of(list, struct network_list, list);

    view_cursor_close(&l->users);
    sw_map_fini(&l->used);
}

static void list(struct http_request *req, void *arg)
{
    static const char *const keys[] = { "id",    "name", "driver",   "scope",
                                        "label", "type", "dangling", NULL };
    static const struct api_list_ops ops = { sizeof(struct network_list), keys, list_step,
                                             list_fini };
    struct api *a = arg;
    struct network_list *l = api_enter_reading(a, req) ? api_list_new(a, req, &ops) : NULL;
    bool dangling = false;
    struct sw_err err;

    if (l == NULL)
        return;
    if (docker_filters_bool(l->list.filters, "dangling", false, &dangling, &err) < 0) {
        api_list_fail(&l->list, &err);
        return;
    }
    l->dangling = api_list_has_filter(&l->list, "dangling") ? dangling : -1;
    if (l->dangling >= 0)
        view_cursor_open(&l->users, a->view, VIEW_SERVICE);
    api_list_start(&l->list, view_count(a->view, VIEW_NETWORK));
}

/* ---- inspect --------------------------------------------------------------------------------- */

/* One task on a network, as libnetwork's resolver shows it. */
static json_t *endpoint_json(const struct view_task *t, uint32_t addr)
{
    const Swarm__V1__NodeStatus *st = t->node != NULL ? t->node->n->status : NULL;
    char text[API_TASK_NAME_MAX];

    task_name(t, text, sizeof(text));
    return json_pack("{s:s,s:s,s:s,s:o*}", "Name", text, "EndpointID", t->o->id, "EndpointIP",
                     sw_ip4_text(addr).s, "Info",
                     st != NULL && st->addr[0] != '\0' ? json_pack("{s:s}", "Host IP", st->addr)
                                                       : json_null());
}

static json_t *ports_json(const Swarm__V1__Endpoint *e)
{
    json_t *list = json_array();

    for (size_t i = 0; e != NULL && i < e->n_ports; i++)
        (void)json_array_append_new(
            list,
            json_sprintf("Target: %u, Publish: %u", e->ports[i]->target, e->ports[i]->published));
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

/* verbose=true adds "Services":{"web":{"VIP","Ports","LocalLBIndex","Tasks":[...]}}. It must be the
 * last member, because swarmd edits what comes before it and streams the rest. */
struct verbose {
    struct api_list list;
    uint64_t network;
    bool ingress;
    struct view_cursor tasks; /* of the current service; closed between two services */
    size_t n_tasks;           /* written for the current service */
};

static void add_endpoint(struct verbose *l, const struct view_task *t, uint32_t addr)
{
    const Swarm__V1__Service *s = t->service->s;

    if (l->n_tasks++ > 0) {
        sw_buf_putc(&l->list.out, ',');
    } else {
        api_list_add(&l->list, json_string(s->spec->annotations->name));
        sw_buf_putc(&l->list.out, ':');
        api_list_dump_open(&l->list,
                           json_pack("{s:o,s:o,s:i}", "VIP", vip_json(s->endpoint, l->network),
                                     "Ports", l->ingress ? ports_json(s->endpoint) : json_array(),
                                     "LocalLBIndex", 0));
        sw_buf_puts(&l->list.out, ",\"Tasks\":[");
    }
    api_list_dump(&l->list, endpoint_json(t, addr));
}

static void verbose_step_task(struct verbose *l)
{
    const struct view_task *t = view_as_task(api_list_advance(&l->list, &l->tasks));

    if (t == NULL) {
        view_cursor_close(&l->tasks);
        if (l->n_tasks > 0)
            sw_buf_puts(&l->list.out, "]}");
        return;
    }
    if (status_current_state(t->t) != SWARM__V1__TASK_STATE__TASK_RUNNING || view_task_is_away(t))
        return;
    for (size_t i = 0; i < t->t->n_networks; i++) {
        if (t->t->networks[i]->network == l->network)
            add_endpoint(l, t, t->t->networks[i]->addr);
    }
}

static int verbose_step(struct api_list *list, struct sw_err *err)
{
    struct verbose *l = sw_container_of(list, struct verbose, list);
    const struct view_object *o;

    (void)err;
    if (l->tasks.view != NULL) {
        verbose_step_task(l);
        return API_LIST_MORE;
    }
    o = api_list_next(list, VIEW_SERVICE);
    if (o == NULL)
        return API_LIST_END;
    l->n_tasks = 0;
    view_cursor_open_tasks(&l->tasks, list->a->view, o->key);
    return API_LIST_MORE;
}

static void verbose_fini(struct api_list *list)
{
    view_cursor_close(&sw_container_of(list, struct verbose, list)->tasks);
}

static void inspect_verbose(struct api *a, struct http_request *req, const struct view_object *o)
{
    static const struct api_list_ops ops = { sizeof(struct verbose), NULL, verbose_step,
                                             verbose_fini };
    struct verbose *l = api_list_new(a, req, &ops);

    if (l == NULL)
        return;
    l->network = o->key;
    l->ingress = ((const Swarm__V1__Network *)o->msg)->spec->ingress;
    sw_buf_clear(&l->list.out); /* the response is an object */
    api_list_dump_open(&l->list, network_json(req, o));
    sw_buf_puts(&l->list.out, ",\"Services\":{");
    l->list.suffix = "}}\n";
    api_list_start(&l->list, view_count(a->view, VIEW_TASK));
}

static void inspect(struct http_request *req, void *arg)
{
    struct api *a = arg;
    const struct view_object *o = api_enter_reading(a, req) ? api_find(a, req, VIEW_NETWORK) : NULL;

    if (o == NULL)
        return;
    if (http_query_bool(req, "verbose", false))
        inspect_verbose(a, req, o);
    else
        http_reply_json(req, 200, network_json(req, o));
}

/* ---- writes ---------------------------------------------------------------------------------- */

/* The response has a single Warning, so the texts are joined. */
static void add_warning(struct api_write *w, const struct sw_strs *ignored)
{
    SW_CLEANUP(sw_free_ptr) char *text = NULL;

    for (size_t i = 0; i < ignored->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *before = text;
        SW_CLEANUP(sw_free_ptr) char *next = sw_shown_copy(ignored->v[i]);

        text = before != NULL ? sw_asprintf("%s. %s", before, next) : sw_strdup(next);
    }
    if (text != NULL)
        api_write_warn(w, json_pack("[s]", text));
}

static bool is_node_local(const json_t *body)
{
    const char *driver = docker_json_str(body, "Driver");
    const char *scope = docker_json_str(body, "Scope");

    return scope != NULL && strcmp(scope, "swarm") == 0 &&
           (driver == NULL || strcmp(driver, "overlay") != 0);
}

int api_read_network(const json_t *body, Swarm__V1__NetworkSpec **out, struct sw_strs *warnings,
                     struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__NetworkSpec *spec = pb_new(&swarm__v1__network_spec__descriptor);
    int r;

    spec->node_local = is_node_local(body);
    r = codec_read_request(spec->node_local ? &codec_local_network_spec : &codec_network_spec, spec,
                           body, NULL, warnings, err);
    if (r < 0)
        return r;
    *out = sw_steal(spec);
    return 0;
}

static void create(struct http_request *req, void *arg)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs warnings = { 0 };
    json_auto_t *body = NULL;
    Swarm__V1__NetworkSpec *spec = NULL;
    struct api *a = arg;
    struct api_write *w;
    struct sw_err err;

    if (!api_enter(a, req))
        return;
    if (http_body_json(req, false, &body, &err) < 0 ||
        api_read_network(body, &spec, &warnings, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    api_report_name(req, spec->annotations);
    w = api_write_new(a, req, api_ok_network);
    add_warning(w, &warnings);
    if (control_network_create(a->control, spec, api_create_done, w, &err) < 0)
        api_refuse(w, &err);
}

static void remove_network(struct http_request *req, void *arg)
{
    struct api *a = arg;
    struct api_write *w;
    struct sw_err err;

    if (!api_enter(a, req))
        return;
    api_report_name_of_id(a, req, VIEW_NETWORK);
    w = api_write_new(a, req, api_ok_no_content);
    if (control_network_remove(a->control, http_arg(req, "id"), api_done, w, &err) < 0)
        api_refuse(w, &err);
}

/* This route is an extension. Its body is optional: {"Subnet": "10.200.0.0/16"}. */
static void enlarge(struct http_request *req, void *arg)
{
    json_auto_t *body = NULL;
    const char *subnet = "";
    struct api *a = arg;
    struct api_write *w;
    struct sw_err err;

    if (!api_enter(a, req))
        return;
    if (http_body_json(req, true, &body, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    if (body != NULL && json_unpack(body, "{s?s!}", "Subnet", &subnet) < 0) {
        http_reply_error(req, 400,
                         "the body must be an object whose only member is the string \"Subnet\"");
        return;
    }
    api_report_name_of_id(a, req, VIEW_NETWORK);
    w = api_write_new(a, req, api_ok_empty);
    if (control_network_enlarge(a->control, http_arg(req, "id"), subnet, api_done, w, &err) < 0)
        api_refuse(w, &err);
}

const struct http_route api_network_routes[] = {
    { "GET", "/networks", list, HTTP_BODY_WHOLE, 0 },
    { "POST", "/networks/create", create, HTTP_BODY_WHOLE, 0 },
    { "GET", "/networks/{id}", inspect, HTTP_BODY_WHOLE, 0 },
    { "POST", "/networks/{id}/enlarge", enlarge, HTTP_BODY_WHOLE, 0 },
    { "DELETE", "/networks/{id}", remove_network, HTTP_BODY_WHOLE, 0 },
    {},
};
