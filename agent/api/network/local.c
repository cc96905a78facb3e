/* SPDX-License-Identifier: Apache-2.0
 * local.c - converts local networks from and to JSON, and creates and removes them. */
#include <stdio.h>
#include <string.h>

#include "agent/api/network/local.h"
#include "agent/base/event/event.h"
#include "agent/net/local.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/http/object_name.h"
#include "common/json/table.h"
#include "proto/pb.h"

/* ---- JSON fields ---- */

typedef Swarm__V1__LocalSubnet S;
static const struct codec_field subnet_fields[] = {
    F(S, subnet, "Subnet", CODEC_STRING),
    F(S, range, "IPRange", CODEC_STRING),
    F(S, gateway, "Gateway", CODEC_STRING),
    F_LIST(S, reserved, "AuxiliaryAddresses", CODEC_LABELS),
};
static const struct codec codec_subnet =
    CODEC("IPAMConfig", swarm__v1__local_subnet__descriptor, subnet_fields);

static const char *const ipam_drivers[] = { "default", NULL };

typedef Swarm__V1__LocalNetwork L;
static const struct codec_field ipam_fields[] = {
    F_ONE_OF(L, ipam_driver, "Driver", ipam_drivers, "IPAM.Driver not supported by swarmd"),
    F_LIST_ALWAYS(L, ipam_options, "Options", CODEC_LABELS, NULL),
    F_MSGS(L, subnets, "Config", codec_subnet),
};
static const struct codec codec_ipam =
    CODEC("IPAM", swarm__v1__local_network__descriptor, ipam_fields);

static const struct codec_field config_from_fields[] = {
    F_ALWAYS(L, config_from, "Network", CODEC_STRING),
};
static const struct codec codec_config_from =
    CODEC("ConfigReference", swarm__v1__local_network__descriptor, config_from_fields);

static const struct codec_field local_fields[] = {
    F_ALWAYS(L, driver, "Driver", CODEC_STRING),
    F_ALWAYS(L, ipv6, "EnableIPv6", CODEC_BOOL),
    F_PART("IPAM", codec_ipam),
    F_ALWAYS(L, attachable, "Attachable", CODEC_BOOL),
    F_LIST_ALWAYS(L, options, "Options", CODEC_LABELS, NULL),
    F_LIST_ALWAYS(L, labels, "Labels", CODEC_LABELS, NULL),
    F_PART("ConfigFrom", codec_config_from),
    F_ALWAYS(L, config_only, "ConfigOnly", CODEC_BOOL),
};
static const struct codec codec_local =
    CODEC("NetworkCreateRequest", swarm__v1__local_network__descriptor, local_fields);

typedef Swarm__V1__NetworkTable T;
static const struct codec_field table_fields[] = {
    F_ALWAYS(T, name, "Name", CODEC_STRING),
    F_ALWAYS(T, internal, "Internal", CODEC_BOOL),
};
static const struct codec codec_table =
    CODEC("NetworkCreateRequest", swarm__v1__network_table__descriptor, table_fields);

/* ---- list and inspect ---- */

void network_add_member(void *containers, const struct net_local_member *m)
{
    const struct net_iface *i = m->iface;
    struct sw_prefix p = sw_prefix4(i->addr, i->prefix_len);

    (void)json_object_set_new(containers, m->container_id,
                              json_pack("{s:s,s:s,s:s,s:s,s:s}", "Name", m->container_name,
                                        "EndpointID", m->container_id, "MacAddress",
                                        sw_mac_text(i->mac).s, "IPv4Address",
                                        i->addr != 0 ? sw_prefix_text(p).s : "", "IPv6Address",
                                        i->ip6.ip.len != 0 ? sw_prefix_text(i->ip6).s : ""));
}

json_t *network_local_json(const struct net *net, const Swarm__V1__NetworkTable *t, bool members)
{
    char created[SW_RFC3339_MAX];
    json_t *o = json_object();
    json_t *on = json_object();

    sw_rfc3339(t->local->created_ns, created);
    if (members)
        (void)net_local_members(net, t->key, network_add_member, on);
    (void)codec_write_into(&codec_table, t, o);
    (void)json_object_set_new(o, "Id", json_string(t->id));
    (void)json_object_set_new(o, "Created", json_string(created));
    (void)json_object_set_new(o, "Scope", json_string(t->local->swarm_scope ? "swarm" : "local"));
    (void)json_object_set_new(o, "EnableIPv4", json_boolean(!t->local->ipv4_disabled));
    (void)codec_write_into(&codec_local, t->local, o);
    if (t->local->no_ipam_options && t->local->n_ipam_options == 0)
        (void)json_object_set_new(json_object_get(o, "IPAM"), "Options", json_null());
    (void)json_object_set_new(o, "Ingress", json_false());
    (void)json_object_set_new(o, "Containers", on);
    return o;
}

void network_local_bridge(const struct net *net, json_t *o, bool members)
{
    struct net_stats s;
    struct sw_prefix p;

    if (net == NULL)
        return;
    net_stats(net, &s);
    if (!sw_prefix_parse(s.bridge_subnet, &p))
        return;
    (void)json_object_set_new(json_object_get(o, "IPAM"), "Config",
                              json_pack("[{s:s,s:s}]", "Subnet", s.bridge_subnet, "Gateway",
                                        sw_ip4_text(sw_ip4_number(p.ip) + 1).s));
    (void)json_object_set_new(o, "Options",
                              json_pack("{s:s,s:s}", "com.docker.network.bridge.default_bridge",
                                        "true", NET_LOCAL_LINK, NET_BRIDGE_NAME));
    if (members)
        (void)net_local_members(net, 0, network_add_member, json_object_get(o, "Containers"));
}

struct listing {
    const struct net *net;
    bool swarm_scope;
    json_t *out;
};

static void list_one(void *arg, const Swarm__V1__NetworkTable *t)
{
    const struct listing *l = arg;

    if (t->local != NULL && t->local->swarm_scope == l->swarm_scope)
        (void)json_array_append_new(l->out, network_local_json(l->net, t, false));
}

json_t *network_local_list(const struct net *net, bool swarm_scope)
{
    struct listing l = { net, swarm_scope, json_array() };

    if (net != NULL)
        net_tables(net, list_one, &l);
    return l.out;
}

#define UNAMBIGUOUS_PREFIX_LEN 8

const Swarm__V1__NetworkTable *network_local_named(const struct agent_api *a, const char *name)
{
    const Swarm__V1__NetworkTable *t = a->net != NULL ? net_local_find(a->net, name) : NULL;

    if (t == NULL || strcmp(t->name, name) == 0 || strlen(name) >= UNAMBIGUOUS_PREFIX_LEN ||
        !api_has_manager(a))
        return t;
    return NULL;
}

/* ---- create and remove ---- */

struct pending {
    struct http_request *req;
    struct event_log *events;
    char id[80], name[256], driver[16]; /* copied before a removal, for the event */
};

void network_local_emit(struct event_log *events, const char *action, const char *id,
                        const char *name, const char *driver)
{
    const struct event_attribute a[] = { { "name", name }, { "type", driver } };
    const struct event e = { .type = "network",
                             .action = action,
                             .id = id,
                             .attributes = a,
                             .n_attributes = SW_ARRAY_LEN(a) };

    event_emit(events, &e);
}

static void on_created(void *arg, const Swarm__V1__NetworkTable *t, const struct sw_err *err)
{
    struct pending *o = arg;

    if (err != NULL) {
        http_reply_err(o->req, err);
    } else {
        network_local_emit(o->events, "create", t->id, t->name, t->local->driver);
        http_reply_json(o->req, 201, json_pack("{s:s,s:s}", "Id", t->id, "Warning", ""));
    }
    sw_free(o);
}

static int decode(const json_t *body, Swarm__V1__NetworkTable **out, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) T *t = pb_new(&swarm__v1__network_table__descriptor);
    int r;

    t->local = pb_new(&swarm__v1__local_network__descriptor);
    r = codec_read(&codec_table, t, body, err);
    if (r == 0)
        r = codec_read(&codec_local, t->local, body, err);
    if (r == 0)
        r = docker_json_check(body, "EnableIPv4", JSON_TRUE, "NetworkCreateRequest.EnableIPv4",
                              err);
    if (r < 0)
        return r;
    if (docker_json_bool(body, "Ingress", false))
        return sw_err_set(err, SW_E_FORBIDDEN, "Ingress network can only be global scope network");
    t->local->no_ipam_options = docker_json_get(docker_json_get(body, "IPAM"), "Options") == NULL;
    t->local->ipv4_disabled = !docker_json_bool(body, "EnableIPv4", true);
    *out = sw_steal(t);
    return 0;
}

void network_local_create(struct http_request *req, const struct agent_api *a, const json_t *body)
{
    struct pending *o = sw_calloc(1, sizeof(*o));
    Swarm__V1__NetworkTable *t = NULL;
    struct sw_err err;
    int r = decode(body, &t, &err);

    *o = (struct pending){ .req = req, .events = a->events };
    if (r == 0) {
        http_set_object_name(req, docker_json_str(body, "Name"));
        r = net_local_create(a->net, t, on_created, o, &err);
    }
    if (r < 0) {
        sw_free(o);
        http_reply_err(req, &err);
    }
}

static void on_removed(void *arg, const Swarm__V1__NetworkTable *t, const struct sw_err *err)
{
    struct pending *o = arg;

    (void)t;
    if (err != NULL) {
        http_reply_err(o->req, err);
    } else {
        network_local_emit(o->events, "destroy", o->id, o->name, o->driver);
        http_reply_empty(o->req, 204);
    }
    sw_free(o);
}

void network_local_remove(struct http_request *req, const struct agent_api *a,
                          const Swarm__V1__NetworkTable *t)
{
    struct pending *o = sw_calloc(1, sizeof(*o));
    struct sw_err err;

    o->req = req;
    o->events = a->events;
    (void)snprintf(o->id, sizeof(o->id), "%s", t->id);
    (void)snprintf(o->name, sizeof(o->name), "%s", t->name);
    (void)snprintf(o->driver, sizeof(o->driver), "%s", t->local->driver);
    http_set_object_name(req, t->name);
    if (net_local_remove(a->net, t, on_removed, o, &err) < 0) {
        sw_free(o);
        http_reply_err(req, &err);
    }
}
