/* SPDX-License-Identifier: Apache-2.0
 * inspect_networks.c - "NetworkSettings" of docker inspect. */
#include <stdio.h>
#include <string.h>

#include "agent/api/container/inspect.h"
#include "agent/container/spec/spec.h"
#include "agent/net/local.h"
#include "common/base/ip.h"
#include "common/json/codec.h"
#include "common/rules/predefined.h"
#include "common/rules/service/placement.h"
#include "proto/label_list.h"

#define SHORT_ID 12

typedef Swarm__V1__NetworkAttachment A;

static bool has(const json_t *list, const char *text)
{
    const json_t *v;
    size_t i;

    json_array_foreach(list, i, v) if (strcmp(json_string_value(v), text) == 0) return true;
    return false;
}

static void add_name(json_t *list, const char *name)
{
    if (name[0] != '\0' && !has(list, name))
        (void)json_array_append_new(list, json_string(name));
}

static json_t *names_json(const struct container_view *t, const A *at)
{
    char id[SHORT_ID + 1];
    json_t *list;

    if (at == NULL || at->kind != SWARM__V1__NETWORK_ATTACHMENT__KIND__OVERLAY)
        return json_null();
    list = json_array();
    (void)snprintf(id, sizeof(id), "%s", t->container_id);
    add_name(list, t->name);
    for (size_t i = 0; i < at->n_aliases; i++)
        add_name(list, at->aliases[i]);
    add_name(list, id);
    add_name(list, t->spec->container->hostname);
    return list;
}

static json_t *ipam_json(const A *at)
{
    json_t *o = json_object();

    if (at->addr != 0)
        (void)json_object_set_new(o, "IPv4Address", json_string(sw_ip4_text(at->addr).s));
    if (at->addr6[0] != '\0')
        (void)json_object_set_new(o, "IPv6Address", json_string(at->addr6));
    if (at->n_link_local_ips > 0)
        (void)json_object_set_new(o, "LinkLocalIPs",
                                  codec_strings(at->n_link_local_ips, at->link_local_ips));
    return inspect_or_null(o);
}

static json_t *driver_opts_json(const A *at)
{
    return at != NULL && at->n_driver_opts > 0
               ? codec_labels(at->n_driver_opts, (void *const *)at->driver_opts)
               : json_null();
}

/* @i: NULL if the container is not running. @at: NULL if the request had no endpoint settings. */
static json_t *endpoint_json(const struct container_view *t, const char *network_id, const A *at,
                             const struct net_iface *i)
{
    uint32_t gateway = i == NULL ? 0 : i->gateway != 0 ? i->gateway : i->dead_end;
    char mac[18] = "";

    if (at != NULL)
        (void)snprintf(mac, sizeof(mac), "%.17s", at->mac);
    return json_pack(
        "{s:o,s:o,s:o,s:s,s:o,s:I,s:s,s:s,s:s,s:s,s:i,s:s,s:s,s:i,s:o}", "IPAMConfig",
        at != NULL ? ipam_json(at) : json_null(), "Links",
        at != NULL && at->kind == SWARM__V1__NETWORK_ATTACHMENT__KIND__OVERLAY
            ? inspect_or_null(codec_strings(at->n_links, at->links))
            : json_null(),
        "Aliases",
        at != NULL ? inspect_or_null(codec_strings(at->n_aliases, at->aliases)) : json_null(),
        "MacAddress", i != NULL ? sw_mac_text(i->mac).s : mac, "DriverOpts", driver_opts_json(at),
        "GwPriority", (json_int_t)(at != NULL ? at->gw_priority : 0), "NetworkID",
        i != NULL || t->started_ns != 0 ? network_id : "", "EndpointID",
        i != NULL ? t->container_id : "", "Gateway", gateway != 0 ? sw_ip4_text(gateway).s : "",
        "IPAddress", i != NULL && i->addr != 0 ? sw_ip4_text(i->addr).s : "", "IPPrefixLen",
        i != NULL ? (int)i->prefix_len : 0, "IPv6Gateway",
        i != NULL ? sw_ip_text(i->gateway6).s : "", "GlobalIPv6Address",
        i != NULL ? sw_ip_text(i->ip6.ip).s : "", "GlobalIPv6PrefixLen",
        i != NULL ? (int)i->ip6.bits : 0, "DNSNames", names_json(t, at));
}

static const struct net_iface *iface_on(const struct net_result *r, uint64_t network)
{
    for (size_t i = 0; r != NULL && i < r->n_ifaces; i++)
        if (r->ifaces[i].network == network)
            return &r->ifaces[i];
    return NULL;
}

/* ---- standalone containers ---- */

static void put_bridge(json_t *o, const struct container_view *t, const A *at,
                       const struct net_result *r)
{
    const struct sw_predefined *own = sw_predefined_find("bridge");

    (void)json_object_set_new(o, own->name, endpoint_json(t, own->id, at, iface_on(r, 0)));
}

static void put_requested(json_t *o, const struct agent_api *n, const struct container_view *t,
                          const A *at, const struct net_result *r)
{
    const Swarm__V1__NetworkTable *table;

    if (at->kind == SWARM__V1__NETWORK_ATTACHMENT__KIND__BRIDGE) {
        put_bridge(o, t, at, r);
        return;
    }
    table = at->network != 0 ? net_table_of(n->net, at->network) : net_table_find(n->net, at->name);
    (void)json_object_set_new(o, table != NULL ? table->name : at->name,
                              endpoint_json(t, table != NULL ? table->id : "", at,
                                            table != NULL ? iface_on(r, table->key) : NULL));
}

/* ---- tasks ---- */

static const A *attachment_of(const struct container_view *t, const Swarm__V1__NetworkTable *table)
{
    for (size_t i = 0; i < t->spec->n_networks; i++) {
        const A *at = t->spec->networks[i];

        if (at->local != NULL ? strcmp(at->local->spec->annotations->name, table->name) == 0
                              : at->network == table->key)
            return at;
    }
    return NULL;
}

/* A proxy on the Docker socket takes any address of a container, but tasks cannot reach each other on the ingress
 * network. */
static bool hides_ingress(const struct container_view *t)
{
    const Swarm__V1__ContainerSpec *c = t->spec->container;

    return label_list_get(c->n_labels, c->labels, SW_LABEL_NODE_GROUP) != NULL;
}

/* Adds the endpoints by network name. The node's bridge is shown, as Docker's default bridge, only
 * if there is no other network. */
static void put_task_endpoints(json_t *o, const struct agent_api *n, const struct container_view *t,
                               const struct net_result *r)
{
    for (size_t i = 0; r != NULL && i < r->n_ifaces; i++) {
        const Swarm__V1__NetworkTable *table = net_table_of(n->net, r->ifaces[i].network);

        if (r->ifaces[i].ingress && hides_ingress(t))
            continue;
        if (table != NULL)
            (void)json_object_set_new(
                o, table->name,
                endpoint_json(t, table->id, attachment_of(t, table), &r->ifaces[i]));
        else if (r->ifaces[i].network == 0 && json_object_size(o) == 0)
            put_bridge(o, t, NULL, r);
    }
}

json_t *inspect_networks(const struct agent_api *n, const struct container_view *t)
{
    const struct net_result *r = net_result_of(n->net, t->container_id);
    const struct sw_predefined *own = sw_predefined_find(inspect_network_mode(t));
    json_t *o = json_object();

    if (own != NULL && strcmp(own->name, "bridge") != 0) {
        (void)json_object_set_new(o, own->name, endpoint_json(t, own->id, NULL, NULL));
        (void)json_object_set_new(json_object_get(o, own->name), "NetworkID", json_string(own->id));
    } else if (!t->standalone) {
        put_task_endpoints(o, n, t, r);
    } else {
        for (size_t i = 0; i < t->spec->n_networks; i++)
            put_requested(o, n, t, t->spec->networks[i], r);
        if (t->spec->n_networks == 0 && !t->spec->options->disconnected)
            put_bridge(o, t, NULL, r);
    }
    return o;
}

/* Before API 1.45, the short ID and the hostname of a container that has been started are aliases
 * too. DNSNames has them after the container's name. */
static void add_implied_aliases(json_t *endpoint, const char *hostname)
{
    const json_t *names = json_object_get(endpoint, "DNSNames");
    json_t *aliases = json_object_get(endpoint, "Aliases");

    if (json_array_size(names) == 0 ||
        json_string_length(json_object_get(endpoint, "NetworkID")) == 0)
        return;
    aliases = json_is_array(aliases) ? json_incref(aliases) : json_array();
    for (size_t i = 1; i < json_array_size(names); i++)
        add_name(aliases, json_string_value(json_array_get(names, i)));
    if (hostname != NULL && has(names, hostname))
        add_name(aliases, hostname);
    (void)json_object_set_new(endpoint, "Aliases", inspect_or_null(aliases));
}

void inspect_networks_for_version(const struct http_request *req, json_t *container)
{
    json_t *networks = json_object_get(json_object_get(container, "NetworkSettings"), "Networks");
    const char *hostname = docker_json_str(json_object_get(container, "Config"), "Hostname");
    const char *name;
    json_t *endpoint;

    json_object_foreach(networks, name, endpoint)
    {
        if (http_api_version(req) < 148)
            (void)json_object_del(endpoint, "GwPriority");
        if (http_api_keeps_field(req, 145))
            add_implied_aliases(endpoint, hostname);
    }
}

void inspect_bridge_settings(json_t *settings)
{
    static const char *const same[] = { "EndpointID",  "Gateway",     "GlobalIPv6Address",
                                        "IPAddress",   "IPPrefixLen", "GlobalIPv6PrefixLen",
                                        "IPv6Gateway", "MacAddress" };
    const json_t *bridge = json_object_get(json_object_get(settings, "Networks"), "bridge");

    (void)json_object_set_new(settings, "HairpinMode", json_false());
    (void)json_object_set_new(settings, "LinkLocalIPv6Address", json_string(""));
    (void)json_object_set_new(settings, "LinkLocalIPv6PrefixLen", json_integer(0));
    (void)json_object_set_new(settings, "SecondaryIPAddresses", json_null());
    (void)json_object_set_new(settings, "SecondaryIPv6Addresses", json_null());
    for (size_t i = 0; i < SW_ARRAY_LEN(same); i++) {
        json_t *v = json_object_get(bridge, same[i]);

        if (v != NULL)
            (void)json_object_set(settings, same[i], v);
        else
            (void)json_object_set_new(settings, same[i],
                                      strstr(same[i], "PrefixLen") != NULL ? json_integer(0)
                                                                           : json_string(""));
    }
}
