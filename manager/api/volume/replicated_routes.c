/* SPDX-License-Identifier: Apache-2.0
 * replicated_routes.c - /replicated-volumes, and the part of /volumes that swarmd passes on. */

#include <string.h>

#include "common/http/object_name.h"
#include "common/json/member.h"
#include "manager/api/api_priv.h"
#include "manager/api/control/replicated/mounts.h"
#include "manager/api/control/replicated/volume.h"
#include "manager/api/volume/replicated_json.h"
#include "manager/status/why/text.h"
#include "manager/view/each.h"
#include "manager/view/label/list.h"
#include "manager/volume/replicated/conversion.h"
#include "proto/pb.h"

#define BODY_MAX_BYTES (4u << 10) /* the labels are part of every order */

/* ---- reading --------------------------------------------------------------------------------- */

static bool is_listed(const Swarm__V1__Resource *stored)
{
    return stored != NULL && stored->name[0] != '/';
}

static void add_orphans(const struct api *a, json_t *list)
{
    view_each_node(n, a->view)
    {
        const Swarm__V1__ReplicaReports *reports = replicator_reports(a->o.replicator, n->o->key);

        for (size_t i = 0; reports != NULL && i < reports->n_copies; i++) {
            if (replicator_is_orphan(a->o.replicator, reports->copies[i]))
                (void)json_array_append_new(list, replicated_orphan_json(n, reports->copies[i]));
        }
    }
}

static void add_unconverted(const struct view *v, json_t *list)
{
    replicated_volume_each(stored, v)
    {
        const char *name = replicated_conversion_volume(stored);

        if (name != NULL && replicated_volume_find(v, name) == NULL)
            (void)json_array_append_new(
                list, json_pack("{s:s,s:s,s:o}", "Name", name, "State", "local", "ConversionError",
                                why_text(replicated_conversion_failure(v, name))));
    }
}

static void on_list(struct http_request *req, void *arg)
{
    struct api *a = arg;
    json_t *list;

    if (!api_enter(a, req))
        return;
    list = json_array();
    replicated_volume_each(stored, a->view)
    {
        if (is_listed(stored))
            (void)json_array_append_new(list, replicated_status_json(a, stored));
    }
    add_orphans(a, list);
    if (http_query_bool(req, "unconverted", false))
        add_unconverted(a->view, list);
    http_reply_json(req, 200, list);
}

/* Return: NULL if the request has been answered. */
static const Swarm__V1__Resource *find(const struct api *a, struct http_request *req)
{
    const char *name = http_arg(req, "name");
    const Swarm__V1__Resource *stored = resource_find(a->view, RESOURCE_REPLICATED_VOLUME, name);
    const char *failure = replicated_conversion_failure(a->view, name);

    if (is_listed(stored))
        return stored;
    http_reply_error(req, 404, "get %.200s: no such volume%s%s", name,
                     failure[0] != '\0' ? "; " : "", failure);
    return NULL;
}

static void on_status(struct http_request *req, void *arg)
{
    struct api *a = arg;
    const Swarm__V1__Resource *stored = api_enter(a, req) ? find(a, req) : NULL;

    if (stored != NULL)
        http_reply_json(req, 200, replicated_status_json(a, stored));
}

static json_t *volume_json(const struct api *a, const Swarm__V1__Resource *stored)
{
    json_t *o = replicated_docker_json(a->view, stored);

    (void)json_object_set_new(o, "Status", replicated_status_json(a, stored));
    return o;
}

/* Like the next one, it works without a leader, as these routes do for local volumes. */
static void on_list_volumes(struct http_request *req, void *arg)
{
    struct api *a = arg;
    json_t *list;

    if (!api_enter_reading(a, req))
        return;
    list = json_array();
    replicated_volume_each(stored, a->view)
    {
        if (is_listed(stored))
            (void)json_array_append_new(list, volume_json(a, stored));
    }
    http_reply_json(req, 200, list);
}

static void on_inspect_volume(struct http_request *req, void *arg)
{
    const Swarm__V1__Resource *stored = api_enter_reading(arg, req) ? find(arg, req) : NULL;

    if (stored != NULL)
        http_reply_json(req, 200, volume_json(arg, stored));
}

/* ---- the bodies of requests ------------------------------------------------------------------ */

typedef int body_reader(const struct api *a, json_t *body, struct replicator_request *q,
                        struct sw_err *err);

static int invalid(const json_error_t *why, struct sw_err *err)
{
    return sw_err_set(err, SW_E_INVALID, "invalid request: %s", why->text);
}

static int read_labels(const json_t *body, const char *key, Swarm__V1__Annotations *out,
                       struct sw_err *err)
{
    const char *name;
    json_t *value;

    if (docker_json_check(body, key, JSON_OBJECT, key, err) < 0)
        return err->code;
    json_object_foreach(docker_json_get(body, key), name, value)
    {
        if (!json_is_string(value))
            return sw_err_set(err, SW_E_INVALID, "the values of %s must be strings", key);
        label_list_add(&out->n_labels, &out->labels, name, json_string_value(value));
    }
    return 0;
}

static int read_node(const struct api *a, const char *name, struct replicator_request *q,
                     struct sw_err *err)
{
    struct view_object *node = NULL;

    if (name[0] == '\0')
        return sw_err_set(err, SW_E_INVALID, "Node must not be empty");
    if (api_find_node(a->view, name, false, &node, err) < 0)
        return err->code;
    q->node = node->key;
    return 0;
}

static int read_create(const struct api *a, json_t *body, struct replicator_request *q,
                       struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__Annotations *options = pb_new(&swarm__v1__annotations__descriptor);

    (void)a;
    if (docker_json_str(body, "Name") != NULL)
        pb_set_string(&q->volume->name, docker_json_str(body, "Name"));
    if (read_labels(body, "Labels", q->volume, err) < 0 ||
        read_labels(body, "DriverOpts", options, err) < 0)
        return err->code;
    return replicated_volume_parse_options(options->labels, options->n_labels, &q->size_bytes, err);
}

static int read_resize(const struct api *a, json_t *body, struct replicator_request *q,
                       struct sw_err *err)
{
    const char *size;
    json_error_t why;

    (void)a;
    if (json_unpack_ex(body, &why, JSON_STRICT, "{s:s}", "Size", &size) < 0)
        return invalid(&why, err);
    return replicated_volume_parse_size(size, &q->size_bytes, err);
}

static int read_move(const struct api *a, json_t *body, struct replicator_request *q,
                     struct sw_err *err)
{
    const char *node;
    json_error_t why;

    if (json_unpack_ex(body, &why, JSON_STRICT, "{s:s}", "Node", &node) < 0)
        return invalid(&why, err);
    return read_node(a, node, q, err);
}

static int read_promote(const struct api *a, json_t *body, struct replicator_request *q,
                        struct sw_err *err)
{
    const char *node;
    int accepted = 0;
    json_error_t why;

    if (json_unpack_ex(body, &why, JSON_STRICT, "{s:s,s?b}", "Node", &node, "AcceptDataLoss",
                       &accepted) < 0)
        return invalid(&why, err);
    if (!accepted)
        return sw_err_set(err, SW_E_INVALID,
                          "writes that this copy lacks are lost for good, also if the other node "
                          "returns: confirm with --accept-data-loss (AcceptDataLoss)");
    return read_node(a, node, q, err);
}

static int read_convert(const struct api *a, json_t *body, struct replicator_request *q,
                        struct sw_err *err)
{
    const char *driver;
    const char *size = NULL;
    json_int_t data_bytes = 0;
    json_t *labels = NULL;
    json_error_t why;

    (void)a;
    if (json_unpack_ex(body, &why, JSON_STRICT, "{s:s,s?s,s?I,s?o}", "Driver", &driver, "Size",
                       &size, "DataSize", &data_bytes, "Labels", &labels) < 0)
        return invalid(&why, err);
    if (strcmp(driver, "local") == 0) {
        q->action = REPLICATOR_TO_LOCAL;
        return json_object_size(body) == 1
                   ? 0
                   : sw_err_set(err, SW_E_INVALID,
                                "a conversion to \"local\" takes no size or labels");
    }
    if (strcmp(driver, REPLICATED_DRIVER) != 0)
        return sw_err_set(err, SW_E_INVALID, "the driver must be \"replicated\" or \"local\"");
    q->data_bytes = (uint64_t)SW_MAX(data_bytes, 0);
    if (size != NULL && replicated_volume_parse_size(size, &q->size_bytes, err) < 0)
        return err->code;
    return read_labels(body, "Labels", q->volume, err);
}

/* ---- writing --------------------------------------------------------------------------------- */

/* Docker's response repeats the request. Warnings is an extension. */
static json_t *created_json(json_t *body, const char *name, const struct sw_strs *warnings)
{
    return json_pack("{s:s,s:O?,s:s,s:s,s:O?,s:s,s:o*}", "Driver", REPLICATED_DRIVER, "Labels",
                     docker_json_get(body, "Labels"), "Mountpoint", "", "Name", name, "Options",
                     docker_json_get(body, "DriverOpts"), "Scope", "global", "Warnings",
                     warnings->n > 0 ? api_warnings_json(warnings) : NULL);
}

static struct api_write *new_write(struct api *a, struct http_request *req,
                                   const struct replicator_request *q, json_t *body)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs warnings = { 0 };
    struct api_write *w;

    if (q->action == REPLICATOR_REMOVE)
        return api_write_new(a, req, api_ok_no_content);
    w = api_write_new(a, req, api_ok_warnings);
    if (q->action == REPLICATOR_FROM_LOCAL)
        replicated_mounts_warn_managers(a->view, &warnings);
    replicator_request_warn(a->o.replicator, q, &warnings);
    if (q->action == REPLICATOR_CREATE)
        api_write_created(w, created_json(body, q->volume->name, &warnings));
    else
        api_write_warn(w, api_warnings_json(&warnings));
    return w;
}

/* @read is NULL for a request without a body. */
static void serve(struct api *a, struct http_request *req, enum replicator_action action,
                  body_reader *read)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__Annotations *volume = pb_new(&swarm__v1__annotations__descriptor);
    struct replicator_request q = { .action = action, .volume = volume };
    json_auto_t *body = NULL;
    struct api_write *w;
    struct sw_err err;

    if (!api_enter(a, req))
        return;
    if (action != REPLICATOR_CREATE)
        pb_set_string(&volume->name, http_arg(req, "name"));
    if (read != NULL &&
        (http_body_json(req, false, &body, &err) < 0 || read(a, body, &q, &err) < 0)) {
        http_reply_err(req, &err);
        return;
    }
    http_set_object_name(req, volume->name);
    w = new_write(a, req, &q, body);
    if (control_replicated_volume(a->control, a->o.replicator, &q, api_done, w, &err) == 0)
        return;
    if (action == REPLICATOR_REMOVE && err.code == SW_E_NOT_FOUND &&
        http_query_bool(req, "force", false))
        api_done(w, volume->name, &(struct sw_err){ 0 });
    else
        api_refuse(w, &err);
}

static void on_create(struct http_request *req, void *arg)
{
    serve(arg, req, REPLICATOR_CREATE, read_create);
}

static void on_remove(struct http_request *req, void *arg)
{
    serve(arg, req, REPLICATOR_REMOVE, NULL);
}

static void on_resize(struct http_request *req, void *arg)
{
    serve(arg, req, REPLICATOR_RESIZE, read_resize);
}

static void on_move(struct http_request *req, void *arg)
{
    serve(arg, req, REPLICATOR_MOVE, read_move);
}

static void on_cancel_move(struct http_request *req, void *arg)
{
    serve(arg, req, REPLICATOR_MOVE, NULL);
}

static void on_promote(struct http_request *req, void *arg)
{
    serve(arg, req, REPLICATOR_PROMOTE, read_promote);
}

static void on_convert(struct http_request *req, void *arg)
{
    serve(arg, req, REPLICATOR_FROM_LOCAL, read_convert);
}

static void on_verify(struct http_request *req, void *arg)
{
    serve(arg, req, REPLICATOR_VERIFY, NULL);
}

static void on_discard(struct http_request *req, void *arg)
{
    serve(arg, req, REPLICATOR_DISCARD, NULL);
}

static void on_repair(struct http_request *req, void *arg)
{
    serve(arg, req, REPLICATOR_REPAIR, NULL);
}

const struct http_route api_replicated_routes[] = {
    { "GET", "/volumes", on_list_volumes, HTTP_BODY_WHOLE, 0 },
    { "POST", "/volumes/create", on_create, HTTP_BODY_WHOLE, BODY_MAX_BYTES },
    { "GET", "/volumes/{name}", on_inspect_volume, HTTP_BODY_WHOLE, 0 },
    { "DELETE", "/volumes/{name}", on_remove, HTTP_BODY_WHOLE, 0 },
    { "GET", "/replicated-volumes", on_list, HTTP_BODY_WHOLE, 0 },
    { "GET", "/replicated-volumes/{name}", on_status, HTTP_BODY_WHOLE, 0 },
    { "DELETE", "/replicated-volumes/{name}", on_remove, HTTP_BODY_WHOLE, 0 },
    { "POST", "/replicated-volumes/{name}/resize", on_resize, HTTP_BODY_WHOLE, 0 },
    { "POST", "/replicated-volumes/{name}/move", on_move, HTTP_BODY_WHOLE, 0 },
    { "POST", "/replicated-volumes/{name}/cancel-move", on_cancel_move, HTTP_BODY_WHOLE, 0 },
    { "POST", "/replicated-volumes/{name}/promote", on_promote, HTTP_BODY_WHOLE, 0 },
    { "POST", "/replicated-volumes/{name}/convert", on_convert, HTTP_BODY_WHOLE, BODY_MAX_BYTES },
    { "POST", "/replicated-volumes/{name}/verify", on_verify, HTTP_BODY_WHOLE, 0 },
    { "POST", "/replicated-volumes/{name}/discard-blocks", on_discard, HTTP_BODY_WHOLE, 0 },
    { "POST", "/replicated-volumes/{name}/repair", on_repair, HTTP_BODY_WHOLE, 0 },
    {},
};
