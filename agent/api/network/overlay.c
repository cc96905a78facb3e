/* SPDX-License-Identifier: Apache-2.0
 * overlay.c - this node's part of the overlay networks: what a worker knows of them, and
 * which containers are on them here. */
#include <stdio.h>
#include <string.h>

#include "agent/api/api_priv.h"
#include "agent/api/network/local.h"
#include "agent/net/local.h"
#include "agent/net/net.h"
#include "common/base/alloc.h"

static void add_subnet(json_t *config, struct sw_prefix subnet, uint32_t gateway)
{
    json_t *c = json_pack("{s:s}", "Subnet", sw_prefix_text(subnet).s);

    if (gateway != 0)
        (void)json_object_set_new(c, "Gateway", json_string(sw_ip4_text(gateway).s));
    (void)json_array_append_new(config, c);
}

/* The table has only the gateway of the first subnet. */
static json_t *ipam_config_json(const Swarm__V1__NetworkTable *t)
{
    json_t *config = json_array();
    struct sw_prefix subnet6;

    add_subnet(config, sw_prefix4(t->subnet, t->subnet_len), t->gateway);
    for (size_t i = 0; i < t->n_more_subnets; i++)
        add_subnet(config, sw_prefix4(t->more_subnets[i]->addr, t->more_subnets[i]->len), 0);
    if (sw_prefix_parse(t->subnet6, &subnet6))
        add_subnet(config, subnet6, 0);
    return config;
}

/* As a worker shows a network: what managers know besides is left out. */
static void list_one(void *arg, const Swarm__V1__NetworkTable *t)
{
    json_t *options;
    char vni[16];

    if (t->local != NULL)
        return; /* no swarm's */
    options = json_object();
    (void)snprintf(vni, sizeof(vni), "%u", t->vni);
    (void)json_object_set_new(options, "com.docker.network.driver.overlay.vxlanid_list",
                              json_string(vni));
    if (t->encrypted)
        (void)json_object_set_new(options, "encrypted", json_string(""));
    (void)json_array_append_new(
        arg, json_pack("{s:s,s:s,s:s,s:s,s:s,s:b,s:{s:s,s:n,s:o},s:b,s:b,s:b,s:{s:s},s:b,s:{},"
                       "s:o,s:{}}",
                       "Name", t->name, "Id", t->id, "Created", "0001-01-01T00:00:00Z", "Scope",
                       "swarm", "Driver", "overlay", "EnableIPv6", t->subnet6[0] != '\0', "IPAM",
                       "Driver", "default", "Options", "Config", ipam_config_json(t), "Internal",
                       (int)t->internal, "Attachable", 0, "Ingress", (int)t->ingress, "ConfigFrom",
                       "Network", "", "ConfigOnly", 0, "Containers", "Options", options, "Labels"));
}

json_t *api_overlay_list(const struct agent_api *a)
{
    json_t *out = json_array();

    net_tables(a->net, list_one, out);
    return out;
}

/* ---- containers and peers ---- */

struct members {
    const struct agent_api *n;
    const Swarm__V1__NetworkTable *t;
    json_t *out;
};

static void add_member(void *arg, const struct container_view *w)
{
    const struct members *m = arg;
    const struct net_result *r = net_result_of(m->n->net, w->container_id);

    for (size_t i = 0; r != NULL && i < r->n_ifaces; i++)
        if (r->ifaces[i].network == m->t->key)
            network_add_member(
                m->out, &(struct net_local_member){ w->container_id, w->name, &r->ifaces[i] });
}

static void add_peer(void *peers, const void *entry)
{
    const Swarm__V1__NetworkNode *node = entry;
    char name[24];

    (void)snprintf(name, sizeof(name), "%012llx", (unsigned long long)node->key);
    (void)json_array_append_new(peers, json_pack("{s:s,s:s}", "Name", name, "IP", node->data_addr));
}

struct inspected {
    const struct agent_api *a;
    json_t *network;
};

static void add_members_if_inspected(void *arg, const Swarm__V1__NetworkTable *t)
{
    const struct inspected *i = arg;
    struct members m = { .n = i->a, .t = t };
    json_t *peers;

    if (strcmp(t->id, docker_json_text(i->network, "Id")) != 0)
        return;
    m.out = json_object();
    container_view_each(i->a, add_member, &m);
    (void)json_object_set_new(i->network, "Containers", m.out);
    peers = json_array();
    net_table_nodes(i->a->net, t->key, add_peer, peers);
    (void)json_object_set_new(i->network, "Peers", peers);
}

void api_overlay_add_members(const struct agent_api *a, json_t *network)
{
    /* net_table_find() would skip the ingress network. A network without a task here has no table. */
    net_tables(a->net, add_members_if_inspected, &(struct inspected){ a, network });
}
