/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/https/proxy/model/sources.h"

#include "common/base/alloc.h"
#include "proto/network_subnets.h"

static void put_subnet(struct proxy_sources *s, struct proxy_items *items, struct sw_prefix p)
{
    if (p.bits > 0)
        proxy_items_put(items, &s->subnets, PROXY_CLUSTER, sw_prefix_text(p).s, "ingress");
}

static void set_subnets(struct proxy_sources *s, struct proxy_items *items,
                        const Swarm__V1__NetworkTable *t)
{
    proxy_items_release(items, &s->subnets);
    put_subnet(s, items, sw_prefix4(t->subnet, t->subnet_len));
    for (size_t i = 0; i < t->n_more_subnets; i++)
        put_subnet(s, items, sw_prefix4(t->more_subnets[i]->addr, t->more_subnets[i]->len));
    put_subnet(s, items, table_subnet6(t));
}

static void remove_node(struct proxy_sources *s, struct proxy_items *items, uint64_t key)
{
    SW_CLEANUP(sw_free_ptr) struct proxy_group *group = sw_map_del(&s->nodes, key);

    if (group != NULL)
        proxy_items_release(items, group);
}

static void remove_all_nodes(struct proxy_sources *s, struct proxy_items *items)
{
    uint64_t key;

    for (size_t it = 0; sw_map_next_key(&s->nodes, &it, &key) != NULL;)
        remove_node(s, items, key);
}

static void put_node(struct proxy_sources *s, struct proxy_items *items,
                     const Swarm__V1__NetworkNode *node)
{
    struct proxy_group *group;
    struct sw_prefix address;

    remove_node(s, items, node->key);
    if (!sw_prefix_or_ip_parse(node->data_addr, &address))
        return;
    group = sw_calloc(1, sizeof(*group));
    proxy_items_put(items, group, PROXY_CLUSTER, sw_prefix_text(address).s, "node");
    sw_map_set(&s->nodes, node->key, group);
}

void proxy_sources_on_table(struct proxy_sources *s, struct proxy_items *items,
                            const Swarm__V1__NetworkTableDiff *diff)
{
    if (diff->settings != NULL)
        set_subnets(s, items, diff->settings);
    if (diff->complete)
        remove_all_nodes(s, items);
    for (size_t i = 0; i < diff->n_removed_nodes; i++)
        remove_node(s, items, diff->removed_nodes[i]);
    for (size_t i = 0; i < diff->n_nodes; i++)
        put_node(s, items, diff->nodes[i]);
}

void proxy_sources_fini(struct proxy_sources *s, struct proxy_items *items)
{
    proxy_items_release(items, &s->subnets);
    remove_all_nodes(s, items);
    sw_map_fini(&s->nodes);
}
