/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/netd/owners.h"

#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/map.h"
#include "common/base/user_ns.h"
#include "proto/network_subnets.h"

/* What an endpoint or a node has added to the vtep_net. */
struct claim {
    uint64_t node;
    uint32_t addr;
    char task_id[];
};

struct netd_owners {
    struct vtep_net *net;
    struct sw_map endpoints; /* task_id -> struct claim */
    struct sw_map nodes;     /* key -> struct claim */
};

struct netd_owners *netd_owners_new(const Swarm__V1__NetworkTable *settings)
{
    struct netd_owners *o = sw_try_calloc(1, sizeof(*o));

    if (o == NULL)
        return NULL;
    o->net = vtep_net_new(settings->subnet, settings->subnet_len);
    if (o->net == NULL) {
        sw_free(o);
        return NULL;
    }
    o->net->subnets = table_subnets(settings);
    o->net->multicast = !settings->ingress;
    o->net->restore_source = !settings->ingress && sw_in_user_ns();
    return o;
}

static void free_claims(struct sw_map *claims)
{
    struct claim *c;

    for (size_t it = 0; (c = sw_map_next(claims, &it)) != NULL;)
        sw_free(c);
    sw_map_fini(claims);
}

void netd_owners_free(struct netd_owners *o)
{
    if (o == NULL)
        return;
    free_claims(&o->endpoints);
    free_claims(&o->nodes);
    vtep_net_unref(o->net);
    sw_free(o);
}

/* Takes @c, which may be NULL. */
static int claim_remove(struct netd_owners *o, struct claim *c)
{
    int r = c != NULL ? vtep_net_remove(o->net, c->addr, c->node) : 0;

    sw_free(c);
    return r;
}

static struct claim *claim_new(uint64_t node, uint32_t addr, const char *task_id)
{
    size_t size = strlen(task_id) + 1;
    struct claim *c = sw_try_malloc(sizeof(*c) + size);

    if (c == NULL)
        return NULL;
    c->node = node;
    c->addr = addr;
    memcpy(c->task_id, task_id, size);
    return c;
}

static int node_set(struct netd_owners *o, const Swarm__V1__NetworkNode *n)
{
    struct claim *c;

    if (claim_remove(o, sw_map_del(&o->nodes, n->key)) < 0 ||
        vtep_net_set_member(o->net, n->key, true) < 0)
        return -ENOMEM;
    c = claim_new(n->key, n->addr, "");
    if (c == NULL || sw_map_put(&o->nodes, n->key, c) < 0) {
        sw_free(c);
        return -ENOMEM;
    }
    return vtep_net_add(o->net, n->addr, n->key);
}

static int node_remove(struct netd_owners *o, uint64_t key)
{
    if (claim_remove(o, sw_map_del(&o->nodes, key)) < 0)
        return -ENOMEM;
    return vtep_net_set_member(o->net, key, false);
}

static int endpoint_set(struct netd_owners *o, const Swarm__V1__NetworkEndpoint *e)
{
    struct claim *c;

    if (e->task_id[0] == '\0')
        return vtep_net_add(o->net, e->addr, e->node);
    if (claim_remove(o, sw_strmap_del(&o->endpoints, e->task_id)) < 0)
        return -ENOMEM;
    c = claim_new(e->node, e->addr, e->task_id);
    if (c == NULL || sw_strmap_put(&o->endpoints, c->task_id, c) < 0) {
        sw_free(c);
        return -ENOMEM;
    }
    return vtep_net_add(o->net, e->addr, e->node);
}

int netd_owners_change(struct netd_owners *o, const Swarm__V1__NetworkTableDiff *d)
{
    int r = vtep_net_unshare(&o->net);

    for (size_t i = 0; r == 0 && i < d->n_removed_endpoints; i++)
        r = claim_remove(o, sw_strmap_del(&o->endpoints, d->removed_endpoints[i]));
    for (size_t i = 0; r == 0 && i < d->n_removed_nodes; i++)
        r = node_remove(o, d->removed_nodes[i]);
    for (size_t i = 0; r == 0 && i < d->n_nodes; i++)
        r = node_set(o, d->nodes[i]);
    for (size_t i = 0; r == 0 && i < d->n_endpoints; i++)
        r = endpoint_set(o, d->endpoints[i]);
    return r;
}

struct vtep_net *netd_owners_share(const struct netd_owners *o)
{
    return vtep_net_ref(o->net);
}
