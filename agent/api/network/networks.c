/* SPDX-License-Identifier: Apache-2.0
 * networks.c - /networks: merges the three predefined networks, the local networks and the swarm's
 * networks. */
#include <string.h>

#include "agent/api/api_priv.h"
#include "agent/api/create/label_mistakes.h"
#include "agent/api/network/local.h"
#include "agent/net/local.h"
#include "common/base/alloc.h"
#include "common/rules/predefined.h"

#define FETCH_MAX ((size_t)16 << 20)

/* Make @network fit the API version of @req. That includes the managers' networks, because a request
 * reaches the leader without its version. Return: @network. */
static json_t *for_version(const struct http_request *req, json_t *network)
{
    if (http_api_version(req) < 148)
        (void)json_object_del(network, "EnableIPv4");
    else if (json_object_get(network, "EnableIPv4") == NULL)
        (void)json_object_set_new(network, "EnableIPv4", json_true());
    return network;
}

static json_t *list_for_version(const struct http_request *req, json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        (void)for_version(req, json_array_get(list, i));
    return list;
}

static json_t *local_json(const struct agent_api *a, const struct sw_predefined *l, bool members)
{
    json_t *o =
        json_pack("{s:s, s:s, s:s, s:s, s:s, s:b, s:{s:s, s:n, s:[]}, s:b, s:b, s:b, s:{s:s}, "
                  "s:b, s:{}, s:{}, s:{}}",
                  "Name", l->name, "Id", l->id, "Created", "0001-01-01T00:00:00Z", "Scope", "local",
                  "Driver", l->driver, "EnableIPv6", 0, "IPAM", "Driver", "default", "Options",
                  "Config", "Internal", 0, "Attachable", 0, "Ingress", 0, "ConfigFrom", "Network",
                  "", "ConfigOnly", 0, "Containers", "Options", "Labels");

    if (strcmp(l->name, "bridge") == 0)
        network_local_bridge(a->net, o, members);
    return o;
}

/* ---- list ------------------------------------------------------------------------------------ */

struct list_wait {
    struct http_request *req;
    json_t *list;
    json_t *known; /* the swarm networks in use here, in case no manager responds */
};

static void list_wait_free(void *arg)
{
    struct list_wait *w = arg;

    json_decref(w->list);
    json_decref(w->known);
    sw_free(w);
}

static void on_managers_list(int status, const char *body, size_t len, const struct sw_err *err,
                             void *arg)
{
    struct list_wait *w = arg;
    json_auto_t *theirs = err == NULL && status == 200 ? json_loadb(body, len, 0, NULL) : NULL;

    if (err == NULL && status >= 400 && status < 500) {
        http_reply(w->req, status, "application/json", body, len);
    } else {
        if (theirs == NULL)
            http_set_header(
                w->req, "Warning",
                "199 swarm \"no manager responds: only networks in use on this node are listed\"");
        json_array_extend(w->list, theirs != NULL ? list_for_version(w->req, theirs) : w->known);
        http_reply_json(w->req, 200, json_incref(w->list));
    }
}

/* Inserts the local networks behind the opening bracket. A long list is not empty. */
static bool begin_long_list(const char *body, size_t len, struct sw_buf *out, void *arg)
{
    const struct list_wait *w = arg;

    sw_buf_putc(out, '[');
    for (size_t i = 0; i < json_array_size(w->list); i++) {
        http_json_append(out, json_incref(json_array_get(w->list, i)));
        sw_buf_putc(out, ',');
    }
    sw_buf_add(out, body + 1, len - 1);
    return true;
}

static const struct http_relay_ops list_ops = { begin_long_list, on_managers_list, list_wait_free };

/* Applies all filters but "label". Only a network that was created on this node can be @unused. */
static bool matches(const struct docker_filters *f, const json_t *n, const char *type, bool unused)
{
    struct sw_err ignored; /* on_list() has checked the value */
    bool dangling = unused;

    (void)docker_filters_bool(f, "dangling", unused, &dangling, &ignored);
    return dangling == unused && docker_filters_part(f, "id", sw_json_text(n, "Id")) &&
           docker_filters_part(f, "name", sw_json_text(n, "Name")) &&
           docker_filters_match(f, "driver", sw_json_text(n, "Driver")) &&
           docker_filters_match(f, "scope", sw_json_text(n, "Scope")) &&
           docker_filters_match(f, "type", type);
}

static void add_custom(json_t *list, const struct agent_api *a, const struct docker_filters *f,
                       bool swarm_scope)
{
    json_auto_t *made = network_local_list(a->net, swarm_scope);
    json_t *n;
    size_t i;

    json_array_foreach(made, i, n)
    {
        const Swarm__V1__NetworkTable *t = net_local_find(a->net, sw_json_text(n, "Id"));
        const bool unused =
            api_has_filter(f, "dangling") && net_local_members(a->net, t->key, NULL, NULL) == 0;

        if (matches(f, n, "custom", unused) &&
            docker_filters_labels(f, "label", NULL, json_object_get(n, "Labels")))
            json_array_append(list, n);
    }
}

static json_t *local_list(const struct agent_api *a, const struct docker_filters *f)
{
    json_t *list = json_array();

    for (size_t i = 0; i < SW_PREDEFINED_MAX; i++) {
        json_auto_t *n = local_json(a, &sw_predefined[i], false);

        if (matches(f, n, "builtin", false) && !api_has_filter(f, "label"))
            json_array_append(list, n);
    }
    add_custom(list, a, f, false);
    return list;
}

/* Lists the swarm networks in use on this node. */
static json_t *known_list(const struct agent_api *a, const struct docker_filters *f)
{
    json_auto_t *overlays = api_overlay_list(a);
    json_t *list = json_array();

    for (size_t i = 0; i < json_array_size(overlays); i++)
        if (matches(f, json_array_get(overlays, i), "custom", false))
            json_array_append(list, json_array_get(overlays, i));
    add_custom(list, a, f, true);
    return list;
}

static void on_list(struct http_request *req, void *arg)
{
    static const char *const allowed[] = { "driver", "id",   "label",    "name",
                                           "scope",  "type", "dangling", NULL };
    const struct agent_api *a = arg;
    SW_CLEANUP(docker_filters_free_ptr) struct docker_filters *f = NULL;
    struct sw_err err = { 0 };
    struct list_wait *w;
    struct http_daemon manager;
    bool ignored;

    if (docker_filters_of(&f, req, allowed, &err) < 0 ||
        docker_filters_bool(f, "dangling", false, &ignored, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    w = sw_malloc(sizeof(*w));
    *w = (struct list_wait){ req, list_for_version(req, local_list(a, f)),
                             list_for_version(req, known_list(a, f)) };
    if (api_manager(a, &manager, &err) &&
        http_relay(req, a->loop, &manager, &list_ops, w, &err) == 0)
        return;
    json_array_extend(w->list, w->known);
    http_reply_json(req, 200, json_incref(w->list));
    list_wait_free(w);
}

/* ---- one ------------------------------------------------------------------------------------- */

static json_t *workers_network(const struct agent_api *a, const char *name)
{
    json_auto_t *all = api_overlay_list(a);
    json_t *by_id = NULL;
    json_t *by_name = NULL;
    json_t *by_prefix = NULL;
    size_t n_prefixes = 0;
    json_t *n;
    size_t i;

    json_array_foreach(all, i, n)
    {
        const char *id = sw_json_text(n, "Id");

        if (strcmp(sw_json_text(n, "Name"), name) == 0)
            by_name = n;
        if (strncmp(id, name, strlen(name)) != 0)
            continue;
        if (strcmp(id, name) == 0)
            by_id = n;
        by_prefix = n_prefixes++ == 0 ? n : NULL;
    }
    return json_incref(by_id != NULL ? by_id : by_name != NULL ? by_name : by_prefix);
}

struct one_wait {
    const struct agent_api *a;
    struct http_request *req;
};

/* The managers know the network, this node who of its own is on it. */
static void on_managers_network(int status, const char *body, size_t len, const struct sw_err *err,
                                void *arg)
{
    struct one_wait *w = arg;
    json_t *n = err == NULL && status == 200 ? json_loadb(body, len, 0, NULL) : NULL;

    if (n == NULL && (err != NULL || status >= 500)) {
        http_set_header(w->req, "Warning", DOCKER_STALE_WARNING);
        n = workers_network(w->a, http_arg(w->req, "id"));
    }
    if (n == NULL && err != NULL) {
        http_reply_error(w->req, 503, "the network is not known: %s", err->msg);
    } else if (json_is_object(n)) {
        api_overlay_add_members(w->a, n);
        http_reply_json(w->req, 200, json_incref(for_version(w->req, n)));
    } else {
        http_reply(w->req, status, "application/json", body, len);
    }
    json_decref(n);
}

/* "Services" is the last member, and the only one that grows with the cluster. */
static bool begin_long_network(const char *body, size_t len, struct sw_buf *out, void *arg)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf head = SW_BUF_INIT;
    const char *services = strstr(body, ",\"Services\":{");
    const struct one_wait *w = arg;
    json_t *n;

    if (services == NULL)
        return false;
    sw_buf_add(&head, body, (size_t)(services - body));
    sw_buf_putc(&head, '}');
    n = json_loads(sw_buf_str(&head), 0, NULL);
    api_overlay_add_members(w->a, n);
    http_json_append(out, for_version(w->req, n));
    if (!sw_buf_failed(out))
        out->len--; /* the closing brace */
    sw_buf_add(out, services, len - (size_t)(services - body));
    return true;
}

static const struct http_relay_ops network_ops = { begin_long_network, on_managers_network,
                                                   sw_free };

static void managers_network(struct http_request *req, const struct agent_api *a,
                             const struct http_daemon *manager)
{
    struct one_wait *w = sw_malloc(sizeof(*w));
    struct sw_err err;

    *w = (struct one_wait){ a, req };
    if (http_relay(req, a->loop, manager, &network_ops, w, &err) == 0)
        return;
    sw_free(w);
    http_reply_err(req, &err);
}

/* This node's instance of a network with the scope "swarm" has that scope too. If the request names
 * it, a manager answers from the store instead. */
static const Swarm__V1__NetworkTable *find_in_scope(const struct agent_api *a, const char *name,
                                                    const char *scope)
{
    const Swarm__V1__NetworkTable *t = network_local_named(a, name);

    if (t == NULL || scope == NULL || *scope == '\0')
        return t;
    if (t->local->swarm_scope)
        return strcmp(scope, "swarm") == 0 && !api_has_manager(a) ? t : NULL;
    return strcmp(scope, "local") == 0 ? t : NULL;
}

static void reply_workers_network(struct http_request *req, const struct agent_api *a,
                                  const char *name)
{
    json_t *n = workers_network(a, name);

    if (n == NULL) {
        http_reply_error(req, 404, "network %s not found", name);
        return;
    }
    api_overlay_add_members(a, n);
    http_reply_json(req, 200, for_version(req, n));
}

static void on_inspect(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    const char *name = http_arg(req, "id");
    const char *scope = http_query(req, "scope");
    bool here = scope == NULL || *scope == '\0' || strcmp(scope, "local") == 0;
    const struct sw_predefined *l = here ? sw_predefined_find(name) : NULL;
    const Swarm__V1__NetworkTable *made = find_in_scope(a, name, scope);
    struct http_daemon manager;
    struct sw_err ignored;

    if (l != NULL)
        http_reply_json(req, 200, for_version(req, local_json(a, l, true)));
    else if (made != NULL)
        http_reply_json(req, 200, for_version(req, network_local_json(a->net, made, true)));
    else if (scope != NULL && strcmp(scope, "local") == 0)
        http_reply_error(req, 404, "network %s not found", name);
    else if (api_manager(a, &manager, &ignored))
        managers_network(req, a, &manager);
    else
        reply_workers_network(req, a, name);
}

static void on_delete(struct http_request *req, void *arg)
{
    const char *name = http_arg(req, "id");
    const struct sw_predefined *l = sw_predefined_find(name);
    const Swarm__V1__NetworkTable *made = network_local_named(arg, name);

    if (l != NULL)
        http_reply_error(req, 403, "%s is a pre-defined network and cannot be removed", l->name);
    else if (made != NULL && !(made->local->swarm_scope && api_has_manager(arg)))
        network_local_remove(req, arg, made);
    else if (api_has_manager(arg))
        api_proxy(req, arg);
    else
        http_reply_error(req, 404, "network %s not found", name);
}

struct create_wait {
    struct http_request *req;
    const struct agent_api *a;
    json_t *body;
};

/* If the manager does not respond, the name is assumed to be free. */
static void on_same_name(int status, const char *body, size_t len, const struct sw_err *err,
                         void *arg)
{
    struct create_wait *w = arg;
    json_t *found = err == NULL && status == 200 ? json_loadb(body, len, 0, NULL) : NULL;
    /* the manager may have matched an ID prefix */
    const char *has = docker_json_str(found, "Name");
    const char *name = docker_json_str(w->body, "Name");

    if (has != NULL && name != NULL && strcmp(has, name) == 0)
        http_reply_error(w->req, 409, "network with name %s already exists", name);
    else
        network_local_create(w->req, w->a, w->body);
    json_decref(found);
    json_decref(w->body);
    sw_free(w);
}

/* On a manager, a local network must not take the name of a swarm network. */
static void create_here(struct http_request *req, const struct agent_api *a, json_t *body,
                        const char *name)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-";
    SW_CLEANUP(sw_free_ptr) char *target = sw_asprintf("/networks/%s?scope=swarm", name);
    struct create_wait *w = sw_malloc(sizeof(*w));
    struct http_daemon manager;
    struct sw_err err;

    if (name[strspn(name, plain)] == '\0' && api_manager(a, &manager, &err)) {
        *w = (struct create_wait){ req, a, json_incref(body) };
        if (http_fetch(a->loop, &manager, target, FETCH_MAX, on_same_name, w, &err) == 0)
            return;
        json_decref(body);
    }
    sw_free(w);
    network_local_create(req, a, body);
}

static void on_create(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    struct sw_err err = { 0 };
    json_auto_t *body = NULL;
    const char *name;
    bool config_only;
    bool swarm_scope, swarm;

    if (http_body_json(req, false, &body, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    if (create_refuse_labels(req, body, SW_ON_NETWORK, NULL))
        return;
    name = docker_json_str(body, "Name");
    config_only = docker_json_bool(body, "ConfigOnly", false);
    swarm_scope = strcmp(docker_json_text(body, "Scope"), "swarm") == 0;
    swarm = swarm_scope || strcmp(docker_json_text(body, "Driver"), "overlay") == 0;
    if (name != NULL && sw_predefined_find(name) != NULL)
        http_reply_error(req, 403, "operation is not permitted on predefined %s network", name);
    else if (config_only && (swarm_scope || docker_json_bool(body, "Ingress", false)))
        http_reply_error(req, 403, "%s", NET_LOCAL_CONFIG_FIELDS);
    else if (swarm && !config_only && !docker_json_bool(body, "EnableIPv4", true))
        http_reply_error(req, 400, "IPv4 cannot be disabled in a Swarm scoped network");
    else if (swarm && !config_only)
        api_proxy(req, arg);
    else if (a->net != NULL)
        create_here(req, a, body, name != NULL ? name : "");
    else
        http_reply_error(req, 501, "local networks cannot be created on this node");
}

static const struct http_route routes[] = {
    { "GET", "/networks", on_list, HTTP_BODY_WHOLE, 0 },
    { "POST", "/networks/create", on_create, HTTP_BODY_WHOLE, 0 },
    { "GET", "/networks/{id}", on_inspect, HTTP_BODY_WHOLE, 0 },
    { "POST", "/networks/{id}/enlarge", api_proxy, HTTP_BODY_STREAM, 0 },
    { "DELETE", "/networks/{id}", on_delete, HTTP_BODY_WHOLE, 0 },
};
const struct api_table api_networks = { routes, SW_ARRAY_LEN(routes) };
