/* SPDX-License-Identifier: Apache-2.0 */
#include <string.h>
#include <strings.h>

#include "common/base/alloc.h"
#include "common/http/object_name.h"
#include "common/rules/settings/mistakes.h"
#include "manager/api/api_priv.h"
#include "manager/https/policy/proxy_service.h"
#include "manager/status/why/why.h"
#include "manager/view/label/list.h"
#include "manager/view/names.h"
#include "manager/view/predicates.h"
#include "manager/view/service_labels.h"
#include "proto/pb.h"

const char *api_node_name(const struct view_node *n)
{
    const Swarm__V1__Annotations *a = n->n->spec->annotations;

    if (a != NULL && a->name[0] != '\0')
        return a->name;
    return node_hostname(n->n);
}

static const char *engine_label(const void *description, const char *name)
{
    const Swarm__V1__NodeDescription *d = description;

    return d != NULL ? label_list_find(d->engine_labels, d->n_engine_labels, name) : NULL;
}

/* Docker ignores case and empty values in the filters that select one of two states. */
static bool state_matches(const struct docker_filters *f, const char *key, const char *state)
{
    size_t n;
    const char *const *values = docker_filters_get(f, key, &n);
    bool restricted = false;

    for (size_t i = 0; i < n; i++) {
        if (strcasecmp(values[i], state) == 0)
            return true;
        restricted |= values[i][0] != '\0';
    }
    return !restricted;
}

static int check_states(const struct docker_filters *f, const char *key, const char *one,
                        const char *other, struct sw_err *err)
{
    size_t n;
    const char *const *values = docker_filters_get(f, key, &n);

    for (size_t i = 0; i < n; i++) {
        if (values[i][0] != '\0' && strcasecmp(values[i], one) != 0 &&
            strcasecmp(values[i], other) != 0)
            return sw_err_set(err, SW_E_INVALID, "Invalid %s filter: '%s'", key, values[i]);
    }
    return 0;
}

static bool matches(const struct docker_filters *f, const struct view_node *n)
{
    return docker_filters_prefix(f, "id", n->o->id) &&
           (docker_filters_prefix(f, "name", api_node_name(n)) ||
            docker_filters_prefix(f, "name", node_hostname(n->n))) &&
           docker_filters_labels(f, "label", engine_label, n->n->description) &&
           docker_filters_labels(f, "node.label", api_label, n->n->spec->annotations) &&
           state_matches(f, "role", node_role_name(n->n)) &&
           state_matches(f, "membership", "accepted");
}

static int step(struct api_list *l, struct sw_err *err)
{
    const struct view_node *n = view_as_node(api_list_next(l, VIEW_NODE));

    (void)err;
    if (n == NULL)
        return API_LIST_END;
    if (matches(l->filters, n))
        api_list_add(
            l, api_node_add_software(api_listed_node_json(l->a, n, api_is_docker_program(l->req)),
                                     n, l->req));
    return API_LIST_MORE;
}

static void list(struct http_request *req, void *arg)
{
    static const char *const keys[] = { "id",   "name",       "label", "node.label",
                                        "role", "membership", NULL };
    static const struct api_list_ops ops = { sizeof(struct api_list), keys, step, NULL };
    struct api *a = arg;
    struct api_list *l = api_enter(a, req) ? api_list_new(a, req, &ops) : NULL;
    struct sw_err err;

    if (l == NULL)
        return;
    if (check_states(l->filters, "role", "manager", "worker", &err) < 0 ||
        check_states(l->filters, "membership", "accepted", "pending", &err) < 0)
        api_list_fail(l, &err);
    else
        api_list_start(l, view_count(a->view, VIEW_NODE));
}

enum find_flag {
    FIND_LOOSELY = 1, /* see api_find_node() */
    /* A machine that was reinstalled has the hostname of its former node. With this
     * flag, workers that are down count only if no other node has the hostname. A manager always
     * counts, because "node demote" is probably meant for the one that is down. */
    FIND_PREFER_UP = 2,
};

/* By id, given name, hostname (unless several have it), prefix of an id. */
static int find_node(const struct view *v, const char *what, unsigned flags,
                     struct view_object **out, struct sw_err *err)
{
    struct view_object *any = NULL;
    struct view_object *up = NULL;
    unsigned n_any = 0;
    unsigned n_up = 0;
    bool ambiguous = (flags & FIND_PREFER_UP) == 0; /* if there are several */

    if (view_by_id(v, VIEW_NODE, what) != NULL || view_by_name(v, VIEW_NODE, what) != NULL)
        return view_find(v, VIEW_NODE, what, out, err);
    sw_list_each(l, view_list(v, VIEW_NODE))
    {
        struct view_object *o = sw_list_entry(l, struct view_object, link);
        const struct view_node *n = view_as_node(o);

        if ((flags & FIND_LOOSELY) != 0 ? strcasecmp(node_hostname(n->n), what) != 0
                                        : strcmp(api_node_name(n), what) != 0)
            continue;
        any = o;
        n_any++;
        ambiguous |=
            node_is_down(n->n) && n->n->spec->desired_role == SWARM__V1__NODE_ROLE__MANAGER;
        if (!node_is_down(n->n)) {
            n_up++;
            up = o;
        }
    }
    if (n_any == 0)
        return view_find(v, VIEW_NODE, what, out, err);
    if (n_any > 1 && (ambiguous || n_up != 1))
        return sw_err_set(err, SW_E_INVALID, "node %s is ambiguous (%u matches found)", what,
                          n_any);
    *out = n_up == 1 ? up : any;
    return 0;
}

int api_find_node(const struct view *v, const char *what, bool loosely, struct view_object **out,
                  struct sw_err *err)
{
    return find_node(v, what, FIND_PREFER_UP | (loosely ? FIND_LOOSELY : 0), out, err);
}

static void inspect(struct http_request *req, void *arg)
{
    struct api *a = arg;
    struct view_object *o;
    struct sw_err err;

    if (!api_enter(a, req))
        return;
    if (api_find_node(a->view, http_arg(req, "id"), false, &o, &err) < 0)
        http_reply_err(req, &err);
    else
        http_reply_json(
            req, 200,
            api_node_add_software(api_node_json(a, view_as_node(o)), view_as_node(o), req));
}

/* @spec is set to the current specification, updated with the members that the request has. */
static int read_update(struct api *a, struct http_request *req, struct view_object **o,
                       uint64_t *version, Swarm__V1__NodeSpec **spec, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodeSpec *next = NULL;
    json_auto_t *body = NULL;

    if (api_find_node(a->view, http_arg(req, "id"), false, o, err) < 0 ||
        api_version_of(req, "node", version, err) < 0 || http_body_json(req, false, &body, err) < 0)
        return err->code;
    next = pb_clone(view_as_node(*o)->n->spec);
    if (codec_read(&codec_node_spec, next, body, err) < 0)
        return err->code;
    *spec = sw_steal(next);
    return 0;
}

/* @next is NULL if the node is removed. */
static void warn_of_last_proxy(const struct api *a, struct api_write *w, const struct view_node *n,
                               const Swarm__V1__NodeSpec *next)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs warnings = { 0 };

    proxy_service_warn_last(a->view, n, next, &warnings);
    api_write_warn(w, api_warnings_json(&warnings));
}

/* Return: true if @req is answered. */
static bool refuse_labels(struct http_request *req, const Swarm__V1__NodeSpec *spec,
                          const struct view_object *node)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf lines = SW_BUF_INIT;
    const struct sw_labels given = service_labels_only(spec->annotations);
    const struct sw_labels stored = service_labels_only(view_annotations(VIEW_NODE, node->msg));

    sw_labels_check(&given, SW_ON_NODE,
                    &(struct sw_label_check){ sw_label_append, &lines, &stored, NULL });
    if (lines.len > 0)
        http_reply_error(req, 400, "%s", sw_buf_str(&lines));
    return lines.len > 0;
}

static void update(struct http_request *req, void *arg)
{
    Swarm__V1__NodeSpec *spec = NULL;
    struct view_object *o;
    struct api *a = arg;
    struct api_write *w;
    struct sw_err err;
    uint64_t version;

    if (!api_enter(a, req))
        return;
    if (read_update(a, req, &o, &version, &spec, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    http_set_object_name(req, api_node_name(view_as_node(o)));
    if (refuse_labels(req, spec, o)) {
        pb_free(spec);
        return;
    }
    w = api_write_new(a, req, api_ok_empty);
    api_write_check_data(w, (struct data_change){ .node = view_as_node(o), .next_node = spec });
    warn_of_last_proxy(a, w, view_as_node(o), spec);
    if (control_node_update(a->control, o->id, version, spec, api_done, w, &err) < 0)
        api_refuse(w, &err);
}

static void warn_of_last_images(const struct api *a, struct api_write *w, const struct view_node *n)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs images = { 0 };
    SW_CLEANUP(sw_strs_fini) struct sw_strs warnings = { 0 };

    if (a->o.images_only_on == nullptr || !a->o.images_only_on(a->o.arg, n->o->key, &images))
        return;
    for (size_t i = 0; i < images.n; i++)
        sw_strs_take(&warnings,
                     sw_asprintf("only node %s has the image %s, which a service needs; unless a "
                                 "registry has it, build or load it again",
                                 api_node_name(n), images.v[i]));
    api_write_warn(w, api_warnings_json(&warnings));
}

static void remove_node(struct http_request *req, void *arg)
{
    struct view_object *o;
    struct api *a = arg;
    struct api_write *w;
    struct sw_err err;

    if (!api_enter(a, req))
        return;
    /* The user probably means the node that is down, so the one that is up is not preferred. */
    if (find_node(a->view, http_arg(req, "id"), 0, &o, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    http_set_object_name(req, api_node_name(view_as_node(o)));
    w = api_write_new(a, req, api_ok_empty);
    api_write_check_data(w, (struct data_change){ .node = view_as_node(o) });
    warn_of_last_proxy(a, w, view_as_node(o), NULL);
    warn_of_last_images(a, w, view_as_node(o));
    if (control_node_remove(a->control, o->id, http_query_bool(req, "force", false), api_done, w,
                            &err) < 0)
        api_refuse(w, &err);
}

static void failure_impact(struct http_request *req, void *arg)
{
    struct api *a = arg;
    const char *node = http_query(req, "node");
    struct view_object *o = NULL;
    struct sw_err err;

    if (!api_enter(a, req))
        return;
    if (node != NULL && api_find_node(a->view, node, false, &o, &err) < 0)
        http_reply_err(req, &err);
    else if (a->why == NULL)
        http_reply_error(req, 503, "this manager is stopping");
    else
        why_serve(a->why, req,
                  &(struct why_options){ .node_failure = true,
                                         .node = o != NULL ? o->key : 0,
                                         .images_only_on = a->o.images_only_on,
                                         .arg = a->o.arg });
}

const struct http_route api_node_routes[] = {
    { "GET", "/nodes", list, HTTP_BODY_WHOLE, 0 },
    { "GET", "/nodes/{id}", inspect, HTTP_BODY_WHOLE, 0 },
    { "GET", "/nodes/failure/impact", failure_impact, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/diagnose", api_on_node_diagnose, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/df", api_on_node_df, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/prune", api_on_node_prune, HTTP_BODY_WHOLE, 0 },
    { "GET", "/nodes/{node}/verdict", api_on_verdict, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/update", update, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/ping", api_on_node_ping, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/reboot", api_on_node_reboot_plan, HTTP_BODY_WHOLE, 0 },
    { "DELETE", "/nodes/{id}/reboot", api_on_node_reboot_end, HTTP_BODY_WHOLE, 0 },
    { "DELETE", "/nodes/{id}", remove_node, HTTP_BODY_WHOLE, 0 },
    {},
};
