/* SPDX-License-Identifier: Apache-2.0
 * swarm_routes.c - the swarm itself, and what this manager adds to the node's /info. */
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/ip.h"
#include "common/log/log.h"
#include "manager/api/api_priv.h"
#include "manager/leader/rotation.h"
#include "manager/trust/ca/ca.h"
#include "manager/view/each.h"
#include "manager/view/node/release.h"
#include "proto/pb.h"

#define DEFAULT_POOL     0x0a000000u /* 10.0.0.0/8 */
#define DEFAULT_POOL_LEN 8

/* null if "swarm init" sent an empty list, as with Docker. */
static json_t *pool_json(const Swarm__V1__Cluster *c)
{
    uint32_t a = c->default_pool;
    json_t *list;

    if (a == 0 || (a == DEFAULT_POOL && c->default_pool_len == DEFAULT_POOL_LEN &&
                   c->n_more_pools == 0 && !c->default_pool_requested))
        return json_null();
    list = json_pack("[s]", sw_prefix_text(sw_prefix4(a, c->default_pool_len)).s);
    for (size_t i = 0; i < c->n_more_pools; i++) {
        struct sw_prefix pool = sw_prefix4(c->more_pools[i]->addr, c->more_pools[i]->len);

        (void)json_array_append_new(list, json_string(sw_prefix_text(pool).s));
    }
    return list;
}

struct sw_err api_no_leader(const struct api *a)
{
    struct sw_err too_old, err;

    if (a->o.self != NULL && release_check_managers(a->view, a->o.self(a->o.arg), &too_old) < 0)
        (void)sw_err_set(&err, SW_E_NO_LEADER, "%s As far as this manager knows, %s.",
                         API_NO_LEADER_TEXT, too_old.msg);
    else
        (void)sw_err_set(&err, SW_E_NO_LEADER, "%s", API_NO_LEADER_TEXT);
    return err;
}

static json_t *swarm_json(const struct api *a, bool tokens)
{
    const Swarm__V1__Cluster *c = view_cluster(a->view);
    json_t *o = api_head(view_object(a->view, c->meta->key));
    char worker[SW_TOKEN_CHARS + 1] = "";
    char manager[SW_TOKEN_CHARS + 1] = "";
    struct sw_err err;

    /* "Release" is an extension. */
    (void)json_object_update_new(
        o, json_pack(
               "{s:o*,s:o,s:b,s:o,s:I,s:I,s:I}", "Spec", codec_write(&codec_cluster_spec, c->spec),
               "TLSInfo", api_tls_json(a->view, NULL), "RootRotationInProgress", rotation_is_on(c),
               "DefaultAddrPool", pool_json(c), "SubnetSize", (json_int_t)c->subnet_len,
               "DataPathPort", (json_int_t)c->data_path_port, "Release", (json_int_t)c->release));
    if (tokens && ca_token(a->view, SW_ROLE_WORKER, worker, &err) == 0 &&
        ca_token(a->view, SW_ROLE_MANAGER, manager, &err) == 0)
        (void)json_object_set_new(o, "JoinTokens",
                                  json_pack("{s:s,s:s}", "Worker", worker, "Manager", manager));
    return o;
}

static void inspect(struct http_request *req, void *arg)
{
    struct api *a = arg;

    if (!api_enter(a, req))
        return;
    if (view_cluster(a->view) == NULL) /* it leads, and its first write is still under way */
        http_reply_error(req, 503, "the cluster is not ready yet");
    else
        http_reply_json(req, 200, swarm_json(a, true));
}

/* The responses of init and update have no field for warnings. */
static int read_cluster_spec(Swarm__V1__ClusterSpec *spec, const json_t *o, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs warnings = { 0 };
    int r = codec_read_request(&codec_cluster_spec, spec, o, NULL, &warnings, err);

    for (size_t i = 0; r == 0 && i < warnings.n; i++)
        log_warn("swarm specification: %s", warnings.v[i]);
    return r;
}

int api_read_swarm(Swarm__V1__ClusterSpec *spec, const char *json, struct sw_err *err)
{
    json_auto_t *o = json_loads(json, 0, NULL);

    return o != NULL ? read_cluster_spec(spec, o, err)
                     : sw_err_set(err, SW_E_INVALID, "invalid swarm specification");
}

/* Members that are absent from the request keep their values. */
static int read_update(const struct api *a, struct http_request *req,
                       struct control_cluster_update *u, struct sw_err *err)
{
    const Swarm__V1__Cluster *cluster = view_cluster(a->view);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ClusterSpec *next = NULL;
    json_auto_t *body = NULL;

    if (api_version_of(req, "swarm", &u->version, err) < 0 ||
        http_body_json(req, false, &body, err) < 0)
        return err->code;
    u->rotate_worker_token = http_query_bool(req, "rotateWorkerToken", false);
    u->rotate_manager_token = http_query_bool(req, "rotateManagerToken", false);
    u->rotate_unlock_key = http_query_bool(req, "rotateManagerUnlockKey", false);
    u->rotate_data_keys = http_query_bool(req, "rotateDataKeys", false);
    next = cluster != NULL ? pb_clone(cluster->spec) : pb_new(&swarm__v1__cluster_spec__descriptor);
    if (read_cluster_spec(next, body, err) < 0)
        return err->code;
    u->spec = sw_steal(next);
    return 0;
}

static void update(struct http_request *req, void *arg)
{
    struct control_cluster_update u = { 0 };
    struct api *a = arg;
    struct api_write *w;
    struct sw_err err;

    if (!api_enter(a, req))
        return;
    if (read_update(a, req, &u, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    w = api_write_new(a, req, api_ok_empty);
    if (control_cluster_update(a->control, &u, api_done, w, &err) < 0)
        api_refuse(w, &err);
}

static void unlock_key(struct http_request *req, void *arg)
{
    struct api *a = arg;
    bool in_force = http_is_head(req) || http_query_bool(req, "inForce", false);
    char key[SW_UNLOCK_KEY_CHARS + 1] = "";
    struct sw_err err;

    if (!api_enter(a, req))
        return;
    if (a->o.unlock_key(a->o.arg, in_force, key, &err) < 0)
        http_reply_err(req, &err);
    else
        http_reply_json(req, 200, json_pack("{s:s}", "UnlockKey", key));
    sw_wipe(key, sizeof(key));
}

/* The part of /info that only a manager knows. Answered here, from the local state: it must work
 * without a leader. */
static json_t *info_json(const struct api *a)
{
    const Swarm__V1__Cluster *c = view_cluster(a->view);
    json_int_t nodes = (json_int_t)view_count(a->view, VIEW_NODE);
    json_t *remote = json_array();
    json_int_t managers = 0;
    json_t *o;

    view_each_manager(n, a->view)
    {
        if (n->n->manager == NULL)
            continue;
        managers++;
        (void)json_array_append_new(
            remote, json_pack("{s:s,s:s}", "NodeID", n->o->id, "Addr", n->n->manager->addr));
    }
    o = json_pack("{s:s,s:b,s:I,s:I,s:o}", "LocalNodeState", "active", "ControlAvailable", 1,
                  "Nodes", nodes, "Managers", managers, "RemoteManagers", remote);
    if (c != NULL)
        (void)json_object_set_new(o, "Cluster", swarm_json(a, false));
    if (!a->o.has_leader(a->o.arg))
        (void)json_object_set_new(o, "Error", json_string(api_no_leader(a).msg));
    if (api_lock_state(a) == API_KEY_UNSEEN)
        (void)json_object_set_new(
            o, "Warnings",
            json_pack("[s]", "WARNING: the new unlock key is not in force until it has been "
                             "displayed. Run \"swarm unlock-key\" and store the key."));
    return o;
}

/* This must not wait, and a count from a view that is not loaded would be wrong. swarmd replaces 0
 * managers with those that it knows. */
static json_t *loading_info_json(const struct api *a)
{
    return json_pack("{s:s,s:b,s:i,s:s}", "LocalNodeState", "active", "ControlAvailable", 1,
                     "Managers", 0, "Error",
                     a->o.has_leader(a->o.arg) ? API_NOT_LOADED_TEXT : API_NO_LEADER_TEXT);
}

static void info(struct http_request *req, void *arg)
{
    const struct api *a = arg;
    json_t *o = api_lock_state(a) == API_LOCKED ? json_pack("{s:s}", "LocalNodeState", "locked")
                : api_is_loaded(a)              ? info_json(a)
                                                : loading_info_json(a);

    http_reply_json(req, 200, json_pack("{s:o}", "Swarm", o));
}

const struct http_route api_swarm_routes[] = {
    { "GET", "/swarm", inspect, HTTP_BODY_WHOLE, 0 },
    { "POST", "/swarm/update", update, HTTP_BODY_WHOLE, 0 },
    { "GET", "/swarm/unlockkey", unlock_key, HTTP_BODY_WHOLE, 0 },
    { "GET", "/info", info, HTTP_BODY_WHOLE, 0 },
    { "GET", "/status", api_on_status, HTTP_BODY_WHOLE, 0 },
    { "GET", "/events", api_on_events, HTTP_BODY_WHOLE, 0 },
    {},
};
