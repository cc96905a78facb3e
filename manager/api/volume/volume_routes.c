/* SPDX-License-Identifier: Apache-2.0
 * volume_routes.c - the routes that list, locate, inspect, remove, export and import
 * the volumes of all nodes. */

#include <string.h>

#include "common/json/member.h"
#include "manager/api/api_priv.h"
#include "manager/api/node/node_batch.h"
#include "manager/api/volume/resolve.h"
#include "manager/api/volume/use_route.h"
#include "manager/volume/record.h"
#include "proto/pb.h"
#include "swarm/v1/disk.pb-c.h"
#include "swarm/v1/dispatcher.pb-c.h"

#define LIST_DEADLINE_MS  30000 /* a node gives up measuring after 20 s */
#define LIST_MAX_BYTES    (256u << 10)
#define LIST_MAX_ELEMENTS 4096u /* of one node; each becomes a JSON object on the loop */

/* ---- POST /nodes/volumes --------------------------------------------------------------------- */

static int check_list(const json_t *body, struct sw_err *err)
{
    static const char *const allowed[] = { "dangling", "driver", "label", "name", NULL };
    const json_t *sizes = docker_json_get(body, "Sizes");
    struct docker_filters *f = NULL;
    bool dangling;
    int r;

    if (sizes != NULL && !json_is_boolean(sizes))
        return sw_err_set(err, SW_E_INVALID, "Sizes must be true or false");
    if (docker_json_check(body, "Filters", JSON_STRING, "Filters", err) < 0 ||
        docker_filters_parse(&f, docker_json_str(body, "Filters"), allowed, err) < 0)
        return err->code;
    r = docker_filters_bool(f, "dangling", false, &dangling, err);
    docker_filters_free(f);
    return r;
}

static int encode_list(const struct node_question *q, struct sw_buf *out)
{
    Swarm__V1__ListVolumesRequest m = SWARM__V1__LIST_VOLUMES_REQUEST__INIT;
    const char *filters = docker_json_str(q->body, "Filters");

    if (filters != NULL)
        m.filters = (char *)(uintptr_t)filters;
    m.sizes = docker_json_bool(q->body, "Sizes", false);
    return pb_pack(&m, out);
}

static json_t *volume_json(const Swarm__V1__ListedVolume *v)
{
    json_t *users = json_array();

    for (size_t i = 0; i < v->n_users; i++)
        (void)json_array_append_new(users, json_pack("{s:o,s:b}", "Name",
                                                     node_batch_text(v->users[i]->name), "Running",
                                                     v->users[i]->running));
    return json_pack("{s:o,s:I,s:b,s:I,s:o}", "Name", node_batch_text(v->name), "Size",
                     (json_int_t)v->bytes, "HasDriverOptions", v->has_driver_options, "UserCount",
                     (json_int_t)v->user_count, "Users", users);
}

static int decode_list(const struct node_answer *a, struct sw_err *err)
{
    const Swarm__V1__ListVolumesReply *r = a->reply;
    size_t elements = r->n_volumes + r->n_warnings;
    json_t *volumes, *warnings;

    for (size_t i = 0; i < r->n_volumes; i++)
        elements += r->volumes[i]->n_users;
    if (elements > LIST_MAX_ELEMENTS)
        return sw_err_set(err, SW_E_PROTOCOL, "the node's list is too long");
    volumes = json_array();
    warnings = json_array();
    for (size_t i = 0; i < r->n_volumes; i++)
        (void)json_array_append_new(volumes, volume_json(r->volumes[i]));
    for (size_t i = 0; i < r->n_warnings; i++)
        (void)json_array_append_new(warnings, node_batch_text(r->warnings[i]));
    (void)json_object_set_new(a->result, "Volumes", volumes);
    (void)json_object_set_new(a->result, "Warnings", warnings);
    return 0;
}

static void on_list(struct http_request *req, void *arg)
{
    static const struct node_batch_kind kind = {
        .method = SWARM__V1__METHOD__METHOD_LIST_VOLUMES,
        .deadline_ms = LIST_DEADLINE_MS,
        .reply = &swarm__v1__list_volumes_reply__descriptor,
        .reply_max_bytes = LIST_MAX_BYTES,
        .check = check_list,
        .encode = encode_list,
        .decode = decode_list,
    };

    node_batch_serve(arg, req, &kind);
}

/* ---- GET /nodes/volumes/locate --------------------------------------------------------------- */

/* A volume that does not exist yet has an obvious place only in a swarm of one node. */
static int place_new(const struct view *v, const char *name, struct resolved_volume *out,
                     struct sw_err *err)
{
    if (view_count(v, VIEW_NODE) != 1)
        return sw_err_set(err, SW_E_NOT_FOUND,
                          "no node has a volume named %.200s; to create it, specify the node as "
                          "NODE/%.200s",
                          name, name);
    *out = (struct resolved_volume){ view_as_node(view_after(v, VIEW_NODE, 0)), name, NULL };
    return 0;
}

/* After a failover, a backup by name may get a copy that lacks most of the data. */
static json_t *other_data_warnings(const struct view *v, const char *ref,
                                   const struct resolved_volume *found)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs lines = { 0 };
    const Swarm__V1__Volume *record = strchr(ref, '/') == NULL ? volume_record(v, ref) : NULL;

    for (size_t i = 0; record != NULL && i < record->n_copies && lines.n == 0; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];

        if (copy->node != found->node->o->key && copy->n_users + copy->n_departed > 0 &&
            copy->has_data)
            sw_strs_take(
                &lines,
                sw_asprintf("using volume %s on %s, which lacks the data of the %s copy on %s", ref,
                            api_node_name(found->node),
                            copy->node != 0 ? volume_copy_state(copy) : "lost", copy->hostname));
    }
    return api_warnings_json(&lines);
}

static json_t *located_json(const struct view *v, const char *ref,
                            const struct resolved_volume *found, bool use)
{
    const Swarm__V1__NodeVolume *listed = found->listed;
    json_t *j =
        json_pack("{s:s,s:o,s:o,s:b,s:b,s:b,s:o}", "NodeID", found->node->o->id, "Node",
                  node_batch_text(api_node_name(found->node)), "Name", node_batch_text(found->name),
                  "Reported", listed != NULL, "NoData",
                  listed != NULL && listed->content == SWARM__V1__MOUNT_CONTENT__MOUNT_EMPTY, "Use",
                  use, "Warnings", other_data_warnings(v, ref, found));

    if (listed != NULL && listed->identity != NULL && listed->identity->imported_ns != 0)
        api_set_time(j, "ImportedAt", listed->identity->imported_ns);
    return j;
}

/* It also works without a leader, so that a manager's own volumes can be saved after a loss of
 * quorum. */
static void on_locate(struct http_request *req, void *arg)
{
    struct api *a = arg;
    const char *ref = http_query(req, "name") != NULL ? http_query(req, "name") : "";
    bool create = http_query_bool(req, "create", false);
    bool use = http_query_bool(req, "use", false);
    struct resolved_volume found = { 0 };
    struct sw_err err;
    int r;

    if (!api_enter_reading(a, req))
        return;
    r = create ? volume_resolve(a->view, ref, &found, &err)
               : volume_resolve_current(a->view, ref, &found, &err);
    if (r == SW_E_NOT_FOUND && strchr(ref, '/') == NULL &&
        (create || view_count(a->view, VIEW_NODE) == 1))
        r = place_new(a->view, ref, &found, &err);
    if (r == 0 && create && !use)
        r = volume_check_import(a->view, &found, &err);
    use |= r == VOLUME_IMPORT_NEEDS_USE;
    if (r >= 0 && create && use)
        r = volume_check_import_use(a->view, &found, http_query(req, "from"), &err);
    if (r < 0)
        http_reply_err(req, &err);
    else
        http_reply_json(req, 200, located_json(a->view, ref, &found, use));
}

/* ---- requests that the node answers ---------------------------------------------------------- */

/* Return: NULL if the request has been answered. */
static const struct view_node *find_node(struct api *a, struct http_request *req)
{
    struct view_object *o;
    struct sw_err err;

    if (!api_await_state(a, req))
        return NULL;
    if (api_find_node(a->view, http_arg(req, "id"), false, &o, &err) < 0) {
        http_reply_err(req, &err);
        return NULL;
    }
    return view_as_node(o);
}

/* The archive is not interpreted here, and the node decides what it serves. */
static void on_transfer(struct http_request *req, void *arg)
{
    const struct view_node *n = find_node(arg, req);

    if (n != NULL)
        api_tunnel_to_node(arg, req, n);
}

/* An import that is not the home's would stop the volume's tasks. A follower passes the request to the leader. */
static void on_import(struct http_request *req, void *arg)
{
    struct api *a = arg;
    const struct resolved_volume target = { find_node(a, req), http_arg(req, "name"), NULL };
    struct sw_err err;
    int r = 0;

    if (target.node == NULL)
        return;
    if (a->o.is_leader(a->o.arg) && !http_query_bool(req, "use", false))
        r = volume_check_import(a->view, &target, &err);
    if (r == VOLUME_IMPORT_NEEDS_USE)
        r = sw_err_set(&err, SW_E_CONFLICT,
                       "volume %.100s has its home on another node: add use=1, and then send "
                       "POST /nodes/volumes/use",
                       target.name);
    if (r < 0)
        http_reply_err(req, &err);
    else
        api_tunnel_to_node(a, req, target.node);
}

/* ---- DELETE /nodes/{id}/volumes/{name} ------------------------------------------------------- */

static const char *removal_advice(const struct view *v, const struct view_node *n, const char *name)
{
    if (volume_node_is_down(n))
        return "it cannot be removed while its node is down";
    if (local_volume_is_in_use(v, n, name))
        return "it is in use, so stop its services first";
    return "use --force to remove its data";
}

static int check_not_current(const struct view *v, const struct view_node *n, const char *name,
                             struct sw_err *err)
{
    const Swarm__V1__Volume *record = volume_record(v, name);
    const Swarm__V1__VolumeCopy *copy = volume_copy_on(record, n->o->key);

    for (size_t i = 0; copy != NULL && i < copy->n_users; i++) {
        const struct view_service *s = volume_user_service(v, record, copy->users[i]);

        if (s != NULL)
            return sw_err_set(err, SW_E_CONFLICT, "%s/%s is the current copy for service %s: %s",
                              api_node_name(n), name, s->s->spec->annotations->name,
                              removal_advice(v, n, name));
    }
    return 0;
}

/* A follower's records may be stale, so it tunnels the request to this handler on the leader. */
static void on_remove(struct http_request *req, void *arg)
{
    struct api *a = arg;
    bool leads = a->o.is_leader(a->o.arg);
    const struct view_node *n = !leads || api_enter(a, req) ? find_node(a, req) : NULL;
    struct sw_err err;

    if (n == NULL)
        return;
    if (leads && !http_query_bool(req, "force", false) &&
        check_not_current(a->view, n, http_arg(req, "name"), &err) < 0)
        http_reply_err(req, &err);
    else
        api_tunnel_to_node(a, req, n);
}

const struct http_route api_volume_routes[] = {
    { "POST", "/nodes/volumes", on_list, HTTP_BODY_WHOLE, 0 },
    { "GET", "/nodes/volumes/locate", on_locate, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/volumes/use", api_on_volume_use, HTTP_BODY_WHOLE, 0 },
    { "GET", "/nodes/volumes/copies", api_on_volume_copies, HTTP_BODY_WHOLE, 0 },
    { "GET", "/nodes/{id}/volumes/{name}", on_transfer, HTTP_BODY_WHOLE, 0 },
    { "DELETE", "/nodes/{id}/volumes/{name}", on_remove, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/volumes/{name}/export", on_transfer, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/volumes/{name}/import", on_import, HTTP_BODY_STREAM, 0 },
    { "POST", "/nodes/{id}/volumes/{name}/check-project", on_transfer, HTTP_BODY_STREAM, 0 },
    { "POST", "/nodes/{id}/volumes/{name}/permit-replacing", on_transfer, HTTP_BODY_WHOLE, 0 },
    {},
};
